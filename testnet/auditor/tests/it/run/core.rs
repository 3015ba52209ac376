//! Tests of the retention rules in the specification's "What is held" section that the sync test
//! vectors do not cover. Each test counts the log entries that a node must then replicate.

use super::builders::{self, CheckpointFields, Draft, Keys, SignedEntry, Terms};
use super::world::{CLAIM_UNTIL, Person, World, terms};
use hundi_auditor::facts::{Counters, ItemNumber, Moment, NodeFacts};
use hundi_auditor::run::judge;

/// A node that holds one payer's enrolment grant, spending grant and three payments.
struct NodeFixture {
    world: World,
    payer: Person,
    made: Vec<SignedEntry>,
    held: Vec<ItemNumber>,
}

impl NodeFixture {
    fn new(of: &Terms) -> Self {
        let mut world = World::new();
        let [mut payer, payee] = [11, 12].map(|number| world.person(number));
        world.grant(&payer, of);
        let made: Vec<SignedEntry> = (0..3).map(|_| world.pay(&mut payer, &payee, 100)).collect();
        // Which entries are replicated does not depend on honesty, so disable the checks on honest
        // authors.
        world.facts.honest.clear();
        let mut held = world.facts.banks[0].signed.clone();
        held.extend(made.iter().map(|made| world.facts.items.note(&made.bytes)));
        Self { world, payer, made, held }
    }

    fn hold(&mut self, item: &[u8]) {
        let number = self.world.facts.items.note(item);
        self.held.push(number);
    }

    fn checkpoint(&mut self, said: &CheckpointFields<'_>) {
        let number = self.world.checkpoint(&self.payer, said);
        self.held.push(number);
    }

    /// Adds a certificate that authorises `key`, and revokes earlier certificates after the
    /// bulletin numbers in `honours`.
    fn certificate(&mut self, number: u16, key: &Keys, honours: &[(u16, u32)]) {
        let (network, root) = (self.world.network, self.world.root.clone());
        self.hold(&builders::certificate(&network, &root, number, key, honours));
    }

    /// Asserts that the node must replicate `expected` log entries, by finding the highest count
    /// that the auditor accepts.
    #[track_caller]
    fn assert_core_entries(&mut self, expected: u64) {
        let judged = |core_entries| {
            let counters = Counters { core_entries, ..Counters::default() };
            let (core, counters) = (Some(self.held.clone()), Some(counters));
            let node = NodeFacts { honest: true, core, counters, ..NodeFacts::default() };
            let mut facts = self.world.facts.clone();
            (facts.banks, facts.moments) =
                (Vec::new(), vec![Moment { quiet: false, nodes: vec![node] }]);
            judge(&facts).unwrap().is_empty()
        };
        let most = (0..10).filter(|count| judged(*count)).max();
        assert_eq!(most, Some(expected));
    }
}

#[test]
fn only_entries_within_grant_terms_are_replicated() {
    NodeFixture::new(&terms(1, 300, 0)).assert_core_entries(3);
    NodeFixture::new(&terms(1, 200, 0)).assert_core_entries(2);
    NodeFixture::new(&Terms { first_sequence: 1, ..terms(1, 300, 0) }).assert_core_entries(2);
    // Nodes replicate only the 64 sequence numbers that end at the highest `carry_to` of any grant.
    let mut of = NodeFixture::new(&terms(1, 300, 0));
    let (world, payer) = (&mut of.world, &of.payer);
    world.grant(payer, &Terms { first_sequence: 2, ..terms(2, 5, 0) });
    of.held.push(*of.world.facts.banks[0].signed.last().unwrap());
    of.assert_core_entries(1);
}

#[test]
fn entries_expire_after_claim_deadline() {
    let network = World::new();
    for (time, expected) in [(CLAIM_UNTIL, 3), (CLAIM_UNTIL + 1, 0)] {
        let mut of = NodeFixture::new(&terms(1, 300, 0));
        let bulletin = builders::bulletin(&network.network, &of.world.online, 1, time);
        of.hold(&bulletin);
        of.assert_core_entries(expected);
    }
}

