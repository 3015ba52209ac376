//! Runs the benchmark commands at small sizes, as a script would. Each must print one JSON report
//! with the expected metrics, and its exit status must show whether all targets were met.

use serde_json::Value;
use std::process::Command;

const PROGRAM: &str = env!("CARGO_BIN_EXE_hundi-judges");

/// Metrics that every sync benchmark case must report.
const METRICS: [&str; 9] = [
    "metadata_bytes_up",
    "metadata_bytes_down",
    "total_bytes",
    "missing_bytes",
    "round_trips",
    "cpu_ms_a",
    "cpu_ms_b",
    "peak_session_bytes",
    "seeds",
];

fn number(of: &Value, name: &str) -> u64 {
    of[name].as_u64().unwrap_or_else(|| panic!("{name} in {of}"))
}

#[test]
#[ignore = "long: a bench"]
fn sync_bench_reports_every_case_and_target() {
    let dir = tempfile::tempdir().unwrap();
    let plot = dir.path().join("growth.svg");
    let mut command = Command::new(PROGRAM);
    command.args(["bench", "sync", "--json", "--quick", "--seeds", "2", "--authors", "1000"]);
    let page = dir.path().join("page.md");
    command.arg("--plot").arg(&plot).arg("--markdown").arg(&page);
    let output = command.output().unwrap();
    let progress = String::from_utf8_lossy(&output.stderr);
    let report: Value = serde_json::from_slice(&output.stdout).expect(&progress);
    let expectations = report["expectations"].as_array().unwrap();
    let held = expectations.iter().all(|one| one["held"] == true);
    assert_eq!(output.status.code(), Some(if held { 0 } else { 1 }), "{progress}");
    assert_eq!(report["ok"], held);
    for one in expectations {
        assert_eq!(one["held"], number(one, "measured") <= number(one, "limit"), "{one}");
        // Byte counts, round trips and sync results are the same on every machine; timings are not.
        let name = one["name"].as_str().unwrap();
        let is_deterministic =
            ["bytes", "trips", "equal", "hold", "gain"].iter().any(|it| name.contains(it));
        assert!(!is_deterministic || name.contains("memory") || one["held"] == true, "{one}");
    }

    let cases = report["cases"].as_array().unwrap();
    assert!(cases.len() > 15, "{}", cases.len());
    for case in cases {
        assert_eq!(case["unequal"], 0, "{case}");
        for name in METRICS {
            assert!(case[name].is_number(), "{name} in {case}");
        }
        assert!(number(case, "peak_session_bytes") > 0, "memory was counted: {case}");
        let differs = number(case, "difference") > 0;
        assert_eq!(number(case, "missing_bytes") > 0, differs, "{case}");
        assert_eq!(case["ratio_to_missing"].is_number(), differs);
        assert_eq!(number(case, "minimum_bytes") > 0, differs);
        let metadata_bytes = number(case, "metadata_bytes");
        assert!(metadata_bytes >= number(case, "minimum_bytes"), "below what is possible: {case}");
    }
    let walks = report["walks"].as_array().unwrap();
    assert_eq!(walks.len(), 2);
    for walk in walks {
        assert_eq!(walk["converged"], true, "both ends hold everything: {walk}");
        assert!(number(walk, "total_bytes") > number(walk, "payload_bytes"));
        let carried = number(walk, "contacts") * number(walk, "contact_bytes");
        assert!(number(walk, "total_bytes") <= carried, "no contact carries more than it can");
    }
    let disk = &report["disk"];
    assert_eq!((number(disk, "authors"), number(disk, "entries")), (1_000, 10_000));
    assert_eq!(number(disk, "unequal"), 0, "{disk}");
    for name in ["store_bytes", "index_bytes", "replica_bytes", "session_bytes", "contact_bytes"] {
        assert!(number(disk, name) > 0, "{name} in {disk}");
    }
    for name in ["verified_per_second", "applied_grouped_per_second", "stored_per_second"] {
        assert!(number(disk, name) > 0, "{name} in {disk}");
    }
    let drawn = std::fs::read_to_string(&plot).unwrap();
    assert!(drawn.starts_with("<svg") && drawn.matches("<polyline").count() == 8, "{drawn}");
    let page = std::fs::read_to_string(&page).unwrap();
    assert!(page.contains("](growth.svg)") && page.contains("| difference grows |"), "{page}");
    assert!(page.contains("**On disk**"), "{page}");
}

#[test]
fn sync_bench_rejects_invalid_case_selection() {
    let args = ["bench", "sync", "--only", "villages", "--plot", "none.svg"];
    let output = Command::new(PROGRAM).args(args).output().unwrap();
    assert_eq!(output.status.code(), Some(2));
    let output = Command::new(PROGRAM).args(["bench", "sync", "--only", "nothing"]).output();
    assert_eq!(output.unwrap().status.code(), Some(2));
}

