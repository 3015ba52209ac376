//! Links between web wallets and a village hub (box). The wallet opens the link. Only these links
//! carry mailbox messages, and the bundles of payments that a wallet takes to the bank.

use super::{Link, Links};
use crate::config::CAN_SERVE;
use crate::input::{LinkId, LinkKind};
use crate::limits::PARCEL_EVERY_MS;
use crate::message::Message;
use crate::step::Step;
use alloc::vec::Vec;
use hundi_ledger::id::AuthorId;
use hundi_ledger::replica::Replica;

/// A web wallet that has authenticated to this hub with a certified key.
pub(crate) struct WebWallet {
    pub(crate) link: LinkId,
    pub(crate) author: AuthorId,
    /// Whether the link's first sync session has ended.
    pub(crate) has_synced: bool,
}

impl Link {
    /// Returns whether the peer is a web wallet, and this node its hub.
    pub(super) fn is_web_wallet(&self) -> bool {
        CAN_SERVE && self.kind == LinkKind::Post && !self.initiator
    }

    /// Returns whether the peer is a village hub, and this device a web wallet.
    pub(super) fn is_box(&self) -> bool {
        self.kind == LinkKind::Post && self.initiator
    }
}

impl Links {
    pub(crate) fn is_web_wallet(&self, id: LinkId) -> bool {
        self.links.get(&id).is_some_and(Link::is_web_wallet)
    }

    pub(crate) fn is_box(&self, id: LinkId) -> bool {
        self.links.get(&id).is_some_and(Link::is_box)
    }

    /// Returns whether a link's first sync session has ended.
    pub(crate) fn has_synced(&self, id: LinkId) -> bool {
        self.links.get(&id).is_some_and(|link| link.in_sync.is_some())
    }

    /// Returns the links to village hubs that may be told who this device pays. Such a hub has
    /// authenticated and finished a sync session, so the driver has had time to check its key.
    pub(crate) fn boxes(&self) -> Vec<LinkId> {
        let is_known =
            |link: &Link| link.is_box() && link.proven.is_some() && link.in_sync.is_some();
        self.links.front.iter().filter(|(_, link)| is_known(link)).map(|(id, _)| *id).collect()
    }

    pub(crate) fn web_wallets(&self, replica: &Replica) -> impl Iterator<Item = WebWallet> {
        self.links.front.iter().filter(|(_, link)| link.is_web_wallet()).filter_map(|(id, link)| {
            let author = self.proven_peer(replica, *id)?;
            Some(WebWallet { link: *id, author, has_synced: link.in_sync.is_some() })
        })
    }

    /// Returns the authenticated peers other than web wallets, such as other hubs and `hundi`
    /// nodes.
    pub(crate) fn neighbours(&self) -> impl Iterator<Item = AuthorId> {
        self.links
            .front
            .values()
            .filter(|link| !link.is_web_wallet())
            .filter_map(|link| link.proven)
    }

    /// Forwards another author's payment to all authenticated peers except web wallets. Sending to
    /// a peer without a bank-certified key is rate-limited.
    pub(crate) fn relay_offer(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        from: LinkId,
        offer: &Message,
    ) {
        let others =
            self.links.front.iter_mut().filter(|(id, link)| **id != from && !link.is_web_wallet());
        let allowed = others.filter_map(|(id, link)| {
            let may = replica.is_certified(&link.proven?) || link.stranger_items.spend(step.now_ms);
            may.then_some(*id)
        });
        for id in allowed.collect::<Vec<_>>() {
            self.send_message(step, id, offer);
        }
    }

    /// Returns whether a web wallet may now be given the part of a parcel at `cursor`. Its key must
    /// be certified and not blocked, and it must pause before it starts again.
    pub(crate) fn allow_parcel(
        &mut self,
        now_ms: u64,
        replica: &Replica,
        id: LinkId,
        cursor: u32,
    ) -> bool {
        let is_vouched = self.honest_peer(replica, id).is_some();
        let Some(link) = self.links.get_mut(&id).filter(|_| is_vouched) else { return false };
        let is_due = |(at, next): (u64, u32)| {
            cursor == next && next > 0 || at.abs_diff(now_ms) >= PARCEL_EVERY_MS
        };
        link.parcel.is_none_or(is_due)
    }

    /// Records that a part was sent, and where the next one starts.
    pub(crate) fn note_parcel(&mut self, now_ms: u64, id: LinkId, next: Option<u32>) {
        if let Some(link) = self.links.get_mut(&id) {
            link.parcel = Some((now_ms, next.unwrap_or(0)));
        }
    }
}
