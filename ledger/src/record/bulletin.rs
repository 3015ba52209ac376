//! Bulletins: periodic signed records that publish a bank's current time, a digest of all its
//! freezes and the latest hash of its journal.

use super::certificate::ROLE_SETTLE;
use super::network::Network;
use super::{BankRecord, Record, VERSION, rule};
use crate::codec::DecodeError;
use crate::id::{BankNumber, Hash, NetworkId, hash_in};
use crate::sort::OrderBy;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};

/// A bank's periodic signed statement of its time, its freezes and the latest hash of its journal.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Bulletin {
    /// Record format version, always [`VERSION`].
    pub version: u8,
    /// The signing bank.
    pub bank: BankNumber,
    /// Number of the bank certificate that authorises the signing key.
    pub certificate: u16,
    /// The bulletin's sequence number, which increases with each bulletin that the bank publishes.
    pub epoch: u32,
    /// The bank's clock, in Unix seconds. It may not exceed the network's `start` + `epoch` ×
    /// `epoch_seconds`.
    pub time: u32,
    /// Number of freeze records hashed into `freezes_digest`.
    pub freezes: u32,
    /// [`freezes_digest`] of all freezes that the bank had issued when it signed this bulletin.
    pub freezes_digest: Hash,
    /// The latest hash of the bank's hash-chained journal at signing.
    pub journal_head: Hash,
}

impl Bulletin {
    /// Returns whether the bulletin's `time` is at most the network's `start` + `epoch` ×
    /// `epoch_seconds`. Nodes use that time for deadlines, so the bound limits how far one false
    /// bulletin can move their clock forward.
    pub fn keeps_time(&self, network: &Network) -> bool {
        let definition = network.definition();
        let allowed = u64::from(self.epoch) * u64::from(definition.epoch_seconds);
        u64::from(self.time) <= u64::from(definition.start) + allowed
    }
}

/// Returns the digest of a bank's freeze records, given their ids in any order.
pub fn freezes_digest(network: &NetworkId, mut ids: Vec<Hash>) -> Hash {
    ids.order_by(|id| *id);
    let parts: Vec<&[u8]> = ids.iter().map(|id| &id.0[..]).collect();
    hash_in("hundi v1 freezes digest", network, &parts)
}

impl Record for Bulletin {
    const CONTEXT: &'static str = "hundi v1 bulletin";

    fn check(&self) -> Result<(), DecodeError> {
        rule(self.version == VERSION, "version")
    }
}

impl BankRecord for Bulletin {
    const ROLE: u8 = ROLE_SETTLE;
    fn bank(&self) -> BankNumber {
        self.bank
    }
    fn certificate(&self) -> u16 {
        self.certificate
    }
    fn epoch(&self) -> u32 {
        self.epoch
    }
}
