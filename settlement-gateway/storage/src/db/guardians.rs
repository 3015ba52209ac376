//! Guardianship, in which one customer (the guardian) limits the spending of another (the ward):
//! the links between them, the limits (allowance), and the payments counted against each ward's
//! daily limit.

use super::rows::{Columns, SqlStatement, Value, select_all, select_one};
use super::sql::RowTable;
use super::{Database, change_requests};
use crate::journal::StoreError;
use hundi_gateway_types::dto::guardians::Allowance;
use hundi_journal::account::CustomerId;
use std::collections::{BTreeMap, BTreeSet};

pub(crate) const TABLES: [RowTable; 2] = [
    RowTable {
        name: "guardian",
        create: "CREATE TABLE IF NOT EXISTS guardian (ward BYTEA PRIMARY KEY, guardian BYTEA NOT NULL, \
               since BIGINT NOT NULL, allowance TEXT NOT NULL, UNIQUE (guardian, ward))",
        select_all: "SELECT ward, guardian, since, allowance FROM guardian",
        insert: LINK,
    },
    RowTable {
        name: "guarded_payment",
        // `amount` is part of the key: a payment may be retried with a different amount before
        // its outcome is known. Either attempt may succeed, so both count against the daily
        // limit.
        create: "CREATE TABLE IF NOT EXISTS guarded_payment (reference TEXT NOT NULL, ward BYTEA NOT NULL, \
               day TEXT NOT NULL, currency TEXT NOT NULL, amount BIGINT NOT NULL, \
               PRIMARY KEY (ward, reference, amount))",
        select_all: "SELECT reference, ward, day, currency, amount FROM guarded_payment",
        insert: "INSERT INTO guarded_payment (reference, ward, day, currency, amount) VALUES ($1, $2, $3, $4, $5) \
              ON CONFLICT DO NOTHING",
    },
];

const LINK: &str = "INSERT INTO guardian (ward, guardian, since, allowance) VALUES ($1, $2, $3, $4) \
     ON CONFLICT DO NOTHING";
const OF: &str = "SELECT ward, guardian, allowance FROM guardian WHERE ward = $1";
const WARDS: &str =
    "SELECT ward, guardian, allowance FROM guardian WHERE guardian = $1 ORDER BY ward";
const OF_ACCOUNT: &str = "SELECT held_account.customer, allowance FROM held_account \
     JOIN guardian ON guardian.ward = held_account.holder WHERE held_account.customer = $1";
const OF_ACCOUNTS: &str = "SELECT held_account.customer, allowance FROM guardian \
     JOIN held_account ON held_account.holder = guardian.ward";
const ALL: &str = "SELECT since, ward, guardian, allowance FROM guardian";
const UNLINK: &str = "DELETE FROM guardian WHERE ward = $1";
const UNLINK_OTHER: &str = "DELETE FROM guardian WHERE ward = $1 AND guardian <> $2";
const ALLOW: &str = "UPDATE guardian SET allowance = $1 WHERE ward = $2 AND guardian = $3";
/// No-op update that locks the ward's row, to serialise concurrent checks of the daily limit.
const LOCK_WARD: &str = "UPDATE guardian SET since = since WHERE ward = $1";
const DELETE_PAST_DAYS: &str = "DELETE FROM guarded_payment WHERE ward = $1 AND day < $2";
const COUNT: &str = "INSERT INTO guarded_payment (reference, ward, day, currency, amount) \
     SELECT CAST($1 AS TEXT), ward, CAST($2 AS TEXT), CAST($3 AS TEXT), CAST($4 AS BIGINT) FROM guardian \
     WHERE ward = $5 AND CAST($6 AS BIGINT) >= CAST($4 AS BIGINT) + (SELECT COALESCE(SUM(amount), 0) \
     FROM guarded_payment WHERE ward = $5 AND day = $2 AND currency = $3 AND NOT (reference = $1 AND amount = $4)) \
     ON CONFLICT (ward, reference, amount) DO UPDATE SET day = excluded.day, currency = excluded.currency";
