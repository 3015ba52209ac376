//! Event index in PostgreSQL: finds events by *topic*, the customer, device or payment that they
//! concern. Signed device log entries, such as offline payments, are found through the `entry`
//! table, which is written with each commit. Other topics use the `mention` table, which packs many
//! event numbers into a row, so even a busy payee needs few rows.

use super::chunks::pick;
use super::connection::{BEGIN, PgError, Session};
use crate::journal::StoreError;
use futures::future::try_join_all;
use hundi_journal::event::{Change, Event};
use hundi_journal::past::{Page, Topic};
use hundi_ledger::id::NetworkId;

/// Maximum event numbers per row, chosen to stay below PostgreSQL's TOAST threshold.
const NUMBERS_MAX: usize = 240;
/// Maximum rows per INSERT, at most 8 MB in total.
const ROWS_PER_INSERT: usize = 4_096;
/// Maximum events fetched per round trip.
const EVENTS_PER_FETCH: usize = 256;

pub(super) const ARCHIVED: &str = "SELECT number FROM head WHERE name = 'archive'";
const LOCK: &str = "SELECT number FROM head WHERE name = 'archive' FOR UPDATE";
const MENTION: &str = "INSERT INTO mention (topic, first, numbers) \
                       SELECT * FROM unnest($1::BIGINT[], $2::BIGINT[], $3::BYTEA[])";
const ARCHIVE: &str = "UPDATE head SET number = $1 WHERE name = 'archive'";
const MENTIONS: &str = "SELECT first, numbers FROM mention WHERE topic = $1 AND first < $2 \
                        ORDER BY first DESC LIMIT $3";
/// Selects the index rows of one lookup key (topic), starting with the row that may contain event
/// number `$2`.
const MENTIONS_AFTER: &str = "SELECT numbers FROM mention WHERE topic = $1 AND first >= COALESCE((\
                           SELECT max(first) FROM mention WHERE topic = $1 AND first <= $2), 0) \
                           ORDER BY first LIMIT $3";
const ENTRY: &str = "SELECT number FROM entry WHERE hash = $1 AND number < $2 LIMIT $3";
const ENTRY_AFTER: &str = "SELECT number FROM entry WHERE hash = $1 AND number > $2 LIMIT $3";
const AUTHOR_AFTER: &str = "SELECT number FROM entry WHERE author = $1 AND number > $2 \
                         ORDER BY number LIMIT $3";
const AUTHOR: &str = "SELECT number FROM entry WHERE author = $1 AND number < $2 \
                      ORDER BY number DESC LIMIT $3";
const CHUNK: &str =
    "SELECT first, events FROM journal WHERE first <= $1 ORDER BY first DESC LIMIT 1";

/// A row of the `mention` index table: the digest of a lookup key, the first matching event number,
/// and the packed list of matching event numbers.
type Row = (i64, i64, Vec<u8>);

/// Whether the event records a signed device log entry, and so is already indexed in the `entry`
/// table.
fn has_entry(event: &Event) -> bool {
    matches!(event.change, Change::Paid { .. } | Change::EntryReceived { .. })
}

/// Builds the `mention` index rows for the events in `page` numbered `from` or higher.
fn rows(network: &NetworkId, page: &Page, from: u64) -> Vec<Row> {
    let mut mentions = Vec::new();
    for event in page.events_from(from) {
        event.topics(network, |topic| match topic {
            Topic::Entry(_) | Topic::Author(_) if has_entry(&event) => {}
            topic => mentions.push((topic.short().cast_signed(), event.number.cast_signed())),
        });
    }
    mentions.sort_unstable();
    mentions.dedup();
    let mut rows: Vec<Row> = Vec::new();
    for (topic, number) in mentions {
        let room = |row: &&mut Row| row.0 == topic && row.2.len() < NUMBERS_MAX * size_of::<i64>();
        match rows.last_mut().filter(room) {
            Some((_, _, numbers)) => numbers.extend(number.to_be_bytes()),
            None => rows.push((topic, number, number.to_be_bytes().to_vec())),
        }
    }
    rows
}

