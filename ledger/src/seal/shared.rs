//! Bounded cache of X25519 shared secrets. It affects only speed: an evicted secret is derived
//! again from the same two keys.

use super::{SealError, Sealer, Shared};
use crate::hash_map::DeterministicMap;
use crate::id::SealingKey;
use alloc::boxed::Box;

/// Cache key: the remote public key, which varies most, then the local one.
type Pair = (SealingKey, SealingKey);

/// A bounded cache of X25519 shared secrets, which are zeroised on drop and never printed.
///
/// It approximates LRU eviction with two generations. When the young one is full, it replaces the
/// old one.
#[derive(Clone)]
pub struct SharedSecrets {
    each_max: usize,
    /// Secrets are boxed so that moving them between maps leaves no copies in memory.
    young: DeterministicMap<Pair, Box<Shared>>,
    old: DeterministicMap<Pair, Box<Shared>>,
    agreements: u64,
}

impl SharedSecrets {
    /// Creates an empty cache with at most `each_max` secrets in each of its two generations.
    pub fn new(each_max: usize) -> Self {
        Self {
            each_max,
            young: DeterministicMap::default(),
            old: DeterministicMap::default(),
            agreements: 0,
        }
    }

    /// Returns the shared secret of `secret` and `other`, performing key agreement on a cache miss.
    ///
    /// # Errors
    /// Returns the [`SealError`] from [`Sealer::agree`].
    pub fn agree(&mut self, secret: &dyn Sealer, other: &SealingKey) -> Result<Shared, SealError> {
        let pair = (*other, secret.public());
        if let Some(shared) = self.young.get(&pair) {
            return Ok(Shared::clone(shared));
        }
        let shared = match self.old.swap_remove(&pair) {
            Some(shared) => shared,
            None => {
                self.agreements += 1;
                Box::new(secret.agree(other)?)
            }
        };
        if self.young.len() >= self.each_max {
            self.old = core::mem::take(&mut self.young);
        }
        let agreed = Shared::clone(&shared);
        self.young.insert(pair, shared);
        Ok(agreed)
    }

    /// Returns the number of cache misses so far.
    pub fn agreements(&self) -> u64 {
        self.agreements
    }
}

impl core::fmt::Debug for SharedSecrets {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "SharedSecrets of {} pairs", self.young.len() + self.old.len())
    }
}

#[cfg(test)]
mod tests {
    use super::super::SealingSecret;
    use super::*;

    fn secret(byte: u8) -> SealingSecret {
        SealingSecret::from_bytes(&[byte; 32])
    }

    #[test]
    fn cached_secret_matches_direct_key_agreement() {
        let mut shared = SharedSecrets::new(8);
        for _ in 0..2 {
            for (own, other) in [(1, 2), (2, 1), (1, 3), (3, 2)] {
                let other = secret(other).public();
                let again = secret(own).agree(&other).unwrap();
                assert_eq!(shared.agree(&secret(own), &other).unwrap().0, again.0);
            }
        }
        assert_eq!(shared.agreements(), 4, "once for each pair");
    }

    #[test]
    fn cache_is_bounded_and_keeps_recent_secrets() {
        let (own, used) = (secret(1), secret(9).public());
        let mut shared = SharedSecrets::new(4);
        for other in 10..50 {
            assert!(shared.agree(&own, &used).is_ok());
            assert!(shared.agree(&own, &secret(other).public()).is_ok());
            assert!(shared.young.len() <= 4 && shared.old.len() <= 4);
        }
        assert_eq!(shared.agreements(), 41, "what is used is agreed on once");
        assert!(shared.agree(&own, &secret(10).public()).is_ok());
        assert_eq!(shared.agreements(), 42, "what was not used for long is forgotten");
    }

    #[test]
    fn small_order_key_is_rejected() {
        let mut shared = SharedSecrets::new(4);
        assert!(shared.agree(&secret(1), &SealingKey([0; 32])).is_err());
        assert!(shared.young.is_empty());
    }
}
