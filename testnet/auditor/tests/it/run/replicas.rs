//! Tests of the checks on node state: convergence (I1), double-spend evidence (I6) and resource
//! bounds (I8).

use super::builders::{self, Draft, SignedEntry};
use super::world::{Person, World, settled_scenario, three_customers};
use super::{assert_passes, assert_violates};
use crate::{array, bytes, file, rows};
use hundi_auditor::contradiction::find;
use hundi_auditor::facts::{Counters, Facts, ItemNumber, Moment, NodeFacts};
use hundi_auditor::records::{Author, Item, Network, Record, SignedHeader};
use hundi_auditor::run::Invariant::{Bounded, Convergence, Evidence};
use hundi_auditor::run::judge;
use hundi_auditor::sync::{Message, Range};
use std::collections::BTreeMap;

/// The auditor must reproduce both sides' digests before and after every session in the test
/// vectors, which include conflicting records, freezes, proofs and gaps.
#[test]
fn auditors_replica_digests_match_sync_test_vectors() {
    let mut sides = 0;
    for session in rows(&file("sync.json")["sessions"]) {
        let lost: Vec<usize> = serde_json::from_value(session["lost"].clone()).unwrap();
        for side in ["initiator", "responder"] {
            let definition = bytes(&file("network.json")["bytes"]);
            let mut facts = Facts { network: definition, ..Facts::default() };
            let first = rows(&session[side]["items"]).iter();
            let mut items: Vec<_> = first.map(|it| facts.items.note(&bytes(it))).collect();
            items.extend(own_proofs(&mut facts, &items));
            let before = node(&items, array(&session[side]["digest_before"]));
            for (at, line) in rows(&session["transcript"]).iter().enumerate() {
                let said = Message::read(&bytes(&line["bytes"])).unwrap();
                if let Message::Item(item) = said
                    && line["from"] != side
                    && !lost.contains(&at)
                {
                    items.push(facts.items.note(&item));
                }
            }
            items.extend(own_proofs(&mut facts, &items));
            let after = node(&items, array(&session[side]["digest_after"]));
            facts.moments.push(Moment { quiet: false, nodes: vec![before, after] });
            assert_eq!(judge(&facts).unwrap(), [], "{} {side}", session["name"]);
            sides += 1;
        }
    }
    assert!(sides >= 20);
}

/// Builds the double-spend proofs that a node would derive locally from `items`.
fn own_proofs(facts: &mut Facts, items: &[ItemNumber]) -> Vec<ItemNumber> {
    let network = Network::read(&facts.network).unwrap().id;
    let mut logs: BTreeMap<Author, Vec<SignedEntry>> = BTreeMap::new();
    for number in items {
        let bytes = facts.items.bytes(*number).to_vec();
        let item = Item::read(&network, &bytes).unwrap();
        if let Record::Entry(entry) = item.record {
            let made = SignedEntry { id: entry.id, bytes, content_key: [0; 32] };
            logs.entry(entry.header.author).or_default().push(made);
        }
    }
    let proofs = logs.into_iter().filter_map(|(author, made)| {
        let headers = made.iter().map(|made| Item::read(&network, &made.bytes).unwrap().headers());
        let headers: Vec<SignedHeader> = headers.flatten().collect();
        let pair =
            find(&headers)?.map(|header| made.iter().find(|made| made.id == header.id).unwrap());
        Some(facts.items.note(&builders::proof(&network, author, pair)))
    });
    proofs.collect()
}

fn node(items: &[ItemNumber], digest: [u8; 32]) -> NodeFacts {
    let core = Some(items.to_vec());
    NodeFacts { honest: true, core, digest: Some(digest), ..NodeFacts::default() }
}

#[test]
fn node_digest_not_matching_its_records_is_reported() {
    let (mut world, _, _) = settled_scenario();
    assert_passes(&world.facts());
    world.facts.moments[0].quiet = false;
    world.facts.moments[0].nodes[1].digest = Some([1; 32]);
    assert_violates(&world.facts(), Convergence, "node 1 states another digest");
}

#[test]
fn nodes_holding_different_records_after_sync_are_reported() {
    let (mut world, people, made) = settled_scenario();
    let less = world.node(1, &[&made[0]]);
    world.facts.moments[0].nodes[1] = less.clone();
    assert_violates(&world.facts(), Convergence, "differ in 1 authors");
    let found = judge(&world.facts()).unwrap();
    assert_eq!(found[0].items, [people[0].author().key], "the author is named");
    // If the nodes' items were not recorded, their digests are compared instead.
    for node in &mut world.facts.moments[0].nodes {
        node.core = None;
    }
    assert_violates(&world.facts(), Convergence, "state different digests");
    // Nodes may differ while they are partitioned or still syncing.
    world.facts.moments[0].nodes[1].component = 1;
    assert_passes(&world.facts());
    world.facts.moments[0].nodes[1].component = 0;
    world.facts.moments[0].quiet = false;
    assert_passes(&world.facts());
}

#[test]
fn sharded_nodes_are_compared_only_on_authors_both_store() {
    let (mut world, people, made) = settled_scenario();
    let place =
        hundi_auditor::sync::position(&world.network, &people[0].author().to_bytes()) >> 63 << 63;
    let less = world.node(1, &[&made[0]]);
    let scoped = |first| NodeFacts { scope: Some(Range { bits: 1, first }), ..less.clone() };
    world.facts.moments[0].nodes[1] = scoped(place ^ 1 << 63);
    assert_passes(&world.facts());
    world.facts.moments[0].nodes[1] = scoped(place);
    assert_violates(&world.facts(), Convergence, "differ in 1 authors");
}

