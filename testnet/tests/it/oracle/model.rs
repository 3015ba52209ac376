//! The reference model: each customer's money and the bank's outstanding obligations. Amounts are
//! in minor units.

use super::http::Response;
use super::{bills, offline, orders, payments, requests, tokens, vouchers};
use anyhow::{Result, ensure};
use serde_json::Value;
use std::collections::BTreeMap;

pub(super) const HOUR: u64 = 3_600;
pub(super) const DAY: u64 = 24 * HOUR;
pub(super) const CUSTOMERS: usize = 4;

pub(super) type Customer = usize;

#[derive(Clone, Default)]
pub(super) struct Model {
    /// Simulated time, in Unix seconds. The gateways' clocks are ahead of it by the real duration
    /// of the run.
    pub(super) now: u64,
    /// Whether the bank's signed time still lags behind the clock after a restore. If so, the bank
    /// may not yet enforce deadlines that have passed.
    pub(super) is_bank_time_behind: bool,
    /// Whether the responses being checked came from concurrent requests.
    pub(super) is_racing: bool,
    /// Each customer's money in minor units, including amounts that are on hold or reserved.
    pub(super) owned: [u64; CUSTOMERS],
    pub(super) due_to_other_bank: u64,
    pub(super) paused: [bool; CUSTOMERS],
    /// The first successful response for each idempotency key.
    responses: BTreeMap<String, Value>,
    pub(super) payments: Vec<payments::Payment>,
    pub(super) orders: Vec<orders::Order>,
    pub(super) requests: Vec<requests::MoneyRequest>,
    pub(super) bills: Vec<bills::Bill>,
    pub(super) sheets: Vec<vouchers::Sheet>,
    pub(super) tokens: Vec<tokens::Token>,
    pub(super) covers: [tokens::Cover; CUSTOMERS],
    pub(super) grants: Vec<offline::Grant>,
    /// The payer of a late payment, and what is still to be collected.
    pub(super) debt: Option<(Customer, u64)>,
}

impl Model {
    pub(super) fn held(&self, customer: Customer) -> u64 {
        super::FEATURES.iter().map(|feature| (feature.held)(self, customer)).sum()
    }

    pub(super) fn available(&self, customer: Customer) -> u64 {
        self.owned[customer] - self.held(customer)
    }

    pub(super) fn transfer(&mut self, from: Customer, to: Customer, amount: u64) {
        self.owned[from] -= amount;
        self.owned[to] += amount;
    }

    /// Returns the error codes with which the bank may refuse a debit. Empty if the debit must
    /// succeed.
    pub(super) fn refusal_codes(&self, from: Customer, amount: u64) -> Vec<&'static str> {
        let all = [("paused", self.paused[from]), ("funds", amount > self.available(from))];
        all.into_iter().filter_map(|(code, applies)| applies.then_some(code)).collect()
    }

    /// Checks the response to an idempotent debit. Returns the outcome name for a retry or a
    /// refusal, or `None` if this request applied the debit.
    pub(super) fn debit_once(
        &mut self,
        key: &str,
        (from, amount): (Customer, u64),
        response: &Response,
    ) -> Result<Option<&'static str>> {
        let obstacles = self.refusal_codes(from, amount);
        if !self.has_answered(key) && !obstacles.is_empty() {
            return response.refused(&obstacles).map(Some);
        }
        self.succeed_once(key, response)
    }

    /// Like [`Model::debit_once`], for a request that cannot be refused.
    pub(super) fn succeed_once(
        &mut self,
        key: &str,
        response: &Response,
    ) -> Result<Option<&'static str>> {
        ensure!(response.status / 100 == 2, "expected success, got {response}");
        let Some(first) = self.responses.get(key) else {
            self.responses.insert(key.to_owned(), response.body.clone());
            return Ok(None);
        };
        for field in
            ["id", "transaction_id", "refund", "sheet", "until", "from", "to", "amount_minor"]
        {
            ensure!(
                first[field] == response.body[field],
                "a retry has another {field}: first {first}, now {response}"
            );
        }
        Ok(Some("repeated"))
    }

    pub(super) fn has_answered(&self, key: &str) -> bool {
        self.responses.contains_key(key)
    }
}
