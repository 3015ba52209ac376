//! What all of the bank's business logic shares: the [`Service`], commands, authentication and the
//! single payment path.
//!
//! Each domain module declares its endpoints as commands ([`command`]) at the top of its file. The
//! logic is independent of the API that calls it.

#![allow(missing_docs)]
#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod access;
pub mod account_ref;
pub mod admission;
pub mod audit_log;
pub mod auth;
pub mod cache;
pub mod command;
pub mod current_customer;
pub mod domain_state;
pub mod effects;
pub mod error;
pub mod idempotency;
pub mod input;
pub mod jobs;
pub mod paging;
pub mod period;
pub mod posting;
pub mod rbac;
pub mod reach;
pub mod safety;
pub mod secrets;
pub mod signing;
pub mod state;
pub mod validate;
pub mod webhook_client;

use admission::Admission;
use command::Command;
use current_customer::CurrentCustomer;
use data_encoding::HEXLOWER;
use error::Problem;
use futures::future::BoxFuture;
use hundi_gateway_runtime::bank::handle::BankHandle;
use hundi_gateway_runtime::config::android::Android;
use hundi_gateway_runtime::telemetry::health::Monitor;
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::db::vouchers::Sheet;
use hundi_gateway_storage::journal::{JournalStore, StoreError};
use hundi_gateway_types::base::clock::Clock;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_journal::input::Keys;
use hundi_ledger::id::{AuthorId, BankNumber, NetworkId, SealingKey};
use hundi_ledger::money::Amount;
use hundi_ledger::record::network::Network;
use hundi_node_runtime::daemon::Daemon;
use hundi_service::pasted;
use safety::projection;
use state::ServiceState;
use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::str::FromStr;
use std::sync::Arc;
use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::{Mutex, oneshot};
use tokio::task::{block_in_place, spawn_blocking};
use tokio_util::task::AbortOnDropHandle;

/// Dependencies and state shared by all request handlers.
#[derive(Debug)]
pub struct Service {
    pub bank: BankHandle,
    pub clock: Clock,
    pub daemon: Daemon,
    pub journal: Arc<dyn JournalStore>,
    pub network: NetworkId,
    /// The definition of `network`, from its genesis file.
    pub genesis: Network,
    pub number: BankNumber,
    pub sealing: SealingKey,
    /// Whether idle phones get longer halves.
    pub extends_idle: bool,
    /// The bank's private keys, used here to decrypt payee details that are encrypted for this
    /// bank.
    pub keys: Arc<Keys>,
    pub monitor: Arc<Monitor>,
    pub admission: Admission,
    pub db: Arc<dyn Database>,
    /// The URL at which customers open the web wallet and portal, if the gateway serves them.
    pub public_url: Option<String>,
    pub android: Android,
    pub outbound: crate::webhook_client::Outbound,
    pub rails: hundi_gateway_runtime::config::rails::Rails,

    pub state: ServiceState,
    pub projection: projection::Projection,
    pub cache: cache::CustomerCache,
    pub domains: domain_state::DomainStates,
    pub wiring: Wiring,
    pub flush: hundi_gateway_runtime::recovery::operations_file::flush::Flush,
    pub deployment: Arc<hundi_gateway_runtime::config::deployment::Deployment>,
    /// Ensures that only one backup runs at a time.
    pub backups: Mutex<()>,
}

/// The calls from lower domains to higher ones, which the top crate supplies.
pub struct Wiring {
    /// The commands of the admin API.
    pub admin: &'static [Command],
    /// The commands of the customer API.
    pub customer: &'static [Command<CurrentCustomer>],
    /// Revokes the payment tokens that a voucher sheet backs, before the sheet is cancelled.
    pub revoke_tokens: SheetHook,
    /// Runs an admin command within an API key's limits, and audit-logs it if there is a reason.
    pub run_admin: AdminRunner,
}

pub type AdminRunner = fn(
    &'static Command,
    command::Call,
    Vec<u8>,
    Option<String>,
) -> BoxFuture<'static, Result<Vec<u8>, Problem>>;

pub type SheetHook = for<'a> fn(&'a Service, &'a Sheet) -> BoxFuture<'a, Result<(), Problem>>;

impl std::fmt::Debug for Wiring {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Wiring").finish_non_exhaustive()
    }
}

impl Service {
    /// Runs a query against the journal (the ledger's event log) on the blocking thread pool.
    pub async fn with_journal<T: Send + 'static>(
        &self,
        ask: impl FnOnce(&dyn JournalStore) -> Result<T, StoreError> + Send + 'static,
    ) -> Result<T, Problem> {
        let journal = Arc::clone(&self.journal);
        Ok(blocking(move || ask(&*journal)).await??)
    }

    /// Runs a customer database operation on the blocking thread pool.
    pub fn with_db<T: Send + 'static>(
        &self,
        query: impl FnOnce(&dyn Database) -> Result<T, StoreError> + Send + 'static,
    ) -> impl Future<Output = Result<T, Problem>> {
        let db = Arc::clone(&self.db);
        run_blocking(Box::new(move || Ok(Box::new(query(&*db)?))))
    }

    /// Like [`Self::with_db`], for a report that only reads, with queries for each of its rows.
    pub fn with_db_view<T: Send + 'static>(
        &self,
        query: impl FnOnce(&dyn Database) -> Result<T, StoreError> + Send + 'static,
    ) -> impl Future<Output = Result<T, Problem>> {
        self.with_db(move |db| query(db.read_view()?.as_deref().unwrap_or(db)))
    }

    /// Like [`Self::with_db`], and passes the time at which the query runs.
    pub fn with_db_at<T: Send + 'static>(
        &self,
        query: impl FnOnce(&dyn Database, u64) -> Result<T, StoreError> + Send + 'static,
    ) -> impl Future<Output = Result<T, Problem>> {
        let clock = self.clock.clone();
        self.with_db(move |db| query(db, clock.now()))
    }

    /// Runs a background job's batch on one thread, together with its blocking work. A renewal has a
    /// dozen short queries, and waking a thread for each costs more than the query. A remote
    /// database's queries stay on the pool, where their waits overlap.
    pub async fn run_batch<T>(&self, batch: impl Future<Output = T>) -> T {
        let has_workers = Handle::current().runtime_flavor() == RuntimeFlavor::MultiThread;
        if self.journal.is_shared() || !has_workers {
            return batch.await;
        }
        block_in_place(|| futures_executor::block_on(IN_BATCH.scope((), batch)))
    }
}

