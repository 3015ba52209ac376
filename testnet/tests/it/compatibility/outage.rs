//! Payments that the previous release's phones signed before a long outage, during which their bank
//! was upgraded.

use super::network::Bank;
use super::network::Enrolment::Join;
use super::network::Release::{Current, Previous};
use super::{expect_all, link_devices, wait_for_funds};
use crate::terminal::{Terminal, column};
use hundi_kit::wait::until;

#[test]
#[ignore = "compatibility: needs previous-release"]
fn kept_network_settles_late_payment_of_previous_release() {
    let root = tempfile::tempdir().unwrap();
    let (dir, programs) = (root.path(), Previous.programs().hundi.with_file_name(""));
    let (old, new) = (Terminal { dir, programs }, Terminal::new(dir));
    let up = "hundi-town up --phones 2 --dir kept";
    let _old_network = old.up(up);
    for action in ["offline village-1", "pay asha ravi 30", "advance 12d", "down"] {
        old.run(&format!("hundi-town {action}"));
    }

    let _new_network = new.up(up);
    let phones = |field| column(&new.run("hundi-town status")["phones"], field);
    new.run("hundi-town online village-1");
    until("Asha has a limit", || phones("can_pay_minor")[0] != 0);
    new.run("hundi-town pay asha ravi 1");
    let payments = new.run("hundi-town wait --timeout 600")["payments"].take();
    assert_eq!(column(&payments, "state"), ["settled", "settled"]);
    assert_eq!(phones("balance_minor"), [496_900, 503_100]);
    assert_eq!(new.run("hundi-gateway --dir kept/nodes/01-bank-1 audit")["ok"], true);
}

#[test]
#[ignore = "compatibility: needs previous-release"]
fn old_phones_settle_late_payments_and_pay_again() {
    let root = tempfile::tempdir().unwrap();
    let mut bank = Bank::create(root.path(), Previous);
    let [mut asha, mut ravi] = ["Asha", "Ravi"].map(|name| bank.enrol(name, Previous, Join));
    link_devices(&asha, &ravi, [false, false]);
    expect_all(&[(); 3].map(|()| asha.pay(&ravi)), "received");
    bank.advance(20);
    bank.restart_as(Current);
    asha.restart_as(Previous, &bank);
    ravi.restart_as(Previous, &bank);

    link_devices(&asha, &ravi, [true, true]);
    wait_for_funds(&bank, "Ravi", 503_000);
    asha.wait_for("a usable limit", "/v1/balance", |it| it["can_pay_now_minor"] != 0);
    link_devices(&asha, &ravi, [false, false]);
    let payment = asha.pay(&ravi);
    payment.expect("received");
    link_devices(&asha, &ravi, [true, true]);
    payment.expect("settled");
    wait_for_funds(&bank, "Asha", 496_000);
    wait_for_funds(&bank, "Ravi", 504_000);
    assert_eq!(bank.command(&["audit"])["ok"], true);
}
