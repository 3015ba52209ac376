//! Locations of the journal and the database in the gateway's directory.

use hundi_node_runtime::home::Home;
use std::path::PathBuf;

/// Returns the directory of the journal (the ledger's event log), when it is stored on local disk
/// rather than in PostgreSQL.
pub fn journal_dir(home: &Home) -> PathBuf {
    home.dir().join("journal")
}

/// File name of the SQLite customer database in the gateway's directory.
pub const DB_FILE_NAME: &str = "register.sqlite";

/// Returns the path of the SQLite customer database.
pub fn db_file(home: &Home) -> PathBuf {
    home.dir().join(DB_FILE_NAME)
}

/// Returns the folder by which `init` lets this directory's first start begin the books. A copy of
/// it does not count: see [`crate::journal::restore_detection`].
pub fn new_bank_dir(home: &Home) -> PathBuf {
    home.dir().join("new-bank")
}
