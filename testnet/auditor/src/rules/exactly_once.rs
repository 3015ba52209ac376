//! Checks invariant I5 (each entry settles at most once), following the specification's "Entry" and
//! "Checkpoint" sections. Entry ids exclude signatures, so a re-signed copy is the same entry.

use super::violation;
use crate::decoded::DecodedFacts;
use crate::facts::Answer;
use crate::run::{Bank, Broken, Invariant};
use std::collections::BTreeMap;

/// Outcome code of a settled entry.
pub(super) const SETTLED: u8 = 0;
pub(super) const CONTESTED: u8 = 1;
pub(super) const RETURNED: u8 = 2;
/// Lowest outcome code of a rejection. All higher codes are also rejections.
pub(super) const REJECTED: u8 = 16;

/// Checks that an entry is paid only after a valid copy has arrived, and never above its amount.
/// Its final outcome must not change, and must match the journal.
pub(crate) fn check(known: &DecodedFacts<'_>, bank: &Bank<'_>) -> Vec<Broken> {
    let mut found = Vec::new();
    for id in bank.books.paid.keys() {
        let Some(decision) = bank.intake.decisions.get(id) else {
            let what = "paid, and no copy that verifies has reached the bank".to_owned();
            found.push(violation(Invariant::ExactlyOnce, what, &[*id]));
            continue;
        };
        let moved = decision.moved(&bank.books);
        if moved > i128::from(decision.payable_max()) {
            let what = format!("paid {moved} of a promise of {}", decision.payable_max());
            found.push(violation(Invariant::ExactlyOnce, what, &[*id]));
        }
    }
    let mut answers: BTreeMap<[u8; 32], Vec<&Answer>> = BTreeMap::new();
    for answer in bank.facts.answers.iter().filter(|answer| answer.last) {
        answers.entry(answer.entry).or_default().push(answer);
    }
    for (id, answers) in answers {
        found.extend(check_outcome_stable(bank, &id, &answers));
        found.extend(as_booked(bank, &id, &answers));
    }
    if known.facts.liveness {
        found.extend(unanswered(bank));
    }
    found
}

/// Checks that an entry's final outcome never changes. The one exception is from settled to
/// returned, if the payee refused the payment, knew that the payer was frozen, or never enrolled.
/// A rebuild repeats a replaced journal's return without the payee's receipt.
fn check_outcome_stable(bank: &Bank<'_>, id: &[u8; 32], answers: &[&Answer]) -> Option<Broken> {
    let is_repeat =
        || bank.facts.lost_answers().any(|it| it.entry == *id && it.outcome == Some(RETURNED));
    let changed = answers.iter().zip(answers.iter().skip(1)).find(|(one, next)| {
        let returned = one.outcome == Some(SETTLED) && next.outcome == Some(RETURNED);
        (one.outcome, one.amount) != (next.outcome, next.amount)
            && !(returned && (is_waived(bank, id) || !is_enrolled(bank, id) || is_repeat()))
    })?;
    let what = format!("answered {:?}, later {:?}", changed.0.outcome, changed.1.outcome);
    Some(violation(Invariant::ExactlyOnce, what, &[*id]))
}

/// Returns whether the payee signed a refusal of the entry, or accepted it knowing of the payer's
/// freeze.
fn is_waived(bank: &Bank<'_>, id: &[u8; 32]) -> bool {
    let payee = bank.intake.decisions.get(id).and_then(crate::intake::Decision::payee);
    payee.is_some_and(|payee| bank.intake.receipts.waiver_reason(id, payee).is_some())
}

/// Returns `false` only if the entry pays an author of this bank that never enrolled.
fn is_enrolled(bank: &Bank<'_>, id: &[u8; 32]) -> bool {
    let payee = bank.intake.decisions.get(id).and_then(crate::intake::Decision::payee);
    payee.is_none_or(|payee| {
        payee.bank != bank.facts.number
            || bank.facts.holders.iter().any(|holder| holder.author == payee)
    })
}

/// Checks that an entry reported as settled was paid that amount, and a rejected one nothing.
fn as_booked(bank: &Bank<'_>, id: &[u8; 32], answers: &[&Answer]) -> Option<Broken> {
    let (last, paid) = (answers.last()?, bank.books.paid(id));
    let decision = bank.intake.decisions.get(id);
    let moved = decision.map_or(paid.peak, |decision| decision.moved(&bank.books));
    let fits = match last.outcome {
        Some(SETTLED) => [paid.peak, moved].contains(&i128::from(last.amount)),
        Some(outcome) if outcome >= REJECTED => paid.total() == 0,
        _ => true,
    };
    (!fits).then(|| {
        let what = format!(
            "finally answered {:?} with {}, paid {}",
            last.outcome,
            last.amount,
            paid.total()
        );
        violation(Invariant::ExactlyOnce, what, &[*id])
    })
}

/// Checks that the bank reported an outcome for every entry that it paid.
fn unanswered(bank: &Bank<'_>) -> Vec<Broken> {
    let answered: std::collections::BTreeSet<_> =
        bank.facts.answers.iter().map(|answer| answer.entry).collect();
    let silent = bank.books.paid.keys().filter(|id| !answered.contains(*id));
    silent
        .map(|id| violation(Invariant::ExactlyOnce, "paid and never answered".to_owned(), &[*id]))
        .collect()
}
