//! Teller tills, their cash transactions, and the change requests behind cash corrections.

use super::Database;
use super::collections::Collection;
use super::rows::SqlStatement;
use crate::journal::StoreError;
use hundi_gateway_types::dto::cash::{self as dto, BlindCount, Count, CountAdjustment, TillStatus};
use hundi_journal::account::CustomerId;
use hundi_journal::input::Operation;
use hundi_ledger::codec;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Open tills, at most one per teller and currency. Their totals are computed from the journal.
const OPEN: Collection<Till> = Collection::of("till");
/// Closed tills with their totals at closing, keyed by till id.
const CLOSED: Collection<Till> = Collection::of("closed till");
/// Maps a cash transaction's reference to its till id. Also indexed by till.
const CASH: Collection<String> = Collection::of("till cash");
/// Maps each posting that corrects a mistaken cash transaction (see [`correction_key`]) to the id
/// of the staff change request behind it.
const CORRECTED: Collection<[u8; 16]> = Collection::of("correction");
/// Blind counts (cash counted before the expected total is shown), keyed by till, its number of
/// transactions and the counter's login, and indexed by till.
const BLIND_COUNTS: Collection<BlindCount> = Collection::of("blind count");

/// A teller's till, as stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Till {
    /// The till ID.
    pub till: String,
    /// The teller's login.
    pub teller: String,
    /// The currency code, such as `INR`.
    pub currency: String,
    /// When the till was opened, in Unix seconds.
    pub opened: u64,
    /// The opening float, in minor units.
    pub float_minor: u64,
    /// Total deposits after corrections, in minor units.
    pub in_minor: u64,
    /// Total withdrawals after corrections, in minor units.
    pub out_minor: u64,
    /// The cash that the till should contain, in minor units.
    pub expected_minor: i64,
    /// The closing count. Absent while the till is open.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub count: Option<Count>,
}

impl From<Till> for dto::Till {
    fn from(it: Till) -> Self {
        Self {
            id: it.till,
            status: if it.count.is_some() { TillStatus::Closed } else { TillStatus::Open },
            created_at: it.opened,
            teller: it.teller,
            currency: it.currency,
            float_minor: it.float_minor,
            in_minor: Some(it.in_minor),
            out_minor: Some(it.out_minor),
            expected_minor: Some(it.expected_minor),
            count: it.count,
        }
    }
}

fn key(teller: &str, currency: &str) -> Vec<u8> {
    format!("{teller} {currency}").into_bytes()
}

/// Opens a till. If the teller already has one open in that currency, returns that one instead.
pub fn open(db: &dyn Database, till: Till) -> Result<Till, StoreError> {
    OPEN.add(db, &key(&till.teller, &till.currency), None, till)
}

pub fn find_open(
    db: &dyn Database,
    teller: &str,
    currency: &str,
) -> Result<Option<Till>, StoreError> {
    OPEN.get(db, &key(teller, currency))
}

pub fn all_open(db: &dyn Database) -> Result<Vec<Till>, StoreError> {
    OPEN.all(db)
}

pub fn all_closed(db: &dyn Database) -> Result<Vec<Till>, StoreError> {
    CLOSED.all(db)
}

/// Returns the first `limit` closed tills after the id `after` that `keep` accepts.
pub fn closed_after(
    db: &dyn Database,
    after: &str,
    limit: usize,
    keep: &dyn Fn(&Till) -> bool,
) -> Result<Vec<Till>, StoreError> {
    CLOSED.matching_after(db, after.as_bytes(), limit, keep)
}

/// Finds an open or closed till by id.
pub fn find(db: &dyn Database, number: &str) -> Result<Option<Till>, StoreError> {
    match CLOSED.get(db, number.as_bytes())? {
        Some(closed) => Ok(Some(closed)),
        None => Ok(all_open(db)?.into_iter().find(|it| it.till == number)),
    }
}

/// Closes a till. If two calls race, the first cash count is kept.
pub fn close(db: &dyn Database, closed: &Till) -> Result<(), StoreError> {
    let Till { till, teller, currency, .. } = closed;
    if find_open(db, teller, currency)?.is_none_or(|open| open.till != *till) {
        return Ok(());
    }
    let statements =
        [CLOSED.adding(till.as_bytes(), None, closed)?, OPEN.forgetting(&key(teller, currency))];
    db.change(&statements).map(drop)
}

/// Stores a blind cash count, made before the expected total is shown. If the same person has
/// counted the till after the same transactions, returns that count instead.
pub fn add_blind_count(
    db: &dyn Database,
    till: [u8; 16],
    count: BlindCount,
) -> Result<BlindCount, StoreError> {
    let is_same = |it: &BlindCount| it.transactions == count.transactions && it.by == count.by;
    if let Some(first) = blind_counts(db, &till)?.into_iter().find(is_same) {
        return Ok(first);
    }
    let id = [&till[..], &count.transactions.to_be_bytes(), count.by.as_bytes()].concat();
    BLIND_COUNTS.add(db, &id, Some(till), count)
}

/// Lists a till's blind counts, oldest first.
pub fn blind_counts(db: &dyn Database, till: &[u8; 16]) -> Result<Vec<BlindCount>, StoreError> {
    let mut counts = BLIND_COUNTS.about(db, till)?;
    counts.sort_by_key(|it| (it.transactions, it.at));
    Ok(counts)
}

