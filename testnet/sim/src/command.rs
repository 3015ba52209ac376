//! The `hundi-testnet sim` command. It runs consecutive seeds, and prints progress, failures and
//! the commands that reproduce them.

use super::canary::Bug;
use super::coverage::{Case, Coverage};
use super::cpu_time::thread_ns;
use super::parallel::{run_seeds_in_order, seed_of};
use super::payments::{COLUMNS, Row, count_settled};
use super::replay::{record_with_payments, replay};
use super::report::Counters;
use super::scenario::{Fixed, Scenario};
use super::shrink::shrink;
use super::{Run, run_with_payments, village};
use anyhow::{Context, Result};
use clap::{Args, Subcommand};
use data_encoding::HEXLOWER;
use hundi_programs::{EXIT_LACKS, EXIT_NOT_HELD, EXIT_USAGE};
use serde_json::{Value, json};
use std::fmt;
use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

/// The simulator's command of `hundi-testnet`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Run the deterministic simulator with fault injection.
    Sim(SimArgs),
}

impl Command {
    /// Runs the command and prints its result. It has nothing to clean up, so signals need no
    /// handler.
    pub fn run(self) -> ExitCode {
        let Self::Sim(args) = &self;
        let outcome = match follow(args) {
            None => sim(args).map(|outcome| {
                let text =
                    if args.json { outcome.to_json().to_string() } else { outcome.to_string() };
                (text, outcome.held())
            }),
            Some(followed) => followed.map(|(value, same)| (format!("{value:#}"), same)),
        };
        match outcome {
            Ok((text, held)) => {
                println!("{text}");
                if held { ExitCode::SUCCESS } else { ExitCode::from(EXIT_NOT_HELD) }
            }
            Err(error) => {
                eprintln!("hundi-testnet: {error}");
                ExitCode::from(match error {
                    SimError::Usage(_) => EXIT_USAGE,
                    SimError::Failed(_) => EXIT_LACKS,
                })
            }
        }
    }
}

/// Options of the simulator.
#[derive(Clone, Debug, Args)]
pub struct SimArgs {
    /// The first seed.
    #[arg(long, value_name = "N", default_value_t = 1)]
    seed: u64,
    /// Derive the first seed from a text, such as a commit hash.
    #[arg(long, value_name = "TEXT", conflicts_with = "seed")]
    seed_of: Option<String>,
    /// Number of consecutive seeds to run.
    #[arg(long, value_name = "N", default_value_t = 1)]
    runs: u64,
    /// Number of parallel runs. Does not affect the results.
    #[arg(long, value_name = "N", default_value_t = 1)]
    jobs: usize,
    /// Number of phones, including adversaries (default: chosen by the seed).
    #[arg(long, value_name = "N")]
    nodes: Option<u32>,
    /// Number of gateways.
    #[arg(long, value_name = "N")]
    gateways: Option<u32>,
    /// Virtual hours of payments, faults and attacks.
    #[arg(long, value_name = "H")]
    hours: Option<u32>,
    /// Scenario overrides, as a JSON file or inline JSON. See docs/internals/simulator.md.
    #[arg(long, value_name = "FILE")]
    scenario: Option<String>,
    /// Simulate this many weeks of a village that only a courier reaches.
    #[arg(long, value_name = "WEEKS", conflicts_with_all = ["gateways", "hours", "scenario"])]
    village: Option<u32>,
    /// Print exactly one JSON object on standard output instead of a summary.
    #[arg(long)]
    json: bool,
    /// Write one row for each payment of every seed to this CSV file.
    #[arg(long, value_name = "FILE", conflicts_with = "replay")]
    csv: Option<PathBuf>,
    /// Report a failing seed without shrinking its scenario.
    #[arg(long)]
    no_shrink: bool,
    /// Inject a deliberate bug, to test the checkers.
    #[arg(long, value_name = "BUG", value_enum)]
    canary: Option<Bug>,
    /// Run one seed and write every event, with the trace digest after it, to this file.
    #[arg(long, value_name = "FILE", conflicts_with = "runs")]
    record: Option<PathBuf>,
    /// Replay a recording, compare each event, and show the final state of the nodes.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["record", "seed", "seed_of", "runs", "scenario"])]
    replay: Option<PathBuf>,
    /// With --replay: stop after this event number.
    #[arg(long, value_name = "N", requires = "replay")]
    until: Option<u64>,
    /// With --replay: show only this node. Gateways are numbered first, then phones.
    #[arg(long, value_name = "N", requires = "replay")]
    node: Option<u32>,
}

