//! Event feed: one ordered stream that merges the ledger's event log (journal) with events recorded
//! only in the customer database, such as payment requests.
//!
//! There is no durable queue per consumer: a slow or disconnected consumer catches up from the
//! journal. docs/decisions/0029-read-events-from-one-feed.md explains the ordering.

pub mod cursor;
pub mod ids;
mod journal_events;
pub mod live;
mod sequence;

use cursor::{Cursor, StartPosition};
use hundi_gateway_service::command::{Call, Caller, Command, find};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::{Service, blocking, current_customer};
use hundi_gateway_storage::db::feed::Event;
use hundi_gateway_storage::db::{Database, feed};
use hundi_gateway_storage::journal::{JournalStore, StoreError};
use hundi_gateway_types::base::bounds::DB_PAGE_ROWS;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::events::Events;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_journal::account::CustomerId;
use hundi_journal::past::Topic;
use hundi_service::pasted::quoted;
use journal_events::JournalSnapshot;
use serde::Deserialize;
use std::sync::Arc;
use utoipa::IntoParams;

pub fn commands<By: Caller>() -> Vec<Command<By>> {
    vec![find("/v1/events", "List events", list).scopes(&[Read])]
}

/// Default number of events per page.
const DEFAULT_PAGE_SIZE: usize = 100;
/// Maximum number of events per page.
pub const EVENTS_MAX: usize = 1_000;
/// Maximum number of ledger events scanned per page. The page size alone would not bound the scan,
/// because many are filtered out.
const SCANNED_MAX: u64 = 20_000;
/// The pseudo-account under which the database indexes events broadcast to all customers.
const BROADCAST_ACCOUNT: CustomerId = CustomerId(*b"every customer..");
/// The event type that announces a restore from backup. It also gives the resume position to a
/// client whose cursor the restore invalidated.
pub const RESTORED: &str = "books.restored";

/// All event types that a webhook can subscribe to.
#[rustfmt::skip]
pub(crate) const TYPES: &[&str] = &[
    "payment.settled", "payment.rejected", "payment.contested", "payment.provisional", "payment.returned",
    "payment.pending", "refund.pending", "voucher.paid",
    "payment.held", "payment.released", "payment.declined", "payment.withdrawn", "payment.expired",
    "refund.settled", "refund.rejected", "refund.contested", "refund.provisional", "refund.returned",
    "request.created", "request.paid", "request.declined", "request.withdrawn", "share.held", "rule.applied",
    "order.created", "order.processing", "order.authorized", "order.paid", "order.payment_failed",
    "order.cancelled", "order.expired", "order.refunded", "order.offline_payment",
    "external_payment.created", "external_payment.needs_review", "external_payment.succeeded",
    "external_payment.failed", "external_payment.expired", "external_payment.reversed",
    "external_payment.refunded", "external_payment.charged_back", "external_payment.reinstated",
    "external_payment.debt_collected", "external_payment.debt_written_off",
    "request.expired", "voucher.expired", "delegation.expired", "minor.expired",
    "cash.in", "cash.out", "cash.corrected", "account.opened", "device.added", "device.frozen",
    "limit.granted", "limit.released", "review.opened", "review.closed", "clearing.taken", "clearing.paid",
    "interbank_settlement.created", "interbank_settlement.sent", "interbank_settlement.short",
    "interbank_settlement.settled",
    "delegation.invited", "delegation.accepted", "delegation.declined", "delegation.suspended", "delegation.resumed",
    "delegation.revoked", "delegation.policy_changed", "delegation.paid", "delegation.refused", "delegation.violated",
    "minor.invited", "minor.accepted", "minor.declined", "minor.suspended", "minor.resumed",
    "minor.revoked", "minor.policy_changed", "minor.paid", "minor.refused", "minor.violated",
    "approval.requested", "approval.approved", "approval.declined", "approval.cancelled",
    "approval.expired", "approval.failed", "digest.ready", "key.expiring",
    "voucher.issued", "voucher.again", "books.posted", RESTORED,
];

/// Returns whether event type `kind` matches `named`, which is a full type or a prefix such as
/// `payment`.
pub fn matches_type(kind: &str, named: &str) -> bool {
    kind == named || kind.split('.').next() == Some(named)
}

/// Checks that `named` is an event type or a prefix.
pub(super) fn validate_type(named: &str) -> Result<(), Problem> {
    if TYPES.iter().any(|kind| matches_type(kind, named)) {
        return Ok(());
    }
    let prefix = named.split('.').next().unwrap_or_default();
    let mut nearest: Vec<&str> =
        TYPES.iter().copied().filter(|kind| matches_type(kind, prefix)).collect();
    if nearest.is_empty() {
        nearest.extend(TYPES.iter().filter_map(|kind| kind.split('.').next()));
        nearest.sort_unstable();
        nearest.dedup();
    }
    let detail = format!("unknown event type {}: use one of {}", quoted(named), nearest.join(", "));
    Err(Problem::input(detail).with_code(ErrorCode::EventType))
}

