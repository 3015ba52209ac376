//! The event feed for API clients and webhooks.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A notification that a resource has changed. It identifies the resource; fetch that for names and
/// amounts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Event {
    /// The position in the feed. Sequence numbers increase but may have gaps.
    pub sequence: u64,
    /// The cursor for resuming after this event. It also serves as a deduplication key.
    pub cursor: String,
    /// The event type, such as `payment.settled`. Clients should ignore unknown types.
    #[serde(rename = "type")]
    pub kind: String,
    /// The ID of the affected resource.
    pub id: String,
    /// The schema version of this event type, currently 1.
    pub version: u8,
    /// When the event occurred, in Unix seconds.
    pub created_at: u64,
    /// The same as `created_at`.
    pub at: u64,
    /// The affected accounts. Customers see only their own.
    pub accounts: Vec<String>,
    /// Whether the event occurred earlier and was re-entered during recovery of lost journal data.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub recovered: bool,
    /// The event's ledger postings. Only included on request, and never for customers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub postings: Vec<Posting>,
    /// The path from which every recipient can `GET` the affected resource. Absent if `id` is empty.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
}

/// A debit or credit to a ledger account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = EventPosting)]
pub struct Posting {
    /// The kind of ledger account, as named in the trial balance.
    pub book: String,
    /// The customer's account ID, if the posting concerns a customer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub account: Option<String>,
    /// The currency code, such as `INR`.
    pub currency: String,
    /// The amount, in minor units. Credits are positive and debits negative.
    pub amount_minor: i64,
}

/// A page of the event feed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Events {
    /// The events, oldest first.
    pub events: Vec<Event>,
    /// The cursor to pass as `after` in the next request.
    pub next: String,
    /// Whether to request the next page immediately, even if this one is empty.
    pub more: bool,
}
