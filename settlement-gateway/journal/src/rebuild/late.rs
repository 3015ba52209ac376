//! Late payments in a rebuild. Instalments are not exported: their money is still in the payer's
//! rebuilt account, from which it is collected again.

use super::Rebuild;
use crate::books::account::Account;
use crate::debt::{Cause, Decision, HoldReason, UnpaidEntry};
use crate::fact::UNPAID_ENTRY;
use crate::state::EntryStatus;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::mem;
use hundi_ledger::id::Hash;
use hundi_ledger::record::entry::Header;

impl Rebuild<'_, '_> {
    /// Whether a settled entry must come from its payer's account: staff charged it, the bank
    /// advanced the money, or this journal has already released its reserve.
    pub(super) fn was_charged(&self, id: &Hash, header: &Header) -> bool {
        let (state, key) = (self.work.state(), &header.author.key);
        let grant = self.work.bank.find_grant(key, header.serial).filter(|it| it.claims_ended);
        let is_released = grant.is_some_and(|it| self.work.reserve(key, &it) < header.amount);
        self.decisions.get(id) == Some(&Decision::Charge) && !self.direct.contains(id)
            || self.payouts.contains(id)
            || is_released && !state.cases.contains_key(key)
    }

    pub(super) fn settle_from_account(&mut self, id: Hash) {
        let Some(debt) = self.work.new_debt(id) else { return };
        self.work.unpark_payout(&id);
        let account = Some(Account::Customer(debt.debtor));
        let from =
            if self.payouts.contains(&id) { account } else { self.work.debited_account(&debt) };
        self.work.collect(Cause::Rebuild(debt.debtor, debt.currency));
        from.into_iter().for_each(|from| self.advance(from, debt.currency, debt.amount));
        let transaction = from.and_then(|from| self.work.last_payment(&debt, from));
        match transaction.filter(|it| self.work.state().books.check(it).is_ok()) {
            Some(transaction) => self.work.record_settled(&debt, transaction),
            None => self.work.open_debt(&debt),
        }
    }

    /// Takes back the direct payouts whose entries the rebuild has settled.
    pub(super) fn reverse_payouts(&mut self) {
        for entry in mem::take(&mut self.direct) {
            if let Some(it) = self.work.reversible_payout(&entry) {
                self.advance(self.work.account_of(&it.payee), it.currency, it.amount);
                self.work.reverse_payout(&entry);
            }
        }
    }

    /// Opens the debts that checkpoints list, in the order of their replay.
    pub(super) fn reopen_debts(&mut self) {
        let owed = mem::take(&mut self.owed);
        let entries = owed.iter().filter_map(|id| self.work.entry(id));
        let undecided = entries.filter(|it| it.standing == EntryStatus::Unopened);
        let in_order: BTreeMap<u64, Hash> = undecided.map(|it| (it.durable, it.claim.id)).collect();
        for id in in_order.into_values() {
            self.work.new_debt(id).iter().for_each(|debt| self.work.open_debt(debt));
        }
    }

    fn hold_if_paid_out(&mut self, debt: UnpaidEntry) {
        let held = self.work.entry(&debt.entry).and_then(|it| self.work.hold_reason(it));
        if held == Some(HoldReason::PaidOut) {
            self.work.record_derived(UNPAID_ENTRY, &UnpaidEntry { held, ..debt }, Vec::new());
        }
    }

    /// Repeats the staff's decisions, and collects. No account may still hold an advance.
    pub(super) fn recollect_debts(&mut self) {
        for debt in Vec::from_iter(self.work.bank.unpaid_entries().copied()) {
            match self.work.effective_payout(&debt.entry) {
                Some(payout) if !payout.is_direct => self.work.pay_out_again(&debt, payout),
                Some(_) => self.work.reject_unpaid(debt.entry, self.work.denial(&debt.entry)),
                // Pay-outs are replayed after the debts have been opened.
                None if debt.held.is_none() => self.hold_if_paid_out(debt),
                None => {}
            }
        }
        let held = self.work.bank.unpaid_entries().filter(|debt| debt.held.is_some());
        for entry in held.map(|debt| debt.entry).collect::<Vec<Hash>>() {
            if let Some(decision) = self.work.bank.debt_decision(&entry) {
                self.work.decide_debt(entry, decision);
            }
        }
        let robbed = self.work.state().liability.robbed.clone();
        robbed.into_iter().for_each(|key| self.work.hold_as_stolen(key));
        while let Some(debtor) = self.work.debtors.pop_first() {
            self.work.collect_from(debtor);
            // A payee's advance stands for the instalments that it has just received again.
            self.reclaim_advances();
        }
    }
}
