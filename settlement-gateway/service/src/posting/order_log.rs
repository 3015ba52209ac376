//! The state machine of orders (docs/decisions/0036-keep-orders-in-the-journal.md).
//!
//! Each change appends the order's next version to the journal, in the same commit as the change to
//! its hold. A function that loses a race has no effect, so callers run in [`versioned::update`].

use super::instruction::{Instruction, PauseCheck};
use super::transfer::{insufficient_funds, posting_error};
use super::{holds, lookup, versioned};
use crate::Service;
use crate::error::Problem;
use crate::safety::projection;
use crate::safety::recovery_records::Fact;
use hundi_gateway_runtime::bank::handle::AskBankError;
use hundi_gateway_storage::db::holds::convert;
use hundi_gateway_storage::db::orders::offline::{Change, REFUNDS, Refund, RefundKind};
use hundi_gateway_storage::db::orders::{self, Order, Payment, Source, State};
use hundi_gateway_storage::db::payment_links::DEACTIVATED;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::OrderId;
use hundi_gateway_types::dto::orders::{CaptureMethod, Failure, OrderStatus, PaymentMethod};
use hundi_journal::account::CustomerId;
use hundi_journal::bank::HandleError;
use hundi_journal::hold::{Actor, Ending, Hold, HoldError, HoldTerms};
use hundi_journal::input::{Input, OperationKind};
use hundi_journal::operation::OperateError;
use hundi_ledger::money::Amount;
use hundi_service::money::parse_currency;

/// A payment of an open order, before it is posted.
#[derive(Clone, Debug)]
pub struct Funding {
    /// The order's next version: a copy of its current state, to which the payment's changes are
    /// still to be applied.
    pub next: State,
    pub terms: Box<HoldTerms>,
    pub method: PaymentMethod,
}

impl Funding {
    /// Adds the order's state change to the instruction that moves its payment into escrow.
    /// `review` has the escrow terms if the payment is held for fraud review.
    pub fn attach(&self, instruction: &mut Instruction, review: Option<&HoldTerms>) {
        let terms = review.unwrap_or(&self.terms);
        let payment = Payment {
            source: Source::Hold {
                reference: terms.reference,
                deadline: terms.deadline.unwrap_or(u64::MAX),
            },
            payer: Some(terms.owner.0),
            method: self.method,
            needs_review: review.is_some(),
        };
        let status =
            if review.is_some() { OrderStatus::Processing } else { OrderStatus::Authorized };
        let funded = State {
            status,
            payment: Some(payment),
            failure: None,
            refused: None,
            ..self.next.clone()
        };
        instruction.unused_record = Some(funded.record_id());
        instruction.records.push(note(&funded));
        if review.is_none() && funded.capture_method == CaptureMethod::Automatic {
            let capture = Instruction::automatic_capture(terms.pot()).input;
            let paid = captured(funded.next(0), funded.amount_minor);
            instruction.records.extend([capture, note(&paid)]);
        }
    }
}

pub fn is_order(hold: &Hold) -> bool {
    [convert::ORDER, convert::ORDER_REVIEW].contains(&hold.terms.purpose)
}

/// Reads an order, after recording any expiry that is due.
pub async fn load(app: &Service, id: OrderId) -> Result<Option<Order>, Problem> {
    versioned::update(|| async {
        let stored = projection::with_db(app, move |db| orders::find(db, &id)).await?;
        let Some(order) = retain_journalled(app, Vec::from_iter(stored)).await?.pop() else {
            return Ok(Some(None));
        };
        let is_current = !advance(app, &order.state).await?;
        Ok(is_current.then_some(Some(order)))
    })
    .await
}

pub async fn retain_journalled(app: &Service, all: Vec<Order>) -> Result<Vec<Order>, Problem> {
    versioned::retain_journalled(app, all, |it| it.state.record_id()).await
}

