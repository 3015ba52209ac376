//! Customer support: declined payments, complaints and logged phone calls from customers.

use super::risk::State;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// An online payment attempt that the bank declined.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Refusal {
    /// The time of the attempt, in Unix seconds.
    pub at: u64,
    /// The `code` of the error response, or `other`.
    pub code: String,
    /// The error message returned to the customer.
    pub detail: String,
    /// The amount, if the request gave one, in minor units.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub amount_minor: Option<u64>,
    /// The currency code, such as `INR`.
    pub currency: String,
    /// The payee, as the customer entered it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub to: String,
}

/// A customer's declined payments in the last 90 days.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Refusals {
    /// The declined payments, newest first.
    pub refusals: Vec<Refusal>,
}

/// A request to log a support call or complaint.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = NoteCall)]
pub struct LogSupportCall {
    /// The customer's question or complaint.
    pub text: String,
    /// True for a complaint, false for an ordinary support call.
    #[serde(default)]
    pub is_complaint: bool,
    /// The due date for a reply, such as `2026-12-28`. Required for complaints. Omit it for a call
    /// that was resolved immediately.
    pub answer_by: Option<String>,
    /// An idempotency key of 32 hexadecimal digits. A retry does not create a second support
    /// record.
    pub reference: Option<String>,
}

/// A request to record the reply to a support call or complaint.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AnswerCall {
    /// The reply given to the customer.
    pub text: String,
}

/// A request to make a complaint a dispute against the other party of a payment.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct DisputeCall {
    /// The ID of the disputed payment. Defaults to the one that the customer reported.
    pub payment: Option<String>,
}

/// A staff member's note on a support call or complaint.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = Noted)]
pub struct StaffNote {
    /// When the note was written, in Unix seconds.
    pub at: u64,
    /// The staff member's login.
    pub by: String,
    /// The text of the note.
    pub text: String,
}

/// A support call or complaint.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = CustomerCall)]
pub struct Call {
    /// The ID of the logged support call or complaint.
    pub id: String,
    /// Whether a reply is due.
    pub status: CallStatus,
    /// When the call or complaint was logged, in Unix seconds.
    pub created_at: u64,
    /// The customer's account.
    pub account: String,
    /// The customer's name.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub name: String,
    /// True for a complaint, false for an ordinary support call.
    pub is_complaint: bool,
    /// The customer's question or complaint, as recorded by staff.
    pub said: StaffNote,
    /// The due date for a reply, if one is needed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub answer_by: Option<String>,
    /// The reply given to the customer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub answer: Option<StaffNote>,
    /// The ID of the payment that the complaint is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub payment: Option<String>,
    /// The status of its review, if the complaint is a dispute. The review has the same ID.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dispute: Option<State>,
}

/// Whether a support call or complaint awaits a reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum CallStatus {
    /// A reply is due.
    Open,
    /// The bank has replied.
    Answered,
    /// No reply was needed.
    Closed,
}

/// A list of support calls and complaints.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Calls {
    /// Support calls and complaints awaiting a reply, by due date; then all others, newest first.
    pub calls: Vec<Call>,
}
