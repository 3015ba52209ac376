//! Tracks the host application's Bluetooth connections and its pending connection attempt:
//! timeouts, value sizes and the fallback to GATT.

use std::collections::BTreeMap;

use hundi_transports::ble::contacts::Address;
use hundi_transports::ble::radio::{ConnectionId, Input, Role};

use crate::hosted::frame::{Command, Connected};
use crate::hosted::host::Host;
use crate::limits::{CONNECT_TIMEOUT, VALUE_BYTES_MAX, WRITE_BYTES_MAX};

/// Time for the host application to confirm a cancellation, after which the attempt counts as
/// failed.
const CANCEL_MS: u64 = 2_000;

/// Timeout for the first data on an outgoing L2CAP channel, because some phones open channels that
/// carry nothing. A working peer acknowledges within 60 ms; this also allows for one
/// retransmission.
const SILENT_CHANNEL_MS: u64 = 2_000;

/// Time for which only GATT is used after an L2CAP channel fails. Applies to all peers, because
/// their addresses rotate.
const GATT_ONLY_MS: u64 = 600_000;
/// A failure this close to an attempt's timeout counts as one.
const HOST_MARGIN_MS: u64 = 1_000;

/// The largest ATT MTU. A connection that carries longer values must be an L2CAP channel.
const MTU_MAX: usize = 517;

pub(super) struct Connections {
    host: Host,
    open: BTreeMap<ConnectionId, Open>,
    attempt: Option<Attempt>,
    gatt_only_until_ms: u64,
}

struct Open {
    role: Role,
    /// Whether this is an outgoing L2CAP channel on which nothing was sent yet.
    is_unused_channel: bool,
    /// Time at which an outgoing L2CAP channel is closed if it has received nothing.
    silent_at_ms: Option<u64>,
}

struct Attempt {
    address: Address,
    psm: Option<u16>,
    gatt_only: bool,
    cancelled: bool,
    until_ms: u64,
}

impl Connections {
    pub(super) fn new(host: Host) -> Self {
        Connections { host, open: BTreeMap::new(), attempt: None, gatt_only_until_ms: 0 }
    }

    pub(super) fn connect(
        &mut self,
        now_ms: u64,
        address: Address,
        psm: Option<u16>,
        channels: bool,
    ) {
        let gatt_only = !channels || now_ms < self.gatt_only_until_ms;
        let psm = psm.filter(|_| !gatt_only);
        let until_ms = now_ms + CONNECT_TIMEOUT.as_millis() as u64;
        self.attempt = Some(Attempt { address, psm, gatt_only, cancelled: false, until_ms });
        self.host.send(Command::Connect { address, psm, gatt_only });
    }

    /// Cancels the pending connection attempt, unless it is already cancelled.
    pub(super) fn cancel(&mut self, now_ms: u64) {
        if let Some(attempt) = self.attempt.as_mut().filter(|attempt| !attempt.cancelled) {
            (attempt.cancelled, attempt.until_ms) = (true, now_ms + CANCEL_MS);
            self.host.send(Command::Cancel(attempt.address));
        }
    }

    pub(super) fn failed(&mut self, now_ms: u64, address: Address) -> Option<Input> {
        let attempt = self.attempt.take_if(|attempt| attempt.address == address)?;
        // The host gives up just before the node would.
        let has_timed_out = !attempt.cancelled && now_ms + HOST_MARGIN_MS >= attempt.until_ms;
        if has_timed_out && attempt.psm.is_some() {
            self.gatt_only_until_ms = now_ms + GATT_ONLY_MS;
        }
        Some(Input::ConnectFailed { address })
    }

    pub(super) fn connected(&mut self, connected: Connected) -> Option<Input> {
        let Connected { connection, address, role, bytes_max, info } = connected;
        if self.open.contains_key(&connection) {
            return None;
        }
        let mut is_unused_channel = false;
        if role == Role::Central {
            let Some(attempt) = self.attempt.take_if(|attempt| attempt.address == address) else {
                self.host.send(Command::Disconnect(connection));
                return None;
            };
            // The host application uses L2CAP whenever that is allowed and a PSM is known.
            let psm = info.map_or(attempt.psm, |info| info.psm);
            is_unused_channel = psm.is_some() && !attempt.gatt_only;
        }
        self.open.insert(connection, Open { role, is_unused_channel, silent_at_ms: None });
        let (bytes_max, beacon) = (limit(role, bytes_max), info.and_then(|info| info.beacon));
        Some(Input::Connected { connection, address, role, bytes_max, beacon })
    }

