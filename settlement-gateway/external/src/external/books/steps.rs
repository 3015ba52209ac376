//! Steps of a finished external payment: reversals, refunds, chargebacks and corrected charges.
//!
//! They follow the provider's own record, or a decision of staff. Steps are numbered and the journal
//! accepts each number once, so of two gateways that see the same change only one books it.

use super::postings;
use crate::external::{self, driver, machine, rails, reconciliation};
use hundi_gateway_payments::accounts::trial_balance::{available_balance, saturating_i64};
use hundi_gateway_runtime::bank::handle::AskBankError;
use hundi_gateway_service::Service;
use hundi_gateway_service::command::{Call, Command, change};
use hundi_gateway_service::current_customer::find_open_account;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::order_log::writable_time;
use hundi_gateway_service::posting::versioned;
use hundi_gateway_service::safety::projection;
use hundi_gateway_storage::db::change_requests;
use hundi_gateway_storage::db::external::State;
use hundi_gateway_storage::db::external::bookings::{Booked, Booking};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::house::House;
use hundi_gateway_types::dto::bookings::{BookingKind, NewExternalPaymentStep};
use hundi_gateway_types::dto::effects::{BANK, Effect, EffectKind, PROVIDER};
use hundi_gateway_types::dto::external::{ExternalPayment, Status};
use hundi_gateway_types::dto::staff::Role::Admin;
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::bank::HandleError;
use hundi_journal::operation::OperateError;
use hundi_rails::{CallError, Lookup, Record, Return, ReturnKind, Status as RailStatus};
use hundi_service::money::show;

pub(super) fn commands() -> Vec<Command> {
    vec![
        change(
            Admin,
            "/v1/external-payments/{id}/steps",
            "Book a reversal, refund, chargeback or write-off",
            create,
        )
        .audited()
        .requires_approval()
        .with_preview(preview),
    ]
}

/// A provider's current record of a payment.
#[derive(Debug, Default)]
pub(in crate::external) struct Observed {
    /// `None` if the provider does not know the payment.
    pub(in crate::external) record: Option<Record>,
    pub(in crate::external) returns: Vec<Return>,
}

/// Asks a payment's provider about it, and books what has changed since it ended. What cannot be
/// booked safely is left to reconciliation, which compares the result with the booked totals.
pub(in crate::external) async fn follow(
    app: &Service,
    state: &State,
) -> Result<Result<Observed, CallError>, Problem> {
    versioned::update(|| async {
        // Read the books first. A step that another gateway books meanwhile then makes this one
        // fail, instead of being undone by an outdated reply.
        let mut history = History::load(app, state).await?;
        let (route, created_at) = (state.route(), state.created_micros / 1_000_000);
        let observed =
            match observe(app, &route.rail, driver::lookup(state, route), created_at).await {
                Ok(observed) => observed,
                Err(error) => return Ok(Some(Err(error))),
            };
        if !is_adjustable(state) || history.booked.is_legacy || writable_time(app).await?.is_none()
        {
            return Ok(Some(Ok(observed)));
        }
        while let Some((kind, after)) = decide(state, &history.booked, &observed) {
            // A time outside the payment's life comes from a wrong clock.
            let value_date = |at: Option<u64>| {
                let at = at.filter(|it| (created_at..=app.clock.now()).contains(it));
                super::if_earlier(app, at.map(|it| app.state.config.zone.day(it)))
            };
            let (part, at) = first_change(&history.booked, after, &observed);
            let date = value_date(at);
            let after = if date.is_some() { part } else { after };
            match history.append(app, kind, after, None, date).await {
                Ok(true) => {}
                Ok(false) => return Ok(None),
                Err(problem) if problem.has_code(ErrorCode::Closed) => break,
                Err(problem) => return Err(problem),
            }
        }
        Ok(Some(Ok(observed)))
    })
    .await
}

/// Fetches a provider's record of a payment created at `created_at`, with its refunds and chargebacks.
pub(in crate::external) async fn observe(
    app: &Service,
    rail: &str,
    lookup: Lookup,
    created_at: u64,
) -> Result<Observed, CallError> {
    let asked = lookup.clone();
    let record = rails::call(app, rail, move |it| it.query_record(&asked)).await?;
    let paid = record.as_ref().map(|it| it.report.clone());
    let Some(report) = paid.filter(|it| it.status == RailStatus::Succeeded) else {
        return Ok(Observed { record, returns: Vec::new() });
    };
    let returns = rails::look_up(app, rail, move |it| it.returns(&lookup, &report, created_at));
    Ok(Observed { record, returns: returns.await? })
}

/// Whether a payment went through a rail, and has ended in a way that a step can change.
fn is_adjustable(state: &State) -> bool {
    let has_ended = matches!(state.status, Status::Succeeded | Status::Failed);
    has_ended && !machine::awaits_rail(state) && state.terms.payee.is_none()
}

