//! Checks step 3 of the specification's rule for double-spend losses: after the claim deadline, a
//! double spender's waiting payees are paid from its remaining reserved funds, and then from an
//! amount that the bank guarantees.
//!
//! The specification does not define how the random payout order is derived. The checks therefore
//! cover what holds in any order: who may be paid, when and how much, and that no payment that the
//! funds still cover is skipped.

use super::exactly_once::SETTLED;
use super::late::is_denied;
use super::solvency::{authors_of, guarantee_paid};
use super::violation;
use crate::books::{Books, Paid};
use crate::contradiction::contradict;
use crate::decoded::DecodedFacts;
use crate::facts::Account;
use crate::intake::{Decision, Expectation, are_related};
use crate::records::{Author, Grant, SignedHeader};
use crate::run::{Bank, Broken, Invariant};
use std::collections::BTreeMap;

/// Checks what a bank paid to the waiting payees of double spenders after the claim deadline,
/// provisionally or from its own guarantee.
pub(crate) fn check(known: &DecodedFacts<'_>, bank: &Bank<'_>) -> Vec<Broken> {
    let mut found = pool_exceeded(bank);
    let mut payees: BTreeMap<((Author, u16), Author), i128> = BTreeMap::new();
    for (id, paid) in &bank.books.paid {
        let Some(decision) = bank.intake.decisions.get(id) else { continue };
        let (Some(grant), Some(payee)) = (decision.grant, decision.payee()) else { continue };
        let key = (grant.author, grant.serial);
        *payees.entry((key, payee)).or_default() += paid.guarantee;
        if (paid.provisional || paid.guarantee > 0)
            && let Some(why) = disallowed_reason(known, bank, decision, grant, paid)
        {
            let what = format!("{} paid as by the guarantee, {why}", paid.peak);
            found.push(violation(Invariant::LossRule, what, &[*id]));
        }
    }
    for ((key, payee), paid) in &payees {
        let shared = shared_guarantee(bank, key.0);
        if paid * 2 > i128::from(shared) {
            let what = format!("one payee got {paid} of a guarantee of {shared}");
            found.push(violation(Invariant::LossRule, what, &[payee.key]));
        }
    }
    if known.facts.liveness {
        for author in bank.intake.contradicted.keys() {
            found.extend(skipped_payments(known, bank, *author));
        }
    }
    found
}

/// Returns the most that the bank pays from its own funds for double spends by the author's
/// customer: the largest guarantee among the customer's grants.
fn shared_guarantee(bank: &Bank<'_>, author: Author) -> u64 {
    let group = authors_of(bank, author);
    let grants = bank.intake.grants.values().filter(|grant| group.contains(&grant.author));
    grants.map(|grant| grant.guarantee).max().unwrap_or(0)
}

/// Returns the reason why a payout to a double spender's waiting payee was not allowed, if there is
/// one.
fn disallowed_reason(
    known: &DecodedFacts<'_>,
    bank: &Bank<'_>,
    decision: &Decision<'_>,
    grant: &Grant,
    paid: &Paid,
) -> Option<&'static str> {
    let payee = decision.payee()?;
    let drawn = || {
        let mut draws = bank.facts.draws.iter().filter(|draw| draw.author == grant.author);
        draws.any(|draw| draw.clock_s >= grant.claim_until && draw.step <= paid.step)
    };
    // A replaced journal has already given this payment its turn.
    let mut lost = bank.facts.lost_answers();
    let is_repeat = lost.any(|it| it.entry == decision.entry.id && it.outcome == Some(SETTLED));
    let mut kept = bank.intake.locked_grants(grant.author);
    if !bank.intake.contradicted.contains_key(&grant.author) {
        Some("without a contradiction")
    } else if paid.clock_s < grant.claim_until || kept.any(|it| paid.clock_s < it.claim_until) {
        Some("before the end of claims")
    } else if grant.flags == 1 {
        Some("under a bearer grant")
    } else if paid.guarantee > 0 && !drawn() && !is_repeat {
        Some("and no randomness drawn for the order after the end of claims")
    } else if paid.guarantee > 0 && are_related(bank.facts, grant.author, payee) {
        Some("to a payee that belongs to the payer")
    } else if accepted_both(known, bank, decision, payee, Some(paid.step)) {
        Some("to a payee that accepted what contradicts it, too")
    } else {
        None
    }
}

/// Returns whether the payee accepted both this payment and one that contradicts it. If `before` is
/// given, only receipts that arrived before that position in the run's event order count.
fn accepted_both(
    known: &DecodedFacts<'_>,
    bank: &Bank<'_>,
    decision: &Decision<'_>,
    payee: Author,
    before: Option<u64>,
) -> bool {
    let header = |id: &[u8; 32]| {
        let entry = known.entry(id)?;
        let header = entry.header.clone();
        // The contradiction check ignores signatures, and both entries are already verified.
        Some(SignedHeader { id: entry.id, header, signature: [0; 64] })
    };
    let Some(this) = header(&decision.entry.id) else { return false };
    let accepted = |id: &&[u8; 32]| {
        let mut told = bank.intake.receipts.of(id, payee);
        told.any(|told| told.verdict == 0 && before.is_none_or(|step| told.step < step))
    };
    accepted(&&this.id)
        && bank
            .intake
            .receipts
            .accepted_by(payee)
            .filter(accepted)
            .any(|id| header(id).is_some_and(|other| contradict(&this, &other)))
}

