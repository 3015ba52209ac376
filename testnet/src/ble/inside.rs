//! The part of the Bluetooth tests that runs inside the virtual machine (guest): runs the scenarios
//! in order, and prints one result line for each on standard output.

mod node;
mod scenarios;

use super::report::ScenarioResult;
use super::{Machine, Play, RESULT_PREFIX};
use crate::bench::measure::Spread;
use anyhow::{Context, Result, ensure};
use node::Node;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Instant, SystemTime};

/// Directory of the test payload (binaries and device data) inside the guest.
const PAYLOAD: &str = "/payload";

/// Log file of `bluetoothd`, where the guest also records its crashes.
const DAEMON_LOG: &str = "/tmp/bluetoothd.log";

/// Number of log lines printed for a failed scenario.
const TAIL_LINES: usize = 60;

/// Summary and measurements of a successful scenario.
#[derive(Debug, Default)]
struct Observations {
    text: String,
    figures: BTreeMap<String, u64>,
}

impl From<String> for Observations {
    fn from(text: String) -> Self {
        Self { text, figures: BTreeMap::new() }
    }
}

impl Observations {
    /// Records the median, 95th percentile and maximum of some durations.
    fn record_percentiles(&mut self, name: &str, ms: impl Iterator<Item = u64>) {
        let Spread { p50, p95, max, .. } = Spread::of(ms);
        for (of, ms) in [("p50", p50), ("p95", p95), ("max", max)] {
            self.figures.insert(format!("{name}_{of}_ms"), ms);
        }
    }
}

/// Test context shared by the scenarios that run in the virtual machine.
#[derive(Debug)]
struct Guest {
    payload: PathBuf,
    /// Number of nodes started so far, used to give each a unique log file.
    started: u32,
    /// Log files of the nodes started by the current scenario.
    logs: Vec<PathBuf>,
    /// IDs of the payments that payees accepted, which the bank must later settle.
    accepted: Vec<String>,
    payments: u64,
    /// Whether to print the logs of every scenario, not only of failed ones.
    shows_logs: bool,
}

/// Returns the names of all scenarios.
pub(super) fn names() -> Vec<&'static str> {
    Machine::ALL.into_iter().flat_map(|machine| selected_names(machine, &[])).collect()
}

/// Returns the names of the scenarios for this virtual machine configuration that are listed in
/// `only`, or all of them if `only` is empty.
pub(super) fn selected_names(machine: Machine, only: &[String]) -> Vec<&'static str> {
    let names = scenarios::for_machine(machine).iter().map(|(name, _)| *name);
    names.filter(|name| only.is_empty() || only.iter().any(|only| only == name)).collect()
}

/// Runs the selected scenarios.
///
/// # Errors
/// Fails, after running all of them, if any scenario failed.
pub fn run(options: &Play) -> Result<()> {
    let payload = PathBuf::from(PAYLOAD);
    let mut guest = Guest {
        payload,
        started: 0,
        logs: Vec::new(),
        accepted: Vec::new(),
        payments: options.payments,
        shows_logs: options.logs,
    };
    let mut failed = 0;
    let all = Machine::ALL.into_iter().flat_map(scenarios::for_machine);
    for (name, play) in all.filter(|(name, _)| options.only.iter().any(|only| only == name)) {
        let held = guest.run_scenario(name, *play);
        failed += u32::from(!held.held);
        println!("{RESULT_PREFIX}{}", serde_json::to_string(&held)?);
    }
    ensure!(failed == 0, "{failed} scenarios did not hold");
    Ok(())
}

impl Guest {
    fn run_scenario(
        &mut self,
        name: &str,
        play: fn(&mut Self) -> Result<Observations>,
    ) -> ScenarioResult {
        let start = Instant::now();
        let fallen = daemon_crashes();
        self.logs.clear();
        let played = play(self);
        for log in &self.logs {
            if self.shows_logs {
                println!("{name}: {}\n{}", log.display(), read_log(log));
            } else if played.is_err() {
                eprintln!("{name}: {}\n{}", log.display(), tail(log));
            }
        }
        let ms = u64::try_from(start.elapsed().as_millis()).unwrap_or(u64::MAX);
        let (held, mut seen) = match played {
            Ok(seen) => (true, seen),
            Err(error) => (false, Observations::from(format!("{error:#}"))),
        };
        let falls = daemon_crashes().saturating_sub(fallen);
        if falls > 0 {
            seen.figures.insert(format!("{name}_daemon_falls"), falls);
        }
        let scenario = name.to_owned();
        ScenarioResult { scenario, held, seen: seen.text, ms, figures: seen.figures }
    }

