//! Fast start-up from per-author summaries. Bank records are verified again, authors are restored
//! from their summaries, and items are loaded on demand.
//!
//! Summaries are engine state, written atomically with the items that they describe. A store from
//! an older build has none. It is loaded in full once (`full_load.rs`), later calls write the
//! summaries, and a marker records when they are complete.

use crate::config::Config;
use crate::engine::{Engine, StoredComponents};
use crate::error::LoadError;
use crate::relay::{Faults, Relay, author_of, is_marker_key, is_summary, marker_matches};
use crate::step::StoreOverlay;
use crate::wallet::{Keys, Wallet};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use hundi_ledger::id::AuthorId;
use hundi_ledger::record::item::{Item, Subject};
use hundi_ledger::record::network::Network;
use hundi_ledger::replica::range::{Positions, Range};
use hundi_ledger::replica::{Change, Key, Replica, Shelf};
use hundi_ledger::sort::OrderBy;
use hundi_ledger::sorted::SortedSet;

/// Loads an engine from stored per-author summaries, without reading or verifying every item.
///
/// 1. Call [`EngineLoader::new`] with the stored certificates and bulletins.
/// 2. Pass every stored state row to [`EngineLoader::state`].
/// 3. If [`EngineLoader::is_complete`] is true, call [`EngineLoader::finish`]. Otherwise fall back
///    to [`Engine::load`].
pub struct EngineLoader {
    replica: Replica,
    state: Vec<(Vec<u8>, Vec<u8>)>,
    has_marker: bool,
    sound: bool,
}

impl EngineLoader {
    /// Starts loading. `banks` holds the stored bank certificates and heartbeats (bulletins), as
    /// encoded items.
    ///
    /// `author` is this device's identity, if it has a wallet. Together with `config`, it
    /// determines which other authors are replicated.
    pub fn new(
        config: &Config,
        network: Network,
        author: Option<AuthorId>,
        banks: Vec<Vec<u8>>,
    ) -> Self {
        let mut replica = new_replica(config, network, author);
        let id = replica.network();
        let rank = |bytes: &Vec<u8>| {
            let item = Item::decode(&id, bytes).ok()?;
            matches!(item.subject(), Subject::Bank(_))
                .then(|| (matches!(item, Item::Bulletin(_)), item))
        };
        let mut items: Vec<(bool, Item)> = banks.iter().filter_map(rank).collect();
        let mut sound = items.len() == banks.len();
        items.order_by(|(bulletin, _)| *bulletin);
        for (_, item) in items {
            let nothing: BTreeMap<Key, Vec<u8>> = BTreeMap::new();
            let verified = replica.trust().verify(item).ok();
            let applied = verified.map(|item| replica.apply(item, &nothing));
            // Each stored item should add exactly one record. If it replaces or evicts another, the
            // store is inconsistent and needs a full load.
            sound &= applied.is_some_and(|applied| applied.changes.len() == 1);
        }
        Self { replica, state: Vec::new(), has_marker: false, sound }
    }

    /// Adds one row that was written by [`crate::Write::State`]. Rows may come in any order.
    pub fn state(&mut self, key: &[u8], bytes: &[u8]) {
        if is_marker_key(key) {
            self.has_marker = marker_matches(&self.replica, bytes);
        } else if is_summary(key) {
            let restored = author_of(key).map(|author| self.replica.restore(author, bytes).is_ok());
            self.sound &= restored == Some(true);
        } else if !key.starts_with(crate::wallet::ARCHIVE_PAGE_PREFIX) {
            self.state.push((key.to_vec(), bytes.to_vec()));
        }
    }

    /// Returns whether the summaries are complete, valid and match the configuration. If not, use
    /// [`Engine::load`] instead.
    pub fn is_complete(&self) -> bool {
        self.has_marker && self.sound
    }

    /// Builds the engine. Call this only if [`EngineLoader::is_complete`] is true.
    ///
    /// `shelf` is the driver's item store. Without `keys`, the engine only relays.
    ///
    /// # Errors
    /// Returns [`LoadError`] if the stored state is corrupt or does not match `keys`.
    pub fn finish(
        mut self,
        config: Config,
        keys: Option<Keys>,
        shelf: &dyn Shelf,
    ) -> Result<Engine, LoadError> {
        let faults = Faults::take(&mut self.state)?;
        let parts = StoredComponents::take(&mut self.state)?;
        let mut replica = self.replica;
        let mut wallet = Wallet::load(replica.network(), keys, self.state)?;
        let (mut stored, mut superfluous) = (StoreOverlay::default(), Vec::new());
        if let Some(wallet) = &mut wallet {
            // Reload these authors from the store, because entries that were kept only for the
            // wallet may have become eligible for replication. A full load would pick them up too.
            for author in wallet.authors().collect::<SortedSet<AuthorId>>() {
                replica.reread(author, shelf);
            }
            wallet.restore_acceptances(shelf);
            superfluous = reapply_receipts(&mut replica, wallet, shelf);
            wallet.restore(&replica, shelf, &mut stored);
        }
        let mut relay = Relay::new(replica, faults, true, config.intake);
        relay.schedule_deletion(superfluous, Vec::new());
        Ok(Engine::assemble(config, relay, wallet, parts, stored))
    }
}

/// Adds the wallet's stored receipts to the replica's cache, if they are missing there. Returns the
/// keys of the items evicted to make room.
fn reapply_receipts(replica: &mut Replica, wallet: &Wallet, shelf: &dyn Shelf) -> Vec<Key> {
    let receipts = wallet.own_keys().into_iter().filter(|key| matches!(key, Key::Receipt(..)));
    let lacking: Vec<Key> = receipts.filter(|key| !replica.is_cached(key)).collect();
    let mut gone = Vec::new();
    for key in lacking {
        let item = shelf.item(&key).and_then(|item| Item::decode(&replica.network(), &item).ok());
        let verified = item.and_then(|item| replica.trust().verify(item).ok());
        let applied = verified.map(|item| replica.apply(item, shelf));
        for change in applied.into_iter().flat_map(|applied| applied.changes) {
            match change {
                Change::Delete { key } if !wallet.keeps(&key) => gone.push(key),
                Change::Delete { .. } | Change::Put { .. } => {}
            }
        }
    }
    gone
}

/// Creates an empty replica for the range of author ids (the shard) that `config` selects. The
/// range includes `author`, so that a device always replicates its own log.
pub(crate) fn new_replica(config: &Config, network: Network, author: Option<AuthorId>) -> Replica {
    let position = author.map_or(0, |author| Positions::new(&network.id()).of(&author));
    let scope = Range::around(config.scope_bits, position);
    Replica::scoped(network, scope, author.into_iter().collect())
}
