//! Public API of a running transport: a cloneable handle and an event receiver.
//!
//! Messages go directly to their link's send queue. All other calls are commands to the transport's
//! event loop.

use std::collections::HashMap;
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::sync::{Arc, RwLock};

use hundi_transports::limits::MESSAGE_BYTES_MAX;
use hundi_transports::link::{LinkId, SendError, check_message};
use tokio::sync::{mpsc, oneshot};

use crate::config::ReachList;
use crate::counters::Counters;
use crate::event::{Acceptance, DialError, Event, MessageId, PublishError, SetReachError};
use crate::limits::{GOSSIP_BYTES_MAX, REACH_MAX};
use crate::listed::Listed;

/// An mDNS query: a DNS header and one question, for the PTR records of libp2p's service.
const MDNS_QUERY: &[u8] = b"\0\0\0\0\0\x01\0\0\0\0\0\0\x04_p2p\x04_udp\x05local\0\0\x0c\0\x01";
const MDNS_GROUP: (Ipv4Addr, u16) = (Ipv4Addr::new(224, 0, 0, 251), 5353);

/// A command from a [`Handle`] to the transport's event loop.
#[derive(Debug)]
pub(crate) enum Command {
    Dial { address: SocketAddr, reply: oneshot::Sender<Result<(), DialError>> },
    Close { link: LinkId },
    Publish { bytes: Vec<u8>, reply: oneshot::Sender<Result<MessageId, PublishError>> },
    Validate { message: MessageId, verdict: Acceptance },
    SetReach { reach: Option<ReachList>, reply: oneshot::Sender<()> },
    SetPeers { peers: ReachList, reply: oneshot::Sender<()> },
    Stop,
}

/// Send queues of the open links. The lock is written when a link opens or closes, read by senders,
/// and never held across an await.
#[derive(Clone, Debug, Default)]
pub(crate) struct SendQueues(Arc<RwLock<HashMap<LinkId, mpsc::Sender<Vec<u8>>>>>);

impl SendQueues {
    pub(crate) fn insert(&self, link: LinkId, window: mpsc::Sender<Vec<u8>>) {
        self.0.write().unwrap_or_else(|poisoned| poisoned.into_inner()).insert(link, window);
    }

    pub(crate) fn remove(&self, link: LinkId) {
        self.0.write().unwrap_or_else(|poisoned| poisoned.into_inner()).remove(&link);
    }

    fn get(&self, link: LinkId) -> Option<mpsc::Sender<Vec<u8>>> {
        self.0.read().unwrap_or_else(|poisoned| poisoned.into_inner()).get(&link).cloned()
    }
}

/// State that handles read directly, without a command to the transport's event loop.
#[derive(Clone, Debug, Default)]
pub(crate) struct Shared {
    pub(crate) windows: SendQueues,
    pub(crate) listed: Listed,
    pub(crate) counters: Counters,
    pub(crate) has_mdns: bool,
}

/// Handle for sending commands and messages to the libp2p transport.
///
/// Cloning is cheap. The transport stops when [`Handle::stop`] is called or all handles are
/// dropped.
#[derive(Clone, Debug)]
pub struct Handle {
    commands: mpsc::Sender<Command>,
    shared: Shared,
    peer: String,
}

impl Handle {
    pub(crate) fn new(commands: mpsc::Sender<Command>, shared: Shared, peer: String) -> Self {
        Handle { commands, shared, peer }
    }

