//! Compatibility with bank data from earlier releases. Every kind of escrow hold still pays out,
//! from a data directory or a backup, and the state of later journal formats is preserved.

mod copies;

use crate::client::Api;
use crate::command_line::{command, json, lose_stores};
use crate::desk::{agree, deed, member};
use crate::events::text;
use crate::gateway::{
    DAY, Running, Setup, advance, audited, balance, keep_in_directory, open, until,
};
use crate::offline_orders::Sale;
use crate::orders::Order;
use crate::payapp::App;
use hundi_gateway_runtime::config::BackOffice;
use hundi_gateway_types::base::clock::Clock;
use hundi_ledger::id::Serial;
use hundi_ledger::record::item::Item;
use hundi_node::container;
use hundi_node::home::Home;
use serde_json::{Value, json};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Returns the release fixture directories that include `file`.
fn releases(file: &str) -> Vec<PathBuf> {
    let all = fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../testnet/released")).unwrap();
    let all: Vec<_> =
        all.map(|it| it.unwrap().path()).filter(|it| it.join(file).exists()).collect();
    assert!(!all.is_empty());
    all
}

fn unpack(release: &Path) -> tempfile::TempDir {
    extract(&release.join("holds.tar.xz"))
}

pub fn extract(archive: &Path) -> tempfile::TempDir {
    let into = tempfile::tempdir().unwrap();
    let mut tar = Command::new("tar");
    assert!(tar.arg("-xJf").arg(archive).arg("-C").arg(into.path()).status().unwrap().success());
    into
}

fn stored(release: &Path) -> Value {
    serde_json::from_slice(&fs::read(release.join("holds.json")).unwrap()).unwrap()
}

fn clock_at(time: i64) -> Clock {
    let clock = Clock::movable();
    clock.offset().unwrap().set_skew(time - clock.now().cast_signed());
    clock
}

/// Runs `test` against a stored bank, which starts stopped, with the clock set to `time`.
fn run_stopped(time: i64, dir: &Path, test: impl FnOnce(&Running, Api)) {
    let clock = clock_at(time);
    keep_in_directory();
    Setup { desk: BackOffice::default(), compat: Some("payapp"), clock, ..Setup::default() }
        .run_in(&Home::open(dir).unwrap(), Box::new(test));
}

/// Like [`run_stopped`], but resumes the bank first.
fn run(time: i64, dir: &Path, test: impl FnOnce(&Api, Api)) {
    run_stopped(time, dir, |gateway, people| {
        gateway.api.ok("/v1/resume", &json!({}));
        test(&gateway.api, people);
    });
}

/// Pays out each of the stored bank's escrow holds, and checks the results.
fn every_hold_pays(release: &Path, dir: &Path) {
    let stored = stored(release);
    let time = stored["time"].as_i64().unwrap();
    run_stopped(time, dir, |Running { api: bank, earlier, .. }, people| {
        let app = App::at(earlier.as_ref().unwrap());
        bank.ok("/v1/resume", &json!({}));
        assert_eq!(bank.read("/v1/upgrade")["is_pending"], false);
        // The fixtures list the holds without the standard fields, and call their `id` `account`.
        let mut holds = bank.read("/v1/holds");
        for balance in holds["holds"].as_array_mut().unwrap() {
            let fields = balance.as_object_mut().unwrap();
            let id = fields.remove("id").unwrap();
            fields.insert("account".to_owned(), id);
            let is_new = |name: &str| ["id", "status", "created_at", "expires_at"].contains(&name);
            fields.retain(|name, _| !is_new(name));
            balance["hold"].as_object_mut().unwrap().retain(|name, _| !is_new(name));
        }
        assert_eq!(holds, stored["holds"]);

        let take = |at: usize, code: &str| {
            let voucher = json!({ "account": stored["accounts"]["shop"], "code": stored["vouchers"][at][code] });
            bank.post("/v1/vouchers/take", &voucher)
        };
        assert_eq!(take(0, "code").1["code"], "voucher-had");
        assert_eq!([take(1, "code").0, take(2, "short_code").0], [200; 2]);
        bank.ok(&format!("/v1/reviews/{}/clear", text(&stored["review"])), &json!({}));
        let login = people.ok(
            "/v1/logins",
            &json!({ "phone": stored["share"]["phone"], "password": stored["password"] }),
        );
        let accept = format!("/v1/requests/{}/accept", text(&stored["share"]["request"]));
        people.with_token(text(&login["token"])).ok(&accept, &json!({}));
        let chai = app.login("chai@example.org", text(&stored["password"]));
        chai.post("/api/sync/transactions", &json!({ "transactions": [stored["token"]] }));

        let balances = ["asha", "ravi", "meena", "shop", "chai"]
            .map(|it| balance(bank, text(&stored["accounts"][it])));
        assert_eq!(balances, [270_500, 99_800, 99_700, 230_000, 5_000]);
        audited(bank);
    });
}

