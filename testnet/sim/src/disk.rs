//! A simulated disk with the guarantees of the real store. Write batches become durable atomically
//! and in order; the real store detects a torn frame by its checksum and truncates it on open.
//! After a crash, an unacknowledged batch may be either lost or present.

use hundi_engine::Write;
use hundi_ledger::id::AuthorId;
use hundi_ledger::record::item::Subject;
use hundi_ledger::replica::{Key, Shelf};
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::rc::Rc;

/// Stored bytes, reference-counted so that disk images are cheap to clone.
type Bytes = Rc<[u8]>;

/// A snapshot of a disk's contents.
#[derive(Clone, Debug, Default)]
pub(super) struct Image {
    items: BTreeMap<Subject, BTreeMap<Key, Bytes>>,
    state: BTreeMap<Vec<u8>, Bytes>,
}

/// A disk's current fault mode.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Health {
    /// No fault.
    Healthy,
    /// Every write takes seconds.
    Slow,
    /// Every write fails.
    Full,
}

/// The value that a write replaced, for rolling it back in a crash.
enum Undo {
    Item(Key, Option<Bytes>),
    State(Vec<u8>, Option<Bytes>),
}

/// A write batch that is not yet known to be durable.
struct Batch {
    number: u64,
    undo: Vec<Undo>,
}

/// One device's disk. Reads include writes that are not durable yet, as in the real store.
pub(super) struct Disk {
    image: Image,
    pending: VecDeque<Batch>,
    pub(super) health: Health,
    /// Number of upcoming reads that will fail.
    pub(super) failing_reads: Cell<u32>,
    /// Number of reads that have failed since the device started.
    pub(super) failed_reads: Cell<u32>,
    /// Injected bug: a crash loses writes that were acknowledged as durable.
    pub(super) loses_synced_writes: bool,
    /// Injected bug: item deletions are ignored.
    pub(super) ignores_deletes: bool,
    /// Undo log of the acknowledged writes that the injected bug loses in a crash.
    synced_undo: Vec<Undo>,
    /// Items that were already durable when the last sync overwrote or deleted them.
    replaced: BTreeSet<Key>,
}

impl Disk {
    pub(super) fn new(image: Image) -> Self {
        let (failing_reads, failed_reads) = (Cell::new(0), Cell::new(0));
        let pending = VecDeque::new();
        let (health, lies, hoards, lied) = (Health::Healthy, false, false, Vec::new());
        let replaced = BTreeSet::new();
        Self {
            image,
            pending,
            health,
            failing_reads,
            failed_reads,
            loses_synced_writes: lies,
            ignores_deletes: hoards,
            synced_undo: lied,
            replaced,
        }
    }

    /// Queues a write batch. Returns `false` if the disk is full.
    pub(super) fn write(&mut self, number: u64, writes: Vec<Write>) -> bool {
        if self.health == Health::Full {
            return false;
        }
        let forgets = |write: &Write| matches!(write, Write::DeleteItem { .. });
        let writes = writes.into_iter().filter(|write| !self.ignores_deletes || !forgets(write));
        let undo = writes.map(|write| self.image.write(write)).collect();
        self.pending.push_back(Batch { number, undo });
        true
    }

    /// Makes up to `count` of the oldest batches durable, and returns the number of the last one.
    pub(super) fn sync(&mut self, count: usize) -> Option<u64> {
        let count = count.min(self.pending.len());
        let mut number = None;
        self.replaced.clear();
        for batch in self.pending.drain(..count) {
            number = Some(batch.number);
            self.replaced.extend(batch.undo.iter().filter_map(|undo| match undo {
                Undo::Item(key, Some(_)) => Some(*key),
                _ => None,
            }));
            if self.loses_synced_writes {
                self.synced_undo.extend(batch.undo);
            }
        }
        number
    }

    /// Returns the number of batches that are not durable yet.
    pub(super) fn unsynced(&self) -> usize {
        self.pending.len()
    }

    /// Simulates a power cut that rolls back all but the first `kept` pending batches.
    pub(super) fn crash(&mut self, kept: usize) {
        while self.pending.len() > kept {
            let Some(batch) = self.pending.pop_back() else { break };
            for undo in batch.undo.into_iter().rev() {
                self.image.undo(undo);
            }
        }
        self.pending.clear();
        for undo in std::mem::take(&mut self.synced_undo).into_iter().rev() {
            self.image.undo(undo);
        }
        self.failing_reads.set(0);
        self.failed_reads.set(0);
    }

    /// Returns the number of stored log entries by `author`.
    pub(super) fn entries_of(&self, author: &AuthorId) -> usize {
        self.image.entries_of(author)
    }

    /// Returns a snapshot that includes pending writes, for a backup or clone.
    pub(super) fn image(&self) -> Image {
        self.image.clone()
    }

    /// Whether the item was first written by a batch that is still pending. A durable item that is
    /// deleted and rewritten does not count.
    pub(super) fn is_pending(&self, key: &Key) -> bool {
        if self.replaced.contains(key) {
            return false;
        }
        let mut undo = self.pending.iter().flat_map(|batch| &batch.undo);
        let about = |undo: &&Undo| matches!(undo, Undo::Item(held, _) if held == key);
        matches!(undo.find(about), Some(Undo::Item(_, None)))
    }

