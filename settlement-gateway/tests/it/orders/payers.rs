//! What an order tells its merchant about the payer, and the IDs that both of them use.

use super::{Order, outcome};
use crate::checkout::{id, start};
use crate::events::text;
use crate::offline_orders::Sale;
use crate::policy::{Wallet, act, at_bank, caps, delegate, new_key, pay};
use serde_json::{Value, json};

#[test]
fn order_names_its_payer_to_the_merchant_only() {
    at_bank(|bank| {
        let [shop, mut asha, ravi] = bank.wallets(["Shop", "Asha", "Ravi"]);
        let delegated = json!({ "delegation": delegate(&asha, &ravi, &caps(1_000, 5_000)) });
        let check = |order: &Order, status: &str, payer: Value| {
            let listed = &shop.api.read("/v1/orders?limit=1")["orders"][0];
            assert_eq!(json!([listed["status"], listed["payer"]]), json!([status, payer]));
            assert_eq!(&order.read(), listed);
            let public = bank.public.read(&format!("/v1/checkout/{}", order.id)).to_string();
            let page = bank.public.download(&format!("/checkout/{}", order.id));
            let public = public + &String::from_utf8(page).unwrap();
            assert!(!public.contains("Asha") && !public.contains(&asha.account), "{public}");
        };
        let named = |delegate: Option<&str>, account: Option<&str>| json!({ "name": "Asha", "delegate_name": delegate, "account": account });
        for (method, api, body, status, by) in [
            ("automatic", &asha.api, json!({}), "paid", None),
            ("manual", &asha.api, json!({}), "authorized", None),
            ("automatic", &ravi.api, delegated, "paid", Some("Ravi")),
        ] {
            let order = Order::new(&shop.api, method);
            check(&order, "open", Value::Null);
            assert_eq!(order.pay_with(api, &new_key(), &body).1["payer"], Value::Null);
            check(&order, status, named(by, Some(&asha.account)));
        }
        let lines = shop.api.read("/v1/settlements/today/lines");
        let sales = lines["lines"].as_array().unwrap().iter().filter(|it| it["type"] == "sale");
        assert_eq!(Vec::from_iter(sales.map(|it| text(&it["counterparty"]))), ["Asha"; 2]);

        let body = json!({ "amount_minor": 100, "payment_methods": ["offline"] });
        let sale = Sale::with(&bank.staff, &shop.api, "offline", &body);
        let entry = sale.sign(&mut asha.device, 100);
        assert_eq!(sale.show(&[&entry]), "paid");
        let order = Order { shop: shop.api.clone(), id: sale.id };
        check(&order, "paid", json!({ "name": null, "delegate_name": null, "account": null }));
        let author = asha.device.author.to_string();
        bank.staff
            .ok("/v1/limits", &json!({ "author": author, "limit_minor": 0, "show_name": true }));
        check(&order, "paid", named(None, None));

        // The order's payment ID also refunds an offline payment.
        assert_eq!(order.read()["payment_id"], entry.id.to_string());
        let path = format!("/v1/payments/{}/refunds", entry.id);
        assert_eq!(outcome(asha.api.move_by("r", &path, &json!({}))), "offline-payment");
        assert_eq!(
            [0; 2].map(|_| outcome(shop.api.move_by("r", &path, &json!({})))),
            ["succeeded"; 2]
        );
        assert_eq!(order.read()["refunded_minor"], 100);

        bank.staff
            .ok("/v1/risk/rule", &json!({ "rule": "new_payee", "action": "hold", "above": 0 }));
        let order = Order::new(&shop.api, "automatic");
        let payment = order.payment(&ravi.api);
        check(
            &order,
            "processing",
            json!({ "name": "Ravi", "delegate_name": null, "account": null }),
        );
        assert_eq!(shop.api.get(&format!("/v1/payments/{payment}")).0, 404);
        order.cancel();
        check(&order, "cancelled", Value::Null);
    });
}

