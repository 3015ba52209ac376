//! End-of-day close and daily reports. Closing a day stores a snapshot of its totals, which later
//! changes to the books do not affect.

use super::day_totals::{DayTotals, Share, Totals};
use super::device_owners::DeviceOwners;
use super::recovered::RecoveryHistory;
use hundi_gateway_service::Service;
use hundi_gateway_service::command::{Call, Command, act, find_page, read as read_command};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::{Page, Paged, paged};
use hundi_gateway_service::period::parse_day;
use hundi_gateway_service::safety::projection;
use hundi_gateway_storage::db::external::cases;
use hundi_gateway_storage::db::notes::{self, ClosedDay};
use hundi_gateway_storage::db::{Database, complaints};
use hundi_gateway_storage::journal::{JournalStore, StoreError};
use hundi_gateway_types::base::time_zone::{self, Zone};
use hundi_gateway_types::dto::days::{Day, Days};
use hundi_gateway_types::dto::integrations::ApiScope::{Manage, Read};
use hundi_gateway_types::dto::rail_cases::{OpenRailCase, OpenRailCases};
use hundi_gateway_types::dto::staff::Role::Reviewer;
use hundi_journal::event::Change;
use hundi_journal::past::Topic;
use hundi_ledger::id::{Hash, NetworkId};
use jiff::ToSpan;
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use utoipa::IntoParams;

pub fn commands() -> Vec<Command> {
    vec![
        find_page("/v1/days", "List daily totals", list).scopes(&[Read]),
        read_command("/v1/days/{date}", "Get a day's totals by hour", show).scopes(&[Read]),
        act(Reviewer, "/v1/days/{date}/close", "Close a day and all earlier days", close)
            .scopes(&[Manage]),
    ]
}

/// Maximum number of days in one response.
const DAYS_MAX: i32 = 31;
/// Maximum number of open rail cases that a close names.
const CASES_MAX: usize = 100;

/// Number of rejected online payments per error code.
type RejectionCounts = BTreeMap<String, u64>;

/// In-memory cache for daily reports: running totals of journal events, and the rejection counts of
/// past days, keyed by date and start time.
#[derive(Debug, Default)]
pub(crate) struct DayCache(Mutex<RunningTotals>, Mutex<BTreeMap<(Date, u64), RejectionCounts>>);

#[derive(Debug, Default)]
struct RunningTotals {
    /// First day that the totals cover.
    from: Option<Date>,
    /// Number of the next journal event to read.
    next: u64,
    /// Time zone used to assign events to days.
    zone: Zone,
    /// Past disaster recoveries, used to report re-posted transactions separately from new ones.
    recovered: RecoveryHistory,
    totals: Totals,
}

impl RunningTotals {
    /// Updates the totals so that they cover every journal event from day `from` onwards.
    fn catch_up(
        &mut self,
        journal: &dyn JournalStore,
        (network, zone): (&NetworkId, &Zone),
        from: Date,
        (events, recovered): (u64, &RecoveryHistory),
        share: impl Fn(&Change) -> Share,
    ) -> Result<(), StoreError> {
        // Start no earlier than the end of the last closed day. After a time zone change, events
        // already counted in a closed day could otherwise be counted again under another date.
        let from = zone.cutover_day().map_or(from, |first| from.max(first));
        let is_same = self.recovered == *recovered && self.zone == *zone;
        if self.from.is_none_or(|begun| from < begun) || !is_same {
            // Recompute from scratch only if older days are requested, or the time zone or recovery
            // history has changed.
            let next = journal.first_since(zone.start_of_day(from), events)?;
            let (from, recovered) = (Some(from), recovered.clone());
            let mut totals = Totals::default();
            totals.owners = self.totals.owners.clone();
            *self = Self { from, next, zone: zone.clone(), recovered, totals };
        }
        let Self { next, totals, recovered, .. } = self;
        journal.read(*next, &mut |event| {
            if event.number > events {
                return false;
            }
            totals.add(network, zone, recovered, (&event, share(&event.change)));
            *next = event.number + 1;
            true
        })
    }
}

/// Stored snapshot of a closed day's totals.
#[derive(Serialize)]
struct DaySnapshot {
    #[serde(flatten)]
    day: Day,
    /// Start of the next day, in Unix seconds. Absent in snapshots from older releases.
    ends: u64,
}

