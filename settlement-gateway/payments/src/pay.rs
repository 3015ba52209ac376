//! `POST /v1/payments`, and the choice between paying directly, as a delegate or as a minor.

use crate::mandates::pay::{PaymentOutcome, as_delegate, as_minor};
use crate::payments::detail::{self, PaymentDetail};
use crate::payments::new_payment::{NewPayment, Payee};
use hundi_gateway_service::Service;
use hundi_gateway_service::access::RateClass;
use hundi_gateway_service::command::change_or_pend;
use hundi_gateway_service::current_customer::AccessLevel::Authenticated;
use hundi_gateway_service::current_customer::{Call, Command, Customer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::IdempotencyScope;
use hundi_gateway_service::input::Body;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::OperationId;
use hundi_gateway_types::dto::integrations::ApiScope::PayOut;
use hundi_node_runtime::api::openapi::{DescribeResponse, Schemas, describe_operation};
use utoipa::openapi::ResponseBuilder;
use utoipa::openapi::content::ContentBuilder;
use utoipa::openapi::path::OperationBuilder;

pub fn commands() -> Vec<Command> {
    vec![
        change_or_pend(
            Authenticated,
            "/v1/payments",
            "Make a payment",
            create,
            PaymentOutcome::is_pending,
        )
        .scopes(&[PayOut])
        .rate(RateClass::Payment)
        .idempotent(IdempotencyScope::Payment)
        .payment_attempt()
        .described_by(describe_create),
    ]
}

/// Describes the payment endpoint for OpenAPI. The 200 response must stay the plain payment schema,
/// because generated clients depend on it.
fn describe_create(operation: OperationBuilder, schemas: &mut Schemas) -> OperationBuilder {
    let (kind, schema) = Body::<PaymentOutcome>::content(schemas);
    let pending = ResponseBuilder::new()
        .description(
            "Held for review or, only with `delegation` or `ask_guardian`, awaiting approval.",
        )
        .content(kind, ContentBuilder::new().schema(Some(schema)).build());
    describe_operation::<Body<NewPayment>, Body<PaymentDetail>>(operation, schemas)
        .response("202", pending)
}

async fn create(call: Call, body: NewPayment) -> Result<PaymentOutcome, Problem> {
    let (key, Call { app, by: me, .. }) = (call.reference_or(None)?, call);
    if matches!(body.to, Payee::Order(_)) {
        return Err(Problem::input("pay an order with POST /v1/orders/{id}/pay")
            .with_code(ErrorCode::NoPayee));
    }
    submit(&app, &me, key, body).await
}

/// Pays a payee or an order, under the delegation or the caller's guardianship if there is one.
pub async fn submit(
    app: &Service,
    me: &Customer,
    key: OperationId,
    mut body: NewPayment,
) -> Result<PaymentOutcome, Problem> {
    // Boxed, so that ordinary payments do not carry these large futures.
    match (body.delegation.take(), me.restrictions.guardianship) {
        (Some(id), _) => Box::pin(as_delegate(app, me, &id, (key, body))).await,
        (None, Some(id)) => Box::pin(as_minor(app, me, id, (key, body))).await,
        (None, None) => {
            Ok(PaymentOutcome::Paid(detail::of_new(body.pay(app, me, key).await?).into()))
        }
    }
}
