//! Store index in sled. One packed record (a page) per subject maps its keys to segment locations;
//! large subjects are split into pages by key range. A metadata record holds the last indexed
//! batch. Both are written in one sled batch, so sled always recovers to a batch boundary. The
//! index is derived data: `open.rs` rebuilds it from the segments after any fault.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, HashMap};
use std::panic::resume_unwind;
use std::thread;

use super::buffered::{BufferedSled, Changes};
use super::codec::record_bytes;
use super::limits::{KEY_BYTES_MAX, PAGE_BYTES_MAX, SUBJECT_BYTES_MAX};

const META_KEY: &[u8] = b"m";
const PAGE_PREFIX: u8 = b's';
const META_VERSION: u8 = 1;
const TAG_BYTES: usize = 8;
/// Number of index pages handed to the worker thread at once: a few megabytes.
const PAGES_PER_CHUNK: usize = 1_024;
/// Size of a [`PageCache`]: a few megabytes.
const CACHED_PAGES_MAX: usize = 1_024;

/// Index entry: the location of one key's latest record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Item<Key = Vec<u8>> {
    pub(super) key: Key,
    /// The oldest segment that may still hold a value of this key. A tombstone must be kept while
    /// any segment does, or an index rebuild would resurrect the value.
    pub(super) first: u64,
    pub(super) segment: u64,
    pub(super) offset: u64,
    pub(super) value_bytes: usize,
    /// Set for a tombstone: the newest segment that may hold a value of this key.
    pub(super) deleted: Option<u64>,
}

impl Item<&[u8]> {
    fn owned(&self) -> Item {
        let Item { key, first, segment, offset, value_bytes, deleted } = *self;
        Item { key: key.to_vec(), first, segment, offset, value_bytes, deleted }
    }
}

/// An index page: the entries of one subject, or of a range of its keys, sorted by key.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Page {
    pub(super) items: Vec<Item>,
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
        for item in &self.items {
            out.push(item.key.len() as u8 | if item.deleted.is_some() { 0x80 } else { 0 });
            out.extend_from_slice(&item.key);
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
        let tag = decode_items(page_key, bytes, |item| items.push(item.owned()))?;
        Some((Page { items }, tag))
    }

    /// Returns the entry for `key`, which may be a tombstone.
    pub(super) fn find(&self, key: &[u8]) -> Option<&Item> {
        let at = self.items.binary_search_by(|item| item.key.as_slice().cmp(key)).ok()?;
        self.items.get(at)
    }
}

/// Calls `visit` for each entry of a page and returns the page's checksum, or `None` if the page is
/// damaged.
fn decode_items<'a>(
    page_key: &[u8],
    bytes: &'a [u8],
    mut visit: impl FnMut(Item<&'a [u8]>),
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
        visit(Item { key, first, segment, offset, value_bytes, deleted });
    }
    Some(stated)
}

/// Returns the size of an entry's record in its segment, in bytes.
pub(super) fn item_bytes<Key: AsRef<[u8]>>(subject: &[u8], item: &Item<Key>) -> u64 {
    record_bytes(subject.len(), item.key.as_ref().len(), item.value_bytes) as u64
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

/// Extracts the subject from a page's sled key.
pub(super) fn page_subject(page_key: &[u8]) -> Option<&[u8]> {
    let (&[prefix, length], rest) = page_key.split_first_chunk::<2>()?;
    let length = usize::from(length);
    if prefix != PAGE_PREFIX || length > SUBJECT_BYTES_MAX || rest.len() > length + KEY_BYTES_MAX {
        return None;
    }
    rest.get(..length)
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

/// Iterates over all index pages, or those of one subject.
pub(super) fn pages<'a>(
    db: &'a BufferedSled,
    subject: Option<&[u8]>,
) -> impl Iterator<Item = Result<(sled::IVec, Page, u64), IndexError>> + use<'a> {
    let prefix = subject.map_or_else(|| vec![PAGE_PREFIX], |subject| page_key(subject, &[]));
    db.scan(prefix.clone(), prefix).map(|entry| {
        let (key, bytes) = entry?;
        page_subject(&key).ok_or(IndexError::Damaged)?;
        let (page, tag) = Page::decode(&key, &bytes).ok_or(IndexError::Damaged)?;
        Ok((key, page, tag))
    })
}

