//! Cross-origin requests (CORS) from the configured origins. Clients authenticate with a bearer
//! token, so no cookies are involved.

use axum::extract::Request;
use axum::http::{HeaderMap, HeaderValue, header};
use hundi_gateway_service::Service;

/// Returns the request's origin, if the bank allows it.
pub(super) fn allowed_origin(app: &Service, request: &Request) -> Option<HeaderValue> {
    let allowed = &app.state.config.programs.origins;
    request
        .headers()
        .get(header::ORIGIN)
        .filter(|origin| allowed.iter().any(|it| *origin == it))
        .cloned()
}

/// Adds the CORS headers that let `origin` read the response.
pub(super) fn add_headers(headers: &mut HeaderMap, origin: HeaderValue) {
    let extra_headers = [
        (
            header::ACCESS_CONTROL_ALLOW_HEADERS,
            "authorization, content-type, idempotency-key, x-request-id",
        ),
        (
            header::ACCESS_CONTROL_EXPOSE_HEADERS,
            "ratelimit-limit, ratelimit-remaining, ratelimit-reset, retry-after, x-request-id",
        ),
        (header::ACCESS_CONTROL_MAX_AGE, "600"),
    ];
    headers.extend(extra_headers.map(|(name, value)| (name, HeaderValue::from_static(value))));
    headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin);
    headers.append(header::VARY, HeaderValue::from_static("origin"));
}
