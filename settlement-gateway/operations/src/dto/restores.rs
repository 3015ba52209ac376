//! The follow-up tasks after a restore.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Something that remains to do after a rebuild.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RestoreTask {
    /// The ID with which staff close the task. Null for a debt, which ends when it is repaid.
    pub id: Option<String>,
    /// `manual`, `debt`, `payments` or `operation`.
    pub kind: String,
    /// `needs_action`, or `waiting` if the task can end by itself.
    pub status: String,
    /// A description of the gap, and the next step.
    pub detail: String,
    /// The account that owes a debt, or whose offline payments are missing.
    pub account: Option<String>,
}

/// The open tasks, those for staff first.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RestoreTasks {
    /// At most 1,000 tasks.
    pub tasks: Vec<RestoreTask>,
    /// The number of all open tasks.
    pub total: u64,
}
