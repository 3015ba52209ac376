//! Rail cases: opens, updates and closes the case for a difference, and serves the cases to staff.
//!
//! Every version of a case is a recovery record, so an open case survives a restore. The newest
//! version wins: racing gateways write the same finding.

use super::wording;
use hundi_gateway_service::command::{Call, Caller, Command, change, find_page, read};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::{Page, Paged, paged};
use hundi_gateway_service::posting::order_log::writable_time;
use hundi_gateway_service::safety::projection;
use hundi_gateway_service::safety::recovery_records::{self, Fact};
use hundi_gateway_service::{Service, parse, validate};
use hundi_gateway_storage::db::change_requests;
use hundi_gateway_storage::db::external::bookings::Booking;
use hundi_gateway_storage::db::external::cases::{
    self, ACTIVE, CASES, Case, Facts, Noted, Notes, Subject,
};
use hundi_gateway_types::dto::bookings::BookingKind;
use hundi_gateway_types::dto::external::Status;
use hundi_gateway_types::dto::integrations::ApiScope::{Manage, Read};
use hundi_gateway_types::dto::rail_cases::{
    CloseRailCase, RailCase, RailCaseDirection, RailCaseFilter, RailCaseResolution, RailCaseStatus,
    RailCaseType, RailCases,
};
use hundi_gateway_types::dto::staff::Role::Reviewer;
use hundi_journal::account::CustomerId;
use std::ops::Range;

pub(super) fn commands() -> Vec<Command> {
    vec![
        find_page("/v1/rail-cases", "List differences with the rails", list).scopes(&[Read]),
        read("/v1/rail-cases/{id}", "Get a difference with a rail", show).scopes(&[Read]),
        change(Reviewer, "/v1/rail-cases/{id}/close", "Close a difference with a reason", close)
            .scopes(&[Manage])
            .audited(),
    ]
}

const PAGE_MAX: usize = 200;
const REASON_CHARS_MAX: usize = 500;

/// A difference that a comparison has found.
#[derive(Debug, Default)]
pub(super) struct Finding {
    pub(super) facts: Facts,
    pub(super) payment: Option<Subject>,
    pub(super) payee: Option<String>,
    pub(super) provider_message: Option<String>,
    pub(super) direction: Option<RailCaseDirection>,
    pub(super) charge_minor: Option<u64>,
}

pub(super) async fn find(
    app: &Service,
    rail: &str,
    reference: &str,
) -> Result<Option<Noted>, Problem> {
    let id = Case::id_of(rail, reference);
    projection::with_db(app, move |db| cases::find(db, id)).await
}

/// Lists a rail's cases that are open or polled, except those whose reference a restore has lost.
pub(super) async fn active(app: &Service, rail: &str) -> Result<Vec<Noted>, Problem> {
    let rail = rail.to_owned();
    projection::with_db(app, move |db| {
        let mut all = Vec::new();
        for case in ACTIVE.all(db)? {
            if case.rail == rail && case.facts.kind != RailCaseType::Balance {
                all.push(Noted::load(db, case)?);
            }
        }
        all.retain(|it| !it.notes.reference.is_empty());
        Ok(all)
    })
    .await
}

/// Opens or updates the case for a difference. A closed case stays closed while its facts last.
pub(super) async fn report(
    app: &Service,
    rail: &str,
    reference: &str,
    Finding { facts, payment, payee, provider_message, direction, charge_minor }: Finding,
) -> Result<Noted, Problem> {
    let (earlier, now) = (find(app, rail, reference).await?, app.clock.now());
    let same = earlier.as_ref().filter(|it| it.case.facts == facts && !it.case.has_ended);
    let is_ours = payment.is_some() || facts.kind == RailCaseType::Balance;
    // Payments in flight keep changing a balance's difference, whose date is proposed as a value date.
    let ongoing =
        earlier.as_ref().filter(|it| facts.kind == RailCaseType::Balance && it.case.is_open());
    let case = Case {
        id: Case::id_of(rail, reference),
        rail: rail.to_owned(),
        reference: if is_ours { reference.to_owned() } else { String::new() },
        created_at: earlier.as_ref().map_or(now, |it| it.case.created_at),
        updated_at: same.or(ongoing).map_or(now, |it| it.case.updated_at),
        payment,
        facts,
        closed: same.and_then(|it| it.case.closed),
        has_ended: false,
        is_journalled: same.is_some_and(|it| it.case.is_journalled),
    };
    let kept = same.map(|it| it.notes.clone()).unwrap_or_default();
    let notes = Notes {
        reference: reference.to_owned(),
        payee,
        provider_message,
        direction,
        charge_minor,
        ..kept
    };
    if same.is_none() {
        tracing::warn!(rail, case = %case.id, kind = ?case.facts.kind, "a rail's record differs from the bank's");
    }
    let mut noted = Noted { case, notes };
    if earlier.as_ref().is_none_or(|it| it.notes != noted.notes || it.case.payment != payment) {
        noted = save_notes(app, noted).await?;
    }
    if earlier.is_none_or(|it| it.case != noted.case) {
        save(app, noted.case.clone()).await?;
    }
    Ok(noted)
}

