//! Batched reads. Nearby records are coalesced into one system call and large gaps are skipped: an
//! author's items tend to be contiguous, while the engine's state is scattered between them.

use std::sync::{Arc, PoisonError};

use super::codec::Record;
use super::index::{self, Location, PAGE_PREFIX, page_key};
use super::segment::Segment;
use super::{ReadError, Store, Values, read_item};

/// Largest gap between two records that is read through, in bytes. It costs about as much as a
/// second system call.
const GAP_BYTES_MAX: u64 = 8 * 1024;
/// Maximum size of one coalesced read, in bytes, unless a single record is larger.
const RUN_BYTES_MAX: u64 = 1024 * 1024;

/// Location of a record: segment ID, offset and length in bytes.
type RecordLocation = (u64, u64, usize);

impl Store {
    /// Returns a subject's key-value pairs, sorted by key.
    pub fn values(&self, subject: &[u8]) -> Result<Values, ReadError> {
        let mut items = self.scan(subject, None).collect::<Result<Vec<_>, _>>()?;
        items.sort_unstable_by_key(|(_, item)| (item.segment, item.offset));
        let places: Vec<RecordLocation> =
            items.iter().map(|(key, item)| record_location(subject, key, item)).collect();
        let mut values = Values::with_capacity(items.len());
        let mut items = items.into_iter();
        let segment = |id| self.segment(id);
        read_locations(&places, segment, |_, found| {
            let Some((key, item)) = items.next() else { return Ok(()) };
            let record = found
                .and_then(|(segment, bytes)| read_item(segment, (subject, &key), &item, bytes));
            let value = match record.and_then(|record| self.value_of(&record)) {
                Some(value) => Some(value.into_owned()),
                // The record was moved, changed or damaged since the index was read; look it up
                // again.
                None => self.get(subject, &key)?,
            };
            values.extend(value.map(|value| (key, value)));
            Ok(())
        })?;
        values.sort_unstable();
        Ok(values)
    }

    /// Returns the first `limit` of a subject's live keys that sort after `after`.
    pub fn keys_after(
        &self,
        subject: &[u8],
        after: &[u8],
        limit: usize,
    ) -> Result<Vec<Vec<u8>>, ReadError> {
        self.scan(subject, Some(after)).take(limit).map(|it| Ok(it?.0)).collect()
    }

    /// Returns a subject's live keys in ascending order.
    pub fn keys(&self, subject: &[u8]) -> Result<Vec<Vec<u8>>, ReadError> {
        self.scan(subject, None).map(|it| Ok(it?.0)).collect()
    }

    /// Returns the subjects that have a live key, ordered by length and then by content.
    pub fn subjects(&self) -> impl Iterator<Item = Result<Vec<u8>, ReadError>> + '_ {
        let mut last: Option<Vec<u8>> = None;
        self.index.scan(vec![PAGE_PREFIX], Vec::new()).filter_map(move |item| match item {
            Ok((key, _)) => {
                let (subject, _) = index::split_key(&key)?;
                (last.as_deref() != Some(subject)).then(|| Ok(last.insert(subject.into()).clone()))
            }
            Err(error) => Some(Err(self.index_error(error))),
        })
    }

    /// Iterates in order over a subject's live keys, or those that sort after `after`.
    fn scan(
        &self,
        subject: &[u8],
        after: Option<&[u8]>,
    ) -> impl Iterator<Item = Result<(Vec<u8>, Location), ReadError>> + use<'_> {
        let prefix = page_key(subject, &[]);
        let (skipped, after) = (prefix.len(), after.map(|it| page_key(subject, it)));
        self.index.scan(prefix, after.unwrap_or_default()).map(move |item| {
            let (mut key, item) = item.map_err(|error| self.index_error(error))?;
            key.drain(..skipped);
            Ok((key, item))
        })
    }

    /// Calls `visit(subject, key, value)` for every entry in a consistent snapshot of the store.
    /// Entries come in disk order, which is the fastest but has no other meaning. A damaged record
    /// causes an error; in salvage mode it is skipped, and [`Store::check`] reports it.
    pub fn for_each(&self, visit: impl FnMut(&[u8], &[u8], &[u8])) -> Result<(), ReadError> {
        self.visit(None, visit)
    }

    /// Like [`Store::for_each`], but calls `visit(key, value)` for one subject only.
    pub fn for_each_of(
        &self,
        subject: &[u8],
        mut visit: impl FnMut(&[u8], &[u8]),
    ) -> Result<(), ReadError> {
        self.visit(Some(subject), |_, key, value| visit(key, value))
    }

    fn visit(
        &self,
        subject: Option<&[u8]>,
        mut visit: impl FnMut(&[u8], &[u8], &[u8]),
    ) -> Result<(), ReadError> {
        let (segments, mut places) = {
            let _writer = self.writer.lock().unwrap_or_else(PoisonError::into_inner);
            let mut places: Vec<RecordLocation> = Vec::new();
            let prefix = subject.map_or_else(|| vec![PAGE_PREFIX], |it| page_key(it, &[]));
            let memtable = self.index.memtable();
            let look = index::each_item(self.index.pages(), &prefix, |subject, key, item| {
                let is_replaced =
                    !memtable.is_empty() && memtable.contains_key(&page_key(subject, key));
                if item.is_live() && !is_replaced {
                    places.push(record_location(subject, key, &item));
                }
            });
            look.map_err(|error| self.index_error(error))?;
            let recent = memtable.iter().filter(|(key, _)| key.starts_with(&prefix));
            places.extend(recent.filter_map(|(key, item)| {
                let (subject, key) = index::split_key(key)?;
                Some(record_location(subject, key, &item.filter(Location::is_live)?))
            }));
            (self.segments.read().unwrap_or_else(PoisonError::into_inner).clone(), places)
        };
        places.sort_unstable();
        let segment = |id: u64| segments.get(&id).cloned();
        read_locations(&places, segment, |&(id, offset, _), found| {
            let record = found
                .and_then(|(segment, bytes)| Record::decode(&segment.header.key, offset, bytes));
            let opened = record.and_then(|it| Some((it.subject, it.key, self.value_of(&it)?)));
            match (opened, segments.get(&id)) {
                (Some((subject, key, value)), _) => visit(subject, key, &value),
                (None, None) => {
                    return Err(ReadError::IndexCorrupt { path: self.index.dir().to_path_buf() });
                }
                (None, Some(_)) if self.options.salvage => {}
                (None, Some(segment)) => {
                    return Err(ReadError::Corrupt { path: segment.path.clone(), offset });
                }
            }
            Ok(())
        })
    }
}

