//! Applies an order's journal events to its database row, its indexes and the event feed. These
//! writes commit together with the replay cursor, so no event is lost.

use super::{ATTEMPTS, Attempt, DETAILS, KEYS, ORDERS, Order, Source, State, index, offline};
use crate::db::collections::Collection;
use crate::db::feed::Notice;
use crate::db::rows::SqlStatement;
use crate::db::{Database, payments};
use crate::journal::StoreError;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::orders::{CaptureMethod, Failure, OrderStatus};
use hundi_journal::account::CustomerId;
use hundi_journal::event::Event;
use hundi_journal::hold::EscrowId;
use hundi_journal::input::{PARTS_MAX, Refund};

/// The journal events already published to the event feed, so that replaying the journal does not
/// repeat them.
const ANNOUNCED: Collection<()> = Collection::of("order announcement");

pub type Statements = Result<Vec<SqlStatement>, StoreError>;

/// Builds the statements for a new version of an order.
pub fn version_stmts(db: &dyn Database, event: &Event, state: &State) -> Statements {
    let stored = super::find(db, &state.id)?;
    // Ignore a stored row that is not older: a journal replay restarts from version 0, and the row
    // may be ahead of it.
    let before = stored.as_ref().filter(|it| it.state.version < state.version);
    let had_expired = before.is_some_and(|it| it.has_expired);
    let order = Order {
        state: state.clone(),
        refunds: before.map(|it| it.refunds.clone()).unwrap_or_default(),
        offline: before.map(|it| it.offline.clone()).unwrap_or_default().with(state.offline),
        has_expired: had_expired || state.status == OrderStatus::Expired,
        details: DETAILS.get(db, &state.id.0)?.unwrap_or_default(),
    };
    let mut all = store_stmts(stored.as_ref(), &order)?;
    if before.is_none() {
        all.extend([KEYS.forgetting(&state.key.0), KEYS.adding(&state.key.0, None, &state.id)?]);
    }
    all.extend(attempt_stmts(state)?);
    all.extend(offline::index_stmts(state)?);

    let (before, mut first_time) = (before.map(|it| &it.state), Vec::new());
    if let Some((kind, occurrence)) = merchant_event(before, state)
        && (!had_expired || kind != "order.expired")
    {
        first_time.push(notice(
            event,
            kind,
            (state.id.0, occurrence),
            state.account,
            state.changed_micros,
        )?);
    }
    if before.is_some_and(State::is_pending)
        && let Some(kind) = payer_event(state)
        && let Some((reference, payer)) = state.payment.and_then(|it| it.reference().zip(it.payer))
    {
        first_time.push(notice(event, kind, (reference, None), payer, state.changed_micros)?);
    }
    if let Some(pot) = state.escrow().filter(|_| state.status == OrderStatus::Paid) {
        let key = payments::memo_key(&pot.account(), &pot.sum());
        first_time.push(payments::save_memo_stmt(&key, &order.memo()));
    }
    all.extend(unless_announced(db, event, &state.id.0, first_time)?);
    Ok(all)
}

/// Builds the statements that apply a refund to its order. Returns none if the refunded payment was
/// not for an order.
pub fn refund_stmts(db: &dyn Database, event: &Event, refund: &Refund) -> Statements {
    let Some(pot) = refund.funding.map(|it| EscrowId::new(&it, 0)) else { return Ok(Vec::new()) };
    let Some(before) = super::for_payment(db, &pot.account().0)? else { return Ok(Vec::new()) };
    let (mut order, State { id, account, changed_micros, .. }) =
        (before.clone(), before.state.clone());
    order.refunds.insert(refund.part, refund.amount.minor());
    // Feed events are published in time order, but journal timestamps have only one-second
    // resolution.
    let made = event
        .at
        .saturating_mul(1_000_000)
        .max(changed_micros)
        .saturating_add(order.refunds.len() as u64);
    let occurrence = u128::from_be_bytes(refund.key);
    let refunded = notice(event, "order.refunded", (id.0, Some(occurrence)), account, made)?;
    Ok([store_stmts(Some(&before), &order)?, unless_announced(db, event, &id.0, vec![refunded])?]
        .concat())
}

