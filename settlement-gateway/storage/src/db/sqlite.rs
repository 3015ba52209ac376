//! SQLite backend of the customer database.

use super::damaged::DamagedRows;
use super::rows::{Columns, PAGE_ROWS, Rows, SqlStatement, Value, VisitPage};
use super::{Database, migrations};
use crate::journal::StoreError;
use crate::mirror::outbox::Outbox;
use crate::mirror::{Mirror, Position};
use hundi_node_runtime::home::HomeError;
use rusqlite::types::{Null, ValueRef};
use rusqlite::{Connection, Error, ToSql, TransactionBehavior};
use std::fs::OpenOptions;
use std::os::unix::fs::OpenOptionsExt;
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// Maximum wait for a lock held by another connection, such as a backup's.
const BUSY_TIMEOUT: Duration = Duration::from_secs(10);

/// More than the distinct statements of a payment and a renewal. The default is 16.
const CACHED_STATEMENTS_MAX: usize = 128;

/// Room for the pages that a batch of imported members changes. The default is 2 MiB.
const CACHE_KIB: i64 = 32 << 10;
/// The length of the log at which it is checkpointed. At the default of 1,000, each batch of an
/// import would be written twice.
const LOG_PAGES_MAX: u32 = 8_000;

/// A customer database stored in a SQLite file.
#[derive(Debug)]
pub struct Sqlite {
    path: PathBuf,
    connection: Arc<Mutex<Connection>>,
    mirror: Option<Arc<Mirror>>,
    damaged: Arc<DamagedRows>,
}

// Compile-time check that `Sqlite` stays unwind-safe, because auto traits are part of the public
// API.
const _: fn(&Sqlite) -> &(dyn UnwindSafe + RefUnwindSafe) = |db| db;

impl Sqlite {
    /// Opens and migrates the database. A missing file is created with mode 0600.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn open(path: &Path) -> Result<Self, StoreError> {
        create_private(path).map_err(|error| StoreError::Refused {
            place: path.display().to_string(),
            error: HomeError::Io { path: path.to_owned(), error }.to_string(),
        })?;
        let opened = Connection::open(path).and_then(|connection| {
            configure(&connection)?;
            connection.execute(migrations::TABLE, ())?;
            Ok(connection)
        });
        let connection = opened.map_err(|error| store_error(path, &error))?;
        let connection = Arc::new(Mutex::new(connection));
        let db = Self { path: path.to_owned(), connection, mirror: None, damaged: Arc::default() };
        db.migrate()?;
        Ok(db)
    }

    /// Opens a database without fsync, for a bulk load that is useless if interrupted. The caller
    /// must sync the file at the end.
    pub fn open_unsynced(path: &Path) -> Result<Self, StoreError> {
        let file = Self::open(path)?;
        let pragmas = "PRAGMA journal_mode = MEMORY; PRAGMA synchronous = OFF";
        file.map_error(file.connection().execute_batch(pragmas))?;
        Ok(file)
    }

    /// Returns the connection, for [`Mirror::attach`].
    pub(crate) fn shared_connection(&self) -> Arc<Mutex<Connection>> {
        Arc::clone(&self.connection)
    }

    /// Makes every later change commit first to `mirror`, the synchronous copy on another disk.
    pub(crate) fn with_mirror(self, mirror: Option<Arc<Mirror>>) -> Self {
        Self { mirror, ..self }
    }

    fn migrate(&self) -> Result<(), StoreError> {
        let mut connection = self.connection();
        let version = connection.query_row(migrations::VERSION, (), |row| row.try_into());
        for migration in migrations::pending(self.map_error(version)?, &self.path.display())? {
            let begun = connection.transaction_with_behavior(TransactionBehavior::Immediate);
            self.map_error(begun.and_then(|all| {
                (migration.statements)().iter().try_for_each(|sql| all.execute_batch(sql))?;
                all.execute(migrations::RECORD, (migration.number, migration.min_compatible))?;
                all.commit()
            }))?;
        }
        Ok(())
    }

    /// Begins a read transaction on a connection of its own, which blocks no request. Returns `None`
    /// if the file was deleted or moved, so that only the open connection can still read it.
    fn reader(&self) -> Result<Option<Self>, StoreError> {
        if !self.path.exists() {
            return Ok(None);
        }
        let opened = Connection::open(&self.path).and_then(|connection| {
            configure_reads(&connection)?;
            connection.execute_batch("PRAGMA query_only = ON; BEGIN").map(|()| connection)
        });
        let connection = Arc::new(Mutex::new(self.map_error(opened)?));
        let (path, damaged) = (self.path.clone(), Arc::clone(&self.damaged));
        Ok(Some(Self { path, connection, mirror: None, damaged }))
    }

    fn connection(&self) -> MutexGuard<'_, Connection> {
        lock(&self.connection)
    }

    fn map_error<T>(&self, done: Result<T, Error>) -> Result<T, StoreError> {
        done.map_err(|error| store_error(&self.path, &error))
    }
}

pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Creates an empty file with mode 0600, unless it exists.
pub(crate) fn create_private(path: &Path) -> std::io::Result<()> {
    OpenOptions::new().create(true).append(true).mode(0o600).open(path).map(drop)
}

fn configure_reads(connection: &Connection) -> Result<(), Error> {
    connection.set_prepared_statement_cache_capacity(CACHED_STATEMENTS_MAX);
    // Otherwise SQLite compiles a query again whenever its `LIMIT` parameter is bound.
    connection.set_db_config(rusqlite::config::DbConfig::SQLITE_DBCONFIG_ENABLE_QPSG, true)?;
    connection.busy_timeout(BUSY_TIMEOUT)?;
    connection.pragma_update(None, "cache_size", -CACHE_KIB)
}

/// Configures SQLite so that commits survive a power failure and deleted data is overwritten.
pub(crate) fn configure(connection: &Connection) -> Result<(), Error> {
    configure_reads(connection)?;
    connection.pragma_update(None, "journal_mode", "WAL")?;
    connection.pragma_update(None, "wal_autocheckpoint", LOG_PAGES_MAX)?;
    connection.pragma_update(None, "synchronous", "FULL")?;
    connection.pragma_update(None, "secure_delete", "ON")
}

/// Empties the write-ahead log, which holds earlier versions of rows. Returns false if a reader
/// still needs it.
pub(crate) fn truncate_log(connection: &Connection) -> Result<bool, Error> {
    connection.busy_timeout(Duration::ZERO)?;
    let is_busy = connection.query_row("PRAGMA wal_checkpoint(TRUNCATE)", (), |row| row.get(0));
    connection.busy_timeout(BUSY_TIMEOUT).and(is_busy).map(|is_busy: bool| !is_busy)
}

/// Runs statements, and returns the number of rows that each one changed.
pub(crate) fn execute(
    connection: &Connection,
    statements: &[(impl AsRef<str>, Vec<Value>)],
) -> Result<Vec<u64>, Error> {
    let changed = statements.iter().map(|(statement, params)| {
        Ok(connection.prepare_cached(statement.as_ref())?.execute(&*parameters(params))? as u64)
    });
    changed.collect()
}

pub(crate) fn store_error(path: &Path, error: &Error) -> StoreError {
    StoreError::Refused { place: path.display().to_string(), error: error.to_string() }
}

/// Converts a value to a `rusqlite` parameter.
fn parameter(value: &Value) -> &dyn ToSql {
    match value {
        Value::Number(number) => number,
        Value::Text(text) => text,
        Value::Bytes(bytes) => bytes,
        Value::Flag(flag) => flag,
        Value::NoBytes => &Null,
    }
}

fn parameters(params: &[Value]) -> Vec<&dyn ToSql> {
    params.iter().map(parameter).collect()
}

fn column(value: ValueRef<'_>) -> Option<Value> {
    match value {
        ValueRef::Integer(number) => Some(Value::Number(number)),
        ValueRef::Text(text) => Some(Value::Text(String::from_utf8_lossy(text).into_owned())),
        ValueRef::Blob(bytes) => Some(Value::Bytes(bytes.to_vec())),
        ValueRef::Null | ValueRef::Real(_) => None,
    }
}

fn columns(row: &rusqlite::Row<'_>) -> Result<Columns, Error> {
    let columns = (0..row.as_ref().column_count()).map(|at| row.get_ref(at).map(column));
    columns.collect::<Result<_, Error>>().map(Columns::new)
}

impl Rows for Sqlite {
    fn change(&self, statements: &[SqlStatement]) -> Result<Vec<u64>, StoreError> {
        let mut connection = self.connection();
        let all = self.map_error(connection.transaction())?;
        let changed = self.map_error(execute(&all, statements))?;
        let position = match &self.mirror {
            _ if changed.iter().all(|rows| *rows == 0) => None,
            Some(mirror) => Some(mirror.commit_statements(statements, &changed)?),
            None => self.map_error(Position::of_db(&all))?.and_then(Position::detached),
        };
        let committed = position.map_or(Ok(()), |it| it.save(&all)).and_then(|()| all.commit());
        self.map_error(committed).map(|()| changed).inspect_err(|error| {
            self.mirror.iter().for_each(|mirror| mirror.suspend(error));
        })
    }

    fn select(&self, (statement, params): &SqlStatement) -> Result<Vec<Columns>, StoreError> {
        let connection = self.connection();
        let found = connection.prepare_cached(statement).and_then(|mut prepared| {
            // Reject queries that write, because they would bypass the mirror on the second disk.
            if !prepared.readonly() {
                return Err(Error::InvalidQuery);
            }
            prepared.query_map(&*parameters(params), columns)?.collect()
        });
        self.map_error(found)
    }

