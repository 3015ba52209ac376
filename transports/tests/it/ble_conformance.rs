//! Runs the link conformance suite on simulated Bluetooth radios, with and without loss.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard};

use hundi_transports::ble::limits::{FRAGMENT_BYTES_MAX, INBOX_BYTES_MAX, OUTBOX_BYTES_MAX};
use hundi_transports::ble::radio::{Config, ConnectionId, Input, Output};
use hundi_transports::conformance::Rig;
use hundi_transports::conformance_tests;
use hundi_transports::link::{Endpoint, LinkEvent, LinkId, SendError};
use tokio::sync::Notify;
use tokio::time::{Duration, Instant, sleep_until};

use crate::ble_simulator::{BleSimulator, RadioConditions};

/// Runs the Bluetooth simulator on tokio's clock.
#[derive(Clone)]
struct Driver {
    simulator: Arc<Mutex<BleSimulator>>,
    changed: Arc<Notify>,
    started: Instant,
}

impl Driver {
    fn lock(&self) -> MutexGuard<'_, BleSimulator> {
        let mut simulator = self.simulator.lock().unwrap();
        let now_ms = u64::try_from(self.started.elapsed().as_millis()).unwrap();
        simulator.advance(now_ms);
        simulator
    }

    fn with<T>(&self, action: impl FnOnce(&mut BleSimulator) -> T) -> T {
        let result = action(&mut self.lock());
        self.changed.notify_waiters();
        result
    }

    async fn until<T>(&self, mut attempt: impl FnMut(&mut BleSimulator) -> Option<T>) -> T {
        loop {
            let changed = self.changed.notified();
            tokio::pin!(changed);
            changed.as_mut().enable();
            let (result, due) = {
                let mut simulator = self.lock();
                (attempt(&mut simulator), simulator.due())
            };
            if let Some(result) = result {
                self.changed.notify_waiters();
                return result;
            }
            match due {
                Some(due) => tokio::select! {
                    () = changed => {}
                    () = sleep_until(self.started + Duration::from_millis(due)) => {}
                },
                None => changed.await,
            }
        }
    }
}

struct End {
    driver: Driver,
    at: usize,
}

impl Endpoint for End {
    async fn send(&self, link: LinkId, bytes: Vec<u8>) -> Result<(), SendError> {
        let attempt = |simulator: &mut BleSimulator| match simulator.send(self.at, link, &bytes) {
            Err(SendError::Full) => None,
            result => Some(result),
        };
        self.driver.until(attempt).await
    }

    fn try_send(&self, link: LinkId, bytes: Vec<u8>) -> Result<(), SendError> {
        self.driver.with(|simulator| simulator.send(self.at, link, &bytes))
    }

    async fn close(&self, link: LinkId) {
        self.driver.with(|simulator| simulator.handle(self.at, Input::Close(link)));
    }

    async fn next(&mut self) -> Option<LinkEvent> {
        let at = self.at;
        let attempt = |simulator: &mut BleSimulator| match simulator.next_event(at) {
            Some(Output::Link(event)) => Some(event),
            _ => None,
        };
        Some(self.driver.until(attempt).await)
    }
}

struct BleRig<const BAD: bool> {
    driver: Driver,
    connections: HashMap<(usize, usize), ConnectionId>,
}

impl<const BAD: bool> Rig for BleRig<BAD> {
    type End = End;

    async fn new(count: usize) -> (Self, Vec<End>) {
        let air = if BAD {
            RadioConditions { bytes_max: 182, latency_ms: 2, jitter_ms: 3, lost_per_mille: 10 }
        } else {
            RadioConditions { bytes_max: 512, latency_ms: 1, ..RadioConditions::default() }
        };
        let mut simulator = BleSimulator::new(7, air);
        for _ in 0..count {
            simulator.add(Config { connections_max: 8, ..Config::new(b"conformance") });
        }
        let (simulator, changed) = (Arc::new(Mutex::new(simulator)), Arc::new(Notify::new()));
        let driver = Driver { simulator, changed, started: Instant::now() };
        let ends = (0..count).map(|at| End { driver: driver.clone(), at }).collect();
        (BleRig { driver, connections: HashMap::new() }, ends)
    }

    async fn connect(&mut self, from: usize, to: usize) {
        let connection = self.driver.with(|simulator| simulator.connect(from, to));
        self.connections.insert((from, to), connection);
    }

    async fn cut(&mut self, from: usize, to: usize, after_bytes: usize) {
        let connection = self.connections[&(from, to)];
        self.driver.with(|simulator| simulator.cut(connection, after_bytes));
    }

    async fn garble(&mut self, from: usize, to: usize) {
        let connection = self.connections[&(from, to)];
        self.driver.with(|simulator| simulator.inject(to, connection, &[20, 0, 1, 2, 3]));
    }

    fn backlog_bytes_max() -> usize {
        // Covers data that is queued, in flight, received, decoded, or delivered before the link
        // was paused.
        let window = 32 * FRAGMENT_BYTES_MAX;
        OUTBOX_BYTES_MAX + window + 3 * (INBOX_BYTES_MAX + window)
    }
}

mod lossless {
    use super::*;
    conformance_tests!(paused BleRig<false>);
}

mod lossy {
    use super::*;
    conformance_tests!(paused BleRig<true>);
}
