//! Power-cut workload for the bank's journal. A real bank produces a deterministic sequence of
//! atomic commits (units of work), so the checker can recompute the expected contents. The commits
//! enrol customers and settle payments; some are large enough to span several store batches.

use super::workload::{Failure, Model, VerifiedStore, Workload};
use super::writer::WriterProgress;
use anyhow::{Context, Result};
use hundi_gateway_runtime::recovery::verify::{audit_events, stated_head};
use hundi_gateway_storage::journal::embedded::{Embedded, Options};
use hundi_gateway_storage::journal::{AccountRow, JournalStore, StoreError, Unit};
use hundi_journal::account::CustomerId;
use hundi_journal::bank::{Bank, Profile};
use hundi_journal::event::Event;
use hundi_journal::input::{GrantTerms, Input, Keys, Operation, OperationKind};
use hundi_ledger::money::Amount;
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::Key;
use hundi_node::store::{Store, StoreOptions};
use hundi_people::{BANK, Person, network, rupees};
use hundi_seeded::SeededRng;
use std::collections::BTreeMap;
use std::path::Path;

/// Start time of the bank, in Unix seconds.
const START: u32 = 1_000_000;
/// Maximum store batch size, in bytes. Small, so that large commits span several batches and a
/// power cut can fall between them.
const BATCH_BYTES_MAX: usize = 16 * 1024;
/// The payer's offline spending limit, in minor units.
const LIMIT_MINOR: u64 = 1_000_000_000;
/// One in this many commits opens more accounts than fit in a single batch.
const LARGE_UNIT_EVERY: u64 = 13;
/// Number of accounts opened by an oversized commit.
const LARGE_UNIT_ACCOUNTS: u8 = 24;
/// One in this many commits also signs a bulletin (the bank's heartbeat).
const BULLETIN_EVERY: u64 = 5;

/// A bank driven by a deterministic script.
struct Scenario {
    bank: Bank,
    keys: Keys,
    payer: Person,
    payee: Person,
    done: u64,
}

impl Scenario {
    fn new() -> Result<Self> {
        let network = network("power cut", START, 60, &[secrets()]);
        let person = |seed| Person::new(network.id(), secrets().sealing().public(), seed);
        let (payer, payee) = (person(5), person(6));
        let bank = Bank::new(network, BANK, Profile::default()).context("a bank")?;
        Ok(Self { bank, keys: secrets().keys(), payer, payee, done: 0 })
    }

    /// Runs the next step of the script, and returns its commit.
    fn next(&mut self) -> Result<Unit> {
        self.done += 1;
        let n = self.done;
        let mut unit = Unit::default();
        if n == 1 {
            self.initialise(&mut unit)?;
        } else if n.is_multiple_of(LARGE_UNIT_EVERY) {
            for one in 0..LARGE_UNIT_ACCOUNTS {
                let mut id = [one; 16];
                id[..8].copy_from_slice(&n.to_be_bytes());
                self.open(&mut unit, CustomerId(id))?;
                let (network, bank) = (self.bank.network().id(), secrets().sealing().public());
                let person = Person::of_seed(network, bank, random_bytes(n << 8 | u64::from(one)));
                self.enrol(&mut unit, CustomerId(id), &person)?;
            }
        } else {
            let count = 1 + n % 8;
            let items = (0..count).map(|_| self.payer.pay(&self.payee, 1 + n % 100).item).collect();
            self.handle(&mut unit, Input::Submit { items })?;
        }
        if n.is_multiple_of(BULLETIN_EVERY) {
            self.handle(&mut unit, Input::Bulletin)?;
        }
        Ok(unit)
    }

    /// Builds the first commit: the bank's certificates, the payer with a spending grant, and the
    /// payee.
    fn initialise(&mut self, unit: &mut Unit) -> Result<()> {
        let network = self.bank.network().id();
        for input in secrets().founding(&network) {
            self.handle(unit, input)?;
        }
        let (payer, payee) = (CustomerId([1; 16]), CustomerId([2; 16]));
        for customer in [payer, payee] {
            self.open(unit, customer)?;
        }
        for (customer, seed) in [(payer, 5), (payee, 6)] {
            let person = Person::new(network, secrets().sealing().public(), seed);
            self.enrol(unit, customer, &person)?;
        }
        let amount = Amount::new(LIMIT_MINOR)?;
        let kind = OperationKind::Fund(payer);
        let operation = Operation { kind, currency: rupees(), amount, reference: [7; 16] };
        self.handle(unit, Input::Operate(operation))?;
        let (author, terms) = (self.payer.author.key, GrantTerms::prefunded(amount));
        self.handle(unit, Input::IssueGrant { author, terms })
    }

    fn open(&mut self, unit: &mut Unit, customer: CustomerId) -> Result<()> {
        self.handle(unit, Input::OpenCustomer { customer })?;
        let row = AccountRow { name: customer.to_string(), currency: rupees() };
        unit.accounts.push((customer, row));
        Ok(())
    }

    fn enrol(&mut self, unit: &mut Unit, customer: CustomerId, person: &Person) -> Result<()> {
        let (key, sealing) = (person.author.key, person.sealing.public());
        let currency = rupees();
        let enrol = Input::Enrol { customer, key, sealing, currency, display_name: None };
        self.handle(unit, enrol)
    }

