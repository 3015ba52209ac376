//! Platform-independent Bluetooth state machine for one device.
//!
//! It decides what to advertise, when to scan and which peers to connect to, and runs one [`Link`]
//! per connection. A driver for BlueZ or a phone's API executes the outputs, reports their results
//! and calls again at [`Radio::deadline`]. `docs/protocol/ble.md` specifies the contract for each
//! callback.

use std::collections::BTreeMap;

use crate::ble::advertisement::{Advertisement, Beacon, fingerprint};
use crate::ble::contacts::{Address, Choice, Contacts, LocalNodeState};
use crate::ble::entropy::Entropy;
use crate::ble::hint::Session;
use crate::ble::limits::{FRAGMENT_BYTES_MAX, FRAGMENT_BYTES_MIN};
use crate::ble::link::{Callee, Event, GREETING_BYTES, Link, Setting};
use crate::ble::scan::ScanPlan;
use crate::channel::LinkKey;
use crate::limits::MESSAGE_BYTES_MAX;
use crate::link::{LinkEvent, LinkId, LinkInfo, SendError};

mod attempt;
mod connection;
mod interface;
mod plan;
mod search;

pub use interface::{Config, ConnectionId, Input, Output, Role};

use attempt::Attempt;
use connection::Connection;
use search::{Parked, Search};

/// All-zero value sent in the handshake in place of this node's advertised id when that must stay
/// hidden.
const NO_GREETING: [u8; GREETING_BYTES] = [0; GREETING_BYTES];

/// Bluetooth state machine of one device (sans-IO).
///
/// A driver runs it in a loop:
///
/// 1. Pass each platform event or command to [`Radio::handle`] as an [`Input`], starting with
///    [`Input::Powered`].
/// 2. Execute the returned [`Output`]s in order, and cancel any [`Radio::obsolete_attempt`].
/// 3. Serve [`Radio::beacon`] in the INFO characteristic.
/// 4. Pass [`Input::Time`] at [`Radio::deadline`].
///
/// All times are milliseconds on the driver's monotonic clock.
#[derive(Debug)]
pub struct Radio {
    config: Config,
    entropy: Entropy,
    contacts: Contacts,
    scan: ScanPlan,
    powered: bool,
    id: [u8; 4],
    rotate_at_ms: u64,
    digest: [u8; 32],
    /// Number of this device's newest payment that has no receipt yet.
    awaits: Option<u32>,
    /// The active advertisement and its start time.
    advertised: Option<(Advertisement, u64)>,
    /// The last advertisement sent from the current address.
    last_advertisement: Option<Advertisement>,
    new_address: bool,
    invited: Option<(Session, LinkKey)>,
    /// Time until which a payer is expected, which suspends mesh scans and connection attempts.
    expecting_until_ms: Option<u64>,
    search: Option<Search>,
    parked: Option<Parked>,
    connecting: Option<Attempt>,
    connections: BTreeMap<ConnectionId, Connection>,
    links: u64,
    /// Next time at which a peer's backoff ends.
    choose_at_ms: Option<u64>,
}

impl Radio {
    /// Creates a radio whose adapter is off. `entropy` must be fresh and secret, because all link
    /// keys are derived from it.
    pub fn new(now_ms: u64, config: Config, entropy: [u8; 32]) -> Self {
        let mut entropy = Entropy::new(entropy);
        let [a, b, c, d, ..] = entropy.next();
        let mut radio = Radio {
            contacts: Contacts::new(config.patience),
            scan: ScanPlan::new(config.scan),
            config,
            entropy,
            powered: false,
            id: [a, b, c, d],
            rotate_at_ms: 0,
            digest: [0; 32],
            awaits: None,
            advertised: None,
            last_advertisement: None,
            new_address: true,
            invited: None,
            expecting_until_ms: None,
            search: None,
            parked: None,
            connecting: None,
            connections: BTreeMap::new(),
            links: 0,
            choose_at_ms: None,
        };
        radio.rotate_at_ms = now_ms + radio.rotation_ms();
        radio
    }

