//! Each check of `doctor` fails here. `testnet/deploy/start.sh` sees all of them pass.

use super::{Bank, report};
use crate::command_line::{connect, json, spawn_with};
use crate::events::text;
use crate::gateway::{DAY, advance, device, open};
use hundi_gateway_runtime::recovery::encrypted::make_identity;
use hundi_kit::wait::wait_for;
use serde_json::{Value, json};

fn examine(bank: &Bank) -> Value {
    let (exit, found) = report(&bank.dir, &["doctor"]);
    assert_eq!(exit, Some(1), "{found}");
    found
}

fn problems(bank: &Bank, check: &str) -> String {
    let found = examine(bank);
    let all = found["findings"].as_array().unwrap().iter().inspect(|it| assert_ne!(it["fix"], ""));
    all.filter(|it| it["check"] == check).map(|it| text(&it["problem"])).collect()
}

#[test]
fn command_status_and_metrics_agree_whether_running_or_stopped() {
    let bank = Bank::new();
    bank.set("backoffice_url = 'http://localhost'");
    assert!(problems(&bank, "books").contains("cannot be read"));
    let (process, api) = bank.start();
    let running = examine(&bank);
    assert_eq!(
        running["passed"],
        json!(["books", "jobs", "disks", "clock", "mesh", "pool", "advances"])
    );
    assert_eq!(api.read("/v1/status")["findings"], running["findings"]);
    let metrics = String::from_utf8(api.download("/metrics")).unwrap();
    assert!(metrics.contains("doctor_findings{check=\"staff\"} 1"), "{metrics}");
    process.terminate().unwrap();
    let stopped = examine(&bank);
    assert_eq!(stopped["passed"], json!(["books", "disks", "clock", "mesh", "pool", "advances"]));
    assert_eq!(stopped["findings"], running["findings"]);

    bank.set("staff_day_max = 'none'");
    assert!(problems(&bank, "staff").contains("one employee can credit any total"));

    bank.shell("mv disk removed; rm bank/keys/bank");
    assert!(problems(&bank, "disks").ends_with("disk is missing"));
    assert!(problems(&bank, "keys").contains("cannot start"));
}

#[test]
fn guarantee_whose_funding_a_rebuild_has_lost_is_found() {
    let bank = Bank::new();
    let ((process, api), [backup, records]) =
        (bank.start(), ["backup", "records"].map(|it| bank.path(it)));
    let ((_, account), phone) = (open(&api, "Asha", 11, 501, 1), device(&api, 12));
    json(&bank.dir, &["backup", &backup]);
    json(&bank.dir, &["operate", "provision", "3", "--currency", "INR"]);
    let grant = json!({
        "account": account, "author": phone.author.to_string(), "limit_minor": 100,
        "sealing_key": phone.sealing.public().to_string(), "guarantee_minor": 300,
    });
    api.ok("/v1/grants", &grant);
    assert_eq!(problems(&bank, "pool"), "");
    json(&bank.dir, &["records", "--all", &records]);
    drop(process);
    bank.lose_directory();
    bank.shell("rm disk/*");
    json(&bank.dir, &["rebuild", "--from-backup", &backup]);
    report(&bank.dir, &["rebuild", &records]);
    assert!(problems(&bank, "pool").contains("lacks 3.00 INR"));
}

#[test]
fn old_backup_and_wrong_clock_are_found() {
    let bank = Bank::new();
    let (process, api) = (spawn_with(&bank.dir, &["--test-clock", "0"], &[]), connect(&bank.dir));
    let (_, account) = open(&api, "Asha", 11, 501, 1);
    json(&bank.dir, &["backup", &bank.path("backup")]);
    assert!(problems(&bank, "backups").contains("not scheduled"));
    advance(&api, 2 * DAY);
    assert!(problems(&bank, "backups").contains("the last backup is from"));
    json(&bank.dir, &["account", "fund", &account, "1"]);
    process.terminate().unwrap();
    assert!(problems(&bank, "clock").contains("far from the last event"));
}

#[test]
fn advice_fits_a_new_bank_and_each_lost_disk() {
    let bank = Bank::new();
    let recipient = make_identity(bank.path("key").as_ref()).unwrap();
    bank.set(&format!("backup_dir = '$PWD/backups'\nbackup_recipients = '{recipient}'"));
    bank.shell("mkdir backups; cp bank/gateway.toml kept");
    assert!(examine(&bank).to_string().contains("wait until the running gateway"));
    let (process, _) = bank.start();
    wait_for("a backup", || bank.dir.join("last-backup.json").metadata().ok());
    drop(process);

    bank.lose_directory();
    assert!(examine(&bank).to_string().contains("the mirror has them"));
    json(&bank.dir, &["restore"]);
    assert!(!problems(&bank, "backups").contains("no backup"));
    bank.shell("mv disk removed");
    assert!(problems(&bank, "mirror").contains("folder is missing"));
}
