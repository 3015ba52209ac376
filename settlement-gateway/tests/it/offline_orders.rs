//! Orders that are paid offline, to merchants who have no device of their own.

use crate::client::Api;
use crate::counter::customer;
use crate::gateway::{DAY, advance, at_a_bank, balance, open, until};
use hundi_ledger::codec::List;
use hundi_ledger::offer::Offer;
use hundi_ledger::request::named::NamedRequest;
use hundi_node::{code, link};
use hundi_people::{Made, Payee, Person};
use serde_json::{Value, json};

/// An order for 1,000 minor units, with the offline payment code from its checkout page.
pub struct Sale {
    pub id: String,
    shop: Api,
    url: String,
    pub code: NamedRequest,
}

impl Sale {
    pub fn new(bank: &Api, shop: &Api, reference: &str) -> Self {
        let order = json!({ "amount_minor": 1_000, "reference": reference, "payment_methods": ["account", "offline"], "expires_s": 2 * DAY });
        Self::with(bank, shop, reference, &order)
    }

    pub fn with(bank: &Api, shop: &Api, key: &str, order: &Value) -> Self {
        let id = shop.move_by(key, "/v1/orders", order).1["id"].as_str().unwrap().to_owned();
        let url =
            shop.read(&format!("/v1/checkout/{id}"))["wallet_url"].as_str().unwrap().to_owned();
        let network = bank.read("/v1/status")["network"].as_str().unwrap().parse().unwrap();
        Self { code: link::read(&url, &network).unwrap(), id, url, shop: shop.at(shop) }
    }

    pub fn sign(&self, payer: &mut Person, minor: u64) -> Made {
        let request = &self.code.request;
        payer.pay_request(
            1,
            Payee { author: request.payee, sealing: request.payee_sealing },
            request.request,
            minor,
        )
    }

    /// Submits signed payments through the checkout page, and returns the status or the error code.
    pub fn show(&self, entries: &[&Made]) -> Value {
        self.submit(&codes(entries))
    }

    fn submit(&self, codes: &[String]) -> Value {
        let path = format!("/v1/checkout/{}/offline", self.id);
        let (status, body) = self.shop.with_token("").post(&path, &json!({ "codes": codes }));
        body[if status == 200 { "status" } else { "code" }].clone()
    }

    pub fn expect(&self, field: &str, value: impl Into<Value>) -> Value {
        let value = value.into();
        until(&self.shop, &format!("/v1/orders/{}", self.id), |it| it[field] == value)
    }

    pub fn refund(&self, key: &str, body: &Value) -> Value {
        self.shop.move_by(key, &format!("/v1/orders/{}/refunds", self.id), body).1
    }

    fn return_surplus(&self) {
        let order = self.shop.ok(&format!("/v1/orders/{}/return-surplus", self.id), &json!({}));
        assert_eq!(order["surplus_minor"], 0);
    }

    fn expect_events(&self, expected: &[&str]) {
        until(&self.shop, "/v1/events", |page| {
            let own = page["events"].as_array().unwrap().iter().filter(|it| it["id"] == self.id);
            own.map(|it| it["type"].as_str().unwrap()).eq(expected.iter().copied())
        });
    }
}

fn codes(entries: &[&Made]) -> Vec<String> {
    const TAG_OFFER: u8 = 16;
    let offer = |it: &&Made| {
        let entry = List::new(it.item.clone()).unwrap();
        [vec![TAG_OFFER], Offer { records: List::default(), previous: None, entry }.encode()]
            .concat()
    };
    code::write(&entries.iter().map(offer).collect::<Vec<_>>()).unwrap()
}

/// Runs a test with the admin API, the merchant's login and the merchant's account.
fn with_shop(test: fn(&Api, &Api, &str)) {
    at_a_bank(|bank, people| {
        let (shop, account) = customer(bank, &people, "Ravi's Tea", "98765 43210", 0);
        test(bank, &shop, &account);
    });
}

