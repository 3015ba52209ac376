//! Per-author cache of entries that are outside the core but still needed by payees or the bank.
//! Their author has double-spent, disputes a checkpoint or is outside the replica's scope.
//!
//! The author controls the number and arrival order of these entries, so eviction depends on
//! neither. Payments signed before the contradiction always fit. Of the rest, those that cost a
//! double spender least are evicted first.

use super::author::Author;
use crate::id::Hash;
use crate::limits::CACHE_ENTRIES_PER_AUTHOR_MAX;
use crate::record::entry::Class;
use crate::record::proof::Claim;
use crate::sort::OrderBy;
use crate::trust::Trust;
use alloc::vec::Vec;

impl Author {
    /// The cached entries in the order in which they are of use: one of every sequence number before
    /// a second one of any, what spends before what does not, the lowest number first. With each how
    /// many entries of the same number go before it.
    pub fn cached_by_use(&self) -> Vec<(usize, Claim)> {
        by_use(self.cached.values().map(|claim| (false, *claim)).collect())
    }

    /// The entry for which the cache has no room beside `claim`: none while there is room for all,
    /// `claim` itself if everything that is held is of as much use.
    pub fn displaced_by(&self, trust: &Trust, claim: &Claim) -> Option<Hash> {
        self.least_of_use(trust, Some(claim))
    }

    /// Lets go of the one entry too many that may be cached.
    pub(super) fn trim(&mut self, trust: &Trust) -> Option<Hash> {
        let gone = self.least_of_use(trust, None)?;
        self.cached.remove(&gone).map(|claim| claim.id)
    }

    /// What has to go of the cached entries and a new one. How many may stay depends on which there
    /// are and never on the order in which they came.
    fn least_of_use(&self, trust: &Trust, new: Option<&Claim>) -> Option<Hash> {
        if self.cached.len() + usize::from(new.is_some()) <= CACHE_ENTRIES_PER_AUTHOR_MAX {
            return None;
        }
        let held = self.cached.values().map(|claim| (false, *claim));
        let ordered = by_use(held.chain(new.map(|claim| (true, *claim))).collect());
        let decided = self.checkpoint_in_effect(trust).map_or(0, |held| held.undecided_from());
        let promised =
            |before: usize, claim: &Claim| before == 0 && self.is_uncontested(decided, claim);
        let mut rest = ordered.iter().filter(|(before, claim)| !promised(*before, claim));
        rest.clone().nth(CACHE_ENTRIES_PER_AUTHOR_MAX)?;
        rest.next_back().map(|(_, claim)| claim.id)
    }

    /// Whether the place of an entry lies before the one at which its author is proven to contradict
    /// itself: that is paid in full. What disputes one of the `decided` places is not. So there are no
    /// more such places than relays carry.
    fn is_uncontested(&self, decided: u32, claim: &Claim) -> bool {
        let proof = self.proof.as_ref().filter(|_| is_open(decided, claim));
        proof.is_some_and(|proof| {
            let [first, _] = proof.claims();
            proof.class() != claim.kind.class() || claim.sequence() < first.sequence()
        })
    }
}

/// Whether an entry has its place where a bank has not `decided` every number.
pub(super) fn is_open(decided: u32, claim: &Claim) -> bool {
    claim.kind.class() == Class::Document || claim.sequence() >= decided
}

/// Claims by use, each with how many of the same number go before it. A new one is of less use than
/// its like.
fn by_use(mut claims: Vec<(bool, Claim)>) -> Vec<(usize, Claim)> {
    let place = |claim: &Claim| (claim.kind.class(), claim.sequence());
    let is_free = |claim: &Claim| claim.start == claim.spent_total;
    claims.order_by(|(new, claim)| (place(claim), is_free(claim), *new, claim.id));
    let mut ordered: Vec<(usize, bool, Claim)> = Vec::with_capacity(claims.len());
    for (new, claim) in claims {
        let same = ordered.last().filter(|(_, _, last)| place(last) == place(&claim));
        ordered.push((same.map_or(0, |(before, ..)| before + 1), new, claim));
    }
    ordered.order_by(|(before, new, claim)| (*before, is_free(claim), claim.sequence(), *new));
    ordered.into_iter().map(|(before, _, claim)| (before, claim)).collect()
}
