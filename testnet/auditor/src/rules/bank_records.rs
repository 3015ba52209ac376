//! Checks the records that an honest bank signs, following the specification's "Who may sign",
//! "What is held" and "Checkpoint" sections.

use super::exactly_once::{REJECTED, SETTLED};
use super::honest_loss::is_waived;
use super::violation;
use crate::decoded::DecodedFacts;
use crate::facts::ItemNumber;
use crate::records::{Author, CLOSE, Checkpoint, Item, Live, Record};
use crate::run::{Bank, Broken, Invariant};
use std::collections::BTreeMap;

/// Checks that a bank's records verify, that no two share an identity and version, and that its
/// latest checkpoints match its journal.
pub(crate) fn check(known: &DecodedFacts<'_>, bank: &Bank<'_>) -> Vec<Broken> {
    let mut found = conflicting_versions(known, bank);
    for number in &bank.facts.signed {
        if known.verified_item(*number).is_none() {
            let what = format!("bank {} signed what does not verify", bank.facts.number);
            let id: Vec<[u8; 32]> = known.item(*number).map(|item| item.id).into_iter().collect();
            found.push(violation(Invariant::BankRecords, what, &id));
        }
    }
    let paid = paid_under(known, bank);
    for (id, checkpoint) in newest(known, &bank.facts.signed).into_values() {
        found.extend(settled_as_booked(&paid, &id, checkpoint));
        found.extend(names_as_booked(bank, &id, checkpoint));
        found.extend(decided_is_paid(bank, &id, checkpoint));
        found.extend(ended_is_used_up(bank, &id, checkpoint));
    }
    found
}

/// Returns a bank record's identity and version: its tag, its author if any, and up to two numbers.
fn version(record: &Record) -> Option<(u8, Option<Author>, u16, u32)> {
    match record {
        Record::Certificate(one) => Some((1, None, one.number, 0)),
        Record::Grant(one) => Some((2, Some(one.author), one.serial, 0)),
        Record::Checkpoint(one) => Some((3, Some(one.author), one.certificate, one.number)),
        Record::Freeze(one) => Some((4, Some(one.author), one.certificate, one.epoch)),
        Record::Bulletin(one) => Some((5, None, one.certificate, one.epoch)),
        Record::Proof(_) | Record::Entry(_) | Record::Receipt(_) => None,
    }
}

fn conflicting_versions(known: &DecodedFacts<'_>, bank: &Bank<'_>) -> Vec<Broken> {
    let mut contents = BTreeMap::new();
    let mut found = Vec::new();
    for number in &bank.facts.signed {
        let Some(item) = known.item(*number) else { continue };
        let Some(version) = version(&item.record) else { continue };
        let first = *contents.entry(version).or_insert(item.id);
        // A rebuild publishes another journal's record even if this one has used its version.
        if first != item.id && !bank.facts.republished.contains(number) {
            let what = format!("bank {} signed two contents of one version", bank.facts.number);
            found.push(violation(Invariant::BankRecords, what, &[first, item.id]));
        }
    }
    found
}

/// Returns the newest checkpoint of each author, with its id.
fn newest<'a>(
    known: &'a DecodedFacts<'_>,
    signed: &[ItemNumber],
) -> BTreeMap<Author, ([u8; 32], &'a Checkpoint)> {
    let mut newest: BTreeMap<Author, ([u8; 32], &Checkpoint)> = BTreeMap::new();
    for number in signed {
        let Some(Item { id, record: Record::Checkpoint(one), .. }) = known.verified_item(*number)
        else {
            continue;
        };
        let rank = |id: [u8; 32], one: &Checkpoint| (one.certificate, one.number, id);
        let held = newest.entry(one.author).or_insert((*id, one));
        if rank(held.0, held.1) < rank(*id, one) {
            *held = (*id, one);
        }
    }
    newest
}

/// Returns the total paid for the log entries of each spending grant, by author and serial number.
/// It includes what only a replaced journal has paid.
fn paid_under(known: &DecodedFacts<'_>, bank: &Bank<'_>) -> BTreeMap<(Author, u16), i128> {
    let mut under = BTreeMap::new();
    for (id, paid) in &bank.books.paid {
        if let Some(decision) = bank.intake.decisions.get(id) {
            let header = &decision.entry.header;
            *under.entry((header.author, header.serial)).or_default() += paid.peak;
        }
    }
    let lost = bank.facts.lost_answers().filter(|it| it.outcome == Some(SETTLED));
    for (id, amount) in BTreeMap::from_iter(lost.map(|it| (it.entry, it.amount))) {
        if let Some(header) = known.entry(&id).map(|it| &it.header) {
            let missing = i128::from(amount) - bank.books.paid(&id).peak;
            *under.entry((header.author, header.serial)).or_default() += missing.max(0);
        }
    }
    under
}

