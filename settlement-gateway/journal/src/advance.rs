//! Advances: credit that lets a covered device spend its guaranteed sales before they settle.
//!
//! Renewal adds the advance to the device's limit, and lends the account what it lacks for a grant.
//! The reserve is then an ordinary one. The loan is a [debt](crate::debt::Cause::Advance) of the first
//! rank, so settled sales and released reserves repay it in the same commit, in whatever order they
//! come. It never exceeds the advance, which the guarantee pool backs.
//!
//! A loan leaves the account empty, so the bank also lends for the device's late payments, and for
//! the refunds and returns of its sales.

mod statement;

use crate::bank::Bank;
use crate::books::account::Account;
use crate::debt::Cause;
use crate::fact::{ADVANCE_LOAN, ADVANCE_TERMS};
use crate::state::advances::{Loan, Terms};
use crate::state::event::{Change, Event};
use alloc::collections::BTreeMap;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::cover::CoverTerms;
use hundi_ledger::id::PublicKey;
use hundi_ledger::mail::Consent;
use hundi_ledger::money::{Amount, Currency};

/// How long a loan may exceed its device's reserves before it is overdue: the 30 days of the longest
/// grant, and the 90 in which its sales can be claimed.
pub const OVERDUE_SECONDS: u64 = (CoverTerms::ACCEPT_SECONDS + CoverTerms::PRESENT_SECONDS) as u64;

/// The bank's record of one device's advance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Advance {
    /// The currency of all amounts.
    pub currency: Currency,
    /// The most that the bank lends. Zero once it is withdrawn, or the cover has ended.
    pub offered: Amount,
    /// Whether staff chose that. Otherwise it follows the bank's default.
    pub is_custom: bool,
    /// The owner's last decision. Her consent ends with the offer.
    pub consent: Consent,
    /// What the bank has lent and not got back, whether it is spent or still in a reserve.
    pub lent: Amount,
    /// When the device's reserves were last seen to cover the loan, in Unix seconds.
    pub covered_at: u64,
    /// The most that the loan can have been since the terms last changed.
    pub(crate) highest: Amount,
}

impl Advance {
    /// The most that it can cost the bank.
    pub fn exposure(&self) -> Amount {
        self.offered.max(self.lent)
    }

    /// What the bank offers and the owner has agreed to.
    pub fn agreed(&self) -> Amount {
        self.offered.min(self.consent.up_to)
    }
}

impl Event {
    /// Returns the device whose advance the event offers, withdraws or agrees to.
    pub fn advance_terms_of(&self) -> Option<PublicKey> {
        let Change::Noted { fact } = &self.change else { return None };
        fact.read(ADVANCE_TERMS).map(|it: Terms| it.device)
    }

    /// Returns the device whose advance the event lends or repays.
    pub fn advance_loan_of(&self) -> Option<PublicKey> {
        let Change::Noted { fact } = &self.change else { return None };
        fact.read(ADVANCE_LOAN).map(|it: Loan| it.device)
    }
}

impl Bank {
    /// Every device that has or had an advance.
    pub fn advances(&self) -> &BTreeMap<PublicKey, Advance> {
        &self.state.advances.by_device
    }

    /// The amount by which renewal raises a device's limit at `now`. It is zero without a current
    /// cover, and while the account has any other debt, including another device's advance.
    pub fn advance_in_force(&self, device: &PublicKey, now: u32) -> Amount {
        let terms = self.covers().get(device).map(|it| it.terms);
        let current = terms.filter(|it| now <= it.accept_until);
        current.map_or(Amount::ZERO, |it| self.credit_line(device).min(it.ceiling))
    }

    /// The amount up to which the bank now lends for a device. A loan would delay other creditors,
    /// and two borrowing devices could each spend the same sale.
    pub(crate) fn credit_line(&self, device: &PublicKey) -> Amount {
        let line = || {
            let (advance, author) = (self.advances().get(device)?, self.authors().get(device)?);
            let mut debts = self.debts_of(author.customer).filter(|it| it.is_collectable());
            let is_clear = debts.all(|it| it.cause == Cause::Advance(*device));
            (is_clear && author.freeze.is_none()).then(|| advance.agreed())
        };
        line().unwrap_or_default()
    }

    /// What the bank has lent for a device and not got back.
    pub fn lent_to(&self, device: &PublicKey) -> Amount {
        self.advances().get(device).map_or(Amount::ZERO, |it| it.lent)
    }

    /// The part of a device's loan that its reserves no longer hold. Its sales have yet to repay it.
    pub fn advance_spent(&self, device: &PublicKey) -> Amount {
        self.lent_to(device).sub(self.reserves_of(device)).unwrap_or_default()
    }

    /// Whether a device has spent credit that nothing has repaid in [`OVERDUE_SECONDS`].
    pub fn is_advance_overdue(&self, device: &PublicKey, now: u64) -> bool {
        let is_old = |it: &Advance| now > it.covered_at.saturating_add(OVERDUE_SECONDS);
        self.advances().get(device).is_some_and(is_old) && !self.advance_spent(device).is_zero()
    }

    /// A device's reserves, less what they keep for settled entries that a restore has lost.
    pub(crate) fn reserves_of(&self, device: &PublicKey) -> Amount {
        let Some(author) = self.authors().get(device) else { return Amount::ZERO };
        let id = self.state.author_id(*device);
        let mut free = author.grants.iter().map(|(serial, grant)| {
            let held = self.books().held(Account::Reserve(id, *serial), author.currency);
            held.sub(grant.missing).unwrap_or_default()
        });
        free.try_fold(Amount::ZERO, Amount::add).unwrap_or(Amount::MAX)
    }
}
