//! Benchmarks a device whose store is too large for memory: a million log entries from a hundred
//! thousand authors. Measures time and memory while the device opens the store as the daemon does,
//! applies new entries, and syncs with a copy of itself.
//!
//! Startup is measured in wall-clock time, and rates in thread CPU time. The apply rate is compared
//! with verifying signatures one at a time; the two measurements alternate within one run.

mod device;
mod self_sync;

use super::Options;
use super::measure::thread_ns;
use super::report::{Results, SESSION_BYTES_MAX};
use super::signer::{BATCH, Shape, Signer};
use crate::town::process::check_interrupted;
use crate::town::progress::Progress;
use anyhow::{Context, Result, ensure};
use device::{Device, PublishCost};
use hundi_ledger::record::item::Item;
use hundi_node::engine::limits::PUBLISH_ITEMS_MAX;
use hundi_seeded::SeededRng;
use serde::Serialize;
use std::collections::BTreeSet;

/// Records per author: ten log entries under two spending grants.
pub const SHAPE: Shape = Shape { enrolled: true, entries: 10 };
/// PRNG seed for the generated data.
const SEED: u64 = 3;
/// Number of entries that each author adds when measuring the apply rate of entries grouped by
/// author.
const GROUP: u32 = 5;
/// Maximum number of authors when measuring the apply rate of entries grouped by author.
const GROUPED_AUTHORS: usize = 2_000;
/// Maximum number of authors when measuring the apply rate with one new entry per author.
const SCATTERED_AUTHORS: usize = 10_000;
/// Number of authors whose logs differ when the device syncs with a copy of itself.
const DIFFERENCE: usize = 10;

/// The recorded startup time and a quarter for noise, in milliseconds on the reference machine.
const OPEN_MS_MAX: u64 = 1_400;
/// Maximum memory of the node's replicated state, in bytes. Entry bodies stay on disk.
const REPLICA_BYTES_MAX: u64 = 64 << 20;
/// Maximum time to apply log entries, in percent of the time to verify their signatures one at a
/// time. Equivalent to 90 % of that rate.
const APPLY_PERCENT_MAX: u64 = 111;

/// Results of the large-store benchmark.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Disk {
    /// Number of authors in the store.
    pub authors: u64,
    /// Number of log entries in the store.
    pub entries: u64,
    /// Size of the store's segment (data) files, in bytes.
    pub store_bytes: u64,
    /// Size of the store's index, in bytes.
    pub index_bytes: u64,
    /// Time to open the store, in milliseconds.
    pub store_open_ms: u64,
    /// Time until the engine accepts input, in milliseconds. Measured on the first start after
    /// filling the store, when the index replays its whole log.
    pub open_ms: u64,
    /// Time until the engine accepts input on the second start, in milliseconds.
    pub reopen_ms: u64,
    /// CPU time of the first start across all threads, in milliseconds.
    pub open_cpu_ms: u64,
    /// Peak heap usage during the first start, in bytes.
    pub open_peak_bytes: u64,
    /// Memory of the newly opened node engine, in bytes. Nearly all of it is replicated state.
    pub replica_bytes: u64,
    /// Memory of the engine after applying entries, including cached authors, in bytes.
    pub replica_working_bytes: u64,
    /// Memory of the open store, including its cache, in bytes.
    pub store_memory_bytes: u64,
    /// Resident memory of the whole benchmark process with the store and engine open, in bytes.
    pub process_bytes: u64,
    /// Time to hash the node's records into a digest and a salted fingerprint, in microseconds.
    pub summarise_us: u64,
    /// Signatures verified per second, without batching.
    pub verified_per_second: u64,
    /// Entries decoded, verified and applied per second when grouped by author.
    pub applied_grouped_per_second: u64,
    /// Rate of applying entries that are grouped by author, in percent of the signature
    /// verification rate.
    pub grouped_percent: u64,
    /// Entries decoded, verified and applied per second when each has a different author.
    pub applied_scattered_per_second: u64,
    /// Rate of applying entries that each have a different author, in percent of the signature
    /// verification rate.
    pub scattered_percent: u64,
    /// Entries persisted per second. The daemon does this work on a separate thread.
    pub stored_per_second: u64,
    /// Bytes sent in both directions while the device syncs with a copy of itself.
    pub contact_bytes: u64,
    /// Peak memory of the sync session on either node, in bytes.
    pub session_bytes: u64,
    /// Number of nodes (0 to 2) that still lack entries after the sync.
    pub unequal: u64,
}

