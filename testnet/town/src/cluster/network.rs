//! The cluster's hosts and their network: either loopback addresses, or one network namespace per
//! host on a private bridge. Only the namespaced network can be partitioned.

use crate::town::process::{LOOK_EVERY, check_interrupted, pause};
use anyhow::{Context, Result, anyhow, ensure};
use rustix::process::{Pid, Signal, geteuid, kill_process};
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};
use std::fmt;
use std::fs::File;
use std::io::Write;
use std::net::Ipv4Addr;
use std::os::fd::AsFd;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};

/// An unassigned MAC address. Frames sent to it are silently dropped.
const BLACKHOLE_MAC: &str = "02:00:00:00:00:ff";
/// The last byte of the bridge's address, from which customers connect.
const BRIDGE: u8 = 100;

/// A host of the cluster, identified by role and zero-based index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Host {
    /// A host that runs etcd, Patroni and PostgreSQL.
    Database(usize),
    Gateway(usize),
}

impl Host {
    pub(super) const DATABASES: [Self; 3] =
        [Self::Database(0), Self::Database(1), Self::Database(2)];
    pub(super) const GATEWAYS: [Self; 3] = [Self::Gateway(0), Self::Gateway(1), Self::Gateway(2)];

    pub(super) fn all() -> impl Iterator<Item = Self> {
        Self::DATABASES.into_iter().chain(Self::GATEWAYS)
    }

    /// Returns the last byte of the host's IP and MAC addresses.
    fn number(self) -> u8 {
        match self {
            Self::Database(at) => 11 + at as u8,
            Self::Gateway(at) => 21 + at as u8,
        }
    }
}

impl fmt::Display for Host {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Database(at) => write!(out, "db{}", at + 1),
            Self::Gateway(at) => write!(out, "gateway{}", at + 1),
        }
    }
}

#[derive(Debug)]
pub(super) struct Network {
    prefix: [u8; 3],
    /// Each host's network namespace. Empty for a loopback network.
    namespaces: Vec<(Host, File)>,
}

impl Network {
    /// Uses loopback addresses derived from the process id, so that several clusters can coexist.
    pub(super) fn loopback() -> Self {
        let [_, _, high, low] = std::process::id().to_be_bytes();
        Self { prefix: [127, high.max(1), low], namespaces: Vec::new() }
    }

    /// Creates a namespace for each host. The caller must have been started by [`in_namespaces`].
    pub(super) fn isolated() -> Result<Self> {
        let routes = std::fs::read_to_string("/proc/self/net/route")?;
        ensure!(routes.lines().count() <= 1, "the drill needs an empty network namespace");
        let mut network = Self { prefix: [10, 0, 0], namespaces: Vec::new() };
        let bridge = network.address(BRIDGE);
        ip(&format!(
            "link set lo up\nlink add name switch type bridge\n\
             address add {bridge}/24 dev switch\nlink set switch up\n"
        ))?;
        for host in Host::all() {
            network.namespaces.push((host, create_namespace(host)?));
            let address = network.ip(host);
            let up =
                format!("link set lo up\naddress add {address}/24 dev eth0\nlink set eth0 up\n");
            network.on(host, || ip(&up))?;
        }
        network.heal()?;
        Ok(network)
    }

    pub(super) fn ip(&self, host: Host) -> Ipv4Addr {
        self.address(host.number())
    }

    fn address(&self, last: u8) -> Ipv4Addr {
        let [a, b, c] = self.prefix;
        Ipv4Addr::new(a, b, c, last)
    }

    /// Runs `work` on a host: the sockets and processes that it creates belong to that host.
    pub(super) fn on<T: Send>(
        &self,
        host: Host,
        work: impl FnOnce() -> Result<T> + Send,
    ) -> Result<T> {
        let Some((_, namespace)) = self.namespaces.iter().find(|(it, _)| *it == host) else {
            return work();
        };
        let enter = || {
            move_into_link_name_space(namespace.as_fd(), Some(LinkNameSpaceType::Network))?;
            work()
        };
        let done = std::thread::scope(|scope| scope.spawn(enter).join());
        done.map_err(|_| anyhow!("a thread on {host} panicked"))?
    }

    /// Silently drops all packets between `host` and `others`, in both directions. Neither side
    /// gets a reset, an ICMP error or a link change.
    pub(super) fn partition(&self, host: Host, others: &[Host]) -> Result<()> {
        let others = || others.iter().copied().filter(|other| *other != host);
        self.set_neighbours(host, others(), |_| BLACKHOLE_MAC.to_owned())?;
        others()
            .try_for_each(|other| self.set_neighbours(other, [host], |_| BLACKHOLE_MAC.to_owned()))
    }

