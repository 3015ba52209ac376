//! Verified links between accounts and savings accounts. Each has at most one on either side.

use super::tariff;
use crate::external::rails;
use hundi_gateway_runtime::config::rails::Rail;
use hundi_gateway_service::command::{Call, Command, act, change, find as search, read};
use hundi_gateway_service::current_customer::find_open_account;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::safety::projection;
use hundi_gateway_service::safety::recovery_records::{Fact, record_all};
use hundi_gateway_service::{Service, account_ref, validate};
use hundi_gateway_storage::db::core_links::{self, CoreLink, LINKS, PASSBOOKS, Passbook, SWEEPS};
use hundi_gateway_types::base::account_number::AccountNumber;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::house::is_house;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::staff::Role::Support;
use hundi_journal::account::CustomerId;
use hundi_ledger::money::Currency;
use hundi_rails::{CoreAccount, CoreBanking};
use hundi_service::money::plain_digit;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use tokio::sync::Mutex;
use utoipa::{IntoParams, ToSchema};

pub(in crate::external) fn commands() -> Vec<Command> {
    vec![
        search("/v1/core-accounts", "Look up a savings account in the core", search_core)
            .requires_role(Support),
        read("/v1/accounts/{id}/savings", "Get an account's link to savings", show).scopes(&[Read]),
        change(Support, "/v1/accounts/{id}/link-savings", "Link a savings account", link)
            .audited()
            .requires_approval(),
        act(Support, "/v1/accounts/{id}/unlink-savings", "End the link to savings", unlink)
            .audited()
            .requires_approval(),
    ]
}

/// The longest number or ID of a savings account, in characters.
const NUMBER_CHARS_MAX: usize = 64;

/// Lets one change of links run at a time on this gateway. Between gateways, the later one wins.
#[derive(Debug, Default)]
struct Linking(Mutex<()>);

#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
struct CoreAccountQuery {
    /// The number on the passbook.
    number: String,
}

/// A savings account, as the core describes it now.
#[derive(Debug, Serialize, ToSchema)]
struct CoreAccountResponse {
    number: String,
    /// The holder's name.
    name: String,
    currency: String,
    /// Whether it takes deposits and withdrawals.
    is_active: bool,
    /// The account that it is linked to, if any.
    linked_to: Option<String>,
}

/// A request to link a savings account, which replaces any earlier link of the account.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct NewSavingsLink {
    /// The number on the passbook.
    core_number: String,
    /// The holder's name from `/v1/core-accounts`. The approver reads it, so it must still be the core's.
    core_name: String,
}

/// An account's link to a savings account.
#[derive(Debug, Serialize, ToSchema)]
struct AccountSavings {
    account: String,
    /// Whether the bank has connected its core.
    is_offered: bool,
    /// The core's own ID of the savings account. Null without a link.
    core_id: Option<String>,
    /// The number on the passbook. Empty if a restore has lost it.
    core_number: Option<String>,
    /// The holder's name when the link was made.
    core_name: Option<String>,
    linked_at: Option<u64>,
}

/// Returns the rail of the bank's core.
pub fn core(app: &Service) -> Result<(&Rail, &dyn CoreBanking), Problem> {
    app.rails.core().and_then(|it| Some((it, it.adapter.core_banking()?))).ok_or_else(|| {
        Problem::conflict("the bank has not connected its core banking system")
            .with_code(ErrorCode::NoRail)
    })
}

/// Returns an account's link, if it has one.
pub async fn find(
    app: &Service,
    account: CustomerId,
) -> Result<Option<(CoreLink, Passbook)>, Problem> {
    let Some(rail) = app.rails.core().map(|it| it.name.clone()) else { return Ok(None) };
    projection::with_db(app, move |db| core_links::find(db, &rail, &account)).await
}

/// Asks the core for a savings account by its number, as people type it.
pub async fn look_up(app: &Service, typed: &str) -> Result<CoreAccount, Problem> {
    let number = validate::line(typed, "savings account number", NUMBER_CHARS_MAX)?;
    let number =
        String::from_iter(number.chars().filter(|it| !it.is_whitespace()).map(plain_digit));
    let asked = rails::look_up(app, &core(app)?.0.name, move |it| {
        it.core_banking().map_or(Ok(None), |core| core.account(&number))
    });
    let found = asked.await.map_err(|error| {
        Problem::unavailable(format!("the core does not answer ({error}): try again later"))
            .with_code(ErrorCode::RailUnavailable)
    })?;
    found.filter(|it| it.id.len() <= NUMBER_CHARS_MAX).ok_or_else(|| {
        Problem::not_found("the core has no such savings account: check the number on the passbook")
            .with_code(ErrorCode::NoSavingsAccount)
    })
}

/// Returns the amount of which a linked savings account takes only multiples. If that is not stored
/// and the core does not say, it is 1, and the core's adapter refuses what the core would round.
pub(super) async fn step_minor(app: &Service, (link, passbook): &(CoreLink, Passbook)) -> u64 {
    match passbook.step_minor {
        Some(step) => step,
        None => {
            let found = look_up(app, &passbook.number).await.ok();
            found.filter(|it| it.id == link.core_id).map_or(1, |it| it.step_minor)
        }
    }
}

