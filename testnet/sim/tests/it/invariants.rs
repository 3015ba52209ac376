//! Tests the simulator: invariants hold in small random scenarios, runs are deterministic and
//! replayable, and each injected bug is caught by its invariant checker.

use hundi_sim::adversary::Kind as Adversary;
use hundi_sim::canary::Bug;
use hundi_sim::fault::Kind as Fault;
use hundi_sim::replay::{record, replay};
use hundi_sim::report::Counters;
use hundi_sim::scenario::{Fixed, Scenario};
use hundi_sim::shrink::shrink;
use hundi_sim::{Invariant, run};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// Builds a simulator scenario from the JSON parameters in `parts`. Unless they include `ways`
/// (special usage patterns), all phones have the default connectivity and behaviour.
fn scenario(seed: u64, mut parts: Value) -> Scenario {
    parts.as_object_mut().unwrap().entry("ways").or_insert(json!({}));
    let fixed = Fixed { parts: Some(parts), ..Fixed::default() };
    Scenario::of(seed, &fixed).unwrap()
}

#[test]
#[ignore = "long: dozens of simulated mornings"]
fn small_random_scenarios_keep_invariants() {
    let mut settled = 0;
    let mut faults_seen = BTreeSet::new();
    let mut adversaries = BTreeSet::new();
    for seed in 1..=50 {
        let fixed = Fixed {
            nodes: Some(9),
            parts: Some(json!({ "minutes": 20, "payments_per_hour": 9 })),
            ..Fixed::default()
        };
        let scenario = Scenario::of(seed, &fixed).unwrap();
        let run = run(seed, &scenario, None).unwrap();
        assert_eq!(run.violation, None, "seed {seed}");
        settled += run.counters.settled;
        faults_seen.extend(scenario.faults.into_keys());
        adversaries.extend(scenario.adversaries);
    }
    assert!(settled > 500, "{settled}");
    assert_eq!(faults_seen.len(), Fault::ALL.len(), "every kind of fault takes part");
    assert!(adversaries.len() > Adversary::ALL.len() / 2, "{adversaries:?}");
}

/// Covers phones that connect only to gateways or only to trading partners, are switched off or are
/// short of storage, and adversaries that sign entries which move no money.
#[test]
#[ignore = "long: simulated mornings"]
fn unusual_usage_patterns_keep_invariants() {
    let mut settled = 0;
    for (seed, ways, adversary) in [
        (1, json!({ "online": 8 }), None),
        (2, json!({ "online": 3, "alone": 3, "steady_percent": 100 }), Some("sweeper")),
        (3, json!({ "online": 4, "away": 3, "away_days": 6 }), None),
        (4, json!({ "away": 2, "away_days": 20, "small": 3 }), Some("forker")),
        (5, json!({ "alone": 6, "small": 4 }), Some("certified-flooder")),
    ] {
        let adversaries: Vec<&str> = adversary.into_iter().collect();
        let parts = json!({
            "nodes": 9, "minutes": 40, "payments_per_hour": 12, "adversaries": adversaries,
            "faults": { "crash": 2 }, "ways": ways,
        });
        let run = run(seed, &scenario(seed, parts), None).unwrap();
        assert_eq!(run.violation, None, "seed {seed}: {ways}");
        settled += run.counters.settled;
    }
    assert!(settled > 100, "{settled}");
}

#[test]
#[ignore = "long: simulated mornings"]
fn simulation_covers_split_payments_and_returning_offline_funds() {
    let (mut in_parts, mut recalls) = (0, 0);
    for seed in 1..=4 {
        let parts = json!({
            "nodes": 9, "minutes": 40, "payments_per_hour": 30, "adversaries": [],
            "faults": { "crash": 4 }, "ways": { "standing": 9, "online": 3 },
        });
        let run = run(seed, &scenario(seed, parts), None).unwrap();
        assert_eq!(run.violation, None, "seed {seed}");
        in_parts += run.counters.in_parts;
        recalls += run.counters.recalls;
    }
    assert!(in_parts > 0 && recalls > 0, "{in_parts} in parts, {recalls} recalls");
}

#[test]
fn same_seed_gives_same_trace() {
    let short = |seed| scenario(seed, json!({ "nodes": 8, "minutes": 15 }));
    let digest = |seed| run(seed, &short(seed), None).unwrap().trace_digest;
    assert_eq!(digest(7), digest(7));
    assert_ne!(digest(7), digest(8));
}

