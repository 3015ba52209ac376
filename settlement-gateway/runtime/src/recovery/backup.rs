//! Backup file: a bank's journal and customer database in one SQLite file, without the bank's keys.
//! It uses the customer database's schema plus tables for the journal, and can be taken from either
//! storage backend while the gateway runs.

use borsh::BorshDeserialize;
use hundi_gateway_storage::db::rows::{Columns, PAGE_ROWS, Rows, SqlStatement, Value};
use hundi_gateway_storage::db::sqlite::Sqlite;
use hundi_gateway_storage::db::{self, Database};
use hundi_gateway_storage::journal::embedded::Embedded;
use hundi_gateway_storage::journal::{JournalStore, StoreError, Unit, format};
use hundi_gateway_storage::paths::DB_FILE_NAME;
use hundi_gateway_types::base::bounds::UNIT_EVENTS_MAX;
use hundi_journal::event::Event;
use hundi_journal::renewal::RenewalSettings;
use hundi_ledger::codec;
use hundi_ledger::id::{BankNumber, NetworkId, PublicKey};
use std::fs;
use std::io::Read;
use std::path::{Path, PathBuf};

const TABLES: [&str; 4] = [
    "CREATE TABLE backup (version BIGINT NOT NULL, network BYTEA NOT NULL, bank BIGINT NOT NULL, events BIGINT NOT NULL)",
    "CREATE TABLE backup_event (number BIGINT PRIMARY KEY, event BYTEA NOT NULL)",
    "CREATE TABLE backup_record (number BIGINT PRIMARY KEY, record BYTEA NOT NULL)",
    "CREATE TABLE backup_standing (author BYTEA PRIMARY KEY, standing BYTEA NOT NULL)",
];
const EVENT: &str = "INSERT INTO backup_event (number, event) VALUES ($1, $2)";
const RECORD: &str = "INSERT INTO backup_record (number, record) VALUES ($1, $2)";
const STANDING: &str = "INSERT INTO backup_standing (author, standing) VALUES ($1, $2)";
/// Inserts the metadata row. It is written last, so a backup without it is incomplete.
const INSERT_METADATA: &str =
    "INSERT INTO backup (version, network, bank, events) VALUES ($1, $2, $3, $4)";

/// Magic bytes at the start of every SQLite file.
const HEADER: &[u8; 16] = b"SQLite format 3\0";
const IS_BACKUP: &str = "SELECT name FROM sqlite_master WHERE name = 'backup'";
const SELECT_METADATA: &str = "SELECT version, network, bank, events FROM backup";
const EVENTS: &str = "SELECT event FROM backup_event WHERE number > $1 ORDER BY number LIMIT $2";
const RECORDS: &str = "SELECT record FROM backup_record ORDER BY number";
const STANDINGS: &str = "SELECT author, standing FROM backup_standing";

/// Error reading a backup.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// The file is not a backup.
    #[error("the file was not created by `hundi-gateway backup`")]
    Other,
    /// The backup is truncated or corrupt.
    #[error("the backup is truncated or damaged: use another one")]
    Unfinished,
    /// The backup has a newer format version than this release supports.
    #[error("the backup is from a later release (version {0}): use that release")]
    Newer(u64),
    /// The backup belongs to another bank or network.
    #[error(
        "the backup belongs to bank {0} or to another network, and does not match these keys and `genesis`. If you ran `init` here, start again in an empty directory"
    )]
    OtherBank(BankNumber),
    /// Reading the backup's tables or writing the restored journal failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// A file system operation failed.
    #[error("{0}")]
    File(#[from] std::io::Error),
}

/// A backup that is being written. It buffers one batch of rows in memory at a time.
pub struct Backup {
    file: Sqlite,
    page: Vec<SqlStatement>,
    /// Number of the last event added to the backup.
    last: u64,
    /// Journal format version of the copied events, which is stored as the backup's version.
    format: u16,
}

impl Backup {
    /// Creates the backup file and copies all events committed so far, which can be slow.
    pub fn begin(path: &Path, journal: &dyn JournalStore) -> Result<Self, StoreError> {
        let file = Sqlite::open_unsynced(path)?;
        file.change(&TABLES.map(|table| (table, Vec::new())))?;
        let mut backup = Self { file, page: Vec::new(), last: 0, format: 1 };
        backup.add_events(journal)?;
        // Copy the events committed during the slow first pass. This shortens `catch_up`, during
        // which payment processing is paused.
        backup.add_events(journal)?;
        Ok(backup)
    }

