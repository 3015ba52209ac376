//! Engine event loop: passes events to the engine with time and entropy, and executes its outputs
//! in order, deferring those that depend on a write until it is durable.

mod bluetooth;
mod network;
mod route_log;
mod verify;

use super::bluetooth::{AdvertisedSession, BleChannels, BleCommand};
use super::gossip::{self, Gossip};
use super::links::{Links, Peer, Transports};
use super::persist::{self, Batch, Report};
use super::storage_adapter::Overlay;
use super::{Clock, DaemonEvent, Stopped, StoreFailed, Uplinks};
use crate::disk;
use crate::store::{ReadError, Store};
use bluetooth::BluetoothState;
use hundi_engine::ask;
use hundi_engine::{
    Acceptance, Answer, Command, Control, Engine, Event, Input, LinkId, LinkKind, Output, Outputs,
    Payload,
};
use hundi_ledger::id::Hash;
use hundi_ledger::replica::{Key, Shelf};
use hundi_ledger::sync::TAG_ITEM;
use hundi_transport_ble as ble;
use hundi_transport_libp2p as libp2p;
use hundi_transport_websocket as websocket;
use hundi_transports::ble::hint::Session;
use hundi_transports::link::LinkInfo;
use std::collections::{HashMap, VecDeque};
use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;

/// Maximum number of queued events handled as one batch. Batches of a few dozen halve signature
/// verification time, and this cap delays store reports by only a few milliseconds.
const EVENT_BATCH_MAX: usize = 128;

/// How long a gateway's writes wait for their commit. Its bank decides a payment meanwhile, so one
/// sync takes the outcome and the receipt, and the entry is never written.
const GATEWAY_COMMIT_DELAY: Duration = Duration::from_millis(20);

/// Interval between free-space checks while the disk is full.
const DISK_FULL_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// How long a successful free-space check is cached.
const FREE_SPACE_CACHE_TIME: Duration = Duration::from_millis(10);
/// Pseudo-link ID for messages scanned from QR codes. No transport uses it.
const SCANNED_LINK: LinkId = LinkId(u64::MAX);

/// A read-only query on the engine, which returns a callback that delivers its result.
pub(super) type EngineQuery = Box<dyn FnOnce(&Engine, &dyn Shelf) -> DeferredReply + Send>;
/// Callback that delivers a result once the state it was read from is durable.
pub(super) type DeferredReply = Box<dyn FnOnce() + Send>;

/// A request to the daemon's task.
pub(super) enum Request {
    Command { command: Box<Command>, reply: oneshot::Sender<Answer> },
    Noted { command: Box<Command>, note: (String, String), reply: oneshot::Sender<Answer> },
    PublishOwn { items: Vec<Vec<u8>>, reply: oneshot::Sender<Answer> },
    Control(Control),
    Query(EngineQuery),
    Items { reply: oneshot::Sender<Vec<Vec<u8>>> },
    Peers { reply: oneshot::Sender<Vec<Peer>> },
    ForeignPeers { reply: oneshot::Sender<Vec<SocketAddr>> },
    Listening { reply: oneshot::Sender<Vec<SocketAddr>> },
    Scanned { messages: Vec<Vec<u8>>, reply: oneshot::Sender<()> },
    Advertise(AdvertisedSession),
    Approach { session: Session, is_leaving: bool },
    PayNearby { session: Session, id: Hash, takes_parts: bool, reply: oneshot::Sender<bool> },
    Stop(oneshot::Sender<Infallible>),
}

/// An engine output, with its item bytes loaded, that is ready to execute.
enum Action {
    Send(LinkId, Vec<u8>),
    Publish(Vec<u8>),
    Validate(u64, Acceptance),
    Answer(u64, Answer),
    Reply(DeferredReply),
    Bluetooth(BleCommand),
    Event(Event, Option<Vec<u8>>),
}

/// Counters of how often the event loop's own queue limits were reached.
#[derive(Debug, Default)]
pub(super) struct Counters {
    pub(super) send_queue: AtomicU64,
    pub(super) gossip: AtomicU64,
    /// Events dropped because the gateway's event queue was full.
    pub(super) events: AtomicU64,
}

