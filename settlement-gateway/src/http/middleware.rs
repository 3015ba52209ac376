//! Middleware shared by the customer-facing routes and the APIs for legacy clients.

use super::request_id;
use axum::extract::{DefaultBodyLimit, MatchedPath, Request, State};
use axum::middleware::Next;
use axum::response::IntoResponse;
use axum::response::Response;
use hundi_gateway_operations::dto::sandbox::SEEDING_HEADER;
use hundi_gateway_operations::system::sandbox;
use hundi_gateway_runtime::telemetry::health::Monitor;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_types::base::drain;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_node::api::guard;
use std::sync::Arc;
use std::time::Instant;

/// Default request body limit, in bytes. The largest body is a passkey registration, because some
/// authenticators use long credential IDs.
pub(crate) const BODY_BYTES_MAX: usize = 16 * 1024;

/// Reads the request's body, runs `respond`, adds the request's ID to the response, and records the
/// status and latency in the metrics.
///
/// This is not a layer of its own, because each axum layer clones all layers below it per request.
pub(crate) async fn measured<F: Future<Output = Response>>(
    monitor: &Monitor,
    request: Request,
    respond: impl FnOnce(Request) -> F,
) -> Response {
    let (since, route) = (Instant::now(), request.extensions().get::<MatchedPath>().cloned());
    let (id, method) = (request_id::of(request.headers()), request.method().clone());
    let response = guard::with_whole_body(request, respond).await;
    // Record the route pattern, because the actual path may identify a customer.
    let route = route.as_ref().map_or("none", MatchedPath::as_str);
    monitor.metrics.record_public_request(route, response.status().as_u16(), since.elapsed());
    request_id::attach(id, &method, route, response).await
}

/// Runs a request with the default body limit, and tracks it for graceful shutdown. Responds with
/// 503 once shutdown has begun, and while a sandbox creates its demo data.
pub(crate) async fn admit(app: &Service, mut request: Request, next: Next) -> Response {
    let Some(_inside) = drain::admit(&app.admission.in_flight) else {
        let detail = "the bank's server is restarting: try again in a minute";
        return Problem::unavailable(detail).into_response();
    };
    if let Err(closed) = sandbox::check_open(app)
        && request.uri().path() != "/health"
        && !request.headers().contains_key(SEEDING_HEADER)
    {
        return closed.into_response();
    }
    DefaultBodyLimit::max(BODY_BYTES_MAX).apply(&mut request);
    next.run(request).await
}

/// Rejects new requests with 503 while a write to the ledger's storage is hanging, so that they do
/// not queue behind it. Requests already in progress may still complete.
pub(crate) async fn reject_if_store_stalled(
    State(monitor): State<Arc<Monitor>>,
    request: Request,
    next: Next,
) -> Result<Response, Problem> {
    check_store(&monitor)?;
    Ok(next.run(request).await)
}

/// Returns a 503 error if a write to the ledger's storage is hanging.
pub(crate) fn check_store(monitor: &Monitor) -> Result<(), Problem> {
    if monitor.is_commit_stalled() {
        let detail = "the bank's server is not responding: try again in a minute";
        return Err(Problem::unavailable(detail).with_code(ErrorCode::Away));
    }
    Ok(())
}
