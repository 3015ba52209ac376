//! Client handle for the bank thread, which owns the in-memory ledger ([`crate::bank::task`]).
//! Commands (inputs) and queries travel over a bounded channel and are answered once their changes
//! are committed to the journal.

use crate::telemetry::health::Queue;
use hundi_journal::bank::{Bank, HandleError};
use hundi_journal::cover::{Action, ActionError};
use hundi_journal::input::{Input, Keys};
use hundi_journal::operation::OperateError;
use hundi_journal::output::Outputs;
use hundi_journal::prepare::Submission;
use hundi_journal::renewal::RenewRequest;
use hundi_ledger::id::NetworkId;
use std::sync::Arc;
use thiserror::Error;
use tokio::sync::{OwnedSemaphorePermit, mpsc, oneshot};
use tracing::Span;

/// Error from a request to the thread that owns the books.
#[derive(Debug, Error)]
pub enum AskBankError {
    /// The ledger rejected a command, which therefore had no effect.
    #[error(transparent)]
    Refused(#[from] HandleError),
    /// The journal or mirror was unavailable, or a disk is full. The request may or may not have been
    /// committed, and can be retried.
    #[error(
        "outcome unknown because the gateway's journal was unavailable or its disk is full: try again"
    )]
    Away,
    /// The gateway is stopping.
    #[error("the gateway is stopping: try again after it restarts")]
    Stopping,
}

/// Result of a write request to the ledger: the outputs of each command, or the first rejection.
pub type HandleResult = Result<Vec<Outputs>, HandleError>;

/// A read-only query of the bank. It returns a callback that sends the reply, which runs once the
/// state that the query read is committed.
pub type BankQuery = Box<dyn FnOnce(&Bank) -> SendReply + Send>;
pub type SendReply = Box<dyn FnOnce() + Send>;

/// A call to one of the ledger's entry points, given the time, entropy and keys.
pub type BankCall =
    Box<dyn FnOnce(&mut Bank, u64, [u8; 32], &Keys) -> Result<Outputs, HandleError> + Send>;

/// One step of a write request: a single ledger command, or a batch of signed messages such as
/// offline payments.
pub enum Step {
    Input(Input),
    Call(BankCall),
    /// The renewal of a device's offline limit, built from the state that it is applied to.
    Renew(Box<dyn FnOnce(&Bank) -> RenewRequest + Send>),
    Submission(Submission, Option<SubmissionPermits>),
    /// Rejects the remaining steps if the journal has a record with this ID. A halted bank rejects
    /// them too, because a rebuild may yet recover the record. Produces no output.
    RequireUnused([u8; 16]),
    /// Signs the pending settlement statuses (checkpoints) within this commit. Produces no output.
    SignCheckpoints,
}

/// Semaphore permits that bound how much work untrusted clients can queue. They travel with the
/// queued submission, so that a client cannot free them early by disconnecting.
#[derive(Debug)]
pub struct SubmissionPermits {
    pub _bytes: Arc<OwnedSemaphorePermit>,
    pub _items: OwnedSemaphorePermit,
}

impl Step {
    pub(crate) fn items(&self) -> usize {
        match self {
            Step::Submission(submission, _) => submission.len(),
            _ => 0,
        }
    }
}

/// A message to the thread that owns the books.
pub enum Request {
    Handle {
        steps: Vec<Step>,
        /// The caller's tracing span, so that the bank thread's log messages identify the request.
        span: Span,
        reply: oneshot::Sender<HandleResult>,
    },
    Query(BankQuery),
    Sign,
    Stop,
}

/// Handle for sending requests to the thread that owns the books. Cheap to clone.
#[derive(Clone, Debug)]
pub struct BankHandle {
    pub(super) requests: mpsc::Sender<Request>,
    pub(super) network: NetworkId,
}

impl BankHandle {
    /// Runs ledger commands (inputs) in order and returns once their changes are committed.
    ///
    /// # Errors
    /// Returns the first rejection. Changes made by earlier inputs are not rolled back.
    pub async fn handle(&self, inputs: Vec<Input>) -> Result<Vec<Outputs>, AskBankError> {
        self.handle_unless_recorded(None::<[u8; 16]>, inputs).await
    }

    /// Like [`BankHandle::handle`], but runs nothing if the journal has a record with one of the IDs
    /// `records`. The check and the commands are atomic across gateways.
    pub async fn handle_unless_recorded(
        &self,
        records: impl IntoIterator<Item = [u8; 16]> + Send,
        inputs: Vec<Input>,
    ) -> Result<Vec<Outputs>, AskBankError> {
        // Decode on the caller's task, to keep that work off the one thread that all ledger
        // requests share.
        let step = |input| match input {
            Input::Submit { items } => {
                Step::Submission(Submission::decode(&self.network, &items), None)
            }
            input => Step::Input(input),
        };
        let mut steps = Vec::from_iter(records.into_iter().map(Step::RequireUnused));
        steps.extend(inputs.into_iter().map(step));
        self.decide(steps).await
    }

