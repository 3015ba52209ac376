//! Erasure of spending grants that contain a customer's name, which the bank signed before journal
//! format 6.
//!
//! Only the stored signed records are deleted, since backups, exports and republication copy those.
//! The journal's events keep each grant's terms and hash without the name, so the books and their
//! audit are unaffected, and a copy received from a peer is still recognised.

use hundi_gateway_storage::db::{Database, erase};
use hundi_gateway_storage::journal::{JournalStore, StoreError};
use hundi_journal::bank::Bank;
use hundi_ledger::id::{AuthorId, NetworkId, PublicKey};
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::Key;
use std::collections::BTreeSet;

/// Lists the record keys of all grants of these devices.
pub fn grant_keys(bank: &Bank, devices: &[PublicKey]) -> Vec<Key> {
    let of_device = |key: &PublicKey| {
        let author = AuthorId { bank: bank.number(), key: *key };
        let serials = bank.authors().get(key).into_iter().flat_map(|it| it.grants.keys());
        serials.map(move |serial| Key::Grant(author, *serial))
    };
    devices.iter().flat_map(of_device).collect()
}

/// Deletes the given grants that contain a customer's name. Returns whether there were any.
pub fn delete(
    journal: &dyn JournalStore,
    network: &NetworkId,
    grants: &[Key],
) -> Result<bool, StoreError> {
    let mut named = Vec::new();
    for key in grants {
        named.extend(journal.record(key)?.and_then(|record| key_if_named(network, &record)));
    }
    Ok(!named.is_empty() && journal.delete_records(&named)?)
}

/// Deletes the grants that contain erased customers' names, and returns the rest of the journal's
/// signed `records`. Such grants remain after an erasure by an earlier release, and a rebuild can
/// reintroduce them.
pub fn purge(
    journal: &dyn JournalStore,
    db: &dyn Database,
    bank: &Bank,
    mut records: Vec<Vec<u8>>,
) -> Result<Vec<Vec<u8>>, StoreError> {
    let erased = erase::all_erased(db)?;
    if erased.is_empty() {
        return Ok(records);
    }
    let customers = erased.iter().filter_map(|account| bank.customers().get(account));
    let mut devices: BTreeSet<PublicKey> = customers.flat_map(|it| &it.authors).copied().collect();
    devices.extend(erase::delegate_keys(db, &erased)?);
    let (network, mut named) = (bank.network().id(), Vec::new());
    records.retain(|record| match key_if_named(&network, record) {
        Some(key @ Key::Grant(author, _)) if devices.contains(&author.key) => {
            named.push(key);
            false
        }
        _ => true,
    });
    // Only log a failed deletion, so that a full disk does not prevent startup.
    if let Err(error) = journal.delete_records(&named) {
        tracing::warn!(%error, "erased customers' names stay in the records until the next start");
    }
    Ok(records)
}

fn key_if_named(network: &NetworkId, record: &[u8]) -> Option<Key> {
    let item = Item::decode(network, record).ok()?;
    matches!(&item, Item::Grant(grant) if grant.is_named()).then(|| Key::of(&item))
}
