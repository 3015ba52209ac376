//! Storage adapter for the engine: maps item names to store subjects and keys, and overlays pending
//! writes so that reads see them before they are durable.

use super::StartError;
use crate::store::{ReadError, Store, Write as StoreWrite};
use hundi_engine::wallet::ARCHIVE_PAGE_PREFIX;
use hundi_engine::{Config as EngineConfig, Engine, EngineLoader, Keys, Write};
use hundi_ledger::id::{AuthorId, BankNumber};
use hundi_ledger::record::item::Subject;
use hundi_ledger::record::network::Network;
use hundi_ledger::replica::key::subject_bytes;
use hundi_ledger::replica::{Key, Shelf};
use hundi_ledger::sign::Verifier;
use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex, PoisonError};

/// Store subject (key namespace) for the engine's own state. Its length differs from those of bank
/// and author subjects, so it cannot collide with an item's.
pub(super) const STATE_SUBJECT: &[u8] = b"state";
/// Store subject for the pages of a wallet's archive, which are not read at start-up.
const ARCHIVE_SUBJECT: &[u8] = b"archive";

/// A location in the store: subject and key.
type StoreKey = (Vec<u8>, Vec<u8>);

/// Pending writes in one key namespace (subject), by key: the batch number and the value (`None`
/// for a deletion).
type Writes = BTreeMap<Vec<u8>, (u64, Option<Vec<u8>>)>;

/// The engine's view of the store: durable data, overlaid with writes that are not yet committed.
pub struct Overlay {
    store: Arc<Store>,
    /// The latest uncommitted write for each key, by subject.
    pending: HashMap<Vec<u8>, Writes>,
    /// The first read error. A failed read appears to the engine as a missing item, which may be
    /// wrong.
    failed: Mutex<Option<ReadError>>,
}

impl Overlay {
    /// Creates an overlay with no pending writes.
    pub fn new(store: Arc<Store>) -> Self {
        Self { store, pending: HashMap::new(), failed: Mutex::new(None) }
    }

    /// Records write batch `number` as pending, and converts it to store writes.
    pub fn add(&mut self, number: u64, writes: Vec<Write>) -> Vec<StoreWrite> {
        writes
            .into_iter()
            .map(|write| {
                let (place, value) = encode_write(write);
                let (subject, key) = place;
                let pending = self.pending.entry(subject.clone()).or_default();
                pending.insert(key.clone(), (number, value.clone()));
                match value {
                    Some(value) => StoreWrite::Put { subject, key, value },
                    None => StoreWrite::Delete { subject, key },
                }
            })
            .collect()
    }

    /// Takes the first read error since the last call, if any. After an error, the engine has
    /// treated unreadable items as missing, so its outputs must be discarded and it must not be
    /// used again.
    pub fn take_failure(&mut self) -> Option<ReadError> {
        self.failed.get_mut().unwrap_or_else(PoisonError::into_inner).take()
    }

    fn get(&self, subject: &[u8], key: &[u8]) -> Option<Vec<u8>> {
        match self.pending.get(subject).and_then(|writes| writes.get(key)) {
            Some((_, value)) => value.clone(),
            None => self.note_failure(self.store.get(subject, key)),
        }
    }

    fn note_failure<T: Default>(&self, read: Result<T, ReadError>) -> T {
        read.unwrap_or_else(|error| {
            let mut failed = self.failed.lock().unwrap_or_else(PoisonError::into_inner);
            failed.get_or_insert(error);
            T::default()
        })
    }

    /// Drops the pending writes of all batches up to `number`, which are now durable.
    pub fn durable(&mut self, number: u64) {
        self.pending.retain(|_, writes| {
            writes.retain(|_, (at, _)| *at > number);
            !writes.is_empty()
        });
    }
}

impl Shelf for Overlay {
    fn has_archive(&self) -> bool {
        true
    }

    fn archive_page(&self, key: &[u8]) -> Option<Vec<u8>> {
        self.get(ARCHIVE_SUBJECT, key)
    }

