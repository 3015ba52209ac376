//! Event loop (owner task) of the Bluetooth transport. It feeds task events and driver commands to
//! the radio state machine and executes its outputs. It waits only for the next event.

use std::collections::HashMap;

use hundi_transports::ble::radio::{ConnectionId, Input, Output, Role};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use crate::bluez::limits::{CALL_TIMEOUT, RELEASE_TIMEOUT, RELEASE_TRIES, TASK_EVENT_BATCH_MAX};
use crate::bluez::owner::connections::{OpenConnection, PendingConnection};
use crate::bluez::station::Station;
use crate::bluez::task_event::{Attempt, TaskEvent};
use crate::bluez::{address, advertiser, client, scanner};
use crate::config::Config;
use crate::error::AdapterError;
use crate::event::Event;
use crate::pump::Pump;

mod connections;

/// State of the Bluetooth driver's event loop (owner task).
pub(crate) struct Owner {
    config: Config,
    pump: Pump,
    started: Instant,
    station: Option<Box<Station>>,
    notes: mpsc::Sender<TaskEvent>,
    connections: HashMap<ConnectionId, OpenConnection>,
    attempt: Option<PendingConnection>,
    /// Tasks of connections and connection attempts, aborted when the adapter is lost.
    tasks: JoinSet<()>,
    /// Tasks that disconnect and remove devices. They outlive the connections that they clean up.
    releases: JoinSet<()>,
    /// Devices that have a task in `releases`.
    releasing: Vec<bluer::Address>,
    /// A connection attempt that is deferred until the previous connection to its device has been
    /// cleaned up, because the clean-up would close the new connection.
    delayed: Option<(bluer::Address, Option<u16>)>,
    /// The last adapter error that was reported, to suppress repeats.
    reported_error: Option<AdapterError>,
    /// Devices that were connected or connecting when the adapter was lost. They are still
    /// connected if BlueZ was only unresponsive.
    stale_devices: Vec<bluer::Address>,
    /// Counter that gives connections, attempts and commands unique ids.
    last_id: u64,
}

impl Owner {
    pub(crate) fn new(config: Config, pump: Pump, notes: mpsc::Sender<TaskEvent>) -> Self {
        Owner {
            pump,
            config,
            started: Instant::now(),
            station: None,
            notes,
            connections: HashMap::new(),
            attempt: None,
            tasks: JoinSet::new(),
            releases: JoinSet::new(),
            releasing: Vec::new(),
            delayed: None,
            reported_error: None,
            stale_devices: Vec::new(),
            last_id: 0,
        }
    }

    pub(crate) async fn run(mut self, mut notes: mpsc::Receiver<TaskEvent>) {
        let mut batch = Vec::new();
        let started = self.started;
        while !self.pump.is_done(self.now_ms(), self.connections.is_empty()) {
            tokio::select! {
                () = self.pump.wait(|| elapsed_ms(started), None) => {}
                count = notes.recv_many(&mut batch, TASK_EVENT_BATCH_MAX) => {
                    if count == 0 {
                        break;
                    }
                    batch.drain(..).for_each(|note| self.handle_task_event(note));
                }
                Some(_) = self.tasks.join_next(), if !self.tasks.is_empty() => {}
                Some(_) = self.releases.join_next(), if !self.releases.is_empty() => {}
            }
            self.run_until_idle();
        }
        self.pump.refuse_commands();
        drop(notes);
        self.finish().await;
    }

    fn now_ms(&self) -> u64 {
        elapsed_ms(self.started)
    }

    /// Shuts down: ends the remaining links and delivers pending events, if the caller still reads
    /// them. Also removes connected devices from BlueZ's cache, which would hide their
    /// advertisements from the next run.
    async fn finish(mut self) {
        self.tasks.abort_all();
        let attempted = self.attempt.take().map(|attempt| attempt.address);
        let mut left: Vec<_> = self.connections.drain().map(|(_, open)| open.address).collect();
        left.extend(attempted);
        left.into_iter().for_each(|address| self.release(address, Role::Central));
        let mut releases = core::mem::take(&mut self.releases);
        // Do not wait for a hung daemon.
        let _ =
            timeout(RELEASE_TIMEOUT, async { while releases.join_next().await.is_some() {} }).await;
        self.pump.end_links();
        self.run_until_idle();
        if let Some(station) = self.station.take() {
            station.close().await;
        }
        self.pump.flush().await;
    }

