//! Converts books to the current journal format, once, before their first decision. New books are
//! empty ones of format 1, so their first event is the conversion.
//!
//! Stored events are never rewritten, and [`Bank::apply`] gives each the effect that it had in its
//! format. The rules know only the current one.

use crate::bank::Bank;
use crate::state::event::{Change, FORMAT};
use crate::work::Work;
use alloc::vec::Vec;

impl Bank {
    /// Whether the next decision converts the books. A stopped bank is left as it is: it may have
    /// been rolled back, and the release that wrote it must still be able to open it.
    pub(crate) fn is_upgrade_due(&self) -> bool {
        self.format() < FORMAT && self.fault().is_none()
    }

    /// Whether a stopped bank can record facts. Format 1 has no event for them.
    pub(crate) fn has_facts(&self) -> bool {
        self.format_since().is_some()
    }
}

impl Work<'_> {
    /// Converts the books if that is due, and applies the current rules to what is still open.
    pub(crate) fn upgrade(&mut self) {
        if self.bank.is_upgrade_due() {
            self.raise_format();
            self.open_review_debts();
            self.review_debts();
            self.run_queued();
        }
    }

    /// Records the conversion alone, even in a stopped bank. Does nothing to current books.
    pub(crate) fn raise_format(&mut self) {
        if self.bank.format() < FORMAT {
            self.record(Change::FormatRaised { version: FORMAT }, Vec::new());
            // Formats before 8 skipped no gaps, so wallets may be stuck.
            let open = self.bank.state.entries.values();
            self.requesters.extend(open.map(|entry| entry.header.header.author.key));
        }
    }
}
