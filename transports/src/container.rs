//! File container for transferring items on a USB stick or as an attachment.
//!
//! A file has a header, opaque items with chained checksums, and a trailer with the item count.
//! Decoding a truncated or corrupt file returns the intact prefix and reports where it ends. The
//! checksums detect accidental damage only; items carry their own signatures.

use thiserror::Error;

use crate::limits::{FILE_BYTES_MAX, FILE_ITEMS_MAX, ITEM_BYTES_MAX};

#[cfg(feature = "drivers")]
mod files;

#[cfg(feature = "drivers")]
pub use files::{ReadError, WriteError, read_file, write_file};

/// Magic bytes at the start of every file. As in PNG, the high bit and the line ending reveal a
/// transfer in text mode.
pub const MAGIC: [u8; 8] = [0x89, b'H', b'U', b'N', b'D', b'I', b'\r', b'\n'];

/// The format version that this module reads and writes.
pub const VERSION: u8 = 1;

const HEADER_BYTES: usize = MAGIC.len() + 1;
const CHECK_BYTES: usize = 16;
/// Overhead per item, in bytes: its length and checksum.
const ITEM_OVERHEAD_BYTES: usize = 4 + CHECK_BYTES;
/// Size of the trailer, in bytes: a zero length, the item count and a checksum.
const TRAILER_BYTES: usize = 4 + 4 + CHECK_BYTES;

/// The decoded contents of a container file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Contents {
    /// The intact items, in file order, up to any damage.
    pub items: Vec<Vec<u8>>,
    /// Whether the file was complete. Check this, because decoding a damaged file still succeeds.
    pub ending: Ending,
}

/// Integrity status of a decoded file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    /// The file ends with a valid trailer, so every item is present.
    Complete,
    /// The file ends early. The items before `at` are intact.
    Truncated {
        /// Byte offset at which the intact part ends.
        at: usize,
    },
    /// The file has a wrong checksum, length or count, or trailing bytes. The items before `at` are
    /// intact.
    Corrupt {
        /// Byte offset at which the intact part ends.
        at: usize,
    },
}

/// Reason why items could not be encoded as a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum EncodeError {
    /// An item is empty or longer than [`ITEM_BYTES_MAX`].
    #[error("item of {bytes} bytes; 1 to {ITEM_BYTES_MAX} are allowed")]
    ItemLength {
        /// Size of the item, in bytes.
        bytes: usize,
    },
    /// The file would exceed [`FILE_ITEMS_MAX`] items or [`FILE_BYTES_MAX`] bytes. Use
    /// [`encode_volumes`].
    #[error("too much for one file: at most {FILE_ITEMS_MAX} items and {FILE_BYTES_MAX} bytes")]
    FileTooLong,
}

/// Reason why input is not a readable container file at all.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum DecodeError {
    /// The input does not start with [`MAGIC`] and a version byte.
    #[error("not a hundi file")]
    NotAFile,
    /// The format version is unsupported, probably because a newer release wrote the file.
    #[error("hundi file of version {version}; this program reads version {VERSION}")]
    Version {
        /// The file's version.
        version: u8,
    },
    /// The input exceeds [`FILE_BYTES_MAX`] bytes.
    #[error("longer than {FILE_BYTES_MAX} bytes")]
    TooLong,
}

/// Encodes items as a container file.
///
/// # Errors
/// Returns [`EncodeError`] if an item is empty or too long, or the items do not fit in one file.
pub fn encode<'a>(items: impl IntoIterator<Item = &'a [u8]>) -> Result<Vec<u8>, EncodeError> {
    let mut bytes = Vec::from(MAGIC);
    bytes.push(VERSION);
    let mut check = ChecksumChain::begin();
    let mut count: u32 = 0;
    for item in items {
        let length = match u32::try_from(item.len()) {
            Ok(length) if (1..=ITEM_BYTES_MAX).contains(&item.len()) => length,
            _ => return Err(EncodeError::ItemLength { bytes: item.len() }),
        };
        let room = FILE_BYTES_MAX - TRAILER_BYTES;
        let full = count as usize >= FILE_ITEMS_MAX;
        if full || bytes.len() + item.len() + ITEM_OVERHEAD_BYTES > room {
            return Err(EncodeError::FileTooLong);
        }
        count += 1;
        bytes.extend_from_slice(&length.to_le_bytes());
        bytes.extend_from_slice(item);
        bytes.extend_from_slice(&check.next(length, item));
    }
    bytes.extend_from_slice(&0_u32.to_le_bytes());
    bytes.extend_from_slice(&count.to_le_bytes());
    bytes.extend_from_slice(&check.next(0, &count.to_le_bytes()));
    Ok(bytes)
}

