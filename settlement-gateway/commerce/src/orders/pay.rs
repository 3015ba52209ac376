//! The endpoint by which a customer pays a merchant's order.

use super::{find, offline, outline, questions, reload};
use hundi_gateway_payments::mandates::pay::PaymentOutcome;
use hundi_gateway_payments::pay::submit;
use hundi_gateway_payments::payments::new_payment::{NewPayment, OrderPayee, Payee};
use hundi_gateway_service::access::RateClass;
use hundi_gateway_service::command::change_or_pend;
use hundi_gateway_service::current_customer::AccessLevel::Authenticated;
use hundi_gateway_service::current_customer::{Call, Command};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::IdempotencyScope;
use hundi_gateway_service::input::{Body, OptionalBody};
use hundi_gateway_service::posting::order_log::status_error;
use hundi_gateway_types::dto::integrations::ApiScope::PayOut;
use hundi_gateway_types::dto::orders::{OrderResponse, OrderStatus, PayOrder, PaymentMethod};
use hundi_node_runtime::api::openapi::{DescribeResponse, Schemas, describe_operation};
use std::collections::BTreeMap;
use utoipa::openapi::ResponseBuilder;
use utoipa::openapi::content::ContentBuilder;
use utoipa::openapi::path::OperationBuilder;

pub(super) fn command() -> Command {
    let is_pending =
        |it: &OrderResponse| it.status == OrderStatus::Processing || it.approval.is_some();
    change_or_pend(Authenticated, "/v1/orders/{id}/pay", "Pay an order", pay, is_pending)
        .scopes(&[PayOut])
        .rate(RateClass::Payment)
        .optional_body(describe)
        .idempotent(IdempotencyScope::Payment)
        .payment_attempt()
}

fn describe(operation: OperationBuilder, schemas: &mut Schemas) -> OperationBuilder {
    let (kind, schema) = Body::<OrderResponse>::content(schemas);
    let pending = ResponseBuilder::new()
        .description("Not paid yet: held for review, or awaiting approval.")
        .content(kind, ContentBuilder::new().schema(Some(schema)).build());
    describe_operation::<OptionalBody<PayOrder>, Body<OrderResponse>>(operation, schemas)
        .response("202", pending)
}

pub async fn pay(call: Call, body: PayOrder) -> Result<OrderResponse, Problem> {
    let (key, Call { app, by: me, at: id, .. }) = (call.reference_or(None)?, call);
    let order = find(&app, &id).await?;
    offline::watch::refresh(&app, &order).await?;
    questions::store(&app, &me, key, &order, &body).await?;
    let method = body.payment_method.unwrap_or(PaymentMethod::Account);
    let request = NewPayment {
        from: body.from,
        to: Payee::Order(OrderPayee {
            order: order.state.id,
            merchant: order.state.account,
            method,
        }),
        amount_minor: order.state.amount_minor,
        memo: Some(order.memo()),
        entries: body.entries,
        place: body.place,
        may_wait: body.may_wait.unwrap_or(true),
        wait_s: None,
        delegation: body.delegation,
        ask_guardian: body.ask_guardian,
    };
    let outcome = submit(&app, &me, key, request).await?;
    let order = reload(&app, order.state.id).await?;
    let (payment, approval) = match outcome {
        PaymentOutcome::Paid(_) if order.state.live_payment().is_none() => {
            return Err(status_error(order.status(), "your money was returned"));
        }
        PaymentOutcome::Paid(paid) => (Some(paid.line.id), None),
        PaymentOutcome::Pending { approval } => (None, Some(approval)),
    };
    Ok(OrderResponse {
        payment_id: payment.clone(),
        payment,
        approval,
        metadata: BTreeMap::new(),
        till: None,
        offline_payments: Vec::new(),
        surplus_minor: 0,
        last_payment_error: None,
        ..outline(&app, &order)
    })
}
