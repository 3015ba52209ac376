//! Simulated providers on loopback, for tests and the sandbox.
//!
//! Each speaks its provider's wire format and shares no parsing with the clients. A script decides
//! how each request goes. Without one, everything succeeds except for these values:
//!
//! | Value | Result |
//! | --- | --- |
//! | An amount of 13 in major units | rejected |
//! | An amount of 14 | accepted, then failed |
//! | An amount of 15 | pending until [`Simulator::settle`] |
//! | An account number, or the number for an SMS, that ends in `0000` | unknown |
//!
//! Each keeps the bank's balance, which starts at zero and may go negative. Only successful payments
//! count, so a reversal gives the charge back. A refund or chargeback does not.
//!
//! | Provider | Charges |
//! | --- | --- |
//! | Flutterwave, deposit | 1.4 %, up to 2,000 NGN, plus 7.5 % VAT |
//! | Flutterwave, payout | 10.75 up to 5,000 NGN, 26.875 (debited as 26.88) up to 50,000, then 53.75 |
//! | VTpass | None, and a commission of 3 % |
//! | Connector | 0.5 %, except for the refund of an incoming payment |

mod account;
mod checkout;
mod connector;
mod control;
mod core_banking;
mod flutterwave;
mod server;
mod store;
mod twilio;
mod vtpass;
mod wire;

pub use core_banking::CoreSimulator;

use crate::{Direction, Money, MovementKind, Status};
use server::Shared;
use std::net::{Ipv4Addr, TcpListener};
use std::sync::Arc;
use std::thread::JoinHandle;
use std::{fmt, io};
use tokio::sync::oneshot;

/// A provider to simulate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Provider {
    /// Hosted checkout and payouts.
    Flutterwave,
    /// Airtime and data. Rejects a reference that does not start with the current date in Lagos.
    Vtpass,
    /// A bank's connector to an external scheme, for payments to merchants and bank accounts.
    Connector,
    /// Text messages (SMS), also by Exotel's API.
    Twilio,
}

/// A summary of an authenticated request, passed to the fault injection script.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Call {
    /// The request's purpose.
    pub kind: CallKind,
    /// The payment's reference, or the recipient of an SMS.
    pub reference: Option<String>,
    /// The amount of a submission.
    pub amount_minor: Option<u64>,
}

/// The purpose of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CallKind {
    /// Sends a payment or an SMS, or opens a checkout.
    Submit,
    /// Reads a payment.
    Query,
    /// Reads a page of payments, returns or movements.
    List,
    /// Reads banks, an account, services, balances or a transfer's retries.
    Other,
}

/// How the simulator handles one request. For a checkout, the outcome applies to the customer's
/// first payment attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Behaviour {
    /// The payment succeeds at once.
    Normal,
    /// The payment is pending until [`Simulator::settle`].
    StayPending,
    /// The payment is accepted, and then fails.
    Fail,
    /// A new payment is refused, and a query gets status 503.
    Reject,
    /// Nothing is executed, and the reply is status 504.
    LoseRequest,
    /// The request is executed, and the connection is then cut.
    LoseReply,
    /// The reply is status 504, but a submission is still executed later, by
    /// [`Simulator::release_delayed`].
    Delay,
    /// The request is executed, but the reply is invalid: alternately HTML and truncated JSON.
    Garbage,
    /// The payment succeeds, but is reported as one minor unit more. If applied to a query, only
    /// that reply is wrong.
    WrongAmount,
}

/// A problem with the bank's account that affects new outgoing payments and text messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AccountRefusal {
    /// The gateway's IP address is not on the provider's allowlist.
    AddressNotAllowed,
    /// The balance is too low. Flutterwave accepts the transfer and then fails it.
    EmptyWallet,
    /// Payments stay pending until [`Simulator::settle`]. VTpass refuses the product instead.
    ApprovalRequired,
    /// The reply is status 429.
    RateLimited,
    /// The reply is status 503.
    Unavailable,
}

/// The actual state of a simulated payment, whatever the simulator has reported.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SimulatedPayment {
    /// The client's reference.
    pub reference: String,
    /// The payment's direction.
    pub direction: Direction,
    /// The amount that is really paid.
    pub amount: Money,
    /// The payment's status. A checkout that nobody has tried to pay is pending.
    pub status: Status,
    /// The account number, phone number (E.164), merchant ID or payer's email address.
    pub destination: String,
    /// The time of creation, in Unix seconds.
    pub created_at: u64,
    /// The number of submissions with this reference, including lost and refused ones.
    pub submissions: u32,
}

/// A webhook request.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Webhook {
    /// The URL's query without the `?`, or empty.
    pub query: String,
    /// The headers, with lower-case names.
    pub headers: Vec<(String, String)>,
    /// The JSON body.
    pub body: Vec<u8>,
}

/// A running simulator. It keeps its state in memory, and stops when it is dropped.
pub struct Simulator {
    shared: Arc<Shared>,
    running: Option<(oneshot::Sender<()>, JoinHandle<()>)>,
}

impl Simulator {
    /// The value of every API key, token and account SID.
    pub const API_KEY: &str = "hundi-simulator-key";
    /// The secret of every provider's webhooks.
    pub const WEBHOOK_SECRET: &str = "whsec_aHVuZGktc2ltdWxhdG9yLXdlYmhvb2tz";

    /// Starts a simulator on a free port.
    pub fn start(provider: Provider) -> io::Result<Self> {
        Self::start_on(provider, 0)
    }

