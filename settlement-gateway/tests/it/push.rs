//! Web push notifications to wallets that are not open, tested with a mock push service.

mod family;
mod savings;
mod secrets;

use crate::client::Api;
use crate::counter::customer;
use crate::events::{all, text};
use crate::gateway::{Setup, init, open};
use axum::Router;
use axum::body::Bytes;
use axum::extract::Path;
use axum::http::{HeaderMap, StatusCode};
use axum::routing::post;
use data_encoding::BASE64URL_NOPAD;
use hundi_ledger::record::receipt::PayeeVerdict::RefusedDeclined;
use hundi_people::Person;
use hundi_transports::conformance::PATIENCE;
use p256::ecdsa::signature::Verifier;
use p256::ecdsa::{Signature, VerifyingKey};
use serde_json::{Value, json};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, mpsc};
use web_push_native::p256::SecretKey;
use web_push_native::p256::elliptic_curve::sec1::ToSec1Point;

const AUTH: [u8; 16] = [5; 16];

fn secret() -> SecretKey {
    SecretKey::from_slice(&[7; 32]).unwrap()
}

/// Starts a mock push service. It returns 429 for the first message and 410 for `gone`, and never
/// responds for `silent`.
async fn service() -> (String, mpsc::Receiver<(String, HeaderMap, Bytes)>) {
    let ((tell, told), is_first) = (mpsc::sync_channel(100), Arc::new(AtomicBool::new(true)));
    let take = move |Path(name): Path<String>, headers, body| async move {
        match name.as_str() {
            "silent" => std::future::pending().await,
            "gone" => StatusCode::GONE,
            _ if is_first.swap(false, Ordering::SeqCst) => StatusCode::TOO_MANY_REQUESTS,
            _ => tell.send((name, headers, body)).map(|()| StatusCode::CREATED).unwrap(),
        }
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let origin = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(hundi_node::serve::serve(
        listener,
        Router::new().route("/{name}", post(take)),
        std::future::pending(),
    ));
    (origin, told)
}

fn wish(people: &Api, phone: &Person, about: &str) -> (u16, Value) {
    people.post("/v1/account/push", &people.question(phone, about))
}

fn subscription(endpoint: &str) -> String {
    let [p256dh, auth] = [secret().public_key().to_sec1_point(false).as_bytes(), &AUTH]
        .map(|it| BASE64URL_NOPAD.encode(it));
    json!({ "endpoint": endpoint, "p256dh": p256dh, "auth": auth, "language": "hi" }).to_string()
}

/// Verifies the VAPID token in `headers` against `key`, and returns its audience claim.
fn audience(headers: &HeaderMap, key: &str) -> Value {
    let bytes = |text: &str| BASE64URL_NOPAD.decode(text.as_bytes()).unwrap();
    let token = headers["authorization"].to_str().unwrap().strip_prefix("vapid t=").unwrap();
    let (signed, signature) =
        token.strip_suffix(&format!(", k={key}")).unwrap().rsplit_once('.').unwrap();
    let signature = Signature::from_slice(&bytes(signature)).unwrap();
    VerifyingKey::from_sec1_bytes(&bytes(key))
        .unwrap()
        .verify(signed.as_bytes(), &signature)
        .unwrap();
    serde_json::from_slice::<Value>(&bytes(signed.split_once('.').unwrap().1)).unwrap()["aud"]
        .clone()
}

#[tokio::test(flavor = "multi_thread")]
async fn subscribers_get_encrypted_push_for_payments_requests_and_refusals() {
    let (dir, (origin, told)) = (tempfile::tempdir().unwrap(), service().await);
    let (gateway, people) = Setup::with_receivers().start(&init(&dir.path().join("bank"))).await;
    let asked = gateway.with(move |bank| {
        let (asha, _) = customer(bank, &people, "Asha", "98765 43210", 1_000);
        let [(mut ravi, account), (mut kiran, _), others @ ..] = [11, 12, 13, 14, 15, 16].map(|seed| open(bank, "Ravi", seed, 10_000, 5_000));
        let fund = |account: &str, minor: u64| bank.ok(&format!("/v1/accounts/{account}/fund"), &json!({ "amount_minor": minor }));
        for wrong in [subscription("ftp://127.0.0.1/a"), subscription(&origin).replace("BQUF", ""), "{}".to_owned()] {
            assert_eq!(wish(&people, &ravi, &wrong).0, 400, "{wrong}");
        }
        let begin = |phone: &Person, name: &str| wish(&people, phone, &subscription(&format!("{origin}/{name}"))).1;
        let key = wish(&people, &ravi, "").1["key"].clone();
        assert_eq!(begin(&ravi, "ravi"), json!({ "is_on": true, "key": key }));
        for ((phone, _), name) in others.iter().zip(["silent", "gone", "ended", "lost"]) {
            begin(phone, name);
        }
        assert_eq!(wish(&people, &others[2].0, "end").1["is_on"], false);
        bank.ok("/v1/freezes", &json!({ "author": others[3].0.author.to_string(), "reason": "lost" }));
        others.iter().for_each(|(_, account)| drop(fund(account, 1)));

        let next = || {
            let (whose, headers, sealed) = told.recv_timeout(PATIENCE).unwrap();
            assert_eq!((whose.as_str(), audience(&headers, text(&key)), sealed.len()), ("ravi", json!(origin), 615));
            assert_eq!(headers["content-encoding"], "aes128gcm");
            let opened: Value = serde_json::from_slice(&web_push_native::decrypt(sealed.to_vec(), &secret(), &AUTH).unwrap()).unwrap();
            assert_eq!((&opened["language"], &opened["note"]["currency"]), (&json!("hi"), &json!("INR")));
            json!(["what", "name", "amount_minor"].map(|it| &opened["note"][it]))
        };
        fund(&account, 700);
        asha.move_by("a", "/v1/payments", &json!({ "to": account, "amount_minor": 150 }));
        asha.move_by("b", "/v1/requests", &json!({ "from": account, "amount_minor": 20 }));
        assert_eq!([next(), next(), next()], [json!(["cash", null, 700]), json!(["came", "Asha", 150]), json!(["asked", "Asha", 20])]);

        // The phone is not notified of its own outgoing payments, and a payer who hides their name
        // stays anonymous.
        let (paid, got) = (ravi.pay(&kiran, 300), kiran.pay(&ravi, 40));
        for item in [paid.item.clone(), got.item.clone(), kiran.receipt(&paid, RefusedDeclined), ravi.receipt(&got, RefusedDeclined)] {
            bank.submit(&[item]);
        }
        assert_eq!([next(), next(), next()], [json!(["came", null, 40]), json!(["refused-out", null, 300]), json!(["refused-in", null, 40])]);

        // A share of a split bill triggers the same notification as a payment request.
        let (meena, of_meena) = customer(bank, &people, "Meena", "98765 43211", 1_000);
        let shares = [&account, &of_meena].map(|from| json!({ "from": from, "amount_minor": 60 }));
        asha.ok("/v1/holds", &json!({ "reference": "07".repeat(16), "attempt": 0, "to": "98765 43210", "shares": shares }));
        assert_eq!(next(), json!(["asked", "Asha", 60]));
        let share = all(&meena, "0", 100).pop().unwrap();
        assert_eq!(meena.read(&format!("/v1/requests/{}", text(&share["id"])))["amount_minor"], 60);
        let is_off = || wish(&people, &others[1].0, "").1["is_on"] == false;
        hundi_kit::wait::until("a dead subscription is removed", is_off);
    });
    asked.await;
    gateway.stop().await;
}
