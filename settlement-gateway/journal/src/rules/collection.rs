//! Collection: takes what an account owes from its balance, in the order of its [`Debt`]s, and then
//! from its owner's other accounts.

use crate::books::account::{Account, CustomerId};
use crate::books::transaction::{Key, Transaction};
use crate::debt::{Cause, Debt, Receivable};
use crate::fact::{Fact, RECEIVABLE};
use crate::refusal::{HandleError, OperateError};
use crate::rules::refund::Check;
use crate::state::event::Change;
use crate::work::Work;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use hundi_ledger::codec;
use hundi_ledger::id::Hash;
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::checkpoint::Outcome;

impl Work<'_> {
    /// Pays an account's debts as far as its owner's balances allow.
    pub(crate) fn collect_from(&mut self, debtor: CustomerId) {
        let causes = Vec::from_iter(self.collectable(debtor).map(|it| it.cause));
        causes.iter().for_each(|cause| self.collect(*cause));
        if self.sweep(debtor) {
            let liable = causes.into_iter().filter(|it| it.reaches_other_accounts());
            liable.for_each(|cause| self.collect(cause));
        }
    }

    /// An account's debts that take money now, in order.
    pub(crate) fn collectable(&self, debtor: CustomerId) -> impl Iterator<Item = &Debt> {
        self.bank.debts_of(debtor).filter(|it| it.is_collectable())
    }

    /// Whether a credit to an account could be collected.
    pub(crate) fn owes(&self, debtor: CustomerId) -> bool {
        self.collectable(debtor).next().is_some()
    }

    /// Collects what the debtor's account has of one debt.
    pub(crate) fn collect(&mut self, cause: Cause) {
        let Some(debt) = self.bank.debt(cause).copied().filter(Debt::is_collectable) else {
            return;
        };
        let Debt { debtor: customer, currency, .. } = debt;
        let account = Account::Customer(customer);
        let amount = self.state().books.held(account, currency).min(debt.owed);
        match cause {
            Cause::UnpaidSale(entry) => self.collect_unpaid(entry),
            Cause::RefusedSale(entry) => self.collect_refused(entry),
            _ if amount.is_zero() => {}
            Cause::Rebuild(..) => {
                self.post_loan(currency, [account, Account::CustomerLoan(customer)], amount);
            }
            Cause::Advance(device) => self.repay_advance(device, amount),
            Cause::Payout(entry) => self.recover(&entry, amount),
            Cause::Guarantee(..) => {
                let change = Change::Recovered { customer, currency, amount };
                let ends = [account, Account::DoubleSpendReceivable(customer)];
                self.post_transfer(change, currency, ends, amount);
            }
            Cause::CashCorrection(_) | Cause::Chargeback(_) => {
                self.collect_receivable(cause, amount)
            }
        }
    }

    fn collect_unpaid(&mut self, entry: Hash) {
        let Some(unpaid) = self.bank.unpaid_entry(&entry).copied() else { return };
        if unpaid.held.is_some() {
            self.set_aside(unpaid);
        } else if self.check_refund(&entry) == Check::Reject {
            self.reject_unpaid(entry, Outcome::RejectedRefund);
        } else if self.settle_debt(&unpaid) {
            self.mark_refunded(entry);
        } else {
            self.collect_instalment(unpaid);
        }
    }

    fn collect_receivable(&mut self, cause: Cause, collected: Amount) {
        let Some(mut it) = self.state().debts.receivables.get(&cause).cloned() else { return };
        // A rebuild may have replayed a later posting of the same series by itself.
        while self.is_taken(&it) {
            it.next += 1;
        }
        let (Some(id), Ok(owed)) = (it.next_reference(), it.owed.sub(collected)) else { return };
        let (from, to) =
            (Account::Customer(it.debtor), it.credit.map_or(Account::Nostro, Account::Customer));
        let posted = Transaction::transfer(Key::Operation(id), it.currency, from, to, collected);
        let data = codec::encode(&Receivable { owed, collected, next: it.next + 1, ..it });
        let fact = Fact { id, at_micros: self.micros(), kind: RECEIVABLE, data };
        self.record(Change::Noted { fact }, posted.into_iter().collect());
    }

    /// Whether the reference of a receivable's next instalment has been used.
    fn is_taken(&self, receivable: &Receivable) -> bool {
        let reference = receivable.next_reference();
        reference.is_some_and(|it| self.has_record(it) || self.operation(it).is_some())
    }

    /// See [`Input::Owe`](crate::input::Input::Owe).
    pub(crate) fn state_receivable(
        &mut self,
        receivable: &Receivable,
        cause: Option<Fact>,
    ) -> Result<(), HandleError> {
        if cause.as_ref().is_some_and(|it| self.has_record(it.id)) {
            return Ok(());
        }
        self.require_non_escrow(&receivable.debtor)?;
        let credits_bank = receivable.credit.is_none_or(|it| !Account::Customer(it).holds_money());
        if receivable.next_reference().is_none() || !receivable.collected.is_zero() || !credits_bank
        {
            return Err(HandleError::Unsupported);
        }
        if self.is_taken(receivable) {
            return Err(OperateError::Reference.into());
        }
        cause.map_or(Ok(()), |fact| self.note_fact(fact))?;
        if !receivable.owed.is_zero() || self.bank.debt(receivable.cause).is_some() {
            self.record_exported((RECEIVABLE, None), receivable, None);
            self.debtors.insert(receivable.debtor);
        }
        Ok(())
    }

    /// Records a change with one transfer. Returns false, and records nothing, if `amount` is zero.
    fn post_transfer(
        &mut self,
        change: Change,
        currency: Currency,
        [from, to]: [Account; 2],
        amount: Amount,
    ) -> bool {
        let key = Key::Operation(self.draw_reference([]));
        let transaction = Transaction::transfer(key, currency, from, to, amount);
        transaction.map(|it| self.record(change, [it].into())).is_ok()
    }

    /// Transfers what an account still lacks from its owner's other accounts, unless they have debts
    /// of their own. Returns whether it has moved any money.
    fn sweep(&mut self, debtor: CustomerId) -> bool {
        let others = self.bank.owner_accounts(debtor).filter(|it| !self.owes(*it));
        let others = Vec::from_iter(others.filter(|it| *it != debtor));
        let mut owed = BTreeMap::<Currency, Amount>::new();
        for debt in self.collectable(debtor).filter(|it| it.cause.reaches_other_accounts()) {
            let total = owed.entry(debt.currency).or_default();
            *total = total.add(debt.owed).unwrap_or(Amount::MAX);
        }
        let (to, mut has_moved) = (Account::Customer(debtor), false);
        for (other, (currency, owed)) in
            others.iter().flat_map(|it| owed.iter().map(move |of| (it, of)))
        {
            let (books, from) = (&self.state().books, Account::Customer(*other));
            let lacks = owed.sub(books.held(to, *currency)).unwrap_or_default();
            let amount = lacks.min(books.held(from, *currency));
            has_moved |= self.post_transfer(Change::Operated, *currency, [from, to], amount);
        }
        has_moved
    }
}
