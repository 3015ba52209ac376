//! Guardian access: viewing a ward's accounts and setting their online spending allowance.
//! Guardianship is checked on every request, so removing it revokes access immediately.

use super::accounts;
use hundi_api::customer::ActiveStatus;
use hundi_gateway_payments::payments::kyc_limits::{RemainingDailyLimit, remaining_today};
use hundi_gateway_service::auth::customer_login::load_open_accounts;
use hundi_gateway_service::command::{change, read, read_page};
use hundi_gateway_service::current_customer::AccessLevel::Authenticated;
use hundi_gateway_service::current_customer::{Call, Command, Customer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::safety::recovery_records::{self, Fact};
use hundi_gateway_service::{Service, parse};
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::db::guardians::{self, Link};
use hundi_gateway_storage::db::holders::{self, Holder};
use hundi_gateway_storage::journal::{AccountRow, StoreError};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::guardians::{Allowance, GuardianResponse, Ward, Wards};
use hundi_journal::account::CustomerId;
use serde::Serialize;
use utoipa::ToSchema;

pub fn commands() -> Vec<Command> {
    vec![
        read("/v1/guardian", "Get your guardian and remaining allowance", guardian),
        read_page(
            "/v1/wards",
            "List your wards",
            wards,
            |list| &mut list.wards,
            |it| it.ward.clone(),
        ),
        change(
            Authenticated,
            "/v1/wards/{id}/allowance",
            "Set a ward's online spending allowance",
            set_allowance,
        ),
    ]
}

/// The customer's guardian and remaining daily allowance.
#[derive(Debug, Serialize, ToSchema)]
struct GuardedToday {
    #[serde(flatten)]
    guarded: GuardianResponse,
    /// Amount that can still be paid online today, per currency, if the guardian has set a daily
    /// limit.
    left_today: Vec<RemainingDailyLimit>,
}

async fn guardian(Call { app, by: me, .. }: Call) -> Result<GuardedToday, Problem> {
    let left_today = remaining_today(&app, &me).await?;
    let guarded = GuardianResponse { guardian: me.restrictions.guardian.clone() };
    Ok(GuardedToday { guarded, left_today })
}

/// A ward (a customer who has a guardian) and their open accounts.
#[derive(Debug)]
struct WardRecord {
    link: Link,
    holder: Holder,
    accounts: Vec<(CustomerId, AccountRow)>,
}

fn load_ward(db: &dyn Database, link: Link) -> Result<Option<WardRecord>, StoreError> {
    let Some(holder) = holders::find(db, &link.ward)? else { return Ok(None) };
    let accounts = load_open_accounts(db, holders::accounts_of(db, &holder.id)?)?;
    Ok(Some(WardRecord { link, holder, accounts }))
}

async fn render(app: &Service, record: WardRecord) -> Result<Ward, Problem> {
    let WardRecord { link, holder, accounts } = record;
    let id = CustomerId(holder.id).to_string();
    Ok(Ward {
        ward: id.clone(),
        id,
        status: ActiveStatus::Active,
        created_at: app.with_db(move |db| guardians::linked_at(db, &holder.id)).await?,
        name: holder.name,
        accounts: accounts::render(app, accounts).await?,
        allowance: link.allowance,
    })
}

async fn wards(Call { app, by: me, .. }: Call) -> Result<Wards, Problem> {
    let Some(guardian) = me.holder.as_ref().map(|holder| holder.id) else {
        return Ok(Wards { wards: Vec::new() });
    };
    let found = app.with_db(move |db| {
        let links = guardians::wards(db, &guardian)?.into_iter();
        links.map(|link| load_ward(db, link)).collect::<Result<Vec<_>, _>>()
    });
    let mut wards = Vec::new();
    for record in found.await?.into_iter().flatten() {
        wards.push(render(&app, record).await?);
    }
    Ok(Wards { wards })
}

/// Looks up a ward by ID. Fails unless the caller is their current guardian.
async fn find_ward(app: &Service, me: &Customer, id: &str) -> Result<WardRecord, Problem> {
    let ward = parse::<CustomerId>(id, "customer")?.0;
    let guardian = me.holder.as_ref().map(|holder| holder.id);
    let found = app.with_db(move |db| {
        let link = guardians::find_by_ward(db, &ward)?;
        let link = link.filter(|link| Some(link.guardian) == guardian);
        link.map_or(Ok(None), |link| load_ward(db, link))
    });
    found.await?.ok_or_else(ward_not_found)
}

/// Builds a not-found error that does not reveal whether the customer exists.
fn ward_not_found() -> Problem {
    Problem::not_found("you are not the guardian of this customer").with_code(ErrorCode::NoWard)
}

/// Returns the accounts to include in a ward's statement: all open ones.
pub async fn statement_accounts(
    app: &Service,
    me: &Customer,
    id: &str,
) -> Result<Vec<(CustomerId, AccountRow)>, Problem> {
    Ok(find_ward(app, me, id).await?.accounts)
}

async fn set_allowance(
    Call { app, by: me, at: id, .. }: Call,
    allowance: Allowance,
) -> Result<Ward, Problem> {
    let link = find_ward(&app, &me, &id).await?.link;
    recovery_records::record(
        &app,
        Fact::Allowance { ward: link.ward, guardian: link.guardian, allowance },
    )
    .await?;
    // Look the ward up again: the guardianship may have been removed concurrently.
    render(&app, find_ward(&app, &me, &id).await?).await
}
