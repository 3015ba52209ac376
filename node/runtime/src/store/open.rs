//! Store startup and crash recovery: takes the lock, checks that all segments exist and validates
//! the index. An unacknowledged torn tail is truncated and reported; any other damage is an error.
//! Index replay is in `replay.rs`, and recovery of damaged stores in `salvage.rs`.

use std::collections::BTreeSet;
use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::{self, Read, Seek, Write as _};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt, PermissionsExt};
use std::panic::resume_unwind;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, RwLock};
use std::thread;
use std::time::Duration;

use rustix::fs::{FlockOperation, flock};
use rustix::io::Errno;

use super::barrier::{Barrier, BarrierError, sync_directory};
use super::codec::{FORMAT, Header, Record};
use super::error::{Failure, OpenError};
use super::index::{Meta, SegmentUsage};
use super::limits::{SEGMENT_BYTES_MAX, SEGMENT_BYTES_MIN};
use super::memtable::Index;
use super::replay::{IndexCheck, Segments, corrupt, index_failed, initial_meta, replay, validate};
use super::salvage::salvage;
use super::segment::{Segment, Step, fresh_key, list_segments, segment_path};
use super::{Store, StoreOptions, Writer};

/// Number of attempts to open a locked store, which take one second in total.
const LOCK_ATTEMPTS: u32 = 50;
const LOCK_PAUSE: Duration = Duration::from_millis(20);

/// Summary of the recovery that [`Store::open`] performed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpenReport {
    /// Whether a new, empty store was created.
    pub created: bool,
    /// The recovery that the index needed.
    pub index: IndexState,
    /// Bytes truncated from the newest segment, belonging to a batch that was never acknowledged.
    pub torn_bytes: u64,
    /// Unreadable regions, at most 1,000. Filled only in salvage mode.
    pub damage: Vec<Damage>,
}

/// The recovery that the index needed when the store was opened.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum IndexState {
    /// The index was up to date.
    Fresh,
    /// The index lacked the newest batches, which were replayed from the segments.
    Replayed {
        /// Number of batches replayed.
        batches: u64,
    },
    /// The index was rebuilt from the segments.
    Rebuilt {
        /// Why the old index was unusable.
        reason: &'static str,
    },
}

/// An unreadable region of a segment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Damage {
    /// The segment file.
    pub path: PathBuf,
    /// Byte offset of the damage; 0 if the whole file is missing or unreadable.
    pub offset: u64,
    /// Length of the unreadable region, in bytes.
    pub bytes: u64,
}

pub(super) fn open(dir: &Path, options: StoreOptions) -> Result<(Store, OpenReport), OpenError> {
    if !(SEGMENT_BYTES_MIN..=SEGMENT_BYTES_MAX).contains(&options.segment_bytes) {
        return Err(OpenError::Option {
            option: "segment_bytes",
            min: SEGMENT_BYTES_MIN,
            max: SEGMENT_BYTES_MAX,
        });
    }
    ensure_private_directory(dir, options.barrier)?;
    let lock = take_lock(dir)?;
    let segments_dir = dir.join("segments");
    ensure_private_directory(&segments_dir, options.barrier)?;
    if options.salvage {
        salvage(dir, &segments_dir, options, lock)
    } else {
        open_strict(dir, segments_dir, options, lock)
    }
}

/// Creates an owner-only directory, or restricts the permissions of an existing one.
fn ensure_private_directory(dir: &Path, barrier: Barrier) -> Result<(), OpenError> {
    let parents = dir.ancestors().skip(1);
    let missing = parents
        .clone()
        .take_while(|parent| !parent.as_os_str().is_empty() && !parent.exists())
        .count();
    DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(dir)
        .map_err(Failure::at("create", dir))?;
    let mode = fs::metadata(dir).map_err(Failure::at("read", dir))?.permissions().mode();
    if mode & 0o077 != 0 {
        fs::set_permissions(dir, fs::Permissions::from_mode(0o700))
            .map_err(Failure::at("set permissions of", dir))?;
    }
    if barrier == Barrier::Full {
        sync_directory(dir)?;
        // Fsync every ancestor that may have gained a new entry.
        for parent in parents.take(missing + 1) {
            sync_directory(parent)?;
        }
    }
    Ok(())
}

