//! The bank's account at a simulated provider: charges, refunds, chargebacks, top-ups, settlements
//! and the balance.

use super::store::{Record, Store};
use super::{Behaviour, Provider};
use crate::{Direction, Money, MovementKind, ReturnKind, Status};
use std::collections::BTreeMap;

/// Flutterwave's maximum fee for a deposit in NGN, in kobo and before VAT.
const DEPOSIT_FEE_MAX: u64 = 200_000;

/// A refund or chargeback of a payment.
#[derive(Clone)]
pub(super) struct Returned {
    pub(super) id: u64,
    pub(super) kind: ReturnKind,
    pub(super) status: Status,
    pub(super) amount: Money,
    pub(super) created_at: u64,
    pub(super) changed_at: u64,
}

/// A top-up or settlement.
pub(super) struct Moved {
    pub(super) reference: String,
    pub(super) kind: MovementKind,
    pub(super) amount: Money,
    pub(super) at: u64,
}

/// Returns a share of an amount, rounded half up.
fn share(minor: u64, basis_points: u128) -> u64 {
    u64::try_from((u128::from(minor) * basis_points + 5_000) / 10_000).unwrap_or(u64::MAX)
}

/// Returns Flutterwave's fee for a deposit, before VAT.
pub(super) fn deposit_fee(amount: &Money) -> u64 {
    let fee = share(amount.minor, 140);
    if amount.currency == "NGN" { fee.min(DEPOSIT_FEE_MAX) } else { fee }
}

/// Returns Flutterwave's fee for a transfer, in tenths of a minor unit.
pub(super) fn transfer_fee_tenths(amount: &Money) -> u64 {
    match amount.minor {
        ..=500_000 => 10_750,
        500_001..=5_000_000 => 26_875,
        _ => 53_750,
    }
}

impl Record {
    /// Returns what the provider takes if the payment succeeds.
    pub(super) fn charge(&self, provider: Provider) -> u64 {
        let amount = &self.payment.amount;
        match (provider, self.payment.direction) {
            (Provider::Flutterwave, Direction::In) => share(deposit_fee(amount), 10_750),
            (Provider::Flutterwave, Direction::Out) => (transfer_fee_tenths(amount) + 5) / 10,
            (Provider::Connector, _) if self.refund_of.is_none() => share(amount.minor, 50),
            _ => 0,
        }
    }

    /// Returns what the provider pays the bank if the payment succeeds.
    pub(super) fn commission(&self, provider: Provider) -> u64 {
        if provider == Provider::Vtpass { share(self.payment.amount.minor, 300) } else { 0 }
    }

    fn returned(&self, is_counted: impl Fn(Status) -> bool) -> i128 {
        let counted = self.returns.iter().filter(|it| is_counted(it.status));
        counted.map(|it| i128::from(it.amount.minor)).sum()
    }
}

impl Store {
    /// Returns the balance in each currency that the account has used.
    pub(super) fn balances(&self) -> BTreeMap<String, i64> {
        let mut sums: BTreeMap<String, i128> = BTreeMap::new();
        for record in &self.records {
            let (payment, amount) = (&record.payment, &record.payment.amount);
            let sum = sums.entry(amount.currency.clone()).or_default();
            if payment.status == Status::Succeeded {
                let kept = i128::from(amount.minor) - record.returned(|it| it == Status::Succeeded);
                *sum += if payment.direction == Direction::In { kept } else { -kept };
                *sum += i128::from(record.commission(self.provider));
                *sum -= i128::from(record.charge(self.provider));
            }
        }
        for Moved { kind, amount, .. } in &self.movements {
            let sign = if *kind == MovementKind::TopUp { 1 } else { -1 };
            *sums.entry(amount.currency.clone()).or_default() += sign * i128::from(amount.minor);
        }
        let narrow = |sum: i128| sum.clamp(i64::MIN.into(), i64::MAX.into()) as i64;
        sums.into_iter().map(|(currency, sum)| (currency, narrow(sum))).collect()
    }

    pub(super) fn balance(&self, currency: &str) -> i64 {
        self.balances().get(currency).copied().unwrap_or(0)
    }

