//! The `up` command: creates or reopens a network, and serves it until it is stopped.

use super::action::Shared;
use super::members::Mode;
use super::nodes::{self, NODES, Network, Settings, TOPOLOGY_FILE};
use super::scenario::{self, Shape};
use super::server::{self, Server};
use super::setup::{self, Seed};
use super::tls::{self, Exposure};
use super::topology::Topology;
use super::{client, conflict, invalid, registry, status, week};
use crate::command::listen_for_interrupts;
use crate::playground;
use crate::town::paths;
use crate::town::process::{LOOK_EVERY, check_interrupted, interrupt, pause};
use crate::town::world::{make_dir, own_address};
use anyhow::{Context, Result};
use clap::Args;
use hundi_node::command_line::{paragraph, tell};
use hundi_node::home::replace_private;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::fs::{self, File};
use std::io::Write;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tokio::signal::unix::{SignalKind, signal};

/// The control API's default port with `--bind`.
const EXPOSED_PORT: u16 = 8440;
/// The file that marks a directory as a network's, and is locked while the network runs.
const LOCK_FILE: &str = "testnet.lock";
/// The file that holds a network's [`Origin`].
const ORIGIN_FILE: &str = "origin.json";
/// How long to wait for the directory of a network that may be stopping.
const LOCK_PATIENCE: Duration = Duration::from_secs(3);
const NO_WALLET: &str = "The web wallet is not built: run `hundi-testnet page`, then `up` again.";

/// Options of `up`.
#[derive(Debug, Args)]
pub struct UpArgs {
    /// A TOML file with banks, people, balances and links.
    #[arg(conflicts_with = "shape")]
    scenario: Option<PathBuf>,
    #[command(flatten)]
    shape: Shape,
    /// How the banks clear with each other [default: members, or the scenario's].
    #[arg(long, value_name = "HOW", env = "HUNDI_TESTNET_CLEARING")]
    clearing: Option<Mode>,
    /// The most that a bank advances to payees for each other bank, in major units [default: 50000].
    #[arg(long, value_name = "AMOUNT")]
    cap: Option<u32>,
    /// Play a seeded week of payments between the banks, with faults, check it and exit.
    #[arg(long, conflicts_with_all = ["scenario", "cap", "bind", "open", "port"])]
    week: bool,
    /// Random payments on each day of the week.
    #[arg(long, value_name = "N", default_value_t = 20, requires = "week")]
    payments: u16,
    /// The same seed gives the same ids [default: 1].
    #[arg(long, value_name = "N", conflicts_with = "bind")]
    seed: Option<u64>,
    /// Keep the network in this directory, or reopen it [default: a temporary one].
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// Print one line of JSON when ready.
    #[arg(long)]
    json: bool,
    /// Open the network's page in a browser.
    #[arg(long)]
    open: bool,
    /// The control API's port [default: a free one, or 8440 with --bind].
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..))]
    port: Option<u16>,
    /// Let real phones and containers join, by HTTPS on this address. Each bank listens on --port
    /// plus its number.
    #[arg(long, value_name = "IP")]
    bind: Option<IpAddr>,
    /// The name or address by which they reach this machine [default: that of --bind].
    #[arg(long, requires = "bind")]
    host: Option<String>,
    /// Stop when the process that started `up` exits, such as a test runner.
    #[arg(long)]
    exit_with_parent: bool,
}

/// The options from which a network was created. They cannot change afterwards.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Origin {
    topology: Topology,
    /// `None` for an exposed network, whose keys are random.
    seed: Option<u64>,
    exposure: Option<Exposure>,
}

/// The contents of [`ORIGIN_FILE`].
#[derive(Serialize, Deserialize)]
struct Stored {
    origin: Origin,
    token: String,
    control: SocketAddr,
}

impl UpArgs {
    fn origin(&self) -> Result<Origin> {
        let mut topology = match &self.scenario {
            Some(path) => scenario::read(path)?,
            None if self.week => scenario::generate(&week::shape(&self.shape))?,
            None => scenario::generate(&self.shape)?,
        };
        topology.clearing = topology.clearing.with(self.clearing, self.cap).map_err(invalid)?;
        if self.week && (self.shape.banks < 2 || topology.clearing.mode != Mode::Members) {
            return Err(invalid("--week needs two or more --banks that clear as members"));
        }
        let exposure = self.bind.map(|bind| {
            let host =
                self.host.clone().or_else(|| (!bind.is_unspecified()).then(|| bind.to_string()));
            let is_plain = |it: char| it.is_ascii_alphanumeric() || "-._".contains(it);
            let is_host = |it: &String| {
                it.parse::<IpAddr>().is_ok() || !it.is_empty() && it.chars().all(is_plain)
            };
            let advice = "add --host with this machine's name or address, without a scheme or port";
            let host = host.filter(is_host).ok_or_else(|| invalid(advice))?;
            anyhow::Ok(Exposure { bind, host, port: self.port.unwrap_or(EXPOSED_PORT) })
        });
        let seed = self.bind.is_none().then_some(self.seed.unwrap_or(1));
        Ok(Origin { topology, seed, exposure: exposure.transpose()? })
    }