    fn handle_task_event(&mut self, note: TaskEvent) {
        match note {
            TaskEvent::On(station) => {
                let (adapter, psm) = (station.adapter.name().to_owned(), station.psm);
                self.station = Some(station);
                self.reported_error = None;
                for address in core::mem::take(&mut self.stale_devices) {
                    self.release(address, Role::Central);
                }
                self.pump.emit(Event::On { adapter, psm });
                self.pump.input(Input::Powered(true));
            }
            TaskEvent::Off(error) => {
                self.station = None;
                let attempted = self.attempt.take().map(|attempt| attempt.address);
                self.stale_devices.extend(attempted);
                self.stale_devices.extend(self.connections.drain().map(|(_, open)| open.address));
                self.delayed = None;
                self.tasks.abort_all();
                self.pump.input(Input::Powered(false));
                if self.reported_error.as_ref() != Some(&error) {
                    self.reported_error = Some(error.clone());
                    self.pump.emit(Event::Off(error));
                }
            }
            TaskEvent::Sighted { address, sighting } => {
                let seen = address::to_radio(address);
                // Log whether the radio state machine would connect, based on the device's previous
                // sighting. Compute this only for tracing, because it costs a hash and sightings
                // are frequent.
                if tracing::enabled!(tracing::Level::TRACE) {
                    let verdict = self.pump.radio.judge(self.now_ms(), seen);
                    tracing::trace!(%address, ?verdict, "seen again");
                }
                self.pump.input(Input::Sighted { address: seen, sighting });
            }
            TaskEvent::ScanLost => self.pump.input(Input::ScanLost),
            TaskEvent::Wrote { address, mtu, bytes } => self.handle_gatt_write(address, mtu, bytes),
            TaskEvent::Accepted { address, bearer } => {
                self.open(address, Role::Peripheral, bearer, None);
            }
            TaskEvent::Opened { attempt, bearer, beacon } => {
                if let Some(attempted) = self.attempt.take_if(|of| of.number == attempt) {
                    self.open(attempted.address, Role::Central, bearer, beacon);
                }
            }
            TaskEvent::Failed { attempt } => {
                if let Some(attempted) = self.attempt.take_if(|of| of.number == attempt) {
                    self.release(attempted.address, Role::Central);
                    let address = address::to_radio(attempted.address);
                    self.pump.input(Input::ConnectFailed { address });
                }
            }
            TaskEvent::Received { connection, bytes } => {
                tracing::trace!(connection = connection.0, bytes = bytes.len(), "received");
                if self.connections.contains_key(&connection) {
                    self.pump.input(Input::Received { connection, bytes });
                }
            }
            TaskEvent::Sent { connection } => self.pump.input(Input::Sent { connection }),
            TaskEvent::Gone { connection } => {
                tracing::debug!(connection = connection.0, "connection closed");
                self.handle_closed(connection);
            }
            TaskEvent::Released { address } => {
                self.releasing.retain(|releasing| *releasing != address);
                // Re-advertise: the kernel sends an advertisement that was registered during the
                // connection as non-connectable, from a temporary address.
                let number = self.next_id();
                if let Some(station) = &self.station {
                    station.advertising.send_modify(|order| order.number = number);
                }
                self.connect_delayed();
            }
        }
    }

    /// Runs the radio state machine until it is idle, passing on queued messages and events.
    fn run_until_idle(&mut self) {
        while let Some(outputs) = self.pump.step(self.now_ms()) {
            outputs.into_iter().for_each(|output| self.execute_output(output));
            self.cancel_obsolete_attempt();
        }
        if let Some(station) = &self.station {
            station.set_beacon(self.pump.radio.beacon());
        }
    }

    /// Aborts a pending connection attempt that would delay a payment.
    fn cancel_obsolete_attempt(&mut self) {
        let Some(address) = self.pump.radio.obsolete_attempt() else { return };
        if let Some(attempt) = self.attempt.take() {
            tracing::debug!(address = %attempt.address, "connection attempt cancelled");
            // Dropping the task's socket aborts an L2CAP connect. The release calls BlueZ's
            // `Disconnect`, which aborts a pending `Connect`.
            attempt.task.abort();
            self.release(attempt.address, Role::Central);
        } else if self.delayed.take().is_none() {
            // The attempt's result is already queued.
            return;
        }
        self.pump.input(Input::ConnectFailed { address });
    }

