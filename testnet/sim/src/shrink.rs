//! Shrinks a failing scenario by removing faults and adversaries, and reducing its duration and
//! phones, for as long as it still fails. Each part has its own PRNG stream, so removing one leaves
//! the others unchanged.

use super::canary::Bug;
use super::scenario::Scenario;
use super::ways::{CutOff, Ways};
use super::{Run, run};
use anyhow::Result;

/// Maximum number of runs spent on shrinking.
const TRIES_MAX: u32 = 60;

/// Returns the smallest run found that violates the same invariant, or `failing` itself.
///
/// # Errors
/// As for [`run`].
pub fn shrink(failing: &Run, canary: Option<Bug>) -> Result<Run> {
    let mut least = failing.clone();
    let mut tries = 0;
    loop {
        let mut smaller = None;
        for scenario in candidates(&least) {
            tries += 1;
            if tries > TRIES_MAX {
                return Ok(least);
            }
            let tried = run(least.seed, &scenario, canary)?;
            if is_same_failure(&tried, failing) {
                smaller = Some(tried);
                break;
            }
        }
        match smaller {
            Some(run) => least = run,
            None => return Ok(least),
        }
    }
}

/// Whether both runs violate the same invariant. A different violation may have a different cause.
fn is_same_failure(tried: &Run, failing: &Run) -> bool {
    let kind = |run: &Run| run.violation.as_ref().map(|violation| violation.invariant);
    kind(tried).is_some() && kind(tried) == kind(failing)
}

/// Returns the scenarios that are one step smaller, largest reductions first.
fn candidates(run: &Run) -> Vec<Scenario> {
    let scenario = &run.scenario;
    let mut found = Vec::new();
    let mut add = |change: &dyn Fn(&mut Scenario)| {
        let mut smaller = scenario.clone();
        change(&mut smaller);
        if smaller != *scenario {
            found.push(smaller);
        }
    };
    add(&|it| it.adversaries.clear());
    add(&|it| it.faults.clear());
    add(&|it| it.ways = Ways::default());
    add(&|it| it.minutes = (it.minutes / 2).max(1));
    add(&|it| it.minutes = (it.minutes * 4 / 5).max(1));
    let fewest = (scenario.adversaries.len() as u32 + 2).max(scenario.nodes / 2);
    add(&|it| it.nodes = fewest.min(it.nodes));
    add(&|it| it.nodes = (it.nodes - 1).max(it.adversaries.len() as u32 + 2).min(it.nodes));
    add(&|it| it.ways.online = 0);
    add(&|it| it.ways.alone = 0);
    add(&|it| (it.ways.away, it.ways.away_days) = (0, 0));
    add(&|it| it.ways.cut_off = CutOff::Nobody);
    add(&|it| it.ways.short = 0);
    add(&|it| it.ways.small = 0);
    add(&|it| it.ways.steady_percent = 0);
    add(&|it| it.ways.cash = 0);
    add(&|it| it.ways.advances = 0);
    for at in 0..scenario.adversaries.len() {
        add(&|it| {
            it.adversaries.remove(at);
        });
    }
    for (fault, times) in &scenario.faults {
        add(&|it| {
            it.faults.remove(fault);
        });
        add(&|it| {
            it.faults.insert(*fault, (times / 2).max(1));
        });
    }
    found
}
