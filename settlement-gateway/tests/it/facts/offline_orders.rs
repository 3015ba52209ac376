//! A restore keeps offline orders paid, their refunds made, and their codes payable.

use super::{Site, text};
use crate::gateway::{audited, balance, open};
use crate::offline_orders::Sale;
use serde_json::json;

#[test]
fn offline_orders_survive_a_restore() {
    let mut site = Site::new();
    let [(shop, account)] = site.customers(300);
    let (mut asha, _) = open(&site.bank(), "Asha", 11, 2_000, 2_000);
    site.back_up();

    let [paid, unsent] = ["paid", "unsent"].map(|it| Sale::new(&site.bank(), &shop, it));
    let entries = [&paid, &unsent].map(|it| it.sign(&mut asha, 1_000));
    assert_eq!(paid.show(&[&entries[0]]), "paid");
    let body = json!({ "amount_minor": 300 });
    let refund = paid.refund("r", &body);
    site.stop();
    // This loses the terminal's grant and the settled entry too.
    site.restore_backup();
    site.rebuild("--operations", "operations");
    site.start();

    assert_eq!(text(&paid.refund("r", &body)["id"]), text(&refund["id"]));
    site.bank().submit(&entries.map(|it| it.item));
    unsent.expect("status", "paid");
    assert_eq!(paid.expect("refunded_minor", 300)["surplus_minor"], 0);
    assert_eq!(balance(&site.bank(), &account), 2_000);
    audited(&site.bank());
}
