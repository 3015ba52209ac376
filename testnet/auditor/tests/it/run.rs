//! Tests of the run auditor. Each rule has a scenario that passes, and modifications that violate
//! only that rule.

mod advances;
mod books;
mod builders;
mod contested;
mod core;
mod honest_parties;
mod outcomes;
mod replicas;
mod reserves;
mod restores;
mod world;

use hundi_auditor::facts::Facts;
use hundi_auditor::run::{Invariant, judge};

/// Returns the distinct invariants that a run violates.
fn violated_invariants(facts: &Facts) -> Vec<Invariant> {
    let mut found: Vec<Invariant> = judge(facts).unwrap().iter().map(|it| it.invariant).collect();
    found.dedup();
    found
}

#[track_caller]
fn assert_passes(facts: &Facts) {
    let found: Vec<String> = judge(facts).unwrap().iter().map(ToString::to_string).collect();
    assert!(found.is_empty(), "{found:#?}");
}

/// Asserts that only `invariant` is violated, and that one violation's description contains
/// `words`.
#[track_caller]
fn assert_violates(facts: &Facts, invariant: Invariant, words: &str) {
    let found = judge(facts).unwrap();
    let all: Vec<String> = found.iter().map(ToString::to_string).collect();
    assert_eq!(violated_invariants(facts), [invariant], "{all:#?}");
    assert!(found.iter().any(|it| it.what.contains(words)), "{words}: {all:#?}");
}
