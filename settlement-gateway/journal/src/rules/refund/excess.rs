//! Takes back what a sale's refunds exceed it by.
//!
//! A signed refund that a restore has lost is final, and settles again even if the sale has been
//! refunded from the account meanwhile. Its excess then returns to the shop, and counts as a refund of
//! that refund. The posting is not exported, because a rebuild derives it again.

use crate::account_refund::{EXCESS, total};
use crate::books::account::Account;
use crate::books::transaction::{Key, Transaction};
use crate::debt::INSTALMENT;
use crate::rules::returns::unrefunded_amount;
use crate::state::EntryStatus;
use crate::state::event::Change;
use crate::work::Work;
use alloc::vec::Vec;
use hundi_ledger::id::Hash;
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::checkpoint::Outcome;

/// An amount that a signed refund has paid beyond its sale.
pub(crate) struct Excess {
    refund: Hash,
    /// The account that the refund has credited.
    pub(crate) from: Account,
    to: Account,
    pub(crate) currency: Currency,
    pub(crate) amount: Amount,
}

impl Work<'_> {
    /// Finds the excess of an entry's refunds, if one of them is from the account.
    pub(crate) fn excess_refunds(&mut self, sale: Hash) -> Vec<Excess> {
        let from_account = self.bank.refunded_from_account(&sale);
        if from_account.is_zero() {
            return Vec::new();
        }
        self.mark_earlier_refunds(sale);
        let Some(entry) = self.entry(&sale).cloned() else { return Vec::new() };
        let kept = Vec::from_iter(entry.refunds.standing().filter_map(|(id, _)| self.kept(id)));
        let refunded = total(kept.iter().map(|it| it.amount).chain([from_account]));
        let mut left = refunded.sub(entry.sum()).unwrap_or_default();
        let mut all = Vec::new();
        for it in kept.into_iter().rev() {
            let amount = it.amount.min(left);
            left = left.sub(amount).unwrap_or_default();
            all.push(Excess { amount, ..it });
        }
        all
    }

    /// Describes all that a signed refund's payee has of it, unless she has refused it.
    fn kept(&self, refund: Hash) -> Option<Excess> {
        let entry = self.entry(&refund)?;
        if entry.standing != EntryStatus::Decided(Outcome::Settled) || entry.refused {
            return None;
        }
        let author = entry.header.header.author;
        Some(Excess {
            refund,
            from: self.destination_account(&entry.opened?),
            to: self.account_of(&author),
            currency: self.state().authors.get(&author.key)?.currency,
            amount: unrefunded_amount(entry),
        })
    }

    /// Returns an excess to the shop, as far as the account has it. The audit reports any rest.
    pub(crate) fn return_excess(&mut self, excess: Excess) {
        let Excess { refund, from, to, currency, mut amount } = excess;
        if from.holds_money() {
            amount = amount.min(self.state().books.held(from, currency));
        }
        let key = Key::Operation(self.draw_reference(INSTALMENT));
        let Ok(transaction) = Transaction::transfer(key, currency, from, to, amount) else {
            return;
        };
        let before = self.entry(&refund).map(|it| it.refunds.total());
        let sum = total(before.into_iter().chain([amount]));
        self.record(
            Change::Refunded { original: refund, refund: EXCESS, sum },
            [transaction].into(),
        );
        self.undo_reimbursement(refund, amount);
    }
}
