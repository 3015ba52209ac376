//! Order refund endpoints. Refunding an order refunds the payment captured for it.

use super::{find_own, offline};
use hundi_gateway_payments::payments::detail::{self, PaymentDetail};
use hundi_gateway_payments::payments::refunds;
use hundi_gateway_service::Service;
use hundi_gateway_service::access::RateClass;
use hundi_gateway_service::command::{NoParams, change, find_page};
use hundi_gateway_service::current_customer::AccessLevel::Authenticated;
use hundi_gateway_service::current_customer::{Call, Command, Customer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::IdempotencyScope;
use hundi_gateway_service::input::{Body, OptionalBody};
use hundi_gateway_service::paging::Page;
use hundi_gateway_service::posting::order_log::status_error;
use hundi_gateway_service::safety::projection;
use hundi_gateway_storage::db::orders::{self, Source, State};
use hundi_gateway_types::base::id::OrderId;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::integrations::ApiScope;
use hundi_gateway_types::dto::orders::{NewOrderRefund, OrderStatus};
use hundi_gateway_types::dto::refunds::{NewRefund, Refund, Refunds};
use hundi_journal::account::CustomerId;
use hundi_ledger::id::Hash;
use hundi_node_runtime::api::openapi::describe_operation;

pub(super) fn commands() -> Vec<Command> {
    vec![
        change(Authenticated, "/v1/orders/{id}/refunds", "Refund an order", create)
            .scopes(&[ApiScope::Refund])
            .rate(RateClass::Merchant)
            .optional_body(describe_operation::<OptionalBody<NewOrderRefund>, Body<Refund>>)
            .idempotent(IdempotencyScope::Refund)
            .payment_attempt(),
        find_page("/v1/orders/{id}/refunds", "List an order's refunds", list)
            .scopes(&[ApiScope::Read])
            .rate(RateClass::Merchant),
    ]
}

/// Refunds an offline payment through the order that it paid, and any other payment directly.
pub async fn refund_payment(call: Call, body: NewRefund) -> Result<PaymentDetail, Problem> {
    let Some(order) = paid_offline_by(&call.app, &call.by, &call.at).await? else {
        return refunds::refund_payment(call, body).await;
    };
    let (key, Call { app, by: me, at: id, .. }) = (call.reference_or(None)?, call);
    let refund = offline::refunds::create(&app, Some(&me), key, order, body).await?;
    let mut paid = detail::find(&app, Some(&me), &id).await?;
    paid.line.refund = Some(refund.id);
    paid.refund_id = Some(refund.refund_id);
    Ok(paid)
}

/// Finds the merchant's order that the offline payment `id` has paid.
async fn paid_offline_by(
    app: &Service,
    me: &Customer,
    id: &str,
) -> Result<Option<OrderId>, Problem> {
    let Ok(Hash(entry)) = id.parse::<Hash>() else { return Ok(None) };
    projection::catch_up(app).await?;
    let order = app.with_db(move |db| orders::for_payment(db, &entry)).await?;
    let is_refundable = |state: &State| {
        state.status == OrderStatus::Paid
            && state.payment.is_some_and(|it| it.source == Source::Offline { entry })
            && me.all_accounts().contains(&CustomerId(state.account))
    };
    Ok(order.map(|it| it.state).filter(is_refundable).map(|it| it.id))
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
        return offline::refunds::create(&app, Some(&me), key, state.id, body).await;
    };
    refunds::create(&app, Some(&me), key, PaymentId(pot.sum()), body, Some(state.id)).await
}

async fn list(
    Call { app, by: me, at: id, .. }: Call,
    _: NoParams,
    page: Page,
) -> Result<Refunds, Problem> {
    let order = find_own(&app, &me, &id).await?;
    let state = &order.state;
    let mut refunds = match state.escrow().filter(|_| state.status == OrderStatus::Paid) {
        Some(pot) => refunds::of_payment(&app, &me, PaymentId(pot.sum())).await?,
        None => offline::refunds::list(&app, &me, &order).await?,
    };
    let next = page.cut(&mut refunds, |it| it.id.clone())?;
    Ok(Refunds { refunds, next })
}
