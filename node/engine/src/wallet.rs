//! Wallet component: one author's log, sent and received payments, and payment requests. An engine
//! without keys has no wallet and acts only as a relay.
//!
//! `pay` and `sign` create payments, `receive` and `judge` decrypt and validate incoming ones, and
//! `refund` returns them. `record` stores the history and `query` reads it. Acceptance rules are in
//! [`hundi_ledger::verdict`].
//!
//! The wallet reads the replica but mutates only itself. It queues effects on other components for
//! the engine to execute.

mod answer;
mod bring;
mod decided;
mod errand;
mod evidence;
mod held;
mod judge;
mod load;
mod names;
mod offer;
mod parts;
mod pay;
mod query;
mod recall;
mod receive;
mod record;
mod refund;
mod renew;
mod request;
mod sign;
mod stop;
mod update;
mod village;

pub use crate::error::{PayError, RefundError, RequestError, SignError, WalletUnavailable};
pub use crate::payment::{PaymentState, Purpose};
pub(crate) use errand::WalletEffect;
pub(crate) use names::named_grant;
pub use query::{Balance, GrantView, PaymentAssurance, PaymentView};
pub(crate) use receive::EntryRelevance;

use crate::input::LinkId;
use crate::limits::SHARED_SECRETS_MAX;
use crate::message::KeyProof;
use crate::prove;
use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::vec::Vec;
use hundi_ledger::body::Plaintext;
use hundi_ledger::id::{AuthorId, Hash, NetworkId, RequestId};
use hundi_ledger::log::Log;
use hundi_ledger::money::Amount;
use hundi_ledger::record::checkpoint::Checkpoint;
use hundi_ledger::record::entry::{Class, Entry, SignedHeader};
use hundi_ledger::record::{Signed, Verified};
use hundi_ledger::replica::Key;
use hundi_ledger::seal::shared::SharedSecrets;
use hundi_ledger::seal::{ContentKey, DecryptedBody, SealingSecret};
use hundi_ledger::sign::SecretKey;
use names::Names;
use parts::Sale;
use record::{OpenRequest, Record};

/// The secrets of one author. They enter once and appear in no input, output or stored state.
#[derive(Debug)]
pub struct Keys {
    /// The author.
    pub author: AuthorId,
    /// Its signing key.
    pub signing: SecretKey,
    /// Its sealing key, the one that its grants name.
    pub sealing: SealingSecret,
}

/// An entry that pays this device and waits for a verdict.
pub(crate) struct PendingPayment {
    entry: Verified<Entry>,
    plaintext: Plaintext,
    key: ContentKey,
    previous: Option<Verified<SignedHeader>>,
    /// The link on which it was offered last.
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
    /// Everything signed here or paying this device, by entry.
    records: BTreeMap<Hash, Record>,
    /// The refunds of a payment, whatever has become of them.
    refunds: BTreeMap<Hash, BTreeSet<Hash>>,
    /// This device's own log, by sequence number.
    own: BTreeMap<u32, Hash>,
    /// Records that the bank may still decide.
    open: BTreeSet<Hash>,
    /// Records that the bank has decided, and whose entries are kept all the same.
    kept: BTreeSet<Hash>,
    /// Of those, what the bank has lost by a newer checkpoint, and gets once more.
    lost: BTreeSet<Hash>,
    /// Own records without a final verdict of their payee, by sequence number.
    unanswered: BTreeMap<u32, Hash>,
    /// Records that bank time has outrun without an outcome.
    lapsed: BTreeSet<Hash>,
    requests: BTreeMap<RequestId, OpenRequest>,
    /// Entries that are parts of a larger payment, and the same by payment.
    parts: BTreeMap<Hash, Sale>,
    sales: BTreeMap<Sale, BTreeSet<Hash>>,
    waiting: BTreeMap<Hash, PendingPayment>,
    /// When all of that was judged last.
    judged_ms: u64,
    /// Receipts of open records: they stay in the store whatever the replica forgets.
    receipts: BTreeSet<Hash>,
    /// Receipts of records that the bank has decided: nothing of them is taken again.
    receipts_done: BTreeSet<Hash>,
    /// The last checkpoints that came on links, held or older.
    told: VecDeque<Signed<Checkpoint>>,
    names: Names,
    shared: SharedSecrets,
    /// Content keys of open payments of our own, to read receipts with.
    content: BTreeMap<Hash, ContentKey>,
    /// What it wants of the others, until the engine has run them.
    errands: Vec<WalletEffect>,
}

