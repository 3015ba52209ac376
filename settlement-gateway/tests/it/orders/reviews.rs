//! Refused payments and risk reviews.

use super::{Order, outcome, withdraw};
use crate::counter::customer;
use crate::gateway::{DAY, advance, balance};
use crate::policy::{FUNDS, act, at_bank};
use serde_json::json;

#[test]
fn failed_payment_leaves_order_payable() {
    for method in ["automatic", "manual"] {
        at_bank(move |bank| {
            let [shop, asha, ravi] = bank.wallets(["Shop", "Asha", "Ravi"]);
            let (poor, _) = customer(&bank.staff, &bank.public, "Meera", "98765 43210", 0);
            bank.staff
                .ok("/v1/risk/rule", &json!({ "rule": "new_payee", "action": "hold", "above": 0 }));
            let decide =
                |id: &str, verdict| act(&bank.staff, &format!("/v1/reviews/{id}/{verdict}"));
            let order = Order::new(&shop.api, method);
            let failure = || order.read()["last_payment_error"]["code"].clone();
            assert_eq!(
                [0; 2].map(|_| outcome(order.pay_with(&poor, "k", &json!({})))),
                ["funds"; 2]
            );
            assert_eq!(failure(), "funds");

            assert_eq!(order.pay_with(&asha.api, "k", &json!({})).0, 202);
            assert_eq!([order.capture(None), order.pay(&ravi.api)], ["order-processing"; 2]);
            assert_eq!(decide(&order.payment(&asha.api), "confirm"), "confirmed");
            assert_eq!(outcome(order.pay_with(&asha.api, "k", &json!({}))), "declined");
            assert_eq!(failure(), "declined");
            withdraw(&asha.api, &order.payment(&asha.api));
            assert_eq!(failure(), "withdrawn");

            let payment = order.payment(&ravi.api);
            assert_eq!([0; 2].map(|_| decide(&payment, "clear")), ["cleared"; 2]);
            decide(&payment, "confirm");
            withdraw(&ravi.api, &payment);
            assert_eq!(bank.staff.read("/v1/reviews")["reviews"], json!([]));
            assert_eq!(order.status(), if method == "manual" { "authorized" } else { "paid" });
            let captured = if method == "manual" { "paid" } else { "order-paid" };
            assert_eq!((&*order.capture(None), failure()), (captured, json!(null)));
            assert_eq!(order.events()[1..7], ["payment_failed", "processing"].repeat(3));

            let [cancelled, forgotten] = [0; 2].map(|_| Order::new(&shop.api, method));
            let payment = cancelled.payment(&asha.api);
            assert_eq!([cancelled.cancel(), forgotten.pay(&asha.api)], ["cancelled", "processing"]);
            assert_ne!(decide(&payment, "clear"), "cleared");
            advance(&bank.staff, 7 * DAY + 1);
            let forgotten = bank.staff.read(&format!("/v1/orders/{}", forgotten.id));
            assert_eq!(
                [&forgotten["status"], &forgotten["last_payment_error"]["code"]],
                ["expired", "review-expired"]
            );
            assert_eq!(
                [&asha, &shop].map(|it| balance(&bank.staff, &it.account)),
                [FUNDS, FUNDS + 1_000]
            );
        });
    }
}