/// Adjusts `zone` so that the first open day starts exactly when the last closed day ended, even if
/// the time zone setting has changed since.
fn zone_after_close(last: &ClosedDay, zone: &Zone) -> Option<Zone> {
    let stored: serde_json::Value = serde_json::from_str(&last.figures).ok()?;
    Some(
        zone.with_cutover(
            time_zone::day_after(last.day.parse().ok()?),
            stored.get("ends")?.as_u64()?,
        ),
    )
}

/// Returns the time zone to use for open days, and the last closed date.
pub async fn calendar(app: &Service) -> Result<(Zone, Option<Date>), Problem> {
    let last = app.with_db(|db| notes::last_closed_day(db)).await?;
    let set = &app.state.config.zone;
    let zone =
        last.as_ref().and_then(|last| zone_after_close(last, set)).unwrap_or_else(|| set.clone());
    Ok((zone, last.and_then(|last| last.day.parse().ok())))
}

/// Returns the days `from..=to`: stored snapshots for closed days, live totals for open ones.
pub async fn load_days(
    app: &Arc<Service>,
    zone: &Zone,
    from: Date,
    to: Date,
) -> Result<Vec<Day>, Problem> {
    let (first, last) = (from.to_string(), to.to_string());
    let closed = app.with_db(move |db| notes::closed_days(db, &first, &last));
    let closed: BTreeMap<String, ClosedDay> =
        closed.await?.into_iter().map(|day| (day.day.clone(), day)).collect();
    let all: Vec<Date> = time_zone::days(from, to).collect();
    let open = all.iter().copied().find(|day| !closed.contains_key(&day.to_string()));
    let mut totals = match open {
        Some(first) => load_open_days(app, zone, first).await?,
        None => OpenDays::default(),
    };
    let day = |date: &Date| match closed.get(&date.to_string()) {
        Some(day) => decode_closed_day(day),
        None => Ok(totals.take(*date, zone).0),
    };
    Ok(all.iter().map(day).collect::<Result<_, _>>()?)
}

/// Live totals of the days that are not closed yet.
#[derive(Debug, Default)]
struct OpenDays {
    totals: BTreeMap<Date, DayTotals>,
    /// Rejected online payments per day and error code.
    refused: BTreeMap<Date, RejectionCounts>,
    recovered: RecoveryHistory,
}

impl OpenDays {
    /// Removes a day's totals, and returns its report and the number of its last journal event.
    fn take(&mut self, date: Date, zone: &Zone) -> (Day, u64) {
        let totals = self.totals.remove(&date).unwrap_or_default();
        let end = zone.start_of_day(time_zone::day_after(date)).saturating_sub(1);
        let incomplete = self.recovered.gap_end(end).is_some();
        let mut day = Day { incomplete, ..totals.to_report(date) };
        day.refused.extend(self.refused.remove(&date).unwrap_or_default());
        (day, totals.last_event)
    }
}

/// Counts rejected online payments per day since `from`, within the retention period. Counts for
/// past days are cached.
async fn count_rejections(
    app: &Service,
    zone: &Zone,
    from: Date,
) -> Result<BTreeMap<Date, RejectionCounts>, Problem> {
    let known = || app.domain::<DayCache>().1.lock().unwrap_or_else(PoisonError::into_inner);
    let (today, key) = (zone.day(app.clock.now()), |day| (day, zone.start_of_day(day)));
    let mut days = time_zone::days(
        from.max(zone.day(app.clock.now().saturating_sub(complaints::RETENTION_SECONDS))),
        today,
    )
    .peekable();
    let mut all = BTreeMap::new();
    while let Some((day, counted)) =
        days.peek().and_then(|day| Some((*day, known().get(&key(*day))?.clone())))
    {
        all.insert(day, counted);
        days.next();
    }
    let Some(since) = days.peek().map(|day| zone.start_of_day(*day)) else { return Ok(all) };
    for refusal in app.with_db(move |db| complaints::refusals_since(db, since)).await? {
        *all.entry(zone.day(refusal.at)).or_default().entry(refusal.code).or_default() += 1;
    }
    // A logged rejection is deleted if the payment is retried successfully within a minute, so a
    // day's count can still change after midnight. Cache it only an hour later.
    let over = days.filter(|day| *day < zone.day(app.clock.now().saturating_sub(3_600)));
    known().extend(over.map(|day| (key(day), all.get(&day).cloned().unwrap_or_default())));
    Ok(all)
}

