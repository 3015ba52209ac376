//! Startup and graceful shutdown. Opens storage, replays the journal, and starts the peer-to-peer
//! (mesh) node, the bank thread that owns the books, and the HTTP listeners. Stops them in an
//! order that loses no accepted work.

mod errors;
mod listeners;
mod preflight;
mod storage;
#[cfg(test)]
mod tests;

pub use errors::{BuildError, RunError};
pub use preflight::preflight;

use crate::http::admin::router;
use crate::http::compat;
use crate::http::public::{self, PublicListener};
use crate::jobs::{self, operations_file, replication};
use futures::future::{BoxFuture, OptionFuture};
use hundi_gateway_external::external;
use hundi_gateway_external::interbank;
use hundi_gateway_external::interbank::Interbank;
use hundi_gateway_operations::events::feed;
use hundi_gateway_operations::migrate;
use hundi_gateway_operations::system::sandbox::SandboxState;
use hundi_gateway_operations::system::{offsite, resume};
use hundi_gateway_runtime::bank::handle::{AskBankError, BankHandle};
use hundi_gateway_runtime::bank::high_water::HighWater;
use hundi_gateway_runtime::bank::mesh::Intake;
use hundi_gateway_runtime::bank::payee_notices::NoticeSignals;
use hundi_gateway_runtime::bank::publisher::{DueComparisons, Progress, Publisher};
use hundi_gateway_runtime::bank::task::{self, BankTaskError};
use hundi_gateway_runtime::config::Config;
use hundi_gateway_runtime::config::compat::CompatApi;
use hundi_gateway_runtime::config::deployment::Deployment;
use hundi_gateway_runtime::keys;
use hundi_gateway_runtime::keys::certificates::withdraw;
use hundi_gateway_runtime::recovery::files::BankFiles;
use hundi_gateway_runtime::recovery::new_books;
use hundi_gateway_runtime::recovery::operations_file::{OperationsFileState, flush, records};
use hundi_gateway_runtime::telemetry::health::{Monitor, Phase, Queue};
use hundi_gateway_runtime::telemetry::write_probe;
use hundi_gateway_service::Service;
use hundi_gateway_service::admission::Admission;
use hundi_gateway_service::cache::CustomerCache;
use hundi_gateway_service::safety::projection;
use hundi_gateway_service::state::ServiceState;
use hundi_gateway_service::webhook_client::Outbound;
use hundi_gateway_storage::db::if_migrated;
use hundi_gateway_storage::journal::{JournalLocation, restore_detection};
use hundi_gateway_storage::paths::journal_dir;
use hundi_gateway_types::base::bounds::{FREE_BYTES_MIN, MESH_RESIDENT_AUTHORS, PUBLISH_QUEUE_MAX};
use hundi_gateway_types::base::clock::Clock;
use hundi_journal::bank::HandleError;
use hundi_journal::input::Input;
use hundi_journal::operation::InstallError;
use hundi_node::daemon::{self, Listener, StoreFailed};
use hundi_node::engine::{self, Control};
use hundi_node::home::Home;
use hundi_node::serve::serve;
use listeners::{bind_compat, bind_public, serve_monitoring};
use std::future::{Future, pending};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use storage::{
    Copies, OpenedStorage, RestoreState, find_start, open_journal, open_with_node, resolve_limits,
};
use tokio::net::TcpListener;
use tokio::sync::{Mutex, Notify, mpsc, watch};
use tokio::task::{JoinError, JoinHandle, JoinSet};
use tokio_util::sync::CancellationToken;

/// Divisor of the shutdown timeout that gives the time allowed for in-flight HTTP requests.
const REQUEST_DRAIN_DIVISOR: u32 = 2;
/// Divisor of the shutdown timeout that gives the time allowed for each short shutdown step, such
/// as closing connections or publishing signed records.
const SHUTDOWN_STEP_DIVISOR: u32 = 8;

