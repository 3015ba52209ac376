//! Store writer thread: commits batches in order, combines those that queue up (group commit), and
//! reports the latest durable batch number to the event loop. It compacts the store in between.

use super::storage_adapter::STATE_SUBJECT;
use crate::restore_detection;
use crate::store::{CommitError, ReadError, Store, Write};
use hundi_engine::wallet::LOG_KEY;
use hundi_engine::{SUMMARIES_MARKER_KEY, is_outbox_key, is_summary_key};
use std::collections::HashSet;
use std::sync::Arc;
use std::thread;
use std::time::Duration;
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

/// While writes never pause, one step of compaction follows this many bytes. A step reads 1 MiB and
/// frees at least half, so it keeps up.
const BYTES_PER_COMPACTION: usize = 256 << 10;
/// Upper bound on the store's framing of one write.
const WRITE_OVERHEAD_BYTES: usize = 16;

/// How many writes of the outbox may wait for the next commit.
const POSTPONED_WRITES_MAX: usize = 1024;

/// A batch of this size is worth a commit of its own, and so waits for no others.
const LARGE_BATCH_BYTES: usize = 256 << 10;

/// A commit result sent from the writer thread to the event loop.
pub(super) enum Report {
    /// All batches up to this number are durable.
    Durable(u64),
    /// A commit failed. The store rejects writes until it is reopened.
    Failed(CommitError),
}

/// A write batch: its number and its writes.
pub(super) type Batch = (u64, Vec<Write>);

/// Starts the writer thread, which exits when the returned sender is dropped. A batch waits for
/// `delay`, so that later ones can share its commit.
pub(super) fn start(
    store: Arc<Store>,
    delay: Duration,
) -> (mpsc::Sender<Batch>, mpsc::Receiver<Report>) {
    let (batches, inbox) = mpsc::channel(QUEUE_MAX);
    let (outbox, reports) = mpsc::channel(QUEUE_MAX);
    thread::spawn(move || {
        if let Err(error) = run(&store, delay, inbox, &outbox) {
            // Sending fails only if the daemon has exited.
            drop(outbox.blocking_send(Report::Failed(error)));
        }
    });
    (batches, reports)
}

fn run(
    store: &Store,
    delay: Duration,
    mut inbox: mpsc::Receiver<Batch>,
    outbox: &mpsc::Sender<Report>,
) -> Result<(), CommitError> {
    let (mut written, mut writes, mut compacts) = (0, Vec::new(), true);
    loop {
        while compacts
            && !inbox.is_closed()
            && (inbox.is_empty() || written >= BYTES_PER_COMPACTION)
        {
            written = written.saturating_sub(BYTES_PER_COMPACTION);
            let has_more = match store.compact_if_needed() {
                // The damage may be in obsolete data, and would stop the daemon at every start.
                Err(CommitError::Read(error @ ReadError::Corrupt { .. })) => {
                    tracing::error!(%error, "the store is damaged, and is no longer compacted");
                    compacts = false;
                    false
                }
                result => result?,
            };
            if !has_more {
                written = 0;
                break;
            }
        }
        let Some((mut number, first)) = inbox.blocking_recv() else { return Ok(()) };
        writes.extend(first);
        let mut bytes = size(&writes);
        if bytes < LARGE_BATCH_BYTES && inbox.len() < QUEUE_MAX / 2 {
            thread::sleep(delay);
        }
        // Group commit: merge batches that have queued up in the meantime.
        while writes.len() < GROUP_WRITES_MAX && bytes < GROUP_BYTES_MAX {
            let Ok((later, more)) = inbox.try_recv() else { break };
            number = later;
            bytes += size(&more);
            writes.extend(more);
        }
        let has_signed = writes.iter().any(is_log);
        if !can_wait(&writes) {
            commit(store, std::mem::take(&mut writes))?;
            written += bytes;
        }
        if outbox.blocking_send(Report::Durable(number)).is_err() {
            return Ok(());
        }
        // This follows the report, so that it does not delay the payment. A copy writes its log too,
        // when it stops for good.
        if has_signed && restore_detection::is_copied_wallet(store.dir()).is_ok_and(|it| !it) {
            mark_as_original(store);
        }
    }
}