    /// Returns the beacon to serve in the INFO characteristic, or `None` while a payment session is
    /// advertised.
    pub fn beacon(&self) -> Option<Beacon> {
        self.invited.is_none().then(|| self.own_beacon())
    }

    fn own_beacon(&self) -> Beacon {
        Beacon { fingerprint: fingerprint(&self.digest, self.id), id: self.id }
    }

    pub(super) fn local_state(&self) -> LocalNodeState {
        let seen = matches!(self.advertised, Some((Advertisement::Mesh(_), _)));
        LocalNodeState { id: self.id, held: self.digest, awaits: self.awaits, seen }
    }

    /// Returns the id to send in a handshake. It is zeros while a payment session is advertised, so
    /// that peers cannot link the session to this node.
    fn greeting(&self) -> [u8; GREETING_BYTES] {
        if self.invited.is_none() { self.id } else { NO_GREETING }
    }

    /// Processes one input and returns the outputs to execute, in order. There are at most a few
    /// per connection.
    #[must_use]
    pub fn handle(&mut self, now_ms: u64, input: Input) -> Vec<Output> {
        let mut outputs = Vec::new();
        // Skip planning for data inputs, which are frequent and do not affect peer selection.
        let planned = !matches!(input, Input::Received { .. } | Input::Sent { .. });
        self.apply_input(now_ms, input, &mut outputs);
        self.use_parked(now_ms, &mut outputs);
        let ended = self.run_links(now_ms, &mut outputs);
        if planned || ended {
            self.plan(now_ms, &mut outputs);
        }
        outputs
    }

    /// Queues a message on a link. Call [`Radio::handle`] with [`Input::Time`] afterwards to
    /// transmit it.
    ///
    /// # Errors
    /// Returns [`SendError`] if the message is empty or too long, the link is not open, or its send
    /// buffer is full.
    pub fn send(&mut self, now_ms: u64, link: LinkId, bytes: &[u8]) -> Result<(), SendError> {
        let connection = self.connection_for_link(link).ok_or(SendError::NoLink)?;
        connection.link.send(bytes)?;
        connection.last_message_ms = now_ms;
        Ok(())
    }

    /// Returns whether the radio would connect to a device now, and if not, why. For diagnostics.
    pub fn judge(&self, now_ms: u64, address: Address) -> Choice {
        self.contacts.judge(now_ms, &self.local_state(), address)
    }

    /// Returns the UUID advertised by the payee that this payer is searching for, for use as a scan
    /// filter.
    pub fn searched_session(&self) -> Option<[u8; 16]> {
        self.search.as_ref().map(|search| search.session.uuid)
    }

    /// Returns the address of each peer whose link is up, with its unauthenticated advertised id if
    /// it sent one.
    pub fn peers(&self) -> impl Iterator<Item = (Address, Option<[u8; 4]>)> {
        let linked = self.connections.values().filter(|connection| connection.id.is_some());
        linked.map(|connection| (connection.address, connection.greeting))
    }

    /// Ends the pause between two mesh scans. Call [`Radio::handle`] with [`Input::Time`]
    /// afterwards.
    pub fn skip_scan_pause(&mut self) {
        self.scan.skip_pause();
    }

    /// Returns the time at which the driver must next pass [`Input::Time`], if any.
    pub fn deadline(&self) -> Option<u64> {
        let links = self.connections.values().filter_map(|connection| {
            connection.deadline(self.config.unsent_max, self.config.idle_ms)
        });
        let search = self.search.as_ref().map(|search| search.until_ms);
        let links = links.chain(search);
        if !self.powered {
            return links.min();
        }
        let fingerprint = self.advertised.filter(|(shown, _)| *shown != self.advertisement());
        let advertise = fingerprint.map(|(_, since_ms)| since_ms + self.config.advertise_ms);
        let scan = self.scan.deadline(self.want());
        let others =
            [self.rotation_deadline(), advertise, scan, self.choose_at_ms, self.expecting_until_ms];
        links.chain(others.into_iter().flatten()).min()
    }

