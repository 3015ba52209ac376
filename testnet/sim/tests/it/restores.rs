//! Recorded runs in which a bank is restored from a backup.

use hundi_sim::canary::Bug;
use hundi_sim::report::Counters;
use hundi_sim::scenario::{Fixed, Scenario};
use hundi_sim::{Invariant, run};
use serde_json::{Value, json};

const LOST_SALE_SEED: u64 = 5_107;

fn scenario(seed: u64, mut parts: Value) -> Scenario {
    parts["visits"] = json!(true);
    Scenario::of(seed, &Fixed { parts: Some(parts), ..Fixed::default() }).unwrap()
}

/// Runs a recorded scenario, and asserts that no invariant is violated.
#[track_caller]
fn passing_run(seed: u64, parts: Value) -> Counters {
    let run = run(seed, &scenario(seed, parts), None).unwrap();
    assert_eq!(run.violation, None, "seed {seed}");
    run.counters
}

/// Regression: the simulated gateway kept its backup's store, and never published a grant that only
/// the newer journal had.
#[test]
#[ignore = "long: a simulated absence"]
fn phone_gets_its_grant_from_a_journal_that_was_put_back() {
    let parts = json!({
        "nodes": 12, "gateways": 1, "banks": 1, "minutes": 60, "expiry_minutes": 30,
        "claim_minutes": 600,
        "radio": {
            "range_m": 42, "loss_percent": 18, "wifi_percent": 20, "scan_s": 37, "contact_s": 55,
            "links_max": 4,
        },
        "faults": { "crash": 4, "slow-disk": 4, "jam": 1, "bank-restored": 2 },
        "adversaries": ["late-claimer", "double-spender", "silent-payee", "neighbour-breaker"],
        "ways": {
            "online": 2, "alone": 2, "away": 3, "away_days": 3, "cut_off": "village", "short": 2,
            "standing": 5, "cash": 13, "terms": { "payments": 60, "days": 30 },
        },
    });
    assert!(passing_run(1_301_373, parts).restored > 0);
}

/// Regression: the auditor expected a double spend to be paid from money that the bank kept for a
/// lost sale. Staff pay that sale out, and it then comes back.
#[test]
#[ignore = "long: a simulated morning"]
fn lost_sale_of_a_double_spender_is_paid_out_once() {
    assert!(passing_run(LOST_SALE_SEED, lost_sale()).paid_out > 0);
}

/// Returns the invariant that fails if the bank settles that sale in full. Few random runs pay out.
pub(crate) fn catch_forgotten_pay_out() -> Invariant {
    let scenario = scenario(LOST_SALE_SEED, lost_sale());
    let run = run(LOST_SALE_SEED, &scenario, Some(Bug::ForgetsPayOut)).unwrap();
    let violation = run.violation.expect("the second payment was not caught");
    assert!(violation.what.contains("are paid twice"), "{violation:?}");
    violation.invariant
}

fn lost_sale() -> Value {
    json!({
        "nodes": 13, "gateways": 2, "banks": 1, "minutes": 30, "expiry_minutes": 1440,
        "claim_minutes": 10080,
        "radio": {
            "range_m": 32, "loss_percent": 22, "wifi_percent": 20, "scan_s": 84, "contact_s": 62,
            "links_max": 4,
        },
        "faults": { "bank-restored": 3 },
        "adversaries": ["colluder", "wrong-key", "false-total", "liar-in-sync"],
        "ways": { "steady_percent": 100, "standing": 4, "cash": 16 },
    })
}

/// Regression: the auditor expected an outcome for a refund whose original was under a lost grant.
#[test]
#[ignore = "long: a simulated absence"]
fn refund_of_a_lost_sale_may_wait() {
    let parts = json!({
        "nodes": 17, "gateways": 2, "banks": 2, "minutes": 60, "expiry_minutes": 1440,
        "claim_minutes": 10080,
        "radio": {
            "range_m": 31, "loss_percent": 9, "wifi_percent": 20, "scan_s": 72, "contact_s": 74,
            "links_max": 6,
        },
        "faults": {
            "crash": 5, "slow-disk": 1, "links-cut": 2, "jam": 1, "new-phone": 2,
            "bank-restored": 1,
        },
        "ways": {
            "alone": 4, "away": 3, "away_days": 1, "standing": 7, "cash": 12,
        },
        "adversaries": ["forker"],
    });
    assert!(passing_run(1_400_019, parts).rebuilt > 0);
}

/// Regressions. The auditor overlooked a recovered freeze, wanted a new draw for a lost payout, and
/// overlooked a lost denial. The bank returned an honest sale under a reused epoch, and refused the
/// guarantee to a payee whose enrolment it had lost.
#[test]
#[ignore = "long: five simulated absences"]
fn recovered_freezes_and_decisions_stand() {
    for seed in [1_700_049, 1_700_233, 1_700_945, 1_700_456, 1_701_777] {
        let run = run(seed, &Scenario::of(seed, &Fixed::default()).unwrap(), None).unwrap();
        assert_eq!((run.violation, run.counters.restored > 0), (None, true), "seed {seed}");
    }
}

/// Regression: the auditor took a late payment for a timely one, because a rebuild backdated it.
#[test]
#[ignore = "long: a simulated absence"]
fn staff_may_deny_a_debt_that_a_rebuild_has_replayed() {
    let parts = json!({
        "nodes": 12, "gateways": 2, "banks": 2, "minutes": 45, "expiry_minutes": 1440,
        "claim_minutes": 10080,
        "radio": {
            "range_m": 39, "loss_percent": 23, "wifi_percent": 50, "scan_s": 74, "contact_s": 74,
            "links_max": 6,
        },
        "faults": {
            "slow-disk": 1, "clock-jump": 2, "partition": 2, "links-cut": 6, "new-phone": 1,
            "bank-restored": 2,
        },
        "ways": {
            "online": 2, "away_days": 42, "cut_off": "village", "short": 2, "steady_percent": 100,
            "cash": 10, "terms": { "payments": 60, "days": 10 },
        },
        "adversaries": ["false-total"],
    });
    assert!(passing_run(1_400_369, parts).rebuilt > 0);
}

/// Regression: staff paid a shop from the payer's reserve while cover's payout was parked, and the
/// bank paid her again when the sale came back.
#[test]
#[ignore = "long: a simulated absence"]
fn pay_out_counts_against_a_sale_whose_payout_was_parked() {
    let seed = 2_401_234;
    let run = run(seed, &Scenario::of(seed, &Fixed::default()).unwrap(), None).unwrap();
    assert_eq!((run.violation, run.counters.paid_out > 0), (None, true));
}
