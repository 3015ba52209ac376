//! Storage for the event feed that API clients read: its latest position (the head), an outbox of
//! events awaiting a sequence number, and events that the journal does not contain or index. See
//! `docs/decisions/0029-read-events-from-one-feed.md`.

use super::collections::Collection;
use super::rows::{SqlStatement, Value, select_one};
use super::{Database, if_migrated};
use crate::journal::StoreError;
use hundi_gateway_types::dto::events::{self as dto, Posting};
use hundi_journal::account::CustomerId;
use serde::{Deserialize, Serialize};

const HEAD: Collection<Head> = Collection::of("feed");
/// Outbox of events awaiting a sequence number, keyed by type and id.
const OUTBOX: Collection<Notice> = Collection::of("notice");
/// Feed events that are served from the database instead of the journal, keyed by sequence number.
const EVENTS: Collection<Event> = Collection::of("event");
/// Per-account copies of events, keyed by sequence number and account, and indexed by account.
const ACCOUNT_EVENTS: Collection<Event> = Collection::of("own event");
/// For feed events that can recur with the same type and object ID, a value that makes each webhook
/// ID unique. Keyed by sequence number.
pub const OCCURRENCES: Collection<String> = Collection::of("event occurrence");

// The feed's latest position (head) is updated by compare-and-swap. The other statements apply only
// if the stored head equals the new value, so a gateway that loses the race writes nothing.
const MOVE_HEAD: &str = "UPDATE drawer SET body = $1 WHERE kind = 'feed' AND body = $2";
const ADD: &str = "INSERT INTO drawer (kind, id, about, body) SELECT $1, $2, $3, $4 \
     WHERE EXISTS (SELECT id FROM drawer WHERE kind = 'feed' AND body = $5) ON CONFLICT DO NOTHING";
const DELETE: &str = "DELETE FROM drawer WHERE kind = $1 AND id = $2 \
     AND EXISTS (SELECT id FROM drawer WHERE kind = 'feed' AND body = $3)";
const DELETE_FROM: &str = "DELETE FROM drawer WHERE kind IN ('event', 'own event', 'event occurrence') AND id >= $1 \
     AND EXISTS (SELECT id FROM drawer WHERE kind = 'feed' AND body = $2)";
const HEAD_TEXT: &str = "SELECT body FROM drawer WHERE kind = 'feed'";

/// An event of the feed, as stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Event {
    /// The position in the feed. Sequence numbers increase but may have gaps.
    pub sequence: u64,
    /// The cursor for resuming after this event. It also serves as a deduplication key.
    pub cursor: String,
    /// The event type, such as `payment.settled`. Clients should ignore unknown types.
    #[serde(rename = "type")]
    pub kind: String,
    /// The ID of the affected resource.
    pub id: String,
    /// The schema version of this event type, currently 1.
    pub version: u8,
    /// When the event occurred, in Unix seconds.
    pub at: u64,
    /// The affected accounts. Customers see only their own.
    pub accounts: Vec<String>,
    /// Whether the event occurred earlier and was re-entered during recovery of lost journal data.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub recovered: bool,
    /// The event's ledger postings. Only included on request, and never for customers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub postings: Vec<Posting>,
}

impl Event {
    /// Returns the event as clients get it. Its `url` is computed, so that old events have one too.
    pub fn linked(&self) -> dto::Event {
        let Self { sequence, cursor, kind, id, version, at, accounts, recovered, postings } =
            self.clone();
        dto::Event {
            sequence,
            cursor,
            kind,
            id,
            version,
            created_at: at,
            at,
            accounts,
            recovered,
            postings,
            url: self.url(),
        }
    }

    fn url(&self) -> Option<String> {
        let Self { id, sequence, .. } = self;
        let resource = match self.kind.split_once('.').filter(|_| !id.is_empty())? {
            ("voucher", "again") => "redemption",
            ("share" | "rule" | "voucher", _) => "payment",
            ("limit" | "review", _) => "device",
            ("external_payment", _) => "external-payment",
            ("interbank_settlement", _) => "interbank-settlement",
            // No API key may read keys.
            ("key", _) => return None,
            ("digest", _) => "family/digest",
            ("clearing" | "books", _) if id.len() != 32 => {
                return Some(format!("/v1/transactions/{id}?sequence={sequence}"));
            }
            ("cash" | "clearing" | "books", _) => "transaction",
            (resource, _) => resource,
        };
        Some(format!("/v1/{resource}s/{id}"))
    }
}

/// The event feed's latest position. Sequence numbers up to here are final: no event will be
/// inserted before it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Head {
    pub sequence: u64,
    /// Timestamp of the last journal event included in the feed.
    pub at: u64,
    /// The tag of the last event's cursor, or 0 if it has none.
    #[serde(default)]
    pub tag: u32,
    /// A nonce, new for each update, that identifies which gateway's write succeeded.
    pub by: u32,
}

/// A database change that is waiting to be published in the event feed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notice {
    pub kind: String,
    /// The ID of the object. An event that can recur appends `#` and a value unique to this one.
    pub id: String,
    pub accounts: Vec<String>,
    /// Time of the change, in Unix microseconds.
    pub made: u64,
    /// Number of the journal's last event at the time of the change.
    pub after: u64,
}

