//! Conformance checks for copying: a copy uses bounded memory and reads a consistent snapshot
//! despite concurrent writes.

use super::must;
use crate::db::collections::Collection;
use crate::db::rows::{Columns, PAGE_ROWS, Rows, SqlStatement};
use crate::db::{Database, copy, currency_bounds};
use crate::journal::{AccountRow, StoreError};
use hundi_journal::account::CustomerId;
use hundi_ledger::money::Currency;

const NUMBERS: Collection<u64> = Collection::of("copied number");

/// A copy target that checks each page's size and deletes source rows during the copy.
#[derive(Debug)]
struct Target<'a> {
    from: &'a dyn Database,
    to: &'a dyn Database,
}

impl Rows for Target<'_> {
    fn change(&self, statements: &[SqlStatement]) -> Result<Vec<u64>, StoreError> {
        assert!(statements.len() <= PAGE_ROWS);
        self.from.change(&[NUMBERS.forgetting_before(&[u8::MAX])])?;
        self.to.change(statements)
    }

    fn select(&self, query: &SqlStatement) -> Result<Vec<Columns>, StoreError> {
        self.to.select(query)
    }
}

impl Database for Target<'_> {}

/// Fills `from` with several pages of rows and checks their copy in `to`. Both databases must start
/// empty.
///
/// # Panics
/// When a page is too large, or the copy is not the source as it was at the start.
pub fn copies_one_snapshot_in_pages(from: &dyn Database, to: &dyn Database) {
    let numbers: Vec<u64> = (0..=2 * PAGE_ROWS as u64).collect();
    let currency = must(Currency::new("INR"));
    let account = |n: &u64| {
        (CustomerId(u128::from(*n).to_be_bytes()), AccountRow { name: n.to_string(), currency })
    };
    let accounts: Vec<_> = numbers.iter().map(account).collect();
    must(from.name(&accounts));
    let rows =
        numbers.iter().map(|n| must(NUMBERS.adding(&n.to_be_bytes(), Some(account(n).0.0), n)));
    must(from.change(&rows.collect::<Vec<_>>()));
    must(copy(from, &Target { from, to }, []));
    assert!(must(NUMBERS.all(from)).is_empty());
    assert_eq!((must(to.accounts()), must(NUMBERS.all(to))), (accounts, numbers));
    finds_by_index(to);
}

fn finds_by_index(db: &dyn Database) {
    let some: Vec<_> = (1_950..2_050).map(u128::to_be_bytes).collect();
    let mut found = must(NUMBERS.about_any(db, &some));
    found.sort_unstable();
    assert_eq!(found, Vec::from_iter(1_950..=2_000));
    let [inr, usd] = ["INR", "USD"].map(|it| must(Currency::new(it)));
    assert_eq!(must(currency_bounds(db)), [inr, inr]);
    must(db.name(&[(CustomerId(some[0]), AccountRow { name: "आ".to_owned(), currency: usd })]));
    assert_eq!(must(currency_bounds(db)), [inr, usd]);
}
