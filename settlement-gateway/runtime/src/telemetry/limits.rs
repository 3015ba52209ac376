//! Counters of how often peer-to-peer (mesh) resource limits were hit, for the limits that the
//! gateway enforces outside its mesh node. The names are listed in docs/reference/limits.md.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

/// Number of times that each resource limit was hit since startup, by limit name.
#[derive(Debug, Default)]
pub struct LimitCounts(Mutex<BTreeMap<&'static str, u64>>);

impl LimitCounts {
    pub fn count(&self, limit: &'static str) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner).entry(limit).or_default() += 1;
    }

    /// Adds these limit counters to the mesh node's own counters in `totals`.
    pub fn add_to(&self, totals: &mut BTreeMap<String, u64>) {
        for (limit, count) in self.0.lock().unwrap_or_else(PoisonError::into_inner).iter() {
            *totals.entry((*limit).to_owned()).or_default() += count;
        }
    }
}
