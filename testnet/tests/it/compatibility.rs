//! The previous release's programs run beside the current ones. These tests assert only what users see, such as payment states:
//! the releases may differ in which records each node holds.

pub(crate) mod network;
mod outage;
mod upgrade_drill;

use hundi_kit::init_banks;
use hundi_kit::wait::until;
use hundi_ledger::seal::SealingSecret;
use hundi_ledger::sign::SecretKey;
use hundi_testnet::town::world::own_address;
use network::Enrolment::{self, Init, Join};
use network::Release::{self, Current, Previous};
use network::{Bank, Device, Payment, text};
use serde_json::json;

#[test]
#[ignore = "compatibility: needs previous-release"]
fn new_gateway_settles_between_old_and_new_cli_devices() {
    settles_on_every_route(Current, [(Previous, Init), (Current, Init)]);
}

#[test]
#[ignore = "compatibility: needs previous-release"]
fn new_gateway_settles_between_old_and_new_invited_devices() {
    for [old, new] in [[Join, Join], [Join, Init], [Init, Join]] {
        settles_on_every_route(Current, [(Previous, old), (Current, new)]);
    }
}

#[test]
#[ignore = "compatibility: needs previous-release"]
fn old_gateway_settles_between_new_cli_devices() {
    settles_on_every_route(Previous, [(Current, Init), (Current, Init)]);
}

#[test]
#[ignore = "compatibility: needs previous-release"]
fn old_gateway_settles_between_new_invited_devices() {
    for other in [Join, Init] {
        settles_on_every_route(Previous, [(Current, Join), (Current, other)]);
    }
}

#[test]
#[ignore = "compatibility: needs previous-release"]
fn previous_release_devices_refuse_frozen_payer() {
    old_shops_refuse_a_frozen_payer(&[], 0);
}

#[test]
#[ignore = "compatibility: needs previous-release"]
fn previous_release_devices_storing_few_authors_refuse_frozen_payer() {
    old_shops_refuse_a_frozen_payer(&["--scope-bits=16"], 0);
}

#[test]
#[ignore = "compatibility: needs previous-release"]
fn previous_release_devices_follow_retired_and_evicted_keys() {
    crate::ageing::pay_across_key_changes(&Previous.programs().hundi).unwrap();
}

/// Uses more freezes than the roughly 750 that fit in a sync session's header.
#[test]
#[ignore = "compatibility: needs previous-release"]
fn previous_release_devices_refuse_frozen_payer_among_901_freezes() {
    old_shops_refuse_a_frozen_payer(&["--scope-bits=16"], 900);
}

#[test]
#[ignore = "compatibility: needs previous-release"]
fn payments_settle_between_banks_running_different_releases() {
    let root = tempfile::tempdir().unwrap();
    let north = Previous.gateway(root.path().join("north"));
    let south = Current.gateway(root.path().join("south"));
    init_banks(&[(&north, "North"), (&south, "South")], &[]).unwrap();
    let addresses = [own_address(), own_address()];
    let north = Bank::start(north, 1, addresses[0], Some(addresses[1]));
    let south = Bank::start(south, 2, addresses[1], Some(addresses[0]));

    // Each device connects only to its own bank, so payments and their outcomes must cross the link
    // between the gateways.
    let (asha, binu) = (north.enrol("Asha", Previous, Init), north.enrol("Binu", Previous, Join));
    let (lata, ravi) = (south.enrol("Lata", Current, Init), south.enrol("Ravi", Current, Join));
    for (old, new) in [(&asha, &ravi), (&binu, &lata)] {
        for online in [[true, true], [true, false], [false, true]] {
            settles_after_paying_offline(old, new, online);
        }
    }

    println!("through the gateways only");
    for device in [&asha, &binu, &lata, &ravi] {
        device.disconnect();
        device.connect(true, &[]);
        device.wait_for("a synchronised link", "/v1/peers", |it| it["peers"][0]["in_sync"] == true);
    }
    expect_all(&pay_each_other(&binu, &ravi), "settled");
    expect_all(&pay_each_other(&asha, &lata), "settled");
}

