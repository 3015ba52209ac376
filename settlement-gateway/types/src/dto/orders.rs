//! Orders: a merchant's request for one payment, which any customer can pay.

use super::mandates::ApprovalResponse;
use super::offline_orders::OfflinePayment;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_api::customer::Place;
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize};
use std::collections::BTreeMap;
use utoipa::{IntoParams, ToSchema};

// The enums in this file are stored in the journal: only append variants.

/// The status of an order. `processing` means that a payment is under review or awaits settlement.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[derive(BorshSerialize, BorshDeserialize)]
pub enum OrderStatus {
    Open,
    Processing,
    Authorized,
    Paid,
    PartiallyRefunded,
    Refunded,
    Cancelled,
    Expired,
}

/// With `manual`, paying only authorizes the amount, and the merchant captures it later.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[derive(BorshSerialize, BorshDeserialize)]
pub enum CaptureMethod {
    #[default]
    Automatic,
    Manual,
}

/// A way to pay: the wallet on the same phone, a QR code, an account login, or offline.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[derive(BorshSerialize, BorshDeserialize)]
pub enum PaymentMethod {
    Wallet,
    Qr,
    Account,
    Offline,
}

/// The reason why an attempt to pay failed. It does not reveal the payer's limits or policies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
#[derive(BorshSerialize, BorshDeserialize)]
#[schema(as = OrderFailure)]
pub enum Failure {
    Funds,
    Refused,
    Declined,
    Withdrawn,
    ReviewExpired,
    OfflineRejected,
}

/// A line of an order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct OrderItem {
    /// The name that the payer sees.
    pub name: String,
    /// The number of units. Defaults to 1.
    #[serde(default = "one")]
    pub quantity: u32,
    /// The price of one unit, in minor units.
    pub amount_minor: u64,
}

fn one() -> u32 {
    1
}

/// An amount that is taken off the sum of an order's items.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct OrderDiscount {
    /// The name that the payer sees, such as a coupon code.
    pub name: Option<String>,
    /// The amount taken off, in minor units.
    pub amount_minor: u64,
}

/// What the payer is asked before paying.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct OrderQuestions {
    /// Asks for a name: one line of up to 255 characters.
    pub name: Option<OrderQuestion>,
    /// Asks for a note of up to 1,000 characters.
    pub note: Option<OrderQuestion>,
}

/// A field that the payer fills in.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct OrderQuestion {
    /// The field's label, such as `Student's name`. Defaults to one in the payer's language.
    pub label: Option<String>,
    /// Whether a payment without an answer is refused.
    #[serde(default)]
    pub required: bool,
}

/// A payer's answers to an order's `questions`. The bank does not verify them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct OrderAnswers {
    /// The name that the payer typed.
    pub name: Option<String>,
    /// The note that the payer typed.
    pub note: Option<String>,
}

/// The customer who pays an order, as the bank knows them.
#[derive(Debug, Serialize, ToSchema)]
pub struct OrderPayer {
    /// The name on the paying account. Null for an offline payer who does not show their name.
    pub name: Option<String>,
    /// The delegate who paid from that account, if any.
    pub delegate_name: Option<String>,
    /// The paying account. Null for an offline payment, and during a review.
    pub account: Option<String>,
}

