//! Measures the cost of a sync (bytes, one-way trips, CPU time and memory) and computes
//! percentiles. Times are thread CPU times, so other load on the machine does not affect them.
//! Memory comes from the counting allocator that `main.rs` installs, and is 0 in a binary without
//! it.

use crate::heap::PeakAlloc;
use hundi_ledger::id::{Hash, Signature};
use hundi_ledger::sign::{SecretKey, verify};

pub use hundi_sim::cpu_time::{process_ns, thread_ns};

/// Size of each message's length prefix, in bytes.
pub const LENGTH_BYTES: u64 = 2;
/// Number of signatures verified to calibrate the machine's speed.
const CALIBRATION_SIGNATURES: usize = 4_000;
const REFERENCE_VERIFICATIONS_PER_S: u64 = 32_000;

/// Measures unbatched signature verifications per second of thread CPU time, as a baseline for the
/// machine's current speed.
pub fn verifications_per_s() -> u64 {
    let key = SecretKey::from_seed(&[1; 32]);
    let signed: Vec<(Hash, Signature)> = (0..CALIBRATION_SIGNATURES as u32)
        .map(|at| Hash(*blake3::hash(&at.to_le_bytes()).as_bytes()))
        .map(|id| (id, key.sign(&id)))
        .collect();
    let public = key.public();
    let from = thread_ns();
    let held = signed.iter().filter(|(id, it)| verify(&public, id, it).is_ok()).count();
    held as u64 * 1_000_000_000 / thread_ns().saturating_sub(from).max(1)
}

/// Scales a time to the machine of the manual's figures, by this one's speed of checking signatures.
pub fn on_reference_machine(time: u64) -> u64 {
    time * verifications_per_s() / REFERENCE_VERIFICATIONS_PER_S
}

/// Tracks the CPU time and memory of two nodes that alternate on one thread.
#[derive(Clone, Copy, Debug, Default)]
pub struct Meter {
    /// CPU time of each node, in nanoseconds.
    pub cpu_ns: [u64; 2],
    /// Peak heap usage of each node, in bytes.
    pub peak_bytes: [u64; 2],
    held: [u64; 2],
}

impl Meter {
    /// Runs `work` and attributes its CPU time and memory to node `side`. `output_bytes` returns
    /// the size of the result's outgoing data, which does not count as that node's memory.
    pub fn run<T>(
        &mut self,
        side: usize,
        work: impl FnOnce() -> T,
        output_bytes: impl FnOnce(&T) -> usize,
    ) -> T {
        PeakAlloc.reset_peak_usage();
        let before = PeakAlloc.current_usage();
        let from = thread_ns();
        let result = work();
        self.cpu_ns[side] += thread_ns().saturating_sub(from);
        let above = PeakAlloc.peak_usage().saturating_sub(before) as u64;
        self.peak_bytes[side] = self.peak_bytes[side].max(self.held[side] + above);
        let after = PeakAlloc.current_usage().saturating_sub(output_bytes(&result));
        let held = self.held[side] + after.saturating_sub(before) as u64;
        self.held[side] = held.saturating_sub(before.saturating_sub(after) as u64);
        result
    }
}

/// The cost of syncing two nodes until both hold every item.
#[derive(Clone, Copy, Debug, Default)]
pub struct Sample {
    /// Bytes sent by each node.
    pub sent: [u64; 2],
    /// Encoded size of the sent items that were new to the receiver, in bytes, indexed by sender.
    pub items: [u64; 2],
    /// Number of one-way network trips until both nodes held every item or, if they were identical,
    /// until both had confirmed it.
    pub half_trips: u64,
    /// Number of one-way network trips until the first missing item arrived.
    pub half_trips_first: Option<u64>,
    /// CPU time and memory that each node used for the sync sessions.
    pub meter: Meter,
    /// CPU time for verifying and applying received items, in nanoseconds, indexed by receiver.
    pub apply_ns: [u64; 2],
    /// Number of sync sessions that the nodes needed to converge.
    pub contacts: u64,
}

impl Sample {
    /// Returns the protocol overhead in bytes, indexed by sender.
    pub fn metadata(&self) -> [u64; 2] {
        [0, 1].map(|side| self.sent[side].saturating_sub(self.items[side]))
    }

    /// Returns the total traffic, in bytes.
    pub fn total(&self) -> u64 {
        self.sent[0] + self.sent[1]
    }

    /// Returns the encoded size of the items that either node was missing, in bytes.
    pub fn missing(&self) -> u64 {
        self.items[0] + self.items[1]
    }

    /// Returns the combined cost of this sync session followed by `next`.
    pub fn and(&self, next: &Self) -> Self {
        let add = |a: [u64; 2], b: [u64; 2]| [a[0] + b[0], a[1] + b[1]];
        let most = |a: [u64; 2], b: [u64; 2]| [a[0].max(b[0]), a[1].max(b[1])];
        let later = next.half_trips_first.map(|first| self.half_trips + first);
        Self {
            sent: add(self.sent, next.sent),
            items: add(self.items, next.items),
            half_trips: self.half_trips + next.half_trips,
            half_trips_first: self.half_trips_first.or(later),
            meter: Meter {
                cpu_ns: add(self.meter.cpu_ns, next.meter.cpu_ns),
                peak_bytes: most(self.meter.peak_bytes, next.meter.peak_bytes),
                held: [0; 2],
            },
            apply_ns: add(self.apply_ns, next.apply_ns),
            contacts: self.contacts + next.contacts,
        }
    }

    /// Returns the ratio of total traffic to the size of the items that the nodes lacked, in
    /// thousandths. Returns `None` if they lacked nothing.
    pub fn ratio_thousandths(&self) -> Option<u64> {
        (self.total() * 1_000).checked_div(self.missing())
    }
}

/// Median, upper percentiles and maximum of a measurement.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Spread {
    /// Median.
    pub p50: u64,
    /// 95th percentile.
    pub p95: u64,
    /// 99th percentile.
    pub p99: u64,
    /// Maximum.
    pub max: u64,
}

impl Spread {
    /// Computes nearest-rank percentiles. All are 0 if `values` is empty.
    pub fn of(values: impl Iterator<Item = u64>) -> Self {
        let mut sorted: Vec<u64> = values.collect();
        sorted.sort_unstable();
        let rank = |percent: usize| (sorted.len() * percent).div_ceil(100).saturating_sub(1);
        let at = |percent| sorted.get(rank(percent)).copied().unwrap_or(0);
        Self { p50: at(50), p95: at(95), p99: at(99), max: at(100) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_use_nearest_rank() {
        assert_eq!(Spread::of(1..=100), Spread { p50: 50, p95: 95, p99: 99, max: 100 });
        assert_eq!(Spread::of([7].into_iter()), Spread { p50: 7, p95: 7, p99: 7, max: 7 });
        assert_eq!(Spread::of([9, 1, 5].into_iter()), Spread { p50: 5, p95: 9, p99: 9, max: 9 });
        assert_eq!(Spread::of(std::iter::empty()), Spread::default());
    }

    #[test]
    fn meter_attributes_cpu_time_only_to_running_node() {
        let mut meter = Meter::default();
        let work = || std::hint::black_box((0..2_000_000u64).fold(1, |a, b| a ^ b.wrapping_mul(a)));
        meter.run(1, work, |_| 0);
        assert_ne!(meter.cpu_ns[1], 0);
        assert_eq!(meter.cpu_ns[0], 0);
    }
}
