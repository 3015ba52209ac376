//! The gateway's clock, used for all timestamps and expiry in the ledger, services, caches and rate
//! limiters. I/O timeouts and polling intervals use real time instead.
//!
//! A running gateway's clock is guarded against jumps of the system clock. Only `status` and the
//! protocols of external systems use the unguarded time.

mod guard;

use crate::base::bounds::CLOCK_DRIFT_SECONDS_MAX;
use guard::{Evidence, Guard, Reading};
use hundi_journal::bank::Bank;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

/// The system clock, or a test clock at an adjustable offset from it. Clones share the offset, so
/// that time is consistent across gateways and restarts in a test.
#[derive(Clone, Debug, Default)]
pub struct Clock {
    offset: Option<Arc<Offset>>,
    guard: Option<Arc<Mutex<Guard>>>,
}

/// A test clock's offset from the system clock.
#[derive(Debug, Default)]
pub struct Offset {
    advanced_s: AtomicU64,
    skew_s: AtomicI64,
    frozen: OnceLock<Reading>,
}

impl Offset {
    /// Advances wall and monotonic time together, as if `seconds` had passed. Deadlines for
    /// submitting offline payments follow a separate clock in the journal; the route
    /// `/v1/clock/advance` advances both clocks.
    pub fn advance(&self, seconds: u32) {
        self.advanced_s.fetch_add(seconds.into(), Ordering::SeqCst);
    }

    /// Skews wall time only, to simulate a misconfigured system clock. Zero removes the skew.
    pub fn set_skew(&self, seconds: i64) {
        self.skew_s.store(seconds, Ordering::SeqCst);
    }

    /// Stops the test clock permanently. It can still be advanced and skewed.
    pub fn freeze(&self) {
        self.frozen.get_or_init(system_reading);
    }
}

impl Clock {
    /// Returns the system clock, which cannot be adjusted.
    pub fn system() -> Self {
        Self::default()
    }

    /// Creates an adjustable clock for tests, the sandbox and test networks. The `run` command
    /// refuses it outside the demo profile.
    pub fn movable() -> Self {
        Self { offset: Some(Arc::default()), guard: None }
    }

    /// Returns the handle for adjusting a test clock, or `None` for the system clock.
    pub fn offset(&self) -> Option<&Offset> {
        self.offset.as_deref()
    }

    /// Returns a copy of this clock that ignores sudden jumps of the system clock. Its clones share
    /// the jump guard.
    pub fn guarded(&self) -> Self {
        let guard = Some(Arc::new(Mutex::new(Guard::new(self.read_raw()))));
        Self { offset: self.offset.clone(), guard }
    }

    /// Checks the clock at startup against the journal, and against the database server's time.
    pub fn check_against(&self, bank: &Bank, server_time: Option<u64>) {
        if let Some(mut guard) = self.guard().filter(|_| bank.events() > 0) {
            let server_time = server_time.map(|it| it + self.advanced().as_secs());
            let (last_event, bank_time) = (bank.decided_at(), bank.bank_time(0));
            guard.check(self.read_raw(), Evidence { last_event, bank_time, server_time });
        }
    }

    /// Returns whether the system clock is distrusted after a jump, so that time advances from the
    /// last trusted reading.
    pub fn is_doubted(&self) -> bool {
        self.guard().is_some_and(|mut guard| {
            guard.read(self.read_raw());
            guard.is_doubted()
        })
    }

    /// Returns wall time in Unix seconds.
    pub fn now(&self) -> u64 {
        self.since_epoch().as_secs()
    }

    /// Returns wall time in Unix milliseconds.
    pub fn millis(&self) -> u64 {
        u64::try_from(self.since_epoch().as_millis()).unwrap_or(u64::MAX)
    }

    /// Returns wall time in Unix microseconds.
    pub fn micros(&self) -> u64 {
        u64::try_from(self.since_epoch().as_micros()).unwrap_or(u64::MAX)
    }

    /// Returns a copy of this clock without protection against system clock jumps.
    pub fn raw(&self) -> Self {
        Self { offset: self.offset.clone(), guard: None }
    }

    /// Returns the clock that phones synchronise with. It is unguarded after a start long after the
    /// last journal event: the outage may be real, and a shop whose clock was set back would accept
    /// expired offline limits.
    pub fn for_devices(&self) -> Self {
        let may_lag = self.is_doubted() && self.guard().is_some_and(|guard| guard.may_lag());
        if may_lag { self.raw() } else { self.clone() }
    }