    /// Ends all partitions.
    pub(super) fn heal(&self) -> Result<()> {
        Host::all().try_for_each(|host| {
            self.set_neighbours(host, Host::all().filter(|it| *it != host), hardware_address)
        })
    }

    fn set_neighbours(
        &self,
        host: Host,
        neighbours: impl IntoIterator<Item = Host>,
        address: impl Fn(Host) -> String,
    ) -> Result<()> {
        ensure!(!self.namespaces.is_empty(), "loopback cannot be partitioned");
        let line = |it| {
            format!(
                "neighbour replace {} lladdr {} dev eth0 nud permanent\n",
                self.ip(it),
                address(it)
            )
        };
        let lines: String = neighbours.into_iter().map(line).collect();
        self.on(host, || ip(&lines))
    }
}

fn hardware_address(host: Host) -> String {
    format!("02:00:00:00:00:{:02x}", host.number())
}

/// Creates a network namespace connected to the bridge. The returned file keeps it alive.
fn create_namespace(host: Host) -> Result<File> {
    // `cat` keeps the namespace alive until its input closes.
    let mut holder =
        Command::new("unshare").args(["--net", "cat"]).stdin(Stdio::piped()).spawn()?;
    let (pid, own) = (holder.id(), std::fs::read_link("/proc/self/ns/net")?);
    let path = format!("/proc/{pid}/ns/net");
    while std::fs::read_link(&path).context("cannot create a network namespace")? == own {
        pause()?;
    }
    let address = hardware_address(host);
    ip(&format!(
        "link add name {host} type veth peer name eth0 address {address} netns {pid}\n\
         link set {host} master switch up\n"
    ))?;
    let namespace = File::open(path)?;
    holder.wait()?;
    Ok(namespace)
}

/// Runs `ip` commands, one per line.
fn ip(commands: &str) -> Result<()> {
    let mut command = Command::new("ip");
    let mut child = command.args(["-batch", "-"]).stdin(Stdio::piped()).spawn()?;
    child.stdin.take().context("ip has no input")?.write_all(commands.as_bytes())?;
    ensure!(child.wait()?.success(), "ip rejected one of these commands:\n{commands}");
    Ok(())
}

/// Returns a command that runs `program` in new network, process and IPC namespaces. Nothing in
/// them can reach this machine's network or outlive this process.
pub(super) fn in_namespaces(program: &Path) -> Command {
    let mut command = Command::new("setpriv");
    command.args(["--pdeathsig", "KILL", "unshare"]);
    if !geteuid().is_root() {
        command.args(["--user", "--map-current-user", "--keep-caps"]);
    }
    command.args(["--net", "--ipc", "--pid", "--mount-proc", "--kill-child"]);
    // As process 1, the shell reaps the orphans of killed servers.
    command.args(["sh", "-c", r#"trap 'exit 130' TERM; "$@" & wait $!"#, "sh"]).arg(program);
    command.stdin(Stdio::null()).process_group(0);
    command
}

/// Waits for a command from [`in_namespaces`]. On interruption, kills everything inside.
pub(super) fn wait_for_namespaces(mut unshare: Child) -> Result<ExitStatus> {
    loop {
        if let Some(status) = unshare.try_wait()? {
            return check_interrupted().map(|()| status);
        }
        // Terminate process 1 of the namespace. All other processes in it then exit before
        // `unshare` does, so none can write a file after this function returns.
        if let (Err(_), Some(init)) = (check_interrupted(), children(unshare.id()).first()) {
            kill_process(*init, Signal::TERM).ok();
        }
        std::thread::sleep(LOOK_EVERY);
    }
}

/// Lists the children of a single-threaded process.
pub(super) fn children(pid: u32) -> Vec<Pid> {
    let list = std::fs::read_to_string(format!("/proc/{pid}/task/{pid}/children"));
    let pid = |word: &str| Pid::from_raw(word.parse().ok()?);
    list.unwrap_or_default().split_whitespace().filter_map(pid).collect()
}

/// Checks that this user can create the drill's namespaces.
pub(super) fn check_namespaces() -> Result<()> {
    let mut probe = in_namespaces(Path::new("ip"));
    let reason = match probe.args(["link", "add", "name", "probe", "type", "veth"]).output() {
        Ok(output) if output.status.success() => return Ok(()),
        Ok(output) => String::from_utf8_lossy(&output.stderr).trim().to_owned(),
        Err(error) => error.to_string(),
    };
    Err(anyhow!(
        "the drill needs the Debian packages iproute2 and util-linux, and either root or \
         unprivileged user namespaces ({reason})"
    ))
}
