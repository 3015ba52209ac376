//! Verifies record signatures, following the specification's "Signatures and keys" and "Who may
//! sign" sections.

use crate::records::{Certificate, Item, Network, ROLE_ISSUE, ROLE_SETTLE, Record};
use ed25519_zebra::{Signature, VerificationKey};
use thiserror::Error;

/// The reason why a well-formed item fails verification.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum Unverified {
    /// The item's bank is not in the network definition.
    #[error("bank")]
    Bank,
    /// The certificate that the item refers to is missing.
    #[error("certificate")]
    Certificate,
    /// The certificate lacks the role that this record kind requires.
    #[error("role")]
    Role,
    /// A bank bulletin's time is later than its sequence number (epoch) allows.
    #[error("time")]
    Time,
    /// A signature is invalid.
    #[error("signature")]
    Signature,
}

/// Returns whether an Ed25519 signature over a record id is valid under ZIP 215.
pub fn holds(key: &[u8; 32], id: &[u8; 32], signature: &[u8; 64]) -> bool {
    let signature = Signature::from(*signature);
    VerificationKey::try_from(*key).is_ok_and(|key| key.verify(&signature, id).is_ok())
}

/// Verifies an item against `certificates`, which the caller must have verified already.
///
/// # Errors
/// Returns [`Unverified`] with the first check that failed.
pub fn verify(
    network: &Network,
    certificates: &[Certificate],
    item: &Item,
) -> Result<(), Unverified> {
    let by_bank = |bank: u16, number: u16, role: u8| {
        network.bank(bank).ok_or(Unverified::Bank)?;
        let held = certificates.iter().find(|held| held.bank == bank && held.number == number);
        let held = held.ok_or(Unverified::Certificate)?;
        if held.roles & role == 0 { Err(Unverified::Role) } else { Ok(held.key) }
    };
    let key = match &item.record {
        Record::Certificate(record) => network.bank(record.bank).ok_or(Unverified::Bank)?.root,
        Record::Grant(record) => by_bank(record.author.bank, record.certificate, ROLE_ISSUE)?,
        Record::Freeze(record) => by_bank(record.author.bank, record.certificate, ROLE_ISSUE)?,
        Record::Checkpoint(record) => by_bank(record.author.bank, record.certificate, ROLE_SETTLE)?,
        Record::Bulletin(record) => {
            let allowed = u64::from(record.epoch) * u64::from(network.epoch_seconds);
            if u64::from(record.time) > u64::from(network.start) + allowed {
                return Err(Unverified::Time);
            }
            by_bank(record.bank, record.certificate, ROLE_SETTLE)?
        }
        Record::Entry(record) => record.header.author.key,
        Record::Receipt(record) => record.signer.key,
        Record::Proof(proof) => {
            let good = |at: usize| {
                let side = &proof.headers[at];
                holds(&proof.author.key, &side.id, &side.signature)
            };
            return if good(0) && good(1) { Ok(()) } else { Err(Unverified::Signature) };
        }
    };
    let signed = item.signature.is_some_and(|signature| holds(&key, &item.id, &signature));
    if signed { Ok(()) } else { Err(Unverified::Signature) }
}
