//! The three gateways of one bank, each with its own host and data directory. Nothing restarts
//! them, so a gateway that exits during a failover is noticed.

use super::network::{Host, Network};
use crate::town::paths::{self, Binaries};
use crate::town::process::{Process, tail};
use anyhow::{Context, Result, bail};
use hundi_kit::Node;
use hundi_kit::files::{configure, copy_keys};
use hundi_node::client::Client;
use serde_json::Value;
use std::path::{Path, PathBuf};

/// The port of the public listener.
pub(super) const PUBLIC_PORT: u16 = 18_090;

pub(super) struct Gateways<'n> {
    network: &'n Network,
    program: PathBuf,
    dir: PathBuf,
    processes: [Option<Process>; 3],
}

impl<'n> Gateways<'n> {
    /// Creates a bank, begins its books at `store` and starts the gateways.
    pub(super) fn start(network: &'n Network, dir: &Path, store: &str) -> Result<Self> {
        let (program, processes) = (Binaries::find()?.gateway, [None, None, None]);
        let mut gateways = Self { network, program, dir: dir.to_owned(), processes };
        gateways.node(0).init_bank("Saraswati", &[])?;
        (1..3).try_for_each(|at| copy_keys(&gateways.node(0).dir, &gateways.node(at).dir))?;
        let page = wallet_dir(dir)?;
        for at in 0..3 {
            let ip = network.ip(Host::Gateway(at));
            let settings = format!(
                "store = {store:?}\npublic = \"{ip}:{PUBLIC_PORT}\"\npublic_page = {page:?}\n\
                 listen = [\"{ip}:0\"]\nmdns = false"
            );
            configure(&gateways.node(at).dir, &settings)?;
        }
        gateways.command(0, &["init", "--books"])?;
        (0..3).try_for_each(|at| gateways.start_one(at))?;
        Ok(gateways)
    }

    pub(super) fn start_one(&mut self, at: usize) -> Result<()> {
        let (host, home) = (Host::Gateway(at), self.node(at).dir);
        let start = || Process::start(&self.program, &home, &home.with_extension("log"), &[]);
        self.processes[at] = Some(self.network.on(host, start)?);
        Ok(())
    }

    /// Kills a gateway with SIGKILL.
    pub(super) fn kill(&mut self, at: usize) -> Result<()> {
        self.processes[at].take().map_or(Ok(()), Process::kill)
    }

    /// Fails if a gateway has exited without being killed.
    pub(super) fn check_running(&mut self) -> Result<()> {
        for process in self.processes.iter_mut().flatten() {
            if let Some(status) = process.ended()? {
                bail!("a gateway ended with {status}: {}", tail(process.log()));
            }
        }
        Ok(())
    }

    /// Runs a `hundi-gateway` command on a gateway's host, and returns its JSON output.
    pub(super) fn command(&self, at: usize, args: &[&str]) -> Result<Value> {
        self.network.on(Host::Gateway(at), || self.node(at).run(args))
    }

    /// Calls a gateway's admin API, which listens only on its host's loopback address.
    pub(super) fn admin<T: Send>(
        &self,
        at: usize,
        call: impl FnOnce(&Client) -> Result<T> + Send,
    ) -> Result<T> {
        let client = self.process(at)?.client();
        self.network.on(Host::Gateway(at), || call(client))
    }

    pub(super) fn pid(&self, at: usize) -> Result<u32> {
        Ok(self.process(at)?.pid())
    }

    pub(super) fn program(&self) -> &Path {
        &self.program
    }

    fn process(&self, at: usize) -> Result<&Process> {
        self.processes[at].as_ref().context("the gateway is not running")
    }

    fn node(&self, at: usize) -> Node {
        Node::new(&self.program, self.dir.join(Host::Gateway(at).to_string()))
    }
}

/// Returns the web wallet's directory if the wallet is built. Otherwise creates a placeholder,
/// which the public listener needs in order to start.
fn wallet_dir(dir: &Path) -> Result<PathBuf> {
    let built = paths::page()?;
    if built.is_dir() {
        return Ok(built);
    }
    let page = dir.join("page");
    let hint = "Build the web wallet with `hundi-testnet page`, then restart the cluster.";
    hundi_node::pages::write_placeholder(&page, hint)?;
    Ok(page)
}