/// Iterates over a subject's pages, from the one that covers `key`.
pub(super) fn pages_from<'a>(
    db: &'a BufferedSled,
    subject: &[u8],
    key: &[u8],
) -> Result<impl Iterator<Item = Result<Page, IndexError>> + use<'a>, IndexError> {
    let prefix = page_key(subject, &[]);
    let first = find_page(db, subject, key)?.map_or_else(|| prefix.clone(), |it| it.0.to_vec());
    Ok(db.scan(prefix, first).map(|entry| {
        let (key, bytes) = entry?;
        Ok(Page::decode(&key, &bytes).ok_or(IndexError::Damaged)?.0)
    }))
}

/// Calls `visit(subject, item)` for all entries, or those of one subject, and returns the sum of
/// the page checksums. Unlike [`pages`], it does not copy the entries.
pub(super) fn each_item(
    db: &BufferedSled,
    subject: Option<&[u8]>,
    mut visit: impl FnMut(&[u8], &Item<&[u8]>),
) -> Result<u64, IndexError> {
    let prefix = subject.map_or_else(|| vec![PAGE_PREFIX], |subject| page_key(subject, &[]));
    let mut tags = 0u64;
    for entry in db.scan(prefix.clone(), prefix) {
        let (key, bytes) = entry?;
        tags = tags.wrapping_add(each_item_of_page(&key, &bytes, &mut visit)?);
    }
    Ok(tags)
}

/// Like [`each_item`] for all subjects, but visits each chunk of pages on another thread while
/// reading the next. Reading and checking take about equally long, and both delay startup.
pub(super) fn each_item_pipelined(
    db: &sled::Db,
    mut visit: impl FnMut(&[u8], &Item<&[u8]>) + Send,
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

/// Calls `visit(subject, item)` for each entry of a page, and returns the page's checksum.
fn each_item_of_page(
    key: &[u8],
    bytes: &[u8],
    mut visit: impl FnMut(&[u8], &Item<&[u8]>),
) -> Result<u64, IndexError> {
    let subject = page_subject(key).ok_or(IndexError::Damaged)?;
    let tag = decode_items(key, bytes, |item| visit(subject, &item));
    tag.ok_or(IndexError::Damaged)
}

/// Returns the page whose key range covers `key`, if any.
pub(super) fn find_page(
    db: &BufferedSled,
    subject: &[u8],
    key: &[u8],
) -> Result<Option<(sled::IVec, Page, u64)>, IndexError> {
    let range = page_key(subject, &[])..=page_key(subject, key);
    let Some((key, bytes)) = db.last_in(range)? else { return Ok(None) };
    let (page, tag) = Page::decode(&key, &bytes).ok_or(IndexError::Damaged)?;
    Ok(Some((key, page, tag)))
}

/// Returns the entry for `key`, which may be a tombstone. Copies no other entry of its page.
pub(super) fn find_item(
    db: &BufferedSled,
    subject: &[u8],
    key: &[u8],
) -> Result<Option<Item>, IndexError> {
    let mut found = None;
    if let Some((at, bytes)) = db.last_in(page_key(subject, &[])..=page_key(subject, key))? {
        each_item_of_page(&at, &bytes, |_, item| {
            if item.key == key {
                found = Some(item.owned());
            }
        })?;
    }
    Ok(found)
}

/// Recently written pages by checksum, so that the next change to one need not decode it again.
pub(super) type PageCache = HashMap<u64, Page>;

/// Pending index changes for one batch or, during replay, for several.
pub(super) struct Draft<'a> {
    db: &'a BufferedSled,
    /// Loaded pages, each with its current checksum in sled (0 for a new page).
    pages: BTreeMap<Vec<u8>, (Page, u64)>,
    pub(super) cache: PageCache,
    changed: bool,
    items_delta: i64,
    /// Change in live bytes per segment, including tombstones.
    pub(super) used_delta: BTreeMap<u64, i64>,
    /// Change in tombstone bytes.
    pub(super) deletes_delta: i64,
}

