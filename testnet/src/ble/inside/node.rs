//! Controls a device in the Bluetooth test guest: a real `hundi` daemon, driven through its command
//! line and local API.

use crate::town::expect::wait_until;
use crate::town::process::Process;
use crate::town::responses::{History, Row};
use anyhow::{Context, Result, ensure};
use hundi_node::daemon::SEARCH_S;
use hundi_transports::conformance::PATIENCE;
use serde::Deserialize;
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, Instant};

/// A running `hundi` daemon.
#[derive(Debug)]
pub(super) struct Node {
    pub(super) name: &'static str,
    node: hundi_kit::Node,
    process: Process,
}

/// Result of a `hundi pay` command.
#[derive(Clone, Debug)]
pub(super) struct PayResult {
    pub(super) id: String,
    pub(super) state: String,
    /// Time from issuing the command to the response.
    pub(super) took: Duration,
    /// Number of times the command was run.
    pub(super) attempts: u32,
}

#[derive(Deserialize)]
struct RequestOutput {
    uri: String,
}

#[derive(Deserialize)]
struct PayOutput {
    id: String,
    state: String,
}

impl Node {
    pub(super) fn start(
        program: &Path,
        name: &'static str,
        dir: PathBuf,
        log: PathBuf,
        args: &[&str],
    ) -> Result<Self> {
        let fixed = ["--listen", "127.0.0.1:0", "--no-mdns"];
        let args: Vec<String> =
            fixed.iter().chain(args).map(|argument| (*argument).to_owned()).collect();
        let process = Process::start(program, &dir, &log, &args)?;
        Ok(Self { name, node: hundi_kit::Node::new(program, dir), process })
    }

    pub(super) fn log(&self) -> &Path {
        self.process.log()
    }

    pub(super) fn await_bluetooth(&self) -> Result<()> {
        self.until("its adapter is on", || Ok(self.status()?["bluetooth"]["state"] == "on"))
    }

    /// Polls until `holds` returns true. Names this node and `what` in the error.
    pub(super) fn until(&self, what: &str, holds: impl FnMut() -> Result<bool>) -> Result<()> {
        until(holds).with_context(|| format!("{}: {what}", self.name))
    }

    pub(super) fn status(&self) -> Result<Value> {
        Ok(self.process.client().get("/v1/status")?)
    }

    /// Posts a request to the daemon's local API, and discards the response.
    pub(super) fn post(&self, path: &str, body: &Value) -> Result<()> {
        let _taken: Value = self.process.client().post(path, body)?;
        Ok(())
    }

    pub(super) fn digest(&self) -> Result<Value> {
        Ok(self.status()?["digest"].clone())
    }

    pub(super) fn author(&self) -> Result<Value> {
        Ok(self.status()?["author"].clone())
    }

    pub(super) fn listen_address(&self) -> Result<String> {
        let address = crate::town::process::first_listening(self.process.client())?;
        Ok(address.to_string())
    }

    /// Returns whether this device holds a double-spend proof against `author`.
    pub(super) fn holds_proof(&self, author: &Value) -> Result<bool> {
        let status = self.status()?;
        Ok(status["proofs"].as_array().is_some_and(|proofs| proofs.contains(author)))
    }

    pub(super) fn rows(&self) -> Result<Vec<Row>> {
        let history: History = self.process.client().get("/v1/history")?;
        Ok(history.payments)
    }

    pub(super) fn row(&self, id: &str) -> Result<Option<Row>> {
        Ok(self.rows()?.into_iter().find(|row| row.id == id))
    }

    /// Creates a payment request to be paid over Bluetooth. Returns the URI that the payer scans.
    pub(super) fn request(&self, amount: &str) -> Result<String> {
        self.create_request(&["request", amount, "--memo", "tea", "--ble"])
    }

    /// Creates a payment request without advertising it over Bluetooth.
    pub(super) fn request_by_network(&self, amount: &str) -> Result<String> {
        self.create_request(&["request", amount, "--memo", "tea"])
    }

    fn create_request(&self, args: &[&str]) -> Result<String> {
        let asked: RequestOutput = serde_json::from_value(self.node.run(args)?)?;
        Ok(asked.uri)
    }

    /// Runs `hundi pay`. A refusal by the payee is a normal result, not an error.
    pub(super) fn pay(&self, uri: &str, wait_s: u64) -> Result<PayResult> {
        let start = Instant::now();
        let mut command = self.node.command(&["--json", "pay", uri, "--wait"]);
        let output = command.arg(wait_s.to_string()).stdin(Stdio::null()).output();
        let output = output.context("cannot start hundi")?;
        let took = start.elapsed();
        let said = String::from_utf8_lossy(&output.stderr);
        let state: PayOutput = serde_json::from_slice(&output.stdout)
            .with_context(|| format!("{} could not pay: {}", self.name, said.trim()))?;
        Ok(PayResult { id: state.id, state: state.state, took, attempts: 1 })
    }

    /// Pays, retrying as the CLI advises users to, and fails unless the payee's receipt arrives.
    pub(super) fn pay_received(&self, uri: &str) -> Result<PayResult> {
        let paid = self.pay_with_retries(uri)?;
        ensure!(paid.state == "received", "{}: {}", self.name, paid.state);
        Ok(paid)
    }

    /// Retries a payment until the payee accepts or refuses it.
    fn pay_with_retries(&self, uri: &str) -> Result<PayResult> {
        let start = Instant::now();
        let mut attempts = 0;
        loop {
            attempts += 1;
            let paid = self.pay(uri, SEARCH_S + 5)?;
            let took = start.elapsed();
            let state = &paid.state;
            if state == "received" || state == "refused" {
                return Ok(PayResult { took, attempts, ..paid });
            }
            ensure!(took < PATIENCE, "{}: {state} after {attempts} attempts", self.name);
        }
    }

    /// Pays once, then waits for the response without retrying. A payee that has stopped
    /// advertising the payment request responds during a normal background sync, which a second
    /// Bluetooth scan would block.
    pub(super) fn pay_once(&self, uri: &str) -> Result<PayResult> {
        let start = Instant::now();
        let mut paid = self.pay(uri, SEARCH_S + 5)?;
        until(|| {
            let row = self.row(&paid.id)?.context("the payment is in no history")?;
            paid.state = row.state;
            Ok(paid.state == "received" || paid.state == "refused")
        })
        .with_context(|| format!("{}: no answer", self.name))?;
        Ok(PayResult { took: start.elapsed(), ..paid })
    }

    pub(super) fn stop(mut self) -> Result<()> {
        self.process.stop()
    }

    pub(super) fn kill(self) -> Result<()> {
        self.process.kill()
    }
}

/// Polls until `holds` returns true. The timeout is long enough that only a failure reaches it.
pub(super) fn until(holds: impl FnMut() -> Result<bool>) -> Result<()> {
    let (took, _) = wait_until(holds, |held| *held)?;
    took.map(drop).with_context(|| format!("not within {} s", PATIENCE.as_secs()))
}
