//! Opening handshake of a link (sans-IO). Peers exchange listen addresses, nonces and an admission
//! decision, and derive a channel binding.
//!
//! libp2p secures the connection with Noise but does not expose the handshake hash. Both peers
//! therefore exchange fresh nonces over the encrypted stream and hash them with both peer ids. The
//! result is unpredictable to third parties. A peer can still bias it by choosing its nonce last,
//! just as it could with its ephemeral key in Noise.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use hundi_transports::link::HandshakeHash;
use thiserror::Error;

use crate::limits::LISTEN_ADDRESSES_MAX;

/// The version byte of the opening message.
const VERSION: u8 = 1;
const FAMILY_4: u8 = 4;
const FAMILY_6: u8 = 6;

/// Maximum size of an opening message, in bytes: version, nonce, count and IPv6 socket addresses.
pub const OPENING_BYTES_MAX: usize = 1 + 32 + 1 + LISTEN_ADDRESSES_MAX * 19;

/// The first message that each peer sends on a link's stream.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpeningMessage {
    /// Random nonce, generated for this stream.
    pub nonce: [u8; 32],
    /// The sender's listen addresses, at most [`LISTEN_ADDRESSES_MAX`].
    pub listening: Vec<SocketAddr>,
}

/// A peer's response to an opening message. The link is up once both peers accept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Admission {
    /// The sender accepts the link.
    Accept,
    /// The two peers already have a link.
    Duplicate,
    /// The receiver's address is not on the sender's allowlist.
    NotReachable,
    /// The sender has reached its link limit.
    Full,
}

/// Reason why a link handshake message is invalid. The caller should close the connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum DecodeError {
    /// The handshake version is unsupported.
    #[error("unsupported handshake version {version}")]
    Version {
        /// The version byte that was received.
        version: u8,
    },
    /// The length is wrong, there are too many addresses, or an address family or code is unknown.
    #[error("not an opening message")]
    Malformed,
}

/// Encodes an opening message, omitting addresses beyond [`LISTEN_ADDRESSES_MAX`].
pub fn encode(opening: &OpeningMessage) -> Vec<u8> {
    let listening = &opening.listening[..opening.listening.len().min(LISTEN_ADDRESSES_MAX)];
    let mut bytes = vec![VERSION];
    bytes.extend_from_slice(&opening.nonce);
    bytes.push(u8::try_from(listening.len()).unwrap_or(0));
    for address in listening {
        match address.ip() {
            IpAddr::V4(ip) => {
                bytes.push(FAMILY_4);
                bytes.extend_from_slice(&ip.octets());
            }
            IpAddr::V6(ip) => {
                bytes.push(FAMILY_6);
                bytes.extend_from_slice(&ip.octets());
            }
        }
        bytes.extend_from_slice(&address.port().to_le_bytes());
    }
    bytes
}

/// Decodes an opening message. Also a fuzzing entry point.
///
/// # Errors
/// Returns [`DecodeError`] unless `bytes` is the canonical encoding of one message.
pub fn decode(bytes: &[u8]) -> Result<OpeningMessage, DecodeError> {
    let mut rest = bytes;
    let [version] = take(&mut rest)?;
    if version != VERSION {
        return Err(DecodeError::Version { version });
    }
    let nonce = take(&mut rest)?;
    let [count] = take(&mut rest)?;
    if usize::from(count) > LISTEN_ADDRESSES_MAX {
        return Err(DecodeError::Malformed);
    }
    let mut listening = Vec::with_capacity(usize::from(count));
    for _ in 0..count {
        let [family] = take(&mut rest)?;
        let ip = match family {
            FAMILY_4 => IpAddr::V4(Ipv4Addr::from(take::<4>(&mut rest)?)),
            FAMILY_6 => IpAddr::V6(Ipv6Addr::from(take::<16>(&mut rest)?)),
            _ => return Err(DecodeError::Malformed),
        };
        listening.push(SocketAddr::new(ip, u16::from_le_bytes(take(&mut rest)?)));
    }
    if !rest.is_empty() {
        return Err(DecodeError::Malformed);
    }
    Ok(OpeningMessage { nonce, listening })
}

/// Encodes the decision to accept or refuse a link as one byte.
pub fn encode_admission(admission: Admission) -> [u8; 1] {
    match admission {
        Admission::Accept => [0],
        Admission::Duplicate => [1],
        Admission::NotReachable => [2],
        Admission::Full => [3],
    }
}

