//! Document collections: serde types stored as JSON in one shared table, so that a new feature
//! needs no schema migration. Declare one as `const VOUCHERS: Collection<Voucher> =
//! Collection::of("voucher")`.
//!
//! Each record has an id and an optional secondary key, `about`, usually the customer or account
//! that it belongs to.
//!
//! Stored types may only gain optional fields. Updates preserve fields written by newer releases.

use super::rows::{SqlStatement, Value, select_all};
use super::sql::RowTable;
use super::{Database, damaged, if_migrated};
use crate::journal::StoreError;
use hundi_gateway_types::base::bounds::DB_PAGE_ROWS;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value as Json;
use std::marker::PhantomData;
use std::sync::LazyLock;

pub(crate) const TABLE: RowTable = RowTable {
    name: "drawer",
    // The UNIQUE constraint serves as an index for finding and erasing all of a customer's
    // records.
    create: "CREATE TABLE IF NOT EXISTS drawer (kind TEXT NOT NULL, id BYTEA NOT NULL, about BYTEA NOT NULL, \
           body TEXT NOT NULL, PRIMARY KEY (kind, id), UNIQUE (about, kind, id))",
    select_all: "SELECT kind, id, about, body FROM drawer ORDER BY kind, id",
    insert: ADD,
};

/// `ON CONFLICT` names no columns because the table has two unique indexes, and PostgreSQL may
/// detect a concurrent duplicate insert in either one.
const ADD: &str = "INSERT INTO drawer (kind, id, about, body) VALUES ($1, $2, $3, $4) \
     ON CONFLICT DO NOTHING";
const ONE: &str = "SELECT body FROM drawer WHERE kind = $1 AND id = $2";
const ABOUT: &str = "SELECT body FROM drawer WHERE about = $1 AND kind = $2 ORDER BY id";
/// Selects the records for [`ABOUT_BATCH_SIZE`] secondary keys. `UNION ALL` forces one index
/// look-up per key; with `IN`, the planner may scan the whole collection.
static ABOUT_ANY: LazyLock<String> = LazyLock::new(|| select_any("about"));
static ID_ANY: LazyLock<String> = LazyLock::new(|| select_any("id"));
const ABOUT_BATCH_SIZE: usize = 32;
const ABOUT_AFTER: &str =
    "SELECT body FROM drawer WHERE about = $1 AND kind = $2 AND id > $3 ORDER BY id LIMIT 1000";
const IDS: &str = "SELECT id FROM drawer WHERE about = $1 AND kind = $2";
const AFTER: &str =
    "SELECT id, body FROM drawer WHERE kind = $1 AND id > $2 ORDER BY id LIMIT 1000";
const BETWEEN: &str =
    "SELECT id, body FROM drawer WHERE kind = $1 AND id >= $2 AND id < $3 ORDER BY id LIMIT $4";
const BEFORE: &str =
    "SELECT id, body FROM drawer WHERE kind = $1 AND id < $2 ORDER BY id DESC LIMIT $3";
const ABOUT_BEFORE: &str = "SELECT id, body FROM drawer WHERE kind = $1 AND id < $2 AND about = $3 \
     ORDER BY id DESC LIMIT $4";
const RENAME: &str = "UPDATE drawer SET id = $1, body = $2 WHERE kind = $3 AND id = $4";
const SWAP: &str = "UPDATE drawer SET body = $1 WHERE kind = $2 AND id = $3 AND body = $4";
const DELETE: &str = "DELETE FROM drawer WHERE kind = $1 AND id = $2";
const DELETE_ABOUT: &str = "DELETE FROM drawer WHERE about = $1 AND kind = $2";
const DELETE_BEFORE: &str = "DELETE FROM drawer WHERE kind = $1 AND id < $2";
pub(super) const ERASE: &str = "DELETE FROM drawer WHERE about = $1";

fn select_any(column: &str) -> String {
    let one = |at| format!("SELECT body FROM drawer WHERE kind = $1 AND {column} = ${}", at + 2);
    (0..ABOUT_BATCH_SIZE).map(one).collect::<Vec<_>>().join(" UNION ALL ")
}

// These two are not methods, so that they are compiled once and not for each record type.
fn select_bodies(db: &dyn Database, query: &SqlStatement) -> Result<Vec<String>, StoreError> {
    if_migrated(select_all(db, query, |mut row| row.text()))
}

fn select_page(
    db: &dyn Database,
    query: &SqlStatement,
) -> Result<Vec<(Vec<u8>, String)>, StoreError> {
    if_migrated(select_all(db, query, |mut row| row.blob().zip(row.text())))
}

