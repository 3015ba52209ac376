//! Tests a bank whose journal was restored from an old copy: phones automatically resubmit the
//! payments that it lost.

use hundi_kit::Node;
use hundi_kit::wait::until;
use hundi_testnet::town::paths::Binaries;
use hundi_testnet::town::responses::{Request, Signed};
use hundi_testnet::town::world::{Place, World, copy_dir};
use serde_json::{Value, json};
use std::process::Output;

const TOWN: Place = Place::At("town");

fn pay(world: &World, amount_minor: u64) {
    let ask = json!({ "amount_minor": amount_minor, "currency": "INR", "expires_s": 3600 });
    let [payer, payee] = [0, 1].map(|device| world.devices[device].client().unwrap());
    let request: Request = payee.post("/v1/requests", &ask).unwrap();
    let _signed: Signed = payer.post("/v1/payments", &json!({ "uri": request.uri })).unwrap();
    until("both phones know that it is settled", || {
        let histories = world.devices.iter().map(|device| device.history().unwrap().payments);
        histories.flatten().all(|row| row.state == "settled")
    });
}

fn turn_on(world: &mut World) {
    world.turn_on_gateway().unwrap();
    world.place(&[], Some(TOWN)).unwrap();
}

/// Settles a payment, rolls the journal back to a copy without it, and waits until the shop is paid
/// again. `goes_on` restarts the gateway on that copy.
fn assert_lost_payment_recovers(goes_on: impl FnOnce(&mut World, &dyn Fn(&str) -> Output)) {
    let dir = tempfile::tempdir().unwrap();
    let (binaries, names) = (Binaries::find().unwrap(), ["Asha", "Ravi"].map(str::to_owned));
    let gateway = Node::new(&binaries.gateway, dir.path().join("bank"));
    let mut world = World::start(dir.path(), binaries, &names).unwrap();
    world.place(&[(0, TOWN), (1, TOWN)], Some(TOWN)).unwrap();
    let enrol = |device| world.gateway.enrol(&world.devices[device], 5_000, 2_000).unwrap();
    let [_, shop] = [0, 1].map(enrol);
    until("both have their limits", || {
        world.devices.iter().all(|device| device.balance().unwrap().granted_minor == 2_000)
    });
    pay(&world, 1_000);
    let (bank, old) = (world.gateway.dir.clone(), dir.path().join("old"));
    world.gateway.process().stop().unwrap();
    copy_dir(&bank.join("journal"), &old).unwrap();
    turn_on(&mut world);
    pay(&world, 500);
    world.gateway.process().stop().unwrap();
    std::fs::remove_dir_all(bank.join("journal")).unwrap();
    copy_dir(&old, &bank.join("journal")).unwrap();
    goes_on(&mut world, &|line| gateway.command(&[]).args(line.split(' ')).output().unwrap());
    until("the shop has its money", || {
        world.gateway.account(&shop).unwrap().balance_minor == 4_500
    });
}

#[test]
fn payment_missing_from_backup_is_recovered_after_journal_rebuild() {
    assert_lost_payment_recovers(|world, run| {
        let rebuilt = run("rebuild");
        assert!(
            rebuilt.status.success()
                && String::from_utf8_lossy(&rebuilt.stdout).contains("MISSING")
        );
        turn_on(world);
    });
}

#[test]
fn payment_missing_from_backup_is_recovered_after_gateway_resumes() {
    assert_lost_payment_recovers(|world, run| {
        turn_on(world);
        assert!(!run("resume").status.success(), "the mesh knows of newer books");
        let status: Value = world.gateway.client().get("/v1/status").unwrap();
        let number = &status["newer"]["number"];
        assert!(run(&format!("resume --lost {number}")).status.success());
    });
}
