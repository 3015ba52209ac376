//! Health state for `/health`, `/ready`, `/metrics` and the status report. The thread that owns the
//! bank's books publishes its state here, so health checks never wait for that thread.
//!
//! An *entry* is a signed item from a device's log, usually an offline payment. It is *contested*
//! while a double spend holds up its settlement.

use super::host::HostStats;
use super::jobs::{JobBoard, PAYMENT_READS};
use super::mail_signals::MailSignals;
use super::metrics::{Metrics, Readings};
use super::renewal_signals::RenewalSignals;
use super::write_probe::{OPERATIONS_FILE, WriteHealth};
use hundi_gateway_types::base::bounds::COMMIT_STUCK;
use hundi_gateway_types::base::clock::{self, Clock};
use hundi_gateway_types::base::format;
use hundi_journal::bank::Bank;
use hundi_journal::event::Event;
use hundi_journal::output::{Outputs, Verdict};
use hundi_journal::tally::Tally;
use hundi_ledger::record::checkpoint::Outcome;
use std::collections::BTreeMap;
use std::fmt;
use std::sync::atomic::AtomicU64;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::{Notify, mpsc};

/// The gateway's lifecycle phase.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Phase {
    /// Opening the store and catching up on events missed while stopped.
    #[default]
    Starting,
    /// Accepting requests.
    Running,
    /// Shutting down: rejecting new requests and finishing those in flight.
    Draining,
}

impl Phase {
    pub fn name(self) -> &'static str {
        match self {
            Phase::Starting => "starting",
            Phase::Running => "running",
            Phase::Draining => "draining",
        }
    }
}

/// A queue whose depth and capacity are reported as metrics.
pub struct Queue {
    pub name: &'static str,
    pub capacity: usize,
    pub depth: Box<dyn Fn() -> usize + Send + Sync>,
}

impl Queue {
    /// Monitors a channel's depth without keeping the channel open.
    pub fn from_channel<T: Send + 'static>(name: &'static str, sender: &mpsc::Sender<T>) -> Self {
        let (weak, capacity) = (sender.downgrade(), sender.max_capacity());
        let depth = move || weak.upgrade().map_or(0, |it| it.max_capacity() - it.capacity());
        Self { name, capacity, depth: Box::new(depth) }
    }

    /// Combines per-thread queues by summing their depths and capacities.
    pub(crate) fn combined(name: &'static str, queues: Vec<Self>) -> Self {
        let capacity = queues.iter().map(|it| it.capacity).sum();
        let depth = move || queues.iter().map(|it| (it.depth)()).sum();
        Self { name, capacity, depth: Box::new(depth) }
    }
}

impl fmt::Debug for Queue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Queue").field("name", &self.name).finish_non_exhaustive()
    }
}

#[derive(Debug, Default)]
struct HealthState {
    phase: Phase,
    tally: Tally,
    stopped: bool,
    clock_doubted: bool,
    events: u64,
    epoch: u32,
    /// Start time of the commit in progress, if any.
    commit_since: Option<Instant>,
    store_failed: bool,
    /// The current error writing the disaster recovery log (operations file), if any.
    operations_file_error: Option<String>,
}

impl HealthState {
    fn update_from(&mut self, bank: &Bank, clock: &Clock) {
        self.stopped = bank.fault().is_some();
        self.clock_doubted = clock::is_suspect(bank, clock);
        self.events = bank.events();
        self.epoch = bank.epoch();
    }
}

/// Counts of submitted device log entries, mostly offline payments, by settlement status.
pub struct EntryStatusCounts {
    pub accepted: u64,
    pub settled: u64,
    pub rejected: u64,
    pub contested: u64,
    pub returned: u64,
    pub waiting: u64,
    /// Arrival time of the oldest device log entry that still awaits a settlement outcome, in Unix
    /// seconds.
    pub oldest_waiting: Option<u64>,
    /// Arrival time of the oldest payment held up by a double spend, in Unix seconds.
    pub oldest_contested: Option<u64>,
}

pub struct HealthSnapshot {
    pub phase: Phase,
    pub stopped: bool,
    pub events: u64,
    pub epoch: u32,
    /// Elapsed time of the commit in progress, if any.
    pub committing: Option<Duration>,
    /// Names of the failing readiness checks. Empty if the gateway is ready.
    pub failing_checks: Vec<&'static str>,
    pub counts: EntryStatusCounts,
}

/// Shared health state, metrics and account number index, readable without waiting for the thread
/// that updates the ledger.
#[derive(Debug)]
pub struct Monitor {
    pub clock: Clock,
    started: Instant,
    state: Mutex<HealthState>,
    queues: Mutex<Vec<Queue>>,
    pub metrics: Metrics,
    pub writes: WriteHealth,
    pub jobs: JobBoard,
    pub limits: super::limits::LimitCounts,
    /// Devices whose offline spending allowance the background renewal job should check.
    pub renewals: RenewalSignals,
    pub mail: MailSignals,
    pub account_numbers: hundi_gateway_types::base::account_number::AccountNumberIndex,
    /// Signals new journal events to the task that notifies event feed subscribers.
    pub new_events: Notify,
    /// Number of times the bank's in-memory state was reloaded from storage. The event count may be
    /// lower after a reload.
    pub reloads: AtomicU64,
}

