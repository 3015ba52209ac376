//! Wallet component: one author's log, sent and received payments, and payment requests. An engine
//! without [`Keys`] has no wallet and acts only as a relay.
//!
//! Operate the wallet with the commands in [`crate::ask`], and read it with
//! [`crate::Engine::balance`] and [`crate::Engine::history`]. The rules for accepting a payment are
//! in [`hundi_ledger::verdict`].
//!
//! Internally, `pay` and `sign` create payments, `receive` and `validation` decrypt and check
//! incoming ones, and `refund` returns them. `record` stores the history and `query` reads it. The
//! wallet reads the replica but mutates only itself, and queues effects on other components for the
//! engine to execute.

mod acceptance;
mod advance;
mod archive;
mod box_messages;
mod clone_detection;
mod cover;
mod decided;
mod effect;
mod evidence;
mod load;
mod lookup;
mod mail;
mod names;
mod offer;
mod parts;
mod pay;
mod propagation;
mod query;
mod recall;
mod receive;
mod record;
mod refund;
pub(crate) mod renew;
mod repair;
mod request;
mod responses;
mod sign;
mod suspension;
mod update;
mod validation;

pub use crate::error::{PayError, RefundError, RequestError, SignError, WalletUnavailable};
pub use crate::payment::{PaymentState, Purpose};
pub use archive::ARCHIVE_PAGE_PREFIX;
pub(crate) use effect::WalletEffect;
pub(crate) use names::named_grant;
pub use query::{Balance, GrantView, PaymentAssurance, PaymentView};
pub(crate) use receive::EntryRelevance;
pub use record::LOG_KEY;

use crate::input::LinkId;
use crate::key_proof;
use crate::limits::SHARED_SECRETS_MAX;
use crate::message::KeyProof;
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use core::ops::Bound;
use hundi_ledger::body::Plaintext;
use hundi_ledger::id::{AuthorId, BankNumber, Hash, NetworkId, RequestId};
use hundi_ledger::log::Log;
use hundi_ledger::money::Amount;
use hundi_ledger::record::checkpoint::Checkpoint;
use hundi_ledger::record::entry::{Class, Entry, SignedHeader};
use hundi_ledger::record::{Signed, Verified};
use hundi_ledger::replica::Key;
use hundi_ledger::seal::shared::SharedSecrets;
use hundi_ledger::seal::{ContentKey, DecryptedBody, SealingSecret};
use hundi_ledger::sign::SecretKey;
use hundi_ledger::sorted::{SortedMap, SortedSet};
use names::Names;
use parts::Sale;
use record::{OpenRequest, Record};

/// A wallet's identity and secret keys. They are passed in once, at load time. The secrets never
/// appear in inputs, outputs or stored state.
#[derive(Debug)]
pub struct Keys {
    /// The device's identity: its home bank and the public key of `signing`.
    pub author: AuthorId,
    /// The key that signs entries, receipts and link authentication proofs.
    pub signing: SecretKey,
    /// The key that encrypts and decrypts payment bodies. Its public key must be the one in the
    /// author's grants.
    pub sealing: SealingSecret,
}

/// Returns whether a state row is the wallet's, although its key begins like an author summary's.
pub(crate) fn is_wallet_key(key: &[u8]) -> bool {
    key == suspension::SUSPENDED_KEY || key.starts_with(cover::COVER_KEY)
}

/// An incoming payment that this device has not yet accepted or refused.
pub(crate) struct PendingPayment {
    entry: Verified<Entry>,
    plaintext: Plaintext,
    key: ContentKey,
    previous: Option<Verified<SignedHeader>>,
    /// The link on which the payment was last offered.
    link: Option<LinkId>,
}

impl PendingPayment {
    pub(crate) fn new(
        entry: Verified<Entry>,
        opened: DecryptedBody,
        previous: Option<Verified<SignedHeader>>,
        link: Option<LinkId>,
    ) -> Self {
        let DecryptedBody { plaintext, key } = opened;
        Self { entry, plaintext, key, previous, link }
    }
}

