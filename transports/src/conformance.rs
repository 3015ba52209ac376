//! Transport conformance suite: black-box tests of the [`crate::link`] contract.
//!
//! A transport crate implements [`Rig`] and calls [`conformance_tests!`](crate::conformance_tests)
//! in its test binary. The suite panics on a violation. It never sleeps or reads a clock, apart
//! from a generous timeout that detects hangs.

pub mod proxy;

use core::future::Future;
use core::time::Duration;
use std::collections::BTreeSet;

use tokio::time::timeout;

use crate::limits::MESSAGE_BYTES_MAX;
use crate::link::{CloseReason, Endpoint, HandshakeHash, LinkEvent, LinkId, LinkInfo, SendError};

/// Timeout for an event that a test or checker expects.
///
/// It only detects hangs, and is long enough for an overloaded machine or a stalled disk.
/// Benchmarks measure speed; tests do not.
pub const PATIENCE: Duration = Duration::from_secs(600);

/// Test harness that a transport implements to run the conformance suite. Endpoints are identified
/// by their index.
pub trait Rig: Sized + Send {
    /// The endpoint type of the transport under test.
    type End: Endpoint;

    /// Creates a harness with `count` unconnected endpoints.
    fn new(count: usize) -> impl Future<Output = (Self, Vec<Self::End>)> + Send;

    /// Makes endpoint `from` initiate a link with endpoint `to`, over a path that supports fault
    /// injection. Returns before the link is up.
    fn connect(&mut self, from: usize, to: usize) -> impl Future<Output = ()> + Send;

    /// Cuts the path that `from` initiated, once `after_bytes` more bytes have reached `to`.
    fn cut(
        &mut self,
        from: usize,
        to: usize,
        after_bytes: usize,
    ) -> impl Future<Output = ()> + Send;

    /// Injects garbage towards `to` on the path that `from` initiated.
    fn garble(&mut self, from: usize, to: usize) -> impl Future<Output = ()> + Send;

    /// Returns the maximum bytes that a sender can queue while the receiver does not read: the sum
    /// of all buffers between them, including the operating system's.
    fn backlog_bytes_max() -> usize;
}

async fn with_timeout<T>(what: &str, future: impl Future<Output = T>) -> T {
    match timeout(PATIENCE, future).await {
        Ok(result) => result,
        Err(_) => panic!("hangs: {what}"),
    }
}

async fn event<E: Endpoint>(end: &mut E) -> LinkEvent {
    match with_timeout("next event", end.next()).await {
        Some(event) => event,
        None => panic!("the transport stopped"),
    }
}

async fn up<E: Endpoint>(end: &mut E) -> LinkInfo {
    match event(end).await {
        LinkEvent::Up(info) => info,
        other => panic!("a link should come up first: {other:?}"),
    }
}

async fn message<E: Endpoint>(end: &mut E, from: LinkId) -> Vec<u8> {
    match event(end).await {
        LinkEvent::Message { link, bytes } if link == from => bytes,
        other => panic!("a message on {from} should come: {other:?}"),
    }
}

async fn send<E: Endpoint>(end: &E, link: LinkId, bytes: Vec<u8>) {
    let sent = with_timeout("send", end.send(link, bytes)).await;
    assert_eq!(sent, Ok(()), "send on {link}");
}

/// Creates two endpoints with one link, initiated by the first.
async fn pair<R: Rig>() -> (R, [R::End; 2], [LinkInfo; 2]) {
    let (mut rig, ends) = R::new(2).await;
    rig.connect(0, 1).await;
    let Ok([mut one, mut two]) = <[R::End; 2]>::try_from(ends) else {
        panic!("the rig should make two endpoints");
    };
    let infos = [up(&mut one).await, up(&mut two).await];
    (rig, [one, two], infos)
}

