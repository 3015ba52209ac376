//! Simulated radio channel for tests, with seeded faults and virtual time.

use std::collections::{BTreeMap, BTreeSet};

use hundi_seeded::SeededRng;

/// Loss, duplication and delay parameters of the simulated channel.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct FaultProfile {
    pub(super) lost_per_mille: u64,
    pub(super) doubled_per_mille: u64,
    /// Minimum latency of a fragment.
    pub(super) latency_ms: u64,
    /// Maximum random extra latency. Any value above 0 reorders fragments.
    pub(super) jitter_ms_max: u64,
    /// Air time of one fragment. Other fragments in the same direction queue behind it.
    pub(super) airtime_ms: u64,
}

/// A simulated radio channel that holds the fragments in flight between two ends.
#[derive(Debug)]
pub(super) struct LossyChannel {
    rng: SeededRng,
    faults: FaultProfile,
    /// Time until which each direction is busy.
    busy_ms: [u64; 2],
    /// Fragments keyed by arrival time and order. Each value is (recipient, send index, bytes).
    in_flight: BTreeMap<(u64, u64), (usize, u64, Vec<u8>)>,
    sent: u64,
    /// Indices of the fragments to drop in addition to random losses.
    forced_losses: BTreeSet<u64>,
    offered: u64,
    reorder_distance_max: u64,
    newest: [u64; 2],
    overtakings: usize,
}

impl LossyChannel {
    pub(super) fn new(seed: u64, faults: FaultProfile) -> Self {
        LossyChannel {
            rng: SeededRng::split_mix(seed),
            faults,
            busy_ms: [0; 2],
            in_flight: BTreeMap::new(),
            sent: 0,
            forced_losses: BTreeSet::new(),
            offered: 0,
            reorder_distance_max: u64::MAX,
            newest: [0; 2],
            overtakings: 0,
        }
    }

    /// Reorders fragments by at most `places` positions, instead of delaying them randomly.
    pub(super) fn reorder_up_to(&mut self, places: u64) {
        self.reorder_distance_max = places;
    }

    /// Drops the fragments with these indices, counted from 0 across both directions.
    pub(super) fn lose(&mut self, indices: BTreeSet<u64>) {
        self.forced_losses = indices;
    }

    /// Returns the number of fragments that arrived after one that was sent later.
    pub(super) fn reordered_count(&self) -> usize {
        self.overtakings
    }

    /// Sends a fragment from end `from` to the other end, applying the faults.
    pub(super) fn send(&mut self, now_ms: u64, from: usize, bytes: Vec<u8>) {
        self.offered += 1;
        if self.forced_losses.contains(&(self.offered - 1)) {
            return;
        }
        let copies = 1 + u64::from(self.rng.below(1_000) < self.faults.doubled_per_mille);
        for _ in 0..copies {
            if self.rng.below(1_000) < self.faults.lost_per_mille {
                continue;
            }
            let late = self.rng.below(self.faults.jitter_ms_max + 1);
            self.sent += 1;
            let place = match self.reorder_distance_max {
                u64::MAX => self.sent,
                places => self.sent + self.rng.below(places + 1),
            };
            let late = if self.reorder_distance_max == u64::MAX { late } else { 0 };
            let leaves_ms = self.busy_ms[from].max(now_ms) + self.faults.airtime_ms;
            self.busy_ms[from] = leaves_ms;
            let key = (leaves_ms + self.faults.latency_ms + late, place * 64 + self.sent % 64);
            self.in_flight.insert(key, (1 - from, self.sent, bytes.clone()));
        }
    }

    /// Removes the next fragment that has arrived by `now_ms`, and returns it with its recipient.
    pub(super) fn arrive(&mut self, now_ms: u64) -> Option<(usize, Vec<u8>)> {
        let entry = self.in_flight.first_entry().filter(|entry| entry.key().0 <= now_ms)?;
        let (to, sent, bytes) = entry.remove();
        self.overtakings += usize::from(sent < self.newest[to]);
        self.newest[to] = self.newest[to].max(sent);
        Some((to, bytes))
    }

    /// Returns the fragment that will arrive next, with its recipient.
    pub(super) fn peek(&self) -> Option<(usize, &[u8])> {
        self.in_flight.first_key_value().map(|(_, (to, _, bytes))| (*to, bytes.as_slice()))
    }

    /// Returns the arrival time of the next fragment.
    pub(super) fn due(&self) -> Option<u64> {
        self.in_flight.first_key_value().map(|(key, _)| key.0)
    }
}
