//! Payment offers: a single message from the payer with everything that the payee needs to validate
//! a payment.

use crate::codec::{self, DecodeError, List};
use crate::limits::ITEM_BYTES_MAX;
use crate::record::entry::SignedHeader;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};

/// Maximum number of supporting records sent with a payment. A payee needs six: two bank
/// certificates, the enrolment grant, the spending grant, the bank's checkpoint and its bulletin.
pub const OFFER_ITEMS_MAX: usize = 8;
/// Maximum size of an encoded offer, in bytes.
pub const OFFER_BYTES_MAX: usize = 2 * ITEM_BYTES_MAX;

/// A payment entry bundled with the records that its payee needs to verify it offline.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Offer {
    /// Encoded records that the payee needs for verification, in dependency order: bank
    /// certificates, grants, the payer's checkpoint.
    pub records: List<List<u8, ITEM_BYTES_MAX>, OFFER_ITEMS_MAX>,
    /// The preceding header in the payer's log. It is omitted if the entry is the first, or if the
    /// bank's checkpoint shows that all earlier entries are processed.
    pub previous: Option<SignedHeader>,
    /// The payment entry, encoded as an item.
    pub entry: List<u8, ITEM_BYTES_MAX>,
}

impl Offer {
    /// Decodes an offer without verifying its contents.
    ///
    /// # Errors
    /// Returns a [`DecodeError`] if `bytes` is not the canonical encoding of an offer.
    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        codec::decode(bytes, OFFER_BYTES_MAX)
    }

    /// Returns the canonical encoding of the offer.
    pub fn encode(&self) -> Vec<u8> {
        codec::encode(self)
    }
}
