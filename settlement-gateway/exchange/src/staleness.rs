//! The age of exchange rates. Only weekdays count, because markets publish nothing at weekends;
//! public holidays count as weekdays.

pub(crate) const DAY_SECONDS: u64 = 86_400;

/// How far in the future a rate may be dated, in seconds. A local date can start up to 14 hours
/// before the same date in UTC.
const AHEAD_SECONDS_MAX: u64 = DAY_SECONDS;

/// An error for rates that are too old or dated in the future. Refuse to quote until valid rates
/// are loaded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StaleError {
    /// The rates are past the staleness limit.
    #[error("the rates of {} have been stale since {}; load newer rates", utc(*.published_at), utc(*.stale_at))]
    Stale {
        /// The date of the oldest rate, in Unix seconds.
        published_at: u64,
        /// The time at which that rate became stale, in Unix seconds.
        stale_at: u64,
    },
    /// A rate is dated more than a day ahead.
    #[error("a rate is dated {}, more than a day ahead; check the rate file and the clock", utc(*.published_at))]
    Future {
        /// The date of the newest rate, in Unix seconds.
        published_at: u64,
    },
}

pub(crate) fn check(
    oldest: u64,
    newest: u64,
    now: u64,
    max_age_seconds: u64,
) -> Result<(), StaleError> {
    if newest > now.saturating_add(AHEAD_SECONDS_MAX) {
        return Err(StaleError::Future { published_at: newest });
    }
    let stale_at = stale_at(oldest, max_age_seconds);
    if now >= stale_at { Err(StaleError::Stale { published_at: oldest, stale_at }) } else { Ok(()) }
}

/// Adds `max_age_seconds` to `published_at`, skipping weekends. A period that runs out at the end
/// of Friday lasts until the start of Monday.
pub(crate) fn stale_at(published_at: u64, max_age_seconds: u64) -> u64 {
    const DAY: u128 = DAY_SECONDS as u128;
    const WEEK: u128 = 7 * DAY;
    const WEEKDAYS: u128 = 5 * DAY;
    // The Unix epoch was a Thursday.
    const MONDAY_TO_EPOCH: u128 = 3 * DAY;

    let start = u128::from(published_at) + MONDAY_TO_EPOCH;
    let end = start / WEEK * WEEKDAYS + (start % WEEK).min(WEEKDAYS) + u128::from(max_age_seconds);
    u64::try_from(end / WEEKDAYS * WEEK + end % WEEKDAYS - MONDAY_TO_EPOCH).unwrap_or(u64::MAX)
}

fn utc(seconds: u64) -> String {
    let time =
        i64::try_from(seconds).ok().and_then(|seconds| jiff::Timestamp::from_second(seconds).ok());
    time.map_or_else(
        || format!("Unix time {seconds}"),
        |time| time.strftime("%Y-%m-%d %H:%M UTC").to_string(),
    )
}
