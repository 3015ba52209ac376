//! Authentication on the compatibility APIs: sessions that look like JWTs, and the bank's API keys.

use crate::client::{Client, Identity, authenticate_key};
use axum::extract::{FromRequestParts, MatchedPath};
use axum::http::request::Parts;
use data_encoding::BASE64URL_NOPAD;
use hundi_gateway_service::auth::{api_keys, customer_login};
use hundi_gateway_service::current_customer::CurrentCustomer;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::{Service, idempotency, secret};
use hundi_gateway_storage::db::holders::Holder;
use hundi_node_runtime::api::bearer::bearer;
use serde_json::json;
use std::sync::Arc;

/// Prefix of every session token: the encoded JWT header `{"alg":"HS256","typ":"JWT"}`.
pub const JWT: &str = "eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9.";
/// Bearer token that authenticates as the bank in the sandbox, as does sending no token.
pub const SANDBOX_TOKEN: &str = "sandbox";

/// Starts a revocable session. The token looks like a JWT, but its signature is a random secret.
pub async fn start_session(
    app: &Service,
    holder: &Holder,
    subject: &str,
    lifetime: u64,
) -> Result<(String, CurrentCustomer), Problem> {
    let ends = app.clock.now() + lifetime;
    let claims = json!({ "sub": subject, "exp": ends }).to_string();
    let secret = blake3::hash(secret()?.as_bytes());
    let [claims, secret] =
        [claims.as_bytes(), secret.as_bytes()].map(|it| BASE64URL_NOPAD.encode(it));
    let token = format!("{JWT}{claims}.{secret}");
    let me = customer_login::start_session(app, holder.key(), &token, ends).await?;
    Ok((token, me))
}

pub async fn identify(app: &Service, token: Option<&str>) -> Result<Identity, Problem> {
    match token {
        None | Some(SANDBOX_TOKEN) if app.state.config.is_sandbox => Ok(Identity::Bank(None)),
        Some(key) if key.starts_with(api_keys::PREFIX) => {
            Ok(Identity::Bank(Some(authenticate_key(app, key).await?)))
        }
        Some(session) if session.starts_with(JWT) => {
            customer_login::authenticate_token(app, token).await.map(Identity::Customer)
        }
        _ => Err(Problem::unauthorised(
            "send the bank's API key as X-API-Key, or a login's token as Authorization: Bearer",
        )),
    }
}

/// Authenticates a request, unless the rate limiter already has.
pub async fn identify_request(app: &Service, head: &Parts) -> Result<Identity, Problem> {
    if let Some(known) = head.extensions.get::<Identity>() {
        return Ok(known.clone());
    }
    // Prefer the bearer token to the API key: a proxy may add the key to requests that carry a
    // user's token, which has narrower permissions.
    let key = || Some(head.headers.get("x-api-key")?.to_str().ok()?.trim());
    identify(app, bearer(&head.headers).or_else(key)).await
}

impl FromRequestParts<Arc<Service>> for Client {
    type Rejection = Problem;

    async fn from_request_parts(head: &mut Parts, app: &Arc<Service>) -> Result<Self, Problem> {
        let identity = identify_request(app, head).await?;
        let route = head.extensions.get::<MatchedPath>().map(|it| it.as_str().to_owned());
        let idempotency = head.headers.get(idempotency::HEADER);
        Ok(Self {
            app: Arc::clone(app),
            identity,
            route: route.unwrap_or_default(),
            idempotency: idempotency.map(|key| (head.uri.path().to_owned(), key.as_bytes().into())),
        })
    }
}
