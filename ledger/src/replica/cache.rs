//! Per-author cache of entries that are not fully replicated, but that payees or the bank still
//! need. Their author has double-spent, has signed an entry that conflicts with the bank's
//! settlement outcomes, or is not among the authors that this replica stores in full. Late
//! entries (`late.rs`) are cached too.
//!
//! The author controls the number and arrival order of these entries, so eviction depends on
//! neither. Payments signed before the double spend always fit. Of the rest, those that cost a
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
    /// Returns the cached entries, most worth keeping first, each with its index among the entries
    /// that share its sequence number.
    ///
    /// Entries are ordered by that index, so one entry per sequence number comes before any
    /// duplicate. Next, entries that spend money precede those that do not, and then lower sequence
    /// numbers go first.
    pub fn cached_by_use(&self) -> Vec<(usize, Claim)> {
        sort_by_priority(self.cached.values().map(|claim| (false, *claim)).collect())
    }

    /// Returns the id of the entry that caching `claim` would evict, or `None` if there is room.
    /// This is the id of `claim` itself if no cached entry has a lower priority.
    pub fn displaced_by(&self, trust: &Trust, claim: &Claim) -> Option<Hash> {
        self.eviction_candidate(trust, Some(claim))
    }

    /// Evicts the lowest-priority entry if the cache is over capacity, and returns its id.
    pub(super) fn evict_excess(&mut self, trust: &Trust) -> Option<Hash> {
        let gone = self.eviction_candidate(trust, None)?;
        self.cached.remove(&gone).map(|claim| claim.id)
    }

    /// Returns the id of the entry to evict so that the cached entries and `new` fit in the cache,
    /// or `None` if they already fit. Entries signed before a proven double spend, and late
    /// entries, do not count towards the capacity.
    fn eviction_candidate(&self, trust: &Trust, new: Option<&Claim>) -> Option<Hash> {
        if self.cached.len() + usize::from(new.is_some()) <= CACHE_ENTRIES_PER_AUTHOR_MAX {
            return None;
        }
        let held = self.cached.values().map(|claim| (false, *claim));
        let ordered = sort_by_priority(held.chain(new.map(|claim| (true, *claim))).collect());
        let decided = self.checkpoint_in_effect(trust).map_or(0, |held| held.undecided_from());
        let is_late = |claim: &Claim| self.lacks_grant(claim) && claim.sequence() >= decided;
        let is_exempt = |before: usize, claim: &Claim| {
            before == 0 && (is_late(claim) || self.is_uncontested(decided, claim))
        };
        let mut rest = ordered.iter().filter(|(before, claim)| !is_exempt(*before, claim));
        rest.clone().nth(CACHE_ENTRIES_PER_AUTHOR_MAX)?;
        // The bank already has a debt, so it makes room for evidence.
        let debt = rest.clone().rfind(|(_, claim)| self.is_owed(trust, claim));
        debt.or_else(|| rest.next_back()).map(|(_, claim)| claim.id)
    }

    /// Returns whether an unsettled entry was signed before its author's proven double spend, so
    /// that the bank will pay it in full. Entries below `decided`, the first sequence number that
    /// the bank has not processed, never qualify, which bounds how many do.
    fn is_uncontested(&self, decided: u32, claim: &Claim) -> bool {
        let proof = self.proof.as_ref().filter(|_| is_undecided_claim(decided, claim));
        proof.is_some_and(|proof| {
            let [first, _] = proof.claims();
            proof.class() != claim.kind.class() || claim.sequence() < first.sequence()
        })
    }
}

/// Returns whether the bank has not processed an entry. This holds for all document entries, and
/// for payments with a sequence number of `decided` or above.
pub(super) fn is_undecided_claim(decided: u32, claim: &Claim) -> bool {
    claim.kind.class() == Class::Document || claim.sequence() >= decided
}

/// Sorts log entries so that those most worth caching come first, and pairs each with its index
/// among the entries that share its sequence number. The input flag marks a newly received entry,
/// which loses ties.
fn sort_by_priority(mut claims: Vec<(bool, Claim)>) -> Vec<(usize, Claim)> {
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
