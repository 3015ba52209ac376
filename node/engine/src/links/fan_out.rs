//! Fan-out limiting for gateways with many connected phones.
//!
//! The phones that most recently connected or delivered new items are pushed every new item, like
//! any link (`front`). The rest are *low-priority* links (`crowd`): they stay connected and
//! continue their sync sessions, but are pushed only items that concern them. Their bank notifies
//! them of incoming payments. A phone that syncs only its own records needs nothing else, and
//! becomes low-priority after its first session. The cost of a payment is therefore independent of
//! the number of phones.

use super::{Link, Links};
use crate::input::{LinkId, LinkKind};
use crate::limit_counters::Cap;
use crate::limits::CROWD_STRANGERS_MAX;
use crate::output::{CloseReason, Output};
use crate::step::Step;
use alloc::vec::Vec;
use hundi_ledger::id::AuthorId;
use hundi_ledger::replica::{Key, Replica};
use hundi_ledger::sorted::{SortedMap, SortedSet};

/// All open links. Those in `front` are pushed every new item, and the low-priority ones in `crowd`
/// only the items that concern them.
#[derive(Default)]
pub(super) struct LinkTable {
    /// The links that are pushed every new item. Only a gateway has any others.
    pub(super) front: SortedMap<LinkId, Link>,
    crowd: SortedMap<LinkId, Link>,
    /// Index of the low-priority links (`crowd`) by the peer's authenticated key.
    keys: SortedSet<(AuthorId, LinkId)>,
    /// The low-priority links to evict first: those whose peer has no bank-certified key, or has
    /// opened a newer link.
    strangers: SortedSet<LinkId>,
    /// Index of links by the authors that they subscribe to.
    pub(super) followers: SortedSet<(AuthorId, LinkId)>,
}

impl LinkTable {
    pub(super) fn len(&self) -> usize {
        self.front.len() + self.crowd.len()
    }

    pub(super) fn get(&self, id: &LinkId) -> Option<&Link> {
        self.front.get(id).or_else(|| self.crowd.get(id))
    }

    pub(super) fn get_mut(&mut self, id: &LinkId) -> Option<&mut Link> {
        self.front.get_mut(id).or_else(|| self.crowd.get_mut(id))
    }

    pub(super) fn all(&self) -> impl Iterator<Item = (&LinkId, &Link)> {
        self.front.iter().chain(&self.crowd)
    }

    pub(super) fn remove(&mut self, id: &LinkId) -> Option<Link> {
        let link = self.front.remove(id).or_else(|| self.crowd.remove(id))?;
        self.strangers.remove(id);
        if let Some(author) = link.proven {
            self.keys.remove(&(author, *id));
        }
        Some(link)
    }

    /// Removes a link and its subscriptions.
    pub(super) fn close(&mut self, id: &LinkId) {
        for author in self.remove(id).iter().flat_map(|link| link.follows.keys()) {
            self.followers.remove(&(*author, *id));
        }
    }

    /// Returns the links that are authenticated as `author`.
    pub(super) fn proved_by(&self, author: AuthorId) -> Vec<LinkId> {
        let front = self.front.iter().filter(|(_, link)| link.proven == Some(author));
        front.map(|(id, _)| *id).chain(self.crowd_links(author)).collect()
    }

    /// Returns the low-priority links, which are not pushed every item, that must still be sent the
    /// item `key` because it concerns them.
    pub(super) fn concerned(&self, key: &Key) -> Vec<LinkId> {
        match key {
            Key::Certificate(..) | Key::Bulletin(_) | Key::Freeze(_) | Key::Proof(_) => {
                self.crowd.keys().copied().collect()
            }
            Key::Grant(author, _) | Key::Checkpoint(author) => {
                let following = self.following(*author);
                self.crowd_links(*author)
                    .chain(following.filter(|id| self.crowd.contains_key(id)))
                    .collect()
            }
            Key::Receipt(..) | Key::Entry(..) => Vec::new(),
        }
    }

