//! Idempotent retries: a repeated request gets the original response, whatever has changed at the
//! bank since.

use super::customer;
use crate::gateway::Setup;
use serde_json::{Value, json};

#[test]
fn retry_returns_original_response_despite_later_changes() {
    Setup::default().run(|bank, people| {
        let (asha, own) = customer(bank, &people, "Asha", "+91 98765 40001", 100_000);
        let (ravi, shop) = customer(bank, &people, "Ravi", "+91 98765 40002", 5_000);
        let (_, stall) = customer(bank, &people, "Mina", "+91 98765 40003", 0);
        let (_, booth) = customer(bank, &people, "Omar", "+91 98765 40004", 0);
        let savings = bank.ok("/v1/accounts", &json!({ "name": "Savings", "currency": "INR" }));
        let savings = savings["account"].as_str().unwrap().to_owned();
        let hold =
            json!({ "account": savings, "phone": "98765 40001", "tier": 1, "same_person": true });
        bank.ok("/v1/holders", &hold);
        bank.ok(&format!("/v1/accounts/{savings}/fund"), &json!({ "amount_minor": 500 }));
        asha.ok("/v1/contacts", &json!({ "who": shop, "name": "Tea" }));
        let empty = |account: &str, sum: u64| {
            let out = json!({ "kind": "withdraw", "account": account, "amount_minor": sum });
            bank.ok("/v1/operations", &out);
        };
        let close = |account: &str| bank.ok(&format!("/v1/accounts/{account}/close"), &json!({}));

        // Each case is a payment and a change that is made before the payment is retried.
        type Change<'c> = Box<dyn Fn() + 'c>;
        let to = |who: &str, sum: u64| json!({ "to": who, "amount_minor": sum });
        let changes: [(Value, Change<'_>); 5] = [
            (
                to(&shop, 60_000),
                Box::new(|| {
                    drop(bank.ok(&format!("/v1/holders/{own}/tier"), &json!({ "tier": 0 })))
                }),
            ),
            (
                to("98765 40003", 500),
                Box::new(|| drop(bank.ok(&format!("/v1/holders/{stall}/end"), &json!({})))),
            ),
            (
                to(&booth, 500),
                Box::new(|| {
                    empty(&booth, 500);
                    close(&booth);
                }),
            ),
            (
                to("Tea", 500),
                Box::new(|| drop(asha.ok("/v1/contacts", &json!({ "who": shop, "name": "Chai" })))),
            ),
            (
                json!({ "to": shop, "amount_minor": 500, "from": savings }),
                Box::new(|| drop(close(&savings))),
            ),
        ];
        for (key, (body, change)) in changes.iter().enumerate() {
            let key = key.to_string();
            let (status, paid) = asha.move_by(&key, "/v1/payments", body);
            assert_eq!(status, 200, "{paid}");
            change();
            assert_eq!(asha.move_by(&key, "/v1/payments", body), (200, paid), "{body}");
            // A different request with the same idempotency key is still rejected.
            let mut other = body.clone();
            other["amount_minor"] = json!(501);
            assert_ne!(asha.move_by(&key, "/v1/payments", &other).0, 200, "{body}");
        }

        // Creating and accepting a payment request are idempotent too.
        let ask = json!({ "from": "98765 40001", "amount_minor": 70_000, "memo": "rice" });
        bank.ok(&format!("/v1/holders/{own}/tier"), &json!({ "tier": 2 }));
        bank.ok(&format!("/v1/accounts/{own}/fund"), &json!({ "amount_minor": 70_000 }));
        let (_, request) = ravi.move_by("ask", "/v1/requests", &ask);
        let path = format!("/v1/requests/{}/accept", request["id"].as_str().unwrap());
        let paid = asha.ok(&path, &json!({}));
        bank.ok(&format!("/v1/holders/{own}/tier"), &json!({ "tier": 0 }));
        assert_eq!(asha.ok(&path, &json!({})), paid);

        // Accepting stays idempotent after the payer's account is closed, but no further request is
        // paid.
        let jar = bank.ok("/v1/accounts", &json!({ "name": "Jar", "currency": "INR" }));
        let jar = jar["account"].as_str().unwrap();
        let hold =
            json!({ "account": jar, "phone": "98765 40001", "tier": 1, "same_person": true });
        bank.ok("/v1/holders", &hold);
        bank.ok(&format!("/v1/accounts/{jar}/fund"), &json!({ "amount_minor": 500 }));
        let [first, second] = ["first", "second"].map(|key| {
            let ask = json!({ "from": jar, "amount_minor": 500 });
            let (_, request) = ravi.move_by(key, "/v1/requests", &ask);
            format!("/v1/requests/{}/accept", request["id"].as_str().unwrap())
        });
        let paid = asha.ok(&first, &json!({}));
        close(jar);
        assert_eq!(asha.ok(&first, &json!({})), paid);
        assert_eq!(asha.post(&second, &json!({})).0, 404);

        // Metrics count these requests by route pattern.
        let metrics = String::from_utf8(bank.download("/metrics")).unwrap();
        let route = r#"people_request_seconds_count{route="/v1/requests/{id}/accept","#;
        for counted in ["status=\"200\"} 4\n", "status=\"404\"} 1\n"] {
            assert!(metrics.contains(&format!("{route}{counted}")), "{metrics}");
        }

        // A core banking system gets the same idempotency through the `reference` field.
        let reference = |digits: &str| digits.repeat(16);
        let opening = json!({ "name": "Nila", "currency": "INR", "reference": reference("a1") });
        let nila = bank.ok("/v1/accounts", &opening);
        let account = nila["account"].as_str().unwrap();
        let funding = json!({ "amount_minor": 700, "reference": reference("b2") });
        let fund = format!("/v1/accounts/{account}/fund");
        bank.ok(&fund, &funding);
        for name in ["Nila Das", "Nila D."] {
            bank.ok(&format!("/v1/accounts/{account}/name"), &json!({ "name": name }));
            assert_eq!(bank.ok("/v1/accounts", &opening), nila);
        }
        let other = json!({ "name": "Nila D.", "currency": "INR", "reference": reference("a1") });
        assert_eq!(bank.post("/v1/accounts", &other).0, 409, "somebody else was opened by it");
        empty(account, 700);
        close(account);
        assert_eq!(bank.ok(&fund, &funding)["balance_minor"], 0);
        let more = json!({ "amount_minor": 700, "reference": reference("c3") });
        assert_eq!(bank.post(&fund, &more).0, 409, "it is closed");
    });
}
