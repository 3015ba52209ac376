//! Conformance suite for storage engines: black-box tests of the [`JournalStore`] contract. The
//! caller supplies a function that always opens the same, initially empty journal. A contract
//! violation panics.
#![allow(clippy::unwrap_used)]

pub mod gateway;
pub mod shared;

use gateway::TestGateway;
use hundi_gateway_storage::fixtures::{self, Person, SeededRng, currency, founding, network};
use hundi_gateway_storage::journal::{AccountRow, JournalStore, Snapshot, Unit};
use hundi_journal::account::CustomerId;
use hundi_journal::event::{Change, Event};
use hundi_journal::input::Input;
use hundi_journal::news::Cursor;
use hundi_journal::past::Topic;
use hundi_journal::renewal::RenewalSettings;
use hundi_ledger::id::{Hash, PublicKey, Serial};
use hundi_ledger::money::Amount;
use hundi_ledger::record::freeze::FreezeReason;
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::Key;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Opens or reopens the journal under test. Earlier handles are dropped before each call.
pub type Open<'a> = &'a dyn Fn() -> Arc<dyn JournalStore>;

/// The size of the largest test snapshot.
const SNAPSHOT_BYTES: usize = 3 << 20;
/// Journal events in the largest test commit, about 3 MB in total.
const LARGE_EVENTS: u64 = 100;
/// Customer rows in the largest test commit, about 3 MB in total.
const LARGE_ACCOUNTS: u32 = 1_000;
/// The number of customers in the random workload.
const CUSTOMERS: u32 = 12;

/// The reference model: the expected contents of the store.
#[derive(Default)]
struct Model {
    events: Vec<Event>,
    records: BTreeMap<Key, Vec<u8>>,
    accounts: BTreeMap<CustomerId, AccountRow>,
    snapshot: Option<Snapshot>,
    archived: u64,
}

/// Checks durability under a random workload with simulated crashes. The store must hold exactly
/// the acknowledged commits, in order, and index lookups must match a full scan.
pub fn keeps_what_it_acknowledged(seed: u64, steps: usize, open: Open<'_>) {
    let mut rng = SeededRng::new(seed);
    let mut customers: Vec<Person> = (0..CUSTOMERS).map(Person::new).collect();
    let mut model = Model::default();
    let mut gateway = TestGateway::load(open()).unwrap();
    let joining = customers.iter().flat_map(Person::joining);
    let inputs: Vec<Input> = founding().into_iter().chain(joining).collect();
    step(&mut gateway, &mut model, &mut rng, &inputs);
    for _ in 0..steps {
        match rng.below(8) {
            0..=3 => {
                let many = if rng.below(8) == 0 { 300 } else { 5 };
                let inputs: Vec<Input> =
                    (0..1 + rng.below(many)).map(|_| input(&mut rng, &mut customers)).collect();
                step(&mut gateway, &mut model, &mut rng, &inputs);
            }
            4 => {
                // Simulate a crash after processing an input but before committing it.
                let mut lost = gateway.bank.clone();
                assert_eq!(gateway.journal.begin(lost.events()).unwrap(), []);
                let input = input(&mut rng, &mut customers.clone());
                let done =
                    lost.handle(u64::from(fixtures::NOW), rng.bytes(), input, &fixtures::keys());
                gateway.journal.write_ahead(&done.unwrap_or_default().events);
                drop((lost, gateway));
                gateway = TestGateway::load(open()).unwrap();
            }
            5 => {
                if let Some(page) = gateway.bank.turn_page() {
                    gateway.journal.archive(&page).unwrap();
                    // Index the same events again. This must have no effect, since another gateway
                    // may index them too.
                    gateway.journal.archive(&page).unwrap();
                    gateway.bank.let_go(page.last());
                    model.archived = page.last();
                }
            }
            6 => {
                gateway.journal.begin(gateway.bank.events()).unwrap();
                gateway.journal.append(&Unit::default()).unwrap();
                if model.archived == gateway.bank.events() {
                    let snapshot =
                        Snapshot { last: model.archived, bytes: gateway.bank.snapshot() };
                    gateway.journal.save(&snapshot).unwrap();
                    model.snapshot = Some(snapshot);
                }
            }
            _ => {
                let before = (gateway.bank.events(), gateway.bank.journal_head());
                drop(gateway);
                gateway = TestGateway::load(open()).unwrap();
                assert_eq!((gateway.bank.events(), gateway.bank.journal_head()), before);
            }
        }
        model.check(&*gateway.journal, &mut rng);
    }
    check_payee_cursors(&*gateway.journal);
    check_standing_limits(&*gateway.journal);
    check_record_deletion(&*gateway.journal, &mut model);
    saves_large_snapshots(&mut gateway, &mut model, &mut rng);
    append_large_unit(&mut gateway, &mut model);
    drop(gateway);
    model.check(&*open(), &mut rng);
}

