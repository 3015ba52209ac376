//! A rebuild repeats no lost refund of a sale that has been refunded again.

use super::{Site, text};
use crate::client::Api;
use crate::command_line::{command, json};
use crate::gateway::{audited, balance, open};
use crate::offline_orders::Sale;
use serde_json::json;
use std::fs;

/// Loses two refunds of a sale of 1,000 and what happens `afterwards`, and refunds all of it again.
/// Then the operations file turns up.
fn refund_across_a_loss(site: &mut Site, shop: &Api, path: &str, afterwards: impl FnOnce()) {
    let refund = |key, minor: u64| {
        let (status, body) = shop.move_by(key, path, &json!({ "amount_minor": minor }));
        assert_eq!(status, 200, "{body}");
    };
    site.back_up();
    refund("first", 300);
    refund("second", 600);
    afterwards();
    site.stop();
    fs::rename(site.path("operations"), site.path("found")).unwrap();
    fs::remove_file(site.path("operations.records")).unwrap();
    site.restore_backup();
    json(&site.dir(), &["rebuild"]);
    site.start();
    refund("again", 1_000);
    site.stop();
    let args = ["rebuild", "--operations", &site.path("found")];
    let rebuilt = command(&site.dir(), &args).output().unwrap();
    site.start();
    audited(&site.bank());
    let tasks = site.bank().read("/v1/restore-tasks").to_string();
    assert!(tasks.contains("6.00 INR from"), "{tasks} {rebuilt:?}");
}

#[test]
fn late_operations_file_refunds_no_transfer_twice() {
    let mut site = Site::new();
    let [(shop, account), (payer, _)] = site.customers(5_000);
    let sale = json!({ "to": account, "amount_minor": 1_000 });
    let paid = payer.move_by("sale", "/v1/payments", &sale).1;
    let path = format!("/v1/payments/{}/refunds", text(&paid["id"]));
    refund_across_a_loss(&mut site, &shop, &path, || ());
    assert_eq!(balance(&site.bank(), &account), 5_000);
}

#[test]
fn late_operations_file_refunds_no_offline_order_twice() {
    let mut site = Site::new();
    let [(shop, account)] = site.customers(5_000);
    let (mut asha, _) = open(&site.bank(), "Asha", 11, 2_000, 2_000);
    let sale = Sale::new(&site.bank(), &shop, "paid");
    assert_eq!(sale.show(&[&sale.sign(&mut asha, 1_000)]), "paid");
    // A second payment adds a version of the order, which has the lost total of refunds.
    let pay_again = || assert_eq!(sale.show(&[&sale.sign(&mut asha, 1_000)]), "paid");
    refund_across_a_loss(&mut site, &shop, &format!("/v1/orders/{}/refunds", sale.id), pay_again);
    let order = shop.read(&format!("/v1/orders/{}", sale.id));
    let surplus = order["surplus_minor"].as_u64().unwrap();
    assert_eq!(balance(&site.bank(), &account), 5_000 + surplus);
    assert_eq!(order["refunded_minor"], 1_000);
}
