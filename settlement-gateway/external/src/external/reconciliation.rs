//! Reconciliation: compares each finished day with each payment provider's lists, imports the
//! provider's movements, and polls undecided chargebacks and refunds.
//!
//! `schedule` chooses the days, `compare` handles one reference, `cases` keeps what differs, and
//! `wording` explains it to staff.

pub mod cases;
mod compare;
mod schedule;
mod wording;

use super::books::movements;
use super::{driver, quotes, rails, rates};
use cases::Finding;
use compare::{CURRENCY_CHARS_MAX, Listed, agrees, compare};
use hundi_gateway_payments::plugins;
use hundi_gateway_service::Service;
use hundi_gateway_service::access::MANAGE_FUNDS;
use hundi_gateway_service::command::{Call, Command, change, find_page};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::{CLOCK_POLL, Job, LastAttempt, Next};
use hundi_gateway_service::paging::{Page, Paged, paged};
use hundi_gateway_service::period::parse_day;
use hundi_gateway_service::posting::order_log::writable_time;
use hundi_gateway_service::safety::projection;
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::db::external::cases::{CASES, Case, Facts, Noted, Subject};
use hundi_gateway_storage::db::external::{INDEX, PAYMENTS, State};
use hundi_gateway_storage::db::rails::RECONCILIATIONS;
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::redact::redact;
use hundi_gateway_types::base::time_zone::day_after;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::rail_cases::RailCaseType;
use hundi_gateway_types::dto::rails::{
    Difference, DifferenceKind, Reconciliation, ReconciliationDay, Reconciliations,
};
use hundi_gateway_types::dto::staff::Role::Support;
use jiff::civil::Date;
use std::collections::{BTreeMap, BTreeSet};

pub(super) fn commands() -> Vec<Command> {
    let mut all = vec![
        find_page("/v1/rail-reconciliations", "List reconciliations with the rails", list)
            .scopes(&[Read]),
        change(Support, "/v1/rail-reconciliations", "Reconcile a day with the rails now", run_now)
            .scopes(MANAGE_FUNDS)
            .without_change_request(),
    ];
    all.extend(cases::commands());
    all
}

const INTERVAL_SECONDS: u64 = 900;
/// How far back a day's reconciliation imports movements, because one may complete days after its date.
const MOVEMENT_SECONDS: u64 = 7 * 86_400;
const PAGE: usize = 1_000;
const LISTED_MAX: usize = 200;

fn key(day: &str, rail: &str) -> Vec<u8> {
    format!("{day} {rail}").into_bytes()
}

async fn list(
    Call { app, .. }: Call,
    query: ReconciliationDay,
    page: Page,
) -> Result<Paged<Reconciliations>, Problem> {
    let page = page.at_most(LISTED_MAX)?;
    let (reconciliations, next) = match query.day.as_deref().map(parse_day).transpose()? {
        Some(day) => {
            let [from, until] = ["", "~"].map(|rail| key(&day.to_string(), rail));
            let rows = app.with_db(move |db| RECONCILIATIONS.between(db, &from, &until, PAGE));
            let mut of_day = Vec::from_iter(rows.await?.into_iter().map(|(_, it)| it));
            let next = page.cut(&mut of_day, |it| it.rail.clone())?;
            (of_day, next)
        }
        None => {
            let (size, before) = (page.size()?, page.newest_first()?);
            let rows = app.with_db(move |db| RECONCILIATIONS.before(db, None, &before, size + 1));
            page.of_rows(rows.await?)?
        }
    };
    let reconciliations = projection::with_db(&app, move |db| {
        reconciliations.into_iter().map(|it| with_open_cases(db, it)).collect::<Result<Vec<_>, _>>()
    });
    Ok(paged(Reconciliations { reconciliations: reconciliations.await? }, next))
}

/// Loads the cases of a report's differences, by reference.
fn cases_of(
    db: &dyn Database,
    report: &Reconciliation,
) -> Result<BTreeMap<String, Case>, StoreError> {
    let references = report.differences.iter().map(|it| &it.reference);
    let ids = BTreeMap::from_iter(references.map(|it| (Case::id_of(&report.rail, it).0, it)));
    let found = CASES.about_any(db, &Vec::from_iter(ids.keys().copied()))?;
    Ok(found.into_iter().filter_map(|it| Some(((*ids.get(&it.id.0)?).clone(), it))).collect())
}

