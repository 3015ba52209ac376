//! Clock jump guard, which keeps a wrong system clock out of every decision.
//!
//! A host may boot before its clock is set, or have it changed while running. Such a clock is
//! distrusted for a grace period, so that it can be corrected. Meanwhile time advances
//! monotonically from the last trusted reading. Deadlines for submitting offline payments have a
//! further guard: see `settlement-gateway/journal/src/state/time.rs`.

use crate::base::bounds::{CLOCK_AHEAD_SECONDS_MAX, CLOCK_DRIFT_SECONDS_MAX, CLOCK_GRACE_SECONDS};
use std::ops::RangeInclusive;
use std::time::{Duration, Instant};

/// Wall time since the Unix epoch, and monotonic time, read together.
#[derive(Clone, Copy, Debug)]
pub(super) struct Reading {
    pub(super) wall: Duration,
    pub(super) instant: Instant,
}

impl Reading {
    fn wall_at(self, instant: Instant) -> Duration {
        self.wall + instant.saturating_duration_since(self.instant)
    }

    fn continues(self, earlier: Self) -> bool {
        self.wall.abs_diff(earlier.wall_at(self.instant)).as_secs() <= CLOCK_DRIFT_SECONDS_MAX
    }
}

/// Time sources available at start-up, in Unix seconds.
#[derive(Clone, Copy, Debug)]
pub(super) struct Evidence {
    pub(super) last_event: u64,
    pub(super) bank_time: u64,
    /// The database server's clock.
    pub(super) server_time: Option<u64>,
}

#[derive(Debug)]
pub(super) struct Guard {
    trusted: Reading,
    /// The first system clock reading after the last jump. `None` while the clock is trusted.
    doubted: Option<Reading>,
    /// Range of Unix times in which the system clock counts as corrected. Set only while `trusted`
    /// is a fallback time taken from the journal.
    plausible: Option<RangeInclusive<u64>>,
}

impl Guard {
    pub(super) fn new(first: Reading) -> Self {
        Self { trusted: first, doubted: None, plausible: None }
    }

    /// Distrusts the system clock at startup if it contradicts the journal's timestamps or the
    /// database server's clock.
    pub(super) fn check(&mut self, raw: Reading, evidence: Evidence) {
        let Evidence { last_event, bank_time, server_time } = evidence;
        let earliest = bank_time.saturating_sub(CLOCK_DRIFT_SECONDS_MAX);
        let plausible = earliest..=last_event.saturating_add(CLOCK_AHEAD_SECONDS_MAX);
        let (time, plausible) = match server_time.filter(|it| plausible.contains(it)) {
            Some(server_time) => (server_time, None),
            None if plausible.contains(&raw.wall.as_secs()) => return *self = Self::new(raw),
            None if raw.wall.as_secs() < earliest => (bank_time, Some(plausible)),
            None => (last_event, Some(plausible)),
        };
        *self = Self { plausible, ..Self::new(Reading { wall: Duration::from_secs(time), ..raw }) };
        self.read(raw);
    }

    /// Returns the time to use when the system clock shows `raw`.
    pub(super) fn read(&mut self, raw: Reading) -> Duration {
        let is_trusted = match self.doubted.filter(|first| raw.continues(*first)) {
            _ if raw.continues(self.trusted) => true,
            Some(first) => (raw.instant - first.instant).as_secs() >= CLOCK_GRACE_SECONDS,
            None if self.plausible.as_ref().is_some_and(|it| it.contains(&raw.wall.as_secs())) => {
                true
            }
            None => {
                tracing::warn!(
                    clock = raw.wall.as_secs(),
                    expected = self.trusted.wall_at(raw.instant).as_secs(),
                    "the system clock has jumped: if it is wrong, correct it within ten minutes, \
                     after which it will be trusted"
                );
                self.doubted = Some(raw);
                false
            }
        };
        if is_trusted {
            *self = Self::new(raw);
        }
        self.trusted.wall_at(raw.instant)
    }

    pub(super) fn is_doubted(&self) -> bool {
        self.doubted.is_some()
    }

    /// Returns whether the guarded time may be too early, because the distrusted system clock could
    /// be right after a long outage.
    pub(super) fn may_lag(&self) -> bool {
        self.plausible.is_some() && self.doubted.is_some_and(|it| it.wall > self.trusted.wall)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY: u64 = 86_400;
    const LAST: u64 = 1_000 * DAY;
    const JOURNAL: Evidence =
        Evidence { last_event: LAST, bank_time: LAST - 30, server_time: None };

    /// Feeds `(uptime, wall time)` readings to a new clock guard. Returns, for each, the guarded
    /// time and whether the system clock is distrusted.
    fn run<const N: usize>(evidence: Evidence, readings: [(u64, u64); N]) -> [(u64, bool); N] {
        let start = Instant::now();
        let readings = readings.map(|(uptime, wall)| Reading {
            wall: Duration::from_secs(wall),
            instant: start + Duration::from_secs(uptime),
        });
        let mut guard = Guard::new(readings[0]);
        guard.check(readings[0], evidence);
        readings.map(|raw| (guard.read(raw).as_secs(), guard.is_doubted()))
    }

    #[test]
    fn clock_is_trusted_after_weekend_outage_or_small_adjustments() {
        let readings = [(0, LAST + 2 * DAY), (10, LAST + 2 * DAY + 70), (20, LAST + 2 * DAY + 20)];
        assert_eq!(run(JOURNAL, readings), readings.map(|(_, wall)| (wall, false)));
    }

    #[test]
    fn clock_jump_while_running_is_ignored_until_corrected() {
        for wrong in [LAST + 90, LAST + 2 * DAY, LAST + 365 * DAY, LAST - 2 * DAY, 0] {
            assert_eq!(
                run(JOURNAL, [(0, LAST), (10, wrong), (18, wrong + 8), (20, LAST + 20)]),
                [(LAST, false), (LAST + 10, true), (LAST + 18, true), (LAST + 20, false)]
            );
        }
    }

    #[test]
    fn clock_is_trusted_ten_minutes_after_its_last_jump() {
        let (first, second) = (LAST + 9 * DAY, LAST + 20 * DAY);
        assert_eq!(
            run(JOURNAL, [(0, first), (500, second), (1_099, second + 599), (1_100, second + 600)]),
            [(LAST, true), (LAST + 500, true), (LAST + 1_099, true), (second + 600, false)]
        );
    }

    #[test]
    fn wrong_clock_at_startup_is_corrected_by_any_plausible_time() {
        for (wrong, start) in [(LAST + 365 * DAY, LAST), (0, JOURNAL.bank_time)] {
            assert_eq!(
                run(JOURNAL, [(0, wrong), (15, wrong + 15), (20, LAST + DAY)]),
                [(start, true), (start + 15, true), (LAST + DAY, false)]
            );
        }
    }

    #[test]
    fn plausible_database_time_overrides_wrong_system_clock() {
        let with = |time| Evidence { server_time: Some(time), ..JOURNAL };
        assert_eq!(run(with(LAST + 5), [(0, LAST + 2 * DAY)]), [(LAST + 5, true)]);
        assert_eq!(run(with(LAST + 5), [(0, LAST + 9)]), [(LAST + 9, false)]);
        assert_eq!(run(with(LAST + 365 * DAY), [(0, LAST + 9)]), [(LAST + 9, false)]);
    }
}