impl<'a> Draft<'a> {
    pub(super) fn new(db: &'a BufferedSled) -> Draft<'a> {
        Draft {
            db,
            pages: BTreeMap::new(),
            cache: PageCache::new(),
            changed: false,
            items_delta: 0,
            used_delta: BTreeMap::new(),
            deletes_delta: 0,
        }
    }

    pub(super) fn len(&self) -> usize {
        self.pages.len()
    }

    pub(super) fn is_changed(&self) -> bool {
        self.changed
    }

    fn page(&mut self, subject: &[u8], key: &[u8]) -> Result<&mut Page, IndexError> {
        // Pages are split only in `finish`, so sled's page boundaries are also valid within this
        // draft.
        let range = page_key(subject, &[])..=page_key(subject, key);
        let spans = |page: &Page| page.items.last().is_some_and(|last| key <= &last.key[..]);
        let (at, bytes) = match self.pages.range(range.clone()).next_back() {
            Some((at, (page, _))) if spans(page) => (at.clone(), None),
            _ => match self.db.last_in(range)? {
                Some((at, bytes)) => (at.to_vec(), Some(bytes)),
                None => (page_key(subject, &[]), None),
            },
        };
        match self.pages.entry(at) {
            Entry::Occupied(entry) => Ok(&mut entry.into_mut().0),
            Entry::Vacant(entry) => {
                let loaded = match bytes {
                    Some(bytes) => {
                        let stated = bytes.last_chunk().map(|it| u64::from_le_bytes(*it));
                        let cached = stated.and_then(|tag| Some((self.cache.remove(&tag)?, tag)));
                        let page = cached.or_else(|| Page::decode(entry.key(), &bytes));
                        page.ok_or(IndexError::Damaged)?
                    }
                    None => (Page::default(), 0),
                };
                Ok(&mut entry.insert(loaded).0)
            }
        }
    }

    /// Returns the entry for `key`, which may be a tombstone, taking pending changes into account.
    pub(super) fn get(&mut self, subject: &[u8], key: &[u8]) -> Result<Option<Item>, IndexError> {
        Ok(self.page(subject, key)?.find(key).cloned())
    }

    /// Returns whether `key` has a value, taking pending changes into account.
    pub(super) fn is_live(&mut self, subject: &[u8], key: &[u8]) -> Result<bool, IndexError> {
        Ok(self.get(subject, key)?.is_some_and(|item| item.deleted.is_none()))
    }

    /// Replaces a key's entry with the result of `next`, and updates the usage deltas.
    fn change(
        &mut self,
        subject: &[u8],
        key: &[u8],
        next: impl FnOnce(Option<&Item>) -> Option<Item>,
    ) -> Result<(), IndexError> {
        let page = self.page(subject, key)?;
        let at = page.items.binary_search_by(|item| item.key.as_slice().cmp(key));
        let item = next(at.ok().and_then(|at| page.items.get(at)));
        let old = match (at, item.clone()) {
            (Ok(at), Some(item)) => Some(std::mem::replace(&mut page.items[at], item)),
            (Ok(at), None) => Some(page.items.remove(at)),
            (Err(at), Some(item)) => {
                page.items.insert(at, item);
                None
            }
            (Err(_), None) => None,
        };
        self.changed |= old != item;
        for (item, sign) in
            old.iter().map(|item| (item, -1)).chain(item.iter().map(|item| (item, 1)))
        {
            let bytes = sign * item_bytes(subject, item) as i64;
            *self.used_delta.entry(item.segment).or_default() += bytes;
            match item.deleted {
                Some(_) => self.deletes_delta += bytes,
                None => self.items_delta += sign,
            }
        }
        Ok(())
    }

    /// Records that a value of `value_bytes` was written or copied to `offset` in `segment`.
    pub(super) fn put(
        &mut self,
        subject: &[u8],
        key: &[u8],
        segment: u64,
        offset: u64,
        value_bytes: usize,
    ) -> Result<(), IndexError> {
        self.change(subject, key, |old| {
            let first = old.map_or(segment, |old| old.first);
            Some(Item { key: key.to_vec(), first, segment, offset, value_bytes, deleted: None })
        })
    }

    /// Records that a tombstone was written or copied to `offset` in `segment`.
    pub(super) fn delete(
        &mut self,
        subject: &[u8],
        key: &[u8],
        segment: u64,
        offset: u64,
    ) -> Result<(), IndexError> {
        self.change(subject, key, |old| {
            // Without an index entry, no segment holds a value, so no tombstone is needed.
            let old = old?;
            let deleted = Some(old.deleted.unwrap_or(old.segment));
            let (key, first) = (key.to_vec(), old.first);
            Some(Item { key, first, segment, offset, value_bytes: 0, deleted })
        })
    }

    /// Removes a tombstone that no longer hides any value.
    pub(super) fn remove_tombstone(
        &mut self,
        subject: &[u8],
        key: &[u8],
    ) -> Result<(), IndexError> {
        self.change(subject, key, |_| None)
    }

    /// Builds the sled batch, with one record per page, and the updated metadata. `meta` gives the
    /// segment position that the batch brings the index to.
    pub(super) fn finish(&mut self, mut meta: Meta) -> (Changes, Meta) {
        let mut batch = Changes::new();
        for (key, (page, old_tag)) in std::mem::take(&mut self.pages) {
            meta.fingerprint = meta.fingerprint.wrapping_sub(old_tag);
            if page.items.is_empty() {
                batch.insert(key, None);
                continue;
            }
            for (key, page) in split(key, page) {
                let (bytes, tag) = page.encode(&key);
                meta.fingerprint = meta.fingerprint.wrapping_add(tag);
                batch.insert(key, Some(bytes.into()));
                if self.cache.len() >= CACHED_PAGES_MAX {
                    self.cache.clear();
                }
                self.cache.insert(tag, page);
            }
        }
        meta.items = meta.items.saturating_add_signed(self.items_delta);
        self.items_delta = 0;
        batch.insert(META_KEY.to_vec(), Some(meta.encode().into()));
        (batch, meta)
    }
}

/// Splits an oversized page. Each new page is keyed by its first entry.
fn split(key: Vec<u8>, mut page: Page) -> Vec<(Vec<u8>, Page)> {
    let bytes = |page: &Page| page.items.iter().map(|item| item.key.len() + 12).sum::<usize>();
    if page.items.len() < 2 || bytes(&page) <= PAGE_BYTES_MAX {
        return vec![(key, page)];
    }
    let upper = Page { items: page.items.split_off(page.items.len() / 2) };
    let subject = page_subject(&key).unwrap_or_default();
    let upper_key = page_key(subject, &upper.items[0].key);
    let mut pieces = split(key, page);
    pieces.extend(split(upper_key, upper));
    pieces
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn index_page_decodes_only_with_correct_key_and_bytes() {
        let item = |key: &[u8], deleted| Item {
            key: key.to_vec(),
            first: 3,
            segment: 300,
            offset: 1 << 29,
            value_bytes: if deleted { 0 } else { 65_536 },
            deleted: deleted.then_some(200),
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
        let item = |n: u32| Item {
            key: n.to_be_bytes().to_vec(),
            first: 1,
            segment: 1,
            offset: 0,
            value_bytes: 0,
            deleted: None,
        };
        let items: Vec<_> = (0..1000).map(item).collect();
        let pieces = split(page_key(b"subject", b""), Page { items: items.clone() });
        assert!(pieces.len() > 4 && pieces.is_sorted_by(|a, b| a.0 < b.0));
        assert_eq!(pieces.into_iter().flat_map(|(_, page)| page.items).collect::<Vec<_>>(), items);
    }
}
