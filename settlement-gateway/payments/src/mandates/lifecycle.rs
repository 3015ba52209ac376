//! Life cycle of a delegation or guardianship (mandate): invite, accept or decline, suspend and
//! resume, change the spending policy, revoke. All requests are idempotent.

use super::policies::{self, PolicyChoice};
use super::{find_own, list, load, load_all, render, require_role};
use crate::offline::supervised;
use crate::payments::payees::resolve_payee;
use crate::policy::changes;
use hundi_gateway_service::auth::recent_login;
use hundi_gateway_service::command::{NoParams, act, change, find_page, read};
use hundi_gateway_service::current_customer::AccessLevel::Authenticated;
use hundi_gateway_service::current_customer::{Call, Command, Customer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::IdempotencyScope;
use hundi_gateway_service::paging::{Page, Paged, paged};
use hundi_gateway_service::{Service, random};
use hundi_gateway_storage::db::deadlines::{self, Deadline, Subject};
use hundi_gateway_storage::db::mandate_log::Change;
use hundi_gateway_storage::db::mandates::Kind::{self, Delegation, Minor};
use hundi_gateway_storage::db::mandates::{self, Mandate};
use hundi_gateway_storage::db::{customer_details, guardians};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::MandateId;
use hundi_gateway_types::base::policy::Policy;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::mandates::{MandateResponse, Role, SpendingPolicy, Suspension};
use hundi_journal::account::CustomerId;
use hundi_ledger::money::Currency;
use hundi_service::money::parse_currency;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub(super) fn commands() -> Vec<Command> {
    use Change::{Accepted, Declined, Resumed, Revoked};
    const SUSPENDED: Change = Change::Suspended(Suspension::Supervisor);
    let get = |kind: Kind, path, summary| {
        read(path, summary, move |call| show(call, kind)).scopes(&[Read])
    };
    let create = |kind: Kind, path, summary| {
        change(Authenticated, path, summary, move |call, body| invite(call, kind, body))
            .idempotent(IdempotencyScope::Creation)
    };
    let edit = |kind: Kind, path, summary| {
        change(Authenticated, path, summary, move |call, body| set_policy(call, kind, body))
    };
    let step = |kind: Kind, to: Change, path, summary| {
        act(Authenticated, path, summary, move |call| transition(call, kind, to.clone()))
    };
    vec![
        find_page("/v1/delegations", "List delegations, as owner or delegate", delegations)
            .scopes(&[Read]),
        create(Delegation, "/v1/delegations", "Invite a delegate"),
        get(Delegation, "/v1/delegations/{id}", "Get a delegation"),
        step(Delegation, Accepted, "/v1/delegations/{id}/accept", "Accept a delegation"),
        step(Delegation, Declined, "/v1/delegations/{id}/decline", "Decline a delegation"),
        step(Delegation, SUSPENDED, "/v1/delegations/{id}/suspend", "Suspend a delegation"),
        step(Delegation, Resumed, "/v1/delegations/{id}/resume", "Resume a delegation"),
        step(Delegation, Revoked, "/v1/delegations/{id}/revoke", "Revoke a delegation"),
        edit(Delegation, "/v1/delegations/{id}/policy", "Replace a delegate's policy"),
        find_page("/v1/minors", "List guardianships, as guardian or minor", minors).scopes(&[Read]),
        create(Minor, "/v1/minors", "Offer to be a minor's guardian"),
        get(Minor, "/v1/minors/{id}", "Get a guardianship"),
        step(Minor, Accepted, "/v1/minors/{id}/accept", "Accept a guardian"),
        step(Minor, Declined, "/v1/minors/{id}/decline", "Decline a guardian"),
        step(Minor, SUSPENDED, "/v1/minors/{id}/suspend", "Suspend a minor's payments"),
        step(Minor, Resumed, "/v1/minors/{id}/resume", "Resume a minor's payments"),
        step(Minor, Revoked, "/v1/minors/{id}/revoke", "End a guardianship"),
        edit(Minor, "/v1/minors/{id}/policy", "Replace a minor's policy"),
    ]
}

/// Maximum number of open delegations and guardianships per customer in each role (supervisor or
/// spender).
const OPEN_MAX: usize = 20;
/// Maximum number of invitations that a customer can send in 24 hours. Each is stored permanently
/// in the journal.
const DAILY_INVITATIONS_MAX: usize = 40;

/// The caller's delegations, open ones first.
#[derive(Serialize, ToSchema)]
struct Delegations {
    delegations: Vec<MandateResponse>,
}

/// The caller's guardianships, open ones first.
#[derive(Serialize, ToSchema)]
struct Minors {
    minors: Vec<MandateResponse>,
}

/// An invitation with either a policy or the name of a template.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct NewMandate {
    /// The delegate or minor, in any form that identifies a payee.
    to: String,
    /// The caller's account. Defaults to the primary one.
    from: Option<String>,
    policy: Option<SpendingPolicy>,
    template: Option<String>,
}

