//! End-to-end Bluetooth tests. Real `hundi` processes communicate through BlueZ and virtual
//! controllers in a disposable virtual machine (`testnet/ble/guest.sh`). On the host, this module
//! enrols devices at a bank and packages them. In the guest, the same binary runs the scenarios
//! ([`inside`]) and prints each result.

pub mod cost;
pub mod inside;
mod pack;
mod report;

use crate::town::paths::Binaries;
use crate::town::process::check_interrupted;
use crate::town::progress::Progress;
use crate::town::report::Report;
use anyhow::{Context, Result, bail};
use clap::Args;
use report::{Results, ScenarioResult};
use std::io::{BufRead, BufReader, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Instant;

/// Prefix of the guest console lines that carry a scenario result.
const RESULT_PREFIX: &str = "HUNDI-BLE ";
/// Exit status of `guest.sh` when a prerequisite is missing.
const EXIT_MISSING_PREREQUISITE: i32 = 3;
/// Base timeout for a run of the virtual machine, in seconds. Generous because the machine is
/// emulated.
const GUEST_TIMEOUT_S: u64 = 1_200;
/// Time added to the virtual machine's timeout for each payment whose latency is measured, in
/// seconds.
const PAYMENT_TIMEOUT_S: u64 = 40;

/// Options for the Bluetooth tests.
#[derive(Clone, Debug, Args)]
pub struct Options {
    /// Print exactly one JSON object on standard output instead of the table.
    #[arg(long)]
    pub json: bool,
    /// Keep the guest's files and console log here (default: a temporary directory).
    #[arg(long, value_name = "DIR")]
    pub dir: Option<PathBuf>,
    #[command(flatten)]
    /// The scenarios to run.
    pub play: Play,
}

/// Scenario selection and options.
#[derive(Clone, Debug, Args)]
pub struct Play {
    /// Number of timed payments per transport (GATT and L2CAP).
    #[arg(long, value_name = "N", default_value_t = 50, value_parser = clap::value_parser!(u64).range(1..=1_000))]
    pub payments: u64,
    /// Print device logs to the guest console for all scenarios, not only failed ones. Use `--dir`
    /// to keep them.
    #[arg(long)]
    pub logs: bool,
    /// Run only these scenarios.
    #[arg(value_name = "SCENARIO", value_parser = inside::names())]
    pub only: Vec<String>,
}

/// Runs the scenarios in a virtual machine.
///
/// # Errors
/// Fails if a prerequisite is missing, or on interruption. Failed scenarios are listed in the
/// report instead.
pub fn run(options: &Options) -> Result<Report> {
    let progress = Progress::new(Instant::now());
    let binaries = Binaries::find()?;
    let temporary = tempfile::Builder::new().prefix("hundi-ble-").tempdir();
    let temporary = temporary.context("cannot make a temporary directory")?;
    let dir = options.dir.as_deref().unwrap_or(temporary.path());
    progress.say("a bank enrols people; their devices are packed up");
    let payload = pack::pack(dir, &binaries, &options.play)?;
    let mut facts = Results { offers: cost::count()?, ..Results::default() };
    let within_s = GUEST_TIMEOUT_S + PAYMENT_TIMEOUT_S * options.play.payments;
    for machine in Machine::ALL {
        let names = inside::selected_names(machine, &options.play.only);
        if names.is_empty() {
            continue;
        }
        progress.say(&format!("{machine} starts; the first time it is built first"));
        pack::prepare(&payload, machine, &names, &options.play)?;
        run_guest(&payload, machine, within_s, &progress, &mut facts)?;
    }
    Ok(facts.report(progress.elapsed_ms()))
}

/// Bluetooth hardware configuration of the virtual machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Machine {
    /// Two adapters that support one connection each.
    Pair,
    /// Four adapters that support several connections. One is the peripheral for all the others.
    Crowd,
}

impl Machine {
    const ALL: [Self; 2] = [Self::Pair, Self::Crowd];
}

impl std::fmt::Display for Machine {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str(match self {
            Self::Pair => "a machine with two Bluetooth adapters",
            Self::Crowd => "a machine with four",
        })
    }
}

/// Boots the virtual machine and collects the scenario results from its console. Saves the console
/// log next to the `payload` directory.
fn run_guest(
    payload: &Path,
    machine: Machine,
    within_s: u64,
    progress: &Progress,
    facts: &mut Results,
) -> Result<()> {
    let console_file = payload.with_extension(format!("{machine:?}.console").to_lowercase());
    let mut console = std::fs::File::create(&console_file).context("the guest's console")?;
    let mut command = Command::new("bash");
    command.arg(guest_script()).arg("run").arg(payload).arg(within_s.to_string());
    command.env("HUNDI_GUEST_MB", pack::GUEST_MB.to_string());
    command.stdin(Stdio::null()).stdout(Stdio::piped());
    let mut child =
        command.spawn().with_context(|| format!("cannot run {}", guest_script().display()))?;
    let stdout = child.stdout.take().context("the guest's console")?;
    for line in BufReader::new(stdout).lines() {
        check_interrupted()?;
        let line = line.context("the guest's console")?;
        writeln!(console, "{line}").context("the guest's console")?;
        let Some(said) = line.strip_prefix(RESULT_PREFIX) else { continue };
        let held: ScenarioResult = serde_json::from_str(said).context("what the guest said")?;
        progress.say(&held.to_string());
        facts.scenarios.push(held);
    }
    let status = child.wait().context("the guest")?;
    check_interrupted()?;
    if status.code() == Some(EXIT_MISSING_PREREQUISITE) {
        bail!("the machine with Bluetooth cannot be had: see above");
    }
    if !status.success() && facts.scenarios.iter().all(|held| held.held) {
        let tail = tail(&console_file);
        facts.scenarios.push(ScenarioResult::failure(
            "the guest runs to its end",
            format!("{status}\n{tail}"),
        ));
    }
    Ok(())
}

/// Returns the path of the script that builds and runs the virtual machine.
fn guest_script() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("ble/guest.sh")
}

/// Returns the last 40 lines of the guest's console log.
fn tail(console: &Path) -> String {
    let text = std::fs::read_to_string(console).unwrap_or_default();
    let lines: Vec<&str> = text.lines().collect();
    lines[lines.len().saturating_sub(40)..].join("\n")
}
