//! Interfaces shared by both power-cut tests: a workload that writes batches numbered from 1, a
//! model that verifies the store afterwards, and the possible failures.

use super::writer::WriterProgress;
use anyhow::Result;
use hundi_node::store::{OpenReport, Store};
use std::path::Path;
use thiserror::Error;

/// A workload that writes numbered batches to a store. Runs in the writer process.
pub(super) trait Workload {
    /// Returns the number of the last batch in the store.
    fn done(&self) -> u64;

    /// Writes the next batch durably. Returns whether compaction freed any space.
    fn write(&mut self) -> Result<bool>;
}

/// A model of a store's expected contents.
pub(super) trait Model {
    /// Returns the number of the last verified batch.
    fn done(&self) -> u64;

    /// Opens the store, and checks that it has every acknowledged batch, no batch that was never
    /// begun, and no partial batch.
    fn verify(&mut self, dir: &Path, progress: &WriterProgress) -> Result<VerifiedStore, Failure>;
}

/// Details of a store that passed verification.
#[derive(Debug)]
pub(super) struct VerifiedStore {
    /// Number of the last batch in the store.
    pub(super) done: u64,
    /// Recovery work done while opening the store.
    pub(super) opened: OpenReport,
}

/// A way in which a store failed verification.
#[derive(Debug, Error)]
pub(super) enum Failure {
    /// Acknowledged data is missing.
    #[error("lost: {0}")]
    Lost(String),
    /// The store cannot be opened.
    #[error("does not open: {0}")]
    Unopened(String),
    /// The store's contents are inconsistent.
    #[error("contradicts itself: {0}")]
    Contradiction(String),
}

/// Treats a read error in a successfully opened store as an inconsistency.
impl From<anyhow::Error> for Failure {
    fn from(error: anyhow::Error) -> Self {
        Self::Contradiction(format!("{error:#}"))
    }
}

impl Failure {
    /// Runs the store's integrity check of all checksums and the index.
    pub(super) fn from_check(store: &Store) -> Result<(), Self> {
        let check = store.check().map_err(|error| Self::Contradiction(error.to_string()))?;
        if check.findings_total == 0 {
            return Ok(());
        }
        Err(Self::Contradiction(format!("{:?}", check.findings)))
    }
}
