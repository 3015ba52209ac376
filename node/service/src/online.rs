//! Maps the wallet's online operations (account queries, login, payments from the account) to HTTP
//! requests for the bank's public listener. The caller sends them.

use crate::Refusal;
use hundi_api::phone_wallet::SignedQuery;
use hundi_engine::Control;
use hundi_ledger::id::BankNumber;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// An HTTP request to the bank.
#[derive(PartialEq, Eq, Serialize)]
pub struct BankRequest {
    /// Path and query.
    pub path: String,
    /// Additional headers.
    pub headers: BTreeMap<&'static str, String>,
    /// The body of a `POST`; `None` for a `GET`.
    pub body: Option<Value>,
}

impl BankRequest {
    /// Creates a request without additional headers.
    pub fn new(path: &str, body: Option<Value>) -> Self {
        Self { path: path.to_owned(), headers: BTreeMap::new(), body }
    }
}

/// Builds the bank request for a wallet route. `sign` signs a query with the device key.
///
/// # Errors
/// Fails if the route is not an online one, or the body is incomplete.
pub fn request(
    route: &str,
    body: &Value,
    sign: impl FnOnce(Option<String>) -> SignedQuery,
) -> Result<BankRequest, Refusal> {
    match route {
        "/v1/counter" => customer_api(body),
        "/v1/logins/device" => {
            let SignedQuery { author, at, signature, .. } = sign(Some("login".to_owned()));
            let login = json!({ "author": author, "at": at, "signature": signature });
            Ok(BankRequest::new(route, Some(login)))
        }
        _ if route == "/v1/account" || route.starts_with("/v1/account/") => {
            let query = sign(body["about"].as_str().map(str::to_owned));
            Ok(BankRequest::new(route, Some(json!(query))))
        }
        _ => Err(Refusal::missing(format!("this phone has no {route}"))),
    }
}

/// Returns the instructions for the engine that the bank's successful `response` to `route` implies.
pub fn controls_for(route: &str, response: &Value) -> Vec<Control> {
    control_for(route, response)
        .into_iter()
        .chain(crate::cover::control_for(route, response))
        .collect()
}

/// Returns the one of [`controls_for`] that concerns suspended banks.
pub fn control_for(route: &str, response: &Value) -> Option<Control> {
    if !matches!(route, "/v1/account" | "/v1/account/requests") {
        return None;
    }
    let banks = Option::<Vec<u16>>::deserialize(&response["suspended_banks"]).ok()?;
    Some(Control::SuspendedBanks { banks: banks.into_iter().flatten().map(BankNumber).collect() })
}

/// Builds a customer API request from `{path, token, key, order}`, where `key` is the idempotency
/// key and `order` the body.
fn customer_api(call: &Value) -> Result<BankRequest, Refusal> {
    let path = call["path"].as_str().filter(|path| path.starts_with("/v1/"));
    let (path, token) = path
        .zip(call["token"].as_str())
        .ok_or_else(|| Refusal::input("send a path below /v1/, and the token of a login"))?;
    let order = Some(call["order"].clone()).filter(|order| !order.is_null());
    let mut request = BankRequest::new(path, order);
    request.headers.insert("authorization", format!("Bearer {token}"));
    request.headers.extend(call["key"].as_str().map(|key| ("idempotency-key", key.to_owned())));
    Ok(request)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sign(about: Option<String>) -> SignedQuery {
        SignedQuery { author: "a".to_owned(), at: 7, signature: format!("{about:?}"), about }
    }

    #[test]
    fn online_payment_sends_bearer_token_and_idempotency_key() {
        let call = json!({ "path": "/v1/payments", "token": "t", "key": "k", "order": { "n": 1 } });
        let headers = json!({ "authorization": "Bearer t", "idempotency-key": "k" });
        assert_eq!(
            json!(request("/v1/counter", &call, sign).unwrap()),
            json!({ "path": "/v1/payments", "headers": headers, "body": { "n": 1 } })
        );
    }

    #[test]
    fn account_response_sets_and_lifts_suspensions() {
        let response = json!({
            "name": "Ravi", "currency": "INR", "balance_minor": 0, "devices": [], "lines": [],
            "suspended_banks": [2],
        });
        let suspended = |banks| Some(Control::SuspendedBanks { banks });
        assert_eq!(control_for("/v1/account", &response), suspended(vec![BankNumber(2)]));
        assert_eq!(control_for("/v1/account", &json!({})), suspended(vec![]));
        assert_eq!(control_for("/v1/account", &json!({ "suspended_banks": "2" })), None);
        assert_eq!(control_for("/v1/account/limit", &json!({})), None);
    }

    #[test]
    fn path_outside_bank_api_is_rejected() {
        for path in ["//example.invalid/v1/", "https://example.invalid/v1/", ""] {
            assert!(request("/v1/counter", &json!({ "path": path, "token": "t" }), sign).is_err());
        }
    }
}