/// A named collection of JSON records, keyed by id. Every database call blocks and may fail with a
/// [`StoreError`].
#[derive(Debug)]
pub struct Collection<T> {
    kind: &'static str,
    skips_damaged: bool,
    holds: PhantomData<fn() -> T>,
}

impl<T: Serialize + DeserializeOwned + PartialEq> Collection<T> {
    /// Declares a collection. `kind` is stored with every record and must never change.
    pub const fn of(kind: &'static str) -> Self {
        Self { kind, skips_damaged: false, holds: PhantomData }
    }

    /// Like [`Collection::of`], for independent items of work. Lists leave out a damaged record
    /// instead of failing, so it must not hold anything that protects money.
    pub const fn of_work(kind: &'static str) -> Self {
        Self { kind, skips_damaged: true, holds: PhantomData }
    }

    /// Returns the record with this id.
    pub fn get(&self, db: &dyn Database, id: &[u8]) -> Result<Option<T>, StoreError> {
        self.text(db, id)?.map(|text| self.read(db, &text)).transpose()
    }

    /// Lists the records whose secondary key (usually an account) is `about`, in id order.
    pub fn about(&self, db: &dyn Database, about: &[u8; 16]) -> Result<Vec<T>, StoreError> {
        self.records(db, &(ABOUT, vec![(*about).into(), self.kind.into()]))
    }

    /// Returns the page of records after `id` whose secondary key is `about`.
    pub fn about_after(
        &self,
        db: &dyn Database,
        about: &[u8; 16],
        id: &[u8],
    ) -> Result<Vec<T>, StoreError> {
        let query = vec![(*about).into(), self.kind.into(), Value::Bytes(id.into())];
        self.records(db, &(ABOUT_AFTER, query))
    }

    /// Like [`Collection::about`] for many secondary keys, using batched queries. The result is
    /// unordered.
    pub fn about_any(&self, db: &dyn Database, any: &[[u8; 16]]) -> Result<Vec<T>, StoreError> {
        self.batched(db, ABOUT_ANY.as_str(), any)
    }

    /// Like [`Collection::get`] for many ids, using batched queries. The result is unordered.
    pub fn get_any(&self, db: &dyn Database, any: &[[u8; 16]]) -> Result<Vec<T>, StoreError> {
        self.batched(db, ID_ANY.as_str(), any)
    }

    fn batched(
        &self,
        db: &dyn Database,
        sql: &'static str,
        any: &[[u8; 16]],
    ) -> Result<Vec<T>, StoreError> {
        let mut rows = Vec::new();
        for some in any.chunks(ABOUT_BATCH_SIZE) {
            let mut query = vec![self.kind.into()];
            query.extend(some.iter().copied().map(Value::from));
            query.resize(1 + ABOUT_BATCH_SIZE, Value::NoBytes);
            rows.extend(self.records(db, &(sql, query))?);
        }
        Ok(rows)
    }

    /// Decodes the records whose bodies `query` selects.
    fn records(&self, db: &dyn Database, query: &SqlStatement) -> Result<Vec<T>, StoreError> {
        select_bodies(db, query)?.iter().filter_map(|text| self.listed(db, text)).collect()
    }

    /// Lists the ids of the records whose secondary key is `about`.
    pub fn ids(&self, db: &dyn Database, about: &[u8; 16]) -> Result<Vec<Vec<u8>>, StoreError> {
        if_migrated(select_all(db, &(IDS, vec![(*about).into(), self.kind.into()]), |mut row| {
            row.blob()
        }))
    }

    /// Returns the page of records after `id`, with their ids.
    pub fn after(&self, db: &dyn Database, id: &[u8]) -> Result<Vec<(Vec<u8>, T)>, StoreError> {
        // A short page means the end, so fill the place of each damaged record.
        let (mut found, mut next) = (Vec::new(), Some(id.to_vec()));
        while let Some(id) = next.filter(|_| found.len() < DB_PAGE_ROWS) {
            let rows = select_page(db, &(AFTER, vec![self.kind.into(), Value::Bytes(id)]))?;
            next = rows.get(DB_PAGE_ROWS - 1).map(|(id, _)| id.clone());
            found.extend(self.decode_page(db, rows)?);
        }
        found.truncate(DB_PAGE_ROWS);
        Ok(found)
    }

