//! Returns that wait. The payee's money is set aside until the sale can return whole.

use crate::books::account::{Account, CustomerId, Party};
use crate::books::transaction::{Key, Transaction};
use crate::debt::{Cause, Debt, Decision, HoldReason, INSTALMENT, ReturnProgress};
use crate::fact::{REFUSAL_DECISION, RETURN_PROGRESS};
use crate::work::Work;
use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::money::Amount;

impl Work<'_> {
    /// Returns a refused sale if its payee has the money, and otherwise sets aside what it has.
    pub(crate) fn collect_refused(&mut self, id: Hash) {
        self.retry_return(id);
        let Some(debt) = self.bank.refused_sale(&id).filter(Debt::is_collectable) else { return };
        let balance = self.state().books.held(Account::Customer(debt.debtor), debt.currency);
        // Cannot overflow: the total stays within the sale's amount.
        let set_aside = debt.set_aside.add(balance.min(debt.owed)).unwrap_or(debt.set_aside);
        self.restate_return(id, debt.unpaid(), set_aside, None);
    }

    fn retry_return(&mut self, id: Hash) {
        if self.entry(&id).is_some() { self.return_posted(id) } else { self.return_cleared(id) }
    }

    /// Applies the current rules to an account's refused sales, held or not.
    pub(crate) fn review_returns(&mut self, debtor: CustomerId) {
        for cause in Vec::from_iter(self.bank.debts_of(debtor).map(|it| it.cause)) {
            if let Cause::RefusedSale(id) = cause {
                self.retry_return(id);
            }
        }
    }

    /// Applies the current rules to all debts, after a change that no credit has announced.
    pub(crate) fn review_debts(&mut self) {
        for debtor in BTreeSet::from_iter(self.bank.debts().map(|it| it.debtor)) {
            self.review_returns(debtor);
            self.debtors.insert(debtor);
        }
    }

    /// Why staff must decide a refusal, if they must. A thief could refuse the victim's sales.
    pub(super) fn refusal_hold(&self, id: &Hash, payee: &AuthorId) -> Option<HoldReason> {
        (self.is_blocked(payee) && self.bank.refusal_decision(id).is_none())
            .then_some(HoldReason::Blocked)
    }

    /// Whether staff have decided to disregard a refusal. Only they decide those of a blocked key, or
    /// of another bank's, so no other costs a read of the archive.
    pub(super) fn is_refusal_denied(&self, id: &Hash, payee: &AuthorId) -> bool {
        (self.is_blocked(payee) || payee.bank != self.state().bank)
            && self.bank.refusal_decision(id) == Some(Decision::Deny)
    }

    /// Carries out the staff's decision on a refusal. Returns false if none waits for it.
    pub(crate) fn decide_refusal(&mut self, id: Hash, decision: Decision) -> bool {
        let debt = self.bank.refused_sale(&id);
        // Another bank may never pay a sale back, so staff can stop waiting for it.
        let is_awaited = || self.bank.awaited_returns().any(|it| it.claim.id == id);
        let waits =
            debt.is_some_and(|it| it.held.is_some()) || decision == Decision::Deny && is_awaited();
        if waits {
            let fact = (REFUSAL_DECISION, Some(Decision::refusal_id(&id)));
            self.record_exported(fact, &(id, decision), None);
            self.retry_return(id);
            self.debtors.extend(debt.map(|it| it.debtor));
        }
        waits
    }

    /// Whether the debtor's balance, with what is set aside, covers the return of `amount`.
    pub(super) fn can_return(&self, id: &Hash, amount: Amount) -> bool {
        self.bank.refused_sale(id).is_some_and(|debt| {
            let balance = self.state().books.held(Account::Customer(debt.debtor), debt.currency);
            amount.sub(debt.set_aside).unwrap_or_default() <= balance
        })
    }

    /// Sets the amount and the hold of a pending return. A held one keeps nothing set aside.
    pub(super) fn update_return(&mut self, id: Hash, amount: Amount, held: Option<HoldReason>) {
        let kept = self.bank.refused_sale(&id).filter(|_| held.is_none());
        self.restate_return(
            id,
            amount,
            kept.map_or(Amount::ZERO, |it| it.set_aside.min(amount)),
            held,
        );
    }

    /// Gives back what is set aside, so that the whole return can be posted from the account.
    pub(super) fn release_return(&mut self, id: Hash) {
        if let Some(debt) = self.bank.refused_sale(&id) {
            self.restate_return(id, debt.unpaid(), Amount::ZERO, debt.held);
        }
    }

    /// Ends a pending return, if there is one, without paying it.
    pub(super) fn end_return(&mut self, id: Hash) {
        if self.bank.refused_sale(&id).is_some() {
            self.restate_return(id, Amount::ZERO, Amount::ZERO, None);
        } else if self.entry(&id).is_some_and(|it| it.return_due) {
            self.record_derived(RETURN_PROGRESS, &ReturnProgress::ended(id), Vec::new());
        }
    }

    /// Records a change of a debt for `amount`, and moves the difference in what is set aside.
    fn restate_return(
        &mut self,
        entry: Hash,
        amount: Amount,
        set_aside: Amount,
        held: Option<HoldReason>,
    ) {
        let Some(debt @ Debt { creditor: Some(payer), .. }) = self.bank.refused_sale(&entry) else {
            return;
        };
        let owed = amount.sub(set_aside).unwrap_or_default();
        if (owed, set_aside, held) == (debt.owed, debt.set_aside, debt.held) {
            return;
        }
        let (account, pending) =
            (Account::Customer(debt.debtor), Account::PendingIn(Party::Author(payer)));
        let (from, to, moved) = match set_aside.sub(debt.set_aside) {
            Ok(more) => (account, pending, more),
            Err(_) => (pending, account, debt.set_aside.sub(set_aside).unwrap_or_default()),
        };
        let key = Key::Operation(self.draw_reference(INSTALMENT));
        let posted = Transaction::transfer(key, debt.currency, from, to, moved);
        let progress = ReturnProgress { entry, owed, set_aside, held };
        self.record_derived(RETURN_PROGRESS, &progress, posted.into_iter().collect());
    }
}
