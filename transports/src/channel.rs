//! Secure channel: a sans-IO Noise state machine over any framed transport.
//!
//! The suite is `25519_ChaChaPoly_BLAKE2s`. Unknown peers use XX. An initiator that has the
//! responder's key from a QR code uses IK, whose first message carries a payload. The caller
//! supplies entropy, so runs are reproducible, and handles framing, retransmission and
//! authorisation. Records must be decrypted in the order of encryption, so the transport must
//! deliver in order or close.

use core::fmt;

use snow::params::{DHChoice, NoiseParams};
use snow::resolvers::{CryptoResolver, DefaultResolver};
use thiserror::Error;
use zeroize::{Zeroize, ZeroizeOnDrop};

use crate::limits::{
    CHANNEL_MESSAGES_MAX, HANDSHAKE_BYTES_MAX, HANDSHAKE_PAYLOAD_BYTES_MAX, REKEY_MESSAGES,
    SEAL_BYTES, SIGNAL_BYTES_MAX,
};
use crate::link::HandshakeHash;

mod resolver;

use resolver::Resolver;

/// Maximum overhead of an XX or IK handshake message, in bytes: an ephemeral key, an encrypted
/// static key and a tag.
const HANDSHAKE_OVERHEAD_BYTES: usize = 96;

/// The static X25519 key pair that authenticates one end of a link. It is used for nothing else,
/// and the private key is zeroised on drop.
#[derive(Clone, Zeroize, ZeroizeOnDrop)]
pub struct LinkKey {
    private: [u8; 32],
}

impl LinkKey {
    /// Wraps a private key. Any 32 bytes are valid.
    pub fn from_bytes(private: [u8; 32]) -> Self {
        LinkKey { private }
    }

    /// Computes the public key, which the peer learns in the handshake or knows in advance.
    pub fn public(&self) -> [u8; 32] {
        let mut public = [0; 32];
        if let Some(mut dh) = DefaultResolver.resolve_dh(&DHChoice::Curve25519) {
            dh.set(&self.private);
            public.copy_from_slice(dh.pubkey());
        }
        public
    }
}

impl fmt::Debug for LinkKey {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("LinkKey(secret)")
    }
}

/// The Noise pattern of a handshake, and this end's side in it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Initiator of XX (three messages), for a responder whose key is unknown.
    InitiateStranger,
    /// Responder of XX.
    RespondStranger,
    /// Initiator of IK (two messages), for a responder whose key is known. The first payload is
    /// already encrypted to that key.
    InitiateKnown {
        /// The responder's public key.
        responder: [u8; 32],
    },
    /// Responder of IK, for an initiator that knows this end's key.
    RespondKnown,
}

/// Reason why a handshake step failed. The caller should drop the handshake and close the link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum HandshakeError {
    /// The peer's message is forged or corrupt, or was made for another key, prologue or pattern.
    #[error("invalid handshake message")]
    Refused,
    /// The call is not valid at this stage of the handshake. This is a bug in the caller.
    #[error("handshake step out of order")]
    OutOfTurn,
    /// The payload exceeds [`HANDSHAKE_PAYLOAD_BYTES_MAX`]. This is a bug in the caller.
    #[error("handshake payload of {bytes} bytes; at most {HANDSHAKE_PAYLOAD_BYTES_MAX} fit")]
    PayloadTooLong {
        /// Size of the payload, in bytes.
        bytes: usize,
    },
}

/// Reason why [`Channel::seal`] could not encrypt a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum SealError {
    /// The message exceeds [`SIGNAL_BYTES_MAX`]. This is a bug in the caller.
    #[error("message of {bytes} bytes; at most {SIGNAL_BYTES_MAX} are sealed")]
    TooLong {
        /// Size of the message, in bytes.
        bytes: usize,
    },
    /// The channel has sent [`CHANNEL_MESSAGES_MAX`] messages. Open a new link.
    #[error("the channel's keys are exhausted")]
    Exhausted,
}

/// Reason why [`Channel::open`] could not decrypt a record. All later records fail too, so the
/// caller should close the link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum OpenError {
    /// The record is forged, corrupt, replayed, out of order or from another link.
    #[error("failed to decrypt the record")]
    Refused,
    /// The channel has received [`CHANNEL_MESSAGES_MAX`] messages. Open a new link.
    #[error("the channel's keys are exhausted")]
    Exhausted,
}

/// A Noise handshake in progress.
///
/// The two ends alternate between [`Handshake::write`] and [`Handshake::read`], and the initiator
/// writes first. Once [`Handshake::is_finished`] returns `true`, call [`Handshake::finish`] to get
/// the [`Channel`].
#[derive(Debug)]
pub struct Handshake {
    state: snow::HandshakeState,
    failed: bool,
}

