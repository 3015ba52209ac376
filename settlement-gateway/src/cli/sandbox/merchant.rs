//! The sandbox's merchant setup: test payers, an API key and a sample API request.

use super::{DemoClient, text};
use hundi_gateway_operations::dto::sandbox::{TestOutcome, TestPayer};
use serde_json::{Value, json};

/// The balance of funded test payers: ten million rupees.
const BALANCE_MINOR: u64 = 1_000_000_000;

/// Creates the test payers and returns the merchant's API key.
pub(super) fn seed(bank: &DemoClient, public: &str) -> anyhow::Result<String> {
    let post = |path: &str, body: Value| bank.post(path, "", &body);
    for outcome in TestOutcome::ALL.iter().chain(TestOutcome::OFFLINE) {
        let TestPayer { name, login, phone, .. } = outcome.payer();
        let opened = post("/v1/accounts", json!({ "name": name, "currency": "INR" }))?;
        let account = text(&opened["account"]);
        let act = |action: &str, body| post(&format!("/v1/accounts/{account}/{action}"), body);
        let holder = json!({ "account": account, "phone": phone, "email": login, "tier": 3 });
        DemoClient::log_in(public, &post("/v1/holders", holder)?)?;
        if *outcome != TestOutcome::InsufficientFunds {
            act("fund", json!({ "amount_minor": BALANCE_MINOR }))?;
        }
        if *outcome == TestOutcome::Refused {
            act("pause", json!({}))?;
        }
        if *outcome == TestOutcome::Review {
            for cause in ["flag", "dispute"].repeat(3) {
                let review = act(cause, json!({ "note": "Raises this test payer's risk score" }))?;
                // Confirm the review: it then affects the risk score for a year without staying in
                // the review queue.
                post(&format!("/v1/reviews/{}/confirm", text(&review["id"])), json!({}))?;
            }
        }
    }
    // Hold payments only at a risk score that takes repeated fraud flags or disputes to reach, so
    // that other demo customers are unaffected.
    post("/v1/risk/rule", json!({ "rule": "score", "action": "hold", "threshold": 0.99 }))?;
    let anonymous = DemoClient { url: public.to_owned(), token: String::new() };
    Ok(text(&anonymous.post("/v1/sandbox/key", "", &json!({}))?["api_key"]).to_owned())
}

/// Returns shell commands that create an order, in lines that fit 80 columns when indented.
pub(super) fn first_request(public: &str, api_key: &str) -> String {
    format!(
        r#"export HUNDI_URL={public}
export HUNDI_KEY={api_key}
curl $HUNDI_URL/v1/orders -H "Authorization: Bearer $HUNDI_KEY" \
  -H "Content-Type: application/json" -H "Idempotency-Key: first-order" \
  -d '{{"amount_minor": 25000, "description": "Assam tea"}}'"#
    )
}

/// Returns the merchant's step of the getting-started instructions.
pub(super) fn instructions(first_request: &str, docs_url: &str) -> String {
    format!(
        "Take a payment by API, with the key of shopkeeper's General Store:\n{first_request}\n\
         Open the order's checkout_url, and pay as a test payer:\n\
         success, insufficient_funds, refused, or review (held by the bank).\n\
         Offline, by API: offline, offline_late or offline_double_spend.\n\
         Try every request at {docs_url}"
    )
    .replace('\n', "\n   ")
}
