//! A monotonic clock that, unlike `Instant`, keeps counting while a phone is in deep sleep.

use std::time::Duration;

use nix::time::ClockId;

#[cfg(any(target_os = "linux", target_os = "android"))]
const CLOCK: ClockId = ClockId::CLOCK_BOOTTIME;
#[cfg(not(any(target_os = "linux", target_os = "android")))]
const CLOCK: ClockId = ClockId::CLOCK_MONOTONIC;

/// Returns the milliseconds since boot.
pub(super) fn now_ms() -> u64 {
    let time = CLOCK.now().map(Duration::from).unwrap_or_default();
    time.as_secs() * 1_000 + u64::from(time.subsec_millis())
}
