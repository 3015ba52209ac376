//! Inputs, outputs and configuration of the radio state machine: its interface to a platform's
//! Bluetooth API.

use crate::ble::advertisement::{Beacon, Sighting};
use crate::ble::contacts::{Address, ContactTimings};
use crate::ble::hint::Session;
use crate::ble::limits::CONNECTIONS_MAX;
use crate::ble::scan::ScanConfig;
use crate::channel::LinkKey;
use crate::link::{LinkEvent, LinkId};

/// Connection identifier, chosen by the driver and never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConnectionId(pub u64);

/// This device's role in a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// This device connected. It sends writes and receives notifications.
    Central,
    /// The peer connected. This device receives writes and sends notifications.
    Peripheral,
}

/// Configuration of a [`Radio`](super::Radio). All times are in milliseconds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Config {
    /// Network tag, which must match on both ends of a link.
    pub network: Vec<u8>,
    /// Backoff and reconnect timers for peer selection.
    pub patience: ContactTimings,
    /// Scan schedule and rate limit.
    pub scan: ScanConfig,
    /// Maximum number of simultaneous connections. One is reserved for a payment.
    pub connections_max: usize,
    /// Maximum number of outstanding writes or notifications per connection. Use 1 if the platform
    /// accepts one at a time (Android). More use each connection event better, but all are lost on
    /// disconnection.
    pub unsent_max: usize,
    /// Mean interval between changes of the advertised node id and address. The default matches
    /// Bluetooth's 15-minute address rotation. Shorter intervals disrupt peer selection; longer
    /// ones make tracking easier.
    pub rotate_ms: u64,
    /// Minimum interval between fingerprint updates in the advertisement, each of which costs a
    /// platform call.
    pub advertise_ms: u64,
    /// Time without messages after which the central closes a link, to save power on both devices.
    /// A peripheral waits three times as long.
    pub idle_ms: u64,
    /// Time for which a new payment session suspends mesh scans and connection attempts, because
    /// two devices that connect to each other simultaneously may both fail. Limited, so that a
    /// stall that always has a session open still synchronises.
    pub expect_ms: u64,
    /// Whether the platform can advertise service data. iOS cannot.
    pub service_data: bool,
}

impl Config {
    /// Returns the default configuration for the network with this tag.
    pub fn new(network: &[u8]) -> Self {
        Config {
            network: network.to_vec(),
            patience: ContactTimings::default(),
            scan: ScanConfig::default(),
            connections_max: CONNECTIONS_MAX,
            unsent_max: 8,
            rotate_ms: 900_000,
            advertise_ms: 2_000,
            idle_ms: 10_000,
            expect_ms: 30_000,
            service_data: true,
        }
    }
}

