//! A simulated core banking system: its public interface, and the server that injects faults.

mod books;
mod connector;
mod control;
mod fineract;

use super::server::{self, Script};
use super::wire::Incoming;
use super::{Behaviour, Call, CallKind, SimulatedPayment};
use crate::{LedgerEntry, Money};
use axum::Router;
use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::response::{Html, IntoResponse, Response};
use books::Books;
use jiff::civil::Date;
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, TcpListener};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::JoinHandle;
use std::time::Duration;
use std::{fmt, io};
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep_until};

/// A core banking system on loopback, with two front ends over the same books: Apache Fineract's API
/// and the connector protocol. It keeps its state in memory, and stops when it is dropped.
///
/// Its business date is its clock's date in UTC. No amount has a special meaning.
pub struct CoreSimulator {
    url: String,
    shared: Arc<Shared>,
    running: Option<(oneshot::Sender<()>, JoinHandle<()>)>,
}

struct Shared {
    books: Mutex<Books>,
    /// The fault injection script, under its own lock so that it can read and change the books.
    script: Mutex<Option<Script>>,
    locks: Mutex<Locks>,
}

/// Fineract's locks on savings accounts.
#[derive(Default)]
struct Locks {
    held_for: Duration,
    /// When each lock ends, by the path of the account's transactions.
    ends: BTreeMap<String, Instant>,
}

impl CoreSimulator {
    /// The name of the Fineract user.
    pub const USERNAME: &str = "hundi";
    /// The password of the Fineract user.
    pub const PASSWORD: &str = "hundi-simulator-password";
    /// The ID of the payment type that is booked against the clearing account.
    pub const PAYMENT_TYPE: u64 = 4;
    /// The general ledger code of hundi's clearing account.
    pub const CLEARING_ACCOUNT: &str = "2900";
    /// The general ledger code of all savings.
    pub const SAVINGS_ACCOUNT: &str = "2010";

    /// Starts a core on a free port.
    pub fn start() -> io::Result<Self> {
        Self::start_on(0)
    }

