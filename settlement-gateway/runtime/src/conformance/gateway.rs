//! A minimal gateway for testing storage engines. Its in-memory bank replays the journal, processes
//! inputs under the write lock, and reloads after transient errors.

use crate::bank::archiver::LoadError;
use hundi_gateway_storage::fixtures::{BANK, NOW, keys, network};
use hundi_gateway_storage::journal::replay::apply_event;
use hundi_gateway_storage::journal::{JournalStore, Snapshot, StoreError, Unit};
use hundi_journal::bank::{Bank, Profile};
use hundi_journal::event::Event;
use hundi_journal::input::{Input, Keys};
use hundi_journal::output::{Outputs, Verdict};
use hundi_journal::past::EventHistory;
use std::collections::BTreeSet;
use std::sync::Arc;

/// A test gateway: an in-memory bank and its journal.
pub struct TestGateway {
    /// The store under test.
    pub journal: Arc<dyn JournalStore>,
    /// The bank's state after the events applied so far.
    pub bank: Bank,
    /// The bank-signed records, such as certificates, that a real gateway would have published to
    /// devices. Includes those signed by the bank's other gateways.
    pub published: BTreeSet<Vec<u8>>,
    keys: Keys,
}

impl TestGateway {
    /// Loads the bank's state from the journal.
    ///
    /// # Errors
    /// Fails if the journal cannot be read.
    pub fn load(journal: Arc<dyn JournalStore>) -> Result<Self, StoreError> {
        let (bank, published) = load(&journal)?;
        Ok(Self { journal, bank, published, keys: keys() })
    }

    /// Runs commands on the bank and commits their events atomically. After a transient storage
    /// error, reloads the bank and resubmits them all, as clients would.
    ///
    /// # Errors
    /// Fails on a permanent storage error.
    pub fn decide(
        &mut self,
        entropy: [u8; 32],
        inputs: &[Input],
    ) -> Result<Vec<Outputs>, StoreError> {
        loop {
            match self.try_decide(entropy, inputs) {
                Err(error) if error.is_passing() => self.reload()?,
                done => return done,
            }
        }
    }

    fn reload(&mut self) -> Result<(), StoreError> {
        loop {
            match load(&self.journal) {
                Err(error) if error.is_passing() => {}
                done => {
                    let (bank, records) = done?;
                    self.bank = bank;
                    self.published.extend(records);
                    return Ok(());
                }
            }
        }
    }

    /// Like [`TestGateway::decide`], but without retries.
    ///
    /// # Errors
    /// See [`StoreError`]. The bank must be reloaded after an error.
    pub fn try_decide(
        &mut self,
        entropy: [u8; 32],
        inputs: &[Input],
    ) -> Result<Vec<Outputs>, StoreError> {
        loop {
            let new_units = self.journal.news(self.bank.events())?;
            if new_units.is_empty() {
                break;
            }
            self.follow(new_units)?;
        }
        let new_units = self.journal.begin(self.bank.events())?;
        self.follow(new_units)?;
        let (mut unit, mut results) = (Unit::default(), Vec::new());
        for input in inputs {
            // A rejected input produces no events.
            let decided = self.bank.handle(u64::from(NOW), entropy, input.clone(), &self.keys);
            let outputs = decided.unwrap_or_default();
            self.journal.write_ahead(&outputs.events);
            unit.events.extend(outputs.events.iter().cloned());
            unit.records.extend(outputs.records.iter().cloned());
            results.push(outputs);
        }
        self.journal.append(&unit)?;
        self.published.extend(unit.records);
        Ok(results)
    }

    /// Submits encoded protocol messages, such as offline payments, for settlement and returns the
    /// result for each.
    ///
    /// # Errors
    /// See [`TestGateway::decide`].
    pub fn submit(
        &mut self,
        entropy: [u8; 32],
        items: &[&[u8]],
    ) -> Result<Vec<Verdict>, StoreError> {
        let items = items.iter().map(|item| item.to_vec()).collect();
        let mut results = self.decide(entropy, &[Input::Submit { items }])?;
        Ok(results.pop().map(|outputs| outputs.verdicts).unwrap_or_default())
    }

    /// Indexes recent events, drops them from memory and saves a snapshot, as a real gateway does
    /// in the background.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn keep(&mut self) -> Result<(), StoreError> {
        if let Some(page) = self.bank.turn_page() {
            self.journal.archive(&page)?;
            self.bank.let_go(page.last());
        }
        // After loading a snapshot, earlier events can be found only through the store's index. So
        // skip the snapshot unless all its events are indexed.
        let last = self.bank.events();
        if self.journal.archived()? < last {
            return Ok(());
        }
        self.journal.save(&Snapshot { last, bytes: self.bank.snapshot() })
    }

    fn follow(&mut self, new_units: Vec<Unit>) -> Result<(), StoreError> {
        for unit in new_units {
            for event in &unit.events {
                follow(&*self.journal, &mut self.bank, event)?;
            }
            self.published.extend(unit.records);
        }
        Ok(())
    }
}

/// Loads the bank's state and all its signed records from the journal.
fn load(journal: &Arc<dyn JournalStore>) -> Result<(Bank, BTreeSet<Vec<u8>>), StoreError> {
    let empty = || Bank::new(network(), BANK, Profile::default()).unwrap().snapshot();
    let state = journal.snapshot()?.map_or_else(empty, |snapshot| snapshot.bytes);
    let history = EventHistory::new(Arc::<dyn JournalStore>::clone(journal));
    let mut bank = Bank::restore(network(), Profile::default(), &state, history).unwrap();
    let mut followed = Ok(());
    journal.read(bank.events() + 1, &mut |event| {
        followed = follow(&**journal, &mut bank, &event);
        followed.is_ok()
    })?;
    followed?;
    Ok((bank, journal.records()?.into_iter().collect()))
}

/// Replays one event on the bank, as a real gateway does. Panics if the event is invalid.
fn follow(journal: &dyn JournalStore, bank: &mut Bank, event: &Event) -> Result<(), StoreError> {
    apply_event(journal, bank, event).map_err(|error| match error {
        LoadError::Store(error) => error,
        damaged => panic!("{damaged}"),
    })
}
