//! Derives the network definition, bank keys and device keys from the run's seed.

use super::random::{Purpose, derive_rng};
use hundi_ledger::id::{AuthorId, BankNumber};
use hundi_ledger::record::network::Network;
use hundi_ledger::seal::SealingSecret;
use hundi_ledger::sign::SecretKey;
use hundi_people::Bank;

/// Start time of every run, in Unix seconds.
pub(super) const START: u32 = 1_700_000_000;
/// Interval between a bank's signed time bulletins.
pub(super) const EPOCH_SECONDS: u32 = 300;

/// First key number for banks, above those of devices.
const BANK_KEYS: u32 = 1 << 24;

/// A device's identity. Its secret keys are derived again from the seed and key number at every
/// start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Identity {
    seed: u64,
    number: u32,
    author: AuthorId,
}

impl Identity {
    pub(super) fn new(seed: u64, number: u32, bank: BankNumber) -> Self {
        let key = secrets(seed, number).0.public();
        Self { seed, number, author: AuthorId { bank, key } }
    }

    pub(super) fn author(self) -> AuthorId {
        self.author
    }

    pub(super) fn keys(self) -> hundi_engine::Keys {
        let (signing, sealing) = secrets(self.seed, self.number);
        hundi_engine::Keys { author: self.author, signing, sealing }
    }
}

fn secrets(seed: u64, number: u32) -> (SecretKey, SealingSecret) {
    let mut rng = derive_rng(seed, Purpose::Key(number));
    (SecretKey::from_seed(&rng.bytes()), SealingSecret::from_bytes(&rng.bytes()))
}

/// Returns a bank's signing and decryption secrets.
pub(super) fn bank(seed: u64, number: BankNumber) -> Bank {
    let secret =
        |of| derive_rng(seed, Purpose::Key(BANK_KEYS + 8 * u32::from(number.0) + of)).bytes();
    Bank { number, name: "Bank", seeds: [0, 1, 2, 3].map(secret) }
}

/// Returns a network with banks numbered 1 to `banks`.
pub(super) fn network(seed: u64, banks: u16) -> Network {
    let banks = (1..=banks).map(|number| bank(seed, BankNumber(number)));
    hundi_people::network("Simulator", START, EPOCH_SECONDS, &banks.collect::<Vec<_>>())
}