pub(crate) struct Wallet {
    network: NetworkId,
    keys: Keys,
    log: Log,
    /// Whether the store is a copy, whose log may lack entries that the key has signed.
    pub(crate) is_copy: bool,
    /// The history of every entry that this device signed or received, by entry id, except `archive`.
    records: SortedMap<Hash, Record>,
    archive: archive::Archive,
    /// The ids of each payment's refunds, including failed ones.
    refunds: SortedMap<Hash, SortedSet<Hash>>,
    /// The ids of this device's own entries, by sequence number.
    own: SortedMap<u32, Hash>,
    /// Ids of the entries for which this device still has something to deliver to the bank or the
    /// payee. See `Record::is_open`.
    open: SortedSet<Hash>,
    /// The entries that the bank has processed, by author. They stay stored until their settlement
    /// deadline, in case the bank loses them.
    kept: SortedSet<(AuthorId, Hash)>,
    /// Ids of the entries that the bank once processed but, according to its newer records, has
    /// lost. They must be resubmitted.
    lost: SortedSet<Hash>,
    /// Outgoing payments that their payee has not yet accepted or refused, by sequence number.
    unanswered: SortedMap<u32, Hash>,
    /// Vouchers whose deadline for reaching the bank passed without a known outcome.
    lapsed: SortedSet<Hash>,
    /// Entries that were loaded as lapsed, which an earlier release may have deleted.
    to_repair: Vec<Hash>,
    requests: SortedMap<RequestId, OpenRequest>,
    /// The multi-part payment that each entry belongs to, by entry id. `sales` is the reverse
    /// index.
    parts: SortedMap<Hash, Sale>,
    sales: SortedMap<Sale, SortedSet<Hash>>,
    waiting: SortedMap<Hash, PendingPayment>,
    /// When the timer last revalidated the `waiting` payments, in Unix milliseconds.
    validated_ms: u64,
    /// Ids of the receipts for payments that still have to reach the bank or the payee. These
    /// receipts stay stored even if the replica drops them.
    receipts: SortedSet<Hash>,
    /// Ids of the receipts for finished payments. These receipts are ignored if they arrive again.
    receipts_done: SortedSet<Hash>,
    /// The bank checkpoints (signed payment outcomes) most recently received on links, including
    /// superseded ones.
    recent_checkpoints: VecDeque<Signed<Checkpoint>>,
    /// The banks whose customers' payments are declined.
    suspended: SortedSet<BankNumber>,
    coverage: cover::Coverage,
    advance: advance::Stored,
    correspondence: mail::Correspondence,
    names: Names,
    shared: SharedSecrets,
    /// The encryption key of each unfinished outgoing payment, by entry id. It is needed to decrypt
    /// the payee's receipt.
    content: SortedMap<Hash, ContentKey>,
    /// Effects queued for the engine to execute.
    effects: Vec<WalletEffect>,
}

impl Wallet {
    fn new(network: NetworkId, keys: Keys) -> Self {
        let log = Log::new(keys.author, Class::Money);
        Self {
            network,
            keys,
            log,
            is_copy: false,
            records: SortedMap::new(),
            archive: archive::Archive::default(),
            refunds: SortedMap::new(),
            own: SortedMap::new(),
            open: SortedSet::new(),
            kept: SortedSet::new(),
            lost: SortedSet::new(),
            unanswered: SortedMap::new(),
            lapsed: SortedSet::new(),
            to_repair: Vec::new(),
            requests: SortedMap::new(),
            parts: SortedMap::new(),
            sales: SortedMap::new(),
            waiting: SortedMap::new(),
            validated_ms: 0,
            receipts: SortedSet::new(),
            receipts_done: SortedSet::new(),
            recent_checkpoints: VecDeque::new(),
            suspended: SortedSet::new(),
            coverage: cover::Coverage::default(),
            advance: advance::Stored::default(),
            correspondence: mail::Correspondence::default(),
            names: Names::default(),
            shared: SharedSecrets::new(SHARED_SECRETS_MAX),
            content: SortedMap::new(),
            effects: Vec::new(),
        }
    }

    pub(crate) fn author(&self) -> AuthorId {
        self.keys.author
    }

    /// Returns whether the wallet has permanently stopped signing.
    pub(crate) fn is_stopped(&self) -> bool {
        self.log.is_stopped()
    }