#[test]
#[ignore = "compatibility: needs previous-release"]
fn old_devices_keep_paying_after_a_gateway_upgrade() {
    let root = tempfile::tempdir().unwrap();
    let mut bank = Bank::create(root.path(), Previous);
    let (asha, ravi) = (bank.enrol("Asha", Previous, Init), bank.enrol("Ravi", Previous, Join));
    expect_all(&pay_each_other(&asha, &ravi), "settled");
    link_devices(&asha, &ravi, [false, false]);
    let offline = pay_each_other(&asha, &ravi);
    expect_all(&offline, "received");

    bank.restart_as(Current);
    link_devices(&asha, &ravi, [true, true]);
    expect_all(&offline, "settled");
    expect_all(&pay_each_other(&asha, &ravi), "settled");
    assert_eq!(bank.command(&["audit"])["ok"], true);
}

#[test]
#[ignore = "compatibility: needs previous-release"]
fn old_supplier_is_paid_from_an_advance_before_the_sale_settles() {
    let root = tempfile::tempdir().unwrap();
    let bank = Bank::create(root.path(), Current);
    let shop = bank.enrol("Sita", Current, Init);
    let [asha, supplier] = ["Asha", "Ravi"].map(|name| bank.enrol(name, Previous, Init));
    bank.withdraw_balance("Sita");
    bank.command(&["operate", "provision", "6000", "--currency=INR"]);
    bank.command(&["cover", &shop.author(), "4000", "--advance=2000"]);
    shop.wait_for("the offer", "/v1/cover", |it| it["advance_offered_minor"] == 200_000);
    shop.post("/v1/cover", &json!({ "advance_minor": 200_000 }));
    shop.wait_for("the bank's answer", "/v1/cover", |it| it["advance_pending"] == false);
    shop.wait_for("the loan", "/v1/balance", |it| {
        it["left_minor"] == 100_000 && it["withheld_minor"].as_u64() >= Some(150_000)
    });

    [&shop, &asha, &supplier].into_iter().for_each(Device::disconnect);
    assert_eq!(asha.pay_by_code(&shop, 50_000)["guaranteed"], true);
    let paid = shop.pay_by_code(&supplier, 140_000);
    assert_eq!(json!([paid["kind"], paid["amount_minor"]]), json!(["payment", 140_000]));
    supplier.connect(true, &[]);
    supplier.wait_for("the money", "/v1/balance", |it| it["received_settled_minor"] == 140_000);
    assert_eq!(bank.account("Sita")["advance_spent_minor"], 40_000);

    shop.connect(true, &[]);
    for (name, minor) in [("Asha", 450_000), ("Sita", 10_000), ("Ravi", 640_000)] {
        wait_for_funds(&bank, name, minor);
    }
    assert_eq!(bank.account("Sita")["advance_spent_minor"], 0);
    assert_eq!(bank.command(&["case", "list"])["cases"], json!([]));
    assert_eq!(bank.command(&["debts"])["debts"], json!([]));
    assert_eq!(bank.command(&["audit"])["ok"], true);
}

fn settles_on_every_route(gateway: Release, devices: [(Release, Enrolment); 2]) {
    let root = tempfile::tempdir().unwrap();
    let bank = Bank::create(root.path(), gateway);
    let asha = bank.enrol("Asha", devices[0].0, devices[0].1);
    let ravi = bank.enrol("Ravi", devices[1].0, devices[1].1);

    println!("through the gateway only");
    expect_all(&pay_each_other(&asha, &ravi), "settled");

    settles_after_paying_offline(&asha, &ravi, [true, true]);
    // Devices enrolled with `hundi join` share one proxy to the gateway and go offline together.
    // Relaying through the other device can therefore be tested only if one of them used
    // `hundi init`.
    if !matches!(devices, [(_, Join), (_, Join)]) {
        for online in [[true, false], [false, true]] {
            settles_after_paying_offline(&asha, &ravi, online);
            println!("paid while online: {online:?}");
            expect_all(&pay_each_other(&asha, &ravi), "settled");
        }
    }
    assert_eq!(bank.command(&["audit"])["ok"], true);
}