/// Takes the store's exclusive file lock. The kernel releases it when the file is closed, even
/// after a crash.
fn take_lock(dir: &Path) -> Result<File, OpenError> {
    let path = dir.join("lock");
    let mut file = OpenOptions::new()
        .read(true)
        .write(true)
        .create(true)
        .truncate(false)
        .mode(0o600)
        .open(&path)
        .map_err(Failure::at("open", &path))?;
    let mut attempts = 0;
    // `File::try_lock` is unsupported on Android (rust-lang/rust#148325).
    while let Err(error) = flock(&file, FlockOperation::NonBlockingLockExclusive) {
        match error {
            // Retry: the holder may be about to exit, and a child process being spawned briefly
            // inherits all open files.
            Errno::WOULDBLOCK if attempts < LOCK_ATTEMPTS => {
                attempts += 1;
                thread::sleep(LOCK_PAUSE);
            }
            Errno::WOULDBLOCK => {
                let mut pid = String::new();
                let readable = file.read_to_string(&mut pid).is_ok();
                let known = readable && pid.trim().parse::<u32>().is_ok();
                let pid = if known { pid.trim().to_owned() } else { "unknown".to_owned() };
                return Err(OpenError::Locked { dir: dir.to_path_buf(), pid });
            }
            error => return Err(Failure::at("lock", &path)(error.into()).into()),
        }
    }
    let pid = format!("{}\n", std::process::id());
    file.set_len(0)
        .and_then(|()| file.rewind())
        .and_then(|()| file.write_all(pid.as_bytes()))
        .map_err(Failure::at("write", &path))?;
    Ok(file)
}

