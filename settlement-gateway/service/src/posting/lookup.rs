//! Payment look-up: reads online payments from the journal by reference, for the customer API and
//! the back office.

use crate::Service;
use crate::error::Problem;
use crate::posting::review_holds::{
    find_for_transfer, reads_as_held, render_review_status, review_state,
};
use crate::posting::versioned;
use crate::safety::projection;
use hundi_api::customer::Payment;
use hundi_gateway_storage::db::external::bookings::{BOOKINGS, Booked};
use hundi_gateway_storage::db::external::{self, PAYMENTS, State, step_lines};
use hundi_gateway_storage::db::holds::{self, convert};
use hundi_gateway_storage::db::payments;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::house::is_house;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::bookings::StepLine;
use hundi_gateway_types::dto::external::Kind;
use hundi_gateway_types::dto::sweep_rules::SweepTrigger;
use hundi_journal::account::CustomerId;
use hundi_journal::hold::{EscrowId, Hold};
use hundi_journal::input::{Operation, OperationKind, PARTS_MAX, part_of};
use hundi_journal::past::{EventHistory, Topic};
use hundi_ledger::id::NetworkId;
use hundi_statement::Language;

pub fn no_payment() -> Problem {
    Problem::not_found("there is no such payment").with_code(ErrorCode::NoPayment)
}

/// Finds the operation posted under a reference, with its posting time.
pub async fn find_posted(
    app: &Service,
    reference: [u8; 16],
) -> Result<Option<(Operation, u64)>, Problem> {
    let (past, network) = app.bank.ask(|bank| (bank.past().clone(), bank.network().id())).await?;
    app.with_journal(move |journal| {
        let made = find_posted_in(&past, &network, reference);
        journal.sound().map(|()| made)
    })
    .await
}

/// Finds the operation posted under a reference, with its posting time. Does blocking I/O, so async
/// code should use `find_posted`.
pub fn find_posted_in(
    past: &EventHistory,
    network: &NetworkId,
    reference: [u8; 16],
) -> Option<(Operation, u64)> {
    let event =
        past.about(network, &Topic::Operation(reference), u64::MAX, 1).into_iter().next()?;
    let mut moved = event.transactions.iter().filter_map(Operation::of);
    moved.find(|it| it.reference == reference).map(|it| (it, event.at))
}

/// Returns the reference of a payment or refund at this bank, given the ID that both banks use if it
/// came from a member bank. A member chooses its IDs, so they never hide one of this bank's.
pub async fn local_id(app: &Service, id: PaymentId) -> Result<PaymentId, Problem> {
    if find_posted(app, id.0).await?.is_some() {
        return Ok(id);
    }
    let local = projection::with_db(app, move |db| external::local_id(db, &id.0));
    Ok(Box::pin(local).await?.map_or(id, PaymentId))
}

/// Lists a transfer's refunds as pairs of refund index and amount in minor units.
pub async fn refunds(app: &Service, transfer: [u8; 16]) -> Result<Vec<(u8, u64)>, Problem> {
    let (past, network) = (app.bank.ask(|bank| bank.past().clone()).await?, app.network);
    app.with_journal(move |journal| {
        let refund = |part| {
            Some((
                part,
                find_posted_in(&past, &network, part_of(&transfer, part))?.0.amount.minor(),
            ))
        };
        let refunds = (0..PARTS_MAX).filter_map(refund).collect();
        journal.sound().map(|()| refunds)
    })
    .await
}

/// Returns the number of a collection's refunds, and the amount that has gone back to its payer or
/// may still do so: by those refunds, or by the provider's own. `None` for any other payment.
pub async fn collection_returns(app: &Service, id: [u8; 16]) -> Result<Option<(u8, u64)>, Problem> {
    let ids = Vec::from_iter((0..PARTS_MAX).map(|part| part_of(&id, part)).chain([id]));
    let read = projection::with_db(app, move |db| {
        Ok((PAYMENTS.about_any(db, &ids)?, BOOKINGS.about_any(db, &ids)?))
    });
    let (states, bookings) = read.await?;
    let is_collection = |it: &&State| it.id.0 == id && it.terms.kind == Kind::Collection;
    let Some(paid) = states.iter().find(is_collection).cloned() else { return Ok(None) };
    let states = versioned::retain_journalled(app, states, State::record_id).await?;
    let bookings = versioned::retain_journalled(app, bookings, |it| it.id.0).await?;
    let standing = |state: &State| {
        let steps = bookings.iter().filter_map(|it| it.step).filter(|it| it.payment == state.id);
        let last = steps.max_by_key(|it| it.number);
        let booked = last.map_or_else(|| Booked::of(state, &[]), |it| it.after);
        let minor = state.terms.amount_minor.saturating_sub(booked.returned_minor());
        if booked.is_paid || state.status.is_open() { minor } else { 0 }
    };
    let (mut count, mut left) = (0_u8, standing(&paid));
    for refund in states.iter().filter(|it| it.id != paid.id) {
        (count, left) = (count + 1, left.saturating_sub(standing(refund)));
    }
    Ok(Some((count, paid.terms.amount_minor - left)))
}