/// Makes two offline devices pay each other. The devices marked `online` then connect to their
/// gateway and relay for the other, and both payments must settle.
fn settles_after_paying_offline(first: &Device, second: &Device, online: [bool; 2]) {
    println!("paid offline; then online: {online:?}");
    link_devices(first, second, [false, false]);
    let payments = pay_each_other(first, second);
    expect_all(&payments, "received");
    link_devices(first, second, online);
    expect_all(&payments, "settled");
}

/// Asserts that offline shops on the previous release refuse a frozen payer. The shops are enrolled
/// after the freezes, so they must learn of them by synchronising.
fn old_shops_refuse_a_frozen_payer(shop_flags: &[&str], others_frozen: u64) {
    let root = tempfile::tempdir().unwrap();
    let bank = Bank::create(root.path(), Current);
    let stolen = bank.enrol("Asha", Current, Init);
    stolen.disconnect();
    freeze_other_phones(&bank, others_frozen);
    let author = json!(stolen.author());
    bank.command(&["freeze", text(&author), "--reason=lost"]);

    let shops = [("Lata", Init), ("Ravi", Join)].map(|(name, enrolment)| {
        let shop = bank.enrol_with(name, Previous, enrolment, shop_flags);
        let knows = |frozen: &Vec<_>| frozen.contains(&author);
        shop.wait_for("the freeze", "/v1/status", |it| it["frozen"].as_array().is_some_and(knows));
        shop.disconnect();
        shop
    });
    // A device that knows it is frozen signs nothing, so sign the payments before connecting to the
    // shops.
    let payments = shops.each_ref().map(|shop| stolen.pay(shop));
    stolen.connect(false, &shops.each_ref());
    shops.iter().for_each(|shop| shop.connect(false, &[&stolen]));
    for payment in payments {
        assert_eq!(payment.expect("refused")["reason"], "the payer is frozen");
    }
}

/// Freezes `count` new devices. Each has an unexpired spending grant, so its freeze is still
/// relevant to shops.
fn freeze_other_phones(bank: &Bank, count: u64) {
    let account = bank.open_account("Others");
    for number in 0..count {
        let seed = *blake3::hash(&number.to_le_bytes()).as_bytes();
        let author = format!("1-{}", SecretKey::from_seed(&seed).public());
        let key = SealingSecret::from_bytes(&seed).public().to_string();
        let grant =
            json!({ "account": account, "author": author, "sealing_key": key, "limit_minor": 100 });
        bank.post("/v1/grants", &grant);
        bank.post("/v1/freezes", &json!({ "author": author, "reason": "lost" }));
    }
}

/// Connects two devices to each other, and those marked `online` to their gateway too.
fn link_devices(first: &Device, second: &Device, online: [bool; 2]) {
    first.disconnect();
    second.disconnect();
    first.connect(online[0], &[second]);
    second.connect(online[1], &[first]);
}

fn pay_each_other<'a>(first: &'a Device, second: &'a Device) -> [Payment<'a>; 2] {
    [first.pay(second), second.pay(first)]
}

fn expect_all(payments: &[Payment<'_>], state: &str) {
    for payment in payments {
        payment.expect(state);
    }
}

/// Waits until a customer's account and phones together hold this much.
fn wait_for_funds(bank: &Bank, name: &str, minor: u64) {
    until(&format!("{name} has {minor}"), || {
        let it = bank.account(name);
        it["balance_minor"].as_u64().unwrap() + it["reserved_minor"].as_u64().unwrap() == minor
    });
}
