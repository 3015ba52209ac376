//! The index as readers and commits see it: sled's pages, under a memtable of recent changes.
//!
//! A commit only adds to the memtable. A flush then reads and writes each page once, however often
//! its keys have changed.

use super::barrier::{Barrier, BarrierError, DurableSled};
use super::index::{self, Draft, IndexError, Location, Meta, SegmentUsage, page_key};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

/// New locations by [`page_key`]. `None` removes a tombstone. Until a flush, [`Location::first`]
/// ignores the key's older values.
pub(super) type Changes = BTreeMap<Vec<u8>, Option<Location>>;

pub(super) struct Index {
    sled: DurableSled,
    memtable: RwLock<Changes>,
}

impl Index {
    pub(super) fn open(
        config: sled::Config,
        dir: &Path,
        barrier: Barrier,
    ) -> Result<Self, BarrierError> {
        Ok(Self { sled: DurableSled::open(config, dir, barrier)?, memtable: RwLock::default() })
    }

    pub(super) fn dir(&self) -> &Path {
        self.sled.dir()
    }

    /// Returns the pages, which lack the memtable's changes.
    pub(super) fn pages(&self) -> &sled::Db {
        self.sled.db()
    }

    pub(super) fn memtable(&self) -> RwLockReadGuard<'_, Changes> {
        self.memtable.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn memtable_mut(&self) -> RwLockWriteGuard<'_, Changes> {
        self.memtable.write().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds changes to the memtable, and returns its size.
    pub(super) fn add(&self, changes: Changes) -> usize {
        let mut memtable = self.memtable_mut();
        for (key, location) in changes {
            let held = memtable.entry(key).or_default();
            *held = location.map(|it| it.after(held.as_ref()));
        }
        memtable.len()
    }

    /// Moves the memtable to the pages in one atomic batch, with the position `meta`. The caller
    /// must hold the store's write lock.
    pub(super) fn flush(
        &self,
        meta: &mut Meta,
        usage: &mut SegmentUsage,
    ) -> Result<(), IndexError> {
        let mut draft = Draft::new(self.pages());
        for (key, location) in &*self.memtable() {
            let (subject, key) = index::split_key(key).ok_or(IndexError::Damaged)?;
            draft.set(subject, key, *location)?;
        }
        if draft.len() > 0 || Meta::load(self.pages())? != Some(*meta) {
            draft.write(meta, usage)?;
        }
        self.memtable_mut().clear();
        Ok(())
    }

    /// Returns once the pages would survive power loss.
    pub(super) fn wait(&self) -> Result<(), BarrierError> {
        self.sled.wait()
    }

    /// Returns the location of a key's value, if it has one.
    pub(super) fn get(&self, subject: &[u8], key: &[u8]) -> Result<Option<Location>, IndexError> {
        // A flush writes the pages before it clears the memtable.
        let recent = self.memtable().get(&page_key(subject, key)).copied();
        let found = recent.map_or_else(|| index::find(self.pages(), subject, key), Ok)?;
        Ok(found.filter(Location::is_live))
    }

    /// Iterates in order over the live keys that begin with `prefix` and sort after `after`. All
    /// three are [`page_key`]s.
    pub(super) fn scan(
        &self,
        prefix: Vec<u8>,
        mut after: Vec<u8>,
    ) -> impl Iterator<Item = Result<(Vec<u8>, Location), IndexError>> + use<> {
        let first = prefix.clone().max(after.clone());
        let memtable = self.memtable();
        let recent = memtable.range(first.clone()..).take_while(|it| it.0.starts_with(&prefix));
        let recent = Vec::from_iter(recent.map(|(key, location)| (key.clone(), *location)));
        drop(memtable);
        let mut recent = recent.into_iter().peekable();
        let mut stored = index::items_from(self.pages(), prefix, first).peekable();
        std::iter::from_fn(move || {
            loop {
                let is_next = |(key, _): &(Vec<u8>, _)| {
                    stored.peek().is_none_or(|it| it.as_ref().is_ok_and(|it| *key <= it.0))
                };
                let (key, location) = match recent.next_if(is_next) {
                    Some(change) => change,
                    None => match stored.next()? {
                        Ok((key, location)) => (key, Some(location)),
                        Err(error) => return Some(Err(error)),
                    },
                };
                // This also skips what the memtable overrides, or a concurrent page split repeats.
                if key > after {
                    after.clone_from(&key);
                    if let Some(location) = location.filter(Location::is_live) {
                        return Some(Ok((key, location)));
                    }
                }
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_match_a_map_before_and_after_flushes() {
        let dir = tempfile::tempdir().unwrap();
        let index = Index::open(sled::Config::new(), dir.path(), Barrier::Off).unwrap();
        let mut meta = Meta { segment: 1, offset: 0, next_sequence: 0, items: 0, fingerprint: 0 };
        let (mut usage, mut model) = (SegmentUsage::default(), BTreeMap::new());
        for step in 0..3_000_u64 {
            let [subject, key, kind, probe, ..] = *blake3::hash(&step.to_le_bytes()).as_bytes();
            let (subject, key, probe) = ([subject % 3], [key; 30], [probe; 30]);
            let deleted = (kind < 64).then_some(1);
            let value_bytes = usize::from(deleted.is_none());
            let location = Location { first: 1, segment: 1, offset: step, value_bytes, deleted };
            let location = (kind >= 16).then_some(location);
            model.insert(page_key(&subject, &key), location.filter(Location::is_live));
            index.add(Changes::from([(page_key(&subject, &key), location)]));
            if step % 400 == 399 {
                index.flush(&mut meta, &mut usage).unwrap();
                assert_eq!(meta.items, model.values().flatten().count() as u64);
            }
            let (prefix, after) = (page_key(&subject, &[]), page_key(&subject, &probe));
            assert_eq!(index.get(&subject, &probe).unwrap(), model.get(&after).copied().flatten());
            if step % 8 == 0 {
                let later = model.iter().filter(|it| it.0.starts_with(&prefix) && *it.0 > after);
                let later = Vec::from_iter(later.filter_map(|it| Some((it.0.clone(), (*it.1)?))));
                assert!(index.scan(prefix, after).map(Result::unwrap).eq(later), "step {step}");
            }
        }
    }

    #[test]
    fn key_remembers_its_oldest_segment_across_changes_and_flushes() {
        let dir = tempfile::tempdir().unwrap();
        let index = Index::open(sled::Config::new(), dir.path(), Barrier::Off).unwrap();
        let mut meta = Meta { segment: 1, offset: 0, next_sequence: 0, items: 0, fingerprint: 0 };
        let mut usage = SegmentUsage::default();
        for segments in [[1, 2], [3, 4]] {
            for segment in segments {
                let location = Location::of_value(segment, 0, 1);
                index.add(Changes::from([(page_key(b"s", b"k"), Some(location))]));
            }
            index.flush(&mut meta, &mut usage).unwrap();
            let found = index.get(b"s", b"k").unwrap().unwrap();
            assert_eq!((found.first, found.segment), (1, segments[1]));
        }
    }
}
