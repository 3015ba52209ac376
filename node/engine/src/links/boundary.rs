//! Rules for which records a node exchanges with a neighbour, by village (a named group of nearby
//! nodes).
//!
//! Nodes of the same village sync the records of its members. Nodes of different villages exchange
//! only freezes, double-spend proofs, pending payments and the records of those who wait for a limit
//! (`neighbours.rs`), whose authors thereby join the other village. Two nodes without a village sync
//! everything.
//!
//! A responder that needs the initiator's village ignores the session's opening message and sends
//! its own village id. The initiator replies with its id and opens the session again.

use super::data_budget::payers;
use super::{Link, Links};
use crate::input::{LinkId, LinkKind};
use crate::limit_counters::Cap;
use crate::limits::FOREIGN_PAYERS_MAX;
use crate::message::Message;
use crate::output::Payload;
use crate::step::Step;
use alloc::vec::Vec;
use hundi_ledger::id::{AuthorId, Serial};
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::range::Range;
use hundi_ledger::replica::{Key, Replica};
use hundi_ledger::sorted::SortedSet;
use hundi_ledger::sync::{CACHE_OFFERS_MAX, Terms, VillageHint};

/// The village id of nodes without a village.
pub(super) const UNASSIGNED: [u8; 8] = [0; 8];

/// How a peer's village (local replication group) relates to this node's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Relation {
    /// Village membership does not restrict what this link exchanges.
    Open,
    /// The peer has not announced its village yet.
    Unknown,
    Same,
    Foreign,
}

/// The state of the exchange of village (local replication group) ids on one link.
#[derive(Debug, Default)]
pub(super) struct PeerVillage {
    /// Whether villages apply at the peer, which then expects [`Message::Village`].
    is_supported: bool,
    id: Option<[u8; 8]>,
    /// Whether this node's current village id has been sent to the peer.
    is_announced: bool,
    /// Keys of the records sent outside syncing since the last sync session ended, so that each is
    /// sent only once. They belong to authors that syncing does not cover.
    sent: SortedSet<Key>,
}

impl Links {
    pub(crate) fn has_village(&self) -> bool {
        self.village != UNASSIGNED
    }

    /// Returns whether this node uses gossip. Gateways, archive nodes and nodes in a village do
    /// not, because gossip would bypass their record filters.
    pub(crate) fn gossips(&self) -> bool {
        !self.filters() && !self.has_village()
    }

    /// Returns whether gossip reaches a link's peer, so that items need not be pushed.
    pub(super) fn is_gossiped(&self, link: &Link) -> bool {
        link.kind == LinkKind::Gossip && self.gossips() && self.relation(link) == Relation::Open
    }

    pub(crate) fn is_foreign(&self, id: LinkId) -> bool {
        self.links.get(&id).is_some_and(|link| self.relation(link) == Relation::Foreign)
    }

    fn has_boundary(&self, link: &Link) -> bool {
        matches!(link.kind, LinkKind::Mesh | LinkKind::Gossip)
            && !(self.filters() || link.is_uplink())
    }

    pub(super) fn relation(&self, link: &Link) -> Relation {
        match link.village.id.filter(|_| !self.filters()) {
            Some(id) if id != self.village => Relation::Foreign,
            _ if !self.has_village() || !self.has_boundary(link) => Relation::Open,
            Some(_) => Relation::Same,
            None if link.peer.is_none() => Relation::Unknown,
            None => Relation::Open,
        }
    }

    /// Moves this node to a village (a local replication group), and restarts the affected sync
    /// sessions.
    pub(crate) fn set_village(&mut self, step: &mut Step<'_>, village: Option<[u8; 8]>) {
        let village = village.unwrap_or(UNASSIGNED);
        if core::mem::replace(&mut self.village, village) == village {
            return;
        }
        let links = self.links.front.iter().filter(|(_, link)| self.has_boundary(link));
        for id in links.map(|(id, _)| *id).collect::<Vec<_>>() {
            let Some(link) = self.links.get_mut(&id) else { continue };
            link.end_session();
            (link.peer, link.next_sync_ms, link.village.is_announced) = (None, step.now_ms, false);
            self.announce_village(step, id);
        }
    }

