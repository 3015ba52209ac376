//! Login throttling. Failed attempts are counted in the database, so the limit holds across
//! gateways and restarts.

use super::Database;
use super::rows::{SqlStatement, select_one};
use super::sql::RowTable;
use crate::journal::StoreError;
use blake3::Hash;

pub(crate) const TABLE: RowTable = RowTable {
    name: "login_attempt",
    create: "CREATE TABLE IF NOT EXISTS login_attempt \
           (name BYTEA PRIMARY KEY, failures BIGINT NOT NULL, last BIGINT NOT NULL)",
    select_all: "SELECT name, failures, last FROM login_attempt",
    insert: "INSERT INTO login_attempt (name, failures, last) VALUES ($1, $2, $3) ON CONFLICT (name) DO NOTHING",
};

const DELETE_EXPIRED: &str = "DELETE FROM login_attempt WHERE last <= $1";
const BEGIN: &str = "INSERT INTO login_attempt (name, failures, last) VALUES ($1, 1, $2) \
     ON CONFLICT (name) DO UPDATE SET failures = login_attempt.failures + 1, last = excluded.last \
     WHERE login_attempt.failures < $3";
const LAST: &str = "SELECT last FROM login_attempt WHERE name = $1";
const DELETE: &str = "DELETE FROM login_attempt WHERE name = $1";

/// Records a login attempt for the hashed user name `name`. It counts as a failure until
/// [`succeeded`] is called, so even concurrent attempts stop at `most` failures. Counters unchanged
/// since the time `earlier` are reset.
///
/// Returns `None` if the attempt is allowed, or the time of the last counted attempt if the name is
/// locked out.
pub fn begin(
    db: &dyn Database,
    name: Hash,
    (now, earlier): (u64, u64),
    most: u64,
) -> Result<Option<u64>, StoreError> {
    let name = *name.as_bytes();
    let begin = (BEGIN, vec![name.into(), now.into(), most.into()]);
    if db.change(&[(DELETE_EXPIRED, vec![earlier.into()]), begin])?.last() == Some(&1) {
        return Ok(None);
    }
    Ok(Some(select_one(db, &(LAST, vec![name.into()]), |mut row| row.number())?.unwrap_or(now)))
}

/// Builds the statement that counts an attempt under `name` without enforcing a limit.
pub(crate) fn record_stmt(name: Hash, now: u64) -> SqlStatement {
    (BEGIN, vec![(*name.as_bytes()).into(), now.into(), (i64::MAX as u64).into()])
}

/// Checks that the database is writable by inserting and deleting a row.
pub fn probe_write(db: &dyn Database, now: u64) -> Result<(), StoreError> {
    let name = blake3::hash(b"whether anything can be written");
    let forget = (DELETE, vec![(*name.as_bytes()).into()]);
    db.change(&[record_stmt(name, now), forget]).map(drop)
}

/// Resets the failure counter after a successful login.
pub fn succeeded(db: &dyn Database, name: Hash) -> Result<(), StoreError> {
    db.change(&[(DELETE, vec![(*name.as_bytes()).into()])]).map(drop)
}