/// Counts a past payment against the daily limit, unless staff made it through a change request.
const PAID: &str = "INSERT INTO guarded_payment (reference, ward, day, currency, amount) \
     SELECT CAST($1 AS TEXT), ward, CAST($2 AS TEXT), CAST($3 AS TEXT), CAST($4 AS BIGINT) FROM guardian \
     WHERE ward = $5 AND NOT EXISTS (SELECT id FROM deed WHERE id = $6) ON CONFLICT DO NOTHING";
const COUNTED: &str =
    "SELECT reference, amount FROM guarded_payment WHERE ward = $1 AND day = $2 AND currency = $3";
const UNCOUNT: &str =
    "DELETE FROM guarded_payment WHERE ward = $1 AND reference = $2 AND amount = $3";
/// Deletes a customer's guardianships, as ward or as guardian, when their login is revoked.
pub(super) const DELETE_LINKS: &str = "DELETE FROM guardian WHERE ward = $1 OR guardian = $1";
pub(super) const DELETE_PAYMENTS: &str = "DELETE FROM guarded_payment WHERE ward = $1";

/// A guardianship: one customer controls the spending of another, the ward.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Link {
    pub ward: [u8; 16],
    pub guardian: [u8; 16],
    pub allowance: Allowance,
}

fn read(mut row: Columns) -> Option<Link> {
    Some(Link { ward: row.bytes()?, guardian: row.bytes()?, allowance: read_allowance(row) })
}

fn read_allowance(mut row: Columns) -> Allowance {
    // Fail closed: if the guardian's spending limits are unreadable, block all the ward's payments.
    let stopped = Allowance { is_stopped: true, ..Allowance::default() };
    let allowance = row.text().and_then(|text| serde_json::from_str(&text).ok());
    allowance.unwrap_or(stopped)
}

fn write(allowance: &Allowance) -> Value {
    serde_json::to_string(allowance).unwrap_or_default().into()
}

/// Assigns a guardian to a ward, unless the ward already has one.
pub fn link(
    db: &dyn Database,
    ward: &[u8; 16],
    guardian: &[u8; 16],
    now: u64,
) -> Result<(), StoreError> {
    let allowance = write(&Allowance::default());
    let row = vec![(*ward).into(), (*guardian).into(), now.into(), allowance];
    db.change(&[(LINK, row)]).map(drop)
}

/// Returns a customer's guardian, if any, and the spending limits that the guardian has set.
pub fn find_by_ward(db: &dyn Database, ward: &[u8; 16]) -> Result<Option<Link>, StoreError> {
    select_one(db, &(OF, vec![(*ward).into()]), read)
}

/// Returns the time at which a ward's guardian was assigned.
pub fn linked_at(db: &dyn Database, ward: &[u8; 16]) -> Result<Option<u64>, StoreError> {
    const SINCE: &str = "SELECT since FROM guardian WHERE ward = $1";
    select_one(db, &(SINCE, vec![(*ward).into()]), |mut row| row.number())
}

/// Returns the spending allowance of an account whose holder has a guardian.
pub fn allowance_for(
    db: &dyn Database,
    customer: &CustomerId,
) -> Result<Option<Allowance>, StoreError> {
    Ok(select_one(db, &(OF_ACCOUNT, vec![customer.0.into()]), read_account)?
        .map(|(_, allowance)| allowance))
}

/// Returns the spending allowances of all accounts whose holders have a guardian.
pub fn all_allowances(db: &dyn Database) -> Result<BTreeMap<CustomerId, Allowance>, StoreError> {
    Ok(select_all(db, &(OF_ACCOUNTS, Vec::new()), read_account)?.into_iter().collect())
}

fn read_account(mut row: Columns) -> Option<(CustomerId, Allowance)> {
    Some((CustomerId(row.bytes()?), read_allowance(row)))
}

/// Lists a guardian's wards.
pub fn wards(db: &dyn Database, guardian: &[u8; 16]) -> Result<Vec<Link>, StoreError> {
    select_all(db, &(WARDS, vec![(*guardian).into()]), read)
}

/// Lists all guardianships with their start times.
pub fn all(db: &dyn Database) -> Result<Vec<(Link, u64)>, StoreError> {
    select_all(db, &(ALL, Vec::new()), |mut row| row.number().and_then(|at| Some((read(row)?, at))))
}

