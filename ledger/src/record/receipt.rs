//! Receipt records: the payee's final signed verdict on an entry, addressed to the payer and the
//! payer's bank.
//!
//! The statement is encrypted, so relays see the certified signer and the payer's bank but neither
//! the entry nor the verdict. A receipt also discloses to the bank the content key that the payee
//! used, because the payee cannot check that the bank derives the same key. See
//! [`crate::seal::receipt`].

use super::{Record, Signed, VERSION, Verified, rule};
use crate::codec::DecodeError;
use crate::id::{AuthorId, BankNumber, Hash, SealingKey};
use crate::sign::{SignatureError, Verifier};
use borsh::{BorshDeserialize, BorshSerialize};

/// Size of an encoded [`Statement`], in bytes.
pub const STATEMENT_BYTES: usize = 41;

/// A payee's final acceptance or refusal of a payment, encoded as one byte.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
#[borsh(use_discriminant = true)]
#[repr(u8)]
pub enum PayeeVerdict {
    /// Accepted: all offline checks passed.
    Accepted = 0,
    /// Refused: the entry contradicts a header that the payee holds, or the payer is a proven
    /// double spender.
    RefusedContradiction = 1,
    /// Refused: the payer is frozen.
    RefusedFrozen = 2,
    /// Refused: the entry does not pay an open payment request.
    RefusedRequest = 3,
    /// Refused: the entry does not match the payment request.
    RefusedMismatch = 4,
    /// Refused: the entry exceeds the grant's limit or per-payment cap.
    RefusedLimit = 5,
    /// Refused: the entry violates the grant's policy or first sequence number, or conflicts with
    /// the spent total in the bank's checkpoint.
    RefusedTerms = 6,
    /// Refused: the user declined the payment.
    RefusedDeclined = 7,
}

/// The plaintext of a receipt: a payee's verdict on one entry, and the data it was based on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Statement {
    /// The entry's id (header hash).
    pub entry: Hash,
    /// Whether the payee accepted the entry, or why it refused.
    pub verdict: PayeeVerdict,
    /// Number of the latest bulletin of the payer's bank for which the payee holds every freeze
    /// issued up to it, or 0 if none.
    pub freezes_epoch: u32,
    /// Number of the payer's bank checkpoint against which the payee verified the entry, or 0 if
    /// none.
    pub checkpoint: u32,
}

/// A payee's acceptance or refusal in its wire form, with the [`Statement`] encrypted.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Receipt {
    /// Record format version, always [`VERSION`].
    pub version: u8,
    /// The payee, which signs the receipt.
    pub signer: AuthorId,
    /// The payee's X25519 key.
    pub signer_sealing: SealingKey,
    /// The payer's bank, which can decrypt the statement.
    pub payer_bank: BankNumber,
    /// Synthetic IV, which also commits to the entry's content key.
    pub iv: Hash,
    /// The entry's content key, wrapped for the bank.
    pub wrapped_key: [u8; 32],
    /// The encrypted [`Statement`].
    pub sealed: [u8; STATEMENT_BYTES],
}

impl Record for Receipt {
    const CONTEXT: &'static str = "hundi v1 receipt";

    fn check(&self) -> Result<(), DecodeError> {
        rule(self.version == VERSION, "version")
    }
}

impl Signed<Receipt> {
    /// Verifies the signature of the receipt's `signer`.
    ///
    /// # Errors
    /// Returns [`SignatureError`] if the payee did not sign this receipt in this network.
    pub fn verify_with(self, verifier: &mut Verifier) -> Result<Verified<Self>, SignatureError> {
        let key = self.signer.key;
        self.verify(&key, verifier)
    }
}
