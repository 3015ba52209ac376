//! Command-line tests of the mirror (a live backup on a second disk) and `restore`. The full-disk
//! case is in `testnet/tests/it/full_disk.rs`.

mod by_hand;
mod complete;
mod doctor;
mod fails_closed;
pub(crate) mod offsite;
mod rotation;
mod setup;
mod stall;

use crate::client::Api;
use crate::command_line::{command, connect, fails, init, json, lose_stores, spawn, spawn_with};
use crate::gateway::restore_check::compare_rows;
use crate::gateway::{audited, balance, device, open, until};
use hundi_kit::process::Process;
use hundi_node::home::Home;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicU64, Ordering};
use std::{fs, thread};
use tempfile::TempDir;

/// A bank whose data is in the directory `bank`, and whose mirror and operations file are in
/// `disk`.
struct Bank {
    parent: TempDir,
    dir: PathBuf,
    mirror: PathBuf,
}

impl Bank {
    fn new() -> Self {
        let parent = tempfile::tempdir().unwrap();
        let [dir, mirror] = ["bank", "disk/operations.mirror"].map(|it| parent.path().join(it));
        let bank = Self { parent, dir, mirror };
        bank.shell("mkdir disk");
        let names = ["init", "--network", "test", "--bank", "1", "--name", "Sahakari"];
        json(&bank.dir, &[&names[..], &["--mirror", bank.mirror.to_str().unwrap()]].concat());
        bank.shell("cp -a bank kept");
        bank
    }

    fn with_operations_file(self) -> Self {
        self.shell("echo \"operations_file = '$PWD/disk/operations'\" | tee -a bank/gateway.toml >> kept/gateway.toml");
        self
    }

    fn shell(&self, line: &str) {
        let status = Command::new("sh").args(["-ec", line]).current_dir(&self.parent).status();
        assert!(status.unwrap().success(), "{line}");
    }

    fn path(&self, name: &str) -> String {
        self.parent.path().join(name).display().to_string()
    }

    fn set(&self, setting: &str) {
        self.shell(&format!("echo \"{setting}\" >> bank/gateway.toml"));
    }

    fn start(&self) -> (Process, Api) {
        let (process, api) = (spawn(&self.dir), connect(&self.dir));
        // The listener answers once the start has stored the bank's files.
        api.get("/ready");
        (process, api)
    }

    fn lose_directory(&self) {
        self.shell("rm -r bank; cp -a kept bank");
    }
}

fn report(dir: &Path, args: &[&str]) -> (Option<i32>, Value) {
    let output = command(dir, &[&["--json"], args].concat()).output().unwrap();
    (output.status.code(), serde_json::from_slice(&output.stdout).unwrap())
}

#[test]
fn restore_from_mirror_recovers_payments_and_settings() {
    let bank = Bank::new().with_operations_file();
    let (process, api) = bank.start();
    let ((mut asha, _), (till, shop)) =
        (open(&api, "Asha", 11, 5_000, 2_000), open(&api, "Shop", 12, 10, 1));
    let payment = [asha.pay(&till, 800).item];
    api.submit(&payment);
    api.ok("/v1/operations", &json!({ "kind": "withdraw", "account": shop, "amount_minor": 800 }));
    api.ok("/v1/freezes", &json!({ "author": asha.author.to_string() }));
    json(&bank.dir, &["risk", "rule", "large", "refuse", "--above", "1000"]);
    let state = |api: &Api| ["/v1/accounts", "/v1/risk", "/v1/limits"].map(|it| api.read(it));
    let before = state(&api);
    assert_eq!(json(&bank.dir, &["restore", "--dry-run"])["complete"], true);
    fails(&bank.dir, &["restore"], 3, "in use");
    drop(process);

    bank.lose_directory();
    fails(&bank.dir, &["run", "--no-mdns"], 2, "run `hundi-gateway restore`");
    let restored = json(&bank.dir, &["restore"]);
    assert_eq!((&restored["complete"], &restored["set_aside"]), (&json!(true), &Value::Null));
    let (_process, api) = bank.start();
    assert_eq!(state(&api), before);
    api.submit(&payment);
    assert_eq!(balance(&api, &shop), 9);
    let status = json(&bank.dir, &["status"]);
    assert_eq!(
        (&status["protection"]["loss_window_s"], &status["restore_tasks"]),
        (&json!(0), &json!(0))
    );
    let entry = &api.read("/v1/change-requests")["deeds"][0];
    assert_eq!((&entry["path"], &entry["body"]["complete"]), (&json!("/v1/restore"), &json!(true)));
    audited(&api);
}

