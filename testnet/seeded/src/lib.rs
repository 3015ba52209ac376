//! The seeded random number generator of simulations, demos, benchmarks and tests. Production code
//! must not use it.
//!
//! Documents and tests cite seeds, so the values that each method returns must never change.

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

/// A deterministic stream of pseudorandom numbers, identical on every machine.
#[derive(Clone, Debug)]
pub struct SeededRng(Source);

#[derive(Clone, Debug)]
enum Source {
    ChaCha(Box<ChaCha8Rng>),
    SplitMix(u64),
}

impl SeededRng {
    /// Creates a `ChaCha8` generator from a seed.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self(Source::ChaCha(Box::new(ChaCha8Rng::seed_from_u64(seed))))
    }

    /// Creates one of the independent `ChaCha8` streams of a seed.
    #[must_use]
    pub fn with_stream(seed: u64, stream: u64) -> Self {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        rng.set_stream(stream);
        Self(Source::ChaCha(Box::new(rng)))
    }

    /// Creates a `ChaCha8` generator from a 32-byte key, such as a hash.
    #[must_use]
    pub fn from_key(key: [u8; 32]) -> Self {
        Self(Source::ChaCha(Box::new(ChaCha8Rng::from_seed(key))))
    }

    /// Creates a `SplitMix64` generator, for the tests whose seeds and coverage assertions were
    /// chosen for that algorithm. New code uses [`SeededRng::new`].
    #[must_use]
    pub fn split_mix(seed: u64) -> Self {
        Self(Source::SplitMix(seed))
    }

    /// Returns 64 random bits.
    pub fn next_u64(&mut self) -> u64 {
        match &mut self.0 {
            Source::ChaCha(rng) => rng.next_u64(),
            Source::SplitMix(state) => {
                *state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
                let mixed = (*state ^ (*state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
                let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
                mixed ^ (mixed >> 31)
            }
        }
    }

    /// Returns a number below `bound`, or 0 if `bound` is 0. The modulo bias is at most `bound` in
    /// 2^64.
    pub fn below(&mut self, bound: u64) -> u64 {
        self.next_u64() % bound.max(1)
    }

    /// Returns an index below `length`, or 0 if `length` is 0.
    pub fn index(&mut self, length: usize) -> usize {
        self.below(length as u64) as usize
    }

    /// Returns a number in `low..=high`.
    pub fn between(&mut self, low: u64, high: u64) -> u64 {
        low + self.below(high.saturating_sub(low) + 1)
    }

    /// Returns `true` with a probability of `percent` in 100.
    pub fn percent(&mut self, percent: u64) -> bool {
        self.below(100) < percent
    }

    /// Returns `true` with a probability of 1 in `chances`.
    pub fn one_in(&mut self, chances: u64) -> bool {
        self.below(chances) == 0
    }

    /// Returns a random element, or `None` if the slice is empty.
    pub fn pick<T: Copy>(&mut self, from: &[T]) -> Option<T> {
        from.get(self.index(from.len())).copied()
    }

    /// Returns a random element.
    ///
    /// # Panics
    ///
    /// If the slice is empty.
    pub fn one_of<T: Clone>(&mut self, from: &[T]) -> T {
        from[self.index(from.len())].clone()
    }

    /// Shuffles `values` in place (Fisher-Yates).
    pub fn shuffle<T>(&mut self, values: &mut [T]) {
        for at in (1..values.len()).rev() {
            values.swap(at, self.index(at + 1));
        }
    }

    /// Returns 32 random bytes, the size of a key or hash.
    pub fn bytes(&mut self) -> [u8; 32] {
        self.array()
    }

    /// Returns `N` random bytes.
    pub fn array<const N: usize>(&mut self) -> [u8; N] {
        let mut bytes = [0; N];
        if let Source::ChaCha(rng) = &mut self.0 {
            rng.fill_bytes(&mut bytes);
        } else {
            bytes.fill_with(|| self.next_u64().to_le_bytes()[0]);
        }
        bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected values come from independent implementations of the algorithms.
    #[test]
    fn streams_never_change() {
        assert_eq!(SeededRng::from_key([0; 32]).next_u64(), 0xd640_5f89_2fef_003e);
        assert_eq!(SeededRng::new(1).next_u64(), 0x6709_4cea_8ca4_0db1);
        assert_eq!(SeededRng::with_stream(1, 2).next_u64(), 0xe05b_5d7e_9132_7536);
        assert_eq!(SeededRng::split_mix(0).next_u64(), 0xe220_a839_7b1d_cdaf);
        assert_eq!(SeededRng::new(1).between(10, 19), 11);
    }
}
