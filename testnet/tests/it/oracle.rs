//! A seeded black-box test of the whole gateway: every way to move money, mixed with faults. An independent model checks each
//! response and who is owed what. See docs/internals/testing.md.

mod action;
mod bills;
mod cash;
mod check;
mod cluster;
mod faults;
mod host;
mod http;
mod model;
mod offline;
mod orders;
mod payments;
mod requests;
mod run;
mod setup;
mod tokens;
mod vouchers;

use action::Feature;
use run::Plan;

const FEATURES: &[Feature] = &[
    cash::FEATURE,
    payments::FEATURE,
    orders::FEATURE,
    requests::FEATURE,
    bills::FEATURE,
    vouchers::FEATURE,
    tokens::FEATURE,
    offline::FEATURE,
];

/// Name of the test that also serves as the entry point of the gateway child processes.
const HOST_TEST: &str = "oracle::short_random_run_matches_reference_model";

#[test]
fn short_random_run_matches_reference_model() {
    host::serve_if_child();
    Plan { seed: 1, steps: 0, on_postgres: false, needs_every_outcome: false }.run();
}

#[test]
#[ignore = "long: hundreds of steps, with restarts"]
fn long_random_operation_sequence_matches_reference_model() {
    Plan { seed: 2, steps: 300, on_postgres: false, needs_every_outcome: true }.run();
}

#[test]
#[ignore = "postgres: needs postgres"]
fn two_gateways_on_postgres_match_reference_model() {
    Plan { seed: 3, steps: 150, on_postgres: true, needs_every_outcome: false }.run();
}
