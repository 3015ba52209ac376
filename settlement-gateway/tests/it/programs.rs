//! API keys, their scopes and rate limits, and webhooks.

mod ids;
mod webhooks;

use crate::client::Api;
use crate::counter::customer;
use crate::desk::member;
use crate::events::{all, text};
use crate::gateway::{Running, Setup, balance, init, until};
use axum::Router;
use axum::body::Bytes;
use axum::extract::Path;
use axum::http::{HeaderMap, StatusCode};
use axum::routing::post;
use hundi_gateway_runtime::config::{ApiClientPolicy, BackOffice};
use hundi_transports::conformance::PATIENCE;
use serde_json::{Value, json};
use standardwebhooks::Webhook;
use std::sync::atomic::{AtomicU16, Ordering};
use std::sync::{Arc, mpsc};

fn with_key(owner: &Api, rights: &[&str]) -> (Api, String) {
    let key = owner.ok("/v1/keys", &json!({ "name": "till", "rights": rights }));
    (owner.with_token(text(&key["secret"])), text(&key["id"]).to_owned())
}

fn by(programs: ApiClientPolicy) -> BackOffice {
    BackOffice { programs, ..BackOffice::default() }
}

#[test]
fn api_key_is_limited_to_scopes_and_owner_until_revoked() {
    Setup::default().run(|bank, people| {
        let [(asha, from), (shop, to), (other, _)] = [0, 1, 2].map(|it| customer(bank, &people, "Asha", &format!("98765 4321{it}"), 1_000));
        let paid = asha.move_by("a", "/v1/payments", &json!({ "to": to, "amount_minor": 100 })).1;
        let refund = format!("/v1/payments/{}/refunds", text(&paid["id"]));
        let tries = |key: &Api| {
            let post = |path: &str, body: Value| key.move_by("k", path, &body).0;
            [
                key.get("/v1/events").0,
                post("/v1/requests", json!({ "from": from, "amount_minor": 1 })),
                post(&refund, json!({ "amount_minor": 1 })),
                post("/v1/payments", json!({ "to": from, "amount_minor": 1 })),
            ]
        };
        let rights = ["read", "take_payments", "refund", "pay_out", "manage"];
        for (place, right) in rights[..4].iter().enumerate() {
            let expected = std::array::from_fn(|it| if it == place { 200 } else { 403 });
            assert_eq!(tries(&with_key(&shop, &[right]).0), expected, "{right}");
        }
        let hooks = |rights| with_key(&shop, rights).0.get("/v1/webhooks").0;
        assert_eq!([hooks(&["manage"]), hooks(&["read"]), hooks(&["manage", "read"])], [403, 403, 200]);
        let (key, id) = with_key(&shop, &rights);
        for path in ["/v1/keys", "/v1/me/details", "/v1/logins/end", "/v1/passkeys/challenge"] {
            assert_eq!(key.post(path, &json!({})).1["code"], "no-right", "{path}");
        }
        // Another shop's key cannot act on this shop, and a customer's key does not work on the
        // admin API.
        let theirs = with_key(&other, &rights).0;
        assert_eq!([theirs.move_by("k", &refund, &json!({})).0, other.post(&format!("/v1/keys/{id}/end"), &json!({})).0], [404; 2]);
        let rotate = |overlap_s: u64| shop.ok(&format!("/v1/keys/{id}/rotate"), &json!({ "overlap_s": overlap_s }));
        let second = rotate(86_400);
        assert!(second["used"].is_u64() && bank.with_token(text(&second["secret"])).get("/v1/books").0 == 401);
        let second = shop.with_token(text(&second["secret"]));
        assert_eq!([&key, &second].map(|it| it.get("/v1/me").0), [200, 200]);
        let third = shop.with_token(text(&rotate(0)["secret"]));
        assert_eq!([&key, &second, &third].map(|it| it.get("/v1/me").0), [401, 401, 200]);
        let over = shop.ok("/v1/keys", &json!({ "name": "over", "rights": ["read"], "expires_s": 3_600 }));
        assert_eq!(shop.with_token(text(&over["secret"])).get("/v1/me").0, 200);
        crate::gateway::advance(bank, 3_601);
        assert_eq!(shop.with_token(text(&over["secret"])).get("/v1/me").0, 401);
        // A password reset revokes the API keys, in case a thief created them.
        let link = bank.ok(&format!("/v1/holders/{to}/link"), &json!({}));
        people.ok("/v1/passwords", &json!({ "secret": text(&link["url"]).split_once("#set=").unwrap().1, "password": "another horse battery" }));
        assert_eq!(third.get("/v1/me").0, 401);

        // A bank-level key, as a core banking system would use, is also limited to its scopes.
        let (main, _) = with_key(bank, &["read", "take_payments", "manage"]);
        main.ok(&format!("/v1/accounts/{from}/fund"), &json!({ "amount_minor": 5 }));
        let out = json!({ "kind": "withdraw", "account": from, "amount_minor": 1 });
        let refused = [main.post("/v1/operations", &out), main.post("/v1/staff", &json!({})), main.post("/v1/change-requests", &json!({})), main.get("/v1/backup")];
        assert_eq!((refused.map(|it| it.0), balance(&main, &from)), ([403; 4], 907));
        assert_eq!([&main, bank].map(|it| it.get("/v1/change-requests").0), [403, 200]);
        for path in [format!("/v1/holders/{from}/link"), format!("/v1/accounts/{from}/details"), format!("/v1/accounts/{from}/correct")] {
            assert_eq!(main.post(&path, &json!({})).1["code"], "no-right");
        }
        let deeds = bank.read("/v1/change-requests");
        assert_eq!(deeds["deeds"][0]["reason"], "Key till");
        assert!(![deeds, bank.read("/v1/keys")].iter().any(|it| it.to_string().contains("key-")));
        let asked = json!({ "path": "/v1/keys", "body": { "name": "mine", "rights": rights }, "reason": "why not" });
        assert_eq!(member(bank, "meera", "admin").ok("/v1/change-requests", &asked)["status"], "refused");
    });
}

