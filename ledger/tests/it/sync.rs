//! Tests of sync sessions over an in-memory link: convergence, bandwidth cost, link faults and
//! hostile peers.

use crate::contact::{ContactOutcome, Delivery, TAG_TURN, configs, run_over_link, unlimited};
use crate::generate::{self, Coverage, over_seeds};
use crate::world::{
    A, Node, Writer, author, certificate, checkpoint_at, checkpoint_with, freeze_with, grant,
    grant_with, id, proof, receipt,
};
use hundi_ledger::limits::PROVEN_VERIFICATIONS_PER_SESSION_MAX;
use hundi_ledger::record::entry::{Header, Kind};
use hundi_ledger::record::item::Item;
use hundi_ledger::record::proof::Claim;
use hundi_ledger::replica::Status;
use hundi_ledger::sync::{Config, Out, Session, SyncError, TAG_ITEM, TURNS_MAX};
use hundi_seeded::SeededRng;

const TAG_OPEN: u8 = 1;
const TAG_CACHE: u8 = 8;
const TAG_WANTS: u8 = 10;
const TAG_EQUAL: u8 = 15;
/// Payload bytes of the `turn` message, which hands control of a sync session to the peer: the
/// sender has more to send, or has finished.
const MORE: u8 = 0;
const FINISHED: u8 = 2;

/// Applies a received item as a real node would, skipping known entries and counting entry
/// signature checks in `verified`.
fn receive(node: &mut Node, bytes: &[u8], verified: &mut u32) {
    if let Ok(Item::Entry(entry)) = Item::decode(&id(), bytes) {
        let claim = Claim::of(entry.header(), entry.id());
        let known = node.replica.author(&entry.header().author, &node.shelf);
        if known.is_some_and(|known| known.holds(&claim)) {
            return;
        }
        *verified += 1;
    }
    node.ingest(bytes);
}

/// Runs one sync session, in which `fate` decides each message's delivery by its index.
fn run_session(
    nodes: &mut [Node; 2],
    link: u8,
    configs: [Config; 2],
    mut fate: impl FnMut(usize) -> Delivery,
) -> ContactOutcome {
    let apply = |node: &mut Node, item: &[u8]| receive(node, item, &mut 0);
    let mut indexes = 0_usize..;
    run_over_link(nodes, link, configs, apply, |_, _, _| fate(indexes.next().unwrap()))
}

/// Runs a sync session on a fault-free link. Asserts that both sides report being in sync exactly
/// when their digests match.
fn sync_pair(nodes: &mut [Node; 2], link: u8) -> ContactOutcome {
    let log = run_session(nodes, link, configs(), |_| Delivery::Arrives);
    assert_eq!(log.errors, []);
    let equal = nodes[0].digest() == nodes[1].digest();
    assert_eq!(log.done, [Some(equal); 2], "both say what is so");
    log
}

/// Returns two identical nodes that hold one author's grants, and a `Writer` that signs that
/// author's entries.
fn pair() -> ([Node; 2], Writer) {
    let writer = Writer::new(A, 1);
    let node = Node::with(&[certificate(A, 1, &[]), grant(writer.id, 0), grant(writer.id, 1)]);
    ([node.clone(), node], writer)
}

fn two_nodes(rng: &mut SeededRng, wild: bool, reached: &mut Coverage) -> [Node; 2] {
    let items = if wild { generate::wild(rng, reached) } else { generate::orderly(rng, reached) };
    [0; 2].map(|_| {
        let share = rng.below(5);
        generate::node(rng, &items, share, wild, reached)
    })
}

#[test]
fn sync_converges_with_honest_banks() {
    over_seeds(60, |rng, reached| {
        let mut nodes = two_nodes(rng, false, reached);
        let mut merged = nodes[0].clone();
        merged.merge(&nodes[1]);
        let mut log = sync_pair(&mut nodes, 1);
        // A node may reject entries until it has the bank records that arrive in the same session,
        // so allow a second session.
        if log.done != [Some(true); 2] {
            reached.count("second contact", 1);
            log = sync_pair(&mut nodes, 2);
        }
        assert_eq!(log.done, [Some(true); 2]);
        assert_eq!(nodes[0].digest(), merged.digest(), "and it is the join");
    });
}