/// Signs two conflicting payments of 100, one to each payee.
fn double_spend(world: &mut World, people: &[Person; 3]) -> [SignedEntry; 2] {
    let [payer, first, second] = people;
    world.facts.honest.remove(&payer.author());
    let draft = payer.next(1, 100);
    [first, second].map(|payee| world.sign(&payer.keys, &draft, &builders::payment(payee.author())))
}

#[test]
fn node_holding_conflicting_entries_without_double_spend_proof_is_reported() {
    let (mut world, people) = three_customers();
    let made = double_spend(&mut world, &people);
    let both = [&made[0], &made[1]];
    let nodes = [0, 1].map(|node| world.node(node, &both));
    world.quiet(nodes.to_vec());
    assert_violates(&world.facts(), Evidence, "node 1 holds no proof");
    // Give both nodes the proof. Clear their digests, because the test model does not cover proofs.
    let proof = builders::proof(&world.network, people[0].author(), both);
    let proof = world.facts.items.note(&proof);
    for node in &mut world.facts.moments[0].nodes {
        node.core.as_mut().unwrap().push(proof);
        node.digest = None;
    }
    assert_passes(&world.facts());
    // Remove one node's proof, and partition that node so that convergence is not also violated.
    world.facts.moments[0].nodes[0].core.as_mut().unwrap().pop();
    world.facts.moments[0].nodes[0].component = 1;
    assert_violates(&world.facts(), Evidence, "node 0 holds no proof");
}

#[test]
fn partitioned_nodes_are_not_expected_to_detect_double_spend() {
    let (mut world, people) = three_customers();
    let made = double_spend(&mut world, &people);
    let mut nodes = [world.node(0, &[&made[0]]), world.node(1, &[&made[1]])];
    nodes[1].component = 1;
    world.quiet(nodes.to_vec());
    assert_passes(&world.facts());
}

/// Nodes need not hold a double-spend proof against an author that has no valid grant.
#[test]
fn nodes_may_ignore_double_spend_by_author_without_grant() {
    let (mut world, people) = three_customers();
    let made = double_spend(&mut world, &people);
    let mut node = world.node(0, &[&made[0], &made[1]]);
    let core = node.core.as_mut().unwrap();
    let grant = |item: &ItemNumber| world.facts.items.bytes(*item)[0] == 2;
    core.retain(|item| !grant(item));
    node.digest = None;
    world.quiet(vec![node]);
    assert_passes(&world.facts());
}

#[test]
fn nodes_holding_different_bank_signed_records_are_reported() {
    let (mut world, _, _) = settled_scenario();
    let bulletin = builders::bulletin(&world.network, &world.online, 1, 5);
    let bulletin = world.facts.items.note(&bulletin);
    let node = &mut world.facts.moments[0].nodes[1];
    node.core.as_mut().unwrap().push(bulletin);
    node.digest = None;
    assert_violates(&world.facts(), Convergence, "differ in records of banks");
}

#[test]
fn bank_not_freezing_proven_double_spender_is_reported() {
    let (mut world, people) = three_customers();
    let made = double_spend(&mut world, &people);
    let [payer, first, _] = &people;
    world.deliver_and_settle(&made[0], payer, first, 100);
    let proof = builders::proof(&world.network, payer.author(), [&made[0], &made[1]]);
    world.arrive(&proof);
    assert_violates(&world.facts(), Evidence, "froze nobody");
    world.freeze(payer);
    assert_passes(&world.facts());
}

/// A node may replicate at most a window of 64 log entries per author.
#[test]
fn replicating_over_64_entries_per_author_is_reported() {
    let (mut world, people) = three_customers();
    let payer = &people[0];
    world.facts.honest.remove(&payer.author());
    let made: Vec<SignedEntry> = (0..70)
        .map(|sequence| {
            let spent_total = u64::from(sequence) + 1;
            let previous = [u8::from(sequence > 0); 32];
            let draft = Draft { sequence, previous, spent_total, ..payer.next(1, 1) };
            world.sign(&payer.keys, &draft, &builders::payment(people[1].author()))
        })
        .collect();
    let mut node = world.node(0, &made.iter().collect::<Vec<_>>());
    // Clear the digest, because the test model ignores the limit of 64 entries per author.
    node.digest = None;
    node.counters = Some(Counters { core_entries: 64, ..Counters::default() });
    world.facts.moments.push(Moment { quiet: false, nodes: vec![node] });
    assert_passes(&world.facts());
    world.facts.moments[0].nodes[0].counters.as_mut().unwrap().core_entries = 65;
    assert_violates(&world.facts(), Bounded, "counts 65 core entries, at most 64");
}

#[test]
fn node_resource_use_above_limits_is_reported() {
    let within = Counters {
        core_entries: 2,
        cache_items: [10, 10],
        receipts_of_one: 256,
        verified_admitted: 128,
        verified_refused: 3,
        verified_uncertified: 64,
    };
    let (mut world, _, _) = settled_scenario();
    world.facts.moments[0].nodes[0].counters = Some(within.clone());
    assert_passes(&world.facts());
    let beyond = [
        (Counters { core_entries: 3, ..within.clone() }, "core entries"),
        (Counters { cache_items: [11, 10], ..within.clone() }, "cached items"),
        (Counters { receipts_of_one: 257, ..within.clone() }, "receipts"),
        (Counters { verified_admitted: 129, ..within.clone() }, "that are admitted"),
        (Counters { verified_refused: 4, ..within.clone() }, "that are not admitted"),
        (Counters { verified_uncertified: 65, ..within }, "nothing certifies"),
    ];
    for (counters, words) in beyond {
        world.facts.moments[0].nodes[0].counters = Some(counters);
        assert_violates(&world.facts(), Bounded, words);
    }
}
