//! Event loop (owner task) of the libp2p transport. It runs the swarm, tracks connections and
//! admits them as links.
//!
//! It never blocks on the application: undelivered events queue up to a limit, after which the
//! swarm is not polled. Stream tasks do the link IO, [`Targets`] schedules dialling, and the
//! application validates gossip.

use std::collections::{BTreeSet, HashMap, VecDeque};
use std::net::SocketAddr;
use std::time::Duration;

use futures::StreamExt;
use hundi_transports::link::{CloseReason, LinkId};
use hundi_transports::rate::Bucket;
use libp2p::swarm::dial_opts::DialOpts;
use libp2p::swarm::{self, ConnectionDenied, ConnectionId, ListenError, SwarmEvent};
use libp2p::{PeerId, Swarm, connection_limits};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, sleep_until};

use crate::address::{from_multiaddr, is_dialable, to_multiaddr};
use crate::behaviour::{Behaviour, BehaviourEvent};
use crate::config::{Config, ReachList};
use crate::counters::Limit;
use crate::event::{DialError, Event};
use crate::handle::{Command, Shared};
use crate::limits::{
    EVENTS_WINDOW, GOODBYE_TIMEOUT, LISTEN_ADDRESSES_MAX, Limits, OPENING_TIMEOUT,
};
use crate::links::LinksEvent;
use crate::targets::Targets;
use crate::task::{self, AdmissionDecision, Report};

mod admission;
mod gossip;
mod neighbours;

use gossip::PendingGossip;

/// Capacity of the queue from the per-stream tasks to the event loop. Can be small, because the
/// event loop drains it promptly.
const REPORTS_WINDOW: usize = 64;

/// State of the libp2p transport's event loop (owner task).
pub(crate) struct Owner {
    swarm: Swarm<Behaviour>,
    me: PeerId,
    network_tag: String,
    limits: Limits,
    started: Instant,
    commands: mpsc::Receiver<Command>,
    reports: mpsc::Receiver<Report>,
    reports_sender: mpsc::Sender<Report>,
    events: mpsc::Sender<Event>,
    outbox: VecDeque<Event>,
    shared: Shared,
    listening: BTreeSet<SocketAddr>,
    targets: Targets,
    /// Time at which to re-add the peers that were evicted from the full mDNS address table.
    readmit_at: Option<Instant>,
    /// Dials in progress, with their address and whether the application requested them.
    dialling: HashMap<ConnectionId, Dial>,
    connections: HashMap<ConnectionId, Connection>,
    links: HashMap<PeerId, Link>,
    /// Streams whose admission waits until the same peer's older link has closed.
    waiting: HashMap<PeerId, PendingAdmission>,
    gossip: PendingGossip,
    next_link: u64,
    stopping: Option<Instant>,
}

#[derive(Clone, Copy)]
struct Dial {
    address: SocketAddr,
    is_explicit: bool,
}

/// A connection that libp2p has established.
struct Connection {
    peer: PeerId,
    remote: SocketAddr,
    dial: Option<Dial>,
    established: Instant,
    phase: Phase,
    /// Whether libp2p has closed the connection while its stream task is still running.
    closed: bool,
}

/// Lifecycle phase of a connection.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// The link stream has not been negotiated yet.
    Waiting,
    /// The stream task is running, during the handshake or as a link.
    Running,
    /// The connection is closing and produces no more events.
    Done,
}

/// A peer's only link, tracked from its admission onwards.
struct Link {
    link: LinkId,
    connection: ConnectionId,
    /// The dialled address and the addresses that the peer announced.
    addresses: BTreeSet<SocketAddr>,
    close_request: watch::Sender<Option<CloseReason>>,
    up: bool,
    gossip: Bucket,
    rejects: Bucket,
}

struct PendingAdmission {
    connection: ConnectionId,
    listening: Vec<SocketAddr>,
    reply: oneshot::Sender<AdmissionDecision>,
}

