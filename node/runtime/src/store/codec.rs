//! Segment file encoding: headers, frames, records and their keyed checksums
//! (docs/decisions/0001-store-records-in-segments.md). File I/O is in `segment.rs`.

use super::limits::{
    FRAME_BODY_BYTES_MAX, KEY_BYTES_MAX, SEGMENTS_MAX, SUBJECT_BYTES_MAX, VALUE_BYTES_MAX,
};

/// Format version of a new store.
pub(super) const FORMAT: u16 = 1;
/// Highest readable format version. All versions share the layout of format 1; higher numbers only
/// lock out older programs.
pub(super) const FORMAT_MAX: u16 = 14;
const MAGIC: &[u8; 8] = b"hundiseg";
const FRAME_MAGIC: &[u8; 4] = b"hfrm";
/// Header size in bytes, excluding the list of older segments and the checksum.
pub(super) const HEADER_FIXED_BYTES: usize = 64;
const HEADER_TAG_BYTES: usize = 16;
pub(super) const FRAME_OPENING_BYTES: usize = 24;
pub(super) const FRAME_CLOSING_BYTES: usize = 16;
const RECORD_OPENING_BYTES: usize = 7;
const RECORD_TAG_BYTES: usize = 8;

/// Key for one segment's checksums. It is random, so that a peer cannot craft a value that looks
/// like a valid frame.
pub(super) type TagKey = [u8; 32];

fn tag<const N: usize>(key: &TagKey, domain: u8, offset: u64, parts: &[&[u8]]) -> [u8; N] {
    let mut hasher = blake3::Hasher::new_keyed(key);
    hasher.update(&[domain]);
    hasher.update(&offset.to_le_bytes());
    for part in parts {
        hasher.update(part);
    }
    let mut out = [0; N];
    out.copy_from_slice(&hasher.finalize().as_bytes()[..N]);
    out
}

fn u16_at(bytes: &[u8], at: usize) -> Option<u16> {
    Some(u16::from_le_bytes(bytes.get(at..at + 2)?.try_into().ok()?))
}

fn u32_at(bytes: &[u8], at: usize) -> Option<u32> {
    Some(u32::from_le_bytes(bytes.get(at..at + 4)?.try_into().ok()?))
}

fn u64_at(bytes: &[u8], at: usize) -> Option<u64> {
    Some(u64::from_le_bytes(bytes.get(at..at + 8)?.try_into().ok()?))
}

/// Header of a segment file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Header {
    pub(super) format: u16,
    pub(super) id: u64,
    /// Sequence number of the segment's first batch.
    pub(super) first_sequence: u64,
    pub(super) key: TagKey,
    /// IDs of the segments in use when this one was created, ascending. Each must exist unless
    /// compaction has since removed it.
    pub(super) older: Vec<u64>,
}

/// Error decoding a segment header.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum HeaderError {
    Format(u16),
    Damaged,
}

impl Header {
    pub(super) fn encode(&self) -> Vec<u8> {
        let mut out = Vec::with_capacity(Header::bytes_for(self.older.len()));
        out.extend_from_slice(MAGIC);
        out.extend_from_slice(&self.format.to_le_bytes());
        out.extend_from_slice(&[0; 2]);
        out.extend_from_slice(&(self.older.len() as u32).to_le_bytes());
        out.extend_from_slice(&self.id.to_le_bytes());
        out.extend_from_slice(&self.first_sequence.to_le_bytes());
        out.extend_from_slice(&self.key);
        for id in &self.older {
            out.extend_from_slice(&id.to_le_bytes());
        }
        let tag: [u8; HEADER_TAG_BYTES] = tag(&self.key, b'h', 0, &[&out]);
        out.extend_from_slice(&tag);
        out
    }

    fn bytes_for(older: usize) -> usize {
        HEADER_FIXED_BYTES + older * 8 + HEADER_TAG_BYTES
    }

    /// Returns the header's total length in bytes, given its fixed-size part.
    pub(super) fn length(fixed: &[u8]) -> Result<usize, HeaderError> {
        if fixed.get(..8) != Some(MAGIC) {
            return Err(HeaderError::Damaged);
        }
        let format = u16_at(fixed, 8).ok_or(HeaderError::Damaged)?;
        if !(FORMAT..=FORMAT_MAX).contains(&format) {
            return Err(HeaderError::Format(format));
        }
        let older = u32_at(fixed, 12).ok_or(HeaderError::Damaged)?;
        if older > SEGMENTS_MAX {
            return Err(HeaderError::Damaged);
        }
        Ok(Header::bytes_for(older as usize))
    }