/// Returns a message that starts with `number`, with a length that varies from 4 to `bytes_max`.
fn numbered_message(number: u32, bytes_max: usize) -> Vec<u8> {
    let spread = (number as usize).wrapping_mul(7_919) % bytes_max;
    let mut bytes = number.to_le_bytes().to_vec();
    bytes.resize(spread.max(4), u8::try_from(number % 251).unwrap_or(0));
    bytes
}

/// Checks that both ends have the same handshake hash and exactly one is the initiator.
pub async fn both_ends_agree<R: Rig>() {
    let (_rig, _ends, [one, two]) = pair::<R>().await;
    assert_eq!(one.handshake_hash, two.handshake_hash);
    assert_ne!(one.handshake_hash, HandshakeHash([0; 32]));
    assert!(one.initiator && !two.initiator, "the end that connected is the initiator");
    assert_eq!(one.message_bytes_max, MESSAGE_BYTES_MAX);
    assert_eq!(two.message_bytes_max, MESSAGE_BYTES_MAX);
}

/// Checks that messages from one byte to the maximum size arrive complete and in order, in both
/// directions at once.
pub async fn messages_arrive_in_order<R: Rig>() {
    const COUNT: u32 = 200;
    let (_rig, [mut one, mut two], [at_one, at_two]) = pair::<R>().await;
    async fn exchange<E: Endpoint>(
        end: &mut E,
        link: LinkId,
        outgoing: &[Vec<u8>],
        expected: &[Vec<u8>],
    ) {
        let (mut said, mut heard) = (0, 0);
        while said < outgoing.len() || heard < expected.len() {
            if said < outgoing.len() {
                match end.try_send(link, outgoing[said].clone()) {
                    Ok(()) => {
                        said += 1;
                        continue;
                    }
                    Err(SendError::Full) => {}
                    Err(error) => panic!("message {said}: {error}"),
                }
            }
            if heard < expected.len() {
                assert_eq!(message(end, link).await, expected[heard], "message {heard}");
                heard += 1;
            } else {
                send(end, link, outgoing[said].clone()).await;
                said += 1;
            }
        }
    }
    let mut say: Vec<Vec<u8>> = (0..COUNT).map(|number| numbered_message(number, 9_000)).collect();
    say.push(vec![1]);
    say.push(vec![2; MESSAGE_BYTES_MAX]);
    let hear: Vec<Vec<u8>> = say.iter().rev().cloned().collect();
    tokio::join!(
        exchange(&mut one, at_one.link, &say, &hear),
        exchange(&mut two, at_two.link, &hear, &say),
    );
}

/// Checks that empty and oversized messages are rejected without closing the link.
pub async fn the_message_limit_is_kept<R: Rig>() {
    let (_rig, [one, mut two], [at_one, at_two]) = pair::<R>().await;
    let (bytes, bytes_max) = (MESSAGE_BYTES_MAX + 1, MESSAGE_BYTES_MAX);
    let too_long = Err(SendError::TooLong { bytes, bytes_max });
    assert_eq!(one.send(at_one.link, vec![0; bytes]).await, too_long);
    assert_eq!(one.try_send(at_one.link, vec![0; bytes]), too_long);
    assert_eq!(one.send(at_one.link, vec![]).await, Err(SendError::Empty));
    assert_eq!(one.try_send(LinkId(u64::MAX), vec![1]), Err(SendError::NoLink));
    send(&one, at_one.link, vec![3; MESSAGE_BYTES_MAX]).await;
    assert_eq!(message(&mut two, at_two.link).await, vec![3; MESSAGE_BYTES_MAX]);
}

