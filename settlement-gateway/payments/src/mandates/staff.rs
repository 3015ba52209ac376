//! Staff endpoints: merchant categories, and the guardians that the bank appoints for minors.

use super::lifecycle::{check_not_guardian, draft};
use super::{approvals, list, load, load_all, not_found, policies, render};
use crate::accounts::manage;
use crate::payments::payees;
use crate::policy::changes;
use hundi_gateway_service::Service;
use hundi_gateway_service::command::{Call, Command, NoParams, change, find_page, read};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::{Page, Paged, paged};
use hundi_gateway_service::reach::Reach;
use hundi_gateway_service::safety::recovery_records::{self, Fact};
use hundi_gateway_storage::db::mandate_log::Change;
use hundi_gateway_storage::db::mandates::{self, Kind, Mandate};
use hundi_gateway_types::base::account_number::AccountNumber;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::merchant_category::{Category, Group};
use hundi_gateway_types::dto::integrations::ApiScope::{Manage, Read};
use hundi_gateway_types::dto::mandates::{ApprovalResponse, MandateResponse, Role};
use hundi_gateway_types::dto::staff::Role::Reviewer;
use hundi_journal::account::CustomerId;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub fn commands() -> Vec<Command> {
    vec![
        read("/v1/delegations/{id}", "Get a delegation", |call| show(call, Kind::Delegation))
            .scopes(&[Read]),
        read("/v1/minors/{id}", "Get a guardianship", |call| show(call, Kind::Minor))
            .scopes(&[Read]),
        read("/v1/approvals/{id}", "Get a payment approval", show_approval).scopes(&[Read]),
        read("/v1/accounts/{id}/category", "Get a shop's merchant category", category)
            .scopes(&[Read]),
        change(
            Reviewer,
            "/v1/accounts/{id}/category",
            "Set a shop's merchant category",
            set_category,
        )
        .scopes(&[Manage]),
        find_page(
            "/v1/accounts/{id}/mandates",
            "List a customer's delegations and guardianships",
            list_mandates,
        )
        .scopes(&[Read]),
        change(
            Reviewer,
            "/v1/accounts/{id}/guardian",
            "Set or remove a minor's guardian",
            set_guardian,
        )
        .scopes(&[Manage]),
    ]
}

/// A request to classify a shop.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct SetMerchantCategory {
    /// A four-digit ISO 18245 code, or a group name for its typical code. Null removes it.
    mcc: Option<String>,
}

/// A shop's merchant category code and the group that contains it.
#[derive(Serialize, ToSchema)]
struct MerchantCategory {
    account: String,
    mcc: Option<String>,
    category: Option<&'static str>,
}

/// A request to appoint a minor's guardian, replacing any other.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct SetMinorGuardian {
    /// The guardian's account or phone number. Null ends the guardianship.
    guardian: Option<String>,
    /// The policy template. By default the current policy is kept.
    template: Option<String>,
}

/// The guardianship now in force.
#[derive(Serialize, ToSchema)]
struct MinorGuardian {
    account: String,
    mandate: Option<String>,
}

/// A customer's delegations and guardianships, open ones first.
#[derive(Serialize, ToSchema)]
struct Mandates {
    mandates: Vec<MandateResponse>,
}

async fn show(Call { app, at, .. }: Call, kind: Kind) -> Result<MandateResponse, Problem> {
    let id = at.parse().map_err(|_| not_found())?;
    let mandate = Some(load(&app, id).await?).filter(|it| it.kind == kind).ok_or_else(not_found)?;
    render(&app, mandate, Role::Supervisor).await
}

async fn show_approval(Call { app, at, .. }: Call) -> Result<ApprovalResponse, Problem> {
    approvals::for_staff(&app, &at).await
}

fn non_blank(text: Option<String>) -> Option<String> {
    text.filter(|it| !it.trim().is_empty())
}