impl SimArgs {
    fn first_seed(&self) -> u64 {
        self.seed_of.as_deref().map_or(self.seed, seed_of)
    }

    fn overrides(&self) -> Result<Fixed> {
        let parts = self.scenario.as_ref().map(|text| read_scenario_json(text)).transpose()?;
        let (nodes, gateways, hours) = (self.nodes, self.gateways, self.hours);
        Ok(Fixed { nodes, gateways, hours, parts })
    }
}

fn read_scenario_json(text: &str) -> Result<Value> {
    if text.trim_start().starts_with('{') {
        return serde_json::from_str(text).context("the scenario is not JSON");
    }
    let file = std::fs::read_to_string(text).with_context(|| format!("cannot read {text}"))?;
    serde_json::from_str(&file).with_context(|| format!("{text} is not JSON"))
}

/// The file that `--csv` names.
struct PaymentsFile<'a> {
    path: &'a Path,
    file: File,
}

impl<'a> PaymentsFile<'a> {
    /// Creates the file with its header, which a run without payments also needs.
    fn create(path: &'a Path) -> Result<Self> {
        let failed = || format!("cannot write {}", path.display());
        let mut file = File::create(path).with_context(failed)?;
        writeln!(file, "{}", COLUMNS.join(",")).with_context(failed)?;
        Ok(Self { path, file })
    }

    /// Appends one run in a single write, so that an interrupted command leaves whole runs.
    fn append(&mut self, rows: &[Row]) -> Result<()> {
        let mut writer = csv::WriterBuilder::new().has_headers(false).from_writer(Vec::new());
        rows.iter().try_for_each(|row| writer.serialize(row))?;
        let written = self.file.write_all(&writer.into_inner()?);
        written.with_context(|| format!("cannot write {}", self.path.display()))
    }
}

/// Aggregated results of a set of runs.
#[derive(Debug, Default)]
struct Outcome {
    runs: u64,
    failed: Vec<Run>,
    counters: Counters,
    /// The number of `counters.payments` that settled in full.
    payments_settled: u64,
    coverage: Coverage,
    digest: blake3::Hasher,
    minutes: u64,
    cpu_ns: u64,
}

/// The reason why the command could not complete.
#[derive(Debug, thiserror::Error)]
enum SimError {
    /// The options do not describe a valid scenario.
    #[error("{0:#}")]
    Usage(anyhow::Error),
    /// The simulator itself failed.
    #[error("{0:#}")]
    Failed(anyhow::Error),
}

/// Runs the requested seeds, printing progress to standard error.
///
/// # Errors
/// See [`SimError`]. Invariant violations are reported in the [`Outcome`] instead.
fn sim(args: &SimArgs) -> Result<Outcome, SimError> {
    let fixed = args.overrides().map_err(SimError::Usage)?;
    let file = args.csv.as_deref().map(PaymentsFile::create).transpose();
    let mut file = file.map_err(SimError::Usage)?;
    let mut outcome = Outcome::default();
    let first = args.first_seed();
    let run_seed = |seed| {
        let village = args.village.map(|weeks| village::overrides(seed, args.nodes, weeks));
        let scenario = Scenario::of(seed, village.as_ref().unwrap_or(&fixed));
        let scenario = scenario.map_err(SimError::Usage)?;
        let from = thread_ns();
        let made = run_or_record(args, seed, &scenario).map_err(SimError::Failed)?;
        Ok((made, thread_ns().saturating_sub(from)))
    };
    run_seeds_in_order(first..first.saturating_add(args.runs), args.jobs, run_seed, |lived| {
        let ((made, rows), cpu_ns): ((Run, Vec<Row>), u64) = lived?;
        if let Some(file) = &mut file {
            file.append(&rows).map_err(SimError::Failed)?;
        }
        let settled = count_settled(&rows);
        print_progress(&made, settled, cpu_ns);
        let failed = made.violation.is_some().then(|| made.clone());
        outcome.add(&made, settled, cpu_ns);
        if let Some(failed) = failed {
            let least = match args.no_shrink || failed.scenario.ways.courier.is_some() {
                true => failed,
                false => shrink(&failed, args.canary).map_err(SimError::Failed)?,
            };
            eprintln!("{}", reproduce(&least));
            outcome.failed.push(least);
        }
        Ok(())
    })?;
    Ok(outcome)
}

