//! Open holds (money in escrow) and their indexes, which journal format 2 adds. A hold is evicted
//! from memory once it has ended and is empty.

use crate::bank::Bank;
use crate::books::account::CustomerId;
use crate::books::transaction::Transaction;
use crate::hold::{EscrowId, Hold};
use crate::state::State;
use crate::state::apply::ApplyError;
use crate::state::event::{Change, Event, FORMAT};
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};

#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) struct Holds {
    /// The number of the event that activated journal format 2.
    pub(crate) since: Option<u64>,
    /// The active journal format, or 0 before any activation. Stored in the snapshot's prefix.
    #[borsh(skip)]
    pub(crate) format: u16,
    last_projected: u64,
    pub(crate) open: BTreeMap<EscrowId, Hold>,
    pub(crate) due: BTreeSet<(u64, EscrowId)>,
    by_party: BTreeSet<(CustomerId, EscrowId)>,
}

impl Holds {
    fn insert(&mut self, pot: EscrowId, hold: Hold) {
        self.due.extend(hold.due_at().map(|at| (at, pot)));
        self.by_party.extend(hold.terms.parties().map(|party| (party, pot)));
        self.open.insert(pot, hold);
    }

    fn remove(&mut self, pot: EscrowId) -> Option<Hold> {
        let hold = self.open.remove(&pot)?;
        if let Some(at) = hold.due_at() {
            self.due.remove(&(at, pot));
        }
        for party in hold.terms.parties() {
            self.by_party.remove(&(party, pot));
        }
        Some(hold)
    }
}

impl State {
    pub(super) fn raise_format(&mut self, version: u16, event: u64) -> Result<(), ApplyError> {
        if !(2..=FORMAT).contains(&version) {
            return Err(ApplyError::Format(version));
        }
        self.holds.since.get_or_insert(event);
        self.holds.format = self.holds.format.max(version);
        let pots: Vec<EscrowId> = self.format1_pots().collect();
        pots.into_iter().for_each(|pot| self.forget_if_empty(pot));
        Ok(())
    }

    /// Applies an event of journal format 2: a hold change, a refund or recorded security state.
    pub(super) fn apply_record(&mut self, event: &Event) -> Result<(), ApplyError> {
        self.holds.since.ok_or(ApplyError::Unknown)?;
        if event.change.is_projected() {
            self.holds.last_projected = event.number;
        }
        if let Change::Noted { fact } = &event.change {
            self.apply_exported(fact, event.number);
        }
        if let Some(pot) = event.change.pot().filter(|_| !self.voids_frozen(&event.change)) {
            let hold = Hold::after(self.holds.remove(pot), &event.change, &event.transactions)
                .ok_or(ApplyError::Unknown)?;
            self.customers.remove(&pot.account());
            if hold.end.is_none() || !hold.progress.balance.is_zero() {
                self.holds.insert(pot, hold);
            }
        }
        self.forget_emptied(event);
        Ok(())
    }

    /// Whether a change moves money out of a legacy hold (journal format 1) whose terms are lost.
    pub(crate) fn voids_frozen(&self, change: &Change) -> bool {
        matches!(change, Change::HoldMoved { pot, movement: crate::hold::Movement::Release, .. } if self.customers.contains_key(&pot.account()))
    }

    /// Drops the escrow accounts that an event has emptied.
    pub(super) fn forget_emptied(&mut self, event: &Event) {
        if self.holds.since.is_some() {
            let postings = event.transactions.iter().flat_map(Transaction::postings);
            postings
                .filter_map(|it| EscrowId::of_ledger(&it.account))
                .for_each(|pot| self.forget_if_empty(pot));
        }
    }

    fn forget_if_empty(&mut self, pot: EscrowId) {
        if self.books.forget_if_empty(pot.escrow()) {
            self.customers.remove(&pot.account());
        }
    }

    /// Lists the escrow accounts of legacy holds, which journal format 1 opened as customer
    /// accounts.
    fn format1_pots(&self) -> impl Iterator<Item = EscrowId> + '_ {
        self.customers
            .range(EscrowId::MIN.account()..)
            .map_while(|(account, _)| EscrowId::of(account))
    }
}

impl Bank {
    /// The format of the newest events. Only reports and storage may depend on it.
    pub fn format(&self) -> u16 {
        self.state.holds.format.max(1)
    }

    /// Returns the number of the event that activated journal format 2.
    pub fn format_since(&self) -> Option<u64> {
        self.state.holds.since
    }

    /// Returns the number of the newest event that gateways copy into their customer database
    /// ([`crate::past::Topic::Projected`]), or 0.
    pub fn last_projected(&self) -> u64 {
        self.state.holds.last_projected
    }

    /// Returns the open escrow holds. Use [`crate::hold::History`] to read ended or legacy ones.
    pub fn open_holds(&self) -> &BTreeMap<EscrowId, Hold> {
        &self.state.holds.open
    }

    /// The open holds in which an account is a payer or the payee.
    pub fn holds_of(&self, account: CustomerId) -> impl Iterator<Item = &Hold> {
        let pots =
            self.state.holds.by_party.range((account, EscrowId::MIN)..=(account, EscrowId::MAX));
        pots.filter_map(|(_, pot)| self.open_holds().get(pot))
    }

    /// Whether a tick at clock time `now` (Unix seconds) would end an escrow hold.
    pub fn has_due_holds(&self, now: u64) -> bool {
        self.fault().is_none()
            && self.state.holds.due.first().is_some_and(|(at, _)| *at <= self.hold_time(now))
    }

    /// Lists the funded legacy holds (journal format 1) whose terms are not in the journal.
    pub fn unconverted_holds(&self) -> impl Iterator<Item = EscrowId> + '_ {
        self.state
            .format1_pots()
            .filter(|pot| self.books().balances(pot.escrow()).any(|it| it.1 > 0))
    }
}
