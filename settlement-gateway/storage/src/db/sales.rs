//! Cancelled sales: payment QR codes that the seller's phone has withdrawn, so that they can no
//! longer be paid.

use super::Database;
use super::sql::RowTable;
use crate::journal::StoreError;

pub(crate) const TABLE: RowTable = RowTable {
    name: "withdrawn_sale",
    create: "CREATE TABLE IF NOT EXISTS withdrawn_sale (reference BYTEA PRIMARY KEY, since BIGINT NOT NULL)",
    select_all: "SELECT reference, since FROM withdrawn_sale",
    insert: WITHDRAW,
};

const WITHDRAW: &str = "INSERT INTO withdrawn_sale (reference, since) VALUES ($1, $2) ON CONFLICT (reference) DO NOTHING";
const IS_WITHDRAWN: &str = "SELECT since FROM withdrawn_sale WHERE reference = $1";

/// Marks a sale's payment QR code as cancelled for good, because the bank does not know its expiry.
pub fn withdraw(db: &dyn Database, sale: &[u8; 16], now: u64) -> Result<(), StoreError> {
    db.change(&[(WITHDRAW, vec![(*sale).into(), now.into()])]).map(drop)
}

/// Whether the seller has cancelled the sale.
pub fn is_withdrawn(db: &dyn Database, sale: &[u8; 16]) -> Result<bool, StoreError> {
    Ok(!db.select(&(IS_WITHDRAWN, vec![(*sale).into()]))?.is_empty())
}
