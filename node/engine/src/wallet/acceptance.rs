//! Acceptance of settled payments from other banks. The payer's bank clears such a payment once it
//! has the payee's receipt, and otherwise only after a day. The wallet therefore signs a receipt even
//! if the bank was faster, and keeps sending it for that day.

use super::Wallet;
use super::record::Record;
use crate::step::Step;
use alloc::vec::Vec;
use hundi_ledger::id::Hash;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::receipt::{PayeeVerdict, Statement};
use hundi_ledger::replica::{Key, Replica, Shelf};

/// How long a bank waits for a receipt before it clears without one.
const CLEARING_WAIT_S: u32 = 86_400;

impl Wallet {
    fn is_settled_by_other_bank(&self, record: &Record) -> bool {
        record.outcome == Some(Outcome::Settled) && record.author().bank != self.keys.author.bank
    }

    /// Returns whether the payer's bank may still be waiting for this device's acceptance.
    pub(super) fn awaits_clearing(&self, record: &Record, now: u32) -> bool {
        self.is_settled_by_other_bank(record)
            && record.verdict == Some(PayeeVerdict::Accepted)
            && record.outcome_at.is_some_and(|at| now.abs_diff(at) < CLEARING_WAIT_S)
    }

    /// Returns the keys of the refused payments that another bank has settled and may still return.
    pub(crate) fn awaiting_return(&self, now: u32) -> impl Iterator<Item = Key> {
        let refused = self.open_records().filter(move |record| {
            self.is_settled_by_other_bank(record)
                && record.is_refused()
                && record.verdict_at.is_some_and(|at| now.abs_diff(at) < CLEARING_WAIT_S)
        });
        refused.map(|record| Key::entry(record.author(), record.id))
    }

    /// Accepts a payment that another bank has settled, once all its parts are settled.
    pub(super) fn accept_settled(&mut self, step: &mut Step<'_>, replica: &Replica, id: &Hash) {
        let parts = match self.parts.get(id) {
            Some(sale) if self.lacks_part(sale) => return,
            Some(sale) => self.parts_of(sale),
            None => Vec::from_iter(self.records.get(id)),
        };
        let is_paid = |part: &&Record| self.is_settled_by_other_bank(part) && !part.is_refused();
        if !self.may_sign() || !parts.iter().all(is_paid) {
            return;
        }
        let unanswered = parts.into_iter().filter(|part| part.verdict.is_none() && !part.ended);
        for part in Vec::from_iter(unanswered.cloned()) {
            let Some(reopened) = self.reopen(replica, &part, step) else { continue };
            // The receipt claims no knowledge of freezes or checkpoints, so it forfeits nothing.
            let verdict = PayeeVerdict::Accepted;
            let statement = Statement { entry: part.id, verdict, freezes_epoch: 0, checkpoint: 0 };
            self.waiting.insert(part.id, reopened);
            self.sign_receipt(step, replica, statement, false);
            self.waiting.remove(&part.id);
        }
    }

    /// Resumes sending acceptances after a restart. Their receipts are still stored.
    pub(crate) fn restore_acceptances(&mut self, shelf: &dyn Shelf) {
        let is_stored =
            |(id, _): &(Hash, _)| shelf.item(&Key::receipt(self.author(), *id)).is_some();
        let sending = self.kept_records(None).filter(|it| {
            self.is_settled_by_other_bank(it) && it.receipt.as_ref().is_some_and(is_stored)
        });
        for record in Vec::from_iter(sending.cloned()) {
            if let Some((receipt, _)) = &record.receipt {
                self.receipts_done.remove(receipt);
            }
            self.index(Record { awaits_clearing: true, ..record });
        }
    }
}