async fn category(Call { app, at, .. }: Call) -> Result<MerchantCategory, Problem> {
    let (account, _) = manage::find(&app, &at).await?;
    let mcc = app.with_db(move |db| mandates::category(db, &account)).await?;
    Ok(MerchantCategory {
        account: account.to_string(),
        mcc: mcc.map(|it| Category::Code(it).to_string()),
        category: mcc.and_then(Group::of).map(Group::name),
    })
}

async fn set_category(call: Call, body: SetMerchantCategory) -> Result<MerchantCategory, Problem> {
    let given = non_blank(body.mcc).map(|it| it.parse::<Category>()).transpose();
    let mcc = given
        .map_err(|why| Problem::input(why).with_code(ErrorCode::Category))?
        .and_then(Category::mcc);
    let (account, _) = manage::find_open(&call.app, &call.at).await?;
    recovery_records::record(&call.app, Fact::Category { account, mcc }).await?;
    category(call).await
}

async fn list_mandates(
    Call { app, at, .. }: Call,
    _: NoParams,
    page: Page,
) -> Result<Paged<Mandates>, Problem> {
    let (account, _) = manage::find(&app, &at).await?;
    let accounts = app.with_db(move |db| mandates::person_accounts(db, &account)).await?;
    let (mandates, next) = list(&app, accounts, None, &Reach::default(), page).await?;
    Ok(paged(Mandates { mandates }, next))
}

async fn set_guardian(
    Call { app, at, .. }: Call,
    body: SetMinorGuardian,
) -> Result<MinorGuardian, Problem> {
    let (ward, row) = manage::find(&app, &at).await?;
    let read = app.with_db(move |db| {
        Ok((mandates::person_accounts(db, &ward)?, mandates::guardianship(db, &ward)?))
    });
    let ((accounts, current), mut kept) = (read.await?, None);
    if let Some(guardian) = non_blank(body.guardian) {
        let (guardian, _) = payees::find(&app, &guardian, &[row.currency]).await?;
        let policy = match non_blank(body.template) {
            Some(name) => policies::template(&app, &name, row.currency)?,
            None => current.as_ref().map(|it| it.policy.clone()).unwrap_or_default(),
        };
        kept = current
            .filter(|it| it.is_mandatory && it.supervisor == guardian.0 && it.policy == policy)
            .map(|it| it.id);
        if kept.is_none() {
            check_not_guardian(&app, ward).await?;
            let new = Mandate {
                is_mandatory: true,
                ..draft(&app, Kind::Minor, [guardian, ward], row.currency, policy).await?
            };
            changes::record(&app, &new, Change::Invited(new.clone().into())).await?;
            changes::record(&app, &new, Change::Accepted).await?;
            kept = Some(new.id);
        }
    }
    // End the previous guardianships last, so that the minor is never without a guardian.
    for (other, role) in load_all(&app, accounts).await? {
        if other.kind == Kind::Minor
            && role == Role::Spender
            && !other.has_ended()
            && Some(other.id) != kept
        {
            changes::record(&app, &other, Change::Revoked).await?;
        }
    }
    Ok(MinorGuardian { account: ward.to_string(), mandate: kept.map(|it| it.to_string()) })
}

/// Fails if a minor's guardianship depends on this account. Ending the guardianship implicitly
/// would lift the minor's spending restrictions.
pub async fn check_no_minors(app: &Service, account: CustomerId) -> Result<(), Problem> {
    let all = load_all(app, vec![account]).await?;
    let guards = |(it, role): &&(Mandate, Role)| {
        it.kind == Kind::Minor && it.is_in_force() && *role == Role::Supervisor
    };
    let Some((mandate, _)) = all.iter().find(guards) else { return Ok(()) };
    Err(Problem::conflict(format!(
        "this customer is a minor's guardian: replace or remove the guardian of account {} first",
        AccountNumber::from_account(&CustomerId(mandate.spender))
    )))
}

/// Ends the delegations, guardianships and invitations of a customer who is being erased.
pub async fn end_all(app: &Service, accounts: Vec<CustomerId>) -> Result<(), Problem> {
    for (mandate, _) in load_all(app, accounts).await? {
        if !mandate.has_ended() {
            changes::record(app, &mandate, Change::Revoked).await?;
        }
    }
    Ok(())
}
