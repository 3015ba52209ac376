//! Lost or damaged data stops the bank, or is reported. It never passes for the current state.

use super::{Bank, report};
use crate::command_line::{fails, json};
use crate::gateway::{balance, open, until};
use hundi_gateway_runtime::recovery::encrypted::make_identity;
use hundi_kit::files::{configure, write_stub_wallet};
use hundi_kit::wait::wait_for;
use serde_json::{Value, json};
use std::fs;

#[test]
fn run_never_creates_books() {
    let bank = Bank::new();
    assert_eq!(bank.start().0.terminate().unwrap(), Some(0));
    let refuses = || fails(&bank.dir, &["run", "--no-mdns"], 2, "books are missing");
    bank.shell("rm -r bank/journal bank/register.sqlite* disk/*");
    refuses();
    bank.lose_directory();
    refuses();
    bank.shell(
        "test ! -e bank/journal; test ! -e bank/register.sqlite; test ! -e disk/operations.mirror",
    );
    assert_eq!(json(&bank.dir, &["init", "--books"])["begun"], true);
    assert_eq!(json(&bank.dir, &["init", "--books"])["begun"], false);
    assert_eq!(bank.start().1.read("/v1/status")["stopped"], false);
}

#[test]
fn mirror_with_a_cut_log_restores_stopped() {
    let bank = Bank::new();
    let (process, api) = bank.start();
    let (_, account) = open(&api, "Asha", 11, 501, 1);
    until(&api, "/v1/status", |it| it["checkpoint_due"].is_null());
    let log = bank.path("disk/operations.mirror-wal");
    let length = fs::metadata(&log).unwrap().len();
    json(&bank.dir, &["operate", "withdraw", "3", "--account", &account]);
    drop(process);
    bank.shell(&format!("truncate -s {} {log}; rm disk/*-shm", length + 100));
    bank.lose_directory();
    let (exit, restored) = report(&bank.dir, &["restore"]);
    assert_eq!((exit, &restored["stopped"]), (Some(1), &json!(true)), "{restored}");
    let (_process, api) = bank.start();
    assert_eq!(api.read("/v1/status")["stopped"], true);
    json(&bank.dir, &["resume", "--lost", &restored["lost"].to_string()]);
    assert_eq!(balance(&api, &account), 500);
}

#[test]
fn rebuild_keeps_later_limits_and_rules_and_imports_nobody_twice() {
    let bank = Bank::new().with_operations_file();
    let page = write_stub_wallet(bank.path("page").as_ref()).unwrap();
    for dir in ["bank", "kept"] {
        configure(bank.path(dir).as_ref(), &format!("{page}public = '127.0.0.1:0'")).unwrap();
    }
    let (process, api) = bank.start();
    let [asha, ravi] = [("Asha", 11), ("Ravi", 12)].map(|(name, seed)| {
        let author = open(&api, name, seed, 500_000, 1).0.author.to_string();
        json(&bank.dir, &["limit", &author, "1000"]);
        author
    });
    json(&bank.dir, &["backup", &bank.path("backup")]);
    json(&bank.dir, &["limit", &asha, "0"]);
    json(&bank.dir, &["limit", &ravi, "50"]);
    json(&bank.dir, &["risk", "rule", "large", "refuse", "--above", "1000"]);
    let members = bank.path("members.csv");
    fs::write(&members, "name,phone\nChitra,+91 98765 43210\n").unwrap();
    let import = ["import", "csv", &members, "--paper", &bank.path("invitations")];
    json(&bank.dir, &import);
    let accounts = api.read("/v1/accounts");
    let chitra = accounts["accounts"].as_array().unwrap().iter().find(|it| it["name"] == "Chitra");
    json(&bank.dir, &["account", "fund", chitra.unwrap()["account"].as_str().unwrap(), "100"]);
    let limits = |all: Value| {
        let all = all["limits"].as_array().unwrap().iter();
        Vec::from_iter(all.map(|it| (it["author"].clone(), it["limit_minor"].clone())))
    };
    let before = (limits(api.read("/v1/limits")), api.read("/v1/risk")["rules"].clone());
    process.terminate().unwrap();

    bank.shell("rm disk/operations.mirror*");
    bank.lose_directory();
    json(&bank.dir, &["rebuild", "--from-backup", &bank.path("backup")]);
    report(&bank.dir, &["rebuild"]);
    let (_process, api) = bank.start();
    assert_eq!((limits(api.read("/v1/limits")), api.read("/v1/risk")["rules"].clone()), before);
    fails(&bank.dir, &import, 1, "without names");
}

#[test]
fn damaged_row_is_a_finding() {
    let bank = Bank::new();
    let (process, api) = bank.start();
    for path in ["core", "other"] {
        api.ok(
            "/v1/webhooks",
            &json!({ "url": format!("https://bank.invalid/{path}"), "types": ["cash.in"] }),
        );
    }
    process.terminate().unwrap();
    let db = rusqlite::Connection::open(bank.dir.join("register.sqlite")).unwrap();
    let cut =
        "UPDATE drawer SET body = substr(body, 2) WHERE kind = 'webhook' AND body LIKE '%/other%'";
    assert_eq!(db.execute(cut, []), Ok(1));
    drop(db);
    let (_process, api) = bank.start();
    assert_eq!(api.read("/v1/webhooks")["webhooks"].as_array().unwrap().len(), 1);
    assert!(report(&bank.dir, &["doctor"]).1.to_string().contains("damaged"));
    let jobs = api.read("/v1/status")["jobs"].clone();
    assert!(jobs.as_array().unwrap().iter().all(|it| it["error"].is_null()), "{jobs}");
}

#[test]
fn backup_is_good_only_if_whole_and_for_a_key_that_the_operator_holds() {
    let (bank, unproven) = (Bank::new(), "doctor --identity");
    let [recipient, _] =
        ["key", "other-key"].map(|it| make_identity(bank.path(it).as_ref()).unwrap());
    bank.set(&format!("backup_dir = '$PWD/backups'\nbackup_recipients = '{recipient}'"));
    bank.shell("mkdir backups");
    let whole = || {
        let files = fs::read_dir(bank.path("backups")).unwrap().map(|it| it.unwrap().path());
        let mut files = files.filter(|it| it.extension().is_some_and(|it| it == "age"));
        files.find(|it| it.metadata().is_ok_and(|it| it.len() > 0))
    };
    let process = bank.start().0;
    wait_for("a backup", || bank.dir.join("last-backup.json").metadata().ok());
    assert!(report(&bank.dir, &["doctor"]).1.to_string().contains(unproven));
    fails(&bank.dir, &["doctor", "--identity", &bank.path("other-key")], 1, "opens no backup");
    let found = report(&bank.dir, &["doctor", "--identity", &bank.path("key")]).1;
    assert!(!found.to_string().contains(unproven), "{found}");
    process.terminate().unwrap();
    fs::write(whole().unwrap(), "").unwrap();
    let _process = bank.start().0;
    wait_for("another backup", whole);
}
