//! Tests of a replica against forged, replayed, withheld and flooded records.

use crate::world::{
    self, A, B, EPOCH, Node, START, Writer, amount, author, author_key, bulletin_with, certificate,
    certificate_with, checkpoint_at, checkpoint_with, freeze_with, grant, grant_with, id, live,
    names, network_named, online, proof, receipt, signed,
};
use hundi_ledger::id::Hash;
use hundi_ledger::limits::{
    CACHE_ENTRIES_PER_AUTHOR_MAX, CACHE_RECEIPTS_PER_SIGNER_MAX, CARRY_WINDOW,
    CERTIFICATES_PER_BANK_MAX,
};
use hundi_ledger::record::certificate::{ROLE_ISSUE, ROLE_SETTLE};
use hundi_ledger::record::checkpoint::{Frontier, Outcome, marked};
use hundi_ledger::record::entry::{Entry, Header, Kind, Position, body_hash};
use hundi_ledger::record::freeze::FreezeReason;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::proof::Proof;
use hundi_ledger::replica::{Change, Key, Replica, Status};
use hundi_ledger::trust::{VerifiedItem, VerifyError};

/// Returns a node that holds bank A's certificate and two grants for test author 1: one that
/// registers its key, and one that lets it spend.
fn node() -> Node {
    let one = author(A, 1);
    Node::with(&[certificate(A, 1, &[]), grant(one, 0), grant(one, 1)])
}

/// Sorts two encoded items by ascending id.
fn by_id(a: Vec<u8>, b: Vec<u8>) -> [Vec<u8>; 2] {
    let of = |bytes: &[u8]| Item::decode(&id(), bytes).unwrap().id();
    if of(&a) < of(&b) { [a, b] } else { [b, a] }
}

/// Merges the nodes into each other twice and asserts that their digests are equal.
fn converge(a: &mut Node, b: &mut Node) {
    for _ in 0..2 {
        a.merge(b);
        b.merge(a);
    }
    assert_eq!(a.digest(), b.digest());
}

#[test]
fn replay_on_other_network_is_rejected() {
    let elsewhere = network_named("Elsewhere");
    let mut payer = Writer::new(A, 1);
    let (one, two) = (payer.pay(10), payer.sign(payer.at(0, 1, 0, 11), b""));
    let items = [
        certificate(A, 1, &[]),
        grant(payer.id, 0),
        checkpoint_with(payer.id, 1, |_| {}),
        freeze_with(payer.id, |_| {}),
        bulletin_with(A, 1, START, |_| {}),
        one.bytes.clone(),
        proof(&one, &two),
        receipt(payer.id, 1, 1),
    ];
    let mut there = Replica::new(elsewhere.clone());
    let own = Item::decode(&elsewhere.id(), &items[0]).unwrap();
    assert!(matches!(there.trust().verify(own), Err(VerifyError::Signature(_))));
    // Install a validly signed certificate for the same bank key on the second network. Records
    // replayed from the first network must still fail verification.
    let record = match Item::decode(&id(), &items[0]).unwrap() {
        Item::Certificate(record) => (*record).clone(),
        _ => unreachable!(),
    };
    let there_signed =
        hundi_ledger::record::sign(&elsewhere.id(), record, &world::root(A)).unwrap();
    let _ = there.apply(VerifiedItem::Certificate(there_signed), &world::MemoryStore::default());
    for bytes in &items {
        // Header hashes depend on the network, so a proof (tag 6) may fail to decode because its
        // headers are out of order.
        let Ok(item) = Item::decode(&elsewhere.id(), bytes) else {
            assert_eq!(bytes[0], 6);
            continue;
        };
        let verified = there.trust().verify(item);
        assert!(matches!(verified, Err(VerifyError::Signature(_))), "{verified:?}");
    }
}

