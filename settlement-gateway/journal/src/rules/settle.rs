//! Settlement of one offline entry. Entries settle independently and in any order, ignoring their
//! own timestamps and the offline penalty. A payment that an honest payee accepted always settles,
//! except after a double spend or a freeze known to the payee. After the claim deadline, it is
//! its payer's debt.

use crate::books::account::Account;
use crate::intake::prepare::Decryption;
use crate::output::Notification;
use crate::rules::refund::Check;
use crate::state::event::Change;
use crate::state::told::RecoveredStatus;
use crate::state::{EntryContent, EntryStatus};
use crate::work::Work;
use crate::work::reading::retained_content;
use hundi_ledger::body::Plaintext;
use hundi_ledger::id::Hash;
use hundi_ledger::money::Amount;
use hundi_ledger::record::Verified;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::{Class, Entry, Header, Kind};
use hundi_ledger::seal::OpenError;

impl Work<'_> {
    /// Fast path: records, decrypts and settles a payment in one event. Applies if the payment is
    /// next in a log with nothing pending, on time, funded, and has no buffered receipt. Otherwise
    /// returns false, and [`Work::decide`] handles the entry; both paths give the same outcome.
    pub(crate) fn try_fast_path(&mut self, entry: &Verified<Entry>, bytes: Hash) -> bool {
        let (id, header, claim) = (entry.id(), entry.header(), entry.claim());
        let (key, serial, amount) = (header.author.key, header.serial, header.amount);
        let state = self.state();
        let Some(author) = state.authors.get(&key) else { return false };
        let Some(grant) = author.grants.get(&serial) else { return false };
        let currency = grant.grant.currency;
        let plain = header.kind == Kind::PAYMENT
            && !amount.is_zero()
            && author.proof.is_none()
            && (author.freeze.is_none() || !state.liability.follows_loss(header))
            && !state.covers.parked.contains_key(&claim.id)
            && !state.covers.payouts.contains_key(&claim.id)
            && author.is_next(&claim)
            && !grant.claims_ended
            && grant.missing.is_zero()
            && self.recovered_status(&id, header) == RecoveredStatus::Nothing
            && self.bank_time < u64::from(grant.grant.claim_until)
            && header.spent_total <= grant.grant.limit
            && !state.waiting_receipts.contains_key(&id)
            && amount <= self.reserve(&key, grant)
            && !self.was_claimed_unrecorded(&id, header);
        if !plain {
            return false;
        }
        let opened = match self.read_arriving(entry) {
            Some(Decryption { opened: Ok(plaintext), .. }) => retained_content(header, plaintext),
            _ => None,
        };
        let Some(opened @ EntryContent::Payment { payee, request, .. }) = opened else {
            return false;
        };
        let (author, sequence) = (header.author, claim.sequence());
        let transactions = self.settlement(id, header, &opened, Amount::ZERO);
        let (header, body) = (entry.signed_header(), entry.body().to_vec());
        self.record(Change::Paid { entry: id, header, bytes, opened, body }, transactions);
        let (outcome, payee, request) = (Outcome::Settled, Some(payee), Some(request));
        let decided = Notification::Outcome {
            entry: id,
            author,
            sequence,
            outcome,
            payee,
            request,
            amount,
            currency,
        };
        self.notify_outcome(id, decided);
        true
    }

    /// Settles or rejects a recorded entry if possible. `arriving` means that it arrived in this
    /// call, so the grant's claim deadline applies.
    pub(crate) fn decide(&mut self, id: Hash, arriving: bool) {
        let Some(entry) = self.entry(&id) else { return };
        let (header, opened) = (entry.header.header.clone(), entry.opened);
        let (key, serial) = (header.author.key, header.serial);
        let Some(grant) = self.state().grant(&key, serial) else { return };
        let bearer = grant.grant.is_bearer();
        let limit = grant.grant.limit;
        let late = arriving && self.is_late(&header) && !self.was_settled(&id, &header);
        let spends = !header.amount.is_zero();
        let moves = spends || header.kind == Kind::REFUND;
        if header.kind.class() == Class::Document || !moves {
            // Entries that move no money need only a valid signature. Read the body first, because
            // recording the outcome drops it.
            let asked = self.read_grant_request(&id, &header);
            let refused = asked.as_ref().and_then(|asked| self.refuse(asked));
            self.decide_as(id, refused.unwrap_or(Outcome::Settled));
            if header.kind == Kind::CLOSE {
                self.close_if_reached(&header);
            }
            self.requesters.extend(asked.is_some().then_some(key));
            self.out.notifications.extend(asked);
            return;
        }
        if let Some(rejected) = self.lost_rejection(&id, &header) {
            self.reject_by_header(id, rejected);
            return self.release_rejected_refund(id);
        }
        let known = matches!(header.kind, Kind::PAYMENT | Kind::REFUND);
        if !known || bearer && header.kind != Kind::PAYMENT {
            return self.reject_by_header(id, Outcome::RejectedKind);
        }
        if late && !self.may_be_owed(&header) {
            return self.reject_by_header(id, Outcome::RejectedLate);
        }
        if header.spent_total > limit {
            return self.reject_by_header(id, Outcome::RejectedUncovered);
        }
        if opened.is_none() && !self.open_entry(id) {
            if late && self.entry(&id).is_some_and(|it| it.standing == EntryStatus::Unopened) {
                self.decide_as(id, Outcome::RejectedUnopened);
            }
            return;
        }
        if late && spends { self.pay_late(id) } else { self.pay(id) }
    }

    /// Pays a late entry from its payer's account. What is left of the reserve is for timely ones.
    fn pay_late(&mut self, id: Hash) {
        let is_held = self.entry(&id).is_some_and(|entry| self.hold_reason(entry).is_some());
        match (self.waiver(&id), self.recount_and_check_refund(&id)) {
            (Some(rejected), _) => self.decide_as(id, rejected),
            (None, Check::Reject) => self.decide_as(id, Outcome::RejectedRefund),
            (None, Check::Wait) if !is_held => self.wait(id),
            (None, _) => {
                self.pay_from_account(id);
                self.mark_refunded(id);
            }
        }
    }

    /// Rejects an entry on its header alone. Still tries to decrypt it, so that the payee can be
    /// notified.
    pub(crate) fn reject_by_header(&mut self, id: Hash, outcome: Outcome) {
        let unread = self.entry(&id).is_some_and(|entry| entry.opened.is_none());
        if unread && let Some(Ok(plaintext)) = self.open_derived(&id) {
            self.record_opened(id, &plaintext);
        }
        self.decide_as(id, outcome);
    }

    /// Pays or rejects a decrypted entry.
    pub(crate) fn pay(&mut self, id: Hash) {
        let Some(entry) = self.entry(&id) else { return };
        let (header, opened) = (entry.header.header.clone(), entry.opened);
        let settled_before = self.was_settled(&id, &header);
        let was_claimed = opened.is_some() && self.unpark_payout(&id);
        if let Some(rejected) = self.waiver(&id).filter(|_| !settled_before) {
            return self.decide_as(id, rejected);
        }
        match opened {
            Some(opened) if was_claimed => {
                // Staff may have paid the shop from the reserve while cover's payout was parked.
                if !self.settle_paid_out(id, &header, &opened) {
                    self.pay_from_account(id);
                }
            }
            Some(opened) if settled_before && !header.amount.is_zero() => {
                self.settle_again(id, &header, opened);
            }
            Some(refund @ EntryContent::Refund { .. }) => self.pay_refund(id, &header, refund),
            Some(payment) => self.pay_from_reserve(id, &header, payment),
            None => {}
        }
    }

    /// Decrypts an entry with the derived key or one from a buffered receipt. On failure returns
    /// false, leaving the entry pending or rejected.
    pub(crate) fn open_entry(&mut self, id: Hash) -> bool {
        match self.open_derived(&id) {
            Some(Ok(plaintext)) => {
                let waiting = self.state().waiting_receipts.get(&id).cloned().unwrap_or_default();
                self.record_opened(id, &plaintext);
                self.record_buffered(id, &waiting);
                return true;
            }
            Some(Err(OpenError::Malformed | OpenError::Plaintext(_))) => {
                // The ciphertext or the plaintext is malformed, so no other key can help.
                self.decide_as(id, Outcome::RejectedUnopened);
                return false;
            }
            Some(Err(OpenError::Commitment | OpenError::NotForReader)) | None => {}
        }
        let waiting = self.state().waiting_receipts.get(&id).cloned().unwrap_or_default();
        for receipt in &waiting {
            let key = self.read_receipt_record(&receipt.record).map(|(_, key)| key);
            let opened = key.and_then(|key| self.open_with(&id, &key));
            if let Some(plaintext) = opened
                && plaintext.payee() == Some(receipt.signer)
            {
                self.record_opened(id, &plaintext);
                self.record_buffered(id, &waiting);
                return true;
            }
        }
        false
    }

    /// The rejection for a grant request whose limit was already declined or that has no funds
    /// behind it.
    fn refuse(&mut self, asked: &Notification) -> Option<Outcome> {
        let Notification::GrantRequested { author, limit, .. } = asked else { return None };
        let known = self.refused.filter(|(of, _)| of == author);
        let (_, refused) = known.unwrap_or_else(|| (*author, self.bank.past.refused(author)));
        self.refused = Some((*author, refused));
        if !refused.is_zero() && *limit >= refused {
            return Some(Outcome::RejectedRefused);
        }
        let held = self.state().authors.get(author)?;
        let free = self.state().books.held(Account::Customer(held.customer), held.currency);
        let has_more = held.spendable().any(|grant| !self.reserve(author, grant).is_zero());
        let may_borrow = !self.bank.advance_in_force(author, self.now_u32()).is_zero();
        (free.is_zero() && !has_more && !may_borrow).then_some(Outcome::RejectedUncovered)
    }

    /// Decrypts a grant request into a notification for the bank's limit policy.
    fn read_grant_request(&mut self, id: &Hash, header: &Header) -> Option<Notification> {
        if header.kind != Kind::GRANT_REQUEST {
            return None;
        }
        let opened = self.open_derived(id)?.ok()?;
        let Plaintext::GrantRequest(request) = opened else { return None };
        Some(Notification::GrantRequested {
            author: header.author.key,
            sequence: header.sequence(),
            serial: request.serial,
            limit: request.limit,
        })
    }
}
