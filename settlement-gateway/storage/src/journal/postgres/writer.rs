//! Journal writer for PostgreSQL: catches up with other gateways, takes the write lock, and commits
//! batches of events (units of work) on a dedicated connection. The *head* is the last committed
//! event's number, and a *mark* is a unit's random ID.

use super::RETRY_DELAY;
use super::chunks::{count, unpack};
use super::connection::{Connector, PgError, Session};
use super::rows::Rows;
use crate::journal::lock_timer::LockTimer;
use crate::journal::{StoreError, Unit};
use hundi_journal::event::Event;
use hundi_ledger::id::NetworkId;
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::task::JoinHandle;
use tokio::time::timeout;
use tokio_postgres::Row;

/// Maximum journal rows per catch-up query outside the write lock, about 2 kB each.
const CATCH_UP_ROWS: i64 = 2_048;

/// The interval at which a gateway polls for new events while it waits for the write lock.
const POLL_INTERVAL: Duration = Duration::from_millis(5);
/// How long a gateway skips polling for other gateways' events after a transaction found none.
const ALONE_FOR: Duration = Duration::from_millis(100);

const LOCK: &str = "SELECT number FROM head WHERE name = 'journal' FOR UPDATE";
const MARK: &str = "SELECT mark FROM journal WHERE first <= $1 ORDER BY first DESC LIMIT 1";
const NEW_EVENTS: &str =
    "SELECT first, events, mark FROM journal WHERE first > $1 ORDER BY first LIMIT $2";
const NEW_RECORDS: &str =
    "SELECT item FROM record WHERE number > $1 AND number <= $2 ORDER BY number, place";
const WRITTEN: &str = "SELECT mark FROM journal WHERE first = $1";

/// The write connection and its position in the journal.
pub(super) struct Writer {
    connector: Connector,
    network: NetworkId,
    session: Option<Session>,
    /// The open unit of work, if any.
    begun: Option<OpenUnit>,
    /// The time and cause of a failure to insert events ahead of the open transaction's commit.
    failed: Option<(Instant, PgError)>,
    /// The number of the last event read or appended, and the random ID of its unit of work.
    seen: (u64, i64),
    /// The last value of `seen` that the synchronous standby is known to have.
    replicated: (u64, i64),
    /// A second connection, which reads new events while the first waits for the write lock.
    reader: Option<Session>,
    write_lock: WriteLock,
    timer: Arc<LockTimer>,
    /// The time when the last transaction ended, if it found no events from other gateways. While
    /// this is recent, polling for their events is skipped.
    alone: Option<Instant>,
}

/// The state of an uncommitted unit of work.
#[derive(Clone, Copy)]
struct OpenUnit {
    /// The number of the last event committed before this unit.
    head: u64,
    /// The number of the last event written, including this unit's uncommitted events.
    last: u64,
    /// A random ID stored with the transaction's events. If COMMIT gets no reply, finding this ID
    /// proves that it succeeded.
    mark: i64,
}

/// Progress in acquiring the journal's write lock. While the lock is requested or held, this value
/// owns the database connection.
#[derive(Default)]
enum WriteLock {
    #[default]
    Idle,
    Requested(JoinHandle<Result<Session, PgError>>),
    Held(Box<Session>),
}

impl Writer {
    pub(super) fn new(connector: Connector, network: NetworkId, timer: Arc<LockTimer>) -> Self {
        let (session, begun, failed, reader, alone) = (None, None, None, None, None);
        let lock_request = WriteLock::Idle;
        Self {
            connector,
            network,
            session,
            begun,
            failed,
            seen: (0, 0),
            replicated: (0, 0),
            reader,
            write_lock: lock_request,
            timer,
            alone,
        }
    }

    /// Forgets the last journal event seen. Call it when the bank's in-memory state is reloaded.
    pub(super) fn reset_position(&mut self) {
        self.seen = (0, 0);
    }

    /// See [`crate::journal::JournalStore::follow`].
    pub(super) async fn follow(&mut self, known: u64) -> Result<(Option<Unit>, bool), PgError> {
        let mut session = self.session().await?;
        let news = fetch_new_rows(&mut session, known).await?;
        let is_all = news.chunks.len() < CATCH_UP_ROWS as usize;
        let is_new = !news.chunks.is_empty();
        let confirms = is_all && (is_new || self.replicated != self.seen || self.seen.0 != known);
        if confirms && session.has_standby() {
            session.within(session.client.batch_execute("BEGIN")).await?;
            session.confirm_reads().await?;
        }
        self.session = Some(session);
        self.alone = self.alone.filter(|_| !is_new);
        let unit = self.accept_new_rows(known, None, news)?;
        if confirms {
            self.replicated = self.seen;
        }
        Ok((unit, is_all))
    }