impl Disk {
    fn check_targets(&self, facts: &mut Results, grouped: &Rate) {
        let mut at_most = |what: &str, measured, limit| {
            facts.expectations.at_most(
                format!("{} entries on disk: {what}", self.entries),
                measured,
                limit,
            );
        };
        at_most(
            "opening, milliseconds",
            super::measure::on_reference_machine(self.open_ms),
            OPEN_MS_MAX,
        );
        at_most("memory of the replica, bytes", self.replica_working_bytes, REPLICA_BYTES_MAX);
        let percent = grouped.applied_ns * 100 / grouped.verified_ns.max(1);
        at_most("applying, percent of the time of verifying", percent, APPLY_PERCENT_MAX);
        at_most("memory of a session, bytes", self.session_bytes, SESSION_BYTES_MAX);
        at_most("nodes that lack something after a contact", self.unequal, 0);
    }
}

/// CPU time spent verifying, applying and persisting a set of entries.
#[derive(Clone, Copy, Debug, Default)]
struct Rate {
    entries: u64,
    verified_ns: u64,
    applied_ns: u64,
    stored_ns: u64,
}

impl Rate {
    fn per_second(&self, ns: u64) -> u64 {
        self.entries * 1_000_000_000 / ns.max(1)
    }

    fn percent(&self) -> u64 {
        self.verified_ns * 100 / self.applied_ns.max(1)
    }
}

/// Runs the large-store benchmark.
///
/// # Errors
/// Fails if a step fails, or on interruption.
pub(super) fn run(options: &Options, facts: &mut Results, progress: &Progress) -> Result<()> {
    let authors = options.authors;
    let dir = tempfile::tempdir().context("cannot make a directory for the store")?;
    let signer = Signer::new(SEED, SHAPE);
    progress.say(&format!("filling a store: {authors} authors with {} entries", SHAPE.entries));
    fill(dir.path(), &signer, authors)?;

    let (device, first) = Device::open(dir.path(), &signer)?;
    let stats = device.store_stats()?;
    let replica_bytes = device.close().engine_bytes;
    let (mut device, again) = Device::open(dir.path(), &signer)?;
    let chosen = choose(authors);
    let (grouping, scattering) = chosen.split_at(chosen.len() / 2);
    let grouping = &grouping[..grouping.len().min(GROUPED_AUTHORS)];
    let scattering = &scattering[..scattering.len().min(SCATTERED_AUTHORS)];
    progress.say("verifying and applying");
    let grouped = apply(&mut device, &next_entries(&signer, grouping, GROUP)?)?;
    let scattered = apply(&mut device, &next_entries(&signer, scattering, 1)?)?;
    let from = thread_ns();
    let sums = (device.engine().digest(), device.engine().replica().fingerprint(&[7; 32]));
    let summarise_us = thread_ns().saturating_sub(from) / 1_000;
    ensure!(sums == (device.engine().digest(), device.engine().replica().fingerprint(&[7; 32])));
    let differing = &grouping[..grouping.len().min(DIFFERENCE)];
    let signed = next_entries(&signer, differing, GROUP + 1)?;
    // Keep only each author's last entry: the earlier ones have already been applied.
    let fresh: Vec<_> =
        signed.into_iter().skip(GROUP as usize).step_by(GROUP as usize + 1).collect();
    let met = self_sync::sync_copies(&device, &fresh)?;
    let closed = device.close();

    let disk = Disk {
        authors: authors as u64,
        entries: authors as u64 * u64::from(SHAPE.entries),
        store_bytes: stats.segment_bytes,
        index_bytes: stats.index_bytes,
        store_open_ms: first.store_ms,
        open_ms: first.open_ms,
        reopen_ms: again.open_ms,
        open_cpu_ms: first.cpu_ms,
        open_peak_bytes: first.peak_bytes,
        replica_bytes,
        replica_working_bytes: closed.engine_bytes,
        store_memory_bytes: closed.store_bytes,
        process_bytes: first.process_bytes,
        summarise_us,
        verified_per_second: grouped.per_second(grouped.verified_ns),
        applied_grouped_per_second: grouped.per_second(grouped.applied_ns),
        grouped_percent: grouped.percent(),
        applied_scattered_per_second: scattered.per_second(scattered.applied_ns),
        scattered_percent: scattered.percent(),
        stored_per_second: grouped.per_second(grouped.stored_ns),
        contact_bytes: met.bytes,
        session_bytes: met.session_bytes,
        unequal: met.unequal,
    };
    disk.check_targets(facts, &grouped);
    facts.disk = Some(disk);
    Ok(())
}

