//! Online payments by account number. The payer looks the payee up in their own shard, and asks for
//! a quote if the payee is not there.

use super::cluster::{Cluster, Shard};
use super::{Customers, Party};
use crate::bench::customer_api::{Login, add_customers};
use anyhow::{Result, ensure};
use hundi_kit::http::Http;
use serde_json::{Value, json};

pub(super) struct Logins {
    shards: Vec<Vec<Customer>>,
    /// The number of requests so far, which is the idempotency key.
    requests: u64,
}

struct Customer {
    login: Login,
    number: Value,
    public: Http,
}

/// Creates and logs in `count` customers at each shard.
pub(super) fn log_in(cluster: &Cluster, count: usize) -> Result<Logins> {
    let shards = cluster.shards.iter().map(|Shard { gateway, public }| {
        let (staff, mut logins) = (gateway.client(), Vec::new());
        add_customers(staff, *public, &mut logins, count)?;
        let http = Http::new(format!("http://{public}"));
        let customers = logins.into_iter().map(|login| {
            let mut account: Value = staff.get(&format!("/v1/accounts/{}", login.account))?;
            Ok(Customer { login, number: account["number"].take(), public: http.clone() })
        });
        customers.collect::<Result<Vec<_>>>()
    });
    Ok(Logins { shards: shards.collect::<Result<_>>()?, requests: 0 })
}

impl Logins {
    /// Sends a request as `payer`. Not finding a payee is no error.
    fn post(&mut self, payer: Party, path: &str, body: &Value) -> Result<Value> {
        self.requests += 1;
        let Customer { login, public, .. } = &self.shards[payer.0][payer.1];
        let client = public.with_token(&login.token).with_key(Some(&self.requests.to_string()));
        let (status, answer) = client.send(path, Some(body))?;
        ensure!(status == 200 || answer["code"] == "no-payee", "{path}: {answer}");
        Ok(answer)
    }
}

impl Customers for Logins {
    fn account(&self, (shard, number): Party) -> &str {
        &self.shards[shard][number].login.account
    }

    fn pay(&mut self, payer: Party, payee: Party) -> Result<()> {
        let number = self.shards[payee.0][payee.1].number.clone();
        let found = self.post(payer, "/v1/payees", &json!({ "who": number }))?;
        if payer.0 == payee.0 {
            let payment = json!({ "to": found["account"], "amount_minor": 1 });
            return self.post(payer, "/v1/payments", &payment).map(drop);
        }
        let terms = json!({ "type": "withdrawal", "amount_minor": 1, "account_number": number });
        let quote = self.post(payer, "/v1/quotes", &terms)?;
        self.post(payer, "/v1/external-payments", &json!({ "quote": quote["id"] })).map(drop)
    }
}
