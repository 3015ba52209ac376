//! Validation of pending incoming payments. Each is re-evaluated when relevant data arrives, and
//! only the final acceptance or refusal is signed.

use super::lookup::{checkpoint, is_core};
use super::parts::Sale;
use super::record::Record;
use super::{PaymentState, PendingPayment, Purpose, Wallet, WalletEffect};
use crate::input::{LinkId, Source};
use crate::limits::JUDGE_AGAIN_MS;
use crate::message::Reply;
use crate::output::Event;
use crate::step::Step;
use alloc::vec::Vec;
use hundi_ledger::body::Plaintext;
use hundi_ledger::codec::List;
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::item::{Item, Subject};
use hundi_ledger::record::receipt::{PayeeVerdict, Statement};
use hundi_ledger::record::sign;
use hundi_ledger::replica::{Key, Replica, Shelf};
use hundi_ledger::seal;
use hundi_ledger::trust::VerifiedItem;
use hundi_ledger::verdict::payee::{self, Case, DeferReason, Expected, Judgement};

impl Wallet {
    /// Resends the receipt for a payment that is offered again. Returns false if there is no
    /// receipt yet.
    pub(super) fn repeat_answer(&mut self, id: &Hash, link: Option<LinkId>) -> bool {
        let record = self.records.get(id).filter(|record| !record.outgoing);
        let Some(record) = record else { return false };
        let Some((_, receipt)) = &record.receipt else { return false };
        let receipt = receipt.clone();
        self.reply_receipt(link, receipt);
        true
    }

    /// Looks up the payment request, or for a refund the original payment, that an incoming entry
    /// must match.
    fn expected(&self, id: &Hash, author: &AuthorId, plaintext: &Plaintext) -> Expected {
        match plaintext {
            Plaintext::Payment(body) => {
                let sale = self.parts.get(id).copied();
                let request = self.requests.get(&body.request).filter(|request| {
                    request
                        .answered
                        .is_none_or(|answered| self.is_same_payment(id, sale, &answered))
                });
                request.map_or(Expected::Unknown, |request| Expected::Request {
                    currency: request.currency,
                    // For a multi-part payment, the amount is checked over all parts together.
                    amount: request.amount.filter(|_| sale.is_none()),
                    expires: request.expires,
                })
            }
            Plaintext::Refund(body) => {
                let original = self.records.get(&body.original).filter(|original| {
                    let paid = matches!(original.purpose, Purpose::Payment { .. });
                    let payee = original.party.is_some_and(|party| party.author == *author);
                    original.outgoing && paid && payee && !original.is_refused()
                });
                original.map_or(Expected::Unknown, |original| Expected::Original {
                    currency: original.currency,
                    unreturned: original
                        .sum
                        .sub(self.refunded_excluding(&original.id, Some(id)))
                        .unwrap_or_default(),
                })
            }
            Plaintext::GrantRequest(_) => Expected::Unknown,
        }
    }

    /// Validates an incoming payment. Either signs a receipt that accepts or refuses it, or sends
    /// an unsigned "not yet" on the `reply` link.
    pub(super) fn validate_payment(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: &Hash,
        reply: Option<LinkId>,
    ) {
        if let Some(sale) = self.parts.get(id).copied() {
            return self.validate_sale(step, replica, &sale, reply.map(|link| (*id, link)));
        }
        if let Some(mut judgement) = self.evaluate(step, replica, id) {
            if !self.cover_sale(step, replica, &[(*id, judgement)]) {
                judgement = Judgement::Refuse(PayeeVerdict::RefusedDeclined);
            }
            self.apply_judgement(step, replica, id, judgement, reply);
        }
    }

