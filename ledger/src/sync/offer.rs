//! Exchange of cached items, the last phase of a sync session.
//!
//! An item counts as offered on a link only once the peer holds it or has had a chance to examine
//! it. All other items are offered again.

use super::have::Rank;
use super::message::Message;
use super::{CACHE_OFFERED_MAX, CACHE_OFFERS_MAX, Out, Session, SyncError};
use crate::codec::List;
use crate::id::{AuthorId, Hash};
use crate::limits::PROVEN_VERIFICATIONS_PER_SESSION_MAX;
use crate::replica::range::Range;
use crate::replica::{Key, Replica, Shelf};
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

/// Bits of the range in which the other side looks for an author outside this side's scope.
pub(super) const OUTSIDE_BITS: u8 = 16;

/// Cached items of one author that go before some of the next: as many as a peer looks at whatever
/// they are.
const ROUND: u32 = PROVEN_VERIFICATIONS_PER_SESSION_MAX;

/// What this session has offered and not sent.
#[derive(Debug, Default)]
pub(super) struct Offers(BTreeSet<Key>);

impl Offers {
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }
}

impl Session {
    /// The cached items offered on this link so far, to be given to its next session.
    pub fn into_offered(self) -> BTreeSet<Key> {
        let mut offered = self.config.offered;
        while offered.len() > CACHE_OFFERED_MAX {
            offered.pop_first();
        }
        offered
    }

    /// Offers nothing of the cache in this session, to a peer that gets its part of it in another way.
    pub fn offer_no_cache(&mut self) {
        self.offers.get_or_insert_default();
    }

    /// Replaces this session's offer of the cache: it offers the entries of `authors` by their
    /// vectors, wherever they lie, and the items in `cached`. Call it before the core is reconciled.
    pub fn offer_only(&mut self, authors: Vec<AuthorId>, cached: Vec<(Key, Hash)>) {
        self.chosen = Some((authors, cached));
    }

    /// The driver has not sent an item that the session told it to send, because it keeps to a
    /// budget: a cached one is offered again.
    pub fn not_sent(&mut self, key: &Key) {
        self.config.offered.remove(key);
        self.not_given(key);
    }

    /// Whatever becomes of it, an item does not count as offered by this session.
    fn not_given(&mut self, key: &Key) {
        if let Some(Offers(open)) = &mut self.offers {
            open.remove(key);
        }
    }

    /// An item is sent: if the session has offered it, that is done with.
    pub(super) fn given(&mut self, key: &Key) {
        if let Some(Offers(open)) = &mut self.offers
            && open.remove(key)
        {
            self.config.offered.insert(*key);
        }
    }

    /// The session has ended well: the other side holds what it has not asked for.
    pub(super) fn offers_answered(&mut self) {
        if let Some(Offers(open)) = &mut self.offers {
            self.config.offered.append(open);
        }
    }

    pub(super) fn offer_cache(
        &mut self,
        replica: &Replica,
        shelf: &dyn Shelf,
        outs: &mut Vec<Out>,
    ) {
        if self.offers.is_some() {
            return;
        }
        let (authors, fresh) = match self.chosen.take() {
            _ if self.filter().is_some() => Default::default(),
            Some(chosen) => chosen,
            None => (Vec::new(), self.choose_cached(replica)),
        };
        self.offers = Some(Offers(fresh.iter().map(|(key, _)| *key).collect()));
        // Entries of authors outside the scope are nobody's cache elsewhere: their vectors tell, but for
        // those that dispute a checkpoint.
        let outside = fresh.iter().filter_map(|(key, _)| match key {
            Key::Entry(author, _) => Some(*author),
            _ => None,
        });
        let outside = outside.filter(|id| replica.is_outside(id)).chain(authors);
        let mut told: BTreeSet<Hash> = BTreeSet::new();
        for id in outside.filter(|id| !replica.is_proven(id)).collect::<BTreeSet<AuthorId>>() {
            let range = Range::around(OUTSIDE_BITS, replica.positions().of(&id));
            self.ask(range, self.keys.author(&id), Some(id));
            let carried = replica.peek(&id, shelf).map(|known| known.carried());
            told.extend(carried.into_iter().flatten().map(|claim| claim.id));
        }
        self.speak_vectors(replica, shelf, outs);
        let fresh = fresh.iter().filter(|(_, id)| !told.contains(id));
        let tags: Vec<u64> = fresh.map(|(_, id)| self.keys.wide_tag(id)).collect();
        let message = |tags| Message::Cache(List::new(tags).unwrap_or_default());
        self.in_messages(tags, |_| 8, outs, message);
    }