    fn read_fails(&self) -> bool {
        let left = self.failing_reads.get();
        if left > 0 {
            self.failing_reads.set(left - 1);
            self.failed_reads.set(self.failed_reads.get() + 1);
        }
        left > 0
    }
}

impl Shelf for Disk {
    fn item(&self, key: &Key) -> Option<Vec<u8>> {
        // The driver checks `failed_reads` after the engine returns.
        if self.read_fails() { None } else { self.image.item(key).map(|bytes| bytes.to_vec()) }
    }

    fn items(&self, author: &AuthorId) -> Vec<Vec<u8>> {
        if self.read_fails() { Vec::new() } else { self.image.items(author) }
    }
}

impl Image {
    fn write(&mut self, write: Write) -> Undo {
        match write {
            Write::Item { key, bytes } => {
                let held = self.items.entry(key.subject()).or_default();
                Undo::Item(key, held.insert(key, bytes.into()))
            }
            Write::DeleteItem { key } => {
                let held = self.items.get_mut(&key.subject());
                Undo::Item(key, held.and_then(|held| held.remove(&key)))
            }
            Write::State { key, bytes } => {
                let old = self.state.insert(key.clone(), bytes.into());
                Undo::State(key, old)
            }
            Write::DeleteState { key } => {
                let old = self.state.remove(&key);
                Undo::State(key, old)
            }
        }
    }

    fn undo(&mut self, undo: Undo) {
        match undo {
            Undo::Item(key, Some(old)) => {
                self.items.entry(key.subject()).or_default().insert(key, old);
            }
            Undo::Item(key, None) => {
                self.items.get_mut(&key.subject()).map(|held| held.remove(&key));
            }
            Undo::State(key, Some(old)) => drop(self.state.insert(key, old)),
            Undo::State(key, None) => drop(self.state.remove(&key)),
        }
    }

    fn item(&self, key: &Key) -> Option<&Bytes> {
        self.items.get(&key.subject())?.get(key)
    }

    fn items(&self, author: &AuthorId) -> Vec<Vec<u8>> {
        let held = self.items.get(&Subject::Author(*author));
        held.into_iter().flat_map(|held| held.values()).map(|bytes| bytes.to_vec()).collect()
    }

    /// Returns the number of stored log entries by `author`.
    pub(super) fn entries_of(&self, author: &AuthorId) -> usize {
        let held = self.items.get(&Subject::Author(*author));
        let keys = held.into_iter().flat_map(|held| held.keys());
        keys.filter(|key| matches!(key, Key::Entry(..))).count()
    }

    /// Returns all items about banks (as opposed to authors), which the engine must load first.
    pub(super) fn bank_items(&self) -> Vec<Vec<u8>> {
        let banks = self.items.iter().filter(|(subject, _)| matches!(subject, Subject::Bank(_)));
        banks.flat_map(|(_, held)| held.values()).map(|bytes| bytes.to_vec()).collect()
    }

    /// Iterates over the engine's private key-value state.
    pub(super) fn state(&self) -> impl Iterator<Item = (&[u8], &[u8])> {
        self.state.iter().map(|(key, bytes)| (key.as_slice(), &**bytes))
    }

    pub(super) fn every_item(&self) -> impl Iterator<Item = (&Key, &[u8])> {
        self.items.values().flatten().map(|(key, bytes)| (key, &**bytes))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_ledger::id::{BankNumber, Hash, PublicKey};

    fn put(key: u8, value: u8) -> Vec<Write> {
        vec![Write::State { key: vec![key], bytes: vec![value] }]
    }

    fn stored_state(disk: &Disk) -> Vec<(u8, u8)> {
        disk.image.state().map(|(key, bytes)| (key[0], bytes[0])).collect()
    }

    #[test]
    fn crash_keeps_prefix_of_pending_writes() {
        let mut disk = Disk::new(Image::default());
        assert!(disk.write(1, put(1, 1)));
        assert_eq!(disk.sync(1), Some(1));
        assert!(disk.write(2, put(1, 2)) && disk.write(3, put(2, 3)));
        assert!(disk.write(4, vec![Write::DeleteState { key: vec![1] }]));
        assert_eq!(stored_state(&disk), [(2, 3)]);
        disk.crash(1);
        assert_eq!(stored_state(&disk), [(1, 2)], "the first of three was on the disk already");
        assert!(disk.write(5, put(1, 9)));
        disk.crash(0);
        assert_eq!(stored_state(&disk), [(1, 2)]);
        disk.health = Health::Full;
        assert!(!disk.write(6, put(3, 3)));
    }

    #[test]
    fn rewriting_already_persisted_item_does_not_mark_it_unsynced() {
        let author = AuthorId { bank: BankNumber(1), key: PublicKey([1; 32]) };
        let key = Key::Entry(author, Hash([2; 32]));
        let (put, delete) = (Write::Item { key, bytes: vec![1] }, Write::DeleteItem { key });
        let mut disk = Disk::new(Image::default());
        assert!(disk.write(1, vec![put.clone()]) && disk.is_pending(&key));
        assert_eq!(disk.sync(1), Some(1));
        assert!(disk.write(2, vec![delete.clone(), put.clone()]) && !disk.is_pending(&key));
        assert!(disk.write(3, vec![delete]) && disk.write(4, vec![put]));
        assert_eq!(disk.sync(2), Some(3));
        assert!(!disk.is_pending(&key), "what waited for 1 leaves now");
    }
}