    /// Validates all parts of a multi-part payment before signing any receipt. If one part is
    /// refused or deferred, all are. `reply` is the id of the part that has just arrived, and the
    /// link to respond on.
    pub(super) fn validate_sale(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        sale: &Sale,
        reply: Option<(Hash, LinkId)>,
    ) {
        let parts = self.parts_of(sale);
        let judged = |part: &&Record| Some((part.id, self.evaluate(step, replica, &part.id)?));
        let judged: Vec<(Hash, Judgement)> = parts.iter().filter_map(judged).collect();
        let has_failed = |part: &&Record| {
            matches!(
                part.state,
                PaymentState::Refused | PaymentState::Rejected | PaymentState::Lapsed
            ) || part.is_refused()
        };
        // Missing parts time out only if some part arrived before the request expired. A payment
        // that was late from the start is left for the bank to decide.
        let ends = self.requests.get(&sale.request).map_or(u32::MAX, |request| request.expires);
        let has_timed_out = step.now() > ends && parts.iter().any(|part| part.first_at <= ends);
        let (mut refusal, mut waits) = (None, None);
        let is_settled = |id| {
            let waiting = self.waiting.get(id);
            waiting.and_then(|it| self.known_outcome(replica, step, &it.entry))
                == Some(Outcome::Settled)
        };
        for (id, judgement) in &judged {
            match judgement {
                Judgement::Refuse(verdict) => refusal = refusal.or(Some(*verdict)),
                Judgement::NotNow(_) if is_settled(id) => {}
                Judgement::Accept { .. } => {}
                Judgement::NotNow(reason) => waits = waits.or(Some(*reason)),
            }
        }
        if self.lacks_part(sale) {
            waits = Some(DeferReason::MissingPrevious);
            refusal = refusal.or(has_timed_out.then_some(PayeeVerdict::RefusedMismatch));
        }
        let spoilt = parts.iter().any(has_failed).then_some(PayeeVerdict::RefusedMismatch);
        if waits.is_none() && parts.iter().any(|part| exceeds_cap(step, replica, part, sale)) {
            refusal = refusal.or(Some(PayeeVerdict::RefusedLimit));
        }
        // Refuse the whole payment if any part has failed, unless no part still awaits validation.
        // In that case the bank processed them while this device was offline, and the settled parts
        // are kept.
        if let Some(verdict) = refusal.or(spoilt).filter(|_| !judged.is_empty()) {
            return self.refuse_sale(step, replica, sale, verdict);
        }
        if waits.is_none() && !self.cover_sale(step, replica, &judged) {
            return self.refuse_sale(step, replica, sale, PayeeVerdict::RefusedDeclined);
        }
        for (id, judgement) in judged {
            let judgement = match (judgement, waits) {
                (Judgement::Accept { .. }, Some(reason)) => Judgement::NotNow(reason),
                _ => judgement,
            };
            let link = reply.filter(|(offered, _)| *offered == id).map(|(_, link)| link);
            self.apply_judgement(step, replica, &id, judgement, link);
        }
    }

    /// Refuses every part of a multi-part payment that has no receipt yet, including settled ones,
    /// so that the whole amount is returned.
    pub(super) fn refuse_sale(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        sale: &Sale,
        verdict: PayeeVerdict,
    ) {
        let is_open = |part: &&Record| {
            !part.outgoing
                && part.verdict.is_none()
                && (part.is_waiting() || part.state == PaymentState::Settled)
        };
        let parts: Vec<Record> = self.parts_of(sale).into_iter().filter(is_open).cloned().collect();
        for part in parts {
            if !self.waiting.contains_key(&part.id) {
                let reopened = self.reopen(replica, &part, step);
                self.waiting.extend(reopened.map(|waiting| (part.id, waiting)));
            }
            self.apply_judgement(step, replica, &part.id, Judgement::Refuse(verdict), None);
        }
    }

