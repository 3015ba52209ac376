//! Decoders for every protocol record. Field names match the specification's tables.

mod bank;
mod entry;
mod network;
mod receipt;

pub use bank::{Bulletin, Certificate, Checkpoint, Freeze, Frontier, Grant, Honour, Live, Name};
pub use bank::{Policy, ROLE_ISSUE, ROLE_SETTLE};
pub(crate) use entry::{CLOSE, PAYMENT, REFUND};
pub use entry::{Entry, Header, Proof, SignedHeader};
pub use network::{Bank, Network};
pub use receipt::{Receipt, Statement};

use crate::hashes::hash;
use crate::read::{Reader, Refused};

/// A device's identity: its home bank and signing key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Author {
    /// Number of the bank that settles this author's entries.
    pub bank: u16,
    /// Ed25519 public key.
    pub key: [u8; 32],
}

impl Author {
    pub(crate) fn read(reader: &mut Reader<'_>) -> Result<Self, Refused> {
        Ok(Self { bank: reader.u16()?, key: reader.array()? })
    }

    /// Encodes the author as 34 bytes: the little-endian bank number, then the key.
    pub fn to_bytes(self) -> [u8; 34] {
        let mut bytes = [0; 34];
        bytes[..2].copy_from_slice(&self.bank.to_le_bytes());
        bytes[2..].copy_from_slice(&self.key);
        bytes
    }
}

/// A decoded record of any kind.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(clippy::large_enum_variant)] // Values are short-lived, so boxing is not worthwhile.
pub enum Record {
    /// A bank's authorisation of an online key (tag 1).
    Certificate(Certificate),
    /// A bank's enrolment of an author, or its authorisation to spend offline (tag 2).
    Grant(Grant),
    /// A bank's statement of an author's payment outcomes (tag 3).
    Checkpoint(Checkpoint),
    /// A bank's order to refuse an author's payments (tag 4).
    Freeze(Freeze),
    /// A bank's signed time and digest of all its freezes (tag 5).
    Bulletin(Bulletin),
    /// A double-spend proof (tag 6).
    Proof(Proof),
    /// An entry in an author's log (tag 7).
    Entry(Entry),
    /// A payee's signed acceptance or refusal (tag 8).
    Receipt(Receipt),
}

/// A decoded record with its id and signature.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Item {
    /// The record's id: a hash of its content, excluding signatures.
    pub id: [u8; 32],
    /// The decoded record.
    pub record: Record,
    /// The record's signature. `None` for a double-spend proof, whose two headers carry their own.
    pub signature: Option<[u8; 64]>,
}

const ITEM_BYTES_MAX: usize = 16_384;
const PROOF_BYTES: usize = 337;
const BODY_BYTES_MAX: usize = 4_096;

impl Item {
    /// Decodes a tagged item, without verifying its signature.
    ///
    /// # Errors
    /// Returns [`Refused`] if the bytes are not a well-formed item.
    pub fn read(network: &[u8; 32], bytes: &[u8]) -> Result<Self, Refused> {
        if bytes.len() > ITEM_BYTES_MAX {
            return Err(Refused::Length);
        }
        let (tag, record) = bytes.split_first().ok_or(Refused::Canonical)?;
        match tag {
            1 => signed(network, "hundi v1 certificate", record, |reader| {
                Certificate::read(reader).map(Record::Certificate)
            }),
            2 => signed(network, "hundi v1 grant", record, |reader| {
                Grant::read(reader).map(Record::Grant)
            }),
            3 => signed(network, "hundi v1 checkpoint", record, |reader| {
                Checkpoint::read(reader).map(Record::Checkpoint)
            }),
            4 => signed(network, "hundi v1 freeze", record, |reader| {
                Freeze::read(reader).map(Record::Freeze)
            }),
            5 => signed(network, "hundi v1 bulletin", record, |reader| {
                Bulletin::read(reader).map(Record::Bulletin)
            }),
            6 => {
                if record.len() > PROOF_BYTES {
                    return Err(Refused::Length);
                }
                let proof = Proof::read(network, record)?;
                let ids = [proof.headers[0].id, proof.headers[1].id];
                let id = hash("hundi v1 proof", network, &[&ids[0], &ids[1]]);
                Ok(Self { id, record: Record::Proof(proof), signature: None })
            }
            7 => {
                if record.len() > 154 + BODY_BYTES_MAX {
                    return Err(Refused::Length);
                }
                let (entry, signature) = Entry::read(network, record)?;
                Ok(Self { id: entry.id, record: Record::Entry(entry), signature: Some(signature) })
            }
            8 => signed(network, "hundi v1 receipt", record, |reader| {
                Receipt::read(reader).map(Record::Receipt)
            }),
            _ => Err(Refused::Tag),
        }
    }
}

impl Item {
    /// Returns the author that a grant, checkpoint, freeze, proof or entry belongs to.
    pub fn author(&self) -> Option<Author> {
        match &self.record {
            Record::Grant(record) => Some(record.author),
            Record::Checkpoint(record) => Some(record.author),
            Record::Freeze(record) => Some(record.author),
            Record::Proof(record) => Some(record.author),
            Record::Entry(record) => Some(record.header.author),
            Record::Certificate(_) | Record::Bulletin(_) | Record::Receipt(_) => None,
        }
    }

    /// Returns the item's signed headers: one for a log entry, two for a double-spend proof.
    pub fn headers(&self) -> Vec<SignedHeader> {
        match (&self.record, self.signature) {
            (Record::Entry(entry), Some(signature)) => {
                vec![SignedHeader { id: entry.id, header: entry.header.clone(), signature }]
            }
            (Record::Proof(proof), _) => proof.headers.to_vec(),
            _ => Vec::new(),
        }
    }
}

/// Decodes a record that is followed by its 64-byte signature, and computes its id.
fn signed(
    network: &[u8; 32],
    context: &str,
    bytes: &[u8],
    read: impl FnOnce(&mut Reader<'_>) -> Result<Record, Refused>,
) -> Result<Item, Refused> {
    let length = bytes.len().checked_sub(64).ok_or(Refused::Canonical)?;
    let (covered, signature) = bytes.split_at(length);
    let signature: [u8; 64] = signature.try_into().map_err(|_| Refused::Canonical)?;
    let mut reader = Reader::versioned(covered)?;
    let record = read(&mut reader)?;
    reader.end()?;
    Ok(Item { id: hash(context, network, &[covered]), record, signature: Some(signature) })
}