/// An initialised gateway with bound listeners, ready to run.
#[derive(Debug)]
pub struct Application {
    home: Home,
    address: SocketAddr,
    token: String,
    http: TcpListener,
    public_listener: Option<(TcpListener, Arc<PublicListener>)>,
    compat_listeners: Vec<(CompatApi, SocketAddr, TcpListener)>,
    shared: Arc<Service>,
    intake: (Intake, Listener),
    tasks: CoreTasks,
    tick: Duration,
    drain: Duration,
    /// Serves health checks and metrics until dropped, so it is dropped last in shutdown.
    monitoring: JoinSet<std::io::Result<()>>,
    operations: Option<OperationsFileState>,
    high_water: Option<Arc<HighWater>>,
    /// The listed mesh peers' addresses and host names.
    peers: (Vec<SocketAddr>, Vec<String>),
}

/// Long-running tasks that shutdown waits for, in dependency order.
#[derive(Debug)]
struct CoreTasks {
    bank: JoinHandle<Result<(), BankTaskError>>,
    publisher: JoinHandle<()>,
    node: JoinHandle<Result<(), StoreFailed>>,
}

/// Initialises a gateway. Its APIs serve no requests until [`Application::run`].
///
/// # Errors
/// See [`BuildError`].
pub async fn build(config: Config) -> Result<Application, BuildError> {
    build_with_clock(config, Clock::system()).await
}

/// Like [`build`], but uses the given clock.
///
/// # Errors
/// See [`BuildError`].
pub async fn build_with_clock(config: Config, clock: Clock) -> Result<Application, BuildError> {
    // An `async fn` is compiled in every crate that awaits it, unless a plain `fn` boxes it.
    fn boxed(config: Config, clock: Clock) -> BoxFuture<'static, Result<Application, BuildError>> {
        Box::pin(initialise(config, clock))
    }
    boxed(config, clock).await
}

