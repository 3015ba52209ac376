//! Browser test of the hosted checkout, which simulates closing the tab after every step.

use crate::accessibility::AxeChecker;
use crate::phones::save_screenshot;
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::test_bank::{Counter, PHONE};
use serde_json::{Value, json};

const PASSWORD: &str = "correct horse battery";
const MARKUP: &str = "<img src=x> & <b>tea</b>";

/// Calls the customer API from the page. A null body makes it a GET.
fn call(window: &Window<'_>, token: &str, path: &str, body: &Value) -> Value {
    let headers = json!({ "authorization": format!("Bearer {token}"), "content-type": "application/json", "idempotency-key": path });
    let method = if body.is_null() { "GET" } else { "POST" };
    let request = json!({ "method": method, "headers": headers, "body": body.is_object().then(|| body.to_string()) });
    window.run(&format!("return fetch({path:?}, {request}).then((it) => it.json())")).unwrap()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}

/// Creates a customer with ₹1,000, and returns their token.
fn customer(bank: &Counter, window: &Window<'_>, name: &str, phone: &str) -> String {
    call(window, "", "/v1/customers", &json!({ "name": name, "phone": phone, "currency": "INR" }));
    let applied: Value = bank.client().get("/v1/holders").unwrap();
    let path = format!("/v1/holders/{}/approve", text(&applied["holders"][0]["id"]));
    let approved: Value = bank.client().post(&path, &json!({ "tier": 1 })).unwrap();
    let path = format!("/v1/accounts/{}/fund", text(&approved["account"]));
    let _funded: Value = bank.client().post(&path, &json!({ "amount_minor": 100_000 })).unwrap();
    let secret = text(&approved["url"]).split_once("#set=").unwrap().1;
    let login =
        call(window, "", "/v1/passwords", &json!({ "secret": secret, "password": PASSWORD }));
    text(&login["token"]).to_owned()
}

fn address(window: &Window<'_>) -> String {
    text(&window.run("return location.href").unwrap()).to_owned()
}

/// Reopens the current page with empty session storage, as if the tab had been closed.
fn reopen(window: &Window<'_>) {
    let url = address(window);
    window.run("sessionStorage.clear()").unwrap();
    window.go("about:blank").unwrap();
    window.go(&url).unwrap();
}

fn log_in(window: &Window<'_>, phone: &str) {
    window.write("#phone", phone).unwrap();
    window.write("#password", PASSWORD).unwrap();
    window.press("Log in").unwrap();
    window.sees("Confirm your payment").unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page, axe"]
fn reopening_checkout_tab_does_not_charge_customer_twice() {
    let (axe, bank, driver) =
        (AxeChecker::new(), Counter::open().unwrap(), Driver::start().unwrap());
    let (asha, meera) =
        (driver.open(PHONE, false).unwrap(), driver.open((1100, 700), true).unwrap());
    let check = |window: &Window<'_>, words: &str| {
        window.sees(words).unwrap();
        axe.assert_accessible(window, words);
        save_screenshot(window, &format!("checkout-{words}"));
    };
    let survives = |words: &str| {
        asha.sees(words).unwrap();
        reopen(&asha);
        check(&asha, words);
    };
    let origin = format!("http://{}", bank.people().unwrap());
    let wrong_clock =
        json!({ "source": "{ const now = Date.now; Date.now = () => now() + 9e9; }" });
    asha.command("Page.addScriptToEvaluateOnNewDocument", &wrong_clock).unwrap();
    asha.go(&format!("{origin}/pay/unknown")).unwrap();
    check(&asha, "This link does not work");
    let [shop, ..] =
        [("Ravi's Tea", "9876543210"), ("Asha", "9876543211"), ("Meera", "9876543212")]
            .map(|(name, phone)| customer(&bank, &asha, name, phone));
    let thanks = format!("{origin}/counter?cart=a%20b");
    let link = call(
        &asha,
        &shop,
        "/v1/payment-links",
        &json!({ "description": MARKUP, "success_url": thanks, "questions": { "name": { "label": "Student" } } }),
    );

    asha.go(text(&link["url"])).unwrap();
    survives("How much");
    asha.sees(MARKUP).unwrap();
    asha.write("#amount", "70").unwrap();
    asha.press("Continue").unwrap();
    survives("How would you like to pay");
    assert!(
        !asha
            .text()
            .unwrap()
            .lines()
            .any(|it| it.trim() == "0:00 left" || it.contains("test payer"))
    );
    let checkout = address(&asha);
    asha.go(text(&link["url"])).unwrap();
    asha.press("Continue").unwrap();
    asha.sees("How would you like to pay").unwrap();
    asha.go(&format!("{checkout}?success_url={origin}/elsewhere")).unwrap();
    asha.press("Scan a QR code").unwrap();
    survives("Scan this");
    asha.press("Back").unwrap();
    asha.press("Pay from your account").unwrap();
    survives("Log in to");
    log_in(&asha, "9876543211");
    let token = || asha.run("return sessionStorage.getItem('checkout.token')").unwrap();
    let is_revoked =
        |token: &Value| call(&asha, text(token), "/v1/me", &Value::Null)["code"] == "no-login";
    let first = token();
    asha.press("Log out").unwrap();
    asha.sees("Log in to").unwrap();
    assert!(is_revoked(&first));
    log_in(&asha, "9876543211");
    reopen(&asha);
    log_in(&asha, "9876543211");
    asha.reload().unwrap();
    check(&asha, "Confirm your payment");
    let paying = token();

    // A second payer opens the same checkout, and her page stops receiving order updates.
    meera.go(&checkout).unwrap();
    check(&meera, "updates by itself");
    meera.press("Pay from your account").unwrap();
    log_in(&meera, "9876543212");
    meera.run("const real = fetch; window.fetch = (path, init) => init.body ? (window.fetch = real)(path, init) : Promise.reject()").unwrap();
    check(&meera, "No connection");

    // The payment reaches the bank, but the response is lost.
    asha.run("const real = fetch; window.fetch = (...request) => real(...request).then(() => Promise.reject())").unwrap();
    asha.write("#answer-name", "Tara").unwrap();
    asha.press("Pay ₹70").unwrap();
    check(&asha, "you will not pay twice");
    asha.reload().unwrap();
    let id = checkout.rsplit('/').next().unwrap();
    let has_returned = || {
        Ok(asha.run("return location.href").is_ok_and(|it| it == format!("{thanks}&order_id={id}")))
    };
    asha.until(has_returned, "the shop's page").unwrap();
    asha.go(&checkout).unwrap();
    survives("You paid");
    asha.until(|| Ok(is_revoked(&paying)), "the end of her session").unwrap();

    meera.write("#answer-name", "Kabir").unwrap();
    meera.press("Pay ₹70").unwrap();
    check(&meera, "Somebody else paid first");
    reopen(&meera);
    check(&meera, "This order is paid");
    assert!(!meera.text().unwrap().contains("Return to"), "only the payer gets the success page");
    let orders = call(&asha, &shop, "/v1/orders", &Value::Null);
    assert!(
        orders["orders"][0]["captured_minor"] == 7_000 && orders["orders"][1].is_null(),
        "{orders}"
    );
    assert_eq!(orders["orders"][0]["answers"]["name"], "Tara");
    call(&asha, &shop, &format!("/v1/orders/{id}/refunds"), &json!({}));
    meera.press("हिन्दी").unwrap();
    check(&meera, "लौटा दिए गए");
    asha.go(text(&link["url"])).unwrap();
    check(&asha, "Make another payment");
}