#[test]
#[ignore = "quick: needs xz"]
fn holds_in_old_release_data_directory_still_pay_out() {
    for release in releases("holds.json") {
        let unpacked = unpack(&release);
        every_hold_pays(&release, &unpacked.path().join("bank"));
    }
}

#[test]
#[ignore = "quick: needs xz"]
fn holds_in_old_release_backup_still_pay_out() {
    for release in releases("holds.json") {
        let unpacked = unpack(&release);
        let [dir, backup] = ["bank", "backup"].map(|it| unpacked.path().join(it));
        lose_stores(&dir);
        json(&dir, &["rebuild", "--from-backup", backup.to_str().unwrap()]);
        let operations = unpacked.path().join("operations");
        let dry_run =
            json(&dir, &["rebuild", "--dry-run", "--operations", operations.to_str().unwrap()]);
        assert_eq!([&dry_run["missing"], &dry_run["frozen_holds"]], [&json!([]); 2]);
        every_hold_pays(&release, &dir);
    }
}

/// Returns the fixture of the last release with journal format 1, which kept the terms of holds in
/// the customer database.
fn format_1() -> PathBuf {
    releases("holds.json").into_iter().find(|it| it.ends_with("2026-12-27")).unwrap()
}

#[test]
#[ignore = "quick: needs xz"]
fn holds_with_lost_terms_pay_out_after_database_restore() {
    let unpacked = unpack(&format_1());
    let [dir, backup] = ["bank", "backup"].map(|it| unpacked.path().join(it));
    fs::remove_file(dir.join("register.sqlite")).unwrap();
    let rebuilt = command(&dir, &["--json", "rebuild", "--dry-run"]).output().unwrap();
    let report: Value = serde_json::from_slice(&rebuilt.stdout).unwrap();
    assert_eq!(
        (rebuilt.status.code(), report["frozen_holds"].as_array().unwrap().len()),
        (Some(1), 4)
    );
    let stored = stored(&format_1());
    let voucher =
        json!({ "account": stored["accounts"]["shop"], "code": stored["vouchers"][1]["code"] });
    run(stored["time"].as_i64().unwrap(), &dir, |bank, _| {
        assert_eq!(bank.post("/v1/vouchers/take", &voucher).1["code"], "voucher-frozen");
    });
    let report = json(&dir, &["rebuild", "--register", backup.to_str().unwrap()]);
    assert_eq!([&report["frozen_holds"], &report["unnamed_accounts"]], [&json!([]); 2]);
    assert!(["people.part-wal", "people.part-shm"].iter().all(|it| !dir.join(it).exists()));
    every_hold_pays(&format_1(), &dir);
}

#[test]
#[ignore = "quick: needs xz"]
fn frozen_holds_never_expire_and_need_two_admins_to_void() {
    let unpacked = unpack(&format_1());
    let dir = unpacked.path().join("bank");
    fs::remove_file(dir.join("register.sqlite")).unwrap();
    run(stored(&format_1())["time"].as_i64().unwrap(), &dir, |bank, _| {
        advance(bank, 40 * DAY);
        assert_eq!(bank.read("/v1/status")["frozen_holds"], 4);
        assert_eq!(bank.post("/v1/holds/686f6c643a2000000000000000000000/void", &json!({})).0, 404);
        let [one, other] = ["meera", "sita"].map(|login| member(bank, login, "admin"));
        for hold in bank.read("/v1/holds")["holds"].as_array().unwrap() {
            let (path, payer) = (
                format!("/v1/holds/{}/void", text(&hold["id"])),
                text(&hold["deposits"][0]["account"]),
            );
            let asked = deed(&one, &path, json!({}), "no backup has it");
            let before = balance(bank, payer);
            assert_eq!(agree(&other, &asked).0, 200);
            assert_eq!(balance(bank, payer) - before, hold["held_minor"]);
            assert_eq!(bank.ok(&path, &json!({}))["returned"], json!([]));
        }
        assert_eq!(bank.read("/v1/status")["frozen_holds"], 0);
        audited(bank);
    });
}

