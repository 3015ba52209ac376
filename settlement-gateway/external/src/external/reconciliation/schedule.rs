//! Chooses the finished days that a rail still has to reconcile.

use hundi_gateway_types::base::time_zone::{Zone, day_after};
use hundi_gateway_types::dto::rails::Reconciliation;
use jiff::civil::Date;
use std::collections::BTreeMap;

const DAY_SECONDS: u64 = 86_400;
/// How many days before its first reconciliation a rail begins.
const INITIAL_DAYS: u64 = 7;
/// How far back missed days are reconciled after gateway downtime or a provider outage.
const CATCH_UP_DAYS: usize = 90;
/// A day is read again this many days after its end, because providers change finished days.
const REREAD_AFTER_DAYS: [u64; 2] = [2, 6];

/// The ages at which a day is read again. A core sends no webhooks, and its tellers can undo any
/// transfer, so its days are read for ever, at doubling intervals.
fn rereads(is_core: bool) -> impl Iterator<Item = u64> {
    let later = std::iter::successors(is_core.then_some(14_u64), |days| Some(days * 2 + 2));
    REREAD_AFTER_DAYS.into_iter().chain(later)
}

/// Returns the days that are due at `now`, given one rail's stored reports.
///
/// Unread days come first, newest first, and then the least recently attempted. A day that always
/// fails therefore blocks no other.
pub(super) fn due_days(
    zone: &Zone,
    reports: &[Reconciliation],
    is_core: bool,
    now: u64,
) -> Vec<Date> {
    // A report without `returns` may be from a release that did not look for refunds and chargebacks.
    // Staff may have corrected those by hand, so catching up opens no cases in that history.
    let began =
        reports.iter().filter(|it| it.returns.is_some()).map(|it| it.at).fold(now, u64::min);
    let first = zone.day(began.saturating_sub(INITIAL_DAYS * DAY_SECONDS));
    let reports = BTreeMap::from_iter(reports.iter().map(|it| (it.day.as_str(), it)));
    let past = std::iter::successors(zone.day(now).yesterday().ok(), |day| day.yesterday().ok());
    let mut due = Vec::new();
    for day in
        past.take(if is_core { usize::MAX } else { CATCH_UP_DAYS }).take_while(|day| *day >= first)
    {
        let end = zone.start_of_day(day_after(day));
        let rereads = rereads(is_core).map(|days| end + days * DAY_SECONDS);
        let due_at = rereads.take_while(|at| *at <= now).last().unwrap_or(end);
        let report = reports.get(day.to_string().as_str());
        if !report.is_some_and(|it| it.error.is_none() && it.returns.is_some() && it.at >= due_at) {
            due.push((report.map(|it| it.at), day));
        }
    }
    due.sort_by_key(|(attempted_at, _)| *attempted_at);
    due.into_iter().map(|(_, day)| day).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns noon of the day that many days after the Unix epoch.
    fn noon(day: u64) -> u64 {
        day * DAY_SECONDS + DAY_SECONDS / 2
    }

    fn report(day: u64, read_on: u64) -> Reconciliation {
        Reconciliation {
            day: Zone::default().day(noon(day)).to_string(),
            rail: "core".to_owned(),
            at: noon(read_on),
            checked: 0,
            returns: Some(0),
            differences: Vec::new(),
            error: None,
        }
    }

    /// Returns the reports of a rail whose first reconciliation was on day 1,000.
    fn first_week() -> Vec<Reconciliation> {
        (993..1_000).map(|day| report(day, 1_000)).collect()
    }

    fn due(reports: &[Reconciliation], today: u64) -> Vec<u64> {
        let zone = Zone::default();
        let days = due_days(&zone, reports, false, noon(today));
        days.into_iter().map(|day| zone.start_of_day(day) / DAY_SECONDS).collect()
    }

    #[test]
    fn new_rail_reads_one_week_and_then_each_day_three_times() {
        assert_eq!(due(&[], 1_000), [999, 998, 997, 996, 995, 994, 993]);
        assert_eq!(due(&first_week(), 1_000), [0_u64; 0]);
        assert_eq!(due(&first_week(), 1_001), [1_000, 998, 994]);
    }

    #[test]
    fn core_is_read_again_at_doubling_ages() {
        let reports = Vec::from_iter((993..1_200).map(|day| report(day, (day + 1).max(1_000))));
        let reread = |it: Reconciliation| Reconciliation { at: noon(1_199).max(it.at), ..it };
        let (zone, reports) = (Zone::default(), Vec::from_iter(reports.into_iter().map(reread)));
        let reports = [reports, vec![report(993, 1_000)]].concat();
        let due = due_days(&zone, &reports, true, noon(1_200));
        let ages = due.into_iter().map(|day| 1_199 - zone.start_of_day(day) / DAY_SECONDS);
        assert_eq!(Vec::from_iter(ages), [206, 2, 6, 14, 30, 62, 126]);
    }

    #[test]
    fn outage_is_caught_up_for_at_most_ninety_days() {
        assert_eq!(due(&first_week(), 1_030), Vec::from_iter((994..1_030).rev()));
        assert_eq!(due(&first_week(), 2_000), Vec::from_iter((1_910..2_000).rev()));
    }

    #[test]
    fn failing_day_is_retried_after_the_others() {
        let mut reports = first_week();
        reports.push(Reconciliation { error: Some("timeout".to_owned()), ..report(1_000, 1_001) });
        assert_eq!(due(&reports, 1_001), [998, 994, 1_000]);
    }

    #[test]
    fn manual_and_legacy_reports_do_not_extend_the_range() {
        let legacy = |day| Reconciliation { returns: None, ..report(day, day + 1) };
        let reports = [report(950, 1_000), legacy(960), legacy(999)];
        assert_eq!(due(&reports, 1_000), [998, 997, 996, 995, 994, 993, 999]);
    }
}
