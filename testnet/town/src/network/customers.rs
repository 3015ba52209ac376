//! Logins, online payments and refunds of a phone's owner. Every request goes through the phone, so
//! it needs its internet connection.

use super::conflict;
use super::nodes::Network;
use crate::town::expect::wait_until;
use anyhow::Result;
use hundi_api::app::{PaymentResult, SubmissionResult};
use hundi_ledger::id::Hash;
use hundi_node::client::Client;
use serde_json::{Value, json};

/// Returns a phone once its link to its bank is up.
fn connected(network: &Network, at: usize) -> Result<&Client> {
    let (node, phone) = (&network.topology.nodes[at], network.client(at)?);
    if !network.topology.are_linked(at, node.bank) {
        return Err(conflict(format!("{} has no link to its bank: bring both online", node.name)));
    }
    // The phone's link may still be opening.
    wait_until(|| Ok(phone.get::<Value>("/v1/phone")?), |it| it["online"] == true)?;
    Ok(phone)
}

/// Logs in with a phone's key, and returns the session with the `url` of its API.
pub(super) fn log_in(network: &Network, at: usize) -> Result<Value> {
    let mut session: Value =
        connected(network, at)?.post("/v1/logins/device", &json!({})).map_err(conflict)?;
    session["url"] = json!(network.public_url(network.topology.nodes[at].bank)?);
    Ok(session)
}

/// Posts `order` to the customer API, or reads `path` if it is null.
fn call(network: &Network, at: usize, path: &str, order: &Value) -> Result<Value> {
    let token = log_in(network, at)?["token"].take();
    let key = (!order.is_null()).then(new_key).transpose()?;
    let call = json!({ "path": path, "token": token, "key": key, "order": order });
    network.client(at)?.post("/v1/counter", &call).map_err(conflict)
}

/// Has the phone's wallet send an order that spends `minor`, and returns the bank's response.
fn submit(network: &Network, at: usize, path: &str, order: &Value, minor: &Value) -> Result<Value> {
    let submission =
        json!({ "key": new_key()?, "path": path, "order": order, "amount_minor": minor });
    let result: SubmissionResult =
        connected(network, at)?.post("/v1/wallet/submissions", &submission).map_err(conflict)?;
    let problem = result.problem.map(|it| it.detail).unwrap_or_default();
    result.response.ok_or_else(|| conflict(problem))
}

fn new_key() -> Result<String> {
    let mut key = [0; 32];
    getrandom::fill(&mut key)?;
    Ok(Hash(key).to_string())
}

/// Pays from one phone's account to another's, and returns the payment as the payer's bank shows it.
pub(super) fn pay(
    network: &Network,
    [from, to]: [usize; 2],
    amount_minor: u64,
    memo: &str,
) -> Result<Value> {
    let [payer, payee] = [from, to].map(|at| &network.topology.nodes[at]);
    let memo = Some(memo).filter(|it| !it.is_empty());
    if payer.bank == payee.bank {
        let order = json!({ "to": payee.account, "amount_minor": amount_minor, "memo": memo });
        return submit(network, from, "/v1/payments", &order, &order["amount_minor"]);
    }
    let quote = json!({
        "type": "withdrawal", "amount_minor": amount_minor,
        "bank": format!("bank-{}", payee.bank + 1), "account_number": payee.account,
    });
    let quote = call(network, from, "/v1/quotes", &quote)?;
    let order = json!({ "quote": quote["id"], "memo": memo });
    let sent = submit(network, from, "/v1/external-payments", &order, &quote["total_minor"])?;
    let id = sent["id"].as_str().unwrap_or_default();
    call(network, from, &format!("/v1/payments/{id}"), &Value::Null)
}

/// Refunds an online payment that a phone's account has received, and returns the refund.
pub(super) fn refund(
    network: &Network,
    at: usize,
    id: &str,
    amount_minor: Option<u64>,
) -> Result<Value> {
    let phone = connected(network, at)?;
    phone.post::<Value>("/v1/wallet/refresh", &json!({})).map_err(conflict)?;
    let refund = json!({ "payment": id, "amount_minor": amount_minor, "key": new_key()? });
    let made: PaymentResult = phone.post("/v1/wallet/refunds", &refund).map_err(conflict)?;
    let id = made.payment.row.payment.id;
    call(network, at, &format!("/v1/payments/{id}"), &Value::Null)
}
