//! Property tests that merging replicas is a CRDT join
//! (docs/decisions/0003-merge-replicas-as-a-join.md).
//!
//! With honest banks, merging is commutative, associative and idempotent. With faulty banks it is
//! still idempotent, and repeated exchange converges on one replicated state.

use crate::generate::{self, Coverage, Items, over_seeds};
use crate::world::{A, Node, Writer, certificate, checkpoint_with, grant, id};
use hundi_ledger::codec::List;
use hundi_ledger::id::Hash;
use hundi_ledger::record::checkpoint::{Name, Outcome, tag};
use hundi_ledger::record::item::Item;
use hundi_seeded::SeededRng;

/// Describes a node's replicated state line by line, so that a failed assertion shows what differs.
fn content(node: &Node) -> Vec<String> {
    let replica = &node.replica;
    let mut lines: Vec<String> =
        replica.trust().certificates().map(|held| format!("certificate {:?}", held.id())).collect();
    for bank in replica.trust().network().definition().banks.iter() {
        let held = replica.bulletin(bank.number).map(|held| held.id());
        lines.push(format!("bulletin {held:?}"));
    }
    for author in replica.authors() {
        let known = node.author(author).unwrap();
        if !known.is_certified(replica.trust(), replica.bank_time(author.bank)) {
            continue;
        }
        let grants: Vec<Hash> = known.grants().map(|held| held.id()).collect();
        let entries: Vec<_> = known.entries().map(|it| (it.kind, it.sequence(), it.id)).collect();
        lines.push(format!(
            "{author:?} grants {grants:?} checkpoint {:?} freeze {:?} proven {} entries {entries:?}",
            known.checkpoint().map(|held| held.id()),
            known.freeze().map(|held| held.id()),
            known.proof().is_some(),
        ));
    }
    lines
}

fn assert_same_core(a: &Node, b: &Node, law: &str) {
    assert_eq!(content(a), content(b), "{law}");
    assert_eq!(a.digest(), b.digest(), "{law}: the digest says what the content says");
}

fn merged(a: &Node, b: &Node, reached: &mut Coverage) -> Node {
    let mut both = a.clone();
    for item in b.items() {
        generate::ingest(&mut both, &item, reached);
    }
    both
}

fn three_nodes(
    rng: &mut SeededRng,
    items: &Items,
    shuffled: bool,
    reached: &mut Coverage,
) -> [Node; 3] {
    [0; 3].map(|_| {
        let share = 1 + rng.below(4);
        generate::node(rng, items, share, shuffled, reached)
    })
}

#[test]
fn merge_is_commutative_associative_and_idempotent_with_honest_banks() {
    let reached = over_seeds(90, |rng, reached| {
        let items = generate::orderly(rng, reached);
        let [a, b, c] = three_nodes(rng, &items, false, reached);
        assert_same_core(&merged(&a, &a, reached), &a, "idempotent");
        let ab = merged(&a, &b, reached);
        assert_same_core(&ab, &merged(&b, &a, reached), "commutative");
        assert_same_core(&merged(&ab, &b, reached), &ab, "absorbing what is held");
        let (bc, left) = (merged(&b, &c, reached), merged(&ab, &c, reached));
        assert_same_core(&left, &merged(&a, &bc, reached), "associative");
    });
    let wanted = [
        "freeze",
        "settled beyond the frontier",
        "full window or cache",
        "decided",
        "missing grant",
        "entry pruned",
        "contradiction found",
        "proof given as an item",
        "proof: same sequence",
        "proof: neighbour that does not fit",
        "proof: overlap across a gap",
        "proof: serial back",
        "proof: after a close",
        "three branches and more",
        "grant lapsed, dropped or bounded",
    ];
    reached.expect("orderly", &wanted);
}

