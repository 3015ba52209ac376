//! Clearing between two banks whose customers pay each other, driven by operator commands.

use crate::client::Api;
use crate::command_line::{connect, copy, fails, json, spawn};
use crate::desk::{agree, deed, member};
use crate::gateway::{audited, open, until};
use hundi_kit::process::Process;
use hundi_kit::{Node, init_banks};
use hundi_ledger::id::BankNumber;
use hundi_people::Person;
use serde_json::json;
use std::fs;
use std::path::Path;

/// Initialises two banks in one network, as described in docs/operating/running.md.
pub fn init(first: &Path, second: &Path) {
    let [first, second] =
        [first, second].map(|it| Node::new(env!("CARGO_BIN_EXE_hundi-gateway"), it));
    init_banks(&[(&first, "Saraswati"), (&second, "Lakshmi")], &[]).unwrap();
}

/// Returns the phone of the second bank's customer.
fn payee_at(bank: &Api) -> Person {
    let status = bank.read("/v1/status");
    let [network, sealing] = ["network", "sealing_key"].map(|it| status[it].as_str().unwrap());
    let mut payee = Person::new(network.parse().unwrap(), sealing.parse().unwrap(), 12);
    payee.author.bank = BankNumber(2);
    payee
}

/// Closes the tasks that a restore has left to staff.
pub fn close_restore_tasks(bank: &Api) {
    let all = bank.read("/v1/restore-tasks")["tasks"].take();
    for task in all.as_array().unwrap().iter().filter(|it| it["kind"] == "manual") {
        bank.ok(&format!("/v1/restore-tasks/{}/close", task["id"].as_str().unwrap()), &json!({}));
    }
}

/// Starts two banks, and pays 20.00 in two parts from a customer of the first to a customer of the second. Also
/// returns the API path of the payee's account.
fn have_paid(first: &Path, second: &Path) -> ([Process; 2], [Api; 2], String) {
    init(first, second);
    crate::gateway::set_midday_zone(second);
    let processes = [first, second].map(spawn);
    let [here, there] = [first, second].map(connect);
    let ((mut payer, _), payee) = (open(&here, "Asha", 11, 10_000, 5_000), payee_at(&there));
    let opened = there.ok("/v1/accounts", &json!({ "name": "Binu", "currency": "INR" }));
    let account = opened["account"].as_str().unwrap();
    let path = format!("/v1/accounts/{account}");
    there.ok(&format!("{path}/fund"), &json!({ "amount_minor": 100 }));
    let grant = json!({
        "account": account,
        "author": payee.author.to_string(),
        "sealing_key": payee.sealing.public().to_string(),
        "limit_minor": 100,
    });
    there.ok("/v1/grants", &grant);

    let paid = payer.pay_in_parts(&payee, [1_500, 500]);
    let lines = here.submit(&paid.map(|paid| paid.item));
    assert!(lines.iter().all(|line| line["outcome"] == "settled"), "{lines:?}");
    (processes, [here, there], path)
}

