//! A restore is complete only if the bank then works.

use super::{Bank, report};
use crate::command_line::{connect, fails, json, spawn_with};
use crate::gateway::{DAY, advance, audited, balance, open};
use hundi_gateway_runtime::recovery::encrypted::make_identity;
use hundi_kit::wait::wait_for;
use serde_json::json;
use std::fs;

#[test]
fn restore_needs_only_the_mirror_and_every_current_key() {
    for role in ["issue", "settle", "sealing"] {
        let bank = Bank::new();
        json(&bank.dir, &["key", "rotate", role]);
        let (process, api) = bank.start();
        let ((mut asha, _), (till, shop)) =
            (open(&api, "Asha", 11, 500, 500), open(&api, "Shop", 12, 1, 1));
        drop(process);
        bank.shell("mv bank/keys newest");
        bank.lose_directory();
        fails(&bank.dir, &["restore", "--dry-run"], 2, "key rotate");
        bank.shell("diff -r bank kept");
        fails(&bank.dir, &["restore"], 2, "key rotate");

        bank.shell("rm -r bank/*; mv newest bank/keys");
        assert_eq!(json(&bank.dir, &["restore", bank.mirror.to_str().unwrap()])["stopped"], false);
        let (_process, api) = bank.start();
        api.submit(&[asha.pay(&till, 80).item]);
        assert_eq!(balance(&api, &shop), 80, "{role}");
    }
}

#[test]
fn lost_keys_are_replaced_under_new_numbers() {
    let bank = Bank::new();
    let rotate = |role| json(&bank.dir, &["key", "rotate", role]);
    drop((rotate("issue"), rotate("sealing"), bank.start()));
    bank.lose_directory();
    fails(&bank.dir, &["restore"], 2, "certificate 3");
    assert_eq!(rotate("issue")["certificates"][0]["number"], 4);
    fails(&bank.dir, &["restore"], 2, "key rotate sealing");
    rotate("sealing");
    json(&bank.dir, &["restore"]);
    let (_process, api) = bank.start();
    open(&api, "Asha", 11, 500, 500);
}

#[test]
fn retired_truncated_or_damaged_mirror_is_refused_with_its_cause() {
    for (setting, damage, cause) in [
        ("none", "true", "was retired"),
        ("", "rm disk/*-wal", "lacks its `-wal` file"),
        ("", "truncate -s 0 disk/*-wal", "lacks its `-wal` file"),
        ("", "truncate -s 100 disk/*-wal", "lacks its `-wal` file"),
        ("", "truncate -s 40960 disk/*.mirror", "truncated or damaged"),
        (
            "",
            "dd if=/dev/zero of=disk/operations.mirror bs=4096 seek=20 count=9 conv=notrunc status=none",
            "truncated or damaged",
        ),
    ] {
        let bank = Bank::new();
        bank.start().0.terminate().unwrap();
        let process = spawn_with(&bank.dir, &[], &[("HUNDI_GATEWAY_MIRROR", setting)]);
        open(&connect(&bank.dir), "Asha", 11, 500, 1);
        drop(process);
        bank.lose_directory();
        bank.shell(damage);
        fails(&bank.dir, &["restore", "--dry-run"], 2, cause);
        fails(&bank.dir, &["restore"], 2, cause);
        if !cause.contains("damaged") {
            bank.shell("mv disk aside; mkdir disk");
            let (exit, restored) = report(
                &bank.dir,
                &["restore", &bank.path("aside/operations.mirror"), "--accept-outdated"],
            );
            assert_eq!((exit, &restored["stopped"]), (Some(1), &json!(true)));
        }
    }
}

#[test]
fn mirror_of_a_gateway_killed_at_the_end_of_a_checkpoint_restores() {
    let bank = Bank::new();
    let (process, api) = bank.start();
    let (_, account) = open(&api, "Asha", 11, 501, 1);
    process.terminate().unwrap();
    let mirror = rusqlite::Connection::open(&bank.mirror).unwrap();
    mirror.pragma_update(None, "user_version", 1).unwrap();
    drop(mirror);
    bank.lose_directory();
    fails(&bank.dir, &["restore"], 2, "lacks its `-wal` file");
    bank.shell("touch disk/operations.mirror-checkpoint");
    json(&bank.dir, &["restore"]);
    assert_eq!(balance(&bank.start().1, &account), 500);
}

#[test]
fn lost_log_is_noticed_after_checkpoints() {
    let bank = Bank::new();
    let (process, api) = bank.start();
    let (_, account) = open(&api, "Asha", 11, 1, 1);
    let size = bank.mirror.metadata().unwrap().len();
    while bank.mirror.metadata().unwrap().len() == size {
        api.ok(&format!("/v1/accounts/{account}/fund"), &json!({ "amount_minor": 1 }));
    }
    drop(process);
    bank.lose_directory();
    bank.shell("cp disk/operations.mirror alone");
    fails(&bank.dir, &["restore", "--dry-run", &bank.path("alone")], 2, "`-wal`");
    json(&bank.dir, &["restore"]);
}

