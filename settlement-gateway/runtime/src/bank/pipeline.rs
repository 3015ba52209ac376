//! Verification thread pool. It checks the signatures of submitted offline payments and decrypts
//! them, while the thread that owns the books is still settling the previous group.

use super::worker::{Worker, WorkerDied};
use crate::telemetry::health::{Monitor, Queue};
use hundi_gateway_types::base::bounds::WORKER_QUEUE_MAX;
use hundi_journal::bank::Bank;
use hundi_journal::input::Keys;
use hundi_journal::limits::SHARED_SECRETS_MAX;
use hundi_journal::prepare::{Part, Submission};
use hundi_ledger::seal::shared::SharedSecrets;
use hundi_ledger::sign::Verifier;
use std::sync::Arc;
use std::{io, thread};
use tokio::sync::{mpsc, oneshot};

struct Job {
    part: Part,
    seed: [u8; 32],
    done: oneshot::Sender<Part>,
}

/// Pool of verification threads, one per core.
pub(crate) struct Pipeline(Vec<Worker<Job>>);

/// Pending results from the verification threads.
#[must_use = "call `finish` to return the prepared items to their submissions"]
pub(crate) struct PendingParts(Vec<oneshot::Receiver<Part>>);

impl Pipeline {
    /// Starts one verification thread per core.
    ///
    /// # Errors
    /// Fails if a thread cannot be spawned.
    pub(crate) fn start(keys: &Arc<Keys>, monitor: &Monitor) -> io::Result<Self> {
        let cores = thread::available_parallelism().map_or(1, usize::from);
        let worker = |number| {
            let keys = Arc::clone(keys);
            let work = move |jobs| work(jobs, &keys);
            Worker::start(&format!("prepare-{number}"), WORKER_QUEUE_MAX, work)
        };
        let workers = (0..cores).map(worker).collect::<io::Result<Vec<Worker<Job>>>>()?;
        let jobs = workers.iter().filter_map(|worker| worker.jobs().ok());
        let queues = jobs.map(|jobs| Queue::from_channel("prepare", jobs)).collect();
        monitor.watch_queue(Queue::combined("prepare", queues));
        Ok(Self(workers))
    }

    /// Starts verifying and decrypting the submitted messages, skipping those that `bank` has
    /// already recorded. `seed` must be fresh randomness.
    pub(crate) fn begin(
        &self,
        bank: &Bank,
        submissions: &mut [&mut Submission],
        seed: [u8; 32],
    ) -> Result<PendingParts, WorkerDied> {
        let parts = bank.divide(submissions, self.0.len());
        // The work is sorted by device key and dealt out in order, so a device's payments usually
        // reach the same thread, which has cached the shared secret that decrypts them.
        let given = parts.into_iter().zip(&self.0).map(|(part, worker)| {
            let (done, prepared) = oneshot::channel();
            let job = Job { part, seed, done };
            worker.enqueue(job)?;
            Ok(prepared)
        });
        given.collect::<Result<_, _>>().map(PendingParts)
    }
}

impl PendingParts {
    /// Waits for all verification threads, then moves each verified message back into the
    /// submission that it came from.
    pub(crate) fn finish(self, submissions: &mut [&mut Submission]) -> Result<(), WorkerDied> {
        for prepared in self.0 {
            prepared.blocking_recv().map_err(|_| WorkerDied)?.give_back(submissions);
        }
        Ok(())
    }
}

fn work(mut jobs: mpsc::Receiver<Job>, keys: &Keys) {
    let mut verifier = Verifier::default();
    let mut shared = SharedSecrets::new(SHARED_SECRETS_MAX);
    while let Some(Job { part, seed, done }) = jobs.blocking_recv() {
        // Sending fails only if the caller has stopped waiting for the result.
        drop(done.send(part.prepare(seed, keys, &mut verifier, &mut shared)));
    }
}