impl Monitor {
    pub fn new(clock: Clock) -> Self {
        Self {
            jobs: JobBoard::new(clock.clone()),
            clock,
            started: Instant::now(),
            state: Mutex::default(),
            queues: Mutex::default(),
            metrics: Metrics::new(),
            writes: WriteHealth::default(),
            limits: super::limits::LimitCounts::default(),
            renewals: RenewalSignals::default(),
            mail: MailSignals::default(),
            account_numbers: hundi_gateway_types::base::account_number::AccountNumberIndex::default(
            ),
            new_events: Notify::new(),
            reloads: AtomicU64::new(0),
        }
    }

    fn lock_state(&self) -> MutexGuard<'_, HealthState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn set_phase(&self, phase: Phase) {
        self.lock_state().phase = phase;
    }

    fn lock_queues(&self) -> MutexGuard<'_, Vec<Queue>> {
        self.queues.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Registers a queue for monitoring, replacing any with the same name.
    pub fn watch_queue(&self, queue: Queue) {
        let mut watched = self.lock_queues();
        watched.retain(|it| it.name != queue.name);
        watched.push(queue);
    }

    /// Starts the commit timer, unless it is already running.
    pub(crate) fn start_commit(&self) {
        self.lock_state().commit_since.get_or_insert_with(Instant::now);
    }

    /// Stops the commit timer. Pass `false` for an empty commit, to leave it out of the latency
    /// metric.
    pub fn finish_commit(&self, counts: bool) {
        let since = self.lock_state().commit_since.take();
        if counts {
            self.metrics.record_commit(since.map_or(Duration::ZERO, |since| since.elapsed()));
        }
    }

    /// Marks the journal store as failed, so that the readiness check fails.
    pub fn store_failed(&self) {
        self.lock_state().store_failed = true;
    }

    /// Sets or clears the write error of the disaster recovery log (operations file). Returns
    /// `true` if there was no error before.
    pub fn set_operations_file_error(&self, message: Option<String>) -> bool {
        std::mem::replace(&mut self.lock_state().operations_file_error, message).is_none()
    }

    /// Returns the current error writing the disaster recovery log (operations file), if any.
    pub fn operations_file_error(&self) -> Option<String> {
        self.lock_state().operations_file_error.clone()
    }

    /// Returns the unwritable stores, each with the reason.
    pub fn unwritable_stores(&self) -> BTreeMap<&'static str, String> {
        let mut refused = self.writes.unwritable_stores();
        refused.extend(self.operations_file_error().map(|message| (OPERATIONS_FILE, message)));
        refused
    }

    /// Resets the monitor after the bank's state is loaded. `tally` must hold the settlement
    /// statistics for the whole journal.
    pub(crate) fn reset(&self, tally: Tally, bank: &Bank) {
        self.account_numbers.reset(bank.customers().keys());
        let mut state = self.lock_state();
        (state.tally, state.commit_since, state.store_failed) = (tally, None, false);
        state.update_from(bank, &self.clock);
    }

    /// Returns the settlement statistics, such as payment counts by outcome, over all processed
    /// events.
    pub(crate) fn tally(&self) -> Tally {
        self.lock_state().tally.clone()
    }

    /// Updates the settlement statistics and account number index, and wakes the tasks that follow
    /// the journal. `events` must be all events since the last call, and `bank` the state after
    /// them.
    pub(crate) fn apply_events(&self, events: &[Event], bank: &Bank) {
        let mut state = self.lock_state();
        state.tally.follow(events, bank);
        state.update_from(bank, &self.clock);
        self.renewals.apply_events(events);
        self.mail.apply_events(events);
        self.account_numbers.apply_events(events);
        if !events.is_empty() {
            self.new_events.notify_one();
        }
    }

    /// Returns the sequence number of the last processed event.
    pub fn events(&self) -> u64 {
        self.lock_state().events
    }

    /// Counts the result for each submitted payment or other protocol message in the metrics, just
    /// before the responses are sent.
    pub(crate) fn record_verdicts(&self, outputs: &[Outputs]) {
        for given in outputs.iter().flat_map(|outputs| &outputs.verdicts) {
            let (verdict, reason) = format::verdict(given);
            let outcome = match given {
                Verdict::Decided { outcome, .. } => Some(format::outcome(*outcome)),
                _ => None,
            };
            self.metrics.record_verdict(verdict, reason.or(outcome).unwrap_or("none"));
        }
    }

    pub fn uptime(&self) -> Duration {
        self.started.elapsed()
    }

    /// Returns whether the current commit has stalled for so long that requests should fail fast.
    pub fn is_commit_stalled(&self) -> bool {
        let since = self.lock_state().commit_since;
        since.is_some_and(|since| since.elapsed() >= COMMIT_STUCK)
    }

    pub(crate) fn is_stopped(&self) -> bool {
        self.lock_state().stopped
    }

    pub fn snapshot(&self) -> HealthSnapshot {
        let refused = self.unwritable_stores();
        let state = self.lock_state();
        let committing = state.commit_since.map(|since| since.elapsed());
        let failing = [
            ("caught_up", state.phase == Phase::Starting),
            ("draining", state.phase == Phase::Draining),
            ("store", state.store_failed || committing.is_some_and(|it| it >= COMMIT_STUCK)),
            ("bank_stopped", state.stopped),
        ];
        let failing = failing.into_iter().filter(|(_, is)| *is).map(|(name, _)| name);
        let mut failing = Vec::from_iter(failing.chain(refused.into_keys()));
        // Any other failure would explain this one.
        if failing.is_empty() && self.jobs.is_failing(PAYMENT_READS) {
            failing.push(PAYMENT_READS);
        }
        let tally = &state.tally;
        let counts = EntryStatusCounts {
            accepted: tally.accepted(),
            settled: tally.with_outcome(Outcome::Settled),
            rejected: tally.rejected(),
            contested: tally.contested(),
            returned: tally.with_outcome(Outcome::Returned),
            waiting: tally.waiting(),
            oldest_waiting: tally.oldest_waiting(),
            oldest_contested: tally.oldest_contested(),
        };
        let HealthState { phase, stopped, events, epoch, .. } = *state;
        HealthSnapshot {
            phase,
            stopped,
            events,
            epoch,
            committing,
            failing_checks: failing,
            counts,
        }
    }

    /// Returns the name, depth and capacity of each monitored queue.
    pub fn queues(&self) -> Vec<(&'static str, usize, usize)> {
        self.lock_queues().iter().map(|it| (it.name, (it.depth)(), it.capacity)).collect()
    }

    /// Returns, per currency: its code, the balance of the pool that compensates payees for offline
    /// double spends, and the bank's exposure to such payouts. Amounts are in minor units.
    pub fn guarantees(&self) -> Vec<(String, i128, i128)> {
        let state = self.lock_state();
        state.tally.guarantees().map(|(of, it)| (of.code(), it.pool, it.exposure)).collect()
    }

    /// Renders the metrics in Prometheus text format. `now` is in Unix seconds.
    pub fn render(&self, now: u64) -> Result<String, fmt::Error> {
        let HealthSnapshot { stopped, events, failing_checks: failing, counts, .. } =
            self.snapshot();
        let age = |at: Option<u64>| Duration::from_secs(at.map_or(0, |at| now.saturating_sub(at)));
        // Each of these reads locks the same mutex. Inside one expression, a temporary guard would
        // still be held at the next lock and deadlock.
        let reviews = self.lock_state().tally.reviews();
        let guarantees = self.guarantees();
        let unwritten = self.operations_file_error().is_some();
        let clock_doubted = self.lock_state().clock_doubted;
        self.metrics.set_jobs(self.jobs.list());
        self.metrics.render(&Readings {
            ready: failing.is_empty(),
            stopped,
            unwritten,
            refused: self.unwritable_stores().into_keys().collect(),
            free: self.writes.free_space().map(|(place, free)| (place.store, free)).collect(),
            sizes: self.writes.sizes(),
            machine: HostStats::read(),
            clock_doubted,
            events,
            reviews,
            queues: self.queues(),
            entries: vec![
                ("settled", counts.settled),
                ("rejected", counts.rejected),
                ("contested", counts.contested),
                ("returned", counts.returned),
                ("waiting", counts.waiting),
            ],
            oldest: vec![
                ("waiting", age(counts.oldest_waiting)),
                ("contested", age(counts.oldest_contested)),
            ],
            guarantees,
        })
    }
}