/// Applies any automatic state change that is due: expiry, cancellation because the payment link
/// was deactivated, or completing a commit that disaster recovery restored only in part. Returns
/// whether `state` is out of date.
async fn advance(app: &Service, state: &State) -> Result<bool, Problem> {
    if let Some(Change::RefundIntent(refund)) = state.offline
        && is_unrecorded(app, state, refund).await?
        && writable_time(app).await?.is_some()
    {
        return append(app, refunded(state.next(app.clock.micros()), refund)).await.map(|_| true);
    }
    let Some(due) = state.due_at() else { return Ok(false) };
    let Some(now) = writable_time(app).await? else { return Ok(false) };
    let hold = match state.escrow() {
        Some(pot) => holds::find(app, pot).await?,
        None => None,
    };
    let next = state.next(app.clock.micros());
    let next = match hold {
        Some(Hold { end: Some((Ending::Captured, _)), progress, .. }) => {
            captured(next, state.amount_minor.saturating_sub(progress.returned.minor()))
        }
        Some(Hold { end: Some((_, actor)), .. }) => returned(next, actor),
        Some(hold) if due == 0 => {
            let instruction = Instruction::automatic_capture(hold.terms.pot());
            return commit(app, instruction, &captured(next, state.amount_minor))
                .await
                .map(|_| true);
        }
        None if due <= now => State { status: OrderStatus::Expired, ..next },
        None if is_link_deactivated(app, state).await? => {
            State { status: OrderStatus::Cancelled, ..next }
        }
        _ => return Ok(false),
    };
    append(app, next).await.map(|_| true)
}

/// Whether this refund's transfer was posted but no order records it. Compares accounts and amount
/// too, because a rejected refund's idempotency key can be reused.
async fn is_unrecorded(app: &Service, state: &State, refund: Refund) -> Result<bool, Problem> {
    let reference = refund.reference();
    let Some((posted, _)) = lookup::find_posted(app, reference).await? else { return Ok(false) };
    let [from, to] = [state.account, refund.payer].map(CustomerId);
    Ok(posted.kind == OperationKind::Transfer { from, to }
        && posted.amount.minor() == refund.minor
        && projection::with_db(app, move |db| REFUNDS.get(db, &reference)).await?.is_none())
}

/// Whether an open order's payment link has been deactivated. A failed payment can reopen an order
/// after the deactivation.
async fn is_link_deactivated(app: &Service, state: &State) -> Result<bool, Problem> {
    let (Some(link), OrderStatus::Open) = (state.payment_link, state.status) else {
        return Ok(false);
    };
    Ok(app.with_db(move |db| DEACTIVATED.get(db, &link.0)).await?.is_some())
}

/// Returns the ledger's current time, or `None` if the ledger is halted or its disk is full.
pub async fn writable_time(app: &Service) -> Result<Option<u64>, Problem> {
    let clock = app.clock.now();
    let now =
        app.bank.ask(move |bank| bank.fault().is_none().then(|| bank.hold_time(clock))).await?;
    Ok(now.filter(|_| app.monitor.writes.is_journal_writable()))
}

/// Appends an order's next state to the journal, for a change that moves no money.
pub async fn append(app: &Service, next: State) -> Result<bool, Problem> {
    let done = app.bank.handle_unless_recorded(Some(next.record_id()), vec![note(&next)]).await;
    finish(app, &next, done.map(drop)).await
}

/// Pays `amount` of the order's hold to the merchant, and returns the rest to the payer.
pub async fn capture(
    app: &Service,
    state: &State,
    hold: &Hold,
    amount: Amount,
    actor: Actor,
) -> Result<bool, Problem> {
    let mut instruction = Instruction::order_capture(&hold.terms, amount, actor);
    if state.status == OrderStatus::Authorized {
        // Ignore a pause set by the payer: the merchant may already have delivered, so the payer
        // must not be able to block the capture.
        instruction.pause = PauseCheck::ByBank(hold.terms.owner);
    }
    commit(app, instruction, &captured(state.next(app.clock.micros()), amount.minor())).await
}

/// Posts the refund of an order paid offline. The transfer does not name the order, so an intent
/// record precedes it. If disaster recovery restores only part of the commit, `advance` completes
/// it from that record.
pub async fn refund_offline(
    app: &Service,
    state: &State,
    refund: Refund,
    transfer: Instruction,
) -> Result<bool, Problem> {
    let intent =
        State { offline: Some(Change::RefundIntent(refund)), ..state.next(app.clock.micros()) };
    let next = refunded(intent.next(0), refund);
    let instruction = Instruction {
        unused_record: Some(intent.record_id()),
        intent: Some(Box::new(note(&intent))),
        records: vec![note(&next)],
        ..transfer
    };
    finish(app, &next, instruction.post(app).await?.map(drop)).await
}

/// Returns any held money to its payer. If the actor is the merchant, this cancels the order.
pub async fn void(app: &Service, state: &State, actor: Actor) -> Result<bool, Problem> {
    let next = returned(state.next(app.clock.micros()), actor);
    match state.escrow() {
        Some(pot) => commit(app, Instruction::void(pot, actor), &next).await,
        None => append(app, next).await,
    }
}

