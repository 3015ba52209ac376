//! The `hundi-judges` binary, which implements every `hundi-testnet` command: demos, benchmarks,
//! fault injection and simulation. [`hundi_town::command`] lists the exit codes.

use anyhow::Context;
use clap::{Args, CommandFactory, FromArgMatches, Parser, Subcommand};
use hundi_node::help;
use hundi_testnet::bench::phone::PhoneArgs;
use hundi_testnet::bench::settle::SettleArgs;
use hundi_testnet::bench::spread::SpreadArgs;
use hundi_testnet::bench::village::VillageArgs;
use hundi_testnet::bench::{self, Case, OutputArgs};
use hundi_testnet::ble;
use hundi_testnet::faults::chaos::{self, Until};
use hundi_testnet::faults::power_cut::writer::{Hold, WriterOptions, write_until_stopped};
use hundi_testnet::faults::power_cut::{self, StoreKind};
use hundi_testnet::heap::PeakAlloc;
use hundi_testnet::risk::{fraud, scored_limits};
use hundi_testnet::sync_peer;
use hundi_testnet::town::report::Report;
use hundi_town::command::{
    self as watched, EXIT_LACKS, EXIT_NOT_HELD, EXIT_USAGE, finish, lacks, listen_for_interrupts,
};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

/// Wraps the gateway's allocator and counts allocations, for the benchmarks' memory figures.
#[global_allocator]
static ALLOCATOR: PeakAlloc = PeakAlloc;

/// Default number of process kills in a run of the `chaos` fault-injection command.
const KILLS: u64 = 60;

/// Run and test local networks of hundi devices and gateways.
#[derive(Debug, Parser)]
#[command(name = "hundi-testnet", bin_name = "hundi-testnet", about, max_term_width = 100)]
#[command(version = hundi_node::command_line::VERSION)]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    #[command(flatten)]
    Watched(watched::Command),
    #[command(flatten)]
    Network(hundi_town::network::Command),
    /// Run benchmarks and check their targets.
    Bench {
        #[command(subcommand)]
        bench: Bench,
    },
    /// Test Bluetooth payments in a virtual machine with BlueZ.
    Ble(ble::Options),
    /// Run scenarios inside the virtual machine (used by `ble`).
    #[command(hide = true)]
    BleInside(ble::Play),
    /// Inject faults into devices and a gateway under load.
    ///
    /// Kills, pauses and starves real processes and damages their files, then checks for the loss
    /// of acknowledged data.
    Chaos(ChaosArgs),
    /// Test that acknowledged writes survive power cuts.
    ///
    /// Covers the device store and the bank's journal, under load. Requires root and loop devices.
    PowerCut(PowerCutArgs),
    /// Write to a store until stopped (used by `power-cut`).
    #[command(hide = true)]
    StoreWriter(StoreWriterArgs),
    #[command(flatten)]
    Sim(hundi_sim::command::Command),
    /// Simulate how long customers go without an offline spending limit.
    ///
    /// Runs devices and a bank for three weeks of virtual time, and compares ways of reaching the
    /// bank.
    Limits(LimitsArgs),
    /// Measure risk-based limits and fraud rules on synthetic customers.
    ///
    /// Compares several limit policies over six months with a real bank, which takes minutes. Then
    /// reports how much labelled fraud the recommended rules detect, and their false positives.
    Risk(RiskArgs),
    /// Run a reference sync peer on standard input and output.
    ///
    /// Use it to test another implementation. One process is one node. Each input line is a
    /// command, and each response ends with a line containing a full stop. Bytes are lowercase
    /// hexadecimal; fields are separated by one space. An invalid line gets a response that begins
    /// with `error`. Exits with status 0 at the end of input.
    #[command(after_help = SYNC_PEER_LINES)]
    SyncPeer,
}

/// Help text listing the `sync-peer` commands. See docs/internals/how-to/test-another-sync.md for
/// the full specification.
const SYNC_PEER_LINES: &str = "\
Lines:
  network HEX          the network definition; comes first, once
  own HEX              an author of this node (34 bytes); before the first item
  scope BITS [HEX]     keep the core of this range only; before the first item
  item HEX             take an item; answers `taken STATUS`
  open initiator|responder HANDSHAKEHASH [force] [differs]
                       open a session; answers `message HEX` for each message to send
  message HEX          a message of the other side; answers `message HEX`, `taken STATUS`,
                       and in the end `done true` or `done false`
  digest               answers `digest HEX`, of the core
  items                answers `item HEX` for each item held
  quit