    fn apply_input(&mut self, now_ms: u64, input: Input, outputs: &mut Vec<Output>) {
        match input {
            Input::Powered(powered) => self.power(now_ms, powered),
            Input::Sighted { address, sighting } => {
                self.contacts.see(now_ms, address, &sighting);
                if let Some(search) = &mut self.search {
                    search.record_sighting(now_ms, address, &sighting);
                }
            }
            Input::Connected { connection, address, role, bytes_max, beacon } => {
                self.connected(now_ms, connection, address, role, bytes_max, beacon, outputs);
            }
            Input::ConnectFailed { address } => self.connect_failed(now_ms, address),
            Input::BytesMax { connection, bytes_max } => {
                if let Some(connection) = self.connections.get_mut(&connection) {
                    connection.bytes_max = clamp_fragment_size(bytes_max);
                } else if let Some(parked) = self.parked.as_mut().filter(|it| it.id == connection) {
                    parked.bytes_max = bytes_max;
                }
            }
            Input::Received { connection, bytes } => self.received(now_ms, connection, &bytes),
            Input::Sent { connection } => {
                if let Some(connection) = self.connections.get_mut(&connection) {
                    connection.unsent = connection.unsent.saturating_sub(1);
                }
            }
            Input::Disconnected { connection } => {
                if let Some(connection) = self.connections.get_mut(&connection) {
                    connection.gone = true;
                    connection.link.disconnected(now_ms);
                    // Re-advertise, because a connection stops legacy advertising.
                    self.advertised = None;
                }
                self.lose_parked(now_ms, connection);
            }
            Input::ScanLost => self.scan.lost(),
            Input::Hold(held) => self.digest = held,
            Input::Await(newest) => self.awaits = newest,
            Input::Invite(invited) => {
                self.expecting_until_ms = invited.as_ref().map(|_| now_ms + self.config.expect_ms);
                self.invited = invited;
            }
            Input::Pay { session, first, until_ms } => {
                self.begin_search(now_ms, Search::new(session, Some(first), until_ms));
            }
            Input::Pause(link) | Input::Resume(link) => {
                let paused = matches!(input, Input::Pause(_));
                if let Some(connection) = self.connection_for_link(link) {
                    // Time spent paused is not idle time.
                    if connection.paused {
                        connection.last_message_ms = now_ms;
                    }
                    connection.paused = paused;
                }
            }
            Input::Close(link) => {
                if let Some(connection) = self.connection_for_link(link) {
                    connection.link.close(now_ms);
                    connection.paused = false;
                }
            }
            Input::Time => {}
        }
    }

    fn connection_for_link(&mut self, link: LinkId) -> Option<&mut Connection> {
        self.connections.values_mut().find(|connection| connection.id == Some(link))
    }

    fn power(&mut self, now_ms: u64, powered: bool) {
        if powered == self.powered {
            return;
        }
        self.powered = powered;
        // Any power change ends all advertising, scanning and connections.
        (self.advertised, self.connecting, self.parked) = (None, None, None);
        self.scan.lost();
        self.contacts.forget_connections();
        for connection in self.connections.values_mut() {
            connection.gone = true;
            connection.link.disconnected(now_ms);
        }
    }