/// An input to [`Radio::handle`](super::Radio::handle): a platform event, or a command from the
/// application.
#[derive(Clone, Debug)]
pub enum Input {
    /// The adapter became available (`true`) or unavailable (`false`). A change ends all
    /// connections.
    Powered(bool),
    /// A scan received an advertisement.
    Sighted {
        /// The advertiser's address.
        address: Address,
        /// The advertisement's contents.
        sighting: Sighting,
    },
    /// A connection is ready. A central reports this after subscribing to notifications or opening
    /// the L2CAP channel; a peripheral, on the first write or on accepting the channel.
    Connected {
        /// The id that the driver assigned to the connection.
        connection: ConnectionId,
        /// The peer's address.
        address: Address,
        /// This device's role.
        role: Role,
        /// Maximum value size, in bytes. For GATT, the MTU minus 3 and at most 512. For L2CAP, the
        /// peer's maximum SDU minus the 2-byte length prefix.
        bytes_max: usize,
        /// The peer's beacon (node id and data fingerprint) from its INFO characteristic, if that
        /// was read.
        beacon: Option<Beacon>,
    },
    /// An [`Output::Connect`] failed or was cancelled.
    ConnectFailed {
        /// The address of the failed attempt.
        address: Address,
    },
    /// A connection's maximum value size changed, for example after an MTU exchange.
    BytesMax {
        /// The affected connection.
        connection: ConnectionId,
        /// The new maximum, defined as for [`Input::Connected`].
        bytes_max: usize,
    },
    /// A GATT write, notification or L2CAP fragment arrived.
    Received {
        /// The connection on which it arrived.
        connection: ConnectionId,
        /// The received value.
        bytes: Vec<u8>,
    },
    /// The platform finished one [`Output::Write`] or [`Output::Notify`] and can accept another.
    Sent {
        /// The connection on which the value was sent.
        connection: ConnectionId,
    },
    /// A connection closed.
    Disconnected {
        /// The connection that closed.
        connection: ConnectionId,
    },
    /// The running scan stopped unexpectedly.
    ScanLost,
    /// Sets the digest of this node's replicated records. Nodes with equal digests are in sync and
    /// normally do not connect.
    Hold([u8; 32]),
    /// Sets the number of the newest payment that has no receipt yet, or `None` if there is none.
    /// Numbers must increase. While one is set, the radio also contacts in-sync peers for the
    /// receipt, and again for each newer payment.
    Await(Option<u32>),
    /// Advertises a payment session, given with its private key, and accepts payers. `None` ends
    /// the session.
    Invite(Option<(Session, LinkKey)>),
    /// Searches for a payee and sends it a payment, retrying until it responds.
    Pay {
        /// The payee's one-time UUID and public key, from its payment request.
        session: Session,
        /// The encoded payment offer. Persist it first, because it may arrive whatever the outcome.
        first: Vec<u8>,
        /// Time at which the search ends with [`Output::NoAnswer`].
        until_ms: u64,
    },
    /// Stops delivering a link's messages, which applies back-pressure to the peer.
    Pause(LinkId),
    /// Resumes delivering a paused link's messages.
    Resume(LinkId),
    /// Closes a link gracefully.
    Close(LinkId),
    /// Processes expired timers and transmits queued data.
    Time,
}

/// An output of [`Radio::handle`](super::Radio::handle): an action for the driver to execute, or an
/// event for the application.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Output {
    /// Start connectable advertising, replacing any current advertisement.
    Advertise {
        /// The complete legacy advertising data.
        bytes: Vec<u8>,
        /// Whether to switch to a new random address first, so that this advertisement cannot be
        /// linked to the previous one.
        new_address: bool,
        /// Whether to advertise every 20 to 100 ms because a payer is expected, instead of about
        /// once a second.
        fast: bool,
    },
    /// Stop advertising. Existing connections stay open.
    StopAdvertising,
    /// Start scanning, and report each advertisement as [`Input::Sighted`].
    Scan {
        /// Whether this is a search for a payee, which needs the full duty cycle.
        fast: bool,
    },
    /// Stop scanning.
    StopScan,
    /// Connect to a device. Report the result as [`Input::Connected`] or [`Input::ConnectFailed`].
    Connect {
        /// The peer's address.
        address: Address,
        /// The peer's L2CAP channel number (PSM), if it is known in advance.
        psm: Option<u16>,
    },
    /// As a central, write without response or send on the L2CAP channel. Report [`Input::Sent`]
    /// afterwards.
    Write {
        /// The connection to send on.
        connection: ConnectionId,
        /// The fragment to send.
        bytes: Vec<u8>,
    },
    /// As a peripheral, notify or send on the L2CAP channel. Report [`Input::Sent`] afterwards.
    Notify {
        /// The connection to send on.
        connection: ConnectionId,
        /// The fragment to send.
        bytes: Vec<u8>,
    },
    /// Flush and close a connection. Report [`Input::Disconnected`] afterwards.
    Disconnect {
        /// The connection to close.
        connection: ConnectionId,
    },
    /// Announces that the next `Up` event is for a payment link: to the payee being searched for,
    /// or from a payer that found this device's advertised payment session.
    Session {
        /// The payment link.
        link: LinkId,
    },
    /// A link came up, received a message or went down.
    Link(LinkEvent),
    /// A payer's first message, directly after its link's `Up`. It may be a replay, so handle it
    /// idempotently.
    First {
        /// The link on which the message arrived.
        link: LinkId,
        /// The encoded payment offer.
        bytes: Vec<u8>,
    },
    /// The payee was not found or did not respond before the deadline. The payment may still have
    /// arrived.
    NoAnswer,
}
