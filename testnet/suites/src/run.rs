//! Runs the stages of a test run: keeps the output of each in a log, and reports times and
//! failures. Tests run under cargo-nextest where it is installed, and under Rust's own harness
//! otherwise.

use crate::inventory::{Binary, TARGETS, Test};
use crate::need::on_path;
use anyhow::{Context, Result};
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Instant;

/// Results and log directory of the stages run so far.
#[derive(Debug)]
pub(crate) struct Stages {
    logs: PathBuf,
    /// Each finished stage's name, duration in seconds, and whether it passed.
    pub(crate) done: Vec<(String, u64, bool)>,
}

impl Stages {
    pub(crate) fn new(logs: PathBuf) -> Result<Self> {
        fs::create_dir_all(&logs).with_context(|| format!("cannot create {}", logs.display()))?;
        Ok(Self { logs, done: Vec::new() })
    }

    pub(crate) fn log(&self, name: &str) -> PathBuf {
        self.logs.join(format!("{name}.log"))
    }

    /// Runs all commands of a stage, continuing after failures. Returns whether all passed.
    pub(crate) fn run(
        &mut self,
        name: &str,
        commands: impl IntoIterator<Item = Command>,
    ) -> Result<bool> {
        println!("== {name}");
        let (started, mut passed) = (Instant::now(), true);
        let mut log = File::create(self.log(name))?;
        for command in commands {
            passed &= tee(command, &mut log)?;
        }
        self.record(name, started, passed);
        Ok(passed)
    }

    pub(crate) fn record(&mut self, name: &str, started: Instant, passed: bool) {
        let seconds = started.elapsed().as_secs();
        println!("== {name}: {} in {seconds} s", if passed { "ok" } else { "FAILED" });
        self.done.push((name.to_owned(), seconds, passed));
    }
}

/// Runs a command, copying its stdout and stderr to standard output and to the log. Returns whether
/// it succeeded.
fn tee(mut command: Command, log: &mut File) -> Result<bool> {
    let (mut output, writer) = io::pipe()?;
    command.stdin(Stdio::null()).stdout(writer.try_clone()?).stderr(writer);
    let program = command.get_program().display().to_string();
    let mut child = command.spawn().with_context(|| format!("cannot start {program}"))?;
    // Close this process's write ends of the pipe, or the read loop would never see end of file.
    drop(command);
    let mut buffer = [0; 8192];
    while let length @ 1.. = output.read(&mut buffer)? {
        io::stdout().write_all(&buffer[..length])?;
        log.write_all(&buffer[..length])?;
    }
    Ok(child.wait()?.success())
}

/// Returns the commands that run exactly these tests. `prefix` is an optional wrapper program with
/// its arguments.
pub(crate) fn test_commands(tests: &[&Test], prefix: &[&Path]) -> Vec<Command> {
    let mut by_binary: BTreeMap<&Binary, Vec<&str>> = BTreeMap::new();
    for test in tests {
        by_binary.entry(&test.binary).or_default().push(&test.name);
    }
    // Use two threads per core, because many tests wait on processes, databases and disks.
    let threads = format!(
        "--test-threads={}",
        2 * std::thread::available_parallelism().map_or(1, usize::from)
    );
    let command = |program: &Path| {
        let words = [prefix, &[program]].concat();
        let mut command = Command::new(words[0]);
        command.args(&words[1..]).env("HUNDI_PROGRAMS_BUILT", "1");
        command
    };
    if on_path("cargo-nextest") {
        let mut nextest = command(Path::new("cargo"));
        nextest.args([
            "nextest",
            "run",
            "--config-file=testnet/suites/nextest.toml",
            "--run-ignored=all",
            &threads,
        ]);
        nextest.args(TARGETS);
        for (binary, names) in by_binary {
            nextest.args(
                names
                    .iter()
                    .map(|name| format!("--filterset=binary_id(={}) & test(={name})", binary.id)),
            );
        }
        return vec![nextest];
    }
    let harness = |(binary, names): (&Binary, Vec<&str>)| {
        // Kill a hung test binary after an hour, so that it cannot block CI. The harness names slow
        // tests after a minute.
        let mut harness = command(Path::new("timeout"));
        harness.args(["--foreground", "--kill-after=10", "1h"]).arg(&binary.path);
        harness
            .current_dir(&binary.package_dir)
            .args(["--include-ignored", "--exact", &threads])
            .args(names);
        harness
    };
    by_binary.into_iter().map(harness).collect()
}
