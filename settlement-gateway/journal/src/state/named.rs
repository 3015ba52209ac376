//! Checkpoint contents: an author's grant totals and listed entry outcomes.

use crate::state::{Author, EntryState, GrantState, ListedOutcome};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::cmp::Reverse;
use hundi_ledger::id::{Hash, Serial};
use hundi_ledger::limits::{CARRY_WINDOW, LIVE_SERIALS_MAX, NAMES_MAX};
use hundi_ledger::money::Amount;
use hundi_ledger::record::checkpoint::{LiveGrant, Name, tags};
use hundi_ledger::record::entry::Class;

impl Author {
    /// Returns the spending totals of active grants, for a checkpoint. A grant that the device has
    /// ended is reported as fully spent, so that payees accept nothing more under it.
    pub(crate) fn live(&self, entries: &BTreeMap<Hash, EntryState>) -> Vec<LiveGrant> {
        let alive = self.grants.values().filter(|grant| !grant.ended);
        // Payees refuse every grant before one that has spending, so the newest ended grant stands
        // in for older ones that do not fit.
        let last_ended = alive.clone().map(|it| it.grant.serial).rfind(|it| self.has_ended(*it));
        let mut alive: Vec<(u32, LiveGrant)> = alive
            .map(|it| {
                let (serial, has_ended) = (it.grant.serial, self.has_ended(it.grant.serial));
                let live = LiveGrant {
                    serial,
                    total: if has_ended { it.grant.limit } else { it.frontier_total },
                    settled: it.settled.add(self.identifiable(it, entries)).unwrap_or(it.settled),
                };
                let rank = if Some(serial) == last_ended { u32::MAX - 1 } else { it.grant.expiry };
                (if has_ended { rank } else { u32::MAX }, live)
            })
            .collect();
        // All spendable grants fit in a checkpoint, so this drops only those that can no longer be
        // spent.
        if alive.len() > LIVE_SERIALS_MAX {
            alive.sort_by_key(|(in_force_until, _)| Reverse(*in_force_until));
            alive.truncate(LIVE_SERIALS_MAX);
            alive.sort_by_key(|(_, live)| live.serial);
        }
        alive.into_iter().map(|(_, live)| live).collect()
    }

    /// Returns the part of a grant's missing amount that lies behind the frontier. A checkpoint
    /// cannot list the other lost entries. If it stated their amount, a bank that recovered it would
    /// keep that money from everybody, including their payees.
    fn identifiable(&self, grant: &GrantState, entries: &BTreeMap<Hash, EntryState>) -> Amount {
        // A double spender's total at the frontier does not bound what was settled.
        if grant.missing.is_zero() || self.proof.is_some() {
            return grant.missing;
        }
        let beyond = (Class::Money, self.undecided_from())..=(Class::Money, u32::MAX);
        let beyond = self.index.range(beyond).flat_map(|(_, ids)| ids);
        let beyond = beyond.filter_map(|id| entries.get(id));
        let own = beyond.filter(|it| it.claim.serial == grant.grant.serial);
        let behind = own.fold(grant.settled, |left, it| left.sub(it.paid).unwrap_or_default());
        grant.missing.min(grant.frontier_total.sub(behind).unwrap_or_default())
    }

    /// Returns the outcomes to list in a checkpoint, highest priority first: those beyond a gap in
    /// the log, then recent ones, then older payments and rejections whose grant has not ended.
    fn named(&self) -> impl Iterator<Item = (&(u32, Hash), &ListedOutcome)> {
        let at = |sequence| (sequence, Hash([0; 32]));
        let (recent, undecided) = (at(self.recent_from()), at(self.undecided_from()));
        let older = self.named.range(..recent).rev().filter(|(_, named)| self.stays_listed(named));
        self.named.range(undecided..).chain(self.named.range(recent..undecided)).chain(older)
    }

    pub(crate) fn names(&self, salt: &[u8; 16]) -> impl Iterator<Item = Name> {
        let tag = tags(*salt);
        self.named().take(NAMES_MAX).map(move |((sequence, id), named)| Name {
            sequence: *sequence,
            tag: tag(id),
            outcome: named.outcome,
        })
    }

    /// The number of outcomes to list, capped at `NAMES_MAX + 1` to bound the work for a malicious
    /// log.
    pub(crate) fn names_len(&self) -> usize {
        if self.unnamed.is_empty() {
            self.named().take(NAMES_MAX + 1).count()
        } else {
            NAMES_MAX + 1
        }
    }

    /// Whether a restore from backup may have lost settled or rejected entries of a grant that has
    /// not ended.
    pub(crate) fn lacks_entries(&self) -> bool {
        let mut grants = self.grants.values().filter(|it| it.grant.serial != Serial::ENROLMENT);
        grants.any(|it| !it.ended && it.grant.first_sequence < self.told_until)
    }

    /// Whether an honest author is throttled: relays will carry fewer than `CARRY_WINDOW` of its
    /// unsettled entries.
    pub(crate) fn is_held_back(&self) -> bool {
        let window = self.undecided_from().saturating_add(CARRY_WINDOW - 1);
        self.proof.is_none() && self.carry_to < window
    }

    /// If checkpoints are too full for another grant's payments, the time at which they will have
    /// room, Unix seconds.
    pub fn crowded_until(&self) -> Option<u32> {
        if !is_crowded(self.names_len()) {
            return None;
        }
        let recent = self.recent_from();
        let mut under: BTreeMap<(u32, Serial), usize> = BTreeMap::new();
        for ((sequence, _), named) in &self.named {
            let grant = self.grants.get(&named.serial).filter(|_| *sequence < recent);
            let until = grant.map_or(u32::MAX, |it| it.grant.claim_until);
            *under.entry((until, named.serial)).or_default() += 1;
        }
        let mut left = self.named.len();
        let mut ends = under.into_iter();
        let has_room = ends.find_map(|((until, _), count)| {
            left -= count;
            (!is_crowded(left)).then_some(until)
        });
        let unnamed = self.unnamed.iter().filter_map(|serial| self.grants.get(serial));
        has_room.max(unnamed.map(|it| it.grant.claim_until).max())
    }
}

/// Whether a checkpoint with `names` outcomes lacks room for `CARRY_WINDOW` more, the most
/// unsettled entries that relays carry.
pub(crate) fn is_crowded(names: usize) -> bool {
    names + CARRY_WINDOW as usize > NAMES_MAX
}
