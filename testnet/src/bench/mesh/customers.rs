//! Scripted background customers for the mesh benchmark. Each has a phone with an offline limit,
//! and a tenth of the phones are frozen (blocked) each year. The lowest-numbered customers make
//! payments, and the highest-numbered ones are frozen.

use super::bank::Bank;
use super::{LIMIT_MINOR, SLOTS_PER_DAY, SLOTS_PER_PAYMENT};
use crate::bench::customer_api;
use crate::bench::scale::seed::{customer, fill_with, id};
use anyhow::{Context, Result, ensure};
use hundi_journal::input::{GrantTerms, Input, Operation, OperationKind};
use hundi_ledger::id::{PublicKey, SealingKey};
use hundi_ledger::record::freeze::FreezeReason;
use hundi_ledger::seal::SealingSecret;
use hundi_ledger::sign::SecretKey;
use hundi_people::{BANK, Payee, Person, amount, rupees};
use hundi_transports::container;
use serde_json::{Value, json};
use std::path::Path;

const EXPIRY_DAYS: u32 = 3;
/// Number of days for which a phone's freeze must be broadcast: until its spending grant has
/// expired and payees can no longer claim payments under it.
const ALERT_DAYS: u32 = EXPIRY_DAYS + 7;
/// Number of days in which every phone would be frozen once, at a rate of a tenth of all phones per
/// year.
const PHONE_DAYS: u32 = 3_650;

/// Returns the number of phones that were frozen during the past year and whose offline limits have
/// since expired.
pub(super) fn frozen_long_ago(customers: u32) -> u32 {
    customers / 10
}

pub(super) fn frozen_recently(customers: u32) -> u32 {
    (customers * ALERT_DAYS).div_ceil(PHONE_DAYS)
}

/// Returns whether a gateway's status includes all the records seeded by [`history`].
pub(super) fn are_published(status: &Value, customers: u32) -> bool {
    let (live, frozen) =
        (frozen_recently(customers), status["frozen"].as_array().map_or(0, Vec::len));
    status["authors"] == customers
        && frozen == (live + frozen_long_ago(customers)) as usize
        && status["mesh"]["alerts"] == live
}

/// Returns the bank inputs that fund a customer's account and enrol their phone.
pub(super) fn enrolment(number: u32, key: PublicKey, sealing: SealingKey) -> [Input; 2] {
    let (customer, currency) = (customer(number), rupees());
    let fund = Operation {
        kind: OperationKind::Fund(customer),
        currency,
        amount: amount(20 * LIMIT_MINOR),
        reference: id("fund", number),
    };
    [Input::Operate(fund), Input::Enrol { customer, key, sealing, currency, display_name: None }]
}

pub(super) fn limit(author: PublicKey) -> Input {
    let terms = GrantTerms::prefunded(amount(LIMIT_MINOR));
    let terms = GrantTerms { expiry_seconds: EXPIRY_DAYS * 86_400, ..terms };
    Input::IssueGrant { author, terms }
}

/// Returns the bank inputs that enrol customer `number` and, depending on the number, grant a limit
/// and freeze the phone.
pub(super) fn history(customers: u32, number: u32) -> impl Iterator<Item = Input> {
    let seed = customer_api::seed(number as usize);
    let key = SecretKey::from_seed(&seed).public();
    let from_last = customers - 1 - number;
    let is_frozen = from_last < frozen_long_ago(customers) + frozen_recently(customers);
    let has_limit = from_last >= frozen_long_ago(customers);
    enrolment(number, key, SealingSecret::from_bytes(&seed).public())
        .into_iter()
        .chain(has_limit.then(|| limit(key)))
        .chain(is_frozen.then_some(Input::Freeze { author: key, reason: FreezeReason::Lost }))
}

/// Writes the customers into the stopped gateway's journal.
pub(super) fn seed(home: &Path, customers: u32) -> Result<()> {
    fill_with(home, customers, |_, _| (0..customers).flat_map(move |it| history(customers, it)))
}

pub(super) struct Customers {
    count: u32,
    /// The paying customers, each with the sequential number of their newest spending grant.
    active: Vec<(Person, u16)>,
    /// Number of phones frozen since the run started.
    frozen: u32,
}

impl Customers {
    pub(super) fn new(bank: &Bank, count: u32, active_max: u32) -> Result<Self> {
        let status: Value = bank.staff.get("/v1/status")?;
        let numbers = 0..active_max.min(count * 4 / 5) as usize;
        let active = numbers.map(|number| Ok((customer_api::person(&status, number)?, 1)));
        Ok(Self { count, active: active.collect::<Result<_>>()?, frozen: 0 })
    }

    pub(super) fn active(&self) -> u32 {
        self.active.len() as u32
    }

    pub(super) fn freezes_live(&self) -> u64 {
        (frozen_recently(self.count) + self.frozen).into()
    }

    /// Performs the freezes, payments and renewals scheduled for one half-hour slot.
    pub(super) fn run_slot(&mut self, bank: &Bank, slot: u32) -> Result<()> {
        while self.frozen < (self.count * (slot + 1)).div_ceil(PHONE_DAYS * SLOTS_PER_DAY) {
            let earlier = frozen_long_ago(self.count) + frozen_recently(self.count) + self.frozen;
            let seed = customer_api::seed((self.count - 1 - earlier) as usize);
            let author = format!("{BANK}-{}", SecretKey::from_seed(&seed).public());
            bank.staff.post::<Value>("/v1/freezes", &json!({ "author": author }))?;
            self.frozen += 1;
        }
        let first = (slot % SLOTS_PER_PAYMENT) as usize;
        let due = (first..self.active.len()).step_by(SLOTS_PER_PAYMENT as usize);
        let mut items = Vec::new();
        for number in due.clone() {
            let payee = Payee::from(&self.active[(number + 1) % self.active.len()].0);
            let (person, serial) = &mut self.active[number];
            items.push(person.pay_under(*serial, payee, LIMIT_MINOR).item);
            items.push(person.ask(*serial, LIMIT_MINOR).item);
        }
        if !items.is_empty() {
            let file = container::encode(items.iter().map(Vec::as_slice))?;
            let answer: Value = bank.staff.write("/v1/entries", &file)?;
            let verdicts = answer["items"].as_array().context("a submission has verdicts")?;
            let other = verdicts.iter().find(|it| it["verdict"] != "accepted");
            ensure!(other.is_none(), "a scripted entry was not accepted: {other:?}");
        }
        for number in due {
            let (person, serial) = &mut self.active[number];
            let renewal = json!({
                "account": customer(number as u32).to_string(),
                "author": person.author.to_string(),
                "sealing_key": person.sealing.public().to_string(),
                "limit_minor": LIMIT_MINOR,
            });
            bank.staff.post::<Value>("/v1/grants", &renewal)?;
            *serial += 1;
        }
        Ok(())
    }
}
