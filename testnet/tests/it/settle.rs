//! Runs the settlement benchmark at a small size. Every part must report its metrics, the metrics
//! must be consistent, and the exit status must match the report. Speed is not asserted.

use serde_json::Value;
use std::process::Command;

const PROGRAM: &str = env!("CARGO_BIN_EXE_hundi-judges");

fn number(of: &Value, name: &str) -> u64 {
    of[name].as_u64().unwrap_or_else(|| panic!("{name} in {of}"))
}

/// Parses the decimal field `name` as a whole number of thousandths.
fn thousandths(of: &Value, name: &str) -> u64 {
    let decimal = of[name].as_number().unwrap_or_else(|| panic!("{name} in {of}")).to_string();
    let (whole, part) = decimal.split_once('.').unwrap_or((&decimal, ""));
    format!("{whole}{part:0<3}").parse().unwrap()
}

fn check_row(row: &Value) {
    assert!(number(row, "payments") > 0 && number(row, "per_s") > 0, "{row}");
    let times = ["p50_ms", "p95_ms", "p99_ms", "max_ms"].map(|name| thousandths(row, name));
    assert!(times.is_sorted() && times[0] > 0, "{row}");
    assert!(thousandths(row, "cpu_us") > 0 && thousandths(row, "peak_mib") > 0, "{row}");
    let submissions = number(row, "submissions");
    assert_eq!(number(row, "payments"), submissions * number(row, "batch"), "{row}");
}

#[test]
#[ignore = "long: a bench"]
fn settle_bench_reports_consistent_metrics() {
    let dir = tempfile::tempdir().unwrap();
    let (plot, page) = (dir.path().join("settle.svg"), dir.path().join("settle.md"));
    let mut command = Command::new(PROGRAM);
    command.args(["bench", "settle", "--json", "--quick", "--dir"]).arg(dir.path());
    // The part that needs a database server is tested in the `postgres` module.
    command.args(["--only", "ceiling,batches,latency,postings,growth,profile"]);
    command.arg("--plot").arg(&plot).arg("--markdown").arg(&page);
    let output = command.output().unwrap();
    let progress = String::from_utf8_lossy(&output.stderr);
    let report: Value = serde_json::from_slice(&output.stdout).expect(&progress);
    let expectations = report["expectations"].as_array().unwrap();
    let held = expectations.iter().all(|one| one["held"] == true);
    assert_eq!(report["ok"], held);
    assert_eq!(output.status.code(), Some(if held { 0 } else { 1 }), "{progress}");
    // Unlike the speed targets, the correctness checks must pass on every machine.
    assert_eq!(report["audit_ok"], true, "{}", report["findings"]);
    for one in expectations {
        let name = one["name"].as_str().unwrap();
        let is_deterministic = name.contains("findings") || name.contains("not settled");
        assert!(!is_deterministic || one["held"] == true, "{one}");
    }

    let ceiling = &report["ceiling"];
    for rate in ["single_per_s", "batched_per_s", "fsync_per_s", "rounds"] {
        assert!(number(ceiling, rate) > 0, "{rate}");
    }
    let embedded = &report["embedded"];
    check_row(embedded);
    let rows = embedded["batches"].as_array().unwrap();
    assert_eq!(rows.len(), 3);
    rows.iter().for_each(check_row);
    assert_eq!(rows.iter().map(|row| number(row, "per_s")).max(), embedded["per_s"].as_u64());
    let ratio = number(embedded, "per_s") * 1_000 / number(ceiling, "batched_per_s");
    assert_eq!(thousandths(embedded, "ratio_to_ceiling"), ratio);
    check_row(&embedded["one_at_a_time"]);
    let half = embedded["half_load"].as_array().unwrap();
    assert_eq!(half.len(), 2);
    for row in half {
        check_row(row);
        assert!(number(row, "offered_per_s") > 0);
        assert_eq!(number(row, "offered_per_s"), number(row, "most_per_s") / 2);
    }

    let parts = report["growth"]["parts"].as_array().unwrap();
    let settled: Vec<u64> = parts.iter().map(|part| number(part, "settled")).collect();
    assert_eq!(settled, (1..=10).map(|part| part * settled[0]).collect::<Vec<_>>());
    let median = |parts: &[Value]| {
        let mut per_s: Vec<u64> = parts.iter().map(|part| number(part, "per_s")).collect();
        per_s.sort_unstable();
        per_s[(per_s.len() - 1) / 2]
    };
    let ratio = median(&parts[6..]) * 1_000 / median(&parts[1..5]);
    assert_eq!(thousandths(&report, "growth_ratio"), ratio);
    // Each payment is one journal event, and the bank's signed statements of outcomes (checkpoints)
    // add more.
    assert!(number(&report["growth"], "events") > settled[9]);
    for profile in report["profile"].as_array().unwrap() {
        for stage in ["decode_us", "verify_us", "agree_us", "open_us", "sign_us", "total_us"] {
            assert!(thousandths(profile, stage) > 0, "{stage} in {profile}");
        }
    }

    // Parts that were not selected are absent from the report.
    assert!(report.get("postgres").is_none());
    let postings = report["postings"].as_array().unwrap();
    postings.iter().for_each(check_row);
    let [spread, hot] = [0, 1].map(|at| number(&postings[at], "per_s"));
    assert_eq!(number(&report, "postings_per_s"), spread);
    assert_eq!(thousandths(&report, "hot_account_ratio"), hot * 1_000 / spread);
    let page = std::fs::read_to_string(&page).unwrap();
    assert!(page.contains("](settle.svg)"), "{page}");
    assert_eq!(std::fs::read_to_string(&plot).unwrap().matches("<polyline").count(), 4);
    // The benchmark removes its stores, leaving only the plot and the Markdown file.
    assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 2);
}

#[test]
fn settle_bench_omits_unselected_parts() {
    let mut command = Command::new(PROGRAM);
    command.args(["bench", "settle", "--json", "--quick", "--authors", "20", "--only", "ceiling"]);
    let output = command.output().unwrap();
    let progress = String::from_utf8_lossy(&output.stderr);
    let report: Value = serde_json::from_slice(&output.stdout).expect(&progress);
    assert_eq!(output.status.code(), Some(0), "{progress}");
    assert_eq!(report["authors"], 20);
    assert!(report.get("ceiling").is_some());
    for part in ["embedded", "growth", "growth_ratio", "profile", "audit_ok"] {
        assert!(report.get(part).is_none(), "{part}");
    }
}

#[test]
fn settle_bench_fails_fast_without_postgres() {
    let dir = tempfile::tempdir().unwrap();
    let mut command = Command::new(PROGRAM);
    command.args(["bench", "settle", "--json", "--only", "postgres"]);
    let output = command.env("HUNDI_POSTGRES_BIN", dir.path()).output().unwrap();
    let said = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(3), "{said}");
    assert!(output.stdout.is_empty() && said.contains("`postgresql`"), "{said}");
}
