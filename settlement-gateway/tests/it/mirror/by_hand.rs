//! Backups and exports made by hand are encrypted, and open with the bank's keys or a recipient's.

use super::{Bank, report};
use crate::command_line::{command, fails, json};
use crate::desk::member;
use crate::gateway::{decrypted, open};
use hundi_gateway_runtime::recovery::encrypted::make_identity;
use std::fs;

const NAME: &str = "Zarina Qureshi";

fn shows_name(bytes: &[u8]) -> bool {
    String::from_utf8_lossy(bytes).contains(NAME)
}

/// Leaves a new data directory with nothing but the bank's current keys.
fn keep_only_keys(bank: &Bank) {
    bank.shell("mv bank lost; mkdir -m 700 bank; mv lost/keys bank; rm -rf lost disk/*");
}

#[test]
fn every_copy_is_encrypted_and_restores_with_the_banks_keys_alone() {
    let bank = Bank::new();
    let (process, api) = bank.start();
    open(&api, NAME, 11, 501, 1);
    let [running, download, stopped, export, old] =
        ["running", "download", "stopped", "export", "old"].map(|it| bank.path(it));
    let said = command(&bank.dir, &["backup", &running]).output().unwrap().stderr;
    assert!(String::from_utf8_lossy(&said).contains("ONLY THE BANK'S KEYS OPEN THIS FILE"));
    assert!(report(&bank.dir, &["doctor"]).1.to_string().contains("only the bank's keys open"));
    fs::write(&download, api.download("/v1/backup")).unwrap();
    json(&bank.dir, &["account", "export", &export]);
    let saved = member(&api, "uma", "admin").download("/v1/backup/accounts");
    assert!(!shows_name(&saved) && shows_name(&decrypted(&bank.dir, &saved)));
    process.terminate().unwrap();
    assert!(json(&bank.dir, &["backup", &stopped])["warning"].is_string());
    for file in [&running, &download, &stopped, &export] {
        let bytes = fs::read(file).unwrap();
        assert!(!shows_name(&bytes) && shows_name(&decrypted(&bank.dir, &bytes)), "{file}");
    }
    assert!(!bank.dir.join("backup.part").exists());

    // Earlier releases did not encrypt these files.
    fs::write(&old, decrypted(&bank.dir, &fs::read(&stopped).unwrap())).unwrap();
    json(&bank.dir, &["key", "rotate", "sealing"]);
    for file in [&running, &download, &stopped, &old] {
        keep_only_keys(&bank);
        json(&bank.dir, &["rebuild", "--from-backup", file]);
        json(&bank.dir, &["rebuild", "--accounts", &export]);
        assert!(shows_name(&bank.start().1.download("/v1/accounts")), "{file}");
    }
    fails(&Bank::new().dir, &["rebuild", "--from-backup", &running], 2, "the sealing key");
    let empty = bank.path("empty");
    fails(empty.as_ref(), &["rebuild", "--from-backup", &running], 2, "a key file is missing");
    bank.shell("truncate -s -20 export");
    fails(&bank.dir, &["rebuild", "--accounts", &export], 2, "it is truncated or damaged");
}

#[test]
fn recipient_opens_a_backup_whose_bank_keys_are_lost() {
    let bank = Bank::new();
    let [key, running, keyless] = ["key", "running", "keyless"].map(|it| bank.path(it));
    let (process, api) = bank.start();
    open(&api, NAME, 11, 501, 1);
    process.terminate().unwrap();
    bank.shell("mv bank/keys/bank secrets");
    fails(&bank.dir, &["backup", &keyless], 2, "set `backup_recipients`");
    bank.set(&format!("backup_recipients = '{}'", make_identity(key.as_ref()).unwrap()));
    assert!(json(&bank.dir, &["backup", &keyless])["warning"].is_null());
    bank.shell("cp -p secrets bank/keys/bank");
    let (process, _) = bank.start();
    assert!(json(&bank.dir, &["backup", &running])["warning"].is_null());
    process.terminate().unwrap();
    json(&bank.dir, &["rebuild", "--register", &running]);

    bank.shell("rm bank/keys/bank");
    for file in [&running, &keyless] {
        fails(&bank.dir, &["rebuild", "--register", file], 2, "--identity");
        json(&bank.dir, &["rebuild", "--register", file, "--identity", &key]);
    }
}