    /// Returns the links that subscribe to `author`.
    pub(super) fn following(&self, author: AuthorId) -> impl Iterator<Item = LinkId> {
        links_of(&self.followers, author)
    }

    fn crowd_links(&self, author: AuthorId) -> impl Iterator<Item = LinkId> {
        links_of(&self.keys, author)
    }
}

fn links_of(
    index: &SortedSet<(AuthorId, LinkId)>,
    author: AuthorId,
) -> impl Iterator<Item = LinkId> {
    index.range((author, LinkId(0))..=(author, LinkId(u64::MAX))).map(|(_, id)| *id)
}

impl Links {
    /// Frees a link slot by making the longest-idle phone low-priority, so that it is pushed only
    /// the items that concern it. This may close another low-priority link. Returns false if no
    /// phone can be moved.
    pub(super) fn demote_least_useful(&mut self, step: &mut Step<'_>, replica: &Replica) -> bool {
        let phones = self.links.front.iter().filter(|(_, link)| link.kind == LinkKind::Bank);
        let last = phones.min_by_key(|(_, link)| link.last_useful).map(|(id, _)| *id);
        last.is_some_and(|id| self.crowd_max > 0 && self.join_crowd(step, replica, id))
    }

    /// Returns whether the peer is a customer's phone that syncs only its own records.
    pub(super) fn is_passive(&self, replica: &Replica, id: LinkId) -> bool {
        let is_scoped = |link: &Link| {
            link.kind == LinkKind::Bank && link.peer.is_some_and(|peer| peer.is_scoped)
        };
        self.links.get(&id).is_some_and(is_scoped)
            && self.is_filtered(replica, id)
            && self.honest_peer(replica, id).is_some()
    }

    /// Makes a phone's link low-priority (pushed only the items that concern it), if the phone
    /// syncs only its own records and there is room.
    pub(super) fn demote_if_passive(&mut self, step: &mut Step<'_>, replica: &Replica, id: LinkId) {
        if self.links.front.contains_key(&id)
            && self.links.crowd.len() < self.crowd_max
            && self.is_passive(replica, id)
        {
            self.join_crowd(step, replica, id);
        }
    }

    fn join_crowd(&mut self, step: &mut Step<'_>, replica: &Replica, id: LinkId) -> bool {
        let is_stranger = self.honest_peer(replica, id).is_none();
        let served = &mut self.links;
        let Some(mut link) = served.front.remove(&id) else { return false };
        link.offered.clear();
        served.strangers.extend(is_stranger.then_some(id));
        if let Some(author) = link.proven {
            let before: Vec<LinkId> = served.crowd_links(author).collect();
            served.strangers.extend(before);
            served.keys.insert((author, id));
        }
        served.crowd.insert(id, link);
        self.trim_crowd(step, replica);
        true
    }

    /// Closes low-priority phone links until their number is within the limits.
    fn trim_crowd(&mut self, step: &mut Step<'_>, replica: &Replica) {
        while self.links.crowd.len() > self.crowd_max
            || self.links.strangers.len() > CROWD_STRANGERS_MAX
        {
            let stranger = self.links.strangers.pop_first();
            // Keep a link that was marked for eviction if its peer has since been certified, or has
            // closed its duplicate link.
            let is_only = |author| self.links.crowd_links(author).nth(1).is_none();
            if stranger.is_some_and(|id| self.honest_peer(replica, id).is_some_and(is_only)) {
                continue;
            }
            let Some(gone) = stranger.or_else(|| self.links.crowd.keys().next().copied()) else {
                return;
            };
            self.links.close(&gone);
            step.limit_reached(Cap::Crowd);
            step.emit(Output::CloseLink { link: gone, reason: CloseReason::TooManyLinks });
        }
    }

    /// Reinserts a removed link at normal priority, so that it is pushed every new item. If there
    /// are then too many such links, the longest-idle phone becomes low-priority.
    pub(super) fn promote(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: LinkId,
        link: Link,
    ) {
        self.links.front.insert(id, link);
        if self.links.front.len() > self.links_max {
            self.demote_least_useful(step, replica);
        }
    }
}
