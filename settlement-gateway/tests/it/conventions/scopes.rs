//! The OpenAPI documents say which API keys each operation admits.

use crate::counter::customer;
use crate::events::text;
use crate::gateway::at_a_bank;
use serde_json::{Value, json};

#[test]
fn openapi_states_scopes_or_that_keys_are_refused() {
    at_a_bank(|bank, public| {
        let (shop, _) = customer(bank, &public, "Shop", "98765 43210", 0);
        for api in [bank, &shop] {
            let document = api.read("/v1/openapi.json");
            let paths = &document["paths"];
            for (method, path, scopes) in [
                ("post", "/v1/webhooks", json!(["manage", "read"])),
                ("get", "/v1/accounts/{id}/statements/{file}", json!(["read"])),
                ("post", "/v1/keys", Value::Null),
            ] {
                assert_eq!(paths[path][method]["x-scopes"], scopes, "{path}");
            }
            let rights = ["read", "take_payments", "refund", "pay_out", "manage"];
            let key = api.ok("/v1/keys", &json!({ "name": "all", "rights": rights }));
            let key = api.with_token(text(&key["secret"]));
            for (path, operations) in paths.as_object().unwrap() {
                let url = path.replace(['{', '}'], "");
                let operations = operations.as_object().unwrap().iter();
                for (method, operation) in operations.filter(|it| it.1["security"].is_null()) {
                    assert!(text(&operation["description"]).contains("API key"), "{path}");
                    if operation["x-scopes"].is_null() {
                        let (_, problem) = match method.as_str() {
                            "get" => key.get_unrecorded(&url),
                            _ => key.post(&url, &json!({})),
                        };
                        assert_eq!(problem["code"], "no-right", "{method} {path}");
                    }
                }
            }
        }
    });
}
