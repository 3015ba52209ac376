//! Back-office records: device labels, closed accounts, original account names, verified shops and
//! closed business days.

use super::rows::{Columns, SqlStatement, Value, select_all, select_one};
use super::sql::RowTable;
use super::{Database, if_migrated, payments};
use crate::journal::StoreError;
use hundi_journal::account::CustomerId;
use hundi_ledger::id::PublicKey;
use std::collections::BTreeMap;

pub(crate) const TABLES: [RowTable; 4] = [
    RowTable {
        name: "device_label",
        create: "CREATE TABLE IF NOT EXISTS device_label (author BYTEA PRIMARY KEY, label TEXT NOT NULL)",
        select_all: "SELECT author, label FROM device_label",
        insert: "INSERT INTO device_label (author, label) VALUES ($1, $2) ON CONFLICT (author) DO NOTHING",
    },
    RowTable {
        name: "closed_account",
        create: "CREATE TABLE IF NOT EXISTS closed_account (customer BYTEA PRIMARY KEY, closed BIGINT NOT NULL)",
        select_all: "SELECT customer, closed FROM closed_account",
        insert: CLOSE,
    },
    RowTable {
        name: "closed_day",
        create: "CREATE TABLE IF NOT EXISTS closed_day (day TEXT PRIMARY KEY, closed BIGINT NOT NULL, \
               who TEXT NOT NULL, last BIGINT NOT NULL, figures TEXT NOT NULL)",
        select_all: "SELECT day, closed, who, last, figures FROM closed_day",
        insert: CLOSE_DAY,
    },
    RowTable {
        name: "checked_shop",
        create: "CREATE TABLE IF NOT EXISTS checked_shop (customer BYTEA PRIMARY KEY, since BIGINT NOT NULL)",
        select_all: "SELECT customer, since FROM checked_shop",
        insert: CHECK_SHOP,
    },
];

const CHECK_SHOP: &str =
    "INSERT INTO checked_shop (customer, since) VALUES ($1, $2) ON CONFLICT (customer) DO NOTHING";
const SHOP: &str = "SELECT since FROM checked_shop WHERE customer = $1";
const NO_SHOP: &str = "DELETE FROM checked_shop WHERE customer = $1";

const LABEL: &str = "INSERT INTO device_label (author, label) VALUES ($1, $2) \
     ON CONFLICT (author) DO UPDATE SET label = excluded.label";
const LABELS: &str = "SELECT author, label FROM device_label WHERE author = $1";
const CLOSE: &str = "INSERT INTO closed_account (customer, closed) VALUES ($1, $2) ON CONFLICT (customer) DO NOTHING";
const CLOSED: &str = "SELECT customer, closed FROM closed_account";
const CLOSED_AFTER: &str =
    "SELECT customer, closed FROM closed_account WHERE customer > $1 ORDER BY customer LIMIT 1000";
const CLOSED_ONE: &str = "SELECT closed FROM closed_account WHERE customer = $1";
const CLOSE_DAY: &str = "INSERT INTO closed_day (day, closed, who, last, figures) VALUES ($1, $2, $3, $4, $5) \
     ON CONFLICT (day) DO NOTHING";
const CLOSED_DAYS: &str = "SELECT day, closed, who, last, figures FROM closed_day WHERE day >= $1 AND day <= $2 ORDER BY day";
const LAST_CLOSED: &str =
    "SELECT day, closed, who, last, figures FROM closed_day ORDER BY day DESC LIMIT 1";

/// Sets the staff's label for a device.
pub fn set_label(db: &dyn Database, author: &PublicKey, label: &str) -> Result<(), StoreError> {
    db.change(&[(LABEL, vec![author.0.into(), label.into()])]).map(drop)
}

/// Returns the staff's labels for the given devices.
pub fn labels(
    db: &dyn Database,
    authors: &[PublicKey],
) -> Result<BTreeMap<PublicKey, String>, StoreError> {
    let mut labels = BTreeMap::new();
    for author in authors {
        let read = |mut row: Columns| Some((PublicKey(row.bytes()?), row.text()?));
        labels.extend(
            select_all(db, &(LABELS, vec![author.0.into()]), read)?
                .into_iter()
                .filter(|(_, label)| !label.is_empty()),
        );
    }
    Ok(labels)
}

/// Builds the statement that marks an account as closed. An existing closing time is kept.
pub fn close_account_stmt(customer: &CustomerId, at: u64) -> SqlStatement {
    (CLOSE, vec![customer.0.into(), at.into()])
}