    /// Returns whether the wallet may sign entries and receipts.
    fn may_sign(&self) -> bool {
        !self.is_stopped() && !self.is_copy
    }

    /// Signs the proof that authenticates this device on a link. Returns `None` if the wallet has
    /// stopped signing.
    pub(crate) fn prove(&self, handshake_hash: &[u8; 32], initiator: bool) -> Option<KeyProof> {
        if self.is_stopped() {
            return None;
        }
        let Keys { author, signing, .. } = &self.keys;
        let signature = key_proof::sign(&self.network, handshake_hash, initiator, author, signing);
        Some(KeyProof { author: *author, signature })
    }

    /// Drains the queued effects, in execution order.
    pub(crate) fn take_effects(&mut self) -> Vec<WalletEffect> {
        core::mem::take(&mut self.effects)
    }

    /// Returns the history records of the entries that must still be delivered to the bank or the
    /// payee.
    fn open_records(&self) -> impl Iterator<Item = &Record> {
        self.open.iter().filter_map(|id| self.records.get(id))
    }

    /// Returns the records of the processed entries that stay stored, of one author or of all.
    fn kept_records(&self, author: Option<AuthorId>) -> impl Iterator<Item = &Record> {
        let end =
            |byte| author.map_or(Bound::Unbounded, |it| Bound::Included((it, Hash([byte; 32]))));
        self.kept.range((end(0), end(u8::MAX))).filter_map(|(_, id)| self.records.get(id))
    }

    /// Returns the records of this device's own entries, newest first.
    fn own_records(&self) -> impl Iterator<Item = &Record> {
        self.own.values().rev().filter_map(|id| self.records.get(id))
    }

    /// Returns whether an item must stay in the store even if the replica drops it.
    pub(crate) fn keeps(&self, key: &Key) -> bool {
        match key {
            Key::Entry(_, id) => self.records.get(id).is_some_and(Record::is_kept),
            Key::Receipt(_, id) => self.receipts.contains(id),
            _ => false,
        }
    }

    /// Returns a payment's refunds, excluding failed ones.
    fn refunds_of(&self, payment: &Hash) -> impl Iterator<Item = &Record> {
        let refunds = self.refunds.get(payment).into_iter().flatten();
        refunds.filter_map(|id| self.records.get(id)).filter(|refund| refund.is_effective_refund())
    }

    /// Returns how much of `payment` has been refunded, not counting the refund with the id
    /// `refund`.
    fn refunded_excluding(&self, payment: &Hash, refund: Option<&Hash>) -> Amount {
        let others = self.refunds_of(payment).filter(|it| Some(&it.id) != refund);
        parts::sum(others.map(|it| it.sum))
    }

    /// Inserts or replaces a record, and updates all indices.
    fn index(&mut self, record: Record) {
        record.party.iter().for_each(|party| self.names.add_party(party.author));
        if let Purpose::Refund { original } = record.purpose {
            self.refunds.entry(original).or_default().insert(record.id);
        }
        if record.outgoing {
            self.own.insert(record.sequence(), record.id);
            self.unanswered.remove(&record.sequence());
        }
        if record.is_unanswered() {
            self.unanswered.insert(record.sequence(), record.id);
        }
        match record.state {
            PaymentState::Lapsed if !record.is_open() => self.lapsed.insert(record.id),
            _ => self.lapsed.remove(&record.id),
        };
        if record.is_open() || !record.is_kept() {
            self.kept.remove(&(record.author(), record.id));
            self.lost.remove(&record.id);
        } else {
            self.kept.insert((record.author(), record.id));
        }
        if record.ended {
            self.waiting.remove(&record.id);
        }
        if record.is_open() {
            self.open.insert(record.id);
            self.receipts.extend(record.receipt.as_ref().map(|(id, _)| *id));
        } else {
            self.open.remove(&record.id);
            self.content.remove(&record.id);
            self.waiting.remove(&record.id);
            if let Some((id, _)) = &record.receipt {
                self.receipts.remove(id);
                // Once the payment has ended, its receipt is no longer in circulation.
                if record.ended {
                    self.receipts_done.remove(id)
                } else {
                    self.receipts_done.insert(*id)
                };
            }
        }
        self.records.insert(record.id, record);
    }
}
