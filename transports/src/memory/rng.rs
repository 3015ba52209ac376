//! Seeded random number generator for the simulated network.
//!
//! It uses BLAKE3's extendable output, which is identical on every machine and suitable for
//! deriving keys.

/// A deterministic random number generator.
// Not `hundi-seeded`: the memory network ships in the library, which must not depend on `testnet`.
#[derive(Debug)]
pub(super) struct SeededRng {
    reader: blake3::OutputReader,
}

impl SeededRng {
    pub(super) fn new(seed: u64) -> Self {
        let mut hasher = blake3::Hasher::new_derive_key("hundi 2026 memory network v1");
        hasher.update(&seed.to_le_bytes());
        SeededRng { reader: hasher.finalize_xof() }
    }

    /// Returns 32 random bytes, for use as a key or entropy.
    pub(super) fn bytes(&mut self) -> [u8; 32] {
        let mut bytes = [0; 32];
        self.reader.fill(&mut bytes);
        bytes
    }

    /// Returns a random number below `bound`, or 0 if `bound` is 0. The modulo bias is below 2^-32
    /// for the bounds in use.
    pub(super) fn below(&mut self, bound: u64) -> u64 {
        let mut bytes = [0; 8];
        self.reader.fill(&mut bytes);
        u64::from_le_bytes(bytes).checked_rem(bound).unwrap_or(0)
    }

    /// Returns true with a probability of `share` in 1,000.
    pub(super) fn per_mille(&mut self, share: u16) -> bool {
        share > 0 && self.below(1_000) < u64::from(share)
    }
}
