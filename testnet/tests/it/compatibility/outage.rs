//! The previous release's leftovers of a long outage: payments that its bank rejected as late, and
//! phones that deleted entries which the bank never saw.

use super::network::Enrolment::Join;
use super::network::Release::{Current, Previous};
use super::network::{Bank, Device, text};
use super::{expect_all, link_devices};
use crate::terminal::{Terminal, column};
use hundi_kit::wait::until;
use serde_json::Value;
use std::path::Path;

/// Numbers of deleted payments: a few, and as many as a phone may leave unsettled.
const DELETED: [u64; 2] = [3, 10];

#[test]
#[ignore = "compatibility: needs previous-release"]
fn kept_network_lists_rejected_payment_without_charging_it() {
    let root = tempfile::tempdir().unwrap();
    let (dir, programs) = (root.path(), Previous.programs().hundi.with_file_name(""));
    let (old, new) = (Terminal { dir, programs }, Terminal::new(dir));
    let up = "hundi-town up --phones 2 --dir kept";
    let wait = |it: &Terminal<'_>| it.run("hundi-town wait --timeout 600")["payments"].take();
    let _old_network = old.up(up);
    for action in ["offline village-1", "pay asha ravi 30", "advance 12d", "online village-1"] {
        old.run(&format!("hundi-town {action}"));
    }
    let late = wait(&old);
    assert_eq!(column(&late, "state"), ["rejected"]);
    old.run("hundi-town down");

    let _new_network = new.up(up);
    let gateway = |args| new.run(&format!("hundi-gateway --dir kept/nodes/01-bank-1 {args}"));
    let phones = |field| column(&new.run("hundi-town status")["phones"], field);
    gateway("upgrade");
    // Without an address, this works only for a phone that has joined its bank.
    new.run("hundi --dir kept/nodes/02-asha account");
    until("Asha has a limit", || phones("can_pay_minor")[0] != 0);
    new.run("hundi-town pay asha ravi 1");
    assert_eq!(column(&wait(&new), "state"), ["settled", "rejected"]);
    assert_eq!(phones("balance_minor"), [499_900, 500_100]);
    assert_eq!(column(&gateway("debts --rejected")["debts"], "id"), column(&late, "id"));
    assert!(column(&gateway("debts")["debts"], "id").is_empty());
    assert_eq!(gateway("audit")["ok"], true);
}

#[test]
#[ignore = "compatibility: needs previous-release"]
fn updated_stuck_phone_pays_its_deleted_entries() {
    for count in DELETED {
        let root = tempfile::tempdir().unwrap();
        let (bank, [mut asha, ravi]) = strand(root.path(), count);
        asha.restart_as(Current, &bank);
        pay_again(&asha, &ravi);
        asha.wait_for("every outcome", "/v1/history", |it| in_state(it, "settled") == count + 1);
        assert_paid(&bank, count + 1);
    }
}

#[test]
#[ignore = "compatibility: needs previous-release"]
fn old_stuck_phone_pays_again_and_shows_nothing_unpaid_as_settled() {
    for count in DELETED {
        let root = tempfile::tempdir().unwrap();
        let (mut bank, [mut asha, mut ravi]) = strand(root.path(), count);
        // The bank skips the gap at a renewal request, which can be 12 hours away. A grant that
        // it issues just before that request makes no room for the gap, so it may take two.
        let requests = |it: &Device| count_rows(&it.get("/v1/history"), "grant request", "settled");
        let can_pay = |it: &Device| it.get("/v1/balance")["can_pay_now_minor"] != 0;
        for _ in 0..2 {
            let before = requests(&asha);
            bank.advance(1);
            asha.restart_as(Previous, &bank);
            until("a renewal", || requests(&asha) > before || before > 0 && can_pay(&asha));
        }
        ravi.restart_as(Previous, &bank);
        pay_again(&asha, &ravi);
        assert_paid(&bank, 1);
        for phone in [&asha, &ravi] {
            assert_eq!(in_state(&phone.get("/v1/history"), "settled"), 1);
        }
        // The entries that the bank has skipped are still paid after an update.
        asha.restart_as(Current, &bank);
        asha.wait_for("every outcome", "/v1/history", |it| in_state(it, "settled") == count + 1);
        assert_paid(&bank, count + 1);
    }
}

/// Lets Asha pay Ravi `count` times on the previous release, and cuts them off until both have
/// deleted the entries. They come back online, and then their bank is upgraded.
fn strand(root: &Path, count: u64) -> (Bank, [Device; 2]) {
    let mut bank = Bank::create(root, Previous);
    let mut phones = ["Asha", "Ravi"].map(|name| bank.enrol(name, Previous, Join));
    link_devices(&phones[0], &phones[1], [false, false]);
    expect_all(&Vec::from_iter((0..count).map(|_| phones[0].pay(&phones[1]))), "received");
    bank.advance(20);
    // A file brings the bank's time, and takes no payment back.
    let file = root.join("records.hundi").display().to_string();
    for phone in &mut phones {
        phone.restart_as(Previous, &bank);
        until("the payments lapse", || {
            bank.command(&["records", &file]);
            phone.command(&["import", &file]);
            in_state(&phone.get("/v1/history"), "lapsed") == count
        });
    }
    link_devices(&phones[0], &phones[1], [true, true]);
    phones[0].wait_for("a new grant", "/v1/balance", |it| it["granted_minor"] != 0);
    // A renewal request that the phone has signed meanwhile counts as unsettled too.
    assert!(phones[0].get("/v1/balance")["payments_left"].as_u64().unwrap() <= 10 - count);
    assert_paid(&bank, 0);
    bank.restart_as(Current);
    bank.command(&["upgrade"]);
    (bank, phones)
}

/// Waits until Asha can pay, and settles one payment that she makes offline.
fn pay_again(asha: &Device, ravi: &Device) {
    asha.wait_for("a usable limit", "/v1/balance", |it| it["can_pay_now_minor"] != 0);
    link_devices(asha, ravi, [false, false]);
    let payment = asha.pay(ravi);
    payment.expect("received");
    link_devices(asha, ravi, [true, true]);
    payment.expect("settled");
}

fn in_state(history: &Value, state: &str) -> u64 {
    count_rows(history, "payment", state)
}

fn count_rows(history: &Value, kind: &str, state: &str) -> u64 {
    let rows = history["payments"].as_array().unwrap().iter();
    rows.filter(|row| row["kind"] == kind && row["state"] == state).count() as u64
}

/// Asserts that the bank has moved exactly `count` payments from Asha to Ravi.
fn assert_paid(bank: &Bank, count: u64) {
    for account in bank.command(&["account", "list"])["accounts"].as_array().unwrap() {
        let held = ["balance_minor", "reserved_minor"].map(|it| account[it].as_u64().unwrap());
        let expected = match text(&account["name"]) {
            "Asha" => 500_000 - count * 1_000,
            _ => 500_000 + count * 1_000,
        };
        assert_eq!(held.iter().sum::<u64>(), expected, "{account}");
    }
    assert_eq!(bank.command(&["audit"])["ok"], true);
}