    /// Evaluates one pending payment on its own, ignoring any other parts.
    fn evaluate(&self, step: &Step<'_>, replica: &Replica, id: &Hash) -> Option<Judgement> {
        let waiting = self.waiting.get(id).filter(|_| self.may_sign())?;
        let author = waiting.entry.header().author;
        let decided = self.known_outcome(replica, step, &waiting.entry);
        let declined = Judgement::Refuse(PayeeVerdict::RefusedDeclined);
        if decided == Some(Outcome::Settled) && self.declines_settled(waiting, step.now()) {
            return Some(declined);
        }
        if decided == Some(Outcome::Settled) && self.is_unwanted(waiting) {
            return Some(Judgement::Refuse(PayeeVerdict::RefusedRequest));
        }
        if decided.is_some() {
            // The bank has already decided the outcome, so signing a receipt could only forfeit
            // what the payee is owed.
            return Some(Judgement::NotNow(DeferReason::Decided));
        }
        let case = Case {
            replica,
            shelf: step,
            entry: &waiting.entry,
            plaintext: &waiting.plaintext,
            previous: waiting.previous.as_ref(),
            payee: self.keys.author,
            expected: self.expected(id, &author, &waiting.plaintext),
            now: step.now(),
        };
        let judgement = payee::judge_beside(&case, &self.undecided_of(&author));
        Some(if self.declines(waiting, judgement, step.now()) { declined } else { judgement })
    }

    /// Signs a receipt if the payment is accepted or refused, or otherwise sends an unsigned "not
    /// yet" on the `reply` link.
    fn apply_judgement(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: &Hash,
        judgement: Judgement,
        reply: Option<LinkId>,
    ) {
        let Some(waiting) = self.waiting.get(id).filter(|_| self.may_sign()) else {
            return;
        };
        let author = waiting.entry.header().author;
        match judgement {
            Judgement::NotNow(DeferReason::Decided)
                if self.known_outcome(replica, step, &waiting.entry).is_some() =>
            {
                self.reply_not_now(reply, *id, DeferReason::Decided);
            }
            Judgement::Accept { freezes_epoch, checkpoint, unsure } => {
                let verdict = PayeeVerdict::Accepted;
                let statement = Statement { entry: *id, verdict, freezes_epoch, checkpoint };
                self.sign_receipt(step, replica, statement, unsure);
            }
            Judgement::Refuse(verdict) => {
                let refusal = refusal(replica, step, &author, *id, verdict);
                self.sign_receipt(step, replica, refusal, false);
            }
            Judgement::NotNow(reason) => {
                let held = self.records.get(id).filter(|held| held.not_now != Some(reason));
                if let Some(held) = held {
                    let record = Record { not_now: Some(reason), ..held.clone() };
                    let state = record.state;
                    self.record_changed(step, replica, record);
                    step.event(Event::PaymentChanged { id: *id, state });
                }
                self.reply_not_now(reply, *id, reason);
            }
        }
    }

    /// Signs the only receipt for a payment, and queues it for delivery to the payer.
    pub(super) fn sign_receipt(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        statement: Statement,
        unsure: bool,
    ) {
        let (id, now) = (statement.entry, step.now());
        let (Some(waiting), Some(record)) = (self.waiting.get(&id), self.records.get(&id)) else {
            return;
        };
        let secret = &self.keys.sealing;
        // No receipt can be encrypted if the bank's key is invalid.
        let Ok(bank) = self.shared.agree(secret, &record.bank_sealing) else { return };
        let me = self.keys.author;
        let signer = seal::receipt::Signer { author: me, sealing: secret.public() };
        let payer = record.author();
        let key = &waiting.key;
        let draft = seal::receipt::seal(&self.network, &signer, payer.bank, &bank, key, &statement);
        let Ok(receipt) = sign(&self.network, draft, &self.keys.signing) else { return };
        let item = Item::Receipt((*receipt).clone());
        let (bytes, link) = (item.encode(), waiting.link);
        let mut record = record.clone();
        record.verdict = Some(statement.verdict);
        record.verdict_at = Some(now);
        record.not_now = None;
        record.unsure = unsure;
        record.receipt = Some((receipt.id(), bytes.clone()));
        if let Purpose::Payment { request, .. } = record.purpose
            && statement.verdict == PayeeVerdict::Accepted
            // A settled payment is accepted even if it does not match its request.
            && record.state != PaymentState::Settled
            && let Some(request) = self.requests.get_mut(&request).filter(|held| !held.standing)
        {
            request.answered = Some(id);
            step.put_state(request.state_key(), request);
        }
        self.waiting.remove(&id);
        self.record_changed(step, replica, record);
        self.reply_receipt(link, bytes.clone());
        let source = link.map_or(Source::Local, Source::Link);
        let (key, item) = (Key::receipt(me, receipt.id()), VerifiedItem::Receipt(receipt));
        self.effects.push(WalletEffect::Carry { key, item, bytes, source });
        self.effects.push(WalletEffect::Answered(id));
        let entry = Key::entry(payer, id);
        if !is_core(replica, step, &entry) {
            self.effects.push(WalletEffect::Forward(entry));
        }
    }

