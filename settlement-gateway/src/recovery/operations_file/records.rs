//! Records file: a sidecar of the recovery log (operations file) with the latest version of each
//! record that the bank has signed, in the format of `hundi-gateway records`. If both the journal
//! and the peer-to-peer node's store are lost, a rebuild uses it to recover outstanding offline
//! limits and the next sequence numbers.

use super::WriteError;
use crate::storage::journal::JournalStore;
use hundi_node::container;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// Minimum interval between rewrites of the backup copy of the bank's signed records.
const MIN_INTERVAL: Duration = Duration::from_secs(20);
/// The pause between rewrites of the signed records' backup is at least this multiple of the last
/// rewrite's duration, so that at most 2% of the time is spent writing it.
const INTERVAL_FACTOR: u32 = 50;

/// Returns the path at which the bank's signed records are backed up, next to the recovery log
/// `file`.
pub(crate) fn sidecar_path(file: &Path) -> PathBuf {
    PathBuf::from(format!("{}.records", file.display()))
}

/// Reads the signed records stored next to `file`. Returns none if they are missing or corrupt.
pub(crate) fn read(file: &Path) -> io::Result<Vec<Vec<u8>>> {
    match fs::read(sidecar_path(file)) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        read => Ok(container::decode(&read?).map(|decoded| decoded.items).unwrap_or_default()),
    }
}

/// Rate-limited writer of the file that backs up the bank's signed records.
#[derive(Debug, Default)]
pub(crate) struct SidecarWriter {
    /// The journal's counts of events and of record deletions at the last write.
    version: (u64, u64),
    next: Option<Instant>,
}

impl SidecarWriter {
    /// Atomically rewrites the backup of the bank's signed records if the journal has changed, and
    /// either the pause between rewrites is over or the gateway is stopping (`is_last`).
    pub(crate) fn write_if_due(
        &mut self,
        file: &Path,
        journal: &dyn JournalStore,
        version: (u64, u64),
        is_last: bool,
    ) -> Result<(), WriteError> {
        let began = Instant::now();
        if version == self.version || !is_last && self.next.is_some_and(|next| began < next) {
            return Ok(());
        }
        let records = journal.records()?;
        let bytes = container::encode(records.iter().map(Vec::as_slice));
        let (to, part) =
            (sidecar_path(file), PathBuf::from(format!("{}.part", sidecar_path(file).display())));
        let mut written = File::create(&part)?;
        written.write_all(&bytes.map_err(io::Error::other)?)?;
        written.sync_all()?;
        fs::rename(part, to)?;
        *self = Self {
            version,
            next: Some(began + MIN_INTERVAL.max(began.elapsed() * INTERVAL_FACTOR)),
        };
        Ok(())
    }
}
