//! Remittance information: what another bank has said about an offline payment that it cleared.

use super::Database;
use super::collections::Collection;
use super::rows::SqlStatement;
use crate::journal::StoreError;
use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

/// Refunds from other banks, keyed by their entry, with [`secondary_key`] of the refunded entry.
const REFUNDS: Collection<Remittance> = Collection::of("cleared refund");

/// The meaning of a cleared entry that is not a whole sale. It is stored in the journal, so its
/// fields must not change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct Remittance {
    pub entry: [u8; 32],
    /// The entry that it refunds, if any.
    pub refund_of: Option<[u8; 32]>,
    /// The IDs and amounts of all parts of its payment or refund, in order, including its own.
    pub parts: Vec<([u8; 32], u64)>,
}

impl Remittance {
    pub fn amount_minor(&self) -> Option<u64> {
        self.parts.iter().find(|(id, _)| *id == self.entry).map(|(_, minor)| *minor)
    }

    pub fn store_stmts(&self) -> Result<Vec<SqlStatement>, StoreError> {
        let add = |original| REFUNDS.adding(&self.entry, Some(secondary_key(original)), self);
        self.refund_of.iter().map(add).collect()
    }
}

/// Lists the refunds of an entry that other banks have cleared.
pub fn refunds_of(db: &dyn Database, entry: &[u8; 32]) -> Result<Vec<Remittance>, StoreError> {
    let mut all = REFUNDS.about(db, &secondary_key(entry))?;
    all.retain(|it| it.refund_of == Some(*entry));
    Ok(all)
}

fn secondary_key(entry: &[u8; 32]) -> [u8; 16] {
    std::array::from_fn(|at| entry[at])
}
