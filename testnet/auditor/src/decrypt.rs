//! Decrypts entry bodies and receipts with a bank's X25519 secrets.

use crate::facts::BankFacts;
use crate::records::{Entry, Grant, PAYMENT, REFUND, Receipt, Statement};
use crate::sealing::{self, Closed, Plaintext, Sealed};
use std::collections::BTreeMap;

/// A bank's X25519 public key and another party's.
type Pair = ([u8; 32], [u8; 32]);

/// A bank's X25519 secrets, with a cache of the shared secrets derived from them.
pub(crate) struct Decryptor<'a> {
    network: &'a [u8; 32],
    /// The bank's secrets, by public key.
    secrets: BTreeMap<[u8; 32], [u8; 32]>,
    shared: BTreeMap<Pair, Option<[u8; 32]>>,
}

impl<'a> Decryptor<'a> {
    pub(crate) fn new(network: &'a [u8; 32], bank: &BankFacts) -> Self {
        let public = |secret: &[u8; 32]| {
            (x25519_dalek::x25519(*secret, x25519_dalek::X25519_BASEPOINT_BYTES), *secret)
        };
        let secrets = bank.sealing_secrets.iter().map(public).collect();
        Self { network, secrets, shared: BTreeMap::new() }
    }

    fn agree(&mut self, public: &[u8; 32], other: &[u8; 32]) -> Option<[u8; 32]> {
        let secret = self.secrets.get(public)?;
        *self.shared.entry((*public, *other)).or_insert_with(|| sealing::agree(secret, other))
    }

    /// Decrypts the body of a payment or refund. Tries the content key that the bank derives, then
    /// the keys in `disclosed`, which come from receipts.
    pub(crate) fn body(
        &mut self,
        grant: &Grant,
        entry: &Entry,
        disclosed: &[[u8; 32]],
    ) -> Result<Plaintext, Closed> {
        let kind = match entry.header.kind {
            PAYMENT => Sealed::Payment,
            REFUND => Sealed::Refund,
            _ => return Err(Closed::Malformed),
        };
        let head = entry.header.head();
        let shared = self.agree(&grant.bank_sealing, &grant.author_sealing);
        let own = shared.map(|shared| sealing::content_key(self.network, &shared, &head));
        let mut closed = Closed::Commitment;
        for key in own.iter().chain(disclosed) {
            match sealing::open(self.network, kind, &head, &entry.body, key) {
                Err(Closed::Commitment) => {}
                Err(other) => closed = other,
                Ok(plaintext) => return Ok(plaintext),
            }
        }
        Err(closed)
    }

    /// Decrypts a receipt, and returns the entry's content key and the payee's statement.
    pub(crate) fn receipt(&mut self, receipt: &Receipt) -> Option<([u8; 32], Statement)> {
        let publics: Vec<[u8; 32]> = self.secrets.keys().copied().collect();
        publics.iter().find_map(|public| {
            let shared = self.agree(public, &receipt.signer_sealing)?;
            let key = sealing::disclosed(self.network, receipt, &shared);
            Some((key, sealing::open_receipt(self.network, receipt, &key)?))
        })
    }
}