#[test]
fn kills_under_load_lose_nothing_even_without_data_directory() {
    let bank = Bank::new().with_operations_file();
    let (process, api) = bank.start();
    let (_, account) = open(&api, "Asha", 11, 1, 1);
    drop(process);
    let (path, acknowledged) = (format!("/v1/accounts/{account}/fund"), AtomicU64::new(0));
    for round in 0..6 {
        let (process, api) = bank.start();
        let before = balance(&api, &account);
        assert!((0..=4).contains(&(before - acknowledged.swap(before, Ordering::SeqCst))));
        thread::scope(|scope| {
            for _ in 0..4 {
                scope.spawn(|| {
                    while api
                        .try_post(&path, &json!({ "amount_minor": 1, "memo": "cash" }))
                        .is_some()
                    {
                        acknowledged.fetch_add(1, Ordering::SeqCst);
                    }
                });
            }
            while acknowledged.load(Ordering::SeqCst) < before + 10 + round {
                thread::yield_now();
            }
            drop(process);
        });
        if round % 2 == 0 {
            bank.lose_directory();
            json(&bank.dir, &["restore"]);
        }
    }
    assert_eq!(bank.start().0.terminate().unwrap(), Some(0));
    compare_rows(&Home::open(&bank.dir).unwrap(), &bank.mirror);
}

#[test]
fn writes_are_refused_until_missing_mirror_disk_is_replaced() {
    let bank = Bank::new();
    let (process, api) = bank.start();
    let (_, account) = open(&api, "Asha", 11, 101, 1);
    let deposit =
        || api.post(&format!("/v1/accounts/{account}/fund"), &json!({ "amount_minor": 5 })).0;
    bank.shell("mv disk removed");
    assert_eq!(deposit(), 503);
    until(&api, "/health/detailed", |it| it["missing"] == json!(["mirror"]));
    assert_eq!((deposit(), balance(&api, &account)), (503, 100));
    bank.shell("mkdir disk");
    until(&api, "/health/detailed", |it| it["ready"] == true);
    assert_eq!(deposit(), 200);
    drop(process);
    bank.lose_directory();
    json(&bank.dir, &["restore"]);
    let (_process, api) = bank.start();
    assert_eq!(balance(&api, &account), 105);
}

#[test]
fn outdated_mirror_never_overwrites_newer_journal_and_needs_rebuild() {
    let bank = Bank::new().with_operations_file();
    let (process, api) = bank.start();
    let (_, account) = open(&api, "Asha", 11, 101, 1);
    process.terminate().unwrap();
    bank.shell("cp disk/operations.mirror outdated");
    let (process, api) = bank.start();
    api.ok(&format!("/v1/accounts/{account}/fund"), &json!({ "amount_minor": 5 }));
    process.terminate().unwrap();
    let outdated = bank.parent.path().join("outdated");
    fails(&bank.dir, &["restore", outdated.to_str().unwrap()], 2, "other mirror");
    fs::rename(outdated, &bank.mirror).unwrap();
    fails(&bank.dir, &["restore"], 2, "newer than this mirror");

    bank.lose_directory();
    let (exit, restored) = report(&bank.dir, &["restore"]);
    assert_eq!((exit, &restored["complete"]), (Some(1), &json!(false)), "{restored}");
    json(&bank.dir, &["rebuild"]);
    let (_process, api) = bank.start();
    assert_eq!((balance(&api, &account), &api.read("/v1/status")["stopped"]), (105, &json!(false)));
}

#[test]
fn failed_or_interrupted_restore_replaces_nothing() {
    let bank = Bank::new();
    let (process, api) = bank.start();
    let backup = bank.parent.path().join("backup").display().to_string();
    json(&bank.dir, &["backup", &backup]);
    let (_, account) = open(&api, "Asha", 11, 101, 1);
    process.terminate().unwrap();
    bank.shell("cp -a disk earlier; mkdir bank/restoring bank/restore-dry-run");
    fails(&bank.dir, &["run", "--no-mdns", "--listen", "127.0.0.1:0"], 2, "interrupted");
    fails(&bank.dir, &["rebuild", "--from-backup", &backup], 2, "journal");
    json(&bank.dir, &["restore"]);

    bank.shell("rm -r disk bank/before-restore-1; mv earlier disk");
    fails(&bank.dir, &["restore"], 2, "newer than this mirror");
    fails(&bank.dir, &["restore", "--dry-run"], 2, "newer than this mirror");
    fails(&bank.dir.join("new"), &["restore"], 2, "first put its genesis");
    bank.shell("rm disk/*; test ! -e bank/before-restore-1");
    let (_process, api) = bank.start();
    assert_eq!(balance(&api, &account), 100);
    assert!(!bank.dir.join("restore-dry-run").exists());
}