fn run_or_record(args: &SimArgs, seed: u64, scenario: &Scenario) -> Result<(Run, Vec<Row>)> {
    let Some(file) = &args.record else { return run_with_payments(seed, scenario, args.canary) };
    let (run, text, rows) = record_with_payments(seed, scenario, args.canary)?;
    std::fs::write(file, text).with_context(|| format!("cannot write {}", file.display()))?;
    Ok((run, rows))
}

/// Replays the recording given by `--replay`, if any. Returns a JSON report, and whether the run
/// matched the recording.
///
/// # Errors
/// See [`SimError`].
fn follow(args: &SimArgs) -> Option<Result<(Value, bool), SimError>> {
    let file = args.replay.as_ref()?;
    let followed = std::fs::read_to_string(file)
        .with_context(|| format!("cannot read {}", file.display()))
        .and_then(|text| replay(&text, args.until, args.node, args.canary));
    Some(followed.map_err(SimError::Usage).map(|followed| {
        let same = followed.differs.is_none();
        let value = json!({
            "events": followed.events, "differs_at": followed.differs,
            "violation": followed.violation, "nodes": followed.nodes,
        });
        (value, same)
    }))
}

fn print_progress(run: &Run, settled: u64, cpu_ns: u64) {
    let Run { seed, scenario, counters, .. } = run;
    let verdict = run.violation.as_ref().map_or("ok".into(), |violation| violation.to_string());
    eprintln!(
        "seed {seed}: {verdict} ({} phones, {} adversaries, {} min; {} payments, {} settled, {} \
         contacts, {} faults, {} crashes; calm after {} min; {} ms)",
        scenario.nodes,
        scenario.adversaries.len(),
        scenario.minutes,
        counters.payments,
        settled,
        counters.contacts,
        counters.faults,
        counters.crashes,
        counters.calm_minutes,
        cpu_ns / 1_000_000
    );
}

/// Formats a run's violation and the command line that reproduces it.
fn reproduce(run: &Run) -> String {
    let what = run.violation.as_ref().map(ToString::to_string).unwrap_or_default();
    let scenario = serde_json::to_string(&run.scenario).unwrap_or_default();
    format!("{what}\n  hundi-testnet sim --no-shrink --seed {} --scenario '{scenario}'", run.seed)
}

impl Outcome {
    fn add(&mut self, run: &Run, payments_settled: u64, cpu_ns: u64) {
        self.runs += 1;
        self.payments_settled += payments_settled;
        self.counters.add(&run.counters);
        self.coverage.add(&run.coverage);
        self.digest.update(&run.trace_digest);
        self.minutes += u64::from(run.scenario.minutes);
        self.cpu_ns += cpu_ns;
    }

    /// Whether all invariants held in every run.
    fn held(&self) -> bool {
        self.failed.is_empty()
    }

    /// Returns the total simulated hours, counted per run and not per phone.
    fn village_hours(&self) -> f64 {
        Duration::from_millis(self.minutes * 1_000 / 60).as_secs_f64()
    }

    fn digest(&self) -> String {
        HEXLOWER.encode(self.digest.finalize().as_bytes())
    }

    /// Returns the report that `--json` prints.
    fn to_json(&self) -> Value {
        let seeds: Vec<u64> = self.failed.iter().map(|run| run.seed).collect();
        let failures: Vec<Value> = self.failed.iter().map(|run| {
            json!({ "seed": run.seed, "violation": run.violation, "reproduce": reproduce(run) })
        }).collect();
        let missing: Vec<String> = self.coverage.missing().iter().map(case_name).collect();
        json!({
            "runs": self.runs,
            "failed": self.failed.len(),
            "failing_seeds": seeds,
            "failures": failures,
            "trace_digest": self.digest(),
            "payments": self.counters.payments,
            "payments_settled": self.payments_settled,
            "faults": self.counters.faults,
            "village_hours": self.village_hours(),
            "cpu_s": Duration::from_nanos(self.cpu_ns).as_secs_f64(),
            "counters": self.counters,
            "coverage": { "reached": self.coverage.reached(), "never_reached": missing },
        })
    }
}