#[test]
fn altered_entry_or_item_tag_fails_verification() {
    let mut payer = Writer::new(A, 1);
    let entry = payer.pay(10);
    let trust = node().replica.trust().clone();
    // Flipping a bit in any byte of the entry must make verification fail.
    for at in 1..entry.bytes.len() {
        let mut forged = entry.bytes.clone();
        forged[at] ^= 1;
        let verified = Item::decode(&id(), &forged).map(|item| trust.verify(item).is_ok());
        assert_ne!(verified, Ok(true), "byte {at}");
    }
    // A signed grant must not verify under the item tag of another record kind.
    let grant = grant(payer.id, 1);
    for tag in 1..=8u8 {
        let mut other = grant.clone();
        other[0] = tag;
        let verified = Item::decode(&id(), &other).map(|item| trust.verify(item).is_ok());
        assert_eq!(verified == Ok(true), tag == 2, "tag {tag}");
    }
}

#[test]
fn bank_cannot_sign_records_about_other_banks_customers() {
    let mut node = node();
    node.ingest(&certificate(B, 1, &[])).unwrap();
    let victim = author(A, 1);
    // Records about bank A's author, signed with bank B's key.
    let key = online(B, 1);
    let forged = [
        signed(world::grant_record(victim, 2), &key, Item::Grant),
        {
            let record = checkpoint_with(victim, 9, |_| {});
            let Item::Checkpoint(record) = Item::decode(&id(), &record).unwrap() else { panic!() };
            signed((*record).clone(), &key, Item::Checkpoint)
        },
        {
            let record = freeze_with(victim, |_| {});
            let Item::Freeze(record) = Item::decode(&id(), &record).unwrap() else { panic!() };
            signed((*record).clone(), &key, Item::Freeze)
        },
    ];
    for item in &forged {
        assert_eq!(node.ingest(item), None, "does not verify");
    }
    // Bank B may register the same public key as its own customer. Freezing that customer must not
    // freeze bank A's.
    let other = author(B, 1);
    assert_eq!(node.ingest(&grant(other, 0)), Some(Status::Stored));
    assert_eq!(node.ingest(&freeze_with(other, |_| {})), Some(Status::Stored));
    assert!(node.replica.is_frozen(&other) && !node.replica.is_frozen(&victim));
}

#[test]
fn same_key_at_two_banks_has_independent_logs() {
    let mut node = node();
    let (mut here, mut there) = (Writer::new(A, 1), Writer::new(B, 1));
    for item in [certificate(B, 1, &[]), grant(there.id, 0), grant(there.id, 1)] {
        node.ingest(&item).unwrap();
    }
    let (a, b) = (here.pay(10), there.pay(99));
    assert_eq!(node.ingest(&a.bytes), Some(Status::Stored));
    assert_eq!(node.ingest(&b.bytes), Some(Status::Stored), "no contradiction across banks");
    assert!(Proof::new(&id(), &a.entry.verified_header(), &b.entry.verified_header()).is_none());
    let again = there.sign(there.at(0, 1, 0, 98), b"");
    assert_eq!(node.ingest(&again.bytes), Some(Status::Cached));
    assert!(node.proven(&there.id) && !node.proven(&here.id));
    assert_eq!(node.core(&here.id), [0]);
}

#[test]
fn withheld_entry_proves_double_spend_when_it_arrives() {
    let mut node = node();
    let mut payer = Writer::new(A, 1);
    let (first, middle) = (payer.pay(10), payer.pay(20));
    // This entry names `middle` as its predecessor, but its running total is 45 instead of 30 + 5.
    let misfit =
        payer.sign(Header { spent_total: amount(45), ..payer.next(Kind::PAYMENT, 1, 5) }, b"");
    assert_eq!(node.ingest(&first.bytes), Some(Status::Stored));
    assert_eq!(node.ingest(&misfit.bytes), Some(Status::Stored), "nothing to compare it with");
    let applied = node.apply(&middle.bytes).unwrap();
    assert_eq!(applied.proven, Some(payer.id));
    assert!(node.core(&payer.id).is_empty());
}