/// Generates a random command for the bank's state machine, usually a batch of payments. The bank
/// rejects some commands.
fn input(rng: &mut SeededRng, customers: &mut [Person]) -> Input {
    let (at, to) = (rng.below(customers.len()), rng.below(customers.len()));
    let payee = customers[to].clone();
    let author = customers[at].author.key;
    match rng.below(40) {
        0 => Input::Freeze { author, reason: FreezeReason::Lost },
        1 => Input::Bulletin,
        2 => {
            // A double spend: two payments at the same log position.
            let one = customers[at].clone().pay(&payee, 3).item;
            Input::Submit { items: vec![one, customers[at].pay(&payee, 4).item] }
        }
        _ => {
            let items = (0..1 + rng.below(3)).map(|_| customers[at].pay(&payee, 1).item);
            Input::Submit { items: items.collect() }
        }
    }
}

/// Applies inputs as one unit of work to both the store and the reference model.
fn step(gateway: &mut TestGateway, model: &mut Model, rng: &mut SeededRng, inputs: &[Input]) {
    assert_eq!(
        gateway.journal.begin(gateway.bank.events()).unwrap(),
        [],
        "there is no other writer"
    );
    let mut unit = Unit::default();
    for (at, input) in inputs.iter().enumerate() {
        // Send the first half of the events through `write_ahead` and leave the rest to `append`,
        // to test both write paths.
        let ahead = at < inputs.len() / 2;
        let now = u64::from(fixtures::NOW);
        let outputs = gateway.bank.handle(now, rng.bytes(), input.clone(), &fixtures::keys());
        let outputs = outputs.unwrap_or_default();
        if ahead {
            gateway.journal.write_ahead(&outputs.events);
        }
        unit.events.extend(outputs.events);
        unit.records.extend(outputs.records);
    }
    if rng.below(3) == 0 {
        let customer = CustomerId([rng.below(5) as u8; 16]);
        let name = format!("\0 {}", rng.below(1_000));
        unit.accounts.push((customer, AccountRow { name, currency: currency() }));
    }
    gateway.journal.append(&unit).unwrap();
    for record in unit.records {
        let key = Key::of(&Item::decode(&network().id(), &record).unwrap());
        model.records.insert(key, record);
    }
    model.events.extend(unit.events);
    model.accounts.extend(unit.accounts);
}

/// Checks that snapshots of the bank's state read back unchanged, including an empty one and one
/// too large for a single database row or write batch.
fn saves_large_snapshots(gateway: &mut TestGateway, model: &mut Model, rng: &mut SeededRng) {
    let last = model.snapshot.as_ref().map_or(0, |snapshot| snapshot.last);
    for (last, length) in [(last + 1, SNAPSHOT_BYTES + 1), (last + 2, 0), (last + 3, 1_000_000)] {
        let bytes = rng.bytes().into_iter().cycle().take(length).collect();
        let snapshot = Snapshot { last, bytes };
        gateway.journal.save(&snapshot).unwrap();
        assert_eq!(gateway.journal.snapshot().unwrap().as_ref(), Some(&snapshot));
        model.snapshot = Some(snapshot);
    }
}

/// Checks that each payee's cursor (the last journal event scanned for payments to notify it of) is
/// stored independently.
fn check_payee_cursors(journal: &dyn JournalStore) {
    let key = |number| Person::new(number).author.key;
    let cursor = |told, open: &[u8]| {
        let open = open.iter().map(|id| (Hash([*id; 32]), told)).collect();
        Cursor { told, open }
    };
    let moves = [
        vec![(key(1), cursor(5, &[])), (key(2), cursor(300, &[7, 8]))],
        vec![(key(1), cursor(256, &[3]))],
        vec![(key(1), cursor(257, &[]))],
    ];
    for moved in moves {
        journal.move_cursors(&moved).unwrap();
        for (key, cursor) in moved {
            assert_eq!(journal.cursor(&key).unwrap(), Some(cursor));
        }
    }
    assert_eq!(journal.cursor(&key(2)).unwrap(), Some(cursor(300, &[7, 8])));
    assert_eq!(journal.cursor(&key(3)).unwrap(), None);
    let last = journal.events().unwrap().pop().unwrap();
    assert_eq!(journal.decided_at(last.number).unwrap(), Some(last.at));
    assert_eq!(journal.decided_at(last.number + 1).unwrap(), None);
}

