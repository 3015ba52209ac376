//! Partitioning of authors by hash: each author's id hashes to a 64-bit *position* that is
//! identical on all nodes.
//!
//! Sync sessions split large sets of authors into ranges of positions, and a phone with little
//! storage stores only one range, its scope. Hashing spreads each bank's authors evenly. The hash
//! is public, so an author can generate keys until it gets a chosen position, but that only
//! determines which authors share its range.

use super::Replica;
use crate::id::{AuthorId, Hash, NetworkId};

/// The hash function that maps each author id in a network to a 64-bit value (its position), by
/// which authors are ordered and split into ranges.
#[derive(Clone, Debug)]
pub struct Positions([u8; 32]);

impl Positions {
    /// Creates the mapping for `network`.
    pub fn new(network: &NetworkId) -> Self {
        Self(blake3::derive_key("hundi v1 position", &network.0))
    }

    /// Returns an author's position: the first 8 bytes, big-endian, of a keyed hash of its id.
    pub fn of(&self, author: &AuthorId) -> u64 {
        let hash = blake3::keyed_hash(&self.0, &author.to_bytes());
        u64::from_be_bytes(core::array::from_fn(|at| hash.as_bytes()[at]))
    }
}

impl Replica {
    /// Returns the id and state hash of each author whose id hashes into `range`, in hash order.
    /// Skips authors that have no valid grant or that the replica only caches. Authors outside
    /// `range` are not visited.
    pub fn authors_in(&self, range: Range) -> impl Iterator<Item = (&AuthorId, &Hash)> {
        self.positioned_in(range).map(|(_, author, element)| (author, element))
    }

    /// Returns the id hash, id and state hash of each author whose id hashes into `range`, in hash
    /// order. Skips authors that have no valid grant or that the replica only caches.
    pub fn positioned_in(&self, range: Range) -> impl Iterator<Item = (u64, &AuthorId, &Hash)> {
        self.reconciled_in(range, false)
    }

    /// Returns the id hash, id and state hash of each author in `range` that is synced with peers.
    /// If `is_village` is set, only authors with a spending grant or an unsettled entry are
    /// included.
    pub(crate) fn reconciled_in(
        &self,
        range: Range,
        is_village: bool,
    ) -> impl Iterator<Item = (u64, &AuthorId, &Hash)> {
        let slots = range.and(&self.scope).into_iter().flat_map(|range| self.slots.range(range));
        slots.filter_map(move |(at, author, slot)| {
            Some((at, author, if is_village { slot.member() } else { slot.element.as_ref() }?))
        })
    }

    /// Returns the range of author-id hashes for which this replica stores all records.
    pub fn scope(&self) -> Range {
        self.scope
    }

    /// Returns whether this is a partial replica, which stores only a range of the authors.
    pub fn is_scoped(&self) -> bool {
        self.scope != Range::ALL
    }

    /// Returns the range that contains only the hash of this author's id. For `None`, returns the
    /// range of hash 0, which in practice contains no author.
    pub fn range_of(&self, author: Option<&AuthorId>) -> Range {
        Range::around(64, author.map_or(0, |author| self.positions().of(author)))
    }

    /// Returns whether an author's id hashes outside the range for which this replica stores all
    /// records.
    pub fn is_outside(&self, author: &AuthorId) -> bool {
        self.scope != Range::ALL && !self.scope.contains(self.slots.positions().of(author))
    }

    /// Returns the hash function by which this network's authors are ordered and split into ranges.
    pub fn positions(&self) -> &Positions {
        self.slots.positions()
    }
}

/// A range of 64-bit author-id hashes (positions): all those whose highest `bits` bits equal a
/// prefix.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Range {
    bits: u8,
    prefix: u64,
}

impl Range {
    /// The range that contains every author.
    pub const ALL: Self = Self { bits: 0, prefix: 0 };

    /// Creates a range from the highest `bits` bits of `prefix`. Returns `None` if `bits` exceeds
    /// 64, or any lower bit of `prefix` is set.
    pub fn new(bits: u8, prefix: u64) -> Option<Self> {
        (bits <= 64 && prefix & suffix_mask(bits) == 0).then_some(Self { bits, prefix })
    }

    /// Returns the range of all hashes that share their highest `bits` bits (at most 64) with
    /// `position`.
    pub fn around(bits: u8, position: u64) -> Self {
        let bits = bits.min(64);
        Self { bits, prefix: position & !suffix_mask(bits) }
    }

    /// Returns the prefix length, in bits.
    pub fn bits(&self) -> u8 {
        self.bits
    }

    /// Returns the lowest author-id hash in the range.
    pub fn first(&self) -> u64 {
        self.prefix
    }

    /// Returns the highest author-id hash in the range.
    pub fn last(&self) -> u64 {
        self.prefix | suffix_mask(self.bits)
    }

    /// Returns whether the range contains the author-id hash `position`.
    pub fn contains(&self, position: u64) -> bool {
        position & !suffix_mask(self.bits) == self.prefix
    }

    /// Returns the intersection: the narrower of two nested ranges, or `None` if they are disjoint.
    pub fn and(&self, other: &Self) -> Option<Self> {
        let (wide, narrow) = if self.bits <= other.bits { (self, other) } else { (other, self) };
        wide.contains(narrow.prefix).then_some(*narrow)
    }
}

/// Returns a mask of all bits below the highest `bits`.
fn suffix_mask(bits: u8) -> u64 {
    u64::MAX.checked_shr(u32::from(bits)).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hash_prefix_ranges_are_either_nested_or_disjoint() {
        let half = Range::new(1, 1 << 63).unwrap();
        let quarter = Range::around(2, u64::MAX);
        assert_eq!(quarter.first(), 3 << 62);
        assert_eq!(Range::ALL.and(&quarter), Some(quarter));
        assert_eq!(quarter.and(&half), Some(quarter));
        assert_eq!(quarter.and(&Range::new(1, 0).unwrap()), None);
        assert!(half.contains(half.last()) && half.contains(half.first()));
        assert!(!half.contains(half.first() - 1));
        let point = Range::around(64, 7);
        assert_eq!((point.first(), point.last()), (7, 7));
        assert_eq!(Range::new(1, 1), None);
        assert_eq!(Range::new(65, 0), None);
        assert_eq!(Range::ALL.last(), u64::MAX);
    }
}
