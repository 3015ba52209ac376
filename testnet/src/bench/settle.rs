//! Benchmarks settlement throughput against the machine's limits for signature verification and
//! fsync. Submits signed, encrypted payments from many payers to the gateway's engine, and counts
//! each once it is durable and acknowledged. Afterwards, reopens the store and audits the journal.
//! Also runs the engine on PostgreSQL.

mod breakdown;
mod ceiling;
mod engine;
mod load;
mod postgres;
mod profile;
mod report;
mod world;

pub use breakdown::Split;
pub use ceiling::Ceiling;
pub use load::{Offered, Row};
pub use postgres::{Routing, Shared, Tried};
pub use profile::Profile;

use super::OutputArgs;
use crate::town::postgres::Server;
use crate::town::progress::Progress;
use crate::town::report::Report;
use anyhow::{Context, Result};
use ceiling::Round;
use clap::{Args, ValueEnum};
use engine::{Engine, StoreAudit};
use hundi_journal::limits::ITEMS_PER_SUBMISSION_MAX;
use postgres::{GATEWAY_CONFIGS, Gateways, RUNS};
use report::Results;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};
use world::World;

/// Default number of payers.
const AUTHORS: u32 = 10_000;
/// Default number of payments to sign in advance.
const ENTRIES: u32 = 300_000;
/// Default numbers of payers and payments with `--quick`.
const QUICK_SIZES: (u32, u32) = (200, 2_000);
/// Default batch sizes, in payments.
const BATCHES: [usize; 7] = [1, 8, 64, 512, 1_024, 4_096, 8_192];
/// Default batch sizes with `--quick`.
const BATCHES_QUICK: [usize; 3] = [1, 64, 512];
/// Maximum number of concurrent clients. Matches a gateway's limit on concurrent submissions.
const CLIENTS: usize = 32;
/// Target number of payments in flight. Large batches reach it with fewer clients.
const IN_FLIGHT_PAYMENTS: usize = 2_048;
/// Minimum number of clients that keeps the settlement pipeline full: one batch in each of its
/// three stages, and one queued.
const CLIENTS_MIN: usize = 4;
/// Duration of one measurement, unless the payments run out first.
const ROW_DURATION: Duration = Duration::from_secs(8);
/// Duration of one measurement with `--quick`.
const ROW_DURATION_QUICK: Duration = Duration::from_secs(2);
/// A time limit long enough never to be reached.
const UNTIL_DONE: Duration = Duration::from_secs(86_400);
/// Batch sizes for the latency measurement at half of peak throughput.
const HALF_LOAD_BATCHES: [usize; 2] = [1, 64];
/// Number of latency measurements at half of peak throughput, per batch size: (default, with
/// `--quick`).
const HALF_LOAD_ROUNDS: (usize, usize) = (3, 1);
/// Payments per batch when measuring throughput on a growing journal: the most that a gateway
/// accepts in one request.
const GROWTH_BATCH: usize = 1_024;
/// Final number of payments when measuring throughput on a growing journal: (default, with
/// `--quick`).
const GROWTH_PAYMENTS: (usize, usize) = (10_000_000, 2_000);
/// Payments added per step when measuring throughput on a growing journal: (default, with
/// `--quick`).
const GROWTH_STEP: (usize, usize) = (100_000, 200);
/// Payments per batch when measuring on PostgreSQL: (default, with `--quick`).
const POSTGRES_BATCH: (usize, usize) = (1_000, 100);
/// Configurations to profile: (batch size, number of batches).
const PROFILES: [(usize, usize); 2] = [(64, 64), (4_096, 4)];
/// Configurations to profile with `--quick`.
const PROFILES_QUICK: [(usize, usize); 1] = [(64, 8)];

/// A settlement benchmark case.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Case {
    /// Hardware limits: signature checks and durable appends per second.
    Ceiling,
    /// Throughput with batches of 1 to 8,192 payments.
    Batches,
    /// Latency of single payments, and at half of peak throughput. Also runs `batches`.
    Latency,
    /// Bookkeeping throughput for already verified and decrypted payments, including to a single
    /// hot account.
    Postings,
    /// Throughput as the journal grows to ten million payments.
    Growth,
    /// Throughput on PostgreSQL with 1, 2 and 4 gateways, and their lock and CPU time.
    Postgres,
    /// Breakdown of the time per payment.
    Profile,
}

