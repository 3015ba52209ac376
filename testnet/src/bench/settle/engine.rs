//! Runs the embedded settlement engine as a gateway does: the bank thread and its store, behind the
//! handle used by the HTTP API and the mesh. Published records are discarded, so that the results
//! exclude the cost of a mesh node.

use super::world::{World, secrets};
use crate::heap::PeakAlloc;
use anyhow::{Context, Result};
use hundi_gateway_runtime::bank::archiver::load;
use hundi_gateway_runtime::bank::handle::BankHandle;
use hundi_gateway_runtime::bank::task::{self, BankTaskError};
use hundi_gateway_runtime::recovery::verify::audit;
use hundi_gateway_storage::journal::JournalStore;
use hundi_gateway_storage::journal::embedded::Embedded;
use hundi_ledger::id::{Hash, NetworkId};
use hundi_people::BANK;
use rustix::fs::syncfs;
use std::cell::Cell;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tempfile::TempDir;
use tokio::runtime::Runtime;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

/// Capacity of the queue of record batches awaiting publication, as in a gateway.
const PUBLISH_QUEUE: usize = 64;

/// Interval between checks that the bank has signed all its checkpoints (statements of payment
/// outcomes). Longer than the time that the bank thread waits for its next request.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Time for which heap usage must stay constant before the engine counts as idle. Much longer than
/// any disk operation.
const IDLE_WINDOW: Duration = Duration::from_millis(250);

/// A running settlement engine.
#[derive(Debug)]
pub(super) struct Engine {
    /// Handle for sending requests to the bank thread.
    pub(super) bank: BankHandle,
    /// Runtime for the engine's tasks and clients. Must be dropped after `bank`, or shutdown would
    /// wait for a bank thread that still has a client.
    pub(super) runtime: Runtime,
    /// ID of the network whose payments the engine accepts.
    pub(super) network: NetworkId,
    task: JoinHandle<Result<(), BankTaskError>>,
    /// Whether the engine signs checkpoints (the bank's statements of payment outcomes).
    signs: bool,
    dir: TempDir,
    /// Heap bytes held by the benchmark itself, which are excluded from the engine's memory.
    benchmark_bytes: Cell<usize>,
}

/// Results of reopening and auditing a stopped engine's store.
#[derive(Clone, Debug)]
pub(super) struct StoreAudit {
    /// Number of settled payments in the store.
    pub(super) settled: u64,
    /// Number of journal events in the store.
    pub(super) events: u64,
    /// Time to open the store, in milliseconds.
    pub(super) open_ms: u64,
    /// Time to rebuild the bank's state from the journal, in milliseconds.
    pub(super) replay_ms: u64,
    /// Problems found by the audit.
    pub(super) findings: Vec<String>,
}

impl Engine {
    /// Flushes the file system, then starts the bank on a fresh copy of its store under `dir`. The
    /// bank signs checkpoints only if `signs` is set.
    ///
    /// # Errors
    /// Fails if the directory cannot be used.
    pub(super) fn start(world: &World, dir: &Path, signs: bool) -> Result<Self> {
        // Flush other processes' dirty pages first. After a build, their writeback could otherwise
        // stall fsync for half a second during the measurement.
        File::open(dir)
            .and_then(|dir| Ok(syncfs(dir)?))
            .with_context(|| format!("cannot sync {dir:?}"))?;
        let dir = tempfile::tempdir_in(dir).context("cannot make a directory for the store")?;
        let bytes_before = PeakAlloc.current_usage();
        PeakAlloc.reset_peak_usage();
        let (bank, journal) = world.start(&journal_dir(&dir))?;
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .enable_time()
            .build()
            .context("cannot start a runtime")?;
        let (publish, mut published) = mpsc::channel(PUBLISH_QUEUE);
        runtime.spawn(async move { while published.recv().await.is_some() {} });
        let (bank, task) = {
            let _inside = runtime.enter();
            task::start(bank, secrets().keys(), journal, publish)
        };
        if signs {
            runtime.block_on(bank.begin_signing());
        }
        let network = world.network().id();
        Ok(Self {
            runtime,
            bank,
            network,
            task,
            signs,
            dir,
            benchmark_bytes: Cell::new(bytes_before),
        })
    }

