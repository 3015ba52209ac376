//! Refund requests and responses, and the status type shared by payments and refunds.

pub use hundi_api::payment::PaymentStatus;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use utoipa::ToSchema;

/// A merchant's own keys and values, which the payer never sees.
pub type Metadata = BTreeMap<String, String>;

/// A request to refund all or part of a payment.
#[derive(Clone, Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = GiveBack)]
pub struct NewRefund {
    /// The amount, in minor units. Defaults to everything not yet refunded.
    pub amount_minor: Option<u64>,
    /// A text that both parties see, such as `requested_by_customer`.
    pub reason: Option<String>,
    /// Up to 20 keys and values, which the payer never sees.
    #[serde(default)]
    #[schema(value_type = BTreeMap<String, String>)]
    pub metadata: Metadata,
    /// Hex-encoded records by which the payee's phone returns offline funds to the account first.
    #[serde(default)]
    pub entries: Vec<String>,
}

/// Money returned to a payer.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Refund {
    pub id: String,
    pub status: PaymentStatus,
    /// Whether this is held money that returned without reaching the payee, as after a cancellation
    /// or a partial capture.
    pub is_release: bool,
    /// The refund's ID, the same for both parties.
    pub refund_id: String,
    /// The ID of the refunded payment on the statement that `id` is from.
    pub refund_of: Option<String>,
    /// The ID of the refunded payment, the same for both parties.
    pub payment_id: Option<String>,
    /// The ID of the refunded order, if any.
    pub order: Option<String>,
    /// The amount, in minor units.
    pub amount_minor: u64,
    /// The currency code, such as `INR`.
    pub currency: String,
    pub reason: Option<String>,
    /// Empty for everyone but the customer who made the refund.
    #[schema(value_type = BTreeMap<String, String>)]
    pub metadata: Metadata,
    /// The creation time, in Unix seconds.
    pub created_at: u64,
}

/// A page of refunds, newest first.
#[derive(Debug, Serialize, ToSchema)]
pub struct Refunds {
    pub refunds: Vec<Refund>,
    /// The cursor to pass as `after`, even if this page is empty. Null on the last page.
    pub next: Option<String>,
}
