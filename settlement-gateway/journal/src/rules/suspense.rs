//! Payments to unenrolled keys. The funds wait in a suspense account for the payee to enrol, and
//! return to the payer when the grace period after the grant's claim deadline ends.

use crate::books::account::Account;
use crate::limits::SUSPENDED_PER_AUTHOR_MAX;
use crate::state::{EntryState, EntryStatus};
use crate::work::Work;
use alloc::vec::Vec;
use hundi_ledger::id::{Hash, PublicKey, Serial};
use hundi_ledger::record::Verified;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::Entry;

impl Work<'_> {
    /// The grant's payments that are in suspense because their payee is not enrolled.
    pub(crate) fn suspended(&self, key: &PublicKey, serial: Serial) -> Vec<Hash> {
        let author = self.state().authors.get(key);
        let mut waiting: Vec<Hash> =
            author.into_iter().flat_map(|author| author.waiting.iter().copied()).collect();
        waiting.retain(|id| {
            let entry = self.entry(id).filter(|it| it.claim.serial == serial);
            entry.is_some_and(|entry| self.is_suspended(entry))
        });
        waiting
    }

    /// Whether a settled entry pays a key that was never enrolled. Books that have lost records
    /// cannot tell such a key from a forgotten one, so they hold its payments for staff.
    fn is_suspended(&self, entry: &EntryState) -> bool {
        let payee = entry.opened.map(|opened| opened.payee());
        entry.standing == EntryStatus::Decided(Outcome::Settled)
            && self.state().acknowledged.is_empty()
            && payee.is_some_and(|payee| matches!(self.account_of(&payee), Account::Suspense(_)))
    }

    /// Returns the grant's payments in suspense to the payer.
    pub(crate) fn return_suspended(&mut self, key: &PublicKey, serial: Serial) {
        for id in self.suspended(key, serial) {
            let Some(entry) = self.entry(&id).cloned() else { continue };
            let way_back = self.return_transaction(id, &entry);
            if way_back.as_ref().is_some_and(|it| self.state().books.check(it).is_ok()) {
                self.record_returned(id, &entry, way_back);
            }
        }
    }

    /// Whether the payment is to an unenrolled key and its author already has the maximum number of
    /// payments in suspense.
    pub(crate) fn exceeds_suspense_limit(&mut self, entry: &Verified<Entry>) -> bool {
        let author = self.state().authors.get(&entry.header().author.key);
        if author.is_none_or(|author| author.waiting.len() < SUSPENDED_PER_AUTHOR_MAX) {
            return false;
        }
        let read = self.read_arriving(entry).and_then(|reading| reading.opened.as_ref().ok());
        let payee = read.and_then(|plaintext| plaintext.payee());
        payee.is_some_and(|payee| matches!(self.account_of(&payee), Account::Suspense(_)))
    }
}
