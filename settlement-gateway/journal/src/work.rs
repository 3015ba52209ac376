//! Unit of work: the context in which rules read state, record events and collect outputs during
//! one call.

mod accounts;
mod lost_sales;
mod outcome;
mod owing;
mod paying;
mod payouts;
mod promised;
pub(crate) mod reading;
mod stolen;
pub(crate) mod transfer;
mod word;

use crate::bank::Bank;
use crate::books::account::Account;
use crate::books::account::CustomerId;
use crate::books::transaction::Transaction;
use crate::fact::Fact;
use crate::hold::{EscrowId, HoldError};
use crate::input::Keys;
use crate::intake::prepare::Decryption;
use crate::output::{Notification, Outputs};
use crate::past::EntryCache;
use crate::refusal::HandleError;
use crate::state::event::Change;
use crate::state::{Author, EntryState, State};
use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use borsh::BorshSerialize;
use core::mem;
use hundi_ledger::codec;
use hundi_ledger::id::{AuthorId, Hash, NetworkId, PublicKey};
use hundi_ledger::money::Amount;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::sign;
use hundi_ledger::record::{Record, Signed};
use hundi_ledger::sign::Signer;
use hundi_ledger::trust::{VerifiedItem, VerifyError};

/// Signs a record that the bank has drafted.
pub(crate) fn sign_draft<T: Record>(network: &NetworkId, draft: T, key: &dyn Signer) -> Signed<T> {
    match sign(network, draft, key) {
        Ok(signed) => signed.into_inner(),
        // Drafts are valid by construction.
        Err(error) => panic!("drafted a record that breaks a rule: {error}"),
    }
}

/// The context of one call: the bank, time, keys, retry queues and outputs so far.
pub(crate) struct Work<'a> {
    pub(crate) bank: &'a mut Bank,
    /// The clock reading, Unix seconds.
    pub(crate) now: u64,
    /// The jump-resistant time used for deadlines, Unix seconds.
    pub(crate) bank_time: u64,
    pub(crate) keys: &'a Keys,
    pub(crate) out: Outputs,
    /// Credited accounts, whose pending refunds must be retried.
    pub(crate) credited: BTreeSet<Account>,
    /// Payments and refunds that just got an outcome, whose dependent refunds and returns must be
    /// retried.
    pub(crate) decided: BTreeSet<Hash>,
    /// Pending entries that a receipt or a recovered checkpoint has unblocked.
    pub(crate) ready: BTreeSet<Hash>,
    /// Authors to whom funds were returned, whose contested payments must be retried.
    pub(crate) refilled: BTreeSet<PublicKey>,
    /// Authors that moved on to a later grant, whose earlier grants must be closed.
    pub(crate) went_on: BTreeSet<PublicKey>,
    /// Accounts whose debts must be collected.
    pub(crate) debtors: BTreeSet<CustomerId>,
    /// Authors that asked for a grant, whose logs must be checked for a gap.
    pub(crate) requesters: BTreeSet<PublicKey>,
    /// The cached decryption result of the entry being processed.
    pub(crate) reading: Option<(Hash, Decryption)>,
    /// The lowest offline limit declined for the last requesting device, cached so that consecutive
    /// requests need one lookup.
    pub(crate) refused: Option<(PublicKey, Amount)>,
    /// Whether this call has returned a payment.
    pub(crate) has_returned: bool,
    /// Entries reloaded from history since the last event.
    read_back: EntryCache,
    entropy: [u8; 32],
    drawn: u64,
}

impl<'a> Work<'a> {
    pub(crate) fn new(bank: &'a mut Bank, now: u64, entropy: [u8; 32], keys: &'a Keys) -> Self {
        let bank_time = bank.bank_time(now);
        Self {
            bank,
            now,
            bank_time,
            keys,
            out: Outputs::default(),
            credited: BTreeSet::new(),
            decided: BTreeSet::new(),
            ready: BTreeSet::new(),
            refilled: BTreeSet::new(),
            went_on: BTreeSet::new(),
            debtors: BTreeSet::new(),
            requesters: BTreeSet::new(),
            reading: None,
            refused: None,
            has_returned: false,
            read_back: EntryCache::default(),
            entropy,
            drawn: 0,
        }
    }

    pub(crate) fn state(&self) -> &State {
        &self.bank.state
    }

    /// Looks up an entry in memory, falling back to the event history.
    pub(crate) fn entry(&self, id: &Hash) -> Option<&EntryState> {
        let read = || self.bank.past.entry(&self.bank.network.id(), id);
        self.state().entries.get(id).or_else(|| self.read_back.get_or_read(id, read))
    }