pub(super) struct Driver {
    engine: Engine,
    overlay: Overlay,
    store: Arc<Store>,
    free_bytes_min: u64,
    had_free_space_at: Option<Instant>,
    links: Links,
    pub(super) uplinks: Uplinks,
    pub(super) counters: Arc<Counters>,
    /// Whether this node is a gateway that sends each peer only the records that concern it.
    filters: bool,
    /// Whether events go to a bank. It has its own durable store, so they wait for no write.
    has_bank: bool,
    clock: Clock,
    gossip: mpsc::Sender<Gossip>,
    batches: mpsc::Sender<Batch>,
    reports: mpsc::Receiver<Report>,
    event_sender: mpsc::Sender<DaemonEvent>,
    missed: Arc<AtomicBool>,
    /// Number of the last write batch requested by the engine.
    requested: u64,
    /// Number of the last write batch that is durable.
    durable: u64,
    /// Deferred actions in order, each with the number of the write batch that must be durable
    /// first.
    deferred: VecDeque<(u64, Action)>,
    answers: HashMap<u64, oneshot::Sender<Answer>>,
    commands: u64,
    waiting: HashMap<u64, libp2p::MessageId>,
    gossip_handles: u64,
    listening: Vec<SocketAddr>,
    /// Addresses of peers from other hundi networks, newest last.
    foreign_peers: VecDeque<SocketAddr>,
    wake_at: Option<Instant>,
    ble_state: Option<BluetoothState>,
    /// Set if a store read failed while the engine was handling an input.
    unreadable: Option<ReadError>,
    /// Set by a stop request. Dropping it tells the caller that the driver has exited.
    ended: Option<oneshot::Sender<Infallible>>,
    /// The link of the message that the engine is handling.
    source: Option<LinkId>,
    /// Whether the engine is storing what this node's bank has just signed, which is no news to it.
    is_publishing_own: bool,
}

impl Driver {
    pub(super) fn new(
        (engine, has_bank): (Engine, bool),
        store: Arc<Store>,
        free_bytes_min: u64,
        transports: Transports,
        ble_channels: Option<BleChannels>,
        event_sender: mpsc::Sender<DaemonEvent>,
        missed: Arc<AtomicBool>,
    ) -> Self {
        let delay = if has_bank { GATEWAY_COMMIT_DELAY } else { Duration::ZERO };
        let (batches, reports) = persist::start(Arc::clone(&store), delay);
        let gossip = gossip::start(transports.libp2p.clone());
        Self {
            engine,
            overlay: Overlay::new(Arc::clone(&store)),
            store,
            free_bytes_min,
            had_free_space_at: None,
            links: Links::new(transports),
            uplinks: Uplinks::default(),
            counters: Arc::default(),
            filters: false,
            has_bank,
            clock: Clock::default(),
            gossip,
            batches,
            reports,
            event_sender,
            missed,
            requested: 0,
            durable: 0,
            deferred: VecDeque::new(),
            answers: HashMap::new(),
            commands: 0,
            waiting: HashMap::new(),
            gossip_handles: 0,
            foreign_peers: VecDeque::new(),
            listening: Vec::new(),
            wake_at: None,
            ble_state: ble_channels.map(BluetoothState::new),
            unreadable: None,
            ended: None,
            source: None,
            is_publishing_own: false,
        }
    }

    pub(super) fn with_clock(mut self, clock: Clock) -> Self {
        self.clock = clock;
        self
    }

    /// Runs until a stop request, the end of the libp2p transport or a store failure, then shuts
    /// down Bluetooth and WebSocket links.
    pub(super) async fn run(
        mut self,
        controls: Vec<Control>,
        events: libp2p::Events,
        mut air: Option<ble::Events>,
        pages: websocket::Events,
        inbox: mpsc::Receiver<Request>,
    ) -> Result<(), StoreFailed> {
        for control in controls {
            self.control(control).await;
        }
        let ended = self.serve(events, &mut air, pages, inbox).await;
        self.shut_down_bluetooth(air).await;
        self.links.close_sockets().await;
        ended
    }

