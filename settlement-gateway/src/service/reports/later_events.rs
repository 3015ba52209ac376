//! Balances are worked back from today. This cache lets reports on a past period skip the later
//! events that an earlier report has already summed.

use hundi_journal::account::CustomerId;
use hundi_journal::movements::LaterEvents;
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

const ENTRIES_MAX: usize = 50_000;

/// Sums by account and by the last second of the period that they follow.
#[derive(Debug, Default)]
pub(crate) struct LaterEventsCache(Mutex<BTreeMap<(CustomerId, u64), LaterEvents>>);

impl LaterEventsCache {
    /// Returns the sum that begins soonest after `to`.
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