#[test]
#[ignore = "quick: needs xz"]
fn journal_format_3_bank_keeps_aliases_and_policies() {
    const STORED_AT: i64 = 1_798_446_600;
    let unpacked = extract(&format_1().with_file_name("2026-12-28-format-3").join("family.tar.xz"));
    run(STORED_AT, &unpacked.path().join("bank"), |bank, people| {
        let [asha, minor] = ["98765 43210", "98765 43212"].map(|phone| {
            let login = json!({ "phone": phone, "password": "correct horse battery staple" });
            people.with_token(text(&people.ok("/v1/logins", &login)["token"]))
        });
        let pay = |to| minor.move_by(to, "/v1/payments", &json!({ "to": to, "amount_minor": 1 }));
        assert_eq!(pay("@asha.old").1["code"], "alias-ended", "rotated");
        assert_eq!(pay("@asha.gone").1["code"], "alias-ended", "revoked");
        assert_eq!(pay("98765 43213").1["code"], "policy-category-denied");
        assert_eq!(asha.read("/v1/aliases")["aliases"][0]["handle"], "@asha.new");
        assert_eq!(asha.read("/v1/delegations")["delegations"][0]["left_today_minor"], 2_000);
        assert_eq!(asha.read("/v1/consents")["consents"][0]["purpose"], "Budget");
        let payment = &asha.read("/v1/statements/combined/lines")["lines"][1];
        assert_eq!(payment["label"]["tags"], json!(["groceries"]));
        let cancelled = &asha.read("/v1/vouchers")["sheets"][0];
        assert_eq!(cancelled["state"], "stopped");
        assert_eq!(cancelled["returned_minor"], 0, "it stays funded for offline shops");
        audited(bank);
    });
}

fn at_format_4(test: impl FnOnce(&Api, Api)) {
    const STORED_AT: i64 = 1_798_458_960;
    let unpacked = extract(&format_1().with_file_name("2026-12-28-format-4").join("orders.tar.xz"));
    run(STORED_AT, &unpacked.path().join("bank"), test);
}

#[test]
#[ignore = "quick: needs xz"]
fn journal_format_4_bank_keeps_its_orders() {
    at_format_4(|bank, people| {
        let [asha, shop] = ["98765 43210", "98765 43211"].map(|phone| {
            let login = json!({ "phone": phone, "password": "correct horse battery staple" });
            people.with_token(text(&people.ok("/v1/logins", &login)["token"]))
        });
        let order = |reference: &str| {
            let found = &shop.read(&format!("/v1/orders?reference={reference}"))["orders"][0];
            assert_eq!(found["metadata"]["cart"], "9");
            Order { shop: shop.clone(), id: text(&found["id"]).to_owned() }
        };
        assert_eq!(order("open").pay(&asha), "paid");
        assert_eq!(order("cancelled").pay(&asha), "order-cancelled");
        assert_eq!(order("authorized").capture(Some(600)), "paid");
        assert_eq!(order("refunded").read()["refunded_minor"], 300);
        assert_eq!(order("refunded").refund("rest", None), "succeeded");
        let checkout = people.read(&format!("/v1/checkout/{}", order("offline").id));
        assert!(text(&checkout["wallet_url"]).contains("&pay="), "it has an offline request");
        let till = &shop.read("/v1/settlements/today")["tills"][0];
        assert_eq!((&till["name"], &till["net_minor"]), (&json!("Front"), &json!(1_600)));
        let links = &shop.read("/v1/payment-links")["payment_links"];
        assert_eq!([&links[0]["status"], &links[1]["status"]], ["inactive", "active"]);
        audited(bank);
    });
}

