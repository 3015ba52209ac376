//! Event archiving, snapshots, and loading the in-memory ledger (`Bank`) from them. A background
//! thread archives old journal events in batches (pages) so that they can be evicted from memory,
//! and saves periodic snapshots to shorten replay at startup. Request processing pauses only to
//! capture a copy-on-write image of the state.

use super::worker::Worker;
use borsh::BorshDeserialize;
use hundi_gateway_storage::journal::replay::apply_event;
use hundi_gateway_storage::journal::{JournalStore, Snapshot, StoreError};
use hundi_gateway_types::base::bounds::{
    PAGE_EVENTS, RELOAD_PAUSE_MAX, SNAPSHOT_BYTES_PER_EVENT, SNAPSHOT_EVENTS_MAX,
    SNAPSHOT_EVENTS_MIN, SNAPSHOT_WRITE_RATIO,
};
use hundi_journal::bank::{Bank, Image, Profile};
use hundi_journal::past::{EventHistory, Page};
use hundi_journal::tally::Tally;
use hundi_ledger::codec;
use hundi_ledger::id::BankNumber;
use hundi_ledger::record::network::Network;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::{io, thread};
use tokio::sync::mpsc;

pub use hundi_gateway_storage::journal::replay::LoadError;

/// A bank's state loaded from the journal, with running totals over all its events.
pub type Loaded = (Bank, Tally);

/// Loads the bank's state from its latest snapshot and replays the journal events after it.
///
/// # Errors
/// See [`LoadError`].
pub fn load(
    journal: &Arc<dyn JournalStore>,
    network: &Network,
    number: BankNumber,
) -> Result<Loaded, LoadError> {
    load_in_pages(journal, network, number, PAGE_EVENTS)
}

fn load_in_pages(
    journal: &Arc<dyn JournalStore>,
    network: &Network,
    number: BankNumber,
    page_events: usize,
) -> Result<Loaded, LoadError> {
    let (snapshot, archived) = (journal.snapshot()?, journal.archived()?);
    let has_snapshot = snapshot.is_some();
    let restored = match snapshot {
        Some(snapshot) => restore(journal, network, archived, &snapshot)?,
        None => None,
    };
    let (mut bank, mut tally) = match restored {
        Some(restored) => restored,
        None => {
            if has_snapshot {
                tracing::warn!(
                    "the snapshot is from another release: this start replays all events, and \
                     takes longer"
                );
            }
            let past = EventHistory::new(Arc::<dyn JournalStore>::clone(journal));
            let bank = Bank::with_past(network.clone(), number, Profile::default(), past);
            (bank.ok_or(LoadError::NotABank(number))?, Tally::default())
        }
    };
    if bank.number() != number {
        return Err(LoadError::NotABank(number));
    }
    let mut failed = None;
    journal.read(bank.events() + 1, &mut |event| {
        let number = event.number;
        match apply_event(&**journal, &mut bank, &event) {
            Ok(()) => tally.follow(&[event], &bank),
            Err(error) => failed = Some(error),
        }
        // Bound memory during replay: evict events that are already archived, and archive each full
        // page of newer ones.
        let full = number == archived || bank.past().fresh() >= page_events;
        if full
            && failed.is_none()
            && let Some(page) = bank.turn_page()
        {
            match journal.archive(&page) {
                Ok(()) => bank.let_go(number),
                Err(error) => failed = Some(error.into()),
            }
        }
        failed.is_none()
    })?;
    failed.map_or(Ok((bank, tally)), Err)
}

enum Job {
    Archive(Arc<Page>),
    Save(Box<(Image, Tally)>),
}

/// An archive or snapshot job with a reserved queue slot. Start it only after the events that it
/// covers are committed.
#[must_use = "the job does nothing until it is enqueued"]
pub(crate) struct ReservedJob {
    permit: mpsc::OwnedPermit<Job>,
    job: Job,
}

impl ReservedJob {
    /// Sends the job to the archiver thread.
    pub(crate) fn enqueue(self) {
        drop(self.permit.send(self.job));
    }
}

/// Handle to the thread that archives events and saves snapshots.
pub(crate) struct Archiver {
    worker: Worker<Job>,
    progress: Arc<Progress>,
    /// Number of the last event covered by the newest snapshot that this gateway loaded or took.
    saved: u64,
}