async fn initialise(config: Config, clock: Clock) -> Result<Application, BuildError> {
    let deployment = Arc::new(Deployment::new(&config));
    let (clock, blocker) = (clock.guarded(), preflight::blocker(&config));
    let Config {
        home, access, store, listen, api, monitoring, mdns, reach, peers, bluetooth, ..
    } = config;
    let (people, back_office, mut rails) = (config.public, config.back_office, config.rails);
    let is_throttled = !(config.unthrottled && back_office.is_sandbox);
    let (tick, rescan, drain) = (config.tick, config.rescan, config.drain);
    let own_journal = (store == JournalLocation::Directory).then(|| journal_dir(&home));
    let mirror = config.mirror.filter(|_| own_journal.is_some());
    let (operations_file, node_store) = (config.operations_file.clone(), home.store());
    let places =
        write_probe::local_stores(own_journal, node_store, operations_file.clone(), mirror.clone());
    let network = home.network()?;
    let loaded = keys::load_with(&home, &access)?;
    let number = loaded.number;
    blocker?;
    preflight::remove_leftovers(&home);
    // Acquire ports and locks first, so that a conflict with another process aborts startup before
    // any payment is processed.
    let http = TcpListener::bind(api).await;
    let http = http.map_err(|error| BuildError::Api { address: api, error })?;
    let address = http.local_addr().map_err(|error| BuildError::Api { address: api, error })?;
    let people = match people {
        None => None,
        Some(people) => Some(bind_public(people).await?),
    };
    let earlier = bind_compat(config.compat).await?;
    let monitor = Arc::new(Monitor::new(clock.clone()));
    let monitoring = serve_monitoring(monitoring, &monitor).await?;
    let copies = Copies { mirror: mirror.clone(), operations_file };
    let node = daemon::Config {
        network: network.clone(),
        store: home.store(),
        keys: None,
        listen,
        mdns,
        reach: reach.map(|list| list.into_iter().collect()),
        bluetooth,
        engine: engine::Config {
            intake: true,
            crowd: public::extra_phone_capacity(),
            resident_authors: MESH_RESIDENT_AUTHORS,
            ..engine::Config::default()
        },
        free_bytes_min: FREE_BYTES_MIN,
    };
    // Open the journal and the mesh node's store concurrently: each takes seconds for a large bank.
    let opening = open_journal(store, &home, &network, number, copies, clock.clone());
    let has_members = rails.members.iter().any(|it| it.bank != number);
    let archives = config.archive_nodes.or(has_members.then(Vec::new));
    let mut controls = vec![Control::Filter { bank: number }, Control::KeepOutbox];
    controls.extend(archives.map(|authors| Control::Archives { authors }));
    let (opened, (daemon, listener, node)) = open_with_node(opening, node, controls).await?;
    // Reject a stale certificates file: the bank would sign with superseded keys.
    if !keys::certificates::includes(
        &network.id(),
        &loaded.certificates,
        opened.bank.0.certificates(),
    ) {
        daemon.stop().await;
        return Err(BuildError::OlderCertificates);
    }
    let limits = match resolve_limits(config.limits, Arc::clone(&opened.db)).await {
        Ok(limits) => limits,
        Err(error) => {
            daemon.stop().await;
            return Err(error);
        }
    };
    let cursor = daemon.ask(|engine, _| engine.bank_cursor().map(Vec::from)).await;
    let (opened, start) = find_start(opened, cursor.unwrap_or_default()).await?;
    let OpenedStorage {
        journal,
        db: register,
        bank: mut loaded_bank,
        restore: copied,
        operations,
        high_water,
    } = opened;
    if let Err(error) = daemon.transport().set_peers(peers.iter().copied().collect()).await {
        tracing::error!(%error, "cannot set the configured mesh peers");
    }
    let (publish, inbox) = mpsc::channel(PUBLISH_QUEUE_MAX);
    let notices = Arc::new(NoticeSignals::default());
    let comparisons_due = DueComparisons::at(&start);
    let publisher = Publisher {
        daemon: daemon.clone(),
        journal: Arc::clone(&journal),
        bank: (network.id(), number),
        inbox,
        notices: Arc::clone(&notices),
        comparisons_due: comparisons_due.clone(),
        progress: Progress::default(),
    };
    let publisher = tokio::spawn(publisher.run(start));
    let keys = Arc::new(loaded.keys);
    let sealing = keys.sealing.first().map(|secret| secret.public());
    let publishing = Queue::from_channel("publish", &publish);
    loaded_bank.0.set_penalty(config.penalty);
    loaded_bank.0.set_late_seconds(config.late_seconds);
    let (bank, bank_task) = task::start_monitored(
        loaded_bank,
        Arc::clone(&keys),
        Arc::clone(&journal),
        // A send error means that the publisher task has stopped. The next start publishes these
        // records from the journal.
        Arc::new(move |publication| drop(publish.blocking_send(publication))),
        Arc::clone(&monitor),
        high_water.clone(),
    );
    let intake = Intake {
        daemon: daemon.clone(),
        bank: bank.clone(),
        journal: Arc::clone(&journal),
        cards: hundi_gateway_runtime::bank::cards::CardIssuer::new(
            &bank, &journal, &register, &keys,
        ),
        network: network.id(),
        number,
        rescan,
        monitor: Arc::clone(&monitor),
        notices,
        is_only_bank: network.definition().banks.len() == 1,
        comparisons_due,
    };
    // Read the copies of the bank's signed records kept on a second disk. `prepare` submits them to
    // the ledger: if the journal lacks one, the journal is out of date.
    let signed = match config.operations_file {
        Some(path) => {
            let journal = Arc::clone(&journal);
            tokio::task::spawn_blocking(move || records::read_unless_known(&path, &*journal))
                .await?
        }
        None => Ok(Vec::new()),
    };
    let signed = signed.unwrap_or_default();
    let prepared = prepare(&bank, loaded.certificates.clone(), copied, (&intake, signed)).await;
    if let Err(BuildError::LateCertificate(InstallError::Bound { number, .. })) = &prepared {
        withdraw(&home, *number)?;
    }
    prepared?;
    let token = home.announce_api(address)?;
    let sealing = sealing.ok_or(BuildError::NotABank(number))?;
    let access = Admission::new(&token);
    [bank.queue(), publishing, access.queue()].into_iter().for_each(|it| monitor.watch_queue(it));
    let name = network.bank(number).map(|bank| bank.name.to_string()).unwrap_or_default();
    let people_url = people.as_ref().map(|(_, url, _)| url.clone());
    // All shards can share one rails file.
    rails.members.retain(|it| it.bank != number);
    let mut service = Service {
        cache: CustomerCache::new(journal.is_shared(), is_throttled, &clock),
        clock,
        bank,
        daemon,
        journal,
        network: network.id(),
        number,
        sealing,
        keys,
        monitor,
        admission: access,
        db: register,
        public_url: people_url,
        extends_idle: config.extend_idle_limits,
        android: config.android,
        outbound: Outbound::new(&config.webhooks),
        genesis: network.clone(),
        rails,
        state: ServiceState::new(back_office, limits, name, address, is_throttled),
        deployment,
        projection: projection::Projection::default(),
        backups: Mutex::default(),
        domains: Default::default(),
        wiring: crate::routes::wiring(),
        flush: flush::Flush::default(),
    };
    let member_rails = external::members::rails(service.domain(), &service.state.bank_name);
    service.rails.rails.extend(member_rails);
    external::rails::log_warnings(&service.rails);
    service.domain::<resume::StartupCertificates>().0.get_or_init(|| loaded.certificates);
    let shared = Arc::new(service);
    if operations.is_some() {
        shared.flush.set_written(0);
    }
    projection::start(&shared).await?;
    migrate::run(&shared).await.map_err(|problem| BuildError::Migrate(problem.to_dto().detail))?;
    // Enable the disk space checks only now: they reject writes when space is low, which would
    // block the few writes that startup needs.
    shared.monitor.writes.watch(places);
    let files = BankFiles::collect(&home, &config.settings_files, &shared.keys, mirror.as_deref());
    let (own, id) = (home.clone(), (network.id(), number));
    if let Err(problem) = shared.with_db(move |db| if_migrated(files.save(&own, id, db))).await {
        tracing::error!(
            ?problem,
            "cannot store the copies of the bank's files: restart the gateway"
        );
    }
    if let Err(problem) =
        interbank::link::load_certificates(&shared, &shared.domain::<Interbank>().peers).await
    {
        tracing::warn!(?problem, "cannot load the members' certificates; will retry");
    }
    let people = people.map(|(listener, url, page)| {
        (listener, Arc::new(PublicListener::new(Arc::clone(&shared), network.clone(), url, page)))
    });
    if shared.monitor.events() > 0 {
        new_books::mark_begun(&home)?;
    }
    if let Err(problem) = external::rates::open_accounts(&shared).await {
        tracing::warn!(?problem, "the exchange accounts are not open yet");
    }
    hundi_gateway_payments::risk::currency_limits::warn_of_unfit_defaults(&shared).await;
    if let Ok(Some(why)) = resume::halt_reason(&shared).await {
        tracing::error!("{why}");
    }
    tracing::info!(%address, network = %network.id(), bank = %number, "the gateway is ready");
    Ok(Application {
        home,
        address,
        token,
        http,
        shared,
        public_listener: people,
        compat_listeners: earlier,
        intake: (intake, listener),
        tasks: CoreTasks { bank: bank_task, publisher, node },
        tick,
        drain,
        monitoring,
        operations,
        high_water,
        peers: (peers, config.peer_names),
    })
}

