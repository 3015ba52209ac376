//! Bank time: the jump-resistant clock that expires claims and refunds and is published to phones.
//! It follows the system clock, but a forward jump advances it by only a few hours, giving
//! operators time to react. It is derived from the journal's heartbeat (bulletin) events, so all
//! gateways agree on it.

use borsh::{BorshDeserialize, BorshSerialize};

/// How many times faster than the system clock the bank's time runs while it is catching up.
const CATCH_UP_FACTOR: u64 = 3;
/// Maximum clock seconds counted between two heartbeats (bulletins): far above their normal
/// interval, and far below the time that payees have to submit payments.
const COUNTED_SECONDS_MAX: u64 = 3_600;
/// After an outage longer than this, payees get [`REST_SECONDS`] to submit overdue payments.
const STOP_SECONDS: u64 = 72 * 3_600;
/// Seconds for which the bank's deadline clock pauses after a long outage.
const REST_SECONDS: u64 = 24 * 3_600;

/// The state of the bank's jump-resistant clock as of the last heartbeat (bulletin).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) struct BankTime {
    /// The bank's time at its last heartbeat, Unix seconds; 0 before the first.
    time: u64,
    /// The system clock at the last heartbeat, or the end of the current pause, Unix seconds.
    since: u64,
}

impl BankTime {
    /// Converts the system clock reading `now` to the bank's jump-resistant time, both in Unix
    /// seconds.
    pub(crate) fn at(self, now: u64) -> u64 {
        if self.time == 0 {
            return now;
        }
        let counted = now.saturating_sub(self.since).min(COUNTED_SECONDS_MAX);
        self.time.saturating_add(CATCH_UP_FACTOR * counted).min(now).max(self.time)
    }

    /// Starts a clock that has had no heartbeat from the `time` of a recovered one. The wait since
    /// then counts as an outage.
    pub(crate) fn or_from(self, time: u64) -> Self {
        if self.time == 0 { Self { time, since: time } } else { self }
    }

    /// Returns the clock state after a heartbeat (bulletin) signed at system time `now`.
    pub(crate) fn after_bulletin(self, now: u64) -> Self {
        let stopped = self.time != 0 && now > self.since.saturating_add(STOP_SECONDS);
        let since = if stopped { now.saturating_add(REST_SECONDS) } else { now.max(self.since) };
        Self { time: self.at(now), since }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY: u64 = 86_400;

    /// Simulates one heartbeat per minute from `from` to `to`.
    fn run(mut time: BankTime, from: u64, to: u64) -> BankTime {
        for now in (from..=to).step_by(60) {
            time = time.after_bulletin(now);
        }
        time
    }

    #[test]
    fn bank_time_equals_steady_system_clock() {
        let time = run(BankTime::default(), DAY, 2 * DAY);
        assert_eq!((time.at(2 * DAY), time.at(2 * DAY + 59)), (2 * DAY, 2 * DAY + 59));
    }

    #[test]
    fn clock_jump_of_days_advances_bank_time_only_hours() {
        let time = run(BankTime::default(), DAY, 2 * DAY);
        let wrong = run(time, 5 * DAY, 5 * DAY + 600);
        assert!(wrong.at(5 * DAY + 600) <= 2 * DAY + 3 * 3_600 + 33 * 60);
        // Once the clock is corrected, bank time pauses until the clock catches up.
        let right = run(wrong, 2 * DAY + 660, 2 * DAY + 3_600);
        assert_eq!(right.at(2 * DAY + 3_600), wrong.at(5 * DAY + 600));
    }

    #[test]
    fn bank_time_catches_up_within_hours_after_overnight_outage() {
        let time = run(BankTime::default(), DAY, 2 * DAY);
        let morning = 2 * DAY + 36_000;
        assert!(run(time, morning, morning + 60).at(morning + 60) < 2 * DAY + 4 * 3_600);
        let noon = morning + 5 * 3_600;
        assert_eq!(run(time, morning, noon).at(noon), noon);
    }

    #[test]
    fn bank_time_pauses_one_day_after_long_outage() {
        let time = run(BankTime::default(), DAY, 2 * DAY);
        let back = 12 * DAY;
        let next_day = run(time, back, back + DAY);
        assert!(next_day.at(back + DAY) <= 2 * DAY + 3 * 3_600);
        assert_eq!(run(next_day, back + DAY, back + 8 * DAY).at(back + 8 * DAY), back + 8 * DAY);
    }
}