    /// Like [`BankHandle::handle_unless_recorded`], and fails in the same way unless `is_allowed`.
    pub async fn handle_if(
        &self,
        record: [u8; 16],
        is_allowed: impl FnOnce(&Bank) -> bool + Send + 'static,
        inputs: Vec<Input>,
    ) -> Result<(), AskBankError> {
        let check: BankCall = Box::new(|bank, _, _, _| {
            is_allowed(bank).then(Outputs::default).ok_or(OperateError::Reference.into())
        });
        let mut steps = vec![Step::RequireUnused(record), Step::Call(check)];
        steps.extend(inputs.into_iter().map(Step::Input));
        self.decide(steps).await.map(drop)
    }

    /// Calls an entry point of the ledger that has no [`Input`], and commits its changes.
    pub async fn run(
        &self,
        call: impl FnOnce(&mut Bank, u64, [u8; 32], &Keys) -> Result<Outputs, HandleError>
        + Send
        + 'static,
    ) -> Result<(), AskBankError> {
        self.decide(vec![Step::Call(Box::new(call))]).await.map(drop)
    }

    /// Like [`BankHandle::run`], for an entry point that also returns an answer.
    pub async fn call<T: Send + 'static>(
        &self,
        call: impl FnOnce(&mut Bank, u64, [u8; 32], &Keys) -> Result<(Outputs, T), HandleError>
        + Send
        + 'static,
    ) -> Result<T, AskBankError> {
        let (reply, answer) = oneshot::channel();
        self.run(|bank, now, entropy, keys| {
            let (outputs, answer) = call(bank, now, entropy, keys)?;
            _ = reply.send(answer);
            Ok(outputs)
        })
        .await?;
        answer.await.map_err(|_| AskBankError::Stopping)
    }

    /// Builds actions from the bank's current state and runs them, atomically across gateways. Stops
    /// at the first rejection, without undoing earlier actions.
    pub async fn act(
        &self,
        build: impl FnOnce(&Bank) -> Vec<Action> + Send + 'static,
    ) -> Result<Result<(), ActionError>, AskBankError> {
        self.try_act(|bank| Ok(build(bank))).await
    }

    /// Like [`BankHandle::act`], but `build` can refuse.
    pub async fn try_act<E: From<ActionError> + Send + 'static>(
        &self,
        build: impl FnOnce(&Bank) -> Result<Vec<Action>, E> + Send + 'static,
    ) -> Result<Result<(), E>, AskBankError> {
        self.call(|bank, now, entropy, keys| {
            let mut outputs = Outputs::default();
            let done = build(bank).and_then(|actions| {
                (0_u64..).zip(actions).try_for_each(|(at, action)| {
                    let entropy = blake3::keyed_hash(&entropy, &at.to_le_bytes()).into();
                    outputs.append(bank.act(now, entropy, action, keys)?);
                    Ok(())
                })
            });
            Ok((outputs, done))
        })
        .await
    }

    /// Issues the grants that are due.
    pub async fn renew(&self, requests: Vec<RenewRequest>) -> Result<(), AskBankError> {
        let steps = requests.into_iter().map(|it| Step::Renew(Box::new(|_| it)));
        self.decide(steps.collect()).await.map(drop)
    }

    /// Like [`BankHandle::renew`], with a request that is built from the bank's current state.
    pub async fn renew_computed(
        &self,
        build: impl FnOnce(&Bank) -> RenewRequest + Send + 'static,
    ) -> Result<(), AskBankError> {
        self.decide(vec![Step::Renew(Box::new(build))]).await.map(drop)
    }

    /// Submits already decoded messages, such as offline payments, for settlement. Otherwise like
    /// [`BankHandle::handle`] with [`Input::Submit`].
    ///
    /// # Errors
    /// Fails if the gateway is stopping or the journal is unavailable.
    pub async fn submit(&self, submission: Submission) -> Result<Outputs, AskBankError> {
        self.submit_with_permits(submission, None).await
    }

    /// Like [`BankHandle::submit`], but holds the capacity permits in `room` until the submission
    /// is processed.
    pub async fn submit_with_permits(
        &self,
        submission: Submission,
        room: Option<SubmissionPermits>,
    ) -> Result<Outputs, AskBankError> {
        let decided = self.decide(vec![Step::Submission(submission, room)]).await?;
        decided.into_iter().next().ok_or(AskBankError::Stopping)
    }

    /// Like [`BankHandle::submit`], but signs the resulting settlement statuses (checkpoints) at
    /// once instead of batching them. Use it for senders that have no other way to learn the
    /// outcome.
    pub(crate) async fn submit_and_sign(
        &self,
        submission: Submission,
    ) -> Result<Outputs, AskBankError> {
        let decided =
            self.decide(vec![Step::Submission(submission, None), Step::SignCheckpoints]).await?;
        decided.into_iter().next().ok_or(AskBankError::Stopping)
    }

    async fn decide(&self, steps: Vec<Step>) -> Result<Vec<Outputs>, AskBankError> {
        let (reply, answer) = oneshot::channel();
        let request = Request::Handle { steps, span: Span::current(), reply };
        self.requests.send(request).await.map_err(|_| AskBankError::Stopping)?;
        Ok(answer.await.map_err(|_| self.no_reply_error())??)
    }

    /// Explains a dropped reply channel: shutdown if the request queue is closed, else a journal
    /// outage. Just before the queue closes, a shutdown may be misreported as an outage, which a
    /// retry corrects.
    fn no_reply_error(&self) -> AskBankError {
        if self.requests.is_closed() { AskBankError::Stopping } else { AskBankError::Away }
    }

    /// Like [`BankHandle::handle`], but retries while the journal is unavailable. The input must be
    /// idempotent.
    pub async fn handle_with_retry(&self, input: Input) -> Result<Vec<Outputs>, AskBankError> {
        loop {
            match self.handle(vec![input.clone()]).await {
                Err(AskBankError::Away) => {}
                answer => return answer,
            }
        }
    }

    /// Runs a read-only query on the bank thread. Returns once the state that it read is committed.
    ///
    /// # Errors
    /// Fails if the gateway is stopping or the journal is unavailable.
    pub fn ask<T: Send + 'static>(
        &self,
        question: impl FnOnce(&Bank) -> T + Send + 'static,
    ) -> impl Future<Output = Result<T, AskBankError>> {
        // Boxing first lets all call sites with the same result type share one future.
        self.ask_boxed(Box::new(question))
    }

    async fn ask_boxed<T: Send + 'static>(
        &self,
        question: Box<dyn FnOnce(&Bank) -> T + Send>,
    ) -> Result<T, AskBankError> {
        let (reply, answer) = oneshot::channel();
        let query = Box::new(move |bank: &Bank| -> SendReply {
            let found = question(bank);
            // Sending fails only if the caller has stopped waiting.
            Box::new(move || drop(reply.send(found)))
        });
        self.requests.send(Request::Query(query)).await.map_err(|_| AskBankError::Stopping)?;
        answer.await.map_err(|_| self.no_reply_error())
    }

    /// Returns a gauge of the request queue's depth. It does not keep the channel open.
    pub fn queue(&self) -> Queue {
        Queue::from_channel("bank", &self.requests)
    }

    /// Enables signing of checkpoints, the numbered statements of which of a device's payments have
    /// settled. Before calling this, submit all stored copies of the bank's signed records to
    /// detect an out-of-date journal. Otherwise the bank could sign two different checkpoints with
    /// the same number.
    pub async fn begin_signing(&self) {
        // Sending fails only if the bank thread has already exited.
        drop(self.requests.send(Request::Sign).await);
    }

    /// Asks the bank thread to exit after draining its queue.
    pub async fn stop(&self) {
        // Sending fails only if the bank thread has already exited.
        drop(self.requests.send(Request::Stop).await);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;
    use tokio::sync::Semaphore;

    #[tokio::test]
    async fn disconnected_client_holds_permits_until_submission_is_processed() {
        let (requests, mut inbox) = mpsc::channel(1);
        let bank = BankHandle { requests, network: NetworkId([1; 32]) };
        let (bytes, items) = (Arc::new(Semaphore::new(1)), Arc::new(Semaphore::new(1)));
        let room = SubmissionPermits {
            _bytes: Arc::new(Arc::clone(&bytes).try_acquire_owned().unwrap()),
            _items: Arc::clone(&items).try_acquire_owned().unwrap(),
        };
        let submission = Submission::new(&bank.network);
        let waits =
            tokio::time::timeout(Duration::ZERO, bank.submit_with_permits(submission, Some(room)));
        assert!(waits.await.is_err(), "no bank thread is running");
        assert_eq!((bytes.available_permits(), items.available_permits()), (0, 0));
        drop(inbox.try_recv().unwrap());
        assert_eq!((bytes.available_permits(), items.available_permits()), (1, 1));
    }
}