#[test]
fn answers_stay_with_the_payment_that_succeeds() {
    at_bank(|bank| {
        let [shop, asha, ravi] = bank.wallets(["Shop", "Asha", "Ravi"]);
        let questions = json!({ "name": { "label": "छात्र का नाम", "required": true }, "note": { "label": null, "required": false } });
        let body = json!({ "amount_minor": 500, "single_use": true, "questions": questions });
        let link = shop.api.ok("/v1/payment-links", &body);
        let [hers, his] = ["a", "b"].map(|key| start(&bank.public, &link, key, 500));
        assert_eq!([&hers["questions"], &link["questions"]], [&questions; 2]);
        assert_eq!(id(&hers), id(&his));
        let order = Order { shop: shop.api.clone(), id: id(&hers).to_owned() };
        let (her_visit, his_visit) = ("a".repeat(16), "b".repeat(16));
        let answers = json!({ "name": "Tara", "note": "Class 4\nMornings" });
        let paying = json!({ "answers": answers, "visit": her_visit });
        let losing = json!({ "answers": { "name": "Kabir" }, "visit": his_visit });
        for (api, body, expected) in [
            (&asha.api, json!({}), "answers"),
            (&asha.api, json!({ "answers": { "name": " ", "note": "Hello" } }), "answers"),
            (&asha.api, json!({ "answers": { "name": "a\u{202e}b" } }), "answers"),
            (
                &asha.api,
                json!({ "answers": { "name": "Typo" }, "payment_method": "offline" }),
                "payment-method",
            ),
            (
                &ravi.api,
                json!({ "answers": { "name": "Kabir" }, "payment_method": "offline" }),
                "payment-method",
            ),
            (&asha.api, paying.clone(), "paid"),
            (&ravi.api, losing, "order-paid"),
            (&asha.api, json!({ "answers": { "name": "Other" } }), "key-used"),
            (&asha.api, paying, "paid"),
        ] {
            assert_eq!(outcome(order.pay_with(api, "k", &body)), expected, "{body}");
        }
        assert_eq!(order.read()["answers"], answers);
        assert_eq!(shop.api.read("/v1/orders")["orders"][0]["answers"], answers);
        let public = bank.public.read(&format!("/v1/checkout/{}", order.id));
        assert_eq!(public["payment_visit"], her_visit);
        assert!(!public.to_string().contains("Tara"), "{public}");
    });
}

#[test]
fn held_payments_and_their_refunds_have_one_id_for_both_parties() {
    at_bank(|bank| {
        let [shop, asha, ravi, meera] = bank.wallets(["Shop", "Asha", "Ravi", "Meera"]);
        let check = |payer: &Wallet, payment: &str| {
            let path = format!("/v1/payments/{payment}");
            let newest = |field: &str| {
                [payer, &shop].map(|it| {
                    it.api.read(&format!("/v1/accounts/{}/payments", it.account))["payments"][0]
                        [field]
                        .clone()
                })
            };
            let line = || {
                let mut lines = shop.api.read("/v1/settlements/today/lines");
                lines["lines"].as_array_mut().unwrap().pop().unwrap()
            };
            assert_eq!(newest("payment_id"), [payment; 2]);
            assert_eq!(line()["payment_id"], payment);
            let credit = format!("/v1/payments/{}", text(&line()["payment"]));
            for (api, path) in [
                (&payer.api, &path),
                (&payer.api, &credit),
                (&shop.api, &path),
                (&shop.api, &credit),
            ] {
                assert_eq!(api.read(path)["payment_id"], payment, "{path}");
            }
            assert!(shop.api.read(&path)["review"]["reasons"][0].is_null());
            assert_eq!(meera.api.get(&path).0, 404);

            let body = json!({ "amount_minor": 100 });
            let made = shop.api.move_by(payment, &format!("{path}/refunds"), &body).1;
            assert_eq!(made["payment_id"], payment, "{made}");
            let refund = shop.api.read(&format!("/v1/refunds/{}", text(&made["refund"])));
            let refund = text(&refund["refund_id"]);
            assert_eq!([newest("refund_id"), newest("payment_id")], [[refund; 2], [payment; 2]]);
            assert_eq!(line()["payment_id"], payment);
            for api in [&payer.api, &shop.api] {
                let read = api.read(&format!("/v1/refunds/{refund}"));
                assert_eq!([&read["refund_id"], &read["payment_id"]], [refund, payment]);
                assert!(api.read(&format!("{path}/refunds")).to_string().contains(refund));
            }
        };
        let plain = pay(&asha.api, &json!({ "to": shop.account, "amount_minor": 700 })).1;
        check(&asha, id(&plain));
        for method in ["automatic", "manual"] {
            let order = Order::new(&shop.api, method);
            let payment = order.payment(&asha.api);
            assert_eq!(order.read()["payment_id"], payment);
            assert_eq!(shop.api.read(&format!("/v1/payments/{payment}"))["order"], order.id);
            order.capture(Some(600));
            check(&asha, &payment);
        }
        bank.staff
            .ok("/v1/risk/rule", &json!({ "rule": "new_payee", "action": "hold", "above": 0 }));
        let held =
            pay(&ravi.api, &json!({ "to": shop.account, "amount_minor": 700, "may_wait": true })).1;
        assert_eq!(act(&bank.staff, &format!("/v1/reviews/{}/clear", id(&held))), "cleared");
        check(&ravi, id(&held));
    });
}
