//! Propagation of this device's own payments. They are forwarded until the bank processes them, and
//! again if the bank loses them. This module also tracks which peers hold a copy.

use super::Wallet;
use super::lookup::{checkpoint, is_core};
use super::record::Record;
use crate::limits::CARRIERS_MAX;
use crate::step::Step;
use alloc::vec::Vec;
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::replica::range::Range;
use hundi_ledger::replica::{Key, Replica, Shelf};
use hundi_ledger::sort::OrderBy;

impl Wallet {
    /// Marks `author`'s payments for resubmission if the bank once processed them, but its newest
    /// checkpoint (signed payment outcomes) shows that it has lost them.
    pub(super) fn detect_lost(&mut self, replica: &Replica, shelf: &dyn Shelf, author: &AuthorId) {
        let kept: Vec<&Record> = self.kept_records(Some(*author)).collect();
        if kept.is_empty() {
            return;
        }
        let held = checkpoint(replica, shelf, author);
        let is_lost =
            |record: &Record| held.is_some_and(|it| it.asks_for(record.sequence(), &record.id));
        let looked: Vec<(Hash, bool)> =
            kept.into_iter().map(|record| (record.id, is_lost(record))).collect();
        for (id, lost) in looked {
            if lost {
                self.lost.insert(id)
            } else {
                self.lost.remove(&id)
            };
        }
    }

    /// Returns whether an item is one of this device's own records, or an entry or receipt that the
    /// wallet retains.
    pub(crate) fn is_own(&self, key: &Key) -> bool {
        key.author() == Some(self.keys.author) || self.keeps(key)
    }

    /// Returns the keys of the items that this device keeps sending to peers until the bank
    /// processes them: entries, oldest first, then receipts.
    pub(crate) fn own_keys(&self) -> Vec<Key> {
        let me = self.keys.author;
        let open = self.open.iter().chain(&self.lost);
        let mut records: Vec<&Record> = open.filter_map(|id| self.records.get(id)).collect();
        records.order_by(|record| (record.first_at, record.sequence(), record.id));
        let mut keys: Vec<Key> =
            records.iter().map(|record| Key::entry(record.author(), record.id)).collect();
        keys.extend(records.iter().filter(|record| record.is_open()).filter_map(|record| {
            let (id, _) = record.receipt.as_ref()?;
            let signer = if record.outgoing { record.party?.author } else { me };
            Some(Key::receipt(signer, *id))
        }));
        keys
    }

    /// Returns the keys of the entries and receipts to upload to a gateway. It omits settled
    /// payments that only lack the payee's receipt. A payment made online never gets one, and would
    /// otherwise be uploaded on every connection.
    pub(crate) fn keys_for_bank(&self, replica: &Replica, shelf: &dyn Shelf) -> Vec<Key> {
        let held = checkpoint(replica, shelf, &self.keys.author);
        let is_with_bank = |record: &Record| {
            if record.awaits_clearing {
                let payers = checkpoint(replica, shelf, &record.author());
                return !payers.is_some_and(|it| it.asks_for(record.sequence(), &record.id));
            }
            record.awaits_only_payee()
                && !held.is_some_and(|it| it.asks_for(record.sequence(), &record.id))
        };
        let mut keys = self.own_keys();
        keys.retain(|key| match key {
            Key::Entry(_, id) => !self.records.get(id).is_some_and(is_with_bank),
            _ => true,
        });
        keys
    }

    /// Returns the keys of the payments that the bank has processed, which stay stored until their
    /// settlement deadline.
    pub(crate) fn kept_keys(&self) -> impl Iterator<Item = Key> {
        self.kept.iter().map(|(author, id)| Key::entry(*author, *id))
    }

    /// Records that `peer` holds a copy of each pending payment whose payer's id is in `compared`,
    /// the id ranges in which syncing found no difference. Sending a payment is not enough, as it
    /// may not have arrived.
    pub(crate) fn record_carrier(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        peer: AuthorId,
        compared: &[Range],
    ) {
        let news = self.open_records().filter(|record| {
            record.party.is_some_and(|party| party.author != peer)
                && record.carriers.len() < CARRIERS_MAX
                && !record.carriers.contains(&peer)
                && compared.iter().any(|it| it.contains(replica.positions().of(&record.author())))
                && is_core(replica, step, &Key::entry(record.author(), record.id))
        });
        let ids: Vec<Hash> = news.map(|record| record.id).collect();
        for id in ids {
            if let Some(record) = self.records.get_mut(&id) {
                record.carriers.push(peer);
                record.store(step);
            }
        }
    }
}
