//! In-memory network simulation, seeded and driven by virtual time.
//!
//! The simulated radio delays, drops and reorders segments as configured, and delivers none while
//! two nodes are out of range. A small reliable stream reorders and retransmits them, and carries
//! the real framing, signals and secure channel. Like any link, a simulated one delivers whole
//! messages in order or closes. [`Network`] does no IO; [`driver`] runs it on tokio's clock.

use core::time::Duration;
use std::collections::{BTreeMap, VecDeque};

use thiserror::Error;

use crate::channel::{Handshake, LinkKey, Role};
use crate::frame;
use crate::limits::{
    FRAME_BYTES_MAX, MEMORY_WINDOW_BYTES, MEMORY_WINDOW_MESSAGES, MESSAGE_BYTES_MAX,
};
use crate::link::{CloseReason, LinkEvent, LinkId, LinkInfo, SendError, check_message};
use crate::signal::{self, Farewell, Signal};

#[cfg(feature = "drivers")]
pub mod driver;
mod end;
mod rng;

use end::{End, ReceiveEvent};
use rng::SeededRng;

/// Identifier of a node in a [`Network`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NodeId(pub usize);

/// Latency, loss and timeout parameters of the simulated network.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Conditions {
    /// Minimum latency of a segment.
    pub latency_min: Duration,
    /// Maximum latency of a segment that is neither lost nor held back.
    pub latency_max: Duration,
    /// Loss rate, in segments per 1,000, capped at 900. Lost segments are retransmitted.
    pub lost_per_mille: u16,
    /// Segments per 1,000 that are delayed by an extra `latency_max`, which reorders them.
    pub held_back_per_mille: u16,
    /// Delay before a lost segment is retransmitted.
    pub retransmit_after: Duration,
    /// Time out of range after which both ends close a link.
    pub silence_max: Duration,
    /// Maximum segment size, in bytes. 0 is treated as 1.
    pub segment_bytes: usize,
}

impl Default for Conditions {
    /// Returns the conditions of a quiet Wi-Fi network: 1–5 ms latency and no loss.
    fn default() -> Self {
        Conditions {
            latency_min: Duration::from_millis(1),
            latency_max: Duration::from_millis(5),
            lost_per_mille: 0,
            held_back_per_mille: 0,
            retransmit_after: Duration::from_millis(50),
            silence_max: Duration::from_secs(15),
            segment_bytes: 1_400,
        }
    }
}

/// Reason why [`Network::connect`] failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum ConnectError {
    /// One of the nodes does not exist, or both are the same.
    #[error("no such pair of nodes")]
    NoSuchPair,
    /// The nodes are in different simulated locations, and so out of radio range.
    #[error("out of reach")]
    OutOfReach,
}

/// A deterministic simulated network of nodes and links.
///
/// Methods take the current virtual time as `now`, measured from any origin. A time earlier than
/// the previous one is treated as the previous one. The same seed and calls reproduce a run byte
/// for byte.
#[derive(Debug)]
pub struct Network {
    conditions: Conditions,
    rng: SeededRng,
    now: Duration,
    nodes: Vec<Node>,
    links: BTreeMap<LinkId, Pair>,
    /// Future events, ordered by time and then by insertion.
    scheduled: BTreeMap<(Duration, u64), ScheduledEvent>,
    scheduled_count: u64,
    next_link: u64,
}

#[derive(Debug)]
struct Node {
    key: LinkKey,
    /// The node's location. Nodes in the same place are in range of each other.
    place: u32,
    events: VecDeque<LinkEvent>,
}

/// Both ends of one link: the initiator's, then the responder's.
#[derive(Debug)]
struct Pair {
    ends: [End; 2],
    apart_since: Option<Duration>,
}

#[derive(Debug)]
enum ScheduledEvent {
    /// A segment arrives at one end of a link.
    Segment { link: LinkId, to: usize, number: u64, bytes: Vec<u8> },
    /// The link times out if its ends have been out of range continuously from `since`.
    Silence { link: LinkId, since: Duration },
    /// One end detects that its link was cut.
    Severed { link: LinkId, to: usize },
}

