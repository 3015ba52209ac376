//! Bank thread: the single-threaded event loop that owns the in-memory ledger (`Bank`).
//!
//! Requests arrive over a bounded channel ([`crate::bank::handle`]) and are dequeued in groups. A
//! submission is a batch of signed messages (items), such as offline payments. The `pipeline`
//! threads verify a group's submissions while this thread processes earlier groups in order.
//! Requests processed together form one journal transaction (a unit of work), which the `writer`
//! thread commits before anything is answered or published.
//!
//! A checkpoint is the bank's signed settlement status of one device's payments. Signing waits
//! until the queue is briefly idle or some seconds have passed, so that one signature covers many
//! payments. After payments from the mesh, it is signed at once and committed with them.
//!
//! Several gateways may share a journal. Each transaction then takes the journal's write lock and
//! first applies the other gateways' events, so requests always see the latest state. A group of
//! queries applies them too, but takes no lock.
//!
//! If the journal or a signing key fails, the in-memory state is ahead of the committed state, so
//! pending replies are dropped. After a transient journal error the bank is reloaded in place.
//! Otherwise the gateway stops and reloads it at the next start.

mod error;

pub use error::BankTaskError;

use super::archiver::{Archiver, LoadError, Loaded};
use super::handle::{BankHandle, HandleResult, Request, Step};
use super::high_water::{HighWater, load_checked};
use super::mark::Mark;
use super::pipeline::{PendingParts, Pipeline};
use super::publisher::{Publication, Publish};
use super::signer::{PendingSignatures, SigningThread};
use super::writer::{Batch, Writer, WriterError, append};
use crate::telemetry::health::Monitor;
use crate::telemetry::traces::Part;
use data_encoding::HEXLOWER;
use hundi_gateway_storage::journal::replay::apply_event;
use hundi_gateway_storage::journal::{JournalStore, LockPhase, StoreError, Unit};
use hundi_gateway_types::base::bounds::{
    CHECKPOINT_IDLE_DELAY, CHECKPOINT_READ_ONLY_DELAY, CHECKPOINT_SECONDS_MAX,
    CHECKPOINTS_PER_COMMIT_MIN, CHECKPOINTS_WHEN_IDLE, EARLY_WRITE_EVENTS, EVENTS_PER_CHECKPOINT,
    GROUP_ITEMS_MAX, PIPELINE_DEPTH, PIPELINE_ITEMS_MIN, RELOAD_PAUSE_MAX, RELOAD_PAUSE_MIN,
    REQUESTS_MAX, UNIT_EVENTS_MAX,
};
use hundi_gateway_types::base::clock::Clock;
use hundi_gateway_types::base::recv::{RecvOutcome, receive_within};
use hundi_journal::bank::Bank;
use hundi_journal::checkpoint::SignedDraft;
use hundi_journal::event::Event;
use hundi_journal::input::Keys;
use hundi_journal::operation::OperateError;
use hundi_journal::output::{Notification, Outputs};
use hundi_journal::prepare::Submission;
use hundi_journal::refusal::HandleError;
use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;
use std::{mem, thread};
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

/// Starts the thread that owns the books, with the state from [`super::archiver::load`]. Records
/// that it signs are sent to `publish` in batches. It signs no settlement statuses (checkpoints)
/// before [`BankHandle::begin_signing`].
pub fn start(
    loaded: Loaded,
    keys: Keys,
    journal: Arc<dyn JournalStore>,
    publish: mpsc::Sender<Vec<Vec<u8>>>,
) -> (BankHandle, JoinHandle<Result<(), BankTaskError>>) {
    let publish = move |publication| {
        if let Publication::Committed { records, .. } = publication {
            // Sending fails only if the caller has dropped the receiver.
            drop(publish.blocking_send(records));
        }
    };
    start_monitored(
        loaded,
        Arc::new(keys),
        journal,
        Arc::new(publish),
        Arc::new(Monitor::new(Clock::system())),
        None,
    )
}

/// Like [`start`], but reports to `monitor` and tracks the last committed event in `high_water`, to
/// detect data loss in a shared database.
pub fn start_monitored(
    (bank, tally): Loaded,
    keys: Arc<Keys>,
    journal: Arc<dyn JournalStore>,
    publish: Publish,
    monitor: Arc<Monitor>,
    high_water: Option<Arc<HighWater>>,
) -> (BankHandle, JoinHandle<Result<(), BankTaskError>>) {
    monitor.reset(tally, &bank);
    let (requests, inbox) = mpsc::channel(REQUESTS_MAX);
    let handle = BankHandle { requests, network: bank.network().id() };
    let clock = monitor.clock.clone();
    let owner = BankThread {
        bank,
        keys,
        journal,
        publish,
        inbox,
        monitor,
        clock,
        high_water,
        in_transaction: false,
        batch: Batch::default(),
        signing: None,
        signing_enabled: false,
        idle: false,
        last_event_at: Instant::now(),
    };
    (handle, tokio::task::spawn_blocking(move || owner.run()))
}

