//! Publishes the bank's signed records to the gateway's mesh node.
//!
//! The node stores a *cursor*: the journal event up to which it has the records. A start or a reload
//! continues from there. If the cursor is missing, or its event is not in the journal, the journal
//! may be out of date. Then all records are published, and the intake submits all that the node
//! stores (a *full comparison*).
//!
//! The bank thread waits for this task, which waits for the node, which waits for neither. While it
//! is far behind, it drops the queued records and later reads them from the journal.

use super::mark::Mark;
use super::payee_notices::NoticeSignals;
use crate::base::bounds::{PUBLISH_QUEUE_MAX, RELOAD_PAUSE_MAX};
use crate::storage::journal::{JournalStore, StoreError};
use hundi_journal::event::{Change, Event};
use hundi_ledger::id::{AuthorId, BankNumber, Hash, NetworkId, Serial};
use hundi_ledger::record::Signed;
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::proof::Proof;
use hundi_ledger::replica::Key;
use hundi_node::daemon::{Daemon, Stopped};
use hundi_node::engine::limits::PUBLISH_ITEMS_MAX;
use hundi_node::engine::output::Published;
use hundi_node::engine::{Control, ask};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use tokio::sync::mpsc;

/// Journal events whose records are read at once.
const PAGE_EVENTS: usize = 4_096;

/// A message from the bank thread.
#[derive(Debug)]
pub(crate) enum Publication {
    /// The records of the events up to `last`, which are committed.
    Committed { records: Vec<Vec<u8>>, last: Option<Mark> },
    /// The bank was reloaded up to this event, so records may have been missed.
    Reloaded(Option<Mark>),
}

/// Passes a message to the publisher, and blocks while its queue is full.
pub(crate) type Publish = Arc<dyn Fn(Publication) + Send + Sync>;

/// The cursor as the node stores it.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Cursor {
    /// The node has the records of all events up to this number.
    published: u64,
    /// It was given none of any later event.
    seen: Mark,
}

impl Cursor {
    /// Decodes a stored cursor, if it belongs to this journal and no recovery has followed it.
    pub(crate) fn check(
        stored: Option<&[u8]>,
        journal: &dyn JournalStore,
    ) -> Result<Option<Self>, StoreError> {
        let Some(Ok(cursor)) = stored.map(serde_json::from_slice::<Self>) else { return Ok(None) };
        let mut is_valid = cursor.seen.is_in(journal)?;
        if is_valid {
            journal.read(cursor.published + 1, &mut |event| {
                is_valid = !is_recovery(&event);
                is_valid
            })?;
        }
        Ok(is_valid.then_some(cursor))
    }
}

/// Where publishing begins.
#[derive(Debug)]
pub(crate) enum Start {
    After(Cursor),
    /// With all records of the events up to `last`.
    Full {
        records: Vec<Vec<u8>>,
        last: Option<Mark>,
    },
}

/// Full comparisons of which the intake has yet to do its part. They are counted, so that one
/// requested during another is not lost.
#[derive(Clone, Debug, Default)]
pub(crate) struct DueComparisons(Arc<AtomicUsize>);

impl DueComparisons {
    /// Those of a gateway that is starting.
    pub(crate) fn at(start: &Start) -> Self {
        Self(Arc::new(AtomicUsize::new(matches!(start, Start::Full { .. }).into())))
    }

    fn request(&self) {
        self.0.fetch_add(1, Ordering::AcqRel);
    }

    pub(crate) fn any(&self) -> bool {
        self.0.load(Ordering::Acquire) > 0
    }

    /// Tells `submit` whether any is due. If it succeeds, those that were due are done.
    pub(crate) async fn serve<E, F: Future<Output = Result<(), E>>>(
        &self,
        submit: impl FnOnce(bool) -> F,
    ) -> Result<(), E> {
        let due = self.0.load(Ordering::Acquire);
        submit(due > 0).await?;
        self.0.fetch_sub(due, Ordering::AcqRel);
        Ok(())
    }
}

