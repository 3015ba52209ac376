//! Crash-safe key-value store, mapping (subject, key) to bytes. Append-only, checksummed segment
//! files are the source of truth; sled holds an index that can be rebuilt from them. A batch is
//! acknowledged only after it has been synced to its segment, indexed, and has passed the
//! durability barrier.
//!
//! Values are opaque: expiry and pruning are up to the engine and its driver. The format is in
//! `docs/decisions/0001-store-records-in-segments.md`.

pub mod barrier;
mod check;
mod codec;
mod compact;
mod error;
mod index;
mod limits;
mod memtable;
mod open;
mod read;
mod replay;
mod salvage;
mod segment;

use crate::encryption::Cipher;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock};
use std::time::{Duration, Instant};

pub use barrier::Barrier;
pub use check::{CheckReport, Finding};
pub use compact::CompactReport;
pub use error::{CommitError, OpenError, ReadError};
pub use limits::{
    BATCH_BYTES_MAX, KEY_BYTES_MAX, SEGMENT_BYTES_MAX, SEGMENT_BYTES_MIN, SUBJECT_BYTES_MAX,
    VALUE_BYTES_MAX,
};
pub use open::{Damage, IndexState, OpenReport};

use barrier::BarrierError;
use codec::{
    FRAME_CLOSING_BYTES, FRAME_OPENING_BYTES, FrameBuilder, Header, Kind, Record, record_bytes,
};
use error::Failure;
use index::{IndexError, Location, Meta, SegmentUsage, page_key};
use memtable::{Changes, Index};
use segment::Segment;

/// Maximum attempts of one read that races with compaction. Each retry means that a whole segment
/// was rewritten, so even two are rare. The limit also ends the loop if the index refers to a
/// missing segment.
const READ_ATTEMPTS_MAX: u32 = 16;

/// The longest that a busy store defers the sync of its index.
const INDEX_SYNC_INTERVAL: Duration = Duration::from_secs(30);
/// How far a deferred index may fall behind its segments, which a start after a crash must replay.
const REPLAY_BYTES_MAX: u64 = 8 * 1024 * 1024;
/// The most keys in a deferred index's memtable, which then takes about 5 MB.
const MEMTABLE_KEYS_MAX: usize = 32_768;

/// One change to the store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Write {
    /// Sets a key's value, replacing any previous one.
    Put {
        /// The key's namespace, at most [`SUBJECT_BYTES_MAX`] bytes.
        subject: Vec<u8>,
        /// The key within the subject, at most [`KEY_BYTES_MAX`] bytes.
        key: Vec<u8>,
        /// The value, at most [`VALUE_BYTES_MAX`] bytes.
        value: Vec<u8>,
    },
    /// Removes a key, if it exists.
    Delete {
        /// The key's namespace.
        subject: Vec<u8>,
        /// The key within the subject.
        key: Vec<u8>,
    },
}

impl Write {
    fn parts(&self) -> (Kind, &[u8], &[u8], &[u8]) {
        match self {
            Write::Put { subject, key, value } => (Kind::Put, subject, key, value),
            Write::Delete { subject, key } => (Kind::Delete, subject, key, &[]),
        }
    }
}

/// The key-value pairs of one subject.
pub type Values = Vec<(Vec<u8>, Vec<u8>)>;

/// A stage in committing a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// Nothing has been written yet.
    Begun,
    /// The batch's frame is durable in its segment.
    SegmentDurable,
    /// The index update is in the pages or the memtable, but not yet fsynced.
    IndexWritten,
    /// The batch is fully durable, and the commit is about to return.
    Durable,
}

/// Callback run on the committing thread at each [`Phase`], with the batch's sequence number. It
/// also sees compaction batches, and may block.
pub type Observer = Arc<dyn Fn(u64, Phase) + Send + Sync>;

