//! Payment state updates from bank records: checkpoints give the payments' outcomes, and the bank's
//! signed time expires them.

use super::lookup::{checkpoint, holds};
use super::record::Record;
use super::{Purpose, Wallet, WalletEffect};
use crate::output::Event;
use crate::step::Step;
use alloc::vec::Vec;
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::record::checkpoint::{Checkpoint, Outcome};
use hundi_ledger::record::item::Subject;
use hundi_ledger::replica::{Key, Replica, Shelf};

/// How long the wallet keeps a decided payment after its deadline or, if later, its outcome, in
/// seconds. A bank that is restored from a backup needs it again.
const KEPT_S: u32 = 7 * 24 * 3600;

impl Wallet {
    /// Handles new records about a bank or author: updates payment outcomes and revalidates pending
    /// payments.
    pub(crate) fn handle_new_records(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        subject: Subject,
    ) {
        if subject == Subject::Author(self.keys.author) {
            self.check_own_key(step, replica);
            self.check_statement(replica, step);
            // A device that has just been enrolled can now write to its bank.
            self.correspondence.is_current &= self.mail().news_at > 0;
        }
        self.update(step, replica, subject);
        self.revalidate_waiting(step, replica, Some(subject));
    }

    /// Updates the outcome and expiry of the history records that belong to one author, or to all
    /// authors of one bank (`subject`).
    pub(super) fn update(&mut self, step: &mut Step<'_>, replica: &Replica, subject: Subject) {
        let concerned = |record: &&Record| match subject {
            Subject::Author(author) => record.author() == author,
            Subject::Bank(bank) => record.author().bank == bank || record.awaits_clearing,
        };
        // Recheck expired payments too, because their outcome may arrive after the bank timestamp
        // that expired them. Recheck settled ones only if the bank reports that it has returned a
        // payment.
        let returns = lists_returned_payment(replica, step, subject);
        let settled = returns.then(|| self.records.values()).into_iter().flatten();
        let settled = settled.filter(|record| record.outcome == Some(Outcome::Settled));
        // Also revisit finished payments whose settlement deadline has passed, to delete their
        // stored entries.
        let ending = self.kept_records(author_of(subject));
        let ending = ending.filter(|it| self.has_lapsed(replica, it));
        let open = self.open.iter().chain(&self.lapsed);
        let open = open.filter_map(|id| self.records.get(id)).chain(ending);
        let records: Vec<Record> = open.chain(settled).filter(concerned).cloned().collect();
        let mut changed = Vec::new();
        for mut record in records {
            let outcome = checkpoint(replica, step, &record.author()).and_then(|held| {
                // A checkpoint can arrive before the bulletin that tells its time.
                let time = replica.bank_time(record.author().bank).max(step.now());
                record.outcome_in(held, record.outgoing && self.is_own_chain(held), time)
            });
            let lapsed = self.has_lapsed(replica, &record);
            let is_cleared = record.awaits_clearing && !self.awaits_clearing(&record, step.now());
            if outcome.is_some() && outcome != record.outcome {
                record.outcome = outcome;
                record.outcome_at = outcome.map(|it| outcome_time(step, replica, &record, it));
            } else if (!lapsed || record.ended) && !is_cleared {
                continue;
            }
            changed.push(record.id);
            self.record_changed(step, replica, record);
        }
        changed.iter().for_each(|id| self.accept_settled(step, replica, id));
        self.update_guarantees(step, replica, subject);
        if let Subject::Author(author) = subject {
            self.detect_lost(replica, step, &author);
        }
    }

    /// Returns whether the payment's deadline and any outcome are `KEPT_S` old by the bank's clock.
    /// A decided payment also needs a notice of that age, because a restore can lose it.
    fn has_lapsed(&self, replica: &Replica, record: &Record) -> bool {
        let bank = record.author().bank;
        let until = record.claim_until.max(record.outcome_at.unwrap_or(0)).saturating_add(KEPT_S);
        let is_at_risk = bank == self.keys.author.bank && !record.is_open() && record.is_kept();
        let bank_time = replica.bank_time(bank);
        bank_time > until
            && (!is_at_risk || self.correspondence.confirms(&record.id, until, bank_time))
    }

    /// Returns whether the bank's `checkpoint` follows this device's log, and not a clone's: this
    /// device signed the entry up to which the bank has processed everything.
    fn is_own_chain(&self, checkpoint: &Checkpoint) -> bool {
        checkpoint
            .frontier
            .is_some_and(|frontier| self.own.get(&frontier.sequence) == Some(&frontier.hash))
    }

    /// Persists a changed record: recomputes its state, updates the payment that it refunds, and
    /// deletes items that it no longer needs.
    pub(super) fn record_changed(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        mut record: Record,
    ) {
        let lapsed = self.has_lapsed(replica, &record);
        record.ended = lapsed;
        let changed = record.update_state(lapsed);
        record.awaits_clearing = self.awaits_clearing(&record, step.now());
        record.store(step);
        let (id, state) = (record.id, record.state);
        let (author, open, kept) = (record.author(), record.is_open(), record.is_kept());
        let receipt = record.receipt.as_ref().map(|(receipt, _)| *receipt);
        let signer = if record.outgoing {
            record.party.map(|party| party.author)
        } else {
            Some(self.keys.author)
        };
        let returned = match record.purpose {
            Purpose::Refund { original } => Some(original),
            _ => None,
        };
        self.index(record);
        if changed {
            step.event(Event::PaymentChanged { id, state });
        }
        if let Some(original) = returned {
            self.refund_changed(step, &original);
        }
        if !open {
            let key = Key::entry(author, id);
            if !kept {
                self.correspondence.forget(step, &id);
            }
            if !kept && !holds(replica, step, &key) {
                step.delete_item(key);
            }
            if let (Some(receipt), Some(signer)) = (receipt, signer) {
                self.effects.push(WalletEffect::Forget { signer, receipt });
                step.delete_item(Key::receipt(signer, receipt));
            }
        }
    }

    /// Recomputes a payment's refunded total after one of its refunds has changed.
    pub(super) fn refund_changed(&mut self, step: &mut Step<'_>, original: &Hash) {
        let Some(mut held) = self.records.get(original).cloned() else { return };
        let newest = self.refunds_of(original).max_by_key(|it| (it.first_at, it.sequence()));
        let (refund, returned) = (newest.map(|it| it.id), self.refunded_excluding(original, None));
        if (held.refund, held.returned) == (refund, returned) {
            return;
        }
        (held.refund, held.returned) = (refund, returned);
        held.store(step);
        step.event(Event::PaymentChanged { id: held.id, state: held.state });
        self.index(held);
    }
}

/// Dates a new outcome. A contested payment's date tells a debt from a double spend, so a slow clock
/// must not set it.
pub(super) fn outcome_time(
    step: &Step<'_>,
    replica: &Replica,
    record: &Record,
    outcome: Outcome,
) -> u32 {
    match outcome {
        Outcome::Contested => replica.bank_time(record.author().bank).max(step.now()),
        _ => step.now(),
    }
}

fn lists_returned_payment(replica: &Replica, shelf: &dyn Shelf, subject: Subject) -> bool {
    let Subject::Author(author) = subject else { return false };
    let held = checkpoint(replica, shelf, &author);
    held.is_some_and(|held| held.names.iter().any(|name| name.outcome == Outcome::Returned))
}

pub(super) fn author_of(subject: Subject) -> Option<AuthorId> {
    match subject {
        Subject::Author(author) => Some(author),
        Subject::Bank(_) => None,
    }
}
