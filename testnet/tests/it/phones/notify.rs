//! A closed wallet is told. No browser here reaches its maker's push service: the page subscribes at a stand-in, and the browser's
//! tools hand the keeper what the bank has sealed.

use super::{keep, keeps_page};
use crate::receiver::Receiver;
use hundi_testnet::harness::browser::{Driver, Window};
use hundi_testnet::harness::counter::Counter;
use serde_json::{Value, json};
use web_push_native::p256::SecretKey;

/// The browser's side of a subscription, with a key that the page's own cryptography makes.
const STAND_IN: &str = "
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
fn whoever_switches_it_on_is_told_while_the_wallet_is_closed() {
    let (mut bank, driver, service) =
        (Counter::open().unwrap(), Driver::start().unwrap().full(), Receiver::start());
    bank.set("customer_webhook_networks = [\"127.0.0.1/32\"]").unwrap();
    let ravi = bank.welcome(&driver, "Ravi's Tea", false).unwrap();
    keeps_page(&ravi);
    let secret = ravi.run(&STAND_IN.replace("ENDPOINT", &json!(service.url).to_string())).unwrap();
    let secret =
        data_encoding::BASE64URL_NOPAD.decode(secret.as_str().unwrap().as_bytes()).unwrap();
    ravi.answers("notifications", false).unwrap();
    ravi.press("until").unwrap();
    settings(&ravi);
    ravi.press("Switch on").unwrap();
    ravi.sees("Your browser has not allowed it").unwrap();
    keep(&ravi, "notify");
    ravi.answers("notifications", true).unwrap();
    ravi.press("Switch on").unwrap();
    settings(&ravi);
    ravi.sees("This phone is notified while").unwrap();

    // Another page of the bank is no wallet.
    let origin = format!("http://{}", bank.people().unwrap());
    ravi.go(&format!("{origin}/counter")).unwrap();
    let accounts: Value = bank.client().get("/v1/accounts").unwrap();
    let fund =
        format!("/v1/accounts/{}/fund", accounts["accounts"][0]["account"].as_str().unwrap());
    let _funded: Value = bank.client().post(&fund, &json!({ "amount_minor": 12_345_650 })).unwrap();
    let opened = web_push_native::decrypt(
        service.next().take(),
        &SecretKey::from_slice(&secret).unwrap(),
        &[0; 16].into(),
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
        // A new profile has one keeper. Looking at what is shown too early loses it, so it is handed in until it is seen.
        let push = json!({ "origin": origin, "registrationId": "0", "data": data });
        let is_shown = || {
            Ok(ravi.run(SHOWN)? == json!([shown])
                || ravi.command("ServiceWorker.deliverPushMessage", &push).map(|()| false)?)
        };
        ravi.until(is_shown, shown).unwrap();
    }
}