/// Progress of the archiver thread, shared with the bank thread.
#[derive(Debug, Default)]
struct Progress {
    /// Number of the last event that is archived.
    archived: AtomicU64,
    /// Size of the last snapshot in bytes.
    snapshot_bytes: AtomicUsize,
}

impl Archiver {
    /// Spawns the archiver thread for a bank that has just been loaded.
    ///
    /// # Errors
    /// Fails if the thread cannot be spawned.
    pub(crate) fn start(journal: Arc<dyn JournalStore>, bank: &Bank) -> io::Result<Self> {
        // Estimate the snapshot's size until one is taken, so that a restart does not hasten it.
        let snapshot_bytes = (bank.authors().len() * SNAPSHOT_BYTES_PER_EVENT).into();
        let done = Arc::new(Progress { snapshot_bytes, ..Progress::default() });
        let worker_progress = Arc::clone(&done);
        // The queue fits one archive job and one snapshot job. While it is full, `due_jobs`
        // postpones new ones instead of blocking.
        let worker =
            Worker::start("keep", 2, move |inbox| work(&*journal, inbox, &worker_progress))?;
        Ok(Self { worker, progress: done, saved: bank.restored_events() })
    }

    /// Evicts archived events from memory and returns any archive or snapshot jobs that are due.
    pub(crate) fn due_jobs(
        &mut self,
        bank: &mut Bank,
        tally: impl FnOnce() -> Tally,
    ) -> Vec<ReservedJob> {
        // Payees' notices are about the newest events, so some stay even if they are archived.
        let archived = self.progress.archived.load(Ordering::Acquire);
        bank.let_go(archived.min(bank.events().saturating_sub(PAGE_EVENTS as u64 / 2)));
        let mut reserved = Vec::new();
        let Ok(jobs) = self.worker.jobs() else { return reserved };
        if bank.past().fresh() >= PAGE_EVENTS
            && let Ok(place) = jobs.clone().try_reserve_owned()
            && let Some(page) = bank.turn_page()
        {
            reserved.push(ReservedJob { permit: place, job: Job::Archive(page) });
        }
        let events = usize::try_from(bank.events() - self.saved).unwrap_or(usize::MAX);
        let bytes = self.progress.snapshot_bytes.load(Ordering::Relaxed);
        let due = bytes / SNAPSHOT_BYTES_PER_EVENT * SNAPSHOT_WRITE_RATIO;
        let due = due.clamp(SNAPSHOT_EVENTS_MIN, SNAPSHOT_EVENTS_MAX);
        if events >= due
            && let Ok(place) = jobs.clone().try_reserve_owned()
        {
            self.saved = bank.events();
            reserved.push(ReservedJob {
                permit: place,
                job: Job::Save(Box::new((bank.image(), tally()))),
            });
        }
        reserved
    }
}

/// Encodes the running totals and the bank's state as a snapshot for [`load`]. `bytes_last` is a
/// capacity hint: the size of the previous snapshot, or 0.
pub fn snapshot(image: &Image, tally: &Tally, bytes_last: usize) -> Snapshot {
    let mut bytes = Vec::with_capacity(bytes_last + bytes_last / 8);
    bytes.extend(codec::encode(tally));
    image.encode_to(&mut bytes);
    Snapshot { last: image.last(), bytes }
}

/// Restores the bank and its running totals from a snapshot. Returns `None` if an incompatible
/// release wrote it.
fn restore(
    journal: &Arc<dyn JournalStore>,
    network: &Network,
    archived: u64,
    snapshot: &Snapshot,
) -> Result<Option<Loaded>, StoreError> {
    let mut state = &snapshot.bytes[..];
    let Ok(tally) = Tally::deserialize(&mut state) else { return Ok(None) };
    let mut past = EventHistory::new(Arc::<dyn JournalStore>::clone(journal));
    let id = network.id();
    journal.read(archived + 1, &mut |event| {
        let covered = event.number <= snapshot.last;
        if covered {
            past.add(&id, &event);
        }
        covered
    })?;
    let bank = Bank::restore(network.clone(), Profile::default(), state, past);
    Ok(bank.map(|bank| (bank, tally)))
}

