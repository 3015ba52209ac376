//! Device enrolment and the grant lifecycle. A reserve is funded at issue, and released at the
//! claim deadline or when the device closes the grant. Settling all known payments never releases
//! it, because others may still be offline.

pub use crate::refusal::{EnrolError, IssueGrantError};

use crate::books::account::{Account, CustomerId};
use crate::books::transaction::{Key, Transaction};
use crate::input::GrantTerms;
use crate::limits::DISCLOSURE_SECONDS;
use crate::refusal::HandleError;
use crate::state::event::Change;
use crate::state::{Author, EntryStatus, GrantState, Source};
use crate::work::Work;
use alloc::boxed::Box;
use alloc::vec::Vec;
use hundi_ledger::codec::Text;
use hundi_ledger::id::{PublicKey, SealingKey, Serial};
use hundi_ledger::limits::{CARRY_WINDOW, GRANTS_HELD_MAX, GRANTS_PER_AUTHOR_MAX, NAME_BYTES_MAX};
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::{Header, Kind};
use hundi_ledger::record::grant::{FLAG_BEARER, Grant};
use hundi_ledger::record::item::Item;
use hundi_ledger::record::{VERSION, sign};
use hundi_ledger::sign::check_key;

/// The highest serial number of a grant. `u16::MAX` is reserved for signed display names
/// ([`Grant::is_card`]).
const SERIAL_MAX: u16 = u16::MAX - 1;