    /// Returns the next events from other gateways while queuing for the write lock. Returns `None`
    /// once a unit of work can begin.
    pub(super) async fn catch_up(&mut self, known: u64) -> Result<Option<Unit>, PgError> {
        if self.alone.is_some_and(|ended| ended.elapsed() < ALONE_FOR) {
            return Ok(None);
        }
        loop {
            let mut reader = match self.reader.take() {
                Some(reader) => reader,
                None => self.connector.connect().await?,
            };
            let news = fetch_new_rows(&mut reader, known).await?;
            self.reader = Some(reader);
            // A gateway that is far behind catches up before it requests the lock, so that it does
            // not block the others.
            let behind = news.chunks.len() >= CATCH_UP_ROWS as usize;
            if !behind && matches!(self.write_lock, WriteLock::Idle) {
                let session = self.session().await?;
                let timer = Arc::clone(&self.timer);
                self.write_lock = WriteLock::Requested(tokio::spawn(async move {
                    session.within(session.begin()).await?;
                    timer.acquire(Instant::now());
                    Ok(session)
                }));
            }
            if !news.chunks.is_empty() {
                return self.accept_new_rows(known, None, news);
            }
            if let WriteLock::Requested(lock_request) = &mut self.write_lock {
                // Other gateways keep appending until the lock is granted, so poll again.
                let Ok(lock_result) = timeout(POLL_INTERVAL, lock_request).await else { continue };
                self.write_lock = WriteLock::Idle;
                self.write_lock = WriteLock::Held(lock_result.map_err(io::Error::other)??.into());
            }
            return Ok(None);
        }
    }

    /// Begins a unit of work and returns the events that other gateways appended after `known`.
    pub(super) async fn begin(&mut self, known: u64) -> Result<Option<Unit>, PgError> {
        let (mut session, has_lock) = match std::mem::take(&mut self.write_lock) {
            WriteLock::Held(session) => (*session, true),
            WriteLock::Requested(lock_request) => {
                (lock_request.await.map_err(io::Error::other)??, true)
            }
            WriteLock::Idle => (self.session().await?, false),
        };
        let done = begin(&mut session, known, has_lock, &self.timer).await;
        let (head, news) = self.retain_session(session, done).await?;
        self.alone = news.chunks.is_empty().then(Instant::now);
        self.begun = Some(OpenUnit { head, last: head, mark: random_mark()? });
        self.failed = None;
        self.accept_new_rows(known, Some(head), news)
    }

    /// Writes the next events of the open unit of work without committing. After a failure,
    /// `append` either reports the error or rewrites the whole unit.
    pub(super) async fn write_ahead(&mut self, events: &[Event]) {
        let Some(begun) = self.begun else { return };
        let Some(mut session) = self.session.take() else { return };
        let from = Instant::now();
        let rows = Rows::from_events(&self.network, events, begun.mark);
        let written = rows.write_ahead(&mut session).await;
        match self.retain_session(session, written).await {
            Ok(()) => {
                let last = begun.last + events.len() as u64;
                self.begun = Some(OpenUnit { last, ..begun });
            }
            Err(trouble) => (self.begun, self.failed) = (None, Some((from, trouble))),
        }
    }

