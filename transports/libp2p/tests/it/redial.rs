//! Tests of redialling after a peer deliberately closes a link, or restarts.

use std::time::Duration;

use hundi_transport_libp2p::{Config, Event};
use hundi_transports::link::CloseReason;

use crate::kit::{Node, link, loopback};

/// Observation period, long enough for several ordinary redials. A slow machine only makes fewer
/// attempts in it.
const QUIET: Duration = Duration::from_secs(1);

async fn assert_no_new_link(node: Node) {
    tokio::time::sleep(QUIET).await;
    let events = node.stop().await;
    assert!(!events.iter().any(|event| matches!(event, Event::LinkUp { .. })), "{events:?}");
}

#[tokio::test]
async fn neither_peer_redials_after_deliberate_close() {
    let (mut shop, mut phone) = (Node::start(loopback()).await, Node::start(loopback()).await);
    let (at_phone, at_shop) = link(&mut phone, &mut shop).await;
    phone.handle.set_peers([shop.address].into()).await.unwrap();
    shop.handle.set_peers([phone.address].into()).await.unwrap();
    shop.handle.close(at_shop.link).await;
    assert_eq!(phone.down(at_phone.link).await, CloseReason::ClosedThere);
    assert_no_new_link(phone).await;
}

#[tokio::test]
async fn explicit_dial_or_peer_restart_skips_reconnect_delay() {
    let (mut shop, mut phone) = (Node::start(loopback()).await, Node::start(loopback()).await);
    let address = shop.address;
    phone.handle.set_peers([address].into()).await.unwrap();
    let (at_phone, at_shop) = (phone.up().await, shop.up().await);
    shop.handle.close(at_shop.link).await;
    phone.down(at_phone.link).await;
    shop.down(at_shop.link).await;

    phone.handle.dial(address).await.unwrap();
    let at_phone = phone.up().await;

    shop.stop().await;
    phone.down(at_phone.link).await;
    let mut restarted = Node::start(Config { listen: vec![address], ..loopback() }).await;
    assert_eq!(phone.up().await.handshake_hash, restarted.up().await.handshake_hash);
}