docs/internals/how-to/test-another-sync.md describes them to the byte.";

#[derive(Debug, Args)]
struct LimitsArgs {
    /// Print exactly one JSON object on standard output instead of the table.
    #[arg(long)]
    json: bool,
    /// Number of seeds per scenario.
    #[arg(long, value_name = "N", default_value_t = 20, value_parser = clap::value_parser!(u64).range(1..=10_000))]
    seeds: u64,
}

#[derive(Debug, Args)]
struct RiskArgs {
    /// Print exactly one JSON object on standard output instead of the tables.
    #[arg(long)]
    json: bool,
    /// Number of simulated customers.
    #[arg(long, value_name = "N", default_value_t = 2_500, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    people: u32,
    /// Random seed.
    #[arg(long, value_name = "N", default_value_t = 1)]
    seed: u64,
    /// Write the training data for the risk scorecard to this CSV file.
    #[arg(long, value_name = "FILE")]
    cases: Option<PathBuf>,
    /// Measure only the fraud rules. Their population and seeds are fixed.
    #[arg(long, conflicts_with_all = ["people", "seed", "cases"])]
    fraud_only: bool,
    /// Only search for fraud rules, within false-positive budgets of 1, 2, 5 and 10%.
    #[arg(long, conflicts_with_all = ["people", "seed", "cases"])]
    tune: bool,
}

#[derive(Debug, Subcommand)]
enum Bench {
    /// Measure sync traffic, round trips, time and memory.
    Sync(SyncArgs),
    /// Measure simulator cost with 200 to 10,000 phones.
    Village(VillageArgs),
    /// Measure propagation time and worst-case double-spend loss.
    Spread(SpreadArgs),
    /// Measure settlement delay and availability when phones carry a village's data to the bank.
    Couriers(bench::couriers::CouriersArgs),
    /// Measure settlement throughput against hardware limits.
    ///
    /// Alternates between measuring the engine and this machine's limits for signature checks and
    /// durable writes. The defaults need gigabytes of memory and disk, and take over half an
    /// hour.
    Settle(SettleArgs),
    /// Compare the CPU time per payment of one, two and four shards.
    Shards(bench::shards::ShardsArgs),
    /// Measure payment throughput of the customer API.
    Counter(bench::customer_api::CounterArgs),
    /// Compare payment throughput with another gateway binary, event subscribers and a journal
    /// mirror.
    Http(bench::http::HttpArgs),
    /// Compare gateway costs at 100,000 and 1,000,000 customers.
    ///
    /// Measures requests, idle load and a backup. Each bank has as many closed escrow holds as
    /// customers.
    Scale(bench::scale::ScaleArgs),
    /// Time the routes and commands on a usual bank and shop, and on ten times that.
    Routes(bench::routes::RoutesArgs),
    /// Measure the mesh's data usage, gateway load and payee losses.
    Mesh(bench::mesh::MeshArgs),
    /// Compare a five-year-old bank and shop with new ones: memory, start-up and CPU time.
    Ageing(bench::ageing::AgeingArgs),
    /// Measure payees' losses and settlement times on this release, in the simulator.
    Releases(bench::releases::ReleasesArgs),
    /// Measure gateway load with many connected clients.
    ///
    /// Uses 10,000 phones, 1,000 subscribers and one slow event consumer.
    Crowd(bench::crowd::CrowdArgs),
    /// Measure the web wallet's size and payment latency.
    ///
    /// Uses real browsers. Run `page` first.
    Phone(PhoneArgs),
    /// Measure how long a test network takes to start and to revert.
    Up(bench::up::UpArgs),
}

#[derive(Debug, Args)]
struct SyncArgs {
    /// Number of random seeds per benchmark case (default: 100, or 3 with --quick).
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=10_000))]
    seeds: Option<u64>,
    /// Number of authors that both sides share (default: 100,000, or 2,000 with --quick).
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(100..=1_000_000))]
    authors: Option<u64>,
    /// Run a small smoke test that takes seconds.
    #[arg(long)]
    quick: bool,
    /// Run only these cases.
    #[arg(long, value_name = "CASES", value_delimiter = ',', value_enum)]
    only: Vec<Case>,
    #[command(flatten)]
    output: OutputArgs,
}

