//! Tests paying merchants' orders with the wallet.

use super::{copy_codes, enrol_through_proxy, paste};
use hundi_testnet::harness::browser::Driver;
use hundi_testnet::harness::tcp_proxy::Road;
use hundi_testnet::harness::test_bank::Counter;
use serde_json::{Value, json};

#[test]
#[ignore = "browser: needs chromium, page"]
fn wallet_pays_merchant_orders_online_and_offline() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let shop = bank.welcome(&driver, "Ravi's Tea", false).unwrap();
    let road = Road::new(bank.people().unwrap()).unwrap();
    let asha = enrol_through_proxy(&bank, &driver, "Asha", &road);
    let call = |path: &str, body: Value| {
        shop.run(&format!(
            "return import('/page/online.js').then((it) => it.atCounter('{path}', {body}))"
        ))
        .unwrap()
    };
    let view = |order: &Value| {
        call(&format!("/v1/checkout/{}", order["id"].as_str().unwrap()), Value::Null)
    };
    let link = |order: &Value| view(order)["wallet_url"].as_str().unwrap().to_owned();
    let orders = [
        json!({ "items": [{ "name": "<b>Chai</b>", "quantity": 2, "amount_minor": 600 }] }),
        json!({ "amount_minor": 1_300, "capture_method": "manual" }),
        json!({ "amount_minor": 1_400, "payment_methods": ["qr", "offline"] }),
    ]
    .map(|it| call("/v1/orders", it));
    let scan = |order, button| {
        asha.press("Pay somebody").unwrap();
        asha.sees("To a number").unwrap();
        paste(&asha, &link(order));
        asha.press(button).unwrap();
    };

    scan(&orders[1], "Set aside ₹13");
    asha.sees("Set aside for the shop").unwrap();
    asha.press("Done").unwrap();

    road.close();
    scan(&orders[2], "Pay ₹14");
    asha.sees("checkout page scan this").unwrap();
    shop.press("Pay somebody").unwrap();
    shop.sees("To a number").unwrap();
    paste(&shop, &copy_codes(&asha));
    shop.sees("The bank has paid").unwrap();
    road.reopen();

    // The first tab still has the wallet open.
    let [_, second] = asha.tab().unwrap();
    asha.switch(&second).unwrap();
    asha.go(&link(&orders[0]).replace("#order=", "#checkout=")).unwrap();
    asha.sees("2 × <b>Chai</b>").unwrap();
    asha.press("Pay ₹12").unwrap();
    let has_returned = || {
        Ok(asha.run("return location.pathname.startsWith('/checkout/')").is_ok_and(|it| it == true))
    };
    asha.until(has_returned, "the checkout page").unwrap();

    let outcomes =
        orders.each_ref().map(view).map(|it| json!([it["status"], it["payment_method"]]));
    assert_eq!(
        json!(outcomes),
        json!([["paid", "wallet"], ["authorized", "qr"], ["paid", "offline"]])
    );
}