    fn announce_village(&mut self, step: &mut Step<'_>, id: LinkId) {
        if let Some(Link { village, .. }) = self.links.get_mut(&id)
            && village.is_supported
            && !core::mem::replace(&mut village.is_announced, true)
        {
            self.send_message(step, id, &Message::Village(self.village));
        }
    }

    /// Asks the peer for its village (local replication group) id, if that is needed before
    /// syncing. Returns whether to ignore the peer's request to sync (`opening`), which the peer
    /// then repeats.
    pub(super) fn defers_opening(
        &mut self,
        step: &mut Step<'_>,
        id: LinkId,
        opening: &[u8],
    ) -> bool {
        let applies = self.links.get(&id).is_some_and(|link| self.has_boundary(link));
        let hint = VillageHint::of(opening);
        let matters = self.has_village() || hint == Some(VillageHint::Named);
        let Some(link) = self.links.get_mut(&id).filter(|_| applies) else { return false };
        link.village.is_supported |= hint.is_some();
        let defers = matters && link.village.is_supported && link.village.id.is_none();
        if defers {
            link.end_session();
            self.announce_village(step, id);
        }
        defers
    }

    /// Records the village that a peer announced. Returns false if villages do not apply to the
    /// link.
    pub(super) fn handle_village(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: LinkId,
        village: [u8; 8],
    ) -> bool {
        let applies = self.links.get(&id).is_some_and(|link| self.has_boundary(link));
        let Some(link) = self.links.get_mut(&id).filter(|_| applies) else { return false };
        link.end_session();
        // A village announcement restarts the sync session, which scans all replicated records, so
        // charge one scan to the peer's rate limit.
        link.scan_budget.spend(replica.core_len() as u64);
        (link.village.is_supported, link.village.id) = (true, Some(village));
        self.announce_village(step, id);
        true
    }

    pub(super) fn apply_boundary(&self, replica: &Replica, link: &Link, terms: &mut Terms) {
        let hint = if self.has_village() { VillageHint::Named } else { VillageHint::Unassigned };
        terms.village = self.has_boundary(link).then_some(hint);
        match self.relation(link) {
            Relation::Same => terms.members_only = true,
            Relation::Foreign => terms.scope = replica.range_of(self.own.as_ref()),
            Relation::Open | Relation::Unknown => {}
        }
    }

    /// Returns whether a new item may be pushed on a link, given whether the peer is in the same
    /// village (local replication group).
    pub(super) fn may_cross(
        &self,
        replica: &Replica,
        link: &Link,
        key: &Key,
        is_own: bool,
    ) -> bool {
        match (self.relation(link), key) {
            (Relation::Open | Relation::Same, _) | (_, Key::Certificate(..) | Key::Bulletin(_)) => {
                true
            }
            (_, Key::Freeze(author) | Key::Proof(author)) => replica.alert(author).next().is_some(),
            (_, Key::Entry(..) | Key::Receipt(..)) => is_own,
            (_, Key::Grant(author, _) | Key::Checkpoint(author)) => link.proven == Some(*author),
        }
    }

