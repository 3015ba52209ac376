//! Tests of partial replicas: small devices that store only the authors whose hashed ID is in a
//! given range, and still sync with other nodes.

use crate::contact::{configs, run_session, sync_pair};
use crate::world::{
    A, Node, Writer, author, certificate, checkpoint_with, freeze_with, grant, network, proof,
};
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::limits::OUTSIDE_AUTHORS_MAX;
use hundi_ledger::record::checkpoint::{Frontier, marked};
use hundi_ledger::record::item::Subject;
use hundi_ledger::replica::range::{Positions, Range};
use hundi_ledger::replica::{Replica, Status};
use std::collections::BTreeSet;

fn scoped(scope: Range, kept: &[AuthorId], items: &[Vec<u8>]) -> Node {
    let kept = kept.iter().copied().collect();
    let replica = Replica::scoped(network(), scope, kept);
    let mut node = Node { replica, ..Node::default() };
    items.iter().for_each(|item| {
        node.ingest(item);
    });
    node
}

/// Returns a bank certificate and grants for the test authors in `numbers`. Every third author also
/// makes a payment, and every seventh is frozen.
fn sample_items(numbers: core::ops::Range<u32>) -> Vec<Vec<u8>> {
    let mut items = vec![certificate(A, 1, &[])];
    for number in numbers {
        let mut writer = Writer::new(A, number);
        items.extend([grant(writer.id, 0), grant(writer.id, 1)]);
        items.extend((number % 3 == 0).then(|| writer.pay(5).bytes));
        items.extend((number % 7 == 0).then(|| freeze_with(writer.id, |_| {})));
    }
    items
}

fn quarter(at: u64) -> Range {
    Range::new(2, at << 62).unwrap()
}

fn core_authors(node: &Node) -> BTreeSet<AuthorId> {
    let elements = node.replica.elements();
    elements
        .filter_map(|(subject, _)| match subject {
            Subject::Author(author) => Some(author),
            Subject::Bank(_) => None,
        })
        .collect()
}

fn frozen(node: &Node) -> BTreeSet<AuthorId> {
    node.replica.frozen().copied().collect()
}

#[test]
fn partial_replica_stores_only_authors_in_its_range() {
    let items = sample_items(0..200);
    let full = Node::with(&items);
    let mut seen = BTreeSet::new();
    for at in 0..4 {
        let node = scoped(quarter(at), &[], &items);
        let positions = Positions::new(&network().id());
        let of = core_authors(&node);
        assert!(of.iter().all(|author| quarter(at).contains(positions.of(author))));
        assert_eq!(node.replica.core_len(), of.len());
        assert!(of.len() > 20 && seen.is_disjoint(&of));
        seen.extend(of);
        assert_eq!(frozen(&node), frozen(&full), "freezes are everybody's");
    }
    assert_eq!(seen, core_authors(&full));
}

#[test]
fn partial_replicas_converge_on_shared_author_range() {
    let items = sample_items(0..300);
    let eighth = Range::new(3, 0b101 << 61).unwrap();
    let scopes = [
        (Range::ALL, quarter(1)),
        (quarter(2), Range::ALL),
        (quarter(2), quarter(2)),
        (quarter(2), eighth),
        (eighth, quarter(2)),
        (quarter(0), quarter(3)),
    ];
    for (number, (ours, theirs)) in scopes.into_iter().enumerate() {
        // The nodes start with different, overlapping subsets of the items.
        let parts = [&items[..400], &items[250..]];
        let mut nodes = [scoped(ours, &[], parts[0]), scoped(theirs, &[], &items[..1])];
        parts[1].iter().for_each(|item| {
            nodes[1].ingest(item);
        });
        let link = 10 * number as u8;
        let mut met = sync_pair(&mut nodes, link);
        if met.done != [Some(true); 2] {
            met = sync_pair(&mut nodes, link + 1);
        }
        assert_eq!(met.done, [Some(true); 2], "{ours:?} {theirs:?}");
        assert_eq!(frozen(&nodes[0]), frozen(&nodes[1]));
        if let Some(common) = ours.and(&theirs) {
            let positions = Positions::new(&network().id());
            let of = |node: &Node| -> BTreeSet<AuthorId> {
                let all = core_authors(node).into_iter();
                all.filter(|author| common.contains(positions.of(author))).collect()
            };
            assert!(!of(&nodes[0]).is_empty());
            assert_eq!(of(&nodes[0]), of(&nodes[1]));
        }
        // A further session must also end in sync.
        let met = sync_pair(&mut nodes, link + 2);
        assert_eq!(met.done, [Some(true); 2]);
        println!("{ours:?} and {theirs:?}: {} items again", met.items);
    }
}

