//! The register in a file of the gateway's directory.

use super::Register;
use super::rows::{Asked, Columns, Rows, Value};
use super::sql::{self, TABLES, WHOLE};
use crate::store::StoreError;
use hundi_node::home::HomeError;
use rusqlite::types::{Null, ValueRef};
use rusqlite::{Connection, Error, ToSql};
use std::fs::OpenOptions;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// How long another program, as one that makes a copy, may keep the file.
const PATIENCE: Duration = Duration::from_secs(10);

/// The file.
#[derive(Debug)]
pub struct Sqlite {
    path: PathBuf,
    connection: Mutex<Connection>,
}

impl Sqlite {
    /// Opens the file, or makes it, for its owner alone.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn open(path: &Path) -> Result<Self, StoreError> {
        let made = OpenOptions::new().create(true).append(true).mode(0o600).open(path);
        made.map_err(|error| StoreError::Refused {
            place: path.display().to_string(),
            error: HomeError::Io { path: path.to_owned(), error }.to_string(),
        })?;
        let opened = Connection::open(path).and_then(|connection| {
            connection.busy_timeout(PATIENCE)?;
            // What was answered is there after a power cut.
            connection.pragma_update(None, "journal_mode", "WAL")?;
            connection.pragma_update(None, "synchronous", "FULL")?;
            let whole = WHOLE.iter().map(|whole| whole.table.make);
            for make in TABLES.iter().map(|table| table.make).chain(whole).chain([sql::ACCOUNT]) {
                connection.execute(make, ())?;
            }
            Ok(connection)
        });
        let connection = opened.map_err(|error| refused(path, &error))?;
        Ok(Self { path: path.to_owned(), connection: Mutex::new(connection) })
    }

    fn connection(&self) -> MutexGuard<'_, Connection> {
        self.connection.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn done<T>(&self, done: Result<T, Error>) -> Result<T, StoreError> {
        done.map_err(|error| refused(&self.path, &error))
    }
}

fn refused(path: &Path, error: &Error) -> StoreError {
    StoreError::Refused { place: path.display().to_string(), error: error.to_string() }
}

/// The parameters of a statement, as the library takes them.
fn parameter(value: &Value) -> &dyn ToSql {
    match value {
        Value::Number(number) => number,
        Value::Text(text) => text,
        Value::Bytes(bytes) => bytes,
        Value::Flag(flag) => flag,
        Value::NoBytes => &Null,
    }
}

fn parameters(of: &[Value]) -> Vec<&dyn ToSql> {
    of.iter().map(parameter).collect()
}

fn column(held: ValueRef<'_>) -> Option<Value> {
    match held {
        ValueRef::Integer(number) => Some(Value::Number(number)),
        ValueRef::Text(text) => Some(Value::Text(String::from_utf8_lossy(text).into_owned())),
        ValueRef::Blob(bytes) => Some(Value::Bytes(bytes.to_vec())),
        ValueRef::Null | ValueRef::Real(_) => None,
    }
}

impl Rows for Sqlite {
    fn change(&self, together: &[Asked]) -> Result<Vec<u64>, StoreError> {
        let mut connection = self.connection();
        let changed = connection.transaction().and_then(|all| {
            let change = |(statement, of): &Asked| {
                let changed = all.prepare_cached(statement)?.execute(&*parameters(of))?;
                Ok(changed as u64)
            };
            let changed = together.iter().map(change).collect::<Result<Vec<u64>, Error>>()?;
            all.commit().map(|()| changed)
        });
        self.done(changed)
    }

    fn select(&self, (statement, of): &Asked) -> Result<Vec<Columns>, StoreError> {
        let connection = self.connection();
        let found = connection.prepare_cached(statement).and_then(|mut asked| {
            let columns = asked.column_count();
            let read = |row: &rusqlite::Row<'_>| {
                let columns = (0..columns).map(|at| row.get_ref(at).map(column));
                columns.collect::<Result<_, Error>>().map(Columns::new)
            };
            asked.query_map(&*parameters(of), read)?.collect()
        });
        self.done(found)
    }
}

impl Register for Sqlite {}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::register::conformance::{keeps_invitations, keeps_people, keeps_the_desk};

    #[test]
    fn a_file_keeps_people() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("register.sqlite");
        keeps_invitations(&|| Box::new(Sqlite::open(&path).unwrap()));
        // One that somebody has spoiled takes no other with it.
        let register = Sqlite::open(&path).unwrap();
        let before = register.invitations().unwrap();
        let spoil = "UPDATE invitation SET limit_minor = -1 WHERE id = ?1";
        register.connection().execute(spoil, [before[0].id.0]).unwrap();
        assert_eq!(register.invitations().unwrap(), before[1..]);
        let other = Sqlite::open(&dir.path().join("other.sqlite")).unwrap();
        keeps_people(&|| Box::new(Sqlite::open(&path).unwrap()), &other);
        keeps_the_desk(&|| Box::new(Sqlite::open(&path).unwrap()), &other);
    }
}
