//! Compares HTTP payment throughput with another gateway binary, with event subscribers, with a
//! journal mirror, and with an off-site copy of that. The cases alternate, so that drift in machine
//! speed affects them equally. Finally, times restoring each copy.

use super::crowd::with_followers;
use super::customer_api::{Login, PhaseStats, add_customers, hundredths, init, pay, start};
use super::mesh::cpu_time;
use crate::town::expect::Expectations;
use crate::town::paths::Binaries;
use crate::town::process::{Process, run_json};
use crate::town::progress::Progress;
use crate::town::report::Report;
use anyhow::Result;
use clap::{Args, value_parser};
use hundi_gateway_runtime::recovery::encrypted::make_identity;
use hundi_kit::wait::poll_until;
use serde_json::{Value, json};
use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use tempfile::TempDir;
use tokio::runtime::Runtime;

/// Limits apply from this many rounds on. Fewer are mostly noise.
const ROUNDS_MIN: u8 = 5;
/// The rate with a mirror or with subscribers, in percent of the rate alone.
const RATE_PERCENT_MIN: u64 = 70;
/// The CPU time per payment with an off-site copy, in percent of that with only a mirror.
const OFFSITE_CPU_PERCENT_MAX: u64 = 110;

/// Options for the HTTP comparison benchmark.
#[derive(Clone, Debug, Args)]
pub struct HttpArgs {
    /// The `hundi-gateway` binary to compare with. Defaults to this build, which shows the
    /// measurement noise.
    #[arg(long, value_name = "FILE")]
    baseline: Option<PathBuf>,
    /// Number of customers, and of event subscribers.
    #[arg(long, value_name = "N", default_value_t = 1_000, value_parser = value_parser!(u16).range(2..))]
    customers: u16,
    /// Number of times to repeat each measurement. The report gives the medians.
    #[arg(long, value_name = "N", default_value_t = 7, value_parser = value_parser!(u8).range(1..))]
    rounds: u8,
    /// Duration of each measurement, in seconds.
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = value_parser!(u64).range(1..=3_600))]
    seconds: u64,
    /// Directory for the journal's mirror copy, to put it on another disk. Defaults to the
    /// journal's disk.
    #[arg(long, value_name = "DIR")]
    mirror_dir: Option<PathBuf>,
    /// Print exactly one JSON object on standard output instead of the table.
    #[arg(long)]
    pub json: bool,
}

struct Bank {
    gateway: Process,
    address: SocketAddr,
    logins: Vec<Login>,
    dir: TempDir,
}

impl Bank {
    fn open(binary: &Path, customers: u16, settings: &str) -> Result<Self> {
        let (dir, mut logins) = (tempfile::tempdir()?, Vec::new());
        let home = dir.path().join("bank");
        init(binary, dir.path(), &home, settings)?;
        let (gateway, address) = start(binary, &home)?;
        add_customers(gateway.client(), address, &mut logins, customers.into())?;
        Ok(Self { gateway, address, logins, dir })
    }

    fn pay(&self, seconds: u64, key_prefix: &str) -> Result<PhaseStats> {
        pay(&self.gateway, self.address, &self.logins, Duration::from_secs(seconds), key_prefix)
    }

    /// Waits until the off-site copy has every change so far.
    fn wait_for_copy(&self) -> Result<()> {
        let status = || self.gateway.client().get::<Value>("/v1/status");
        let now = status()?["time"].as_u64();
        let is_copied = || Ok(status()?["protection"]["offsite_until"].as_u64() > now);
        poll_until("the off-site copy", is_copied)
    }

    /// Kills the gateway and restores it into a directory that has only its keys and settings.
    /// Returns how long `restore` took, and whether the balances match.
    fn restore(self, binary: &Path, source: &[&str]) -> Result<(Duration, bool)> {
        let books = |gateway: &Process| gateway.client().get::<Value>("/v1/books");
        let before = books(&self.gateway)?;
        self.gateway.kill()?;
        let [home, lost] = ["bank", "lost"].map(|name| self.dir.path().join(name));
        fs::rename(&home, &lost)?;
        fs::create_dir(&home)?;
        fs::set_permissions(&home, lost.metadata()?.permissions())?;
        for name in ["genesis", "certificates", "gateway.toml", "keys"] {
            fs::rename(lost.join(name), home.join(name))?;
        }
        let begun = Instant::now();
        let _report: Value = run_json(binary, &home, &[&["restore"], source].concat())?;
        let took = begun.elapsed();
        let after = books(&start(binary, &home)?.0)?;
        Ok((took, after["currencies"] == before["currencies"]))
    }
}

