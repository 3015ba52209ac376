//! Device integrity storage: the latest report of each device.

use super::collections::Collection;
use hundi_gateway_types::dto::integrity::{IntegrityDecision, IntegrityReport};
use serde::{Deserialize, Serialize};

/// Latest reports, keyed by device key and indexed by account.
pub const REPORTS: Collection<StoredReport> = Collection::of("device integrity");

/// A device's latest report.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredReport {
    pub report: IntegrityReport,
    /// The time in the device's signature, in Unix seconds.
    pub signed_at: u64,
    pub change: LastChange,
}

/// The latest change of a device's integrity report or of the bank's decision on it, as recorded in
/// the audit log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LastChange {
    /// The id of the audit log entry.
    pub id: [u8; 16],
    /// When the gateway received the change, in Unix microseconds.
    pub at_micros: u64,
    /// The logged decision. Enforcement ignores it and applies the current policy.
    pub decision: IntegrityDecision,
    /// Start of the window in which report changes are rate limited, in Unix seconds.
    pub window_start: u64,
    /// Number of changes in the current rate limit window, including this one.
    pub window_count: u32,
}
