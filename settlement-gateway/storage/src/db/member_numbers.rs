//! Member numbers, and the phone numbers of members who have none, as the journal records them: keyed
//! hashes, by which an import finds a member's account after a rebuild. The numbers themselves are
//! indexed in [`super::member_imports`].

use super::Database;
use super::collections::Collection;
use super::erase::is_erased;
use super::rows::SqlStatement;
use crate::journal::StoreError;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_journal::account::CustomerId;
use serde::{Deserialize, Serialize};

/// Keyed by account. The digest is the secondary key.
const NUMBERS: Collection<RecordedNumber> = Collection::of("member number digest");
/// Accounts by the digest of a phone number. Erased with the account.
const PHONES: Collection<[u8; 16]> = Collection::of("member phone digest");

/// An account's member number.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct RecordedNumber {
    pub account: [u8; 16],
    /// `None` if the number was removed or erased.
    pub digest: Option<[u8; 16]>,
}

impl RecordedNumber {
    /// Stores an account's first number. It yields to a change, in whichever order they are replayed.
    pub fn insert_stmt(&self) -> Result<SqlStatement, StoreError> {
        NUMBERS.adding(&self.account, self.digest, self)
    }

    pub fn replace_stmts(&self) -> Result<Vec<SqlStatement>, StoreError> {
        Ok(vec![NUMBERS.forgetting(&self.account), self.insert_stmt()?])
    }
}

/// The phone number that identified a member in her import. Like its key in
/// [`KEYS`](super::member_imports::KEYS), it stays when staff change her details.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct RecordedPhone {
    pub account: [u8; 16],
    pub digest: [u8; 16],
}

impl RecordedPhone {
    /// Replaces the number's earlier owner, whose erasure may not have been replayed yet.
    pub fn store_stmts(&self, db: &dyn Database) -> Result<Vec<SqlStatement>, StoreError> {
        let Self { account, digest } = *self;
        if is_erased(db, &CustomerId(account))? {
            return Ok(Vec::new());
        }
        Ok(vec![PHONES.forgetting(&digest), PHONES.adding(&digest, Some(account), &account)?])
    }
}

/// Finds the account that was imported by a phone number with one of these digests.
pub fn find_by_phone(
    db: &dyn Database,
    digests: &[[u8; 16]],
) -> Result<Option<CustomerId>, StoreError> {
    for digest in digests {
        if let Some(account) = PHONES.get(db, digest)? {
            return Ok(Some(CustomerId(account)));
        }
    }
    Ok(None)
}

/// Finds the account whose number has one of these digests.
pub fn find(db: &dyn Database, digests: &[[u8; 16]]) -> Result<Option<CustomerId>, StoreError> {
    for digest in digests {
        if let Some(found) = NUMBERS.about(db, digest)?.pop() {
            return Ok(Some(CustomerId(found.account)));
        }
    }
    Ok(None)
}

/// Returns the digest of an account's number.
pub fn digest_of(db: &dyn Database, account: &CustomerId) -> Result<Option<[u8; 16]>, StoreError> {
    Ok(NUMBERS.get(db, &account.0)?.and_then(|it| it.digest))
}