struct BankThread {
    bank: Bank,
    keys: Arc<Keys>,
    journal: Arc<dyn JournalStore>,
    publish: Publish,
    inbox: mpsc::Receiver<Request>,
    monitor: Arc<Monitor>,
    clock: Clock,
    high_water: Option<Arc<HighWater>>,
    /// Whether a journal transaction is open.
    in_transaction: bool,
    batch: Batch,
    /// Settlement statuses (checkpoints) that the signing thread is working on. They are recorded
    /// at the start of the next journal transaction.
    signing: Option<PendingSignatures>,
    /// Whether settlement statuses (checkpoints) may be signed. False until startup has checked for
    /// a stale journal.
    signing_enabled: bool,
    /// Whether write requests have paused. The lull is used to sign the backlog of settlement
    /// statuses (checkpoints).
    idle: bool,
    /// Time at which this gateway last produced a journal event, used to detect idleness.
    last_event_at: Instant,
}

/// Requests dequeued together, so that the signatures in them are verified as one batch.
#[derive(Default)]
struct Group {
    requests: Vec<Request>,
    items: usize,
    /// Whether the group has a write, and the journal was found writable. That check is a system
    /// call, so it runs once per group.
    is_writable: bool,
}

impl Group {
    fn has_room(&self) -> bool {
        self.requests.len() < REQUESTS_MAX && self.items < GROUP_ITEMS_MAX
    }

    fn submissions(&mut self) -> Vec<&mut Submission> {
        let steps = self.requests.iter_mut().flat_map(|request| match request {
            Request::Handle { steps, .. } => steps.as_mut_slice(),
            Request::Query(_) | Request::Sign | Request::Stop => &mut [],
        });
        let submissions = steps.filter_map(|step| match step {
            Step::Submission(submission, _) => Some(submission),
            _ => None,
        });
        submissions.collect()
    }
}

impl Batch {
    /// Moves a command's journal events and signed records into this batch for commit. Its other
    /// outputs stay in `outputs`, for the reply to the caller.
    fn add(&mut self, outputs: &mut Outputs) {
        append(&mut self.unit.events, &mut outputs.events);
        append(&mut self.unit.records, &mut outputs.records);
    }

    fn events(&self) -> usize {
        self.ahead + self.unit.events.len()
    }

    /// Returns whether the transaction can take another request. Submitted messages and pending
    /// replies count as well as events, so that requests without events cannot delay the commit
    /// indefinitely.
    fn has_room(&self) -> bool {
        self.events().max(self.items) < UNIT_EVENTS_MAX && self.replies.len() < REQUESTS_MAX
    }
}

impl BankThread {
    fn run(mut self) -> Result<(), BankTaskError> {
        let pipeline = Pipeline::start(&self.keys, &self.monitor).map_err(BankTaskError::Thread)?;
        let signer = SigningThread::start(&self.keys).map_err(BankTaskError::Thread)?;
        loop {
            let journal = Arc::clone(&self.journal);
            let archiver = Archiver::start(journal, &self.bank).map_err(BankTaskError::Thread)?;
            let (journal, monitor) = (Arc::clone(&self.journal), Arc::clone(&self.monitor));
            let ahead = {
                let journal = Arc::clone(&journal);
                move |events: &[Event]| journal.write_ahead(events)
            };
            let high_water = self.high_water.clone();
            let append = move |unit: &Unit| {
                journal
                    .append(unit)
                    .map(|()| high_water.iter().for_each(|it| it.raise(&unit.events)))
            };
            let writer = Writer::start(ahead, append, monitor, self.publish.clone());
            let mut writer = writer.map_err(BankTaskError::Thread)?;
            match self.work(&pipeline, &signer, archiver, &mut writer) {
                Err(BankTaskError::Store(error)) if self.can_reload_after(&error) => {
                    // Dropping the writer waits for its last commit. The reload checks that the
                    // journal still has the last committed event, so that event must be known
                    // first.
                    drop(writer);
                    self.reload(&error)?;
                }
                ended => return ended,
            }
        }
    }

