//! The people for whom this device fetches grants, or asks others to. The list survives a restart.
//!
//! A phone whose grants have all lapsed can sign no request, and its village no longer syncs its
//! records. A device that was cut off therefore remembers the village's members, and lists those
//! without a limit to its peers. Whoever reaches the bank next asks for their grants (`uplink.rs`),
//! and hands these over when they are listed again.

use super::Links;
use super::boundary::Relation;
use crate::error::LoadError;
use crate::input::{LinkId, LinkKind};
use crate::limits::{ABSENT_KEPT_S, LISTED_AUTHORS_MAX, NEIGHBOURS_MAX, OUTAGE_S};
use crate::step::{Step, take_rows};
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::codec;
use hundi_ledger::id::{AuthorId, Serial};
use hundi_ledger::replica::{Replica, Shelf};
use hundi_ledger::sorted::{SortedMap, SortedSet};

/// Key prefix of the state rows. After a downgrade, earlier releases delete them as damaged author
/// summaries.
pub(crate) const NEIGHBOUR_PREFIX: &[u8] = b"author/neighbour/";
/// Minimum interval between updates of a row's time, in seconds.
const REFRESH_S: u32 = 24 * 3600;

/// A neighbour that was neither met nor cut off with this device is one that a peer has listed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
struct Neighbour {
    /// When it was last met, listed or cut off, in Unix seconds.
    at: u32,
    /// Whether it has authenticated to this device. Others are dropped once they have a limit.
    is_met: bool,
    /// Whether it was cut off with this device, and has had no limit since.
    is_cut_off: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Neighbours {
    all: SortedMap<AuthorId, Neighbour>,
    unsaved: SortedSet<AuthorId>,
    /// When each author's grants were last requested on mobile data, in Unix seconds.
    pub(super) asked: SortedMap<AuthorId, u32>,
    /// Payers whose entries came from another village. They are not passed on to a third.
    imported: SortedSet<AuthorId>,
}

impl Neighbours {
    /// Removes the neighbours' rows from `state` and decodes them.
    pub(crate) fn take(state: &mut Vec<(Vec<u8>, Vec<u8>)>) -> Result<Self, LoadError> {
        Ok(Self { all: take_rows(state, NEIGHBOUR_PREFIX)?, ..Self::default() })
    }

    pub(super) fn authors(&self) -> impl Iterator<Item = AuthorId> {
        self.all.keys().copied()
    }

    /// Returns the authors that were cut off with this device, and have had no limit since.
    pub(crate) fn cut_off(&self) -> impl Iterator<Item = AuthorId> {
        self.all.iter().filter(|(_, it)| it.is_cut_off).map(|(author, _)| *author)
    }

    pub(super) fn is_local(&self, author: &AuthorId) -> bool {
        self.all.get(author).is_some_and(|it| it.is_met || it.is_cut_off)
    }

    /// Records an authenticated peer. If the list is full, it replaces the least useful neighbour.
    pub(super) fn record_contact(&mut self, now: u32, author: AuthorId) {
        if !self.has_room(&author)
            && let Some((&least, _)) = self.all.iter().min_by_key(|(_, it)| (it.is_met, it.at))
        {
            self.all.remove(&least);
            self.unsaved.insert(least);
        }
        self.record(now, author, |it| it.is_met = true);
    }

    fn has_room(&self, author: &AuthorId) -> bool {
        self.all.len() < NEIGHBOURS_MAX || self.all.contains_key(author)
    }

    fn record(&mut self, now: u32, author: AuthorId, change: impl FnOnce(&mut Neighbour)) {
        let mut new = self.all.get(&author).copied().unwrap_or_default();
        change(&mut new);
        if new.at.abs_diff(now) >= REFRESH_S {
            new.at = now;
        }
        if self.has_room(&author) && self.all.insert(author, new) != Some(new) {
            self.unsaved.insert(author);
        }
    }

    /// Drops the neighbours that are long absent, or that only needed a limit and have one now.
    fn prune(&mut self, step: &Step<'_>, replica: &Replica) {
        let now = step.now();
        self.all.retain(|author, it| {
            let is_served =
                (it.is_cut_off || !it.is_met) && !lacks_limit(replica, step, author, now);
            let is_absent = it.at.saturating_add(ABSENT_KEPT_S) < now;
            if is_served || is_absent {
                it.is_cut_off = false;
                self.unsaved.insert(*author);
            }
            !is_absent && (it.is_met || !is_served)
        });
    }

    pub(super) fn save(&mut self, step: &mut Step<'_>) {
        for author in core::mem::take(&mut self.unsaved) {
            let row = self.all.get(&author).map(|it| codec::encode(&(author, it)));
            step.write_row([NEIGHBOUR_PREFIX, &author.to_bytes()].concat(), row);
        }
    }

