//! Embedded storage engine: stores the journal in a key-value store in the data directory. Only one
//! process can open it at a time.
//!
//! Events are packed in order into chunks, one chunk per value. A unit of work is normally one
//! atomic batch. A larger unit is staged in several batches and committed by the last, which
//! advances the head (the number of the last committed event). Customer names are never stored in
//! events, so they can be erased without changing history.

mod chunks;
mod find;
mod topics;

use super::{
    AccountRow, JournalStore, Snapshot, StoreError, Unit, Visit, decode_account, decode_standing,
    decode_standing_or_skip, format, restore_detection,
};
use crate::mirror::MirroredStore;
use borsh::{BorshDeserialize, BorshSerialize};
use chunks::{CHUNK_BYTES_MAX, chunks, events_of};
use hundi_gateway_types::base::bounds::BATCH_BYTES_MAX;
use hundi_journal::account::CustomerId;
use hundi_journal::event::Event;
use hundi_journal::news::Cursor;
use hundi_journal::past::Page;
use hundi_journal::renewal::RenewalSettings;
use hundi_ledger::codec;
use hundi_ledger::id::{NetworkId, PublicKey};
use hundi_ledger::replica::Key;
use hundi_ledger::replica::key::subject_bytes;
use hundi_node_runtime::store::{OpenReport, Store, StoreOptions, VALUE_BYTES_MAX, Write};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Bound;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};
use topics::TopicIndex;

const EVENTS: &[u8] = b"events";
pub(crate) const HEAD: &[u8] = b"head";
pub(crate) const HEAD_KEY: &[u8] = b"number";
const STAGED: &[u8] = b"staged";
/// Prefix byte of a customer row stored temporarily during a commit too large for one batch. It
/// tells such rows from the bank-signed records beside them, which never start with this byte.
const STAGED_ACCOUNT: u8 = 0;
const ACCOUNTS: &[u8] = b"accounts";
const CURSORS: &[u8] = b"cursors";
const STANDINGS: &[u8] = b"standings";
const SNAPSHOT: &[u8] = b"snapshot";
const PARTS: &[u8] = b"snapshot-parts";
/// First byte of the key-value namespaces that hold bank-signed records, such as certificates.
const RECORD: u8 = b'r';
/// Upper bound on the store's framing overhead per write.
const WRITE_OVERHEAD_BYTES: usize = 160;
/// Maximum batch size for background writes, so that they do not delay journal appends.
const BACKGROUND_BYTES_MAX: usize = 1 << 20;
/// The most cursors that wait for a commit.
const MOVED_CURSORS_MAX: usize = 64;
/// Stored chunks with at least this many events are not merged with their neighbours: the gain
/// would not justify rewriting them. For scale, a full chunk holds 15 payments.
const JOINED_EVENTS_MAX: u64 = 8;

/// Options for the embedded storage engine.
#[derive(Clone, Debug)]
pub struct Options {
    /// Options for the underlying key-value store.
    pub store: StoreOptions,
    /// Maximum encoded size of a batch. A larger unit of work is staged in several batches.
    pub batch_bytes_max: usize,
}

impl Default for Options {
    fn default() -> Self {
        Self { store: StoreOptions::default(), batch_bytes_max: BATCH_BYTES_MAX }
    }
}

/// The embedded storage engine for the journal.
pub struct Embedded {
    store: MirroredStore,
    opened: OpenReport,
    network: NetworkId,
    batch_bytes_max: usize,
    /// The number of the last committed event. The mutex serialises appends.
    head: Mutex<u64>,
    /// The number of the first event in each chunk (a stored value that packs consecutive events).
    chunks: RwLock<BTreeSet<u64>>,
    topics: RwLock<TopicIndex>,
    reads_ok: AtomicBool,
    /// Whether anything was appended since the restore marker was last renewed.
    has_grown: AtomicBool,
    /// Cursors that wait for the next commit, to save a disk sync. If a crash loses them, their
    /// payees are notified again.
    moved_cursors: Mutex<BTreeMap<PublicKey, Cursor>>,
    /// The devices with an unanswered request for a limit, once they have been listed. Its lock also
    /// serialises compare-and-swap updates of offline limits.
    limit_requests: Mutex<Option<BTreeSet<PublicKey>>>,
}

