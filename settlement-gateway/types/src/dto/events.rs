//! The event feed for API clients and webhooks.

use super::extended::Extended;
use serde::{Deserialize, Serialize, Serializer};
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
    pub at: u64,
    /// The affected accounts. Customers see only their own.
    pub accounts: Vec<String>,
    /// Whether the event occurred earlier and was re-entered during recovery of lost journal data.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub recovered: bool,
    /// The event's ledger postings. Only included on request, and never for customers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub postings: Vec<Posting>,
}

/// An event with the URL of its resource, as sent to clients. The URL is computed rather than
/// stored, so old events have it too.
pub(crate) type LinkedEvent = Extended<Event, Link>;

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Link {
    /// The path from which every recipient can `GET` the affected resource. Absent if `id` is empty.
    #[serde(skip_serializing_if = "Option::is_none")]
    url: Option<String>,
    /// When the event occurred, in Unix seconds.
    created_at: u64,
}

impl Event {
    /// Returns a serialisable view of the event that adds the affected resource's `url`.
    pub fn linked(&self) -> impl Serialize {
        Extended { base: self, extra: Link { url: self.url(), created_at: self.at } }
    }

    fn url(&self) -> Option<String> {
        let Self { id, sequence, .. } = self;
        let resource = match self.kind.split_once('.').filter(|_| !id.is_empty())? {
            ("voucher", "again") => "redemption",
            ("share" | "rule" | "voucher", _) => "payment",
            ("limit" | "review", _) => "device",
            ("external_payment", _) => "external-payment",
            ("interbank_settlement", _) => "interbank-settlement",
            // No API key may read keys.
            ("key", _) => return None,
            ("digest", _) => "family/digest",
            ("clearing" | "books", _) if id.len() != 32 => {
                return Some(format!("/v1/transactions/{id}?sequence={sequence}"));
            }
            ("cash" | "clearing" | "books", _) => "transaction",
            (resource, _) => resource,
        };
        Some(format!("/v1/{resource}s/{id}"))
    }
}

fn serialize_linked<S: Serializer>(events: &[Event], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(events.iter().map(Event::linked))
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
    #[serde(serialize_with = "serialize_linked")]
    #[schema(value_type = Vec<LinkedEvent>)]
    pub events: Vec<Event>,
    /// The cursor to pass as `after` in the next request.
    pub next: String,
    /// Whether to request the next page immediately, even if this one is empty.
    pub more: bool,
}
