//! Deterministic test keys, derived from one-byte seeds, and the mock bank that signs any record.

use hundi_ledger::id::{AuthorId, BankNumber, SealingKey};
use hundi_ledger::seal::SealingSecret;
use hundi_ledger::sign::SecretKey;
pub use hundi_people::{Issuer, START, amount};

/// Key seed of the only test author that banks with bank 2. All others bank with bank 1.
pub const ELSEWHERE: u8 = 255;

pub fn author(seed: u8) -> AuthorId {
    let bank = BankNumber(if seed == ELSEWHERE { 2 } else { 1 });
    AuthorId { bank, key: SecretKey::from_seed(&[seed; 32]).public() }
}

pub fn keys(seed: u8) -> hundi_engine::Keys {
    hundi_engine::Keys {
        author: author(seed),
        signing: SecretKey::from_seed(&[seed; 32]),
        sealing: SealingSecret::from_bytes(&[seed; 32]),
    }
}

pub fn sealing(seed: u8) -> SealingKey {
    SealingSecret::from_bytes(&[seed; 32]).public()
}