    /// Returns whether the options ask for anything but the default network.
    fn describes_network(&self) -> bool {
        self.scenario.is_some() || self.shape != Shape::DEFAULT || self.seed.is_some()
    }
}

pub(super) fn run(args: &UpArgs) -> Result<()> {
    listen_for_interrupts().context("cannot wait for signals")?;
    let runtime = hundi_node::runtime::start().context("cannot start the runtime")?;
    runtime.spawn(watch_parent(args.exit_with_parent.then(rustix::process::getppid)));
    let origin = args.origin()?;
    // Every phone's proxy holds a few sockets.
    hundi_node::serve::open_files();
    // Dropped last, because `down` waits for it.
    let _registration;
    let temporary = registry::create_dir()?;
    let (dir, _lock) = lock(args.dir.as_deref().unwrap_or(&temporary.path().join("network")))?;
    let is_new = !dir.join(TOPOLOGY_FILE).exists();
    let mut stored = if is_new {
        Stored { origin, token: Seed::random()?.token(), control: own_address() }
    } else if args.week {
        return Err(invalid("--week needs a new network: name a new or empty directory"));
    } else {
        reopen(&dir, args, origin)?
    };
    let listener = listen(args, stored.control)?;
    stored.control = listener.local_addr()?;
    replace_private(&dir.join(ORIGIN_FILE), &serde_json::to_vec_pretty(&stored)?)?;
    let Stored { origin: Origin { topology, seed, exposure }, token, control } = stored;

    let mut page = paths::page()?;
    let has_wallet = page.exists();
    if !has_wallet {
        page = temporary.path().join("page");
        hundi_node::pages::write_placeholder(&page, NO_WALLET)?;
    }
    let url = format!("http://{control}");
    let settings = Settings {
        dir: dir.clone(),
        url: url.clone(),
        page,
        exposure: exposure.clone(),
        is_week: args.week,
    };
    let mut network = Network::new(settings, if is_new { topology } else { nodes::load(&dir)? })?;
    if is_new {
        // Remove the leftovers of an interrupted start.
        nodes::remove_dir(&dir.join(NODES))?;
        drop(fs::remove_file(dir.join(tls::SERVER_FILE)));
    }
    let mut authority = None;
    if let Some(exposure) = &exposure {
        let banks =
            network.topology.banks().filter_map(|at| Some(network.addresses(at).ok()?.public));
        runtime.block_on(exposure.serve(&dir, [control].into_iter().chain(banks).collect()))?;
        authority = Some(fs::read_to_string(tls::authority_path(&dir))?);
    }
    if is_new {
        setup::create(&mut network, &seed.map_or_else(Seed::random, |it| Ok(Seed::new(it)))?)?;
    } else {
        network.apply()?;
    }
    network.save()?;
    if args.week {
        return play_week(args, network, seed.unwrap_or_default());
    }

    let mut ready = status::of(&network)?;
    ready["page"] = json!(format!("{url}/#{token}"));
    (ready["url"], ready["token"], ready["pid"]) =
        (json!(url), json!(token), json!(std::process::id()));
    if let Some(exposure) = &exposure {
        ready["public_url"] = json!(exposure.url(0));
        ready["ca_certificate"] = json!(tls::authority_path(&dir).to_string_lossy());
        warn_of_exposure(exposure, &dir, has_wallet);
    }
    _registration = registry::register(&temporary, &registry::Entry::new(dir, url, token.clone()))?;
    announce(args, &ready);
    let server = Arc::new(Server { network: Shared(Mutex::new(network)), token, authority });
    let served = runtime.block_on(async {
        listener.set_nonblocking(true)?;
        let routes = server::routes(Arc::clone(&server));
        let serving = axum::serve(tokio::net::TcpListener::from_std(listener)?, routes);
        // Let requests finish, but do not wait for a client that keeps its connection open.
        let grace = async {
            crate::command::interrupted().await;
            tokio::time::sleep(LOCK_PATIENCE).await;
        };
        tokio::select! {
            served = serving.with_graceful_shutdown(crate::command::interrupted()) => served,
            () = grace => Ok(()),
        }
    });
    server.network.lock().shut_down_all()?;
    Ok(served?)
}

fn play_week(args: &UpArgs, network: Network, seed: u64) -> Result<()> {
    let report = week::run(network, seed, args.payments)?;
    let text = if args.json { report.to_json().to_string() } else { report.to_string() };
    drop(writeln!(std::io::stdout(), "{text}"));
    let failure = || conflict("the week has failed: with --dir, its logs and books are kept");
    if report.held() { Ok(()) } else { Err(failure()) }
}

