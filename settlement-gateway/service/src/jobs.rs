//! The job runner: repeats each background job's round, paces it, and records how it ended.
//!
//! A failed round is retried with backoff. A round that panics starts again with fresh state, so one
//! bad webhook cannot stop payments. Only an [essential](Job::essential) job's panic ends its task.

use crate::Service;
use crate::error::Problem;
use futures::FutureExt;
use futures::future::BoxFuture;
use hundi_gateway_types::base::error_code::ErrorCode;
use std::ops::RangeInclusive;
use std::panic::{AssertUnwindSafe, resume_unwind};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

/// The pause after a first failure. It doubles up to the job's interval, or at least to the second.
const BACKOFF: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(4));

/// The interval of a job that is due by the bank's clock, which can jump.
pub const CLOCK_POLL: Duration = Duration::from_secs(1);

/// One round of a job.
pub type Round<'a, T = Next> = BoxFuture<'a, Result<T, Problem>>;

/// What follows a round that did not fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Next {
    /// The usual pause.
    Wait,
    /// No pause, because more work is ready.
    Again,
    /// The usual pause, but nothing was due, so an earlier failure still stands.
    Idle,
    /// Nothing: the job has finished.
    Done,
}

impl From<()> for Next {
    fn from((): ()) -> Self {
        Self::Wait
    }
}

/// The time of a job's last attempt by the bank's clock, in Unix seconds.
#[derive(Clone, Copy, Debug, Default)]
pub struct LastAttempt(Option<u64>);

impl LastAttempt {
    /// Makes the first attempt wait for a whole interval.
    pub fn now(app: &Arc<Service>) -> Self {
        Self(Some(app.clock.now()))
    }

    /// Counts an attempt and returns true, if `seconds` have passed since the last.
    pub fn is_due(&mut self, app: &Service, seconds: u64) -> bool {
        let now = app.clock.now();
        let is_due = self.0.is_none_or(|at| now.abs_diff(at) >= seconds);
        self.0 = if is_due { Some(now) } else { self.0 };
        is_due
    }
}

trait Task: Send {
    fn round<'a>(&'a mut self, app: &'a Arc<Service>) -> Round<'a>;
    fn reset(&mut self);
}

struct Stateful<I, S, T> {
    init: I,
    state: Option<S>,
    round: for<'a> fn(&'a Arc<Service>, &'a mut S) -> Round<'a, T>,
}

impl<I, S, T> Task for Stateful<I, S, T>
where
    I: Fn(&Arc<Service>) -> S + Send,
    S: Send,
    T: Into<Next> + 'static,
{
    fn round<'a>(&'a mut self, app: &'a Arc<Service>) -> Round<'a> {
        let state = self.state.get_or_insert_with(|| (self.init)(app));
        let round = (self.round)(app, state);
        Box::pin(async { round.await.map(Into::into) })
    }

    fn reset(&mut self) {
        self.state = None;
    }
}

/// A background job. Its first round starts at once.
pub struct Job {
    name: String,
    task: Box<dyn Task>,
    every: Duration,
    rest: (u32, RangeInclusive<Duration>),
    wake: Option<fn(&Service) -> &Notify>,
    applies: fn(&Service) -> bool,
    is_delayed: bool,
    is_long: bool,
    is_essential: bool,
}

impl std::fmt::Debug for Job {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Job").field(&self.name).finish()
    }
}

