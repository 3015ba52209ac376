//! Parses sync messages and computes the values that peers compare, following the specification's
//! "Digests" and "Sync sessions" sections. It does not run sessions.
//!
//! [`symbols`] encodes sets and finds their differences. [`vector`] parses the per-author and
//! per-bank state summaries.

pub mod symbols;
pub mod vector;

use crate::hashes::hash;
use crate::read::{Reader, Refused};
use symbols::{P, Pair, SKETCH_BYTES, SYMBOLS_MAX, Symbol};
use vector::{BankVector, Vector, Want};

/// Computes the 2,048-byte LtHash sum of a set of elements.
pub fn sum(elements: &[[u8; 32]]) -> Vec<u8> {
    let mut lanes = [0u16; 1024];
    for element in elements {
        let mut hasher = blake3::Hasher::new_derive_key("hundi v1 accumulator lane");
        let mut bytes = [0; 2048];
        hasher.update(element).finalize_xof().fill(&mut bytes);
        for (lane, two) in lanes.iter_mut().zip(bytes.as_chunks::<2>().0) {
            *lane = lane.wrapping_add(u16::from_le_bytes(*two));
        }
    }
    lanes.iter().flat_map(|lane| lane.to_le_bytes()).collect()
}

/// Computes the digest of a node's replicated records from the [`sum`] of their hashes.
pub fn digest(network: &[u8; 32], sum: &[u8]) -> [u8; 32] {
    hash("hundi v1 accumulator digest", network, &[sum])
}

/// Computes an encoded author's position, the keyed hash that assigns it to a sync range.
pub fn position(network: &[u8; 32], author: &[u8; 34]) -> u64 {
    let key = blake3::derive_key("hundi v1 position", network);
    let hash = blake3::keyed_hash(&key, author);
    hash.as_bytes().iter().take(8).fold(0, |position, byte| position << 8 | u64::from(*byte))
}

/// Selects one of the keys that a sync session derives from the handshake hash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// The key for the initiator's fingerprints.
    Initiator,
    /// The key for the responder's fingerprints.
    Responder,
    /// The key for the short ids that identify authors and banks within a session.
    ShortId,
    /// The key for the short hashes (tags) of record ids and of an author's or bank's state.
    Tag,
}

/// Returns the first `N` bytes of the keyed hash of `bytes` under the session key for `purpose`.
/// Fingerprints and tags are both computed this way.
pub fn keyed<const N: usize>(handshake_hash: &[u8; 32], purpose: Purpose, bytes: &[u8]) -> [u8; N] {
    let context = match purpose {
        Purpose::Initiator => "hundi v1 sync initiator",
        Purpose::Responder => "hundi v1 sync responder",
        Purpose::ShortId => "hundi v1 sync short id",
        Purpose::Tag => "hundi v1 sync tag",
    };
    let key = blake3::derive_key(context, handshake_hash);
    let mut first = [0; N];
    blake3::Hasher::new_keyed(&key).update(bytes).finalize_xof().fill(&mut first);
    first
}

/// Computes a 64-bit, session-keyed hash (tag) of a record id or state hash.
pub fn wide_tag(handshake_hash: &[u8; 32], of: &[u8; 32]) -> u64 {
    u64::from_le_bytes(keyed(handshake_hash, Purpose::Tag, of))
}

/// Computes a 32-bit, session-keyed hash (tag): bytes 4 to 7 of [`wide_tag`].
pub fn tag(handshake_hash: &[u8; 32], of: &[u8; 32]) -> u32 {
    let [_, _, _, _, tag @ ..] = keyed::<8>(handshake_hash, Purpose::Tag, of);
    u32::from_le_bytes(tag)
}

/// Computes a 16-bit, session-keyed hash (tag) of a list of record ids.
pub fn short_tag(handshake_hash: &[u8; 32], ids: &[[u8; 32]]) -> u16 {
    u16::from_le_bytes(keyed(handshake_hash, Purpose::Tag, ids.as_flattened()))
}

