//! Event loop of the driver for an embedding (host) application. It turns the application's
//! Bluetooth events into inputs of the radio state machine, and the outputs into commands.

use std::mem;

use hundi_transports::ble::advertisement::Sighting;
use hundi_transports::ble::contacts::Address;
use hundi_transports::ble::info::Info;
use hundi_transports::ble::radio::{Config, Input, Output};
use tokio::sync::OwnedMutexGuard;

use crate::error::AdapterError;
use crate::event::Event;
use crate::handle::{Events, Handle};
use crate::hosted::clock;
use crate::hosted::connections::Connections;
use crate::hosted::frame::{ADAPTER, Command, Filter, Report};
use crate::hosted::host::Host;
use crate::hosted::scanner::Scanner;
use crate::limits::UNIT_BYTES_MAX;
use crate::pump::Pump;

/// Maximum number of Bluetooth events from the host application that are handled before yielding to
/// other tasks.
const REPORTS_PER_TURN: usize = 64;

/// The radio state machine's limit on scan starts, set too high to reach because [`Scanner`]
/// enforces Android's limit.
const SCAN_REQUESTS_MAX: usize = 1_024;

/// Time that a peer with a lower node id gets to connect first, before this device connects to it.
/// Shorter than a scan, because that peer may be asleep and this device sleeps once its scan ends.
const THEIR_TURN_MS: u64 = 1_500;

/// Creates the radio state machine and its queues, configured for Android's limits.
pub(super) fn pump(now_ms: u64, mut config: Config, entropy: [u8; 32]) -> (Pump, Handle, Events) {
    // Android allows one GATT operation at a time, and reports every advertisement.
    config.unsent_max = 1;
    config.scan.restart_ms = None;
    config.scan.starts_max = SCAN_REQUESTS_MAX;
    config.patience.their_turn_ms = THEIR_TURN_MS;
    Pump::new(now_ms, config, entropy)
}

pub(super) struct Driver {
    host: Host,
    pub(super) pump: Pump,
    connections: Connections,
    scanner: OwnedMutexGuard<Scanner>,
    channels: bool,
    adapter: Adapter,
    scan_wanted: bool,
    /// Whether the requested scan was triggered by [`Host::wake`].
    scan_demanded: bool,
    /// The INFO characteristic value that the host currently serves.
    info: Option<Info>,
}

#[derive(PartialEq)]
enum Adapter {
    Unknown,
    On { psm: Option<u16> },
    Off(AdapterError),
}

impl Driver {
    pub(super) async fn attach(host: Host, pump: Pump, channels: bool) -> Self {
        let scanner = host.attach().await;
        let connections = Connections::new(host.clone());
        Driver {
            host,
            pump,
            connections,
            scanner,
            channels,
            adapter: Adapter::Unknown,
            scan_wanted: false,
            scan_demanded: false,
            info: None,
        }
    }

    pub(super) async fn run(mut self) {
        while !self.pump.is_done(clock::now_ms(), !self.connections.is_connected()) {
            let deadline =
                self.scanner.deadline().into_iter().chain(self.connections.deadline()).min();
            tokio::select! {
                () = self.pump.wait(clock::now_ms, deadline) => {}
                () = self.host.changed() => {}
            }
            self.turn(clock::now_ms());
        }
        self.pump.refuse_commands();
        self.release();
        self.pump.end_links();
        self.run_until_idle(clock::now_ms());
        self.pump.flush().await;
    }

    /// Handles queued inputs, the host application's Bluetooth events and expired timers.
    pub(super) fn turn(&mut self, now_ms: u64) {
        self.run_until_idle(now_ms);
        for _ in 0..REPORTS_PER_TURN {
            let Some(report) = self.host.next_report() else { break };
            if let Some(input) = self.accept(now_ms, report) {
                self.feed(now_ms, input);
            }
        }
        if let Some(input) = self.connections.expire(now_ms) {
            self.feed(now_ms, input);
        }
        if self.take_wake_request() {
            // First end any scan that the device slept through or that never started.
            self.feed(now_ms, Input::Time);
            if !self.scanner.is_running() && self.pump.radio.searched_session().is_none() {
                self.scan_wanted = false;
                self.pump.input(Input::ScanLost);
            }
            self.pump.radio.skip_scan_pause();
            self.feed(now_ms, Input::Time);
            self.scan_demanded = true;
        }
        self.scan_demanded &= self.scan_wanted;
        let filter = self.filter().filter(|_| self.scan_wanted);
        self.scanner.update(now_ms, filter, &self.host);
        self.publish_status(now_ms);
    }

    /// Returns the filter for a scan that starts now, or `None` if scanning is not allowed.
    fn filter(&self) -> Option<Filter> {
        let state = self.host.state();
        match self.pump.radio.searched_session() {
            Some(session) => Some(Filter::Session(session)),
            None if state.scans_on_demand && !self.scan_demanded => None,
            None if state.forces_filter => Some(Filter::FilteredMesh),
            None => Some(Filter::Mesh),
        }
    }

    fn take_wake_request(&self) -> bool {
        let mut state = self.host.state();
        // Keep reporting busy to the host application until this iteration of the event loop
        // publishes its result.
        state.busy |= state.wake_requested;
        mem::take(&mut state.wake_requested)
    }

