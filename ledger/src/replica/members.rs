//! Selects the authors that the nodes of one village (a named local radio network) synchronise with
//! each other. A *member* has a spending grant or an entry that the bank has not processed. Any
//! other author is a *guest*, and is not synchronised. Membership depends only on replicated
//! records, so nodes with the same records agree on it.

use super::slot::Slot;
use super::{Replica, Shelf};
use crate::id::{AuthorId, Hash, hash_in};

impl Slot {
    /// Returns the author's state hash if it has a spending grant or an unsettled entry. `lapses`
    /// is the earliest expiry of the author's grants, and is `u32::MAX` unless one of them is a
    /// spending grant.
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

    /// Returns a digest of the records that nodes on one local radio network (a village)
    /// synchronise: those of banks and of authors with a spending grant or unsettled entry, and
    /// unexpired freezes and double-spend proofs. Unlike [`Replica::digest`], it is not collision
    /// resistant: use it only as a hint.
    pub fn village_digest(&self) -> Hash {
        let (network, alerts) = (self.network(), self.alerts.sum.digest(&self.network()));
        hash_in("hundi v1 village digest", &network, &[&self.members.0, &alerts.0])
    }

    /// Returns a sort key for choosing which author to evict from a replica at capacity, lowest
    /// first. Authors without unsettled entries sort before those with some. Within each group,
    /// authors without a spending grant come first, then those whose last grant expires soonest.
    pub fn eviction_rank(&self, author: &AuthorId, shelf: &dyn Shelf) -> (bool, Option<u32>) {
        let slot = self.slots.get(author);
        let is_undecided =
            slot.is_some_and(|it| it.entries > 0) || self.cached.contains_key(author);
        let known = slot.and_then(Slot::member).and_then(|_| self.peek(author, shelf));
        let last = known.and_then(|it| it.last_to_lapse(&self.trust, self.bank_time(author.bank)));
        (is_undecided, last.map(|(until, _)| until))
    }
}
