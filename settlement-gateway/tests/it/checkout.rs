//! Payment links, and the API and headers of the hosted checkout.

use crate::client::Api;
use crate::counter::customer;
use crate::gateway::{Running, Setup, advance, audited, balance, set_trusted_skew};
use crate::policy::{act, at_bank};
use hundi_gateway_types::base::clock::Clock;
use serde_json::{Value, json};
use std::thread;

const LINKS: &str = "/v1/payment-links";

pub fn id(object: &Value) -> &str {
    object["id"].as_str().unwrap_or_else(|| panic!("{object}"))
}

pub fn start(public: &Api, link: &Value, key: &str, amount: u64) -> Value {
    let path = format!("/v1/checkout/links/{}/orders", id(link));
    public.move_by(key, &path, &json!({ "amount_minor": amount })).1
}

pub fn pay(payer: &Api, order: &Value) -> Value {
    payer.move_by(id(order), &format!("/v1/orders/{}/pay", id(order)), &json!({})).1
}

pub fn deactivate(shop: &Api, link: &Value) -> Value {
    shop.post(&format!("/v1/payment-links/{}/deactivate", id(link)), &json!({})).1
}

fn preview(public: &Api, link: &Value) -> Value {
    public.read(&format!("/v1/checkout/links/{}", id(link)))
}

/// Runs `test` with the admin API, the public API, a shop and a payer.
fn with_shop(test: fn(&Api, &Api, &Api, &Api)) {
    with_shop_and_clock(move |bank, public, shop, payer, _| test(bank, public, shop, payer));
}

fn with_shop_and_clock(test: impl FnOnce(&Api, &Api, &Api, &Api, &Clock)) {
    Setup::default().run_with(|Running { api: bank, clock, .. }, public| {
        let (shop, _) = customer(bank, &public, "Ravi's Tea", "98765 43210", 0);
        let (payer, _) = customer(bank, &public, "Asha", "98765 43211", 100_000);
        test(bank, &public, &shop, &payer, clock);
        audited(bank);
    });
}

#[test]
fn reusable_payment_link_creates_orders_until_deactivated_or_expired() {
    with_shop(|bank, public, shop, payer| {
        let body = json!({ "amount_min_minor": 10, "amount_max_minor": 900, "metadata": { "batch": "private" } });
        let (_, link) = shop.move_by("k", LINKS, &body);
        assert_eq!(shop.read(&format!("/v1/payment-links/{}", id(&link))), link);
        assert_eq!(deactivate(payer, &link)["code"], "no-payment-link");

        public.download(&format!("/pay/{}", id(&link)));
        assert_eq!(
            preview(public, &link)["merchant"],
            json!({ "name": "Ravi's Tea", "is_verified": false })
        );
        for amount in [0, 9, 901, u64::MAX] {
            assert_eq!(start(public, &link, "a", amount)["code"], "amount");
        }
        assert_eq!(shop.read("/v1/orders")["orders"], json!([]));

        let [first, second, unpaid] = ["a", "b", "c"].map(|key| start(public, &link, key, 500));
        let account = link["account"].as_str().unwrap();
        bank.ok(&format!("/v1/accounts/{account}/check"), &json!({}));
        for order in [&first, &second] {
            let paid = pay(payer, order);
            let view = public.read(&format!("/v1/checkout/{}", id(order)));
            assert!(view["status"] == "paid" && view["merchant"]["is_verified"] == true, "{view}");
            let payment = paid["payment"].as_str().unwrap();
            assert!(payment.starts_with(view["payment_prefix"].as_str().unwrap()));
            assert!(
                !["private", "Asha", payment, account]
                    .iter()
                    .any(|it| view.to_string().contains(it))
            );
            let own = shop.read(&format!("/v1/orders/{}", id(order)));
            assert_eq!([&own["metadata"], &own["payment_link"]], [&link["metadata"], &link["id"]]);
        }
        assert_eq!([0; 2].map(|_| deactivate(shop, &link)["status"].clone()), ["inactive"; 2]);
        assert_eq!(pay(payer, &unpaid)["code"], "order-cancelled");
        assert_eq!(start(public, &link, "d", 500)["code"], "link-inactive");
        assert_eq!(id(&start(public, &link, "a", 500)), id(&first));

        let brief = shop.ok(
            LINKS,
            &json!({ "items": [{ "name": "Tea", "amount_minor": 70 }], "expires_s": 600 }),
        );
        assert_eq!(start(public, &brief, "a", 69)["code"], "amount");
        let late = start(public, &brief, "a", 70);
        advance(bank, 601);
        assert_eq!(pay(payer, &late)["code"], "order-expired");
        assert_eq!(start(public, &brief, "b", 70)["code"], "link-expired");
        assert_eq!(balance(bank, account), 1_000);

        let page = shop.read("/v1/payment-links?limit=1");
        assert_eq!([&page["payment_links"][0]["id"], &page["next"]], [id(&brief); 2]);
        let page = shop.read(&format!("{LINKS}?limit=1&after={}", id(&brief)));
        assert_eq!([&page["payment_links"][0]["id"], &page["next"]], [&link["id"], &Value::Null]);
        let of_account = format!("{LINKS}?account={account}");
        assert_eq!(shop.read(&of_account), shop.read(LINKS));
        assert_eq!(payer.get(&of_account).1["code"], "no-account");
        assert_eq!(payer.read(LINKS)["payment_links"], json!([]));
    });
}

