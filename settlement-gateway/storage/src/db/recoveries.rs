//! Disaster recovery history: each time lost journal events were rebuilt, or the gateway resumed
//! from a backup.

use super::Database;
use super::rows::{Columns, select_all};
use super::sql::RowTable;
use crate::journal::StoreError;

pub(crate) const TABLE: RowTable = RowTable {
    name: "recovery",
    create: "CREATE TABLE IF NOT EXISTS recovery (first BIGINT PRIMARY KEY, last BIGINT NOT NULL, \
           since BIGINT NOT NULL, went_on BIGINT NOT NULL)",
    select_all: "SELECT first, last, since, went_on FROM recovery",
    insert: ADD,
};

const ADD: &str = "INSERT INTO recovery (first, last, since, went_on) VALUES ($1, $2, $3, $4) \
     ON CONFLICT (first) DO NOTHING";
/// Upserts a recovery, because an interrupted `rebuild` may recover a different number of events
/// when it is rerun.
const UPSERT: &str = "INSERT INTO recovery (first, last, since, went_on) VALUES ($1, $2, $3, $4) \
     ON CONFLICT (first) DO UPDATE SET last = excluded.last, since = excluded.since, went_on = excluded.went_on \
     WHERE excluded.last >= excluded.first";
const DELETE_UNWRITTEN: &str = "DELETE FROM recovery WHERE last >= first AND last > $1";
const ALL: &str = "SELECT first, last, since, went_on FROM recovery ORDER BY first";

/// One rebuild of the journal, or one resumption after a restore.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Recovery {
    /// Number of the first recovered event.
    pub first: u64,
    /// Number of the last journal event recovered by the `rebuild` command; less than `first` if it
    /// recovered none. Devices may resubmit other lost payments later.
    pub last: u64,
    /// Time up to which the restored journal was complete, in Unix seconds.
    pub since: u64,
    /// Time at which the gateway resumed service. Equals `since` if the restored journal had no
    /// gap.
    pub resumed_at: u64,
}

/// Records which journal events were recovered. Call it before committing them: only this row marks
/// them as recovered, so after a crash in between they would look like ordinary events.
pub fn save(db: &dyn Database, recovery: &Recovery) -> Result<(), StoreError> {
    let Recovery { first, last, since, resumed_at: went_on } = *recovery;
    let row = vec![first.into(), last.into(), since.into(), went_on.into()];
    db.change(&[(UPSERT, row)]).map(drop)
}

/// Deletes recoveries that extend beyond the journal's length `events`. Their events never became
/// durable, and new events will reuse the numbers.
pub fn delete_unwritten(db: &dyn Database, events: u64) -> Result<(), StoreError> {
    db.change(&[(DELETE_UNWRITTEN, vec![events.into()])]).map(drop)
}

/// Lists all recoveries, oldest first.
pub fn all(db: &dyn Database) -> Result<Vec<Recovery>, StoreError> {
    let read = |mut row: Columns| {
        Some(Recovery {
            first: row.number()?,
            last: row.number()?,
            since: row.number()?,
            resumed_at: row.number()?,
        })
    };
    select_all(db, &(ALL, Vec::new()), read)
}
