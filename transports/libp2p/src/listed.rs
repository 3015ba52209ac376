//! Tracks which links are with configured (*listed*) peers. The transport's event loop writes, and
//! handles read synchronously.

use std::collections::{BTreeSet, HashMap, VecDeque};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use hundi_transports::link::LinkId;

use crate::limits::CLOSED_LINKS_REMEMBERED;

/// The configured peer addresses and each link's verified addresses. Clones share the table.
#[derive(Clone, Debug, Default)]
pub(crate) struct Listed(Arc<Mutex<Table>>);

#[derive(Debug, Default)]
struct Table {
    peers: BTreeSet<SocketAddr>,
    verified: HashMap<LinkId, BTreeSet<SocketAddr>>,
    /// Recently closed links, oldest first. Kept because a link can close before the application
    /// has handled its `LinkUp`.
    closed: VecDeque<LinkId>,
}

impl Listed {
    pub(crate) fn is_listed(&self, link: LinkId) -> bool {
        let table = self.table();
        table.verified.get(&link).is_some_and(|verified| !verified.is_disjoint(&table.peers))
    }

    pub(crate) fn is_verified(&self, link: LinkId, address: SocketAddr) -> bool {
        self.table().verified.get(&link).is_some_and(|it| it.contains(&canonical(address)))
    }

    pub(crate) fn set_peers(&self, peers: &BTreeSet<SocketAddr>) {
        self.table().peers = peers.iter().copied().map(canonical).collect();
    }

    /// Records addresses that the link's peer is known to have, not merely to claim.
    pub(crate) fn verify(&self, link: LinkId, addresses: impl IntoIterator<Item = SocketAddr>) {
        self.table().verified.entry(link).or_default().extend(addresses.into_iter().map(canonical));
    }

    /// Removes a link: immediately if it never came up, otherwise once many more links have closed.
    pub(crate) fn close(&self, link: LinkId, was_up: bool) {
        let mut table = self.table();
        if !was_up {
            table.verified.remove(&link);
            return;
        }
        table.closed.push_back(link);
        if table.closed.len() > CLOSED_LINKS_REMEMBERED
            && let Some(oldest) = table.closed.pop_front()
        {
            table.verified.remove(&oldest);
        }
    }

    fn table(&self) -> MutexGuard<'_, Table> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Maps an IPv4-mapped IPv6 address to IPv4.
fn canonical(address: SocketAddr) -> SocketAddr {
    SocketAddr::new(address.ip().to_canonical(), address.port())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_limited_number_of_closed_links_is_remembered() {
        let (listed, address) = (Listed::default(), SocketAddr::from(([192, 0, 2, 1], 1)));
        listed.set_peers(&["[::ffff:192.0.2.1]:1".parse().unwrap()].into());
        for link in (0..=CLOSED_LINKS_REMEMBERED as u64).map(LinkId) {
            listed.verify(link, [address]);
            listed.close(link, true);
            assert!(listed.is_listed(link));
        }
        assert!(!listed.is_listed(LinkId(0)));
        assert_eq!(listed.table().verified.len(), CLOSED_LINKS_REMEMBERED);
    }
}
