//! Errors that pass from the bank through the node to the wallet.

use hundi_api::Problem;
use hundi_api::app::WalletError;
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

impl From<RelayedProblem> for WalletError {
    fn from(RelayedProblem { problem, params, retryable }: RelayedProblem) -> Self {
        let is_unreachable = problem.code.as_deref() == Some(super::UNREACHABLE);
        let mut error = Self::default();
        (error.status, error.detail, error.code) = (problem.status, problem.detail, problem.code);
        (error.params, error.retryable) =
            (params.map(|it| *it), retryable.or(is_unreachable.then_some(true)));
        error
    }
}

impl From<WalletError> for RelayedProblem {
    fn from(WalletError { status, detail, code, params, retryable, .. }: WalletError) -> Self {
        let problem = Problem { title: "refused".to_owned(), status, detail, code };
        Self { problem, params: params.map(Box::new), retryable }
    }
}
