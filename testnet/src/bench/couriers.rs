//! Simulates how many couriers (phones that carry data to the bank) an offline village with a hub
//! (box) needs. Runs the real wallet, hub and bank code in the simulator.

use super::OutputArgs;
use super::drawing::{self, Panel, Scale};
use crate::town::expect::Expectations;
use crate::town::process::check_interrupted;
use crate::town::progress::Progress;
use crate::town::report::{Report, Table};
use anyhow::Result;
use clap::Args;
use hundi_sim::couriers::{self, Days, Setting};
use hundi_sim::ways::Village;
use serde::Serialize;
use serde_json::json;
use std::time::Instant;

const PEOPLE: u32 = 12;
const DAYS: u64 = 7;
const COURIERS: [u32; 4] = [1, 2, 3, 4];
/// The offline allowances to compare (unsettled payments per phone, and days of validity): the
/// ordinary one and a village's default. Each has a plot label and a colour.
const VILLAGES: [(Village, &str, &str); 2] = [
    (Village { payments: 10, days: 3 }, "10 in 3 days", "#a12a1c"),
    (Village { payments: 60, days: 10 }, "60 in 10 days", "#0b6e4f"),
];
const COLUMNS: [&str; 9] = [
    "couriers",
    "village/payments as open",
    "village/days as days",
    "wanted as purchases",
    "unpaid_per_1000 as cannot pay, of 1,000",
    "settled_min/0 as settled, min",
    "settled_min/1 as 95 %",
    "known_min/0 as payee knows, min",
    "known_min/1 as 95 %",
];

/// Options for the courier benchmark.
#[derive(Clone, Debug, Args)]
pub struct CouriersArgs {
    /// Number of simulated weeks per row, each with its own seed.
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..=1_000))]
    pub seeds: u64,
    /// Output format and files.
    #[command(flatten)]
    pub output: OutputArgs,
}

#[derive(Debug, Serialize)]
struct Row {
    couriers: u32,
    village: Village,
    wanted: u64,
    unpaid_per_1000: u64,
    /// Median and 95th percentile of the time to settlement, in minutes.
    settled_min: [u64; 2],
    known_min: [u64; 2],
    never_settled: u64,
}

/// Simulates an offline village for every combination of offline allowance and number of couriers
/// (phones that carry data to the bank).
///
/// # Errors
/// Fails if an invariant is violated, or on interruption.
pub fn run(args: &CouriersArgs) -> Result<Report> {
    let progress = Progress::new(Instant::now());
    let (mut rows, mut expectations) = (Vec::new(), Expectations::default());
    for (village, name, _) in VILLAGES {
        for couriers in COURIERS {
            progress.say(&format!("{couriers} couriers, {name}"));
            let row =
                measure(&Setting { people: PEOPLE, couriers, village, days: DAYS }, args.seeds)?;
            expectations.at_most(
                format!("{couriers} couriers, {name}: never settled"),
                row.never_settled,
                0,
            );
            rows.push(row);
        }
    }
    let facts = json!({ "villages": rows });
    let tables = vec![Table::of_list("", &facts["villages"], &COLUMNS)];
    Ok(Report { plot: plot(&rows), facts, tables, expectations, elapsed_ms: progress.elapsed_ms() })
}

fn measure(setting: &Setting, seeds: u64) -> Result<Row> {
    let mut all = Days::default();
    for seed in 1..=seeds {
        check_interrupted()?;
        let Days { wanted, settled_min, known_min } = couriers::run(seed, setting)?;
        all.wanted += wanted;
        all.settled_min.extend(settled_min);
        all.known_min.extend(known_min);
    }
    let ranks = |minutes: &mut Vec<u64>| {
        minutes.sort_unstable();
        [50, 95].map(|percent| minutes.get(minutes.len() * percent / 100).copied().unwrap_or(0))
    };
    let unpaid = all.wanted.saturating_sub(all.settled_min.len() as u64);
    Ok(Row {
        couriers: setting.couriers,
        village: setting.village,
        wanted: all.wanted,
        unpaid_per_1000: (unpaid * 1_000).div_ceil(all.wanted.max(1)),
        never_settled: all.settled_min.iter().filter(|it| **it == u64::MAX).count() as u64,
        settled_min: ranks(&mut all.settled_min),
        known_min: ranks(&mut all.known_min),
    })
}

fn plot(rows: &[Row]) -> String {
    let panel = |title: &str, value: fn(&Row) -> u64| {
        let line = |(village, _, colour): (Village, &str, &'static str)| {
            let own = rows.iter().filter(|row| row.village == village);
            (colour, own.map(|row| (u64::from(row.couriers), value(row))).collect())
        };
        Panel {
            title: title.to_owned(),
            scales: [Scale::Linear; 2],
            lines: VILLAGES.map(line).into(),
        }
    };
    let panels = [
        panel("minutes until the payee knows (median), by couriers", |row| row.known_min[0]),
        panel("of 1,000 purchases cannot be paid, by couriers", |row| row.unpaid_per_1000),
    ];
    drawing::svg(&panels, &VILLAGES.map(|(_, name, colour)| (name, colour)))
}
