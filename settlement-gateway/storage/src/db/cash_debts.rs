//! Corrections of cash transactions that the account's balance could not cover, derived from the
//! journal.

use super::collections::Collection;
use super::rows::SqlStatement;
use crate::journal::StoreError;
use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

/// Cash corrections awaiting collection, keyed by cash transaction and sequence number, and indexed
/// by account.
pub const DEFERRED: Collection<DeferredCorrection> = Collection::of("deferred correction");

/// A correction of a cash transaction's amount, whose difference is collected as the account's
/// balance allows.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize,
)]
pub struct DeferredCorrection {
    pub account: [u8; 16],
    /// The cash transaction's reference.
    pub of: [u8; 16],
    /// The position among all corrections of the transaction. The first record for a position wins.
    pub sequence: u8,
    /// The ID of the change request.
    pub request: [u8; 16],
    pub at: u64,
    pub corrected_minor: u64,
}

impl DeferredCorrection {
    pub fn insert_stmt(&self) -> Result<SqlStatement, StoreError> {
        DEFERRED.adding(&[&self.of[..], &[self.sequence]].concat(), Some(self.account), self)
    }
}