#[cfg(any(test, feature = "conformance"))]
impl Monitor {
    pub fn simulate_stall(&self) {
        self.lock_state().commit_since = Instant::now().checked_sub(COMMIT_STUCK);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_gateway_storage::fixtures::{BANK, network};
    use hundi_journal::bank::Profile;

    #[test]
    fn health_snapshot_names_failing_readiness_checks() {
        let monitor = Monitor::new(Clock::system());
        assert_eq!(monitor.snapshot().failing_checks, ["caught_up"]);
        monitor.set_phase(Phase::Running);
        monitor.start_commit();
        assert!(monitor.snapshot().failing_checks.is_empty(), "a commit in progress is healthy");
        monitor.simulate_stall();
        assert_eq!(monitor.snapshot().failing_checks, ["store"]);
        monitor.finish_commit(true);
        assert!(monitor.snapshot().failing_checks.is_empty());
        monitor.lock_state().stopped = true;
        monitor.store_failed();
        monitor.set_phase(Phase::Draining);
        assert_eq!(monitor.snapshot().failing_checks, ["draining", "store", "bank_stopped"]);
    }

    #[test]
    fn metrics_report_whether_system_clock_is_distrusted() {
        let monitor = Monitor::new(Clock::system());
        let mut bank = Bank::new(network(), BANK, Profile::default()).unwrap();
        for (date, says) in [(Some(1), "clock_doubted 1\n"), (None, "clock_doubted 0\n")] {
            bank.date_by(date);
            monitor.apply_events(&[], &bank);
            let text = monitor.render(0).unwrap();
            assert!(text.contains(says), "{text}");
        }
    }
}
