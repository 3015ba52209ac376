//! Deterministic authenticated encryption under a static shared secret. The synthetic IV is both the
//! nonce and the authenticator.

use super::{IV_BYTES, Shared, derive, keyed_hash};
use crate::id::{Hash, NetworkId};
use alloc::vec::Vec;
use chacha20::ChaCha20;
use chacha20::cipher::{KeyIvInit, StreamCipher};
use zeroize::Zeroizing;

/// The domain separators of one kind of message.
pub(crate) struct Siv {
    pub(crate) iv_context: &'static str,
    pub(crate) stream_context: &'static str,
}

impl Siv {
    /// Returns the IV and the ciphertext. `header` is authenticated, and must have a fixed length.
    pub(crate) fn seal(
        &self,
        network: &NetworkId,
        shared: &Shared,
        header: &[u8],
        text: &[u8],
    ) -> Vec<u8> {
        let iv = keyed_hash(self.iv_context, network, &shared.0, &[header, text]);
        let mut sealed = [&iv.0[..], text].concat();
        self.apply_stream(network, shared, &iv, &mut sealed[IV_BYTES..]);
        sealed
    }

    /// Returns `None` if the secret or the header is another, or the ciphertext was altered.
    pub(crate) fn open(
        &self,
        network: &NetworkId,
        shared: &Shared,
        header: &[u8],
        sealed: &[u8],
    ) -> Option<Vec<u8>> {
        let (iv, text) = sealed.split_first_chunk::<IV_BYTES>()?;
        let (iv, mut text) = (Hash(*iv), text.to_vec());
        self.apply_stream(network, shared, &iv, &mut text);
        (keyed_hash(self.iv_context, network, &shared.0, &[header, &text]) == iv).then_some(text)
    }

    fn apply_stream(&self, network: &NetworkId, shared: &Shared, iv: &Hash, text: &mut [u8]) {
        let key = Zeroizing::new(derive(self.stream_context, network, &[&shared.0, &iv.0]));
        // The stream key is unique to this IV, so a constant nonce is safe.
        ChaCha20::new((&*key).into(), &[0; 12].into()).apply_keystream(text);
    }
}
