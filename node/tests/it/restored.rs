//! Tests that a wallet notices when its files were put back from a backup, and then signs nothing.

use crate::device::{Device, TestBank};
use std::path::Path;
use std::process::Command;

/// Returns a running wallet with a limit.
fn enrolled(parent: &Path) -> Device {
    let bank = TestBank::new("market");
    let mut device = Device::new(parent, "device", &bank);
    let grants = bank.write_grants(&device);
    device.start(&[]);
    device.json(&["import", grants.to_str().unwrap()]);
    device
}

fn shell(parent: &Path, line: &str) {
    let status = Command::new("sh").args(["-ec", line]).current_dir(parent).status();
    assert!(status.unwrap().success(), "{line}");
}

fn assert_signs_nothing(device: &Device) {
    assert_eq!(device.json(&["status"])["copied"], true);
    for args in [&["close"][..], &["limit", "5"], &["request", "5"]] {
        let told = device.expect_failure(args, 1);
        assert!(told.contains("restored from a backup") && told.contains("hundi resume"), "{told}");
    }
}

#[test]
fn wallet_restored_from_backup_signs_nothing() {
    for restore in [
        "rm -r device; tar -xf saved.tar",
        "tar -xf saved.tar",
        "rm -r device/store; cp -a saved/store device",
        "cp -a saved/. device",
    ] {
        let dir = tempfile::tempdir().unwrap();
        let mut device = enrolled(dir.path());
        // The backup is made while the wallet runs, so only its signature can outdate the marker.
        let marker = device.dir.join("store/original");
        let saved = std::fs::read(&marker).unwrap();
        shell(
            dir.path(),
            "cp -a device saved; tar -cf saved.tar --transform s/^saved/device/ saved",
        );
        device.json(&["close"]);
        device.await_json(&["status"], |_| std::fs::read(&marker).unwrap() != saved);
        device.kill();
        shell(dir.path(), restore);
        for _ in 0..2 {
            device.start(&[]);
            assert_signs_nothing(&device);
            device.kill();
        }
    }
}

#[test]
fn wallet_moved_by_copying_signs_once_its_owner_confirms() {
    let dir = tempfile::tempdir().unwrap();
    let mut device = enrolled(dir.path());
    assert_eq!(device.json(&["resume"])["resumed"], false);
    device.kill();
    shell(dir.path(), "mv device old; cp -a old device; rm -r old");
    device.start(&[]);
    let told = device.expect_failure(&["resume"], 1);
    assert!(told.contains("--moved") && told.contains("another directory"), "{told}");
    assert!(device.expect_failure(&["resume", "--moved"], 2).contains("is running"));
    assert_signs_nothing(&device);
    device.kill();

    assert_eq!(device.json(&["resume", "--moved"])["resumed"], true);
    device.start(&[]);
    assert_eq!(device.json(&["close"])["id"].as_str().unwrap().len(), 64);
}

#[test]
fn wallet_signs_after_crash_rename_or_upgrade() {
    let dir = tempfile::tempdir().unwrap();
    let mut device = enrolled(dir.path());
    // Release 0.2.0 wrote no marker.
    for change in ["true", "mv device old; mv old device", "rm device/store/original"] {
        device.kill();
        shell(dir.path(), change);
        device.start(&[]);
        assert_eq!(device.json(&["status"])["copied"], false, "{change}");
        assert!(device.dir.join("store/original").exists());
    }
    assert_eq!(device.json(&["close"])["id"].as_str().unwrap().len(), 64);
}