#[test]
fn partial_replica_never_evicts_pinned_authors() {
    let kept = author(A, 1);
    let positions = Positions::new(&network().id());
    // Choose a range of hashed author IDs that excludes `kept`, the author that must never be
    // evicted.
    let at = (0..4).find(|at| !quarter(*at).contains(positions.of(&kept))).unwrap();
    let mut node = scoped(quarter(at), &[kept], &[certificate(A, 1, &[]), grant(kept, 0)]);
    let cheat = (2..)
        .map(|number| Writer::new(A, number))
        .find(|writer| !quarter(at).contains(positions.of(&writer.id)))
        .unwrap();
    node.ingest(&grant(cheat.id, 0));
    node.ingest(&grant(cheat.id, 1));
    let pair = [40, 41].map(|minor| cheat.sign(cheat.at(9, 1, 500, minor), b""));
    assert_eq!(node.ingest(&proof(&pair[0], &pair[1])), Some(Status::Stored));
    for number in 1_000..2_000 {
        node.ingest(&grant(author(A, number), 0));
    }
    let outside = node.replica.authors().filter(|author| node.replica.is_outside(author)).count();
    assert_eq!(outside, OUTSIDE_AUTHORS_MAX);
    assert!(node.replica.knows(&kept) && node.replica.is_proven(&cheat.id));
    assert!(!node.replica.knows(&author(A, 1_000)) || !node.replica.is_outside(&author(A, 1_000)));
    // The grants of evicted authors must also be deleted from the item store.
    let known = node.replica.authors().count();
    let grants =
        node.shelf.0.keys().filter(|key| matches!(key, hundi_ledger::replica::Key::Grant(..)));
    assert_eq!(grants.count(), known + 1, "the cheat has two");
}

/// A phone that replicates only a range of author IDs caches a payment by an author outside that
/// range. It must forward the payment and the author's grants to a full replica, unless it has
/// already offered them on that connection.
#[test]
fn partial_replica_relays_payments_of_authors_it_only_caches() {
    let positions = Positions::new(&network().id());
    let mut writers = (0..).map(|number| Writer::new(A, number));
    let mut writer = writers.find(|it| !quarter(0).contains(positions.of(&it.id))).unwrap();
    let base = vec![certificate(A, 1, &[])];
    let mut phone = scoped(quarter(0), &[], &base);
    phone.ingest(&grant(writer.id, 0));
    phone.ingest(&grant(writer.id, 1));
    assert_eq!(phone.ingest(&writer.pay(5).bytes), Some(Status::Cached));
    let mut nodes = [phone, Node::with(&base)];
    let met = sync_pair(&mut nodes, 1);
    assert_eq!(met.done, [Some(true); 2]);
    assert_eq!(nodes[1].core(&writer.id), [0]);
    assert_eq!(met.items, 3, "two grants and the entry");
    let mut configs = configs();
    configs[0].offered = nodes[0].replica.cached().map(|(key, _)| key).collect();
    let mut other = [nodes[0].clone(), Node::with(&base)];
    let met = run_session(&mut other, 2, configs, |_, _, _| true);
    assert_eq!((met.done, met.items), ([Some(true); 2], 0));
}