/// Checks back-pressure: a sender blocks after a bounded backlog, loses nothing, and resumes once
/// the receiver reads.
pub async fn a_slow_reader_slows_the_sender<R: Rig>() {
    const LENGTH: usize = 32 * 1024;
    let (_rig, [one, mut two], [at_one, at_two]) = pair::<R>().await;
    let piece = |number: u32| {
        let mut bytes = vec![9; LENGTH];
        bytes[..4].copy_from_slice(&number.to_le_bytes());
        bytes
    };
    send(&one, at_one.link, piece(0)).await;
    let mut accepted: u32 = 1;
    // The timeout detects a blocked sender. If it fires too early, the bound is only easier to
    // meet, so timing cannot fail this test.
    while let Ok(sent) =
        timeout(Duration::from_secs(2), one.send(at_one.link, piece(accepted))).await
    {
        assert_eq!(sent, Ok(()));
        accepted += 1;
        assert!(
            accepted as usize * LENGTH <= R::backlog_bytes_max(),
            "{} bytes accepted while nobody reads",
            accepted as usize * LENGTH
        );
    }
    for number in 0..accepted {
        assert_eq!(message(&mut two, at_two.link).await, piece(number), "message {number}");
    }
    send(&one, at_one.link, vec![1]).await;
    assert_eq!(message(&mut two, at_two.link).await, [1]);
}

/// Checks that a close delivers the queued messages, reports the right reason at both ends and
/// makes further sends fail.
pub async fn a_close_is_seen_at_both_ends<R: Rig>() {
    let (_rig, [mut one, mut two], [at_one, at_two]) = pair::<R>().await;
    for number in 0..5 {
        send(&one, at_one.link, vec![number]).await;
    }
    one.close(at_one.link).await;
    for number in 0..5 {
        assert_eq!(message(&mut two, at_two.link).await, [number]);
    }
    let (link, reason) = (at_two.link, CloseReason::ClosedThere);
    assert_eq!(event(&mut two).await, LinkEvent::Down { link, reason });
    let (link, reason) = (at_one.link, CloseReason::ClosedHere);
    assert_eq!(event(&mut one).await, LinkEvent::Down { link, reason });
    assert_eq!(one.send(at_one.link, vec![1]).await, Err(SendError::NoLink));
    assert_eq!(two.try_send(at_two.link, vec![1]), Err(SendError::NoLink));
    one.close(at_one.link).await;
}

/// Checks that a cut at any point delivers only a prefix of complete messages, and that both ends
/// see the link go down.
pub async fn a_cut_leaves_only_whole_messages<R: Rig>() {
    const LENGTH: usize = 3_000;
    for after_bytes in [1, 2, 700, 3_001, 10_000] {
        let (mut rig, [mut one, mut two], [at_one, at_two]) = pair::<R>().await;
        rig.cut(0, 1, after_bytes).await;
        for number in 0..8 {
            // The sender may have detected the cut already.
            let sent = with_timeout("send", one.send(at_one.link, vec![number; LENGTH])).await;
            assert!(matches!(sent, Ok(()) | Err(SendError::NoLink)), "{sent:?}");
        }
        let mut received = 0;
        let reason = loop {
            match event(&mut two).await {
                LinkEvent::Message { bytes, .. } => {
                    assert_eq!(bytes, vec![received; LENGTH], "message {received} whole");
                    received += 1;
                }
                LinkEvent::Down { link, reason } => {
                    assert_eq!(link, at_two.link);
                    break reason;
                }
                LinkEvent::Up(info) => panic!("another link: {info:?}"),
            }
        };
        assert!(usize::from(received) * LENGTH <= after_bytes, "{received} after {after_bytes}");
        assert!(!matches!(reason, CloseReason::ClosedHere | CloseReason::ClosedThere), "{reason}");
        match event(&mut one).await {
            LinkEvent::Down { link, .. } => assert_eq!(link, at_one.link),
            other => panic!("the sender should see the end: {other:?}"),
        }
    }
}

