//! Member numbers as the journal records them: keyed hashes, by which an import finds a member's
//! account after a rebuild. The numbers themselves are indexed in [`super::member_imports`].

use super::Database;
use super::collections::Collection;
use super::rows::SqlStatement;
use crate::journal::StoreError;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_journal::account::CustomerId;
use serde::{Deserialize, Serialize};

/// Keyed by account. The digest is the secondary key.
const NUMBERS: Collection<RecordedNumber> = Collection::of("member number digest");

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
