//! Paper slip numbers of cash deposits and withdrawals.

use super::Database;
use super::rows::select_one;
use super::sql::RowTable;
use crate::journal::StoreError;

pub(crate) const TABLE: RowTable = RowTable {
    name: "slip",
    create: "CREATE TABLE IF NOT EXISTS slip (reference BYTEA PRIMARY KEY, number TEXT NOT NULL)",
    select_all: "SELECT reference, number FROM slip",
    insert: INSERT,
};

const INSERT: &str =
    "INSERT INTO slip (reference, number) VALUES ($1, $2) ON CONFLICT (reference) DO NOTHING";
const DELETE: &str = "DELETE FROM slip WHERE reference = $1";
const NUMBER: &str = "SELECT number FROM slip WHERE reference = $1";

/// Stores the slip number of a cash transaction, unless it already has one.
pub fn save(db: &dyn Database, reference: &[u8; 16], number: &str) -> Result<(), StoreError> {
    db.change(&[insert_stmt(reference, number)]).map(drop)
}

pub(super) fn insert_stmt(reference: &[u8; 16], number: &str) -> super::rows::SqlStatement {
    (INSERT, vec![(*reference).into(), number.into()])
}

/// Deletes the slip number of a cash transaction that was not posted.
pub fn delete(db: &dyn Database, reference: &[u8; 16]) -> Result<(), StoreError> {
    db.change(&[(DELETE, vec![(*reference).into()])]).map(drop)
}

/// Returns the slip number of a cash transaction.
pub fn number(db: &dyn Database, reference: &[u8; 16]) -> Result<Option<String>, StoreError> {
    select_one(db, &(NUMBER, vec![(*reference).into()]), |mut row| row.text())
}
