//! Safety halt on journal divergence. If the bank sees a record with its own signature that is not
//! in its journal, it halts until an operator resumes it. Continuing could sign conflicting records
//! or settle a payment twice.
//!
//! On resuming, the bank skips that record's version number and honours its outcomes. The postings
//! are still missing: entries must be resubmitted, and [`crate::rebuild`] recovers the rest.
//!
//! A restore from backup also halts the bank. Offline phones may hold records signed after the
//! backup, so it skips a range of numbers on resuming. It does the same if only such a record
//! reveals the restore.

pub use crate::state::fault::{Fault, SkippedNumbers};

use crate::bank::Bank;
use crate::limits::{COPY_SECONDS_MAX, FAULT_RECORDS_MAX, UNSEEN_CHECKPOINTS, UNSEEN_EPOCHS};
use crate::output::{Notification, RetryReason, Verdict};
use crate::state::event::{Change, Event};
use crate::work::Work;
use alloc::vec::Vec;
use hundi_ledger::id::{AuthorId, Hash, Serial};
use hundi_ledger::limits::GRANTS_PER_AUTHOR_MAX;
use hundi_ledger::record::freeze::Freeze;
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::{Signed, id_of};

/// The result of looking up a bank-signed record in the journal.
enum Finding {
    /// The journal contains the record, or has long superseded it.
    Known,
    /// The record is missing from the journal.
    Lacking,
    /// The record belongs to another bank.
    Elsewhere,
}

impl Work<'_> {
    /// Checks that the journal contains a verified bank-signed record, and halts the bank if not.
    pub(crate) fn compare_with_books(&mut self, item: &Item) -> Verdict {
        match self.find(item) {
            Finding::Known => Verdict::Taken { id: item.id(), duplicate: true },
            Finding::Elsewhere => Verdict::Later(RetryReason::OtherBank),
            Finding::Lacking if !self.is_unknown_record(item) => {
                Verdict::Taken { id: item.id(), duplicate: true }
            }
            Finding::Lacking => {
                let change = Change::FaultFound { item: item.encode(), id: item.id() };
                self.record(change, Vec::new());
                self.notify(Notification::Stopped);
                Verdict::Later(RetryReason::Stopped)
            }
        }
    }

    /// Whether a record signed by this bank is missing from the journal and not yet acknowledged by
    /// an operator.
    pub(crate) fn is_unknown_record(&self, item: &Item) -> bool {
        let looked_into = self.state().acknowledged.contains(&item.id());
        matches!(self.find(item), Finding::Lacking) && !looked_into
    }

    fn find(&self, item: &Item) -> Finding {
        let state = self.state();
        let id = item.id();
        let known = |known| if known { Finding::Known } else { Finding::Lacking };
        // Versions older than those retained cannot be checked, and count as known.
        let version = |held: Option<&Hash>, oldest: Option<u32>, number: u32| {
            known(held == Some(&id) || oldest.is_some_and(|oldest| number < oldest))
        };
        match item {
            Item::Certificate(record) if record.bank == state.bank => {
                let bytes = record.encode();
                known(state.certificates.contains(&bytes))
            }
            // Name cards (signed display names) are not journalled, and authorise nothing.
            Item::Grant(record) if record.author.bank == state.bank && record.is_card() => {
                Finding::Known
            }
            Item::Grant(record) if record.author.bank == state.bank => {
                known(self.bank.has_issued(record))
            }
            Item::Freeze(record) if record.author.bank == state.bank => {
                known(self.bank.has_frozen(record))
            }
            Item::Checkpoint(record) if record.author.bank == state.bank => {
                let author = state.authors.get(&record.author.key);
                let held = author.and_then(|author| author.checkpoints.get(&record.number));
                let oldest = author.and_then(|it| it.checkpoints.keys().next().copied());
                version(held, oldest, record.number)
            }
            Item::Bulletin(record) if record.bank == state.bank => {
                let oldest = state.bulletins.keys().next().copied();
                version(state.bulletins.get(&record.epoch), oldest, record.epoch)
            }
            _ => Finding::Elsewhere,
        }
    }

    /// Collects further unknown bank-signed records during a halt, so that the operator can review
    /// them together.
    pub(crate) fn collect_faults(&mut self, items: impl Iterator<Item = Item>) {
        for item in items {
            let id = item.id();
            let is_new = |fault: &Fault| {
                fault.records.len() < FAULT_RECORDS_MAX && !fault.records.contains_key(&id)
            };
            if self.state().fault.as_ref().is_some_and(is_new)
                && self.is_unknown_record(&item)
                && self.verify(item.clone()).is_ok()
            {
                self.record(Change::FaultFound { item: item.encode(), id }, Vec::new());
            }
        }
    }

    /// Records a restore that nobody declared, if the halt found a checkpoint or grant numbered
    /// above the journal's. Phones may hold such records of any author.
    pub(crate) fn detect_restore(&mut self) {
        let state = self.state();
        let author = |id: &AuthorId| state.authors.get(&id.key);
        let is_ahead = |bytes: &Vec<u8>| match Item::decode(&self.bank.network.id(), bytes) {
            Ok(Item::Checkpoint(record)) => {
                author(&record.author).is_some_and(|it| it.checkpoint < record.number)
            }
            Ok(Item::Grant(record)) => {
                author(&record.author).is_some_and(|it| it.last_serial() < record.serial.0)
            }
            _ => false,
        };
        let undeclared = state.fault.as_ref().filter(|it| it.unseen == SkippedNumbers::default());
        if undeclared.is_some_and(|fault| fault.records.values().any(is_ahead)) {
            self.out.events.push(self.bank.stop_as_restored(self.now, self.now));
        }
    }

    pub(crate) fn resume(&mut self) {
        self.detect_restore();
        if self.state().fault.is_some() {
            self.record(Change::Resumed, Vec::new());
            self.upgrade();
            self.repeat_rejections(Self::lost_rejection);
            self.end_waiting();
        }
    }

    /// Queues the pending refunds that recovered checkpoints show as settled.
    fn end_waiting(&mut self) {
        let state = self.state();
        let waiting = state.refund_deadlines.iter().filter_map(|(_, id)| {
            let header = &self.entry(id)?.header.header;
            self.was_settled(id, header).then_some(*id)
        });
        let waiting: Vec<Hash> = waiting.collect();
        self.ready.extend(waiting);
    }
}

