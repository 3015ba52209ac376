//! Load generators for the settlement engine. In a closed loop, each client waits for its batch to
//! be acknowledged before sending the next. In an open loop, submissions arrive at random times
//! regardless of responses.

use super::engine::Engine;
use crate::bench::bound::{LOG2_BITS, log2};
use crate::bench::measure::{Spread, process_ns};
use crate::town::process::check_interrupted;
use anyhow::{Context, Result, ensure};
use hundi_gateway_runtime::bank::handle::BankHandle;
use hundi_journal::output::{Outputs, Verdict};
use hundi_journal::prepare::Submission;
use hundi_ledger::id::NetworkId;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_seeded::SeededRng;
use std::ops::Range;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};
use tokio::task::JoinSet;

/// Number of in-flight submissions at which [`open_loop`] stops, because the engine has fallen
/// behind and latencies are no longer meaningful.
const IN_FLIGHT_MAX: usize = 2_048;
/// Number of clients that send maximum-size submissions: one being processed, and one queued.
const PREPARED_CLIENTS: usize = 2;
/// Number of clients per gateway when several gateways share a journal.
const SHARED_CLIENTS: usize = 4;
/// The natural logarithm of 2 in units of 2⁻²⁰.
const LN_2: u128 = 726_817;

/// Throughput, latency and resource usage of one load run.
#[derive(Clone, Debug)]
pub struct Row {
    /// Number of payments per submission.
    pub batch: usize,
    /// Number of concurrent closed-loop clients, or `None` for open-loop load.
    pub clients: Option<usize>,
    /// Number of payments that received a response.
    pub payments: u64,
    /// Number of payments that the bank did not report as newly settled.
    pub not_settled: u64,
    /// Time from the first submission until the bank has acknowledged every payment and signed its
    /// outcome, in nanoseconds.
    pub wall_ns: u64,
    /// CPU time of the whole process during the run, in nanoseconds.
    pub cpu_ns: u64,
    /// Number of submissions.
    pub submissions: u64,
    /// Latency from submission to response, in microseconds.
    pub latency_us: Spread,
    /// Peak heap usage of the engine, in bytes.
    pub peak_bytes: u64,
    /// Signature verifications per second just before the run, if measured.
    pub verified_per_s: Option<u64>,
}

impl Row {
    /// Returns the throughput, in payments per second.
    pub fn per_s(&self) -> u64 {
        let per_s = u128::from(self.payments) * 1_000_000_000 / u128::from(self.wall_ns.max(1));
        u64::try_from(per_s).unwrap_or(u64::MAX)
    }

    /// Returns the CPU time per payment, in nanoseconds.
    pub fn cpu_ns_each(&self) -> u64 {
        self.cpu_ns / self.payments.max(1)
    }
}

/// Accumulated response counts and latencies.
#[derive(Debug, Default)]
struct ResponseStats {
    payments: u64,
    not_settled: u64,
    latencies_us: Vec<u64>,
}

impl ResponseStats {
    /// Records the response to a submission sent at `from`.
    fn record(&mut self, outputs: &Outputs, from: Instant) -> Result<()> {
        self.latencies_us.push(u64::try_from(from.elapsed().as_micros()).unwrap_or(u64::MAX));
        let before = self.payments;
        for verdict in &outputs.verdicts {
            self.payments += 1;
            let settled = matches!(
                verdict,
                Verdict::Decided { outcome: Outcome::Settled, duplicate: false, .. }
            );
            self.not_settled += u64::from(!settled);
        }
        ensure!(self.payments > before, "a submission without an answer");
        Ok(())
    }

    fn add(&mut self, other: Self) {
        self.payments += other.payments;
        self.not_settled += other.not_settled;
        self.latencies_us.extend(other.latencies_us);
    }

    fn row(self, batch: usize, clients: Option<usize>, meter: &Meter, engine: &Engine) -> Row {
        Row {
            batch,
            clients,
            payments: self.payments,
            not_settled: self.not_settled,
            wall_ns: u64::try_from(meter.from.elapsed().as_nanos()).unwrap_or(u64::MAX),
            cpu_ns: process_ns().saturating_sub(meter.cpu_ns),
            submissions: self.latencies_us.len() as u64,
            latency_us: Spread::of(self.latencies_us.into_iter()),
            peak_bytes: engine.take_peak_bytes(),
            verified_per_s: None,
        }
    }
}

/// Wall-clock and CPU time at the start of a run.
struct Meter {
    from: Instant,
    cpu_ns: u64,
}

impl Meter {
    fn start(engine: &Engine) -> Self {
        engine.take_peak_bytes();
        Self { cpu_ns: process_ns(), from: Instant::now() }
    }
}

