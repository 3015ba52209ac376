//! Writes by the bank's own API keys: retries under a replacement key, and the daily limit.

use hundi_gateway_operations::approvals::day_limits::{Actor, Share};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::replay::KeyedRequest;
use hundi_gateway_service::posting::lookup::find_posted;
use hundi_gateway_service::{Service, reference};
use hundi_gateway_storage::db::change_requests;
use serde_json::Value;

/// Returns the identity that all of the bank's keys share for a request, from which its ledger
/// reference derives. A request from before journal format 13 keeps its key's `own`.
pub(super) async fn shared_identity(
    app: &Service,
    own: &KeyedRequest,
    (path, header): (&str, &[u8]),
    body: &[u8],
) -> Result<Option<KeyedRequest>, Problem> {
    let earlier = own.fingerprint;
    let keeps_own = find_posted(app, earlier).await?.is_some()
        || app.with_db(move |db| change_requests::exists(db, &earlier)).await?;
    (!keeps_own).then(|| KeyedRequest::new("keys", path, header, body)).transpose()
}

/// Counts a request towards its key's daily limit, or refuses it. A retry of a posted operation is free.
pub(super) async fn reserve(
    app: &Service,
    key: &str,
    path: &str,
    body: &[u8],
) -> Result<Option<Share>, Problem> {
    let body: Value = serde_json::from_slice(body).unwrap_or_default();
    let Some(share) = Share::of(app, Actor::ApiKey(key), path, &body).await? else {
        return Ok(None);
    };
    if let Some(given) = body["reference"].as_str()
        && (path == "/v1/operations" || path.ends_with("/fund"))
        && find_posted(app, reference(Some(given.to_owned()))?).await?.is_some()
    {
        return Ok(None);
    }
    if share.reserve(app).await? { Ok(Some(share)) } else { Err(share.refusal()) }
}
