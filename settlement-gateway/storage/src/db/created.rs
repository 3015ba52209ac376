//! Creation times of objects whose own records have no room for one. An object from before these
//! were recorded has none.

use super::collections::Collection;
use super::{Database, InvitationId, if_migrated};
use crate::journal::{AccountRow, StoreError};
use data_encoding::HEXLOWER;
use hundi_gateway_types::base::bounds::DB_PAGE_ROWS;
use hundi_gateway_types::dto::sweep_rules::SweepTrigger;
use hundi_journal::account::CustomerId;
use std::collections::BTreeMap;

/// Unix times by [`Subject::key`], indexed by the account or customer whose erasure deletes them.
pub(super) const TIMES: Collection<u64> = Collection::of("creation time");

/// An object, by its ID in the API.
pub enum Subject {
    Account(String),
    ApiKey(String),
    /// The account that saved the contact, and its payee.
    Contact(CustomerId, String),
    Invitation(InvitationId),
    /// The account that a sweep rule watches, and its trigger.
    Rule(String, SweepTrigger),
}

impl Subject {
    pub(super) fn key(&self) -> Vec<u8> {
        let key = match self {
            Self::Account(id) => format!("account {id}"),
            Self::ApiKey(id) => format!("key {id}"),
            Self::Contact(owner, payee) => format!("contact {owner} {payee}"),
            Self::Invitation(id) => format!("invitation {}", HEXLOWER.encode(&id.0)),
            Self::Rule(account, SweepTrigger::Above) => format!("rule {account} above"),
            Self::Rule(account, SweepTrigger::Below) => format!("rule {account} below"),
        };
        key.into_bytes()
    }
}

/// Records that `subject` was created at `now`. Erasing `about` deletes the record.
pub fn record(
    db: &dyn Database,
    subject: &Subject,
    about: Option<[u8; 16]>,
    now: u64,
) -> Result<(), StoreError> {
    let key = subject.key();
    if_migrated(db.change(&[TIMES.forgetting(&key), TIMES.adding(&key, about, &now)?])).map(drop)
}

pub fn forget(db: &dyn Database, subject: &Subject) -> Result<(), StoreError> {
    TIMES.forget(db, &subject.key())
}

/// Stores an account's name and currency and, if the account is new, its creation time.
pub fn name_account(
    db: &dyn Database,
    account: CustomerId,
    row: AccountRow,
    now: u64,
) -> Result<(), StoreError> {
    if db.account(&account)?.is_none() {
        record(db, &Subject::Account(account.to_string()), Some(account.0), now)?;
    }
    db.name(&[(account, row)])
}

/// Returns a subject's creation time.
pub fn find(db: &dyn Database, subject: &Subject) -> Result<Option<u64>, StoreError> {
    TIMES.get(db, &subject.key())
}

/// Returns the creation time of each subject.
pub fn find_all(db: &dyn Database, subjects: &[Subject]) -> Result<Vec<Option<u64>>, StoreError> {
    if subjects.len() <= DB_PAGE_ROWS {
        return subjects.iter().map(|it| find(db, it)).collect();
    }
    // For a long list, one scan is cheaper than a query for each subject.
    let scanned = BTreeMap::from_iter(TIMES.rest(db, &[])?);
    Ok(subjects.iter().map(|it| scanned.get(&it.key()).copied()).collect())
}