#[test]
fn restore_moves_damaged_data_aside_and_backup_cannot_replace_mirror() {
    let bank = Bank::new();
    let (process, api) = bank.start();
    let backup = bank.parent.path().join("backup").display().to_string();
    json(&bank.dir, &["backup", &backup]);
    let (_, account) = open(&api, "Asha", 11, 101, 1);
    process.terminate().unwrap();
    bank.shell("echo damaged > bank/register.sqlite");
    assert!(json(&bank.dir, &["restore"])["set_aside"].is_string());
    let (process, api) = bank.start();
    assert_eq!(api.read(&format!("/v1/accounts/{account}"))["name"], "Asha");
    drop(process);

    bank.lose_directory();
    fails(&bank.dir, &["rebuild", "--from-backup", &backup], 2, "run `hundi-gateway restore`");
    bank.shell("test ! -e bank/journal; test ! -e bank/register.sqlite; rm disk/*");
    fails(&bank.dir, &["restore"], 2, "no mirror here");
    json(&bank.dir, &["rebuild", "--from-backup", &backup]);
    json(&bank.dir, &["rebuild"]);
    assert_eq!(bank.start().0.terminate().unwrap(), Some(0));
    compare_rows(&Home::open(&bank.dir).unwrap(), &bank.mirror);
}

/// Scenario: the shop has withdrawn money from a payment that is missing from the backup.
#[test]
fn rebuild_without_mirror_records_debt_and_lists_staff_tasks() {
    let parent = tempfile::tempdir().unwrap();
    let [dir, backup, operations] =
        ["bank", "backup", "operations"].map(|it| parent.path().join(it));
    init(&dir);
    assert!(command(&dir, &["restore"]).output().unwrap().stderr.ends_with(b"FILE`\n"));
    let setting = [("HUNDI_GATEWAY_OPERATIONS_FILE", operations.to_str().unwrap())];
    let (process, api) = (spawn_with(&dir, &[], &setting), connect(&dir));
    assert!(json(&dir, &["status"])["protection"]["warnings"][0].to_string().contains("no mirror"));
    let ((mut asha, _), (_, shop)) =
        (open(&api, "Asha", 11, 5_000, 2_000), open(&api, "Shop", 12, 11, 1));
    json(&dir, &["backup", backup.to_str().unwrap()]);
    let payment = [asha.pay(&device(&api, 12), 800).item];
    api.submit(&payment);
    api.ok("/v1/operations", &json!({ "kind": "withdraw", "account": shop, "amount_minor": 800 }));
    until(&api, "/v1/status", |it| it["checkpoint_due"].is_null());
    let mut books = api.read("/v1/books")["currencies"].clone();
    books["INR"]["accounts"]["customer_loan"] = json!(0);
    process.terminate().unwrap();

    // The second time, the operations file also has the first rebuild's postings.
    for is_last in [false, true] {
        lose_stores(&dir);
        json(&dir, &["rebuild", "--from-backup", backup.to_str().unwrap()]);
        let (exit, rebuilt) = report(&dir, &["rebuild", "--operations", setting[0].1]);
        assert_eq!((exit, &rebuilt["stopped"]), (Some(1), &json!(false)), "{rebuilt}");
        let (process, api) = (spawn_with(&dir, &[], &setting), connect(&dir));
        let kinds = |tasks: &Value| {
            Vec::from_iter(tasks["tasks"].as_array().unwrap().iter().map(|it| it["kind"].clone()))
        };
        let account = || api.read(&format!("/v1/accounts/{shop}"));
        assert_eq!((balance(&api, &shop), &account()["owes_minor"]), (0, &json!(790)));
        let tasks = api.read("/v1/restore-tasks");
        assert_eq!(kinds(&tasks), ["manual", "manual", "payments", "debt"]);
        assert!(tasks["tasks"][2]["account"].is_string(), "the payer is named: {tasks}");
        if is_last {
            api.submit(&payment);
            assert_eq!((balance(&api, &shop), &account()["owes_minor"]), (10, &json!(0)));
            assert_eq!(api.read("/v1/books")["currencies"], books);
            let tasks = until(&api, "/v1/restore-tasks", |it| kinds(it) == ["manual"; 2]);
            for task in tasks["tasks"].as_array().unwrap() {
                let path = format!("/v1/restore-tasks/{}/close", task["id"].as_str().unwrap());
                api.ok(&path, &json!({}));
            }
            assert_eq!(api.read("/v1/restore-tasks")["total"], 0);
        }
        audited(&api);
        process.terminate().unwrap();
    }
}

