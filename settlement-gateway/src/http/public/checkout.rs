//! The hosted checkout: its pages, and the API that they use without a login.
//!
//! Nothing here is limited by IP address, because many payers share one behind a carrier's NAT.

mod preview;

use super::{PublicListener, PublicState};
use crate::http::pages::{CHECKOUT, serve_file};
use axum::extract::{Path, State};
use axum::handler::Handler;
use axum::http::{HeaderMap, header};
use axum::response::{Html, IntoResponse, Response};
use axum::routing::get;
use axum::{Json, Router};
use hundi_gateway_commerce::dto::payment_links::{Checkout, CheckoutLink, NewLinkOrder};
use hundi_gateway_commerce::orders::{self, checkout, links};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::input::Body;
use hundi_gateway_service::{idempotency, secret};
use hundi_gateway_types::dto::offline_orders::{OfflineCodes, OfflineSubmission};
use hundi_node::api::openapi::{Routes, describe_operation};
use std::sync::Arc;

/// Content Security Policy, stricter than the wallet's: no workers, other origins or Trusted Types
/// policies. WebAssembly is allowed for the QR decoder, which reads offline payments.
const CONTENT_SECURITY_POLICY: &str = "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; style-src 'self'; \
    img-src 'self'; connect-src 'self'; worker-src 'none'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; \
    require-trusted-types-for 'script'; trusted-types 'none'";

pub(super) fn api() -> Routes<Arc<PublicListener>> {
    Routes::open()
        .tag("Checkout")
        .get("/v1/checkout/{id}", "Preview an order", show_order)
        .post("/v1/checkout/{id}/offline", "Submit an offline payment", submit_offline)
        .get("/v1/checkout/links/{id}", "Preview a payment link", show_link)
        .raw(
            true,
            "/v1/checkout/links/{id}/orders",
            "Create an order from a link",
            |it, schemas| {
                idempotency::describe(
                    describe_operation::<Body<NewLinkOrder>, Json<Checkout>>(it, schemas),
                    false,
                )
            },
            |request, state| Handler::call(start_order, request, state),
        )
}

pub(super) fn pages() -> Router<Arc<PublicListener>> {
    Router::new().route("/checkout/{*name}", get(page)).route("/pay/{*name}", get(page))
}

/// Serves a static file of the checkout, or for any other name the checkout page, which reports an
/// unknown order ID in the payer's language.
async fn page(State(public): PublicState, Path(name): Path<String>) -> Response {
    let is_file = [".js", ".css", ".json"].iter().any(|it| name.ends_with(it));
    let headers = [
        (header::CONTENT_SECURITY_POLICY, CONTENT_SECURITY_POLICY),
        (header::X_FRAME_OPTIONS, "DENY"),
    ];
    if is_file {
        return (headers, serve_file(&CHECKOUT, &name)).into_response();
    }
    let mut page =
        String::from_utf8_lossy(CHECKOUT.file("index.html").unwrap_or_default()).into_owned();
    if let Some(tags) = preview::tags(&public.app, &name).await {
        page = page.replacen("<title>Checkout</title>", &tags, 1);
    }
    (headers, [(header::CACHE_CONTROL, "no-cache")], Html(page)).into_response()
}

async fn show_order(
    State(public): PublicState,
    Path(id): Path<String>,
) -> Result<Json<Checkout>, Problem> {
    checkout::view(&public.app, &orders::find(&public.app, &id).await?).await.map(Json)
}

async fn submit_offline(
    State(public): PublicState,
    Path(id): Path<String>,
    Body(body): Body<OfflineCodes>,
) -> Result<Json<OfflineSubmission>, Problem> {
    orders::offline::submit::at_checkout(&public.app, &id, body).await.map(Json)
}

async fn show_link(
    State(public): PublicState,
    Path(id): Path<String>,
) -> Result<Json<CheckoutLink>, Problem> {
    checkout::view_link(&public.app, &id).await.map(Json)
}

async fn start_order(
    State(public): PublicState,
    Path(id): Path<String>,
    headers: HeaderMap,
    Body(body): Body<NewLinkOrder>,
) -> Result<Json<Checkout>, Problem> {
    let (app, random) = (&public.app, secret()?);
    let key = headers.get(idempotency::HEADER).filter(|it| !it.is_empty());
    let key = key.map_or(random.as_bytes(), |it| it.as_bytes());
    let order =
        links::redeem::start(app, &links::find(app, &id).await?, key, body.amount_minor).await?;
    checkout::view(app, &order).await.map(Json)
}
