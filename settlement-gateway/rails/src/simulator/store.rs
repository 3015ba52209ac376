//! A simulated provider's payment records, independent of its wire format.

use super::account::{Moved, Returned};
use super::wire::Incoming;
use super::{AccountRefusal, Behaviour, Provider, SimulatedPayment};
use crate::{Direction, Money, Status};
use std::collections::BTreeMap;

/// The simulated banks, by code and name.
pub(super) const BANKS: [(&str, &str); 3] =
    [("044", "Access Bank"), ("058", "Guaranty Trust Bank"), ("057", "Zenith Bank")];

/// One transaction at the simulated provider.
#[derive(Clone)]
pub(super) struct Record {
    pub(super) id: u64,
    pub(super) payment: SimulatedPayment,
    /// Whether payment was attempted. False for an unused checkout, which the provider's API does
    /// not list.
    pub(super) is_attempted: bool,
    pub(super) is_reversed: bool,
    /// When the payment got its status, in Unix seconds.
    pub(super) changed_at: u64,
    /// The code of the payee's bank, or empty.
    pub(super) bank: String,
    /// The reference of the incoming payment that this payment refunds.
    pub(super) refund_of: Option<String>,
    /// The account problem that holds up or has failed the payment.
    pub(super) refusal: Option<AccountRefusal>,
    pub(super) returns: Vec<Returned>,
    /// The scripted behaviour that applied when the payment was submitted.
    behaviour: Behaviour,
}

impl Record {
    /// Returns the amount to report, which is one minor unit too high if the submission or this
    /// query has `WrongAmount`.
    pub(super) fn reported(&self, behaviour: Behaviour) -> Money {
        let is_wrong = [self.behaviour, behaviour].contains(&Behaviour::WrongAmount);
        let Money { currency, minor } = self.payment.amount.clone();
        Money { currency, minor: minor.saturating_add(is_wrong.into()) }
    }
}

/// A hosted payment page.
#[derive(Clone)]
pub(super) struct Checkout {
    pub(super) reference: String,
    pub(super) amount: Money,
    pub(super) name: String,
    pub(super) return_url: String,
    pub(super) expires_at: u64,
}

pub(super) struct Store {
    pub(super) provider: Provider,
    pub(super) url: String,
    pub(super) webhook_url: Option<String>,
    pub(super) clock: Box<dyn Fn() -> u64 + Send + Sync>,
    pub(super) records: Vec<Record>,
    pub(super) checkouts: Vec<Checkout>,
    pub(super) movements: Vec<Moved>,
    pub(super) refusal: Option<AccountRefusal>,
    pub(super) submissions: BTreeMap<String, u32>,
    pub(super) delayed: Vec<Incoming>,
    pub(super) messages: Vec<(String, String)>,
    pub(super) template_ids: Vec<String>,
    /// The webhooks to send: about a payment's final status, or about a return of it.
    pub(super) outbox: Vec<(Record, Option<Returned>)>,
    pub(super) garbled_count: u64,
}

impl Store {
    pub(super) fn new(provider: Provider, url: String) -> Self {
        Self {
            provider,
            url,
            webhook_url: None,
            #[expect(clippy::disallowed_methods, reason = "the provider's own clock")]
            clock: Box::new(|| jiff::Timestamp::now().as_second().unsigned_abs()),
            records: Vec::new(),
            checkouts: Vec::new(),
            movements: Vec::new(),
            refusal: None,
            submissions: BTreeMap::new(),
            delayed: Vec::new(),
            messages: Vec::new(),
            template_ids: Vec::new(),
            outbox: Vec::new(),
            garbled_count: 0,
        }
    }

    pub(super) fn now(&self) -> u64 {
        (self.clock)()
    }

    /// Returns the latest transaction with a reference.
    pub(super) fn find(&self, reference: &str) -> Option<&Record> {
        self.records.iter().rfind(|it| it.payment.reference == reference)
    }

    pub(super) fn payments(&self) -> Vec<SimulatedPayment> {
        let count = |it: &Record| self.submissions.get(&it.payment.reference).copied().unwrap_or(0);
        let read = |it: &Record| SimulatedPayment { submissions: count(it), ..it.payment.clone() };
        self.records.iter().map(read).collect()
    }

