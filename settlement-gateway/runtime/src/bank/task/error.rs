//! The errors that end the bank thread.

use crate::bank::archiver::LoadError;
use crate::bank::worker::WorkerDied;
use crate::bank::writer::WriterError;
use hundi_gateway_storage::journal::StoreError;
use thiserror::Error;

/// Fatal error of the thread that owns the books.
#[derive(Debug, Error)]
pub enum BankTaskError {
    /// Reading or writing the journal failed.
    #[error("the bank's journal failed; processing has stopped: {0}")]
    Store(#[from] StoreError),
    /// The ledger could not be reloaded from the journal, or an event written by another gateway
    /// could not be applied.
    #[error(transparent)]
    Load(LoadError),
    /// An operation with one of the bank's private keys failed.
    #[error(
        "the bank's keys failed; uncommitted changes were discarded and processing has stopped: {0}"
    )]
    Keys(String),
    /// The operating system's random number generator failed.
    #[error("the system's random number generator failed: {0}")]
    Random(String),
    /// A worker thread could not be spawned.
    #[error("cannot start a worker thread: {0}")]
    Thread(std::io::Error),
    /// A worker thread exited unexpectedly, which indicates a bug.
    #[error("a verification, signing or writer thread exited unexpectedly")]
    BrokenDown,
}

impl From<LoadError> for BankTaskError {
    fn from(error: LoadError) -> Self {
        match error {
            LoadError::Store(error) => Self::Store(error),
            error => Self::Load(error),
        }
    }
}

impl From<WorkerDied> for BankTaskError {
    fn from(WorkerDied: WorkerDied) -> Self {
        Self::BrokenDown
    }
}

impl From<WriterError> for BankTaskError {
    fn from(ended: WriterError) -> Self {
        match ended {
            WriterError::Store(error) => Self::Store(error),
            WriterError::WorkerDied => Self::BrokenDown,
        }
    }
}
