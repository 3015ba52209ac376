//! Settings of accounts in villages without connectivity: the local relay device (box) through
//! which they reach the bank, and the terms of their offline spending limits.

use super::Database;
use super::collections::Collection;
use crate::dto::villages::Village;
use crate::storage::journal::StoreError;
use hundi_journal::account::CustomerId;
use hundi_journal::renewal::OfflineAllowance;
use std::collections::BTreeSet;

const VILLAGES: Collection<Village> = Collection::of("village");

/// Returns an account's default settings: no local relay to the bank, and the default cap on
/// unsettled offline payments and days for which an offline spending limit is valid.
pub(crate) fn default_settings() -> Village {
    let OfflineAllowance { payments, days } = OfflineAllowance::default();
    Village { near: None, payments, days }
}

pub(crate) fn for_account(db: &dyn Database, account: &CustomerId) -> Result<Village, StoreError> {
    Ok(VILLAGES.get(db, &account.0)?.unwrap_or_else(default_settings))
}

/// Returns the name of every box that some account uses.
pub(crate) fn box_names(db: &dyn Database) -> Result<BTreeSet<String>, StoreError> {
    Ok(VILLAGES.all(db)?.into_iter().filter_map(|village| village.near).collect())
}

/// Stores an account's offline spending terms and the name of the local relay through which its
/// phones reach the bank. Returns the stored value, which may be a concurrent writer's.
pub(crate) fn set(
    db: &dyn Database,
    account: &CustomerId,
    village: &Village,
) -> Result<Village, StoreError> {
    let current = VILLAGES.add(db, &account.0, Some(account.0), village.clone())?;
    Ok(VILLAGES.swap(db, &account.0, &current, village)?.unwrap_or_else(default_settings))
}
