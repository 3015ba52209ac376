//! Closing a double-spend review: finalises contested payments and releases the remaining reserves.

use super::is_provisional;
use crate::books::account::Account;
use crate::books::transaction::{Key, Transaction};
use crate::limits::DISCLOSURE_SECONDS;
use crate::output::Notification;
use crate::refusal::CloseCaseError;
use crate::refusal::HandleError;
use crate::state::event::Change;
use crate::state::{Case, EntryStatus, GrantState, Source};
use crate::work::Work;
use alloc::vec;
use alloc::vec::Vec;
use hundi_ledger::id::{Hash, PublicKey, Serial};
use hundi_ledger::money::Amount;
use hundi_ledger::record::checkpoint::Outcome;

impl Work<'_> {
    /// Closes a review. Rejects the `denied` entries, reallocates their funds to other contested
    /// payments, and releases the remainder.
    pub(crate) fn close_case(
        &mut self,
        key: PublicKey,
        denied: &[Hash],
    ) -> Result<(), HandleError> {
        let author = self.author(&key)?;
        let (case, mut open) = (self.state().cases.get(&key), self.waiting(&key));
        open.extend(self.reviewed(&key, is_provisional));
        // Older releases could close a review with payments still contested, so allow closing it
        // again.
        let case = case.filter(|case| case.closed.is_none() || !open.is_empty());
        let case = case.ok_or(CloseCaseError::NotOpen)?;
        let grants = author.grants.values().filter(|grant| is_about(case, grant));
        let until = grants.filter(|grant| !grant.ended).map(|grant| {
            let late = if grant.claims_ended { DISCLOSURE_SECONDS } else { 0 };
            u64::from(grant.grant.claim_until).saturating_add(late)
        });
        if let Some(until) = until.max() {
            return Err(CloseCaseError::TooEarly(until).into());
        }
        if let Some(stranger) = denied.iter().find(|id| !open.contains(id)) {
            return Err(CloseCaseError::NotProvisional(*stranger).into());
        }
        for id in denied {
            match self.standing(id) {
                Some(EntryStatus::Provisional { .. }) => self.undo(*id, Outcome::RejectedUncovered),
                Some(EntryStatus::Contested) => self.decide_as(*id, Outcome::RejectedUncovered),
                _ => {}
            }
        }
        self.pay_in_order(&key);
        self.reviewed(&key, is_provisional).into_iter().for_each(|id| self.confirm(id));
        for id in self.waiting(&key) {
            let given_up = self.waiver(&id);
            self.decide_as(id, given_up.unwrap_or(Outcome::RejectedUncovered));
        }
        let returned = self.left(&key).into_iter().map(|it| self.return_rest(&key, it)).sum();
        self.record(Change::CaseClosed { author: key }, Vec::new());
        self.collect(&key, returned);
        self.notify(Notification::CaseClosed { author: key });
        Ok(())
    }

    /// Finalises a provisional payment and credits the payee.
    pub(super) fn confirm(&mut self, id: Hash) {
        let Some(entry) = self.entry(&id) else { return };
        let (EntryStatus::Provisional { party, .. }, Some(opened)) = (entry.standing, entry.opened)
        else {
            return;
        };
        let author = self.state().authors.get(&entry.header.header.author.key);
        let (Some(currency), paid) = (author.map(|author| author.currency), entry.paid) else {
            return;
        };
        let (from, to) = (Account::PendingIn(party), self.account_of(&opened.payee()));
        let transaction = Transaction::transfer(Key::Review(id), currency, from, to, paid);
        let change = Change::Decided { entry: id, outcome: Outcome::Settled, paid };
        self.record(change, transaction.into_iter().collect());
        self.after_decision(id, paid);
    }

    /// The grants to release when the review closes: those with a conflict or a remaining balance.
    fn left(&self, key: &PublicKey) -> Vec<Serial> {
        let state = self.state();
        let Some((author, case)) = state.authors.get(key).zip(state.cases.get(key)) else {
            return Vec::new();
        };
        let grants = author.grants.values().filter(|grant| is_about(case, grant));
        let left = grants.map(AsRef::as_ref).filter(|grant: &&GrantState| {
            case.lowest.contains_key(&grant.grant.serial) || !self.free(key, grant).is_zero()
        });
        left.map(|grant| grant.grant.serial).collect()
    }

    /// Releases the rest of a reserve. Returns the minor units credited to the payer's balance.
    fn return_rest(&mut self, key: &PublicKey, serial: Serial) -> u64 {
        let Some(grant) = self.state().grant(key, serial) else { return 0 };
        let (released, source) = (self.free(key, grant), grant.source);
        let transactions = self.release(key, serial, released);
        let change = Change::ClaimsEnded { author: *key, serial, released, ended: true };
        self.record(change, transactions);
        if source == Source::Prefunded { released.minor() } else { 0 }
    }

    /// Recovers from a double spender what the bank paid on its behalf, up to the `returned` amount
    /// just released from its reserves.
    fn collect(&mut self, key: &PublicKey, returned: u64) {
        let Some(author) = self.state().authors.get(key) else { return };
        let (customer, currency) = (author.customer, author.currency);
        let held = self.state().customers.get(&customer);
        let held = held.and_then(|held| held.guaranteed.get(&currency)).copied();
        let claim = held.unwrap_or_default().claim();
        let Ok(amount) = Amount::new(claim.minor().min(returned)) else { return };
        let mut reference = [0; 16];
        reference.copy_from_slice(&self.draw()[..16]);
        let (from, to) = (Account::Customer(customer), Account::DoubleSpendReceivable(customer));
        let key = Key::Operation(reference);
        // There may be nothing to collect.
        if let Ok(transaction) = Transaction::transfer(key, currency, from, to, amount) {
            self.record(Change::Recovered { customer, currency, amount }, vec![transaction]);
        }
    }
}

/// Whether the review cannot close until this grant's claim period has ended.
fn is_about(case: &Case, grant: &GrantState) -> bool {
    let serial = grant.grant.serial;
    grant.is_shared() || serial != Serial::ENROLMENT && case.lowest.contains_key(&serial)
}