/// Updates a stored report's differences from their cases, and removes the closed ones.
fn with_open_cases(
    db: &dyn Database,
    mut report: Reconciliation,
) -> Result<Reconciliation, StoreError> {
    let found = cases_of(db, &report)?;
    let update = |it: Difference| match found.get(&it.reference) {
        Some(case) => difference(case, it.reference, it.payee),
        None => Some(it),
    };
    report.differences = report.differences.into_iter().filter_map(update).collect();
    Ok(report)
}

/// Returns a case as a report lists it, unless it is closed.
fn difference(case: &Case, reference: String, payee: Option<String>) -> Option<Difference> {
    use RailCaseType::*;
    let Case { payment, facts, .. } = case;
    let kind = match facts.kind {
        UnknownToBank => DifferenceKind::UnknownToBank,
        PaidAtProviderOnly | PaidOnOtherRail | ReturnUndone => DifferenceKind::PaidAtProviderOnly,
        PaidAtBankOnly | RefundNotBooked | ChargebackNotBooked => DifferenceKind::PaidAtBankOnly,
        Amount | Balance => DifferenceKind::Amount,
        Duplicate => DifferenceKind::Duplicate,
        Unresolved | Dispute | RefundPending => DifferenceKind::Unresolved,
    };
    case.is_open().then(|| Difference {
        kind,
        reference,
        payment: payment.map(|it| it.id.to_string()),
        status: payment.map(|it| it.status),
        bank_currency: facts.bank_currency.clone(),
        bank_minor: facts.bank_minor,
        provider_currency: facts.provider_currency.clone(),
        provider_minor: facts.provider_minor,
        payee,
        case: Some(case.id.to_string()),
        case_type: Some(facts.kind),
    })
}

fn open_difference(found: Option<Noted>) -> Option<Difference> {
    found.and_then(|Noted { case, notes }| difference(&case, notes.reference, notes.payee))
}

async fn run_now(
    Call { app, .. }: Call,
    body: ReconciliationDay,
) -> Result<Reconciliations, Problem> {
    let day = match body.day.as_deref() {
        None => days_ago(&app, 1),
        Some("today") => days_ago(&app, 0),
        Some(day) => parse_day(day)?,
    };
    if !(Date::constant(2020, 1, 1)..=days_ago(&app, 0)).contains(&day) {
        return Err(Problem::input("choose a day from 2020 until today"));
    }
    let mut reconciliations = Vec::new();
    for rail in &app.rails.rails {
        let report = reconcile(&app, &rail.name, day).await?;
        review(&app, &rail.name, Some(&report)).await?;
        reconciliations.push(report);
    }
    Ok(Reconciliations { reconciliations })
}

fn days_ago(app: &Service, days: u64) -> Date {
    let today = app.state.config.zone.day(app.clock.now());
    (0..days).fold(today, |day, _| day.yesterday().unwrap_or(day))
}

fn empty_report(app: &Service, rail: &str, day: Date) -> Reconciliation {
    Reconciliation {
        day: day.to_string(),
        rail: rail.to_owned(),
        at: app.clock.now(),
        checked: 0,
        returns: None,
        differences: Vec::new(),
        error: None,
    }
}

/// Reconciles one payment with its provider now. Any difference is added to today's report, however
/// old the payment is. Returns whether the provider responded.
pub(super) async fn recheck(app: &Service, rail: &str, reference: &str) -> Result<bool, Problem> {
    let Ok(found) = compare(app, rail, reference, Listed::default()).await? else {
        return Ok(false);
    };
    let Some(difference) = open_difference(found) else { return Ok(true) };
    let empty = empty_report(app, rail, days_ago(app, 0));
    let key = key(&empty.day, rail);
    app.with_db(move |db| {
        RECONCILIATIONS.add(db, &key, None, empty)?;
        while let Some(before) = RECONCILIATIONS.get(db, &key)? {
            let mut after = before.clone();
            after.differences.retain(|it| it.reference != difference.reference);
            after.differences.push(difference.clone());
            if after == before || RECONCILIATIONS.replace(db, &key, &before, &after)? {
                break;
            }
        }
        Ok(true)
    })
    .await
}