/// Builds the statement that updates a ward's spending limits, provided the ward still has this
/// guardian.
pub fn set_allowance_stmt(Link { ward, guardian, allowance }: &Link) -> SqlStatement {
    (ALLOW, vec![write(allowance), (*ward).into(), (*guardian).into()])
}

/// Builds the statements that set or remove a ward's guardian. If the guardian is unchanged, the
/// spending limits are kept.
pub fn link_stmts(ward: &[u8; 16], guardian: Option<[u8; 16]>, at: u64) -> Vec<SqlStatement> {
    let Some(guardian) = guardian else {
        return [UNLINK, DELETE_PAYMENTS].map(|it| (it, vec![(*ward).into()])).into();
    };
    let row = vec![(*ward).into(), guardian.into(), at.into(), write(&Allowance::default())];
    vec![(UNLINK_OTHER, row[..2].to_vec()), (LINK, row)]
}

/// A payment that counts against a ward's daily limit.
#[derive(Clone, Debug)]
pub struct Payment {
    pub ward: [u8; 16],
    /// The payment's idempotency reference.
    pub reference: [u8; 16],
    /// Date of the payment, such as `2026-12-21`.
    pub day: String,
    pub currency: String,
    pub amount: u64,
}

impl Payment {
    /// Returns SQL parameters `$1` to `$5` of the statements that add this payment to the ward's
    /// daily total.
    fn row(&self) -> Vec<Value> {
        vec![
            CustomerId(self.reference).to_string().into(),
            self.day.as_str().into(),
            self.currency.as_str().into(),
            self.amount.into(),
            self.ward.into(),
        ]
    }
}

/// Adds past payments to the ward's daily total: those made before the guardianship began, or while
/// the account had another holder.
pub fn backfill_payments(db: &dyn Database, paid: &[Payment]) -> Result<(), StoreError> {
    let row = |it: &Payment| (PAID, [it.row(), vec![it.reference.into()]].concat());
    db.change(&paid.iter().map(row).collect::<Vec<_>>()).map(drop)
}

/// Returns a ward's total spending on a day, including any payments in `earlier` that are not
/// counted yet.
pub fn spent_on_day(
    db: &dyn Database,
    ward: &[u8; 16],
    (day, currency): (&str, &str),
    earlier: &[Payment],
) -> Result<u64, StoreError> {
    let read = |mut row: Columns| Some((row.text()?, row.number()?));
    let mut paid: BTreeSet<(String, u64)> =
        select_all(db, &(COUNTED, vec![(*ward).into(), day.into(), currency.into()]), read)?
            .into_iter()
            .collect();
    for payment in earlier {
        let one = (CustomerId(payment.reference).to_string(), payment.amount);
        if !paid.contains(&one) && change_requests::find(db, &payment.reference)?.is_none() {
            paid.insert(one);
        }
    }
    let total = paid.into_iter().map(|(_, amount)| amount).fold(0, u64::saturating_add);
    Ok(total.saturating_sub(released(db, earlier)?))
}

/// Returns the total of these payments that was authorised for merchants' orders but never
/// captured.
pub fn released(db: &dyn Database, paid: &[Payment]) -> Result<u64, StoreError> {
    let released =
        super::orders::released(db, &Vec::from_iter(paid.iter().map(|it| it.reference)))?;
    Ok(released.into_values().fold(0, u64::saturating_add))
}

/// Reserves a payment's amount against the daily limit `most`, before the payment is made. Returns
/// false if it would exceed the limit.
pub fn reserve_spending(
    db: &dyn Database,
    payment: &Payment,
    most: u64,
) -> Result<bool, StoreError> {
    let counted = db.change(&[
        (LOCK_WARD, vec![payment.ward.into()]),
        (DELETE_PAST_DAYS, vec![payment.ward.into(), payment.day.as_str().into()]),
        (COUNT, [payment.row(), vec![most.min(i64::MAX as u64).into()]].concat()),
    ])?;
    Ok(counted.last() == Some(&1))
}

/// Releases the daily-limit reservation of a payment that was not executed.
pub fn release_spending(
    db: &dyn Database,
    ward: &[u8; 16],
    reference: [u8; 16],
    amount: u64,
) -> Result<(), StoreError> {
    let row = vec![(*ward).into(), CustomerId(reference).to_string().into(), amount.into()];
    db.change(&[(UNCOUNT, row)]).map(drop)
}
