//! Times what users call (`bench routes`), on a bank and a shop of usual size and on ten times that.
//! The list comes from the programs' OpenAPI documents and `--help`, so whatever is not timed is named.

mod catalogue;
mod step;
mod world;

use super::customer_api::{hundredths, thousandths};
use crate::town::expect::Expectations;
use crate::town::process::check_interrupted;
use crate::town::progress::Progress;
use crate::town::report::{Report, Table};
use anyhow::{Context, Result};
use catalogue::Catalogue;
use clap::{Args, value_parser};
use serde_json::{Value, json};
use std::cmp::Reverse;
use std::path::PathBuf;
use std::time::Instant;
use step::{Step, When};
use world::World;

const STEPS: &str = include_str!("routes/steps.txt");
const FACTOR: u32 = 10;
/// The most that a call may take at the large bank, in percent of its time at the usual one.
const GROWTH_PERCENT_MAX: u64 = 400;
/// The growth limit of a call whose cost is linear in the size, in percent.
const LINEAR_PERCENT_MAX: u64 = 2_000;
/// Shorter times are mostly noise, and count as this.
const NOISE_US: u64 = 5_000;
const SLOWEST_SHOWN: usize = 25;

/// Options of the route benchmark.
#[derive(Debug, Args)]
pub struct RoutesArgs {
    /// Customers of the usual bank. It has two payments for each, a fifth of them to one shop.
    #[arg(long, value_name = "N", default_value_t = 2_000, value_parser = value_parser!(u32).range(10..=100_000))]
    customers: u32,
    /// How often each call is timed. The median counts.
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = value_parser!(u8).range(1..=20))]
    rounds: u8,
    /// Time the steps in this file, which has the form of testnet/src/bench/routes/steps.txt.
    #[arg(long, value_name = "FILE")]
    steps: Option<PathBuf>,
    /// Print exactly one JSON object on standard output instead of the table.
    #[arg(long)]
    pub json: bool,
}

/// Runs the benchmark.
///
/// # Errors
/// Fails if a program or a step fails, or on interruption.
pub fn run(args: &RoutesArgs) -> Result<Report> {
    let progress = Progress::new(Instant::now());
    let text = args.steps.as_ref().map_or(Ok(STEPS.to_owned()), std::fs::read_to_string);
    let mut steps = Step::parse_all(&text.context("cannot read --steps")?)?;
    let mut worlds = [
        World::start(args.customers, &progress)?,
        World::start(args.customers * FACTOR, &progress)?,
    ];
    let catalogue = Catalogue::read(&worlds[0])?;
    let mut expectations = Expectations::default();

    progress.say("trying each call");
    steps.retain(|step| {
        let failure = worlds.iter_mut().find_map(|world| step.run(world).err());
        if let Some(error) = &failure {
            expectations.note(&step.to_string(), "succeeds".into(), format!("{error:#}"), false);
        }
        failure.is_none() && step.when != When::Once
    });
    let mut reads = catalogue.reads_without(&steps);
    // These need an object or a provider that the bank lacks.
    reads.retain(|step| worlds.iter_mut().all(|world| step.run(world).is_ok()));
    steps.extend(reads);

    let mut times = vec![[Vec::new(), Vec::new()]; steps.len()];
    for round in 1..=args.rounds {
        progress.say(&format!("round {round} of {} calls", steps.len()));
        for (step, times) in steps.iter().zip(&mut times) {
            check_interrupted()?;
            for (world, times) in worlds.iter_mut().zip(times) {
                times.push(step.run(world).with_context(|| step.to_string())?);
            }
        }
    }
    let median = |mut all: Vec<u64>| *all.select_nth_unstable(usize::from(args.rounds) / 2).1;
    let mut timed = Vec::from_iter(steps.iter().zip(times.into_iter().map(|it| it.map(median))));
    timed.sort_by_key(|(_, [_, large])| Reverse(*large));
    let mut rows = Vec::new();
    for (step, [usual, large]) in timed {
        let most = if step.when == When::Linear { LINEAR_PERCENT_MAX } else { GROWTH_PERCENT_MAX };
        expectations.at_most(format!("{step}, percent"), large * 100 / usual.max(NOISE_US), most);
        rows.push(json!({
            "call": step.to_string(), "usual_ms": thousandths(usual), "large_ms": thousandths(large),
            "ratio": hundredths(large * 100 / usual.max(1)),
        }));
    }
    let (untimed, slowest) = (catalogue.without(&steps), Value::from(rows.get(..SLOWEST_SHOWN)));
    let tables =
        vec![Table::of_list("Slowest", &slowest, &["call", "usual_ms", "large_ms", "ratio"])];
    let facts = json!({
        "routes_and_commands": catalogue.len(), "timed": catalogue.len() - untimed.len(),
        "calls": rows, "untimed": untimed,
    });
    Ok(Report {
        facts,
        tables,
        expectations,
        elapsed_ms: progress.elapsed_ms(),
        ..Report::default()
    })
}
