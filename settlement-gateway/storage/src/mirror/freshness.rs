//! Marks by which a restore can tell that a mirror lacks acknowledged changes.
//!
//! The newest commits are in the write-ahead log. To notice its loss, the main file's `user_version`
//! is 1 after every checkpoint, and the log's first commit sets it back to 0. A crash between the
//! two leaves an empty log too, so a file beside the mirror shows that a checkpoint is under way.

use super::file::MirrorFile;
use super::{BankId, MirrorError, Position, unavailable, with_suffix};
use crate::db::sqlite;
use hundi_ledger::codec;
use rusqlite::Connection;
use std::fs;
use std::path::Path;
use std::sync::Arc;

/// The size at which the log is checkpointed: SQLite's default.
const LOG_BYTES_MAX: u64 = 4 << 20;

const CHECKPOINT_SUFFIX: &str = "-checkpoint";

const LOG_HEADER_BYTES: u64 = 32;
const FRAME_HEADER_BYTES: u64 = 24;

const RETIRE: &str = "INSERT OR REPLACE INTO mirror_commit (store, content) VALUES ('retired', ?1)";
const RETIRED: &str = "SELECT count(*) FROM mirror_commit WHERE store = 'retired' AND content = ?1";

impl MirrorFile {
    /// Takes checkpoints over from SQLite, and makes one.
    pub(super) fn start_checkpoints(&self) -> rusqlite::Result<()> {
        self.connection.pragma_update(None, "wal_autocheckpoint", 0)?;
        self.connection.pragma_update(None, "journal_size_limit", LOG_BYTES_MAX.cast_signed())?;
        self.truncate_log().map(drop)
    }

    pub(super) fn checkpoint_if_due(&self) -> rusqlite::Result<()> {
        let is_read = Arc::strong_count(&self.readers) > 1;
        if !is_read && self.log_path().metadata().is_ok_and(|it| it.len() > LOG_BYTES_MAX) {
            self.marked(|it| it.query_row("PRAGMA wal_checkpoint(PASSIVE)", (), |_| Ok(())))?;
        }
        Ok(())
    }

    /// See [`sqlite::truncate_log`].
    pub(super) fn truncate_log(&self) -> rusqlite::Result<bool> {
        self.marked(sqlite::truncate_log)
    }

    fn marked<T>(&self, checkpoint: fn(&Connection) -> rusqlite::Result<T>) -> rusqlite::Result<T> {
        self.connection.pragma_update(None, "user_version", 1)?;
        // Without the file, a crash here only makes `restore` ask for `--accept-outdated`.
        let flag = with_suffix(&self.path, CHECKPOINT_SUFFIX);
        drop(fs::File::create(&flag));
        let done = checkpoint(&self.connection);
        let unmarked = self.connection.pragma_update(None, "user_version", 0);
        drop(fs::remove_file(flag));
        unmarked.and(done)
    }

    /// Whether the log ends within a frame, as after a power cut or an interrupted copy.
    pub(super) fn has_torn_log(&self) -> rusqlite::Result<bool> {
        let page: u32 = self.connection.pragma_query_value(None, "page_size", |row| row.get(0))?;
        Ok(match self.log_path().metadata().map_or(0, |it| it.len()) {
            0 | LOG_BYTES_MAX => false,
            bytes => bytes % (FRAME_HEADER_BYTES + u64::from(page)) != LOG_HEADER_BYTES,
        })
    }

    /// Returns why the mirror is known to lack changes, if it is.
    pub(super) fn outdated(&self) -> rusqlite::Result<Option<&'static str>> {
        let position = codec::encode(&self.positions.db);
        Ok(if self.connection.query_row(RETIRED, [position], |row| row.get(0))? {
            Some("this mirror was retired: the bank went on without it")
        } else {
            needs_log(&self.connection)?
                .then_some("this mirror lacks its `-wal` file, which has the newest changes")
        })
    }
}

fn needs_log(mirror: &Connection) -> rusqlite::Result<bool> {
    mirror.pragma_query_value(None, "user_version", |row| row.get(0))
}

/// Clears the mark that a crash during a checkpoint has left in a mirror that lacks nothing.
pub(super) fn finish_checkpoint(mirror: &Connection, path: &Path) -> rusqlite::Result<()> {
    // SQLite ignores a damaged log, so the file's size proves nothing.
    let frames: i64 = mirror.query_row("PRAGMA wal_checkpoint(NOOP)", (), |row| row.get(1))?;
    if (frames > 0 || with_suffix(path, CHECKPOINT_SUFFIX).exists()) && needs_log(mirror)? {
        mirror.pragma_update(None, "user_version", 0)?;
    }
    Ok(())
}

/// Marks the former mirror of the customer database `db` as retired. The mark holds only until the
/// mirror's next commit, so a copy of a bank cannot retire the original's. Returns false if the file
/// is missing.
pub fn retire(path: &Path, bank: BankId, db: &Path) -> Result<bool, MirrorError> {
    let Some(mirror) = MirrorFile::open(path, bank)? else { return Ok(false) };
    let own = Connection::open(db).and_then(|it| Position::of_db(&it));
    let own = own.map_err(|error| sqlite::store_error(db, &error))?;
    if own.is_some_and(|it| it.has_history_of(mirror.positions.db)) {
        let marked = mirror.connection.execute(RETIRE, [codec::encode(&mirror.positions.db)]);
        marked.map_err(|error| unavailable(path, error))?;
    }
    Ok(true)
}