/// A request to create an order.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewOrder {
    /// The total, in minor units. With `items` it is optional, and must equal their sum minus any
    /// `discount`.
    pub amount_minor: Option<u64>,
    /// The currency code. Defaults to the account's.
    pub currency: Option<String>,
    /// The account to pay into. Defaults to the first one in the currency.
    pub account: Option<String>,
    /// Your own order number, shown on both statements. It need not be unique.
    pub reference: Option<String>,
    /// A description that the payer sees.
    pub description: Option<String>,
    /// Up to 100 lines that the payer sees.
    #[serde(default)]
    pub items: Vec<OrderItem>,
    /// An amount off the sum of `items`.
    pub discount: Option<OrderDiscount>,
    /// Asks the payer for a name or a note.
    pub questions: Option<OrderQuestions>,
    /// Your own keys and values. The payer never sees them.
    #[serde(default)]
    pub metadata: BTreeMap<String, String>,
    /// The end of the time to pay, in Unix seconds, at most 30 days ahead.
    pub expires_at: Option<u64>,
    /// The time to pay in seconds, instead of `expires_at`. Defaults to one hour.
    pub expires_s: Option<u64>,
    /// Defaults to `automatic`.
    pub capture_method: Option<CaptureMethod>,
    /// The accepted ways to pay. Defaults to all but `offline`, which needs automatic capture.
    pub payment_methods: Option<Vec<PaymentMethod>>,
    /// The address to which checkout returns after payment.
    pub success_url: Option<String>,
    /// The address to which checkout returns without payment.
    pub cancel_url: Option<String>,
    /// The ID of the till that takes the order.
    pub till: Option<String>,
}

/// An order.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Order)]
pub struct OrderResponse {
    /// The order's ID. Anybody who knows it can see the checkout page and pay.
    pub id: String,
    pub status: OrderStatus,
    /// The merchant's account.
    pub account: String,
    /// The currency code.
    pub currency: String,
    /// The total, in minor units.
    pub amount_minor: u64,
    /// The amount that the merchant received, before refunds.
    pub captured_minor: u64,
    /// The sum of all refunds.
    pub refunded_minor: u64,
    /// The merchant's own order number.
    pub reference: Option<String>,
    /// The description that the payer sees.
    pub description: Option<String>,
    /// The order's lines.
    pub items: Vec<OrderItem>,
    /// The amount that was taken off the sum of `items`.
    pub discount: Option<OrderDiscount>,
    /// What the payer is asked.
    pub questions: Option<OrderQuestions>,
    /// What the payer answered. Only the merchant sees it.
    pub answers: Option<OrderAnswers>,
    /// Who made the order's current payment. Only the merchant sees it.
    pub payer: Option<OrderPayer>,
    /// The merchant's keys and values. Empty for the payer.
    pub metadata: BTreeMap<String, String>,
    pub capture_method: CaptureMethod,
    /// The accepted ways to pay.
    pub payment_methods: Vec<PaymentMethod>,
    /// The way in which it was paid.
    pub payment_method: Option<PaymentMethod>,
    /// The payment's ID on the caller's statement. The merchant has one after capture.
    pub payment: Option<String>,
    /// The payment's ID, the same for payer and merchant. The merchant has none during a risk review.
    pub payment_id: Option<String>,
    /// The offline payments that name this order, whether or not they pay it. Empty for the payer.
    pub offline_payments: Vec<OfflinePayment>,
    /// Money from offline payments that is in the merchant's account, but does not pay the order.
    pub surplus_minor: u64,
    /// The last failed attempt, until another succeeds.
    pub last_payment_error: Option<PaymentError>,
    /// The ID of the payment link that created the order.
    pub payment_link: Option<String>,
    /// The ID of the till that took the order.
    pub till: Option<String>,
    /// The page to send the payer to.
    pub checkout_url: String,
    /// The address to which checkout returns after payment.
    pub success_url: Option<String>,
    /// The address to which checkout returns without payment.
    pub cancel_url: Option<String>,
    /// The time of creation, in Unix seconds.
    pub created_at: u64,
    /// The end of the time to pay.
    pub expires_at: u64,
    /// The time of capture.
    pub paid_at: Option<u64>,
    /// While authorized: the time at which the money returns to the payer.
    pub capture_before: Option<u64>,
    /// Only for a delegate or minor who pays: the approval that the payment waits for.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub approval: Option<Box<ApprovalResponse>>,
}

/// A failed attempt to pay an order.
#[derive(Debug, Serialize, ToSchema)]
pub struct PaymentError {
    pub code: Failure,
    /// An explanation in English.
    pub message: &'static str,
}

/// A page of orders, newest first.
#[derive(Debug, Serialize, ToSchema)]
pub struct Orders {
    pub orders: Vec<OrderResponse>,
    /// Pass it as `after` for the next page. Null on the last page.
    pub next: Option<String>,
}

