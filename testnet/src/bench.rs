//! Benches. What a sync session costs; below that, in [`village`] what a village's hour costs to
//! simulate, in [`spread`] how fast news travels and what a cheat can cost, and in [`settle`] how fast
//! a bank settles beside what its machine can verify.
//!
//! [`world`] signs the items and [`difference`] makes two nodes differ; [`contact`] lets them meet
//! over a link that counts. [`sets`], [`growth`] and [`walk`] are the cases, [`figures`] and `facts`
//! say what came out and what must hold, [`bound`] what is possible at all; [`plot`] draws. [`disk`] is
//! the case that is about a store that is larger than what should be in memory. All figures are
//! integers; processor time and memory are the only ones that differ between two runs of one program.

pub mod bound;
pub mod contact;
pub mod counter;
pub mod couriers;
pub mod crowd;
pub mod difference;
pub mod disk;
pub mod drawing;
mod facts;
pub mod figures;
pub mod group;
pub mod growth;
pub mod http;
pub mod measure;
pub mod mesh;
pub mod phone;
pub mod plot;
pub mod releases;
pub mod scale;
pub mod sets;
pub mod settle;
pub mod signer;
pub mod spread;
pub mod village;
pub mod walk;
pub mod world;

use crate::town::progress::Progress;
use crate::town::report::Report;
use anyhow::Result;
use clap::{Args, ValueEnum};
use facts::Facts;
use std::path::PathBuf;
use std::time::Instant;

/// A sync benchmark case.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub enum Case {
    /// Two nodes whose sets differ by a given number of authors.
    Sets,
    /// Two villages and a phone that walks between them.
    Villages,
    /// Many differing authors over many contacts of a few kilobytes.
    Contacts,
    /// Scaling from 0.01 to 10 times the author count, with one to many differing authors.
    Growth,
    /// A device with a million entries on its disk: open, apply, memory.
    Disk,
}

/// How the bench runs.
#[derive(Clone, Debug)]
pub struct Options {
    /// Differences that every case is measured with.
    pub seeds: u64,
    /// Authors that both sides share.
    pub authors: usize,
    /// Whether everything is small.
    pub quick: bool,
    /// What to run.
    pub cases: Vec<Case>,
}

/// Benchmark output options.
#[derive(Clone, Debug, Args)]
pub struct OutputArgs {
    /// Print exactly one JSON object on standard output instead of the tables.
    #[arg(long)]
    pub json: bool,
    /// Draw the curves into this file, as SVG.
    #[arg(long, value_name = "FILE")]
    pub plot: Option<PathBuf>,
    /// Write the tables into this file as Markdown, below the plot if there is one.
    #[arg(long, value_name = "FILE")]
    pub markdown: Option<PathBuf>,
}

/// Measures everything that the options name.
///
/// # Errors
/// When a part fails or a person interrupts. An expectation that does not hold is in the report instead.
pub fn run(options: &Options) -> Result<Report> {
    let progress = Progress::new(Instant::now());
    let mut facts = Facts::new(options);
    if options.cases.contains(&Case::Sets) {
        sets::run(options, &mut facts, &progress)?;
    }
    if options.cases.contains(&Case::Villages) {
        walk::villages(options, &mut facts, &progress)?;
    }
    if options.cases.contains(&Case::Contacts) {
        walk::contacts(options, &mut facts, &progress)?;
    }
    if options.cases.contains(&Case::Growth) {
        growth::run(options, &mut facts, &progress)?;
    }
    if options.cases.contains(&Case::Disk) {
        disk::run(options, &mut facts, &progress)?;
    }
    Ok(facts.report(progress.elapsed_ms()))
}
