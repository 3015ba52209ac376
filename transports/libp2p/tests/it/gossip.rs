//! Tests of gossip validation, deduplication and limits.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use hundi_transport_libp2p::limits::GOSSIP_BYTES_MAX;
use hundi_transport_libp2p::{Acceptance, Config, Event, Limits, MessageId, PublishError};
use hundi_transports::link::CloseReason;
use hundi_transports::rate::Rate;

use crate::kit::{Node, link, loopback, with_timeout};

/// Publishes probe messages at `from` until one reaches `to` through `between`, which proves that
/// the subscriptions have propagated.
async fn wait_for_gossip_path(from: &mut Node, between: &mut Node, to: &mut Node) {
    let saying = async {
        for number in 0_u32..=u32::MAX {
            let bytes = [b"until heard ".as_slice(), &number.to_le_bytes()].concat();
            let _ = from.handle.publish(bytes).await;
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    let carrying = async {
        loop {
            let (message, link, _) = between.gossip().await;
            assert!(link.is_some());
            between.handle.validate(message, Acceptance::Accept).await;
        }
    };
    tokio::select! {
        () = saying => unreachable!(),
        () = carrying => unreachable!(),
        _ = to.gossip() => {}
    }
}

/// Waits for the gossip message `wanted` and applies `verdict`, skipping leftover probe messages.
async fn expect_gossip(node: &mut Node, wanted: &[u8], verdict: Option<Acceptance>) {
    loop {
        let (message, _, bytes) = node.gossip().await;
        let left_over = bytes.starts_with(b"until heard");
        assert!(left_over || bytes == wanted, "{:?} came through", String::from_utf8_lossy(&bytes));
        assert_eq!(message, MessageId::of(&bytes));
        if let Some(verdict) = if left_over { Some(Acceptance::Ignore) } else { verdict } {
            node.handle.validate(message, verdict).await;
        }
        if !left_over {
            return;
        }
    }
}

#[tokio::test]
async fn gossip_is_forwarded_only_after_application_accepts_it() {
    // Three nodes in a line: A and C are linked only to B.
    let (mut a, mut b) = (Node::start(loopback()).await, Node::start(loopback()).await);
    let mut c = Node::start(loopback()).await;
    link(&mut a, &mut b).await;
    link(&mut c, &mut b).await;
    wait_for_gossip_path(&mut a, &mut b, &mut c).await;
    wait_for_gossip_path(&mut c, &mut b, &mut a).await;
    // Publish the accepted message last: any wrongly forwarded message would arrive before it.
    for (text, verdict) in [
        (&b"ignored"[..], Some(Acceptance::Ignore)),
        (b"rejected", Some(Acceptance::Reject)),
        (b"unanswered", None),
        (b"accepted", Some(Acceptance::Accept)),
    ] {
        a.publish(text).await;
        expect_gossip(&mut b, text, verdict).await;
    }
    expect_gossip(&mut c, b"accepted", Some(Acceptance::Accept)).await;
    // In the reverse direction, C's message reaches A through B.
    c.publish(b"answer").await;
    expect_gossip(&mut b, b"answer", Some(Acceptance::Accept)).await;
    expect_gossip(&mut a, b"answer", Some(Acceptance::Accept)).await;
    for node in [a, b, c] {
        let rest = node.stop().await;
        let left_over = |event: &Event| match event {
            Event::Gossip { bytes, .. } => bytes.starts_with(b"until heard"),
            _ => true,
        };
        assert!(rest.iter().all(left_over), "{rest:?}");
    }
}

#[tokio::test]
async fn duplicate_and_oversized_gossip_is_refused() {
    let (mut a, mut b) = (Node::start(loopback()).await, Node::start(loopback()).await);
    assert_eq!(a.handle.publish(vec![1]).await, Err(PublishError::NoPeers));
    link(&mut a, &mut b).await;
    a.publish(b"once").await;
    assert_eq!(a.handle.publish(b"once".to_vec()).await, Err(PublishError::Known));
    b.validate_until(b"once", Acceptance::Accept).await;
    assert_eq!(b.handle.publish(b"once".to_vec()).await, Err(PublishError::Known));
    let longest = vec![7; GOSSIP_BYTES_MAX];
    a.publish(&longest).await;
    b.validate_until(&longest, Acceptance::Accept).await;
    let (bytes, bytes_max) = (GOSSIP_BYTES_MAX + 1, GOSSIP_BYTES_MAX);
    let too_long = a.handle.publish(vec![7; bytes]).await;
    assert_eq!(too_long, Err(PublishError::TooLong { bytes, bytes_max }));
}

#[tokio::test]
async fn gossip_reaches_all_peers_in_ring() {
    let mut nodes = Vec::new();
    for _ in 0..10 {
        nodes.push(Node::start(loopback()).await);
    }
    // Link the nodes in a ring only, so that messages must be relayed.
    for number in 0..nodes.len() {
        let next = nodes[(number + 1) % nodes.len()].address;
        nodes[number].handle.dial(next).await.unwrap();
    }
    for node in &mut nodes {
        node.up().await;
        node.up().await;
    }
    let barrier = Arc::new(tokio::sync::Barrier::new(nodes.len()));
    let mut tasks = Vec::new();
    for (own, mut node) in (0_u8..).zip(nodes) {
        let barrier = barrier.clone();
        tasks.push(tokio::spawn(async move {
            let mut copies = BTreeSet::new();
            let mut heard = BTreeSet::from([own]);
            let all_heard = barrier.wait();
            tokio::pin!(all_heard);
            // Publish repeatedly, because subscriptions may not have propagated yet. Keep relaying
            // until every node has received a message from every other.
            let mut round = 0_u32;
            let mut again = tokio::time::interval(Duration::from_millis(50));
            loop {
                tokio::select! {
                    _ = again.tick() => {
                        round += 1;
                        // A fixed rate would swamp a slow machine until its links time out.
                        again.reset_after(Duration::from_millis(50 << round.min(7)));
                        let bytes = [&[own], &round.to_le_bytes()[..]].concat();
                        let _ = node.handle.publish(bytes).await;
                    }
                    (message, _, bytes) = node.gossip() => {
                        node.handle.validate(message, Acceptance::Accept).await;
                        heard.insert(bytes[0]);
                        assert!(copies.insert(bytes), "a copy came through");
                    }
                    _ = &mut all_heard, if heard.len() == 10 => return,
                }
            }
        }));
    }
    for task in tasks {
        with_timeout("everyone hears everyone", task).await.unwrap();
    }
}

#[tokio::test]
async fn gossip_above_rate_limit_is_dropped() {
    const COUNT: u64 = 200;
    let rate = Rate { per_second: 1, burst: 5 };
    let limits = Limits { gossip_per_link: rate, ..Limits::default() };
    let mut slow = Node::start(Config { limits, ..loopback() }).await;
    let mut flooder = Node::start(loopback()).await;
    let (at_flooder, at_slow) = link(&mut flooder, &mut slow).await;
    let began = std::time::Instant::now();
    flooder.publish(b"begin").await;
    for number in 0..COUNT {
        while flooder.handle.publish(number.to_le_bytes().to_vec()).await.is_err() {
            tokio::task::yield_now().await;
        }
    }
    slow.gossip().await;
    // The gossip limit does not delay ordinary messages on the link.
    flooder.handle.send(at_flooder.link, vec![1]).await.unwrap();
    slow.message(at_slow.link).await;
    let events = slow.stop().await;
    let heard = 1 + events.iter().filter(|event| matches!(event, Event::Gossip { .. })).count();
    let allowed = rate.burst + began.elapsed().as_secs() + 1;
    assert!(heard as u64 <= allowed, "{heard} of {COUNT} heard, {allowed} allowed");
}

#[tokio::test]
async fn peer_that_keeps_sending_invalid_gossip_is_disconnected() {
    let (mut a, mut b) = (Node::start(loopback()).await, Node::start(loopback()).await);
    let (at_a, at_b) = link(&mut a, &mut b).await;
    let publishing = async {
        for number in 0_u32..=u32::MAX {
            if a.handle.publish(number.to_le_bytes().to_vec()).await.is_err() {
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
        }
    };
    let judging = async {
        loop {
            match b.next().await.unwrap() {
                Event::Gossip { message, .. } => {
                    b.handle.validate(message, Acceptance::Reject).await
                }
                Event::LinkDown { link, reason } => return (link, reason),
                _ => {}
            }
        }
    };
    let down = tokio::select! {
        down = with_timeout("misbehaved", judging) => down,
        () = publishing => unreachable!(),
    };
    assert_eq!(down, (at_b.link, CloseReason::Misbehaved));
    a.down(at_a.link).await;
}