/// Options for the settlement benchmark.
#[derive(Clone, Debug, Args)]
pub struct SettleArgs {
    /// Random seed for keys and payments.
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub seed: u64,
    /// Number of payers (default: 10,000, fewer with --quick).
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(2..=1_000_000))]
    pub authors: Option<u32>,
    /// Number of payments to sign in advance (default: 300,000, fewer with --quick). Every
    /// measurement starts from the same journal and payments.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1_000..=10_000_000))]
    pub entries: Option<u32>,
    /// Final payment count for `growth`, in steps of 100,000 (default: 10,000,000, fewer with
    /// --quick).
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1_000..=100_000_000))]
    pub grow: Option<u32>,
    /// Batch sizes to measure (default: a range from 1 to 8,192).
    #[arg(long, value_name = "N", value_delimiter = ',',
          value_parser = clap::value_parser!(u32).range(1..=ITEMS_PER_SUBMISSION_MAX as i64))]
    pub batch: Vec<u32>,
    /// Number of runs per `postgres` configuration. The run with the median rate is reported.
    #[arg(long, value_name = "N", default_value_t = RUNS,
          value_parser = clap::value_parser!(u32).range(1..=99))]
    pub runs: u32,
    /// Run a small smoke test that takes seconds.
    #[arg(long)]
    pub quick: bool,
    /// Run only these cases.
    #[arg(long, value_name = "CASES", value_delimiter = ',', value_enum)]
    pub only: Vec<Case>,
    /// Directory for the stores (default: the temporary directory). Under root, PostgreSQL runs as
    /// another user, who needs access to it.
    #[arg(long, value_name = "DIR")]
    pub dir: Option<PathBuf>,
    /// Output format and files.
    #[command(flatten)]
    pub output: OutputArgs,
}

impl SettleArgs {
    fn runs(&self, case: Case) -> bool {
        let needed = case == Case::Batches && self.only.contains(&Case::Latency);
        self.only.is_empty() || self.only.contains(&case) || needed
    }
}

/// Runs the selected settlement benchmark cases.
///
/// # Errors
/// Fails if a case cannot run or is interrupted. Missed targets are listed in the report instead.
pub fn run(args: &SettleArgs) -> Result<Report> {
    let progress = Progress::new(Instant::now());
    let (authors, entries) = if args.quick { QUICK_SIZES } else { (AUTHORS, ENTRIES) };
    let (authors, entries) = (args.authors.unwrap_or(authors), args.entries.unwrap_or(entries));
    let dir = directory(args.dir.as_deref())?;
    // Start PostgreSQL first, to fail early if it is not installed.
    let server = args.runs(Case::Postgres).then(|| Server::start(args.dir.as_deref()));
    let server = server.transpose().context("the case `postgres` (--only names others)")?;
    progress.say(&format!("enrolling {authors} authors and signing {entries} payments"));
    let world = World::new(dir.path(), args.seed, authors as usize, entries as usize)?;
    let mut run = Run {
        args,
        progress: &progress,
        world: &world,
        dir: dir.path(),
        rounds: Vec::new(),
        facts: Results::new(args.seed, authors, entries),
    };
    if let Some(server) = server {
        run.postgres(server)?;
    }
    run.ceiling()?;
    if args.runs(Case::Batches) {
        run.batches()?;
    }
    if args.runs(Case::Latency) {
        run.latency()?;
    }
    if args.runs(Case::Postings) {
        run.postings()?;
    }
    if args.runs(Case::Growth) {
        run.growth()?;
    }
    if args.runs(Case::Profile) {
        run.profile()?;
    }
    run.ceiling()?;
    Ok(run.facts.report(Ceiling::of(&run.rounds), progress.elapsed_ms()))
}

