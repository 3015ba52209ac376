//! State of one Bluetooth connection and its link.

use crate::ble::contacts::Address;
use crate::ble::limits::FRAGMENT_BYTES_MIN;
use crate::ble::link::{Event, GREETING_BYTES, Link};
use crate::ble::radio::{ConnectionId, Output, Role};
use crate::link::{CloseReason, LinkId};

/// A connection and its link.
#[derive(Debug)]
pub(super) struct Connection {
    pub(super) address: Address,
    pub(super) role: Role,
    pub(super) link: Link,
    /// The link's id while it is up.
    pub(super) id: Option<LinkId>,
    /// The advertised node id that the peer claims as its own.
    pub(super) greeting: Option<[u8; GREETING_BYTES]>,
    /// Whether this connection was made to pay the current payee.
    pub(super) is_payment: bool,
    pub(super) bytes_max: usize,
    /// Number of values passed to the driver that it has not reported as sent.
    pub(super) unsent: usize,
    /// Whether the caller has paused message delivery.
    pub(super) paused: bool,
    /// Time of the last message sent or received.
    pub(super) last_message_ms: u64,
    /// Whether a `Down` event is still due for a link that the central replaced.
    replaced: bool,
    /// Whether the link's `Down` event has been reported.
    pub(super) ended: bool,
    /// Whether the driver has been told to disconnect.
    pub(super) disconnect_requested: bool,
    /// Whether the connection has closed.
    pub(super) gone: bool,
}

impl Connection {
    pub(super) fn new(now_ms: u64, address: Address, role: Role, link: Link, pays: bool) -> Self {
        Connection {
            address,
            role,
            link,
            id: None,
            greeting: None,
            is_payment: pays,
            bytes_max: FRAGMENT_BYTES_MIN,
            unsent: 0,
            paused: false,
            last_message_ms: now_ms,
            replaced: false,
            ended: false,
            disconnect_requested: false,
            gone: false,
        }
    }

    /// Replaces the link after the central has started a new one on this connection.
    pub(super) fn replace_link(&mut self, now_ms: u64, link: Link) {
        self.link = link;
        self.replaced |= self.id.is_some();
        (self.greeting, self.paused, self.last_message_ms) = (None, false, now_ms);
        (self.ended, self.disconnect_requested) = (false, false);
    }

    /// Returns whether events are withheld because the caller has paused the link. A closing link
    /// is exempt, because it has little data left and occupies a connection slot.
    pub(super) fn is_held(&self) -> bool {
        self.paused && (self.link.is_open() || self.gone)
    }

    /// Returns whether the connection is open, and the driver has not been told to close it.
    pub(super) fn is_kept(&self) -> bool {
        !self.gone && !self.disconnect_requested
    }

    pub(super) fn next_event(&mut self, now_ms: u64) -> Option<Event> {
        if core::mem::take(&mut self.replaced) {
            return Some(Event::Down(CloseReason::Cut));
        }
        let event = self.link.next_event(now_ms);
        self.ended |= matches!(event, Some(Event::Down(_)));
        event
    }

    /// Handles expired timers, and closes the link if it has been idle for too long.
    pub(super) fn on_time(&mut self, now_ms: u64, idle_ms: u64) {
        self.link.on_time(now_ms);
        if self.idle_deadline(idle_ms).is_some_and(|at| now_ms >= at) {
            self.link.close(now_ms);
        }
    }

    /// Returns the time at which an idle link is closed. The central normally does that; a
    /// peripheral waits three times as long before reclaiming the slot.
    fn idle_deadline(&self, idle_ms: u64) -> Option<u64> {
        let timeout_ms = match self.role {
            Role::Central => idle_ms,
            Role::Peripheral => 3 * idle_ms,
        };
        (self.link.is_open() && !self.paused).then_some(self.last_message_ms + timeout_ms)
    }

    /// Emits pending fragments until the driver has `unsent_max` outstanding.
    pub(super) fn transmit(
        &mut self,
        now_ms: u64,
        connection: ConnectionId,
        unsent_max: usize,
        outputs: &mut Vec<Output>,
    ) {
        while self.unsent < unsent_max && !self.gone {
            let Some(bytes) = self.link.transmit(now_ms, self.bytes_max) else { break };
            self.unsent += 1;
            outputs.push(match self.role {
                Role::Central => Output::Write { connection, bytes },
                Role::Peripheral => Output::Notify { connection, bytes },
            });
        }
    }

    /// Returns the next timer deadline. Transmission timers are ignored while the driver cannot
    /// accept more values.
    pub(super) fn deadline(&self, unsent_max: usize, idle_ms: u64) -> Option<u64> {
        if self.gone && self.paused {
            return None;
        }
        let link = if self.unsent < unsent_max || self.gone {
            self.link.deadline()
        } else {
            self.link.end_deadline()
        };
        link.into_iter().chain(self.idle_deadline(idle_ms)).min()
    }
}
