//! Customers' consent to offline payments, which each of their devices records when it joins.

use super::Database;
use super::collections::Collection;
use super::customer_details::accounts;
use crate::journal::StoreError;
use hundi_gateway_types::dto::customer_details::OfflineConsent;
use hundi_journal::account::CustomerId;
use hundi_ledger::id::PublicKey;

/// Keyed by device, and erased with its account.
const CONSENTS: Collection<OfflineConsent> = Collection::of("offline consent");

/// Records a consent. A repeated one keeps the first time.
pub fn record(
    db: &dyn Database,
    (account, device): (CustomerId, PublicKey),
    consent: OfflineConsent,
) -> Result<(), StoreError> {
    CONSENTS.add(db, &device.0, Some(account.0), consent).map(drop)
}

/// Lists the consents of an account's owner, oldest first.
pub fn of_owner(db: &dyn Database, of: &CustomerId) -> Result<Vec<OfflineConsent>, StoreError> {
    let mut all = Vec::new();
    for account in accounts(db, of)? {
        all.extend(CONSENTS.about(db, &account.0)?);
    }
    all.sort_by_key(|it| it.created_at);
    Ok(all)
}
