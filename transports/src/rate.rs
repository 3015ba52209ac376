//! Token-bucket rate limiter with a sustained rate and a burst size.
//!
//! The caller supplies the time, chooses the unit (bytes, messages or connections), and decides
//! whether to delay or reject the excess.

use core::time::Duration;

/// A rate limit: `per_second` on average, up to `burst` at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rate {
    /// Sustained rate, in units per second. 0 is treated as 1.
    pub per_second: u64,
    /// Bucket capacity, in units. 0 is treated as 1.
    pub burst: u64,
}

/// A token bucket that enforces one [`Rate`].
///
/// Methods take the current time as `now`, measured from any fixed origin. A time earlier than the
/// previous one is treated as the previous one.
#[derive(Clone, Copy, Debug)]
pub struct Bucket {
    rate: Rate,
    /// Available tokens, in billionths, so that refills are exact to the nanosecond. Negative while
    /// the bucket is in debt.
    level: i128,
    last: Duration,
}

const UNIT: i128 = 1_000_000_000;

impl Bucket {
    /// Creates a bucket that is full at time `now`.
    pub fn new(rate: Rate, now: Duration) -> Self {
        let rate = Rate { per_second: rate.per_second.max(1), burst: rate.burst.max(1) };
        Bucket { rate, level: i128::from(rate.burst) * UNIT, last: now }
    }

    fn refill(&mut self, now: Duration) {
        let elapsed = now.saturating_sub(self.last);
        self.last = self.last.max(now);
        let nanoseconds = i128::try_from(elapsed.as_nanos()).unwrap_or(i128::MAX);
        self.level = nanoseconds
            .saturating_mul(i128::from(self.rate.per_second))
            .saturating_add(self.level)
            .min(i128::from(self.rate.burst) * UNIT);
    }

    /// Takes `units` tokens and returns `true` if that many are available. Otherwise takes none.
    pub fn try_take(&mut self, now: Duration, units: u64) -> bool {
        self.refill(now);
        let cost = i128::from(units) * UNIT;
        if self.level < cost {
            return false;
        }
        self.level -= cost;
        true
    }

    /// Takes `units` tokens, going into debt if necessary, and returns how long to wait before
    /// taking more. Use this to account for data that has already arrived.
    #[must_use]
    pub fn take(&mut self, now: Duration, units: u64) -> Duration {
        self.refill(now);
        self.level = self.level.saturating_sub(i128::from(units).saturating_mul(UNIT));
        if self.level >= 0 {
            return Duration::ZERO;
        }
        let per_second = i128::from(self.rate.per_second);
        let nanoseconds = (-self.level).saturating_add(per_second - 1) / per_second;
        Duration::from_nanos(u64::try_from(nanoseconds).unwrap_or(u64::MAX))
    }

    /// Returns whether the bucket is full, in which case it can be dropped and recreated without
    /// effect.
    pub fn is_full(&mut self, now: Duration) -> bool {
        self.refill(now);
        self.level == i128::from(self.rate.burst) * UNIT
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn token_bucket_never_grants_more_than_rate_plus_burst(
            per_second in 1_u64..1000,
            burst in 1_u64..1000,
            steps in proptest::collection::vec((0_u64..500, 1_u64..200), 1..200),
        ) {
            let mut bucket = Bucket::new(Rate { per_second, burst }, Duration::ZERO);
            let mut now = Duration::ZERO;
            let mut taken = 0_u64;
            for (wait_ms, units) in steps {
                now += Duration::from_millis(wait_ms);
                if bucket.try_take(now, units) {
                    taken += units;
                }
                let allowed = u128::from(burst) * 1000 + u128::from(per_second) * now.as_millis();
                prop_assert!(u128::from(taken) * 1000 <= allowed);
            }
        }

        #[test]
        fn waiting_for_returned_delay_keeps_within_rate_limit(
            per_second in 1_u64..1000,
            burst in 1_u64..1000,
            units in proptest::collection::vec(1_u64..3000, 1..50),
        ) {
            let mut bucket = Bucket::new(Rate { per_second, burst }, Duration::ZERO);
            let mut now = Duration::ZERO;
            let mut taken = 0_u64;
            for units in units {
                taken += units;
                now += bucket.take(now, units);
                let allowed = u128::from(burst) * 1_000_000_000
                    + u128::from(per_second) * now.as_nanos();
                prop_assert!(u128::from(taken) * 1_000_000_000 <= allowed);
            }
        }
    }

    #[test]
    fn token_bucket_handles_extreme_rates_and_clock_going_backwards() {
        let rate = Rate { per_second: u64::MAX, burst: u64::MAX };
        let mut bucket = Bucket::new(rate, Duration::from_secs(9));
        assert!(bucket.try_take(Duration::from_secs(1), u64::MAX));
        assert!(!bucket.try_take(Duration::from_secs(9), 1));
        assert!(bucket.try_take(Duration::MAX, 1));
        let mut slow = Bucket::new(Rate { per_second: 0, burst: 0 }, Duration::ZERO);
        assert_eq!(
            slow.take(Duration::ZERO, u64::MAX),
            Duration::MAX.min(Duration::from_nanos(u64::MAX))
        );
        assert!(!slow.is_full(Duration::from_secs(5)));
    }
}
