//! What the database knows of the payers of orders: their names, and what they sent with a payment.

use crate::db::Database;
use crate::db::collections::Collection;
use crate::db::rows::{Columns, Value, select_all};
use crate::journal::{AccountRow, StoreError};
use hundi_gateway_types::base::id::OrderId;
use hundi_gateway_types::dto::orders::OrderAnswers;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::LazyLock;

/// Keyed by the payment's reference. Erased with the customer who sent it, and with the merchant.
pub const INPUTS: Collection<PayerInput> = Collection::of("order payer input");

const NAMES_BATCH_SIZE: usize = 32;
static NAMES: LazyLock<String> = LazyLock::new(|| {
    let places = Vec::from_iter((1..=NAMES_BATCH_SIZE).map(|at| format!("${at}")));
    format!("SELECT customer, shown FROM account WHERE customer IN ({})", places.join(", "))
});

/// What a payer sent with one attempt to pay an order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PayerInput {
    pub order: OrderId,
    pub reference: [u8; 16],
    pub answers: Option<OrderAnswers>,
    pub visit: Option<String>,
}

/// Reads the names of `accounts`, using batched queries.
pub fn names(
    db: &dyn Database,
    accounts: &[[u8; 16]],
) -> Result<BTreeMap<[u8; 16], String>, StoreError> {
    let read = |mut row: Columns| Some((row.bytes::<16>()?, AccountRow::read(&row.blob()?)?.name));
    let mut names = BTreeMap::new();
    for some in accounts.chunks(NAMES_BATCH_SIZE) {
        let mut values = Vec::from_iter(some.iter().copied().map(Value::from));
        values.resize(NAMES_BATCH_SIZE, Value::NoBytes);
        names.extend(select_all(db, &(NAMES.as_str(), values), read)?);
    }
    Ok(names)
}
