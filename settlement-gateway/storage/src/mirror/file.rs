//! The mirror's SQLite file: its bookkeeping tables, and the commits of both the journal store and
//! the customer database.

use super::outbox::{self, Tail};
use super::position::{self, Position, Positions};
use super::{BankId, MirrorError, Outage, unavailable};
use super::{freshness, with_suffix};
use crate::db::migrations;
use crate::db::rows::{SqlStatement, Value};
use crate::db::sqlite;
use crate::journal::embedded::size;
use crate::journal::{StoreError, format};
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::codec;
use hundi_node_runtime::store::Write;
use rusqlite::{Connection, ErrorCode, OpenFlags, OptionalExtension, TransactionBehavior};
use std::fs;
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The mirror's own tables, in addition to the customer database's. `mirror_commit` holds each
/// store's last commit.
pub(super) const TABLES: [&str; 4] = ["mirror", "mirror_item", "mirror_commit", outbox::TABLE];
pub(super) const CREATE: &str = "\
    CREATE TABLE mirror (network BLOB NOT NULL, bank INTEGER NOT NULL, format INTEGER NOT NULL);
    CREATE TABLE mirror_item (subject BLOB NOT NULL, key BLOB NOT NULL, value BLOB NOT NULL, \
        PRIMARY KEY (subject, key));
    CREATE TABLE mirror_commit (store TEXT PRIMARY KEY, content BLOB NOT NULL) WITHOUT ROWID";
pub(super) const PUT: &str = "INSERT INTO mirror_item (subject, key, value) VALUES (?1, ?2, ?3) \
                              ON CONFLICT (subject, key) DO UPDATE SET value = excluded.value";
const DELETE: &str = "DELETE FROM mirror_item WHERE subject = ?1 AND key = ?2";
const GET: &str = "SELECT value FROM mirror_item WHERE subject = ?1 AND key = ?2";
const SAVE_COMMIT: &str = "INSERT OR REPLACE INTO mirror_commit (store, content) VALUES (?1, ?2)";
pub(super) const LAST_COMMIT: &str = "SELECT content FROM mirror_commit WHERE store = ?1";
pub(super) const JOURNAL: &str = "journal";
const DATABASE: &str = "database";

const FOREIGN: &str = "this file is truncated or damaged, or is not a mirror: check the setting `mirror`, or move \
                       the file aside. A backup is restored by `rebuild --from-backup`";

/// The subject and key of a value in the journal's store.
pub(super) type Key = (Vec<u8>, Vec<u8>);

/// An open mirror file.
#[derive(Debug)]
pub(super) struct MirrorFile {
    pub(super) path: PathBuf,
    /// The file's device and inode.
    identity: (u64, u64),
    pub(super) connection: Connection,
    /// The mirror's commit counters for both stores, as last seen by this process.
    pub(super) positions: Positions,
    /// The newest journal format supported by the release that created this mirror.
    pub(super) format: u16,
    pub(super) outbox: Tail,
    /// Cloned by whoever reads a snapshot, during which no checkpoint can finish.
    pub(super) readers: Arc<()>,
}

impl MirrorFile {
    /// Opens the mirror of this bank. Returns `None` if the file is missing or empty.
    pub(super) fn open(path: &Path, (network, bank): BankId) -> Result<Option<Self>, MirrorError> {
        let metadata = match fs::metadata(path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            found => found.map_err(|error| unavailable(path, error))?,
        };
        if metadata.is_dir() {
            return Err(MirrorError::conflict(path, "this is a folder: name a file in it"));
        }
        if metadata.len() == 0 {
            return Ok(None);
        }
        let open = || {
            let connection = Connection::open_with_flags(path, OpenFlags::SQLITE_OPEN_READ_WRITE)?;
            if !connection.table_exists(None, TABLES[0])? {
                return Ok(None);
            }
            sqlite::configure(&connection)?;
            freshness::finish_checkpoint(&connection, path)?;
            let read = |row: &rusqlite::Row<'_>| <([u8; 32], u16, u16)>::try_from(row);
            let origin =
                connection.query_row("SELECT network, bank, format FROM mirror", (), read)?;
            Ok(read_positions(&connection)?.map(|positions| (connection, origin, positions)))
        };
        let opened = open().or_else(|error: rusqlite::Error| match error.sqlite_error_code() {
            Some(ErrorCode::NotADatabase | ErrorCode::DatabaseCorrupt) => Ok(None),
            _ => Err(unavailable(path, error)),
        });
        let (connection, (of, number, format), positions) =
            opened?.ok_or_else(|| MirrorError::conflict(path, FOREIGN))?;
        if (of, number) != (network.0, bank.0) {
            let why = "this is the mirror of another bank: check the setting `mirror`";
            return Err(MirrorError::conflict(path, why));
        }
        let identity = (metadata.dev(), metadata.ino());
        let outbox = Tail::load(&connection).map_err(|error| unavailable(path, error))?;
        let (path, readers) = (path.to_owned(), Arc::default());
        Ok(Some(Self { path, identity, connection, positions, format, outbox, readers }))
    }

