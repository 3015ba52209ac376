//! Compares one reference at a provider with the books. Books what is safe to book, and leaves the
//! rest to the reference's case.

use super::cases::{self, Finding};
use crate::external::books::steps::{self, Observed};
use crate::external::books::{self, movements};
use crate::external::{driver, members, rails, worker};
use futures::FutureExt;
use futures::future::BoxFuture;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::order_log::writable_time;
use hundi_gateway_storage::db::external::bookings::Booked;
use hundi_gateway_storage::db::external::cases::{Case, Facts, Noted, Subject};
use hundi_gateway_storage::db::external::{Route, State};
use hundi_gateway_types::base::redact::redact;
use hundi_gateway_types::dto::bookings::BookingKind;
use hundi_gateway_types::dto::external::Status;
use hundi_gateway_types::dto::rail_cases::{RailCaseDirection, RailCaseResolution, RailCaseType};
use hundi_rails::{CallError, Direction, Lookup, Record, ReturnKind, Status as RailStatus};

const MESSAGE_CHARS_MAX: usize = 300;
/// A provider's currency code is any text, and must fit in a journal record.
pub(super) const CURRENCY_CHARS_MAX: usize = 8;
/// How far a provider's clock may differ from the gateway's, in seconds.
const SKEW_SECONDS: u64 = 3_600;

/// A reference's case, if it still differs, or the provider's error.
pub(super) type Outcome = Result<Option<Noted>, CallError>;

/// What a provider's lists say about one reference.
#[derive(Debug, Default)]
pub(super) struct Listed {
    pub(super) records: Vec<Record>,
    /// Whether a refund or chargeback is listed. A day's list lacks the payment's earlier ones.
    pub(super) has_returns: bool,
}

impl Listed {
    /// Returns the attempt that determines the payment's status.
    fn best(&self) -> Option<Record> {
        let rank = |it: &&Record| match it.report.status {
            RailStatus::Succeeded => 0,
            RailStatus::Pending => 1,
            RailStatus::Failed => 2,
        };
        self.records.iter().min_by_key(rank).cloned()
    }

    /// Returns the total if the reference was paid more than once.
    fn total_minor(&self) -> Option<u64> {
        let paid = self.records.iter().filter(|it| it.report.status == RailStatus::Succeeded);
        let paid =
            Vec::from_iter(paid.map(|it| it.report.amount.as_ref().map_or(0, |it| it.minor)));
        (paid.len() > 1).then(|| paid.into_iter().fold(0, u64::saturating_add))
    }
}

/// The bank's side of a payment.
struct Ours {
    state: State,
    booked: Booked,
}

impl Ours {
    async fn load(app: &Service, rail: &str, reference: &str) -> Result<Option<Self>, Problem> {
        let Some(state) = worker::find(app, rail, reference).await? else { return Ok(None) };
        Ok(Some(Self { booked: books::booked(app, &state).await?, state }))
    }

    fn subject(&self) -> Subject {
        let Self { state, booked } = self;
        Subject { id: state.id, account: state.terms.account, status: booked.status(state) }
    }
}

/// Finds a payment's route through a rail. Two configured rails can share one provider account, and
/// then list each other's payments.
fn route_of<'a>(state: &'a State, rail: &str, reference: &str) -> Option<&'a Route> {
    state.routes.iter().find(|it| it.rail == rail && it.reference == reference)
}

/// Whether the lists alone show that the books are right, without a call to the provider.
pub(super) async fn agrees(
    app: &Service,
    rail: &str,
    reference: &str,
    listed: &Listed,
) -> Result<bool, Problem> {
    if listed.records.is_empty() || listed.has_returns {
        return Ok(false);
    }
    let ours = Ours::load(app, rail, reference).await?;
    let observed = Observed { record: listed.best(), returns: Vec::new() };
    let has_step = ours.as_ref().is_some_and(|Ours { state, booked }| {
        let is_followed = state.route().rail == rail && !booked.is_legacy;
        is_followed && steps::decide(state, booked, &observed).is_some()
    });
    let facts = assess((rail, reference), ours.as_ref(), &observed, listed.total_minor());
    Ok(!has_step && facts.is_none())
}