#[test]
fn entries_already_processed_by_bank_are_no_longer_replicated() {
    let mut of = NodeFixture::new(&terms(1, 300, 0));
    let ids: Vec<[u8; 32]> = of.made.iter().map(|made| made.id).collect();
    let said = CheckpointFields { number: 1, frontier: None, live: &[], names: &[(2, ids[2], 0)] };
    of.checkpoint(&said);
    of.assert_core_entries(2);
    // Listing a different entry id at that sequence number removes nothing.
    of.checkpoint(&CheckpointFields { number: 2, names: &[(2, ids[1], 0)], ..said });
    of.assert_core_entries(3);
    of.checkpoint(&CheckpointFields {
        number: 3,
        frontier: Some((1, ids[1])),
        live: &[],
        names: &[],
    });
    of.assert_core_entries(1);
}

#[test]
fn new_bank_certificate_can_revoke_records_signed_under_old_one() {
    for (epoch_last, expected) in [(1, 3), (0, 0)] {
        let mut of = NodeFixture::new(&terms(1, 300, 0));
        let online = of.world.online.clone();
        of.certificate(2, &online, &[(1, epoch_last)]);
        of.assert_core_entries(expected);
    }
    // A bank checkpoint that covers the log up to the last payment leaves no entries to replicate.
    let mut of = NodeFixture::new(&terms(1, 300, 0));
    let frontier = Some((2, of.made[2].id));
    of.checkpoint(&CheckpointFields { number: 1, frontier, live: &[], names: &[] });
    of.assert_core_entries(0);
}

#[test]
#[ignore = "long: exceeds the record limits"]
fn oldest_certificates_and_grants_are_evicted_at_capacity() {
    let mut of = NodeFixture::new(&terms(1, 300, 0));
    let online = of.world.online.clone();
    for number in 2..=16 {
        of.certificate(number, &online, &[]);
    }
    of.assert_core_entries(3);
    // The seventeenth certificate evicts the first, along with the records signed under it.
    of.certificate(17, &online, &[]);
    of.assert_core_entries(0);

    let mut of = NodeFixture::new(&terms(1, 300, 0));
    for serial in 2..=65 {
        of.assert_core_entries(3);
        of.world.grant(&of.payer, &terms(serial, 5, 0));
        of.held.push(*of.world.facts.banks[0].signed.last().unwrap());
    }
    of.assert_core_entries(0);
}

/// Of two certificates with the same number, the one with the higher id is retained. Records signed
/// under the other are dropped.
#[test]
fn replacing_certificate_drops_records_signed_under_it() {
    let mut seen = [false; 2];
    for other in 20..40 {
        let mut of = NodeFixture::new(&terms(1, 300, 0));
        let id =
            |bytes: &[u8]| hundi_auditor::records::Item::read(&of.world.network, bytes).unwrap().id;
        let other = Keys::new(1, [other; 32]);
        let (network, root) = (of.world.network, of.world.root.clone());
        let second = builders::certificate(&network, &root, 1, &other, &[]);
        let first = builders::certificate(&network, &root, 1, &of.world.online, &[]);
        let displaced = id(&second) > id(&first);
        seen[usize::from(displaced)] = true;
        of.hold(&second);
        of.assert_core_entries(if displaced { 0 } else { 3 });
        // With a grant under each certificate, the entries are replicated whichever certificate
        // wins.
        let sealing = of.world.bank_sealing;
        let again = builders::grant(&network, &other, &of.payer.keys, &sealing, &terms(1, 300, 0));
        of.hold(&again);
        of.assert_core_entries(3);
    }
    assert_eq!(seen, [true; 2]);
}

#[test]
fn only_authors_first_64_non_payment_entries_are_replicated() {
    let mut of = NodeFixture::new(&terms(1, 300, 0));
    for (sequence, expected) in [(0, 4), (63, 5), (64, 5)] {
        let previous = [u8::from(sequence > 0); 32];
        let draft = Draft { kind: 0x81, sequence, previous, spent_total: 0, ..of.payer.next(1, 0) };
        let made = of.world.sign(&of.payer.keys, &draft, &[]);
        of.hold(&made.bytes);
        of.assert_core_entries(expected);
    }
}