#[test]
fn sync_converges_with_faulty_banks() {
    let reached = over_seeds(60, |rng, reached| {
        let mut nodes = two_nodes(rng, true, reached);
        for link in 0..6 {
            if sync_pair(&mut nodes, link).done == [Some(true); 2] {
                return reached.count("contacts", usize::from(link) + 1);
            }
        }
        panic!("six contacts, and still different");
    });
    reached.expect("sync", &["contacts"]);
}

#[test]
fn link_faults_only_delay_convergence() {
    let reached = over_seeds(60, |rng, reached| {
        let mut nodes = two_nodes(rng, false, reached);
        let mut merged = nodes[0].clone();
        merged.merge(&nodes[1]);
        for link in 0..8 {
            let (cut, odd) = (rng.below(60) as usize, rng.below(4));
            let log = run_session(&mut nodes, link, configs(), |at| match odd {
                0 if at == cut => Delivery::Cut,
                1 if at % 7 == cut % 7 => Delivery::Lost,
                2 if at % 5 == cut % 5 => Delivery::Twice,
                _ => Delivery::Arrives,
            });
            let equal = nodes[0].digest() == nodes[1].digest();
            for done in log.done.into_iter().flatten() {
                assert!(!done || equal, "in sync is never said in vain");
            }
            reached.count(["cut", "lost", "twice", "clean"][odd as usize], 1);
        }
        sync_pair(&mut nodes, 98);
        let log = sync_pair(&mut nodes, 99);
        assert_eq!(log.done, [Some(true); 2]);
        assert_eq!(nodes[0].digest(), merged.digest());
    });
    reached.expect("links", &["cut", "lost", "twice", "clean"]);
}

/// Cuts the link after each message in turn. A later cut never transfers fewer entries, and the
/// next session completes the sync.
#[test]
fn interrupted_session_keeps_progress() {
    let (nodes, mut writer) = pair();
    let [mut full, empty] = nodes;
    let written: Vec<_> = (0..12).map(|_| writer.pay(1)).collect();
    written.iter().for_each(|one| assert_eq!(full.ingest(&one.bytes), Some(Status::Stored)));
    let length = sync_pair(&mut [full.clone(), empty.clone()], 1).sent.len();
    let mut last = 0;
    for cut in 0..length {
        let mut nodes = [full.clone(), empty.clone()];
        let fate = |at| if at == cut { Delivery::Cut } else { Delivery::Arrives };
        run_session(&mut nodes, 1, configs(), fate);
        let gained = nodes[1].core(&writer.id).len();
        assert!(gained >= last, "a later cut keeps more");
        last = gained;
        assert_eq!(sync_pair(&mut nodes, 2).done, [Some(true); 2]);
    }
    assert_eq!(last, 12);
}

#[test]
fn equal_replicas_sync_in_sixteen_bytes() {
    let (mut nodes, _) = pair();
    let log = sync_pair(&mut nodes, 1);
    let bytes = log.metadata;
    println!("in sync: {bytes} bytes, {} messages", log.sent.len());
    assert!(bytes <= 16 && log.sent.len() == 2);
    // With `force`, the nodes reconcile even though their fingerprints match.
    let config = || Config { force: true, ..unlimited() };
    let log = run_session(&mut nodes, 1, [config(), unlimited()], |_| Delivery::Arrives);
    assert_eq!(log.done, [Some(true); 2]);
    assert!(log.sent.len() > 2);
}

#[test]
fn small_difference_syncs_with_little_metadata() {
    let mut records = vec![certificate(A, 1, &[])];
    records.extend((0..1_000).map(|number| grant(author(A, number), 0)));
    let node = Node::with(&records);
    let mut nodes = [node.clone(), node];
    for number in 0..10 {
        let mut writer = Writer::new(A, number * 97);
        let one = writer.append(Kind::REFUND, 0, 0, b"");
        nodes[(number % 2) as usize].ingest(&one.bytes).unwrap();
    }
    let log = sync_pair(&mut nodes, 3);
    println!(
        "10 of 1,000: {} bytes of metadata, {} items, {} turns",
        log.metadata, log.items, log.turns
    );
    assert_eq!(log.done, [Some(true); 2]);
    assert_eq!(log.items_of(0).len() + log.items_of(1).len(), 10, "nothing but what is missing");
    assert!(log.metadata < 6_000);
}