/// A human-readable summary.
impl fmt::Display for Outcome {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Counters { payments, faults, crashes, contacts, .. } = self.counters;
        let (settled, missing) = (self.payments_settled, self.coverage.missing());
        write!(
            out,
            "{} runs, {} failed: {payments} payments, {settled} settled, {faults} faults, \
             {crashes} crashes, {contacts} contacts\n{} village hours in {} ms of processor time\n\
             coverage: {} cases of fault, adversary and state reached, {} never\ntrace {}",
            self.runs,
            self.failed.len(),
            self.village_hours(),
            self.cpu_ns / 1_000_000,
            self.coverage.reached(),
            missing.len(),
            self.digest(),
        )
    }
}

/// Formats a coverage case as `fault x adversary x state`.
fn case_name((fault, adversary, state): &Case) -> String {
    let word = |value: Value| value.as_str().unwrap_or_default().to_owned();
    let adversary = adversary.map_or("honest".into(), |it| word(json!(it)));
    format!("{} x {adversary} x {}", word(json!(fault)), word(json!(state)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Parser;
    use std::collections::{BTreeMap, BTreeSet};

    /// Two payments on seed 1. On seed 2, eight payments and a double spend.
    const SCENARIO: &str = r#"{
        "nodes": 5, "gateways": 1, "banks": 1, "minutes": 6, "payments_per_hour": 30, "faults": {},
        "adversaries": ["double-spender"], "ways": {}, "visits": false, "radio": { "villages": 1 }
    }"#;

    #[derive(Parser)]
    struct CommandLine {
        #[command(flatten)]
        args: SimArgs,
    }

    fn sim_to_csv(file: &Path) -> Result<Outcome, SimError> {
        let words = ["sim", "--runs", "2", "--scenario", SCENARIO, "--csv", file.to_str().unwrap()];
        sim(&CommandLine::try_parse_from(words).unwrap().args)
    }

    #[test]
    fn csv_has_a_row_per_payment_and_agrees_with_the_summary() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("payments.csv");
        let outcome = sim_to_csv(&file).unwrap();
        let mut reader = csv::Reader::from_path(&file).unwrap();
        let rows: Vec<BTreeMap<String, String>> =
            reader.deserialize().map(|row| row.unwrap()).collect();
        let seeds: BTreeSet<&str> = rows.iter().map(|it| it["seed"].as_str()).collect();
        assert_eq!(seeds, BTreeSet::from(["1", "2"]));

        let reported: Vec<_> = rows.iter().filter(|it| it["reported"] == "true").collect();
        let settled: Vec<_> = reported.iter().filter(|it| it["outcome"] == "settled").collect();
        assert_eq!(reported.len() as u64, outcome.counters.payments);
        assert!(!settled.is_empty() && (settled.len() as u64) < outcome.counters.settled);
        let summary = format!("{} payments, {} settled", reported.len(), settled.len());
        assert!(outcome.to_string().contains(&summary), "{outcome}");
        for row in settled {
            let times = ["signed_ms", "at_bank_ms", "decided_ms"];
            assert!(times.map(|it| row[it].parse::<u64>().unwrap()).is_sorted(), "{row:?}");
            assert_eq!(row["amount_minor"], row["paid_minor"]);
            assert!(row["payer_honest"] == "true" && row["payer"] != row["payee"], "{row:?}");
        }

        let forged: Vec<_> = rows.iter().filter(|it| it["reported"] == "false").collect();
        assert!(!forged.is_empty());
        for row in forged {
            let payer = (&*row["payer_honest"], &*row["payer_adversary"]);
            assert_eq!(payer, ("false", "double-spender"));
        }
    }

    #[test]
    fn unwritable_csv_file_is_a_usage_error() {
        let dir = tempfile::tempdir().unwrap();
        let outcome = sim_to_csv(&dir.path().join("missing/payments.csv"));
        assert!(matches!(outcome, Err(SimError::Usage(_))));
    }

    #[test]
    fn every_csv_column_is_documented() {
        let page = include_str!("../../../docs/internals/simulator.md");
        for column in COLUMNS {
            assert!(page.contains(&format!("`{column}`")), "{column}");
        }
    }
}
