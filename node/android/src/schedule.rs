//! Schedules background sync rounds while the wallet is closed, using exponential backoff and a
//! token bucket of awake time. A mesh round scans for nearby peers; other rounds only contact the
//! bank.
//!
//! The module does no I/O: the caller supplies all times, as seconds since boot, including sleep.

use serde::{Deserialize, Serialize};

/// Initial interval between background scans for nearby peers while payments are pending, in
/// seconds. It doubles after each scan that receives no new payment.
const PAUSE_MIN_S: u64 = 60;
/// Maximum interval between background scans for nearby peers, in seconds. Also used when there is
/// nothing to relay.
const PAUSE_MAX_S: u64 = 15 * 60;
/// Interval between bank polls while the bank link stays open, in seconds.
const POLL_S: u64 = 5 * 60;
/// Interval between background sync rounds when the phone neither relays payments nor polls the
/// bank, in seconds. In data-saving mode, the bank link connects at the same interval.
const HEARTBEAT_S: u64 = 30 * 60;
/// Refill rate of the budget for keeping the phone awake: one second per this many seconds, or 20
/// minutes a day.
const SECONDS_PER_AWAKE_SECOND: u64 = 72;
/// Capacity of the awake-time token bucket, in milliseconds.
const CREDIT_MS_MAX: i64 = 3 * 60_000;
/// Maximum overdraft of the budget for keeping the phone awake, in milliseconds, which bounds how
/// long a sync round is delayed. Inbound connections also use the budget, and must not starve the
/// phone's own syncs.
const DEBT_MS_MAX: i64 = 40_000;
const DELAY_MAX_S: u64 = DEBT_MS_MAX.unsigned_abs() * SECONDS_PER_AWAKE_SECOND / 1_000;
/// Number of consecutive background syncs that fail to reach the bank before frequent polling
/// stops.
const FAILED_ROUNDS_MAX: u32 = 2;

/// User setting for when the phone relays other people's payments while the wallet is closed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Carry {
    #[default]
    Always,
    Charging,
    Never,
}

/// The payments pending on this phone.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Work {
    /// Whether one of the user's payments has yet to be sent to the bank, or a sale awaits payment.
    pub(crate) has_own: bool,
    /// Number of unsettled log entries on the phone, including other people's.
    pub(crate) entries: usize,
}

/// The scheduler's inputs, other than time.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Situation {
    pub(crate) work: Work,
    pub(crate) carry: Carry,
    pub(crate) is_charging: bool,
    pub(crate) saves_battery: bool,
    pub(crate) is_wallet_open: bool,
    pub(crate) has_internet: bool,
    /// Whether the bank link closes when idle, to save mobile data.
    pub(crate) saves_data: bool,
}

impl Situation {
    pub(crate) fn relays_for_others(&self) -> bool {
        let is_chosen =
            self.carry == Carry::Always || self.carry == Carry::Charging && self.is_charging;
        is_chosen && !self.saves_battery
    }

    fn has_work(&self) -> bool {
        self.work.has_own || self.relays_for_others() && self.work.entries > 0
    }
}

pub(crate) struct Schedule {
    now_s: u64,
    /// Total time for which the app had held wake locks at `now_s`, in milliseconds.
    awake_ms: u64,
    credit_ms: i64,
    situation: Situation,
    pause_s: u64,
    /// End time of the last background sync round of any kind, in seconds since boot.
    /// `mesh_round_s` counts only rounds that scanned for peers.
    round_s: u64,
    mesh_round_s: u64,
    /// Whether a background sync round is due immediately.
    is_urgent: bool,
    /// Whether the sync round that just ended scanned for peers. Set by `end_round`, cleared by
    /// `observe`.
    ended: Option<bool>,
    failed_rounds: u32,
}

impl Default for Schedule {
    fn default() -> Self {
        Self {
            now_s: 0,
            awake_ms: 0,
            credit_ms: CREDIT_MS_MAX,
            situation: Situation::default(),
            pause_s: PAUSE_MIN_S,
            round_s: 0,
            mesh_round_s: 0,
            is_urgent: true,
            ended: None,
            failed_rounds: 0,
        }
    }
}