impl Owner {
    pub(crate) fn new(
        swarm: Swarm<Behaviour>,
        config: Config,
        shared: Shared,
        commands: mpsc::Receiver<Command>,
        events: mpsc::Sender<Event>,
    ) -> Self {
        let (reports_sender, reports) = mpsc::channel(REPORTS_WINDOW);
        let mut targets = Targets::default();
        targets.set_list(Duration::ZERO, config.reach);
        Owner {
            me: *swarm.local_peer_id(),
            swarm,
            network_tag: config.network_tag,
            limits: config.limits,
            started: Instant::now(),
            commands,
            reports,
            reports_sender,
            events,
            outbox: VecDeque::new(),
            shared,
            listening: BTreeSet::new(),
            targets,
            readmit_at: None,
            dialling: HashMap::new(),
            connections: HashMap::new(),
            links: HashMap::new(),
            waiting: HashMap::new(),
            gossip: PendingGossip::default(),
            next_link: 0,
            stopping: None,
        }
    }

    pub(crate) async fn run(mut self) {
        let events = self.events.clone();
        while !self.is_stopped() {
            let wake = self.next_wake();
            tokio::select! {
                permit = events.reserve(), if !self.outbox.is_empty() => match permit {
                    Ok(permit) => {
                        if let Some(event) = self.outbox.pop_front() {
                            permit.send(event);
                        }
                    }
                    Err(_) => self.stop(),
                },
                () = events.closed(), if self.stopping.is_none() => self.stop(),
                command = self.commands.recv(), if self.stopping.is_none() => match command {
                    Some(command) => self.on_command(command),
                    None => self.stop(),
                },
                Some(report) = self.reports.recv() => self.on_report(report),
                event = self.swarm.select_next_some(), if self.outbox.len() < EVENTS_WINDOW => {
                    self.on_swarm(event);
                }
                () = sleep_until(wake) => {}
            }
            self.on_time();
        }
    }

    fn now(&self) -> Duration {
        self.started.elapsed()
    }

    fn is_stopped(&self) -> bool {
        self.stopping.is_some_and(|deadline| {
            Instant::now() >= deadline || (self.links.is_empty() && self.outbox.is_empty())
        })
    }

    /// Returns the time of the next timer: a dial, an opening timeout or the shutdown deadline.
    fn next_wake(&self) -> Instant {
        let due = self.targets.next_due().map(|due| self.started + due);
        let due = due.into_iter().chain(self.readmit_at).min();
        let waiting =
            self.connections.values().filter(|connection| connection.phase == Phase::Waiting);
        let opening = waiting.map(|connection| connection.established + OPENING_TIMEOUT).min();
        let idle = Instant::now() + OPENING_TIMEOUT;
        [due.filter(|_| self.stopping.is_none()), opening, self.stopping]
            .into_iter()
            .flatten()
            .fold(idle, Instant::min)
    }

    fn on_time(&mut self) {
        if self.stopping.is_none() {
            self.readmit_displaced();
            self.rotate();
            for address in self.targets.take_due(self.now()) {
                self.dial(Dial { address, is_explicit: false });
            }
        }
        let late = self.connections.iter().filter(|(_, connection)| {
            connection.phase == Phase::Waiting
                && connection.established.elapsed() >= OPENING_TIMEOUT
        });
        let late: Vec<ConnectionId> = late.map(|(id, _)| *id).collect();
        for id in late {
            self.abort_connection(id, "no stream was opened in time");
        }
    }

    /// Closes a connection, and reports a failed dial if it had no stream yet.
    fn abort_connection(&mut self, id: ConnectionId, reason: &str) {
        self.swarm.close_connection(id);
        let connection = self.connections.get_mut(&id);
        if let Some(connection) = connection.filter(|known| known.phase == Phase::Waiting) {
            connection.phase = Phase::Done;
            if let Some(dial) = connection.dial {
                self.dial_failed(dial, reason);
            }
        }
    }

    fn stop(&mut self) {
        if self.stopping.is_none() {
            self.stopping = Some(Instant::now() + 2 * GOODBYE_TIMEOUT);
            for link in self.links.values() {
                request_close(link, CloseReason::Stopped);
            }
        }
    }

    fn on_command(&mut self, command: Command) {
        match command {
            Command::Dial { address, reply } => {
                let allowed = self.targets.is_reachable([address].iter());
                if allowed {
                    self.dial_explicit(address);
                }
                // The caller may have stopped waiting for the reply.
                let _ = reply.send(if allowed {
                    Ok(())
                } else {
                    Err(DialError::NotReachable { address })
                });
            }
            Command::Close { link } => {
                if let Some(link) = self.links.values().find(|other| other.link == link) {
                    request_close(link, CloseReason::ClosedHere);
                }
            }
            Command::Publish { bytes, reply } => {
                let _ = reply.send(self.publish(bytes));
            }
            Command::Validate { message, verdict } => self.validate(message, verdict),
            Command::SetReach { reach, reply } => {
                self.set_reach(reach);
                let _ = reply.send(());
            }
            Command::SetPeers { peers, reply } => {
                self.shared.listed.set_peers(&peers);
                self.targets.set_peers(self.now(), peers);
                self.mark_linked();
                let _ = reply.send(());
            }
            Command::Stop => self.stop(),
        }
    }

