//! The writer process of the power-cut test, and the parent's handle to it. The writer prints
//! `begin N` before each batch and `acknowledged N` after it, on a pipe that the power cut does not
//! affect.

use super::workload::{Failure, Workload};
use super::{StoreKind, device, journal};
use crate::town::paths;
use anyhow::{Context, Result, anyhow};
use hundi_node::store::{Barrier, Observer, Phase, StoreOptions};
use std::io::{BufRead, BufReader, Lines, Read, Write};
use std::path::PathBuf;
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::str::FromStr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// A point at which the writer pauses permanently: the `times`-th batch to reach `phase`.
#[derive(Clone, Copy, Debug)]
pub struct Hold {
    phase: Phase,
    times: u64,
}

impl Hold {
    /// Returns a pause point after the batch's segment file is fsynced, but before the index is
    /// written.
    pub(super) fn before_index(times: u64) -> Self {
        Self { phase: Phase::SegmentDurable, times }
    }

    /// Returns a pause point after the index is written, but before it is fsynced.
    pub(super) fn before_barrier(times: u64) -> Self {
        Self { phase: Phase::IndexWritten, times }
    }
}

impl std::fmt::Display for Hold {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let word = if self.phase == Phase::SegmentDurable { "segment" } else { "index" };
        write!(out, "{word}={}", self.times)
    }
}

impl FromStr for Hold {
    type Err = anyhow::Error;

    fn from_str(text: &str) -> Result<Self> {
        let (word, times) = text.split_once('=').context("segment=N or index=N")?;
        let times = times.parse().context("a number of times")?;
        match word {
            "segment" => Ok(Self::before_index(times)),
            "index" => Ok(Self::before_barrier(times)),
            _ => Err(anyhow!("segment=N or index=N")),
        }
    }
}

/// Options for the writer process.
#[derive(Clone, Debug)]
pub struct WriterOptions {
    /// Kind of store to write to.
    pub store: StoreKind,
    /// Directory of the store.
    pub dir: PathBuf,
    /// Whether each batch is synced to disk before it is acknowledged.
    pub barrier: bool,
    /// Point at which to pause, if any.
    pub hold: Option<Hold>,
}

/// Writes batches until the process is killed or the store fails. Reports a store failure on
/// standard output.
///
/// # Errors
/// Fails if standard output is closed.
pub fn write_until_stopped(options: WriterOptions) -> Result<()> {
    match write(options) {
        Ok(()) => Ok(()),
        Err(error) => print_line(format_args!("failed {error:#}")),
    }
}

fn write(options: WriterOptions) -> Result<()> {
    let barrier = if options.barrier { Barrier::Full } else { Barrier::Off };
    let observer = options.hold.map(pause_observer);
    let store = StoreOptions { barrier, observer, ..StoreOptions::default() };
    let mut load: Box<dyn Workload> = match options.store {
        StoreKind::Node => Box::new(device::DeviceWorkload::open(&options.dir, store)?),
        StoreKind::Journal => Box::new(journal::JournalWorkload::open(&options.dir, store)?),
    };
    loop {
        let number = load.done() + 1;
        print_line(format_args!("begin {number}"))?;
        let freed = load.write()?;
        print_line(format_args!("acknowledged {number}"))?;
        if freed {
            print_line(format_args!("freed"))?;
        }
    }
}

/// Returns a store callback that, at the pause point `hold`, prints `holding` and blocks the
/// committing thread permanently.
fn pause_observer(hold: Hold) -> Observer {
    let times = AtomicU64::new(0);
    Arc::new(move |_, phase| {
        if phase == hold.phase && times.fetch_add(1, Ordering::Relaxed) + 1 == hold.times {
            // Ignore errors: if the parent has gone, the read below returns at once.
            drop(print_line(format_args!("holding")));
            // Block until the parent closes the pipe, then exit.
            drop(std::io::stdin().read(&mut [0]));
            std::process::exit(0);
        }
    })
}

fn print_line(what: std::fmt::Arguments<'_>) -> Result<()> {
    let mut out = std::io::stdout().lock();
    Ok(writeln!(out, "{what}").and_then(|()| out.flush())?)
}

