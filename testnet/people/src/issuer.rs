//! A mock bank without a journal that signs any record, valid or not, for testing devices.

use crate::{Bank, amount, network, rupees};
use hundi_ledger::codec::List;
use hundi_ledger::cover::Cover;
use hundi_ledger::id::{AuthorId, BankNumber, Hash, NetworkId, SealingKey, Serial};
use hundi_ledger::mail::{self, Dispatch, Envelope, Header, Notice};
use hundi_ledger::money::Amount;
use hundi_ledger::record::bulletin::{Bulletin, freezes_digest};
use hundi_ledger::record::certificate::{Certificate, ROLE_ISSUE, ROLE_SETTLE};
use hundi_ledger::record::checkpoint::{Checkpoint, Frontier, Name, Outcome, tag};
use hundi_ledger::record::freeze::{Freeze, FreezeReason};
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::network::Network;
use hundi_ledger::record::{Record, Signed, VERSION, Verified, sign};
use hundi_ledger::seal::SealingSecret;
use hundi_ledger::sign::SecretKey;

/// Start time of the mock network, in Unix seconds.
pub const START: u32 = 1_700_000_000;

/// Signs records for both banks of a test network, which share the same keys.
#[derive(Debug)]
pub struct Issuer {
    root: SecretKey,
    online: SecretKey,
    sealing: SealingSecret,
    /// The test network's definition.
    pub network: Network,
}

impl Issuer {
    /// Creates an issuer for a network called `name`.
    pub fn new(name: &str) -> Self {
        let [root, online] = [200, 201].map(|seed| SecretKey::from_seed(&[seed; 32]));
        let banks = [(1, "First Bank"), (2, "Second Bank")]
            .map(|(number, name)| Bank { name, ..Bank::new(BankNumber(number), [200; 4]) });
        Self::with_keys(network(name, START, 60 * 24 * 3600, &banks), root, online)
    }

    /// Creates an issuer for a network whose banks have the key `root`.
    pub fn with_keys(network: Network, root: SecretKey, online: SecretKey) -> Self {
        let sealing = SealingSecret::from_bytes(&[202; 32]);
        Self { root, online, sealing, network }
    }

    /// Returns the network's ID.
    pub fn id(&self) -> NetworkId {
        self.network.id()
    }

    fn signed<T: Record + Clone>(&self, record: T, by: &SecretKey) -> Signed<T> {
        sign(&self.id(), record, by).unwrap().into_inner()
    }

    /// Returns the first bank's key certificate, as an encoded item.
    pub fn certificate(&self) -> Vec<u8> {
        self.certificate_of(BankNumber(1))
    }

    /// Returns the key certificate of `bank`, as an encoded item.
    pub fn certificate_of(&self, bank: BankNumber) -> Vec<u8> {
        let certificate = Certificate {
            version: VERSION,
            bank,
            number: 1,
            key: self.online.public(),
            roles: ROLE_ISSUE | ROLE_SETTLE,
            honours: List::default(),
        };
        Item::Certificate(self.signed(certificate, &self.root)).encode()
    }

    /// Returns an unsigned spending grant with the given serial number and limit. Serial number 0
    /// only enrols the author.
    pub fn grant(&self, to: AuthorId, sealing: SealingKey, serial: u16, limit: u64) -> Grant {
        Grant {
            version: VERSION,
            author: to,
            certificate: 1,
            epoch: 1,
            author_sealing: sealing,
            bank_sealing: self.sealing.public(),
            serial: Serial(serial),
            currency: rupees(),
            flags: 0,
            limit: amount(limit),
            cap: amount(limit),
            guarantee: Amount::ZERO,
            not_before: START,
            expiry: START + if serial == 0 { 900 * 24 * 3600 } else { 24 * 3600 },
            claim_until: START + if serial == 0 { 900 * 24 * 3600 } else { 8 * 24 * 3600 },
            first_sequence: 0,
            carry_to: 40,
            unsettled_max: 10,
            penalty_percent: 10,
            penalty_floor_percent: 30,
            policy: None,
            display_name: None,
        }
    }