impl Work<'_> {
    pub(crate) fn enrol(
        &mut self,
        customer: CustomerId,
        key: PublicKey,
        sealing: SealingKey,
        currency: Currency,
        display_name: Option<Text<NAME_BYTES_MAX>>,
    ) -> Result<(), HandleError> {
        self.require_customer(&customer)?;
        check_key(&key).map_err(EnrolError::Key)?;
        let bank = self.keys.sealing.first().ok_or(EnrolError::NoSealingKey)?;
        bank.agree(&sealing).map_err(|_| EnrolError::SealingKey)?;
        let bank_sealing = bank.public();
        if self.state().authors.contains_key(&key) {
            return Err(EnrolError::Known.into());
        }
        if self.state().lost.contains(&key) {
            return Err(EnrolError::Lost.into());
        }
        self.admit(customer, key, sealing, currency);
        let grant = Grant {
            version: VERSION,
            author: self.author_id(key),
            certificate: self.keys.issue_certificate,
            epoch: self.state().epoch,
            author_sealing: sealing,
            bank_sealing,
            serial: Serial::ENROLMENT,
            currency,
            flags: 0,
            limit: Amount::ZERO,
            cap: Amount::ZERO,
            guarantee: Amount::ZERO,
            not_before: 0,
            expiry: u32::MAX,
            claim_until: u32::MAX,
            first_sequence: 0,
            carry_to: CARRY_WINDOW - 1,
            unsettled_max: u8::MAX,
            penalty_percent: 0,
            penalty_floor_percent: 100,
            policy: None,
            display_name,
        };
        let signed = self.sign_grant(grant, Source::Prefunded, Vec::new());
        // Validation cannot fail: every field was set to a valid value above.
        assert!(signed.is_ok(), "an enrolment grant keeps the rules of its record");
        Ok(())
    }

    /// Registers a device key under a customer.
    pub(crate) fn admit(
        &mut self,
        customer: CustomerId,
        key: PublicKey,
        sealing: SealingKey,
        currency: Currency,
    ) {
        // Release the funds that were held in suspense before the enrolment.
        let author = self.author_id(key);
        let suspense = Account::Suspense(author);
        let waiting: Vec<Currency> =
            self.state().books.balances(suspense).map(|(currency, _)| currency).collect();
        let transactions = waiting.into_iter().filter_map(|currency| {
            let held = self.state().books.held(suspense, currency);
            let to = Account::Customer(customer);
            let key = Key::Suspense(author, currency);
            Transaction::transfer(key, currency, suspense, to, held).ok()
        });
        let transactions = transactions.collect();
        self.record(Change::Enrolled { author: key, customer, sealing, currency }, transactions);
    }

    pub(crate) fn issue_grant(
        &mut self,
        key: PublicKey,
        terms: GrantTerms,
    ) -> Result<(), HandleError> {
        let author = self.author(&key)?;
        if terms.limit.is_zero() {
            return Err(IssueGrantError::Nothing.into());
        }
        // The settled total can reach the limit plus the double-spend guarantee, and must fit in an
        // `Amount`.
        terms.limit.add(terms.guarantee).map_err(|_| IssueGrantError::TooMuch)?;
        let is_blocked = self.state().limit_blocker(author.customer).is_some();
        if author.freeze.is_some() || author.proof.is_some() || is_blocked {
            return Err(IssueGrantError::Frozen.into());
        }
        author.check_grant_limits(self.now_u32())?;
        let last = author.last_serial();
        let (currency, customer) = (author.currency, author.customer);
        let sealing = self.keys.sealing.first().ok_or(IssueGrantError::NoSealingKey)?;
        // Devices count the entries of a skipped gap as unsettled, so make up for them.
        let gap = self.state().published_gap(&key);
        let skipped = gap.map_or(0, |gap| u8::try_from(gap.missing.len()).unwrap_or(u8::MAX));
        let first_sequence = gap.map_or(author.undecided_from(), |gap| gap.start());
        let expiry = self.now_u32().saturating_add(terms.expiry_seconds);
        let grant = Grant {
            version: VERSION,
            author: self.author_id(key),
            certificate: self.keys.issue_certificate,
            epoch: self.state().epoch,
            author_sealing: author.sealing,
            bank_sealing: sealing.public(),
            serial: Serial(last + 1),
            currency,
            flags: if terms.bearer { FLAG_BEARER } else { 0 },
            limit: terms.limit,
            cap: terms.cap,
            guarantee: terms.guarantee,
            not_before: self.now_u32(),
            expiry,
            claim_until: expiry.saturating_add(terms.claim_seconds),
            first_sequence,
            carry_to: first_sequence.saturating_add(CARRY_WINDOW - 1),
            unsettled_max: terms.unsettled_max.saturating_add(skipped),
            penalty_percent: if gap.is_some() { 0 } else { terms.penalty_percent },
            penalty_floor_percent: terms.penalty_floor_percent,
            policy: terms.policy,
            display_name: None,
        };
        let from = match terms.source {
            Source::Prefunded => Account::Customer(customer),
            Source::Credit => Account::CreditCommitted,
        };
        let reserve = Account::Reserve(grant.author, grant.serial);
        let key = Key::Grant(grant.author, grant.serial);
        let transaction = Transaction::transfer(key, currency, from, reserve, terms.limit)
            .map_err(|_| IssueGrantError::Nothing)?;
        self.state().books.check(&transaction).map_err(|_| IssueGrantError::Funds)?;
        self.check_pool(customer, currency, terms.guarantee)?;
        self.sign_grant(grant, terms.source, alloc::vec![transaction])?;
        Ok(())
    }

    fn sign_grant(
        &mut self,
        mut grant: Grant,
        source: Source,
        transactions: Vec<Transaction>,
    ) -> Result<(), IssueGrantError> {
        // A name is signed as a card of its own, which only its owner passes on.
        if grant.is_named() {
            grant.display_name = None;
        }
        let signed = sign(&self.bank.network.id(), grant, &*self.keys.issue)?.into_inner();
        let mut grant = Grant::clone(&signed);
        grant.display_name = None;
        let change = Change::GrantIssued { grant: Box::new(grant), id: signed.id(), source };
        self.record(change, transactions);
        self.publish(&Item::Grant(signed));
        Ok(())
    }

    /// Checks that the pool would back the bank's worst case with this guarantee. A customer's
    /// grants share one.
    fn check_pool(
        &self,
        customer: CustomerId,
        currency: Currency,
        guarantee: Amount,
    ) -> Result<(), IssueGrantError> {
        if guarantee.is_zero() {
            return Ok(());
        }
        let exposure = |guarantee| self.state().exposure(&customer, currency, guarantee);
        let more = exposure(guarantee) - exposure(Amount::ZERO);
        if more > self.bank.free_pool(currency) { Err(IssueGrantError::Pool) } else { Ok(()) }
    }

    /// Applies an entry that closes a grant, once all earlier entries have outcomes. A gap could
    /// hide a payment.
    pub(crate) fn close_if_reached(&mut self, close: &Header) {
        let (key, serial) = (close.author.key, close.serial);
        let author = self.state().authors.get(&key);
        if author.is_some_and(|it| it.is_behind(close.kind.class(), close.sequence())) {
            self.close_grant(&key, serial, close.spent_total);
        }
    }

    /// Applies the grant-closing entries whose predecessors all got outcomes in this call.
    pub(crate) fn close_reached(&mut self) {
        let state = self.state();
        let passed = state.evictable.iter().filter_map(|id| state.entries.get(id));
        let headers = passed.map(|entry| &entry.header.header);
        let closes: Vec<Header> = headers.filter(|it| it.kind == Kind::CLOSE).cloned().collect();
        closes.iter().for_each(|close| self.close_if_reached(close));
    }

    /// Closes grants whose device has moved on to a later grant and so can no longer spend them.
    pub(crate) fn close_superseded(&mut self) {
        for key in core::mem::take(&mut self.went_on) {
            let Some(author) = self.state().authors.get(&key) else { continue };
            let ended = author.superseded_grants().map(|it| (it.grant.serial, it.frontier_total));
            for (serial, total) in ended.collect::<Vec<_>>() {
                self.close_grant(&key, serial, total);
            }
        }
    }

    /// Closes a grant and releases the reserve above its final spending `total`. Does nothing for
    /// bearer grants and double spenders.
    fn close_grant(&mut self, key: &PublicKey, serial: Serial, total: Amount) {
        let state = self.state();
        let Some((author, grant)) = state.authors.get(key).zip(state.grant(key, serial)) else {
            return;
        };
        let stays = grant.closed
            || grant.claims_ended
            || grant.grant.is_bearer()
            || serial == Serial::ENROLMENT
            || state.gaps.get(key).is_some_and(|gap| serial < gap.serial)
            || author.proof.is_some();
        if stays {
            return;
        }
        let rest = grant.grant.limit.sub(total).unwrap_or_default();
        let released = rest.min(self.free(key, grant));
        let transactions = self.release(key, serial, released);
        self.record(Change::Closed { author: *key, serial, released }, transactions);
    }

    /// Handles a grant's deadline for submitting payments, or the end of the later grace period for
    /// their decryption keys.
    pub(crate) fn end_claims(&mut self, key: PublicKey, serial: Serial) {
        let Some(grant) = self.state().grant(&key, serial) else { return };
        let until = u64::from(grant.grant.claim_until);
        let over = self.bank_time >= until.saturating_add(DISCLOSURE_SECONDS);
        if over {
            self.lapse_undecided(&key, serial);
            self.return_suspended(&key, serial);
        }
        let nothing_waits = over || self.suspended(&key, serial).is_empty();
        let Some(grant) = self.state().grant(&key, serial) else { return };
        let ended = grant.undecided == 0 && nothing_waits;
        let (bearer, is_reviewed) = (grant.grant.is_bearer(), self.is_under_review(&key, serial));
        if self.is_kept_for_review(&key, serial) {
            let change = Change::ClaimsEnded { author: key, serial, released: Amount::ZERO, ended };
            self.record(change, Vec::new());
            return self.draw_order(key);
        }
        if bearer && ended {
            self.reject_contested(&key, serial);
        }
        let Some(grant) = self.state().grant(&key, serial) else { return };
        let held = u64::try_from(grant.undecided_amount).ok().and_then(|it| Amount::new(it).ok());
        let free = self.free(&key, grant);
        let released = held.and_then(|held| free.sub(held).ok()).unwrap_or_default();
        let transactions = self.release(&key, serial, released);
        self.record(Change::ClaimsEnded { author: key, serial, released, ended }, transactions);
        if is_reviewed {
            self.draw_order(key);
        }
    }

    fn lapse_undecided(&mut self, key: &PublicKey, serial: Serial) {
        for id in self.entries_under(key, serial) {
            match self.entry(&id).map(|entry| entry.standing) {
                Some(EntryStatus::Unopened) => self.decide_as(id, Outcome::RejectedUnopened),
                Some(EntryStatus::Waiting { .. }) => self.decide_as(id, Outcome::RejectedRefund),
                _ => {}
            }
        }
    }
}

impl Author {
    /// Checks that the device is within the limits on grants and listed payments, and so may get a
    /// new grant.
    ///
    /// # Errors
    /// [`IssueGrantError::TooMany`] or [`IssueGrantError::Crowded`].
    pub fn check_grant_limits(&self, now: u32) -> Result<(), IssueGrantError> {
        let is_over = |it: &GrantState| self.has_ended(it.grant.serial) && !it.is_recent(now);
        let open = self.grants.values().filter(|it| !it.ended);
        // Long halves that are over but unexpired share one place in a checkpoint.
        let shared = open.clone().any(|it| is_over(it) && it.grant.expiry >= now);
        let alive = open.clone().filter(|it| !is_over(it)).count() + usize::from(shared);
        // The counts include the enrolment grant, hence `>` rather than `>=`.
        if alive > GRANTS_PER_AUTHOR_MAX
            || open.count() > GRANTS_HELD_MAX
            || self.last_serial() >= SERIAL_MAX
        {
            return Err(IssueGrantError::TooMany);
        }
        self.crowded_until().map_or(Ok(()), |until| Err(IssueGrantError::Crowded { until }))
    }
}
