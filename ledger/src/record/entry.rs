//! Log entries: the signed records in an author's log.
//!
//! An entry's public header states its amount and the running total spent under its grant, so
//! anyone can detect two entries that spend the same funds. The body is encrypted or empty.

use super::proof::Claim;
use super::{SIGNATURE_BYTES, VERSION, Verified, check_version, rule};
use crate::codec::{self, DecodeError};
use crate::id::{AuthorId, Hash, NetworkId, Serial, Signature, hash_in};
use crate::limits::BODY_BYTES_MAX;
use crate::money::Amount;
use crate::sign::{SecretKey, SignatureError, Verifier};
use alloc::vec::Vec;
use borsh::io::{Error, ErrorKind, Read, Result as IoResult, Write};
use borsh::{BorshDeserialize, BorshSerialize};

const HEADER_CONTEXT: &str = "hundi v1 entry header";
const BODY_CONTEXT: &str = "hundi v1 entry body";

/// Size of an encoded header without its body hash, in bytes. See [`Header::head`].
pub const HEAD_BYTES: usize = 90;
/// Size of an encoded header, in bytes.
pub const HEADER_BYTES: usize = HEAD_BYTES + 32;
/// Size of an encoded entry without its body, in bytes.
pub const ENTRY_OVERHEAD_BYTES: usize = HEAD_BYTES + SIGNATURE_BYTES;

/// The type of a log entry. A node relays even kinds that it does not know, under the rules of the
/// log ([`Class`]) to which they belong.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, BorshSerialize, BorshDeserialize,
)]
pub struct Kind(pub u8);

impl Kind {
    /// A payment to a payee.
    pub const PAYMENT: Kind = Kind(1);
    /// A full or partial refund of a payment.
    pub const REFUND: Kind = Kind(2);
    /// A request to the bank for the next spending grant.
    pub const GRANT_REQUEST: Kind = Kind(3);
    /// Ends a spending grant early, so that the bank can release the unspent funds reserved for it.
    pub const CLOSE: Kind = Kind(4);
    /// Reserved for future use: an account owner's approval of a payment made by someone else from
    /// that account.
    pub const APPROVAL: Kind = Kind(5);
    /// Reserved: a change to a shared document.
    pub const DOCUMENT: Kind = Kind(0x81);

    /// Returns which of an author's two logs (money or documents) holds entries of this kind.
    pub fn class(self) -> Class {
        if self.0 & 0x80 == 0 { Class::Money } else { Class::Document }
    }
}

/// Identifies one of an author's two logs. Each has its own sequence numbers.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, BorshSerialize, BorshDeserialize,
)]
#[borsh(use_discriminant = true)]
#[repr(u8)]
pub enum Class {
    /// Payments, refunds and grant management.
    Money = 0,
    /// Encrypted document changes. Their [`Kind`] has the top bit set.
    Document = 1,
}

/// An entry's position in its log. It is encoded as the sequence number followed by the previous
/// entry's hash, which is all zeros for the first entry only.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Position {
    /// The first entry, with sequence number 0.
    First,
    /// An entry that directly follows another.
    After {
        /// The sequence number, above 0.
        sequence: u32,
        /// The hash of the preceding entry's header in the same log.
        previous: Hash,
    },
}

impl Position {
    /// Returns the sequence number.
    pub fn sequence(&self) -> u32 {
        match self {
            Position::First => 0,
            Position::After { sequence, .. } => *sequence,
        }
    }

    /// Returns the hash of the preceding header, or `None` for the first entry.
    pub fn previous(&self) -> Option<Hash> {
        match self {
            Position::First => None,
            Position::After { previous, .. } => Some(*previous),
        }
    }
}

impl BorshSerialize for Position {
    fn serialize<W: Write>(&self, writer: &mut W) -> IoResult<()> {
        self.sequence().serialize(writer)?;
        self.previous().unwrap_or(Hash([0; 32])).serialize(writer)
    }
}

impl BorshDeserialize for Position {
    fn deserialize_reader<R: Read>(reader: &mut R) -> IoResult<Self> {
        let sequence = u32::deserialize_reader(reader)?;
        let previous = Hash::deserialize_reader(reader)?;
        match (sequence, previous.0 == [0; 32]) {
            (0, true) => Ok(Position::First),
            (1.., false) => Ok(Position::After { sequence, previous }),
            _ => Err(Error::new(ErrorKind::InvalidData, "previous is zero exactly at sequence 0")),
        }
    }
}

/// The public, signed part of an entry.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Header {
    /// Record format version, always [`VERSION`].
    pub version: u8,
    /// The type of the entry.
    pub kind: Kind,
    /// The device that signs the entry.
    pub author: AuthorId,
    /// Sequence number and hash link to the preceding entry.
    pub position: Position,
    /// Signing time by the author's clock, in Unix seconds. It is advisory only.
    pub time: u32,
    /// Serial number of the grant under which the entry is signed.
    pub serial: Serial,
    /// The amount that this entry spends, or 0.
    pub amount: Amount,
    /// Running total spent under the grant, including this entry.
    pub spent_total: Amount,
    /// The [`body_hash`] of the encrypted body.
    pub body_hash: Hash,
}