/// Snapshot metadata: the last event covered, and how many stored values the snapshot is split
/// into.
#[derive(Clone, Copy, Debug, BorshSerialize, BorshDeserialize)]
struct SnapshotMeta {
    last: u64,
    parts: u32,
}

impl fmt::Debug for Embedded {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Embedded").field("dir", &self.store.dir()).finish_non_exhaustive()
    }
}

impl Drop for Embedded {
    fn drop(&mut self) {
        if let Err(error) = self.commit_cursors(&mut self.moved_cursors()) {
            tracing::warn!(%error, "cannot save cursors: payees may be notified twice");
        }
        self.renew_marker();
    }
}

impl Embedded {
    /// Opens or creates the journal in `dir`.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn open(dir: &Path, network: NetworkId) -> Result<Self, StoreError> {
        Self::open_with(dir, network, Options::default())
    }

    /// Like [`Embedded::open`], with custom options, e.g. for fault injection or instrumentation.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn open_with(dir: &Path, network: NetworkId, options: Options) -> Result<Self, StoreError> {
        let Options { store, batch_bytes_max } = options;
        let (store, opened) = Store::open(dir, store)?;
        let store = MirroredStore::new(Arc::new(store), None)?;
        Self::with_store((store, opened), network, batch_bytes_max)
    }

    pub(super) fn with_store(
        (store, opened): (MirroredStore, OpenReport),
        network: NetworkId,
        batch_bytes_max: usize,
    ) -> Result<Self, StoreError> {
        tracing::info!(report = ?opened, "opened the journal store");
        let head = store.get(HEAD, HEAD_KEY)?.and_then(|bytes| number_of(&bytes)).unwrap_or(0);
        let topics = TopicIndex::open(&store)?;
        let journal = Self {
            store,
            opened,
            network,
            batch_bytes_max,
            head: Mutex::new(head),
            chunks: RwLock::default(),
            topics: RwLock::new(topics),
            reads_ok: AtomicBool::new(true),
            has_grown: AtomicBool::new(false),
            moved_cursors: Mutex::default(),
            limit_requests: Mutex::default(),
        };
        journal.clear_unfinished(head)?;
        let chunks = journal.store.keys(EVENTS)?.iter().filter_map(|key| number_of(key)).collect();
        *write(&journal.chunks) = chunks;
        Ok(journal)
    }

    /// Returns the store's recovery report from when it was opened.
    pub fn opened(&self) -> &OpenReport {
        &self.opened
    }

    /// Recovers from a crash during a multi-batch write: deletes uncommitted data, and moves
    /// committed rows from their temporary keys to their final ones. `head` is the last committed
    /// event's number.
    fn clear_unfinished(&self, head: u64) -> Result<(), StoreError> {
        let saved = self.snapshot_meta()?.map(|saved| saved.last);
        let mut unfinished = Vec::new();
        let mut look = |subject: &[u8], is_finished: &dyn Fn(u64) -> bool| {
            for key in self.store.keys(subject)? {
                if !number_of(&key).is_some_and(is_finished) {
                    unfinished.push(Write::Delete { subject: subject.to_vec(), key });
                }
            }
            Ok::<_, StoreError>(())
        };
        look(EVENTS, &|first| first <= head)?;
        look(STAGED, &|last| last <= head)?;
        look(PARTS, &|last| Some(last) == saved)?;
        if !unfinished.is_empty() {
            tracing::warn!(writes = unfinished.len(), "rolling back an unfinished unit of work");
            self.commit_in_parts(unfinished, self.batch_bytes_max)?;
        }
        self.unstage()
    }

    /// Finishes a commit that was too large for one batch, by moving its rows from the staging area
    /// to their final keys.
    fn unstage(&self) -> Result<(), StoreError> {
        let mut writes = Vec::new();
        for key in self.store.keys(STAGED)? {
            let staged = self.store.get(STAGED, &key)?;
            writes.extend(staged.and_then(|staged| self.staged_write(&staged)));
            writes.push(Write::Delete { subject: STAGED.to_vec(), key });
        }
        self.commit_in_parts(writes, self.batch_bytes_max)
    }

    /// Deletes the customer rows after they have been migrated to the customer database.
    pub(crate) fn delete_accounts(&self) -> Result<(), StoreError> {
        let keys = self.store.keys(ACCOUNTS)?.into_iter();
        let rows = keys.map(|key| Write::Delete { subject: ACCOUNTS.to_vec(), key });
        self.commit_in_parts(rows, self.batch_bytes_max)
    }

    /// Commits writes in order, split into batches of at most `bytes_max` bytes.
    fn commit_in_parts(
        &self,
        writes: impl IntoIterator<Item = Write>,
        bytes_max: usize,
    ) -> Result<(), StoreError> {
        let (mut part, mut bytes) = (Vec::new(), 0);
        for write in writes {
            let more = size(&write);
            if bytes + more > bytes_max && !part.is_empty() {
                self.store.commit(&part)?;
                part.clear();
                bytes = 0;
            }
            bytes += more;
            part.push(write);
        }
        if !part.is_empty() {
            self.store.commit(&part)?;
        }
        Ok(())
    }

    /// Makes older copies detectable even if they are restored over the same files.
    fn renew_marker(&self) {
        if self.has_grown.swap(false, Ordering::AcqRel)
            && restore_detection::is_copy(self.store.dir()).is_ok_and(|it| !it)
            && let Err(error) = restore_detection::mark(self.store.dir())
        {
            tracing::warn!(%error, "cannot mark the journal as the original");
        }
    }

    fn moved_cursors(&self) -> MutexGuard<'_, BTreeMap<PublicKey, Cursor>> {
        self.moved_cursors.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn commit_cursors(&self, moved: &mut BTreeMap<PublicKey, Cursor>) -> Result<(), StoreError> {
        self.commit_in_parts(std::mem::take(moved).iter().map(cursor_write), BACKGROUND_BYTES_MAX)
    }

    fn staged_write(&self, staged: &[u8]) -> Option<Write> {
        match staged.split_first()? {
            (&STAGED_ACCOUNT, account) => {
                let (customer, row) = account.split_at_checked(size_of::<CustomerId>())?;
                Some(put(ACCOUNTS, customer.to_vec(), row.to_vec()))
            }
            _ => self.record_write(staged),
        }
    }

    fn record_write(&self, record: &[u8]) -> Option<Write> {
        let (subject, key) = record_location(&Key::of_encoded(&self.network, record)?);
        Some(Write::Put { subject, key, value: record.to_vec() })
    }

    fn snapshot_meta(&self) -> Result<Option<SnapshotMeta>, StoreError> {
        let saved = self.store.get(SNAPSHOT, SNAPSHOT)?;
        Ok(saved.and_then(|saved| codec::decode(&saved, saved.len()).ok()))
    }

    fn missing(&self, number: u64) -> StoreError {
        StoreError::Missing { number, place: self.store.dir().display().to_string() }
    }

    fn decode(&self, number: u64, bytes: Option<&[u8]>) -> Result<Event, StoreError> {
        let place = || self.store.dir().display().to_string();
        let event = Event::decode(bytes.ok_or_else(|| self.missing(number))?);
        let event = event.map_err(|error| StoreError::Event { number, place: place(), error })?;
        if event.number == number { Ok(event) } else { Err(self.missing(number)) }
    }

    /// Merges the small chunks that start at events `first..=last`. Committing payments one at a
    /// time creates many of them.
    fn join_chunks(&self, first: u64, last: u64) -> Result<(), StoreError> {
        let current: Vec<u64> = read(&self.chunks).range(first..=last).copied().collect();
        let mut joined: Option<(u64, Vec<u8>, Vec<u64>)> = None;
        for (at, first) in current.iter().enumerate() {
            let next = current.get(at + 1).copied().unwrap_or(last + 1);
            if next - first >= JOINED_EVENTS_MAX {
                // Skip large chunks: merging gains little, and skipping avoids rereading most of
                // the data.
                self.replace_chunks(joined.take())?;
                continue;
            }
            let chunk = self.store.get(EVENTS, &first.to_be_bytes())?.unwrap_or_default();
            match &mut joined {
                Some((_, bytes, others)) if bytes.len() + chunk.len() <= CHUNK_BYTES_MAX => {
                    bytes.extend_from_slice(&chunk);
                    others.push(*first);
                }
                _ => {
                    self.replace_chunks(joined.take())?;
                    joined = Some((*first, chunk, Vec::new()));
                }
            }
        }
        self.replace_chunks(joined)
    }

    /// Atomically replaces consecutive chunks with their merged form.
    fn replace_chunks(&self, joined: Option<(u64, Vec<u8>, Vec<u64>)>) -> Result<(), StoreError> {
        let Some((first, bytes, others)) = joined.filter(|(_, _, others)| !others.is_empty())
        else {
            return Ok(());
        };
        let key = |first: u64| first.to_be_bytes().to_vec();
        let delete = |first: &u64| Write::Delete { subject: EVENTS.to_vec(), key: key(*first) };
        let mut writes = vec![put(EVENTS, key(first), bytes)];
        writes.extend(others.iter().map(delete));
        // Block readers until the store and the in-memory chunk index agree again.
        let mut chunks = write(&self.chunks);
        self.store.commit(&writes)?;
        for first in &others {
            chunks.remove(first);
        }
        Ok(())
    }
}

