//! Intake: submits the signed messages (items) that reach the gateway's peer-to-peer (mesh) node,
//! such as offline payments, to the bank thread for settlement.
//!
//! The node keeps a durable list of the items that the bank has yet to process, so that a start or a
//! retry need not read its whole store. [`super::publisher`] is the other direction.

mod retries;

use super::cards::CardIssuer;
use super::handle::{AskBankError, BankHandle};
use super::payee_notices::{NoticeSignals, PayeeNotifier};
use super::publisher::DueComparisons;
use super::task;
use crate::telemetry::health::Monitor;
use hundi_engine::limits::CROWD_MAX;
use hundi_engine::{Control, Event, LinkId};
use hundi_gateway_storage::journal::JournalStore;
use hundi_journal::output::{RetryReason, Verdict};
use hundi_journal::prepare::Submission;
use hundi_ledger::id::{BankNumber, Hash, NetworkId, PublicKey};
use hundi_ledger::record::item::{Item, Subject};
use hundi_ledger::replica::{Key, Shelf as _};
use hundi_node_runtime::daemon::{Daemon, DaemonEvent, Listener};
use retries::Retries;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use std::{future, mem};
use tokio::time::Instant;
use tracing::Instrument;

/// Number of stored messages read from the mesh node per page during a rescan. The node serves its
/// connections between pages.
const RESCAN_PAGE_ITEMS: usize = 1_024;

/// The least time between two batches, so that a busy bank signs and commits many payments at once.
const BATCH_INTERVAL: Duration = Duration::from_millis(5);

/// How often a stopped bank is checked for having resumed, which another gateway may have done.
const RESUME_POLL: Duration = Duration::from_secs(1);

/// Task that submits offline payments and other signed messages from the peer-to-peer network to
/// the thread that owns the books.
#[derive(Debug)]
pub struct Intake {
    pub daemon: Daemon,
    pub bank: BankHandle,
    pub journal: Arc<dyn JournalStore>,
    pub cards: CardIssuer,
    pub network: NetworkId,
    pub number: BankNumber,
    pub rescan: Duration,
    pub monitor: Arc<Monitor>,
    /// Wakes the task that notifies payees of incoming payments.
    pub notices: Arc<NoticeSignals>,
    /// Whether the network has no other bank to pass payments to.
    pub is_only_bank: bool,
    /// Pending requests to resubmit the mesh node's whole store. While any is pending, the journal
    /// may lack messages that the node has already submitted.
    pub comparisons_due: DueComparisons,
}

/// A batch of peer messages to submit for settlement, with each message's key in the node's store.
struct Batch {
    submission: Submission,
    keys: Vec<Key>,
    /// The encoded log entries, kept for forwarding to payees at other banks. Empty if the network
    /// has only one bank.
    entries: Entries,
    /// Keys of the messages that are irrelevant to this bank and are not submitted.
    skipped: Vec<Key>,
    /// Devices that have made contact, in person or through a courier. They are renewed after the
    /// batch, so that a new grant does not reserve the money for their late payments.
    present: Vec<PublicKey>,
    /// Mail, which is answered after the batch, so that its news includes these payments.
    dispatches: Vec<(LinkId, Vec<u8>)>,
}

type Entries = BTreeMap<Key, Vec<u8>>;

/// This bank's devices that have authenticated, but have yet to finish their first upload.
type Uploading = BTreeMap<LinkId, PublicKey>;

impl Batch {
    fn new(network: &NetworkId) -> Self {
        let (keys, entries, skipped, present, dispatches) = Default::default();
        Self { submission: Submission::new(network), keys, entries, skipped, present, dispatches }
    }
}

