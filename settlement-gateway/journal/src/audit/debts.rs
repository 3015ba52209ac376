//! Audits late payments: only the signer's own account pays, and never more than was signed.

use super::postings::change_of;
use crate::books::account::{Account, CustomerId};
use crate::books::transaction::Transaction;
use crate::debt::Debt;
use crate::state::event::{Change, DEBTS_FORMAT};
use alloc::collections::BTreeMap;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::id::{Hash, PublicKey};

#[derive(Clone, Debug, Default, BorshSerialize, BorshDeserialize)]
pub(super) struct Debts {
    is_active: bool,
    owners: BTreeMap<PublicKey, CustomerId>,
    collected: BTreeMap<Hash, Collected>,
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
        debt: &Debt,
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
