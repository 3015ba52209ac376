//! Fixtures for the CLI tests: a test bank that signs any grant, and real `hundi` processes with
//! their own data directories.

use hundi_kit::process::{Process, Starting};
use hundi_kit::wait::wait_until;
use hundi_ledger::id::{AuthorId, SealingKey};
use hundi_people::{Issuer, amount};
use hundi_transports::container;
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::time::{SystemTime, UNIX_EPOCH};

/// A test bank whose signed records are delivered to devices as files.
pub(crate) struct TestBank(pub(crate) Issuer);

impl TestBank {
    pub(crate) fn new(name: &str) -> Self {
        Self(Issuer::new(name))
    }

    pub(crate) fn write_genesis(&self, dir: &Path) -> PathBuf {
        let path = dir.join("genesis-of-network");
        std::fs::write(&path, self.0.network.encode()).unwrap();
        path
    }

    /// Writes an import file with the bank's certificate, an enrolment grant and a 1,000.00 INR
    /// spending grant for `device`.
    pub(crate) fn write_grants(&self, device: &Device) -> PathBuf {
        let id = device.json(&["id"]);
        let author: AuthorId = id["author"].as_str().unwrap().parse().unwrap();
        let sealing: SealingKey = id["sealing_key"].as_str().unwrap().parse().unwrap();
        let items = self.items(author, sealing, &[(0, 0), (1, 100_000)]);
        let path = device.dir.with_extension("grants");
        container::write_file(&path, items.iter().map(Vec::as_slice)).unwrap();
        path
    }

    /// Returns the encoded certificate, and a spending grant for each `(serial, limit)` pair. Each
    /// grant's per-payment cap is half its limit.
    pub(crate) fn items(
        &self,
        author: AuthorId,
        sealing: SealingKey,
        grants: &[(u16, u64)],
    ) -> Vec<Vec<u8>> {
        let grants = grants.iter().map(|(serial, limit)| {
            let mut grant = self.0.grant(author, sealing, *serial, *limit);
            let day = if *serial == 0 { 1_000 } else { 1 } * 86_400;
            (grant.cap, grant.expiry, grant.claim_until) =
                (amount(limit / 2), now() + day, now() + 8 * day);
            self.0.granted(grant)
        });
        [self.0.certificate()].into_iter().chain(grants).collect()
    }
}

pub(crate) fn now() -> u32 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
    u32::try_from(since.as_secs()).unwrap()
}

/// A device's directory, and its daemon while one runs.
pub(crate) struct Device {
    pub(crate) dir: PathBuf,
    environment: Vec<(&'static str, &'static str)>,
    daemon: Option<Process>,
}

impl Device {
    /// Creates a device whose data directory is not initialised.
    pub(crate) fn bare(parent: &Path, name: &str) -> Self {
        Self { dir: parent.join(name), environment: Vec::new(), daemon: None }
    }

    /// Creates a device initialised for the bank's network.
    pub(crate) fn new(parent: &Path, name: &str, bank: &TestBank) -> Self {
        let device = Self::bare(parent, name);
        let genesis = bank.write_genesis(parent);
        device.json(&["init", "--genesis", genesis.to_str().unwrap(), "--bank", "1"]);
        device
    }

    /// Sets an environment variable for all later commands.
    pub(crate) fn set_env(&mut self, name: &'static str, value: &'static str) {
        self.environment.push((name, value));
    }

    /// Builds a `hundi` command with a service's default limit of 1,024 open files.
    fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new("sh");
        command.args(["-c", "ulimit -Sn 1024 && exec \"$0\" \"$@\"", env!("CARGO_BIN_EXE_hundi")]);
        command.env("HUNDI_DIR", &self.dir).env_remove("RUST_LOG").args(args);
        command.envs(self.environment.iter().copied());
        command
    }

    /// Runs a command to completion.
    pub(crate) fn run(&self, args: &[&str]) -> Output {
        self.command(args).stdin(Stdio::null()).output().unwrap()
    }

    /// Runs a command that must succeed, and reads the one JSON object that it prints.
    pub(crate) fn json(&self, args: &[&str]) -> Value {
        let mut args = args.to_vec();
        args.push("--json");
        let output = self.run(&args);
        let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
        assert!(output.status.success(), "{args:?}: {stderr}");
        serde_json::from_slice(&output.stdout).unwrap()
    }

    /// Runs a command, asserts that it exits with `exit` and prints nothing on standard output, and
    /// returns its standard error.
    pub(crate) fn expect_failure(&self, args: &[&str], exit: i32) -> String {
        let output = self.run(args);
        let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
        assert_eq!(output.status.code(), Some(exit), "{args:?}: {stderr}");
        assert!(output.stdout.is_empty(), "{args:?} prints on standard output");
        stderr
    }

    /// Starts the daemon and waits until it responds.
    pub(crate) fn start(&mut self, args: &[&str]) {
        let command =
            self.command(&[&["run", "--listen", "127.0.0.1:0", "--no-mdns"], args].concat());
        let starting = Starting::spawn(command, &self.dir, &self.dir.with_added_extension("log"));
        self.daemon = Some(starting.unwrap().finish().unwrap());
    }

    /// Kills the daemon with `SIGKILL`.
    pub(crate) fn kill(&mut self) {
        self.daemon = None;
    }

    /// Polls a command until its JSON output satisfies `holds`. Panics after a generous timeout.
    pub(crate) fn await_json(&self, args: &[&str], holds: impl Fn(&Value) -> bool) -> Value {
        let (took, answer) = wait_until(|| Ok(self.json(args)), holds).unwrap();
        assert!(took.is_some(), "{args:?} stays at {answer}");
        answer
    }
}
