//! Payment offers: a single message from the payer with everything that the payee needs to validate
//! a payment.

use crate::codec::{self, DecodeError, List};
use crate::limits::ITEM_BYTES_MAX;
use crate::record::entry::SignedHeader;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};

/// Maximum number of supporting records sent with a payment. A payee needs six, all signed by the
/// payer's bank: two key certificates, the payer's enrolment and spending grants, the payer's
/// settlement outcomes and the bank's status bulletin.
pub const OFFER_ITEMS_MAX: usize = 8;
/// Maximum size of an encoded offer, in bytes.
pub const OFFER_BYTES_MAX: usize = 2 * ITEM_BYTES_MAX;

/// A payment entry bundled with the records that its payee needs to verify it offline.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Offer {
    /// Encoded records that the payee needs to verify the payment, in dependency order: the bank's
    /// certificates, the payer's grants, then the bank's statement of the payer's settled payments
    /// (checkpoint).
    pub records: List<List<u8, ITEM_BYTES_MAX>, OFFER_ITEMS_MAX>,
    /// Header of the entry just before this payment in the payer's log. It is omitted if there is
    /// none, or if the bank has confirmed processing all earlier entries.
    pub previous: Option<SignedHeader>,
    /// The payer's log entry for the payment, encoded with its record type tag.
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
