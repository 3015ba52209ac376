//! Posts the entries to the core in order of days, checks its clearing account, and tells `doctor`
//! what is stuck.
//!
//! An entry is in the journal before the core sees it, and its lines change only after a rejection.

use super::days::{self, Entry};
use super::log::{self, Stored};
use super::{GeneralLedgerEntry, GeneralLedgerStatus as Status, render};
use hundi_gateway_external::external::core_ledger;
use hundi_gateway_runtime::config::rails::Rail;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::{CLOCK_POLL, Job, LastAttempt, Next};
use hundi_gateway_service::period::{DateRange, parse_day};
use hundi_gateway_service::posting::order_log::writable_time;
use hundi_gateway_service::safety::durability;
use hundi_gateway_storage::db::collections::Collection;
use hundi_gateway_storage::db::notes;
use hundi_gateway_types::base::redact::redact;
use hundi_gateway_types::dto::staff::Role::Reviewer;
use hundi_gateway_types::dto::status::Finding;
use hundi_rails::{EntryOutcome, LedgerEntry};
use serde::Serialize;
use std::collections::BTreeSet;
use std::sync::Arc;
use utoipa::ToSchema;

/// Why an entry is not posted, keyed by its reference. The core's words stay out of the journal.
const ERRORS: Collection<String> = Collection::of("general ledger error");
const ERROR_CHARS_MAX: usize = 300;

const POST_SECONDS: u64 = 60;
/// The time between checks of the clearing account, and the pause after a failed run.
const CHECK_SECONDS: u64 = 900;
const RETRY_SECONDS: u64 = 3_600;
/// How long the core's checker may take.
const PENDING_SECONDS_MAX: u64 = 86_400;
/// How long days may stay open: a long weekend.
const OPEN_SECONDS_MAX: u64 = 4 * 86_400;

/// Lets one run of this gateway post at a time.
#[derive(Debug, Default)]
struct Turn(tokio::sync::Mutex<()>);

/// The result of posting.
#[derive(Debug, Default, Serialize, ToSchema)]
pub(super) struct GeneralLedgerRun {
    /// The entries that were sent or followed. If the last is not posted, later ones wait for it.
    entries: Vec<GeneralLedgerEntry>,
    /// The check of the clearing account in each currency.
    clearing: Vec<ClearingCheck>,
}

/// The core's clearing account, compared with the books.
#[derive(Debug, Serialize, ToSchema)]
struct ClearingCheck {
    currency: String,
    /// The credit that neither later nor open transfers explain. Null if it was not checked.
    remainder_minor: Option<i64>,
    /// Why it was not checked.
    error: Option<String>,
}

fn core(app: &Service) -> Option<&Rail> {
    app.rails.core().filter(|_| app.rails.general_ledger.post)
}

pub(super) async fn last_error(app: &Service, entry: &Entry) -> Result<Option<String>, Problem> {
    if !entry.is_open() {
        return Ok(None);
    }
    let key = entry.reference.clone();
    app.with_db(move |db| ERRORS.get(db, key.as_bytes())).await
}

async fn set_error(app: &Service, entry: &Entry, error: Option<String>) -> Result<(), Problem> {
    let error = error.map(|it| {
        let words = redact(&it.replace(char::is_control, " "), "");
        String::from_iter(words.chars().take(ERROR_CHARS_MAX))
    });
    if last_error(app, entry).await? == error {
        return Ok(());
    }
    let key = entry.reference.clone().into_bytes();
    app.with_db(move |db| {
        let mut statements = vec![ERRORS.forgetting(&key)];
        statements.extend(error.map(|it| ERRORS.adding(&key, None, &it)).transpose()?);
        db.change(&statements).map(drop)
    })
    .await
}

/// Fixes the entries of the day after `head`. Returns false if that day is not closed.
async fn add_day(app: &Service, rail: &Rail, head: Option<Stored>) -> Result<bool, Problem> {
    let (number, head) = head.map_or((0, None), |it| (it.number + 1, Some(it.day)));
    let Some(next) = days::next_closed(app, head.as_ref()).await? else { return Ok(false) };
    let (date, settings) = (parse_day(&next.day)?, &app.rails.general_ledger);
    let computed = days::compute(app, head, DateRange { from: date, to: date }, true);
    let Some(mut day) = computed.await?.pop() else { return Ok(false) };
    day.assign_codes(settings)?;
    for entry in day.entries.iter_mut().filter(|it| !(it.is_opening && settings.skips_opening)) {
        (entry.status, entry.changed_at) = (Status::Pending, app.clock.now());
    }
    if day.is_lost {
        core_ledger::report_lost_day(app, &rail.name, &day.date).await?;
    }
    log::append(app, &Stored { number, version: 0, day }).await.map(|()| true)
}

