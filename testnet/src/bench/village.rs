//! Measures the CPU time and memory needed to simulate an hour of village life at increasing phone
//! counts, with faults, adversaries and all of the simulator's checks enabled.

mod report;

pub use report::Row;

use super::OutputArgs;
use super::measure::verifications_per_s;
use crate::heap::PeakAlloc;

use crate::town::process::check_interrupted;
use crate::town::progress::Progress;
use crate::town::report::Report;
use anyhow::Result;
use clap::Args;
use hundi_sim::adversary::Kind as Adversary;
use hundi_sim::fault::Kind as Fault;
use hundi_sim::scenario::{Fixed, Scenario};
use report::Results;
use serde_json::{Map, json};
use std::time::Instant;

/// Number of phones per village.
const PHONES_PER_VILLAGE: u32 = 200;
/// Approximate number of authors whose payments each phone relays in a large mesh.
const SCOPE_AUTHORS: u32 = 128;
/// Number of phones from which each phone relays the payments of only a subset of authors, as in
/// the simulator's default scenarios. Smaller networks replicate everything.
const SCOPED_FROM: u32 = 1_000;
/// Number of phones above which the simulator's final fault-free phase is skipped. That phase
/// connects all phones into one network, so its cost is not representative of villages.
const RECOVERY_NODES_MAX: u32 = 200;

/// Options for the simulator cost benchmark.
#[derive(Clone, Debug, Args)]
pub struct VillageArgs {
    /// Random seed for people, movement and faults.
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub seed: u64,
    /// Number of phones in each run.
    #[arg(long, value_name = "N,…", value_delimiter = ',', default_values_t = [200, 1_000, 10_000], value_parser = clap::value_parser!(u32).range(12..=100_000))]
    pub nodes: Vec<u32>,
    /// Virtual minutes per run (default: 60, fewer above 1,000 phones).
    #[arg(long, value_name = "M", value_parser = clap::value_parser!(u32).range(1..=1_440))]
    pub minutes: Option<u32>,
    /// Output format and files.
    #[command(flatten)]
    pub output: OutputArgs,
}

/// Runs the simulator at each requested phone count.
///
/// # Errors
/// Fails if a run cannot complete or is interrupted. Missed targets are listed in the report
/// instead.
pub fn run(args: &VillageArgs) -> Result<Report> {
    let progress = Progress::new(Instant::now());
    let mut facts = Results::default();
    for nodes in &args.nodes {
        check_interrupted()?;
        let minutes = args.minutes.unwrap_or(default_minutes(*nodes));
        progress.say(&format!("{nodes} phones for {minutes} minutes"));
        let row = measure(args.seed, *nodes, minutes)?;
        progress.say(&row.line());
        facts.add(row);
    }
    Ok(facts.report(progress.elapsed_ms()))
}

/// Returns the default simulated duration in minutes: an hour, or less where that would take too
/// long to run.
fn default_minutes(nodes: u32) -> u32 {
    if nodes <= 1_000 { 60 } else { 6 }
}

fn measure(seed: u64, nodes: u32, minutes: u32) -> Result<Row> {
    let scenario = scenario(seed, nodes, minutes)?;
    PeakAlloc.reset_peak_usage();
    let before = verifications_per_s();
    let (run, cost) = hundi_sim::run_measured(seed, &scenario)?;
    let peak_bytes = PeakAlloc.peak_usage() as u64;
    let speed = u64::midpoint(before, verifications_per_s());
    Ok(Row::new(&run, &cost, peak_bytes, speed))
}

/// Builds a scenario of 200-phone villages, with faults and adversaries in proportion to its size.
fn scenario(seed: u64, nodes: u32, minutes: u32) -> Result<Scenario> {
    let villages = nodes.div_ceil(PHONES_PER_VILLAGE);
    let faults = [
        (Fault::Crash, 4),
        (Fault::CrashUnsynced, 4),
        (Fault::FullDisk, 2),
        (Fault::SlowDisk, 2),
        (Fault::ReadErrors, 2),
        (Fault::ClockJump, 2),
        (Fault::ClockDrift, 2),
        (Fault::LinksCut, 8),
        (Fault::GatewayCrash, 1),
        (Fault::NewPhone, 1),
    ];
    let mut counts = Map::new();
    for (fault, each) in faults {
        let name = json!(fault).as_str().unwrap_or_default().to_owned();
        counts.insert(name, json!(each * villages));
    }
    let adversaries = Adversary::of_the_mix().collect::<Vec<_>>();
    let adversaries = adversaries.iter().cycle().take((nodes / 25) as usize);
    let scope_bits = if nodes < SCOPED_FROM { 0 } else { nodes.div_ceil(SCOPE_AUTHORS).ilog2() };
    let parts = json!({
        "nodes": nodes, "gateways": (1 + villages / 10).max(2), "banks": 1, "minutes": minutes,
        "payments_per_hour": 7, "expiry_minutes": 1_440, "claim_minutes": 10_080,
        "scope_bits": scope_bits, "heals": nodes <= RECOVERY_NODES_MAX,
        "radio": {
            "villages": villages, "village_m": 150, "range_m": 40, "loss_percent": 10,
            "wifi_percent": 0, "scan_s": 160, "contact_s": 12, "links_max": 5,
        },
        "faults": counts, "adversaries": adversaries.collect::<Vec<_>>(),
    });
    Scenario::of(seed, &Fixed { parts: Some(parts), ..Fixed::default() })
}
