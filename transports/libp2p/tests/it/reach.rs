//! Tests of reach lists, the address allowlists that simulate separate villages and a courier
//! between them.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use hundi_transport_libp2p::limits::REACH_MAX;
use hundi_transport_libp2p::{Acceptance, Config, DialError, Event, ReachList, SetReachError};
use hundi_transports::link::CloseReason;

use crate::kit::{Node, loopback};

fn reach(addresses: &[SocketAddr]) -> Option<ReachList> {
    Some(addresses.iter().copied().collect())
}

async fn isolated_node() -> Node {
    Node::start(Config { reach: reach(&[]), ..loopback() }).await
}

#[tokio::test]
async fn changing_allowlist_disconnects_old_peer_and_connects_new_one() {
    let (mut one, mut two, mut courier) =
        (isolated_node().await, isolated_node().await, isolated_node().await);
    let nodes = [one.address, two.address, courier.address];
    one.handle.set_reach(reach(&[nodes[2]])).await.unwrap();
    two.handle.set_reach(reach(&[])).await.unwrap();
    courier.handle.set_reach(reach(&[nodes[0]])).await.unwrap();
    let (at_one, at_courier) = (one.up().await, courier.up().await);
    assert_eq!(at_one.handshake_hash, at_courier.handshake_hash);
    courier.publish(b"here").await;
    one.validate_until(b"here", Acceptance::Accept).await;
    // The travelling node (`courier`) leaves the first village's node, which keeps dialling it.
    courier.handle.set_reach(reach(&[nodes[1]])).await.unwrap();
    assert_eq!(courier.down(at_courier.link).await, CloseReason::NotReachable);
    assert_ne!(one.down(at_one.link).await, CloseReason::Silent, "it is told");
    // The travelling node links with the second village's node only once each has the other on its
    // allowlist.
    two.handle.set_reach(reach(&[nodes[2]])).await.unwrap();
    let (at_two, at_courier) = (two.up().await, courier.up().await);
    assert_eq!(at_two.handshake_hash, at_courier.handshake_hash);
    courier.handle.send(at_courier.link, b"carried".to_vec()).await.unwrap();
    assert_eq!(two.message(at_two.link).await, b"carried");
    // The travelling node returns to the first village.
    courier.handle.set_reach(reach(&[nodes[0]])).await.unwrap();
    two.down(at_two.link).await;
    let (at_one, at_courier) = (one.up().await, courier.up().await);
    assert_eq!(at_one.handshake_hash, at_courier.handshake_hash);
    one.publish(b"welcome").await;
    courier.validate_until(b"welcome", Acceptance::Accept).await;
}

#[tokio::test]
async fn peer_outside_allowlist_gets_no_link_or_gossip() {
    let mut village = isolated_node().await;
    let mut neighbour = isolated_node().await;
    let mut stranger = Node::start(loopback()).await;
    let (here, there) = (village.address, neighbour.address);
    village.handle.set_reach(reach(&[there])).await.unwrap();
    neighbour.handle.set_reach(reach(&[here])).await.unwrap();
    village.up().await;
    neighbour.up().await;
    village.publish(b"first").await;
    neighbour.validate_until(b"first", Acceptance::Accept).await;
    for round in 0..5_u8 {
        stranger.handle.dial(here).await.unwrap();
        village.publish(&[round]).await;
        let pick = |event: &Event| match event {
            Event::DialFailed { reason, .. } => Some(reason.clone()),
            _ => None,
        };
        assert_eq!(stranger.find("refusal", pick).await, "out of reach");
        neighbour.validate_until(&[round], Acceptance::Accept).await;
    }
    assert!(stranger.stop().await.is_empty(), "the stranger heard something");
    assert!(!village.stop().await.iter().any(|event| matches!(event, Event::LinkUp { .. })));
}

#[tokio::test]
async fn nodes_sharing_allowlist_open_one_connection_per_pair() {
    let mut nodes = Vec::new();
    for _ in 0..6 {
        nodes.push(isolated_node().await);
    }
    let all: BTreeSet<SocketAddr> = nodes.iter().map(|node| node.address).collect();
    for node in &nodes {
        // The list includes the node's own address, which it must not dial.
        node.handle.set_reach(Some(all.clone())).await.unwrap();
    }
    let mut ends = std::collections::BTreeMap::<_, usize>::new();
    for node in &mut nodes {
        for _ in 0..5 {
            *ends.entry(node.up().await.handshake_hash).or_default() += 1;
        }
    }
    assert_eq!(ends.len(), 15);
    assert!(ends.values().all(|count| *count == 2), "{ends:?}");
    for node in nodes {
        let rest = node.stop().await;
        assert!(!rest.iter().any(|event| matches!(event, Event::LinkUp { .. })), "{rest:?}");
    }
}

#[tokio::test]
async fn restarted_allowlisted_peer_is_redialled() {
    let mut here = isolated_node().await;
    let there = Node::start(loopback()).await;
    let address = there.address;
    here.handle.set_reach(reach(&[address])).await.unwrap();
    let up = here.up().await;
    there.stop().await;
    assert_eq!(here.down(up.link).await, CloseReason::ClosedThere);
    let mut again = Node::start(Config { listen: vec![address], ..loopback() }).await;
    let (here, again) = (here.up().await, again.up().await);
    assert_eq!(here.handshake_hash, again.handshake_hash);
    assert_ne!(up.handshake_hash, here.handshake_hash);
}

#[tokio::test]
async fn address_allowlist_is_enforced_bounded_and_removable() {
    let (mut one, mut two) = (isolated_node().await, Node::start(loopback()).await);
    let address = two.address;
    assert_eq!(one.handle.dial(address).await, Err(DialError::NotReachable { address }));
    let long: ReachList = (1..=REACH_MAX + 1)
        .map(|port| SocketAddr::from(([127, 0, 0, 1], u16::try_from(port).unwrap())))
        .collect();
    let (addresses, addresses_max) = (REACH_MAX + 1, REACH_MAX);
    assert_eq!(
        one.handle.set_reach(Some(long)).await,
        Err(SetReachError::TooLong { addresses, addresses_max })
    );
    one.handle.set_reach(None).await.unwrap();
    one.handle.dial(address).await.unwrap();
    one.up().await;
    two.up().await;
}
