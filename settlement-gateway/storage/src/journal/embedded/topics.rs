//! Event index of the embedded store: a small LSM tree of (topic digest, event number) rows. A
//! *topic* is the lookup key, such as the customer, device or payment that an event concerns.
//!
//! Each indexed range of events produces a sorted *run*. Runs of the same level are merged, which
//! keeps lookups fast and write amplification low. A run is stored as blocks keyed by their first
//! row, and only those keys and a small filter per block stay in memory.

use crate::journal::StoreError;
use crate::mirror::MirroredStore as Store;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::codec;
use hundi_node_runtime::store::Write;
use std::collections::{BTreeSet, VecDeque};
use std::mem;
use std::sync::{Arc, OnceLock};

const RUNS: &[u8] = b"runs";
/// Prefix of the key-value namespace that holds one sorted run of the LSM tree. The run's ID
/// follows it.
const RUN: &[u8] = b"run";
/// Rows per block. A lookup reads and verifies one 8 KiB block at a time.
const BLOCK_ROWS: usize = 512;
/// The number of sorted runs on one level of the LSM tree that triggers a merge.
const MERGE_FAN_IN: usize = 4;
/// Highest LSM level whose runs have in-memory lookup filters. This limits filters to the newest 17
/// million events.
const FILTERED_LEVEL_MAX: u32 = 4;
/// Maximum batch size, so that index writes do not delay journal appends.
const COMMIT_BYTES: usize = 1 << 20;

/// An index row: the 64-bit digest of a lookup key (topic), such as a customer ID, and the number
/// of a matching event.
type Row = (u64, u64);

/// The persisted metadata of one sorted run of the LSM tree.
#[derive(Clone, Copy, Debug, BorshSerialize, BorshDeserialize)]
struct RunMeta {
    id: u64,
    /// The LSM level: the number of merges that this sorted run's rows have been through.
    level: u32,
    /// The number of the last journal event indexed in this sorted run.
    last: u64,
}

#[derive(Clone, Debug)]
struct Run {
    entry: RunMeta,
    /// The first index row of each stored block, used to find a block by binary search.
    blocks: Vec<Row>,
    /// Lookup filter per block, built on its first search: the sorted low 16 bits of its key
    /// digests. Every payment looks up its new reference, and the filters prove it absent without
    /// reading a block of each run.
    filters: Arc<[OnceLock<Box<[u16]>>]>,
}

impl Run {
    fn new(entry: RunMeta, blocks: Vec<Row>) -> Self {
        let filtered = blocks.iter().filter(|_| entry.level <= FILTERED_LEVEL_MAX);
        Self { entry, filters: filtered.map(|_| OnceLock::new()).collect(), blocks }
    }

    /// Reads a block's rows, or none if its filter shows that it lacks the digest `short`.
    fn search_block(
        &self,
        store: &Store,
        block: usize,
        short: u64,
    ) -> Result<Vec<Row>, StoreError> {
        let filter = self.filters.get(block);
        if filter
            .and_then(OnceLock::get)
            .is_some_and(|it| it.binary_search(&(short as u16)).is_err())
        {
            return Ok(Vec::new());
        }
        let rows = read_block(store, self.entry.id, &self.blocks[block])?;
        if let Some(filter) = filter {
            filter.get_or_init(|| {
                BTreeSet::from_iter(rows.iter().map(|row| row.0 as u16)).into_iter().collect()
            });
        }
        Ok(rows)
    }
}

/// An LSM index of events by customer, device or payment. Its sorted runs cover consecutive event
/// ranges, oldest first.
#[derive(Clone, Debug, Default)]
pub(super) struct TopicIndex(Vec<Run>);