/// The event feed's in-memory state: its latest known position and the live subscribers.
#[derive(Debug, Default)]
pub struct Feed {
    last_run: sequence::LastRun,
    pub subscribers: live::Subscribers,
}

/// The accounts whose events a reader may see. `None` means the whole bank.
pub type AccountScope = Option<Vec<CustomerId>>;

/// Query parameters for reading the event feed.
#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
pub struct EventQuery {
    /// Start after this cursor or sequence number, or at `now`. Defaults to the beginning.
    pub after: Option<String>,
    /// Return only events about this payment, payment request, device or account.
    pub id: Option<String>,
    /// Return only events of this type, such as `order.paid`, or with this prefix, such as `order`.
    #[serde(rename = "type")]
    kind: Option<String>,
    /// Include each event's ledger postings. Not available to customers.
    #[serde(default)]
    pub(crate) postings: bool,
    /// Maximum number of events to return. Defaults to 100.
    limit: Option<usize>,
}

/// Selects the events that a reader receives, and whether they include ledger postings.
#[derive(Clone, Debug, Default)]
pub struct EventFilter {
    pub scope: AccountScope,
    id: Option<String>,
    kind: Option<String>,
    postings: bool,
}

impl EventFilter {
    /// Selects all events of the given accounts, without ledger postings.
    pub fn for_scope(whose: AccountScope) -> Self {
        Self { scope: whose, ..Self::default() }
    }

    /// Selects all of the bank's events, with their ledger postings.
    pub fn with_postings() -> Self {
        Self { postings: true, ..Self::default() }
    }

    /// Returns the event if it matches the filter, without the accounts and postings that the
    /// reader should not see.
    fn apply(&self, mut event: Event) -> Option<Event> {
        let is_match = self.id.as_ref().is_none_or(|id| *id == event.id)
            && self.kind.as_ref().is_none_or(|kind| matches_type(&event.kind, kind));
        if !is_match && event.kind != RESTORED {
            return None;
        }
        if !self.postings {
            event.postings = Vec::new();
        }
        let Some(own) = &self.scope else { return Some(event) };
        event.accounts.retain(|it| it.parse().is_ok_and(|it| own.contains(&it)));
        Some(event).filter(|it| !it.accounts.is_empty() || it.kind == RESTORED)
    }
}

impl EventQuery {
    /// Validates the query and converts it to a filter and a start position.
    pub fn to_filter(&self, whose: AccountScope) -> Result<(EventFilter, StartPosition), Problem> {
        if self.postings && whose.is_some() {
            return Err(Problem::forbidden(
                "postings are only available to the bank: omit `postings`",
            ));
        }
        self.kind.as_deref().map_or(Ok(()), validate_type)?;
        let id = self.id.as_ref().map(|it| it.trim().to_ascii_lowercase());
        let after = self.after.as_deref().unwrap_or("0").parse()?;
        Ok((
            EventFilter { scope: whose, id, kind: self.kind.clone(), postings: self.postings },
            after,
        ))
    }
}

async fn list<By: Caller>(
    Call { app, by, .. }: Call<By>,
    query: EventQuery,
) -> Result<Events, Problem> {
    let limit = query.limit.unwrap_or(DEFAULT_PAGE_SIZE);
    if !(1..=EVENTS_MAX).contains(&limit) {
        return Err(Problem::input(format!(
            "`limit` must be from 1 to {EVENTS_MAX}: use `after` to fetch further pages"
        )));
    }
    let (filter, after) =
        query.to_filter(by.customer().map(current_customer::Customer::all_accounts))?;
    let EventPage { events, next, more } = read(&app, filter, after, limit).await?;
    Ok(Events { events: events.iter().map(Event::linked).collect(), next: next.to_string(), more })
}

/// One page of the event feed.
#[derive(Debug)]
pub struct EventPage {
    pub events: Vec<Event>,
    /// The cursor for the next page. No matching event up to this position was skipped.
    pub next: Cursor,
    pub more: bool,
}

/// Returns the cursor at the current end of the feed.
pub(crate) async fn head(app: &Service) -> Result<Cursor, Problem> {
    Ok(sequence::catch_up(app).await?.0)
}

/// Resolves a client-supplied feed position to a cursor. Fails if the position does not exist, for
/// example after a restore from backup.
pub(crate) async fn resolve_cursor(app: &Service, after: StartPosition) -> Result<Cursor, Problem> {
    let (head, db) = (head(app).await?, Arc::clone(&app.db));
    let found = app.with_journal(move |journal| after.resolve(journal, &*db, head)).await?.ok();
    let detail = "unknown cursor: use an event's `cursor`, 0 or now";
    found.ok_or_else(|| Problem::input(detail).with_code(ErrorCode::Cursor))
}

