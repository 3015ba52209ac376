//! Compaction: rewrites mostly obsolete segments to bound disk usage after pruning. Live records
//! are copied to the newest segment in ordinary batches. A segment file is deleted only once the
//! batch that retires it is durable. The driver decides when to compact.

use crate::disk::free_bytes;
use std::ops::Bound;
use std::sync::{Arc, PoisonError};

use super::codec::{FRAME_CLOSING_BYTES, FRAME_OPENING_BYTES, Kind, Record, record_bytes};
use super::error::ReadError;
use super::index::{self, Draft, Location, PAGE_PREFIX, page_key};
use super::memtable::Changes;
use super::segment::{Segment, Step};
use super::{CommitError, Store, Writer};

/// Bytes of a segment read per compaction step. Commits may run between steps.
const STEP_BYTES: u64 = 1024 * 1024;

/// Result of a call to [`Store::compact`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CompactReport {
    /// Segment bytes read.
    pub read_bytes: u64,
    /// Total size of the segments removed, in bytes.
    pub freed_bytes: u64,
    /// Whether the budget ran out with work remaining; if so, call again.
    pub more: bool,
}

/// Compaction state between calls. Kept only in memory: after a restart, a half-copied segment is
/// rescanned and the records that were already moved are skipped.
#[derive(Debug, Default)]
pub(super) struct Progress {
    /// Segment ID, offset and sequence number of the next frame to process.
    cursor: Option<(u64, u64, u64)>,
    /// Whether obsolete tombstones have been removed from the index since compaction last deleted a
    /// segment.
    swept: bool,
}

struct LiveRecord {
    item: Location,
    kind: Kind,
    subject: Vec<u8>,
    key: Vec<u8>,
    value: Vec<u8>,
}

impl Writer {
    fn needs_sweep(&self) -> bool {
        !self.compaction.swept
            && self.usage.delete_bytes > self.usage.used.values().sum::<u64>() / 8
    }
}

impl Store {
    /// Rewrites sparse segments until none remain or about `budget_bytes` have been read (at least
    /// one 1 MiB step). Other threads can commit between steps. Errors are the same as for a
    /// commit.
    pub fn compact(&self, budget_bytes: u64) -> Result<CompactReport, CommitError> {
        let mut report = CompactReport::default();
        loop {
            let mut writer = self.writer()?;
            if writer.compaction.cursor.is_none() {
                self.flush(&mut writer)?;
            }
            let Some(cursor) = writer.compaction.cursor.or_else(|| self.choose_segment(&writer))
            else {
                if self.sweep_deletes(&mut writer)? {
                    continue;
                }
                return Ok(report);
            };
            if report.read_bytes >= budget_bytes.max(1) {
                report.more = true;
                return Ok(report);
            }
            self.compact_step(&mut writer, cursor, &mut report)?;
        }
    }

    /// Does one step of compaction, if one is needed and the disk has room for a segment's live
    /// records. Returns whether more is needed. Call it at start-up and whenever writes pause.
    pub fn compact_if_needed(&self) -> Result<bool, CommitError> {
        let is_needed = {
            let writer = self.writer()?;
            writer.compaction.cursor.is_some()
                || writer.needs_sweep()
                || self.choose_segment(&writer).is_some()
        };
        let has_room = || free_bytes(&self.dir).is_none_or(|it| it > self.options.segment_bytes);
        Ok(is_needed && has_room() && self.compact(0)?.more)
    }

    /// Picks the next segment to rewrite, and returns a cursor at its start.
    fn choose_segment(&self, writer: &Writer) -> Option<(u64, u64, u64)> {
        let segments = self.segments.read().unwrap_or_else(PoisonError::into_inner);
        let closed = || segments.values().filter(|segment| segment.id() != writer.head.id());
        let per_mille =
            |segment: &Segment| writer.usage.of(segment.id()) * 1000 / segment.length().max(1);
        let wanted = u64::from(self.options.used_percent_min.min(100)) * 10;
        let sparse = closed()
            .map(|segment| (per_mille(segment), segment))
            .filter(|(share, _)| *share < wanted)
            .min_by_key(|(share, segment)| (*share, segment.id()));
        let total: u64 = segments.values().map(|segment| segment.length()).sum();
        let chosen = match sparse {
            Some((_, segment)) => Some(segment),
            // A tombstone is kept while an older segment may contain the deleted value. When
            // tombstones pile up, rewrite the oldest segment even if it is dense, which frees the
            // tombstones that depend on it.
            None if writer.usage.delete_bytes > self.options.segment_bytes.max(total / 4) => {
                closed().next()
            }
            None => None,
        };
        chosen.map(|segment| (segment.id(), segment.start(), segment.header.first_sequence))
    }

