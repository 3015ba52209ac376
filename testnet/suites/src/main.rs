//! The test runner behind `testnet/test.sh`: builds once, chooses suites or a shard, runs them, and reports what it skipped.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod inventory;
mod need;
mod plan;
mod results;
mod run;
mod suite;

use anyhow::{Context, Result, ensure};
use clap::Parser;
use inventory::Test;
use need::{NEEDS, Need};
use plan::Plan;
use run::{Postgres, Stages};
use std::fmt::Display;
use std::path::PathBuf;
use std::process::{Command, ExitCode, Stdio};
use std::time::Instant;
use suite::{POSTGRES_API, QUICK, RESTORES, SUITES};

/// Build everything and run the quick suite: every feature through its API, a few browser journeys,
/// and the demo. Installs nothing, and skips tests whose prerequisites are missing.
#[derive(Debug, Parser)]
#[command(name = "test.sh", bin_name = "bash testnet/test.sh", max_term_width = 80)]
struct Arguments {
    /// Run these suites, or all if none is named. Install their prerequisites, and fail if any is
    /// still missing. Skip what has already passed on this source tree.
    #[arg(long, group = "mode", value_name = "SUITE", num_args = 0.., value_parser = |name: &str| suite::named(name))]
    strict: Option<Vec<&'static str>>,
    /// Like --strict, but run the lints and one shard of the slow suites (default: chosen by the
    /// commit hash).
    #[arg(long, group = "mode", value_name = "NUMBER", value_parser = parse_shard)]
    shard: Option<Option<usize>>,
    /// With --strict, also repeat what has already passed.
    #[arg(long, requires = "strict", conflicts_with_all = ["shard", "list"])]
    again: bool,
    /// With --strict and named suites, test the optimised web wallet, as a run of all suites does.
    #[arg(long, requires = "strict", conflicts_with_all = ["shard", "list"])]
    optimised: bool,
    /// List the suites.
    #[arg(long, group = "mode")]
    list: bool,
}

fn parse_shard(text: &str) -> Result<usize, String> {
    let shards = plan::shards();
    text.parse()
        .ok()
        .filter(|it| (1..=shards).contains(it))
        .ok_or(format!("shards go from 1 to {shards}"))
}

/// Directories of the current build: binaries, test tools and logs.
struct Folders {
    programs: PathBuf,
    tools: PathBuf,
    logs: PathBuf,
}

impl Folders {
    fn find() -> Result<Self> {
        let own = std::env::current_exe()?;
        let programs = own.parent().context("this program is in no folder")?;
        let target = programs.parent().context("this program is not in Cargo's target folder")?;
        Ok(Self {
            programs: programs.to_owned(),
            tools: target.join("tools"),
            logs: target.join("test-logs"),
        })
    }
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    if arguments.list {
        SUITES.iter().for_each(|(name, about)| println!("{name:13} {about}"));
        return ExitCode::SUCCESS;
    }
    match test(arguments) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("hundi: FAILED: {error:#}");
            ExitCode::FAILURE
        }
    }
}