#[test]
fn document_and_payment_with_same_sequence_number_do_not_conflict() {
    let mut node = node();
    let mut payer = Writer::new(A, 1);
    let document = payer.sign(payer.next(Kind::DOCUMENT, 0, 0), b"sealed");
    let payment = payer.pay(10);
    assert_eq!(document.claim.sequence(), payment.claim.sequence());
    assert_eq!(node.ingest(&payment.bytes), Some(Status::Stored));
    assert_eq!(node.ingest(&document.bytes), Some(Status::Stored));
    assert!(!node.proven(&payer.id));
    let other = payer.sign(Header { time: 7, ..payer.at(0, 0, 0, 0).into_document() }, b"sealed");
    assert_eq!(node.apply(&other.bytes).unwrap().proven, Some(payer.id), "two documents do");
}

trait IntoDocument {
    fn into_document(self) -> Header;
    fn into_refund(self) -> Header;
}

impl IntoDocument for Header {
    fn into_document(self) -> Header {
        Header { kind: Kind::DOCUMENT, ..self }
    }

    fn into_refund(self) -> Header {
        Header { kind: Kind::REFUND, ..self }
    }
}

#[test]
fn relay_stops_storing_flooded_entries_at_sequence_limit() {
    let mut node = node();
    let mut payer = Writer::new(A, 1);
    let statuses: Vec<Status> = (0..200)
        .map(|_| node.ingest(&payer.append(Kind::REFUND, 1, 0, b"").bytes).unwrap())
        .collect();
    let stored = statuses.iter().filter(|status| status.is_new()).count();
    assert_eq!(stored, 41, "0 to carry_to");
    assert!(statuses[41..].iter().all(|status| *status == Status::BeyondWindow));
    let documents = (0..200)
        .map(|_| payer.append(Kind::DOCUMENT, 0, 0, b""))
        .filter(|one| node.ingest(&one.bytes).unwrap().is_new());
    assert!(documents.count() <= CARRY_WINDOW as usize);
}

/// An author whose log is already 10,000 entries long floods a relay with low-numbered entries. The
/// relay must bound how many it stores, even without a bank statement (checkpoint) of which are
/// settled.
#[test]
fn relay_bounds_entry_flood_without_bank_settlement_data() {
    let mut node = node();
    let payer = Writer::new(A, 1);
    let newest = grant_with(payer.id, 2, |grant| {
        (grant.first_sequence, grant.carry_to) = (10_000, 10_063);
    });
    node.ingest(&newest).unwrap();
    // Use every second sequence number, because adjacent entries would contradict each other.
    let stored = (0..5_000)
        .map(|at| payer.sign(payer.at(at * 2, 0, 0, 0).into_refund(), b""))
        .filter(|one| node.ingest(&one.bytes).unwrap().is_new())
        .count();
    assert_eq!(stored, 0, "long decided, as the grant's window says");
    let documents = (0..5_000)
        .map(|at| payer.sign(payer.at(at * 2, 0, 0, 0).into_document(), b""))
        .filter(|one| node.ingest(&one.bytes).unwrap().is_new())
        .count();
    assert!(documents <= CARRY_WINDOW as usize, "{documents}");
}

#[test]
fn items_of_author_without_grant_are_not_stored() {
    let mut node = node();
    let mut stranger = Writer::new(A, 2);
    let before = node.shelf.0.len();
    for _ in 0..50 {
        assert_eq!(node.ingest(&stranger.pay(1).bytes), Some(Status::MissingGrant));
    }
    let pair = [5, 6].map(|minor| stranger.sign(stranger.at(90, 1, 500, minor), b""));
    assert_eq!(node.ingest(&proof(&pair[0], &pair[1])), Some(Status::MissingGrant));
    assert_eq!(node.ingest(&receipt(stranger.id, 2, 1)), Some(Status::MissingGrant));
    let checkpoint = checkpoint_with(stranger.id, 1, |_| {});
    assert_eq!(node.ingest(&checkpoint), Some(Status::MissingGrant));
    assert_eq!(node.ingest(&freeze_with(stranger.id, |_| {})), Some(Status::MissingGrant));
    assert_eq!(node.shelf.0.len(), before);
    assert!(node.author(&stranger.id).is_none());
}

