//! Batch verification of queued items' signatures on all cores, before the engine handles them.

use super::{Driver, fresh_entropy};
use hundi_ledger::id::{Hash, PublicKey, Signature};
use hundi_ledger::sign::VerifiedBatch;
use std::sync::LazyLock;
use std::thread::available_parallelism;
use tokio::task::spawn_blocking;

/// Minimum number of signatures that justifies an additional thread.
const SIGNATURES_PER_THREAD_MIN: usize = 32;

static CORES: LazyLock<usize> = LazyLock::new(|| available_parallelism().map_or(1, usize::from));

impl Driver {
    pub(super) async fn verify_ahead(&mut self, mut signatures: Vec<(PublicKey, Hash, Signature)>) {
        let verifier = self.engine.verifier();
        signatures.retain(|(key, id, signature)| !verifier.is_cached(key, id, signature));
        if signatures.len() < 2 {
            return;
        }
        let Ok(seed) = fresh_entropy() else { return };
        let threads = (signatures.len() / SIGNATURES_PER_THREAD_MIN).clamp(1, *CORES);
        let mut shares = signatures.chunks(signatures.len().div_ceil(threads)).map(Vec::from);
        let own = shares.next().unwrap_or_default();
        let others: Vec<_> =
            shares.map(|share| spawn_blocking(move || VerifiedBatch::new(share, seed))).collect();
        let mut verified = Vec::from_iter(VerifiedBatch::new(own, seed));
        for other in others {
            verified.extend(other.await.ok().flatten());
        }
        self.engine.verifier().accept_ahead(verified);
    }
}
