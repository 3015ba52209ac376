//! Staff management: adding members, issuing password reset links and revoking access.

use super::issuers::{self, Issuer};
use super::staff_login::{LINK_SECONDS, revoke_links};
use crate::command::{Call, Caller, Command, act, change, read_page};
use crate::error::Problem;
use crate::rbac::{Principal, staff_user_key};
use crate::safety::recovery_records::{self, Fact, opaque_staff_id};
use crate::{Service, random, secret, validate};
use hundi_gateway_storage::db::issued::Issued;
use hundi_gateway_storage::db::staff::{self, Member};
use hundi_gateway_storage::db::{logins, revocations};
use hundi_gateway_types::dto::staff::Role::Admin;
use hundi_gateway_types::dto::staff::{
    AddMember, LoginLink, Member as MemberResponse, MemberState, Staff,
};
use hundi_service::money::plain_digit;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

pub fn commands() -> Vec<Command> {
    vec![
        read_page(
            "/v1/staff",
            "List staff members",
            list,
            |list| &mut list.staff,
            |it| it.login.clone(),
        ),
        // Approval is required, or an admin could create a second login to approve their own
        // changes.
        change(Admin, "/v1/staff", "Add or update a staff member", add)
            .requires_approval()
            .not_retryable(),
        act(Admin, "/v1/staff/{login}/link", "Issue a staff password reset link", link)
            .requires_approval()
            .not_retryable(),
        act(Admin, "/v1/staff/{login}/end", "Revoke a staff member's access", deactivate),
    ]
}

/// Allowed length of a login name.
const LOGIN_CHARS: RangeInclusive<usize> = 2..=32;

async fn list(Call { app, .. }: Call) -> Result<Staff, Problem> {
    show_all(&app).await
}

async fn show_all(app: &Service) -> Result<Staff, Problem> {
    let all = app.with_db(|db| {
        let seen: BTreeMap<String, u64> = logins::last_logins(db)?.into_iter().collect();
        let member = |member: Member| {
            let key = staff_user_key(&member.login);
            let has_password = logins::password_of(db, &key)?.is_some();
            Ok(render(member, has_password, seen.get(&key).copied()))
        };
        staff::all(db)?.into_iter().map(member).collect()
    });
    Ok(Staff { url: app.state.url.clone(), staff: all.await? })
}

fn render(member: Member, has_password: bool, seen: Option<u64>) -> MemberResponse {
    let Member { login, name, role, since, ended } = member;
    let status = match (ended, has_password) {
        (0, true) => MemberState::Active,
        (0, false) => MemberState::Invited,
        _ => MemberState::Ended,
    };
    MemberResponse { id: login.clone(), created_at: since, login, name, role, status, seen }
}

/// Adds a staff member or updates their name and role, and issues a link to set a password.
async fn add(Call { app, by, .. }: Call, body: AddMember) -> Result<LoginLink, Problem> {
    let (login, name) = (body.login.trim().to_lowercase(), validate::name(&body.name)?);
    let allowed =
        |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b".-".contains(&byte);
    if !LOGIN_CHARS.contains(&login.len()) || !login.bytes().all(allowed) {
        let (least, most) = LOGIN_CHARS.into_inner();
        return Err(Problem::input(format!(
            "a login must have {least} to {most} letters (a to z), digits, dots or hyphens, such as meera.iyer"
        )));
    }
    let member =
        Member { login: login.clone(), name, role: body.role, since: app.clock.now(), ended: 0 };
    let id = opaque_staff_id(&app, &login).await?;
    recovery_records::record(&app, Fact::Staff { member: id, role: member.role, ended: 0 }).await?;
    app.with_db(move |db| staff::upsert(db, &member)).await?;
    issue_reset_link(&app, &by, login).await
}

