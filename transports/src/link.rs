//! Transport-independent link interface, shared by drivers, sessions and tests.
//!
//! Between [`LinkEvent::Up`] and [`LinkEvent::Down`], a link delivers whole messages in the order
//! sent. Peer discovery and message contents belong to other layers.

use core::fmt;
use core::future::Future;

use thiserror::Error;

/// Local identifier of a link, never reused by a running transport. Each end of a link assigns its
/// own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LinkId(pub u64);

impl fmt::Display for LinkId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "link-{}", self.0)
    }
}

/// Channel binding: a 32-byte value that is unique to one link, identical on both ends and
/// unpredictable to third parties. Higher layers use it to bind messages to the link.
///
/// For this crate's secure channel it is the Noise handshake hash. Other transports document how
/// they derive an equivalent.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct HandshakeHash(pub [u8; 32]);

impl fmt::Debug for HandshakeHash {
    /// Prints only the first four bytes, which suffice to distinguish links. The full value is
    /// secret, because sync derives its hash keys from it.
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [a, b, c, d, ..] = self.0;
        write!(formatter, "HandshakeHash({a:02x}{b:02x}{c:02x}{d:02x}…)")
    }
}

/// Properties of an established link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LinkInfo {
    /// The link's id at this end.
    pub link: LinkId,
    /// The channel binding that both ends share.
    pub handshake_hash: HandshakeHash,
    /// Whether this end initiated the link. True on exactly one end.
    pub initiator: bool,
    /// Maximum message size in either direction, in bytes.
    pub message_bytes_max: usize,
}

/// Reason why a link closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Error)]
pub enum CloseReason {
    /// This end closed the link.
    #[error("closed by this end")]
    ClosedHere,
    /// The peer closed the link gracefully, after its last complete message.
    #[error("closed by the other end")]
    ClosedThere,
    /// The connection broke without a close message. Any partial message is discarded.
    #[error("cut")]
    Cut,
    /// The link timed out, because nothing was received or its handshake did not complete.
    #[error("idle timeout")]
    Silent,
    /// The peer is no longer on the allowlist of peer addresses.
    #[error("not on the reach list")]
    NotReachable,
    /// A newer link between the same two peers replaced this one.
    #[error("replaced by a newer link of the same peers")]
    Replaced,
    /// The peer violated the protocol, for example with an oversized frame or an undecryptable
    /// record.
    #[error("the peer violated the link protocol")]
    Misbehaved,
    /// The secure channel reached its message limit.
    #[error("the channel's keys are exhausted")]
    Exhausted,
    /// The local transport stopped.
    #[error("the transport stopped")]
    Stopped,
}

/// An event on a link. Each link produces one `Up`, any number of `Message`s and one `Down`, in
/// that order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LinkEvent {
    /// The link is established and can send messages.
    Up(LinkInfo),
    /// A complete message arrived.
    Message {
        /// The link on which the message arrived.
        link: LinkId,
        /// The message, 1 to [`LinkInfo::message_bytes_max`] bytes.
        bytes: Vec<u8>,
    },
    /// The link closed. No later event has its id.
    Down {
        /// The link that closed.
        link: LinkId,
        /// Reason why the link closed.
        reason: CloseReason,
    },
}

/// Reason why a message was not queued for sending.
///
/// A successful send does not imply delivery. Only a response from the peer confirms that.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum SendError {
    /// The link is unknown or closed. Do not retry; its `Down` event gives the reason.
    #[error("no such link")]
    NoLink,
    /// The message exceeds the link's limit. The caller must split it.
    #[error("message of {bytes} bytes; the link carries at most {bytes_max}")]
    TooLong {
        /// Size of the message, in bytes.
        bytes: usize,
        /// The link's maximum message size, in bytes.
        bytes_max: usize,
    },
    /// The message is empty, which is not allowed.
    #[error("an empty message")]
    Empty,
    /// The send queue is full, because the peer is reading more slowly. Retry later, or use a send
    /// method that waits.
    #[error("the link's window is full")]
    Full,
}

/// Checks that a message has 1 to `bytes_max` bytes, as every link requires.
///
/// # Errors
/// Returns [`SendError::Empty`] or [`SendError::TooLong`] otherwise.
pub fn check_message(bytes: &[u8], bytes_max: usize) -> Result<(), SendError> {
    match bytes.len() {
        0 => Err(SendError::Empty),
        length if length > bytes_max => Err(SendError::TooLong { bytes: length, bytes_max }),
        _ => Ok(()),
    }
}

/// Async interface to one node's side of a transport: links are reported as events, and messages
/// are sent by link id.
///
/// The conformance suite tests every transport through it.
pub trait Endpoint: Send {
    /// Queues a message, waiting while the link's send queue is full.
    ///
    /// # Errors
    /// Returns [`SendError`] if the link is not up or the message size is invalid. Never returns
    /// `Full`.
    fn send(
        &self,
        link: LinkId,
        bytes: Vec<u8>,
    ) -> impl Future<Output = Result<(), SendError>> + Send;

    /// Queues a message without waiting.
    ///
    /// # Errors
    /// Returns [`SendError::Full`] if the send queue is full, and otherwise fails like
    /// [`Endpoint::send`].
    fn try_send(&self, link: LinkId, bytes: Vec<u8>) -> Result<(), SendError>;

    /// Closes a link after sending its queued messages. Both ends get a `Down` event. Unknown links
    /// are ignored.
    fn close(&self, link: LinkId) -> impl Future<Output = ()> + Send;

    /// Waits for the next event. Returns `None` once the transport has stopped. Not calling this
    /// applies back-pressure to peers.
    fn next(&mut self) -> impl Future<Output = Option<LinkEvent>> + Send;
}