/// Asks the provider about a reference, books what has happened, and opens, updates or closes its
/// case.
pub(super) fn compare<'a>(
    app: &'a Service,
    rail: &'a str,
    reference: &'a str,
    listed: Listed,
) -> BoxFuture<'a, Result<Outcome, Problem>> {
    run(app, rail, reference, listed).boxed()
}

async fn run(
    app: &Service,
    rail: &str,
    reference: &str,
    mut listed: Listed,
) -> Result<Outcome, Problem> {
    if let Some(state) = worker::find(app, rail, reference).await? {
        members::resubmit_if_lost(app, &state).await?;
        driver::requery(app, state).await?;
    } else if movements::find(app, rail, reference).await?.is_some() {
        cases::clear(app, rail, reference, RailCaseResolution::RailBooking).await?;
        return Ok(Ok(None));
    } else if let Err(error) = collect(app, rail, reference, &mut listed).await? {
        return Ok(Err(error));
    }
    let earlier = cases::find(app, rail, reference).await?;
    // Only a list shows that a reference was paid twice, so the case remembers it.
    let total_minor = match &earlier {
        Some(it) if listed.records.len() < 2 && !it.case.has_ended => it.case.facts.total_minor,
        _ => listed.total_minor(),
    };
    let state = worker::find(app, rail, reference).await?;
    let asked = match &state {
        Some(state) => match route_of(state, rail, reference) {
            Some(route) => observe_payment(app, state, route, total_minor.is_some()).await?,
            None => Ok(Observed::default()),
        },
        None if earlier.is_some() || listed.has_returns => {
            observe_unknown(app, rail, reference).await
        }
        None => Ok(Observed::default()),
    };
    let mut observed = match asked {
        Ok(observed) => observed,
        Err(error) => return Ok(Err(error)),
    };
    if state.is_none() && observed.record.is_none() {
        observed.record = listed.best();
        // A provider that cannot find what it has listed before explains nothing.
        if observed.record.is_none() && (earlier.is_some() || !listed.has_returns) {
            return Ok(Ok(earlier));
        }
    }
    let ours = Ours::load(app, rail, reference).await?;
    let payment = ours.as_ref().map(Ours::subject);
    // The worker is about to book a pending payment that the provider has just paid.
    let is_pending = payment.is_some_and(|it| it.status == Status::Pending);
    let facts = assess((rail, reference), ours.as_ref(), &observed, total_minor)
        .filter(|it| !is_pending || it.kind != RailCaseType::PaidAtProviderOnly);
    let Some(facts) = facts else {
        if let Some(Noted { case, .. }) = earlier {
            let how = resolution(app, &case, payment, &observed).await?;
            cases::clear(app, rail, reference, how).await?;
        }
        return Ok(Ok(None));
    };
    let payee = observed.record.as_ref().and_then(|it| it.report.payee.clone());
    let record = observed.record.as_ref();
    let direction = record.and_then(|it| it.direction).map(|it| match it {
        Direction::In => RailCaseDirection::In,
        Direction::Out => RailCaseDirection::Out,
    });
    let is_unbooked =
        matches!(facts.kind, RailCaseType::UnknownToBank | RailCaseType::PaidOnOtherRail);
    let charge_minor = record.and_then(|it| it.charge_minor).filter(|it| is_unbooked && *it > 0);
    let provider_message = words(&observed);
    let finding = Finding { facts, payment, payee, provider_message, direction, charge_minor };
    Ok(Ok(Some(cases::report(app, rail, reference, finding).await?)))
}