/// Returns the totals with the charge and commission that the provider's record states. An unpaid
/// payment costs nothing.
pub(super) fn with_costs(booked: Booked, record: Option<&Record>) -> Booked {
    let [charge_minor, commission_minor] = match record {
        _ if !booked.is_paid => [0, 0],
        Some(it) if it.report.status == RailStatus::Succeeded => [
            it.charge_minor.unwrap_or(booked.charge_minor),
            it.commission_minor.unwrap_or(booked.commission_minor),
        ],
        _ => return booked,
    };
    Booked { charge_minor, commission_minor, ..booked }
}

/// Returns the next step that brings the books closer to the provider's record, if any.
pub(in crate::external) fn decide(
    state: &State,
    booked: &Booked,
    Observed { record, returns }: &Observed,
) -> Option<(BookingKind, Booked)> {
    // A member's outcome is final, so a different one later is a case.
    if state.member().is_some() {
        return None;
    }
    let (record, whole) = (record.as_ref()?, state.rail_amount());
    let is_paid = match record.report.status {
        RailStatus::Pending => return None,
        RailStatus::Succeeded if record.report.amount.as_ref() != Some(&whole) => return None,
        status => status == RailStatus::Succeeded,
    };
    if is_paid != booked.is_paid {
        // An incoming payment that staff have failed is theirs to return at the provider.
        let is_refused = state.status == Status::Failed && state.terms.kind.is_inbound();
        let kind = if is_paid { BookingKind::Reinstatement } else { BookingKind::Reversal };
        let after = with_costs(Booked { is_paid, ..*booked }, Some(record));
        return (!booked.is_manual && !is_refused).then_some((kind, after));
    }
    if is_paid && !booked.is_manual {
        // A total falls only if returns that the provider lists as failed explain the whole fall: a
        // list that merely lacks one may be lagging.
        let total = |kind: ReturnKind, booked_minor: u64, max: u64| {
            let sum = |status| {
                let matching = returns.iter().filter(|it| it.kind == kind && it.status == status);
                matching.filter_map(|it| it.amount_minor).fold(0, u64::saturating_add)
            };
            let done = sum(RailStatus::Succeeded);
            let is_explained = done.saturating_add(sum(RailStatus::Failed)) >= booked_minor;
            if is_explained { done.min(max) } else { booked_minor }
        };
        let (refunded, charged_back) = (booked.refunded_minor, booked.charged_back_minor);
        let refunded_minor = total(ReturnKind::Refund, refunded, whole.minor - charged_back);
        let charged_back_minor =
            total(ReturnKind::Chargeback, charged_back, whole.minor - refunded);
        let kind = |is_more, kind| if is_more { kind } else { BookingKind::Reinstatement };
        if refunded_minor != refunded {
            let after = Booked { refunded_minor, ..*booked };
            return Some((kind(refunded_minor > refunded, BookingKind::Refund), after));
        }
        if charged_back_minor != charged_back {
            let after = Booked { charged_back_minor, ..*booked };
            return Some((kind(charged_back_minor > charged_back, BookingKind::Chargeback), after));
        }
    }
    Some((BookingKind::Charge, with_costs(*booked, Some(record)))).filter(|(_, it)| it != booked)
}

/// Returns the totals after the provider's earliest change on the way from `before` to `after`, and
/// the time of that change if the provider gives it. Each return can then have its own value date.
fn first_change(before: &Booked, after: Booked, observed: &Observed) -> (Booked, Option<u64>) {
    let (kind, old, new) = if before.is_paid != after.is_paid {
        return (after, observed.record.as_ref().and_then(|it| it.changed_at));
    } else if before.refunded_minor != after.refunded_minor {
        (ReturnKind::Refund, before.refunded_minor, after.refunded_minor)
    } else if before.charged_back_minor != after.charged_back_minor {
        (ReturnKind::Chargeback, before.charged_back_minor, after.charged_back_minor)
    } else {
        return (after, None);
    };
    let status = if new > old { RailStatus::Succeeded } else { RailStatus::Failed };
    let listed = observed.returns.iter().filter(|it| it.kind == kind && it.status == status);
    let mut listed =
        Vec::from_iter(listed.filter_map(|it| Some((it.changed_at, it.amount_minor?))));
    listed.sort_by_key(|(at, _)| at.unwrap_or(u64::MAX));
    // The books hold only totals, so the earliest returns count as booked if they add up to them.
    let mut sum = 0_u64;
    for &(at, minor) in &listed {
        if new > old && sum == old && minor > 0 {
            let total = new.min(sum.saturating_add(minor));
            return match kind {
                ReturnKind::Refund => (Booked { refunded_minor: total, ..after }, at),
                ReturnKind::Chargeback => (Booked { charged_back_minor: total, ..after }, at),
            };
        }
        sum = sum.saturating_add(minor);
    }
    (after, listed.iter().rfind(|(_, minor)| *minor == new.abs_diff(old)).and_then(|it| it.0))
}

