//! The interface between the gateway's state machine and a provider.

use crate::{Balance, CoreBanking, Movement, Record, Return, flutterwave};
use serde::{Deserialize, Serialize};
use std::fmt::Debug;

/// A client for one provider. Every call blocks until the reply or the timeout.
pub trait Adapter: Debug + Send + Sync {
    /// Returns the reference by which the provider deduplicates a payment, from which
    /// [`payment_id`] recovers `id`. `created_at` is in Unix seconds.
    fn reference(&self, id: &[u8; 16], _created_at: u64) -> String {
        format!("hundi-{:032x}", u128::from_be_bytes(*id))
    }

    /// Sends a payment, or opens a hosted checkout. Idempotent: repeating a request never pays
    /// twice.
    fn submit(&self, request: &Request) -> Result<Submitted, CallError>;

    /// Fetches a payment's status. Returns `None` only if the provider states that the reference is
    /// unknown.
    fn query(&self, lookup: &Lookup) -> Result<Option<Report>, CallError>;

    /// Lists at least the payments created in `from..until` (Unix seconds), with one report per
    /// transaction. Returns `None` if the provider has no listing API.
    fn list(&self, _from: u64, _until: u64) -> Result<Option<Vec<Report>>, CallError> {
        Ok(None)
    }

    /// Like [`Adapter::query`], with the payment's charge and commission.
    fn query_record(&self, lookup: &Lookup) -> Result<Option<Record>, CallError> {
        Ok(self.query(lookup)?.map(Record::from))
    }

    /// Like [`Adapter::list`], with each payment's charge and commission.
    fn list_records(&self, from: u64, until: u64) -> Result<Option<Vec<Record>>, CallError> {
        Ok(self.list(from, until)?.map(|all| all.into_iter().map(Record::from).collect()))
    }

    /// Lists all refunds and chargebacks of a successful payment, created at `created_at`. An error
    /// is returned rather than an incomplete list.
    fn returns(
        &self,
        _lookup: &Lookup,
        _report: &Report,
        _created_at: u64,
    ) -> Result<Vec<Return>, CallError> {
        Ok(Vec::new())
    }

    /// Lists at least the refunds and chargebacks created in `from..until`, of payments of any age.
    fn list_returns(&self, _from: u64, _until: u64) -> Result<Vec<Return>, CallError> {
        Ok(Vec::new())
    }

    /// Lists at least the top-ups, settlements and other charges completed in `from..until`.
    fn movements(&self, _from: u64, _until: u64) -> Result<Vec<Movement>, CallError> {
        Ok(Vec::new())
    }

    /// Fetches the bank's balance in each currency. Empty if the provider reports none.
    fn balances(&self) -> Result<Vec<Balance>, CallError> {
        Ok(Vec::new())
    }

    /// Whether the message of a rejection, failure or error blames the bank's account rather than the
    /// payment: a wrong key, an address that is not allowed, an empty wallet or a missing approval.
    fn is_account_problem(&self, _message: &str) -> bool {
        false
    }

    /// Checks that the client sends every field that a service, such as `withdrawal`, requires in a
    /// currency. The error says what is supported.
    fn check_service(&self, _service: &str, _currency: &str) -> Result<(), String> {
        Ok(())
    }

    /// Turns the result of [`Adapter::verify_webhook`] into a payment's reference, for webhooks that
    /// name a payment only by the provider's ID. `None` if the provider knows no such payment.
    fn resolve_reference(&self, key: &str) -> Result<Option<String>, CallError> {
        Ok(Some(key.to_owned()))
    }

    /// Authenticates a webhook, and returns the reference that it is about, if any. Nothing else in
    /// a webhook is trusted. `header` looks up a header by its lower-case name. The default
    /// refuses every webhook.
    fn verify_webhook(
        &self,
        _header: &dyn Fn(&str) -> Option<String>,
        _body: &[u8],
    ) -> Result<Option<String>, WebhookError> {
        Err(WebhookError::Unauthenticated)
    }

    /// Returns the JSON body that acknowledges a webhook.
    fn webhook_reply(&self) -> &'static str {
        "{}"
    }

    /// Lists the banks that accept payouts in a currency.
    fn banks(&self, _currency: &str) -> Result<Vec<Bank>, CallError> {
        Ok(Vec::new())
    }

    /// Returns the name on a bank account. `None` if there is no such account.
    fn account_name(&self, _bank: &str, _account: &str) -> Result<Option<String>, CallError> {
        Ok(None)
    }

    /// Lists the airtime and data services, with their plans.
    fn services(&self) -> Result<Vec<Service>, CallError> {
        Ok(Vec::new())
    }

    /// Returns the provider's functions as a core banking system, if it can be one.
    fn core_banking(&self) -> Option<&dyn CoreBanking> {
        None
    }
}

/// The `scheme` of a [`Destination::Merchant`] that refunds an incoming payment. Its `id` is the
/// reference of that payment.
pub const REFUND_SCHEME: &str = "refund";