/// Indexes a range of events (`page`), skipping those that any gateway has already indexed.
pub(super) async fn archive(
    session: &mut Session,
    network: &NetworkId,
    page: &Page,
    place: &impl ToString,
) -> Result<(), PgError> {
    let [archived, lock, mention, archive] =
        session.prepare([ARCHIVED, LOCK, MENTION, ARCHIVE]).await?;
    let last = page.last().cast_signed();
    let row = session.within(session.client.query_one(&archived, &[])).await?;
    if row.get::<_, i64>(0) >= last {
        return Ok(());
    }
    session.within(session.client.batch_execute(BEGIN)).await?;
    let row = session.within(session.client.query_one(&lock, &[])).await?;
    let next = row.get::<_, i64>(0).cast_unsigned() + 1;
    if page.first() > next {
        return Err(StoreError::Missing { number: next, place: place.to_string() }.into());
    }
    for rows in rows(network, page, next).chunks(ROWS_PER_INSERT) {
        let topics: Vec<i64> = rows.iter().map(|(topic, ..)| *topic).collect();
        let firsts: Vec<i64> = rows.iter().map(|(_, first, _)| *first).collect();
        let numbers: Vec<&[u8]> = rows.iter().map(|(.., numbers)| &numbers[..]).collect();
        session.within(session.client.execute(&mention, &[&topics, &firsts, &numbers])).await?;
    }
    if next.cast_signed() <= last {
        session.within(session.client.execute(&archive, &[&last])).await?;
    }
    session.within(session.client.batch_execute("COMMIT")).await
}

/// Returns up to `max` events about a customer, device or other index key (`topic`) with numbers
/// below `before`, newest first.
pub(super) async fn about(
    session: &mut Session,
    network: &NetworkId,
    topic: &Topic,
    before: u64,
    max: usize,
    place: &impl ToString,
) -> Result<Vec<Event>, PgError> {
    let mut found = Vec::new();
    let mut before = i64::try_from(before).unwrap_or(i64::MAX);
    while found.len() < max {
        let batch_size = (max - found.len()).min(EVENTS_PER_FETCH);
        let (numbers, has_more) = numbers_before(session, topic, before, batch_size).await?;
        let Some(last) = numbers.last() else { break };
        before = *last;
        // The index stores only 64-bit digests of lookup keys, which can collide, so check each
        // event against the full key.
        let events = events(session, &numbers, place).await?;
        found.extend(events.into_iter().filter(|event| event.is_about(network, topic)));
        if !has_more {
            break;
        }
    }
    found.truncate(max);
    Ok(found)
}

/// Returns the newest event numbers below `before` that the index lists for a lookup key (`topic`),
/// descending and with none skipped, and whether more may exist.
async fn numbers_before(
    session: &mut Session,
    topic: &Topic,
    before: i64,
    max: usize,
) -> Result<(Vec<i64>, bool), PgError> {
    let [mentions, entry, author] = session.prepare([MENTIONS, ENTRY, AUTHOR]).await?;
    let (short, limit) = (topic.short().cast_signed(), max as i64);
    let client = &session.client;
    let queries = async {
        let entries = async {
            match topic {
                Topic::Entry(id) => client.query(&entry, &[&&id.0[..], &before, &limit]).await,
                Topic::Author(key) => client.query(&author, &[&&key.0[..], &before, &limit]).await,
                _ => Ok(Vec::new()),
            }
        };
        let mentions = async { client.query(&mentions, &[&short, &before, &limit]).await };
        tokio::try_join!(mentions, entries)
    };
    let (mentions, entries) = session.within(queries).await?;
    let mut numbers: Vec<i64> = entries.iter().map(|row| row.get(0)).collect();
    // If the `entry` or `mention` query hit its row limit, it may have missed older events. Drop
    // event numbers below its oldest result, or the merged list would have gaps.
    let cut = |rows: usize, last: Option<i64>| {
        if rows < max { i64::MIN } else { last.unwrap_or(i64::MIN) }
    };
    let entries_from = cut(entries.len(), numbers.last().copied());
    let mentions_from = cut(mentions.len(), mentions.last().map(|row| row.get(0)));
    for row in &mentions {
        let bytes = row.get::<_, &[u8]>(1).as_chunks().0;
        numbers.extend(bytes.iter().copied().map(i64::from_be_bytes));
    }
    let from = entries_from.max(mentions_from);
    numbers.retain(|number| (from..before).contains(number));
    numbers.sort_unstable_by(|a, b| b.cmp(a));
    numbers.dedup();
    let has_more = entries.len().max(mentions.len()) >= max || numbers.len() > max;
    numbers.truncate(max);
    Ok((numbers, has_more))
}