/// Finds the feed event with this ID that moved money, including its postings. Only payment
/// references are indexed, so any other kind of ID also needs `sequence`.
pub(super) async fn find_posting(
    app: &Service,
    id: String,
    sequence: Option<u64>,
) -> Result<Option<Event>, Problem> {
    let books = JournalSnapshot::capture(app).await?;
    app.with_journal(move |journal| {
        let found = match (id.parse(), sequence.map(|it| it / cursor::SEQUENCES_PER_EVENT)) {
            (_, Some(number)) if (1..=books.past.last()).contains(&number) => {
                journal.event(number)?
            }
            (Ok(PaymentId(id)), None) => {
                books.past.about(&books.network, &Topic::Operation(id), u64::MAX, 1).pop()
            }
            _ => None,
        };
        let event = found.and_then(|it| books.feed_event(&it, true));
        journal.sound().map(|()| event.filter(|it| it.id.eq_ignore_ascii_case(&id)))
    })
    .await
}

/// Reads up to `limit` matching events that follow the position `after`.
pub async fn read(
    app: &Service,
    wanted: EventFilter,
    after: StartPosition,
    limit: usize,
) -> Result<EventPage, Problem> {
    let (head, books) = sequence::catch_up(app).await?;
    let topics = topics(app, wanted.scope.clone().unwrap_or_default()).await?;
    let (journal, db) = (Arc::clone(&app.journal), Arc::clone(&app.db));
    let part = blocking(move || {
        let from = match after.resolve(&*journal, &*db, head)? {
            Ok(from) => from,
            Err(next) => {
                let events = vec![next.event(RESTORED, String::new(), next.at)];
                return Ok(EventPage { events, next, more: true });
            }
        };
        let mut found =
            PageBuilder { filter: wanted, from, until: head.max(from), limit, events: Vec::new() };
        if from < head {
            found.read_database(&*db)?;
            match found.filter.scope {
                Some(_) => topics.iter().for_each(|topic| found.read_topic(&books, topic)),
                None => found.read_journal(&books, &*journal)?,
            }
        }
        journal.sound().map(|()| found.finish(head))
    });
    Ok(part.await??)
}

/// Returns the keys (topics) under which the ledger indexes the events of these accounts and their
/// devices. Events missing from that index are read from the database instead.
async fn topics(app: &Service, accounts: Vec<CustomerId>) -> Result<Vec<Topic>, Problem> {
    if accounts.is_empty() {
        return Ok(Vec::new());
    }
    let lookup = app.bank.ask(move |bank| {
        let customers = accounts.iter().filter_map(|it| bank.customers().get(it));
        let devices = customers.flat_map(|it| it.authors.iter().copied().map(Topic::Author));
        devices.chain(accounts.iter().copied().map(Topic::Customer)).collect()
    });
    Ok(lookup.await?)
}

/// Merges ledger and database events into one page. Each source returns a limited number of events,
/// so the page ends at the earliest cut-off (`until`): going further could skip unread events.
struct PageBuilder {
    filter: EventFilter,
    from: Cursor,
    until: Cursor,
    limit: usize,
    events: Vec<Event>,
}

impl PageBuilder {
    fn add(&mut self, event: Option<Event>) {
        self.events.extend(event.and_then(|it| self.filter.apply(it)));
    }

    fn truncate_at(&mut self, at: Option<Cursor>) {
        self.until = at.map_or(self.until, |at| at.min(self.until));
    }

    fn read_database(&mut self, db: &dyn Database) -> Result<(), StoreError> {
        let own = self.filter.scope.clone();
        for account in own.map_or(vec![None], |own| {
            own.into_iter().chain([BROADCAST_ACCOUNT]).map(Some).collect()
        }) {
            let stored = feed::page_after(db, account.as_ref(), self.from.sequence)?;
            self.truncate_at(stored.get(DB_PAGE_ROWS - 1).map(Cursor::from_event));
            stored.into_iter().for_each(|event| self.add(Some(event)));
        }
        Ok(())
    }

    fn read_topic(&mut self, books: &JournalSnapshot, topic: &Topic) {
        let found = books.past.since(&books.network, topic, self.from.journal_number(), self.limit);
        self.truncate_at(found.get(self.limit - 1).map(Cursor::from_journal_event));
        for event in &found {
            self.add(books.feed_event(event, false));
        }
    }

    fn read_journal(
        &mut self,
        books: &JournalSnapshot,
        journal: &dyn JournalStore,
    ) -> Result<(), StoreError> {
        let (first, before) = (self.from.journal_number() + 1, self.events.len());
        if first > self.until.journal_number() {
            return Ok(());
        }
        journal.read(first, &mut |event| {
            self.add(books.feed_event(&event, self.filter.postings));
            if self.events.len() - before >= self.limit || event.number - first >= SCANNED_MAX {
                self.truncate_at(Some(Cursor::from_journal_event(&event)));
            }
            event.number < self.until.journal_number()
        })
    }

    fn finish(mut self, head: Cursor) -> EventPage {
        self.events.retain(|it| it.sequence <= self.until.sequence);
        self.events.sort_by_key(|it| it.sequence);
        self.events.dedup_by_key(|it| it.sequence);
        if self.events.len() > self.limit {
            self.events.truncate(self.limit);
            self.truncate_at(self.events.last().map(Cursor::from_event));
        }
        EventPage { events: self.events, next: self.until, more: self.until < head }
    }
}