impl Network {
    /// Creates an empty network whose keys and faults are derived from `seed`.
    pub fn new(seed: u64, conditions: Conditions) -> Self {
        Network {
            conditions,
            rng: SeededRng::new(seed),
            now: Duration::ZERO,
            nodes: Vec::new(),
            links: BTreeMap::new(),
            scheduled: BTreeMap::new(),
            scheduled_count: 0,
            next_link: 0,
        }
    }

    /// Adds a node at location 0.
    pub fn add_node(&mut self) -> NodeId {
        let key = LinkKey::from_bytes(self.rng.bytes());
        self.nodes.push(Node { key, place: 0, events: VecDeque::new() });
        NodeId(self.nodes.len() - 1)
    }

    /// Moves a node to `place`. Only nodes in the same place are in range. A link between places
    /// times out unless its ends are reunited within [`Conditions::silence_max`].
    pub fn set_place(&mut self, now: Duration, node: NodeId, place: u32) {
        self.advance(now);
        if let Some(node) = self.nodes.get_mut(node.0) {
            node.place = place;
        }
        let mut checks = Vec::new();
        for (link, pair) in &mut self.links {
            let [one, two] = pair.ends.each_ref().map(|end| end.node);
            if self.nodes[one.0].place == self.nodes[two.0].place {
                pair.apart_since = None;
            } else if pair.apart_since.is_none() {
                pair.apart_since = Some(self.now);
                checks.push(*link);
            }
        }
        for link in checks {
            let since = self.now;
            self.schedule(
                since + self.conditions.silence_max,
                ScheduledEvent::Silence { link, since },
            );
        }
    }

    /// Initiates a link and returns its id, which is the same at both ends.
    ///
    /// Each node gets [`LinkEvent::Up`] when it completes the handshake, and no event if it never
    /// does. Two nodes may have several links.
    ///
    /// # Errors
    /// Returns [`ConnectError`] if the nodes are invalid or out of range.
    pub fn connect(
        &mut self,
        now: Duration,
        from: NodeId,
        to: NodeId,
    ) -> Result<LinkId, ConnectError> {
        self.advance(now);
        let (Some(one), Some(two)) = (self.nodes.get(from.0), self.nodes.get(to.0)) else {
            return Err(ConnectError::NoSuchPair);
        };
        if from == to {
            return Err(ConnectError::NoSuchPair);
        }
        if one.place != two.place {
            return Err(ConnectError::OutOfReach);
        }
        let prologue = b"hundi memory link v1";
        let entropy = [self.rng.bytes(), self.rng.bytes()];
        let initiate = Handshake::new(Role::InitiateStranger, &one.key, prologue, entropy[0]);
        let respond = Handshake::new(Role::RespondStranger, &two.key, prologue, entropy[1]);
        // The cipher suite is fixed, so this cannot fail.
        let (Ok(mut initiate), Ok(respond)) = (initiate, respond) else {
            return Err(ConnectError::NoSuchPair);
        };
        let first = initiate.write(b"").unwrap_or_default();
        let link = LinkId(self.next_link);
        self.next_link += 1;
        let ends = [End::new(from, initiate), End::new(to, respond)];
        self.links.insert(link, Pair { ends, apart_since: None });
        self.transmit(link, 0, &first);
        Ok(link)
    }

    /// Sends a message from `node` on one of its links.
    ///
    /// # Errors
    /// Returns [`SendError`] if the message size is invalid, the link is not up, or the peer has
    /// too many unread messages.
    pub fn send(
        &mut self,
        now: Duration,
        node: NodeId,
        link: LinkId,
        bytes: &[u8],
    ) -> Result<(), SendError> {
        self.advance(now);
        check_message(bytes, MESSAGE_BYTES_MAX)?;
        let side = self.side_of(node, link).ok_or(SendError::NoLink)?;
        let pair = self.links.get_mut(&link).ok_or(SendError::NoLink)?;
        let unread = pair.ends[1 - side].unread;
        if unread.messages >= MEMORY_WINDOW_MESSAGES
            || unread.bytes + bytes.len() > MEMORY_WINDOW_BYTES
        {
            return Err(SendError::Full);
        }
        let Some(record) = pair.ends[side].seal(&signal::encode_message(bytes)) else {
            return Err(SendError::NoLink);
        };
        pair.ends[1 - side].unread.add(bytes.len());
        self.transmit(link, side, &record);
        Ok(())
    }

