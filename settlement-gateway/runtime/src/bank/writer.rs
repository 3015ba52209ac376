//! Journal writer thread with group commit. It commits ledger events, and only then replies to
//! callers and publishes the bank's signed records to peers. The thread that owns the books keeps
//! working during a commit; batches that queue up meanwhile are committed together.

use super::handle::{HandleResult, SendReply};
use super::mark::Mark;
use super::publisher::{Publication, Publish};
use super::worker::Worker;
use crate::telemetry::health::{Monitor, Queue};
use crate::telemetry::traces::Part;
use hundi_gateway_storage::journal::{StoreError, Unit};
use hundi_gateway_types::base::bounds::{UNIT_EVENTS_MAX, WRITER_QUEUE_MAX};
use hundi_journal::event::Event;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::{io, mem};
use tokio::sync::{mpsc, oneshot};
use tracing::Span;

/// A reply held back until commit: the caller's channel, the result and the request's span.
pub(crate) type Reply = (oneshot::Sender<HandleResult>, HandleResult, Span);

/// Uncommitted journal events and signed records, with the replies that wait for their commit.
#[derive(Default)]
pub(crate) struct Batch {
    pub(crate) unit: Unit,
    /// Number of earlier events of this transaction that were already sent to the writer.
    pub(crate) ahead: usize,
    /// Number of submitted messages, such as offline payments, processed for this batch.
    pub(crate) items: usize,
    pub(crate) replies: Vec<Reply>,
    /// Replies to read-only queries, held back because they may reflect uncommitted events.
    pub(crate) query_replies: Vec<SendReply>,
    /// Records signed by other gateways that share the journal, to be published to this one's
    /// peers.
    pub(crate) remote_records: Vec<Vec<u8>>,
    /// The last journal event read from other gateways that share the journal.
    pub(crate) remote_last: Option<Mark>,
    /// Whether a sender is waiting for the settlement statuses (checkpoints) that result from this
    /// batch, so that they must be signed at once.
    pub(crate) awaits_checkpoints: bool,
}

impl Batch {
    fn join(&mut self, mut other: Self) {
        append(&mut self.unit.events, &mut other.unit.events);
        append(&mut self.unit.records, &mut other.unit.records);
        self.replies.append(&mut other.replies);
        self.query_replies.append(&mut other.query_replies);
        self.remote_records.append(&mut other.remote_records);
        self.remote_last = other.remote_last.or(self.remote_last);
    }
}

/// Moves all elements of `from` to the end of `to`. Swaps the vectors if `to` is empty, to avoid
/// copying thousands of events.
pub(crate) fn append<T>(to: &mut Vec<T>, from: &mut Vec<T>) {
    if to.is_empty() { mem::swap(to, from) } else { to.append(from) }
}

enum Job {
    /// Events to write to the journal before their transaction ends, to shorten its commit.
    Ahead(Vec<Event>),
    Write(Batch),
    /// A callback to run once all earlier jobs are committed.
    Then(Box<dyn FnOnce() + Send>),
}

/// Handle to the journal writer thread.
pub(crate) struct Writer {
    worker: Worker<Job, Result<(), StoreError>>,
    /// The number of queued batches and callbacks that are not done yet.
    unfinished: Arc<AtomicUsize>,
}

/// Reason that the writer thread exited.
#[derive(Debug)]
pub(crate) enum WriterError {
    /// The journal failed. Unanswered requests may or may not have been committed.
    Store(StoreError),
    /// The thread exited unexpectedly, which indicates a bug.
    WorkerDied,
}

impl Writer {
    /// Spawns the writer thread. `ahead` receives events early, while their transaction is open;
    /// `append` commits the whole transaction. Committed records are sent to `publish`.
    ///
    /// # Errors
    /// Fails if the thread cannot be spawned.
    pub(crate) fn start(
        ahead: impl Fn(&[Event]) + Send + 'static,
        append: impl Fn(&Unit) -> Result<(), StoreError> + Send + 'static,
        monitor: Arc<Monitor>,
        publish: Publish,
    ) -> io::Result<Self> {
        let watch = Arc::clone(&monitor);
        let unfinished = Arc::default();
        let state =
            WriterState { ahead, append, monitor, publish, unfinished: Arc::clone(&unfinished) };
        let work = move |inbox| state.work(inbox);
        let worker = Worker::start("write", WRITER_QUEUE_MAX, work)?;
        if let Ok(jobs) = worker.jobs() {
            watch.watch_queue(Queue::from_channel("write", jobs));
        }
        Ok(Self { worker, unfinished })
    }

    /// Queues events to be written while their transaction is still open. They are committed with
    /// the next batch.
    pub(crate) fn write_ahead(&mut self, events: Vec<Event>) -> Result<(), WriterError> {
        self.enqueue(Job::Ahead(events))
    }

