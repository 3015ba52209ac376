//! Deterministic simulator. It runs devices (the real engine) and banks (the real journal) in one
//! thread on virtual time. The same seed and scenario produce a byte-identical run on every
//! machine.
//!
//! - [`scenario`] holds a run's parameters, `setup` builds the initial state, and `world` runs the
//!   event loop.
//! - `device` and `bank` drive the code under test, on a simulated `disk`.
//! - `radio` and `movement` simulate the network, and `people` generates the workload.
//! - [`fault`] and [`adversary`] inject failures and attacks, and `absence` long outages.
//! - `cover` gives shops cover, and checks their guaranteed sales. `mail` answers dispatches.
//! - `advance` lets shops spend those sales, and [`circulation`] measures what that is worth.
//! - `village` plays months in a village that only a courier reaches.
//! - `check` asserts safety at every step, and bounded liveness once faults have stopped.
//! - `recorder` collects the trace that the independent auditor checks at the end.
//! - `payments` follows each payment from signing to its outcome, for reports.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod absence;
mod advance;
pub mod adversary;
mod bank;
pub mod canary;
mod check;
pub mod circulation;
pub mod command;
pub mod couriers;
mod cover;
pub mod coverage;
pub mod cpu_time;
mod device;
mod disk;
pub mod district;
mod event;
pub mod exposure;
pub mod fault;
mod gateway;
pub mod graph;
#[cfg(test)]
mod groups;
mod identity;
pub mod late_equivocation;
pub mod limits;
pub mod losses;
mod mail;
mod movement;
pub mod outcomes;
mod parallel;
pub mod partitions;
mod payee_notices;
mod payments;
mod people;
mod radio;
pub mod random;
mod recorder;
mod renewal;
pub mod replay;
pub mod report;
mod restore;
pub mod roles;
pub mod scenario;
mod schedule;
mod scripted;
mod setup;
pub mod shrink;
pub mod spread;
mod trace;
mod village;
pub mod ways;
mod world;

use anyhow::Result;
use canary::Bug;
use coverage::Coverage;
use cpu_time::thread_ns;
use hundi_auditor::facts::Facts;
use report::Counters;
use scenario::Scenario;
use serde::Serialize;
use std::fmt;
use world::World;

/// An invariant that the simulator checks. I1 to I8 are defined in `docs/internals/invariants.md`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Invariant {
    /// I1: once the network is idle, all honest nodes hold the same set of replicated records.
    Convergence,
    /// I2: a payment that an honest payee accepted from an honest payer settles or is owed.
    NoLoss,
    /// I3: no spending grant pays out more than its limit plus the bank's guarantee to payees of a
    /// double spend.
    Solvency,
    /// I4: the debits and credits of every journal transaction balance.
    Conservation,
    /// I5: a log entry settles at most once, and no node reports an outcome that its bank did not
    /// decide.
    ExactlyOnce,
    /// I6: two contradicting entry headers result in a double-spend proof on every node.
    Evidence,
    /// I7: no honest party is accused of double spending, and no log entry is sent before it is on
    /// disk.
    NoFraming,
    /// I8: the storage that peers can make a node use is bounded.
    Bounded,
    /// Acknowledged data survives any crash.
    Durable,
    /// The code under test obeys its API contract with the I/O driver that runs it.
    Contract,
    /// The loss rule for double spending holds: who is paid, from which funds and in which order,
    /// when reserves are released, and the maximum loss.
    LossRule,
    /// Records signed by a bank verify, have one content per version, and agree with its journal.
    BankRecords,
    /// A payee sees its settled payments after syncing with the bank.
    PayeeLearns,
    /// An honest payee that synced with its bank in time is paid.
    PaidInTime,
    /// An honest phone that reaches its bank regains its whole offline allowance.
    Allowance,
    /// An honest phone with money that a courier serves can pay, and keeps its cover, in at least
    /// 99 % of hours.
    CanPay,
}

/// An invariant violation found in a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Violation {
    /// The violated invariant.
    pub invariant: Invariant,
    /// Description of the failure.
    pub what: String,
    /// Milliseconds since the run began.
    pub at_ms: u64,
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} after {} s: {}", self.invariant, self.at_ms / 1000, self.what)
    }
}

