//! PostgreSQL storage engine: one journal shared by several gateways. It also works with
//! PostgreSQL-compatible databases.
//!
//! A writer locks the row that holds the last event number (the head) and catches up with other
//! gateways' events before it appends. Every gateway therefore works from the same in-memory
//! balances. As a safeguard, unique constraints reject a duplicate payment or a reused position in
//! a device's log.
//!
//! Transient errors are retried. If the outcome of a commit is unknown, the writer looks for the
//! unit of work by its random ID (`mark`), and rewrites it only if no gateway has appended since.

pub mod address;
mod archive;
mod chunks;
mod connection;
mod cursors;
mod db;
mod event_index;
pub mod foreign;
mod purge;
mod rows;
mod schema;
mod snapshots;
mod standing_limits;
mod tls;
mod writer;

pub use address::Address;

use super::lock_timer::LockTimer;
use super::{
    AccountRow, JournalStore, LockPhase, LockTimes, Snapshot, StoreError, Unit, Visit,
    decode_account, decode_standing_or_skip, format,
};
use crate::db::damaged::DamagedRows;
use crate::db::rows::{Columns, PAGE_ROWS, Rows};
use crate::db::sql::{ACCOUNTS, READ_ACCOUNT, tables};
use chunks::unpack;
use connection::{Connector, PgError, Session};
use hundi_journal::account::CustomerId;
use hundi_journal::event::Event;
use hundi_journal::news::Cursor;
use hundi_journal::past::Page;
use hundi_journal::renewal::RenewalSettings;
use hundi_ledger::id::{NetworkId, PublicKey};
use hundi_ledger::replica::Key;
use hundi_ledger::replica::key::subject_bytes;
use std::fmt;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};
use tokio::runtime::{Builder, Handle, Runtime};
use tokio::sync::Semaphore;
use writer::Writer;

/// Journal rows fetched per query, about 2 kB each.
const ROWS_PER_READ: i64 = 4_096;
/// Delay before retrying after a transient error.
const RETRY_DELAY: Duration = Duration::from_millis(50);

/// Disk space probe: makes the database write a temporary file of about 1 MB. Inserting a row would
/// prove nothing, as it can fit into an existing page on a full disk.
const DISK_PROBE: &str =
    "SET LOCAL work_mem = '64kB'; SELECT count(*) FROM generate_series(1, 100000)";
const READ: &str = "SELECT first, events FROM journal WHERE first >= $1 ORDER BY first LIMIT $2";
const CHUNK_START: &str = "SELECT max(first) FROM journal WHERE first <= $1";
const HEAD: &str = "SELECT number FROM head WHERE name = 'journal'";
const RECORDS: &str = "SELECT item FROM record ORDER BY place";
const RECORD: &str = "SELECT item FROM record WHERE place = $1";
const DELETE_RECORDS: &str = "DELETE FROM record WHERE place = ANY($1::BYTEA[])";

/// Connection options for PostgreSQL.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Options {
    /// Maximum connections: one for writing, one for following other gateways' events, and the rest
    /// for reads.
    pub connections: usize,
    /// The timeout for each statement, including lock waits. It also limits how long transient
    /// errors are retried.
    pub timeout: Duration,
}

impl Default for Options {
    fn default() -> Self {
        Self { connections: 4, timeout: Duration::from_secs(10) }
    }
}

/// The PostgreSQL storage engine. Its methods block, so never call them on an async runtime's
/// worker thread.
pub struct Postgres {
    connector: Connector,
    network: NetworkId,
    /// Drives the connections. It is `None` only during drop.
    runtime: Option<Runtime>,
    handle: Handle,
    writer: Mutex<Writer>,
    lock_timer: Arc<LockTimer>,
    /// Idle pooled connections. The semaphore below limits how many are in use.
    idle: Mutex<Vec<Session>>,
    permits: Semaphore,
    damaged: DamagedRows,
    reads_ok: AtomicBool,
}