/// Runs the benchmark.
///
/// # Errors
/// Fails if a gateway rejects a request, or on interruption.
pub fn run(args: &HttpArgs) -> Result<Report> {
    let (progress, runtime) = (Progress::new(Instant::now()), Runtime::new()?);
    hundi_node::serve::open_files();
    let own = Binaries::find()?.gateway;
    let baseline = Bank::open(args.baseline.as_ref().unwrap_or(&own), args.customers, "")?;
    let disk = args.mirror_dir.as_ref().map_or_else(tempfile::tempdir, tempfile::tempdir_in)?;
    let open = |settings: &str| Bank::open(&own, args.customers, settings);
    let (current, watched) = (open("")?, open("")?);
    let mirrored = open(&format!("mirror = {:?}\n", disk.path().join("mirror")))?;
    let [second, far, key] = ["second", "far", "key"].map(|it| disk.path().join(it));
    [&second, &far].into_iter().try_for_each(fs::create_dir)?;
    let shipping = open(&format!(
        "mirror = {:?}\noffsite = {far:?}\nbackup_recipients = {:?}\n",
        second.join("mirror"),
        make_identity(&key)?
    ))?;
    shipping.wait_for_copy()?;
    let (mut rounds, mut due, mut received, mut restored, mut shipped) = (Vec::new(), 0, 0, 0, 0);
    for round in 0..args.rounds {
        let pay = |bank: &Bank| bank.pay(args.seconds, &round.to_string());
        let (before, alone, with_mirror) = (pay(&baseline)?, pay(&current)?, pay(&mirrored)?);
        let with_copy = pay(&shipping)?;
        // The last upload must not slow the next case.
        shipping.wait_for_copy()?;
        let (followed, events) =
            with_followers(&runtime, watched.address, &watched.logins, || pay(&watched))?;
        (due, received) = (due + 2 * followed.count, received + events);
        (restored, shipped) = (restored + with_mirror.count, shipped + with_copy.count);
        rounds.push([
            before.per_s,
            alone.per_s,
            followed.per_s,
            with_mirror.per_s,
            with_copy.per_s,
        ]);
    }
    let median = |of: fn(&[u64; 5]) -> u64| {
        let mut values: Vec<u64> = rounds.iter().map(of).collect();
        *values.select_nth_unstable(rounds.len() / 2).1
    };
    // All of a gateway's time counts, so this includes the uploads between the rounds.
    let cpu_ns = |bank: &Bank, payments: u64| {
        anyhow::Ok(u64::try_from(cpu_time(bank.gateway.pid())?.as_nanos())? / payments)
    };
    let offsite_cpu = cpu_ns(&shipping, shipped)? * 100 / cpu_ns(&mirrored, restored)?.max(1);
    let followed = median(|it| it[2] * 100 / it[1].max(1));
    let with_mirror = median(|it| it[3] * 100 / it[1].max(1));
    drop((baseline, current, watched));
    let (restore_time, is_exact) = mirrored.restore(&own, &[])?;
    fs::rename(&second, disk.path().join("lost"))?;
    let [far, key] = [far, key].map(|it| it.display().to_string());
    let (offsite_time, is_copy_exact) = shipping.restore(&own, &[&far, "--identity", &key])?;
    let mut expectations = Expectations::default();
    expectations.equal("restored_books_are_equal", &true, &is_exact);
    expectations.equal("offsite_books_are_equal", &true, &is_copy_exact);
    expectations.equal("events_received", &due, &received);
    if args.rounds >= ROUNDS_MIN {
        expectations.at_least("followed_percent", followed, RATE_PERCENT_MIN);
        expectations.at_least("mirrored_percent", with_mirror, RATE_PERCENT_MIN);
        expectations.at_most("offsite_cpu_percent", offsite_cpu, OFFSITE_CPU_PERCENT_MAX);
    }
    let facts = json!({
        "baseline_per_s": median(|it| it[0]),
        "per_s": median(|it| it[1]),
        "followed_per_s": median(|it| it[2]),
        "mirrored_per_s": median(|it| it[3]),
        "offsite_per_s": median(|it| it[4]),
        "baseline_ratio": hundredths(median(|it| it[1] * 100 / it[0].max(1))),
        "followed_ratio": hundredths(followed),
        "mirrored_ratio": hundredths(with_mirror),
        "offsite_to_mirrored_cpu_ratio": hundredths(offsite_cpu),
        "offsite_to_mirrored_ratio": hundredths(median(|it| it[4] * 100 / it[3].max(1))),
        "offsite_payments": shipped,
        "offsite_restore_ms": offsite_time.as_millis(),
        "restored_payments": restored,
        "restore_ms": restore_time.as_millis(),
        "rounds": rounds,
    });
    Ok(Report { facts, expectations, elapsed_ms: progress.elapsed_ms(), ..Report::default() })
}
