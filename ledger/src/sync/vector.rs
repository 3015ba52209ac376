//! Compact lists (have-vectors) of the records that a node stores for one author, about 30 bytes
//! each, and the requests for missing records (wants) that answer them.
//!
//! A vector lists the versions and short hashes (tags) of the author's records, the sequence
//! numbers of its stored entries, and a tag for the last entry of each contiguous run. Entries are
//! hash-chained, so that tag covers the whole run. Tags are keyed per link, so a collision lasts
//! for one connection only. Record tags are short because they only need to distinguish records
//! that a bank signed under the same version.

use super::wire::{Reader, encode_author_tag, encode_bitmap};
use crate::codec::DecodeError;
use crate::record::entry::Class;
use alloc::vec::Vec;

/// A list of the records that the sender stores for one author, from which the peer works out what
/// to send and request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Vector {
    /// The author's short id in this session.
    pub(super) author: u64,
    /// The records that the sender stores for the author, or `None` if it does not know the author.
    pub(super) held: Option<AuthorInventory>,
}

/// A summary of the records and entries that a peer holds for one author.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct AuthorInventory {
    pub(super) serials: Serials,
    /// The version and hash of the bank's latest settlement outcomes for the author: signing
    /// certificate number, checkpoint number, short hash.
    pub(super) checkpoint: Option<(u16, u32, u16)>,
    /// A short hash of the author's freeze, if any.
    pub(super) freeze: Option<u16>,
    pub(super) proven: bool,
    pub(super) money: Option<Run>,
    pub(super) documents: Option<Run>,
}

/// Which of an author's grants are stored: the enrolment grant (which only certifies its key), and
/// a bitmap of spending grants over the 64 serial numbers up to the highest.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Serials {
    pub(super) enrolled: bool,
    /// The highest serial number among the stored spending grants.
    pub(super) top: u16,
    /// Bit n is set if the grant with serial number `top` − n is stored.
    pub(super) bitmap: u64,
    /// A 16-bit hash of all the grants' ids.
    pub(super) tag: u16,
}

/// The sequence numbers of the stored entries of one author's log, as a bitmap. A node stores a
/// span of at most 64 numbers per log.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Run {
    /// The lowest sequence number held.
    pub(super) base: u32,
    /// Bit n is set if `base` + n is held. Bit 0 is always set.
    pub(super) bitmap: u64,
    /// A short hash of the last entry in each stretch of consecutive set bits, in ascending order.
    pub(super) tags: Vec<u32>,
}

/// A request for those of an author's records that the peer has listed as stored, and that are
/// missing locally.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Want {
    /// Identifies the author, by its index among those whose records the peer listed in its last
    /// turn.
    pub(super) index: u16,
    pub(super) checkpoint: bool,
    pub(super) freeze: bool,
    pub(super) proof: bool,
    pub(super) enrolment: bool,
    /// Requests all grants.
    pub(super) grants: bool,
    /// The requested grants, as a subset of the bitmap in which the peer listed its grants
    /// (`Serials::bitmap`).
    pub(super) serials: u64,
    /// The requested payment entries, as a subset of the bitmap in which the peer listed their
    /// sequence numbers (`Run::bitmap`).
    pub(super) money: u64,
    pub(super) documents: u64,
}

/// Returns the index of the highest bit in each stretch of set bits, in ascending order.
fn stretch_ends(bitmap: u64) -> impl Iterator<Item = u32> {
    let last = bitmap & !(bitmap >> 1);
    (0..64).filter(move |bit| last >> bit & 1 == 1)
}

impl Run {
    /// Builds the bitmap of stored log entries from ascending pairs of sequence number and short
    /// hash. Numbers 64 or more above the first are skipped. Returns `None` if the input is empty.
    pub(super) fn of(held: impl Iterator<Item = (u32, u32)>) -> Option<Self> {
        let mut run: Option<(Self, u32)> = None;
        for (sequence, tag) in held {
            let (run, last) = run.get_or_insert((Self { base: sequence, ..Self::default() }, tag));
            let Some(bit) = sequence.checked_sub(run.base).filter(|bit| *bit < 64) else {
                continue;
            };
            if bit == 0 {
                run.bitmap |= 1;
                continue;
            }
            // If two entries share a sequence number, list only the first. The peer may then send
            // the second again.
            if run.bitmap >> bit & 1 == 1 {
                continue;
            }
            if run.bitmap >> (bit - 1) & 1 == 0 {
                run.tags.push(*last);
            }
            run.bitmap |= 1 << bit;
            *last = tag;
        }
        run.map(|(mut run, last)| {
            run.tags.push(last);
            run
        })
    }