    pub(super) fn log_path(&self) -> PathBuf {
        with_suffix(&self.path, "-wal")
    }

    /// Fails if the mirror file was moved, replaced or deleted, which SQLite would not notice.
    pub(super) fn check_in_place(&self) -> Result<(), String> {
        let found = fs::metadata(&self.path).map_err(|error| error.to_string())?;
        let is_same = (found.dev(), found.ino()) == self.identity;
        is_same.then_some(()).ok_or_else(|| "the file was replaced".to_owned())
    }

    /// Returns whether this release created the mirror, and no migration has changed `db` since.
    pub(super) fn has_schema_of(&self, db: &Connection) -> bool {
        let version = |it: &Connection| {
            it.query_row(migrations::VERSION, (), |row| row.get::<_, i64>(0)).ok()
        };
        self.format == format::SUPPORTED && version(&self.connection) == version(db)
    }

    /// Commits `work` together with the commit counters `next`. Fails if another process has
    /// committed to the mirror meanwhile.
    pub(super) fn commit(
        &mut self,
        next: Positions,
        work: impl FnOnce(&Connection, &mut Tail) -> Result<(), Outage>,
    ) -> Result<(), Outage> {
        self.checkpoint_if_due()?;
        let all = self.connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
        if read_positions(&all)? != Some(self.positions) {
            return Err("another gateway has written to it".to_owned().into());
        }
        work(&all, &mut self.outbox)?;
        if next.journal != self.positions.journal {
            apply(&all, &next.journal.to_write())?;
        }
        if next.db != self.positions.db {
            next.db.save(&all)?;
        }
        all.commit()?;
        self.positions = next;
        Ok(self.check_in_place()?)
    }

    /// Commits a write batch of the journal store to the mirror, and returns that store's new
    /// commit counter.
    pub(super) fn commit_batch(&mut self, batch: &[Write]) -> Result<Position, Outage> {
        let next = Positions { journal: self.positions.journal.after(batch), ..self.positions };
        self.commit(next, |all, outbox| {
            batch.iter().try_for_each(|write| apply(all, write))?;
            // Record only the batch's keys, because its values are already in the `mirror_item`
            // table.
            let keys = batch.iter().map(|write| match write {
                Write::Put { subject, key, .. } | Write::Delete { subject, key } => (subject, key),
            });
            let content = codec::encode(&Vec::from_iter(keys));
            outbox.append(all, (JOURNAL, &content), batch.iter().map(size).sum())?;
            Ok(save_commit(all, JOURNAL, &content)?)
        })?;
        Ok(next.journal)
    }

    /// Commits SQL statements to the mirror, checking that they change `counts` rows. Returns the
    /// customer database's new commit counter.
    pub(super) fn commit_statements(
        &mut self,
        statements: &[SqlStatement],
        counts: &[u64],
    ) -> Result<Position, Outage> {
        let next = Positions { db: self.positions.db.next(), ..self.positions };
        self.commit(next, |all, outbox| {
            if sqlite::execute(all, statements)? != counts {
                let cause = "its rows differ from the customer database's".to_owned();
                return Err(Outage { cause, has_diverged: true });
            }
            let stored = statements.iter().map(|(sql, values)| {
                (*sql, Vec::from_iter(values.iter().cloned().map(StoredValue::from)))
            });
            let content = codec::encode(&Vec::from_iter(stored));
            outbox.append(all, (DATABASE, &content), 0)?;
            Ok(save_commit(all, DATABASE, &content)?)
        })?;
        Ok(next.db)
    }

