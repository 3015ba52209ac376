//! WebSocket transport. A web wallet cannot open other sockets, so it uses this to reach its bank.
//!
//! The caller accepts or opens the socket and passes it to a [`Handle`], which runs one link on it
//! until the link closes. Each frame is a binary message defined by [`hundi_transports::socket`].
//! `docs/protocol/links.md` specifies the format.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod run;

use futures::stream::BoxStream;
use futures::{Sink, Stream};
use hundi_transports::limits::{FRAME_BYTES_MAX, MESSAGE_BYTES_MAX};
use hundi_transports::link::{LinkEvent, LinkId, SendError, check_message};
use run::{Extras, Role};
use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;
use tokio::sync::{Notify, mpsc, watch};

/// Maximum size of a WebSocket message, in bytes.
pub const SOCKET_BYTES_MAX: usize = FRAME_BYTES_MAX;
/// Capacity of each link's send queue, in messages.
const WINDOW_MAX: usize = 16;
/// Capacity of the event queue. Links stop reading while it is full.
const EVENTS_MAX: usize = 256;
/// Idle time after which a keep-alive is sent. Below one minute, after which proxies drop idle
/// connections.
pub const KEEP_ALIVE: Duration = Duration::from_secs(25);
/// Receive timeout: a link that receives nothing for this long is closed.
pub const SILENT: Duration = Duration::from_secs(80);
/// [`KEEP_ALIVE`] towards a phone that sleeps, because each frame wakes it. Longer than the five
/// minutes after which the phone wakes anyway and [probes](Handle::probe) the link.
pub const SLEEPER_KEEP_ALIVE: Duration = Duration::from_secs(330);
/// [`SILENT`] towards a phone that sleeps.
pub const SLEEPER_SILENT: Duration = Duration::from_secs(385);
/// Timeout for the handshake, and for flushing a closing link.
const OPEN_CLOSE_TIMEOUT: Duration = Duration::from_secs(10);

/// A link's send queue and close request.
#[derive(Debug)]
struct LinkControl {
    messages: mpsc::Sender<Vec<u8>>,
    closing: watch::Sender<bool>,
    /// Makes the link check whether a keep-alive is overdue.
    wakeup: Arc<Notify>,
}

#[derive(Debug)]
struct Shared {
    tag: Vec<u8>,
    events: mpsc::Sender<LinkEvent>,
    next: AtomicU64,
    /// The open links. The lock is never held across an await.
    links: RwLock<HashMap<LinkId, LinkControl>>,
    count: watch::Sender<usize>,
}

/// Handle for running links on sockets and sending messages on them. Cloning is cheap.
#[derive(Clone, Debug)]
pub struct Handle(Arc<Shared>);

/// Receiver of link events. Unread events apply back-pressure: links stop reading.
#[derive(Debug)]
pub struct Events(mpsc::Receiver<LinkEvent>);

/// Creates a transport for the network with this tag. It has no links until sockets are passed to
/// the handle.
pub fn start(tag: &[u8]) -> (Handle, Events) {
    let (events, inbox) = mpsc::channel(EVENTS_MAX);
    let links = RwLock::default();
    let (next, count) = (AtomicU64::new(0), watch::Sender::new(0));
    let shared = Shared { tag: tag.to_vec(), events, next, links, count };
    (Handle(Arc::new(shared)), Events(inbox))
}

impl Handle {
    /// Runs one link on an open socket until it closes. Exactly one end must be the `initiator`.
    ///
    /// The socket must send and receive whole binary messages. Its stream must end on a close, an
    /// error or any other kind of message.
    pub async fn carry<S>(&self, socket: S, initiator: bool)
    where
        S: Stream<Item = Vec<u8>> + Sink<Vec<u8>> + Unpin + Send,
    {
        let role = if initiator { Role::Initiator } else { Role::Responder };
        run::carry(&self.0, socket, role, drop).await;
    }

    /// Runs a link as the responder to a phone that sleeps, with [`SLEEPER_KEEP_ALIVE`]. Each item
    /// of `signals` is sent as an empty message, which the phone removes before its link reads it.
    ///
    /// A message for which `topic` returns a value is not worth waking the phone. It waits for the
    /// next message or keep-alive, and is replaced by a newer one of that topic.
    pub async fn respond_to_sleeper<S>(
        &self,
        socket: S,
        signals: BoxStream<'static, ()>,
        topic: fn(&[u8]) -> Option<u16>,
    ) where
        S: Stream<Item = Vec<u8>> + Sink<Vec<u8>> + Unpin + Send,
    {
        run::carry(&self.0, socket, Role::ResponderToSleeper(Extras { signals, topic }), drop)
            .await;
    }

