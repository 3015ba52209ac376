//! Refunds, from the account, of offline sales whose device is lost. They are a projection of the
//! journal, and are stored with those of [orders](super::orders::offline), where statements look.

use super::Database;
use super::orders::derive_id;
use super::orders::offline::{REFUNDS, Refund};
use super::rows::SqlStatement;
use crate::journal::StoreError;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_journal::fact::Fact;

/// The record that is committed with such a refund's transfer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct SaleRefund {
    /// The ID of the sale's first part.
    pub sale: [u8; 32],
    pub refund: Refund,
}

impl SaleRefund {
    /// Type code of its recovery record.
    const FACT_KIND: u16 = 56;

    /// Returns the ID of the record of a sale's refund number `index`.
    pub fn record_id(sale: &[u8; 32], index: u8) -> [u8; 16] {
        derive_id(&[b"sale refund", sale, &[index]])
    }

    /// Decodes a recovery record. Returns `None` for other record types.
    pub fn from_fact(fact: &Fact) -> Option<Self> {
        Self::try_from_slice(&fact.data).ok().filter(|_| fact.kind == Self::FACT_KIND)
    }

    pub fn store_stmt(&self) -> Result<SqlStatement, StoreError> {
        let entry = secondary_key(&self.refund.entry);
        REFUNDS.adding(&self.refund.reference(), Some(entry), &self.refund)
    }
}

/// Lists the refunds that name an entry.
pub fn of_entry(db: &dyn Database, entry: &[u8; 32]) -> Result<Vec<Refund>, StoreError> {
    REFUNDS.about(db, &secondary_key(entry))
}

fn secondary_key(entry: &[u8; 32]) -> [u8; 16] {
    derive_id(&[b"refunded entry", entry])
}
