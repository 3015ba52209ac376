//! Tests of the best-effort cache: which items it retains under flooding, and how sync sessions
//! offer them to a peer.

use crate::contact::{ContactOutcome, configs, run_session};
use crate::world::{A, Node, Writer, certificate, grant, id, receipt};
use hundi_ledger::limits::{
    CACHE_ENTRIES_PER_AUTHOR_MAX, CACHE_RECEIPTS_PER_SIGNER_MAX,
    PROVEN_VERIFICATIONS_PER_SESSION_MAX,
};
use hundi_ledger::record::entry::{Header, Kind};
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::Status;
use hundi_ledger::sync::{CACHE_OFFERED_MAX, CACHE_OFFERS_MAX, Config, TAG_ITEM};
use std::collections::BTreeSet;

/// Returns a node that holds bank A's certificate and the payer's grants.
fn node(payer: &Writer) -> Node {
    Node::with(&[certificate(A, 1, &[]), grant(payer.id, 0), grant(payer.id, 1)])
}

/// Returns a payer, `payments` honest payments from its log, and `forks` zero-amount entries that
/// all claim the next sequence number, as if signed with a stolen key.
fn equivocating_payer(payments: u32, forks: u32) -> (Writer, Vec<Vec<u8>>, Vec<Vec<u8>>) {
    let mut payer = Writer::new(A, 1);
    let honest = (0..payments).map(|_| payer.pay(5).bytes).collect();
    let free = |time| Header { time, ..payer.next(Kind::GRANT_REQUEST, 1, 0) };
    let forks = (0..forks).map(|time| payer.sign(free(time), b"").bytes).collect();
    (payer, honest, forks)
}

fn cached(node: &Node) -> BTreeSet<Vec<u8>> {
    node.replica.cached().map(|(key, _)| node.shelf.0[&key].clone()).collect()
}

#[test]
fn payments_made_before_double_spend_stay_cached() {
    for payments in [6, 39] {
        let (payer, honest, forks) = equivocating_payer(payments, 100);
        for forks_first in [true, false] {
            let mut node = node(&payer);
            let mut items = [&honest, &forks];
            if forks_first {
                items.reverse();
            }
            items.into_iter().flatten().for_each(|item| {
                node.ingest(item);
            });
            assert!(node.proven(&payer.id));
            let held = cached(&node);
            assert!(honest.iter().all(|item| held.contains(item)), "{payments}, {forks_first}");
            assert_eq!(held.len(), payments as usize + CACHE_ENTRIES_PER_AUTHOR_MAX);
            assert_eq!(node.shelf.0.len(), held.len() + 4, "and what let go of is deleted");
            // The cache must be unchanged after the author is evicted and reloaded from storage.
            node.replica.evict(0);
            let known = node.author(&payer.id).unwrap();
            assert_eq!(known.cached().count(), held.len());
        }
    }
}

/// An author signs 100 conflicting zero-amount entries at sequence number 0, then 10 payments. The
/// cache must keep all the payments, although none precedes the conflict.
#[test]
fn cache_prefers_payments_to_zero_amount_entries() {
    let payer = Writer::new(A, 1);
    let (_, honest, _) = equivocating_payer(10, 0);
    let free = |time| Header { time, ..payer.next(Kind::GRANT_REQUEST, 1, 0) };
    let mut node = node(&payer);
    let free = (0..100).map(|time| payer.sign(free(time), b"").bytes);
    free.chain(honest.clone()).for_each(|item| {
        node.ingest(&item);
    });
    let held = cached(&node);
    assert_eq!(held.len(), CACHE_ENTRIES_PER_AUTHOR_MAX);
    assert!(honest.iter().all(|item| held.contains(item)));
}

/// Runs sync sessions on one link until the second node has all of the first node's cached items.
/// Returns the number of sessions, and panics if `most` are not enough.
fn sync_caches(
    nodes: &mut [Node; 2],
    most: usize,
    config: impl Fn() -> Config,
    mut between: impl FnMut(&mut Vec<u8>, usize),
) -> usize {
    let mut offered = [BTreeSet::new(), BTreeSet::new()];
    for count in 1..=most {
        let configs = offered.map(|offered| Config { offered, force: true, ..config() });
        let ContactOutcome { done, offered: now, .. } =
            run_session(nodes, 7, configs, |_, _, message| {
                between(message, count);
                true
            });
        assert_eq!(done, [Some(true); 2]);
        if cached(&nodes[0]).is_subset(&cached(&nodes[1])) {
            return count;
        }
        offered = now;
    }
    panic!("after {most} contacts: {} of {}", cached(&nodes[1]).len(), cached(&nodes[0]).len());
}

fn unlimited() -> Config {
    configs().into_iter().next().unwrap()
}

