//! Protocol records: their fields, their encoding, and the transitions between *drafted*, *signed*
//! (decoded but untrusted) and *verified*.
//!
//! `docs/protocol/protocol.md` specifies the wire formats. Acceptance rules are in
//! [`crate::verdict`] and [`crate::replica`].

pub mod bulletin;
pub mod certificate;
pub mod checkpoint;
pub mod clearing;
pub mod entry;
pub mod freeze;
pub mod grant;
pub mod item;
pub mod network;
pub mod proof;
pub mod receipt;

use crate::codec::{self, DecodeError};
use crate::id::{BankNumber, Hash, NetworkId, PublicKey, Signature, hash_in};
use crate::limits::ITEM_BYTES_MAX;
use crate::sign::{SignatureError, Signer, Verifier};
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use core::ops::Deref;

/// The record format version that this build reads and writes. It is the first byte of every
/// record.
pub const VERSION: u8 = 1;

/// Length of an Ed25519 signature, in bytes.
pub const SIGNATURE_BYTES: usize = 64;

/// A record that is encoded as its fields, followed by one signature over all of them.
pub trait Record: BorshSerialize + BorshDeserialize {
    /// The BLAKE3 context string that separates this type's ids from those of other types.
    const CONTEXT: &'static str;

    /// Validates the record's fields, independently of other records.
    ///
    /// # Errors
    /// Returns [`DecodeError::Rule`] with the violated rule.
    fn check(&self) -> Result<(), DecodeError>;
}

/// A record that a bank signs with an online key certified by its root key.
pub trait BankRecord: Record {
    /// The role that the signing certificate must have: [`certificate::ROLE_ISSUE`] or
    /// [`certificate::ROLE_SETTLE`].
    const ROLE: u8;
    /// Returns the signing bank.
    fn bank(&self) -> BankNumber;
    /// Returns the number of the certificate for the signing key.
    fn certificate(&self) -> u16;
    /// Returns the sequence number of the bank's latest periodic status bulletin when it signed
    /// this record. The number acts as a timestamp: a bank can revoke everything that a key signed
    /// after a given bulletin.
    fn epoch(&self) -> u32;
}

/// A well-formed record with its id and signature. The signature is trusted only once the value is
/// wrapped in [`Verified`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Signed<T> {
    id: Hash,
    record: T,
    signature: Signature,
}

impl<T: Record> Signed<T> {
    /// Decodes a record and its trailing signature, and computes the id from the bytes as received.
    /// The signature is not verified.
    ///
    /// # Errors
    /// Returns a [`DecodeError`] if `bytes` is not the canonical encoding of a well-formed record.
    pub fn decode(network: &NetworkId, bytes: &[u8]) -> Result<Self, DecodeError> {
        let length = bytes.len().checked_sub(SIGNATURE_BYTES).ok_or(DecodeError::NotCanonical)?;
        let (covered, signature) = bytes.split_at(length);
        check_version(covered)?;
        let record: T = codec::decode(covered, ITEM_BYTES_MAX)?;
        record.check()?;
        let signature = Signature(signature.try_into().map_err(|_| DecodeError::NotCanonical)?);
        Ok(Self { id: hash_in(T::CONTEXT, network, &[covered]), record, signature })
    }

    /// Returns the encoded record, followed by its signature.
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        self.encode_to(&mut bytes);
        bytes
    }

    pub(crate) fn encode_to(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&codec::encode(&self.record));
        out.extend_from_slice(&self.signature.0);
    }

    /// Verifies the record's signature against `key`.
    ///
    /// # Errors
    /// Returns [`SignatureError`] if `key` did not sign this record in this network.
    pub(crate) fn verify(
        self,
        key: &PublicKey,
        verifier: &mut Verifier,
    ) -> Result<Verified<Self>, SignatureError> {
        verifier.verify(key, &self.id, &self.signature)?;
        Ok(Verified(self))
    }
}

impl<T> Signed<T> {
    /// Returns the record's id: the hash of its fields, excluding the signature.
    pub fn id(&self) -> Hash {
        self.id
    }

    /// Returns the signature over the record's id.
    pub fn signature(&self) -> Signature {
        self.signature
    }
}

impl<T> Deref for Signed<T> {
    type Target = T;
    fn deref(&self) -> &T {
        &self.record
    }
}

/// Validates and signs a record.
///
/// # Errors
/// Returns a [`DecodeError`], without signing, if the record violates a rule or is too large.
pub fn sign<T: Record>(
    network: &NetworkId,
    record: T,
    key: &dyn Signer,
) -> Result<Verified<Signed<T>>, DecodeError> {
    record.check()?;
    let bytes = codec::encode(&record);
    if bytes.len() + SIGNATURE_BYTES >= ITEM_BYTES_MAX {
        return Err(DecodeError::TooLong);
    }
    let id = hash_in(T::CONTEXT, network, &[&bytes]);
    Ok(Verified(Signed { id, signature: key.sign(&id), record }))
}

/// A value whose signatures are valid and whose signers were authorised.
///
/// Only this crate constructs it, by verifying a decoded record, signing a new one or reloading one
/// from the node's own store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Verified<T>(pub(crate) T);

impl<T> Verified<T> {
    /// Wraps a value from this node's own store without verifying it again.
    ///
    /// The store holds only verified items, and anyone who can modify it can also modify the
    /// program. Never use this for bytes from another source.
    pub(crate) fn stored(value: T) -> Self {
        Self(value)
    }

    /// Unwraps the verified value.
    pub fn into_inner(self) -> T {
        self.0
    }
}

impl<T> Deref for Verified<T> {
    type Target = T;
    fn deref(&self) -> &T {
        &self.0
    }
}

/// Checks that the first byte is the supported record version.
pub(crate) fn check_version(bytes: &[u8]) -> Result<(), DecodeError> {
    match bytes.first() {
        Some(&VERSION) => Ok(()),
        Some(&other) => Err(DecodeError::Version(other)),
        None => Err(DecodeError::NotCanonical),
    }
}

/// Returns [`DecodeError::Rule`] with the text `rule` unless `holds` is true.
pub(crate) fn rule(holds: bool, rule: &'static str) -> Result<(), DecodeError> {
    if holds { Ok(()) } else { Err(DecodeError::Rule(rule)) }
}

/// Returns the id that a record has once it is signed.
pub fn id_of<T: Record>(network: &NetworkId, record: &T) -> Hash {
    hash_in(T::CONTEXT, network, &[&codec::encode(record)])
}