/// Credits a reference that the bank does not know, if it is a payment to one of its merchants.
async fn collect(
    app: &Service,
    rail: &str,
    reference: &str,
    listed: &mut Listed,
) -> Result<Result<(), CallError>, Problem> {
    if listed.records.is_empty() {
        let lookup = Lookup { reference: reference.to_owned(), direction: Direction::In };
        match rails::call(app, rail, move |it| it.query_record(&lookup)).await {
            Ok(record) => listed.records.extend(record),
            Err(error) => return Ok(Err(error)),
        }
    }
    if writable_time(app).await?.is_some() {
        for record in &listed.records {
            worker::collect(app, rail, &record.report).await?;
        }
    }
    Ok(Ok(()))
}

/// Queries a payment individually, because a list may be outdated, or may end before the payment.
async fn observe_payment(
    app: &Service,
    state: &State,
    route: &Route,
    is_duplicate: bool,
) -> Result<Result<Observed, CallError>, Problem> {
    let created_at = state.created_micros / 1_000_000;
    let asked = if route == state.route() {
        steps::follow(app, state).await?
    } else {
        steps::observe(app, &route.rail, driver::lookup(state, route), created_at).await
    };
    let record = match asked {
        Ok(observed) if is_duplicate => observed.record,
        other => return Ok(other),
    };
    // A payment's own returns omit the refund of a duplicate.
    let (from, until) = (created_at.saturating_sub(SKEW_SECONDS), app.clock.now() + SKEW_SECONDS);
    let all = rails::look_up(app, &route.rail, move |it| it.list_returns(from, until)).await;
    Ok(all.map(|mut returns| {
        returns.retain(|it| it.reference == route.reference);
        Observed { record, returns }
    }))
}

async fn observe_unknown(
    app: &Service,
    rail: &str,
    reference: &str,
) -> Result<Observed, CallError> {
    for direction in [Direction::In, Direction::Out] {
        let lookup = Lookup { reference: reference.to_owned(), direction };
        let observed = steps::observe(app, rail, lookup, 0).await?;
        if observed.record.is_some() {
            return Ok(observed);
        }
    }
    Ok(Observed::default())
}

/// Returns the provider's explanations of the returns, or else of the payment, without personal data.
fn words(Observed { record, returns }: &Observed) -> Option<String> {
    let mut all = Vec::from_iter(returns.iter().map(|it| it.message.as_str()));
    all.retain(|it| !it.is_empty());
    if all.is_empty() {
        all.extend(record.as_ref().map(|it| it.report.message.as_str()));
    }
    let text = String::from_iter(redact(&all.join("; "), "").chars().take(MESSAGE_CHARS_MAX));
    (!text.is_empty()).then_some(text)
}