#[test]
#[ignore = "long: a bench"]
fn mesh_bench_reports_latency_under_load() {
    let args =
        ["bench", "mesh", "--only", "load", "--json", "--phones=8", "--history=4", "--seconds=1"];
    let output = Command::new(PROGRAM).args(args).output().unwrap();
    let progress = String::from_utf8_lossy(&output.stderr);
    let report: Value = serde_json::from_slice(&output.stdout).expect(&progress);
    let load = &report["load"];
    assert_eq!((number(load, "phones"), &report["sizes"]), (8, &Value::Null));
    assert!(number(load, "p95_ms") >= number(load, "p50_ms").max(1), "{report}");
    assert_eq!(number(load, "payments"), 4 * number(load, "renewals").max(7));
    assert!(load["gateway_signature_checks_per_payment"].is_number(), "{report}");
}

/// Connects enough phones, over real sockets, that the gateway must send each only the records that
/// concern it. At this small size, only counts are checked.
#[test]
#[ignore = "long: a bench"]
fn connected_clients_bench_meets_its_targets() {
    let args = ["bench", "crowd", "--json", "--quick", "--seconds", "1"];
    let output = Command::new(PROGRAM).args(args).output().unwrap();
    let progress = String::from_utf8_lossy(&output.stderr);
    let report: Value = serde_json::from_slice(&output.stdout).expect(&progress);
    assert_eq!(
        (&report["ok"], report["expectations"].as_array().map(Vec::len)),
        (&Value::Bool(true), Some(3)),
        "{report}"
    );
}

#[test]
#[ignore = "long: a bench"]
fn scale_bench_compares_small_and_large_bank() {
    let args = "bench scale --json --small 20 --large 200 --rounds 30 --seconds 1";
    let output = Command::new(PROGRAM).args(args.split(' ')).output().unwrap();
    let progress = String::from_utf8_lossy(&output.stderr);
    let report: Value = serde_json::from_slice(&output.stdout).expect(&progress);
    // The ratios depend on the machine, so they are not asserted. The benchmark itself checks the
    // responses.
    assert_eq!(report["expectations"].as_array().map(Vec::len), Some(7), "{report}");
}

#[test]
#[ignore = "long: a bench"]
fn http_bench_meets_its_targets() {
    let args = "bench http --json --customers 20 --rounds 1 --seconds 1";
    let output = Command::new(PROGRAM).args(args.split(' ')).output().unwrap();
    let progress = String::from_utf8_lossy(&output.stderr);
    let report: Value = serde_json::from_slice(&output.stdout).expect(&progress);
    assert_eq!(report["ok"], true, "{report}");
}

#[test]
#[ignore = "long: a bench"]
fn shards_bench_credits_every_payee() {
    let args = "bench shards --json --payments 10 --rate 2 --runs 1";
    let output = Command::new(PROGRAM).args(args.split(' ')).output().unwrap();
    let progress = String::from_utf8_lossy(&output.stderr);
    let report: Value = serde_json::from_slice(&output.stdout).expect(&progress);
    // The ratios depend on the machine. The benchmark itself checks the payees' balances.
    assert_eq!(report["rows"].as_array().map(Vec::len), Some(6), "{report}");
}

#[test]
#[ignore = "long: a bench"]
fn ageing_bench_compares_two_ages() {
    let args =
        "bench ageing --json --only=embedded,shop --customers=2 --young=3 --days=9 --sales=400";
    let output = Command::new(PROGRAM).args(args.split(' ')).output().unwrap();
    let progress = String::from_utf8_lossy(&output.stderr);
    let report: Value = serde_json::from_slice(&output.stdout).expect(&progress);
    assert_eq!(
        (number(&report["embedded"]["old"], "day"), number(&report["shop"]["old"], "sales")),
        (9, 401)
    );
}

#[test]
#[ignore = "long: a bench"]
fn every_step_of_routes_bench_succeeds() {
    let args = ["bench", "routes", "--json", "--customers=20", "--rounds=1"];
    let output = Command::new(PROGRAM).args(args).output().unwrap();
    let progress = String::from_utf8_lossy(&output.stderr);
    let report: Value = serde_json::from_slice(&output.stdout).expect(&progress);
    // Only the checks in percent depend on the machine's speed.
    for check in report["expectations"].as_array().unwrap() {
        assert!(check["name"].as_str().unwrap().ends_with("percent"), "{check}");
    }
    assert!(report["timed"].as_u64() > Some(520), "{}", report["untimed"]);
}
