//! Cache for reports on past periods. A past balance is computed by working back from today's, so
//! the sum of the events after a period is cached for later reports to reuse.

use hundi_journal::account::CustomerId;
use hundi_journal::movements::LaterEvents;
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

const ENTRIES_MAX: usize = 50_000;

/// Cached sums of the journal events after a reporting period, keyed by account and the period's
/// last second.
#[derive(Debug, Default)]
pub(crate) struct LaterEventsCache(Mutex<BTreeMap<(CustomerId, u64), LaterEvents>>);

impl LaterEventsCache {
    /// Returns the account's cached sum for the earliest period that ends at or after `to`.
    pub(super) fn nearest(&self, account: CustomerId, to: u64) -> Option<LaterEvents> {
        let entries = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        entries.range((account, to)..=(account, u64::MAX)).next().map(|(_, later)| *later)
    }

    pub(super) fn insert(&self, account: CustomerId, to: u64, later: LaterEvents) {
        let mut entries = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if entries.len() >= ENTRIES_MAX {
            entries.clear();
        }
        entries.insert((account, to), later);
    }
}