#[derive(Debug, Args)]
struct ChaosArgs {
    /// Print exactly one JSON object on standard output instead of the table.
    #[arg(long)]
    json: bool,
    /// Number of process kills (default: 60, unless --minutes is given).
    #[arg(long, value_name = "N", conflicts_with = "minutes", value_parser = clap::value_parser!(u64).range(1..=1_000_000))]
    kills: Option<u64>,
    /// Run for this many minutes.
    #[arg(long, value_name = "M", value_parser = clap::value_parser!(u64).range(1..=10_000))]
    minutes: Option<u64>,
    /// Random seed for the targets and timing of faults.
    #[arg(long, value_name = "N", default_value_t = 1)]
    seed: u64,
}

#[derive(Debug, Args)]
struct PowerCutArgs {
    /// Print exactly one JSON object on standard output instead of the table.
    #[arg(long)]
    json: bool,
    /// Number of simulated power cuts for each kind of store.
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = clap::value_parser!(u64).range(1..=100_000))]
    cuts: u64,
    /// Random seed for the timing of cuts.
    #[arg(long, value_name = "N", default_value_t = 1)]
    seed: u64,
    /// Disable durable writes to check that the test detects data loss (exit status 1).
    #[arg(long)]
    without_barrier: bool,
}

#[derive(Debug, Args)]
struct StoreWriterArgs {
    /// The store to write to.
    #[arg(value_enum)]
    store: StoreKind,
    /// The store's directory.
    dir: PathBuf,
    /// Disable durable writes.
    #[arg(long)]
    without_barrier: bool,
    /// Pause once the N-th batch is written to the store's segment file (`segment=N`) or index
    /// (`index=N`).
    #[arg(long)]
    hold: Option<Hold>,
}

/// Headings of the command list in `--help`.
const GROUPS: &help::Groups = &[
    ("Local networks", &["up", "try", "demo", "page", "postgres"]),
    ("Control a network started by `up`", &hundi_town::town::paths::CONTROLS),
    ("Act for its customers", hundi_town::town::paths::CUSTOMER_CONTROLS),
    ("Settle between its banks", hundi_town::town::paths::SETTLEMENT_CONTROLS),
    ("Fault injection and conformance", &["sim", "chaos", "power-cut", "ble", "sync-peer"]),
    ("Measurements", &["bench", "limits", "risk"]),
];

fn main() -> ExitCode {
    let matches = help::grouped(Arguments::command(), GROUPS).get_matches();
    let command = Arguments::from_arg_matches(&matches).unwrap_or_else(|it| it.exit()).command;
    // `Watched` and `Network` commands handle signals themselves. `Sim`, `SyncPeer` and
    // `StoreWriter` have nothing to clean up on an interrupt.
    if !matches!(
        command,
        Command::Watched(_)
            | Command::Network(_)
            | Command::Sim(_)
            | Command::SyncPeer
            | Command::StoreWriter(_)
    ) && let Err(error) = listen_for_interrupts()
    {
        eprintln!("hundi-testnet: cannot wait for signals: {error}");
        return ExitCode::from(EXIT_LACKS);
    }
    match command {
        Command::Watched(command) => command.run(),
        Command::Network(command) => command.run(),
        Command::Bench { bench: Bench::Up(args) } => finish(args.json, bench::up::run(&args)),
        Command::Bench { bench: Bench::Sync(args) } => bench_sync(args),
        Command::Bench { bench: Bench::Village(args) } => {
            finish_bench(bench::village::run(&args), &args.output)
        }
        Command::Bench { bench: Bench::Spread(args) } => {
            finish_bench(bench::spread::run(&args), &args.output)
        }
        Command::Bench { bench: Bench::Couriers(args) } => {
            finish_bench(bench::couriers::run(&args), &args.output)
        }
        Command::Bench { bench: Bench::Settle(args) } => {
            finish_bench(bench::settle::run(&args), &args.output)
        }
        Command::Bench { bench: Bench::Shards(args) } => {
            finish(args.json, bench::shards::run(&args))
        }
        Command::Bench { bench: Bench::Crowd(args) } => finish(args.json, bench::crowd::run(&args)),
        Command::Bench { bench: Bench::Releases(args) } => {
            finish(args.json, bench::releases::run(&args))
        }
        Command::Bench { bench: Bench::Mesh(args) } => finish(args.json, bench::mesh::run(&args)),
        Command::Bench { bench: Bench::Ageing(args) } => {
            finish(args.json, bench::ageing::run(&args))
        }
        Command::Bench { bench: Bench::Http(args) } => finish(args.json, bench::http::run(&args)),
        Command::Bench { bench: Bench::Scale(args) } => finish(args.json, bench::scale::run(&args)),
        Command::Bench { bench: Bench::Routes(args) } => {
            finish(args.json, bench::routes::run(&args))
        }
        Command::Bench { bench: Bench::Counter(args) } => {
            finish(args.json, bench::customer_api::run(&args))
        }
        Command::Bench { bench: Bench::Phone(args) } => finish(args.json, bench::phone::run()),
        Command::Ble(options) => finish(options.json, ble::run(&options)),
        Command::BleInside(play) => match ble::inside::run(&play) {
            Ok(()) => ExitCode::SUCCESS,
            Err(error) => {
                eprintln!("hundi-testnet: {error:#}");
                ExitCode::from(EXIT_NOT_HELD)
            }
        },
        Command::Chaos(args) => chaos(&args),
        Command::PowerCut(args) => power_cut(&args),
        Command::StoreWriter(args) => store_writer(args),
        Command::Sim(command) => command.run(),
        Command::Limits(args) => finish(args.json, bench::limits::weeks(args.seeds)),
        Command::Risk(args) => finish(args.json, measure_risk(&args)),
        Command::SyncPeer => sync_peer(),
    }
}

