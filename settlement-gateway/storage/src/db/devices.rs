//! Device records: customers' private labels for their devices, and the times at which devices were
//! blocked.

use super::rows::select_one;
use super::sql::RowTable;
use super::{Database, if_migrated};
use crate::journal::StoreError;
use hundi_ledger::id::PublicKey;

pub(crate) const TABLES: [RowTable; 2] = [
    RowTable {
        name: "own_label",
        create: "CREATE TABLE IF NOT EXISTS own_label (author BYTEA PRIMARY KEY, label TEXT NOT NULL)",
        select_all: "SELECT author, label FROM own_label",
        insert: "INSERT INTO own_label (author, label) VALUES ($1, $2) ON CONFLICT (author) DO NOTHING",
    },
    RowTable {
        name: "stopped_device",
        create: "CREATE TABLE IF NOT EXISTS stopped_device (author BYTEA PRIMARY KEY, since BIGINT NOT NULL)",
        select_all: "SELECT author, since FROM stopped_device",
        insert: STOP,
    },
];

const LABEL: &str = "INSERT INTO own_label (author, label) VALUES ($1, $2) \
     ON CONFLICT (author) DO UPDATE SET label = excluded.label";
const LABELLED: &str = "SELECT label FROM own_label WHERE author = $1 AND label <> ''";
const STOP: &str =
    "INSERT INTO stopped_device (author, since) VALUES ($1, $2) ON CONFLICT (author) DO NOTHING";
const STOPPED: &str = "SELECT since FROM stopped_device WHERE author = $1";

/// Sets the owner's label for a device. An empty label clears it.
pub fn set_label(db: &dyn Database, author: &PublicKey, label: &str) -> Result<(), StoreError> {
    db.change(&[(LABEL, vec![author.0.into(), label.into()])]).map(drop)
}

/// Returns the owner's label for a device.
pub fn label_of(db: &dyn Database, author: &PublicKey) -> Result<Option<String>, StoreError> {
    if_migrated(select_one(db, &(LABELLED, vec![author.0.into()]), |mut row| row.text()))
}

/// Records when a device was blocked. Repeated calls keep the first time.
pub fn stop(db: &dyn Database, author: &PublicKey, at: u64) -> Result<(), StoreError> {
    db.change(&[(STOP, vec![author.0.into(), at.into()])]).map(drop)
}

/// Returns the time at which a device was blocked, if recorded.
pub fn stopped(db: &dyn Database, author: &PublicKey) -> Result<Option<u64>, StoreError> {
    if_migrated(select_one(db, &(STOPPED, vec![author.0.into()]), |mut row| row.number()))
}