impl Wallet {
    fn new(network: NetworkId, keys: Keys) -> Self {
        let log = Log::new(keys.author, Class::Money);
        Self {
            network,
            keys,
            log,
            records: BTreeMap::new(),
            refunds: BTreeMap::new(),
            own: BTreeMap::new(),
            open: BTreeSet::new(),
            kept: BTreeSet::new(),
            lost: BTreeSet::new(),
            unanswered: BTreeMap::new(),
            lapsed: BTreeSet::new(),
            requests: BTreeMap::new(),
            parts: BTreeMap::new(),
            sales: BTreeMap::new(),
            waiting: BTreeMap::new(),
            judged_ms: 0,
            receipts: BTreeSet::new(),
            receipts_done: BTreeSet::new(),
            told: VecDeque::new(),
            names: Names::default(),
            shared: SharedSecrets::new(SHARED_SECRETS_MAX),
            content: BTreeMap::new(),
            errands: Vec::new(),
        }
    }

    /// Whose device this is.
    pub(crate) fn author(&self) -> AuthorId {
        self.keys.author
    }

    /// Whether its key has stopped signing for good.
    pub(crate) fn is_stopped(&self) -> bool {
        self.log.is_stopped()
    }

    /// Proves to the peer of a link that this device holds its key; not once that has stopped.
    pub(crate) fn prove(&self, handshake_hash: &[u8; 32], initiator: bool) -> Option<KeyProof> {
        if self.is_stopped() {
            return None;
        }
        let Keys { author, signing, .. } = &self.keys;
        let signature = prove::sign(&self.network, handshake_hash, initiator, author, signing);
        Some(KeyProof { author: *author, signature })
    }

    /// What is to be done now, in this order, for what was asked of the wallet.
    pub(crate) fn take_errands(&mut self) -> Vec<WalletEffect> {
        core::mem::take(&mut self.errands)
    }

    /// The records that the bank may still decide.
    fn open_records(&self) -> impl Iterator<Item = &Record> {
        self.open.iter().filter_map(|id| self.records.get(id))
    }

    /// This device's own log, newest first.
    fn own_records(&self) -> impl Iterator<Item = &Record> {
        self.own.values().rev().filter_map(|id| self.records.get(id))
    }

    /// Whether an item stays in the store whatever the replica forgets.
    pub(crate) fn keeps(&self, key: &Key) -> bool {
        match key {
            Key::Entry(_, id) => self.records.get(id).is_some_and(Record::is_kept),
            Key::Receipt(_, id) => self.receipts.contains(id),
            _ => false,
        }
    }

    /// The refunds of a payment that stand.
    fn refunds_of(&self, payment: &Hash) -> impl Iterator<Item = &Record> {
        let refunds = self.refunds.get(payment).into_iter().flatten();
        refunds.filter_map(|id| self.records.get(id)).filter(|refund| refund.returns())
    }

    /// What the refunds of a payment return, one of them not counted.
    fn returned_besides(&self, payment: &Hash, refund: Option<&Hash>) -> Amount {
        let others = self.refunds_of(payment).filter(|it| Some(&it.id) != refund);
        parts::sum(others.map(|it| it.sum))
    }

    /// Takes a record into the indices, new or changed.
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
            PaymentState::Lapsed => self.lapsed.insert(record.id),
            _ => self.lapsed.remove(&record.id),
        };
        if record.is_open() || !record.is_kept() {
            self.kept.remove(&record.id);
            self.lost.remove(&record.id);
        } else {
            self.kept.insert(record.id);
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
                self.receipts_done.insert(*id);
            }
        }
        self.records.insert(record.id, record);
    }
}

#[doc(hidden)]
pub use self::{PaymentAssurance as Sureness, WalletUnavailable as Unable};