/// Options for opening a store.
#[derive(Clone)]
pub struct StoreOptions {
    /// Size of sled's cache, in bytes (default 16 MiB).
    pub cache_bytes: u64,
    /// Segment size, in bytes, beyond which a new segment is started (default 64 MiB).
    pub segment_bytes: u64,
    /// Whether writes are fsynced. [`Barrier::Off`] loses data on power loss and is for tests only.
    pub barrier: Barrier,
    /// Opens a damaged store read-only to recover what is readable. Every commit fails with
    /// [`CommitError::Salvage`], and an older value may appear where a newer one was lost. Use it
    /// only to copy data into a new store.
    pub salvage: bool,
    /// [`Store::compact`] rewrites a closed segment with less than this percentage of live data
    /// (default 50).
    pub used_percent_min: u8,
    /// Commit progress callback, for power-loss tests and benchmarks.
    pub observer: Option<Observer>,
    /// Encrypts the values, but not their subjects and keys. A store must always be opened with the
    /// same. What it adds to a value counts towards [`VALUE_BYTES_MAX`].
    pub cipher: Option<Arc<dyn Cipher>>,
}

impl StoreOptions {
    /// Returns the options for a device. A store takes up to two segments beyond twice its live
    /// bytes, and a device has little to store.
    pub fn for_device() -> Self {
        Self { segment_bytes: 4 << 20, ..Self::default() }
    }
}

impl Default for StoreOptions {
    fn default() -> Self {
        StoreOptions {
            cache_bytes: 16 * 1024 * 1024,
            segment_bytes: 64 * 1024 * 1024,
            barrier: Barrier::Full,
            salvage: false,
            used_percent_min: 50,
            observer: None,
            cipher: None,
        }
    }
}

impl fmt::Debug for StoreOptions {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("StoreOptions")
            .field("cache_bytes", &self.cache_bytes)
            .field("segment_bytes", &self.segment_bytes)
            .field("barrier", &self.barrier)
            .field("salvage", &self.salvage)
            .field("used_percent_min", &self.used_percent_min)
            .finish_non_exhaustive()
    }
}

/// Size statistics of a store.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StoreStats {
    /// Number of keys that have a value.
    pub items: u64,
    /// Number of segment files.
    pub segments: u64,
    /// Total size of the segment files, in bytes.
    pub segment_bytes: u64,
    /// Live bytes in the segments: values, and tombstones that still hide an older value.
    pub used_bytes: u64,
    /// Size of sled's files, in bytes.
    pub index_bytes: u64,
    /// Sequence number of the next batch, which is the number of batches ever written, including by
    /// compaction.
    pub next_sequence: u64,
}

/// An open store. One handle per directory, shared by reference between threads; every call blocks.
pub struct Store {
    dir: PathBuf,
    segments_dir: PathBuf,
    options: StoreOptions,
    index: Index,
    segments: RwLock<BTreeMap<u64, Arc<Segment>>>,
    writer: Mutex<Writer>,
    /// Lock file, held while the store is open and released on drop.
    _lock: File,
}

/// Mutable state guarded by the write lock.
struct Writer {
    head: Arc<Segment>,
    meta: Meta,
    /// Like `meta`'s totals, this lacks the changes in the memtable.
    usage: SegmentUsage,
    poisoned: bool,
    compaction: compact::Progress,
    /// When the index was last synced, if its syncs are deferred.
    index_synced_at: Option<Instant>,
}

impl Store {
    /// Opens or creates the store in `dir` (mode 0700, locked to one process). Updates or rebuilds
    /// an index that is missing, damaged or stale, and truncates a final batch that was never
    /// acknowledged.
    pub fn open(dir: &Path, options: StoreOptions) -> Result<(Store, OpenReport), OpenError> {
        open::open(dir, options)
    }