fn is_log(write: &Write) -> bool {
    matches!(write, Write::Put { subject, key, .. } if subject == STATE_SUBJECT && key == LOG_KEY)
}

/// Replaces a wallet's marker, so that a backup made until now is detected even if it is restored
/// over the same files. A full disk must not keep payments from the bank, so a failure is only logged.
pub(super) fn mark_as_original(store: &Store) {
    if let Err(error) = restore_detection::mark(store.dir()) {
        tracing::warn!(%error, "cannot mark the wallet as the original");
    }
}

/// Whether `writes` only record a gateway's progress between its node and its bank. If a stop
/// loses them, the next start repeats that work, so they need no disk sync of their own.
fn can_wait(writes: &[Write]) -> bool {
    let is_progress =
        |(Write::Put { subject, key, .. } | Write::Delete { subject, key }): &Write| {
            subject == STATE_SUBJECT && is_outbox_key(key)
        };
    writes.len() < POSTPONED_WRITES_MAX && writes.iter().all(is_progress)
}

fn commit(store: &Store, mut writes: Vec<Write>) -> Result<(), CommitError> {
    drop_overwritten(&mut writes);
    match store.commit(&writes) {
        Err(CommitError::Limit { what: "batch", .. }) => commit_in_parts(store, writes),
        committed => committed,
    }
}

/// Keeps only each key's last write. A busy shop's summary changes with every sale.
fn drop_overwritten(writes: &mut Vec<Write>) {
    let mut seen = HashSet::new();
    let mut is_last = Vec::from_iter(writes.iter().rev().map(
        |(Write::Put { subject, key, .. } | Write::Delete { subject, key })| {
            seen.insert((subject, key))
        },
    ));
    writes.retain(|_| is_last.pop() == Some(true));
}

/// Commits more than fits in a batch, as when a large bank retires a key. The deleted items and the
/// authors' summaries follow the rest, which stays atomic. Meanwhile the summaries are marked as
/// incomplete, so that a start after a crash verifies every item. No key may be written twice.
fn commit_in_parts(store: &Store, writes: Vec<Write>) -> Result<(), CommitError> {
    let (subject, key) = (STATE_SUBJECT.to_vec(), SUMMARIES_MARKER_KEY.to_vec());
    let marker = store.get(&subject, &key)?;
    let (later, mut first): (Vec<_>, Vec<_>) = writes.into_iter().partition(|write| match write {
        Write::Put { subject, key, .. } => subject == STATE_SUBJECT && is_summary_key(key),
        Write::Delete { subject, key } => subject != STATE_SUBJECT || is_summary_key(key),
    });
    first.push(Write::Delete { subject: subject.clone(), key: key.clone() });
    store.commit(&first)?;
    later.chunks(GROUP_WRITES_MAX / 8).try_for_each(|part| store.commit(part))?;
    store.commit(marker.map(|value| Write::Put { subject, key, value }).as_slice())
}