impl Header {
    /// Returns the hash of the header, which is the entry's id.
    pub fn id(&self, network: &NetworkId) -> Hash {
        hash_in(HEADER_CONTEXT, network, &[&codec::encode(self)])
    }

    /// Returns the encoded header without its final field, the body hash. These bytes are the
    /// associated data when the body is encrypted.
    pub fn head(&self) -> [u8; HEAD_BYTES] {
        let mut head = [0; HEAD_BYTES];
        head.copy_from_slice(&codec::encode(self)[..HEAD_BYTES]);
        head
    }

    /// Returns the entry's sequence number.
    pub fn sequence(&self) -> u32 {
        self.position.sequence()
    }

    /// Returns the total spent under the grant before this entry: `spent_total` − `amount`.
    pub fn start(&self) -> Amount {
        // `check` rejects an amount above the total, so valid headers cannot underflow.
        self.spent_total.sub(self.amount).unwrap_or(Amount::ZERO)
    }

    /// Validates the header's fields, independently of other headers.
    ///
    /// # Errors
    /// Returns [`DecodeError::Rule`] with the violated rule.
    pub fn check(&self) -> Result<(), DecodeError> {
        rule(self.version == VERSION, "version")?;
        rule(self.amount <= self.spent_total, "an interval starts at 0 or above")?;
        if self.position == Position::First {
            rule(self.start().is_zero(), "the first interval of a log starts at 0")?;
        }
        if self.serial == Serial::ENROLMENT || self.kind.class() == Class::Document {
            rule(self.spent_total.is_zero(), "enrolment and document entries cannot spend")?;
        }
        match self.kind {
            Kind::PAYMENT => rule(!self.amount.is_zero(), "a payment amount must be positive"),
            Kind::GRANT_REQUEST | Kind::CLOSE | Kind::APPROVAL => {
                rule(self.amount.is_zero(), "a kind that does not spend has amount 0")
            }
            _ => Ok(()),
        }
    }
}

/// Returns the hash of an encrypted body, for [`Header::body_hash`].
pub fn body_hash(network: &NetworkId, body: &[u8]) -> Hash {
    hash_in(BODY_CONTEXT, network, &[body])
}

/// An entry's header and signature, without its body. A payer attaches its previous entry in this
/// form to each payment, so that the payee can check that the log is continuous.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct SignedHeader {
    /// The entry's header.
    pub header: Header,
    /// The author's signature over the header's hash.
    pub signature: Signature,
}

impl SignedHeader {
    /// Validates the header and verifies the author's signature.
    ///
    /// # Errors
    /// Returns a [`VerifyHeaderError`] if either check fails.
    pub fn verify(self, network: &NetworkId) -> Result<Verified<Self>, VerifyHeaderError> {
        self.verify_with(network, &mut Verifier::default())
    }

    /// Validates the header and verifies the author's signature. Reusing one [`Verifier`] is faster
    /// for many headers.
    ///
    /// # Errors
    /// Returns a [`VerifyHeaderError`] if the header or its signature is invalid.
    pub fn verify_with(
        self,
        network: &NetworkId,
        verifier: &mut Verifier,
    ) -> Result<Verified<Self>, VerifyHeaderError> {
        self.header.check()?;
        verifier.verify(&self.header.author.key, &self.header.id(network), &self.signature)?;
        Ok(Verified(self))
    }
}

/// The reason why a signed header is rejected. Retrying cannot succeed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum VerifyHeaderError {
    /// The header violates a validation rule.
    #[error(transparent)]
    Decode(#[from] DecodeError),
    /// The header's author did not sign it in this network.
    #[error(transparent)]
    Signature(#[from] SignatureError),
}

/// A well-formed log entry: header, signature and the body that the header commits to. The
/// signature is trusted only once the entry is wrapped in [`Verified`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    id: Hash,
    header: Header,
    signature: Signature,
    body: Vec<u8>,
}

impl Entry {
    /// Decodes an entry without verifying its signature.
    ///
    /// # Errors
    /// Returns a [`DecodeError`] if `bytes` is not the canonical encoding of a well-formed entry.
    pub fn decode(network: &NetworkId, bytes: &[u8]) -> Result<Self, DecodeError> {
        let (id, header, signature, body) = decode_parts(network, bytes)?;
        Ok(Self { id, header, signature, body: body.to_vec() })
    }

    /// Decodes only the author and the fields needed for double-spend detection from a stored
    /// entry. Unlike [`Entry::decode`], it does not copy the body, which speeds up bulk loading.
    pub(crate) fn stored_claim(
        network: &NetworkId,
        bytes: &[u8],
    ) -> Result<(AuthorId, Claim), DecodeError> {
        let (id, header, ..) = decode_parts(network, bytes)?;
        Ok((header.author, Claim::of(&header, id)))
    }

