//! Idempotency middleware for the emulated legacy APIs that had no protection against retries.
//!
//! A POST request runs to completion even if the client disconnects. If it has an `Idempotency-Key`
//! and succeeds, retries get the same response for a day, and a different request with that key is
//! rejected. After that day, a crash or a restore, the journal still deduplicates payments.

use super::fields::read_multipart;
use super::json;
use axum::body::{Bytes, to_bytes};
use axum::extract::{FromRequest, FromRequestParts, Request, State};
use axum::http::{Method, header};
use axum::middleware::Next;
use axum::response::Response;
use hundi_gateway_compat::client::Client;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::{self, replay};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tokio::sync::oneshot;
use tracing::Instrument;

#[derive(Serialize, Deserialize)]
struct StoredResponse {
    status: u16,
    headers: Vec<(String, String)>,
    body: String,
}

impl StoredResponse {
    async fn encode(response: Response) -> Result<Vec<u8>, Problem> {
        let (head, body) = response.into_parts();
        let headers = [header::CONTENT_TYPE, header::LOCATION].into_iter().filter_map(|name| {
            Some((name.to_string(), head.headers.get(&name)?.to_str().ok()?.to_owned()))
        });
        let headers = headers.collect();
        let body = to_bytes(body, usize::MAX).await.map_err(Problem::internal)?;
        let body = String::from_utf8(body.into()).map_err(Problem::internal)?;
        serde_json::to_vec(&Self { status: head.status.as_u16(), headers, body })
            .map_err(Problem::internal)
    }

    fn decode(stored: &[u8]) -> Result<Response, Problem> {
        let Self { status, headers, body } =
            serde_json::from_slice(stored).map_err(Problem::internal)?;
        let head = Response::builder().status(status);
        let head = headers.into_iter().fold(head, |head, (name, value)| head.header(name, value));
        head.body(body.into()).map_err(Problem::internal)
    }
}

pub(super) async fn serve(
    State(app): State<Arc<Service>>,
    request: Request,
    next: Next,
) -> Result<Response, Problem> {
    if request.method() != Method::POST {
        return Ok(next.run(request).await);
    }
    // Read the body before spawning the handler, because a detached task would wait forever for an
    // interrupted upload.
    let (mut head, body) = request.into_parts();
    let body = Bytes::from_request(Request::from_parts(head.clone(), body), &()).await?;
    let mut keyed = None;
    // Ignore authentication failures here: the handler rejects bad credentials, unless its route
    // needs none.
    if head.headers.contains_key(idempotency::HEADER)
        && let Ok(client) = Client::from_request_parts(&mut head, &app).await
    {
        // Compare a multipart form by its fields, because a retry has a new random boundary.
        let form = read_multipart(&head.headers, &body).await.ok().flatten();
        let fields = form.or_else(|| json::read(&body).ok());
        let fields = fields.unwrap_or_else(|| String::from_utf8_lossy(&body).into());
        keyed = client.response_key(&serde_json::json!([head.uri.query(), fields]))?;
    }
    let run = next.run(Request::from_parts(head, body.into())).in_current_span();
    let Some(keyed) = keyed else { return tokio::spawn(run).await.map_err(Problem::internal) };
    let (fail, mut failure) = oneshot::channel();
    let work = async move {
        let response = run.await;
        if response.status().as_u16() < 400 {
            return StoredResponse::encode(response).await;
        }
        drop(fail.send(response));
        Err(Problem::conflict("failures are not stored"))
    };
    match replay::once(app, keyed, Box::pin(work)).await {
        Ok(stored) => StoredResponse::decode(&stored),
        Err(problem) => failure.try_recv().map_err(|_| problem),
    }
}
