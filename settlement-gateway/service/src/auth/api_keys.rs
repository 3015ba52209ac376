//! API keys for the bank and its customers: scopes, limits, expiry, rotation and revocation. Only
//! hashes of the secrets are stored.

use super::issuers::Issuer;
use super::recent_login;
use crate::command::{Call, Caller, Command, NoParams, act, change, find_page};
use crate::current_customer::Customer;
use crate::error::Problem;
use crate::idempotency::IdempotencyScope;
use crate::paging::{Page, Paged, paged};
use crate::safety::recovery_records::{self, Fact};
use crate::{Service, parse, random, secret, validate};
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::db::created::{self, Subject};
use hundi_gateway_storage::db::integrations::{
    self, KEYS, Key, KeyLimits, StoredApiKey, parse_holder_id,
};
use hundi_gateway_storage::db::revocations::{Credential, fingerprint};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::integrations::ApiScope::{Manage, Read, Refund, TakePayments};
use hundi_gateway_types::dto::integrations::{
    AddKey, Key as KeyResponse, KeyStatus, Keys, RotateKey,
};
use hundi_journal::account::CustomerId;

/// Returns the API key endpoints, which all require `role`.
pub fn commands<By: Caller>(role: By::Role) -> Vec<Command<By>> {
    vec![
        find_page("/v1/keys", "List API keys", list).requires_role(role),
        change(role, "/v1/keys", "Create an API key", add)
            .audited()
            .idempotent(IdempotencyScope::Creation),
        change(role, "/v1/keys/{id}/rotate", "Rotate an API key's secret", rotate)
            .audited()
            .idempotent(IdempotencyScope::Creation),
        act(role, "/v1/keys/{id}/end", "Revoke an API key", revoke).audited(),
    ]
}

/// The prefix that distinguishes API keys from other bearer tokens.
pub const PREFIX: &str = "key-";
const DAY: u64 = 86_400;
/// Default and maximum lifetime of an API key, in seconds.
const LIFETIME: (u64, u64) = (365 * DAY, 5 * 366 * DAY);
/// Default and maximum time for which the old secret stays valid after rotation, in seconds.
const OVERLAP: (u64, u64) = (DAY, 30 * DAY);
/// Maximum API keys per customer.
const KEYS_MAX: usize = 50;
const NAME_CHARS_MAX: usize = 200;
/// Minimum interval between updates of a key's last-used timestamp.
const LAST_USED_INTERVAL_SECONDS: u64 = 60;

/// Builds the response for a key, without its secret.
fn render(db: &dyn Database, stored: StoredApiKey, now: u64) -> Result<KeyResponse, StoreError> {
    let (key, limits) = stored.into_parts();
    // Rotating a key resets `made` and sets `old_ends`.
    let original = key.old_ends.is_none().then_some(key.made);
    Ok(KeyResponse {
        status: if key.ends <= now { KeyStatus::Expired } else { KeyStatus::Active },
        created_at: created::find(db, &Subject::ApiKey(key.id.clone()))?.or(original),
        id: key.id,
        name: key.name,
        account: key.account,
        rights: key.rights,
        made: key.made,
        expires_at: key.ends,
        ends: key.ends,
        old_ends: key.old_ends,
        used: key.used,
        secret: None,
        accounts: limits.accounts,
        refund_orders_only: limits.refund_orders_only,
    })
}

/// Returns the 401 error for an unknown, expired or revoked API key.
pub fn invalid_key() -> Problem {
    Problem::unauthorised("this API key is expired, revoked or not valid here: create a new one")
        .with_code(ErrorCode::NoLogin)
}

/// Resolves a token to its API key and the secret's expiry, and updates the last-used timestamp.
pub fn authenticate(
    db: &dyn Database,
    token: &str,
    now: u64,
) -> Result<Option<(StoredApiKey, u64)>, StoreError> {
    let id = token.strip_prefix(PREFIX).and_then(|it| it.split_once('-')?.0.parse().ok());
    let Some(CustomerId(id)) = id else { return Ok(None) };
    let Some(stored) = KEYS.get(db, &id)? else { return Ok(None) };
    let Some(ends) = stored.secret_expiry(token).filter(|ends| now < *ends) else {
        return Ok(None);
    };
    if stored.key.used.is_none_or(|used| used + LAST_USED_INTERVAL_SECONDS <= now) {
        let updated =
            StoredApiKey { key: Key { used: Some(now), ..stored.key.clone() }, ..stored.clone() };
        // Ignore a failure to save the last-used time, so that API clients can still read when the
        // disk is full.
        let _noted = KEYS.swap(db, &id, &stored, &updated);
    }
    Ok(Some((stored, ends)))
}