/// A finished payment with its bookings.
struct History<'a> {
    state: &'a State,
    bookings: Vec<Booking>,
    booked: Booked,
}

impl<'a> History<'a> {
    async fn load(app: &Service, state: &'a State) -> Result<Self, Problem> {
        let bookings = super::load(app, &[state.id]).await?;
        Ok(Self { state, booked: Booked::of(state, &bookings), bookings })
    }

    /// Returns the balance of the payment's account, in minor units.
    async fn balance(&self, app: &Service) -> Result<u64, Problem> {
        let account = Account::Customer(CustomerId(self.state.terms.account));
        let currency = driver::currency(&self.state.terms.currency)?;
        Ok(app.bank.ask(move |bank| available_balance(bank, account, currency)).await?)
    }

    /// Books the next step. Returns false if another step or payment came first, so that the caller
    /// must decide again.
    async fn append(
        &mut self,
        app: &Service,
        kind: BookingKind,
        after: Booked,
        request: Option<[u8; 16]>,
        value_date: Option<String>,
    ) -> Result<bool, Problem> {
        let (state, before) = (self.state, self.booked);
        let after = postings::with_debt(state, &before, after, self.balance(app).await?);
        let change = postings::customer_change(state, &before, &after);
        let repaid = i128::from(before.owed_minor) - i128::from(after.owed_minor);
        let recovered = i128::from(before.written_off_minor) - i128::from(after.written_off_minor);
        let account = CustomerId(state.terms.account);
        if change > repaid + recovered && find_open_account(app, account).await?.is_none() {
            let detail =
                "the customer's account is closed: repay them another way, and book a settlement";
            return Err(Problem::conflict(detail).with_code(ErrorCode::Closed));
        }
        driver::open_house(app, House::Transit, driver::currency(&state.terms.currency)?).await?;
        let (number, at_micros) = super::next_step(state, &self.bookings, app.clock.micros());
        let amount_minor =
            saturating_i64(if kind == BookingKind::WriteOff { repaid } else { change });
        let booking = super::step(state, kind, (number, after), at_micros);
        let booking = Booking { amount_minor, request, value_date, ..booking };
        let transfers = postings::between(state, [&before, &after], booking.id, true)?;
        let inputs = vec![super::input(booking.clone(), &transfers)];
        let done = app.bank.handle_unless_recorded(Some(booking.id.0), inputs).await;
        projection::catch_up(app).await?;
        let is_spent = matches!(
            done,
            Err(AskBankError::Refused(HandleError::Operate(OperateError::Funds(_))))
        );
        if is_spent || !versioned::is_committed(done)? {
            return Ok(false);
        }
        tracing::info!(payment = %state.id, rail = booking.rail, ?kind, "booked a step of an external payment");
        // The journal may have collected an instalment at once.
        *self = Self::load(app, state).await?;
        Ok(true)
    }
}

async fn create(call: Call, body: NewExternalPaymentStep) -> Result<ExternalPayment, Problem> {
    let (app, request) = (&*call.app, call.reference_or(body.reference.clone())?.0);
    let date = super::parse_value_date(app, body.value_date.as_deref())?;
    let state = find_adjustable(&call).await?;
    versioned::update(|| async {
        let mut history = History::load(app, &state).await?;
        if let Some(index) = history.bookings.iter().position(|it| it.request == Some(request)) {
            return check_retry(&state, &history.bookings[..=index], &body).map(Some);
        }
        check_not_stale(app, request, &history.bookings).await?;
        let after = decide_for_staff(&state, history.booked, &body)?;
        let value_date = super::if_earlier(app, date);
        Ok(history.append(app, body.kind, after, Some(request), value_date).await?.then_some(()))
    })
    .await?;
    reconciliation::recheck_cases(app, &state).await?;
    external::show(call).await
}

async fn find_adjustable(Call { app, by, at, .. }: &Call) -> Result<State, Problem> {
    let state = external::find_for(app, by, at).await?;
    if state.is_from_member() {
        let detail = "a payment from a member bank is final: the payee can pay it back";
        return Err(Problem::conflict(detail));
    }
    if !is_adjustable(&state) {
        return Err(Problem::conflict(
            "only a payment that went through a rail and has ended has steps: resolve or refund this one",
        ));
    }
    Ok(state)
}

