//! Verifies a drill: compares the customers' own record of acknowledged payments with the
//! statements and balances that each gateway serves, then audits the journal at each gateway.

use super::Cluster;
use super::customers::{Customer, OPENING_MINOR, Request, string_field};
use super::load::{self, Payment};
use super::network::Host;
use crate::town::expect::Expectations;
use anyhow::{Context, Result};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// An account statement: the ids of the outgoing payments, keyed by amount.
type Statement = BTreeMap<u64, Vec<String>>;

/// The payments that any gateway lost or duplicated, as indices into the customers' record.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Findings {
    pub(super) lost: BTreeSet<usize>,
    pub(super) doubled: BTreeSet<usize>,
    /// Number of statement lines for amounts that the customer never paid.
    pub(super) unexpected: usize,
}

impl Findings {
    fn compare(&mut self, payments: &[Payment], payer: usize, mut statement: Statement) {
        for (at, payment) in payments.iter().enumerate().filter(|(_, it)| it.payer == payer) {
            let ids = statement.remove(&payment.amount_minor).unwrap_or_default();
            if !ids.contains(&payment.id) {
                self.lost.insert(at);
            }
            if ids.len() > 1 {
                self.doubled.insert(at);
            }
        }
        self.unexpected += statement.values().map(Vec::len).sum::<usize>();
    }
}

pub(super) fn verify_payments(
    cluster: &Cluster<'_>,
    payments: &[Payment],
    expectations: &mut Expectations,
) -> Result<Findings> {
    let mut findings = Findings::default();
    for gateway in 0..3 {
        for (number, payer) in cluster.payers.iter().enumerate() {
            findings.compare(payments, number, statement(cluster, gateway, payer)?);
        }
    }
    expectations.equal("lost payments", &0, &findings.lost.len());
    expectations.equal("doubled payments", &0, &findings.doubled.len());
    expectations.equal("unexpected payments", &0, &findings.unexpected);
    // Resend payments only after reading the statements, because resending would recreate a lost
    // payment. Read the balances afterwards, so that they expose a resend that paid twice.
    expectations.equal("replays with another id", &0, &replay(cluster, payments)?);
    let paid = |payer: Option<usize>| -> u64 {
        let own = payments.iter().filter(|it| payer.is_none_or(|payer| payer == it.payer));
        own.map(|it| it.amount_minor).sum()
    };
    let of_payers = (0..cluster.payers.len()).map(|payer| OPENING_MINOR - paid(Some(payer)));
    let expected: Vec<_> = of_payers.chain([OPENING_MINOR + paid(None)]).collect();
    for (gateway, host) in Host::GATEWAYS.into_iter().enumerate() {
        let customers = cluster.payers.iter().chain([&cluster.shop]);
        let balances = customers.map(|it| balance(cluster, gateway, it)).collect::<Result<_>>()?;
        expectations.equal(&format!("balances at {host}"), &expected, &balances);
        let status = cluster.gateways.command(gateway, &["status"])?;
        expectations.equal(&format!("{host} stopped the bank"), &json!(false), &status["stopped"]);
        let audit = cluster.gateways.command(gateway, &["audit"]);
        let audit = audit.map(|it| it["ok"].clone()).map_err(|error| error.to_string());
        expectations.equal(&format!("audit at {host}"), &Ok(json!(true)), &audit);
    }
    Ok(findings)
}

/// Resends, to a different gateway, the payments closest to a fault: each one that needed a retry,
/// and the payer's previous one. Returns how many of them got a different payment id.
fn replay(cluster: &Cluster<'_>, payments: &[Payment]) -> Result<usize> {
    let retried = payments.iter().filter(|it| it.attempts > 1);
    let near: BTreeSet<_> = retried
        .flat_map(|it| [(it.payer, it.amount_minor), (it.payer, it.amount_minor - 1)])
        .collect();
    let mut unrecognised = 0;
    for payment in payments.iter().filter(|it| near.contains(&(it.payer, it.amount_minor))) {
        let request =
            load::request(&cluster.payers[payment.payer], &cluster.shop, payment.amount_minor);
        let response = cluster.api.send((payment.gateway + 1) % 3, &request)?;
        unrecognised += usize::from(response["id"] != payment.id);
    }
    Ok(unrecognised)
}

fn statement(cluster: &Cluster<'_>, gateway: usize, payer: &Customer) -> Result<Statement> {
    let (mut statement, mut cursor) = (Statement::new(), String::new());
    loop {
        let path = format!("/v1/accounts/{}/payments?limit=100{cursor}", payer.account);
        let page = get(cluster, gateway, payer, &path)?;
        let lines = page["payments"].as_array().context("a statement has no payments")?;
        for line in lines.iter().filter(|line| line["direction"] == "out") {
            let amount = line["amount_minor"].as_u64().context("a payment has no amount")?;
            statement.entry(amount).or_default().push(string_field(line, "id")?);
        }
        match &page["next"] {
            Value::Null => return Ok(statement),
            next => cursor = format!("&after={next}"),
        }
    }
}

fn balance(cluster: &Cluster<'_>, gateway: usize, customer: &Customer) -> Result<u64> {
    let list = get(cluster, gateway, customer, "/v1/accounts")?;
    list["accounts"][0]["balance_minor"].as_u64().with_context(|| format!("no balance in {list}"))
}

fn get(cluster: &Cluster<'_>, gateway: usize, customer: &Customer, path: &str) -> Result<Value> {
    cluster.api.send(gateway, &Request { path, token: &customer.token, ..Request::default() })
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Instant;

    #[test]
    fn compare_detects_lost_doubled_and_unexpected_payments() {
        let now = Instant::now();
        let payment = |(payer, amount_minor, id): (usize, u64, &str)| Payment {
            payer,
            amount_minor,
            id: id.to_owned(),
            gateway: 0,
            attempts: 1,
            first_sent: now,
            acknowledged: now,
        };
        let payments =
            [(0, 1, "a"), (0, 2, "b"), (0, 3, "c"), (0, 4, "d"), (1, 5, "e")].map(payment);
        let lines = [(1, &["a"][..]), (3, &["c", "x"]), (4, &["y"]), (5, &["e"])];
        let lines = lines.map(|(amount, ids)| (amount, ids.iter().map(|&id| id.into()).collect()));
        let mut findings = Findings::default();
        findings.compare(&payments, 0, lines.into());
        assert_eq!(findings, Findings { lost: [1, 3].into(), doubled: [2].into(), unexpected: 1 });
    }
}