    /// Starts trusting the system clock, if it was distrusted only for being far ahead of the last
    /// journal event, as after a long outage.
    pub fn accept_outage(&self) {
        if let Some(mut guard) = self.guard().filter(|guard| guard.may_lag()) {
            *guard = Guard::new(self.read_raw());
        }
    }

    /// Returns monotonic time, including any advance of a test clock.
    pub fn instant(&self) -> Instant {
        self.read_raw().instant
    }

    fn guard(&self) -> Option<MutexGuard<'_, Guard>> {
        self.guard.as_ref().map(|it| it.lock().unwrap_or_else(PoisonError::into_inner))
    }

    fn advanced(&self) -> Duration {
        Duration::from_secs(self.offset().map_or(0, |it| it.advanced_s.load(Ordering::SeqCst)))
    }

    fn since_epoch(&self) -> Duration {
        // Read the system clock under the lock, so that the jump guard sees readings in order.
        self.guard().map_or_else(|| self.read_raw().wall, |mut guard| guard.read(self.read_raw()))
    }

    fn read_raw(&self) -> Reading {
        let Some(offset) = self.offset() else { return system_reading() };
        let Reading { wall, instant } = offset.frozen.get().copied().unwrap_or_else(system_reading);
        let (advanced, skew) = (self.advanced(), offset.skew_s.load(Ordering::SeqCst));
        let (right, by) = (wall + advanced, Duration::from_secs(skew.unsigned_abs()));
        let wall = if skew < 0 { right.saturating_sub(by) } else { right.saturating_add(by) };
        Reading { wall, instant: instant + advanced }
    }
}

#[expect(clippy::disallowed_methods, reason = "the one reading of the system clock")]
fn system_reading() -> Reading {
    let wall = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Reading { wall, instant: Instant::now() }
}

/// Returns whether the system clock may be wrong now, or was wrong earlier: it is distrusted, or is
/// behind the last event or the creation of the payment network.
pub fn is_suspect(bank: &Bank, clock: &Clock) -> bool {
    let begins = u64::from(bank.network().definition().start);
    let is_early = clock.now().saturating_add(CLOCK_DRIFT_SECONDS_MAX) < begins;
    clock.is_doubted() || bank.doubts_clock() || is_early
}

/// Returns the seconds by which `now` is past the deadline `since + most`, or `None` before the
/// deadline. If a clock error put `since` in the future, the deadline counts as just reached.
pub fn overdue_by(since: u64, now: u64, most: u64) -> Option<u64> {
    now.checked_sub(since).map_or(Some(0), |waited| waited.checked_sub(most))
}

impl governor::clock::Clock for Clock {
    type Instant = Instant;

    fn now(&self) -> Instant {
        self.instant()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_journal::bank::Profile;
    use hundi_people::{BANK, network};

    const DAY: u32 = 86_400;

    #[test]
    fn system_clock_cannot_be_adjusted() {
        assert!(Clock::system().offset().is_none() && Clock::default().offset().is_none());
    }

    #[test]
    fn advance_moves_wall_and_monotonic_time_but_skew_only_wall() {
        let clock = Clock::movable();
        let (wall, monotonic) = (clock.now(), clock.instant());
        let days = || {
            let passed = [clock.now() - wall, (clock.instant() - monotonic).as_secs()];
            passed.map(|seconds| seconds / u64::from(DAY))
        };
        clock.clone().offset().unwrap().advance(3 * DAY);
        assert_eq!(days(), [3, 3]);
        clock.offset().unwrap().set_skew(-i64::from(DAY));
        assert_eq!(days(), [2, 3]);
        clock.offset().unwrap().set_skew(0);
        assert_eq!(days(), [3, 3]);
    }

    #[test]
    fn clock_earlier_than_network_creation_is_suspect() {
        let banks = [hundi_people::Bank::new(BANK, [1, 2, 3, 4])];
        let bank = Bank::new(network("clock", 1_700_000_000, 60, &banks), BANK, Profile::default())
            .unwrap();
        let suspect_at = |seconds: i64| {
            let (clock, made) = (Clock::movable(), i64::from(bank.network().definition().start));
            clock.offset().unwrap().freeze();
            clock.offset().unwrap().set_skew(made + seconds - clock.now().cast_signed());
            is_suspect(&bank, &clock)
        };
        assert_eq!([-600, -1, DAY.into()].map(suspect_at), [true, false, false]);
    }

    #[test]
    fn deadline_counts_as_reached_if_start_is_in_future() {
        assert_eq!([100, 109, 112].map(|now| overdue_by(100, now, 10)), [None, None, Some(2)]);
        assert_eq!(overdue_by(3_700, 100, 10), Some(0));
    }
}