    /// Queues a batch for commit. Its replies are sent afterwards.
    pub(crate) fn write(&mut self, batch: Batch) -> Result<(), WriterError> {
        self.unfinished.fetch_add(1, Ordering::AcqRel);
        self.enqueue(Job::Write(batch))
    }

    /// Whether every queued batch is committed, and every callback has run.
    pub(crate) fn is_idle(&self) -> bool {
        self.unfinished.load(Ordering::Acquire) == 0
    }

    /// Queues a callback to run once all earlier batches are committed.
    pub(crate) fn after_commit(
        &mut self,
        work: impl FnOnce() + Send + 'static,
    ) -> Result<(), WriterError> {
        self.unfinished.fetch_add(1, Ordering::AcqRel);
        self.enqueue(Job::Then(Box::new(work)))
    }

    /// Blocks until all queued batches are committed, and their callbacks have run.
    pub(crate) fn flush(&mut self) -> Result<(), WriterError> {
        if self.is_idle() {
            return Ok(());
        }
        let (done, settled) = oneshot::channel();
        self.after_commit(move || {
            // Sending fails only if the caller has stopped waiting.
            done.send(()).ok();
        })?;
        settled.blocking_recv().map_err(|_| self.exit_error())
    }

    fn enqueue(&mut self, job: Job) -> Result<(), WriterError> {
        self.worker.enqueue(job).map_err(|_| self.exit_error())
    }

    fn exit_error(&mut self) -> WriterError {
        match self.worker.join() {
            Some(Err(error)) => WriterError::Store(error),
            _ => WriterError::WorkerDied,
        }
    }
}

struct WriterState<B, A> {
    ahead: B,
    append: A,
    monitor: Arc<Monitor>,
    publish: Publish,
    unfinished: Arc<AtomicUsize>,
}

impl<B: Fn(&[Event]), A: Fn(&Unit) -> Result<(), StoreError>> WriterState<B, A> {
    fn work(self, mut inbox: mpsc::Receiver<Job>) -> Result<(), StoreError> {
        let (mut next, mut ahead) = (None, Batch::default());
        while let Some(job) = next.take().or_else(|| inbox.blocking_recv()) {
            let mut batch = match job {
                Job::Ahead(mut events) => {
                    self.monitor.start_commit();
                    (self.ahead)(&events);
                    ahead.unit.events.append(&mut events);
                    continue;
                }
                Job::Write(batch) => {
                    let mut whole = mem::take(&mut ahead);
                    whole.join(batch);
                    whole
                }
                Job::Then(work) => {
                    work();
                    self.unfinished.fetch_sub(1, Ordering::AcqRel);
                    continue;
                }
            };
            let mut count = 1;
            while batch.unit.events.len() < UNIT_EVENTS_MAX {
                match inbox.try_recv() {
                    Ok(Job::Write(more)) => {
                        batch.join(more);
                        count += 1;
                    }
                    Ok(other) => {
                        next = Some(other);
                        break;
                    }
                    Err(_) => break,
                }
            }
            self.write(batch)?;
            self.unfinished.fetch_sub(count, Ordering::AcqRel);
        }
        Ok(())
    }

