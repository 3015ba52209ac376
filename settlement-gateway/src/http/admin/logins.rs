//! Staff login, logout and password endpoints.

use super::App;
use crate::http::passkeys;
use axum::extract::State;
use axum::http::HeaderMap;
use axum::{Extension, Json};
use hundi_api::Done;
use hundi_gateway_service::auth::passwords;
use hundi_gateway_service::auth::staff::whole_secret;
use hundi_gateway_service::auth::staff_login::{
    describe_principal, reset_password, revoke_sessions,
};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::input::Body;
use hundi_gateway_service::rbac::{Principal, staff_user_key};
use hundi_gateway_service::safety::recovery_records::{self, Fact};
use hundi_gateway_service::{Service, secret};
use hundi_gateway_storage::db::staff::{self, Member};
use hundi_gateway_storage::db::{Database, logins, revocations};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::passkeys::PasskeyLogin;
use hundi_gateway_types::dto::staff::{ChangePassword, ChoosePassword, LogIn, LogOut, LoggedIn};
use hundi_node::api::guard;

/// Lifetime of a staff session, in seconds: one long working day.
const SESSION_SECONDS: u64 = 12 * 3_600;

pub(crate) async fn log_in(
    State(app): App,
    Body(body): Body<LogIn>,
) -> Result<Json<LoggedIn>, Problem> {
    let login = body.login.trim().to_lowercase();
    let key = staff_user_key(&login);
    passwords::record_attempt(&app, &key, app.clock.now()).await?;
    let lookup = app.with_db(move |db| {
        let member = staff::find(db, &login)?.filter(|member| member.ended == 0);
        Ok((member, logins::password_of(db, &staff_user_key(&login))?))
    });
    let (member, hash) = lookup.await?;
    let is_valid = app.state.passwords.verify(body.password, hash).await?;
    let wrong = || {
        let detail = "the login or the password is wrong";
        Problem::unauthorised(detail).with_code(ErrorCode::NoLogin)
    };
    let member = member.filter(|_| is_valid).ok_or_else(wrong)?;
    passwords::reset_attempts(&app, &key).await?;
    start_session(&app, member).await
}

pub(crate) async fn by_passkey(
    State(app): App,
    Body(body): Body<PasskeyLogin>,
) -> Result<Json<LoggedIn>, Problem> {
    let user_key = passkeys::log_in(&*app, body, "staff:").await?;
    start_session(&app, active_member(&app, user_key["staff:".len()..].to_owned()).await?).await
}

/// Looks up a staff member by login name. Fails if the login is unknown or revoked.
async fn active_member(app: &Service, login: String) -> Result<Member, Problem> {
    let member = app.with_db(move |db| staff::find(db, &login)).await?;
    let ended =
        || Problem::not_found("this login was revoked: ask an admin").with_code(ErrorCode::NoLink);
    member.filter(|member| member.ended == 0).ok_or_else(ended)
}

async fn start_session(app: &Service, member: Member) -> Result<Json<LoggedIn>, Problem> {
    let token = secret()?;
    let (user_key, hash, began) =
        (staff_user_key(&member.login), blake3::hash(token.as_bytes()), app.clock.now());
    let ends = began + SESSION_SECONDS;
    let store_session = move |db: &dyn Database| logins::log_in(db, &user_key, hash, (began, ends));
    app.with_db(store_session).await?;
    Ok(Json(LoggedIn { token, me: describe_principal(app, &Principal::Staff(member, ends)) }))
}

pub(crate) async fn set_password(
    State(app): App,
    Body(body): Body<ChoosePassword>,
) -> Result<Json<LoggedIn>, Problem> {
    let secret = whole_secret(&body.secret, body.link_code.as_deref())?;
    let login = match reset_password(&app, &secret, body.password, "staff:").await {
        Err(gone) if gone.to_dto().status == 404 && body.link_code.is_some() => {
            let detail = format!("the code is wrong, or {}", gone.to_dto().detail);
            return Err(Problem::not_found(detail).with_code(ErrorCode::NoLink));
        }
        login => login?,
    };
    start_session(&app, active_member(&app, login).await?).await
}

/// Changes the caller's password. A wrong old password counts towards the login lockout, so that an
/// unattended session cannot be used to guess it and take over the login.
pub(crate) async fn change_password(
    State(app): App,
    Extension(principal): Extension<Principal>,
    headers: HeaderMap,
    Body(body): Body<ChangePassword>,
) -> Result<Json<Done>, Problem> {
    let token = guard::bearer(&headers)
        .filter(|_| principal.is_staff())
        .map(|it| blake3::hash(it.as_bytes()));
    let token = token.ok_or_else(|| Problem::conflict("only staff logins have a password"))?;
    let (key, user_key) = (staff_user_key(principal.login()), staff_user_key(principal.login()));
    let new = app.state.passwords.hash(body.password).await?;
    // Report a lockout as 403, because a 401 makes the web app discard its session.
    let locked = |why: Problem| {
        if why.is_server_error() {
            why
        } else {
            Problem::forbidden(why.to_dto().detail).with_code(ErrorCode::Locked)
        }
    };
    passwords::record_attempt(&app, &key, app.clock.now()).await.map_err(locked)?;
    let hash = app.with_db(move |db| logins::password_of(db, &user_key)).await?;
    let old = hash.as_deref().map(|hash| revocations::password(&key, hash));
    if !app.state.passwords.verify(body.old, hash).await? {
        return Err(Problem::forbidden("your old password is wrong: type it again")
            .with_code(ErrorCode::NoPassword));
    }
    passwords::reset_attempts(&app, &key).await?;
    // Spawn a task so that a disconnect cannot cancel the change after the old password is revoked
    // but before the new one is stored.
    let changed = tokio::spawn(async move {
        revoke_sessions(&app, key.clone(), Some(token)).await?;
        recovery_records::record_all(&app, Fact::for_revocations(old.as_slice())).await?;
        app.with_db(move |db| logins::change_password(db, &key, &new, token)).await
    });
    changed.await.map_err(Problem::internal)??;
    Ok(Json(Done {}))
}

pub(crate) async fn log_out(
    State(app): App,
    Extension(principal): Extension<Principal>,
    headers: HeaderMap,
    Body(body): Body<LogOut>,
) -> Result<Json<Done>, Problem> {
    let token = guard::bearer(&headers).map(|token| blake3::hash(token.as_bytes()));
    if body.everywhere {
        revoke_sessions(&app, staff_user_key(principal.login()), None).await?;
    } else if let Some(token) = token {
        recovery_records::revoke(&app, move |db, _| revocations::session(db, token)).await?;
    }
    Ok(Json(Done {}))
}
