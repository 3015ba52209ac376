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
    /// Whether `hundi-gateway upgrade` still has to be run to migrate the journal. While the
    /// journal is in format version 1, changes to funds in escrow, such as vouchers, fail with HTTP
    /// 503.
    pub is_pending: bool,
}