impl JournalStore for Embedded {
    fn snapshot(&self) -> Result<Option<Snapshot>, StoreError> {
        let Some(SnapshotMeta { last, parts }) = self.snapshot_meta()? else { return Ok(None) };
        let mut bytes = Vec::with_capacity(parts as usize * VALUE_BYTES_MAX);
        for part in 0..parts {
            let part = self.store.get(PARTS, &part_key(last, part))?;
            bytes.extend(part.ok_or_else(|| self.missing(last))?);
        }
        Ok(Some(Snapshot { last, bytes }))
    }

    fn save(&self, snapshot: &Snapshot) -> Result<(), StoreError> {
        let last = snapshot.last;
        let older = self.snapshot_meta()?.map(|saved| saved.last);
        let parts = snapshot.bytes.chunks(VALUE_BYTES_MAX);
        let saved = SnapshotMeta { last, parts: u32::try_from(parts.len()).unwrap_or(u32::MAX) };
        let parts = (0..).zip(parts);
        let parts = parts.map(|(at, part)| put(PARTS, part_key(last, at), part.to_vec()));
        self.commit_in_parts(parts, BACKGROUND_BYTES_MAX)?;
        self.store.commit(&[put(SNAPSHOT, SNAPSHOT.to_vec(), codec::encode(&saved))])?;
        let is_older =
            |key: &Vec<u8>| older.is_some() && number_of(key) == older && older != Some(last);
        let older = self.store.keys(PARTS)?.into_iter().filter(is_older);
        let older = older.map(|key| Write::Delete { subject: PARTS.to_vec(), key });
        self.commit_in_parts(older, BACKGROUND_BYTES_MAX)?;
        while self.compact()? {}
        Ok(())
    }

