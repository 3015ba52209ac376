//! Device integrity: the signals that the Android app reports, and the bank's decision.

use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use utoipa::ToSchema;

/// The bank's decision about a device, from least to most strict.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum IntegrityDecision {
    /// The policy lists none of the device's signals.
    Allow,
    /// The customer and staff see a warning.
    Warn,
    /// The device gets no new or renewed offline limit.
    Restrict,
}

/// A device's unverified description of itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct IntegrityReport {
    /// The detected signals, such as `root`. Newer apps may report names unknown to this gateway.
    pub signals: BTreeSet<String>,
    /// The Android API level.
    pub sdk: Option<u32>,
    /// The phone's model.
    pub model: Option<String>,
    /// The app's version.
    pub app_version: Option<String>,
    /// Key protection level: `strongbox`, `tee` or `software`.
    pub keystore: Option<String>,
}

/// A device's integrity status. All fields are null if it has never reported.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DeviceIntegrity {
    /// The decision of the current policy on the latest report.
    pub decision: Option<IntegrityDecision>,
    /// When the device signed its latest report, in Unix seconds.
    pub reported_at: Option<u64>,
    /// The latest report.
    pub report: Option<IntegrityReport>,
}

impl DeviceIntegrity {
    pub fn new(
        decision: Option<IntegrityDecision>,
        reported_at: Option<u64>,
        report: Option<IntegrityReport>,
    ) -> Self {
        Self { decision, reported_at, report }
    }
}
