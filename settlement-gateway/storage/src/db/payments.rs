//! Payment metadata: memos, idempotency keys of partial refunds, and requests to pay.
//!
//! A transfer allows a limited number of partial refunds. Each reserves a refund number (a slot, or
//! `part`), from which its reference in the journal is derived.

use super::Database;
use super::feed::{Notice, with_notice};
use super::rows::{Columns, SqlStatement, select_all, select_one};
use super::sql::RowTable;
use crate::journal::StoreError;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_journal::account::CustomerId;
use hundi_journal::input::{PARTS_MAX, Refund, is_part, part_of};

pub(crate) const TABLES: [RowTable; 3] = [
    RowTable {
        name: "memo",
        create: "CREATE TABLE IF NOT EXISTS memo (reference BYTEA PRIMARY KEY, memo TEXT NOT NULL)",
        select_all: "SELECT reference, memo FROM memo",
        insert: INSERT_MEMO,
    },
    RowTable {
        name: "part_back",
        // `asked` is the requested refund amount; 0 means the whole remainder.
        create: "CREATE TABLE IF NOT EXISTS part_back (transfer BYTEA NOT NULL, part BIGINT NOT NULL, \
               key BYTEA PRIMARY KEY, reference BYTEA NOT NULL UNIQUE, asked BIGINT NOT NULL, \
               UNIQUE (transfer, part))",
        select_all: "SELECT transfer, part, key, reference, asked FROM part_back",
        insert: TAKE_PART,
    },
    RowTable {
        name: "money_request",
        create: "CREATE TABLE IF NOT EXISTS money_request (id BYTEA PRIMARY KEY, payee BYTEA NOT NULL, \
               payer BYTEA NOT NULL, amount BIGINT NOT NULL, currency TEXT NOT NULL, memo TEXT NOT NULL, \
               made BIGINT NOT NULL, expires BIGINT NOT NULL, state TEXT NOT NULL, \
               UNIQUE (payer, made, id), UNIQUE (payee, made, id))",
        select_all: "SELECT id, payee, payer, amount, currency, memo, made, expires, state FROM money_request",
        insert: INSERT_REQUEST,
    },
];

const INSERT_MEMO: &str =
    "INSERT INTO memo (reference, memo) VALUES ($1, $2) ON CONFLICT (reference) DO NOTHING";
pub(super) const DELETE_MEMO: &str = "DELETE FROM memo WHERE reference = $1";
const MEMO: &str = "SELECT memo FROM memo WHERE reference = $1";
const TAKE_PART: &str = "INSERT INTO part_back (transfer, part, key, reference, asked) VALUES ($1, $2, $3, $4, $5) ON CONFLICT DO NOTHING";
const PART_OF: &str = "SELECT transfer, part, asked FROM part_back WHERE key = $1";
const RETURNS: &str = "SELECT transfer FROM part_back WHERE reference = $1";
const KEY_OF: &str = "SELECT key FROM part_back WHERE reference = $1";
const REFUND_KEYS: &str = "SELECT key, transfer, part, asked FROM part_back WHERE key > $1 AND key <> reference ORDER BY key LIMIT 1000";
const FREE_PART: &str = "DELETE FROM part_back WHERE key = $1 OR reference = $2";
const LEAVE_PART: &str = "DELETE FROM part_back WHERE key = $1";
const INSERT_REQUEST: &str = "INSERT INTO money_request (id, payee, payer, amount, currency, memo, made, expires, state) \
     VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9) ON CONFLICT DO NOTHING";
const REQUEST: &str = "SELECT id, payee, payer, amount, currency, memo, made, expires, state FROM money_request WHERE id = $1";
const REQUESTS_TO: &str = "SELECT id, payee, payer, amount, currency, memo, made, expires, state FROM money_request \
     WHERE payer = $1 ORDER BY made DESC LIMIT $2";
const REQUESTS_OF: &str = "SELECT id, payee, payer, amount, currency, memo, made, expires, state FROM money_request \
     WHERE payee = $1 ORDER BY made DESC LIMIT $2";
const NOTIFY_REQUESTED: &str = "INSERT INTO drawer (kind, id, about, body) SELECT $1, $2, $3, $4 \
     WHERE NOT EXISTS (SELECT id FROM money_request WHERE id = $5) ON CONFLICT DO NOTHING";