/// Checks that deleting records removes exactly those, even if some do not exist. An engine that
/// cannot delete must keep them all.
fn check_record_deletion(journal: &dyn JournalStore, model: &mut Model) {
    let grant = |number| Key::Grant(Person::new(number).author, Serial(1));
    let keys = [grant(0), grant(1), grant(CUSTOMERS)];
    for _repeat in 0..2 {
        if journal.delete_records(&keys).unwrap() {
            model.records.retain(|key, _| !keys.contains(key));
            assert_eq!(journal.record(&keys[0]).unwrap(), None);
        }
        model.check_records(journal);
    }
}

/// Checks compare-and-swap updates of devices' offline spending limits.
fn check_standing_limits(journal: &dyn JournalStore) {
    let key = |number| Person::new(number).author.key;
    let limit = |minor| RenewalSettings {
        limit: Amount::new(minor).unwrap(),
        ..RenewalSettings::default()
    };
    assert!(journal.set_standing(&key(1), None, limit(5)).unwrap());
    assert!(!journal.set_standing(&key(1), None, limit(6)).unwrap());
    assert!(!journal.set_standing(&key(1), Some(limit(6)), limit(7)).unwrap());
    assert!(journal.set_standing(&key(1), Some(limit(5)), limit(7)).unwrap());
    let requested = journal.change_standing(&key(2), |it| it.ask(Amount::MAX, 0)).unwrap();
    assert_eq!(journal.standings(Some(&[key(3), key(2)])).unwrap(), [(key(2), requested)]);
    let mut all = journal.standings(None).unwrap();
    all.sort_unstable_by_key(|(_, stored)| stored.limit);
    assert_eq!(all, [(key(2), requested), (key(1), limit(7))]);
    journal.change_standing(&key(2), |it| it.allow(Amount::ZERO, 0)).unwrap();
    assert_eq!([1, 2].map(|it| journal.refused(&key(it))), [Amount::ZERO, Amount::MAX]);
    check_standing_pages(journal);
}

/// Checks that pages of limits and of unanswered requests agree with the whole list.
fn check_standing_pages(journal: &dyn JournalStore) {
    assert_eq!(journal.standings_after(None, true, 9).unwrap(), []);
    // The amounts differ in different bytes, and the keys fill several pages of an index.
    let amounts = [0, 255, 256, 70_000, 1 << 40].map(|it| Amount::new(it).unwrap());
    for number in 0..250 {
        let [limit, wish, refused] = [1, 5, 25].map(|it| amounts[usize::from(number / it % 5)]);
        let to = RenewalSettings { limit, wish, refused, ..RenewalSettings::default() };
        assert!(journal.set_standing(&PublicKey([number; 32]), None, to).unwrap());
    }
    for only_requests in [false, true] {
        let mut expected = journal.standings(None).unwrap();
        expected.retain(|(_, it)| !only_requests || it.unanswered().is_some());
        expected.sort_unstable_by_key(|(key, _)| *key);
        let mut read: Vec<(PublicKey, RenewalSettings)> = Vec::new();
        for chunk in expected.chunks(7).chain([&[][..]]) {
            let after = read.last().map(|(key, _)| *key);
            let page = journal.standings_after(after.as_ref(), only_requests, 7).unwrap();
            assert_eq!(page, chunk);
            read.extend(page);
        }
    }
}

