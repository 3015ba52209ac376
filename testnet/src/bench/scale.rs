//! Checks that a gateway's costs do not grow with the number of customers. A small and a large bank
//! receive the same requests alternately, so that drift in machine speed affects both equally.

pub(super) mod seed;
mod usage;

use super::customer_api::{self, Connection, Login, hundredths};
use crate::town::expect::Expectations;
use crate::town::paths::Binaries;
use crate::town::process::{Process, check_interrupted};
use crate::town::progress::Progress;
use crate::town::report::Report;
use anyhow::{Context, Result, ensure};
use clap::{Args, value_parser};
use serde_json::{Value, json};
use std::io;
use std::net::SocketAddr;
use std::time::{Duration, Instant};
use tempfile::TempDir;

/// Maximum time or resource usage at the large bank, in percent of that at the small bank.
const GROWTH_PERCENT_MAX: u64 = 150;
/// Extra memory allowed for backing up the large bank, in kilobytes, to cover caches filling up.
const BACKUP_SLACK_KB: u64 = 32 << 10;
/// Requests of each kind per customer. Stays below the rate limit for payee look-ups.
const ROUNDS_PER_LOGIN: usize = 25;
/// Number of open voucher batches at each bank, and so the length of the voucher list that is
/// timed.
const OPEN_SHEETS: usize = 20;

/// Options for the scaling benchmark.
#[derive(Clone, Copy, Debug, Args)]
pub struct ScaleArgs {
    /// Number of customers, and of closed escrow holds, in the small bank.
    #[arg(long, value_name = "N", default_value_t = 100_000, value_parser = value_parser!(u32).range(2..=50_000_000))]
    pub small: u32,
    /// Number of customers, and of closed escrow holds, in the large bank.
    #[arg(long, value_name = "N", default_value_t = 1_000_000, value_parser = value_parser!(u32).range(2..=50_000_000))]
    pub large: u32,
    /// Number of requests of each kind to each bank.
    #[arg(long, value_name = "N", default_value_t = 500, value_parser = value_parser!(u32).range(1..=100_000))]
    pub rounds: u32,
    /// Seconds over which idle CPU time is measured.
    #[arg(long, value_name = "N", default_value_t = 20, value_parser = value_parser!(u64).range(1..=3_600))]
    pub seconds: u64,
    /// Print exactly one JSON object on standard output instead of the table.
    #[arg(long)]
    pub json: bool,
}

/// Runs the scaling benchmark.
///
/// # Errors
/// Fails if a gateway fails or returns a wrong response, or on interruption.
pub fn run(args: &ScaleArgs) -> Result<Report> {
    let progress = Progress::new(Instant::now());
    let banks =
        [Bank::start(args.small, args, &progress)?, Bank::start(args.large, args, &progress)?];
    progress.say("measuring requests");
    let mut connections = [Connection::open(banks[0].people)?, Connection::open(banks[1].people)?];
    let mut times = [Vec::new(), Vec::new()];
    for round in 0..args.rounds {
        check_interrupted()?;
        for ((bank, connection), times) in banks.iter().zip(&mut connections).zip(&mut times) {
            times.push(bank.round(round, connection)?);
        }
    }
    let medians = |kind: usize| {
        times.clone().map(|mut times| {
            times.sort_unstable_by_key(|round| round[kind]);
            times[times.len() / 2][kind]
        })
    };
    progress.say("measuring idle CPU time");
    let pids = banks.each_ref().map(|bank| bank.gateway.pid());
    let idle = usage::cpu_us(pids, Duration::from_secs(args.seconds))?.map(|us| us / args.seconds);
    progress.say("measuring backups");
    let backup = [banks[0].backup_kb()?, banks[1].backup_kb()?];

    let mut expectations = Expectations::default();
    let mut facts = json!({
        "customers_small": args.small,
        "customers_large": args.large,
        "backup_added_kb_small": backup[0],
        "backup_added_kb_large": backup[1],
    });
    for (name, unit, [small, large]) in [
        ("payment", "us", medians(0)),
        ("voucher_list", "us", medians(1)),
        ("number_lookup", "us", medians(2)),
        ("account_list", "us", medians(3)),
        ("payment_list", "us", medians(4)),
        ("idle_cpu", "us_per_s", idle),
    ] {
        let percent = (large * 100).div_ceil(small.max(1));
        facts[format!("{name}_{unit}_small")] = json!(small);
        facts[format!("{name}_{unit}_large")] = json!(large);
        facts[format!("{name}_ratio")] = hundredths(percent);
        expectations.at_most(format!("{name}_percent"), percent, GROWTH_PERCENT_MAX);
    }
    expectations.at_most("backup_added_kb", backup[1], backup[0] + BACKUP_SLACK_KB);
    Ok(Report { facts, expectations, elapsed_ms: progress.elapsed_ms(), ..Report::default() })
}