impl fmt::Debug for Postgres {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Postgres").field("address", &self.connector.address).finish_non_exhaustive()
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        // Do not block: this may be dropped on another runtime's thread.
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

/// Creates an auxiliary table if it is missing. Without the privilege to do so, logs a warning and
/// continues; queries on the table then fail.
async fn ensure_table(session: &mut Session, name: &str, create: &str) -> Result<(), PgError> {
    let probe = format!("SELECT 1 FROM {name} LIMIT 0");
    if !session.try_execute(&probe).await? && !session.try_execute(create).await? {
        tracing::warn!(
            "table `{name}` is missing and this gateway cannot create it: run `hundi-gateway migrate`"
        );
    }
    Ok(())
}

impl Postgres {
    /// Opens the journal. Its tables must already exist: see [`Postgres::migrate`].
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn open(
        address: &Address,
        options: Options,
        network: NetworkId,
    ) -> Result<Self, StoreError> {
        let postgres = Self::connect(address, options, network)?;
        postgres.with_retry(async |session| {
            schema::check(session, &network, address).await?;
            if !schema::pending_db_migrations(session, address).await?.is_empty() {
                tracing::warn!("the customer database lacks indexes that a large bank needs: run `hundi-gateway migrate`");
            }
            ensure_table(session, "told", cursors::TABLE).await?;
            ensure_table(session, "standing", standing_limits::TABLE).await?;
            standing_limits::ensure_index(session).await?;
            for (name, create) in tables() {
                ensure_table(session, name, create).await?;
            }
            Ok(())
        })?;
        Ok(postgres)
    }

    /// Applies pending schema migrations and returns their numbers. Gateways of the previous
    /// release can keep running.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn migrate(
        address: &Address,
        options: Options,
        network: NetworkId,
    ) -> Result<Vec<u32>, StoreError> {
        let postgres = Self::connect(address, options, network)?;
        let done = postgres.with_retry(async |session| schema::migrate(session, &network).await)?;
        postgres.with_retry(async |session| schema::migrate_db(session, address).await)?;
        Self::open(address, options, network).map(|_| done)
    }

    /// Returns how long this gateway has held the journal's write lock since it was opened.
    pub fn lock_times(&self) -> LockTimes {
        self.lock_timer.times()
    }

    fn connect(
        address: &Address,
        options: Options,
        network: NetworkId,
    ) -> Result<Self, StoreError> {
        let refused = |trouble: PgError| trouble.into_store_error(address);
        let connector = Connector::new(address, options.timeout).map_err(refused)?;
        let runtime = Builder::new_multi_thread()
            .worker_threads(1)
            .thread_name("postgres")
            .enable_all()
            .build()
            .map_err(|error| refused(error.into()))?;
        let lock_timer = Arc::default();
        Ok(Self {
            handle: runtime.handle().clone(),
            runtime: Some(runtime),
            writer: Mutex::new(Writer::new(connector.clone(), network, Arc::clone(&lock_timer))),
            lock_timer,
            connector,
            network,
            idle: Mutex::default(),
            damaged: DamagedRows::default(),
            permits: Semaphore::new(options.connections.saturating_sub(2).max(1)),
            reads_ok: AtomicBool::new(true),
        })
    }

    /// Commits the open unit of work, or rolls it back if `unit` is empty.
    fn finish_unit(&self, unit: &Unit) -> Result<(), StoreError> {
        let mut writer = self.writer.lock().unwrap_or_else(PoisonError::into_inner);
        let ended = self.handle.block_on(writer.append(unit));
        self.lock_timer.release(Instant::now());
        ended.map_err(|trouble| trouble.into_store_error(&self.connector.address))
    }

    /// Runs `work` on a pooled connection and retries transient errors until the timeout. `work`
    /// must be safe to repeat.
    fn with_retry<T>(
        &self,
        work: impl AsyncFn(&mut Session) -> Result<T, PgError>,
    ) -> Result<T, StoreError> {
        let until = Instant::now() + self.connector.timeout;
        self.handle.block_on(async {
            let (address, limit) = (&self.connector.address, self.connector.timeout);
            let _permit = tokio::time::timeout(limit, self.permits.acquire())
                .await
                .map_err(|_| PgError::Timeout(limit).into_store_error(address))?;
            loop {
                match self.with_session(&work).await {
                    Ok(done) => return Ok(done),
                    Err(trouble) if trouble.is_transient() && Instant::now() < until => {
                        tracing::debug!(%trouble, "retrying a database operation");
                        tokio::time::sleep(RETRY_DELAY).await;
                    }
                    Err(trouble) => return Err(trouble.into_store_error(&self.connector.address)),
                }
            }
        })
    }

