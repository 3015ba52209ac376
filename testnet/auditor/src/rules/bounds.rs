//! Checks invariant I8 (bounded resource use), following the specification's "What is held" and
//! "Order of items" sections.

use super::violation;
use crate::decoded::DecodedFacts;
use crate::facts::{Counters, NodeFacts};
use crate::rules::convergence::CoreCache;
use crate::run::{Broken, Invariant};

/// Maximum number of receipts stored per signer.
const RECEIPTS_MAX: u64 = 256;
/// Maximum signature checks per sync session for log entries of one author that qualify for
/// replication.
const VERIFIED_ADMITTED_MAX: u64 = 128;
/// Maximum signature checks per sync session for log entries of one author that contradict others
/// or do not qualify for replication.
const VERIFIED_REFUSED_MAX: u64 = 3;
/// Maximum signature checks per sync session for all authors without a valid grant.
const VERIFIED_UNCERTIFIED_MAX: u64 = 64;

/// Checks that each honest node stores no more log entries than the protocol replicates per author,
/// and stays within the limits on cache size and signature checks.
pub(crate) fn check(known: &DecodedFacts<'_>) -> Vec<Broken> {
    let (mut found, mut joined) = (Vec::new(), CoreCache::default());
    for node in known.facts.moments.iter().flat_map(|moment| &moment.nodes) {
        if !node.honest {
            continue;
        }
        let Some(counters) = &node.counters else { continue };
        // Recompute how many log entries the node may replicate: at most one window of sequence
        // numbers per author and log.
        let admitted = joined.of(known, node).map(|core| core.entries);
        found.extend(
            admitted
                .and_then(|admitted| above(node, "core entries", counters.core_entries, admitted)),
        );
        found.extend(
            limits(counters)
                .into_iter()
                .filter_map(|(what, counted, limit)| above(node, what, counted, limit)),
        );
    }
    found
}

fn limits(counters: &Counters) -> [(&'static str, u64, u64); 5] {
    let [cached, cached_max] = counters.cache_items;
    [
        ("cached items", cached, cached_max),
        ("receipts of one signer", counters.receipts_of_one, RECEIPTS_MAX),
        ("verified entries that are admitted", counters.verified_admitted, VERIFIED_ADMITTED_MAX),
        ("verified entries that are not admitted", counters.verified_refused, VERIFIED_REFUSED_MAX),
        (
            "verified entries that nothing certifies",
            counters.verified_uncertified,
            VERIFIED_UNCERTIFIED_MAX,
        ),
    ]
}

fn above(node: &NodeFacts, what: &str, counted: u64, limit: u64) -> Option<Broken> {
    (counted > limit).then(|| {
        let what =
            format!("node {} counts {counted} {what}, at most {limit} are allowed", node.node);
        violation(Invariant::Bounded, what, &[])
    })
}