    /// Starts a simulator on a port of 127.0.0.1.
    pub fn start_on(provider: Provider, port: u16) -> io::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port))?;
        let (stop, stopped) = oneshot::channel();
        let (shared, thread) = server::spawn(provider, listener, stopped)?;
        Ok(Self { shared, running: Some((stop, thread)) })
    }

    /// Returns the URL for the client's [`Endpoint`](crate::Endpoint).
    pub fn url(&self) -> String {
        self.shared.with_store(|it| it.url.clone())
    }

    /// Sets the URL to which a webhook is posted, once and in the background, whenever a payment
    /// becomes final. VTpass adds the `token` parameter if the URL has none.
    pub fn set_webhook_url(&self, url: Option<&str>) {
        self.shared.with_store(|it| it.webhook_url = url.map(str::to_owned));
    }

    /// Replaces the simulator's clock with `now`, which returns Unix seconds. Webhook signatures
    /// always use real time.
    pub fn set_clock(&self, now: impl Fn() -> u64 + Send + Sync + 'static) {
        self.shared.with_store(|it| it.clock = Box::new(now));
    }

    /// Sets a callback that chooses each request's behaviour, replacing the default rules based on
    /// the amount.
    pub fn set_script(&self, script: impl FnMut(&Call) -> Behaviour + Send + 'static) {
        self.shared.set_script(Box::new(script));
    }

    /// Lists the payments, oldest first, with one for each attempt to pay a checkout.
    pub fn payments(&self) -> Vec<SimulatedPayment> {
        self.shared.with_store(|it| it.payments())
    }

    /// Finishes a pending payment, or reverses a paid one. Returns whether anything changed.
    pub fn settle(&self, reference: &str, status: Status) -> bool {
        self.shared.with_store(|it| it.settle(reference, status))
    }

    /// Pays a checkout, even an expired one, optionally with another amount. Each call makes a new
    /// transaction. Returns whether the checkout exists.
    pub fn pay_checkout(&self, reference: &str, amount: Option<Money>) -> bool {
        self.shared.with_store(|it| it.pay_checkout(reference, amount).is_some())
    }

    /// Simulates an incoming payment to one of the bank's merchants, and returns its reference.
    /// `POST /incoming` does the same with `{"payee", "amount_minor", "currency"}`.
    pub fn receive(&self, merchant_id: &str, amount: Money) -> String {
        self.shared.with_store(|it| it.receive(merchant_id, amount))
    }

    /// Returns the bank's balance, in minor units.
    pub fn balance(&self, currency: &str) -> i64 {
        self.shared.with_store(|it| it.balance(currency))
    }

    /// Pays the bank's money into its account, and returns the movement's reference.
    pub fn top_up(&self, amount: Money) -> String {
        self.shared.with_store(|it| it.add_movement(MovementKind::TopUp, amount))
    }

    /// Pays money out to the bank, and returns the movement's reference.
    pub fn pay_settlement(&self, amount: Money) -> String {
        self.shared.with_store(|it| it.add_movement(MovementKind::Settlement, amount))
    }

    /// Refunds part of a successful Flutterwave deposit or connector payment. Returns false if there
    /// is no such payment, or less of it is left.
    pub fn refund(&self, reference: &str, minor: u64) -> bool {
        self.shared.with_store(|it| it.refund(reference, minor))
    }

    /// Creates or updates the one chargeback of a successful Flutterwave deposit or connector
    /// payment. `Pending` opens it, `Succeeded` takes the money, and `Failed` means that the bank has
    /// won. Returns false if there is no such payment, or it is smaller.
    pub fn chargeback(&self, reference: &str, minor: u64, status: Status) -> bool {
        self.shared.with_store(|it| it.chargeback(reference, minor, status))
    }

    /// Pays a failed Flutterwave transfer under a retry reference, as its dashboard does. Returns
    /// false if there is no such transfer, or a retry has paid it.
    pub fn retry(&self, reference: &str) -> bool {
        self.shared.with_store(|it| it.retry(reference))
    }

    /// Starts or ends a problem with the bank's account.
    pub fn set_refusal(&self, refusal: Option<AccountRefusal>) {
        self.shared.with_store(|it| it.refusal = refusal);
    }

    /// Executes the submissions that [`Behaviour::Delay`] held back, unless they are duplicates.
    pub fn release_delayed(&self) {
        self.shared.release_delayed();
    }

    /// Builds a webhook that reports the status `claimed`, even for an unknown reference. For
    /// Twilio, the webhook is empty.
    pub fn webhook(&self, reference: &str, claimed: Status, is_authentic: bool) -> Webhook {
        self.shared.webhook(reference, claimed, is_authentic)
    }

    /// Lists the DLT template ID of each SMS that was sent by Exotel's API, oldest first.
    pub fn template_ids(&self) -> Vec<String> {
        self.shared.with_store(|it| it.template_ids.clone())
    }

    /// Lists each SMS as its recipient and text, oldest first. `GET /messages` serves the same as
    /// `[{"to", "text"}]`.
    pub fn messages(&self) -> Vec<(String, String)> {
        self.shared.with_store(|it| it.messages.clone())
    }
}

impl fmt::Debug for Simulator {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_tuple("Simulator").field(&self.url()).finish()
    }
}

impl Drop for Simulator {
    fn drop(&mut self) {
        if let Some((stop, thread)) = self.running.take() {
            drop(stop);
            drop(thread.join());
        }
    }
}
