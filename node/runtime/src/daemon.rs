//! Node daemon: a single task owns the engine and executes its outputs in order.
//!
//! The local API, the gateway, libp2p and the store thread talk to that task over bounded channels.
//! To avoid deadlock, it never waits on a component that may be waiting on it: the store has its
//! own thread, each link its own sender, and gossip a worker. A slow peer or disk delays only its
//! own queue.

mod bluetooth;
mod clock;
mod driver;
mod gossip;
mod links;
mod persist;
mod storage_adapter;
mod uplinks;

use crate::home::HomeError;
use crate::restore_detection;
use crate::store::{CommitError, IndexState, OpenError, ReadError, Store, StoreOptions};
use crate::village::VillageName;
use bluetooth::AdvertisedSession;
use driver::{Driver, Request};
use futures::future::BoxFuture;
use futures::{Sink, Stream};
use hundi_api::mesh::MeshHealth;
use hundi_engine::ask::Ask;
use hundi_engine::output::{Published, WalletUnavailable};
use hundi_engine::{
    Answer, Command, Config as EngineConfig, Control, Engine, Event, Keys, LoadError,
};
use hundi_ledger::id::Hash;
use hundi_ledger::record::network::Network;
use hundi_ledger::replica::Shelf;
use hundi_ledger::request::PaymentRequest;
use hundi_ledger::sign::Verifier;
use hundi_transport_ble as ble;
use hundi_transport_libp2p as libp2p;
use hundi_transport_websocket as websocket;
use hundi_transports::ble::hint;
use links::{Carrier, Transports};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use thiserror::Error;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinHandle;

pub use bluetooth::{Adapter, Bluetooth, Invitation, NoBluetooth, SEARCH_S};
pub use clock::Clock;
pub use links::Peer;
pub use storage_adapter::{Overlay, open_engine};
pub use uplinks::{Remote, Uplinks};

/// Capacity of the queue of requests to the daemon's task.
const REQUESTS_MAX: usize = 256;
/// Extra transport links allowed beyond the engine's limit. The engine chooses which peer to evict
/// for a new one, and closing a link takes up to a second.
const SPARE_LINKS: usize = 64;
/// Capacity of the event queue read by the gateway. On overflow, the gateway is told to rescan all
/// items.
const EVENTS_MAX: usize = 16 * 1024;
/// A gateway gets a payment from its payer, its payee and carriers, often within seconds. This many
/// signatures take 2 MB.
const CACHED_SIGNATURES_MAX: usize = 8_192;

/// Daemon configuration.
#[derive(Debug)]
pub struct Config {
    /// The network definition, from the genesis file.
    pub network: Network,
    /// The store's directory.
    pub store: PathBuf,
    /// The device's keys, or `None` for a relay-only node.
    pub keys: Option<Keys>,
    /// Addresses to listen on.
    pub listen: Vec<SocketAddr>,
    /// Whether to find peers with mDNS.
    pub mdns: bool,
    /// Allowlist of peer addresses, or `None` to allow all.
    pub reach: Option<libp2p::ReachList>,
    /// Bluetooth configuration, or `None` to disable Bluetooth.
    pub bluetooth: Option<Bluetooth>,
    /// Engine configuration.
    pub engine: EngineConfig,
    /// Minimum free space on the store's disk, in bytes. Below it the daemon stops reading from
    /// peers, because a failed write would terminate it. 0 disables the check.
    pub free_bytes_min: u64,
}

/// Services and limits supplied by the program that embeds a daemon.
#[derive(Debug)]
pub struct Platform {
    /// The time source.
    pub clock: Clock,
    /// The radio to use instead of BlueZ.
    pub radio: Option<ble::hosted::Host>,
    /// Memory and file sizes of the store.
    pub store: StoreOptions,
}

impl Default for Platform {
    fn default() -> Self {
        Self { clock: Clock::default(), radio: None, store: StoreOptions::for_device() }
    }
}