fn open_strict(
    dir: &Path,
    segments_dir: PathBuf,
    options: StoreOptions,
    lock: File,
) -> Result<(Store, OpenReport), OpenError> {
    remove_directory(&dir.join("salvage-index"))?;
    let index_dir = dir.join("index");
    let existed = index_dir.exists();
    let mut segments = Segments::new();
    for id in list_segments(&segments_dir, true)? {
        segments.insert(id, Arc::new(Segment::open(&segments_dir, id, true)?));
    }
    // Scan the newest segment while the index opens: both are slow, and they are independent.
    let (index, walked) = thread::scope(|scope| {
        let walking = segments.values().next_back().map(|head| scope.spawn(|| walk_head(head)));
        let index = open_index(&index_dir, &options, existed);
        let walked = walking.map(|it| it.join().unwrap_or_else(|panic| resume_unwind(panic)));
        (index, walked.transpose())
    });
    let ((mut index, mut meta, mut reason), walked) = (index?, walked?);
    let missing = |id| OpenError::Missing { path: segment_path(&segments_dir, id) };
    let newest = segments.keys().next_back();
    if let Some(meta) = meta.filter(|meta| newest.is_none_or(|newest| meta.segment > *newest)) {
        return Err(missing(meta.segment));
    }
    let created = segments.is_empty();
    if created {
        let header = Header {
            format: FORMAT,
            id: 1,
            first_sequence: 0,
            key: fresh_key()?,
            older: Vec::new(),
        };
        let first = Segment::create(&segments_dir, header, options.barrier)?;
        segments.insert(first.id(), Arc::new(first));
    }
    let Some(head) = segments.values().next_back().cloned() else { return Err(missing(1)) };
    let end = match walked {
        Some(walked) => recover_head(&head, walked, meta.as_ref(), &options)?,
        None => HeadEnd {
            torn_bytes: 0,
            next_sequence: head.header.first_sequence,
            retired: BTreeSet::new(),
        },
    };
    let mut required: BTreeSet<u64> = head.header.older.iter().copied().collect();
    required.retain(|id| !end.retired.contains(id));
    if let Some(id) = required.iter().find(|id| !segments.contains_key(id)) {
        return Err(missing(*id));
    }
    required.insert(head.id());
    // Delete retired segments whose removal was interrupted by a crash.
    let leftover: Vec<u64> = segments.keys().copied().filter(|id| !required.contains(id)).collect();
    for segment in leftover.iter().filter_map(|id| segments.remove(id)) {
        segment.remove(&segments_dir, options.barrier)?;
    }

    let mut sums = SegmentUsage::default();
    if let Some(found) = &meta {
        match validate(index.pages(), found, &segments)
            .map_err(|error| index_failed(&index_dir, error))?
        {
            IndexCheck::Valid(found) => sums = found,
            IndexCheck::NeedsRebuild(why) => (meta, reason) = (None, why),
            IndexCheck::SegmentTruncated(path, offset) => {
                return Err(OpenError::Corrupt {
                    path,
                    offset,
                    what: "acknowledged batches are missing from its end",
                });
            }
        }
    }
    let mut replayed = None;
    if let Some(found) = meta {
        let mut damage = None;
        let (end_meta, batches) = replay(&index, found, &segments, &mut sums, &mut damage)?;
        if end_meta.next_sequence == end.next_sequence {
            replayed = Some((end_meta, batches));
        } else {
            reason = "it does not belong to these segments";
        }
    }
    let (meta, state) = match replayed {
        Some((meta, 0)) => (meta, IndexState::Fresh),
        Some((meta, batches)) => (meta, IndexState::Replayed { batches }),
        None => {
            drop(index);
            remove_directory(&index_dir)?;
            index = Index::open(sled_config(&options), &index_dir, options.barrier)?;
            sums = SegmentUsage::default();
            let (meta, _) =
                replay(&index, initial_meta(&segments), &segments, &mut sums, &mut None)?;
            (meta, if created { IndexState::Fresh } else { IndexState::Rebuilt { reason } })
        }
    };
    let report =
        OpenReport { created, index: state, torn_bytes: end.torn_bytes, damage: Vec::new() };
    Ok((assemble(dir, segments_dir, options, lock, index, segments, head, meta, sums), report))
}

#[expect(clippy::too_many_arguments, reason = "the parts of a store, put together in one place")]
pub(super) fn assemble(
    dir: &Path,
    segments_dir: PathBuf,
    options: StoreOptions,
    lock: File,
    index: Index,
    segments: Segments,
    head: Arc<Segment>,
    meta: Meta,
    sums: SegmentUsage,
) -> Store {
    let writer = Writer {
        head,
        meta,
        usage: sums,
        poisoned: false,
        compaction: Default::default(),
        index_synced_at: None,
    };
    Store {
        dir: dir.to_path_buf(),
        segments_dir,
        options,
        index,
        segments: RwLock::new(segments),
        writer: Mutex::new(writer),
        _lock: lock,
    }
}

pub(super) fn sled_config(options: &StoreOptions) -> sled::Config {
    sled::Config::new().cache_capacity(options.cache_bytes).mode(sled::Mode::HighThroughput)
}

pub(super) fn remove_directory(dir: &Path) -> Result<(), OpenError> {
    match fs::remove_dir_all(dir) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(Failure::at("remove", dir)(error).into())
        }
        _ => Ok(()),
    }
}

