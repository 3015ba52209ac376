//! A reader's position in the journal, and the one reaction to a journal that may have lost events.
//!
//! After a failover, the journal is reloaded and may give old numbers to new events. Every follower
//! then loses its position, and starts as after a restart: from its stored cursor, or from nothing.
//! Each reader has its own follower, so none waits for another.

use crate::telemetry::health::Monitor;
use hundi_gateway_storage::journal::{JournalStore, StoreError};
use hundi_journal::event::Event;
use std::mem;
use std::sync::atomic::Ordering;

/// What a reader has derived from the journal so far: by default, the last event that it handled.
#[derive(Debug)]
pub struct Follower<P = u64> {
    reloads: u64,
    position: Option<P>,
}

impl<P> Default for Follower<P> {
    fn default() -> Self {
        Self { reloads: 0, position: None }
    }
}

impl<P> Follower<P> {
    /// Starts at a position from the gateway's start, which any reload discards.
    pub fn at(position: P) -> Self {
        Self { reloads: 0, position: Some(position) }
    }

    /// Returns the position, for the reader to advance. Call it before reading the journal.
    pub fn resume(&mut self, monitor: &Monitor) -> &mut Option<P> {
        let reloads = monitor.reloads.load(Ordering::SeqCst);
        if mem::replace(&mut self.reloads, reloads) != reloads {
            self.position = None;
        }
        &mut self.position
    }
}

/// Visits the events after number `after`, up to `last`. Fails instead of skipping a damaged one.
pub fn read_between(
    journal: &dyn JournalStore,
    (after, last): (u64, u64),
    visit: &mut dyn FnMut(&Event),
) -> Result<(), StoreError> {
    if after < last {
        journal.read(after + 1, &mut |event| {
            visit(&event);
            event.number < last
        })?;
    }
    journal.sound()
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_gateway_types::base::clock::Clock;

    #[test]
    fn reload_discards_the_position_even_if_it_advances_afterwards() {
        let (monitor, mut follower) = (Monitor::new(Clock::system()), Follower::default());
        *follower.resume(&monitor) = Some(7);
        let position = follower.resume(&monitor);
        assert_eq!(*position, Some(7));
        monitor.reloads.fetch_add(1, Ordering::SeqCst);
        *position = Some(9);
        assert_eq!(*follower.resume(&monitor), None);
    }
}
