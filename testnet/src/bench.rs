//! Benchmarks. This module runs the sync benchmark (`bench sync`). Other benchmarks have their own
//! submodules, such as [`village`] (simulator cost), [`spread`] (propagation time and double-spend
//! loss) and [`settle`] (settlement throughput).
//!
//! In the sync benchmark, [`world`] generates signed test data, [`difference`] makes two nodes
//! diverge, and [`contact`] syncs them over a link that counts bytes. The cases are [`sets`],
//! [`growth`], [`short_contacts`] and [`disk`] (a store too large for memory). [`figures`]
//! aggregates the samples, `report` checks the targets, [`bound`] computes the theoretical minimum
//! and [`plot`] draws the results. All figures are integers. Only CPU time and memory vary between
//! runs of the same binary.

pub mod ageing;
pub mod bound;
pub mod contact;
pub mod couriers;
pub mod crowd;
pub mod customer_api;
pub mod difference;
pub mod disk;
pub mod drawing;
pub mod figures;
pub mod group;
pub mod growth;
pub mod http;
pub mod limits;
pub mod measure;
pub mod mesh;
pub mod phone;
pub mod plot;
pub mod releases;
mod report;
pub mod routes;
pub mod scale;
pub mod sets;
pub mod settle;
pub mod shards;
pub mod short_contacts;
pub mod signer;
pub mod spread;
pub mod up;
pub mod village;
pub mod world;

use crate::town::progress::Progress;
use crate::town::report::Report;
use anyhow::Result;
use clap::{Args, ValueEnum};
use report::Results;
use std::path::PathBuf;
use std::time::Instant;

/// A sync benchmark case.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub enum Case {
    /// Two nodes whose records differ for a given number of authors.
    Sets,
    /// Two villages synced by a phone that travels between them.
    Villages,
    /// Many differing authors, synced in sessions limited to a few kilobytes each.
    Contacts,
    /// Sync cost as the total number of authors, and the number that differ, grow.
    Growth,
    /// Startup time, apply rate and memory of a device with a million entries on disk.
    Disk,
}

/// Options for the sync benchmark.
#[derive(Clone, Debug)]
pub struct Options {
    /// Number of random seeds per case.
    pub seeds: u64,
    /// Number of authors (device identities) that both nodes share.
    pub authors: usize,
    /// Whether to run a small smoke test.
    pub quick: bool,
    /// Cases to run.
    pub cases: Vec<Case>,
}

/// Benchmark output options.
#[derive(Clone, Debug, Args)]
pub struct OutputArgs {
    /// Print exactly one JSON object on standard output instead of the tables.
    #[arg(long)]
    pub json: bool,
    /// Write the plot to this file, as SVG.
    #[arg(long, value_name = "FILE")]
    pub plot: Option<PathBuf>,
    /// Write the tables to this file as Markdown, below the plot if there is one.
    #[arg(long, value_name = "FILE")]
    pub markdown: Option<PathBuf>,
}

/// Runs the selected sync benchmark cases.
///
/// # Errors
/// Fails if a case cannot run or is interrupted. Missed targets are listed in the report instead.
pub fn run(options: &Options) -> Result<Report> {
    let progress = Progress::new(Instant::now());
    let mut facts = Results::new(options);
    if options.cases.contains(&Case::Sets) {
        sets::run(options, &mut facts, &progress)?;
    }
    if options.cases.contains(&Case::Villages) {
        short_contacts::villages(options, &mut facts, &progress)?;
    }
    if options.cases.contains(&Case::Contacts) {
        short_contacts::contacts(options, &mut facts, &progress)?;
    }
    if options.cases.contains(&Case::Growth) {
        growth::run(options, &mut facts, &progress)?;
    }
    if options.cases.contains(&Case::Disk) {
        disk::run(options, &mut facts, &progress)?;
    }
    Ok(facts.report(progress.elapsed_ms()))
}