#[test]
#[ignore = "long: simulated mornings"]
fn injecting_clock_drift_does_not_change_simulated_contact_count() {
    let parts = json!({ "nodes": 8, "minutes": 20, "adversaries": [], "faults": {} });
    let whole = scenario(5, parts);
    let mut other = whole.clone();
    other.faults = BTreeMap::from([(Fault::ClockDrift, 3)]);
    let contacts = |scenario: &Scenario| run(5, scenario, None).unwrap().counters.contacts;
    assert_eq!(contacts(&whole), contacts(&other), "people move and meet as they did");
}

#[test]
fn replay_matches_recording_and_detects_changes() {
    let (run, text) = record(3, &scenario(3, json!({ "nodes": 6, "minutes": 6 })), None).unwrap();
    assert_eq!(run.violation, None);
    let whole = replay(&text, None, Some(2), None).unwrap();
    assert_eq!((whole.differs, whole.events), (None, run.counters.events));
    let early = replay(&text, Some(500), Some(2), None).unwrap();
    assert_eq!((early.differs, early.events), (None, 500));
    assert_ne!(early.nodes, whole.nodes);
    let digest = text.lines().nth(40).unwrap().split("digest\":\"").nth(1).unwrap()[..8].to_owned();
    let changed = text.replacen(&digest, "00000000", 1);
    assert!(replay(&changed, None, None, None).unwrap().differs.is_some());
}

#[test]
#[ignore = "long: a simulated morning for each adversary"]
fn every_adversary_acts_without_breaking_invariants() {
    for kind in Adversary::ALL {
        let parts = json!({
            "nodes": 9, "gateways": 2, "banks": 2, "minutes": 45, "payments_per_hour": 12,
            "faults": {}, "adversaries": [kind, kind],
        });
        let acts = |seed| {
            let run = run(seed, &scenario(seed, parts.clone()), None).unwrap();
            assert_eq!(run.violation, None, "{kind:?}, seed {seed}");
            run.coverage.acted().contains(&kind)
        };
        assert!((1..=5).any(acts), "{kind:?}");
    }
}

/// Runs a scenario with seeds 1 to `seeds`, asserts that no invariant is violated, and returns the
/// summed counters.
fn run_seeds(seeds: u64, parts: &Value) -> Counters {
    let mut counters = Counters::default();
    for seed in 1..=seeds {
        let run = run(seed, &scenario(seed, parts.clone()), None).unwrap();
        assert_eq!(run.violation, None, "seed {seed}");
        counters.add(&run.counters);
    }
    counters
}

#[test]
#[ignore = "long: simulated mornings"]
fn restoring_bank_from_old_backup_keeps_invariants() {
    let parts = json!({
        "nodes": 9, "gateways": 2, "banks": 1, "minutes": 45, "payments_per_hour": 12,
        "adversaries": [], "faults": { "bank-restored": 2, "new-phone": 1 },
    });
    let counters = run_seeds(8, &parts);
    assert!(counters.restored > 4 && counters.stopped > 0, "{counters:?}");
}

/// Restores the bank from backup repeatedly, including from backups of a bank that was itself
/// restored, stopped or freshly rebuilt.
#[test]
#[ignore = "long: simulated mornings"]
fn repeated_restores_lose_no_cash_deposits() {
    let parts = json!({
        "nodes": 9, "gateways": 2, "banks": 1, "minutes": 90, "adversaries": [],
        "faults": { "bank-restored": 8, "gateway-crash": 4 }, "ways": { "cash": 12 },
    });
    let counters = run_seeds(12, &parts);
    assert!(counters.paid_in > 50 && counters.rebuilt > 8, "{counters:?}");
}

/// After the bank is restored from a backup, the invariant checker must still require every payment
/// that the restore did not lose.
#[test]
#[ignore = "long: simulated mornings"]
fn checker_catches_injected_payment_loss_even_after_backup_restore() {
    let parts = json!({
        "nodes": 9, "gateways": 1, "banks": 1, "minutes": 45, "payments_per_hour": 12,
        "adversaries": [], "faults": { "bank-restored": 1 },
    });
    let caught = |seed| {
        let run = run(seed, &scenario(seed, parts.clone()), Some(Bug::LosesPayments)).unwrap();
        run.violation.is_some_and(|violation| violation.invariant == Invariant::NoLoss)
    };
    assert!((1..=6).any(caught));
}

#[test]
#[ignore = "long: simulated mornings"]
fn bank_that_signs_conflicting_records_halts_without_breaking_invariants() {
    let parts = json!({
        "nodes": 10, "gateways": 2, "banks": 2, "minutes": 45, "payments_per_hour": 12,
        "adversaries": ["two-faced-bank"], "faults": { "crash": 3 },
    });
    assert!(run_seeds(6, &parts).stopped > 0);
}