/// Brings the ledger up to date at startup:
///
/// 1. Installs new certificates.
/// 2. Records a detected restore, which stops signing.
/// 3. Submits stored peer messages, which the last run may not have processed.
/// 4. Enables signing, processes expiries and signs the bank's periodic announcement (bulletin),
///    unless the journal proved stale.
async fn prepare(
    bank: &BankHandle,
    certificates: Vec<Vec<u8>>,
    copied: RestoreState,
    (intake, signed): (&Intake, Vec<Vec<u8>>),
) -> Result<(), BuildError> {
    for record in certificates {
        let installed = bank.handle_with_retry(Input::InstallCertificate { record }).await;
        check_startup_result(installed).map_err(|error| match error {
            HandleError::Install(late @ InstallError::Bound { .. }) => {
                BuildError::LateCertificate(late)
            }
            error => BuildError::Certificate(error),
        })?;
    }
    if let Some(since) = copied.since {
        if bank.handle_with_retry(Input::Restored { since }).await.is_err() {
            // The thread that owns the books has exited, and `run` reports why. Do not write the
            // journal's marker file, so that the next start again detects a restored backup.
            return Ok(());
        }
        copied.dir.as_deref().map_or(Ok(()), restore_detection::mark)?;
    }
    loop {
        let submitted = match intake.submit_items(signed.clone()).await {
            Ok(()) => intake.submit_backlog().await,
            away => away,
        };
        match submitted {
            Ok(()) => break,
            Err(AskBankError::Away) => {}
            Err(_) => return Ok(()),
        }
    }
    bank.begin_signing().await;
    for input in [Input::Tick, Input::Bulletin] {
        check_startup_result(bank.handle_with_retry(input).await)
            .map_err(BuildError::Certificate)?;
    }
    Ok(())
}

