//! Payment requests, which a payee presents as a QR code or link.
//!
//! The text form is `HUNDI:` followed by the base32 of the encoded [`PaymentRequest`] and a
//! four-byte checksum. The base32 is RFC 4648, unpadded and upper case, which QR codes store
//! compactly.

pub mod named;

use crate::codec::{self, DecodeError, List, Text};
use crate::id::{AuthorId, NetworkId, RequestId, SealingKey};
use crate::limits::MEMO_BYTES_MAX;
use crate::money::{Amount, Currency};
use crate::record::VERSION;
use alloc::string::String;
use borsh::{BorshDeserialize, BorshSerialize};
use data_encoding::BASE32_NOPAD;
use thiserror::Error;

const SCHEME: &str = "HUNDI:";
const CHECK_BYTES: usize = 4;
const BYTES_MAX: usize = 1024;
/// Maximum number of connection hints (addresses at which to reach the payee) in a payment request.
pub const HINTS_MAX: usize = 4;
/// Maximum length of a connection hint, in bytes.
pub const HINT_BYTES_MAX: usize = 128;
/// The hint that the payee's Bluetooth session takes all parts of a payment in one batch.
pub const PARTS_HINT: &str = "parts";

/// Prefix that marks a request id as reusable by many payers, as for a printed QR code. A random id
/// has it by chance with a probability of 2^-32. Reusable requests from older releases lack it.
const STANDING: [u8; 4] = *b"many";
/// Prefix that marks a request id as single-use, and as accepting a payment split into several log
/// entries. It leaves 40 random bits to distinguish a shop's sales. If an older release generates
/// this prefix by chance, its payee refuses the split payment and the payer gets the money back.
const IN_PARTS: [u8; 3] = *b"prt";
/// Prefix that marks a request id as both reusable by many payers and accepting a payment split
/// into several log entries.
const STANDING_IN_PARTS: [u8; 5] = *b"many+";

impl RequestId {
    /// Returns this request id with a prefix that tells the payer that it may split the payment
    /// into several log entries.
    #[must_use]
    pub fn in_parts(mut self) -> Self {
        let mark: &[u8] = if self.is_standing() { &STANDING_IN_PARTS } else { &IN_PARTS };
        self.0[..mark.len()].copy_from_slice(mark);
        self
    }

    /// Marks a random request id as reusable by many payers, as for a printed QR code.
    #[must_use]
    pub fn standing(self) -> Self {
        let [.., e, f, g, h] = self.0;
        let [a, b, c, d] = STANDING;
        Self([a, b, c, d, e, f, g, h])
    }

    /// Returns whether the id is that of a reusable request.
    pub fn is_standing(&self) -> bool {
        self.0.starts_with(&STANDING)
    }

    /// Returns whether the id is that of a single-use request. An id from before release 0.1.0 may
    /// be marked neither as this nor as [reusable](Self::is_standing).
    pub fn is_single_use(&self) -> bool {
        self.0.starts_with(&IN_PARTS)
    }
}

/// A payee's request for payment. It is unsigned, and does not authenticate the payee.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct PaymentRequest {
    /// Format version, always [`VERSION`].
    pub version: u8,
    /// The payee's network.
    pub network: NetworkId,
    /// The recipient of the payment.
    pub payee: AuthorId,
    /// The payee's X25519 key, to which the payer encrypts the payment.
    pub payee_sealing: SealingKey,
    /// The request's id, which the payer copies into the payment so that the payee can match the
    /// two.
    pub request: RequestId,
    /// The currency of the payment.
    pub currency: Currency,
    /// The amount requested, or `None` if the payer chooses.
    pub amount: Option<Amount>,
    /// Expiry time, in Unix seconds.
    pub expires: u32,
    /// Free-text description of the purchase.
    pub memo: Text<MEMO_BYTES_MAX>,
    /// Ways to reach the payee: local network addresses, a Bluetooth session or a village hub.
    pub hints: List<Text<HINT_BYTES_MAX>, HINTS_MAX>,
}

