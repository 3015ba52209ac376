//! Request ID middleware: correlates, logs and times each request.
//!
//! A well-formed `X-Request-Id` from the client is reused; otherwise a random ID is generated. The
//! ID appears in the log span, the response header, error bodies and any exported trace.

use super::App;
use crate::bank::task;
use crate::service::error::REQUEST;
use crate::telemetry::traces;
use axum::extract::{MatchedPath, Request, State};
use axum::http::{HeaderName, HeaderValue};
use axum::middleware::Next;
use axum::response::Response;
use std::time::Instant;
use tracing::Instrument;
use tracing::field::Empty;

/// Header that carries the request ID, in both requests and responses.
const HEADER: HeaderName = HeaderName::from_static("x-request-id");

/// Maximum length of a client-supplied ID, in bytes: about twice that of a UUID.
const BYTES_MAX: usize = 64;

/// Whether a client-supplied ID is safe to copy unescaped into logs and responses.
fn is_well_formed(id: &[u8]) -> bool {
    let harmless = |byte: &u8| byte.is_ascii_alphanumeric() || b"-_.".contains(byte);
    (1..=BYTES_MAX).contains(&id.len()) && id.iter().all(harmless)
}

pub(super) async fn correlate(State(app): App, request: Request, next: Next) -> Response {
    let since = Instant::now();
    let given = request.headers().get(HEADER).filter(|id| is_well_formed(id.as_bytes())).cloned();
    // A generated ID is hexadecimal, so it is always a valid header value.
    let id = given.or_else(|| HeaderValue::from_str(&task::new_correlation_id()).ok());
    let id = id.unwrap_or(HeaderValue::from_static("none"));
    let route = request.extensions().get::<MatchedPath>();
    // Record the route pattern, because the actual path may identify a customer.
    let route = route.map_or("none", MatchedPath::as_str).to_owned();
    // Create the span at error level so that log filtering keeps it: even when only errors are
    // logged, they include the request ID.
    let shown = id.to_str().unwrap_or_default();
    let method = request.method();
    let span = tracing::error_span!("request", id = shown, %method, route, otel.kind = Empty);
    traces::follow(&span, request.headers(), || format!("{method} {route}"));
    let handle_request = async {
        let response = REQUEST.scope(id.clone(), next.run(request)).await;
        let (status, took) = (response.status().as_u16(), since.elapsed());
        app.monitor.metrics.record_admin_request(&route, status, took);
        traces::answered(&span, status);
        let took_ms = u64::try_from(took.as_millis()).unwrap_or(u64::MAX);
        tracing::info!(status, took_ms, "request completed");
        response
    };
    let mut response = handle_request.instrument(span.clone()).await;
    response.headers_mut().insert(HEADER, id);
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_short_log_safe_request_ids_are_accepted() {
        let uuid = "3f2504e0-4f89-11d3-9a0c-0305e82c3301";
        for good in ["a", uuid, &"x".repeat(BYTES_MAX), "trace_1.2"] {
            assert!(is_well_formed(good.as_bytes()), "{good}");
        }
        for bad in ["", &"x".repeat(BYTES_MAX + 1), "a b", "a\"b", "a\nb", "é", "<a>", "a/b"] {
            assert!(!is_well_formed(bad.as_bytes()), "{bad}");
        }
    }
}
