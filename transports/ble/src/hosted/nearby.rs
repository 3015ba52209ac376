//! Estimate of the number of nodes in range, for display only.
//!
//! Addresses rotate, and a node connects from another address than it advertises under, so nodes
//! are counted by beacon id where they have one. Ids are unlinkable by design: a node that changes
//! both id and address counts twice until the old entry expires.

use std::collections::VecDeque;

use hundi_transports::ble::contacts::Address;
use hundi_transports::ble::limits::CONTACTS_MAX;

/// Time for which a node is counted after its last sighting. Spans several mesh scans.
const RECENT_MS: u64 = 180_000;

#[derive(Debug, Default)]
pub(super) struct Nearby {
    pub(super) sightings: u64,
    /// Recently seen nodes, oldest first.
    nodes: VecDeque<Node>,
    anonymous_until_ms: u64,
}

#[derive(Debug)]
struct Node {
    address: Address,
    id: Option<[u8; 4]>,
    until_ms: u64,
}

impl Nearby {
    /// Records a sighting of a mesh node.
    pub(super) fn record_node(&mut self, now_ms: u64, address: Address, id: Option<[u8; 4]>) {
        let id = id.or_else(|| self.nodes.iter().find(|node| node.address == address)?.id);
        self.nodes.retain(|node| node.address != address && (id.is_none() || node.id != id));
        if self.nodes.len() == CONTACTS_MAX {
            self.nodes.pop_front();
        }
        self.nodes.push_back(Node { address, id, until_ms: now_ms + RECENT_MS });
    }

    /// Records an advertisement from an unidentified payer or payee. It could be any known node, so
    /// it counts only if there are none.
    pub(super) fn record_anonymous(&mut self, now_ms: u64) {
        self.anonymous_until_ms = now_ms + RECENT_MS;
    }

    pub(super) fn count(&self, now_ms: u64) -> usize {
        let known = self.nodes.iter().filter(|node| now_ms < node.until_ms).count();
        known.max(usize::from(now_ms < self.anonymous_until_ms))
    }
}