    /// Creates an event, applies it, and appends it to the outputs.
    pub(crate) fn record(&mut self, change: Change, transactions: Vec<Transaction>) {
        let postings = transactions.iter().flat_map(Transaction::postings);
        for credit in postings.filter(|posting| posting.signed() > 0) {
            if self.state().waits_for_money() {
                self.credited.insert(credit.account);
            }
            if let Account::Customer(customer) = credit.account {
                let owing = self.bank.owner_accounts(customer).filter(|it| self.owes(*it));
                self.debtors.extend(Vec::from_iter(owing));
            }
        }
        let decided = match &change {
            Change::Paid { header, .. } => Some(header.header.author.key),
            Change::Decided { entry, .. } => {
                self.entry(entry).map(|entry| entry.header.header.author.key)
            }
            _ => None,
        };
        self.bank.load_cached(mem::take(&mut self.read_back));
        let event = self.bank.record(self.now, change, transactions);
        self.out.events.push(event);
        let author = decided.and_then(|key| self.state().authors.get(&key));
        if author.is_some_and(|author| author.superseded_grants().next().is_some()) {
            self.went_on.extend(decided);
        }
    }

    /// Records a fact that follows from the rules. It is never looked up, and so needs no id.
    pub(crate) fn record_derived(
        &mut self,
        kind: u16,
        data: &impl BorshSerialize,
        transactions: Vec<Transaction>,
    ) {
        let fact = Fact { id: [0; 16], at_micros: 0, kind, data: codec::encode(data) };
        self.record(Change::Noted { fact }, transactions);
    }

    /// Signs a record of this bank.
    pub(crate) fn sign<T: Record>(&self, record: T, key: &dyn Signer) -> Signed<T> {
        sign_draft(&self.bank.network.id(), record, key)
    }

    pub(crate) fn publish(&mut self, item: &Item) {
        self.out.records.push(item.encode());
    }

    pub(crate) fn notify(&mut self, notification: Notification) {
        self.out.notifications.push(notification);
    }

    /// Derives 32 fresh random bytes from this call's entropy.
    pub(crate) fn draw(&mut self) -> [u8; 32] {
        self.drawn += 1;
        let mut hasher = blake3::Hasher::new_derive_key("hundi v1 journal entropy");
        hasher.update(&self.entropy).update(&self.drawn.to_le_bytes());
        *hasher.finalize().as_bytes()
    }

    /// Draws a fresh transaction reference that starts with `prefix`.
    pub(crate) fn draw_reference<const N: usize>(&mut self, prefix: [u8; N]) -> [u8; 16] {
        let random = self.draw();
        core::array::from_fn(|at| *prefix.get(at).unwrap_or(&random[at]))
    }

    /// Sets the clock, bank time and event timestamp to `time`, for replay.
    pub(crate) fn set_time(&mut self, time: u64) {
        (self.now, self.bank_time) = (time, time);
        // Event timestamps must not go backwards.
        self.bank.date_by(Some(time.max(self.state().at)));
    }

    /// The time of a new fact, Unix microseconds.
    pub(crate) fn micros(&self) -> u64 {
        self.bank.date.unwrap_or(self.now).saturating_mul(1_000_000)
    }

    /// The clock reading in the 32-bit form that signed records use.
    pub(crate) fn now_u32(&self) -> u32 {
        u32::try_from(self.now).unwrap_or(u32::MAX)
    }

    pub(crate) fn author(&self, key: &PublicKey) -> Result<&Author, HandleError> {
        let author = self.state().authors.get(key);
        author.map(|author| &**author).ok_or(HandleError::UnknownAuthor(*key))
    }

    pub(crate) fn author_id(&self, key: PublicKey) -> AuthorId {
        self.state().author_id(key)
    }

    /// Verifies an item against the network's root keys and this bank's certificates.
    pub(crate) fn verify(&mut self, item: Item) -> Result<VerifiedItem, VerifyError> {
        let Bank { trust, verifier, .. } = &mut *self.bank;
        trust.verify_with(item, verifier)
    }

    /// Fails unless the account exists and is not an escrow account.
    pub(crate) fn require_non_escrow(&self, customer: &CustomerId) -> Result<(), HandleError> {
        EscrowId::of(customer)
            .map_or_else(|| self.require_customer(customer), |_| Err(HoldError::Escrow.into()))
    }

    pub(crate) fn require_customer(&self, customer: &CustomerId) -> Result<(), HandleError> {
        let known = self.state().customers.contains_key(customer);
        if known { Ok(()) } else { Err(HandleError::UnknownCustomer(*customer)) }
    }
}