/// However many contradicting entries an author signs, a node stores only one double-spend proof
/// and a bounded number of the entries (invariant I8).
#[test]
#[ignore = "long: a hundred thousand signatures"]
fn contradicting_entry_flood_uses_bounded_storage() {
    let mut node = node();
    let payer = Writer::new(A, 1);
    let (before, key) = (node.shelf.0.len(), author_key(1));
    let mut proven = 0;
    for time in 0..100_000u32 {
        let header = Header {
            version: 1,
            kind: Kind::PAYMENT,
            author: payer.id,
            position: Position::First,
            time,
            serial: hundi_ledger::id::Serial(1),
            amount: amount(5),
            spent_total: amount(5),
            body_hash: body_hash(&id(), b""),
        };
        let entry = Entry::sign(&id(), header, vec![], &key).unwrap();
        let applied = node.replica.apply(VerifiedItem::Entry(entry), &node.shelf);
        proven += usize::from(applied.proven.is_some());
        for change in applied.changes {
            match change {
                Change::Put { key, bytes } => drop(node.shelf.0.insert(key, bytes)),
                Change::Delete { key } => drop(node.shelf.0.remove(&key)),
            }
        }
    }
    assert_eq!(proven, 1);
    let known = node.author(&payer.id).unwrap();
    assert_eq!(known.entries().count(), 0);
    assert_eq!(known.cached().count(), CACHE_ENTRIES_PER_AUTHOR_MAX);
    assert_eq!(node.shelf.0.len() - before, 1 + CACHE_ENTRIES_PER_AUTHOR_MAX, "and the proof");
}

#[test]
fn node_stores_limited_number_of_receipts_per_signer() {
    let mut node = node();
    let signer = author(A, 1);
    for content in 0..=255 {
        assert_eq!(node.ingest(&receipt(signer, 1, content)), Some(Status::Cached));
    }
    assert_eq!(node.replica.receipts().count(), CACHE_RECEIPTS_PER_SIGNER_MAX);
    let stored = node.shelf.0.keys().filter(|key| matches!(key, Key::Receipt(..))).count();
    assert_eq!(stored, CACHE_RECEIPTS_PER_SIGNER_MAX);
}

#[test]
fn conflicting_bank_records_report_fault_and_converge() {
    let one = author(A, 1);
    let pairs = [
        by_id(certificate(A, 2, &[]), certificate(A, 2, &[(1, 9)])),
        by_id(grant(one, 1), grant_with(one, 1, |grant| grant.limit = amount(2_000))),
        by_id(
            checkpoint_with(one, 3, |_| {}),
            checkpoint_with(one, 3, |record| record.salt = [8; 16]),
        ),
        by_id(
            freeze_with(one, |_| {}),
            freeze_with(one, |freeze| freeze.reason = FreezeReason::Decision),
        ),
        by_id(
            bulletin_with(A, 3, START, |_| {}),
            bulletin_with(A, 3, START, |bulletin| bulletin.journal_head = Hash([2; 32])),
        ),
    ];
    for pair in &pairs {
        let fresh = || Node::with(&[certificate(A, 1, &[]), grant(one, 0)]);
        let mut digests = Vec::new();
        for order in [[0, 1], [1, 0]] {
            let mut node = fresh();
            assert_eq!(node.apply(&pair[order[0]]).unwrap().fault, None);
            let applied = node.apply(&pair[order[1]]).unwrap();
            let fault = applied.fault.unwrap();
            assert_eq!(fault.arrived, pair[order[1]]);
            assert_eq!(fault.held, Item::decode(&id(), &pair[order[0]]).unwrap().id());
            digests.push(node.digest());
        }
        assert_eq!(digests[0], digests[1], "whichever came first");
    }
}