/// Ends the fraud review of an order's payment, by approving it or returning it to the payer. Does
/// nothing unless it is still under review.
pub async fn end_review(
    app: &Service,
    hold: &Hold,
    is_cleared: bool,
    actor: Actor,
) -> Result<(), Problem> {
    let pot = hold.terms.pot();
    let order =
        match projection::with_db(app, move |db| orders::attempt(db, &pot.account().0)).await? {
            Some(attempt) => load(app, attempt.order).await?,
            None => None,
        };
    let Some(state) = order.map(|it| it.state).filter(|it| it.escrow() == Some(pot)) else {
        // No order uses this escrow hold: it has ended, or disaster recovery restored it without
        // its order.
        return holds::cancel(app, hold.clone(), actor).await.map(drop);
    };
    match state.capture_method {
        _ if state.status != OrderStatus::Processing => return Ok(()),
        _ if !is_cleared => void(app, &state, actor).await?,
        CaptureMethod::Automatic => {
            capture(app, &state, hold, hold.progress.balance, actor).await?
        }
        CaptureMethod::Manual => append(app, authorized(state.next(app.clock.micros()))).await?,
    };
    Ok(())
}

/// Returns the error for a request that the order's status does not allow.
pub fn status_error(status: OrderStatus, advice: &str) -> Problem {
    let (code, cause) = match status {
        OrderStatus::Open => (ErrorCode::OrderUnpaid, "has not been paid"),
        OrderStatus::Processing => {
            (ErrorCode::OrderProcessing, "has a payment that the bank is still processing")
        }
        OrderStatus::Authorized => (ErrorCode::OrderAuthorized, "is authorized, but not captured"),
        OrderStatus::Paid | OrderStatus::PartiallyRefunded | OrderStatus::Refunded => {
            (ErrorCode::OrderPaid, "is already paid")
        }
        OrderStatus::Cancelled => (ErrorCode::OrderCancelled, "was cancelled"),
        OrderStatus::Expired => (ErrorCode::OrderExpired, "has expired"),
    };
    Problem::conflict(format!("this order {cause}: {advice}")).with_code(code)
}

pub fn missing() -> Problem {
    Problem::not_found("there is no such order: check its ID").with_code(ErrorCode::NoOrder)
}

fn authorized(next: State) -> State {
    let payment = next.payment.map(|it| Payment { needs_review: false, ..it });
    State { status: OrderStatus::Authorized, payment, ..next }
}

pub fn captured(next: State, captured_minor: u64) -> State {
    let paid_at = Some(next.changed_micros / 1_000_000);
    State { status: OrderStatus::Paid, captured_minor, paid_at, ..authorized(next) }
}

fn refunded(mut next: State, refund: Refund) -> State {
    if refund.kind != RefundKind::Surplus {
        next.refunded_offline_minor = next.refunded_offline_minor.saturating_add(refund.minor);
    }
    State { offline: Some(Change::Refund(refund)), ..next }
}

fn returned(next: State, actor: Actor) -> State {
    let failure = match actor {
        _ if actor == Actor::Account(CustomerId(next.account)) => {
            return State { status: OrderStatus::Cancelled, ..next };
        }
        _ if next.status == OrderStatus::Authorized => {
            return State { status: OrderStatus::Expired, ..next };
        }
        Actor::Account(_) => Failure::Withdrawn,
        Actor::Staff(_) => Failure::Declined,
        Actor::Bank => Failure::ReviewExpired,
    };
    State { status: OrderStatus::Open, failure: Some(failure), ..next }
}

fn note(state: &State) -> Input {
    Input::Note(Fact::Order(state.clone().into()).encode(state.record_id(), state.changed_micros))
}

async fn commit(app: &Service, instruction: Instruction, next: &State) -> Result<bool, Problem> {
    let instruction = Instruction {
        unused_record: Some(next.record_id()),
        records: vec![note(next)],
        ..instruction
    };
    finish(app, next, instruction.post(app).await?.map(drop)).await
}

async fn finish(
    app: &Service,
    next: &State,
    done: Result<(), AskBankError>,
) -> Result<bool, Problem> {
    projection::catch_up(app).await?;
    match versioned::is_committed(done) {
        Ok(is_committed) => Ok(is_committed),
        Err(AskBankError::Refused(HandleError::Hold(HoldError::Ended(_)))) => Ok(false),
        Err(AskBankError::Refused(HandleError::Operate(OperateError::Funds(account)))) => {
            Err(insufficient_funds().short_of(account))
        }
        Err(error) => {
            Err(posting_error(error, parse_currency(&next.currency).map_err(Problem::internal)?))
        }
    }
}
