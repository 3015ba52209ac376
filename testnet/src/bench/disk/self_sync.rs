//! Syncs two copies of a device's replica. Both read their shared items from the same store; the
//! items that differ stay in in-memory overlays and are never persisted.

use super::device::Device;
use crate::bench::contact::{Opening, meet};
use crate::bench::world::{Node, WritableShelf};
use anyhow::{Result, ensure};
use hundi_ledger::replica::Change;
use hundi_node::daemon::Overlay;
use hundi_node::engine::Write;
use std::sync::Arc;

const HANDSHAKE: [u8; 32] = [5; 32];

/// Result of syncing two copies of one device.
pub(super) struct SyncStats {
    /// Bytes sent in both directions.
    pub(super) bytes: u64,
    /// Peak memory of the sync session on either copy, in bytes.
    pub(super) session_bytes: u64,
    /// Number of the two device copies that still lack entries after the sync.
    pub(super) unequal: u64,
}

impl WritableShelf for Overlay {
    fn apply_changes(&mut self, changes: Vec<Change>) {
        let writes = changes.into_iter().map(|change| match change {
            Change::Put { key, bytes } => Write::Item { key, bytes },
            Change::Delete { key } => Write::DeleteItem { key },
        });
        drop(self.add(1, writes.collect()));
    }
}

/// Clones the device's replica twice, splits the `fresh` items between the copies, and syncs them.
pub(super) fn sync_copies(device: &Device, fresh: &[Vec<u8>]) -> Result<SyncStats> {
    let mut sides = [(); 2].map(|()| {
        let mut replica = device.engine().replica().clone();
        replica.evict(0);
        Node { replica, shelf: Overlay::new(Arc::clone(device.store())) }
    });
    for (at, item) in fresh.iter().enumerate() {
        sides[at % 2].take(item)?;
    }
    let contact = meet(&mut sides, &HANDSHAKE, Opening::Blind, None)?;
    ensure!(contact.in_sync, "a session ends before its time");
    let all = device.engine().replica().entries_len() + fresh.len();
    Ok(SyncStats {
        bytes: contact.cost.total(),
        session_bytes: contact.cost.meter.peak_bytes.into_iter().max().unwrap_or(0),
        unequal: sides.iter().filter(|side| side.replica.entries_len() != all).count() as u64,
    })
}
