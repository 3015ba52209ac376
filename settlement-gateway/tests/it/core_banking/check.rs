//! The `rail check` command, against the simulated core and against faulty connectors.

mod connector;

use super::{FRONTS, Front, SAVINGS, at_core, rail, rupees, start_core};
use crate::command_line::{command, fails, json as run};
use crate::events::text;
use connector::{Connector, Fault, NUMBER};
use hundi_gateway_types::base::clock::Clock;
use hundi_rails::simulator::CoreSimulator;
use serde_json::Value;

const WITH_ACCOUNT: [&str; 4] = ["--account", NUMBER, "--wait", "0"];

/// Checks the rail `core` of a rails file, without a bank. Returns the exit status and the output.
fn print(rails: &str, flags: &[&str]) -> (i32, String) {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("rails.toml");
    std::fs::write(&file, rails).unwrap();
    let mut check = command(&dir.path().join("none"), &["rail", "check", "core", "--rails-file"]);
    let output = check.arg(file).args(flags).output().unwrap();
    let [out, err] = [output.stdout, output.stderr].map(|it| String::from_utf8(it).unwrap());
    assert!(!out.is_empty() && !format!("{out}{err}").contains("hunter2"), "{out}{err}");
    (output.status.code().unwrap(), out)
}

fn check(rails: &str, flags: &[&str]) -> Value {
    let (exit, out) = print(rails, &[flags, &["--json"]].concat());
    let report: Value = serde_json::from_str(&out).unwrap();
    assert_eq!(exit, i32::from(report["passed"] != true), "{report:#}");
    report
}

fn failed(report: &Value) -> Vec<&str> {
    let all = report["checks"].as_array().unwrap().iter();
    all.filter(|it| it["result"] == "failed").map(|it| text(&it["name"])).collect()
}

fn last(report: &Value) -> &Value {
    report["checks"].as_array().unwrap().last().unwrap()
}

fn core() -> CoreSimulator {
    let core = start_core(&Clock::system());
    core.open_account(NUMBER, "Test", rupees(SAVINGS));
    core
}

#[test]
fn simulated_core_passes_and_is_left_as_found() {
    for front in FRONTS {
        let core = core();
        let read = check(&rail(&core, front), &[]);
        assert!(read["passed"] == true && core.transfers().is_empty(), "{front:?} {read:#}");
        assert_eq!(last(&read)["result"], "skipped");
        // The second run meets the first one's transfers.
        for _ in 0..2 {
            let report = check(&rail(&core, front), &WITH_ACCOUNT);
            assert_eq!(report["passed"], true, "{front:?} {report:#}");
            assert_eq!(last(&report)["detail"], "savings and clearing are as they were");
            let clearing = core.ledger_balance(CoreSimulator::CLEARING_ACCOUNT, "INR");
            assert_eq!((core.balance(NUMBER), clearing), (SAVINGS, 0));
        }
    }
}

#[test]
fn product_without_decimals_passes_and_a_stale_date_fails() {
    let core = core();
    core.set_multiple(NUMBER, 50);
    let report = check(&rail(&core, Front::Fineract), &WITH_ACCOUNT);
    assert_eq!((&report["passed"], core.balance(NUMBER)), (&true.into(), SAVINGS), "{report:#}");
    core.set_business_date(Some(jiff::civil::date(2020, 1, 1)));
    assert_eq!(failed(&check(&rail(&core, Front::Fineract), &WITH_ACCOUNT)), ["date"]);
}

#[test]
fn wrong_credentials_wrong_numbers_and_an_outage_move_nothing() {
    for front in FRONTS {
        let core = core();
        let key = if matches!(front, Front::Fineract) { "password = \"" } else { "api_key = \"" };
        let wrong = rail(&core, front).replace(key, &format!("{key}hunter2"));
        assert_eq!(failed(&check(&wrong, &WITH_ACCOUNT)), ["access"], "{front:?}");
        assert_eq!(failed(&check(&rail(&core, front), &["--account", "42"])), ["account"]);
        core.set_down(true);
        assert_eq!(failed(&check(&rail(&core, front), &[])), ["access"], "{front:?}");
        assert!(core.transfers().is_empty());
    }
}

#[test]
fn transfer_awaiting_approval_is_named_as_left() {
    for front in FRONTS {
        let core = core();
        core.set_approvals(true);
        let report = check(&rail(&core, front), &WITH_ACCOUNT);
        assert_eq!(failed(&report), ["from savings", "money left"], "{front:?} {report:#}");
        let reference = text(&report["transfers"][0]["reference"]);
        assert!(text(&last(&report)["detail"]).contains(reference), "{report:#}");
        assert_eq!(core.decide_all(false), 1);
    }
}

