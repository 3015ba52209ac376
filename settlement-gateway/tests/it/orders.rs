//! Orders: creating, paying, capturing, refunding and listing.

mod contents;
mod limits;
mod payers;
mod races;
mod reviews;

use crate::client::Api;
use crate::counter::customer;
use crate::events::{all, text};
use crate::gateway::{DAY, advance, balance, until};
use crate::policy::{FUNDS, HOUR, at_bank, new_key};
use serde_json::{Value, json};

/// An order of 1,000 minor units, as its merchant sees it.
pub struct Order {
    pub shop: Api,
    pub id: String,
}

impl Order {
    pub fn with(shop: &Api, mut body: Value) -> Self {
        body["amount_minor"] = json!(1_000);
        Self { shop: shop.clone(), id: text(&shop.ok("/v1/orders", &body)["id"]).to_owned() }
    }

    pub fn new(shop: &Api, capture_method: &str) -> Self {
        Self::with(shop, json!({ "capture_method": capture_method, "reference": "INV-7" }))
    }

    pub fn read(&self) -> Value {
        self.shop.read(&format!("/v1/orders/{}", self.id))
    }

    pub fn status(&self) -> String {
        text(&self.read()["status"]).to_owned()
    }

    pub fn pay_with(&self, payer: &Api, key: &str, body: &Value) -> (u16, Value) {
        payer.move_by(key, &format!("/v1/orders/{}/pay", self.id), body)
    }

    pub fn pay(&self, payer: &Api) -> String {
        outcome(self.pay_with(payer, &new_key(), &json!({})))
    }

    /// Pays, and returns the payer's payment ID.
    pub fn payment(&self, payer: &Api) -> String {
        text(&self.pay_with(payer, &new_key(), &json!({})).1["payment"]).to_owned()
    }

    pub fn capture(&self, minor: Option<u64>) -> String {
        outcome(self.shop.post(&format!("/v1/orders/{}/capture", self.id), &amount(minor)))
    }

    pub fn cancel(&self) -> String {
        outcome(self.shop.post(&format!("/v1/orders/{}/cancel", self.id), &json!({})))
    }

    pub fn refund(&self, key: &str, minor: Option<u64>) -> String {
        outcome(self.shop.move_by(key, &format!("/v1/orders/{}/refunds", self.id), &amount(minor)))
    }

    pub fn events(&self) -> Vec<String> {
        events(&self.shop, &self.id)
    }
}

fn amount(minor: Option<u64>) -> Value {
    minor.map_or_else(|| json!({}), |it| json!({ "amount_minor": it }))
}

/// Returns the response's error code if it has one, otherwise its `status` field.
fn outcome((_, body): (u16, Value)) -> String {
    text(body.get("code").unwrap_or(&body["status"])).to_owned()
}

/// Returns the types of an object's events, without their prefix.
fn events(api: &Api, id: &str) -> Vec<String> {
    let own = all(api, "0", 1_000).into_iter().filter(|it| it["id"] == id);
    own.map(|it| text(&it["type"]).split_once('.').unwrap().1.to_owned()).collect()
}

fn withdraw(api: &Api, payment: &str) -> String {
    crate::policy::act(api, &format!("/v1/holds/{payment}/cancel"))
}

