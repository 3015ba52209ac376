//! The staff's decisions on who bears a loss: the payer, or the bank.

use crate::bank::Bank;
use crate::books::account::{Account, CustomerId};
use crate::books::transaction::{Key, Side};
use crate::cover::ActionError;
use crate::debt::{Decision, HoldReason, UnpaidEntry};
use crate::fact::UNPAID_ENTRY;
use crate::past::Topic;
use crate::payout::{Payout, Resolution};
use crate::state::event::Event;
use crate::state::liability::Finding;
use crate::work::Work;
use alloc::vec::Vec;
use hundi_ledger::id::{Hash, PublicKey};
use hundi_ledger::money::Amount;

/// Page size for reading events.
const READ_AT_ONCE: usize = 256;

impl Work<'_> {
    pub(crate) fn resolve(
        &mut self,
        entry: Hash,
        resolution: Resolution,
    ) -> Result<(), ActionError> {
        let decision = match resolution {
            Resolution::Charge => Decision::Charge,
            Resolution::Deny => Decision::Deny,
            Resolution::Pay | Resolution::WriteOff => return self.take_over(entry, resolution),
        };
        let payout = self.bank.payout(&entry).copied().filter(|_| decision == Decision::Charge);
        if self.held_debt(&entry).is_some() {
            self.note_fact(decision.fact(entry, self.micros()))?;
        } else if !self.decide_refusal(entry, decision) {
            self.charge_payout(payout.ok_or(ActionError::NotOwed(entry))?);
        }
        Ok(())
    }

    /// Pays an entry from the pool, unless that has been done, and writes it off if asked to.
    fn take_over(&mut self, entry: Hash, resolution: Resolution) -> Result<(), ActionError> {
        let not_owed = || ActionError::NotOwed(entry);
        if let Some(debt) = self.bank.unpaid_entry(&entry).copied() {
            // A refund from the account has no amount that the bank could advance.
            let is_payable = !debt.amount.is_zero() && self.is_refund_payable(&entry);
            let payout = self.draft_payout(&debt, false).filter(|_| is_payable);
            let payout = payout.ok_or_else(not_owed)?;
            self.require_pool(debt.currency, payout.amount.minor())?;
            self.pay_out(&debt, &payout, debt.outstanding()).then_some(()).ok_or_else(not_owed)?;
        } else if self.bank.first_payout(&entry).is_none() {
            return Err(not_owed());
        }
        if let (Resolution::WriteOff, Some(payout)) =
            (resolution, self.bank.payout(&entry).copied())
        {
            // Money that is only set aside was never charged.
            self.write_off(payout, payout.held.is_none());
        }
        Ok(())
    }

    pub(crate) fn charge_payout(&mut self, payout: Payout) {
        if payout.held.is_some() {
            self.record_payout(&Payout { held: None, ..payout }, &[]);
            self.debtors.insert(payout.debtor);
        }
    }

    pub(crate) fn approve_limits(&mut self, key: PublicKey) -> Result<(), ActionError> {
        self.state().cases.get(&key).ok_or(ActionError::NoCase)?;
        self.record_finding(Finding::LimitsApproved(key), None);
        Ok(())
    }

    pub(crate) fn join_accounts(&mut self, accounts: &[CustomerId]) -> Result<(), ActionError> {
        accounts.iter().try_for_each(|account| self.require_non_escrow(account))?;
        for pair in accounts.windows(2) {
            if !self.bank.owner_accounts(pair[0]).any(|it| it == pair[1]) {
                self.record_finding(Finding::SameOwner(pair[0], pair[1]), None);
            }
        }
        self.debtors.extend(accounts);
        Ok(())
    }

    /// Gives a robbed customer back all that the device's double spends took from the account.
    pub(crate) fn find_robbed(&mut self, key: PublicKey) -> Result<(), ActionError> {
        self.state().cases.get(&key).ok_or(ActionError::NoCase)?;
        if self.bank.is_robbed(&key) {
            return Ok(());
        }
        let author = self.author(&key)?;
        let (customer, currency) = (author.customer, author.currency);
        let payouts = self.bank.payouts_of(customer).filter(|it| it.payer == key);
        Vec::from_iter(payouts.copied()).into_iter().for_each(|it| self.write_off(it, false));
        self.hold_as_stolen(key);
        let amount = self.bank.charged_for(key);
        let account = Account::Customer(customer);
        let refund = [(Side::Debit, Account::LossExpense, amount), (Side::Credit, account, amount)];
        self.record_finding(Finding::Robbed(key), Some((currency, &refund)));
        Ok(())
    }

    /// Stops collecting a device's debts, and gives back what is set aside for them.
    pub(crate) fn hold_as_stolen(&mut self, key: PublicKey) {
        let stolen = Some(HoldReason::Stolen);
        for debt in self.state().debts_signed_by(&key).into_iter().filter(|it| it.held != stolen) {
            self.return_set_aside(&debt.entry);
            let debt = UnpaidEntry { held: stolen, set_aside: Amount::ZERO, ..debt };
            self.record_derived(UNPAID_ENTRY, &debt, Vec::new());
        }
    }
}

impl Bank {
    /// The net amount that a double spender's account has paid for the device's debts and payouts.
    pub fn charged_for(&self, key: PublicKey) -> Amount {
        let Some((author, case)) = self.authors().get(&key).zip(self.cases().get(&key)) else {
            return Amount::ZERO;
        };
        let (customer, time) = (author.customer, case.opened);
        let (network, account) = (self.network.id(), Account::Customer(customer));
        let is_signed = |id| self.entry(&id).is_some_and(|it| it.header.header.author.key == key);
        let change_of = |event: &Event| -> i128 {
            let is_payout = Payout::of(&event.change).is_some_and(|it| it.payer == key);
            let related = event.transactions.iter().filter(|it| match event.cause(it) {
                // A settlement from a reserve credits the account only as its payee.
                Key::Settle(_) if matches!(it.postings()[0].account, Account::Reserve(..)) => false,
                Key::Settle(id) => is_signed(id),
                _ => is_payout,
            });
            let postings = related.flat_map(|it| it.postings()).filter(|it| it.account == account);
            postings.map(|it| it.signed()).sum()
        };
        let (mut change, mut before) = (0, Some(u64::MAX));
        while let Some(number) = before {
            let topic = Topic::Customer(customer);
            let events = self.past.about(&network, &topic, number, READ_AT_ONCE);
            before = events.last().filter(|it| it.at >= time).map(|it| it.number);
            change += events.iter().filter(|it| it.at >= time).map(change_of).sum::<i128>();
        }
        u64::try_from(-change).ok().and_then(|it| Amount::new(it).ok()).unwrap_or_default()
    }
}
