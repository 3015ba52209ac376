//! Runs the stages of a test run: keeps the output of each in a log, and reports times and
//! failures. Each test has a process of its own, so that it can be timed and resumed.

use crate::inventory::Test;
use crate::results::Results;
use anyhow::{Context, Result, ensure};
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Read, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

/// Silence after which the tests that are still running are named.
const NOTICE_INTERVAL: Duration = Duration::from_secs(60);
/// Time between looks at the running tests, and so the precision of their times.
const POLL_INTERVAL: Duration = Duration::from_millis(4);

/// Results and log directory of the stages run so far.
#[derive(Debug)]
pub(crate) struct Stages {
    logs: PathBuf,
    pub(crate) results: Results,
    /// Each finished stage's name, duration in seconds, and whether it passed.
    pub(crate) done: Vec<(String, u64, bool)>,
}

impl Stages {
    /// Continues the results in `logs` if they are of `tree`.
    pub(crate) fn new(logs: PathBuf, tree: Option<u64>) -> Result<Self> {
        fs::create_dir_all(&logs).with_context(|| format!("cannot create {}", logs.display()))?;
        let results = Results::open(&logs.join("results.tsv"), tree)?;
        Ok(Self { logs, results, done: Vec::new() })
    }

    pub(crate) fn log(&self, name: &str) -> PathBuf {
        self.logs.join(format!("{name}.log"))
    }

    /// Runs a stage that is one command. Returns whether it passed.
    pub(crate) fn run(&mut self, name: &str, command: Command) -> Result<bool> {
        println!("== {name}");
        let started = Instant::now();
        let passed = tee(command, &mut File::create(self.log(name))?)?;
        self.record(name, started, passed);
        Ok(passed)
    }

    /// Runs the tests of a suite with the extra variables `env`, continuing after failures. `key`
    /// names a test in the results.
    pub(crate) fn run_tests(
        &mut self,
        suite: &str,
        tests: &[&Test],
        env: &[(&str, String)],
        key: impl Fn(&Test) -> String,
    ) -> Result<()> {
        println!("== {suite}: {} tests", tests.len());
        let (started, mut log) = (Instant::now(), File::create(self.log(suite))?);
        let mut say = |text: String| {
            print!("{text}");
            log.write_all(text.as_bytes())
        };
        // Two tests per core, because many wait on processes, databases and disks.
        let jobs = 2 * std::thread::available_parallelism().map_or(1, usize::from);
        let mut waiting = tests.iter().enumerate();
        let (mut running, mut failed) = (Vec::new(), Vec::new());
        loop {
            for (at, test) in waiting.by_ref().take(jobs - running.len()) {
                let output = self.logs.join(format!("{suite}-{at}.out"));
                let child = start(test, env, File::create(&output)?)?;
                running.push(Job { test, child, started: Instant::now(), output });
            }
            if running.is_empty() {
                break;
            }
            let (Job { test, started, output, .. }, status) = wait_for_any(&mut running)?;
            let took = started.elapsed();
            self.results.add(suite, &key(test), took, status.success())?;
            let word = if status.success() { "ok" } else { "FAILED" };
            say(format!("{word:6} {:7} ms {test}\n", took.as_millis()))?;
            // A failed test's file stays, in case the run is interrupted.
            if status.success() {
                fs::remove_file(output)?;
            } else {
                let text = String::from_utf8_lossy(&fs::read(&output)?).into_owned();
                failed.push(format!("\n-- {test} FAILED ({status})\n{text}"));
            }
        }
        say(failed.concat())?;
        self.record(suite, started, failed.is_empty());
        Ok(())
    }

    pub(crate) fn record(&mut self, name: &str, started: Instant, passed: bool) {
        let seconds = started.elapsed().as_secs();
        println!("== {name}: {} in {seconds} s", if passed { "ok" } else { "FAILED" });
        self.done.push((name.to_owned(), seconds, passed));
    }
}

/// A running test.
struct Job<'a> {
    test: &'a Test,
    child: Child,
    started: Instant,
    /// The file with its output. Its daemons could keep a pipe open.
    output: PathBuf,
}

/// Waits for any job to end, and removes it.
fn wait_for_any<'a>(running: &mut Vec<Job<'a>>) -> Result<(Job<'a>, ExitStatus)> {
    let mut silent_since = Instant::now();
    loop {
        for at in 0..running.len() {
            if let Some(status) = running[at].child.try_wait()? {
                return Ok((running.remove(at), status));
            }
        }
        if silent_since.elapsed() >= NOTICE_INTERVAL {
            running.iter().for_each(|job| println!("running           {}", job.test));
            silent_since = Instant::now();
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

/// Starts one test. It is killed after an hour, so that it cannot block CI.
fn start(test: &Test, env: &[(&str, String)], output: File) -> Result<Child> {
    let mut command = Command::new("timeout");
    command.args(["--foreground", "--kill-after=10", "1h"]).arg(&test.binary.path);
    command.args(["--include-ignored", "--exact", "--no-capture", &test.name]);
    command.current_dir(&test.binary.package_dir);
    command.env("HUNDI_PROGRAMS_BUILT", "1").envs(env.iter().cloned());
    command.stdin(Stdio::null()).stdout(output.try_clone()?).stderr(output);
    command.spawn().context("cannot start timeout")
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

/// A temporary PostgreSQL server, which stops when this is dropped.
pub(crate) struct Postgres {
    launcher: Child,
    /// The directory of its socket.
    pub(crate) dir: String,
}

impl Postgres {
    pub(crate) fn start(testnet: &Path) -> Result<Self> {
        let mut command = Command::new(testnet);
        // The server runs until `cat` has read its input to the end.
        command.args(["postgres", "sh", "-c", r#"echo "$HUNDI_TEST_POSTGRES" && exec cat"#]);
        command.env("HUNDI_PROGRAMS_BUILT", "1").stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut server = Self { launcher: command.spawn()?, dir: String::new() };
        let output = server.launcher.stdout.take().context("no pipe")?;
        server.dir = BufReader::new(output).lines().next().transpose()?.unwrap_or_default();
        ensure!(!server.dir.is_empty(), "cannot start PostgreSQL: see above");
        Ok(server)
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        // Waiting closes the input first.
        drop(self.launcher.wait());
    }
}