/// Returns the open account to which a savings account is linked, if any.
pub async fn owner(app: &Service, savings: &CoreAccount) -> Result<Option<CustomerId>, Problem> {
    let key = core_links::key(&core(app)?.0.name, &savings.id);
    let link = projection::with_db(app, move |db| LINKS.get(db, &key)).await?;
    let Some(account) = link.and_then(|it| it.account).map(CustomerId) else { return Ok(None) };
    Ok(find_open_account(app, account).await?.map(|_| account))
}

/// Fails unless a savings account can be linked to `account`, which is in `currency`.
pub async fn check(
    app: &Service,
    (account, currency): (CustomerId, Currency),
    savings: &CoreAccount,
) -> Result<(), Problem> {
    let detail = match owner(app, savings).await? {
        Some(other) if other != account => format!(
            "this savings account is linked to account {}: end that link first",
            AccountNumber::from_account(&other)
        ),
        _ if !savings.is_active => {
            "this savings account is not active: activate it in the core".to_owned()
        }
        _ if savings.currency != currency.code() => {
            format!(
                "this savings account is in {}, not {currency}: choose another",
                savings.currency
            )
        }
        _ if tariff(core(app)?.0, currency, 1).is_none() => {
            format!(
                "the rails file has no tariff for savings in {currency}: ask the operator to add one"
            )
        }
        _ => return Ok(()),
    };
    Err(Problem::conflict(detail))
}

/// Links open accounts to savings accounts in one commit, or changes nothing. A link that exists is
/// left as it is.
pub async fn link_all(app: &Service, pairs: &[(CustomerId, CoreAccount)]) -> Result<(), Problem> {
    let (rail, _turn) = (&core(app)?.0.name, app.domain::<Linking>().0.lock().await);
    let (mut facts, mut statements, mut seen) = (Vec::new(), Vec::new(), BTreeSet::new());
    for (account, savings) in pairs {
        let row = find_open_account(app, *account).await?.filter(|_| !is_house(account));
        let row = row.ok_or_else(|| {
            Problem::conflict("there is no such open account").with_code(ErrorCode::Closed)
        })?;
        check(app, (*account, row.currency), savings).await?;
        let (core_id, at) = (savings.id.clone(), app.clock.now());
        let new = CoreLink { rail: rail.clone(), core_id, account: Some(account.0), at };
        if !seen.insert(new.key()) || !seen.insert(account.0.to_vec()) {
            return Err(Problem::input("an account is named twice: link each once"));
        }
        let CoreAccount { number, name, step_minor, .. } = savings.clone();
        let passbook = Passbook { number, name, step_minor: Some(step_minor) };
        statements.push(PASSBOOKS.forgetting(&new.key()));
        statements.push(PASSBOOKS.adding(&new.key(), Some(account.0), &passbook)?);
        let (same, others): (Vec<_>, Vec<_>) =
            all_of(app, *account).await?.into_iter().partition(|it| it.key() == new.key());
        facts.extend(others.into_iter().map(ended));
        facts.extend(same.is_empty().then_some(Fact::CoreLink(new)));
    }
    record_all(app, facts).await?;
    app.with_db(move |db| db.change(&statements).map(drop)).await
}

async fn all_of(app: &Service, account: CustomerId) -> Result<Vec<CoreLink>, Problem> {
    projection::with_db(app, move |db| LINKS.about(db, &account.0)).await
}

fn ended(link: CoreLink) -> Fact {
    Fact::CoreLink(CoreLink { account: None, ..link })
}

async fn search_core(call: Call, query: CoreAccountQuery) -> Result<CoreAccountResponse, Problem> {
    let found = look_up(&call.app, &query.number).await?;
    let linked_to = owner(&call.app, &found).await?.map(|it| it.to_string());
    let CoreAccount { number, name, currency, is_active, .. } = found;
    Ok(CoreAccountResponse { number, name, currency, is_active, linked_to })
}

async fn show(Call { app, at, .. }: Call) -> Result<AccountSavings, Problem> {
    let account = account_ref::resolve(&app, &at).await?;
    if app.with_db(move |db| db.account(&account)).await?.is_none() {
        return Err(Problem::not_found("there is no such account: check its number"));
    }
    let (link, passbook) = find(&app, account).await?.unzip();
    let (core_id, linked_at) = link.map(|it| (it.core_id, it.at)).unzip();
    let (core_number, core_name) = passbook.map(|it| (it.number, it.name)).unzip();
    let (account, is_offered) = (account.to_string(), app.rails.core().is_some());
    Ok(AccountSavings { account, is_offered, core_id, core_number, core_name, linked_at })
}

async fn link(call: Call, body: NewSavingsLink) -> Result<AccountSavings, Problem> {
    let account = account_ref::resolve(&call.app, &call.at).await?;
    let savings = look_up(&call.app, &body.core_number).await?;
    if !savings.name.split_whitespace().eq(body.core_name.split_whitespace()) {
        let detail = "the core has another name for this savings account: look it up again";
        return Err(Problem::conflict(detail));
    }
    link_all(&call.app, &[(account, savings)]).await?;
    show(call).await
}

/// Ends an account's link and its sweep, if it has them.
pub async fn end(app: &Service, account: CustomerId) -> Result<(), Problem> {
    let _turn = app.domain::<Linking>().0.lock().await;
    record_all(app, all_of(app, account).await?.into_iter().map(ended).collect()).await?;
    app.with_db(move |db| SWEEPS.forget(db, &account.0)).await
}

async fn unlink(call: Call) -> Result<AccountSavings, Problem> {
    end(&call.app, account_ref::resolve(&call.app, &call.at).await?).await?;
    show(call).await
}
