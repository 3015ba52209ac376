//! Invariant checkers. Cheap ones run at every step, on outgoing frames, user notifications and
//! durable journal events. The others inspect the whole state periodically or at the end.
//! [`GroundTruth`] holds the global knowledge that they check against.

mod advance;
mod contact;
mod inspect;
mod journal;
mod liveness;
mod loss;
mod step;

pub(super) use contact::VISITORS;
pub(super) use inspect::INSPECT_MS;

use super::payments::PaymentLog;
use super::world::World;
use contact::{BankEvidence, Contacts};
use hundi_journal::account::CustomerId;
use hundi_journal::audit::Auditor;
use hundi_journal::debt::Decision;
use hundi_ledger::id::{AuthorId, BankNumber, Hash, NetworkId, Serial};
use hundi_ledger::record::checkpoint::Outcome;
use loss::Losses;
use std::collections::{BTreeMap, BTreeSet};

/// A payment or refund that an honest wallet reported to its user.
#[derive(Clone, Debug)]
pub(super) struct ObservedPayment {
    /// The payer's node, if it is honest.
    pub(super) payer: Option<u32>,
    pub(super) author: AuthorId,
    /// The payee's node, once known.
    pub(super) payee: Option<u32>,
    /// Whether the payer's wallet reported the payment as signed.
    pub(super) signed: bool,
    /// The payee's key at the time its wallet reported the payment as accepted.
    pub(super) accepted_by: Option<AuthorId>,
    /// Whether the payee signed a refusal.
    pub(super) refused: bool,
    /// `true` for a payment, `false` for a refund.
    pub(super) is_payment: bool,
    /// Serial number of the spending grant that the payment draws on.
    pub(super) serial: Serial,
    /// When the payee's wallet reported acceptance, in milliseconds since the run began.
    pub(super) accepted_ms: Option<u64>,
}

/// The checkers' view of one bank, derived from its durable journal events.
pub(super) struct ObservedJournal {
    pub(super) auditor: Auditor,
    pub(super) outcomes: BTreeMap<Hash, Outcome>,
    /// Entries that were ever settled, including those later returned after a payee's refusal.
    pub(super) settled: BTreeSet<Hash>,
    /// Entries that the bank has paid in place of their payers.
    pub(super) paid_out: BTreeSet<Hash>,
    /// Entries whose direct payout was taken back from the payee.
    pub(super) reversed: BTreeSet<Hash>,
    /// When each entry became durable at the bank, in Unix seconds.
    pub(super) received: BTreeMap<Hash, u64>,
    /// IDs of all spending grants issued.
    pub(super) grants: BTreeSet<Hash>,
    pub(super) losses: Losses,
    pub(super) knowledge: BankEvidence,
    pub(super) findings: usize,
    /// IDs of the deposits and escrow holds that are in the bank's second copy (the operations
    /// file) but not in its journal.
    pub(super) missing_operations: BTreeSet<[u8; 16]>,
}

impl ObservedJournal {
    pub(super) fn new(network: NetworkId, bank: BankNumber) -> Self {
        Self {
            auditor: Auditor::new(network, bank),
            outcomes: BTreeMap::new(),
            settled: BTreeSet::new(),
            paid_out: BTreeSet::new(),
            reversed: BTreeSet::new(),
            received: BTreeMap::new(),
            grants: BTreeSet::new(),
            losses: Losses::default(),
            knowledge: BankEvidence::default(),
            findings: 0,
            missing_operations: BTreeSet::new(),
        }
    }
}

/// Global knowledge that the checkers have and no node does.
#[derive(Default)]
pub(super) struct GroundTruth {
    pub(super) payments: BTreeMap<Hash, ObservedPayment>,
    /// The life of every payment, including adversaries'. Only reports use it.
    pub(super) log: PaymentLog,
    pub(super) books: Vec<ObservedJournal>,
    /// The node that owns each key. A cloned key maps to its original node.
    pub(super) owners: BTreeMap<AuthorId, u32>,
    /// Keys of adversaries, and of phones that were copied with their keys.
    pub(super) unsafe_keys: BTreeSet<AuthorId>,
    /// Banks that may sign two records with one version, because they were restored from a backup
    /// or their journal and keys were stolen.
    pub(super) contradicting: BTreeSet<BankNumber>,
    /// Banks whose keys were stolen. Their signed outcomes may be absent from the real journal.
    pub(super) compromised: BTreeSet<BankNumber>,
    /// Entries whose outcome was lost when a journal was replaced by an older or newer copy.
    pub(super) rolled_back: BTreeSet<Hash>,
    /// Accounts whose owners withdrew money that their undecided payments needed.
    pub(super) emptied: BTreeSet<CustomerId>,
    /// Completed syncs between phones and banks.
    pub(super) contacts: Contacts,
    /// Every spending grant that any bank has durably issued, including those lost in a restore.
    pub(super) grants: BTreeSet<(AuthorId, Serial, Hash)>,
}

impl World {
    /// Whether restoring another copy of the journal lost the entry's outcome, or its spending
    /// grant, which is then unfunded.
    pub(super) fn is_rolled_back(&self, known: &ObservedPayment, id: &Hash) -> bool {
        let at = self.hosts.iter().position(|host| host.number == known.author.bank);
        let grant = |id| (known.author, known.serial, Hash([id; 32]));
        let mut issued = self.truth.grants.range(grant(0)..=grant(255));
        self.truth.rolled_back.contains(id)
            || at.is_some_and(|at| issued.any(|it| !self.truth.books[at].grants.contains(&it.2)))
    }

    /// Whether a payment is still owed, or was denied by staff.
    fn is_owed_or_denied(&self, author: &AuthorId, id: &Hash) -> bool {
        let host = self.hosts.iter().find(|host| host.number == author.bank);
        let bank = host.and_then(|host| host.bank.as_ref());
        bank.is_some_and(|it| {
            it.unpaid_entry(id).is_some() || it.debt_decision(id) == Some(Decision::Deny)
        })
    }

    /// Whether the key is held only by an honest device.
    pub(super) fn is_honest_key(&self, author: &AuthorId) -> bool {
        let owner = self.truth.owners.get(author);
        owner.is_some_and(|owner| self.nodes[*owner as usize].is_honest())
            && !self.truth.unsafe_keys.contains(author)
    }
}
