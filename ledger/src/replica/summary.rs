//! Per-author snapshots (summaries) that let a node restart without reading the author's items.
//!
//! A summary holds the author's index record, its freeze and double-spend status, and the ids of
//! its cached entries and receipts. It is written atomically with the items that it describes, so
//! the two always agree. Summaries are never sent to peers.

use super::Replica;
use super::elements::Evidence;
use super::slot::Slot;
use crate::codec::{self, DecodeError};
use crate::id::{AuthorId, Hash, Serial};
use crate::limits::{CACHE_RECEIPTS_PER_SIGNER_MAX, CACHED_ENTRIES_MAX};
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};

/// Maximum size of an author's restart snapshot, in bytes: the most cached entry ids and receipt
/// ids that it can list, plus the fixed fields.
const SUMMARY_BYTES_MAX: usize = 32 * (CACHED_ENTRIES_MAX + CACHE_RECEIPTS_PER_SIGNER_MAX) + 128;

#[derive(BorshSerialize, BorshDeserialize)]
struct Summary {
    element: Option<Hash>,
    lapses: u32,
    entries: u16,
    freeze: Option<(u32, Hash)>,
    proven: bool,
    cached: Vec<Hash>,
    receipts: Vec<Hash>,
}

impl Replica {
    /// Takes the snapshots (summaries) of up to `count` authors that changed since they were last
    /// taken. `None` means that the author's stored summary must be deleted.
    ///
    /// The caller must persist them atomically with the item changes returned since then.
    pub fn take_summaries(&mut self, count: usize) -> Vec<(AuthorId, Option<Vec<u8>>)> {
        let mut taken = Vec::new();
        while taken.len() < count
            && let Some(author) = self.changed.pop_first()
        {
            taken.push((author, self.summary(&author)));
        }
        taken
    }

    /// Returns whether [`Replica::take_summaries`] has anything to return.
    pub fn has_summaries(&self) -> bool {
        !self.changed.is_empty()
    }

    fn summary(&self, author: &AuthorId) -> Option<Vec<u8>> {
        let slot = self.slots.get(author)?;
        let evidence = self.evidence.get(author);
        let mut bytes = codec::encode(&Summary {
            element: slot.element,
            lapses: slot.lapses,
            entries: slot.entries,
            freeze: evidence.and_then(|held| held.freeze),
            proven: evidence.is_some_and(|held| held.proven),
            cached: self.cached.get(author).cloned().unwrap_or_default(),
            receipts: self.receipts.get(author).into_iter().flatten().copied().collect(),
        });
        bytes.extend(evidence.and_then(|held| held.grant).iter().flat_map(codec::encode));
        Some(bytes)
    }

    /// Adds an author to the replica from its stored snapshot (`summary`), at startup. The author
    /// must not be known yet. Apply the banks' certificates and status bulletins first, because
    /// restoring does not recheck the author's records.
    ///
    /// # Errors
    /// Returns a [`DecodeError`] if the snapshot is malformed. Apply all stored items instead.
    pub fn restore(&mut self, author: AuthorId, summary: &[u8]) -> Result<(), DecodeError> {
        // For a frozen or double-spending author with an unexpired spending grant, the summary ends
        // with that grant's expiry and serial number.
        let (summary, grant) = match codec::decode::<Summary>(summary, SUMMARY_BYTES_MAX) {
            Ok(summary) => (summary, None),
            Err(_) => {
                let (summary, grant): (Summary, (u32, Serial)) =
                    codec::decode(summary, SUMMARY_BYTES_MAX)?;
                (summary, Some(grant))
            }
        };
        let Summary { element, lapses, entries, freeze, proven, cached, receipts } = summary;
        self.slots.get_or_insert_with(author, Slot::default);
        self.set_slot(author, element, lapses, entries);
        if self.is_outside(&author) {
            self.outside.push_back(author);
        }
        if freeze.is_some() || proven {
            let held = Evidence { freeze, proven, element: None, grant };
            let held = held.with_element(&self.network(), author, element.is_some());
            self.set_evidence(author, Some(held));
        }
        self.set_cached(author, cached);
        if !receipts.is_empty() {
            self.cached_len += receipts.len();
            self.receipts.insert(author, receipts.into());
        }
        Ok(())
    }

    /// Reloads an author from the item store and recomputes its index record. Use it when the store
    /// may hold items that the in-memory state lacks.
    pub fn reread(&mut self, author: AuthorId, shelf: &dyn super::Shelf) {
        if let Some(slot) = self.slots.get_mut(&author) {
            slot.unload();
        }
        if self.author(&author, shelf).is_some() {
            self.reindex_author(author);
        }
    }
}
