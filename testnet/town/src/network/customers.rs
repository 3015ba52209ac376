//! What a phone's owner does with the bank's customer API: logs in, pays online and refunds. Every
//! request goes through the phone, so it needs its internet connection.

use super::conflict;
use super::nodes::Network;
use crate::town::expect::wait_until;
use anyhow::Result;
use hundi_ledger::id::Hash;
use serde_json::{Value, json};

/// Logs in with a phone's key, and returns the session with the `url` of its API.
pub(super) fn log_in(network: &Network, at: usize) -> Result<Value> {
    let (node, phone) = (&network.topology.nodes[at], network.client(at)?);
    if !network.topology.are_linked(at, node.bank) {
        return Err(conflict(format!("{} has no link to its bank: bring both online", node.name)));
    }
    // The phone's link may still be opening.
    wait_until(|| Ok(phone.get::<Value>("/v1/phone")?), |it| it["online"] == true)?;
    let mut session: Value = phone.post("/v1/logins/device", &json!({})).map_err(conflict)?;
    session["url"] = json!(network.public_url(node.bank)?);
    Ok(session)
}

/// Posts `order` to the customer API, or reads `path` if it is null.
fn call(network: &Network, at: usize, path: &str, order: &Value) -> Result<Value> {
    let mut key = [0; 32];
    getrandom::fill(&mut key)?;
    let token = log_in(network, at)?["token"].take();
    let key = (!order.is_null()).then(|| Hash(key).to_string());
    let call = json!({ "path": path, "token": token, "key": key, "order": order });
    network.client(at)?.post("/v1/counter", &call).map_err(conflict)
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
        return call(network, from, "/v1/payments", &order);
    }
    let quote = json!({
        "type": "withdrawal", "amount_minor": amount_minor,
        "bank": format!("bank-{}", payee.bank + 1), "account_number": payee.account,
    });
    let quote = call(network, from, "/v1/quotes", &quote)?;
    let sent = call(
        network,
        from,
        "/v1/external-payments",
        &json!({ "quote": quote["id"], "memo": memo }),
    )?;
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
    let order = json!({ "amount_minor": amount_minor });
    let refunded = call(network, at, &format!("/v1/payments/{id}/refunds"), &order)?;
    let id = refunded["refund"].as_str().unwrap_or_default();
    call(network, at, &format!("/v1/payments/{id}"), &Value::Null)
}