/// Checks that the bank's outstanding payouts for double spends (neither recovered nor written off)
/// never exceed the pool that funds its guarantees.
fn pool_exceeded(bank: &Bank<'_>) -> Vec<Broken> {
    let (mut books, mut found) = (Books::default(), Vec::new());
    let mut open: BTreeMap<[u8; 3], i128> = BTreeMap::new();
    for transaction in &bank.facts.transactions {
        books.post(transaction);
        for posting in &transaction.postings {
            if !matches!(posting.account, Account::DoubleSpendReceivable(_)) {
                continue;
            }
            let open = open.entry(posting.currency).or_default();
            *open -= i128::from(posting.amount);
            let pool = books.balances.get(&(Account::GuaranteePool, posting.currency));
            let pool = pool.copied().unwrap_or_default();
            if *open > pool && posting.amount < 0 {
                let what = format!("{open} open beyond reserves with {pool} in the pool");
                found.push(violation(Invariant::LossRule, what, transaction.entry.as_slice()));
            }
        }
    }
    found
}

/// Reports a double spender's eligible payments that were left unpaid although its remaining
/// reserved funds or the bank's guarantee would cover them.
fn skipped_payments(known: &DecodedFacts<'_>, bank: &Bank<'_>, author: Author) -> Vec<Broken> {
    let drawn = bank.facts.draws.iter().any(|draw| draw.author == author);
    let since = bank.intake.contradicted.get(&author).map_or(0, |found| found.step);
    let kept: Vec<&Grant> = bank.intake.locked_grants(author).collect();
    if !drawn || kept.iter().any(|grant| bank.facts.clock_s <= grant.claim_until) {
        return Vec::new();
    }
    // Sum the funds still reserved under all grants that are locked for the double spender's
    // payees.
    let left = kept.iter().map(|grant| {
        let settled = bank.books.grants.get(&(author, grant.serial)).map_or(0, |it| it.settled);
        let released = bank.books.released(author, grant.serial, since);
        i128::from(grant.limit) - released - settled
    });
    let reserve: i128 = left.sum();
    let decisions = bank.intake.order.iter().map(|id| &bank.intake.decisions[id]);
    let of = decisions.filter(|decision| {
        decision.entry.header.author == author && decision.due == Expectation::Contested
    });
    let unpaid = of.filter(|decision| bank.books.paid(&decision.entry.id).peak == 0);
    let fits = unpaid.filter(|decision| {
        let (Some(payee), Some(grant)) = (decision.payee(), decision.grant) else { return false };
        let amount = i128::from(decision.payable_max());
        let told = || bank.intake.receipts.of(&decision.entry.id, payee);
        // A restore can lose an accomplice's enrolment without a trace.
        let is_unknown = payee.bank == bank.facts.number
            && bank.facts.customer(payee).is_none()
            && !known.facts.honest.contains(&payee);
        let excluded = told().any(|told| told.verdict != 0 || told.knew_freeze)
            || is_unknown
            || is_denied(bank, decision)
            || are_related(bank.facts, author, payee)
            || accepted_both(known, bank, decision, payee, None);
        grant.flags == 0
            && !excluded
            && (amount <= reserve || amount <= guarantee_available(bank, grant, payee))
    });
    let found = fits.map(|decision| {
        let amount = decision.payable_max();
        let what = format!("{amount} passed over after the end of claims, though it still fits");
        violation(Invariant::LossRule, what, &[decision.entry.id])
    });
    found.collect()
}

/// Returns how much `payee` can still get from the bank's double-spend guarantee, given the limits
/// per customer, per payee and for the whole pool.
fn guarantee_available(bank: &Bank<'_>, grant: &Grant, payee: Author) -> i128 {
    let group = authors_of(bank, grant.author);
    let shared = i128::from(shared_guarantee(bank, grant.author).min(grant.guarantee));
    let paid = guarantee_paid(bank, &bank.books, &group);
    let same = authors_of(bank, payee);
    let to_payee = bank.books.paid.iter().filter(|(id, _)| {
        let decision = bank.intake.decisions.get(*id);
        decision.is_some_and(|decision| {
            group.contains(&decision.entry.header.author)
                && decision.payee().is_some_and(|payee| same.contains(&payee))
        })
    });
    let to_payee: i128 = to_payee.map(|(_, paid)| paid.guarantee).sum();
    let mut currency = [0; 3];
    currency.copy_from_slice(grant.currency.as_bytes());
    let pool = bank.books.balances.get(&(Account::GuaranteePool, currency));
    let open = bank.books.balances.iter().filter(|((account, its), _)| {
        matches!(account, Account::DoubleSpendReceivable(_)) && *its == currency
    });
    let open: i128 = open.map(|(_, balance)| -balance).sum();
    let pool = pool.copied().unwrap_or_default() - open;
    (shared - paid).min(shared / 2 - to_payee).min(pool)
}