    /// Applies one input, with time and entropy derived from the position in the script.
    fn handle(&mut self, unit: &mut Unit, input: Input) -> Result<()> {
        let at = self.bank.events();
        let entropy = random_bytes(at);
        let outputs = self.bank.handle(u64::from(START) + self.done, entropy, input, &self.keys)?;
        unit.events.extend(outputs.events);
        unit.records.extend(outputs.records);
        Ok(())
    }
}

/// Derives 32 pseudorandom bytes from a number.
fn random_bytes(number: u64) -> [u8; 32] {
    SeededRng::new(number).bytes()
}

/// Returns the test bank's signing and decryption keys.
fn secrets() -> hundi_people::Bank {
    hundi_people::Bank::new(BANK, [4, 1, 2, 3])
}

fn options(store: StoreOptions) -> Options {
    Options { store, batch_bytes_max: BATCH_BYTES_MAX }
}

/// Appends the scripted commits to a journal.
pub(super) struct JournalWorkload {
    scenario: Scenario,
    journal: Embedded,
}

impl JournalWorkload {
    /// Opens the journal, and fast-forwards the script to match it.
    pub(super) fn open(dir: &Path, store: StoreOptions) -> Result<Self> {
        let mut scenario = Scenario::new()?;
        let network = scenario.bank.network().id();
        let journal = Embedded::open_with(dir, network, options(store))?;
        let events = journal.events()?.len() as u64;
        while scenario.bank.events() < events {
            scenario.next()?;
        }
        Ok(Self { scenario, journal })
    }
}

impl Workload for JournalWorkload {
    fn done(&self) -> u64 {
        self.scenario.done
    }

    fn write(&mut self) -> Result<bool> {
        let unit = self.scenario.next()?;
        self.journal.append(&unit)?;
        Ok(false)
    }
}

/// Model of the journal's expected contents.
pub(super) struct JournalModel {
    scenario: Scenario,
    events: Vec<Event>,
    records: BTreeMap<Key, Vec<u8>>,
    accounts: BTreeMap<CustomerId, AccountRow>,
}

impl JournalModel {
    /// Creates the model of an empty journal.
    pub(super) fn new() -> Result<Self> {
        let (events, records) = (Vec::new(), BTreeMap::new());
        Ok(Self { scenario: Scenario::new()?, events, records, accounts: BTreeMap::new() })
    }

    /// Advances the script until the model has at least `events` events.
    fn advance_to(&mut self, events: u64) -> Result<()> {
        while self.scenario.bank.events() < events {
            let unit = self.scenario.next()?;
            let network = self.scenario.bank.network().id();
            for record in unit.records {
                let key = Key::of(&Item::decode(&network, &record)?);
                self.records.insert(key, record);
            }
            self.events.extend(unit.events);
            self.accounts.extend(unit.accounts);
        }
        Ok(())
    }

    /// Compares the journal with the model and audits it. Returns the first discrepancy, if any.
    fn compare(&self, journal: &Embedded, events: &[Event]) -> Result<Option<String>> {
        if events != self.events {
            return Ok(Some(format!("{} events, not those of whole units", events.len())));
        }
        let (mut held, mut records) = (journal.records()?, Vec::from_iter(self.records.values()));
        held.sort_unstable();
        records.sort_unstable();
        if !held.iter().eq(records) {
            return Ok(Some("the records are not those of the events".to_owned()));
        }
        if BTreeMap::from_iter(journal.accounts()?) != self.accounts {
            return Ok(Some("the customers' rows are not those of the events".to_owned()));
        }
        let network = self.scenario.bank.network();
        let mut bank = Bank::new(network.clone(), BANK, Profile::default()).context("a bank")?;
        events.iter().try_for_each(|event| bank.apply(event))?;
        let held = Some((bank.events(), bank.journal_head()));
        let stated = stated_head(journal, &network.id(), BANK)?;
        let audited = audit_events(events, network.id(), BANK, held, stated);
        Ok((!audited.ok()).then(|| audited.findings.join("; ")))
    }
}

impl Model for JournalModel {
    fn done(&self) -> u64 {
        self.scenario.done
    }

    fn verify(&mut self, dir: &Path, progress: &WriterProgress) -> Result<VerifiedStore, Failure> {
        let network = self.scenario.bank.network().id();
        let unopened = |error: StoreError| Failure::Unopened(error.to_string());
        let opened = Embedded::open_with(dir, network, options(StoreOptions::default()));
        let journal = opened.map_err(unopened)?;
        let events = journal.events().map_err(unopened)?;
        if (events.len() as u64) < self.scenario.bank.events() {
            let before = self.scenario.bank.events();
            return Err(Failure::Lost(format!("{} events, there were {before}", events.len())));
        }
        self.advance_to(events.len() as u64)?;
        progress.check_batch_count(self.scenario.done)?;
        if let Some(finding) = self.compare(&journal, &events)? {
            return Err(Failure::Contradiction(finding));
        }
        let opened = journal.opened().clone();
        drop(journal);
        let (store, _) = Store::open(dir, StoreOptions::default())
            .map_err(|error| Failure::Unopened(error.to_string()))?;
        Failure::from_check(&store)?;
        Ok(VerifiedStore { done: self.scenario.done, opened })
    }
}
