//! Batched inserts for one journal transaction (unit of work). Rebuilding a large bank's lost
//! journal is a single transaction that can exceed the maximum message size (16 MiB in CockroachDB,
//! 1 GB in PostgreSQL), so rows are sent in batches.

use super::chunks::{Chunk, pack};
use super::connection::{PgError, Session};
use super::{record_key, schema};
use crate::journal::{Unit, format};
use hundi_journal::event::{Change, Event};
use hundi_ledger::codec;
use hundi_ledger::id::NetworkId;
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::Key;
use std::collections::BTreeMap;
use std::future::Future;
use std::mem;
use tokio_postgres::{Client, Error, Statement};

/// Maximum bytes per insert batch. Almost every unit of work fits into one.
const BATCH_BYTES: usize = 1 << 20;
/// Approximate bytes per row of the `entry` table, the index of offline payments and other signed
/// device log entries.
const ENTRY_BYTES: usize = 96;

const APPEND: &str = "INSERT INTO journal (first, mark, events) \
                      SELECT first, $2::BIGINT, events FROM unnest($1::BIGINT[], $3::BYTEA[]) AS new (first, events)";
const ENTRIES: &str = "INSERT INTO entry (hash, author, sequence, number) \
                       SELECT * FROM unnest($1::BYTEA[], $2::BYTEA[], $3::BIGINT[], $4::BIGINT[])";
const RECORDS: &str = "INSERT INTO record (place, number, item) \
                       SELECT place, $2::BIGINT, item FROM unnest($1::BYTEA[], $3::BYTEA[]) AS new (place, item) \
                       ON CONFLICT (place) DO UPDATE SET number = excluded.number, item = excluded.item";
const ACCOUNTS: &str = "INSERT INTO account (customer, shown) SELECT * FROM unnest($1::BYTEA[], $2::BYTEA[]) \
                        ON CONFLICT (customer) DO UPDATE SET shown = excluded.shown";
const INSERT: [&str; 4] = [APPEND, ENTRIES, RECORDS, ACCOUNTS];
const ADVANCE: &str = "UPDATE head SET number = $1 WHERE name = 'journal'";

/// The rows to insert for all or part of a unit of work.
#[derive(Default)]
pub(super) struct Rows {
    mark: i64,
    /// The number of the transaction's last event. `None` if more rows will follow, or if there are
    /// no events.
    last: Option<i64>,
    /// The new journal format version, if one of these events upgrades the format.
    format: Option<u16>,
    /// Batches that have reached the size limit.
    full: Vec<Batch>,
    /// The batch that is being filled.
    end: Batch,
}

/// A batch of rows sent in one round trip.
#[derive(Default)]
struct Batch {
    bytes: usize,
    pieces: Vec<Chunk>,
    entries: Vec<EntryRow>,
    records: Vec<(Vec<u8>, Vec<u8>)>,
    accounts: Vec<([u8; 16], Vec<u8>)>,
}

/// A row of the `entry` table, which indexes signed device log entries, such as offline payments.
/// Entries of which the bank has seen only the header get no row.
struct EntryRow {
    hash: [u8; 32],
    author: [u8; 32],
    /// The entry's position in its device's log, set only for a payment that settled on arrival.
    /// Any other entry may be a double spend that reuses a position, which would violate the unique
    /// constraint on device and position.
    sequence: Option<i64>,
    /// The number of the journal event that recorded this device log entry.
    number: i64,
}

impl Rows {
    /// Builds the rows for `events`. `mark` is the random ID of their unit of work.
    pub(super) fn from_events(network: &NetworkId, events: &[Event], mark: i64) -> Self {
        let mut rows = Self { mark, ..Self::default() };
        for chunk in pack(events) {
            rows.reserve(chunk.1.len()).pieces.push(chunk);
        }
        for entry in events.iter().filter_map(|event| EntryRow::new(network, event)) {
            rows.reserve(ENTRY_BYTES).entries.push(entry);
        }
        rows
    }

    /// Builds the rows for a unit of work, skipping the first `ahead` events, which are already
    /// written.
    pub(super) fn from_unit(network: &NetworkId, unit: &Unit, ahead: usize, mark: i64) -> Self {
        let mut rows = Self::from_events(network, &unit.events[ahead..], mark);
        rows.last = unit.events.last().map(|event| event.number.cast_signed());
        rows.format = unit.events.iter().filter_map(format::raised_by).max();
        let record = |item: &Vec<u8>| {
            let key = Key::of(&Item::decode(network, item).ok()?);
            Some((record_key(&key), item.clone()))
        };
        // If the bank signed several versions of a record in this transaction, store only the last.
        let records: BTreeMap<_, _> = unit.records.iter().filter_map(record).collect();
        for (place, item) in records {
            rows.reserve(place.len() + item.len()).records.push((place, item));
        }
        let accounts: BTreeMap<_, _> = unit.accounts.iter().map(|(it, row)| (it.0, row)).collect();
        for (customer, row) in accounts {
            let shown = codec::encode(row);
            rows.reserve(customer.len() + shown.len()).accounts.push((customer, shown));
        }
        rows
    }

