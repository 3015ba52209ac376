//! Commit counters, which tell whether a store and its mirror hold the same data. Each store keeps
//! its own among its data, so it is committed, copied and restored with them.

use crate::storage::db::sqlite::store_error;
use crate::storage::journal::StoreError;
use crate::storage::journal::embedded::{HEAD, HEAD_KEY, number_of};
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::codec;
use hundi_node::store::{Store, Write};
use rusqlite::{Connection, OptionalExtension};
use std::path::Path;

/// The subject and key of the journal store's position.
pub(super) const KEY: &[u8] = b"mirror";

const CREATE: &str = "CREATE TABLE IF NOT EXISTS mirror_position \
                      (id INTEGER PRIMARY KEY, position BLOB NOT NULL)";
const SAVE: &str = "INSERT OR REPLACE INTO mirror_position (id, position) VALUES (1, ?1)";
const READ: &str = "SELECT position FROM mirror_position";

/// A store's place in its history of commits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) struct Position {
    /// Random, and replaced by every restore, which fences the stores that were left behind.
    history: [u8; 16],
    commits: u64,
    /// The journal's last event. Earlier releases append without counting, and so leave it behind.
    head: u64,
    /// Whether the store was written without its mirror.
    is_detached: bool,
}

impl Position {
    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        Self::try_from_slice(bytes).ok()
    }

    pub(super) fn next(self) -> Self {
        Self { commits: self.commits + 1, ..self }
    }

    /// Returns the journal store's position after this batch.
    pub(super) fn after(self, batch: &[Write]) -> Self {
        let head = batch.iter().rev().find_map(|write| match write {
            Write::Put { subject, value, .. } if subject == HEAD => number_of(value),
            _ => None,
        });
        Self { head: head.unwrap_or(self.head), ..self.next() }
    }

    /// Returns the position to commit with a write that bypasses the mirror, unless it is marked
    /// already.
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

/// What makes one store and its mirror equal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    Keep,
    /// Apply the mirror's last commit to the store.
    Complete,
    /// Replace the mirror with a copy of the stores.
    Seed,
}

/// The positions of both stores.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Positions {
    pub(super) journal: Position,
    pub(super) db: Position,
}

impl Positions {
    /// Returns `None` unless both stores have had a mirror.
    pub(crate) fn of_stores(
        journal: &Store,
        (path, db): (&Path, &Connection),
    ) -> Result<Option<Self>, StoreError> {
        let db = Position::of_db(db).map_err(|error| store_error(path, &error))?;
        Ok(Position::of_journal(journal)?.zip(db).map(|(journal, db)| Self { journal, db }))
    }

    /// Returns the actions for the journal and the database, or `None` if the mirror has changes
    /// that must not be overwritten.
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

    /// Whether these stores have gone further than the mirror. Counters continue across histories.
    pub(crate) fn is_ahead_of(&self, mirror: &Self) -> bool {
        match self.compare(mirror) {
            Some(actions) => actions.contains(&Action::Seed),
            None => self.journal.commits > mirror.journal.commits,
        }
    }

    /// Returns positions beyond those of the mirror that is about to be replaced, which may be one
    /// commit ahead. If seeding is interrupted, that mirror is still recognised as outdated.
    pub(super) fn before_seeding(current: Option<Self>) -> Result<Self, StoreError> {
        let skip = |it: Position| Position { is_detached: false, ..it.next().next() };
        match current {
            Some(Self { journal, db }) => Ok(Self { journal: skip(journal), db: skip(db) }),
            None => Self { journal: Position::default(), db: Position::default() }.on_new_history(),
        }
    }

    /// Returns these positions on a new history.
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
