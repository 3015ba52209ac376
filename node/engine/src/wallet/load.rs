//! Loading of the wallet from persisted state.

use super::advance::ADVANCE_KEY;
use super::archive::{ARCHIVE_PAGE_PREFIX, INDEX_PREFIX};
use super::cover::COVER_KEY;
use super::lookup::holds;
use super::mail::MAIL_KEY;
use super::names::NAME_PREFIX;
use super::parts::PART_PREFIX;
use super::record::{LOG_KEY, OpenRequest, Record, is_request_key, is_state_key};
use super::suspension::SUSPENDED_KEY;
use super::{Keys, PendingPayment, Wallet};
use crate::error::LoadError;
use crate::step::StoreOverlay;
use alloc::vec::Vec;
use borsh::BorshDeserialize;
use hundi_ledger::id::{AuthorId, Hash, NetworkId};
use hundi_ledger::log::Log;
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::{Key, Replica, Shelf};
use hundi_ledger::seal;
use hundi_ledger::sorted::SortedSet;

impl Wallet {
    /// Loads the wallet from its state rows, in any order. Returns `None` without `keys`.
    pub(crate) fn load(
        network: NetworkId,
        keys: Option<Keys>,
        state: Vec<(Vec<u8>, Vec<u8>)>,
    ) -> Result<Option<Self>, LoadError> {
        let mut log: Option<Log> = None;
        let mut wallet = keys.map(|keys| Self::new(network, keys));
        for (key, bytes) in state {
            if key == LOG_KEY {
                log = Some(read(&key, &bytes)?);
            } else if let Some(wallet) = &mut wallet {
                if is_state_key(&key) {
                    wallet.load_record(read(&key, &bytes)?);
                } else if is_request_key(&key) {
                    let request: OpenRequest = read(&key, &bytes)?;
                    wallet.requests.insert(request.id, request);
                } else if let Some(Ok(id)) = key.strip_prefix(PART_PREFIX).map(TryInto::try_into) {
                    wallet.index_part(Hash(id), read(&key, &bytes)?);
                } else if key.starts_with(NAME_PREFIX) {
                    wallet.names.load(&network, key, &bytes)?;
                } else if let Some(suffix) = key.strip_prefix(COVER_KEY) {
                    wallet.coverage.load(suffix, &bytes).ok_or(LoadError::State(key))?;
                } else if let Some(suffix) = key.strip_prefix(MAIL_KEY) {
                    wallet.correspondence.load(suffix, &bytes).ok_or(LoadError::State(key))?;
                } else if key == ADVANCE_KEY {
                    wallet.advance = read(&key, &bytes)?;
                } else if key == SUSPENDED_KEY {
                    wallet.suspended = read(&key, &bytes)?;
                } else if let Some(suffix) = key.strip_prefix(INDEX_PREFIX) {
                    wallet.archive.load(suffix, &bytes).ok_or(LoadError::State(key))?;
                } else if !key.starts_with(ARCHIVE_PAGE_PREFIX) {
                    return Err(LoadError::State(key));
                }
            }
        }
        wallet.map(|wallet| wallet.with_log(log)).transpose()
    }

    fn with_log(mut self, log: Option<Log>) -> Result<Self, LoadError> {
        let author = self.keys.author;
        if self.keys.signing.public() != author.key {
            return Err(LoadError::Key(author));
        }
        match log {
            Some(log) if log.author() != author => Err(LoadError::OtherAuthor(log.author())),
            None if !self.own.is_empty() => Err(LoadError::LogMissing),
            log => {
                self.log = log.unwrap_or(self.log);
                Ok(self)
            }
        }
    }

    /// Returns this device's author, and the authors of all entries that the wallet retains.
    pub(crate) fn authors(&self) -> impl Iterator<Item = AuthorId> {
        let kept = self.kept_keys().filter_map(|key| key.author());
        self.open_records().map(Record::author).chain(kept).chain([self.keys.author])
    }

    /// Rebuilds the wallet's in-memory state, once the replica is loaded.
    pub(crate) fn restore(
        &mut self,
        replica: &Replica,
        shelf: &dyn Shelf,
        stored: &mut StoreOverlay,
    ) {
        let kept: Vec<Key> = self.kept_keys().collect();
        let payers: SortedSet<AuthorId> = kept.iter().filter_map(Key::author).collect();
        payers.iter().for_each(|payer| self.detect_lost(replica, shelf, payer));
        let open: Vec<Record> = self.open_records().cloned().collect();
        let entries = open.iter().map(|record| Key::entry(record.author(), record.id));
        for key in kept.into_iter().chain(entries) {
            if !holds(replica, shelf, &key) {
                stored.mark_wallet_only(key);
            }
        }
        for record in open {
            if record.outgoing {
                let bank = self.shared.agree(&self.keys.sealing, &record.bank_sealing).ok();
                let head = record.signed.header.head();
                let key = bank.map(|bank| seal::content_key(&self.network, &bank, &head));
                self.content.extend(key.map(|key| (record.id, key)));
            } else if record.is_waiting()
                && let Some(waiting) = self.reopen(replica, &record, shelf)
            {
                self.waiting.insert(record.id, waiting);
            }
        }
        // If the key has signed entries that the log lacks, the store was rolled back, and signing
        // again could double-spend.
        if self.is_used_elsewhere(replica, shelf) {
            self.log.stop();
        }
    }

    /// Reloads an incoming payment from the store, and decrypts and verifies it, so that it can be
    /// accepted or refused.
    pub(super) fn reopen(
        &mut self,
        replica: &Replica,
        record: &Record,
        shelf: &dyn Shelf,
    ) -> Option<PendingPayment> {
        let bytes = shelf.item(&Key::entry(record.author(), record.id))?;
        let Ok(Item::Entry(entry)) = Item::decode(&self.network, &bytes) else { return None };
        let opened = self.open_entry(replica, shelf, &entry)?;
        let previous = record.previous.clone().and_then(|held| held.verify(&self.network).ok());
        Some(PendingPayment::new(entry.verify().ok()?, opened, previous, None))
    }
}

fn read<T: BorshDeserialize>(key: &[u8], bytes: &[u8]) -> Result<T, LoadError> {
    T::try_from_slice(bytes).map_err(|_| LoadError::State(key.to_vec()))
}
