//! Simulates how fast a payment and a double-spend proof propagate to every phone, the radio
//! traffic that this takes, and the worst-case loss to a double spender. Runs the real node engine
//! and bank in the simulator.

mod figures;
mod report;

pub use figures::{Reach, Row};

use super::OutputArgs;
use crate::town::process::check_interrupted;
use crate::town::progress::Progress;
use crate::town::report::Report;
use anyhow::{Context, Result};
use clap::{Args, ValueEnum};
use hundi_sim::graph::Shape;
use hundi_sim::partitions::{self, Loss, Pattern};
use hundi_sim::spread::{self, Links, Setting, Spread};
use report::Results;
use std::time::Instant;

/// Numbers of isolated network partitions to simulate.
const PARTITIONS: [u32; 5] = [1, 2, 3, 5, 8];
/// Numbers of partitions with `--quick`.
const PARTITIONS_QUICK: [u32; 2] = [1, 2];
/// Number of phones with `--quick`.
const NODES_QUICK: u32 = 30;

/// A propagation benchmark case.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Case {
    /// 200 phones gossiping over Wi-Fi, with 20 % message loss.
    Wifi,
    /// 1,000 phones on persistent Bluetooth links.
    Ble,
    /// 200 phones that connect for only seconds at a time.
    Meetings,
    /// Losses to a double spender who pays in several disconnected parts of the network.
    Loss,
}

/// Options for the propagation benchmark.
#[derive(Clone, Debug, Args)]
pub struct SpreadArgs {
    /// Number of random seeds per configuration. Those with 1,000 phones use a fifth as many.
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..=1_000))]
    pub seeds: u64,
    /// Run a small smoke test that takes seconds.
    #[arg(long)]
    pub quick: bool,
    /// Run only these cases.
    #[arg(long, value_name = "CASES", value_delimiter = ',', value_enum)]
    pub only: Vec<Case>,
    /// Output format and files.
    #[command(flatten)]
    pub output: OutputArgs,
}

/// Runs the selected propagation benchmark cases.
///
/// # Errors
/// Fails if a case cannot run or is interrupted. Missed targets are listed in the report instead.
pub fn run(args: &SpreadArgs) -> Result<Report> {
    let progress = Progress::new(Instant::now());
    let mut facts = Results::default();
    for (case, setting) in settings(args.quick) {
        if args.only.is_empty() || args.only.contains(&case) {
            let seeds = if setting.nodes >= 1_000 { args.seeds.div_ceil(5) } else { args.seeds };
            let row = measure(&setting, seeds, &progress)?;
            progress.say(&row.line());
            facts.add_row(row);
        }
    }
    if args.only.is_empty() || args.only.contains(&Case::Loss) {
        let places: &[u32] = if args.quick { &PARTITIONS_QUICK } else { &PARTITIONS };
        for pattern in [Pattern::Whole, Pattern::Divided] {
            for places in places {
                let loss = worst_loss(*places, pattern, args.seeds)?;
                progress.say(&format!("{places} places: {loss:?}"));
                facts.add_loss(loss);
            }
        }
    }
    Ok(facts.report(progress.elapsed_ms()))
}

fn settings(quick: bool) -> Vec<(Case, Setting)> {
    let setting = |nodes, links, shape, payments| Setting {
        nodes: if quick { NODES_QUICK } else { nodes },
        links,
        shape,
        loss_percent: 20,
        payments: if quick { 1 } else { payments },
    };
    vec![
        (Case::Wifi, setting(200, Links::Wifi, Shape::Random, 10)),
        (Case::Wifi, setting(200, Links::Wifi, Shape::Sparse, 10)),
        (Case::Wifi, setting(200, Links::Wifi, Shape::Grid, 10)),
        (Case::Ble, setting(1_000, Links::Ble, Shape::Random, 3)),
        (Case::Ble, setting(1_000, Links::Ble, Shape::Grid, 3)),
        (Case::Meetings, setting(200, Links::Meetings, Shape::Random, 3)),
    ]
}

fn measure(setting: &Setting, seeds: u64, progress: &Progress) -> Result<Row> {
    let mut spreads: Vec<Spread> = Vec::new();
    for seed in 1..=seeds {
        check_interrupted()?;
        progress.say(&format!("{} phones, {:?}, seed {seed}", setting.nodes, setting.links));
        spreads.push(spread::run(seed, setting)?);
    }
    Ok(Row::new(*setting, &spreads))
}

/// Returns the worst result over all seeds: one that exceeds the loss bounds if any does, otherwise
/// the largest loss.
fn worst_loss(places: u32, pattern: Pattern, seeds: u64) -> Result<Loss> {
    let mut worst: Option<Loss> = None;
    for seed in 1..=seeds {
        check_interrupted()?;
        let loss = partitions::run(seed, places, pattern)?;
        let lost = |loss: &Loss| (loss.is_within_bounds(), loss.payees_lost + loss.bank_lost);
        let is_worse = worst.as_ref().is_none_or(|worst| {
            let ((held, lost), (worst_held, worst_lost)) = (lost(&loss), lost(worst));
            !held && worst_held || held == worst_held && lost > worst_lost
        });
        if is_worse {
            worst = Some(loss);
        }
    }
    worst.context("a seed at least")
}