/// Compares what is left of a payment after its returns, at the provider and in the books.
/// `total_minor` is the total of a reference that was paid more than once.
fn assess(
    (rail, reference): (&str, &str),
    ours: Option<&Ours>,
    Observed { record, returns }: &Observed,
    total_minor: Option<u64>,
) -> Option<Facts> {
    let status = record.as_ref().map(|it| it.report.status);
    let theirs = record.as_ref().and_then(|it| it.report.amount.as_ref());
    let is_paid = total_minor.is_some() || status == Some(RailStatus::Succeeded);
    let paid_minor = total_minor.or(theirs.map(|it| it.minor)).unwrap_or(u64::MAX);
    let sum = |status: RailStatus, kind: Option<ReturnKind>, if_unknown: u64| {
        let all = returns.iter().filter(|it| it.status == status);
        let all = all.filter(|it| kind.is_none_or(|kind| kind == it.kind));
        all.map(|it| it.amount_minor.unwrap_or(if_unknown)).reduce(u64::saturating_add)
    };
    let done = sum(RailStatus::Succeeded, None, u64::MAX).unwrap_or(0);
    let mut facts = Facts {
        provider_currency: theirs.map(|it| it.currency.chars().take(CURRENCY_CHARS_MAX).collect()),
        provider_minor: theirs.map(|it| it.minor),
        total_minor,
        returned_minor: done,
        pending_minor: sum(RailStatus::Pending, None, 0),
        ..Facts::default()
    };
    let Some(Ours { state, booked }) = ours else {
        let is_void = if is_paid { done >= paid_minor } else { status == Some(RailStatus::Failed) };
        return (!is_void).then_some(facts);
    };
    let is_current = route_of(state, rail, reference)? == state.route();
    let (whole, is_booked) = (state.rail_amount(), is_current && booked.is_paid);
    let booked_returns = if is_booked { booked.returned_minor() } else { 0 };
    // Some providers list no returns, so a booked one is contradicted only by one that is listed as
    // failed, or if staff have booked more than a provider lists.
    let failed = sum(RailStatus::Failed, None, 0).unwrap_or(0);
    let listed = done.saturating_add(facts.pending_minor.unwrap_or(0));
    let is_overbooked = booked.is_manual && done > 0 && listed < booked_returns;
    let is_unlisted = done.saturating_add(failed) < booked_returns && !is_overbooked;
    let returned = if is_unlisted { booked_returns } else { done };
    let at_provider = if is_paid { paid_minor.saturating_sub(returned) } else { 0 };
    let at_bank = if is_booked { whole.minor.saturating_sub(booked_returns) } else { 0 };
    let is_comparable = at_bank == 0 || theirs.is_some_and(|it| it.currency == whole.currency);
    let chargebacks = |status| sum(status, Some(ReturnKind::Chargeback), u64::MAX);
    facts.bank_minor = Some(whole.minor);
    facts.kind = if at_provider == at_bank && is_comparable {
        if is_current && state.status == Status::NeedsReview {
            RailCaseType::Unresolved
        } else if chargebacks(RailStatus::Pending).is_some() {
            RailCaseType::Dispute
        } else {
            facts.pending_minor.map(|_| RailCaseType::RefundPending)?
        }
    } else if total_minor.is_some() && at_provider > at_bank {
        RailCaseType::Duplicate
    } else if !is_paid {
        RailCaseType::PaidAtBankOnly
    } else if theirs != Some(&whole) {
        RailCaseType::Amount
    } else if !is_current {
        RailCaseType::PaidOnOtherRail
    } else if !is_booked {
        RailCaseType::PaidAtProviderOnly
    } else {
        facts.bank_minor = Some(at_bank);
        facts.provider_minor = (done < u64::MAX).then_some(at_provider);
        if at_provider > at_bank {
            RailCaseType::ReturnUndone
        } else if chargebacks(RailStatus::Succeeded) > Some(booked.charged_back_minor) {
            RailCaseType::ChargebackNotBooked
        } else {
            RailCaseType::RefundNotBooked
        }
    };
    Some(Facts { bank_currency: Some(whole.currency), ..facts })
}

/// Names what has ended a case's difference.
async fn resolution(
    app: &Service,
    case: &Case,
    payment: Option<Subject>,
    observed: &Observed,
) -> Result<RailCaseResolution, Problem> {
    use BookingKind::{Chargeback, Refund, Reinstatement, Reversal};
    let ids = Vec::from_iter(payment.map(|it| it.id));
    let bookings = books::load(app, &ids).await?;
    let is_stepped = bookings.iter().any(|it| {
        matches!(it.kind, Reversal | Refund | Chargeback | Reinstatement)
            && it.at_micros / 1_000_000 >= case.updated_at
    });
    let has = |status: RailStatus| observed.returns.iter().any(|it| it.status == status);
    Ok(match case.facts.kind {
        _ if is_stepped => RailCaseResolution::Step,
        RailCaseType::Unresolved => RailCaseResolution::PaymentEnded,
        RailCaseType::Dispute | RailCaseType::RefundPending if has(RailStatus::Failed) => {
            RailCaseResolution::NotReturned
        }
        _ if has(RailStatus::Succeeded) => RailCaseResolution::Returned,
        _ if payment != case.payment => RailCaseResolution::PaymentEnded,
        _ => RailCaseResolution::RecordsAgree,
    })
}
