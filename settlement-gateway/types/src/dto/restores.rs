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
    /// The address of the off-site copy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub offsite: Option<String>,
    /// The time up to which the off-site copy has every change, in Unix seconds. Absent until this
    /// gateway has shipped to a copy that has passed its test.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub offsite_until: Option<u64>,
}

impl Protection {
    pub fn new(
        kind: String,
        mirror: Option<String>,
        loss_window_s: Option<u64>,
        warnings: Vec<String>,
    ) -> Self {
        Self { kind, mirror, loss_window_s, warnings, ..Self::default() }
    }
}