    fn reply_receipt(&mut self, link: Option<LinkId>, receipt: Vec<u8>) {
        if let (Some(link), Ok(receipt)) = (link, List::new(receipt)) {
            self.effects.push(WalletEffect::Reply { link, reply: Reply::Receipt(receipt) });
        }
    }

    pub(super) fn reply_not_now(&mut self, link: Option<LinkId>, entry: Hash, reason: DeferReason) {
        let reply = Reply::NotNow { entry, reason };
        self.effects.extend(link.map(|link| WalletEffect::Reply { link, reply }));
    }

    /// Revalidates the pending payments of one author or bank, or all of them if `subject` is
    /// `None`.
    pub(super) fn revalidate_waiting(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        subject: Option<Subject>,
    ) {
        let concerned = |waiting: &PendingPayment| {
            let author = waiting.entry.header().author;
            match subject {
                None => true,
                Some(Subject::Author(about)) => author == about,
                Some(Subject::Bank(about)) => author.bank == about,
            }
        };
        let waiting = self.waiting.iter().filter(|(_, waiting)| concerned(waiting));
        let ids: Vec<Hash> = waiting.map(|(id, _)| *id).collect();
        for id in ids {
            self.validate_payment(step, replica, &id, None);
        }
    }

    /// Revalidates pending payments periodically, because the passage of time can change the
    /// result.
    pub(crate) fn tick(&mut self, step: &mut Step<'_>, replica: &Replica) {
        if step.now_ms >= self.validated_ms.saturating_add(JUDGE_AGAIN_MS) {
            self.validated_ms = step.now_ms;
            self.revalidate_waiting(step, replica, None);
        }
    }

    /// Returns when the next revalidation is due, if any payment is pending.
    pub(crate) fn due_ms(&self) -> Option<u64> {
        (!self.waiting.is_empty()).then(|| self.validated_ms.saturating_add(JUDGE_AGAIN_MS))
    }
}

/// Returns whether all parts together exceed the cap of one part's grant. A cap that equals its
/// grant's limit sets no maximum.
fn exceeds_cap(shelf: &dyn Shelf, replica: &Replica, part: &Record, sale: &Sale) -> bool {
    let grant =
        replica.author(&sale.payer, shelf).and_then(|it| it.grant(part.signed.header.serial));
    part.is_waiting() && grant.is_some_and(|it| it.cap < it.limit && it.cap < sale.whole)
}

/// Builds the contents of a receipt that refuses a payment. It records which versions of the bank's
/// freeze list and of the payer's checkpoint (signed payment outcomes) this device held.
fn refusal(
    replica: &Replica,
    shelf: &dyn Shelf,
    payer: &AuthorId,
    entry: Hash,
    verdict: PayeeVerdict,
) -> Statement {
    let checkpoint = checkpoint(replica, shelf, payer).map_or(0, |held| held.number);
    Statement { entry, verdict, freezes_epoch: replica.freezes_epoch(payer.bank), checkpoint }
}
