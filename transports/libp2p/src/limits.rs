//! Resource limits on the memory and work that a network peer can demand.
//!
//! An application can configure [`Limits`]; the constants are fixed. Limits shared by all
//! transports are in [`hundi_transports::limits`].

use core::time::Duration;

use hundi_transports::limits::MESSAGE_BYTES_MAX;
use hundi_transports::rate::Rate;

/// Configurable resource limits. [`Limits::default`] suits a phone or laptop on a local network.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Maximum number of simultaneous links. Each costs two queues and its sync sessions. A
    /// market's Wi-Fi network has a few dozen phones, and gossip reaches the rest.
    pub links: u32,
    /// Rate limit on new connections per IP address, so that one device cannot keep this node busy
    /// with handshakes (0.3 ms each). Allows 64 nodes behind one address to redial every five
    /// seconds.
    pub connections_per_address: Rate,
    /// Rate limit on inbound bytes per link. A first synchronisation transfers a few megabytes.
    /// Excess is delayed by back-pressure, not dropped.
    pub bytes_per_link: Rate,
    /// Rate limit on inbound messages per link, which bounds the work caused by many small
    /// messages.
    pub messages_per_link: Rate,
    /// Rate limit on inbound gossip messages per link. Excess is dropped, and recovered by
    /// synchronisation. A busy market makes a few payments per second in total.
    pub gossip_per_link: Rate,
}

impl Default for Limits {
    fn default() -> Self {
        Limits {
            links: 64,
            connections_per_address: Rate { per_second: 16, burst: 256 },
            bytes_per_link: Rate { per_second: 4 * 1024 * 1024, burst: 8 * 1024 * 1024 },
            messages_per_link: Rate { per_second: 500, burst: 1_000 },
            gossip_per_link: Rate { per_second: 100, burst: 1_000 },
        }
    }
}

/// Maximum number of connections in the Noise and Yamux handshake, per direction.
pub const PENDING_CONNECTIONS: u32 = 64;

/// Maximum number of simultaneous connections with one peer. Only one is kept; honest peers reach
/// four only if both dial twice at the same moment.
pub const CONNECTIONS_PER_PEER: u32 = 4;

/// Number of connections allowed beyond the link limit, for those still in the opening handshake.
pub const OPENING_CONNECTIONS: u32 = 32;

/// Maximum number of IP addresses tracked by the connection rate limiter. Entries whose token
/// bucket has refilled are evicted; if there are none, new addresses are refused.
pub const RATED_ADDRESSES_MAX: usize = 1_024;

/// Timeout of a link's opening handshake, from connecting until both peers have accepted or refused
/// the link. Allows a few round trips on the slowest usable TCP network.
pub const OPENING_TIMEOUT: Duration = Duration::from_secs(10);

/// Idle time after which a link sends a keep-alive.
pub const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(5);

/// Receive timeout of a link, equal to three missed keep-alives.
pub const SILENCE_MAX: Duration = Duration::from_secs(15);

/// Time that a closing link allows for the peer to receive the queued messages and the final
/// goodbye message.
pub const GOODBYE_TIMEOUT: Duration = Duration::from_secs(1);

/// Capacity of each link's send queue, in messages: enough to keep a fast link busy between task
/// wake-ups, and at most half a megabyte.
pub const SEND_WINDOW_MESSAGES: usize = 8;

/// Capacity of the event queue to the application. When it is full, links stop reading and the
/// swarm is not polled.
pub const EVENTS_WINDOW: usize = 64;

/// Capacity of the command queue to the transport's event loop. Callers wait while it is full.
pub const COMMANDS_WINDOW: usize = 64;

/// Maximum number of listen addresses in an opening message. A node has one per interface and
/// address family.
pub const LISTEN_ADDRESSES_MAX: usize = 8;

/// Maximum length of a network tag, in bytes.
pub const NETWORK_TAG_BYTES_MAX: usize = 64;

/// Maximum size of a gossip message, in bytes. A message holds new log entries and the records that
/// verify them; the largest record is 16 KiB.
pub const GOSSIP_BYTES_MAX: usize = 32 * 1024;

