//! Plaintext bodies of log entries, one type per kind of entry. Once encrypted, a body is readable
//! only by the payer's bank and the payee.

use crate::codec::{self, DecodeError, Text};
use crate::id::{AuthorId, Hash, RequestId, Serial};
use crate::limits::{BODY_BYTES_MAX, MEMO_BYTES_MAX, PAYMENT_PARTS_MAX};
use crate::money::Amount;
use crate::record::entry::Kind;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};

/// A geographic location, rounded to hundredths of a degree (about a kilometre).
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Place {
    /// Latitude in hundredths of a degree, north positive.
    pub latitude_centi: i16,
    /// Longitude in hundredths of a degree, east positive.
    pub longitude_centi: i16,
}

/// The decrypted body of a payment entry.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Payment {
    /// The recipient of the payment.
    pub payee: AuthorId,
    /// The id of the payment request that this payment fulfils.
    pub request: RequestId,
    /// Free-text note from the payer.
    pub memo: Text<MEMO_BYTES_MAX>,
    /// Spending category in the network's numbering, or 0 if unspecified.
    pub category: u8,
    /// Location of the payment, if the payer chose to share it.
    pub place: Option<Place>,
    /// Either the id of a group of people sharing the bill that is being paid or, if the entry is
    /// one part of a larger payment, an encoded [`Part`].
    pub group: Option<[u8; 8]>,
}

/// Marks a payment as one of several consecutive log entries that together pay one amount.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Part {
    /// Index of this part, from 0.
    pub place: u8,
    /// Total amount of all parts.
    pub whole: Amount,
}

impl Part {
    /// Marker byte that distinguishes an encoded `Part` from a group id in [`Payment::group`].
    const MARK: u8 = b'+';

    /// Encodes this part as the eight bytes of a payment's [`Payment::group`] field. Returns `None`
    /// if the total amount does not fit in six bytes.
    pub fn written(self) -> Option<[u8; 8]> {
        let [a, b, c, d, e, f, 0, 0] = self.whole.minor().to_le_bytes() else { return None };
        Some([Self::MARK, self.place, a, b, c, d, e, f])
    }

    /// Decodes a [`Payment::group`] value. Returns `None` if it is not a valid part.
    pub fn read(group: [u8; 8]) -> Option<Self> {
        let [Self::MARK, place, a, b, c, d, e, f] = group else { return None };
        let whole = Amount::new(u64::from_le_bytes([a, b, c, d, e, f, 0, 0])).ok()?;
        (usize::from(place) < PAYMENT_PARTS_MAX).then_some(Self { place, whole })
    }
}

/// The decrypted body of a refund entry.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Refund {
    /// The recipient of the refund: the payer of the original payment.
    pub payee: AuthorId,
    /// The header hash of the original payment.
    pub original: Hash,
    /// The amount refunded.
    pub sum: Amount,
    /// Free-text note from the refunding party.
    pub memo: Text<MEMO_BYTES_MAX>,
}

/// The decrypted body of a request for the next spending grant. Only the bank can read it.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct GrantRequest {
    /// Serial number of the requested grant.
    pub serial: Serial,
    /// The requested spending limit.
    pub limit: Amount,
}

/// A decrypted entry body of any kind.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Plaintext {
    /// The body of a [`Kind::PAYMENT`] entry.
    Payment(Payment),
    /// The body of a [`Kind::REFUND`] entry.
    Refund(Refund),
    /// The body of a [`Kind::GRANT_REQUEST`] entry.
    GrantRequest(GrantRequest),
}

impl Plaintext {
    /// Decodes the decrypted body of an entry of the given `kind`.
    ///
    /// # Errors
    /// Returns a [`DecodeError`] if `bytes` is not a valid body of that kind, or the kind has no
    /// encrypted body.
    pub fn decode(kind: Kind, bytes: &[u8]) -> Result<Self, DecodeError> {
        match kind {
            Kind::PAYMENT => codec::decode(bytes, BODY_BYTES_MAX).map(Self::Payment),
            Kind::REFUND => codec::decode(bytes, BODY_BYTES_MAX).map(Self::Refund),
            Kind::GRANT_REQUEST => codec::decode(bytes, BODY_BYTES_MAX).map(Self::GrantRequest),
            _ => Err(DecodeError::Rule("this kind has no sealed body")),
        }
    }

    /// Returns the canonical encoding of the body.
    pub fn encode(&self) -> Vec<u8> {
        match self {
            Self::Payment(body) => codec::encode(body),
            Self::Refund(body) => codec::encode(body),
            Self::GrantRequest(body) => codec::encode(body),
        }
    }

    /// Returns the recipient of a payment or refund, or `None` for a grant request.
    pub fn payee(&self) -> Option<AuthorId> {
        match self {
            Self::Payment(body) => Some(body.payee),
            Self::Refund(body) => Some(body.payee),
            Self::GrantRequest(_) => None,
        }
    }
}

impl GrantRequest {
    /// In place of a serial number: the phone is idle, and knows
    /// [extended halves](crate::limits::IDLE_EXTENSION_SECONDS). Earlier banks only log the number.
    pub const IDLE: Serial = Serial(u16::MAX);
}