/// Returns up to `max` events about a customer, device or other index key (`topic`) with numbers
/// above `after`, oldest first.
pub(super) async fn since(
    session: &mut Session,
    network: &NetworkId,
    topic: &Topic,
    after: u64,
    max: usize,
    place: &impl ToString,
) -> Result<Vec<Event>, PgError> {
    let mut found = Vec::new();
    let mut after = i64::try_from(after).unwrap_or(i64::MAX);
    while found.len() < max {
        let batch_size = (max - found.len()).min(EVENTS_PER_FETCH);
        let numbers = numbers_after(session, topic, after, batch_size).await?;
        let Some(last) = numbers.last() else { break };
        after = *last;
        let events = events(session, &numbers, place).await?;
        found.extend(events.into_iter().filter(|event| event.is_about(network, topic)));
    }
    Ok(found)
}

/// Returns up to `max` event numbers above `after` that the index lists for a lookup key (`topic`),
/// ascending and with none skipped. An empty result means that there are no more.
async fn numbers_after(
    session: &mut Session,
    topic: &Topic,
    after: i64,
    max: usize,
) -> Result<Vec<i64>, PgError> {
    let [mentions, entry, author] =
        session.prepare([MENTIONS_AFTER, ENTRY_AFTER, AUTHOR_AFTER]).await?;
    // Each index row packs several event numbers, and the first row fetched may hold none above
    // `after`, so fetch one extra.
    let (short, limit, rows) = (topic.short().cast_signed(), max as i64, max as i64 + 1);
    let client = &session.client;
    let queries = async {
        let entries = async {
            match topic {
                Topic::Entry(id) => client.query(&entry, &[&&id.0[..], &after, &limit]).await,
                Topic::Author(key) => client.query(&author, &[&&key.0[..], &after, &limit]).await,
                _ => Ok(Vec::new()),
            }
        };
        let mentions = async { client.query(&mentions, &[&short, &after, &rows]).await };
        tokio::try_join!(mentions, entries)
    };
    let (mentions, entries) = session.within(queries).await?;
    let mut numbers: Vec<i64> = entries.iter().map(|row| row.get(0)).collect();
    // The `entry` and `mention` queries each return at least their lowest `max` event numbers, or
    // all of them, so the lowest `max` of the merged list skip no match.
    for row in &mentions {
        let bytes = row.get::<_, &[u8]>(0).as_chunks().0;
        numbers.extend(bytes.iter().copied().map(i64::from_be_bytes));
    }
    numbers.retain(|number| *number > after);
    numbers.sort_unstable();
    numbers.dedup();
    numbers.truncate(max);
    Ok(numbers)
}

/// Fetches the event with this number, if there is one.
pub(super) async fn event(
    session: &mut Session,
    number: u64,
    place: &impl ToString,
) -> Result<Option<Event>, PgError> {
    match events(session, &[number.cast_signed()], place).await {
        Ok(mut events) => Ok(events.pop()),
        Err(PgError::Store(StoreError::Missing { .. })) => Ok(None),
        Err(error) => Err(error),
    }
}

/// Fetches events by number, in the given order. Pipelines one query per event, because a combined
/// query might be planned as a full table scan.
async fn events(
    session: &mut Session,
    numbers: &[i64],
    place: &impl ToString,
) -> Result<Vec<Event>, PgError> {
    let [piece] = session.prepare([CHUNK]).await?;
    let (piece, client) = (&piece, &session.client);
    let fetch = |number| async move { client.query_opt(piece, &[number as &i64]).await };
    let rows = session.within(try_join_all(numbers.iter().map(fetch))).await?;
    let events = numbers.iter().zip(&rows).map(|(number, row)| {
        let piece = row.as_ref().map(|row| (row.get(0), row.get(1)));
        pick(*number, piece, place)
    });
    Ok(events.collect::<Result<_, _>>()?)
}