    /// Closes a link from `node`'s end. Unknown links are ignored.
    pub fn close(&mut self, now: Duration, node: NodeId, link: LinkId) {
        self.advance(now);
        if let Some(side) = self.side_of(node, link) {
            self.send_goodbye(link, side, Farewell::Closed);
            self.close_end(link, side, CloseReason::ClosedHere);
        }
    }

    /// Cuts a link once `after_bytes` more bytes have reached `node`, possibly within a frame. Both
    /// ends report [`CloseReason::Cut`].
    pub fn cut(&mut self, now: Duration, node: NodeId, link: LinkId, after_bytes: usize) {
        self.advance(now);
        if let Some(side) = self.side_of(node, link)
            && let Some(pair) = self.links.get_mut(&link)
        {
            pair.ends[side].cut_after = Some(after_bytes);
        }
    }

    /// Injects bytes into the stream that `node` receives, like an attacker below the secure
    /// channel.
    pub fn inject(&mut self, now: Duration, node: NodeId, link: LinkId, bytes: &[u8]) {
        self.advance(now);
        if let Some(side) = self.side_of(node, link) {
            self.deliver_bytes(link, side, bytes);
        }
    }

    /// Returns a node's next event, in order of occurrence. Reading a message frees space in its
    /// sender's window.
    pub fn next_event(&mut self, now: Duration, node: NodeId) -> Option<LinkEvent> {
        self.advance(now);
        let event = self.nodes.get_mut(node.0)?.events.pop_front()?;
        if let LinkEvent::Message { link, bytes } = &event
            && let Some(pair) = self.links.get_mut(link)
            && let Some(end) = pair.ends.iter_mut().find(|end| end.node == node)
        {
            end.unread.take(bytes.len());
        }
        Some(event)
    }

    /// Returns the time of the next scheduled event, if any.
    pub fn next_due(&self) -> Option<Duration> {
        self.scheduled.first_key_value().map(|((due, _), _)| *due)
    }

    /// Processes all events that are due by `now`. Every method that takes `now` does this first.
    pub fn advance(&mut self, now: Duration) {
        while let Some(entry) = self.scheduled.first_entry() {
            let due = entry.key().0;
            if due > now {
                break;
            }
            let happening = entry.remove();
            self.now = self.now.max(due);
            self.run_event(happening);
        }
        self.now = self.now.max(now);
    }

    fn run_event(&mut self, event: ScheduledEvent) {
        match event {
            ScheduledEvent::Segment { link, to, number, bytes } => {
                let Some(pair) = self.links.get_mut(&link) else {
                    return;
                };
                if pair.apart_since.is_some() {
                    // The ends are out of range, so retransmit later.
                    let again = self.now + self.conditions.retransmit_after;
                    self.schedule(again, ScheduledEvent::Segment { link, to, number, bytes });
                    return;
                }
                for bytes in pair.ends[to].in_order(number, bytes) {
                    self.deliver_bytes(link, to, &bytes);
                }
            }
            ScheduledEvent::Silence { link, since } => {
                let apart = self.links.get(&link).and_then(|pair| pair.apart_since);
                if apart == Some(since) {
                    self.close_end(link, 0, CloseReason::Silent);
                    self.close_end(link, 1, CloseReason::Silent);
                }
            }
            ScheduledEvent::Severed { link, to } => self.close_end(link, to, CloseReason::Cut),
        }
    }

    /// Delivers in-order stream bytes to one end of a link, applying any pending cut.
    fn deliver_bytes(&mut self, link: LinkId, side: usize, bytes: &[u8]) {
        let Some(pair) = self.links.get_mut(&link) else {
            return;
        };
        let end = &mut pair.ends[side];
        let (mut bytes, cut) = match &mut end.cut_after {
            Some(left) if *left < bytes.len() => (&bytes[..*left], true),
            Some(left) => {
                *left -= bytes.len();
                (bytes, false)
            }
            None => (bytes, false),
        };
        while let Some(heard) =
            self.links.get_mut(&link).and_then(|pair| pair.ends[side].receive(&mut bytes))
        {
            self.on_receive_event(link, side, heard);
        }
        if cut {
            self.close_end(link, side, CloseReason::Cut);
            let at = self.now + self.latency();
            self.schedule(at, ScheduledEvent::Severed { link, to: 1 - side });
        }
    }

