//! The last success and the present failure of each background job.

use hundi_gateway_types::base::clock::Clock;
use hundi_gateway_types::dto::status::JobStatus;
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// How long a job may fail or hang before `doctor` reports it.
const PATIENCE: Duration = Duration::from_secs(300);

/// The job that reads what every payment reads. The gateway is not ready while it fails.
pub const PAYMENT_READS: &str = "payment_reads";

#[derive(Debug, Default)]
struct Record {
    last_success: Option<u64>,
    running_since: Option<Instant>,
    /// The last error, and the time of the first one since the last success.
    failure: Option<(String, Instant)>,
}

#[derive(Debug)]
pub struct JobBoard {
    clock: Clock,
    records: Mutex<BTreeMap<String, Record>>,
}

impl JobBoard {
    pub(super) fn new(clock: Clock) -> Self {
        Self { clock, records: Mutex::default() }
    }

    fn update<T>(&self, name: &str, change: impl FnOnce(&mut Record) -> T) -> T {
        let mut records = self.records.lock().unwrap_or_else(PoisonError::into_inner);
        match records.get_mut(name) {
            Some(record) => change(record),
            None => change(records.entry(name.to_owned()).or_default()),
        }
    }

    /// Sets whether the job is in an attempt that should soon end.
    pub fn set_running(&self, name: &str, is_running: bool) {
        self.update(name, |it| it.running_since = is_running.then(Instant::now));
    }

    /// Records how an attempt ended. Logs each new error, and the recovery.
    pub fn record(&self, name: &str, error: Option<String>) {
        let failure = error.clone().map(|it| (it, self.clock.instant()));
        let before = self.update(name, |it| {
            let before = it.failure.take();
            let since = before.as_ref().map(|(_, since)| *since);
            it.failure = failure.map(|(error, now)| (error, since.unwrap_or(now)));
            if it.failure.is_none() {
                it.last_success = Some(self.clock.raw().now());
            }
            before.map(|(error, _)| error)
        });
        match error {
            _ if error == before => {}
            Some(error) => tracing::warn!(job = name, error, "a background job failed; will retry"),
            None => tracing::info!(job = name, "a background job works again"),
        }
    }

    pub(super) fn is_failing(&self, name: &str) -> bool {
        let records = self.records.lock().unwrap_or_else(PoisonError::into_inner);
        records.get(name).is_some_and(|it| it.failure.is_some())
    }

    pub fn list(&self) -> Vec<JobStatus> {
        let now = self.clock.instant();
        let status = |(name, it): (&String, &Record)| {
            let is_hung = it.running_since.is_some_and(|since| since.elapsed() >= PATIENCE);
            let (error, since) = it.failure.clone().unzip();
            JobStatus {
                name: name.clone(),
                last_success: it.last_success,
                error: error.or_else(|| is_hung.then(|| "it does not end".to_owned())),
                is_overdue: is_hung || since.is_some_and(|since| now - since >= PATIENCE),
            }
        };
        self.records.lock().unwrap_or_else(PoisonError::into_inner).iter().map(status).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failure_is_overdue_after_five_minutes_until_a_success() {
        let clock = Clock::movable();
        let board = JobBoard::new(clock.clone());
        let state = || board.list().pop().map(|it| (it.last_success.is_some(), it.is_overdue));
        board.record("mail", Some("away".to_owned()));
        assert_eq!(state(), Some((false, false)));
        clock.offset().unwrap().advance(300);
        board.record("mail", Some("still away".to_owned()));
        assert_eq!(state(), Some((false, true)));
        board.record("mail", None);
        assert_eq!(state(), Some((true, false)));
    }
}
