//! Indexes of orders. A key is a 16-byte list name, a time and the order's ID, so that a page is one
//! range scan of the primary key.

use super::{Order, State, derive_id};
use crate::db::collections::Collection;
use crate::db::rows::{SqlStatement, Value, select_all};
use crate::db::{Database, if_migrated};
use crate::journal::StoreError;
use hundi_gateway_types::base::id::OrderId;
use hundi_gateway_types::dto::orders::OrderStatus;
use hundi_ledger::codec;

const KIND: &str = "order index";
const INDEX: Collection<()> = Collection::of(KIND);
const RANGE: &str =
    "SELECT id FROM drawer WHERE kind = $1 AND id > $2 AND id <= $3 ORDER BY id LIMIT $4";
/// Name of the index that sorts orders by their next deadline ([`State::due_at`]).
const DUE: [u8; 16] = *b"orders due......";

/// A position in an order index: a sort time and the order's ID.
pub type Position = (u64, OrderId);
/// The position before every order.
pub const START: Position = (0, OrderId([0; 16]));

/// Returns an order's position in a merchant's order indexes. The time is inverted to put the
/// newest first.
pub fn position(state: &State) -> Position {
    (!state.created_micros, state.id)
}

/// Returns the name of the index of an account's orders, optionally filtered by till or payment
/// link (`origin`) and by status.
pub fn by_status(
    account: &[u8; 16],
    origin: Option<[u8; 16]>,
    status: Option<OrderStatus>,
) -> [u8; 16] {
    derive_id(&[b"status", account, &codec::encode(&(origin, status))])
}

pub fn by_reference(account: &[u8; 16], reference: &str) -> [u8; 16] {
    derive_id(&[b"reference", account, reference.as_bytes()])
}

fn key(list: [u8; 16], (time, order): Position) -> Vec<u8> {
    [&list[..], &time.to_be_bytes(), &order.0].concat()
}

fn keys(order: &Order) -> Vec<Vec<u8>> {
    let state @ State { account, .. } = &order.state;
    let origins =
        state.till.into_iter().chain(state.payment_link.map(|it| it.0)).map(Some).chain([None]);
    let lists = origins
        .flat_map(|it| [None, Some(order.status())].map(|status| by_status(account, it, status)));
    let lists = lists.chain(order.details.reference.iter().map(|it| by_reference(account, it)));
    let due = state.due_at().map(|at| key(DUE, (at, state.id)));
    lists.map(|list| key(list, position(state))).chain(due).collect()
}

/// Builds the statements that update the order indexes when an order changes from `before` to
/// `after`.
pub fn update_stmts(
    before: Option<&Order>,
    after: &Order,
) -> Result<Vec<SqlStatement>, StoreError> {
    let (old, new) = (before.map(keys).unwrap_or_default(), keys(after));
    let removed = old.iter().filter(|it| !new.contains(it)).map(|it| Ok(INDEX.forgetting(it)));
    removed.chain(new.iter().map(|it| INDEX.adding(it, Some(after.state.account), &()))).collect()
}

/// Reads up to `limit` positions from an order index, starting after `after` and with a time up to
/// `until`.
pub fn range(
    db: &dyn Database,
    list: [u8; 16],
    (after, until): (Position, u64),
    limit: usize,
) -> Result<Vec<Position>, StoreError> {
    let [after, until] =
        [after, (until, OrderId([u8::MAX; 16]))].map(|it| Value::Bytes(key(list, it)));
    let read = |key: [u8; 40]| {
        Some((u64::from_be_bytes(*key[16..].first_chunk()?), OrderId(*key.last_chunk()?)))
    };
    if_migrated(select_all(
        db,
        &(RANGE, vec![KIND.into(), after, until, (limit as u64).into()]),
        |mut row| read(row.bytes()?),
    ))
}

pub fn due(db: &dyn Database, now: u64, limit: usize) -> Result<Vec<Position>, StoreError> {
    range(db, DUE, (START, now), limit)
}

pub fn remove_due(db: &dyn Database, position: Position) -> Result<(), StoreError> {
    INDEX.forget(db, &key(DUE, position))
}