    pub(super) fn resized(&self, connection: ConnectionId, bytes_max: usize) -> Option<Input> {
        let bytes_max = limit(self.open.get(&connection)?.role, bytes_max);
        Some(Input::BytesMax { connection, bytes_max })
    }

    pub(super) fn send(&mut self, now_ms: u64, connection: ConnectionId, bytes: Vec<u8>) {
        if let Some(open) = self.open.get_mut(&connection)
            && std::mem::take(&mut open.is_unused_channel)
        {
            open.silent_at_ms = Some(now_ms + SILENT_CHANNEL_MS);
        }
        self.host.send(Command::Send { connection, bytes });
    }

    pub(super) fn received(&mut self, connection: ConnectionId, bytes: Vec<u8>) -> Option<Input> {
        self.open.get_mut(&connection)?.silent_at_ms = None;
        Some(Input::Received { connection, bytes })
    }

    pub(super) fn disconnect(&mut self, connection: ConnectionId) {
        if let Some(open) = self.open.get_mut(&connection) {
            open.silent_at_ms = None;
            self.host.send(Command::Disconnect(connection));
        }
    }

    pub(super) fn disconnected(&mut self, connection: ConnectionId) -> Option<Input> {
        self.open.remove(&connection)?;
        Some(Input::Disconnected { connection })
    }

    /// Handles the timeouts of L2CAP channels that have received no data, and of the pending
    /// connection attempt.
    pub(super) fn expire(&mut self, now_ms: u64) -> Option<Input> {
        for (connection, open) in &mut self.open {
            if open.silent_at_ms.take_if(|at_ms| now_ms >= *at_ms).is_some() {
                tracing::info!("an L2CAP channel carried nothing; falling back to GATT");
                self.gatt_only_until_ms = now_ms + GATT_ONLY_MS;
                self.host.send(Command::Disconnect(*connection));
            }
        }
        let attempt = self.attempt.as_ref().filter(|attempt| now_ms >= attempt.until_ms)?;
        if attempt.cancelled {
            return self.failed(now_ms, attempt.address);
        }
        if attempt.psm.is_some() {
            self.gatt_only_until_ms = now_ms + GATT_ONLY_MS;
        }
        self.cancel(now_ms);
        None
    }

    pub(super) fn deadline(&self) -> Option<u64> {
        let silent = self.open.values().filter_map(|open| open.silent_at_ms);
        silent.chain(self.attempt.as_ref().map(|attempt| attempt.until_ms)).min()
    }

    /// Cancels the pending connection attempt and closes all connections, without waiting for
    /// confirmation.
    pub(super) fn close_all(&mut self) {
        if let Some(attempt) = &self.attempt {
            self.host.send(Command::Cancel(attempt.address));
        }
        self.open.keys().for_each(|connection| self.host.send(Command::Disconnect(*connection)));
        self.forget();
    }

    /// Clears all connection state without sending commands, as needed after the adapter is lost.
    pub(super) fn forget(&mut self) {
        self.open.clear();
        self.attempt = None;
    }

    pub(super) fn is_connected(&self) -> bool {
        !self.open.is_empty()
    }

    pub(super) fn is_busy(&self) -> bool {
        self.is_connected() || self.attempt.is_some()
    }
}

/// Returns the maximum value size to send. Android truncates or rejects a GATT value that fits the
/// MTU but exceeds the attribute limit.
fn limit(role: Role, bytes_max: usize) -> usize {
    match role {
        _ if bytes_max > MTU_MAX => bytes_max,
        Role::Central => bytes_max.min(WRITE_BYTES_MAX),
        Role::Peripheral => bytes_max.min(VALUE_BYTES_MAX),
    }
}