    /// Returns whether to reload the ledger after `error` instead of exiting. Transient errors
    /// qualify. So does a replaced database, but only if this gateway tracks the last committed
    /// event (`high_water`) and can thus detect lost events.
    fn can_reload_after(&self, error: &StoreError) -> bool {
        error.is_passing()
            || self.high_water.is_some() && matches!(error, StoreError::Replaced { .. })
    }

    /// Discards uncommitted state and reloads the ledger, retrying with exponential backoff until
    /// the journal is available.
    fn reload(&mut self, error: &StoreError) -> Result<(), BankTaskError> {
        tracing::error!(%error, "the journal is unavailable: pending requests must be retried");
        self.monitor.store_failed();
        (self.batch, self.signing, self.in_transaction) = (Batch::default(), None, false);
        let (network, number) = (self.bank.network().clone(), self.bank.number());
        let mut pause = RELOAD_PAUSE_MIN;
        loop {
            thread::sleep(pause);
            let loaded =
                load_checked(&self.journal, (&network, number), self.high_water.as_deref());
            match loaded.and_then(|it| Ok((Mark::read(&*self.journal, it.0.events())?, it))) {
                Ok((last, (bank, tally))) => {
                    tracing::warn!(events = bank.events(), "the journal is available again");
                    let (penalty, late_seconds) = (self.bank.penalty(), self.bank.late_seconds());
                    self.bank = bank;
                    self.bank.set_penalty(penalty);
                    self.bank.set_late_seconds(late_seconds);
                    self.monitor.reloads.fetch_add(1, Ordering::SeqCst);
                    self.monitor.reset(tally, &self.bank);
                    (self.publish)(Publication::Reloaded(last));
                    return Ok(());
                }
                Err(LoadError::Store(error)) if error.is_passing() && !self.inbox.is_closed() => {
                    pause = (2 * pause).min(RELOAD_PAUSE_MAX);
                }
                Err(error) => return Err(error.into()),
            }
        }
    }

    fn work(
        &mut self,
        pipeline: &Pipeline,
        signer: &SigningThread,
        mut archiver: Archiver,
        writer: &mut Writer,
    ) -> Result<(), BankTaskError> {
        let mut gathered = Group::default();
        let mut ahead: VecDeque<(Group, PendingParts)> = VecDeque::new();
        loop {
            while gathered.has_room() {
                let Ok(next) = self.inbox.try_recv() else { break };
                self.gather(next, &mut gathered);
            }
            if ahead.is_empty() && gathered.requests.is_empty() {
                if self.signing.is_some() {
                    self.begin_unit(writer)?;
                    self.finish_unit(signer, writer)?;
                    continue;
                }
                // Flush before going idle, so that a failed commit is detected even if no more
                // requests arrive.
                writer.flush()?;
                match self.wait() {
                    RecvOutcome::Received(first) => self.gather(first, &mut gathered),
                    // The queue is idle or closed for shutdown: sign the pending settlement
                    // statuses (checkpoints) now.
                    _ if self.due().is_some() => {
                        self.idle = true;
                        self.signing = Some(self.begin_signing(signer)?);
                    }
                    RecvOutcome::TimedOut => {}
                    RecvOutcome::Closed => return Ok(()),
                }
                continue;
            }
            // Hold a small group back until the previous one is processed, so that more requests
            // can join it: a large commit costs about as much as a small one.
            let should_prepare =
                gathered.items >= PIPELINE_ITEMS_MIN && ahead.len() < PIPELINE_DEPTH;
            if ahead.is_empty() || should_prepare {
                ahead.push_back(self.prepare_group(pipeline, &mut gathered)?);
                if ahead.len() < PIPELINE_DEPTH && !self.inbox.is_empty() {
                    continue;
                }
            }
            if let Some((mut group, preparing)) = ahead.pop_front() {
                preparing.finish(&mut group.submissions())?;
                self.process_group(group, signer, writer)?;
                for job in archiver.due_jobs(&mut self.bank, || self.monitor.tally()) {
                    writer.after_commit(move || job.enqueue())?;
                }
            }
        }
    }

    /// Waits for a request. Times out quickly if a settlement status (checkpoint) awaits signing,
    /// so that idle time is used for it.
    fn wait(&mut self) -> RecvOutcome<Request> {
        if self.due().is_some() {
            return receive_within(&mut self.inbox, CHECKPOINT_IDLE_DELAY);
        }
        self.inbox.blocking_recv().map_or(RecvOutcome::Closed, RecvOutcome::Received)
    }