fn size(writes: &[Write]) -> usize {
    let one = |write: &Write| match write {
        Write::Put { subject, key, value } => subject.len() + key.len() + value.len(),
        Write::Delete { subject, key } => subject.len() + key.len(),
    };
    writes.iter().map(|it| one(it) + WRITE_OVERHEAD_BYTES).sum()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::{BATCH_BYTES_MAX, Barrier, SEGMENT_BYTES_MIN, StoreOptions};

    fn open(dir: &tempfile::TempDir) -> Arc<Store> {
        let options = StoreOptions {
            segment_bytes: SEGMENT_BYTES_MIN,
            barrier: Barrier::Off,
            ..StoreOptions::default()
        };
        Arc::new(Store::open(dir.path(), options).unwrap().0)
    }

    fn put(key: &[u8], bytes: usize) -> Write {
        Write::Put { subject: STATE_SUBJECT.to_vec(), key: key.to_vec(), value: vec![7; bytes] }
    }

    #[test]
    fn store_compacts_after_restart_without_writes() {
        let dir = tempfile::tempdir().unwrap();
        let store = open(&dir);
        for round in 0..200 {
            store.commit(&[put(b"hot", 2_000), put(&[round], 10)]).unwrap();
        }
        assert!(store.stats().unwrap().segments > 20);
        drop(store);
        let store = open(&dir);
        let _writer = start(Arc::clone(&store), Duration::ZERO);
        let is_compact = || {
            store
                .stats()
                .is_ok_and(|it| it.segment_bytes <= 2 * (it.used_bytes + SEGMENT_BYTES_MIN))
        };
        while !is_compact() {
            thread::yield_now();
        }
        assert_eq!(store.values(STATE_SUBJECT).unwrap().len(), 201);
    }

    #[test]
    fn damaged_obsolete_data_does_not_stop_commits() {
        let dir = tempfile::tempdir().unwrap();
        let store = open(&dir);
        for round in 0..200 {
            store.commit(&[put(b"hot", 2_000), put(&[round], 10)]).unwrap();
        }
        drop(store);
        let files =
            std::fs::read_dir(dir.path().join("segments")).unwrap().map(|it| it.unwrap().path());
        let first = files.filter(|it| it.extension() == Some("segment".as_ref())).min().unwrap();
        let mut bytes = std::fs::read(&first).unwrap();
        let obsolete = bytes.windows(1_000).position(|it| it == [7; 1_000]).unwrap();
        bytes[obsolete] = 0;
        std::fs::write(&first, bytes).unwrap();
        let (batches, mut reports) = start(open(&dir), Duration::ZERO);
        for number in 1..=1_000 {
            batches.blocking_send((number, vec![put(b"log", 2_000)])).unwrap();
            assert!(matches!(reports.blocking_recv(), Some(Report::Durable(it)) if it == number));
        }
    }

    #[test]
    fn cursor_commits_with_next_batch() {
        const CURSOR: &[u8] = b"author/~bank_cursor";
        let dir = tempfile::tempdir().unwrap();
        let store = open(&dir);
        let cursor = || store.get(STATE_SUBJECT, CURSOR).unwrap().map(|it| it.len());
        let (batches, mut reports) = start(Arc::clone(&store), Duration::ZERO);
        let steps = [(put(CURSOR, 1), None), (put(b"log", 1), Some(1)), (put(CURSOR, 2), Some(1))];
        for (number, (write, stored)) in (1..).zip(steps) {
            batches.blocking_send((number, vec![write])).unwrap();
            assert!(matches!(reports.blocking_recv(), Some(Report::Durable(it)) if it == number));
            assert_eq!(cursor(), stored);
        }
    }

    #[test]
    fn oversized_batch_of_summaries_commits() {
        let dir = tempfile::tempdir().unwrap();
        let store = open(&dir);
        store.commit(&[put(SUMMARIES_MARKER_KEY, 1)]).unwrap();
        let summary = |it: usize| {
            put(&[&b"author/"[..], &[1; 26], &(it as u64).to_be_bytes()].concat(), 8_192)
        };
        let count = BATCH_BYTES_MAX / 8_192;
        let writes = [put(b"log", 1), put(b"log", 2)].into_iter().chain((0..count).map(summary));
        let (batches, mut reports) = start(Arc::clone(&store), Duration::ZERO);
        batches.blocking_send((1, writes.collect())).unwrap();
        assert!(matches!(reports.blocking_recv(), Some(Report::Durable(1))));
        assert_eq!(store.keys(STATE_SUBJECT).unwrap().len(), count + 2);
        assert_eq!(store.get(STATE_SUBJECT, b"log").unwrap(), Some(vec![7; 2]));
    }
}
