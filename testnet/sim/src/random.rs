//! Seeded PRNG streams. Each part of a run derives its own stream from the seed, so disabling one
//! part leaves the others unchanged. Shrinking a failing run relies on this.

use hundi_seeded::SeededRng;

const CONTEXT: &str = "hundi testnet simulator stream v1";

/// Identifies a PRNG stream. A `u32` is the number of the node, bank, key or fault kind that owns
/// the stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// The random scenario: its number of nodes, faults and adversaries.
    Mix,
    /// A node's initial position and movement.
    Movement(u32),
    /// Link properties and message loss.
    Radio,
    /// Disk latency, and which writes survive a crash.
    Disk(u32),
    /// The payment workload.
    People,
    /// Timing and targets of one kind of fault.
    Fault(u32),
    /// An adversary's decisions.
    Adversary(u32),
    /// The entropy passed to a device or bank.
    Entropy(u32),
    /// Secret keys, by key number.
    Key(u32),
    /// The topology and workload of a scripted experiment.
    Graph,
    /// How many phones have each special usage pattern, such as being online only or switched off
    /// for days.
    WaysMix,
    /// The behaviour of phones with special usage patterns, such as being online only or switched
    /// off for days.
    Ways,
    /// Cash deposits at a bank.
    Cash(u32),
    /// The decisions of a bank's operator, and whether the bank keeps a second copy of its deposits
    /// and holds.
    Operator(u32),
    /// Whether phones are assigned to villages, which replicate only their own members' records.
    Villages,
    /// Whether a run has advances, and for how many phones.
    AdvancesMix,
    /// The funds of shops with an advance, and the decisions of their owners and of staff.
    Advances,
}

impl Purpose {
    /// Recorded seeds depend on these tags, so never renumber them.
    fn bytes(self) -> [u8; 5] {
        let (tag, number) = match self {
            Purpose::Mix => (0, 0),
            Purpose::Movement(number) => (1, number),
            Purpose::Radio => (2, 0),
            Purpose::Disk(number) => (3, number),
            Purpose::People => (4, 0),
            Purpose::Fault(number) => (5, number),
            Purpose::Adversary(number) => (6, number),
            Purpose::Entropy(number) => (7, number),
            Purpose::Key(number) => (8, number),
            Purpose::Graph => (9, 0),
            Purpose::WaysMix => (10, 0),
            Purpose::Ways => (11, 0),
            Purpose::Cash(number) => (12, number),
            Purpose::Operator(number) => (13, number),
            Purpose::Villages => (16, 0),
            Purpose::AdvancesMix => (17, 0),
            Purpose::Advances => (18, 0),
        };
        let [a, b, c, d] = u32::to_le_bytes(number);
        [tag, a, b, c, d]
    }
}

/// Derives the stream for `purpose` from the run's seed.
pub fn derive_rng(seed: u64, purpose: Purpose) -> SeededRng {
    let mut hasher = blake3::Hasher::new_derive_key(CONTEXT);
    hasher.update(&seed.to_le_bytes()).update(&purpose.bytes());
    SeededRng::from_key(*hasher.finalize().as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn random_streams_depend_only_on_seed_and_purpose() {
        let first = |seed, purpose| derive_rng(seed, purpose).bytes();
        assert_eq!(first(1, Purpose::Radio), first(1, Purpose::Radio));
        assert_ne!(first(1, Purpose::Radio), first(2, Purpose::Radio));
        assert_ne!(first(1, Purpose::Radio), first(1, Purpose::People));
        assert_ne!(first(1, Purpose::Disk(0)), first(1, Purpose::Disk(1)));
    }
}
