//! The accounts and savings that a new login or phone would reach, for approval policies.

use hundi_gateway_storage::db::core_links::LINKS;
use hundi_gateway_storage::db::{Database, holders};
use hundi_gateway_storage::journal::StoreError;
use hundi_journal::account::CustomerId;

/// One login gives access to all of its holder's accounts.
pub(crate) fn reachable_accounts(
    db: &dyn Database,
    own: CustomerId,
) -> Result<Vec<CustomerId>, StoreError> {
    let holder = holders::holder_of(db, &own)?.map_or(own.0, |holder| holder.id);
    Ok(holders::accounts_of(db, &holder)?.into_iter().chain([own]).collect())
}

/// Returns whether access to an account gives access to linked savings.
pub(crate) fn reaches_savings(db: &dyn Database, account: CustomerId) -> Result<bool, StoreError> {
    let accounts = Vec::from_iter(reachable_accounts(db, account)?.into_iter().map(|it| it.0));
    Ok(!LINKS.about_any(db, &accounts)?.is_empty())
}
