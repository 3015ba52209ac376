//! Runs many seeds on parallel threads. Results are consumed in seed order, so that the report does
//! not depend on the number of threads.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::thread;

/// Derives a seed from a text. At 48 bits, it is short enough to read out and unlikely to be near a
/// hand-picked seed.
pub(super) fn seed_of(text: &str) -> u64 {
    let [a, b, c, d, e, f, ..] = *blake3::hash(text.as_bytes()).as_bytes();
    u64::from_le_bytes([a, b, c, d, e, f, 0, 0])
}

/// Calls `run_seed` for every seed on `jobs` threads, and passes the results to `consume` in seed
/// order. Stops at the first error.
pub(super) fn run_seeds_in_order<T: Send, E: Send>(
    seeds: Range<u64>,
    jobs: usize,
    run_seed: impl Fn(u64) -> T + Sync,
    consume: impl FnMut(T) -> Result<(), E> + Send,
) -> Result<(), E> {
    let next = AtomicU64::new(seeds.start);
    let ordered = Ordered { due: seeds.start, early: BTreeMap::new(), consume, status: Ok(()) };
    let ordered = Mutex::new(ordered);
    let work = || loop {
        let seed = next.fetch_add(1, Ordering::Relaxed);
        if seed >= seeds.end {
            return;
        }
        let result = run_seed(seed);
        // The scope passes on another thread's panic.
        if !ordered.lock().is_ok_and(|mut ordered| ordered.add(seed, result)) {
            return;
        }
    };
    thread::scope(|scope| (0..jobs.max(1)).for_each(|_| drop(scope.spawn(work))));
    ordered.into_inner().unwrap_or_else(PoisonError::into_inner).status
}

/// The consumer, and the results that wait for an earlier seed's.
struct Ordered<T, E, C> {
    due: u64,
    early: BTreeMap<u64, T>,
    consume: C,
    status: Result<(), E>,
}

impl<T, E, C: FnMut(T) -> Result<(), E>> Ordered<T, E, C> {
    /// Adds a result, and consumes all that are due. Returns whether to go on.
    fn add(&mut self, seed: u64, result: T) -> bool {
        self.early.insert(seed, result);
        while self.status.is_ok()
            && let Some(result) = self.early.remove(&self.due)
        {
            self.status = (self.consume)(result);
            self.due += 1;
        }
        self.status.is_ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_stay_in_seed_order_for_any_thread_count() {
        for jobs in [0, 1, 3] {
            let mut seen = Vec::new();
            let ended = run_seeds_in_order(
                5..25,
                jobs,
                |seed| seed * seed,
                |it| {
                    seen.push(it);
                    if it == 400 { Err("enough") } else { Ok(()) }
                },
            );
            let squares: Vec<u64> = (5..=20).map(|seed| seed * seed).collect();
            assert_eq!((ended, seen), (Err("enough"), squares), "{jobs} jobs");
        }
    }

    #[test]
    fn seed_from_text_is_deterministic() {
        assert_eq!(seed_of("a"), seed_of("a"));
        assert_ne!(seed_of("a"), seed_of("b"));
        assert!(seed_of("a") < 1 << 48);
    }
}
