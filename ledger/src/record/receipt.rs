//! Receipts: a payee's signed, final acceptance or refusal of a payment, addressed to the payer and
//! the payer's bank.
//!
//! The verdict is encrypted: relays see the payee and the payer's bank, but not which payment it
//! concerns or whether it was accepted. A receipt also gives the bank the key with which the payee
//! decrypted the payment, in case a dishonest payer used a key that the bank cannot derive. See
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
    /// Refused as a double spend: the payment conflicts with another entry in the payer's log, or
    /// the payer is already a proven double spender.
    RefusedContradiction = 1,
    /// Refused: the payer is frozen.
    RefusedFrozen = 2,
    /// Refused: the payee has no outstanding payment request that this entry pays.
    RefusedRequest = 3,
    /// Refused: the entry does not match the payment request.
    RefusedMismatch = 4,
    /// Refused: the entry exceeds the grant's limit or per-payment cap.
    RefusedLimit = 5,
    /// Refused: the payment breaks the grant's terms (such as allowed payees, categories or first
    /// sequence number), or spends funds that the bank reports as already spent.
    RefusedTerms = 6,
    /// Refused: the user declined the payment.
    RefusedDeclined = 7,
}

/// The decrypted contents of a receipt: a payee's verdict on one payment, and how recent its
/// information from the payer's bank was.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Statement {
    /// The entry's id (header hash).
    pub entry: Hash,
    /// Whether the payee accepted the entry, or why it refused.
    pub verdict: PayeeVerdict,
    /// How current the payee's list of frozen payers was: the number of the latest status bulletin
    /// from the payer's bank, or 0 if the payee lacked any freeze issued up to that bulletin.
    pub freezes_epoch: u32,
    /// Sequence number of the bank's settlement statement (checkpoint) for the payer that the payee
    /// used to verify the payment, or 0 if none.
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
    /// Synthetic IV of the encrypted statement. It also commits to the key that decrypts the
    /// payment.
    pub iv: Hash,
    /// The symmetric key that decrypts the payment, itself encrypted for the payer's bank.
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
