//! The admin listener's outermost middleware: logs, traces and times each request under its
//! [ID](crate::http::request_id).

use super::App;
use crate::http::request_id;
use axum::extract::{MatchedPath, Request, State};
use axum::middleware::Next;
use axum::response::Response;
use hundi_gateway_runtime::telemetry::traces;
use hundi_gateway_service::error::REQUEST;
use std::time::Instant;
use tracing::Instrument;
use tracing::field::Empty;

pub(super) async fn correlate(State(app): App, request: Request, next: Next) -> Response {
    let since = Instant::now();
    let id = request_id::of(request.headers());
    let route = request.extensions().get::<MatchedPath>();
    // Record the route pattern, because the actual path may identify a customer.
    let route = route.map_or("none", MatchedPath::as_str).to_owned();
    // Create the span at error level so that log filtering keeps it: even when only errors are
    // logged, they include the request ID.
    let shown = id.to_str().unwrap_or_default();
    let method = request.method().clone();
    let span = tracing::error_span!("request", id = shown, %method, route, otel.kind = Empty);
    traces::follow(&span, request.headers(), || format!("{method} {route}"));
    let handle_request = async {
        let response = REQUEST.scope(id.clone(), next.run(request)).await;
        let response = request_id::attach(id, &method, &route, response).await;
        let (status, took) = (response.status().as_u16(), since.elapsed());
        app.monitor.metrics.record_admin_request(&route, status, took);
        traces::answered(&span, status);
        let took_ms = u64::try_from(took.as_millis()).unwrap_or(u64::MAX);
        tracing::info!(status, took_ms, "request completed");
        response
    };
    handle_request.instrument(span.clone()).await
}