/// Filters and pagination for orders.
#[derive(Clone, Debug, Default, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
pub struct OrderFilter {
    /// Only orders with this status.
    #[param(inline)]
    pub status: Option<OrderStatus>,
    /// Only orders with exactly this reference.
    pub reference: Option<String>,
    /// Only orders of this till.
    pub till: Option<String>,
    /// Only orders of this payment link.
    pub payment_link: Option<String>,
    /// Only orders of this account.
    pub account: Option<String>,
    /// Only orders created at or after this time, in Unix seconds.
    #[serde(alias = "created_from", default, deserialize_with = "unix_seconds")]
    pub from: Option<u64>,
    /// Only orders created at or before this time.
    #[serde(alias = "created_to", default, deserialize_with = "unix_seconds")]
    pub to: Option<u64>,
    /// The `next` value of the previous page.
    pub after: Option<String>,
    /// The page size, from 1 to 100. Defaults to 20.
    pub limit: Option<usize>,
}

/// Parses a time filter in Unix seconds. Rejects values in milliseconds, which would silently match
/// everything or nothing.
fn unix_seconds<'de, D: Deserializer<'de>>(input: D) -> Result<Option<u64>, D::Error> {
    const SECONDS_MAX: u64 = 99_999_999_999;
    match <String as Deserialize>::deserialize(input)?.parse::<u64>() {
        Ok(seconds @ ..=SECONDS_MAX) => Ok(Some(seconds)),
        Ok(_) => Err(Error::custom("expected Unix seconds, not milliseconds: divide by 1000")),
        Err(_) => {
            Err(Error::custom("expected Unix seconds, such as 1798416000 for 2026-12-28 UTC"))
        }
    }
}

/// Parses an optional amount, but rejects an explicit null: JavaScript serialises NaN as null,
/// which must not mean "the full amount".
fn non_null_amount<'de, D: Deserializer<'de>>(input: D) -> Result<Option<u64>, D::Error> {
    let detail = "`amount_minor` cannot be null: send an integer, or omit it for the full amount";
    <Option<u64> as Deserialize>::deserialize(input)?.map(Some).ok_or_else(|| Error::custom(detail))
}

/// A request to refund all or part of an order.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewOrderRefund {
    /// The amount, in minor units. Defaults to everything not yet refunded.
    #[serde(default, deserialize_with = "non_null_amount")]
    #[schema(nullable = false)]
    pub amount_minor: Option<u64>,
    /// A text that both parties see, such as `requested_by_customer`.
    pub reason: Option<String>,
    /// Up to 20 keys and values, which the payer never sees.
    #[serde(default)]
    pub metadata: BTreeMap<String, String>,
    /// Hex-encoded records by which the payee's phone returns offline funds to the account first.
    #[serde(default)]
    pub entries: Vec<String>,
}

/// A request to capture an authorized order.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CaptureOrder {
    /// The amount to take, in minor units. Defaults to all. The rest returns to the payer.
    #[serde(default, deserialize_with = "non_null_amount")]
    #[schema(nullable = false)]
    pub amount_minor: Option<u64>,
}

/// A request to pay an order.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PayOrder {
    /// The paying account. Defaults to the first one in the order's currency.
    pub from: Option<String>,
    /// The way in which the payer reached the order. Defaults to `account`.
    pub payment_method: Option<PaymentMethod>,
    /// Hex-encoded records by which the payer's phone returns offline funds to the account first.
    #[serde(default)]
    pub entries: Vec<String>,
    /// The payer's location, for the distance rule.
    pub place: Option<Place>,
    /// Whether the payment may be held for risk review. Defaults to true.
    pub may_wait: Option<bool>,
    /// Pay from the owner's account under this delegation.
    pub delegation: Option<String>,
    /// For a minor: request the guardian's override if the policy refuses the payment.
    #[serde(default)]
    pub ask_guardian: bool,
    /// The answers to the order's `questions`.
    pub answers: Option<OrderAnswers>,
    /// The `visit` in the scanned code, by which the checkout page that showed it recognises the
    /// payment.
    pub visit: Option<String>,
}
