//! Webhook endpoint at which payment providers report the outcomes of external payments.

use super::PublicState;
use axum::body::Bytes;
use axum::extract::{Path, RawQuery, State};
use axum::http::{HeaderMap, header};
use axum::response::IntoResponse;
use hundi_gateway_external::external::worker;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::input;
use serde::Deserialize;

pub(super) const BYTES_MAX: usize = 65_536;

/// Query string of a provider's webhook. VTpass does not sign its webhooks, so its callback URL
/// carries a secret token.
#[derive(Deserialize)]
struct Token {
    token: Option<String>,
}

pub(super) async fn receive(
    State(public): PublicState,
    Path(rail): Path<String>,
    RawQuery(query): RawQuery,
    headers: HeaderMap,
    body: Bytes,
) -> Result<impl IntoResponse, Problem> {
    let Token { token } = input::query(query.unwrap_or_default().as_bytes())?;
    let find = |name: &str| match name {
        "token" => token.clone(),
        _ => Some(headers.get(name)?.to_str().ok()?.to_owned()),
    };
    let reply = worker::receive_webhook(&public.app, &rail, &find, &body).await?;
    Ok(([(header::CONTENT_TYPE, "application/json")], reply))
}
