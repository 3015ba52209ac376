//! Measures a test network of ten phones (`bench up`): the time until `up` prints its line, and the
//! time that `revert` takes.

use super::measure::on_reference_machine;
use crate::town::paths::{self, Binaries};
use crate::town::report::Report;
use anyhow::{Context, Result, ensure};
use clap::Args;
use serde_json::json;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;

const READY_MS_MAX: u64 = 5_000;
const REVERT_MS_MAX: u64 = 2_000;

/// Options of the test network benchmark.
#[derive(Debug, Args)]
pub struct UpArgs {
    /// Print exactly one JSON object on standard output instead of the table.
    #[arg(long)]
    pub json: bool,
    /// Number of networks to start. The median counts.
    #[arg(long, value_name = "N", default_value_t = 7, value_parser = clap::value_parser!(u16).range(1..))]
    runs: u16,
}

/// Runs the benchmark.
///
/// # Errors
/// Fails if a command fails. Missed targets are listed in the report instead.
pub fn run(args: &UpArgs) -> Result<Report> {
    let (started, _built) = (Instant::now(), Binaries::find()?);
    let runs = (0..args.runs).map(|_| measure(tempfile::tempdir()?.path()));
    let (ready, revert): (Vec<_>, Vec<_>) = runs.collect::<Result<_>>()?;
    let mut report = Report { facts: json!({ "runs": args.runs }), ..Report::default() };
    for (name, mut times, limit) in
        [("ready", ready, READY_MS_MAX), ("revert", revert, REVERT_MS_MAX)]
    {
        times.sort_unstable();
        let median = times[times.len() / 2];
        report.facts[format!("{name}_ms")] = json!(median);
        report.facts[format!("{name}_slowest_ms")] = json!(times.last());
        let name = format!("{name}, in milliseconds on the reference machine");
        report.expectations.at_most(name, on_reference_machine(median), limit);
    }
    report.elapsed_ms = elapsed_ms(started);
    Ok(report)
}

/// Returns the milliseconds that `up` and `revert` take in `dir`.
fn measure(dir: &Path) -> Result<(u64, u64)> {
    let program = paths::judges()?;
    let command = |args: &[&str]| {
        let mut command = Command::new(&program);
        command.args(args).arg("--dir").arg(dir).env("HUNDI_PROGRAMS_BUILT", "1");
        command
    };
    let control = |args: &[&str]| {
        let output = command(args).output()?;
        ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        Ok(())
    };
    let started = Instant::now();
    let mut up = command(&["up", "--phones", "10", "--json", "--exit-with-parent"]);
    let mut up = up.stdout(Stdio::piped()).spawn()?;
    let line = up.stdout.take().and_then(|output| BufReader::new(output).lines().next());
    line.context("the network did not start")??;
    let ready_ms = elapsed_ms(started);
    [&["snapshot"][..], &["pay", "asha", "ravi", "10"], &["wait"]]
        .into_iter()
        .try_for_each(control)?;
    let started = Instant::now();
    control(&["revert"])?;
    let revert_ms = elapsed_ms(started);
    control(&["down"])?;
    up.wait()?;
    Ok((ready_ms, revert_ms))
}

fn elapsed_ms(since: Instant) -> u64 {
    since.elapsed().as_millis().try_into().unwrap_or(u64::MAX)
}
