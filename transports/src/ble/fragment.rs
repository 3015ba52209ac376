//! Wire format of a fragment: one GATT write, notification or L2CAP unit.
//!
//! A fragment carries numbered stream data, an acknowledgement, both, or an abort. The number and
//! flags share a two-byte header, so that a payment's first message needs no extra write. The layer
//! above maps fragments to links.

use thiserror::Error;

use crate::ble::limits::{FRAGMENT_BYTES_MAX, WINDOW_FRAGMENTS};

/// Modulus of fragment numbers on the wire. At 128 times the window, a fragment must be delayed by
/// about 4,000 others to be mistaken for a new one.
pub const NUMBERS: u64 = 1 << 12;

/// Size of the fragment header, in bytes.
pub const HEADER_BYTES: usize = 2;

const DATA: u16 = 1;
const ACK: u16 = 2;
const RESET: u16 = 4;
const FIRST: u16 = 8;

/// A decoded fragment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fragment<'a> {
    /// Stream data, an acknowledgement, or both. At least one is present.
    Parts {
        /// Acknowledgement of the data that the fragment's sender has received.
        ack: Option<Ack>,
        /// Stream data from the fragment's sender.
        data: Option<Data<'a>>,
    },
    /// The sender has aborted the link.
    Reset,
}

/// A numbered segment of the byte stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Data<'a> {
    /// Fragment number modulo [`NUMBERS`], starting at 0.
    pub number: u16,
    /// Whether this is the stream's first fragment, as opposed to a number that has wrapped to 0.
    /// Reveals a peer that restarts on an existing connection.
    pub first: bool,
    /// The payload, at least one byte.
    pub bytes: &'a [u8],
}

/// A selective acknowledgement, with the receive window.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ack {
    /// Number of the first missing fragment, modulo [`NUMBERS`].
    pub next: u16,
    /// Receive window: the number of fragments accepted from `next` onwards.
    pub room: u8,
    /// Bitmap of fragments received out of order: bit n is set if `next + 1 + n` has arrived.
    pub beyond: u32,
}

/// Reason why a fragment is invalid. Honest peers never send one, so the caller should end the
/// link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum DecodeError {
    /// The fragment is truncated, or has neither data nor an acknowledgement.
    #[error("fragment is too short")]
    Short,
    /// The fragment is longer than [`FRAGMENT_BYTES_MAX`].
    #[error("fragment of {bytes} bytes; at most {FRAGMENT_BYTES_MAX} are allowed")]
    TooLong {
        /// Size of the fragment, in bytes.
        bytes: usize,
    },
    /// The encoding is not canonical, or has invalid flags or fields.
    #[error("malformed fragment")]
    Unknown,
}

impl Ack {
    /// Returns the encoded size of the acknowledgement, in bytes.
    pub fn encoded_bytes(&self) -> usize {
        3 + self.bitmap_bytes()
    }

    fn bitmap_bytes(&self) -> usize {
        4 - self.beyond.leading_zeros() as usize / 8
    }

    fn encode(&self, to: &mut Vec<u8>) {
        let bitmap = self.bitmap_bytes();
        // The bitmap length is at most 4, so it fits in the upper four bits.
        let word = (self.next & 0x0fff) | ((bitmap as u16) << 12);
        to.extend_from_slice(&word.to_le_bytes());
        to.push(self.room);
        to.extend_from_slice(&self.beyond.to_le_bytes()[..bitmap]);
    }

    /// Decodes the acknowledgement at the start of `bytes`, and returns it with the remaining
    /// bytes.
    fn decode(bytes: &[u8]) -> Result<(Self, &[u8]), DecodeError> {
        let [low, high, room, rest @ ..] = bytes else {
            return Err(DecodeError::Short);
        };
        let word = u16::from_le_bytes([*low, *high]);
        let bitmap = usize::from(word >> 12);
        if bitmap > 4 || u64::from(*room) > WINDOW_FRAGMENTS {
            return Err(DecodeError::Unknown);
        }
        let (given, rest) = rest.split_at_checked(bitmap).ok_or(DecodeError::Short)?;
        if given.last() == Some(&0) {
            return Err(DecodeError::Unknown);
        }
        let mut beyond = [0; 4];
        beyond[..bitmap].copy_from_slice(given);
        let beyond = u32::from_le_bytes(beyond);
        Ok((Ack { next: word & 0x0fff, room: *room, beyond }, rest))
    }
}

impl Fragment<'_> {
    /// Encodes the fragment.
    pub fn encode(&self) -> Vec<u8> {
        let (ack, data) = match self {
            Fragment::Parts { ack, data } => (ack, data),
            Fragment::Reset => return (RESET << 12).to_le_bytes().to_vec(),
        };
        let mut word = 0;
        if ack.is_some() {
            word |= ACK << 12;
        }
        if let Some(data) = data {
            word |= (DATA << 12) | (data.number & 0x0fff);
            if data.first {
                word |= FIRST << 12;
            }
        }
        let mut bytes = word.to_le_bytes().to_vec();
        if let Some(ack) = ack {
            ack.encode(&mut bytes);
        }
        if let Some(data) = data {
            bytes.extend_from_slice(data.bytes);
        }
        bytes
    }
}

