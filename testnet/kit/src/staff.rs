//! Customer onboarding through a gateway's admin API. Each function fails if the bank refuses a
//! request.

use crate::Node;
use crate::process::{Process, first_listening};
use crate::responses::{Account, Identity};
use anyhow::Result;
use hundi_node_runtime::client::Client;
use hundi_people::Person;
use serde_json::{Value, json};

/// The currency of the accounts opened here.
pub const CURRENCY: &str = "INR";

/// Opens and funds an account, and returns its id.
pub fn open_account(bank: &Client, name: &str, fund_minor: u64) -> Result<String> {
    let Account { account, .. } =
        bank.post("/v1/accounts", &json!({ "name": name, "currency": CURRENCY }))?;
    if fund_minor > 0 {
        let deposit = json!({ "amount_minor": fund_minor });
        bank.post::<Value>(&format!("/v1/accounts/{account}/fund"), &deposit)?;
    }
    Ok(account)
}

/// Issues one grant to a device. `terms` are more fields of `POST /v1/grants`.
pub fn grant(bank: &Client, account: &str, device: &Identity, terms: Value) -> Result<()> {
    enrol(bank, "/v1/grants", account, device, terms)
}

/// Gives a device a renewing offline limit. `terms` are more fields of `POST /v1/limits`.
pub fn set_limit(bank: &Client, account: &str, device: &Identity, terms: Value) -> Result<()> {
    enrol(bank, "/v1/limits", account, device, terms)
}

fn enrol(bank: &Client, path: &str, account: &str, id: &Identity, mut terms: Value) -> Result<()> {
    terms["account"] = json!(account);
    terms["author"] = json!(id.author);
    terms["sealing_key"] = json!(id.sealing_key);
    Ok(bank.post::<Value>(path, &terms).map(drop)?)
}

/// Returns a simulated phone for the bank whose `GET /v1/status` response is `status`.
pub fn person(status: &Value, seed: u8) -> Result<Person> {
    let text = |name: &str| status[name].as_str().unwrap_or_default();
    Ok(Person::new(text("network").parse()?, text("sealing_key").parse()?, seed))
}

/// Opens and funds an account, and issues a grant to a simulated phone. Returns the phone and the
/// account's id.
pub fn add_customer(
    bank: &Client,
    (name, seed): (&str, u8),
    fund_minor: u64,
    terms: Value,
) -> Result<(Person, String)> {
    let phone = person(&bank.get("/v1/status")?, seed)?;
    let account = open_account(bank, name, fund_minor)?;
    grant(bank, &account, &Identity::from(&phone), terms)?;
    Ok((phone, account))
}

/// Starts a `hundi` daemon that is linked to `gateway`, beside that gateway's directory. Its
/// account holds 5,000.00, and `terms` set its limit.
pub fn add_device(
    gateway: &Node,
    bank: &Client,
    name: &str,
    terms: Value,
) -> Result<(Node, Process)> {
    let device = Node::device(gateway.dir.with_file_name(name))?;
    let identity = device.init_device(gateway, 1)?;
    let process = device.start(&["--reach", &first_listening(bank)?.to_string()])?;
    set_limit(bank, &open_account(bank, name, 500_000)?, &identity, terms)?;
    Ok((device, process))
}

impl From<&Person> for Identity {
    fn from(phone: &Person) -> Self {
        Self { author: phone.author.to_string(), sealing_key: phone.sealing.public().to_string() }
    }
}
