//! Child process management. Each process has a log file and a local API client, and is killed on
//! drop or when this program dies.

use crate::responses::Status;
use crate::wait::poll;
use crate::watchdog;
use anyhow::{Context, Result, bail};
use hundi_node_runtime::client::Client;
use hundi_node_runtime::home::Home;
use hundi_transports::conformance::PATIENCE;
use rustix::process::{Pid, Signal, kill_process};
use serde::de::DeserializeOwned;
use std::fs::{File, OpenOptions};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

/// Polling interval of the harness's wait loops.
pub const LOOK_EVERY: Duration = Duration::from_millis(25);
/// Number of bytes from the end of a log to include in an error message.
const LOG_TAIL_BYTES: usize = 1500;

/// Set on interruption. Wait loops fail at their next poll.
static INTERRUPTED: AtomicBool = AtomicBool::new(false);

/// Sets the interrupt flag, which makes the harness's wait loops fail.
pub fn interrupt() {
    INTERRUPTED.store(true, Ordering::Release);
}

/// Checks the interrupt flag.
///
/// # Errors
/// Fails if [`interrupt`] has been called.
pub fn check_interrupted() -> Result<()> {
    if INTERRUPTED.load(Ordering::Acquire) { bail!("interrupted") } else { Ok(()) }
}

/// Sleeps for one polling interval.
///
/// # Errors
/// Fails if the run has been interrupted.
pub fn pause() -> Result<()> {
    check_interrupted()?;
    std::thread::sleep(LOOK_EVERY);
    Ok(())
}

/// Runs `program --dir DIR --json ARGS` to completion, and parses its JSON output.
///
/// # Errors
/// Fails if the program does not start, exits with an error or prints unexpected output.
pub fn run_json<T: DeserializeOwned>(program: &Path, dir: &Path, args: &[&str]) -> Result<T> {
    let mut command = Command::new(program);
    command.arg("--dir").arg(dir).arg("--json").args(args).stdin(Stdio::null());
    let output = command.output().with_context(|| format!("cannot start {}", program.display()))?;
    if !output.status.success() {
        let stderr = String::from_utf8_lossy(&output.stderr);
        bail!("{} {} failed: {}", program.display(), args.join(" "), stderr.trim());
    }
    serde_json::from_slice(&output.stdout)
        .with_context(|| format!("{} printed invalid JSON", program.display()))
}

/// A running device or gateway daemon, killed on drop.
#[derive(Debug)]
pub struct Process {
    child: Child,
    log: PathBuf,
    client: Client,
}

impl Process {
    /// Starts `program` on the data directory `dir`, and waits until its API is ready. Its output
    /// is appended to `log`.
    ///
    /// # Errors
    /// Fails if the process does not start, exits, or is not ready in time.
    pub fn start(program: &Path, dir: &Path, log: &Path, args: &[String]) -> Result<Self> {
        Starting::begin(program, dir, log, args)?.finish()
    }

    /// Returns the client for the daemon's local API.
    pub fn client(&self) -> &Client {
        &self.client
    }

    /// Returns the process id.
    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Returns the process's resident set size, in kilobytes.
    ///
    /// # Errors
    /// Fails if `/proc` does not report it.
    pub fn resident_kb(&self) -> Result<u64> {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.pid()))?;
        let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"));
        let number = line.and_then(|line| line.split_whitespace().next());
        Ok(number.context("cannot read memory usage")?.parse()?)
    }

    /// Returns the path of the process's log file.
    pub fn log(&self) -> &Path {
        &self.log
    }

    /// Sends SIGTERM and waits for the process to exit. Kills it after a timeout.
    ///
    /// # Errors
    /// Fails if the process cannot be signalled or reaped.
    pub fn stop(&mut self) -> Result<()> {
        self.signal(Signal::TERM)?;
        let deadline = Instant::now() + PATIENCE;
        while Instant::now() < deadline {
            if self.child.try_wait()?.is_some() {
                return Ok(());
            }
            std::thread::sleep(LOOK_EVERY);
        }
        self.end()
    }

    /// Kills the process with SIGKILL, to simulate a crash or a flat battery.
    ///
    /// # Errors
    /// Fails if the process cannot be killed or reaped.
    pub fn kill(mut self) -> Result<()> {
        self.end()
    }

    /// Like [`Process::kill`], but does not consume the handle.
    ///
    /// # Errors
    /// Fails if the process cannot be killed or reaped.
    pub fn end(&mut self) -> Result<()> {
        kill_and_reap(&mut self.child)
    }

    /// Returns the exit status, or `None` if the process is still running.
    ///
    /// # Errors
    /// Fails if the status cannot be read.
    pub fn ended(&mut self) -> Result<Option<ExitStatus>> {
        self.child.try_wait().context("cannot read a process's status")
    }

    /// Suspends the process with SIGSTOP until [`Process::resume`].
    ///
    /// # Errors
    /// Fails if the signal cannot be sent.
    pub fn suspend(&self) -> Result<()> {
        self.signal(Signal::STOP)
    }

    /// Resumes a suspended process with SIGCONT.
    ///
    /// # Errors
    /// Fails if the signal cannot be sent.
    pub fn resume(&self) -> Result<()> {
        self.signal(Signal::CONT)
    }

    /// Sends SIGTERM, and returns the exit code.
    ///
    /// # Errors
    /// See [`Process::stop`].
    pub fn terminate(mut self) -> Result<Option<i32>> {
        self.stop()?;
        self.wait()
    }

    /// Waits for the process to exit, and returns its exit code.
    ///
    /// # Errors
    /// Fails if the process cannot be reaped.
    pub fn wait(mut self) -> Result<Option<i32>> {
        Ok(self.child.wait()?.code())
    }

    /// Sends a signal.
    ///
    /// # Errors
    /// Fails if the signal cannot be sent.
    pub fn signal(&self, signal: Signal) -> Result<()> {
        kill_process(Pid::from_child(&self.child), signal).context("cannot signal a process")
    }

    /// Detaches the process so that it keeps running, and returns its id.
    pub fn release(self) -> u32 {
        let pid = self.child.id();
        watchdog::dismiss();
        // Dropping the handle would kill the process. The leak is harmless, as this program exits
        // soon.
        std::mem::forget(self);
        pid
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // Ignore errors, which mean that the process has already exited.
        drop(self.end());
    }
}