    /// Starts a core on a port of 127.0.0.1.
    pub fn start_on(port: u16) -> io::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port))?;
        let url = format!("http://{}", listener.local_addr()?);
        let books = Mutex::new(Books::new());
        let shared = Arc::new(Shared { books, script: None.into(), locks: Mutex::default() });
        let router = Router::new().fallback(handle).with_state(Arc::clone(&shared));
        let (stop, stopped) = oneshot::channel();
        let thread = server::run(server::runtime()?, listener, router, stopped)?;
        Ok(Self { url, shared, running: Some((stop, thread)) })
    }

    /// Returns the URL for a [`Fineract`](crate::Fineract) client. `/control` is under it too.
    pub fn fineract_url(&self) -> String {
        self.url.clone()
    }

    /// Returns the URL for a [`Connector`](crate::Connector) with
    /// [`Simulator::API_KEY`](super::Simulator::API_KEY).
    pub fn connector_url(&self) -> String {
        self.url.clone()
    }

    /// Opens a savings account, or replaces the name and balance of the one with this number.
    pub fn open_account(&self, number: &str, name: &str, balance: Money) {
        self.shared.books().open_account(number, name, balance);
    }

    /// Blocks or unblocks a savings account. Returns whether it exists.
    pub fn set_blocked(&self, number: &str, is_blocked: bool) -> bool {
        let mut books = self.shared.books();
        let id = books.account_id(number);
        id.map(|id| books.accounts[id - 1].is_blocked = is_blocked).is_some()
    }

    /// Gives a savings account a product without decimals, whose transfers Fineract rounds to
    /// multiples of `major` units. Returns whether it exists.
    pub fn set_multiple(&self, number: &str, major: u16) -> bool {
        let mut books = self.shared.books();
        let id = books.account_id(number);
        id.map(|id| books.accounts[id - 1].multiple = Some(major.max(1).into())).is_some()
    }

    /// Answers as Fineract did before May 2026, when its audit log showed no states.
    pub fn set_old_fineract(&self, is_old: bool) {
        self.shared.books().is_old_fineract = is_old;
    }

    /// Returns a savings account's balance in minor units, or 0 if there is no such account.
    pub fn balance(&self, number: &str) -> u64 {
        let books = self.shared.books();
        books.account_id(number).map_or(0, |id| books.accounts[id - 1].balance.minor)
    }

    /// Adds an account to the general ledger.
    pub fn add_ledger_account(&self, code: &str) {
        self.shared.books().add_code(code);
    }

    /// Returns the credit balance of a general ledger account, in minor units.
    pub fn ledger_balance(&self, code: &str, currency: &str) -> i64 {
        self.shared.books().ledger_balance(code, currency)
    }

    /// Lists the entries that clients have posted to the general ledger, oldest first.
    pub fn entries(&self) -> Vec<LedgerEntry> {
        self.shared.books().entries.clone()
    }

    /// Books a teller's manual journal entry, and adds its accounts if they are new.
    pub fn book(&self, debit_code: &str, credit_code: &str, amount: Money) {
        self.shared.books().book(debit_code, credit_code, &amount);
    }

    /// Replaces the core's clock with `now`, which returns Unix seconds.
    pub fn set_clock(&self, now: impl Fn() -> u64 + Send + Sync + 'static) {
        self.shared.books().clock = Box::new(now);
    }

    /// Holds the business date at a day, or lets it follow the clock again.
    pub fn set_business_date(&self, date: Option<Date>) {
        self.shared.books().held_date = date;
    }

    /// Closes the general ledger up to and including a day, or reopens it.
    pub fn set_closed_until(&self, date: Option<Date>) {
        self.shared.books().closed_until = date;
    }

    /// Sets a callback that chooses each request's behaviour. Transfers and ledger entries are
    /// [`CallKind::Submit`]. With `StayPending` they await approval, and with `Fail` the checker
    /// rejects them. `WrongAmount` acts as `Normal`.
    pub fn set_script(&self, script: impl FnMut(&Call) -> Behaviour + Send + 'static) {
        *self.shared.script() = Some(Box::new(script));
    }

    /// Makes each transfer through Fineract's API take this long. One that overlaps another on its
    /// account gets status 409 at once, which unlike Fineract's is not stored under its key.
    pub fn set_transfer_time(&self, time: Duration) {
        self.shared.locks().held_for = time;
    }

    /// Executes the submissions that [`Behaviour::Delay`] held back, unless they are duplicates.
    pub fn release_delayed(&self) {
        let mut books = self.shared.books();
        for request in std::mem::take(&mut books.delayed) {
            drop(serve(&mut books, &request, Behaviour::Normal));
        }
    }

    /// Starts or ends an outage, in which every request gets status 503.
    pub fn set_down(&self, is_down: bool) {
        self.shared.books().is_down = is_down;
    }

    /// Starts or ends the close of the core's day: reads work, and writes get status 503.
    pub fn set_closing(&self, is_closing: bool) {
        self.shared.books().is_closing = is_closing;
    }

    /// Turns maker-checker on or off for new transfers and ledger entries.
    pub fn set_approvals(&self, needs_approval: bool) {
        self.shared.books().needs_approval = needs_approval;
    }

    /// Approves or rejects everything that awaits approval, and returns how many that is.
    pub fn decide_all(&self, approve: bool) -> usize {
        self.shared.books().decide_all(approve)
    }

    /// Deletes the transfers that await approval, as Fineract lets a checker do.
    pub fn delete_waiting(&self) {
        self.shared.books().delete_waiting();
    }

    /// Undoes a transfer, as a teller does. Returns false unless it has succeeded, or if that would
    /// overdraw the account.
    pub fn undo(&self, reference: &str) -> bool {
        self.shared.books().undo(reference)
    }

    /// Lists the transfers, oldest first, with the savings account's number as the destination. One
    /// that was refused or undone has failed.
    pub fn transfers(&self) -> Vec<SimulatedPayment> {
        let books = self.shared.books();
        books.commands.iter().filter_map(|it| books.payment(it)).collect()
    }
}