const NOTIFY_ANSWERED: &str = "INSERT INTO drawer (kind, id, about, body) SELECT $1, $2, $3, $4 \
     WHERE EXISTS (SELECT id FROM money_request WHERE id = $5 AND state <> $6 AND state <> 'paid') \
     ON CONFLICT DO NOTHING";
/// Updates the state of a request to pay. `paid` is final.
const ANSWER: &str = "UPDATE money_request SET state = $1 WHERE id = $2 AND state <> 'paid'";

/// Derives the key of a payment's memo. It includes the payer, because several customers may try to
/// pay the same QR code, and so share a reference, each with their own memo.
pub fn memo_key(payer: &CustomerId, reference: &[u8; 16]) -> [u8; 16] {
    let hash = blake3::hash(&[payer.0, *reference].concat());
    std::array::from_fn(|at| hash.as_bytes()[at])
}

/// Stores a payment's memo, unless it already has one.
pub fn save_memo(db: &dyn Database, reference: &[u8; 16], memo: &str) -> Result<(), StoreError> {
    db.change(&[save_memo_stmt(reference, memo)]).map(drop)
}

/// Like [`save_memo`], for many memos in one transaction.
pub fn save_memos(db: &dyn Database, all: &[([u8; 16], String)]) -> Result<(), StoreError> {
    db.change(&Vec::from_iter(all.iter().map(|(key, memo)| save_memo_stmt(key, memo)))).map(drop)
}

pub(super) fn save_memo_stmt(reference: &[u8; 16], memo: &str) -> SqlStatement {
    (INSERT_MEMO, vec![(*reference).into(), memo.into()])
}

/// Replaces a memo in one transaction, so that a crash or a concurrent reader never finds none.
pub(crate) fn replace_memo(
    db: &dyn Database,
    reference: &[u8; 16],
    memo: &str,
) -> Result<(), StoreError> {
    let key = || (*reference).into();
    db.change(&[(DELETE_MEMO, vec![key()]), (INSERT_MEMO, vec![key(), memo.into()])]).map(drop)
}

/// Whether a refund has been requested under this idempotency reference.
pub fn is_refund_key(db: &dyn Database, key: &[u8; 16]) -> Result<bool, StoreError> {
    Ok(select_one(db, &(PART_OF, vec![(*key).into()]), |_| Some(()))?.is_some())
}

/// Deletes a memo, for example after its payment has failed.
pub fn delete_memo(db: &dyn Database, reference: &[u8; 16]) -> Result<(), StoreError> {
    db.change(&[(DELETE_MEMO, vec![(*reference).into()])]).map(drop)
}

/// Returns the memo stored under a reference.
pub fn memo(db: &dyn Database, reference: &[u8; 16]) -> Result<Option<String>, StoreError> {
    select_one(db, &(MEMO, vec![(*reference).into()]), |mut row| row.text())
}

/// Returns the payer's memo for an online payment. A refund inherits the memo of the original
/// payment.
pub fn memo_of(
    db: &dyn Database,
    reference: &[u8; 16],
    payer: &CustomerId,
) -> Result<Option<String>, StoreError> {
    let paid = match is_part(reference) {
        true => refunded_transfer(db, reference)?,
        false => Some(*reference),
    };
    paid.map_or(Ok(None), |paid| memo(db, &memo_key(payer, &paid)))
}

/// The result of reserving a sequence number (slot) for a partial refund of a transfer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RefundSlot {
    /// The refund's sequence number within its transfer. A retry gets the same number, and no two
    /// requests share one.
    Reserved(u8),
    /// The transfer already has the maximum number of partial refunds.
    Exhausted,
    /// The idempotency key was already used for a different transfer or amount. Holds that refund's
    /// transfer and sequence number.
    KeyUsed([u8; 16], u8),
}

/// Reserves the next free sequence number (slot) for a partial refund of `transfer`, under an
/// idempotency key. `asked` is the amount, or 0 for the whole remainder.
pub fn reserve_refund_slot(
    db: &dyn Database,
    transfer: &[u8; 16],
    key: [u8; 16],
    asked: u64,
) -> Result<RefundSlot, StoreError> {
    let taken = || -> Result<Option<RefundSlot>, StoreError> {
        let read = |mut row: Columns| {
            Some((row.bytes()?, u8::try_from(row.number()?).ok()?, row.number()?))
        };
        Ok(select_one(db, &(PART_OF, vec![key.into()]), read)?.map(|(of, part, before)| {
            let is_same = of == *transfer && before == asked;
            if is_same { RefundSlot::Reserved(part) } else { RefundSlot::KeyUsed(of, part) }
        }))
    };
    for part in 0..PARTS_MAX {
        if let Some(taken) = taken()? {
            return Ok(taken);
        }
        db.change(&[reserve_slot_stmt(transfer, part, key, asked)])?;
    }
    Ok(taken()?.unwrap_or(RefundSlot::Exhausted))
}

