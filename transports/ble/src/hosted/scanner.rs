//! Maps the scans that the radio requests onto those that Android allows.
//!
//! Android silently ignores a sixth scan start within 30 seconds, and a new filter needs a new
//! start. The fifth start is therefore reserved for a payment, has no filter, and keeps running
//! until another start is available. That scan finds any number of further payees without delay.

use std::collections::VecDeque;

use crate::hosted::frame::{Command, Filter};
use crate::hosted::host::Host;

const STARTS_MAX: usize = 5;

/// Android's 30-second rate limit window, plus a margin for command latency.
const WINDOW_MS: u64 = 31_000;

/// Age at which a scan is restarted. Android downgrades a scan that has run for ten minutes.
const RESTART_MS: u64 = 300_000;

/// Retry delay after a failed scan, so that a brief fault does not use up the scan starts that
/// Android allows.
const RETRY_MS: u64 = 1_000;

#[derive(Debug, Default)]
pub(super) struct Scanner {
    /// The running scan and its restart time.
    running: Option<(Filter, u64)>,
    /// Time at which each recent scan start leaves the rate limit window.
    expiries_ms: VecDeque<u64>,
    retry_at_ms: Option<u64>,
    /// Number of consecutive failed scans.
    pub(super) failures: u32,
}

impl Scanner {
    /// Starts or stops the host's scan to match `wanted`, as far as the rate limit allows.
    pub(super) fn update(&mut self, now_ms: u64, wanted: Option<Filter>, host: &Host) {
        self.expiries_ms.retain(|expiry_ms| now_ms < *expiry_ms);
        self.retry_at_ms.take_if(|at_ms| now_ms >= *at_ms);
        if self.running.is_some_and(|(_, until_ms)| now_ms + RESTART_MS >= until_ms + RETRY_MS) {
            self.failures = 0;
        }
        let current =
            self.running.filter(|(_, until_ms)| now_ms < *until_ms).map(|(filter, _)| filter);
        let target = match (STARTS_MAX - self.expiries_ms.len(), wanted) {
            _ if current == wanted => current,
            (0, _) => current,
            (1, Some(Filter::Session(_))) => Some(Filter::Any),
            (1, _) => None,
            _ => wanted,
        };
        if target.is_some() && target == current {
            return;
        }
        self.stop(host);
        if let Some(filter) = target.filter(|_| self.retry_at_ms.is_none()) {
            self.running = Some((filter, now_ms + RESTART_MS));
            self.expiries_ms.push_back(now_ms + WINDOW_MS);
            host.send(Command::Scan(filter));
        }
    }

    pub(super) fn stop(&mut self, host: &Host) {
        if self.running.take().is_some() {
            host.send(Command::StopScan);
        }
    }

    /// Records that the scan failed or stopped unexpectedly, and delays the next start.
    pub(super) fn lost(&mut self, now_ms: u64) {
        self.retry_at_ms = Some(now_ms + RETRY_MS);
        self.failures = self.failures.saturating_add(1);
        self.forget();
    }

    /// Marks the scan as stopped without sending a command.
    pub(super) fn forget(&mut self) {
        self.running = None;
    }

    pub(super) fn is_running(&self) -> bool {
        self.running.is_some()
    }

    pub(super) fn deadline(&self) -> Option<u64> {
        let restart = self.running.map(|(_, until_ms)| until_ms);
        [restart, self.expiries_ms.front().copied(), self.retry_at_ms].into_iter().flatten().min()
    }
}