impl TopicIndex {
    /// Loads the index and deletes stored LSM runs that it does not list, such as those left by an
    /// interrupted write.
    pub(super) fn open(store: &Store) -> Result<Self, StoreError> {
        let listed = store.get(RUNS, RUNS)?;
        let listed: Vec<RunMeta> =
            listed.and_then(|bytes| codec::decode(&bytes, bytes.len()).ok()).unwrap_or_default();
        let mut orphans = Vec::new();
        for subject in store.subjects() {
            let subject = subject?;
            // Key namespaces (subjects) are listed shortest first. Stop at the first that is too
            // long for an index run, to avoid scanning one namespace per device.
            if subject.len() > RUN.len() + size_of::<u64>() {
                break;
            }
            let id = subject.strip_prefix(RUN).and_then(|id| id.first_chunk());
            let id = id.map(|id| u64::from_be_bytes(*id));
            if id.is_some_and(|id| listed.iter().all(|run| run.id != id)) {
                orphans.push(subject);
            }
        }
        for subject in orphans {
            remove(store, &subject)?;
        }
        let run = |entry: RunMeta| {
            let keys = store.keys(&subject(entry.id))?;
            let blocks = keys.iter().filter_map(|key| row(key)).collect();
            Ok(Run::new(entry, blocks))
        };
        listed.into_iter().map(run).collect::<Result<_, StoreError>>().map(Self)
    }

    /// Returns the number of the last indexed event.
    pub(super) fn last(&self) -> u64 {
        self.0.last().map_or(0, |run| run.entry.last)
    }

    /// Returns a new, persisted index that also holds the sorted `rows` for events up to `last`,
    /// merging runs as needed. The old runs stay readable until [`TopicIndex::delete_obsolete_runs`].
    pub(super) fn with_rows(
        &self,
        store: &Store,
        mut rows: impl Iterator<Item = Row>,
        last: u64,
    ) -> Result<Self, StoreError> {
        let mut runs = self.0.clone();
        let mut next = runs.iter().map(|run| run.entry.id + 1).max().unwrap_or(0);
        let mut writer = RunWriter::new(store, RunMeta { id: next, level: 0, last })?;
        rows.try_for_each(|row| writer.push(row))?;
        runs.push(writer.finish()?);
        while let Some((entry, from)) = next_merge(&runs) {
            next += 1;
            let mut writer = RunWriter::new(store, RunMeta { id: next, ..entry })?;
            merge(store, &runs[from..], &mut writer)?;
            let merged = writer.finish()?;
            // The newest of the runs just merged was created inside this function. No reader or
            // stored index refers to it, so it can be deleted at once.
            remove(store, &subject(next - 1))?;
            runs.truncate(from);
            runs.push(merged);
        }
        let listed: Vec<RunMeta> = runs.iter().map(|run| run.entry).collect();
        let value = codec::encode(&listed);
        let (subject, key) = (RUNS.to_vec(), RUNS.to_vec());
        store.commit(&[Write::Put { subject, key, value }])?;
        Ok(Self(runs))
    }

    /// Deletes this index's LSM runs that its replacement no longer uses. Readers must already have
    /// switched to the replacement.
    pub(super) fn delete_obsolete_runs(
        &self,
        store: &Store,
        retained: &Self,
    ) -> Result<(), StoreError> {
        let is_obsolete =
            |run: &&Run| retained.0.iter().all(|retained| retained.entry.id != run.entry.id);
        self.0.iter().filter(is_obsolete).try_for_each(|run| remove(store, &subject(run.entry.id)))
    }

    /// Calls `visit` with each event number below `before` that is indexed under the key digest
    /// `short`, newest first, until it returns false.
    pub(super) fn scan_before(
        &self,
        store: &Store,
        short: u64,
        before: u64,
        mut visit: impl FnMut(u64) -> Result<bool, StoreError>,
    ) -> Result<(), StoreError> {
        for run in self.0.iter().rev() {
            let mut block = run.blocks.partition_point(|first| *first < (short, before));
            while let Some(first) = block.checked_sub(1).and_then(|at| run.blocks.get(at)) {
                let rows = run.search_block(store, block - 1, short)?;
                let until = rows.partition_point(|row| *row < (short, before));
                for (_, number) in rows[..until].iter().rev().take_while(|row| row.0 == short) {
                    if !visit(*number)? {
                        return Ok(());
                    }
                }
                if first.0 != short {
                    break;
                }
                block -= 1;
            }
        }
        Ok(())
    }

    /// Like [`TopicIndex::scan_before`], but visits event numbers above `after`, oldest first.
    pub(super) fn scan_after(
        &self,
        store: &Store,
        short: u64,
        after: u64,
        mut visit: impl FnMut(u64) -> Result<bool, StoreError>,
    ) -> Result<(), StoreError> {
        let end = (short, u64::MAX);
        for run in self.0.iter().filter(|run| run.entry.last > after) {
            let next = run.blocks.partition_point(|first| *first <= (short, after));
            let blocks = run.blocks.iter().skip(next.saturating_sub(1));
            for first in blocks.take_while(|first| **first <= end) {
                let rows = read_block(store, run.entry.id, first)?;
                let from = rows.partition_point(|row| *row <= (short, after));
                for (_, number) in rows[from..].iter().take_while(|row| row.0 == short) {
                    if !visit(*number)? {
                        return Ok(());
                    }
                }
            }
        }
        Ok(())
    }
}

