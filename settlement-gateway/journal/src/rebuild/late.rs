//! Late payments in a rebuild. Instalments are not exported: their money is still in the payer's
//! rebuilt account, from which it is collected again.

use super::Rebuild;
use crate::debt::{DEBTS_FORMAT, Decision};
use crate::state::EntryStatus;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::mem;
use hundi_ledger::id::Hash;
use hundi_ledger::record::entry::Header;

impl Rebuild<'_, '_> {
    /// Whether a settled entry must come from its payer's account: staff charged it, or this
    /// journal has already released its reserve.
    pub(super) fn was_charged(&self, id: &Hash, header: &Header) -> bool {
        let (state, key) = (self.work.state(), &header.author.key);
        let grant = state.grant(key, header.serial).filter(|it| it.claims_ended);
        let is_released = grant.is_some_and(|it| self.work.reserve(key, it) < header.amount);
        self.decisions.get(id) == Some(&Decision::Charge)
            || is_released && !state.cases.contains_key(key)
    }

    pub(super) fn settle_from_account(&mut self, id: Hash) {
        let from = self.work.entry(&id).and_then(|entry| self.work.paid_from(entry));
        let Some((from, debt)) = from.zip(self.work.new_debt(id)) else { return };
        self.require_debts_format();
        self.advance(from, debt.currency, debt.amount);
        if !self.work.settle_debt(&debt) {
            self.work.open_debt(&debt);
        }
    }

    /// Opens the debts that checkpoints list, in the order of their replay.
    pub(super) fn reopen_debts(&mut self) {
        let owed = mem::take(&mut self.owed);
        let entries = owed.iter().filter_map(|id| self.work.entry(id));
        let undecided = entries.filter(|it| it.standing == EntryStatus::Unopened);
        let in_order: BTreeMap<u64, Hash> = undecided.map(|it| (it.durable, it.claim.id)).collect();
        for id in in_order.into_values() {
            self.require_debts_format();
            self.work.new_debt(id).iter().for_each(|debt| self.work.open_debt(debt));
        }
    }

    /// Repeats the staff's decisions, and collects. No account may still hold an advance.
    pub(super) fn recollect_debts(&mut self) {
        let held = self.work.bank.debts().filter(|debt| debt.held.is_some());
        for entry in held.map(|debt| debt.entry).collect::<Vec<Hash>>() {
            if let Some(decision) = self.work.bank.debt_decision(&entry) {
                self.work.decide_debt(entry, decision);
            }
        }
        while let Some(debtor) = self.work.late_payers.pop_first() {
            self.work.collect_from(debtor);
            // A payee's advance stands for the instalments that it has just received again.
            self.reclaim_advances();
        }
    }

    /// Activates the format in which late payments are owed instead of rejected.
    pub(super) fn require_debts_format(&mut self) {
        // Cannot fail: this release supports the format.
        let _raised = self.work.raise_format(DEBTS_FORMAT);
    }
}