/// A node stops replicating an entry that conflicts with the bank's signed settlement outcomes
/// (checkpoint). If a replacement checkpoint has no such conflict, the node must replicate the
/// entry again.
#[test]
fn entry_is_replicated_again_after_bank_replaces_conflicting_checkpoint() {
    let mut payer = Writer::new(A, 1);
    let written: Vec<_> = (0..3).map(|_| payer.pay(10)).collect();
    for salt in 0..32u8 {
        let disputes = checkpoint_with(payer.id, 1, |record| {
            record.salt = [salt; 16];
            record.frontier = Some(Frontier { sequence: 1, hash: Hash([1; 32]) });
            record.live = live(1, 10);
        });
        let admits = checkpoint_with(payer.id, 1, |_| {});
        if by_id(disputes.clone(), admits.clone())[1] != admits {
            continue;
        }
        let (mut a, mut b) = (node(), node());
        b.ingest(&admits).unwrap();
        for one in &written {
            a.ingest(&one.bytes).unwrap();
            b.ingest(&one.bytes).unwrap();
        }
        a.ingest(&disputes).unwrap();
        assert_eq!(a.author(&payer.id).unwrap().cached().count(), 1, "disputed");
        a.ingest(&admits).unwrap();
        assert!(a.core(&payer.id).contains(&1));
        converge(&mut a, &mut b);
        assert_eq!(a.core(&payer.id), [0, 1, 2]);
        return;
    }
    panic!("no salt gave the order");
}

/// A relay must cache a payment that conflicts with an already settled one, even though its
/// sequence number is too old for normal relaying. The payee may have no other way to get it to the
/// bank.
#[test]
fn entry_contradicting_settled_entry_is_cached() {
    let mut payer = Writer::new(A, 1);
    let mut copy = payer.clone();
    let (first, last) = (payer.pay(10), payer.pay(10));
    let (at_name, at_frontier) = (copy.pay(20), copy.pay(20));
    let decided = checkpoint_with(payer.id, 1, |record| {
        record.frontier = Some(Frontier { sequence: 1, hash: last.claim.id });
        record.carry_to = 1 + CARRY_WINDOW;
        record.live = live(1, 20);
        record.names = names(&[(&first.claim, Outcome::Settled)]);
    });
    let mut before = node();
    for item in [&at_name.bytes, &at_frontier.bytes, &decided] {
        assert_eq!(before.ingest(item), Some(Status::Stored));
    }
    let mut after = node();
    assert_eq!(after.ingest(&decided), Some(Status::Stored));
    for one in [&at_name, &at_frontier] {
        assert_eq!(after.ingest(&one.bytes), Some(Status::Cached));
    }
    for one in [&first, &last] {
        assert_eq!(after.ingest(&one.bytes), Some(Status::Decided));
    }
    for node in [&before, &after] {
        let known = node.author(&payer.id).unwrap();
        assert_eq!((known.entries().count(), known.cached().count()), (0, 2));
    }
}

/// A cloned device signs a conflicting version of each of 40 settled payments. The node must cache
/// only a bounded number of them (invariant I8).
#[test]
fn cache_of_entries_contradicting_settled_payments_is_bounded() {
    let mut payer = Writer::new(A, 1);
    let mut copy = payer.clone();
    let decided: Vec<_> = (0..40).map(|_| payer.pay(1)).collect();
    let checkpoint = checkpoint_with(payer.id, 1, |record| {
        record.frontier = Some(Frontier { sequence: 39, hash: decided[39].claim.id });
        record.carry_to = 39 + CARRY_WINDOW;
        record.live = live(1, 40);
        let settled: Vec<_> = decided.iter().map(|one| (&one.claim, Outcome::Settled)).collect();
        record.names = names(&settled);
    });
    let mut node = node();
    node.ingest(&checkpoint).unwrap();
    for time in 0..40 {
        // The cloned device's payments form a valid hash chain, so they conflict only with the
        // payments that the bank settled.
        let status = node.ingest(&copy.pay(2).bytes);
        assert_eq!(status == Some(Status::Cached), time < CACHE_ENTRIES_PER_AUTHOR_MAX);
    }
    let known = node.author(&payer.id).unwrap();
    assert_eq!(
        (known.entries().count(), known.cached().count()),
        (0, CACHE_ENTRIES_PER_AUTHOR_MAX)
    );
}