/// Interrupts this program when its terminal closes, or when its parent is no longer `parent`.
async fn watch_parent(parent: Option<Option<rustix::process::Pid>>) -> std::io::Result<()> {
    let mut hangup = signal(SignalKind::hangup())?;
    let orphaned = async {
        while check_interrupted().is_ok()
            && parent.is_none_or(|it| it == rustix::process::getppid())
        {
            tokio::time::sleep(LOOK_EVERY).await;
        }
    };
    tokio::select! {
        _ = hangup.recv() => {}
        () = orphaned => {}
    }
    interrupt();
    Ok(())
}

/// Creates and locks a network's directory. Returns its canonical path and the lock.
fn lock(dir: &Path) -> Result<(PathBuf, File)> {
    make_dir(dir)?;
    let (name, path) = (dir.display(), dir.join(LOCK_FILE));
    if !path.exists() && fs::read_dir(dir)?.next().is_some() {
        return Err(invalid(format!("{name} holds other files: name a new or empty directory")));
    }
    let file = File::create(&path).with_context(|| format!("cannot write to {name}"))?;
    let started = Instant::now();
    while file.try_lock().is_err() {
        if started.elapsed() > LOCK_PATIENCE {
            return Err(invalid(format!("a network is running in {name}: stop it with `down`")));
        }
        pause()?;
    }
    Ok((dir.canonicalize()?, file))
}

/// Reads how the network in `dir` was created, and checks that the options do not contradict it.
fn reopen(dir: &Path, args: &UpArgs, mut asked: Origin) -> Result<Stored> {
    let (name, path) = (dir.display(), dir.join(ORIGIN_FILE));
    let read = || anyhow::Ok(serde_json::from_slice::<Stored>(&fs::read(&path)?)?);
    let stored = read().with_context(|| format!("cannot read {}", path.display()))?;
    // Exposure is never implicit, and wallets are bound to their bank's URL.
    if stored.origin.exposure != asked.exposure {
        return Err(invalid(match &stored.origin.exposure {
            Some(Exposure { bind, host, port }) => {
                format!("the network in {name} needs --bind {bind} --host {host} --port {port}")
            }
            None => format!("the network in {name} has guessable keys: give --bind a new --dir"),
        }));
    }
    // A network keeps its way of clearing, even if that is not the default for new ones.
    let kept = stored.origin.topology.clearing;
    if args.scenario.is_none() {
        asked.topology.clearing = kept.with(args.clearing, args.cap).map_err(invalid)?;
    }
    if asked.topology.clearing != kept || args.describes_network() && stored.origin != asked {
        return Err(invalid(format!(
            "{name} holds a different network: give only --dir to reopen it, or use a new directory"
        )));
    }
    Ok(stored)
}

/// Opens the control API's loopback listener, on its previous address if that is free.
fn listen(args: &UpArgs, previous: SocketAddr) -> Result<TcpListener> {
    match args.port.filter(|_| args.bind.is_none()) {
        Some(port) => TcpListener::bind((Ipv4Addr::LOCALHOST, port))
            .with_context(|| format!("cannot listen on port {port}: choose another --port")),
        None => Ok(TcpListener::bind(previous).or_else(|_| TcpListener::bind(own_address()))?),
    }
}

fn warn_of_exposure(exposure: &Exposure, dir: &Path, has_wallet: bool) {
    tell(paragraph(
        "Warning: ",
        &format!(
            "other machines can reach this network's banks, and with its token they can \
         control it. Use it only on a network that you trust, and never with real money. {}",
            if has_wallet { "" } else { NO_WALLET }
        ),
    ));
    let (url, path) = (exposure.url(0), tls::authority_path(dir));
    tell(format_args!(
        "Clients must trust this certificate:\n  {url}/ca.crt\n  {}\n",
        path.display()
    ));
}

fn announce(args: &UpArgs, ready: &Value) {
    let page = ready["page"].as_str().unwrap_or_default();
    let remote = ready["public_url"].as_str().zip(ready["token"].as_str());
    let remote =
        remote.map(|(url, token)| format!("\nor, from other machines, at\n{url}/#{token}"));
    let text = if args.json {
        ready.to_string()
    } else {
        format!(
            "{}The network is ready. Its page is at\n{page}{}\n\n\
             In another terminal, try `hundi-testnet pay FROM TO 12.50`. Ctrl-C stops it.",
            client::render_status(ready),
            remote.unwrap_or_default()
        )
    };
    // The network keeps running if nobody reads its output.
    drop(writeln!(std::io::stdout(), "{text}"));
    if args.open {
        playground::show(page);
    }
}