/// With PostgreSQL, the payers race through two gateways.
#[test]
fn single_use_link_is_paid_once_by_concurrent_payers() {
    Setup::default().run_two(|[bank, _], [public, other]| {
        let (shop, account) = customer(bank, &public, "Ravi's Tea", "98765 43210", 0);
        let payers = [(&public, "98765 43211"), (&other, "98765 43212")]
            .map(|(gateway, phone)| customer(bank, &public, "Asha", phone, 100_000).0.at(gateway));
        // In round 1 all payers choose the same amount; in round 2 each chooses a different one.
        for (round, spread) in [(1, 0), (2, 1)] {
            let link = &shop.ok(LINKS, &json!({ "single_use": true }));
            thread::scope(|scope| {
                for (n, payer) in (0..6).zip(payers.iter().cycle()) {
                    scope.spawn(move || {
                        let order = start(payer, link, &n.to_string(), 1_000 + n * spread);
                        order["id"].is_string().then(|| pay(payer, &order))
                    });
                }
            });
            assert_eq!(start(&public, link, "late", 5)["code"], "link-completed");
            assert_eq!(balance(bank, &account) / 1_000, round);
        }
        audited(bank);
    });
}

#[test]
fn only_captured_payment_consumes_single_use_link() {
    with_shop(|bank, public, shop, payer| {
        let link = shop.ok(LINKS, &json!({ "single_use": true, "capture_method": "manual" }));
        let abandoned = start(public, &link, "k", 100);
        advance(bank, 1_801);
        let replaced = start(public, &link, "k", 100);
        for (verb, status) in [("cancel", "active"), ("capture", "completed")] {
            let order = start(public, &link, "k", 200);
            assert_eq!(pay(payer, &order)["status"], "authorized");
            assert_eq!(start(public, &link, "other", 300)["code"], "link-processing");
            shop.ok(&format!("/v1/orders/{}/{verb}", id(&order)), &json!({}));
            assert_eq!(preview(public, &link)["status"], status);
        }
        assert_eq!(pay(payer, &abandoned)["code"], "order-expired");
        assert_eq!(pay(payer, &replaced)["code"], "order-cancelled");
    });
}

#[test]
fn declined_risk_review_does_not_reopen_deactivated_payment_link() {
    with_shop(|bank, public, shop, payer| {
        bank.ok("/v1/risk/rule", &json!({ "rule": "new_payee", "action": "hold", "above": 0 }));
        let link = shop.ok(LINKS, &json!({}));
        let order = start(public, &link, "k", 1_000);
        let held = pay(payer, &order);
        deactivate(shop, &link);
        let decline = format!("/v1/reviews/{}/confirm", held["payment"].as_str().unwrap());
        assert_eq!(act(bank, &decline), "confirmed");
        assert_eq!(pay(payer, &order)["code"], "order-cancelled");
    });
}

