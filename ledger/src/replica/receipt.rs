//! Receipt cache: the newest receipts of each signer with a valid grant. They are excluded from
//! digests. An expired receipt may leave a *tombstone*, so that peers cannot reintroduce it.

use super::{Applied, Change, Key, Replica, Status, put};
use crate::id::{AuthorId, Hash};
use crate::limits::CACHE_RECEIPTS_PER_SIGNER_MAX;
use crate::record::item::Item;
use crate::record::receipt::Receipt;
use crate::record::{Signed, Verified};

impl Replica {
    /// Returns the signer and id of every cached receipt, grouped by signer, oldest first.
    pub fn receipts(&self) -> impl Iterator<Item = (&AuthorId, &Hash)> {
        self.receipts.iter().flat_map(|(signer, ids)| ids.iter().map(move |id| (signer, id)))
    }

    /// Returns the authors that have signed a cached receipt.
    pub fn signers(&self) -> impl Iterator<Item = &AuthorId> {
        self.receipts.iter().filter(|(_, ids)| !ids.is_empty()).map(|(signer, _)| signer)
    }

    /// Returns the ids of one signer's cached receipts, oldest first.
    pub fn receipts_of(&self, signer: &AuthorId) -> impl DoubleEndedIterator<Item = &Hash> {
        self.receipts.get(signer).into_iter().flatten()
    }

    /// Makes the replica and its sync sessions ignore these receipts until the bank's clock passes
    /// `until`. See [`Replica::expire_tombstones`].
    pub fn add_tombstones(&mut self, ids: &[Hash], until: u32) {
        self.tombstones.extend(ids.iter().map(|id| (*id, until)));
    }

    /// Removes the receipt tombstones that expired before `bank_time`.
    pub fn expire_tombstones(&mut self, bank_time: u32) {
        self.tombstones.retain(|_, until| *until >= bank_time);
    }

    /// Returns the ids of the receipts that have a tombstone.
    pub fn tombstones(&self) -> impl ExactSizeIterator<Item = &Hash> {
        self.tombstones.keys()
    }

    pub(super) fn apply_receipt(&mut self, receipt: Verified<Signed<Receipt>>) -> Applied {
        let (signer, id) = (receipt.signer, receipt.id());
        if !self.is_certified(&signer) {
            return Applied::only(Status::MissingGrant);
        }
        let held = self.receipts.entry(signer).or_default();
        if held.contains(&id) || self.tombstones.contains_key(&id) {
            return Applied::only(Status::Known);
        }
        held.push_back(id);
        self.cached_len += 1;
        self.changed.insert(signer);
        let mut changes = put(&Item::Receipt((*receipt).clone()));
        if held.len() > CACHE_RECEIPTS_PER_SIGNER_MAX
            && let Some(oldest) = held.pop_front()
        {
            changes.push(Change::Delete { key: Key::receipt(signer, oldest) });
            self.overflows.receipts += 1;
            self.cached_len -= 1;
        }
        Applied { changes, ..Applied::only(Status::Cached) }
    }

    /// Removes a receipt from the cache, and returns the deletion to persist if it was there. A
    /// payee calls this once the bank has reported the payment's outcome.
    pub fn forget_receipt(&mut self, signer: &AuthorId, id: &Hash) -> Option<Change> {
        let held = self.receipts.get_mut(signer)?;
        let at = held.iter().position(|one| one == id)?;
        held.remove(at);
        self.cached_len -= 1;
        self.changed.insert(*signer);
        Some(Change::Delete { key: Key::receipt(*signer, *id) })
    }
}