/// Sends a pending entry, and returns its new status.
async fn send(app: &Service, rail: &Rail, day: &str, entry: &Entry) -> Result<Status, Problem> {
    let lines = Vec::from_iter(entry.by_code()?.into_iter().map(|(code, it)| (code, it.1)));
    if lines.is_empty() {
        return Ok(Status::Posted);
    }
    // A rebuild must know of every entry that the core may have.
    durability::flush(app, app.bank.ask(|bank| bank.events()).await?).await?;
    let mut request =
        LedgerEntry::new(entry.reference.clone(), parse_day(day)?, entry.currency.clone(), lines);
    request.attempt = entry.attempt;
    let (status, error) = match core_ledger::post(app, &rail.name, request).await? {
        Ok(EntryOutcome::Posted(_)) => (Status::Posted, None),
        Ok(EntryOutcome::Rejected(why)) => (Status::Rejected, Some(why)),
        Ok(_) => (Status::Pending, Some("the core has yet to approve or process it".to_owned())),
        Err(error) => (Status::Pending, Some(error.to_string())),
    };
    set_error(app, entry, error).await.map(|()| status)
}

/// Posts entries until one is not accepted or none is due, and returns those that it has sent. Without
/// `is_manual`, a rejected entry waits for its next hourly attempt.
async fn post_due(
    app: &Service,
    rail: &Rail,
    is_manual: bool,
) -> Result<Vec<GeneralLedgerEntry>, Problem> {
    let (mut sent, mut may_retry) = (Vec::new(), is_manual);
    loop {
        let head = log::head(app).await?;
        let open = head.as_ref().and_then(|it| it.day.entries.iter().position(Entry::is_open));
        let Some((mut next, index)) = head.clone().zip(open) else {
            if add_day(app, rail, head).await? {
                continue;
            }
            return Ok(sent);
        };
        let (date, now) = (next.day.date.clone(), app.clock.now());
        let entry = &mut next.day.entries[index];
        next.version += 1;
        if entry.status == Status::Rejected {
            if !std::mem::take(&mut may_retry) && now.abs_diff(entry.changed_at) < RETRY_SECONDS {
                sent.extend(render(app, &date, entry).await?);
                return Ok(sent);
            }
            entry.assign_codes(&date, &app.rails.general_ledger)?;
            (entry.status, entry.changed_at) = (Status::Pending, now);
            entry.attempt += 1;
            log::append(app, &next).await?;
            continue;
        }
        let status = send(app, rail, &date, entry).await?;
        (entry.status, entry.changed_at) = (status, now);
        sent.extend(render(app, &date, entry).await?);
        if status == Status::Rejected {
            let reference = &entry.reference;
            tracing::error!(%reference, "the core has rejected a general ledger entry");
        }
        if status != Status::Pending {
            log::append(app, &next).await?;
        }
        if status != Status::Posted {
            return Ok(sent);
        }
    }
}

/// Returns what the entries have debited to the clearing account, or why that is not known.
fn cleared(
    app: &Service,
    head: Option<&Stored>,
    (rail, currency): (&Rail, &str),
) -> Result<i64, &'static str> {
    let Some(Stored { day, .. }) = head else {
        return app.rails.general_ledger.from.map_or(Ok(0), |_| Err("no day is posted yet"));
    };
    let name = format!("provider:{}", rail.name);
    let balance = day.position.balances.get(currency).and_then(|it| it.get(&name));
    let mut minor = balance.copied().unwrap_or(0);
    let open = day.entries.iter().filter(|it| it.is_open());
    // Only the first open entry has been sent.
    for (place, entry) in open.enumerate().filter(|(_, it)| it.currency == currency) {
        let Some(debit) = entry.debits.get(&name) else { continue };
        if place == 0 && entry.status == Status::Pending {
            return Err("an entry is pending");
        }
        minor = minor.checked_sub(*debit).ok_or("the balance is out of range")?;
    }
    Ok(minor)
}

/// Compares the clearing account in one currency. Returns the remainder, or why there is no result.
async fn check_currency(
    app: &Service,
    rail: &Rail,
    currency: &str,
) -> Result<Result<i64, String>, Problem> {
    let head = log::head(app).await?;
    let posted = match cleared(app, head.as_ref(), (rail, currency)) {
        Ok(minor) => minor,
        Err(why) => return Ok(Err(why.to_owned())),
    };
    let found = match core_ledger::compare_clearing(app, &rail.name, currency, posted).await? {
        Ok(Some(found)) => found,
        Ok(None) => return Ok(Err("the core does not report the balance".to_owned())),
        Err(error) => return Ok(Err(redact(&error.to_string(), ""))),
    };
    let place = |it: Option<Stored>| it.map(|it| (it.number, it.version));
    if place(log::head(app).await?) != place(head) {
        return Ok(Err("another gateway was posting".to_owned()));
    }
    core_ledger::report_clearing(app, &rail.name, currency, found).await?;
    Ok(Ok(found.remainder_minor))
}

