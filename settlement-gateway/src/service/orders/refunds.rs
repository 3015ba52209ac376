//! Order refund endpoints. Refunding an order refunds the payment captured for it.

use super::{find_own, offline};
use crate::base::payment_id::PaymentId;
use crate::dto::integrations::ApiScope;
use crate::dto::orders::{NewOrderRefund, OrderStatus};
use crate::dto::refunds::{NewRefund, Refund, Refunds};
use crate::service::access::RateClass;
use crate::service::command::{change, read};
use crate::service::current_customer::AccessLevel::Authenticated;
use crate::service::current_customer::{Call, Command};
use crate::service::error::Problem;
use crate::service::idempotency::IdempotencyScope;
use crate::service::input::{Body, OptionalBody};
use crate::service::payments::refunds;
use crate::service::posting::order_log::status_error;
use hundi_node::api::openapi::describe_operation;

pub(super) fn commands() -> Vec<Command> {
    vec![
        change(Authenticated, "/v1/orders/{id}/refunds", "Refund an order", create)
            .scopes(&[ApiScope::Refund])
            .rate(RateClass::Merchant)
            .optional_body(describe_operation::<OptionalBody<NewOrderRefund>, Body<Refund>>)
            .idempotent(IdempotencyScope::Refund)
            .payment_attempt(),
        read("/v1/orders/{id}/refunds", "List an order's refunds", list)
            .scopes(&[ApiScope::Read])
            .rate(RateClass::Merchant),
    ]
}

async fn create(call: Call, body: NewOrderRefund) -> Result<Refund, Problem> {
    let NewOrderRefund { amount_minor, reason, metadata, entries } = body;
    let body = NewRefund { amount_minor, reason, metadata, entries };
    let (key, Call { app, by: me, at: id, .. }) = (call.reference_or(None)?, call);
    let state = find_own(&app, &me, &id).await?.state;
    if state.status != OrderStatus::Paid {
        let advice = if state.is_pending() {
            "cancel it to return the money"
        } else {
            "there is nothing to refund"
        };
        return Err(status_error(state.status, advice));
    }
    let Some(pot) = state.escrow() else {
        return offline::refunds::create(&app, &me, key, state.id, body).await;
    };
    refunds::create(&app, &me, key, PaymentId(pot.sum()), body, Some(state.id)).await
}

async fn list(Call { app, by: me, at: id, .. }: Call) -> Result<Refunds, Problem> {
    let order = find_own(&app, &me, &id).await?;
    let state = &order.state;
    let refunds = match state.escrow().filter(|_| state.status == OrderStatus::Paid) {
        Some(pot) => refunds::of_payment(&app, &me, PaymentId(pot.sum())).await?,
        None => offline::refunds::list(&app, &me, &order).await?,
    };
    Ok(Refunds { refunds, next: None })
}
