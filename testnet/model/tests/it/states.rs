//! Exhaustive check of the settlement model without injected bugs.

use hundi_model::world::Bank;
use stateright::{Checker, Model};
use std::time::Instant;

/// Number of reachable states. If it changes, the model has changed: update
/// `docs/internals/model.md`.
const STATES: usize = 3_073_779;

#[test]
#[ignore = "long: every reachable state"]
fn settlement_properties_hold_in_exhaustive_search() {
    let began = Instant::now();
    let checker = Bank::default().checker().spawn_bfs().join();
    println!(
        "{} states, {} steps between them, at most {} from the first, in {:?}",
        checker.unique_state_count(),
        checker.state_count(),
        checker.max_depth(),
        began.elapsed(),
    );
    checker.assert_properties();
    assert_eq!(checker.unique_state_count(), STATES, "every state, and no other");
}