    fn compact(&self) -> Result<bool, StoreError> {
        Ok(self.store.compact_if_needed()?)
    }

    fn read(&self, from: u64, visit: &mut dyn FnMut(Event) -> bool) -> Result<(), StoreError> {
        let head = *self.head.lock().unwrap_or_else(PoisonError::into_inner);
        let mut next = from.max(1);
        while next <= head {
            let (first, chunk) = {
                let chunks = read(&self.chunks);
                let first = chunks.range(..=next).next_back().copied();
                let first = first.ok_or_else(|| self.missing(next))?;
                (first, self.store.get(EVENTS, &first.to_be_bytes())?.unwrap_or_default())
            };
            let before = next;
            let skip = usize::try_from(next - first).unwrap_or(usize::MAX);
            for bytes in events_of(&chunk).skip(skip) {
                if !visit(self.decode(next, Some(bytes))?) {
                    return Ok(());
                }
                next += 1;
            }
            if next == before {
                return Err(self.missing(next));
            }
        }
        Ok(())
    }

    fn require_format(&self, format: u16) -> Result<(), StoreError> {
        format::check(format)?;
        Ok(self.store.require_format(format)?)
    }

    fn try_out(&self) -> Result<(), StoreError> {
        self.renew_marker();
        self.store.repair_mirror()
    }