    #[expect(clippy::too_many_arguments, reason = "the fields of one input")]
    fn connected(
        &mut self,
        now_ms: u64,
        id: ConnectionId,
        address: Address,
        role: Role,
        bytes_max: usize,
        beacon: Option<Beacon>,
        outputs: &mut Vec<Output>,
    ) {
        let asked =
            self.connecting.take_if(|asked| role == Role::Central && asked.address == address);
        if let Some(session) = asked.and_then(|asked| asked.session) {
            self.parked = Some(Parked { id, address, bytes_max, session });
            return;
        }
        let entropy = self.entropy.next();
        let greeting = self.greeting();
        let setting = Setting { network: &self.config.network, greeting, entropy };
        let link = match role {
            Role::Peripheral => Link::respond(now_ms, &setting, self.invited.clone()),
            Role::Central => {
                self.contacts.connected(now_ms, address);
                Link::initiate(now_ms, &setting, Callee::Stranger)
            }
        };
        let mut connection = Connection::new(now_ms, address, role, link, false);
        connection.bytes_max = clamp_fragment_size(bytes_max);
        let kept = usize::from(self.invited.is_none());
        let full = self.occupied() + kept >= self.config.connections_max;
        let own = self.local_state();
        let same = beacon
            .is_some_and(|beacon| self.contacts.is_left_in_sync(now_ms, &own, address, &beacon));
        let turned_away = full && role == Role::Peripheral || self.blocks_search(role);
        if turned_away || same {
            outputs.push(Output::Disconnect { connection: id });
            match role {
                Role::Central if same => self.contacts.finished(now_ms, address),
                Role::Central => self.contacts.left(address),
                Role::Peripheral => {}
            }
            return;
        }
        self.advertised = None;
        self.connections.insert(id, connection);
    }

    fn received(&mut self, now_ms: u64, id: ConnectionId, bytes: &[u8]) {
        let greeting = self.greeting();
        let Some(connection) = self.connections.get_mut(&id) else {
            return;
        };
        let tag = connection.link.tag();
        // Restarting the link must not extend the handshake timeout of a peer that has not
        // completed it.
        let since_ms = connection.link.unconfirmed_since_ms().unwrap_or(now_ms);
        if connection.link.receive(now_ms, bytes) {
            let entropy = self.entropy.next();
            let setting = Setting { network: &self.config.network, greeting, entropy };
            let link = Link::respond(since_ms, &setting, self.invited.clone());
            connection.replace_link(now_ms, link);
            connection.link.receive(now_ms, bytes);
        }
        if connection.link.tag() != tag {
            self.refuse_used_tag(id);
        }
    }

    /// Aborts a link whose two-byte identifier (tag) is already in use. Notifications may reach
    /// every central, so a duplicate would corrupt the other link.
    fn refuse_used_tag(&mut self, id: ConnectionId) {
        let tag_of = |connection: &Connection| match connection.role {
            Role::Peripheral => connection.link.tag(),
            Role::Central => None,
        };
        let tag = self.connections.get(&id).and_then(tag_of);
        let others = self.connections.iter().filter(|(other, _)| **other != id);
        let used =
            others.filter_map(|(_, connection)| tag_of(connection)).any(|of| tag == Some(of));
        if used && let Some(connection) = self.connections.get_mut(&id) {
            connection.link.forget();
        }
    }

    /// Returns the number of connection slots in use.
    fn occupied(&self) -> usize {
        self.connections.values().filter(|connection| !connection.gone).count()
            + usize::from(self.parked.is_some())
    }

    /// Runs every link's timers, transmissions and events. Returns whether any link ended.
    fn run_links(&mut self, now_ms: u64, outputs: &mut Vec<Output>) -> bool {
        let mut ended = false;
        let ids: Vec<ConnectionId> = self.connections.keys().copied().collect();
        for id in ids {
            let Some(connection) = self.connections.get_mut(&id) else { continue };
            connection.on_time(now_ms, self.config.idle_ms);
            connection.transmit(now_ms, id, self.config.unsent_max, outputs);
            while let Some(event) = self.next_event(now_ms, id) {
                ended |= matches!(event, Event::Down(_));
                self.on_event(now_ms, id, event, outputs);
            }
            let Some(connection) = self.connections.get_mut(&id) else { continue };
            connection.transmit(now_ms, id, self.config.unsent_max, outputs);
            if connection.gone && connection.ended {
                self.connections.remove(&id);
            } else if connection.link.is_over(now_ms) && !connection.disconnect_requested {
                connection.disconnect_requested = true;
                outputs.push(Output::Disconnect { connection: id });
            }
        }
        ended
    }

