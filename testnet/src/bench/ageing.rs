//! Benchmarks what age costs: a gateway with a steady population at two ages, and a shop's wallet
//! with few sales and with many.

mod bank;
mod shop;

use super::customer_api::hundredths;
use crate::town::expect::Expectations;
use crate::town::postgres::Server;
use crate::town::process::Process;
use crate::town::progress::Progress;
use crate::town::report::{Report, Table};
use anyhow::{Context, Result};
use clap::{Args, ValueEnum, value_parser};
use hundi_kit::Node;
use hundi_node::client::Client;
use hundi_node::home::Home;
use serde_json::{Value, json};
use std::time::{Duration, Instant};

/// After this long, a start is awaited in the ordinary way, which reports a failure.
const POLLING_MAX: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Case {
    /// A bank on the embedded store.
    Embedded,
    /// A bank on PostgreSQL, for a fifth as many further days.
    Postgres,
    /// A shop's daemon.
    Shop,
}

/// Options for the ageing benchmark.
#[derive(Clone, Debug, Args)]
pub struct AgeingArgs {
    /// Number of customers. Each pays and renews twice a day.
    #[arg(long, value_name = "N", default_value_t = 50, value_parser = value_parser!(u32).range(2..=2_000))]
    customers: u32,
    /// Age of the young bank, in days.
    #[arg(long, value_name = "N", default_value_t = 120, value_parser = value_parser!(u32).range(3..))]
    young: u32,
    /// Age of the old bank, in days.
    #[arg(long, value_name = "N", default_value_t = 1_826, value_parser = value_parser!(u32).range(..=20_000))]
    days: u32,
    /// Number of the old shop's sales.
    #[arg(long, value_name = "N", default_value_t = 100_000)]
    sales: u32,
    /// Run only these cases (default: all).
    #[arg(long, value_name = "CASES", value_delimiter = ',', value_enum)]
    only: Vec<Case>,
    /// Print exactly one JSON object on standard output instead of the table.
    #[arg(long)]
    pub json: bool,
}

/// Runs the selected cases.
///
/// # Errors
/// Fails if a case cannot run or is interrupted. Missed targets are listed in the report instead.
pub fn run(args: &AgeingArgs) -> Result<Report> {
    let progress = Progress::new(Instant::now());
    let runs = |case| args.only.is_empty() || args.only.contains(&case);
    let server = runs(Case::Postgres).then(|| Server::start(None)).transpose();
    let server = server.context("the case `postgres` (--only names others)")?;
    let (mut facts, mut expectations) = (json!({}), Expectations::default());
    let mut compare = |case: &str, [young, old]: [Value; 2], names: &[&str], percent_max| {
        for name in names {
            let [young, old] = [&young, &old].map(|it| it[name].as_u64().unwrap_or(0).max(1));
            expectations.at_most(format!("{case}_{name}_percent"), old * 100 / young, percent_max);
            facts[case]["ratios"][name] = hundredths(old * 100 / young);
        }
        (facts[case]["young"], facts[case]["old"]) = (young, old);
    };
    let costs = ["memory_kb", "restart_ms", "cpu_us_per_payment"];
    if runs(Case::Embedded) {
        let ages = [args.young, args.days];
        compare("embedded", bank::run(args.customers, ages, None, &progress)?, &costs, 120);
    }
    if let Some(server) = &server {
        let ages = [args.young, args.young + args.days.saturating_sub(args.young) / 5];
        compare("postgres", bank::run(args.customers, ages, Some(server), &progress)?, &costs, 120);
    }
    if runs(Case::Shop) {
        compare("shop", shop::run(args.sales, &progress)?, &["open_us"], 200);
    }
    let (tables, elapsed_ms) = (Table::of_nested(&facts), progress.elapsed_ms());
    Ok(Report { facts, tables, expectations, elapsed_ms, ..Report::default() })
}

/// Starts a node, and returns within a millisecond of its first answer at `path`.
fn await_start(node: &Node, flags: &[&str], path: &str) -> Result<Process> {
    let (starting, home, begun) = (node.begin(flags)?, Home::open(&node.dir)?, Instant::now());
    while begun.elapsed() < POLLING_MAX && Client::find(&home).and_then(|it| it.read(path)).is_err()
    {
        std::thread::sleep(Duration::from_millis(1));
    }
    starting.finish()
}