    fn begin(&self, _known: u64) -> Result<Vec<Unit>, StoreError> {
        Ok(Vec::new())
    }

    fn append(&self, unit: &Unit) -> Result<(), StoreError> {
        self.sound()?;
        if unit.is_empty() {
            return Ok(());
        }
        unit.events
            .iter()
            .filter_map(format::raised_by)
            .try_for_each(|it| self.require_format(it))?;
        let mut head = self.head.lock().unwrap_or_else(PoisonError::into_inner);
        let number = unit.events.last().map_or(*head, |event| event.number);
        let chunks = chunks(&unit.events);
        let firsts: Vec<u64> = chunks.iter().map(|(first, _)| *first).collect();
        let events = chunks.into_iter();
        let events = events.map(|(first, bytes)| put(EVENTS, first.to_be_bytes().to_vec(), bytes));
        let head_write = put(HEAD, HEAD_KEY.to_vec(), number.to_be_bytes().to_vec());
        let mut writes: Vec<Write> = events.collect();
        let staged = writes.len();
        writes.extend(unit.records.iter().filter_map(|record| self.record_write(record)));
        writes.extend(unit.accounts.iter().map(account_write));
        let bytes: usize = writes.iter().chain([&head_write]).map(size).sum();
        if bytes <= self.batch_bytes_max {
            writes.push(head_write);
            let mut moved = self.moved_cursors();
            let cursors = Vec::from_iter(moved.iter().map(cursor_write));
            if bytes + cursors.iter().map(size).sum::<usize>() <= self.batch_bytes_max {
                writes.extend(cursors);
                moved.clear();
            }
            self.store.commit(&writes)?;
        } else {
            // The unit of work is too large for one atomic batch. Write records and customer rows
            // to a staging area first, so that a crash before the commit leaves their old values
            // intact.
            let later = writes.split_off(staged);
            writes.extend(later.iter().enumerate().map(|(at, write)| stage(number, at, write)));
            let committed = self.commit_in_parts(writes, self.batch_bytes_max);
            let committed = committed.and_then(|()| self.store.commit(&[head_write]));
            // Report every error as permanent, because a partly written transaction is cleaned up
            // only when the store is reopened.
            committed.and_then(|()| self.unstage()).map_err(|error| match error {
                StoreError::Away { place, error } => StoreError::Refused { place, error },
                error => error,
            })?;
        }
        *head = number;
        self.has_grown.store(true, Ordering::Release);
        write(&self.chunks).extend(firsts);
        Ok(())
    }

    fn archived(&self) -> Result<u64, StoreError> {
        Ok(read(&self.topics).last())
    }

    fn archive(&self, page: &Page) -> Result<(), StoreError> {
        let current = read(&self.topics).clone();
        if page.last() <= current.last() {
            return Ok(());
        }
        let new = page.mentions().into_iter().filter(|(_, number)| *number > current.last());
        let next = current.with_rows(&self.store, new, page.last())?;
        *write(&self.topics) = next.clone();
        current.delete_obsolete_runs(&self.store, &next)?;
        self.join_chunks(page.first(), page.last())
    }

    fn sound(&self) -> Result<(), StoreError> {
        let place = || self.store.dir().display().to_string();
        let sound = self.reads_ok.load(Ordering::Acquire);
        if sound { Ok(()) } else { Err(StoreError::Unread { place: place() }) }
    }

    fn records(&self) -> Result<Vec<Vec<u8>>, StoreError> {
        let mut records = Vec::new();
        for subject in self.store.subjects() {
            let subject = subject?;
            if is_record(&subject) {
                let values = self.store.values(&subject)?.into_iter();
                let place = |key: &Vec<u8>| (key.first().copied(), subject.clone(), key.clone());
                records.extend(values.map(|(key, value)| (place(&key), value)));
            }
        }
        records.sort_unstable();
        Ok(records.into_iter().map(|(_, record)| record).collect())
    }