/// Encodes items in order, in as many container files as needed, and at least one.
///
/// # Errors
/// Returns [`EncodeError::ItemLength`] if an item is empty or too long.
pub fn encode_volumes(mut items: &[Vec<u8>]) -> Result<Vec<Vec<u8>>, EncodeError> {
    let mut volumes = Vec::new();
    while volumes.is_empty() || !items.is_empty() {
        let mut bytes = HEADER_BYTES + TRAILER_BYTES;
        let fits = |item: &&Vec<u8>| {
            bytes += item.len() + ITEM_OVERHEAD_BYTES;
            bytes <= FILE_BYTES_MAX
        };
        let count = items.iter().take(FILE_ITEMS_MAX).take_while(fits).count();
        let (volume, rest) = items.split_at(count.max(1).min(items.len()));
        volumes.push(encode(volume.iter().map(Vec::as_slice))?);
        items = rest;
    }
    Ok(volumes)
}

/// Decodes a container file up to any damage, which [`Contents::ending`] reports. Also a fuzzing
/// entry point.
///
/// # Errors
/// Returns [`DecodeError`] if the header is invalid or the input is too long.
pub fn decode(bytes: &[u8]) -> Result<Contents, DecodeError> {
    if bytes.len() > FILE_BYTES_MAX {
        return Err(DecodeError::TooLong);
    }
    let rest = bytes.strip_prefix(&MAGIC).ok_or(DecodeError::NotAFile)?;
    let (version, mut rest) = rest.split_first().ok_or(DecodeError::NotAFile)?;
    if *version != VERSION {
        return Err(DecodeError::Version { version: *version });
    }
    let mut items = Vec::new();
    let mut check = ChecksumChain::begin();
    let ending = loop {
        let at = bytes.len() - rest.len();
        match next_item(&mut rest, &mut check, items.len()) {
            Next::Item(item) if items.len() < FILE_ITEMS_MAX => items.push(item.to_vec()),
            Next::Trailer if rest.is_empty() => break Ending::Complete,
            Next::Truncated => break Ending::Truncated { at },
            Next::Trailer | Next::Item(_) | Next::Corrupt => break Ending::Corrupt { at },
        }
    };
    Ok(Contents { items, ending })
}

enum Next<'a> {
    Item(&'a [u8]),
    Trailer,
    Truncated,
    Corrupt,
}

fn next_item<'a>(rest: &mut &'a [u8], check: &mut ChecksumChain, count: usize) -> Next<'a> {
    let Some((length, after)) = rest.split_first_chunk::<4>() else {
        return Next::Truncated;
    };
    let length = u32::from_le_bytes(*length);
    let is_trailer = length == 0;
    let wanted = if is_trailer { 4 } else { length as usize };
    if wanted > ITEM_BYTES_MAX {
        return Next::Corrupt;
    }
    let Some((content, after)) = after.split_at_checked(wanted) else {
        return Next::Truncated;
    };
    let Some((stated, after)) = after.split_first_chunk::<CHECK_BYTES>() else {
        return Next::Truncated;
    };
    if check.next(length, content) != *stated {
        return Next::Corrupt;
    }
    *rest = after;
    if !is_trailer {
        return Next::Item(content);
    }
    let stated = content.first_chunk().map(|count| u32::from_le_bytes(*count) as usize);
    if stated == Some(count) { Next::Trailer } else { Next::Corrupt }
}

/// Chained checksum state. Each checksum covers the previous one, which reveals missing, duplicated
/// and reordered items.
struct ChecksumChain([u8; CHECK_BYTES]);

impl ChecksumChain {
    fn begin() -> Self {
        ChecksumChain([0; CHECK_BYTES])
    }

    fn next(&mut self, length: u32, content: &[u8]) -> [u8; CHECK_BYTES] {
        let mut hasher = blake3::Hasher::new_derive_key("hundi 2026 file container v1");
        hasher.update(&self.0);
        hasher.update(&length.to_le_bytes());
        hasher.update(content);
        hasher.finalize_xof().fill(&mut self.0);
        self.0
    }
}