    fn on_receive_event(&mut self, link: LinkId, side: usize, heard: ReceiveEvent) {
        match heard {
            ReceiveEvent::Answer(message) => self.transmit(link, side, &message),
            ReceiveEvent::Up { answer, handshake_hash } => {
                if let Some(message) = answer {
                    self.transmit(link, side, &message);
                }
                let initiator = side == 0;
                let message_bytes_max = MESSAGE_BYTES_MAX;
                let info = LinkInfo { link, handshake_hash, initiator, message_bytes_max };
                self.emit_event(link, side, LinkEvent::Up(info));
            }
            ReceiveEvent::Signal(Signal::Message(bytes)) => {
                self.emit_event(link, side, LinkEvent::Message { link, bytes });
            }
            ReceiveEvent::Signal(Signal::KeepAlive) => {}
            ReceiveEvent::Signal(Signal::Goodbye(farewell)) => {
                self.close_end(link, side, farewell.reason())
            }
            ReceiveEvent::Broken => {
                self.send_goodbye(link, side, Farewell::Misbehaved);
                self.close_end(link, side, CloseReason::Misbehaved);
                // No close message can be sent before the secure channel is open, so also schedule
                // a broken connection for the peer.
                let at = self.now + self.conditions.latency_max * 2;
                self.schedule(at, ScheduledEvent::Severed { link, to: 1 - side });
            }
        }
    }

    fn send_goodbye(&mut self, link: LinkId, side: usize, farewell: Farewell) {
        let goodbye = Signal::Goodbye(farewell).encode();
        let record = self.links.get_mut(&link).and_then(|pair| pair.ends[side].seal(&goodbye));
        if let Some(record) = record {
            self.transmit(link, side, &record);
        }
    }

    /// Closes one end of a link, and removes the link once both ends have closed.
    fn close_end(&mut self, link: LinkId, side: usize, reason: CloseReason) {
        let Some(pair) = self.links.get_mut(&link) else {
            return;
        };
        if pair.ends[side].is_ended() {
            return;
        }
        let was_up = pair.ends[side].finish();
        let both = pair.ends.iter().all(End::is_ended);
        if was_up {
            self.emit_event(link, side, LinkEvent::Down { link, reason });
        }
        if both {
            self.links.remove(&link);
        }
    }

    fn emit_event(&mut self, link: LinkId, side: usize, event: LinkEvent) {
        if let Some(pair) = self.links.get(&link)
            && let Some(node) = self.nodes.get_mut(pair.ends[side].node.0)
        {
            node.events.push_back(event);
        }
    }

    /// Frames `body` and schedules the arrival of its segments.
    fn transmit(&mut self, link: LinkId, from: usize, body: &[u8]) {
        // Records and handshake messages are always within the frame limit.
        let frame = frame::encode(body, FRAME_BYTES_MAX).unwrap_or_default();
        for segment in frame.chunks(self.conditions.segment_bytes.max(1)) {
            let Some(pair) = self.links.get_mut(&link) else {
                return;
            };
            let number = pair.ends[from].next_number();
            let mut at = self.now + self.latency();
            if self.rng.per_mille(self.conditions.held_back_per_mille) {
                at += self.conditions.latency_max;
            }
            while self.rng.per_mille(self.conditions.lost_per_mille.min(900)) {
                at += self.conditions.retransmit_after;
            }
            let (to, bytes) = (1 - from, segment.to_vec());
            self.schedule(at, ScheduledEvent::Segment { link, to, number, bytes });
        }
    }

    fn latency(&mut self) -> Duration {
        let (min, max) = (self.conditions.latency_min, self.conditions.latency_max);
        let spread = u64::try_from(max.saturating_sub(min).as_nanos()).unwrap_or(u64::MAX);
        min + Duration::from_nanos(self.rng.below(spread.saturating_add(1)))
    }

    fn schedule(&mut self, at: Duration, event: ScheduledEvent) {
        self.scheduled.insert((at, self.scheduled_count), event);
        self.scheduled_count += 1;
    }

    /// Returns the index of `node`'s end of a link, unless that end has closed.
    fn side_of(&self, node: NodeId, link: LinkId) -> Option<usize> {
        let pair = self.links.get(&link)?;
        pair.ends.iter().position(|end| end.node == node && !end.is_ended())
    }
}
