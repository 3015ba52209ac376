//! A key's rotation survives the loss of the data directory, or its loss is reported.

use super::Bank;
use crate::command_line::json;
use crate::gateway::{balance, open, until};

fn keep_only_keys(bank: &Bank) {
    bank.shell("mv bank/keys newest; rm -r bank/*; mv newest bank/keys");
}

#[test]
fn key_change_without_restart_is_restored() {
    let (rotate, retire) = (["key", "rotate", "issue"], ["key", "retire", "1"]);
    for (change, is_running) in [(rotate, true), (retire, true), (rotate, false), (retire, false)] {
        let bank = Bank::new();
        let process = is_running.then_some(bank.start().0);
        json(&bank.dir, &change);
        let before = json(&bank.dir, &["key", "list"]);
        drop(process);
        keep_only_keys(&bank);
        let restored = json(&bank.dir, &["restore", bank.mirror.to_str().unwrap()]);
        assert_eq!(restored["warnings"].to_string(), "[]");
        assert_eq!(json(&bank.dir, &["key", "list"]), before);
        let (_process, api) = bank.start();
        open(&api, "Asha", 11, 500, 500);
    }
}

#[test]
fn unreadable_certificates_are_reported_with_their_cause() {
    let bank = Bank::new();
    let (_process, api) = bank.start();
    for (damage, cause) in [
        ("echo damaged > bank/certificates", "bank/certificates: "),
        ("rm bank/certificates", "bank/certificates is missing"),
    ] {
        bank.shell(damage);
        let findings = api.read("/v1/doctor")["findings"].to_string();
        assert!(findings.contains(cause) && !findings.contains("was rotated"), "{findings}");
        assert_ne!(api.read("/v1/status")["keys_changed"], true);
    }
}

#[test]
fn lost_rotation_is_reported_until_it_is_repeated() {
    let bank = Bank::new();
    drop(bank.start());
    // Without the books, the rotation cannot reach the mirror.
    bank.shell("rm -r bank/journal");
    json(&bank.dir, &["key", "rotate", "settle"]);
    keep_only_keys(&bank);
    let restored = json(&bank.dir, &["restore", bank.mirror.to_str().unwrap()]);
    assert!(restored["warnings"].to_string().contains("key rotate settle"), "{restored}");
    json(&bank.dir, &["key", "rotate", "settle"]);
    drop(bank.start());
    assert_eq!(json(&bank.dir, &["restore", "--dry-run"])["warnings"].to_string(), "[]");
}

#[test]
fn rebuild_installs_certificates_that_are_newer_than_the_backup() {
    let bank = Bank::new().with_operations_file();
    let ((process, api), backup) = (bank.start(), bank.path("backup"));
    open(&api, "Asha", 11, 501, 1);
    json(&bank.dir, &["backup", &backup]);
    process.terminate().unwrap();
    json(&bank.dir, &["key", "rotate", "issue"]);
    let (process, api) = bank.start();
    let (_, shop) = open(&api, "Shop", 12, 101, 1);
    until(&api, "/v1/status", |it| it["checkpoint_due"].is_null());
    process.terminate().unwrap();
    let before = json(&bank.dir, &["key", "list"]);
    keep_only_keys(&bank);
    bank.shell("rm disk/operations.mirror*");
    json(&bank.dir, &["rebuild", "--from-backup", &backup]);
    json(&bank.dir, &["rebuild", "--operations", &bank.path("disk/operations")]);
    assert_eq!(json(&bank.dir, &["key", "list"]), before);
    let (_process, api) = bank.start();
    assert_eq!(balance(&api, &shop), 100);
}