/// Maximum number of gossip messages awaiting validation. Beyond this the oldest are dropped
/// without being forwarded. Gossipsub itself keeps them for only [`GOSSIP_HISTORY`] heartbeats.
pub const GOSSIP_PENDING_MAX: usize = 1_024;

/// Number of heartbeats (one per second) for which gossipsub caches a message for forwarding.
pub const GOSSIP_HISTORY: usize = 20;

/// Maximum number of message ids announced or requested at once. Gossipsub accepts 16 KiB of
/// control data, and each id takes 34 bytes.
pub const GOSSIP_IDS_MAX: usize = 450;

/// Lifetime of gossipsub's duplicate cache. A later copy is delivered again, and the application
/// must recognise it.
pub const GOSSIP_SEEN: Duration = Duration::from_secs(120);

/// Rate of rejected gossip messages above which a link is closed. Honest peers send none, so this
/// only allows for differences between versions.
pub const GOSSIP_REJECTS: Rate = Rate { per_second: 1, burst: 16 };

/// Initial backoff before an address is redialled.
pub const REDIAL_FIRST: Duration = Duration::from_millis(200);

/// Minimum lifetime of a link that resets the redial backoff. A shorter link counts as a failed
/// dial.
pub const LINK_LASTS: Duration = Duration::from_secs(5);

/// Maximum backoff before an address is redialled, which bounds how long nodes in range take to
/// reconnect.
pub const REDIAL_MAX: Duration = Duration::from_secs(5);

/// Maximum number of addresses in the peer allowlist, or in the list of persistent peers.
pub const REACH_MAX: usize = 256;

/// Maximum number of mDNS addresses that are kept and dialled. Anyone on the LAN can announce any
/// number, so further addresses evict existing ones.
pub const DISCOVERED_MAX: usize = 256;

/// Maximum number of mDNS neighbours that this node dials at once. With as many inbound links on
/// average, a phone stays below the 32 that it serves, and a random graph of this degree is
/// connected.
pub(crate) const NEIGHBOURS_DIALLED_MAX: usize = 12;

/// Minimum interval between replacing one link to an mDNS-discovered peer with another (a
/// rotation), and the minimum age of the replaced link. Each rotation costs a handshake and an
/// initial synchronisation.
pub(crate) const ROTATION_INTERVAL: Duration = Duration::from_secs(60);

/// Mean wait before reconnecting to a peer that deliberately closed its link with this node, or was
/// at its link limit. Reconnecting sooner would only make it drop another node.
pub(crate) const EVICTION_WAIT: Duration = Duration::from_secs(60);

/// Time allowed for a peer to shut down. One that still responds this long after its goodbye
/// message closed the link deliberately.
pub(crate) const SHUTDOWN_GRACE: Duration = Duration::from_secs(3);

/// Interval at which a configured address is checked for a restart during [`EVICTION_WAIT`]. A
/// probe costs one Noise handshake and does not make the peer drop another link.
pub(crate) const RESTART_PROBE_INTERVAL: Duration = Duration::from_secs(20);

/// Interval between mDNS queries, which bounds the discovery time after a network outage. Any
/// response restarts the interval, so many nodes send about as many queries as one.
pub(crate) const MDNS_QUERY_INTERVAL: Duration = Duration::from_secs(30);

/// Number of closed links that [`crate::Handle::is_listed`] remembers: far more than fit in
/// [`EVENTS_WINDOW`] and an application's batch of events.
pub(crate) const CLOSED_LINKS_REMEMBERED: usize = 1_024;

const _: () = assert!(GOSSIP_BYTES_MAX <= MESSAGE_BYTES_MAX);
const _: () = assert!(SILENCE_MAX.as_secs() >= 3 * KEEP_ALIVE_INTERVAL.as_secs());
const _: () = assert!(REDIAL_FIRST.as_millis() < REDIAL_MAX.as_millis());
const _: () = assert!(CONNECTIONS_PER_PEER >= 2);
const _: () = assert!(SHUTDOWN_GRACE.as_secs() > 2 * GOODBYE_TIMEOUT.as_secs());
const _: () = assert!(NEIGHBOURS_DIALLED_MAX < DISCOVERED_MAX);
const _: () = assert!(CLOSED_LINKS_REMEMBERED > EVENTS_WINDOW);