async fn preview(call: Call, body: NewExternalPaymentStep) -> Result<Vec<Effect>, Problem> {
    let state = find_adjustable(&call).await?;
    let before = History::load(&call.app, &state).await?.booked;
    let change =
        postings::customer_change(&state, &before, &decide_for_staff(&state, before, &body)?);
    let (account, currency) =
        (CustomerId(state.terms.account), driver::currency(&state.terms.currency)?);
    let minor = u64::try_from(change.abs()).unwrap_or(u64::MAX);
    Ok(vec![match body.kind {
        BookingKind::WriteOff => EffectKind::Cancel.of(account, BANK, currency, before.owed_minor),
        _ if change > 0 => EffectKind::Pay.of(PROVIDER, account, currency, minor),
        _ => EffectKind::Collect.of(account, PROVIDER, currency, minor),
    }])
}

/// Fails if the payment has had a step while the change request waited for approval. That may be the
/// provider's report of the same refund, which would then be booked twice.
async fn check_not_stale(
    app: &Service,
    request: [u8; 16],
    bookings: &[Booking],
) -> Result<(), Problem> {
    use BookingKind::{Chargeback, Refund, Reinstatement, Reversal};
    let found = app.with_db(move |db| change_requests::find(db, &request)).await?;
    let Some(asked_micros) = found.map(|it| it.asked) else { return Ok(()) };
    // A step that a wrong clock has dated in the future must not block every request.
    let waited = asked_micros..=app.clock.micros();
    let is_stale = bookings.iter().any(|it| {
        matches!(it.kind, Reversal | Refund | Chargeback | Reinstatement)
            && waited.contains(&it.at_micros)
    });
    if is_stale {
        return Err(Problem::conflict(
            "another step was booked after this one was requested: check the payment, and ask again if it is still missing",
        ));
    }
    Ok(())
}

/// Checks that a request repeats the one that made the last of `bookings`.
fn check_retry(
    state: &State,
    bookings: &[Booking],
    step: &NewExternalPaymentStep,
) -> Result<(), Problem> {
    let [before, after] = [bookings.len() - 1, bookings.len()]
        .map(|count| Booked::of(state, &bookings[..count]).returned_minor());
    let is_same = bookings.last().is_some_and(|it| it.kind == step.kind)
        && step.amount_minor.is_none_or(|minor| after.checked_sub(before) == Some(minor));
    is_same.then_some(()).ok_or_else(|| {
        Problem::conflict("this reference has booked another step: use a new one")
            .with_code(ErrorCode::ReferenceUsed)
    })
}

fn decide_for_staff(
    state: &State,
    booked: Booked,
    &NewExternalPaymentStep { kind, amount_minor, .. }: &NewExternalPaymentStep,
) -> Result<Booked, Problem> {
    let (manual, whole) = (Booked { is_manual: true, ..booked }, state.rail_amount());
    let left = if booked.is_paid { whole.minor - booked.returned_minor() } else { 0 };
    let minor = amount_minor.unwrap_or(left);
    let refuse = |detail: &str| Err(Problem::conflict(detail));
    match kind {
        BookingKind::Reversal | BookingKind::Refund | BookingKind::Chargeback if left == 0 => {
            refuse("this payment failed, or has gone back in full: there is nothing left to return")
        }
        BookingKind::Refund | BookingKind::Chargeback if !(1..=left).contains(&minor) => {
            let left = show(left, driver::currency(&whole.currency)?);
            Err(Problem::input(format!("the amount must be above zero and at most {left}"))
                .with_code(ErrorCode::Amount))
        }
        BookingKind::Refund => {
            Ok(Booked { refunded_minor: booked.refunded_minor + minor, ..manual })
        }
        BookingKind::Chargeback => {
            Ok(Booked { charged_back_minor: booked.charged_back_minor + minor, ..manual })
        }
        _ if amount_minor.is_some() => {
            Err(Problem::input("only a refund or chargeback takes an amount: omit it"))
        }
        BookingKind::Reversal => Ok(with_costs(Booked { is_paid: false, ..manual }, None)),
        BookingKind::Reinstatement if left == whole.minor => {
            refuse("this payment stands in full: there is nothing to reinstate")
        }
        BookingKind::Reinstatement => {
            Ok(Booked { is_paid: true, refunded_minor: 0, charged_back_minor: 0, ..manual })
        }
        BookingKind::WriteOff if booked.owed_minor == 0 => {
            refuse("the customer owes nothing on this payment: there is nothing to write off")
        }
        BookingKind::WriteOff => {
            let written_off_minor = booked.written_off_minor + booked.owed_minor;
            Ok(Booked { owed_minor: 0, written_off_minor, ..booked })
        }
        _ => Err(Problem::input(
            "`type` must be `reversal`, `refund`, `chargeback`, `reinstatement` or `write_off`",
        )),
    }
}