impl fmt::Debug for CoreSimulator {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_tuple("CoreSimulator").field(&self.url).finish()
    }
}

impl Drop for CoreSimulator {
    fn drop(&mut self) {
        if let Some((stop, thread)) = self.running.take() {
            drop(stop);
            drop(thread.join());
        }
    }
}

impl Shared {
    fn books(&self) -> MutexGuard<'_, Books> {
        self.books.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn script(&self) -> MutexGuard<'_, Option<Script>> {
        self.script.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn locks(&self) -> MutexGuard<'_, Locks> {
        self.locks.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Locks the account of a transfer that takes time, and returns when it ends.
    fn lock_account(&self, request: &Incoming) -> Result<Option<Instant>, Box<Response>> {
        let (mut locks, now) = (self.locks(), Instant::now());
        if locks.held_for.is_zero() || !fineract::is_transfer(request) {
            return Ok(None);
        } else if locks.ends.get(&request.path).is_some_and(|end| *end > now) {
            return Err(Box::new(fineract::conflict()));
        }
        let end = now + locks.held_for;
        locks.ends.insert(request.path.clone(), end);
        Ok(Some(end))
    }

    /// Returns what to do with an API request, or else the reply that turns it away.
    fn admit(&self, request: &Incoming) -> Result<(CallKind, Behaviour), Box<Response>> {
        let (refusal, call) = if fineract::is_for(request) {
            (fineract::refuse(request), fineract::describe(&self.books(), request))
        } else {
            (connector::refuse(request), connector::describe(request))
        };
        if self.books().is_down {
            return Err(Box::new(unavailable()));
        } else if let Some(refusal) = refusal {
            return Err(Box::new(refusal));
        }
        if let (CallKind::Submit, Some(reference)) = (call.kind, &call.reference) {
            *self.books().submissions.entry(reference.clone()).or_default() += 1;
        }
        Ok((call.kind, self.script().as_mut().map_or(Behaviour::Normal, |script| script(&call))))
    }
}

async fn handle(State(shared): State<Arc<Shared>>, request: Request) -> Response {
    let now = shared.books().now();
    let Some(request) = server::read(request, now).await else {
        return StatusCode::PAYLOAD_TOO_LARGE.into_response();
    };
    if request.path.starts_with("/control/") {
        return control::serve(&mut shared.books(), &request);
    }
    let (is_submit, behaviour) = match shared.admit(&request) {
        Ok((kind, behaviour)) => (kind == CallKind::Submit, behaviour),
        Err(refusal) => return *refusal,
    };
    let end = match shared.lock_account(&request) {
        Ok(end) => end,
        Err(conflict) => return *conflict,
    };
    if let Some(end) = end {
        sleep_until(end).await;
    }
    let execute = || serve(&mut shared.books(), &request, behaviour);
    match behaviour {
        Behaviour::LoseRequest | Behaviour::Delay => {
            if is_submit && behaviour == Behaviour::Delay {
                shared.books().delayed.push(request.clone());
            }
            server::timed_out()
        }
        Behaviour::Reject if !is_submit => unavailable(),
        Behaviour::LoseReply => {
            drop(execute());
            server::cut_off()
        }
        Behaviour::Garbage => {
            let count = shared.books().count_garbled();
            server::garble(execute(), count).await
        }
        _ => execute(),
    }
}

fn serve(books: &mut Books, request: &Incoming, behaviour: Behaviour) -> Response {
    if books.is_down {
        unavailable()
    } else if fineract::is_for(request) {
        fineract::serve(books, request, behaviour)
    } else {
        connector::serve(books, request, behaviour)
    }
}

fn unavailable() -> Response {
    (StatusCode::SERVICE_UNAVAILABLE, Html("<h1>503 Service Unavailable</h1>")).into_response()
}
