//! Tests of on-disk author state. A replica that evicts and reloads authors, or restarts from
//! stored summaries, must behave like one that keeps everything in memory.

use crate::generate::{self, Coverage, over_seeds};
use crate::world::{
    A, Node, Writer, bulletin_with, certificate, freeze_with, grant, grant_with, id, network,
};
use hundi_ledger::id::AuthorId;
use hundi_ledger::record::item::{Item, Subject};
use hundi_ledger::replica::range::{Positions, Range};
use hundi_ledger::replica::{Key, Replica, Shelf, Status};
use hundi_seeded::SeededRng;
use std::collections::{BTreeMap, BTreeSet};

/// A node that also persists per-author summaries, so that it can be restarted.
#[derive(Clone, Default)]
struct RestartableNode {
    node: Node,
    summaries: BTreeMap<AuthorId, Vec<u8>>,
}

impl RestartableNode {
    fn ingest(&mut self, bytes: &[u8]) -> Option<Status> {
        let status = self.node.ingest(bytes);
        for (author, summary) in self.node.replica.take_summaries(usize::MAX) {
            match summary {
                Some(summary) => drop(self.summaries.insert(author, summary)),
                None => drop(self.summaries.remove(&author)),
            }
        }
        status
    }

    /// Simulates a restart: rebuilds the replica from the stored bank records and author summaries.
    fn restart(&mut self) {
        let mut node = Node { shelf: self.node.shelf.clone(), ..Node::default() };
        let rank = |key: &Key| match key {
            Key::Certificate(..) => Some(0),
            Key::Bulletin(_) => Some(1),
            _ => None,
        };
        let mut banks: Vec<_> =
            self.node.shelf.0.iter().filter_map(|(key, item)| Some((rank(key)?, item))).collect();
        banks.sort_by_key(|(rank, _)| *rank);
        for (_, bytes) in banks {
            assert_eq!(node.ingest(bytes), Some(Status::Stored), "a bank's record that was held");
        }
        assert!(node.replica.take_summaries(usize::MAX).is_empty());
        for (author, summary) in &self.summaries {
            node.replica.restore(*author, summary).unwrap();
        }
        assert_eq!(node.replica.resident(), 0, "nothing is read before it is asked for");
        node.faults = self.node.faults;
        self.node = node;
    }
}

/// Returns a comparable snapshot of the state that a replica keeps in memory even for authors whose
/// records are only on disk.
fn summary_snapshot(replica: &Replica) -> impl PartialEq + std::fmt::Debug + use<> {
    let banks = replica.trust().network().definition().banks.iter().map(|bank| bank.number);
    let banks: Vec<_> =
        banks.map(|bank| (replica.bank_time(bank), replica.freezes_epoch(bank))).collect();
    let (frozen, proven): (Vec<AuthorId>, Vec<AuthorId>) =
        (replica.frozen().copied().collect(), replica.proven().copied().collect());
    let cached: BTreeSet<Key> = replica.cached().map(|(key, _)| key).collect();
    let certified: Vec<_> =
        replica.authors().map(|author| (*author, replica.is_certified(author))).collect();
    (
        (replica.digest(), replica.head_fingerprint(&[7; 32])),
        (replica.elements().collect::<Vec<_>>(), replica.head_elements().collect::<Vec<_>>()),
        (replica.core_len(), replica.entries_len(), banks),
        (frozen, proven, cached, certified),
    )
}

/// Returns one line per author that describes all of its records, for comparison.
fn author_snapshots(node: &Node) -> Vec<String> {
    let mut lines = Vec::new();
    node.replica.for_each_author(&node.shelf, |author, known| {
        let entries: Vec<_> = known.entries().collect();
        let cached: Vec<_> = known.cached().collect();
        let (trust, bank_time) = (node.replica.trust(), node.replica.bank_time(author.bank));
        let certified = known.is_certified(trust, bank_time);
        assert_eq!(certified, node.replica.is_certified(author), "the slot says what is held");
        let grants: Vec<_> = known.grants().map(|held| held.id()).collect();
        lines.push(format!(
            "{author:?} {grants:?} {:?} {:?} {} {entries:?} {cached:?}",
            known.checkpoint().map(|held| held.id()),
            known.freeze().map(|held| held.id()),
            known.proof().is_some(),
        ));
    });
    lines
}

fn assert_same_state(a: &Node, b: &Node, what: &str) {
    assert!(
        summary_snapshot(&a.replica) == summary_snapshot(&b.replica),
        "{what}: what is said of all authors"
    );
    assert_eq!(author_snapshots(a), author_snapshots(b), "{what}: what is held of each");
    let stored = |node: &Node| -> BTreeSet<_> { node.shelf.0.clone().into_iter().collect() };
    let apart: Vec<_> = stored(a).symmetric_difference(&stored(b)).cloned().collect();
    assert_eq!(apart, [], "{what}: what is stored");
    assert_eq!(a.faults, b.faults, "{what}");
}