    /// Handles an explicit dial. If the address already has a link, instead protects that link from
    /// being closed to make room for another mDNS peer.
    fn dial_explicit(&mut self, address: SocketAddr) {
        match self.links.values().find(|link| link.addresses.contains(&address)) {
            Some(link) => link.addresses.iter().for_each(|address| self.targets.pin(*address)),
            None => self.dial(Dial { address, is_explicit: true }),
        }
    }

    fn set_reach(&mut self, reach: Option<ReachList>) {
        self.targets.set_list(self.now(), reach);
        self.mark_linked();
        for link in self.links.values() {
            if !self.targets.is_reachable(link.addresses.iter()) {
                // Simulate moving out of range: close immediately, without a goodbye message.
                request_close(link, CloseReason::NotReachable);
                self.swarm.close_connection(link.connection);
            }
        }
    }

    /// Updates the dial scheduler with the addresses that already have a link.
    fn mark_linked(&mut self) {
        let now = self.now();
        for address in self.links.values().flat_map(|link| self.served_by(link)).collect::<Vec<_>>()
        {
            self.targets.linked(now, address);
        }
    }

    /// Returns the addresses that need no dial while this link is up. Merely announcing a
    /// configured peer's address must not stop this node from dialling it.
    fn served_by(&self, link: &Link) -> Vec<SocketAddr> {
        let is_served = |address: &SocketAddr| {
            !self.targets.is_peer(*address) || self.shared.listed.is_verified(link.link, *address)
        };
        link.addresses.iter().copied().filter(is_served).collect()
    }

    fn dial(&mut self, dial: Dial) {
        if self.listening.contains(&dial.address) || !is_dialable(dial.address) {
            self.dial_failed(dial, "this node's own address, or none that can be dialled");
            return;
        }
        // Use a new source port: a reused one cannot reconnect to the same address for a minute.
        let options = DialOpts::unknown_peer_id()
            .address(to_multiaddr(dial.address))
            .allocate_new_port()
            .build();
        let id = options.connection_id();
        match self.swarm.dial(options) {
            Ok(()) => {
                self.dialling.insert(id, dial);
            }
            Err(error) => self.on_dial_error(dial, &error),
        }
    }

    fn on_dial_error(&mut self, dial: Dial, error: &swarm::DialError) {
        if let swarm::DialError::Denied { cause } = error {
            self.count_denial(cause);
        }
        self.dial_failed(dial, &error.to_string());
    }

    fn count_denial(&self, cause: &ConnectionDenied) {
        if cause.downcast_ref::<connection_limits::Exceeded>().is_some() {
            self.shared.counters.count(Limit::Connections);
        }
    }

    fn dial_failed(&mut self, dial: Dial, reason: &str) {
        tracing::debug!(address = %dial.address, reason, "dial failed");
        self.targets.failed(self.now(), dial.address, jitter());
        if dial.is_explicit {
            let (address, reason) = (dial.address, reason.to_owned());
            self.outbox.push_back(Event::DialFailed { address, reason });
        }
    }

