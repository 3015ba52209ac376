//! Upgrades a busy bank of the previous release by the steps in docs/operating/upgrade.md.

use super::network::Enrolment::{Init, Join};
use super::network::Release::{self, Current, Previous};
use super::network::{Bank, Device, text};
use super::{expect_all, link_devices, pay_each_other, wait_for_funds};
use crate::phones::village::{BOXES, Namespaces};
use crate::phones::{pay, request_payment, updates, wait_until_cached};
use crate::terminal::column;
use hundi_kit::Node;
use hundi_kit::wait::until;
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::test_bank::PHONE;
use serde_json::{Value, json};
use std::path::Path;

const MANUAL: &str = include_str!("../../../../docs/operating/upgrade.md");

#[test]
#[ignore = "compatibility: needs previous-release, chromium, page, netns"]
fn documented_upgrade_keeps_wallets_box_payments_and_case() {
    Namespaces::run("upgrade", |street| {
        let (root, driver) = (tempfile::tempdir().unwrap(), Driver::alone().unwrap());
        let root = root.path();
        let mut bank = Bank::create_with_wallet(root, Previous);
        let start_box = |release: Release| {
            let node = Node::new(release.programs().hundi, root.join("box"));
            street.at_box(|| node.start(&["--near", BOXES[0]]))
        };
        let box_node = Node::new(Previous.programs().hundi, root.join("box"));
        box_node.join(bank.node(), 1).unwrap();
        let mut village_box = start_box(Previous);
        let box_name = street.at_box(|| box_node.run(&["box"]))["names"][0].take();
        let [shop, meena] = ["Tea Stall", "Meena"].map(|it| join(&bank, &driver, it, &box_name));
        let (asha, binu) = (bank.enrol("Asha", Previous, Init), bank.enrol("Binu", Previous, Join));
        let cheat = double_spend(&bank, [&asha, &binu]);
        let cases = |bank: &Bank| column(&bank.command(&["case", "list"])["cases"], "author");
        until("the case is open", || cases(&bank) == [json!(cheat)]);

        println!("payments that the old gateway never sees");
        link_devices(&asha, &binu, [false, false]);
        let mut unsettled = Vec::from(pay_each_other(&asha, &binu));
        sell(&shop, &meena, "70", root);
        upgrade_by_manual(&mut bank, root, || {
            unsettled.extend(pay_each_other(&asha, &binu));
            sell(&shop, &meena, "20", root);
            expect_all(&unsettled, "received");
        });

        println!("old devices and the new gateway");
        link_devices(&asha, &binu, [true, true]);
        expect_all(&unsettled, "settled");
        expect_all(&pay_each_other(&asha, &binu), "settled");
        sell(&shop, &meena, "5", root);
        wait_for_funds(&bank, "Tea Stall", 509_500);

        println!("a new box and shop, and an old payer");
        village_box.stop().unwrap();
        let _village_box = start_box(Current);
        updates::install_and_reload(&shop);
        shop.press("More").unwrap();
        shop.sees(&format!("hundi {}", env!("CARGO_PKG_VERSION"))).unwrap();
        shop.press("Back").unwrap();
        bank.set_public_open(false);
        sell(&shop, &meena, "3", root);
        bank.set_public_open(true);
        wait_for_funds(&bank, "Tea Stall", 509_800);
        wait_for_funds(&bank, "Meena", 490_200);
        shop.press("All payments").unwrap();
        shop.until(|| Ok(shop.text()?.matches("●●●").count() == 4), "four paid sales").unwrap();

        println!("the old gateway's case, once its payees can no longer claim");
        bank.advance(11);
        assert_eq!(cases(&bank), [json!(cheat)]);
        bank.command(&["case", "close", &cheat]);
        for (name, minor) in [("Asha", 501_000), ("Binu", 501_000), ("Mallory", 498_000)] {
            wait_for_funds(&bank, name, minor);
        }
        assert_eq!(bank.command(&["audit"])["ok"], true);
    });
}

