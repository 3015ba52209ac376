//! Publishes the bank's signed records to the gateway's peer-to-peer (mesh) node.
//!
//! The node stores a *cursor*: the journal event up to which it has the records. Publishing resumes
//! from there after a restart or reload. If the cursor is missing, or its event is not in the
//! journal, the journal may be out of date. Then all records are published, and the node's whole
//! store is resubmitted to the bank (a *full comparison*).
//!
//! The bank thread waits for this task and this task waits for the node, but the node waits for
//! neither, so they cannot deadlock. If this task falls far behind, it drops the queued records and
//! later reads them from the journal.

use super::mark::Mark;
use super::payee_notices::NoticeSignals;
use hundi_engine::limits::PUBLISH_ITEMS_MAX;
use hundi_engine::output::Published;
use hundi_engine::{Control, ask};
use hundi_gateway_storage::journal::{JournalStore, StoreError};
use hundi_gateway_types::base::bounds::{PUBLISH_QUEUE_MAX, RELOAD_PAUSE_MAX};
use hundi_journal::event::{Change, Event};
use hundi_ledger::id::{AuthorId, BankNumber, Hash, NetworkId, Serial};
use hundi_ledger::record::Signed;
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::proof::Proof;
use hundi_ledger::replica::Key;
use hundi_node_runtime::daemon::{Daemon, Stopped};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use tokio::sync::mpsc;

/// Number of journal events read per page when catching up on unpublished records.
const PAGE_EVENTS: usize = 4_096;

/// A message to the publisher from the thread that owns the books.
#[derive(Debug)]
pub enum Publication {
    /// Signed records from newly committed journal events, up to the event `last`.
    Committed { records: Vec<Vec<u8>>, last: Option<Mark> },
    /// The ledger was reloaded from the journal up to this event, so some records may be
    /// unpublished.
    Reloaded(Option<Mark>),
}

/// Callback that sends a message to the publisher task, blocking while its queue is full.
pub type Publish = Arc<dyn Fn(Publication) + Send + Sync>;

/// The publisher's position in the journal, persisted in the mesh node's store.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Cursor {
    /// Number of the journal event up to which the mesh node has all signed records.
    published: u64,
    /// The newest journal event whose signed records may have been sent to the mesh node.
    seen: Mark,
}