    /// Returns whether the log entry with this sequence number is listed as stored.
    pub(super) fn holds(&self, sequence: u32) -> bool {
        let bit = sequence.checked_sub(self.base);
        bit.is_some_and(|bit| bit < 64 && self.bitmap >> bit & 1 == 1)
    }

    /// Returns the bitmap with only the bits of the first and last stored log entries set.
    pub(super) fn first_and_last(&self) -> u64 {
        self.bitmap.checked_ilog2().map_or(0, |last| 1 | 1 << last)
    }

    /// Returns the bit index and sequence number of each entry held.
    pub(super) fn sequences(&self) -> impl Iterator<Item = (u32, u32)> {
        let of = |bit| self.base.checked_add(bit).map(|sequence| (bit, sequence));
        (0..64).filter(|bit| self.bitmap >> bit & 1 == 1).filter_map(of)
    }

    /// Returns the short hash of the entry at `sequence`, if it ends a stretch of consecutive
    /// entries.
    pub(super) fn tag(&self, sequence: u32) -> Option<u32> {
        let bit = sequence.checked_sub(self.base)?;
        let at = stretch_ends(self.bitmap).position(|end| end == bit)?;
        self.tags.get(at).copied()
    }
}

fn encode_run(run: &Run, bytes: &mut Vec<u8>) {
    bytes.extend_from_slice(&run.base.to_le_bytes());
    encode_bitmap(run.bitmap, bytes);
    run.tags.iter().for_each(|tag| bytes.extend_from_slice(&tag.to_le_bytes()));
}

/// Decodes a bitmap, and rejects an empty one.
fn decode_nonempty_bitmap(reader: &mut Reader<'_>) -> Result<u64, DecodeError> {
    reader
        .bitmap()
        .and_then(|bits| if bits == 0 { Err(DecodeError::NotCanonical) } else { Ok(bits) })
}

fn decode_run(reader: &mut Reader<'_>) -> Result<Run, DecodeError> {
    let (base, bitmap) = (reader.u32()?, decode_nonempty_bitmap(reader)?);
    if bitmap & 1 == 0 || base.checked_add(63 - bitmap.leading_zeros()).is_none() {
        return Err(DecodeError::NotCanonical);
    }
    let tags = stretch_ends(bitmap).map(|_| reader.u32()).collect::<Result<_, _>>()?;
    Ok(Run { base, bitmap, tags })
}

fn flags(bits: impl IntoIterator<Item = bool>) -> u8 {
    bits.into_iter().enumerate().fold(0, |flags, (at, set)| flags | u8::from(set) << at)
}

impl Vector {
    pub(super) fn encode_to(&self, bytes: &mut Vec<u8>) {
        encode_author_tag(self.author, bytes);
        let Some(held) = &self.held else { return bytes.push(0) };
        bytes.push(flags([
            true,
            held.serials.enrolled,
            held.checkpoint.is_some(),
            held.freeze.is_some(),
            held.proven,
            held.money.is_some(),
            held.documents.is_some(),
        ]));
        let Serials { top, bitmap, tag, .. } = held.serials;
        [tag, top].iter().for_each(|two| bytes.extend_from_slice(&two.to_le_bytes()));
        encode_bitmap(bitmap, bytes);
        if let Some((certificate, number, tag)) = held.checkpoint {
            bytes.extend_from_slice(&certificate.to_le_bytes());
            bytes.extend_from_slice(&number.to_le_bytes());
            bytes.extend_from_slice(&tag.to_le_bytes());
        }
        held.freeze.iter().for_each(|tag| bytes.extend_from_slice(&tag.to_le_bytes()));
        held.money.iter().chain(&held.documents).for_each(|run| encode_run(run, bytes));
    }

    pub(super) fn decode_from(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let (author, flags) = (reader.author()?, reader.u8()?);
        let flag = |at: u8| flags >> at & 1 == 1;
        if flags > 0x7f || flags != 0 && !flag(0) {
            return Err(DecodeError::NotCanonical);
        }
        if flags == 0 {
            return Ok(Self { author, held: None });
        }
        let (tag, top, bitmap) = (reader.u16()?, reader.u16()?, reader.bitmap()?);
        if bitmap & 1 == 0 && (top, bitmap) != (0, 0) {
            return Err(DecodeError::NotCanonical);
        }
        let serials = Serials { enrolled: flag(1), top, bitmap, tag };
        let checkpoint = match flag(2) {
            true => Some((reader.u16()?, reader.u32()?, reader.u16()?)),
            false => None,
        };
        let freeze = flag(3).then(|| reader.u16()).transpose()?;
        let money = flag(5).then(|| decode_run(reader)).transpose()?;
        let documents = flag(6).then(|| decode_run(reader)).transpose()?;
        let held =
            AuthorInventory { serials, checkpoint, freeze, proven: flag(4), money, documents };
        Ok(Self { author, held: Some(held) })
    }
}

