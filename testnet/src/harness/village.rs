//! Test fixture for a village hub (box) that serves the phones of a test bank ([`Counter`]): a real
//! `hundi run --near` process that can be killed and restarted.

use crate::harness::test_bank::Counter;
use crate::town::paths::Binaries;
use crate::town::process::{Process, run_json};
use anyhow::{Context, Result};
use serde_json::Value;
use std::path::PathBuf;

/// A running village hub (box).
#[derive(Debug)]
pub struct VillageBox {
    /// The name by which phones connect to the hub.
    pub name: String,
    dir: PathBuf,
    args: Vec<String>,
    process: Process,
}

impl VillageBox {
    /// Creates and starts an empty hub that serves phones at the address `near`. `more` holds extra
    /// arguments for `hundi run`.
    ///
    /// # Errors
    /// Fails if the hub does not start.
    pub fn start(bank: &Counter, near: &str, more: &[&str]) -> Result<Self> {
        let (hundi, dir) = (Binaries::find()?.hundi, bank.dir().join(format!("box-{near}")));
        let genesis = bank.genesis.to_str().context("a path is text")?;
        let _made: Value = run_json(&hundi, &dir, &["init", "--genesis", genesis, "--bank", "1"])?;
        let args = ["--near", near, "--no-mdns"].into_iter().chain(more.iter().copied());
        let args: Vec<String> = args.map(str::to_owned).collect();
        let process = Process::start(&hundi, &dir, &dir.with_added_extension("log"), &args)?;
        let mut started = Self { name: String::new(), dir, args, process };
        // The name may still be empty: a hub that listens on all addresses discovers them shortly
        // after starting.
        started.name = started.ask(&[])?["names"][0].as_str().unwrap_or_default().to_owned();
        Ok(started)
    }

    /// Runs `hundi box` with the given arguments, and returns its JSON output.
    ///
    /// # Errors
    /// Fails if the command fails.
    pub fn ask(&self, args: &[&str]) -> Result<Value> {
        run_json(&Binaries::find()?.hundi, &self.dir, &[&["box"], args].concat())
    }

    /// Kills the hub's process, to simulate a power cut.
    ///
    /// # Errors
    /// Fails if the process cannot be killed.
    pub fn cut_power(&mut self) -> Result<()> {
        self.process.end()
    }

    /// Restarts the hub.
    ///
    /// # Errors
    /// Fails if the hub does not start.
    pub fn power_on(&mut self) -> Result<()> {
        let log = self.process.log().to_owned();
        self.process = Process::start(&Binaries::find()?.hundi, &self.dir, &log, &self.args)?;
        Ok(())
    }
}