/// Commits several megabytes at once, as happens when a large bank's lost journal is rebuilt.
fn append_large_unit(gateway: &mut TestGateway, model: &mut Model) {
    let last_event = gateway.bank.events();
    let event = |number| {
        let change = Change::FaultFound { item: vec![5; 30_000], id: Hash([6; 32]) };
        Event { number, at: u64::from(fixtures::NOW), transactions: Vec::new(), change }
    };
    let account = |number: u32| {
        let customer = Person::new(number).customer;
        (customer, AccountRow { name: "x".repeat(3_000), currency: currency() })
    };
    let unit = Unit {
        events: (last_event + 1..=last_event + LARGE_EVENTS).map(event).collect(),
        records: model.records.values().cloned().collect(),
        accounts: (0..LARGE_ACCOUNTS).map(account).collect(),
    };
    assert_eq!(gateway.journal.begin(last_event).unwrap(), []);
    gateway.journal.append(&unit).unwrap();
    model.events.extend(unit.events);
    model.accounts.extend(unit.accounts);
}

impl Model {
    fn check(&self, journal: &dyn JournalStore, rng: &mut SeededRng) {
        let (from, count) = (rng.below(self.events.len() + 2), rng.below(self.events.len() + 2));
        for (from, count) in [(1, usize::MAX), (from, count + 1)] {
            let mut read = Vec::new();
            let visit = &mut |event| {
                read.push(event);
                read.len() < count
            };
            journal.read(from as u64, visit).unwrap();
            let expected = self.events.iter().skip(from.saturating_sub(1)).take(count);
            assert!(read.iter().eq(expected), "events from {from} on");
        }
        assert_eq!(journal.snapshot().unwrap(), self.snapshot);
        assert_eq!(journal.archived().unwrap(), self.archived);
        self.check_records(journal);
        let accounts: BTreeMap<CustomerId, AccountRow> =
            journal.accounts().unwrap().into_iter().collect();
        assert_eq!(accounts, self.accounts);
        for customer in (0..6).map(|seed| CustomerId([seed; 16])) {
            let stored = self.accounts.get(&customer).cloned();
            assert_eq!(journal.account(&customer).unwrap(), stored);
        }
        for _ in 0..4 {
            self.check_archive(journal, rng);
        }
        assert!(journal.sound().is_ok());
    }

    fn check_records(&self, journal: &dyn JournalStore) {
        let records = journal.records().unwrap();
        let certificates = records.iter().map(|record| {
            matches!(Item::decode(&network().id(), record), Ok(Item::Certificate(_)))
        });
        assert!(certificates.is_sorted_by(|a, b| a >= b), "certificates are first");
        let (held, expected): (BTreeSet<_>, BTreeSet<_>) =
            (records.iter().collect(), self.records.values().collect());
        assert!(held == expected && records.len() == expected.len(), "the newest of every record");
        for (key, record) in &self.records {
            assert_eq!(journal.record(key).unwrap().as_ref(), Some(record));
            assert!(!journal.holds(key, &record[1..]));
        }
        let unknown_key = Key::Checkpoint(Person::new(CUSTOMERS).author);
        assert_eq!(journal.record(&unknown_key).unwrap(), None);
    }

    /// Compares the store's index lookups with the reference model. The lookup key (topic) is taken
    /// from a random event, or matches no event.
    fn check_archive(&self, journal: &dyn JournalStore, rng: &mut SeededRng) {
        let network = network().id();
        let mut topics = vec![Topic::Customer(CustomerId([9; 16])), Topic::Operation([9; 16])];
        if let Some(event) = self.events.get(rng.below(self.events.len())) {
            event.topics(&network, |topic| topics.push(topic));
        }
        let topic = topics[rng.below(topics.len())];
        let before = 1 + rng.below(self.archived as usize + 1) as u64;
        let before = if rng.below(2) == 0 { before } else { self.archived + 1 };
        let max = if rng.below(2) == 0 { usize::MAX } else { rng.below(9) };
        let about = self.events.iter().rev().filter(|event| event.number < before);
        let about = about.filter(|event| event.is_about(&network, &topic)).take(max);
        let found = journal.about(&topic, before, max);
        assert!(found.iter().eq(about), "{topic:?} before {before}, {max} at most");
        let about =
            self.events.iter().filter(|event| (before..=self.archived).contains(&event.number));
        let about = about.filter(|event| event.is_about(&network, &topic)).take(max);
        let mut found = journal.since(&topic, before - 1, max);
        // A storage engine may, but need not, return events that `archive` has not indexed yet, so
        // ignore those.
        found.retain(|event| event.number <= self.archived);
        assert!(found.iter().eq(about), "{topic:?} from {before} on, {max} at most");
    }
}