    async fn serve(
        &mut self,
        mut events: libp2p::Events,
        air: &mut Option<ble::Events>,
        mut pages: websocket::Events,
        mut inbox: mpsc::Receiver<Request>,
    ) -> Result<(), StoreFailed> {
        self.input(Input::Tick).await;
        while self.ended.is_none() || self.durable < self.requested {
            self.update_advertising();
            // While the disk is full, stop reading from peers; back-pressure propagates to the
            // senders.
            let hears = self.ended.is_none() && self.has_free_space();
            let wait = Duration::from_secs(self.advertising_due_s().unwrap_or(60).min(60));
            let later = Instant::now() + if hears { wait } else { DISK_FULL_POLL_INTERVAL };
            let wake = self.wake_at.filter(|_| hears).map_or(later, |at| at.min(later));
            tokio::select! {
                biased;
                report = self.reports.recv() => match report {
                    Some(Report::Durable(number)) => {
                        self.durable = number;
                        self.overlay.durable(number);
                        self.release();
                        self.input(Input::Persisted { number }).await;
                    }
                    Some(Report::Failed(error)) => {
                        tracing::error!(%error, "the store failed: signing and sending have stopped");
                        self.input(Input::PersistFailed).await;
                        return Err(error.into());
                    }
                    None => return Ok(()),
                },
                request = inbox.recv(), if self.ended.is_none() => match request {
                    None => return Ok(()),
                    Some(request) => self.handle_request(request).await,
                },
                event = events.next(), if hears => match event {
                    None => return Ok(()),
                    Some(event) => {
                        let more = std::iter::from_fn(|| events.try_next());
                        let events = std::iter::once(event).chain(more).take(EVENT_BATCH_MAX);
                        self.handle_libp2p_events(events.collect()).await;
                    }
                },
                Some(event) = pages.next(), if hears => {
                    let more = std::iter::from_fn(|| pages.try_next());
                    let events = std::iter::once(event).chain(more).take(EVENT_BATCH_MAX);
                    self.handle_socket_events(events.collect()).await;
                }
                event = next_ble_event(air), if hears => match event {
                    None => {
                        self.handle_ble_exit();
                        *air = None;
                    }
                    Some(event) => {
                        let events = air.as_mut();
                        let more = events.into_iter().flat_map(|events| {
                            std::iter::from_fn(|| events.try_next())
                        });
                        let events = std::iter::once(event).chain(more).take(EVENT_BATCH_MAX);
                        self.handle_ble_events(events.collect()).await;
                    }
                },
                () = tokio::time::sleep_until(wake) => if hears {
                    self.wake_at = None;
                    self.input(Input::Tick).await;
                }
            }
            if let Some(error) = self.unreadable.take().or_else(|| self.overlay.take_failure()) {
                tracing::error!(%error, "the store cannot be read: signing and sending have stopped");
                return Err(error.into());
            }
        }
        Ok(())
    }

    /// Returns whether the store's disk has enough free space to accept data from peers.
    fn has_free_space(&mut self) -> bool {
        if self.had_free_space_at.is_none_or(|at| at.elapsed() >= FREE_SPACE_CACHE_TIME) {
            let free = disk::free_bytes(self.store.dir());
            self.had_free_space_at =
                free.is_none_or(|free| free >= self.free_bytes_min).then(Instant::now);
        }
        self.had_free_space_at.is_some()
    }

    async fn handle_request(&mut self, request: Request) {
        // Errors from sending replies are ignored: the caller may have gone away.
        match request {
            Request::Command { command, reply } => {
                if let Command::Publish(ask::Publish { items }) = &*command {
                    let items = items.iter().map(Vec::as_slice);
                    self.verify_ahead(self.engine.upcoming_signatures(items, &self.overlay)).await;
                }
                self.command(*command, reply).await;
            }
            Request::PublishOwn { items, reply } => {
                let signatures =
                    self.engine.upcoming_signatures(items.iter().map(Vec::as_slice), &self.overlay);
                self.engine.verifier().assume_valid(signatures);
                self.is_publishing_own = true;
                self.command(ask::Publish { items }.into(), reply).await;
                self.is_publishing_own = false;
            }
            Request::Noted { command, note, reply } => {
                self.commands += 1;
                self.answers.insert(self.commands, reply);
                self.control(Control::Noted { id: self.commands, command, note }).await;
            }
            Request::Control(control) => self.control(control).await,
            Request::Query(question) => {
                let tell = question(&self.engine, &self.overlay);
                self.reply_when_durable(tell);
            }
            Request::Items { reply } => {
                let keys = self.engine.keys(&self.overlay);
                let items = keys.iter().filter_map(|key| self.overlay.item(key)).collect();
                self.reply_when_durable(Box::new(|| drop(reply.send(items))));
            }
            Request::Peers { reply } => drop(reply.send(self.links.peers())),
            Request::ForeignPeers { reply } => {
                drop(reply.send(self.foreign_peers.iter().copied().collect()));
            }
            Request::Listening { reply } => drop(reply.send(self.listening.clone())),
            Request::Scanned { messages, reply } => {
                self.handle_scanned(messages).await;
                self.reply_when_durable(Box::new(|| reply.send(()).unwrap_or_default()));
            }
            Request::Advertise(shown) => self.advertise_session(shown),
            Request::Approach { session, is_leaving } => {
                self.send_ble_command(BleCommand::Approach { session, is_leaving })
            }
            Request::PayNearby { session, id, takes_parts, reply } => {
                let looks = self.pay_nearby(session, &id, takes_parts);
                let _ = reply.send(looks);
            }
            Request::Stop(ended) => self.ended = Some(ended),
        }
    }