/// Error starting a daemon.
#[derive(Debug, Error)]
pub enum StartError {
    /// The store could not be opened.
    #[error(transparent)]
    Store(#[from] OpenError),
    /// The store opened but could not be read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The marker that tells a wallet from its copies could not be read.
    #[error(transparent)]
    Marker(#[from] HomeError),
    /// The engine could not be loaded from the stored data.
    #[error("the store cannot be used: {0}")]
    Load(#[from] LoadError),
    /// The libp2p transport failed to start.
    #[error(transparent)]
    Transport(#[from] libp2p::StartError),
    /// The Bluetooth transport failed to start. Adapter problems do not cause this error.
    #[error("cannot start Bluetooth: {0}")]
    Bluetooth(#[from] ble::StartError),
}

/// The store failure that terminated a running daemon.
#[derive(Debug, Error)]
pub enum StoreFailed {
    /// A write could not be committed.
    #[error(transparent)]
    Commit(#[from] CommitError),
    /// Stored data that the engine needs could not be read.
    #[error(transparent)]
    Read(#[from] ReadError),
}

/// The daemon has stopped, on request or because its store failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("the daemon has stopped: see its log, then start it again")]
pub struct Stopped;

/// An engine event, delivered to the program that embeds the daemon, such as the gateway.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DaemonEvent {
    /// The engine's event.
    pub event: Event,
    /// The encoded item that the event refers to, if any.
    pub item: Option<Vec<u8>>,
}

/// Receiver of daemon events, with an overflow flag.
#[derive(Debug)]
pub struct Listener {
    /// The event queue.
    pub events: mpsc::Receiver<DaemonEvent>,
    /// Set when an event was dropped because the queue was full. Clear it, then rescan all of the
    /// node's items.
    pub missed: Arc<AtomicBool>,
}

/// Handle to a running daemon. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Daemon {
    requests: mpsc::Sender<Request>,
    transport: libp2p::Handle,
    sockets: websocket::Handle,
    adapter: Option<watch::Receiver<Adapter>>,
    clock: Clock,
    is_box: bool,
    counters: Arc<driver::Counters>,
    /// The node's village (local replication group), and whether its owner chose it rather than the
    /// bank.
    village: Arc<Mutex<(Option<VillageName>, bool)>>,
    /// The links to the gateways of this device.
    pub uplinks: Uplinks,
}

type StartResult = Result<(Daemon, Listener, JoinHandle<Result<(), StoreFailed>>), StartError>;

impl Daemon {
    /// Starts a daemon. The join handle completes when it stops.
    ///
    /// # Errors
    /// See [`StartError`].
    pub async fn start(
        config: Config,
    ) -> Result<(Self, Listener, JoinHandle<Result<(), StoreFailed>>), StartError> {
        Self::start_on(config, Platform::default()).await
    }

    /// Like [`Daemon::start`], with the caller's clock and radio.
    ///
    /// # Errors
    /// See [`StartError`].
    pub async fn start_on(
        config: Config,
        platform: Platform,
    ) -> Result<(Self, Listener, JoinHandle<Result<(), StoreFailed>>), StartError> {
        Self::start_with(config, platform, Vec::new()).await
    }

    /// Like [`Daemon::start_on`], with `controls` applied to the engine before any link comes up.
    ///
    /// # Errors
    /// See [`StartError`].
    pub async fn start_with(
        config: Config,
        platform: Platform,
        controls: Vec<Control>,
    ) -> Result<(Self, Listener, JoinHandle<Result<(), StoreFailed>>), StartError> {
        // An `async fn` is compiled in every crate that awaits it, unless a plain `fn` boxes it.
        fn boxed(
            config: Config,
            platform: Platform,
            controls: Vec<Control>,
        ) -> BoxFuture<'static, StartResult> {
            Box::pin(Daemon::launch(config, platform, controls))
        }
        boxed(config, platform, controls).await
    }

    async fn launch(
        config: Config,
        Platform { clock, radio, store }: Platform,
        mut controls: Vec<Control>,
    ) -> StartResult {
        let (store, report) = Store::open(&config.store, store)?;
        tracing::info!(?report, "store open");
        let has_bank = config.engine.intake && config.keys.is_none();
        if has_bank {
            store.defer_index_syncs();
        }
        if config.keys.is_some() && restore_detection::is_copied_wallet(store.dir())? {
            tracing::error!("{}", WalletUnavailable::Copied);
            controls.insert(0, Control::Copied);
        } else if config.keys.is_some() {
            persist::mark_as_original(&store);
        }
        let store = Arc::new(store);
        let network_id = config.network.id();
        // After an index rebuild or damage, the engine re-verifies every item.
        let rebuilt = matches!(report.index, IndexState::Rebuilt { .. });
        let sound = !rebuilt && report.damage.is_empty();
        let links = u32::try_from(config.engine.links + SPARE_LINKS).unwrap_or(u32::MAX);
        let mut engine = storage_adapter::open_engine(
            config.engine,
            config.network,
            config.keys,
            &store,
            sound,
        )?;
        if has_bank {
            *engine.verifier() = Verifier::with_cache(CACHED_SIGNATURES_MAX);
        }
        let is_box = engine.is_box();
        let tag = &network_id.to_string()[..16];
        let mut transport = libp2p::Config::new(tag, config.listen);
        transport.mdns = config.mdns;
        transport.reach = config.reach;
        transport.limits.links = links;
        let (transport, events) = libp2p::start(transport).await?;
        let started =
            config.bluetooth.map(|wanted| bluetooth::start(tag.as_bytes(), wanted, radio));
        let (bluetooth, ble_events, tasks) = match started.transpose()? {
            Some((handle, events, tasks)) => (Some(handle), Some(events), Some(tasks)),
            None => (None, None, None),
        };
        let adapter = tasks.as_ref().map(|tasks| tasks.adapter.subscribe());
        let (sockets, pages) = websocket::start(tag.as_bytes());
        let transports =
            Transports { libp2p: transport.clone(), bluetooth, sockets: sockets.clone() };
        let (requests, inbox) = mpsc::channel(REQUESTS_MAX);
        let (event_sender, listener) = mpsc::channel(EVENTS_MAX);
        let missed = Arc::new(AtomicBool::new(false));
        let driver = Driver::new(
            (engine, has_bank),
            store,
            config.free_bytes_min,
            transports,
            tasks,
            event_sender,
            Arc::clone(&missed),
        );
        let driver = driver.with_clock(clock.clone());
        let (uplinks, counters) = (driver.uplinks.clone(), Arc::clone(&driver.counters));
        let task = tokio::spawn(driver.run(controls, events, ble_events, pages, inbox));
        let village = Arc::default();
        let daemon = Self {
            requests,
            transport,
            sockets,
            adapter,
            clock,
            is_box,
            counters,
            village,
            uplinks,
        };
        Ok((daemon, Listener { events: listener, missed }, task))
    }

    /// Executes an engine command and returns its typed result once its effects are durable.
    ///
    /// # Errors
    /// Fails if the daemon has stopped.
    pub async fn command<A: Ask>(&self, asked: A) -> Result<A::Answer, Stopped> {
        let answer = self.carry_out(asked.into()).await?;
        // The engine always returns the answer type that matches the command.
        A::read(answer).ok_or(Stopped)
    }

    /// Like [`Daemon::command`], with an untyped command and result.
    ///
    /// # Errors
    /// Fails if the daemon has stopped.
    pub async fn carry_out(&self, command: Command) -> Result<Answer, Stopped> {
        let (reply, answer) = oneshot::channel();
        let request = Request::Command { command: Box::new(command), reply };
        self.requests.send(request).await.map_err(|_| Stopped)?;
        answer.await.map_err(|_| Stopped)
    }

    /// Like [`Daemon::carry_out`], but persists a note of the payment with it ([`Control::Noted`]).
    ///
    /// # Errors
    /// Fails if the daemon has stopped.
    pub async fn carry_out_noted(
        &self,
        command: Command,
        note: (String, String),
    ) -> Result<Answer, Stopped> {
        let (reply, answer) = oneshot::channel();
        let request = Request::Noted { command: Box::new(command), note, reply };
        self.requests.send(request).await.map_err(|_| Stopped)?;
        answer.await.map_err(|_| Stopped)
    }

    /// Sends a mesh control instruction to the engine. Later requests see its effect.
    ///
    /// # Errors
    /// Fails if the daemon has stopped.
    pub async fn control(&self, control: Control) -> Result<(), Stopped> {
        self.requests.send(Request::Control(control)).await.map_err(|_| Stopped)
    }

    /// Joins a village (a local replication group), overriding the one assigned by the bank.
    ///
    /// # Errors
    /// Fails if the daemon has stopped.
    pub async fn join_village(&self, name: VillageName) -> Result<(), Stopped> {
        self.set_village(Some(name), true).await
    }

    /// Joins the village (local replication group) assigned by the bank, unless the owner chose
    /// one.
    pub async fn follow_village(&self, name: Option<VillageName>) -> Result<(), Stopped> {
        self.set_village(name, false).await
    }

    async fn set_village(&self, name: Option<VillageName>, is_chosen: bool) -> Result<(), Stopped> {
        // The request is sent under the lock, so the engine sees concurrent changes in the same order.
        let permit = self.requests.reserve().await.map_err(|_| Stopped)?;
        let (current, was_chosen) = &mut *self.village();
        if is_chosen || !*was_chosen && *current != name {
            permit.send(Request::Control(Control::Village {
                id: name.as_ref().map(VillageName::id),
            }));
            (*current, *was_chosen) = (name, is_chosen);
        }
        Ok(())
    }

    /// Like [`ask::Publish`](hundi_engine::ask::Publish), for records that this process's bank has
    /// just signed. Their signatures are not verified again, and it returns before they are durable.
    ///
    /// # Errors
    /// Fails if the daemon has stopped.
    pub async fn publish_own(&self, items: Vec<Vec<u8>>) -> Result<Vec<Published>, Stopped> {
        let (reply, answer) = oneshot::channel();
        self.requests.send(Request::PublishOwn { items, reply }).await.map_err(|_| Stopped)?;
        match answer.await {
            Ok(Answer::Publish(outcomes)) => Ok(outcomes),
            _ => Err(Stopped),
        }
    }

    fn village(&self) -> MutexGuard<'_, (Option<VillageName>, bool)> {
        self.village.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the status of the node's freezes and double-spend proofs, and how often each engine
    /// and transport limit has been hit.
    ///
    /// # Errors
    /// Fails if the daemon has stopped.
    pub async fn mesh_health(&self) -> Result<MeshHealth, Stopped> {
        let now = self.clock.now_s();
        let query = self.ask(move |engine, _| {
            (hundi_service::wallet::alerts(engine, now), engine.mesh_status(now))
        });
        let (mut health, (alerts, status)) = (MeshHealth::default(), query.await?);
        health.alerts = alerts;
        health.is_archive = status.is_archive;
        health.mail_for_bank = status.dispatches_waiting as u64;
        health.mail_for_devices = status.notices_waiting as u64;
        health.village = self.village().0.as_ref().map(ToString::to_string);
        let own = [
            ("send_queue", &self.counters.send_queue),
            ("gossip_pending", &self.counters.gossip),
            ("event_queue", &self.counters.events),
            ("sockets", &crate::serve::SOCKETS_REFUSED),
        ];
        let own = own.map(|(name, count)| (name, count.load(Ordering::Relaxed)));
        let all =
            status.limits_reached.into_iter().chain(own).chain(self.transport.limits_reached());
        for (name, count) in all.filter(|(_, count)| *count > 0) {
            *health.limits_reached.entry(name.to_owned()).or_default() += count;
        }
        Ok(health)
    }

    /// Returns whether this node is a village box.
    pub fn is_box(&self) -> bool {
        self.is_box
    }

    /// Runs a read-only query on the engine and its item store, between two inputs. Returns once
    /// all the state that the query could see is durable.
    ///
    /// # Errors
    /// Fails if the daemon has stopped.
    pub async fn ask<T: Send + 'static>(
        &self,
        question: impl FnOnce(&Engine, &dyn Shelf) -> T + Send + 'static,
    ) -> Result<T, Stopped> {
        let (reply, answer) = oneshot::channel();
        let question =
            Box::new(move |engine: &Engine, shelf: &dyn Shelf| -> driver::DeferredReply {
                let result = question(engine, shelf);
                // The caller may have gone away.
                Box::new(move || drop(reply.send(result)))
            });
        self.requests.send(Request::Query(question)).await.map_err(|_| Stopped)?;
        answer.await.map_err(|_| Stopped)
    }

    /// Processes messages scanned from another device's QR codes as if they had arrived on a link.
    /// Returns once their effects are durable.
    ///
    /// # Errors
    /// Fails if the daemon has stopped.
    pub async fn hear(&self, messages: Vec<Vec<u8>>) -> Result<(), Stopped> {
        let (reply, answer) = oneshot::channel();
        self.requests.send(Request::Scanned { messages, reply }).await.map_err(|_| Stopped)?;
        answer.await.map_err(|_| Stopped)
    }

    /// Returns all of the node's items for export, in an order in which they can be applied.
    ///
    /// # Errors
    /// Fails if the daemon has stopped.
    pub async fn items(&self) -> Result<Vec<Vec<u8>>, Stopped> {
        let (reply, answer) = oneshot::channel();
        self.requests.send(Request::Items { reply }).await.map_err(|_| Stopped)?;
        answer.await.map_err(|_| Stopped)
    }

    /// Returns the connected peers.
    ///
    /// # Errors
    /// Fails if the daemon has stopped.
    pub async fn peers(&self) -> Result<Vec<Peer>, Stopped> {
        let (reply, answer) = oneshot::channel();
        self.requests.send(Request::Peers { reply }).await.map_err(|_| Stopped)?;
        answer.await.map_err(|_| Stopped)
    }

    /// Returns the addresses of recently seen peers that belong to a different hundi network.
    ///
    /// # Errors
    /// Fails if the daemon has stopped.
    pub async fn strangers(&self) -> Result<Vec<SocketAddr>, Stopped> {
        let (reply, answer) = oneshot::channel();
        self.requests.send(Request::ForeignPeers { reply }).await.map_err(|_| Stopped)?;
        answer.await.map_err(|_| Stopped)
    }

    /// Returns the node's listen addresses.
    ///
    /// # Errors
    /// Fails if the daemon has stopped.
    pub async fn listening(&self) -> Result<Vec<SocketAddr>, Stopped> {
        let (reply, answer) = oneshot::channel();
        self.requests.send(Request::Listening { reply }).await.map_err(|_| Stopped)?;
        answer.await.map_err(|_| Stopped)
    }

    /// Returns the Bluetooth adapter's state, or `None` if Bluetooth is disabled.
    pub fn bluetooth(&self) -> Option<Adapter> {
        self.adapter.as_ref().map(|adapter| adapter.borrow().clone())
    }

    /// Creates a Bluetooth session to include in a payment request's connection hints.
    ///
    /// # Errors
    /// See [`NoBluetooth`].
    pub fn invitation(&self) -> Result<Invitation, NoBluetooth> {
        let adapter = self.bluetooth().ok_or(NoBluetooth::NotStarted)?;
        Invitation::new(&adapter)
    }

    /// Advertises a payment request's Bluetooth session, replacing any other, until the payer has
    /// paid and disconnected or the request expires.
    ///
    /// # Errors
    /// Fails if the daemon has stopped.
    pub async fn show(
        &self,
        invitation: Invitation,
        request: &PaymentRequest,
    ) -> Result<(), Stopped> {
        let shown =
            AdvertisedSession { invitation, request: request.request, expires: request.expires };
        self.requests.send(Request::Advertise(shown)).await.map_err(|_| Stopped)
    }

    /// Searches for the payee over Bluetooth for up to [`SEARCH_S`] seconds, to deliver payment
    /// `id`. Returns `false` without searching if the request has no Bluetooth session, this device
    /// has no usable adapter, or the payee has already responded.
    ///
    /// # Errors
    /// Fails if the daemon has stopped.
    pub async fn pay_nearby(&self, request: &PaymentRequest, id: Hash) -> Result<bool, Stopped> {
        let Some(session) = self.reachable_session(request) else { return Ok(false) };
        let (reply, answer) = oneshot::channel();
        let request = Request::PayNearby { session, id, takes_parts: request.takes_parts(), reply };
        self.requests.send(request).await.map_err(|_| Stopped)?;
        answer.await.map_err(|_| Stopped)
    }

    /// Connects to the payee over Bluetooth before the payment is signed, and sends nothing until
    /// [`Daemon::pay_nearby`]. With `is_leaving`, gives that connection up.
    ///
    /// # Errors
    /// Fails if the daemon has stopped.
    pub async fn approach(
        &self,
        request: &PaymentRequest,
        is_leaving: bool,
    ) -> Result<(), Stopped> {
        let Some(session) = self.reachable_session(request) else { return Ok(()) };
        self.requests.send(Request::Approach { session, is_leaving }).await.map_err(|_| Stopped)
    }

    fn reachable_session(&self, request: &PaymentRequest) -> Option<hint::Session> {
        let usable = !matches!(self.bluetooth(), None | Some(Adapter::Off(_)));
        request.hints.iter().find_map(|hint| hint::decode(hint).ok()).filter(|_| usable)
    }

    /// Returns the libp2p handle, for dialling peers and setting the allowlist.
    pub fn transport(&self) -> &libp2p::Handle {
        &self.transport
    }

    /// Returns the WebSocket transport, to which a server hands connections from browser wallets.
    pub fn sockets(&self) -> &websocket::Handle {
        &self.sockets
    }

    /// Returns the engine's clock.
    pub fn clock(&self) -> &Clock {
        &self.clock
    }

    /// Runs a link on a WebSocket that this device opened. To end it, end the socket's stream;
    /// dropping the future would leave the link registered.
    pub async fn run_uplink<S>(&self, socket: S, remote: Remote)
    where
        S: Stream<Item = Vec<u8>> + Sink<Vec<u8>> + Unpin + Send,
    {
        let register = |link| self.uplinks.insert(Carrier::Socket.engine_link_id(link), remote);
        self.sockets.initiate(socket, register).await;
    }

    /// Stops the daemon and waits until links are closed gracefully, Bluetooth advertising has
    /// ended and accepted data is durable.
    pub async fn stop(&self) {
        let (ended, end) = oneshot::channel();
        // Sending fails only if the daemon has already stopped.
        if self.requests.send(Request::Stop(ended)).await.is_ok() {
            // Nothing is ever sent: the channel closes when the daemon's task ends.
            let _gone = end.await;
        }
    }
}
