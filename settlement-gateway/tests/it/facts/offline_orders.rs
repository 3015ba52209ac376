//! After a restore, orders paid offline stay paid, their refunds stand and their payment codes
//! remain valid.

use super::{Site, text};
use crate::command_line::command;
use crate::gateway::{audited, balance, open};
use crate::offline_orders::Sale;
use serde_json::json;

#[test]
fn offline_orders_survive_a_restore() {
    pay_across_a_restore(true);
}

/// The grant is lost because the recovery copy of the bank's signed records lags behind the
/// operations file.
#[test]
fn merchant_terminal_is_paid_although_restore_lost_its_grant() {
    pay_across_a_restore(false);
}

/// A refund writes three records to the operations file: intent, transfer and order. The test drops
/// the last.
#[test]
fn partly_recovered_refund_is_counted_once() {
    let mut site = Site::new();
    let [(shop, account)] = site.customers(5_000);
    let (mut asha, _) = open(&site.bank(), "Asha", 11, 2_000, 2_000);
    let sale = Sale::new(&site.bank(), &shop, "paid");
    assert_eq!(sale.show(&[&sale.sign(&mut asha, 1_000)]), "paid");
    site.back_up();
    let body = json!({ "amount_minor": 600 });
    let refund = sale.refund("first", &body);
    site.stop();
    let file = std::fs::read_to_string(site.path("operations")).unwrap();
    let lines: Vec<&str> = file.split_inclusive('\n').collect();
    let last = lines.iter().rposition(|it| it.contains("\"record\"")).unwrap();
    std::fs::write(site.path("operations"), lines[..last].concat()).unwrap();
    site.restore_backup();
    site.rebuild("--operations", "operations");
    site.start();

    assert_eq!(sale.refund("second", &body)["code"], "returned");
    assert_eq!(text(&sale.refund("first", &body)["id"]), text(&refund["id"]));
    assert_eq!(balance(&site.bank(), &account), 5_400);
    audited(&site.bank());
}

fn pay_across_a_restore(has_records: bool) {
    let mut site = Site::new();
    let [(shop, account)] = site.customers(300);
    let (mut asha, _) = open(&site.bank(), "Asha", 11, 2_000, 2_000);
    site.back_up();

    let [paid, unsent] = ["paid", "unsent"].map(|it| Sale::new(&site.bank(), &shop, it));
    let entries = [&paid, &unsent].map(|it| it.sign(&mut asha, 1_000));
    assert_eq!(paid.show(&[&entries[0]]), "paid");
    let body = json!({ "amount_minor": 150 });
    let refund = paid.refund("r", &body);
    paid.refund("s", &body);
    site.stop();
    if !has_records {
        std::fs::remove_file(site.path("operations.records")).unwrap();
    }
    site.restore_backup();
    let rebuilt = command(&site.dir(), &["rebuild", "--operations", &site.path("operations")])
        .output()
        .unwrap();
    // Exit status 1 reports that the settled payment is missing. The payer resubmits it below.
    assert!(matches!(rebuilt.status.code(), Some(0 | 1)), "{rebuilt:?}");
    site.start();

    assert_eq!(text(&paid.refund("r", &body)["id"]), text(&refund["id"]));
    site.bank().submit(&entries.map(|it| it.item));
    unsent.expect("status", "paid");
    assert_eq!(unsent.refund("s", &body)["code"], "key-used");
    assert_eq!(paid.expect("refunded_minor", 300)["surplus_minor"], 0);
    assert_eq!(balance(&site.bank(), &account), 2_000);
    audited(&site.bank());
}
