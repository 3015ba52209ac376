//! Offering, lending, collecting and writing off an [advance](crate::advance).

use crate::advance::Advance;
use crate::books::account::{Account, CustomerId};
use crate::books::transaction::{Key, Side, Transaction};
use crate::cover::ActionError;
use crate::debt::INSTALMENT;
use crate::fact::{ADVANCE_LOAN, ADVANCE_TERMS, ADVANCE_WRITE_OFF};
use crate::state::advances::{Loan, Terms};
use crate::work::Work;
use alloc::vec::Vec;
use hundi_ledger::id::{AuthorId, PublicKey};
use hundi_ledger::mail::Consent;
use hundi_ledger::money::{Amount, Currency};

impl Work<'_> {
    pub(crate) fn offer_advance(
        &mut self,
        device: PublicKey,
        offered: Amount,
        is_custom: bool,
    ) -> Result<(), ActionError> {
        let author = self.author(&device)?;
        let (currency, held) = (author.currency, self.bank.advances().get(&device));
        if !offered.is_zero() && author.freeze.is_some() {
            return Err(ActionError::Ineligible);
        }
        let ceiling = self.bank.covers().get(&device).map_or(Amount::ZERO, |it| it.terms.ceiling);
        if offered > ceiling || !offered.is_zero() && self.has_no_cover(&device) {
            return Err(ActionError::AboveCeiling);
        }
        let counted = held.map_or(0, |it| it.exposure().minor());
        self.require_pool(currency, offered.minor().saturating_sub(counted))?;
        let mut consent = held.map(|it| it.consent).unwrap_or_default();
        if offered.is_zero() {
            // The device's statements end with the loan, so a later offer must not lend at once.
            consent.up_to = Amount::ZERO;
        }
        let lent = self.bank.lent_to(&device);
        self.record_terms(Terms { device, currency, offered, is_custom, consent, lent });
        Ok(())
    }

    fn record_terms(&mut self, terms: Terms) {
        self.record_exported((ADVANCE_TERMS, None), &terms, None);
    }

    fn has_no_cover(&self, device: &PublicKey) -> bool {
        self.bank.covers().get(device).is_none_or(|it| it.promised.is_empty())
    }

    /// Withdraws the offer to a device whose last cover has ended, which frees its part of the pool.
    pub(crate) fn end_uncovered_advance(&mut self, device: PublicKey) {
        let offer = self.bank.advances().get(&device).filter(|it| !it.offered.is_zero());
        if let Some(&Advance { is_custom, .. }) = offer
            && self.has_no_cover(&device)
        {
            // Withdrawing fails only for a device that a rebuild has not found.
            _ = self.offer_advance(device, Amount::ZERO, is_custom);
        }
    }

    /// Records the owner's decision, unless the bank has a later one. Returns false if the device was
    /// never offered an advance.
    pub(crate) fn consent_to_advance(&mut self, device: PublicKey, consent: Consent) -> bool {
        let Some(&held) = self.bank.advances().get(&device) else { return false };
        let Advance { currency, offered, is_custom, lent, .. } = held;
        if consent.number > held.consent.number {
            let consent = Consent { up_to: consent.up_to.min(offered), ..consent };
            self.record_terms(Terms { device, currency, offered, is_custom, consent, lent });
        }
        true
    }

    /// Lends a device's account what it lacks of `amount`, if the advance has room for all of that.
    /// Returns whether it has lent. What the caller does not spend is collected again.
    pub(crate) fn lend_lacking(&mut self, device: AuthorId, amount: Amount) -> bool {
        let key = device.key;
        let author = self.author(&key).ok().filter(|_| device == self.author_id(key));
        let Some(author) = author else { return false };
        let held = self.state().books.held(Account::Customer(author.customer), author.currency);
        let lacks = amount.sub(held).unwrap_or_default();
        let unused = self.bank.credit_line(&key).sub(self.bank.lent_to(&key)).unwrap_or_default();
        lacks <= unused && self.lend(key, lacks)
    }

    /// Lends a rebuilt account up to `lacks` under its advances, and returns the total. A loan is
    /// what the account lacks, so it follows from the other postings and is not exported.
    pub(crate) fn lend_again(&mut self, of: (CustomerId, Currency), lacks: Amount) -> Amount {
        let keys = self.state().customers.get(&of.0).into_iter().flat_map(|it| &it.authors);
        let mut lenders = Vec::from_iter(keys.filter_map(|key| {
            let advance = self.bank.advances().get(key).filter(|it| it.currency == of.1)?;
            let newest = self.author(key).ok()?.spendable().next_back();
            Some((
                newest.map(|it| it.grant.not_before),
                *key,
                advance.highest.sub(advance.lent).ok()?,
            ))
        }));
        // While one device borrows, the account has no money for another's grants.
        lenders.sort_unstable();
        let mut rest = lacks;
        for (_, device, unused) in lenders.into_iter().rev() {
            let amount = rest.min(unused);
            if self.lend(device, amount) {
                rest = rest.sub(amount).unwrap_or_default();
            }
        }
        lacks.sub(rest).unwrap_or_default()
    }

    fn lend(&mut self, device: PublicKey, amount: Amount) -> bool {
        let lent = self.bank.lent_to(&device).add(amount);
        lent.is_ok_and(|lent| self.post_advance(device, Side::Credit, amount, lent))
    }

    pub(crate) fn repay_advance(&mut self, device: PublicKey, amount: Amount) {
        let lent = self.bank.lent_to(&device).sub(amount).unwrap_or_default();
        self.post_advance(device, Side::Debit, amount, lent);
    }

    /// Posts `amount` on the account's `side`, which leaves a loan of `lent`.
    fn post_advance(
        &mut self,
        device: PublicKey,
        side: Side,
        amount: Amount,
        lent: Amount,
    ) -> bool {
        let held = self.bank.advances().get(&device).copied();
        let Some((advance, customer)) = held.zip(self.author(&device).ok().map(|it| it.customer))
        else {
            return false;
        };
        if amount.is_zero() {
            return false;
        }
        let (account, loan) = (Account::Customer(customer), Account::CustomerLoan(customer));
        let [from, to] = if side == Side::Credit { [loan, account] } else { [account, loan] };
        let key = Key::Operation(self.draw_reference(INSTALMENT));
        let transaction = Transaction::transfer(key, advance.currency, from, to, amount).ok();
        let Some(transaction) = transaction.filter(|it| self.state().books.check(it).is_ok())
        else {
            return false;
        };
        // What is newly lent is not yet in its reserve, so only the earlier loan is compared.
        let is_covered = lent.min(advance.lent) <= self.bank.reserves_of(&device);
        let covered_at = if is_covered { self.now } else { advance.covered_at };
        self.record_derived(ADVANCE_LOAN, &Loan { device, lent, covered_at }, [transaction].into());
        self.debtors.insert(customer);
        true
    }

    /// Ends an advance, and pays its spent part from the pool. The payment goes through the account,
    /// so that a rebuild can replay it before it has found the loan again.
    pub(crate) fn write_off_advance(&mut self, device: PublicKey) -> Result<(), ActionError> {
        let author = self.author(&device)?;
        let (account, currency) = (Account::Customer(author.customer), author.currency);
        let spent = self.bank.advance_spent(&device);
        if spent.is_zero() {
            return Err(ActionError::NothingSpent);
        }
        let lacks = spent.sub(self.state().books.held(Account::GuaranteePool, currency));
        if let Some(lacks) = lacks.ok().filter(|it| !it.is_zero()) {
            return Err(ActionError::Pool(lacks.minor().into(), currency));
        }
        self.offer_advance(device, Amount::ZERO, true)?;
        let postings =
            [(Side::Debit, Account::GuaranteePool, spent), (Side::Credit, account, spent)];
        self.record_exported((ADVANCE_WRITE_OFF, None), &device, Some((currency, &postings)));
        self.repay_advance(device, spent);
        Ok(())
    }
}