#[test]
fn order_is_paid_once_and_allows_partial_refunds() {
    at_bank(|bank| {
        let [shop, asha, ravi] = bank.wallets(["Shop", "Asha", "Ravi"]);
        let items = json!([{ "name": "चाय", "quantity": 3, "amount_minor": 200 }, { "name": "Bun", "amount_minor": 400 }]);
        let body = json!({ "items": items, "reference": "INV-7", "metadata": { "cart": "9" } });
        let created = shop.api.move_by("cart", "/v1/orders", &body);
        let order = Order { shop: shop.api.clone(), id: text(&created.1["id"]).to_owned() };
        let foreign = Order { shop: asha.api.clone(), id: order.id.clone() };
        assert_eq!(
            [foreign.cancel(), foreign.capture(None), foreign.refund("r", None)],
            ["no-order"; 3]
        );
        assert_eq!([order.capture(None), order.refund("r", None)], ["order-unpaid"; 2]);
        assert_eq!(order.pay(&shop.api), "same-account");

        let paid = order.pay_with(&asha.api, "pay", &json!({}));
        assert_eq!(
            (paid.0, &paid.1["captured_minor"], &paid.1["metadata"]),
            (200, &json!(1_000), &json!({}))
        );
        for key in ["pay", "page reopened"] {
            assert_eq!(order.pay_with(&asha.api, key, &json!({})), paid);
        }
        assert_eq!(
            outcome(Order::new(&shop.api, "manual").pay_with(&asha.api, "pay", &json!({}))),
            "key-used"
        );
        assert_eq!([order.pay(&ravi.api), order.cancel()], ["order-paid"; 2]);
        assert_eq!(bank.staff.read(&format!("/v1/orders/{}", order.id)), order.read());
        for (api, view) in [(&asha.api, paid.1), (&shop.api, order.read())] {
            let payment = api.read(&format!("/v1/payments/{}", text(&view["payment"])));
            let fields = ["status", "from", "to", "memo", "order"].map(|it| text(&payment[it]));
            assert_eq!(fields, ["succeeded", &asha.account, &shop.account, "INV-7", &order.id]);
            assert!(payment["review"].is_null());
        }

        assert_eq!([0; 2].map(|_| order.refund("first", Some(300))), ["succeeded"; 2]);
        assert_eq!(
            [order.status(), order.refund("more", Some(701))],
            ["partially_refunded", "returned"]
        );
        for (own, other, totals) in [(&shop, "Asha", [700, 0]), (&asha, "Shop", [0, 700])] {
            let view = own.api.read("/v1/statements/combined");
            let sums = &view["currencies"][0]["accounts"][0]["totals"];
            assert_eq!([&sums["income_minor"], &sums["spending_minor"]], totals, "{view}");
            let statement = own.api.read(&format!(
                "/v1/accounts/all/statements/{}_{}.json",
                text(&view["from"]),
                text(&view["to"])
            ));
            let lines = statement["accounts"][0]["lines"].as_array().unwrap().iter();
            assert_eq!(
                lines.filter(|it| it["memo"] == "INV-7" && it.to_string().contains(other)).count(),
                2,
                "{statement}"
            );
        }
        let rest = shop
            .api
            .move_by(
                "rest",
                &format!("/v1/payments/{}/refunds", text(&order.read()["payment"])),
                &json!({}),
            )
            .1;
        let refund = asha.api.read(&format!("/v1/refunds/{}", text(&rest["refund_id"])));
        assert_eq!(
            [&refund["amount_minor"], &refund["payment_id"]],
            [&json!(700), &rest["payment_id"]]
        );
        let refunds = shop.api.read(&format!("/v1/orders/{}/refunds", order.id));
        assert_eq!([0, 1].map(|it| text(&refunds["refunds"][it]["order"])), [order.id.as_str(); 2]);
        assert_eq!((&*order.status(), balance(&bank.staff, &asha.account)), ("refunded", FUNDS));
        assert_eq!(order.events(), ["created", "paid", "refunded", "refunded"]);
    });
}

#[test]
fn only_merchant_can_capture_or_cancel_authorised_order() {
    at_bank(|bank| {
        let [shop, asha] = bank.wallets(["Shop", "Asha"]);
        let [taken, dropped] = [0; 2].map(|_| Order::new(&shop.api, "manual"));
        let [payment, returned] = [&taken, &dropped].map(|it| it.payment(&asha.api));
        let read = |id: &str| asha.api.read(&format!("/v1/payments/{id}"));
        assert_eq!(read(&payment)["status"], "pending");
        assert_eq!(
            read(&payment)["capture_before"].as_u64().unwrap(),
            taken.read()["capture_before"]
        );
        let listed =
            &bank.staff.read(&format!("/v1/accounts/{}/payments", asha.account))["payments"][0];
        assert!(listed["held_until"].is_u64() && listed["review"].is_null(), "{listed}");
        assert_eq!(bank.staff.read("/v1/reviews")["reviews"], json!([]));
        assert_eq!(
            [withdraw(&asha.api, &payment), withdraw(&shop.api, &payment), taken.refund("r", None)],
            ["order-authorized"; 3]
        );
        let closing =
            bank.staff.post(&format!("/v1/accounts/{}/close", shop.account), &json!({})).1;
        assert!(
            text(&closing["detail"]).contains("20.00 INR is held for this account's orders"),
            "{closing}"
        );

        let captures = [0, 1_001, 600, 600, 400].map(|it| taken.capture(Some(it)));
        assert_eq!(captures, ["amount", "amount", "paid", "paid", "order-paid"]);
        assert_eq!(
            [dropped.cancel(), dropped.cancel(), dropped.capture(None)],
            ["cancelled", "cancelled", "order-cancelled"]
        );
        assert_eq!(
            [&asha, &shop].map(|it| balance(&bank.staff, &it.account)),
            [FUNDS - 600, FUNDS + 600]
        );
        assert_eq!(
            (&read(&payment)["returned_minor"], &read(&returned)["status"]),
            (&json!(400), &json!("cancelled"))
        );
        asha.api.read(&format!("/v1/payments/{payment}/receipt"));
        assert_eq!(
            [taken.refund("a", Some(601)), taken.refund("b", None), taken.status()],
            ["returned", "succeeded", "refunded"]
        );
        for (id, expected) in
            [(&payment, json!([[600, false], [400, true]])), (&returned, json!([[1_000, true]]))]
        {
            let page = shop.api.read(&format!("/v1/payments/{id}/refunds"));
            let refunds = page["refunds"].as_array().unwrap().iter();
            let mut found: Vec<_> =
                refunds.map(|it| json!([it["amount_minor"], it["is_release"]])).collect();
            found.sort_by_key(|it| it[1].as_bool());
            assert_eq!(json!(found), expected);
        }
        assert_eq!(dropped.events(), ["created", "authorized", "cancelled"]);
        assert_eq!(
            [&payment, &returned].map(|it| events(&asha.api, it)),
            [["held", "released"], ["held", "withdrawn"]]
        );
    });
}

