//! Eviction for a replica that stores only the authors whose ids hash into its range, and caches a
//! limited number of other ("outside") authors.

use super::{Change, Replica, Shelf};
use crate::id::AuthorId;
use crate::limits::{OUTSIDE_AUTHORS_MAX, OUTSIDE_CARRIED_MIN};
use crate::sorted::SortedSet;
use alloc::vec::Vec;

impl Replica {
    /// Makes room to cache a new author that this replica does not store in full, evicting another
    /// such author if the limit is reached.
    ///
    /// The oldest author without cached entries or receipts is evicted, or else the oldest. Frozen
    /// authors and proven double spenders are never evicted, but room for `OUTSIDE_CARRIED_MIN`
    /// others always remains.
    pub(super) fn make_room_outside(&mut self, author: AuthorId, shelf: &dyn Shelf) -> Vec<Change> {
        if self.knows(&author) || !self.is_outside(&author) {
            return Vec::new();
        }
        if self.is_loading {
            self.outside.push_back(author);
            return Vec::new();
        }
        let Self { outside, outside_stay, evidence, kept, .. } = self;
        let before = outside.len();
        outside.retain(|held| !evidence.contains_key(held) && !kept.contains(held));
        *outside_stay += before - outside.len();
        let most = OUTSIDE_AUTHORS_MAX.saturating_sub(*outside_stay).max(OUTSIDE_CARRIED_MIN);
        let has_cached_items =
            |held: &AuthorId| self.cached.contains_key(held) || self.receipts.contains_key(held);
        let idle = outside.iter().find(|held| !has_cached_items(held));
        let gone = idle.or(outside.front()).copied().filter(|_| outside.len() >= most);
        outside.push_back(author);
        self.overflows.outside_authors += u64::from(gone.is_some());
        gone.map_or_else(Vec::new, |gone| self.forget(gone, shelf))
    }

    /// Suspends eviction while stored items are reloaded, in any order. Until
    /// [`Replica::end_load`], an author's entries or freeze may not be loaded yet, so its eviction
    /// priority is unknown.
    pub fn begin_load(&mut self) {
        self.is_loading = true;
    }

    /// Resumes eviction after [`Replica::begin_load`]. If too many authors are now merely cached,
    /// evicts the excess and returns the deletions to persist. That happens only if the replica
    /// stores fewer authors in full than it did before the restart.
    pub fn end_load(&mut self, shelf: &dyn Shelf) -> Vec<Change> {
        self.is_loading = false;
        let Self { outside, evidence, kept, .. } = self;
        let others = outside.iter().filter(|it| !evidence.contains_key(it) && !kept.contains(it));
        let has_cached_items =
            |held: &AuthorId| self.cached.contains_key(held) || self.receipts.contains_key(held);
        let (pay, idle): (Vec<AuthorId>, Vec<AuthorId>) =
            others.partition(|held| has_cached_items(held));
        let too_many = (pay.len() + idle.len()).saturating_sub(OUTSIDE_AUTHORS_MAX);
        let gone: SortedSet<AuthorId> = idle.into_iter().chain(pay).take(too_many).collect();
        outside.retain(|held| !gone.contains(held));
        gone.into_iter().flat_map(|gone| self.forget(gone, shelf)).collect()
    }

    /// Removes a merely cached author (one that the replica does not store in full) from the
    /// eviction queue, or from the count of those exempt from eviction.
    pub(super) fn leave_outside(&mut self, author: &AuthorId) {
        let before = self.outside.len();
        self.outside.retain(|held| held != author);
        if before == self.outside.len() && self.is_outside(author) && self.knows(author) {
            self.outside_stay = self.outside_stay.saturating_sub(1);
        }
    }
}
