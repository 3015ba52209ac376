//! Request decoding: parses JSON bodies and query strings, and describes them for OpenAPI.

use crate::error::Problem;
use axum::Json;
use axum::body::Bytes;
use axum::extract::Query;
use axum::extract::rejection::BytesRejection;
use axum::extract::rejection::{JsonRejection, QueryRejection};
use axum::extract::{FromRequest, Request};
use axum::http::Uri;
use hundi_node_runtime::api::object::{Object, in_words};
use hundi_node_runtime::api::openapi::{self, DescribeRequest, DescribeResponse, Schemas};
use serde::de::DeserializeOwned;
use utoipa::ToSchema;
use utoipa::openapi::path::OperationBuilder;
use utoipa::openapi::{RefOr, Schema};

/// A JSON body whose decoding errors are reported as problem+json.
pub struct Body<T>(pub T);

impl<T: ToSchema> DescribeRequest for Body<T> {
    fn describe(operation: OperationBuilder, schemas: &mut Schemas) -> OperationBuilder {
        Json::<T>::describe(operation, schemas)
    }
}

/// A JSON body that may be left out. An empty body is read as `{}`, regardless of its content type.
pub struct OptionalBody<T>(pub T);

impl<S: Send + Sync, T: DeserializeOwned> FromRequest<S> for OptionalBody<T> {
    type Rejection = Problem;

    async fn from_request(request: Request, state: &S) -> Result<Self, Problem> {
        let body = RawBody::from_request(request, state).await?;
        Body::read(if body.trim_ascii().is_empty() { b"{}" } else { &body }).map(Self)
    }
}

impl<T: ToSchema> DescribeRequest for OptionalBody<T> {
    fn describe(operation: OperationBuilder, schemas: &mut Schemas) -> OperationBuilder {
        openapi::optional_json_body::<T>(operation, schemas)
    }
}

impl<T: ToSchema> DescribeResponse for Body<T> {
    fn content(schemas: &mut Schemas) -> (&'static str, RefOr<Schema>) {
        Json::<T>::content(schemas)
    }
}

impl<T: DeserializeOwned> Body<T> {
    /// Decodes a JSON object from an already buffered body.
    pub(crate) fn read(body: &[u8]) -> Result<T, Problem> {
        let Json(Object(value)) = Json::from_bytes(body)?;
        Ok(value)
    }
}

impl From<JsonRejection> for Problem {
    fn from(rejection: JsonRejection) -> Self {
        Self::new(rejection.status(), in_words(rejection.body_text()))
    }
}

/// A raw, undecoded request body.
pub type RawBody = Bytes;

/// The result of query-string extraction, as passed to a handler.
pub type QueryResult<Q> = Result<Query<Q>, QueryRejection>;

/// Returns the extracted query parameters, mapping a rejection to a 400 error.
pub fn query_params<Q>(query: QueryResult<Q>) -> Result<Q, Problem> {
    query.map(|Query(params)| params).map_err(|rejection| Problem::input(rejection.body_text()))
}

/// Decodes a raw query string, given without the leading `?`.
pub fn query<Q: DeserializeOwned>(query: &[u8]) -> Result<Q, Problem> {
    let address = Uri::builder().path_and_query([b"/?", query].concat());
    query_params(Query::try_from_uri(&address.build().map_err(Problem::input)?))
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
        Self::new(rejection.status(), in_words(rejection.body_text()))
    }
}