    async fn with_session<T>(
        &self,
        work: &impl AsyncFn(&mut Session) -> Result<T, PgError>,
    ) -> Result<T, PgError> {
        let idle = || self.idle.lock().unwrap_or_else(PoisonError::into_inner);
        let pooled = idle().pop();
        let mut session = match pooled {
            Some(session) => session,
            None => self.connector.connect().await?,
        };
        // An error drops the connection, which rolls back any open transaction.
        let done = work(&mut session).await?;
        idle().push(session);
        Ok(done)
    }

    /// Runs `begin`, a step in starting a journal transaction, and returns the events that it read
    /// from other gateways. Retries transient errors, which is safe as nothing is written yet.
    fn begin_with<T>(
        &self,
        begin: impl AsyncFn(&mut Writer) -> Result<T, PgError>,
    ) -> Result<T, StoreError> {
        let until = Instant::now() + self.connector.timeout;
        let mut writer = self.writer.lock().unwrap_or_else(PoisonError::into_inner);
        self.handle.block_on(async {
            loop {
                match begin(&mut writer).await {
                    Ok(news) => return Ok(news),
                    Err(trouble) if trouble.is_transient() && Instant::now() < until => {
                        tracing::debug!(%trouble, "retrying the start of a unit of work");
                        tokio::time::sleep(RETRY_DELAY).await;
                    }
                    Err(trouble) => return Err(trouble.into_store_error(&self.connector.address)),
                }
            }
        })
    }

    /// Reads a batch of event chunks, starting with the one that contains event `from`.
    fn read_chunks(&self, from: u64) -> Result<Vec<(i64, Vec<u8>)>, StoreError> {
        let from = from.cast_signed();
        self.with_retry(async |session| {
            let [piece, read] = session.prepare([CHUNK_START, READ]).await?;
            let row = session.within(session.client.query_one(&piece, &[&from])).await?;
            let first: i64 = row.get::<_, Option<i64>>(0).unwrap_or(0);
            let rows = async { session.client.query(&read, &[&first, &ROWS_PER_READ]).await };
            let rows = session.within(rows).await?;
            Ok(rows.iter().map(|row| (row.get(0), row.get(1))).collect())
        })
    }

    fn missing(&self, number: u64) -> StoreError {
        StoreError::Missing { number, place: self.connector.address.to_string() }
    }

    /// Runs a query that returns a single integer.
    fn query_number(&self, of: &'static str) -> Result<u64, StoreError> {
        self.with_retry(async |session| {
            let [statement] = session.prepare([of]).await?;
            let row = session.within(session.client.query_one(&statement, &[])).await?;
            Ok(row.get::<_, i64>(0).cast_unsigned())
        })
    }
}

impl JournalStore for Postgres {
    fn is_shared(&self) -> bool {
        true
    }

    fn snapshot(&self) -> Result<Option<Snapshot>, StoreError> {
        // The bank's state is being reloaded. Roll back any open transaction, which would block
        // other gateways, and clear earlier read failures, which do not affect the new state.
        self.finish_unit(&Unit::default())?;
        self.writer.lock().unwrap_or_else(PoisonError::into_inner).reset_position();
        self.reads_ok.store(true, Ordering::Release);
        self.with_retry(async |session| snapshots::newest(session).await)
    }

    fn save(&self, snapshot: &Snapshot) -> Result<(), StoreError> {
        self.with_retry(async |session| snapshots::save(session, snapshot).await)
    }