fn record_location(subject: &[u8], key: &[u8], item: &Location) -> RecordLocation {
    (item.segment, item.offset, item.bytes(subject, key) as usize)
}

fn end_offset(place: &RecordLocation) -> u64 {
    place.1 + place.2 as u64
}

/// Returns how many of the leading sorted locations can be coalesced into one read.
fn coalesced_count(places: &[RecordLocation]) -> usize {
    let mut count = 1;
    while let (Some(first), Some(last), Some(next)) =
        (places.first(), places.get(count - 1), places.get(count))
        && next.0 == first.0
        && next.1.saturating_sub(end_offset(last)) <= GAP_BYTES_MAX
        && end_offset(next).saturating_sub(first.1) <= RUN_BYTES_MAX
    {
        count += 1;
    }
    count
}

/// Calls `visit` for each location in order, with its segment and bytes, or `None` if they are
/// unavailable.
fn read_locations(
    mut places: &[RecordLocation],
    segment: impl Fn(u64) -> Option<Arc<Segment>>,
    mut visit: impl FnMut(&RecordLocation, Option<(&Segment, &[u8])>) -> Result<(), ReadError>,
) -> Result<(), ReadError> {
    let mut held: Option<Arc<Segment>> = None;
    while let Some(&(id, start, _)) = places.first() {
        if held.as_ref().is_none_or(|held| held.id() != id) {
            held = segment(id);
        }
        let (now, later) = places.split_at(coalesced_count(places));
        let bytes = now.iter().map(end_offset).max().unwrap_or(start) - start;
        let read = held.as_ref().map(|held| held.read(start, bytes as usize)).transpose()?;
        match (read.flatten(), &held) {
            (Some(read), Some(held)) => {
                for place in now {
                    let from = (place.1 - start) as usize;
                    let bytes = read.get(from..from + place.2);
                    visit(place, bytes.map(|bytes| (&**held, bytes)))?;
                }
            }
            // The file ends inside the coalesced range, so read the records one by one.
            (_, Some(held)) if now.len() > 1 => {
                for place in now {
                    let read = held.read(place.1, place.2)?;
                    visit(place, read.as_deref().map(|bytes| (&**held, bytes)))?;
                }
            }
            _ => now.iter().try_for_each(|place| visit(place, None))?,
        }
        places = later;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nearby_records_coalesce_into_one_read() {
        let gap = GAP_BYTES_MAX;
        assert_eq!(coalesced_count(&[(1, 0, 10)]), 1);
        assert_eq!(
            coalesced_count(&[(1, 0, 10), (1, 10, 5), (1, 15 + gap, 1), (1, 17 + 2 * gap, 1)]),
            3
        );
        assert_eq!(coalesced_count(&[(1, 0, 10), (2, 10, 5)]), 1);
        let far = RUN_BYTES_MAX as usize;
        assert_eq!(
            coalesced_count(&[(1, 0, far - 1), (1, far as u64 - 1, 1), (1, far as u64, 1)]),
            2
        );
        assert_eq!(coalesced_count(&[(1, 0, 2 * far), (1, 2 * far as u64, 1)]), 1);
    }
}
