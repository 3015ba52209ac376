//! Checks when a bank may return the funds reserved for a spending grant to their owner, following
//! the specification's "Grant" section, its loss rule and the `close` entry kind.

use super::violation;
use crate::books::Release;
use crate::decoded::DecodedFacts;
use crate::run::{Bank, Broken, Invariant};

/// Checks that no reserve is released too early.
///
/// Before `claim_until`, the author must have closed the grant or used a later one, and the
/// remainder must cover its unsettled payments. Bearer and double-spent grants are never released
/// early. After a double spend, reserves stay locked until all of the author's claim periods have
/// ended.
pub(crate) fn check(known: &DecodedFacts<'_>, bank: &Bank<'_>) -> Vec<Broken> {
    let releases = bank.books.releases.iter().filter(|it| !had_ended(known, bank, it));
    let early = releases.filter_map(|release| {
        let why = too_early(bank, release)?;
        let what = format!(
            "{} of serial {} released at {}, {why}",
            release.amount, release.serial, release.clock_s
        );
        Some(violation(Invariant::LossRule, what, &[release.author.key]))
    });
    early.collect()
}

/// Returns whether a replaced journal had seen the author spend under a later grant, or under this
/// one after its claim deadline.
fn had_ended(known: &DecodedFacts<'_>, bank: &Bank<'_>, release: &Release) -> bool {
    let grant = bank.intake.grants.get(&(release.author, release.serial));
    bank.facts.lost_answers().any(|answer| {
        let is_late = grant.is_some_and(|it| answer.clock_s >= it.claim_until);
        known.entry(&answer.entry).is_some_and(|it| {
            let serial = it.header.serial;
            it.header.author == release.author
                && (serial > release.serial || serial == release.serial && is_late)
        })
    })
}

fn too_early(bank: &Bank<'_>, release: &Release) -> Option<&'static str> {
    let key = (release.author, release.serial);
    let grant = bank.intake.grants.get(&key)?;
    let found = bank.intake.contradicted.get(&release.author);
    let mut kept = bank.intake.locked_grants(release.author);
    if release.clock_s >= grant.claim_until {
        let is_kept = found.is_some_and(|found| {
            found.step < release.step && grant.flags == 0 && grant.claim_until > found.clock_s
        });
        let goes_on = is_kept && kept.any(|other| release.clock_s < other.claim_until);
        return goes_on.then_some("before all claims on who contradicted itself were over");
    }
    if bank.intake.contested(release.author, release.serial, release.step) {
        return Some("before the end of claims under a contradiction");
    }
    if grant.flags == 1 {
        return Some("before the end of claims of a bearer grant");
    }
    let close = bank.intake.closes.get(&key);
    // Spending under a later grant also ends this grant, even if the log entry that closes it has
    // not arrived.
    let closed = close.filter(|(step, _)| *step <= release.step).map(|(_, total)| *total);
    let Some(promised) = closed.or_else(|| promised_before(bank, release)) else {
        return Some(match close {
            Some(_) => "before its close came",
            None => "before the end of claims, and it was not closed",
        });
    };
    let short = release.left < i128::from(promised) - release.settled;
    short.then_some("and what is left is less than was promised")
}

/// Returns the total spent under the released grant if its author has since used a later grant,
/// otherwise `None`.
fn promised_before(bank: &Bank<'_>, release: &Release) -> Option<u64> {
    let came = bank.intake.decisions.values().filter(|it| it.arrival.step <= release.step);
    let headers = came.map(|it| &it.entry.header);
    let own = headers.filter(|it| it.author == release.author && !it.is_document());
    let (mut went_on, mut total) = (false, 0);
    for header in own {
        went_on |= header.serial > release.serial;
        if header.serial == release.serial {
            total = total.max(header.spent_total);
        }
    }
    went_on.then_some(total)
}