/// Issues a password reset link. The old password stays valid until the link is used.
async fn link(Call { app, by, at: login, .. }: Call) -> Result<LoginLink, Problem> {
    let member = find(&app, &login).await?;
    if member.ended > 0 {
        let detail = format!("{} no longer works here: add the login again first", member.name);
        return Err(Problem::conflict(detail));
    }
    issue_reset_link(&app, &by, member.login).await
}

/// Deactivates a staff member and immediately revokes all their credentials and sessions.
async fn deactivate(Call { app, at: login, .. }: Call) -> Result<Staff, Problem> {
    let member = find(&app, &login).await?;
    let (id, user_key) =
        (opaque_staff_id(&app, &member.login).await?, staff_user_key(&member.login));
    let issuer = Issuer::Staff(member.login.clone());
    issuer.withdraw_all(&app).await?;
    let credentials = app.with_db_at(move |db, now| revocations::all(db, &user_key, now));
    let mut all = Fact::for_revocations(&credentials.await?);
    all.push(Fact::Staff { member: id, role: member.role, ended: app.clock.now() });
    recovery_records::record_all(&app, all).await?;
    // Deactivate the member in the database, and delete any session that a concurrent login created
    // after their credentials were listed for revocation.
    let ended = app.with_db_at(move |db, now| {
        staff::upsert(db, &Member { ended: now, ..member.clone() })?;
        logins::revoke_all(db, &staff_user_key(&member.login), now)
    });
    ended.await?;
    issuer.withdraw_all(&app).await?;
    show_all(&app).await
}

async fn find(app: &Service, login: &str) -> Result<Member, Problem> {
    let wanted = login.to_owned();
    let found = app.with_db(move |db| staff::find(db, &wanted)).await?;
    found.ok_or_else(|| Problem::not_found(format!("no staff member has the login {login:?}")))
}

/// Marks a link that works only together with a code.
const SPLIT_PREFIX: &str = "part-";

/// Issues a link for setting a password. If staff have asked for it, the secret is split into the
/// link, for the checker, and a code, for the maker. Either could otherwise log in as the colleague,
/// and then approve their own changes.
async fn issue_reset_link(
    app: &Service,
    by: &Principal,
    login: String,
) -> Result<LoginLink, Problem> {
    revoke_links(app, staff_user_key(&login)).await?;
    let link_code = by.acts_for_staff().then(new_code).transpose()?;
    let secret = format!("{}{}", if link_code.is_some() { SPLIT_PREFIX } else { "" }, secret()?);
    let hash = blake3::hash(whole_secret(&secret, link_code.as_deref())?.as_bytes());
    let (user_key, at) = (staff_user_key(&login), app.clock.now());
    let ends = at + LINK_SECONDS;
    app.with_db(move |db| logins::add_reset_link(db, &user_key, hash, (at, ends))).await?;
    issuers::record(app, by, Issued::Link(*hash.as_bytes()), ends).await?;
    Ok(LoginLink {
        login,
        url: format!("{}#set={secret}", app.state.url),
        link_code,
        expires_at: ends,
    })
}

/// Returns 16 random digits in groups of four: too many to guess in a link's lifetime.
fn new_code() -> Result<String, Problem> {
    let number = u128::from_be_bytes(random()?);
    let groups = [0, 1, 2, 3].map(|at| format!("{:04}", number / 10_000_u128.pow(at) % 10_000));
    Ok(groups.join(" "))
}

/// Joins the secret in a staff member's link with its code, if the link has one.
pub fn whole_secret(secret: &str, code: Option<&str>) -> Result<String, Problem> {
    let secret = secret.trim();
    if !secret.starts_with(SPLIT_PREFIX) {
        return Ok(secret.to_owned());
    }
    let code = code.ok_or_else(|| {
        Problem::input("this link needs its code: get it from the admin who asked for the link")
    })?;
    let digits = code.chars().map(plain_digit).filter(char::is_ascii_digit);
    Ok(secret.chars().chain(digits).collect())
}
