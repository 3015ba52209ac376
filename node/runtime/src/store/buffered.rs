//! The index's database, with a write buffer. A page that changes many times between two syncs is
//! written to sled once.

use super::barrier::{Barrier, BarrierError, DurableSled};
use sled::IVec;
use std::collections::BTreeMap;
use std::ops::{Bound, RangeInclusive};
use std::path::Path;
use std::sync::{PoisonError, RwLock};

/// How many of sled's rows a scan reads while it holds the lock.
const SCAN_ROWS: usize = 64;

/// New values by key. `None` removes a row.
pub(super) type Changes = BTreeMap<Vec<u8>, Option<IVec>>;
type Row = (IVec, IVec);

pub(super) struct BufferedSled {
    sled: DurableSled,
    buffer: RwLock<Changes>,
}

impl BufferedSled {
    pub(super) fn open(
        config: sled::Config,
        dir: &Path,
        barrier: Barrier,
    ) -> Result<Self, BarrierError> {
        Ok(Self { sled: DurableSled::open(config, dir, barrier)?, buffer: RwLock::default() })
    }

    pub(super) fn dir(&self) -> &Path {
        self.sled.dir()
    }

    /// Returns the database without the buffered changes.
    pub(super) fn written(&self) -> &sled::Db {
        self.sled.db()
    }

    /// Buffers changes, and returns the number of buffered rows.
    pub(super) fn apply(&self, changes: Changes) -> usize {
        let mut buffer = self.buffer.write().unwrap_or_else(PoisonError::into_inner);
        buffer.extend(changes);
        buffer.len()
    }

    /// Moves the buffer to sled, in one atomic batch.
    pub(super) fn write(&self) -> Result<(), BarrierError> {
        let mut buffer = self.buffer.write().unwrap_or_else(PoisonError::into_inner);
        if buffer.is_empty() {
            return Ok(());
        }
        let mut batch = sled::Batch::default();
        for (key, value) in &*buffer {
            match value {
                Some(value) => batch.insert(&**key, value),
                None => batch.remove(&**key),
            }
        }
        let failed = |source| BarrierError::Sled { path: self.dir().to_path_buf(), source };
        self.written().apply_batch(batch).map(|()| buffer.clear()).map_err(failed)
    }

    /// Returns once all changes would survive power loss.
    pub(super) fn wait(&self) -> Result<(), BarrierError> {
        self.write().and_then(|()| self.sled.wait())
    }

    /// Returns the row with the greatest key in `range`.
    pub(super) fn last_in(&self, range: RangeInclusive<Vec<u8>>) -> sled::Result<Option<Row>> {
        let buffer = self.buffer.read().unwrap_or_else(PoisonError::into_inner);
        let buffered = buffer.range(range.clone()).rev().find_map(buffered_row);
        let is_current =
            |row: &sled::Result<Row>| !row.as_ref().is_ok_and(|it| buffer.contains_key(&*it.0));
        let first = buffered.as_ref().map_or(&**range.start(), |(key, _)| key);
        let later = self.written().range(first..=range.end()).rfind(is_current);
        Ok(later.transpose()?.or(buffered))
    }

    /// Iterates over the rows whose keys begin with `prefix`, from the key `first`.
    pub(super) fn scan(
        &self,
        prefix: Vec<u8>,
        first: Vec<u8>,
    ) -> impl Iterator<Item = sled::Result<Row>> {
        let mut next = Some(first);
        let read = move || match self.read_rows(&prefix, next.take()?) {
            Ok((rows, following)) => {
                next = following;
                Some(Vec::from_iter(rows.into_iter().map(Ok)))
            }
            Err(error) => Some(vec![Err(error)]),
        };
        std::iter::from_fn(read).flatten()
    }

    /// Returns the next rows of a scan, and the key at which it continues.
    fn read_rows(
        &self,
        prefix: &[u8],
        first: Vec<u8>,
    ) -> sled::Result<(Vec<Row>, Option<Vec<u8>>)> {
        let buffer = self.buffer.read().unwrap_or_else(PoisonError::into_inner);
        let written = self.written().range(&*first..).take(SCAN_ROWS + 1);
        let written =
            written.take_while(|row| !matches!(row, Ok((key, _)) if !key.starts_with(prefix)));
        let mut rows = written.collect::<sled::Result<Vec<Row>>>()?;
        let next = rows.get(SCAN_ROWS).map(|(key, _)| key.to_vec());
        rows.truncate(SCAN_ROWS);
        rows.retain(|(key, _)| !buffer.contains_key(&**key));
        let span = (Bound::Included(first), next.clone().map_or(Bound::Unbounded, Bound::Excluded));
        let changed = buffer.range(span).take_while(|(key, _)| key.starts_with(prefix));
        rows.extend(changed.filter_map(buffered_row));
        rows.sort();
        Ok((rows, next))
    }
}

fn buffered_row((key, value): (&Vec<u8>, &Option<IVec>)) -> Option<Row> {
    Some((IVec::from(&**key), value.clone()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_match_a_map_whether_changes_are_buffered_or_written() {
        let dir = tempfile::tempdir().unwrap();
        let db = BufferedSled::open(sled::Config::new(), dir.path(), Barrier::Off).unwrap();
        let mut model = BTreeMap::new();
        for step in 0..3_000_u32 {
            let [prefix, key, value, probe, ..] = *blake3::hash(&step.to_le_bytes()).as_bytes();
            let (prefix, value) = (prefix % 3, (value > 64).then(|| IVec::from(&[value])));
            model.insert(vec![prefix, key], value.clone());
            db.apply(Changes::from([(vec![prefix, key], value)]));
            if step % 400 == 0 {
                db.write().unwrap();
            }
            let probe = vec![prefix, probe];
            let before = model.range(vec![prefix]..=probe.clone()).rev().find_map(buffered_row);
            assert_eq!(db.last_in(vec![prefix]..=probe.clone()).unwrap(), before);
            let after = model.range(probe.clone()..vec![prefix + 1]).filter_map(buffered_row);
            assert!(db.scan(vec![prefix], probe).map(Result::unwrap).eq(after), "step {step}");
        }
    }
}