/// Returns only the errors that should abort startup. A halted ledger is not one, as it still
/// serves reads. Nor is an exited ledger thread, whose cause `run` reports.
fn check_startup_result<T>(answer: Result<T, AskBankError>) -> Result<(), HandleError> {
    match answer {
        Err(AskBankError::Refused(HandleError::Stopped)) => Ok(()),
        Err(AskBankError::Refused(error)) => Err(error),
        Ok(_) | Err(AskBankError::Away | AskBankError::Stopping) => Ok(()),
    }
}

impl Application {
    /// Returns the admin listener's address.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Returns the public listener's external URL, if that listener is enabled.
    pub fn public_url(&self) -> Option<&str> {
        self.shared.public_url.as_deref()
    }

    /// Returns each enabled emulation of a third-party API with its listen address.
    pub fn compat(&self) -> impl Iterator<Item = (CompatApi, SocketAddr)> {
        self.compat_listeners.iter().map(|(system, address, _)| (*system, *address))
    }

    /// Closes a sandbox until the returned token is cancelled: the public listener responds with
    /// 503, and emulated third-party APIs wait. Cancel it once the demo customers exist. Requests
    /// that create them must carry [`hundi_gateway_operations::dto::sandbox::SEEDING_HEADER`].
    pub fn opening(&self) -> CancellationToken {
        self.shared.domain::<SandboxState>().opening.get_or_init(CancellationToken::new).clone()
    }

    /// Returns the admin API's bearer token, which changes at every start.
    pub fn token(&self) -> &str {
        &self.token
    }

    /// Serves until `shutdown` completes or a core task fails, then drains accepted work and stops.
    ///
    /// # Errors
    /// See [`RunError`].
    pub async fn run(
        self,
        shutdown: impl Future<Output = ()> + Send + 'static,
    ) -> Result<(), RunError> {
        // Boxed for the same reason as in `build_with_clock`.
        fn boxed(
            app: Application,
            shutdown: BoxFuture<'static, ()>,
        ) -> BoxFuture<'static, Result<(), RunError>> {
            Box::pin(app.serve_until(shutdown))
        }
        boxed(self, Box::pin(shutdown)).await
    }

    async fn serve_until(self, shutdown: BoxFuture<'static, ()>) -> Result<(), RunError> {
        let Self { home, http, public_listener: people, shared, intake, tasks: mut parts, .. } =
            self;
        let Self { tick, drain, monitoring, operations, compat_listeners: earlier, .. } = self;
        let (stop, stopping) = watch::channel(false);
        let graceful = wait_for(stopping);
        let routes = router(Arc::clone(&shared));
        // Report readiness before serving: the address is already published, so a probe may be
        // waiting.
        shared.monitor.set_phase(Phase::Running);
        let mut server = tokio::spawn(serve(http, routes, graceful));
        let mut pages = JoinSet::new();
        let mut people = people.map(|(listener, people)| (listener, public::router(people)));
        for (index, (system, _, listener)) in earlier.into_iter().enumerate() {
            let routes = compat::router(system, &shared);
            if shared.state.config.is_sandbox
                && let (0, Some((_, own))) = (index, &mut people)
            {
                *own = compat::share_public_listener(own.clone(), routes.clone());
            }
            pages.spawn(serve(listener, routes, pending()));
        }
        if let Some((listener, routes)) = people {
            pages.spawn(serve(listener, routes, pending()));
        }
        hundi_gateway_operations::system::status::have_keys_changed(&shared);
        let mut all = jobs::all(&shared, tick);
        all.extend(jobs::peers::job(self.peers.0, self.peers.1));
        all.extend(self.high_water.clone().into_iter().flat_map(replication::jobs));
        all.push(public::purge_group_board());
        // A panic in any of these tasks stops the gateway.
        let mut tasks = JoinSet::from_iter(all.into_iter().map(|it| it.run(Arc::clone(&shared))));
        tasks.spawn(intake.0.run(intake.1));
        let stopped = Arc::new(Notify::new());
        let mut operations = operations.map(|file_state| {
            let (shared, stopped) = (Arc::clone(&shared), Arc::clone(&stopped));
            tokio::spawn(operations_file::run(shared, file_state, stopped))
        });
        let mut ended = ExitedTasks::default();
        let outcome = tokio::select! {
            () = shutdown => Ok(()),
            panic = first_panic(&mut tasks) => Err(panic.into()),
            Err(panic) = &mut parts.publisher => Err(panic.into()),
            Some(Err(panic)) = OptionFuture::from(operations.as_mut()) => Err(panic.into()),
            of = &mut parts.bank => {
                ended.bank = true;
                shared.monitor.store_failed();
                bank_result(of)
            }
            of = &mut parts.node => {
                ended.node = true;
                node_result(of).and(Err(RunError::NodeStopped))
            }
            of = &mut server => {
                ended.server = true;
                of.map_err(RunError::from).and_then(|served| served.map_err(RunError::Api))
            }
        };
        tracing::info!("stopping: draining in-flight work");
        shared.monitor.set_phase(Phase::Draining);
        shared.admission.in_flight.close();
        drop(tasks);
        feed::live::stop(&shared);
        let server = Server { task: server, stop };
        let drained = tokio::time::timeout(drain, shut_down(&shared, server, parts, ended, drain));
        let drained = drained.await.unwrap_or(Err(RunError::Unfinished(drain)));
        if let Some(mut last) = operations.filter(|it| !it.is_finished()) {
            stopped.notify_one();
            // Bound the wait for the last write to the recovery log, whose disk may hang. The next
            // start appends any operations that the log missed.
            if tokio::time::timeout(drain / SHUTDOWN_STEP_DIVISOR, &mut last).await.is_err() {
                last.abort();
            }
        }
        let copies = async {
            if let Some(high_water) = self.high_water {
                drop(replication::save(high_water).await);
            }
            offsite::flush(&shared).await;
        };
        _ = tokio::time::timeout(drain / SHUTDOWN_STEP_DIVISOR, copies).await;
        home.withdraw_api();
        drop((monitoring, pages));
        outcome.and(drained)
    }
}