    async fn command(&mut self, command: Command, reply: oneshot::Sender<Answer>) {
        self.commands += 1;
        self.answers.insert(self.commands, reply);
        self.input(Input::Command { id: self.commands, command }).await;
    }

    /// Passes messages scanned from QR codes to the engine over a temporary receive-only link.
    async fn handle_scanned(&mut self, messages: Vec<Vec<u8>>) {
        let Ok(handshake_hash) = fresh_entropy() else { return };
        let (link, kind) = (SCANNED_LINK, LinkKind::Payment);
        self.input(Input::LinkUp { link, handshake_hash, initiator: false, kind }).await;
        for bytes in messages {
            self.input(Input::Message { link, bytes }).await;
        }
        self.input(Input::LinkDown { link }).await;
    }

    async fn link_up(&mut self, link: LinkId, address: String, info: LinkInfo, kind: LinkKind) {
        route_log::link_up(link, &address, &info);
        self.links.up(link, address);
        let (handshake_hash, initiator) = (info.handshake_hash.0, info.initiator);
        self.input(Input::LinkUp { link, handshake_hash, initiator, kind }).await;
    }

    async fn link_down(&mut self, link: LinkId) {
        self.links.down(link);
        self.uplinks.remove(link);
        self.input(Input::LinkDown { link }).await;
    }

    /// Passes one input to the engine and executes the resulting outputs.
    async fn input(&mut self, input: Input) {
        if let Input::Message { link, .. } = input {
            self.source = Some(link);
        }
        self.step(|engine, now_ms, entropy, shelf| engine.handle(now_ms, entropy, input, shelf))
            .await;
        self.source = None;
    }

    async fn control(&mut self, control: Control) {
        self.filters |= matches!(control, Control::Filter { .. });
        self.step(|engine, now_ms, entropy, shelf| engine.control(now_ms, entropy, control, shelf))
            .await;
    }

    async fn step(&mut self, call: impl FnOnce(&mut Engine, u64, [u8; 32], &Overlay) -> Outputs) {
        let Ok(entropy) = fresh_entropy() else {
            tracing::error!("the system's random source failed: dropped a message or command");
            return;
        };
        let outputs = call(&mut self.engine, self.clock.now_ms(), entropy, &self.overlay);
        self.unreadable = self.overlay.take_failure();
        if self.unreadable.is_some() {
            return; // Discard the outputs: they are based on a failed read.
        }
        for output in outputs {
            self.output(output).await;
        }
        self.release();
    }

    async fn output(&mut self, output: Output) {
        match output {
            Output::Persist { number, writes } => {
                self.requested = number;
                let batch = (number, self.overlay.add(number, writes));
                // Ignore a send error: the store's writer thread ends only after reporting a
                // failure, which the event loop sees next.
                drop(self.batches.send(batch).await);
            }
            Output::Send { link, after, payload } => {
                let message = match payload {
                    Payload::Message(message) => Some(message),
                    Payload::Item(key) => self.framed(&key),
                };
                self.defer(after, message.map(|message| Action::Send(link, message)));
            }
            Output::Publish { after, key } => {
                let item = self.overlay.item(&key);
                self.defer(after, item.map(Action::Publish));
            }
            Output::GossipVerdict { after, handle, verdict } => {
                self.defer(after, Some(Action::Validate(handle, verdict)));
            }
            Output::CloseLink { link, reason } => {
                tracing::info!(link = link.0, ?reason, "closing a link");
                self.links.close(link);
            }
            // The bank's cursor follows its records into the store, so it need not wait for them.
            Output::Answer { id, answer, .. } if self.is_publishing_own => self.answer(id, answer),
            Output::Answer { after, id, answer } => {
                self.defer(after, Some(Action::Answer(id, answer)));
            }
            Output::Event {
                event: Event::ItemNew { key: Key::Grant(..) | Key::Checkpoint(_) },
                ..
            } if self.is_publishing_own => {}
            Output::Event { after, event } => {
                route_log::entry(&self.engine, &event, self.source);
                let item = match &event {
                    Event::ItemNew { key } => self.overlay.item(key),
                    Event::Intake { bytes } => Some(bytes.clone()),
                    _ => None,
                };
                match self.has_bank {
                    true => self.emit_event(event, item),
                    false => self.defer(after, Some(Action::Event(event, item))),
                }
            }
            Output::WakeAt { ms } => {
                let wait = Duration::from_millis(ms.saturating_sub(self.clock.now_ms()));
                self.wake_at = Some(Instant::now() + wait);
            }
        }
    }

