//! Tests paying part of a sale with each kind of voucher, with the shop online, offline or at a
//! village hub.

use super::super::village::{BOXES, Namespaces};
use super::super::{enrol_through_proxy, request_payment, total_balance};
use super::scan;
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::tcp_proxy::Road;
use hundi_testnet::harness::test_bank::Counter;
use hundi_testnet::harness::village::VillageBox;
use serde_json::{Value, json};

#[derive(Clone, Copy, PartialEq)]
enum Kind {
    Printed,
    Paper,
    Bound,
}

/// Three ₹100 vouchers that pay a ₹250 sale: each one's kind, the button that scans it, and the
/// expected text.
const SALE: [(Kind, &str, &str); 3] = [
    (Kind::Printed, "Scan their screen", "Ask for ₹150"),
    (Kind::Bound, "Scan another", "Ask for ₹50"),
    (Kind::Paper, "Scan another", "Give ₹50 change"),
];
/// Test cases: the shop's connectivity, the expected voucher status text, and the day's total after
/// the sale.
const CONNECTIONS: [(&str, &str, &str); 3] = [
    ("online", "The money is on your account", "today ₹300"),
    ("offline", "cannot know", "today ₹600"),
    ("box", "No other shop at the box", "today ₹900"),
];

/// Calls a function of one of the wallet's modules.
fn call(phone: &Window<'_>, module: &str, function: &str, arguments: &Value) -> Value {
    let script =
        format!("return import('/page/{module}.js').then((it) => it.{function}(...{arguments}))");
    phone.run(&script).unwrap()
}

fn issue(bank: &Counter, kind: Kind, [maker, shop]: [&Window<'_>; 2], key: &str) -> String {
    let device = |phone, arguments: Value| call(phone, "device", "ask", &arguments);
    let author = |phone| {
        let uri = device(phone, json!(["/v1/requests", { "memo": "" }]))["uri"].take();
        device(phone, json!(["/v1/requests/read", { "uri": uri }]))["payee"].take()
    };
    let post = |path: &str, body: Value| -> Value { bank.client().post(path, &body).unwrap() };
    let mut sheet = if kind == Kind::Printed {
        let account = device(maker, json!(["/v1/account", {}]))["account"].take();
        let order = json!({ "account": account, "count": 1, "each_minor": 10_000 });
        post(&format!("/v1/vouchers/{}/print", post("/v1/vouchers", order)["sheet"]), json!({}))
    } else {
        let bound_to = (kind == Kind::Bound).then(|| author(maker));
        let order = json!({ "amount_minor": 10_000, "bound_to": bound_to });
        call(maker, "online", "atCounter", &json!(["/v1/vouchers", order, key]))
    };
    let mut voucher = sheet["vouchers"][0].take();
    if kind == Kind::Bound {
        let order = json!({ "text": voucher["code"], "payee": author(shop) });
        voucher = device(maker, json!(["/v1/vouchers/sign", order]));
    }
    voucher["code"].as_str().unwrap().to_owned()
}

#[test]
#[ignore = "browser: needs chromium, page, netns"]
fn voucher_spent_twice_pays_only_first_shop() {
    Namespaces::run("voucher-till", |street| {
        let (bank, driver) = (Counter::open().unwrap(), Driver::alone().unwrap());
        let mut home = street.at_box(|| VillageBox::start(&bank, BOXES[0], &[]));
        let roads = [0; 2].map(|_| Road::new(bank.people().unwrap()).unwrap());
        let [shop, asha] = [("Ravi", &roads[0]), ("Asha", &roads[1])]
            .map(|(name, road)| enrol_through_proxy(&bank, &driver, name, road));
        let (before, name) = (total_balance(&bank, "Ravi"), home.name.clone());
        let use_box = |phone: &Window<'_>, road: &Road| {
            phone.answers("local-network", true).unwrap();
            phone.go(&format!("http://{}/?box={name}", road.to)).unwrap();
            phone.press("Use the box").unwrap();
            phone.sees("The box is in reach").unwrap();
            phone.press("Back").unwrap();
        };
        let mut codes = Vec::new();
        for (connection, state, today) in CONNECTIONS {
            match connection {
                "offline" => roads[0].close(),
                "box" => use_box(&shop, &roads[0]),
                _ => {}
            }
            request_payment(&shop, "250", "", &bank.dir().join("code.png"));
            for (kind, button, result) in SALE {
                let code = issue(&bank, kind, [&asha, &shop], &format!("{:032}", codes.len()));
                scan(&shop, button, &code, result);
                codes.push(code);
            }
            shop.sees(state).unwrap();
            shop.press("Done").unwrap();
            shop.sees(today).unwrap();
        }

        // The hub warns a second shop about a used voucher, even after a power cut. That shop is
        // not paid, although it reaches the bank first.
        home.cut_power().unwrap();
        street.at_box(|| home.power_on());
        roads[1].close();
        use_box(&asha, &roads[1]);
        scan(&asha, "Pay somebody", &codes[6], "Already used");
        roads[1].reopen();
        asha.sees("Somebody else has handed this voucher in first").unwrap();
        roads[0].reopen();
        shop.until(|| Ok(total_balance(&bank, "Ravi") == before + 90_000), "nine vouchers")
            .unwrap();
        let listed = "return import('/page/wallet.js').then((it) => it.wallet.fromAccount.filter((it) => it.voucher).length)";
        shop.until(|| Ok(shop.run(listed)? == 9), "the bank's list").unwrap();
        shop.press("today ₹900").unwrap();
        shop.sees("Sales: 3").unwrap();
    });
}
