//! Propagation of this device's own payments. They are forwarded until the bank decides them, and
//! again if the bank loses them. This module also tracks which peers carry them.

use super::Wallet;
use super::held::{checkpoint, is_core};
use super::record::Record;
use crate::limits::CARRIERS_MAX;
use crate::step::Step;
use alloc::vec::Vec;
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::replica::range::Range;
use hundi_ledger::replica::{Key, Replica, Shelf};
use hundi_ledger::sort::OrderBy;

impl Wallet {
    /// Looks which decided payments of an author its bank has lost, by its newest checkpoint.
    pub(super) fn look_for_lost(
        &mut self,
        replica: &Replica,
        shelf: &dyn Shelf,
        author: &AuthorId,
    ) {
        let kept = self.kept.iter().filter_map(|id| self.records.get(id));
        let kept: Vec<&Record> = kept.filter(|record| record.author() == *author).collect();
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

    /// Whether an item belongs to this device: an own entry, or entry or receipt of a payment to it.
    pub(crate) fn is_own(&self, key: &Key) -> bool {
        key.author() == Some(self.keys.author) || self.keeps(key)
    }

    /// What this device keeps and pushes until the bank has decided: entries first, oldest first.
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

    /// The part of [`Wallet::own_keys`] that a gateway needs. A payment made online never gets a
    /// receipt, and would otherwise be uploaded at every connection until its claims end.
    pub(crate) fn keys_for_bank(&self, replica: &Replica, shelf: &dyn Shelf) -> Vec<Key> {
        let held = checkpoint(replica, shelf, &self.keys.author);
        let is_with_bank = |record: &Record| {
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

    /// The entries that this device keeps although the bank has decided them: its own, and those that pay it, until
    /// claims end.
    pub(crate) fn kept_keys(&self) -> impl Iterator<Item = Key> {
        let kept = self.kept.iter().filter_map(|id| self.records.get(id));
        kept.map(|record| Key::entry(record.author(), record.id))
    }

    /// A certified peer holds the same core as far as both keep it: it counts as a carrier of every open payment in
    /// it. Having been sent something does not count: it may not have arrived.
    pub(crate) fn all_carried(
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