/// Checks whether enough of the newest LSM runs share a level to be merged. Returns the merged
/// run's metadata and the position of the first run to merge.
fn next_merge(runs: &[Run]) -> Option<(RunMeta, usize)> {
    let newest = runs.last()?.entry;
    let from = runs.iter().rposition(|run| run.entry.level != newest.level).map_or(0, |at| at + 1);
    let many = runs.len() - from >= MERGE_FAN_IN;
    many.then_some((RunMeta { level: newest.level + 1, ..newest }, from))
}

fn merge(store: &Store, runs: &[Run], into: &mut RunWriter<'_>) -> Result<(), StoreError> {
    let mut readers: Vec<RunReader<'_>> = Vec::new();
    for run in runs {
        readers.push(RunReader { store, run, block: 0, rows: VecDeque::new() });
    }
    loop {
        let mut least: Option<(Row, usize)> = None;
        for (at, reader) in readers.iter_mut().enumerate() {
            if let Some(row) = reader.first()?
                && least.is_none_or(|(smallest, _)| row < smallest)
            {
                least = Some((row, at));
            }
        }
        let Some((row, at)) = least else { return Ok(()) };
        readers[at].rows.pop_front();
        into.push(row)?;
    }
}

struct RunReader<'a> {
    store: &'a Store,
    run: &'a Run,
    block: usize,
    rows: VecDeque<Row>,
}

impl RunReader<'_> {
    fn first(&mut self) -> Result<Option<Row>, StoreError> {
        if self.rows.is_empty()
            && let Some(first) = self.run.blocks.get(self.block)
        {
            self.rows = read_block(self.store, self.run.entry.id, first)?.into();
            self.block += 1;
        }
        Ok(self.rows.front().copied())
    }
}

/// Writes sorted index rows to the store as a new LSM run, block by block.
struct RunWriter<'a> {
    store: &'a Store,
    run: Run,
    rows: Vec<Row>,
    writes: Vec<Write>,
}

impl<'a> RunWriter<'a> {
    fn new(store: &'a Store, entry: RunMeta) -> Result<Self, StoreError> {
        // Delete any blocks left by an earlier attempt that a mirror outage interrupted.
        remove(store, &subject(entry.id))?;
        let run = Run::new(entry, Vec::new());
        Ok(Self { store, run, rows: Vec::with_capacity(BLOCK_ROWS), writes: Vec::new() })
    }

    fn push(&mut self, row: Row) -> Result<(), StoreError> {
        self.rows.push(row);
        if self.rows.len() < BLOCK_ROWS { Ok(()) } else { self.end_block() }
    }

    fn end_block(&mut self) -> Result<(), StoreError> {
        let rows = mem::replace(&mut self.rows, Vec::with_capacity(BLOCK_ROWS));
        let Some(first) = rows.first() else { return Ok(()) };
        let value = rows.iter().flat_map(row_bytes).collect();
        let (subject, key) = (subject(self.run.entry.id), row_bytes(first).to_vec());
        self.run.blocks.push(*first);
        self.writes.push(Write::Put { subject, key, value });
        if self.writes.len() * BLOCK_ROWS * size_of::<Row>() >= COMMIT_BYTES {
            self.store.commit(&mem::take(&mut self.writes))?;
        }
        Ok(())
    }

    fn finish(mut self) -> Result<Run, StoreError> {
        self.end_block()?;
        self.store.commit(&self.writes)?;
        Ok(Run::new(self.run.entry, self.run.blocks))
    }
}

fn read_block(store: &Store, run: u64, first: &Row) -> Result<Vec<Row>, StoreError> {
    let bytes = store.get(&subject(run), &row_bytes(first))?;
    let rows = bytes.iter().flat_map(|bytes| bytes.as_chunks::<{ size_of::<Row>() }>().0);
    Ok(rows.filter_map(|it| row(it)).collect())
}

