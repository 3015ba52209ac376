//! The last phase of a sync session: exchange of the best-effort cache (receipts, and entries that
//! are not fully replicated).
//!
//! Each side offers hashes of its cached records, and the peer requests those that it lacks. Later
//! sessions on the connection offer a record again, unless the peer is known to hold it or has had
//! a chance to examine it.

use super::have::Rank;
use super::message::Message;
use super::vector::Vector;
use super::{CACHE_OFFERED_MAX, CACHE_OFFERS_MAX, MESSAGES_PER_TURN_MAX, Out, Session, SyncError};
use crate::codec::List;
use crate::id::{AuthorId, Hash};
use crate::limits::PROVEN_VERIFICATIONS_PER_SESSION_MAX;
use crate::replica::range::Range;
use crate::replica::{Key, Replica, Shelf};
use crate::sort::OrderBy;
use crate::sorted::{SortedMap, SortedSet};
use alloc::collections::BTreeSet;
use alloc::vec::Vec;

/// Number of leading bits of an author's id hash that are sent to help the peer find the author,
/// when it is outside the range of authors being synced.
pub(super) const OUTSIDE_BITS: u8 = 16;

/// Number of cached records sent for one author before moving on to the next. It equals the number
/// of suspicious entries per author that a peer verifies in a session.
const ITEMS_PER_ROUND: u32 = PROVEN_VERIFICATIONS_PER_SESSION_MAX;

/// Keys of the cached records that this session has offered to the peer but not sent.
#[derive(Debug, Default)]
pub(super) struct Offers(SortedSet<Key>);

impl Offers {
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }
}

/// Number of authors in an offer beyond which those with late entries wait for the next session.
/// Each takes one of the turn's messages.
const LISTED_MAX: usize = MESSAGES_PER_TURN_MAX as usize * 3 / 4;

/// The authors that are compared individually in the last phase, whether or not the digests cover
/// them.
#[derive(Debug, Default)]
pub(super) struct Listings {
    ours: Vec<AuthorId>,
    /// The range and session tag of each author that the peer has listed.
    theirs: Vec<(Range, u64)>,
}

impl Listings {
    pub(super) fn note(&mut self, range: Range, vector: &Vector) {
        if range.bits() == OUTSIDE_BITS && self.theirs.len() < LISTED_MAX {
            self.theirs.push((range, vector.author));
        }
    }
}

impl Session {
    /// Ends the session, and returns the keys of the cached entries and receipts offered on this
    /// link so far. Pass them to the next session as [`super::Config::offered`].
    pub fn into_offered(self) -> BTreeSet<Key> {
        let mut offered = self.config.offered;
        while offered.len() > CACHE_OFFERED_MAX {
            offered.pop_first();
        }
        offered
    }

    /// Stops this session from offering cached entries and receipts, for a peer that receives them
    /// another way.
    pub fn offer_no_cache(&mut self) {
        self.offers.get_or_insert_default();
    }

    /// Makes this session offer the peer only the entries of `authors` and the records in `cached`,
    /// instead of the whole cache. `authors` may include authors that the session does not
    /// otherwise sync. Call it before the session's last phase, which offers the cache.
    pub fn offer_only(&mut self, authors: Vec<AuthorId>, cached: Vec<(Key, Hash)>) {
        self.chosen = Some((authors, cached));
    }

    /// Makes the session's last phase also compare the records of `authors`, so that each side gets
    /// what it lacks of them. Pass at most 128.
    pub fn list_authors(&mut self, authors: Vec<AuthorId>) {
        self.listings.ours = authors;
    }

    /// Returns the known authors that the peer has offered or listed individually.
    pub fn listed_by_peer(&self, replica: &Replica) -> Vec<AuthorId> {
        let found = self.listings.theirs.iter().filter_map(|(range, tag)| {
            replica.positioned_in(*range).find(|(_, id, _)| self.keys.author(id) == *tag)
        });
        found.map(|(_, id, _)| *id).collect()
    }

    /// Reports that the caller skipped an [`Out::SendItem`], for example to stay within a data
    /// budget. If the record is from the best-effort cache, it will be offered again.
    pub fn not_sent(&mut self, key: &Key) {
        self.config.offered.remove(key);
        self.forget_offer(key);
    }

    /// Stops tracking the offer of a cached record, so that the next session offers it to the peer
    /// again.
    fn forget_offer(&mut self, key: &Key) {
        if let Some(Offers(open)) = &mut self.offers {
            open.remove(key);
        }
    }

    /// Records that an offered cached record was sent, so that later sessions on this link do not
    /// offer it again.
    pub(super) fn mark_offer_sent(&mut self, key: &Key) {
        if let Some(Offers(open)) = &mut self.offers
            && open.remove(key)
        {
            self.config.offered.insert(*key);
        }
    }

