//! Simulator of Bluetooth devices in virtual time, which plays the part of their drivers and the
//! radio medium.
//!
//! It reproduces the quirks of real stacks: values are lost silently, notifications reach every
//! connected central, a connection stops a peripheral's advertising, and connected devices do not
//! see each other's advertisements.

use std::collections::{BTreeMap, VecDeque};

use hundi_seeded::SeededRng;
use hundi_transports::ble::advertisement;
use hundi_transports::ble::contacts::Address;
use hundi_transports::ble::info::{self, Info};
use hundi_transports::ble::radio::{Config, ConnectionId, Input, Output, Radio, Role};
use hundi_transports::link::{LinkEvent, LinkId, SendError};

/// Value size, latency and loss parameters of the simulated medium.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RadioConditions {
    pub(crate) bytes_max: usize,
    pub(crate) latency_ms: u64,
    /// Maximum random extra latency. Any value above 0 reorders fragments.
    pub(crate) jitter_ms: u64,
    pub(crate) lost_per_mille: u64,
}

impl Default for RadioConditions {
    fn default() -> Self {
        RadioConditions { bytes_max: 244, latency_ms: 15, jitter_ms: 0, lost_per_mille: 0 }
    }
}

#[derive(Debug)]
enum ScheduledEvent {
    Value { to: usize, connection: ConnectionId, bytes: Vec<u8> },
    DeliverInput { to: usize, input: Input },
    ReportSightings { scanner: usize },
    Connect { from: usize, address: Address },
}

#[derive(Clone, Copy, Debug)]
struct Pair {
    central: usize,
    peripheral: usize,
    /// Bytes that the peripheral still receives before the connection is cut.
    cut_after: Option<usize>,
}

#[derive(Debug)]
struct SimulatedDevice {
    radio: Radio,
    place: u32,
    advertises: Option<Vec<u8>>,
    scans: bool,
    address: u64,
    events: VecDeque<Output>,
    held_bytes: usize,
    paused: Vec<LinkId>,
}

/// The simulated devices, their connections and the event queue.
#[derive(Debug)]
pub(crate) struct BleSimulator {
    pub(crate) now_ms: u64,
    pub(crate) air: RadioConditions,
    /// Number of connections made so far.
    pub(crate) connections_made: usize,
    pub(crate) writes: usize,
    pub(crate) notifications: usize,
    stations: Vec<SimulatedDevice>,
    pairs: BTreeMap<ConnectionId, Pair>,
    scheduled: BTreeMap<(u64, u64), ScheduledEvent>,
    scheduled_count: u64,
    seed: u64,
    rng: SeededRng,
    made: u64,
}

/// Unread message bytes above which the simulated driver pauses a link.
const UNREAD_BYTES_MAX: usize = 65_536;

impl BleSimulator {
    pub(crate) fn new(seed: u64, air: RadioConditions) -> Self {
        BleSimulator {
            now_ms: 0,
            air,
            connections_made: 0,
            writes: 0,
            notifications: 0,
            stations: Vec::new(),
            pairs: BTreeMap::new(),
            scheduled: BTreeMap::new(),
            scheduled_count: 0,
            seed,
            rng: SeededRng::split_mix(seed),
            made: 0,
        }
    }

    pub(crate) fn add(&mut self, config: Config) -> usize {
        let at = self.stations.len();
        let mut entropy = [0; 32];
        entropy[..8].copy_from_slice(&self.seed.to_le_bytes());
        entropy[8..16].copy_from_slice(&(at as u64).to_le_bytes());
        self.stations.push(SimulatedDevice {
            radio: Radio::new(self.now_ms, config, entropy),
            place: 0,
            advertises: None,
            scans: false,
            address: at as u64,
            events: VecDeque::new(),
            held_bytes: 0,
            paused: Vec::new(),
        });
        at
    }

    pub(crate) fn radio(&self, at: usize) -> &Radio {
        &self.stations[at].radio
    }

    /// Returns a device's current advertising data.
    pub(crate) fn advertised(&self, at: usize) -> Option<&[u8]> {
        self.stations[at].advertises.as_deref()
    }

    pub(crate) fn is_scanning(&self, at: usize) -> bool {
        self.stations[at].scans
    }

    pub(crate) fn address(&self, at: usize) -> u64 {
        self.stations[at].address
    }

    pub(crate) fn connections(&self) -> usize {
        self.pairs.len()
    }

    fn schedule(&mut self, wait_ms: u64, event: ScheduledEvent) {
        self.scheduled.insert((self.now_ms + wait_ms, self.scheduled_count), event);
        self.scheduled_count += 1;
    }

    /// Moves a device, and cuts its connections to devices in other places.
    pub(crate) fn set_place(&mut self, at: usize, place: u32) {
        self.stations[at].place = place;
        let apart =
            |pair: &Pair| self.stations[pair.central].place != self.stations[pair.peripheral].place;
        let apart: Vec<ConnectionId> =
            self.pairs.iter().filter(|(_, pair)| apart(pair)).map(|(id, _)| *id).collect();
        apart.into_iter().for_each(|connection| self.disconnect(connection));
    }

