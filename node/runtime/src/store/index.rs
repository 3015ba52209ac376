//! Store index in sled. One packed record (a page) per subject maps its keys to segment locations;
//! large subjects are split into pages by key range. A metadata record holds the last indexed
//! batch. Both are written in one sled batch, so sled always recovers to a batch boundary. The
//! index is derived data: `open.rs` rebuilds it from the segments after any fault.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::panic::resume_unwind;
use std::thread;

use super::codec::record_bytes;
use super::limits::{KEY_BYTES_MAX, PAGE_BYTES_MAX, SUBJECT_BYTES_MAX};

const META_KEY: &[u8] = b"m";
pub(super) const PAGE_PREFIX: u8 = b's';
const META_VERSION: u8 = 1;
const TAG_BYTES: usize = 8;
/// Number of index pages handed to the worker thread at once: a few megabytes.
const PAGES_PER_CHUNK: usize = 1_024;

/// The place of one key's latest record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Location {
    /// The oldest segment that may still hold a value of this key. A tombstone must be kept while
    /// any segment does, or an index rebuild would resurrect the value.
    pub(super) first: u64,
    pub(super) segment: u64,
    pub(super) offset: u64,
    pub(super) value_bytes: usize,
    /// Set for a tombstone: the newest segment that may hold a value of this key.
    pub(super) deleted: Option<u64>,
}

impl Location {
    /// Locates a key's first value.
    pub(super) fn of_value(segment: u64, offset: u64, value_bytes: usize) -> Self {
        Self { first: segment, segment, offset, value_bytes, deleted: None }
    }

    /// Locates a tombstone that replaces this record.
    pub(super) fn deleted_at(self, segment: u64, offset: u64) -> Self {
        let deleted = self.deleted.or(Some(self.segment));
        Self { first: self.first, segment, offset, value_bytes: 0, deleted }
    }

    /// Takes account of the key's `older` record.
    pub(super) fn after(self, older: Option<&Self>) -> Self {
        Self { first: older.map_or(self.first, |it| it.first.min(self.first)), ..self }
    }

    pub(super) fn is_live(&self) -> bool {
        self.deleted.is_none()
    }

    /// Returns the size of the record in its segment, in bytes.
    pub(super) fn bytes(&self, subject: &[u8], key: &[u8]) -> u64 {
        record_bytes(subject.len(), key.len(), self.value_bytes) as u64
    }
}

/// An index page: the entries of one subject, or of a range of its keys, sorted by key.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Page {
    pub(super) items: Vec<(Vec<u8>, Location)>,
}

/// Live bytes per segment and total tombstone bytes, according to the index's pages.
#[derive(Default)]
pub(super) struct SegmentUsage {
    pub(super) used: BTreeMap<u64, u64>,
    pub(super) delete_bytes: u64,
}

impl SegmentUsage {
    pub(super) fn of(&self, segment: u64) -> u64 {
        self.used.get(&segment).copied().unwrap_or(0)
    }
}

fn tag(key: &[u8], content: &[u8]) -> u64 {
    let mut hasher = blake3::Hasher::new();
    hasher.update(&(key.len() as u64).to_le_bytes()).update(key).update(content);
    let mut first = [0; TAG_BYTES];
    first.copy_from_slice(&hasher.finalize().as_bytes()[..TAG_BYTES]);
    u64::from_le_bytes(first)
}

fn put_varint(out: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        out.push(number as u8 | 0x80);
        number >>= 7;
    }
    out.push(number as u8);
}

fn take_varint(bytes: &mut &[u8]) -> Option<u64> {
    let mut number = 0u64;
    for shift in (0..64).step_by(7) {
        let (&byte, rest) = bytes.split_first()?;
        *bytes = rest;
        number |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(number);
        }
    }
    None
}

fn take_bytes<'a>(bytes: &mut &'a [u8], count: usize) -> Option<&'a [u8]> {
    let (taken, rest) = bytes.split_at_checked(count)?;
    *bytes = rest;
    Some(taken)
}

