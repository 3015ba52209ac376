//! Connects the service to axum: extracts JSON bodies, and renders errors as problem+json.

use crate::dto::{ProblemBody, ProblemExtensions};
use crate::service::error::Problem;
use crate::service::input::{Body, RawBody};
use axum::Json;
use axum::body::{Bytes, to_bytes};
use axum::extract::rejection::BytesRejection;
use axum::extract::{FromRequest, Request};
use axum::http::{HeaderValue, header};
use axum::response::{IntoResponse, Response};
use hundi_node::api::guard;
use hundi_node::api::object::Object;
use serde::de::DeserializeOwned;
use std::time::Duration;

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

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        let (base, retryable) = (self.to_response(), self.is_retryable());
        let body =
            ProblemBody { base, extra: ProblemExtensions { retryable, params: self.params } };
        let mut response = (self.status, Json(body)).into_response();
        let kind = HeaderValue::from_static("application/problem+json");
        response.headers_mut().insert(header::CONTENT_TYPE, kind);
        if let Some(wait) = self.retry_after {
            // Round up to whole seconds, so that the client never retries too early.
            let seconds = (wait + Duration::from_millis(999)).as_secs().max(1);
            let seconds = HeaderValue::from(seconds);
            response.headers_mut().insert(header::RETRY_AFTER, seconds);
        }
        response
    }
}

impl<S: Send + Sync, T: DeserializeOwned> FromRequest<S> for Body<T> {
    type Rejection = Problem;

    async fn from_request(request: Request, state: &S) -> Result<Self, Problem> {
        let Json(Object(value)) = Json::from_request(request, state).await?;
        Ok(Self(value))
    }
}

impl From<BytesRejection> for Problem {
    fn from(rejection: BytesRejection) -> Self {
        Self::new(rejection.status(), guard::in_words(rejection.body_text()))
    }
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
