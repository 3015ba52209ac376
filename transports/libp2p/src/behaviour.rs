//! Swarm behaviour: the libp2p protocols that run on each connection, and their parameters.
#![expect(unreachable_code, reason = "`NetworkBehaviour` forwards events that cannot exist")]

use std::collections::HashSet;

use libp2p::connection_limits::{self, ConnectionLimits};
use libp2p::gossipsub::{
    self, IdentTopic, IdentityTransform, MessageAuthenticity, ValidationMode,
    WhitelistSubscriptionFilter,
};
use libp2p::identity::Keypair;
use libp2p::swarm::behaviour::toggle::Toggle;
use libp2p::swarm::{NetworkBehaviour, StreamProtocol};
use libp2p::{identify, mdns};

use crate::config::{Config, StartError};
use crate::counters::Counters;
use crate::event::MessageId;
use crate::gate::{Gate, Gossip};
use crate::limits::{
    CONNECTIONS_PER_PEER, GOSSIP_BYTES_MAX, GOSSIP_HISTORY, GOSSIP_IDS_MAX, GOSSIP_SEEN,
    MDNS_QUERY_INTERVAL, OPENING_CONNECTIONS, PENDING_CONNECTIONS,
};
use crate::links::Links;

/// The protocols that run on each connection. `limits` comes first, so that the others never see a
/// connection that it refuses.
#[derive(NetworkBehaviour)]
pub(crate) struct Behaviour {
    limits: connection_limits::Behaviour,
    pub(crate) links: Links,
    pub(crate) gate: Gate,
    identify: identify::Behaviour,
    pub(crate) mdns: Toggle<mdns::tokio::Behaviour>,
}

/// Returns the gossip topic to which all nodes of a network subscribe.
pub(crate) fn topic(network_tag: &str) -> IdentTopic {
    IdentTopic::new(format!("hundi/{network_tag}"))
}

impl Behaviour {
    pub(crate) fn new(
        key: &Keypair,
        config: &Config,
        counters: Counters,
    ) -> Result<Self, StartError> {
        let tag = &config.network_tag;
        let parameters = |error: &dyn std::fmt::Display| StartError::Parameters(error.to_string());
        let links = config.limits.links;
        let established = links.saturating_add(OPENING_CONNECTIONS);
        let limits = ConnectionLimits::default()
            .with_max_pending_incoming(Some(PENDING_CONNECTIONS))
            .with_max_pending_outgoing(Some(PENDING_CONNECTIONS))
            .with_max_established(Some(established))
            .with_max_established_per_peer(Some(CONNECTIONS_PER_PEER));
        let protocol = StreamProtocol::try_from_owned(format!("/hundi/sync/1/{tag}"))
            .map_err(|error| parameters(&error))?;
        let mut gossip = gossip(tag)?;
        gossip.subscribe(&topic(tag)).map_err(|error| parameters(&error))?;
        let gate = Gate::new(gossip, self::gossip(tag)?).map_err(|error| parameters(&error))?;
        let identify = identify::Config::new(format!("/hundi/{tag}"), key.public())
            .with_agent_version("hundi".to_owned())
            .with_hide_listen_addrs(true);
        let mdns = if config.mdns {
            let peer = key.public().to_peer_id();
            let config = mdns::Config { query_interval: MDNS_QUERY_INTERVAL, ..Default::default() };
            let behaviour = mdns::tokio::Behaviour::new(config, peer);
            Some(behaviour.map_err(StartError::Mdns)?)
        } else {
            None
        };
        Ok(Behaviour {
            limits: connection_limits::Behaviour::new(limits),
            links: Links::new(protocol, config.limits.connections_per_address, counters),
            gate,
            identify: identify::Behaviour::new(identify),
            mdns: Toggle::from(mdns),
        })
    }
}

/// Builds the gossipsub behaviour.
///
/// Messages are anonymous, because their authors sign the contents and relays stay private. They
/// are content-addressed, and forwarded only after the application validates them. The default mesh
/// degree keeps up to a dozen peers fully connected.
fn gossip(network_tag: &str) -> Result<Gossip, StartError> {
    let topics = HashSet::from([topic(network_tag).hash()]);
    Gossip::new_with_subscription_filter_and_transform(
        MessageAuthenticity::Anonymous,
        gossip_config(network_tag)?,
        WhitelistSubscriptionFilter(topics),
        IdentityTransform,
    )
    .map_err(|error| StartError::Parameters(error.to_string()))
}

fn gossip_config(network_tag: &str) -> Result<gossipsub::Config, StartError> {
    gossipsub::ConfigBuilder::default()
        .protocol_id_prefix(format!("/hundi/gossip/{network_tag}"))
        .validation_mode(ValidationMode::Anonymous)
        .validate_messages()
        .message_id_fn(|message| MessageId::of(&message.data).0.to_vec().into())
        .max_transmit_size(GOSSIP_BYTES_MAX + 1_024)
        .duplicate_cache_time(GOSSIP_SEEN)
        .history_length(GOSSIP_HISTORY)
        .flood_publish(true)
        .max_control_messages_sent(GOSSIP_IDS_MAX)
        // Accept larger control messages than this node sends, because earlier releases send them.
        .max_control_message_size(GOSSIP_BYTES_MAX)
        .build()
        .map_err(|error| StartError::Parameters(error.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Gossipsub rejects a larger control message, and after several it permanently stops gossiping
    /// on that link.
    #[test]
    fn gossip_announcements_fit_control_message_limit() {
        let config = gossip_config("test").unwrap();
        // Each message id takes 32 bytes plus a protobuf tag and length; 256 more bytes cover the
        // topic.
        let longest = config.max_control_messages_sent() * (32 + 2) + 256;
        assert!(longest <= 16 * 1024, "{longest} bytes");
    }
}