/// Computes the session's 40-bit short id of an encoded author (34 bytes) or bank number (2 bytes).
pub fn author_tag(handshake_hash: &[u8; 32], subject: &[u8]) -> u64 {
    1 + u64::from_le_bytes(keyed(handshake_hash, Purpose::ShortId, subject)) % (P - 1)
}

/// Returns the (short id, state hash) pair that represents an author or bank in set reconciliation.
pub fn pair(handshake_hash: &[u8; 32], subject: &[u8], element: &[u8; 32]) -> Pair {
    (author_tag(handshake_hash, subject), tag(handshake_hash, element).max(1))
}

/// Maximum number of values in one list of a sync message.
const LIST_MAX: usize = 2048;
/// Maximum size of a non-item sync message, in bytes, excluding its tag.
const MESSAGE_BYTES_MAX: usize = 61_440;
/// Maximum number of authors that a sync message lists for one range.
const ELEMENTS_MAX: u8 = 64;
/// Maximum number of the sender's own authors that it names alongside a sketch (an estimator of the
/// set difference).
const OWN_MAX: usize = 4;

/// A decoded sync session message.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs)] // See "Messages" in the specification.
pub enum Message {
    Open { core: [u8; 6], head: [u8; 2] },
    OpenMore { force: bool, core: [u8; 6], head: [u8; 2] },
    Have { range: Range, vectors: Vec<Vector> },
    More,
    Busy,
    Finished([u8; 6]),
    Item(Vec<u8>),
    Symbols { stream: Stream, start: u16, symbols: Vec<Symbol> },
    Ask { stream: Stream, next: u16, sketch: Option<Sketch> },
    Cache(Vec<u64>),
    CacheAsk(Vec<u64>),
    Wants(Vec<Want>),
    Ranges(Vec<(Range, Content)>),
    Banks { answer: bool, banks: Vec<BankVector> },
    HeadAsk(Vec<u64>),
    Scope(Range),
    Equal([u8; 2]),
}

/// A range of authors whose positions (keyed hashes of their ids) share a bit prefix.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Range {
    /// Length of the shared prefix, in bits.
    pub bits: u8,
    /// The lowest author position (keyed hash) in the range.
    pub first: u64,
}

/// The set of records that a stream of set-reconciliation symbols encodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stream {
    /// The set of bank records, freezes and double-spend proofs.
    Head,
    /// The replicated state of the authors in a range.
    Core(Range),
}

/// A sketch for estimating the size of a set difference, with hints on which authors to sync first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sketch {
    /// The sketch's one-byte cells, level by level.
    pub cells: Vec<u8>,
    /// The top 16 bits of the position (keyed hash) of each of the sender's own authors.
    pub own: Vec<u16>,
}

/// The summary of one range of authors in a `ranges` sync message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Content {
    /// The sum of the state hashes in each of the range's 16 subranges.
    Children(Vec<u64>),
    /// The (short id, state hash) pair of every author in the range.
    Elements(Vec<Pair>),
}

impl Message {
    /// Decodes a sync message, including its tag byte.
    ///
    /// # Errors
    /// Returns [`Refused`] if the bytes are not a well-formed sync message.
    pub fn read(bytes: &[u8]) -> Result<Self, Refused> {
        let (kind, rest) = bytes.split_first().ok_or(Refused::Canonical)?;
        match kind {
            5 => return Ok(Self::Item(rest.to_vec())),
            _ if rest.len() > MESSAGE_BYTES_MAX => return Err(Refused::Length),
            _ => {}
        }
        let mut reader = Reader::plain(rest);
        let message = Self::of_kind(*kind, &mut reader)?;
        reader.end()?;
        Ok(message)
    }