/// The reason why text could not be parsed as a payment request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum ParseRequestError {
    /// The text does not start with `HUNDI:`.
    #[error("this is not a payment request: copy the whole link or code")]
    Scheme,
    /// The encoding or checksum is invalid, because characters are missing or altered.
    #[error("the payment request is damaged: scan it again or copy all of it")]
    Damaged,
    /// The checksum is valid but the fields do not decode, typically because of a newer version.
    #[error("this program is too old for the payment request (version {0}): update it")]
    Decode(DecodeError),
}

impl PaymentRequest {
    /// Returns whether the request may be paid in several [parts](crate::body::Part). A Bluetooth
    /// request may only with [`PARTS_HINT`].
    pub fn takes_parts(&self) -> bool {
        let is_session = self.hints.iter().any(|hint| hint.starts_with("ble:"));
        self.request == self.request.in_parts()
            && (!is_session || self.hints.iter().any(|it| &**it == PARTS_HINT))
    }

    /// Encodes the request as `HUNDI:` text for a QR code or link.
    pub fn to_uri(&self) -> String {
        let mut bytes = codec::encode(self);
        let check = request_checksum(&bytes);
        bytes.extend_from_slice(&check);
        let mut uri = String::from(SCHEME);
        BASE32_NOPAD.encode_append(&bytes, &mut uri);
        uri
    }

    /// Parses the output of [`Self::to_uri`], ignoring case and surrounding white space.
    ///
    /// # Errors
    /// Returns a [`ParseRequestError`] if the scheme, checksum or contents are invalid.
    pub fn parse(text: &str) -> Result<Self, ParseRequestError> {
        let upper = text.trim().to_ascii_uppercase();
        let code = upper.strip_prefix(SCHEME).ok_or(ParseRequestError::Scheme)?;
        let bytes = BASE32_NOPAD.decode(code.as_bytes()).map_err(|_| ParseRequestError::Damaged)?;
        let split = bytes.len().checked_sub(CHECK_BYTES).ok_or(ParseRequestError::Damaged)?;
        let (record, given) = bytes.split_at(split);
        if request_checksum(record) != given {
            return Err(ParseRequestError::Damaged);
        }
        crate::record::check_version(record).map_err(ParseRequestError::Decode)?;
        codec::decode(record, BYTES_MAX).map_err(ParseRequestError::Decode)
    }
}

fn request_checksum(bytes: &[u8]) -> [u8; CHECK_BYTES] {
    let hash = blake3::derive_key("hundi v1 payment request", bytes);
    core::array::from_fn(|at| hash[at])
}

/// The format version of new payment requests.
pub const REQUEST_VERSION: u8 = VERSION;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::id::{BankNumber, PublicKey};
    use alloc::vec;

    #[test]
    fn request_uri_round_trips_and_detects_corruption() {
        let request = PaymentRequest {
            version: REQUEST_VERSION,
            network: NetworkId([1; 32]),
            payee: AuthorId { bank: BankNumber(1), key: PublicKey([2; 32]) },
            payee_sealing: SealingKey([3; 32]),
            request: RequestId([4; 8]),
            currency: Currency::new("INR").unwrap(),
            amount: Some(Amount::new(12_50).unwrap()),
            expires: 77,
            memo: Text::new("चाय").unwrap(),
            hints: List::new(vec![Text::new("/ip4/127.0.0.1/tcp/4001").unwrap()]).unwrap(),
        };
        let uri = request.to_uri();
        assert_eq!(PaymentRequest::parse(&uri), Ok(request.clone()));
        assert_eq!(PaymentRequest::parse(&uri.to_lowercase()), Ok(request));
        assert_eq!(PaymentRequest::parse("https://x"), Err(ParseRequestError::Scheme));
        for at in SCHEME.len()..uri.len() {
            let mut damaged = uri.clone().into_bytes();
            damaged[at] = if damaged[at] == b'A' { b'B' } else { b'A' };
            let damaged = String::from_utf8(damaged).unwrap();
            assert!(PaymentRequest::parse(&damaged).is_err(), "character {at}");
            assert!(PaymentRequest::parse(&uri[..at]).is_err(), "cut at {at}");
        }
    }
}
