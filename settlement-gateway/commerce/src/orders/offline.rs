//! Offline payment of orders (docs/reference/orders.md).
//!
//! An order's QR code is an ordinary payment request to the merchant's virtual device, the
//! [`terminal`]. The journal settles the payer's signed payments (entries) like any others,
//! whatever has become of the order. This module then records each entry in the order that it
//! names, and decides whether the order is paid.

pub(crate) mod refunds;
pub mod submit;
pub mod terminal;
pub mod watch;

pub use terminal::wallet_url;

use hundi_gateway_service::Service;
use hundi_gateway_service::current_customer::Command;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::{order_log, versioned};
use hundi_gateway_service::safety::projection;
use hundi_gateway_storage::db::orders::offline::{self, Change, Entry};
use hundi_gateway_storage::db::orders::{Order, Payment, State};
use hundi_gateway_types::base::terminal_key;
use hundi_gateway_types::dto::offline_orders::{OfflinePayment, OfflinePaymentStatus as Status};
use hundi_gateway_types::dto::orders::{Failure, OrderStatus};
use hundi_journal::bank::Bank;
use hundi_journal::state::EntryContent;
use hundi_ledger::id::{Hash, RequestId};
use hundi_ledger::record::checkpoint::Outcome;

/// Maximum number of offline payments listed in an order. Further ones appear only on the
/// merchant's statement, unless they change the order's status.
const ENTRIES_MAX: usize = 100;

pub(super) fn commands() -> Vec<Command> {
    vec![submit::command(), refunds::command()]
}

pub(super) fn render(order: &Order) -> Vec<OfflinePayment> {
    let render = |it: &Entry| OfflinePayment {
        id: Hash(it.id).to_string(),
        status: it.status,
        amount_minor: it.minor,
    };
    order.offline.entries.iter().map(render).collect()
}

/// Reads an offline payment to a merchant's virtual checkout terminal. Returns it with the
/// merchant's account and the payment request's ID.
fn read_entry(bank: &Bank, id: Hash) -> Option<(Entry, [u8; 16], RequestId)> {
    let entry = bank.entry(&id)?;
    let EntryContent::Payment { payee, request, .. } = entry.opened? else { return None };
    let header = &entry.header.header;
    let (payer, merchant) =
        (bank.authors().get(&header.author.key)?, bank.authors().get(&payee.key)?);
    // QR codes are unsigned, so check that the payer has not altered the bank or the currency.
    let is_genuine = payee.bank == bank.number()
        && payer.currency == merchant.currency
        && terminal_key::is_terminal(bank, &payee.key);
    let status = match entry.standing.outcome() {
        Some(Outcome::Settled) => Status::Succeeded,
        None | Some(Outcome::Contested) => Status::Pending,
        Some(_) => Status::Failed,
    };
    let entry = Entry { id: id.0, payer: payer.customer.0, minor: header.amount.minor(), status };
    is_genuine.then_some((entry, merchant.customer.0, request))
}

/// Records an offline payment's current status in the order that it pays, if any, and returns both.
/// Idempotent.
async fn record(app: &Service, id: Hash) -> Result<Option<(Order, Entry)>, Problem> {
    let read = || app.bank.ask(move |bank| read_entry(bank, id));
    let Some((_, account, request)) = read().await? else { return Ok(None) };
    let order = projection::with_db(app, move |db| offline::order_of(db, &account, request, &id.0));
    let Some(order) = order.await? else { return Ok(None) };
    versioned::update(|| async {
        // Read the payment after the order, so that a stale payment status never overwrites a newer
        // one.
        let (Some(order), Some((entry, ..))) = (order_log::load(app, order).await?, read().await?)
        else {
            return Ok(Some(None));
        };
        let Some(next) = decide(&order, entry, app.clock.micros()) else {
            return Ok(Some(Some((order, entry))));
        };
        order_log::append(app, next).await.map(|_| None)
    })
    .await
}

/// Returns the order's next state after this offline payment, or `None` if nothing changes.
///
/// The first payer whose settled payments cover the total pays the order, even if it has expired:
/// the wallet checked the expiry when signing, and delivery to the bank can take days.
fn decide(order: &Order, entry: Entry, now_micros: u64) -> Option<State> {
    let (state, change) = (&order.state, Some(Change::Entry(entry)));
    if order.offline.entries.contains(&entry) {
        return None;
    }
    let history = order.offline.clone().with(change);
    let covered_by = |statuses: &[Status]| {
        let mut entries = history.entries.iter().filter(|it| statuses.contains(&it.status));
        let first = entries.find(|it| history.total(it.payer, statuses) >= state.amount_minor)?;
        Some(Payment::offline(first.id, Some(first.payer)))
    };
    let is_waiting = state.status == OrderStatus::Processing && state.offline_payer().is_some();
    let next = State { offline: change, ..state.next(now_micros) };
    let next = if !is_waiting && !matches!(state.status, OrderStatus::Open | OrderStatus::Expired) {
        next
    } else if let payment @ Some(_) = covered_by(&[Status::Succeeded]) {
        order_log::captured(State { payment, failure: None, ..next }, state.amount_minor)
    } else if let payment @ Some(_) = covered_by(&[Status::Succeeded, Status::Pending]) {
        State { status: OrderStatus::Processing, payment, failure: None, ..next }
    } else if entry.status == Status::Failed && state.status != OrderStatus::Expired {
        State {
            status: OrderStatus::Open,
            payment: None,
            failure: Some(Failure::OfflineRejected),
            ..next
        }
    } else {
        next
    };
    let has_room = history.entries.len() <= ENTRIES_MAX.max(order.offline.entries.len());
    (has_room || next.status != state.status).then_some(next)
}