/// Runs closed-loop clients that submit `batch` payments at a time, until the payments or the time
/// run out.
///
/// # Errors
/// Fails if the engine stops, or on interruption.
pub(super) fn closed_loop(
    engine: &Engine,
    items: &Arc<Vec<Vec<u8>>>,
    range: Range<usize>,
    (batch, clients): (usize, usize),
    time: Duration,
) -> Result<Row> {
    let (next, network) = (Arc::new(AtomicUsize::new(range.start)), engine.network);
    let meter = Meter::start(engine);
    let until = meter.from + time;
    let mut tasks = JoinSet::new();
    for _ in 0..clients {
        let (bank, items, next) = (engine.bank.clone(), Arc::clone(items), Arc::clone(&next));
        let end = range.end;
        let client = async move {
            let mut answers = ResponseStats::default();
            while Instant::now() < until {
                check_interrupted()?;
                let first = next.fetch_add(batch, Ordering::Relaxed);
                // Skip a final partial batch, which would distort the results for this batch size.
                let Some(items) = items.get(first..first + batch).filter(|_| first + batch <= end)
                else {
                    break;
                };
                answers.add(submit_batch(&bank, &network, items, Instant::now()).await?);
            }
            anyhow::Ok(answers)
        };
        tasks.spawn_on(client, engine.runtime.handle());
    }
    let answers = engine.runtime.block_on(join_clients(tasks))?;
    engine.runtime.block_on(engine.await_checkpoints())?;
    Ok(answers.row(batch, Some(clients), &meter, engine))
}

/// Submits already verified and decrypted submissions from two clients.
///
/// # Errors
/// Fails if the engine stops, or on interruption.
pub(super) fn prepared(engine: &Engine, submissions: Vec<Submission>) -> Result<Row> {
    let batch = submissions.first().map_or(0, Submission::len);
    let meter = Meter::start(engine);
    let banks = std::slice::from_ref(&engine.bank);
    let answers = engine.runtime.block_on(submit_all(banks, PREPARED_CLIENTS, submissions))?;
    engine.runtime.block_on(engine.await_checkpoints())?;
    Ok(answers.row(batch, Some(PREPARED_CLIENTS), &meter, engine))
}

/// Distributes submissions among several bank threads, each to whichever is free. Returns the
/// number of payments settled.
///
/// # Errors
/// Fails if a bank thread stops, or on interruption.
pub(super) async fn distribute(banks: &[BankHandle], submissions: Vec<Submission>) -> Result<u64> {
    let answers = submit_all(banks, SHARED_CLIENTS, submissions).await?;
    Ok(answers.payments - answers.not_settled)
}

async fn submit_all(
    banks: &[BankHandle],
    clients: usize,
    submissions: Vec<Submission>,
) -> Result<ResponseStats> {
    let rest = Arc::new(Mutex::new(submissions.into_iter()));
    let mut tasks = JoinSet::new();
    for bank in banks.iter().flat_map(|bank| std::iter::repeat_n(bank, clients)) {
        let (bank, rest) = (bank.clone(), Arc::clone(&rest));
        tasks.spawn(async move {
            let mut answers = ResponseStats::default();
            loop {
                check_interrupted()?;
                let next = rest.lock().unwrap_or_else(PoisonError::into_inner).next();
                let Some(submission) = next else { return anyhow::Ok(answers) };
                let from = Instant::now();
                let outputs = bank.submit(submission).await?;
                answers.record(&outputs, from)?;
            }
        });
    }
    join_clients(tasks).await
}

/// Results of an open-loop run, in which submissions do not wait for responses.
#[derive(Clone, Debug)]
pub struct Offered {
    /// Peak throughput measured just before the run, in payments per second.
    pub most_per_s: u64,
    /// Offered load, in payments per second.
    pub per_s: u64,
    /// Whether the engine kept up with the offered load in every repetition of the measurement.
    pub kept_up: bool,
    /// Measured throughput and latency.
    pub row: Row,
    /// The p99 latency of each repetition of the measurement, in microseconds, in ascending order.
    pub rounds_p99_us: Vec<u64>,
}

impl Offered {
    /// Returns the repetition with the median p99 latency, so that one unrelated disk stall does
    /// not decide the result.
    pub(super) fn median(mut rounds: Vec<Self>) -> Option<Self> {
        rounds.sort_by_key(|round| round.row.latency_us.p99);
        let rounds_p99_us = rounds.iter().map(|round| round.row.latency_us.p99).collect();
        let (middle, kept_up) = (rounds.len() / 2, rounds.iter().all(|round| round.kept_up));
        let round = rounds.into_iter().nth(middle)?;
        Some(Self { rounds_p99_us, kept_up, ..round })
    }
}

