//! Crash-safe key-value store, mapping (subject, key) to bytes. Append-only, checksummed segment
//! files are the source of truth; sled holds an index that can be rebuilt from them. A batch is
//! acknowledged only after it has been synced to its segment, indexed, and has passed the
//! durability barrier.
//!
//! Values are opaque: expiry and pruning are up to the engine and its driver. The format is in
//! `docs/decisions/0001-store-records-in-segments.md`.

pub mod barrier;
mod buffered;
mod check;
mod codec;
mod compact;
mod error;
mod index;
mod limits;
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

use buffered::BufferedSled;
use codec::{
    FRAME_CLOSING_BYTES, FRAME_OPENING_BYTES, FrameBuilder, Header, Kind, Record, record_bytes,
};
use error::Failure;
use index::{Draft, IndexError, Item, Meta};
use segment::Segment;

/// Maximum attempts of one read that races with compaction. Each retry means that a whole segment
/// was rewritten, so even two are rare. The limit also ends the loop if the index refers to a
/// missing segment.
const READ_ATTEMPTS_MAX: u32 = 16;

/// The longest that a busy store defers the sync of its index.
const INDEX_SYNC_INTERVAL: Duration = Duration::from_secs(30);
/// How far a deferred index may fall behind its segments, which a start after a crash must replay.
const REPLAY_BYTES_MAX: u64 = 8 * 1024 * 1024;
const BUFFERED_PAGES_MAX: usize = 4_096;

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
    /// The index update has been applied or buffered, but not yet fsynced.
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
    index: BufferedSled,
    segments: RwLock<BTreeMap<u64, Arc<Segment>>>,
    writer: Mutex<Writer>,
    /// Lock file, held while the store is open and released on drop.
    _lock: File,
}

/// Mutable state guarded by the write lock.
struct Writer {
    head: Arc<Segment>,
    meta: Meta,
    /// Live bytes per segment.
    used: BTreeMap<u64, u64>,
    /// Live bytes that are tombstones, over all segments.
    delete_bytes: u64,
    poisoned: bool,
    compaction: compact::Progress,
    /// When the index was last synced, if its syncs are deferred.
    index_synced_at: Option<Instant>,
    page_cache: index::PageCache,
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
        self.append(&mut writer, bytes, |builder, draft, segment| {
            for write in batch {
                let (kind, subject, key, value) = write.parts();
                let record = Record { kind, subject, key, value };
                if kind == Kind::Put {
                    let offset = builder.push(&record);
                    draft.put(subject, key, segment, offset, value.len())?;
                } else if draft.is_live(subject, key)? {
                    let offset = builder.push(&record);
                    draft.delete(subject, key, segment, offset)?;
                }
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
            let item = index::find_item(&self.index, subject, key);
            let Some(item) = &item.map_err(|error| self.index_error(error))? else {
                return Ok(None);
            };
            if item.deleted.is_some() {
                return Ok(None);
            }
            // Compaction may have moved the record since the index lookup; retry to get its new
            // location.
            let Some(segment) = self.segment(item.segment) else { continue };
            let bytes = segment.read(item.offset, index::item_bytes(subject, item) as usize)?;
            let record = bytes.as_ref().and_then(|bytes| read_item(&segment, subject, item, bytes));
            let Some(value) = record.and_then(|record| self.value_of(&record)) else {
                return Err(ReadError::Corrupt { path: segment.path.clone(), offset: item.offset });
            };
            return Ok(Some(value.into_owned()));
        }
        Err(ReadError::IndexCorrupt { path: self.index.dir().to_path_buf() })
    }

    /// Returns a subject's live keys in ascending order.
    pub fn keys(&self, subject: &[u8]) -> Result<Vec<Vec<u8>>, ReadError> {
        let mut keys = Vec::new();
        for page in index::pages(&self.index, Some(subject)) {
            let (_, page, _) = page.map_err(|error| self.index_error(error))?;
            keys.extend(
                page.items.into_iter().filter(|item| item.deleted.is_none()).map(|item| item.key),
            );
        }
        Ok(keys)
    }

    /// Returns the subjects that have a live key, ordered by length and then by content.
    pub fn subjects(&self) -> impl Iterator<Item = Result<Vec<u8>, ReadError>> + '_ {
        let mut last: Option<Vec<u8>> = None;
        index::pages(&self.index, None).filter_map(move |page| {
            let (page_key, page, _) = match page {
                Ok(page) => page,
                Err(error) => return Some(Err(self.index_error(error))),
            };
            let subject = index::page_subject(&page_key)?;
            let live = page.items.iter().any(|item| item.deleted.is_none());
            if !live || last.as_deref() == Some(subject) {
                return None;
            }
            last = Some(subject.to_vec());
            last.clone().map(Ok)
        })
    }