impl Schedule {
    /// Updates the schedule with the current state. `awake_ms` is the total wake lock time so far.
    pub(crate) fn observe(&mut self, now_s: u64, awake_ms: u64, situation: Situation) {
        let before = std::mem::replace(&mut self.situation, situation);
        let earned_ms = now_s.saturating_sub(self.now_s) * 1_000 / SECONDS_PER_AWAKE_SECOND;
        // Awake time is free while the wallet is open (the screen is on anyway) or the phone is
        // charging.
        let spent_ms = if before.is_wallet_open || before.is_charging {
            0
        } else {
            awake_ms.saturating_sub(self.awake_ms)
        };
        let credit_ms = self.credit_ms.saturating_add_unsigned(earned_ms).min(CREDIT_MS_MAX);
        self.credit_ms = credit_ms.saturating_sub_unsigned(spent_ms).max(-DEBT_MS_MAX);
        (self.now_s, self.awake_ms) = (now_s, awake_ms);

        // Start the interval when the sync round ends, rounded up to a second. Otherwise the next
        // sync could begin just before an idle bank link is due to reconnect.
        if let Some(was_mesh_round) = self.ended.take() {
            self.round_s = now_s + 1;
            self.mesh_round_s = if was_mesh_round { self.round_s } else { self.mesh_round_s };
        }
        if situation.is_wallet_open || before.is_wallet_open {
            (self.round_s, self.mesh_round_s) = (now_s, now_s);
            (self.pause_s, self.is_urgent) = (PAUSE_MIN_S, false);
        } else if situation.work.entries > before.work.entries {
            // A new payment resets the backoff, but does not postpone a sync round that is due
            // sooner.
            self.mesh_round_s = now_s.min(self.mesh_round_s + self.pause_s - PAUSE_MIN_S);
            self.pause_s = PAUSE_MIN_S;
        }
        if situation.has_internet && !before.has_internet {
            (self.is_urgent, self.failed_rounds) = (self.is_urgent || situation.has_work(), 0);
        }
    }

    /// Returns the seconds from the last `observe` call to the next background sync round, at least
    /// one.
    pub(crate) fn wake_in_s(&self) -> u64 {
        if self.situation.is_wallet_open {
            return PAUSE_MAX_S;
        }
        let debt_s = self.credit_ms.min(0).unsigned_abs() * SECONDS_PER_AWAKE_SECOND / 1_000;
        let affordable_s = (self.now_s + debt_s).min(self.round_s + DELAY_MAX_S);
        self.due_s().max(affordable_s).saturating_sub(self.now_s).max(1)
    }

    /// Starts a background sync round, and returns whether it should scan for peers. Otherwise it
    /// only contacts the bank.
    pub(crate) fn begin_round(&mut self) -> bool {
        let is_unplanned = self.now_s < self.due_s();
        let is_due = is_unplanned || self.mesh_due_s().is_some_and(|due_s| self.now_s >= due_s);
        (self.round_s, self.is_urgent) = (self.now_s, false);
        if is_due {
            (self.mesh_round_s, self.pause_s) = (self.now_s, (2 * self.pause_s).min(PAUSE_MAX_S));
        }
        is_due
    }

    pub(crate) fn end_round(&mut self, was_mesh_round: bool, has_reached_bank: bool) {
        self.ended = Some(was_mesh_round);
        self.failed_rounds =
            if has_reached_bank { 0 } else { self.failed_rounds.saturating_add(1) };
    }

    fn mesh_due_s(&self) -> Option<u64> {
        let pause_s = if self.situation.has_work() { self.pause_s } else { PAUSE_MAX_S };
        (self.situation.has_work() || self.situation.relays_for_others())
            .then_some(self.mesh_round_s + pause_s)
    }