/// Tasks that exited before shutdown began and must not be awaited again.
#[derive(Default)]
struct ExitedTasks {
    bank: bool,
    node: bool,
    server: bool,
}

/// The admin listener's task and its shutdown signal.
struct Server {
    task: JoinHandle<std::io::Result<()>>,
    stop: watch::Sender<bool>,
}

/// Drains HTTP requests, then queued ledger commands, then signed records not yet sent to peers.
/// The network steps have their own timeouts, so that a slow client cannot use up the time for
/// later steps.
async fn shut_down(
    shared: &Service,
    mut server: Server,
    parts: CoreTasks,
    ended: ExitedTasks,
    drain: Duration,
) -> Result<(), RunError> {
    let step_timeout = drain / SHUTDOWN_STEP_DIVISOR;
    if tokio::time::timeout(drain / REQUEST_DRAIN_DIVISOR, shared.admission.in_flight.wait())
        .await
        .is_err()
    {
        tracing::warn!(requests = shared.admission.in_flight.len(), "timed out draining requests");
    }
    server.stop.send_replace(true);
    if !ended.server && tokio::time::timeout(step_timeout, &mut server.task).await.is_err() {
        server.task.abort();
    }
    shared.bank.stop().await;
    let mut outcome = Ok(());
    if !ended.bank {
        outcome = bank_result(parts.bank.await);
    }
    if !parts.publisher.is_finished()
        && tokio::time::timeout(step_timeout, parts.publisher).await.is_err()
    {
        tracing::warn!("remaining records will be published at the next start");
    }
    shared.daemon.stop().await;
    if !ended.node {
        outcome = outcome.and(node_result(parts.node.await));
    }
    outcome
}

fn bank_result(ended: Result<Result<(), BankTaskError>, JoinError>) -> Result<(), RunError> {
    Ok(ended??)
}

fn node_result(ended: Result<Result<(), StoreFailed>, JoinError>) -> Result<(), RunError> {
    Ok(ended??)
}

async fn wait_for(mut stopping: watch::Receiver<bool>) {
    // An error means that the sender was dropped, which also signals shutdown.
    drop(stopping.wait_for(|stop| *stop).await);
}

async fn first_panic(tasks: &mut JoinSet<()>) -> JoinError {
    loop {
        match tasks.join_next().await {
            Some(Ok(())) => {}
            Some(Err(panic)) => return panic,
            None => return pending().await,
        }
    }
}