/// Returns the original transfer for a refund's reference.
pub fn refunded_transfer(
    db: &dyn Database,
    reference: &[u8; 16],
) -> Result<Option<[u8; 16]>, StoreError> {
    select_one(db, &(RETURNS, vec![(*reference).into()]), |mut row| row.bytes())
}

/// Returns the idempotency key for a refund's reference.
pub fn refund_key(db: &dyn Database, reference: &[u8; 16]) -> Result<Option<[u8; 16]>, StoreError> {
    select_one(db, &(KEY_OF, vec![(*reference).into()]), |mut row| row.bytes())
}

/// Builds the statement that marks sequence number `part` among a transfer's partial refunds as
/// used, so that no new refund request gets it. The refund's reference stands in for a client's
/// idempotency key.
pub fn mark_slot_stmt(transfer: &[u8; 16], part: u8) -> SqlStatement {
    reserve_slot_stmt(transfer, part, part_of(transfer, part), 0)
}

fn reserve_slot_stmt(transfer: &[u8; 16], part: u8, key: [u8; 16], asked: u64) -> SqlStatement {
    (
        TAKE_PART,
        vec![
            (*transfer).into(),
            u64::from(part).into(),
            key.into(),
            part_of(transfer, part).into(),
            asked.into(),
        ],
    )
}

/// Binds an idempotency key to one numbered partial refund of a transfer. Do not change the fields
/// or their order: their binary encoding is stored in the journal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct RefundKey {
    pub key: [u8; 16],
    transfer: [u8; 16],
    part: u8,
    asked: u64,
}

impl RefundKey {
    pub fn of(&Refund { key, transfer, part, amount, is_remainder, .. }: &Refund) -> Self {
        Self { key, transfer, part, asked: if is_remainder { 0 } else { amount.minor() } }
    }

    /// Builds the statements that store this refund's idempotency key. They replace any row with
    /// the same key or refund number, which a database restored from backup may contain.
    pub fn store_stmts(self) -> Vec<SqlStatement> {
        let Self { key, transfer, part, asked } = self;
        vec![
            (FREE_PART, vec![key.into(), part_of(&transfer, part).into()]),
            reserve_slot_stmt(&transfer, part, key, asked),
        ]
    }
}

/// Returns the next page of refund idempotency keys, in key order.
pub fn refund_keys(db: &dyn Database, after: [u8; 16]) -> Result<Vec<RefundKey>, StoreError> {
    let read = |mut row: Columns| {
        Some(RefundKey {
            key: row.bytes()?,
            transfer: row.bytes()?,
            part: row.number()?.try_into().ok()?,
            asked: row.number()?,
        })
    };
    select_all(db, &(REFUND_KEYS, vec![after.into()]), read)
}

/// Builds the statements that copy a refund's idempotency key and number from the journal into the
/// database.
pub fn project_stmts(refund: &Refund) -> Vec<SqlStatement> {
    let mut all = RefundKey::of(refund).store_stmts();
    all.extend(refund.funding.map(|funding| mark_slot_stmt(&funding, refund.part)));
    all
}

/// Frees the partial refund number (slot) reserved by a refund request that moved no money.
pub fn release_refund_slot(db: &dyn Database, key: [u8; 16]) -> Result<(), StoreError> {
    db.change(&[(LEAVE_PART, vec![key.into()])]).map(drop)
}

/// A request to pay, sent by one customer to another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    pub id: [u8; 16],
    /// The account that is to be paid.
    pub payee: CustomerId,
    /// The account that is asked to pay.
    pub payer: CustomerId,
    pub amount: u64,
    pub currency: String,
    pub memo: String,
    pub made: u64,
    pub expires: u64,
    /// `open`, `paid`, `declined` or `withdrawn`.
    pub state: String,
}