    /// Reconstructs the writes of the journal store's last commit from the mirror.
    pub(super) fn last_batch(&self) -> Result<Vec<Write>, StoreError> {
        let keys = self.last_commit(JOURNAL, decode_keys)?;
        let write = |(subject, key): Key| match get(&self.connection, &subject, &key) {
            Ok(Some(value)) => Ok(Write::Put { subject, key, value }),
            Ok(None) => Ok(Write::Delete { subject, key }),
            Err(error) => Err(unavailable(&self.path, error)),
        };
        keys.into_iter().map(write).chain([Ok(self.positions.journal.to_write())]).collect()
    }

    /// Returns the statements of the database's last commit.
    pub(super) fn last_statements(&self) -> Result<Vec<(String, Vec<Value>)>, StoreError> {
        self.last_commit(DATABASE, decode_statements)
    }

    fn last_commit<T>(
        &self,
        store: &str,
        decode: fn(&[u8]) -> Result<T, String>,
    ) -> Result<T, StoreError> {
        let content =
            self.connection.query_row(LAST_COMMIT, [store], |row| row.get::<_, Vec<u8>>(0));
        let content = content.map_err(|error| unavailable(&self.path, error))?;
        decode(&content).map_err(|error| unavailable(&self.path, error))
    }
}

pub(super) fn decode_keys(content: &[u8]) -> Result<Vec<Key>, String> {
    borsh::from_slice(content).map_err(|it| it.to_string())
}

pub(super) fn decode_statements(content: &[u8]) -> Result<Vec<(String, Vec<Value>)>, String> {
    let stored: Vec<(String, Vec<StoredValue>)> =
        borsh::from_slice(content).map_err(|it| it.to_string())?;
    let restore = |(sql, values): (_, Vec<_>)| (sql, values.into_iter().map(Value::from).collect());
    Ok(stored.into_iter().map(restore).collect())
}

pub(super) fn read_positions(mirror: &Connection) -> rusqlite::Result<Option<Positions>> {
    let journal = get(mirror, position::KEY, position::KEY)?.as_deref().and_then(Position::decode);
    Ok(journal.zip(Position::of_db(mirror)?).map(|(journal, db)| Positions { journal, db }))
}

pub(super) fn get(
    mirror: &Connection,
    subject: &[u8],
    key: &[u8],
) -> rusqlite::Result<Option<Vec<u8>>> {
    mirror.prepare_cached(GET)?.query_row((subject, key), |row| row.get(0)).optional()
}

pub(super) fn apply(mirror: &Connection, write: &Write) -> rusqlite::Result<()> {
    match write {
        Write::Put { subject, key, value } => {
            mirror.prepare_cached(PUT)?.execute((subject, key, value))
        }
        Write::Delete { subject, key } => mirror.prepare_cached(DELETE)?.execute((subject, key)),
    }
    .map(drop)
}

pub(super) fn save_commit(
    mirror: &Connection,
    store: &str,
    content: &[u8],
) -> rusqlite::Result<()> {
    mirror.prepare_cached(SAVE_COMMIT)?.execute((store, content)).map(drop)
}

/// The stored form of a statement's parameter.
#[derive(BorshSerialize, BorshDeserialize)]
enum StoredValue {
    Null,
    Number(i64),
    Text(String),
    Bytes(Vec<u8>),
}

impl From<Value> for StoredValue {
    fn from(value: Value) -> Self {
        match value {
            Value::NoBytes => Self::Null,
            Value::Number(number) => Self::Number(number),
            Value::Flag(flag) => Self::Number(flag.into()),
            Value::Text(text) => Self::Text(text),
            Value::Bytes(bytes) => Self::Bytes(bytes),
        }
    }
}

impl From<StoredValue> for Value {
    fn from(value: StoredValue) -> Self {
        match value {
            StoredValue::Null => Self::NoBytes,
            StoredValue::Number(number) => Self::Number(number),
            StoredValue::Text(text) => Self::Text(text),
            StoredValue::Bytes(bytes) => Self::Bytes(bytes),
        }
    }
}
