//! Measures the hardware limits on settlement: signature verifications per second on all cores,
//! singly and in batches, and 4 KiB appends with fsync per second. Uses the same payments that the
//! bank then settles.
//!
//! The measurement is repeated between the other benchmark cases, because the machine's speed
//! drifts.

use super::world::{Claim, World};
use crate::bench::measure::thread_ns;
use crate::town::process::check_interrupted;
use anyhow::{Context, Result, anyhow};
use hundi_ledger::sign::{verify, verify_batch};
use std::fs::File;
use std::io::Write as _;
use std::path::Path;
use std::sync::Barrier;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

/// Batch sizes to try, in signatures.
const BATCHES: [usize; 5] = [512, 1_024, 2_048, 4_096, 8_192];
/// Number of signatures verified one at a time in each measurement.
const SINGLES: usize = 4_096;
/// Number of signatures verified at each batch size in each measurement.
const BATCHED: usize = 16_384;
/// Number of signatures that a thread takes at a time for unbatched verification.
const SINGLES_AT_ONCE: usize = 64;
/// Number of times the signature verification rate is measured to find the machine's current speed.
/// The best result counts.
const SPEED_ATTEMPTS: usize = 3;
/// Size of each file append in the fsync measurement, in bytes.
const APPEND_BYTES: usize = 4_096;
/// Duration of each measurement of the fsync rate.
const APPEND_TIME: Duration = Duration::from_millis(400);

/// Signature verification speed of all cores combined.
#[derive(Clone, Copy, Debug, Default)]
pub struct Rate {
    /// Verifications per second.
    pub per_s: u64,
    /// CPU time per verification, in nanoseconds.
    pub cpu_ns: u64,
}

/// One measurement of the machine's signature verification and fsync rates.
#[derive(Clone, Debug)]
pub struct Round {
    single: Rate,
    batched: Vec<(usize, Rate)>,
    fsync_per_s: u64,
}

impl Round {
    /// Measures verification and fsync rates. `dir` must be on the disk that the engine uses.
    ///
    /// # Errors
    /// Fails on an invalid signature or an I/O error.
    pub fn measure(world: &World, dir: &Path) -> Result<Self> {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let claims = signatures(world);
        let singles = &claims[..claims.len().min(SINGLES)];
        let parts: Vec<&[Claim]> = singles.chunks(SINGLES_AT_ONCE).collect();
        let single = on_all_cores(cores, &parts, |part| {
            part.iter().all(|(key, id, signature)| verify(key, id, signature).is_ok())
        })?;
        // Limit the batch size so that every core gets at least one batch.
        let largest = (claims.len() / cores).max(1);
        let sizes = BATCHES.into_iter().filter(|size| *size <= largest);
        let sizes = if largest < BATCHES[0] { vec![largest] } else { sizes.collect() };
        let mut batched = Vec::new();
        for size in sizes {
            batched.push((size, in_batches(cores, claims, size)?));
        }
        Ok(Self { single, batched, fsync_per_s: fsyncs_per_s(dir)? })
    }
}

/// Measures the machine's current speed as signatures verified per second, with one batch per core.
/// Returns the best of several attempts, because interference can only slow it down.
///
/// # Errors
/// Fails on an invalid signature.
pub(super) fn verified_per_s(world: &World) -> Result<u64> {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let claims = signatures(world);
    let size = (claims.len() / cores).max(1);
    let mut times = (0..SPEED_ATTEMPTS).map(|_| Ok(in_batches(cores, claims, size)?.per_s));
    times.try_fold(0, |best, per_s: Result<u64>| Ok(best.max(per_s?)))
}

/// Returns the signatures to verify, skipping the warm-up payments.
fn signatures(world: &World) -> &[Claim] {
    let (_, claims) = world.claims.split_at(world.authors.len());
    &claims[..claims.len().min(BATCHED)]
}

fn in_batches(cores: usize, claims: &[Claim], size: usize) -> Result<Rate> {
    // Sort by key, as the engine does: batch verification shares work between signatures of one
    // key.
    let sorted = |part: &[Claim]| {
        let mut part = part.to_vec();
        part.sort_unstable_by_key(|(key, ..)| *key);
        part
    };
    let parts: Vec<Vec<Claim>> = claims.chunks_exact(size).map(sorted).collect();
    let parts: Vec<&[Claim]> = parts.iter().map(Vec::as_slice).collect();
    on_all_cores(cores, &parts, |part| verify_batch(part, [7; 32]).is_ok())
}

