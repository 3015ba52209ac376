//! Request and response types of the HTTP API, shared by the server, the CLI, tests and API
//! clients. Unless stated otherwise, amounts are integer minor units and times are Unix seconds.
//!
//! Requests with unknown fields are rejected, which catches misspellings.

pub mod accounts;
pub mod aliases;
pub mod bookings;
pub mod books;
pub mod cases;
pub mod cash;
pub mod change_requests;
pub mod complaints;
pub mod customer_details;
pub mod days;
pub mod effects;
pub mod entries;
pub mod events;
pub mod external;
pub mod grants;
pub mod guardians;
pub mod health;
pub mod holders;
pub mod holds;
pub mod integrations;
pub mod integrity;
pub mod invitations;
pub mod kill_switches;
pub mod mandates;
pub mod offline_orders;
pub mod orders;
pub mod passkeys;
pub mod rail_accounts;
pub mod rail_cases;
pub mod rails;
pub mod refunds;
pub mod restores;
pub mod risk;
pub mod staff;
pub mod status;
pub mod sweep_rules;
pub mod villages;
pub mod vouchers;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// An error response (RFC 9457, `application/problem+json`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Problem {
    /// Always `about:blank`: the HTTP status identifies the kind of error.
    #[serde(rename = "type")]
    pub kind: String,
    /// A short name for the kind of error.
    pub title: String,
    /// The HTTP status.
    pub status: u16,
    /// A human-readable message with the cause and the next step.
    pub detail: String,
    /// A stable error code. The manual lists them in `docs/reference/errors.md`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code: Option<String>,
    /// The readiness checks that failed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missing: Vec<String>,
    /// The risk rules that the payment triggered.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rules: Vec<String>,
    /// The request's ID in the gateway's log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request_id: Option<String>,
    /// Whether to send the same request again, with the same `Idempotency-Key`, after any
    /// `Retry-After`. Absent only in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub retryable: Option<bool>,
    /// Values from which a client can build its own message for `code`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Object, required = false)]
    pub params: Option<Box<serde_json::Value>>,
}