    /// Builds a pending record without storing it.
    pub(super) fn draft(&self, reference: &str, amount: Money, destination: &str) -> Record {
        let payment = SimulatedPayment {
            reference: reference.to_owned(),
            direction: Direction::Out,
            amount,
            status: Status::Pending,
            destination: destination.to_owned(),
            created_at: self.now(),
            submissions: 0,
        };
        Record {
            id: 100_001 + self.records.len() as u64,
            payment,
            is_attempted: true,
            is_reversed: false,
            changed_at: self.now(),
            bank: String::new(),
            refund_of: None,
            refusal: None,
            returns: Vec::new(),
            behaviour: Behaviour::Normal,
        }
    }

    /// Stores and executes a payout, and returns its record.
    pub(super) fn pay_out(&mut self, draft: Record, behaviour: Behaviour) -> Record {
        self.records.push(Record { behaviour, ..draft });
        self.set_status(self.records.len() - 1, outcome(behaviour))
    }

    /// Stores another system's payment to a merchant of the bank, and returns its reference.
    pub(super) fn receive(&mut self, merchant_id: &str, amount: Money) -> String {
        let reference = format!("IN-{}-{}", self.now(), self.records.len());
        let mut record = self.draft(&reference, amount, merchant_id);
        record.payment.direction = Direction::In;
        self.pay_out(record, Behaviour::Normal);
        reference
    }

    pub(super) fn open_checkout(&mut self, checkout: Checkout, email: &str, behaviour: Behaviour) {
        let mut record = self.draft(&checkout.reference, checkout.amount.clone(), email);
        record.payment.direction = Direction::In;
        self.records.push(Record { is_attempted: false, behaviour, ..record });
        self.checkouts.push(checkout);
    }

    /// Makes an attempt to pay a checkout, and returns its record.
    pub(super) fn pay_checkout(
        &mut self,
        reference: &str,
        amount: Option<Money>,
    ) -> Option<Record> {
        let asked = &self.checkouts.iter().find(|it| it.reference == reference)?.amount;
        let amount = amount.unwrap_or_else(|| asked.clone());
        let mut index = self.records.iter().position(|it| it.payment.reference == reference)?;
        let first = &self.records[index];
        let mut attempt = self.draft(reference, amount, &first.payment.destination);
        attempt.payment.direction = Direction::In;
        if first.is_attempted {
            index = self.records.len();
            self.records.push(attempt);
        } else {
            self.records[index].payment = attempt.payment;
        }
        Some(self.set_status(index, outcome(self.records[index].behaviour)))
    }

    pub(super) fn settle(&mut self, reference: &str, status: Status) -> bool {
        let latest = |wanted: Status| {
            let mut payments = self.records.iter().map(|it| &it.payment);
            payments.rposition(|it| it.reference == reference && it.status == wanted)
        };
        let index = match status {
            Status::Pending => None,
            Status::Succeeded => latest(Status::Pending),
            Status::Failed => latest(Status::Pending).or_else(|| latest(Status::Succeeded)),
        };
        let Some(index) = index else { return false };
        self.records[index].refusal = None;
        self.set_status(index, status);
        true
    }

    fn set_status(&mut self, index: usize, status: Status) -> Record {
        let now = self.now();
        let record = &mut self.records[index];
        record.changed_at = now;
        record.is_reversed = record.payment.status == Status::Succeeded;
        (record.is_attempted, record.payment.status) = (true, status);
        if status != Status::Pending {
            self.outbox.push((record.clone(), None));
        }
        record.clone()
    }
}

fn outcome(behaviour: Behaviour) -> Status {
    match behaviour {
        Behaviour::StayPending => Status::Pending,
        Behaviour::Fail => Status::Failed,
        _ => Status::Succeeded,
    }
}

/// Returns the name on an account at any bank, unless its number ends in `0000`.
pub(super) fn account_name(account: &str) -> Option<&'static str> {
    (!account.is_empty() && !account.ends_with("0000")).then_some("ADA OKAFOR")
}