/// A running gateway with a pre-populated journal.
struct Bank {
    gateway: Process,
    people: SocketAddr,
    logins: Vec<Login>,
    customers: u32,
    _dir: TempDir,
}

impl Bank {
    fn start(customers: u32, args: &ScaleArgs, progress: &Progress) -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let home = dir.path().join("bank");
        customer_api::open(dir.path(), &home)?.0.stop()?;
        progress.say(&format!("seeding {customers} customers and ended holds"));
        seed::fill(&home, customers)?;
        progress.say("starting their gateway");
        let ((gateway, people), mut logins) =
            (customer_api::start(&Binaries::find()?.gateway, &home)?, Vec::new());
        let staff = gateway.client().patient();
        customer_api::add_customers(
            &staff,
            people,
            &mut logins,
            (args.rounds as usize).div_ceil(ROUNDS_PER_LOGIN),
        )?;
        let sheet = json!({ "account": logins[0].account, "count": 1, "each_minor": 100 });
        for _ in 0..OPEN_SHEETS {
            staff.post::<Value>("/v1/vouchers", &sheet)?;
        }
        Ok(Self { gateway, people, logins, customers, _dir: dir })
    }

    /// Times one payment, the voucher list, a payee look-up, a page of accounts and an account's
    /// payments, in microseconds. Each value of `round` selects a different payee.
    fn round(&self, round: u32, people: &mut Connection) -> Result<[u64; 5]> {
        let (staff, token) =
            (self.gateway.client(), &self.logins[round as usize / ROUNDS_PER_LOGIN].token);
        let payee = seed::customer(round * 7_919 % self.customers).to_string();
        let account: Value = staff.get(&format!("/v1/accounts/{payee}"))?;
        let number =
            account["number"].as_str().context("an account has a number")?.replace(' ', "");
        let body = json!({ "to": payee, "amount_minor": 1 }).to_string();

        let (payment, _) = timed(|| people.post("/v1/payments", token, &round.to_string(), &body))?;
        let (list, sheets) = timed(|| Ok(staff.read("/v1/vouchers")?))?;
        ensure!(
            sheets["sheets"].as_array().map(Vec::len) == Some(OPEN_SHEETS),
            "the list is not that of the open sheets"
        );
        let (lookup, found) = timed(|| people.get(&format!("/v1/payees/{number}"), token))?;
        ensure!(found["account"] == payee, "{number} finds {found}");
        let (accounts, _) =
            timed(|| Ok(staff.read(&format!("/v1/accounts?limit=50&after={payee}"))?))?;
        let (payments, page) =
            timed(|| Ok(staff.read(&format!("/v1/accounts/{payee}/payments?limit=50"))?))?;
        ensure!(page["payments"][0]["amount_minor"] == 1, "the list lacks the newest payment");
        Ok([payment, list, lookup, accounts, payments])
    }

    fn backup_kb(&self) -> Result<u64> {
        let staff = self.gateway.client().patient();
        usage::added_peak_kb(&self.gateway, || Ok(staff.download("/v1/backup", &mut io::sink())?))
    }
}

fn timed(request: impl FnOnce() -> Result<Vec<u8>>) -> Result<(u64, Value)> {
    let begun = Instant::now();
    let answer = request()?;
    Ok((u64::try_from(begun.elapsed().as_micros())?, serde_json::from_slice(&answer)?))
}