    pub(super) fn decode(bytes: &[u8]) -> Result<Header, HeaderError> {
        if bytes.len() != Header::length(bytes)? {
            return Err(HeaderError::Damaged);
        }
        let decoded = (|| {
            let header = Header {
                format: u16_at(bytes, 8)?,
                id: u64_at(bytes, 16)?,
                first_sequence: u64_at(bytes, 24)?,
                key: bytes.get(32..64)?.try_into().ok()?,
                older: bytes[HEADER_FIXED_BYTES..bytes.len() - HEADER_TAG_BYTES]
                    .as_chunks::<8>()
                    .0
                    .iter()
                    .map(|chunk| u64_at(chunk, 0))
                    .collect::<Option<_>>()?,
            };
            (header.encode() == bytes).then_some(header)
        })();
        decoded.ok_or(HeaderError::Damaged)
    }
}

/// Header of a frame, which holds one batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct FrameHeader {
    pub(super) body_bytes: usize,
    pub(super) sequence: u64,
}

impl FrameHeader {
    pub(super) fn frame_bytes(self) -> usize {
        FRAME_OPENING_BYTES + self.body_bytes + FRAME_CLOSING_BYTES
    }

    /// Decodes the frame header at `offset`. Returns `None` if its checksum is wrong.
    pub(super) fn decode(key: &TagKey, offset: u64, bytes: &[u8]) -> Option<FrameHeader> {
        if bytes.get(..4)? != FRAME_MAGIC {
            return None;
        }
        let expected: [u8; 8] = tag(key, b'o', offset, &[bytes.get(..16)?]);
        let body_bytes = u32_at(bytes, 4)? as usize;
        if bytes.get(16..24)? != expected || body_bytes > FRAME_BODY_BYTES_MAX {
            return None;
        }
        Some(FrameHeader { body_bytes, sequence: u64_at(bytes, 8)? })
    }
}

/// Verifies the closing checksum of the frame at `offset`, which also serves as its commit marker.
pub(super) fn verify_frame(key: &TagKey, offset: u64, frame: &[u8]) -> bool {
    let Some(split) = frame.len().checked_sub(FRAME_CLOSING_BYTES) else { return false };
    let expected: [u8; FRAME_CLOSING_BYTES] = tag(key, b'c', offset, &[&frame[..split]]);
    frame[split..] == expected
}

/// Returns the position of the next frame magic number at or after `from`.
pub(super) fn find_frame_magic(bytes: &[u8], from: usize) -> Option<usize> {
    let tail = bytes.get(from..)?;
    tail.windows(FRAME_MAGIC.len()).position(|window| window == FRAME_MAGIC).map(|at| from + at)
}

/// The type of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Put,
    Delete,
    /// The segment named in the value is no longer part of the store.
    Retire,
}

/// One record, as stored in a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Record<'a> {
    pub(super) kind: Kind,
    pub(super) subject: &'a [u8],
    pub(super) key: &'a [u8],
    pub(super) value: &'a [u8],
}

/// Returns a record's encoded size in bytes, given the lengths of its parts.
pub(super) fn record_bytes(subject: usize, key: usize, value: usize) -> usize {
    RECORD_OPENING_BYTES + subject + key + value + RECORD_TAG_BYTES
}

impl<'a> Record<'a> {
    pub(super) fn bytes(&self) -> usize {
        record_bytes(self.subject.len(), self.key.len(), self.value.len())
    }

    /// Returns the segment ID if this is a `Retire` record.
    pub(super) fn retired(&self) -> Option<u64> {
        (self.kind == Kind::Retire).then(|| u64_at(self.value, 0)).flatten()
    }