#[test]
fn responses_report_remaining_quota_and_restrict_cors_origins() {
    let origins = vec!["https://shop.example.org".to_owned()];
    let rules = ApiClientPolicy {
        requests_per_hour: 2.try_into().unwrap(),
        origins,
        ..ApiClientPolicy::default()
    };
    Setup::with_desk(by(rules)).run(|bank, people| {
        let (shop, _) = customer(bank, &people, "Tea", "98765 43210", 0);
        let key = shop.ok("/v1/keys", &json!({ "name": "till", "rights": ["read"] }));
        for url in [format!("{}/v1/bank", people.base()), format!("{}/health", bank.base())] {
            let headers = ureq::get(url).call().unwrap().headers().clone();
            assert!(
                headers["x-content-type-options"] == "nosniff"
                    && headers.contains_key("cache-control")
            );
        }
        let told = |origin: &str| {
            let request = ureq::get(format!("{}/v1/me", people.base()))
                .config()
                .http_status_as_error(false)
                .build();
            let answer = request
                .header("authorization", format!("Bearer {}", text(&key["secret"])))
                .header("origin", origin)
                .call()
                .unwrap();
            let has = |name| answer.headers().contains_key(name);
            let left =
                answer.headers()["ratelimit-remaining"].to_str().unwrap().parse::<u8>().unwrap();
            (answer.status().as_u16(), left, has("retry-after"), has("access-control-allow-origin"))
        };
        let told =
            ["https://shop.example.org", "https://other.example.org", "https://shop.example.org"]
                .map(told);
        assert_eq!(told, [(200, 1, false, true), (200, 0, false, false), (429, 0, true, true)]);
        assert_eq!(
            [
                with_key(&shop, &["read"]).0.get("/v1/me").0,
                shop.get("/v1/me").0,
                shop.get("/v1/me").0
            ],
            [200; 3]
        );
    });
}

