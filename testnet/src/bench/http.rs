//! Compares HTTP payment throughput with another gateway binary, with event followers, and with a
//! mirror. The four cases alternate, so that a machine's changing speed affects them alike.

use super::counter::{Login, Part, hundredths, init, pay, start, welcome};
use super::crowd::with_followers;
use crate::town::expect::Expectations;
use crate::town::paths::Binaries;
use crate::town::process::Process;
use crate::town::progress::Progress;
use crate::town::report::Report;
use anyhow::Result;
use clap::{Args, value_parser};
use serde_json::json;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use tempfile::TempDir;
use tokio::runtime::Runtime;

/// Options of the benchmark.
#[derive(Clone, Debug, Args)]
pub struct HttpArgs {
    /// The `hundi-gateway` binary to compare with. Defaults to this build, which shows the noise.
    #[arg(long, value_name = "FILE")]
    baseline: Option<PathBuf>,
    /// Number of customers, and of followers.
    #[arg(long, value_name = "N", default_value_t = 1_000, value_parser = value_parser!(u16).range(2..))]
    customers: u16,
    /// Number of rounds. The report gives their medians.
    #[arg(long, value_name = "N", default_value_t = 7, value_parser = value_parser!(u8).range(1..))]
    rounds: u8,
    /// Duration of each case in a round, in seconds.
    #[arg(long, value_name = "N", default_value_t = 8, value_parser = value_parser!(u64).range(1..=3_600))]
    seconds: u64,
    /// Folder for the mirror, to put it on another disk. Defaults to the disk of the books.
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
    _dir: TempDir,
}

impl Bank {
    fn open(binary: &Path, customers: u16, settings: &str) -> Result<Self> {
        let (dir, mut logins) = (tempfile::tempdir()?, Vec::new());
        let home = dir.path().join("bank");
        init(binary, dir.path(), &home, settings)?;
        let (gateway, address) = start(binary, dir.path(), &home)?;
        welcome(gateway.client(), address, &mut logins, customers.into())?;
        Ok(Self { gateway, address, logins, _dir: dir })
    }

    fn pay(&self, seconds: u64, key_prefix: &str) -> Result<Part> {
        pay(&self.gateway, self.address, &self.logins, Duration::from_secs(seconds), key_prefix)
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
    let (mut rounds, mut due, mut received) = (Vec::new(), 0, 0);
    for round in 0..args.rounds {
        let pay = |bank: &Bank| bank.pay(args.seconds, &round.to_string());
        let (before, alone, with_mirror) = (pay(&baseline)?, pay(&current)?, pay(&mirrored)?);
        let (followed, events) =
            with_followers(&runtime, watched.address, &watched.logins, || pay(&watched))?;
        (due, received) = (due + 2 * followed.count, received + events);
        rounds.push([before.per_s, alone.per_s, followed.per_s, with_mirror.per_s]);
    }
    let median = |of: fn(&[u64; 4]) -> u64| {
        let mut values: Vec<u64> = rounds.iter().map(of).collect();
        *values.select_nth_unstable(rounds.len() / 2).1
    };
    let mut expectations = Expectations::default();
    expectations.equal("events_received", &due, &received);
    let facts = json!({
        "baseline_per_s": median(|it| it[0]),
        "per_s": median(|it| it[1]),
        "followed_per_s": median(|it| it[2]),
        "mirrored_per_s": median(|it| it[3]),
        "baseline_ratio": hundredths(median(|it| it[1] * 100 / it[0].max(1))),
        "followed_ratio": hundredths(median(|it| it[2] * 100 / it[1].max(1))),
        "mirrored_ratio": hundredths(median(|it| it[3] * 100 / it[1].max(1))),
        "rounds": rounds,
    });
    Ok(Report { facts, expectations, elapsed_ms: progress.elapsed_ms(), ..Report::default() })
}