impl Intake {
    /// Submits offline payments from peers for settlement and notifies payees of the outcomes,
    /// until the gateway shuts down.
    pub async fn run(self, listener: Listener) {
        let (daemon, bank, journal) =
            (self.daemon.clone(), self.bank.clone(), Arc::clone(&self.journal));
        let (of, wake) = ((self.network, self.number), Arc::clone(&self.notices));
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
    /// Also resubmits the unprocessed ones periodically, whenever arrival events were missed, and
    /// when a stopped bank resumes.
    async fn listen(self, mut listener: Listener) {
        let mut rescan_at = Instant::now() + self.rescan;
        let mut retries = Retries::new(self.rescan);
        let (mut uploading, mut batch_at) = (Uploading::new(), Instant::now());
        // The start has just submitted the backlog.
        self.monitor.jobs.record("intake", None);
        let mut is_stopped = self.monitor.is_stopped();
        loop {
            let has_resumed =
                mem::replace(&mut is_stopped, self.monitor.is_stopped()) && !is_stopped;
            let has_missed = take_missed_flag(&listener.missed) || has_resumed;
            if has_missed || self.comparisons_due.any() || rescan_at <= Instant::now() {
                rescan_at = Instant::now() + self.rescan;
                if !should_continue(self.submit_backlog().await, &listener) {
                    return;
                }
            }
            let wake_at = retries.next_due().map_or(rescan_at, |due| due.min(rescan_at));
            let wake_at =
                if is_stopped { wake_at.min(Instant::now() + RESUME_POLL) } else { wake_at };
            let submitted = tokio::select! {
                daemon_event = listener.events.recv() => {
                    let Some(daemon_event) = daemon_event else { return };
                    if Instant::now() < batch_at {
                        tokio::time::sleep_until(batch_at).await;
                    }
                    batch_at = Instant::now() + BATCH_INTERVAL;
                    let mut batch = Batch::new(&self.network);
                    self.collect_event(daemon_event, &mut uploading, &mut batch);
                    while !batch.submission.is_full() {
                        let Ok(daemon_event) = listener.events.try_recv() else { break };
                        self.collect_event(daemon_event, &mut uploading, &mut batch);
                    }
                    self.submit_with_retries(batch, &BTreeMap::new(), &mut retries).await
                }
                () = tokio::time::sleep_until(wake_at) => self.retry(&mut retries).await,
            };
            self.monitor.jobs.record("intake", submitted.as_ref().err().map(ToString::to_string));
            if !should_continue(submitted, &listener) {
                return;
            }
        }
    }

    /// Resubmits the receipts that are due.
    async fn retry(&self, retries: &mut Retries) -> Result<(), AskBankError> {
        let (due, mut batch) = (retries.take_due(Instant::now()), Batch::new(&self.network));
        let stored = self.read(due.keys().copied().collect()).await?;
        stored
            .into_iter()
            .filter_map(|(_, item)| item)
            .for_each(|it| self.add(&it, &mut batch, Submission::push));
        self.submit_with_retries(batch, &due, retries).await
    }

    /// Submits a batch, and schedules its early receipts after their previous `delays`.
    async fn submit_with_retries(
        &self,
        mut batch: Batch,
        delays: &BTreeMap<Key, Duration>,
        retries: &mut Retries,
    ) -> Result<(), AskBankError> {
        let (present, dispatches) =
            (mem::take(&mut batch.present), mem::take(&mut batch.dispatches));
        let (early, now) = (self.submit(batch).await?, Instant::now());
        present.into_iter().for_each(|device| self.monitor.renewals.on_contact(device));
        for (link, bytes) in dispatches {
            if !self.monitor.mail.on_dispatch(link, bytes) {
                self.monitor.limits.count("mail_queue");
            }
        }
        for key in early {
            if !retries.schedule(key, delays.get(&key).copied(), now) {
                self.monitor.limits.count("early_receipts");
            }
        }
        Ok(())
    }

    /// Submits the mesh node's unprocessed messages for settlement, one page at a time. Submits all
    /// stored messages if the journal may be out of date.
    ///
    /// # Errors
    /// Fails if the gateway is shutting down or the journal is unavailable.
    pub async fn submit_backlog(&self) -> Result<(), AskBankError> {
        self.comparisons_due.serve(|is_full| self.submit_stored(is_full)).await
    }

    async fn submit_stored(&self, is_full: bool) -> Result<(), AskBankError> {
        let keys = self.daemon.ask(move |engine, shelf| match is_full {
            true => engine.keys(shelf),
            false => engine.unsubmitted_keys(shelf),
        });
        let mut batch = Batch::new(&self.network);
        for page in keys.await.map_err(|_| AskBankError::Stopping)?.chunks(RESCAN_PAGE_ITEMS) {
            for (key, item) in self.read(page.to_vec()).await? {
                match item {
                    Some(item) => self.push(&item, &mut batch).await?,
                    None => batch.skipped.push(key),
                }
            }
        }
        self.submit(batch).await.map(drop)
    }

    /// Reads messages from the mesh node's store by key. Deleted messages yield `None`.
    async fn read(&self, keys: Vec<Key>) -> Result<Vec<(Key, Option<Vec<u8>>)>, AskBankError> {
        let read = self.daemon.ask(move |engine, shelf| {
            let view = engine.view(shelf);
            keys.into_iter().map(|key| (key, view.item(&key))).collect()
        });
        read.await.map_err(|_| AskBankError::Stopping)
    }

    /// Adds an encoded message to `batch`, and submits the batch for settlement once it is full.
    async fn push(&self, item: &[u8], batch: &mut Batch) -> Result<(), AskBankError> {
        self.add(item, batch, Submission::push);
        if batch.submission.is_full() || batch.skipped.len() >= RESCAN_PAGE_ITEMS {
            self.submit(mem::replace(batch, Batch::new(&self.network))).await?;
        }
        Ok(())
    }

    /// Submits encoded signed messages (items) for settlement in batches, skipping those that
    /// concern other banks.
    ///
    /// # Errors
    /// See [`Intake::submit_backlog`].
    pub async fn submit_items(&self, items: Vec<Vec<u8>>) -> Result<(), AskBankError> {
        let mut batch = Batch::new(&self.network);
        for bytes in items {
            self.push(&bytes, &mut batch).await?;
        }
        self.submit(batch).await.map(drop)
    }

    fn collect_event(
        &self,
        daemon_event: DaemonEvent,
        uploading: &mut Uploading,
        batch: &mut Batch,
    ) {
        let DaemonEvent { event, item } = daemon_event;
        let arrived = match event {
            Event::ItemNew { .. } => item,
            Event::LinkProved { link, author } => {
                self.notices.link_changed(link);
                if author.bank == self.number {
                    uploading.insert(link, author.key);
                }
                if uploading.len() > CROWD_MAX {
                    uploading.pop_first();
                }
                None
            }
            Event::Synced { link, .. } => {
                batch.present.extend(uploading.remove(&link));
                self.notices.link_changed(link);
                None
            }
            Event::Intake { bytes } => match Item::decode(&self.network, &bytes) {
                Ok(Item::Grant(enrolment)) => return batch.present.push(enrolment.author.key),
                _ => Some(bytes),
            },
            Event::Dispatch { link, bytes } => return batch.dispatches.push((link, bytes)),
            // `BankFault` means that a received record conflicts with another signed by the same
            // bank. Pass it on: if the signer is our bank, its journal may be stale and it must
            // stop.
            Event::BankFault { arrived: bytes, .. } => Some(bytes),
            _ => None,
        };
        if let Some(bytes) = arrived {
            // The node announces only what it has verified.
            self.add(&bytes, batch, Submission::push_verified);
        }
    }

    fn add(&self, bytes: &[u8], batch: &mut Batch, push: fn(&mut Submission, &[u8], Item)) {
        let Ok(item) = Item::decode(&self.network, bytes) else { return };
        let key = Key::of(&item);
        if !self.is_relevant(bytes, &item) {
            return batch.skipped.push(key);
        }
        batch.keys.push(key);
        if !self.is_only_bank && matches!(item, Item::Entry(_)) {
            batch.entries.insert(key, bytes.to_vec());
        }
        push(&mut batch.submission, bytes, item);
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

    /// Submits a batch. Returns its early receipts: those whose payments the bank does not have yet.
    async fn submit(&self, batch: Batch) -> Result<Vec<Key>, AskBankError> {
        let Batch { submission, keys, mut entries, skipped: mut done, .. } = batch;
        if submission.is_empty() {
            return self.report(done, Vec::new()).await.map(|()| Vec::new());
        }
        let items = submission.len();
        // The span has error level so that no log filter removes its id from the messages inside.
        let span = tracing::error_span!("mesh", id = task::new_correlation_id());
        let since = Instant::now();
        // Sign settlement statuses at once only for messages from devices. No sender awaits a reply
        // to the bank's own records.
        let is_awaited =
            keys.iter().any(|key| matches!(key, Key::Entry(..) | Key::Receipt(..) | Key::Proof(_)));
        let outputs = match is_awaited {
            true => self.bank.submit_and_sign(submission).instrument(span.clone()).await?,
            false => self.bank.submit(submission).instrument(span.clone()).await?,
        };
        self.monitor.metrics.record_mesh_submission(since.elapsed());
        let later = outputs.verdicts.iter().filter(|verdict| is_deferred(verdict)).count();
        span.in_scope(|| tracing::debug!(items, later, "items from the mesh"));
        let (mut new, mut deferred, mut early) = (Vec::new(), Vec::new(), Vec::new());
        for (key, verdict) in keys.into_iter().zip(&outputs.verdicts) {
            match verdict {
                Verdict::Decided { entry, duplicate: false, .. }
                | Verdict::Held { entry, duplicate: false, .. } => {
                    new.extend(entries.remove(&key).map(|bytes| (*entry, bytes)));
                }
                Verdict::Later(RetryReason::Capacity { .. }) => {
                    self.monitor.limits.count("entries_per_device");
                }
                Verdict::Later(RetryReason::EntryUnknown) if matches!(key, Key::Receipt(..)) => {
                    early.push(key);
                }
                _ => {}
            }
            if is_deferred(verdict) { deferred.push(key) } else { done.push(key) }
        }
        self.report(done, deferred).await?;
        self.route(new).await.map(|()| early)
    }

    /// Tells the mesh node which of its stored messages the bank has processed, and which it has
    /// deferred.
    async fn report(&self, done: Vec<Key>, deferred: Vec<Key>) -> Result<(), AskBankError> {
        if done.is_empty() && deferred.is_empty() {
            return Ok(());
        }
        self.daemon
            .control(Control::Submitted { done, deferred })
            .await
            .map_err(|_| AskBankError::Stopping)
    }

    /// Forwards newly recorded payments to their payees at other banks. Relays cannot do this,
    /// because the payee is encrypted to this bank.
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
