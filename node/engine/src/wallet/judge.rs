//! The payee's verdict: what waits is judged whenever something is new about it, and the one final answer is signed.

use super::held::{checkpoint, is_core};
use super::record::Record;
use super::{Errand, Purpose, Waiting, Wallet};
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
use hundi_ledger::verdict::payee::{self, Case, Expected, Judgement, NotNow};

impl Wallet {
    /// Answers an entry offered again with the verdict given before; false where there is none.
    pub(super) fn repeat_answer(&mut self, id: &Hash, link: Option<LinkId>) -> bool {
        let record = self.records.get(id).filter(|record| !record.outgoing);
        let Some(record) = record else { return false };
        let Some((_, receipt)) = &record.receipt else { return false };
        let receipt = receipt.clone();
        self.reply_receipt(link, receipt);
        true
    }

    /// What this device expects under the name that an entry gives.
    fn expected(&self, id: &Hash, author: &AuthorId, plaintext: &Plaintext) -> Expected {
        match plaintext {
            Plaintext::Payment(body) => {
                let request = self.requests.get(&body.request);
                let request = request
                    .filter(|request| request.answered.is_none_or(|answered| answered == *id));
                request.map_or(Expected::Unknown, |request| Expected::Request {
                    currency: request.currency,
                    amount: request.amount,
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
                        .sub(self.returned_besides(&original.id, Some(id)))
                        .unwrap_or_default(),
                })
            }
            Plaintext::GrantRequest(_) => Expected::Unknown,
        }
    }

    /// Judges an entry that waits, and answers on `reply` what is not final.
    pub(super) fn judge(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: &Hash,
        reply: Option<LinkId>,
    ) {
        let Some(waiting) = self.waiting.get(id).filter(|_| !self.log.is_stopped()) else {
            return;
        };
        let author = waiting.entry.header().author;
        let decided = self.decided(replica, step, &waiting.entry);
        if decided == Some(Outcome::Settled) && self.is_unwanted(replica, id, &waiting.plaintext) {
            let refusal = refusal(replica, step, &author, *id, PayeeVerdict::RefusedRequest);
            return self.conclude(step, replica, refusal, false);
        }
        if decided.is_some() {
            // A verdict would only give away what the payee is owed.
            return self.reply_not_now(reply, *id, NotNow::Decided);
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
        match judgement {
            Judgement::Accept { freezes_epoch, checkpoint, unsure } => {
                let verdict = PayeeVerdict::Accepted;
                let statement = Statement { entry: *id, verdict, freezes_epoch, checkpoint };
                self.conclude(step, replica, statement, unsure);
            }
            Judgement::Refuse(verdict) => {
                let refusal = refusal(replica, step, &author, *id, verdict);
                self.conclude(step, replica, refusal, false);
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

    /// Signs the one verdict on an entry, and sends it wherever its payer may be.
    fn conclude(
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
        // A bank whose sealing key nobody can seal to gets no verdicts.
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
        self.errands.push(Errand::Carry { key, item, bytes, source });
        let entry = Key::entry(payer, id);
        if !is_core(replica, step, &entry) {
            self.errands.push(Errand::Forward(entry));
        }
    }

    fn reply_receipt(&mut self, link: Option<LinkId>, receipt: Vec<u8>) {
        if let (Some(link), Ok(receipt)) = (link, List::new(receipt)) {
            self.errands.push(Errand::Reply { link, reply: Reply::Receipt(receipt) });
        }
    }

    pub(super) fn reply_not_now(&mut self, link: Option<LinkId>, entry: Hash, reason: NotNow) {
        let reply = Reply::NotNow { entry, reason };
        self.errands.extend(link.map(|link| Errand::Reply { link, reply }));
    }

    /// Judges again what waits and is about `subject`, or everything.
    pub(super) fn judge_waiting(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        subject: Option<Subject>,
    ) {
        let concerned = |waiting: &Waiting| {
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
            self.judge(step, replica, &id, None);
        }
    }

    /// Judges again what waits, now and then: time alone may decide it.
    pub(crate) fn tick(&mut self, step: &mut Step<'_>, replica: &Replica) {
        if step.now_ms >= self.judged_ms.saturating_add(JUDGE_AGAIN_MS) {
            self.judged_ms = step.now_ms;
            self.judge_waiting(step, replica, None);
        }
    }

    /// When that is due, if anything waits.
    pub(crate) fn due_ms(&self) -> Option<u64> {
        (!self.waiting.is_empty()).then(|| self.judged_ms.saturating_add(JUDGE_AGAIN_MS))
    }
}

/// A signed no, with what this device has heard of the payer's bank.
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
