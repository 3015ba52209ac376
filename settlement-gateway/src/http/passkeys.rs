//! Passkey (WebAuthn) registration and login, for the customer portal and the back office.
//!
//! Each web app has its own origin, and a passkey is valid only where it was registered.

use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode};
use axum::{Extension, Json};
use hundi_api::customer::ActiveStatus;
use hundi_gateway_service::auth::passkeys::Passkeys;
use hundi_gateway_service::auth::staff_login::revoke_sessions;
use hundi_gateway_service::auth::{passwords, recent_login};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::input::{Body, QueryResult, query_params};
use hundi_gateway_service::paging::{Page, Paged, paged};
use hundi_gateway_service::rbac::PasskeyUser;
use hundi_gateway_service::safety::recovery_records;
use hundi_gateway_service::{Service, parse, secret, validate};
use hundi_gateway_storage::db::passkeys::{self, Passkey as StoredPasskey};
use hundi_gateway_storage::db::revocations;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::passkeys::{
    AddPasskey, Passkey, PasskeyChallenge, PasskeyLogin, PasskeySite, Passkeys as PasskeyList,
};
use hundi_node::api::guard;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::sync::Arc;
use webauthn_rs::prelude::{
    DiscoverableAuthentication, Passkey as Credential, PasskeyRegistration, Uuid,
};

/// Lifetime of a challenge, in seconds. It leaves the user time to give a fingerprint or PIN.
const CHALLENGE_SECONDS: u64 = 5 * 60;
/// Maximum number of pending challenges. Unauthenticated clients can create them, hence the cap.
const CHALLENGES_MAX: u64 = 10_000;
/// Maximum number of passkeys per user, well above a realistic number of devices.
const PASSKEYS_MAX: usize = 20;

/// Router state that lets the staff-facing and customer-facing servers share handlers, such as
/// those for passkeys.
pub(crate) trait ListenerState: Send + Sync + 'static {
    /// Returns the service that holds the business logic.
    fn app(&self) -> &Service;
    /// Returns the WebAuthn configuration for this listener's origin.
    fn passkeys(&self) -> &Passkeys;
}

type CurrentOwner = Extension<Option<PasskeyUser>>;

fn require_owner(me: Option<PasskeyUser>) -> Result<PasskeyUser, Problem> {
    me.ok_or_else(|| {
        let detail =
            "passkeys require a password: log in with yours, or ask the bank for a link to set one";
        Problem::conflict(detail).with_code(ErrorCode::NoPassword)
    })
}

/// Derives the WebAuthn user handle. It is a hash, so it contains no personal data.
fn user_handle(user_key: &str) -> Uuid {
    let hash = blake3::derive_key("hundi 2026 owner of a passkey", user_key.as_bytes());
    Uuid::from_bytes(std::array::from_fn(|at| hash[at]))
}

/// Returns the origin at which passkeys are valid. The web app offers them only at that origin.
pub(crate) async fn get_origin<D: ListenerState>(
    State(listener): State<Arc<D>>,
) -> Result<Json<PasskeySite>, Problem> {
    let passkeys = listener.passkeys();
    passkeys.verifier().map(|_| Json(PasskeySite { origin: passkeys.origin.clone() }))
}

/// Starts a passkey login with a challenge that any passkey for this origin can sign.
pub(crate) async fn start_login<D: ListenerState>(
    State(listener): State<Arc<D>>,
) -> Result<Json<PasskeyChallenge>, Problem> {
    let verifier = listener.passkeys().verifier()?;
    let (ceremony, expected) =
        verifier.start_discoverable_authentication().map_err(internal_error)?;
    store_challenge(listener.app(), String::new(), &ceremony.public_key, &expected).await
}

