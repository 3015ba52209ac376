//! The monthly report, statements and account activity after a rebuild.

use super::{Site, text};
use crate::command_line;
use crate::devices::ask_by;
use crate::gateway::{device, open, set_midday_zone};
use crate::monthly_report::this_month;
use hundi_node::container;
use serde_json::{Value, json};

#[test]
fn monthly_volumes_include_recovered_transactions() {
    let mut site = Site::new();
    site.stop();
    set_midday_zone(&site.dir());
    site.start();
    let bank = site.bank();
    let [(_, from), (_, to)] = [1, 2].map(|seed| open(&bank, "Lakshmi", seed, 500, 100));
    site.back_up();
    bank.ok(&format!("/v1/accounts/{from}/fund"), &json!({ "amount_minor": 70 }));
    let transfer = json!({ "kind": "transfer", "account": from, "to": to, "amount_minor": 30 });
    bank.ok("/v1/operations", &transfer);
    let volumes = this_month(&bank)["currencies"]["INR"]["volumes"].take();
    assert_eq!([&volumes["in_minor"], &volumes["transferred_minor"]], [1_070, 30]);

    site.stop();
    site.restore_backup();
    site.rebuild("--operations", "operations");
    site.start();
    let report = this_month(&site.bank());
    assert_eq!(report["currencies"]["INR"]["volumes"], volumes);
    assert!(report["currencies"]["INR"]["recovered"].is_null());
    assert_eq!(report["is_incomplete"], true);
}

/// The rebuild replays the grant before the transfer that funded it.
#[test]
fn rebuild_keeps_rejections_and_explains_its_temporary_credit() {
    let mut site = Site::new();
    site.stop();
    set_midday_zone(&site.dir());
    site.start();
    let bank = site.bank();
    let [(mut payer, from), (payee, to)] =
        [1, 2].map(|seed| open(&bank, "Lakshmi", seed, 500, 100));
    site.back_up();
    let transfer = json!({ "kind": "transfer", "account": from, "to": to, "amount_minor": 300 });
    bank.ok("/v1/operations", &transfer);
    let phone = device(&bank, 3);
    let grant = json!({
        "account": to,
        "author": phone.author.to_string(),
        "sealing_key": phone.sealing.public().to_string(),
        "limit_minor": 600,
    });
    bank.ok("/v1/grants", &grant);
    let overspent = payer.pay(&payee, 101).item;
    bank.submit(std::slice::from_ref(&overspent));
    assert_eq!(this_month(&bank)["rejected"], 1);
    let [records, entries, operations] =
        ["records", "entries", "operations"].map(|it| site.path(it));
    command_line::json(&site.dir(), &["records", "--all", &records]);
    std::fs::write(&entries, container::encode([&overspent[..]]).unwrap()).unwrap();

    site.stop();
    site.restore_backup();
    command_line::json(&site.dir(), &["rebuild", &records, &entries, "--operations", &operations]);
    site.start();
    let report = this_month(&site.bank());
    assert_eq!(report["rejected"], 1);
    assert!(report["recovered_rejected"].is_null());
    let path = format!("/v1/accounts/{to}/statements/{}.json", text(&report["month"]));
    let statement = site.bank().read(&path);
    let lines = statement["accounts"][0]["lines"].as_array().unwrap().iter();
    let corrections = lines.filter(|it| it["kind"] == "correction");
    assert_eq!(
        Vec::from_iter(corrections.map(|it| json!([
            it["change_minor"],
            it["memo"],
            it["recovered"]
        ]))),
        [
            json!([200, "Temporary credit while the bank restored its records", null]),
            json!([-200, "Temporary credit taken back", null]),
        ]
    );
}

/// The rebuild recovers a grant, but not the deposit that funded it.
#[test]
fn wallet_shows_a_rebuilds_debt_and_its_repayment() {
    let mut site = Site::new();
    let bank = site.bank();
    let (phone, account) = open(&bank, "Lakshmi", 1, 600, 100);
    site.back_up();
    let fund = format!("/v1/accounts/{account}/fund");
    bank.ok(&fund, &json!({ "amount_minor": 300 }));
    bank.grant(&account, &phone, 800);
    let records = site.path("records");
    command_line::json(&site.dir(), &["records", "--all", &records]);

    site.stop();
    site.restore_backup();
    let rebuilt = command_line::command(&site.dir(), &["rebuild", &records]).output().unwrap();
    assert_eq!(rebuilt.status.code(), Some(1), "it reports the missing deposit");
    site.start();
    let bank = site.bank();
    bank.ok("/v1/resume", &json!({ "lost": bank.read("/v1/status")["newer"]["number"] }));
    bank.ok(&fund, &json!({ "amount_minor": 450 }));
    let (status, shown) = ask_by(&site.people, &phone, "/v1/account", None);
    assert_eq!((status, &shown["balance_minor"]), (200, &json!(150)), "{shown}");
    let lines = shown["lines"].as_array().unwrap().iter();
    assert_eq!(
        Value::from_iter(lines.map(|it| json!([it["what"], it["change_minor"]]))),
        json!([["repaid", -300], ["counter", 450], ["debt", 300], ["counter", 600]])
    );
}
