//! Closing a double-spend review: finalises contested payments and releases the remaining reserves.

use super::is_provisional;
use crate::bank::Bank;
use crate::books::account::Account;
use crate::books::transaction::{Key, Transaction};
use crate::debt::{Decision, HoldReason, UnpaidEntry};
use crate::limits::DISCLOSURE_SECONDS;
use crate::output::Notification;
use crate::payout::Payout;
use crate::refusal::CloseCaseError;
use crate::refusal::HandleError;
use crate::state::event::Change;
use crate::state::{Case, EntryState, EntryStatus, GrantState};
use crate::work::Work;
use alloc::vec::Vec;
use hundi_ledger::id::{Hash, PublicKey, Serial};
use hundi_ledger::record::checkpoint::Outcome;

impl Bank {
    /// Whether a review has payments to decide, and the payer's money is set aside for all that are
    /// unpaid and not `denied`. It can then close before the claim deadline.
    pub fn is_case_covered(&self, key: &PublicKey, denied: &[Hash]) -> bool {
        let debts = self.held_for_review(key);
        !(debts.is_empty() && self.payouts_for_review(key).is_empty())
            && debts.iter().all(|it| it.outstanding().is_zero() || denied.contains(&it.entry))
    }

    /// The entries that closing a review decides.
    pub fn entries_for_review(&self, key: &PublicKey) -> Vec<Hash> {
        let all = self.authors().get(key).into_iter().flat_map(|it| it.index.values().flatten());
        let is_open = |id: &&Hash| match self.state.entries.get(id).map(|it| it.standing) {
            Some(EntryStatus::Contested) => self.unpaid_entry(id).is_none(),
            standing => standing.as_ref().is_some_and(is_provisional),
        };
        let unpaid = self.held_for_review(key).into_iter().map(|it| it.entry);
        let paid = self.payouts_for_review(key).into_iter().map(|it| it.entry);
        all.filter(is_open).copied().chain(unpaid).chain(paid).collect()
    }

    /// Whether the entry's payee also accepted a conflicting entry, as its own receipts show. An
    /// honest payee refuses the second.
    pub fn accepted_both(&self, key: &PublicKey, id: &Hash) -> bool {
        let accepted = |entry: &&EntryState| !entry.refused && entry.freezes_epoch.is_some();
        let payee = |entry: &EntryState| entry.opened.map(|opened| opened.payee());
        let Some(entry) = self.state.entries.get(id).filter(accepted) else { return false };
        let all = self.authors().get(key).into_iter().flat_map(|author| author.index.values());
        let mut others = all.flatten().filter_map(|it| self.state.entries.get(it)).filter(accepted);
        others.any(|other| payee(other) == payee(entry) && other.claim.contradicts(&entry.claim))
    }

    /// When the last claim period that concerns a review ends, unless it has.
    pub fn claims_until(&self, key: &PublicKey) -> Option<u64> {
        let (author, case) = self.state.authors.get(key).zip(self.state.cases.get(key))?;
        let grants = author.grants.values().filter(|grant| is_about(case, grant) && !grant.ended);
        let until = grants.map(|grant| {
            let late = if grant.claims_ended { DISCLOSURE_SECONDS } else { 0 };
            u64::from(grant.grant.claim_until).saturating_add(late)
        });
        until.max()
    }

    /// The debts that closing a review charges.
    fn held_for_review(&self, key: &PublicKey) -> Vec<UnpaidEntry> {
        let mut debts = self.state.debts_signed_by(key);
        debts.retain(|it| it.held.is_some_and(HoldReason::is_double_spend));
        debts
    }

    fn payouts_for_review(&self, key: &PublicKey) -> Vec<Payout> {
        let author = self.authors().get(key).into_iter();
        let payouts = author.flat_map(|it| self.payouts_of(it.customer));
        let held = payouts.filter(|it| it.held.is_some_and(HoldReason::is_double_spend));
        held.filter(|it| it.payer == *key).copied().collect()
    }
}

