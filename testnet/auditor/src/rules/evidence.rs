//! I6, by the sections "Contradictions" and "What is held" of the protocol.

use super::broken;
use super::convergence::Joined;
use crate::contradiction::contradict;
use crate::core::Core;
use crate::facts::{ItemNumber, Moment, NodeFacts};
use crate::known::DecodedFacts;
use crate::records::{Author, Record, SignedHeader};
use crate::run::{Bank, Broken, Invariant};
use crate::sync::position;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// I6: once a network is quiet and two headers that contradict each other and travel, or a proof of them, are
/// held by honest nodes of one component, all of these hold a proof, if the author is certified there.
/// Outside its scope, a node needs a proof only while it is a live alert, which the simulator checks.
pub(crate) fn spread(known: &DecodedFacts<'_>) -> Vec<Broken> {
    let (mut found, mut joined) = (Vec::new(), Joined::default());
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
                let without = in_scope.filter(|node| !holds_proof(known, node, author));
                for node in without {
                    let what = format!(
                        "node {} holds no proof of a contradiction in its component",
                        node.node
                    );
                    found.push(broken(Invariant::Evidence, what, &pair));
                }
            }
        }
    }
    found
}

fn honest(moment: &Moment) -> impl Iterator<Item = &NodeFacts> {
    // Of whom nothing was written down, nothing can be said.
    moment.nodes.iter().filter(|node| node.honest && node.core.is_some())
}

fn held(node: &NodeFacts) -> impl Iterator<Item = ItemNumber> {
    node.core.iter().flatten().chain(&node.cache).copied()
}

fn holds_proof(known: &DecodedFacts<'_>, node: &NodeFacts, author: Author) -> bool {
    held(node).any(|number| {
        let item = known.good(number).map(|item| &item.record);
        matches!(item, Some(Record::Proof(proof)) if proof.author == author)
    })
}

/// Authors that contradict themselves by what these nodes hold together, with the ids of two headers.
///
/// One of the two at least travels still, or both are in a proof. Two that are decided concern the bank alone,
/// unless it was restored from a copy that lacks one of them: then nobody is left who learns of both.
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

/// Headers of one author.
#[derive(Default)]
struct Log {
    all: Vec<SignedHeader>,
    /// Those that are not decided, and those in a proof.
    open: Vec<SignedHeader>,
}

/// I6, the bank's part: who contradicts itself before its home bank is frozen by it.
pub(crate) fn frozen(known: &DecodedFacts<'_>, bank: &Bank<'_>) -> Vec<Broken> {
    if !known.facts.liveness {
        return Vec::new();
    }
    let frozen: BTreeSet<Author> = bank
        .facts
        .signed
        .iter()
        .filter_map(|number| match &known.good(*number)?.record {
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
        broken(Invariant::Evidence, what, &[author.key])
    });
    found.collect()
}