/// Decodes a fragment. Also a fuzzing entry point.
///
/// # Errors
/// Returns [`DecodeError`] unless `bytes` is the canonical encoding of a fragment.
pub fn decode(bytes: &[u8]) -> Result<Fragment<'_>, DecodeError> {
    if bytes.len() > FRAGMENT_BYTES_MAX {
        return Err(DecodeError::TooLong { bytes: bytes.len() });
    }
    let [low, high, rest @ ..] = bytes else {
        return Err(DecodeError::Short);
    };
    let word = u16::from_le_bytes([*low, *high]);
    let (flags, number) = (word >> 12, word & 0x0fff);
    if flags == RESET {
        let alone = number == 0 && rest.is_empty();
        return if alone { Ok(Fragment::Reset) } else { Err(DecodeError::Unknown) };
    }
    let (has_data, has_ack, first) = (flags & DATA != 0, flags & ACK != 0, flags & FIRST != 0);
    if flags & RESET != 0 || (!has_data && (number != 0 || first)) || (first && number != 0) {
        return Err(DecodeError::Unknown);
    }
    let (ack, rest) = if has_ack {
        let (ack, rest) = Ack::decode(rest)?;
        (Some(ack), rest)
    } else {
        (None, rest)
    };
    match (has_data, rest) {
        (true, []) => Err(DecodeError::Short),
        (true, bytes) => Ok(Fragment::Parts { ack, data: Some(Data { number, first, bytes }) }),
        (false, []) if has_ack => Ok(Fragment::Parts { ack, data: None }),
        (false, []) => Err(DecodeError::Short),
        (false, _) => Err(DecodeError::Unknown),
    }
}

/// Returns the shortest signed distance from the full fragment number `from` to the wire number
/// `number`, allowing for wrap-around.
pub fn distance(from: u64, number: u16) -> i64 {
    let ahead = u64::from(number).wrapping_sub(from) % NUMBERS;
    let signed = i64::try_from(ahead).unwrap_or(0);
    if ahead < NUMBERS / 2 { signed } else { signed - NUMBERS as i64 }
}

/// Reduces a full fragment number to its wire form, modulo [`NUMBERS`].
pub fn wire(number: u64) -> u16 {
    (number % NUMBERS) as u16
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn acks() -> impl Strategy<Value = Ack> {
        (0_u16..4096, 0_u8..=32, prop_oneof![Just(0), any::<u32>(), 0_u32..70_000])
            .prop_map(|(next, room, beyond)| Ack { next, room, beyond })
    }

    proptest! {
        #[test]
        fn fragment_round_trips(
            ack in proptest::option::of(acks()),
            number in 0_u16..4096,
            first in any::<bool>(),
            bytes in proptest::collection::vec(any::<u8>(), 0..60),
        ) {
            let first = first && number == 0;
            let data = (!bytes.is_empty()).then_some(Data { number, first, bytes: &bytes });
            prop_assume!(ack.is_some() || data.is_some());
            let fragment = Fragment::Parts { ack, data };
            let encoded = fragment.encode();
            let ack_bytes = ack.map_or(0, |ack| ack.encoded_bytes());
            prop_assert_eq!(encoded.len(), HEADER_BYTES + ack_bytes + bytes.len());
            prop_assert_eq!(decode(&encoded), Ok(fragment));
        }

        #[test]
        fn fragment_encoding_is_canonical(
            bytes in proptest::collection::vec(any::<u8>(), 0..12),
        ) {
            if let Ok(fragment) = decode(&bytes) {
                prop_assert_eq!(fragment.encode(), bytes);
            }
        }

        #[test]
        fn fragment_number_distance_handles_wrap_around(from in any::<u32>(), step in -2048_i64..2048) {
            let from = u64::from(from) + 4096;
            let number = from.checked_add_signed(step).unwrap();
            prop_assert_eq!(distance(from, wire(number)), step);
        }
    }

    #[test]
    fn malformed_fragments_are_rejected() {
        let flags = |flags: u16, number: u16| ((flags << 12) | number).to_le_bytes().to_vec();
        let with = |mut bytes: Vec<u8>, more: &[u8]| {
            bytes.extend_from_slice(more);
            bytes
        };
        assert_eq!(decode(&[]), Err(DecodeError::Short));
        assert_eq!(decode(&[0]), Err(DecodeError::Short));
        assert_eq!(decode(&flags(0, 0)), Err(DecodeError::Short));
        assert_eq!(decode(&flags(0, 1)), Err(DecodeError::Unknown));
        assert_eq!(decode(&flags(DATA, 0)), Err(DecodeError::Short));
        assert_eq!(decode(&with(flags(DATA | FIRST, 1), b"x")), Err(DecodeError::Unknown));
        assert_eq!(decode(&with(flags(ACK, 0), &[0, 0])), Err(DecodeError::Short));
        assert_eq!(decode(&with(flags(ACK, 0), &[0, 0, 33])), Err(DecodeError::Unknown));
        assert_eq!(decode(&with(flags(ACK, 0), &[0, 0x50, 0])), Err(DecodeError::Unknown));
        assert_eq!(decode(&with(flags(ACK, 0), &[0, 0x10, 0])), Err(DecodeError::Short));
        assert_eq!(decode(&with(flags(ACK, 0), &[0, 0x10, 0, 0])), Err(DecodeError::Unknown));
        assert_eq!(decode(&with(flags(ACK, 0), &[0, 0, 0, 9])), Err(DecodeError::Unknown));
        assert_eq!(decode(&flags(RESET | ACK, 0)), Err(DecodeError::Unknown));
        assert_eq!(decode(&flags(RESET, 0)), Ok(Fragment::Reset));
        assert_eq!(decode(&with(flags(RESET, 0), &[0])), Err(DecodeError::Unknown));
        let bytes = FRAGMENT_BYTES_MAX + 1;
        assert_eq!(decode(&vec![0; bytes]), Err(DecodeError::TooLong { bytes }));
    }
}