    fn framed(&self, key: &Key) -> Option<Vec<u8>> {
        let item = self.overlay.item(key)?;
        let mut message = Vec::with_capacity(item.len() + 1);
        message.push(TAG_ITEM);
        message.extend_from_slice(&item);
        Some(message)
    }

    /// Defers a reply until all writes requested so far are durable.
    fn reply_when_durable(&mut self, tell: DeferredReply) {
        self.defer(self.requested, Some(Action::Reply(tell)));
        self.release();
    }

    fn defer(&mut self, after: u64, action: Option<Action>) {
        self.deferred.extend(action.map(|action| (after, action)));
    }

    /// Executes deferred actions whose writes are durable, in order.
    fn release(&mut self) {
        while self.deferred.front().is_some_and(|(after, _)| *after <= self.durable) {
            let Some((_, action)) = self.deferred.pop_front() else { return };
            match action {
                Action::Send(link, message) => {
                    if self.links.send(link, message) {
                        tracing::info!(link = link.0, "closing a link: its peer is too slow");
                        self.counters.send_queue.fetch_add(1, Ordering::Relaxed);
                        self.links.close(link);
                    }
                }
                Action::Publish(bytes) => self.gossip(Gossip::Publish(bytes)),
                Action::Validate(handle, verdict) => {
                    if let Some(message) = self.waiting.remove(&handle) {
                        self.gossip(Gossip::Validate(message, verdict_of(verdict)));
                    }
                }
                Action::Answer(id, answer) => self.answer(id, answer),
                Action::Reply(tell) => tell(),
                Action::Bluetooth(ask) => self.send_ble_command(ask),
                Action::Event(event, item) => self.emit_event(event, item),
            }
        }
    }

    fn answer(&mut self, id: u64, answer: Answer) {
        if let Some(reply) = self.answers.remove(&id) {
            drop(reply.send(answer)); // The caller may have gone away.
        }
    }

    fn emit_event(&mut self, event: Event, item: Option<Vec<u8>>) {
        match &event {
            Event::Synced { link, in_sync } => self.links.synced(*link, *in_sync),
            Event::LinkProved { link, author } if !self.uplinks.verify(*link, author) => {
                // Drop the send queue too: an impostor posing as a village hub must not learn whom
                // this device pays.
                self.links.close(*link);
                self.links.down(*link);
            }
            Event::Stopped => {
                tracing::error!(
                    "this key has signed elsewhere, so signing is disabled here: enrol a new key"
                );
            }
            Event::BankFault { held, .. } => {
                tracing::warn!(%held, "a bank has signed two records that contradict each other")
            }
            _ => {}
        }
        if let Err(mpsc::error::TrySendError::Full(_)) =
            self.event_sender.try_send(DaemonEvent { event, item })
        {
            self.missed.store(true, Ordering::Release);
            self.counters.events.fetch_add(self.filters.into(), Ordering::Relaxed);
        }
    }

    fn gossip(&self, what: Gossip) {
        if self.gossip.try_send(what).is_err() {
            self.counters.gossip.fetch_add(1, Ordering::Relaxed);
            tracing::debug!("gossip queue full: deferring to reconciliation");
        }
    }
}

impl Drop for Driver {
    fn drop(&mut self) {
        tracing::info!(store = %self.store.dir().display(), "daemon stopped");
    }
}

fn verdict_of(verdict: Acceptance) -> libp2p::Acceptance {
    match verdict {
        Acceptance::Accept => libp2p::Acceptance::Accept,
        Acceptance::Ignore => libp2p::Acceptance::Ignore,
        Acceptance::Reject => libp2p::Acceptance::Reject,
    }
}

/// Waits for the next Bluetooth event. Never completes if Bluetooth is disabled.
async fn next_ble_event(air: &mut Option<ble::Events>) -> Option<ble::Event> {
    match air {
        Some(events) => events.next().await,
        None => std::future::pending().await,
    }
}

/// Returns 32 random bytes for one engine call.
fn fresh_entropy() -> Result<[u8; 32], Stopped> {
    let mut entropy = [0; 32];
    getrandom::fill(&mut entropy).map_err(|_| Stopped)?;
    Ok(entropy)
}
