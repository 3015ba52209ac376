//! Connects the service to axum: extracts JSON bodies, and renders errors as problem+json.

use crate::service::error::Problem;
use crate::service::input::{Body, RawBody};
use axum::Json;
use axum::body::Bytes;
use axum::extract::rejection::BytesRejection;
use axum::extract::{FromRequest, Request};
use axum::http::{HeaderValue, header};
use axum::response::{IntoResponse, Response};
use hundi_node::api::guard;
use hundi_node::api::object::Object;
use serde::de::DeserializeOwned;
use std::borrow::Cow;
use std::time::Duration;
use utoipa::openapi::schema::{ObjectBuilder, Type};
use utoipa::openapi::{RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};

#[derive(serde::Serialize)]
pub(super) struct ProblemBody {
    #[serde(flatten)]
    problem: crate::dto::Problem,
    #[serde(skip_serializing_if = "Option::is_none")]
    params: Option<Box<serde_json::Value>>,
}

// Not derived, which would turn the published object schema into an `allOf`.
impl PartialSchema for ProblemBody {
    fn schema() -> RefOr<Schema> {
        let mut schema = crate::dto::Problem::schema();
        if let RefOr::T(Schema::Object(object)) = &mut schema {
            let params = ObjectBuilder::new().schema_type(Type::Object).description(Some(
                "Values from which a client can build its own message for `code`.",
            ));
            object.properties.insert("params".to_owned(), params.into());
        }
        schema
    }
}

impl ToSchema for ProblemBody {
    fn name() -> Cow<'static, str> {
        crate::dto::Problem::name()
    }
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        let body = ProblemBody { problem: self.to_dto(), params: self.params };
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
