//! The disk of the operations file hangs instead of failing.

use super::{Bank, report};
use crate::command_line::{connect, spawn_with};
use crate::gateway::{open, until};
use std::fs;

#[test]
#[ignore = "power-cuts: waits for two timeouts of 15 seconds"]
fn stalled_operations_file_is_reported_until_its_disk_answers() {
    let bank = Bank::new();
    fs::write(bank.path("stall.c"), include_str!("stall.c")).unwrap();
    bank.shell("cc -shared -fPIC -o stall.so stall.c; mkdir remote");
    bank.set("operations_file = '$PWD/remote/operations'");
    let _process = spawn_with(&bank.dir, &[], &[("LD_PRELOAD", &bank.path("stall.so"))]);
    let api = connect(&bank.dir);
    let doctor = || report(&bank.dir, &["doctor"]).1.to_string();

    bank.shell("touch remote/STALL");
    open(&api, "Asha", 11, 500, 1);
    until(&api, "/v1/status", |it| it["operations_unwritten"].is_string());
    let metrics = String::from_utf8(api.download("/metrics")).unwrap();
    assert!(metrics.contains("hundi_gateway_operations_unwritten 1"), "{metrics}");
    assert!(doctor().contains("its disk does not answer"));

    bank.shell("rm remote/STALL");
    until(&api, "/v1/status", |it| it["operations_unwritten"].is_null());
    hundi_kit::wait::until("doctor's finding ends", || !doctor().contains("does not answer"));
}