    /// Decodes the record at the start of `bytes`, read from `offset` in the segment. Returns
    /// `None` if its checksum is wrong.
    pub(super) fn decode(tag_key: &TagKey, offset: u64, bytes: &'a [u8]) -> Option<Record<'a>> {
        let kind = match bytes.first()? {
            1 => Kind::Put,
            2 => Kind::Delete,
            3 => Kind::Retire,
            _ => return None,
        };
        let (subject, key) = (usize::from(*bytes.get(1)?), usize::from(*bytes.get(2)?));
        let value = u32_at(bytes, 3)? as usize;
        if subject > SUBJECT_BYTES_MAX || key > KEY_BYTES_MAX || value > VALUE_BYTES_MAX {
            return None;
        }
        let (key_at, value_at) =
            (RECORD_OPENING_BYTES + subject, RECORD_OPENING_BYTES + subject + key);
        let tag_at = value_at + value;
        let expected: [u8; RECORD_TAG_BYTES] = tag(tag_key, b'r', offset, &[bytes.get(..tag_at)?]);
        if bytes.get(tag_at..tag_at + RECORD_TAG_BYTES)? != expected {
            return None;
        }
        let (subject, key) = (&bytes[RECORD_OPENING_BYTES..key_at], &bytes[key_at..value_at]);
        Some(Record { kind, subject, key, value: &bytes[value_at..tag_at] })
    }
}

/// Builds one frame for a known offset in a segment.
pub(super) struct FrameBuilder {
    key: TagKey,
    offset: u64,
    bytes: Vec<u8>,
}

impl FrameBuilder {
    /// Starts a frame with capacity for `bytes_max` bytes.
    pub(super) fn new(key: TagKey, offset: u64, bytes_max: usize) -> FrameBuilder {
        let mut bytes = Vec::with_capacity(bytes_max);
        bytes.resize(FRAME_OPENING_BYTES, 0);
        FrameBuilder { key, offset, bytes }
    }

    /// Appends a record and returns its offset in the segment. The lengths were checked by the caller.
    pub(super) fn push(&mut self, record: &Record<'_>) -> u64 {
        let (start, offset) = (self.bytes.len(), self.offset + self.bytes.len() as u64);
        let kind = match record.kind {
            Kind::Put => 1,
            Kind::Delete => 2,
            Kind::Retire => 3,
        };
        self.bytes.extend_from_slice(&[kind, record.subject.len() as u8, record.key.len() as u8]);
        self.bytes.extend_from_slice(&(record.value.len() as u32).to_le_bytes());
        self.bytes.extend_from_slice(record.subject);
        self.bytes.extend_from_slice(record.key);
        self.bytes.extend_from_slice(record.value);
        let tag: [u8; RECORD_TAG_BYTES] = tag(&self.key, b'r', offset, &[&self.bytes[start..]]);
        self.bytes.extend_from_slice(&tag);
        offset
    }

    pub(super) fn is_empty(&self) -> bool {
        self.bytes.len() == FRAME_OPENING_BYTES
    }

    /// Fills in the frame's header and checksums, and returns the bytes to append.
    pub(super) fn finish(mut self, sequence: u64) -> Vec<u8> {
        let body_bytes = (self.bytes.len() - FRAME_OPENING_BYTES) as u32;
        self.bytes[..4].copy_from_slice(FRAME_MAGIC);
        self.bytes[4..8].copy_from_slice(&body_bytes.to_le_bytes());
        self.bytes[8..16].copy_from_slice(&sequence.to_le_bytes());
        let opening: [u8; 8] = tag(&self.key, b'o', self.offset, &[&self.bytes[..16]]);
        self.bytes[16..24].copy_from_slice(&opening);
        let closing: [u8; FRAME_CLOSING_BYTES] = tag(&self.key, b'c', self.offset, &[&self.bytes]);
        self.bytes.extend_from_slice(&closing);
        self.bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: TagKey = [7; 32];

    #[test]
    fn header_round_trips_and_detects_bit_flips() {
        let header =
            Header { format: FORMAT, id: 9, first_sequence: 77, key: KEY, older: vec![1, 4, 8] };
        let bytes = header.encode();
        assert_eq!(Header::decode(&bytes), Ok(header));
        for bit in 0..bytes.len() * 8 {
            let mut damaged = bytes.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            assert!(Header::decode(&damaged).is_err(), "bit {bit}");
        }
    }

    #[test]
    fn frame_checksum_covers_offset_key_and_content() {
        let mut builder = FrameBuilder::new(KEY, 100, 999);
        let record = Record { kind: Kind::Put, subject: b"s", key: b"k", value: b"value" };
        let at = builder.push(&record);
        let frame = builder.finish(5);
        assert_eq!(FrameHeader::decode(&KEY, 100, &frame).unwrap().sequence, 5);
        assert!(verify_frame(&KEY, 100, &frame));
        assert!(
            !verify_frame(&KEY, 101, &frame) && FrameHeader::decode(&KEY, 101, &frame).is_none()
        );
        assert!(!verify_frame(&[8; 32], 100, &frame));
        assert_eq!(Record::decode(&KEY, at, &frame[(at - 100) as usize..]), Some(record));
        for bit in 0..frame.len() * 8 {
            let mut damaged = frame.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            assert!(!verify_frame(&KEY, 100, &damaged), "bit {bit}");
        }
    }
}
