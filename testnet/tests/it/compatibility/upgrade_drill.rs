//! Upgrades a busy bank of the previous release by the steps in docs/operating/upgrade.md and the
//! changelog.

use super::network::Enrolment::{Init, Join};
use super::network::Release::{self, Current, Previous};
use super::network::{Bank, Device, text};
use super::{expect_all, link_devices, pay_each_other, wait_for_funds};
use crate::phones::village::{BOXES, Namespaces};
use crate::phones::{pay, request_payment, updates, wait_until_cached};
use crate::terminal::column;
use hundi_gateway_runtime::recovery::encrypted::make_identity;
use hundi_kit::Node;
use hundi_kit::files::{configure, make_dir};
use hundi_kit::wait::until;
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::test_bank::PHONE;
use serde_json::{Value, json};
use std::path::Path;

const MANUAL: &str = include_str!("../../../../docs/operating/upgrade.md");

#[test]
#[ignore = "compatibility: needs previous-release, chromium, page, netns"]
fn documented_upgrade_keeps_wallets_box_payments_cover_and_debts() {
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
        let payees = [("Asha", Init), ("Ravi", Init), ("Binu", Join), ("Lata", Init)];
        let [asha, ravi, binu, lata] = payees.map(|(name, how)| bank.enrol(name, Previous, how));
        bank.command(&["operate", "provision", "4000", "--currency=INR"]);
        for covered in [&binu, &lata] {
            bank.command(&["cover", &covered.author(), "2000"]);
            assert_eq!(covered.renew_cover(&bank)["active"], true);
        }

        println!("Asha is paid, Ravi is owed, Binu claims, and Lata stays offline");
        let cheat = double_spend(&bank, [&asha, &ravi, &binu, &lata]);
        asha.connect(true, &[]);
        wait_for_funds(&bank, "Asha", 550_000);
        ravi.connect(true, &[]);
        let cases = |bank: &Bank| column(&bank.command(&["case", "list"])["cases"], "author");
        until("the case is open", || cases(&bank) == [json!(cheat)]);
        claim(&bank, &binu, "Binu");
        until("Mallory owes Ravi and the bank", || debts(&bank).len() == 2);
        let owed = debts(&bank);

        println!("payments that the old gateway never sees");
        link_devices(&asha, &binu, [false, false]);
        let mut unsettled = Vec::from(pay_each_other(&asha, &binu));
        sell(&shop, &meena, "70", root);
        upgrade_by_manual(&mut bank, root, || {
            unsettled.extend(pay_each_other(&asha, &binu));
            sell(&shop, &meena, "20", root);
            expect_all(&unsettled, "received");
        });
        assert_eq!(debts(&bank), owed);
        wait_for_funds(&bank, "Ravi", 500_000);

        println!("old devices and the new gateway");
        link_devices(&asha, &binu, [true, true]);
        expect_all(&unsettled, "settled");
        expect_all(&pay_each_other(&asha, &binu), "settled");
        sell(&shop, &meena, "5", root);
        wait_for_funds(&bank, "Tea Stall", 509_500);
        claim(&bank, &lata, "Lata");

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
        bank.command(&["account", "fund", text(&bank.account("Mallory")["account"]), "2000"]);
        bank.command(&["case", "close", &cheat]);
        until("Mallory has repaid everybody", || debts(&bank).is_empty());
        for (name, _) in payees {
            wait_for_funds(&bank, name, 550_000);
        }
        wait_for_funds(&bank, "Mallory", 100_000);
        assert_eq!(bank.command(&["audit"])["ok"], true);
    });
}

/// Runs the commands of "Upgrade a bank" between the changelog's steps, and `meanwhile` once the
/// gateway has stopped. The test's own process and programs stand in for systemd and apt.
fn upgrade_by_manual(bank: &mut Bank, root: &Path, mut meanwhile: impl FnMut()) {
    let (second, key) = (root.join("second"), root.join("backup-key.txt"));
    make_dir(&second).unwrap();
    let settings = format!(
        "mirror = '{0}/mirror.sqlite'\noperations_file = '{0}/operations'\nbackup_recipients = '{1}'",
        second.display(),
        make_identity(&key).unwrap()
    );
    configure(&bank.node().dir, &settings).unwrap();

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
    // A test bank always has findings, but a key that opens no backup gets no report.
    let doctor = bank.node().command(&["--json", "doctor", "--identity"]).arg(key).output();
    let report: Value = serde_json::from_slice(&doctor.unwrap().stdout).unwrap();
    assert!(report["findings"].is_array(), "{report}");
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

/// Lets copies of Mallory's phone spend the same 500.00 at each payee, who is left offline. She has
/// only the 1,000.00 of her limit. Returns her author ID.
fn double_spend(bank: &Bank, payees: [&Device; 4]) -> String {
    let mut mallory = bank.enrol("Mallory", Previous, Init);
    bank.withdraw_balance("Mallory");
    mallory.disconnect();
    for (number, payee) in payees.into_iter().enumerate() {
        payee.disconnect();
        mallory.copy(&format!("Copy-{number}")).pay_by_code(payee, 50_000);
    }
    mallory.author()
}

/// Connects a covered payee of the double spend, and waits until the bank has paid its claim.
fn claim(bank: &Bank, payee: &Device, name: &str) {
    payee.connect(true, &[]);
    // A device that has joined its bank claims by itself.
    payee.wait_for("a claim", "/v1/cover", |it| it["claims_due"] != 0 || it["used_minor"] != 0);
    payee.renew_cover(bank);
    wait_for_funds(bank, name, 550_000);
}

/// Returns the unpaid sales, sorted.
fn debts(bank: &Bank) -> Vec<String> {
    let listed = bank.command(&["debts"]);
    let fields = ["account", "payee", "owed_minor", "set_aside_minor", "paid_by"];
    let rows = listed["debts"].as_array().unwrap().iter();
    let mut rows = Vec::from_iter(rows.map(|row| json!(fields.map(|it| &row[it])).to_string()));
    rows.sort_unstable();
    rows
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
