//! Transport start-up: generates an identity, builds the swarm, binds the listeners and spawns the
//! event loop.

use std::io::ErrorKind;
use std::net::{SocketAddr, TcpListener};

use libp2p::identity::Keypair;
use libp2p::{SwarmBuilder, noise, tcp, yamux};
use tokio::sync::mpsc;

use crate::address::to_multiaddr;
use crate::behaviour::Behaviour;
use crate::config::{Config, StartError, check_network_tag};
use crate::handle::{Events, Handle, Shared};
use crate::limits::{COMMANDS_WINDOW, EVENTS_WINDOW, REACH_MAX};
use crate::owner::Owner;

/// Starts the libp2p transport: generates an identity, binds the listeners and spawns the event
/// loop. Must be called within a tokio runtime.
///
/// The transport runs until [`Handle::stop`] is called, or all handles or the event receiver are
/// dropped.
///
/// # Errors
/// Returns [`StartError`], leaving nothing running, if the configuration is invalid or a listener
/// or mDNS cannot be started.
pub async fn start(config: Config) -> Result<(Handle, Events), StartError> {
    spawn_swarm(config)
}

/// The body of [`start`]. An `async fn` would be compiled again, with all of libp2p's generic code,
/// in every crate that awaits it.
fn spawn_swarm(config: Config) -> Result<(Handle, Events), StartError> {
    check_network_tag(&config.network_tag)?;
    let addresses = config.reach.as_ref().map_or(0, |reach| reach.len());
    if addresses > REACH_MAX {
        return Err(StartError::ReachTooLong { addresses });
    }
    config.listen.iter().try_for_each(|address| check_port_free(*address))?;
    let key = Keypair::generate_ed25519();
    let shared = Shared { has_mdns: config.mdns, ..Shared::default() };
    let behaviour = Behaviour::new(&key, &config, shared.counters.clone())?;
    let mut swarm = SwarmBuilder::with_existing_identity(key)
        .with_tokio()
        .with_tcp(tcp::Config::default().nodelay(true), noise::Config::new, yamux::Config::default)
        .map_err(|error| StartError::Parameters(error.to_string()))?
        .with_behaviour(|_| behaviour)
        .unwrap_or_else(|never| match never {})
        .build();
    for address in &config.listen {
        let listening = swarm.listen_on(to_multiaddr(*address));
        listening
            .map_err(|error| StartError::Listen { address: *address, reason: error.to_string() })?;
    }
    let (commands, commands_receiver) = mpsc::channel(COMMANDS_WINDOW);
    let (events, events_receiver) = mpsc::channel(EVENTS_WINDOW);
    let handle = Handle::new(commands, shared.clone(), swarm.local_peer_id().to_string());
    let owner = Owner::new(swarm, config, shared, commands_receiver, events);
    tokio::spawn(owner.run());
    Ok((handle, Events(events_receiver)))
}

/// Checks that the port is free. libp2p enables port reuse, so two processes could silently split
/// the incoming connections, and its own bind error omits the cause.
fn check_port_free(address: SocketAddr) -> Result<(), StartError> {
    match TcpListener::bind(address) {
        Ok(_) => Ok(()),
        Err(error) => {
            let taken = error.kind() == ErrorKind::AddrInUse;
            let reason =
                if taken { "the port is already in use".to_owned() } else { error.to_string() };
            Err(StartError::Listen { address, reason })
        }
    }
}