    /// Returns the first `limit` records after `id` that `keep` accepts.
    pub fn matching_after(
        &self,
        db: &dyn Database,
        id: &[u8],
        limit: usize,
        keep: &dyn Fn(&T) -> bool,
    ) -> Result<Vec<T>, StoreError> {
        let (mut found, mut last) = (Vec::new(), id.to_vec());
        while found.len() < limit {
            let part = self.after(db, &last)?;
            let Some((end, _)) = part.last() else { break };
            last.clone_from(end);
            found.extend(part.into_iter().map(|(_, record)| record).filter(keep));
        }
        found.truncate(limit);
        Ok(found)
    }

    /// Returns up to `limit` records with ids in `from..until`.
    pub fn between(
        &self,
        db: &dyn Database,
        from: &[u8],
        until: &[u8],
        limit: usize,
    ) -> Result<Vec<(Vec<u8>, T)>, StoreError> {
        let [from, until] = [from, until].map(|it| Value::Bytes(it.into()));
        self.page(db, (BETWEEN, vec![self.kind.into(), from, until, (limit as u64).into()]))
    }

    /// Returns up to `limit` records before `id`, last first, optionally of one secondary key.
    pub fn before(
        &self,
        db: &dyn Database,
        about: Option<[u8; 16]>,
        id: &[u8],
        limit: usize,
    ) -> Result<Vec<(Vec<u8>, T)>, StoreError> {
        let mut values = vec![self.kind.into(), Value::Bytes(id.into())];
        values.extend(about.map(Value::from).into_iter().chain([(limit as u64).into()]));
        self.page(db, (if about.is_some() { ABOUT_BEFORE } else { BEFORE }, values))
    }

    /// Replaces the record `from` with one under the id `to`. Returns false if it no longer exists.
    pub(crate) fn rename(
        &self,
        db: &dyn Database,
        from: &[u8],
        to: &[u8],
        new: &T,
    ) -> Result<bool, StoreError> {
        let [from, to] = [from, to].map(|it| Value::Bytes(it.into()));
        let values = vec![to, self.write(new)?.to_string().into(), self.kind.into(), from];
        Ok(db.change(&[(RENAME, values)])? == [1])
    }

    fn page(
        &self,
        db: &dyn Database,
        query: SqlStatement,
    ) -> Result<Vec<(Vec<u8>, T)>, StoreError> {
        self.decode_page(db, select_page(db, &query)?)
    }

    fn decode_page(
        &self,
        db: &dyn Database,
        rows: Vec<(Vec<u8>, String)>,
    ) -> Result<Vec<(Vec<u8>, T)>, StoreError> {
        let row = |(id, text): (_, String)| Some(self.listed(db, &text)?.map(|it| (id, it)));
        rows.into_iter().filter_map(row).collect()
    }

    /// Returns all records after `id`, with their ids.
    pub fn rest(&self, db: &dyn Database, id: &[u8]) -> Result<Vec<(Vec<u8>, T)>, StoreError> {
        let mut all = self.after(db, id)?;
        let mut count = all.len();
        while count == DB_PAGE_ROWS
            && let Some((last, _)) = all.last()
        {
            let part = self.after(db, last)?;
            count = part.len();
            all.extend(part);
        }
        Ok(all)
    }

    /// Returns all records in id order.
    pub fn all(&self, db: &dyn Database) -> Result<Vec<T>, StoreError> {
        Ok(self.rest(db, &[])?.into_iter().map(|(_, record)| record).collect())
    }

    /// Builds the statement that deletes this collection's records whose secondary key is `about`.
    pub fn forgetting_about(&self, about: &[u8; 16]) -> SqlStatement {
        (DELETE_ABOUT, vec![(*about).into(), self.kind.into()])
    }

    /// Builds the statement that deletes the records whose id sorts before `id`.
    pub fn forgetting_before(&self, id: &[u8]) -> SqlStatement {
        (DELETE_BEFORE, vec![self.kind.into(), Value::Bytes(id.into())])
    }

    /// Builds the insert statement of [`Collection::add`], for use in a larger transaction.
    pub fn adding(
        &self,
        id: &[u8],
        about: Option<[u8; 16]>,
        new: &T,
    ) -> Result<SqlStatement, StoreError> {
        let about = Value::Bytes(about.map(Vec::from).unwrap_or_default());
        let body = self.write(new)?.to_string().into();
        Ok((ADD, vec![self.kind.into(), Value::Bytes(id.into()), about, body]))
    }

    /// Builds the delete statement of [`Collection::forget`], for use in a larger transaction.
    pub fn forgetting(&self, id: &[u8]) -> SqlStatement {
        (DELETE, vec![self.kind.into(), Value::Bytes(id.into())])
    }

