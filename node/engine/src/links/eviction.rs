//! Link eviction when a node reaches its connection limit.
//!
//! Links are free to open, so an unauthenticated peer cannot reserve one: a new link replaces the
//! one that has gone longest without being useful. Only delivering new items counts as useful,
//! because unlike traffic they cannot be faked. A peer that has just connected and not yet
//! authenticated is therefore the last unauthenticated peer to be evicted.

use super::Links;
use crate::input::{LinkId, LinkKind};
use crate::limits::{CERTIFIED_OF_EIGHT, CHOSEN_OF_EIGHT};
use alloc::vec::Vec;
use core::cmp::Reverse;
use hundi_ledger::id::AuthorId;
use hundi_ledger::replica::Replica;
use hundi_ledger::sort::OrderBy;
use hundi_ledger::sorted::SortedSet;

/// The properties of a link that decide whether it is evicted.
#[derive(Clone, Copy, Debug)]
struct EvictionCandidate {
    link: LinkId,
    /// The peer's identity, if it is authenticated and certified.
    author: Option<AuthorId>,
    /// Whether this node opened the link, or it is a direct link for one payment.
    chosen: bool,
    /// When the link opened or last delivered a new item, as a logical timestamp.
    useful: u64,
}

impl Links {
    /// Returns the peer's certified identity, unless it is frozen or proven to have double-spent.
    pub(super) fn honest_peer(&self, replica: &Replica, id: LinkId) -> Option<AuthorId> {
        self.proven_peer(replica, id).filter(|it| !replica.is_frozen(it) && !replica.is_proven(it))
    }

    /// Returns the link to evict for a new one.
    pub(super) fn link_to_evict(&self, replica: &Replica) -> Option<LinkId> {
        let places = self.links.front.iter().map(|(id, link)| EvictionCandidate {
            link: *id,
            author: self.honest_peer(replica, *id),
            chosen: link.initiator || link.kind == LinkKind::Payment,
            useful: link.last_useful,
        });
        least_useful(places.collect())
    }
}

/// Returns the link to evict: the unprotected one that has gone longest without delivering a new
/// item. One link per bank-certified key is protected, as are outgoing and payment links, up to
/// quotas that leave room for new peers.
fn least_useful(mut places: Vec<EvictionCandidate>) -> Option<LinkId> {
    places.order_by(|place| Reverse(place.useful));
    let [certified_max, chosen_max] =
        [CERTIFIED_OF_EIGHT, CHOSEN_OF_EIGHT].map(|of_eight| places.len() * of_eight / 8);
    let (mut certified, mut chosen) = (SortedSet::new(), 0);
    let mut gone = None;
    for place in places {
        let is_protected = match place.author {
            Some(author) if certified.len() < certified_max => certified.insert(author),
            _ => false,
        };
        if is_protected {
            continue;
        }
        if place.chosen && chosen < chosen_max {
            chosen += 1;
            continue;
        }
        gone = Some(place.link);
    }
    gone
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits::LINKS_MAX;
    use hundi_ledger::id::{BankNumber, PublicKey};

    fn candidate(link: u64, author: Option<u8>, chosen: bool, useful: u64) -> EvictionCandidate {
        let author = author.map(|key| AuthorId { bank: BankNumber(1), key: PublicKey([key; 32]) });
        EvictionCandidate { link: LinkId(link), author, chosen, useful }
    }

    #[test]
    fn longest_idle_uncertified_peer_is_evicted() {
        let strangers = [candidate(1, None, false, 50), candidate(2, None, false, 20)];
        let chosen = candidate(3, None, true, 1);
        let certified = (4..9).map(|link| candidate(link, Some(link as u8), false, 5));
        let links = strangers.into_iter().chain([chosen]).chain(certified);
        assert_eq!(least_useful(links.collect()), Some(LinkId(2)));
    }

    #[test]
    fn certified_key_protects_only_one_link_from_eviction() {
        let links = [candidate(1, Some(1), false, 5), candidate(2, Some(1), false, 9)];
        let other = candidate(3, Some(2), false, 1);
        assert_eq!(least_useful([&links[..], &[other]].concat()), Some(LinkId(1)));
    }

    #[test]
    fn eviction_protection_leaves_room_for_new_peers() {
        let key = |link: u64| (link < 250).then_some(link as u8);
        let all = (0..LINKS_MAX as u64).map(|link| candidate(link, key(link), true, 1_000 - link));
        let gone = least_useful(all.collect());
        assert_eq!(gone, Some(LinkId(LINKS_MAX as u64 - 1)));
    }
}
