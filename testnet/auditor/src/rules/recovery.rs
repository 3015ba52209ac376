//! Checks that no absence does lasting harm to an honest phone. Once it has visited its bank, the
//! bank has its payments, and it can spend its whole limit by the specification's "Grant" and
//! "Checkpoint" sections.

use super::honest_loss::honestly_accepted;
use super::violation;
use crate::decoded::DecodedFacts;
use crate::facts::Visit;
use crate::records::{Author, CLOSE, Entry, Header, Record};
use crate::run::{Bank, Broken, Invariant};
use crate::sealing::Plaintext;
use std::collections::BTreeSet;

/// Checks every honest phone that has visited this bank.
pub(crate) fn check(known: &DecodedFacts<'_>, bank: &Bank<'_>) -> Vec<Broken> {
    // Only staff can repair a lost enrolment, or one that a halted bank has refused.
    let lost_grants = lost_grants(known, bank);
    let is_forgotten = |author: Author| {
        lost_grants.contains(&(author, 0))
            || !bank.facts.restores.is_empty() && bank.facts.customer(author).is_none()
    };
    // Phones need not keep answered entries, and the bank takes none under a grant that it lacks.
    // The frontier then stays before them.
    let answered = BTreeSet::from_iter(bank.facts.lost_answers().map(|it| it.entry));
    let is_lost = |entry: &Entry, step: u64| {
        let grant = (entry.header.author, entry.header.serial);
        bank.intake.decisions.get(&entry.id).is_none_or(|it| it.arrival.step > step)
            && (answered.contains(&entry.id)
                || lost_grants.contains(&grant) && !bank.intake.grants.contains_key(&grant))
    };
    let signed = known.facts.signings.iter().filter_map(|it| known.entry(&known.item(it.item)?.id));
    // It also stays before a refund that waits for such an entry, but that wait must end.
    let awaited = |refund: &Entry, visit: &Visit| {
        let decision = bank.intake.decisions.get(&refund.id)?;
        let Some(Plaintext::Refund { original, .. }) = decision.plaintext else { return None };
        let mut answers = bank.facts.answers.iter();
        let decided = answers.find(|it| it.entry == refund.id && it.outcome.is_some())?;
        let is_waiting = decision.arrival.step < visit.step && visit.clock_s <= decided.clock_s;
        known.entry(&original).filter(|_| is_waiting)
    };
    let has_gap = |visit: &Visit| {
        let own = signed.clone().filter(|it| it.header.author == visit.author);
        let mut needed = own.flat_map(|it| [Some(it), awaited(it, visit)]).flatten();
        !bank.facts.restores.is_empty() && needed.any(|it| is_lost(it, visit.step))
    };
    let visits = known.facts.visits.iter().filter(|it| {
        it.author.bank == bank.facts.number
            && known.facts.honest.contains(&it.author)
            && !is_forgotten(it.author)
    });
    let mut found = Vec::new();
    for visit in visits.clone().filter(|it| !has_gap(it)) {
        let wrong = shortfall(known, visit);
        found.extend(wrong.map(|what| violation(Invariant::Allowance, what, &[visit.author.key])));
    }
    let accepted = honestly_accepted(known);
    for one in known.facts.acceptances.iter().filter(|it| accepted.contains(&it.entry)) {
        let entry = known.entry(&one.entry).filter(|it| !is_lost(it, u64::MAX));
        let payer = entry.map(|it| it.header.author);
        let Some(payer) = payer.filter(|it| it.bank == bank.facts.number) else { continue };
        let was_presented = visits.clone().any(|it| [payer, one.payee].contains(&it.author));
        if was_presented && !bank.intake.decisions.contains_key(&one.entry) {
            let what = "an accepted payment never reached the bank, though its payer or payee did";
            found.push(violation(Invariant::NoHonestLoss, what.to_owned(), &[one.entry]));
        }
    }
    found
}

/// Returns the author and serial number of each grant that a replaced journal had issued.
fn lost_grants(known: &DecodedFacts<'_>, bank: &Bank<'_>) -> BTreeSet<(Author, u16)> {
    let grants = bank.facts.lost_items().filter_map(|it| match &known.item(*it)?.record {
        Record::Grant(grant) => Some((grant.author, grant.serial)),
        _ => None,
    });
    grants.collect()
}

/// Describes what a phone lacks of its allowance, judging by the records that it holds.
fn shortfall(known: &DecodedFacts<'_>, visit: &Visit) -> Option<String> {
    let held = || visit.held.iter().filter_map(|it| Some(&known.verified_item(*it)?.record));
    let frontier = held().find_map(|record| match record {
        Record::Checkpoint(it) if it.author == visit.author => it.frontier,
        _ => None,
    });
    let last = last_entry(known, visit);
    let decided = frontier.map_or(0, |it| it.sequence + 1);
    let unsettled = last.map_or(0, |it| it.sequence + 1).saturating_sub(decided);
    if unsettled > 0 {
        return Some(format!("{unsettled} entries still count as unsettled"));
    }
    let left = held().filter_map(|record| {
        let Record::Grant(grant) = record else { return None };
        let spent = match last.filter(|it| it.serial >= grant.serial) {
            Some(it) if it.serial > grant.serial || it.kind == CLOSE => grant.limit,
            last => last.map_or(0, |it| it.spent_total),
        };
        let is_usable = grant.author == visit.author
            && (grant.not_before..=grant.expiry).contains(&visit.clock_s)
            && grant.first_sequence <= decided;
        is_usable.then(|| grant.limit.saturating_sub(spent))
    });
    let (left, Visit { offered, limit, .. }) = (left.sum::<u64>(), visit);
    (left.min(*offered) < *limit).then(|| {
        format!("of a limit of {limit}, grants leave {left} and the wallet offers {offered}")
    })
}

/// Returns the last money entry that a phone had stored by the end of its visit.
fn last_entry<'a>(known: &'a DecodedFacts<'_>, visit: &Visit) -> Option<&'a Header> {
    let stored =
        known.facts.signings.iter().filter(|it| it.durable.is_some_and(|at| at < visit.step));
    let headers = stored.filter_map(|signing| match &known.item(signing.item)?.record {
        Record::Entry(entry) => Some(&entry.header),
        _ => None,
    });
    headers.filter(|it| it.author == visit.author && !it.is_document()).max_by_key(|it| it.sequence)
}