fn read(mut row: Columns) -> Option<Request> {
    Some(Request {
        id: row.bytes()?,
        payee: CustomerId(row.bytes()?),
        payer: CustomerId(row.bytes()?),
        amount: row.number()?,
        currency: row.text()?,
        memo: row.text()?,
        made: row.number()?,
        expires: row.number()?,
        state: row.text()?,
    })
}

/// Stores a request to pay and queues its feed event. Repeating the call has no effect.
pub fn add_request(
    db: &dyn Database,
    request: &Request,
    notice: &Notice,
) -> Result<(), StoreError> {
    let row = vec![
        request.id.into(),
        request.payee.0.into(),
        request.payer.0.into(),
        request.amount.into(),
        request.currency.as_str().into(),
        request.memo.as_str().into(),
        request.made.into(),
        request.expires.into(),
        request.state.as_str().into(),
    ];
    let notice_params = [notice.row()?, vec![request.id.into()]].concat();
    with_notice(db, (NOTIFY_REQUESTED, notice_params), (INSERT_REQUEST, row))
}

/// Finds a request to pay by id.
pub fn request(db: &dyn Database, id: &[u8; 16]) -> Result<Option<Request>, StoreError> {
    select_one(db, &(REQUEST, vec![(*id).into()]), read)
}

/// Lists an account's latest incoming and outgoing requests to pay, up to `limit` of each.
pub fn requests(
    db: &dyn Database,
    account: &CustomerId,
    limit: u64,
) -> Result<Vec<Request>, StoreError> {
    let of = vec![account.0.into(), limit.into()];
    let mut found = select_all(db, &(REQUESTS_TO, of.clone()), read)?;
    found.extend(select_all(db, &(REQUESTS_OF, of), read)?);
    Ok(found)
}

/// Counts the requests to pay from `payee` to `payer` that are unanswered and unexpired.
pub fn count_open_requests(
    db: &dyn Database,
    payee: &CustomerId,
    payer: &CustomerId,
    now: u64,
) -> Result<u64, StoreError> {
    const COUNT: &str = "SELECT count(*) FROM money_request \
         WHERE payer = $1 AND payee = $2 AND state = 'open' AND expires > $3";
    let params = vec![payer.0.into(), payee.0.into(), now.into()];
    Ok(select_one(db, &(COUNT, params), |mut row| row.number())?.unwrap_or(0))
}

/// The most open requests that an unpaginated list has per counterparty.
pub const OPEN_EACH_MAX: u64 = 20;
/// The most open requests that an unpaginated list has in all.
pub const OPEN_MAX: u64 = 100;

/// Lists an account's incoming or outgoing requests to pay that are unanswered and unexpired. Every
/// counterparty's newest comes before anybody's second newest, so that none can hide another's.
pub fn open_requests(
    db: &dyn Database,
    account: &CustomerId,
    is_incoming: bool,
    now: u64,
) -> Result<Vec<Request>, StoreError> {
    const TO: &str = "SELECT id, payee, payer, amount, currency, memo, made, expires, state FROM \
         (SELECT *, row_number() OVER (PARTITION BY payee ORDER BY made DESC, id) AS turn \
         FROM money_request WHERE payer = $1 AND state = 'open' AND expires > $2) AS ranked \
         WHERE turn <= $3 ORDER BY turn, made DESC, id LIMIT $4";
    const OF: &str = "SELECT id, payee, payer, amount, currency, memo, made, expires, state FROM \
         (SELECT *, row_number() OVER (PARTITION BY payer ORDER BY made DESC, id) AS turn \
         FROM money_request WHERE payee = $1 AND state = 'open' AND expires > $2) AS ranked \
         WHERE turn <= $3 ORDER BY turn, made DESC, id LIMIT $4";
    let params = vec![account.0.into(), now.into(), OPEN_EACH_MAX.into(), OPEN_MAX.into()];
    select_all(db, &(if is_incoming { TO } else { OF }, params), read)
}

/// Sets the state of an unpaid request to pay, and queues a feed event if the state changed.
pub fn set_request_state(
    db: &dyn Database,
    id: &[u8; 16],
    state: &'static str,
    notice: &Notice,
) -> Result<(), StoreError> {
    let notice_params = [notice.row()?, vec![(*id).into(), state.into()]].concat();
    with_notice(db, (NOTIFY_ANSWERED, notice_params), (ANSWER, vec![state.into(), (*id).into()]))
}
