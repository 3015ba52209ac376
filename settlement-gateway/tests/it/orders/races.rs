//! Concurrent requests for one order. In the suite `postgres-api` they go to two gateways.

use super::Order;
use crate::counter::customer;
use crate::gateway::{Setup, audited, balance};
use crate::policy::new_key;
use serde_json::json;

fn race(one: impl FnOnce() -> String, other: impl FnOnce() -> String + Send) -> [String; 2] {
    let mut both = std::thread::scope(|scope| {
        let other = scope.spawn(other);
        [one(), other.join().unwrap()]
    });
    both.sort();
    both
}

#[test]
fn only_one_of_two_conflicting_order_requests_succeeds() {
    Setup::default().run_two(|[bank, _], [here, there]| {
        let [(shop, account), (asha, _), (ravi, _)] = [0, 1, 2]
            .map(|it| customer(bank, &here, "Lakshmi", &format!("98765 4321{it}"), 50_000));
        let (ravi, mut kept) = (ravi.at(&there), 50_000);
        let create = |method: &str| {
            let (key, body) =
                (new_key(), json!({ "amount_minor": 1_000, "capture_method": method }));
            let id = |at| {
                shop.at(at).move_by(&key, "/v1/orders", &body).1["id"].as_str().unwrap().to_owned()
            };
            let [id, same] = race(|| id(&here), || id(&there));
            assert_eq!(id, same);
            [&here, &there].map(|at| Order { shop: shop.at(at), id: id.clone() })
        };
        for _ in 0..6 {
            let [order, remote] = create("automatic");
            assert_eq!(race(|| order.pay(&asha), || order.pay(&ravi)), ["order-paid", "paid"]);
            let refund = |it: &Order| it.refund(&new_key(), Some(600));
            assert_eq!(race(|| refund(&order), || refund(&remote)), ["returned", "succeeded"]);
            assert_eq!(remote.events(), ["created", "paid", "refunded"]);
            kept += 400;

            let ([open, _], [held, remote]) = (create("automatic"), create("manual"));
            assert_eq!(race(|| held.pay(&asha), || held.pay(&asha.at(&there))), ["authorized"; 2]);
            for (outcomes, order) in [
                (race(|| open.cancel(), || open.pay(&ravi)), &open),
                (race(|| held.capture(None), || remote.cancel()), &held),
            ] {
                let is_paid = order.status() == "paid";
                assert_eq!(
                    outcomes,
                    if is_paid { ["order-paid", "paid"] } else { ["cancelled", "order-cancelled"] }
                );
                kept += 1_000 * u64::from(is_paid);
            }
            assert_eq!(
                (balance(bank, &account), &bank.read("/v1/holds")["holds"]),
                (kept, &json!([]))
            );
        }
        audited(bank);
    });
}