    /// Sends one mDNS query immediately, if mDNS is enabled. This node and its neighbours all
    /// respond.
    ///
    /// A device that mostly sleeps needs this, because libp2p's query interval counts only time
    /// awake.
    pub fn query_neighbours(&self) {
        let send = || UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))?.send_to(MDNS_QUERY, MDNS_GROUP);
        if self.shared.has_mdns
            && let Err(error) = send()
        {
            tracing::debug!(%error, "cannot send an mDNS query");
        }
    }

    /// Returns this node's libp2p peer id, for logging. It changes at every start.
    pub fn peer(&self) -> &str {
        &self.peer
    }

    /// Returns whether the link's peer is at one of the addresses given to [`Handle::set_peers`].
    ///
    /// That is the case if this node dialled the address, or if the connection comes from its IP
    /// address and the peer announces its port. An announced address alone does not count, nor does
    /// the allowlist given to [`Handle::set_reach`].
    ///
    /// The result is available from before [`Event::LinkUp`] until after [`Event::LinkDown`]. It
    /// can change without an event: when `set_peers` returns, and when a dial to a configured
    /// address finds a peer that is already linked from another IP address.
    pub fn is_listed(&self, link: LinkId) -> bool {
        self.shared.listed.is_listed(link)
    }

    /// Returns how often each limit was reached since the start, including zeros. The names are
    /// stable; more may be added.
    ///
    /// | Name | Counts |
    /// | --- | --- |
    /// | `links` | links refused because this node was at its link limit |
    /// | `connections` | connections refused: too many pending, open or with one peer |
    /// | `connections_per_address` | connections refused by their IP address's rate limit |
    /// | `rated_addresses` | connections refused because the table of those rate limits was full |
    /// | `inbound_rate` | pauses in reading a link that exceeded its byte or message rate |
    /// | `gossip_rate` | gossip messages ignored by their link's rate limit |
    /// | `gossip_pending` | gossip messages not forwarded because too many awaited validation |
    /// | `gossip_queue` | seconds, per peer, in which gossip to a slow peer was dropped |
    /// | `mdns_addresses` | addresses evicted from the full mDNS table |
    /// | `listen_addresses` | handshakes that could not list all of this node's addresses |
    pub fn limits_reached(&self) -> Vec<(&'static str, u64)> {
        self.shared.counters.snapshot()
    }

    /// Dials an address once, accepting any peer there. The result arrives as [`Event::LinkUp`] or
    /// [`Event::DialFailed`].
    ///
    /// An address that already has a link gets no second link and no event. The dial ignores the
    /// backoff that follows a deliberately closed link, and the new link is never closed to make
    /// room for another peer found by mDNS.
    ///
    /// # Errors
    /// Returns [`DialError`] if the allowlist excludes the address or the transport has stopped.
    pub async fn dial(&self, address: SocketAddr) -> Result<(), DialError> {
        let (reply, answer) = oneshot::channel();
        let command = Command::Dial { address, reply };
        self.commands.send(command).await.map_err(|_| DialError::Stopped)?;
        answer.await.map_err(|_| DialError::Stopped)?
    }

    /// Queues a message on a link, waiting while its send queue is full. Success does not imply
    /// delivery.
    ///
    /// # Errors
    /// Returns `NoLink` if the link is not up, and `TooLong` or `Empty` for an invalid message
    /// size.
    pub async fn send(&self, link: LinkId, bytes: Vec<u8>) -> Result<(), SendError> {
        check_message(&bytes, MESSAGE_BYTES_MAX)?;
        let window = self.shared.windows.get(link).ok_or(SendError::NoLink)?;
        window.send(bytes).await.map_err(|_| SendError::NoLink)
    }

    /// Queues a message on a link without waiting.
    ///
    /// # Errors
    /// Returns `Full` if the send queue is full, and otherwise fails like [`Handle::send`].
    pub fn try_send(&self, link: LinkId, bytes: Vec<u8>) -> Result<(), SendError> {
        check_message(&bytes, MESSAGE_BYTES_MAX)?;
        let window = self.shared.windows.get(link).ok_or(SendError::NoLink)?;
        window.try_send(bytes).map_err(|error| match error {
            mpsc::error::TrySendError::Full(_) => SendError::Full,
            mpsc::error::TrySendError::Closed(_) => SendError::NoLink,
        })
    }

    /// Closes a link after sending its queued messages, for at most
    /// [`crate::limits::GOODBYE_TIMEOUT`]. [`Event::LinkDown`] follows. Unknown links are ignored.
    pub async fn close(&self, link: LinkId) {
        // A stopped transport has already closed every link.
        let _ = self.commands.send(Command::Close { link }).await;
    }

    /// Publishes a gossip message to all linked peers.
    ///
    /// Delivery is best effort: a newly linked peer, here or further along, misses the message if
    /// its subscription has not arrived yet. Gossip only reduces latency; the synchronisation at
    /// the start of each link delivers everything.
    ///
    /// # Errors
    /// Returns [`PublishError`] if the message was sent to no peer.
    pub async fn publish(&self, bytes: Vec<u8>) -> Result<MessageId, PublishError> {
        if bytes.len() > GOSSIP_BYTES_MAX {
            let (bytes, bytes_max) = (bytes.len(), GOSSIP_BYTES_MAX);
            return Err(PublishError::TooLong { bytes, bytes_max });
        }
        let (reply, answer) = oneshot::channel();
        let command = Command::Publish { bytes, reply };
        self.commands.send(command).await.map_err(|_| PublishError::Stopped)?;
        answer.await.map_err(|_| PublishError::Stopped)?
    }

    /// Reports the validation result for an [`Event::Gossip`]. A message without a result is not
    /// forwarded. Late or repeated results are ignored.
    pub async fn validate(&self, message: MessageId, verdict: Acceptance) {
        // A stopped transport forwards nothing.
        let _ = self.commands.send(Command::Validate { message, verdict }).await;
    }

    /// Replaces the allowlist of peer addresses, or removes it with `None`. On return, excluded
    /// links are being closed (their [`Event::LinkDown`] follows immediately) and new addresses are
    /// being dialled.
    ///
    /// # Errors
    /// Returns [`SetReachError`] if the list is too long or the transport has stopped.
    pub async fn set_reach(&self, reach: Option<ReachList>) -> Result<(), SetReachError> {
        let addresses = reach.as_ref().map_or(0, ReachList::len);
        if addresses > REACH_MAX {
            return Err(SetReachError::TooLong { addresses, addresses_max: REACH_MAX });
        }
        let (reply, answer) = oneshot::channel();
        let command = Command::SetReach { reach, reply };
        self.commands.send(command).await.map_err(|_| SetReachError::Stopped)?;
        answer.await.map_err(|_| SetReachError::Stopped)
    }

    /// Sets the persistent peers, which are redialled whenever they have no link and are exempt
    /// from the address allowlist. Other peers may still connect.
    ///
    /// # Errors
    /// Returns [`SetReachError`] if the list is too long or the transport has stopped.
    pub async fn set_peers(&self, peers: ReachList) -> Result<(), SetReachError> {
        let addresses = peers.len();
        if addresses > REACH_MAX {
            return Err(SetReachError::TooLong { addresses, addresses_max: REACH_MAX });
        }
        let (reply, answer) = oneshot::channel();
        let command = Command::SetPeers { peers, reply };
        self.commands.send(command).await.map_err(|_| SetReachError::Stopped)?;
        answer.await.map_err(|_| SetReachError::Stopped)
    }

    /// Closes all links gracefully and stops the transport. The event stream ends after the
    /// remaining events.
    pub async fn stop(&self) {
        // The command fails only if the transport has already stopped.
        let _ = self.commands.send(Command::Stop).await;
    }
}

/// Receiver of the transport's events. Unread events apply back-pressure: links stop reading.
#[derive(Debug)]
pub struct Events(pub(crate) mpsc::Receiver<Event>);

impl Events {
    /// Waits for the next event. Returns `None` once the transport has stopped.
    pub async fn next(&mut self) -> Option<Event> {
        self.0.recv().await
    }

    /// Returns the next event if one is queued, without waiting.
    pub fn try_next(&mut self) -> Option<Event> {
        self.0.try_recv().ok()
    }
}
