//! The device's clock, corrected by its measured offset from the bank's clock.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};

/// Seconds by which a test network runs ahead of the system clock.
static TEST_OFFSET_S: AtomicI64 = AtomicI64::new(0);

/// System time minus an offset that all clones share.
#[derive(Clone, Debug, Default)]
pub struct Clock(Arc<AtomicI64>);

impl Clock {
    /// Uncorrected system time, in Unix milliseconds.
    pub fn system_ms() -> u64 {
        let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let offset_ms = TEST_OFFSET_S.load(Ordering::Relaxed).saturating_mul(1_000);
        u64::try_from(since.as_millis()).unwrap_or(u64::MAX).saturating_add_signed(offset_ms)
    }

    /// Adds `seconds` to the system time that this process sees. For test networks only.
    pub fn set_signed_test_offset(seconds: i64) {
        TEST_OFFSET_S.store(seconds, Ordering::Relaxed);
    }

    /// Sets how far system time is ahead of the bank's.
    pub fn set_ahead_ms(&self, ahead_ms: i64) {
        self.0.store(ahead_ms, Ordering::Relaxed);
    }

    /// Corrected time, in Unix milliseconds.
    pub fn now_ms(&self) -> u64 {
        Self::system_ms().saturating_sub_signed(self.0.load(Ordering::Relaxed))
    }

    /// Corrected time, in Unix seconds.
    pub fn now_s(&self) -> u32 {
        u32::try_from(self.now_ms() / 1_000).unwrap_or(u32::MAX)
    }
}