    /// Connects two devices directly, without discovery.
    pub(crate) fn connect(&mut self, from: usize, to: usize) -> ConnectionId {
        let connection = ConnectionId(self.made);
        self.made += 1;
        self.connections_made += 1;
        let pair = Pair { central: from, peripheral: to, cut_after: None };
        self.pairs.insert(connection, pair);
        let bytes_max = self.air.bytes_max;
        let address = |station: &SimulatedDevice| {
            let mut address = [0; 16];
            address[..8].copy_from_slice(&station.address.to_le_bytes());
            Address(address)
        };
        let [central, peripheral] = [from, to].map(|at| address(&self.stations[at]));
        // Give the central the beacon (node id and data fingerprint) that it would read from the
        // INFO characteristic.
        let beacon = self.stations[to].radio.beacon();
        let info = Info { psm: None, unit_bytes_max: 0, beacon }.encode();
        let beacon = info::decode(&info).unwrap().beacon;
        let scanned = self.stations[to].advertises.take().is_some();
        let beacon = beacon.filter(|_| scanned);
        self.handle(
            to,
            Input::Connected {
                connection,
                address: central,
                role: Role::Peripheral,
                bytes_max,
                beacon: None,
            },
        );
        self.handle(
            from,
            Input::Connected {
                connection,
                address: peripheral,
                role: Role::Central,
                bytes_max,
                beacon,
            },
        );
        connection
    }

    pub(crate) fn cut(&mut self, connection: ConnectionId, after_bytes: usize) {
        if let Some(pair) = self.pairs.get_mut(&connection) {
            pair.cut_after = Some(after_bytes);
        }
    }

    /// Delivers a forged value to a device.
    pub(crate) fn inject(&mut self, at: usize, connection: ConnectionId, bytes: &[u8]) {
        self.handle(at, Input::Received { connection, bytes: bytes.to_vec() });
    }

    pub(crate) fn disconnect(&mut self, connection: ConnectionId) {
        if let Some(pair) = self.pairs.remove(&connection) {
            for to in [pair.central, pair.peripheral] {
                self.schedule(
                    0,
                    ScheduledEvent::DeliverInput { to, input: Input::Disconnected { connection } },
                );
            }
        }
    }

    pub(crate) fn send(&mut self, at: usize, link: LinkId, bytes: &[u8]) -> Result<(), SendError> {
        self.stations[at].radio.send(self.now_ms, link, bytes)?;
        self.handle(at, Input::Time);
        Ok(())
    }

    pub(crate) fn handle(&mut self, at: usize, input: Input) {
        if matches!(input, Input::Powered(false)) {
            (self.stations[at].advertises, self.stations[at].scans) = (None, false);
        }
        let outputs = self.stations[at].radio.handle(self.now_ms, input);
        for output in outputs {
            self.execute_output(at, output);
        }
    }

    fn execute_output(&mut self, at: usize, output: Output) {
        let station = &mut self.stations[at];
        match output {
            Output::Advertise { bytes, new_address, .. } => {
                station.advertises = Some(bytes);
                if new_address {
                    station.address += 1_000;
                }
            }
            Output::StopAdvertising => station.advertises = None,
            Output::Scan { .. } => {
                station.scans = true;
                self.schedule(100, ScheduledEvent::ReportSightings { scanner: at });
            }
            Output::StopScan => station.scans = false,
            Output::Connect { address, .. } => {
                self.schedule(50, ScheduledEvent::Connect { from: at, address });
            }
            Output::Write { connection, bytes } => {
                self.writes += 1;
                let to = self.pairs.get(&connection).map(|pair| pair.peripheral);
                self.transmit(
                    at,
                    connection,
                    to.map(|to| (to, connection)).into_iter().collect(),
                    bytes,
                );
            }
            Output::Notify { connection, bytes } => {
                self.notifications += 1;
                let everybody = self.pairs.iter().filter(|(_, pair)| pair.peripheral == at);
                let everybody = everybody.map(|(id, pair)| (pair.central, *id)).collect();
                self.transmit(at, connection, everybody, bytes);
            }
            Output::Disconnect { connection } => self.disconnect(connection),
            Output::Session { .. } | Output::Link(_) | Output::First { .. } | Output::NoAnswer => {
                self.report(at, output)
            }
        }
    }

    fn report(&mut self, at: usize, output: Output) {
        let station = &mut self.stations[at];
        let mut full = None;
        if let Output::Link(LinkEvent::Message { link, bytes }) = &output {
            station.held_bytes += bytes.len();
            if station.held_bytes > UNREAD_BYTES_MAX && !station.paused.contains(link) {
                station.paused.push(*link);
                full = Some(*link);
            }
        }
        station.events.push_back(output);
        if let Some(link) = full {
            self.handle(at, Input::Pause(link));
        }
    }

