//! mDNS neighbours: announcements, table overflow and the rotation of links.
//!
//! [`Targets`](crate::targets::Targets) decides which addresses to dial and when.

use std::collections::BTreeSet;

use hundi_transports::link::CloseReason;
use libp2p::core::Endpoint;
use libp2p::swarm::{ConnectionId, NetworkBehaviour};
use libp2p::{Multiaddr, PeerId, mdns};
use tokio::time::Instant;

use crate::address::{from_multiaddr, is_dialable};
use crate::counters::Limit;
use crate::limits::{MDNS_QUERY_INTERVAL, NEIGHBOURS_DIALLED_MAX};

use super::{Owner, jitter, request_close};

impl Owner {
    pub(super) fn on_mdns(&mut self, event: mdns::Event) {
        match event {
            mdns::Event::Discovered(found) => self.discover(found),
            mdns::Event::Expired(gone) => {
                for (peer, address) in gone {
                    if let Some(address) = from_multiaddr(&address) {
                        self.targets.expired(self.now(), address, &peer);
                    }
                }
            }
        }
    }

    fn discover(&mut self, found: Vec<(PeerId, Multiaddr)>) {
        for (peer, address) in found {
            let address = from_multiaddr(&address).filter(|address| is_dialable(*address));
            if let Some(address) = address.filter(|address| !self.listening.contains(address))
                && self.targets.discovered(self.now(), address, peer, jitter())
            {
                self.shared.counters.count(Limit::MdnsAddresses);
                self.readmit_at.get_or_insert_with(|| Instant::now() + MDNS_QUERY_INTERVAL);
            }
        }
        self.mark_linked();
    }

    /// Re-adds a batch of peers that were evicted from the full mDNS address table. libp2p reports
    /// each peer only once, so they are read from its cache.
    pub(super) fn readmit_displaced(&mut self) {
        if self.readmit_at.take_if(|at| *at <= Instant::now()).is_none() {
            return;
        }
        let Some(mdns) = self.swarm.behaviour_mut().mdns.as_mut() else {
            return;
        };
        let cached: BTreeSet<PeerId> = mdns.discovered_nodes().copied().collect();
        let mut missing: Vec<_> = cached.difference(&self.targets.announcers()).copied().collect();
        let batch = self.targets.room().max(NEIGHBOURS_DIALLED_MAX);
        if missing.len() > batch {
            let first = usize::from(jitter()) % missing.len();
            missing.rotate_left(first);
            missing.truncate(batch);
            self.readmit_at = Some(Instant::now() + MDNS_QUERY_INTERVAL);
        }
        let mut found = Vec::new();
        for peer in missing {
            // This is the only way to read addresses from the cache. It opens no connection.
            let unused = ConnectionId::new_unchecked(usize::MAX);
            let addresses =
                mdns.handle_pending_outbound_connection(unused, Some(peer), &[], Endpoint::Dialer);
            found.extend(addresses.into_iter().flatten().map(|address| (peer, address)));
        }
        self.discover(found);
    }

    /// Closes the oldest link to an mDNS-discovered peer when another such peer is due to get its
    /// connection slot.
    pub(super) fn rotate(&mut self) {
        let Some(address) = self.targets.take_rotation(self.now()) else {
            return;
        };
        let oldest = self.links.values().find(|link| {
            let dial = self.connections.get(&link.connection).and_then(|it| it.dial);
            dial.is_some_and(|dial| dial.address == address)
        });
        if let Some(link) = oldest {
            request_close(link, CloseReason::ClosedHere);
        }
    }
}
