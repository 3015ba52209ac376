//! Outermost middleware of every legacy compatibility API: converts errors to the legacy format,
//! and allows all origins (CORS).

use axum::body::to_bytes;
use axum::extract::Request;
use axum::http::{HeaderValue, Method, StatusCode, header};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use axum::{Json, Router};
use serde_json::{Value, json};

/// Maximum size of an error body that is read for conversion, in bytes.
const ERROR_BYTES_MAX: usize = 64 * 1024;

/// The parts of a problem+json response.
#[derive(Debug)]
pub(super) struct Error {
    pub(super) status: StatusCode,
    pub(super) code: String,
    /// The message, as a sentence.
    pub(super) detail: String,
    pub(super) params: Value,
}

/// Renders an error in a legacy system's format.
pub(super) type Render = fn(Error) -> Response;

/// Capitalises an error message, because legacy apps display it as a sentence.
pub(super) fn capitalise(detail: &str) -> String {
    let mut letters = detail.chars();
    letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).collect()
}

/// Adds the error conversion and CORS middleware. Allowing any origin is safe because clients
/// authenticate with a header, not with cookies.
pub(super) fn with_middleware(routes: Router, render: Render) -> Router {
    routes.layer(middleware::from_fn(move |request: Request, next: Next| async move {
        let mut response = match *request.method() {
            Method::OPTIONS => Json(json!({})).into_response(),
            _ => convert(next.run(request).await, render).await,
        };
        let is_unknown = response.status() == StatusCode::UNAUTHORIZED;
        let headers = [
            (header::ACCESS_CONTROL_ALLOW_ORIGIN, "*"),
            (header::ACCESS_CONTROL_ALLOW_METHODS, "GET, POST, PUT"),
            (header::ACCESS_CONTROL_ALLOW_HEADERS, "authorization, content-type, *"),
            (header::ACCESS_CONTROL_EXPOSE_HEADERS, "x-request-id, retry-after, *"),
            (header::CACHE_CONTROL, "no-store"),
            (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        ];
        let headers =
            headers.into_iter().chain(is_unknown.then_some((header::WWW_AUTHENTICATE, "Bearer")));
        response
            .headers_mut()
            .extend(headers.map(|(name, value)| (name, HeaderValue::from_static(value))));
        response
    }))
}

/// Converts problem+json errors and axum's rejections to the legacy format. Errors that a handler
/// already rendered as JSON or HTML are unchanged.
async fn convert(response: Response, render: Render) -> Response {
    let kind = response.headers().get(header::CONTENT_TYPE).map(HeaderValue::as_bytes);
    if response.status().as_u16() < 400
        || kind.is_some_and(|it| it == b"application/json" || it.starts_with(b"text/html"))
    {
        return response;
    }
    let (mut head, body) = response.into_parts();
    let body = to_bytes(body, ERROR_BYTES_MAX).await.unwrap_or_default();
    let problem: Value = serde_json::from_slice(&body).unwrap_or_default();
    let detail = problem["detail"].as_str().or(head.status.canonical_reason()).unwrap_or_default();
    let code = problem["code"].as_str().unwrap_or_default().to_owned();
    let mut response = render(Error {
        // Report a request that is still in progress as 503, because legacy clients never retry a
        // 4xx status.
        status: if code == "in-progress" { StatusCode::SERVICE_UNAVAILABLE } else { head.status },
        code,
        detail: capitalise(detail),
        params: problem["params"].clone(),
    });
    for name in [header::CONTENT_TYPE, header::CONTENT_LENGTH] {
        head.headers.remove(name);
    }
    response.headers_mut().extend(head.headers);
    response
}
