//! Peer links. Each has its own send queue and task, so a slow peer cannot block the others.

use hundi_engine::LinkId;
use hundi_transport_ble as ble;
use hundi_transport_libp2p as libp2p;
use hundi_transport_websocket as websocket;
use hundi_transports::link as wire;
use std::collections::{HashMap, HashSet};
use std::time::SystemTime;
use tokio::sync::mpsc;

/// Capacity of a peer's send queue, in messages: two full exchanges of a sync session. A peer that
/// overflows it is disconnected, and resumes on its next connection.
const QUEUE_MAX: usize = 20_000;

/// The transport that carries a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Carrier {
    Libp2p,
    Bluetooth,
    Socket,
}

impl Carrier {
    /// Converts a transport's link ID to the engine's. Each transport numbers its own links, so the
    /// lowest two bits identify the transport.
    pub(super) fn engine_link_id(self, link: wire::LinkId) -> LinkId {
        let carrier = match self {
            Carrier::Libp2p => 0,
            Carrier::Bluetooth => 1,
            Carrier::Socket => 2,
        };
        LinkId(link.0 << 2 | carrier)
    }

    fn split_link_id(link: LinkId) -> (Self, wire::LinkId) {
        let carrier = match link.0 & 3 {
            0 => Carrier::Libp2p,
            1 => Carrier::Bluetooth,
            _ => Carrier::Socket,
        };
        (carrier, wire::LinkId(link.0 >> 2))
    }
}

/// Handles to all transports.
#[derive(Clone, Debug)]
pub(super) struct Transports {
    pub(super) libp2p: libp2p::Handle,
    pub(super) bluetooth: Option<ble::Handle>,
    pub(super) sockets: websocket::Handle,
}

impl Transports {
    async fn send(&self, link: LinkId, message: Vec<u8>) -> Result<(), wire::SendError> {
        match (Carrier::split_link_id(link), &self.bluetooth) {
            ((Carrier::Libp2p, link), _) => self.libp2p.send(link, message).await,
            ((Carrier::Bluetooth, link), Some(bluetooth)) => bluetooth.send(link, message).await,
            ((Carrier::Bluetooth, _), None) => Err(wire::SendError::NoLink),
            ((Carrier::Socket, link), _) => self.sockets.send(link, message).await,
        }
    }

    /// Closes a link on whichever transport carries it.
    pub(super) async fn close(&self, link: LinkId) {
        match (Carrier::split_link_id(link), &self.bluetooth) {
            ((Carrier::Libp2p, link), _) => self.libp2p.close(link).await,
            ((Carrier::Bluetooth, link), Some(bluetooth)) => bluetooth.close(link).await,
            ((Carrier::Bluetooth, _), None) => {}
            ((Carrier::Socket, link), _) => self.sockets.close(link),
        }
    }
}

/// A connected peer, for status output.
#[derive(Clone, Debug)]
pub struct Peer {
    /// The link ID.
    pub link: u64,
    /// The remote `IP:PORT`, or a label: `bluetooth`, `page` (a browser wallet, possibly behind a
    /// proxy), `bank` or `box` (a village hub).
    pub address: String,
    /// When the link came up.
    pub since: SystemTime,
    /// Whether the last sync session ended in sync; `None` before the first.
    pub in_sync: Option<bool>,
}

impl Peer {
    /// Address label of every browser wallet.
    pub const PAGE: &str = "page";
    /// Address label of the link to the bank's public listener.
    pub const BANK: &str = "bank";
}

struct Link {
    queue: mpsc::Sender<Vec<u8>>,
    peer: Peer,
    ending: bool,
}

/// The links that are up.
pub(super) struct Links {
    transports: Transports,
    links: HashMap<LinkId, Link>,
    /// Links known to lead to peers in the configured peer list.
    listed: HashSet<LinkId>,
}

impl Links {
    pub(super) fn new(transports: Transports) -> Self {
        Self { transports, links: HashMap::new(), listed: HashSet::new() }
    }

    pub(super) fn up(&mut self, link: LinkId, address: String) {
        let (queue, mut inbox) = mpsc::channel::<Vec<u8>>(QUEUE_MAX);
        let transports = self.transports.clone();
        tokio::spawn(async move {
            while let Some(message) = inbox.recv().await {
                if let Err(error) = transports.send(link, message).await {
                    tracing::debug!(link = link.0, %error, "message not sent");
                    return;
                }
            }
        });
        let peer = Peer { link: link.0, address, since: SystemTime::now(), in_sync: None };
        self.links.insert(link, Link { queue, peer, ending: false });
    }

    pub(super) fn down(&mut self, link: LinkId) {
        self.links.remove(&link);
        self.listed.remove(&link);
    }

    /// Returns `true` the first time that a libp2p link's peer is found in the configured peer
    /// list.
    pub(super) fn take_newly_listed(&mut self, link: wire::LinkId) -> bool {
        self.transports.libp2p.is_listed(link)
            && self.listed.insert(Carrier::Libp2p.engine_link_id(link))
    }

    /// Queues a message. Returns `true` if the queue is full, in which case the link must be
    /// closed.
    pub(super) fn send(&self, link: LinkId, message: Vec<u8>) -> bool {
        let Some(held) = self.links.get(&link) else { return false };
        matches!(held.queue.try_send(message), Err(mpsc::error::TrySendError::Full(_)))
    }

    /// Closes a link from a separate task, so that a full queue cannot delay or drop the close. A
    /// link left open would occupy a slot forever.
    pub(super) fn close(&mut self, link: LinkId) {
        let held = self.links.get_mut(&link);
        if held.is_some_and(|held| !core::mem::replace(&mut held.ending, true)) {
            let transports = self.transports.clone();
            tokio::spawn(async move { transports.close(link).await });
        }
    }

    /// Closes all WebSocket links gracefully.
    pub(super) async fn close_sockets(&self) {
        self.transports.sockets.stop().await;
    }

    pub(super) fn synced(&mut self, link: LinkId, in_sync: bool) {
        if let Some(held) = self.links.get_mut(&link) {
            held.peer.in_sync = Some(in_sync);
        }
    }

    pub(super) fn peers(&self) -> Vec<Peer> {
        let mut peers: Vec<Peer> = self.links.values().map(|link| link.peer.clone()).collect();
        peers.sort_unstable_by_key(|peer| peer.link);
        peers
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn engine_link_id_round_trips_for_each_transport() {
        for carrier in [Carrier::Libp2p, Carrier::Bluetooth, Carrier::Socket] {
            for link in [0, 1, 77] {
                let link = wire::LinkId(link);
                assert_eq!(Carrier::split_link_id(carrier.engine_link_id(link)), (carrier, link));
            }
        }
    }
}