/// Returns the owner ID for the caller's API keys and webhooks: the customer's user ID, or an empty
/// string if the caller acts for the bank.
pub fn caller_key(by: &impl Caller) -> String {
    by.customer().map(|it| it.key.clone()).unwrap_or_default()
}

/// Stops staff from creating API key or webhook secrets. An API key would let them bypass
/// maker-checker approval, and any new secret would be shown to the colleague who approves the
/// request.
pub fn forbid_staff(by: &impl Caller, command: &str) -> Result<(), Problem> {
    if by.acts_for_staff() {
        return Err(Problem::forbidden(format!(
            "only the operator can do this: run `hundi-gateway {command}` on the gateway host"
        )));
    }
    Ok(())
}

/// Lists one customer's API keys, or all keys if `who` is empty (the bank).
async fn visible_keys(app: &Service, who: String) -> Result<Vec<StoredApiKey>, Problem> {
    let mut keys = app.with_db(move |db| integrations::visible_to(db, &KEYS, &who)).await?;
    keys.sort_by_key(|it| it.key.made);
    Ok(keys)
}

async fn list<By: Caller>(
    Call { app, by, .. }: Call<By>,
    _: NoParams,
    page: Page,
) -> Result<Paged<Keys>, Problem> {
    let (who, id) = (caller_key(&by), |it: &StoredApiKey| it.key.id.clone());
    let mut keys: Vec<StoredApiKey> = Vec::new();
    let next = if who.is_empty() && !page.is_default() {
        let cut = page.cut_with_stored(&app, &mut keys, id, |db, after, limit| {
            integrations::all_after(db, &KEYS, after, limit)
        });
        cut.await?
    } else {
        keys = visible_keys(&app, who).await?;
        page.cut(&mut keys, id)?
    };
    let keys =
        app.with_db_at(move |db, now| keys.into_iter().map(|it| render(db, it, now)).collect());
    Ok(paged(Keys { keys: keys.await? }, next))
}

fn bounded_duration(
    wanted: Option<u64>,
    (usual, most): (u64, u64),
    name: &str,
) -> Result<u64, Problem> {
    let long =
        || Problem::input(format!("{name} must be at most {} days, given in seconds", most / DAY));
    Some(wanted.unwrap_or(usual)).filter(|it| *it <= most).ok_or_else(long)
}

/// Validates the limits of a new key. `owner` is `None` for the bank's own key.
fn parse_limits(owner: Option<&Customer>, body: &AddKey) -> Result<KeyLimits, Problem> {
    let mut limits = KeyLimits { accounts: None, refund_orders_only: body.refund_orders_only };
    let Some(owner) = owner else {
        if body.accounts.is_some() || body.refund_orders_only {
            return Err(Problem::input(
                "the bank's keys cover all accounts: omit `accounts` and `refund_orders_only`, or have the customer create the key",
            ));
        }
        return Ok(limits);
    };
    let Some(named) = &body.accounts else { return Ok(limits) };
    if named.is_empty() {
        return Err(Problem::input("`accounts` is empty: name at least one, or omit it for all"));
    }
    let accounts = limits.accounts.insert(Vec::new());
    for text in named {
        let id = owner.account(Some(text))?.0.to_string();
        if !accounts.contains(&id) {
            accounts.push(id);
        }
    }
    Ok(limits)
}

async fn add<By: Caller>(
    Call { app, by, .. }: Call<By>,
    mut body: AddKey,
) -> Result<KeyResponse, Problem> {
    forbid_staff(&by, "api-key add")?;
    if let Some(me) = by.customer() {
        recent_login::require(&app, me).await?;
    }
    body.rights.sort();
    body.rights.dedup();
    if body.rights.is_empty() {
        return Err(Problem::input("an API key needs at least one scope, such as read"));
    }
    if body.expires_s == Some(0) {
        return Err(Problem::input("this key would expire immediately: set a longer lifetime"));
    }
    let limits = parse_limits(by.customer(), &body)?;
    let (who, id, made) = (caller_key(&by), CustomerId(random()?), app.clock.now());
    if !who.is_empty() && visible_keys(&app, who.clone()).await?.len() >= KEYS_MAX {
        return Err(Problem::conflict(format!("you have {KEYS_MAX} keys: revoke one first")));
    }
    let first = |me: &Customer| me.account(None).map(|(account, _)| account.to_string());
    let key = Key {
        id: id.to_string(),
        name: validate::line(&body.name, "name", NAME_CHARS_MAX)?,
        account: by.customer().map(first).transpose()?,
        rights: body.rights,
        made,
        ends: made + bounded_duration(body.expires_s, LIFETIME, "expires_s")?,
        old_ends: None,
        used: None,
    };
    let token = format!("{PREFIX}{id}-{}", secret()?);
    let stored = StoredApiKey::new(key, who, limits, &token);
    let added = app.with_db(move |db| {
        let owner = parse_holder_id(&stored.who);
        created::record(db, &Subject::ApiKey(id.to_string()), owner, made)?;
        let shown = render(db, stored.clone(), made)?;
        KEYS.add(db, &id.0, owner, stored).map(|_| shown)
    });
    Ok(KeyResponse { secret: Some(token), ..added.await? })
}

