//! Chaos test: subjects real processes under load to random kills, pauses, full disks, power cuts
//! and store corruption. Every acknowledged write must survive, no data may be inconsistent, every
//! process must restart or explain why it cannot, and the accounts must balance. Each kill is
//! classified afterwards, and enough of them must fall between a write and its acknowledgement.

mod acknowledgements;
mod cluster;
mod damage;
mod final_checks;
mod injection;
mod kill_timing;
mod load;
mod report;

use crate::town::expect::{Expectations, NotReached};
use crate::town::process::check_interrupted;
use crate::town::progress::Progress;
use crate::town::report::Report;
use acknowledgements::AcknowledgementLog;
use anyhow::{Context, Result};
use cluster::Cluster;
use damage::DataDirectories;
use hundi_seeded::SeededRng;
use injection::Chaos;
use report::Results;
use std::path::Path;
use std::time::{Duration, Instant};

/// Amount of every payment, in minor units.
const PAYMENT_MINOR: u64 = 125;
/// Number of process kills between two injected process pauses (SIGSTOP).
const KILLS_PER_STOP: u64 = 4;
const KILLS_PER_POWER_CUT: u64 = 6;
/// Number of kills between full-disk faults.
const KILLS_PER_FULL_DISK: u64 = 20;
/// Kill count at which the disk first fills up. Early, so that short runs include it.
const FIRST_FULL_DISK: u64 = 4;
/// Ratio of process kills to the store corruption tests that run at the end.
const KILLS_PER_CORRUPTION: u64 = 2;
const CORRUPTIONS_MIN: u64 = 8;
/// Number of kills between progress messages.
const KILLS_PER_LINE: u64 = 10;

/// Stop condition of a chaos run.
#[derive(Clone, Copy, Debug)]
pub enum Until {
    /// Stop after this many kills.
    Kills(u64),
    /// Stop after this much time.
    Elapsed(Duration),
}

/// Options for a chaos run.
#[derive(Clone, Copy, Debug)]
pub struct Options {
    /// PRNG seed for the targets and timing of faults.
    pub seed: u64,
    /// When to stop injecting faults.
    pub until: Until,
}

/// Runs the chaos test.
///
/// # Errors
/// Fails if a prerequisite is missing, or on interruption. Failures of the processes under test are
/// listed in the report instead.
pub fn run(options: &Options) -> Result<Report> {
    let start = Instant::now();
    let progress = Progress::new(start);
    let dir = tempfile::Builder::new().prefix("hundi-chaos-").tempdir();
    let dir = dir.context("cannot make a temporary directory")?;
    let mut facts = Results::default();
    let town = Cluster::start(dir.path(), &mut facts)?;
    progress.say("a gateway and devices run, with accounts and grants");
    let rng = SeededRng::new(options.seed);
    let mut chaos = Chaos { town, memory: AcknowledgementLog::default(), facts, rng };
    let mut expectations = Expectations::default();
    let ended = inject_faults(&mut chaos, options, start, &progress).and_then(|()| {
        progress.say("now everything settles");
        final_checks::settle_and_check(&mut chaos, &mut expectations)
    });
    let Chaos { mut town, memory, mut facts, mut rng } = chaos;
    match ended {
        Ok(()) => {
            let homes = DataDirectories::new(&town, &memory.settled)?;
            audit_and_corrupt(&mut town, &homes, dir.path(), &mut rng, &mut facts, &progress)?;
        }
        Err(error) => {
            check_interrupted()?;
            if !error.is::<NotReached>() {
                let name = "every program does its part";
                expectations.note(name, "no error".to_owned(), format!("{error:#}"), false);
            }
        }
    }
    drop(town);
    let report = facts.report(options.seed, expectations, progress.elapsed_ms());
    if !report.held() {
        // Keep the directory for debugging.
        let dir = dir.keep();
        progress.say(&format!("logs, and stores or the image of their disk: {}", dir.display()));
    }
    Ok(report)
}

/// Injects faults under load until the stop condition is met.
fn inject_faults(
    chaos: &mut Chaos,
    options: &Options,
    start: Instant,
    progress: &Progress,
) -> Result<()> {
    let is_over = |kills| match options.until {
        Until::Kills(count) => kills >= count,
        Until::Elapsed(time) => start.elapsed() >= time,
    };
    while !is_over(chaos.facts.kills) {
        chaos.kill()?;
        let kills = chaos.facts.kills;
        if kills.is_multiple_of(KILLS_PER_STOP) {
            chaos.pause()?;
        }
        if kills.is_multiple_of(KILLS_PER_POWER_CUT) {
            chaos.power_cut()?;
        }
        if kills % KILLS_PER_FULL_DISK == FIRST_FULL_DISK {
            chaos.fill_disk()?;
        }
        if kills.is_multiple_of(KILLS_PER_LINE) {
            progress.say(&format!(
                "{kills} kills, {} between persist and acknowledgement; {} payments acknowledged",
                chaos.facts.histogram.before_acknowledgement(),
                chaos.memory.paid.len() + chaos.memory.settled.len(),
            ));
        }
    }
    Ok(())
}

/// Stops every process, audits the stores offline, and runs the corruption tests on copies of them.
fn audit_and_corrupt(
    town: &mut Cluster,
    homes: &DataDirectories,
    dir: &Path,
    rng: &mut SeededRng,
    facts: &mut Results,
    progress: &Progress,
) -> Result<()> {
    town.stop()?;
    Cluster::all_processes().try_for_each(|victim| town.check_offline(victim, facts))?;
    let count = (facts.kills / KILLS_PER_CORRUPTION).max(CORRUPTIONS_MIN);
    progress.say(&format!("everything is settled; now {count} stores are damaged"));
    homes.damage(count, dir, rng, facts, progress)
}