/// Verifies `parts` on one thread per core, and returns the combined rate.
fn on_all_cores(
    cores: usize,
    parts: &[&[Claim]],
    is_valid: impl Fn(&[Claim]) -> bool + Sync,
) -> Result<Rate> {
    check_interrupted()?;
    let (next, start) = (AtomicUsize::new(0), Barrier::new(cores + 1));
    let work = || {
        start.wait();
        let from = thread_ns();
        let mut all = true;
        while let Some(part) = parts.get(next.fetch_add(1, Ordering::Relaxed)) {
            all &= is_valid(part);
        }
        all.then_some(thread_ns().saturating_sub(from))
    };
    let (cpu_ns, wall_ns) = std::thread::scope(|scope| {
        let workers: Vec<_> = (0..cores).map(|_| scope.spawn(work)).collect();
        start.wait();
        let from = Instant::now();
        let cpu_ns: Option<Vec<u64>> =
            workers.into_iter().map(|worker| worker.join().ok().flatten()).collect();
        (cpu_ns, from.elapsed().as_nanos())
    });
    let cpu_ns: u64 =
        cpu_ns.ok_or_else(|| anyhow!("a signature of the bench does not hold"))?.iter().sum();
    let count = parts.iter().map(|part| part.len()).sum::<usize>() as u64;
    let per_s = u128::from(count) * 1_000_000_000 / wall_ns.max(1);
    Ok(Rate { per_s: u64::try_from(per_s)?, cpu_ns: cpu_ns / count.max(1) })
}

/// Measures appends with fsync per second.
fn fsyncs_per_s(dir: &Path) -> Result<u64> {
    let path = dir.join("appended");
    let mut file = File::create(&path).with_context(|| format!("cannot make {path:?}"))?;
    let block = [0x5a; APPEND_BYTES];
    let from = Instant::now();
    let mut count = 0_u128;
    while from.elapsed() < APPEND_TIME {
        file.write_all(&block).and_then(|()| file.sync_data()).context("an append")?;
        count += 1;
    }
    let per_s = count * 1_000_000_000 / from.elapsed().as_nanos().max(1);
    std::fs::remove_file(&path).with_context(|| format!("cannot remove {path:?}"))?;
    Ok(u64::try_from(per_s)?)
}

/// The machine's signature verification and fsync rates, as medians over all measurements.
#[derive(Clone, Copy, Debug)]
pub struct Ceiling {
    /// Number of measurements from which the medians were taken.
    pub rounds: u64,
    /// Rate of unbatched signature verification.
    pub single: Rate,
    /// Rate of batch verification at the fastest batch size.
    pub batched: Rate,
    /// The batch size, in signatures, that gave the fastest verification.
    pub batch: u64,
    /// Appends with fsync per second.
    pub fsync_per_s: u64,
}

impl Ceiling {
    /// Computes the median rates of the measurements in `rounds`. Returns `None` if there are none.
    pub fn of(rounds: &[Round]) -> Option<Self> {
        let rate = |pick: &dyn Fn(&Round) -> Rate| Rate {
            per_s: median(rounds.iter().map(|round| pick(round).per_s)),
            cpu_ns: median(rounds.iter().map(|round| pick(round).cpu_ns)),
        };
        let sizes = rounds.first()?.batched.iter().enumerate();
        let batched = sizes.map(|(at, (size, _))| (rate(&|round| round.batched[at].1), *size));
        let (batched, batch) = batched.max_by_key(|(rate, _)| rate.per_s)?;
        Some(Self {
            rounds: rounds.len() as u64,
            single: rate(&|round| round.single),
            batched,
            batch: batch as u64,
            fsync_per_s: median(rounds.iter().map(|round| round.fsync_per_s)),
        })
    }
}

fn median(values: impl Iterator<Item = u64>) -> u64 {
    crate::bench::measure::Spread::of(values).p50
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hardware_throughput_ceiling_uses_median_of_fastest_batch_size() {
        let rate = |per_s| Rate { per_s, cpu_ns: 1_000_000 / per_s };
        let round = |per_s: u64| Round {
            single: rate(per_s),
            batched: vec![(512, rate(2 * per_s)), (1_024, rate(3 * per_s)), (2_048, rate(per_s))],
            fsync_per_s: per_s / 10,
        };
        let ceiling = Ceiling::of(&[round(900), round(100), round(300)]).unwrap();
        assert_eq!((ceiling.single.per_s, ceiling.batched.per_s), (300, 900));
        assert_eq!((ceiling.batch, ceiling.fsync_per_s, ceiling.rounds), (1_024, 30, 3));
        assert!(Ceiling::of(&[]).is_none());
    }
}
