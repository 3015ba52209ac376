//! Measures what sharding costs (`bench shards`): the gateways' CPU time per payment with one, two
//! and four shards, when a tenth of the payments cross between shards.
//!
//! Every shard gets the same load, as when a bank adds shards because it grows. A `cluster` of real
//! gateways serves `offline` and then `online` payments.

mod cluster;
mod offline;
mod online;

use super::customer_api::hundredths;
use crate::town::process::check_interrupted;
use crate::town::progress::Progress;
use crate::town::report::{Report, Table};
use anyhow::{Result, ensure};
use clap::{Args, value_parser};
use cluster::Cluster;
use hundi_transports::conformance::PATIENCE;
use serde_json::json;
use std::time::{Duration, Instant};

const SHARDS: [usize; 3] = [1, 2, 4];
const CROSSING_ONE_IN: usize = 10;
/// The target for offline payments, in percent of one shard's CPU time per payment.
const RATIO_PERCENT_MAX: u64 = 130;
/// The time between two payments of one customer. It keeps them within their rate limits.
const CUSTOMER_PAUSE_S: usize = 3;
/// How long every measurement continues after its last payment: the clearing job's interval, and a
/// second.
const TAIL: Duration = Duration::from_secs(6);

/// Options of the sharding benchmark.
#[derive(Debug, Args)]
pub struct ShardsArgs {
    /// Print exactly one JSON object on standard output instead of the table.
    #[arg(long)]
    pub json: bool,
    /// Payments per shard in each measurement.
    #[arg(long, value_name = "N", default_value_t = 120, value_parser = value_parser!(u16).range(10..))]
    payments: u16,
    /// Payments per second and shard, if the load generator can keep up.
    #[arg(long, value_name = "N", default_value_t = 5, value_parser = value_parser!(u16).range(1..=1_000))]
    rate: u16,
    /// Number of times to repeat each measurement. The median counts.
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = value_parser!(u8).range(1..))]
    runs: u8,
}

/// A shard's index, and a customer's index in it.
type Party = (usize, usize);