/// Records that a case's difference has gone, and closes it unless staff already have.
pub(super) async fn clear(
    app: &Service,
    rail: &str,
    reference: &str,
    how: RailCaseResolution,
) -> Result<(), Problem> {
    let found = find(app, rail, reference).await?.map(|it| it.case);
    let Some(case) = found.filter(|it| !it.has_ended) else { return Ok(()) };
    let closed = case.closed.or(Some((app.clock.now(), how)));
    save(app, Case { closed, has_ended: true, ..case }).await
}

fn balance_reference(currency: &str) -> String {
    format!("balance {currency}")
}

/// Whether a case about a rail's balance is open.
pub(crate) async fn has_balance_case(
    app: &Service,
    rail: &str,
    currency: &str,
) -> Result<bool, Problem> {
    Ok(find(app, rail, &balance_reference(currency)).await?.is_some_and(|it| it.case.is_open()))
}

/// Opens, updates or clears the case for a rail's balance. `difference_minor` is the provider's
/// balance minus that in the books, less what open payments can explain.
pub(crate) async fn report_balance(
    app: &Service,
    rail: &str,
    currency: &str,
    difference_minor: i64,
) -> Result<(), Problem> {
    report_difference(app, (rail, &balance_reference(currency)), currency, difference_minor).await
}

/// Opens, updates or clears the case for the unexplained credit in the core's clearing account.
pub(crate) async fn report_clearing(
    app: &Service,
    rail: &str,
    currency: &str,
    remainder_minor: i64,
) -> Result<(), Problem> {
    let reference = format!("{}{currency}", wording::CLEARING);
    report_difference(app, (rail, &reference), currency, remainder_minor).await
}

/// Opens the case for a day whose general ledger entries a rebuild may have lost. Only staff close it.
pub(crate) async fn report_lost_day(app: &Service, rail: &str, day: &str) -> Result<(), Problem> {
    let facts = Facts { kind: RailCaseType::Balance, ..Facts::default() };
    let reference = format!("{}{day}", wording::LOST_DAY);
    report(app, rail, &reference, Finding { facts, ..Finding::default() }).await.map(drop)
}

/// Returns the reference of an open case for a lost day.
pub(crate) async fn open_lost_day(app: &Service, rail: &str) -> Result<Option<String>, Problem> {
    let active = projection::with_db(app, |db| ACTIVE.all(db)).await?.into_iter();
    let mut open = active.filter(|it| it.rail == rail && it.facts.kind == RailCaseType::Balance);
    Ok(open.find(|it| it.reference.starts_with(wording::LOST_DAY)).map(|it| it.reference))
}

async fn report_difference(
    app: &Service,
    (rail, reference): (&str, &str),
    currency: &str,
    difference_minor: i64,
) -> Result<(), Problem> {
    if difference_minor == 0 {
        return clear(app, rail, reference, RailCaseResolution::RecordsAgree).await;
    }
    let facts = Facts {
        kind: RailCaseType::Balance,
        bank_currency: Some(currency.to_owned()),
        provider_currency: Some(currency.to_owned()),
        difference_minor: Some(difference_minor),
        ..Facts::default()
    };
    report(app, rail, reference, Finding { facts, ..Finding::default() }).await.map(drop)
}

/// Closes the case that a new booking under its reference explains. A charge explains no difference
/// in a customer's payment, and no booking decides a payment or a dispute.
pub(crate) async fn note_booking(app: &Service, booking: &Booking) -> Result<(), Problem> {
    let mut found = find(app, &booking.rail, &booking.reference).await?;
    if found.is_none() {
        let all = active(app, &booking.rail).await?;
        found =
            all.into_iter().find(|it| it.notes.reference.eq_ignore_ascii_case(&booking.reference));
    }
    let Some(case) = found.map(|it| it.case).filter(Case::is_open) else { return Ok(()) };
    let is_explained = match case.facts.kind {
        RailCaseType::UnknownToBank => true,
        RailCaseType::Unresolved | RailCaseType::Dispute | RailCaseType::RefundPending => false,
        _ => !matches!(booking.kind, BookingKind::Charge | BookingKind::Commission),
    };
    if !is_explained {
        return Ok(());
    }
    let closed = Some((app.clock.now(), RailCaseResolution::RailBooking));
    save(app, Case { closed, ..case }).await
}

async fn save_notes(app: &Service, noted: Noted) -> Result<Noted, Problem> {
    app.with_db(move |db| noted.store_notes(db)).await
}

async fn can_journal(app: &Service) -> Result<bool, Problem> {
    Ok(writable_time(app).await?.is_some())
}

async fn save(app: &Service, case: Case) -> Result<(), Problem> {
    let case = Case { is_journalled: can_journal(app).await?, ..case };
    if case.is_journalled {
        return Box::pin(recovery_records::record(app, Fact::RailCase(case.into()))).await;
    }
    app.with_db(move |db| db.change(&case.store_stmts()?).map(drop)).await
}

