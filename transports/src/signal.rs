//! Frame payloads (signals): an application message, a keep-alive, or a close with a reason.
//!
//! A signal is a kind byte followed by its content; anything else is rejected. The explicit close
//! lets a peer distinguish a clean shutdown from a dropped connection.

use thiserror::Error;

use crate::limits::{MESSAGE_BYTES_MAX, SIGNAL_BYTES_MAX};
use crate::link::CloseReason;

const MESSAGE: u8 = 0;
const KEEP_ALIVE: u8 = 1;
const GOODBYE: u8 = 2;

/// The decrypted payload of one frame.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Signal {
    /// An application message of 1 to [`MESSAGE_BYTES_MAX`] bytes.
    Message(Vec<u8>),
    /// An empty signal that prevents the peer's idle timeout.
    KeepAlive,
    /// The sender is closing the link. This is its last signal.
    Goodbye(Farewell),
}

/// The reason code in a [`Signal::Goodbye`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Farewell {
    /// The sender closed the link normally or is shutting down.
    Closed,
    /// The receiver violated the link protocol.
    Misbehaved,
}

impl Farewell {
    /// Returns the code to send when a link closes for `reason`. Returns `None` if no goodbye is
    /// sent, because the peer has gone or the link is dropped immediately.
    pub fn of(reason: CloseReason) -> Option<Self> {
        match reason {
            CloseReason::ClosedHere | CloseReason::Stopped | CloseReason::Exhausted => {
                Some(Farewell::Closed)
            }
            CloseReason::Misbehaved => Some(Farewell::Misbehaved),
            CloseReason::ClosedThere
            | CloseReason::Cut
            | CloseReason::Silent
            | CloseReason::NotReachable
            | CloseReason::Replaced => None,
        }
    }

    /// Returns the close reason that the receiver of this goodbye reports.
    pub fn reason(self) -> CloseReason {
        match self {
            Farewell::Closed | Farewell::Misbehaved => CloseReason::ClosedThere,
        }
    }
}

/// Reason why a signal is invalid. This is a protocol violation, so the caller should close the
/// link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum DecodeError {
    /// The input is empty, or is a message with no content.
    #[error("an empty signal")]
    Empty,
    /// The input is longer than [`SIGNAL_BYTES_MAX`].
    #[error("signal of {bytes} bytes; at most {SIGNAL_BYTES_MAX} are allowed")]
    TooLong {
        /// Size of the signal, in bytes.
        bytes: usize,
    },
    /// The kind or reason code is unknown, or the signal has missing or trailing bytes.
    #[error("an unknown signal")]
    Unknown,
}

impl Signal {
    /// Encodes the signal. Validate a message with [`crate::link::check_message`] first: an invalid
    /// size panics in debug builds, and otherwise yields a signal that decoders reject.
    pub fn encode(&self) -> Vec<u8> {
        match self {
            Signal::Message(message) => encode_message(message),
            Signal::KeepAlive => vec![KEEP_ALIVE],
            Signal::Goodbye(farewell) => vec![GOODBYE, farewell_byte(*farewell)],
        }
    }
}

/// Encodes a borrowed message like [`Signal::Message`], with the same size requirement as
/// [`Signal::encode`].
pub fn encode_message(message: &[u8]) -> Vec<u8> {
    debug_assert!((1..=MESSAGE_BYTES_MAX).contains(&message.len()));
    let mut bytes = Vec::with_capacity(1 + message.len());
    bytes.push(MESSAGE);
    bytes.extend_from_slice(message);
    bytes
}

/// Decodes a signal. Also a fuzzing entry point.
///
/// # Errors
/// Returns [`DecodeError`] unless `bytes` is the canonical encoding of a signal.
pub fn decode(bytes: &[u8]) -> Result<Signal, DecodeError> {
    if bytes.len() > SIGNAL_BYTES_MAX {
        return Err(DecodeError::TooLong { bytes: bytes.len() });
    }
    match bytes {
        [] | [MESSAGE] => Err(DecodeError::Empty),
        [MESSAGE, message @ ..] => Ok(Signal::Message(message.to_vec())),
        [KEEP_ALIVE] => Ok(Signal::KeepAlive),
        [GOODBYE, 0] => Ok(Signal::Goodbye(Farewell::Closed)),
        [GOODBYE, 1] => Ok(Signal::Goodbye(Farewell::Misbehaved)),
        _ => Err(DecodeError::Unknown),
    }
}

fn farewell_byte(farewell: Farewell) -> u8 {
    match farewell {
        Farewell::Closed => 0,
        Farewell::Misbehaved => 1,
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn frame_payload_encoding_is_canonical(bytes in proptest::collection::vec(0_u8..6, 0..6)) {
            if let Ok(signal) = decode(&bytes) {
                prop_assert_eq!(signal.encode(), bytes);
            }
        }
    }

    #[test]
    fn every_frame_payload_kind_round_trips() {
        let farewells = [Farewell::Closed, Farewell::Misbehaved];
        let mut signals: Vec<Signal> = farewells.map(Signal::Goodbye).to_vec();
        signals.push(Signal::KeepAlive);
        signals.push(Signal::Message(vec![3; MESSAGE_BYTES_MAX]));
        for signal in signals {
            assert_eq!(decode(&signal.encode()).unwrap(), signal);
        }
    }

    #[test]
    fn malformed_frame_payloads_are_rejected() {
        assert_eq!(decode(&[]), Err(DecodeError::Empty));
        assert_eq!(decode(&[MESSAGE]), Err(DecodeError::Empty));
        assert_eq!(decode(&[KEEP_ALIVE, 0]), Err(DecodeError::Unknown));
        assert_eq!(decode(&[GOODBYE]), Err(DecodeError::Unknown));
        assert_eq!(decode(&[GOODBYE, 2]), Err(DecodeError::Unknown));
        assert_eq!(decode(&[GOODBYE, 0, 0]), Err(DecodeError::Unknown));
        assert_eq!(decode(&[3, 1]), Err(DecodeError::Unknown));
        let bytes = SIGNAL_BYTES_MAX + 1;
        assert_eq!(decode(&vec![MESSAGE; bytes]), Err(DecodeError::TooLong { bytes }));
    }
}
