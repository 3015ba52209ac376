//! The request to pay a customer or an order online.

use super::{order_payment, pay};
use hundi_api::customer::{Payment, Place};
use hundi_gateway_service::Service;
use hundi_gateway_service::current_customer::Customer;
use hundi_gateway_service::error::Problem;
use hundi_gateway_types::base::id::{OperationId, OrderId};
use hundi_gateway_types::dto::orders::PaymentMethod;
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;

/// A request to pay online.
// Approvals store it as JSON. Older gateways read that as a `Pay`, which has neither `delegation`
// nor `ask_guardian`, so both are cleared first.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Pay)]
pub struct NewPayment {
    /// The paying account. Defaults to the primary one.
    pub from: Option<String>,
    /// The payee: a payment code, phone number, account, alias or contact name.
    #[schema(value_type = String)]
    pub to: Payee,
    /// The amount, in minor units.
    pub amount_minor: u64,
    /// A description that both parties see.
    pub memo: Option<String>,
    /// Hex-encoded records by which the payer's phone returns offline funds to the account first.
    #[serde(default)]
    pub entries: Vec<String>,
    /// The payer's location, for the distance rule.
    pub place: Option<Place>,
    /// Whether the payment may be held for risk review.
    #[serde(default)]
    pub may_wait: bool,
    /// The longest acceptable review, in seconds.
    pub wait_s: Option<u64>,
    /// Pay from the owner's account under this delegation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub delegation: Option<String>,
    /// For a minor: request the guardian's override if the policy refuses the payment.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub ask_guardian: bool,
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
pub enum Payee {
    Text(String),
    Order(OrderPayee),
}

#[derive(Clone, Copy, Serialize, Deserialize)]
pub struct OrderPayee {
    pub order: OrderId,
    pub merchant: [u8; 16],
    pub method: PaymentMethod,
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
