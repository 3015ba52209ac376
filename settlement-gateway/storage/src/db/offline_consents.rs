//! Customers' consent to offline payments, which each of their devices records when it joins.

use super::Database;
use super::collections::Collection;
use super::customer_details::accounts;
use super::erase::is_erased;
use super::rows::SqlStatement;
use crate::journal::StoreError;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_gateway_types::dto::customer_details::OfflineConsent;
use hundi_journal::account::CustomerId;
use hundi_ledger::id::AuthorId;

/// Keyed by device, and erased with its account.
const CONSENTS: Collection<OfflineConsent> = Collection::of("offline consent");

/// A consent as the journal records it: without its language, which is a personal detail.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct RecordedConsent {
    pub account: CustomerId,
    pub device: AuthorId,
    pub created_at: u64,
}

impl RecordedConsent {
    /// The ID of the recovery record. It derives from the device, so that a retry adds nothing.
    pub fn record_id(&self) -> [u8; 16] {
        let hash = blake3::derive_key("hundi 2027 offline consent", &self.device.key.0);
        std::array::from_fn(|at| hash[at])
    }

    /// Stores the consent with its language, and returns the device's first one.
    pub fn store(self, db: &dyn Database, language: String) -> Result<Self, StoreError> {
        let first =
            CONSENTS.add(db, &self.device.key.0, Some(self.account.0), self.row(language))?;
        Ok(Self { created_at: first.created_at, ..self })
    }

    /// Builds the statement that adds the consent if the database has lost it.
    pub fn restore_stmt(&self, db: &dyn Database) -> Result<Option<SqlStatement>, StoreError> {
        if is_erased(db, &self.account)? {
            return Ok(None);
        }
        let row = self.row(String::new());
        CONSENTS.adding(&self.device.key.0, Some(self.account.0), &row).map(Some)
    }

    fn row(&self, language: String) -> OfflineConsent {
        OfflineConsent { device: self.device.to_string(), created_at: self.created_at, language }
    }
}

/// Deletes the consents whose language is lost, so that a backup's rows can take their place. The
/// journal brings back the others.
pub fn forget_outlines(db: &dyn Database) -> Result<(), StoreError> {
    let mut lost = CONSENTS.rest(db, &[])?.into_iter().filter(|(_, it)| it.language.is_empty());
    lost.try_for_each(|(device, _)| CONSENTS.forget(db, &device))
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