/// Creates an API key with a fixed, public secret for the sandbox's demo merchant, so that example
/// code and shop configurations work in every sandbox. Idempotent.
pub async fn add_sandbox_key(app: &Service, merchant: &Customer) -> Result<String, Problem> {
    let (id, made) = (CustomerId(1_u128.to_be_bytes()), app.clock.now());
    let key = Key {
        id: id.to_string(),
        name: "Sandbox".to_owned(),
        account: Some(merchant.account(None)?.0.to_string()),
        rights: vec![Read, TakePayments, Refund, Manage],
        made,
        ends: made + LIFETIME.1,
        old_ends: None,
        used: None,
    };
    let (token, who) = (format!("{PREFIX}{id}-sandbox"), merchant.key.clone());
    let stored = StoredApiKey::new(key, who, KeyLimits::default(), &token);
    app.with_db(move |db| KEYS.add(db, &id.0, parse_holder_id(&stored.who), stored)).await?;
    Ok(token)
}

/// Loads an API key by ID. Customers can only see their own keys.
async fn find_key(
    app: &Service,
    who: &str,
    id: &str,
) -> Result<(CustomerId, StoredApiKey), Problem> {
    let id: CustomerId = parse(id, "key")?;
    let stored = app.with_db(move |db| KEYS.get(db, &id.0)).await?;
    let stored = stored.filter(|it| who.is_empty() || it.who == who);
    Ok((id, stored.ok_or_else(|| Problem::not_found("there is no such key"))?))
}

async fn rotate<By: Caller>(
    Call { app, by, at, .. }: Call<By>,
    body: RotateKey,
) -> Result<KeyResponse, Problem> {
    forbid_staff(&by, "api-key rotate")?;
    if let Some(me) = by.customer() {
        recent_login::require(&app, me).await?;
    }
    let overlap = bounded_duration(body.overlap_s, OVERLAP, "overlap_s")?;
    loop {
        let (id, stored) = find_key(&app, &caller_key(&by), &at).await?;
        if stored.who != caller_key(&by) {
            return Err(Problem::forbidden(
                "this is a customer's key: the bank can only revoke it",
            ));
        }
        let (token, made, was) =
            (format!("{PREFIX}{id}-{}", secret()?), app.clock.now(), &stored.key);
        let (ends, old_ends) = (made + (was.ends - was.made), Some(was.ends.min(made + overlap)));
        let key = Key { made, ends, old_ends, ..was.clone() };
        let new = StoredApiKey {
            key,
            hash: stored.hash_of(&token),
            old_hash: stored.hash.clone(),
            ..stored.clone()
        };
        let retired =
            [(&stored.old_hash, made), (&stored.hash, old_ends.unwrap_or(made))].into_iter();
        let retired = retired.filter(|(hash, _)| !hash.is_empty()).map(|(hash, ends)| {
            Fact::SecretRetired { key: id.0, fingerprint: fingerprint(hash), ends }
        });
        let retired = retired.collect();
        let swapped = app.with_db(move |db| {
            Ok((render(db, new.clone(), made)?, KEYS.swap(db, &id.0, &stored, &new)?))
        });
        let (shown, current) = swapped.await?;
        if current.is_some_and(|it| it.hash == it.hash_of(&token)) {
            app.state.invalidate_caches();
            recovery_records::record_all(&app, retired).await?;
            return Ok(KeyResponse { secret: Some(token), ..shown });
        }
    }
}

async fn revoke<By: Caller>(Call { app, by, at, .. }: Call<By>) -> Result<KeyResponse, Problem> {
    let (id, stored) = find_key(&app, &caller_key(&by), &at).await?;
    let issuer = Issuer::ApiKey { id, owner: stored.who.clone() };
    let shown = app.with_db_at(move |db, now| render(db, stored, now)).await?;
    issuer.withdraw_all(&app).await?;
    recovery_records::record_all(&app, Fact::for_revocations(&[Credential::Key { id: id.0 }]))
        .await?;
    issuer.withdraw_all(&app).await?;
    let (status, ends) = (KeyStatus::Revoked, app.clock.now());
    Ok(KeyResponse { status, expires_at: ends, ends, old_ends: None, ..shown })
}