    fn execute_output(&mut self, output: Output) {
        match output {
            Output::Advertise { bytes, fast, .. } => {
                // Ignore `new_address`: BlueZ has one address per adapter and rotates it on its own
                // schedule.
                self.advertise(Some(advertiser::AdvertisedData { bytes, fast }));
            }
            Output::StopAdvertising => self.advertise(None),
            // BlueZ always scans at full duty cycle, so `fast` only selects whether to look for a
            // payee or for mesh nodes.
            Output::Scan { fast: true } => self.scan(Some(scanner::ScanTarget::Payee)),
            Output::Scan { fast: false } => self.scan(Some(scanner::ScanTarget::Mesh)),
            Output::StopScan => self.scan(None),
            Output::Connect { address, psm } => self.connect(address::to_bluez(address), psm),
            Output::Write { connection, bytes } | Output::Notify { connection, bytes } => {
                self.transmit(connection, bytes);
            }
            Output::Disconnect { connection } => self.disconnect(connection),
            // `Pump` delivers these outputs to the caller as events.
            Output::Session { .. } | Output::Link(_) | Output::First { .. } | Output::NoAnswer => {}
        }
    }

    fn next_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }

    fn advertise(&mut self, shown: Option<advertiser::AdvertisedData>) {
        let number = self.next_id();
        if let Some(station) = &self.station {
            station.advertising.send_replace(advertiser::AdvertiseCommand { number, shown });
        }
    }

    fn scan(&mut self, listen: Option<scanner::ScanTarget>) {
        let number = self.next_id();
        if let Some(station) = &self.station {
            station.scanning.send_replace(scanner::ScanCommand { number, listen });
        }
    }

    /// Retries the deferred connection attempt, if there is one.
    fn connect_delayed(&mut self) {
        if let Some((address, psm)) = self.delayed.take() {
            self.connect(address, psm);
        }
    }

    /// Starts a connection attempt, whose result arrives as a task event.
    fn connect(&mut self, address: bluer::Address, psm: Option<u16>) {
        if self.releasing.contains(&address) || self.is_ending(address) {
            self.delayed = Some((address, psm));
            return;
        }
        let number = Attempt(self.next_id());
        let Some(station) = &self.station else {
            let address = address::to_radio(address);
            return self.pump.input(Input::ConnectFailed { address });
        };
        let (adapter, notes) = (station.adapter.clone(), self.notes.clone());
        tracing::debug!(adapter = adapter.name(), %address, "connecting");
        let channels = self.config.channels;
        let task = self.tasks.spawn(async move {
            let note = match client::connect(&adapter, address, psm, channels).await {
                Ok((bearer, beacon)) => TaskEvent::Opened { attempt: number, bearer, beacon },
                Err(error) => {
                    tracing::debug!(%address, %error, "failed to connect");
                    TaskEvent::Failed { attempt: number }
                }
            };
            // Sending fails only if the driver's event loop has stopped.
            let _ = notes.send(note).await;
        });
        self.attempt = Some(PendingConnection { number, address, task });
    }

    /// Disconnects a device and removes it from BlueZ's cache, unless it is still in use.
    fn release(&mut self, address: bluer::Address, role: Role) {
        let used = self.connections.values().any(|open| open.address == address)
            || self.attempt.as_ref().is_some_and(|attempt| attempt.address == address)
            || self.releasing.contains(&address);
        let Some(station) = self.station.as_ref().filter(|_| !used) else { return };
        let (adapter, notes) = (station.adapter.clone(), self.notes.clone());
        self.releasing.push(address);
        self.releases.spawn(async move {
            for _ in 0..RELEASE_TRIES {
                let releasing = client::release(&adapter, address, role == Role::Peripheral);
                match timeout(CALL_TIMEOUT, releasing).await {
                    Ok(Ok(())) => tracing::debug!(adapter = adapter.name(), %address, "forgotten"),
                    // Usually the device has already gone.
                    Ok(Err(error)) => tracing::debug!(%address, %error, "disconnect failed"),
                    Err(_) => {
                        tracing::debug!(%address, "disconnect failed: BlueZ is not responding");
                        continue;
                    }
                }
                break;
            }
            // Sending fails only if the driver's event loop has stopped.
            let _ = notes.send(TaskEvent::Released { address }).await;
        });
    }
}

fn elapsed_ms(since: Instant) -> u64 {
    u64::try_from(since.elapsed().as_millis()).unwrap_or(u64::MAX)
}