    /// Returns the Unix time since which a settlement status (checkpoint) has awaited signing.
    /// Returns `None` while signing is disabled or the journal is not writable.
    fn due(&self) -> Option<u64> {
        self.bank
            .checkpoint_due()
            .filter(|_| self.signing_enabled && self.monitor.writes.is_journal_writable())
    }

    /// Returns the Unix time. If it precedes the last event, new events keep that event's time.
    fn read_clock(&mut self) -> u64 {
        let (now, last) = (self.clock.now(), self.bank.decided_at());
        self.bank.date_by((now < last).then_some(last));
        now
    }

    /// Returns the seconds by which signing a pending settlement status (checkpoint) is past its
    /// deadline.
    fn overdue(&self) -> Option<u64> {
        hundi_gateway_types::base::clock::overdue_by(
            self.due()?,
            self.clock.now(),
            CHECKPOINT_SECONDS_MAX,
        )
    }

    /// Starts signing pending settlement statuses (checkpoints). The larger the current transaction
    /// and the longer they are overdue, the more are signed, so that signing keeps up under load.
    fn begin_signing(&self, signer: &SigningThread) -> Result<PendingSignatures, BankTaskError> {
        let each = EVENTS_PER_CHECKPOINT.saturating_sub(self.overdue().unwrap_or(0)).max(1);
        let proportional = self.batch.events() / usize::try_from(each).unwrap_or(1);
        let least = if self.idle { CHECKPOINTS_WHEN_IDLE } else { CHECKPOINTS_PER_COMMIT_MIN };
        let awaited = if self.batch.awaits_checkpoints { self.batch.items } else { 0 };
        let most = proportional.max(least).max(awaited);
        let drafts = self.bank.draft_checkpoints(random()?, &self.keys, most);
        Ok(signer.begin(drafts)?)
    }

    /// Opens a journal transaction unless one is open. Applies other gateways' new events, then
    /// records the settlement statuses (checkpoints) signed since the last transaction.
    fn begin_unit(&mut self, writer: &mut Writer) -> Result<(), BankTaskError> {
        if self.in_transaction {
            return Ok(());
        }
        let shared = self.journal.is_shared();
        if shared {
            writer.flush()?;
        }
        let signed = self.signing.take().map(PendingSignatures::finish).transpose()?;
        // Apply other gateways' new events before taking the journal's write lock, to hold it
        // briefly.
        loop {
            if shared {
                // Report this journal read to the health monitor as a commit, because a hung read
                // stalls the gateway just as a hung write does.
                self.monitor.start_commit();
            }
            let remote_units = self.journal.news(self.bank.events())?;
            if remote_units.is_empty() {
                break;
            }
            self.monitor.finish_commit(false);
            self.apply_remote(remote_units)?;
        }
        let remote_units = self.journal.begin(self.bank.events())?;
        if shared {
            self.monitor.finish_commit(false);
        }
        self.apply_remote(remote_units)?;
        self.journal.enter(LockPhase::Deciding);
        self.in_transaction = true;
        signed.into_iter().for_each(|signed| self.record_signed(signed));
        Ok(())
    }

    fn record_signed(&mut self, signed: Vec<SignedDraft>) {
        let now = self.read_clock();
        let mut outputs = self.bank.record_checkpoints(now, signed);
        self.batch.add(&mut outputs);
    }

    /// Answers queries without a transaction, from everything that was committed before they came.
    fn read_group(
        &mut self,
        group: Group,
        signer: &SigningThread,
        writer: &mut Writer,
    ) -> Result<(), BankTaskError> {
        let mut is_current = !self.journal.is_shared();
        while !is_current {
            writer.flush()?;
            // A hung read stalls the gateway just as a hung commit does.
            self.monitor.start_commit();
            let remote_units;
            (remote_units, is_current) = self.journal.follow(self.bank.events())?;
            self.monitor.finish_commit(false);
            self.apply_remote(remote_units)?;
        }
        for request in group.requests {
            self.process_request(request, writer)?;
        }
        self.prepare_commit(signer)?;
        let batch = mem::take(&mut self.batch);
        if !writer.is_idle() || batch.remote_last.is_some() {
            return Ok(writer.write(batch)?);
        }
        self.journal.sound()?;
        self.high_water.iter().for_each(|it| it.raise(&[]));
        batch.query_replies.into_iter().for_each(|tell| tell());
        Ok(())
    }