    fn on_swarm(&mut self, event: SwarmEvent<BehaviourEvent>) {
        match event {
            SwarmEvent::NewListenAddr { address, .. } => {
                if let Some(address) = from_multiaddr(&address) {
                    self.listening.insert(address);
                    self.outbox.push_back(Event::Listening { address });
                }
            }
            SwarmEvent::ExpiredListenAddr { address, .. } => {
                if let Some(address) = from_multiaddr(&address) {
                    self.listening.remove(&address);
                    self.outbox.push_back(Event::ListeningStopped { address });
                }
            }
            SwarmEvent::ConnectionEstablished { peer_id, connection_id, endpoint, .. } => {
                let dial = self.dialling.remove(&connection_id);
                let Some(remote) = from_multiaddr(endpoint.get_remote_address()) else {
                    self.swarm.close_connection(connection_id);
                    return;
                };
                if let Some(Dial { address, is_explicit: false }) = dial
                    && self.targets.defer(self.now(), address, peer_id)
                {
                    // This peer recently dropped our link and has not restarted since. Close before
                    // the link handshake, so that it does not drop another node to make room.
                    self.swarm.close_connection(connection_id);
                    return;
                }
                let established = Instant::now();
                let (peer, phase, closed) = (peer_id, Phase::Waiting, false);
                let connection = Connection { peer, remote, dial, established, phase, closed };
                self.connections.insert(connection_id, connection);
            }
            SwarmEvent::OutgoingConnectionError { connection_id, error, .. } => {
                if let Some(dial) = self.dialling.remove(&connection_id) {
                    self.on_dial_error(dial, &error);
                }
            }
            SwarmEvent::IncomingConnectionError {
                error: ListenError::Denied { cause }, ..
            } => {
                self.count_denial(&cause);
            }
            SwarmEvent::ConnectionClosed { connection_id, .. } => {
                self.abort_connection(connection_id, "closed during the handshake");
                match self.connections.get_mut(&connection_id) {
                    // Keep the entry until the stream task reports that it has ended.
                    Some(connection) if connection.phase == Phase::Running => {
                        connection.closed = true;
                    }
                    _ => {
                        self.connections.remove(&connection_id);
                    }
                }
            }
            SwarmEvent::Behaviour(BehaviourEvent::Links(event)) => self.on_links(event),
            SwarmEvent::Behaviour(BehaviourEvent::Gate(event)) => self.on_gossip(event),
            SwarmEvent::Behaviour(BehaviourEvent::Mdns(event)) => self.on_mdns(event),
            _ => {}
        }
    }

    fn on_links(&mut self, event: LinksEvent) {
        match event {
            LinksEvent::Stream { connection: id, stream } => {
                let Some(connection) = self.connections.get_mut(&id) else {
                    return;
                };
                let mut nonce = [0; 32];
                if connection.phase != Phase::Waiting {
                    return;
                }
                if getrandom::fill(&mut nonce).is_err() {
                    self.abort_connection(id, "no random source");
                    return;
                }
                connection.phase = Phase::Running;
                let context = task::Context {
                    connection: id,
                    me: self.me,
                    peer: connection.peer,
                    dialled: connection.dial.is_some(),
                    remote: connection.remote,
                    network_tag: self.network_tag.clone(),
                    nonce,
                    listening: self.announced_addresses(),
                    limits: self.limits,
                    counters: self.shared.counters.clone(),
                    reports: self.reports_sender.clone(),
                    events: self.events.clone(),
                };
                tokio::spawn(task::run(stream, context));
            }
            LinksEvent::Foreign { connection: id } => {
                let dial = self.connections.get(&id).and_then(|connection| connection.dial);
                self.abort_connection(id, "the peer is on another network");
                if let Some(dial) = dial {
                    // mDNS will announce the address again if its node joins this network.
                    self.targets.forget(self.now(), dial.address);
                    self.outbox.push_back(Event::OtherNetwork { address: dial.address });
                }
            }
        }
    }

    /// Returns this node's dialable listen addresses, for the opening message.
    fn announced_addresses(&self) -> Vec<SocketAddr> {
        let stated: Vec<_> = self.listening.iter().copied().filter(|it| is_dialable(*it)).collect();
        if stated.len() > LISTEN_ADDRESSES_MAX {
            self.shared.counters.count(Limit::ListenAddresses);
        }
        stated
    }

    fn on_report(&mut self, report: Report) {
        match report {
            Report::RequestAdmission { connection, listening, reply } => {
                self.decide_admission(PendingAdmission { connection, listening, reply });
            }
            Report::Up { connection } => {
                let up = self.links.values_mut().find(|link| link.connection == connection);
                if let Some(link) = up {
                    link.up = true;
                    self.swarm.behaviour_mut().gate.open(connection);
                }
            }
            Report::Ended { connection, outcome } => self.on_ended(connection, outcome),
        }
    }
}

/// Asks a link's task to close it. Only the first reason is kept.
fn request_close(link: &Link, reason: CloseReason) {
    link.close_request.send_if_modified(|order| {
        let first = order.is_none();
        if first {
            *order = Some(reason);
        }
        first
    });
}

/// Returns random jitter for a backoff delay, or zero if the random number generator fails.
fn jitter() -> u16 {
    let mut bytes = [0; 2];
    let _ = getrandom::fill(&mut bytes);
    u16::from_le_bytes(bytes)
}