impl Notice {
    /// Splits `id` into the object's ID and the optional `#` suffix that distinguishes recurring
    /// events.
    pub fn subject(&self) -> (&str, Option<&str>) {
        self.id.split_once('#').map_or((&self.id, None), |(id, occurrence)| (id, Some(occurrence)))
    }

    fn key(&self) -> Vec<u8> {
        format!("{} {}", self.kind, self.id).into_bytes()
    }

    /// Returns the outbox row (`kind`, `id`, `about`, `body`). Insert it in the same transaction as
    /// the change that it reports.
    pub(super) fn row(&self) -> Result<Vec<Value>, StoreError> {
        Ok(self.insert_stmt()?.1)
    }

    /// Builds the statement that adds this event to the outbox.
    pub fn insert_stmt(&self) -> Result<SqlStatement, StoreError> {
        OUTBOX.adding(&self.key(), None, self)
    }
}

/// The writes that are committed together when the event feed's latest position advances.
#[derive(Debug, Default)]
pub struct Step {
    /// Delete stored feed events from this sequence number on, because the journal has lost that
    /// part of its history, for example in a restore from backup.
    pub lost_from: Option<u64>,
    pub numbered: Vec<(Notice, Event)>,
    /// Feed events that follow the one which the feed derives from a journal event, such as one for
    /// each payment of a clearing.
    pub legs: Vec<Event>,
    /// Events to store in an affected account's feed, because searching the journal by that account
    /// would not find them.
    pub own: Vec<(CustomerId, Event)>,
}

/// Returns the feed's latest position and its stored JSON, for a later compare-and-swap. Creates
/// the record if it is missing.
pub fn head(db: &dyn Database) -> Result<(Head, String), StoreError> {
    loop {
        let text = select_one(db, &(HEAD_TEXT, Vec::new()), |mut row| row.text())?;
        if let Some(text) = text {
            return Ok((HEAD.read(db, &text)?, text));
        }
        db.change(&[HEAD.adding(&[0], None, &Head::default())?])?;
    }
}

/// Lists the events awaiting a sequence number, oldest first.
pub fn pending_notices(db: &dyn Database) -> Result<Vec<Notice>, StoreError> {
    let mut all = OUTBOX.all(db)?;
    all.sort_by_key(|it| it.made);
    Ok(all)
}

/// Advances the feed's latest position and applies the writes in `step` atomically. Returns false
/// if the stored position no longer equals `from`.
pub fn advance(
    db: &dyn Database,
    from: String,
    to: &Head,
    step: &Step,
) -> Result<bool, StoreError> {
    let to = Value::from(HEAD.write(to)?.to_string());
    let guarded = |statement, (_, mut row): SqlStatement| {
        row.push(to.clone());
        (statement, row)
    };
    let mut all = vec![(MOVE_HEAD, vec![to.clone(), from.into()])];
    all.extend(step.lost_from.map(|it| (DELETE_FROM, vec![it.to_be_bytes().into(), to.clone()])));
    for (notice, event) in &step.numbered {
        all.push(guarded(ADD, EVENTS.adding(&event.sequence.to_be_bytes(), None, event)?));
        all.push(guarded(DELETE, OUTBOX.forgetting(&notice.key())));
        if let (_, Some(occurrence)) = notice.subject() {
            all.push(guarded(
                ADD,
                OCCURRENCES.adding(&event.sequence.to_be_bytes(), None, &occurrence.to_owned())?,
            ));
        }
    }
    for event in &step.legs {
        all.push(guarded(ADD, EVENTS.adding(&event.sequence.to_be_bytes(), None, event)?));
    }
    for (CustomerId(account), event) in &step.own {
        let key = [&event.sequence.to_be_bytes()[..], account].concat();
        all.push(guarded(ADD, ACCOUNT_EVENTS.adding(&key, Some(*account), event)?));
    }
    Ok(db.change(&all)?.first() == Some(&1))
}

/// Returns the stored event with this sequence number.
pub fn event(db: &dyn Database, sequence: u64) -> Result<Option<Event>, StoreError> {
    EVENTS.get(db, &sequence.to_be_bytes())
}

/// Returns a page of stored events after `sequence`, for one account or for the whole bank.
pub fn page_after(
    db: &dyn Database,
    account: Option<&CustomerId>,
    sequence: u64,
) -> Result<Vec<Event>, StoreError> {
    let Some(CustomerId(account)) = account else {
        let found = EVENTS.after(db, &sequence.to_be_bytes())?;
        return Ok(found.into_iter().map(|(_, event)| event).collect());
    };
    ACCOUNT_EVENTS.about_after(db, account, &sequence.saturating_add(1).to_be_bytes())
}

/// Commits a change together with the outbox event that announces it. Skips the event if the
/// outbox's table has not been created by a migration yet.
pub(super) fn with_notice(
    db: &dyn Database,
    notice: SqlStatement,
    change: SqlStatement,
) -> Result<(), StoreError> {
    let changed = if_migrated(db.change(&[notice, change.clone()]))?;
    if changed.is_empty() { db.change(&[change]).map(drop) } else { Ok(()) }
}