#[test]
fn orders_expire_in_background_and_ignore_clock_skew() {
    at_bank(|bank| {
        let [shop, asha] = bank.wallets(["Shop", "Asha"]);
        let [unpaid, authorized] = [0; 2].map(|_| Order::new(&shop.api, "manual"));
        assert_eq!(authorized.pay(&asha.api), "authorized");
        for skew in [20 * DAY.cast_signed(), -20 * DAY.cast_signed(), 0] {
            bank.clock.offset().unwrap().set_skew(skew);
            let statuses = [&unpaid, &authorized]
                .map(|it| outcome(bank.staff.get(&format!("/v1/orders/{}", it.id))));
            assert_eq!(statuses, ["open", "authorized"], "{skew}");
        }
        let await_expiry = |order: &Order, seconds| {
            advance(&bank.staff, seconds);
            until(&bank.staff, &format!("/v1/events?id={}", order.id), |it| {
                it.to_string().contains("order.expired")
            });
        };
        await_expiry(&unpaid, HOUR + 1);
        assert_eq!(
            [unpaid.pay(&asha.api), unpaid.cancel(), authorized.status()],
            ["order-expired", "order-expired", "authorized"]
        );
        await_expiry(&authorized, 7 * DAY);
        let login = bank.public.ok("/v1/logins/device", &bank.sign(&shop.device, "login"));
        let authorized = Order { shop: shop.api.with_token(text(&login["token"])), ..authorized };
        assert_eq!(
            (&*authorized.capture(None), balance(&bank.staff, &asha.account)),
            ("order-expired", FUNDS)
        );
    });
}

#[test]
fn merchant_api_key_lists_orders_with_filters_and_pagination() {
    at_bank(|bank| {
        let (owner, _) = customer(&bank.staff, &bank.public, "Shop", "98765 43210", 0);
        let key =
            owner.ok("/v1/keys", &json!({ "name": "shop", "rights": ["read", "take_payments"] }));
        let shop = owner.with_token(text(&key["secret"]));
        let first = Order::new(&shop, "automatic");
        assert_eq!([first.pay(&shop), first.refund("r", None)], ["no-right"; 2]);
        advance(&bank.staff, 60);
        let new: Vec<_> = (0..6)
            .map(|it| Order::with(&shop, json!({ "reference": format!("R{}", it % 2) })))
            .collect();
        assert_eq!([new[1].cancel(), new[2].cancel()], ["cancelled"; 2]);
        let list = |filter: &str| {
            let (mut found, mut cursor) = (Vec::new(), Some(String::new()));
            while let Some(after) = cursor {
                let page = shop.read(&format!("/v1/orders?limit=2&{filter}{after}"));
                let place =
                    |order: &Value| new.iter().position(|it| order["id"] == it.id).unwrap_or(9);
                found.extend(page["orders"].as_array().unwrap().iter().map(place));
                cursor = page["next"].as_str().map(|it| format!("&after={it}"));
            }
            found
        };
        assert_eq!(list("status=open"), [5, 4, 3, 0, 9]);
        assert_eq!(list("reference=R1&status=open"), [5, 3]);
        assert_eq!(list(&format!("from={}", new[0].read()["created_at"])), [5, 4, 3, 2, 1, 0]);
        assert_eq!(list(&format!("to={}", first.read()["created_at"])), [9]);
        assert_eq!(
            ["limit=0", "after=x"].map(|it| outcome(shop.get(&format!("/v1/orders?{it}")))),
            ["limit", "cursor"]
        );
        // Reading an order is allowed more often than the rate limit of other routes permits.
        (0..70).for_each(|_| drop(first.read()));
    });
}

