//! Sweep rules: automatic transfers between a customer's own accounts when a balance is above or
//! below a threshold.
//!
//! All of a customer's rules share one row, updated by compare-and-swap, so rules set concurrently
//! on different gateways are validated together.

use super::Database;
use super::rows::{Value, invalid_row, select_all, select_one};
use super::sql::RowTable;
use crate::journal::StoreError;
use hundi_gateway_types::base::bounds::DB_PAGE_ROWS;
use hundi_gateway_types::dto::sweep_rules::SweepTrigger;
use serde::{Deserialize, Serialize};

pub const TABLE: RowTable = RowTable {
    name: "own_rules",
    create: "CREATE TABLE IF NOT EXISTS own_rules (holder BYTEA PRIMARY KEY, rules TEXT NOT NULL)",
    select_all: "SELECT holder, rules FROM own_rules",
    insert: ADD,
};

const ADD: &str =
    "INSERT INTO own_rules (holder, rules) VALUES ($1, $2) ON CONFLICT (holder) DO NOTHING";
const OF: &str = "SELECT rules FROM own_rules WHERE holder = $1";
const SWAP: &str = "UPDATE own_rules SET rules = $1 WHERE holder = $2 AND rules = $3";
const AFTER: &str =
    "SELECT holder, rules FROM own_rules WHERE holder > $1 ORDER BY holder LIMIT $2";
/// Deletes a customer's sweep rules. Runs when the customer's login is revoked or deleted.
pub(super) const DELETE: &str = "DELETE FROM own_rules WHERE holder = $1";

/// JSON encoding of an empty rule list.
const NONE: &str = "[]";

/// A sweep rule, as stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rule {
    /// The account whose balance is monitored.
    pub account: String,
    /// Whether the rule triggers above or below the threshold.
    pub when: SweepTrigger,
    /// The currency of both accounts.
    pub currency: String,
    /// The balance threshold, in minor units.
    pub limit_minor: u64,
    /// The account that receives the excess or funds the top-up.
    pub other: String,
}

fn read(text: &str) -> Result<Vec<Rule>, StoreError> {
    serde_json::from_str(text).map_err(|_| invalid_row(OF))
}

/// Returns the sweep rules of the customer whose login id is `holder`.
pub fn for_holder(db: &dyn Database, holder: &[u8; 16]) -> Result<Vec<Rule>, StoreError> {
    read(&stored_json(db, holder)?)
}

fn stored_json(db: &dyn Database, holder: &[u8; 16]) -> Result<String, StoreError> {
    let text = select_one(db, &(OF, vec![(*holder).into()]), |mut row| row.text())?;
    Ok(text.unwrap_or_else(|| NONE.to_owned()))
}

/// Updates a customer's sweep rules, unless `change` returns an error. Calls `change` again after a
/// concurrent update.
pub fn change<E>(
    db: &dyn Database,
    holder: &[u8; 16],
    change: impl Fn(Vec<Rule>) -> Result<Vec<Rule>, E>,
) -> Result<Result<Vec<Rule>, E>, StoreError> {
    loop {
        let before = stored_json(db, holder)?;
        let after = match change(read(&before)?) {
            Ok(after) => after,
            Err(refused) => return Ok(Err(refused)),
        };
        let text = serde_json::to_string(&after).unwrap_or_else(|_| NONE.to_owned());
        let add = (ADD, vec![(*holder).into(), NONE.into()]);
        let swap = (SWAP, vec![text.into(), (*holder).into(), before.into()]);
        if db.change(&[add, swap])?.last() == Some(&1) {
            return Ok(Ok(after));
        }
    }
}

/// A customer's login id and sweep rules.
pub type Row = ([u8; 16], Vec<Rule>);

/// Returns a page of customers' sweep rules in login id order, starting after the id `holder`.
pub fn page_after(db: &dyn Database, holder: Vec<u8>) -> Result<Vec<Row>, StoreError> {
    let query = (AFTER, vec![Value::Bytes(holder), (DB_PAGE_ROWS as u64).into()]);
    select_all(db, &query, |mut row| {
        let holder = row.bytes()?;
        // One customer's damaged rules must not stop the others' sweeps.
        let rules = read(&row.text()?).inspect_err(|error| tracing::error!(%error));
        Some((holder, rules.unwrap_or_default()))
    })
}