#[test]
fn empty_node_syncs_in_one_session() {
    let mut records = vec![certificate(A, 1, &[])];
    records.extend((0..300).map(|number| grant(author(A, number), 0)));
    let mut nodes = [Node::default(), Node::with(&records)];
    for side in [0, 1] {
        let mut nodes = nodes.clone();
        nodes.rotate_left(side);
        let log = sync_pair(&mut nodes, 1);
        assert_eq!(log.done, [Some(true); 2]);
        println!("300 grants to an empty node: {} turns", log.turns);
    }
    nodes.reverse();
}

#[test]
fn entries_settled_by_bank_are_not_resent() {
    for reverse in [false, true] {
        let (mut nodes, mut writer) = pair();
        let written: Vec<_> = (0..8).map(|_| writer.pay(1)).collect();
        for one in &written[..6] {
            nodes.iter_mut().for_each(|node| assert!(node.ingest(&one.bytes).unwrap().is_new()));
        }
        // Node 0 knows that the bank has settled five entries, and node 1 only two. Node 1 alone
        // holds the last two entries.
        nodes[0].ingest(&checkpoint_at(writer.id, 2, &written[4].claim)).unwrap();
        nodes[1].ingest(&checkpoint_at(writer.id, 1, &written[1].claim)).unwrap();
        for one in &written[6..] {
            nodes[1].ingest(&one.bytes).unwrap();
        }
        if reverse {
            nodes.reverse();
        }
        let log = sync_pair(&mut nodes, 4);
        assert_eq!(log.done, [Some(true); 2], "in one contact");
        for node in &nodes {
            assert_eq!(node.core(&writer.id), [5, 6, 7]);
        }
        let entries: Vec<u32> = log
            .items_of(0)
            .into_iter()
            .chain(log.items_of(1))
            .filter_map(|item| match item {
                Item::Entry(entry) => Some(entry.header().sequence()),
                _ => None,
            })
            .collect();
        assert_eq!(entries, [6, 7], "and nothing decided was sent");
    }
}

#[test]
fn device_syncs_own_entries_to_peer_that_is_far_behind() {
    let (mut nodes, mut writer) = pair();
    let written: Vec<_> = (0..60).map(|_| writer.append(Kind::REFUND, 0, 0, b"")).collect();
    nodes[0].ingest(&checkpoint_at(writer.id, 1, &written[49].claim)).unwrap();
    for one in &written[50..] {
        assert_eq!(nodes[0].ingest(&one.bytes), Some(Status::Stored));
    }
    let own = Config { own: [writer.id].into(), ..unlimited() };
    let log = run_session(&mut nodes, 1, [own, unlimited()], |_| Delivery::Arrives);
    assert_eq!(log.done, [Some(true); 2]);
    assert_eq!(nodes[1].core(&writer.id).len(), 10);
}

fn rank(item: &Item) -> u32 {
    match item {
        Item::Certificate(_) => 0,
        Item::Freeze(_) | Item::Proof(_) => 1,
        Item::Entry(_) => 3,
        _ => 2,
    }
}

#[test]
fn freezes_and_proofs_are_sent_before_entries() {
    for side in [0, 1] {
        let mut records = vec![certificate(A, 1, &[])];
        let mut entries = Vec::new();
        for number in 0..100 {
            let mut writer = Writer::new(A, number);
            records.push(grant(writer.id, 0));
            records.push(grant(writer.id, 1));
            entries.push(writer.pay(1).bytes);
        }
        let mut nodes = [Node::with(&records), Node::with(&records)];
        entries.iter().for_each(|item| drop(nodes[side].apply(item)));
        let cheat = Writer::new(A, 50);
        let pair = [40, 41].map(|minor| cheat.sign(cheat.at(9, 1, 500, minor), b""));
        nodes[side].ingest(&proof(&pair[0], &pair[1])).unwrap();
        nodes[side].ingest(&freeze_with(author(A, 51), |_| {})).unwrap();
        let log = sync_pair(&mut nodes, 5);
        assert_eq!(log.done, [Some(true); 2]);
        let sent = log.items_of(side);
        let first: Vec<u32> = sent.iter().map(rank).collect();
        let evidence = first.iter().rposition(|rank| *rank == 1).unwrap();
        assert!(!first[..evidence].contains(&3), "before every entry: {first:?}");
        // The first freeze (item tag 4) or double-spend proof (item tag 6) must be sent before the
        // peers have handed over control (`TAG_TURN`) more than twice.
        let turn = log
            .sent
            .iter()
            .position(|(_, bytes)| bytes[0] == TAG_ITEM && matches!(bytes[1], 4 | 6));
        let turns = log.sent[..turn.unwrap()].iter().filter(|(_, bytes)| bytes[0] == TAG_TURN);
        assert!(turns.count() <= 2, "the first turn after the values were compared");
    }
}