impl Page {
    fn encode(&self, page_key: &[u8]) -> (Vec<u8>, u64) {
        let mut out = Vec::new();
        for (key, item) in &self.items {
            out.push(key.len() as u8 | if item.is_live() { 0 } else { 0x80 });
            out.extend_from_slice(key);
            put_varint(&mut out, item.segment);
            put_varint(&mut out, item.segment.wrapping_sub(item.first));
            put_varint(&mut out, item.offset);
            match item.deleted {
                None => put_varint(&mut out, item.value_bytes as u64),
                Some(last) => put_varint(&mut out, item.segment.wrapping_sub(last)),
            }
        }
        let tag = tag(page_key, &out);
        out.extend_from_slice(&tag.to_le_bytes());
        (out, tag)
    }

    /// Decodes a page and returns it with its checksum, or `None` if the checksum is wrong.
    pub(super) fn decode(page_key: &[u8], bytes: &[u8]) -> Option<(Page, u64)> {
        let mut items = Vec::new();
        let tag = decode_items(page_key, bytes, |key, item| items.push((key.to_vec(), item)))?;
        Some((Page { items }, tag))
    }

    fn position(&self, key: &[u8]) -> Result<usize, usize> {
        self.items.binary_search_by(|(held, _)| held.as_slice().cmp(key))
    }
}

/// Calls `visit` for each entry of a page and returns the page's checksum, or `None` if the page is
/// damaged.
fn decode_items(
    page_key: &[u8],
    bytes: &[u8],
    mut visit: impl FnMut(&[u8], Location),
) -> Option<u64> {
    let (mut content, stated) = bytes.split_at_checked(bytes.len().checked_sub(TAG_BYTES)?)?;
    let stated = u64::from_le_bytes(stated.try_into().ok()?);
    if tag(page_key, content) != stated {
        return None;
    }
    while !content.is_empty() {
        let head = take_bytes(&mut content, 1)?[0];
        let key = take_bytes(&mut content, usize::from(head & 0x7f))?;
        let segment = take_varint(&mut content)?;
        let first = segment.wrapping_sub(take_varint(&mut content)?);
        let offset = take_varint(&mut content)?;
        let last = take_varint(&mut content)?;
        let (value_bytes, deleted) = match head & 0x80 {
            0 => (usize::try_from(last).ok()?, None),
            _ => (0, Some(segment.wrapping_sub(last))),
        };
        visit(key, Location { first, segment, offset, value_bytes, deleted });
    }
    Some(stated)
}

/// Returns the sled key of `subject`'s page that starts at key `lower`.
pub(super) fn page_key(subject: &[u8], lower: &[u8]) -> Vec<u8> {
    let mut key = Vec::with_capacity(2 + subject.len() + lower.len());
    key.push(PAGE_PREFIX);
    key.push(subject.len() as u8);
    key.extend_from_slice(subject);
    key.extend_from_slice(lower);
    key
}

/// Splits a [`page_key`] into its subject and key.
pub(super) fn split_key(page_key: &[u8]) -> Option<(&[u8], &[u8])> {
    let (&[prefix, length], rest) = page_key.split_first_chunk::<2>()?;
    let length = usize::from(length);
    if prefix != PAGE_PREFIX || length > SUBJECT_BYTES_MAX || rest.len() > length + KEY_BYTES_MAX {
        return None;
    }
    rest.split_at_checked(length)
}

/// Index metadata: the position indexed so far, and totals for validation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Meta {
    /// The segment that holds the end of the last batch indexed.
    pub(super) segment: u64,
    /// Byte offset at which the last indexed batch ends.
    pub(super) offset: u64,
    /// Sequence number of the next batch.
    pub(super) next_sequence: u64,
    /// Number of keys that have a value.
    pub(super) items: u64,
    /// Wrapping sum of all page checksums, which detects lost or stale pages.
    pub(super) fingerprint: u64,
}

impl Meta {
    fn encode(&self) -> Vec<u8> {
        let mut out = vec![META_VERSION];
        for number in [self.segment, self.offset, self.next_sequence, self.items, self.fingerprint]
        {
            out.extend_from_slice(&number.to_le_bytes());
        }
        let tag = tag(META_KEY, &out);
        out.extend_from_slice(&tag.to_le_bytes());
        out
    }