async fn delegations(
    Call { app, by: me, .. }: Call,
    _: NoParams,
    page: Page,
) -> Result<Paged<Delegations>, Problem> {
    let (delegations, next) =
        list(&app, me.all_accounts(), Some(Delegation), &me.reach, page).await?;
    Ok(paged(Delegations { delegations }, next))
}

async fn minors(
    Call { app, by: me, .. }: Call,
    _: NoParams,
    page: Page,
) -> Result<Paged<Minors>, Problem> {
    let (minors, next) = list(&app, me.all_accounts(), Some(Minor), &me.reach, page).await?;
    Ok(paged(Minors { minors }, next))
}

async fn show(
    Call { app, by: me, at: id, .. }: Call,
    kind: Kind,
) -> Result<MandateResponse, Problem> {
    let (mandate, role) = find_own(&app, &me, kind, &id).await?;
    render(&app, mandate, role).await
}

async fn invite(
    Call { app, by: me, .. }: Call,
    kind: Kind,
    body: NewMandate,
) -> Result<MandateResponse, Problem> {
    let NewMandate { to, from, policy, template } = body;
    let (supervisor, own) = me.account(from.as_deref())?;
    check_may_grant(&app, &me)?;
    app.cache.check_lookup_rate(&me.key)?;
    let (spender, theirs) = resolve_payee(&app, &me, &to, &[own.currency]).await?.account;
    let currency = if kind == Delegation { own.currency } else { theirs.currency };
    let policy =
        policies::parse(&app, &me, (kind, currency), PolicyChoice { policy, template }).await?;
    let new = draft(&app, kind, [*supervisor, spender], currency, policy).await?;

    let (now, mut given) = (new.created_at, load_all(&app, me.all_accounts()).await?);
    given.retain(|(_, role)| *role == Role::Supervisor);
    let recent =
        given.iter().filter(|(it, _)| it.created_at.abs_diff(now) < hundi_risk::DAY).count();
    given.retain(|(it, _)| it.is_open(now));
    let parties = |it: &Mandate| (it.kind, it.supervisor, it.spender);
    if let Some((existing, role)) = given.iter().find(|(it, _)| parties(it) == parties(&new)) {
        if existing.policy == new.policy {
            return render(&app, existing.clone(), *role).await;
        }
        let detail =
            format!("you have already invited {}: change that policy instead", theirs.name);
        return Err(Problem::conflict(detail).with_code(ErrorCode::MandateExists));
    }
    if kind == Delegation {
        recent_login::require(&app, &me).await?;
    }
    let mut received = load_all(&app, vec![spender]).await?;
    received.retain(|(it, role)| *role == Role::Spender && it.is_open(now));
    let is_too_fast = app.state.is_throttled && recent >= DAILY_INVITATIONS_MAX;
    if given.len().max(received.len()) >= OPEN_MAX || is_too_fast {
        let detail =
            "too many invitations are open or were sent today: revoke one, or try tomorrow";
        return Err(Problem::conflict(detail).with_code(ErrorCode::ManyMandates));
    }
    let at = new.created_at.saturating_add(mandates::INVITATION_SECONDS);
    let deadline = Deadline { at, subject: Subject::Mandate, id: new.id.0 };
    app.with_db(move |db| deadlines::add(db, &[deadline])).await?;
    changes::record(&app, &new, Change::Invited(new.clone().into())).await?;
    render(&app, new, Role::Supervisor).await
}

/// Checks that the two customers may enter a delegation or guardianship, and builds it in the
/// invited state.
pub(super) async fn draft(
    app: &Service,
    kind: Kind,
    [supervisor, spender]: [CustomerId; 2],
    currency: Currency,
    policy: Policy,
) -> Result<Mandate, Problem> {
    if app.with_db(move |db| mandates::person_accounts(db, &supervisor)).await?.contains(&spender) {
        return Err(Problem::input("both accounts belong to one person: choose somebody else")
            .with_code(ErrorCode::OwnAccount));
    }
    if kind == Minor && !guardians_of(app, supervisor).await?.is_empty() {
        return Err(guardian_chain());
    }
    Ok(Mandate {
        id: MandateId(random()?),
        kind,
        supervisor: supervisor.0,
        spender: spender.0,
        currency: currency.code(),
        policy,
        is_mandatory: false,
        created_at: app.clock.now(),
        accepted_at_micros: None,
        suspension: None,
        is_declined: false,
        is_revoked: false,
    })
}

/// Returns the accounts of a customer's guardians, whether by a minor's guardianship or by a
/// staff-assigned link with a spending allowance.
async fn guardians_of(app: &Service, ward: CustomerId) -> Result<Vec<CustomerId>, Problem> {
    app.with_db(move |db| {
        if let Some(mandate) = mandates::guardianship(db, &ward)? {
            return Ok(vec![CustomerId(mandate.supervisor)]);
        }
        let Some(login) = customer_details::login(db, &ward)? else { return Ok(Vec::new()) };
        let link = guardians::find_by_ward(db, &login.id)?;
        link.map_or(Ok(Vec::new()), |it| mandates::person_accounts(db, &CustomerId(it.guardian)))
    })
    .await
}

