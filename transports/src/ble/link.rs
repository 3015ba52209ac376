//! Encrypted link over one Bluetooth connection (sans-IO): preamble, handshake, messages and close.
//!
//! The central always initiates. Unknown peers use Noise XX with per-link keys. A payer that knows
//! the payee's one-time key uses Noise IK and sends the payment in the first message.
//! [`crate::ble::radio`] handles peer selection and radio control.

use std::collections::VecDeque;

use crate::ble::fragment::{self, Fragment};
use crate::ble::hello::{Hello, Pattern};
use crate::ble::hint::Session;
use crate::ble::limits::{
    CLOSING_MS, KEEP_ALIVE_MS, OPENING_FRAME_BYTES_MAX, OPENING_MS, SILENCE_MS,
};
use crate::ble::pipe::Pipe;
use crate::channel::{Channel, Handshake};
use crate::frame::{self, Decoder};
use crate::limits::{
    FRAME_BYTES_MAX, FRAME_PREFIX_BYTES, MESSAGE_BYTES_MAX, SEAL_BYTES, SIGNAL_BYTES_MAX,
};
use crate::link::{CloseReason, HandshakeHash, SendError, check_message};
use crate::signal::{self, Farewell, Signal};

mod opening;

use opening::Responder;

/// Size of a greeting, in bytes. The greeting is the advertised short-lived node id, which each
/// mesh peer sends, encrypted, in the handshake.
pub const GREETING_BYTES: usize = 4;

/// An event from a [`Link`]. The order is at most one `Up`, any messages, and one `Down`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// The handshake has completed and messages can be sent.
    Up {
        /// Channel binding that both peers share and third parties cannot predict.
        handshake_hash: HandshakeHash,
        /// The advertised node id that the peer claims as its own, unauthenticated. Present only on
        /// mesh links.
        greeting: Option<[u8; GREETING_BYTES]>,
    },
    /// A message that is bound to this link and cannot be a replay.
    Message(Vec<u8>),
    /// The message carried in a payer's handshake. It is encrypted to this peer, but an attacker
    /// can replay it, so handle it idempotently.
    Replayable(Vec<u8>),
    /// The link has closed.
    Down(CloseReason),
}

/// The peer that a central connects to, which determines the handshake pattern.
#[derive(Clone, Debug)]
pub enum Callee {
    /// A mesh peer whose key is unknown (Noise XX).
    Stranger,
    /// The payee of a scanned payment request (Noise IK).
    Payee {
        /// The payee's one-time UUID and public key, from its payment request.
        session: Session,
        /// The first message. It is sent in the handshake if it fits, and otherwise directly after.
        first: Vec<u8>,
    },
}

/// Parameters for creating a [`Link`].
#[derive(Clone, Debug)]
pub struct Setting<'a> {
    /// Network tag, which must match on both peers. Only the first 255 bytes are used.
    pub network: &'a [u8],
    /// This node's advertised short-lived id, which mesh links send in the handshake.
    pub greeting: [u8; GREETING_BYTES],
    /// Fresh secret randomness, from which the link's keys and tag are derived.
    pub entropy: [u8; 32],
}

/// One end of an encrypted link over a Bluetooth connection.
///
/// Create it with [`Link::initiate`] or [`Link::respond`]. Pass incoming values to
/// [`Link::receive`], and call [`Link::on_time`] at [`Link::deadline`]. After each call, drain
/// [`Link::transmit`] and [`Link::next_event`].
#[derive(Debug)]
pub struct Link {
    stage: Stage,
    initiator: bool,
    greeting: [u8; GREETING_BYTES],
    hello: Option<Hello>,
    pipe: Pipe,
    decoder: Decoder,
    events: VecDeque<Event>,
    started_ms: u64,
    last_received_ms: u64,
    last_sent_ms: u64,
    /// Time until which outgoing data is held back, so that it is sent together with the next
    /// message.
    hold_until: Option<u64>,
    /// Whether the peer has proved that it is live and not a replay.
    confirmed: bool,
    /// A first message that was too long for the handshake.
    deferred: Option<Vec<u8>>,
    ending: Option<Ending>,
    reset_due: bool,
}

#[derive(Debug)]
enum Stage {
    /// The peripheral is waiting for the central's three-byte stream preamble.
    Hello(Box<Responder>),
    Handshake(Box<Handshake>),
    Open(Box<Channel>),
    Over,
}

/// A pending close, which waits for remaining data to be delivered or acknowledged.
#[derive(Clone, Copy, Debug)]
struct Ending {
    reason: CloseReason,
    at_ms: u64,
}

