//! Messages from background tasks to the driver's event loop.

use hundi_transports::ble::advertisement::{Beacon, Sighting};
use hundi_transports::ble::radio::ConnectionId;

use crate::bluez::bearer::Bearer;
use crate::bluez::station::Station;
use crate::error::AdapterError;

/// Id of a connection attempt, used to recognise late results of earlier attempts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Attempt(pub(crate) u64);

/// A message from a background task to the driver's event loop.
#[derive(Debug)]
pub(crate) enum TaskEvent {
    /// The adapter is powered on and the GATT service is registered.
    On(Box<Station>),
    /// The adapter is unavailable.
    Off(AdapterError),
    /// A scan discovered a device.
    Sighted { address: bluer::Address, sighting: Sighting },
    /// The scan stopped unexpectedly or failed to start.
    ScanLost,
    /// A central wrote a value to the local GATT service.
    Wrote { address: bluer::Address, mtu: u16, bytes: Vec<u8> },
    /// A central opened an L2CAP channel.
    Accepted { address: bluer::Address, bearer: Bearer },
    /// An outgoing connection is ready.
    Opened { attempt: Attempt, bearer: Bearer, beacon: Option<Beacon> },
    /// An outgoing connection attempt failed.
    Failed { attempt: Attempt },
    /// A value was received on a connection.
    Received { connection: ConnectionId, bytes: Vec<u8> },
    /// A value was sent, so the connection can accept another.
    Sent { connection: ConnectionId },
    /// A connection closed.
    Gone { connection: ConnectionId },
    /// A device was disconnected and removed from BlueZ's cache.
    Released { address: bluer::Address },
}