    fn read(&self, from: u64, visit: &mut dyn FnMut(Event) -> bool) -> Result<(), StoreError> {
        let head = self.query_number(HEAD)?;
        let mut next = from.max(1);
        loop {
            let rows = self.read_chunks(next)?;
            let before = next;
            for (first, piece) in rows {
                for event in unpack(first, &piece, &self.connector.address) {
                    let event = event?;
                    if event.number < next {
                        continue;
                    }
                    if event.number > next {
                        return Err(self.missing(next));
                    }
                    next += 1;
                    if !visit(event) {
                        return Ok(());
                    }
                }
            }
            if next == before {
                return if next <= head { Err(self.missing(next)) } else { Ok(()) };
            }
        }
    }

    fn outdated_gateways(&self) -> Result<u64, StoreError> {
        /// Counts the connections whose name states an earlier format. Format 1 stated none.
        static OUTDATED: LazyLock<String> = LazyLock::new(|| {
            let earlier = Vec::from_iter((1..format::SUPPORTED).map(|it| it.to_string())).join("|");
            format!(
                "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() \
                 AND application_name ~ '^hundi-gateway( format=({earlier}))?$'"
            )
        });
        // PostgreSQL-compatible databases may lack `pg_stat_activity`.
        let is_visible = self.with_retry(async |session| session.try_execute(&OUTDATED).await)?;
        if is_visible { self.query_number(&OUTDATED) } else { Ok(0) }
    }

    fn require_format(&self, format: u16) -> Result<(), StoreError> {
        format::check(format)?;
        self.with_retry(async |session| schema::require_format(session, format).await)
    }

    fn try_out(&self) -> Result<(), StoreError> {
        // A database that does not support the probe's SQL is not treated as full.
        self.with_retry(async |session| session.try_execute(DISK_PROBE).await).map(drop)
    }

    fn follow(&self, known: u64) -> Result<(Vec<Unit>, bool), StoreError> {
        let (unit, is_all) = self.begin_with(async |writer| writer.follow(known).await)?;
        Ok((Vec::from_iter(unit), is_all))
    }

    fn news(&self, known: u64) -> Result<Vec<Unit>, StoreError> {
        self.begin_with(async |writer| writer.catch_up(known).await).map(Vec::from_iter)
    }

    fn begin(&self, known: u64) -> Result<Vec<Unit>, StoreError> {
        self.begin_with(async |writer| writer.begin(known).await).map(Vec::from_iter)
    }

    fn enter(&self, phase: LockPhase) {
        self.lock_timer.enter(phase, Instant::now());
    }

    fn write_ahead(&self, events: &[Event]) {
        let mut writer = self.writer.lock().unwrap_or_else(PoisonError::into_inner);
        self.handle.block_on(writer.write_ahead(events));
    }

    fn append(&self, unit: &Unit) -> Result<(), StoreError> {
        self.sound()?;
        self.finish_unit(unit)
    }

    fn archived(&self) -> Result<u64, StoreError> {
        self.query_number(event_index::ARCHIVED)
    }

    fn archive(&self, page: &Page) -> Result<(), StoreError> {
        let place = &self.connector.address;
        self.with_retry(async |session| {
            event_index::archive(session, &self.network, page, place).await
        })
    }

    fn sound(&self) -> Result<(), StoreError> {
        if self.reads_ok.load(Ordering::Acquire) {
            return Ok(());
        }
        let (place, error) = (self.connector.address.to_string(), "cannot read archived events");
        Err(StoreError::Away { place, error: error.to_owned() })
    }

    fn records(&self) -> Result<Vec<Vec<u8>>, StoreError> {
        self.with_retry(async |session| {
            let [records] = session.prepare([RECORDS]).await?;
            let rows = session.within(session.client.query(&records, &[])).await?;
            Ok(rows.iter().map(|row| row.get(0)).collect())
        })
    }

    fn scan_records(&self, visit: &mut Visit<'_, Vec<u8>>) -> Result<(), StoreError> {
        self.scan(&[RECORDS], &mut |_, page| {
            page.into_iter().filter_map(|mut row| row.blob()).try_for_each(&mut *visit)
        })
    }

