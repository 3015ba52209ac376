//! A circuit breaker: stops calling a provider that keeps failing, and probes it at intervals.

/// Consecutive failures that open the breaker.
const FAILURES_MAX: u32 = 5;
/// Seconds between probe calls while the circuit breaker is open.
const COOL_DOWN_SECONDS: u64 = 30;

#[derive(Clone, Debug, Default)]
pub struct Breaker {
    pub failures: u32,
    pub last_error: Option<String>,
    /// Unix time of the last failed call or probe, in seconds.
    tried_at: u64,
}

impl Breaker {
    pub fn is_tripped(&self) -> bool {
        self.failures >= FAILURES_MAX
    }

    /// Returns whether the breaker is open, so that calls are refused. Setting the clock back ends
    /// the cool-down.
    pub fn is_open(&self, now: u64) -> bool {
        self.is_tripped() && now.abs_diff(self.tried_at) < COOL_DOWN_SECONDS
    }

    /// Returns whether a call may start. A tripped breaker allows one probe call per cool-down
    /// period.
    pub fn admit(&mut self, now: u64) -> bool {
        let is_admitted = !self.is_open(now);
        if is_admitted {
            self.tried_at = now;
        }
        is_admitted
    }

    /// Keeps the result of a call that does not count as a failure or a success.
    pub fn note(&mut self, error: Option<String>) {
        if self.failures == 0 {
            self.last_error = error;
        }
    }

    pub fn record(&mut self, now: u64, error: Option<String>) {
        let failures = if error.is_some() { self.failures.saturating_add(1) } else { 0 };
        *self = Self { failures, last_error: error, tried_at: now };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn breaker_opens_after_five_failures_then_allows_periodic_probes() {
        let mut breaker = Breaker::default();
        for _ in 0..FAILURES_MAX {
            assert!(breaker.admit(100));
            breaker.record(100, Some("timeout".to_owned()));
        }
        assert_eq!([129, 130, 130, 159].map(|now| breaker.admit(now)), [false, true, false, false]);
        assert!(breaker.admit(5), "the clock was set back");
        breaker.record(5, None);
        assert_eq!([5, 5].map(|now| breaker.admit(now)), [true, true]);
    }
}
