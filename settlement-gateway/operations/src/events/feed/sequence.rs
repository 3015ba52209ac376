//! Feed sequencing: puts ledger (journal) events and database-only events (notices), such as
//! payment requests, into one numbered order. The head is the latest numbered position.
//!
//! Numbering runs on demand, on whichever gateway instance serves a read of the feed.

use super::cursor::{Cursor, SEQUENCES_PER_EVENT, StartPosition};
use super::journal_events::JournalSnapshot;
use crate::events::feed::Feed;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::{Service, blocking, random};
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::db::feed::{self, Head, Notice, Step};
use hundi_gateway_storage::journal::{JournalStore, StoreError};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Instant;
use tokio::sync::Mutex;

/// Maximum number of ledger events added to the feed per batch.
const EVENT_BATCH_SIZE: u64 = 10_000;
const NOTICE_BATCH_SIZE: usize = 1_000;
/// Maximum time, in microseconds, that a non-ledger event (notice) is held back for the ledger
/// event it must follow. A restore from backup may have lost that ledger event, which would
/// otherwise block the feed for ever.
const NOTICE_TIMEOUT_MICROS: u64 = 10_000_000;

/// Cached result of the last `catch_up` run, which assigns sequence numbers to new events: its
/// start time, the feed's end position and the ledger snapshot it used.
#[derive(Debug, Default)]
pub(super) struct LastRun(Mutex<Option<(Instant, Cursor, Arc<JournalSnapshot>)>>);

/// Assigns sequence numbers to all pending events. Returns the feed's end position and a ledger
/// snapshot that reaches it. Callers that arrive while this is running wait, then share one further
/// pass.
pub(super) async fn catch_up(app: &Service) -> Result<(Cursor, Arc<JournalSnapshot>), Problem> {
    let requested_at = Instant::now();
    let mut last = app.domain::<Feed>().last_run.0.lock().await;
    if let Some((_, head, books)) = last.as_ref().filter(|(begun, ..)| *begun > requested_at) {
        return Ok((*head, Arc::clone(books)));
    }
    let (begun, books) = (Instant::now(), Arc::new(JournalSnapshot::capture(app).await?));
    let known = last.as_ref().map(|(_, head, _)| *head);
    let mut backlog = Backlog::default();
    let head = loop {
        let (journal, db) = (Arc::clone(&app.journal), Arc::clone(&app.db));
        let (books, [a, b, c, d, ..]) = (Arc::clone(&books), random()?);
        let context = BatchContext {
            verified_head: known,
            now: app.clock.micros(),
            writer_id: u32::from_be_bytes([a, b, c, d]),
        };
        let work = move || {
            sequence_batch(&*journal, &*db, &books, context, &mut backlog)
                .map(|head| (head, backlog))
        };
        match blocking(work).await?? {
            (Some(head), _) => break head,
            (None, rest) => backlog = rest,
        }
    };
    *last = Some((begun, head, Arc::clone(&books)));
    Ok((head, books))
}

#[derive(Clone, Copy)]
struct BatchContext {
    /// The feed's end position after the previous `catch_up` run. If the database still holds this
    /// position, the check for a restore from backup is skipped.
    verified_head: Option<Cursor>,
    now: u64,
    writer_id: u32,
}

/// Non-ledger events that still need a feed sequence number, oldest first. They are cached, because
/// reloading them all for each batch would take quadratic time.
#[derive(Default)]
struct Backlog {
    behind: Option<Head>,
    notices: VecDeque<Notice>,
}

/// Assigns feed sequence numbers to the next batch of new events. Returns the feed's end position
/// once it has caught up with the ledger snapshot `books`, or `None` if another batch is needed.
fn sequence_batch(
    journal: &dyn JournalStore,
    db: &dyn Database,
    books: &JournalSnapshot,
    context: BatchContext,
    backlog: &mut Backlog,
) -> Result<Option<Cursor>, StoreError> {
    let ((stored_head, text), last, mut step) =
        (feed::head(db)?, books.past.last(), Step::default());
    let mut head =
        Cursor { sequence: stored_head.sequence, at: stored_head.at, tag: stored_head.tag };
    let end = Cursor {
        sequence: last * SEQUENCES_PER_EVENT + SEQUENCES_PER_EVENT - 1,
        at: u64::MAX,
        tag: 0,
    };
    if context.verified_head != Some(head)
        && let Err(found) = StartPosition::Cursor(head).resolve_in_journal(journal, end)?
    {
        (head, step.lost_from) = (found, Some(found.sequence + 1));
    }
    if head.journal_number() > last {
        // Another gateway instance has already numbered events beyond our ledger snapshot. Report
        // the snapshot's end, since later events cannot be read from it.
        return Ok(Cursor::find(journal, last)?.map(|it| Cursor { at: it.at, ..end }));
    }
    let is_due =
        |it: &Notice| it.after <= last || context.now.abs_diff(it.made) > NOTICE_TIMEOUT_MICROS;
    if backlog.behind.take() != Some(stored_head) {
        backlog.notices = feed::pending_notices(db)?.into_iter().take_while(is_due).collect();
    }
    let is_all = backlog.notices.len() <= NOTICE_BATCH_SIZE;
    let mut waiting = backlog.notices.iter().take(NOTICE_BATCH_SIZE).cloned().peekable();
    let mut place_notices = |head: &mut Cursor, step: &mut Step| {
        while head.sequence % SEQUENCES_PER_EVENT < SEQUENCES_PER_EVENT - 1
            && let Some(notice) = waiting.next_if(|it| it.after.min(last) <= head.journal_number())
        {
            *head = head.followed_by(&notice);
            let mut event =
                head.event(&notice.kind, notice.subject().0.to_owned(), notice.made / 1_000_000);
            event.accounts.clone_from(&notice.accounts);
            step.own.extend(
                notice.accounts.iter().filter_map(|it| Some((it.parse().ok()?, event.clone()))),
            );
            step.numbered.push((notice, event));
        }
        // End the batch if its non-ledger events (notices) are used up but more are queued.
        // Otherwise later ledger events would be numbered ahead of them.
        is_all || waiting.peek().is_some()
    };
    let until = last.min(head.journal_number() + EVENT_BATCH_SIZE);
    if place_notices(&mut head, &mut step) && head.journal_number() < until {
        journal.read(head.journal_number() + 1, &mut |event| {
            head = Cursor::from_journal_event(&event);
            step.own.extend(books.unindexed_events(&event));
            for leg in books.further_events(&event) {
                head = Cursor::from_event(&leg);
                step.own.extend(
                    leg.accounts.iter().filter_map(|it| Some((it.parse().ok()?, leg.clone()))),
                );
                step.legs.push(leg);
            }
            place_notices(&mut head, &mut step) && event.number < until
        })?;
        journal.sound()?;
    }
    let Cursor { sequence, at, tag } = head;
    if (sequence, at, tag) == (stored_head.sequence, stored_head.at, stored_head.tag) {
        return Ok(Some(head));
    }
    let moved = Head { sequence, at, tag, by: context.writer_id };
    let has_moved = feed::advance(db, text, &moved, &step)?;
    backlog.notices.drain(..step.numbered.len());
    backlog.behind = has_moved.then_some(moved);
    Ok((has_moved && is_all && head.journal_number() == last).then_some(head))
}