impl Work<'_> {
    /// Closes a review. Rejects the `denied` entries, reallocates their funds to other contested
    /// payments, charges the rest to the payer, and releases the remaining reserves.
    ///
    /// It can close before the claim deadline if the payer's money covers
    /// every debt. The reserves then stay until the deadline.
    pub(crate) fn close_case(
        &mut self,
        key: PublicKey,
        denied: &[Hash],
    ) -> Result<(), HandleError> {
        self.author(&key)?;
        let (debts, payouts) =
            (self.bank.held_for_review(&key), self.bank.payouts_for_review(&key));
        let (case, mut open) = (self.state().cases.get(&key), self.waiting(&key));
        open.extend(self.reviewed(&key, is_provisional));
        open.extend(debts.iter().map(|debt| debt.entry));
        // A late payment can follow the closing, and older releases could leave some contested.
        case.filter(|case| case.closed.is_none() || !open.is_empty() || !payouts.is_empty())
            .ok_or(CloseCaseError::NotOpen)?;
        let until = self.bank.claims_until(&key);
        if let Some(until) = until.filter(|_| !self.bank.is_case_covered(&key, denied)) {
            return Err(CloseCaseError::TooEarly(until).into());
        }
        if let Some(stranger) = denied.iter().find(|id| !open.contains(id)) {
            return Err(CloseCaseError::NotProvisional(*stranger).into());
        }
        for id in denied {
            match self.standing(id) {
                Some(EntryStatus::Provisional { .. }) => self.undo(*id, Outcome::RejectedUncovered),
                Some(EntryStatus::Contested) => self.reject_unpaid(*id, Outcome::RejectedUncovered),
                _ => {}
            }
        }
        if until.is_none() {
            self.pay_in_order(&key);
        }
        self.bank
            .held_for_review(&key)
            .into_iter()
            .for_each(|debt| self.charge_reviewed(&key, debt));
        payouts.into_iter().for_each(|payout| self.charge_payout(payout));
        self.end_review(key);
        Ok(())
    }

    /// Closes a review again while rebuilding the journal. It charges nothing: the staff's
    /// decisions are replayed separately, and a debt without one stays held.
    pub(crate) fn close_case_again(&mut self, key: PublicKey) {
        if self.state().cases.get(&key).is_some_and(|case| case.closed.is_none()) {
            self.end_review(key);
        }
    }

    /// Charges a debt to the double spender, unless its payee took part.
    fn charge_reviewed(&mut self, key: &PublicKey, debt: UnpaidEntry) {
        let decision = if self.bank.accepted_both(key, &debt.entry) {
            Decision::Deny
        } else {
            Decision::Charge
        };
        // The record tells a rebuild which account paid.
        let fact = decision.fact(debt.entry, self.now.saturating_mul(1_000_000));
        if !self.has_record(fact.id) {
            self.record(Change::Noted { fact }, Vec::new());
        }
        self.decide_debt(debt.entry, decision);
        self.release_refunds(&debt);
    }

    fn end_review(&mut self, key: PublicKey) {
        if self.bank.claims_until(&key).is_none() {
            self.release_reserves(&key);
        }
        self.record(Change::CaseClosed { author: key }, Vec::new());
        self.notify(Notification::CaseClosed { author: key });
    }

    /// Finalises what the reserves have paid, and releases the rest.
    pub(super) fn release_reserves(&mut self, key: &PublicKey) {
        self.reviewed(key, is_provisional).into_iter().for_each(|id| self.confirm(id));
        for id in self.waiting(key) {
            if self.bank.unpaid_entry(&id).is_none() {
                self.decide_as(id, self.waiver(&id).unwrap_or(Outcome::RejectedUncovered));
            }
        }
        self.debtors.extend(self.state().authors.get(key).map(|it| it.customer));
        self.left(key).into_iter().for_each(|it| self.return_rest(key, it));
    }

    /// Finalises a provisional payment and credits the payee.
    pub(crate) fn confirm(&mut self, id: Hash) {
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

    /// Releases the rest of a reserve.
    fn return_rest(&mut self, key: &PublicKey, serial: Serial) {
        let Some(grant) = self.state().grant(key, serial) else { return };
        let released = self.free(key, grant);
        let transactions = self.release(key, serial, released);
        let change = Change::ClaimsEnded { author: *key, serial, released, ended: true };
        self.record(change, transactions);
    }
}

/// Whether the review cannot close until this grant's claim period has ended.
fn is_about(case: &Case, grant: &GrantState) -> bool {
    let serial = grant.grant.serial;
    grant.is_shared() || serial != Serial::ENROLMENT && case.lowest.contains_key(&serial)
}
