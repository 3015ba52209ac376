//! Store errors: one enum each for opening, committing and reading. `store.rs` decides which of
//! them poison the store.

use std::io;
use std::path::{Path, PathBuf};

use thiserror::Error;

/// Error opening a store. Nothing was changed on disk unless the variant says so.
#[derive(Debug, Error)]
pub enum OpenError {
    /// Another process, or another handle in this one, has the store open. Retry after it closes.
    #[error("the store {} is in use by process {pid}: stop that process first", dir.display())]
    Locked {
        /// The store's directory.
        dir: PathBuf,
        /// The lock holder's process ID from the lock file, or `unknown`.
        pid: String,
    },
    /// A store option is out of range.
    #[error("store option {option} must be within {min}..={max}")]
    Option {
        /// The option's name.
        option: &'static str,
        /// The smallest allowed value.
        min: u64,
        /// The largest allowed value.
        max: u64,
    },
    /// A file system operation failed.
    #[error("cannot {doing} {}", path.display())]
    Access {
        /// The failed operation, as a verb.
        doing: &'static str,
        /// The affected file or directory.
        path: PathBuf,
        /// The operating system's error.
        source: io::Error,
    },
    /// The disk is full. Free some space and open again.
    #[error("no space left on the disk that holds {}", path.display())]
    Full {
        /// The file that could not grow.
        path: PathBuf,
    },
    /// Acknowledged data fails its checksum. Nothing was discarded; open the store with `salvage`
    /// to copy the rest to a new one.
    #[error("{} is damaged at byte {offset}: {what}. Copy the whole directory before you try anything else", path.display())]
    Corrupt {
        /// The segment file.
        path: PathBuf,
        /// Byte offset of the damage.
        offset: u64,
        /// Description of the damage.
        what: &'static str,
    },
    /// A required segment is missing: it was deleted, or the directory was only partly restored.
    #[error("the segment {} is missing. Copy the whole directory before you try anything else", path.display())]
    Missing {
        /// The missing file.
        path: PathBuf,
    },
    /// The segment has an unsupported format version. Use a newer program.
    #[error("{} has format {version}, and this program reads format {known}: use a newer one", path.display())]
    Format {
        /// The segment file.
        path: PathBuf,
        /// The segment's format version.
        version: u16,
        /// The highest version that this program supports.
        known: u16,
    },
    /// sled cannot use the index directory, even after a rebuild.
    #[error("the index {} cannot be used", path.display())]
    Index {
        /// The index directory.
        path: PathBuf,
        /// The error from sled.
        source: sled::Error,
    },
}

/// Error committing a batch.
#[derive(Debug, Error)]
pub enum CommitError {
    /// A subject, key, value or the whole batch is too long. Nothing was written; the store stays usable.
    #[error("{what} of {bytes} bytes exceeds the limit of {limit}")]
    Limit {
        /// The part that is too long: `subject`, `key`, `value` or `batch`.
        what: &'static str,
        /// The actual length, in bytes.
        bytes: usize,
        /// The maximum length, in bytes.
        limit: usize,
    },
    /// The store was opened in salvage mode, which never writes.
    #[error("the store {} is open in salvage mode and cannot be written", dir.display())]
    Salvage {
        /// The store's directory.
        dir: PathBuf,
    },
    /// An earlier write or sync failed, so the state on disk is unknown until the store is
    /// reopened.
    #[error("an earlier write to {} failed: start the program again", dir.display())]
    Poisoned {
        /// The store's directory.
        dir: PathBuf,
    },
    /// The disk is full. The store is poisoned; free some space and open it again.
    #[error("no space left on the disk that holds {}", path.display())]
    Full {
        /// The file that could not grow.
        path: PathBuf,
    },
    /// A write or sync failed. The store is poisoned.
    #[error("cannot {doing} {}", path.display())]
    Access {
        /// The failed operation, as a verb.
        doing: &'static str,
        /// The affected file or directory.
        path: PathBuf,
        /// The operating system's error.
        source: io::Error,
    },
    /// sled failed. The store is poisoned; opening it again rebuilds the index if need be.
    #[error("the index {} failed", path.display())]
    Index {
        /// The index directory.
        path: PathBuf,
        /// The error from sled.
        source: sled::Error,
    },
    /// A read that the commit depends on failed. Nothing was written.
    #[error(transparent)]
    Read(#[from] ReadError),
}

/// Error reading from the store.
#[derive(Debug, Error)]
pub enum ReadError {
    /// A segment file could not be read.
    #[error("cannot read {}", path.display())]
    Access {
        /// The segment file.
        path: PathBuf,
        /// The operating system's error.
        source: io::Error,
    },
    /// A record fails its checksum, because of bit rot or an outside write to the file.
    #[error("{} is damaged at byte {offset}", path.display())]
    Corrupt {
        /// The segment file.
        path: PathBuf,
        /// Byte offset of the record.
        offset: u64,
    },
    /// The index is damaged; opening the store again rebuilds it.
    #[error("the index {} is damaged: start the program again, which rebuilds it", path.display())]
    IndexCorrupt {
        /// The index directory.
        path: PathBuf,
    },
    /// sled failed.
    #[error("the index {} failed", path.display())]
    Index {
        /// The index directory.
        path: PathBuf,
        /// The error from sled.
        source: sled::Error,
    },
}

/// A failed system call, convertible to an open, commit or read error.
#[derive(Debug)]
pub(super) struct Failure {
    pub(super) doing: &'static str,
    pub(super) path: PathBuf,
    pub(super) source: io::Error,
}

impl Failure {
    /// Returns a `map_err` closure that records the operation and path.
    pub(super) fn at<'a>(
        doing: &'static str,
        path: &'a Path,
    ) -> impl FnOnce(io::Error) -> Failure + 'a {
        move |source| Failure { doing, path: path.to_path_buf(), source }
    }
}

fn is_full(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}

impl From<Failure> for OpenError {
    fn from(Failure { doing, path, source }: Failure) -> Self {
        if is_full(&source) {
            return OpenError::Full { path };
        }
        OpenError::Access { doing, path, source }
    }
}

impl From<Failure> for CommitError {
    fn from(Failure { doing, path, source }: Failure) -> Self {
        if is_full(&source) {
            return CommitError::Full { path };
        }
        CommitError::Access { doing, path, source }
    }
}

impl From<Failure> for ReadError {
    fn from(Failure { path, source, .. }: Failure) -> Self {
        ReadError::Access { path, source }
    }
}

impl From<super::barrier::BarrierError> for OpenError {
    fn from(error: super::barrier::BarrierError) -> Self {
        match error {
            super::barrier::BarrierError::Access { doing, path, source } => {
                Failure { doing, path, source }.into()
            }
            super::barrier::BarrierError::Sled { path, source: sled::Error::Io(source) }
                if is_full(&source) =>
            {
                drop(source);
                OpenError::Full { path }
            }
            super::barrier::BarrierError::Sled { path, source } => {
                OpenError::Index { path, source }
            }
        }
    }
}

impl From<super::barrier::BarrierError> for CommitError {
    fn from(error: super::barrier::BarrierError) -> Self {
        match error {
            super::barrier::BarrierError::Access { doing, path, source } => {
                Failure { doing, path, source }.into()
            }
            super::barrier::BarrierError::Sled { path, source: sled::Error::Io(source) }
                if is_full(&source) =>
            {
                drop(source);
                CommitError::Full { path }
            }
            super::barrier::BarrierError::Sled { path, source } => {
                CommitError::Index { path, source }
            }
        }
    }
}