/// The records of consecutive events.
#[derive(Default)]
struct Page {
    records: Vec<Vec<u8>>,
    last: Option<Mark>,
    /// Whether they include a recovery, which may add records or lose submitted items.
    has_recovery: bool,
}

#[derive(Debug)]
pub(crate) struct Publisher {
    pub(crate) daemon: Daemon,
    pub(crate) journal: Arc<dyn JournalStore>,
    pub(crate) bank: (NetworkId, BankNumber),
    pub(crate) inbox: mpsc::Receiver<Publication>,
    pub(crate) notices: Arc<NoticeSignals>,
    /// No cursor is stored while any is due.
    pub(crate) comparisons_due: DueComparisons,
    pub(crate) progress: Progress,
}

#[derive(Debug, Default)]
pub(crate) struct Progress {
    /// The number of the event up to which the node has the records.
    published: u64,
    seen: Option<Mark>,
    /// Whether records must be read from the journal.
    is_behind: bool,
    /// The last event of a reloaded bank, until the journal is checked.
    reloaded: Option<Option<Mark>>,
}

impl Publisher {
    /// Runs until the bank thread or the node stops.
    pub(crate) async fn run(mut self, start: Start) {
        if let Err(stopped) = self.serve(start).await {
            tracing::warn!(%stopped, "remaining records will be published at the next start");
        }
    }

    async fn serve(&mut self, start: Start) -> Result<(), Stopped> {
        match start {
            Start::Full { records, last } => self.publish_all(records, last).await?,
            Start::After(Cursor { published, seen }) => {
                self.progress =
                    Progress { published, seen: Some(seen), is_behind: true, reloaded: None };
            }
        }
        loop {
            while self.progress.is_behind || self.progress.reloaded.is_some() {
                self.catch_up().await?;
            }
            match self.inbox.recv().await {
                Some(Publication::Committed { records, last }) => {
                    if last.is_none_or(|last| last.event > self.progress.published) {
                        self.publish(records, last).await?;
                    }
                }
                Some(Publication::Reloaded(last)) => self.progress.reloaded = Some(last),
                None => return Ok(()),
            }
        }
    }

    /// Takes one step towards the end of the journal.
    async fn catch_up(&mut self) -> Result<(), Stopped> {
        if let Some(last) = self.progress.reloaded.take() {
            let seen = self.progress.seen;
            self.progress.is_behind = true;
            if !self.read(move |it| seen.map_or(Ok(false), |seen| seen.is_in(it))).await? {
                return self.compare_fully(last).await;
            }
        }
        // Records that are dropped from here on set it again.
        self.progress.is_behind = false;
        let (bank, after) = (self.bank, self.progress.published);
        let page = self.read(move |journal| read_page(journal, bank, after)).await?;
        self.progress.is_behind |=
            page.last.is_some_and(|it| it.event - after >= PAGE_EVENTS as u64);
        match page {
            Page { last: None, .. } => Ok(()),
            Page { has_recovery: true, last, .. } => self.compare_fully(last).await,
            Page { records, last, .. } => self.publish(records, last).await,
        }
    }

    async fn compare_fully(&mut self, last: Option<Mark>) -> Result<(), Stopped> {
        self.comparisons_due.request();
        let records = self.read(|journal| journal.records()).await?;
        self.progress.is_behind = true;
        self.publish_all(records, last).await
    }

    async fn publish_all(
        &mut self,
        records: Vec<Vec<u8>>,
        last: Option<Mark>,
    ) -> Result<(), Stopped> {
        tracing::info!(records = records.len(), "comparing all records with the mesh store");
        self.daemon.control(Control::BankCursor { cursor: None }).await?;
        self.send(records).await?;
        (self.progress.published, self.progress.seen) = (last.map_or(0, |it| it.event), last);
        self.store_cursor().await
    }