    fn scan_records(&self, visit: &mut Visit<'_, Vec<u8>>) -> Result<(), StoreError> {
        for subject in self.store.subjects() {
            let subject = subject?;
            if is_record(&subject) {
                self.store.values(&subject)?.into_iter().try_for_each(|(_, item)| visit(item))?;
            }
        }
        Ok(())
    }

    fn scan_standings(
        &self,
        visit: &mut Visit<'_, (PublicKey, RenewalSettings)>,
    ) -> Result<(), StoreError> {
        let mut visited = Ok(());
        self.store.for_each_of(STANDINGS, |author, row| {
            if visited.is_ok() {
                visited = decode_standing_or_skip(author, row).map_or(Ok(()), &mut *visit);
            }
        })?;
        visited
    }

    fn restore_standings(&self, rows: &[(PublicKey, RenewalSettings)]) -> Result<(), StoreError> {
        let mut requests = self.limit_requests.lock().unwrap_or_else(PoisonError::into_inner);
        *requests = None;
        let rows =
            rows.iter().map(|(author, to)| put(STANDINGS, author.0.to_vec(), codec::encode(to)));
        self.commit_in_parts(rows, BACKGROUND_BYTES_MAX)
    }

    fn record(&self, key: &Key) -> Result<Option<Vec<u8>>, StoreError> {
        let (subject, key) = record_location(key);
        Ok(self.store.get(&subject, &key)?)
    }

    fn delete_records(&self, keys: &[Key]) -> Result<bool, StoreError> {
        let places = keys.iter().map(record_location);
        let writes = places.map(|(subject, key)| Write::Delete { subject, key });
        self.commit_in_parts(writes, BACKGROUND_BYTES_MAX).map(|()| true)
    }

    fn holds(&self, key: &Key, item: &[u8]) -> bool {
        matches!(self.record(key), Ok(Some(current)) if current == item)
    }

    fn cursor(&self, payee: &PublicKey) -> Result<Option<Cursor>, StoreError> {
        if let Some(moved) = self.moved_cursors().get(payee) {
            return Ok(Some(moved.clone()));
        }
        Ok(self.store.get(CURSORS, &payee.0)?.and_then(|bytes| Cursor::decode(&bytes)))
    }

    fn move_cursors(&self, moved: &[(PublicKey, Cursor)]) -> Result<(), StoreError> {
        let mut waiting = self.moved_cursors();
        waiting.extend(moved.iter().cloned());
        if waiting.len() > MOVED_CURSORS_MAX { self.commit_cursors(&mut waiting) } else { Ok(()) }
    }

    fn standings(
        &self,
        of: Option<&[PublicKey]>,
    ) -> Result<Vec<(PublicKey, RenewalSettings)>, StoreError> {
        let Some(authors) = of else {
            let rows = self.store.values(STANDINGS)?.into_iter();
            return Ok(rows.filter_map(|(key, row)| decode_standing_or_skip(&key, &row)).collect());
        };
        let mut found = Vec::new();
        for author in authors {
            let row = self.store.get(STANDINGS, &author.0)?;
            found.extend(row.and_then(|row| decode_standing_or_skip(&author.0, &row)));
        }
        Ok(found)
    }

    fn set_standing(
        &self,
        author: &PublicKey,
        from: Option<RenewalSettings>,
        to: RenewalSettings,
    ) -> Result<bool, StoreError> {
        let mut requests = self.limit_requests.lock().unwrap_or_else(PoisonError::into_inner);
        let current = self.store.get(STANDINGS, &author.0)?;
        if current.map(|row| decode_standing(author, &row)).transpose()? != from {
            return Ok(false);
        }
        self.store.commit(&[put(STANDINGS, author.0.to_vec(), codec::encode(&to))])?;
        if let Some(requests) = &mut *requests {
            requests.remove(author);
            requests.extend(to.unanswered().map(|_| *author));
        }
        Ok(true)
    }