impl Job {
    /// A job that pauses for `every` after each round.
    pub fn new<T: Into<Next> + 'static>(
        name: &str,
        every: Duration,
        round: for<'a> fn(&'a Arc<Service>) -> Round<'a, T>,
    ) -> Self {
        Self::with_state(name, every, move |_| round, |app, round| round(app))
    }

    /// Like [`Job::new`], with state that lasts from round to round.
    pub fn with_state<S: Send + 'static, T: Into<Next> + 'static>(
        name: &str,
        every: Duration,
        init: impl Fn(&Arc<Service>) -> S + Send + 'static,
        round: for<'a> fn(&'a Arc<Service>, &'a mut S) -> Round<'a, T>,
    ) -> Self {
        Self {
            name: name.to_owned(),
            task: Box::new(Stateful { init, state: None, round }),
            every,
            rest: (0, Duration::ZERO..=Duration::ZERO),
            wake: None,
            applies: |_| true,
            is_delayed: false,
            is_long: false,
            is_essential: false,
        }
    }

    /// Pauses for at least `factor` times as long as the round took, within `limits`.
    #[must_use]
    pub fn resting(self, factor: u32, limits: RangeInclusive<Duration>) -> Self {
        Self { rest: (factor, limits), ..self }
    }

    /// Ends a pause when notified, once the job has [rested](Job::resting).
    #[must_use]
    pub fn woken_by(self, wake: fn(&Service) -> &Notify) -> Self {
        Self { wake: Some(wake), ..self }
    }

    /// Runs the job only on a gateway for which `applies` holds at its start.
    #[must_use]
    pub fn only_if(self, applies: fn(&Service) -> bool) -> Self {
        Self { applies, ..self }
    }

    /// Pauses before the first round too.
    #[must_use]
    pub fn delayed(self) -> Self {
        Self { is_delayed: true, ..self }
    }

    /// Lets a round take any time without counting as hung.
    #[must_use]
    pub fn long(self) -> Self {
        Self { is_long: true, ..self }
    }

    /// Lets a panic end the job's task, because the bank must not go on without it.
    #[must_use]
    pub fn essential(self) -> Self {
        Self { is_essential: true, ..self }
    }

    /// Runs the job until it is done or dropped.
    pub async fn run(mut self, app: Arc<Service>) {
        if !(self.applies)(&app) {
            return;
        }
        let (board, mut backoff) = (&app.monitor.jobs, BACKOFF.0);
        board.set_running(&self.name, false);
        if self.is_delayed {
            sleep(self.every).await;
        }
        loop {
            let begun = Instant::now();
            board.set_running(&self.name, !self.is_long);
            let ended = self.round(&app).await;
            board.set_running(&self.name, false);
            // A stopped bank is reported once, and not by every job.
            let is_stopped =
                |it: &Problem| it.has_any_code(&[ErrorCode::Stopped, ErrorCode::BankStopped]);
            if !ended.as_ref().map_or_else(is_stopped, |it| *it == Next::Idle) {
                board.record(&self.name, ended.as_ref().err().map(|it| it.to_dto().detail));
            }
            let (factor, limits) = &self.rest;
            let rest = (begun.elapsed() * *factor).clamp(*limits.start(), *limits.end());
            match ended {
                Ok(Next::Done) => return,
                Ok(Next::Again) => tokio::task::yield_now().await,
                Ok(Next::Wait | Next::Idle) => {
                    pause(rest, self.every, self.wake.map(|it| it(&app))).await
                }
                Err(_) => {
                    sleep(rest.max(backoff)).await;
                    backoff = (2 * backoff).min(self.every.max(BACKOFF.1));
                    continue;
                }
            }
            backoff = BACKOFF.0;
        }
    }

    async fn round(&mut self, app: &Arc<Service>) -> Result<Next, Problem> {
        let round = AssertUnwindSafe(async { self.task.round(app).await }).catch_unwind();
        match round.await {
            Ok(ended) => ended,
            Err(panic) if self.is_essential => resume_unwind(panic),
            Err(_) => {
                self.task.reset();
                Err(Problem::internal("it panicked: see the log"))
            }
        }
    }
}

async fn pause(rest: Duration, every: Duration, wake: Option<&Notify>) {
    match wake {
        Some(wake) => {
            sleep(rest).await;
            _ = timeout(every.saturating_sub(rest), wake.notified()).await;
        }
        None => sleep(rest.max(every)).await,
    }
}