/// A phone caches two payments by an author that it does not replicate: one that reuses an already
/// settled sequence number, and a much later one. Sync must deliver both to the peer.
#[test]
fn conflicting_entry_does_not_block_relaying_later_payment() {
    let positions = Positions::new(&network().id());
    let mut writers = (0..).map(|number| Writer::new(A, number));
    let payer = writers.find(|it| !quarter(0).contains(positions.of(&it.id))).unwrap();
    let checkpoint = checkpoint_with(payer.id, 1, |record| {
        record.frontier = Some(Frontier { sequence: 100, hash: Hash([1; 32]) });
        record.carry_to = 164;
        record.salt = marked([7; 16], true);
    });
    let records = [certificate(A, 1, &[]), grant(payer.id, 0), grant(payer.id, 1), checkpoint];
    let disputed = payer.sign(payer.at(3, 1, 0, 5), b"").bytes;
    let open = payer.sign(payer.at(120, 1, 50, 5), b"").bytes;
    for knows_records in [true, false] {
        let mut phone = scoped(quarter(0), &[], &records);
        for item in [&disputed, &open] {
            assert_eq!(phone.ingest(item), Some(Status::Cached));
        }
        let known = if knows_records { &records[..] } else { &records[..1] };
        let mut nodes = [phone, Node::with(known)];
        let met = sync_pair(&mut nodes, 1);
        assert_eq!(met.done, [Some(true); 2]);
        let cached = nodes[1].replica.cached_len();
        assert_eq!((nodes[1].core(&payer.id), cached), (vec![120], 1), "{knows_records}");
    }
}

/// Gives a phone `frozen` freezes and then two payments, all for authors that it only caches and
/// does not replicate. Returns the number of cached entries, and whether the phone detects a double
/// spend by the first payer.
fn cache_after_freezes(frozen: usize) -> (usize, bool) {
    let positions = Positions::new(&network().id());
    let mut outside = (0..)
        .map(|number| Writer::new(A, number))
        .filter(|writer| !quarter(0).contains(positions.of(&writer.id)));
    let mut node = scoped(quarter(0), &[], &[certificate(A, 1, &[])]);
    for writer in outside.by_ref().take(frozen) {
        node.ingest(&grant(writer.id, 0));
        assert_eq!(node.ingest(&freeze_with(writer.id, |_| {})), Some(Status::Cached));
    }
    let mut payers = [outside.next().unwrap(), outside.next().unwrap()];
    let twice = payers[0].clone().pay(6);
    for payer in &mut payers {
        node.ingest(&grant(payer.id, 0));
        node.ingest(&grant(payer.id, 1));
        assert_eq!(node.ingest(&payer.pay(5).bytes), Some(Status::Cached));
    }
    let held = node.replica.cached_len();
    node.ingest(&twice.bytes);
    (held, node.proven(&payers[0].id))
}

#[test]
fn many_frozen_authors_leave_cache_room_for_payments() {
    for frozen in [0, OUTSIDE_AUTHORS_MAX - 2, OUTSIDE_AUTHORS_MAX, 2 * OUTSIDE_AUTHORS_MAX] {
        assert_eq!(cache_after_freezes(frozen), (2, true), "{frozen} frozen");
    }
}

/// Grants are public, so anyone can flood a phone with them. They must not evict authors that have
/// cached payments.
#[test]
fn grant_flood_does_not_evict_cached_payments() {
    let positions = Positions::new(&network().id());
    let mut outside = (0..)
        .map(|number| Writer::new(A, number))
        .filter(|writer| !quarter(0).contains(positions.of(&writer.id)));
    let mut node = scoped(quarter(0), &[], &[certificate(A, 1, &[])]);
    for mut payer in outside.by_ref().take(40) {
        node.ingest(&grant(payer.id, 0));
        node.ingest(&grant(payer.id, 1));
        node.ingest(&payer.pay(5).bytes);
    }
    for other in outside.take(2 * OUTSIDE_AUTHORS_MAX) {
        node.ingest(&grant(other.id, 0));
    }
    assert_eq!(node.replica.cached_len(), 40);
    assert_eq!(node.replica.authors().count(), OUTSIDE_AUTHORS_MAX);
}
