//! Events that the libp2p transport reports to the application, and the application's responses.

use core::fmt;
use std::net::SocketAddr;

use hundi_transports::link::{CloseReason, LinkId, LinkInfo};
use thiserror::Error;

/// Id of a gossip message: the BLAKE3 hash of its bytes, so that duplicates share an id.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct MessageId(pub [u8; 32]);

impl MessageId {
    /// Computes the id of a message.
    pub fn of(bytes: &[u8]) -> Self {
        MessageId(*blake3::hash(bytes).as_bytes())
    }
}

impl fmt::Debug for MessageId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [a, b, c, d, ..] = self.0;
        write!(formatter, "MessageId({a:02x}{b:02x}{c:02x}{d:02x}…)")
    }
}

/// An event from the libp2p transport.
///
/// Each link produces one `LinkUp`, any number of `Message` and `Gossip` events, and one
/// `LinkDown`.
#[derive(Debug)]
pub enum Event {
    /// The node started listening on an address.
    Listening {
        /// The listen address, with the port that was actually bound.
        address: SocketAddr,
    },
    /// The node stopped listening on an address, because its interface went away.
    ListeningStopped {
        /// The former listen address.
        address: SocketAddr,
    },
    /// A link is ready for use.
    LinkUp {
        /// The link's id, handshake hash, direction and maximum message size.
        info: LinkInfo,
        /// The remote address of the TCP connection.
        remote: SocketAddr,
        /// The listen addresses that the peer announced (unverified).
        listening: Vec<SocketAddr>,
    },
    /// A complete message arrived on a link.
    Message {
        /// The link on which the message arrived.
        link: LinkId,
        /// The message, never empty.
        bytes: Vec<u8>,
    },
    /// A link closed.
    LinkDown {
        /// The link that closed.
        link: LinkId,
        /// Reason why the link closed.
        reason: CloseReason,
    },
    /// A new gossip message arrived. It is forwarded only if [`crate::Handle::validate`] accepts
    /// it.
    Gossip {
        /// The id to pass to `validate`.
        message: MessageId,
        /// The link to the peer that sent the message, if it is still up.
        link: Option<LinkId>,
        /// The message contents.
        bytes: Vec<u8>,
    },
    /// A dialled node belongs to another network.
    OtherNetwork {
        /// The dialled address.
        address: SocketAddr,
    },
    /// A [`crate::Handle::dial`] did not result in a link.
    DialFailed {
        /// The dialled address.
        address: SocketAddr,
        /// Human-readable reason for the failure.
        reason: String,
    },
}

/// Result of the application's validation of a gossip message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Acceptance {
    /// The message is new and valid, so forward it.
    Accept,
    /// The message is a duplicate or cannot be validated yet. Drop it without penalising the peer.
    Ignore,
    /// No honest peer would forward the message. Drop it and penalise the peer.
    Reject,
}

/// Reason why a dial was not started.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum DialError {
    /// An allowlist of peer addresses is set and does not contain the address.
    #[error("{address} is not on the reach list")]
    NotReachable {
        /// The rejected address.
        address: SocketAddr,
    },
    /// The transport has stopped.
    #[error("the transport stopped")]
    Stopped,
}

/// Reason why a gossip message was not sent to any peer.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum PublishError {
    /// The message exceeds the gossip size limit. Send it over links instead.
    #[error("gossip message of {bytes} bytes; at most {bytes_max} are allowed")]
    TooLong {
        /// Size of the message, in bytes.
        bytes: usize,
        /// Maximum size, in bytes.
        bytes_max: usize,
    },
    /// The same message was published or received recently. No action is needed.
    #[error("already published")]
    Known,
    /// No peer is subscribed. Later peers get the data through synchronisation.
    #[error("no peers")]
    NoPeers,
    /// The queues to all peers are full. They get the data through synchronisation.
    #[error("all peers are busy")]
    Busy,
    /// The transport has stopped.
    #[error("the transport stopped")]
    Stopped,
}

/// Reason why an address allowlist or a list of persistent peers was rejected. The previous list
/// stays in effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum SetReachError {
    /// The list has too many addresses.
    #[error("reach list has {addresses} addresses; at most {addresses_max} are allowed")]
    TooLong {
        /// Number of addresses in the list.
        addresses: usize,
        /// Maximum number of addresses.
        addresses_max: usize,
    },
    /// The transport has stopped.
    #[error("the transport stopped")]
    Stopped,
}
