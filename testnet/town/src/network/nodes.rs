//! The processes and files of a running network. Callers change the [`Topology`], and
//! [`Network::apply`] makes the processes and their links match it.

use super::relay::Relay;
use super::routes::Routes;
use super::tls::{self, Exposure};
use super::topology::{Addresses, Kind, Node, Topology, unknown};
use super::uplinks::Uplinks;
use super::{conflict, in_parallel, invalid, members, villages};
use crate::town::paths::Binaries;
use crate::town::process::{Process, Starting, check_interrupted, first_listening};
use crate::town::world::{copy_dir, own_address};
use anyhow::{Context, Result, anyhow};
use hundi_node::bank::{BankClient, Membership};
use hundi_node::client::Client;
use hundi_node::home::{Home, replace_private};
use hundi_node::{device, phone_listener};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fs;
use std::net::{SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::Command;

/// The file that holds the topology, in the network's directory and in each snapshot.
pub(super) const TOPOLOGY_FILE: &str = "network.json";
/// The directory that holds every node's data directory and log.
pub(super) const NODES: &str = "nodes";
const SNAPSHOTS: &str = "snapshots";
/// The file by whose creation time a gateway recognises its journal. It halts on a copy.
const JOURNAL_MARKER: &str = "journal/original";
/// The default log filter. It omits admin requests, most of which are our own.
const LOG_LEVELS: &str = "warn,libp2p_gossipsub=error,hundi_node=info,hundi_gateway=info,\
    hundi_gateway::http::admin::request_id=warn";

/// The free space needed to start a bank. With under 64 MiB, a gateway waits for more.
const FREE_MIB_MIN: u64 = 100;

/// Settings of one run of `up`.
#[derive(Debug)]
pub(super) struct Settings {
    pub(super) dir: PathBuf,
    /// The control API's loopback URL. Its page may frame the phones' wallets.
    pub(super) url: String,
    /// The directory of the web wallet that banks serve.
    pub(super) page: PathBuf,
    pub(super) exposure: Option<Exposure>,
    /// Whether the network plays the seeded week: banks get a second disk, and are never prompted.
    pub(super) is_week: bool,
}

#[derive(Debug)]
pub(super) struct Network {
    pub(super) settings: Settings,
    pub(super) binaries: Binaries,
    pub(super) topology: Topology,
    pub(super) routes: Routes,
    /// The running processes, by node index.
    processes: BTreeMap<usize, Process>,
    pub(super) relay: Relay,
    pub(super) uplinks: Uplinks,
}

impl Network {
    /// Creates a network without starting it. Nodes keep their addresses if those are free.
    pub(super) fn new(settings: Settings, mut topology: Topology) -> Result<Self> {
        for node in &mut topology.nodes {
            node.addresses = Some(free_addresses(node.addresses));
        }
        let (binaries, routes) = (Binaries::find()?, Routes::default());
        Ok(Self {
            settings,
            binaries,
            topology,
            routes,
            processes: BTreeMap::new(),
            relay: Relay::start()?,
            uplinks: Uplinks::default(),
        })
    }

    pub(super) fn genesis_path(&self) -> PathBuf {
        self.settings.dir.join("genesis")
    }

    /// Returns a node's data directory, such as `nodes/02-asha`.
    pub(super) fn node_dir(&self, at: usize) -> PathBuf {
        let name = self.topology.nodes[at].name.to_lowercase();
        let words = name.split(|it: char| !it.is_ascii_alphanumeric()).filter(|it| !it.is_empty());
        let number = format!("{:02}", at + 1);
        let label = Vec::from_iter([&*number].into_iter().chain(words)).join("-");
        self.settings.dir.join(NODES).join(label)
    }

    pub(super) fn log_path(&self, at: usize) -> PathBuf {
        self.node_dir(at).with_extension("log")
    }

    pub(super) fn addresses(&self, at: usize) -> Result<Addresses> {
        self.topology.nodes[at].addresses.context("a node has no address")
    }

    /// Returns the URL at which customers reach a bank.
    pub(super) fn public_url(&self, bank: usize) -> Result<String> {
        Ok(match &self.settings.exposure {
            Some(exposure) => exposure.url(bank + 1),
            None => format!("http://{}", self.addresses(bank)?.public),
        })
    }

    pub(super) fn pid(&self, at: usize) -> Option<u32> {
        self.processes.get(&at).map(Process::pid)
    }

    /// Returns the API client of a running node.
    pub(super) fn client(&self, at: usize) -> Result<&Client> {
        let stopped = || conflict(format!("{} is stopped: start it", self.topology.nodes[at].name));
        self.processes.get(&at).map(Process::client).ok_or_else(stopped)
    }

    /// Marks nodes as stopped if they have crashed, or were killed by somebody else.
    pub(super) fn notice_exits(&mut self) {
        self.processes.retain(|at, process| {
            let has_exited = matches!(process.ended(), Ok(Some(_)));
            self.topology.nodes[*at].stopped |= has_exited;
            !has_exited
        });
    }

    /// Starts and stops processes to match the topology, and opens and cuts their links. A node
    /// that fails to start is marked as stopped.
    pub(super) fn apply(&mut self) -> Result<()> {
        let (stopped, wanted): (Vec<_>, Vec<_>) =
            (0..self.topology.nodes.len()).partition(|at| self.topology.nodes[*at].stopped);
        self.shut_down(stopped)?;
        // The TLS proxies of an exposed network forward to fixed addresses.
        let can_move =
            |at: &&usize| self.settings.exposure.is_none() && !self.processes.contains_key(at);
        for at in wanted.iter().filter(can_move) {
            let addresses = &mut self.topology.nodes[*at].addresses;
            *addresses = Some(free_addresses(*addresses));
        }
        self.route_phones()?;
        let missing =
            Vec::from_iter(wanted.into_iter().filter(|at| !self.processes.contains_key(at)));
        let mut failure = Ok(());
        for (at, started) in in_parallel(missing.clone(), |at| Ok((at, self.start(at))))? {
            match started {
                Ok(process) => drop(self.processes.insert(at, process)),
                Err(error) => {
                    // An interrupted node starts again when the network is reopened.
                    self.topology.nodes[at].stopped = check_interrupted().is_ok();
                    failure = Err(error);
                }
            }
        }
        self.link_nodes()?;
        self.link_members(&missing).and(failure)
    }

    /// Gives every phone a proxy to its bank. Shuts down those whose bank has moved to another port,
    /// because their signatures cover its URL.
    fn route_phones(&mut self) -> Result<()> {
        let mut moved = Vec::new();
        for at in self.topology.phones() {
            let bank = self.topology.nodes[at].bank;
            let listener = match &self.settings.exposure {
                Some(exposure) => exposure.address(bank + 1)?,
                None => self.addresses(bank)?.public,
            };
            moved.extend(self.uplinks.route(at, listener)?.then_some(at));
        }
        self.shut_down(moved)?;
        self.uplinks.close_unless(|at| self.processes.contains_key(&at));
        Ok(())
    }

    /// Makes the links match the topology. Uplinks close first and open last, so that a courier is
    /// never at its bank and in its village at once.
    fn link_nodes(&mut self) -> Result<()> {
        let mut online = self.topology.phones();
        online.retain(|at| self.topology.are_linked(*at, self.topology.nodes[*at].bank));
        self.uplinks.close_unless(|at| online.contains(&at));
        in_parallel(self.processes.keys(), |at| self.send_allowlist(*at))?;
        online.retain(|at| self.uplinks.open(*at));
        in_parallel(online, |at| self.send_allowlist(at)).map(drop)
    }

    /// Sets a node's peer allowlist, which also makes a phone retry its bank at once.
    fn send_allowlist(&self, at: usize) -> Result<()> {
        let peers = self.topology.mesh_neighbours(at).into_iter();
        let reach = peers.map(|it| Ok(self.addresses(it)?.mesh)).collect::<Result<Vec<_>>>()?;
        self.client(at)?.post::<Value>("/v1/reach", &json!({ "reach": reach }))?;
        Ok(())
    }

    /// Makes the relay match the topology. Members exchange at once if their link is new, or one of
    /// them has just `started`.
    fn link_members(&self, started: &[usize]) -> Result<()> {
        let mut links = members::links(self);
        let targets = links.iter().map(|link| Ok((*link, self.addresses(link[1])?.public)));
        let targets = targets.collect::<Result<_>>()?;
        let before = std::mem::replace(&mut self.relay.rules().links, targets);
        links.retain(|it| !before.contains_key(it) || it.iter().any(|at| started.contains(at)));
        if self.settings.is_week { Ok(()) } else { members::exchange(self, &links).map(drop) }
    }

    pub(super) fn check_space(&self) -> Result<()> {
        let dir = &self.settings.dir;
        match hundi_node::disk::free_bytes(dir).map(|bytes| bytes >> 20) {
            Some(free) if free < FREE_MIB_MIN => Err(conflict(format!(
                "the disk of {} has {free} MiB free: a network needs {FREE_MIB_MIN} MiB",
                dir.display()
            ))),
            _ => Ok(()),
        }
    }

    /// Returns a node's program, set to its data directory.
    pub(super) fn command(&self, at: usize) -> Command {
        let is_bank = self.topology.nodes[at].kind == Kind::Bank;
        let mut command =
            Command::new(if is_bank { &self.binaries.gateway } else { &self.binaries.hundi });
        // The user's settings are for their own bank or wallet.
        for (name, _) in std::env::vars_os() {
            if name.as_encoded_bytes().starts_with(b"HUNDI_") {
                command.env_remove(name);
            }
        }
        command.arg("--dir").arg(self.node_dir(at));
        command
    }

    fn start(&self, at: usize) -> Result<Process> {
        self.check_space()?;
        let (node, dir) = (&self.topology.nodes[at], self.node_dir(at));
        let Addresses { mesh, api, public } = self.addresses(at)?;
        let mut command = self.command(at);
        command.envs(members::write_rails(self, at)?.map(|it| ("HUNDI_GATEWAY_RAILS_FILE", it)));
        let levels = std::env::var("RUST_LOG").unwrap_or_else(|_| LOG_LEVELS.to_owned());
        command.env("RUST_LOG", format!("{levels},hundi_route=debug"));
        command.args(["run", "--no-mdns", "--reach", "none"]);
        command.args(["--listen", &mesh.to_string(), "--api", &api.to_string()]);
        command
            .arg(format!("--test-clock={}", i64::from(self.topology.clock_offset_s) + node.skew_s));
        match node.kind {
            Kind::Bank => command
                .args(["--public", &public.to_string(), "--public-url", &self.public_url(at)?])
                .env("HUNDI_GATEWAY_PUBLIC_PAGE", &self.settings.page),
            Kind::Phone => {
                self.join_bank(at)?;
                let proxy = self.uplinks.address(at).context("a phone has no proxy")?;
                if self.settings.exposure.is_some() {
                    command.env("SSL_CERT_FILE", tls::authority_path(&self.settings.dir));
                }
                command.args([
                    "--framed-by",
                    &self.settings.url,
                    "--test-proxy",
                    &proxy.to_string(),
                ])
            }
            Kind::Box => command
                .args(["--near", &self.box_address(at, public).to_string()])
                .args(villages::name(&self.topology, at).map(|it| format!("--village={it}"))),
        };
        let process = Starting::spawn(command, &dir, &self.log_path(at))?.finish()?;
        first_listening(process.client())?;
        Ok(process)
    }

    /// Joins a stopped phone to its bank's present URL. The bank need not be running.
    fn join_bank(&self, at: usize) -> Result<()> {
        let home = Home::open(&self.node_dir(at))?;
        let bank = BankClient::new(self.public_url(self.topology.nodes[at].bank)?);
        let membership = Membership::open(home.clone(), device::keys(&home)?, bank)?;
        let village = villages::name(&self.topology, at).map(|it| it.to_string());
        membership.join_test_network(village).map_err(|problem| anyhow!(problem.detail))
    }

    /// Returns the address on which a box serves web wallets. They know only one port, so each box
    /// has a loopback address of its own, and only the first box is exposed.
    fn box_address(&self, at: usize, own: SocketAddr) -> SocketAddr {
        let first = self.topology.nodes.iter().position(|node| node.kind == Kind::Box);
        let [high, low] = own.port().to_be_bytes();
        let local = SocketAddr::from(([127, 1, high, low], phone_listener::PORT));
        match &self.settings.exposure {
            Some(it) if first == Some(at) => SocketAddr::new(it.bind, phone_listener::PORT),
            // Another box may have the port on all addresses.
            None if TcpListener::bind(local).is_ok() => local,
            _ => own,
        }
    }

    /// Ends processes gracefully. The next [`Network::apply`] restarts those not marked as stopped.
    pub(super) fn shut_down(&mut self, nodes: impl IntoIterator<Item = usize>) -> Result<()> {
        let processes = nodes.into_iter().filter_map(|at| self.processes.remove(&at));
        in_parallel(processes, |mut process| process.stop()).map(drop)
    }

    pub(super) fn shut_down_all(&mut self) -> Result<()> {
        self.shut_down(0..self.topology.nodes.len())
    }

    pub(super) fn kill(&mut self, at: usize) -> Result<()> {
        self.topology.nodes[at].stopped = true;
        self.processes.remove(&at).map_or(Ok(()), Process::kill)
    }

    pub(super) fn save(&self) -> Result<()> {
        save(&self.settings.dir, &self.topology)
    }

    /// Adds `copy` as a node with the keys and store of the node `original`.
    pub(super) fn add_copy(&mut self, original: usize, copy: Node) -> Result<()> {
        self.check_space()?;
        self.shut_down([original])?;
        let at = self.topology.nodes.len();
        self.topology.nodes.push(Node { addresses: Some(free_addresses(None)), ..copy });
        let dir = self.node_dir(at);
        let copied = replace_dir(&self.node_dir(original), &dir, &[])
            .and_then(|()| Ok(Home::open(&dir)?.pin_api_token()?));
        self.topology.nodes[at].token = copied.inspect_err(|_| self.topology.nodes.truncate(at))?;
        Ok(())
    }

    /// Returns the names of the snapshots, oldest first.
    pub(super) fn snapshots(&self) -> Vec<String> {
        let entries = fs::read_dir(self.settings.dir.join(SNAPSHOTS)).into_iter().flatten();
        let mut found = Vec::from_iter(entries.flatten().filter_map(|entry| {
            let taken = entry.path().join(TOPOLOGY_FILE).metadata().ok()?.modified().ok()?;
            Some((taken, entry.file_name().into_string().ok()?))
        }));
        found.sort();
        found.into_iter().map(|(_, name)| name).collect()
    }

    /// Stops all processes and copies their files. Returns the snapshot's name.
    pub(super) fn snapshot(&mut self, name: Option<String>) -> Result<String> {
        let taken = self.snapshots();
        let unused = (1..=taken.len() + 1).map(|it| it.to_string()).rfind(|it| !taken.contains(it));
        let name = name.or(unused).unwrap_or_default();
        let is_plain = |it: char| it.is_alphanumeric() || "-_".contains(it);
        if name.is_empty() || name.len() > 64 || !name.chars().all(is_plain) {
            return Err(invalid("a snapshot's name has up to 64 letters, digits, - and _"));
        }
        self.check_space()?;
        self.shut_down_all()?;
        let dir = self.settings.dir.join(SNAPSHOTS).join(&name);
        replace_dir(&self.settings.dir.join(NODES), &dir.join(NODES), &[])?;
        save(&dir, &self.topology)?;
        Ok(name)
    }

    /// Kills all processes and restores a snapshot, by default the newest. Returns its name.
    pub(super) fn revert(&mut self, name: Option<String>) -> Result<String> {
        let taken = self.snapshots();
        let name = name.or_else(|| taken.last().cloned()).unwrap_or_default();
        if !taken.contains(&name) {
            return Err(unknown("snapshot", &name, taken.iter().map(String::as_str)));
        }
        let dir = self.settings.dir.join(SNAPSHOTS).join(&name);
        let mut topology = load(&dir)?;
        self.check_space()?;
        self.processes.clear();

        // The phones go back in time too, so the banks have no reason to halt.
        let banks = self.topology.banks().map(|at| self.node_dir(at).join(JOURNAL_MARKER));
        replace_dir(&dir.join(NODES), &self.settings.dir.join(NODES), &Vec::from_iter(banks))?;
        for (at, node) in topology.nodes.iter_mut().enumerate() {
            let present = self.topology.nodes.get(at).and_then(|it| it.addresses);
            node.addresses = present.or(node.addresses);
        }
        (self.topology, self.routes) = (topology, Routes::default());
        Ok(name)
    }
}

/// Returns `wanted`, with a new port in place of each one that is taken.
fn free_addresses(wanted: Option<Addresses>) -> Addresses {
    let free = |of: fn(Addresses) -> SocketAddr| {
        wanted.map(of).filter(|it| TcpListener::bind(it).is_ok()).unwrap_or_else(own_address)
    };
    Addresses { mesh: free(|it| it.mesh), api: free(|it| it.api), public: free(|it| it.public) }
}

/// Replaces `to` by a copy of `from`, except for the files `keep`. If copying fails, as on a full
/// disk, `to` is unchanged.
fn replace_dir(from: &Path, to: &Path, keep: &[PathBuf]) -> Result<()> {
    let fresh = to.with_extension("new");
    remove_dir(&fresh)?;
    if let Err(error) = copy_dir(from, &fresh) {
        remove_dir(&fresh)?;
        return Err(error);
    }
    for file in keep {
        let link = fresh.join(file.strip_prefix(to)?);
        fs::remove_file(&link).and_then(|()| fs::hard_link(file, &link))?;
    }
    let old = to.with_extension("old");
    remove_dir(&old)?;
    if to.exists() {
        fs::rename(to, &old)?;
    }
    fs::rename(&fresh, to).with_context(|| format!("cannot write {}", to.display()))?;
    remove_dir(&old)
}

pub(super) fn remove_dir(dir: &Path) -> Result<()> {
    if !dir.exists() {
        return Ok(());
    }
    fs::remove_dir_all(dir).with_context(|| format!("cannot remove {}", dir.display()))
}

fn save(dir: &Path, topology: &Topology) -> Result<()> {
    Ok(replace_private(&dir.join(TOPOLOGY_FILE), &serde_json::to_vec_pretty(topology)?)?)
}

pub(super) fn load(dir: &Path) -> Result<Topology> {
    let path = dir.join(TOPOLOGY_FILE);
    let read = || anyhow::Ok(serde_json::from_slice(&fs::read(&path)?)?);
    read().with_context(|| format!("cannot read {}: use another --dir", path.display()))
}
