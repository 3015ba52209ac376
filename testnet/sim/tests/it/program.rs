//! The `hundi-sim` program, which the launcher runs for `hundi-testnet sim`.

use serde_json::Value;
use std::process::Command;

const SCENARIO: &str = r#"{
    "nodes": 5, "gateways": 1, "banks": 1, "minutes": 6, "payments_per_hour": 30, "faults": {},
    "adversaries": [], "radio": { "villages": 1 }
}"#;

/// Returns the exit status and the JSON output.
fn sim(args: &[&str]) -> (Option<i32>, Value) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_hundi-sim"));
    let output = command.args(["sim", "--json", "--no-shrink"]).args(args).output().unwrap();
    (output.status.code(), serde_json::from_slice(&output.stdout).unwrap_or_default())
}

#[test]
fn exit_status_tells_success_violation_and_usage_error_apart() {
    let (status, report) = sim(&["--scenario", SCENARIO]);
    assert_eq!((status, report["failed"].as_u64()), (Some(0), Some(0)));
    let (status, report) = sim(&["--scenario", SCENARIO, "--canary", "posts-twice"]);
    assert_eq!((status, report["failed"].as_u64()), (Some(1), Some(1)));
    assert_eq!(sim(&["--nodes", "1"]).0, Some(2));
}

#[test]
#[ignore = "long: twelve weeks in four villages"]
fn villages_that_are_never_online_keep_paying_through_cheats_and_restores() {
    let (status, report) = sim(&["--village", "12", "--seed", "100", "--runs", "4"]);
    assert_eq!((status, report["failed"].as_u64()), (Some(0), Some(0)), "{report}");
    for counter in ["phone_hours", "guaranteed_sales", "claims_paid", "rebuilt"] {
        assert!(report["counters"][counter].as_u64() > Some(0), "{counter}: {report}");
    }
}