    /// Signs a drafted header and attaches its body.
    ///
    /// # Errors
    /// Returns a [`DecodeError`], without signing, if the entry violates a rule, `body_hash` does
    /// not match `body`, or `key` is not the author's.
    pub fn sign(
        network: &NetworkId,
        header: Header,
        body: Vec<u8>,
        key: &SecretKey,
    ) -> Result<Verified<Self>, DecodeError> {
        rule(header.body_hash == body_hash(network, &body), "body hash must match the body")?;
        rule(header.author.key == key.public(), "the signing key must be the author's")?;
        let id = header.id(network);
        check(&header, &body)?;
        Ok(Verified(Self { id, signature: key.sign(&id), header, body }))
    }

    /// Returns the encoded entry: the header without its body hash, the signature, then the body.
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(ENTRY_OVERHEAD_BYTES + self.body.len());
        self.encode_to(&mut bytes);
        bytes
    }

    pub(crate) fn encode_to(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.header.head());
        out.extend_from_slice(&self.signature.0);
        out.extend_from_slice(&self.body);
    }

    /// Verifies the author's signature.
    ///
    /// # Errors
    /// Returns [`SignatureError`] if the author did not sign this header in this network.
    pub fn verify(self) -> Result<Verified<Self>, SignatureError> {
        self.verify_with(&mut Verifier::default())
    }

    /// Verifies the author's signature. Reusing one [`Verifier`] is faster for many entries.
    ///
    /// # Errors
    /// Returns [`SignatureError`] if the author did not sign this header in this network.
    pub fn verify_with(self, verifier: &mut Verifier) -> Result<Verified<Self>, SignatureError> {
        verifier.verify(&self.header.author.key, &self.id, &self.signature)?;
        Ok(Verified(self))
    }

    /// Verifies the signatures of many entries in one batch, with the same result as verifying
    /// each. `seed` randomises the batch, and must be unpredictable to the signers.
    ///
    /// # Errors
    /// Returns all the entries if any signature is invalid. Verify them individually to find which.
    pub fn verify_all(
        entries: Vec<Self>,
        seed: [u8; 32],
        verifier: &mut Verifier,
    ) -> Result<Vec<Verified<Self>>, Vec<Self>> {
        let items: Vec<_> = entries
            .iter()
            .map(|entry| (entry.header.author.key, entry.id, entry.signature))
            .collect();
        match verifier.verify_all(&items, seed) {
            Ok(()) => Ok(entries.into_iter().map(Verified).collect()),
            Err(SignatureError) => Err(entries),
        }
    }

    /// Returns the entry's id: the hash of its header.
    pub fn id(&self) -> Hash {
        self.id
    }

    /// Returns the public header.
    pub fn header(&self) -> &Header {
        &self.header
    }

    /// Returns the author's signature over the entry's id.
    pub fn signature(&self) -> Signature {
        self.signature
    }

    /// Returns the encrypted body. See [`crate::seal`] to decrypt it.
    pub fn body(&self) -> &[u8] {
        &self.body
    }

    /// Returns the header and signature, without the body.
    pub fn signed_header(&self) -> SignedHeader {
        SignedHeader { header: self.header.clone(), signature: self.signature }
    }
}

/// Decodes and validates an entry, returning its id, header, signature and borrowed body.
fn decode_parts<'a>(
    network: &NetworkId,
    bytes: &'a [u8],
) -> Result<(Hash, Header, Signature, &'a [u8]), DecodeError> {
    check_version(bytes)?;
    if bytes.len() > ENTRY_OVERHEAD_BYTES + BODY_BYTES_MAX {
        return Err(DecodeError::TooLong);
    }
    let (head, rest) = bytes.split_first_chunk::<HEAD_BYTES>().ok_or(DecodeError::NotCanonical)?;
    let (signature, body) =
        rest.split_first_chunk::<SIGNATURE_BYTES>().ok_or(DecodeError::NotCanonical)?;
    let mut covered = [0; HEADER_BYTES];
    covered[..HEAD_BYTES].copy_from_slice(head);
    covered[HEAD_BYTES..].copy_from_slice(&body_hash(network, body).0);
    let header: Header = codec::decode(&covered, HEADER_BYTES)?;
    check(&header, body)?;
    let id = hash_in(HEADER_CONTEXT, network, &[&covered]);
    Ok((id, header, Signature(*signature), body))
}

fn check(header: &Header, body: &[u8]) -> Result<(), DecodeError> {
    header.check()?;
    rule(body.len() <= BODY_BYTES_MAX, "body too long")?;
    if header.kind == Kind::CLOSE {
        rule(body.is_empty(), "a close has no body")?;
    }
    Ok(())
}
