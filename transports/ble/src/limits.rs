//! Limits and timeouts common to the BlueZ and host-application drivers, each with its rationale.

use std::time::Duration;

use hundi_transports::ble::limits::FRAGMENT_BYTES_MAX;
use hundi_transports::limits::FRAME_PREFIX_BYTES;

/// Capacity of the command queue to the driver's event loop. Callers wait while it is full.
pub(crate) const COMMANDS_WINDOW: usize = 16;

/// Capacity of the event queue to the caller. Links are paused when it overflows.
pub(crate) const EVENTS_WINDOW: usize = 16;

/// Capacity of each link's send queue, in messages: one can be dequeued while another is written.
pub(crate) const MESSAGES_WINDOW: usize = 2;

/// Largest L2CAP SDU that this node accepts, in bytes: the largest fragment plus its length prefix.
pub(crate) const UNIT_BYTES_MAX: u16 = (FRAGMENT_BYTES_MAX + FRAME_PREFIX_BYTES) as u16;

/// Maximum size of a GATT attribute value, and therefore of a notification, in bytes.
pub(crate) const VALUE_BYTES_MAX: usize = 512;

/// Maximum size of a GATT write, in bytes. BlueZ (at least up to 5.66) counts the 2-byte handle as
/// part of the value and silently drops longer writes.
pub(crate) const WRITE_BYTES_MAX: usize = 510;

/// Timeout of a connection attempt, including service discovery, as `docs/protocol/ble.md`
/// specifies.
pub(crate) const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// Time allowed for flushing queued data when a connection closes.
pub(crate) const LINGER: Duration = Duration::from_secs(1);
