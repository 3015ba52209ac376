//! Test customers, and their HTTP client for the gateways' customer API.

use super::gateways::{Gateways, PUBLIC_PORT};
use super::network::{Host, Network};
use anyhow::{Context, Result, bail};
use hundi_kit::http::Http;
use hundi_kit::wait::poll;
use hundi_transports::conformance::PATIENCE;
use serde_json::{Value, json};
use std::time::Duration;

/// Opening balance of every account, in minor units. More than a failover drill can spend.
pub(super) const OPENING_MINOR: u64 = 1_000_000_000;
/// Timeout of one payment attempt, after which the customer tries the next gateway.
pub(super) const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(3);
pub(super) const RETRY_DELAY: Duration = Duration::from_millis(100);

#[derive(Clone, Debug)]
pub(super) struct Customer {
    pub(super) account: String,
    pub(super) token: String,
}

/// A request to the customer API. Without a body it is a GET.
#[derive(Debug, Default)]
pub(super) struct Request<'r> {
    pub(super) path: &'r str,
    pub(super) token: &'r str,
    pub(super) key: Option<String>,
    pub(super) body: Option<Value>,
}

#[derive(Clone, Debug)]
pub(super) struct Api {
    gateways: [Http; 3],
    urls: [String; 3],
}

impl Api {
    pub(super) fn new(network: &Network) -> Self {
        let urls = Host::GATEWAYS.map(|host| format!("http://{}:{PUBLIC_PORT}", network.ip(host)));
        Self { gateways: urls.clone().map(Http::new), urls }
    }

    pub(super) fn url(&self, gateway: usize) -> &str {
        &self.urls[gateway]
    }

    /// Sends a request once. Returns `None` on no response or a retryable error, and fails if the
    /// gateway rejects the request permanently.
    pub(super) fn attempt(
        &self,
        gateway: usize,
        request: &Request<'_>,
        timeout: Duration,
    ) -> Result<Option<Value>> {
        let Request { path, token, key, body } = request;
        let client = self.gateways[gateway].with_token(token).with_key(key.as_deref());
        let Ok((status, body)) = client.with_timeout(Some(timeout)).send(path, body.as_ref())
        else {
            return Ok(None);
        };
        // A `stopped` error means that the bank has lost journal events and needs an operator, so a
        // retry cannot succeed.
        let is_stopped = matches!(body["code"].as_str(), Some("stopped" | "bank-stopped"));
        match status {
            200 => Ok(Some(body)),
            _ if body["retryable"] == true && !is_stopped => Ok(None),
            _ => bail!("{}{path} was rejected with {status}: {body}", self.urls[gateway]),
        }
    }

    /// Retries a request at one gateway until it succeeds.
    pub(super) fn send(&self, gateway: usize, request: &Request<'_>) -> Result<Value> {
        poll(&self.urls[gateway], || self.attempt(gateway, request, PATIENCE))
    }
}

/// Registers, approves and funds a customer. Customer 0 is the shop.
pub(super) fn create_customer(
    gateways: &Gateways<'_>,
    api: &Api,
    number: usize,
) -> Result<Customer> {
    let name = if number == 0 { "Shop".to_owned() } else { format!("Customer {number}") };
    let post = |path, body| api.send(0, &Request { path, body: Some(body), ..Request::default() });
    let phone = format!("+9198765{number:05}");
    post("/v1/customers", json!({ "name": name, "phone": phone, "currency": "INR" }))?;
    let (account, link) = gateways.admin(0, |admin| {
        let list: Value = admin.get("/v1/holders")?;
        let mut holders = list["holders"].as_array().into_iter().flatten();
        let holder = holders.find(|it| it["name"] == name).context("an application is missing")?;
        let path = format!("/v1/holders/{}/approve", string_field(holder, "id")?);
        let approved: Value = admin.post(&path, &json!({ "tier": 3 }))?;
        let (account, fund) =
            (string_field(&approved, "account")?, json!({ "amount_minor": OPENING_MINOR }));
        admin.post::<Value>(&format!("/v1/accounts/{account}/fund"), &fund)?;
        Ok((account, string_field(&approved, "url")?))
    })?;
    let (_, secret) = link.split_once("#set=").context("a password link has no secret")?;
    // Only the login token is used afterwards, so reuse the setup link's random secret as the
    // password.
    let login = post("/v1/passwords", json!({ "secret": secret, "password": secret }))?;
    Ok(Customer { account, token: string_field(&login, "token")? })
}

/// Reads a string field of a response.
pub(super) fn string_field(object: &Value, field: &str) -> Result<String> {
    Ok(object[field].as_str().with_context(|| format!("no `{field}` in {object}"))?.to_owned())
}
