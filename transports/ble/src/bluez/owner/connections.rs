//! Connection management for the driver's event loop: opening, writing and closing.

use hundi_transports::ble::advertisement::Beacon;
use hundi_transports::ble::radio::{ConnectionId, Input, Role};
use tokio::sync::{mpsc, oneshot};
use tokio::task::AbortHandle;
use tokio::time::sleep;

use crate::bluez::bearer::Bearer;
use crate::bluez::limits::FLUSH_DELAY;
use crate::bluez::owner::Owner;
use crate::bluez::task_event::{Attempt, TaskEvent};
use crate::bluez::{address, server};

/// An outgoing connection attempt in progress.
pub(super) struct PendingConnection {
    pub(super) number: Attempt,
    pub(super) address: bluer::Address,
    pub(super) task: AbortHandle,
}

/// An established connection.
pub(super) struct OpenConnection {
    pub(super) address: bluer::Address,
    /// The local role: central for an outgoing connection, peripheral for an incoming one.
    role: Role,
    carrier: Carrier,
}

enum Carrier {
    /// The connection has its own sockets. Dropping these senders closes it.
    Sockets { values: mpsc::Sender<Vec<u8>>, _closing: oneshot::Sender<()> },
    /// A central uses the local GATT service. `bytes_max` is the largest value that its MTU allows.
    Service { bytes_max: usize },
    /// The connection is closing and accepts no more values.
    Ending,
}

impl Owner {
    /// Registers a new connection that has its own sockets, and starts its IO task.
    pub(super) fn open(
        &mut self,
        address: bluer::Address,
        role: Role,
        bearer: Bearer,
        beacon: Option<Beacon>,
    ) {
        let connection = ConnectionId(self.next_id());
        // The radio state machine never has more than `unsent_max` writes outstanding.
        let (values, to_send) = mpsc::channel(self.config.radio.unsent_max.max(1));
        let (closing, closed) = oneshot::channel();
        let bytes_max = bearer.bytes_max();
        tracing::debug!(connection = connection.0, %address, ?role, bytes_max, "a connection");
        self.tasks.spawn(bearer.run(connection, to_send, closed, self.notes.clone()));
        let carrier = Carrier::Sockets { values, _closing: closing };
        self.connections.insert(connection, OpenConnection { address, role, carrier });
        let address = address::to_radio(address);
        self.pump.input(Input::Connected { connection, address, role, bytes_max, beacon });
    }

    /// Handles a central's write to the local GATT service. The first write opens a connection.
    pub(super) fn handle_gatt_write(&mut self, address: bluer::Address, mtu: u16, bytes: Vec<u8>) {
        let Some(station) = &self.station else { return };
        tracing::trace!(%address, mtu, bytes = bytes.len(), "written");
        let bytes_max = server::bytes_max(mtu);
        // A late write on a closing connection must not open a new one.
        if self.is_ending(address) {
            return;
        }
        let known =
            self.connections.iter_mut().find_map(|(connection, open)| match &mut open.carrier {
                Carrier::Service { bytes_max } if open.address == address => {
                    Some((*connection, bytes_max))
                }
                _ => None,
            });
        let connection = match known {
            Some((connection, of)) => {
                if *of != bytes_max {
                    *of = bytes_max;
                    self.pump.input(Input::BytesMax { connection, bytes_max });
                }
                connection
            }
            None => {
                let (adapter, notes) = (station.adapter.clone(), self.notes.clone());
                let connection = ConnectionId(self.next_id());
                self.tasks.spawn(server::watch_central(adapter, address, connection, notes));
                let carrier = Carrier::Service { bytes_max };
                let (role, beacon) = (Role::Peripheral, None);
                self.connections.insert(connection, OpenConnection { address, role, carrier });
                let address = address::to_radio(address);
                let connected = Input::Connected { connection, address, role, bytes_max, beacon };
                self.pump.input(connected);
                connection
            }
        };
        self.pump.input(Input::Received { connection, bytes });
    }

    pub(super) fn is_ending(&self, address: bluer::Address) -> bool {
        let ending = |open: &OpenConnection| matches!(open.carrier, Carrier::Ending);
        self.connections.values().any(|open| open.address == address && ending(open))
    }

    /// Queues a value for sending. The radio state machine receives `Input::Sent` once it has been
    /// written or dropped.
    pub(super) fn transmit(&mut self, connection: ConnectionId, bytes: Vec<u8>) {
        let Some(open) = self.connections.get(&connection) else { return };
        let adapter = self.station.as_ref().map_or("", |station| station.adapter.name());
        tracing::trace!(adapter, connection = connection.0, bytes = bytes.len(), "value");
        let taken = match (&open.carrier, &self.station) {
            (Carrier::Sockets { values, .. }, _) => values.try_send(bytes).is_ok(),
            (Carrier::Service { .. }, Some(station)) => {
                station.notifications.try_send((connection, bytes)).is_ok()
            }
            _ => false,
        };
        if !taken {
            // Drop the value as if it were lost on air; the link retransmits it.
            self.pump.input(Input::Sent { connection });
        }
    }

    /// Closes a connection after flushing its queued values. A `Gone` task event reports
    /// completion.
    pub(super) fn disconnect(&mut self, connection: ConnectionId) {
        let Some(open) = self.connections.get_mut(&connection) else { return };
        match core::mem::replace(&mut open.carrier, Carrier::Ending) {
            // The connection's task flushes its queue and exits.
            Carrier::Sockets { .. } | Carrier::Ending => {}
            Carrier::Service { .. } => {
                let notes = self.notes.clone();
                self.tasks.spawn(async move {
                    sleep(FLUSH_DELAY).await;
                    // Sending fails only if the driver's event loop has stopped.
                    let _ = notes.send(TaskEvent::Gone { connection }).await;
                });
            }
        }
    }

    /// Removes a closed connection, disconnects its device and notifies the radio state machine.
    pub(super) fn handle_closed(&mut self, connection: ConnectionId) {
        if let Some(open) = self.connections.remove(&connection) {
            // After a local close, disconnect immediately. Otherwise give a remote central time to
            // disconnect by itself.
            let by_us = matches!(open.carrier, Carrier::Ending);
            let role = if by_us { Role::Central } else { open.role };
            self.release(open.address, role);
            self.pump.input(Input::Disconnected { connection });
            self.connect_delayed();
        }
    }
}