impl Link {
    fn new(now_ms: u64, initiator: bool, greeting: [u8; GREETING_BYTES]) -> Self {
        Link {
            stage: Stage::Over,
            initiator,
            greeting,
            hello: None,
            pipe: Pipe::default(),
            decoder: Decoder::new(OPENING_FRAME_BYTES_MAX),
            events: VecDeque::new(),
            started_ms: now_ms,
            last_received_ms: now_ms,
            last_sent_ms: now_ms,
            hold_until: None,
            confirmed: false,
            deferred: None,
            ending: None,
            reset_due: false,
        }
    }

    /// Returns whether this end is the central, which initiated the link.
    pub fn initiator(&self) -> bool {
        self.initiator
    }

    /// Returns whether this is a payment link between a payer and a payee, as opposed to a mesh
    /// link.
    pub fn is_of_session(&self) -> bool {
        self.hello.is_some_and(|hello| hello.pattern == Pattern::Payee)
    }

    /// Returns the link identifier that prefixes the peripheral's fragments, or `None` until the
    /// central's preamble has supplied it.
    pub fn tag(&self) -> Option<[u8; 2]> {
        self.hello.map(|hello| hello.tag)
    }

    /// Returns the time at which the handshake timeout started, or `None` once the peer is
    /// confirmed as live and not a replay.
    pub fn unconfirmed_since_ms(&self) -> Option<u64> {
        (!self.confirmed).then_some(self.started_ms)
    }

    /// Aborts the link as misbehaving, without sending a reset.
    pub fn forget(&mut self) {
        self.fail_quietly(CloseReason::Misbehaved);
        self.hello = None;
    }

    /// Returns whether the handshake has completed and the link is not closing.
    pub fn is_open(&self) -> bool {
        matches!(self.stage, Stage::Open(_)) && self.ending.is_none()
    }

    /// Returns whether the link has ended, so that the connection can be closed after draining
    /// [`Link::transmit`]. An unsent reset does not delay this.
    pub fn is_over(&self, now_ms: u64) -> bool {
        let lingers = self.ending.is_some_and(|ending| now_ms < ending.at_ms);
        matches!(self.stage, Stage::Over) && !lingers
    }

    /// Processes one received GATT write, notification or L2CAP fragment.
    ///
    /// Returns `true` if the central has started a new link on this connection. This link has then
    /// ended, and the caller should pass the same bytes to a new responder.
    pub fn receive(&mut self, now_ms: u64, bytes: &[u8]) -> bool {
        let Some(bytes) = self.strip_tag(bytes) else {
            return false;
        };
        let Ok(fragment) = fragment::decode(bytes) else {
            self.fail(CloseReason::Misbehaved);
            return false;
        };
        self.last_received_ms = self.last_received_ms.max(now_ms);
        let over = matches!(self.stage, Stage::Over) && self.ending.is_none();
        match fragment {
            Fragment::Reset => self.fail_quietly(CloseReason::Cut),
            Fragment::Parts { data: Some(data), .. }
                if data.first && self.starts_new_link(data.bytes) =>
            {
                self.fail_quietly(CloseReason::Cut);
                return true;
            }
            // The peer is still sending to a closed link, so the earlier reset may have been lost.
            Fragment::Parts { data, .. } if over => {
                self.reset_due |= data.is_some() && self.hello.is_some();
            }
            Fragment::Parts { .. } => self.pipe.receive(now_ms, &fragment),
        }
        if !matches!(self.stage, Stage::Open(_)) {
            self.advance(now_ms);
        }
        false
    }

