//! Maps the scans that the radio wants onto those that Android allows.
//!
//! Android silently ignores a sixth start within 30 seconds, and a new filter needs a new start. So
//! the last start is reserved for a payment, has no filter, and keeps running until another start
//! is available. It finds any number of further payees without delay.

use std::collections::VecDeque;

use crate::hosted::frame::{Command, Filter};
use crate::hosted::host::Host;

const STARTS_MAX: usize = 5;

/// Android's 30 seconds, and a margin for the time that a command takes to reach it.
const WINDOW_MS: u64 = 31_000;

/// When a scan is restarted. Android downgrades one that has run for ten minutes.
const RESTART_MS: u64 = 300_000;

/// The pause after a failed scan, so that a brief fault does not use up every start.
const RETRY_MS: u64 = 1_000;

#[derive(Debug, Default)]
pub(super) struct Scanner {
    /// The running scan and its restart time.
    running: Option<(Filter, u64)>,
    /// When each recent start stops counting.
    expiries_ms: VecDeque<u64>,
    retry_at_ms: Option<u64>,
    /// Failed scans in a row.
    pub(super) failures: u32,
}

impl Scanner {
    /// Brings the host's scan as close to `wanted` as the limits allow.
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

    /// The scan failed or ended by itself.
    pub(super) fn lost(&mut self, now_ms: u64) {
        self.retry_at_ms = Some(now_ms + RETRY_MS);
        self.failures = self.failures.saturating_add(1);
        self.forget();
    }

    /// The scan ended with the adapter.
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
