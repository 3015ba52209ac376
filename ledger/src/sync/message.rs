//! Wire format of sync messages. Each starts with a tag byte: 1 to 15 are reserved for the session,
//! and the rest are available to its caller.

use super::Out;
use super::sketch::{SKETCH_BYTES, Sketch};
use super::symbols::{STREAM_SYMBOLS_MAX, Symbol};
use super::vector::{Vector, Want};
use super::wire::{Reader, encode_author_tag, encode_range};
use crate::codec::{self, DecodeError, List};
use crate::id::BankNumber;
use crate::limits::CERTIFICATES_PER_BANK_MAX;
use crate::replica::range::Range;
use alloc::boxed::Box;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};

/// Maximum size of a control message (one that carries no record), in bytes.
pub const MESSAGE_BYTES_MAX: usize = 60 * 1024;
/// Number of subranges into which a range of authors is split when the peers' hashes of it differ.
pub(super) const FAN_OUT: usize = 16;
/// Number of bits that each split of a range of authors adds to its hash prefix: log₂ of `FAN_OUT`.
pub(super) const FAN_BITS: u8 = 4;
/// Maximum number of authors in a range that are listed individually for the peer. A larger range
/// is split.
pub(super) const LIST_MAX: usize = 16;
/// Maximum number of authors that the peer may list individually for one range.
pub(super) const LIST_ACCEPTED_MAX: usize = 64;
/// Maximum number of values in one message. With the size limit, it bounds the work per message.
pub(super) const PER_MESSAGE_MAX: usize = 2048;
/// Maximum number of its own authors that a device may name in an `Estimate`, to have them synced
/// first.
pub(super) const OWN_NAMED_MAX: usize = 4;

/// The tag byte of a message that carries one item. Such messages are also valid outside a session.
pub const TAG_ITEM: u8 = 5;

/// The two digests in a session's opening message: one of all replicated state (`core`), and one of
/// bank records, freezes and double-spend proofs (`head`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct SaltedDigests {
    pub(super) core: [u8; 6],
    /// Digest of bank records, freezes and double-spend proofs. Two bytes suffice: after a chance
    /// collision, they still sync with the rest of the state.
    pub(super) head: [u8; 2],
}

/// Opening flag: reconcile even if the digests are equal.
pub(super) const OPEN_FORCE: u8 = 1;
/// Flag in an opening message or its reply: the sender can sync freezes and double-spend proofs
/// separately from other records. The following flags are valid only with this one.
pub(super) const FLAG_ALERTS: u8 = 2;
/// Session flag: the sender is a bank's gateway.
pub(super) const FLAG_GATEWAY: u8 = 4;
/// Session flag: the sender withholds all records except those that concern the peer.
pub(super) const FLAG_FILTERS: u8 = 8;
/// Session flag: the sender supports exchanging the ids of villages (named groups of nodes that
/// replicate each other's records).
pub(super) const FLAG_VILLAGES: u8 = 16;
/// Session flag: the sender belongs to a village (a named group of nodes that replicate each
/// other's records).
pub(super) const FLAG_NAMED: u8 = 32;
/// Session flag: the sender supports the messages with which gateways route records between banks.
pub(super) const FLAG_INTERBANK: u8 = 64;
/// Session flag: the sender supports the messages that carry mail.
pub(super) const FLAG_MAIL: u8 = 128;

/// The set of records that one run of set reconciliation compares.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Stream {
    /// The banks' records, and all freezes and double-spend proofs.
    Head,
    /// The records of the authors whose ids hash into this range.
    Core(Range),
}

/// Wire encoding of `Stream::Head`: an invalid prefix length, written where a range of authors
/// would start.
const HEAD: u8 = 0xff;
/// An invalid prefix length, written where a range of authors would start, that marks a message as
/// part of the separate sync of freezes and double-spend proofs. It is sent only to a peer that has
/// set [`FLAG_ALERTS`].
const ALERT_SYNC: u8 = 0xfe;

/// The sender's summary of a range of authors, for the peer to compare: either a hash per author or
/// a hash per subrange.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Bucket {
    pub(super) range: Range,
    pub(super) content: Content,
}

