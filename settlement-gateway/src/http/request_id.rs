//! Request IDs, on every API listener. A well-formed `X-Request-Id` from the client is reused;
//! otherwise an ID is generated. It appears in the response header, and for an error also in the
//! problem body and the log.

use axum::body::{Body, to_bytes};
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, header};
use axum::response::Response;
use hundi_gateway_runtime::bank::task;
use serde::Deserialize;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU64, Ordering};

/// Header that carries the request ID, in both requests and responses.
const HEADER: HeaderName = HeaderName::from_static("x-request-id");

/// Maximum length of a client-supplied ID, in bytes: about twice that of a UUID.
const BYTES_MAX: usize = 64;

/// Whether a client-supplied ID is safe to copy unescaped into logs and responses.
fn is_well_formed(id: &[u8]) -> bool {
    let harmless = |byte: &u8| byte.is_ascii_alphanumeric() || b"-_.".contains(byte);
    (1..=BYTES_MAX).contains(&id.len()) && id.iter().all(harmless)
}

/// Returns the ID for a request with these headers.
pub(super) fn of(headers: &HeaderMap) -> HeaderValue {
    let given = headers.get(HEADER).filter(|id| is_well_formed(id.as_bytes()));
    given.cloned().unwrap_or_else(generate)
}

/// Generates 32 hexadecimal digits without a system call. The counter is hashed under a random key,
/// so that IDs do not reveal how many requests the bank serves.
fn generate() -> HeaderValue {
    static KEY: LazyLock<[u8; 32]> =
        LazyLock::new(|| blake3::hash(task::new_correlation_id().as_bytes()).into());
    static COUNT: AtomicU64 = AtomicU64::new(0);
    let count = COUNT.fetch_add(1, Ordering::Relaxed);
    let digits = blake3::keyed_hash(&KEY, &count.to_le_bytes()).to_hex();
    HeaderValue::from_str(&digits.as_str()[..32]).unwrap_or(HeaderValue::from_static("none"))
}

#[derive(Default, Deserialize)]
struct ProblemFields {
    #[serde(rename = "type")]
    kind: Option<String>,
    code: Option<String>,
    request_id: Option<String>,
}

/// Adds the request's ID to its response, and logs an error. This works on the finished response, so
/// it covers errors from any task, extractor or middleware, and a success pays only for the header.
/// `route` is the route's pattern, because the actual path may identify a customer.
pub(super) async fn attach(
    id: HeaderValue,
    method: &Method,
    route: &str,
    mut response: Response,
) -> Response {
    let status = response.status().as_u16();
    if status >= 400 {
        let request_id = id.to_str().unwrap_or_default();
        let (completed, code) = Box::pin(add_to_problem(request_id, response)).await;
        response = completed;
        let code = code.as_deref();
        // Anybody can cause a 4xx, and an outage causes a flood of 503s: neither is a warning.
        if status < 500 || status == 503 {
            tracing::info!(request_id, %method, route, status, code, "request refused");
        } else {
            tracing::warn!(request_id, %method, route, status, code, "request failed");
        }
    }
    response.headers_mut().insert(HEADER, id);
    response
}

/// Adds `request_id` to a problem body that lacks it, and `type`, which the errors of `hundi_node`'s
/// body reader lack. Also returns the problem's code.
async fn add_to_problem(id: &str, response: Response) -> (Response, Option<String>) {
    let (mut head, body) = response.into_parts();
    if head.headers.get(header::CONTENT_TYPE).is_none_or(|it| it != "application/problem+json") {
        return (Response::from_parts(head, body), None);
    }
    let mut json = to_bytes(body, usize::MAX).await.unwrap_or_default().to_vec();
    let fields: ProblemFields = serde_json::from_slice(&json).unwrap_or_default();
    for (name, value, present) in
        [("type", "about:blank", &fields.kind), ("request_id", id, &fields.request_id)]
    {
        if present.is_none() && json.ends_with(b"}") {
            // Append, to keep the order of the fields. A well-formed ID needs no escaping.
            json.pop();
            json.extend_from_slice(format!(r#","{name}":"{value}"}}"#).as_bytes());
            head.headers.remove(header::CONTENT_LENGTH);
        }
    }
    (Response::from_parts(head, Body::from(json)), fields.code)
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