    /// Publishes the records of the events that follow the cursor.
    async fn publish(&mut self, records: Vec<Vec<u8>>, last: Option<Mark>) -> Result<(), Stopped> {
        let is_later = |last: &Mark| self.progress.seen.is_none_or(|seen| seen.event < last.event);
        self.progress.seen = last.filter(is_later).or(self.progress.seen);
        self.store_cursor().await?;
        self.send(records).await?;
        self.progress.published = last.map_or(self.progress.published, |it| it.event);
        Ok(())
    }

    async fn store_cursor(&self) -> Result<(), Stopped> {
        let Progress { published, seen, .. } = self.progress;
        let seen = seen.filter(|_| !self.comparisons_due.any());
        let cursor = seen.and_then(|seen| serde_json::to_vec(&Cursor { published, seen }).ok());
        self.daemon.control(Control::BankCursor { cursor }).await
    }

    async fn send(&mut self, mut records: Vec<Vec<u8>>) -> Result<(), Stopped> {
        records.retain(|record| !is_named_enrolment(&self.bank.0, record));
        let mut records = records.into_iter().peekable();
        while records.peek().is_some() {
            let items = records.by_ref().take(PUBLISH_ITEMS_MAX).collect();
            log_rejected(&self.daemon.command(ask::Publish { items }).await?);
            if records.peek().is_some() {
                self.shed();
            }
        }
        self.notices.wake.notify_one();
        Ok(())
    }

    /// Empties the queue before it blocks the bank thread.
    fn shed(&mut self) {
        if self.inbox.len() < PUBLISH_QUEUE_MAX / 2 {
            return;
        }
        self.progress.is_behind = true;
        while let Ok(dropped) = self.inbox.try_recv() {
            if let Publication::Reloaded(last) = dropped {
                self.progress.reloaded = Some(last);
            }
        }
    }

    /// Reads from the journal on the blocking thread pool, and retries until the gateway stops.
    async fn read<T: Send + 'static>(
        &mut self,
        read: impl Fn(&dyn JournalStore) -> Result<T, StoreError> + Copy + Send + 'static,
    ) -> Result<T, Stopped> {
        loop {
            self.shed();
            let journal = Arc::clone(&self.journal);
            match tokio::task::spawn_blocking(move || read(&*journal)).await.map_err(|_| Stopped)? {
                Ok(found) => return Ok(found),
                Err(_) if self.inbox.is_closed() => return Err(Stopped),
                Err(error) => {
                    tracing::warn!(%error, "cannot read the records to publish; will retry")
                }
            }
            tokio::time::sleep(RELOAD_PAUSE_MAX).await;
        }
    }
}

/// Reads the records of the next events. Superseded ones are left to their successors' events.
fn read_page(
    journal: &dyn JournalStore,
    (network, bank): (NetworkId, BankNumber),
    after: u64,
) -> Result<Page, StoreError> {
    let (mut page, mut ids, mut last) = (Page::default(), BTreeMap::new(), None);
    journal.read(after + 1, &mut |event| {
        ids.extend(signed_record(&event, &network, bank));
        page.has_recovery |= is_recovery(&event);
        last.insert(event).number - after < PAGE_EVENTS as u64
    })?;
    page.last = last.as_ref().map(Mark::from_event);
    // Keys sort in an order in which the node can apply their records.
    for (key, id) in ids {
        let is_current =
            |bytes: &Vec<u8>| Item::decode(&network, bytes).is_ok_and(|it| it.id() == id);
        page.records.extend(journal.record(&key)?.filter(is_current));
    }
    Ok(page)
}

fn is_recovery(event: &Event) -> bool {
    matches!(
        event.change,
        Change::FaultFound { .. }
            | Change::Resumed
            | Change::Restored { .. }
            | Change::TakenOver { .. }
    )
}

