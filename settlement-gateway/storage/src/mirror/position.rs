//! Commit counters (positions), which show whether a store and its mirror hold the same data. Each
//! store keeps its counter among its data, so the counter is committed, copied and restored with
//! it.

use crate::db::sqlite::store_error;
use crate::journal::StoreError;
use crate::journal::embedded::{HEAD, HEAD_KEY, number_of};
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::codec;
use hundi_node_runtime::store::{Store, Write};
use rusqlite::{Connection, OptionalExtension};
use std::path::Path;

/// The namespace and key under which the journal store keeps its commit counter.
pub(super) const KEY: &[u8] = b"mirror";

const CREATE: &str = "CREATE TABLE IF NOT EXISTS mirror_position \
                      (id INTEGER PRIMARY KEY, position BLOB NOT NULL)";
const SAVE: &str = "INSERT OR REPLACE INTO mirror_position (id, position) VALUES (1, ?1)";
const READ: &str = "SELECT position FROM mirror_position";

/// A store's commit counter, with the ID of the commit history that it belongs to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) struct Position {
    /// Random ID of the commit history. Every restore replaces it, so that the superseded stores
    /// can no longer write to the mirror.
    history: [u8; 16],
    commits: u64,
    /// Number of the journal's last event. A mismatch reveals appends by earlier releases, which do
    /// not update this record.
    head: u64,
    /// Whether the store was written without its mirror.
    is_detached: bool,
}

impl Position {
    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        Self::try_from_slice(bytes).ok()
    }

    pub(super) fn has_history_of(self, other: Self) -> bool {
        self.history == other.history
    }

    pub(super) fn next(self) -> Self {
        Self { commits: self.commits + 1, ..self }
    }

    /// Returns the journal store's commit counter after this write batch.
    pub(super) fn after(self, batch: &[Write]) -> Self {
        let head = batch.iter().rev().find_map(|write| match write {
            Write::Put { subject, value, .. } if subject == HEAD => number_of(value),
            _ => None,
        });
        Self { head: head.unwrap_or(self.head), ..self.next() }
    }

    /// Returns the commit counter flagged as written without the mirror, or `None` if it is already
    /// flagged.
    pub(crate) fn detached(self) -> Option<Self> {
        (!self.is_detached).then_some(Self { is_detached: true, ..self })
    }

    pub(super) fn of_journal(store: &Store) -> Result<Option<Self>, StoreError> {
        let (stored, head) = (store.get(KEY, KEY)?, head_of(store)?);
        let checked = |it: Self| Self { is_detached: it.is_detached || it.head != head, ..it };
        Ok(stored.as_deref().and_then(Self::decode).map(checked))
    }

    pub(super) fn to_write(self) -> Write {
        Write::Put { subject: KEY.to_vec(), key: KEY.to_vec(), value: codec::encode(&self) }
    }

    pub(crate) fn of_db(db: &Connection) -> rusqlite::Result<Option<Self>> {
        if !db.table_exists(None, "mirror_position")? {
            return Ok(None);
        }
        let stored = db.prepare_cached(READ)?.query_row((), |row| row.get::<_, Vec<u8>>(0));
        Ok(stored.optional()?.as_deref().and_then(Self::decode))
    }

    pub(crate) fn save(self, db: &Connection) -> rusqlite::Result<()> {
        db.prepare_cached(SAVE)?.execute([codec::encode(&self)]).map(drop)
    }
}

fn head_of(store: &Store) -> Result<u64, StoreError> {
    Ok(store.get(HEAD, HEAD_KEY)?.and_then(|bytes| number_of(&bytes)).unwrap_or(0))
}

/// The action that brings a store and its mirror to the same state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    Keep,
    /// Apply the mirror's last commit to the store.
    Complete,
    /// Replace the mirror with a copy of the stores.
    Seed,
}

/// The commit counters of the journal store and the customer database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Positions {
    pub(super) journal: Position,
    pub(super) db: Position,
}

impl Positions {
    /// Reads both stores' commit counters. Returns `None` unless both have had a mirror.
    pub fn of_stores(
        journal: &Store,
        (path, db): (&Path, &Connection),
    ) -> Result<Option<Self>, StoreError> {
        let db = Position::of_db(db).map_err(|error| store_error(path, &error))?;
        Ok(Position::of_journal(journal)?.zip(db).map(|(journal, db)| Self { journal, db }))
    }

    /// Returns the actions that resynchronise the journal and the database with the mirror, or
    /// `None` if the mirror has changes that must not be overwritten.
    pub(super) fn compare(&self, mirror: &Self) -> Option<[Action; 2]> {
        let is_detached = self.journal.is_detached || self.db.is_detached;
        let action = |own: Position, mirror: Position| match mirror.commits.checked_sub(own.commits)
        {
            _ if own.history != mirror.history => None,
            Some(2..) => None,
            Some(0) if !is_detached => Some(Action::Keep),
            Some(1) if !is_detached => Some(Action::Complete),
            _ => Some(Action::Seed),
        };
        Some([action(self.journal, mirror.journal)?, action(self.db, mirror.db)?])
    }

    /// Returns whether the stores have more commits than the mirror. Counters are comparable even
    /// after a restore has changed the history ID.
    pub fn is_ahead_of(&self, mirror: &Self) -> bool {
        match self.compare(mirror) {
            Some(actions) => actions.contains(&Action::Seed),
            None => self.journal.commits > mirror.journal.commits,
        }
    }

    /// Returns commit counters beyond those of the mirror that is about to be replaced, which may
    /// be one commit ahead. If the copy is interrupted, the old mirror is then still recognised as
    /// outdated.
    pub(super) fn before_seeding(current: Option<Self>) -> Result<Self, StoreError> {
        let skip = |it: Position| Position { is_detached: false, ..it.next().next() };
        match current {
            Some(Self { journal, db }) => Ok(Self { journal: skip(journal), db: skip(db) }),
            None => Self { journal: Position::default(), db: Position::default() }.on_new_history(),
        }
    }

    /// Returns these commit counters with a new random history ID.
    pub(super) fn on_new_history(self) -> Result<Self, StoreError> {
        let mut history = [0; 16];
        getrandom::fill(&mut history).map_err(|error| StoreError::Refused {
            place: "the random number generator".to_owned(),
            error: error.to_string(),
        })?;
        Ok(Self {
            journal: Position { history, ..self.journal },
            db: Position { history, ..self.db },
        })
    }

    pub(super) fn save(
        self,
        journal: &Store,
        (path, db): (&Path, &Connection),
    ) -> Result<(), StoreError> {
        journal.commit(&[Position { head: head_of(journal)?, ..self.journal }.to_write()])?;
        let saved = db.execute(CREATE, ()).and_then(|_| self.db.save(db));
        saved.map_err(|error| store_error(path, &error))
    }
}
