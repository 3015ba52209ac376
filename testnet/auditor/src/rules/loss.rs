//! Compares each bank's decisions with those required by steps 1, 2 and 4 of the specification's
//! loss rule, which sets the order in which a double spender's payees are paid. Also checks the
//! rejection codes in the specification's "Checkpoint" section.

use super::exactly_once::REJECTED;
use super::honest_loss::describe_loss;
use super::late::is_denied;
use super::violation;
use crate::books::sum;
use crate::decoded::DecodedFacts;
use crate::facts::{Account, Answer, Transaction};
use crate::intake::{Decision, Expectation, paid_outright};
use crate::records::{Author, PAYMENT, REFUND};
use crate::run::{Bank, Broken, Invariant};

/// Time after `claim_until` before a bank may reject an entry that it cannot decrypt, in seconds.
const DECRYPTION_GRACE_S: u32 = 7 * 24 * 3600;

/// Checks that a bank:
///
/// - pays only payable entries, in full and to the right payee;
/// - pays a double spender's undisputed entries, and disputed ones in arrival order while its
///   reserved funds last;
/// - rejects entries only for reasons that apply.
pub(crate) fn check(known: &DecodedFacts<'_>, bank: &Bank<'_>) -> Vec<Broken> {
    let mut found = misdirected(bank);
    for id in &bank.intake.order {
        let decision = &bank.intake.decisions[id];
        found.extend(wrongly_paid(bank, decision));
        found.extend(wrongly_unpaid(known, bank, decision));
    }
    for answer in bank.facts.answers.iter().filter(|answer| answer.last) {
        let mut lost = bank.facts.lost_answers();
        if let Some(decision) = bank.intake.decisions.get(&answer.entry)
            && !lost.any(|it| (it.entry, it.outcome) == (answer.entry, answer.outcome))
            && let Some(what) = unfounded(bank, decision, answer)
        {
            found.push(violation(Invariant::LossRule, what, &[answer.entry]));
        }
    }
    found
}

/// Checks that money paid for a log entry, from reserved funds or the bank's double-spend
/// guarantee, reaches that entry's payee.
fn misdirected(bank: &Bank<'_>) -> Vec<Broken> {
    let found = bank.facts.transactions.iter().filter_map(|transaction| {
        let id = transaction.entry?;
        let payee = bank.intake.decisions.get(&id)?.payee()?;
        let left = -sum(transaction, |account| {
            matches!(account, Account::Reserve { .. } | Account::DoubleSpendReceivable(_))
        });
        let to_payee = sum(transaction, |account| is_payee_account(bank, account, payee))
            + repaid(bank, transaction, payee);
        (left > 0 && to_payee != left).then(|| {
            let what = format!("of {left} paid {to_payee} went to the payee");
            violation(Invariant::LossRule, what, &[id])
        })
    });
    found.collect()
}

/// Returns how much of the payee's loan a transaction repays, as when a purchase on credit is
/// refunded.
pub(super) fn repaid(bank: &Bank<'_>, transaction: &Transaction, payee: Author) -> i128 {
    let holder = bank.facts.holders.iter().find(|holder| holder.author == payee);
    let loan = holder.map(|holder| Account::CustomerLoan(holder.customer));
    let repaid = transaction.postings.iter().filter(|it| it.amount > 0 && Some(it.account) == loan);
    repaid.map(|posting| i128::from(posting.amount)).sum()
}

/// Returns whether crediting `account` pays `payee`. A payee that has not enrolled is paid into the
/// suspense account, and another bank's payee through that bank's account.
pub(super) fn is_payee_account(bank: &Bank<'_>, account: &Account, payee: Author) -> bool {
    let holder = bank.facts.holders.iter().find(|holder| holder.author == payee);
    let customer = holder.map(|holder| holder.customer);
    match account {
        Account::Customer(its) => customer == Some(*its),
        Account::PendingIn(its) => customer.is_none_or(|customer| customer == *its),
        Account::Suspense => payee.bank == bank.facts.number,
        Account::DueTo(other) => payee.bank == *other,
        _ => false,
    }
}

fn wrongly_paid(bank: &Bank<'_>, decision: &Decision<'_>) -> Option<Broken> {
    let moved = decision.moved(&bank.books);
    let what = match decision.due {
        Expectation::Unpaid(reason) if moved > 0 => format!("paid {moved}, but {reason}"),
        Expectation::Contested if paid_outright(&bank.books.paid(&decision.entry.id)) > 0 => {
            format!("paid {moved} out of a reserve in which less was left")
        }
        // A debt may be paid in instalments. `late` checks that the rest is owed.
        Expectation::Owed => return None,
        _ if bank.books.paid(&decision.entry.id).is_charged => {
            return None;
        }
        _ if (1..i128::from(decision.payable_max())).contains(&moved) => {
            format!("paid {moved} of {}, not whole", decision.payable_max())
        }
        _ => return None,
    };
    Some(violation(Invariant::LossRule, what, &[decision.entry.id]))
}

/// Reports a double spender's payment that was owed but was not paid, or paid only provisionally.
/// `honest_loss` checks the payments of other authors.
fn wrongly_unpaid(
    known: &DecodedFacts<'_>,
    bank: &Bank<'_>,
    decision: &Decision<'_>,
) -> Option<Broken> {
    let header = &decision.entry.header;
    if decision.due != Expectation::Paid || !bank.intake.contradicted.contains_key(&header.author) {
        return None;
    }
    let provisional = bank.books.paid(&decision.entry.id).provisional;
    let how = describe_loss(known, bank, decision)
        .or_else(|| provisional.then(|| "was paid provisionally only".to_owned()))?;
    let above = bank.intake.is_above(decision.entry);
    let place = if above { "first of those that contradict" } else { "below them" };
    let what = format!("{}, {place}, {how}", header.amount);
    Some(violation(Invariant::LossRule, what, &[decision.entry.id]))
}

/// Describes a final rejection whose stated reason does not apply. Returns `None` for any other
/// answer.
fn unfounded(bank: &Bank<'_>, decision: &Decision<'_>, answer: &Answer) -> Option<String> {
    let outcome = answer.outcome.filter(|outcome| *outcome >= REJECTED)?;
    let (grant, id) = (decision.grant?, &decision.entry.id);
    let told = |is: &dyn Fn(&crate::intake::ReceivedVerdict) -> bool| {
        let payee = decision.payee();
        payee.is_some_and(|payee| bank.intake.receipts.of(id, payee).any(is))
    };
    let founded = match outcome {
        // A bearer grant pays only the first claim, so its other claims may be rejected
        // immediately.
        16 if grant.flags == 0 && decision.due == Expectation::Contested => {
            answer.clock_s >= grant.claim_until
                || is_denied(bank, decision)
                || decision.entry.header.spent_total > grant.limit
        }
        17 if grant.flags == 0 => is_denied(bank, decision),
        17 => decision.arrival.clock_s >= grant.claim_until,
        18 => told(&|told| told.knew_freeze),
        19 if decision.plaintext.is_some() => false,
        19 if decision.due == Expectation::Unpaid("its body says nothing") => true,
        19 => {
            let wait =
                if decision.is_late() { bank.facts.late_seconds } else { DECRYPTION_GRACE_S };
            answer.clock_s >= grant.claim_until.saturating_add(wait)
        }
        20 => decision.entry.header.kind == REFUND,
        21 => told(&|told| told.verdict != 0),
        22 => !matches!(decision.entry.header.kind, PAYMENT | REFUND),
        _ => true,
    };
    (!founded).then(|| format!("rejected by outcome {outcome}, for which there is no reason"))
}
