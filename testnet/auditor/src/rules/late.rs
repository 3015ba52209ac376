//! Checks payments that reach a bank after their claim deadline or are spent twice, following the
//! specification's "Late payments" section: each is paid once from its payer's account, or is owed.

use super::exactly_once::{RETURNED, SETTLED};
use super::honest_loss::{honestly_accepted, is_replayed_debt, is_waived};
use super::loss::is_payee_account;
use super::violation;
use crate::books::{Books, sum};
use crate::decoded::DecodedFacts;
use crate::facts::{Account, DebtList};
use crate::intake::{Decision, Expectation};
use crate::run::{Bank, Broken, Invariant};

/// Outcome code of a late payment that staff have denied.
pub(super) const DENIED: u8 = 17;

/// Checks who pays a late payment and who receives it, and that every list of debts is complete.
pub(crate) fn check(known: &DecodedFacts<'_>, bank: &Bank<'_>) -> Vec<Broken> {
    let mut found = Vec::new();
    for (id, decision) in &bank.intake.decisions {
        let wrong = wrongly_charged(bank, decision);
        found.extend(wrong.map(|what| violation(Invariant::LossRule, what.to_owned(), &[*id])));
    }
    let accepted = honestly_accepted(known);
    for list in &bank.facts.debts {
        let books = Books::until(known, bank.facts, list.step);
        for (id, decision) in &bank.intake.decisions {
            let is_due = decision.due == Expectation::Owed
                || accepted.contains(id)
                    && (decision.is_late() || is_replayed_debt(bank, decision))
                || is_cheats_debt(bank, decision);
            if is_due
                && decision.arrival.step < list.step
                && let Some(how) = describe_loss(bank, &books, list, decision)
            {
                let what = format!("an unbacked payment of {} {how}", decision.entry.header.amount);
                found.push(violation(Invariant::NoHonestLoss, what, &[*id]));
            }
        }
        for debt in &list.open {
            let amount =
                bank.intake.decisions.get(&debt.entry).map_or(0, |it| it.entry.header.amount);
            let paid = books.paid(&debt.entry).total();
            if paid + i128::from(debt.unpaid) != i128::from(amount) {
                let what = format!("{paid} paid and {} owed of {amount}", debt.unpaid);
                found.push(violation(Invariant::ExactlyOnce, what, &[debt.entry]));
            }
        }
    }
    found
}

/// Returns whether an entry is a double spend that its reserve cannot pay, to another customer.
fn is_cheats_debt(bank: &Bank<'_>, decision: &Decision<'_>) -> bool {
    let (header, payee) =
        (&decision.entry.header, decision.payee().and_then(|it| bank.facts.customer(it)));
    decision.due == Expectation::Contested
        && decision.grant.is_some_and(|it| it.flags == 0 && header.spent_total <= it.limit)
        && payee.is_some_and(|it| Some(it) != bank.facts.customer(header.author))
}

/// Returns whether staff rejected an entry that was theirs to decide.
pub(super) fn is_denied(bank: &Bank<'_>, decision: &Decision<'_>) -> bool {
    let mut rulings = bank.facts.rulings.iter();
    rulings.any(|it| it.entry == decision.entry.id && !it.charged) && may_be_held(bank, decision)
}

/// Returns whether an entry arrived after the period for late payments, or from a barred key.
fn needs_staff(bank: &Bank<'_>, decision: &Decision<'_>) -> bool {
    let (author, arrival) = (decision.entry.header.author, decision.arrival);
    let until = decision.grant.map(|it| it.claim_until.saturating_add(bank.facts.late_seconds));
    until.is_some_and(|until| arrival.clock_s > until)
        || bank.intake.receipts.is_silenced(&author, arrival.step)
        || bank.intake.contradicted.get(&author).is_some_and(|it| it.step <= arrival.step)
}