    /// Records all pending offers as delivered when the session completes, because the peer already
    /// holds whatever it did not request.
    pub(super) fn complete_offers(&mut self) {
        if let Some(Offers(open)) = &mut self.offers {
            self.config.offered.extend(core::mem::take(open));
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
        let is_chosen = self.chosen.is_some();
        let (authors, fresh) = match self.chosen.take() {
            _ if self.terms.filter.is_some() => Default::default(),
            Some(chosen) => chosen,
            None => (Vec::new(), self.choose_cached(replica)),
        };
        self.offers = Some(Offers(fresh.iter().map(|(key, _)| *key).collect()));
        // A node that stores only some authors merely caches the other authors' entries, but its
        // peer may replicate them in full. Offer those entries by author and sequence number, as in
        // the main sync. Entries that conflict with the bank's settlement outcomes are still
        // offered by hash.
        let payers = fresh.iter().filter_map(|(key, _)| match key {
            Key::Entry(author, _) if !replica.is_proven(author) => Some(*author),
            _ => None,
        });
        let (mut listed, inside): (SortedSet<_>, SortedSet<_>) =
            payers.partition(|id| replica.is_outside(id));
        listed.extend(authors.into_iter().chain(core::mem::take(&mut self.listings.ours)));
        let mut in_vectors: SortedSet<Hash> = SortedSet::new();
        // Late entries are only offered by author, because the peer may lack the author's records.
        for id in inside {
            for claim in replica.peek(&id, shelf).iter().flat_map(|known| known.late()) {
                in_vectors.insert(claim.id);
                if !is_chosen && listed.len() < LISTED_MAX {
                    listed.insert(id);
                } else if !is_chosen && !listed.contains(&id) {
                    self.forget_offer(&Key::Entry(id, claim.id));
                }
            }
        }
        for id in listed.into_iter().filter(|id| !replica.is_proven(id)) {
            let range = Range::around(OUTSIDE_BITS, replica.positions().of(&id));
            self.queue_vector(range, self.keys.author(&id), Some(id));
            let carried = replica.peek(&id, shelf).map(|known| known.carried());
            in_vectors.extend(carried.into_iter().flatten().map(|claim| claim.id));
        }
        self.send_vectors(replica, shelf, outs);
        let fresh = fresh.iter().filter(|(_, id)| !in_vectors.contains(id));
        let tags: Vec<u64> = fresh.map(|(_, id)| self.keys.wide_tag(id)).collect();
        let message = |tags| Message::Cache(List::new(tags).unwrap_or_default());
        self.send_in_messages(tags, |_| 8, outs, message);
    }

    /// Selects up to `CACHE_OFFERS_MAX` cached records not yet offered on this link: this device's
    /// own first, then those after the last one offered. The first session starts at a
    /// pseudo-random offset, so that brief connections carry different records.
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
        others.order_by(|it| *it);
        let mut from = match offered.iter().rev().find(|key| !is_own(key)) {
            Some(last) => others.partition_point(|(key, _)| key <= last),
            None => (self.keys.start % (others.len() as u64).max(1)) as usize,
        };
        if from >= others.len() {
            from = 0;
            // The cache is too large to track: start over. The peer requests only what it lacks.
            if replica.cached_len() > CACHE_OFFERED_MAX {
                self.config.offered.clear();
            }
        }
        chosen.extend(others.into_iter().skip(from));
        chosen.truncate(CACHE_OFFERS_MAX);
        chosen
    }

    pub(super) fn handle_cache_offer(&mut self, offered: &[u64], replica: &Replica) {
        let offered_tags: SortedSet<u64> = offered.iter().copied().collect();
        let ids = replica.cached().map(|(_, id)| id).chain(replica.tombstones().copied());
        let tags = ids.map(|id| self.keys.wide_tag(&id));
        let held: SortedSet<u64> = tags.filter(|tag| offered_tags.contains(tag)).collect();
        self.ask_for_cached(offered.iter().filter(|tag| !held.contains(tag)));
    }

    pub(super) fn ask_for_cached<'a>(&mut self, tags: impl Iterator<Item = &'a u64>) {
        let room = CACHE_OFFERS_MAX.saturating_sub(self.cache_ask.len());
        self.cache_ask.extend(tags.take(room));
    }

    /// Queues the cached items that the peer requested, round-robin by author, so that an author
    /// that floods the cache cannot starve the others.
    pub(super) fn handle_cache_ask(
        &mut self,
        asked: &[u64],
        replica: &Replica,
        shelf: &dyn Shelf,
    ) -> Result<(), SyncError> {
        let asked: SortedSet<u64> = asked.iter().copied().collect();
        let asked_for = |(_, id): &(Key, Hash)| asked.contains(&self.keys.wide_tag(id));
        let mut entries: SortedMap<AuthorId, SortedSet<Hash>> = SortedMap::new();
        let mut receipts: SortedMap<AuthorId, u32> = SortedMap::new();
        let mut due = Vec::new();
        for (key, id) in replica.cached().filter(asked_for) {
            if let Key::Entry(author, _) = key {
                entries.entry(author).or_default().insert(id);
            } else if let Key::Receipt(signer, _) = key {
                let place = receipts.entry(signer).or_default();
                due.push((Rank::Cache, *place / ITEMS_PER_ROUND, key));
                *place += 1;
            }
        }
        self.charge_work(entries.len() as u64)?;
        for (author, asked) in entries {
            let Some(known) = replica.peek(&author, shelf) else { continue };
            // The peer verifies only a few conflicting entries per author and session. If this
            // author's double-spend proof was exchanged in this session, that quota is already used
            // up.
            let is_fresh = self.evidence_sent.contains(&Key::Proof(author));
            let by_use = known.cached_by_use().into_iter();
            let by_use = by_use.filter(|(_, claim)| asked.contains(&claim.id));
            for (place, (before, claim)) in (0..).zip(by_use) {
                let key = Key::Entry(author, claim.id);
                // The peer verifies only `ITEMS_PER_ROUND` contradictory entries per author. Beyond
                // those, send only entries that may precede the double spend, and offer them again
                // later.
                if place >= ITEMS_PER_ROUND || is_fresh {
                    self.forget_offer(&key);
                }
                if place >= ITEMS_PER_ROUND && (before > 0 || !replica.is_proven(&author)) {
                    continue;
                }
                due.push((Rank::Cache, place / ITEMS_PER_ROUND, key));
            }
        }
        self.queue_items(due);
        Ok(())
    }
}
