//! Public API of a running transport: a cloneable handle and an event receiver.
//!
//! Messages go directly to their link's send queue. All other calls are commands to the driver's
//! event loop.

use std::collections::HashMap;
use std::sync::{Arc, RwLock};

use hundi_transports::ble::hint::Session;
use hundi_transports::channel::LinkKey;
use hundi_transports::limits::MESSAGE_BYTES_MAX;
use hundi_transports::link::{LinkId, SendError, check_message};
use thiserror::Error;
use tokio::sync::{Notify, mpsc};

use crate::event::Event;

/// A command from a [`Handle`] to the driver's event loop.
#[derive(Debug)]
pub(crate) enum Command {
    Hold([u8; 32]),
    Await(Option<u32>),
    Invite(Option<(Session, LinkKey)>),
    Approach { session: Session, within_ms: u64 },
    Pay { session: Session, first: Vec<u8>, within_ms: u64 },
    Close { link: LinkId },
    Stop,
}

/// Reason why a command could not be sent to the Bluetooth transport.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum AskError {
    /// The transport has stopped.
    #[error("the transport stopped")]
    Stopped,
}

/// Send queues of the open links. The lock is written when a link opens or closes, read by senders,
/// and never held across an await.
#[derive(Clone, Debug, Default)]
pub(crate) struct SendQueues {
    links: Arc<RwLock<HashMap<LinkId, mpsc::Sender<Vec<u8>>>>>,
    /// Notified whenever a message is queued.
    pub(crate) filled: Arc<Notify>,
}

impl SendQueues {
    pub(crate) fn insert(&self, link: LinkId, window: mpsc::Sender<Vec<u8>>) {
        self.links.write().unwrap_or_else(|poisoned| poisoned.into_inner()).insert(link, window);
    }

    pub(crate) fn remove(&self, link: LinkId) {
        self.links.write().unwrap_or_else(|poisoned| poisoned.into_inner()).remove(&link);
    }

    fn get(&self, link: LinkId) -> Option<mpsc::Sender<Vec<u8>>> {
        self.links.read().unwrap_or_else(|poisoned| poisoned.into_inner()).get(&link).cloned()
    }
}

/// Handle for sending commands and messages to the Bluetooth transport.
///
/// Cloning is cheap. The transport stops when [`Handle::stop`] is called or all handles are
/// dropped.
#[derive(Clone, Debug)]
pub struct Handle {
    commands: mpsc::Sender<Command>,
    windows: SendQueues,
}

impl Handle {
    pub(crate) fn new(commands: mpsc::Sender<Command>, windows: SendQueues) -> Self {
        Handle { commands, windows }
    }

    /// Sets the digest of this node's replicated records. Nodes with equal digests are in sync and
    /// normally do not connect to each other.
    ///
    /// # Errors
    /// Returns [`AskError`] if the transport has stopped.
    pub async fn hold(&self, held: [u8; 32]) -> Result<(), AskError> {
        self.send_command(Command::Hold(held)).await
    }

    /// Sets the number of this device's newest payment that has no receipt yet, or `None` if there
    /// is none.
    ///
    /// While it is set, the node also connects to peers that are in sync, because they may hold the
    /// receipt. A newer payment makes it contact them again.
    ///
    /// # Errors
    /// Returns [`AskError`] if the transport has stopped.
    pub async fn await_answer(&self, newest: Option<u32>) -> Result<(), AskError> {
        self.send_command(Command::Await(newest)).await
    }

    /// Advertises a payment session instead of the mesh beacon, so that the payer can connect.
    /// `None` ends the session.
    ///
    /// # Errors
    /// Returns [`AskError`] if the transport has stopped.
    pub async fn invite(&self, session: Option<(Session, LinkKey)>) -> Result<(), AskError> {
        self.send_command(Command::Invite(session)).await
    }

    /// Connects to a payee ahead of [`Handle::pay`], for up to `within_ms`, and sends nothing.
    ///
    /// # Errors
    /// Returns [`AskError`] if the transport has stopped.
    pub async fn approach(&self, session: Session, within_ms: u64) -> Result<(), AskError> {
        self.send_command(Command::Approach { session, within_ms }).await
    }

    /// Searches for a payee for up to `within_ms` and sends it `first`, retrying until it responds.
    ///
    /// Persist the payment before this call, because the message may arrive whatever the outcome.
    /// The response is the link's first message; without one, the transport emits
    /// [`Event::NoAnswer`].
    ///
    /// # Errors
    /// Returns [`AskError`] if the transport has stopped.
    pub async fn pay(
        &self,
        session: Session,
        first: Vec<u8>,
        within_ms: u64,
    ) -> Result<(), AskError> {
        self.send_command(Command::Pay { session, first, within_ms }).await
    }

    /// Queues a message on a link, waiting while its send queue is full. Success does not imply
    /// delivery.
    ///
    /// # Errors
    /// Returns `NoLink` if the link is not up, and `TooLong` or `Empty` for an invalid message
    /// size.
    pub async fn send(&self, link: LinkId, bytes: Vec<u8>) -> Result<(), SendError> {
        check_message(&bytes, MESSAGE_BYTES_MAX)?;
        let window = self.windows.get(link).ok_or(SendError::NoLink)?;
        window.send(bytes).await.map_err(|_| SendError::NoLink)?;
        self.windows.filled.notify_one();
        Ok(())
    }

    /// Queues a message on a link without waiting.
    ///
    /// # Errors
    /// Returns `Full` if the send queue is full, and otherwise fails like [`Handle::send`].
    pub fn try_send(&self, link: LinkId, bytes: Vec<u8>) -> Result<(), SendError> {
        check_message(&bytes, MESSAGE_BYTES_MAX)?;
        let window = self.windows.get(link).ok_or(SendError::NoLink)?;
        window.try_send(bytes).map_err(|error| match error {
            mpsc::error::TrySendError::Full(_) => SendError::Full,
            mpsc::error::TrySendError::Closed(_) => SendError::NoLink,
        })?;
        self.windows.filled.notify_one();
        Ok(())
    }

    /// Closes a link after sending its queued messages; a `Down` event follows. Unknown links are
    /// ignored.
    pub async fn close(&self, link: LinkId) {
        // A stopped transport has already closed every link.
        let _ = self.send_command(Command::Close { link }).await;
    }

    /// Closes all links gracefully and stops the transport. The event stream ends after the
    /// remaining events.
    pub async fn stop(&self) {
        // The command fails only if the transport has already stopped.
        let _ = self.send_command(Command::Stop).await;
    }

    async fn send_command(&self, command: Command) -> Result<(), AskError> {
        self.commands.send(command).await.map_err(|_| AskError::Stopped)
    }
}

/// Receiver of the transport's events. Unread events apply back-pressure by pausing all links.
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