/// Extracts the payment ID from a [reference](Adapter::reference).
pub fn payment_id(reference: &str) -> Option<[u8; 16]> {
    let reference = flutterwave::original(reference);
    let reference = reference.strip_suffix(flutterwave::TEST_SUFFIX).unwrap_or(reference);
    let hex = reference.get(reference.len().checked_sub(32)?..)?;
    let is_hex = hex.bytes().all(|it| it.is_ascii_hexdigit());
    u128::from_str_radix(hex, 16).ok().filter(|_| is_hex).map(u128::to_be_bytes)
}

/// An amount of money.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Money {
    /// The ISO 4217 code.
    pub currency: String,
    /// The amount in minor units.
    pub minor: u64,
}

/// The direction of a payment, seen from the bank.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Direction {
    /// The provider collects money for the bank.
    In,
    /// The provider pays on the bank's behalf.
    Out,
}

/// A payment to submit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    /// The payment's idempotency reference, from [`Adapter::reference`].
    pub reference: String,
    /// The amount that the provider pays or collects.
    pub amount: Money,
    /// The payee, or the payer in the case of a hosted checkout.
    pub destination: Destination,
    /// Text for the other party's statement.
    pub narration: String,
}

/// The counterparty of a payment. The gateway persists this type, so fields may be added but not
/// changed or removed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Destination {
    /// A deposit that the customer pays on the provider's hosted checkout page.
    Checkout {
        /// The email address for the provider's receipt.
        email: String,
        /// The customer's name.
        name: String,
        /// The page to which the provider sends the customer afterwards.
        return_url: String,
        /// How long the checkout page accepts payments, in minutes.
        valid_minutes: u32,
    },
    /// An account at another bank.
    BankAccount {
        /// The provider's code for the bank, from [`Bank::code`].
        bank: String,
        /// The account number.
        account: String,
    },
    /// A top-up of mobile airtime or a data plan.
    Phone {
        /// The mobile service's ID, from [`Service::id`].
        service: String,
        /// The phone number, in E.164 form.
        phone: String,
        /// The data plan's ID, from [`Product::id`]. `None` for airtime.
        product: Option<String>,
    },
    /// A merchant of a QR scheme or e-wallet.
    Merchant {
        /// The scheme, such as `duitnow` or `upi`.
        scheme: String,
        /// The merchant's ID in that scheme.
        id: String,
        /// The merchant's name, as the code gives it.
        name: String,
        /// The full text of the scanned QR code.
        code: String,
    },
}

/// The key for querying a payment at its provider.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lookup {
    /// The payment's reference, from [`Adapter::reference`].
    pub reference: String,
    /// The payment's direction.
    pub direction: Direction,
}

/// A provider's reply to a submission.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Submitted {
    /// The provider has a payment under this reference, perhaps from an earlier request.
    /// [`Adapter::query`] gives its status.
    Accepted,
    /// The URL of a hosted checkout.
    Checkout(String),
    /// The provider's documentation guarantees that this request paid nothing, and never will.
    Rejected(String),
}

/// A provider's record of a payment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    /// The reference, as the provider gives it.
    pub reference: String,
    /// The provider's own ID, or empty.
    pub provider_id: String,
    /// The payment's status.
    pub status: Status,
    /// The amount without the provider's fees. `None` if it is missing or not exact in minor units.
    pub amount: Option<Money>,
    /// The provider's explanation, or empty.
    pub message: String,
    /// The merchant ID that was paid. Set only for incoming payments from another system's users.
    pub payee: Option<String>,
}

/// The status of a payment at its provider.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    /// In progress, or a status that the adapter does not know.
    Pending,
    /// Paid.
    Succeeded,
    /// Permanently failed, or reversed.
    Failed,
}

/// The error of a provider call that got no usable reply. Messages contain no secrets.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CallError {
    /// No connection was made, so the provider cannot have received the request.
    #[error("not sent: {0}")]
    NotSent(String),
    /// A timeout, a broken connection, a server error or an unreadable reply. The provider may have
    /// executed the request, or may yet do so.
    #[error("{0}")]
    Unknown(String),
}

/// The reason why a webhook is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WebhookError {
    /// The webhook's secret or signature is missing or wrong.
    #[error(
        "the webhook's signature is missing, wrong or outdated: check the secret and the clocks"
    )]
    Unauthenticated,
    /// The webhook is authentic, but its body cannot be parsed.
    #[error("the webhook's body is not in the provider's format")]
    Malformed,
}

/// A bank that accepts payouts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Bank {
    /// The provider's code for the bank.
    pub code: String,
    /// The bank's display name.
    pub name: String,
}

/// A mobile network's airtime or data service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Service {
    /// The provider's ID, such as `mtn` or `mtn-data`.
    pub id: String,
    /// The service's display name.
    pub name: String,
    /// The minimum purchase, in minor units.
    pub min_minor: Option<u64>,
    /// The maximum purchase, in minor units.
    pub max_minor: Option<u64>,
    /// The data plans. Empty for airtime.
    pub products: Vec<Product>,
}

/// A mobile data plan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Product {
    /// The provider's ID for the plan.
    pub id: String,
    /// The plan's display name.
    pub name: String,
    /// The plan's price, in minor units.
    pub price_minor: u64,
}
