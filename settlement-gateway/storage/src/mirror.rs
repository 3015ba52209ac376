//! Synchronous mirror of the embedded stores: one SQLite file on another disk, with the customer
//! database's tables and every key of the journal's store.
//!
//! Each commit is durable in the mirror before it reaches its primary store, so the mirror always
//! holds a crash-consistent state with every acknowledged change. While the mirror is unwritable,
//! the stores reject writes too. See `docs/decisions/0039-mirror-the-embedded-stores.md`.

pub mod copy;
mod file;
mod freshness;
pub mod outbox;
pub mod position;
mod store;

pub use copy::{delete, extract, with_suffix};
pub use freshness::retire;
pub(crate) use position::Position;
pub use position::Positions;
pub(crate) use store::MirroredStore;

use crate::db::rows::SqlStatement;
use crate::db::sqlite::{self, lock};
use crate::journal::StoreError;
use file::MirrorFile;
use hundi_ledger::id::{BankNumber, NetworkId};
use hundi_node_runtime::home::HomeError;
use hundi_node_runtime::store::Store;
use position::Action;
use rusqlite::Connection;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use thiserror::Error;

/// An error opening stores with their mirror, or restoring from it.
#[derive(Debug, Error)]
pub enum MirrorError {
    /// A store or the mirror cannot be read or written.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The mirror file does not match the primary stores, and an operator must decide which to
    /// keep.
    #[error(transparent)]
    Conflict(HomeError),
}

impl MirrorError {
    pub fn conflict(path: &Path, why: &str) -> Self {
        let error = io::Error::other(why.to_owned());
        Self::Conflict(HomeError::Io { path: path.to_owned(), error })
    }

    /// Converts to an error type that has variants for both causes.
    pub fn widen<E: From<StoreError> + From<HomeError>>(self) -> E {
        match self {
            Self::Store(error) => error.into(),
            Self::Conflict(error) => error.into(),
        }
    }
}

/// The bank to which a mirror belongs.
pub type BankId = (NetworkId, BankNumber);

const AHEAD: &str = "this mirror has changes that the data directory lacks: run `hundi-gateway \
                     restore`. To discard them instead, move the mirror aside";
const DIVERGED: &str = "this mirror is not from the data directory's last restore: move it aside, and \
                        keep it, since it may have changes that the restore lacked";

fn unavailable(path: &Path, error: impl ToString) -> StoreError {
    StoreError::Away { place: format!("the mirror {}", path.display()), error: error.to_string() }
}

/// The mirror and its two primary stores. Locks are taken in the order of the fields.
#[derive(Debug)]
pub(crate) struct Mirror {
    path: PathBuf,
    bank: BankId,
    repairs: Mutex<()>,
    journal: Arc<Store>,
    /// Serialises the journal store's commits.
    journal_writes: Mutex<()>,
    db_path: PathBuf,
    db: Arc<Mutex<Connection>>,
    /// The open mirror file, or the outage that blocks writes until [`Mirror::repair`] succeeds.
    file: Mutex<Result<MirrorFile, Outage>>,
}

// Keeps the public `Sqlite` type unwind-safe. A panic between the mirror's commit and the primary's
// leaves the same recoverable state as a crash.
impl std::panic::RefUnwindSafe for Mirror {}

#[derive(Debug, Default)]
struct Outage {
    cause: String,
    /// Whether the mirror must be recopied, because a statement had different effects on it and on
    /// the primary database, or hit a corrupt page.
    has_diverged: bool,
}

impl Mirror {
    /// Opens the mirror at `path` and brings it and the primary stores to the same state. Call it
    /// before using the stores, because it may complete their interrupted last commit.
    pub(crate) fn attach(
        path: &Path,
        bank: BankId,
        journal: Arc<Store>,
        (db_path, db): (&Path, Arc<Mutex<Connection>>),
    ) -> Result<Arc<Self>, MirrorError> {
        let mirror = Self {
            path: path.to_owned(),
            bank,
            repairs: Mutex::default(),
            journal,
            journal_writes: Mutex::default(),
            db_path: db_path.to_owned(),
            db,
            file: Mutex::new(Err(Outage::default())),
        };
        *lock(&mirror.file) = Ok(mirror.reconcile(true, false)?);
        Ok(Arc::new(mirror))
    }

    /// Checks that the mirror file is still at its path, and reattaches it after an outage.
    pub(crate) fn repair(&self) -> Result<(), StoreError> {
        let _only_repair = lock(&self.repairs);
        if self.write(|file| file.check_in_place().map_err(Outage::from)).is_ok() {
            return Ok(());
        }
        let has_diverged = lock(&self.file).as_ref().is_err_and(|it| it.has_diverged);
        let file = self.reconcile(false, has_diverged).map_err(|error| match error {
            MirrorError::Store(error) => error,
            MirrorError::Conflict(error) => {
                StoreError::Away { place: "the mirror".to_owned(), error: error.to_string() }
            }
        })?;
        *lock(&self.file) = Ok(file);
        Ok(())
    }

