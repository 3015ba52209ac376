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
const UNHEARD_MAX: usize = 64;
/// Maximum number of retries per message.
const TIMES: u8 = 5;
const PAUSE: Duration = Duration::from_secs(1);

pub(super) enum Gossip {
    Publish(Vec<u8>),
    Validate(MessageId, Acceptance),
}

/// A message to publish again because no peer was subscribed.
struct PendingPublish {
    bytes: Vec<u8>,
    /// Time of the next attempt.
    due: Instant,
    times: u8,
}

pub(super) fn start(transport: Handle) -> mpsc::Sender<Gossip> {
    let (sender, inbox) = mpsc::channel(QUEUE_MAX);
    tokio::spawn(run(transport, inbox, TIMES));
    sender
}

async fn run(transport: Handle, mut inbox: mpsc::Receiver<Gossip>, most: u8) {
    let mut unheard: VecDeque<PendingPublish> = VecDeque::new();
    loop {
        let due = unheard.front().map(|first| first.due);
        let (bytes, times) = tokio::select! {
            what = inbox.recv() => match what {
                Some(Gossip::Publish(bytes)) => (bytes, most),
                Some(Gossip::Validate(message, verdict)) => {
                    transport.validate(message, verdict).await;
                    continue;
                }
                None => break,
            },
            () = sleep_until(due.unwrap_or_else(Instant::now)), if due.is_some() => {
                let Some(PendingPublish { bytes, times, .. }) = unheard.pop_front() else { continue };
                (bytes, times)
            }
        };
        let Err(error) = transport.publish(bytes.clone()).await else { continue };
        if error == PublishError::NoPeers && times > 0 && unheard.len() < UNHEARD_MAX {
            unheard.push_back(PendingPublish {
                bytes,
                due: Instant::now() + PAUSE,
                times: times - 1,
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
    async fn what_is_published_before_anybody_listens_is_heard() {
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