fn measure_risk(args: &RiskArgs) -> anyhow::Result<Report> {
    if args.tune {
        return fraud::tune();
    }
    if args.fraud_only {
        return fraud::measure(Report::default());
    }
    fraud::measure(scored_limits::compare(args.people, args.seed, args.cases.as_deref())?)
}

fn chaos(args: &ChaosArgs) -> ExitCode {
    let kills = Until::Kills(args.kills.unwrap_or(KILLS));
    let until = args.minutes.map_or(kills, |it| Until::Elapsed(Duration::from_secs(it * 60)));
    finish(args.json, chaos::run(&chaos::Options { seed: args.seed, until }))
}

fn power_cut(args: &PowerCutArgs) -> ExitCode {
    let options =
        power_cut::Options { cuts: args.cuts, seed: args.seed, barrier: !args.without_barrier };
    finish(args.json, power_cut::run(&options))
}

fn store_writer(args: StoreWriterArgs) -> ExitCode {
    let StoreWriterArgs { store, dir, without_barrier, hold } = args;
    match write_until_stopped(WriterOptions { store, dir, barrier: !without_barrier, hold }) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => lacks(&error),
    }
}

/// Writes the requested plot and Markdown files, then prints the report.
fn finish_bench(done: anyhow::Result<Report>, output: &OutputArgs) -> ExitCode {
    let write = |file: &Path, text: String| {
        std::fs::write(file, text).with_context(|| format!("cannot write {}", file.display()))
    };
    let written = done.and_then(|report| {
        let OutputArgs { plot, markdown, .. } = output;
        plot.as_ref().map_or(Ok(()), |file| write(file, report.plot.clone()))?;
        let name = plot.as_ref().and_then(|file| file.file_name()?.to_str());
        markdown.as_ref().map_or(Ok(()), |file| write(file, report.to_markdown(name)))?;
        Ok(report)
    });
    finish(output.json, written)
}

fn sync_peer() -> ExitCode {
    match sync_peer::run(std::io::stdin().lock(), std::io::stdout().lock()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("hundi-testnet: {error}");
            ExitCode::from(EXIT_LACKS)
        }
    }
}

fn bench_sync(args: SyncArgs) -> ExitCode {
    let all = || vec![Case::Sets, Case::Villages, Case::Contacts, Case::Growth, Case::Disk];
    let (seeds, authors) = if args.quick { (3, 2_000) } else { (100, 100_000) };
    let options = bench::Options {
        seeds: args.seeds.unwrap_or(seeds),
        authors: args.authors.map_or(authors, |authors| authors as usize),
        quick: args.quick,
        cases: if args.only.is_empty() { all() } else { args.only.clone() },
    };
    if args.output.plot.is_some() && !options.cases.contains(&Case::Growth) {
        eprintln!("hundi-testnet: --plot draws the case growth, which --only leaves out");
        return ExitCode::from(EXIT_USAGE);
    }
    finish_bench(bench::run(&options), &args.output)
}