    /// Returns the fragment in a received value, or `None` if it is for another link. A
    /// peripheral's notifications may reach all centrals, so they start with the link's tag.
    fn strip_tag<'a>(&self, bytes: &'a [u8]) -> Option<&'a [u8]> {
        if !self.initiator {
            return Some(bytes);
        }
        let (tag, fragment) = bytes.split_first_chunk::<2>()?;
        let own = self.hello?.tag;
        (own == *tag).then_some(fragment)
    }

    /// Returns whether a stream's first fragment has a different preamble from this link's, which
    /// means that the central has started a new link.
    fn starts_new_link(&self, first: &[u8]) -> bool {
        let known = self.hello.filter(|_| !self.initiator);
        known.is_some_and(|hello| !first.starts_with(&hello.encode()))
    }

    /// Returns the next fragment to send, of at most `bytes_max` bytes. Call repeatedly until it
    /// returns `None`.
    pub fn transmit(&mut self, now_ms: u64, bytes_max: usize) -> Option<Vec<u8>> {
        let tag = match (self.initiator, self.hello) {
            (true, _) => &[][..],
            (false, Some(hello)) => &hello.tag.clone(),
            (false, None) => return None,
        };
        if core::mem::take(&mut self.reset_due) {
            return Some([tag, &Fragment::Reset.encode()].concat());
        }
        // After receiving the peer's close message, send only acknowledgements.
        let over = matches!(self.stage, Stage::Over);
        if over && self.ending.is_none() {
            return None;
        }
        let hold = over || self.hold_until.is_some_and(|until| now_ms < until);
        let fragment = self.pipe.transmit(now_ms, bytes_max.saturating_sub(tag.len()), hold)?;
        self.last_sent_ms = now_ms;
        Some([tag, &fragment].concat())
    }

    /// Returns the next event, if any. Not calling this applies back-pressure to the peer.
    pub fn next_event(&mut self, now_ms: u64) -> Option<Event> {
        if self.events.is_empty() {
            self.advance(now_ms);
        }
        if let Some(event) = self.events.pop_front() {
            return Some(event);
        }
        let ending = self.ending?;
        let drained = self.pipe.is_drained();
        if matches!(self.stage, Stage::Over) || (now_ms < ending.at_ms && !drained) {
            return None;
        }
        (self.stage, self.ending) = (Stage::Over, None);
        Some(Event::Down(ending.reason))
    }

    /// Queues a message, to be sent by [`Link::transmit`].
    ///
    /// # Errors
    /// Returns [`SendError`] if the message is empty or too long, the link is not open, or the send
    /// buffer is full.
    pub fn send(&mut self, message: &[u8]) -> Result<(), SendError> {
        check_message(message, MESSAGE_BYTES_MAX)?;
        if !self.is_open() {
            return Err(SendError::NoLink);
        }
        let bytes = FRAME_PREFIX_BYTES + 1 + message.len() + SEAL_BYTES;
        if bytes > self.pipe.room() {
            return Err(SendError::Full);
        }
        self.hold_until = None;
        if self.send_signal(&signal::encode_message(message)) {
            Ok(())
        } else {
            Err(SendError::NoLink)
        }
    }

    /// Starts a graceful close: sends the queued messages, then a close message.
    pub fn close(&mut self, now_ms: u64) {
        if self.ending.is_some() || matches!(self.stage, Stage::Over) {
            return;
        }
        self.hold_until = None;
        if !self.send_signal(&Signal::Goodbye(Farewell::Closed).encode()) {
            self.fail(CloseReason::ClosedHere);
            return;
        }
        let at_ms = now_ms + CLOSING_MS;
        self.ending = Some(Ending { reason: CloseReason::ClosedHere, at_ms });
    }

    /// Records that the connection was lost. Complete messages can still be read with
    /// [`Link::next_event`].
    pub fn disconnected(&mut self, now_ms: u64) {
        self.reset_due = false;
        match &mut self.ending {
            Some(ending) => ending.at_ms = ending.at_ms.min(now_ms),
            None if matches!(self.stage, Stage::Over) => {}
            None => {
                self.advance(now_ms);
                self.ending.get_or_insert(Ending { reason: CloseReason::Cut, at_ms: now_ms });
            }
        }
    }

    /// Handles expired timers. Call [`Link::transmit`] and [`Link::next_event`] afterwards.
    pub fn on_time(&mut self, now_ms: u64) {
        self.pipe.on_time(now_ms);
        self.hold_until = self.hold_until.filter(|until| now_ms < *until);
        if matches!(self.stage, Stage::Over) {
            self.ending = self.ending.filter(|ending| now_ms < ending.at_ms);
            return;
        }
        if self.ending.is_some() {
            return;
        }
        let opening_over = !self.confirmed && now_ms >= self.started_ms + OPENING_MS;
        if opening_over || now_ms >= self.last_received_ms + SILENCE_MS {
            self.fail(CloseReason::Silent);
        } else if now_ms >= self.last_sent_ms + KEEP_ALIVE_MS {
            self.last_sent_ms = now_ms;
            // Data in flight already elicits an acknowledgement, so it needs no keep-alive.
            if matches!(self.stage, Stage::Open(_)) && self.pipe.is_drained() {
                self.send_signal(&Signal::KeepAlive.encode());
            }
        }
    }

    /// Returns the time at which to call [`Link::on_time`] next.
    pub fn deadline(&self) -> Option<u64> {
        let ending = self.ending.map(|ending| ending.at_ms);
        if matches!(self.stage, Stage::Over) {
            return ending;
        }
        // A peripheral cannot send before the central's preamble has given it the link's identifier
        // (tag).
        let pipe = self.hello.and_then(|_| self.pipe.deadline());
        if ending.is_some() {
            return pipe.into_iter().chain(ending).min();
        }
        let open = matches!(self.stage, Stage::Open(_));
        let keep_alive = open.then_some(self.last_sent_ms + KEEP_ALIVE_MS);
        let times = [pipe, self.hold_until, keep_alive, self.end_deadline()];
        times.into_iter().flatten().min()
    }

    /// Returns the time at which the link times out. Use this instead of [`Link::deadline`] while
    /// the connection cannot accept fragments.
    pub fn end_deadline(&self) -> Option<u64> {
        if self.ending.is_some() || matches!(self.stage, Stage::Over) {
            return self.ending.map(|ending| ending.at_ms);
        }
        let opening = (!self.confirmed).then_some(self.started_ms + OPENING_MS);
        opening.into_iter().chain([self.last_received_ms + SILENCE_MS]).min()
    }

    /// Processes the received in-order data: the stream preamble, then each complete frame.
    fn advance(&mut self, now_ms: u64) {
        if matches!(self.stage, Stage::Over) {
            return;
        }
        let arrived = self.pipe.take(now_ms);
        let mut input = arrived.as_slice();
        if matches!(self.stage, Stage::Hello(_)) {
            self.take_hello(&mut input);
        }
        while !input.is_empty() && !matches!(self.stage, Stage::Hello(_) | Stage::Over) {
            match self.decoder.next(&mut input) {
                Ok(Some(frame)) => self.on_frame(now_ms, &frame),
                Ok(None) => {}
                Err(_) => self.fail(CloseReason::Misbehaved),
            }
        }
    }

    fn on_frame(&mut self, now_ms: u64, frame: &[u8]) {
        match &mut self.stage {
            Stage::Handshake(handshake) => match handshake.read(frame) {
                Ok(payload) => self.on_handshake(now_ms, payload),
                Err(_) => self.fail(CloseReason::Misbehaved),
            },
            Stage::Open(channel) => {
                let opened = channel.open(frame).ok();
                let Some(signal) = opened.and_then(|record| signal::decode(&record).ok()) else {
                    self.fail(CloseReason::Misbehaved);
                    return;
                };
                self.confirm();
                self.on_signal(now_ms, signal);
            }
            Stage::Hello(_) | Stage::Over => {}
        }
    }

    fn on_signal(&mut self, now_ms: u64, signal: Signal) {
        match signal {
            // Discard messages that arrive after the close has begun.
            Signal::Message(_) if self.ending.is_some() => {}
            Signal::Message(bytes) => self.events.push_back(Event::Message(bytes)),
            Signal::KeepAlive => {}
            Signal::Goodbye(farewell) => {
                self.events.push_back(Event::Down(farewell.reason()));
                self.stage = Stage::Over;
                self.pipe.acknowledge(now_ms);
                // Linger, so that the closing peer can disconnect once it has this acknowledgement.
                let at_ms = now_ms + CLOSING_MS;
                self.ending = Some(Ending { reason: farewell.reason(), at_ms });
            }
        }
    }

    /// Marks the peer as live and not a replay, which lifts the limits on buffering and frame size.
    fn confirm(&mut self) {
        if !self.confirmed {
            self.confirmed = true;
            self.pipe.trust();
            self.decoder = Decoder::new(FRAME_BYTES_MAX);
        }
    }

    /// Encrypts and queues an encoded message, keep-alive or close. Returns whether it succeeded.
    fn send_signal(&mut self, signal: &[u8]) -> bool {
        debug_assert!(signal.len() <= SIGNAL_BYTES_MAX);
        let Stage::Open(channel) = &mut self.stage else {
            return false;
        };
        let record = channel.seal(signal).ok();
        let frame = record.and_then(|record| frame::encode(&record, FRAME_BYTES_MAX).ok());
        let Some(frame) = frame else {
            self.fail(CloseReason::Exhausted);
            return false;
        };
        self.pipe.queue(&frame);
        true
    }

    /// Aborts the link and schedules a reset to the peer.
    fn fail(&mut self, reason: CloseReason) {
        self.fail_quietly(reason);
        // A reset needs the link identifier from the central's preamble.
        self.reset_due = self.hello.is_some();
    }

    fn fail_quietly(&mut self, reason: CloseReason) {
        if self.ending.is_none() && !matches!(self.stage, Stage::Over) {
            self.events.push_back(Event::Down(reason));
        } else if let (Some(ending), false) = (self.ending, matches!(self.stage, Stage::Over)) {
            self.events.push_back(Event::Down(ending.reason));
        }
        self.ending = None;
        self.stage = Stage::Over;
    }

    /// Returns the bytes buffered in both directions, for tests of the memory limits.
    #[cfg(test)]
    pub(super) fn held_bytes(&self) -> usize {
        let taken = self.events.iter().map(|event| match event {
            Event::Message(bytes) | Event::Replayable(bytes) => bytes.len(),
            Event::Up { .. } | Event::Down(_) => 0,
        });
        self.pipe.held_bytes() + taken.sum::<usize>()
    }
}

#[cfg(test)]
mod tests;