    fn decode(bytes: &[u8]) -> Option<Meta> {
        let mut numbers = [0u64; 5];
        for (number, chunk) in numbers.iter_mut().zip(bytes.get(1..41)?.as_chunks().0) {
            *number = u64::from_le_bytes(*chunk);
        }
        let [segment, offset, next_sequence, items, fingerprint] = numbers;
        let meta = Meta { segment, offset, next_sequence, items, fingerprint };
        (meta.encode() == bytes).then_some(meta)
    }

    /// Reads the metadata from sled. Returns `None` if it is missing or damaged.
    pub(super) fn load(db: &sled::Db) -> Result<Option<Meta>, sled::Error> {
        Ok(db.get(META_KEY)?.and_then(|bytes| Meta::decode(&bytes)))
    }
}

/// Error reading the index.
#[derive(Debug)]
pub(super) enum IndexError {
    Damaged,
    Sled(sled::Error),
}

impl From<sled::Error> for IndexError {
    fn from(error: sled::Error) -> Self {
        IndexError::Sled(error)
    }
}

impl From<IndexError> for sled::Error {
    fn from(error: IndexError) -> Self {
        match error {
            IndexError::Sled(source) => source,
            IndexError::Damaged => sled::Error::ReportableBug("a page is damaged".into()),
        }
    }
}

/// Iterates over the entries of the pages whose keys begin with `prefix`, from the page that covers
/// `first`. All keys are [`page_key`]s.
pub(super) fn items_from(
    db: &sled::Db,
    prefix: Vec<u8>,
    first: Vec<u8>,
) -> impl Iterator<Item = Result<(Vec<u8>, Location), IndexError>> + use<> {
    let covering = (first != prefix).then(|| db.range(&*prefix..&*first).next_back()).flatten();
    let is_beyond = move |row: &Row| row.as_ref().is_ok_and(|(key, _)| !key.starts_with(&prefix));
    // Continue from the covering page itself, so that a concurrent split hides nothing.
    let (failure, first) = match covering {
        Some(Ok((key, _))) => (None, key.to_vec()),
        other => (other, first),
    };
    let rows = failure.into_iter().chain(db.range(first..)).take_while(move |it| !is_beyond(it));
    rows.flat_map(|row| {
        let mut items = Vec::new();
        let read = row.map_err(IndexError::from).and_then(|(at, bytes)| {
            each_item_of_page(&at, &bytes, |subject, key, item| {
                items.push(Ok((page_key(subject, key), item)));
            })
        });
        read.map_or_else(|error| vec![Err(error)], |_| items)
    })
}

type Row = sled::Result<(sled::IVec, sled::IVec)>;

/// Calls `visit(subject, key, item)` for the entries of the pages whose keys begin with `prefix`.
pub(super) fn each_item(
    db: &sled::Db,
    prefix: &[u8],
    mut visit: impl FnMut(&[u8], &[u8], Location),
) -> Result<(), IndexError> {
    db.scan_prefix(prefix).try_for_each(|row| {
        let (key, bytes) = row?;
        each_item_of_page(&key, &bytes, &mut visit).map(drop)
    })
}

/// Like [`each_item`] for all subjects, but visits each chunk of pages on another thread while
/// reading the next. Reading and checking take about equally long, and both delay startup. Returns
/// the sum of the page checksums.
pub(super) fn each_item_pipelined(
    db: &sled::Db,
    mut visit: impl FnMut(&[u8], &[u8], Location) + Send,
) -> Result<u64, IndexError> {
    let mut pages = db.scan_prefix([PAGE_PREFIX]);
    let mut read = || pages.by_ref().take(PAGES_PER_CHUNK).collect::<Result<Vec<_>, _>>();
    let mut tags = 0u64;
    let mut run = read()?;
    while !run.is_empty() {
        let visit_run = || {
            let page =
                |(key, bytes): &(sled::IVec, sled::IVec)| each_item_of_page(key, bytes, &mut visit);
            run.iter()
                .map(page)
                .try_fold(0u64, |tags, tag| Ok::<_, IndexError>(tags.wrapping_add(tag?)))
        };
        let (next, visited) = thread::scope(|scope| {
            let visiting = scope.spawn(visit_run);
            let next = read();
            (next, visiting.join().unwrap_or_else(|panic| resume_unwind(panic)))
        });
        tags = tags.wrapping_add(visited?);
        run = next?;
    }
    Ok(tags)
}