/// The result of one simulation run.
#[derive(Clone, Debug)]
pub struct Run {
    /// The PRNG seed.
    pub seed: u64,
    /// The parameters of the run.
    pub scenario: Scenario,
    /// The first invariant violation, if any.
    pub violation: Option<Violation>,
    /// Digest of all events and outputs, for checking determinism.
    pub trace_digest: [u8; 32],
    /// Totals of payments, faults and traffic.
    pub counters: Counters,
    /// The combinations of fault, adversary and device state that occurred.
    pub coverage: Coverage,
}

/// Runs a scenario with one seed.
///
/// # Errors
/// Fails if the initial state cannot be built, which is a bug in the simulator.
pub fn run(seed: u64, scenario: &Scenario, canary: Option<Bug>) -> Result<Run> {
    witnessed(seed, scenario, canary).map(|(run, _)| run)
}

/// Like [`run`], but also returns the trace that the auditor checked.
///
/// # Errors
/// As for [`run`].
pub fn witnessed(seed: u64, scenario: &Scenario, canary: Option<Bug>) -> Result<(Run, Facts)> {
    let mut world = World::new(seed, scenario.clone(), canary)?;
    let facts = run_all_phases(&mut world);
    Ok((finish(world), facts))
}

/// Like [`run`], but also returns a row for each payment.
fn run_with_payments(
    seed: u64,
    scenario: &Scenario,
    canary: Option<Bug>,
) -> Result<(Run, Vec<payments::Row>)> {
    let mut world = World::new(seed, scenario.clone(), canary)?;
    let _facts = run_all_phases(&mut world);
    let rows = world.payment_rows();
    Ok((finish(world), rows))
}

/// CPU time of each phase of a run, in nanoseconds on the calling thread.
#[derive(Clone, Copy, Debug, Default)]
pub struct Cost {
    /// Setup: creating banks and keys, and enrolling devices.
    pub morning_ns: u64,
    /// The main phase, with payments, faults and adversaries.
    pub storm_ns: u64,
    /// The final phases (recovery from faults and expiry of claim deadlines, if the scenario has
    /// them) and the audit.
    pub after_ns: u64,
}

/// Like [`run`], but also returns the CPU time of each phase.
///
/// # Errors
/// As for [`run`].
pub fn run_measured(seed: u64, scenario: &Scenario) -> Result<(Run, Cost)> {
    let from = thread_ns();
    let mut world = World::new(seed, scenario.clone(), None)?;
    let made = thread_ns();
    run_storm(&mut world);
    let stormed = thread_ns();
    run_final_phases(&mut world);
    let cost = Cost {
        morning_ns: made.saturating_sub(from),
        storm_ns: stormed.saturating_sub(made),
        after_ns: thread_ns().saturating_sub(stormed),
    };
    Ok((finish(world), cost))
}

/// Runs all phases after setup, and returns the audited trace.
fn run_all_phases(world: &mut World) -> Facts {
    match world.scenario.ways.courier {
        Some(courier) => village::play(world, courier),
        None => run_storm(world),
    }
    run_final_phases(world)
}

fn run_storm(world: &mut World) {
    let storm_ms = u64::from(world.scenario.minutes) * 60_000;
    let mut until_ms = 0;
    // Idle days that were skipped do not count towards the scenario's duration.
    while until_ms < storm_ms + world.slept_ms {
        until_ms = storm_ms + world.slept_ms;
        world.run_until(until_ms);
    }
}

/// Runs the final phases if `scenario.heals` is set: faults stop, phones sync with their banks, and
/// claim deadlines expire. Then audits the run.
fn run_final_phases(world: &mut World) -> Facts {
    let acts: [fn(&mut World); 6] = [
        World::run_calm,
        World::visit_banks,
        World::check_guarantees,
        World::check_borrowers,
        World::regain_allowances,
        World::end_claims,
    ];
    for act in acts {
        if world.scenario.heals && world.violation.is_none() && !world.stopped {
            act(world);
        }
    }
    world.check_pay_outs();
    let facts = world.take_audit_trace();
    world.audit(&facts);
    facts
}

fn finish(world: World) -> Run {
    let mut counters = world.counters;
    counters.events = world.trace.events();
    Run {
        seed: world.seed,
        scenario: world.scenario,
        violation: world.violation,
        trace_digest: world.trace.digest(),
        counters,
        coverage: world.coverage,
    }
}
