//! Collection: takes what an account owes from its balance, and then from its owner's other
//! accounts. Payees come first, oldest debt first, and the bank last.

use crate::books::account::{Account, CustomerId};
use crate::books::transaction::{Key, Transaction};
use crate::debt::{Debt, HoldReason};
use crate::payout::Payout;
use crate::rules::refund::Check;
use crate::state::event::Change;
use crate::work::Work;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::checkpoint::Outcome;

impl Work<'_> {
    /// Pays an account's debts as far as its owner's balances allow.
    pub(crate) fn collect_from(&mut self, debtor: CustomerId) {
        // A rebuild's loan stands for money that the account has already spent.
        self.collect_debts();
        for debt in self.collectable(debtor).copied().collect::<Vec<Debt>>() {
            if debt.held.is_some() {
                self.set_aside(debt);
            } else if self.check_refund(&debt.entry) == Check::Reject {
                self.reject_unpaid(debt.entry, Outcome::RejectedRefund);
            } else if self.settle_debt(&debt) {
                self.mark_refunded(debt.entry);
            } else {
                self.collect_instalment(debt);
            }
        }
        Vec::from_iter(self.recoverable(debtor).copied())
            .into_iter()
            .for_each(|it| self.recover(it));
        for (currency, claim) in Vec::from_iter(self.guarantee_claims(debtor)) {
            let balance = self.state().books.held(Account::Customer(debtor), currency);
            self.recover_guarantee(debtor, currency, claim.min(balance));
        }
        self.sweep(debtor);
    }

    /// Whether a credit to an account could be collected.
    pub(crate) fn owes(&self, debtor: CustomerId) -> bool {
        self.collectable(debtor).next().is_some()
            || self.recoverable(debtor).next().is_some()
            || self.guarantee_claims(debtor).next().is_some()
    }

    fn recoverable(&self, debtor: CustomerId) -> impl Iterator<Item = &Payout> {
        let payouts = self.bank.payouts_of(debtor).filter(|it| !it.outstanding().is_zero());
        payouts.filter(|it| it.held.is_none_or(HoldReason::is_double_spend))
    }

    /// The total that guarantees have paid for an account. A robbed customer is not charged for it.
    fn guarantee_claims(&self, debtor: CustomerId) -> impl Iterator<Item = (Currency, Amount)> {
        let state = self.state();
        let applies = self.bank.guaranteed.contains(&debtor);
        let customer = applies.then(|| state.customers.get(&debtor)).flatten();
        let customer = customer.filter(|it| it.authors.is_disjoint(&state.liability.robbed));
        let all = customer.into_iter().flat_map(|it| &it.guaranteed);
        all.map(|(currency, it)| (*currency, it.claim())).filter(|(_, claim)| !claim.is_zero())
    }

    /// Recovers `amount`, if any, of what the bank's guarantee has paid for a double spender.
    fn recover_guarantee(&mut self, customer: CustomerId, currency: Currency, amount: Amount) {
        let key = Key::Operation(self.draw_reference([]));
        let (from, to) = (Account::Customer(customer), Account::DoubleSpendReceivable(customer));
        if let Ok(transaction) = Transaction::transfer(key, currency, from, to, amount) {
            self.record(Change::Recovered { customer, currency, amount }, [transaction].into());
        }
    }

    /// Transfers what an account still lacks from its owner's other accounts, which queues it for
    /// collection again. Accounts with debts of their own are left alone.
    fn sweep(&mut self, debtor: CustomerId) {
        let others = self.bank.owner_accounts(debtor).filter(|it| !self.owes(*it));
        let others = Vec::from_iter(others.filter(|it| *it != debtor));
        let debts = self.collectable(debtor).map(|it| (it.currency, it.outstanding()));
        let payouts = self.recoverable(debtor).map(|it| (it.currency, it.outstanding()));
        let mut owed = BTreeMap::<Currency, Amount>::new();
        for (currency, amount) in debts.chain(payouts).chain(self.guarantee_claims(debtor)) {
            let total = owed.entry(currency).or_default();
            *total = total.add(amount).unwrap_or(Amount::MAX);
        }
        let to = Account::Customer(debtor);
        for (other, (currency, owed)) in
            others.iter().flat_map(|it| owed.iter().map(move |of| (it, of)))
        {
            let (books, from) = (&self.state().books, Account::Customer(*other));
            let lacks = owed.sub(books.held(to, *currency)).unwrap_or_default();
            let amount = lacks.min(books.held(from, *currency));
            let key = Key::Operation(self.draw_reference([]));
            if let Ok(transaction) = Transaction::transfer(key, *currency, from, to, amount) {
                self.record(Change::Operated, [transaction].into());
            }
        }
    }
}
