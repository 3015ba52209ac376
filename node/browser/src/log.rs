//! Append-only storage log of the browser wallet. Two files alternate: when most of the active one
//! is obsolete, its live records are compacted into the other.
//!
//! A file is a header followed by numbered, checksummed records. A crash may truncate it at any
//! byte; a torn tail was never acknowledged. Corruption before the tail is an error, because a
//! device that lost a signed entry would sign a conflicting one.

use thiserror::Error;

/// The log format version that this code reads and writes.
pub const VERSION: u32 = 1;

const MAGIC: [u8; 8] = *b"HUNDILOG";
/// Size of the file header: magic number, version and generation.
const HEADER_BYTES: usize = 16;
const CHECK_BYTES: usize = 8;
/// Size of a record header: record number, length and checksum.
const RECORD_BYTES: usize = 8 + CHECK_BYTES;

/// Error reading the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum LogError {
    /// The log was written in a newer format version.
    #[error(
        "this phone's wallet was opened by a newer version: close all its pages and open one again"
    )]
    Newer,
    /// A record before the end of the log is corrupt.
    #[error(
        "this phone's wallet data is damaged at byte {at}, so it cannot pay: ask your bank to block this \
         device, and join again"
    )]
    Damaged {
        /// Byte offset of the damage.
        at: usize,
    },
}

/// The parsed contents of one log file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Contents {
    /// Compaction counter. Of the two files, the one with the higher generation is current.
    pub generation: u32,
    /// Record payloads, in order. The first is a snapshot of the state when the file was started.
    pub records: Vec<Vec<u8>>,
    /// Offset at which to append the next record. Any bytes after it were never acknowledged.
    pub end: usize,
}

/// Encodes the start of a new log file: the header, and the snapshot `all` as its first record.
pub fn begin(generation: u32, all: &[u8]) -> Vec<u8> {
    let mut file = MAGIC.to_vec();
    file.extend(VERSION.to_le_bytes());
    file.extend(generation.to_le_bytes());
    file.extend(record(generation, 0, all));
    file
}

/// Encodes one record with its number, length and checksum.
pub fn record(generation: u32, number: u32, content: &[u8]) -> Vec<u8> {
    let length = u32::try_from(content.len()).unwrap_or(u32::MAX);
    let mut record = [number.to_le_bytes(), length.to_le_bytes()].concat();
    record.extend(checksum(generation, number, content));
    record.extend(content);
    record
}

fn checksum(generation: u32, number: u32, content: &[u8]) -> [u8; CHECK_BYTES] {
    let mut hasher = blake3::Hasher::new_derive_key("hundi 2026 browser log v1");
    hasher.update(&generation.to_le_bytes()).update(&number.to_le_bytes()).update(content);
    let mut check = [0; CHECK_BYTES];
    hasher.finalize_xof().fill(&mut check);
    check
}

/// Parses a log file. Returns `None` if its header or first record is incomplete.
///
/// # Errors
/// See [`LogError`].
pub fn read(file: &[u8]) -> Result<Option<Contents>, LogError> {
    let Some((header, _)) = file.split_first_chunk::<HEADER_BYTES>() else { return Ok(None) };
    let word = |at: usize| {
        u32::from_le_bytes([header[at], header[at + 1], header[at + 2], header[at + 3]])
    };
    let (version, generation) = (word(8), word(12));
    if header[..8] == MAGIC && version > VERSION {
        return Err(LogError::Newer);
    }
    let mut contents = Contents { generation, records: Vec::new(), end: HEADER_BYTES };
    while let Some(content) = read_record(file, generation, contents.records.len(), contents.end) {
        contents.records.push(content.to_vec());
        contents.end += RECORD_BYTES + content.len();
    }
    // A valid record after an unreadable one means that the unreadable one was acknowledged:
    // corruption, not a torn tail.
    let known = contents.records.len();
    let later = (contents.end + 1..file.len()).any(|at| {
        let number = file.get(at..at + 4).and_then(|it| it.try_into().ok()).map(u32::from_le_bytes);
        number.is_some_and(|number| {
            let number = number as usize;
            number > known
                && number - known < file.len()
                && read_record(file, generation, number, at).is_some()
        })
    });
    if later {
        return Err(LogError::Damaged { at: contents.end });
    }
    Ok((known > 0 && header[..8] == MAGIC).then_some(contents))
}

/// Returns the payload of record `number` at offset `at`, if it is complete and its checksum
/// matches.
fn read_record(file: &[u8], generation: u32, number: usize, at: usize) -> Option<&[u8]> {
    let (head, rest) = file.get(at..)?.split_first_chunk::<RECORD_BYTES>()?;
    let number = u32::try_from(number).ok()?;
    let length = u32::from_le_bytes([head[4], head[5], head[6], head[7]]) as usize;
    let content = rest.get(..length)?;
    let whole =
        head[..4] == number.to_le_bytes() && head[8..] == checksum(generation, number, content);
    whole.then_some(content)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file() -> (Vec<u8>, Vec<usize>) {
        let mut file = begin(3, b"all");
        let mut ends = vec![file.len()];
        for (number, content) in (1..).zip([&b"one"[..], b"", b"three and more"]) {
            file.extend(record(3, number, content));
            ends.push(file.len());
        }
        (file, ends)
    }

    #[test]
    fn truncated_log_keeps_complete_records() {
        let (file, ends) = file();
        for cut in 0..=file.len() {
            let whole = ends.iter().filter(|end| **end <= cut).count();
            let held = read(&file[..cut]).unwrap();
            assert_eq!(held.as_ref().map_or(0, |held| held.records.len()), whole, "cut at {cut}");
            if let Some(held) = held {
                assert_eq!((held.end, held.generation), (ends[whole - 1], 3));
            }
        }
    }

    #[test]
    fn garbage_tail_is_ignored() {
        let (mut file, ends) = file();
        file.extend([0; 40]);
        assert_eq!(read(&file).unwrap().unwrap().end, ends[3]);
        file.truncate(ends[3]);
        file[ends[2] + 20] ^= 1;
        assert_eq!(read(&file).unwrap().unwrap().end, ends[2], "the last record was being written");
    }

    #[test]
    fn corruption_before_last_record_is_detected() {
        let (file, ends) = file();
        for at in HEADER_BYTES..ends[2] {
            let mut damaged = file.clone();
            damaged[at] ^= 0x10;
            assert!(matches!(read(&damaged), Err(LogError::Damaged { .. })), "byte {at}");
        }
    }

    #[test]
    fn newer_format_version_is_rejected() {
        let mut file = begin(1, b"all");
        file[8] = 2;
        assert_eq!(read(&file), Err(LogError::Newer));
    }
}