#[test]
fn rebuild_withdraws_open_invitations_and_defers_unpostable_operations() {
    let bank = Bank::new().with_operations_file();
    bank.shell(
        r#"mkdir page; touch page/index.html page/hundi.wasm; echo '"THE SET"' > page/keeper.js
        printf 'public = "127.0.0.1:0"\npublic_page = "%s/page"\n' "$PWD" >> bank/gateway.toml
        cp bank/gateway.toml kept"#,
    );
    let (process, api) = bank.start();
    let backup = bank.parent.path().join("backup").display().to_string();
    open(&api, "Asha", 11, 101, 1);
    json(&bank.dir, &["invite", "Chitra", "--limit", "100", "--fund", "1000"]);
    json(&bank.dir, &["backup", &backup]);
    process.terminate().unwrap();
    // Append an operation that withdraws guarantee funds which the journal has not yet received.
    let operation = json!({ "kind": "take_back", "currency": "INR", "amount_minor": 7 });
    let line = format!(r#"{{"event":99,"reference":"{:032}",{}"#, 1, &operation.to_string()[1..]);
    bank.shell(&format!("echo '{line}' >> disk/operations; rm disk/operations.mirror*"));
    bank.lose_directory();
    json(&bank.dir, &["rebuild", "--from-backup", &backup]);
    let (exit, rebuilt) = report(&bank.dir, &["rebuild"]);
    assert_eq!((exit, &rebuilt["stopped"]), (Some(1), &json!(false)), "{rebuilt}");

    assert_eq!(bank.start().0.terminate().unwrap(), Some(0));
    let (_process, api) = bank.start();
    let status = api.read("/v1/status");
    assert_eq!((&status["stopped"], &status["newer"]), (&json!(false), &Value::Null));
    let invitations = api.read("/v1/invitations");
    let is_usable = |it: &Value| it["expires_at"].as_u64() > status["time"].as_u64();
    assert!(!invitations["invitations"].as_array().unwrap().iter().any(is_usable), "{invitations}");
    assert_eq!(api.read("/v1/restore-tasks")["tasks"][2]["kind"], "operation");
    api.ok(
        "/v1/operations",
        &json!({ "kind": "provision", "currency": "INR", "amount_minor": 10 }),
    );
    until(&api, "/v1/restore-tasks", |it| it["total"] == 2);
    assert_eq!(api.read("/v1/books")["currencies"]["INR"]["accounts"]["guarantee_pool"], 3);
}

#[test]
fn rebuild_without_operations_file_asks_staff_to_reenter_cash() {
    let bank = Bank::new();
    let (process, api) = bank.start();
    let (_, account) = open(&api, "Asha", 11, 101, 1);
    let backup = bank.parent.path().join("backup").display().to_string();
    json(&bank.dir, &["backup", &backup]);
    json(&bank.dir, &["account", "fund", &account, "555"]);
    process.terminate().unwrap();
    bank.shell("rm disk/operations.mirror*");
    bank.lose_directory();
    json(&bank.dir, &["rebuild", "--from-backup", &backup]);
    let printed = json(&bank.dir, &["rebuild"])["tasks"].to_string();
    let (_process, api) = bank.start();
    for tasks in [printed, api.read("/v1/restore-tasks").to_string()] {
        assert!(tasks.contains("Enter again the cash, online payments and transfers"), "{tasks}");
        assert!(tasks.contains("run `general-ledger export` again for that day"), "{tasks}");
        assert!(tasks.contains("Do not enrol it again: run `rebuild` with its"), "{tasks}");
    }
}