/// A peer running an earlier release verifies only three entries per sync session from a known
/// double spender. The sender must offer the skipped entries again in later sessions.
#[test]
fn entries_skipped_by_peer_are_offered_again() {
    let (payer, honest, forks) = equivocating_payer(20, 20);
    let mut nodes = [node(&payer), node(&payer)];
    honest.iter().chain(&forks).for_each(|item| {
        nodes[0].ingest(item);
    });
    forks.iter().take(2).for_each(|item| {
        nodes[1].ingest(item);
    });
    let mut looked = (0, 0);
    let least = honest.len().div_ceil(PROVEN_VERIFICATIONS_PER_SESSION_MAX as usize);
    let known = certificate(A, 1, &[]);
    let contacts = sync_caches(&mut nodes, 20, unlimited, |message, contact| {
        if message[0] != TAG_ITEM
            || !matches!(Item::decode(&id(), &message[1..]), Ok(Item::Entry(_)))
        {
            return;
        }
        looked = if looked.0 == contact { (contact, looked.1 + 1) } else { (contact, 1) };
        if looked.1 > PROVEN_VERIFICATIONS_PER_SESSION_MAX {
            *message = [&[TAG_ITEM][..], &known].concat();
        }
    });
    assert!(contacts >= least, "{contacts}");
    // A peer running the current release limits only the verification of contradicting entries, so
    // it gets every honest payment in one session.
    let mut nodes = [nodes[0].clone(), node(&payer)];
    run_session(&mut nodes, 8, configs(), |_, _, _| true);
    let held = cached(&nodes[1]);
    assert!(honest.iter().all(|item| held.contains(item)));
}

/// Two nodes hold conflicting versions of one payer's log. A node verifies only a few contradicting
/// entries per sync session, so the sender must offer the rest again until all have arrived.
#[test]
fn peer_eventually_caches_both_versions_of_double_spenders_log() {
    for heights in [[8, 8], [12, 4], [3, 9]] {
        let payer = Writer::new(A, 1);
        let mut nodes = [node(&payer), node(&payer)];
        for (node, (height, minor)) in nodes.iter_mut().zip(heights.into_iter().zip([5, 6])) {
            let mut writer = payer.clone();
            for _ in 0..height {
                assert_eq!(node.ingest(&writer.pay(minor).bytes), Some(Status::Stored));
            }
        }
        let contacts = sync_caches(&mut nodes, 8, unlimited, |_, _| {});
        println!("{heights:?}: {contacts} contacts");
        assert_eq!(cached(&nodes[1]).len(), heights[0] + heights[1]);
    }
}

/// Returns two nodes that hold grants for `signers` authors. The first node also holds `receipts`
/// receipts from each author.
fn nodes_with_receipts(signers: u32, receipts: usize) -> [Node; 2] {
    let writers: Vec<Writer> = (0..signers).map(|number| Writer::new(A, number)).collect();
    let grants = writers.iter().map(|writer| grant(writer.id, 0));
    let records: Vec<_> = std::iter::once(certificate(A, 1, &[])).chain(grants).collect();
    let mut nodes = [Node::with(&records), Node::with(&records)];
    for (writer, number) in writers.iter().zip(0..) {
        for content in 0..receipts {
            nodes[0].ingest(&receipt(writer.id, number, content as u8));
        }
    }
    nodes
}

#[test]
fn receipts_beyond_session_limit_sync_in_later_sessions() {
    let mut nodes = nodes_with_receipts(3, 20);
    let few = || Config { others_items_max: 7, ..Config::default() };
    assert_eq!(sync_caches(&mut nodes, 20, few, |_, _| {}), 60usize.div_ceil(7));
}

/// A connection remembers at most `CACHE_OFFERED_MAX` items as already offered to the peer. A relay
/// with more receipts than that must still deliver them all over successive sync sessions.
#[test]
fn very_large_cache_syncs_over_several_sessions() {
    let signers = CACHE_OFFERED_MAX / CACHE_RECEIPTS_PER_SIGNER_MAX + 6;
    let mut nodes = nodes_with_receipts(signers as u32, CACHE_RECEIPTS_PER_SIGNER_MAX);
    let held = nodes[0].replica.cached_len();
    assert!(held > CACHE_OFFERED_MAX + CACHE_OFFERS_MAX);
    let contacts = sync_caches(&mut nodes, 20, unlimited, |_, _| {});
    assert!(contacts <= held.div_ceil(CACHE_OFFERS_MAX) + 1, "{contacts} for {held}");
}

/// In a short session, one signer with many cached receipts must not starve the other signers.
#[test]
fn cached_receipts_are_sent_round_robin_by_signer() {
    let mut nodes = nodes_with_receipts(8, 100);
    let [mut first, second] = configs();
    first.force = true;
    let mut items = 0;
    run_session(&mut nodes, 3, [first, second], |_, _, message| {
        items += usize::from(message[0] == TAG_ITEM);
        items <= 24
    });
    let signers: BTreeSet<_> = nodes[1].replica.cached().map(|(key, _)| key.author()).collect();
    assert_eq!(signers.len(), 8);
}