#[test]
#[ignore = "long: simulated mornings"]
fn colluding_double_spenders_cannot_exceed_bank_compensation_limit() {
    let parts = json!({
        "nodes": 9, "minutes": 45, "adversaries": ["colluder", "refund-launderer"], "faults": {},
    });
    assert!(run_seeds(4, &parts).guaranteed > 0);
}

#[test]
#[ignore = "long: simulated mornings"]
fn shops_spend_their_takings_and_only_modified_wallets_cost_the_bank() {
    let mut parts = json!({
        "nodes": 9, "gateways": 1, "banks": 1, "minutes": 45, "payments_per_hour": 20,
        "adversaries": [], "faults": { "crash": 3 }, "ways": { "advances": 9 },
    });
    let honest = run_seeds(4, &parts);
    assert!(honest.from_takings > 0 && honest.advances_lost == 0, "{honest:?}");
    parts["adversaries"] = json!(["overdrawer", "overdrawer"]);
    let robbed = run_seeds(4, &parts);
    assert!(robbed.advances_lost > 0 && robbed.claims_paid > 0, "{robbed:?}");
}

/// Runs seeds with an injected bug, and returns the first invariant that fails.
fn catch(bug: Bug) -> Invariant {
    if bug == Bug::ForgetsPayOut {
        return crate::restores::catch_forgotten_pay_out();
    }
    let faults = match bug {
        Bug::IgnoresReadErrors => {
            json!({ "crash": 20, "full-disk": 3, "slow-disk": 1, "read-errors": 40 })
        }
        Bug::NeverDeletes => json!({}),
        Bug::IgnoresOperationsFile => json!({ "bank-restored": 2 }),
        _ => json!({ "crash": 6, "crash-unsynced": 8 }),
    };
    let adversaries = match bug {
        Bug::OverdrawsGuarantee => json!(["certified-flooder", "colluder"]),
        // Use no adversaries, so that a missing payment can only be due to the bug.
        Bug::HidesPayments => json!([]),
        // These adversaries cheat only as payees or relays, and make their own payments honestly.
        Bug::LosesPaymentsOfCheats => json!(["late-claimer", "withholding-relay"]),
        _ => json!(["certified-flooder", "double-spender"]),
    };
    let online = if bug == Bug::HidesPayments { 4 } else { 0 };
    let advances = if bug == Bug::ForgetsLoan { 7 } else { 0 };
    let cash = if bug == Bug::IgnoresOperationsFile { 12 } else { 0 };
    let parts = json!({
        "nodes": 9, "gateways": 1, "banks": 1, "minutes": 40, "faults": faults,
        "adversaries": adversaries, "visits": online + advances > 0, "ways": { "online": online, "cash": cash, "advances": advances },
    });
    for seed in 1..=40 {
        let run = run(seed, &scenario(seed, parts.clone()), Some(bug)).unwrap();
        let Some(violation) = run.violation else { continue };
        // Only the independent auditor can detect a bank that changes a payment's outcome. For
        // other bugs, skip the auditor's findings, because the simulator's own checkers must catch
        // them.
        if violation.what.starts_with("auditor: ") == (bug == Bug::ChangesAnswers) {
            return violation.invariant;
        }
    }
    panic!("{bug:?} was not caught");
}

#[test]
#[ignore = "long: a simulated morning for each bug"]
fn every_injected_bug_is_caught() {
    for bug in Bug::ALL {
        assert_eq!(catch(bug), bug.breaks(), "{bug:?}");
    }
}

#[test]
#[ignore = "long: simulated mornings"]
fn shrinking_minimises_failing_scenario() {
    let parts = json!({ "nodes": 9, "gateways": 1, "banks": 1, "minutes": 20 });
    let bug = Some(Bug::PostsTwice);
    let failing = run(4, &scenario(4, parts), bug).unwrap();
    let least = shrink(&failing, bug).unwrap();
    assert_eq!(
        least.violation.map(|violation| violation.invariant),
        failing.violation.map(|violation| violation.invariant)
    );
    assert!(least.scenario.minutes < 20 && least.scenario.faults.is_empty());
    assert!(least.scenario.adversaries.is_empty());
}

#[test]
fn documented_scenario_is_valid_and_complete() {
    let page = include_str!("../../../../docs/internals/simulator.md");
    let block = page.split("```json\n").nth(1).unwrap().split("```").next().unwrap();
    let parts: Value = serde_json::from_str(block).unwrap();
    let given = scenario(1, parts.clone());
    let whole = serde_json::to_value(&given).unwrap();
    assert_eq!(whole, parts, "the page shows every part");
    let unknown = Fixed { parts: Some(json!({ "phones": 3 })), ..Fixed::default() };
    assert!(Scenario::of(1, &unknown).is_err());
}
