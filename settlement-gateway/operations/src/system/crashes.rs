//! Crash statistics for the web apps and the Android app. Reports are unauthenticated, so to prevent
//! a flood of database writes they are aggregated in memory and persisted once a minute.

use crate::dto::crashes::{AndroidReport, Crashes, Report, Tally};
use hundi_gateway_service::Service;
use hundi_gateway_service::command::{Call, Command, read};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::Job;
use hundi_gateway_storage::db::collections::Collection;
use hundi_gateway_storage::db::{complaints, if_migrated};
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use std::mem;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

pub fn commands() -> Vec<Command> {
    vec![
        read("/v1/crashes", "Show the past week's web app crashes", show).scopes(&[Read]),
        read("/v1/crashes/android", "Show the past week's Android app failures", show_android)
            .scopes(&[Read]),
    ]
}

/// Daily crash statistics, keyed by days since the Unix epoch.
const DAYS: Collection<Crashes> = Collection::of("crashes");
const ANDROID_DAYS: Collection<Tally> = Collection::of("android crashes");
const RETENTION_DAYS: u64 = 7;
/// The maximum number of distinct source locations tracked per web app.
const PLACES_MAX: usize = 50;
const PLACE_BYTES_MAX: usize = 60;
const WRITE_EVERY: Duration = Duration::from_secs(60);
/// The Android app's failures that have no source location.
const ANDROID_FAILURES: [&str; 6] = [
    "advertising-failed",
    "killed",
    "native-crash",
    "not-responding",
    "scanning-failed",
    "stopped",
];

#[derive(Debug, Default)]
struct Counts {
    web: Crashes,
    android: Tally,
}

/// Crash counts that have not been persisted yet.
#[derive(Debug, Default)]
pub struct PendingCrashes(Mutex<Counts>);

impl PendingCrashes {
    fn lock(&self) -> MutexGuard<'_, Counts> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn record(&self, Report { page, visits, crashes }: Report) {
        let tally = count(visits, crashes, is_script_location);
        merge(self.lock().web.pages.entry(page).or_default(), &tally);
    }

    pub fn record_android(&self, AndroidReport { visits, crashes }: AndroidReport) {
        merge(&mut self.lock().android, &count(visits, crashes, is_android_failure));
    }
}

/// Tallies one client's crash report. The input is untrusted, so an invalid source location is
/// counted as `unknown`.
fn count(visits: u8, crashes: Vec<String>, is_valid: fn(&str) -> bool) -> Tally {
    let mut tally = Tally { visits: visits.into(), ..Tally::default() };
    for place in crashes.into_iter().take(u8::MAX.into()) {
        let is_valid = place.len() <= PLACE_BYTES_MAX && is_valid(&place);
        tally.crashes += 1;
        *tally.places.entry(if is_valid { place } else { "unknown".to_owned() }).or_default() += 1;
    }
    tally
}

/// Whether `place` is a source location: a file name whose bytes satisfy `is_allowed`, then
/// `suffix` and a line number.
fn is_location(place: &str, suffix: &str, is_allowed: fn(u8) -> bool) -> bool {
    let parts = place.split_once(suffix);
    parts.is_some_and(|(file, line)| file.bytes().all(is_allowed) && line.parse::<u16>().is_ok())
}

fn is_script_location(place: &str) -> bool {
    is_location(place, ".js:", |it| it.is_ascii_lowercase() || b"-/".contains(&it))
}

fn is_android_failure(place: &str) -> bool {
    let is_path = |it: u8| it.is_ascii_alphanumeric() || b"-/_".contains(&it);
    let is_kind = place.split_once('/').is_some_and(|(kind, maker)| {
        ANDROID_FAILURES.contains(&kind) && maker.bytes().all(|it| it.is_ascii_lowercase())
    });
    is_kind || [".java:", ".rs:", ".js:"].iter().any(|suffix| is_location(place, suffix, is_path))
}

fn merge(tally: &mut Tally, more: &Tally) {
    tally.visits += more.visits;
    tally.crashes += more.crashes;
    for (place, count) in &more.places {
        if tally.places.len() < PLACES_MAX || tally.places.contains_key(place) {
            *tally.places.entry(place.clone()).or_default() += count;
        }
    }
}

fn merge_counts(all: &mut Crashes, more: &Crashes) {
    for (page, more) in &more.pages {
        merge(all.pages.entry(*page).or_default(), more);
    }
}

/// Returns the storage key of the day `ago` days before `now`.
fn day_key(now: u64, ago: u64) -> [u8; 8] {
    (now / 86_400).saturating_sub(ago).to_be_bytes()
}

async fn show(Call { app, .. }: Call) -> Result<Crashes, Problem> {
    let mut all = app.domain::<PendingCrashes>().lock().web.clone();
    let days = app.with_db_at(|db, now| DAYS.after(db, &day_key(now, RETENTION_DAYS))).await?;
    days.iter().for_each(|(_, of_day)| merge_counts(&mut all, of_day));
    Ok(all)
}

async fn show_android(Call { app, .. }: Call) -> Result<Tally, Problem> {
    let mut all = app.domain::<PendingCrashes>().lock().android.clone();
    let days = app.with_db_at(|db, now| ANDROID_DAYS.after(db, &day_key(now, RETENTION_DAYS)));
    days.await?.iter().for_each(|(_, of_day)| merge(&mut all, of_day));
    Ok(all)
}

/// Persists crash counts, and prunes old counts and old records of declined payments.
pub fn job() -> Job {
    Job::new("crash_reports", WRITE_EVERY, |app| Box::pin(persist(app))).delayed()
}

async fn persist(app: &Service) -> Result<(), Problem> {
    let new = mem::take(&mut *app.domain::<PendingCrashes>().lock());
    let written = app.with_db_at(move |db, now| {
        complaints::prune_refusals(db, now)?;
        if new.web.pages.is_empty() && new.android == Tally::default() {
            return Ok(());
        }
        let (today, oldest) = (day_key(now, 0), day_key(now, RETENTION_DAYS));
        if_migrated(DAYS.update(db, (&today, None), |stored| {
            let mut all = stored.clone();
            merge_counts(&mut all, &new.web);
            all
        }))?;
        if_migrated(ANDROID_DAYS.update(db, (&today, None), |stored| {
            let mut all = stored.clone();
            merge(&mut all, &new.android);
            all
        }))?;
        let expired = [DAYS.forgetting_before(&oldest), ANDROID_DAYS.forgetting_before(&oldest)];
        if_migrated(db.change(&expired)).map(drop)
    });
    written.await
}