/// Computes live totals for every day since `from`.
async fn load_open_days(app: &Arc<Service>, zone: &Zone, from: Date) -> Result<OpenDays, Problem> {
    let (shared, zone) = (Arc::clone(app), zone.clone());
    let (events, past, sales) =
        app.bank.ask(|bank| (bank.events(), bank.past().clone(), bank.sales([]))).await?;
    let (recovered, owners) = (RecoveryHistory::load(app).await?, DeviceOwners::load(app).await?);
    let refused = count_rejections(app, &zone, from).await?;
    let read = app.with_journal(move |journal| {
        let mut known =
            shared.domain::<DayCache>().0.lock().unwrap_or_else(PoisonError::into_inner);
        let place = (&shared.network, &zone);
        known.totals.owners = owners;
        known.catch_up(journal, place, from, (events, &recovered), |it| Share::of(&sales, it))?;
        let about =
            |entry: &Hash| past.about(&shared.network, &Topic::Entry(*entry), u64::MAX, usize::MAX);
        known.totals.reclassify_returns(place.1, &recovered, events, about);
        journal.sound()?;
        let totals = known.totals.days.range(from..).map(|(date, day)| (*date, day.clone()));
        Ok(OpenDays { totals: totals.collect(), refused, recovered })
    });
    read.await
}

/// Decodes a closed day's snapshot.
pub(crate) fn decode_closed_day(closed: &ClosedDay) -> Result<Day, StoreError> {
    let day: Day =
        serde_json::from_str(&closed.figures).map_err(|_| StoreError::invalid_row("closed_day"))?;
    Ok(Day { closed: Some(closed.closed), closed_by: Some(closed.who.clone()), ..day })
}

/// Date range of a daily report.
#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
pub(crate) struct Period {
    /// First day, for example `2026-12-01`. Defaults to 30 days before `to`.
    from: Option<String>,
    /// Last day, inclusive. Defaults to today.
    to: Option<String>,
}

async fn list(Call { app, .. }: Call, period: Period, page: Page) -> Result<Paged<Days>, Problem> {
    let mut list = show_all(&app, period).await?;
    let next = page.cut(&mut list.days, |it| it.date.clone())?;
    Ok(paged(list, next))
}

async fn show_all(app: &Arc<Service>, Period { from, to }: Period) -> Result<Days, Problem> {
    let (zone, _) = calendar(app).await?;
    let today = zone.day(app.clock.now());
    let to = to.as_deref().map(parse_day).transpose()?.unwrap_or(today);
    let earliest = to.saturating_sub((DAYS_MAX - 1).days());
    let from = from.as_deref().map(parse_day).transpose()?.unwrap_or(earliest);
    if from > to {
        return Err(Problem::input(format!("{from} is later than {to}: swap them")));
    }
    if from < earliest {
        let detail = format!("at most {DAYS_MAX} days per request: start at {earliest} or later");
        return Err(Problem::input(detail));
    }
    let mut days = load_days(app, &zone, from, to).await?;
    days.iter_mut().for_each(|day| day.hours.clear());
    let (time_zone, today) = (zone.name().to_owned(), today.to_string());
    Ok(Days { time_zone, today, days, open_rail_cases: None })
}

async fn show(Call { app, at: date, .. }: Call) -> Result<Day, Problem> {
    let date = parse_day(&date)?;
    let (zone, _) = calendar(&app).await?;
    let mut found = load_days(&app, &zone, date, date).await?;
    let unreadable = || Problem::conflict(format!("the stored totals for {date} cannot be read"));
    found.pop().ok_or_else(unreadable)
}

/// Names all open rail cases, because a day's differences are found only after it has ended.
async fn unreconciled(app: &Service) -> Result<Option<OpenRailCases>, Problem> {
    let open = projection::with_db(app, cases::open).await?;
    let count = open.len();
    let named = open.into_iter().take(CASES_MAX).map(|it| OpenRailCase {
        id: it.id.to_string(),
        kind: it.facts.kind,
        created_at: it.created_at,
        payment: it.payment.map(|payment| payment.id.to_string()),
        rail: it.rail,
    });
    Ok((count > 0).then(|| OpenRailCases { count, cases: named.collect() }))
}

