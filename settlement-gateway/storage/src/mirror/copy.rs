//! Full copies between the primary stores and their mirror. Tables are listed from SQLite's
//! catalogue and keys from the store, so a new feature's data needs no code here.

use super::file::{self, MirrorFile};
use super::{BankId, MirrorError, Positions, unavailable};
use crate::db::sqlite::{create_private, store_error};
use crate::journal::embedded::size;
use crate::journal::{StoreError, format};
use hundi_gateway_types::base::bounds::BATCH_BYTES_MAX;
use hundi_node_runtime::store::{Store, StoreOptions, Write};
use rusqlite::Connection;
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

/// Lists the statements that create a database's tables, then those of its indexes.
const CATALOGUE: &str = "SELECT type = 'table', tbl_name, sql FROM source.sqlite_master \
                         WHERE sql IS NOT NULL AND name NOT LIKE 'sqlite_%' ORDER BY 1 DESC, rowid";

/// Returns the path of a file that SQLite keeps beside a database.
pub fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    name.into()
}

fn remove(path: &Path) -> io::Result<()> {
    fs::remove_file(path)
        .or_else(|it| if it.kind() == ErrorKind::NotFound { Ok(()) } else { Err(it) })
}

/// Creates the empty temporary file in which a new mirror is built. Its directory is never created,
/// because a missing one may mean that the disk is not mounted.
pub(super) fn create_part(mirror: &Path) -> Result<PathBuf, StoreError> {
    let part = with_suffix(mirror, ".part");
    remove(&part).and_then(|()| create_private(&part)).map_err(|error| {
        let advice = "check that its disk is mounted and writable. Under systemd, add its mount point to \
                      `ReadWritePaths=`";
        unavailable(mirror, format!("{error}: {advice}"))
    })?;
    Ok(part)
}

/// Opens an empty database for a bulk load, and begins a transaction with a snapshot of `source`.
fn begin_copy(target: &Path, source: &Path) -> rusqlite::Result<Connection> {
    let connection = Connection::open(target)?;
    connection.execute_batch("PRAGMA main.journal_mode = OFF; PRAGMA main.secure_delete = ON")?;
    connection
        .execute("ATTACH CAST(?1 AS TEXT) AS source", [source.as_os_str().as_encoded_bytes()])?;
    connection.execute_batch("BEGIN")?;
    Ok(connection)
}

/// Copies the customer database's tables and indexes.
fn copy_tables(connection: &Connection) -> rusqlite::Result<()> {
    let mut catalogue = connection.prepare(CATALOGUE)?;
    let objects = catalogue.query_map((), |row| <(bool, String, String)>::try_from(row))?;
    for (is_table, table, create) in objects.collect::<Result<Vec<_>, _>>()? {
        if !file::TABLES.contains(&&*table) {
            connection.execute_batch(&create)?;
            if is_table {
                let copy = format!("INSERT INTO main.\"{table}\" SELECT * FROM source.\"{table}\"");
                connection.execute_batch(&copy)?;
            }
        }
    }
    Ok(())
}

/// Copies the journal store and the customer database to the temporary file `part`, then renames it
/// to `mirror`. Nothing may write to the stores meanwhile.
pub(super) fn seed(
    (part, mirror): (&Path, &Path),
    (network, bank): BankId,
    journal: &Store,
    db: &Path,
) -> Result<(), StoreError> {
    let failed = |error: rusqlite::Error| unavailable(mirror, error);
    let fill = || {
        let connection = begin_copy(part, db).map_err(failed)?;
        copy_tables(&connection)
            .and_then(|()| connection.execute_batch(file::CREATE))
            .map_err(failed)?;
        let origin = (network.0, bank.0, format::SUPPORTED);
        connection.execute("INSERT INTO mirror VALUES (?1, ?2, ?3)", origin).map_err(failed)?;
        let (mut put, mut copied) = (connection.prepare(file::PUT).map_err(failed)?, Ok(()));
        journal.for_each(|subject, key, value| {
            if copied.is_ok() {
                copied = put.execute((subject, key, value)).map(drop);
            }
        })?;
        copied.and_then(|()| connection.execute_batch("COMMIT")).map_err(failed)
    };
    let replace = || {
        // An earlier mirror's write-ahead log would corrupt the new file.
        ["-wal", "-shm"].iter().try_for_each(|suffix| remove(&with_suffix(mirror, suffix)))?;
        fs::rename(part, mirror)?;
        File::open(std::path::absolute(mirror)?.with_file_name("."))?.sync_all()
    };
    let seeded = fill().and_then(|()| replace().map_err(|error| unavailable(mirror, error)));
    seeded.inspect_err(|_| drop(remove(part)))
}

