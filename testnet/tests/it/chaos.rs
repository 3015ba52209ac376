//! Runs a short `chaos` command and checks its JSON report: no acknowledged write may be lost.

use serde_json::Value;
use std::process::Command;

const PROGRAM: &str = env!("CARGO_BIN_EXE_hundi-judges");

#[test]
#[ignore = "power-cuts: needs mount"]
fn processes_survive_kills_full_disk_and_corruption() {
    let args = ["chaos", "--json", "--kills", "36", "--seed", "3"];
    let output = Command::new(PROGRAM).args(args).output().unwrap();
    let progress = String::from_utf8_lossy(&output.stderr);
    let report: Value = serde_json::from_slice(&output.stdout).expect(&progress);
    let number = |name: &str| {
        report[name].as_u64().unwrap_or_else(|| panic!("{name} in {report}\n{progress}"))
    };
    for none in ["lost", "contradictions", "unopened", "panics"] {
        assert_eq!(number(none), 0, "{report}\n{progress}");
    }
    assert_eq!(number("audits_ok"), number("audits"), "{report}");
    let done = (number("kills"), number("stops"), number("corruptions"));
    assert_eq!(done, (36, 9, 18), "{report}\n{progress}");
    assert_eq!(number("corruptions_refused") + number("corruptions_recovered"), 18, "{report}");
    assert!(number("payments") > 0 && number("entries") > 0 && number("audits") > 5);
    // Some payers must have received their payee's acceptance during the run, so that the survival
    // of acceptances is tested too.
    assert!(number("payments_received") > 0, "{report}");

    // Power cuts and a full disk both need a dedicated disk. If none can be mounted, the report
    // lists them as left out.
    let left_out = !report["left_out"].as_array().unwrap().is_empty();
    assert_eq!(number("power_cuts"), if left_out { 0 } else { 6 }, "{report}");
    assert_eq!(number("disk_full") == 0, left_out, "{report}");

    // The histogram counts every kill exactly once.
    let histogram = &report["histogram"];
    let rows = histogram["in_flight"].as_array().unwrap();
    let sum = |name: &str| rows.iter().map(|row| row[name].as_u64().unwrap()).sum::<u64>();
    let (before, between) = (sum("before_persist"), sum("between_persist_and_ack"));
    assert_eq!(histogram["idle"].as_u64().unwrap() + before + between, 36, "{report}");
    assert_eq!(number("kills_between_persist_and_ack"), between);
    assert!(between > 0, "{report}");
    // Kill timing is random, so a short run may miss the target share of kills between persist and
    // acknowledgement. The exit status must still match the report.
    let expectations = report["expectations"].as_array().unwrap();
    for one in expectations {
        let by_chance = one["name"] == "kills between persist and acknowledgement";
        assert!(by_chance || one["held"] == true, "{one}\n{progress}");
    }
    let held = expectations.iter().all(|one| one["held"] == true);
    assert_eq!((output.status.code(), &report["ok"]), (Some(i32::from(!held)), &held.into()));
}

#[test]
fn invalid_chaos_and_power_cut_flags_are_rejected() {
    let run = |args: &[&str]| Command::new(PROGRAM).args(args).output().unwrap().status.code();
    assert_eq!(run(&["chaos", "--kills", "1", "--minutes", "1"]), Some(2));
    assert_eq!(run(&["power-cut", "--cuts", "0"]), Some(2));
}
