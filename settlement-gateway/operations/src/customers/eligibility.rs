//! Customer verification by staff: verifying shops, assigning guardians, and waiving a new
//! customer's waiting period.

use super::kyc_onboarding::{find as find_holder, render, unlink_records};
use hundi_gateway_payments::accounts::manage::{find, find_open, show_account};
use hundi_gateway_service::Service;
use hundi_gateway_service::access::MANAGE_FUNDS;
use hundi_gateway_service::command::{self, Call, Command, act};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::safety::recovery_records::{self, Fact};
use hundi_gateway_storage::db::holders::{self, State as HolderState};
use hundi_gateway_storage::db::{Database, guardians};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::dto::accounts::Account;
use hundi_gateway_types::dto::holders::{AssignGuardian, Holder as HolderResponse};
use hundi_gateway_types::dto::integrations::ApiScope::Manage;
use hundi_gateway_types::dto::staff::Role::Reviewer;

pub fn commands() -> Vec<Command> {
    vec![
        // Needs a reviewer, because payers trust a verified shop.
        act(Reviewer, "/v1/accounts/{id}/check", "Mark a shop as verified", verify_shop)
            .scopes(&[Manage]),
        act(Reviewer, "/v1/accounts/{id}/uncheck", "Remove a shop's verification", unverify_shop)
            .scopes(&[Manage]),
        act(
            Reviewer,
            "/v1/holders/{id}/admit",
            "Waive a new customer's waiting period",
            waive_waiting_period,
        )
        .scopes(MANAGE_FUNDS),
        // Needs a reviewer, because a guardian can read another customer's accounts.
        command::change(
            Reviewer,
            "/v1/holders/{id}/guard",
            "Assign a guardian to a customer",
            assign_guardian,
        )
        .scopes(MANAGE_FUNDS),
        act(Reviewer, "/v1/holders/{id}/unguard", "Remove a customer's guardian", remove_guardian)
            .scopes(MANAGE_FUNDS),
    ]
}

async fn verify_shop(Call { app, at: account, .. }: Call) -> Result<Account, Problem> {
    let (customer, row) = find_open(&app, &account).await?;
    recovery_records::record(
        &app,
        Fact::Shop { account: customer, checked: Some(app.clock.now()) },
    )
    .await?;
    show_account(&app, customer, row).await
}

async fn unverify_shop(Call { app, at: account, .. }: Call) -> Result<Account, Problem> {
    let (customer, row) = find(&app, &account).await?;
    recovery_records::record(&app, Fact::Shop { account: customer, checked: None }).await?;
    show_account(&app, customer, row).await
}

/// Waives the waiting period before a new customer's first online payment.
async fn waive_waiting_period(Call { app, at: id, .. }: Call) -> Result<HolderResponse, Problem> {
    let id = find_holder(&app, &id).await?.id;
    update_holder(&app, id, move |db| holders::end_waiting_period(db, &id)).await
}

/// Assigns a guardian, who can view the customer's accounts and limit their spending. Nobody can
/// both have a guardian and be one.
async fn assign_guardian(
    Call { app, at: id, .. }: Call,
    body: AssignGuardian,
) -> Result<HolderResponse, Problem> {
    let ward = find_holder(&app, &id).await?;
    let found = app.with_db(move |db| holders::by_phone(db, &body.phone)).await?;
    let guardian = found.filter(|it| it.state == HolderState::Active).ok_or_else(|| {
        Problem::not_found(
            "no active login has this phone number: create a login for the guardian first",
        )
    })?;
    if ward.state != HolderState::Active {
        return Err(Problem::conflict(format!("{} has no active login yet", ward.name)));
    }
    if ward.id == guardian.id {
        return Err(Problem::input("a customer cannot be their own guardian: choose another"));
    }
    let (ward, guardian) = (ward.id, guardian.id);
    let linked = app.with_db_at(move |db, now| {
        if guardians::find_by_ward(db, &guardian)?.is_some() {
            return Ok(Err("a customer who has a guardian cannot be one: choose another"));
        }
        if !guardians::wards(db, &ward)?.is_empty() {
            return Ok(Err("this customer is a guardian: remove that guardianship first"));
        }
        guardians::link(db, &ward, &guardian, now)?;
        let link = guardians::find_by_ward(db, &ward)?.filter(|it| it.guardian == guardian);
        Ok(link.ok_or("this customer has another guardian: remove that guardian first"))
    });
    let allowance = linked.await?.map_err(Problem::conflict)?.allowance;
    // Record the guardianship, then the ward's spending allowance, in the ledger's event log. The
    // allowance is repeated because recovery after a database restore may skip older records for
    // this ward and guardian.
    let linked = Fact::Guardian { ward, guardian: Some(guardian), at: app.clock.now() };
    recovery_records::record_all(&app, vec![linked, Fact::Allowance { ward, guardian, allowance }])
        .await?;
    update_holder(&app, ward, |_| Ok(())).await
}

/// Removes a customer's guardian and resets the allowance that the guardian set.
async fn remove_guardian(Call { app, at: id, .. }: Call) -> Result<HolderResponse, Problem> {
    let id = find_holder(&app, &id).await?.id;
    if let Some(link) = app.with_db(move |db| guardians::find_by_ward(db, &id)).await? {
        recovery_records::record_all(&app, unlink_records(&link, app.clock.now()).into()).await?;
    }
    update_holder(&app, id, |_| Ok(())).await
}

async fn update_holder(
    app: &Service,
    id: [u8; 16],
    change: impl FnOnce(&dyn Database) -> Result<(), StoreError> + Send + 'static,
) -> Result<HolderResponse, Problem> {
    let changed = app.with_db_at(move |db, now| {
        change(db)?;
        holders::find(db, &id)?.map(|holder| render(db, holder, now)).transpose()
    });
    let changed = changed.await?;
    app.state.invalidate_caches();
    changed.ok_or_else(|| Problem::not_found("this customer's login has been revoked"))
}