/// Compares a payment's open cases again, after a change that may have resolved them.
pub(super) async fn recheck_cases(app: &Service, state: &State) -> Result<(), Problem> {
    for route in &state.routes {
        let found = cases::find(app, &route.rail, &route.reference).await?;
        if found.is_some_and(|it| it.case.is_open()) {
            drop(compare(app, &route.rail, &route.reference, Listed::default()).await?);
        }
    }
    Ok(())
}

/// Polls a rail's undecided chargebacks and refunds. After a day's `report`, also compares the open
/// cases that are not in it.
async fn review(app: &Service, rail: &str, report: Option<&Reconciliation>) -> Result<(), Problem> {
    let fresh = report.map(|it| BTreeSet::from_iter(it.differences.iter().map(|it| &it.reference)));
    for Noted { case, notes } in cases::active(app, rail).await? {
        if fresh.as_ref().map_or(case.is_polled(), |it| !it.contains(&notes.reference)) {
            drop(compare(app, rail, &notes.reference, Listed::default()).await?);
        }
    }
    Ok(())
}

async fn reconcile(app: &Service, rail: &str, day: Date) -> Result<Reconciliation, Problem> {
    let mut report = empty_report(app, rail, day);
    let zone = &app.state.config.zone;
    let (from, until) = (zone.start_of_day(day), zone.start_of_day(day_after(day)));
    let imported = movements::import(app, rail, until.saturating_sub(MOVEMENT_SECONDS), until);
    report.error = Box::pin(imported).await?.err().map(|it| it.to_string());
    let mut references: BTreeMap<String, Listed> = BTreeMap::new();
    match rails::look_up(app, rail, move |it| it.list_returns(from, until)).await {
        Ok(returns) => {
            report.returns = Some(returns.len() as u64);
            for it in returns {
                references.entry(it.reference).or_default().has_returns = true;
            }
        }
        Err(error) => report.error = Some(error.to_string()),
    }
    match rails::look_up(app, rail, move |it| it.list_records(from, until)).await {
        Ok(records) => {
            for it in records.unwrap_or_default() {
                references.entry(it.report.reference.clone()).or_default().records.push(it);
            }
        }
        Err(error) => report.error = Some(error.to_string()),
    }
    let stored = key(&report.day, rail);
    let stored = app.with_db(move |db| RECONCILIATIONS.get(db, &stored)).await?;
    let mut earlier = BTreeMap::new();
    for it in stored.map(|it| it.differences).unwrap_or_default() {
        references.entry(it.reference.clone()).or_default();
        earlier.insert(it.reference.clone(), it);
    }
    for reference in sent_between(app, rail, from, until).await? {
        references.entry(reference).or_default();
    }
    let active = cases::active(app, rail).await?;
    let active = BTreeSet::from_iter(active.into_iter().map(|it| it.notes.reference));
    for (reference, listed) in references {
        let outcome =
            if !active.contains(&reference) && agrees(app, rail, &reference, &listed).await? {
                Ok(None)
            } else {
                compare(app, rail, &reference, listed).await?
            };
        match outcome {
            Ok(found) => {
                report.checked += 1;
                report.differences.extend(open_difference(found));
            }
            Err(error) => {
                report.error = Some(error.to_string());
                report.differences.extend(earlier.remove(&reference));
            }
        }
    }
    // Erasure does not reach stored reports.
    report.error = report.error.map(|it| redact(&it, ""));
    let key = key(&report.day, rail);
    app.with_db(move |db| {
        let report = with_open_cases(db, report)?;
        db.change(&[
            RECONCILIATIONS.forgetting(&key),
            RECONCILIATIONS.adding(&key, None, &report)?,
        ])?;
        Ok(report)
    })
    .await
}

/// Lists the references of the payments submitted to a provider in a period.
async fn sent_between(
    app: &Service,
    rail: &str,
    from: u64,
    until: u64,
) -> Result<Vec<String>, Problem> {
    projection::catch_up(app).await?;
    let [mut from, until] =
        [from, until].map(|it| it.saturating_mul(1_000_000).to_be_bytes().to_vec());
    let rail = rail.to_owned();
    app.with_db(move |db| {
        let mut references = Vec::new();
        loop {
            let page = INDEX.between(db, &from, &until, PAGE)?;
            let Some((last, _)) = page.last() else { return Ok(references) };
            from = [&last[..], &[0]].concat();
            let states =
                PAYMENTS.about_any(db, &Vec::from_iter(page.iter().map(|(_, id)| id.0)))?;
            // A payment between members is reconciled by the bank that sent it.
            let routes =
                states.into_iter().filter(|it| !it.is_from_member()).flat_map(|it| it.routes);
            references
                .extend(routes.filter(|it| it.rail == rail && it.sends > 0).map(|it| it.reference));
        }
    })
    .await
}