    fn next_event(&mut self, now_ms: u64, id: ConnectionId) -> Option<Event> {
        let connection =
            self.connections.get_mut(&id).filter(|connection| !connection.is_held())?;
        connection.next_event(now_ms)
    }

    fn on_event(&mut self, now_ms: u64, id: ConnectionId, event: Event, outputs: &mut Vec<Output>) {
        let Some(connection) = self.connections.get_mut(&id) else { return };
        match (event, connection.id) {
            (Event::Up { handshake_hash, greeting }, _) => {
                let greeting = greeting.filter(|id| *id != NO_GREETING);
                let link = LinkId(self.links);
                self.links += 1;
                (connection.id, connection.greeting) = (Some(link), greeting);
                if let Some(address) = greeting.and_then(|id| self.contacts.of_id(id)) {
                    // A central may connect from a different address than it advertises.
                    if connection.role == Role::Central {
                        self.contacts.left(connection.address);
                    }
                    connection.address = address;
                    self.contacts.connected(now_ms, address);
                }
                if !connection.is_payment {
                    self.contacts.asked(now_ms, connection.address, self.awaits);
                }
                connection.last_message_ms = now_ms;
                let initiator = connection.link.initiator();
                let message_bytes_max = MESSAGE_BYTES_MAX;
                let info = LinkInfo { link, handshake_hash, initiator, message_bytes_max };
                if connection.link.is_of_session() {
                    outputs.push(Output::Session { link });
                }
                outputs.push(Output::Link(LinkEvent::Up(info)));
                self.close_duplicate_link(now_ms, id);
            }
            (Event::Message(bytes), Some(link)) => {
                connection.last_message_ms = now_ms;
                if connection.is_payment {
                    // Any response from the payee completes the search.
                    connection.link.close(now_ms);
                    self.search = None;
                }
                outputs.push(Output::Link(LinkEvent::Message { link, bytes }));
            }
            (Event::Replayable(bytes), Some(link)) => outputs.push(Output::First { link, bytes }),
            (Event::Down(reason), link) => {
                let (address, role, pays) =
                    (connection.address, connection.role, connection.is_payment);
                connection.id = None;
                match (role, pays) {
                    (Role::Central, true) => {
                        self.contacts.left(address);
                        if let Some(search) = &mut self.search {
                            search.failed(now_ms);
                        }
                    }
                    (Role::Central, false) if link.is_none() => {
                        self.contacts.failed(now_ms, address);
                    }
                    (_, false) if link.is_some() => self.contacts.finished(now_ms, address),
                    _ => {}
                }
                if let Some(link) = link {
                    outputs.push(Output::Link(LinkEvent::Down { link, reason }));
                }
            }
            (Event::Message(_) | Event::Replayable(_), None) => {}
        }
    }
}

/// Deduplicates links when both peers have connected. The peer with the higher id closes the link
/// that it initiated, but only if that is the newer one, so a forged id cannot end an existing
/// link.
impl Radio {
    fn close_duplicate_link(&mut self, now_ms: u64, id: ConnectionId) {
        let Some(younger) = self.connections.get(&id) else { return };
        let Some(theirs) =
            younger.greeting.filter(|theirs| younger.link.initiator() && self.id > *theirs)
        else {
            return;
        };
        let has_older = self.connections.iter().any(|(other, connection)| {
            *other != id && connection.greeting == Some(theirs) && connection.link.is_open()
        });
        if has_older && let Some(younger) = self.connections.get_mut(&id) {
            younger.link.close(now_ms);
        }
    }
}

fn clamp_fragment_size(bytes_max: usize) -> usize {
    bytes_max.clamp(FRAGMENT_BYTES_MIN, FRAGMENT_BYTES_MAX)
}
