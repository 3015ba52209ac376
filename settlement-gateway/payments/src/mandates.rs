//! Endpoints for mandates, which are of two kinds: a delegation lets another customer pay from the
//! owner's account, and a guardianship restricts a minor's own account. The supervisor (owner or
//! guardian) sets a spending policy for the spender (delegate or minor), which `policy` enforces.

pub mod approvals;
pub(crate) mod lifecycle;
pub(crate) mod log;
pub mod offline;
pub mod pay;
pub(crate) mod policies;
pub mod staff;

use crate::policy::enforce;
use crate::policy::offline_funds::OfflineFunds;
use hundi_gateway_service::Service;
use hundi_gateway_service::current_customer::{Command, Customer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::Page;
use hundi_gateway_service::reach::Reach;
use hundi_gateway_storage::db::mandates::{self, Kind, Mandate, party};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::MandateId;
use hundi_gateway_types::dto::mandates::{MandateResponse, Role};
use hundi_journal::account::CustomerId;
use std::cmp::Reverse;

/// Maximum number of delegations, guardianships or approval requests in a list response.
const LISTED_MAX: usize = 100;

pub fn commands() -> Vec<Command> {
    [
        lifecycle::commands(),
        log::commands(),
        offline::commands(),
        policies::commands(),
        approvals::commands(),
    ]
    .into_iter()
    .flatten()
    .collect()
}

/// Returns whether the owner of `accounts` is the supervisor or the spender in a delegation or
/// guardianship.
fn role_in(mandate: &Mandate, accounts: &[CustomerId]) -> Option<Role> {
    let sides = [(mandate.supervisor, Role::Supervisor), (mandate.spender, Role::Spender)];
    sides.into_iter().find(|(it, _)| accounts.contains(&CustomerId(*it))).map(|(_, role)| role)
}

/// Returns the caller's role in a delegation or guardianship, unless their API key may not use it.
fn own_role(mandate: &Mandate, me: &Customer) -> Option<Role> {
    role_in(mandate, &me.all_accounts()).filter(|role| me.reach.includes(mandate.kind, *role))
}

fn require_role(role: Role, required: Role) -> Result<(), Problem> {
    let (code, who) = match required {
        _ if role == required => return Ok(()),
        Role::Supervisor => (ErrorCode::NotSupervisor, "the account's owner or the guardian"),
        Role::Spender => (ErrorCode::NotSpender, "the delegate or the minor"),
    };
    Err(Problem::forbidden(format!("only {who} can do this: ask them")).with_code(code))
}

fn not_found() -> Problem {
    Problem::not_found("you have no such delegation or guardianship: check its ID")
        .with_code(ErrorCode::NoMandate)
}

async fn load(app: &Service, id: MandateId) -> Result<Mandate, Problem> {
    app.with_db(move |db| mandates::find(db, &id)).await?.ok_or_else(not_found)
}

/// Finds a delegation or guardianship to which the customer is a party.
pub(crate) async fn find_own(
    app: &Service,
    me: &Customer,
    kind: Kind,
    id: &str,
) -> Result<(Mandate, Role), Problem> {
    let mandate = load(app, id.parse().map_err(|_| not_found())?).await?;
    let role = own_role(&mandate, me).filter(|_| mandate.kind == kind);
    Ok((mandate, role.ok_or_else(not_found)?))
}

/// Loads the delegations and guardianships of `accounts`: open ones first, then newest first.
async fn load_all(
    app: &Service,
    accounts: Vec<CustomerId>,
) -> Result<Vec<(Mandate, Role)>, Problem> {
    app.with_db_at(move |db, now| {
        let mut all = mandates::of_accounts(db, &accounts)?;
        all.sort_by_key(|it| Reverse((it.is_open(now), it.created_at, it.id)));
        Ok(all
            .into_iter()
            .filter_map(|it| role_in(&it, &accounts).map(|role| (it, role)))
            .collect())
    })
    .await
}

/// Lists the delegations and guardianships of `accounts`, optionally of one kind only.
pub async fn list(
    app: &Service,
    accounts: Vec<CustomerId>,
    kind: Option<Kind>,
    reach: &Reach,
    page: Page,
) -> Result<(Vec<MandateResponse>, Option<String>), Problem> {
    let (mut all, mut listed) = (load_all(app, accounts).await?, Vec::new());
    all.retain(|(it, role)| {
        kind.is_none_or(|kind| it.kind == kind) && reach.includes(it.kind, *role)
    });
    let next = page.at_most(LISTED_MAX)?.cut(&mut all, |(it, _)| it.id.to_string())?;
    for (mandate, role) in all {
        listed.push(render(app, mandate, role).await?);
    }
    Ok((listed, next))
}

/// Returns the balance of a minor whose guardianship is in force.
async fn minor_balance(
    app: &Service,
    mandate: &Mandate,
    funds: &OfflineFunds,
) -> Result<Option<i64>, Problem> {
    if mandate.kind != Kind::Minor || !mandate.is_in_force() {
        return Ok(None);
    }
    let account = hundi_journal::account::Account::Customer(CustomerId(mandate.spender));
    let currency =
        hundi_service::money::parse_currency(&mandate.currency).map_err(Problem::internal)?;
    let online = app.bank.ask(move |bank| bank.books().balance(account, currency)).await?;
    Ok(i64::try_from(online + i128::from(funds.unspent())).ok())
}

async fn render(app: &Service, mandate: Mandate, role: Role) -> Result<MandateResponse, Problem> {
    let funds = OfflineFunds::load(app, &mandate).await?;
    let offline = offline::status(app, &mandate, &funds).await?;
    let spent = enforce::spent_today(app, &mandate).await?;
    let balance_minor = minor_balance(app, &mandate, &funds).await?;
    app.with_db_at(move |db, now| {
        let policy = &mandate.policy;
        let payees = policy.allow_payees.iter().chain(&policy.deny_payees);
        let names = payees.map(|it| party(db, *it).map(|it| (it.account, it.name)));
        Ok(MandateResponse {
            id: mandate.id.to_string(),
            kind: mandate.kind,
            role,
            status: mandate.state(now),
            state: mandate.state(now),
            suspended_for: mandate.suspension.filter(|_| mandate.is_open(now)),
            supervisor: party(db, mandate.supervisor)?,
            spender: party(db, mandate.spender)?,
            currency: mandate.currency.clone(),
            policy: policy.into(),
            template: policies::template_of(policy),
            payee_names: names.collect::<Result<_, _>>()?,
            spent_today_minor: spent,
            left_today_minor: policy
                .day_max_minor
                .map(|limit| limit.saturating_sub(spent).saturating_sub(funds.charge(&mandate))),
            balance_minor,
            offline,
            lock_required: mandate.kind == Kind::Minor && mandate.is_in_force(),
            is_mandatory: mandate.is_mandatory,
            created_at: mandate.created_at,
        })
    })
    .await
}