#[test]
fn cached_debts_make_room_for_evidence() {
    let mut payer = Writer::new(A, 1);
    let mut copy = payer.clone();
    let debts: Vec<_> = (0..20).map(|_| payer.pay(1)).collect();
    let mut node = node();
    node.ingest(&checkpoint_with(payer.id, 1, |record| {
        record.frontier = Some(Frontier { sequence: 19, hash: debts[19].claim.id });
        (record.carry_to, record.live) = (19 + CARRY_WINDOW, live(1, 20));
        let owed = debts.iter().map(|it| (&it.claim, Outcome::Contested));
        record.names = names(&Vec::from_iter(owed));
    }));
    debts.iter().for_each(|it| _ = node.ingest(&it.bytes));
    assert_eq!(node.author(&payer.id).unwrap().cached().count(), CACHE_ENTRIES_PER_AUTHOR_MAX);
    // It has the highest sequence number, so any other entry would outrank it.
    let conflict = (0..20).map(|_| copy.pay(2)).last().unwrap();
    assert_eq!(node.ingest(&conflict.bytes), Some(Status::Cached));
    assert_eq!(node.author(&payer.id).unwrap().cached().count(), CACHE_ENTRIES_PER_AUTHOR_MAX);
}

/// A node gives extra cache slots to a double spender's earlier, unsettled payments, because the
/// bank pays those in full. The 300 entries that the bank has already processed must earn no extra
/// slots.
#[test]
fn double_spend_late_in_log_does_not_enlarge_cache() {
    let payer = Writer::new(A, 1);
    let decided = 300;
    let checkpoint = checkpoint_with(payer.id, 1, |record| {
        record.frontier = Some(Frontier { sequence: decided - 1, hash: Hash([1; 32]) });
        record.carry_to = decided - 1 + CARRY_WINDOW;
        record.salt = marked([7; 16], true);
    });
    let pair = [40, 41].map(|minor| payer.sign(payer.at(decided + 9, 1, 500, minor), b""));
    let mut node = node();
    for item in [checkpoint, proof(&pair[0], &pair[1])] {
        assert_eq!(node.ingest(&item), Some(Status::Stored));
    }
    for sequence in 1..decided {
        let _ = node.ingest(&payer.sign(payer.at(sequence, 1, sequence.into(), 1), b"").bytes);
    }
    let known = node.author(&payer.id).unwrap();
    assert_eq!(known.cached().count(), CACHE_ENTRIES_PER_AUTHOR_MAX);
}

#[test]
fn double_spend_is_detected_even_in_entries_node_discards() {
    let mut payer = Writer::new(A, 1);
    let first = payer.pay(10);
    let settled = payer.pay(10);
    let position = settled.claim.position;
    let other = payer.sign(Header { position, time: 1, ..payer.at(1, 1, 10, 10) }, b"");
    let named = checkpoint_with(payer.id, 1, |record| {
        record.names = names(&[(&settled.claim, Outcome::Settled)]);
    });
    let mut decided = node();
    for item in [&first.bytes, &named, &other.bytes] {
        assert_eq!(decided.ingest(item), Some(Status::Stored));
    }
    let applied = decided.apply(&settled.bytes).unwrap();
    assert_eq!(applied.proven, Some(payer.id), "named by the checkpoint, and contradicted");

    // Each header contradicts the `settled` payment and also breaks a rule: sequence number 41 is
    // too high to be relayed, and 1,000 more exceeds the spending limit.
    for header in [payer.at(41, 1, 5, 3), payer.at(7, 1, 5, 1_000)] {
        let mut node = node();
        node.ingest(&settled.bytes).unwrap();
        let applied = node.apply(&payer.sign(header, b"").bytes).unwrap();
        assert_eq!(applied.proven, Some(payer.id));
        assert!(node.proven(&payer.id));
    }
}