fn run(rng: &mut SeededRng, items: &generate::Items, shuffled: bool, reached: &mut Coverage) {
    let mut all: Vec<&Vec<u8>> = items.records.iter().chain(&items.entries).collect();
    if shuffled {
        rng.shuffle(&mut all);
    }
    let (mut whole, mut evicting, mut opening) =
        (Node::default(), Node::default(), RestartableNode::default());
    for (at, bytes) in items.base.iter().chain(all).enumerate() {
        // Count test coverage only on `whole`, the reference node that keeps every author in
        // memory.
        generate::ingest(&mut whole, bytes, reached);
        evicting.ingest(bytes);
        opening.ingest(bytes);
        let keep = rng.below(3) as usize;
        for node in [&mut evicting, &mut opening.node] {
            // Evict twice, because a recently accessed author survives one eviction pass.
            (0..2).for_each(|_| node.replica.evict(keep));
            assert!(node.replica.resident() <= keep);
        }
        if rng.one_in(6) {
            opening.restart();
            reached.count("opened again", 1);
        }
        if at % 5 == 0 {
            assert_same_state(&whole, &evicting, "evicted");
            assert_same_state(&whole, &opening.node, "opened");
        }
    }
    assert_same_state(&whole, &evicting, "evicted");
    assert_same_state(&whole, &opening.node, "opened");
    reached.count("cached entry", usize::from(whole.replica.cached().next().is_some()));
    reached.count("proven", usize::from(whole.replica.proven().next().is_some()));
    reached.count("frozen", usize::from(whole.replica.frozen().next().is_some()));
}

const REQUIRED_COVERAGE: [&str; 7] = [
    "contradiction found",
    "missing grant",
    "grant lapsed, dropped or bounded",
    "opened again",
    "cached entry",
    "proven",
    "frozen",
];

#[test]
fn unloading_authors_preserves_behaviour_with_honest_banks() {
    let reached = over_seeds(40, |rng, reached| {
        let items = generate::orderly(rng, reached);
        run(rng, &items, false, reached);
    });
    reached.expect("orderly", &REQUIRED_COVERAGE);
}

#[test]
#[ignore = "long: many random histories"]
fn unloading_authors_preserves_behaviour_with_faulty_banks() {
    let reached = over_seeds(60, |rng, reached| {
        let items = generate::wild(rng, reached);
        run(rng, &items, true, reached);
    });
    reached.expect("wild", &REQUIRED_COVERAGE);
    let more = [
        "entry pruned",
        "certificate dropped",
        "freeze without effect",
        "checkpoint without effect",
    ];
    reached.expect("wild", &more);
}

/// An item store wrapper that records which authors' data is read from storage.
struct RecordingStore<'a>(&'a Node, std::cell::RefCell<BTreeSet<AuthorId>>);

impl Shelf for RecordingStore<'_> {
    fn item(&self, key: &Key) -> Option<Vec<u8>> {
        self.0.shelf.item(key)
    }

    fn items(&self, author: &AuthorId) -> Vec<Vec<u8>> {
        self.1.borrow_mut().insert(*author);
        self.0.shelf.items(author)
    }
}

/// A bank's signed time update must load from storage only the authors whose grants expire by that
/// time. A new bank certificate must load no authors unless it revokes an earlier certificate.
#[test]
fn applying_bank_record_loads_only_affected_authors() {
    let mut node = Node::with(&[certificate(A, 1, &[])]);
    let authors: Vec<AuthorId> = (1..=6).map(|seed| Writer::new(A, seed).id).collect();
    for (at, author) in authors.iter().enumerate() {
        node.ingest(&grant_with(*author, 1, |grant| grant.claim_until += at as u32 * 1_000));
    }
    node.ingest(&freeze_with(authors[3], |_| {}));
    let first = node.author(&authors[0]).unwrap().grants().next().unwrap().claim_until;
    (0..2).for_each(|_| node.replica.evict(0));
    for (bytes, read) in [
        (certificate(A, 2, &[]), 0),
        (bulletin_with(A, 100_001, first, |_| {}), 0),
        (bulletin_with(A, 100_002, first + 1, |_| {}), 1),
        (bulletin_with(A, 100_003, first + 2_001, |_| {}), 2),
        (certificate(A, 3, &[(1, 60)]), 3),
    ] {
        let before = node.clone();
        let counting = RecordingStore(&before, Default::default());
        let item = Item::decode(&network().id(), &bytes).unwrap();
        let item = node.replica.trust().verify(item).unwrap();
        let _ = node.replica.apply(item, &counting);
        assert_eq!(counting.1.borrow().len(), read);
        assert_eq!(node.replica.resident(), 0, "who was read for it is dropped again");
        // Bring the item store up to date for the next iteration.
        let mut again = before.clone();
        again.ingest(&bytes);
        node.shelf = again.shelf;
    }
    assert_eq!(node.replica.authors().len(), 3);
}

/// `authors_in` must return exactly the authors whose hashed ID lies in the given range.
#[test]
fn range_query_returns_only_authors_with_hash_in_range() {
    let positions = Positions::new(&id());
    let mut items = vec![certificate(A, 1, &[])];
    items.extend((1..=40).map(|seed| grant(Writer::new(A, seed).id, 0)));
    let node = Node::with(&items);
    let all: Vec<AuthorId> = node.replica.authors_in(Range::ALL).map(|(id, _)| *id).collect();
    assert_eq!((all.len(), node.replica.core_len()), (40, 40));
    for bits in [0u8, 1, 3, 8, 64] {
        for author in &all {
            let shift = 64 - u32::from(bits);
            let prefix = positions.of(author).checked_shr(shift).unwrap_or(0).checked_shl(shift);
            let range = Range::new(bits, prefix.unwrap_or(0)).unwrap();
            let inside: Vec<AuthorId> =
                all.iter().filter(|other| range.contains(positions.of(other))).copied().collect();
            let found: Vec<AuthorId> = node.replica.authors_in(range).map(|(id, _)| *id).collect();
            assert!(found.contains(author) && found == inside);
        }
    }
    let elements: BTreeMap<Subject, _> = node.replica.elements().collect();
    for (author, element) in node.replica.authors_in(Range::ALL) {
        assert_eq!(elements[&Subject::Author(*author)], *element);
    }
}
