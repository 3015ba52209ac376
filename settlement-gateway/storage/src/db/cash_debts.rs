//! Corrections of cash transactions and their instalments, derived from the journal.

use super::collections::Collection;
use super::rows::SqlStatement;
use super::{Database, slips, tills};
use crate::journal::StoreError;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_journal::debt::{Cause, Receivable};
use hundi_journal::event::Event;
use hundi_journal::input::Operation;
use serde::{Deserialize, Serialize};

/// Cash corrections, keyed by cash transaction and sequence number, and indexed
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

/// Builds the statements that link an instalment to its correction's request and slip.
pub fn instalment_stmts(
    db: &dyn Database,
    event: &Event,
    it: &Receivable,
) -> Result<Vec<SqlStatement>, StoreError> {
    let posted = event.transactions.first().and_then(Operation::of);
    let (Cause::CashCorrection(of), Some(posted), Ok(request)) =
        (it.cause, posted, it.context[..].try_into())
    else {
        return Ok(Vec::new());
    };
    let slip = slips::number(db, &of)?.map(|slip| slips::insert_stmt(&posted.reference, &slip));
    Ok(tills::correction_stmts(&posted, &request)?.into_iter().chain(slip).collect())
}

impl DeferredCorrection {
    /// The ID of its journal record, which only one correction per position can have.
    pub fn id(&self) -> [u8; 16] {
        let hash = blake3::derive_key(
            "hundi 2027 cash correction",
            &[&self.of[..], &[self.sequence]].concat(),
        );
        std::array::from_fn(|at| hash[at])
    }

    pub fn insert_stmt(&self) -> Result<SqlStatement, StoreError> {
        DEFERRED.adding(&[&self.of[..], &[self.sequence]].concat(), Some(self.account), self)
    }
}
