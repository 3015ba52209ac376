//! Signing thread for checkpoints: the bank's statements of how a device's offline payments were
//! settled. It signs while the journal events that they report are being committed.

use crate::bank::worker::{Worker, WorkerDied};
use hundi_journal::checkpoint::{Draft, SignedDraft};
use hundi_journal::input::Keys;
use std::io;
use std::sync::Arc;
use tokio::sync::{mpsc, oneshot};

struct Job {
    drafts: Vec<Draft>,
    done: oneshot::Sender<Vec<SignedDraft>>,
}

/// Handle to the thread that signs devices' settlement statuses (checkpoints).
pub(crate) struct SigningThread(Worker<Job>);

/// Pending result of signing a batch of settlement statuses (checkpoints).
#[must_use = "signed checkpoints must be recorded"]
pub(crate) struct PendingSignatures(oneshot::Receiver<Vec<SignedDraft>>);

impl SigningThread {
    /// Spawns the signing thread.
    ///
    /// # Errors
    /// Fails if the thread cannot be spawned.
    pub(crate) fn start(keys: &Arc<Keys>) -> io::Result<Self> {
        // A queue of one suffices: the only caller collects each result before it sends another
        // job.
        let keys = Arc::clone(keys);
        let work = move |mut inbox: mpsc::Receiver<Job>| {
            while let Some(Job { drafts, done }) = inbox.blocking_recv() {
                // Sending fails only if the caller has stopped waiting for the result.
                drop(done.send(drafts.into_iter().map(|draft| draft.sign(&keys)).collect()));
            }
        };
        Worker::start("sign", 1, work).map(Self)
    }

    /// Queues unsigned settlement statuses (draft checkpoints) for signing.
    pub(crate) fn begin(&self, drafts: Vec<Draft>) -> Result<PendingSignatures, WorkerDied> {
        let (done, signed) = oneshot::channel();
        self.0.enqueue(Job { drafts, done })?;
        Ok(PendingSignatures(signed))
    }
}

impl PendingSignatures {
    /// Blocks until the signing thread has signed the whole batch.
    pub(crate) fn finish(self) -> Result<Vec<SignedDraft>, WorkerDied> {
        self.0.blocking_recv().map_err(|_| WorkerDied)
    }
}