    /// Returns size statistics.
    pub fn stats(&self) -> Result<StoreStats, ReadError> {
        let writer = self.writer.lock().unwrap_or_else(PoisonError::into_inner);
        let segments = self.segments.read().unwrap_or_else(PoisonError::into_inner);
        let index_bytes =
            self.index.written().size_on_disk().map_err(|error| self.index_error(error.into()))?;
        Ok(StoreStats {
            items: writer.meta.items,
            segments: segments.len() as u64,
            segment_bytes: segments.values().map(|segment| segment.length()).sum(),
            used_bytes: writer.used.values().sum(),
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

    /// Appends one frame, filled by `build`, and returns once it is durable. All records are
    /// written through this method.
    fn append(
        &self,
        writer: &mut Writer,
        bytes_max: usize,
        build: impl FnOnce(&mut FrameBuilder, &mut Draft<'_>, u64) -> Result<(), IndexError>,
    ) -> Result<(), CommitError> {
        if writer.head.length() > writer.head.start()
            && writer.head.length() + bytes_max as u64 > self.options.segment_bytes
        {
            self.begin_segment(writer).inspect_err(|_| writer.poisoned = true)?;
        }
        let head = Arc::clone(&writer.head);
        let mut builder = FrameBuilder::new(head.header.key, head.length(), bytes_max);
        let mut draft = Draft::new(&self.index);
        draft.cache = std::mem::take(&mut writer.page_cache);
        build(&mut builder, &mut draft, head.id()).map_err(|error| self.index_error(error))?;
        if builder.is_empty() && !draft.is_changed() {
            return Ok(());
        }
        let sequence = writer.meta.next_sequence;
        // From here on, a failure leaves the disk in an unknown state and poisons the store: a
        // later fsync could succeed even though the kernel discarded this write's pages.
        writer.poisoned = true;
        if builder.is_empty() {
            // No frame to write: the only change is the removal of obsolete tombstones from the
            // index.
            self.write_index(writer, draft, writer.meta, sequence)?;
            writer.poisoned = false;
            return Ok(());
        }
        self.observe(sequence, Phase::Begun);
        head.append(&builder.finish(sequence), self.options.barrier)?;
        self.observe(sequence, Phase::SegmentDurable);
        let next = Meta {
            segment: head.id(),
            offset: head.length(),
            next_sequence: sequence + 1,
            ..writer.meta
        };
        self.write_index(writer, draft, next, sequence)?;
        writer.poisoned = false;
        self.observe(sequence, Phase::Durable);
        Ok(())
    }

    /// Applies the draft's index changes, fsyncs them when due, and updates the usage counters.
    fn write_index(
        &self,
        writer: &mut Writer,
        mut draft: Draft<'_>,
        meta: Meta,
        sequence: u64,
    ) -> Result<(), CommitError> {
        let (batch, meta) = draft.finish(meta);
        let buffered = self.index.apply(batch);
        let span = |meta: &Meta| (meta.segment, meta.offset / REPLAY_BYTES_MAX);
        let is_due = writer.index_synced_at.is_none_or(|at| at.elapsed() >= INDEX_SYNC_INTERVAL)
            || span(&meta) != span(&writer.meta)
            || buffered > BUFFERED_PAGES_MAX;
        if is_due {
            self.index.write()?;
        }
        self.observe(sequence, Phase::IndexWritten);
        if is_due {
            self.sync_index(writer)?;
        }
        (writer.meta, writer.page_cache) = (meta, draft.cache);
        writer.delete_bytes = writer.delete_bytes.saturating_add_signed(draft.deletes_delta);
        for (segment, delta) in draft.used_delta {
            let used = writer.used.entry(segment).or_default();
            *used = used.saturating_add_signed(delta);
        }
        Ok(())
    }

    fn sync_index(&self, writer: &mut Writer) -> Result<(), CommitError> {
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
        if self.writer.get_mut().is_ok_and(|it| it.index_synced_at.is_some() && !it.poisoned) {
            // After a failure, the next start replays the index.
            drop(self.index.wait());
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

/// Decodes an index item's record. Returns `None` unless the checksum, kind, subject and key all
/// match.
fn read_item<'a>(
    segment: &Segment,
    subject: &[u8],
    item: &Item,
    bytes: &'a [u8],
) -> Option<Record<'a>> {
    let record = Record::decode(&segment.header.key, item.offset, bytes)?;
    let kind = if item.deleted.is_some() { Kind::Delete } else { Kind::Put };
    (record.kind == kind && record.subject == subject && record.key == item.key).then_some(record)
}
