//! Re-evaluation of a bank's authors after a new bulletin (time update) or certificate. Grants
//! expire, records are revoked, and entries move into or out of the cache or are dropped.
//!
//! An advance of the bank's clock affects only authors whose earliest grant expires. A change in
//! certificate validity can affect every author, so they are loaded one at a time to bound memory.

use super::bank_range;
use super::{Change, Key, Replica, Shelf};
use crate::id::{AuthorId, BankNumber};
use crate::sign::Verifier;
use crate::trust::Trust;
use alloc::vec::Vec;

/// Number of authors with expired grants to process per batch. A batch takes tens of milliseconds,
/// and produces at most 6 MB of changes.
const LAPSES_PER_PAGE: usize = 512;

impl Replica {
    /// Deletes a bank's bulletin if its signing certificate was replaced or evicted. A peer that
    /// never held that certificate cannot verify the bulletin, and replicas must converge.
    pub(super) fn drop_unverifiable(&mut self, bank: BankNumber) -> Vec<Change> {
        let mut changes = Vec::new();
        let bulletin = self.bulletins.get(&bank);
        if bulletin.is_some_and(|held| {
            self.trust.verify_record((**held).clone(), &mut Verifier::default()).is_err()
        }) {
            self.bulletins.remove(&bank);
            changes.push(Change::Delete { key: Key::Bulletin(bank) });
        }
        changes
    }

    /// Rechecks which records and entries remain valid for every author of a bank, after the bank's
    /// certificates have changed.
    ///
    /// Authors are loaded under the previous certificates (`before`) and `bank_time`. If `verify`
    /// is set, their records are verified again, because a certificate was removed.
    pub(super) fn refresh_bank(
        &mut self,
        bank: BankNumber,
        verify: bool,
        (before, bank_time): (&Trust, u32),
        shelf: &dyn Shelf,
    ) -> Vec<Change> {
        let mut changes = Vec::new();
        for author in Vec::from_iter(self.authors().filter(|it| it.bank == bank).copied()) {
            let read = self.load_for_refresh(&author, shelf, before, bank_time);
            if verify && let Some((known, trust)) = self.author_mut(&author, shelf) {
                changes.extend(known.drop_unverifiable(trust, author));
            }
            changes.extend(self.refresh_author(author, shelf));
            self.unload_after_refresh(&author, read);
        }
        changes
    }

    /// The authors with a grant that has expired by their bank's clock.
    fn lapsed(&self) -> impl Iterator<Item = AuthorId> {
        self.bulletins.keys().flat_map(|bank| {
            let first = *bank_range(*bank).start();
            self.lapses
                .range((*bank, 0, first)..(*bank, self.bank_time(*bank), first))
                .map(|it| it.2)
        })
    }

    /// Makes the replica delete expired grants in batches: when a bank's time advances, only one
    /// batch of authors is processed, and the caller continues with [`Replica::lapse_page`]. After
    /// an outage, a large bank can have more changes than a store can write atomically.
    pub fn lapse_in_pages(&mut self) {
        self.lapses_in_pages = true;
    }

    /// Returns whether any authors' expired grants are still waiting to be deleted by
    /// [`Replica::lapse_page`].
    pub fn is_lapsing(&self) -> bool {
        self.lapses_in_pages && self.lapsed().next().is_some()
    }

    /// Deletes the expired grants of the next batch of authors, and the entries that depend on
    /// them. Returns the changes to persist.
    pub fn lapse_page(&mut self, shelf: &dyn Shelf) -> Vec<Change> {
        let most = if self.lapses_in_pages { LAPSES_PER_PAGE } else { usize::MAX };
        let authors = Vec::from_iter(self.lapsed().take(most));
        let mut changes = Vec::new();
        for author in authors {
            let read =
                self.load_for_refresh(&author, shelf, &self.trust, self.bank_time(author.bank));
            changes.extend(self.refresh_author(author, shelf));
            self.unload_after_refresh(&author, read);
        }
        changes
    }

    /// Drops an author's state from memory if it was loaded only to recheck its records. This is
    /// safe because the caller persists the changes before it accesses the author again.
    fn unload_after_refresh(&mut self, author: &AuthorId, was_loaded: bool) {
        if was_loaded && let Some(slot) = self.slots.get_mut(author) {
            slot.unload();
        }
    }

    /// Removes an author and all its items, and returns the deletions to persist.
    pub fn forget(&mut self, author: AuthorId, shelf: &dyn Shelf) -> Vec<Change> {
        let keys = self.author(&author, shelf).map(|known| known.keys(author)).unwrap_or_default();
        let mut changes: Vec<Change> = keys.into_iter().map(|key| Change::Delete { key }).collect();
        self.remove(&author);
        let receipts = self.receipts.remove(&author).unwrap_or_default();
        self.cached_len -= receipts.len();
        changes.extend(
            receipts.into_iter().map(|id| Change::Delete { key: Key::receipt(author, id) }),
        );
        changes
    }

    /// Deletes an author's grants that reveal its name, except the grant that peers need to accept
    /// a freeze or double-spend proof against it.
    pub fn forget_names(&mut self, author: AuthorId, shelf: &dyn Shelf) -> Vec<Change> {
        let kept = self.alert(&author).next();
        let Some((known, _)) = self.author_mut(&author, shelf) else { return Vec::new() };
        let named = known.grants.extract_if(.., |serial, grant| {
            grant.is_named() && kept != Some(Key::Grant(author, *serial))
        });
        let mut changes: Vec<Change> =
            named.map(|(serial, _)| Change::Delete { key: Key::Grant(author, serial) }).collect();
        changes.extend(self.refresh_author(author, shelf));
        changes
    }

    /// Deletes an author's expired grants and rechecks which of its entries to keep. Removes the
    /// author if nothing remains.
    pub(super) fn refresh_author(&mut self, author: AuthorId, shelf: &dyn Shelf) -> Vec<Change> {
        let bank_time = self.bank_time(author.bank);
        let Some((known, trust)) = self.author_mut(&author, shelf) else { return Vec::new() };
        let mut changes = known.remove_expired(author, bank_time);
        changes.extend(known.reclassify_entries(trust, bank_time, author));
        if known.is_empty() {
            changes.extend(self.forget(author, shelf));
        } else {
            self.reindex_author(author);
        }
        changes
    }
}
