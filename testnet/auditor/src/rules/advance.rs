//! Checks the specification's "Advances" section from the postings: a bank lends only what was
//! offered and agreed to, collects it from every credit, and never has more at stake than it reported.

use super::violation;
use crate::facts::{Account, AdvanceLimit, BankFacts, Facts, Transaction};
use crate::run::{Bank, Broken, Invariant};
use std::collections::BTreeMap;

/// Checks a bank's loans, if the run has advances.
pub(crate) fn check(facts: &Facts, bank: &Bank<'_>) -> Vec<Broken> {
    if facts.offers.is_empty() {
        return Vec::new();
    }
    let mut found = Vec::from_iter(uncollected(bank));
    // A rebuild books lost deposits on the loan accounts too.
    if bank.facts.restores.is_empty() {
        found.extend(unagreed_loan(facts, bank.facts));
        found.extend(worst_case_exceeded(bank.facts));
    }
    found.into_iter().map(|what| violation(Invariant::Solvency, what, &[])).collect()
}

/// Describes a customer who ends the run with both money and a loan.
fn uncollected(bank: &Bank<'_>) -> Option<String> {
    let balances = &bank.books.balances;
    balances.iter().find_map(|(&(account, currency), loan)| {
        let Account::CustomerLoan(customer) = account else { return None };
        let held = balances.get(&(Account::Customer(customer), currency))?;
        (*loan < 0 && *held > 0)
            .then(|| format!("customer {customer} has {held} and owes {}", -loan))
    })
}

/// Describes the first loan beyond the highest offer or consent so far.
fn unagreed_loan(facts: &Facts, bank: &BankFacts) -> Option<String> {
    let mut loans: BTreeMap<u64, i128> = BTreeMap::new();
    for Transaction { step, postings, .. } in &bank.transactions {
        for posting in postings {
            let Account::CustomerLoan(customer) = posting.account else { continue };
            let loan = loans.entry(customer).or_default();
            *loan -= i128::from(posting.amount);
            let highest = |limits: &[AdvanceLimit]| {
                let own = limits.iter().filter(|it| bank.customer(it.author) == Some(customer));
                own.filter(|it| it.step < *step).map(|it| it.amount).max().unwrap_or(0)
            };
            let agreed = highest(&facts.offers).min(highest(&facts.consents));
            if *loan > i128::from(agreed) {
                return Some(format!(
                    "customer {customer} is lent {loan} with an advance of {agreed}"
                ));
            }
        }
    }
    None
}

/// Describes the first point at which loans, payouts and write-offs exceed every earlier report.
fn worst_case_exceeded(bank: &BankFacts) -> Option<String> {
    let mut reports = bank.worst_cases.iter().peekable();
    let (mut outstanding, mut written_off, mut bound) = (0, 0, 0);
    for Transaction { step, postings, .. } in &bank.transactions {
        while let Some(report) = reports.next_if(|it| it.step < *step) {
            bound = i128::max(bound, report.amount + written_off);
        }
        for posting in postings {
            let debit = -i128::from(posting.amount);
            match posting.account {
                Account::CustomerLoan(_) | Account::DoubleSpendReceivable(_) => {
                    outstanding += debit
                }
                Account::GuaranteePool => written_off += debit.max(0),
                _ => {}
            }
        }
        // An advance's write-off leaves the pool one transaction before it repays the loan.
        let is_write_off = postings.iter().any(|it| it.account == Account::GuaranteePool);
        let at_stake = outstanding + written_off;
        if at_stake > bound && !is_write_off {
            return Some(format!(
                "{at_stake} at stake at step {step}, after a worst case of {bound}"
            ));
        }
    }
    None
}