#[test]
#[ignore = "quick: needs xz"]
fn terminal_with_name_in_its_grant_is_still_paid() {
    at_format_4(|bank, people| {
        let network = bank.read("/v1/status")["network"].as_str().unwrap().parse().unwrap();
        let records = container::decode(&bank.download("/v1/records")).unwrap().items;
        let named = records.iter().find_map(|it| match Item::decode(&network, it).unwrap() {
            Item::Grant(it) if it.serial == Serial::ENROLMENT && it.is_named() => Some(it),
            _ => None,
        });
        let login = json!({ "phone": "98765 43211", "password": "correct horse battery staple" });
        let shop = people.with_token(text(&people.ok("/v1/logins", &login)["token"]));
        let (mut sale, old) = (Sale::new(bank, &shop, "new"), named.unwrap());
        assert!(sale.code.grant.as_ref().unwrap().is_card());
        assert_ne!(sale.code.request.payee, old.author);
        (sale.code.request.payee, sale.code.request.payee_sealing) =
            (old.author, old.author_sealing);
        let (mut payer, _) = open(bank, "Payer", 31, 5_000, 5_000);
        assert_eq!(sale.show(&[&sale.sign(&mut payer, 1_000)]), "paid");
        audited(bank);
    });
}

/// The fixture is a copy, so its bank is stopped.
#[test]
#[ignore = "quick: needs xz"]
fn stopped_bank_takes_a_pause_and_upgrades_when_it_resumes() {
    let unpacked = unpack(&format_1());
    let stored = stored(&format_1());
    let (dir, time) = (unpacked.path().join("bank"), stored["time"].as_i64().unwrap());
    let account = format!("/v1/accounts/{}", text(&stored["accounts"]["asha"]));
    run_stopped(time, &dir, |Running { api: bank, .. }, _| {
        bank.ok(&format!("{account}/pause"), &json!({}));
        assert_eq!(bank.post("/v1/upgrade", &json!({})).1["code"], "bank-stopped");
        assert_eq!(bank.read("/v1/upgrade")["format"], 1);
        bank.ok("/v1/resume", &json!({}));
        assert_eq!(bank.read("/v1/upgrade")["is_pending"], false);
    });

    // Only the journal can bring the pause back.
    fs::remove_file(dir.join("register.sqlite")).unwrap();
    run(time, &dir, |bank, _| {
        assert_eq!(bank.read(&format!("{account}/details"))["paused"]["by"], "bank");
    });
}

/// The stored bank has a cash debt of 3,200 and a reversed deposit of 99,700, both partly collected,
/// and a deposit of 300 under the idempotency key `slip 7`.
#[test]
#[ignore = "quick: needs xz"]
fn journal_format_13_bank_keeps_its_debts_and_idempotency_keys() {
    let unpacked = extract(&format_1().with_file_name("2027-01-05-format-13").join("debts.tar.xz"));
    let stored = fs::read(unpacked.path().join("debts.json")).unwrap();
    let stored: Value = serde_json::from_slice(&stored).unwrap();
    run(stored["time"].as_i64().unwrap(), &unpacked.path().join("bank"), |bank, _| {
        for (debtor, owed) in [("cash_debtor", 3_200), ("external_debtor", 99_700)] {
            let account = format!("/v1/accounts/{}", text(&stored[debtor]));
            until(bank, &account, |it| it["owes_minor"] == owed);
            let fund =
                |minor| bank.ok(&format!("{account}/fund"), &json!({ "amount_minor": minor }));
            assert_eq!(fund(200)["owes_minor"], owed - 200);
            assert_eq!(fund(owed)["balance_minor"], 200);
        }
        let payment = format!("/v1/external-payments/{}", text(&stored["external_payment"]));
        let steps = crate::external::books::steps(&bank.read(&payment));
        assert_eq!(steps[steps.len() - 2..], ["recovery -200", "recovery -99500"]);

        let (core, account) = (bank.with_token(text(&stored["api_key"])), &stored["cash_debtor"]);
        let path = format!("/v1/accounts/{}/fund", text(account));
        advance(bank, 2 * DAY);
        assert_eq!(core.move_by("slip 7", &path, &json!({ "amount_minor": 300 })).0, 200);
        assert_eq!(balance(bank, text(account)), 200);
        audited(bank);
    });
}