#[test]
fn single_use_link_replaces_overdue_order_despite_clock_lag() {
    at_bank(|bank| {
        let [shop] = bank.wallets(["Shop"]);
        let link = shop.api.ok(LINKS, &json!({ "single_use": true }));
        let overdue = start(&bank.public, &link, "k", 100);
        set_trusted_skew(&bank.staff, &bank.clock, 20);
        assert_ne!(id(&start(&bank.public, &link, "k", 100)), id(&overdue));
        bank.clock.offset().unwrap().set_skew(0);
    });
}

#[test]
fn anonymous_orders_are_rate_limited_per_payment_link() {
    with_shop_and_clock(|bank, public, shop, payer, clock| {
        clock.offset().unwrap().freeze();
        let [busy, quiet] = [0; 2].map(|_| shop.ok(LINKS, &json!({})));
        let limited =
            (0..=120).find(|n| start(public, &busy, &n.to_string(), 5)["code"] == "too-many");
        assert_eq!(limited, Some(120));
        for link in [&busy, &quiet] {
            assert_eq!(pay(payer, &start(public, link, "0", 5))["status"], "paid");
        }
        advance(bank, 5);
        assert_eq!(start(public, &busy, "later", 5)["status"], "open");
        deactivate(shop, &busy);
        assert_eq!(shop.read("/v1/orders?status=open")["orders"], json!([]));
    });
}

#[test]
fn checkout_validates_input_and_sets_security_headers() {
    with_shop(|_, public, shop, _| {
        for (body, code) in [
            (json!({ "amount_minor": 0 }), "amount"),
            (json!({ "amount_minor": 5, "amount_min_minor": 1 }), "amount"),
            (json!({ "amount_min_minor": 5, "amount_max_minor": 4 }), "amount"),
            (json!({ "expires_at": 1 }), "expiry"),
            (json!({ "expires_s": u64::MAX }), "expiry"),
            (json!({ "currency": "USD" }), "other-currency"),
            (json!({ "till": "0".repeat(32) }), "no-till"),
            (json!({ "description": "a\u{202e}b" }), "description"),
            (json!({ "single_use": true, "payment_methods": ["offline"] }), "payment-method"),
        ] {
            assert_eq!(shop.post(LINKS, &body).1["code"], code, "{body}");
        }
        for (url, is_valid) in [
            ("https://shop.example/thanks?cart=1#top", true),
            ("http://localhost:3000/", true),
            ("http://127.0.0.1/", true),
            ("http://[::1]:3000/", true),
            ("http://shop.example/", false),
            ("http://localhost.shop.example/", false),
            ("https://bank.example@shop.example/", false),
            ("https://shop.example\\@bank.example/", false),
            ("https://shop.\nexample/", false),
            ("javascript://localhost/%0avoid(0)", false),
            ("data:text/html,hello", false),
            ("//shop.example/", false),
            (&*format!("https://shop.example/{}", "a".repeat(2_000)), false),
        ] {
            for (path, field) in [(LINKS, "cancel_url"), ("/v1/orders", "success_url")] {
                let (_, answer) = shop.post(path, &json!({ "amount_minor": 1, field: url }));
                assert!(
                    if is_valid { answer[field] == url } else { answer["code"] == "return-url" },
                    "{url}: {answer}"
                );
            }
        }

        // Like a proxy, this client reaches the gateway under another name than `public_url`.
        let proxied =
            shop.at(&Api::new(public.base().replace("localhost", "127.0.0.1"), String::new()));
        for (path, field, page) in
            [(LINKS, "url", "pay"), ("/v1/orders", "checkout_url", "checkout")]
        {
            let created = proxied.ok(path, &json!({ "amount_minor": 1 }));
            let url = format!("{}/{page}/{}", public.base(), id(&created));
            assert_eq!(created[field], url);
            let response = ureq::get(url).call().unwrap();
            let policy = response.headers()["content-security-policy"].to_str().unwrap();
            let policy = policy.replace("'wasm-unsafe-eval'", "");
            assert!(policy.contains("frame-ancestors 'none'") && !policy.contains("unsafe"));
            assert_eq!(response.headers()["referrer-policy"], "no-referrer");
        }
        assert_eq!(public.get("/v1/checkout/nonsense").1["code"], "no-order");
    });
}
