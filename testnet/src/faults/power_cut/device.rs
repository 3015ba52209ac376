//! Power-cut workload for a device's store: deterministic batches of puts and deletes. Segments are
//! small, so that cuts also hit segment rollover and compaction.

use super::workload::{Failure, Model, VerifiedStore, Workload};
use super::writer::WriterProgress;
use anyhow::Result;
use hundi_node::store::{Store, StoreOptions, Write};
use hundi_seeded::SeededRng;
use std::collections::BTreeMap;
use std::path::Path;

/// The two-part store key under which the last batch's number is stored.
const COUNTER: (&[u8], &[u8]) = (b"counter", b"batch");
/// Segment size, in bytes.
const SEGMENT_BYTES: u64 = 64 * 1024;
/// Maximum bytes of store compaction work after each batch.
const COMPACTION_BYTES: u64 = 16 * 1024;

type Contents = BTreeMap<(Vec<u8>, Vec<u8>), Vec<u8>>;

/// Generates batch `n` deterministically.
fn batch(n: u64) -> Vec<Write> {
    let mut rng = SeededRng::new(n);
    let mut batch = Vec::new();
    for _ in 0..1 + rng.below(12) {
        let subject = vec![rng.below(12) as u8; 33];
        let key = rng.below(30).to_le_bytes().to_vec();
        if rng.below(4) == 0 {
            batch.push(Write::Delete { subject, key });
        } else {
            let value = vec![n as u8; rng.below(900) as usize];
            batch.push(Write::Put { subject, key, value });
        }
    }
    let (subject, key) = (COUNTER.0.to_vec(), COUNTER.1.to_vec());
    batch.push(Write::Put { subject, key, value: n.to_le_bytes().to_vec() });
    batch
}

fn options(options: StoreOptions) -> StoreOptions {
    StoreOptions { segment_bytes: SEGMENT_BYTES, ..options }
}

fn last_batch(store: &Store) -> Result<u64> {
    let value = store.get(COUNTER.0, COUNTER.1)?;
    Ok(match value {
        Some(value) => u64::from_le_bytes(value.as_slice().try_into()?),
        None => 0,
    })
}

/// Writes the generated batches to a device store.
pub(super) struct DeviceWorkload {
    store: Store,
    done: u64,
}

impl DeviceWorkload {
    /// Opens the store, and resumes after its last batch.
    pub(super) fn open(dir: &Path, store: StoreOptions) -> Result<Self> {
        let (store, _) = Store::open(dir, options(store))?;
        let done = last_batch(&store)?;
        Ok(Self { store, done })
    }
}

impl Workload for DeviceWorkload {
    fn done(&self) -> u64 {
        self.done
    }

    fn write(&mut self) -> Result<bool> {
        self.done += 1;
        self.store.commit(&batch(self.done))?;
        Ok(self.store.compact(COMPACTION_BYTES)?.freed_bytes > 0)
    }
}

/// Model of the device store's expected contents.
#[derive(Default)]
pub(super) struct DeviceModel {
    done: u64,
    contents: Contents,
}

impl DeviceModel {
    fn advance_to(&mut self, done: u64) {
        for write in (self.done + 1..=done).flat_map(batch) {
            match write {
                Write::Put { subject, key, value } => {
                    drop(self.contents.insert((subject, key), value));
                }
                Write::Delete { subject, key } => drop(self.contents.remove(&(subject, key))),
            }
        }
        self.done = done;
    }
}

impl Model for DeviceModel {
    fn done(&self) -> u64 {
        self.done
    }

    fn verify(&mut self, dir: &Path, progress: &WriterProgress) -> Result<VerifiedStore, Failure> {
        let (store, opened) = Store::open(dir, options(StoreOptions::default()))
            .map_err(|error| Failure::Unopened(error.to_string()))?;
        let found = last_batch(&store)?;
        if found < self.done {
            return Err(Failure::Lost(format!("{found} batches, there were {}", self.done)));
        }
        progress.check_batch_count(found)?;
        self.advance_to(found);
        let (mut contents, mut again) = (Contents::new(), false);
        let visited = store.for_each(|subject, key, value| {
            again |= contents.insert((subject.to_vec(), key.to_vec()), value.to_vec()).is_some();
        });
        visited.map_err(|error| Failure::Contradiction(error.to_string()))?;
        if again || contents != self.contents {
            let finding = format!("batch {found} or one before it is not whole");
            return Err(Failure::Contradiction(finding));
        }
        Failure::from_check(&store)?;
        Ok(VerifiedStore { done: found, opened })
    }
}