    /// Copies the remaining events and the bank's signed records. Nothing may be committed to the
    /// journal meanwhile, or the two would be inconsistent.
    pub fn catch_up(mut self, journal: &dyn JournalStore) -> Result<Self, StoreError> {
        self.add_events(journal)?;
        let mut number = 0u64;
        journal.scan_records(&mut |record| {
            number += 1;
            self.add((RECORD, vec![number.into(), Value::Bytes(record)]))
        })?;
        Ok(self)
    }

    /// Copies each device's offline spending limit and the customer database into the backup, and
    /// returns the number of its last journal event. Does not fsync the file.
    pub fn finish(
        mut self,
        (network, bank): (NetworkId, BankNumber),
        journal: &dyn JournalStore,
        db: &dyn Database,
    ) -> Result<u64, StoreError> {
        journal.scan_standings(&mut |(author, renewal_settings)| {
            self.add((
                STANDING,
                vec![author.0.into(), Value::Bytes(codec::encode(&renewal_settings))],
            ))
        })?;
        db::copy_all(db, &self.file)?;
        let [version, bank] = [self.format, bank.0].map(|it| Value::Number(it.into()));
        self.page.push((INSERT_METADATA, vec![version, network.0.into(), bank, self.last.into()]));
        self.file.change(&self.page)?;
        Ok(self.last)
    }

    fn add_events(&mut self, journal: &dyn JournalStore) -> Result<(), StoreError> {
        let mut added = Ok(());
        journal.read(self.last + 1, &mut |event| {
            self.last = event.number;
            self.format = format::raised_by(&event).unwrap_or(self.format);
            added = self.add((EVENT, vec![event.number.into(), Value::Bytes(event.encode())]));
            added.is_ok()
        })?;
        added
    }

    fn add(&mut self, row: SqlStatement) -> Result<(), StoreError> {
        self.page.push(row);
        if self.page.len() >= PAGE_ROWS {
            self.file.change(&self.page)?;
            self.page.clear();
        }
        Ok(())
    }
}

/// Returns the paths of an unencrypted backup that is being written in `dir`. The names are fixed, so
/// that the next backup removes any files left by a crash.
pub fn temp_paths(dir: &Path) -> [PathBuf; 3] {
    ["", "-wal", "-shm"].map(|end| dir.join(format!("backup.part{end}")))
}

/// Copies a backup to `into`, opens it, and checks that it is complete and belongs to this bank.
/// Returns the copy, which is usable as a customer database, and its event count.
fn open(
    path: &Path,
    into: &Path,
    (network, number): (NetworkId, BankNumber),
) -> Result<(Sqlite, u64), BackupError> {
    // Check the header first: SQLite would create a missing file.
    let mut begins = [0; HEADER.len()];
    let read = fs::File::open(path)?.read_exact(&mut begins);
    if read.is_err() || begins != *HEADER {
        return Err(BackupError::Other);
    }
    fs::copy(path, into)?;
    let file = Sqlite::open(into).map_err(|error| match error {
        StoreError::NewerTables { .. } => {
            StoreError::NewerTables { place: "this backup".to_owned() }.into()
        }
        _ => BackupError::Unfinished,
    })?;
    let tables = file.select(&(IS_BACKUP, Vec::new())).map_err(|_| BackupError::Unfinished)?;
    if tables.is_empty() {
        return Err(BackupError::Other);
    }
    let metadata =
        file.select(&(SELECT_METADATA, Vec::new())).ok().and_then(|rows| rows.into_iter().next());
    let mut metadata = metadata.ok_or(BackupError::Unfinished)?;
    let version = metadata.number().ok_or(BackupError::Other)?;
    if version > format::SUPPORTED.into() {
        return Err(BackupError::Newer(version));
    }
    let of = (metadata.bytes().map(NetworkId), metadata.number());
    if of != (Some(network), Some(number.0.into())) {
        let bank = of.1.and_then(|bank| u16::try_from(bank).ok()).unwrap_or_default();
        return Err(BackupError::OtherBank(BankNumber(bank)));
    }
    Ok((file, metadata.number().ok_or(BackupError::Other)?))
}

