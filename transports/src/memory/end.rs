//! Endpoint of a simulated link: segment reordering, framing, handshake and secure channel.
//!
//! It turns received segments into events. The network controls timing and randomness.

use std::collections::BTreeMap;

use crate::channel::{Channel, Handshake};
use crate::frame::Decoder;
use crate::limits::FRAME_BYTES_MAX;
use crate::link::HandshakeHash;
use crate::memory::NodeId;
use crate::signal::{self, Signal};

/// One end of one link.
#[derive(Debug)]
pub(super) struct End {
    pub(super) node: NodeId,
    stage: Stage,
    decoder: Decoder,
    /// Number of segments sent so far.
    sent: u64,
    /// Number of the next expected segment. Later ones wait in `early`, which the sender's window
    /// bounds.
    expected: u64,
    early: BTreeMap<u64, Vec<u8>>,
    /// Messages sent to this end that its node has not read yet.
    pub(super) unread: Unread,
    /// Bytes that this end still receives before the link is cut.
    pub(super) cut_after: Option<usize>,
}

#[derive(Debug)]
enum Stage {
    Opening(Box<Handshake>),
    Open(Box<Channel>),
    Ended,
}

/// Count and total size of unread messages.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Unread {
    pub(super) messages: usize,
    pub(super) bytes: usize,
}

impl Unread {
    pub(super) fn add(&mut self, bytes: usize) {
        self.messages += 1;
        self.bytes += bytes;
    }

    pub(super) fn take(&mut self, bytes: usize) {
        self.messages = self.messages.saturating_sub(1);
        self.bytes = self.bytes.saturating_sub(bytes);
    }
}

/// Result of processing one received frame.
#[derive(Debug)]
pub(super) enum ReceiveEvent {
    /// A handshake message to send in reply.
    Answer(Vec<u8>),
    /// The handshake has completed, possibly with a final message to send.
    Up { answer: Option<Vec<u8>>, handshake_hash: HandshakeHash },
    /// The peer sent a message, a keep-alive or a close.
    Signal(Signal),
    /// The peer violated the protocol.
    Broken,
}

impl End {
    pub(super) fn new(node: NodeId, handshake: Handshake) -> Self {
        End {
            node,
            stage: Stage::Opening(Box::new(handshake)),
            decoder: Decoder::new(FRAME_BYTES_MAX),
            sent: 0,
            expected: 0,
            early: BTreeMap::new(),
            unread: Unread::default(),
            cut_after: None,
        }
    }

    pub(super) fn is_ended(&self) -> bool {
        matches!(self.stage, Stage::Ended)
    }

    /// Closes this end and returns whether the link was up.
    pub(super) fn finish(&mut self) -> bool {
        let was_up = matches!(self.stage, Stage::Open(_));
        self.stage = Stage::Ended;
        self.early.clear();
        was_up
    }

    /// Allocates the number of the next outgoing segment.
    pub(super) fn next_number(&mut self) -> u64 {
        self.sent += 1;
        self.sent - 1
    }

    /// Encrypts an encoded message, keep-alive or close. Returns `None` unless the channel is open.
    pub(super) fn seal(&mut self, signal: &[u8]) -> Option<Vec<u8>> {
        match &mut self.stage {
            Stage::Open(channel) => channel.seal(signal).ok(),
            Stage::Opening(_) | Stage::Ended => None,
        }
    }

    /// Buffers a segment and returns all segments that can be delivered in order.
    pub(super) fn in_order(&mut self, number: u64, bytes: Vec<u8>) -> Vec<Vec<u8>> {
        if self.is_ended() {
            return Vec::new();
        }
        self.early.insert(number, bytes);
        let mut ready = Vec::new();
        while let Some(bytes) = self.early.remove(&self.expected) {
            self.expected += 1;
            ready.push(bytes);
        }
        ready
    }

    /// Consumes stream bytes from `input` until a frame is complete, and processes it.
    pub(super) fn receive(&mut self, input: &mut &[u8]) -> Option<ReceiveEvent> {
        if self.is_ended() {
            return None;
        }
        match self.decoder.next(input) {
            Ok(frame) => frame.map(|frame| self.on_frame(&frame)),
            Err(_) => Some(ReceiveEvent::Broken),
        }
    }

    fn on_frame(&mut self, frame: &[u8]) -> ReceiveEvent {
        match &mut self.stage {
            Stage::Opening(handshake) => {
                if handshake.read(frame).is_err() {
                    return ReceiveEvent::Broken;
                }
                let answer = if handshake.is_my_turn() { handshake.write(b"").ok() } else { None };
                if !handshake.is_finished() {
                    return answer.map_or(ReceiveEvent::Broken, ReceiveEvent::Answer);
                }
                let Stage::Opening(handshake) = core::mem::replace(&mut self.stage, Stage::Ended)
                else {
                    return ReceiveEvent::Broken;
                };
                let Ok(channel) = handshake.finish() else {
                    return ReceiveEvent::Broken;
                };
                let handshake_hash = channel.handshake_hash();
                self.stage = Stage::Open(Box::new(channel));
                ReceiveEvent::Up { answer, handshake_hash }
            }
            Stage::Open(channel) => {
                let opened = channel.open(frame).ok();
                let signal = opened.and_then(|record| signal::decode(&record).ok());
                signal.map_or(ReceiveEvent::Broken, ReceiveEvent::Signal)
            }
            Stage::Ended => ReceiveEvent::Broken,
        }
    }
}
