//! Conventions shared by the admin and public APIs: error codes, idempotency keys, statuses and
//! fetchable events.

mod document;
pub mod feed;
mod paging;
mod refunds;
mod request_ids;
mod scopes;

use crate::counter::customer;
use crate::gateway::{DAY, advance, at_a_bank, balance};
use serde_json::json;
use std::thread;

#[test]
fn every_error_has_a_code_and_says_whether_to_retry() {
    at_a_bank(|bank, public| {
        let (shop, _) = customer(bank, &public, "Shop", "98765 43210", 0);
        for api in [bank, &shop] {
            for ((_, problem), code) in [
                (api.get("/v1/nothing"), "not-found"),
                (api.post("/v1/events", &json!({})), "method-not-allowed"),
                (api.get("/v1/events?other=1"), "invalid-request"),
                (api.get("/v1/events/socket"), "invalid-request"),
                (api.get("/v1/payments/%ff"), "invalid-request"),
                (api.post("/v1/keys", &json!({ "name": 1 })), "invalid-request"),
                (api.upload("/v1/keys", b"name"), "unsupported-media-type"),
            ] {
                assert_eq!(
                    json!([problem["code"], problem["retryable"]]),
                    json!([code, false]),
                    "{problem}"
                );
            }
            assert!(api.with_token("wrong").get("/v1/keys").1["code"].is_string());
        }
        assert_eq!(
            shop.post("/v1/keys", &json!({ "name": "x".repeat(60_000) })).1["code"],
            "request-too-large"
        );
        let limited = (0..1_000).map(|_| shop.get("/v1/payees/nobody")).find(|it| it.0 == 429);
        assert_eq!(limited.unwrap().1["retryable"], true);
    });
}

#[test]
fn stored_response_serves_concurrent_retries_and_expires() {
    at_a_bank(|bank, public| {
        let (shop, account) = customer(bank, &public, "Shop", "98765 43210", 0);
        let key = json!({ "name": "till", "rights": ["read"] });
        let (fund, deposit) =
            (format!("/v1/accounts/{account}/fund"), json!({ "amount_minor": 5 }));
        for (api, path, body) in [(&shop, "/v1/keys", &key), (bank, &fund, &deposit)] {
            let wrong = || api.move_by("k", path, &json!({ "unknown": 1 })).1["code"].clone();
            assert_eq!(wrong(), "invalid-request");
            let send = || {
                std::iter::repeat_with(|| api.move_by("k", path, body))
                    .find(|it| it.1["code"] != "in-progress")
                    .unwrap()
            };
            let [first, second] =
                thread::scope(|it| [it.spawn(send), it.spawn(send)].map(|it| it.join().unwrap()));
            assert_eq!((first.0, &first, wrong()), (200, &second, json!("key-used")), "{path}");
        }

        // The stored response expires, but the deposit is still made only once.
        advance(bank, DAY + 1);
        let is_free = || bank.move_by("k", &fund, &json!({})).1["code"] != "key-used";
        hundi_kit::wait::until("the stored response expires", is_free);
        assert_eq!((bank.move_by("k", &fund, &deposit).0, balance(bank, &account)), (200, 5));
    });
}

#[test]
fn responses_keep_their_schema_names() {
    at_a_bank(|bank, _| {
        let api = bank.read("/v1/openapi.json");
        for (path, name, added) in [
            ("/v1/books", "Books", "columns"),
            ("/v1/payments/{id}", "OnlinePayment", "via"),
            ("/v1/switches", "Switches", "next"),
            ("/v1/risk", "RiskPolicy", "large"),
            ("/v1/cash/{id}", "Cash", "owed_minor"),
            ("/v1/tills/{id}", "TillSheet", "blind_counts"),
        ] {
            let body =
                &api["paths"][path]["get"]["responses"]["200"]["content"]["application/json"];
            assert_eq!(body["schema"]["$ref"], format!("#/components/schemas/{name}"));
            assert!(api["components"]["schemas"][name].to_string().contains(added), "{name}");
        }
    });
}