    /// Signs a grant.
    pub fn sign_grant(&self, grant: Grant) -> Verified<Signed<Grant>> {
        sign(&self.id(), grant, &self.online).unwrap()
    }

    /// Signs a grant, and returns it as an encoded item.
    pub fn granted(&self, grant: Grant) -> Vec<u8> {
        Item::Grant(self.signed(grant, &self.online)).encode()
    }

    /// Returns a signed bank checkpoint that marks all log entries up to `frontier` as processed,
    /// and lists `outcomes`.
    pub fn checkpoint(
        &self,
        author: AuthorId,
        number: u32,
        frontier: Option<(u32, Hash)>,
        outcomes: &[(u32, Hash, Outcome)],
    ) -> Vec<u8> {
        self.checkpoint_with(author, number, frontier, outcomes, |_| {})
    }

    /// Like [`Issuer::checkpoint`], but applies `change` before signing.
    pub fn checkpoint_with(
        &self,
        author: AuthorId,
        number: u32,
        frontier: Option<(u32, Hash)>,
        outcomes: &[(u32, Hash, Outcome)],
        change: impl FnOnce(&mut Checkpoint),
    ) -> Vec<u8> {
        let salt = [number as u8; 16];
        let mut names: Vec<Name> = outcomes
            .iter()
            .map(|(sequence, hash, outcome)| Name {
                sequence: *sequence,
                tag: tag(&salt, hash),
                outcome: *outcome,
            })
            .collect();
        names.sort_unstable();
        let mut checkpoint = Checkpoint {
            version: VERSION,
            author,
            certificate: 1,
            number,
            epoch: 1,
            carry_to: 40,
            salt,
            frontier: frontier.map(|(sequence, hash)| Frontier { sequence, hash }),
            live: List::default(),
            names: List::new(names).unwrap(),
        };
        change(&mut checkpoint);
        Item::Checkpoint(self.signed(checkpoint, &self.online)).encode()
    }

    /// Signs a shop's cover under the bank's certificate, and returns its encoding.
    pub fn cover(&self, mut cover: Cover) -> Vec<u8> {
        (cover.certificate, cover.epoch) = (1, 1);
        self.signed(cover, &self.online).encode()
    }

    /// Decrypts a page of the dispatch of the device that has the key `sealing`.
    pub fn open_dispatch(&self, page: &Envelope, sealing: SealingKey) -> Dispatch {
        page.open(&self.id(), &self.sealing.agree(&sealing).unwrap()).unwrap()
    }

    /// Signs the notice for the page of a dispatch that has `header`. Its time is its rank.
    pub fn notice(&self, header: Header, sealing: SealingKey, notice: &Notice) -> Vec<u8> {
        let header =
            Header { certificate: Some(1), epoch: 1, counter: notice.time.into(), ..header };
        let shared = self.sealing.agree(&sealing).unwrap();
        mail::seal(&self.id(), header, notice, &shared, &self.online).unwrap()
    }

    /// Returns a signed record that freezes `author` as lost.
    pub fn freeze(&self, author: AuthorId) -> Vec<u8> {
        let freeze = Freeze {
            version: VERSION,
            author,
            certificate: 1,
            epoch: 1,
            reason: FreezeReason::Lost,
        };
        Item::Freeze(self.signed(freeze, &self.online)).encode()
    }

    /// Returns the first bank's signed time bulletin for `time`, with no freezes.
    pub fn bulletin(&self, epoch: u32, time: u32) -> Vec<u8> {
        self.bulletin_of(BankNumber(1), epoch, time)
    }

    /// Like [`Issuer::bulletin`], but for the given bank.
    pub fn bulletin_of(&self, bank: BankNumber, epoch: u32, time: u32) -> Vec<u8> {
        let bulletin = Bulletin {
            version: VERSION,
            bank,
            certificate: 1,
            epoch,
            time,
            freezes: 0,
            freezes_digest: freezes_digest(&self.id(), Vec::new()),
            journal_head: Hash([0; 32]),
        };
        Item::Bulletin(self.signed(bulletin, &self.online)).encode()
    }
}
