//! Advances: credit that lets a covered device spend its guaranteed sales before they settle.
//!
//! Renewal adds the advance to the device's limit, and lends the account what it lacks for a grant.
//! The reserve is then an ordinary one. The loan is a [debt](crate::debt::Cause::Advance) of the first
//! rank, so settled sales and released reserves repay it in the same commit, in whatever order they
//! come. It never exceeds the advance, which the guarantee pool backs.

use crate::bank::Bank;
use crate::books::account::Account;
use crate::debt::Cause;
use crate::fact::{ADVANCE_LOAN, ADVANCE_TERMS};
use crate::past::Topic;
use crate::state::advances::{Loan, Terms};
use crate::state::event::{Change, Event};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::cover::CoverTerms;
use hundi_ledger::id::PublicKey;
use hundi_ledger::mail::contents::short_id;
use hundi_ledger::mail::{AdvanceStatement, Consent};
use hundi_ledger::money::{Amount, Currency};

/// How long a loan may exceed its device's reserves before it is overdue: the 30 days of the longest
/// grant, and the 90 in which its sales can be claimed.
pub const OVERDUE_SECONDS: u64 = (CoverTerms::ACCEPT_SECONDS + CoverTerms::PRESENT_SECONDS) as u64;
/// The most events that a statement reads, and so the most sales that it names: 4 KiB.
const STATEMENT_EVENTS_MAX: usize = 512;

/// The bank's record of one device's advance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Advance {
    /// The currency of all amounts.
    pub currency: Currency,
    /// The most that the bank lends. Zero once it is withdrawn, or the cover has ended.
    pub offered: Amount,
    /// Whether staff chose that. Otherwise it follows the bank's default.
    pub is_custom: bool,
    /// The owner's last decision.
    pub consent: Consent,
    /// What the bank has lent and not got back, whether it is spent or still in a reserve.
    pub lent: Amount,
    /// When the device's reserves were last seen to cover the loan, in Unix seconds.
    pub covered_at: u64,
    /// The most that was ever both offered and agreed to.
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
    /// cover, and while the account has other debts, which the loan would delay.
    pub fn advance_in_force(&self, device: &PublicKey, now: u32) -> Amount {
        let in_force = || {
            let (advance, author) = (self.advances().get(device)?, self.authors().get(device)?);
            let terms = self.covers().get(device)?.terms;
            let mut debts = self.debts_of(author.customer).filter(|it| it.is_collectable());
            let is_clear = debts.all(|it| matches!(it.cause, Cause::Advance(_)));
            (is_clear && now <= terms.accept_until).then(|| advance.agreed().min(terms.ceiling))
        };
        in_force().unwrap_or_default()
    }

    /// What renewal may still lend for a device.
    pub(crate) fn unused_advance(&self, device: &PublicKey, now: u32) -> Amount {
        self.advance_in_force(device, now).sub(self.lent_to(device)).unwrap_or_default()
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

    pub(crate) fn reserves_of(&self, device: &PublicKey) -> Amount {
        let Some(author) = self.authors().get(device) else { return Amount::ZERO };
        let id = self.state.author_id(*device);
        let held = |serial: &_| self.books().held(Account::Reserve(id, *serial), author.currency);
        author.grants.keys().map(held).try_fold(Amount::ZERO, Amount::add).unwrap_or(Amount::MAX)
    }

    /// Drafts a device's statement, if it is offered an advance or owes one. `limit` is its offline
    /// limit without the advance: beyond that, it may spend only the last month's sales.
    pub fn draft_advance(
        &self,
        device: &PublicKey,
        limit: Amount,
        now: u32,
    ) -> Option<AdvanceStatement> {
        let advance = self.advances().get(device).filter(|it| !it.exposure().is_zero())?;
        let author = self.authors().get(device)?;
        let (account, topic) = (Account::Customer(author.customer), Topic::Customer(author.customer));
        // A device that has never agreed spends as usual, and needs no names.
        let most = if advance.consent.number == 0 { 0 } else { STATEMENT_EVENTS_MAX };
        let events = self.past.about(&self.network.id(), &topic, u64::MAX, most);
        let named_after = match events.last() {
            _ if events.len() < most => 0,
            oldest => oldest.map_or(now, |it| u32::try_from(it.at).unwrap_or(u32::MAX)),
        };
        let (mut named, mut recent) = (Vec::new(), 0);
        for event in &events {
            let is_recent = event.at.saturating_add(CoverTerms::ACCEPT_SECONDS.into()) >= now.into();
            for transaction in &event.transactions {
                let own = transaction.postings().iter().filter(|it| it.account == account);
                let credited: i128 = own.map(|it| it.signed().max(0)).sum();
                if let Some(entry) = event.entry_of(transaction).filter(|_| credited > 0) {
                    named.push(short_id(&entry));
                    let is_recall = transaction.postings().iter().any(
                        |it| matches!(it.account, Account::Reserve(payer, _) if payer.key == *device),
                    );
                    recent += if is_recent && !is_recall { credited } else { 0 };
                }
            }
        }
        let minor = |amount: Amount| i128::from(amount.minor());
        let held = minor(self.books().held(account, author.currency));
        let owed = minor(advance.lent) + i128::from(self.owed_by(author.customer, author.currency));
        let own = (held + minor(self.reserves_of(device)) - owed).min(minor(limit) + recent);
        Some(AdvanceStatement {
            offered: advance.offered,
            consent: advance.consent,
            own: i64::try_from(own).unwrap_or(i64::MIN),
            undecided_from: author.undecided_from(),
            named_after,
            named,
        })
    }
}
