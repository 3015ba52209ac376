//! Measures payees' losses and settlement times on the current release, whose gateways send each
//! phone only the records that concern it.

use crate::town::expect::Expectations;
use crate::town::process::check_interrupted;
use crate::town::progress::Progress;
use crate::town::report::{Report, Table};
use anyhow::Result;
use clap::{Args, value_parser};
use hundi_sim::adversary::Kind as Adversary;
use hundi_sim::late_equivocation;
use hundi_sim::outcomes::{self, PayeeOutcomes};
use hundi_sim::scenario::{Fixed, Scenario};
use serde_json::{Value, json};
use std::time::Instant;

/// Sync intervals of the shops in the double-spend attack, in minutes.
const SYNC_MINUTES: [u32; 2] = [30, 240];

/// Options for the benchmark of payees' losses.
#[derive(Clone, Copy, Debug, Args)]
pub struct ReleasesArgs {
    /// Number of simulator runs for each scenario.
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = value_parser!(u64).range(1..=10_000))]
    pub seeds: u64,
    /// Print exactly one JSON object on standard output instead of the table.
    #[arg(long)]
    pub json: bool,
}

/// Runs the benchmark of payees' losses.
///
/// # Errors
/// Fails if a run violates an invariant, or on interruption.
pub fn run(args: &ReleasesArgs) -> Result<Report> {
    let progress = Progress::new(Instant::now());
    let (mut facts, mut expectations) = (json!({ "seeds": args.seeds }), Expectations::default());
    progress.say(&format!("{} runs", args.seeds));
    let mut outcomes = PayeeOutcomes::default();
    for seed in 1..=args.seeds {
        check_interrupted()?;
        outcomes::run(seed, &scenario(seed)?, &mut outcomes)?;
    }
    let missing = outcomes.payments - outcomes.seconds_to_bank.len() as u64;
    expectations.at_most("current_never_at_bank", missing, 0);
    facts["current"] = summarise(outcomes);
    for minutes in SYNC_MINUTES {
        facts["current"][format!("equivocations_syncing_every_{minutes}_min")] =
            late_equivocations(args.seeds, minutes)?;
    }
    let (tables, elapsed_ms) = (Table::of_nested(&facts), progress.elapsed_ms());
    Ok(Report { facts, tables, expectations, elapsed_ms, ..Report::default() })
}

/// Builds a two-hour scenario with 24 phones: eight on mobile data, four that seldom reach a
/// gateway, and four double spenders.
fn scenario(seed: u64) -> Result<Scenario> {
    let cheats = [
        Adversary::DoubleSpender,
        Adversary::ClonedPhone,
        Adversary::RestoredBackup,
        Adversary::Forker,
    ];
    let parts = json!({
        "nodes": 24, "gateways": 1, "banks": 1, "minutes": 120, "faults": {},
        "expiry_minutes": 1_440, "claim_minutes": 10_080, "adversaries": cheats,
        "ways": { "online": 8, "alone": 4 },
    });
    Scenario::of(seed, &Fixed { nodes: Some(24), parts: Some(parts), ..Fixed::default() })
}

fn late_equivocations(seeds: u64, sync_minutes: u32) -> Result<Value> {
    let (mut accepted, mut lost) = (0, 0);
    for seed in 1..=seeds {
        check_interrupted()?;
        let losses = late_equivocation::run(seed, sync_minutes)?;
        (accepted, lost) = (accepted + losses.accepted, lost + losses.lost);
    }
    let tried = seeds * u64::from(late_equivocation::SHOPS);
    Ok(json!({ "tried": tried, "accepted": accepted, "lost": lost }))
}

pub(super) fn summarise(mut outcomes: PayeeOutcomes) -> Value {
    outcomes.seconds_to_bank.sort_unstable();
    let seconds = &outcomes.seconds_to_bank;
    let percentile = |percent: usize| seconds.get(seconds.len() * percent / 100).copied();
    json!({
        "payments": outcomes.payments,
        "value_minor": outcomes.minor,
        "lost": outcomes.lost,
        "lost_minor": outcomes.lost_minor,
        "settlement_s_median": percentile(50),
        "settlement_s_p90": percentile(90),
        "settlement_s_p99": percentile(99),
    })
}
