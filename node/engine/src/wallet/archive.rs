//! The archive of a shop's finished sales, which keeps start-up time and memory independent of their
//! number. Sales move to immutable pages that are read on demand. Only an index stays in memory, so
//! that a replayed payment is still recognised. A sale that is refunded moves back.

use super::record::Record;
use super::{PaymentState, Purpose, Wallet, parts};
use crate::cover::Guarantee;
use crate::limits::{ARCHIVE_PAGE_SALES, ARCHIVE_PAGES_PER_CALL_MAX, RESIDENT_SALES};
use crate::step::Step;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use core::cell::Cell;
use hundi_ledger::codec;
use hundi_ledger::id::Hash;
use hundi_ledger::money::Amount;
use hundi_ledger::replica::Shelf;
use hundi_ledger::sort::OrderBy;

/// Prefix of the state rows that hold archived sales. A driver need not load them at start-up: the
/// engine asks [`Shelf::archive_page`].
pub const ARCHIVE_PAGE_PREFIX: &[u8] = b"archive/page/";
/// Prefix of each page's index row. An earlier release refuses to open a wallet that has one.
pub(super) const INDEX_PREFIX: &[u8] = b"archive/index/";

#[derive(Default)]
pub(super) struct Archive {
    pages: Vec<PageIndex>,
    /// The page of the last hit. A listing looks up one page's sales in a row.
    last_hit: Cell<usize>,
    /// The number of records in memory at which to look for finished sales again.
    check_at: usize,
}

#[derive(Default, BorshSerialize, BorshDeserialize)]
struct PageIndex {
    /// The total of the sales that have not moved back.
    total: Amount,
    /// The [`tag`] of each sale's id, or zero once it has moved back.
    tags: Vec<u64>,
    guarantees: Vec<Option<Guarantee>>,
    /// When the newest sale was first seen, once the page has been listed.
    #[borsh(skip)]
    newest: Cell<Option<u32>>,
}

fn tag(id: &Hash) -> u64 {
    u64::from_le_bytes(core::array::from_fn(|at| id.0[at])) | 1
}

fn row_key(prefix: &[u8], page: usize) -> Vec<u8> {
    [prefix, &(page as u32).to_be_bytes()].concat()
}

fn read(shelf: &dyn Shelf, page: usize) -> Vec<Record> {
    let bytes = shelf.archive_page(&row_key(ARCHIVE_PAGE_PREFIX, page));
    bytes.and_then(|it| borsh::from_slice(&it).ok()).unwrap_or_default()
}

impl Archive {
    /// Loads the index row whose key is [`INDEX_PREFIX`] followed by `suffix`.
    pub(super) fn load(&mut self, suffix: &[u8], bytes: &[u8]) -> Option<()> {
        let page = u32::from_be_bytes(suffix.try_into().ok()?) as usize;
        self.pages.resize_with(self.pages.len().max(page + 1), PageIndex::default);
        self.pages[page] = borsh::from_slice(bytes).ok()?;
        Some(())
    }

    pub(super) fn total(&self) -> Amount {
        parts::sum(self.pages.iter().map(|it| it.total))
    }

    pub(super) fn page_count(&self) -> usize {
        self.pages.len()
    }

    /// The sales of a page, counted from the oldest.
    pub(super) fn page(&self, shelf: &dyn Shelf, page: usize) -> Vec<Record> {
        let (mut sales, mut tags) = (read(shelf, page), self.pages[page].tags.iter());
        sales.retain(|_| tags.next() != Some(&0));
        sales
    }

    /// When a page's newest sale was first seen. A sale can finish long after later ones, so the
    /// pages overlap in time.
    pub(super) fn newest(&self, shelf: &dyn Shelf, page: usize) -> u32 {
        let known = &self.pages[page].newest;
        let newest = known.get().or_else(|| read(shelf, page).iter().map(|it| it.first_at).max());
        known.set(newest);
        newest.unwrap_or(0)
    }