/// Verifies a signed login challenge and returns the user ID of the passkey's owner. The ID must
/// start with `kind`: `staff:` for staff, or `holder:` for customers.
pub(crate) async fn log_in(
    listener: &impl ListenerState,
    login: PasskeyLogin,
    kind: &'static str,
) -> Result<String, Problem> {
    let (app, verifier, credential) =
        (listener.app(), listener.passkeys().verifier()?, login.credential);
    let refused = || {
        let detail =
            "this passkey is unknown or was rejected: log in with your password and add it again";
        Problem::new(StatusCode::UNAUTHORIZED, detail).with_code(ErrorCode::NoLogin)
    };
    let expected: DiscoverableAuthentication = take_challenge(app, &login.challenge, "").await?;
    let (claimed_handle, id) =
        verifier.identify_discoverable_authentication(&credential).map_err(|_| refused())?;
    let id = blake3::hash(id);
    let stored = app.with_db(move |db| passkeys::find(db, id)).await?;
    let stored = stored.filter(|stored| {
        stored.who.starts_with(kind) && user_handle(&stored.who) == claimed_handle
    });
    let stored = stored.ok_or_else(refused)?;
    let user_key = stored.who.clone();
    passwords::record_attempt(app, &user_key, app.clock.now()).await?;
    let mut key: Credential = serde_json::from_str(&stored.credential).map_err(internal_error)?;
    let seen = verifier.finish_discoverable_authentication_v2(&credential, expected, &key);
    let seen = seen.map_err(|error| {
        tracing::info!(%error, "passkey login rejected");
        refused()
    })?;
    key.update_credential(&seen);
    let after = serde_json::to_string(&key).map_err(internal_error)?;
    let used = app.with_db_at(move |db, now| passkeys::record_use(db, &stored, after, now));
    if !used.await? {
        return Err(refused());
    }
    passwords::reset_attempts(app, &user_key).await?;
    Ok(user_key)
}

/// Lists the caller's passkeys.
pub(crate) async fn list<D: ListenerState>(
    State(listener): State<Arc<D>>,
    Extension(me): CurrentOwner,
    page: QueryResult<Page>,
) -> Result<Json<Paged<PasskeyList>>, Problem> {
    let (page, mut list) = (query_params(page)?, render_all(&*listener, me).await?);
    let next = page.cut(&mut list.passkeys, |it| it.id.clone())?;
    Ok(Json(paged(list, next)))
}

async fn render_all(
    listener: &impl ListenerState,
    me: Option<PasskeyUser>,
) -> Result<PasskeyList, Problem> {
    listener.passkeys().verifier()?;
    let stored = load_passkeys(listener.app(), require_owner(me)?.user_key).await?;
    let render = |stored: StoredPasskey| Passkey {
        id: stored.id.to_string(),
        name: stored.name,
        added: stored.added,
        used: Some(stored.used).filter(|used| *used > 0),
        status: ActiveStatus::Active,
        created_at: stored.added,
    };
    Ok(PasskeyList { passkeys: stored.into_iter().map(render).collect() })
}

async fn load_passkeys(app: &Service, user_key: String) -> Result<Vec<StoredPasskey>, Problem> {
    app.with_db(move |db| passkeys::for_user(db, &user_key)).await
}

/// Starts passkey registration and returns the challenge for the browser. Only this step needs a
/// recent login, because the challenge is secret and short-lived.
pub(crate) async fn start_registration<D: ListenerState>(
    State(listener): State<Arc<D>>,
    Extension(me): CurrentOwner,
    headers: HeaderMap,
) -> Result<Json<PasskeyChallenge>, Problem> {
    let (verifier, me) = (listener.passkeys().verifier()?, require_owner(me)?);
    let token = blake3::hash(guard::bearer(&headers).unwrap_or_default().as_bytes());
    recent_login::require_session(listener.app(), token).await?;
    let stored = load_passkeys(listener.app(), me.user_key.clone()).await?;
    if stored.len() >= PASSKEYS_MAX {
        let detail = format!("you have {PASSKEYS_MAX} passkeys: remove one first");
        return Err(Problem::conflict(detail).with_code(ErrorCode::TooMany));
    }
    // Exclude existing credentials, so that an authenticator cannot register twice.
    let keys =
        stored.iter().filter_map(|it| serde_json::from_str::<Credential>(&it.credential).ok());
    let existing_ids = keys.map(|key| key.cred_id().clone()).collect();
    let begun = verifier.start_passkey_registration(
        user_handle(&me.user_key),
        &me.login,
        &me.name,
        Some(existing_ids),
    );
    let (mut ceremony, expected) = begun.map_err(internal_error)?;
    // Require a discoverable credential, so that logging in needs no user name or phone number.
    if let Some(wanted) = &mut ceremony.public_key.authenticator_selection {
        (wanted.resident_key, wanted.require_resident_key) = (None, true);
    }
    store_challenge(listener.app(), me.user_key, &ceremony.public_key, &expected).await
}