fn store_stmts(before: Option<&Order>, order: &Order) -> Statements {
    let mut all = index::update_stmts(before, order)?;
    all.extend([
        ORDERS.forgetting(&order.state.id.0),
        ORDERS.adding(&order.state.id.0, None, order)?,
    ]);
    Ok(all)
}

fn attempt_stmts(state: &State) -> Statements {
    let Some(payment) = state.payment else { return Ok(Vec::new()) };
    let key = match payment.source {
        Source::Hold { reference, .. } => EscrowId::new(&reference, 0).account().0.to_vec(),
        Source::Offline { entry } => entry.to_vec(),
    };
    let released_minor = if state.is_pending() {
        0
    } else {
        state.amount_minor.saturating_sub(state.captured_minor)
    };
    let attempt = Attempt { order: state.id, payment, released_minor };
    let mut all =
        vec![ATTEMPTS.forgetting(&key), ATTEMPTS.adding(&key, payment.reference(), &attempt)?];
    if released_minor > 0 && state.captured_minor > 0 {
        // Reserve the payment's last partial refund number, which the journal uses to return the
        // uncaptured amount.
        all.extend(payment.reference().map(|it| payments::mark_slot_stmt(&it, PARTS_MAX - 1)));
    }
    Ok(all)
}

/// Returns the type of the feed event to send to the merchant for an order change and, for types
/// that can recur, a value that identifies this occurrence.
fn merchant_event(before: Option<&State>, state: &State) -> Option<(&'static str, Option<u128>)> {
    let occurrence = Some(state.changed_micros.into());
    Some(match (before, state.status) {
        _ if state.version == 0 => ("order.created", None),
        (Some(it), _) if it.refunded_offline_minor < state.refunded_offline_minor => {
            ("order.refunded", occurrence)
        }
        (Some(it), status)
            if (it.status, it.failure, it.refused) == (status, state.failure, state.refused) =>
        {
            let is_entry = matches!(state.offline, Some(offline::Change::Entry(_)));
            return is_entry.then_some(("order.offline_payment", occurrence));
        }
        (_, OrderStatus::Open) => ("order.payment_failed", occurrence),
        (_, OrderStatus::Processing) => ("order.processing", occurrence),
        (_, OrderStatus::Authorized) if state.capture_method == CaptureMethod::Manual => {
            ("order.authorized", None)
        }
        (_, OrderStatus::Paid) => ("order.paid", None),
        (_, OrderStatus::Cancelled) => ("order.cancelled", None),
        (_, OrderStatus::Expired) => ("order.expired", None),
        _ => return None,
    })
}

/// Returns the type of the feed event that tells the payer how their held payment ended, or `None`
/// while it is pending.
fn payer_event(state: &State) -> Option<&'static str> {
    Some(match (state.status, state.failure) {
        _ if state.is_pending() => return None,
        (OrderStatus::Paid, _) => "payment.released",
        (OrderStatus::Expired, _) | (_, Some(Failure::ReviewExpired)) => "payment.expired",
        (_, Some(Failure::Declined)) => "payment.declined",
        _ => "payment.withdrawn",
    })
}

fn notice(
    event: &Event,
    kind: &str,
    (id, occurrence): ([u8; 16], Option<u128>),
    account: [u8; 16],
    made: u64,
) -> Result<SqlStatement, StoreError> {
    let id = occurrence.into_iter().fold(PaymentId(id).to_string(), |id, it| format!("{id}#{it}"));
    let accounts = vec![CustomerId(account).to_string()];
    Notice { kind: kind.to_owned(), id, accounts, made, after: event.number }.insert_stmt()
}

/// Returns `statements` only the first time that a journal event is applied. A rebuild gives
/// recovered events new feed positions, so they are published again, under the same webhook IDs.
pub fn unless_announced(
    db: &dyn Database,
    event: &Event,
    order: &[u8; 16],
    mut statements: Vec<SqlStatement>,
) -> Statements {
    let key = [&event.number.to_be_bytes()[..], &event.at.to_be_bytes(), order].concat();
    if statements.is_empty() || ANNOUNCED.get(db, &key)?.is_some() {
        return Ok(Vec::new());
    }
    statements.push(ANNOUNCED.adding(&key, None, &())?);
    Ok(statements)
}