    /// Writes a batch atomically and in order, and returns once it is durable. A crash before then
    /// leaves all of the batch or none. Concurrent reads may see it shortly before the call
    /// returns.
    ///
    /// Any failure other than [`CommitError::Limit`], [`CommitError::Salvage`] and
    /// [`CommitError::Read`] poisons the store: whether the batch was written is then unknown until
    /// the store is reopened.
    pub fn commit(&self, batch: &[Write]) -> Result<(), CommitError> {
        let batch = &*self.encrypt(batch)?;
        let mut bytes = FRAME_OPENING_BYTES + FRAME_CLOSING_BYTES;
        for write in batch {
            let (_, subject, key, value) = write.parts();
            check_limit("subject", subject.len(), SUBJECT_BYTES_MAX)?;
            check_limit("key", key.len(), KEY_BYTES_MAX)?;
            check_limit("value", value.len(), VALUE_BYTES_MAX)?;
            bytes += record_bytes(subject.len(), key.len(), value.len());
        }
        check_limit("batch", bytes, BATCH_BYTES_MAX)?;
        let mut writer = self.writer()?;
        self.append(&mut writer, bytes, |builder, changes, segment| {
            for write in batch {
                let (kind, subject, key, value) = write.parts();
                let (record, at) = (Record { kind, subject, key, value }, page_key(subject, key));
                let item = if kind == Kind::Put {
                    Location::of_value(segment, builder.push(&record), value.len())
                } else {
                    let old = match changes.get(&at) {
                        Some(old) => old.filter(Location::is_live),
                        None => self.index.get(subject, key)?,
                    };
                    let Some(old) = old else { continue };
                    old.deleted_at(segment, builder.push(&record))
                };
                changes.insert(at, Some(item));
            }
            Ok(())
        })
    }