async fn check_clearing(app: &Service, rail: &Rail) -> Result<Vec<ClearingCheck>, Problem> {
    let mut all = Vec::new();
    for currency in BTreeSet::from_iter(rail.tariffs.iter().map(|it| it.currency.clone())) {
        let found = check_currency(app, rail, &currency).await?;
        all.push(ClearingCheck {
            currency,
            remainder_minor: found.clone().ok(),
            error: found.err(),
        });
    }
    Ok(all)
}

pub(super) async fn post_now(app: &Service) -> Result<GeneralLedgerRun, Problem> {
    let rail = core(app).ok_or_else(|| {
        Problem::conflict(
            "entries are only exported: to post them, set `post = true` under [general_ledger] in \
             the rails file, and restart",
        )
    })?;
    let _turn = app.domain::<Turn>().0.lock().await;
    let entries = post_due(app, rail, true).await;
    let clearing = check_clearing(app, rail).await;
    Ok(GeneralLedgerRun { entries: entries?, clearing: clearing? })
}

/// Posts what is due. Checks the clearing account after a new entry, or if `must_check`.
async fn maintain(app: &Service, rail: &Rail, must_check: bool) -> Result<(), Problem> {
    if writable_time(app).await?.is_none() {
        return Ok(());
    }
    let _turn = app.domain::<Turn>().0.lock().await;
    let sent = post_due(app, rail, false).await;
    if must_check || sent.as_ref().is_ok_and(|it| it.iter().any(|it| it.status == Status::Posted)) {
        check_clearing(app, rail).await?;
    }
    sent.map(drop)
}

/// Posts entries, and checks the clearing account.
pub fn job() -> Job {
    let start = |app: &Arc<Service>| (LastAttempt::now(app), LastAttempt::default(), POST_SECONDS);
    Job::with_state("general_ledger", CLOCK_POLL, start, |app, (posted, checked, pause)| {
        Box::pin(async move {
            let Some(rail) = core(app).filter(|_| posted.is_due(app, *pause)) else {
                return Ok(Next::Idle);
            };
            let done = maintain(app, rail, checked.is_due(app, CHECK_SECONDS)).await;
            *pause = if done.is_ok() { POST_SECONDS } else { CHECK_SECONDS };
            done.map(|_| Next::Wait)
        })
    })
    .long()
    .only_if(|app| core(app).is_some())
}

/// Reports the first thing that keeps entries from reaching the core.
pub(crate) async fn finding(app: &Service) -> Result<Option<Finding>, Problem> {
    if core(app).is_none() {
        return Ok(None);
    }
    let found = |problem: String, fix: &str| Finding::new("books", problem, fix);
    let age = |at: u64| app.clock.now().saturating_sub(at);
    let head = log::head(app).await?.map(|it| it.day);
    if let Some(day) = &head
        && let Some(entry) = day.entries.iter().find(|it| it.is_open())
    {
        let is_rejected = entry.status == Status::Rejected;
        let state = if is_rejected { "was rejected" } else { "is overdue" };
        let why = last_error(app, entry).await?.map(|it| format!(": {it}")).unwrap_or_default();
        let problem = format!("the general ledger entry of {} {state}{why}", day.date);
        let fix = "correct the cause, then run `hundi-gateway general-ledger post`";
        let is_stuck = is_rejected || age(entry.changed_at) > PENDING_SECONDS_MAX;
        return Ok(is_stuck.then(|| found(problem, fix)));
    }
    if let Some(next) = days::next_closed(app, head.as_ref()).await? {
        let problem = format!("the general ledger entry of {} is overdue", next.day);
        let fix = "run `hundi-gateway general-ledger post`, which names the cause";
        return Ok((age(next.closed) > RETRY_SECONDS).then(|| found(problem, fix)));
    }
    let open_since = match app.with_db(notes::last_closed_day).await? {
        Some(last) => Some(days::end_of(&last, &app.state.config.zone)?),
        None => app.with_journal(|journal| journal.decided_at(1)).await?,
    };
    Ok(open_since.filter(|it| age(*it) > OPEN_SECONDS_MAX).map(|since| {
        let day = app.state.config.zone.day(since);
        let problem = format!("the days from {day} are open, so the general ledger lacks them");
        found(problem, "run `hundi-gateway close-day` for yesterday")
            .for_staff(Reviewer, "close the days up to yesterday under Books")
    }))
}
