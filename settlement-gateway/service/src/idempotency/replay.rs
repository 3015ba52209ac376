//! Idempotency for requests that the ledger cannot deduplicate, such as creating an API key: the
//! first successful response is cached for a day and replayed to retries.
//!
//! Responses contain secrets, so one is replayed only to the credential that got it, or to a login
//! with all of the customer's rights. They are encrypted under the bank's encryption (sealing) key,
//! which is in neither the database nor its backups.

use super::keyed;
use crate::error::Problem;
use crate::secrets::cipher;
use crate::{Service, random};
use chacha20poly1305::Nonce;
use chacha20poly1305::aead::Aead;
use data_encoding::BASE64;
use futures::future::BoxFuture;
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::db::collections::Collection;
use hundi_gateway_storage::db::deadlines::{Deadline, Subject};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_journal::account::CustomerId;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

const ATTEMPTS: Collection<Attempt> = Collection::of("idempotent request");
const KEPT_SECONDS: u64 = 86_400;
/// Time after which a request that has stored no response is assumed to have crashed.
const ABANDONED_SECONDS: u64 = 60;
/// Number of polls, and the delay between them, while a retry waits for the original request to
/// finish.
const WAITS: (usize, Duration) = (30, Duration::from_millis(100));

/// A request with an idempotency key.
pub struct KeyedRequest {
    /// A hash of the caller, the path and the idempotency key.
    pub id: [u8; 16],
    /// A hash of `id` and the body.
    pub fingerprint: [u8; 16],
    /// A checksum of each field of the body, to name the one in which a later request differs.
    pub fields: BTreeMap<String, u16>,
    /// The [`credential`](super::credential) that sent it. Empty if it has all of the caller's rights.
    pub credential: String,
    /// The account that owns the cached response. Erasing that customer's data deletes it.
    pub account: Option<[u8; 16]>,
    /// Whether the handler is safe to run twice, so that a retry need not wait for an unfinished
    /// earlier request to time out.
    pub is_repeatable: bool,
}

#[derive(Clone, PartialEq, Serialize, Deserialize)]
struct Attempt {
    fingerprint: [u8; 16],
    started_at: u64,
    /// Random value that identifies this execution of the request, and salts its response's
    /// encryption key.
    salt: [u8; 16],
    /// The bank's public encryption key when the response was stored. The key may be rotated before
    /// a retry.
    sealing_key: [u8; 32],
    /// The cached response, encrypted and Base64-encoded. Empty once the customer's data is erased.
    response: Option<String>,
    /// The account or customer that the response describes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    subject: Option<String>,
    /// The `id` in the response.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    object: Option<String>,
    /// The request's credential and field checksums. Earlier releases did not store them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    origin: Option<(String, BTreeMap<String, u16>)>,
}

impl Attempt {
    fn is_visible_to(&self, request: &KeyedRequest) -> bool {
        request.credential.is_empty()
            || self.origin.as_ref().is_none_or(|(it, _)| *it == request.credential)
    }

    /// Returns the error for a request with the same key and another body.
    fn mismatch(&self, request: &KeyedRequest) -> Problem {
        let field =
            self.origin.as_ref().filter(|_| self.is_visible_to(request)).and_then(|(_, first)| {
                first
                    .keys()
                    .chain(request.fields.keys())
                    .find(|it| first.get(*it) != request.fields.get(*it))
            });
        match (field, &self.object) {
            (Some(field), Some(id)) => keyed::differs("object", id, field),
            (Some(field), None) => keyed::used(&format!("a request with a different `{field}`")),
            (None, _) => keyed::used("a request with another body"),
        }
    }
}

pub type Work = BoxFuture<'static, Result<Vec<u8>, Problem>>;

/// Runs `work`, or replays the cached response of an earlier run. After a failure, the idempotency
/// key can be used again.
pub async fn once(
    app: Arc<Service>,
    request: KeyedRequest,
    work: Work,
) -> Result<Vec<u8>, Problem> {
    // Spawn a task so that the response is cached even if the client disconnects, since that client
    // is the most likely to retry.
    tokio::spawn(async move { run(&app, request, work).await }).await.map_err(Problem::internal)?
}

