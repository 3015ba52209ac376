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
mod shelf;
mod uplinks;

use crate::store::{CommitError, IndexState, OpenError, ReadError, Store, StoreOptions};
use crate::village::VillageName;
use bluetooth::AdvertisedSession;
use driver::{Driver, Request};
use futures::{Sink, Stream};
use hundi_api::mesh::MeshHealth;
use hundi_engine::ask::Ask;
use hundi_engine::{
    Answer, Command, Config as EngineConfig, Control, Engine, Event, Keys, LoadError,
};
use hundi_ledger::id::Hash;
use hundi_ledger::record::network::Network;
use hundi_ledger::replica::Shelf;
use hundi_ledger::request::PaymentRequest;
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
pub use shelf::{Overlay, open_engine};
pub(crate) use uplinks::{Remote, Uplinks};

/// Requests waiting for the daemon's task: callers of the local API, each waiting for its answer.
const REQUESTS_MAX: usize = 256;
/// Links of the network side beyond those that the engine serves: it is the engine that says who goes
/// for a newcomer, and a link takes up to a second to end.
const LINKS_ENDING: usize = 64;
/// Events waiting for the gateway's intake. When it lags further it is told to look at everything.
const EVENTS_MAX: usize = 16 * 1024;

/// How a daemon runs.
#[derive(Debug)]
pub struct Config {
    /// The network.
    pub network: Network,
    /// The store's directory.
    pub store: PathBuf,
    /// The device's keys; none for a relay.
    pub keys: Option<Keys>,
    /// Addresses to listen on.
    pub listen: Vec<SocketAddr>,
    /// Whether to find peers with mDNS.
    pub mdns: bool,
    /// The addresses that may be reached; none means all.
    pub reach: Option<libp2p::ReachList>,
    /// Whether and how to use Bluetooth.
    pub bluetooth: Option<Bluetooth>,
    /// What the engine does of itself.
    pub engine: EngineConfig,
    /// Bytes that have to be free on the store's disk for others to be heard: who hears something has to keep it, and ends if
    /// it cannot. With 0 it hears them in any case.
    pub free_bytes_min: u64,
}

/// Services and limits supplied by the program that embeds a daemon.
#[derive(Debug, Default)]
pub struct Platform {
    /// The time source.
    pub clock: Clock,
    /// The radio to use instead of BlueZ.
    pub radio: Option<ble::hosted::Host>,
    /// Memory and file sizes of the store.
    pub store: StoreOptions,
}

