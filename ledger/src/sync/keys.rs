//! Hash keys for one sync session. They are derived from the connection's handshake, so the short
//! hashes that identify authors and records differ on every connection.

use super::field::P;
use super::symbols::Element;
use crate::id::{AuthorId, Hash};
use crate::record::item::Subject;
use crate::replica::key;

/// The hash keys of one session, derived from the link's handshake hash.
pub(super) struct Keys {
    /// Each side has its own digest key, so that neither can echo the other's digest.
    pub(super) initiator: [u8; 32],
    pub(super) responder: [u8; 32],
    short: [u8; 32],
    tag: [u8; 32],
    /// Pseudo-random starting point for iterating over authors or cached records. It differs for
    /// every connection, so that brief connections do not all sync the same records.
    pub(super) start: u64,
}

impl Keys {
    pub(super) fn new(handshake_hash: &[u8; 32]) -> Self {
        let start = blake3::derive_key("hundi v1 sync start", handshake_hash);
        Self {
            initiator: blake3::derive_key("hundi v1 sync initiator", handshake_hash),
            responder: blake3::derive_key("hundi v1 sync responder", handshake_hash),
            short: blake3::derive_key("hundi v1 sync short id", handshake_hash),
            tag: blake3::derive_key("hundi v1 sync tag", handshake_hash),
            start: u64::from_be_bytes(core::array::from_fn(|at| start[at])),
        }
    }

    /// Returns the session's short id for a bank or author, in `1..P`.
    pub(super) fn subject(&self, subject: &Subject) -> u64 {
        1 + keyed_hash_u64(&self.short, &key::subject_bytes(subject)) % (P - 1)
    }

    /// Returns the session's short id for an author, in `1..P`.
    pub(super) fn author(&self, author: &AuthorId) -> u64 {
        1 + keyed_hash_u64(&self.short, &author.to_bytes()) % (P - 1)
    }

    /// Maps a bank or author and its state hash to the pair of short hashes that set reconciliation
    /// uses.
    pub(super) fn element(&self, subject: &Subject, state: &Hash) -> Element {
        let author = match subject {
            Subject::Author(author) => self.author(author),
            Subject::Bank(_) => self.subject(subject),
        };
        Element { author, state: self.state(state) }
    }

    /// Returns a state hash shortened to a non-zero 32-bit value with the session's key.
    pub(super) fn state(&self, state: &Hash) -> u32 {
        self.tag(state).max(1)
    }

    pub(super) fn wide_tag(&self, id: &Hash) -> u64 {
        keyed_hash_u64(&self.tag, &id.0)
    }

    pub(super) fn tag(&self, id: &Hash) -> u32 {
        (self.wide_tag(id) >> 32) as u32
    }

    /// Returns a 16-bit keyed hash of a list of record ids.
    pub(super) fn short_tag(&self, ids: &[Hash]) -> u16 {
        let mut hasher = blake3::Hasher::new_keyed(&self.tag);
        for id in ids {
            hasher.update(&id.0);
        }
        let hash = hasher.finalize();
        u16::from_le_bytes(core::array::from_fn(|at| hash.as_bytes()[at]))
    }
}

fn keyed_hash_u64(key: &[u8; 32], bytes: &[u8]) -> u64 {
    let hash = blake3::keyed_hash(key, bytes);
    u64::from_le_bytes(core::array::from_fn(|at| hash.as_bytes()[at]))
}