impl Handshake {
    /// Starts a handshake with the static `key`.
    ///
    /// `prologue` is context such as the network and version; the handshake fails unless both ends
    /// pass the same. `entropy` must be fresh and secret, because the ephemeral key is derived from
    /// it.
    ///
    /// # Errors
    /// Returns [`HandshakeError::Refused`] if the cipher suite is unavailable, which indicates a
    /// broken build.
    pub fn new(
        role: Role,
        key: &LinkKey,
        prologue: &[u8],
        entropy: [u8; 32],
    ) -> Result<Self, HandshakeError> {
        let name = match role {
            Role::InitiateStranger | Role::RespondStranger => "Noise_XX_25519_ChaChaPoly_BLAKE2s",
            Role::InitiateKnown { .. } | Role::RespondKnown => "Noise_IK_25519_ChaChaPoly_BLAKE2s",
        };
        let parameters: NoiseParams = name.parse().map_err(refused)?;
        let resolver = Resolver::new(entropy);
        let builder = snow::Builder::with_resolver(parameters, Box::new(resolver))
            .local_private_key(&key.private)
            .map_err(refused)?
            .prologue(prologue)
            .map_err(refused)?;
        let state = match role {
            Role::InitiateStranger => builder.build_initiator(),
            Role::InitiateKnown { responder } => {
                builder.remote_public_key(&responder).map_err(refused)?.build_initiator()
            }
            Role::RespondStranger | Role::RespondKnown => builder.build_responder(),
        };
        Ok(Handshake { state: state.map_err(refused)?, failed: false })
    }

    /// Returns whether this end writes the next message. Returns `false` once the handshake has
    /// finished or failed.
    pub fn is_my_turn(&self) -> bool {
        !self.failed && !self.is_finished() && self.state.is_my_turn()
    }

    /// Returns whether all handshake messages have been exchanged successfully.
    pub fn is_finished(&self) -> bool {
        !self.failed && self.state.is_handshake_finished()
    }

    /// Builds the next handshake message, with a payload of at most [`HANDSHAKE_PAYLOAD_BYTES_MAX`]
    /// bytes.
    ///
    /// The payload's protection depends on the message. XX's first is cleartext, and its second is
    /// encrypted to an initiator that is not yet authenticated. IK's first is encrypted to the
    /// responder but can be replayed. All others are encrypted to an authenticated key and bound to
    /// this handshake.
    ///
    /// # Errors
    /// Returns `OutOfTurn` if it is not this end's turn, or `PayloadTooLong`. After `Refused`, the
    /// handshake is unusable.
    pub fn write(&mut self, payload: &[u8]) -> Result<Vec<u8>, HandshakeError> {
        if !self.is_my_turn() {
            return Err(HandshakeError::OutOfTurn);
        }
        if payload.len() > HANDSHAKE_PAYLOAD_BYTES_MAX {
            return Err(HandshakeError::PayloadTooLong { bytes: payload.len() });
        }
        let mut message = vec![0; payload.len() + HANDSHAKE_OVERHEAD_BYTES];
        match self.state.write_message(payload, &mut message) {
            Ok(length) => {
                message.truncate(length);
                Ok(message)
            }
            Err(error) => {
                self.failed = true;
                Err(refused(error))
            }
        }
    }

    /// Processes the peer's next handshake message and returns its payload.
    ///
    /// # Errors
    /// Returns `OutOfTurn` if no message is expected, or `Refused` if the message is invalid. After
    /// `Refused`, the handshake is unusable.
    pub fn read(&mut self, message: &[u8]) -> Result<Vec<u8>, HandshakeError> {
        if self.failed || self.is_finished() || self.state.is_my_turn() {
            return Err(HandshakeError::OutOfTurn);
        }
        if message.len() > HANDSHAKE_BYTES_MAX {
            self.failed = true;
            return Err(HandshakeError::Refused);
        }
        let mut payload = vec![0; message.len()];
        match self.state.read_message(message, &mut payload) {
            Ok(length) => {
                payload.truncate(length);
                Ok(payload)
            }
            Err(error) => {
                self.failed = true;
                Err(refused(error))
            }
        }
    }

    /// Returns the peer's static public key once it is known: from the start for an IK initiator,
    /// and otherwise after the message that carries it.
    pub fn remote_key(&self) -> Option<[u8; 32]> {
        self.state.get_remote_static()?.try_into().ok()
    }

