//! Peer information for status queries.

use super::{Link, Links};
use crate::input::LinkId;
use alloc::vec::Vec;
use hundi_ledger::id::AuthorId;
use hundi_ledger::replica::Replica;

/// The status of an open link and its peer, from [`crate::Engine::peers`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Peer {
    /// The link's id.
    pub link: LinkId,
    /// Whether this node opened the link.
    pub initiator: bool,
    /// The peer's identity, if it has authenticated with a bank-certified key.
    pub author: Option<AuthorId>,
    /// Whether the last sync session ended with both sides in sync, or `None` until the first has
    /// ended.
    pub in_sync: Option<bool>,
    /// Whether a sync session is running.
    pub syncing: bool,
    /// The number of [`crate::Command::Tell`] batches that the peer has confirmed.
    pub told: u64,
}

impl Links {
    /// Returns all peers: those on normal links by id, then those on a gateway's low-priority phone
    /// links.
    pub(crate) fn peers(&self, replica: &Replica) -> Vec<Peer> {
        self.links.all().map(|(id, link)| self.describe(replica, *id, link)).collect()
    }

    pub(crate) fn peer(&self, replica: &Replica, id: LinkId) -> Option<Peer> {
        Some(self.describe(replica, id, self.links.get(&id)?))
    }

    /// Returns the keys that peers have authenticated with, certified or not.
    pub(crate) fn proven_keys(&self) -> impl Iterator<Item = AuthorId> {
        self.links.all().filter_map(|(_, link)| link.proven)
    }

    fn describe(&self, replica: &Replica, id: LinkId, link: &Link) -> Peer {
        Peer {
            link: id,
            initiator: link.initiator,
            author: link.proven.filter(|author| replica.is_certified(author)),
            in_sync: link.in_sync,
            syncing: link.session.is_some(),
            told: link.notifications.answered,
        }
    }
}