    /// Runs a link as the initiator, like [`Handle::carry`]. `on_up` receives the link's id before
    /// its first event is reported.
    pub async fn initiate<S>(&self, socket: S, on_up: impl FnOnce(LinkId))
    where
        S: Stream<Item = Vec<u8>> + Sink<Vec<u8>> + Unpin + Send,
    {
        run::carry(&self.0, socket, Role::Initiator, on_up).await;
    }

    /// Sends the keep-alives that became due while the device slept. Peers answer them.
    pub fn probe(&self) {
        let links = self.0.links.read().unwrap_or_else(PoisonError::into_inner);
        links.values().for_each(|link| link.wakeup.notify_one());
    }

    /// Queues a message on a link, waiting while its send queue is full.
    ///
    /// # Errors
    /// Returns `NoLink` if the link is not up, and `TooLong` or `Empty` for an invalid message
    /// size.
    pub async fn send(&self, link: LinkId, bytes: Vec<u8>) -> Result<(), SendError> {
        check_message(&bytes, MESSAGE_BYTES_MAX)?;
        let window = self.0.window(link).ok_or(SendError::NoLink)?;
        window.send(bytes).await.map_err(|_| SendError::NoLink)
    }

    /// Queues a message on a link without waiting.
    ///
    /// # Errors
    /// Returns `Full` if the send queue is full, and otherwise fails like [`Handle::send`].
    pub fn try_send(&self, link: LinkId, bytes: Vec<u8>) -> Result<(), SendError> {
        check_message(&bytes, MESSAGE_BYTES_MAX)?;
        let window = self.0.window(link).ok_or(SendError::NoLink)?;
        window.try_send(bytes).map_err(|error| match error {
            mpsc::error::TrySendError::Full(_) => SendError::Full,
            mpsc::error::TrySendError::Closed(_) => SendError::NoLink,
        })
    }

    /// Closes a link after sending its queued messages. Unknown links are ignored.
    pub fn close(&self, link: LinkId) {
        let links = self.0.links.read().unwrap_or_else(PoisonError::into_inner);
        if let Some(window) = links.get(&link) {
            window.closing.send_replace(true);
        }
    }

    /// Closes all links and waits up to ten seconds for them to end.
    pub async fn stop(&self) {
        let open: Vec<LinkId> = {
            let links = self.0.links.read().unwrap_or_else(PoisonError::into_inner);
            links.keys().copied().collect()
        };
        open.into_iter().for_each(|link| self.close(link));
        let mut count = self.0.count.subscribe();
        // The wait cannot fail except by timing out, because this handle owns the sender.
        drop(tokio::time::timeout(OPEN_CLOSE_TIMEOUT, count.wait_for(|count| *count == 0)).await);
    }
}

impl Shared {
    fn window(&self, link: LinkId) -> Option<mpsc::Sender<Vec<u8>>> {
        let links = self.links.read().unwrap_or_else(PoisonError::into_inner);
        links.get(&link).map(|window| window.messages.clone())
    }

    /// Registers a new link. Returns its id and the receivers of its send queue and close request.
    fn register_link(
        &self,
        wakeup: Arc<Notify>,
    ) -> (LinkId, mpsc::Receiver<Vec<u8>>, watch::Receiver<bool>) {
        let link = LinkId(self.next.fetch_add(1, Ordering::Relaxed));
        let (messages, inbox) = mpsc::channel(WINDOW_MAX);
        let (closing, close_requested) = watch::channel(false);
        let mut links = self.links.write().unwrap_or_else(PoisonError::into_inner);
        links.insert(link, LinkControl { messages, closing, wakeup });
        self.count.send_replace(links.len());
        (link, inbox, close_requested)
    }

    fn remove_link(&self, link: LinkId) {
        let mut links = self.links.write().unwrap_or_else(PoisonError::into_inner);
        links.remove(&link);
        self.count.send_replace(links.len());
    }
}

impl Events {
    /// Waits for the next event. Returns `None` once all handles have been dropped.
    pub async fn next(&mut self) -> Option<LinkEvent> {
        self.0.recv().await
    }

    /// Returns the next event if one is queued, without waiting.
    pub fn try_next(&mut self) -> Option<LinkEvent> {
        self.0.try_recv().ok()
    }
}
