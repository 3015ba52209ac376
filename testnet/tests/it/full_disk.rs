//! Tests a gateway whose disk another program has filled. The gateway must report this even when
//! idle, keep serving reads, and recover by itself once there is space. Needs root and loop
//! devices.

use hundi_kit::Node;
use hundi_kit::wait::until;
use hundi_testnet::town::disk::Disk;
use hundi_testnet::town::paths::Binaries;
use hundi_testnet::town::responses::{Account, Request, Signed};
use hundi_testnet::town::world::{Place, World};
use serde_json::{Value, json};
use std::fs::DirBuilder;
use std::os::unix::fs::{DirBuilderExt, symlink};

const TOWN: Place = Place::At("town");

/// Returns the stores that the health check reports as not writable.
fn unwritable_stores(world: &World) -> Value {
    world.gateway.client().get::<Value>("/health/detailed").unwrap()["missing"].clone()
}

fn pay(world: &World) {
    let [payer, payee] = [0, 1].map(|device| world.devices[device].client().unwrap());
    let ask = json!({ "amount_minor": 1_000, "currency": "INR", "expires_s": 3600 });
    let request: Request = payee.post("/v1/requests", &ask).unwrap();
    let _signed: Signed = payer.post("/v1/payments", &json!({ "uri": request.uri })).unwrap();
}

#[test]
#[ignore = "power-cuts: needs mount"]
fn gateway_reports_full_disk_serves_reads_and_recovers() {
    let (dir, own) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let disk = Disk::make(own.path(), 512 << 20).unwrap();
    // Put only the bank's directory on the test disk.
    let bank = disk.root().join("bank");
    DirBuilder::new().mode(0o700).create(&bank).unwrap();
    symlink(&bank, dir.path().join("bank")).unwrap();
    let names = ["Asha", "Ravi"].map(str::to_owned);
    let mut world = World::start(dir.path(), Binaries::find().unwrap(), &names).unwrap();
    world.place(&[(0, TOWN), (1, TOWN)], Some(TOWN)).unwrap();
    let [_, shop] =
        [0, 1].map(|device| world.gateway.enrol(&world.devices[device], 5_000, 4_000).unwrap());
    let balance = |world: &World| world.gateway.account(&shop).unwrap().balance_minor;
    until("both have their limits", || {
        world.devices.iter().all(|device| device.balance().unwrap().granted_minor == 4_000)
    });
    pay(&world);
    until("the shop has its money", || balance(&world) == 2_000);
    assert_eq!(unwritable_stores(&world), json!([]));

    disk.fill(512 << 10).unwrap();
    let named = unwritable_stores(&world);
    let named = named.as_array().unwrap();
    assert!(["journal", "node"].iter().all(|it| named.contains(&json!(it))), "{named:?}");
    pay(&world);
    let (client, body) = (world.gateway.client(), json!({ "name": "Uma", "currency": "INR" }));
    assert!(client.post::<Account>("/v1/accounts", &body).is_err());
    assert_eq!(balance(&world), 2_000, "questions are answered");
    let mut backup = Vec::new();
    client.download("/v1/backup", &mut backup).unwrap();
    assert!(backup.starts_with(b"age-encryption.org"), "it can still be backed up");
    assert_eq!(world.gateway.process().ended().unwrap(), None);

    disk.make_room().unwrap();
    until("every store takes writes", || unwritable_stores(&world) == json!([]));
    until("what was paid meanwhile is settled", || balance(&world) == 3_000);
}

#[test]
#[ignore = "power-cuts: needs mount"]
fn gateway_refuses_writes_while_mirror_disk_is_full() {
    let (dir, own) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let disk = Disk::make(own.path(), 256 << 20).unwrap();
    let mirror = format!("--mirror={}", disk.root().join("mirror").display());
    let bank =
        Node::gateway(dir.path().join("bank")).unwrap().init_bank("Bank", &[&mirror]).unwrap();
    let run = |args: &[&str]| bank.run(args);
    let gateway = bank.start(&[]).unwrap();
    let opened = run(&["account", "open", "Asha", "--currency", "INR"]).unwrap();
    let account = opened["account"].as_str().unwrap();
    assert_eq!(run(&["status"]).unwrap()["protection"]["warnings"], json!([]));

    disk.fill(0).unwrap();
    assert!(run(&["account", "fund", account, "1"]).is_err());
    assert!(run(&["status"]).unwrap()["writes_refused"]["mirror"].is_string());
    disk.make_room().unwrap();
    // The gateway's next test write reconnects the journal mirror, and `status` shows the result of
    // that write.
    let fund = ["account", "fund", account, "2", "--reference", &"2".repeat(32)];
    until("the mirror takes writes", || run(&fund).is_ok());
    until("the warning ends", || run(&["status"]).unwrap()["writes_refused"].is_null());

    drop(gateway);
    std::fs::remove_dir_all(bank.dir.join("journal")).unwrap();
    assert_eq!(run(&["restore"]).unwrap()["stopped"], false);
    let _gateway = bank.start(&[]).unwrap();
    assert_eq!(run(&["account", "show", account]).unwrap()["balance_minor"], 200);
}
