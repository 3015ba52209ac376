//! Creates the customers and the risk review rule that every run of the model-based test starts
//! with.

use super::action::Draw;
use super::cluster::Cluster;
use super::http::{Request, credentials, text};
use super::model::{DAY, Model};
use super::{payments, tokens};
use anyhow::Result;
use hundi_people::Person;
use hundi_seeded::SeededRng;
use serde_json::{Value, json};
use std::sync::{Arc, Mutex};

/// Creates the customers and the rule that holds large payments for review. Each customer gets an
/// enrolled phone and a login for the payapp compatibility API, which also works for the customer
/// API.
pub(super) fn populate(cluster: &Cluster, seed: u64) -> Result<(Model, Draw)> {
    let post = |path: &str, body| cluster.client.ok(0, &Request::staff(path, body));
    let status = cluster.read("/v1/status")?;
    let mut model = Model::default();
    model.now = cluster.time() / DAY * DAY;
    let mut draw = Draw {
        random: SeededRng::new(seed),
        is_racing: false,
        time: cluster.time(),
        network: text(&status["network"]).parse()?,
        accounts: Vec::new(),
        app_ids: Vec::new(),
        phones: Vec::new(),
    };
    for (customer, owned) in model.owned.iter_mut().enumerate() {
        let mut form = credentials(customer);
        (form["full_name"], form["role"]) = (json!(format!("Customer {customer}")), json!("user"));
        let app_id = text(&post("/api/auth/register", form)?["user"]["id"]);
        let account = app_id.replace('-', "");
        *owned = if tokens::PAYERS.contains(&customer) { 10_000_000_000 } else { 50_000 };
        post(&format!("/v1/holders/{account}/tier"), json!({ "tier": 3 }))?;
        post(&format!("/v1/accounts/{account}/fund"), json!({ "amount_minor": *owned }))?;
        let phone = phone(&status, customer)?;
        let (author, sealing) = (phone.author.to_string(), phone.sealing.public().to_string());
        post(
            "/v1/grants",
            json!({ "account": account, "author": author, "sealing_key": sealing, "limit_minor": 0 }),
        )?;
        draw.accounts.push(account);
        draw.app_ids.push(app_id);
        draw.phones.push(Arc::new(Mutex::new(phone)));
    }
    // Every risk score meets this threshold, so only the amount decides whether a payment is held.
    let above = payments::REVIEW_ABOVE / 100;
    post(
        "/v1/risk/rule",
        json!({ "rule": "score", "action": "hold", "threshold": 0.001, "above": above }),
    )?;
    Ok((model, draw))
}

/// Returns a customer's phone with an empty log, for the bank's current sealing key.
pub(super) fn phone(status: &Value, customer: usize) -> Result<Person> {
    hundi_kit::staff::person(status, 11 + u8::try_from(customer)?)
}
