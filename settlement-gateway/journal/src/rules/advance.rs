//! Offering, lending, collecting and writing off an [advance](crate::advance).

use crate::books::account::{Account, CustomerId};
use crate::books::transaction::{Key, Side, Transaction};
use crate::cover::ActionError;
use crate::debt::INSTALMENT;
use crate::fact::{ADVANCE_LOAN, ADVANCE_TERMS, ADVANCE_WRITE_OFF};
use crate::state::advances::{Loan, Terms};
use crate::work::Work;
use alloc::vec::Vec;
use hundi_ledger::id::PublicKey;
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
        let consent = held.map(|it| it.consent).unwrap_or_default();
        let terms = Terms { device, currency, offered, is_custom, consent };
        self.record_exported((ADVANCE_TERMS, None), &terms, None);
        Ok(())
    }

    fn has_no_cover(&self, device: &PublicKey) -> bool {
        self.bank.covers().get(device).is_none_or(|it| it.promised.is_empty())
    }

    /// Records the owner's decision, unless the bank has a later one. Returns false if the device was
    /// never offered an advance.
    pub(crate) fn consent_to_advance(&mut self, device: PublicKey, consent: Consent) -> bool {
        let Some(&held) = self.bank.advances().get(&device) else { return false };
        if consent.number > held.consent.number {
            let (currency, offered, is_custom) = (held.currency, held.offered, held.is_custom);
            let terms = Terms { device, currency, offered, is_custom, consent };
            self.record_exported((ADVANCE_TERMS, None), &terms, None);
        }
        true
    }

    /// Lends the account what it lacks for a grant of `limit`, as far as the advance allows.
    pub(crate) fn lend_for_grant(&mut self, device: PublicKey, limit: Amount) {
        let Ok(author) = self.author(&device) else { return };
        let held = self.state().books.held(Account::Customer(author.customer), author.currency);
        let lacks = limit.sub(held).unwrap_or_default();
        if lacks <= self.bank.unused_advance(&device, self.now_u32()) {
            self.lend(device, lacks);
        }
    }

    /// Lends a rebuilt account up to `lacks` under its advances, and returns the total. A loan is
    /// what the account lacks, so it follows from the other postings and is not exported.
    pub(crate) fn lend_again(&mut self, of: (CustomerId, Currency), lacks: Amount) -> Amount {
        let keys = self.state().customers.get(&of.0).into_iter().flat_map(|it| &it.authors);
        let unused = keys.filter_map(|key| {
            let advance = self.bank.advances().get(key).filter(|it| it.currency == of.1)?;
            Some((*key, advance.highest.sub(advance.lent).ok()?))
        });
        let mut rest = lacks;
        for (device, unused) in Vec::from_iter(unused) {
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
    fn post_advance(&mut self, device: PublicKey, side: Side, amount: Amount, lent: Amount) -> bool {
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
        let Some(transaction) = transaction.filter(|it| self.state().books.check(it).is_ok()) else {
            return false;
        };
        // A new loan goes into a reserve, and so changes nothing about the cover of the whole.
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
        let postings = [(Side::Debit, Account::GuaranteePool, spent), (Side::Credit, account, spent)];
        self.record_exported((ADVANCE_WRITE_OFF, None), &device, Some((currency, &postings)));
        self.repay_advance(device, spent);
        Ok(())
    }
}