#[test]
fn large_freeze_set_syncs_only_missing_items() {
    // Use more freezes than a single sync message could list.
    let mut records = vec![certificate(A, 1, &[])];
    for number in 0..2_100 {
        records.push(grant(author(A, number), 0));
        records.push(freeze_with(author(A, number), |_| {}));
    }
    let node = Node::with(&records);
    let mut nodes = [node.clone(), node];
    nodes[0].ingest(&grant(author(A, 5_000), 0)).unwrap();
    nodes[0].ingest(&freeze_with(author(A, 5_000), |_| {})).unwrap();
    let log = sync_pair(&mut nodes, 1);
    assert_eq!(log.done, [Some(true); 2]);
    assert_eq!(log.items_of(0).len(), 2, "a grant and a freeze");
    assert_eq!(log.items_of(1).len(), 0);
}

#[test]
fn receipts_sync_after_entries_and_once_per_connection() {
    let (mut nodes, mut writer) = pair();
    let one = writer.pay(1);
    nodes[0].ingest(&one.bytes).unwrap();
    for content in 0..5 {
        nodes[0].ingest(&receipt(writer.id, 1, content)).unwrap();
    }
    let log = run_session(&mut nodes, 1, configs(), |_| Delivery::Arrives);
    assert_eq!(log.done, [Some(true); 2]);
    assert_eq!(nodes[1].replica.receipts().count(), 5);
    let order: Vec<bool> =
        log.items_of(0).iter().map(|item| matches!(item, Item::Receipt(_))).collect();
    assert!(order.is_sorted(), "receipts last");
    let offer = log.sent.iter().position(|(_, bytes)| bytes[0] == TAG_CACHE).unwrap();
    let entry = log.sent.iter().position(|(_, bytes)| bytes[..2] == [TAG_ITEM, 7]).unwrap();
    assert!(entry < offer, "the core is through before the cache is offered");
    // Items are not offered twice on one link, even if the peer has lost them.
    let [offered, other] = log.offered;
    assert_eq!(offered.len(), 5);
    nodes[1] = pair().0[1].clone();
    let again = |offered| Config { offered, force: true, ..unlimited() };
    let log = run_session(&mut nodes, 1, [again(offered), again(other)], |_| Delivery::Arrives);
    assert!(log.sent.iter().all(|(from, bytes)| *from == 1 || bytes[0] != TAG_CACHE));
}

#[test]
fn relay_limit_does_not_apply_to_devices_own_entries() {
    let (mut nodes, mut writer) = pair();
    for _ in 0..9 {
        nodes[0].ingest(&writer.pay(1).bytes).unwrap();
    }
    let few = || Config { others_items_max: 3, ..Config::default() };
    let log = run_session(&mut nodes, 1, [few(), few()], |_| Delivery::Arrives);
    assert_eq!(log.done, [Some(false); 2]);
    assert_eq!(nodes[1].core(&writer.id), [0, 1, 2], "the oldest first");
    let own = Config { own: [writer.id].into(), ..Config::default() };
    let log = run_session(&mut nodes, 2, [own, few()], |_| Delivery::Arrives);
    assert_eq!(log.done, [Some(true); 2], "one's own are outside of it");
}

