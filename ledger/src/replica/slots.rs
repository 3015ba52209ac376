//! Index of the per-author in-memory records (slots), ordered by the hash of the author's id so
//! that a query for a range of hashes visits only the authors in it.

use super::range::{Positions, Range};
use super::slot::Slot;
use crate::id::{AuthorId, NetworkId, PublicKey};
use crate::sorted::SortedMap;
use core::ops::RangeInclusive;

/// The in-memory index records (slots) of all authors, ordered by the hash of the author's id.
#[derive(Clone, Debug)]
pub(super) struct Slots {
    positions: Positions,
    slots: SortedMap<(u64, AuthorId), Slot>,
}

impl Slots {
    pub(super) fn new(network: &NetworkId) -> Self {
        Self { positions: Positions::new(network), slots: SortedMap::new() }
    }

    pub(super) fn positions(&self) -> &Positions {
        &self.positions
    }

    fn index_key(&self, author: &AuthorId) -> (u64, AuthorId) {
        (self.positions.of(author), *author)
    }

    pub(super) fn get(&self, author: &AuthorId) -> Option<&Slot> {
        self.slots.get(&self.index_key(author))
    }

    pub(super) fn get_mut(&mut self, author: &AuthorId) -> Option<&mut Slot> {
        let place = self.index_key(author);
        self.slots.get_mut(&place)
    }

    pub(super) fn get_or_insert_with(
        &mut self,
        author: AuthorId,
        slot: impl FnOnce() -> Slot,
    ) -> &mut Slot {
        let place = self.index_key(&author);
        self.slots.entry(place).or_insert_with(slot)
    }

    pub(super) fn remove(&mut self, author: &AuthorId) {
        let place = self.index_key(author);
        self.slots.remove(&place);
    }

    /// Returns all authors, ordered by the hash of their id.
    pub(super) fn authors(&self) -> impl ExactSizeIterator<Item = &AuthorId> {
        self.slots.keys().map(|(_, author)| author)
    }

    /// Returns all authors and their in-memory index records, ordered by the hash of their id.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&AuthorId, &Slot)> {
        self.slots.iter().map(|((_, author), slot)| (author, slot))
    }

    /// Returns the id hash, id and in-memory index record of each author whose id hashes into
    /// `range`, in hash order.
    pub(super) fn range(&self, range: Range) -> impl Iterator<Item = (u64, &AuthorId, &Slot)> {
        let slots = self.slots.range(bounds(range));
        slots.map(|((position, author), slot)| (*position, author, slot))
    }
}

/// Converts a range of author-id hashes into key bounds for a map keyed by `(id hash, author)`.
pub(super) fn bounds(range: Range) -> RangeInclusive<(u64, AuthorId)> {
    (range.first(), LOWEST)..=(range.last(), HIGHEST)
}

const LOWEST: AuthorId = AuthorId { bank: crate::id::BankNumber(0), key: PublicKey([0; 32]) };
const HIGHEST: AuthorId =
    AuthorId { bank: crate::id::BankNumber(u16::MAX), key: PublicKey([0xff; 32]) };