/// Starts a settlement engine and submits each payer's first payment, which warms the engine's
/// cache of ECDH shared secrets.
fn warm_engine(world: &World, dir: &Path) -> Result<Engine> {
    let (engine, known) = (Engine::start(world, dir, true)?, world.authors.len());
    for first in (0..known).step_by(ITEMS_PER_SUBMISSION_MAX) {
        let part = first..known.min(first + ITEMS_PER_SUBMISSION_MAX);
        let how = (part.len(), 1);
        load::closed_loop(&engine, &world.items, part, how, UNTIL_DONE)?;
    }
    Ok(engine)
}

fn directory(given: Option<&Path>) -> Result<tempfile::TempDir> {
    let mut builder = tempfile::Builder::new();
    let builder = builder.prefix("hundi-settle-");
    let made = given.map_or_else(|| builder.tempdir(), |dir| builder.tempdir_in(dir));
    made.context("cannot make a directory for the stores")
}

/// State of a running settlement benchmark.
struct Run<'a> {
    args: &'a SettleArgs,
    progress: &'a Progress,
    world: &'a World,
    dir: &'a Path,
    rounds: Vec<Round>,
    facts: Results,
}

impl Run<'_> {
    fn row_time(&self) -> Duration {
        if self.args.quick { ROW_DURATION_QUICK } else { ROW_DURATION }
    }

    /// Measures the machine's signature verification and fsync rates once. Called between the other
    /// measurements.
    fn ceiling(&mut self) -> Result<()> {
        if self.args.runs(Case::Ceiling) {
            self.rounds.push(Round::measure(self.world, self.dir)?);
        }
        Ok(())
    }

    /// Measures the engine on PostgreSQL, then stops the server. Interleaves the gateway counts, so
    /// that drift in machine speed affects all equally.
    fn postgres(&mut self, server: Server) -> Result<()> {
        let (batch, quick) = POSTGRES_BATCH;
        let batch = if self.args.quick { quick } else { batch };
        let say = |line: &str| self.progress.say(line);
        let mut gateways = Gateways::new(&server, self.world, self.dir, batch)?;
        for at in (0..self.args.runs).flat_map(|_| 0..GATEWAY_CONFIGS.len()) {
            gateways.run(at, say)?;
        }
        self.facts.shared = Some(gateways.finish(say)?);
        Ok(())
    }

    fn batches(&mut self) -> Result<()> {
        let usual: &[usize] = if self.args.quick { &BATCHES_QUICK } else { &BATCHES };
        let named: Vec<usize> = self.args.batch.iter().map(|batch| *batch as usize).collect();
        let sizes = if named.is_empty() { usual.to_vec() } else { named };
        for batch in sizes {
            if batch > self.measured_range().len() {
                continue;
            }
            self.ceiling()?;
            let row = self.measure_peak(batch)?;
            self.facts.rows.push(row);
        }
        Ok(())
    }

    /// Measures peak throughput at the given batch size.
    fn measure_peak(&mut self, batch: usize) -> Result<Row> {
        self.measure_closed_loop(batch, (IN_FLIGHT_PAYMENTS / batch).clamp(CLIENTS_MIN, CLIENTS))
    }

    fn latency(&mut self) -> Result<()> {
        let row = self.measure_closed_loop(1, 1)?;
        self.facts.one_at_a_time = Some(row);
        for batch in HALF_LOAD_BATCHES {
            let rounds = if self.args.quick { HALF_LOAD_ROUNDS.1 } else { HALF_LOAD_ROUNDS.0 };
            let rounds =
                (0..rounds).map(|_| self.measure_half_load(batch)).collect::<Result<_, _>>()?;
            self.facts.half.extend(Offered::median(rounds));
        }
        Ok(())
    }

    /// Returns the number of warm-up payments: one per payer.
    fn warm_up_count(&self) -> u64 {
        self.world.authors.len() as u64
    }

    /// Returns the index range of the payments that follow the warm-up.
    fn measured_range(&self) -> Range<usize> {
        self.world.authors.len()..self.world.items.len()
    }

    /// Measures latency at half of peak throughput, on a fresh engine. Measures the peak
    /// immediately beforehand, because the machine's speed drifts.
    fn measure_half_load(&mut self, batch: usize) -> Result<Offered> {
        let most = (batch, self.measure_peak(batch)?.per_s());
        let engine = warm_engine(self.world, self.dir)?;
        let (items, seed) = (&self.world.items[self.measured_range()], self.args.seed);
        let offered = load::open_loop(&engine, items, most, seed, self.row_time())?;
        self.stop_and_audit(engine, self.warm_up_count() + offered.row.payments)?;
        self.print_row(&offered.row);
        Ok(offered)
    }

    /// Runs one closed-loop measurement on a fresh engine.
    fn measure_closed_loop(&mut self, batch: usize, clients: usize) -> Result<Row> {
        let engine = warm_engine(self.world, self.dir)?;
        let (all, how) = (self.measured_range(), (batch, clients));
        let row = load::closed_loop(&engine, &self.world.items, all, how, self.row_time())?;
        self.stop_and_audit(engine, self.warm_up_count() + row.payments)?;
        self.print_row(&row);
        Ok(row)
    }

    fn postings(&mut self) -> Result<()> {
        let payments = self.world.items.len();
        for hot in [false, true] {
            let (items, _) =
                self.world.signers().sign(&self.world.fixed_payee_plan(0, payments, hot))?;
            let submissions = self.world.prepare(&items, ITEMS_PER_SUBMISSION_MAX)?;
            drop(items);
            let engine = Engine::start(self.world, self.dir, false)?;
            let row = load::prepared(&engine, submissions)?;
            self.stop_and_audit(engine, row.payments)?;
            self.print_row(&row);
            self.facts.postings.push(row);
        }
        Ok(())
    }

    fn growth(&mut self) -> Result<()> {
        let pick = |(usual, quick)| if self.args.quick { quick } else { usual };
        let (most, part) = (pick(GROWTH_PAYMENTS), pick(GROWTH_STEP));
        let most = self.args.grow.map_or(most, |most| most as usize);
        let mut signers = self.world.signers();
        let engine = Engine::start(self.world, self.dir, true)?;
        let batch = GROWTH_BATCH.min(part / CLIENTS_MIN);
        // Round down to whole batches, so that every step adds the same number of payments.
        let part = part / batch * batch;
        let (mut items, mut settled) = (Arc::default(), 0);
        while settled < most {
            let plan = self.world.fixed_payee_plan(settled, part, false);
            // Free the previous payments and sign the next ones in a single call, because each call
            // first waits for the engine to go idle.
            items = engine.run_unmetered(|| {
                drop(items);
                signers.sign(&plan).map(|(items, _)| Arc::new(items))
            })?;
            let verified_per_s = Some(ceiling::verified_per_s(self.world)?);
            let how = (batch, CLIENTS_MIN);
            let row = load::closed_loop(&engine, &items, 0..part, how, UNTIL_DONE)?;
            let row = Row { verified_per_s, ..row };
            settled += part;
            self.print_row(&row);
            self.facts.growth.push((settled as u64, row));
        }
        let ended = self.stop_and_audit(engine, settled as u64)?;
        self.facts.reopened = Some(ended);
        Ok(())
    }

    fn profile(&mut self) -> Result<()> {
        let sizes: &[_] = if self.args.quick { &PROFILES_QUICK } else { &PROFILES };
        for (batch, batches) in sizes {
            self.progress.say(&format!("profiling batches of {batch}"));
            let profile = profile::profile(self.world, self.dir, *batch, *batches)?;
            self.facts.profiles.push(profile);
        }
        Ok(())
    }

    /// Stops an engine, and checks that its store contains exactly `answered` settled payments and
    /// passes an audit.
    fn stop_and_audit(&mut self, engine: Engine, answered: u64) -> Result<StoreAudit> {
        let ended = engine.stop_and_audit(self.world)?;
        self.facts.record_audit(&ended, answered);
        Ok(ended)
    }

    fn print_row(&self, row: &Row) {
        self.progress.say(&format!(
            "batches of {}: {} payments, {} a second, p99 {} us",
            row.batch,
            row.payments,
            row.per_s(),
            row.latency_us.p99
        ));
    }
}