async fn run(app: &Service, request: KeyedRequest, work: Work) -> Result<Vec<u8>, Problem> {
    let (id, attempt) = (request.id, claim(app, &request).await?);
    if !attempt.is_visible_to(&request) {
        // A repeatable handler finds the original itself, after checking this caller's rights.
        return if request.is_repeatable {
            work.await
        } else {
            Err(keyed::used("a request by another login or API key"))
        };
    }
    let cipher = cipher(app, attempt.salt, attempt.sealing_key)
        .await?
        .ok_or_else(|| Problem::unavailable("the bank is changing its keys: try again later"))?;
    if let Some(stored) = attempt.response {
        if stored.is_empty() {
            return Err(Problem::conflict(
                "this request has already succeeded, and its customer has since been erased: do not repeat it",
            ));
        }
        let sealed = BASE64.decode(stored.as_bytes()).map_err(Problem::internal)?;
        let response = cipher.decrypt(&Nonce::default(), &*sealed).map_err(Problem::internal)?;
        return Ok(migrated(&response).unwrap_or(response));
    }
    let done = work.await;
    let sealed = done.as_deref().ok().and_then(|it| cipher.encrypt(&Nonce::default(), it).ok());
    let json: Value =
        done.as_deref().ok().and_then(|it| serde_json::from_slice(it).ok()).unwrap_or_default();
    let text = |pointer: &str| Some(json.pointer(pointer)?.as_str()?.to_owned());
    let finished = Attempt {
        response: sealed.map(|it| BASE64.encode(&it)),
        subject: ["/account", "/holder", "/accounts/0", "/id"].into_iter().find_map(text),
        object: text("/id"),
        ..attempt.clone()
    };
    let stored = app.with_db(move |db| match finished.response {
        Some(_) => ATTEMPTS.swap(db, &id, &attempt, &finished).map(drop),
        None => ATTEMPTS.forget(db, &id),
    });
    // Return the outcome to the client even if caching it failed.
    let _logged = stored.await;
    done
}

/// Completes an API key or webhook that 0.2.0 stored without the standard fields that it sent.
fn migrated(response: &[u8]) -> Option<Vec<u8>> {
    let mut fields: Map<String, Value> = serde_json::from_slice(response).ok()?;
    let made = fields.get("made").filter(|_| !fields.contains_key("status"))?.clone();
    fields.extend(fields.get("ends").cloned().map(|ends| ("expires_at".to_owned(), ends)));
    fields.extend([("status".to_owned(), "active".into()), ("created_at".to_owned(), made)]);
    serde_json::to_vec(&fields).ok()
}

/// Returns the stored result for this idempotency key if the request has finished. Otherwise locks
/// the key for this request.
async fn claim(app: &Service, request: &KeyedRequest) -> Result<Attempt, Problem> {
    let KeyedRequest { id, fingerprint, account, is_repeatable, .. } = *request;
    let (salt, sealing_key) = (random()?, app.sealing.0);
    for _ in 0..WAITS.0 {
        let origin = Some((request.credential.clone(), request.fields.clone()));
        let current = app.with_db_at(move |db, now| {
            let new = Attempt {
                fingerprint,
                started_at: now,
                salt,
                sealing_key,
                response: None,
                subject: None,
                object: None,
                origin,
            };
            let purge =
                Deadline { at: now.saturating_add(KEPT_SECONDS), subject: Subject::Response, id };
            match ATTEMPTS.get(db, &id)? {
                None => {
                    db.change(&[ATTEMPTS.adding(&id, account, &new)?, purge.insert_stmt()?])?;
                    ATTEMPTS.get(db, &id)
                }
                Some(old)
                    if old.response.is_none()
                        && old.fingerprint == fingerprint
                        && (is_repeatable || old.started_at.abs_diff(now) > ABANDONED_SECONDS) =>
                {
                    db.change(&[purge.insert_stmt()?])?;
                    ATTEMPTS.swap(db, &id, &old, &new)
                }
                current => Ok(current),
            }
        });
        match current.await? {
            Some(it) if it.fingerprint != fingerprint => return Err(it.mismatch(request)),
            Some(it) if it.salt == salt || it.response.is_some() => return Ok(it),
            _ => tokio::time::sleep(WAITS.1).await,
        }
    }
    let detail = "a request with this Idempotency-Key is still running: retry with the same key";
    Err(Problem::conflict(detail).with_code(ErrorCode::InProgress).with_retry_after(WAITS.1))
}

/// Deletes a cached response if its retention period has passed.
pub fn purge(db: &dyn Database, id: &[u8; 16], now: u64) -> Result<(), StoreError> {
    match ATTEMPTS.get(db, id)? {
        Some(it) if it.started_at.saturating_add(KEPT_SECONDS) <= now => ATTEMPTS.forget(db, id),
        _ => Ok(()),
    }
}

/// Erases the cached responses about these accounts. Their idempotency keys stay marked as used, so
/// that a retry does not run again.
pub(crate) fn erase(db: &dyn Database, accounts: &[CustomerId]) -> Result<(), StoreError> {
    for (id, old) in ATTEMPTS.rest(db, &[])? {
        if old
            .subject
            .as_ref()
            .and_then(|it| it.parse().ok())
            .is_some_and(|it| accounts.contains(&it))
        {
            let new = Attempt { response: Some(String::new()), subject: None, ..old.clone() };
            ATTEMPTS.replace(db, &id, &old, &new)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_gateway_types::dto::integrations::{Key, KeyStatus};
    use serde_json::json;

    #[test]
    fn key_stored_without_standard_fields_is_replayed_with_them() {
        let stored =
            json!({ "id": "1", "name": "Till", "rights": [], "made": 5, "ends": 9, "secret": "s" });
        let replayed = migrated(stored.to_string().as_bytes()).unwrap();
        let key: Key = serde_json::from_slice(&replayed).unwrap();
        assert_eq!((key.status, key.created_at, key.expires_at), (KeyStatus::Active, Some(5), 9));
        assert_eq!(key.secret.as_deref(), Some("s"));
        assert_eq!(migrated(&replayed), None);
    }
}