    /// Inserts a record unless the id exists, and returns the stored record: the first writer wins.
    /// Erasing the customer or account `about` deletes the record.
    pub fn add(
        &self,
        db: &dyn Database,
        id: &[u8],
        about: Option<[u8; 16]>,
        new: T,
    ) -> Result<T, StoreError> {
        db.change(&[self.adding(id, about, &new)?])?;
        Ok(self.get(db, id)?.unwrap_or(new))
    }

    /// Replaces a record if it still equals `from` (compare-and-swap). Returns the record stored
    /// afterwards; compare it with `to` to detect a conflict.
    pub fn swap(
        &self,
        db: &dyn Database,
        id: &[u8],
        from: &T,
        to: &T,
    ) -> Result<Option<T>, StoreError> {
        self.replace(db, id, from, to)?;
        self.get(db, id)
    }

    /// Like [`Collection::swap`], and returns whether this call made the change.
    pub fn replace(
        &self,
        db: &dyn Database,
        id: &[u8],
        from: &T,
        to: &T,
    ) -> Result<bool, StoreError> {
        let Some(text) = self.text(db, id)? else { return Ok(false) };
        if self.read(db, &text)? != *from {
            return Ok(false);
        }
        let mut body = self.write(to)?;
        if let (Ok(Json::Object(stored)), Json::Object(known_fields), Json::Object(body)) =
            (serde_json::from_str(&text), self.write(from)?, &mut body)
        {
            for (name, unknown) in
                stored.into_iter().filter(|(name, _)| !known_fields.contains_key(name))
            {
                body.entry(name).or_insert(unknown);
            }
        }
        let (body, id_value) = (body.to_string().into(), Value::Bytes(id.into()));
        Ok(db.change(&[(SWAP, vec![body, self.kind.into(), id_value, text.into()])])? == [1])
    }

    /// Applies `change` to a record, starting from the default if it is missing, and retries on
    /// conflict. Returns the new value.
    pub fn update(
        &self,
        db: &dyn Database,
        (id, about): (&[u8], Option<[u8; 16]>),
        change: impl Fn(&T) -> T,
    ) -> Result<T, StoreError>
    where
        T: Default,
    {
        loop {
            let current = self.add(db, id, about, T::default())?;
            let new = change(&current);
            // Reading back alone would repeat a change that another writer has since built on. It
            // is only for a statement that was retried after its commit.
            if self.replace(db, id, &current, &new)? || self.get(db, id)?.as_ref() == Some(&new) {
                return Ok(new);
            }
        }
    }

    /// Deletes the record with this id.
    pub fn forget(&self, db: &dyn Database, id: &[u8]) -> Result<(), StoreError> {
        if_migrated(db.change(&[self.forgetting(id)])).map(drop)
    }

    fn text(&self, db: &dyn Database, id: &[u8]) -> Result<Option<String>, StoreError> {
        let one = (ONE, vec![self.kind.into(), Value::Bytes(id.into())]);
        Ok(select_bodies(db, &one)?.pop())
    }

    pub(super) fn read(&self, db: &dyn Database, text: &str) -> Result<T, StoreError> {
        serde_json::from_str(text).map_err(|error| {
            damaged::note(db, self.kind, text);
            self.damaged(&error)
        })
    }

    /// Decodes a record of a list. Returns `None` if the list leaves it out.
    pub(super) fn listed(&self, db: &dyn Database, text: &str) -> Option<Result<T, StoreError>> {
        Some(self.read(db, text)).filter(|it| it.is_ok() || !self.skips_damaged)
    }

    pub(super) fn write(&self, record: &T) -> Result<Json, StoreError> {
        serde_json::to_value(record).map_err(|error| self.damaged(&error))
    }

    /// Converts a stored id to the length that this collection's ids have.
    pub(super) fn sized_id<const N: usize>(&self, id: Vec<u8>) -> Result<[u8; N], StoreError> {
        id.try_into().map_err(|_| StoreError::invalid_row(&format!("drawer/{}", self.kind)))
    }

    fn damaged(&self, error: &serde_json::Error) -> StoreError {
        let place = format!("database collection `{}`", self.kind);
        // Serde's message may quote a value, such as a phone number, and this error is logged.
        let error =
            format!("invalid record ({:?} error at column {})", error.classify(), error.column());
        StoreError::Refused { place, error }
    }
}

/// Deletes a customer's or account's records from all collections, including those known only to
/// newer releases.
pub fn erase(db: &dyn Database, about: &[u8; 16]) -> Result<(), StoreError> {
    if_migrated(db.change(&[(ERASE, vec![(*about).into()])])).map(drop)
}