    /// Commits a batch, then sends its replies and publishes its records.
    fn write(&self, batch: Batch) -> Result<(), StoreError> {
        let Batch {
            mut unit,
            replies,
            query_replies: answers,
            remote_records: heard,
            remote_last,
            ..
        } = batch;
        self.monitor.start_commit();
        let spans = replies.iter().map(|(.., span)| span);
        let traced: Vec<_> = spans.map(|it| Part::begin(it, "unit_of_work")).collect();
        (self.append)(&unit)?;
        drop(traced);
        self.monitor.finish_commit(!unit.is_empty());
        for (reply, answer, _) in replies {
            self.monitor.record_verdicts(answer.as_deref().unwrap_or_default());
            // The caller may have disconnected.
            drop(reply.send(answer));
        }
        answers.into_iter().for_each(|tell| tell());
        // Publish other gateways' records first: they are older, and this gateway's records may
        // depend on them.
        let mut records = heard;
        records.append(&mut unit.records);
        if !records.is_empty() {
            let marks = unit.events.last().map(Mark::from_event).into_iter().chain(remote_last);
            let last = marks.max_by_key(|mark| mark.event);
            (self.publish)(Publication::Committed { records, last });
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::{Mutex, mpsc as blocking};

    type Answer = oneshot::Receiver<HandleResult>;

    /// Builds a batch whose only record is the byte `name`, and the receiver for its reply.
    fn batch(name: u8) -> (Batch, Answer) {
        let (reply, answer) = oneshot::channel();
        let unit = Unit { records: vec![vec![name]], ..Unit::default() };
        let replies = vec![(reply, Ok(Vec::new()), Span::none())];
        (Batch { unit, replies, ..Batch::default() }, answer)
    }

    /// Mock disk that reports each commit on `begun`, then blocks until the test sends a result on
    /// `end`.
    struct Disk {
        begun: blocking::Receiver<Vec<Vec<u8>>>,
        end: blocking::Sender<Result<(), StoreError>>,
        writer: Writer,
        published: mpsc::Receiver<Vec<Vec<u8>>>,
    }

    fn start() -> Disk {
        let (begin, begun) = blocking::channel();
        let (end, ended) = blocking::channel();
        let ended = Mutex::new(ended);
        let append = move |unit: &Unit| {
            begin.send(unit.records.clone()).unwrap();
            ended.lock().unwrap().recv().unwrap()
        };
        let (sender, published) = mpsc::channel(4);
        let publish = Arc::new(move |publication| {
            if let Publication::Committed { records, .. } = publication {
                drop(sender.blocking_send(records));
            }
        });
        let writer = Writer::start(
            |_| (),
            append,
            Arc::new(Monitor::new(hundi_gateway_types::base::clock::Clock::system())),
            publish,
        )
        .unwrap();
        Disk { begun, end, writer, published }
    }

    #[test]
    fn batches_queued_during_write_commit_together_before_replies() {
        let mut disk = start();
        let (first, mut first_answer) = batch(1);
        assert!(disk.writer.write(first).is_ok());
        assert_eq!(disk.begun.recv().unwrap(), [[1]]);
        let (second, mut second_answer) = batch(2);
        let (third, third_answer) = batch(3);
        let (then, done) = blocking::channel();
        assert!(disk.writer.write(second).is_ok());
        assert!(disk.writer.write(third).is_ok());
        assert!(disk.writer.after_commit(move || then.send(()).unwrap()).is_ok());
        assert!(first_answer.try_recv().is_err(), "the commit is still in progress");
        assert!(disk.published.try_recv().is_err());

        disk.end.send(Ok(())).unwrap();
        assert_eq!(disk.begun.recv().unwrap(), [[2], [3]]);
        assert!(first_answer.blocking_recv().unwrap().is_ok());
        assert_eq!(disk.published.blocking_recv().unwrap(), [[1]]);
        assert!(second_answer.try_recv().is_err() && done.try_recv().is_err());

        disk.end.send(Ok(())).unwrap();
        assert!(disk.writer.flush().is_ok());
        assert!(done.try_recv().is_ok() && second_answer.try_recv().is_ok());
        assert!(third_answer.blocking_recv().unwrap().is_ok());
    }

    #[test]
    fn other_gateways_records_are_published_before_own_records() {
        let mut disk = start();
        let (own, _) = batch(2);
        assert!(disk.writer.write(Batch { remote_records: vec![vec![1]], ..own }).is_ok());
        assert_eq!(disk.begun.recv().unwrap(), [[2]]);
        disk.end.send(Ok(())).unwrap();
        assert_eq!(disk.published.blocking_recv().unwrap(), [[1], [2]]);
    }

    #[test]
    fn query_reply_waits_for_earlier_commits() {
        let mut disk = start();
        let (tell, reply_receiver) = blocking::channel();
        let (decided, _) = batch(1);
        assert!(disk.writer.write(decided).is_ok());
        disk.begun.recv().unwrap();
        let answers: Vec<SendReply> = vec![Box::new(move || tell.send(()).unwrap())];
        assert!(disk.writer.write(Batch { query_replies: answers, ..Batch::default() }).is_ok());
        assert!(reply_receiver.try_recv().is_err(), "the previous commit is still in progress");
        disk.end.send(Ok(())).unwrap();
        assert!(disk.begun.recv().unwrap().is_empty());
        assert!(reply_receiver.try_recv().is_err());
        disk.end.send(Ok(())).unwrap();
        reply_receiver.recv().unwrap();
    }

    #[test]
    fn no_replies_are_sent_after_disk_failure() {
        let mut disk = start();
        let (first, first_answer) = batch(1);
        assert!(disk.writer.write(first).is_ok());
        disk.begun.recv().unwrap();
        let (second, second_answer) = batch(2);
        assert!(disk.writer.write(second).is_ok());
        let away =
            StoreError::Away { place: "the disk".to_owned(), error: "pulled out".to_owned() };
        disk.end.send(Err(away)).unwrap();
        let ended = disk.writer.flush();
        assert!(matches!(ended, Err(WriterError::Store(StoreError::Away { .. }))), "{ended:?}");
        assert!(first_answer.blocking_recv().is_err() && second_answer.blocking_recv().is_err());
        assert!(disk.published.blocking_recv().is_none());
    }
}