fn work(journal: &dyn JournalStore, mut inbox: mpsc::Receiver<Job>, done: &Progress) {
    while let Some(job) = inbox.blocking_recv() {
        let worked = match job {
            Job::Archive(page) => retry_transient(&inbox, || journal.archive(&page)).map(|()| {
                done.archived.store(page.last(), Ordering::Release);
            }),
            Job::Save(now) => {
                let (image, tally) = *now;
                let bytes_last = done.snapshot_bytes.load(Ordering::Relaxed);
                let snapshot = snapshot(&image, &tally, bytes_last);
                // Drop the copy-on-write image before the slow save: while it exists, the live
                // ledger must copy shared data to change it.
                drop(image);
                done.snapshot_bytes.store(snapshot.bytes.len(), Ordering::Relaxed);
                retry_transient(&inbox, || journal.save(&snapshot))
            }
        };
        if let Err(error) = worked {
            // The journal is intact. The bank keeps unarchived events in memory, and archiving and
            // snapshots resume at the next start.
            tracing::error!(%error, "old events cannot be archived: memory grows, and starts take longer");
            return;
        }
    }
}

/// Retries a job after transient journal errors, until it completes or the job queue is closed.
fn retry_transient(
    inbox: &mpsc::Receiver<Job>,
    mut job: impl FnMut() -> Result<(), StoreError>,
) -> Result<(), StoreError> {
    loop {
        match job() {
            Err(error) if error.is_passing() && !inbox.is_closed() => {
                tracing::warn!(%error, "archiving failed, retrying: memory grows until it succeeds");
                thread::sleep(RELOAD_PAUSE_MAX);
            }
            done => return done,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::conformance::gateway::TestGateway;
    use hundi_gateway_storage::fixtures::{BANK, Person, founding, network};
    use hundi_gateway_storage::journal::embedded::Embedded;

    #[test]
    fn loading_unarchived_journal_archives_pages_to_bound_memory() {
        let dir = tempfile::tempdir().unwrap();
        let journal = Embedded::open(dir.path(), network().id()).unwrap();
        let mut gateway = TestGateway::load(Arc::new(journal)).unwrap();
        let joining = (1..20).map(Person::new).flat_map(|person| person.joining());
        gateway
            .decide([1; 32], &founding().into_iter().chain(joining).collect::<Vec<_>>())
            .unwrap();
        assert_eq!(gateway.journal.archived().unwrap(), 0);
        let (bank, _) = load_in_pages(&gateway.journal, &network(), BANK, 10).unwrap();
        assert_eq!(bank.snapshot(), gateway.bank.snapshot());
        assert!(bank.past().fresh() < 10);
        assert_eq!(gateway.journal.archived().unwrap(), bank.events() / 10 * 10);
    }

    #[test]
    fn snapshot_interval_counts_from_loaded_snapshot() {
        let dir = tempfile::tempdir().unwrap();
        let journal = Embedded::open(dir.path(), network().id()).unwrap();
        let mut gateway = TestGateway::load(Arc::new(journal)).unwrap();
        let saved = |gateway: &TestGateway| {
            let (bank, _) = load(&gateway.journal, &network(), BANK).unwrap();
            Archiver::start(Arc::clone(&gateway.journal), &bank).unwrap().saved
        };
        gateway.decide([1; 32], &founding()).unwrap();
        assert_eq!(saved(&gateway), 0);
        let image = gateway.bank.image();
        gateway.journal.save(&snapshot(&image, &Tally::default(), 0)).unwrap();
        gateway.decide([1; 32], &Person::new(1).joining()).unwrap();
        assert_eq!(saved(&gateway), image.last());
    }

    fn away() -> StoreError {
        StoreError::Away { place: "a database".to_owned(), error: "it starts again".to_owned() }
    }

    #[test]
    fn transient_journal_error_is_retried_until_shutdown() {
        let (jobs, inbox) = mpsc::channel(1);
        let mut answers = vec![Ok(()), Err(away())];
        retry_transient(&inbox, || answers.pop().unwrap()).unwrap();
        assert!(answers.is_empty());
        let mut answers =
            vec![Ok(()), Err(StoreError::Refused { place: String::new(), error: String::new() })];
        retry_transient(&inbox, || answers.pop().unwrap()).unwrap_err();
        drop(jobs);
        retry_transient(&inbox, || Err(away())).unwrap_err();
    }
}