/// A sync session verifies the signatures of at most three conflicting entries per author, however
/// many the peer sends (invariant I8).
#[test]
fn flood_of_conflicting_entries_costs_three_signature_checks() {
    let (nodes, mut writer) = pair();
    let [_, mut node] = nodes;
    let honest = writer.pay(5);
    node.ingest(&honest.bytes).unwrap();
    let (mut session, _) = Session::open(false, &[1; 32], &node.replica, &node.shelf, unlimited());
    let (mut verified, mut passed) = (0, 0);
    for time in 0..2_000 {
        let twin = writer.sign(Header { time, ..writer.at(0, 1, 0, 5) }, b"");
        let message = [&[TAG_ITEM][..], &twin.bytes].concat();
        for out in session.handle(&message, &node.replica, &node.shelf).unwrap() {
            let Out::Received(item) = out else { panic!("nothing else") };
            passed += 1;
            receive(&mut node, &item, &mut verified);
        }
    }
    assert!(node.proven(&writer.id));
    assert_eq!((verified, passed), (PROVEN_VERIFICATIONS_PER_SESSION_MAX, 3));
    // Signature checks are also bounded for forged entries, and for entries whose sequence number
    // is too high to be relayed.
    let (mut session, _) = Session::open(false, &[2; 32], &node.replica, &node.shelf, unlimited());
    let other = Writer::new(A, 2);
    node.ingest(&grant(other.id, 0)).unwrap();
    node.ingest(&grant(other.id, 1)).unwrap();
    let mut passed = 0;
    for at in 0..2_000u32 {
        let far = other.sign(Header { time: at, ..other.at(41 + at, 1, 0, 1) }, b"");
        let mut forged = other.sign(Header { time: at, ..other.at(at % 40, 1, 0, 1) }, b"").bytes;
        forged[100] ^= 1;
        for bytes in [far.bytes, forged] {
            let message = [&[TAG_ITEM][..], &bytes].concat();
            passed += session.handle(&message, &node.replica, &node.shelf).unwrap().len();
        }
    }
    assert!(passed <= 3 + 128, "{passed}");
}

/// A sync session verifies at most three conflicting entries, but that limit applies to each double
/// spender separately.
#[test]
fn signature_check_limit_applies_per_double_spender() {
    let mut records = vec![certificate(A, 1, &[])];
    let mut nodes = [Node::default(), Node::default()];
    let mut entries = Vec::new();
    for number in 0..4 {
        let writer = Writer::new(A, number);
        records.extend([grant(writer.id, 0), grant(writer.id, 1)]);
        entries.extend([40, 41].map(|minor| writer.sign(writer.at(9, 1, 5, minor), b"").bytes));
    }
    records.iter().for_each(|item| nodes.iter_mut().for_each(|node| drop(node.apply(item))));
    entries.iter().for_each(|item| drop(nodes[0].apply(item)));
    let told = sync_pair(&mut nodes, 1);
    assert_eq!(told.done, [Some(true); 2]);
    let cached = nodes[1].replica.cached().count();
    assert_eq!(cached, 8, "two of each");
}

/// A peer that simply echoes back this node's state fingerprint must not make the session report
/// that the replicas are in sync.
#[test]
fn echoed_fingerprint_does_not_report_in_sync() {
    let (nodes, _) = pair();
    let node = &nodes[0];
    let (mut session, outs) =
        Session::open(true, &[1; 32], &node.replica, &node.shelf, unlimited());
    let Out::Send(open) = &outs[0] else { panic!() };
    assert_eq!(open[0], TAG_OPEN);
    let core: Vec<u8> = open[1..7].to_vec();
    let mut said = Vec::new();
    for variant in [MORE, FINISHED, FINISHED, FINISHED] {
        let value = if variant == MORE { &[][..] } else { &core };
        let echo = [&[TAG_TURN, variant][..], value].concat();
        if session.is_done() {
            break;
        }
        said.extend(session.handle(&echo, &node.replica, &node.shelf).unwrap());
    }
    assert!(!said.contains(&Out::Done { in_sync: true }));
    let (mut session, _) = Session::open(true, &[1; 32], &node.replica, &node.shelf, unlimited());
    let equal = [&[TAG_EQUAL][..], &core[..2]].concat();
    assert_eq!(
        session.handle(&equal, &node.replica, &node.shelf),
        Ok(vec![Out::Done { in_sync: false }])
    );
}

#[test]
fn turn_and_message_limits_are_enforced() {
    let (nodes, _) = pair();
    let node = &nodes[0];
    let (mut session, _) = Session::open(true, &[1; 32], &node.replica, &node.shelf, unlimited());
    let turn = [TAG_TURN, MORE];
    let mut handled = 0;
    let error = loop {
        match session.handle(&turn, &node.replica, &node.shelf) {
            Ok(_) => handled += 1,
            Err(error) => break error,
        }
    };
    assert_eq!((handled, error), (TURNS_MAX, SyncError::TooManyTurns));
    assert!(session.is_done());
    let (mut session, _) = Session::open(true, &[1; 32], &node.replica, &node.shelf, unlimited());
    let messages = (0..10_000)
        .map(|_| session.handle(&[TAG_WANTS], &node.replica, &node.shelf))
        .position(|it| it.is_err());
    assert!(messages.is_some(), "a turn without end");
    // The responding side must reject a `turn` message, which hands it control, if the session's
    // opening message has not arrived yet.
    let (mut session, _) = Session::open(false, &[1; 32], &node.replica, &node.shelf, unlimited());
    assert_eq!(session.handle(&turn, &node.replica, &node.shelf), Err(SyncError::NotDue));
}