/// Progress reported by a writer process.
#[derive(Clone, Debug, Default)]
pub(super) struct WriterProgress {
    /// Number of the last batch in the store before this writer started.
    before: u64,
    /// Number of the last batch begun.
    pub(super) begun: u64,
    /// Number of the last batch acknowledged.
    pub(super) acknowledged: u64,
    /// Number of compactions that freed space.
    pub(super) freed: u64,
    /// Whether the writer has reached its pause point.
    pub(super) held: bool,
    /// The writer's error message, if it failed.
    pub(super) failed: Option<String>,
}

impl WriterProgress {
    /// Returns the number of batches acknowledged by this writer process.
    pub(super) fn acknowledged_here(&self) -> u64 {
        self.acknowledged - self.before
    }

    /// Checks that a store with `found` batches has every acknowledged batch, and none that was
    /// never begun.
    pub(super) fn check_batch_count(&self, found: u64) -> Result<(), Failure> {
        let Self { begun, acknowledged, .. } = self;
        if found < *acknowledged {
            return Err(Failure::Lost(format!("{found} batches, {acknowledged} acknowledged")));
        }
        if found > *begun {
            return Err(Failure::Contradiction(format!("{found} batches, {begun} begun")));
        }
        Ok(())
    }
}

/// Handle to a writer process, which is killed on drop.
pub(super) struct Writer {
    child: Child,
    _stdin: Option<ChildStdin>,
    lines: Lines<BufReader<ChildStdout>>,
    pub(super) progress: WriterProgress,
}

impl Writer {
    /// Starts a writer on a store whose last batch is `done`.
    pub(super) fn start(options: &WriterOptions, done: u64) -> Result<Self> {
        let mut command = Command::new(paths::judges()?);
        command.arg("store-writer").arg(options.store.word()).arg(&options.dir);
        if !options.barrier {
            command.arg("--without-barrier");
        }
        if let Some(hold) = options.hold {
            command.arg("--hold").arg(hold.to_string());
        }
        // Errors are reported on stdout. Discard stderr, because sled panics when it shuts down on
        // a dead disk.
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut child = command.spawn().context("cannot start a writer")?;
        let output = child.stdout.take().context("a writer without output")?;
        let said = WriterProgress {
            before: done,
            begun: done,
            acknowledged: done,
            ..WriterProgress::default()
        };
        let (stdin, lines) = (child.stdin.take(), BufReader::new(output).lines());
        Ok(Self { child, _stdin: stdin, lines, progress: said })
    }

    /// Reads and records one line of progress. Returns `false` at the end of the output.
    pub(super) fn read_progress(&mut self) -> bool {
        let Some(Ok(line)) = self.lines.next() else { return false };
        let (word, rest) = line.split_once(' ').unwrap_or((&line, ""));
        match (word, rest.parse()) {
            ("begin", Ok(number)) => self.progress.begun = number,
            ("acknowledged", Ok(number)) => self.progress.acknowledged = number,
            ("freed", _) => self.progress.freed += 1,
            ("holding", _) => self.progress.held = true,
            _ => self.progress.failed = Some(rest.to_owned()),
        }
        true
    }

    /// Reads progress until `count` more batches are acknowledged, or the writer pauses or exits.
    pub(super) fn await_acknowledged(&mut self, count: u64) {
        let target = self.progress.acknowledged + count;
        while self.progress.acknowledged < target && !self.progress.held && self.read_progress() {}
    }

    /// Sends the writer SIGKILL, without waiting for its current system call to end.
    pub(super) fn halt(&mut self) -> Result<()> {
        self.child.kill().context("cannot kill a writer")
    }

    /// Kills the writer, and reads its remaining output.
    pub(super) fn kill(mut self) -> Result<WriterProgress> {
        self.halt()?;
        while self.read_progress() {}
        self.child.wait().context("cannot wait for a writer")?;
        Ok(std::mem::take(&mut self.progress))
    }
}

impl Drop for Writer {
    fn drop(&mut self) {
        // Ignore errors: the process may already have exited.
        drop(self.child.kill());
        drop(self.child.wait());
    }
}