impl Bank {
    /// Whether the journal has this grant, or the same terms under another certificate.
    pub(crate) fn has_issued(&self, record: &Signed<Grant>) -> bool {
        self.find_grant(&record.author.key, record.serial).is_some_and(|held| {
            let Grant { certificate, not_before, .. } = held.grant;
            let mut terms = Grant { certificate, display_name: None, ..Grant::clone(record) };
            if record.serial == Serial::ENROLMENT {
                terms.not_before = not_before;
            }
            held.id == record.id() || record.certificate != certificate && terms == held.grant
        })
    }

    /// Whether the journal has this freeze, under any certificate.
    pub(crate) fn has_frozen(&self, record: &Signed<Freeze>) -> bool {
        let held = self.authors().get(&record.author.key).and_then(|it| it.freeze);
        let newest = self.trust.of(self.number()).last().map_or(0, |it| it.number);
        let mut ids = (1..=newest)
            .map(|certificate| id_of(&self.network.id(), &Freeze { certificate, ..**record }));
        held.is_some_and(|held| held.id == record.id() || ids.any(|id| id == held.id))
    }

    /// Like [`Bank::decide`] with [`crate::input::Input::Restored`], but needs no keys. Estimates
    /// an upper bound on the records signed since the backup (`since`, Unix seconds).
    pub fn stop_as_restored(&mut self, now: u64, since: u64) -> Event {
        let seconds = now.saturating_sub(since).min(COPY_SECONDS_MAX) as u32;
        let step = self.network.definition().epoch_seconds;
        let unseen = SkippedNumbers {
            checkpoints: UNSEEN_CHECKPOINTS + seconds,
            grants: GRANTS_PER_AUTHOR_MAX as u16 + (seconds / 3_600) as u16,
            epochs: UNSEEN_EPOCHS + seconds / step,
        };
        self.record(now, Change::Restored { unseen }, Vec::new())
    }
}