fn guardian_chain() -> Problem {
    Problem::conflict(
        "nobody can both have a guardian and be one: end the other guardianship first",
    )
    .with_code(ErrorCode::GuardianChain)
}

/// Fails if the owner of `ward` is a minor's guardian.
pub(super) async fn check_not_guardian(app: &Service, ward: CustomerId) -> Result<(), Problem> {
    let accounts = app.with_db(move |db| mandates::person_accounts(db, &ward)).await?;
    let guards = |(it, role): &(Mandate, Role)| {
        it.kind == Minor && it.is_in_force() && *role == Role::Supervisor
    };
    if load_all(app, accounts).await?.iter().any(guards) { Err(guardian_chain()) } else { Ok(()) }
}

async fn check_can_be_ward(app: &Service, me: &Customer, mandate: &Mandate) -> Result<(), Problem> {
    let [guardian, ward] = [mandate.supervisor, mandate.spender].map(CustomerId);
    let current = guardians_of(app, ward).await?;
    if me.restrictions.guardianship.is_some() || !current.is_empty() && !current.contains(&guardian)
    {
        return Err(Problem::conflict("you already have a guardian: ask them or your bank")
            .with_code(ErrorCode::HasGuardian));
    }
    if !guardians_of(app, guardian).await?.is_empty() {
        return Err(guardian_chain());
    }
    check_not_guardian(app, ward).await
}

/// Checks the account pause and the rate limit before a request that can widen another person's
/// access. Suspending and revoking skip this, so that a thief cannot use up the rate limit to
/// prevent them.
fn check_may_grant(app: &Service, me: &Customer) -> Result<(), Problem> {
    me.check_unpaused(app)?;
    app.cache.check_update_rate(&me.key)
}

async fn set_policy(
    call: Call,
    kind: Kind,
    choice: PolicyChoice,
) -> Result<MandateResponse, Problem> {
    let (mandate, role) = find_own(&call.app, &call.by, kind, &call.at).await?;
    require_role(role, Role::Supervisor)?;
    if choice.policy.is_none() && choice.template.is_none() {
        return Err(Problem::input("nothing to change: send a policy or a template")
            .with_code(ErrorCode::BadPolicy));
    }
    let currency = parse_currency(&mandate.currency).map_err(Problem::internal)?;
    let policy = policies::parse(&call.app, &call.by, (kind, currency), choice).await?;
    transition(call, kind, Change::Policy(policy.into())).await
}

async fn transition(
    Call { app, by: me, at: id, .. }: Call,
    kind: Kind,
    change: Change,
) -> Result<MandateResponse, Problem> {
    let ((mandate, role), now) = (find_own(&app, &me, kind, &id).await?, app.clock.now());
    let is_open = mandate.is_open(now);
    let (required, is_done) = match change {
        Change::Accepted => (Role::Spender, mandate.is_in_force()),
        Change::Declined => (Role::Spender, mandate.is_declined),
        Change::Suspended(_) => (Role::Supervisor, is_open && mandate.suspension.is_some()),
        Change::Resumed => (Role::Supervisor, is_open && mandate.suspension.is_none()),
        Change::Revoked => {
            (if kind == Delegation { role } else { Role::Supervisor }, mandate.has_ended())
        }
        _ => (Role::Supervisor, false),
    };
    require_role(role, required)?;
    if is_done {
        return render(&app, mandate, role).await;
    }
    match change {
        Change::Revoked if mandate.is_mandatory => {
            let detail = "a minor must have a guardian: ask your bank to replace or remove you";
            return Err(Problem::conflict(detail).with_code(ErrorCode::GuardianRequired));
        }
        // Allow revoking an invitation that appears expired, in case the clock is wrong.
        Change::Revoked => {}
        _ if !is_open || change == Change::Declined && mandate.is_in_force() => {
            let detail = format!(
                "its state is now {}, which does not allow this: reload it",
                mandate.state(now)
            );
            return Err(Problem::conflict(detail).with_code(ErrorCode::MandateState));
        }
        Change::Accepted if kind == Minor => check_can_be_ward(&app, &me, &mandate).await?,
        Change::Resumed | Change::Policy(_) => check_may_grant(&app, &me)?,
        _ => {}
    }
    // These give another person lasting access to the caller's account.
    if matches!((kind, &change), (Delegation, Change::Resumed) | (Minor, Change::Accepted)) {
        recent_login::require(&app, &me).await?;
    }
    changes::record(&app, &mandate, change).await?;
    if let Err(problem) = supervised::reconcile(&app, mandate.id, true).await {
        tracing::warn!(
            ?problem,
            "a mandate's change has not reached its offline limit; will retry"
        );
    }
    render(&app, load(&app, mandate.id).await?, role).await
}
