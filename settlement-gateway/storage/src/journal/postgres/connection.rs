//! PostgreSQL connections: failover, timeouts, prepared statements, and the classification of
//! errors as transient or permanent.

use super::address::Address;
use super::tls;
use crate::journal::StoreError;
use crate::journal::format::SUPPORTED;
use std::collections::BTreeMap;
use std::error::Error as _;
use std::future::{Future, poll_fn};
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;
use thiserror::Error;
use tokio::time::timeout;
use tokio_postgres::error::SqlState;
use tokio_postgres::tls::MakeTlsConnect;
use tokio_postgres::{AsyncMessage, Client, Config, NoTls, Socket, Statement};
use tokio_postgres_rustls::MakeRustlsConnect;

/// Transient SQLSTATE classes: connection exception, transaction rollback, insufficient resources,
/// operator intervention and system (I/O) error.
const TRANSIENT_CLASSES: [&str; 5] = ["08", "40", "53", "57", "58"];
/// Other transient SQLSTATEs: lock timeout, idle transaction timeout, a read-only standby during
/// failover, and the internal error that YugabyteDB reports for a timeout or lost node. Data
/// corruption has separate codes.
const TRANSIENT_STATES: [SqlState; 4] = [
    SqlState::LOCK_NOT_AVAILABLE,
    SqlState::IDLE_IN_TRANSACTION_SESSION_TIMEOUT,
    SqlState::READ_ONLY_SQL_TRANSACTION,
    SqlState::INTERNAL_ERROR,
];
/// SQLSTATE classes for exhausted resources and for cancelled or timed-out statements.
const BUSY: [&str; 2] = ["53", "57"];