impl Bucket {
    /// Returns an upper bound on the encoded size, in bytes.
    pub(super) fn bytes(&self) -> usize {
        match &self.content {
            Content::Children(sums) => 10 + 8 * sums.len(),
            Content::Elements(elements) => 10 + 9 * elements.len(),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Content {
    /// The combined hash of the authors in each subrange.
    Children([u64; FAN_OUT]),
    /// The short id and short state hash of every author in the range, by ascending id.
    Elements(Vec<(u64, u32)>),
}

/// A list of the certificates and latest bulletin (periodic signed status) that the sender stores
/// for one bank.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(super) struct BankVector {
    pub(super) bank: BankNumber,
    /// The number and short hash of each certificate.
    pub(super) certificates: List<(u16, u32), CERTIFICATES_PER_BANK_MAX>,
    /// The version and hash of the bank's latest bulletin (periodic signed status): signing
    /// certificate number, bulletin number, short hash.
    pub(super) bulletin: Option<(u16, u32, u32)>,
}

/// A message that lists the records that the sender stores for each bank on which the peers differ.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(super) struct Banks {
    /// Whether this message is a reply, which must not be answered again.
    pub(super) answer: bool,
    pub(super) banks: List<BankVector, PER_MESSAGE_MAX>,
}

/// The marker that ends a turn. A final digest is keyed for its sender, so that neither side can
/// echo the other's.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(super) enum Turn {
    /// The session continues with the peer's turn.
    More,
    /// The session continues, but the sender has many records queued and asks the peer to postpone
    /// searching for more differences.
    Busy,
    /// The sender sent nothing in this turn and has nothing pending. Carries the digest of its
    /// replicated state.
    Finished([u8; 6]),
}

/// A sync session message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Message {
    /// Tag 1: the opening digests, as the initiator's entire first turn.
    Open(SaltedDigests),
    /// Tag 2: the opening digests with flags. More messages follow until the turn ends.
    OpenMore(u8, SaltedDigests),
    /// Tag 3: lists of the records that the sender stores for authors on which the peers differ.
    /// All the authors' ids hash into the given range.
    Have(Range, Vec<Vector>),
    /// Tag 4: the end of a turn.
    Turn(Turn),
    /// Tag 5: one encoded item.
    Item(Vec<u8>),
    /// Tag 6: consecutive set-reconciliation symbols of a stream, with the index of the first.
    Symbols(Stream, u16, Vec<Symbol>),
    /// Tag 7: a request for more set-reconciliation symbols, with the number received so far.
    More(Stream, u16, Option<Box<Estimate>>),
    /// Tag 8: short hashes of the cached entries and receipts that the sender offers.
    Cache(List<u64, PER_MESSAGE_MAX>),
    /// Tag 9: short hashes of the offered entries and receipts that the sender requests.
    CacheAsk(List<u64, PER_MESSAGE_MAX>),
    /// Tag 10: requests for records that the peer listed in its `Have` messages.
    Wants(Vec<Want>),
    /// Tag 11: hashes of ranges of authors, compared as a fallback when set reconciliation fails.
    Ranges(Vec<Bucket>),
    /// Tag 11 with the `ALERT_SYNC` marker: hashes of the unexpired freezes and double-spend
    /// proofs, per range of authors.
    AlertRanges(Vec<Bucket>),
    /// Tag 12: lists of the certificates and status bulletins that the sender stores for each bank.
    Banks(Banks),
    /// Tag 13: a request for banks' records and for authors' freezes and double-spend proofs, by
    /// the short id of each bank or author.
    HeadAsk(Vec<u64>),
    /// Tag 14: the range of author-id hashes that the sender syncs.
    Scope(Range),
    /// Tag 14 with the `ALERT_SYNC` marker: the responder's capability flags.
    Flags(u8),
    /// Tag 15: the responder's reply when the opening digest matches its own, which ends the
    /// session.
    Equal([u8; 2]),
}

/// Data that lets the peer estimate how many authors differ between the replicas, and split them
/// into ranges.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Estimate {
    pub(super) sketch: Sketch,
    /// The top 16 bits of the id hash of each author that belongs to the sending device, so that
    /// the peer syncs those authors first.
    pub(super) own: Vec<u16>,
}