/// A journal store and a customer database that were extracted from a mirror.
pub struct Extracted {
    mirror: MirrorFile,
    path: PathBuf,
    /// Why the mirror is known to lack acknowledged changes.
    pub outdated: Option<&'static str>,
    /// Whether the mirror's write-ahead log ends within a frame.
    pub has_torn_log: bool,
}

/// Copies one snapshot of a mirror to a new journal store and a new database file.
pub fn extract(
    path: &Path,
    bank: BankId,
    (journal, db): (&Path, &Path),
) -> Result<Extracted, MirrorError> {
    let missing = "there is no mirror here, or it is empty: mount its disk, or name the file";
    let mirror = MirrorFile::open(path, bank)?;
    let mut mirror = mirror.ok_or_else(|| MirrorError::conflict(path, missing))?;
    if mirror.format > format::SUPPORTED {
        return Err(MirrorError::conflict(
            path,
            "a later release wrote this mirror: use that release",
        ));
    }
    let failed = |error: rusqlite::Error| {
        let place = format!("copying {} to {}", path.display(), db.display());
        StoreError::Refused { place, error: error.to_string() }
    };
    let check =
        mirror.connection.query_row("PRAGMA quick_check(1)", (), |row| row.get::<_, String>(0));
    if !check.is_ok_and(|it| it == "ok") {
        let why =
            "this mirror is truncated or damaged: use another copy, or `rebuild --from-backup`";
        return Err(MirrorError::conflict(path, why));
    }
    let outdated = mirror.outdated().map_err(failed)?;
    let has_torn_log = mirror.has_torn_log().map_err(failed)?;
    create_private(db).map_err(|error| unavailable(path, error))?;
    let connection = begin_copy(db, path).map_err(failed)?;
    copy_tables(&connection).map_err(failed)?;
    let (store, _) = Store::open(journal, StoreOptions::default()).map_err(StoreError::from)?;
    let items = "SELECT subject, key, value FROM source.mirror_item ORDER BY subject, key";
    let mut items = connection.prepare(items).map_err(failed)?;
    let (mut batch, mut bytes) = (Vec::new(), 0);
    for item in items.query_map((), |row| row.try_into()).map_err(failed)? {
        let (subject, key, value) = item.map_err(failed)?;
        let write = Write::Put { subject, key, value };
        bytes += size(&write);
        batch.push(write);
        if bytes >= BATCH_BYTES_MAX {
            store.commit(&batch).map_err(StoreError::from)?;
            (batch, bytes) = (Vec::new(), 0);
        }
    }
    store.commit(&batch).map_err(StoreError::from)?;
    connection.execute_batch("COMMIT; DETACH source").map_err(failed)?;
    mirror.positions = Positions::of_stores(&store, (db, &connection))?.unwrap_or(mirror.positions);
    Ok(Extracted { mirror, path: path.to_owned(), outdated, has_torn_log })
}

impl Extracted {
    /// Returns the commit counters of the extracted stores.
    pub fn positions(&self) -> Positions {
        self.mirror.positions
    }

    /// Gives the extracted stores, which must be unchanged, a new random history ID. They then
    /// cannot overwrite a mirror with the old ID, which may have changes that they lack.
    pub fn branch(&self, journal: &Path, db: &Path) -> Result<Positions, StoreError> {
        let next = self.mirror.positions.on_new_history()?;
        let (store, _) = Store::open(journal, StoreOptions::default())?;
        let connection = Connection::open(db).map_err(|error| store_error(db, &error))?;
        next.save(&store, (db, &connection)).map(|()| next)
    }

    /// Gives the mirror and the extracted stores the same new history ID. This fences the gateway
    /// that wrote the mirror: if it comes back, it can commit nothing more.
    pub fn fence(mut self, journal: &Path, db: &Path) -> Result<(), StoreError> {
        let next = self.branch(journal, db)?;
        // The off-site copy may be ahead of this mirror, and must not be continued from it.
        let fenced = self.mirror.commit(next, |all, outbox| Ok(outbox.end_series(all)?));
        fenced.map_err(|outage| unavailable(&self.path, outage.cause))
    }
}

/// Deletes a mirror file and its write-ahead log. The caller must ensure that its data is not
/// needed.
pub fn delete(mirror: &Path) -> io::Result<()> {
    ["-wal", "-shm", ""].iter().try_for_each(|suffix| remove(&with_suffix(mirror, suffix)))
}
