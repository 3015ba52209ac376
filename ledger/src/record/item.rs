//! Items: the tagged envelope for any record. Links, files and stores all carry a record as a tag
//! byte followed by its encoding.

use super::Signed;
use super::bulletin::Bulletin;
use super::certificate::Certificate;
use super::checkpoint::Checkpoint;
use super::entry::Entry;
use super::freeze::Freeze;
use super::grant::Grant;
use super::proof::Proof;
use super::receipt::Receipt;
use crate::codec::DecodeError;
use crate::id::{AuthorId, BankNumber, Hash, NetworkId};
use crate::limits::ITEM_BYTES_MAX;
use alloc::vec::Vec;

const TAG_CHECKPOINT: u8 = 3;
const TAG_ENTRY: u8 = 7;
const TAG_RECEIPT: u8 = 8;
/// Initial buffer capacity, enough for most items. A payment with a short memo takes 282 bytes.
const INITIAL_CAPACITY_BYTES: usize = 288;

/// A decoded but unverified record of any type. Verify it with [`crate::trust::Trust`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(clippy::large_enum_variant)] // Short-lived: decoded, verified, applied.
pub enum Item {
    /// A bank's certificate for an online key (tag 1).
    Certificate(Signed<Certificate>),
    /// A bank's authorisation for an author to spend offline (tag 2).
    Grant(Signed<Grant>),
    /// A bank's statement of an author's settlement outcomes (tag 3).
    Checkpoint(Signed<Checkpoint>),
    /// A bank's notice that blocks an author (tag 4).
    Freeze(Signed<Freeze>),
    /// A bank's periodic statement of its current time and a hash of all its freezes (tag 5).
    Bulletin(Signed<Bulletin>),
    /// A double-spend proof (tag 6).
    Proof(Proof),
    /// An entry of an author's log (tag 7).
    Entry(Entry),
    /// A payee's acceptance or refusal of a payment (tag 8).
    Receipt(Signed<Receipt>),
}

/// The bank or author that a record is about. Nodes group records by this key when they compare and
/// synchronise their data.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Subject {
    /// A bank, for records about the bank itself: its key certificates and status bulletin.
    Bank(BankNumber),
    /// An author, for records about one device: its grants, log entries, settlement outcomes,
    /// freeze and double-spend proof.
    Author(AuthorId),
}

impl Item {
    /// Decodes an item without verifying its signatures.
    ///
    /// # Errors
    /// Returns a [`DecodeError`] if the tag is unknown, or the rest is not the canonical encoding
    /// of a well-formed record.
    pub fn decode(network: &NetworkId, bytes: &[u8]) -> Result<Self, DecodeError> {
        if bytes.len() > ITEM_BYTES_MAX {
            return Err(DecodeError::TooLong);
        }
        let (tag, record) = bytes.split_first().ok_or(DecodeError::NotCanonical)?;
        Ok(match tag {
            1 => Item::Certificate(Signed::decode(network, record)?),
            2 => Item::Grant(Signed::decode(network, record)?),
            &TAG_CHECKPOINT => Item::Checkpoint(Signed::decode(network, record)?),
            4 => Item::Freeze(Signed::decode(network, record)?),
            5 => Item::Bulletin(Signed::decode(network, record)?),
            6 => Item::Proof(Proof::decode(network, record)?),
            &TAG_ENTRY => Item::Entry(Entry::decode(network, record)?),
            &TAG_RECEIPT => Item::Receipt(Signed::decode(network, record)?),
            other => return Err(DecodeError::Tag(*other)),
        })
    }

    /// Returns whether an encoded item has the receipt tag.
    pub(crate) fn is_receipt(bytes: &[u8]) -> bool {
        bytes.first() == Some(&TAG_RECEIPT)
    }

    /// Returns the bytes after the tag if the encoded item is an entry.
    pub(crate) fn as_entry(bytes: &[u8]) -> Option<&[u8]> {
        bytes.strip_prefix(&[TAG_ENTRY])
    }

    /// Returns the bytes after the tag if the encoded item is a checkpoint.
    pub fn as_checkpoint(bytes: &[u8]) -> Option<&[u8]> {
        bytes.strip_prefix(&[TAG_CHECKPOINT])
    }

    /// Returns the tag byte, followed by the encoded record.
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(INITIAL_CAPACITY_BYTES);
        bytes.push(self.tag());
        match self {
            Item::Certificate(record) => record.encode_to(&mut bytes),
            Item::Grant(record) => record.encode_to(&mut bytes),
            Item::Checkpoint(record) => record.encode_to(&mut bytes),
            Item::Freeze(record) => record.encode_to(&mut bytes),
            Item::Bulletin(record) => record.encode_to(&mut bytes),
            Item::Proof(record) => bytes.extend_from_slice(&record.encode()),
            Item::Entry(record) => record.encode_to(&mut bytes),
            Item::Receipt(record) => record.encode_to(&mut bytes),
        }
        bytes
    }

    fn tag(&self) -> u8 {
        match self {
            Item::Certificate(_) => 1,
            Item::Grant(_) => 2,
            Item::Checkpoint(_) => TAG_CHECKPOINT,
            Item::Freeze(_) => 4,
            Item::Bulletin(_) => 5,
            Item::Proof(_) => 6,
            Item::Entry(_) => TAG_ENTRY,
            Item::Receipt(_) => TAG_RECEIPT,
        }
    }

    /// Returns the record's id: the hash of its signed content, excluding signatures.
    pub fn id(&self) -> Hash {
        match self {
            Item::Certificate(record) => record.id(),
            Item::Grant(record) => record.id(),
            Item::Checkpoint(record) => record.id(),
            Item::Freeze(record) => record.id(),
            Item::Bulletin(record) => record.id(),
            Item::Proof(record) => record.id(),
            Item::Entry(record) => record.id(),
            Item::Receipt(record) => record.id(),
        }
    }

    /// Returns the bank or author that the record is about. For a receipt, this is its signer.
    pub fn subject(&self) -> Subject {
        match self {
            Item::Certificate(record) => Subject::Bank(record.bank),
            Item::Bulletin(record) => Subject::Bank(record.bank),
            Item::Grant(record) => Subject::Author(record.author),
            Item::Checkpoint(record) => Subject::Author(record.author),
            Item::Freeze(record) => Subject::Author(record.author),
            Item::Proof(record) => Subject::Author(record.author()),
            Item::Entry(record) => Subject::Author(record.header().author),
            Item::Receipt(record) => Subject::Author(record.signer),
        }
    }
}