/// Fills the store with the banks' records and then every author's items, in dependency order and
/// in batches of the maximum command size.
fn fill(dir: &std::path::Path, signer: &Signer, authors: usize) -> Result<()> {
    let (mut device, _) = Device::open(dir, signer)?;
    device.publish(signer.bank_items().to_vec())?;
    for first in (0..authors).step_by(BATCH) {
        let signed = signer.sign(first..authors.min(first + BATCH))?;
        let pieces = signed.into_iter().flat_map(|(_, items)| items);
        let items: Vec<Vec<u8>> = pieces.map(|(piece, _)| piece.bytes).collect();
        for items in items.chunks(PUBLISH_ITEMS_MAX) {
            check_interrupted()?;
            device.publish(items.to_vec())?;
        }
    }
    Ok(())
}

/// Returns distinct random indices of the authors that will add entries.
fn choose(authors: usize) -> Vec<usize> {
    let mut rng = SeededRng::new(SEED);
    let wanted = authors.min(2 * SCATTERED_AUTHORS);
    let (mut seen, mut chosen) = (BTreeSet::new(), Vec::with_capacity(wanted));
    while chosen.len() < wanted {
        let number = rng.index(authors);
        if seen.insert(number) {
            chosen.push(number);
        }
    }
    chosen
}

/// Signs the next `each` entries of each given author. Returns them encoded and grouped by author.
fn next_entries(signer: &Signer, numbers: &[usize], each: u32) -> Result<Vec<Vec<u8>>> {
    let mut entries = Vec::new();
    for number in numbers {
        let (mut writer, _) = signer.author(*number)?;
        for _ in 0..each {
            let time = writer.time + 60;
            entries.push(signer.pay(&mut writer, time)?.0.bytes);
        }
    }
    Ok(entries)
}

/// Measures the time to verify the signatures of the `fresh` entries and the time to apply them,
/// alternating between the two for each batch.
fn apply(device: &mut Device, fresh: &[Vec<u8>]) -> Result<Rate> {
    let network = device.engine().replica().network();
    let mut rate = Rate { entries: fresh.len() as u64, ..Rate::default() };
    for items in fresh.chunks(PUBLISH_ITEMS_MAX) {
        check_interrupted()?;
        let mut entries = Vec::with_capacity(items.len());
        for bytes in items {
            if let Item::Entry(entry) = Item::decode(&network, bytes)? {
                entries.push(entry);
            }
        }
        let from = thread_ns();
        for entry in entries {
            entry.verify()?;
        }
        rate.verified_ns += thread_ns().saturating_sub(from);
        let PublishCost { applied_ns, stored_ns } = device.publish(items.to_vec())?;
        rate.applied_ns += applied_ns;
        rate.stored_ns += stored_ns;
    }
    Ok(rate)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bench::world::World;

    #[test]
    fn populated_store_reopens_accepts_new_entries_and_syncs() {
        let shape = Shape { entries: 3, ..SHAPE };
        let world = World::new(9, 30, shape).unwrap();
        let signer = Signer::new(9, shape);
        let dir = tempfile::tempdir().unwrap();
        fill(dir.path(), &signer, 30).unwrap();
        let (mut device, _) = Device::open(dir.path(), &signer).unwrap();
        assert_eq!(device.engine().digest(), world.base.replica.digest());
        assert_eq!(device.engine().status().entries, 90);
        let numbers: Vec<usize> = (0..20).collect();
        let rate = apply(&mut device, &next_entries(&signer, &numbers, 2).unwrap()).unwrap();
        assert_eq!(rate.entries, 40);
        assert!(rate.verified_ns > 0 && rate.applied_ns > 0);
        assert_eq!(device.engine().status().entries, 130);
        let others: Vec<usize> = (20..30).collect();
        let met =
            self_sync::sync_copies(&device, &next_entries(&signer, &others, 1).unwrap()).unwrap();
        assert_eq!(met.unequal, 0);
        assert!(met.bytes > 0);
    }

    #[test]
    fn random_author_selection_has_no_duplicates() {
        let mut chosen = choose(500);
        chosen.sort_unstable();
        assert_eq!(chosen, (0..500).collect::<Vec<_>>());
    }
}
