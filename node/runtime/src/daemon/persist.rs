//! Store writer thread: commits batches in order, combines those that queue up (group commit), and
//! reports the latest durable batch number to the event loop.

use crate::store::{CommitError, Store, Write};
use std::sync::Arc;
use std::thread;
use tokio::sync::mpsc;

/// Capacity of the queue of write batches. The engine keeps running while they wait; a full queue
/// blocks the daemon, so a slow disk causes back-pressure.
const QUEUE_MAX: usize = 1024;
/// A group commit takes no more batches after this many writes, which bounds the first batch's
/// latency.
const GROUP_WRITES_MAX: usize = 4096;
/// A group commit takes no more batches after this many bytes, which is below the store's batch
/// limit.
const GROUP_BYTES_MAX: usize = 4 << 20;

/// Number of commits between compactions, which reclaim the space of deleted items.
const COMMITS_PER_COMPACTION: u64 = 512;
/// Maximum bytes moved per compaction, which takes about as long as a few commits.
const COMPACTION_BYTES_MAX: u64 = 8 << 20;

/// A commit result sent from the writer thread to the event loop.
pub(super) enum Report {
    /// All batches up to this number are durable.
    Durable(u64),
    /// A commit failed. The store rejects writes until it is reopened.
    Failed(CommitError),
}

/// A write batch: its number and its writes.
pub(super) type Batch = (u64, Vec<Write>);

/// Starts the writer thread, which exits when the returned sender is dropped.
pub(super) fn start(store: Arc<Store>) -> (mpsc::Sender<Batch>, mpsc::Receiver<Report>) {
    let (batches, inbox) = mpsc::channel(QUEUE_MAX);
    let (outbox, reports) = mpsc::channel(QUEUE_MAX);
    thread::spawn(move || run(&store, inbox, &outbox));
    (batches, reports)
}

fn run(store: &Store, mut inbox: mpsc::Receiver<Batch>, outbox: &mpsc::Sender<Report>) {
    let mut next = inbox.blocking_recv();
    let mut commits: u64 = 0;
    while let Some((mut number, mut writes)) = next.take() {
        let mut bytes = size(&writes);
        // Group commit: merge batches that have queued up in the meantime.
        while writes.len() < GROUP_WRITES_MAX && bytes < GROUP_BYTES_MAX {
            let Ok((later, more)) = inbox.try_recv() else { break };
            number = later;
            bytes += size(&more);
            writes.extend(more);
        }
        let report = match store.commit(&writes) {
            Ok(()) => Report::Durable(number),
            Err(error) => Report::Failed(error),
        };
        let failed = matches!(report, Report::Failed(_));
        if outbox.blocking_send(report).is_err() || failed {
            return;
        }
        commits += 1;
        if commits.is_multiple_of(COMMITS_PER_COMPACTION)
            && let Err(error) = store.compact(COMPACTION_BYTES_MAX)
        {
            // Sending fails only if the daemon has exited.
            drop(outbox.blocking_send(Report::Failed(error)));
            return;
        }
        next = inbox.blocking_recv();
    }
}

fn size(writes: &[Write]) -> usize {
    let one = |write: &Write| match write {
        Write::Put { subject, key, value } => subject.len() + key.len() + value.len(),
        Write::Delete { subject, key } => subject.len() + key.len(),
    };
    writes.iter().map(one).sum()
}
