//! Power-cut tests for the device store and the bank's journal. A writer process reports each batch
//! that it begins and completes, and then its disk loses power. Afterwards the store must open,
//! with every acknowledged batch present and no partial batch.
//!
//! For two thirds of the cuts, the writer is paused between writing a batch and acknowledging it;
//! the rest come at random times. Between cuts, the writer is also killed with the power on. With
//! fsync disabled the test must detect losses, which shows that it works.

mod device;
mod journal;
mod report;
mod workload;
pub mod writer;

use crate::town::disk::Disk;
use crate::town::process::check_interrupted;
use crate::town::progress::Progress;
use crate::town::report::Report;
use anyhow::{Context, Result};
use clap::ValueEnum;
use hundi_node::store::IndexState;
use hundi_seeded::SeededRng;
use report::{Counts, report};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use workload::{Failure, Model};
use writer::{Hold, Writer, WriterOptions, WriterProgress};

/// Size of the disk image, in bytes.
const DISK_BYTES: u64 = 96 << 20;
/// Number of power cuts before starting on a new store. Keeps the expected state small, and also
/// tests power cuts during store creation.
const CUTS_PER_STORE: u64 = 12;
/// Maximum number of batches written before a power cut.
const BATCHES_MAX: u64 = 60;
/// Maximum delay from the writer's last awaited acknowledgement to the power cut or kill, in
/// microseconds.
const WAIT_US_MAX: u64 = 3_000;
/// Number of batches written before a power cut with fsync disabled. Enough that some must be lost.
const BATCHES_WITHOUT_BARRIER: u64 = 100;

/// The store under test.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum StoreKind {
    /// A device's store.
    Node,
    /// A bank's journal.
    Journal,
}

impl StoreKind {
    fn word(self) -> &'static str {
        match self {
            Self::Node => "node",
            Self::Journal => "journal",
        }
    }
}

/// Options for the power-cut test.
#[derive(Clone, Copy, Debug)]
pub struct Options {
    /// Number of simulated power cuts for each kind of store.
    pub cuts: u64,
    /// PRNG seed for the timing of cuts.
    pub seed: u64,
    /// Whether the stores fsync their writes. Disable it to check that the test detects data loss.
    pub barrier: bool,
}

/// Runs the power-cut test on both kinds of store.
///
/// # Errors
/// Fails if a prerequisite is missing, or on interruption. Store failures are listed in the report
/// instead.
pub fn run(options: &Options) -> Result<Report> {
    let progress = Progress::new(Instant::now());
    let node = run_cuts(StoreKind::Node, options, &progress)?;
    let journal = run_cuts(StoreKind::Journal, options, &progress)?;
    Ok(report(options, [node, journal], progress.elapsed_ms()))
}

fn run_cuts(kind: StoreKind, options: &Options, progress: &Progress) -> Result<Counts> {
    progress.say(&format!("{} power cuts of the {} store", options.cuts, kind.word()));
    let mut rng = SeededRng::new(options.seed);
    let mut counts = Counts { store: kind.word(), ..Counts::default() };
    let mut rig = Fixture::new(kind)?;
    for round in 0..options.cuts {
        check_interrupted()?;
        if round > 0 && (round.is_multiple_of(CUTS_PER_STORE) || !options.barrier) {
            rig = Fixture::new(kind)?;
        }
        // A power cut normally follows a plain kill of the writer. Skip that kill on a new store,
        // so that the power cut can interrupt the store's creation.
        let begins = options.barrier && round.is_multiple_of(CUTS_PER_STORE);
        let killed = if begins { Ok(()) } else { rig.kill(&mut rng, &mut counts)? };
        let verdict = match killed {
            Ok(()) => rig.cut(round, options.barrier, &mut rng, &mut counts)?,
            failed => failed,
        };
        if let Err(failure) = verdict {
            let line = format!("{} store, cut {}: {failure}", kind.word(), round + 1);
            progress.say(&line);
            counts.record_failure(&failure, line);
            // A store that failed verification cannot be used for later power cuts. Start a new
            // one, and keep the old one for debugging.
            let failed = std::mem::replace(&mut rig, Fixture::new(kind)?);
            if options.barrier {
                progress.say(&format!("its disk is kept in {}", failed.keep().display()));
            }
        }
    }
    Ok(counts)
}

/// Test fixture: a loop disk, the store on it, and a model of the store's expected contents.
struct Fixture {
    kind: StoreKind,
    // Drop order: the disk must be unmounted before its directory is removed.
    disk: Disk,
    dir: tempfile::TempDir,
    model: Box<dyn Model>,
}