    /// Stores a top-up or settlement, and returns its reference.
    pub(super) fn add_movement(&mut self, kind: MovementKind, amount: Money) -> String {
        // Include the time, so that a restarted sandbox repeats no reference.
        let (at, count) = (self.now(), self.movements.len());
        let reference = format!("{at}{count:03}");
        self.movements.push(Moved { reference: reference.clone(), kind, amount, at });
        reference
    }

    /// Finds the latest successful payment with a reference, if the provider can return it.
    pub(super) fn returnable(&self, reference: &str) -> Option<usize> {
        self.records.iter().rposition(|Record { payment, .. }| {
            let is_possible = self.provider == Provider::Connector
                || self.provider == Provider::Flutterwave && payment.direction == Direction::In;
            is_possible && payment.reference == reference && payment.status == Status::Succeeded
        })
    }

    /// Whether `minor` of a payment has not been returned or refunded yet.
    pub(super) fn can_refund(&self, index: usize, minor: u64) -> bool {
        let record = &self.records[index];
        let refunds = self.records.iter().filter(|it| {
            it.refund_of.as_ref() == Some(&record.payment.reference)
                && it.payment.status != Status::Failed
        });
        let gone = record.returned(|it| it != Status::Failed)
            + refunds.map(|it| i128::from(it.payment.amount.minor)).sum::<i128>();
        minor > 0 && gone + i128::from(minor) <= i128::from(record.payment.amount.minor)
    }

    pub(super) fn refund(&mut self, reference: &str, minor: u64) -> bool {
        let index = self.returnable(reference).filter(|it| self.can_refund(*it, minor));
        index.map(|it| self.put_return(it, ReturnKind::Refund, minor, Status::Succeeded)).is_some()
    }

    pub(super) fn chargeback(&mut self, reference: &str, minor: u64, status: Status) -> bool {
        let fits = |it: &usize| (1..=self.records[*it].payment.amount.minor).contains(&minor);
        let index = self.returnable(reference).filter(fits);
        index.map(|it| self.put_return(it, ReturnKind::Chargeback, minor, status)).is_some()
    }

    /// Adds a refund, or adds or updates the payment's chargeback, and queues the webhook.
    fn put_return(&mut self, index: usize, kind: ReturnKind, minor: u64, status: Status) {
        let count: usize = self.records.iter().map(|it| it.returns.len()).sum();
        let (id, created_at) = (500_001 + count as u64, self.now());
        let record = &mut self.records[index];
        let amount = Money { minor, ..record.payment.amount.clone() };
        let mut new = Returned { id, kind, status, amount, created_at, changed_at: created_at };
        let is_same = |it: &&mut Returned| it.kind == kind && kind == ReturnKind::Chargeback;
        if let Some(old) = record.returns.iter_mut().find(is_same) {
            (new.id, new.created_at) = (old.id, old.created_at);
            *old = new.clone();
        } else {
            record.returns.push(new.clone());
        }
        self.outbox.push((record.clone(), Some(new)));
    }

    /// Lists the retries of a transfer, oldest first.
    pub(super) fn retries(&self, reference: &str) -> Vec<&Record> {
        let prefix = format!("{reference}_RETRY_");
        self.records.iter().filter(|it| it.payment.reference.starts_with(&prefix)).collect()
    }

    pub(super) fn retry(&mut self, reference: &str) -> bool {
        let is_failed = |it: &&Record| {
            it.payment.status == Status::Failed && it.payment.direction == Direction::Out
        };
        let (Some(failed), earlier) =
            (self.find(reference).filter(is_failed), self.retries(reference))
        else {
            return false;
        };
        if self.provider != Provider::Flutterwave || !earlier.iter().all(is_failed) {
            return false;
        }
        let reference = format!("{reference}_RETRY_{}", earlier.len() + 1);
        let mut retry =
            self.draft(&reference, failed.payment.amount.clone(), &failed.payment.destination);
        retry.bank.clone_from(&failed.bank);
        self.pay_out(retry, Behaviour::Normal);
        true
    }
}
