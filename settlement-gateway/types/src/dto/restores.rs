//! Disaster recovery status: the journal's protection against disk loss.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Protection of the books against the loss of their disk or database host.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Protection {
    /// `mirror`, `synchronous_replication`, `wal_archive` or `none`.
    pub kind: String,
    /// The mirror's file.
    pub mirror: Option<String>,
    /// The seconds of acknowledged changes that can be lost, excluding upload time. Null if there
    /// is no bound.
    pub loss_window_s: Option<u64>,
    /// Weaknesses of the protection, each with its remedy.
    pub warnings: Vec<String>,
}

impl Protection {
    pub fn new(
        kind: String,
        mirror: Option<String>,
        loss_window_s: Option<u64>,
        warnings: Vec<String>,
    ) -> Self {
        Self { kind, mirror, loss_window_s, warnings }
    }
}
