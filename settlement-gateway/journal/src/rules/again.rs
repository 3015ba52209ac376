//! Retries and deadlines: resumes pending work that another rule has unblocked, and expires overdue
//! work.

use crate::books::account::Account;
use crate::state::EntryStatus;
use crate::work::Work;
use alloc::collections::BTreeSet;
use alloc::vec;
use alloc::vec::Vec;
use core::mem;
use hundi_ledger::id::{AuthorId, Hash};

impl Work<'_> {
    /// Retries the payments, refunds, returns and debts that recent events unblocked, until none is
    /// left.
    pub(crate) fn retry_pending(&mut self) {
        loop {
            self.pay_ready();
            let decided = mem::take(&mut self.decided);
            let (credited, refilled) =
                (mem::take(&mut self.credited), mem::take(&mut self.refilled));
            if decided.is_empty() && credited.is_empty() && refilled.is_empty() {
                let Some(debtor) = self.debtors.pop_first() else { return };
                self.collect_from(debtor);
            }
            refilled.iter().for_each(|payer| self.pay_contested(payer));
            let state = self.state();
            let (mut refunds, mut returns) = (BTreeSet::new(), BTreeSet::new());
            for id in &decided {
                refunds.extend(state.refunds_waiting.get(id).into_iter().flatten());
                // A refund's outcome changes the returnable amount of its original, and vice versa.
                returns.extend(self.original_of(id));
                let refunded = self.entry(id).into_iter().flat_map(|it| it.refunds.standing());
                returns.extend(refunded.map(|(refund, _)| refund));
            }
            for account in &credited {
                for author in self.authors_paid_to(account) {
                    let own = state.authors.get(&author.key).filter(|_| author.bank == state.bank);
                    refunds.extend(own.iter().flat_map(|author| &author.waiting));
                    // A customer's returns are debts, which are collected in their order.
                    let due = state.returns_due.get(&author).into_iter().flatten();
                    returns.extend(due.filter(|id| self.bank.refused_sale(id).is_none()));
                }
            }
            refunds.into_iter().for_each(|id| self.pay_if_open(id));
            returns.into_iter().for_each(|id| self.return_posted(id));
        }
    }

    /// Settles pending entries that a receipt has decrypted or that a recovered checkpoint shows as
    /// settled.
    pub(crate) fn pay_ready(&mut self) {
        mem::take(&mut self.ready).into_iter().for_each(|id| self.pay_if_open(id));
    }

    fn pay_if_open(&mut self, id: Hash) {
        let standing = self.entry(&id).map(|entry| entry.standing);
        if matches!(standing, Some(EntryStatus::Unopened | EntryStatus::Waiting { .. })) {
            self.pay(id);
        }
    }

    /// The authors whose pending refunds or returns a credit to `account` may unblock.
    fn authors_paid_to(&self, account: &Account) -> Vec<AuthorId> {
        let state = self.state();
        match account {
            Account::Customer(customer) => {
                let customer = state.customers.get(customer);
                let keys = customer.into_iter().flat_map(|customer| &customer.authors);
                keys.map(|key| self.author_id(*key)).collect()
            }
            Account::Suspense(author) => vec![*author],
            Account::DueTo(bank) => {
                let due = state.returns_due.keys().filter(|author| author.bank == *bank);
                due.copied().collect()
            }
            _ => Vec::new(),
        }
    }

    /// Processes expired deadlines: ends grants' claim periods and rejects overdue refunds.
    pub(crate) fn tick(&mut self) {
        while let Some((until, key, serial)) = self.state().deadlines.first().copied() {
            if until > self.bank_time {
                break;
            }
            self.end_claims(key, serial);
        }
        self.lapse_refunds();
        self.expire_covers();
    }
}
