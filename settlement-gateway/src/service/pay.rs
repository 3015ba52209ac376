//! `POST /v1/payments`, and the choice between paying directly, as a delegate or as a minor.

use super::Service;
use super::access::RateClass;
use super::command::change_or_pend;
use super::current_customer::AccessLevel::Authenticated;
use super::current_customer::{Call, Command, Customer};
use super::error::Problem;
use super::idempotency::IdempotencyScope;
use super::input::Body;
use super::mandates::pay::{PaymentOutcome, as_delegate, as_minor};
use super::payments::detail::{self, PaymentDetail};
use super::payments::new_payment::{NewPayment, Payee};
use crate::base::error_code::ErrorCode;
use crate::base::id::OperationId;
use crate::dto::integrations::ApiScope::PayOut;
use hundi_node::api::openapi::{DescribeResponse, Schemas, describe_operation};
use utoipa::openapi::ResponseBuilder;
use utoipa::openapi::content::ContentBuilder;
use utoipa::openapi::path::OperationBuilder;

pub(crate) fn commands() -> Vec<Command> {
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
pub(crate) async fn submit(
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
