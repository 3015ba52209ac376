//! The maximum age of exchange rates, checked against an independent calendar calculation.

use hundi_exchange::{Rates, StaleError};
use jiff::Timestamp;
use jiff::civil::Weekday;
use jiff::tz::Offset;
use proptest::prelude::*;

use crate::{DAY, HEADER, HOUR, MONDAY, parse, seeded};

fn published(seconds: u64) -> Rates {
    parse(format!("{HEADER}{seconds},USD,MYR,4\n"))
}

#[test]
fn friday_rates_stay_fresh_over_weekend() {
    let rates = published(MONDAY - 3 * DAY);
    assert_eq!(rates.check_fresh(MONDAY - 1, DAY), Ok(()));
    assert_eq!(
        rates.check_fresh(MONDAY, DAY).unwrap_err().to_string(),
        "the rates of 2026-12-25 00:00 UTC have been stale since 2026-12-28 00:00 UTC; load newer rates"
    );
    assert_eq!(rates.stale_at(u64::MAX), u64::MAX);
}

#[test]
fn single_future_dated_rate_fails_freshness_check() {
    assert_eq!(published(MONDAY + DAY).check_fresh(MONDAY, DAY), Ok(()));
    let rates = parse(format!("{HEADER}2026-12-28,USD,MYR,4\n2026-12-30,USD,SGD,1.3\n"));
    assert_eq!(
        rates.check_fresh(MONDAY, DAY),
        Err(StaleError::Future { published_at: MONDAY + 2 * DAY })
    );
}

#[test]
fn restricted_table_ignores_age_of_excluded_currencies() {
    let rates = parse(include_str!("../samples/treasury.csv"));
    assert_eq!(rates.published_at(), MONDAY - 4 * DAY);
    assert_eq!(rates.restricted_to(&["USD", "MYR"]).unwrap().published_at(), MONDAY);
    assert!(rates.restricted_to(&["USD", "THB"]).is_err());
}

proptest! {
    #![proptest_config(seeded())]

    #[test]
    fn only_weekdays_count_towards_rate_age(start_hours in 0..2000_u64, limit_hours in 0..400_usize) {
        let start = MONDAY + start_hours * HOUR;
        let mut weekday_hours = (start..).step_by(HOUR as usize).filter(|&seconds| {
            let weekday = Offset::UTC.to_datetime(Timestamp::from_second(seconds as i64).unwrap()).weekday();
            !matches!(weekday, Weekday::Saturday | Weekday::Sunday)
        });
        let expected = weekday_hours.nth(limit_hours).unwrap();
        let (rates, limit) = (published(start), limit_hours as u64 * HOUR);
        prop_assert_eq!(rates.stale_at(limit), expected);
        prop_assert!(rates.check_fresh(expected - 1, limit).is_ok() && rates.check_fresh(expected, limit).is_err());
    }
}
