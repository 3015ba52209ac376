//! In-memory store that mirrors the log and serves the engine's reads during a call.

use hundi_engine::Write;
use hundi_ledger::id::AuthorId;
use hundi_ledger::record::item::Subject;
use hundi_ledger::replica::{Key, Shelf};
use hundi_ledger::sorted::SortedMap;

#[derive(Debug, Default)]
pub(crate) struct Store {
    authors: SortedMap<AuthorId, SortedMap<Key, Vec<u8>>>,
    banks: SortedMap<Key, Vec<u8>>,
    state: SortedMap<Vec<u8>, Vec<u8>>,
}

impl Store {
    pub(crate) fn apply(&mut self, write: Write) {
        match write {
            Write::Item { key, bytes } => drop(self.subject_items_mut(&key).insert(key, bytes)),
            Write::DeleteItem { key } => drop(self.subject_items_mut(&key).remove(&key)),
            Write::State { key, bytes } => drop(self.state.insert(key, bytes)),
            Write::DeleteState { key } => drop(self.state.remove(&key)),
        }
    }

    fn subject_items_mut(&mut self, key: &Key) -> &mut SortedMap<Key, Vec<u8>> {
        match key.subject() {
            Subject::Author(author) => self.authors.entry(author).or_default(),
            Subject::Bank(_) => &mut self.banks,
        }
    }

    pub(crate) fn bank_items(&self) -> Vec<Vec<u8>> {
        self.banks.values().cloned().collect()
    }

    fn items(&self) -> impl Iterator<Item = (&Key, &Vec<u8>)> {
        self.banks.iter().chain(self.authors.values().flatten())
    }

    pub(crate) fn all_items(&self) -> Vec<Vec<u8>> {
        self.items().map(|(_, bytes)| bytes.clone()).collect()
    }

    pub(crate) fn state(&self) -> impl Iterator<Item = (&Vec<u8>, &Vec<u8>)> {
        self.state.iter()
    }

    /// Returns the writes that would recreate this store.
    pub(crate) fn snapshot(&self) -> Vec<Write> {
        let items =
            self.items().map(|(key, bytes)| Write::Item { key: *key, bytes: bytes.clone() });
        let state = self.state().map(|(key, bytes)| (key.clone(), bytes.clone()));
        items.chain(state.map(|(key, bytes)| Write::State { key, bytes })).collect()
    }
}

impl Shelf for Store {
    fn has_archive(&self) -> bool {
        true
    }

    fn archive_page(&self, key: &[u8]) -> Option<Vec<u8>> {
        self.state.get(key).cloned()
    }

    fn item(&self, key: &Key) -> Option<Vec<u8>> {
        let place = match key.subject() {
            Subject::Author(author) => self.authors.get(&author)?,
            Subject::Bank(_) => &self.banks,
        };
        place.get(key).cloned()
    }

    fn items(&self, author: &AuthorId) -> Vec<Vec<u8>> {
        self.authors.get(author).into_iter().flat_map(SortedMap::values).cloned().collect()
    }
}
