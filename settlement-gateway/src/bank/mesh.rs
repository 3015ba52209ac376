//! Bridge between the gateway's peer-to-peer (mesh) node and the bank thread, which owns the
//! ledger. Incoming signed messages (items), such as offline payments, are submitted for
//! settlement. Messages that the bank signs (records) are published to the node's peers.
//!
//! The bounded queues cannot deadlock, because the waits form no cycle: the bank thread waits for
//! the publishing task, that task waits for the mesh node, and the node waits for neither.

use super::cards::CardIssuer;
use super::handle::{AskBankError, BankHandle};
use super::payee_notices::PayeeNotifier;
use super::task;
use crate::storage::journal::JournalStore;
use crate::telemetry::health::Monitor;
use hundi_journal::output::{RetryReason, Verdict};
use hundi_journal::prepare::Submission;
use hundi_ledger::id::{BankNumber, Hash, NetworkId, Serial};
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::item::{Item, Subject};
use hundi_ledger::replica::{Key, Shelf as _};
use hundi_node::daemon::{Daemon, DaemonEvent, Listener};
use hundi_node::engine::limits::PUBLISH_ITEMS_MAX;
use hundi_node::engine::output::Published;
use hundi_node::engine::{Control, Event, ask};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use std::{future, mem};
use tokio::sync::{Notify, mpsc};
use tokio::time::Instant;
use tracing::Instrument;

/// Items that a rescan reads from the mesh node at once, so that links are served in between.
const RESCAN_PAGE_ITEMS: usize = 1_024;

/// Maximum number of deferred items that the periodic rescan remembers.
const DEFERRED_ITEMS_MAX: usize = 262_144;

