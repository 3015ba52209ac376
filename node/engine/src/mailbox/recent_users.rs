//! Recent users of a village hub. The hub requests their offline limits from their banks, and
//! persists the list to survive a power cut.

use crate::error::LoadError;
use crate::limit_counters::Cap;
use crate::limits::{LETTER_KEPT_S, VILLAGERS_MAX};
use crate::step::{Step, take_rows};
use alloc::vec::Vec;
use hundi_ledger::codec;
use hundi_ledger::id::AuthorId;
use hundi_ledger::sorted::SortedMap;

const PREFIX: &[u8] = b"villager/";
/// Minimum interval between updates of a user's stored last-visit time, in seconds.
const REFRESH_INTERVAL_S: u32 = 24 * 3600;

/// The time of each user's last recorded visit, in Unix seconds.
pub(super) struct RecentUsers(SortedMap<AuthorId, u32>);

impl RecentUsers {
    /// Removes the users' rows from `state` and decodes them.
    pub(super) fn take(state: &mut Vec<(Vec<u8>, Vec<u8>)>) -> Result<Self, LoadError> {
        take_rows(state, PREFIX).map(Self)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = AuthorId> + Clone {
        self.0.keys().copied()
    }

    pub(super) fn contains(&self, author: &AuthorId) -> bool {
        self.0.contains_key(author)
    }

    /// Records a visit. Evicts users who have been absent for two weeks and, if the list is full,
    /// the least recent one.
    pub(super) fn record_visit(&mut self, step: &mut Step<'_>, villager: AuthorId, now: u32) {
        if self.0.get(&villager).is_some_and(|last| last.abs_diff(now) < REFRESH_INTERVAL_S) {
            return;
        }
        self.0.remove(&villager);
        if self.0.len() >= VILLAGERS_MAX {
            step.limit_reached(Cap::BoxVillagers);
        }
        while let Some((oldest, last)) = self.0.iter().min_by_key(|(_, last)| **last)
            && (self.0.len() >= VILLAGERS_MAX || last.saturating_add(LETTER_KEPT_S) < now)
        {
            let oldest = *oldest;
            self.0.remove(&oldest);
            step.delete_state(state_key(&oldest));
        }
        self.0.insert(villager, now);
        step.put_state(state_key(&villager), &(villager, now));
    }
}

fn state_key(villager: &AuthorId) -> Vec<u8> {
    [PREFIX, &codec::encode(villager)].concat()
}