    fn publish_status(&self, now_ms: u64) {
        let mut state = self.host.state();
        state.busy = self.scan_demanded || self.scanner.is_running() || self.connections.is_busy();
        state.scan_failures = self.scanner.failures;
        for (address, id) in self.pump.radio.peers() {
            match id {
                Some(_) => state.nearby.record_node(now_ms, address, id),
                None => state.nearby.record_anonymous(now_ms),
            }
        }
    }

    fn accept(&mut self, now_ms: u64, report: Report) -> Option<Input> {
        match report {
            Report::On { psm } => {
                // If the adapter was already on, events from the host application may have been
                // dropped, so reset all state.
                self.release();
                self.feed(now_ms, Input::Powered(false));
                let psm = psm.filter(|_| self.channels);
                self.adapter = Adapter::On { psm };
                self.pump.emit(Event::On { adapter: ADAPTER.to_owned(), psm });
                Some(Input::Powered(true))
            }
            Report::Off(error) => {
                if self.adapter != Adapter::Off(error.clone()) {
                    self.pump.emit(Event::Off(error.clone()));
                }
                (self.adapter, self.scan_wanted) = (Adapter::Off(error), false);
                self.connections.forget();
                self.scanner.forget();
                (self.scanner.failures, self.host.state().advertising_failures) = (0, 0);
                Some(Input::Powered(false))
            }
            Report::Sighted { address, sighting } => self.sighted(now_ms, address, sighting),
            Report::Connected(connected) if !matches!(self.adapter, Adapter::On { .. }) => {
                self.host.send(Command::Disconnect(connected.connection));
                None
            }
            Report::Connected(connected) => self.connections.connected(connected),
            Report::ConnectFailed(address) => self.connections.failed(now_ms, address),
            Report::BytesMax { connection, bytes_max } => {
                self.connections.resized(connection, bytes_max)
            }
            Report::Received { connection, bytes } => self.connections.received(connection, bytes),
            Report::Sent(connection) => Some(Input::Sent { connection }),
            Report::Disconnected(connection) => self.connections.disconnected(connection),
            Report::Advertised { is_on_air } => {
                let failures = &mut self.host.state().advertising_failures;
                *failures = if is_on_air { 0 } else { failures.saturating_add(1) };
                None
            }
            Report::ScanLost => {
                self.scanner.lost(now_ms);
                None
            }
        }
    }

    fn sighted(&self, now_ms: u64, address: Address, sighting: Sighting) -> Option<Input> {
        let nearby = &mut self.host.state().nearby;
        if sighting.is_mesh() {
            nearby.record_node(now_ms, address, sighting.beacon.map(|beacon| beacon.id));
        } else if sighting.services.contains(&self.pump.radio.searched_session()?) {
            nearby.record_anonymous(now_ms);
        } else {
            return None;
        }
        nearby.sightings += 1;
        Some(Input::Sighted { address, sighting })
    }

    fn feed(&mut self, now_ms: u64, input: Input) {
        self.pump.input(input);
        self.run_until_idle(now_ms);
    }

    /// Runs the radio state machine until it is idle.
    fn run_until_idle(&mut self, now_ms: u64) {
        while let Some(outputs) = self.pump.step(now_ms) {
            let Adapter::On { psm } = self.adapter else { continue };
            // Update the INFO characteristic first: it must not reveal the node's mesh identity
            // under the address used for a payment session.
            let info =
                Info { psm, unit_bytes_max: UNIT_BYTES_MAX, beacon: self.pump.radio.beacon() };
            if self.info.replace(info) != Some(info) {
                self.host.send(Command::SetInfo(info));
            }
            outputs.into_iter().for_each(|output| self.execute(now_ms, output));
            if self.pump.radio.obsolete_attempt().is_some() {
                self.connections.cancel(now_ms);
            }
        }
    }

    fn execute(&mut self, now_ms: u64, output: Output) {
        match output {
            Output::Advertise { bytes, new_address, fast } => {
                self.host.send(Command::Advertise { bytes, fast, new_address });
            }
            Output::StopAdvertising => self.host.send(Command::StopAdvertising),
            Output::Scan { .. } => self.scan_wanted = true,
            Output::StopScan => self.scan_wanted = false,
            Output::Connect { address, psm } => {
                self.connections.connect(now_ms, address, psm, self.channels);
            }
            Output::Write { connection, bytes } | Output::Notify { connection, bytes } => {
                self.connections.send(now_ms, connection, bytes);
            }
            Output::Disconnect { connection } => self.connections.disconnect(connection),
            // `Pump` delivers these outputs to the caller as events.
            Output::Session { .. } | Output::Link(_) | Output::First { .. } | Output::NoAnswer => {}
        }
    }

    /// Tells the host to close all connections and to stop scanning and advertising.
    fn release(&mut self) {
        if let Adapter::On { .. } = mem::replace(&mut self.adapter, Adapter::Unknown) {
            self.connections.close_all();
            self.scanner.stop(&self.host);
            self.host.send(Command::StopAdvertising);
        }
        (self.scan_wanted, self.info) = (false, None);
    }
}

/// Releases the radio even if the runtime shuts down while the driver is running.
impl Drop for Driver {
    fn drop(&mut self) {
        self.release();
        self.host.detach();
    }
}
