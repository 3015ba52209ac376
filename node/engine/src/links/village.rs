//! Links between web wallets and a village's box. The wallet opens the link, and only these links
//! carry mailbox messages and courier parcels.

use super::{Link, Links};
use crate::input::{LinkId, LinkKind};
use crate::limits::PARCEL_EVERY_MS;
use crate::message::Message;
use crate::step::Step;
use alloc::vec::Vec;
use hundi_ledger::id::AuthorId;
use hundi_ledger::replica::Replica;

/// A page at this box that has proved a certified key.
pub(crate) struct Page {
    pub(crate) link: LinkId,
    pub(crate) author: AuthorId,
    /// Whether a session with it has ended.
    pub(crate) is_met: bool,
}

impl Link {
    /// Whether this node is a box, and a page is at the other end.
    pub(super) fn is_page(&self) -> bool {
        self.kind == LinkKind::Post && !self.initiator
    }

    /// Whether this device is a page, and a box is at the other end.
    pub(super) fn is_box(&self) -> bool {
        self.kind == LinkKind::Post && self.initiator
    }
}

impl Links {
    pub(crate) fn is_page(&self, id: LinkId) -> bool {
        self.links.get(&id).is_some_and(Link::is_page)
    }

    pub(crate) fn is_box(&self, id: LinkId) -> bool {
        self.links.get(&id).is_some_and(Link::is_box)
    }

    /// Sends a message between a page and a box, unless the peer's release does not know it.
    pub(crate) fn say_if_known(&self, step: &mut Step<'_>, id: LinkId, message: &Message) {
        let is_current = |link: &Link| link.peer.is_some_and(|peer| peer.is_current);
        if !matches!(message, Message::Card { .. }) || self.links.get(&id).is_some_and(is_current) {
            self.say(step, id, message);
        }
    }

    /// Whether a session on a link has ended.
    pub(crate) fn is_met(&self, id: LinkId) -> bool {
        self.links.get(&id).is_some_and(|link| link.in_sync.is_some())
    }

    /// The boxes that are told whom this device pays: they have proved a key, which the driver has seen.
    pub(crate) fn boxes(&self) -> Vec<LinkId> {
        let is_known =
            |link: &Link| link.is_box() && link.proven.is_some() && link.in_sync.is_some();
        self.links.front.iter().filter(|(_, link)| is_known(link)).map(|(id, _)| *id).collect()
    }

    pub(crate) fn pages(&self, replica: &Replica) -> impl Iterator<Item = Page> {
        self.links.front.iter().filter(|(_, link)| link.is_page()).filter_map(|(id, link)| {
            let author = self.proven_peer(replica, *id)?;
            Some(Page { link: *id, author, is_met: link.in_sync.is_some() })
        })
    }

    /// The devices around that are no pages: other boxes, and whoever runs `hundi`.
    pub(crate) fn neighbours(&self) -> impl Iterator<Item = AuthorId> {
        self.links.front.values().filter(|link| !link.is_page()).filter_map(|link| link.proven)
    }

    /// Offers them somebody else's payment. For a stranger it counts as any entry does.
    pub(crate) fn pass_on(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        from: LinkId,
        offer: &Message,
    ) {
        let others =
            self.links.front.iter_mut().filter(|(id, link)| **id != from && !link.is_page());
        let allowed = others.filter_map(|(id, link)| {
            let may = replica.is_certified(&link.proven?) || link.stranger_items.spend(step.now_ms);
            may.then_some(*id)
        });
        for id in allowed.collect::<Vec<_>>() {
            self.say(step, id, offer);
        }
    }

    /// Whether a page gets a parcel now: its bank vouches for it, and it has not just had one.
    pub(crate) fn may_carry(&mut self, now_ms: u64, replica: &Replica, id: LinkId) -> bool {
        let is_vouched = self.honest_peer(replica, id).is_some();
        let Some(link) = self.links.get_mut(&id).filter(|_| is_vouched) else { return false };
        let is_due = link.parcel_ms.is_none_or(|last| last.abs_diff(now_ms) >= PARCEL_EVERY_MS);
        if is_due {
            link.parcel_ms = Some(now_ms);
        }
        is_due
    }
}
