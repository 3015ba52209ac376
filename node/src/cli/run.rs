//! The `run` command: runs the daemon and its local API until interrupted.

use anyhow::Context;
use hundi_engine::limits::LINKS_MAX;
use hundi_node::api;
use hundi_node::bank::{BankClient, BankLink, Membership};
use hundi_node::command_line::{EVERYBODY, Failure, NetworkArgs, Report, tell};
use hundi_node::daemon::{Clock, Config, Daemon, Platform, StartError};
use hundi_node::device;
use hundi_node::home::Home;
use hundi_node::phone_listener;
use hundi_node::village::VillageName;
use serde_json::json;
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::net::{TcpListener, TcpStream};

/// Options for `run`.
#[derive(Debug, clap::Args)]
pub(super) struct RunArgs {
    #[command(flatten)]
    network: NetworkArgs,
    /// Save storage by relaying payments for only one author in 2^N. Your own payments and all
    /// double-spend proofs are always stored.
    #[arg(long, value_name = "N", default_value_t = 0, value_parser = clap::value_parser!(u8).range(0..=16))]
    scope_bits: u8,
    /// Replicate only this village's records (default: the account's village, if the bank has set
    /// one). Alerts, and payments of devices that this one meets, are still relayed.
    #[arg(long, value_name = "NAME", env = "HUNDI_VILLAGE")]
    village: Option<VillageName>,
    /// Run as a village box, serving phone wallets on this local network address (0.0.0.0 for all
    /// interfaces). Phones connect to port 4250.
    #[arg(long, value_name = "ADDRESS", conflicts_with = "scope_bits", value_parser = phone_listener::parse_near)]
    near: Option<SocketAddr>,
    /// Also accept box connections from public IP addresses.
    #[arg(long, requires = "near")]
    near_anybody: bool,
    /// Origin allowed to embed the wallet page in a frame.
    #[arg(long, value_name = "ORIGIN", hide = true)]
    framed_by: Option<String>,
    /// Run this far ahead of the system clock, as a phone of `hundi-testnet up`.
    #[arg(long, value_name = "SECONDS", default_value_t = 0, hide = true)]
    test_clock: i64,
    /// Reach the bank through this TCP proxy, as a phone of `hundi-testnet up`.
    #[arg(long, value_name = "ADDRESS", hide = true)]
    test_proxy: Option<SocketAddr>,
}

/// Maximum simultaneous peer links of an ordinary device, enough for a few dozen nearby phones. A
/// village hub uses the engine's maximum.
const LINKS: usize = 64;

pub(super) fn run(home: &Home, args: RunArgs) -> Result<Report, Failure> {
    hundi_node::telemetry::start();
    Clock::set_signed_test_offset(args.test_clock);
    let runtime = hundi_node::runtime::start();
    let runtime = runtime.context("cannot start the runtime").map_err(Failure::lacks)?;
    runtime.block_on(serve(home, args))
}

