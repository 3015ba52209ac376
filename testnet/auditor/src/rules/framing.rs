//! Checks invariant I7 (an honest author never appears to double-spend), following the
//! specification's "Contradictions" and "Receipt" sections.

use super::violation;
use crate::contradiction;
use crate::decoded::DecodedFacts;
use crate::facts::ItemNumber;
use crate::records::{Record, SignedHeader};
use crate::run::{Bank, Broken, Invariant};
use std::collections::{BTreeMap, BTreeSet};

/// Checks that honest authors have no contradicting or forged headers, persist items before sending
/// them, and stop signing once they see an unknown entry under their own key.
pub(crate) fn check(known: &DecodedFacts<'_>) -> Vec<Broken> {
    let mut found = contradictions(known);
    found.extend(not_durable(known));
    found.extend(signed_after_stop(known));
    found
}

/// Returns the signed items that a crash destroyed before they were persisted or sent.
fn lost(known: &DecodedFacts<'_>) -> BTreeSet<ItemNumber> {
    let facts = known.facts;
    let left: BTreeSet<ItemNumber> = facts.departures.iter().map(|one| one.item).collect();
    let lost = facts.signings.iter().filter(|one| one.durable.is_none());
    lost.map(|one| one.item).filter(|item| !left.contains(item)).collect()
}

fn contradictions(known: &DecodedFacts<'_>) -> Vec<Broken> {
    let (facts, lost) = (known.facts, lost(known));
    let signed: BTreeSet<[u8; 32]> = facts
        .signings
        .iter()
        .filter_map(|signing| known.item(signing.item).map(|item| item.id))
        .collect();
    let mut found = Vec::new();
    for (author, items) in known.logs() {
        if !facts.honest.contains(&author) {
            continue;
        }
        let seen = items.into_iter().filter(|number| !lost.contains(number));
        let headers: Vec<SignedHeader> = seen.flat_map(|number| known.headers(number)).collect();
        if let Some(pair) = contradiction::find(&headers) {
            let what = "somebody honest signed two headers that contradict each other".to_owned();
            found.push(violation(Invariant::NoFraming, what, &pair.map(|header| header.id)));
        }
        let foreign: BTreeSet<[u8; 32]> =
            headers.iter().map(|header| header.id).filter(|id| !signed.contains(id)).collect();
        for id in foreign {
            let what = "a signature of somebody honest that it never made".to_owned();
            found.push(violation(Invariant::NoFraming, what, &[id]));
        }
    }
    found
}

fn not_durable(known: &DecodedFacts<'_>) -> Vec<Broken> {
    let durable: BTreeMap<ItemNumber, Option<u64>> =
        known.facts.signings.iter().map(|signing| (signing.item, signing.durable)).collect();
    let early = known.facts.departures.iter().filter(|departure| {
        let durable = durable.get(&departure.item).copied().flatten();
        durable.is_none_or(|durable| durable >= departure.step)
    });
    let found = early.filter_map(|departure| {
        let id = known.item(departure.item)?.id;
        let what = format!("left at step {}, and was not durable before", departure.step);
        Some(violation(Invariant::NoFraming, what, &[id]))
    });
    found.collect()
}

fn signed_after_stop(known: &DecodedFacts<'_>) -> Vec<Broken> {
    let mut found = Vec::new();
    for signing in &known.facts.signings {
        let Some(item) = known.item(signing.item) else { continue };
        let signer = match &item.record {
            Record::Receipt(receipt) => Some(receipt.signer),
            _ => item.author(),
        };
        let stops = known.facts.stops.iter();
        let mut stops = stops.filter(|stop| Some(stop.author) == signer);
        if let Some(stop) = stops.find(|stop| stop.step < signing.step) {
            let what = format!(
                "signed at step {} with a key that was stopped at {}",
                signing.step, stop.step
            );
            found.push(violation(Invariant::NoFraming, what, &[item.id]));
        }
    }
    found
}

/// Checks that no honest payee has sent the bank receipts with different verdicts (acceptance or
/// refusal) on the same log entry.
pub(crate) fn two_verdicts(known: &DecodedFacts<'_>, bank: &Bank<'_>) -> Vec<Broken> {
    let at_odds = bank.intake.receipts.conflicting_verdicts();
    let honest = at_odds.filter(|(signer, _)| known.facts.honest.contains(signer));
    honest
        .map(|(_, entry)| {
            let what = "somebody honest signed two verdicts on one entry".to_owned();
            violation(Invariant::NoFraming, what, &[*entry])
        })
        .collect()
}