/// Completes passkey registration: verifies the new credential and stores it.
pub(crate) async fn add<D: ListenerState>(
    State(listener): State<Arc<D>>,
    Extension(me): CurrentOwner,
    Body(body): Body<AddPasskey>,
) -> Result<Json<PasskeyList>, Problem> {
    let (app, verifier, owner) =
        (listener.app(), listener.passkeys().verifier()?, require_owner(me.clone())?);
    let name = validate::name(&body.name)?;
    let expected: PasskeyRegistration =
        take_challenge(app, &body.challenge, &owner.user_key).await?;
    let refused = || {
        let detail = format!(
            "this passkey was not created for {}: open that page",
            listener.passkeys().origin
        );
        Problem::input(detail).with_code(ErrorCode::NoPasskey)
    };
    let made = verifier.finish_passkey_registration(&body.credential, &expected);
    let made = made.map_err(|error| {
        tracing::info!(%error, "passkey registration rejected");
        refused()
    })?;
    let new = StoredPasskey {
        id: blake3::hash(made.cred_id()),
        who: owner.user_key,
        name,
        credential: serde_json::to_string(&made).map_err(internal_error)?,
        added: app.clock.now(),
        used: 0,
    };
    if !app.with_db(move |db| passkeys::add(db, &new)).await? {
        return Err(Problem::conflict("this passkey is already registered: create a new one"));
    }
    render_all(&*listener, me).await.map(Json)
}

/// Revokes one of the caller's passkeys and returns the remaining ones.
pub(crate) async fn remove<D: ListenerState>(
    State(listener): State<Arc<D>>,
    Extension(me): CurrentOwner,
    Path(id): Path<String>,
    headers: HeaderMap,
) -> Result<Json<PasskeyList>, Problem> {
    let (id, user_key) = (parse(&id, "passkey")?, require_owner(me.clone())?.user_key);
    let app = listener.app();
    let found = app.with_db(move |db| passkeys::find(db, id)).await?;
    if let Some(own) = found.filter(|it| it.who == user_key) {
        // Whoever has the passkey may be logged in with it, or log in until it is gone.
        let current = guard::bearer(&headers).map(|it| blake3::hash(it.as_bytes()));
        revoke_sessions(app, user_key.clone(), current).await?;
        recovery_records::revoke(app, move |_, _| Ok(vec![revocations::passkey(&own)])).await?;
        revoke_sessions(app, user_key, current).await?;
    }
    render_all(&*listener, me).await.map(Json)
}

/// Stores a challenge in the database, so that any gateway instance can verify the response.
async fn store_challenge(
    app: &Service,
    user_key: String,
    options: &impl Serialize,
    expected: &impl Serialize,
) -> Result<Json<PasskeyChallenge>, Problem> {
    let (challenge, at) = (secret()?, app.clock.now());
    let options = serde_json::to_value(options).map_err(internal_error)?;
    let expected = serde_json::to_string(expected).map_err(internal_error)?;
    let hash = blake3::hash(challenge.as_bytes());
    let inserted = app.with_db(move |db| {
        passkeys::add_challenge(
            db,
            (hash, &user_key, expected),
            (at, at + CHALLENGE_SECONDS),
            CHALLENGES_MAX,
        )
    });
    if !inserted.await? {
        let detail = "too many passkey logins are in progress: use your password, or try again in five minutes";
        return Err(Problem::unavailable(detail));
    }
    Ok(Json(PasskeyChallenge { challenge, options }))
}

/// Loads and deletes a challenge's verification state, so that each challenge works only once.
async fn take_challenge<T: DeserializeOwned>(
    app: &Service,
    challenge: &str,
    user_key: &str,
) -> Result<T, Problem> {
    let (hash, user_key) = (blake3::hash(challenge.as_bytes()), user_key.to_owned());
    let expected =
        app.with_db_at(move |db, now| passkeys::take_challenge(db, hash, &user_key, now));
    let expected = expected.await?.ok_or_else(|| {
        Problem::conflict("this passkey request has expired or was already used: try again")
            .with_code(ErrorCode::NoChallenge)
    })?;
    serde_json::from_str(&expected).map_err(internal_error)
}

fn internal_error(error: impl ToString) -> Problem {
    Problem::new(StatusCode::INTERNAL_SERVER_ERROR, error)
}