    fn of_kind(kind: u8, reader: &mut Reader<'_>) -> Result<Self, Refused> {
        Ok(match kind {
            1 => Self::Open { core: reader.array()?, head: reader.array()? },
            2 => Self::OpenMore {
                force: reader.u8()? & 1 == 1,
                core: reader.array()?,
                head: reader.array()?,
            },
            3 => {
                Self::Have { range: Range::read(reader)?, vectors: reader.repeated(Vector::read)? }
            }
            4 => match reader.choice(&[0, 1, 2])? {
                0 => Self::More,
                1 => Self::Busy,
                _ => Self::Finished(reader.array()?),
            },
            6 => Self::symbols(reader)?,
            7 => Self::ask(reader)?,
            8 => Self::Cache(reader.list(LIST_MAX, Reader::u64)?),
            9 => Self::CacheAsk(reader.list(LIST_MAX, Reader::u64)?),
            10 => Self::Wants(reader.repeated(Want::read)?),
            11 => Self::Ranges(reader.repeated(|one| {
                let range = Range::read(one)?;
                Ok((range, content(range.bits, one)?))
            })?),
            12 => Self::Banks {
                answer: reader.choice(&[0, 1])? == 1,
                banks: reader.list(LIST_MAX, BankVector::read)?,
            },
            13 => Self::HeadAsk(reader.repeated(vector::author_tag)?),
            14 => Self::Scope(Range::read(reader)?),
            15 => Self::Equal(reader.array()?),
            _ => return Err(Refused::Tag),
        })
    }

    fn symbols(reader: &mut Reader<'_>) -> Result<Self, Refused> {
        let (stream, start) = (Stream::read(reader)?, reader.u16()?);
        let symbols = reader.repeated(Symbol::read)?;
        if symbols.is_empty() || usize::from(start) + symbols.len() > SYMBOLS_MAX {
            return Err(Refused::Canonical);
        }
        Ok(Self::Symbols { stream, start, symbols })
    }

    fn ask(reader: &mut Reader<'_>) -> Result<Self, Refused> {
        let (stream, next) = (Stream::read(reader)?, reader.u16()?);
        if reader.is_empty() {
            return Ok(Self::Ask { stream, next, sketch: None });
        }
        let cells = reader.take(SKETCH_BYTES)?.to_vec();
        let own = reader.repeated(|one| Ok(u16::from_be_bytes(one.array()?)))?;
        if own.len() > OWN_MAX {
            return Err(Refused::Canonical);
        }
        Ok(Self::Ask { stream, next, sketch: Some(Sketch { cells, own }) })
    }
}

impl Range {
    /// Returns whether an author's position (the keyed hash of its id) lies in the range.
    pub fn contains(&self, position: u64) -> bool {
        self.bits == 0 || (position ^ self.first) >> (64 - u32::from(self.bits)) == 0
    }

    fn read(reader: &mut Reader<'_>) -> Result<Self, Refused> {
        let bits = reader.u8()?;
        Self::of_bits(bits, reader)
    }

    fn of_bits(bits: u8, reader: &mut Reader<'_>) -> Result<Self, Refused> {
        if bits > 64 {
            return Err(Refused::Canonical);
        }
        let mut prefix = [0; 8];
        let length = usize::from(bits).div_ceil(8);
        prefix[..length].copy_from_slice(reader.take(length)?);
        let first = u64::from_be_bytes(prefix);
        let clear = bits == 64 || first << bits == 0;
        if clear { Ok(Self { bits, first }) } else { Err(Refused::Canonical) }
    }
}

impl Stream {
    fn read(reader: &mut Reader<'_>) -> Result<Self, Refused> {
        match reader.u8()? {
            0xff => Ok(Self::Head),
            bits => Range::of_bits(bits, reader).map(Self::Core),
        }
    }
}

fn content(bits: u8, reader: &mut Reader<'_>) -> Result<Content, Refused> {
    let count = match reader.u8()? {
        0xff if bits <= 60 => {
            let sums = (0..16).map(|_| reader.u64()).collect::<Result<_, _>>()?;
            return Ok(Content::Children(sums));
        }
        count if count <= ELEMENTS_MAX => count,
        _ => return Err(Refused::Canonical),
    };
    let one = |_| Ok((vector::author_tag(reader)?, reader.u32()?));
    let elements: Vec<Pair> = (0..count).map(one).collect::<Result<_, _>>()?;
    let ascend = elements.iter().zip(elements.iter().skip(1)).all(|(a, b)| a.0 < b.0);
    if ascend { Ok(Content::Elements(elements)) } else { Err(Refused::Canonical) }
}