async fn serve(home: &Home, args: RunArgs) -> Result<Report, Failure> {
    let proxy = args.test_proxy;
    let RunArgs { network: args, scope_bits, village, near, near_anybody, framed_by, .. } = args;
    let keys = device::keys(home)?;
    let identity = api::Identity { author: keys.author, sealing: keys.sealing.public(), near };
    let network = home.network()?;
    let config = Config {
        network: network.clone(),
        store: home.store(),
        bluetooth: args.bluetooth(),
        keys: Some(keys),
        listen: args.listen,
        mdns: !args.no_mdns,
        reach: args.reach.filter(|it| *it != [EVERYBODY]).map(|it| it.into_iter().collect()),
        engine: hundi_engine::Config {
            scope_bits,
            is_box: near.is_some(),
            links: if near.is_some() { LINKS_MAX } else { LINKS },
            ..hundi_engine::Config::default()
        },
        free_bytes_min: 0,
    };
    let open =
        |origin| Membership::open(home.clone(), device::keys(home)?, bank_client(origin, proxy));
    let membership = Membership::origin(home)?.map(open).transpose()?;
    let listener = open_api(args.api, membership.as_ref().and_then(Membership::page_port)).await?;
    let address = listener.local_addr().context("local API").map_err(Failure::lacks)?;
    let phones = match near {
        Some(address) => Some(bind_phone_listener(address).await?),
        None => None,
    };
    let clock = membership.as_ref().map(Membership::clock).unwrap_or_default();
    let started = Daemon::start_on(config, Platform { clock, ..Platform::default() }).await;
    let (daemon, _listener, task) = started.map_err(start_failure)?;
    if let Some(name) = village {
        daemon.join_village(name).await.map_err(Failure::lacks)?;
    }
    if let Some(membership) = membership.as_ref().filter(|it| it.page_port().is_none()) {
        membership.set_page_port(address.port()).map_err(super::join::failure)?;
    }
    let bank = membership.map(|membership| BankLink::start(daemon.clone(), membership));
    let peers = daemon.transport().set_peers(args.peers.into_iter().collect()).await;
    peers.map_err(Failure::usage)?;
    let token = home.announce_api(address)?;
    tracing::info!(%address, network = %network.id(), "the local API is ready");
    let device = api::Device { daemon: daemon.clone(), network: network.id(), identity, bank };
    let service = api::serve_device(listener, device, token, framed_by.as_deref());
    let phones = async {
        let Some(listener) = phones else { return std::future::pending().await };
        phone_listener::serve(listener, daemon.clone(), home.dir().join("groups"), near_anybody)
            .await
    };
    let outcome = tokio::select! {
        served = phones => served.context("the listener for phones stopped").map_err(Failure::lacks),
        stopped = task => Err(stopped_failure(stopped)),
        served = service => served.context("the local API stopped").map_err(Failure::lacks),
        () = interrupted() => Ok(()),
    };
    daemon.stop().await;
    home.withdraw_api();
    outcome.map(|()| Report::new("", json!({ "stopped": true })))
}

fn bank_client(origin: String, proxy: Option<SocketAddr>) -> BankClient {
    let Some(proxy) = proxy else { return BankClient::new(origin) };
    BankClient::with_dialer(origin, Arc::new(move |_, _| Box::pin(TcpStream::connect(proxy))))
}

/// Binds the local API, preferring the port under which the browser stores the wallet's data.
async fn open_api(address: SocketAddr, page_port: Option<u16>) -> Result<TcpListener, Failure> {
    if let Some(port) = page_port.filter(|port| *port != address.port()) {
        if address.port() == 0
            && let Ok(listener) = TcpListener::bind((address.ip(), port)).await
        {
            return Ok(listener);
        }
        tracing::warn!("vouchers and groups are hidden until the API is on port {port} again");
    }
    let listener = TcpListener::bind(address).await;
    let advice = || format!("cannot open the local API at {address}: choose another --api");
    listener.with_context(advice).map_err(Failure::lacks)
}

async fn bind_phone_listener(address: SocketAddr) -> Result<TcpListener, Failure> {
    if address.port() != phone_listener::PORT {
        tracing::warn!("phones connect to port {}: forward it to {address}", phone_listener::PORT);
    }
    let listener = TcpListener::bind(address).await;
    let listener =
        listener.with_context(|| format!("cannot listen on {address}: choose another --near"));
    let listener = listener.map_err(Failure::lacks)?;
    tell(format_args!("box listening on {address}: run `hundi box` for its name and poster"));
    Ok(listener)
}

/// Converts an unexpected exit of the daemon, normally caused by a store failure, into a CLI error.
fn stopped_failure(
    stopped: Result<Result<(), hundi_node::daemon::StoreFailed>, tokio::task::JoinError>,
) -> Failure {
    match stopped {
        Ok(Ok(())) => Failure::lacks(anyhow::anyhow!("the daemon stopped")),
        Ok(Err(error)) => Failure::lacks(anyhow::Error::from(error).context(
            "the daemon has stopped, because its store failed. Repair that, then start it again",
        )),
        Err(error) => Failure::lacks(anyhow::Error::from(error).context("the daemon crashed")),
    }
}

fn start_failure(error: StartError) -> Failure {
    match error {
        StartError::Load(_) => Failure::refused(error),
        _ => Failure::lacks(error),
    }
}

/// Waits for an interrupt or termination signal.
async fn interrupted() {
    use tokio::signal::unix::{SignalKind, signal};
    let Ok(mut terminate) = signal(SignalKind::terminate()) else { return };
    tokio::select! {
        _ = tokio::signal::ctrl_c() => {}
        _ = terminate.recv() => {}
    }
}