/// Decodes a peer's decision to accept or refuse a link.
///
/// # Errors
/// Returns [`DecodeError::Malformed`] unless `bytes` is a single known code.
pub fn decode_admission(bytes: &[u8]) -> Result<Admission, DecodeError> {
    match bytes {
        [0] => Ok(Admission::Accept),
        [1] => Ok(Admission::Duplicate),
        [2] => Ok(Admission::NotReachable),
        [3] => Ok(Admission::Full),
        _ => Err(DecodeError::Malformed),
    }
}

/// Inputs to the channel binding, which both peers know after exchanging opening messages.
#[derive(Clone, Copy, Debug)]
pub struct Binding<'a> {
    /// The network tag in the protocol name.
    pub network_tag: &'a str,
    /// Encoded peer id of the dialler.
    pub initiator: &'a [u8],
    /// Encoded peer id of the listener.
    pub responder: &'a [u8],
    /// The initiator's nonce.
    pub initiator_nonce: [u8; 32],
    /// The responder's nonce.
    pub responder_nonce: [u8; 32],
}

impl Binding<'_> {
    /// Computes the link's handshake hash: BLAKE3 in key derivation mode over the fields in order,
    /// with a two-byte length before each variable-length field.
    pub fn handshake_hash(&self) -> HandshakeHash {
        let mut hasher = blake3::Hasher::new_derive_key("hundi 2026 libp2p link binding v1");
        for field in [self.network_tag.as_bytes(), self.initiator, self.responder] {
            // Network tags and peer ids are below 100 bytes, so their lengths fit in a `u16`.
            hasher.update(&u16::try_from(field.len()).unwrap_or(u16::MAX).to_le_bytes());
            hasher.update(field);
        }
        hasher.update(&self.initiator_nonce);
        hasher.update(&self.responder_nonce);
        HandshakeHash(*hasher.finalize().as_bytes())
    }
}

fn take<const N: usize>(rest: &mut &[u8]) -> Result<[u8; N], DecodeError> {
    let (taken, left) = rest.split_first_chunk::<N>().ok_or(DecodeError::Malformed)?;
    *rest = left;
    Ok(*taken)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn opening() -> impl Strategy<Value = OpeningMessage> {
        let address =
            (any::<IpAddr>(), any::<u16>()).prop_map(|(ip, port)| SocketAddr::new(ip, port));
        let listening = proptest::collection::vec(address, 0..=LISTEN_ADDRESSES_MAX);
        (any::<[u8; 32]>(), listening)
            .prop_map(|(nonce, listening)| OpeningMessage { nonce, listening })
    }

    proptest! {
        #[test]
        fn link_handshake_message_round_trips(opening in opening()) {
            let bytes = encode(&opening);
            prop_assert!(bytes.len() <= OPENING_BYTES_MAX);
            prop_assert_eq!(decode(&bytes), Ok(opening));
        }

        #[test]
        fn link_handshake_message_encoding_is_canonical(
            opening in opening(),
            at in any::<prop::sample::Index>(),
            byte in any::<u8>(),
            cut in any::<prop::sample::Index>(),
        ) {
            let mut bytes = encode(&opening);
            let at = at.index(bytes.len());
            bytes[at] = byte;
            bytes.truncate(cut.index(bytes.len() + 1));
            if let Ok(other) = decode(&bytes) {
                prop_assert_eq!(encode(&other), bytes);
            }
        }
    }

    #[test]
    fn unknown_version_and_trailing_bytes_are_rejected() {
        let mut bytes = encode(&OpeningMessage { nonce: [7; 32], listening: vec![] });
        bytes.push(0);
        assert_eq!(decode(&bytes), Err(DecodeError::Malformed));
        bytes[0] = 2;
        assert_eq!(decode(&bytes), Err(DecodeError::Version { version: 2 }));
        assert_eq!(decode_admission(&[4]), Err(DecodeError::Malformed));
        assert_eq!(decode_admission(&[0, 0]), Err(DecodeError::Malformed));
    }

    #[test]
    fn every_field_changes_handshake_hash() {
        let binding = Binding {
            network_tag: "net",
            initiator: b"one",
            responder: b"two",
            initiator_nonce: [1; 32],
            responder_nonce: [2; 32],
        };
        let hash = binding.handshake_hash();
        let others = [
            Binding { network_tag: "other", ..binding },
            Binding { initiator: b"on", responder: b"etwo", ..binding },
            Binding { initiator: b"two", responder: b"one", ..binding },
            Binding { initiator_nonce: [3; 32], ..binding },
            Binding { responder_nonce: [3; 32], ..binding },
            Binding { initiator_nonce: [2; 32], responder_nonce: [1; 32], ..binding },
        ];
        assert!(others.iter().all(|other| other.handshake_hash() != hash));
    }
}