const _: () = assert!(HEADER_BYTES + ITEM_BYTES_MAX + ITEM_OVERHEAD_BYTES < FILE_BYTES_MAX);

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn items_over_file_size_limit_continue_in_next_file() {
        let count = FILE_BYTES_MAX / ITEM_BYTES_MAX + 1;
        let items: Vec<Vec<u8>> = (0..count).map(|at| vec![at as u8; ITEM_BYTES_MAX]).collect();
        assert_eq!(encode(items.iter().map(Vec::as_slice)), Err(EncodeError::FileTooLong));
        let volumes = encode_volumes(&items).unwrap();
        assert_eq!(volumes.len(), 2);
        assert!(volumes.iter().flat_map(|it| decode(it).unwrap().items).eq(items));
        assert_eq!(encode_volumes(&[]).unwrap(), [encode([]).unwrap()]);
    }

    fn items() -> impl Strategy<Value = Vec<Vec<u8>>> {
        proptest::collection::vec(proptest::collection::vec(any::<u8>(), 1..60), 0..12)
    }

    fn file(items: &[Vec<u8>]) -> Vec<u8> {
        encode(items.iter().map(Vec::as_slice)).unwrap()
    }

    proptest! {
        #[test]
        fn container_round_trips(items in items()) {
            let contents = decode(&file(&items)).unwrap();
            prop_assert_eq!(contents, Contents { items, ending: Ending::Complete });
        }

        #[test]
        fn truncated_file_yields_intact_items(items in items(), cut in any::<prop::sample::Index>()) {
            let bytes = file(&items);
            let cut = HEADER_BYTES + cut.index(bytes.len() - HEADER_BYTES);
            let contents = decode(&bytes[..cut]).unwrap();
            let Ending::Truncated { at } = contents.ending else {
                panic!("{:?}", contents.ending);
            };
            prop_assert!(at <= cut);
            prop_assert_eq!(file(&contents.items)[..at].to_vec(), bytes[..at].to_vec());
            prop_assert!(items.starts_with(&contents.items));
        }

        #[test]
        fn items_before_corrupt_byte_are_still_decoded(
            items in items(),
            at in any::<prop::sample::Index>(),
            change in 1_u8..=255,
        ) {
            let mut bytes = file(&items);
            let at = at.index(bytes.len());
            bytes[at] ^= change;
            match decode(&bytes) {
                Err(_) => prop_assert!(at < HEADER_BYTES),
                Ok(contents) => {
                    prop_assert_ne!(contents.ending, Ending::Complete);
                    prop_assert!(items.starts_with(&contents.items));
                    let (Ending::Truncated { at: end } | Ending::Corrupt { at: end }) =
                        contents.ending
                    else {
                        panic!("complete");
                    };
                    prop_assert!(end <= at, "the intact part ends before the damage");
                }
            }
        }

        #[test]
        fn garbage_never_panics(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
            prop_assert_eq!(decode(&bytes), Err(DecodeError::NotAFile));
            let mut behind_a_header = Vec::from(MAGIC);
            behind_a_header.push(VERSION);
            behind_a_header.extend_from_slice(&bytes);
            let contents = decode(&behind_a_header).unwrap();
            prop_assert!(contents.items.is_empty());
        }
    }

    #[test]
    fn reordered_duplicated_and_missing_items_are_detected() {
        let item = |number: u8| vec![number; 8];
        let bytes = file(&[item(1), item(2), item(3)]);
        let length = 8 + ITEM_OVERHEAD_BYTES;
        let part = |number: usize| {
            let from = HEADER_BYTES + number * length;
            &bytes[from..from + length]
        };
        let trailer = &bytes[HEADER_BYTES + 3 * length..];
        let header = &bytes[..HEADER_BYTES];
        for (parts, intact) in [
            ([part(1), part(0), part(2)].concat(), 0),
            ([part(0), part(0), part(1), part(2)].concat(), 1),
            ([part(0), part(2)].concat(), 1),
            ([part(0), part(1)].concat(), 2),
        ] {
            let contents = decode(&[header, &parts, trailer].concat()).unwrap();
            assert_eq!(contents.items.len(), intact);
            assert!(matches!(contents.ending, Ending::Corrupt { .. }));
        }
    }

    #[test]
    fn encoding_and_decoding_enforce_item_and_file_size_limits() {
        assert_eq!(encode([&b""[..]]), Err(EncodeError::ItemLength { bytes: 0 }));
        let long = vec![0; ITEM_BYTES_MAX + 1];
        let bytes = long.len();
        assert_eq!(encode([long.as_slice()]), Err(EncodeError::ItemLength { bytes }));
        let longest = vec![7; ITEM_BYTES_MAX];
        let contents = decode(&encode([longest.as_slice()]).unwrap()).unwrap();
        assert_eq!(contents.items, std::slice::from_ref(&longest));
        let many = std::iter::repeat_n(longest.as_slice(), FILE_BYTES_MAX / ITEM_BYTES_MAX + 1);
        assert_eq!(encode(many), Err(EncodeError::FileTooLong));
        assert_eq!(decode(&vec![0; FILE_BYTES_MAX + 1]), Err(DecodeError::TooLong));
        let mut extra = file(&[vec![1]]);
        extra.push(0);
        assert!(matches!(decode(&extra).unwrap().ending, Ending::Corrupt { .. }));
        let mut newer = file(&[]);
        newer[8] = 2;
        assert_eq!(decode(&newer), Err(DecodeError::Version { version: 2 }));
    }

    #[test]
    fn write_file_replaces_atomically() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("carried.hundi");
        write_file(&path, [&b"one"[..], b"two"]).unwrap();
        assert_eq!(read_file(&path).unwrap().items, [b"one".to_vec(), b"two".to_vec()]);
        assert!(matches!(write_file(&path, [&b""[..]]), Err(WriteError::Encode(_))));
        assert_eq!(read_file(&path).unwrap().items.len(), 2);
        write_file(&path, [&b"three"[..]]).unwrap();
        assert_eq!(read_file(&path).unwrap().items, [b"three".to_vec()]);
        let left: Vec<_> = std::fs::read_dir(directory.path()).unwrap().collect();
        assert_eq!(left.len(), 1, "no temporary file stays");
        let nowhere = directory.path().join("no/such/directory");
        assert!(matches!(write_file(&nowhere, [&b"x"[..]]), Err(WriteError::Io(_))));
        assert!(matches!(read_file(&nowhere), Err(ReadError::Io(_))));
        std::fs::write(&path, b"a letter").unwrap();
        assert!(matches!(read_file(&path), Err(ReadError::Decode(DecodeError::NotAFile))));
    }
}