/// Runs the commands of "Upgrade a bank", and `meanwhile` once the gateway has stopped. The test's
/// own process and programs stand in for systemd and apt.
fn upgrade_by_manual(bank: &mut Bank, root: &Path, mut meanwhile: impl FnMut()) {
    let section = MANUAL.split("\n## ").find(|it| it.starts_with("Upgrade a bank\n")).unwrap();
    let blocks = section.split("```sh").skip(1).map(|it| it.split("```").next().unwrap());
    for line in blocks.flat_map(str::lines).map(str::trim).filter(|it| !it.is_empty()) {
        println!("$ {line}");
        let line = line.replace("/mnt/second/hundi", root.to_str().unwrap());
        match Vec::from_iter(line.split(' '))[..] {
            ["bank()", ..] => {}
            ["bank" | "hundi-gateway", ref args @ ..] => drop(bank.node().print(args).unwrap()),
            ["systemctl", "stop", "hundi-gateway"] => {
                bank.stop();
                meanwhile();
            }
            ["apt", "install", _] => bank.install(Current),
            ["systemctl", "start", "hundi-gateway"] => bank.start_again(),
            ["until", "bank", "status;", ..] => {
                until("the gateway answers", || bank.node().run(&["status"]).is_ok());
            }
            _ => panic!("the drill does not know this step: {line}"),
        }
    }
    let status = bank.command(&["status"]);
    assert_eq!(status["version"], env!("CARGO_PKG_VERSION"));
    assert_eq!(status["upgrade"]["format"], hundi_journal::event::FORMAT);
    assert_eq!(status["upgrade"]["is_pending"], false);
}

/// Enrols a web wallet with 5,000.00, and connects it to the village box.
fn join<'d>(bank: &Bank, driver: &'d Driver, name: &str, village_box: &Value) -> Window<'d> {
    let phone = driver.open(PHONE, false).unwrap();
    let invited = bank.command(&["invite", name, "--limit=1000", "--fund=5000"]);
    phone.go(text(&invited["url"])).unwrap();
    phone.press("Join").unwrap();
    phone.sees("Read this to your bank").unwrap();
    let digits = phone.run("return document.querySelector('.digits').textContent").unwrap();
    bank.command(&["confirm", text(&digits)]);
    phone.sees("₹1,000 until").unwrap();
    phone.has_name().unwrap();
    wait_until_cached(&phone);
    phone.answers("local-network", true).unwrap();
    let origin = phone.run("return location.origin").unwrap();
    phone.go(&format!("{}/?box={}", text(&origin), text(village_box))).unwrap();
    phone.press("Use the box").unwrap();
    phone.sees("The box is in reach").unwrap();
    phone.press("Back").unwrap();
    phone
}

/// Lets Mallory spend the same 10.00 at both payees, who then go online. Returns her author ID.
fn double_spend(bank: &Bank, payees: [&Device; 2]) -> String {
    let mut mallory = bank.enrol("Mallory", Previous, Init);
    mallory.disconnect();
    let copy = mallory.copy("Copy");
    for (payer, payee) in [&mallory, &copy].into_iter().zip(payees) {
        payee.disconnect();
        payer.connect(false, &[payee]);
        payee.connect(false, &[payer]);
        payer.pay(payee).expect("received");
        payer.disconnect();
        payee.disconnect();
    }
    payees.iter().for_each(|payee| payee.connect(true, &[]));
    mallory.author()
}

/// Makes a sale that reaches the shop through the box, or through the bank if both are online.
fn sell(shop: &Window<'_>, payer: &Window<'_>, rupees: &str, root: &Path) {
    let code = root.join("code.png");
    request_payment(shop, rupees, "tea", &code);
    pay(payer, &code, &format!("Pay ₹{rupees}"));
    shop.sees("from Meena").unwrap();
    shop.press("Next customer").unwrap();
    payer.press("Done").unwrap();
}
