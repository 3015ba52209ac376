//! FastAPI emulation for the legacy payapp API: `{"detail": …}` error bodies and 422 validation
//! errors.

use super::errors::{Error, capitalise};
use super::fields::{Fields, Type};
use crate::http::compat;
use axum::Json;
use axum::body::Bytes;
use axum::extract::{FromRequest, Request};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use hundi_gateway_service::error::Problem;
use hundi_node::api::object;
use serde_json::{Value, json};

/// An error response in FastAPI's format.
#[derive(Debug)]
pub(super) struct ApiError(pub(super) Box<Response>);

impl ApiError {
    pub(super) fn new(status: StatusCode, detail: impl Into<Value>) -> Self {
        Self(Box::new((status, Json(json!({ "detail": detail.into() }))).into_response()))
    }

    /// Converts a service error, replacing its status and message but keeping `Retry-After`.
    pub(super) fn from_problem(problem: Problem, status: StatusCode, detail: &str) -> Self {
        let Self(mut response) = Self::new(status, detail);
        response.headers_mut().extend(
            problem
                .into_response()
                .headers_mut()
                .remove(header::RETRY_AFTER)
                .map(|it| (header::RETRY_AFTER, it)),
        );
        Self(response)
    }

    fn validation(wrong: Vec<Value>) -> Self {
        Self::new(StatusCode::UNPROCESSABLE_ENTITY, wrong)
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        *self.0
    }
}

pub(super) fn render_error(error: Error) -> Response {
    ApiError::new(error.status, error.detail).into_response()
}

impl Fields {
    /// Validates the object against the expected fields, failing with 422.
    pub(super) fn check(&self, wanted: &[(&str, Type)]) -> Result<(), ApiError> {
        reject_invalid(self.errors(&[], wanted))
    }
}

/// Fails with 422 if there are any validation errors.
pub(super) fn reject_invalid(wrong: Vec<Value>) -> Result<(), ApiError> {
    if wrong.is_empty() { Ok(()) } else { Err(ApiError::validation(wrong)) }
}

impl<S: Send + Sync> FromRequest<S> for Fields {
    type Rejection = ApiError;

    async fn from_request(request: Request, state: &S) -> Result<Self, ApiError> {
        let body = Bytes::from_request(request, state).await;
        let body = body.map_err(|it| {
            ApiError::new(it.status(), capitalise(&object::in_words(it.body_text())))
        })?;
        let wrong = json!({ "type": "json_invalid", "loc": ["body"], "msg": "JSON decode error", "input": null });
        let fields =
            compat::json::read(&body).map(Self).map_err(|_| ApiError::validation(vec![wrong]))?;
        fields.check(&[]).map(|()| fields)
    }
}