#[test]
fn interbank_payments_are_cleared_and_settled() {
    let dir = tempfile::tempdir().unwrap();
    let (first, second) = (dir.path().join("first"), dir.path().join("second"));
    let (processes, [here, there], path) = have_paid(&first, &second);
    let window = |kind, bank| vec!["operate", kind, "20.00", "--currency", "INR", "--bank", bank];
    let told =
        "clearings issued to bank 2 cover only 0.00 INR: export the remaining clearings first";
    fails(&first, &window("settle-window", "2"), 1, told);
    let file = dir.path().join("clearing");
    let file = file.to_str().unwrap();
    let given = json(&first, &["clearing", "give", "--bank", "2", file]);
    let clearing = json!({
        "from": 1, "to": 2, "number": 1, "payments": 2, "currency": "INR", "amount_minor": 2_000,
    });
    assert_eq!(given["clearings"], json!([clearing]));
    fails(&first, &["clearing", "give", "--bank", "7", file], 2, "no other bank 7");
    for path in ["/v1/clearings/two", "/v1/clearings/2?from=x"] {
        assert_eq!(here.get(path).0, 400, "{path}");
    }
    let held = || {
        let shown = there.read(&path);
        (shown["balance_minor"].as_u64().unwrap(), shown["pending_minor"].as_u64().unwrap())
    };
    let taken = json(&second, &["clearing", "take", file]);
    assert_eq!((&taken["clearings"], held()), (&given["clearings"], (0, 2_000)));
    let again = json(&second, &["clearing", "take", file]);
    assert_eq!((&again["clearings"][0]["known"], held()), (&json!(true), (0, 2_000)));
    json(&first, &window("settle-window", "2"));
    fails(&first, &window("settle-window", "2"), 1, "bank 2 is owed less than that");
    let reference = "7".repeat(32);
    let once = [&window("receive-window", "1")[..], &["--reference", &reference]].concat();
    for _ in 0..2 {
        json(&second, &once);
    }
    fails(&second, &window("receive-window", "1"), 1, "bank 1 owes only 0.00 INR");
    assert_eq!(held(), (2_000, 0));
    let statement = there.read(&format!("{path}/statement"));
    assert_eq!(statement["lines"][0]["what"], "clearing");
    // The statement names the paying bank, and a search finds the payments of its customer.
    let today = there.read("/v1/days")["today"].as_str().unwrap().to_owned();
    let year = there.read(&format!("{path}/statements/{}.json", &today[..4]));
    let lines = year["accounts"][0]["lines"].as_array().unwrap();
    let from = lines.iter().filter(|line| line["kind"] == "payment").map(|line| &line["other"]);
    assert!(from.clone().count() > 0 && from.clone().all(|from| from == "Saraswati"), "{lines:?}");
    let found = there.read(&format!("{path}/payments"));
    let paid: u64 = found["payments"]
        .as_array()
        .unwrap()
        .iter()
        .map(|it| it["amount_minor"].as_u64().unwrap())
        .sum();
    assert_eq!(
        (paid, &found["payments"][0]["other_name"]),
        (2_000, &json!("Saraswati")),
        "{found}"
    );
    assert_eq!(found["payments"][0]["total_minor"], 2_000, "the file's advice joins the parts");
    let given = json(&first, &["clearing", "give", "--bank", "2", file]);
    assert_eq!(given["clearings"], json!([]), "what is paid for is not listed again");
    let again = json(&first, &["clearing", "give", "--bank", "2", "--from", "1", file]);
    assert_eq!(again["clearings"], json!([clearing]), "but for who lost it");
    json(&second, &["clearing", "take", file]);
    assert_eq!(held(), (2_000, 0));
    for api in [&here, &there] {
        audited(api);
        crate::conventions::feed::fetch_all(api);
        let books = api.read("/v1/books")["currencies"]["INR"].clone();
        let owed = ["due_to", "due_from"].map(|kind| books["accounts"][kind].as_i64());
        assert!(owed.into_iter().flatten().all(|owed| owed == 0), "{books}");
    }
    assert!(processes.into_iter().all(|it| it.terminate().unwrap() == Some(0)));
}

#[test]
fn restored_bank_clears_by_file_only_after_importing_its_old_files() {
    for recovery in ["backup, rebuild", "backup, resume", "old journal, accept the loss"] {
        let dir = tempfile::tempdir().unwrap();
        let [first, second, old] = ["first", "second", "old"].map(|it| dir.path().join(it));
        let [backup, early, late] =
            ["backup", "early", "late"].map(|it| dir.path().join(it).display().to_string());
        let ([process, _other], [_, there], path) = have_paid(&first, &second);
        json(&first, &["backup", &backup]);
        process.terminate().unwrap();
        copy(&first.join("journal"), &old);
        let process = spawn(&first);
        json(&first, &["clearing", "give", "--bank", "2", &early]);
        json(&second, &["clearing", "take", &early]);
        if recovery.starts_with("old journal") {
            open(&connect(&first), "Ravi", 14, 100, 100);
        }
        process.terminate().unwrap();

        if recovery.starts_with("backup") {
            ["journal", "store"].iter().for_each(|it| fs::remove_dir_all(first.join(it)).unwrap());
            json(&first, &["rebuild", "--from-backup", &backup]);
        } else {
            copy(&old, &first.join("journal"));
        }
        if recovery.ends_with("rebuild") {
            json(&first, &["rebuild"]);
        }
        let (_process, here) = (spawn(&first), connect(&first));
        if recovery.ends_with("resume") {
            json(&first, &["resume"]);
        } else if recovery.ends_with("loss") {
            let status = until(&here, "/v1/status", |it| it["newer"].is_object());
            json(&first, &["resume", "--lost", &status["newer"]["number"].to_string()]);
        }
        let (mut payer, _) = open(&here, "Meena", 13, 1_000, 1_000);
        here.submit(&[payer.pay(&payee_at(&there), 700).item]);
        let give = ["clearing", "give", "--bank", "2", &late];
        fails(&first, &give, 1, "`clearing take`");
        json(&first, &["clearing", "take", &early]);
        close_restore_tasks(&here);
        json(&first, &give);
        json(&second, &["clearing", "take", &late]);
        assert_eq!(there.read(&path)["pending_minor"], 2_700, "{recovery}");
    }
}