/// Returns the step of an external payment that a transfer between `ends` belongs to, if any. Reads
/// nothing for an ordinary payment.
pub async fn find_step(
    app: &Service,
    reference: [u8; 16],
    ends: [CustomerId; 2],
) -> Result<Option<StepLine>, Problem> {
    if !ends.iter().any(is_house) {
        return Ok(None);
    }
    Box::pin(projection::with_db(app, move |db| step_lines::find(db, &reference))).await
}

/// Returns the memo of a step's line in the API.
pub fn step_memo(app: &Service, step: &StepLine) -> String {
    step_lines::describe(step, &app.state.config.zone, Language::En)
}

/// Reads a payment with its memo, refunded total and review state.
pub async fn read(app: &Service, PaymentId(reference): PaymentId) -> Result<Payment, Problem> {
    let (paid, at) = find_posted(app, reference).await?.ok_or_else(no_payment)?;
    let OperationKind::Transfer { mut from, mut to } = paid.kind else { return Err(no_payment()) };
    let (written, mut review) = (payments::memo_key(&from, &reference), None);
    if let Some(found) = find_for_transfer(app, [from, to]).await? {
        let hold = convert::row(&found, app.number);
        // A held payment passes through an escrow account. Show the real payer or payee in its
        // place.
        let other = CustomerId(if [from.0, to.0].contains(&hold.by) { hold.to } else { hold.by });
        [from, to] = [from, to].map(|end| if EscrowId::of(&end).is_some() { other } else { end });
        if reference == hold.reference && reads_as_held(&found) {
            review = Some(render_review_status(app, &hold, review_state(&found)).await?);
        }
    }
    let collection = if is_house(&from) { collection_returns(app, reference).await? } else { None };
    let mut returned_minor: u64 = match collection {
        Some((_, minor)) => minor,
        None => refunds(app, reference).await?.iter().map(|(_, minor)| minor).sum(),
    };
    let step = find_step(app, reference, [from, to]).await?;
    // A collection's total already includes its steps.
    if collection.is_none() && (is_house(&from) || is_house(&to)) {
        let by_steps = app.with_db(move |db| step_lines::returned_minor(db, &reference)).await?;
        returned_minor = returned_minor.saturating_add_signed(by_steps).min(paid.amount.minor());
    }
    let named = app.with_db(move |db| {
        Ok((holds::counterparty_of(db, &reference, [&to, &from])?, payments::memo(db, &written)?))
    });
    let (name, memo) = named.await?;
    Ok(Payment {
        id: PaymentId(reference).to_string(),
        at,
        from: from.to_string(),
        to: to.to_string(),
        to_name: name.unwrap_or_default(),
        currency: paid.currency.code(),
        amount_minor: paid.amount.minor(),
        returned_minor,
        memo: step.map(|it| step_memo(app, &it)).or(memo),
        refund: None,
        is_shared: [from, to].iter().any(|it| EscrowId::of(it).is_some()),
        review,
    })
}

/// Returns a payment's hold if the payment was ever held for review or for later capture.
pub async fn find_hold(app: &Service, reference: [u8; 16]) -> Result<Option<Hold>, Problem> {
    let Some((Operation { kind: OperationKind::Transfer { from, to }, .. }, _)) =
        find_posted(app, reference).await?
    else {
        return Ok(None);
    };
    find_for_transfer(app, [from, to]).await
}

/// Reference prefixes that identify sweep transfers. Other references are random or hashes, so an
/// eight-byte collision is negligible.
pub const SWEEP_PREFIXES: [(SweepTrigger, [u8; 8]); 2] =
    [(SweepTrigger::Above, *b"rule top"), (SweepTrigger::Below, *b"rule low")];

/// Returns the kind of sweep rule that produced this reference, or `None` if it is not a sweep.
pub fn sweep_kind(reference: &[u8; 16]) -> Option<SweepTrigger> {
    SWEEP_PREFIXES.iter().find(|(_, begin)| reference.starts_with(begin)).map(|(when, _)| *when)
}