#[test]
fn offline_payment_pays_order_by_every_submission_route() {
    with_shop(|bank, shop, account| {
        let (mut asha, _) = open(bank, "Asha", 11, 5_000, 5_000);
        let [page, till, sync] = ["page", "till", "sync"].map(|it| Sale::new(bank, shop, it));
        assert_eq!(page.code.grant.as_ref().unwrap().display_name.as_deref(), Some("Ravi's Tea"));
        assert_eq!(page.code.request.payee, sync.code.request.payee);
        assert_eq!(shop.read("/v1/devices")["devices"], json!([]));

        let parts = [&page.sign(&mut asha, 600), &page.sign(&mut asha, 400)];
        assert_eq!(page.submit(&codes(&parts)[1..]), "incomplete");
        assert_eq!(
            [page.show(&parts), page.show(&parts), till.show(&parts)],
            ["paid", "paid", "other-order"]
        );
        let mut forged = parts[0].clone();
        *forged.item.last_mut().unwrap() ^= 1;
        for wrong in [vec![], vec![page.url.clone()], codes(&[&forged])] {
            assert_eq!(till.submit(&wrong), "no-payment");
        }

        // The payer's later payment reaches the bank before the earlier one.
        let (earlier, later) = (till.sign(&mut asha, 1_000), sync.sign(&mut asha, 1_000));
        bank.submit(&[later.item]);
        let order = sync.expect("status", "paid");
        assert_eq!(
            [&order["payment_method"], &order["payment"]],
            ["offline", &later.id.to_string()]
        );
        sync.expect_events(&["order.created", "order.paid"]);
        let taken = shop.ok("/v1/offline-payments", &json!({ "codes": codes(&[&earlier]) }));
        assert_eq!([&taken["status"], &taken["order"]], ["paid", &till.id]);
        assert_eq!(balance(bank, account), 3_000);
    });
}

#[test]
fn unwanted_offline_payment_counts_as_order_surplus_until_refunded() {
    with_shop(|bank, shop, account| {
        let [(mut asha, hers), (mut dev, his)] =
            [11, 12].map(|it| open(bank, "Payer", it, 9_000, 9_000));
        let (meera, _) = customer(bank, shop, "Meera", "98765 43211", 5_000);
        let sales = ["cancelled", "online", "twice", "wrong"].map(|it| Sale::new(bank, shop, it));
        let [cancelled, online, twice, wrong] = &sales;
        let pay =
            |it: &Sale| meera.move_by(&it.id, &format!("/v1/orders/{}/pay", it.id), &json!({})).1;

        shop.ok(&format!("/v1/orders/{}/cancel", cancelled.id), &json!({}));
        bank.submit(&[cancelled.sign(&mut asha, 1_000).item]);
        assert_eq!(cancelled.expect("surplus_minor", 1_000)["status"], "cancelled");
        cancelled.expect_events(&["order.created", "order.cancelled", "order.offline_payment"]);

        // An older wallet would pay a large order's code as a plain online transfer, bypassing the
        // order. That is refused.
        let by_code = json!({ "to": online.url, "amount_minor": 1_000 });
        assert_eq!(meera.move_by("code", "/v1/payments", &by_code).1["code"], "order-code");
        assert_eq!(pay(online)["status"], "paid");
        assert_eq!(online.show(&[&online.sign(&mut asha, 1_000)]), "surplus");
        assert_eq!(online.expect("surplus_minor", 1_000)["payment_method"], "account");

        bank.submit(&[twice.sign(&mut dev, 1_000).item]);
        assert_eq!(pay(twice)["code"], "order-paid");
        assert_eq!(twice.show(&[&twice.sign(&mut asha, 1_000)]), "surplus");

        assert_eq!(wrong.show(&[&wrong.sign(&mut asha, 999)]), "surplus");
        assert_eq!(wrong.show(&[&wrong.sign(&mut dev, 1)]), "surplus");
        assert_eq!(wrong.expect("surplus_minor", 1_000)["status"], "open");
        wrong.return_surplus();
        assert_eq!(wrong.show(&[&wrong.sign(&mut asha, 1)]), "surplus");
        assert_eq!(wrong.show(&[&wrong.sign(&mut dev, 1_200)]), "paid");
        assert_eq!(wrong.expect("surplus_minor", 201)["captured_minor"], 1_000);

        sales.iter().chain(&sales).for_each(Sale::return_surplus);
        assert_eq!([account, &hers, &his].map(|it| balance(bank, it)), [3_000, 4_000, 201]);
        assert_eq!(twice.expect("status", "paid")["refunded_minor"], 0);
    });
}

#[test]
fn payer_who_pays_online_and_offline_is_charged_once() {
    with_shop(|bank, shop, account| {
        let (mut phone, hers) = open(bank, "Asha", 11, 4_000, 2_000);
        let link =
            bank.ok("/v1/holders", &json!({ "account": hers, "phone": "98765 43211", "tier": 1 }));
        let secret = link["url"].as_str().unwrap().split_once("#set=").unwrap().1;
        let login = shop.ok(
            "/v1/passwords",
            &json!({ "secret": secret, "password": crate::counter::PASSWORD }),
        );
        let asha = shop.with_token(login["token"].as_str().unwrap());
        let pay =
            |it: &Sale| asha.move_by(&it.id, &format!("/v1/orders/{}/pay", it.id), &json!({})).1;
        let [first, second] = ["offline first", "online first"].map(|it| Sale::new(bank, shop, it));
        bank.submit(&[first.sign(&mut phone, 1_000).item]);
        assert_eq!(pay(&first)["code"], "order-paid");
        assert_eq!(pay(&second)["status"], "paid");
        assert_eq!(second.show(&[&second.sign(&mut phone, 1_000)]), "surplus");
        second.return_surplus();
        assert_eq!([account, &hers].map(|it| balance(bank, it)), [2_000, 2_000]);
    });
}

