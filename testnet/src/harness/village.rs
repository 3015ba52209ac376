//! Test fixture for a village hub (box) that serves the phones of a test bank ([`Counter`]): a real
//! `hundi run --near` process that can be killed and restarted.

use crate::harness::test_bank::Counter;
use crate::town::process::Process;
use anyhow::Result;
use hundi_kit::Node;
use serde_json::Value;

/// A running village hub (box).
#[derive(Debug)]
pub struct VillageBox {
    /// The name by which phones connect to the hub.
    pub name: String,
    node: Node,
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
        let node = Node::device(bank.dir().join(format!("box-{near}")))?;
        node.join(bank.node(), 1)?;
        let args = ["--near", near, "--no-mdns"].into_iter().chain(more.iter().copied());
        let args: Vec<String> = args.map(str::to_owned).collect();
        let log = node.dir.with_added_extension("log");
        let process = Process::start(&node.program, &node.dir, &log, &args)?;
        let mut started = Self { name: String::new(), node, args, process };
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
        self.node.run(&[&["box"], args].concat())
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
        self.process = Process::start(&self.node.program, &self.node.dir, &log, &self.args)?;
        Ok(())
    }
}
