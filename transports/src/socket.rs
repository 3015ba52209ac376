//! Encrypted link over an ordered, framed transport such as a WebSocket (sans-IO).
//!
//! After a three-frame Noise XX handshake, each frame holds one encrypted signal. The caller
//! supplies entropy, transfers the frames, and runs the keep-alive and idle timers.

use crate::channel::{Channel, Handshake, LinkKey, Role};
use crate::link::{CloseReason, HandshakeHash};
use crate::signal::{self, Farewell, Signal};

/// Start of the Noise prologue. The network tag follows it.
const PROLOGUE: &[u8] = b"hundi socket link v1";

/// One end of an encrypted link.
///
/// Create it with [`End::initiate`] or [`End::respond`], pass every received frame to
/// [`End::take`], and send any reply. After [`Event::Up`], use [`End::message`] to build outgoing
/// frames.
#[derive(Debug)]
pub struct End {
    stage: Stage,
}

#[derive(Debug)]
enum Stage {
    Handshake(Box<Handshake>),
    Open(Box<Channel>),
    Over,
}

/// Result of processing one received frame.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FrameOutcome {
    /// A handshake frame to send to the peer.
    pub reply: Option<Vec<u8>>,
    /// The resulting event. `None` for a keep-alive or an incomplete handshake.
    pub event: Option<Event>,
}

/// An event on a socket link.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// The handshake has completed, with this channel binding.
    Up(HandshakeHash),
    /// A message arrived.
    Message(Vec<u8>),
    /// The link closed. Later frames are ignored, and no more can be built.
    Down(CloseReason),
}

impl End {
    /// Creates the initiator, and returns it with the first frame to send. `tag` identifies the
    /// network and must match the peer's. `entropy` must be fresh and secret.
    pub fn initiate(tag: &[u8], entropy: [u8; 32]) -> (Self, Vec<u8>) {
        let mut end = Self::new(Role::InitiateStranger, tag, entropy);
        let first = end.write();
        (end, first.unwrap_or_default())
    }

    /// Creates the responder. The arguments are as for [`End::initiate`].
    pub fn respond(tag: &[u8], entropy: [u8; 32]) -> Self {
        Self::new(Role::RespondStranger, tag, entropy)
    }

    /// Derives one-time keys for this link. Authenticating the peer is left to the layer above.
    fn new(role: Role, tag: &[u8], entropy: [u8; 32]) -> Self {
        let key =
            LinkKey::from_bytes(blake3::derive_key("hundi 2026 socket link static v1", &entropy));
        let ephemeral = blake3::derive_key("hundi 2026 socket link ephemeral v1", &entropy);
        let handshake = Handshake::new(role, &key, &[PROLOGUE, tag].concat(), ephemeral);
        let stage = handshake.map_or(Stage::Over, |it| Stage::Handshake(Box::new(it)));
        Self { stage }
    }

    fn write(&mut self) -> Option<Vec<u8>> {
        match &mut self.stage {
            Stage::Handshake(handshake) if handshake.is_my_turn() => handshake.write(&[]).ok(),
            _ => None,
        }
    }

    /// Processes a frame from the peer. An invalid frame closes the link.
    pub fn take(&mut self, frame: &[u8]) -> FrameOutcome {
        match &mut self.stage {
            Stage::Handshake(handshake) => {
                if !handshake.read(frame).is_ok_and(|payload| payload.is_empty()) {
                    return self.close_with(CloseReason::Misbehaved);
                }
                let reply = self.write();
                FrameOutcome { reply, event: self.open() }
            }
            Stage::Open(channel) => {
                let signal = channel.open(frame).ok().and_then(|it| signal::decode(&it).ok());
                match signal {
                    Some(Signal::Message(message)) => {
                        FrameOutcome { reply: None, event: Some(Event::Message(message)) }
                    }
                    Some(Signal::KeepAlive) => FrameOutcome::default(),
                    Some(Signal::Goodbye(farewell)) => self.close_with(farewell.reason()),
                    None => self.close_with(CloseReason::Misbehaved),
                }
            }
            Stage::Over => FrameOutcome::default(),
        }
    }

    fn open(&mut self) -> Option<Event> {
        match core::mem::replace(&mut self.stage, Stage::Over) {
            Stage::Handshake(handshake) if handshake.is_finished() => {
                let Ok(channel) = handshake.finish() else {
                    return Some(Event::Down(CloseReason::Misbehaved));
                };
                let hash = channel.handshake_hash();
                self.stage = Stage::Open(Box::new(channel));
                Some(Event::Up(hash))
            }
            stage => {
                self.stage = stage;
                None
            }
        }
    }

    fn close_with(&mut self, reason: CloseReason) -> FrameOutcome {
        self.stage = Stage::Over;
        FrameOutcome { reply: None, event: Some(Event::Down(reason)) }
    }

    /// Encrypts a message into a frame. The message must pass [`crate::link::check_message`].
    /// Returns `None` if the link is not up or has reached its message limit.
    pub fn message(&mut self, message: &[u8]) -> Option<Vec<u8>> {
        self.seal(&signal::encode_message(message))
    }

    /// Builds a keep-alive frame. Returns `None` like [`End::message`].
    pub fn keep_alive(&mut self) -> Option<Vec<u8>> {
        self.seal(&Signal::KeepAlive.encode())
    }

    /// Closes this end and builds its final frame. Returns `None` like [`End::message`].
    pub fn goodbye(&mut self) -> Option<Vec<u8>> {
        let frame = self.seal(&Signal::Goodbye(Farewell::Closed).encode());
        self.stage = Stage::Over;
        frame
    }

    fn seal(&mut self, signal: &[u8]) -> Option<Vec<u8>> {
        match &mut self.stage {
            Stage::Open(channel) => channel.seal(signal).ok(),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pair(tags: [&[u8]; 2]) -> (End, End, [Option<Event>; 2]) {
        let (mut one, first) = End::initiate(tags[0], [1; 32]);
        let mut two = End::respond(tags[1], [2; 32]);
        let second = two.take(&first);
        let third = one.take(&second.reply.unwrap_or_default());
        let last = two.take(&third.reply.unwrap_or_default());
        (one, two, [third.event, last.event])
    }

    #[test]
    fn link_opens_exchanges_messages_and_closes() {
        let (mut one, mut two, up) = pair([b"a"; 2]);
        assert!(matches!((&up[0], &up[1]), (Some(Event::Up(a)), Some(Event::Up(b))) if a == b));
        for message in [&b"one"[..], b"two"] {
            let frame = one.message(message).unwrap();
            assert_eq!(two.take(&frame).event, Some(Event::Message(message.to_vec())));
        }
        assert_eq!(one.take(&two.keep_alive().unwrap()), FrameOutcome::default());
        let last = two.take(&one.goodbye().unwrap());
        assert_eq!(last.event, Some(Event::Down(CloseReason::ClosedThere)));
        assert_eq!((one.message(b"more"), two.message(b"more")), (None, None));
    }

    #[test]
    fn wrong_network_or_garbage_closes_link() {
        let (_, _, [one, _]) = pair([b"a", b"b"]);
        assert_eq!(one, Some(Event::Down(CloseReason::Misbehaved)));
        let (_, mut two, _) = pair([b"a"; 2]);
        assert_eq!(two.take(b"garbage").event, Some(Event::Down(CloseReason::Misbehaved)));
        assert_eq!(two.take(b"garbage"), FrameOutcome::default());
    }
}