/// Calls `visit(subject, key, item)` for each entry of a page, and returns the page's checksum.
pub(super) fn each_item_of_page(
    at: &[u8],
    bytes: &[u8],
    mut visit: impl FnMut(&[u8], &[u8], Location),
) -> Result<u64, IndexError> {
    let (subject, _) = split_key(at).ok_or(IndexError::Damaged)?;
    decode_items(at, bytes, |key, item| visit(subject, key, item)).ok_or(IndexError::Damaged)
}

/// Returns the entry for `key`, which may be a tombstone. Copies no other entry of its page.
pub(super) fn find(
    db: &sled::Db,
    subject: &[u8],
    key: &[u8],
) -> Result<Option<Location>, IndexError> {
    let (mut found, range) = (None, page_key(subject, &[])..=page_key(subject, key));
    if let Some((at, bytes)) = db.range(range).next_back().transpose()? {
        each_item_of_page(&at, &bytes, |_, held, item| {
            if held == key {
                found = Some(item);
            }
        })?;
    }
    Ok(found)
}

/// Decoded pages, with the changes that are to be written to them.
pub(super) struct Draft<'a> {
    db: &'a sled::Db,
    /// Loaded pages, each with its current checksum in sled (0 for a new page).
    pages: BTreeMap<Vec<u8>, (Page, u64)>,
    items_delta: i64,
    /// Change in live bytes per segment, including tombstones.
    used_delta: BTreeMap<u64, i64>,
    /// Change in tombstone bytes.
    deletes_delta: i64,
}

