//! Gossip worker: publishes messages and reports validation results. It is a separate task because
//! the network task may be waiting on the event loop.
//!
//! A link opens shortly before the peer subscribes to gossip, so messages published in that gap are
//! retried for a few seconds. Otherwise a device that has just connected to its bank would not
//! learn its new limit until the next reconciliation.

use hundi_transport_libp2p::{Acceptance, Handle, MessageId, PublishError};
use std::collections::VecDeque;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};

/// Capacity of the gossip work queue. Messages dropped on overflow are fetched by a later sync.
const QUEUE_MAX: usize = 4096;
/// Maximum number of messages awaiting a retry because no peer was subscribed.
const PENDING_MAX: usize = 64;
/// Maximum number of retries per message.
const RETRIES_MAX: u8 = 5;
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

pub(super) enum Gossip {
    Publish(Vec<u8>),
    Validate(MessageId, Acceptance),
}

/// A message to publish again because no peer was subscribed.
struct PendingPublish {
    bytes: Vec<u8>,
    /// Time of the next attempt.
    due: Instant,
    retries_left: u8,
}

pub(super) fn start(transport: Handle) -> mpsc::Sender<Gossip> {
    let (sender, inbox) = mpsc::channel(QUEUE_MAX);
    tokio::spawn(run(transport, inbox, RETRIES_MAX));
    sender
}

async fn run(transport: Handle, mut inbox: mpsc::Receiver<Gossip>, retries_max: u8) {
    let mut pending: VecDeque<PendingPublish> = VecDeque::new();
    loop {
        let due = pending.front().map(|first| first.due);
        let (bytes, times) = tokio::select! {
            what = inbox.recv() => match what {
                Some(Gossip::Publish(bytes)) => (bytes, retries_max),
                Some(Gossip::Validate(message, verdict)) => {
                    transport.validate(message, verdict).await;
                    continue;
                }
                None => break,
            },
            () = sleep_until(due.unwrap_or_else(Instant::now)), if due.is_some() => {
                let Some(PendingPublish { bytes, retries_left, .. }) = pending.pop_front() else { continue };
                (bytes, retries_left)
            }
        };
        let Err(error) = transport.publish(bytes.clone()).await else { continue };
        if error == PublishError::NoPeers && times > 0 && pending.len() < PENDING_MAX {
            pending.push_back(PendingPublish {
                bytes,
                due: Instant::now() + RETRY_INTERVAL,
                retries_left: times - 1,
            });
        } else {
            tracing::debug!(%error, "gossip publish failed");
        }
    }
    transport.stop().await;
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_transport_libp2p::{Config, Event, start};

    #[tokio::test]
    async fn publish_is_retried_until_peer_subscribes() {
        let config = || Config::new("test", vec!["127.0.0.1:0".parse().unwrap()]);
        let (here, _events) = start(config()).await.unwrap();
        let (_there, mut heard) = start(config()).await.unwrap();
        let Some(Event::Listening { address }) = heard.next().await else { panic!("it listens") };
        let (sender, inbox) = mpsc::channel(1);
        // Allow enough retries for a heavily loaded machine.
        tokio::spawn(run(here.clone(), inbox, u8::MAX));
        sender.send(Gossip::Publish(b"a limit".to_vec())).await.unwrap();
        here.dial(address).await.unwrap();
        loop {
            if let Event::Gossip { bytes, .. } = heard.next().await.unwrap() {
                assert_eq!(bytes, b"a limit");
                break;
            }
        }
    }
}
