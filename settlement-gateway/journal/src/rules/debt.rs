//! Ends a debt's wait: the staff's decisions, and rejection.

use crate::debt::{Decision, UnpaidEntry};
use crate::state::event::Change;
use crate::work::Work;
use alloc::vec::Vec;
use hundi_ledger::id::Hash;
use hundi_ledger::record::checkpoint::Outcome;

impl Work<'_> {
    /// Carries out the staff's decision, if the debt is still held.
    pub(crate) fn decide_debt(&mut self, entry: Hash, decision: Decision) {
        let Some(debt) = self.held_debt(&entry) else { return };
        match decision {
            Decision::Charge => self.release_debt(debt),
            Decision::Deny => self.reject_unpaid(entry, self.denial(&entry)),
        }
    }

    pub(crate) fn held_debt(&self, entry: &Hash) -> Option<UnpaidEntry> {
        self.state().debts.entry(entry).copied().filter(|debt| debt.held.is_some())
    }

    /// Rejects a contested entry, and gives back what was collected for it. Instalments come back
    /// like any payment that its payee has waived: once the payee has the funds.
    pub(crate) fn reject_unpaid(&mut self, entry: Hash, rejection: Outcome) {
        if let Some(debt) = self.state().debts.entry(&entry).copied() {
            self.return_set_aside(&entry);
            if !debt.paid.is_zero() {
                let change = Change::Decided { entry, outcome: Outcome::Settled, paid: debt.paid };
                self.record(change, Vec::new());
                return self.return_posted(entry);
            }
        }
        self.decide_as(entry, rejection);
    }
}