    fn encrypt<'a>(&self, batch: &'a [Write]) -> Result<Cow<'a, [Write]>, CommitError> {
        let Some(cipher) = &self.options.cipher else { return Ok(batch.into()) };
        let mut batch = batch.to_vec();
        for write in &mut batch {
            if let Write::Put { value, .. } = write {
                *value = cipher.encrypt(value).map_err(Failure::at("encrypt for", &self.dir))?;
            }
        }
        Ok(batch.into())
    }

    /// Returns a record's value in the clear, or `None` if it does not decrypt.
    fn value_of<'a>(&self, record: &Record<'a>) -> Option<Cow<'a, [u8]>> {
        match &self.options.cipher {
            Some(cipher) => cipher.decrypt(record.value).map(Cow::Owned),
            None => Some(record.value.into()),
        }
    }

    /// Lets commits sync only their segment, which halves their cost. They are as durable as before,
    /// because opening replays what the index lacks. But after a crash, a last batch that the disk
    /// has damaged looks like one that was never acknowledged, so a wallet must not use this.
    pub fn defer_index_syncs(&self) {
        self.writer.lock().unwrap_or_else(PoisonError::into_inner).index_synced_at =
            Some(Instant::now());
    }

    /// Durably raises the store's format version, so that older programs reject it with
    /// [`OpenError::Format`]. Idempotent; the version never decreases.
    pub fn require_format(&self, format: u16) -> Result<(), CommitError> {
        check_limit("format", format.into(), codec::FORMAT_MAX.into())?;
        let mut writer = self.writer()?;
        if writer.head.header.format >= format {
            return Ok(());
        }
        self.begin_segment_in(format, &mut writer).inspect_err(|_| writer.poisoned = true)
    }

    /// Returns the value of a key, if it has one.
    pub fn get(&self, subject: &[u8], key: &[u8]) -> Result<Option<Vec<u8>>, ReadError> {
        for _ in 0..READ_ATTEMPTS_MAX {
            let item = self.index.get(subject, key).map_err(|error| self.index_error(error))?;
            let Some(item) = &item else { return Ok(None) };
            // Compaction may have moved the record since the index lookup; retry to get its new
            // location.
            let Some(segment) = self.segment(item.segment) else { continue };
            let bytes = segment.read(item.offset, item.bytes(subject, key) as usize)?;
            let record =
                bytes.as_ref().and_then(|bytes| read_item(&segment, (subject, key), item, bytes));
            let Some(value) = record.and_then(|record| self.value_of(&record)) else {
                return Err(ReadError::Corrupt { path: segment.path.clone(), offset: item.offset });
            };
            return Ok(Some(value.into_owned()));
        }
        Err(ReadError::IndexCorrupt { path: self.index.dir().to_path_buf() })
    }

    /// Brings a deferred index's totals up to date, so that [`Store::compact_if_needed`] knows of
    /// all obsolete data. Otherwise it learns of it when the index is next synced.
    pub fn flush_index(&self) -> Result<(), CommitError> {
        self.flush(&mut *self.writer()?)
    }

    /// Returns size statistics.
    pub fn stats(&self) -> Result<StoreStats, ReadError> {
        let writer = self.flushed_writer()?;
        let segments = self.segments.read().unwrap_or_else(PoisonError::into_inner);
        let index_bytes =
            self.index.pages().size_on_disk().map_err(|error| self.index_error(error.into()))?;
        Ok(StoreStats {
            items: writer.meta.items,
            segments: segments.len() as u64,
            segment_bytes: segments.values().map(|segment| segment.length()).sum(),
            used_bytes: writer.usage.used.values().sum(),
            index_bytes,
            next_sequence: writer.meta.next_sequence,
        })
    }

    /// Returns the store's directory.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    fn segment(&self, id: u64) -> Option<Arc<Segment>> {
        self.segments.read().unwrap_or_else(PoisonError::into_inner).get(&id).cloned()
    }

    fn index_error(&self, error: IndexError) -> ReadError {
        let path = self.index.dir().to_path_buf();
        match error {
            IndexError::Damaged => ReadError::IndexCorrupt { path },
            IndexError::Sled(source) => ReadError::Index { path, source },
        }
    }

    /// Takes the write lock. Fails if the store is poisoned or in salvage mode.
    fn writer(&self) -> Result<MutexGuard<'_, Writer>, CommitError> {
        if self.options.salvage {
            return Err(CommitError::Salvage { dir: self.dir.clone() });
        }
        match self.writer.lock() {
            Ok(writer) if !writer.poisoned => Ok(writer),
            _ => Err(CommitError::Poisoned { dir: self.dir.clone() }),
        }
    }

    /// Takes the write lock for a reader that needs the index's pages and totals to be complete.
    fn flushed_writer(&self) -> Result<MutexGuard<'_, Writer>, ReadError> {
        let mut guard = self.writer.lock().unwrap_or_else(PoisonError::into_inner);
        let Writer { meta, usage, poisoned, .. } = &mut *guard;
        let flushed = self.index.flush(meta, usage).inspect_err(|_| *poisoned = true);
        flushed.map(|()| guard).map_err(|error| self.index_error(error))
    }

    /// Appends one frame, filled by `build`, and returns once it is durable. All records are
    /// written through this method.
    fn append(
        &self,
        writer: &mut Writer,
        bytes_max: usize,
        build: impl FnOnce(&mut FrameBuilder, &mut Changes, u64) -> Result<(), IndexError>,
    ) -> Result<(), CommitError> {
        if writer.head.length() > writer.head.start()
            && writer.head.length() + bytes_max as u64 > self.options.segment_bytes
        {
            self.begin_segment(writer).inspect_err(|_| writer.poisoned = true)?;
        }
        let head = Arc::clone(&writer.head);
        let mut builder = FrameBuilder::new(head.header.key, head.length(), bytes_max);
        let mut changes = Changes::new();
        build(&mut builder, &mut changes, head.id()).map_err(|error| self.index_error(error))?;
        if builder.is_empty() {
            // At most, obsolete tombstones leave the index.
            self.index.add(changes);
            return Ok(());
        }
        let sequence = writer.meta.next_sequence;
        // From here on, a failure leaves the disk in an unknown state and poisons the store: a
        // later fsync could succeed even though the kernel discarded this write's pages.
        writer.poisoned = true;
        self.observe(sequence, Phase::Begun);
        head.append(&builder.finish(sequence), self.options.barrier)?;
        self.observe(sequence, Phase::SegmentDurable);
        let next = Meta {
            segment: head.id(),
            offset: head.length(),
            next_sequence: sequence + 1,
            ..writer.meta
        };
        let span = |meta: &Meta| (meta.segment, meta.offset / REPLAY_BYTES_MAX);
        let is_due = self.index.add(changes) > MEMTABLE_KEYS_MAX
            || writer.index_synced_at.is_none_or(|at| at.elapsed() >= INDEX_SYNC_INTERVAL)
            || span(&next) != span(&writer.meta);
        writer.meta = next;
        if is_due {
            self.flush(writer)?;
        }
        self.observe(sequence, Phase::IndexWritten);
        if is_due {
            self.sync_index(writer)?;
        }
        writer.poisoned = false;
        self.observe(sequence, Phase::Durable);
        Ok(())
    }

    /// Moves the memtable to the index's pages, without a sync.
    fn flush(&self, writer: &mut Writer) -> Result<(), CommitError> {
        self.index.flush(&mut writer.meta, &mut writer.usage).map_err(|error| {
            writer.poisoned = true;
            BarrierError::Sled { path: self.index.dir().to_path_buf(), source: error.into() }.into()
        })
    }

    fn sync_index(&self, writer: &mut Writer) -> Result<(), CommitError> {
        self.flush(writer)?;
        self.index.wait().inspect_err(|_| writer.poisoned = true)?;
        writer.index_synced_at = writer.index_synced_at.map(|_| Instant::now());
        Ok(())
    }

    /// Closes the segment file being appended to, and starts a new one.
    fn begin_segment(&self, writer: &mut Writer) -> Result<(), CommitError> {
        self.begin_segment_in(writer.head.header.format, writer)
    }

    fn begin_segment_in(&self, format: u16, writer: &mut Writer) -> Result<(), CommitError> {
        let header = {
            let segments = self.segments.read().unwrap_or_else(PoisonError::into_inner);
            Header {
                format,
                id: writer.head.id() + 1,
                first_sequence: writer.meta.next_sequence,
                key: segment::fresh_key()?,
                older: segments.keys().copied().collect(),
            }
        };
        let segment = Arc::new(Segment::create(&self.segments_dir, header, self.options.barrier)?);
        let mut segments = self.segments.write().unwrap_or_else(PoisonError::into_inner);
        segments.insert(segment.id(), Arc::clone(&segment));
        writer.head = segment;
        Ok(())
    }

    fn observe(&self, sequence: u64, phase: Phase) {
        if let Some(observer) = &self.options.observer {
            observer(sequence, phase);
        }
    }
}

impl Drop for Store {
    fn drop(&mut self) {
        if let Some(mut writer) = self.writer().ok().filter(|it| it.index_synced_at.is_some()) {
            // After a failure, the next start replays the index.
            drop(self.sync_index(&mut writer));
        }
    }
}

impl fmt::Debug for Store {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("Store").field("dir", &self.dir).finish_non_exhaustive()
    }
}

fn check_limit(what: &'static str, bytes: usize, limit: usize) -> Result<(), CommitError> {
    if bytes > limit {
        return Err(CommitError::Limit { what, bytes, limit });
    }
    Ok(())
}

/// Decodes a value's record. Returns `None` unless the checksum, kind, subject and key all match.
fn read_item<'a>(
    segment: &Segment,
    (subject, key): (&[u8], &[u8]),
    item: &Location,
    bytes: &'a [u8],
) -> Option<Record<'a>> {
    let record = Record::decode(&segment.header.key, item.offset, bytes)?;
    (record.kind == Kind::Put && record.subject == subject && record.key == key).then_some(record)
}
