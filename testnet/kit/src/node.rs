//! A bank or phone: a program and its data directory.

use crate::process::{Process, Starting, run_json};
use crate::responses::Identity;
use anyhow::{Context, Result, ensure};
use hundi_programs::Binaries;
use serde_json::Value;
use std::path::PathBuf;
use std::process::Command;

/// A program and the data directory on which it runs. Each method fails if the program does.
#[derive(Clone, Debug)]
pub struct Node {
    /// The path of `hundi` or `hundi-gateway`.
    pub program: PathBuf,
    /// The data directory. The daemon's log is beside it, with the extension `.log`.
    pub dir: PathBuf,
}

impl Node {
    /// Returns a node that runs `program`, which may be of another release.
    pub fn new(program: impl Into<PathBuf>, dir: impl Into<PathBuf>) -> Self {
        Self { program: program.into(), dir: dir.into() }
    }

    /// Returns a node that runs this build's `hundi-gateway`.
    pub fn gateway(dir: impl Into<PathBuf>) -> Result<Self> {
        Ok(Self::new(Binaries::find()?.gateway, dir))
    }

    /// Returns a node that runs this build's `hundi`.
    pub fn device(dir: impl Into<PathBuf>) -> Result<Self> {
        Ok(Self::new(Binaries::find()?.hundi, dir))
    }

    /// Creates bank 1 of a new network. `flags` are more arguments for `init`.
    pub fn init_bank(self, name: &str, flags: &[&str]) -> Result<Self> {
        self.run(&[&["init", "--network=test", "--bank=1", "--name", name], flags].concat())?;
        Ok(self)
    }

    /// Initialises a device of bank `number`, in the network of `bank`.
    pub fn init_device(&self, bank: &Self, number: u16) -> Result<Identity> {
        Ok(serde_json::from_value(self.join(bank, number)?)?)
    }

    /// Initialises this node as bank `number`, or as one of its devices, in the network of `bank`.
    pub fn join(&self, bank: &Self, number: u16) -> Result<Value> {
        let genesis = format!("--genesis={}", bank.dir.join("genesis").display());
        self.run(&["init", &genesis, &format!("--bank={number}")])
    }

    /// Prepares a command.
    pub fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new(&self.program);
        command.arg("--dir").arg(&self.dir).args(args);
        command
    }

    /// Runs a command with `--json`, and returns its output.
    pub fn run(&self, args: &[&str]) -> Result<Value> {
        run_json(&self.program, &self.dir, args)
    }

    /// Runs a command, and returns the text that it prints.
    pub fn print(&self, args: &[&str]) -> Result<String> {
        let output = self.command(args).output()?;
        ensure!(output.status.success(), "{args:?}: {output:?}");
        Ok(String::from_utf8(output.stdout)?)
    }

    /// Starts the daemon without mDNS, and waits for its API. It listens on a free loopback port,
    /// unless `flags` has `--listen`.
    pub fn start(&self, flags: &[&str]) -> Result<Process> {
        self.begin(flags)?.finish()
    }

    /// Like [`Node::start`], but does not wait.
    pub fn begin(&self, flags: &[&str]) -> Result<Starting> {
        let mut command = self.command(&[&["run", "--no-mdns"], flags].concat());
        if !flags.iter().any(|flag| flag.starts_with("--listen")) {
            command.arg("--listen=127.0.0.1:0");
        }
        Starting::spawn(command, &self.dir, &self.dir.with_added_extension("log"))
    }
}

/// Creates a network of named banks, numbered from 1. `flags` are more arguments for the first
/// bank's `init`.
///
/// # Errors
/// Fails if a command fails.
pub fn init_banks(banks: &[(&Node, &str)], flags: &[&str]) -> Result<()> {
    let ((first, name), others) = banks.split_first().context("a network needs a bank")?;
    let mut peers = Vec::new();
    for (number, (bank, name)) in (2..).zip(others) {
        let made = bank.run(&["root"])?;
        let root = made["root"].as_str().context("`root` printed no key")?;
        peers.push(format!("--peer-bank={number}:{root}:{name}"));
    }
    let flags = Vec::from_iter(peers.iter().map(String::as_str).chain(flags.iter().copied()));
    let first = Node::clone(first).init_bank(name, &flags)?;
    (2..).zip(others).try_for_each(|(number, (bank, _))| bank.join(&first, number).map(drop))
}