/// Checks that a checkpoint reports no more as settled under a grant than the journal paid.
fn settled_as_booked(
    paid: &BTreeMap<(Author, u16), i128>,
    id: &[u8; 32],
    checkpoint: &Checkpoint,
) -> Vec<Broken> {
    let wrong = checkpoint.live.iter().filter_map(|live| {
        let paid = paid.get(&(checkpoint.author, live.serial)).copied().unwrap_or_default();
        (i128::from(live.settled) > paid).then(|| {
            let what = format!(
                "a checkpoint states {} settled of serial {}, and {paid} was paid",
                live.settled, live.serial
            );
            violation(Invariant::BankRecords, what, &[*id])
        })
    });
    wrong.collect()
}

/// Checks that entries listed as settled in a checkpoint were paid, and rejected ones were not.
fn names_as_booked(bank: &Bank<'_>, id: &[u8; 32], checkpoint: &Checkpoint) -> Vec<Broken> {
    let mut found = Vec::new();
    for (entry, decision) in &bank.intake.decisions {
        let header = &decision.entry.header;
        if header.author != checkpoint.author || header.amount == 0 {
            continue;
        }
        let Some(outcome) = checkpoint.named(header.sequence, entry) else { continue };
        let paid = bank.books.paid(entry);
        // Instalments of a debt that its payee has waived count as settled until they are returned.
        let least = if is_waived(bank, decision) { 1 } else { i128::from(header.amount) };
        let wrong =
            outcome == SETTLED && paid.peak < least || outcome >= REJECTED && paid.total() > 0;
        if wrong {
            let what =
                format!("a checkpoint names outcome {outcome}, and {} was paid", paid.total());
            found.push(violation(Invariant::BankRecords, what, &[*id, *entry]));
        }
    }
    found
}

/// Checks that a checkpoint shows a grant as fully spent if the processed part of the author's log
/// has closed it or moved on to a later grant. Applies only to checkpoints that claim to list every
/// outcome.
fn ended_is_used_up(bank: &Bank<'_>, id: &[u8; 32], checkpoint: &Checkpoint) -> Vec<Broken> {
    let last = checkpoint.frontier.and_then(|frontier| bank.intake.decisions.get(&frontier.hash));
    let Some(last) = last.map(|it| &it.entry.header).filter(|_| checkpoint.is_complete()) else {
        return Vec::new();
    };
    let wrong = checkpoint.live.iter().filter(|live| {
        let has_ended =
            last.serial > live.serial || last.serial == live.serial && last.kind == CLOSE;
        let grant = bank.intake.grants.get(&(checkpoint.author, live.serial));
        has_ended && grant.is_some_and(|grant| live.total != grant.limit)
    });
    let report = |live: &Live| {
        let what = format!("a checkpoint leaves something of serial {}, which ended", live.serial);
        violation(Invariant::BankRecords, what, &[*id])
    };
    wrong.map(report).collect()
}

/// Checks the payments that a checkpoint marks as processed, walking the log backwards from the
/// last one. Among debts and under an active grant, any that it does not list must have been paid,
/// and a checkpoint that claims to be complete must list them all.
fn decided_is_paid(bank: &Bank<'_>, id: &[u8; 32], checkpoint: &Checkpoint) -> Vec<Broken> {
    let (mut found, mut at) = (Vec::new(), checkpoint.frontier.map(|frontier| frontier.hash));
    while let Some(decision) = at.and_then(|at| bank.intake.decisions.get(&at)) {
        let (entry, header) = (decision.entry, &decision.entry.header);
        let live = checkpoint.live.iter().any(|live| live.serial == header.serial);
        let honoured = decision.grant.is_some_and(|it| bank.facts.clock_s < it.claim_until);
        let named = checkpoint.named(header.sequence, &entry.id).is_some();
        let what = match bank.books.paid(&entry.id).peak {
            0 => Some("a checkpoint calls decided what was neither paid nor named"),
            _ if checkpoint.is_complete() => Some("a complete checkpoint does not name a payment"),
            _ => None,
        };
        let mut debts = bank.facts.debts.last().into_iter().flat_map(|list| &list.open);
        let is_owed = debts.any(|debt| debt.entry == entry.id);
        let counts = header.amount > 0 && (live && honoured || is_owed) && !named;
        if let Some(what) = what.filter(|_| counts) {
            found.push(violation(Invariant::BankRecords, what.to_owned(), &[*id, entry.id]));
        }
        at = (header.sequence > 0).then_some(header.previous);
    }
    found
}
