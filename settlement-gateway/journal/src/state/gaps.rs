//! Skipped gaps in authors' logs (journal format 8). Wallets of earlier releases deleted entries
//! that had not reached the bank a week after their claim deadline.
//!
//! The bank's own position passes such a gap at once, so that limits renew. The frontier that it
//! publishes stays before the gap for as long as the carry window allows, because those wallets
//! show every own entry below it as settled.

use crate::limits::GAP_HEADROOM;
use crate::state::State;
use crate::state::apply::ApplyError;
use alloc::collections::BTreeSet;
use alloc::sync::Arc;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::id::{Hash, PublicKey, Serial};
use hundi_ledger::limits::CARRY_WINDOW;
use hundi_ledger::record::checkpoint::Frontier;
use hundi_ledger::record::entry::Class;

#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) struct Gap {
    /// The frontier before the first missing entry.
    pub(crate) frontier: Option<Frontier>,
    /// The sequence numbers that have no outcome.
    pub(crate) missing: BTreeSet<u32>,
    /// Grants below this one keep their reserves until their deadlines: the gap may spend them.
    pub(crate) serial: Serial,
}

impl Gap {
    pub(crate) fn start(&self) -> u32 {
        self.frontier.map_or(0, |it| it.sequence.saturating_add(1))
    }
}

impl State {
    /// The author's gap, while checkpoints and grants still stop before it.
    pub(crate) fn published_gap(&self, key: &PublicKey) -> Option<&Gap> {
        let gap = self.gaps.get(key)?;
        let used = self.authors.get(key)?.undecided_from().saturating_sub(gap.start());
        (used <= CARRY_WINDOW - GAP_HEADROOM).then_some(gap)
    }

    /// Advances a log to the entry `to`, past the entries that are missing before it.
    pub(super) fn skip_gap(&mut self, to: &Hash, at: u64) -> Result<(), ApplyError> {
        let entry = self.entries.get(to).ok_or(ApplyError::Unknown)?;
        let (key, last) = (entry.header.header.author.key, entry.claim);
        let earlier = self.published_gap(&key).map(|it| (it.frontier, it.missing.clone()));
        let author = self.authors.get_mut(&key).map(Arc::make_mut).ok_or(ApplyError::Unknown)?;
        let (frontier, mut missing) = earlier.unwrap_or((author.frontier(), BTreeSet::new()));
        for sequence in author.undecided_from()..=last.sequence() {
            let ids = author.index.get(&(Class::Money, sequence)).map_or(&[][..], Vec::as_slice);
            let Some(claim) = ids.first().and_then(|id| self.entries.get(id)).map(|it| it.claim)
            else {
                missing.insert(sequence);
                continue;
            };
            author.pass(claim);
            self.evictable.push(claim.id);
        }
        self.gaps.insert(key, Gap { frontier, missing, serial: last.serial });
        self.advance(&key, Class::Money);
        self.invalidate_checkpoint(key, true, at);
        Ok(())
    }

    /// Notes that an entry has an outcome, and forgets a gap that is now filled.
    pub(super) fn fill_gap(&mut self, key: &PublicKey, sequence: u32) {
        if let Some(gap) = self.gaps.get_mut(key)
            && gap.missing.remove(&sequence)
            && gap.missing.is_empty()
        {
            self.gaps.remove(key);
        }
    }
}
