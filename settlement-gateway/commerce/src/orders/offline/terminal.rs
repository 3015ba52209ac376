//! An order's wallet link and offline QR code, and the virtual merchant device (terminal) that the
//! code pays.
//!
//! A merchant's own phone cannot be the payee: there may be none, and it would refuse a request
//! that it did not make. The code carries a bank-signed name record (card), so that payers can
//! verify the merchant's name offline. A new bank key needs a new terminal.
//!
//! A terminal from before journal format 6 has the name in its enrolment grant. It can still be
//! paid, but new codes name another.

use hundi_gateway_payments::offline::cards;
use hundi_gateway_runtime::bank::handle::AskBankError;
use hundi_gateway_service::current_customer::find_open_account;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::safety::durability;
use hundi_gateway_service::safety::recovery_records::{self, Fact};
use hundi_gateway_service::{Service, signing};
use hundi_gateway_storage::db::orders::Order;
use hundi_gateway_storage::db::orders::offline::Terminal;
use hundi_gateway_types::base::terminal_key;
use hundi_gateway_types::dto::orders::OrderStatus;
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::input::Input;
use hundi_ledger::codec::{self, List, Text};
use hundi_ledger::id::{AuthorId, SealingKey, Serial};
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::Signed;
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::Key;
use hundi_ledger::request::{PaymentRequest, REQUEST_VERSION};

const HOUR: u64 = 3_600;
/// Maximum lifetime of an order's offline QR code. Wallets treat a code valid for over a day as
/// reusable.
const CODE_HOURS_MAX: u64 = 12;
/// Maximum memo length in an order's QR code, small enough for a cheap camera to scan the code.
const MEMO_BYTES_MAX: usize = 48;

/// Returns the URL that opens an order in the wallet. The offline payment code comes last, where
/// older wallets without order support look for it.
pub async fn wallet_url(app: &Service, order: &Order) -> String {
    // If the offline payment code cannot be built, omit it: the order can still be paid online.
    let code = payment_code(app, order)
        .await
        .inspect_err(|problem| tracing::debug!(?problem, "an order has no offline code"));
    let code = code.ok().flatten().map(|it| format!("&{it}")).unwrap_or_default();
    let origin = app.public_url.as_deref().unwrap_or_default().trim_end_matches('/');
    format!("{origin}/#order={}{code}", order.state.id)
}

async fn payment_code(app: &Service, order: &Order) -> Result<Option<String>, Problem> {
    let (state, account) = (&order.state, CustomerId(order.state.account));
    if !state.accepts_offline() || state.status != OrderStatus::Open {
        return Ok(None);
    }
    let Some(row) = find_open_account(app, account).await? else { return Ok(None) };
    let enrolment = match find(app, account).await? {
        None => enrol(app, (account, row.currency)).await?,
        found => found,
    };
    let Some(enrolment) = enrolment else { return Ok(None) };
    // The merchant's bank-signed name record (card) is optional: the code can be paid without it.
    let card = cards::find(app, enrolment.author.key)
        .await
        .inspect_err(|problem| tracing::warn!(?problem, "an order's offline code has no name"));
    let grant = card.ok().flatten().unwrap_or(enrolment);
    // Round the expiry to whole hours, so that the QR code does not change while it is being
    // scanned.
    let expires = state.expires_at.min((app.clock.now() / HOUR + CODE_HOURS_MAX) * HOUR);
    let request = PaymentRequest {
        version: REQUEST_VERSION,
        network: app.network,
        payee: grant.author,
        payee_sealing: grant.author_sealing,
        request: state.request_id(),
        currency: grant.currency,
        amount: Some(Amount::new(state.amount_minor)?),
        expires: expires.try_into().unwrap_or(u32::MAX),
        memo: Text::new(shorten(order.memo(), MEMO_BYTES_MAX)).unwrap_or_default(),
        hints: List::default(),
    };
    Ok(request.to_named(&grant))
}

fn shorten(mut text: String, bytes_max: usize) -> String {
    if text.len() > bytes_max {
        while text.len() + '…'.len_utf8() > bytes_max {
            text.pop();
        }
        text.push('…');
    }
    text
}

/// Finds the merchant's virtual terminal that was enrolled under the current bank key, without
/// a name. Returns its signed enrolment grant.
async fn find(app: &Service, account: CustomerId) -> Result<Option<Signed<Grant>>, Problem> {
    let (keys, bank) =
        (app.bank.ask(move |bank| terminal_key::of_account(bank, &account)).await?, app.number);
    let records = app.with_journal(move |journal| {
        let grant = |key| journal.record(&Key::Grant(AuthorId { bank, key }, Serial::ENROLMENT));
        keys.into_iter().map(grant).collect::<Result<Vec<_>, _>>()
    });
    Ok(records.await?.into_iter().flatten().find_map(|bytes| {
        let Ok(Item::Grant(grant)) = Item::decode(&app.network, &bytes) else { return None };
        let is_current =
            grant.certificate == app.keys.issue_certificate && grant.display_name.is_none();
        is_current.then_some(grant)
    }))
}

async fn enrol(
    app: &Service,
    (customer, currency): (CustomerId, Currency),
) -> Result<Option<Signed<Grant>>, Problem> {
    // Derive the terminal's key deterministically, so that concurrent requests agree on it. The
    // epoch (a counter) rises after a restore from backup, so the bank never enrols the same key
    // twice. The empty name keeps the keys of existing terminals.
    let seed = codec::encode(&(
        app.network,
        customer,
        "",
        app.keys.issue_certificate,
        signing::epoch(app).await?,
    ));
    let Some((key, sealing)) = terminal_key::derive(&seed) else { return Ok(None) };
    durability::check_writable(app)?;
    if !app.bank.ask(move |bank| bank.authors().contains_key(&key)).await? {
        recovery_records::record(
            app,
            Fact::Terminal(Terminal { account: customer.0, sealing: sealing.0 }),
        )
        .await?;
    }
    ensure_enrolled(app, Input::Enrol { customer, key, sealing, currency, display_name: None })
        .await?;
    durability::flush(app, app.bank.ask(|bank| bank.events()).await?).await?;
    find(app, customer).await
}

/// Re-enrols merchants' virtual terminals that a restore from backup has lost, once a payment to
/// one is waiting in a suspense account. Unlike a phone, a terminal has no copy of its enrolment to
/// resubmit.
pub(super) async fn recover(app: &Service, terminals: Vec<Terminal>) -> Result<(), Problem> {
    let lost = app.bank.ask(move |bank| {
        let enrolment = |it: Terminal| {
            let (customer, sealing) = (CustomerId(it.account), SealingKey(it.sealing));
            let key = terminal_key::signing_key(&sealing);
            let suspense = Account::Suspense(AuthorId { bank: bank.number(), key });
            let (currency, _) = bank.books().balances(suspense).next()?;
            (!bank.authors().contains_key(&key)).then_some(Input::Enrol {
                customer,
                key,
                sealing,
                currency,
                display_name: None,
            })
        };
        terminals.into_iter().filter_map(enrolment).collect::<Vec<_>>()
    });
    for enrolment in lost.await? {
        ensure_enrolled(app, enrolment).await?;
    }
    Ok(())
}

/// Enrols a merchant's virtual terminal. Ignores a rejection, because another request or gateway
/// may have enrolled it first.
async fn ensure_enrolled(app: &Service, enrolment: Input) -> Result<(), Problem> {
    match app.bank.handle(vec![enrolment]).await {
        Ok(_) | Err(AskBankError::Refused(_)) => Ok(()),
        Err(error) => Err(error.into()),
    }
}