    /// Returns and resets the engine's peak heap usage, in bytes, excluding the benchmark's own
    /// memory.
    pub(super) fn take_peak_bytes(&self) -> u64 {
        let peak = PeakAlloc.peak_usage().saturating_sub(self.benchmark_bytes.get());
        PeakAlloc.reset_peak_usage();
        peak as u64
    }

    /// Waits until the engine is idle, archiving included, then runs `work`. Memory that `work`
    /// allocates or frees is attributed to the benchmark instead of the engine.
    pub(super) fn run_unmetered<T>(&self, work: impl FnOnce() -> T) -> T {
        let mut before = PeakAlloc.current_usage();
        loop {
            std::thread::sleep(IDLE_WINDOW);
            let now = PeakAlloc.current_usage();
            if now == before {
                break;
            }
            before = now;
        }
        let done = work();
        let beside =
            (self.benchmark_bytes.get() + PeakAlloc.current_usage()).saturating_sub(before);
        self.benchmark_bytes.set(beside);
        done
    }

    /// Waits until the bank has signed a checkpoint (statement of outcomes) for every acknowledged
    /// payment. Returns at once if signing is disabled.
    ///
    /// # Errors
    /// Fails if the engine has stopped.
    pub(super) async fn await_checkpoints(&self) -> Result<()> {
        while self.signs && self.bank.ask(|bank| bank.checkpoint_due().is_some()).await? {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }

    /// Stops the engine, reopens its store, and audits the store against the bank's final in-memory
    /// state.
    ///
    /// # Errors
    /// Fails if the bank thread failed or the store cannot be opened.
    pub(super) fn stop_and_audit(self, world: &World) -> Result<StoreAudit> {
        self.runtime.block_on(self.await_checkpoints())?;
        let Self { runtime, bank, task, dir, .. } = self;
        let held: Result<(u64, Hash)> = runtime.block_on(async {
            let held = bank.ask(|bank| (bank.events(), bank.journal_head())).await?;
            bank.stop().await;
            task.await??;
            Ok(held)
        });
        let held = held?;
        drop(runtime);
        let network = world.network();
        let from = Instant::now();
        let journal = Embedded::open(&journal_dir(&dir), network.id())?;
        let journal: Arc<dyn JournalStore> = Arc::new(journal);
        let open_ms = ms_since(from);
        let from = Instant::now();
        let (replayed, _) = load(&journal, network, BANK)?;
        let replay_ms = ms_since(from);
        let mut audited = audit(&*journal, network.id(), BANK, Some(held))?;
        if (replayed.events(), replayed.journal_head()) != held {
            audited.findings.push("a replayed bank is not the bank that ran".to_owned());
        }
        drop(journal);
        Ok(StoreAudit {
            settled: audited.report.settled,
            events: audited.report.events,
            open_ms,
            replay_ms,
            findings: audited.findings,
        })
    }
}

fn journal_dir(dir: &TempDir) -> PathBuf {
    dir.path().join("journal")
}

fn ms_since(from: Instant) -> u64 {
    u64::try_from(from.elapsed().as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dropping_running_engine_does_not_hang() {
        let dir = tempfile::tempdir().unwrap();
        let (done, ended) = std::sync::mpsc::channel();
        std::thread::spawn(move || {
            let world = World::new(&dir.path().join("world"), 7, 2, 4).unwrap();
            drop(Engine::start(&world, dir.path(), true).unwrap());
            done.send(()).unwrap();
        });
        ended.recv_timeout(hundi_transports::conformance::PATIENCE).unwrap();
    }
}