/// Opens a case for each difference that an earlier release has stored, and compares it again.
async fn carry_over(app: &Service) -> Result<(), Problem> {
    let old = projection::with_db(app, |db| {
        let mut old = BTreeMap::new();
        for mut report in RECONCILIATIONS.all(db)? {
            report.differences.retain(|it| it.case.is_none());
            let found = cases_of(db, &report)?;
            for it in report.differences.into_iter().filter(|it| !found.contains_key(&it.reference))
            {
                old.insert((report.rail.clone(), it.reference.clone()), it);
            }
        }
        Ok(old)
    });
    for ((rail, reference), it) in old.await? {
        let kind = match it.kind {
            DifferenceKind::UnknownToBank => RailCaseType::UnknownToBank,
            DifferenceKind::PaidAtProviderOnly => RailCaseType::PaidAtProviderOnly,
            DifferenceKind::PaidAtBankOnly => RailCaseType::PaidAtBankOnly,
            DifferenceKind::Amount => RailCaseType::Amount,
            DifferenceKind::Duplicate => RailCaseType::Duplicate,
            DifferenceKind::Unresolved => RailCaseType::Unresolved,
        };
        let twice = it.provider_minor.unwrap_or_default().saturating_mul(2);
        let facts = Facts {
            kind,
            bank_currency: it.bank_currency,
            bank_minor: it.bank_minor,
            provider_currency: it
                .provider_currency
                .map(|it| it.chars().take(CURRENCY_CHARS_MAX).collect()),
            provider_minor: it.provider_minor,
            total_minor: (kind == RailCaseType::Duplicate).then_some(twice),
            ..Facts::default()
        };
        let state = match it.payment.and_then(|id| id.parse().ok()) {
            Some(id) => driver::load(app, id).await?,
            None => None,
        };
        let payment = state.zip(it.status).map(|(state, status)| Subject {
            id: state.id,
            account: state.terms.account,
            status,
        });
        let finding = Finding { facts, payment, payee: it.payee, ..Finding::default() };
        cases::report(app, &rail, &reference, finding).await?;
        drop(compare(app, &rail, &reference, Listed::default()).await?);
    }
    Ok(())
}

/// Reconciles a rail's finished days, and reviews its cases.
async fn maintain_rail(app: &Service, rail: &str, now: u64) -> Result<(), Problem> {
    let mut reports = app.with_db(|db| RECONCILIATIONS.all(db)).await?;
    reports.retain(|it| it.rail == rail);
    let mut first = None;
    let is_core = app.rails.core().is_some_and(|it| it.name == rail);
    for day in schedule::due_days(&app.state.config.zone, &reports, is_core, now) {
        let report = reconcile(app, rail, day).await?;
        if report.error.is_some() {
            break;
        }
        first.get_or_insert(report);
    }
    review(app, rail, first.as_ref()).await
}

async fn maintain(app: &Service) -> Result<(), Problem> {
    let Some(bank_time) = writable_time(app).await? else { return Ok(()) };
    // Prune by the earlier of the two clocks: the ledger's clock does not follow a system clock
    // that has jumped ahead.
    let now = bank_time.min(app.clock.now());
    quotes::prune(app, now).await?;
    plugins::prune_log(app, now).await?;
    rates::open_accounts(app).await?;
    carry_over(app).await?;
    cases::journal_open(app).await?;
    let mut outcome = Ok(());
    for rail in &app.rails.rails {
        let done = Box::pin(maintain_rail(app, &rail.name, now)).await;
        outcome = outcome.and(done);
    }
    outcome
}

/// Reconciles with the providers, and prunes old price quotes and plugin logs.
pub(super) fn job() -> Job {
    Job::with_state(
        "reconciliation",
        CLOCK_POLL,
        |_| LastAttempt::default(),
        |app, last| {
            Box::pin(async {
                match last.is_due(app, INTERVAL_SECONDS) {
                    true => maintain(app).await.map(|()| Next::Wait),
                    false => Ok(Next::Idle),
                }
            })
        },
    )
    .long()
    .only_if(|app| app.rails.is_configured())
}