impl Cursor {
    /// Decodes a stored cursor, if it belongs to this journal and no recovery has followed it.
    pub fn check(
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

/// The journal position from which signed records are published at startup.
#[derive(Debug)]
pub enum Start {
    After(Cursor),
    /// Republish all signed records of the journal events up to `last`.
    Full {
        records: Vec<Vec<u8>>,
        last: Option<Mark>,
    },
}

/// Number of pending requests to resubmit the mesh node's whole store to the bank (full
/// comparisons). A counter is used so that a request made during a comparison is not lost.
#[derive(Clone, Debug, Default)]
pub struct DueComparisons(Arc<AtomicUsize>);

impl DueComparisons {
    /// Creates the counter at startup: one full comparison is pending if all records must be
    /// republished.
    pub fn at(start: &Start) -> Self {
        Self(Arc::new(AtomicUsize::new(matches!(start, Start::Full { .. }).into())))
    }

    fn request(&self) {
        self.0.fetch_add(1, Ordering::AcqRel);
    }

    pub fn any(&self) -> bool {
        self.0.load(Ordering::Acquire) > 0
    }

    /// Calls `submit` with whether a full resubmission of the mesh node's store is pending. On
    /// success, clears the requests made before the call.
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

/// The signed records from a range of consecutive journal events.
#[derive(Default)]
struct Page {
    records: Vec<Vec<u8>>,
    last: Option<Mark>,
    /// Whether the page includes a disaster recovery event, which may add signed records or lose
    /// submitted messages.
    has_recovery: bool,
}

#[derive(Debug)]
pub struct Publisher {
    pub daemon: Daemon,
    pub journal: Arc<dyn JournalStore>,
    pub bank: (NetworkId, BankNumber),
    pub inbox: mpsc::Receiver<Publication>,
    pub notices: Arc<NoticeSignals>,
    /// Pending requests to resubmit the mesh node's whole store. No publishing cursor is persisted
    /// while any is pending.
    pub comparisons_due: DueComparisons,
    pub progress: Progress,
}

#[derive(Debug, Default)]
pub struct Progress {
    /// Number of the journal event up to which the mesh node has all signed records.
    published: u64,
    seen: Option<Mark>,
    /// Whether some unpublished records are not in the queue and must be read from the journal.
    is_behind: bool,
    /// Set after a ledger reload to its last event, and cleared once the journal is checked for
    /// lost events.
    reloaded: Option<Option<Mark>>,
}

impl Publisher {
    /// Publishes signed records until the thread that owns the books or the mesh node stops.
    pub async fn run(mut self, start: Start) {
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

    /// Publishes the next page of missed records from the journal, or all records if the journal
    /// may have lost events.
    async fn catch_up(&mut self) -> Result<(), Stopped> {
        if let Some(last) = self.progress.reloaded.take() {
            let seen = self.progress.seen;
            self.progress.is_behind = true;
            if !self.read(move |it| seen.map_or(Ok(false), |seen| seen.is_in(it))).await? {
                return self.compare_fully(last).await;
            }
        }
        // Clear the flag before reading, so that records dropped from the queue meanwhile set it
        // again.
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
        self.send(records, false).await?;
        (self.progress.published, self.progress.seen) = (last.map_or(0, |it| it.event), last);
        self.store_cursor().await
    }

    /// Sends the signed records of the next journal events to the mesh node, and advances the
    /// publishing cursor.
    async fn publish(&mut self, records: Vec<Vec<u8>>, last: Option<Mark>) -> Result<(), Stopped> {
        let is_later = |last: &Mark| self.progress.seen.is_none_or(|seen| seen.event < last.event);
        self.progress.seen = last.filter(is_later).or(self.progress.seen);
        self.store_cursor().await?;
        self.send(records, true).await?;
        self.progress.published = last.map_or(self.progress.published, |it| it.event);
        Ok(())
    }

    async fn store_cursor(&self) -> Result<(), Stopped> {
        let Progress { published, seen, .. } = self.progress;
        let seen = seen.filter(|_| !self.comparisons_due.any());
        let cursor = seen.and_then(|seen| serde_json::to_vec(&Cursor { published, seen }).ok());
        self.daemon.control(Control::BankCursor { cursor }).await
    }

    /// Records that are not new may come from a restored or damaged journal, and are verified.
    async fn send(&mut self, mut records: Vec<Vec<u8>>, is_new: bool) -> Result<(), Stopped> {
        records.retain(|record| !is_named_enrolment(&self.bank.0, record));
        let mut records = records.into_iter().peekable();
        while records.peek().is_some() {
            let items = records.by_ref().take(PUBLISH_ITEMS_MAX).collect();
            log_rejected(&match is_new {
                true => self.daemon.publish_own(items).await?,
                false => self.daemon.command(ask::Publish { items }).await?,
            });
            if records.peek().is_some() {
                self.shed();
            }
        }
        self.notices.wake.notify_one();
        Ok(())
    }

    /// Discards the queued records once the queue is half full, so that it does not block the
    /// thread that owns the books. They are later read from the journal.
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

/// Reads the signed records of the next page of journal events. Skips superseded records, whose
/// replacements are published with later events.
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
    // Iterate in key order, which is an order in which the mesh node can apply the records.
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

/// Returns the store key and id of the signed record that a journal event produced, if any.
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
        other => return other.republished(),
    })
}

/// Returns whether a record is a shop terminal's enrolment grant from before journal format 6. Such
/// a grant contains the merchant's name and never expires, so mesh nodes reject it.
fn is_named_enrolment(network: &NetworkId, record: &[u8]) -> bool {
    let is_it = |grant: &Grant| grant.serial == Serial::ENROLMENT && grant.is_named();
    Item::as_checkpoint(record).is_none()
        && matches!(Item::decode(network, record), Ok(Item::Grant(grant)) if is_it(&grant))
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
    use crate::conformance::gateway::TestGateway;
    use hundi_gateway_storage::fixtures::{NOW, Person, founding, network};
    use hundi_gateway_storage::journal::embedded::Embedded;
    use hundi_journal::input::Input;

    #[test]
    fn cursor_is_rejected_if_corrupt_foreign_or_older_than_recovery() {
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
    async fn full_resync_stays_pending_after_failure_or_concurrent_request() {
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