/// Customers who pay in one way.
trait Customers {
    fn account(&self, party: Party) -> &str;
    /// Pays one minor unit.
    fn pay(&mut self, payer: Party, payee: Party) -> Result<()>;
    /// Handles what the gateways have sent.
    fn serve(&mut self) -> Result<()> {
        Ok(())
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Sample {
    cpu_us_per_payment: u64,
    /// The CPU time of one gateway just before the payments.
    idle_ms_per_s: u64,
    /// The rate that the load generator reached, per shard.
    payments_per_100_s: u64,
}

/// Runs the benchmark.
///
/// # Errors
/// Fails if a payment is refused or not credited. A missed target is listed in the report instead.
pub fn run(args: &ShardsArgs) -> Result<Report> {
    let (progress, customers) = (Progress::new(Instant::now()), args.payers() * 2);
    hundi_node::serve::open_files();
    let mut samples: [[Vec<Sample>; SHARDS.len()]; 2] = Default::default();
    for run in 1..=args.runs {
        progress.say(&format!("run {run}: offline payments"));
        let clusters = SHARDS.into_iter().map(Cluster::start).collect::<Result<Vec<_>>>()?;
        let offline = measure(args, &clusters, |it| offline::enrol(it, customers))?;
        progress.say(&format!("run {run}: online payments"));
        let online = measure(args, &clusters, |it| online::log_in(it, customers))?;
        for (runs, sample) in samples.iter_mut().flatten().zip([offline, online].concat()) {
            runs.push(sample);
        }
    }
    let (mut report, mut rows) = (Report::default(), Vec::new());
    for (kind, mut sizes) in ["offline", "online"].into_iter().zip(samples) {
        sizes.iter_mut().for_each(|runs| runs.sort_unstable());
        let median = |runs: &[Sample]| runs[runs.len() / 2];
        for (shards, runs) in SHARDS.into_iter().zip(&sizes) {
            let Sample { cpu_us_per_payment: cpu_us, idle_ms_per_s, payments_per_100_s } =
                median(runs);
            let percent = (cpu_us * 100).div_ceil(median(&sizes[0]).cpu_us_per_payment.max(1));
            if kind == "offline" && shards > 1 {
                let name = format!("CPU per offline payment on {shards} shards, in percent of one");
                report.expectations.at_most(name, percent, RATIO_PERCENT_MAX);
            }
            rows.push(json!({
                "payments": kind, "shards": shards, "cpu_us_per_payment": cpu_us,
                "ratio": hundredths(percent), "per_s_and_shard": hundredths(payments_per_100_s),
                "idle_ms_per_s": idle_ms_per_s,
                "runs": Vec::from_iter(runs.iter().map(|it| it.cpu_us_per_payment)),
            }));
        }
    }
    report.facts = json!({
        "build": if cfg!(debug_assertions) { "debug" } else { "release" },
        "payments_per_shard": args.payments,
        "target_ratio": hundredths(RATIO_PERCENT_MAX),
        "rows": rows,
    });
    let columns = [
        "payments",
        "shards",
        "per_s_and_shard as per s",
        "idle_ms_per_s as idle ms/s",
        "cpu_us_per_payment as CPU us each",
        "ratio",
        "runs",
    ];
    report.tables.push(Table::of_list("", &report.facts["rows"], &columns));
    report.elapsed_ms = progress.elapsed_ms();
    Ok(report)
}

impl ShardsArgs {
    /// Returns the number of payers in a shard. As many other customers are their payees.
    fn payers(&self) -> usize {
        usize::from(self.rate) * CUSTOMER_PAUSE_S
    }
}

/// Returns the payer and payee of a payment. Crossing payments go to the other shards in turn.
fn parties(number: usize, shards: usize, payers: usize) -> [Party; 2] {
    let (shard, turn) = (number % shards, number / shards);
    let is_crossing = shards > 1 && turn.is_multiple_of(CROSSING_ONE_IN);
    let distance = if is_crossing { 1 + turn / CROSSING_ONE_IN % (shards - 1) } else { 0 };
    let payee = payers + (turn + turn / payers) % payers;
    [(shard, turn % payers), ((shard + distance) % shards, payee)]
}

/// Loads all clusters at once, so that they get the same rate even if the load generator falls
/// behind, and so that changes in the machine's speed affect them equally.
fn measure<C: Customers>(
    args: &ShardsArgs,
    clusters: &[Cluster],
    enrol: impl Fn(&Cluster) -> Result<C>,
) -> Result<Vec<Sample>> {
    let (payers, payments) = (args.payers(), u64::from(args.payments));
    // The largest comes first, because wallets are not served while later clusters enrol theirs.
    let mut customers = clusters.iter().rev().map(enrol).collect::<Result<Vec<_>>>()?;
    customers.reverse();
    let cpu_times = || clusters.iter().map(Cluster::cpu_time).collect::<Result<Vec<_>>>();
    // The payees of every shard receive as many payments as its payers make.
    let mut expected = balances(clusters, &customers, payers)?;
    expected.iter_mut().for_each(|sum| *sum += payments);
    serve_until(&mut customers, Instant::now() + Duration::from_secs(2))?;
    let (at_rest, resting) = (cpu_times()?, Instant::now());
    serve_until(&mut customers, resting + TAIL)?;

    let (before, begun) = (cpu_times()?, Instant::now());
    for turn in 0..args.payments {
        for (cluster, customers) in clusters.iter().zip(&mut customers) {
            let shards = cluster.shards.len();
            for shard in 0..shards {
                let [payer, payee] = parties(usize::from(turn) * shards + shard, shards, payers);
                customers.pay(payer, payee)?;
            }
        }
        let due = Duration::from_secs(u64::from(turn) + 1) / u32::from(args.rate);
        serve_until(&mut customers, begun + due)?;
    }
    let paying = begun.elapsed();
    let after = loop {
        serve_until(&mut customers, Instant::now() + TAIL)?;
        let (after, seen) = (cpu_times()?, balances(clusters, &customers, payers)?);
        if seen == expected {
            break after;
        }
        ensure!(begun.elapsed() < paying + PATIENCE, "the payees have {seen:?}, not {expected:?}");
    };
    let micros = |time: Duration| u64::try_from(time.as_micros()).unwrap_or(u64::MAX);
    Ok(Vec::from_iter(clusters.iter().enumerate().map(|(at, cluster)| {
        let per_shard = |time| micros(time) / cluster.shards.len() as u64;
        Sample {
            cpu_us_per_payment: per_shard(after[at] - before[at]) / payments,
            idle_ms_per_s: per_shard(before[at] - at_rest[at]) * 1_000 / micros(begun - resting),
            payments_per_100_s: payments * 100_000_000 / micros(paying),
        }
    })))
}

/// Returns the sum of the payees' balances in each shard of each cluster.
fn balances(clusters: &[Cluster], customers: &[impl Customers], payers: usize) -> Result<Vec<u64>> {
    let mut sums = Vec::new();
    for (cluster, customers) in clusters.iter().zip(customers) {
        for shard in 0..cluster.shards.len() {
            let accounts = (payers..2 * payers).map(|it| customers.account((shard, it)));
            sums.push(accounts.map(|it| cluster.balance(shard, it)).sum::<Result<u64>>()?);
        }
    }
    Ok(sums)
}

fn serve_until(customers: &mut [impl Customers], deadline: Instant) -> Result<()> {
    loop {
        check_interrupted()?;
        customers.iter_mut().try_for_each(Customers::serve)?;
        let Some(left) = deadline.checked_duration_since(Instant::now()) else { return Ok(()) };
        std::thread::sleep(left.min(Duration::from_millis(50)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tenth_of_payments_cross_evenly() {
        let mut counts = [[0; 4]; 4];
        for [(from, _), (to, _)] in (0..1_200).map(|number| parties(number, 4, 25)) {
            counts[from][(to + 4 - from) % 4] += 1;
        }
        assert_eq!(counts, [[270, 10, 10, 10]; 4]);
    }
}