    /// Takes a device's next event, and resumes its paused links once the backlog is small enough.
    pub(crate) fn next_event(&mut self, at: usize) -> Option<Output> {
        let station = &mut self.stations[at];
        let event = station.events.pop_front()?;
        if let Output::Link(LinkEvent::Message { bytes, .. }) = &event {
            station.held_bytes -= bytes.len();
        }
        if station.held_bytes <= UNREAD_BYTES_MAX {
            for link in core::mem::take(&mut self.stations[at].paused) {
                self.handle(at, Input::Resume(link));
            }
        }
        Some(event)
    }

    fn transmit(
        &mut self,
        from: usize,
        connection: ConnectionId,
        to: Vec<(usize, ConnectionId)>,
        bytes: Vec<u8>,
    ) {
        assert!(bytes.len() <= self.air.bytes_max);
        // Report `Sent` even if the value is then lost.
        self.schedule(
            1,
            ScheduledEvent::DeliverInput { to: from, input: Input::Sent { connection } },
        );
        if self.rng.below(1_000) < self.air.lost_per_mille {
            return;
        }
        let wait_ms = self.air.latency_ms + self.rng.below(self.air.jitter_ms + 1);
        for (to, connection) in to {
            self.schedule(wait_ms, ScheduledEvent::Value { to, connection, bytes: bytes.clone() });
        }
    }

    /// Returns the time of the next scheduled event or radio deadline.
    pub(crate) fn due(&self) -> Option<u64> {
        let radios = self.stations.iter().filter_map(|station| station.radio.deadline());
        radios.chain(self.scheduled.first_key_value().map(|(key, _)| key.0)).min()
    }

    /// Processes all events and deadlines up to `now_ms`.
    pub(crate) fn advance(&mut self, now_ms: u64) {
        let mut still = 0;
        while let Some(due) = self.due().filter(|due| *due <= now_ms) {
            still = if due > self.now_ms { 0 } else { still + 1 };
            assert!(still < 100_000, "busy without anything to do: {:?}", self.stations);
            self.now_ms = self.now_ms.max(due);
            while let Some(entry) =
                self.scheduled.first_entry().filter(|entry| entry.key().0 <= self.now_ms)
            {
                let happening = entry.remove();
                self.run_event(happening);
            }
            for at in 0..self.stations.len() {
                if self.stations[at].radio.deadline().is_some_and(|due| due <= self.now_ms) {
                    self.handle(at, Input::Time);
                }
            }
        }
        self.now_ms = self.now_ms.max(now_ms);
    }

    fn run_event(&mut self, event: ScheduledEvent) {
        match event {
            ScheduledEvent::Value { to, connection, bytes } => self.arrive(to, connection, bytes),
            ScheduledEvent::DeliverInput { to, input } => self.handle(to, input),
            ScheduledEvent::ReportSightings { scanner } if self.stations[scanner].scans => {
                let place = self.stations[scanner].place;
                for at in (0..self.stations.len()).filter(|at| *at != scanner) {
                    if self.are_connected(scanner, at) {
                        continue;
                    }
                    let station = &self.stations[at];
                    let Some(bytes) =
                        station.advertises.as_ref().filter(|_| station.place == place)
                    else {
                        continue;
                    };
                    let mut address = [0; 16];
                    address[..8].copy_from_slice(&station.address.to_le_bytes());
                    let (address, sighting) = (Address(address), advertisement::decode(bytes));
                    self.handle(scanner, Input::Sighted { address, sighting });
                }
                self.schedule(100, ScheduledEvent::ReportSightings { scanner });
            }
            ScheduledEvent::ReportSightings { .. } => {}
            ScheduledEvent::Connect { from, address } => {
                let wanted = u64::from_le_bytes(address.0[..8].try_into().unwrap());
                let place = self.stations[from].place;
                let found = self.stations.iter().position(|station| {
                    station.address == wanted
                        && station.advertises.is_some()
                        && station.place == place
                });
                match found {
                    Some(to) => {
                        self.connect(from, to);
                    }
                    None => {
                        let input = Input::ConnectFailed { address };
                        self.schedule(1_000, ScheduledEvent::DeliverInput { to: from, input });
                    }
                }
            }
        }
    }

    fn are_connected(&self, one: usize, other: usize) -> bool {
        let of = |pair: &Pair| (pair.central, pair.peripheral);
        self.pairs.values().any(|pair| [(one, other), (other, one)].contains(&of(pair)))
    }

    fn arrive(&mut self, to: usize, connection: ConnectionId, bytes: Vec<u8>) {
        let Some(pair) = self.pairs.get_mut(&connection) else { return };
        if pair.peripheral == to
            && let Some(left) = &mut pair.cut_after
        {
            if *left < bytes.len() {
                self.disconnect(connection);
                return;
            }
            *left -= bytes.len();
        }
        self.handle(to, Input::Received { connection, bytes });
    }
}