/// Sends every node's items to every other node, with random duplication, reordering and loss,
/// until all digests match.
fn exchange(rng: &mut SeededRng, nodes: &mut [Node], reached: &mut Coverage) {
    for round in 0..20 {
        let before: Vec<Hash> = nodes.iter().map(Node::digest).collect();
        if round > 0 && before.iter().all(|digest| *digest == before[0]) {
            reached.count("rounds of exchange", round);
            return;
        }
        for to in 0..nodes.len() {
            for from in 0..nodes.len() {
                if to == from {
                    continue;
                }
                let mut items = nodes[from].items();
                let order = rng.below(3);
                if order > 0 {
                    let again = items.clone();
                    items.extend(again);
                    rng.shuffle(&mut items);
                    // Simulate message loss in a third of the exchanges.
                    let keep = if order == 1 { items.len() } else { items.len() * 3 / 4 };
                    items.truncate(keep);
                }
                items.iter().for_each(|item| generate::ingest(&mut nodes[to], item, reached));
            }
        }
    }
    let told: Vec<_> = nodes.iter().map(content).collect();
    panic!("no agreement: {told:#?}");
}

#[test]
fn replicas_converge_despite_reordering_and_loss() {
    let reached = over_seeds(90, |rng, reached| {
        let items = generate::wild(rng, reached);
        let mut nodes = three_nodes(rng, &items, true, reached);
        for node in &nodes {
            assert_same_core(&merged(node, node, reached), node, "idempotent");
        }
        exchange(rng, &mut nodes, reached);
        let [a, b, c] = &nodes;
        assert_same_core(a, b, "exchanged");
        assert_same_core(b, c, "exchanged");
    });
    let wanted = [
        "freeze",
        "full window or cache",
        "decided",
        "missing grant",
        "against the grant",
        "does not verify here",
        "entry pruned",
        "contradiction found",
        "tie of certificates",
        "tie of grants",
        "tie of checkpoints",
        "tie of freezes",
        "tie of bulletins",
        "checkpoint without effect",
        "freeze without effect",
        "certificate dropped",
        "grant lapsed, dropped or bounded",
        "three branches and more",
        "rounds of exchange",
    ];
    reached.expect("wild", &wanted);
}

/// An item that arrives before a record that it depends on is dropped, but a later merge restores
/// it.
#[test]
fn shuffled_items_converge_after_merge() {
    over_seeds(40, |rng, reached| {
        let items = generate::orderly(rng, reached);
        let whole = generate::node(rng, &items, 4, false, reached);
        let mut late = generate::node(rng, &items, 4, true, reached);
        late.merge(&whole);
        assert_same_core(&late, &merged(&whole, &late, reached), "late");
    });
}

/// A faulty bank wrongly reports an entry as settled, so a node deletes it. Once that report is
/// replaced, merging with a node that still holds the entry must restore it. This is the
/// counter-example to associativity in docs/decisions/0003-merge-replicas-as-a-join.md.
#[test]
fn wrongly_pruned_entry_is_restored_from_peer() {
    let mut writer = Writer::new(A, 1);
    let base = [certificate(A, 1, &[]), grant(writer.id, 0), grant(writer.id, 1)];
    let entry = writer.pay(10);
    let names = |salt: u8| {
        checkpoint_with(writer.id, 1, |record| {
            record.salt = [salt; 16];
            let tag = tag(&record.salt, &entry.claim.id);
            let name = Name { sequence: 0, tag, outcome: Outcome::Settled };
            record.names = List::new(vec![name]).unwrap();
        })
    };
    let silent = checkpoint_with(writer.id, 1, |_| {});
    // When two bank checkpoints share a number, nodes keep the one with the higher id. Choose a
    // salt that makes `silent`, which does not settle the entry, win.
    let hash = |bytes: &[u8]| Item::decode(&id(), bytes).unwrap().id();
    let names = (0..=255).map(names).find(|named| hash(named) < hash(&silent)).unwrap();
    let with = |item: &Vec<u8>| Node::with(&[&base[..], core::slice::from_ref(item)].concat());
    let (k, x, other) = (with(&names), with(&entry.bytes), with(&silent));
    let mut reached = Coverage::default();
    let kx = merged(&k, &x, &mut reached);
    let left = merged(&kx, &other, &mut reached);
    let right = merged(&k, &merged(&x, &other, &mut reached), &mut reached);
    assert_eq!((left.core(&writer.id), right.core(&writer.id)), (vec![], vec![0]));
    for holder in [&x, &right] {
        assert_same_core(&merged(&left, holder, &mut reached), &right, "healed by any holder");
    }
    // If no node holds the entry any more, the replicas still agree.
    assert_same_core(&left, &merged(&k, &other, &mut reached), "lost to all");
}
