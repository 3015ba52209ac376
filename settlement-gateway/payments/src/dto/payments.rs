//! Payment history of an account.

use hundi_api::payment::{self as model, PaymentStatus};
use hundi_gateway_types::dto::bookings::StepLine;
use hundi_gateway_types::dto::mandates::Via;
use hundi_ledger::record::clearing::ClearedPayment;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A page of an account's sent and received payments, newest first.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Payments {
    /// The account ID.
    pub account: String,
    /// The currency code, such as `INR`.
    pub currency: String,
    /// Payments and refunds.
    pub payments: Vec<Payment>,
    /// The cursor for older results, if there may be any. Pass it as `after`.
    pub next: Option<u64>,
}

/// A payment or a refund.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Payment {
    /// The payment ID. Offline payments have an entry ID, for `GET /v1/entries/ID`. Online payments
    /// have a 32-digit reference, for `GET /v1/operations/ID`. Payments from another bank have that
    /// bank's number and the clearing batch number.
    pub id: String,
    /// When the payment reached the bank, in Unix seconds.
    pub created_at: u64,
    /// The same as `created_at`.
    pub at: u64,
    /// The status of this line. That of the whole payment is `payment_status`.
    pub status: PaymentStatus,
    /// The whole payment that this line is a part of.
    #[serde(flatten)]
    #[schema(inline)]
    pub whole: model::Payment,
    /// `out` if the customer is the payer, `in` if the customer is the payee.
    pub direction: String,
    /// `payment` or `refund`.
    pub kind: String,
    /// The amount, in minor units.
    pub amount_minor: u64,
    /// The settlement stage, such as `submitted`, `settled` or `returned`. The values are those of
    /// `GET /v1/entries/ID`.
    pub standing: String,
    /// The counterparty's device, once known.
    pub other: Option<String>,
    /// The counterparty's account, if it is at this bank.
    pub other_account: Option<String>,
    /// The counterparty's name if they have an account here, otherwise the name of their bank.
    pub other_name: Option<String>,
    /// The description of an online payment. Memos of offline payments are encrypted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub memo: Option<String>,
    /// Whether the bank's staff made this transfer.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub by_bank: bool,
    /// Whether this is cash that was taken out or paid in at a village agent, or a refund of that.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_cash: bool,
    /// The ID of the payment request that this payment fulfils, if the payer used the payment code
    /// issued for that request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request: Option<String>,
    /// For a refund, the ID of the original payment.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refund_of: Option<String>,
    /// For a bill split among several payers, or one payer's share of it, the reference of the
    /// escrow hold that collects the shares.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hold: Option<String>,
    /// For a payment still in escrow, when it will be refunded unless released to the payee, in
    /// Unix seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub held_until: Option<u64>,
    /// For a payment held for risk review, or its refund, the status of the review.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub review: Option<hundi_api::customer::PaymentReviewState>,
    /// The number of the voucher batch (sheet), if this payment funds, redeems or refunds vouchers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub voucher: Option<u32>,
    /// For a refund, its ID, the same for both parties.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refund_id: Option<String>,
    /// While the payment authorizes an order: the time at which the money returns to the payer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub capture_before: Option<u64>,
    /// The delegate who made the payment for the owner.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub via: Option<Via>,
    /// The step, if this line reverses or reinstates an external payment, or collects its debt.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub step: Option<StepLine>,
    /// For an offline payment from another bank, its entry, because `id` is that of the clearing.
    #[serde(skip)]
    pub cleared: Option<ClearedPayment>,
}
