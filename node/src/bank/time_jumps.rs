//! Detects sleep and changes of the system clock, neither of which tokio's timers notice.

use hundi_transport_websocket::SLEEPER_SILENT;
use nix::sys::time::TimeValLike;
use nix::time::ClockId;
use serde::{Deserialize, Serialize};
use std::sync::atomic::{AtomicI64, Ordering};

/// Sleep longer than this, in seconds, misses a keep-alive, so the peer has probably closed the
/// link.
const SLEEP_S_MAX: i64 = 50;
/// Largest change of the system clock that is ignored, in seconds.
const STEP_S_MAX: i64 = 30;

/// Two differences between the kernel's clocks, constant unless the device sleeps or its clock is set.
#[derive(Clone, Copy)]
pub(super) struct Reading {
    slept_s: i64,
    booted_at_s: i64,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Jump {
    Slept,
    ClockSet,
}

fn seconds(clock: ClockId) -> i64 {
    clock.now().map_or(0, |time| time.num_seconds())
}

impl Reading {
    pub(super) fn now() -> Self {
        let clocks = [ClockId::CLOCK_MONOTONIC, ClockId::CLOCK_BOOTTIME, ClockId::CLOCK_REALTIME];
        let [awake, uptime, wall] = clocks.map(seconds);
        Self { slept_s: uptime - awake, booted_at_s: wall - uptime }
    }

    /// Compares with a new reading and reports each jump once. Short sleeps accumulate.
    pub(super) fn advance(&mut self, now: Self) -> Option<Jump> {
        let is_set = (now.booted_at_s - self.booted_at_s).abs() > STEP_S_MAX;
        let has_slept = now.slept_s - self.slept_s > SLEEP_S_MAX;
        self.booted_at_s = now.booted_at_s;
        let jump = is_set.then_some(Jump::ClockSet).or(has_slept.then_some(Jump::Slept))?;
        *self = now;
        Some(jump)
    }
}

/// When a link last received a frame, on the clock that counts sleep. It shows whether the link has
/// survived sleep.
#[derive(Default)]
pub(super) struct LastFrame {
    at_s: AtomicI64,
    /// The silence after which the peer has probably closed the link.
    gap_s_max: AtomicI64,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Health {
    Alive,
    /// The peer may be quiet on purpose, or a router may have forgotten the connection.
    Unknown,
    Dead,
}

impl LastFrame {
    pub(super) fn now_s() -> i64 {
        seconds(ClockId::CLOCK_BOOTTIME)
    }

    pub(super) fn opened(&self, now_s: i64, is_sleeper: bool) {
        let gap_s_max =
            if is_sleeper { SLEEPER_SILENT.as_secs().cast_signed() } else { SLEEP_S_MAX };
        self.gap_s_max.store(gap_s_max, Ordering::Relaxed);
        self.at_s.store(now_s, Ordering::Relaxed);
    }

    /// A frame after a long gap proves nothing: it may have waited in the kernel.
    pub(super) fn received(&self, now_s: i64) {
        if self.health(now_s) != Health::Dead {
            self.at_s.store(now_s, Ordering::Relaxed);
        }
    }

    pub(super) fn at_s(&self) -> i64 {
        self.at_s.load(Ordering::Relaxed)
    }

    pub(super) fn health(&self, now_s: i64) -> Health {
        match now_s - self.at_s() {
            ..=SLEEP_S_MAX => Health::Alive,
            gap_s if gap_s <= self.gap_s_max.load(Ordering::Relaxed) => Health::Unknown,
            _ => Health::Dead,
        }
    }
}

/// Snapshot of the system clock when its offset from the bank's clock was measured. It is stored
/// with the offset, to detect a clock change while the daemon was stopped.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Setting {
    boot_id: Option<String>,
    booted_at_s: i64,
    wall_s: i64,
}

impl Setting {
    pub(super) fn now() -> Self {
        Self {
            boot_id: std::fs::read_to_string("/proc/sys/kernel/random/boot_id").ok(),
            booted_at_s: Reading::now().booted_at_s,
            wall_s: seconds(ClockId::CLOCK_REALTIME),
        }
    }

    /// Returns whether a measured offset of `ahead_s` seconds from the bank's clock still applies.
    /// A reboot hides how much time has passed, so the offset is then dropped if the clock may have
    /// been corrected: an owner can fix a wrong clock, but not a wrong offset.
    pub(super) fn still_applies(&self, now: &Self, ahead_s: i64) -> bool {
        let is_unchanged = now.booted_at_s.abs_diff(self.booted_at_s) <= STEP_S_MAX.unsigned_abs();
        if is_unchanged || self.boot_id.is_some() && self.boot_id == now.boot_id {
            return is_unchanged;
        }
        now.wall_s >= self.wall_s && now.wall_s < self.wall_s.saturating_sub(ahead_s)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changing_system_clock_between_runs_invalidates_saved_clock_offset() {
        let setting = |boot: &str, booted_at_s, wall_s| Setting {
            boot_id: Some(boot.to_owned()),
            booted_at_s,
            wall_s,
        };
        for (now, ahead_s, applies) in [
            (setting("a", 5, 90_000), -3_600, true),
            (setting("a", 3_600, 3_800), -3_600, false),
            (setting("a", -3_600, 90_000), 3_600, false),
            (setting("b", 200, 300), -3_600, true),
            (setting("b", 3_800, 3_900), -3_600, false),
            (setting("b", -3_400, -3_300), 3_600, false),
        ] {
            assert_eq!(
                setting("a", 0, 100).still_applies(&now, ahead_s),
                applies,
                "{}",
                now.booted_at_s
            );
        }
    }

    #[test]
    fn link_is_healthy_only_while_frames_arrive_without_gap() {
        let last = LastFrame::default();
        last.opened(1_000, false);
        let is_healthy_after_frame = |at_s| {
            last.received(at_s);
            last.health(at_s + 1) == Health::Alive
        };
        let frames = [1_025, 1_050, 1_075, 1_400, 1_425].map(is_healthy_after_frame);
        assert_eq!(frames, [true, true, true, false, false]);
    }

    #[test]
    fn sleepers_link_is_in_doubt_until_peer_would_have_closed_it() {
        let last = LastFrame::default();
        last.opened(0, true);
        last.received(330);
        let health = [380, 381, 715, 716].map(|at_s| last.health(at_s));
        assert_eq!(health, [Health::Alive, Health::Unknown, Health::Unknown, Health::Dead]);
    }

    #[test]
    fn time_jump_detection_sums_short_suspends_and_ignores_drift() {
        let mut last = Reading { slept_s: 0, booted_at_s: 0 };
        let jumps = [(30, 20), (60, 40), (60, 60), (60, -3_600)]
            .map(|(slept_s, booted_at_s)| last.advance(Reading { slept_s, booted_at_s }));
        assert_eq!(jumps, [None, Some(Jump::Slept), None, Some(Jump::ClockSet)]);
    }
}
