//! Crypto resolver for the secure channel. It uses snow's primitives with caller-supplied entropy
//! instead of the operating system's, which keeps the channel deterministic.

use snow::params::{CipherChoice, DHChoice, HashChoice};
use snow::resolvers::{CryptoResolver, DefaultResolver};
use snow::types::{Cipher, Dh, Hash, Random};
use zeroize::Zeroize;

/// Resolver that uses snow's default primitives, with the caller's entropy as the random source.
pub(super) struct Resolver {
    entropy: [u8; 32],
}

impl Resolver {
    pub(super) fn new(entropy: [u8; 32]) -> Self {
        Resolver { entropy }
    }
}

impl CryptoResolver for Resolver {
    fn resolve_rng(&self) -> Option<Box<dyn Random>> {
        let mut hasher = blake3::Hasher::new_derive_key("hundi 2026 link ephemeral v1");
        hasher.update(&self.entropy);
        Some(Box::new(EntropyStream { reader: hasher.finalize_xof() }))
    }

    fn resolve_dh(&self, choice: &DHChoice) -> Option<Box<dyn Dh>> {
        DefaultResolver.resolve_dh(choice)
    }

    fn resolve_hash(&self, choice: &HashChoice) -> Option<Box<dyn Hash>> {
        DefaultResolver.resolve_hash(choice)
    }

    fn resolve_cipher(&self, choice: &CipherChoice) -> Option<Box<dyn Cipher>> {
        DefaultResolver.resolve_cipher(choice)
    }
}

/// Random number generator that expands 32 bytes of entropy with BLAKE3.
struct EntropyStream {
    reader: blake3::OutputReader,
}

impl Random for EntropyStream {
    fn try_fill_bytes(&mut self, destination: &mut [u8]) -> Result<(), snow::Error> {
        self.reader.fill(destination);
        Ok(())
    }
}

impl Drop for Resolver {
    fn drop(&mut self) {
        self.entropy.zeroize();
    }
}
