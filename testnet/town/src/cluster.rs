//! The `cluster` command: a highly available bank of three gateways on three PostgreSQL servers
//! under Patroni and etcd, configured by the files in `docs/deploy`.
//!
//! By default, the cluster serves on loopback addresses until interrupted. With `--drill`, the
//! command re-executes itself in new Linux namespaces, where it can partition the hosts, and
//! injects faults under load.

mod customers;
mod database;
mod deployment;
mod drill;
mod gateways;
mod load;
mod network;
mod oracle;
mod prerequisites;

use crate::command::{EXIT_NOT_HELD, finish};
use crate::town::paths::Binaries;
use crate::town::process::{check_interrupted, interrupt, pause};
use crate::town::progress::Progress;
use anyhow::{Context, Result, ensure};
use clap::Args;
use customers::{Api, Customer};
use database::Database;
use drill::Fault;
use gateways::Gateways;
use network::{Host, Network};
use prerequisites::Programs;
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Instant;
use tokio::signal::unix::{SignalKind, signal};

/// Options of the `cluster` command.
#[derive(Debug, Args)]
pub struct ClusterArgs {
    /// Kill and partition databases and gateways under load, check every payment, and exit.
    #[arg(long)]
    drill: bool,
    /// Inject only these faults, in this order.
    #[arg(long, value_name = "FAULT", value_delimiter = ',', requires = "drill")]
    only: Vec<Fault>,
    /// Print exactly one JSON object on standard output instead of the table.
    #[arg(long, requires = "drill")]
    json: bool,
    /// Empty directory for data and logs (default: a temporary one, removed on success).
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// Prepared data directory. Set by the failover drill when it re-executes itself in new Linux
    /// namespaces.
    #[arg(long, hide = true, requires = "drill")]
    inside: Option<PathBuf>,
}

/// A running bank. Dropping it stops every process, gateways first.
struct Cluster<'n> {
    gateways: Gateways<'n>,
    database: Database<'n>,
    network: &'n Network,
    api: Api,
    shop: Customer,
    payers: Vec<Customer>,
}

impl<'n> Cluster<'n> {
    fn start(network: &'n Network, dir: &Path, payers: usize, progress: &Progress) -> Result<Self> {
        progress.say("starting etcd, Patroni and PostgreSQL on three hosts");
        let mut database = Database::start(network, Programs::find()?, dir)?;
        let roles = database.wait_until_healthy()?;
        progress.say(&format!("{roles}; starting three gateways"));
        let store = database.create_store(roles.primary)?;
        let gateways = Gateways::start(network, dir, &store)?;
        let api = Api::new(network);
        let shop = customers::create_customer(&gateways, &api, 0)?;
        let payers = (1..=payers).map(|number| customers::create_customer(&gateways, &api, number));
        let payers = payers.collect::<Result<_>>()?;
        Ok(Self { gateways, database, network, api, shop, payers })
    }
}

/// Runs the command and returns its exit code.
///
/// # Errors
/// Fails if a prerequisite is missing, the cluster does not start, or on interruption.
pub fn run(args: &ClusterArgs) -> Result<ExitCode> {
    if let Some(dir) = &args.inside {
        return Ok(finish(args.json, drill::run(dir, &args.only)));
    }
    interrupt_on_hangup().context("cannot wait for signals")?;
    Programs::find()?;
    if args.drill {
        network::check_namespaces()?;
    }
    Binaries::find()?;
    let mut temporary = None;
    let dir = match &args.dir {
        Some(dir) => dir.as_path(),
        None => temporary.insert(tempfile::Builder::new().prefix("hundi-ha-").tempdir()?).path(),
    };
    let dir = prepare(dir).with_context(|| format!("cannot use {}", dir.display()))?;
    let code = if args.drill { drill_in_namespaces(&dir) } else { serve(&dir).map(|()| 0) };
    if !matches!(code, Ok(0)) && check_interrupted().is_ok() {
        eprintln!("Data and logs are kept in {}", dir.display());
        drop(temporary.map(tempfile::TempDir::keep));
    }
    code.map(ExitCode::from)
}

fn prepare(dir: &Path) -> Result<PathBuf> {
    std::fs::create_dir_all(dir)?;
    ensure!(dir.read_dir()?.next().is_none(), "it is not empty");
    // Under root, the databases run as another user, who must be able to traverse this directory.
    std::fs::set_permissions(dir, Permissions::from_mode(0o711))?;
    let dir = dir.canonicalize()?;
    // The path goes unquoted into URLs, YAML and connection strings.
    let is_plain = |byte: &u8| byte.is_ascii_alphanumeric() || b"/._-".contains(byte);
    let is_plain = dir.as_os_str().as_encoded_bytes().iter().all(is_plain);
    ensure!(is_plain, "its path may contain only letters, digits and `/._-`");
    Ok(dir)
}

/// Treats SIGHUP as an interrupt, so that closing the terminal does not leave servers running.
fn interrupt_on_hangup() -> std::io::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build()?;
    let mut hangup = runtime.block_on(async { signal(SignalKind::hangup()) })?;
    std::thread::spawn(move || {
        runtime.block_on(hangup.recv());
        interrupt();
    });
    Ok(())
}

fn drill_in_namespaces(dir: &Path) -> Result<u8> {
    let mut command = network::in_namespaces(&std::env::current_exe()?);
    command.args(std::env::args_os().skip(1)).arg("--inside").arg(dir);
    // Skip the rebuild: the binaries are up to date, and Cargo has no network in the namespaces.
    command.env("HUNDI_PROGRAMS_BUILT", "1");
    let status = network::wait_for_namespaces(command.spawn().context("cannot start unshare")?)?;
    Ok(status.code().and_then(|code| u8::try_from(code).ok()).unwrap_or(EXIT_NOT_HELD))
}

fn serve(dir: &Path) -> Result<()> {
    let network = Network::loopback();
    let cluster = Cluster::start(&network, dir, 1, &Progress::new(Instant::now()))?;
    println!("{}", instructions(&cluster, dir)?);
    while pause().is_ok() {}
    Ok(())
}

fn instructions(cluster: &Cluster<'_>, dir: &Path) -> Result<String> {
    let Cluster { gateways, database, network, api, shop, payers } = cluster;
    let mut hosts = String::new();
    for (at, host) in Host::GATEWAYS.into_iter().enumerate() {
        hosts += &format!("  {host}  {}  (pid {})\n", api.url(at), gateways.pid(at)?);
    }
    for (at, host) in Host::DATABASES.into_iter().enumerate() {
        let (ip, port, pid) = (network.ip(host), deployment::POSTGRES_PORT, database.pid(at)?);
        hosts += &format!("  {host}       {ip}:{port}  (Patroni's pid {pid})\n");
    }
    let (dir, gateway, url) = (dir.display(), gateways.program().display(), api.url(0));
    let (token, to) = (&payers[0].token, &shop.account);
    Ok(format!(
        "The cluster is ready. Its data and logs are in {dir}.\n\n{hosts}
Pay, then repeat the request at another gateway:
  TOKEN={token}
  curl {url}/v1/payments -H \"Authorization: Bearer $TOKEN\" \\
    -H 'Idempotency-Key: 1' -H 'Content-Type: application/json' \\
    -d '{{\"to\": \"{to}\", \"amount_minor\": 1250}}'

Inspect the bank and the database, or move the primary:
  {gateway} --dir {dir}/gateway1 books
  patronictl -c {dir}/db1/patroni list
  patronictl -c {dir}/db1/patroni switchover

Press Ctrl-C to stop it."
    ))
}
