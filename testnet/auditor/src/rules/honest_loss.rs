//! Checks invariant I2 (no honest loss): the bank settles every timely payment that an honest payee
//! accepts from an honest payer. See the specification's "Grant" and "Checkpoint" sections.

use super::exactly_once::CONTESTED;
use super::late::{DENIED, is_denied};
use super::violation;
use crate::decoded::DecodedFacts;
use crate::intake::{Decision, Expectation};
use crate::run::{Bank, Broken, Invariant};
use crate::sealing::Plaintext;
use std::collections::BTreeSet;

/// Checks that payments that reach the bank in time are settled unless their author double-spent.
/// This covers valid payments, and any that an honest payee accepted from an honest payer.
pub(crate) fn check(known: &DecodedFacts<'_>, bank: &Bank<'_>) -> Vec<Broken> {
    let accepted = honestly_accepted(known);
    let mut found = wrong_amounts(known);
    for (id, decision) in &bank.intake.decisions {
        let author = decision.entry.header.author;
        if bank.intake.contradicted.contains_key(&author) {
            continue;
        }
        let in_time =
            decision.grant.is_some_and(|grant| decision.arrival.clock_s < grant.claim_until);
        let owed = decision.due == Expectation::Paid || accepted.contains(id) && in_time;
        if owed
            && !is_replayed_debt(bank, decision)
            && let Some(how) = describe_loss(known, bank, decision)
        {
            let what = format!(
                "of bank {} a payment of {} that came in time at gateway {}, {} ms, {how}",
                bank.facts.number,
                decision.entry.header.amount,
                decision.arrival.gateway,
                decision.arrival.at_ms
            );
            found.push(violation(Invariant::NoHonestLoss, what, &[*id]));
        }
    }
    found
}

/// Returns whether a payment came late to a replaced journal, and is still owed or was denied by
/// staff. A rebuild replays such a debt under an estimated time, which can be before the deadline.
pub(super) fn is_replayed_debt(bank: &Bank<'_>, decision: &Decision<'_>) -> bool {
    let id = decision.entry.id;
    let mut open = bank.facts.debts.last().into_iter().flat_map(|list| &list.open);
    let is_late = |clock_s: u32| decision.grant.is_some_and(|it| clock_s >= it.claim_until);
    let was = |outcome| {
        let mut lost = bank.facts.lost_answers().filter(|it| it.entry == id);
        lost.any(|it| it.outcome == Some(outcome) && is_late(it.clock_s))
    };
    was(CONTESTED)
        && (open.any(|debt| debt.entry == id) || was(DENIED) || is_denied(bank, decision))
}

/// Returns the payments that an honest payee accepted from an honest payer.
pub(super) fn honestly_accepted(known: &DecodedFacts<'_>) -> BTreeSet<[u8; 32]> {
    let honest = &known.facts.honest;
    let accepted = known.facts.acceptances.iter().filter(|one| honest.contains(&one.payee));
    let entries = accepted.filter_map(|one| known.entry(&one.entry));
    entries.filter(|entry| honest.contains(&entry.header.author)).map(|entry| entry.id).collect()
}

/// Describes how a payment that the bank owes went unpaid. Returns `None` if it was paid, may still
/// be paid, or the payee gave up its right to it.
pub(super) fn describe_loss(
    known: &DecodedFacts<'_>,
    bank: &Bank<'_>,
    decision: &Decision<'_>,
) -> Option<String> {
    let id = &decision.entry.id;
    if bank.books.paid(id).peak >= i128::from(decision.entry.header.amount)
        || is_waived(bank, decision)
    {
        return None;
    }
    let answers = || bank.facts.answers.iter().filter(|answer| answer.entry == *id);
    if let Some(answer) = answers().find(|answer| answer.last) {
        let outcome = answer.outcome.map_or("none".to_owned(), |outcome| outcome.to_string());
        return Some(format!("was not paid, by the final outcome {outcome}"));
    }
    known.facts.liveness.then(|| "was never paid".to_owned())
}

/// Returns whether the payee refused the payment, knew of the payer's freeze, or signed a refund
/// for it.
pub(super) fn is_waived(bank: &Bank<'_>, decision: &Decision<'_>) -> bool {
    let Some(payee) = decision.payee() else { return false };
    let mut told = bank.intake.receipts.of(&decision.entry.id, payee);
    told.any(|told| told.verdict != 0 || told.knew_freeze)
        || bank.intake.decisions.values().any(|other| {
            matches!(&other.plaintext, Some(Plaintext::Refund { original, .. })
                if *original == decision.entry.id && other.entry.header.author == payee)
        })
}

/// Checks that honest payees displayed the amount in the signed header.
fn wrong_amounts(known: &DecodedFacts<'_>) -> Vec<Broken> {
    let shown = known.facts.acceptances.iter();
    let shown = shown.filter(|one| known.facts.honest.contains(&one.payee));
    let wrong = shown.filter_map(|one| {
        let amount = known.entry(&one.entry)?.header.amount;
        (amount != one.amount).then(|| {
            let what =
                format!("accepted as {} at {} ms, signed as {amount}", one.amount, one.at_ms);
            violation(Invariant::NoHonestLoss, what, &[one.entry])
        })
    });
    wrong.collect()
}
