//! Limits and timeouts of the BlueZ driver, each with its rationale. Protocol limits are in
//! `hundi_transports::ble::limits`.

use std::time::Duration;

/// Capacity of the driver's event queue: half a megabyte at 2 KiB per event. When it is full, a
/// producer either waits, which applies back-pressure through its socket, or drops the value as if
/// it were lost on air.
pub(crate) const TASK_EVENTS_WINDOW: usize = 256;

/// Number of background task events handled in one batch before the radio state machine responds.
/// Equals one link's send window, so that one acknowledgement covers fragments that arrive
/// together.
pub(crate) const TASK_EVENT_BATCH_MAX: usize = 32;

/// Capacity of the GATT notification queue, which all connections share. Overflow is dropped like a
/// radio loss, but four connections with eight notifications each never fill it.
pub(crate) const NOTIFICATIONS_WINDOW: usize = 64;

/// ATT overhead of a notification, in bytes: opcode, handle, and the length that BlueZ adds for
/// centrals that accept multi-value notifications. BlueZ silently truncates longer values.
pub(crate) const NOTIFICATION_HEADER_BYTES: usize = 5;

/// Lowest GATT handle for the local service. BlueZ allocates its own handles below this.
pub(crate) const HANDLE_MIN: u16 = 128;

/// Number of GATT handle ranges from which the driver picks one at random on each start. All lie
/// below 1,024: above that, BlueZ passes the kernel too many buffers (one per handle) to hash the
/// GATT database, and without the hash no central rediscovers services.
pub(crate) const HANDLE_RANGES: u16 = 110;

/// Size of a GATT handle range, which is the service's number of attributes.
pub(crate) const HANDLE_STRIDE: u16 = 8;

/// Listen backlog of the L2CAP socket.
pub(crate) const BACKLOG: u32 = 4;

/// Timeout for opening an L2CAP channel. Shorter than the connect timeout, to leave time for the
/// fallback to GATT.
pub(crate) const CHANNEL_TIMEOUT: Duration = Duration::from_secs(4);

/// Timeout of BlueZ calls that have no timeout of their own. BlueZ normally replies in
/// milliseconds, so a slower daemon has hung.
pub(crate) const CALL_TIMEOUT: Duration = Duration::from_secs(5);

/// Maximum attempts to disconnect and remove a device while BlueZ is unresponsive. BlueZ can hang
/// for half a minute, and it hides the advertisements of devices that were not removed.
pub(crate) const RELEASE_TRIES: usize = 10;

/// Time that shutdown waits for devices to be disconnected and removed. BlueZ delays each
/// disconnection by two seconds.
pub(crate) const RELEASE_TIMEOUT: Duration = Duration::from_secs(4);

/// Time allowed for BlueZ to read a closing connection's last value from the socket.
pub(crate) const FLUSH_DELAY: Duration = Duration::from_millis(100);

/// Time allowed at shutdown for the unregister calls to reach BlueZ. Remaining registrations end
/// with the D-Bus connection.
pub(crate) const UNREGISTER_DELAY: Duration = Duration::from_millis(100);

/// Interval between health checks of the daemon and adapter. Most changes are signalled, but a
/// killed daemon sends no signal.
pub(crate) const WATCH_INTERVAL: Duration = Duration::from_secs(2);

/// Initial retry delay after the adapter fails to open or is lost, in milliseconds. A daemon
/// restart takes about a second.
pub(crate) const RETRY_MS: u64 = 500;

/// Maximum delay between attempts to open the adapter, in milliseconds. Short, because a user who
/// has just enabled Bluetooth is waiting.
pub(crate) const RETRY_MS_MAX: u64 = 4_000;

/// Poll interval while a cancelled discovery is stopping.
pub(crate) const DISCOVERY_STOP_POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Poll interval while an advertisement is being unregistered.
pub(crate) const WITHDRAWAL_POLL_INTERVAL: Duration = Duration::from_millis(5);

/// Maximum wait for an advertisement to be unregistered before the next is registered. BlueZ
/// normally takes milliseconds.
pub(crate) const WITHDRAWAL_TIMEOUT: Duration = Duration::from_millis(500);

/// Retry delay after BlueZ refuses a scan or an advertisement.
pub(crate) const REFUSED_RETRY_DELAY: Duration = Duration::from_secs(1);

/// Interval between advertisement renewals while a payer is expected.
///
/// When connections open and close quickly, the kernel can stop advertising without BlueZ noticing.
/// Without renewals, a central that disconnects immediately could hide a payee permanently.
pub(crate) const FAST_RENEWAL_INTERVAL: Duration = Duration::from_secs(5);

/// Minimum interval between advertisement renewals while no payer is expected.
pub(crate) const RENEWAL_INTERVAL: Duration = Duration::from_secs(20);

/// Minimum and maximum advertising interval while a payer is expected.
pub(crate) const FAST_INTERVAL: (Duration, Duration) =
    (Duration::from_millis(20), Duration::from_millis(100));

/// Minimum and maximum advertising interval while no payer is expected.
pub(crate) const SLOW_INTERVAL: (Duration, Duration) =
    (Duration::from_millis(900), Duration::from_millis(1_100));