    /// Applies the transactions that other gateways have committed.
    fn apply_remote(&mut self, remote_units: Vec<Unit>) -> Result<(), BankTaskError> {
        for unit in remote_units {
            for event in &unit.events {
                apply_event(&*self.journal, &mut self.bank, event)?;
            }
            self.high_water.iter().for_each(|it| it.observe(&unit.events));
            self.monitor.apply_events(&unit.events, &self.bank);
            // The other gateway is at work, and signs its own checkpoints.
            (self.idle, self.last_event_at) = (false, Instant::now());
            self.batch.remote_records.extend(unit.records);
            self.batch.remote_last =
                unit.events.last().map(Mark::from_event).or(self.batch.remote_last);
        }
        Ok(())
    }

    fn gather(&mut self, request: Request, group: &mut Group) {
        match &request {
            // While the disk is full, drop write requests; their callers get a retryable error.
            // Queries are still served.
            Request::Handle { steps, .. } => {
                group.is_writable = group.is_writable || self.monitor.writes.is_journal_writable();
                if !group.is_writable {
                    return;
                }

                self.idle = false;
                group.items += steps.iter().map(Step::items).sum::<usize>();
            }
            Request::Query(_) => {}
            Request::Sign => {
                self.signing_enabled = true;
                return;
            }
            // Reject new requests, but drain those already queued.
            Request::Stop => return self.inbox.close(),
        }
        group.requests.push(request);
    }

    /// Takes the dequeued requests and starts verifying their signed messages on the thread pool.
    fn prepare_group(
        &self,
        pipeline: &Pipeline,
        gathered: &mut Group,
    ) -> Result<(Group, PendingParts), BankTaskError> {
        let mut group = mem::take(gathered);
        let preparing = pipeline.begin(&self.bank, &mut group.submissions(), random()?)?;
        Ok((group, preparing))
    }

    fn process_group(
        &mut self,
        group: Group,
        signer: &SigningThread,
        writer: &mut Writer,
    ) -> Result<(), BankTaskError> {
        if !group.is_writable && self.signing.is_none() {
            return self.read_group(group, signer, writer);
        }
        for request in group.requests {
            self.begin_unit(writer)?;
            self.process_request(request, writer)?;
            if !self.batch.has_room() {
                self.finish_unit(signer, writer)?;
            }
        }
        self.finish_unit(signer, writer)
    }

    fn process_request(
        &mut self,
        request: Request,
        writer: &mut Writer,
    ) -> Result<(), BankTaskError> {
        match request {
            Request::Handle { steps, span, reply } => {
                let deciding = Part::begin(&span, "decide");
                let answer = span.in_scope(|| self.decide(steps, writer))?;
                deciding.end();
                self.batch.replies.push((reply, answer, span));
            }
            Request::Query(question) => {
                // Side effect: updates the "clock is behind" flag that queries report.
                self.read_clock();
                self.batch.query_replies.push(question(&self.bank));
            }
            Request::Sign | Request::Stop => {}
        }
        Ok(())
    }

    fn decide(
        &mut self,
        steps: Vec<Step>,
        writer: &mut Writer,
    ) -> Result<HandleResult, BankTaskError> {
        let mut answers = Vec::with_capacity(steps.len());
        for step in steps {
            let (now, entropy) = (self.read_clock(), random()?);
            // Copy the events into the reply: callers read the outcome from them.
            let with_events = |outputs: Outputs| (outputs.events.clone(), outputs);
            let decided = match step {
                Step::Input(input) => {
                    self.bank.decide(now, entropy, input, &self.keys).map(with_events)
                }
                Step::Call(call) => call(&mut self.bank, now, entropy, &self.keys).map(with_events),
                // After a real outage, a grant dated from the last event could already have expired.
                Step::Renew(_) if self.clock.is_doubted() => continue,
                Step::Renew(build) => {
                    let request = build(&self.bank);
                    self.bank.renew(now, entropy, &request, &self.keys).map(with_events)
                }
                Step::SignCheckpoints => {
                    self.batch.awaits_checkpoints = true;
                    continue;
                }
                Step::RequireUnused(_) if self.bank.fault().is_some() => Err(HandleError::Stopped),
                Step::RequireUnused(id) => {
                    match self.bank.past().record(&self.bank.network().id(), id) {
                        Some(_) => Err(OperateError::Reference.into()),
                        None => continue,
                    }
                }
                Step::Submission(submission, _room) => {
                    self.batch.items += submission.len();
                    Ok((Vec::new(), self.submit(now, entropy, submission, writer)?))
                }
            };
            match decided {
                Ok((events, mut outputs)) => {
                    for notification in &outputs.notifications {
                        log(notification);
                        self.monitor.renewals.on_notification(notification);
                    }
                    self.batch.add(&mut outputs);
                    outputs.events = events;
                    answers.push(outputs);
                }
                Err(error) => return Ok(Err(error)),
            }
        }
        Ok(Ok(answers))
    }