/// Publishes the bank's signed records to the peer-to-peer network: those in `first`, which peers
/// may have missed before this gateway restarted, then each new batch from `inbox`.
pub(crate) async fn publish(
    daemon: Daemon,
    first: Vec<Vec<u8>>,
    mut inbox: mpsc::Receiver<Vec<Vec<u8>>>,
    published: Arc<Notify>,
) {
    let Ok(network) = daemon.ask(|engine, _| engine.replica().network()).await else { return };
    let mut next = Some(first);
    while let Some(mut records) = next {
        records.retain(|record| !is_named_enrolment(&network, record));
        for items in records.chunks(PUBLISH_ITEMS_MAX) {
            match daemon.command(ask::Publish { items: items.to_vec() }).await {
                Ok(outcomes) => log_rejected(&outcomes),
                Err(stopped) => {
                    tracing::warn!(%stopped, "remaining records will be published at the next start");
                    return;
                }
            }
        }
        published.notify_one();
        next = inbox.recv().await;
    }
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

/// Task that submits offline payments and other signed messages from the peer-to-peer network to
/// the thread that owns the books.
#[derive(Debug)]
pub(crate) struct Intake {
    pub(crate) daemon: Daemon,
    pub(crate) bank: BankHandle,
    pub(crate) journal: Arc<dyn JournalStore>,
    pub(crate) cards: CardIssuer,
    pub(crate) network: NetworkId,
    pub(crate) number: BankNumber,
    pub(crate) rescan: Duration,
    pub(crate) monitor: Arc<Monitor>,
    /// Wakes the task that notifies payees of incoming payments.
    pub(crate) wake_notifier: Arc<Notify>,
    /// Whether the network has no other bank to pass payments to.
    pub(crate) is_only_bank: bool,
    /// Items that the bank asked to see again later.
    pub(crate) deferred: Mutex<BTreeSet<Key>>,
}

/// A submission, and the key of each of its items.
struct Batch {
    submission: Submission,
    keys: Vec<Key>,
    /// The entries' bytes, unless the network has only one bank.
    entries: Entries,
}

type Entries = BTreeMap<Key, Vec<u8>>;

impl Batch {
    fn new(network: &NetworkId) -> Self {
        Self { submission: Submission::new(network), keys: Vec::new(), entries: Entries::new() }
    }
}

impl Intake {
    /// Submits offline payments from peers for settlement and notifies payees of the outcomes,
    /// until the gateway shuts down.
    pub(crate) async fn run(self, listener: Listener) {
        let (daemon, bank, journal) =
            (self.daemon.clone(), self.bank.clone(), Arc::clone(&self.journal));
        let (of, wake) = ((self.network, self.number), Arc::clone(&self.wake_notifier));
        let (cards, clock) = (self.cards.clone(), self.monitor.clock.clone());
        let notifier = PayeeNotifier::new(daemon, bank, journal, cards, of, wake, clock);
        tokio::select! {
            () = self.listen(listener) => {}
            // Never complete this branch, so that `listen` keeps submitting payments even if the
            // payee notifier ends.
            () = async { notifier.run().await; future::pending().await } => {}
        }
    }

    /// Submits signed messages for settlement as the gateway's peer-to-peer node receives them.
    /// Also resubmits the undecided ones periodically, and all that the node stores whenever
    /// arrival events were missed.
    async fn listen(self, mut listener: Listener) {
        let mut rescan_at = Instant::now() + self.rescan;
        loop {
            let has_missed = take_missed_flag(&listener.missed);
            if has_missed || rescan_at <= Instant::now() {
                rescan_at = Instant::now() + self.rescan;
                let submitted = if has_missed {
                    self.submit_stored_items().await
                } else {
                    self.submit_undecided_items().await
                };
                if !should_continue(submitted, &listener) {
                    return;
                }
            }
            tokio::select! {
                daemon_event = listener.events.recv() => {
                    let Some(daemon_event) = daemon_event else { return };
                    let mut batch = Batch::new(&self.network);
                    self.collect_event(daemon_event, &mut batch);
                    while !batch.submission.is_full() {
                        let Ok(daemon_event) = listener.events.try_recv() else { break };
                        self.collect_event(daemon_event, &mut batch);
                    }
                    if !should_continue(self.submit(batch).await, &listener) {
                        return;
                    }
                }
                () = tokio::time::sleep_until(rescan_at) => {}
            }
        }
    }

    /// Submits for settlement every signed message (item) that concerns this bank and is stored by
    /// the gateway's peer-to-peer node.
    ///
    /// # Errors
    /// Fails if the gateway is shutting down or the journal is unavailable.
    pub(crate) async fn submit_stored_items(&self) -> Result<(), AskBankError> {
        let items = self.daemon.items().await.map_err(|_| AskBankError::Stopping)?;
        self.submit_items(items).await
    }

    /// Resubmits the undecided entries and the deferred items, one page at a time.
    async fn submit_undecided_items(&self) -> Result<(), AskBankError> {
        let undecided = self.daemon.ask(|engine, shelf| engine.undecided_keys(shelf)).await;
        let mut keys = mem::take(&mut *self.deferred());
        keys.extend(undecided.map_err(|_| AskBankError::Stopping)?);
        for page in Vec::from_iter(keys).chunks(RESCAN_PAGE_ITEMS) {
            self.submit_items(self.read(page.to_vec()).await?).await?;
        }
        Ok(())
    }

    /// Reads those of the items that the node still stores.
    async fn read(&self, keys: Vec<Key>) -> Result<Vec<Vec<u8>>, AskBankError> {
        let read = self.daemon.ask(move |engine, shelf| {
            let view = engine.view(shelf);
            keys.iter().filter_map(|key| view.item(key)).collect()
        });
        read.await.map_err(|_| AskBankError::Stopping)
    }

    fn deferred(&self) -> MutexGuard<'_, BTreeSet<Key>> {
        self.deferred.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Submits encoded signed messages (items) for settlement in batches, skipping those that
    /// concern other banks.
    ///
    /// # Errors
    /// See [`Intake::submit_stored_items`].
    pub(crate) async fn submit_items(&self, items: Vec<Vec<u8>>) -> Result<(), AskBankError> {
        let mut batch = Batch::new(&self.network);
        for bytes in items {
            self.add(&bytes, &mut batch);
            if batch.submission.is_full() {
                let full = mem::replace(&mut batch, Batch::new(&self.network));
                self.submit(full).await?;
            }
        }
        self.submit(batch).await
    }

    fn collect_event(&self, daemon_event: DaemonEvent, batch: &mut Batch) {
        let DaemonEvent { event, item } = daemon_event;
        let arrived = match event {
            Event::ItemNew { .. } => item,
            Event::LinkProved { author, .. } => {
                self.wake_notifier.notify_one();
                if author.bank == self.number {
                    self.monitor.renewals.on_authenticated(author.key);
                }
                None
            }
            Event::Synced { .. } => {
                self.wake_notifier.notify_one();
                None
            }
            // `BankFault` means that a received record conflicts with another signed by the same
            // bank. Pass it on: if the signer is our bank, its journal may be stale and it must
            // stop.
            Event::Intake { bytes } | Event::BankFault { arrived: bytes, .. } => Some(bytes),
            _ => None,
        };
        if let Some(bytes) = arrived {
            self.add(&bytes, batch);
        }
    }

    fn add(&self, bytes: &[u8], batch: &mut Batch) {
        if let Ok(item) = Item::decode(&self.network, bytes)
            && self.is_relevant(bytes, &item)
        {
            batch.keys.push(Key::of(&item));
            if !self.is_only_bank && matches!(item, Item::Entry(_)) {
                batch.entries.insert(Key::of(&item), bytes.to_vec());
            }
            batch.submission.push(bytes, item);
        }
    }

    /// Returns whether this bank must process a message from a peer: a signed log entry or
    /// double-spend proof of one of its devices, a payee's receipt for such a device's payment, or
    /// a record with the bank's own signature that its journal lacks.
    fn is_relevant(&self, bytes: &[u8], item: &Item) -> bool {
        let bank = match item.subject() {
            Subject::Bank(bank) => bank,
            Subject::Author(author) => author.bank,
        };
        match item {
            Item::Receipt(receipt) => receipt.payer_bank == self.number,
            Item::Entry(_) | Item::Proof(_) => bank == self.number,
            _ => bank == self.number && !self.journal.holds(&Key::of(item), bytes),
        }
    }

    async fn submit(&self, batch: Batch) -> Result<(), AskBankError> {
        let Batch { submission, keys, mut entries } = batch;
        if submission.is_empty() {
            return Ok(());
        }
        let items = submission.len();
        // The span has error level so that no log filter removes its id from the messages inside.
        let span = tracing::error_span!("mesh", id = task::new_correlation_id());
        let since = Instant::now();
        let outputs = self.bank.submit(submission).instrument(span.clone()).await?;
        self.monitor.metrics.record_mesh_submission(since.elapsed());
        let later = outputs.verdicts.iter().filter(|verdict| is_deferred(verdict)).count();
        span.in_scope(|| tracing::debug!(items, later, "items from the mesh"));
        let mut new = Vec::new();
        for (key, verdict) in keys.into_iter().zip(&outputs.verdicts) {
            match verdict {
                Verdict::Decided { entry, duplicate: false, .. }
                | Verdict::Held { entry, duplicate: false, .. } => {
                    new.extend(entries.remove(&key).map(|bytes| (*entry, bytes)));
                }
                Verdict::Later(RetryReason::Capacity { .. }) => {
                    self.monitor.limits.count("entries_per_device");
                }
                _ => {}
            }
            if is_deferred(verdict) && !self.defer(key) {
                self.monitor.limits.count("deferred_items");
            }
        }
        self.route(new).await
    }

    /// Returns `false` if there is no room. An entry is retried anyway; other items wait for the
    /// next start.
    fn defer(&self, key: Key) -> bool {
        let mut deferred = self.deferred();
        let has_room = deferred.len() < DEFERRED_ITEMS_MAX;
        if has_room {
            deferred.insert(key);
        }
        has_room
    }

    /// Passes newly recorded payments on to their payees at other banks. Only this bank can read
    /// whom they pay.
    async fn route(&self, entries: Vec<(Hash, Vec<u8>)>) -> Result<(), AskBankError> {
        if entries.is_empty() {
            return Ok(());
        }
        let own = self.number;
        let deliveries = self.bank.ask(move |bank| {
            let delivery = |(id, entry): (Hash, Vec<u8>)| {
                let payee = bank.entry(&id)?.opened?.payee();
                (payee.bank != own).then_some(Control::Deliver { payee, entry })
            };
            entries.into_iter().filter_map(delivery).collect::<Vec<_>>()
        });
        for delivery in deliveries.await? {
            self.daemon.control(delivery).await.map_err(|_| AskBankError::Stopping)?;
        }
        Ok(())
    }
}

/// Returns `false` if a submission failed because the gateway is shutting down. After a journal
/// outage, flags a rescan so that the messages are resubmitted from the peer-to-peer node's store.
fn should_continue(submitted: Result<(), AskBankError>, listener: &Listener) -> bool {
    match submitted {
        Ok(()) => true,
        Err(AskBankError::Away) => {
            listener.missed.store(true, Ordering::Release);
            true
        }
        Err(_) => false,
    }
}

/// Returns whether processing of a submitted message was postponed. The next periodic resubmission
/// retries it.
fn is_deferred(verdict: &Verdict) -> bool {
    matches!(verdict, Verdict::Later(later) if !matches!(later, RetryReason::OtherBank))
}

/// Reads and clears the flag that says arrival events were dropped. Call it before rescanning the
/// stored messages: clearing it afterwards would hide events dropped during the scan.
fn take_missed_flag(missed: &AtomicBool) -> bool {
    missed.swap(false, Ordering::AcqRel)
}
