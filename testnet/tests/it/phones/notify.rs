//! Tests Web Push notifications to a closed wallet. The browser cannot reach a real push service,
//! so the page subscribes at a mock, and DevTools delivers the bank's decrypted message to the
//! service worker.

use super::{save_screenshot, wait_until_cached};
use crate::receiver::Receiver;
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::test_bank::Counter;
use serde_json::{Value, json};
use web_push_native::p256::SecretKey;

/// Script that mocks `PushManager.subscribe` with a Web Crypto key pair, and returns the private
/// key.
const MOCK_SUBSCRIPTION: &str = "
    const text = (bytes) => btoa(String.fromCharCode(...new Uint8Array(bytes))).replaceAll('+', '-').replaceAll('/', '_');
    return crypto.subtle.generateKey({ name: 'ECDH', namedCurve: 'P-256' }, true, ['deriveBits']).then(async (pair) => {
        const keys = { p256dh: text(await crypto.subtle.exportKey('raw', pair.publicKey)), auth: text(new Uint8Array(16)) };
        PushManager.prototype.subscribe = async () => ({ toJSON: () => ({ endpoint: ENDPOINT, keys }) });
        return (await crypto.subtle.exportKey('jwk', pair.privateKey)).d;
    })";
const SHOWN: &str = "return navigator.serviceWorker.getRegistration().then((it) => it.getNotifications()).then((all) => all.map((it) => `${it.title}|${it.body}`))";

fn settings(phone: &Window<'_>) {
    phone.sees("What will this phone mostly do?").unwrap();
    phone.press("Notifications").unwrap();
}

#[test]
#[ignore = "browser: needs chromium, page"]
fn push_notification_is_shown_while_wallet_is_closed() {
    let (mut bank, driver, service) =
        (Counter::open().unwrap(), Driver::start().unwrap().full(), Receiver::start());
    bank.set("customer_webhook_networks = [\"127.0.0.1/32\"]").unwrap();
    let ravi = bank.welcome(&driver, "Ravi's Tea", false).unwrap();
    wait_until_cached(&ravi);
    let secret =
        ravi.run(&MOCK_SUBSCRIPTION.replace("ENDPOINT", &json!(service.url).to_string())).unwrap();
    let secret =
        data_encoding::BASE64URL_NOPAD.decode(secret.as_str().unwrap().as_bytes()).unwrap();
    ravi.answers("notifications", false).unwrap();
    ravi.press("until").unwrap();
    settings(&ravi);
    ravi.press("Switch on").unwrap();
    ravi.sees("Your browser has not allowed it").unwrap();
    save_screenshot(&ravi, "notify");
    ravi.answers("notifications", true).unwrap();
    ravi.press("Switch on").unwrap();
    settings(&ravi);
    ravi.sees("This phone is notified while").unwrap();

    // Close the wallet by navigating to another page of the same origin.
    let origin = format!("http://{}", bank.people().unwrap());
    ravi.go(&format!("{origin}/counter")).unwrap();
    let accounts: Value = bank.client().get("/v1/accounts").unwrap();
    let fund =
        format!("/v1/accounts/{}/fund", accounts["accounts"][0]["account"].as_str().unwrap());
    let _funded: Value = bank.client().post(&fund, &json!({ "amount_minor": 12_345_650 })).unwrap();
    let opened = web_push_native::decrypt(
        service.next().acknowledge(),
        &SecretKey::from_slice(&secret).unwrap(),
        &[0; 16],
    );
    let opened = String::from_utf8(opened.unwrap()).unwrap();
    ravi.command("ServiceWorker.enable", &json!({})).unwrap();
    for (data, shown) in [
        (opened.clone(), "₹1,23,456.50 has arrived|At the counter"),
        (
            opened
                .replace("\"en\"", "\"hi\"")
                .replace("cash", "refused-out")
                .replace("null", "\"<b>आशा\""),
            "₹1,23,456.50 का भुगतान नहीं हुआ|<b>आशा को",
        ),
    ] {
        // A fresh profile has one service worker, with ID 0. Listing notifications too early loses
        // the new one, so redeliver until it appears.
        let push = json!({ "origin": origin, "registrationId": "0", "data": data });
        let is_shown = || {
            Ok(ravi.run(SHOWN)? == json!([shown])
                || ravi.command("ServiceWorker.deliverPushMessage", &push).map(|()| false)?)
        };
        ravi.until(is_shown, shown).unwrap();
    }
}