#[test]
fn clearing_file_is_signed_again_after_key_retirement() {
    let dir = tempfile::tempdir().unwrap();
    let (first, second) = (dir.path().join("first"), dir.path().join("second"));
    let ([process, _other], [here, there], path) = have_paid(&first, &second);
    let file = dir.path().join("clearing").display().to_string();
    let (give, take) = (["clearing", "give", "--bank", "2", &file], ["clearing", "take", &file]);
    json(&first, &give);
    json(&second, &take);
    let (mut payer, _) = open(&here, "Meena", 13, 1_000, 1_000);
    here.submit(&[payer.pay(&payee_at(&there), 700).item]);
    json(&first, &give);
    process.terminate().unwrap();

    json(&first, &["key", "retire", "2"]);
    let (_process, _) = (spawn(&first), connect(&first));
    json(&first, &give);
    for expected in [[true, false], [true, true]] {
        let taken = json(&second, &take);
        assert_eq!([0, 1].map(|at| taken["clearings"][at]["known"] == true), expected);
        assert_eq!(there.read(&path)["pending_minor"], 2_700);
    }
    audited(&there);
}

#[test]
fn back_office_exports_and_imports_clearing_files() {
    let dir = tempfile::tempdir().unwrap();
    let (first, second) = (dir.path().join("first"), dir.path().join("second"));
    let (_processes, [here, there], path) = have_paid(&first, &second);
    let [meera, ravi] = [&here, &there].map(|api| member(api, "meera", "admin"));
    let due = |api: &Api| api.read("/v1/clearings")["banks"][0].clone();
    let owed = |owed: u64, untold: u64| json!({ "INR": { "owed_minor": owed, "untold_minor": untold, "owes_minor": 0 } });
    let lakshmi = json!({ "bank": 2, "name": "Lakshmi", "dues": owed(2_000, 2_000) });
    assert_eq!(due(&meera), lakshmi);

    let given = deed(&meera, "/v1/clearings/2", json!({}), "end of the day");
    assert_eq!((&given["status"], due(&here)["dues"].clone()), (&json!("done"), owed(2_000, 0)));
    let clerk = member(&here, "anil", "reviewer");
    assert_eq!(clerk.get("/v1/clearings/2").0, 403);
    let file = meera.download("/v1/clearings/2");

    // Staff can preview a clearing file. Nothing is imported until the change request runs.
    let (status, read) = ravi.upload("/v1/clearings/read", &file);
    assert_eq!((status, &read["clearings"]), (200, &given["answer"]["clearings"]), "{read}");
    assert_eq!(there.read(&path)["pending_minor"], 0);
    let (status, _) = ravi.upload("/v1/clearings/read", &file[..file.len() - 1]);
    assert_eq!(status, 400, "a damaged file");
    let unknown = json!({ "file": "00" });
    let refused = deed(&ravi, "/v1/clearings/take", unknown, "end of the day");
    assert_eq!(refused["problem"]["code"], "no-file", "{refused}");
    let take = json!({ "file": read["file"] });
    let taken = deed(&ravi, "/v1/clearings/take", take, "end of the day");
    assert_eq!(taken["answer"]["clearings"], read["clearings"], "{taken}");
    assert_eq!(there.read(&path)["pending_minor"], 2_000);
    let dues = json!({ "INR": { "owed_minor": 0, "untold_minor": 0, "owes_minor": 2_000 } });
    assert_eq!(due(&there)["dues"], dues);

    // Resuming the bank after a fault needs two staff members.
    let waits = deed(&meera, "/v1/resume", json!({}), "the newest books");
    assert_eq!(waits["status"], "waits");
    assert_eq!(agree(&member(&here, "usha", "admin"), &waits).1["status"], "done");
    audited(&here);
}