    /// Commits a unit of work. If the outcome is unknown, checks whether it was committed, and
    /// otherwise rewrites it unless another gateway has appended since.
    pub(super) async fn append(&mut self, unit: &Unit) -> Result<(), PgError> {
        let begun = self.begun.take();
        if unit.is_empty() {
            if let Some(session) = self.session.take().filter(|_| begun.is_some()) {
                // Wait until the standby has the other gateways' commits that were read: replies,
                // such as to a retried payment, may depend on them.
                if session.has_standby() && self.replicated != self.seen {
                    session.confirm_reads().await?;
                    self.replicated = self.seen;
                    self.session = Some(session);
                    return Ok(());
                }
                self.session = session.roll_back().await;
            }
            return Ok(());
        }
        // If `write_ahead` failed, COMMIT was never sent, so the unit is certainly not stored.
        if let Some((since, trouble)) = self.failed.take()
            && (!trouble.is_transient() || since.elapsed() >= self.connector.timeout)
        {
            return Err(trouble);
        }
        let mark = begun.map_or_else(random_mark, |begun| Ok(begun.mark))?;
        let until = Instant::now() + self.connector.timeout;
        let mut done = match (begun, self.session.take()) {
            (Some(begun), Some(mut session)) => {
                if follows_head(&unit.events, begun.head) {
                    let ahead = unit.events.partition_point(|event| event.number <= begun.last);
                    let rows = Rows::from_unit(&self.network, unit, ahead, mark);
                    let done = rows.write(&mut session).await;
                    self.retain_session(session, done).await.map(|()| true)
                } else {
                    self.session = session.roll_back().await;
                    Ok(false)
                }
            }
            (_, session) => {
                self.session = session;
                self.append_again(unit, mark).await
            }
        };
        while let Err(trouble) = &done
            && trouble.is_transient()
            && Instant::now() < until
        {
            tracing::warn!(%trouble, "commit not confirmed: checking its outcome and retrying");
            tokio::time::sleep(RETRY_DELAY).await;
            done = self.append_again(unit, mark).await;
        }
        if !done? {
            let (place, error) = (self.place(), "another gateway appended first".to_owned());
            return Err(StoreError::Away { place, error }.into());
        }
        if let Some(last) = unit.events.last() {
            self.seen = (last.number, mark);
        }
        self.replicated = self.seen;
        self.alone = self.alone.map(|_| Instant::now());
        Ok(())
    }

    /// Retries a commit. Returns whether the unit of work is now stored.
    async fn append_again(&mut self, unit: &Unit, mark: i64) -> Result<bool, PgError> {
        let mut session = self.session().await?;
        let rows = Rows::from_unit(&self.network, unit, 0, mark);
        let done = write_again(&mut session, unit, &rows, mark).await;
        self.retain_session(session, done).await
    }

    /// Returns a connection with no open transaction.
    async fn session(&mut self) -> Result<Session, PgError> {
        let existing = match (self.session.take(), self.begun.take()) {
            (Some(session), Some(_)) => session.roll_back().await,
            (session, _) => session,
        };
        match existing {
            Some(session) => Ok(session),
            None => self.connector.connect().await,
        }
    }

    /// Retains the connection if it is still usable, and passes the result through.
    async fn retain_session<T>(
        &mut self,
        session: Session,
        done: Result<T, PgError>,
    ) -> Result<T, PgError> {
        self.session = match &done {
            Ok(_) => Some(session),
            Err(trouble) => session.recover(trouble).await,
        };
        done
    }

    /// Decodes fetched events, checks that they continue this gateway's history without a gap, and
    /// records the new position.
    fn accept_new_rows(
        &mut self,
        known: u64,
        head: Option<u64>,
        news: NewRows,
    ) -> Result<Option<Unit>, PgError> {
        let place = self.place();
        let other = known > 0
            && (news.mark.is_none() || (self.seen.0 == known && news.mark != Some(self.seen.1)));
        if other || head.is_some_and(|head| head < known) {
            return Err(StoreError::Replaced { number: known, place }.into());
        }
        let mut unit = Unit { records: news.records, ..Unit::default() };
        let mut mark = news.mark.unwrap_or(0);
        let mut last = known;
        for (first, events, of) in &news.chunks {
            if first.cast_unsigned() != last + 1 {
                return Err(StoreError::Missing { number: last + 1, place }.into());
            }
            for event in unpack(*first, events, &place) {
                unit.events.push(event?);
                last += 1;
            }
            mark = *of;
        }
        if head.is_some_and(|head| head != last) {
            return Err(StoreError::Missing { number: last + 1, place }.into());
        }
        self.seen = (last, mark);
        Ok(Some(unit).filter(|unit| !unit.is_empty()))
    }

    fn place(&self) -> String {
        self.connector.address.to_string()
    }
}

/// The rows that other gateways appended after the last known event.
struct NewRows {
    /// The random ID of the transaction that wrote the last event this gateway knows. A different
    /// ID than before means that the journal was replaced.
    mark: Option<i64>,
    /// Event chunks, as (first event number, encoded events, unit of work ID).
    chunks: Vec<(i64, Vec<u8>, i64)>,
    records: Vec<Vec<u8>>,
}

