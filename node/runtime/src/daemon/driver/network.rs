//! Turns the events of the libp2p and WebSocket transports into inputs for the engine.

use super::Driver;
use crate::daemon::Remote;
use crate::daemon::gossip::Gossip;
use crate::daemon::links::{Carrier, Peer};
use hundi_engine::control::LinkRole;
use hundi_engine::{Control, Engine, Input, LinkKind};
use hundi_ledger::sync::TAG_ITEM;
use hundi_transport_libp2p as libp2p;
use hundi_transports::link::LinkEvent;
use std::sync::atomic::Ordering;

/// Maximum number of gossip messages awaiting validation by the engine.
const GOSSIP_WAITING_MAX: usize = 4096;

/// Number of peers from other hundi networks that are remembered, to help diagnose a node without
/// peers.
const FOREIGN_PEERS_MAX: usize = 8;

impl Driver {
    pub(super) async fn handle_libp2p_events(&mut self, events: Vec<libp2p::Event>) {
        let items = events.iter().filter_map(|event| match event {
            libp2p::Event::Message { bytes, .. } => bytes.strip_prefix(&[TAG_ITEM]),
            libp2p::Event::Gossip { bytes, .. } => Some(bytes.as_slice()),
            _ => None,
        });
        self.verify_ahead(self.engine.upcoming_signatures(items, &self.overlay)).await;
        for event in events {
            self.handle_libp2p_event(event).await;
        }
    }

    async fn handle_libp2p_event(&mut self, event: libp2p::Event) {
        match event {
            libp2p::Event::Listening { address } => self.listening.push(address),
            libp2p::Event::ListeningStopped { address } => {
                self.listening.retain(|held| *held != address);
            }
            libp2p::Event::LinkUp { info, remote, .. } => {
                let link = Carrier::Libp2p.engine_link_id(info.link);
                self.mark_if_listed(info.link).await;
                self.link_up(link, remote.to_string(), info, LinkKind::Gossip).await;
            }
            libp2p::Event::LinkDown { link, .. } => {
                self.link_down(Carrier::Libp2p.engine_link_id(link)).await;
            }
            libp2p::Event::Message { link, bytes } => {
                self.mark_if_listed(link).await;
                let link = Carrier::Libp2p.engine_link_id(link);
                self.input(Input::Message { link, bytes }).await;
            }
            // Do not forward gossip: it would bypass a gateway's per-peer filter, or spread records
            // beyond the local replication group (village). Handle it as a direct message instead.
            libp2p::Event::Gossip { message, bytes, link: Some(link) }
                if !self.engine.gossips() =>
            {
                self.gossip(Gossip::Validate(message, libp2p::Acceptance::Ignore));
                let (link, bytes) =
                    (Carrier::Libp2p.engine_link_id(link), [&[TAG_ITEM], &*bytes].concat());
                if !self.engine.is_foreign(link) {
                    self.input(Input::Message { link, bytes }).await;
                }
            }
            libp2p::Event::Gossip { message, bytes, link } => {
                if self.waiting.len() >= GOSSIP_WAITING_MAX {
                    self.counters.gossip.fetch_add(1, Ordering::Relaxed);
                    return; // Not validated, so not forwarded; a later sync fetches it.
                }
                self.gossip_handles += 1;
                let handle = self.gossip_handles;
                self.waiting.insert(handle, message);
                self.source = link.map(|link| Carrier::Libp2p.engine_link_id(link));
                self.input(Input::Gossip { handle, bytes }).await;
            }
            libp2p::Event::OtherNetwork { address } => {
                tracing::info!(%address, "the peer belongs to another network");
                self.foreign_peers.retain(|held| *held != address);
                self.foreign_peers.push_back(address);
                if self.foreign_peers.len() > FOREIGN_PEERS_MAX {
                    self.foreign_peers.pop_front();
                }
            }
            libp2p::Event::DialFailed { address, reason } => {
                tracing::debug!(%address, reason, "dial failed");
            }
        }
    }

    pub(super) async fn handle_socket_events(&mut self, events: Vec<LinkEvent>) {
        let items = Vec::from_iter(events.iter().filter_map(|event| match event {
            LinkEvent::Message { bytes, .. } => Engine::item_of(bytes),
            _ => None,
        }));
        let items = items.iter().map(|item| &item[..]);
        self.verify_ahead(self.engine.upcoming_signatures(items, &self.overlay)).await;
        for event in events {
            match event {
                LinkEvent::Up(info) => {
                    let link = Carrier::Socket.engine_link_id(info.link);
                    let (address, kind) = match self.uplinks.remote(link) {
                        Some(Remote::Bank) => (Peer::BANK, LinkKind::Mesh),
                        Some(Remote::Box(_)) => ("box", LinkKind::Post),
                        None if self.engine.is_box() => (Peer::PAGE, LinkKind::Post),
                        None => (Peer::PAGE, LinkKind::Bank),
                    };
                    if address == Peer::BANK {
                        self.control(Control::Role { link, role: LinkRole::Uplink }).await;
                    }
                    self.link_up(link, address.to_owned(), info, kind).await;
                }
                LinkEvent::Message { link, bytes } => {
                    self.input(Input::Message {
                        link: Carrier::Socket.engine_link_id(link),
                        bytes,
                    })
                    .await;
                }
                LinkEvent::Down { link, .. } => {
                    self.link_down(Carrier::Socket.engine_link_id(link)).await;
                }
            }
        }
    }

    /// Notifies the engine, once per link, that the peer is in the configured peer list. The list
    /// may be set after the link has come up.
    async fn mark_if_listed(&mut self, link: hundi_transports::link::LinkId) {
        if self.links.take_newly_listed(link) {
            let link = Carrier::Libp2p.engine_link_id(link);
            self.control(Control::Role { link, role: LinkRole::Listed }).await;
        }
    }
}
