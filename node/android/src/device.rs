//! The running daemon, bank link and wallet API of a phone that has device keys.

use crate::background::Background;
use crate::node::Node;
use hundi_node::api::{self, Embedded};
use hundi_node::bank::{BankLink, Membership};
use hundi_node::daemon::{Adapter, Bluetooth, Config, Daemon, Listener, Platform, StoreFailed};
use hundi_node::engine;
use hundi_node::home::Home;
use hundi_node::store::StoreOptions;
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::task::JoinHandle;

/// Maximum number of concurrent peer links. A busy marketplace may have dozens of phones on one
/// Wi-Fi network.
const LINKS_MAX: usize = 32;
/// Maximum number of authors (payers) whose records stay in memory. The rest are read from the
/// store.
const RESIDENT_AUTHORS_MAX: usize = 1_024;
/// Size of the store's index cache, in bytes.
const INDEX_CACHE_BYTES: u64 = 2 << 20;

pub(crate) struct Device {
    pub(crate) daemon: Daemon,
    pub(crate) bank: Arc<BankLink>,
    pub(crate) api: Embedded,
    pub(crate) background: Background,
    task: JoinHandle<Result<(), StoreFailed>>,
}

impl Device {
    pub(crate) async fn start(node: &Node, home: Home) -> anyhow::Result<(Self, Listener)> {
        let (keys, network) = (node.key.load(&home)?, home.network()?);
        // Loading the keys has shown that the data key is the right one to convert with.
        let home = home.encrypted(Arc::new(node.key.clone()))?;
        let identity =
            api::Identity { author: keys.author, sealing: keys.sealing.public(), near: None };
        let anywhere = || vec![SocketAddr::from(([0; 4], 0))];
        let config = Config {
            network: network.clone(),
            store: home.store(),
            keys: Some(node.key.load(&home)?),
            listen: node.settings.listen.clone().unwrap_or_else(anywhere),
            mdns: node.settings.mdns.unwrap_or(true),
            reach: None,
            bluetooth: Some(Bluetooth::default()),
            engine: engine::Config {
                links: LINKS_MAX,
                resident_authors: RESIDENT_AUTHORS_MAX,
                ..engine::Config::default()
            },
            free_bytes_min: 0,
        };
        let store = StoreOptions {
            cache_bytes: INDEX_CACHE_BYTES,
            cipher: home.cipher(),
            ..StoreOptions::for_device()
        };
        let membership = Membership::open(home, keys, node.client.clone())?;
        let platform =
            Platform { clock: membership.clock(), radio: Some(node.shared.radio.clone()), store };
        let (daemon, listener, task) = Daemon::start_on(config, platform).await?;
        let bank = BankLink::start(daemon.clone(), membership);
        let facts = node.facts();
        bank.set_platform(facts.is_metered(), facts.foreground);
        let api = Embedded::new(api::Device {
            daemon: daemon.clone(),
            network: network.id(),
            identity,
            bank: Some(Arc::clone(&bank)),
        });
        let background = Background::new(daemon.clock().now_s());
        Ok((Self { daemon, bank, api, background, task }, listener))
    }

    /// Returns whether the daemon is running. It stops if its store fails, such as on a full disk.
    pub(crate) fn is_running(&self) -> bool {
        !self.task.is_finished()
    }

    pub(crate) fn has_radio(&self) -> bool {
        matches!(self.daemon.bluetooth(), Some(Adapter::On { .. }))
    }

    pub(crate) async fn wifi_peers(&self) -> usize {
        let peers = self.daemon.peers().await.unwrap_or_default();
        peers.iter().filter(|peer| peer.address.parse::<SocketAddr>().is_ok()).count()
    }
}