/// Submits batches at random (Poisson) times, at an average of half of `most_per_s` payments per
/// second. Latency is measured from each submission's scheduled time.
///
/// # Errors
/// Fails if the engine stops, or on interruption.
pub(super) fn open_loop(
    engine: &Engine,
    items: &[Vec<u8>],
    (batch, most_per_s): (usize, u64),
    seed: u64,
    time: Duration,
) -> Result<Offered> {
    let per_s = most_per_s / 2;
    let mean_ns = batch as u64 * 1_000_000_000 / per_s.max(1);
    let mut rng = SeededRng::new(seed);
    let meter = Meter::start(engine);
    let (mut due, mut kept_up) = (Duration::ZERO, true);
    let answers = engine.runtime.block_on(async {
        let mut tasks: JoinSet<Result<ResponseStats>> = JoinSet::new();
        let mut answers = ResponseStats::default();
        for items in items.chunks_exact(batch) {
            due += Duration::from_nanos(gap_ns(mean_ns, rng.next_u64()));
            if due >= time || !kept_up {
                break;
            }
            check_interrupted()?;
            let at = meter.from + due;
            tokio::time::sleep_until(at.into()).await;
            let (bank, network, items) = (engine.bank.clone(), engine.network, items.to_vec());
            tasks.spawn(async move { submit_batch(&bank, &network, &items, at).await });
            while let Some(done) = tasks.try_join_next() {
                answers.add(done.context("a client broke down")??);
            }
            kept_up = tasks.len() < IN_FLIGHT_MAX;
        }
        answers.add(join_clients(tasks).await?);
        engine.await_checkpoints().await?;
        anyhow::Ok(answers)
    })?;
    let row = answers.row(batch, None, &meter, engine);
    Ok(Offered { most_per_s, per_s, kept_up, rounds_p99_us: vec![row.latency_us.p99], row })
}

/// Converts 64 random bits to an exponentially distributed delay with the given mean.
fn gap_ns(mean_ns: u64, random: u64) -> u64 {
    // −ln(u) for u = random / 2^64.
    let log = (64 << LOG2_BITS) - u128::from(log2(random.max(1)));
    let gap = (u128::from(mean_ns) * log * LN_2) >> (2 * LOG2_BITS);
    u64::try_from(gap).unwrap_or(u64::MAX)
}

/// Decodes and submits payments as the gateway's HTTP handler does.
async fn submit_batch(
    bank: &BankHandle,
    network: &NetworkId,
    items: &[Vec<u8>],
    from: Instant,
) -> Result<ResponseStats> {
    let mut answers = ResponseStats::default();
    answers.record(&bank.submit(Submission::decode(network, items)).await?, from)?;
    Ok(answers)
}

async fn join_clients(mut tasks: JoinSet<Result<ResponseStats>>) -> Result<ResponseStats> {
    let mut answers = ResponseStats::default();
    while let Some(done) = tasks.join_next().await {
        answers.add(done.context("a client broke down")??);
    }
    Ok(answers)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn load_test_summary_reports_overload_if_any_run_fell_behind() {
        let round = |p99, kept_up| {
            let latency_us = Spread { p99, ..Spread::default() };
            let row = Row {
                batch: 1,
                clients: None,
                payments: 1,
                not_settled: 0,
                wall_ns: 1,
                cpu_ns: 1,
                submissions: 1,
                latency_us,
                peak_bytes: 0,
                verified_per_s: None,
            };
            Offered { most_per_s: 2, per_s: 1, kept_up, row, rounds_p99_us: vec![p99] }
        };
        let middle = |rounds| Offered::median(rounds).map(|it| (it.rounds_p99_us, it.kept_up));
        let held = vec![round(90, true), round(20, true), round(30, true)];
        assert_eq!(middle(held.clone()), Some((vec![20, 30, 90], true)));
        assert_eq!(Offered::median(held).unwrap().row.latency_us.p99, 30);
        let behind = vec![round(90, false), round(20, true), round(30, true)];
        assert_eq!(middle(behind), Some((vec![20, 30, 90], false)));
        assert_eq!(middle(Vec::new()), None);
    }

    #[test]
    fn random_arrival_intervals_have_requested_mean() {
        let mut rng = SeededRng::new(1);
        let sum: u64 = (0..100_000).map(|_| gap_ns(1_000_000, rng.next_u64())).sum();
        assert!((990_000..1_010_000).contains(&(sum / 100_000)), "{sum}");
        assert_eq!(gap_ns(1_000, u64::MAX), 0);
    }
}