fn kill_and_reap(child: &mut Child) -> Result<()> {
    child.kill().context("cannot kill a process")?;
    child.wait().context("cannot wait for a process")?;
    Ok(())
}

/// A spawned daemon whose API may not be ready yet. Lets several daemons start in parallel.
#[derive(Debug)]
pub struct Starting {
    child: Option<Child>,
    dir: PathBuf,
    log: PathBuf,
    deadline: Instant,
}

impl Starting {
    /// Spawns `program --dir DIR run ARGS` without waiting for it.
    ///
    /// # Errors
    /// Fails if the log cannot be opened or the process cannot be spawned.
    pub fn begin(program: &Path, dir: &Path, log: &Path, args: &[String]) -> Result<Self> {
        let mut command = Command::new(program);
        command.arg("--dir").arg(dir).arg("run").args(args);
        Self::spawn(command, dir, log)
    }

    /// Spawns `command`, which runs a daemon on the data directory `dir`.
    ///
    /// # Errors
    /// See [`Starting::begin`].
    pub fn spawn(mut command: Command, dir: &Path, log: &Path) -> Result<Self> {
        let open = || OpenOptions::new().create(true).append(true).open(log);
        let file: File = open().with_context(|| format!("cannot write {}", log.display()))?;
        let errors = file.try_clone().context("cannot write a log")?;
        command.stdin(Stdio::null()).stdout(file).stderr(errors);
        watchdog::adopt(&mut command)?;
        let child = command.spawn();
        let program = command.get_program().display();
        let child = child.with_context(|| format!("cannot start {program}"))?;
        let deadline = Instant::now() + PATIENCE;
        Ok(Self { child: Some(child), dir: dir.to_owned(), log: log.to_owned(), deadline })
    }

    /// Waits until the daemon's API is ready.
    ///
    /// # Errors
    /// Fails if the daemon exits or is not ready in time.
    pub fn finish(mut self) -> Result<Process> {
        let Some(child) = &mut self.child else { bail!("started already") };
        let client = loop {
            if let Some(status) = child.try_wait()? {
                bail!("{} ended with {status}: {}", self.dir.display(), tail(&self.log));
            }
            if let Some(client) = find_client(&self.dir, child.id()) {
                break client;
            }
            if Instant::now() > self.deadline {
                bail!("{} does not answer: {}", self.dir.display(), tail(&self.log));
            }
            pause()?;
        };
        let Some(child) = self.child.take() else { bail!("started already") };
        Ok(Process { child, log: std::mem::take(&mut self.log), client })
    }
}

impl Drop for Starting {
    fn drop(&mut self) {
        if let Some(child) = &mut self.child {
            // Ignore errors, which mean that the process has already exited.
            drop(kill_and_reap(child));
        }
    }
}

/// Returns an API client once process `pid` has written its API address file. A stale file has a
/// different pid and is ignored.
fn find_client(dir: &Path, pid: u32) -> Option<Client> {
    let home = Home::open(dir).ok()?;
    let (file, _) = home.find_api().ok()?;
    (file.pid == pid).then(|| Client::find(&home).ok()).flatten()
}

/// Returns the end of a log file, for error messages.
pub fn tail(log: &Path) -> String {
    let bytes = std::fs::read(log).unwrap_or_default();
    let from = bytes.len().saturating_sub(LOG_TAIL_BYTES);
    String::from_utf8_lossy(&bytes[from..]).trim().to_owned()
}

/// Returns a daemon's first peer-to-peer listen address. Polls, because the API is ready before
/// that listener is.
///
/// # Errors
/// Fails if the daemon does not listen in time or the status request fails.
pub fn first_listening(client: &Client) -> Result<SocketAddr> {
    poll("a daemon to listen for other nodes", || {
        Ok(client.get::<Status>("/v1/status")?.listen.first().copied())
    })
}