tokio::task_local! {
    /// Set within [`Service::run_batch`], whose thread may block.
    static IN_BATCH: ();
}

/// Runs `work` on the blocking thread pool.
///
/// Dropping the future cancels work that has not started, so clients that keep disconnecting cannot
/// build up a backlog.
pub fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> impl Future<Output = Result<T, Problem>> {
    run_blocking(Box::new(move || Ok(Box::new(work()))))
}

/// Type-erased blocking work. Hundreds of call sites share one copy of Tokio's task code, and one
/// future for each result type.
type BlockingWork = Box<dyn FnOnce() -> Result<Box<dyn Any + Send>, StoreError> + Send>;

async fn run_blocking<T: 'static>(work: BlockingWork) -> Result<T, Problem> {
    async fn run(work: BlockingWork) -> Result<Box<dyn Any + Send>, Problem> {
        if IN_BATCH.try_with(|()| ()).is_ok() {
            let done = catch_unwind(AssertUnwindSafe(work));
            return Ok(done.map_err(|_| Problem::internal("a task panicked"))??);
        }
        Ok(AbortOnDropHandle::new(spawn_blocking(work)).await.map_err(Problem::internal)??)
    }
    match run(work).await?.downcast() {
        Ok(result) => Ok(*result),
        Err(_) => Err(Problem::internal("unexpected task result type")),
    }
}

/// Runs `work` on a dedicated thread, so that a slow remote server cannot exhaust a shared pool. The
/// callback passed to `work` returns false once the caller has cancelled.
pub async fn run_on_thread<T: Send + 'static>(
    work: impl FnOnce(&dyn Fn() -> bool) -> T + Send + 'static,
) -> Result<T, Problem> {
    let (sender, receiver) = oneshot::channel();
    let work = move || {
        let done = work(&|| !sender.is_closed());
        drop(sender.send(done));
    };
    std::thread::Builder::new()
        .name("outbound".to_owned())
        .spawn(work)
        .map_err(Problem::unavailable)?;
    receiver.await.map_err(Problem::internal)
}

/// Parses an ID from a request's path or body. `what` names the kind of ID in the error.
pub fn parse<T: FromStr>(text: &str, what: &str) -> Result<T, Problem>
where
    T::Err: std::fmt::Display,
{
    let wrong =
        |error| Problem::input(format!("{} is not a valid {what}: {error}", pasted::quoted(text)));
    pasted::parse(text).map_err(wrong)
}

/// Parses a device ID (`AuthorId`) and checks that the device belongs to this gateway's bank.
pub fn parse_author(shared: &Service, text: &str) -> Result<AuthorId, Problem> {
    let author: AuthorId = parse(text, "author (BANK-KEY, as `hundi id` prints it)")?;
    if author.bank == shared.number {
        return Ok(author);
    }
    let (theirs, ours) = (author.bank, shared.number);
    Err(Problem::input(format!("{text} is an author of bank {theirs}, but this is bank {ours}")))
}

pub fn amount(minor: u64) -> Result<Amount, Problem> {
    Ok(Amount::new(minor)?)
}

/// Parses the client's idempotency reference, or generates a random one if none was given.
pub fn reference(given: Option<String>) -> Result<[u8; 16], Problem> {
    match given {
        Some(text) => Ok(parse::<PaymentId>(&text, "reference")?.0),
        None => random(),
    }
}

pub fn random() -> Result<[u8; 16], Problem> {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).map_err(|error| {
        let detail = format!("the system's random number generator failed: {error}");
        Problem::internal(detail)
    })?;
    Ok(bytes)
}

/// Generates a random 256-bit secret, hex-encoded.
pub fn secret() -> Result<String, Problem> {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).map_err(Problem::conflict)?;
    Ok(HEXLOWER.encode(&bytes))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::future::ready;
    use std::sync::mpsc;
    use tokio::runtime::Builder;

    #[test]
    fn blocking_work_of_a_batch_runs_on_its_thread_and_cannot_end_it() {
        futures_executor::block_on(IN_BATCH.scope((), async {
            let thread = || std::thread::current().id();
            assert_eq!(blocking(thread).await.unwrap(), thread());
            assert!(blocking::<()>(|| panic!("a bug")).await.is_err());
        }));
    }

    #[test]
    fn dropping_future_cancels_queued_blocking_work() {
        // With a single blocking thread, the second task queues behind the first.
        let runtime = Builder::new_current_thread().max_blocking_threads(1).build().unwrap();
        let (done, wait) = mpsc::channel::<()>();
        let (begin, begun) = mpsc::channel();
        runtime.block_on(async {
            let first = spawn_blocking(move || wait.recv());
            tokio::select! {
                biased;
                _ = blocking(move || begin.send(())) => panic!("the thread is busy"),
                () = ready(()) => {}
            }
            drop(done);
            assert!(first.await.unwrap().is_err());
            blocking(|| ()).await.unwrap();
        });
        assert!(begun.recv().is_err());
    }
}
