//! Webhook delivery ids, which receivers use for deduplication.
//!
//! A restore from backup renumbers events, so an id hashes the event's type, the id of what it
//! concerns, and details that tell repeats apart. Events from before the ledger's upgrade to
//! storage format 2 keep ids based on their feed position. Receivers store these ids: the
//! derivation must never change.

use super::RESTORED;
use super::cursor::{Cursor, SEQUENCES_PER_EVENT};
use super::journal_events::JournalSnapshot;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::db::feed::Event;
use hundi_gateway_storage::db::feed::OCCURRENCES;
use hundi_gateway_storage::journal::{JournalStore, StoreError};
use hundi_journal::event::Change;
use hundi_journal::past::Topic;
use hundi_ledger::codec::encode;
use std::sync::Arc;

/// Event types whose webhook id comes from their feed position, because they have no unique key of
/// their own. That is safe because recovery from a backup never re-creates them at another
/// position.
const BY_CURSOR: [&str; 5] = [RESTORED, "review.closed", "voucher.again", "delegation", "minor"];
/// Event types that can recur for one subject, such as a device. Their webhook ids include a
/// distinguishing detail, such as a serial number, so that receivers do not drop them as
/// duplicates.
const BY_CHANGE: [&str; 5] =
    ["limit.granted", "limit.released", "device.frozen", "clearing.paid", "books.posted"];

/// Pairs each event with its webhook delivery id.
pub async fn identify(app: &Service, events: Vec<Event>) -> Result<Vec<(String, Event)>, Problem> {
    if events.is_empty() {
        return Ok(Vec::new());
    }
    let books = JournalSnapshot::capture(app).await?;
    let db = Arc::clone(&app.db);
    app.with_journal(move |journal| {
        let with_id = |event| Ok((id(&event, &books, journal, &*db)?, event));
        let identified = events.into_iter().map(with_id).collect();
        journal.sound().and(identified)
    })
    .await
}

fn id(
    event: &Event,
    books: &JournalSnapshot,
    journal: &dyn JournalStore,
    db: &dyn Database,
) -> Result<String, StoreError> {
    let (prefix, number) =
        (event.kind.replace('.', "_"), Cursor::from_event(event).journal_number());
    // Derive the id from the event's content, not its feed position, if it follows the ledger's
    // upgrade to storage format 2. Do so for events recovered after a restore too: an old backup is
    // upgraded again, possibly after they are recovered, and their ids must not change.
    let is_stable = books.format_since.is_some_and(|since| number >= since || event.recovered);
    if !is_stable || BY_CURSOR.iter().any(|it| super::matches_type(&event.kind, it)) {
        return Ok(format!("{prefix}_{}", event.cursor));
    }
    let (mut detail, mut repeats) = (Vec::new(), 0);
    // A multiple of `SEQUENCES_PER_EVENT` marks a ledger event. Only those can recur with the same
    // `kind` and `id`, and so need extra detail for a unique webhook id.
    if event.sequence.is_multiple_of(SEQUENCES_PER_EVENT) {
        if BY_CHANGE.contains(&&*event.kind)
            && let Some(decided) = journal.event(number)?
        {
            detail = match &decided.change {
                Change::GrantIssued { grant, .. } => encode(&grant.serial),
                Change::Frozen { reason, .. } => encode(reason),
                Change::ClearingPaid { to, .. } => encode(to),
                _ => encode(&decided.transactions.first().map(|it| it.key())),
            };
        }
        // An offline payment can reach the same outcome twice during a double-spend review. Count
        // the earlier occurrences, so that each gets its own webhook id.
        if let Ok(entry) = event.id.parse() {
            let earlier =
                books.past.about(&books.network, &Topic::Entry(entry), number, usize::MAX);
            let earlier = earlier.iter().filter_map(|it| books.feed_event(it, false));
            repeats =
                earlier.filter(|it| it.kind == event.kind && it.id == event.id).count() as u64;
        }
    } else if let Some(occurrence) = OCCURRENCES.get(db, &event.sequence.to_be_bytes())? {
        detail = occurrence.into_bytes();
    }
    let key = encode(&(&event.kind, &event.id, detail, repeats));
    let hash = blake3::Hasher::new_derive_key("hundi 2026 webhook id").update(&key).finalize();
    Ok(format!("{prefix}_{}", &hash.to_hex()[..32]))
}
