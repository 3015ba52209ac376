//! Wrapper around the journal's key-value store that sends every write through the mirror, if there
//! is one.

use super::{Mirror, Position};
use crate::db::sqlite::lock;
use crate::journal::StoreError;
use hundi_node_runtime::store::{CommitError, ReadError, Store, Values, Write};
use std::path::Path;
use std::sync::{Arc, Mutex};

/// A [`Store`] with an optional mirror. Undocumented methods simply delegate to the store.
#[derive(Debug)]
pub(crate) struct MirroredStore {
    store: Arc<Store>,
    mirror: Option<Arc<Mirror>>,
    /// If a previously mirrored store is opened without its mirror: the commit counter, flagged as
    /// detached, that its first commit must save.
    detaching: Mutex<Option<Position>>,
}

impl MirroredStore {
    pub(crate) fn new(store: Arc<Store>, mirror: Option<Arc<Mirror>>) -> Result<Self, StoreError> {
        store.defer_index_syncs();
        let position = Position::of_journal(&store)?.filter(|_| mirror.is_none());
        Ok(Self { store, mirror, detaching: Mutex::new(position.and_then(Position::detached)) })
    }

    /// Commits a batch to the mirror, then to the store.
    pub(crate) fn commit(&self, batch: &[Write]) -> Result<(), StoreError> {
        let with = |position: Position| [batch, &[position.to_write()]].concat();
        let Some(mirror) = &self.mirror else {
            let mut detaching = lock(&self.detaching);
            self.store.commit(detaching.map(with).as_deref().unwrap_or(batch))?;
            *detaching = None;
            return Ok(());
        };
        let _in_order = lock(&mirror.journal_writes);
        let position = mirror.write(|file| file.commit_batch(batch))?;
        let committed = self.store.commit(&with(position)).map_err(StoreError::from);
        committed.inspect_err(|error| mirror.suspend(error))
    }

    /// Reattaches the mirror after an outage, if there is one. See [`Mirror::repair`].
    pub(crate) fn repair_mirror(&self) -> Result<(), StoreError> {
        self.mirror.as_deref().map_or(Ok(()), Mirror::repair)
    }

    pub(crate) fn require_format(&self, format: u16) -> Result<(), CommitError> {
        self.store.require_format(format)
    }

    pub(crate) fn compact_if_needed(&self) -> Result<bool, CommitError> {
        self.store.flush_index()?;
        self.store.compact_if_needed()
    }

    pub(crate) fn get(&self, subject: &[u8], key: &[u8]) -> Result<Option<Vec<u8>>, ReadError> {
        self.store.get(subject, key)
    }

    pub(crate) fn keys(&self, subject: &[u8]) -> Result<Vec<Vec<u8>>, ReadError> {
        self.store.keys(subject)
    }

    pub(crate) fn keys_after(
        &self,
        subject: &[u8],
        after: &[u8],
        limit: usize,
    ) -> Result<Vec<Vec<u8>>, ReadError> {
        self.store.keys_after(subject, after, limit)
    }

    pub(crate) fn values(&self, subject: &[u8]) -> Result<Values, ReadError> {
        self.store.values(subject)
    }

    pub(crate) fn for_each_of(
        &self,
        subject: &[u8],
        visit: impl FnMut(&[u8], &[u8]),
    ) -> Result<(), ReadError> {
        self.store.for_each_of(subject, visit)
    }

    pub(crate) fn subjects(&self) -> impl Iterator<Item = Result<Vec<u8>, ReadError>> + '_ {
        self.store.subjects()
    }

    pub(crate) fn dir(&self) -> &Path {
        self.store.dir()
    }
}
