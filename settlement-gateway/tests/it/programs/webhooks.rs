//! Webhook creation and delivery rules: duplicates, permitted networks, certificate authorities,
//! `Retry-After` and early attempts.

use crate::counter::customer;
use crate::events::{all, text};
use crate::gateway::{Setup, advance, init, until};
use hundi_transports::conformance::PATIENCE;
use serde_json::{Value, json};
use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering};
use std::thread;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::crypto::aws_lc_rs;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};

/// A self-signed certificate for 127.0.0.1, valid from 2020 to 2120, and its key.
const CERTIFICATE: &str = "-----BEGIN CERTIFICATE-----
MIIBCDCBu6ADAgECAgEBMAUGAytlcDATMREwDwYDVQQDDAhyZWNlaXZlcjAgFw0y
MDAxMDEwMDAwMDBaGA8yMTIwMDEwMTAwMDAwMFowEzERMA8GA1UEAwwIcmVjZWl2
ZXIwKjAFBgMrZXADIQCBRrTP0qetZpDdcj4O/FvScTgPPgCAgJt52HxjUqkA0KMy
MDAwDwYDVR0RBAgwBocEfwAAATAdBgNVHQ4EFgQUnhWdy8E8kQc9B+m7tr4CBNo+
oa8wBQYDK2VwA0EAZPo9njB6AvbcOI/lTj1ckhVcn0kb7BnE9NnE2shLd6EhQeSq
23Mq7YK4/uS5mQGJ5lf9C5iqNKOMA3F3hEhCCA==
-----END CERTIFICATE-----";
const KEY: &str = "-----BEGIN PRIVATE KEY-----
MC4CAQAwBQYDK2VwBCIEIPxC6SzvzDKG3eXgsBuwwyE5tkpsI6JeGeebwyik+q2s
-----END PRIVATE KEY-----";

/// Starts a TLS webhook receiver on loopback that always responds with a one-hour `Retry-After`.
/// Returns its URL.
async fn busy_receiver() -> String {
    let certificate = CertificateDer::from_pem_slice(CERTIFICATE.as_bytes()).unwrap();
    let key = PrivateKeyDer::from_pem_slice(KEY.as_bytes()).unwrap();
    let config = ServerConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()));
    let config = config.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
    let tls = TlsAcceptor::from(Arc::new(config.with_single_cert(vec![certificate], key).unwrap()));
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("https://{}/", listener.local_addr().unwrap());
    tokio::spawn(async move {
        loop {
            let Ok(mut stream) = tls.accept(listener.accept().await.unwrap().0).await else {
                continue;
            };
            while stream.read_u8().await.unwrap() != b'}' {}
            let response = b"HTTP/1.1 429 Busy\r\nretry-after: 3600\r\ncontent-length: 0\r\n\r\n";
            stream.write_all(response).await.unwrap();
            stream.flush().await.unwrap();
        }
    });
    url
}