impl Message {
    pub(super) fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let (tag, rest) = bytes.split_first().ok_or(DecodeError::NotCanonical)?;
        let max = MESSAGE_BYTES_MAX;
        if *tag != TAG_ITEM && rest.len() > max {
            return Err(DecodeError::TooLong);
        }
        match (tag, rest) {
            (11, [ALERT_SYNC, rest @ ..]) => {
                return Reader(rest).rest(decode_bucket).map(Message::AlertRanges);
            }
            (14, [ALERT_SYNC, flags]) => return Ok(Message::Flags(*flags)),
            _ => {}
        }
        let mut reader = Reader(rest);
        Ok(match tag {
            1 => Message::Open(decode_digests(reader)?),
            2 => Message::OpenMore(reader.u8()?, decode_digests(reader)?),
            3 => Message::Have(reader.range()?, reader.rest(Vector::decode_from)?),
            4 => Message::Turn(codec::decode(rest, max)?),
            &TAG_ITEM => Message::Item(rest.to_vec()),
            6 => decode_symbols(reader)?,
            7 => decode_more(reader)?,
            8 => Message::Cache(codec::decode(rest, max)?),
            9 => Message::CacheAsk(codec::decode(rest, max)?),
            10 => Message::Wants(reader.rest(Want::decode_from)?),
            11 => Message::Ranges(reader.rest(decode_bucket)?),
            12 => Message::Banks(codec::decode(rest, max)?),
            13 => Message::HeadAsk(reader.rest(Reader::author)?),
            14 => decode_scope(reader)?,
            15 => decode_equal(reader)?,
            other => return Err(DecodeError::Tag(*other)),
        })
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        let mut bytes = alloc::vec![self.tag()];
        match self {
            Message::Open(values) => encode_digests(values, &mut bytes),
            Message::OpenMore(flags, values) => {
                bytes.push(*flags);
                encode_digests(values, &mut bytes);
            }
            Message::Have(range, vectors) => {
                encode_range(range, &mut bytes);
                vectors.iter().for_each(|vector| vector.encode_to(&mut bytes));
            }
            Message::Turn(turn) => bytes.extend(codec::encode(turn)),
            Message::Item(item) => bytes.extend_from_slice(item),
            Message::Symbols(stream, start, symbols) => {
                encode_stream(stream, &mut bytes);
                bytes.extend_from_slice(&start.to_le_bytes());
                symbols.iter().for_each(|symbol| bytes.extend_from_slice(&symbol.to_bytes()));
            }
            Message::More(stream, next, estimate) => {
                encode_stream(stream, &mut bytes);
                bytes.extend_from_slice(&next.to_le_bytes());
                if let Some(estimate) = estimate {
                    let Estimate { sketch, own } = &**estimate;
                    bytes.extend_from_slice(sketch);
                    own.iter().for_each(|place| bytes.extend_from_slice(&place.to_be_bytes()));
                }
            }
            Message::Cache(tags) | Message::CacheAsk(tags) => bytes.extend(codec::encode(tags)),
            Message::Wants(wants) => wants.iter().for_each(|want| want.encode_to(&mut bytes)),
            Message::Ranges(buckets) => {
                buckets.iter().for_each(|bucket| encode_bucket(bucket, &mut bytes));
            }
            Message::AlertRanges(buckets) => {
                bytes.push(ALERT_SYNC);
                buckets.iter().for_each(|bucket| encode_bucket(bucket, &mut bytes));
            }
            Message::Flags(flags) => bytes.extend([ALERT_SYNC, *flags]),
            Message::Banks(banks) => bytes.extend(codec::encode(banks)),
            Message::HeadAsk(tags) => {
                tags.iter().for_each(|tag| encode_author_tag(*tag, &mut bytes))
            }
            Message::Scope(range) => encode_range(range, &mut bytes),
            Message::Equal(value) => bytes.extend_from_slice(value),
        }
        bytes
    }

    fn tag(&self) -> u8 {
        match self {
            Message::Open(_) => 1,
            Message::OpenMore(..) => 2,
            Message::Have(..) => 3,
            Message::Turn(_) => 4,
            Message::Item(_) => TAG_ITEM,
            Message::Symbols(..) => 6,
            Message::More(..) => 7,
            Message::Cache(_) => 8,
            Message::CacheAsk(_) => 9,
            Message::Wants(_) => 10,
            Message::Ranges(_) | Message::AlertRanges(_) => 11,
            Message::Banks(_) => 12,
            Message::HeadAsk(_) => 13,
            Message::Scope(_) | Message::Flags(_) => 14,
            Message::Equal(_) => 15,
        }
    }
}

fn encode_digests(values: &SaltedDigests, bytes: &mut Vec<u8>) {
    bytes.extend_from_slice(&values.core);
    bytes.extend_from_slice(&values.head);
}

