//! Takes back what a sale's refunds exceed it by.
//!
//! A signed refund that a restore has lost is final, and settles again even if the sale has been
//! refunded from the account meanwhile. Its excess then returns to the shop, and counts as a refund of
//! that refund. This happens as soon as the bank has both refunds, with or without the sale. The
//! posting is not exported, because a rebuild derives it again.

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

/// The money that a signed refund has left with its payee.
struct Kept {
    refund: Hash,
    /// The account that the refund has credited.
    from: Account,
    to: Account,
    currency: Currency,
    amount: Amount,
}

impl Work<'_> {
    /// Returns the excess of an entry's refunds to the shop, if one of them is from the account.
    pub(crate) fn return_excess(&mut self, sale: Hash) {
        let from_account = self.bank.past.account_refunds(&self.bank.network.id(), &sale);
        let Some(first) = from_account.first() else { return };
        let Some(share) = first.shares.iter().find(|it| it.entry == sale) else { return };
        self.mark_earlier_refunds(sale);
        let signed = self.bank.signed_refunds(&sale, first.paying_device);
        let kept = Vec::from_iter(signed.into_iter().filter_map(|(id, _)| self.kept(id)));
        let shares = from_account.iter().map(|it| it.share(&sale));
        let refunded = total(kept.iter().map(|it| it.amount).chain(shares));
        let mut left = refunded.sub(share.paid).unwrap_or_default();
        for it in kept {
            let amount = it.amount.min(left);
            left = left.sub(amount).unwrap_or_default();
            self.take_back_refund(Kept { amount, ..it });
        }
    }

    /// Describes all that a signed refund's payee has of it, unless she has refused it.
    fn kept(&self, refund: Hash) -> Option<Kept> {
        let entry = self.entry(&refund)?;
        if entry.standing != EntryStatus::Decided(Outcome::Settled) || entry.refused {
            return None;
        }
        let author = entry.header.header.author;
        Some(Kept {
            refund,
            from: self.destination_account(&entry.opened?),
            to: self.account_of(&author),
            currency: self.state().authors.get(&author.key)?.currency,
            amount: unrefunded_amount(entry),
        })
    }

    /// Moves an amount back to the shop. The part that the customer has spent becomes her debt to the
    /// bank.
    fn take_back_refund(&mut self, Kept { refund, from, to, currency, mut amount }: Kept) {
        if from.holds_money() {
            let lacks = amount.sub(self.state().books.held(from, currency)).unwrap_or_default();
            if let Account::Customer(customer) = from
                && !lacks.is_zero()
            {
                self.post_loan(currency, [Account::CustomerLoan(customer), from], lacks);
            }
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
