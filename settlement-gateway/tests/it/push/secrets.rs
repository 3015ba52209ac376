//! Webhook and push secrets in the customer database.

use super::{AUTH, audience, secret, service, subscription, wish};
use crate::events::text;
use crate::gateway::{Setup, init, open, until};
use crate::programs::receiver;
use crate::register::with_stopped_db;
use data_encoding::BASE64URL_NOPAD;
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::db::collections::Collection;
use hundi_ledger::id::SealingKey;
use hundi_transports::conformance::PATIENCE;
use p256::ecdsa::SigningKey;
use serde_json::{Value, json};
use standardwebhooks::Webhook;
use std::sync::Arc;
use std::sync::atomic::AtomicU16;
use std::time::Duration;

const WEBHOOK_SECRET: &str = "whsec_c3RvcmVkIGJ5IGFuIGVhcmxpZXIgcmVsZWFzZQ==";
/// Each collection that has a secret, and the secret's field.
const FIELDS: [(&str, &str); 3] =
    [("webhook", "secret"), ("push sender", "secret"), ("push", "auth")];

/// Checks that the three secrets are sealed, and then passes each to `change` with its index.
fn edit_sealed(db: &dyn Database, change: impl Fn(usize, &mut Value)) {
    for (index, (kind, field)) in FIELDS.into_iter().enumerate() {
        let rows = Collection::<Value>::of(kind);
        let (id, old) = rows.rest(db, &[]).unwrap().remove(0);
        assert!(old[field]["ciphertext"].is_array(), "{old}");
        let mut new = old.clone();
        change(index, &mut new[field]);
        assert!(rows.replace(db, &id, &old, &new).unwrap());
    }
}

/// Switches the secrets at `indexes` between the gateway's sealing key and one that it lacks, and
/// lists that key as a restarted gateway would.
fn switch_keys(db: &dyn Database, indexes: &[usize]) {
    let files = Collection::<Value>::of("bank files");
    let (id, old) = files.rest(db, &[]).unwrap().remove(0);
    let own = old["sealing"].as_array().unwrap().last().unwrap();
    let (own, newer) = (text(own).parse::<SealingKey>().unwrap(), SealingKey([2; 32]));
    let mut new = old.clone();
    new["sealing"] = json!([newer.to_string(), own.to_string()]);
    db.change(&[files.forgetting(&id), files.adding(&id, None, &new).unwrap()]).unwrap();
    edit_sealed(db, |index, it| {
        if indexes.contains(&index) {
            let key = if it["sealing_key"] == json!(own.0) { newer } else { own };
            it["sealing_key"] = json!(key.0);
        }
    });
}

#[tokio::test(flavor = "multi_thread")]
async fn secrets_are_sealed_when_created_or_upgraded_and_fail_closed_without_their_key() {
    let (dir, (origin, pushed)) = (tempfile::tempdir().unwrap(), service().await);
    let (port, posted) = receiver(Arc::new(AtomicU16::new(200))).await;
    let home = init(&dir.path().join("bank"));
    let endpoint = subscription(&format!("{origin}/ravi"));
    let (gateway, people) = Setup::with_receivers().start(&home).await;
    let created = gateway.with(move |bank| {
        let (phone, account) = open(bank, "Ravi", 11, 10_000, 5_000);
        assert_eq!(wish(&people, &phone, &endpoint).1["is_on"], true);
        let url = format!("http://127.0.0.1:{port}/shop");
        bank.ok("/v1/webhooks", &json!({ "url": url, "types": ["cash"] }));
        (phone, format!("/v1/accounts/{account}/fund"))
    });
    let (phone, fund) = created.await;
    gateway.stop().await;

    // Store the secrets as 0.2.0 did. They keep working after the upgrade.
    let plain = [WEBHOOK_SECRET.to_owned(), "09".repeat(32), BASE64URL_NOPAD.encode(&AUTH)];
    with_stopped_db(&home, move |db| edit_sealed(db, |index, it| *it = json!(plain[index]))).await;
    let signer = SigningKey::from_slice(&[9; 32]).unwrap();
    let key = BASE64URL_NOPAD.encode(signer.verifying_key().to_sec1_point(false).as_bytes());
    let (gateway, people) = Setup::with_receivers().start(&home).await;
    let delivered = gateway.with(move |bank| {
        bank.ok(&fund, &json!({ "amount_minor": 1 }));
        let (headers, body) = posted.recv_timeout(PATIENCE).unwrap();
        assert!(Webhook::new(WEBHOOK_SECRET).unwrap().verify(&body, &headers).is_ok());
        let (_, headers, body) = pushed.recv_timeout(PATIENCE).unwrap();
        assert_eq!(audience(&headers, &key), origin);
        assert!(web_push_native::decrypt(body.to_vec(), &secret(), &AUTH).is_ok());
        (fund, key, posted, pushed)
    });
    let (fund, key, posted, pushed) = delivered.await;

    // During a rotation, deliveries wait for a gateway that has the new key.
    let polls = Duration::from_secs(3);
    tokio::time::sleep(polls).await;
    with_stopped_db(&home, |db| switch_keys(db, &[0, 2])).await;
    let waited = gateway.with(move |bank| {
        bank.ok(&fund, &json!({ "amount_minor": 3 }));
        assert!(posted.recv_timeout(polls).is_err() && pushed.try_recv().is_err());
        assert!(bank.read("/v1/webhooks")["webhooks"][0]["failing"].is_null());
        (fund, posted, pushed)
    });
    let (fund, posted, pushed) = waited.await;
    with_stopped_db(&home, |db| switch_keys(db, &[0, 2])).await;
    let resumed = gateway.with(move |_| {
        posted.recv_timeout(PATIENCE).unwrap();
        pushed.recv_timeout(PATIENCE).unwrap();
        posted
    });
    let posted = resumed.await;
    tokio::time::sleep(polls).await;

    // The VAPID key is not replaced either.
    with_stopped_db(&home, |db| switch_keys(db, &[1])).await;
    let refused = gateway.with(move |_| {
        assert_eq!(wish(&people, &phone, "").0, 503);
        phone
    });
    let phone = refused.await;
    gateway.stop().await;

    // Name a sealing key that the bank lacks, as after the loss of its HSM.
    let lost = vec![1_u8; 32];
    with_stopped_db(&home, move |db| edit_sealed(db, |_, it| it["sealing_key"] = json!(lost)))
        .await;
    let (gateway, people) = Setup::with_receivers().start(&home).await;
    let checked = gateway.with(move |bank| {
        bank.ok(&fund, &json!({ "amount_minor": 2 }));
        let shown = until(bank, "/v1/webhooks", |it| it["webhooks"][0]["failing"].is_object());
        assert!(text(&shown["webhooks"][0]["failing"]["problem"]).contains("create it again"));
        assert!(posted.try_recv().is_err());
        let [first, second] = [0, 1].map(|_| wish(&people, &phone, "").1["key"].clone());
        assert_ne!(text(&first), key);
        assert_eq!(first, second);
    });
    checked.await;
    gateway.stop().await;
}
