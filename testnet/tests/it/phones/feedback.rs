//! Tests the wallet's feedback: each payment is announced once, the history is complete, and every
//! error offers a next step.

use super::sale::shows;
use super::save_screenshot;
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::test_bank::Counter;
use serde_json::{Value, json};

/// Calls the device API of the wallet running in the page.
fn call_device(phone: &Window<'_>, path: &str, body: &Value) -> Value {
    phone
        .run(&format!("return import('/page/device.js').then((it) => it.ask({path:?}, {body}))"))
        .unwrap()
}

/// Starts a sale and returns its payment request URI.
fn sell(shop: &Window<'_>, sum: &str) -> Value {
    sum.chars().for_each(|key| shop.press(&key.to_string()).unwrap());
    shop.press("Get paid").unwrap();
    shop.sees("Hold this to their phone").unwrap();
    shop.run("return JSON.parse(localStorage.sale).request.uri").unwrap()
}

/// Script that mocks speech synthesis and records the spoken text. Its voices load late, as
/// Chrome's do.
pub(crate) const MOCK_SPEECH: &str = "
    let voices = [];
    const speech = Object.assign(new EventTarget(), {
        getVoices() {
            setTimeout(() => { voices = [{ lang: 'en-IN', localService: true }]; speech.dispatchEvent(new Event('voiceschanged')); });
            return voices;
        },
        speak: ({ text }) => { if (text) sessionStorage.said = `${sessionStorage.said ?? ''}${text}.`; },
    });
    Object.defineProperty(window, 'speechSynthesis', { value: speech });
    window.SpeechSynthesisUtterance = class { constructor(text) { this.text = text; } };";

