//! Storage engine selection: opens the journal in the gateway's data directory or in a shared
//! PostgreSQL database.

use super::embedded::Embedded;
use super::postgres::{self, Address, Postgres};
use super::{JournalStore, StoreError};
use crate::db::Database;
use crate::db::sqlite::Sqlite;
use crate::mirror::{BankId, Mirror, MirrorError, MirroredStore};
use hundi_gateway_types::base::bounds::BATCH_BYTES_MAX;
use hundi_ledger::id::NetworkId;
use hundi_node_runtime::store::{Store, StoreOptions};
use std::path::Path;
use std::sync::Arc;

/// The location of a journal.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum JournalLocation {
    /// The embedded store in the data directory, used by one gateway only.
    #[default]
    Directory,
    /// A PostgreSQL database, which several gateways can share.
    Database {
        /// The connection URL.
        address: Box<Address>,
        /// Pool size and timeout.
        options: postgres::Options,
    },
}

/// Opens a bank's journal. `dir` is used only by the embedded store.
///
/// # Errors
/// See [`StoreError`].
pub fn open(
    place: &JournalLocation,
    dir: &Path,
    network: NetworkId,
) -> Result<Arc<dyn JournalStore>, StoreError> {
    Ok(match place {
        JournalLocation::Directory => Arc::new(Embedded::open(dir, network)?),
        JournalLocation::Database { address, options } => {
            Arc::new(Postgres::open(address, *options, network)?)
        }
    })
}

/// A bank's journal and customer database.
pub type JournalAndDb = (Arc<dyn JournalStore>, Arc<dyn Database>);

/// Opens the journal and the customer database. With an embedded journal, the customer database is
/// the SQLite file at `db`.
///
/// # Errors
/// See [`StoreError`].
pub fn open_with_db(
    place: &JournalLocation,
    dir: &Path,
    db: &Path,
    network: NetworkId,
) -> Result<JournalAndDb, StoreError> {
    Ok(match place {
        JournalLocation::Directory => embedded(Embedded::open(dir, network)?, Sqlite::open(db)?)?,
        JournalLocation::Database { address, options } => {
            let both = Arc::new(Postgres::open(address, *options, network)?);
            (both.clone(), both)
        }
    })
}

/// Like [`open_with_db`], and commits every change of the embedded stores to `mirror` first.
pub fn open_mirrored(
    place: &JournalLocation,
    (dir, db_path): (&Path, &Path),
    mirror: Option<&Path>,
    bank @ (network, _): BankId,
) -> Result<JournalAndDb, MirrorError> {
    let Some(mirror) = mirror.filter(|_| *place == JournalLocation::Directory) else {
        return Ok(open_with_db(place, dir, db_path, network)?);
    };
    let (store, opened) = Store::open(dir, StoreOptions::default()).map_err(StoreError::from)?;
    let (store, db) = (Arc::new(store), Sqlite::open(db_path)?);
    let connection = (db_path, db.shared_connection());
    let mirror = Some(Mirror::attach(mirror, bank, Arc::clone(&store), connection)?);
    let store = MirroredStore::new(store, mirror.clone())?;
    let journal = Embedded::with_store((store, opened), network, BATCH_BYTES_MAX)?;
    Ok(embedded(journal, db.with_mirror(mirror))?)
}

fn embedded(journal: Embedded, db: Sqlite) -> Result<JournalAndDb, StoreError> {
    // Migrate customer names, which the first release stored with the journal.
    db.name(&journal.accounts()?)?;
    journal.delete_accounts()?;
    Ok((Arc::new(journal), Arc::new(db)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::journal::{AccountRow, Unit};
    use hundi_journal::account::CustomerId;
    use hundi_ledger::money::Currency;

    #[test]
    fn customer_names_migrate_from_journal_store_to_database() {
        let dir = tempfile::tempdir().unwrap();
        let (journal, db) = (dir.path().join("journal"), dir.path().join("register.sqlite"));
        let network = NetworkId([1; 32]);
        let row = |n: u8| {
            let currency = Currency::new("INR").unwrap();
            (CustomerId([n; 16]), AccountRow { name: format!("आशा {n}"), currency })
        };
        for first in [1, 3] {
            // Store customer rows in the journal, as the first release does.
            let accounts = vec![row(first), row(first + 1)];
            let unit = Unit { accounts, ..Unit::default() };
            Embedded::open(&journal, network).unwrap().append(&unit).unwrap();
            let both = open_with_db(&JournalLocation::Directory, &journal, &db, network).unwrap();
            let rows: Vec<_> = (1..first + 2).map(row).collect();
            assert_eq!((both.0.accounts().unwrap(), both.1.accounts().unwrap()), (vec![], rows));
        }
    }
}