/// A faulty bank signs two certificates with the same number, and nodes keep only the one with the
/// higher id. Records signed with the other certificate's key must be dropped, so that all nodes
/// converge.
#[test]
fn replacing_certificate_drops_records_signed_under_it() {
    let one = author(A, 1);
    let second = online(A, 77);
    let pair = by_id(
        certificate(A, 1, &[]),
        certificate_with(A, 1, &[], |record| record.key = second.public()),
    );
    let [displaced, stays] = pair;
    let key =
        |bytes: &[u8]| if *bytes == certificate(A, 1, &[]) { online(A, 1) } else { online(A, 77) };
    let by =
        |bytes: &[u8], serial| signed(world::grant_record(one, serial), &key(bytes), Item::Grant);
    let mut a = Node::with(&[displaced.clone(), by(&displaced, 0), by(&displaced, 1)]);
    let mut b = Node::with(&[stays.clone(), by(&stays, 0)]);
    assert!(a.author(&one).is_some());
    converge(&mut a, &mut b);
    let known = a.author(&one).unwrap();
    assert_eq!(known.grants().count(), 1);
}

#[test]
fn evicting_oldest_certificate_drops_records_signed_under_it() {
    let one = author(A, 1);
    let last = CERTIFICATES_PER_BANK_MAX as u16 + 1;
    let newest = |node: &mut Node| {
        for number in 2..=last {
            node.ingest(&certificate(A, number, &[])).unwrap();
        }
    };
    let later = grant_with(one, 1, |grant| grant.certificate = last);
    let (mut a, mut b) = (node(), Node::default());
    newest(&mut a);
    newest(&mut b);
    assert!(!a.shelf.0.contains_key(&Key::Certificate(A, 1)), "and its bytes are deleted");
    b.ingest(&later).unwrap();
    converge(&mut a, &mut b);
    assert_eq!(b.author(&one).unwrap().grants().count(), 1);
}

#[test]
fn bank_key_signs_only_records_its_certified_role_allows() {
    let one = author(A, 1);
    let role = |roles| certificate_with(A, 1, &[], |record| record.roles = roles);
    let issue = Node::with(&[role(ROLE_ISSUE)]);
    let settle = Node::with(&[role(ROLE_SETTLE)]);
    let takes = |node: &Node, item: &[u8]| node.clone().ingest(item).is_some();
    for (item, issued) in [
        (grant(one, 0), true),
        (freeze_with(one, |_| {}), true),
        (checkpoint_with(one, 1, |_| {}), false),
        (bulletin_with(A, 1, START, |_| {}), false),
    ] {
        assert_eq!(takes(&issue, &item), issued);
        assert_eq!(takes(&settle, &item), !issued);
    }
    let fast = bulletin_with(A, 2, START + 2 * EPOCH + 1, |_| {});
    assert!(!takes(&settle, &fast), "bank time runs no faster than its epochs");
}

#[test]
fn pruned_entries_are_not_stored_again() {
    let mut node = node();
    let mut payer = Writer::new(A, 1);
    let written: Vec<_> = (0..5).map(|_| payer.pay(10)).collect();
    written.iter().for_each(|one| assert_eq!(node.ingest(&one.bytes), Some(Status::Stored)));
    node.ingest(&checkpoint_at(payer.id, 1, &written[2].claim)).unwrap();
    assert_eq!(node.core(&payer.id), [3, 4]);
    for one in &written[..3] {
        assert_eq!(node.ingest(&one.bytes), Some(Status::Decided));
    }
    assert_eq!(node.core(&payer.id), [3, 4]);
    let entries = node.shelf.0.keys().filter(|key| matches!(key, Key::Entry(..))).count();
    assert_eq!(entries, 2, "and their bytes are gone");
}