    fn standings_after(
        &self,
        after: Option<&PublicKey>,
        only_requests: bool,
        limit: usize,
    ) -> Result<Vec<(PublicKey, RenewalSettings)>, StoreError> {
        if !only_requests {
            let keys = self.store.keys_after(STANDINGS, after.map_or(&[], |it| &it.0), limit)?;
            let keys = keys.into_iter().filter_map(|key| key.try_into().ok().map(PublicKey));
            return self.standings(Some(&Vec::from_iter(keys)));
        }
        let mut requests = self.limit_requests.lock().unwrap_or_else(PoisonError::into_inner);
        if requests.is_none() {
            let mut found = BTreeSet::new();
            self.scan_standings(&mut |(key, standing)| {
                found.extend(standing.unanswered().map(|_| key));
                Ok(())
            })?;
            *requests = Some(found);
        }
        let start = after.map_or(Bound::Unbounded, Bound::Excluded);
        let keys = requests.iter().flat_map(|it| it.range((start, Bound::Unbounded)));
        self.standings(Some(&Vec::from_iter(keys.take(limit).copied())))
    }

    fn account(&self, customer: &CustomerId) -> Result<Option<AccountRow>, StoreError> {
        let row = self.store.get(ACCOUNTS, &customer.0)?;
        row.map(|row| Ok(decode_account(&customer.0, &row)?.1)).transpose()
    }

    fn accounts(&self) -> Result<Vec<(CustomerId, AccountRow)>, StoreError> {
        self.store
            .values(ACCOUNTS)?
            .into_iter()
            .map(|(id, row)| decode_account(&id, &row))
            .collect()
    }
}

fn read<T>(lock: &RwLock<T>) -> RwLockReadGuard<'_, T> {
    lock.read().unwrap_or_else(PoisonError::into_inner)
}

fn write<T>(lock: &RwLock<T>) -> RwLockWriteGuard<'_, T> {
    lock.write().unwrap_or_else(PoisonError::into_inner)
}

/// Returns the subject (namespace) and key under which a signed record is stored.
fn record_location(key: &Key) -> (Vec<u8>, Vec<u8>) {
    let mut subject = vec![RECORD];
    subject.extend(subject_bytes(&key.subject()));
    (subject, key.within())
}

fn is_record(subject: &[u8]) -> bool {
    // A signed record's namespace is `r` followed by a 2-byte bank number or a 34-byte device ID.
    // The length check excludes other namespaces that start with `r`.
    subject.first() == Some(&RECORD) && matches!(subject.len(), 3 | 35)
}

fn put(subject: &[u8], key: Vec<u8>, value: Vec<u8>) -> Write {
    Write::Put { subject: subject.to_vec(), key, value }
}

fn account_write((customer, row): &(CustomerId, AccountRow)) -> Write {
    put(ACCOUNTS, customer.0.to_vec(), codec::encode(row))
}

fn cursor_write((payee, cursor): (&PublicKey, &Cursor)) -> Write {
    put(CURSORS, payee.0.to_vec(), cursor.encode())
}

fn part_key(last: u64, part: u32) -> Vec<u8> {
    [&last.to_be_bytes()[..], &part.to_be_bytes()].concat()
}

fn stage(number: u64, at: usize, write: &Write) -> Write {
    let mut key = number.to_be_bytes().to_vec();
    key.extend((at as u64).to_be_bytes());
    match write {
        Write::Put { subject, key: customer, value } if subject == ACCOUNTS => {
            put(STAGED, key, [&[STAGED_ACCOUNT], &customer[..], value].concat())
        }
        Write::Put { value, .. } => put(STAGED, key, value.clone()),
        Write::Delete { .. } => Write::Delete { subject: STAGED.to_vec(), key },
    }
}

pub(crate) fn size(write: &Write) -> usize {
    WRITE_OVERHEAD_BYTES
        + match write {
            Write::Put { value, .. } => value.len(),
            Write::Delete { .. } => 0,
        }
}

pub(crate) fn number_of(bytes: &[u8]) -> Option<u64> {
    bytes.first_chunk().map(|bytes| u64::from_be_bytes(*bytes))
}

#[cfg(test)]
mod tests;
