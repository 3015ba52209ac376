//! High-water mark: the last event that this gateway saw committed to a shared journal, stored in
//! the gateway's own directory.
//!
//! A database that fails over to a lagging standby, or is restored, silently loses acknowledged
//! events. A gateway whose marked event is missing from the journal halts payment processing on all
//! gateways, until an operator runs `rebuild` or `resume --lost`. This detects a loss; only
//! synchronous replication prevents it.

use super::archiver::{LoadError, Loaded, load};
use super::mark::Mark;
use hundi_gateway_storage::db::{Database, if_migrated, recoveries};
use hundi_gateway_storage::journal::replay::apply_event;
use hundi_gateway_storage::journal::{JournalStore, StoreError, Unit};
use hundi_gateway_storage::stale_marker::{self, StaleJournal};
use hundi_gateway_types::base::clock::Clock;
use hundi_journal::bank::Bank;
use hundi_journal::event::Event;
use hundi_ledger::id::BankNumber;
use hundi_ledger::record::network::Network;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

const FILE: &str = "high-water.json";

/// Tracks the last committed event in a local file, to detect data loss in a shared journal.
#[derive(Debug)]
pub struct HighWater {
    path: PathBuf,
    db: Arc<dyn Database>,
    clock: Clock,
    mark: Mutex<Option<Mark>>,
    /// The last event read from the journal during the current transaction. Until the transaction
    /// ends, the event may be unreplicated and so unacknowledged: losing it must not halt the bank.
    observed: Mutex<Option<Mark>>,
    /// The high-water mark last written to disk, used to skip redundant writes.
    saved: Mutex<Option<Mark>>,
}

fn locked(mark: &Mutex<Option<Mark>>) -> MutexGuard<'_, Option<Mark>> {
    mark.lock().unwrap_or_else(PoisonError::into_inner)
}

impl HighWater {
    /// Loads the high-water mark (the last event seen committed) from the data directory, if saved.
    pub fn open(dir: &Path, register: Arc<dyn Database>, clock: Clock) -> Result<Self, StoreError> {
        let path = dir.join(FILE);
        let mark = match fs::read(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            read => read.and_then(|bytes| Ok(Some(serde_json::from_slice(&bytes)?))),
        };
        let mark = mark.map_err(|error| StoreError::Refused {
            place: path.display().to_string(),
            error: format!("{error}; remove it if the database has lost nothing"),
        })?;
        let (mark, saved) = (Mutex::new(mark), Mutex::new(mark));
        Ok(Self { path, db: register, clock, mark, observed: Mutex::default(), saved })
    }

    /// Whether this gateway has seen any event committed.
    pub(crate) fn is_set(&self) -> bool {
        locked(&self.mark).is_some()
    }

    /// Records the last of the events read from other gateways. It raises the high-water mark only
    /// once the current journal transaction has ended.
    pub(crate) fn observe(&self, remote: &[Event]) {
        if let Some(last) = remote.last() {
            *locked(&self.observed) = Some(Mark::from_event(last));
        }
    }

    /// Advances the in-memory high-water mark after a journal transaction: to the last event that
    /// the transaction committed, or else to the last that it read.
    pub(crate) fn raise(&self, committed: &[Event]) {
        let observed = locked(&self.observed).take();
        if let Some(last) = committed.last().map(Mark::from_event).or(observed) {
            *locked(&self.mark) = Some(last);
        }
    }

    /// Atomically writes the high-water mark to disk, if it has changed.
    pub fn save(&self) -> io::Result<()> {
        let mut saved = locked(&self.saved);
        let mark = *locked(&self.mark);
        if mark != *saved {
            let fresh = self.path.with_extension("new");
            let mut file = File::create(&fresh)?;
            file.write_all(&serde_json::to_vec(&mark)?)?;
            file.sync_all()?;
            fs::rename(&fresh, &self.path)?;
            self.path.parent().map_or(Ok(()), |dir| File::open(dir)?.sync_all())?;
            *saved = mark;
        }
        Ok(())
    }

    /// Describes the loss of the last event that this gateway saw committed, if the journal no longer has it.
    /// Returns `None` if the event's time falls in a data loss that an operator already resolved.
    pub(crate) fn find_loss(
        &self,
        journal: &dyn JournalStore,
        bank: &Bank,
    ) -> Result<Option<StaleJournal>, StoreError> {
        let Some(mark) = *locked(&self.mark) else { return Ok(None) };
        if mark.event <= bank.events() && mark.is_in(journal)? {
            return Ok(None);
        }
        let recoveries = if_migrated(recoveries::all(&*self.db))?;
        let is_resolved = recoveries.iter().any(|it| (it.since..=it.resumed_at).contains(&mark.at));
        Ok((!is_resolved).then(|| StaleJournal::from_high_water(mark.event, mark.at)))
    }

    /// Halts payment processing if the journal has lost the last event that this gateway saw
    /// committed. Otherwise records the journal's last event as read.
    fn enforce(
        &self,
        journal: &dyn JournalStore,
        (bank, tally): &mut Loaded,
    ) -> Result<(), LoadError> {
        *locked(&self.observed) = None;
        let Some(lost) = self.find_loss(journal, bank)? else {
            *locked(&self.observed) = Mark::read(journal, bank.events())?;
            return Ok(());
        };
        if bank.events() == 0 {
            // Fail instead of appending the usual halt event: the operator's `rebuild` command can
            // restore only into an empty database.
            let error = format!(
                "the database is empty, but had {} events: check `store`, restore it with `rebuild`, or remove this file",
                locked(&self.mark).map_or(0, |mark| mark.event)
            );
            return Err(
                StoreError::Refused { place: self.path.display().to_string(), error }.into()
            );
        }
        tracing::error!("{lost}: the bank is stopped");
        // Record the data loss before the halt event. Otherwise a crash in between would let an
        // operator resume without acknowledging the loss with `--lost`.
        if stale_marker::load_active(&*self.db)?.is_none() {
            stale_marker::save(&*self.db, Some(&lost))?;
        }
        for unit in journal.begin(bank.events())? {
            unit.events.iter().try_for_each(|event| apply_event(journal, bank, event))?;
            tally.follow(&unit.events, bank);
        }
        let since = bank.decided_at();
        let events = vec![bank.stop_as_restored(self.clock.now().max(since), since)];
        let unit = Unit { events, ..Unit::default() };
        journal.append(&unit)?;
        self.raise(&unit.events);
        Ok(())
    }
}

/// Loads the bank's state from the journal. Halts payment processing if the journal lacks an event
/// that this gateway had seen committed.
pub fn load_checked(
    journal: &Arc<dyn JournalStore>,
    (network, number): (&Network, BankNumber),
    high_water: Option<&HighWater>,
) -> Result<Loaded, LoadError> {
    let mut loaded = load(journal, network, number)?;
    high_water.map_or(Ok(()), |it| it.enforce(&**journal, &mut loaded))?;
    Ok(loaded)
}
