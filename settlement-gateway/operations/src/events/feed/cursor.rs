//! Feed cursors: positions in the event feed, and their validation after a restore from backup.

use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::db::feed::{self, Event, Notice};
use hundi_gateway_storage::journal::{JournalStore, StoreError};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_journal::event::Event as JournalEvent;
use hundi_service::pasted::{pasted, quoted};
use std::fmt;
use std::str::FromStr;

/// Gap between the feed sequence numbers of consecutive ledger (journal) events. It leaves room to
/// number non-ledger events, such as payment requests, in between.
pub(super) const SEQUENCES_PER_EVENT: u64 = 1_000_000;

/// A position in the event feed: a sequence number and the time of the latest ledger event up to
/// it. A restore from backup reuses sequence numbers, so a mismatched time reveals a stale cursor.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Cursor {
    pub(super) sequence: u64,
    pub(super) at: u64,
    /// A hash of the notices since that ledger event, which reveals a restore of the database alone.
    /// It is 0 if there are none, and for those that 0.2.0 numbered.
    pub(super) tag: u32,
}

impl Cursor {
    /// Returns the cursor of a journal event.
    pub(super) fn from_journal_event(event: &JournalEvent) -> Self {
        Self { sequence: event.number * SEQUENCES_PER_EVENT, at: event.at, tag: 0 }
    }

    /// Returns the cursor of a feed event.
    pub(crate) fn from_event(event: &Event) -> Self {
        match event.cursor.parse() {
            Ok(StartPosition::Cursor(cursor)) => cursor,
            _ => Self { sequence: event.sequence, ..Self::default() },
        }
    }

    /// Returns the cursor of `notice`, as the next event after this position.
    pub(super) fn followed_by(self, notice: &Notice) -> Self {
        let (kind, id, at) = (&notice.kind, notice.subject().0, notice.made / 1_000_000);
        let hash = blake3::hash(format!("{} {kind} {id} {at}", self.tag).as_bytes());
        let [a, b, c, d, ..] = *hash.as_bytes();
        let tag = u32::from_be_bytes([a, b, c, d]).max(1);
        Self { sequence: self.sequence + 1, at: self.at, tag }
    }

    /// Looks up the cursor of journal event `number`. Number 0 is the start of the feed.
    pub(super) fn find(
        journal: &dyn JournalStore,
        number: u64,
    ) -> Result<Option<Self>, StoreError> {
        let at = if number == 0 { Some(0) } else { journal.decided_at(number)? };
        Ok(at.map(|at| Self { sequence: number * SEQUENCES_PER_EVENT, at, tag: 0 }))
    }

    /// Returns the number of the last journal event at or before this cursor.
    pub(crate) fn journal_number(self) -> u64 {
        self.sequence / SEQUENCES_PER_EVENT
    }

    /// Creates a feed event at this position, with no accounts or postings yet.
    pub(super) fn event(self, kind: &str, id: String, at: u64) -> Event {
        Event {
            sequence: self.sequence,
            cursor: self.to_string(),
            kind: kind.to_owned(),
            id,
            version: 1,
            at,
            accounts: Vec::new(),
            recovered: false,
            postings: Vec::new(),
        }
    }
}

impl fmt::Display for Cursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.tag {
            0 => write!(f, "{}-{}", self.sequence, self.at),
            tag => write!(f, "{}-{}-{tag}", self.sequence, self.at),
        }
    }
}

/// The position from which a client asks to resume the feed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StartPosition {
    Cursor(Cursor),
    /// A sequence number without a timestamp. After a restore from backup, it may silently refer to
    /// a different event.
    Sequence(u64),
    Now,
}

impl StartPosition {
    /// Validates this start position against the journal and the database, and converts it to a
    /// cursor. If a restore has invalidated it, the inner `Err` holds the cursor to resume from.
    pub(super) fn resolve(
        self,
        journal: &dyn JournalStore,
        db: &dyn Database,
        head: Cursor,
    ) -> Result<Result<Cursor, Cursor>, StoreError> {
        let cursor = match self.resolve_in_journal(journal, head)? {
            Ok(it) if it != head && !it.sequence.is_multiple_of(SEQUENCES_PER_EVENT) => it,
            resolved => return Ok(resolved),
        };
        let stored = feed::event(db, cursor.sequence)?.as_ref().map(Cursor::from_event);
        if matches!(self, Self::Sequence(_)) {
            return Ok(Ok(stored.unwrap_or(cursor)));
        }
        if stored.map_or(0, |it| it.tag) == cursor.tag {
            return Ok(Ok(cursor));
        }
        // The database has lost the notice, or has given its number to another.
        let sequence = cursor.journal_number() * SEQUENCES_PER_EVENT;
        Ok(Err(Cursor { sequence, at: cursor.at, tag: 0 }))
    }

    /// Like [`Self::resolve`], but checks only the ledger's event log (journal). The cursor to resume
    /// from is found by timestamp, so up to one second of events may repeat, but none is skipped.
    pub(super) fn resolve_in_journal(
        self,
        journal: &dyn JournalStore,
        head: Cursor,
    ) -> Result<Result<Cursor, Cursor>, StoreError> {
        let (sequence, at, tag) = match self {
            StartPosition::Now => return Ok(Ok(head)),
            StartPosition::Cursor(cursor) if cursor == head => return Ok(Ok(head)),
            StartPosition::Cursor(Cursor { sequence, at, tag }) => (sequence, Some(at), tag),
            StartPosition::Sequence(sequence) => (sequence, None, 0),
        };
        let found = Cursor::find(journal, sequence / SEQUENCES_PER_EVENT)?;
        // The cursor follows the latest ledger event but is past the end of the feed. So a database
        // restore has lost non-ledger events, such as payment requests, that the client already
        // saw. Resume from that ledger event.
        if at.is_some()
            && found.is_some_and(|it| it.journal_number() == head.journal_number())
            && sequence > head.sequence
        {
            return Ok(Err(found.unwrap_or_default()));
        }
        if let Some(found) = found.filter(|found| at.is_none_or(|at| at == found.at)) {
            return Ok(Ok(Cursor { sequence, at: found.at, tag }));
        }
        let before = journal.first_since(at.unwrap_or(0), head.journal_number())? - 1;
        Ok(Err(Cursor::find(journal, before)?.unwrap_or_default()))
    }
}

impl FromStr for StartPosition {
    type Err = Problem;

    fn from_str(text: &str) -> Result<Self, Problem> {
        let number = |text: &str| text.parse().ok().filter(|it| i64::try_from(*it).is_ok());
        let after = match (pasted(text), pasted(text).split_once('-')) {
            ("now", _) => Some(Self::Now),
            (_, Some((sequence, rest))) => {
                let (at, tag) = rest.split_once('-').unwrap_or((rest, "0"));
                number(sequence)
                    .zip(number(at))
                    .zip(tag.parse::<u32>().ok())
                    .map(|((sequence, at), tag)| Self::Cursor(Cursor { sequence, at, tag }))
            }
            (sequence, None) => number(sequence).map(Self::Sequence),
        };
        after.ok_or_else(|| {
            let advice = "use a response's `next`, an event's `cursor`, 0 or now";
            Problem::input(format!("{} is not a valid cursor: {advice}", quoted(text)))
                .with_code(ErrorCode::Cursor)
        })
    }
}