/// Journals the open cases that were found while the journal was halted, or before format 7.
pub(super) async fn journal_open(app: &Service) -> Result<(), Problem> {
    if can_journal(app).await? {
        for case in projection::with_db(app, cases::open).await? {
            if !case.is_journalled {
                save(app, case).await?;
            }
        }
    }
    Ok(())
}

async fn list(
    Call { app, .. }: Call,
    RailCaseFilter { status, rail, kind }: RailCaseFilter,
    page: Page,
) -> Result<Paged<RailCases>, Problem> {
    let page = page.at_most(PAGE_MAX)?;
    let (size, before) = (page.size()?, page.newest_first()?);
    let rows = projection::with_db(&app, move |db| {
        let from = if status == Some(RailCaseStatus::Open) { ACTIVE } else { CASES };
        let keep = |case: &Case| {
            status.is_none_or(|it| it == status_of(case))
                && rail.as_ref().is_none_or(|it| *it == case.rail)
                && kind.is_none_or(|it| it == case.facts.kind)
        };
        cases::newest(db, &from, before, size + 1, &keep)
    });
    let (found, next) = page.of_rows(rows.await?)?;
    Ok(paged(RailCases { cases: found.into_iter().map(render).collect() }, next))
}

/// Lists the cases that were open at some time in `time` (Unix seconds) or are open now, oldest first.
pub async fn in_period(app: &Service, time: Range<u64>) -> Result<Vec<RailCase>, Problem> {
    // Reconciliation finds the last day's differences on the following day.
    let found_before = time.end.saturating_add(86_400);
    let rows = projection::with_db(app, move |db| {
        let keep = |case: &Case| {
            case.closed.is_none_or(|(at, _)| at >= time.start && case.created_at < found_before)
        };
        cases::newest(db, &CASES, vec![u8::MAX], usize::MAX, &keep)
    });
    Ok(rows.await?.into_iter().rev().map(|(_, it)| render(it)).collect())
}

async fn find_by_id(app: &Service, id: &str) -> Result<Noted, Problem> {
    let id = parse(id, "case")?;
    projection::with_db(app, move |db| cases::find(db, id))
        .await?
        .ok_or_else(|| Problem::not_found("there is no such rail case: check its ID"))
}

async fn show(Call { app, at, .. }: Call) -> Result<RailCase, Problem> {
    find_by_id(&app, &at).await.map(render)
}

async fn close(call: Call, CloseRailCase { reason }: CloseRailCase) -> Result<RailCase, Problem> {
    let app = &*call.app;
    let reason = match (reason, call.number.filter(|_| call.by.acts_for_staff())) {
        (None, Some(request)) => {
            let found = app.with_db(move |db| change_requests::find(db, &request.0)).await?;
            found.map(|it| it.reason)
        }
        (given, _) => given,
    };
    let reason = validate::text(&reason.unwrap_or_default(), "reason", REASON_CHARS_MAX)?;
    let mut noted = find_by_id(app, &call.at).await?;
    if noted.case.is_open() {
        noted.notes.closed_by = Some(call.by.login().to_owned());
        noted.notes.reason = Some(reason);
        noted.case.closed = Some((app.clock.now(), RailCaseResolution::Staff));
        noted = save_notes(app, noted).await?;
        save(app, noted.case.clone()).await?;
    }
    Ok(render(noted))
}

fn status_of(case: &Case) -> RailCaseStatus {
    if case.is_open() { RailCaseStatus::Open } else { RailCaseStatus::Closed }
}

fn render(Noted { case, notes }: Noted) -> RailCase {
    let is_under_review = case.payment.is_some_and(|it| it.status == Status::NeedsReview);
    let description = wording::description(&case.facts, &notes);
    let next_step = wording::next_step(case.facts.kind, &notes, is_under_review);
    let (booking_type, booking_minor) = wording::booking(&case.facts, &notes).unzip();
    let resolution = case.closed.map(|(_, how)| how);
    let (closed_by, reason) = match resolution {
        Some(RailCaseResolution::Staff) => (notes.closed_by, notes.reason),
        how => (None, how.map(|it| wording::resolution(it).to_owned())),
    };
    RailCase {
        id: case.id.to_string(),
        status: status_of(&case),
        created_at: case.created_at,
        updated_at: case.updated_at,
        reference: notes.reference,
        kind: case.facts.kind,
        description,
        next_step: case.is_open().then(|| next_step.to_owned()),
        payment: case.payment.map(|it| it.id.to_string()),
        account: case.payment.map(|it| CustomerId(it.account).to_string()),
        is_under_review,
        payee: notes.payee,
        bank_minor: case.facts.bank_minor,
        provider_minor: case.facts.total_minor.or(case.facts.provider_minor),
        difference_minor: case.facts.difference_minor,
        pending_minor: case.facts.pending_minor,
        direction: notes.direction,
        charge_minor: notes.charge_minor,
        booking_type,
        booking_minor,
        provider_message: notes.provider_message,
        closed_at: case.closed.map(|(at, _)| at),
        resolution,
        closed_by,
        reason,
        bank_currency: case.facts.bank_currency,
        provider_currency: case.facts.provider_currency,
        rail: case.rail,
    }
}