    /// Settles a batch of submitted messages. If gateways share the journal's database, events are
    /// written as they are produced, to shorten the time that the others wait for its write lock.
    fn submit(
        &mut self,
        now: u64,
        entropy: [u8; 32],
        submission: Submission,
        writer: &mut Writer,
    ) -> Result<Outputs, WriterError> {
        let Self { bank, keys, journal, monitor, batch, .. } = self;
        let (shared, mut written) = (journal.is_shared(), Ok(()));
        let outputs = bank.submit_watched(now, entropy, submission, keys, &mut |bank, events| {
            if shared && events.len() >= EARLY_WRITE_EVENTS && written.is_ok() {
                let mut ahead = mem::take(&mut batch.unit.events);
                ahead.append(events);
                monitor.apply_events(&ahead, bank);
                batch.ahead += ahead.len();
                written = writer.write_ahead(ahead);
            }
        });
        written.map(|()| outputs)
    }

    /// Ends the open transaction and passes its batch to the writer, which commits it and replies.
    fn finish_unit(
        &mut self,
        signer: &SigningThread,
        writer: &mut Writer,
    ) -> Result<(), BankTaskError> {
        if !self.in_transaction {
            return Ok(());
        }
        if self.batch.awaits_checkpoints && self.due().is_some() {
            let signed = self.begin_signing(signer)?.finish()?;
            self.record_signed(signed);
        }
        self.prepare_commit(signer)?;
        self.monitor.apply_events(&self.batch.unit.events, &self.bank);
        self.journal.enter(LockPhase::Committing);
        writer.write(mem::take(&mut self.batch))?;
        self.in_transaction = false;
        Ok(())
    }

    /// Checks that the batch's signatures were made, and starts signing checkpoints in parallel with
    /// its commit. Overdue ones are signed even under load, so that traffic cannot postpone them.
    fn prepare_commit(&mut self, signer: &SigningThread) -> Result<(), BankTaskError> {
        if let Some(failure) = self.keys.failure() {
            return Err(BankTaskError::Keys(failure));
        }
        if !self.batch.unit.events.is_empty() {
            self.last_event_at = Instant::now();
        }
        self.idle |= self.last_event_at.elapsed() >= CHECKPOINT_READ_ONLY_DELAY;
        if self.overdue().is_some() || self.idle && self.due().is_some() {
            self.signing = Some(self.begin_signing(signer)?);
        }
        Ok(())
    }
}

/// Generates a log correlation id for a request or submission.
pub fn new_correlation_id() -> String {
    let mut bytes = [0; 16];
    // If the random number generator fails, the time suffices for a log id. The bank thread reports
    // that failure separately.
    if getrandom::fill(&mut bytes).is_err() {
        bytes[8..].copy_from_slice(&Clock::system().now().to_be_bytes());
    }
    HEXLOWER.encode(&bytes)
}

/// Returns 32 random bytes from the operating system.
fn random() -> Result<[u8; 32], BankTaskError> {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).map_err(|error| BankTaskError::Random(error.to_string()))?;
    Ok(bytes)
}

/// Logs a ledger notification, such as a payment's outcome, without amounts or customer names.
fn log(notification: &Notification) {
    match notification {
        Notification::Outcome { entry, outcome, .. } => {
            tracing::debug!(%entry, ?outcome, "entry outcome recorded");
        }
        Notification::GrantRequested { author, serial, .. } => {
            tracing::info!(%author, %serial, "a device requested its next grant: see `limit`");
        }
        Notification::CaseOpened { author, .. } => {
            tracing::warn!(%author, "a device signed conflicting entries: review case opened");
        }
        Notification::CaseClosed { author } => tracing::info!(%author, "review case closed"),
        Notification::InSuspense { author, .. } => {
            tracing::warn!(%author, "payment to an unenrolled device: the funds are held in suspense");
        }
        Notification::Stopped => {
            tracing::error!(
                "the bank has stopped because a record signed with its key is missing from the \
                 journal: see `status`"
            );
        }
    }
}