    /// Saves early if peers that never finish a session have changed many rows.
    pub(super) fn save_if_many(&mut self, step: &mut Step<'_>) {
        if self.unsaved.len() >= NEIGHBOURS_MAX {
            self.save(step);
        }
    }
}

/// The authors that this device has asked a link's peer to carry for.
#[derive(Debug, Default)]
pub(super) struct Listed {
    /// The last author of the previous page.
    after: Option<AuthorId>,
    /// The value of `after` once the running session has finished, or `None` on the last page.
    next: Option<AuthorId>,
    /// Whether the running session lists anybody.
    is_active: bool,
    /// Whether the whole list has been sent once.
    is_complete: bool,
}

impl Links {
    /// Remembers the village's members if their bank's last known time is long before `time`. Call
    /// it before a newer time is applied, which may end their membership.
    pub(crate) fn note_outage(&mut self, step: &mut Step<'_>, replica: &Replica, time: u32) {
        let is_stale = |bank| {
            let known = replica.bank_time(bank);
            known > 0 && known.saturating_add(OUTAGE_S) < time
        };
        let mut banks = replica.trust().network().definition().banks.iter().map(|it| it.number);
        let is_cut_off = self.own.map_or_else(|| banks.any(is_stale), |own| is_stale(own.bank));
        if self.filters() || !is_cut_off {
            return;
        }
        let (now, neighbours) = (time.max(step.now()), &mut self.neighbours);
        for author in neighbours.authors().collect::<Vec<_>>() {
            neighbours.record(now, author, |_| {});
        }
        for author in replica.authors().filter(|it| replica.is_member(it)) {
            let is_noted = neighbours.all.get(author).is_some_and(|it| it.is_cut_off);
            if !is_noted && neighbours.has_room(author) && lacks_limit(replica, step, author, now) {
                neighbours.record(now, *author, |it| it.is_cut_off = true);
            }
        }
        neighbours.save(step);
    }

    /// Records that a new entry of `payer` has arrived on a link.
    pub(crate) fn note_entry(&mut self, id: LinkId, payer: AuthorId) {
        let is_carried = self.is_foreign(id) && !self.neighbours.is_local(&payer);
        if is_carried && self.neighbours.imported.len() < NEIGHBOURS_MAX {
            self.neighbours.imported.insert(payer);
        } else {
            self.neighbours.imported.remove(&payer);
        }
    }

    /// Returns the next page of authors to list to a nearby peer: those without a limit since an
    /// outage and, for a visitor from another village, the payers with undecided entries and the
    /// neighbours without a grant.
    pub(super) fn next_listed(&mut self, replica: &Replica, id: LinkId) -> Vec<AuthorId> {
        let Some(link) = self.links.get(&id).filter(|_| !self.filters()) else { return Vec::new() };
        let is_nearby = matches!(link.kind, LinkKind::Mesh | LinkKind::Gossip)
            && !(link.is_scoped_to_self() || replica.is_scoped());
        let mut authors = SortedSet::new();
        match self.relation(link) {
            // Digests do not cover these authors, so every session asks a visitor for news.
            Relation::Foreign if is_nearby && self.has_village() => {
                let payers = replica.undecided().map(|(author, _)| *author);
                authors.extend(payers.filter(|it| !self.neighbours.imported.contains(it)));
                // Their grants may have lapsed before they were met.
                let met = self.neighbours.authors().filter(|it| self.neighbours.is_local(it));
                authors.extend(met.chain(self.own).filter(|it| !replica.is_member(it)));
                authors.extend(self.neighbours.cut_off());
            }
            Relation::Same | Relation::Open if is_nearby && !link.listed.is_complete => {
                authors.extend(self.neighbours.cut_off());
            }
            _ => {}
        }
        let Some(link) = self.links.get_mut(&id) else { return Vec::new() };
        let after = link.listed.after;
        let mut rest = authors.into_iter().filter(|it| Some(*it) > after && replica.knows(it));
        let page: Vec<AuthorId> = rest.by_ref().take(LISTED_AUTHORS_MAX).collect();
        link.listed.next = rest.next().and(page.last().copied());
        link.listed.is_active = !page.is_empty();
        page
    }

    /// Takes note of the authors that a peer has listed in the session that is ending. Returns
    /// whether this device has more to list for the first time.
    pub(super) fn finish_listing(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: LinkId,
    ) -> bool {
        let is_gateway = self.filters();
        let Some(link) = self.links.get_mut(&id).filter(|_| !is_gateway) else { return false };
        link.listed.after = link.listed.next.take();
        link.listed.is_complete |= link.listed.is_active && link.listed.after.is_none();
        let has_more = link.listed.is_active && !link.listed.is_complete;
        let is_first = link.in_sync.is_none();
        let peer = link.proven.filter(|_| is_first);
        let listed = link.session.as_ref().map(|it| it.listed_by_peer(replica)).unwrap_or_default();
        let (now, neighbours) = (step.now(), &mut self.neighbours);
        if !neighbours.imported.is_empty() {
            let payers = replica.undecided().map(|(author, _)| *author);
            neighbours.imported = payers.filter(|it| neighbours.imported.contains(it)).collect();
        }
        for author in listed.iter().filter(|it| lacks_limit(replica, step, it, now)) {
            if !neighbours.all.contains_key(author) {
                neighbours.record(now, *author, |_| {});
            }
        }
        if is_first || link.busy {
            neighbours.prune(step, replica);
        }
        neighbours.save(step);
        // Ask again for a peer that has come back without a limit, because asking renews it.
        if let Some(peer) = peer.filter(|it| lacks_limit(replica, step, it, now)) {
            self.links.front.values_mut().for_each(|it| _ = it.carrying.watched.remove(&peer));
        }
        has_more
    }
}

/// Returns whether an author could pay but for a spending grant that is valid at `now`.
pub(crate) fn lacks_limit(
    replica: &Replica,
    shelf: &dyn Shelf,
    author: &AuthorId,
    now: u32,
) -> bool {
    let now = now.max(replica.bank_time(author.bank));
    let has_limit = replica.is_member(author)
        && replica.peek(author, shelf).is_some_and(|known| {
            known.grants().any(|it| it.serial != Serial::ENROLMENT && now <= it.expiry)
        });
    !(has_limit || replica.is_frozen(author) || replica.is_proven(author))
}
