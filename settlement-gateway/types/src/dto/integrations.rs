//! API keys and webhooks.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A scope of an API key.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    ToSchema,
    clap::ValueEnum,
)]
#[serde(rename_all = "snake_case")]
#[value(rename_all = "snake_case")]
#[schema(as = Right)]
pub enum ApiScope {
    /// Read accounts, payments and events.
    Read,
    /// Lets a customer's API key request payments, and the bank's own key deposit money.
    TakePayments,
    /// Lets a customer's API key refund received payments. Lets the bank's own key correct cash
    /// transactions, if it also has `take_payments` and `pay_out`.
    Refund,
    /// Lets a customer's API key make payments, and the bank's own key withdraw and transfer money.
    PayOut,
    /// Lets an API key that also has `read` manage webhooks. The bank's own key can also manage
    /// accounts and, if it has `take_payments` and `pay_out`, logins and limits.
    Manage,
}

/// A request to create an API key.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AddKey {
    /// The name of the API client that will use the key.
    pub name: String,
    /// The key's scopes. At least one is required.
    pub rights: Vec<ApiScope>,
    /// The key's lifetime, in seconds. Defaults to one year; at most five years.
    pub expires_s: Option<u64>,
    /// Limits a customer's key to these accounts, by ID or number. The first is its default.
    pub accounts: Option<Vec<String>>,
    /// Lets a customer's key refund orders, but no other payments.
    #[serde(default)]
    pub refund_orders_only: bool,
}

/// A request to rotate an API key's secret and restart its original lifetime.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RotateKey {
    /// The time for which the old secret stays valid, in seconds. Defaults to one day; at most 30
    /// days.
    pub overlap_s: Option<u64>,
}

/// An API key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = ProgramKey)]
pub struct Key {
    /// The key ID.
    pub id: String,
    /// Whether the key works.
    pub status: KeyStatus,
    /// When the key was created, in Unix seconds. Null if that was not recorded.
    pub created_at: Option<u64>,
    /// The name of the API client that uses the key.
    pub name: String,
    /// The customer who owns the key, identified by the ID of their first account. Absent for the
    /// bank's own keys.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub account: Option<String>,
    /// The key's scopes.
    pub rights: Vec<ApiScope>,
    /// When the current secret was created, in Unix seconds.
    pub made: u64,
    /// When the key expires, in Unix seconds.
    pub expires_at: u64,
    /// The same as `expires_at`.
    pub ends: u64,
    /// When the previous secret expires after a rotation, in Unix seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub old_ends: Option<u64>,
    /// When the key was last used, in Unix seconds, accurate to the minute.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub used: Option<u64>,
    /// The secret to send as a bearer token. It is returned only once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret: Option<String>,
    /// The IDs of the only accounts that the key can use. Absent if it can use all of its owner's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accounts: Option<Vec<String>>,
    /// Whether the key can refund orders, but no other payments.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub refund_orders_only: bool,
}

/// Whether an API key works.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum KeyStatus {
    /// The key is accepted.
    Active,
    /// The key has expired.
    Expired,
    /// This request revoked the key.
    Revoked,
}

/// A list of API keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = ProgramKeys)]
pub struct Keys {
    /// The keys, oldest first.
    pub keys: Vec<Key>,
}

/// A request to create a webhook.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AddWebhook {
    /// The `https://` URL to which events are posted.
    pub url: String,
    /// The account whose events are delivered. Defaults to a customer's first account, or to all
    /// accounts for the bank's own webhooks.
    pub account: Option<String>,
    /// The event types to deliver, such as `payment.settled`, or a prefix such as `payment`.
    /// Defaults to all types.
    #[serde(default)]
    pub types: Vec<String>,
}

/// A request to resume a webhook's deliveries immediately, even if it was suspended after repeated
/// failures.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Replay {
    /// The event feed cursor after which to resend events. By default, delivery continues with the
    /// first undelivered event.
    pub after: Option<String>,
}

/// A webhook subscription.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Webhook {
    /// The webhook ID.
    pub id: String,
    /// Whether events are being delivered.
    pub status: WebhookStatus,
    /// The URL to which events are posted.
    pub url: String,
    /// The account whose events are delivered. Absent for all accounts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub account: Option<String>,
    /// The event types delivered. Empty for all types.
    pub types: Vec<String>,
    /// When the webhook was created, in Unix seconds.
    pub created_at: u64,
    /// The same as `created_at`.
    pub made: u64,
    /// The cursor up to which all events have been delivered.
    pub after: String,
    /// The failure details, while deliveries are failing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failing: Option<WebhookFailure>,
    /// The secret that signs deliveries. It is returned only on creation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret: Option<String>,
}

/// Whether a webhook's events are being delivered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum WebhookStatus {
    /// The last delivery succeeded.
    Active,
    /// Deliveries fail, and are retried.
    Failing,
    /// Deliveries have stopped until a replay.
    Parked,
    /// This request removed the webhook.
    Removed,
}

/// An ongoing webhook delivery failure.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = Failing)]
pub struct WebhookFailure {
    /// When deliveries began to fail, in Unix seconds.
    pub since: u64,
    /// The number of failed attempts.
    pub tries: u32,
    /// The most recent error.
    pub problem: String,
    /// The time of the next retry, in Unix seconds. Absent once the webhook is suspended and needs
    /// a replay request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_try: Option<u64>,
}

/// A list of webhooks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Webhooks {
    /// The webhooks, oldest first.
    pub webhooks: Vec<Webhook>,
}