fn subject(run: u64) -> Vec<u8> {
    [RUN, &run.to_be_bytes()].concat()
}

fn row_bytes((short, number): &Row) -> [u8; 16] {
    (u128::from(*short) << 64 | u128::from(*number)).to_be_bytes()
}

fn row(bytes: &[u8]) -> Option<Row> {
    let row = u128::from_be_bytes(bytes.try_into().ok()?);
    Some(((row >> 64) as u64, row as u64))
}

fn remove(store: &Store, subject: &[u8]) -> Result<(), StoreError> {
    let keys = store.keys(subject)?;
    for keys in keys.chunks(COMMIT_BYTES / 256) {
        let delete = |key: &Vec<u8>| Write::Delete { subject: subject.to_vec(), key: key.clone() };
        store.commit(&keys.iter().map(delete).collect::<Vec<_>>())?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_node_runtime::store::{self, StoreOptions};

    fn open(dir: &std::path::Path) -> Store {
        let (store, _) = store::Store::open(dir, StoreOptions::default()).unwrap();
        Store::new(Arc::new(store), None).unwrap()
    }

    /// Builds index rows for events `from..to`. Keys 0, 1 and 2 repeat often enough to span several
    /// storage blocks.
    fn rows(from: u64, to: u64) -> Vec<Row> {
        let mut rows: Vec<Row> = (from..to).flat_map(|n| [(n % 3, n), (7 + n, n)]).collect();
        rows.sort_unstable();
        rows
    }

    #[test]
    fn block_filter_has_no_false_negatives() {
        let dir = tempfile::tempdir().unwrap();
        let store = open(dir.path());
        let even = (1..=100).map(|number| (2 * number, number));
        let topics = TopicIndex::default().with_rows(&store, even, 100).unwrap();
        for short in 2..=200 {
            let rows = topics.0[0].search_block(&store, 0, short).unwrap();
            assert_eq!(rows.len(), if short % 2 == 0 { 100 } else { 0 }, "{short}");
        }
    }

    #[test]
    fn index_lookups_stay_correct_after_lsm_merges() {
        let dir = tempfile::tempdir().unwrap();
        let store = open(dir.path());
        let mut topics = TopicIndex::open(&store).unwrap();
        let mut from = 1;
        for page in 0..23 {
            let to = from + 40 + 113 * (page % 5);
            let next = topics.with_rows(&store, rows(from, to).into_iter(), to - 1).unwrap();
            topics.delete_obsolete_runs(&store, &next).unwrap();
            topics = next;
            let stored = (0..99).filter(|id| !store.keys(&subject(*id)).unwrap().is_empty());
            assert_eq!(stored.count(), topics.0.len(), "merged runs are deleted");
            assert_eq!(topics.last(), to - 1);
            from = to;
        }
        assert!(topics.0.len() < 3 * MERGE_FAN_IN, "{}", topics.0.len());
        // Reopening must delete an LSM run that was written but never added to the index's list of
        // runs.
        let mut writer = RunWriter::new(&store, RunMeta { id: 99, level: 0, last: from }).unwrap();
        rows(from, from + 600).into_iter().for_each(|row| writer.push(row).unwrap());
        writer.finish().unwrap();
        let reopened = TopicIndex::open(&store).unwrap();
        assert!(store.keys(&subject(99)).unwrap().is_empty());
        for topics in [topics, reopened] {
            for (short, before) in [(0, u64::MAX), (1, 3_000), (2, 2), (7 + 55, 100), (7 + 55, 55)]
            {
                let mut found = Vec::new();
                let visit = |number| {
                    found.push(number);
                    Ok(true)
                };
                topics.scan_before(&store, short, before, visit).unwrap();
                let all = rows(1, from);
                let expected = all.iter().filter(|row| row.0 == short && row.1 < before);
                let expected: Vec<u64> = expected.map(|row| row.1).rev().collect();
                assert_eq!(found, expected, "{short} below {before}");
                let mut found = Vec::new();
                let visit = |number| {
                    found.push(number);
                    Ok(true)
                };
                topics.scan_after(&store, short, before, visit).unwrap();
                let expected = all.iter().filter(|row| row.0 == short && row.1 > before);
                assert!(found.into_iter().eq(expected.map(|row| row.1)), "{short} above {before}");
            }
        }
    }
}