impl<'a> Draft<'a> {
    pub(super) fn new(db: &'a sled::Db) -> Draft<'a> {
        let (pages, used_delta) = Default::default();
        Draft { db, pages, items_delta: 0, used_delta, deletes_delta: 0 }
    }

    pub(super) fn len(&self) -> usize {
        self.pages.len()
    }

    fn page(&mut self, subject: &[u8], key: &[u8]) -> Result<&mut Page, IndexError> {
        // Pages are split only in `write`, so sled's page boundaries are also valid within this
        // draft.
        let range = page_key(subject, &[])..=page_key(subject, key);
        let spans = |page: &Page| page.items.last().is_some_and(|last| key <= &last.0[..]);
        let (at, bytes) = match self.pages.range(range.clone()).next_back() {
            Some((at, (page, _))) if spans(page) => (at.clone(), None),
            _ => match self.db.range(range).next_back().transpose()? {
                Some((at, bytes)) => (at.to_vec(), Some(bytes)),
                None => (page_key(subject, &[]), None),
            },
        };
        match self.pages.entry(at) {
            Entry::Occupied(entry) => Ok(&mut entry.into_mut().0),
            Entry::Vacant(entry) => {
                let loaded = match bytes {
                    Some(bytes) => Page::decode(entry.key(), &bytes).ok_or(IndexError::Damaged)?,
                    None => (Page::default(), 0),
                };
                Ok(&mut entry.insert(loaded).0)
            }
        }
    }

    /// Returns the entry for `key`, which may be a tombstone, taking pending changes into account.
    pub(super) fn get(
        &mut self,
        subject: &[u8],
        key: &[u8],
    ) -> Result<Option<Location>, IndexError> {
        let page = self.page(subject, key)?;
        Ok(page.position(key).ok().map(|at| page.items[at].1))
    }

    /// Replaces a key's entry, or removes it.
    pub(super) fn set(
        &mut self,
        subject: &[u8],
        key: &[u8],
        item: Option<Location>,
    ) -> Result<(), IndexError> {
        let page = self.page(subject, key)?;
        let at = page.position(key);
        let old = at.ok().map(|at| page.items[at].1);
        let item = item.map(|it| it.after(old.as_ref()));
        match (at, item) {
            (Ok(at), Some(item)) => page.items[at].1 = item,
            (Ok(at), None) => drop(page.items.remove(at)),
            (Err(at), Some(item)) => page.items.insert(at, (key.to_vec(), item)),
            (Err(_), None) => {}
        }
        for (item, sign) in old.map(|it| (it, -1)).into_iter().chain(item.map(|it| (it, 1))) {
            let bytes = sign * item.bytes(subject, key) as i64;
            *self.used_delta.entry(item.segment).or_default() += bytes;
            match item.deleted {
                Some(_) => self.deletes_delta += bytes,
                None => self.items_delta += sign,
            }
        }
        Ok(())
    }

    /// Writes the pages and `meta` in one sled batch, and updates the totals in `meta` and `usage`.
    /// `meta` gives the segment position that the batch brings the index to.
    pub(super) fn write(self, meta: &mut Meta, usage: &mut SegmentUsage) -> sled::Result<()> {
        let (mut batch, mut next) = (sled::Batch::default(), *meta);
        for (key, (page, old_tag)) in self.pages {
            next.fingerprint = next.fingerprint.wrapping_sub(old_tag);
            if page.items.is_empty() {
                batch.remove(key);
                continue;
            }
            for (key, page) in split(key, page) {
                let (bytes, tag) = page.encode(&key);
                next.fingerprint = next.fingerprint.wrapping_add(tag);
                batch.insert(key, bytes);
            }
        }
        next.items = next.items.saturating_add_signed(self.items_delta);
        batch.insert(META_KEY, next.encode());
        self.db.apply_batch(batch)?;
        *meta = next;
        usage.delete_bytes = usage.delete_bytes.saturating_add_signed(self.deletes_delta);
        for (segment, delta) in self.used_delta {
            let used = usage.used.entry(segment).or_default();
            *used = used.saturating_add_signed(delta);
        }
        Ok(())
    }
}

/// Splits an oversized page. Each new page is keyed by its first entry.
fn split(key: Vec<u8>, mut page: Page) -> Vec<(Vec<u8>, Page)> {
    let bytes = |page: &Page| page.items.iter().map(|(key, _)| key.len() + 12).sum::<usize>();
    if page.items.len() < 2 || bytes(&page) <= PAGE_BYTES_MAX {
        return vec![(key, page)];
    }
    let upper = Page { items: page.items.split_off(page.items.len() / 2) };
    let (subject, _) = split_key(&key).unwrap_or_default();
    let upper_key = page_key(subject, &upper.items[0].0);
    let mut pieces = split(key, page);
    pieces.extend(split(upper_key, upper));
    pieces
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn index_page_decodes_only_with_correct_key_and_bytes() {
        let item = |key: &[u8], is_deleted: bool| {
            let (value_bytes, deleted) = if is_deleted { (0, Some(200)) } else { (65_536, None) };
            let offset = 1 << 29;
            (key.to_vec(), Location { first: 3, segment: 300, offset, value_bytes, deleted })
        };
        let page = Page { items: vec![item(b"", false), item(&[9; 64], true)] };
        let (bytes, tag) = page.encode(b"sk");
        assert_eq!(Page::decode(b"sk", &bytes), Some((page, tag)));
        assert_eq!(Page::decode(b"sl", &bytes), None);
        for bit in 0..bytes.len() * 8 {
            let mut damaged = bytes.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(Page::decode(b"sk", &damaged), None, "bit {bit}");
        }
    }

    #[test]
    fn oversized_index_page_splits_in_key_order() {
        let item = |n: u32| (n.to_be_bytes().to_vec(), Location::of_value(1, 0, 0));
        let items: Vec<_> = (0..1000).map(item).collect();
        let pieces = split(page_key(b"subject", b""), Page { items: items.clone() });
        assert!(pieces.len() > 4 && pieces.is_sorted_by(|a, b| a.0 < b.0));
        assert_eq!(pieces.into_iter().flat_map(|(_, page)| page.items).collect::<Vec<_>>(), items);
    }
}
