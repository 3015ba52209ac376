//! Incremental table scans, which keep a background job's cache of database rows current at a
//! bounded cost per iteration.
//!
//! Rows changed by this gateway instance are marked in [`DirtyRows`] and reloaded immediately. Rows
//! changed by another instance are less urgent, because that instance's own job handles them: a
//! [`ScanCursor`] finds them by reading one page per iteration. A table that fits in one page is
//! read in full every time.

use super::bounds::DB_PAGE_ROWS;
use std::collections::BTreeSet;
use std::mem;
use std::ops::Bound::{self, Excluded, Included, Unbounded};
use std::sync::{Mutex, PoisonError};

/// A row's primary key.
pub type RowId = [u8; 16];

/// Keys of changed database rows that a background job must reload in its next iteration.
#[derive(Debug, Default)]
pub struct DirtyRows(Mutex<BTreeSet<RowId>>);

impl DirtyRows {
    /// Marks a row for reloading. Call this after the change is committed.
    pub fn mark(&self, id: RowId) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).insert(id);
    }

    pub fn take(&self) -> BTreeSet<RowId> {
        mem::take(&mut *self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

/// A cursor that scans a table in pages of [`DB_PAGE_ROWS`] rows and wraps around at the end.
#[derive(Debug, Default)]
pub struct ScanCursor {
    after: Option<RowId>,
    has_wrapped: bool,
}

impl ScanCursor {
    /// Returns the key after which the next page starts.
    pub fn after(&self) -> Vec<u8> {
        self.after.map(Vec::from).unwrap_or_default()
    }

    /// Returns whether the table has been scanned in full at least once. Until then, a background
    /// job's cache is incomplete, so it reads pages without pausing.
    pub fn has_wrapped(&self) -> bool {
        self.has_wrapped
    }

    /// Advances the cursor past `page`. Returns the key range that the page covers: the table has
    /// no other rows in that range.
    pub fn advance<T>(&mut self, page: &[(RowId, T)]) -> (Bound<RowId>, Bound<RowId>) {
        let last = page.get(DB_PAGE_ROWS - 1).map(|(id, _)| *id);
        self.has_wrapped |= last.is_none();
        (
            mem::replace(&mut self.after, last).map_or(Unbounded, Excluded),
            last.map_or(Unbounded, Included),
        )
    }
}