/// Returns a placeholder teller name for a till recovered from the journal. It is used if the real
/// teller is unknown or has since opened another till, as a teller can have only one open per
/// currency.
pub fn unassigned(till: &str) -> String {
    format!("unassigned:{till}")
}

/// Builds the statements that restore a till's opening, or its closing cash count, from the
/// journal. An existing cash count is kept.
pub fn restore_stmts(db: &dyn Database, mut till: Till) -> Result<Vec<SqlStatement>, StoreError> {
    let (id, placeholder) = (till.till.clone(), unassigned(&till.till));
    // The till recovered from the journal may have a placeholder for its teller. Prefer the real
    // teller if the database has one for this till.
    if till.teller == placeholder
        && let Some(existing) =
            all_open(db)?.into_iter().find(|it| it.till == id && it.teller != placeholder)
    {
        till.teller = existing.teller;
    }
    // Read open tills before closed ones. Closing moves a till from the first collection to the
    // second, so the opposite order could miss a till that is closed between the two reads.
    let open = find_open(db, &till.teller, &till.currency)?.map(|open| open.till);
    let closed = CLOSED.get(db, id.as_bytes())?;
    let is_open = open.as_ref() == Some(&id);
    let mut all = Vec::new();
    if find_open(db, &placeholder, &till.currency)?.is_some() && till.teller != placeholder {
        all.push(OPEN.forgetting(&key(&placeholder, &till.currency)));
    }
    if till.count.is_some() {
        all.extend(is_open.then(|| OPEN.forgetting(&key(&till.teller, &till.currency))));
        if closed.is_none_or(|closed| closed.teller == placeholder && till.teller != placeholder) {
            all.extend([
                CLOSED.forgetting(id.as_bytes()),
                CLOSED.adding(id.as_bytes(), None, &till)?,
            ]);
        }
    } else if !is_open && closed.is_none() {
        if open.is_some() {
            till.teller = placeholder;
        }
        all.push(OPEN.adding(&key(&till.teller, &till.currency), None, &till)?);
    }
    Ok(all)
}

/// Whether a correction of `change_minor` minor units narrows the gap between a till's counted and
/// expected cash that remains after earlier corrections. False if the cash is not yet counted.
pub fn is_explained_by(till: &Till, change_minor: i64) -> bool {
    till.count.as_ref().is_some_and(|count| {
        let explained: i64 = count.explained.iter().map(|it| it.change_minor).sum();
        let left = count.difference_minor + explained;
        (left + change_minor).abs() < left.abs()
    })
}

/// Builds the statements that record a correction as explaining a closed till's cash surplus or
/// shortfall. Returns none if the staff change request behind it is already recorded there.
pub fn explain_stmts(
    db: &dyn Database,
    id: &str,
    by: CountAdjustment,
) -> Result<Vec<SqlStatement>, StoreError> {
    let Some(mut till) = CLOSED.get(db, id.as_bytes())? else { return Ok(Vec::new()) };
    match &mut till.count {
        Some(count) if count.explained.iter().all(|it| it.deed != by.deed) => {
            count.explained.push(by)
        }
        _ => return Ok(Vec::new()),
    }
    Ok(vec![CLOSED.forgetting(id.as_bytes()), CLOSED.adding(id.as_bytes(), None, &till)?])
}

/// Builds the statements that assign a cash transaction to a till. It counts towards the till's
/// totals only once it is in the journal.
pub fn assign_cash_stmts(
    till: &CustomerId,
    reference: &[u8; 16],
) -> Result<Vec<SqlStatement>, StoreError> {
    Ok(vec![CASH.forgetting(reference), CASH.adding(reference, Some(till.0), &till.to_string())?])
}

/// Lists the references of a till's cash transactions.
pub fn cash_references(db: &dyn Database, till: &[u8; 16]) -> Result<Vec<[u8; 16]>, StoreError> {
    CASH.ids(db, till)?.into_iter().map(|id| CASH.sized_id(id)).collect()
}

/// Returns the till that handled a cash transaction.
pub fn find_by_cash(db: &dyn Database, reference: &[u8; 16]) -> Result<Option<Till>, StoreError> {
    CASH.get(db, reference)?.map_or(Ok(None), |till| find(db, &till))
}

/// Returns the storage key of a posting that corrects a cash transaction. It encodes the whole
/// operation, so different concurrent corrections cannot collide.
pub fn correction_key(operation: &Operation) -> Vec<u8> {
    codec::encode(operation)
}

/// Links a cash correction to the staff change request behind it. Call it before posting the
/// correction, so that a crash cannot leave a posting without this link.
pub fn record_correction(
    db: &dyn Database,
    operation: &Operation,
    request: &[u8; 16],
) -> Result<(), StoreError> {
    db.change(&correction_stmts(operation, request)?).map(drop)
}

pub(super) fn correction_stmts(
    operation: &Operation,
    request: &[u8; 16],
) -> Result<[SqlStatement; 2], StoreError> {
    let key = correction_key(operation);
    Ok([CORRECTED.forgetting(&key), CORRECTED.adding(&key, None, request)?])
}

pub fn corrected_by(
    db: &dyn Database,
    operation: &Operation,
) -> Result<Option<[u8; 16]>, StoreError> {
    CORRECTED.get(db, &correction_key(operation))
}

/// Returns the change request id of every correction, by storage key.
pub fn corrections(db: &dyn Database) -> Result<BTreeMap<Vec<u8>, [u8; 16]>, StoreError> {
    Ok(CORRECTED.rest(db, &[])?.into_iter().collect())
}