/// Opens a backup's customer database through a temporary copy in `dir`, which is unlinked once
/// open.
pub(crate) fn open_database(
    path: &Path,
    dir: &Path,
    of: (NetworkId, BankNumber),
) -> Result<Sqlite, BackupError> {
    let copy = dir.join("people.part");
    let opened = open(path, &copy, of);
    // SQLite does not delete these when it closes an unlinked database. They may not exist.
    for sidecar in ["part-wal", "part-shm"] {
        drop(fs::remove_file(copy.with_extension(sidecar)));
    }
    fs::remove_file(&copy)?;
    Ok(opened?.0)
}

/// Extracts the journal and customer database from a backup into a folder that has neither.
pub(crate) fn unpack(
    path: &Path,
    into: &Path,
    of: (NetworkId, BankNumber),
) -> Result<(), BackupError> {
    let (file, events) = open(path, &into.join(DB_FILE_NAME), of)?;
    let network = of.0;
    let journal = Embedded::open(&into.join("journal"), network)?;
    let mut last_event = 0;
    while last_event < events {
        let rows =
            file.select(&(EVENTS, vec![last_event.into(), (UNIT_EVENTS_MAX as u64).into()]))?;
        let read = rows.into_iter().map(|mut row| Event::decode(&row.blob()?).ok());
        let read: Option<Vec<Event>> = read.collect();
        let events = read.filter(|it| !it.is_empty()).ok_or(BackupError::Unfinished)?;
        journal.begin(last_event)?;
        last_event = events.last().map_or(last_event, |last| last.number);
        journal.append(&Unit { events, ..Unit::default() })?;
    }
    file.scan(&[RECORDS], &mut |_, page| {
        let records = page.into_iter().filter_map(|mut row| row.blob()).collect();
        journal.begin(last_event)?;
        journal.append(&Unit { records, ..Unit::default() })
    })?;
    let mut is_whole = true;
    file.scan(&[STANDINGS], &mut |_, page| {
        let read = |mut row: Columns| {
            Some((PublicKey(row.bytes()?), RenewalSettings::try_from_slice(&row.blob()?).ok()?))
        };
        let standings: Option<Vec<_>> = page.into_iter().map(read).collect();
        is_whole &= standings.is_some();
        journal.restore_standings(&standings.unwrap_or_default())
    })?;
    if is_whole { Ok(()) } else { Err(BackupError::Unfinished) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_journal::event::Change;
    use hundi_ledger::money::Amount;

    /// Reads the format version from the header of the newest journal segment file, which is where
    /// a gateway checks whether it can read the journal.
    fn marker(dir: &Path) -> u16 {
        let segments = fs::read_dir(dir.join("journal/segments")).unwrap();
        fs::read(segments.map(|it| it.unwrap().path()).max().unwrap()).unwrap()[8].into()
    }

    #[test]
    fn journal_format_version_and_all_rows_survive_backup_and_restore() {
        let of = (NetworkId([1; 32]), BankNumber(1));
        let standing = |number: usize| {
            let author = PublicKey(*blake3::hash(&number.to_le_bytes()).as_bytes());
            (
                author,
                RenewalSettings {
                    limit: Amount::new(number as u64).unwrap(),
                    ..RenewalSettings::default()
                },
            )
        };
        for (format, change) in [(1, Change::Resumed), (2, Change::FormatRaised { version: 2 })] {
            let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
            let [from, to] = dirs.each_ref().map(|it| it.path());
            let open = |dir: &Path| Embedded::open(&dir.join("journal"), of.0).unwrap();
            let (journal, db) = (open(from), Sqlite::open(&from.join(DB_FILE_NAME)).unwrap());
            journal.restore_standings(&(0..=PAGE_ROWS).map(standing).collect::<Vec<_>>()).unwrap();
            let file = from.join("backup");
            let begun = Backup::begin(&file, &journal).unwrap();
            let events = vec![Event { number: 1, at: 0, transactions: Vec::new(), change }];
            journal.append(&Unit { events, ..Unit::default() }).unwrap();
            begun.catch_up(&journal).unwrap().finish(of, &journal, &db).unwrap();
            unpack(&file, to, of).unwrap();

            let mut metadata =
                Sqlite::open(&file).unwrap().select(&(SELECT_METADATA, Vec::new())).unwrap();
            assert_eq!(metadata[0].number(), Some(u64::from(format)));
            assert_eq!([marker(from), marker(to)], [format; 2]);
            let contents = |it: &Embedded| (it.events().unwrap(), it.standings(None).unwrap());
            assert_eq!(contents(&open(to)), contents(&journal));
        }
    }
}