    /// Converts the finished handshake into a [`Channel`].
    ///
    /// # Errors
    /// Returns `OutOfTurn` if the handshake is incomplete, or `Refused` if it has failed.
    pub fn finish(self) -> Result<Channel, HandshakeError> {
        if self.failed {
            return Err(HandshakeError::Refused);
        }
        if !self.is_finished() {
            return Err(HandshakeError::OutOfTurn);
        }
        let remote_key = self.remote_key().ok_or(HandshakeError::Refused)?;
        let hash = self.state.get_handshake_hash();
        let handshake_hash = HandshakeHash(hash.try_into().map_err(|_| HandshakeError::Refused)?);
        let initiator = self.state.is_initiator();
        let transport = self.state.into_transport_mode().map_err(refused)?;
        Ok(Channel { transport, handshake_hash, remote_key, initiator, failed: false })
    }
}

/// An established Noise channel, which encrypts (*seals*) outgoing messages and decrypts (*opens*)
/// incoming records.
#[derive(Debug)]
pub struct Channel {
    transport: snow::TransportState,
    handshake_hash: HandshakeHash,
    remote_key: [u8; 32],
    initiator: bool,
    failed: bool,
}

impl Channel {
    /// Returns the Noise handshake hash, which identifies this channel on both ends.
    pub fn handshake_hash(&self) -> HandshakeHash {
        self.handshake_hash
    }

    /// Returns the peer's static public key, as authenticated by the handshake.
    pub fn remote_key(&self) -> [u8; 32] {
        self.remote_key
    }

    /// Returns whether this end initiated the handshake.
    pub fn initiator(&self) -> bool {
        self.initiator
    }

    /// Encrypts a message into a record that is [`SEAL_BYTES`] longer. The sending key is replaced
    /// every [`REKEY_MESSAGES`] messages.
    ///
    /// # Errors
    /// Returns [`SealError`] if the message exceeds [`SIGNAL_BYTES_MAX`] or the channel is
    /// exhausted.
    pub fn seal(&mut self, message: &[u8]) -> Result<Vec<u8>, SealError> {
        if message.len() > SIGNAL_BYTES_MAX {
            return Err(SealError::TooLong { bytes: message.len() });
        }
        if self.transport.sending_nonce() >= CHANNEL_MESSAGES_MAX {
            return Err(SealError::Exhausted);
        }
        let mut record = vec![0; message.len() + SEAL_BYTES];
        let length =
            self.transport.write_message(message, &mut record).map_err(|_| SealError::Exhausted)?;
        record.truncate(length);
        if self.transport.sending_nonce().is_multiple_of(REKEY_MESSAGES) {
            self.transport.rekey_outgoing();
        }
        Ok(record)
    }

    /// Decrypts the next record. Records must be opened in the order in which they were sealed.
    ///
    /// # Errors
    /// Returns [`OpenError`] if the record is invalid or the channel is exhausted. All later calls
    /// then fail too.
    pub fn open(&mut self, record: &[u8]) -> Result<Vec<u8>, OpenError> {
        if self.failed {
            return Err(OpenError::Refused);
        }
        if self.transport.receiving_nonce() >= CHANNEL_MESSAGES_MAX {
            return Err(OpenError::Exhausted);
        }
        let length =
            record.len().checked_sub(SEAL_BYTES).filter(|length| *length <= SIGNAL_BYTES_MAX);
        let opened = length.and_then(|length| {
            let mut message = vec![0; length];
            let opened = self.transport.read_message(record, &mut message);
            opened.ok().filter(|opened| *opened == length).map(|_| message)
        });
        let Some(message) = opened else {
            self.failed = true;
            return Err(OpenError::Refused);
        };
        if self.transport.receiving_nonce().is_multiple_of(REKEY_MESSAGES) {
            self.transport.rekey_incoming();
        }
        Ok(message)
    }
}

/// Fuzzing entry point: parses `input` as the first message of XX and of IK, as the second of XX,
/// and as an encrypted record.
///
/// Returns how many of these were accepted. Only XX's first message may be, because it is an
/// unauthenticated public key.
pub fn read_arbitrary(input: &[u8]) -> usize {
    let key = LinkKey::from_bytes([1; 32]);
    let mut accepted = 0;
    for role in [Role::RespondStranger, Role::RespondKnown] {
        if let Ok(mut handshake) = Handshake::new(role, &key, b"fuzz", [2; 32]) {
            accepted += usize::from(handshake.read(input).is_ok());
        }
    }
    let initiator = Handshake::new(Role::InitiateStranger, &key, b"fuzz", [3; 32]);
    if let Ok(mut handshake) = initiator
        && handshake.write(b"").is_ok()
    {
        accepted += usize::from(handshake.read(input).is_ok());
    }
    if let Some((mut channel, _)) = fixed_pair() {
        accepted += usize::from(channel.open(input).is_ok());
    }
    accepted
}

