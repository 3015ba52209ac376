//! Consents to read another customer's statements. An ended consent is deleted with all its data.

use super::Database;
use super::collections::Collection;
use super::rows::SqlStatement;
use super::statement_labels::LABELS;
use crate::journal::StoreError;
use hundi_journal::account::CustomerId;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Consents by ID, with the owner's account as secondary key.
const CONSENTS: Collection<Consent> = Collection::of("consent");
/// Consent IDs, with the viewer's account as secondary key.
const BY_VIEWER: Collection<[u8; 16]> = Collection::of("consent-viewer");

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Consent {
    /// Random and never reused, so that replaying a withdrawal cannot end a later consent.
    pub id: [u8; 16],
    /// An account of the customer whose statements are shared.
    pub owner: [u8; 16],
    /// An account of the customer who reads them.
    pub viewer: [u8; 16],
    /// Whether the viewer requested the consent, as opposed to the owner offering it.
    pub was_requested: bool,
    pub purpose: String,
    pub scope: ConsentScope,
    /// The accounts whose statements are shared. Empty until consent is granted.
    pub accounts: Vec<[u8; 16]>,
    /// The earliest date whose transactions are shared, always the first of a month.
    pub since: String,
    pub created_at: u64,
    pub expires_at: u64,
    pub granted_at: Option<u64>,
    pub last_used_at: Option<u64>,
}

/// The level of detail that a consent shares.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ConsentScope {
    /// Monthly income and spending only.
    Totals,
    /// Also balances and every payment.
    Lines,
}

pub fn add(db: &dyn Database, new: &Consent) -> Result<(), StoreError> {
    let index = BY_VIEWER.adding(&new.id, Some(new.viewer), &new.id)?;
    db.change(&[CONSENTS.adding(&new.id, Some(new.owner), new)?, index]).map(drop)
}

/// Lists the consents in which one of `accounts` is the owner or the viewer, oldest first.
pub fn involving(db: &dyn Database, accounts: &[CustomerId]) -> Result<Vec<Consent>, StoreError> {
    let mut all = Vec::new();
    for account in accounts {
        all.extend(CONSENTS.about(db, &account.0)?);
        for id in BY_VIEWER.about(db, &account.0)? {
            all.extend(CONSENTS.get(db, &id)?);
        }
    }
    all.sort_by_key(|it| (it.created_at, it.id));
    all.dedup_by_key(|it| it.id);
    Ok(all)
}

/// Returns the name of the customer who has waited longest for consent from the owner of `accounts`.
pub fn requester_name(
    db: &dyn Database,
    accounts: &[CustomerId],
    now: u64,
) -> Result<Option<String>, StoreError> {
    let owners: Vec<_> = accounts.iter().map(|it| it.0).collect();
    let mut requests = CONSENTS.about_any(db, &owners)?;
    requests.retain(|it| it.granted_at.is_none() && now < it.expires_at);
    let Some(oldest) = requests.iter().min_by_key(|it| it.created_at) else { return Ok(None) };
    Ok(db.account(&CustomerId(oldest.viewer))?.map(|row| row.name))
}

/// Applies an idempotent change, retrying on conflict. Returns `None` if the consent has ended.
pub fn update(
    db: &dyn Database,
    id: &[u8; 16],
    change: impl Fn(&mut Consent),
) -> Result<Option<Consent>, StoreError> {
    let mut stored = CONSENTS.get(db, id)?;
    while let Some(current) = &stored {
        let mut changed = current.clone();
        change(&mut changed);
        if changed == *current {
            break;
        }
        stored = CONSENTS.swap(db, id, current, &changed)?;
    }
    Ok(stored)
}

/// Builds the statements that delete a consent and everything derived from it.
pub fn purge_stmts(id: &[u8; 16]) -> Vec<SqlStatement> {
    vec![CONSENTS.forgetting(id), BY_VIEWER.forgetting(id), LABELS.forgetting_about(id)]
}

/// Purges the consents of an account that is being erased.
pub(super) fn erase(db: &dyn Database, account: CustomerId) -> Result<(), StoreError> {
    involving(db, &[account])?.iter().try_for_each(|it| db.change(&purge_stmts(&it.id)).map(drop))
}