    /// The cached items that have not been offered on this link, or as many as one session offers:
    /// own ones first, then on from the last one offered. The first time it begins somewhere, so that
    /// of many short contacts each carries something else.
    fn choose_cached(&mut self, replica: &Replica) -> Vec<(Key, Hash)> {
        let offered = &self.config.offered;
        let fresh = replica.cached().filter(|(key, _)| !offered.contains(key));
        let fresh: Vec<(Key, Hash)> = fresh.collect();
        if fresh.len() <= CACHE_OFFERS_MAX {
            return fresh;
        }
        let own = &self.config.own;
        let is_own = |key: &Key| key.author().is_some_and(|author| own.contains(&author));
        let (mut chosen, mut others): (Vec<_>, Vec<_>) =
            fresh.into_iter().partition(|(key, _)| is_own(key));
        others.sort_unstable();
        let mut from = match offered.iter().rev().find(|key| !is_own(key)) {
            Some(last) => others.partition_point(|(key, _)| key <= last),
            None => (self.keys.start % (others.len() as u64).max(1)) as usize,
        };
        if from >= others.len() {
            from = 0;
            // More than can be remembered: all over again, for the other side asks for what it lacks.
            if replica.cached_len() > CACHE_OFFERED_MAX {
                self.config.offered.clear();
            }
        }
        chosen.extend(others.into_iter().skip(from));
        chosen.truncate(CACHE_OFFERS_MAX);
        chosen
    }

    pub(super) fn take_cache(&mut self, offered: &[u64], replica: &Replica) {
        let told: BTreeSet<u64> = offered.iter().copied().collect();
        let ids = replica.cached().map(|(_, id)| id).chain(replica.tombstones().copied());
        let tags = ids.map(|id| self.keys.wide_tag(&id));
        let held: BTreeSet<u64> = tags.filter(|tag| told.contains(tag)).collect();
        self.ask_for_cached(offered.iter().filter(|tag| !held.contains(tag)));
    }

    pub(super) fn ask_for_cached<'a>(&mut self, tags: impl Iterator<Item = &'a u64>) {
        let room = CACHE_OFFERS_MAX.saturating_sub(self.cache_ask.len());
        self.cache_ask.extend(tags.take(room));
    }

    /// What is asked for is due: some of every author, then some more, so that nobody who fills caches
    /// stands before all others.
    pub(super) fn give_cache(
        &mut self,
        asked: &[u64],
        replica: &Replica,
        shelf: &dyn Shelf,
    ) -> Result<(), SyncError> {
        let asked: BTreeSet<u64> = asked.iter().copied().collect();
        let asked_for = |(_, id): &(Key, Hash)| asked.contains(&self.keys.wide_tag(id));
        let mut entries: BTreeMap<AuthorId, BTreeSet<Hash>> = BTreeMap::new();
        let mut receipts: BTreeMap<AuthorId, u32> = BTreeMap::new();
        let mut due = Vec::new();
        for (key, id) in replica.cached().filter(asked_for) {
            if let Key::Entry(author, _) = key {
                entries.entry(author).or_default().insert(id);
            } else if let Key::Receipt(signer, _) = key {
                let place = receipts.entry(signer).or_default();
                due.push((Rank::Cache, *place / ROUND, key));
                *place += 1;
            }
        }
        self.look(entries.len() as u64)?;
        for (author, asked) in entries {
            let Some(known) = replica.peek(&author, shelf) else { continue };
            // What showed the contradiction in this session was among the few that were looked at.
            let is_fresh = self.evidence_sent.contains(&Key::Proof(author));
            let by_use = known.cached_by_use().into_iter();
            let by_use = by_use.filter(|(_, claim)| asked.contains(&claim.id));
            for (place, (before, claim)) in (0..).zip(by_use) {
                let key = Key::Entry(author, claim.id);
                // The other side looks at so many that contradict something. More go only as far as
                // they may contradict nothing, and are offered again if they are not held then.
                if place >= ROUND || is_fresh {
                    self.not_given(&key);
                }
                if place >= ROUND && (before > 0 || !replica.is_proven(&author)) {
                    continue;
                }
                due.push((Rank::Cache, place / ROUND, key));
            }
        }
        self.add_due(due);
        Ok(())
    }
}