    fn due_s(&self) -> u64 {
        let Situation { has_internet, saves_data, saves_battery, .. } = self.situation;
        let polls =
            has_internet && !saves_data && !saves_battery && self.failed_rounds < FAILED_ROUNDS_MAX;
        let due_s = self.round_s + if polls { POLL_S } else { HEARTBEAT_S };
        if self.is_urgent { 0 } else { self.mesh_due_s().map_or(due_s, |mesh_s| mesh_s.min(due_s)) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rounds::ROUND_MAX;
    use proptest::prelude::*;

    const DAY_S: u64 = 86_400;
    const CARRYING: Situation = Situation {
        work: Work { has_own: false, entries: 1 },
        carry: Carry::Always,
        is_charging: false,
        saves_battery: false,
        is_wallet_open: false,
        has_internet: false,
        saves_data: false,
    };

    /// Returns a schedule for which the user has just closed the wallet UI.
    fn schedule_after_close(situation: Situation) -> Schedule {
        let mut schedule = Schedule::default();
        schedule.observe(0, 0, Situation { is_wallet_open: true, ..situation });
        schedule.observe(0, 0, situation);
        schedule
    }

    /// Simulates `N` background sync rounds, and returns the minutes before each. The value is
    /// negative for a round that only contacts the bank.
    fn round_intervals<const N: usize>(schedule: &mut Schedule) -> [i64; N] {
        [(); N].map(|()| {
            let pause_s = schedule.wake_in_s();
            schedule.observe(schedule.now_s + pause_s, schedule.awake_ms, schedule.situation);
            pause_s.cast_signed() / if schedule.begin_round() { 60 } else { -60 }
        })
    }

    #[test]
    fn sync_interval_backs_off_and_resets_on_new_payment() {
        let mut schedule = schedule_after_close(CARRYING);
        assert_eq!(round_intervals(&mut schedule), [1, 2, 4, 8, 15, 15]);
        let more = Situation { work: Work { has_own: false, entries: 2 }, ..CARRYING };
        schedule.observe(schedule.now_s + 100, 0, more);
        assert_eq!(round_intervals(&mut schedule), [1, 2]);
    }

    #[test]
    fn online_phone_polls_bank_between_bluetooth_scans() {
        let idle = Situation { work: Work::default(), has_internet: true, ..CARRYING };
        assert_eq!(round_intervals(&mut schedule_after_close(idle)), [-5, -5, 5, -5]);
        let mut unreachable = schedule_after_close(idle);
        (0..FAILED_ROUNDS_MAX).for_each(|_| unreachable.end_round(false, false));
        assert_eq!(round_intervals(&mut unreachable), [15, 15]);
        assert_eq!(
            round_intervals(&mut schedule_after_close(Situation { saves_battery: true, ..idle })),
            [-30, -30]
        );
    }

    #[test]
    fn own_payments_sync_while_relaying_is_disabled() {
        let charging = Situation { carry: Carry::Charging, ..CARRYING };
        assert_eq!(
            round_intervals(&mut schedule_after_close(Situation { is_charging: true, ..charging })),
            [1, 2]
        );
        let never = Situation { carry: Carry::Never, is_charging: true, ..CARRYING };
        for paused in [charging, never, Situation { saves_battery: true, ..CARRYING }] {
            assert_eq!(round_intervals(&mut schedule_after_close(paused)), [-30, -30]);
            let own = Situation { work: Work { has_own: true, entries: 1 }, ..paused };
            assert_eq!(round_intervals(&mut schedule_after_close(own)), [1, 2]);
        }
    }

    #[test]
    fn regaining_internet_triggers_sync_only_with_pending_payments() {
        for (work, wake_in_s) in [(CARRYING.work, 1), (Work::default(), 290)] {
            let mut schedule = schedule_after_close(Situation { work, ..CARRYING });
            schedule.observe(10, 0, Situation { work, has_internet: true, ..CARRYING });
            assert_eq!(schedule.wake_in_s(), wake_in_s);
        }
    }

    #[test]
    fn constant_peer_traffic_cannot_postpone_background_sync_indefinitely() {
        for (awake_ms, step_s, round_at_s) in [(0, 20, 60), (200_000, 40, DELAY_MAX_S)] {
            let mut schedule = schedule_after_close(CARRYING);
            for step in 1..round_at_s / step_s {
                let work = Work { has_own: false, entries: 1 + usize::try_from(step).unwrap() };
                schedule.observe(
                    step * step_s,
                    2 * step * awake_ms,
                    Situation { work, ..CARRYING },
                );
                assert_eq!(step * step_s + schedule.wake_in_s(), round_at_s);
            }
        }
    }

    #[test]
    fn next_periodic_sync_is_timed_from_end_of_previous() {
        let mut schedule = schedule_after_close(Situation { carry: Carry::Never, ..CARRYING });
        assert_eq!(round_intervals(&mut schedule), [-30]);
        schedule.end_round(false, true);
        schedule.observe(schedule.now_s + 5, 5_000, schedule.situation);
        assert!(schedule.wake_in_s() > 30 * 60);
    }

    proptest! {
        /// The budget for keeping the phone awake holds for any sequence of states and sync
        /// durations.
        #[test]
        fn background_sync_runs_at_most_24_minutes_per_day(
            steps in prop::collection::vec((any::<[bool; 4]>(), 0..4_usize, 1..=ROUND_MAX.as_secs()), 1..9),
        ) {
            let (mut schedule, mut now_s, mut awake_s) = (Schedule::default(), 0, 0);
            for ([has_own, has_internet, saves_data, saves_battery], entries, round_s) in steps.into_iter().cycle() {
                let work = Work { has_own, entries };
                let situation = Situation { work, has_internet, saves_data, saves_battery, ..CARRYING };
                schedule.observe(now_s, awake_s * 1_000, situation);
                prop_assert!(schedule.wake_in_s() < 3_600);
                now_s += schedule.wake_in_s();
                if now_s >= DAY_S {
                    break;
                }
                schedule.observe(now_s, awake_s * 1_000, situation);
                schedule.begin_round();
                (now_s, awake_s) = (now_s + round_s, awake_s + round_s);
            }
            prop_assert!(awake_s <= 24 * 60, "{awake_s} s");
        }
    }
}
