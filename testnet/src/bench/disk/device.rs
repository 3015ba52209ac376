//! A device for the large-store benchmark: an engine and its on-disk store, driven as in the daemon
//! but on a single thread.

use crate::bench::measure::thread_ns;
use crate::bench::signer::Signer;
use crate::heap::PeakAlloc;
use anyhow::{Context, Result, ensure};
use hundi_node::daemon::{Overlay, open_engine};
use hundi_node::engine::ask;
use hundi_node::engine::output::Published;
use hundi_node::engine::{Answer, Command, Config, Engine, Input, Output};
use hundi_node::store::{IndexState, Store, StoreOptions, StoreStats};
use hundi_people::START;
use rustix::time::{ClockId, clock_gettime};
use std::path::Path;
use std::sync::Arc;
use std::time::Instant;

/// The device's fixed clock, in Unix milliseconds: later than every generated entry.
const NOW_MS: u64 = (START as u64 + 60 * 86_400) * 1_000;

/// A node engine backed by an on-disk store.
pub(super) struct Device {
    engine: Engine,
    shelf: Overlay,
    store: Arc<Store>,
}

/// Time and memory used to open a device.
pub(super) struct OpenCost {
    /// Time until the store was open, in milliseconds.
    pub(super) store_ms: u64,
    /// Time until the engine was ready, in milliseconds.
    pub(super) open_ms: u64,
    /// CPU time of all threads until the engine was ready, in milliseconds.
    pub(super) cpu_ms: u64,
    /// Peak heap usage while opening, in bytes.
    pub(super) peak_bytes: u64,
    /// Resident memory of the process after opening, in bytes.
    pub(super) process_bytes: u64,
}

/// CPU time used to publish a batch of items.
pub(super) struct PublishCost {
    /// CPU time spent in the node engine and its in-memory write buffer, in nanoseconds.
    pub(super) applied_ns: u64,
    /// Time to commit the batch to disk, in nanoseconds.
    pub(super) stored_ns: u64,
}

/// Heap memory freed by closing a device.
pub(super) struct FreedMemory {
    /// Bytes freed by dropping the engine.
    pub(super) engine_bytes: u64,
    /// Bytes freed by dropping the store.
    pub(super) store_bytes: u64,
}

impl Device {
    /// Opens the store in `dir`, and loads from it a node engine that has no keys and only relays
    /// records.
    pub(super) fn open(dir: &Path, signer: &Signer) -> Result<(Self, OpenCost)> {
        PeakAlloc.reset_peak_usage();
        let before = PeakAlloc.current_usage();
        let (started, cpu) = (Instant::now(), process_ms());
        let elapsed_ms = || u64::try_from(started.elapsed().as_millis()).unwrap_or(u64::MAX);
        let (store, report) = Store::open(dir, StoreOptions::default())?;
        let store_ms = elapsed_ms();
        ensure!(
            report.created || report.index == IndexState::Fresh,
            "the index was {:?}",
            report.index
        );
        let store = Arc::new(store);
        let network = signer.network().clone();
        let engine = open_engine(Config::default(), network, None, &store, true)?;
        let opened = OpenCost {
            store_ms,
            open_ms: elapsed_ms(),
            cpu_ms: process_ms().saturating_sub(cpu),
            peak_bytes: PeakAlloc.peak_usage().saturating_sub(before) as u64,
            process_bytes: process_bytes()?,
        };
        let shelf = Overlay::new(Arc::clone(&store));
        Ok((Self { engine, shelf, store }, opened))
    }

    /// Publishes items to the engine and persists its writes. Fails unless every item is new.
    pub(super) fn publish(&mut self, items: Vec<Vec<u8>>) -> Result<PublishCost> {
        let mut work = PublishCost { applied_ns: 0, stored_ns: 0 };
        let from = thread_ns();
        self.engine.foresee([2; 32], items.iter().map(Vec::as_slice), &self.shelf);
        let input = Input::Command { id: 1, command: Command::Publish(ask::Publish { items }) };
        let outputs = self.engine.handle(NOW_MS, [1; 32], input, &self.shelf);
        let mut persist = None;
        let mut taken = false;
        for output in outputs {
            match output {
                Output::Persist { number, writes } => {
                    persist = Some((number, self.shelf.add(number, writes)));
                }
                Output::Answer { answer: Answer::Publish(said), .. } => {
                    taken = said.iter().all(|one| *one == Published::Taken);
                }
                _ => {}
            }
        }
        work.applied_ns += thread_ns().saturating_sub(from);
        ensure!(taken, "an item is not taken");
        let (number, writes) = persist.context("nothing is to be stored")?;
        let from = thread_ns();
        self.store.commit(&writes)?;
        work.stored_ns += thread_ns().saturating_sub(from);
        let from = thread_ns();
        self.shelf.durable(number);
        let outputs = self.engine.handle(NOW_MS, [1; 32], Input::Persisted { number }, &self.shelf);
        ensure!(outputs.is_empty(), "an acknowledged persist is followed by nothing");
        work.applied_ns += thread_ns().saturating_sub(from);
        Ok(work)
    }

    pub(super) fn engine(&self) -> &Engine {
        &self.engine
    }

    pub(super) fn store(&self) -> &Arc<Store> {
        &self.store
    }

    pub(super) fn store_stats(&self) -> Result<StoreStats> {
        Ok(self.store.stats()?)
    }

    /// Drops the engine and the store, and returns the memory that each freed.
    pub(super) fn close(self) -> FreedMemory {
        let Self { engine, shelf, store } = self;
        let held = |thing: &mut dyn FnMut()| {
            let before = PeakAlloc.current_usage();
            thing();
            before.saturating_sub(PeakAlloc.current_usage()) as u64
        };
        let (mut engine, mut store) = (Some(engine), Some((shelf, store)));
        let engine_bytes = held(&mut || drop(engine.take()));
        let store_bytes = held(&mut || drop(store.take()));
        FreedMemory { engine_bytes, store_bytes }
    }
}

/// Returns the CPU time used by this process, in milliseconds.
fn process_ms() -> u64 {
    let time = clock_gettime(ClockId::ProcessCPUTime);
    u64::try_from(time.tv_sec * 1_000 + time.tv_nsec / 1_000_000).unwrap_or(0)
}

/// Returns this process's resident set size, in bytes.
fn process_bytes() -> Result<u64> {
    let status = std::fs::read_to_string("/proc/self/status").context("cannot read own status")?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"));
    let kib = line.and_then(|line| line.trim().strip_suffix(" kB"));
    let kib: u64 = kib.context("no VmRSS in own status")?.trim().parse()?;
    Ok(kib * 1_024)
}
