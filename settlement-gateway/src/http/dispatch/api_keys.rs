//! Writes by the bank's own API keys: retries under a replacement key.

use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::replay::KeyedRequest;
use hundi_gateway_service::posting::lookup::find_posted;
use hundi_gateway_storage::db::change_requests;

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
