//! Progress of replaying the journal into the customer database (the projection).
//!
//! A recovery record is a database change that is also written to the journal, so that it survives
//! a database restore. Its subject is the setting that it overwrites; the latest record for a
//! subject wins.

use super::Database;
use super::collections::Collection;
use super::rows::{SqlStatement, Value};
use crate::journal::StoreError;
use serde::{Deserialize, Serialize};

const CURSOR_KIND: &str = "projection cursor";
const CURSOR_ID: &[u8] = b"cursor";
const CURSOR: Collection<Cursor> = Collection::of(CURSOR_KIND);

/// Moves the replay cursor by compare-and-swap. If another gateway has moved it, the `CASE` yields
/// NULL, which deliberately violates NOT NULL and aborts the whole transaction.
const ADVANCE: &str = "UPDATE drawer SET body = CASE WHEN body = $1 THEN CAST($2 AS TEXT) END WHERE kind = $3 AND id = $4";

/// Version of the latest journalled change applied to each setting. Versions survive a [`reset`],
/// so replaying the journal does not overwrite a setting with an older value.
pub const VERSIONS: Collection<Version> = Collection::of("fact version");
/// Encoded database changes (recovery records) that are already applied but must still be written
/// to the journal, which was out of disk space. Keyed by time and id.
pub const OUTBOX: Collection<Vec<u8>> = Collection::of("fact outbox");

/// The time at which a database change was first made, in Unix microseconds, and its id as a
/// tie-breaker. When the journal is replayed, the highest version of each setting wins.
pub type Version = (u64, [u8; 16]);

/// The last journal event applied to the database.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cursor {
    pub event: u64,
    /// Fingerprint of the event, to detect that a restored journal has reused its number for a
    /// different event.
    pub record: [u8; 16],
}

pub fn cursor(db: &dyn Database) -> Result<Cursor, StoreError> {
    Ok(CURSOR.get(db, CURSOR_ID)?.unwrap_or_default())
}

/// Runs `statements` and advances the journal replay position in one transaction. Returns false if
/// another gateway has moved that position first.
pub fn advance(
    db: &dyn Database,
    (from, to): (Cursor, Cursor),
    statements: Vec<SqlStatement>,
) -> Result<bool, StoreError> {
    let (old, new) = (CURSOR.write(&from)?.to_string(), CURSOR.write(&to)?.to_string());
    let swap = vec![old.into(), new.into(), CURSOR_KIND.into(), Value::Bytes(CURSOR_ID.into())];
    let mut all = vec![CURSOR.adding(CURSOR_ID, None, &Cursor::default())?, (ADVANCE, swap)];
    all.extend(statements);
    match db.change(&all) {
        Err(_) if cursor(db)? != from => Ok(false),
        changed => changed.map(|_| true),
    }
}

/// Builds the statements that store the version of the latest change applied to the setting
/// identified by `subject`.
pub fn set_version_stmts(
    subject: &[u8],
    version: Version,
) -> Result<[SqlStatement; 2], StoreError> {
    Ok([VERSIONS.forgetting(subject), VERSIONS.adding(subject, None, &version)?])
}

/// Resets the replay position, so that the whole journal is applied to the database again. Call it
/// after importing rows from a backup, which may lack changes that were already replayed.
pub fn reset(db: &dyn Database) -> Result<(), StoreError> {
    CURSOR.forget(db, CURSOR_ID)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::db::sqlite::Sqlite;

    #[test]
    fn batch_with_stale_replay_cursor_changes_nothing() {
        let dir = tempfile::tempdir().unwrap();
        let db = Sqlite::open(&dir.path().join("register.sqlite")).unwrap();
        let at = |event| Cursor { event, record: [0; 16] };
        let write = |it: u8| vec![OUTBOX.adding(&[it], None, &vec![it]).unwrap()];
        assert!(advance(&db, (at(0), at(5)), write(1)).unwrap());
        assert!(!advance(&db, (at(0), at(3)), write(2)).unwrap());
        assert_eq!(cursor(&db).unwrap(), at(5));
        reset(&db).unwrap();
        assert!(!advance(&db, (at(5), at(6)), write(3)).unwrap());
        assert_eq!(OUTBOX.all(&db).unwrap(), [[1]]);
    }
}
