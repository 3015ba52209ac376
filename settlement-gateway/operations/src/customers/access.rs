//! The accounts and savings that a new login or phone would reach, for approval policies.

use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::rbac::approval_threshold_minor;
use hundi_gateway_storage::db::core_links::LINKS;
use hundi_gateway_storage::db::{Database, holders};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::dto::staff::Role;
use hundi_journal::account::{Account, CustomerId};

/// One login gives access to all of its holder's accounts.
fn reachable_accounts(db: &dyn Database, own: CustomerId) -> Result<Vec<CustomerId>, StoreError> {
    let holder = holders::holder_of(db, &own)?.map_or(own.0, |holder| holder.id);
    Ok(holders::accounts_of(db, &holder)?.into_iter().chain([own]).collect())
}

/// Returns whether access to an account gives access to linked savings.
pub(crate) fn reaches_savings(db: &dyn Database, account: CustomerId) -> Result<bool, StoreError> {
    let accounts = Vec::from_iter(reachable_accounts(db, account)?.into_iter().map(|it| it.0));
    Ok(!LINKS.about_any(db, &accounts)?.is_empty())
}

/// Returns whether access to an account reaches linked savings, or a balance above the approval
/// threshold.
pub(crate) async fn is_high_value(app: &Service, account: CustomerId) -> Result<bool, Problem> {
    let rows = app.with_db(move |db| {
        let row = |customer| Ok(db.account(&customer)?.map(|row| (customer, row.currency)));
        let rows = reachable_accounts(db, account)?.into_iter().map(row);
        Ok((rows.collect::<Result<Vec<_>, StoreError>>()?, reaches_savings(db, account)?))
    });
    // The balance of linked savings is unknown, so it counts as high.
    let (rows, false) = rows.await? else { return Ok(true) };
    let balances = app.bank.ask(move |bank| {
        let held = |(customer, currency)| {
            (bank.books().balance(Account::Customer(customer), currency), currency)
        };
        rows.into_iter().flatten().map(held).collect::<Vec<_>>()
    });
    let balances = balances.await?;
    Ok(balances.into_iter().any(|(held, currency)| {
        held > i128::from(approval_threshold_minor(app, Role::Reviewer, currency))
    }))
}
