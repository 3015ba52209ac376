//! Tokio adapter for [`Network`], so that transport-independent code can run on simulated links.
//!
//! The adapter only advances time and waits. With tokio's clock paused, a run takes no real time.

use core::time::Duration;
use std::sync::{Arc, Mutex, MutexGuard};

use tokio::sync::Notify;
use tokio::time::{Instant, sleep_until};

use crate::link::{Endpoint, LinkEvent, LinkId, SendError};
use crate::memory::{Network, NodeId};

/// Runs a [`Network`] on tokio's clock. Clones and endpoints share the same network.
#[derive(Clone, Debug)]
pub struct Driver {
    shared: Arc<Shared>,
}

#[derive(Debug)]
struct Shared {
    network: Mutex<Network>,
    changed: Notify,
    started: Instant,
}

impl Driver {
    /// Wraps `network`, mapping its virtual time zero to the current instant.
    pub fn new(network: Network) -> Self {
        let (changed, started) = (Notify::new(), Instant::now());
        Driver { shared: Arc::new(Shared { network: Mutex::new(network), changed, started }) }
    }

    /// Returns the endpoint of a node. Create only one per node, because several would compete for
    /// its events.
    pub fn endpoint(&self, node: NodeId) -> MemoryEndpoint {
        MemoryEndpoint { driver: self.clone(), node }
    }

    /// Calls `action` with the network and the current virtual time, then wakes any waiting
    /// endpoints.
    pub fn with<T>(&self, action: impl FnOnce(&mut Network, Duration) -> T) -> T {
        let result = action(&mut self.lock(), self.shared.started.elapsed());
        self.shared.changed.notify_waiters();
        result
    }

    fn lock(&self) -> MutexGuard<'_, Network> {
        self.shared.network.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    /// Retries `attempt` after every change or timer until it returns a value.
    async fn retry_until<T>(
        &self,
        mut attempt: impl FnMut(&mut Network, Duration) -> Option<T>,
    ) -> T {
        loop {
            let changed = self.shared.changed.notified();
            tokio::pin!(changed);
            // Register before the attempt, so that no notification is missed.
            changed.as_mut().enable();
            let (result, due) = {
                let mut network = self.lock();
                (attempt(&mut network, self.shared.started.elapsed()), network.next_due())
            };
            if let Some(result) = result {
                self.shared.changed.notify_waiters();
                return result;
            }
            match due {
                Some(due) => tokio::select! {
                    () = changed => {}
                    () = sleep_until(self.shared.started + due) => {}
                },
                None => changed.await,
            }
        }
    }
}

/// The [`Endpoint`] of one node in a simulated [`Network`].
#[derive(Debug)]
pub struct MemoryEndpoint {
    driver: Driver,
    node: NodeId,
}

impl Endpoint for MemoryEndpoint {
    async fn send(&self, link: LinkId, bytes: Vec<u8>) -> Result<(), SendError> {
        let node = self.node;
        self.driver
            .retry_until(|network, now| match network.send(now, node, link, &bytes) {
                Err(SendError::Full) => None,
                result => Some(result),
            })
            .await
    }

    fn try_send(&self, link: LinkId, bytes: Vec<u8>) -> Result<(), SendError> {
        self.driver.with(|network, now| network.send(now, self.node, link, &bytes))
    }

    async fn close(&self, link: LinkId) {
        self.driver.with(|network, now| network.close(now, self.node, link));
    }

    async fn next(&mut self) -> Option<LinkEvent> {
        let node = self.node;
        Some(self.driver.retry_until(|network, now| network.next_event(now, node)).await)
    }
}