#[tokio::test(flavor = "multi_thread")]
async fn webhook_delivery_honours_network_allowlist_custom_ca_and_retry_after() {
    for is_trusted in [true, false] {
        let (dir, url) = (tempfile::tempdir().unwrap(), busy_receiver().await);
        let mut setup = Setup::with_settings(&[("webhook_networks", "127.0.0.1")]);
        std::fs::write(dir.path().join("ca.pem"), CERTIFICATE).unwrap();
        setup.settings.webhooks.ca_file = is_trusted.then(|| dir.path().join("ca.pem"));
        let home = init(&dir.path().join("bank"));
        let (gateway, public) = setup.start(&home).await;
        let tested = gateway.with(move |bank| {
            let (shop, account) = customer(bank, &public, "Shop", "98765 43210", 0);
            assert_eq!(shop.post("/v1/webhooks", &json!({ "url": url })).1["code"], "url");
            let by_name = json!({ "url": url.replace("127.0.0.1", "localhost") });
            let hooks = [
                bank.ok("/v1/webhooks", &json!({ "url": url })),
                shop.ok("/v1/webhooks", &by_name),
            ];
            bank.ok(&format!("/v1/accounts/{account}/fund"), &json!({ "amount_minor": 1 }));
            let list = |it: &Value| it["webhooks"].as_array().unwrap().clone();
            let all = list(&until(bank, "/v1/webhooks", |it| {
                list(it).iter().all(|it| it["status"] == "failing")
            }));
            let [own, other] =
                hooks.map(|hook| &all.iter().find(|it| it["id"] == hook["id"]).unwrap()["failing"]);
            assert!(text(&other["problem"]).contains("permitted address"), "{other}");
            if is_trusted {
                assert_eq!(own["next_try"], own["since"].as_u64().unwrap() + 3_600, "{own}");
            } else {
                assert!(text(&own["problem"]).contains("does not trust"), "{own}");
            }
        });
        tested.await;
        gateway.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn new_event_does_not_wait_for_an_old_retry() {
    let (dir, status) = (tempfile::tempdir().unwrap(), Arc::new(AtomicU16::new(500)));
    let (port, received) = super::receiver(Arc::clone(&status)).await;
    let (gateway, _) = Setup::with_receivers().start(&init(&dir.path().join("bank"))).await;
    let tested = gateway.with(move |bank| {
        let opened = bank.ok("/v1/accounts", &json!({ "name": "Asha", "currency": "INR" }));
        let fund = format!("/v1/accounts/{}/fund", text(&opened["account"]));
        let deposit = || bank.ok(&fund, &json!({ "amount_minor": 1 }));
        let url = format!("http://127.0.0.1:{port}/shop");
        let hook = bank.ok("/v1/webhooks", &json!({ "url": url }));
        let path = format!("/v1/webhooks/{}", text(&hook["id"]));
        deposit();
        // After five tries, the next retry is half an hour away.
        for (tries, delay) in (1..).zip([5, 30, 120, 600]) {
            until(bank, &path, |it| it["failing"]["tries"].as_u64() >= Some(tries));
            advance(bank, delay);
        }
        let before = until(bank, &path, |it| it["failing"]["tries"] == 5);

        status.store(502, Ordering::SeqCst);
        deposit();
        advance(bank, 60);
        let after = until(bank, &path, |it| text(&it["failing"]["problem"]).contains("502"));
        for field in ["since", "tries", "next_try"] {
            assert_eq!(after["failing"][field], before["failing"][field], "{field}");
        }

        status.store(200, Ordering::SeqCst);
        deposit();
        advance(bank, 60);
        let events = all(bank, text(&hook["after"]), 100);
        assert_eq!(events.iter().filter(|it| it["type"] == "cash.in").count(), 3);
        for event in events {
            let (_, body) = received.recv_timeout(PATIENCE).unwrap();
            assert_eq!(serde_json::from_slice::<Value>(&body).unwrap()["cursor"], event["cursor"]);
        }
        until(bank, &path, |it| it["failing"].is_null());
        received
    });
    // The restore check's copy delivers `books.restored`.
    let _receiver = tested.await;
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn creating_identical_webhook_returns_existing_one_until_removed() {
    let (dir, url) = (tempfile::tempdir().unwrap(), busy_receiver().await);
    let settings = [("customer_webhook_networks", "127.0.0.1")];
    let (gateway, public) =
        Setup::with_settings(&settings).start(&init(&dir.path().join("bank"))).await;
    let tested = gateway.with(move |bank| {
        let (shop, _) = customer(bank, &public, "Shop", "98765 43210", 0);
        let body = json!({ "url": url, "types": ["payment", "refund"] });
        let create = || shop.ok("/v1/webhooks", &body);
        let all =
            thread::scope(|it| [(); 4].map(|()| it.spawn(create)).map(|it| it.join().unwrap()));
        assert!(all.iter().all(|it| *it == all[0] && it["secret"].is_string()), "{all:?}");
        let (key, _) = super::with_key(&shop, &["read", "manage"]);
        let same = key.ok("/v1/webhooks", &json!({ "url": url, "types": ["refund", "payment"] }));
        assert_eq!((&same["id"], same.get("secret")), (&all[0]["id"], None));
        assert_ne!(shop.ok("/v1/webhooks", &json!({ "url": url }))["id"], same["id"]);
        let path = format!("/v1/webhooks/{}", text(&same["id"]));
        let shown = shop.read(&path);
        assert_eq!((&shown["id"], shown.get("secret")), (&same["id"], None));
        assert_eq!(shown["status"], same["status"]);
        let removed = shop.ok(&format!("/v1/webhooks/{}/remove", text(&same["id"])), &json!({}));
        assert_eq!(removed["status"], "removed");
        assert_ne!(create()["id"], same["id"]);
    });
    tested.await;
    gateway.stop().await;
}