/// An internal error of the PostgreSQL engine.
#[derive(Debug, Error)]
pub(super) enum PgError {
    /// The database returned an error, or the connection was lost.
    #[error("{}", describe_error(.0))]
    Sql(#[from] tokio_postgres::Error),
    #[error("timed out after {0:?}")]
    Timeout(Duration),
    /// A transaction is committed on the primary, but a failover may still lose it.
    #[error("the wait for the synchronous standby was cancelled")]
    Unreplicated,
    /// A local I/O error, such as an unreadable password or CA file.
    #[error(transparent)]
    File(#[from] io::Error),
    /// A journal-level error, such as a corrupt event or an incompatible schema.
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Formats a driver error with its cause, and adds a hint if the server lacks TLS.
fn describe_error(error: &tokio_postgres::Error) -> String {
    // Omit the server's DETAIL line: it quotes rows and keys, which may hold personal data.
    if let Some(cause) = error.as_db_error() {
        let hint = cause.hint().map(|hint| format!("\nHINT: {hint}")).unwrap_or_default();
        return format!("{error}: {}: {}{hint}", cause.severity(), cause.message());
    }
    let cause = error.source().map(|cause| format!(": {cause}")).unwrap_or_default();
    let way = if cause.contains("does not support TLS") {
        "; on a trusted network, add `sslmode=disable` to the database URL"
    } else {
        ""
    };
    format!("{error}{cause}{way}")
}

impl PgError {
    /// Whether the error is transient, so that a retry may succeed.
    pub(super) fn is_transient(&self) -> bool {
        match self {
            PgError::Timeout(_) | PgError::Unreplicated => true,
            // An error without a SQLSTATE comes from the connection, not from the server.
            PgError::Sql(error) => error.code().is_none_or(|state| {
                let class = state.code().get(..2).unwrap_or_default();
                TRANSIENT_CLASSES.contains(&class) || TRANSIENT_STATES.contains(state)
            }),
            PgError::File(_) => false,
            PgError::Store(error) => error.is_passing(),
        }
    }

    /// Whether the server rejected a statement and the connection is still usable.
    fn is_refusal(&self) -> bool {
        matches!(self, PgError::Sql(error) if error.as_db_error().is_some() && !error.is_closed())
    }

    /// Whether the statement failed for lack of time or resources, rather than being unsupported.
    fn is_busy(&self) -> bool {
        let PgError::Sql(error) = self else { return false };
        let is = |class: &&str| error.code().is_some_and(|state| state.code().starts_with(class));
        BUSY.iter().any(is)
    }

    pub(super) fn into_store_error(self, address: &Address) -> StoreError {
        let (place, transient) = (address.to_string(), self.is_transient());
        let state = match &self {
            PgError::Sql(error) => error.code().cloned(),
            _ => None,
        };
        match self {
            PgError::Store(error) => error,
            error if transient => StoreError::Away { place, error: error.to_string() },
            _ if state == Some(SqlState::UNDEFINED_TABLE) => StoreError::NoTables { place },
            error if state == Some(SqlState::UNIQUE_VIOLATION) => {
                StoreError::Contradicted { place, error: error.to_string() }
            }
            error => StoreError::Refused { place, error: error.to_string() },
        }
    }
}

/// A factory for database connections, with failover between hosts.
#[derive(Clone)]
pub(super) struct Connector {
    pub(super) address: Address,
    /// The timeout for connecting and for each statement.
    pub(super) timeout: Duration,
    tls: Option<MakeRustlsConnect>,
    /// The index of the host that responded last. The next connection tries it first.
    last_host: Arc<AtomicUsize>,
}

impl Connector {
    /// Prepares TLS for `address` if it is enabled, without connecting.
    ///
    /// Fails if the CA certificates cannot be loaded.
    pub(super) fn new(address: &Address, timeout: Duration) -> Result<Self, PgError> {
        let tls = address.roots().map(tls::connector).transpose()?;
        Ok(Self { address: address.clone(), timeout, tls, last_host: Arc::default() })
    }

    /// Connects to the first available host. Server-side timeouts abort any transaction that this
    /// gateway abandons.
    pub(super) async fn connect(&self) -> Result<Session, PgError> {
        let servers = self.address.servers(|name| std::env::var_os(name))?;
        // Divide the timeout among the hosts, so that trying them all takes no longer than one
        // timeout.
        let time_limit = self.timeout / u32::try_from(servers.len()).unwrap_or(1).max(1);
        let (count, first) = (servers.len(), self.last_host.load(Ordering::Relaxed));
        let mut last = PgError::Timeout(time_limit);
        for at in (first..first + count).map(|at| at % count) {
            match self.connect_to(servers[at].clone(), time_limit).await {
                Err(pg_error) if pg_error.is_transient() => last = pg_error,
                done => {
                    self.last_host.store(at, Ordering::Relaxed);
                    return done;
                }
            }
        }
        Err(last)
    }

    async fn connect_to(
        &self,
        mut config: Config,
        time_limit: Duration,
    ) -> Result<Session, PgError> {
        let ms = self.timeout.as_millis();
        // Options from the URL come last and override these defaults.
        let named = config.get_options().unwrap_or_default();
        let options = format!(
            "-c statement_timeout={ms}ms -c lock_timeout={ms}ms \
             -c idle_in_transaction_session_timeout={ms}ms {named}"
        );
        config.options(options.trim_end());
        if config.get_application_name().is_none_or(|name| name == "hundi-gateway") {
            config.application_name(format!("hundi-gateway format={SUPPORTED}"));
        }
        config.keepalives_idle(self.timeout).keepalives_interval(self.timeout / 4);
        config.keepalives_retries(4).tcp_user_timeout(self.timeout);
        let connecting = async {
            match &self.tls {
                Some(tls) => open(&config, tls.clone()).await,
                None => open(&config, NoTls).await,
            }
        };
        let (client, is_unreplicated) = within(time_limit, connecting).await?;
        let mut session = Session {
            client,
            statements: BTreeMap::new(),
            timeout: self.timeout,
            advisory_locks: false,
            has_standby: false,
            is_unreplicated,
        };
        // Make PostgreSQL drop the connection, and so release its locks, if this gateway stops
        // acknowledging data.
        session.try_execute(&format!("SET tcp_user_timeout = '{ms}ms'")).await?;
        // Force index scans. Otherwise a sequential scan planned while a table was small could stay
        // cached after the table has grown.
        session.try_execute("SET enable_seqscan = off").await?;
        session.advisory_locks = session.try_execute(ADVISORY_LOCK_PROBE).await?;
        let standbys = session.within(session.client.query_typed(STANDBY_PROBE, &[])).await?;
        session.has_standby = !standbys.is_empty();
        Ok(session)
    }
}

/// Probes whether the database supports advisory locks.
const ADVISORY_LOCK_PROBE: &str = "SELECT pg_try_advisory_xact_lock(0)";
/// Queues writers fairly on an advisory lock before they take the row lock that guards appends. Row
/// locks are not fair, so a gateway could otherwise starve under load.
const ADVISORY_LOCK: &str = "SELECT pg_advisory_xact_lock(1751477348)";
/// Returns a row if commits wait for a synchronous standby.
const STANDBY_PROBE: &str = "SELECT 1 FROM pg_catalog.pg_settings \
     WHERE name = 'synchronous_standby_names' AND setting <> ''";
/// Releases the write lock, then commits an empty log message. That commit returns once the
/// synchronous standby has every earlier one.
const REPLICATION_BARRIER: &str = "ROLLBACK; SELECT pg_logical_emit_message(true, 'hundi', '')";
/// Begins a transaction in which each statement sees all earlier commits.
pub(super) const BEGIN: &str = "BEGIN ISOLATION LEVEL READ COMMITTED";

/// Connects. The returned flag is set when the server stops waiting for its synchronous standby,
/// which it reports only as a warning before a successful COMMIT.
async fn open<T>(
    config: &Config,
    tls: T,
) -> Result<(Client, Arc<AtomicBool>), tokio_postgres::Error>
where
    T: MakeTlsConnect<Socket>,
    T::Stream: Send + 'static,
{
    let (client, mut connection) = config.connect(tls).await?;
    let is_unreplicated = Arc::new(AtomicBool::new(false));
    let flag = Arc::clone(&is_unreplicated);
    tokio::spawn(async move {
        // An error can be ignored: the client's next query reports a lost connection.
        while let Some(Ok(message)) = poll_fn(|context| connection.poll_message(context)).await {
            if let AsyncMessage::Notice(notice) = message
                && notice.routine() == Some("SyncRepWaitForLSN")
            {
                flag.store(true, Ordering::Release);
            }
        }
    });
    Ok((client, is_unreplicated))
}

async fn within<T>(
    time_limit: Duration,
    work: impl Future<Output = Result<T, tokio_postgres::Error>>,
) -> Result<T, PgError> {
    match timeout(time_limit, work).await {
        Ok(done) => Ok(done?),
        Err(_) => Err(PgError::Timeout(time_limit)),
    }
}

/// A connection with its prepared statement cache.
pub(super) struct Session {
    pub(super) client: Client,
    statements: BTreeMap<&'static str, Statement>,
    timeout: Duration,
    /// Whether the database supports advisory locks.
    advisory_locks: bool,
    /// Whether the database required a synchronous standby when this connection was opened.
    has_standby: bool,
    /// Flag set by [`open`] when the server reports that a commit did not reach the synchronous
    /// standby.
    is_unreplicated: Arc<AtomicBool>,
}

impl Session {
    /// Executes a statement and returns whether the server accepted it. Used to probe for tables,
    /// and for features that PostgreSQL-compatible databases may lack.
    pub(super) async fn try_execute(&self, statement: &str) -> Result<bool, PgError> {
        match self.within(self.client.batch_execute(statement)).await {
            Ok(()) => Ok(true),
            Err(error) if error.is_refusal() && !error.is_busy() => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// Begins a transaction and waits for the writers' advisory lock, where supported.
    pub(super) async fn begin(&self) -> Result<(), tokio_postgres::Error> {
        let lock_request = async {
            if self.advisory_locks {
                self.client.batch_execute(ADVISORY_LOCK).await
            } else {
                Ok(())
            }
        };
        let (begun, locked) = tokio::join!(biased; self.client.batch_execute(BEGIN), lock_request);
        begun.and(locked)
    }

    /// Sets the timeout for all later statements on this connection.
    pub(super) async fn set_timeout(&mut self, timeout: Duration) -> Result<(), PgError> {
        let set = format!("SET statement_timeout = '{}ms'", timeout.as_millis());
        self.within(self.client.batch_execute(&set)).await?;
        self.timeout = timeout;
        Ok(())
    }

    /// Prepares statements, reusing those already cached on this connection.
    pub(super) async fn prepare<const N: usize>(
        &mut self,
        texts: [&'static str; N],
    ) -> Result<[Statement; N], PgError> {
        for text in texts {
            if !self.statements.contains_key(text) {
                let statement = self.within(self.client.prepare(text)).await?;
                self.statements.insert(text, statement);
            }
        }
        Ok(texts.map(|text| self.statements[text].clone()))
    }

    /// Awaits `work` with a client-side timeout of 1.5 times the server's statement timeout.
    pub(super) async fn within<T>(
        &self,
        work: impl Future<Output = Result<T, tokio_postgres::Error>>,
    ) -> Result<T, PgError> {
        let done = within(self.timeout + self.timeout / 2, work).await?;
        if self.is_unreplicated.swap(false, Ordering::Acquire) {
            return Err(PgError::Unreplicated);
        }
        Ok(done)
    }

    /// Whether commits wait for a synchronous standby.
    pub(super) fn has_standby(&self) -> bool {
        self.has_standby
    }

    /// Rolls back the open transaction, and waits until no failover can lose what it has read. A
    /// commit becomes visible before the standby has it if its wait is cancelled, its backend is
    /// terminated or the server restarts.
    pub(super) async fn confirm_reads(&self) -> Result<(), PgError> {
        let end = if self.has_standby { REPLICATION_BARRIER } else { "ROLLBACK" };
        self.within(self.client.batch_execute(end)).await
    }

    /// Rolls back the open transaction. Returns `None` if the connection is no longer usable.
    pub(super) async fn roll_back(self) -> Option<Self> {
        let done = self.within(self.client.batch_execute("ROLLBACK")).await;
        done.ok().map(|()| self)
    }

    /// Rolls back after an error and returns the connection if it is still usable.
    pub(super) async fn recover(self, pg_error: &PgError) -> Option<Self> {
        if pg_error.is_refusal() { self.roll_back().await } else { None }
    }
}
