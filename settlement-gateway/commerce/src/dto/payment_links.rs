//! Payment links, and the payer's view of links and orders in the hosted checkout.

use hundi_gateway_types::dto::orders::{
    CaptureMethod, OrderDiscount, OrderItem, OrderQuestions, OrderStatus, PaymentMethod,
};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use utoipa::ToSchema;

/// The settings of a payment link. Its orders inherit them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewPaymentLink {
    /// The amount, in minor units. Without it and `items`, the payer chooses.
    pub(crate) amount_minor: Option<u64>,
    /// The least that the payer may choose.
    pub(crate) amount_min_minor: Option<u64>,
    /// The most that the payer may choose.
    pub(crate) amount_max_minor: Option<u64>,
    /// The currency code. Defaults to the account's.
    pub(crate) currency: Option<String>,
    /// The account to pay into. Defaults to the first one in the currency.
    pub(crate) account: Option<String>,
    /// Your own reference, shown on both statements.
    pub(crate) reference: Option<String>,
    /// A description that the payer sees.
    pub(crate) description: Option<String>,
    /// Up to 100 lines that the payer sees.
    #[serde(default)]
    pub(crate) items: Vec<OrderItem>,
    /// An amount off the sum of `items`.
    pub(crate) discount: Option<OrderDiscount>,
    /// Asks the payer for a name or a note.
    pub(crate) questions: Option<OrderQuestions>,
    /// Your own keys and values. The payer never sees them.
    #[serde(default)]
    pub(crate) metadata: BTreeMap<String, String>,
    /// Whether the link takes only one payment. Such a link cannot be paid offline.
    #[serde(default)]
    pub(crate) single_use: bool,
    /// The expiry, in Unix seconds. By default the link never expires.
    pub(crate) expires_at: Option<u64>,
    /// The lifetime in seconds, instead of `expires_at`.
    pub(crate) expires_s: Option<u64>,
    /// Defaults to `automatic`.
    pub(crate) capture_method: Option<CaptureMethod>,
    /// The accepted ways to pay. Defaults to all but `offline`.
    pub(crate) payment_methods: Option<Vec<PaymentMethod>>,
    /// The address to which checkout returns after payment.
    pub(crate) success_url: Option<String>,
    /// The address to which checkout returns without payment.
    pub(crate) cancel_url: Option<String>,
    /// The ID of the till that takes the orders.
    pub(crate) till: Option<String>,
}

/// The status of a payment link. Only single-use links are `processing` or `completed`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum PaymentLinkStatus {
    Active,
    Processing,
    Completed,
    Inactive,
    Expired,
}

/// A payment link.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct PaymentLink {
    /// The link's ID.
    pub(crate) id: String,
    pub(crate) status: PaymentLinkStatus,
    /// The page to share with payers.
    pub(crate) url: String,
    /// The merchant's account.
    pub(crate) account: String,
    /// The currency code.
    pub(crate) currency: String,
    /// The amount, in minor units. Null if the payer chooses.
    pub(crate) amount_minor: Option<u64>,
    /// The least that the payer may choose.
    pub(crate) amount_min_minor: Option<u64>,
    /// The most that the payer may choose.
    pub(crate) amount_max_minor: Option<u64>,
    /// The merchant's own reference.
    pub(crate) reference: Option<String>,
    /// The description that the payer sees.
    pub(crate) description: Option<String>,
    /// The lines of each order.
    pub(crate) items: Vec<OrderItem>,
    /// The amount off the sum of `items`.
    pub(crate) discount: Option<OrderDiscount>,
    /// What each payer is asked.
    pub(crate) questions: Option<OrderQuestions>,
    /// The merchant's keys and values.
    pub(crate) metadata: BTreeMap<String, String>,
    /// Whether the link takes only one payment.
    pub(crate) single_use: bool,
    pub(crate) capture_method: CaptureMethod,
    /// The accepted ways to pay.
    pub(crate) payment_methods: Vec<PaymentMethod>,
    /// The address to which checkout returns after payment.
    pub(crate) success_url: Option<String>,
    /// The address to which checkout returns without payment.
    pub(crate) cancel_url: Option<String>,
    /// The ID of the till that takes the orders.
    pub(crate) till: Option<String>,
    /// The time of creation, in Unix seconds.
    pub(crate) created_at: u64,
    /// The expiry, if any.
    pub(crate) expires_at: Option<u64>,
}

