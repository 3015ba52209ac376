//! Lazy loading and eviction of per-author state.
//!
//! A replica may track 100,000 authors, but needs an author's records and entries only to handle an
//! item or query about that author. A small index record (slot) per author always stays in memory.
//! The full [`Author`] is loaded on demand from the item store ([`Shelf`]) and dropped by
//! [`Replica::evict`]. It is derived only from the stored records, so reloading restores the same
//! state.

use super::author::Author;
use super::{Replica, Shelf};
use crate::id::{AuthorId, Hash};
use crate::record::item::Item;
use crate::trust::Trust;
use alloc::borrow::Cow;
use alloc::boxed::Box;
use core::cell::{Cell, OnceCell};

/// The per-author data that always stays in memory.
#[derive(Clone, Debug, Default)]
pub(super) struct Slot {
    /// The hash of the author's replicated state, or `None` while it has no valid grant.
    pub(super) element: Option<Hash>,
    /// The time at which the first of the author's grants expires, in Unix seconds. Its records
    /// need no expiry check until the bank's clock passes this time.
    pub(super) lapses: u32,
    /// Number of the author's fully replicated log entries, which excludes cached ones.
    pub(super) entries: u16,
    /// Whether the author was accessed since the last eviction pass.
    touched: Cell<bool>,
    resident: OnceCell<Box<Author>>,
}

impl Slot {
    /// Returns the author's full state, if it is loaded.
    pub(super) fn resident(&self) -> Option<&Author> {
        self.resident.get().map(|author| &**author)
    }

    /// Unloads the author's full state. Its changes must have been persisted.
    pub(super) fn unload(&mut self) {
        self.resident.take();
    }
}

impl Replica {
    /// Returns an author's state, loading it from `shelf` and caching it in memory if necessary.
    /// `shelf` must reflect every change that this replica has returned.
    pub fn author(&self, author: &AuthorId, shelf: &dyn Shelf) -> Option<&Author> {
        let slot = self.slots.get(author)?;
        slot.touched.set(true);
        let known = slot.resident.get_or_init(|| {
            self.loaded.borrow_mut().push_back(*author);
            Box::new(self.read_author(author, shelf, &self.trust, self.bank_time(author.bank)))
        });
        Some(known)
    }

    /// Returns an author's state. If it is not in memory, reads it from the item store without
    /// caching it.
    pub fn peek(&self, author: &AuthorId, shelf: &dyn Shelf) -> Option<Cow<'_, Author>> {
        let slot = self.slots.get(author)?;
        Some(match slot.resident() {
            Some(known) => Cow::Borrowed(known),
            None => {
                let bank_time = self.bank_time(author.bank);
                Cow::Owned(self.read_author(author, shelf, &self.trust, bank_time))
            }
        })
    }

    /// Calls `visit` for every author, in order of id hash, without caching the states that it
    /// loads.
    pub fn for_each_author(&self, shelf: &dyn Shelf, mut visit: impl FnMut(&AuthorId, &Author)) {
        for (author, slot) in self.slots.iter() {
            match slot.resident() {
                Some(known) => visit(author, known),
                None => {
                    let bank_time = self.bank_time(author.bank);
                    visit(author, &self.read_author(author, shelf, &self.trust, bank_time));
                }
            }
        }
    }

    /// Unloads authors until at most `keep` are cached in memory, roughly least recently used
    /// first. Call it only when the item store reflects all changes, since authors are reloaded
    /// from there.
    pub fn evict(&mut self, keep: usize) {
        let loaded = self.loaded.get_mut();
        while loaded.len() > keep {
            let Some(author) = loaded.pop_front() else { return };
            let Some(slot) = self.slots.get_mut(&author) else { continue };
            // Second-chance eviction: a recently accessed author is requeued once.
            if slot.touched.replace(false) {
                loaded.push_back(author);
            } else {
                slot.unload();
            }
        }
    }

    /// Returns the number of authors whose full state is in memory.
    pub fn resident(&self) -> usize {
        self.slots.iter().filter(|(_, slot)| slot.resident().is_some()).count()
    }

    /// Returns an author's state for modification, and the bank certificates. The caller must then
    /// call [`Replica::reindex_author`].
    pub(super) fn author_mut(
        &mut self,
        author: &AuthorId,
        shelf: &dyn Shelf,
    ) -> Option<(&mut Author, &Trust)> {
        self.author(author, shelf)?;
        let known = self.slots.get_mut(author)?.resident.get_mut()?;
        Some((known, &self.trust))
    }

    /// Returns an author's state for modification, creating it if the author is unknown, and the
    /// bank certificates. The caller must then call [`Replica::reindex_author`].
    pub(super) fn author_or_new(
        &mut self,
        author: AuthorId,
        shelf: &dyn Shelf,
    ) -> Option<(&mut Author, &Trust)> {
        let outside = self.is_outside(&author);
        let (loaded, changed) = (self.loaded.get_mut(), &mut self.changed);
        self.slots.get_or_insert_with(author, || {
            loaded.push_back(author);
            changed.insert(author);
            let resident = OnceCell::from(Box::new(Author::new(outside)));
            Slot { resident, ..Slot::default() }
        });
        self.author_mut(&author, shelf)
    }

    /// Loads an author's state as it was before a change of bank certificates or time, using the
    /// previous `trust` and `bank_time`. Does not mark it as recently used. Returns `true` if it
    /// was not in memory, in which case the caller must unload it.
    pub(super) fn load_for_refresh(
        &self,
        author: &AuthorId,
        shelf: &dyn Shelf,
        trust: &Trust,
        bank_time: u32,
    ) -> bool {
        let mut read = false;
        if let Some(slot) = self.slots.get(author) {
            slot.resident.get_or_init(|| {
                read = true;
                Box::new(self.read_author(author, shelf, trust, bank_time))
            });
        }
        read
    }

    fn read_author(
        &self,
        author: &AuthorId,
        shelf: &dyn Shelf,
        trust: &Trust,
        bank_time: u32,
    ) -> Author {
        // Receipts are indexed separately.
        let items = shelf.items(author).into_iter().filter(|bytes| !Item::is_receipt(bytes));
        // Do not expire grants while loading. Only `refresh_author` may, because it also deletes
        // the stored records.
        let bank_time = self.slots.get(author).map_or(bank_time, |it| bank_time.min(it.lapses));
        Author::from_stored(author, self.is_outside(author), items, trust, bank_time)
    }
}