    fn compact_step(
        &self,
        writer: &mut Writer,
        (id, offset, sequence): (u64, u64, u64),
        report: &mut CompactReport,
    ) -> Result<(), CommitError> {
        let Some(segment) = self.segment(id) else {
            writer.compaction.cursor = None;
            return Ok(());
        };
        let corrupt =
            |offset| CommitError::Read(ReadError::Corrupt { path: segment.path.clone(), offset });
        let mut copies: Vec<LiveRecord> = Vec::new();
        let mut obsolete = Changes::new();
        // The bytes that this step copies or drops.
        let mut moved = 0;
        let (mut walk, mut pages) =
            (segment.walk(offset, sequence), Draft::new(self.index.pages()));
        let mut at_end = writer.usage.of(id) == 0;
        while !at_end && walk.offset - offset < STEP_BYTES {
            let from = walk.offset;
            match walk.step()? {
                Step::End => at_end = true,
                Step::Broken => return Err(corrupt(from)),
                Step::Frame(frame) => {
                    let whole = frame.records(|at, record| {
                        let Record { kind, subject, key, value } = record;
                        let name = page_key(subject, key);
                        // The segment was closed before the last flush, so a change is newer.
                        if kind == Kind::Retire || self.index.memtable().contains_key(&name) {
                            return Ok(());
                        }
                        let found = pages.get(subject, key).map_err(|it| self.index_error(it))?;
                        let Some(item) = found.filter(|it| (it.segment, it.offset) == (id, at))
                        else {
                            return Ok(());
                        };
                        moved += item.bytes(subject, key);
                        if self.is_obsolete(&item, id) {
                            obsolete.insert(name, None);
                        } else {
                            let (subject, key, value) = (subject.into(), key.into(), value.into());
                            copies.push(LiveRecord { item, kind, subject, key, value });
                        }
                        Ok::<_, CommitError>(())
                    })?;
                    if !whole {
                        return Err(corrupt(from));
                    }
                }
            }
        }
        report.read_bytes += walk.offset - offset;
        let next = (id, walk.offset, walk.sequence);
        let bytes: usize = copies
            .iter()
            .map(|copy| record_bytes(copy.subject.len(), copy.key.len(), copy.value.len()))
            .sum();
        let bytes_max = bytes + record_bytes(0, 0, 8) + FRAME_OPENING_BYTES + FRAME_CLOSING_BYTES;
        if at_end {
            self.flush(writer)?;
        }
        // Retire the segment only if the index agrees that it has no other live data.
        let is_retired = at_end && writer.usage.of(id) == moved;
        self.append(writer, bytes_max, |builder, changes, segment| {
            *changes = obsolete;
            for LiveRecord { item, kind, subject, key, value } in &copies {
                let offset = builder.push(&Record { kind: *kind, subject, key, value });
                changes.insert(page_key(subject, key), Some(Location { segment, offset, ..*item }));
            }
            if is_retired {
                builder.push(&Record {
                    kind: Kind::Retire,
                    subject: &[],
                    key: &[],
                    value: &id.to_le_bytes(),
                });
            }
            Ok(())
        })?;
        if !at_end {
            writer.compaction.cursor = Some(next);
            return Ok(());
        }
        writer.compaction.cursor = None;
        if !is_retired {
            return Err(CommitError::Read(ReadError::IndexCorrupt {
                path: self.index.dir().to_path_buf(),
            }));
        }
        report.freed_bytes += segment.length();
        self.drop_segment(writer, &segment)
    }

    /// Returns whether `item` is a tombstone that hides no value outside segment `except`.
    fn is_obsolete(&self, item: &Location, except: u64) -> bool {
        item.deleted.is_some_and(|last| !self.has_segment_in(item.first, last, except))
    }

    /// Returns whether a segment other than `except` exists in `first..=last`.
    fn has_segment_in(&self, first: u64, last: u64, except: u64) -> bool {
        let segments = self.segments.read().unwrap_or_else(PoisonError::into_inner);
        first <= last
            && segments
                .range((Bound::Included(first), Bound::Included(last)))
                .any(|(id, _)| *id != except)
    }

    /// Deletes a segment whose `Retire` record is durable.
    fn drop_segment(&self, writer: &mut Writer, segment: &Arc<Segment>) -> Result<(), CommitError> {
        // An index that still named the segment would have to be rebuilt.
        self.sync_index(writer)?;
        writer.usage.used.remove(&segment.id());
        writer.compaction.swept = false;
        self.segments.write().unwrap_or_else(PoisonError::into_inner).remove(&segment.id());
        segment
            .remove(&self.segments_dir, self.options.barrier)
            .inspect_err(|_| writer.poisoned = true)?;
        Ok(())
    }

    /// Removes tombstones that no longer hide any value from the index. Runs only if there are
    /// many, and a segment has been retired since the last sweep. Scans the whole index. Returns
    /// `true` if more segments may now be worth rewriting.
    fn sweep_deletes(&self, writer: &mut Writer) -> Result<bool, CommitError> {
        if !writer.needs_sweep() {
            return Ok(false);
        }
        let mut obsolete = Changes::new();
        let swept = index::each_item(self.index.pages(), &[PAGE_PREFIX], |subject, key, item| {
            if self.is_obsolete(&item, u64::MAX) {
                obsolete.insert(page_key(subject, key), None);
            }
        });
        swept.map_err(|error| self.index_error(error))?;
        let changed = self.index.add(obsolete) > 0;
        writer.compaction.swept = true;
        Ok(changed)
    }
}
