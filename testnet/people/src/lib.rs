//! Test fixtures shared by all crates: a network, its banks, and customers that sign and encrypt
//! real entries, honestly or not. Never use them in shipped code: keys derive from fixed seeds, and
//! invalid input panics.
#![allow(clippy::unwrap_used)]

mod issuer;
mod person;

pub use issuer::{Issuer, START};
pub use person::{Made, Payee, Person};

use hundi_journal::input::{Input, Keys};
use hundi_ledger::codec::{List, Text};
use hundi_ledger::id::{BankNumber, NetworkId};
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::certificate::{Certificate, ROLE_ISSUE, ROLE_SETTLE};
use hundi_ledger::record::network::{self, Definition, Network};
use hundi_ledger::record::{Signed, VERSION, sign};
use hundi_ledger::seal::SealingSecret;
use hundi_ledger::sign::SecretKey;

/// The default bank of test customers.
pub const BANK: BankNumber = BankNumber(1);

/// A test bank's identity and key seeds.
#[derive(Clone, Copy, Debug)]
pub struct Bank {
    /// The bank's number in the network.
    pub number: BankNumber,
    /// The bank's display name.
    pub name: &'static str,
    /// Seeds of the root, issuing, settlement and decryption keys, in that order.
    pub seeds: [[u8; 32]; 4],
}

impl Bank {
    /// Creates a bank whose key seeds each repeat one byte.
    pub fn new(number: BankNumber, seeds: [u8; 4]) -> Self {
        Self { number, name: "bank", seeds: seeds.map(|seed| [seed; 32]) }
    }

    /// Returns the root key, which signs certificates.
    pub fn root(&self) -> SecretKey {
        SecretKey::from_seed(&self.seeds[0])
    }

    /// Returns the key that decrypts entry bodies.
    pub fn sealing(&self) -> SealingSecret {
        SealingSecret::from_bytes(&self.seeds[3])
    }

    /// Returns the online keys that the journal needs.
    pub fn keys(&self) -> Keys {
        Keys {
            issue: SecretKey::from_seed(&self.seeds[1]).into(),
            issue_certificate: 1,
            settle: SecretKey::from_seed(&self.seeds[2]).into(),
            settle_certificate: 2,
            sealing: vec![self.sealing().into()],
        }
    }

    /// Returns the signed certificates of the issuing and settlement keys.
    pub fn certificates(&self, network: &NetworkId) -> [Signed<Certificate>; 2] {
        let (keys, bank) = (self.keys(), self.number);
        let roles = [(1, keys.issue.public(), ROLE_ISSUE), (2, keys.settle.public(), ROLE_SETTLE)];
        roles.map(|(number, key, roles)| {
            let honours = List::default();
            let draft = Certificate { version: VERSION, bank, number, key, roles, honours };
            sign(network, draft, &self.root()).unwrap().into_inner()
        })
    }

    /// Returns the journal inputs that install both certificates, so that the bank can sign.
    pub fn founding(&self, network: &NetworkId) -> [Input; 2] {
        self.certificates(network).map(|it| Input::InstallCertificate { record: it.encode() })
    }
}

/// Builds a network of `banks` that begins at `start`, in Unix seconds.
pub fn network(name: &str, start: u32, epoch_seconds: u32, banks: &[Bank]) -> Network {
    let listed = |bank: &Bank| network::Bank {
        number: bank.number,
        root: bank.root().public(),
        name: Text::new(bank.name).unwrap(),
    };
    Network::new(Definition {
        version: VERSION,
        name: Text::new(name).unwrap(),
        start,
        epoch_seconds,
        banks: List::new(banks.iter().map(listed).collect()).unwrap(),
    })
    .unwrap()
}

/// Converts minor units to an `Amount`.
pub fn amount(minor: u64) -> Amount {
    Amount::new(minor).unwrap()
}

/// Returns the default test currency, INR.
pub fn rupees() -> Currency {
    Currency::new("INR").unwrap()
}