    fn dir(&self, name: &str) -> PathBuf {
        self.payload.join("people").join(name)
    }

    fn bank(&self) -> PathBuf {
        self.payload.join("bank")
    }

    fn program(&self, name: &str) -> PathBuf {
        self.payload.join(name)
    }

    /// Starts the named person's device on a Bluetooth adapter, with no network peers.
    fn start(&mut self, name: &'static str, adapter: &str, more: &[&str]) -> Result<Node> {
        let args = [&["--ble", adapter, "--reach", "none"], more].concat();
        let node = self.start_node(name, &args)?;
        node.await_bluetooth()?;
        Ok(node)
    }

    fn start_node(&mut self, name: &'static str, args: &[&str]) -> Result<Node> {
        self.started += 1;
        let log = self.payload.join(format!("{name}-{}.log", self.started));
        self.logs.push(log.clone());
        Node::start(&self.program("hundi"), name, self.dir(name), log, args)
    }

    /// Starts a payer and a payee on separate adapters.
    fn pair(&mut self, more: &[&str]) -> Result<(Node, Node)> {
        let payee = self.start("ravi", "hci0", more)?;
        let payer = self.start("asha", "hci1", more)?;
        Ok((payer, payee))
    }
}

/// Kills and restarts `bluetoothd`, as a crash or an upgrade would. If given, `configuration`
/// replaces its `main.conf`.
fn restart_bluetoothd(configuration: Option<&str>) -> Result<()> {
    control_daemon("kill")?;
    if let Some(text) = configuration {
        std::fs::write("/etc/bluetooth/main.conf", text).context("main.conf")?;
    }
    std::thread::sleep(std::time::Duration::from_secs(1));
    control_daemon("start")?;
    node::until(|| Ok(has_adapters())).context("the daemon does not come back")
}

/// Returns whether `bluetoothd` has registered both adapters.
fn has_adapters() -> bool {
    ["hci0", "hci1"].into_iter().all(|adapter| {
        let mut command = Command::new("dbus-send");
        command.args(["--system", "--print-reply", "--dest=org.bluez"]);
        command.arg(format!("/org/bluez/{adapter}"));
        command.arg("org.freedesktop.DBus.Properties.Get");
        command.args(["string:org.bluez.Adapter1", "string:Address"]);
        command.stdout(Stdio::null()).stderr(Stdio::null());
        command.status().is_ok_and(|status| status.success())
    })
}

fn control_daemon(what: &str) -> Result<()> {
    let status = Command::new("bluetooth-daemon").arg(what).status();
    ensure!(status.context("bluetooth-daemon")?.success(), "bluetooth-daemon {what}");
    Ok(())
}

/// Returns how often `bluetoothd` has crashed. The guest restarts it automatically, as real systems
/// do.
fn daemon_crashes() -> u64 {
    u64::try_from(count_in_log(Path::new(DAEMON_LOG), "bluetoothd fell over")).unwrap_or(u64::MAX)
}

fn read_log(log: &Path) -> String {
    std::fs::read_to_string(log).unwrap_or_default()
}

/// Returns the last `TAIL_LINES` lines of a log.
fn tail(log: &Path) -> String {
    let text = read_log(log);
    let lines: Vec<&str> = text.lines().collect();
    lines[lines.len().saturating_sub(TAIL_LINES)..].join("\n")
}

/// Returns the timestamp of the last log line that contains `what`.
fn last_logged(log: &Path, what: &str) -> Result<SystemTime> {
    let text = read_log(log);
    let line = text.lines().rev().find(|line| line.contains(what)).context("nothing is logged")?;
    let at = line.split_whitespace().next().unwrap_or_default();
    humantime::parse_rfc3339(at).with_context(|| format!("{at} is no time"))
}

/// Counts the occurrences of `what` in a log.
fn count_in_log(log: &Path, what: &str) -> usize {
    read_log(log).matches(what).count()
}