async fn fetch_new_rows(session: &mut Session, known: u64) -> Result<NewRows, PgError> {
    let [mark, news, records_query] = session.prepare([MARK, NEW_EVENTS, NEW_RECORDS]).await?;
    let (known, client) = (known.cast_signed(), &session.client);
    let queries = async {
        tokio::try_join!(async { client.query_opt(&mark, &[&known]).await }, async {
            client.query(&news, &[&known, &CATCH_UP_ROWS]).await
        },)
    };
    let (mark, chunk_rows) = session.within(queries).await?;
    let mut news = NewRows::new(mark.as_ref(), &chunk_rows, &[]);
    if let Some((first, events, _)) = news.chunks.last() {
        // Fetch the bank-signed records, such as certificates, committed with these events. They
        // are stored under their transaction's last event number, so they arrive with that event.
        let last = first + count(events) - 1;
        let records = async { client.query(&records_query, &[&known, &last]).await };
        let records = session.within(records).await?;
        news.records = records.iter().map(|row| row.get(0)).collect();
    }
    Ok(news)
}

/// Locks the journal and fetches new events in one pipelined round trip. The statements run in
/// order, so the reads see every commit made before the lock was granted.
async fn begin(
    session: &mut Session,
    known: u64,
    has_lock: bool,
    timer: &LockTimer,
) -> Result<(u64, NewRows), PgError> {
    let [lock, mark, news, records_query] =
        session.prepare([LOCK, MARK, NEW_EVENTS, NEW_RECORDS]).await?;
    let (known, client) = (known.cast_signed(), &session.client);
    let queries = async {
        let (begun, head, mark, chunk_rows, records) = tokio::join!(
            biased;
            async {
                if has_lock {
                    return Ok(());
                }
                session.begin().await.map(|()| timer.acquire(Instant::now()))
            },
            client.query_one(&lock, &[]),
            async { client.query_opt(&mark, &[&known]).await },
            async { client.query(&news, &[&known, &i64::MAX]).await },
            async { client.query(&records_query, &[&known, &i64::MAX]).await },
        );
        begun?;
        Ok((head?, mark?, chunk_rows?, records?))
    };
    let (head, mark, chunk_rows, records) = session.within(queries).await?;
    Ok((head.get::<_, i64>(0).cast_unsigned(), NewRows::new(mark.as_ref(), &chunk_rows, &records)))
}

/// Resolves a commit with an unknown outcome. Returns true if the unit was already stored or has
/// now been written, and false if another gateway appended first.
async fn write_again(
    session: &mut Session,
    unit: &Unit,
    rows: &Rows,
    mark: i64,
) -> Result<bool, PgError> {
    let [lock, written] = session.prepare([LOCK, WRITTEN]).await?;
    session.within(session.begin()).await?;
    // The unconfirmed transaction may still be running and holding this row lock. Acquiring the
    // lock waits until it has committed or rolled back.
    let head = session.within(session.client.query_one(&lock, &[])).await?;
    let head = head.get::<_, i64>(0).cast_unsigned();
    let first = unit.events.first().map_or(0, |event| event.number.cast_signed());
    let stored = session.within(session.client.query_opt(&written, &[&first])).await?;
    let stored = stored.is_some_and(|row| row.get::<_, i64>(0) == mark);
    if stored || !follows_head(&unit.events, head) {
        session.confirm_reads().await?;
        return Ok(stored);
    }
    rows.write(session).await.map(|()| true)
}

impl NewRows {
    fn new(mark: Option<&Row>, chunk_rows: &[Row], records: &[Row]) -> Self {
        Self {
            mark: mark.map(|row| row.get(0)),
            chunks: chunk_rows.iter().map(|row| (row.get(0), row.get(1), row.get(2))).collect(),
            records: records.iter().map(|row| row.get(0)).collect(),
        }
    }
}

/// Whether these are the next events after a journal that ends with event `head`.
fn follows_head(events: &[Event], head: u64) -> bool {
    events.first().is_none_or(|event| event.number == head + 1)
}

/// Generates the random ID by which a unit of work is recognised after an unconfirmed commit.
fn random_mark() -> io::Result<i64> {
    let mut mark = [0; 8];
    getrandom::fill(&mut mark)?;
    Ok(i64::from_be_bytes(mark))
}