#[test]
fn each_fault_fails_its_check_and_money_is_returned() {
    for (fault, name) in [
        (Fault::RefusesKey, "access"),
        (Fault::Breaks("/payments/"), "unknown reference"),
        (Fault::ListsNoDirection, "listing"),
        (Fault::Breaks("/returns"), "returns"),
        (Fault::Breaks("/movements"), "movements"),
        (Fault::Breaks("/balances"), "balances"),
        (Fault::FindsAnyAccount, "unknown account"),
        (Fault::Breaks("/clearing-balance"), "clearing balance"),
        (Fault::InactiveAccount, "account"),
        (Fault::NamesPayee, "from savings"),
        (Fault::PaysRepeat, "repeat"),
        (Fault::PaysChangedRepeat, "changed repeat"),
        (Fault::RejectsChangedRepeat, "changed repeat"),
        (Fault::Races, "to savings"),
        (Fault::ListsOnlyIn, "listed once"),
        (Fault::AllowsOverdraft, "overdraft"),
        (Fault::OverdraftBlamesBank, "overdraft"),
        (Fault::ForgetsRejection, "final rejection"),
    ] {
        let connector = Connector::start(fault);
        let report = check(&connector.rails, &WITH_ACCOUNT);
        assert_eq!((failed(&report), connector.change()), (vec![name], 0), "{fault:?} {report:#}");
    }
}

#[test]
fn doubtful_money_is_reported_and_not_moved_again() {
    for (fault, name, change, says) in [
        (Fault::AlwaysCredits, "from savings", 100, "clearing account is down by 1.00 INR"),
        (Fault::RecordsMajorUnits, "from savings", -100, "not recorded as sent"),
        (Fault::StaysPending, "from savings", 0, "pending"),
        (Fault::PaysRepeatUnrecorded, "repeat", -200, "clearing account is up by 2.00 INR"),
    ] {
        let connector = Connector::start(fault);
        let report = check(&connector.rails, &WITH_ACCOUNT);
        assert_eq!((failed(&report), connector.change()), (vec![name, "money left"], change));
        assert!(text(&last(&report)["detail"]).contains(says), "{fault:?} {report:#}");
    }
}

#[test]
fn customers_transfers_and_absent_clearing_balance_pass() {
    for (fault, says) in
        [(Fault::Busy, "as they were"), (Fault::Lacks("/clearing-balance"), "passbook")]
    {
        let connector = Connector::start(fault);
        let report = check(&connector.rails, &WITH_ACCOUNT);
        assert_eq!((failed(&report), connector.change()), (vec![], 0), "{report:#}");
        assert!(text(&last(&report)["detail"]).contains(says), "{report:#}");
    }
}

#[test]
fn text_names_rule_and_reply_within_80_columns() {
    let connector = Connector::start(Fault::RejectsChangedRepeat);
    let (exit, out) = print(&connector.rails, &WITH_ACCOUNT);
    assert!(exit == 1 && out.lines().all(|it| it.len() <= 80), "{out}");
    for part in ["FAILED   A repeat with another amount", "got      a rejection: No", "1 failed"] {
        assert!(out.contains(part), "{out}");
    }
}

#[test]
fn rail_without_savings_is_only_read() {
    let (connector, dir) = (Connector::start(Fault::Busy), tempfile::tempdir().unwrap());
    let rails = connector.rails.replace("'savings'", "'withdrawal'");
    assert_eq!(failed(&check(&rails, &[])), ["banks"]);

    let (bank, file) = (dir.path().join("none"), dir.path().join("rails.toml"));
    std::fs::write(&file, rails).unwrap();
    let file = format!("--rails-file={}", file.display());
    fails(&bank, &["rail", "check", "core", &file, "--account=1"], 2, "no tariff for savings");
    fails(&bank, &["rail", "check", "other", &file], 2, "choose from core");
    fails(&bank, &["rail", "check", "core"], 2, "pass --rails-file");
}

#[test]
fn cases_of_test_transfers_say_what_they_are() {
    for front in FRONTS {
        at_core(front, "", |bank| {
            bank.core.open_account(NUMBER, "Test", rupees(SAVINGS));
            let file = format!("--rails-file={}", bank.dir.with_file_name("rails.toml").display());
            run(&bank.dir, &["rail", "check", "core", &file, "--account", NUMBER]);
            bank.staff.ok("/v1/rail-reconciliations", &serde_json::json!({ "day": "today" }));
            let cases = bank.staff.read("/v1/rail-cases?status=open")["cases"].take();
            assert_eq!(cases.as_array().unwrap().len(), 2, "{front:?} {cases:#}");
            for case in cases.as_array().unwrap() {
                assert!(text(&case["description"]).contains("`rail check`"), "{case:#}");
                assert!(text(&case["next_step"]).contains("book nothing"), "{case:#}");
            }
        });
    }
}
