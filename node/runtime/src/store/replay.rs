//! Index validation and replay from the segments. `open.rs` has already dealt with torn tails and
//! missing segments; `salvage.rs` handles damaged stores.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::barrier::BarrierError;
use super::codec::{Kind, Record};
use super::error::OpenError;
use super::index::{self, Draft, IndexError, Location, Meta, SegmentUsage};
use super::limits::{FINDINGS_MAX, REPLAY_PAGES_MAX};
use super::memtable::Index;
use super::open::Damage;
use super::segment::{Segment, Step};

pub(super) type Segments = BTreeMap<u64, Arc<Segment>>;

/// Result of validating the whole index.
pub(super) enum IndexCheck {
    Valid(SegmentUsage),
    NeedsRebuild(&'static str),
    /// The index points past the end of a segment.
    SegmentTruncated(PathBuf, u64),
}

/// Validates the whole index: page checksums, their sum, and that every location lies within an
/// existing segment.
pub(super) fn validate(
    db: &sled::Db,
    meta: &Meta,
    segments: &Segments,
) -> Result<IndexCheck, IndexError> {
    let (mut sums, mut items) = (SegmentUsage::default(), 0u64);
    let (mut absent, mut beyond) = (!segments.contains_key(&meta.segment), None);
    let look = index::each_item_pipelined(db, |subject, key, item| {
        let bytes = item.bytes(subject, key);
        *sums.used.entry(item.segment).or_default() += bytes;
        match item.deleted {
            Some(_) => sums.delete_bytes += bytes,
            None => items += 1,
        }
        match segments.get(&item.segment) {
            Some(segment) if item.offset.saturating_add(bytes) > segment.length() => {
                beyond = Some((segment.path.clone(), segment.length()));
            }
            Some(_) => {}
            None => absent = true,
        }
    });
    let fingerprint = match look {
        Ok(fingerprint) => fingerprint,
        Err(IndexError::Damaged) => return Ok(IndexCheck::NeedsRebuild("a page of it is damaged")),
        Err(error) => return Err(error),
    };
    Ok(match beyond {
        _ if fingerprint != meta.fingerprint || items != meta.items => {
            IndexCheck::NeedsRebuild("pages of it are missing")
        }
        _ if absent => IndexCheck::NeedsRebuild("it is older than the segments"),
        Some((path, offset)) => IndexCheck::SegmentTruncated(path, offset),
        None => IndexCheck::Valid(sums),
    })
}

/// Returns the metadata of an empty index, positioned at the start of the first segment.
pub(super) fn initial_meta(segments: &Segments) -> Meta {
    let first = segments.values().next();
    Meta {
        segment: first.map_or(0, |segment| segment.id()),
        offset: first.map_or(0, |segment| segment.start()),
        next_sequence: first.map_or(0, |segment| segment.header.first_sequence),
        items: 0,
        fingerprint: 0,
    }
}

/// Replays batches from position `meta` to the end of the newest segment, and fsyncs the index. If
/// `damage` is `Some` (salvage mode), unreadable regions are skipped and listed there; otherwise
/// they are an error.
pub(super) fn replay(
    index: &Index,
    mut meta: Meta,
    segments: &Segments,
    sums: &mut SegmentUsage,
    damage: &mut Option<Vec<Damage>>,
) -> Result<(Meta, u64), OpenError> {
    let failed = |error| index_failed(index.dir(), error);
    let mut draft = Draft::new(index.pages());
    let mut batches = 0;
    for segment in segments.range(meta.segment..).map(|(_, segment)| segment) {
        if segment.id() != meta.segment {
            let expected = meta.next_sequence;
            let adjacent = segment.id() == meta.segment + 1;
            let stated = segment.header.first_sequence;
            if (stated < expected || adjacent && stated != expected) && damage.is_none() {
                let previous = segments.get(&meta.segment).unwrap_or(segment);
                return Err(corrupt(
                    previous,
                    previous.length(),
                    "acknowledged batches are missing from its end",
                ));
            }
            meta = Meta {
                segment: segment.id(),
                offset: segment.start(),
                next_sequence: stated,
                ..meta
            };
        }
        let mut walk = segment.walk(meta.offset, meta.next_sequence);
        loop {
            let at = walk.offset;
            match walk.step()? {
                Step::End => break,
                Step::Frame(frame) => {
                    let whole =
                        frame.records(|offset, record| apply(&mut draft, segment, offset, record));
                    if !whole.map_err(failed)? {
                        return Err(corrupt(segment, at, "a record of a whole batch"));
                    }
                    batches += 1;
                }
                Step::Broken => {
                    let Some(damage) = damage else {
                        return Err(corrupt(segment, at, "an acknowledged batch"));
                    };
                    for (offset, bytes) in walk.intact_records()? {
                        if let Some(record) = Record::decode(&segment.header.key, offset, &bytes) {
                            apply(&mut draft, segment, offset, record).map_err(failed)?;
                        }
                    }
                    let found = walk.resynchronise()?;
                    let end = if found { walk.offset } else { segment.length() };
                    if damage.len() < FINDINGS_MAX {
                        damage.push(Damage {
                            path: segment.path.clone(),
                            offset: at,
                            bytes: end - at,
                        });
                    }
                    if !found {
                        break;
                    }
                }
            }
            meta.offset = walk.offset;
            meta.next_sequence = walk.sequence;
            if draft.len() >= REPLAY_PAGES_MAX {
                let full = std::mem::replace(&mut draft, Draft::new(index.pages()));
                full.write(&mut meta, sums).map_err(|error| failed(error.into()))?;
            }
        }
    }
    if batches > 0 || draft.len() > 0 || meta.items == 0 {
        draft.write(&mut meta, sums).map_err(|error| failed(error.into()))?;
        index.wait()?;
    }
    Ok((meta, batches))
}

fn apply(
    draft: &mut Draft<'_>,
    segment: &Segment,
    offset: u64,
    record: Record<'_>,
) -> Result<(), IndexError> {
    let Record { kind, subject, key, value } = record;
    let item = match kind {
        Kind::Put => Some(Location::of_value(segment.id(), offset, value.len())),
        // Without an index entry, no segment holds a value, so no tombstone is needed.
        Kind::Delete => draft.get(subject, key)?.map(|old| old.deleted_at(segment.id(), offset)),
        Kind::Retire => return Ok(()),
    };
    draft.set(subject, key, item)
}

pub(super) fn index_failed(dir: &Path, error: IndexError) -> OpenError {
    BarrierError::Sled { path: dir.to_path_buf(), source: error.into() }.into()
}

pub(super) fn corrupt(segment: &Segment, offset: u64, what: &'static str) -> OpenError {
    OpenError::Corrupt { path: segment.path.clone(), offset, what }
}