/// Feeds a session random bytes and replayed, mutated or truncated messages from a real session.
#[test]
fn fuzzed_messages_cannot_fake_in_sync() {
    let reached = over_seeds(40, |rng, reached| {
        let nodes = two_nodes(rng, false, reached);
        let [node, other] = nodes;
        let honest = sync_pair(&mut [node.clone(), other.clone()], 1).sent;
        let mut victim = node.clone();
        let initiator = rng.one_in(2);
        let (mut session, _) =
            Session::open(initiator, &[1; 32], &victim.replica, &victim.shelf, unlimited());
        for _ in 0..200 {
            let at = rng.below(honest.len() as u64) as usize;
            let mut message = honest[at].1.clone();
            match rng.below(4) {
                0 => {
                    let length = rng.below(300) as usize;
                    message = (0..length).map(|_| rng.next_u64() as u8).collect();
                }
                1 => {
                    let place = rng.below(message.len() as u64) as usize;
                    message[place] ^= 1 << rng.below(8);
                }
                2 => message.truncate(rng.below(message.len() as u64 + 1) as usize),
                _ => {}
            }
            match session.handle(&message, &victim.replica, &victim.shelf) {
                Ok(outs) => {
                    reached.count("taken", 1);
                    for out in outs {
                        match out {
                            Out::Received(item) => receive(&mut victim, &item, &mut 0),
                            Out::Done { in_sync } => {
                                // The session may report being in sync only if the message replays
                                // a state fingerprint from the real session.
                                assert!(!in_sync || is_replayed(&honest, &message));
                                reached.count("ended", 1);
                            }
                            Out::Send(bytes) => assert!(bytes.len() <= 64 * 1024),
                            Out::SendItem(_) => {}
                        }
                    }
                }
                Err(_) => {
                    reached.count("refused", 1);
                    let (next, _) = Session::open(
                        initiator,
                        &[1; 32],
                        &victim.replica,
                        &victim.shelf,
                        unlimited(),
                    );
                    session = next;
                }
            }
        }
    });
    reached.expect("hostile", &["taken", "refused", "ended"]);
}

/// Returns the replica fingerprint in a sync message, if the message type has one.
fn fingerprint_of(message: &[u8]) -> Option<&[u8]> {
    match message.first() {
        Some(&TAG_OPEN) => message.get(1..7),
        Some(&TAG_TURN) => message.get(2..),
        Some(&TAG_EQUAL) => message.get(1..),
        _ => None,
    }
}

/// Returns whether the fingerprint in `message` also occurs in the honest transcript.
fn is_replayed(honest: &[(usize, Vec<u8>)], message: &[u8]) -> bool {
    honest.iter().any(|(_, bytes)| {
        fingerprint_of(bytes).is_some() && fingerprint_of(bytes) == fingerprint_of(message)
    })
}

#[test]
fn nodes_with_conflicting_bank_checkpoints_converge_in_one_session() {
    // A faulty bank signed two different settlement statements (checkpoints) with the same number.
    // Both nodes must keep the same one, and restore any entries that only the discarded one had
    // settled.
    let (mut nodes, mut writer) = pair();
    let written: Vec<_> = (0..6).map(|_| writer.pay(1)).collect();
    for one in &written {
        nodes.iter_mut().for_each(|node| assert!(node.ingest(&one.bytes).unwrap().is_new()));
    }
    nodes[0].ingest(&checkpoint_at(writer.id, 1, &written[3].claim)).unwrap();
    nodes[1].ingest(&checkpoint_with(writer.id, 1, |_| {})).unwrap();
    nodes[1].ingest(&grant_with(writer.id, 2, |_| {})).unwrap();
    assert_eq!(sync_pair(&mut nodes, 1).done, [Some(true); 2]);
    assert_eq!(nodes[0].core(&writer.id), nodes[1].core(&writer.id));
    assert!(nodes.iter().any(|node| node.faults == 1));
}
