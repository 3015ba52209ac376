//! Sandbox clock control.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A request to advance the sandbox clock.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AdvanceClock {
    /// The number of seconds to advance by, up to 400 days.
    pub seconds: u64,
}

/// The gateway's time after it was advanced.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ClockTime {
    /// The new time, in Unix seconds.
    pub time: u64,
}
