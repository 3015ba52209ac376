//! Storage keys for records: the bank or author that a record is about, then its type and number. A
//! newer version of a record overwrites the older one.

use crate::id::{AuthorId, BankNumber, Hash, NetworkId, PublicKey, Serial};
use crate::record::item::{Item, Subject};
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};

/// The key under which a node stores an item.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, BorshSerialize, BorshDeserialize,
)]
pub enum Key {
    /// A bank's certificate by number.
    Certificate(BankNumber, u16),
    /// A bank's newest bulletin (periodic signed status).
    Bulletin(BankNumber),
    /// An author's grant, by serial number.
    Grant(AuthorId, Serial),
    /// The bank's newest signed settlement outcomes for an author.
    Checkpoint(AuthorId),
    /// An author's freeze.
    Freeze(AuthorId),
    /// The double-spend proof against an author.
    Proof(AuthorId),
    /// An author's log entry, by the hash of its header.
    Entry(AuthorId, crate::id::Hash),
    /// A payee's receipt, by its signer and id.
    Receipt(AuthorId, crate::id::Hash),
}

impl Key {
    /// Returns the storage key of `item`.
    pub fn of(item: &Item) -> Self {
        match item {
            Item::Certificate(record) => Key::Certificate(record.bank, record.number),
            Item::Bulletin(record) => Key::Bulletin(record.bank),
            Item::Grant(record) => Key::Grant(record.author, record.serial),
            Item::Checkpoint(record) => Key::Checkpoint(record.author),
            Item::Freeze(record) => Key::Freeze(record.author),
            Item::Proof(proof) => Key::Proof(proof.author()),
            Item::Entry(entry) => Key::Entry(entry.header().author, entry.id()),
            Item::Receipt(record) => Key::Receipt(record.signer, record.id()),
        }
    }

    /// Returns the storage key of an encoded item that is known to be valid. A checkpoint is not
    /// decoded beyond its author, because it is long.
    pub fn of_encoded(network: &NetworkId, bytes: &[u8]) -> Option<Self> {
        match Item::as_checkpoint(bytes) {
            Some(record) => AuthorId::deserialize(&mut record.get(1..)?).ok().map(Key::Checkpoint),
            None => Item::decode(network, bytes).ok().as_ref().map(Self::of),
        }
    }

    /// Returns the storage key of a log entry.
    pub fn entry(author: AuthorId, id: Hash) -> Self {
        Key::Entry(author, id)
    }

    /// Returns the storage key of a receipt.
    pub fn receipt(signer: AuthorId, id: Hash) -> Self {
        Key::Receipt(signer, id)
    }

    /// Returns the storage key of a grant.
    pub fn grant(author: AuthorId, serial: Serial) -> Self {
        Key::Grant(author, serial)
    }

    /// Returns the author that the item is about, or `None` for a certificate or bulletin.
    pub fn author(&self) -> Option<AuthorId> {
        match self.subject() {
            Subject::Author(author) => Some(author),
            Subject::Bank(_) => None,
        }
    }

    /// Returns the bank or author that the item is about.
    pub fn subject(&self) -> Subject {
        match self {
            Key::Certificate(bank, _) | Key::Bulletin(bank) => Subject::Bank(*bank),
            Key::Grant(author, _)
            | Key::Checkpoint(author)
            | Key::Freeze(author)
            | Key::Proof(author)
            | Key::Entry(author, _)
            | Key::Receipt(author, _) => Subject::Author(*author),
        }
    }

    /// Encodes the part of the key that follows the bank or author: the record's type tag, then its
    /// number or id, if it has one.
    pub fn within(&self) -> Vec<u8> {
        let (tag, rest): (u8, &[u8]) = match self {
            Key::Certificate(_, number) => (1, &number.to_be_bytes()),
            Key::Grant(_, serial) => (2, &serial.0.to_be_bytes()),
            Key::Checkpoint(_) => (3, &[]),
            Key::Freeze(_) => (4, &[]),
            Key::Bulletin(_) => (5, &[]),
            Key::Proof(_) => (6, &[]),
            Key::Entry(_, id) => (7, &id.0),
            Key::Receipt(_, id) => (8, &id.0),
        };
        let mut bytes = alloc::vec![tag];
        bytes.extend_from_slice(rest);
        bytes
    }
}

/// Encodes the bank or author that a record is about: a 2-byte bank number or a 34-byte author id.
pub fn subject_bytes(subject: &Subject) -> Vec<u8> {
    match subject {
        Subject::Bank(bank) => bank.0.to_le_bytes().to_vec(),
        Subject::Author(author) => author.to_bytes().to_vec(),
    }
}

/// Decodes a 2-byte bank number or a 34-byte author id, as written by [`subject_bytes`]. Returns
/// `None` for any other length.
pub fn subject_from_bytes(bytes: &[u8]) -> Option<Subject> {
    let (bank, key) = bytes.split_first_chunk::<2>()?;
    let bank = BankNumber(u16::from_le_bytes(*bank));
    if key.is_empty() {
        return Some(Subject::Bank(bank));
    }
    Some(Subject::Author(AuthorId { bank, key: PublicKey(key.try_into().ok()?) }))
}
