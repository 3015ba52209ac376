//! Errors that pass from the bank through the node to the wallet.

use hundi_api::Problem;
use hundi_service::Refusal;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// An error body (RFC 9457 problem details), with the optional fields that the bank adds.
#[derive(Debug, Serialize, Deserialize)]
pub struct RelayedProblem {
    /// The fields common to all error bodies.
    #[serde(flatten)]
    pub problem: Problem,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) params: Option<Box<Value>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) retryable: Option<bool>,
}

impl From<Problem> for RelayedProblem {
    fn from(problem: Problem) -> Self {
        Self { problem, params: None, retryable: None }
    }
}

impl From<Refusal> for RelayedProblem {
    fn from(refusal: Refusal) -> Self {
        Problem::from(refusal).into()
    }
}

impl From<RelayedProblem> for Problem {
    fn from(relayed: RelayedProblem) -> Self {
        relayed.problem
    }
}
