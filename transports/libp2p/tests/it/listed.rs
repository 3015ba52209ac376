//! Tests of `Handle::is_listed`, which identifies links with configured peers.

use std::net::SocketAddr;
use std::time::Duration;

use hundi_transport_libp2p::Config;

use crate::kit::{Node, link, loopback, with_timeout};

#[tokio::test]
async fn node_remembers_that_closed_connection_was_to_configured_peer() {
    let (mut here, there) = (Node::start(loopback()).await, Node::start(loopback()).await);
    here.handle.set_peers([there.address].into()).await.unwrap();
    let link = here.up().await.link;
    assert!(here.handle.is_listed(link));
    there.stop().await;
    here.down(link).await;
    assert!(here.handle.is_listed(link));
}

#[tokio::test]
async fn allowlisting_peer_does_not_add_it_to_configured_peers() {
    let (mut here, mut there) = (Node::start(loopback()).await, Node::start(loopback()).await);
    let link = link(&mut there, &mut here).await.1.link;
    here.handle.set_reach(Some([there.address].into())).await.unwrap();
    assert!(!here.handle.is_listed(link));
    here.handle.set_peers([there.address].into()).await.unwrap();
    assert!(here.handle.is_listed(link));
    here.handle.set_peers([].into()).await.unwrap();
    assert!(!here.handle.is_listed(link));
}

#[tokio::test]
async fn address_claimed_by_peer_is_trusted_only_after_dialling() {
    // The peer listens on 127.0.0.2, but its connections come from 127.0.0.1.
    let listen = vec![SocketAddr::from(([127, 0, 0, 2], 0))];
    let mut there = Node::start(Config { listen, ..loopback() }).await;
    let mut here = Node::start(loopback()).await;
    let link = link(&mut there, &mut here).await.1.link;
    here.handle.set_peers([there.address].into()).await.unwrap();
    // On this single-threaded runtime, the dial cannot have finished yet.
    assert!(!here.handle.is_listed(link));
    let verified = async {
        while !here.handle.is_listed(link) {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    with_timeout("the dial", verified).await;
}
