//! The rows of collections that reads could not decode, so that `doctor` can name them.

use super::Database;
use super::rows::select_all;
use super::sqlite::lock;
use crate::journal::StoreError;
use data_encoding::HEXLOWER;
use std::collections::BTreeSet;
use std::sync::Mutex;

/// More damaged rows than this mean a damaged disk, and need no list.
const NOTED_MAX: usize = 20;
const FIND: &str = "SELECT id FROM drawer WHERE kind = $1 AND body = $2";

/// The collection and text of each damaged row. Most reads do not select a row's ID.
#[derive(Debug, Default)]
pub struct DamagedRows(Mutex<BTreeSet<(&'static str, String)>>);

pub(super) fn note(db: &dyn Database, kind: &'static str, text: &str) {
    let Some(mut noted) = db.damaged_rows().map(|it| lock(&it.0)) else { return };
    if noted.len() < NOTED_MAX && noted.insert((kind, text.to_owned())) {
        tracing::error!(kind, "a row of the customer database is damaged: run `doctor`");
    }
}

/// Returns the collection and hexadecimal ID of each noted row that is still damaged.
pub fn list(db: &dyn Database) -> Result<Vec<(&'static str, String)>, StoreError> {
    let Some(DamagedRows(noted)) = db.damaged_rows() else { return Ok(Vec::new()) };
    let (all, mut found) = (lock(noted).clone(), Vec::new());
    for row @ (kind, text) in &all {
        let query = (FIND, vec![(*kind).into(), text.clone().into()]);
        let ids = select_all(db, &query, |mut it| it.blob())?;
        if ids.is_empty() {
            lock(noted).remove(row);
        }
        found.extend(ids.iter().map(|id| (*kind, HEXLOWER.encode(id))));
    }
    Ok(found)
}