/// Derives the key for a renamed account's original name, which is stored in the table of payment
/// memos.
pub(super) fn original_name_key(customer: &CustomerId) -> [u8; 16] {
    let hash = blake3::derive_key("hundi 2026 name at the opening of an account", &customer.0);
    std::array::from_fn(|at| hash[at])
}

/// Returns an account's original name, if it has been renamed.
pub fn opened_as(db: &dyn Database, customer: &CustomerId) -> Result<Option<String>, StoreError> {
    if_migrated(payments::memo(db, &original_name_key(customer)))
}

/// Saves an account's original name before a rename, so that a retry of the request that opened the
/// account is still recognised. Later calls have no effect.
pub fn save_original_name(
    db: &dyn Database,
    customer: &CustomerId,
    name: &str,
) -> Result<(), StoreError> {
    if_migrated(payments::save_memo(db, &original_name_key(customer), name))
}

/// Returns the next batch of closed accounts in ID order, with their closing times.
pub fn closed_after(
    db: &dyn Database,
    after: Option<CustomerId>,
) -> Result<Vec<(CustomerId, u64)>, StoreError> {
    let after = Value::Bytes(after.map(|it| it.0.to_vec()).unwrap_or_default());
    let read = |mut row: Columns| Some((CustomerId(row.bytes()?), row.number()?));
    select_all(db, &(CLOSED_AFTER, vec![after]), read)
}

/// Returns the time at which an account was closed, if it was.
pub fn closed(db: &dyn Database, customer: &CustomerId) -> Result<Option<u64>, StoreError> {
    select_one(db, &(CLOSED_ONE, vec![customer.0.into()]), |mut row| row.number())
}

/// Lists all closed accounts with their closing times.
pub fn all_closed(db: &dyn Database) -> Result<BTreeMap<CustomerId, u64>, StoreError> {
    let read = |mut row: Columns| Some((CustomerId(row.bytes()?), row.number()?));
    Ok(select_all(db, &(CLOSED, Vec::new()), read)?.into_iter().collect())
}

/// Builds the statement that marks an account as a shop with a verified name, or removes the mark.
pub fn verify_shop_stmt(customer: &CustomerId, checked: Option<u64>) -> SqlStatement {
    match checked {
        Some(at) => (CHECK_SHOP, vec![customer.0.into(), at.into()]),
        None => (NO_SHOP, vec![customer.0.into()]),
    }
}

/// Returns the time at which an account was verified as a shop, if it was.
pub fn shop_verified_at(
    db: &dyn Database,
    customer: &CustomerId,
) -> Result<Option<u64>, StoreError> {
    select_one(db, &(SHOP, vec![customer.0.into()]), |mut row| row.number())
}

/// The record of an end-of-day close.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClosedDay {
    /// The business date, such as `2026-12-21`.
    pub day: String,
    /// Time of the close, in Unix seconds.
    pub closed: u64,
    /// Login of the member of staff who closed the day.
    pub who: String,
    /// Number of the day's last journal event.
    pub last: u64,
    /// The day's totals, as JSON.
    pub figures: String,
}

fn read_day(mut row: Columns) -> Option<ClosedDay> {
    Some(ClosedDay {
        day: row.text()?,
        closed: row.number()?,
        who: row.text()?,
        last: row.number()?,
        figures: row.text()?,
    })
}

/// Stores end-of-day closes. Days that are already closed are left unchanged.
pub fn close_days(db: &dyn Database, days: &[ClosedDay]) -> Result<(), StoreError> {
    let row = |day: &ClosedDay| {
        let ClosedDay { day, closed, who, last, figures } = day;
        let row = vec![
            day.as_str().into(),
            (*closed).into(),
            who.as_str().into(),
            (*last).into(),
            figures.as_str().into(),
        ];
        (CLOSE_DAY, row)
    };
    db.change(&days.iter().map(row).collect::<Vec<_>>()).map(drop)
}

/// Lists the closed days between `from` and `to` inclusive, in date order.
pub fn closed_days(db: &dyn Database, from: &str, to: &str) -> Result<Vec<ClosedDay>, StoreError> {
    select_all(db, &(CLOSED_DAYS, vec![from.into(), to.into()]), read_day)
}

/// Returns the most recent closed business day.
pub fn last_closed_day(db: &dyn Database) -> Result<Option<ClosedDay>, StoreError> {
    select_one(db, &(LAST_CLOSED, Vec::new()), read_day)
}
