//! Journal format upgrade status.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The state of the journal's upgrade.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Upgrade {
    /// The version of the storage format that the journal currently uses.
    pub format: u16,
    /// The newest journal format version that this gateway supports.
    pub supported: u16,
    /// Whether the books still have to be upgraded. A gateway does that when it starts, or when a
    /// stopped bank resumes.
    pub is_pending: bool,
}