/// Checks that concurrent links of one endpoint have distinct ids and hashes, keep their messages
/// separate and close independently.
pub async fn several_links_live_side_by_side<R: Rig>() {
    const SPOKES: usize = 4;
    let (mut rig, mut ends) = R::new(SPOKES + 1).await;
    let mut at_hub = Vec::new();
    let mut at_spoke = Vec::new();
    for spoke in 1..=SPOKES {
        // Alternate which side initiates.
        if spoke % 2 == 0 {
            rig.connect(0, spoke).await
        } else {
            rig.connect(spoke, 0).await
        }
        let hub = up(&mut ends[0]).await;
        let other = up(&mut ends[spoke]).await;
        assert_eq!(hub.handshake_hash, other.handshake_hash);
        assert_eq!(hub.initiator, spoke % 2 == 0);
        assert_ne!(hub.initiator, other.initiator);
        at_hub.push(hub);
        at_spoke.push(other);
    }
    let ids: BTreeSet<LinkId> = at_hub.iter().map(|info| info.link).collect();
    let hashes: BTreeSet<HandshakeHash> = at_hub.iter().map(|info| info.handshake_hash).collect();
    assert_eq!((ids.len(), hashes.len()), (SPOKES, SPOKES));
    for round in 0..10_u8 {
        for (spoke, info) in (1_u8..).zip(&at_hub) {
            send(&ends[0], info.link, vec![spoke, round]).await;
        }
    }
    for (spoke, info) in (1_u8..).zip(&at_spoke) {
        for round in 0..10_u8 {
            let end = &mut ends[usize::from(spoke)];
            assert_eq!(message(end, info.link).await, [spoke, round]);
        }
    }
    ends[1].close(at_spoke[0].link).await;
    let (link, reason) = (at_hub[0].link, CloseReason::ClosedThere);
    assert_eq!(event(&mut ends[0]).await, LinkEvent::Down { link, reason });
    send(&ends[0], at_hub[1].link, vec![77]).await;
    assert_eq!(message(&mut ends[2], at_spoke[1].link).await, [77]);
}

/// Checks that injected bytes close the link without producing a message or a panic.
pub async fn garbage_ends_the_link<R: Rig>() {
    let (mut rig, [one, mut two], [at_one, at_two]) = pair::<R>().await;
    rig.garble(0, 1).await;
    // Keep sending, so that the receiver completes any frame whose length the garbage announced.
    let pushing = async {
        while one.send(at_one.link, vec![5; 1_000]).await.is_ok() {
            tokio::task::yield_now().await;
        }
    };
    let listening = async {
        match event(&mut two).await {
            LinkEvent::Down { link, reason } => {
                assert_eq!(link, at_two.link);
                assert!(matches!(reason, CloseReason::Misbehaved | CloseReason::Cut), "{reason}");
            }
            other => panic!("nothing may come through: {other:?}"),
        }
    };
    tokio::select! {
        () = listening => {}
        () = async { pushing.await; core::future::pending().await } => {}
    }
}

/// Generates a `#[tokio::test]` for each check in the conformance suite.
///
/// Use `conformance_tests!(MyRig)` with a [`Rig`] that uses real IO, or
/// `conformance_tests!(paused MyRig)` to run on tokio's paused clock.
#[macro_export]
macro_rules! conformance_tests {
    (@ $clock:tt $rig:ty: $($name:ident),+ $(,)?) => {
        $(
            #[tokio::test $clock]
            async fn $name() {
                $crate::conformance::$name::<$rig>().await;
            }
        )+
    };
    (@ $clock:tt $rig:ty) => {
        $crate::conformance_tests!(
            @ $clock $rig: both_ends_agree,
            messages_arrive_in_order,
            the_message_limit_is_kept,
            a_slow_reader_slows_the_sender,
            a_close_is_seen_at_both_ends,
            a_cut_leaves_only_whole_messages,
            several_links_live_side_by_side,
            garbage_ends_the_link,
        );
    };
    // For links without sockets: the clock advances only when all tasks are idle, so machine speed
    // is irrelevant.
    (paused $rig:ty) => {
        $crate::conformance_tests!(@ (start_paused = true) $rig);
    };
    ($rig:ty) => {
        $crate::conformance_tests!(@ () $rig);
    };
}