impl Fixture {
    fn new(kind: StoreKind) -> Result<Self> {
        let dir = tempfile::Builder::new().prefix("hundi-power-cut-").tempdir();
        let dir = dir.context("cannot make a temporary directory")?;
        let disk = Disk::make(dir.path(), DISK_BYTES)?;
        Ok(Self { kind, disk, dir, model: model(kind)? })
    }

    /// Lets a writer persist some batches, kills it with the power on, and verifies the store. This
    /// also ensures that the store exists, so that a later cut without fsync shows up as lost
    /// batches.
    fn kill(&mut self, rng: &mut SeededRng, counts: &mut Counts) -> Result<Result<(), Failure>> {
        let dir = self.store_dir();
        let options =
            WriterOptions { store: self.kind, dir: dir.clone(), barrier: true, hold: None };
        let mut writer = Writer::start(&options, self.model.done())?;
        writer.await_acknowledged(BATCHES_MAX);
        std::thread::sleep(Duration::from_micros(rng.below(WAIT_US_MAX)));
        let said = writer.kill()?;
        counts.kills += 1;
        counts.freed += said.freed;
        if let Some(reason) = said.failed {
            return Ok(Err(Failure::Contradiction(format!("the writer failed: {reason}"))));
        }
        Ok(self.model.verify(&dir, &said).map(drop))
    }

    fn store_dir(&self) -> PathBuf {
        self.disk.root().join("store")
    }

    /// Unmounts the disk and keeps its image. Returns the image's directory.
    fn keep(self) -> PathBuf {
        drop(self.disk);
        self.dir.keep()
    }

    /// Starts a writer, cuts the power, remounts the disk and verifies the store.
    fn cut(
        &mut self,
        round: u64,
        barrier: bool,
        rng: &mut SeededRng,
        counts: &mut Counts,
    ) -> Result<Result<(), Failure>> {
        let times = 1 + rng.below(BATCHES_MAX);
        let hold = match round % 3 {
            _ if !barrier => None,
            0 => None,
            1 => Some(Hold::before_index(times)),
            _ => Some(Hold::before_barrier(times)),
        };
        let dir = self.store_dir();
        let options = WriterOptions { store: self.kind, dir: dir.clone(), barrier, hold };
        let cutter = self.disk.cutter()?;
        let mut writer = Writer::start(&options, self.model.done())?;
        match hold {
            None if barrier => {
                writer.await_acknowledged(times);
                // Cut the power at a random point while the following batches are written.
                std::thread::sleep(Duration::from_micros(rng.below(WAIT_US_MAX)));
            }
            None => writer.await_acknowledged(BATCHES_WITHOUT_BARRIER),
            Some(_) => while !writer.progress.held && writer.read_progress() {},
        }
        // Only a failure before the power cut counts: afterwards the writer is expected to fail.
        let failed = writer.progress.failed.clone();
        // A power cut also stops the processor. A sync that overlaps ext4's shutdown can report
        // success without being durable, and a surviving writer would acknowledge it.
        writer.halt()?;
        cutter.cut()?;
        let said = writer.kill()?;
        counts.record_cut(&said, hold);
        self.disk.reboot()?;
        if let Some(reason) = failed {
            return Ok(Err(Failure::Contradiction(format!("the writer failed: {reason}"))));
        }
        Ok(self.verify_store(&dir, &said, counts))
    }

    /// Verifies the store against the writer's reported progress, and updates the counters.
    fn verify_store(
        &mut self,
        dir: &Path,
        progress: &WriterProgress,
        counts: &mut Counts,
    ) -> Result<(), Failure> {
        let before = self.model.done();
        let found = self.model.verify(dir, progress)?;
        counts.batches += found.done - before;
        counts.unacknowledged_found += u64::from(found.done > progress.acknowledged);
        counts.torn_tails += u64::from(found.opened.torn_bytes > 0);
        match found.opened.index {
            IndexState::Fresh => {}
            IndexState::Replayed { .. } => counts.indexes_caught_up += 1,
            IndexState::Rebuilt { .. } => counts.indexes_rebuilt += 1,
        }
        Ok(())
    }
}

fn model(kind: StoreKind) -> Result<Box<dyn Model>> {
    Ok(match kind {
        StoreKind::Node => Box::new(device::DeviceModel::default()),
        StoreKind::Journal => Box::new(journal::JournalModel::new()?),
    })
}