/// Opens the index, recreating it empty if sled cannot read it. Also returns its metadata or, if
/// there is none, the reason to rebuild it.
fn open_index(
    dir: &Path,
    options: &StoreOptions,
    existed: bool,
) -> Result<(Index, Option<Meta>, &'static str), OpenError> {
    // sled may panic on a damaged index. Where that aborts the process (the Android app), the marker
    // survives and prevents a crash loop. It is best effort: a full disk must not prevent opening.
    let marker = dir.with_extension("opening");
    if marker.exists() {
        remove_directory(dir)?;
    } else if cfg!(panic = "abort") {
        drop(File::create(&marker));
    }
    let loaded = Index::open(sled_config(options), dir, options.barrier).and_then(|index| {
        let meta = Meta::load(index.pages());
        let meta = meta.map_err(|source| BarrierError::Sled { path: dir.to_path_buf(), source })?;
        Ok((index, meta))
    });
    drop(fs::remove_file(marker));
    match loaded {
        Ok((index, Some(meta))) => Ok((index, Some(meta), "")),
        Ok((index, None)) => {
            Ok((index, None, if existed { "it holds no summary" } else { "it was missing" }))
        }
        Err(error) if rebuild_would_fail(&error) => Err(error.into()),
        Err(_) => {
            remove_directory(dir)?;
            Ok((
                Index::open(sled_config(options), dir, options.barrier)?,
                None,
                "sled could not read it",
            ))
        }
    }
}

/// Returns whether rebuilding the index would fail with the same error.
fn rebuild_would_fail(error: &BarrierError) -> bool {
    let (BarrierError::Access { source, .. }
    | BarrierError::Sled { source: sled::Error::Io(source), .. }) = error
    else {
        return false;
    };
    matches!(
        source.kind(),
        io::ErrorKind::StorageFull
            | io::ErrorKind::QuotaExceeded
            | io::ErrorKind::PermissionDenied
            | io::ErrorKind::ReadOnlyFilesystem
            | io::ErrorKind::WouldBlock
    )
}

/// Result of scanning the newest segment.
struct HeadWalk {
    /// Byte offset at which the last intact batch ends.
    end: u64,
    next_sequence: u64,
    retired: BTreeSet<u64>,
    /// Whether invalid data follows the last intact batch.
    broken: bool,
    /// Whether a later batch starts after the invalid data.
    has_later_batch: bool,
}

/// Scans all frames of the newest segment.
fn walk_head(head: &Segment) -> Result<HeadWalk, OpenError> {
    let mut retired = BTreeSet::new();
    let mut walk = head.walk(head.start(), head.header.first_sequence);
    let broken = loop {
        match walk.step()? {
            Step::End => break false,
            Step::Broken => break true,
            Step::Frame(frame) => {
                let visit = |_, record: Record<'_>| -> Result<(), Failure> {
                    retired.extend(record.retired());
                    Ok(())
                };
                if !frame.records(visit)? {
                    return Err(corrupt(head, walk.offset, "a record of a whole batch"));
                }
            }
        }
    };
    let (end, next_sequence) = (walk.offset, walk.sequence);
    let goes_on = broken && walk.resynchronise()?;
    Ok(HeadWalk { end, next_sequence, retired, broken, has_later_batch: goes_on })
}

/// State of the newest segment after recovery, including the segments that it retires.
struct HeadEnd {
    torn_bytes: u64,
    next_sequence: u64,
    retired: BTreeSet<u64>,
}

/// Truncates a torn batch at the end of the newest segment. Batches are written one at a time, so
/// it was never acknowledged, unless the index includes it or a later batch follows. Those cases
/// are reported as corruption.
fn recover_head(
    head: &Segment,
    walked: HeadWalk,
    meta: Option<&Meta>,
    options: &StoreOptions,
) -> Result<HeadEnd, OpenError> {
    let HeadWalk { end, next_sequence, retired, broken, has_later_batch: goes_on } = walked;
    let acknowledged = meta.filter(|meta| meta.segment == head.id()).map_or(0, |meta| meta.offset);
    let mut torn_bytes = 0;
    if broken {
        if acknowledged > end || goes_on {
            return Err(corrupt(head, end, "an acknowledged batch"));
        }
        torn_bytes = head.length() - end;
        head.truncate(end, options.barrier)?;
    } else if acknowledged > end {
        return Err(corrupt(head, end, "acknowledged batches are missing from its end"));
    }
    Ok(HeadEnd { torn_bytes, next_sequence, retired })
}