#[test]
fn restore_without_rails_file_is_incomplete_and_brings_its_copy() {
    let bank = Bank::new();
    bank.set("rails_file = '$PWD/rails.toml'");
    bank.shell("echo '# Ours' > rails.toml; cp bank/gateway.toml kept");
    drop(bank.start());
    bank.lose_directory();
    bank.shell("mv rails.toml lost");
    let (exit, restored) = report(&bank.dir, &["restore"]);
    assert_eq!((exit, &restored["complete"]), (Some(1), &json!(false)));
    bank.shell("mv bank/restored-*rails.toml rails.toml; cmp lost rails.toml");
    let (_process, api) = bank.start();
    assert_eq!(api.get("/ready").0, 200);
}

#[test]
fn secret_in_rails_file_is_not_mirrored_and_must_be_entered_again() {
    let bank = Bank::new();
    bank.set("rails_file = '$PWD/rails.toml'");
    let plugin = "name = 'p', url = 'http://127.0.0.1:9', on_failure = 'deny', api_key = 'hush'";
    fs::write(bank.path("rails.toml"), format!("plugins = [{{ {plugin} }}]")).unwrap();
    drop(bank.start());
    bank.shell("rm rails.toml; ln bank/certificates unchanged");
    assert_eq!(report(&bank.dir, &["restore"]).0, Some(1));
    bank.shell("mv bank/restored-*rails.toml rails.toml; test unchanged -ef bank/certificates");
    let copy = fs::read_to_string(bank.path("rails.toml")).unwrap();
    assert!(copy.contains("'deny'") && !copy.contains("hush"), "{copy}");
    fails(&bank.dir, &["run"], 2, "line 1");
}

#[test]
fn test_restore_that_ended_the_gateway_is_not_repeated_at_once() {
    let bank = Bank::new();
    let recipient = make_identity(bank.path("key").as_ref()).unwrap();
    bank.set(&format!("backup_dir = '$PWD/backups'\nbackup_recipients = '{recipient}'"));
    bank.shell("mkdir backups bank/backup-test");
    let (_process, api) = (spawn_with(&bank.dir, &["--test-clock", "0"], &[]), connect(&bank.dir));
    let last = || fs::read_to_string(bank.dir.join("last-backup.json")).ok();
    assert!(wait_for("a record", last).contains("ended during its test restore"));
    advance(&api, 3_600);
    wait_for("a backup", || last().filter(|it| it.contains(r#""error":null"#)));
}

#[test]
fn start_with_rotated_key_makes_a_backup() {
    let bank = Bank::new();
    let recipient = make_identity(bank.path("key").as_ref()).unwrap();
    bank.set(&format!("backup_dir = '$PWD/backups'\nbackup_recipients = '{recipient}'"));
    bank.shell("mkdir backups");
    let mut before = String::new();
    for role in ["issue", "settle", "sealing"] {
        json(&bank.dir, &["key", "rotate", role]);
        let _running = bank.start();
        let last = || fs::read_to_string(bank.dir.join("last-backup.json")).ok();
        before = wait_for("a backup", || last().filter(|it| *it != before));
        assert!(before.contains(r#""error":null"#), "{before}");
    }
}

#[test]
fn scheduled_backups_are_encrypted_pruned_and_restorable() {
    let bank = Bank::new();
    let [key, other] = ["key", "other"].map(|it| bank.path(it));
    let [recipient, _] = [&key, &other].map(|it| make_identity(it.as_ref()).unwrap());
    bank.shell("mkdir backups; touch backups/unrelated");
    bank.set(&format!(
        "backup_dir = '$PWD/backups'\nbackup_recipients = '{recipient}'\nbackup_keep_days = 1"
    ));
    let (process, api) = (spawn_with(&bank.dir, &["--test-clock", "0"], &[]), connect(&bank.dir));
    let next = |before: &str| {
        wait_for("a backup", || {
            let last: serde_json::Value =
                serde_json::from_slice(&fs::read(bank.dir.join("last-backup.json")).ok()?).ok()?;
            assert!(last["error"].is_null(), "{last}");
            last["file"].as_str().filter(|it| *it != before).map(str::to_owned)
        })
    };
    let (mut file, (_, account)) = (next(""), open(&api, "Zarina Qureshi", 11, 501, 1));
    for _ in 0..3 {
        advance(&api, DAY);
        file = next(&file);
    }
    drop(process);
    bank.shell("test $(ls backups | wc -l) = 4; test -z \"$(grep -rl Zarina backups)\"; test ! -e bank/backup-test");

    bank.shell(&format!("rm -r bank/* disk/*; cp -a kept/keys bank; head -c 99999 {file} > cut"));
    fails(&bank.dir, &["rebuild", "--from-backup", &file], 2, "--identity");
    fails(&bank.dir, &["rebuild", "--from-backup", &file, "--identity", &other], 2, "another key");
    fails(
        &bank.dir,
        &["rebuild", "--from-backup", &bank.path("cut"), "--identity", &key],
        2,
        "truncated",
    );
    json(&bank.dir, &["rebuild", "--from-backup", &file, "--identity", &key]);
    let (_process, api) = bank.start();
    assert_eq!(balance(&api, &account), 500);
    audited(&api);
}