/// Why a daemon does not start.
#[derive(Debug, Error)]
pub enum StartError {
    /// The store does not open.
    #[error(transparent)]
    Store(#[from] OpenError),
    /// The store opens but cannot be read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// What is stored does not make an engine.
    #[error("the store cannot be used: {0}")]
    Load(#[from] LoadError),
    /// The network side does not start.
    #[error(transparent)]
    Transport(#[from] libp2p::StartError),
    /// Bluetooth does not start, whatever its adapter does.
    #[error("cannot start Bluetooth: {0}")]
    Bluetooth(#[from] ble::StartError),
}

/// Why a daemon that ran has ended of itself.
#[derive(Debug, Error)]
pub enum StoreFailed {
    /// Something could not be made durable.
    #[error(transparent)]
    Commit(#[from] CommitError),
    /// Something that is stored could not be read, and nothing can be decided without it.
    #[error(transparent)]
    Read(#[from] ReadError),
}

/// The daemon has stopped: its store failed or it was told to stop.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("the daemon has stopped: see its log, then start it again")]
pub struct Stopped;

/// Something for whoever listens beside the device: the gateway's intake.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DaemonEvent {
    /// What the engine said.
    pub event: Event,
    /// The item it is about, if it names one.
    pub item: Option<Vec<u8>>,
}

/// Who listens: the receiver, and whether events were lost since it was last looked at.
#[derive(Debug)]
pub struct Listener {
    /// The events.
    pub events: mpsc::Receiver<DaemonEvent>,
    /// Set when an event found no room: look at everything the node holds, then clear it first.
    pub missed: Arc<AtomicBool>,
}

/// A running daemon. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Daemon {
    requests: mpsc::Sender<Request>,
    transport: libp2p::Handle,
    sockets: websocket::Handle,
    adapter: Option<watch::Receiver<Adapter>>,
    clock: Clock,
    is_box: bool,
    counters: Arc<driver::Counters>,
    /// The node's village, and whether its owner chose it.
    village: Arc<Mutex<(Option<VillageName>, bool)>>,
    pub(crate) uplinks: Uplinks,
}

impl Daemon {
    /// Starts a daemon; the join handle ends when it stops.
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

    /// Like [`Daemon::start_on`], with instructions that apply before any link comes up.
    ///
    /// # Errors
    /// See [`StartError`].
    pub async fn start_with(
        config: Config,
        Platform { clock, radio, store }: Platform,
        controls: Vec<Control>,
    ) -> Result<(Self, Listener, JoinHandle<Result<(), StoreFailed>>), StartError> {
        let (store, report) = Store::open(&config.store, store)?;
        tracing::info!(?report, "store open");
        let store = Arc::new(store);
        let network_id = config.network.id();
        // An index built anew, or damage: then every item is looked at again.
        let rebuilt = matches!(report.index, IndexState::Rebuilt { .. });
        let sound = !rebuilt && report.damage.is_empty();
        let links = u32::try_from(config.engine.links + LINKS_ENDING).unwrap_or(u32::MAX);
        let engine = shelf::open_engine(config.engine, config.network, config.keys, &store, sound)?;
        let is_box = engine.is_box();
        let tag = &network_id.to_string()[..16];
        let mut transport = libp2p::Config::new(tag, config.listen);
        transport.mdns = config.mdns;
        transport.reach = config.reach;
        transport.limits.links = links;
        let (transport, events) = libp2p::start(transport).await?;
        let started =
            config.bluetooth.map(|wanted| bluetooth::start(tag.as_bytes(), wanted, radio));
        let (bluetooth, air, tasks) = match started.transpose()? {
            Some((handle, events, tasks)) => (Some(handle), Some(events), Some(tasks)),
            None => (None, None, None),
        };
        let adapter = tasks.as_ref().map(|tasks| tasks.adapter.subscribe());
        let (sockets, pages) = websocket::start(tag.as_bytes());
        let transports =
            Transports { libp2p: transport.clone(), bluetooth, sockets: sockets.clone() };
        let (requests, inbox) = mpsc::channel(REQUESTS_MAX);
        let (heard, listener) = mpsc::channel(EVENTS_MAX);
        let missed = Arc::new(AtomicBool::new(false));
        let driver = Driver::new(
            engine,
            store,
            config.free_bytes_min,
            transports,
            tasks,
            heard,
            Arc::clone(&missed),
        );
        let driver = driver.with_clock(clock.clone());
        let (uplinks, counters) = (driver.uplinks.clone(), Arc::clone(&driver.counters));
        let task = tokio::spawn(driver.run(controls, events, air, pages, inbox));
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

    /// Has the device do something; the answer comes when what it says is durable.
    ///
    /// # Errors
    /// When the daemon has stopped.
    pub async fn command<A: Ask>(&self, asked: A) -> Result<A::Answer, Stopped> {
        let answer = self.carry_out(asked.into()).await?;
        // The engine answers what it is asked.
        A::read(answer).ok_or(Stopped)
    }

    /// As [`Daemon::command`], where the type of the answer is not known.
    ///
    /// # Errors
    /// When the daemon has stopped.
    pub async fn carry_out(&self, command: Command) -> Result<Answer, Stopped> {
        let (reply, answer) = oneshot::channel();
        let request = Request::Command { command: Box::new(command), reply };
        self.requests.send(request).await.map_err(|_| Stopped)?;
        answer.await.map_err(|_| Stopped)
    }

    /// Gives the engine an instruction about the mesh. Later requests see its effect.
    ///
    /// # Errors
    /// When the daemon has stopped.
    pub async fn control(&self, control: Control) -> Result<(), Stopped> {
        self.requests.send(Request::Control(control)).await.map_err(|_| Stopped)
    }

    /// Joins a village, whichever one the device's bank names.
    ///
    /// # Errors
    /// When the daemon has stopped.
    pub async fn join_village(&self, name: VillageName) -> Result<(), Stopped> {
        self.set_village(Some(name), true).await
    }

    /// Joins the village that the bank names, unless the owner chose one.
    pub(crate) async fn follow_village(&self, name: Option<VillageName>) -> Result<(), Stopped> {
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

    fn village(&self) -> MutexGuard<'_, (Option<VillageName>, bool)> {
        self.village.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The alerts held, and the limits that the engine and the transports have reached.
    ///
    /// # Errors
    /// When the daemon has stopped.
    pub async fn mesh_health(&self) -> Result<MeshHealth, Stopped> {
        let now = self.clock.now_s();
        let query = self.ask(move |engine, _| {
            (hundi_service::wallet::alerts(engine, now), engine.mesh_status(now).limits_reached)
        });
        let (mut health, (alerts, of_engine)) = (MeshHealth::default(), query.await?);
        health.alerts = alerts;
        health.village = self.village().0.as_ref().map(ToString::to_string);
        let own = [
            ("send_queue", &self.counters.send_queue),
            ("gossip_pending", &self.counters.gossip),
            ("event_queue", &self.counters.events),
            ("sockets", &crate::serve::SOCKETS_REFUSED),
        ];
        let own = own.map(|(name, count)| (name, count.load(Ordering::Relaxed)));
        let all = of_engine.into_iter().chain(own).chain(self.transport.limits_reached());
        for (name, count) in all.filter(|(_, count)| *count > 0) {
            *health.limits_reached.entry(name.to_owned()).or_default() += count;
        }
        Ok(health)
    }

    pub(crate) fn is_box(&self) -> bool {
        self.is_box
    }

    /// Asks the engine something, with the shelf that it reads, at a moment between two inputs. The answer comes when everything
    /// that the engine held at that moment is durable.
    ///
    /// # Errors
    /// When the daemon has stopped.
    pub async fn ask<T: Send + 'static>(
        &self,
        question: impl FnOnce(&Engine, &dyn Shelf) -> T + Send + 'static,
    ) -> Result<T, Stopped> {
        let (reply, answer) = oneshot::channel();
        let question =
            Box::new(move |engine: &Engine, shelf: &dyn Shelf| -> driver::DeferredReply {
                let said = question(engine, shelf);
                // Nobody waits any more: nothing to tell.
                Box::new(move || drop(reply.send(said)))
            });
        self.requests.send(Request::Ask(question)).await.map_err(|_| Stopped)?;
        answer.await.map_err(|_| Stopped)
    }

    /// Takes messages that were read from another device's screen, as on a link with it; returns when what they have
    /// led to is durable.
    ///
    /// # Errors
    /// When the daemon has stopped.
    pub async fn hear(&self, messages: Vec<Vec<u8>>) -> Result<(), Stopped> {
        let (reply, answer) = oneshot::channel();
        self.requests.send(Request::Hear { messages, reply }).await.map_err(|_| Stopped)?;
        answer.await.map_err(|_| Stopped)
    }

    /// The items that the node holds, in an order in which they can be applied: for a file.
    ///
    /// # Errors
    /// When the daemon has stopped.
    pub async fn items(&self) -> Result<Vec<Vec<u8>>, Stopped> {
        let (reply, answer) = oneshot::channel();
        self.requests.send(Request::Items { reply }).await.map_err(|_| Stopped)?;
        answer.await.map_err(|_| Stopped)
    }

    /// The links that are up.
    ///
    /// # Errors
    /// When the daemon has stopped.
    pub async fn peers(&self) -> Result<Vec<Peer>, Stopped> {
        let (reply, answer) = oneshot::channel();
        self.requests.send(Request::Peers { reply }).await.map_err(|_| Stopped)?;
        answer.await.map_err(|_| Stopped)
    }

    /// Where nodes of other networks were met last.
    ///
    /// # Errors
    /// When the daemon has stopped.
    pub async fn strangers(&self) -> Result<Vec<SocketAddr>, Stopped> {
        let (reply, answer) = oneshot::channel();
        self.requests.send(Request::Strangers { reply }).await.map_err(|_| Stopped)?;
        answer.await.map_err(|_| Stopped)
    }

    /// Where the node listens.
    ///
    /// # Errors
    /// When the daemon has stopped.
    pub async fn listening(&self) -> Result<Vec<SocketAddr>, Stopped> {
        let (reply, answer) = oneshot::channel();
        self.requests.send(Request::Listening { reply }).await.map_err(|_| Stopped)?;
        answer.await.map_err(|_| Stopped)
    }

    /// How Bluetooth is; none where it was not asked for.
    pub fn bluetooth(&self) -> Option<Adapter> {
        self.adapter.as_ref().map(|adapter| adapter.borrow().clone())
    }

    /// A session for a payment request, to be named in its hints.
    ///
    /// # Errors
    /// See [`NoBluetooth`].
    pub fn invitation(&self) -> Result<Invitation, NoBluetooth> {
        let adapter = self.bluetooth().ok_or(NoBluetooth::NotStarted)?;
        Invitation::new(&adapter)
    }

    /// Puts a request's session on the air, in place of any other, until its payer has said goodbye
    /// or it expires.
    ///
    /// # Errors
    /// When the daemon has stopped.
    pub async fn show(
        &self,
        invitation: Invitation,
        request: &PaymentRequest,
    ) -> Result<(), Stopped> {
        let shown =
            AdvertisedSession { invitation, request: request.request, expires: request.expires };
        self.requests.send(Request::Show(shown)).await.map_err(|_| Stopped)
    }

    /// Looks for the payee of a payment that was made, by Bluetooth, for [`SEARCH_S`] seconds.
    /// Whether it does: not where its request names no session, this device has no adapter in use,
    /// or the payment is answered.
    ///
    /// # Errors
    /// When the daemon has stopped.
    pub async fn pay_nearby(&self, request: &PaymentRequest, id: Hash) -> Result<bool, Stopped> {
        let mut hints = request.hints.iter();
        let session = hints.find_map(|hint| hint::decode(hint).ok());
        let usable = !matches!(self.bluetooth(), None | Some(Adapter::Off(_)));
        let Some(session) = session.filter(|_| usable) else { return Ok(false) };
        let (reply, answer) = oneshot::channel();
        let request = Request::PayNearby { session, id, reply };
        self.requests.send(request).await.map_err(|_| Stopped)?;
        answer.await.map_err(|_| Stopped)
    }

    /// The network side: dialling and the reach list.
    pub fn transport(&self) -> &libp2p::Handle {
        &self.transport
    }

    /// What carries the links of pages, for whoever serves their sockets.
    pub fn sockets(&self) -> &websocket::Handle {
        &self.sockets
    }

    /// The clock that the engine runs on.
    pub fn clock(&self) -> &Clock {
        &self.clock
    }

    /// Runs a link on a WebSocket that this device opened. To end it, end the socket's stream;
    /// dropping the future would leave the link registered.
    pub(crate) async fn run_uplink<S>(&self, socket: S, remote: Remote)
    where
        S: Stream<Item = Vec<u8>> + Sink<Vec<u8>> + Unpin + Send,
    {
        let register = |link| self.uplinks.insert(Carrier::Socket.number(link), remote);
        self.sockets.initiate(socket, register).await;
    }

    /// Stops the daemon, and returns when it has ended: links are closed with a goodbye, nothing is on
    /// the air any more, what was accepted is durable.
    pub async fn stop(&self) {
        let (ended, end) = oneshot::channel();
        // Already stopped otherwise.
        if self.requests.send(Request::Stop(ended)).await.is_ok() {
            // It says nothing: with the daemon this end goes.
            let _gone = end.await;
        }
    }
}

#[doc(hidden)]
pub use self::DaemonEvent as Heard;