#[test]
fn invalid_orders_are_rejected_with_specific_error_codes() {
    at_bank(|bank| {
        let [shop, asha] = bank.wallets(["Shop", "Asha"]);
        let items = |quantity: u32, minor: u64| json!([{ "name": "Tea", "quantity": quantity, "amount_minor": minor }]);
        for (field, value, code) in [
            ("amount_minor", json!(0), "amount"),
            ("amount_minor", json!(u64::MAX), "amount"),
            ("items", items(u32::MAX, u64::MAX), "amount"),
            ("items", items(0, 5), "items"),
            ("reference", json!("a\nb"), "reference"),
            ("currency", json!("EUR"), "other-currency"),
            ("account", json!(asha.account), "no-account"),
            ("expires_at", json!(1), "expiry"),
            ("expires_s", json!(u64::MAX), "expiry"),
            ("payment_methods", json!([]), "payment-method"),
            ("payment_methods", json!(["offline"]), "payment-method"),
            ("success_url", json!("thanks.html"), "return-url"),
        ] {
            let mut body = json!({ "amount_minor": 5, "capture_method": "manual" });
            body[field] = value;
            assert_eq!(outcome(shop.api.move_by("same", "/v1/orders", &body)), code, "{body}");
        }
        let order = Order::with(&shop.api, json!({ "payment_methods": ["qr"] }));
        assert_eq!(order.pay(&asha.api), "payment-method");
        assert_eq!(
            order.pay_with(&asha.api, "k", &json!({ "payment_method": "qr" })).1["payment_method"],
            "qr"
        );
    });
}

#[test]
fn null_amounts_and_captures_of_automatic_orders_are_refused() {
    at_bank(|bank| {
        let [shop, asha] = bank.wallets(["Shop", "Asha"]);
        let [held, paid] = ["manual", "automatic"].map(|it| Order::new(&shop.api, it));
        for (order, action) in [(&held, "capture"), (&paid, "refunds")] {
            let (status, path) =
                (order.pay(&asha.api), format!("/v1/orders/{}/{action}", order.id));
            let (_, refused) = shop.api.move_by(action, &path, &json!({ "amount_minor": null }));
            assert!(text(&refused["detail"]).contains("cannot be null"), "{refused}");
            assert_eq!(order.status(), status);
        }
        assert_eq!([held.capture(None), paid.capture(None)], ["paid", "order-paid"]);
        assert_eq!([held.refund("a", None), paid.refund("b", None)], ["succeeded"; 2]);
        assert_eq!([held.capture(None), paid.capture(None)], ["refunded", "order-paid"]);
    });
}

#[test]
fn list_routes_validate_time_and_type_filters_and_paginate() {
    at_bank(|bank| {
        let [shop] = bank.wallets(["Shop"]).map(|it| it.api);
        Order::new(&shop, "automatic").cancel();
        for query in ["from=1798416000000", "to=2026-12-28"] {
            let (_, refused) = shop.get(&format!("/v1/orders?{query}"));
            assert!(text(&refused["detail"]).contains("Unix seconds"), "{refused}");
        }
        for (kind, count) in [("order", 2), ("order.cancelled", 1), ("refund", 0)] {
            let page = shop.read(&format!("/v1/events?type={kind}"));
            assert_eq!(page["events"].as_array().unwrap().len(), count);
        }
        assert_eq!(outcome(shop.get("/v1/events?type=orders")), "event-type");
        for (path, advice) in [
            ("/v1/events?type=order.payed", "order.paid, "),
            ("/v1/events?type=orders", "order, payment, "),
            ("/v1/payment-links?after=garbage", "unknown cursor"),
            ("/v1/payments", "/v1/accounts/{id}/payments"),
        ] {
            assert!(text(&shop.get(path).1["detail"]).contains(advice), "{path}");
        }

        for name in ["Back", "Front"] {
            shop.move_by(name, "/v1/tills", &json!({ "name": name }));
        }
        let first = shop.read("/v1/tills?limit=1");
        let rest = shop.read(&format!("/v1/tills?after={}", text(&first["next"])));
        let paged = [&first, &rest].map(|it| it["tills"].as_array().unwrap().clone()).concat();
        assert_eq!(shop.read("/v1/tills"), json!({ "tills": paged, "next": null }));
        assert_eq!(outcome(shop.get("/v1/tills?limit=0")), "limit");
        assert_eq!(outcome(shop.get("/v1/tills?after=x")), "cursor");
    });
}
