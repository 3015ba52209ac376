//! Adds to orders what only their merchant sees: who paid, and what they answered.

use super::outline;
use hundi_gateway_payments::policy::offline_review;
use hundi_gateway_payments::view::names;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::mandates;
use hundi_gateway_storage::db::orders::payers::{self, INPUTS};
use hundi_gateway_storage::db::orders::{Order, Payment, Source};
use hundi_gateway_types::dto::orders::{OrderPayer, OrderResponse};
use hundi_journal::account::CustomerId;
use hundi_ledger::id::Hash;

/// Builds the merchant's view of each order, reading their payers in batches.
pub(super) async fn render_all(
    app: &Service,
    orders: &[Order],
) -> Result<Vec<OrderResponse>, Problem> {
    let payments: Vec<Payment> = orders.iter().filter_map(|it| it.state.live_payment()).collect();
    if payments.is_empty() {
        return Ok(orders.iter().map(|it| outline(app, it)).collect());
    }
    let accounts: Vec<[u8; 16]> = payments.iter().filter_map(|it| it.payer).collect();
    let references: Vec<[u8; 16]> = payments.iter().map(reference).collect();
    let answered: Vec<[u8; 16]> = orders
        .iter()
        .filter(|it| it.details.questions.is_some())
        .filter_map(|it| it.state.live_payment()?.reference())
        .collect();
    let named = named_entries(app, &payments).await?;
    let read = app.with_db(move |db| {
        let (names, delegates) = (payers::names(db, &accounts)?, mandates::via(db, &references)?);
        Ok((names, delegates, INPUTS.get_any(db, &answered)?))
    });
    let (names, delegates, inputs) = read.await?;
    let render = |order: &Order| {
        let Some(payment) = order.state.live_payment() else { return outline(app, order) };
        let (key, account) = (reference(&payment), payment.payer);
        let (is_named, shows_account) = match payment.source {
            Source::Hold { .. } => (true, !payment.needs_review),
            Source::Offline { entry } => (named.contains(&entry), false),
        };
        let payer = OrderPayer {
            name: account.filter(|_| is_named).and_then(|it| names.get(&it).cloned()),
            delegate_name: delegates
                .get(&key)
                .filter(|_| is_named)
                .map(|it| it.delegate_name.clone()),
            account: account.filter(|_| shows_account).map(|it| CustomerId(it).to_string()),
        };
        let input = inputs.iter().find(|it| (it.order, it.reference) == (order.state.id, key));
        let answers = input.and_then(|it| it.answers.clone());
        OrderResponse { payer: Some(payer), answers, ..outline(app, order) }
    };
    Ok(orders.iter().map(render).collect())
}

/// Returns the reference under which a delegate's payment is logged.
fn reference(payment: &Payment) -> [u8; 16] {
    match payment.source {
        Source::Hold { reference, .. } => reference,
        Source::Offline { entry } => offline_review::reference(&Hash(entry)),
    }
}

/// Returns the offline payments whose phone shows its owner's name to payees.
async fn named_entries(app: &Service, payments: &[Payment]) -> Result<Vec<[u8; 32]>, Problem> {
    let entries: Vec<[u8; 32]> = payments
        .iter()
        .filter_map(|it| match it.source {
            Source::Offline { entry } => Some(entry),
            Source::Hold { .. } => None,
        })
        .collect();
    if entries.is_empty() {
        return Ok(entries);
    }
    let (past, network) = (app.bank.ask(|bank| bank.past().clone()).await?, app.network);
    let signers = app.with_journal(move |journal| {
        let signer = |id| Some((id, past.entry(&network, &Hash(id))?.header.header.author.key));
        let signers = Vec::from_iter(entries.into_iter().filter_map(signer));
        journal.sound().map(|()| signers)
    });
    let mut signers = signers.await?;
    let owners = names::owners(app, signers.iter().map(|(_, key)| *key).collect()).await?;
    signers.retain(|(_, key)| owners.get(key).is_some_and(|it| it.shows_name));
    Ok(signers.into_iter().map(|(id, _)| id).collect())
}
