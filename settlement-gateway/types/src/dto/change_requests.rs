//! Change requests: staff actions with a reason, for maker-checker approval and the audit log.

use super::Problem;
use super::effects::Effect;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

/// The header in which the operator gives the reason for a request. Requests that carry it are
/// audit-logged, even if it is empty.
pub const REASON_HEADER: &str = "hundi-reason";

/// The state of a change request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = DeedState)]
#[derive(strum::EnumString, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum State {
    /// The change was executed.
    Done,
    /// The gateway rejected the change; `problem` gives the reason.
    Refused,
    /// The change awaits approval by a second staff member.
    Waits,
    /// The second staff member (the checker) declined the change.
    Declined,
    /// A shutdown or storage outage left it unknown whether the change was executed. It can be
    /// retried safely through the change request's `/again` endpoint.
    Unclear,
}

impl State {
    /// Returns the state's name as used in the API.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// A new change request, with its reason.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Ask)]
pub struct NewChangeRequest {
    /// The path of the mutating endpoint to call, such as `/v1/limits`.
    pub path: String,
    /// The request body to send to the endpoint in `path`.
    #[schema(value_type = Object)]
    pub body: Value,
    /// A short reason, visible to other staff.
    pub reason: String,
}

/// A request to check whether a change would need approval.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Check)]
pub struct ApprovalCheck {
    /// The path of the mutating endpoint, such as `/v1/limits`.
    pub path: String,
    /// The request body for the endpoint in `path`. It may be incomplete.
    #[schema(value_type = Object)]
    pub body: Value,
}

/// The reason that a change request needs maker-checker approval.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = WaitsFor)]
pub enum ApprovalReason {
    /// The change lets someone pay online from an account whose balance exceeds the maker-checker
    /// approval threshold.
    Access,
    /// The change needs a higher role than the requester has.
    Role,
    /// This kind of change always needs approval.
    Always,
    /// The amount exceeds the approval threshold.
    Sum,
    /// Together with the amounts that the requester posted to this account today without approval,
    /// the amount would exceed the maker-checker approval threshold.
    Parts,
}

/// The result of checking whether a change needs approval.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[schema(as = Checked)]
pub struct ApprovalCheckResponse {
    /// The reason that approval is needed; null if the change would be executed immediately.
    pub waits: Option<ApprovalReason>,
    /// What the change would do to money now, where its body does not say it all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub effects: Vec<Effect>,
    /// Why the change would be refused now, if that is known beforehand.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub problem: Option<Problem>,
}

/// A checker's decision on another staff member's change request.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Judge)]
pub struct ApprovalDecision {
    /// True to approve, false to decline.
    pub agree: bool,
    /// The reason for the decision. Optional when approving.
    #[serde(default)]
    pub reason: String,
}

/// A change request and its outcome.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[schema(as = Deed)]
pub struct ChangeRequest {
    /// The change request ID, also used as the reference of any resulting posting.
    pub id: String,
    /// When the request was submitted, in Unix seconds.
    pub created_at: u64,
    /// The requester's login.
    pub by: String,
    /// The requester's name.
    pub by_name: String,
    /// The affected account, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub account: Option<String>,
    /// The name of the affected customer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The currency of the amounts in `body`, where it is implied by the account or the bank.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub currency: Option<String>,
    /// The path of the endpoint that makes the change.
    pub path: String,
    /// The request body for the endpoint in `path`.
    #[schema(value_type = Object)]
    pub body: Value,
    /// What the change was to do to money when it was submitted for approval. It is refused if that
    /// has changed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub effects: Vec<Effect>,
    /// The requester's reason for the change.
    pub reason: String,
    /// The request's current state.
    pub status: State,
    /// Whether the request awaits the caller's approval.
    #[serde(default)]
    pub yours: bool,
    /// Whether the caller is the requester and has not yet seen the checker's decision.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unseen: bool,
    /// The login of the checker who approved or declined the request.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub second: Option<String>,
    /// The checker's name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub second_name: Option<String>,
    /// The checker's reason for the decision.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub second_reason: Option<String>,
    /// When the request was executed, rejected or declined, in Unix seconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub decided: Option<u64>,
    /// The endpoint's response, once the change has been executed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Object>)]
    pub answer: Option<Value>,
    /// The error, if the gateway rejected the change.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub problem: Option<Problem>,
}

/// A page of change requests.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[schema(as = Deeds)]
pub struct ChangeRequests {
    /// The change requests, newest first.
    pub deeds: Vec<ChangeRequest>,
    /// The cursor for older results, if there may be any. Pass it as `after`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<u64>,
}
