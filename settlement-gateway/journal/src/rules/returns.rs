//! Returns settled payments to their payers when the payees refused or forfeited them, and tracks
//! refunded amounts.

mod cleared;
mod given_up;
mod pending;

use crate::account_refund::{AccountRefund, Share};
use crate::books::account::Account;
use crate::books::transaction::{Key, Side, Transaction};
use crate::debt::return_id;
use crate::state::event::Change;
use crate::state::{EntryContent, EntryState, EntryStatus};
use crate::work::Work;
use alloc::vec::Vec;
use given_up::back_in_reserve;
use hundi_ledger::id::Hash;
use hundi_ledger::money::Amount;
use hundi_ledger::record::checkpoint::Outcome;

impl Work<'_> {
    /// Reverses a settled payment that its payee refused or forfeited. The amount is debited once,
    /// from the payee only, and is the payee's debt until it can return whole.
    pub(crate) fn return_posted(&mut self, id: Hash) {
        if !self.is_waived(&id) {
            return;
        }
        if self.entry(&id).is_some_and(|entry| !entry.return_due) {
            self.mark_earlier_refunds(id);
        }
        let Some(entry) = self.entry(&id).cloned() else { return };
        let Some(opened) = entry.opened else { return };
        let refunds: Vec<EntryStatus> = entry
            .refunds
            .standing()
            .filter_map(|(refund, _)| Some(self.entry(&refund)?.standing))
            .collect();
        if refunds.iter().any(|refund| matches!(refund, EntryStatus::Provisional { .. })) {
            // The refunded amount is not final until the double-spend review closes.
            return;
        }
        let key = entry.header.header.author.key;
        let Some(currency) = self.state().authors.get(&key).map(|it| it.currency) else { return };
        let (payee, left) = (opened.payee(), unrefunded_amount(&entry));
        let way_back = self.return_transaction(id, &entry);
        let refund_returned = refunds.contains(&EntryStatus::Decided(Outcome::Returned));
        let is_refunded = way_back.is_none() && !refund_returned && !self.is_owed_back(&entry);
        // After a clearing, a return from here would take funds owed to other payees.
        let is_cleared = self.was_cleared(id, currency, &payee);
        if is_refunded
            || self.is_refusal_denied(&id, &payee)
            || is_cleared && self.cleared_in(payee.bank, &return_id(&id)).is_some()
        {
            return self.end_return(id);
        }
        let held = self.refusal_hold(&id, &payee);
        if way_back.is_some() && !entry.return_due && !is_cleared && held.is_none() {
            // The sale may have repaid its payee's advance.
            self.lend_lacking(payee, left);
        }
        let is_funded = way_back.as_ref().is_none_or(|it| self.state().books.check(it).is_ok())
            || self.can_return(&id, left);
        if is_funded && !is_cleared && held.is_none() {
            self.record_returned(id, &entry, way_back);
            self.refilled.insert(key);
        } else if way_back.is_some() {
            if !entry.return_due {
                self.record(Change::ReturnDue { entry: id }, Vec::new());
                self.debtors.extend(self.bank.refused_sale(&id).map(|it| it.debtor));
            }
            self.update_return(id, left, held);
        }
    }

    /// Whether a payment is settled, although its payee refused or forfeited it.
    fn is_waived(&self, id: &Hash) -> bool {
        self.entry(id).is_some_and(|it| it.standing == EntryStatus::Decided(Outcome::Settled))
            && self.waiver(id).is_some()
    }

    /// Whether a settled payment must be returned from its payee's balance to the payer.
    fn is_to_return(&self, id: &Hash) -> bool {
        let payee = self.entry(id).and_then(|it| it.opened).map(|it| it.payee());
        self.is_waived(id)
            && payee.is_none_or(|payee| {
                !self.is_refusal_denied(id, &payee) && self.refusal_hold(id, &payee).is_none()
            })
    }

    /// Whether the refund's original payment was itself refused or forfeited. The original payer is
    /// then owed the money anyway, so refusing the refund moves nothing.
    fn is_owed_back(&self, refund: &EntryState) -> bool {
        let original = refund.opened.and_then(|opened| opened.original(self.state().bank));
        original.is_some_and(|id| {
            let standing = self.entry(&id).map(|original| original.standing);
            standing == Some(EntryStatus::Decided(Outcome::Returned)) || self.is_to_return(&id)
        })
    }

    /// Builds the transaction that returns a settled entry's unrefunded amount, if there is any.
    pub(crate) fn return_transaction(&self, id: Hash, entry: &EntryState) -> Option<Transaction> {
        if self.is_owed_back(entry) {
            return None;
        }
        let currency = self.state().authors.get(&entry.header.header.author.key)?.currency;
        let left = unrefunded_amount(entry);
        let mut postings = self.return_postings(entry, left)?;
        postings.insert(0, (Side::Debit, self.destination_account(&entry.opened?), left));
        Transaction::new(Key::Return(id), currency, postings).ok()
    }

    /// Records a return, and any resulting reduction of the payer's double-spend debt.
    pub(crate) fn record_returned(
        &mut self,
        id: Hash,
        entry: &EntryState,
        way_back: Option<Transaction>,
    ) {
        self.has_returned = true;
        self.release_return(id);
        let recovered = way_back.iter().flat_map(|transaction| {
            let currency = transaction.currency();
            transaction.postings().iter().filter_map(move |posting| match posting.account {
                Account::DoubleSpendReceivable(customer) => {
                    Some(Change::Recovered { customer, currency, amount: posting.amount })
                }
                _ => None,
            })
        });
        let recovered: Vec<Change> = recovered.collect();
        let paid = entry.paid.sub(back_in_reserve(way_back.as_ref())).unwrap_or_default();
        let change = Change::Decided { entry: id, outcome: Outcome::Returned, paid };
        let is_posted = way_back.is_some();
        let undone = way_back.is_some().then(|| self.refunded_original(id, entry)).flatten();
        self.record(change, way_back.into_iter().collect());
        if let Some(original) = undone {
            self.unmark_refunded(original, id);
        }
        recovered.into_iter().for_each(|change| self.record(change, Vec::new()));
        self.after_decision(id, unrefunded_amount(entry));
        if is_posted {
            self.undo_reimbursement(id, unrefunded_amount(entry));
        }
    }

    /// The original payment, if this refund currently counts against it.
    fn refunded_original(&self, refund: Hash, entry: &EntryState) -> Option<Hash> {
        let original = entry.opened?.original(self.state().bank)?;
        let held = self.entry(&original)?;
        held.refunds.standing().any(|(id, _)| id == refund).then_some(original)
    }

    pub(crate) fn original_of(&self, refund: &Hash) -> Option<Hash> {
        let opened = self.entry(refund)?.opened?;
        opened.original(self.state().bank)
    }

    /// Adds a paid refund to its original's refunded total.
    pub(crate) fn mark_refunded(&mut self, refund: Hash) {
        let sum = self.entry(&refund).filter(|it| it.is_paid()).map(EntryState::sum);
        if let Some((original, sum)) = self.original_of(&refund).zip(sum) {
            self.list_refund(original, refund, sum);
        }
    }

    /// Counts the refunds of a payment that were paid while the payment itself was missing.
    pub(crate) fn mark_earlier_refunds(&mut self, original: Hash) {
        let earlier = self.entry(&original).map(|it| self.bank.unlisted_refunds(it));
        for (refund, sum) in earlier.unwrap_or_default() {
            self.list_refund(original, refund, sum);
        }
    }

    /// Adds a refund from the account to the refunded totals of its sale's entries.
    pub(crate) fn mark_account_refund(&mut self, refund: &AccountRefund) {
        for &Share { entry, amount, .. } in &refund.shares {
            self.list_refund(entry, refund.listed_id(), amount);
            // A signed refund that waits for funds may no longer fit.
            self.decided.insert(entry);
        }
    }

    fn list_refund(&mut self, original: Hash, refund: Hash, sum: Amount) {
        let held = self.entry(&original);
        if let Some(before) = held.filter(|it| it.refunds.standing().all(|(id, _)| id != refund)) {
            let sum = before.refunds.total().add(sum).unwrap_or(Amount::MAX);
            self.record(Change::Refunded { original, refund, sum }, Vec::new());
        }
    }

    /// Removes an undone refund from its original's total, so that the amount can be refunded
    /// again. Records the event even if redundant, because the previous release tracks only the
    /// total.
    pub(crate) fn unmark_refunded(&mut self, original: Hash, refund: Hash) {
        let Some(held) = self.entry(&original) else { return };
        let sum = held.refunds.total_excluding(&refund);
        self.record(Change::Refunded { original, refund, sum }, Vec::new());
    }
}

/// The unrefunded amount of a settled entry.
pub(crate) fn unrefunded_amount(entry: &EntryState) -> Amount {
    let moved = match entry.opened {
        Some(EntryContent::Refund { sum, .. }) => sum,
        _ => entry.paid,
    };
    moved.sub(entry.refunds.total()).unwrap_or_default()
}
