//! Counts of the mesh limits that the gateway enforces outside its mesh node. The names are listed
//! in docs/reference/limits.md.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

/// How often each limit was reached since the start.
#[derive(Debug, Default)]
pub(crate) struct LimitCounts(Mutex<BTreeMap<&'static str, u64>>);

impl LimitCounts {
    pub(crate) fn count(&self, limit: &'static str) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner).entry(limit).or_default() += 1;
    }

    /// Adds these counts to those of the mesh node.
    pub(crate) fn add_to(&self, totals: &mut BTreeMap<String, u64>) {
        for (limit, count) in self.0.lock().unwrap_or_else(PoisonError::into_inner).iter() {
            *totals.entry((*limit).to_owned()).or_default() += count;
        }
    }
}