#[test]
#[ignore = "browser: needs chromium, page"]
fn wallet_speaks_each_incoming_payment_once_on_any_screen() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let [shop, asha] =
        ["Ravi's Tea", "Asha"].map(|name| bank.welcome(&driver, name, false).unwrap());
    shop.command("Page.addScriptToEvaluateOnNewDocument", &json!({ "source": MOCK_SPEECH }))
        .unwrap();
    shop.run("location.reload()").unwrap();
    let spoken =
        || shop.run("return sessionStorage.said ?? ''").unwrap().as_str().unwrap().to_owned();
    let wait_for_speech = |sum: &str| shop.until(|| Ok(spoken().contains(sum)), sum).unwrap();

    // A payment arrives while the shop's scanner is open. "Back" in the scanner returns to the
    // sale.
    let uri = sell(&shop, "40");
    shop.press("Scan their screen").unwrap();
    shop.press("Back").unwrap();
    shop.sees("Hold this to their phone").unwrap();
    shop.press("Scan their screen").unwrap();
    call_device(&asha, "/v1/payments", &json!({ "uri": uri }));
    shop.press("Next customer").unwrap();
    wait_for_speech("₹40");

    // A payment arrives after the shop has left the QR screen. The sale must close, so that the
    // next customer cannot pass it off as theirs.
    let uri = sell(&shop, "41");
    shop.run("history.back()").unwrap();
    shop.sees("Pay somebody").unwrap();
    call_device(&asha, "/v1/payments", &json!({ "uri": uri }));
    wait_for_speech("₹41");
    assert_eq!(shop.run("return localStorage.sale ?? null").unwrap(), Value::Null);

    // Two payments arrive while the wallet is closed.
    let wall =
        call_device(&shop, "/v1/requests", &json!({ "standing": true, "expires_s": 999_999 }));
    let page = shop.run("return location.href").unwrap();
    shop.go(&format!("{}v1/bank", page.as_str().unwrap())).unwrap();
    for minor in [4_200, 4_300] {
        call_device(
            &asha,
            "/v1/payments",
            &json!({ "uri": wall["uri"], "amount_minor": minor, "again": true }),
        );
    }
    shop.go(page.as_str().unwrap()).unwrap();
    ["₹42", "₹43"].into_iter().for_each(wait_for_speech);
    save_screenshot(&shop, "two-arrived");
    assert_eq!(spoken().matches(" received from Asha.").count(), 4, "{}", spoken());
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn long_history_lists_every_payment() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let shop = bank.welcome(&driver, "Ravi's Tea", false).unwrap();
    let post = |path: &str, body: Value| bank.client().post::<Value>(path, &body).unwrap();
    let to = call_device(&shop, "/v1/account", &json!({}))["account"].clone();
    let from =
        post("/v1/accounts", json!({ "name": "Asha", "currency": "INR" }))["account"].clone();
    post(
        &format!("/v1/accounts/{}/fund", from.as_str().unwrap()),
        json!({ "amount_minor": 900_000 }),
    );
    for minor in [200_000].into_iter().chain([1_000; 210]) {
        post(
            "/v1/operations",
            json!({ "kind": "transfer", "account": from, "to": to, "amount_minor": minor }),
        );
    }
    shop.run("location.reload()").unwrap();
    shop.sees("You have ₹9,100").unwrap();
    shop.press("All payments").unwrap();
    let rows = || {
        shop.run("scrollTo(0, document.documentElement.scrollHeight); return document.querySelectorAll('.list li').length")
    };
    shop.until(|| Ok(rows()? == 211), "all rows").unwrap();
    shop.write("input[type=search]", "2000").unwrap();
    shop.until(|| Ok(rows()? == 1), "the oldest").unwrap();

    // A refund made through the customer portal's API counts on its own day.
    let give_back = format!(
        "return import('/page/device.js').then(async ({{ ask }}) => {{
            const {{ token }} = await ask('/v1/logins/device', {{}});
            const headers = {{ authorization: `Bearer ${{token}}`, 'content-type': 'application/json', 'idempotency-key': 'back' }};
            const {{ payments }} = await (await fetch(`/v1/accounts/${{{to}}}/payments?amount_minor=200000`, {{ headers }})).json();
            return (await fetch(`/v1/payments/${{payments[0].id}}/refunds`, {{ method: 'POST', headers, body: '{{\"amount_minor\":50000}}' }})).status;
        }})"
    );
    assert_eq!(shop.run(&give_back).unwrap(), 200);
    shop.run("location.reload()").unwrap();
    shop.sees("You have ₹8,600").unwrap();
    shop.press("All payments").unwrap();
    shop.sees("₹4,100 received · ₹500 given back").unwrap();
    shop.write("input[type=search]", "2000").unwrap();
    shop.press("₹2,000").unwrap();
    shop.sees("Returned: ₹500").unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn errors_are_explained_with_next_step() {
    let (bank, driver) = (Counter::open().unwrap(), Driver::start().unwrap());
    let shop = bank.welcome(&driver, "Ravi's Tea", true).unwrap();
    let keys = "for (const [key, ctrlKey] of [['1'], ['2'], ['1', true], [','], ['5'], ['0']])
        document.body.dispatchEvent(new KeyboardEvent('keydown', { key, ctrlKey, bubbles: true }))";
    shop.run(keys).unwrap();
    shop.press("हिन्दी").unwrap();
    shop.press("English").unwrap();
    shop.press("Get paid").unwrap();
    shop.sees("Do you mean 12.50 or 1250?").unwrap();

    // An expired QR code is replaced once, although the new one is expired by the page's clock too.
    let request =
        call_device(&shop, "/v1/requests", &json!({ "amount_minor": 4_000, "expires_s": 600 }));
    shop.run(&format!(
        "localStorage.sale = JSON.stringify({{ request: {request}, memo: '' }}); location.reload()"
    ))
    .unwrap();
    shop.sees("Hold this to their phone").unwrap();
    shop.run("window.now = Date.now; Date.now = () => window.now() + 601_000").unwrap();
    let replaced = || shop.run("return JSON.parse(localStorage.sale).replaced");
    shop.until(|| Ok(replaced()?.is_array() && shows(&shop, ".code")), "a new code").unwrap();
    assert_eq!(replaced().unwrap(), json!([request["request"]]));
    shop.run("Date.now = window.now").unwrap();

    shop.run("navigator.clipboard.writeText = () => Promise.reject(new Error('no'))").unwrap();
    shop.press("Copy it as a link").unwrap();
    shop.sees("does not let the page copy").unwrap();
    save_screenshot(&shop, "no-copy-dark");
    shop.press("Scan their screen").unwrap();
    let picture = bank.dir().join("photo.heic");
    std::fs::write(&picture, b"ftypheic").unwrap();
    shop.write("input[type=file]", picture.to_str().unwrap()).unwrap();
    shop.sees("cannot read that picture").unwrap();

    // Another window asks to take over the wallet.
    shop.run("new BroadcastChannel('hundi').postMessage('wanted')").unwrap();
    shop.sees("open in another window").unwrap();
    save_screenshot(&shop, "elsewhere-dark");
    shop.press("Use it here").unwrap();
    shop.press("Back").unwrap();
    shop.sees("Hold this to their phone").unwrap();
}
