//! Runs many seeds on parallel threads. Results are consumed in seed order, so that the report does
//! not depend on the number of threads.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::sync_channel;
use std::thread;

/// Derives a seed from a text. At 48 bits, it is short enough to read out and unlikely to be near a
/// hand-picked seed.
pub(super) fn seed_of(text: &str) -> u64 {
    let [a, b, c, d, e, f, ..] = *blake3::hash(text.as_bytes()).as_bytes();
    u64::from_le_bytes([a, b, c, d, e, f, 0, 0])
}

/// Calls `run_seed` for every seed on `jobs` threads, and passes the results to `consume` in seed
/// order. Stops at the first error.
pub(super) fn run_seeds_in_order<T: Send, E>(
    seeds: Range<u64>,
    jobs: usize,
    run_seed: impl Fn(u64) -> T + Sync,
    mut consume: impl FnMut(T) -> Result<(), E>,
) -> Result<(), E> {
    let jobs = jobs.max(1);
    let next = AtomicU64::new(seeds.start);
    thread::scope(|scope| {
        // Buffer one result per thread.
        let (sender, receiver) = sync_channel(jobs);
        for _ in 0..jobs {
            let (sender, next, live) = (sender.clone(), &next, &run_seed);
            scope.spawn(move || {
                loop {
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    // The receiver is dropped after an error.
                    if seed >= seeds.end || sender.send((seed, live(seed))).is_err() {
                        return;
                    }
                }
            });
        }
        drop(sender);
        let (mut due, mut early) = (seeds.start, BTreeMap::new());
        for (seed, lived) in receiver {
            early.insert(seed, lived);
            while let Some(lived) = early.remove(&due) {
                consume(lived)?;
                due += 1;
            }
        }
        Ok(())
    })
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
