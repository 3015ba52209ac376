//! Scripted end-to-end demo with real processes. Two isolated villages trade offline while a cloned
//! device double-spends in both. A courier carries the payments to the gateway and the outcomes
//! back. Every step is checked against the script.

mod checks;
mod market;
mod phases;
mod results;
pub mod script;

use crate::town::expect::{Expectations, NotReached};
use crate::town::paths::Binaries;
use crate::town::process::check_interrupted;
use crate::town::progress::Progress;
use crate::town::report::Report;
use crate::town::world::{CURRENCY, World};
use anyhow::{Context, Result};
use results::{DemoResults, detach_with_instructions};
use script::Script;
use std::path::{Path, PathBuf};
use std::time::Instant;

/// Options of a demo run.
#[derive(Clone, Debug)]
pub struct Options {
    /// PRNG seed from which the script is generated.
    pub seed: u64,
    /// Total number of villagers across both villages.
    pub villagers: usize,
    /// Whether to leave the processes running after the demo.
    pub keep: bool,
    /// Directory for data and logs. Defaults to a temporary directory.
    pub dir: Option<PathBuf>,
}

/// The result of a demo run, which may have ended early on a failure.
#[derive(Debug)]
pub struct Demo {
    /// The measurements and checked expectations.
    pub report: Report,
    /// Closing message for the user: how to use the running processes, or where the logs are.
    pub afterwards: String,
}

/// Runs the demo.
///
/// # Errors
/// Fails if a prerequisite is missing, the cluster does not start, or on interruption. A failed
/// expectation is recorded in the report instead.
pub fn run(options: &Options) -> Result<Demo> {
    let progress = Progress::new(Instant::now());
    let binaries = Binaries::find()?;
    let (dir, temporary) = prepare_dir(options.dir.as_deref())?;
    let script = Script::new(options.seed, options.villagers);
    progress.say(&format!("seed {}; files in {}", options.seed, dir.display()));
    let mut facts = DemoResults::default();
    let mut expectations = Expectations::default();
    let names = phases::names(&script);
    progress.say(&format!("starting a gateway and {} devices", names.len()));
    let started = World::start(&dir, binaries, &names);
    let mut world = started.inspect_err(|_| remove_temporary(temporary.as_deref()))?;
    let ended = phases::run(&mut world, &script, &mut facts, &mut expectations, &progress);
    if let Err(interrupted) = check_interrupted() {
        drop(world);
        remove_temporary(temporary.as_deref());
        return Err(interrupted);
    }
    if let Err(error) = ended
        && !error.is::<NotReached>()
    {
        let name = "every program does its part";
        expectations.note(name, "no error".to_owned(), format!("{error:#}"), false);
    }
    let report = facts.report(options.seed, &script, expectations, progress.elapsed_ms());
    let afterwards = finish_run(options, world, &dir, temporary.as_deref(), report.held());
    Ok(Demo { report, afterwards })
}

/// Creates the demo's directory. Returns its path, and a second copy of the path if the directory
/// is temporary and should be removed afterwards.
fn prepare_dir(given: Option<&Path>) -> Result<(PathBuf, Option<PathBuf>)> {
    let Some(dir) = given else {
        let made = tempfile::Builder::new().prefix("hundi-demo-").tempdir();
        let dir = made.context("cannot create a temporary directory")?.keep();
        return Ok((dir.clone(), Some(dir)));
    };
    let empty = |mut entries: std::fs::ReadDir| entries.next().is_none();
    if dir.exists() && !std::fs::read_dir(dir).is_ok_and(empty) {
        anyhow::bail!("{} is not an empty directory: name another with --dir", dir.display());
    }
    std::fs::create_dir_all(dir).with_context(|| format!("cannot create {}", dir.display()))?;
    let dir = dir.canonicalize().with_context(|| format!("cannot find {}", dir.display()))?;
    Ok((dir, None))
}

fn remove_temporary(temporary: Option<&Path>) {
    if let Some(dir) = temporary
        && let Err(error) = std::fs::remove_dir_all(dir)
    {
        eprintln!("cannot remove {}: {error}", dir.display());
    }
}

/// Stops the cluster unless `--keep` is set, and removes the temporary directory after a successful
/// run. Returns the closing message for the user.
fn finish_run(
    options: &Options,
    world: World,
    dir: &Path,
    temporary: Option<&Path>,
    passed: bool,
) -> String {
    if options.keep {
        return detach_with_instructions(world, dir);
    }
    drop(world);
    if passed {
        remove_temporary(temporary);
        return String::new();
    }
    format!("The logs and stores of this run are in {}\n", dir.display())
}
