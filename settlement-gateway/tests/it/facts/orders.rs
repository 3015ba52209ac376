//! Recovery of orders that were created after the last backup.

use super::{Site, act, text};
use crate::gateway::{audited, balance};
use crate::orders::Order;
use crate::programs::receiver;
use hundi_transports::conformance::PATIENCE;
use serde_json::json;
use std::collections::BTreeSet;
use std::fs;
use std::sync::Arc;
use tokio::runtime::Runtime;

#[test]
fn orders_keep_status_and_funds_after_restore() {
    let mut site = Site::new();
    let [(shop, account), (asha, _), (ravi, _)] = site.customers(10_000);
    site.back_up();
    let body = json!({ "amount_minor": 1_000, "reference": "Lakshmi-1" });
    let create = || text(&shop.move_by("cart", "/v1/orders", &body).1["id"]).to_owned();
    let paid = Order { shop: shop.clone(), id: create() };
    let [authorized, cancelled, cleared, held] = [0; 4].map(|_| Order::new(&shop, "manual"));
    let payment = || paid.pay_with(&asha, "pay", &json!({})).1["payment"].clone();
    let first = payment();
    assert_eq!([authorized.pay(&asha), cancelled.cancel()], ["authorized", "cancelled"]);
    site.bank().ok("/v1/risk/rule", &json!({ "rule": "new_payee", "action": "hold", "above": 0 }));
    act(&site.bank(), &format!("/v1/reviews/{}/clear", cleared.payment(&ravi)));
    assert_eq!(held.pay(&ravi), "processing");
    site.survives(|bank, _| {
        assert_eq!((payment(), create()), (first.clone(), paid.id.clone()));
        assert_eq!(paid.refund("part", Some(300)), "succeeded");
        assert_eq!(
            [&paid, &authorized, &cancelled].map(|it| it.pay(&ravi)),
            ["order-paid", "order-paid", "order-cancelled"]
        );
        assert_eq!([cleared.status(), held.capture(None)], ["authorized", "order-processing"]);
        assert_eq!(bank.read("/v1/reviews")["reviews"].as_array().unwrap().len(), 1);
        assert_eq!(shop.read("/v1/orders?reference=Lakshmi-1")["orders"][0]["refunded_minor"], 300);
        assert_eq!(shop.read("/v1/orders?status=open")["orders"], json!([]));
        assert_eq!(paid.events(), ["created", "paid", "refunded"]);
        assert_eq!(balance(bank, &account), 10_700);
    });
    assert_eq!(
        [authorized.capture(Some(400)), cleared.capture(None), paid.refund("rest", None)],
        ["paid", "paid", "succeeded"]
    );
    assert_eq!(balance(&site.bank(), &account), 11_400);
    site.assert_journal_lacks(&["Lakshmi", "INV-7"]);
}

#[test]
fn repeated_events_keep_distinct_webhook_ids() {
    let (mut site, runtime) = (Site::new(), Runtime::new().unwrap());
    let (port, deliveries) = runtime.block_on(receiver(Arc::new(200.into())));
    let [(shop, _), (asha, _)] = site.customers(1_000);
    site.bank().ok(
        "/v1/webhooks",
        &json!({ "url": format!("http://127.0.0.1:{port}/all"), "types": ["order"] }),
    );
    site.back_up();
    let order = Order::new(&shop, "automatic");
    assert_eq!(
        [order.pay(&asha), order.refund("a", Some(5)), order.refund("b", Some(5))],
        ["paid", "succeeded", "succeeded"]
    );
    let ids = || -> BTreeSet<_> {
        let all = std::iter::repeat_with(|| {
            deliveries.recv_timeout(PATIENCE).unwrap().0["webhook-id"].clone()
        });
        all.filter(|it| it.as_bytes().starts_with(b"order")).take(4).collect()
    };
    let before = ids();
    site.stop();
    site.restore_backup();
    site.rebuild("--operations", "operations");
    site.start();
    assert_eq!((before.len(), ids()), (4, before));
}

/// A payment writes five records to the operations file: hold, order, capture, end of hold and
/// order. The test truncates the file at several of them.
#[test]
fn partly_recovered_payment_completes_or_stays_in_escrow() {
    let mut site = Site::new();
    let [(shop, account), (asha, _)] = site.customers(1_000);
    site.back_up();
    let create = || shop.move_by("cart", "/v1/orders", &json!({ "amount_minor": 1_000 })).1;
    let order = Order { shop: shop.clone(), id: text(&create()["id"]).to_owned() };
    assert_eq!(order.pay(&asha), "paid");
    site.stop();
    let file = fs::read_to_string(site.path("operations")).unwrap();
    let lines: Vec<&str> = file.split_inclusive('\n').collect();
    let records: Vec<usize> =
        (0..lines.len()).filter(|it| lines[*it].contains("\"record\"")).collect();
    for (lost, status, received) in
        [(2, "paid", 1_000), (3, "paid", 1_000), (4, "open", 0), (6, "open", 0)]
    {
        // The previous round rotated the file, and a rebuild would read that copy too.
        drop(fs::remove_file(site.path("operations.1")));
        fs::write(site.path("operations"), lines[..records[records.len() - lost]].concat())
            .unwrap();
        site.restore_backup();
        site.rebuild("--operations", "operations");
        site.start();
        assert_eq!(create()["id"], order.id);
        assert_eq!(
            (&*order.status(), balance(&site.bank(), &account)),
            (status, 1_000 + received),
            "{lost} records lost"
        );
        audited(&site.bank());
        site.stop();
    }
}