    /// Opens the mirror, applies to the stores any commit that only the mirror has, and recopies
    /// the mirror if it is behind. All writes fail meanwhile.
    fn reconcile(&self, is_start: bool, has_diverged: bool) -> Result<MirrorFile, MirrorError> {
        let start = |file: MirrorFile| {
            file.start_checkpoints().map_err(|error| unavailable(&self.path, error))?;
            Ok(file)
        };
        let file = MirrorFile::open(&self.path, self.bank)?;
        let (journal_writes, mut db) = (lock(&self.journal_writes), lock(&self.db));
        let primary = Positions::of_stores(&self.journal, (&self.db_path, &db))?;
        if let Some(file) = file {
            let actions = primary.and_then(|primary| primary.compare(&file.positions));
            let [journal, database] = actions.ok_or_else(|| {
                let is_older = primary.is_some_and(|it| it.is_ahead_of(&file.positions));
                MirrorError::conflict(&self.path, if is_older { DIVERGED } else { AHEAD })
            })?;
            // Complete the journal's last commit only at startup: a running journal has already
            // reported it as failed, and continues without it.
            let completes_journal = journal == Action::Complete && is_start;
            if completes_journal {
                self.journal.commit(&file.last_batch()?).map_err(StoreError::from)?;
            }
            if database == Action::Complete {
                let (statements, position) = (file.last_statements()?, file.positions.db);
                let completed = db.transaction().and_then(|all| {
                    sqlite::execute(&all, &statements)?;
                    position.save(&all).and_then(|()| all.commit())
                });
                completed.map_err(|error| sqlite::store_error(&self.db_path, &error))?;
            }
            let is_current = (journal == Action::Keep || completes_journal)
                && database != Action::Seed
                && !has_diverged;
            if is_current && file.has_schema_of(&db) {
                return start(file);
            }
        }
        // Create the temporary mirror file first, so that a missing disk causes an error before the
        // stores are changed.
        let part = copy::create_part(&self.path)?;
        Positions::before_seeding(primary)?.save(&self.journal, (&self.db_path, &db))?;
        drop((journal_writes, db));
        tracing::warn!(mirror = %self.path.display(), "copying the stores to the mirror");
        copy::seed((&part, &self.path), self.bank, &self.journal, &self.db_path)?;
        let file = MirrorFile::open(&self.path, self.bank)?;
        start(file.ok_or_else(|| unavailable(&self.path, "it was removed"))?)
    }

    /// Runs `work` on the open mirror file. A failure closes the file, and later writes are
    /// rejected.
    fn write<T>(
        &self,
        work: impl FnOnce(&mut MirrorFile) -> Result<T, Outage>,
    ) -> Result<T, StoreError> {
        let mut state = lock(&self.file);
        let file = state.as_mut().map_err(|outage| unavailable(&self.path, &outage.cause))?;
        work(file).map_err(|outage| {
            let error = unavailable(&self.path, &outage.cause);
            *state = Err(outage);
            error
        })
    }

    /// Rejects writes until the next repair, after a primary store failed to apply a commit that
    /// the mirror has.
    pub(crate) fn suspend(&self, cause: &StoreError) {
        *lock(&self.file) = Err(Outage::from(cause.to_string()));
    }

    /// Empties the mirror's write-ahead log, now and again once the outbox has shipped its present
    /// rows. See [`sqlite::truncate_log`].
    pub(crate) fn truncate_log(&self) -> Result<bool, StoreError> {
        self.write(|file| {
            file.outbox.note_erasure();
            Ok(file.truncate_log()?)
        })
    }

    /// Commits to the mirror the statements that changed `counts` rows in the primary database's
    /// open transaction. Returns the commit counter that the primary must commit with them.
    pub(crate) fn commit_statements(
        &self,
        statements: &[SqlStatement],
        counts: &[u64],
    ) -> Result<Position, StoreError> {
        self.write(|file| file.commit_statements(statements, counts))
    }
}

impl From<String> for Outage {
    fn from(cause: String) -> Self {
        Self { cause, has_diverged: false }
    }
}

impl From<rusqlite::Error> for Outage {
    fn from(error: rusqlite::Error) -> Self {
        use rusqlite::ErrorCode::{ConstraintViolation, DatabaseCorrupt};
        let has_diverged =
            matches!(error.sqlite_error_code(), Some(ConstraintViolation | DatabaseCorrupt));
        Self { cause: error.to_string(), has_diverged }
    }
}

#[cfg(test)]
mod tests;