    /// The page and place of the first sale that has the id's tag and passes `check`.
    fn search(
        &self,
        id: &Hash,
        check: &mut dyn FnMut(usize, usize) -> bool,
    ) -> Option<(usize, usize)> {
        let (wanted, count) = (tag(id), self.pages.len());
        for page in (0..count).map(|back| (self.last_hit.get() + count - back) % count) {
            let mut tags = self.pages[page].tags.iter().enumerate();
            if let Some((at, _)) = tags.find(|(at, it)| **it == wanted && check(page, *at)) {
                self.last_hit.set(page);
                return Some((page, at));
            }
        }
        None
    }

    fn locate(&self, shelf: &dyn Shelf, id: &Hash) -> Option<((usize, usize), Record)> {
        let mut found = None;
        let place = self.search(id, &mut |page, at| {
            found = read(shelf, page).get(at).filter(|it| it.id == *id).cloned();
            found.is_some()
        });
        place.zip(found)
    }

    pub(super) fn find(&self, shelf: &dyn Shelf, id: &Hash) -> Option<Record> {
        Some(self.locate(shelf, id)?.1)
    }
}

impl Wallet {
    pub(crate) fn archived_guarantee(&self, id: &Hash) -> Option<Guarantee> {
        if self.records.contains_key(id) {
            return None;
        }
        let (page, at) = self.archive.search(id, &mut |_, _| true)?;
        *self.archive.pages[page].guarantees.get(at)?
    }

    pub(crate) fn is_archiving_due(&self, shelf: &dyn Shelf) -> bool {
        self.records.len() >= self.archive.check_at.max(RESIDENT_SALES + ARCHIVE_PAGE_SALES)
            && shelf.has_archive()
    }

    /// Whether a record is a settled sale that nothing else refers to or can change.
    fn is_finished_sale(&self, record: &Record) -> bool {
        (!record.outgoing && matches!(record.purpose, Purpose::Payment { .. }))
            && (record.state == PaymentState::Settled && record.ended && !record.is_refused())
            && !self.refunds.contains_key(&record.id)
            && !self.parts.contains_key(&record.id)
            && !self.coverage.is_pending(&record.id)
    }

    /// Archives the oldest finished sales, in whole pages.
    pub(crate) fn archive_sales(&mut self, step: &mut Step<'_>) {
        let mut sales =
            Vec::from_iter(self.records.values().filter(|it| self.is_finished_sale(it)));
        sales.order_by(|it| it.first_at);
        let due = sales.len().saturating_sub(RESIDENT_SALES) / ARCHIVE_PAGE_SALES;
        let mut moved = Vec::new();
        for page in sales.chunks(ARCHIVE_PAGE_SALES).take(due.min(ARCHIVE_PAGES_PER_CALL_MAX)) {
            let (mut index, mut kept) =
                (PageIndex { total: parts::total(page), ..PageIndex::default() }, Vec::new());
            for &sale in page {
                index.tags.push(tag(&sale.id));
                index.guarantees.push(self.coverage.take_mark(step, &sale.id));
                kept.push(Record {
                    previous: None,
                    receipt: None,
                    carriers: Vec::new(),
                    ..sale.clone()
                });
                step.delete_state(sale.state_key());
                moved.push(sale.id);
            }
            let number = self.archive.pages.len();
            step.write_row(row_key(ARCHIVE_PAGE_PREFIX, number), Some(codec::encode(&kept)));
            step.write_row(row_key(INDEX_PREFIX, number), Some(codec::encode(&index)));
            self.archive.pages.push(index);
        }
        moved.order_by(|id| *id);
        self.records.retain(|id, _| moved.binary_search(id).is_err());
        let has_more = due > ARCHIVE_PAGES_PER_CALL_MAX;
        self.archive.check_at = if has_more { 0 } else { self.records.len() + ARCHIVE_PAGE_SALES };
    }

    /// Moves a sale back into memory, if it is archived.
    pub(super) fn unarchive(&mut self, step: &mut Step<'_>, id: &Hash) {
        let Some(((page, at), record)) = self.archive.locate(step, id) else { return };
        let index = &mut self.archive.pages[page];
        (index.tags[at], index.total) = (0, index.total.sub(record.sum).unwrap_or_default());
        if let Some(&Some(guarantee)) = index.guarantees.get(at) {
            self.coverage.restore_mark(step, *id, guarantee);
        }
        step.write_row(row_key(INDEX_PREFIX, page), Some(codec::encode(index)));
        record.store(step);
        self.index(record);
    }
}