    fn scan(&self, queries: &[&'static str], visit: &mut VisitPage<'_>) -> Result<(), StoreError> {
        let reader = self.reader()?;
        let connection = reader.as_ref().unwrap_or(self).connection();
        for (at, query) in queries.iter().enumerate() {
            let mut statement = self.map_error(connection.prepare(query))?;
            let mut rows = self.map_error(statement.query_map((), columns))?.peekable();
            while rows.peek().is_some() {
                visit(at, self.map_error(rows.by_ref().take(PAGE_ROWS).collect())?)?;
            }
        }
        Ok(())
    }
}

impl Database for Sqlite {
    fn purge_deleted(&self) -> Result<bool, StoreError> {
        let is_purged = self.map_error(truncate_log(&self.connection()))?;
        Ok(self.mirror.as_deref().map_or(Ok(true), Mirror::truncate_log)? && is_purged)
    }

    fn read_view(&self) -> Result<Option<Box<dyn Database>>, StoreError> {
        Ok(self.reader()?.map(|it| Box::new(it) as _))
    }

    fn outbox(&self) -> Option<Outbox> {
        self.mirror.clone().map(Outbox)
    }

    fn damaged_rows(&self) -> Option<&DamagedRows> {
        Some(&self.damaged)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::db::collections::Collection;
    use crate::db::conformance::{
        check_back_office, copies_one_snapshot_in_pages, keeps_invitations, keeps_people,
    };
    use crate::db::{copy, sweep_rules};
    use hundi_journal::account::CustomerId;
    use hundi_ledger::id::PublicKey;

    #[test]
    fn sqlite_copy_reads_one_snapshot_in_pages() {
        let dir = tempfile::tempdir().unwrap();
        let [from, to] = ["from", "to"].map(|it| Sqlite::open(&dir.path().join(it)).unwrap());
        copies_one_snapshot_in_pages(&from, &to);
    }

    #[test]
    fn read_view_neither_sees_nor_blocks_later_writes() {
        let dir = tempfile::tempdir().unwrap();
        let (db, notes) = (Sqlite::open(&dir.path().join("db")).unwrap(), Collection::of("note"));
        notes.add(&db, b"a", None, 1).unwrap();
        let snapshot = db.read_view().unwrap().unwrap();
        assert_eq!(notes.all(&*snapshot).unwrap(), [1]);
        notes.add(&db, b"b", None, 2).unwrap();
        assert_eq!(
            (notes.all(&*snapshot).unwrap(), notes.all(&db).unwrap()),
            (vec![1], vec![1, 2])
        );
        notes.add(&*snapshot, b"c", None, 3).unwrap_err();
    }

    #[test]
    fn undecodable_row_is_an_error_that_names_its_table() {
        let dir = tempfile::tempdir().unwrap();
        let [db, other] = ["db", "other"].map(|it| Sqlite::open(&dir.path().join(it)).unwrap());
        let damage = "INSERT INTO account VALUES (zeroblob(16), x'ff');
            INSERT INTO device VALUES (zeroblob(32), 'android', -1);
            INSERT INTO own_rules VALUES (zeroblob(16), '[{');
            INSERT INTO drawer VALUES ('note', x'01', x'', x'ff')";
        db.connection().execute_batch(damage).unwrap();
        crate::db::payments::save_memo(&db, b"newer operations", "{").unwrap();
        let notes = Collection::<u64>::of("note");
        for (table, error) in [
            ("account", db.account(&CustomerId([0; 16])).err()),
            ("account", db.accounts().err()),
            ("device", db.device(&PublicKey([0; 32])).err()),
            ("device", copy(&db, &other, []).err()),
            ("own_rules", sweep_rules::for_holder(&db, &[0; 16]).err()),
            ("memo", crate::stale_marker::load_active(&db).err()),
            ("drawer", notes.get(&db, &[1]).err()),
            ("drawer", notes.all(&db).err()),
        ] {
            let error = error.expect(table).to_string();
            assert!(error.contains(&format!("table `{table}`")), "{error}");
        }
        assert_eq!(db.account(&CustomerId([1; 16])).unwrap(), None);
    }

    #[test]
    fn sqlite_backend_passes_database_conformance_suite() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("register.sqlite");
        keeps_invitations(&|| Box::new(Sqlite::open(&path).unwrap()));
        let db = Sqlite::open(&path).unwrap();
        let negate =
            || db.connection().execute("UPDATE invitation SET expires = -expires", ()).unwrap();
        negate();
        assert!(db.invitations().is_err(), "a corrupt row must not be skipped");
        negate();
        let other = Sqlite::open(&dir.path().join("other.sqlite")).unwrap();
        keeps_people(&|| Box::new(Sqlite::open(&path).unwrap()), &other);
        check_back_office(&|| Box::new(Sqlite::open(&path).unwrap()), &other);
    }
}