    /// Selects what a sync session offers to a node of another village (replication group): this
    /// device's and its village's pending payments with their receipts, and the peer's own records.
    pub(super) fn choose_for_foreign(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: LinkId,
        own: &SortedSet<Key>,
    ) {
        let listed = self.next_listed(replica, id);
        let Some(link) = self.links.get_mut(&id) else { return };
        let payers = payers(own);
        let undecided = replica.undecided().map(|(author, state)| (*author, state));
        let mut undecided = undecided.filter(|(author, _)| payers.contains(author));
        let chosen: Vec<_> = undecided.by_ref().take(FOREIGN_PAYERS_MAX).collect();
        if undecided.next().is_some() {
            step.limit_reached(Cap::ForeignPayers);
        }
        // Include the peer's own records only if this village already replicates them. Otherwise
        // every visitor's records would end up replicated throughout the village.
        let peer = link.proven.filter(|peer| replica.is_member(peer));
        let authors = chosen.iter().map(|(author, _)| *author).chain(peer).collect();
        // Receipts do not show their payment, so all the neighbours' go along.
        let has_payments = replica.undecided().any(|(payer, _)| listed.contains(payer));
        let is_local = |key: &Key| match key {
            Key::Receipt(signer, _) => has_payments && self.neighbours.is_local(signer),
            _ => key.author().is_some_and(|payer| listed.contains(&payer)),
        };
        let fresh = || replica.cached().filter(|(key, _)| !link.offered.contains(key));
        let others = fresh().filter(|(key, _)| !own.contains(key) && is_local(key));
        let cached = fresh().filter(|(key, _)| own.contains(key)).chain(others);
        let cached = cached.take(CACHE_OFFERS_MAX).collect();
        if let Some(session) = &mut link.session {
            session.offer_only(authors, cached);
            session.list_authors(listed);
        }
        link.carrying.chosen = Some(chosen);
    }

    /// Cleans up after a sync session. If the peer is from another village (local replication
    /// group), returns the id ranges of the payers whose pending payments it now holds too.
    pub(super) fn finish_crossing(
        &mut self,
        now: u32,
        replica: &Replica,
        id: LinkId,
    ) -> Vec<Range> {
        let (is_foreign, has_village) = (self.is_foreign(id), self.has_village());
        let Some(link) = self.links.get_mut(&id) else { return Vec::new() };
        link.village.sent.clear();
        // Remember the peer as a nearby device only if it is from this village. This node fetches
        // nearby devices' grants from the bank, which would keep a visitor's records replicated
        // here.
        if let Some(peer) = link.proven.filter(|_| has_village && !is_foreign && !link.is_box()) {
            self.neighbours.record_contact(now, peer);
        }
        let Some(chosen) = link.carrying.chosen.take_if(|_| is_foreign) else { return Vec::new() };
        let unchanged = replica.undecided().filter(|(it, state)| chosen.contains(&(**it, *state)));
        unchanged.map(|(author, _)| replica.range_of(Some(author))).collect()
    }

    /// Sends the grant that certifies a receipt's signer, if sync sessions on this link do not
    /// cover that signer.
    pub(super) fn introduce_signer(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: LinkId,
        signer: AuthorId,
    ) {
        let is_needed = match self.links.get(&id).map(|link| self.relation(link)) {
            None | Some(Relation::Open) => false,
            Some(Relation::Same) => !replica.is_member(&signer),
            Some(Relation::Unknown | Relation::Foreign) => true,
        };
        if is_needed {
            self.send_once(step, id, Key::Grant(signer, Serial::ENROLMENT));
        }
    }

    /// Replies to a peer that sent an outdated entry: one whose author has no spending grant or
    /// pending entry on this node. Sends the bank's signed outcomes and any double-spend proof for
    /// that author, so that the peer stops replicating the entry too.
    pub(crate) fn answer_guest_entry(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: LinkId,
        item: &[u8],
    ) {
        if self.links.get(&id).is_some_and(|link| self.relation(link) == Relation::Same)
            && let Ok(Item::Entry(entry)) = Item::decode(&self.network, item)
            && let author = entry.header().author
            && replica.is_certified(&author)
            && !replica.is_member(&author)
        {
            self.send_once(step, id, Key::Checkpoint(author));
            self.send_once(step, id, Key::Proof(author));
        }
    }

    fn send_once(&mut self, step: &mut Step<'_>, id: LinkId, key: Key) {
        if self.links.get_mut(&id).is_some_and(|link| link.village.sent.insert(key)) {
            step.send(id, Payload::Item(key));
        }
    }
}