/// Builds and runs the selected suites. Returns whether everything passed.
fn test(Arguments { strict, shard, again, optimised, .. }: Arguments) -> Result<bool> {
    let (folders, commit, started) = (Folders::find()?, commit(), Instant::now());
    let root = std::env::current_dir()?;
    let mut stages = Stages::new(folders.logs.clone(), results::hash_tree(&root))?;
    println!("== build");
    let all = inventory::list(inventory::build()?)?;
    inventory::check_complete(&root, &all)?;
    stages.record("build", started, true);

    let (is_strict, is_everything) =
        (strict.is_some() || shard.is_some(), strict == Some(Vec::new()));
    let is_optimised = optimised || is_everything;
    let resumes = strict.is_some() && !again;
    let mut plan = match (strict, shard) {
        _ if is_everything => {
            Plan::of_suites(&all, &SUITES.iter().map(|it| it.0).collect::<Vec<_>>())
        }
        (Some(suites), _) => Plan::of_suites(&all, &suites),
        (_, Some(shard)) => {
            let shard = shard.unwrap_or_else(|| plan::shard_of(&commit));
            println!("== shard {shard} of {0}: repeat it with --shard {shard}", plan::shards());
            Plan::of_shard(&all, shard)
        }
        _ => Plan::of_suites(&all, &[QUICK]),
    };
    let key = |name: &dyn Display, needs: &[&str]| match is_optimised && needs.contains(&"page") {
        true => format!("{name} (optimised wallet)"),
        false => name.to_string(),
    };
    let planned = plan.tests.len() + plan.checks.len();
    if resumes {
        plan.tests.retain(|it| !stages.results.has_passed(it.suite, &key(it, &it.needs)));
        plan.checks.retain(|it| !stages.results.has_passed(it.suite, &key(&it.name, it.needs)));
    }
    let resumed = planned - plan.tests.len() - plan.checks.len();
    let needs = plan.needs();
    if is_strict && !needs.is_empty() {
        let mut install = Command::new("bash");
        install.arg("testnet/install.sh").args(&needs).env("TOOLS", &folders.tools);
        ensure!(stages.run("install", install)?, "cannot install what the suites need");
    }
    let missing = NEEDS.iter().filter(|it| needs.contains(it.name) && !(it.is_met)(&folders.tools));
    let missing: Vec<&Need> = missing.collect();
    if let Some(Need { name, hint, .. }) = missing.first() {
        ensure!(!is_strict, "this machine lacks {name}: {hint}");
    }
    let lacks = |test: &mut Test| missing.iter().any(|it| test.needs.contains(&it.name));
    let skipped: Vec<Test> = plan.tests.extract_if(.., lacks).collect();

    let testnet = folders.programs.join("hundi-testnet");
    if plan.needs().contains("page") {
        let mut page = Command::new(&testnet);
        page.arg("page").args((!is_optimised).then_some("--quick"));
        ensure!(stages.run("page", page)?, "cannot build the page for phones");
    }
    for (suite, _) in SUITES {
        let tests: Vec<_> = plan.tests.iter().filter(|it| it.suite == *suite).collect();
        if !tests.is_empty() {
            let postgres =
                (*suite == POSTGRES_API).then(|| Postgres::start(&testnet)).transpose()?;
            let mut env =
                Vec::from_iter(postgres.iter().map(|it| ("HUNDI_TEST_POSTGRES", it.dir.clone())));
            env.extend((*suite == RESTORES).then(|| ("HUNDI_TEST_RESTORES", "1".to_owned())));
            stages.run_tests(suite, &tests, &env, |it| key(it, &it.needs))?;
        }
        for check in plan.checks.iter().filter(|it| it.suite == *suite) {
            let mut bash = Command::new("bash");
            bash.args(["-c", check.script]).env("COMMIT", &commit);
            bash.env("PROGRAMS", &folders.programs).env("TOOLS", &folders.tools);
            let started = Instant::now();
            let passed = stages.run(check.name, bash)?;
            stages.results.add(suite, &key(&check.name, check.needs), started.elapsed(), passed)?;
        }
    }

    println!();
    if !is_strict {
        report_skipped(&skipped, &missing);
    }
    if resumed > 0 {
        println!("Skipped {resumed} tests and checks that have passed on this tree: see --again.");
    }
    Ok(report(&stages, plan.tests.len(), started))
}

/// Returns the current commit hash, or all zeros if Git is unavailable.
fn commit() -> String {
    let output = Command::new("git").args(["rev-parse", "HEAD"]).stderr(Stdio::null()).output();
    let output = output.ok().filter(|it| it.status.success());
    output.map_or("0".repeat(40), |it| String::from_utf8_lossy(&it.stdout).trim().to_owned())
}

fn report_skipped(skipped: &[Test], missing: &[&Need]) {
    for Need { name, hint, .. } in missing {
        println!("Skipped without {name} ({hint}):");
        skipped
            .iter()
            .filter(|it| it.needs.contains(name))
            .for_each(|it| println!("  {}", it.name));
    }
    println!("Left to `bash testnet/test.sh --strict [SUITE...]`:");
    SUITES
        .iter()
        .filter(|it| it.0 != QUICK)
        .for_each(|(name, about)| println!("  {name:13} {about}"));
    println!();
}

/// Prints the summary of all stages. Returns whether every stage passed.
fn report(stages: &Stages, tests: usize, started: Instant) -> bool {
    for (name, seconds, passed) in &stages.done {
        let failed = format!("  FAILED: see {}", stages.log(name).display());
        println!("{name:13} {seconds:5} s{}", if *passed { "" } else { &failed });
    }
    let (count, seconds) = (stages.done.len(), started.elapsed().as_secs());
    let failed = stages.done.iter().filter(|(_, _, passed)| !passed).count();
    match failed {
        0 => println!("hundi: all {count} stages ok, {tests} tests passed, in {seconds} s"),
        _ => println!("hundi: {failed} of {count} stages FAILED, in {seconds} s"),
    }
    failed == 0
}
