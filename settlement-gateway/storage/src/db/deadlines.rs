//! A time-ordered queue of deadlines, so that expired objects can be found without scanning tables.

use super::Database;
use super::collections::Collection;
use super::feed::Notice;
use super::rows::{Columns, SqlStatement, Value, select_all};
use crate::journal::StoreError;
use hundi_journal::hold::{HoldTerms, Purpose};
use serde::{Deserialize, Serialize};

const DEADLINES: Collection<Deadline> = Collection::of_work("deadline");
const DUE: &str =
    "SELECT body FROM drawer WHERE kind = 'deadline' AND id > $1 AND id < $2 ORDER BY id LIMIT 100";
const NOTIFY: &str = "INSERT INTO drawer (kind, id, about, body) SELECT $1, $2, $3, $4 \
     WHERE EXISTS (SELECT id FROM drawer WHERE kind = 'deadline' AND id = $5) ON CONFLICT DO NOTHING";
const OPEN_REQUESTS: &str = "SELECT id, expires FROM money_request \
     WHERE id > $1 AND state = 'open' AND expires > $2 ORDER BY id LIMIT 500";

/// The kind of object that expires. Its index is part of the stored key: only append variants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Subject {
    Request,
    /// A split bill or voucher batch, identified by its escrow account.
    Hold,
    Approval,
    Mandate,
    /// A stored response, kept to answer retries of an idempotent request.
    Response,
}

/// A time at which to check whether an object has expired. The object may already have ended by
/// then.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Deadline {
    pub at: u64,
    pub subject: Subject,
    pub id: [u8; 16],
}

impl Deadline {
    /// Returns the deadline of a split bill or voucher batch. Other holds have none here, because
    /// held payments and orders emit their own expiry events.
    pub fn of_hold(terms: &HoldTerms) -> Option<Self> {
        let is_announced = matches!(terms.purpose, Purpose::Shares { .. } | Purpose::Sheet(_));
        let at = terms.deadline.filter(|_| is_announced)?;
        Some(Self { at, subject: Subject::Hold, id: terms.pot().account().0 })
    }

    fn key(self) -> Vec<u8> {
        [&self.at.to_be_bytes()[..], &[self.subject as u8], &self.id].concat()
    }

    pub fn insert_stmt(self) -> Result<SqlStatement, StoreError> {
        DEADLINES.adding(&self.key(), None, &self)
    }

    /// Removes the deadline and queues its expiry events in the feed, unless another gateway
    /// already has.
    pub fn finish(self, db: &dyn Database, notices: &[Notice]) -> Result<(), StoreError> {
        let mut all = Vec::new();
        for notice in notices {
            all.push((NOTIFY, [notice.row()?, vec![Value::Bytes(self.key())]].concat()));
        }
        all.push(DEADLINES.forgetting(&self.key()));
        db.change(&all).map(drop)
    }
}

/// Adds deadlines to the queue, skipping those already in it.
pub fn add(db: &dyn Database, new: &[Deadline]) -> Result<(), StoreError> {
    let all = new.iter().map(|it| it.insert_stmt()).collect::<Result<Vec<_>, _>>()?;
    all.chunks(super::BATCH_SIZE).try_for_each(|part| db.change(part).map(drop))
}

/// Returns the next page of deadlines up to `now`.
pub fn due(
    db: &dyn Database,
    after: Option<Deadline>,
    now: u64,
) -> Result<Vec<Deadline>, StoreError> {
    let after = Value::Bytes(after.map(Deadline::key).unwrap_or_default());
    select_all(db, &(DUE, vec![after, now.saturating_add(1).to_be_bytes().into()]), |mut row| {
        row.text()
    })?
    .into_iter()
    .filter_map(|text| DEADLINES.listed(db, &text))
    .collect()
}

/// Queues the deadlines of all open payment requests. Earlier releases did not queue them.
pub fn add_open_requests(db: &dyn Database, now: u64) -> Result<(), StoreError> {
    let read = |mut row: Columns| {
        Some(Deadline { id: row.bytes()?, at: row.number()?, subject: Subject::Request })
    };
    let mut after = [0_u8; 16];
    loop {
        let page: Vec<_> = select_all(db, &(OPEN_REQUESTS, vec![after.into(), now.into()]), read)?;
        let Some(last) = page.last() else { return Ok(()) };
        after = last.id;
        add(db, &page)?;
    }
}
