//! Settles the offline payment that a payer shows to the checkout page or the merchant's till.

use super::{record, watch};
use crate::orders;
use hundi_engine::ask;
use hundi_gateway_runtime::bank::handle::SubmissionPermits;
use hundi_gateway_service::Service;
use hundi_gateway_service::command::change;
use hundi_gateway_service::current_customer::AccessLevel::Authenticated;
use hundi_gateway_service::current_customer::{Call, Command};
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::orders::offline::Entry;
use hundi_gateway_storage::db::orders::{Order, State};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::terminal_key;
use hundi_gateway_types::dto::integrations::ApiScope::TakePayments;
use hundi_gateway_types::dto::offline_orders::{
    OfflineCodes, OfflineOutcome, OfflinePaymentStatus as Status, OfflineSubmission,
};
use hundi_gateway_types::dto::orders::OrderStatus;
use hundi_journal::account::CustomerId;
use hundi_journal::output::Verdict;
use hundi_journal::prepare::Submission;
use hundi_ledger::id::Hash;
use hundi_ledger::offer::Offer;
use hundi_ledger::record::item::Item;
use hundi_transports::code::{CODES_MAX, Progress, Reader};
use std::sync::Arc;
use tokio::sync::Semaphore;

pub(super) fn command() -> Command {
    change(
        Authenticated,
        "/v1/offline-payments",
        "Submit an offline payment for one of your orders",
        at_till,
    )
    .scopes(&[TakePayments])
}

async fn at_till(
    Call { app, by: me, .. }: Call,
    body: OfflineCodes,
) -> Result<OfflineSubmission, Problem> {
    let accounts = me.all_accounts();
    let own = accounts.clone();
    if app
        .bank
        .ask(move |bank| own.iter().all(|it| terminal_key::of_account(bank, it).is_empty()))
        .await?
    {
        return Err(other_order());
    }
    submit(&app, &body.codes, &|state| accounts.contains(&CustomerId(state.account))).await
}

/// Settles an offline payment submitted through the checkout page. Needs no login, because the
/// payer has signed the payment.
pub async fn at_checkout(
    app: &Service,
    id: &str,
    body: OfflineCodes,
) -> Result<OfflineSubmission, Problem> {
    let order = orders::find(app, id).await?;
    if !order.state.accepts_offline() {
        let detail = "this order cannot be paid offline: choose another way to pay";
        return Err(Problem::conflict(detail).with_code(ErrorCode::PaymentMethod));
    }
    watch::refresh(app, &order).await?;
    submit(app, &body.codes, &|state| state.id == order.state.id).await
}

async fn submit(
    app: &Service,
    codes: &[String],
    is_expected: &(dyn Fn(&State) -> bool + Sync),
) -> Result<OfflineSubmission, Problem> {
    let Progress { messages, read, of, .. } = read_codes(codes)?;
    if read < of {
        return Ok(OfflineSubmission { status: OfflineOutcome::Incomplete, order: None, read, of });
    }
    let (mut order, mut entries) = (None::<Order>, Vec::new());
    for id in settle(app, &messages).await? {
        let (named, entry) = record(app, id).await?.ok_or_else(other_order)?;
        if !is_expected(&named.state) || order.is_some_and(|it| it.state.id != named.state.id) {
            return Err(other_order());
        }
        order = Some(named);
        entries.push(entry);
    }
    let order = order.ok_or_else(no_payment)?;
    Ok(OfflineSubmission {
        status: outcome(&order, &entries),
        order: Some(order.state.id.to_string()),
        read,
        of,
    })
}

fn read_codes(codes: &[String]) -> Result<Progress, Problem> {
    if codes.len() > CODES_MAX {
        let detail = format!("a payment has at most {CODES_MAX} codes: send each one once");
        return Err(Problem::input(detail).with_code(ErrorCode::NoPayment));
    }
    let mut reader = Reader::default();
    let last = codes.iter().try_fold(None, |_, code| reader.take(code).map(Some));
    last.ok().flatten().ok_or_else(no_payment)
}

/// Submits the signed offline payments in a wallet's messages for settlement, and returns their
/// IDs.
async fn settle(app: &Service, messages: &[Vec<u8>]) -> Result<Vec<Hash>, Problem> {
    let permits = admit(app, messages)?;
    let (mut ids, mut items) = (Vec::new(), Vec::new());
    for offer in messages.iter().filter_map(|it| Offer::decode(it.get(1..)?).ok()) {
        let Ok(Item::Entry(entry)) = Item::decode(&app.network, &offer.entry) else {
            return Err(no_payment());
        };
        if entry.header().author.bank != app.number {
            let detail = "a payment from another bank cannot pay an order: the shop gets it on its statement when the banks clear";
            return Err(Problem::conflict(detail).with_code(ErrorCode::OtherBank));
        }
        ids.push(entry.id());
        items.push(offer.entry.to_vec());
    }
    // Also publish the payments to the peer-to-peer network, from which disaster recovery can
    // retrieve them.
    app.daemon.command(ask::Publish { items: items.clone() }).await.map_err(|_| try_later())?;
    let submission = Submission::decode(&app.network, &items);
    for verdict in app.bank.submit_with_permits(submission, Some(permits)).await?.verdicts {
        match verdict {
            Verdict::Decided { .. } | Verdict::Held { .. } => {}
            Verdict::Later(_) => return Err(try_later()),
            _ => return Err(no_payment()),
        }
    }
    Ok(ids)
}

/// Acquires permits from the concurrency limits shared by all uploads of offline payments.
fn admit(app: &Service, messages: &[Vec<u8>]) -> Result<SubmissionPermits, Problem> {
    let take = |limit: &Arc<Semaphore>, count: usize| {
        let count = u32::try_from(count).unwrap_or(u32::MAX);
        Arc::clone(limit).try_acquire_many_owned(count).map_err(|_| try_later())
    };
    let bytes = take(&app.admission.submission_bytes, messages.iter().map(Vec::len).sum())?;
    let items = take(&app.admission.decode_permits, messages.len())?;
    Ok(SubmissionPermits { _bytes: Arc::new(bytes), _items: items })
}

fn outcome(order: &Order, entries: &[Entry]) -> OfflineOutcome {
    let has = |status| entries.iter().any(|it| it.status == status);
    let is_payer = entries.iter().all(|it| order.state.offline_payer() == Some(it.payer));
    match order.state.status {
        _ if has(Status::Failed) => OfflineOutcome::Rejected,
        _ if has(Status::Pending) => OfflineOutcome::Processing,
        OrderStatus::Paid if is_payer => OfflineOutcome::Paid,
        _ => OfflineOutcome::Surplus,
    }
}

fn no_payment() -> Problem {
    let detail =
        "this is not a valid payment: scan or copy all codes that the wallet shows after paying";
    Problem::input(detail).with_code(ErrorCode::NoPayment)
}

fn other_order() -> Problem {
    let detail =
        "this payment is for something else: have the payer scan the order's code and pay that";
    Problem::conflict(detail).with_code(ErrorCode::OtherOrder)
}

fn try_later() -> Problem {
    Problem::unavailable("the bank cannot settle this payment just now: submit it again later")
}