    fn scan_standings(
        &self,
        visit: &mut Visit<'_, (PublicKey, RenewalSettings)>,
    ) -> Result<(), StoreError> {
        let read = |mut row: Columns| decode_standing_or_skip(&row.blob()?, &row.blob()?);
        self.scan(&[standing_limits::ALL], &mut |_, page| {
            page.into_iter().filter_map(read).try_for_each(&mut *visit)
        })
    }

    fn restore_standings(&self, rows: &[(PublicKey, RenewalSettings)]) -> Result<(), StoreError> {
        rows.chunks(PAGE_ROWS).try_for_each(|page| {
            self.with_retry(async |session| standing_limits::put(session, page).await)
        })
    }

    fn record(&self, key: &Key) -> Result<Option<Vec<u8>>, StoreError> {
        let place = record_key(key);
        self.with_retry(async |session| {
            let [record] = session.prepare([RECORD]).await?;
            let row = session.within(session.client.query_opt(&record, &[&place])).await?;
            Ok(row.map(|row| row.get(0)))
        })
    }

    fn delete_records(&self, keys: &[Key]) -> Result<bool, StoreError> {
        for page in keys.chunks(PAGE_ROWS) {
            let places: Vec<Vec<u8>> = page.iter().map(record_key).collect();
            self.with_retry(async |session| {
                let [delete] = session.prepare([DELETE_RECORDS]).await?;
                session.within(session.client.execute(&delete, &[&places])).await
            })?;
        }
        Ok(true)
    }

    fn holds(&self, _key: &Key, _item: &[u8]) -> bool {
        false
    }

    fn cursor(&self, payee: &PublicKey) -> Result<Option<Cursor>, StoreError> {
        self.with_retry(async |session| cursors::read(session, payee).await)
    }

    fn standings(
        &self,
        of: Option<&[PublicKey]>,
    ) -> Result<Vec<(PublicKey, RenewalSettings)>, StoreError> {
        self.with_retry(async |session| standing_limits::read(session, of).await)
    }

    fn standings_after(
        &self,
        after: Option<&PublicKey>,
        only_requests: bool,
        limit: usize,
    ) -> Result<Vec<(PublicKey, RenewalSettings)>, StoreError> {
        self.with_retry(async |session| {
            standing_limits::read_after(session, after, only_requests, limit).await
        })
    }

    fn set_standing(
        &self,
        author: &PublicKey,
        from: Option<RenewalSettings>,
        to: RenewalSettings,
    ) -> Result<bool, StoreError> {
        self.with_retry(async |session| standing_limits::set(session, author, from, to).await)
    }

    fn move_cursors(&self, moved: &[(PublicKey, Cursor)]) -> Result<(), StoreError> {
        self.with_retry(async |session| cursors::put(session, moved).await)
    }

    fn event(&self, number: u64) -> Result<Option<Event>, StoreError> {
        let place = &self.connector.address;
        self.with_retry(async |session| event_index::event(session, number, place).await)
    }

    fn account(&self, customer: &CustomerId) -> Result<Option<AccountRow>, StoreError> {
        let customer = &customer.0[..];
        self.with_retry(async |session| {
            let [account] = session.prepare([READ_ACCOUNT]).await?;
            let row = session.within(session.client.query_opt(&account, &[&customer])).await?;
            Ok(row.map(|row| Ok(decode_account(customer, row.get(0))?.1)).transpose())
        })?
    }

    fn accounts(&self) -> Result<Vec<(CustomerId, AccountRow)>, StoreError> {
        self.with_retry(async |session| {
            let [accounts] = session.prepare([ACCOUNTS]).await?;
            let rows = session.within(session.client.query(&accounts, &[])).await?;
            Ok(rows.iter().map(|row| decode_account(row.get(0), row.get(1))).collect())
        })?
    }
}

/// Builds the primary key of a bank-signed record: its type tag, so that certificates sort first,
/// then the bank or device that it concerns.
fn record_key(key: &Key) -> Vec<u8> {
    let within = key.within();
    let (tag, rest) = within.split_at(1);
    [tag, &subject_bytes(&key.subject()), rest].concat()
}
