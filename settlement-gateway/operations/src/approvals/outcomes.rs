//! Approval outcomes, stored until the staff member who submitted the change (maker) has seen the
//! decision of the approver (checker).
//!
//! An approved change may produce a secret link, such as a password reset link, which the maker
//! must pass to the customer. It is stored encrypted under the bank's encryption (sealing) key,
//! which is in neither the database nor its backups.

use chacha20poly1305::aead::Aead;
use chacha20poly1305::{ChaCha20Poly1305, KeyInit, Nonce};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::rbac::Principal;
use hundi_gateway_service::{Service, blocking, random};
use hundi_gateway_storage::db::change_requests::{self, ChangeRequest};
use hundi_gateway_storage::db::collections::Collection;
use hundi_gateway_storage::db::if_migrated;
use hundi_gateway_types::dto::change_requests::ChangeRequest as ChangeRequestResponse;
use hundi_ledger::record::entry::HEAD_BYTES;
use hundi_ledger::seal::content_key;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::sync::Arc;

/// Unread approval decisions, keyed by change request ID and indexed by the request's submitter.
const UNSEEN: Collection<UnseenOutcome> = Collection::of("unseen deed");

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct UnseenOutcome {
    deed: [u8; 16],
    /// Random salt that gives each stored secret URL (`link`) its own encryption key.
    salt: [u8; 16],
    link: Option<Vec<u8>>,
}

fn maker_index_key(login: &str) -> [u8; 16] {
    let hash = blake3::derive_key("hundi 2026 outcomes of a member of staff", login.as_bytes());
    std::array::from_fn(|at| hash[at])
}

/// Derives the cipher that protects one stored secret URL, such as a password reset link. The key
/// comes from `salt` and a Diffie-Hellman agreement of the bank's encryption key with itself, so
/// only the bank can derive it.
async fn cipher(app: &Service, salt: [u8; 16]) -> Result<Option<ChaCha20Poly1305>, Problem> {
    let (keys, network) = (Arc::clone(&app.keys), app.network);
    blocking(move || {
        let sealer = keys.sealing.first()?;
        let shared = sealer.agree(&sealer.public()).ok()?;
        let head: [u8; HEAD_BYTES] = std::array::from_fn(|at| salt.get(at).copied().unwrap_or(0));
        Some(ChaCha20Poly1305::new(&content_key(&network, &shared, &head).to_bytes().into()))
    })
    .await
}

/// Returns the field of a request's secret that its submitter gets. Of a link that sets a staff
/// password, that is only the code: the approver has the rest.
fn secret_field(path: &str) -> &'static str {
    if path.starts_with("/v1/staff") { "link_code" } else { "url" }
}

/// Stores an approver's decision for the request's submitter to read, and removes from the
/// approver's `response` what only the submitter may see.
pub(crate) async fn record(
    app: &Service,
    request: [u8; 16],
    response: &mut ChangeRequestResponse,
) -> Result<(), Problem> {
    let (salt, mut link) = (random()?, None);
    if let Some(Value::Object(answer)) = &mut response.answer {
        if let Some(Value::String(secret)) = answer.get(secret_field(&response.path)) {
            link = cipher(app, salt)
                .await?
                .and_then(|it| it.encrypt(&Nonce::default(), secret.as_bytes()).ok());
        }
        answer.remove("link_code");
    }
    let (index_key, unseen) =
        (maker_index_key(&response.by), UnseenOutcome { deed: request, salt, link });
    app.with_db(move |db| if_migrated(UNSEEN.add(db, &request, Some(index_key), unseen).map(drop)))
        .await
}

pub(crate) async fn list_unseen(
    app: &Service,
    principal: &Principal,
) -> Result<Vec<ChangeRequest>, Problem> {
    let index_key = maker_index_key(principal.login());
    app.with_db(move |db| {
        let unseen = UNSEEN.about(db, &index_key)?.into_iter();
        unseen.filter_map(|it| change_requests::find(db, &it.deed).transpose()).collect()
    })
    .await
}

/// If the caller submitted this request and has not seen the decision, marks the response as unread
/// and adds any secret URL in the result, such as a password reset link.
pub(crate) async fn with_unseen_outcome(
    app: &Service,
    principal: &Principal,
    request: [u8; 16],
    mut response: ChangeRequestResponse,
) -> Result<ChangeRequestResponse, Problem> {
    if response.by != principal.login() {
        return Ok(response);
    }
    let Some(unseen) = app.with_db(move |db| UNSEEN.get(db, &request)).await? else {
        return Ok(response);
    };
    if let (Some(link), Some(Value::Object(answer))) = (unseen.link, &mut response.answer) {
        let url = cipher(app, unseen.salt)
            .await?
            .and_then(|it| it.decrypt(&Nonce::default(), &*link).ok());
        let field = secret_field(&response.path).to_owned();
        answer.extend(url.map(|url| (field, String::from_utf8_lossy(&url).into())));
    }
    Ok(ChangeRequestResponse { unseen: true, ..response })
}

pub(crate) async fn mark_seen(app: &Service, request: [u8; 16]) -> Result<(), Problem> {
    app.with_db(move |db| UNSEEN.forget(db, &request)).await
}
