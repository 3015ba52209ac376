//! Reads JSON bodies, and renders axum's own rejections as problem+json.

use axum::Json;
use axum::body::{Bytes, to_bytes};
use axum::extract::{FromRequest, Request};
use axum::http::{HeaderValue, header};
use axum::response::{IntoResponse, Response};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::input::RawBody;

const REJECTION_BYTES_MAX: usize = 4_096;

/// Converts the plain-text rejection of any axum extractor to a problem+json error response.
pub(super) async fn ensure_problem(response: Response) -> Response {
    let is_plain = |kind: &HeaderValue| kind.as_bytes().starts_with(b"text/plain");
    let status = response.status();
    if status.as_u16() < 400 || !response.headers().get(header::CONTENT_TYPE).is_none_or(is_plain) {
        return response;
    }
    let (mut head, body) = response.into_parts();
    let text = to_bytes(body, REJECTION_BYTES_MAX).await.ok().filter(|it| !it.is_empty());
    let cause = text.map_or_else(|| status.to_string(), |it| String::from_utf8_lossy(&it).into());
    let detail = format!("{cause}: see /v1/openapi.json");
    let (problem, body) = Problem::new(status, detail).into_response().into_parts();
    head.headers.remove(header::CONTENT_LENGTH);
    head.headers.extend(problem.headers);
    Response::from_parts(head, body)
}

/// Reads the raw request body, after checking that its `Content-Type` is JSON.
pub(crate) async fn read_json_body(request: Request) -> Result<RawBody, Problem> {
    let kind = request.headers().get(header::CONTENT_TYPE);
    if kind.is_none_or(|it| it != "application/json") {
        // Axum does not expose its content type check, so run the `Json` extractor on a dummy body.
        let mut probe = Request::new("null".into());
        probe.headers_mut().extend(kind.map(|it| (header::CONTENT_TYPE, it.clone())));
        let Json(()) = Json::from_request(probe, &()).await?;
    }
    Ok(Bytes::from_request(request, &()).await?)
}
