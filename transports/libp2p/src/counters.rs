//! Counters of the limits that the transport enforces without an event or an error.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// A limit whose hits are counted. [`crate::Handle::limits_reached`] documents each one.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Limit {
    Links,
    Connections,
    ConnectionsPerAddress,
    RatedAddresses,
    InboundRate,
    GossipRate,
    GossipPending,
    GossipQueue,
    MdnsAddresses,
    ListenAddresses,
}

/// Counter names, which are part of the public API.
const NAMES: [(Limit, &str); 10] = [
    (Limit::Links, "links"),
    (Limit::Connections, "connections"),
    (Limit::ConnectionsPerAddress, "connections_per_address"),
    (Limit::RatedAddresses, "rated_addresses"),
    (Limit::InboundRate, "inbound_rate"),
    (Limit::GossipRate, "gossip_rate"),
    (Limit::GossipPending, "gossip_pending"),
    (Limit::GossipQueue, "gossip_queue"),
    (Limit::MdnsAddresses, "mdns_addresses"),
    (Limit::ListenAddresses, "listen_addresses"),
];

/// One counter per [`Limit`]. Clones share them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Counters(Arc<[AtomicU64; NAMES.len()]>);

impl Counters {
    pub(crate) fn count(&self, limit: Limit) {
        self.0[limit as usize].fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn snapshot(&self) -> Vec<(&'static str, u64)> {
        NAMES.map(|(limit, name)| (name, self.0[limit as usize].load(Ordering::Relaxed))).to_vec()
    }
}
