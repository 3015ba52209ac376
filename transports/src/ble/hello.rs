//! Stream preamble: the three bytes (version, handshake pattern, tag) that a central sends first.

/// Size of an encoded [`Hello`], in bytes.
pub const HELLO_BYTES: usize = 3;

/// Protocol version, stored in the high nibble of the first byte.
const VERSION: u8 = 1;

/// The Noise handshake pattern that follows the hello.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Pattern {
    /// Noise XX, for a mesh peer whose key is unknown.
    Stranger,
    /// Noise IK, for a payee whose session key is known from its payment request.
    Payee,
}

/// The preamble with which a central starts a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Hello {
    /// The handshake pattern that follows.
    pub pattern: Pattern,
    /// Random link identifier. The peripheral prefixes it to every fragment, so that the central
    /// can ignore notifications meant for others.
    pub tag: [u8; 2],
}

impl Hello {
    /// Encodes the hello.
    pub fn encode(&self) -> [u8; HELLO_BYTES] {
        let pattern = match self.pattern {
            Pattern::Stranger => 0,
            Pattern::Payee => 1,
        };
        [(VERSION << 4) | pattern, self.tag[0], self.tag[1]]
    }

    /// Decodes a hello. Returns `None` if the length, version or pattern is wrong.
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        let [kind, one, two] = bytes else {
            return None;
        };
        let pattern = match (kind >> 4, kind & 0x0f) {
            (VERSION, 0) => Pattern::Stranger,
            (VERSION, 1) => Pattern::Payee,
            _ => return None,
        };
        Some(Hello { pattern, tag: [*one, *two] })
    }

    /// Builds the Noise prologue, on which both peers must agree: the hello, the network tag (up to
    /// 255 bytes) and any session UUID. Including the hello makes the handshake fail if it was
    /// altered.
    pub fn prologue(&self, network: &[u8], session: Option<&[u8; 16]>) -> Vec<u8> {
        let network = &network[..network.len().min(255)];
        let mut prologue = b"hundi ble link v1".to_vec();
        prologue.extend_from_slice(&self.encode());
        // The length is at most 255, so the cast is lossless.
        prologue.push(network.len() as u8);
        prologue.extend_from_slice(network);
        prologue.extend_from_slice(session.map_or(&[][..], |uuid| &uuid[..]));
        prologue
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stream_preamble_encoding_is_canonical() {
        for kind in 0..=255_u8 {
            let bytes = [kind, 7, 8];
            match Hello::decode(&bytes) {
                Some(hello) => assert_eq!(hello.encode(), bytes),
                None => assert!(kind != 0x10 && kind != 0x11, "{kind:#x}"),
            }
        }
        assert_eq!(Hello::decode(&[0x10, 7]), None);
        assert_eq!(Hello::decode(&[0x10, 7, 8, 9]), None);
    }

    #[test]
    fn noise_prologue_depends_on_every_input() {
        let hello = Hello { pattern: Pattern::Payee, tag: [1, 2] };
        let other = Hello { pattern: Pattern::Stranger, tag: [1, 2] };
        let tagged = Hello { pattern: Pattern::Payee, tag: [1, 3] };
        let all = [
            hello.prologue(b"net", None),
            hello.prologue(b"ne", None),
            hello.prologue(b"net", Some(&[0; 16])),
            hello.prologue(b"net", Some(&[1; 16])),
            other.prologue(b"net", None),
            tagged.prologue(b"net", None),
        ];
        for (at, one) in all.iter().enumerate() {
            assert!(all[at + 1..].iter().all(|two| one != two));
        }
    }
}