    fn item(&self, key: &Key) -> Option<Vec<u8>> {
        let (subject, key) = store_key(key);
        self.get(&subject, &key)
    }

    fn items(&self, author: &AuthorId) -> Vec<Vec<u8>> {
        let subject = subject_bytes(&Subject::Author(*author));
        let stored = self.note_failure(self.store.values(&subject));
        let Some(pending) = self.pending.get(&subject) else {
            return stored.into_iter().map(|(_, item)| item).collect();
        };
        let older = stored.into_iter().filter(|(key, _)| !pending.contains_key(key));
        let newer = pending.values().filter_map(|(_, item)| item.clone());
        older.map(|(_, item)| item).chain(newer).collect()
    }
}

fn store_key(key: &Key) -> StoreKey {
    (subject_bytes(&key.subject()), key.within())
}

fn encode_write(write: Write) -> (StoreKey, Option<Vec<u8>>) {
    match write {
        Write::Item { key, bytes } => (store_key(&key), Some(bytes)),
        Write::DeleteItem { key } => (store_key(&key), None),
        Write::State { key, bytes } if key.starts_with(ARCHIVE_PAGE_PREFIX) => {
            ((ARCHIVE_SUBJECT.to_vec(), key), Some(bytes))
        }
        Write::State { key, bytes } => ((STATE_SUBJECT.to_vec(), key), Some(bytes)),
        Write::DeleteState { key } => ((STATE_SUBJECT.to_vec(), key), None),
    }
}

/// Opens the engine from its stored per-author summaries. If they are incomplete, or `sound` is
/// false because the store was repaired, loads and verifies every item instead.
///
/// # Errors
/// Fails if the store cannot be read or the engine cannot be loaded from it.
pub fn open_engine(
    config: EngineConfig,
    network: Network,
    keys: Option<Keys>,
    store: &Arc<Store>,
    sound: bool,
) -> Result<Engine, StartError> {
    if sound {
        let mut banks = Vec::new();
        for bank in network.definition().banks.iter() {
            let values = store.values(&subject_bytes(&Subject::Bank(bank.number)))?;
            banks.extend(values.into_iter().map(|(_, item)| item));
        }
        let mut opening = EngineLoader::new(
            &config,
            network.clone(),
            keys.as_ref().map(|keys| keys.author),
            banks,
        );
        store.for_each_of(STATE_SUBJECT, |key, value| opening.state(key, value))?;
        if opening.is_complete() {
            let mut shelf = Overlay::new(Arc::clone(store));
            let engine = opening.finish(config, keys, &shelf);
            return match shelf.take_failure() {
                Some(error) => Err(error.into()),
                None => Ok(engine?),
            };
        }
    }
    tracing::info!("reading and verifying every item");
    let (items, state) = read_all(store)?;
    Ok(Engine::load(config, network, keys, items, state, &mut Verifier::default())?)
}

/// All encoded items, and the engine's state as key-value pairs.
type StoreContents = (Vec<Vec<u8>>, Vec<(Vec<u8>, Vec<u8>)>);

/// Reads the whole store: the items in an order in which they can be applied, and the engine's
/// state.
fn read_all(store: &Store) -> Result<StoreContents, ReadError> {
    let (mut items, mut state) = (Vec::new(), Vec::new());
    store.for_each(|subject, key, value| {
        if subject == STATE_SUBJECT {
            state.push((key.to_vec(), value.to_vec()));
        } else if subject != ARCHIVE_SUBJECT {
            items.push((load_order(subject, key), value.to_vec()));
        }
    })?;
    items.sort_unstable();
    Ok((items.into_iter().map(|(_, item)| item).collect(), state))
}

/// Returns an item's sort key: bank records first, then by type tag, so that spending grants
/// precede the records that depend on them.
fn load_order(subject: &[u8], key: &[u8]) -> (bool, u8) {
    let bank = hundi_ledger::replica::key::subject_from_bytes(subject)
        .is_some_and(|subject| matches!(subject, Subject::Bank(BankNumber(_))));
    (!bank, key.first().copied().unwrap_or(u8::MAX))
}
