//! Full engine load, for a store that has no author summaries or is not fully trusted.
//!
//! Every item is verified again and the replica is rebuilt. The first write deletes stored items
//! that are no longer needed. `loader.rs` has the normal, faster start-up.

use crate::config::Config;
use crate::engine::{Engine, StoredComponents};
use crate::error::LoadError;
use crate::loader::new_replica;
use crate::relay::{Faults, Relay, author_of, is_marker_key, is_summary};
use crate::step::StoreOverlay;
use crate::wallet::{Keys, Wallet};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::network::Network;
use hundi_ledger::replica::{Change, Key};
use hundi_ledger::sign::Verifier;
use hundi_ledger::sort::OrderBy;
use hundi_ledger::sorted::SortedSet;

impl Engine {
    /// Loads an engine from the full contents of its store, verifying every item with `verifier`.
    /// [`crate::EngineLoader`] is faster for an existing store.
    ///
    /// `items` and `state` are everything written by [`crate::Write::Item`] and
    /// [`crate::Write::State`] and not deleted since, in any order. Both are empty for a new node.
    /// Without `keys`, the engine only relays.
    ///
    /// # Errors
    /// Returns [`LoadError`] if the store is corrupt, or does not match `network` or `keys`.
    pub fn load(
        config: Config,
        network: Network,
        keys: Option<Keys>,
        items: Vec<Vec<u8>>,
        state: Vec<(Vec<u8>, Vec<u8>)>,
        verifier: &mut Verifier,
    ) -> Result<Self, LoadError> {
        let id = network.id();
        let mut decoded = Vec::new();
        let mut shelf: BTreeMap<Key, Vec<u8>> = BTreeMap::new();
        for bytes in items {
            let item = Item::decode(&id, &bytes).map_err(LoadError::Item)?;
            shelf.insert(Key::of(&item), bytes);
            decoded.push(item);
        }
        let (summaries, mut state): (Vec<_>, Vec<_>) =
            state.into_iter().partition(|(key, _)| is_marker_key(key) || is_summary(key));
        let faults = Faults::take(&mut state)?;
        let parts = StoredComponents::take(&mut state)?;
        let mut wallet = Wallet::load(id, keys, state)?;
        let author = wallet.as_ref().map(Wallet::author);
        let mut replica = new_replica(&config, network, author);
        replica.begin_load();
        // Sort the items so that the banks' signed timestamps (bulletins) are applied last.
        // Otherwise which records expire would depend on the load order.
        // Of two entries with one sequence number, the wallet's was processed before the other came.
        let is_kept = |item: &Item| wallet.as_ref().is_some_and(|it| it.keeps(&Key::of(item)));
        decoded.order_by(|item| (rank(item), !is_kept(item)));
        let mut held = SortedSet::new();
        for item in decoded {
            // Skip items that no stored certificate validates. The first write deletes them.
            let Ok(verified) = replica.trust().verify_with(item, verifier) else { continue };
            for change in replica.apply(verified, &shelf).changes {
                match change {
                    Change::Put { key, bytes } => {
                        held.insert(key);
                        shelf.insert(key, bytes);
                    }
                    Change::Delete { key } => {
                        held.remove(&key);
                    }
                }
            }
        }
        for change in replica.end_load(&shelf) {
            if let Change::Delete { key } = change {
                held.remove(&key);
            }
        }
        let mut stored = StoreOverlay::default();
        if let Some(wallet) = &mut wallet {
            wallet.restore_acceptances(&shelf);
            wallet.restore(&replica, &shelf, &mut stored);
        }
        let kept = |key: &Key| {
            held.contains(key) || wallet.as_ref().is_some_and(|wallet| wallet.keeps(key))
        };
        let superfluous = shelf.keys().filter(|key| !kept(key)).copied().collect();
        // The stored per-author summaries must be rebuilt. Delete those of unknown authors, and the
        // marker row that declares the set complete. The rest are overwritten later, and the marker
        // is then written again.
        let holds = |key: &Vec<u8>| author_of(key).is_some_and(|author| replica.knows(&author));
        let stale = summaries.into_iter().map(|(key, _)| key).filter(|key| !holds(key)).collect();
        let mut relay = Relay::new(replica, faults, false, config.intake);
        relay.schedule_deletion(superfluous, stale);
        Ok(Engine::assemble(config, relay, wallet, parts, stored))
    }
}

/// Returns the sort key for loading stored items. An author's entries load in sequence order,
/// because the store may hold old, already processed entries that the newer ones were never checked
/// against.
fn rank(item: &Item) -> (u8, u32) {
    match item {
        Item::Certificate(_) => (0, 0),
        Item::Grant(_) => (1, 0),
        Item::Checkpoint(_) => (2, 0),
        Item::Freeze(_) => (3, 0),
        Item::Proof(_) => (4, 0),
        Item::Entry(entry) => (5, entry.header().sequence()),
        Item::Receipt(_) => (6, 0),
        Item::Bulletin(_) => (7, 0),
    }
}
