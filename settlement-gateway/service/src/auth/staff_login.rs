//! Staff sessions, plus session revocation and password resets for both staff and customers.

use super::issuers::Issuer;
use super::passwords;
use crate::Service;
use crate::command::{Call, Command, read};
use crate::error::Problem;
use crate::rbac::{self, Principal};
use crate::safety::recovery_records::{self, Fact};
use blake3::Hash;
use hundi_gateway_storage::db::revocations::{self, Credential};
use hundi_gateway_storage::db::staff::{self, Member};
use hundi_gateway_storage::db::{Database, holders, integrations, logins};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::staff::CurrentStaff;
use hundi_journal::account::CustomerId;
use hundi_ledger::id::PublicKey;

pub fn commands() -> Vec<Command> {
    vec![read("/v1/me", "Get the current user", current_user)]
}

/// Lifetime of a password reset link.
pub const LINK_SECONDS: u64 = 48 * 3_600;

/// Resolves a session token's hash to an active staff member and the session's expiry time.
pub(crate) async fn find_staff_session(
    app: &Service,
    token: Hash,
) -> Result<Option<(Member, u64)>, Problem> {
    let found = app.with_db_at(move |db, now| {
        let Some((who, ends)) = logins::find_session(db, token, now)? else { return Ok(None) };
        let Some(login) = who.strip_prefix("staff:") else { return Ok(None) };
        let member = staff::find(db, login)?.filter(|member| member.ended == 0);
        Ok(member.map(|member| (member, ends)))
    });
    found.await
}

/// Revokes all sessions of the device's owner, because a session on a lost phone can still pay
/// online. `but` exempts the session that reported the loss.
pub async fn revoke_owner_sessions(
    app: &Service,
    device: PublicKey,
    but: Option<Hash>,
) -> Result<(), Problem> {
    let customer = app.bank.ask(move |bank| Some(bank.authors().get(&device)?.customer)).await?;
    let Some(customer) = customer else { return Ok(()) };
    let holder = app.with_db(move |db| holders::holder_of(db, &customer)).await?;
    for who in holder.map(|it| it.key()).into_iter().chain([format!("account:{customer}")]) {
        revoke_sessions(app, who, but).await?;
    }
    Ok(())
}

/// Revokes all of a user's sessions, except the one whose token hash is `but`.
pub async fn revoke_sessions(app: &Service, who: String, but: Option<Hash>) -> Result<(), Problem> {
    let key = who.clone();
    recovery_records::revoke(app, move |db, now| revocations::sessions(db, &key, but, now)).await?;
    // The revocation above covered only the sessions active at that moment. Also delete expired
    // ones, and any created by a concurrent login.
    let ended = app.with_db_at(move |db, now| match but {
        Some(but) => logins::log_out_others(db, &who, but),
        None => logins::log_out_everywhere(db, &who, now),
    });
    ended.await?;
    app.state.invalidate_caches();
    Ok(())
}

/// Revokes a user's outstanding password reset links.
pub async fn revoke_links(app: &Service, who: String) -> Result<(), Problem> {
    recovery_records::revoke(app, move |db, _| revocations::links(db, &who)).await
}

/// Lists the accounts of the customer whose password a reset link replaces. Empty if the link is
/// invalid or sets a first password.
pub async fn accounts_being_reset(app: &Service, secret: &str) -> Result<Vec<CustomerId>, Problem> {
    let link = blake3::hash(secret.trim().as_bytes());
    app.with_db_at(move |db, now| {
        let Some(who) = logins::reset_link_user(db, link, now)? else { return Ok(Vec::new()) };
        let holder = logins::password_of(db, &who)?.and(integrations::parse_holder_id(&who));
        holder.map_or(Ok(Vec::new()), |id| holders::accounts_of(db, &id))
    })
    .await
}

/// Redeems a reset link: sets the password and revokes the user's previous credentials.
///
/// The link must belong to a user whose ID starts with `of` (`staff:` or `holder:`). Returns the ID
/// without that prefix.
pub async fn reset_password(
    app: &Service,
    secret: &str,
    password: String,
    of: &'static str,
) -> Result<String, Problem> {
    let secret = blake3::hash(secret.trim().as_bytes());
    let gone = || {
        let detail = "this link was already used, is older than two days, or has been replaced or withdrawn: ask for a new one";
        Problem::not_found(detail).with_code(ErrorCode::NoLink)
    };
    let who = app.with_db_at(move |db, now| logins::reset_link_user(db, secret, now)).await?;
    let who = who.filter(|who| who.starts_with(of)).ok_or_else(gone)?;
    let (hash, key) = (app.state.passwords.hash(password).await?, who.clone());
    let (owner, link) = (who.clone(), Credential::Link { hash: *secret.as_bytes() });
    let mut old = app.with_db_at(move |db, now| revocations::all(db, &owner, now)).await?;
    // Keep the reset link valid until the new password is stored, so that the user can retry if
    // this request is interrupted.
    old.remove(old.iter().position(|it| *it == link).ok_or_else(gone)?);
    recovery_records::record_all(app, Fact::for_revocations(&old)).await?;
    let choose = move |db: &dyn Database, now| {
        integrations::revoke_all(db, &key)?;
        logins::reset_password(db, &key, secret, &hash, now)
    };
    if !app.with_db_at(choose).await? {
        return Err(gone());
    }
    recovery_records::record_all(app, Fact::for_revocations(&[link])).await?;
    if let Some(login) = who.strip_prefix("staff:") {
        Issuer::Staff(login.to_owned()).withdraw_all(app).await?;
    }
    passwords::reset_attempts(app, &who).await?;
    app.state.invalidate_caches();
    Ok(who[of.len()..].to_owned())
}

async fn current_user(Call { app, by, .. }: Call) -> Result<CurrentStaff, Problem> {
    Ok(describe_principal(&app, &by))
}

pub fn describe_principal(app: &Service, principal: &Principal) -> CurrentStaff {
    let (name, expires_at) = match principal {
        Principal::Operator | Principal::ApiKey(_) | Principal::ChangeRequest { .. } => {
            ("the gateway's machine".to_owned(), None)
        }
        Principal::Staff(member, ends) => (member.name.clone(), Some(*ends)),
    };
    let rules = &app.state.config;
    CurrentStaff {
        login: principal.login().to_owned(),
        name,
        role: principal.role(),
        expires_at,
        bank: app.state.bank_name.clone(),
        time_zone: rules.zone.name().to_owned(),
        second_person_above: rbac::approval_threshold(&app.state.limits.shared, principal.role()),
    }
}
