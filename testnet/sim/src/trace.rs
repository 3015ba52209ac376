//! The trace digest: a hash of every event and every output of the code under test, in order. It is
//! identical for the same seed and scenario on every machine.

use super::event::Event;
use borsh::BorshSerialize;
use hundi_ledger::codec;

const CONTEXT: &str = "hundi testnet simulator trace v1";

/// A running hash of a run's events and outputs.
pub(super) struct Trace {
    hasher: blake3::Hasher,
    events: u64,
}

impl Trace {
    pub(super) fn new() -> Self {
        Self { hasher: blake3::Hasher::new_derive_key(CONTEXT), events: 0 }
    }

    /// Hashes an event and its time.
    pub(super) fn event(&mut self, now_ms: u64, event: &Event) {
        self.events += 1;
        self.hasher.update(&now_ms.to_le_bytes());
        self.hash_value(event);
    }

    /// Hashes an output of the code under test.
    pub(super) fn hash_value<T: BorshSerialize>(&mut self, value: &T) {
        let bytes = codec::encode(value);
        self.hasher.update(&(bytes.len() as u64).to_le_bytes()).update(&bytes);
    }

    /// Returns the number of events so far.
    pub(super) fn events(&self) -> u64 {
        self.events
    }

    pub(super) fn digest(&self) -> [u8; 32] {
        *self.hasher.finalize().as_bytes()
    }
}
