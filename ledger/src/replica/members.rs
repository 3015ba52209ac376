//! Selects the authors that the nodes of one village (a named local radio network) synchronise with
//! each other. A *member* has a spending grant or an entry that the bank has not processed. Any
//! other author is a *guest*, and is not synchronised. Membership depends only on replicated
//! records, so nodes with the same records agree on it.

use super::slot::Slot;
use super::{Replica, Shelf};
use crate::id::{AuthorId, Hash, hash_in};

impl Slot {
    /// Returns the author's state hash if it has a spending grant or an unsettled entry. Only
    /// spending grants expire, so a finite `lapses` implies one.
    pub(super) fn member(&self) -> Option<&Hash> {
        self.element.as_ref().filter(|_| self.lapses != u32::MAX || self.entries > 0)
    }
}

impl Replica {
    /// Returns whether an author has a spending grant or an unsettled entry, which makes local
    /// (village) nodes synchronise its records.
    pub fn is_member(&self, author: &AuthorId) -> bool {
        self.slots.get(author).and_then(Slot::member).is_some()
    }

    /// Returns a digest of what local (village) nodes synchronise: active authors, the banks'
    /// records, and unexpired freezes and double-spend proofs. Unlike [`Replica::digest`], it is
    /// not collision resistant: use it only as a hint.
    #[doc(hidden)]
    pub fn village_digest(&self) -> Hash {
        let (network, alerts) = (self.network(), self.alerts.sum.digest(&self.network()));
        hash_in("hundi v1 village digest", &network, &[&self.members.0, &alerts.0])
    }

    /// Returns an author's sort key for eviction from a replica at capacity. Inactive authors are
    /// evicted first, then authors without unsettled entries, each group by the expiry of its last
    /// spending grant.
    #[doc(hidden)]
    pub fn eviction_rank(&self, author: &AuthorId, shelf: &dyn Shelf) -> (bool, Option<u32>) {
        let slot = self.slots.get(author);
        let is_undecided =
            slot.is_some_and(|it| it.entries > 0) || self.cached.contains_key(author);
        let known = slot.and_then(Slot::member).and_then(|_| self.peek(author, shelf));
        let last = known.and_then(|it| it.last_to_lapse(&self.trust, self.bank_time(author.bank)));
        (is_undecided, last.map(|(until, _)| until))
    }
}
