//! Forward-secure secret generator. It ratchets the caller's 32-byte seed, so its current state
//! reveals nothing about the keys of earlier links.

use zeroize::{Zeroize, ZeroizeOnDrop};

/// Generator of 32-byte secrets, based on a hash ratchet.
#[derive(Zeroize, ZeroizeOnDrop)]
pub(super) struct Entropy {
    state: [u8; 32],
}

impl core::fmt::Debug for Entropy {
    fn fmt(&self, formatter: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        formatter.write_str("Entropy(secret)")
    }
}

impl Entropy {
    pub(super) fn new(state: [u8; 32]) -> Self {
        Entropy { state }
    }

    /// Returns the next secret and overwrites the state that produced it.
    pub(super) fn next(&mut self) -> [u8; 32] {
        let secret = blake3::derive_key("hundi 2026 ble entropy secret v1", &self.state);
        self.state = blake3::derive_key("hundi 2026 ble entropy state v1", &self.state);
        secret
    }

    /// Returns a random number below `bound`, or 0 if `bound` is 0. The modulo bias is below 2^-32
    /// for the bounds in use.
    pub(super) fn below(&mut self, bound: u64) -> u64 {
        let [a, b, c, d, e, f, g, h, ..] = self.next();
        u64::from_le_bytes([a, b, c, d, e, f, g, h]).checked_rem(bound).unwrap_or(0)
    }
}
