//! Audits the collection of debts: only the debtor's own account pays, and never more than it owes.

use super::postings::change_of;
use crate::books::account::{Account, CustomerId};
use crate::books::transaction::Transaction;
use crate::debt::{Cause, Receivable, ReturnProgress, UnpaidEntry};
use crate::state::event::{Change, DEBTS_FORMAT, Event};
use alloc::collections::BTreeMap;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::id::{Hash, PublicKey};

#[derive(Clone, Debug, Default, BorshSerialize, BorshDeserialize)]
pub(super) struct Debts {
    is_active: bool,
    pub(super) owners: BTreeMap<PublicKey, CustomerId>,
    collected: BTreeMap<Hash, Collected>,
    /// What is owed for each open receivable, in minor units.
    receivables: BTreeMap<Cause, i128>,
    /// What is set aside for each refused sale, in minor units.
    set_aside: BTreeMap<Hash, i128>,
}

/// The instalments of one payment, in minor units.
#[derive(Clone, Copy, Debug, Default, BorshSerialize, BorshDeserialize)]
pub(super) struct Collected {
    /// The total that the payee has received.
    pub(super) paid: i128,
    /// The total that the payer was charged.
    pub(super) charged: i128,
}

impl Debts {
    pub(super) fn follow(&mut self, change: &Change) {
        match change {
            Change::FormatRaised { version } => self.is_active |= *version >= DEBTS_FORMAT,
            Change::Enrolled { author, customer, .. } => _ = self.owners.insert(*author, *customer),
            _ => {}
        }
    }

    /// Adds up a debt's instalments. Returns whether they agree with the debt, and the debt with
    /// the entry that `payer` signed for `amount`.
    pub(super) fn check(
        &mut self,
        debt: &UnpaidEntry,
        transactions: &[Transaction],
        (payer, amount): (&PublicKey, u64),
    ) -> bool {
        let total = self.collected.entry(debt.entry).or_default();
        for transaction in transactions {
            let charged = -change_of(transaction, &Account::Customer(debt.debtor));
            total.charged += charged;
            total.paid += charged - change_of(transaction, &debt.pending_account());
        }
        self.is_active
            && self.owners.get(payer) == Some(&debt.debtor)
            && debt.amount.minor() == amount
            && total.charged <= i128::from(amount)
            && total.paid == i128::from(debt.paid.minor())
            && total.charged - total.paid == i128::from(debt.set_aside.minor())
    }

    /// Follows a receivable or a pending return, and describes the rule that the event breaks.
    pub(super) fn check_other(&mut self, event: &Event) -> Option<&'static str> {
        let postings = event.transactions.iter().flat_map(Transaction::postings);
        let agrees = if let Some(it) = Receivable::of(&event.change) {
            let debits = postings.filter(|posting| posting.account == Account::Customer(it.debtor));
            let taken: i128 = debits.map(|posting| -posting.signed()).sum();
            let (before, owed) = (self.receivables.remove(&it.cause), i128::from(it.owed.minor()));
            self.receivables.extend((owed > 0).then_some((it.cause, owed)));
            taken == i128::from(it.collected.minor())
                && (taken == 0 || before == Some(owed + taken))
        } else {
            let it = ReturnProgress::of(&event.change)?;
            let pending = postings.filter(|it| matches!(it.account, Account::PendingIn(_)));
            let moved: i128 = pending.map(|posting| posting.signed()).sum();
            let total = self.set_aside.remove(&it.entry).unwrap_or(0) + moved;
            self.set_aside.extend((total != 0).then_some((it.entry, total)));
            total == i128::from(it.set_aside.minor())
        };
        (!agrees).then_some("a debt does not agree with its postings")
    }

    /// Returns an entry's instalments, plus what its settlement charges `payer`'s own account.
    pub(super) fn settle(
        &mut self,
        entry: &Hash,
        payer: &PublicKey,
        by: &Transaction,
    ) -> Collected {
        let mut total = self.collected.remove(entry).unwrap_or_default();
        if let Some(first) = by.postings().first().filter(|_| self.is_active)
            && let Account::Customer(account) | Account::CustomerLoan(account) = first.account
            && self.owners.get(payer) == Some(&account)
        {
            total.charged -= first.signed();
        }
        total
    }
}
