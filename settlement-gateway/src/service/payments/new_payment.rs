//! The request to pay a customer or an order online.

use super::{order_payment, pay};
use crate::base::id::{OperationId, OrderId};
use crate::dto::orders::PaymentMethod;
use crate::service::Service;
use crate::service::current_customer::Customer;
use crate::service::error::Problem;
use hundi_api::customer::{Payment, Place};
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;

/// A request to pay online.
// Approvals store it as JSON. Older gateways read that as a `Pay`, which has neither `delegation`
// nor `ask_guardian`, so both are cleared first.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Pay)]
pub(crate) struct NewPayment {
    /// The paying account. Defaults to the primary one.
    pub(crate) from: Option<String>,
    /// The payee: a payment code, phone number, account, alias or contact name.
    #[schema(value_type = String)]
    pub(crate) to: Payee,
    /// The amount, in minor units.
    pub(crate) amount_minor: u64,
    /// A description that both parties see.
    pub(crate) memo: Option<String>,
    /// Hex-encoded records by which the payer's phone returns offline funds to the account first.
    #[serde(default)]
    pub(crate) entries: Vec<String>,
    /// The payer's location, for the distance rule.
    pub(crate) place: Option<Place>,
    /// Whether the payment may be held for risk review.
    #[serde(default)]
    pub(crate) may_wait: bool,
    /// The longest acceptable review, in seconds.
    pub(crate) wait_s: Option<u64>,
    /// Pay from the owner's account under this delegation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) delegation: Option<String>,
    /// For a minor: request the guardian's override if the policy refuses the payment.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) ask_guardian: bool,
}

impl NewPayment {
    /// Makes the payment as `me`, at most once per idempotency `key`.
    pub(crate) async fn pay(
        &self,
        app: &Service,
        me: &Customer,
        key: OperationId,
    ) -> Result<Payment, Problem> {
        match &self.to {
            Payee::Order(order) => Box::pin(order_payment::pay(app, me, key, *order, self)).await,
            Payee::Text(to) => pay::pay(app, me, key, to, self).await,
        }
    }
}

/// Whom a payment pays. Stored approvals hold it as a string.
#[derive(Clone, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub(crate) enum Payee {
    Text(String),
    Order(OrderPayee),
}

#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) struct OrderPayee {
    pub(crate) order: OrderId,
    pub(crate) merchant: [u8; 16],
    pub(crate) method: PaymentMethod,
}

impl From<String> for Payee {
    fn from(text: String) -> Self {
        let order = text.strip_prefix("order:").and_then(|it| serde_json::from_str(it).ok());
        order.map_or(Self::Text(text), Self::Order)
    }
}

impl From<Payee> for String {
    fn from(payee: Payee) -> Self {
        match payee {
            Payee::Text(text) => text,
            Payee::Order(order) => format!("order:{}", json!(order)),
        }
    }
}
