//! Test support: nodes on loopback, and functions that wait for events instead of sleeping.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::Duration;

use hundi_transport_libp2p::{Acceptance, Config, Event, Events, Handle, MessageId, start};
use hundi_transports::conformance::PATIENCE;
use hundi_transports::link::{CloseReason, LinkId, LinkInfo};
use tokio::time::timeout;

pub(crate) async fn with_timeout<T>(what: &str, future: impl Future<Output = T>) -> T {
    timeout(PATIENCE, future).await.unwrap_or_else(|_| panic!("hangs: {what}"))
}

pub(crate) fn loopback() -> Config {
    Config::new("test", vec!["127.0.0.1:0".parse().unwrap()])
}

/// A test node, with its listen address and a buffer of skipped events.
pub(crate) struct Node {
    pub(crate) handle: Handle,
    pub(crate) address: SocketAddr,
    events: Events,
    skipped: VecDeque<Event>,
}

impl Node {
    pub(crate) async fn start(config: Config) -> Self {
        let (handle, mut events) = start(config).await.unwrap();
        let event = with_timeout("listening", events.next()).await;
        let Some(Event::Listening { address }) = event else {
            panic!("listening comes first: {event:?}");
        };
        Node { handle, address, events, skipped: VecDeque::new() }
    }

    /// Returns the next event, or `None` once the node has stopped.
    pub(crate) async fn next(&mut self) -> Option<Event> {
        match self.skipped.pop_front() {
            Some(event) => Some(event),
            None => self.events.next().await,
        }
    }

    /// Waits for the first event for which `pick` returns a value, and buffers the others.
    pub(crate) async fn find<T>(
        &mut self,
        what: &str,
        mut pick: impl FnMut(&Event) -> Option<T>,
    ) -> T {
        if let Some((at, found)) =
            self.skipped.iter().enumerate().find_map(|(at, event)| Some((at, pick(event)?)))
        {
            self.skipped.remove(at);
            return found;
        }
        loop {
            let event = with_timeout(what, self.events.next()).await;
            let event = event.unwrap_or_else(|| panic!("stopped before {what}"));
            match pick(&event) {
                Some(found) => return found,
                None => self.skipped.push_back(event),
            }
        }
    }

    pub(crate) async fn up(&mut self) -> LinkInfo {
        let pick = |event: &Event| match event {
            Event::LinkUp { info, .. } => Some(*info),
            _ => None,
        };
        self.find("link up", pick).await
    }

    pub(crate) async fn down(&mut self, wanted: LinkId) -> CloseReason {
        let pick = |event: &Event| match event {
            Event::LinkDown { link, reason } if *link == wanted => Some(*reason),
            _ => None,
        };
        self.find("link down", pick).await
    }

    pub(crate) async fn message(&mut self, from: LinkId) -> Vec<u8> {
        let pick = |event: &Event| match event {
            Event::Message { link, bytes } if *link == from => Some(bytes.clone()),
            _ => None,
        };
        self.find("message", pick).await
    }

    pub(crate) async fn gossip(&mut self) -> (MessageId, Option<LinkId>, Vec<u8>) {
        let pick = |event: &Event| match event {
            Event::Gossip { message, link, bytes } => Some((*message, *link, bytes.clone())),
            _ => None,
        };
        self.find("gossip", pick).await
    }

    /// Validates every gossip message with `verdict` until `wanted` arrives.
    pub(crate) async fn validate_until(&mut self, wanted: &[u8], verdict: Acceptance) {
        loop {
            let (message, _, bytes) = self.gossip().await;
            self.handle.validate(message, verdict).await;
            if bytes == wanted {
                return;
            }
        }
    }

    /// Publishes a gossip message, retrying until a peer has subscribed.
    pub(crate) async fn publish(&self, bytes: &[u8]) {
        let publishing = async {
            while let Err(error) = self.handle.publish(bytes.to_vec()).await {
                assert_eq!(error, hundi_transport_libp2p::PublishError::NoPeers);
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
        };
        with_timeout("publish", publishing).await;
    }

    /// Returns the events that were skipped so far.
    pub(crate) fn seen(&self) -> &VecDeque<Event> {
        &self.skipped
    }

    /// Stops the node and returns its remaining events.
    pub(crate) async fn stop(mut self) -> Vec<Event> {
        self.handle.stop().await;
        let mut events = Vec::new();
        while let Some(event) = with_timeout("stop", self.next()).await {
            events.push(event);
        }
        events
    }
}

/// Makes `from` dial `to`, and waits until the link is up on both.
pub(crate) async fn link(from: &mut Node, to: &mut Node) -> (LinkInfo, LinkInfo) {
    from.handle.dial(to.address).await.unwrap();
    (from.up().await, to.up().await)
}
