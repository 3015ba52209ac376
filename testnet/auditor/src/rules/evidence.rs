//! Checks invariant I6 (double spending is proven and the key frozen), following the
//! specification's "Contradictions" and "What is held" sections.

use super::convergence::CoreCache;
use super::violation;
use crate::contradiction::contradict;
use crate::core::Core;
use crate::decoded::DecodedFacts;
use crate::facts::{ItemNumber, Moment, NodeFacts};
use crate::records::{Author, Record, SignedHeader};
use crate::run::{Bank, Broken, Invariant};
use crate::sync::position;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// Checks that double-spend proofs spread. If connected honest nodes in an idle network hold a
/// proof or two contradicting relayable headers, each of them must hold a proof, provided that the
/// author has a valid grant.
///
/// Nodes whose author range excludes the double spender are skipped. They need the proof, and pass it
/// on, only until its spending grant lapses. The simulator checks the former.
pub(crate) fn check_proofs_spread(known: &DecodedFacts<'_>) -> Vec<Broken> {
    let (mut found, mut joined) = (Vec::new(), CoreCache::default());
    for moment in known.facts.moments.iter().filter(|moment| moment.quiet) {
        let mut components: BTreeMap<u32, Vec<&NodeFacts>> = BTreeMap::new();
        for node in honest(moment) {
            components.entry(node.component).or_default().push(node);
        }
        for nodes in components.values() {
            let cores: Vec<_> = nodes.iter().filter_map(|node| joined.of(known, node)).collect();
            for (author, pair) in contradictions(known, nodes, &cores) {
                let place = position(&known.network.id, &author.to_bytes());
                let in_scope =
                    nodes.iter().filter(|it| it.scope.is_none_or(|it| it.contains(place)));
                let in_scope = Vec::from_iter(in_scope.copied());
                let mut windows = cores.iter().filter_map(|core| core.certified.get(&author));
                let is_live = windows.any(|it| it.serials.iter().any(|serial| *serial != 0));
                if !is_live
                    && contradictions(known, &in_scope, &cores).iter().all(|it| it.0 != author)
                {
                    continue;
                }
                let without = in_scope.iter().filter(|node| !holds_proof(known, node, author));
                for node in without {
                    let what = format!(
                        "node {} holds no proof of a contradiction in its component",
                        node.node
                    );
                    found.push(violation(Invariant::Evidence, what, &pair));
                }
            }
        }
    }
    found
}

fn honest(moment: &Moment) -> impl Iterator<Item = &NodeFacts> {
    // Skip nodes whose items were not recorded.
    moment.nodes.iter().filter(|node| node.honest && node.core.is_some())
}

fn held(node: &NodeFacts) -> impl Iterator<Item = ItemNumber> {
    node.core.iter().flatten().chain(&node.cache).copied()
}

fn holds_proof(known: &DecodedFacts<'_>, node: &NodeFacts, author: Author) -> bool {
    held(node).any(|number| {
        let item = known.verified_item(number).map(|item| &item.record);
        matches!(item, Some(Record::Proof(proof)) if proof.author == author)
    })
}

/// Returns each author that has contradicting entry headers across `nodes`, with the ids of one
/// such pair.
///
/// A pair counts if it is in a double-spend proof, or the bank has yet to process at least one of
/// the entries. Two processed entries concern only the bank: relays no longer forward them, even if
/// the bank has lost one in a backup restore.
fn contradictions(
    known: &DecodedFacts<'_>,
    nodes: &[&NodeFacts],
    cores: &[Rc<Core>],
) -> Vec<(Author, [[u8; 32]; 2])> {
    let items: BTreeSet<ItemNumber> = nodes.iter().flat_map(|node| held(node)).collect();
    let mut logs: BTreeMap<Author, Log> = BTreeMap::new();
    for number in items {
        let in_proof = matches!(known.item(number).map(|it| &it.record), Some(Record::Proof(_)));
        for one in known.headers(number) {
            let author = one.header.author;
            let reaches = || cores.iter().filter_map(|core| core.certified.get(&author));
            if in_proof || reaches().any(|reach| reach.covers(&one.header)) {
                let log = logs.entry(author).or_default();
                if in_proof || !reaches().any(|reach| reach.is_decided(&one)) {
                    log.open.push(one.clone());
                }
                log.all.push(one);
            }
        }
    }
    let found = logs.iter().filter_map(|(author, log)| {
        let other = |one: &&SignedHeader| log.all.iter().any(|it| contradict(one, it));
        let one = log.open.iter().find(other)?;
        let other = log.all.iter().find(|it| contradict(one, it))?;
        Some((*author, [one.id, other.id]))
    });
    found.collect()
}

/// One author's entry headers across a group of nodes.
#[derive(Default)]
struct Log {
    all: Vec<SignedHeader>,
    /// Headers of entries that the bank has not processed yet, or that are part of a double-spend
    /// proof.
    open: Vec<SignedHeader>,
}

/// Checks that a bank eventually freezes each of its authors for which it holds contradicting
/// headers.
pub(crate) fn check_frozen(known: &DecodedFacts<'_>, bank: &Bank<'_>) -> Vec<Broken> {
    if !known.facts.liveness {
        return Vec::new();
    }
    let frozen: BTreeSet<Author> = bank
        .facts
        .signed
        .iter()
        .chain(bank.facts.lost_items())
        .filter_map(|number| match &known.verified_item(*number)?.record {
            Record::Freeze(freeze) => Some(freeze.author),
            _ => None,
        })
        .collect();
    let granted = |author: &Author| bank.intake.grants.keys().any(|(its, _)| its == author);
    let free = bank
        .intake
        .contradicted
        .iter()
        .filter(|(author, _)| granted(author) && !frozen.contains(author));
    let found = free.map(|(author, found)| {
        let what = format!(
            "bank {} has two contradicting headers since step {} and froze nobody, key",
            bank.facts.number, found.step
        );
        violation(Invariant::Evidence, what, &[author.key])
    });
    found.collect()
}