/// Starts a webhook receiver on loopback that responds with the current `status`, and never
/// responds at `/silent`.
pub async fn receiver(status: Arc<AtomicU16>) -> (u16, mpsc::Receiver<(HeaderMap, Bytes)>) {
    let (tell, told) = mpsc::sync_channel(100);
    let take = move |Path(name): Path<String>, headers, body| async move {
        if name == "silent" {
            std::future::pending::<()>().await;
        }
        let status = StatusCode::from_u16(status.load(Ordering::SeqCst)).unwrap();
        if status.is_success() {
            tell.send((headers, body)).unwrap();
        }
        status
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(hundi_node::serve::serve(
        listener,
        Router::new().route("/{name}", post(take)),
        std::future::pending(),
    ));
    (port, told)
}

#[tokio::test(flavor = "multi_thread")]
async fn webhooks_are_signed_and_redelivered_after_receiver_outage() {
    let (dir, status) = (tempfile::tempdir().unwrap(), Arc::new(AtomicU16::new(500)));
    let (port, told) = receiver(Arc::clone(&status)).await;
    let (gateway, people) = Setup::with_receivers().start(&init(&dir.path().join("bank"))).await;
    let asked = gateway.with(move |bank| {
        let [(asha, from), (shop, to)] = [0, 1].map(|it| customer(bank, &people, "Asha", &format!("98765 4321{it}"), 1_000));
        let silent = bank.ok("/v1/webhooks", &json!({ "url": format!("http://127.0.0.1:{port}/silent") }));
        let hook = shop.ok("/v1/webhooks", &json!({ "url": format!("http://127.0.0.1:{port}/shop"), "types": ["payment"] }));
        let (id, signer) = (text(&hook["id"]), Webhook::new(text(&hook["secret"])).unwrap());
        let pay = |key: &str| asha.move_by(key, "/v1/payments", &json!({ "to": to, "amount_minor": 1 }));
        let replay = |who: &Api, body: Value| who.post(&format!("/v1/webhooks/{id}/replay"), &body).0;
        let failing = |holds: fn(&Value) -> bool| until(&shop, "/v1/webhooks", |it| holds(&it["webhooks"][0]["failing"]));
        pay("a");
        failing(|it| it["problem"] == "the receiver returned 500 Internal Server Error" && it["next_try"].is_u64());
        status.store(410, Ordering::SeqCst);
        assert_eq!([replay(&asha, json!({})), replay(&shop, json!({}))], [404, 200]);
        failing(|it| it.is_object() && it["next_try"].is_null());
        shop.move_by("r", "/v1/requests", &json!({ "from": from, "amount_minor": 1 }));
        pay("b");
        status.store(200, Ordering::SeqCst);
        let asked = json!({ "path": format!("/v1/webhooks/{id}/replay"), "body": {}, "reason": "the shop is back" });
        assert_eq!(member(bank, "meera", "reviewer").ok("/v1/change-requests", &asked)["status"], "done");
        let next = || told.recv_timeout(PATIENCE).unwrap();
        let mut got = vec![next(), next()];
        pay("c");
        got.push(next());
        let mut expected = all(&shop, text(&hook["after"]), 100);
        expected.retain(|it| it["type"] == "payment.settled");
        assert_eq!(got.iter().map(|(_, body)| serde_json::from_slice(body).unwrap()).collect::<Vec<Value>>(), expected);
        assert!(got.iter().all(|(headers, body)| signer.verify(body, headers).is_ok()));

        // Signature verification fails for a different body, another webhook's secret or a changed
        // timestamp.
        let (headers, body) = got.remove(0);
        let mut late = headers.clone();
        late.insert("webhook-timestamp", 1.into());
        let other = Webhook::new(text(&silent["secret"])).unwrap();
        assert!([signer.verify(&got[0].1, &headers), other.verify(&body, &headers), signer.verify(&body, &late)].iter().all(Result::is_err));
        assert_eq!(replay(&shop, json!({ "after": "990000000" })), 400);
        replay(&shop, json!({ "after": hook["after"] }));
        let [again, _, _] = [next(), next(), next()];
        assert_eq!(again.0["webhook-id"], headers["webhook-id"]);
        assert_ne!(again.0["webhook-id"], got[0].0["webhook-id"]);
        assert!(![bank.read("/v1/webhooks"), bank.read("/v1/change-requests")].iter().any(|it| it.to_string().contains("whsec_")));
        shop.ok(&format!("/v1/webhooks/{id}/remove"), &json!({}));
        assert_eq!(shop.read("/v1/webhooks"), json!({ "webhooks": [] }));
    });
    asked.await;
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn webhooks_to_internal_ip_or_hostname_are_blocked() {
    let dir = tempfile::tempdir().unwrap();
    let (port, told) = receiver(Arc::new(AtomicU16::new(200))).await;
    let gateway = Running::start(&init(&dir.path().join("bank"))).await;
    let asked =
        gateway.with(move |bank| {
            assert_eq!(
                bank.post("/v1/webhooks", &json!({ "url": format!("http://127.0.0.1:{port}/a") }))
                    .1["code"],
                "url"
            );
            bank.ok("/v1/webhooks", &json!({ "url": format!("https://localhost:{port}/a") }));
            bank.ok("/v1/accounts", &json!({ "name": "Asha", "currency": "INR" }));
            let shown = until(bank, "/v1/webhooks", |it| it["webhooks"][0]["failing"].is_object());
            assert_eq!(
                shown["webhooks"][0]["failing"]["problem"],
                "the host name does not resolve to a permitted address"
            );
            assert!(told.try_recv().is_err());
        });
    asked.await;
    gateway.stop().await;
}
