//! Late entries: those that the bank had not decided when their grant lapsed.
//!
//! The payer still owes them, so they must reach the bank. They leave the core with their grant, as
//! in every release, and stay in the best-effort cache. The author's enrolment grant certifies them,
//! and the carry window bounds their number. A few stay while they are owed, because a gateway
//! reveals their final outcome only to whoever hands one in.

use super::author::Author;
use super::{Replica, Shelf};
use crate::id::Serial;
use crate::record::checkpoint::Outcome;
use crate::record::entry::{Class, Entry};
use crate::record::proof::Claim;
use crate::trust::Trust;

impl Author {
    /// Returns the cached entries whose grant has lapsed, and whose sequence number the bank has
    /// yet to reach.
    pub fn late(&self) -> impl Iterator<Item = &Claim> {
        let decided = self.checkpoint.as_ref().map_or(0, |held| held.undecided_from());
        self.cached.values().filter(move |it| self.lacks_grant(it) && it.sequence() >= decided)
    }

    /// Returns the cached entries that the bank has recorded as debts, and has yet to collect.
    pub fn owed(&self, trust: &Trust) -> impl Iterator<Item = &Claim> {
        self.cached.values().filter(|it| self.is_owed(trust, it))
    }

    /// Returns whether an entry is a debt. It is then contested, although the frontier has passed
    /// it and no double spend is known.
    pub(super) fn is_owed(&self, trust: &Trust, claim: &Claim) -> bool {
        self.checkpoint_in_effect(trust).filter(|_| self.proof.is_none()).is_some_and(|held| {
            claim.sequence() < held.undecided_from()
                && held.outcome(claim.sequence(), &claim.id) == Some(Outcome::Contested)
        })
    }

    pub(super) fn lacks_grant(&self, claim: &Claim) -> bool {
        !self.grants.contains_key(&claim.serial)
    }

    /// Returns whether an entry without its grant belongs in the cache: it is undecided, or
    /// conflicts with an entry that the bank has decided.
    pub(super) fn admits_late(&self, trust: &Trust, bank_time: u32, claim: &Claim) -> bool {
        let is_in_window = || self.admits_sequence(self.carry_to(trust), claim).is_ok();
        claim.kind.class() == Class::Money
            && self.lacks_grant(claim)
            && self.grant_in_effect(trust, bank_time, Serial::ENROLMENT).is_some()
            && match self.checkpoint_in_effect(trust) {
                Some(held) if held.outcome(claim.sequence(), &claim.id).is_some() => false,
                Some(held) if claim.sequence() < held.undecided_from() => held.contradicts(claim),
                _ => is_in_window(),
            }
    }
}

impl Replica {
    /// Returns whether the replica would cache a new entry as one whose grant has lapsed.
    pub fn accepts_late(&self, entry: &Entry, shelf: &dyn Shelf) -> bool {
        let (author, claim) = (entry.header().author, Claim::of(entry.header(), entry.id()));
        self.may_be_late(entry)
            && self.peek(&author, shelf).is_some_and(|known| {
                known.admits_late(&self.trust, self.bank_time(author.bank), &claim)
                    && known.displaced_by(&self.trust, &claim) != Some(claim.id)
            })
    }

    /// Returns whether an entry predates its bank's time. The grant of a newer one has not lapsed,
    /// but has yet to arrive. During a load, the bank's time is not known yet.
    pub(super) fn may_be_late(&self, entry: &Entry) -> bool {
        self.is_loading || entry.header().time < self.bank_time(entry.header().author.bank)
    }
}