#[test]
fn late_payment_pays_expired_order_but_double_spend_does_not() {
    with_shop(|bank, shop, account| {
        let [(mut asha, _), (mut cheat, _)] =
            [11, 12].map(|it| open(bank, "Payer", it, 1_000, 1_000));
        let [late, first, second] = ["late", "first", "second"].map(|it| Sale::new(bank, shop, it));
        let unspent = cheat.log.clone();
        assert_eq!(first.show(&[&first.sign(&mut cheat, 1_000)]), "paid");
        cheat.log = unspent;
        let again = second.sign(&mut cheat, 1_000);
        bank.submit(std::slice::from_ref(&again.item));
        assert_eq!(second.expect("status", "processing")["captured_minor"], 0);
        assert_eq!(second.show(&[&again]), "processing");

        // Poll with the admin API, because the merchant's session expires when the clock advances.
        let reaches = |sale: &Sale, status: &str| {
            until(bank, &format!("/v1/orders/{}", sale.id), |it| it["status"] == status)
        };
        advance(bank, 3 * DAY);
        reaches(&late, "expired");
        bank.submit(&[late.sign(&mut asha, 1_000).item]);
        reaches(&late, "paid");

        advance(bank, 20 * DAY);
        bank.ok(
            &format!("/v1/cases/{}/close", cheat.author),
            &json!({ "denied": [again.id.to_string()] }),
        );
        assert_eq!(reaches(&second, "expired")["last_payment_error"]["code"], "offline-rejected");
        assert_eq!(second.show(&[&again]), "rejected");
        assert_eq!(balance(bank, account), 2_000);
    });
}

#[test]
fn refunds_never_exceed_an_offline_payment() {
    with_shop(|bank, shop, account| {
        let (mut asha, hers) = open(bank, "Asha", 11, 2_000, 2_000);
        let [sale, other] = ["sale", "other"].map(|it| Sale::new(bank, shop, it));
        let entries = [&sale, &other].map(|it| it.sign(&mut asha, 1_000));
        assert_eq!([sale.show(&[&entries[0]]), other.show(&[&entries[1]])], ["paid", "paid"]);
        let body = json!({ "amount_minor": 100, "reason": "cold tea" });
        let refund = sale.refund("a", &body);
        assert_eq!(
            [&refund["refund_of"], &refund["order"], &refund["reason"]],
            [&entries[0].id.to_string(), &sale.id, "cold tea"]
        );
        assert_eq!(sale.refund("a", &body), refund);
        assert_eq!(shop.read("/v1/refunds")["refunds"], json!([refund]));
        assert_eq!(sale.refund("a", &json!({}))["code"], "key-used");
        assert_eq!(other.refund("a", &body)["code"], "key-used");

        std::thread::scope(|scope| {
            for key in ["b", "c", "d"] {
                scope.spawn(|| sale.refund(key, &json!({ "amount_minor": 600 })));
            }
        });
        assert_eq!(sale.expect("status", "partially_refunded")["refunded_minor"], 700);
        assert_eq!(sale.refund("rest", &json!({}))["amount_minor"], 300);
        assert_eq!(sale.refund("more", &json!({}))["code"], "returned");
        assert_eq!(shop.read(&format!("/v1/orders/{}/refunds", sale.id))["refunds"][2], refund);
        assert_eq!(shop.read(&format!("/v1/payments/{}", entries[0].id))["returned_minor"], 1_000);
        assert_eq!([account, &hers].map(|it| balance(bank, it)), [1_000, 1_000]);

        bank.ok(
            "/v1/operations",
            &json!({ "kind": "withdraw", "account": account, "amount_minor": 1 }),
        );
        assert_eq!(other.refund("e", &json!({}))["code"], "funds");
        let methods = &shop.read("/v1/settlements/today")["methods"];
        let offline =
            methods.as_array().unwrap().iter().find(|it| it["payment_method"] == "offline");
        assert_eq!(offline.unwrap()["net_minor"], 1_000, "{methods}");
    });
}
