//! Customer API routes that exist only in the sandbox. They need no token, because the sandbox's
//! passwords are public.

use crate::http::public::{PublicListener, PublicState};
use axum::Json;
use axum::extract::{Path, State};
use hundi_gateway_operations::dto::sandbox::{SandboxKey, TestOutcome, TestPayers, TestPayment};
use hundi_gateway_operations::system::sandbox;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::input::Body;
use hundi_gateway_types::dto::orders::OrderResponse;
use hundi_gateway_types::dto::risk::State::{Cleared, Confirmed};
use hundi_node::api::openapi::Routes;
use std::sync::Arc;

type OrderResult = Result<Json<OrderResponse>, Problem>;

pub(super) fn routes() -> Routes<Arc<PublicListener>> {
    Routes::open()
        .tag("Sandbox")
        .post("/v1/sandbox/key", "Get the demo shop's API key", key)
        .get("/v1/sandbox/payers", "List test payers", payers)
        .post("/v1/sandbox/orders/{id}/pay", "Pay an order as a test payer", pay)
        .post("/v1/sandbox/orders/{id}/deliver", "Deliver a test payer's offline payment", deliver)
        .post("/v1/sandbox/orders/{id}/release", "Release a payment under review", release)
        .post("/v1/sandbox/orders/{id}/decline", "Decline a payment under review", decline)
}

async fn key(State(public): PublicState) -> Result<Json<SandboxKey>, Problem> {
    Ok(Json(SandboxKey { api_key: sandbox::merchant_key(&public.app).await? }))
}

async fn payers() -> Json<TestPayers> {
    Json(TestPayers {
        payers: TestOutcome::ALL.iter().map(|it| it.payer()).collect(),
        offline_payers: TestOutcome::OFFLINE.iter().map(|it| it.payer()).collect(),
    })
}

async fn pay(
    State(public): PublicState,
    Path(id): Path<String>,
    Body(body): Body<TestPayment>,
) -> OrderResult {
    sandbox::pay(&public.app, &id, body.payer, body.answers).await.map(Json)
}

async fn deliver(State(public): PublicState, Path(id): Path<String>) -> OrderResult {
    sandbox::offline::deliver(&public.app, &id).await.map(Json)
}

async fn release(State(public): PublicState, Path(id): Path<String>) -> OrderResult {
    sandbox::close_review(&public.app, &id, Cleared).await.map(Json)
}

async fn decline(State(public): PublicState, Path(id): Path<String>) -> OrderResult {
    sandbox::close_review(&public.app, &id, Confirmed).await.map(Json)
}