    /// Reserves `bytes` in the current batch, starting a new batch if they do not fit.
    fn reserve(&mut self, bytes: usize) -> &mut Batch {
        if self.end.bytes + bytes > BATCH_BYTES {
            self.full.push(mem::take(&mut self.end));
        }
        self.end.bytes += bytes;
        &mut self.end
    }

    /// Inserts the rows without committing.
    pub(super) async fn write_ahead(&self, session: &mut Session) -> Result<(), PgError> {
        let insert = session.prepare(INSERT).await?;
        for part in self.full.iter().chain([&self.end]) {
            session.within(self.insert(part, &session.client, &insert)).await?;
        }
        Ok(())
    }

    /// Inserts the rows and commits. The last batch, the update of the journal's last event number
    /// and COMMIT share one round trip. If a statement fails, the server skips the rest and treats
    /// COMMIT as a rollback.
    pub(super) async fn write(&self, session: &mut Session) -> Result<(), PgError> {
        let insert = session.prepare(INSERT).await?;
        let [advance] = session.prepare([ADVANCE]).await?;
        if let Some(format) = self.format {
            schema::require_format(session, format).await?;
        }
        let client = &session.client;
        for part in &self.full {
            session.within(self.insert(part, client, &insert)).await?;
        }
        let written = async {
            let (inserted, advanced, committed) = tokio::join!(
                biased;
                self.insert(&self.end, client, &insert),
                unless(self.last.is_none(), async { client.execute(&advance, &[&self.last]).await }),
                client.batch_execute("COMMIT"),
            );
            inserted.and(advanced)?;
            committed
        };
        session.within(written).await
    }

    async fn insert(
        &self,
        part: &Batch,
        client: &Client,
        [append, entries, records, accounts]: &[Statement; 4],
    ) -> Result<u64, Error> {
        let Batch { pieces, entries: new, records: signed, accounts: account_rows, .. } = part;
        let firsts: Vec<i64> = pieces.iter().map(|(first, _)| *first).collect();
        let events: Vec<&[u8]> = pieces.iter().map(|(_, events)| &events[..]).collect();
        let hashes: Vec<&[u8]> = new.iter().map(|entry| &entry.hash[..]).collect();
        let authors: Vec<&[u8]> = new.iter().map(|entry| &entry.author[..]).collect();
        let sequences: Vec<Option<i64>> = new.iter().map(|entry| entry.sequence).collect();
        let numbers: Vec<i64> = new.iter().map(|entry| entry.number).collect();
        let places: Vec<&[u8]> = signed.iter().map(|(place, _)| &place[..]).collect();
        let items: Vec<&[u8]> = signed.iter().map(|(_, item)| &item[..]).collect();
        let customers: Vec<&[u8]> =
            account_rows.iter().map(|(customer, _)| &customer[..]).collect();
        let shown: Vec<&[u8]> = account_rows.iter().map(|(_, shown)| &shown[..]).collect();
        let last = self.last.unwrap_or(0);
        let (appended, entered, recorded, accounts_result) = tokio::join!(
            biased;
            unless(firsts.is_empty(), async {
                client.execute(append, &[&firsts, &self.mark, &events]).await
            }),
            unless(hashes.is_empty(), async {
                client.execute(entries, &[&hashes, &authors, &sequences, &numbers]).await
            }),
            unless(places.is_empty(), async {
                client.execute(records, &[&places, &last, &items]).await
            }),
            unless(customers.is_empty(), async {
                client.execute(accounts, &[&customers, &shown]).await
            }),
        );
        appended.and(entered).and(recorded).and(accounts_result)
    }
}

async fn unless(empty: bool, work: impl Future<Output = Result<u64, Error>>) -> Result<u64, Error> {
    if empty { Ok(0) } else { work.await }
}

impl EntryRow {
    fn new(network: &NetworkId, event: &Event) -> Option<Self> {
        let (hash, header, sequence) = match &event.change {
            Change::Paid { entry, header, .. } => {
                (*entry, &header.header, Some(i64::from(header.header.sequence())))
            }
            Change::EntryReceived { header, .. } => {
                (header.header.id(network), &header.header, None)
            }
            _ => return None,
        };
        let author = header.author.key.0;
        Some(Self { hash: hash.0, author, sequence, number: event.number.cast_signed() })
    }
}