/// Returns both ends of a channel with fixed keys. Only for [`read_arbitrary`].
fn fixed_pair() -> Option<(Channel, Channel)> {
    let key = LinkKey::from_bytes([4; 32]);
    let known = Role::InitiateKnown { responder: key.public() };
    let mut one = Handshake::new(known, &key, b"fuzz", [5; 32]).ok()?;
    let mut two = Handshake::new(Role::RespondKnown, &key, b"fuzz", [6; 32]).ok()?;
    two.read(&one.write(b"").ok()?).ok()?;
    one.read(&two.write(b"").ok()?).ok()?;
    Some((one.finish().ok()?, two.finish().ok()?))
}

fn refused(_: snow::Error) -> HandshakeError {
    HandshakeError::Refused
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn xx_channel_pair(entropy: u8) -> (Channel, Channel) {
        let (alice, bob) = (LinkKey::from_bytes([10; 32]), LinkKey::from_bytes([20; 32]));
        let mut one =
            Handshake::new(Role::InitiateStranger, &alice, b"net", [entropy; 32]).unwrap();
        let mut two =
            Handshake::new(Role::RespondStranger, &bob, b"net", [entropy + 1; 32]).unwrap();
        two.read(&one.write(b"").unwrap()).unwrap();
        one.read(&two.write(b"").unwrap()).unwrap();
        two.read(&one.write(b"").unwrap()).unwrap();
        (one.finish().unwrap(), two.finish().unwrap())
    }

    #[test]
    fn noise_xx_peers_agree_on_handshake_hash_and_keys() {
        let (mut one, mut two) = xx_channel_pair(1);
        assert_eq!(one.handshake_hash(), two.handshake_hash());
        assert_eq!(one.remote_key(), LinkKey::from_bytes([20; 32]).public());
        assert_eq!(two.remote_key(), LinkKey::from_bytes([10; 32]).public());
        assert!(one.initiator() && !two.initiator());
        assert_ne!(one.handshake_hash(), xx_channel_pair(3).0.handshake_hash());
        for message in [&b"a"[..], b"", &[9; SIGNAL_BYTES_MAX]] {
            assert_eq!(two.open(&one.seal(message).unwrap()).unwrap(), message);
            assert_eq!(one.open(&two.seal(message).unwrap()).unwrap(), message);
        }
        let too_long = one.seal(&vec![0; SIGNAL_BYTES_MAX + 1]);
        assert_eq!(too_long, Err(SealError::TooLong { bytes: SIGNAL_BYTES_MAX + 1 }));
    }

    #[test]
    fn same_random_seed_produces_same_handshake_and_ciphertext() {
        let (mut one, _) = xx_channel_pair(1);
        let (mut again, _) = xx_channel_pair(1);
        assert_eq!(one.handshake_hash(), again.handshake_hash());
        assert_eq!(one.seal(b"x").unwrap(), again.seal(b"x").unwrap());
    }

    #[test]
    fn noise_ik_handshake_carries_payloads_both_ways() {
        let (payer, payee) = (LinkKey::from_bytes([1; 32]), LinkKey::from_bytes([2; 32]));
        let role = Role::InitiateKnown { responder: payee.public() };
        let mut one = Handshake::new(role, &payer, b"net", [3; 32]).unwrap();
        let mut two = Handshake::new(Role::RespondKnown, &payee, b"net", [4; 32]).unwrap();
        let first = one.write(b"payment").unwrap();
        assert_eq!(first.len(), 96 + b"payment".len());
        assert_eq!(two.read(&first).unwrap(), b"payment");
        assert_eq!(two.remote_key(), Some(payer.public()));
        let second = two.write(b"receipt").unwrap();
        assert_eq!(second.len(), 48 + b"receipt".len());
        assert_eq!(one.read(&second).unwrap(), b"receipt");
        let (one, two) = (one.finish().unwrap(), two.finish().unwrap());
        assert_eq!(one.handshake_hash(), two.handshake_hash());
    }

    #[test]
    fn maximum_payload_fits_every_handshake_message() {
        let payload = vec![5; HANDSHAKE_PAYLOAD_BYTES_MAX];
        let key = LinkKey::from_bytes([1; 32]);
        let mut one = Handshake::new(Role::InitiateStranger, &key, b"", [3; 32]).unwrap();
        let mut two = Handshake::new(Role::RespondStranger, &key, b"", [4; 32]).unwrap();
        assert_eq!(two.read(&one.write(&payload).unwrap()).unwrap(), payload);
        assert_eq!(one.read(&two.write(&payload).unwrap()).unwrap(), payload);
        assert_eq!(two.read(&one.write(&payload).unwrap()).unwrap(), payload);
        let mut again = Handshake::new(Role::InitiateStranger, &key, b"", [3; 32]).unwrap();
        assert!(matches!(
            again.write(&vec![5; HANDSHAKE_PAYLOAD_BYTES_MAX + 1]),
            Err(HandshakeError::PayloadTooLong { .. })
        ));
    }

    #[test]
    fn noise_handshake_fails_with_wrong_prologue_or_key() {
        let (payer, payee) = (LinkKey::from_bytes([1; 32]), LinkKey::from_bytes([2; 32]));
        let role = Role::InitiateKnown { responder: payee.public() };
        let first = Handshake::new(role, &payer, b"net", [3; 32]).unwrap().write(b"hello").unwrap();
        let mut elsewhere = Handshake::new(Role::RespondKnown, &payee, b"other", [4; 32]).unwrap();
        assert_eq!(elsewhere.read(&first), Err(HandshakeError::Refused));
        assert_eq!(elsewhere.write(b""), Err(HandshakeError::OutOfTurn));
        assert!(matches!(elsewhere.finish(), Err(HandshakeError::Refused)));
        let mut stranger = Handshake::new(Role::RespondKnown, &payer, b"net", [4; 32]).unwrap();
        assert_eq!(stranger.read(&first), Err(HandshakeError::Refused));
    }

    #[test]
    fn out_of_turn_handshake_steps_fail() {
        let key = LinkKey::from_bytes([1; 32]);
        let mut one = Handshake::new(Role::InitiateStranger, &key, b"", [3; 32]).unwrap();
        assert_eq!(one.read(&[0; 64]), Err(HandshakeError::OutOfTurn));
        let mut two = Handshake::new(Role::RespondStranger, &key, b"", [4; 32]).unwrap();
        assert_eq!(two.write(b""), Err(HandshakeError::OutOfTurn));
        assert!(one.is_my_turn() && !two.is_my_turn());
        assert!(matches!(two.finish(), Err(HandshakeError::OutOfTurn)));
    }

    #[test]
    fn replayed_reordered_or_altered_records_are_rejected() {
        let (mut one, mut two) = xx_channel_pair(1);
        let (first, second) = (one.seal(b"1").unwrap(), one.seal(b"2").unwrap());
        assert_eq!(two.open(&second), Err(OpenError::Refused));
        assert_eq!(two.open(&first), Err(OpenError::Refused), "nothing opens after a failure");
        let (mut one, mut two) = xx_channel_pair(1);
        let first = one.seal(b"1").unwrap();
        assert_eq!(two.open(&first).unwrap(), b"1");
        assert_eq!(two.open(&first), Err(OpenError::Refused));
        let (mut one, mut two) = xx_channel_pair(1);
        let first = one.seal(b"1").unwrap();
        assert_eq!(one.open(&first), Err(OpenError::Refused), "one's own record comes back");
        let mut altered = first;
        altered[0] ^= 1;
        assert_eq!(two.open(&altered), Err(OpenError::Refused));
    }

    #[test]
    #[ignore = "long: as many messages as one key seals"]
    fn both_ends_rekey_at_same_message() {
        let (mut one, mut two) = xx_channel_pair(1);
        let mut spy = xx_channel_pair(1).1;
        for number in 0..REKEY_MESSAGES + 2 {
            let record = one.seal(&number.to_le_bytes()).unwrap();
            assert_eq!(two.open(&record).unwrap(), number.to_le_bytes());
            if number == REKEY_MESSAGES {
                // A receiver that skipped the rekey must fail here, which proves that the key
                // changed.
                spy.transport.set_receiving_nonce(REKEY_MESSAGES);
                assert_eq!(spy.open(&record), Err(OpenError::Refused));
            }
        }
    }

    #[test]
    fn decryption_fails_once_nonces_are_exhausted() {
        let (mut one, mut two) = xx_channel_pair(1);
        two.transport.set_receiving_nonce(CHANNEL_MESSAGES_MAX);
        let record = one.seal(b"x").unwrap();
        assert_eq!(two.open(&record), Err(OpenError::Exhausted));
    }

    proptest! {
        #[test]
        fn arbitrary_bytes_never_authenticate(input in proptest::collection::vec(any::<u8>(), 0..300)) {
            let clear = usize::from(input.len() >= 32);
            prop_assert!(read_arbitrary(&input) <= clear);
        }
    }
}
