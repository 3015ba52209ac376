//! Runs wallet operations that take several steps, such as storing a payment and then sending it,
//! without any I/O of their own.
//!
//! An operation is an `async fn` of a [`Host`]. Each call of the host suspends it with an
//! [`Effect`], which the daemon or the browser performs before it resumes the [`Flow`].

use crate::Refusal;
use crate::routes::DeviceView;
use crate::wallet::Order;
use hundi_api::app::WalletError;
use hundi_engine::{Answer, Command, Control};
use hundi_ledger::id::Hash;
use hundi_ledger::request::PaymentRequest;
use hundi_ledger::sorted::SortedSet;
use serde_json::Value;
use std::future::poll_fn;
use std::ops::ControlFlow;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};

/// Interval at which an operation checks whether another has released a lock, in milliseconds.
const LOCK_POLL_MS: u64 = 20;

/// A running operation.
pub type Task<T> = Pin<Box<dyn Future<Output = Result<T, WalletError>> + Send>>;

/// A route handler that starts an operation from the request body.
pub type FlowHandler<B, A> = fn(Host, B) -> Task<A>;

/// A query of the device, which keeps its own result.
pub type Query = Box<dyn FnOnce(&DeviceView<'_>) + Send>;

/// An operation's next step for its driver. Earlier writes must be durable before anything leaves
/// the device, including the operation's result.
pub enum Effect {
    /// Runs a query.
    Read(Query),
    /// Passes an instruction to the engine.
    Control(Control),
    /// Executes a command, with any note as [`Control::Noted`]. The outcome is its answer.
    Command(Box<Command>, Option<(String, String)>),
    /// Connects to a payment's payee, if the device can. The outcome is the search's duration.
    Reach(Box<PaymentRequest>, Hash),
    /// Sends one of the [online](crate::online) routes to the bank. The outcome is the response.
    Bank {
        /// The route.
        route: &'static str,
        /// Its body.
        body: Value,
        /// A shorter timeout than the driver's own, in milliseconds.
        timeout_ms: Option<u64>,
    },
    /// Waits for this many milliseconds.
    Pause(u64),
}

/// The result of an [`Effect`].
#[derive(Default)]
pub enum Outcome {
    /// The effect has no result.
    #[default]
    Done,
    /// The engine's answer.
    Answer(Answer),
    /// How long the device searches for the payee over Bluetooth, in seconds.
    Search(u64),
    /// The bank's response or error.
    Response(Result<Value, WalletError>),
}

/// The state that one device's operations share in memory.
#[derive(Clone, Debug, Default)]
pub struct Session(Arc<Mutex<Memory>>);

#[derive(Debug, Default)]
pub(crate) struct Memory {
    locks: SortedSet<String>,
    /// When the app last refreshed the account's payments, in Unix seconds.
    pub(crate) refreshed_at: Option<u32>,
    /// When the undecided ones were last read again.
    pub(crate) reread_at: Option<u32>,
}

impl Session {
    /// Creates the host of one operation. `is_online` says whether the link to the bank is up, and
    /// `key` is the request's `Idempotency-Key` header.
    pub fn host(&self, is_online: bool, key: Option<String>) -> Host {
        Host { session: self.clone(), port: Arc::default(), is_online, key }
    }
}

#[derive(Default)]
struct Port {
    effect: Option<Effect>,
    outcome: Option<Outcome>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// An operation that its driver runs step by step. Dropping it cancels it.
pub struct Flow<T> {
    task: Task<T>,
    port: Arc<Mutex<Port>>,
}

impl<T> Flow<T> {
    /// Creates an operation. It starts with the first [`Flow::resume`].
    pub fn new(host: Host, start: impl FnOnce(Host) -> Task<T>) -> Self {
        Self { port: Arc::clone(&host.port), task: start(host) }
    }

    /// Continues with the outcome of the last effect, until the next effect or the result.
    pub fn resume(&mut self, outcome: Outcome) -> ControlFlow<Result<T, WalletError>, Effect> {
        lock(&self.port).outcome = Some(outcome);
        match self.task.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(result) => ControlFlow::Break(result),
            Poll::Pending => {
                let effect = lock(&self.port).effect.take();
                ControlFlow::Continue(effect.unwrap_or(Effect::Pause(LOCK_POLL_MS)))
            }
        }
    }
}

/// An operation's access to its device and bank.
pub struct Host {
    session: Session,
    port: Arc<Mutex<Port>>,
    pub(crate) is_online: bool,
    pub(crate) key: Option<String>,
}

/// Releases its lock when dropped.
pub(crate) struct Guard(Session, String);

impl Drop for Guard {
    fn drop(&mut self) {
        lock(&self.0.0).locks.remove(&self.1);
    }
}

impl Host {
    async fn perform(&self, effect: Effect) -> Outcome {
        *lock(&self.port) = Port { effect: Some(effect), outcome: None };
        poll_fn(|_| lock(&self.port).outcome.take().map_or(Poll::Pending, Poll::Ready)).await
    }

    pub(crate) fn memory(&self) -> MutexGuard<'_, Memory> {
        lock(&self.session.0)
    }

    /// Waits until no other operation holds the lock `name`, and takes it.
    pub(crate) async fn lock(&self, name: String) -> Guard {
        while !self.memory().locks.insert(name.clone()) {
            self.pause(LOCK_POLL_MS).await;
        }
        Guard(self.session.clone(), name)
    }

    pub(crate) async fn read<T: Send + 'static>(
        &self,
        query: impl FnOnce(&DeviceView<'_>) -> Result<T, Refusal> + Send + 'static,
    ) -> Result<T, Refusal> {
        let result = Arc::new(Mutex::new(None));
        let slot = Arc::clone(&result);
        self.perform(Effect::Read(Box::new(move |view| *lock(&slot) = Some(query(view))))).await;
        let result = lock(&result).take();
        result.unwrap_or_else(|| Err(no_response()))
    }

    pub(crate) async fn control(&self, control: Control) {
        self.perform(Effect::Control(control)).await;
    }

    /// Executes an order. `note` is stored with the entries of its last command.
    pub(crate) async fn execute<T: Send + 'static>(
        &self,
        order: Order<T>,
        mut note: Option<(String, String)>,
    ) -> Result<T, Refusal> {
        let (commands, respond) = order.split();
        let (mut commands, mut outcome) = (commands.peekable(), Outcome::Done);
        while let Some(command) = commands.next() {
            let note = note.take_if(|_| commands.peek().is_none());
            outcome = self.perform(Effect::Command(Box::new(command), note)).await;
        }
        let Outcome::Answer(answer) = outcome else { return Err(no_response()) };
        self.read(|device| respond(answer, device.engine, device.shelf)).await
    }

    pub(crate) async fn reach(&self, request: PaymentRequest, payment: Hash) -> Option<u64> {
        match self.perform(Effect::Reach(Box::new(request), payment)).await {
            Outcome::Search(seconds) => Some(seconds),
            _ => None,
        }
    }

    pub(crate) async fn bank(
        &self,
        route: &'static str,
        body: Value,
        timeout_ms: Option<u64>,
    ) -> Result<Value, WalletError> {
        match self.perform(Effect::Bank { route, body, timeout_ms }).await {
            Outcome::Response(response) => response,
            _ => Err(no_response().into()),
        }
    }

    pub(crate) async fn pause(&self, ms: u64) {
        self.perform(Effect::Pause(ms)).await;
    }
}

fn no_response() -> Refusal {
    Refusal { status: 503, ..Refusal::conflict("the device did not respond") }
}
