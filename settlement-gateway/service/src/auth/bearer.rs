//! Bearer authentication on the admin listener: operator token, staff session or API key.

use super::api_keys;
use super::staff_login::find_staff_session;
use crate::Service;
use crate::access::Access;
use crate::error::Problem;
use crate::rbac::Principal;
use hundi_gateway_storage::db::integrations::Key;

/// Identifies the admin API caller from a bearer token. An API key is limited to its scopes.
/// Tokens are compared by hash, so timing does not leak them.
pub async fn authenticate_bearer(
    app: &Service,
    token: Option<&str>,
    access: Access,
) -> Result<(Principal, Option<Key>), Problem> {
    if let Some(token) = token.filter(|it| it.starts_with(api_keys::PREFIX)).map(str::to_owned) {
        let found = app.with_db_at(move |db, now| api_keys::authenticate(db, &token, now)).await?;
        let (stored, _) =
            found.filter(|(it, _)| it.who.is_empty()).ok_or_else(api_keys::invalid_key)?;
        access.check(&stored.key)?;
        return Ok((Principal::ApiKey(stored.key.id.clone()), Some(stored.key)));
    }
    let token = token.map(|it| blake3::hash(it.as_bytes()));
    if token.is_some_and(|token| token == app.admission.token) {
        return Ok((Principal::Operator, None));
    }
    let detail = "missing or invalid token: use an API key or the running gateway's DIR/api.token, or log in again to the back office";
    let unknown = || Problem::unauthorised(detail);
    let (member, ends) =
        find_staff_session(app, token.ok_or_else(unknown)?).await?.ok_or_else(unknown)?;
    Ok((Principal::Staff(member, ends), None))
}