impl Want {
    /// Returns whether nothing is requested.
    pub(super) fn is_empty(&self) -> bool {
        *self == Self { index: self.index, ..Self::default() }
    }

    pub(super) fn encode_to(&self, bytes: &mut Vec<u8>) {
        bytes.extend_from_slice(&self.index.to_le_bytes());
        bytes.push(flags([
            self.checkpoint,
            self.freeze,
            self.proof,
            self.enrolment,
            self.serials != 0,
            self.money != 0,
            self.documents != 0,
            self.grants,
        ]));
        let bitmaps = [self.serials, self.money, self.documents];
        for bitmap in bitmaps.into_iter().filter(|bitmap| *bitmap != 0) {
            encode_bitmap(bitmap, bytes);
        }
    }

    pub(super) fn decode_from(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let (index, flags) = (reader.u16()?, reader.u8()?);
        let flag = |at: u8| flags >> at & 1 == 1;
        if flags == 0 {
            return Err(DecodeError::NotCanonical);
        }
        let mut bitmap = |at| if flag(at) { decode_nonempty_bitmap(reader) } else { Ok(0) };
        let (serials, money, documents) = (bitmap(4)?, bitmap(5)?, bitmap(6)?);
        Ok(Self {
            index,
            checkpoint: flag(0),
            freeze: flag(1),
            proof: flag(2),
            enrolment: flag(3),
            grants: flag(7),
            serials,
            money,
            documents,
        })
    }
}

impl AuthorInventory {
    pub(super) fn run(&self, class: Class) -> Option<&Run> {
        match class {
            Class::Money => self.money.as_ref(),
            Class::Document => self.documents.as_ref(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn consecutive_log_entries_are_summarised_by_their_last_hash() {
        let run = Run::of([(5, 50), (6, 60), (9, 90), (9, 91), (70, 1)].into_iter()).unwrap();
        assert_eq!(run, Run { base: 5, bitmap: 0b10011, tags: alloc::vec![60, 90] });
        assert_eq!([5, 6, 7, 9].map(|at| run.tag(at)), [None, Some(60), None, Some(90)]);
        assert!(run.holds(5) && !run.holds(7) && !run.holds(4) && !run.holds(70));
        assert_eq!(run.sequences().map(|(_, at)| at).collect::<Vec<_>>(), [5, 6, 9]);
        assert_eq!(Run::of(core::iter::empty()), None);
        let full = Run::of((0..64).map(|at| (at, at))).unwrap();
        assert_eq!((full.bitmap, full.tags.len()), (u64::MAX, 1));
        let holes = Run::of((0..32).map(|at| (2 * at, at))).unwrap();
        assert_eq!(holes.tags.len(), 32);
    }

    fn vectors() -> Vec<Vector> {
        let held = AuthorInventory {
            serials: Serials { enrolled: true, top: 300, bitmap: 5, tag: 9 },
            checkpoint: Some((1, 70_000, 8)),
            freeze: Some(7),
            proven: false,
            money: Run::of([(7, 1), (8, 2)].into_iter()),
            documents: Run::of([(0, 3), (63, 4)].into_iter()),
        };
        alloc::vec![
            Vector { author: 1 << 39, held: None },
            Vector { author: 3, held: Some(held) },
            Vector { author: 4, held: Some(AuthorInventory::default()) },
        ]
    }

    #[test]
    fn record_lists_and_requests_have_one_valid_encoding() {
        let mut bytes = Vec::new();
        vectors().iter().for_each(|one| one.encode_to(&mut bytes));
        assert_eq!(Reader(&bytes).rest(Vector::decode_from), Ok(vectors()));
        for flags in [0x80, 2, 0xff] {
            assert!(
                Vector::decode_from(&mut Reader(&[1, 0, 0, 0, 0, flags, 0, 0, 0, 0, 0])).is_err()
            );
        }
        let wants = [
            Want { index: 3, checkpoint: true, ..Want::default() },
            Want { index: 700, serials: 9, money: 1 << 40, documents: 1, ..Want::default() },
        ];
        let mut bytes = Vec::new();
        wants.iter().for_each(|one| one.encode_to(&mut bytes));
        assert_eq!(Reader(&bytes).rest(Want::decode_from), Ok(wants.to_vec()));
        assert!(Want::decode_from(&mut Reader(&[0, 0, 0])).is_err(), "nothing wanted");
        assert!(Want::decode_from(&mut Reader(&[0, 0, 0x20, 2, 1, 0])).is_err(), "bitmap too long");
        assert!(Want::decode_from(&mut Reader(&[0, 0, 0x10, 0])).is_err(), "empty serials");
    }
}