/// The key and id of the record that an event published.
fn signed_record(event: &Event, network: &NetworkId, bank: BankNumber) -> Option<(Key, Hash)> {
    let of = |item: Item| (Key::of(&item), item.id());
    Some(match &event.change {
        Change::CertificateInstalled { record } => {
            of(Item::Certificate(Signed::decode(network, record).ok()?))
        }
        Change::Contradicted { proof, .. } => {
            of(Item::Proof(Proof::decode(network, proof.as_ref()?).ok()?))
        }
        Change::BulletinSigned { id, .. } => (Key::Bulletin(bank), *id),
        Change::GrantIssued { grant, id, .. } => (Key::Grant(grant.author, grant.serial), *id),
        Change::CheckpointSigned { author, id, .. } => {
            (Key::Checkpoint(AuthorId { bank, key: *author }), *id)
        }
        Change::Frozen { author, id, .. } => (Key::Freeze(AuthorId { bank, key: *author }), *id),
        _ => return None,
    })
}

/// Whether a record is the enrolment grant of a terminal from before journal format 6. It names the
/// merchant and never lapses, so nodes refuse it.
fn is_named_enrolment(network: &NetworkId, record: &[u8]) -> bool {
    let is_it = |grant: &Grant| grant.serial == Serial::ENROLMENT && grant.is_named();
    matches!(Item::decode(network, record), Ok(Item::Grant(grant)) if is_it(&grant))
}

fn log_rejected(outcomes: &[Published]) {
    let refused = |outcome: &&Published| {
        matches!(outcome, Published::Uncertified | Published::Invalid | Published::Failed)
    };
    let refused = outcomes.iter().filter(refused).count();
    if refused > 0 {
        tracing::error!(refused, "the node refused records that this bank signed");
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::conformance::fixtures::{NOW, Person, founding, network};
    use crate::conformance::gateway::TestGateway;
    use crate::storage::journal::embedded::Embedded;
    use hundi_journal::input::Input;

    #[test]
    fn cursor_is_refused_if_damaged_of_another_journal_or_followed_by_a_recovery() {
        let [(_dir, mut gateway), (_other_dir, other)] = [1, 2].map(|number| {
            let dir = tempfile::tempdir().unwrap();
            let journal = Embedded::open(dir.path(), network().id()).unwrap();
            let mut gateway = TestGateway::load(Arc::new(journal)).unwrap();
            gateway.decide([1; 32], &founding()).unwrap();
            gateway.decide([1; 32], &Person::new(number).joining()).unwrap();
            (dir, gateway)
        });
        let published = gateway.bank.events();
        let seen = Mark::read(&*gateway.journal, published).unwrap().unwrap();
        let stored = serde_json::to_vec(&Cursor { published, seen }).unwrap();
        let is_valid = |stored: &[u8], gateway: &TestGateway| {
            Cursor::check(Some(stored), &*gateway.journal).unwrap().is_some()
        };
        gateway.decide([1; 32], &Person::new(3).joining()).unwrap();
        assert!(is_valid(&stored, &gateway));
        assert!((0..stored.len()).all(|end| !is_valid(&stored[..end], &gateway)));
        assert!(other.bank.events() == published && !is_valid(&stored, &other));

        gateway.decide([1; 32], &[Input::Restored { since: NOW.into() }, Input::Resume]).unwrap();
        gateway.decide([1; 32], &Person::new(4).joining()).unwrap();
        assert!(!is_valid(&stored, &gateway));
    }

    #[tokio::test]
    async fn comparison_stays_due_if_it_fails_or_is_requested_during_another() {
        let due = DueComparisons::at(&Start::Full { records: Vec::new(), last: None });
        assert_eq!(due.serve(async |is_full| Err(is_full)).await, Err(true));
        let interrupted = due.serve(async |is_full| {
            due.request();
            is_full.then_some(()).ok_or(())
        });
        assert_eq!((interrupted.await, due.any()), (Ok(()), true));
        assert_eq!(due.serve(async |is_full| is_full.then_some(()).ok_or(())).await, Ok(()));
        assert!(!due.any());
    }
}