/// A page of payment links, newest first.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct PaymentLinks {
    pub(crate) payment_links: Vec<PaymentLink>,
    /// Pass it as `after` for the next page. Null on the last page.
    pub(crate) next: Option<String>,
}

/// A payer's request for an order from a payment link.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewLinkOrder {
    /// The amount, in minor units. Required if the payer chooses it.
    pub amount_minor: Option<u64>,
}

/// A merchant, as the bank knows them.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct CheckoutMerchant {
    /// The name on the account.
    pub(crate) name: String,
    /// Whether the bank has verified the account as a shop's.
    pub(crate) is_verified: bool,
}

/// The details that checkout shows for both orders and links.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Purchase {
    /// The ID of the order or link.
    pub(crate) id: String,
    /// The bank's name.
    pub(crate) bank: String,
    pub(crate) merchant: CheckoutMerchant,
    /// The currency code.
    pub(crate) currency: String,
    /// The merchant's reference.
    pub(crate) reference: Option<String>,
    /// The merchant's description.
    pub(crate) description: Option<String>,
    /// The order's lines.
    pub(crate) items: Vec<OrderItem>,
    /// The amount off the sum of `items`.
    pub(crate) discount: Option<OrderDiscount>,
    /// What the payer is asked. Send the `answers` with the payment.
    pub(crate) questions: Option<OrderQuestions>,
    /// The gateway's time, in Unix milliseconds.
    pub(crate) now_ms: u64,
    /// Whether the gateway is a sandbox.
    pub(crate) is_sandbox: bool,
}

/// The payer's view of a payment link.
#[derive(Debug, Serialize, ToSchema)]
pub struct CheckoutLink {
    #[serde(flatten)]
    pub(crate) purchase: Purchase,
    pub status: PaymentLinkStatus,
    /// The time of creation, in Unix seconds.
    pub created_at: u64,
    /// The expiry, if any.
    pub expires_at: Option<u64>,
    /// The amount, in minor units. Null if the payer chooses.
    pub amount_minor: Option<u64>,
    /// The least that the payer may choose.
    pub(crate) amount_min_minor: Option<u64>,
    /// The most that the payer may choose.
    pub(crate) amount_max_minor: Option<u64>,
    pub(crate) capture_method: CaptureMethod,
    /// The accepted ways to pay.
    pub(crate) payment_methods: Vec<PaymentMethod>,
}

/// The payer's view of an order. It identifies no payer.
#[derive(Debug, Serialize, ToSchema)]
pub struct Checkout {
    #[serde(flatten)]
    pub(crate) purchase: Purchase,
    pub status: OrderStatus,
    /// The time of creation, in Unix seconds.
    pub created_at: u64,
    /// The total, in minor units.
    pub amount_minor: u64,
    /// The amount that the merchant received, before refunds.
    pub(crate) captured_minor: u64,
    /// The sum of all refunds.
    pub refunded_minor: u64,
    pub(crate) capture_method: CaptureMethod,
    /// The accepted ways to pay.
    pub(crate) payment_methods: Vec<PaymentMethod>,
    /// The way in which it was paid.
    pub payment_method: Option<PaymentMethod>,
    /// The start of the payer's payment ID, by which they recognise their own payment.
    pub(crate) payment_prefix: Option<String>,
    /// The `visit` that the payment was made with, by which a page recognises that its code was paid.
    pub(crate) payment_visit: Option<String>,
    /// Whether the last payment was being processed, and then failed.
    pub(crate) payment_returned: bool,
    /// The ID of the payment link that created the order.
    pub(crate) payment_link: Option<String>,
    /// The end of the time to pay, in Unix seconds.
    pub expires_at: u64,
    /// The time of capture.
    pub paid_at: Option<u64>,
    /// The address to which checkout returns after payment.
    pub(crate) success_url: Option<String>,
    /// The address to which checkout returns without payment.
    pub(crate) cancel_url: Option<String>,
    /// The link that opens the order in a wallet, and the content of its QR code.
    pub(crate) wallet_url: String,
    /// Whether the bank's risk rules use the payer's location.
    pub(crate) asks_place: bool,
}