/// Runs the end-of-day close for the given date and all earlier days that are still open.
async fn close(Call { app, by, at: date, .. }: Call) -> Result<Days, Problem> {
    let (zone, last) = calendar(&app).await?;
    let to = match &*date {
        "yesterday" => zone.day(app.clock.now()).yesterday().map_err(Problem::internal)?,
        date => parse_day(date)?,
    };
    let first = app.with_journal(|journal| journal.decided_at(1)).await?;
    let from = match (last, first) {
        (Some(last), _) => time_zone::day_after(last),
        (None, Some(first)) => zone.day(first),
        (None, None) => to,
    };
    // Journal timestamps never decrease, so a day's totals are final once the newest timestamp is
    // past the end of that day.
    let decided = app.bank.ask(|bank| bank.decided_at()).await?;
    if decided < zone.start_of_day(time_zone::day_after(to)) {
        let detail =
            format!("{to} is not over yet in the bank's time zone: close it once it has ended");
        return Err(Problem::conflict(detail));
    }
    let (at, mut totals) = (app.clock.now(), OpenDays::default());
    if from <= to {
        totals = load_open_days(&app, &zone, from).await?;
    }
    let closed = time_zone::days(from, to).map(|day| {
        let (figures, last) = totals.take(day, &zone);
        let figures = serde_json::to_string(&DaySnapshot {
            day: figures,
            ends: zone.start_of_day(time_zone::day_after(day)),
        })?;
        Ok(ClosedDay {
            day: day.to_string(),
            closed: at,
            who: by.login().to_owned(),
            last,
            figures,
        })
    });
    let closed: Result<Vec<ClosedDay>, serde_json::Error> = closed.collect();
    let closed = closed.map_err(Problem::conflict)?;
    let open_rail_cases = unreconciled(&app).await?;
    let close = move |db: &dyn Database| notes::close_days(db, &closed);
    app.with_db(close).await?;
    let from = from.min(to).max(to.saturating_sub((DAYS_MAX - 1).days()));
    let period = Period { from: Some(from.to_string()), to: Some(to.to_string()) };
    Ok(Days { open_rail_cases, ..show_all(&app, period).await? })
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_gateway_storage::journal::Unit;
    use hundi_gateway_storage::journal::embedded::Embedded;
    use hundi_journal::account::{Account, CustomerId};
    use hundi_journal::event::{Change, Event};
    use hundi_journal::transaction::{Key, Transaction};
    use hundi_ledger::money::{Amount, Currency};

    fn paid_in(number: u8, at: u64, minor: u64) -> Event {
        let (currency, amount) = (Currency::new("INR").unwrap(), Amount::new(minor).unwrap());
        let (key, to) = (Key::Operation([number; 16]), Account::Customer(CustomerId([1; 16])));
        let moved = Transaction::transfer(key, currency, Account::Nostro, to, amount).unwrap();
        Event { number: number.into(), at, transactions: vec![moved], change: Change::Operated }
    }

    #[test]
    fn time_zone_change_counts_each_deposit_exactly_once() {
        let (dir, network) = (tempfile::tempdir().unwrap(), NetworkId([0; 32]));
        let journal = Embedded::open(&dir.path().join("journal"), network).unwrap();
        // 2026-12-20T20:00:00Z is the next day in India.
        let evening = 1_797_796_800;
        let events = vec![paid_in(1, evening, 100), paid_in(2, evening + 86_400, 10)];
        journal.append(&Unit { events, ..Unit::default() }).unwrap();
        let (utc, india) = (Zone::default(), Zone::named("Asia/Kolkata").unwrap());
        for (before, set) in [(&utc, &india), (&india, &utc), (&utc, &utc)] {
            let date = before.day(evening);
            let day = DayTotals::default().to_report(date);
            let stored = DaySnapshot {
                day: day.clone(),
                ends: before.start_of_day(time_zone::day_after(date)),
            };
            let (figures, who) = (serde_json::to_string(&stored).unwrap(), String::new());
            let closed = ClosedDay { day: date.to_string(), closed: 0, who, last: 1, figures };
            assert_eq!(decode_closed_day(&closed).unwrap().date, day.date);
            assert!(
                decode_closed_day(&ClosedDay { figures: "{".into(), ..closed.clone() }).is_err()
            );
            let (zone, mut known) =
                (zone_after_close(&closed, set).unwrap(), RunningTotals::default());
            known
                .catch_up(
                    &journal,
                    (&network, &zone),
                    utc.day(0),
                    (2, &RecoveryHistory::default()),
                    |_| Share::WHOLE,
                )
                .unwrap();
            let open = known.totals.days.iter();
            let open =
                open.map(|(it, sums)| (*it > date, sums.to_report(*it).currencies["INR"].in_minor));
            assert_eq!(open.collect::<Vec<_>>(), [(true, 10)], "{} {}", before.name(), set.name());
        }
    }
}