fn decode_digests(mut reader: Reader<'_>) -> Result<SaltedDigests, DecodeError> {
    let values = SaltedDigests { core: reader.array()?, head: reader.array()? };
    reader.end(values)
}

fn decode_equal(mut reader: Reader<'_>) -> Result<Message, DecodeError> {
    let value = reader.array()?;
    reader.end(Message::Equal(value))
}

fn encode_stream(stream: &Stream, bytes: &mut Vec<u8>) {
    match stream {
        Stream::Head => bytes.push(HEAD),
        Stream::Core(range) => encode_range(range, bytes),
    }
}

fn decode_stream(reader: &mut Reader<'_>) -> Result<Stream, DecodeError> {
    match reader.u8()? {
        HEAD => Ok(Stream::Head),
        bits => reader.range_of(bits).map(Stream::Core),
    }
}

fn decode_symbols(mut reader: Reader<'_>) -> Result<Message, DecodeError> {
    let (stream, start) = (decode_stream(&mut reader)?, reader.u16()?);
    let symbols = reader.rest(Reader::symbol)?;
    if symbols.is_empty() || usize::from(start) + symbols.len() > STREAM_SYMBOLS_MAX {
        return Err(DecodeError::NotCanonical);
    }
    Ok(Message::Symbols(stream, start, symbols))
}

fn decode_more(mut reader: Reader<'_>) -> Result<Message, DecodeError> {
    let (stream, next) = (decode_stream(&mut reader)?, reader.u16()?);
    if reader.is_empty() {
        return Ok(Message::More(stream, next, None));
    }
    let sketch: [u8; SKETCH_BYTES] = reader.array()?;
    let own = reader.rest(|reader| reader.array().map(u16::from_be_bytes))?;
    if own.len() > OWN_NAMED_MAX {
        return Err(DecodeError::NotCanonical);
    }
    Ok(Message::More(stream, next, Some(Box::new(Estimate { sketch, own }))))
}

fn decode_scope(mut reader: Reader<'_>) -> Result<Message, DecodeError> {
    let range = reader.range()?;
    reader.end(Message::Scope(range))
}

fn encode_bucket(bucket: &Bucket, bytes: &mut Vec<u8>) {
    encode_range(&bucket.range, bytes);
    match &bucket.content {
        Content::Children(sums) => {
            bytes.push(0xff);
            sums.iter().for_each(|sum| bytes.extend_from_slice(&sum.to_le_bytes()));
        }
        Content::Elements(elements) => {
            bytes.push(elements.len() as u8);
            for (author, state) in elements {
                encode_author_tag(*author, bytes);
                bytes.extend_from_slice(&state.to_le_bytes());
            }
        }
    }
}

fn decode_bucket(reader: &mut Reader<'_>) -> Result<Bucket, DecodeError> {
    let range = reader.range()?;
    let content = match reader.u8()? {
        0xff if range.bits() <= 64 - FAN_BITS => {
            let mut sums = [0; FAN_OUT];
            for sum in &mut sums {
                *sum = reader.u64()?;
            }
            Content::Children(sums)
        }
        count if usize::from(count) <= LIST_ACCEPTED_MAX => {
            let one = |_| Ok((reader.author()?, reader.u32()?));
            let elements: Vec<(u64, u32)> = (0..count).map(one).collect::<Result<_, _>>()?;
            if elements.windows(2).any(|pair| pair[0].0 >= pair[1].0) {
                return Err(DecodeError::NotCanonical);
            }
            Content::Elements(elements)
        }
        _ => return Err(DecodeError::NotCanonical),
    };
    Ok(Bucket { range, content })
}

/// Sends `values` in as many messages as needed to keep each within about `bytes_max` bytes.
pub(super) fn split_into_messages<T>(
    values: impl IntoIterator<Item = T>,
    bytes_max: usize,
    bytes_of: impl Fn(&T) -> usize,
    outs: &mut Vec<Out>,
    message: impl Fn(Vec<T>) -> Message,
) {
    let (mut pending, mut bytes) = (Vec::new(), 0);
    for value in values {
        let more = bytes_of(&value);
        if !pending.is_empty() && (bytes + more > bytes_max || pending.len() >= PER_MESSAGE_MAX) {
            outs.push(Out::Send(message(core::mem::take(&mut pending)).encode()));
            bytes = 0;
        }
        bytes += more;
        pending.push(value);
    }
    if !pending.is_empty() {
        outs.push(Out::Send(message(pending).encode()));
    }
}
