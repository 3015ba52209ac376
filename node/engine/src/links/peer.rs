//! Peer information for status queries.

use super::{Link, Links};
use crate::input::LinkId;
use alloc::vec::Vec;
use hundi_ledger::id::AuthorId;
use hundi_ledger::replica::Replica;

/// A peer, for people.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Peer {
    /// The link.
    pub link: LinkId,
    /// Whether this end opened it.
    pub initiator: bool,
    /// Whose key the peer has proved to hold, if that key is certified.
    pub author: Option<AuthorId>,
    /// Whether the last session ended in sync; none before the first has ended.
    pub in_sync: Option<bool>,
    /// Whether a session is running.
    pub syncing: bool,
    /// How often it was told something ([`crate::Command::Tell`]) and has answered a turn since.
    pub told: u64,
}

impl Links {
    /// The peers, by link; a crowd behind the others.
    pub(crate) fn peers(&self, replica: &Replica) -> Vec<Peer> {
        self.links.all().map(|(id, link)| self.describe(replica, *id, link)).collect()
    }

    pub(crate) fn peer(&self, replica: &Replica, id: LinkId) -> Option<Peer> {
        Some(self.describe(replica, id, self.links.get(&id)?))
    }

    /// The keys that the peers have proved.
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
            told: link.telling.answered,
        }
    }
}