/// Returns whether a bank may leave an entry to its staff. A refund may wait with its original.
fn may_be_held(bank: &Bank<'_>, decision: &Decision<'_>) -> bool {
    let payee = decision.payee().filter(|payee| payee.bank == bank.facts.number);
    needs_staff(bank, decision)
        || bank.intake.contradicted.contains_key(&decision.entry.header.author)
        || payee.is_some_and(|payee| bank.facts.customer(payee).is_none())
        || decision.entry.header.kind == crate::records::REFUND
}

/// Describes a payment that came from the wrong funds, or went to the wrong account.
fn wrongly_charged(bank: &Bank<'_>, decision: &Decision<'_>) -> Option<&'static str> {
    let (id, grant, payee) = (decision.entry.id, decision.grant?, decision.payee()?);
    let paid = bank.books.paid(&id);
    // What a replaced journal had paid is paid again, however late and without staff.
    let mut lost = bank.facts.lost_answers().filter(|it| it.entry == id);
    let is_repeat = lost.any(|it| matches!(it.outcome, Some(SETTLED | RETURNED)));
    if !paid.is_charged {
        return (decision.is_late() && paid.peak > 0 && !is_repeat)
            .then_some("came late, and was not paid by its payer's account");
    }
    let is_cheats = bank.intake.contradicted.contains_key(&grant.author);
    // It may have come late to a replaced journal, whose time was further on.
    let is_early = paid.clock_s < grant.claim_until
        && (decision.due != Expectation::Owed || decision.is_late())
        && bank.facts.lost_answers().all(|it| it.entry != id);
    if is_early && !is_cheats {
        return Some("charged to an account while its reserve was due");
    }
    if bank.facts.customer(payee) == bank.facts.customer(grant.author) {
        return None;
    }
    let mut rulings = bank.facts.rulings.iter();
    let is_approved = rulings.any(|it| it.entry == id && it.charged && it.step < paid.step)
        || bank.facts.payouts.iter().any(|it| it.entry == id && it.step < paid.step);
    if (is_early || needs_staff(bank, decision)) && !is_approved && !is_repeat {
        return Some("charged without the staff's decision");
    }
    let is_payees =
        |it: &Account| !matches!(it, Account::PendingIn(_)) && is_payee_account(bank, it, payee);
    let transactions = bank.facts.transactions.iter().filter(|it| it.entry == Some(id));
    let received: i128 =
        transactions.map(|it| sum(it, is_payees) + super::loss::repaid(bank, it, payee)).sum();
    (received < paid.total() && !is_waived(bank, decision))
        .then_some("charged, and not passed on to its payee")
}

/// Describes how the bank fails a late payment's payee at the time of `list` and `books`.
fn describe_loss(
    bank: &Bank<'_>,
    books: &Books,
    list: &DebtList,
    decision: &Decision<'_>,
) -> Option<&'static str> {
    let (id, header) = (decision.entry.id, &decision.entry.header);
    let Some(debt) = list.open.iter().find(|debt| debt.entry == id) else {
        let is_over = books.paid(&id).peak >= i128::from(header.amount)
            || is_waived(bank, decision)
            || is_denied(bank, decision)
            || bank.facts.lost_answers().any(|it| it.entry == id && it.outcome == Some(DENIED));
        return (!is_over).then_some("is neither paid nor owed");
    };
    if debt.held {
        let is_decided = bank.facts.rulings.iter().any(|it| it.entry == id && it.step < list.step);
        if is_decided || !may_be_held(bank, decision) {
            return Some("is held without a reason");
        }
        let is_short = books.set_aside.get(&id).copied().unwrap_or(0) < debt.unpaid.into();
        let may_be_stolen = bank.intake.receipts.is_silenced(&header.author, list.step);
        if !(is_short && is_cheats_debt(bank, decision)) || may_be_stolen {
            return None;
        }
    }
    let account = Account::Customer(bank.facts.customer(header.author)?);
    let currency = decision.grant?.currency.as_bytes().try_into().ok()?;
    (*books.balances.get(&(account, currency))? > 0).then_some("is owed by a payer who has money")
}
