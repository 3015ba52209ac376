//! Customer API types, served on the gateway's public listener. A logged-in customer can pay,
//! request money, refund and view accounts, with or without a device. Amounts are integer minor
//! units; times are Unix seconds.
//!
//! Every request that moves money carries an `Idempotency-Key` header, so retries are safe.

mod contacts;
mod devices;

use alloc::string::String;
use alloc::vec::Vec;
pub use contacts::{Contact, Contacts, ForgetContact, SaveContact};
pub use devices::{Device, DeviceStatus, Devices, Label};
use serde::{Deserialize, Serialize};

/// Logs in with a phone number and a password.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct PhoneLogin {
    /// Phone number, with or without country code, or email address.
    pub phone: String,
    /// The password.
    pub password: String,
}

/// Logs in with the key of one of the customer's devices.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct DeviceLogin {
    /// The device's author ID.
    pub author: String,
    /// Signing time by the bank's clock, in Unix seconds.
    pub at: u64,
    /// The device's signature over the `login` query.
    pub signature: String,
}

/// Sets a password using a link issued by the bank, and logs in.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct NewPassword {
    /// The part of the link after `#set=`.
    pub secret: String,
    /// The new password, at least 10 characters long.
    pub password: String,
}

/// A pending session that becomes active when a wallet scans its code.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct LoginCode {
    /// Bearer token, valid once the code is scanned. The client must keep it private.
    pub token: String,
    /// The code to show to the wallet. It is not a credential.
    pub code: String,
}

/// A customer session.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Login {
    /// Token to send with every request, as `Authorization: Bearer TOKEN`.
    pub token: String,
    /// Expiry time, in Unix seconds.
    pub expires_at: u64,
    /// The same as `expires_at`.
    pub ends: u64,
    /// The logged-in customer.
    pub holder: Holder,
}

/// An account holder.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Holder {
    /// The customer's name on record.
    pub name: String,
    /// The phone number, if the bank knows one.
    pub phone: Option<String>,
    /// KYC tier, from 0 to 3. It determines the per-payment limit.
    pub tier: u8,
    /// Per-payment limit in major units of the primary account's currency; null if unlimited.
    pub payment_max: Option<u64>,
    /// Time from which a new customer can pay online; absent if they already can.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pays_from: Option<u64>,
}

/// An application for an account.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Apply {
    /// The applicant's name.
    pub name: String,
    /// The applicant's phone number.
    pub phone: String,
    /// The account's currency.
    pub currency: String,
}

/// Acknowledgement of an account application.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Applied {
    /// The next step for the applicant.
    pub next: String,
}

/// One of the caller's accounts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "describe", schema(as = OwnAccount))]
pub struct Account {
    /// Account ID, usable as a payment address.
    pub id: String,
    /// The same as `id`.
    pub account: String,
    /// Whether the account is open.
    pub status: AccountStatus,
    /// When the account was opened, in Unix seconds. Null if that was not recorded.
    pub created_at: Option<u64>,
    /// Short account number for reading aloud, also usable as a payment address.
    #[serde(default)]
    pub number: String,
    /// Account name.
    pub name: String,
    /// ISO 4217 currency code.
    pub currency: String,
    /// Balance available for online payments.
    pub balance_minor: u64,
    /// Amount reserved for the offline limits of devices.
    pub offline_minor: u64,
    /// Incoming amount not yet credited.
    pub pending_minor: u64,
}

/// Whether an account is open.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
pub enum AccountStatus {
    /// The account is in use.
    Open,
    /// The account was closed.
    Closed,
}

/// The status of an object that is deleted when it ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
pub enum ActiveStatus {
    /// The object is in effect.
    Active,
}

/// The caller's accounts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "describe", schema(as = OwnAccounts))]
pub struct Accounts {
    /// Accounts, starting with the primary one.
    pub accounts: Vec<Account>,
}

/// Pays another account at the same bank.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Pay {
    /// Account to debit. Defaults to the customer's primary account.
    #[serde(default)]
    pub from: Option<String>,
    /// The payee: a phone number, account number, device, payment code or contact name.
    pub to: String,
    /// Amount in minor units.
    pub amount_minor: u64,
    /// Note visible to both parties.
    #[serde(default)]
    pub memo: Option<String>,
    /// Signed entries that return offline funds to the account to fund this payment, from
    /// `POST /v1/recall` on the payer's device. The bank applies them first, and pays before a new
    /// offline limit can reserve the funds. The idempotency check ignores this field.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub entries: Vec<String>,
    /// The payer's location, for banks that compare it with the shop's. It is not stored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub place: Option<Place>,
    /// Whether the bank may hold the payment for review. A held payment returns 202 and is not yet
    /// credited to the payee.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub may_wait: bool,
    /// Longest acceptable hold, in seconds. The default and maximum is three days.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wait_s: Option<u64>,
}

/// Geographic coordinates.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Place {
    /// Degrees north of the equator.
    pub latitude: f64,
    /// Degrees east of Greenwich.
    pub longitude: f64,
}

/// Pays a money request.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Accept {
    /// Signed entries that return offline funds to the account to fund this payment, from
    /// `POST /v1/recall` on the payer's device.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub entries: Vec<String>,
    /// The payer's location, for banks that compare it with the shop's. It is not stored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub place: Option<Place>,
}

/// An online payment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "describe", schema(as = OnlinePayment))]
pub struct Payment {
    /// Payment ID.
    pub id: String,
    /// Creation time, in Unix seconds.
    pub at: u64,
    /// The payer's account.
    pub from: String,
    /// The payee's account.
    pub to: String,
    /// The payee's name.
    pub to_name: String,
    /// ISO 4217 currency code.
    pub currency: String,
    /// Amount in minor units.
    pub amount_minor: u64,
    /// Total refunded so far.
    pub returned_minor: u64,
    /// Note visible to both parties.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub memo: Option<String>,
    /// ID of the refund just made, as shown on both parties' statements.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refund: Option<String>,
    /// Whether this is a split payment or one of its shares. Neither can be refunded.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub is_shared: bool,
    /// Review status, if the bank held the payment for review.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub review: Option<PaymentReview>,
}

/// The pending or completed review of a held payment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "describe", schema(as = PaymentReview))]
pub struct PaymentReview {
    /// Current state of the review.
    pub state: PaymentReviewState,
    /// Time at which the funds return to the payer unless released, in Unix seconds.
    pub until: u64,
    /// Reasons for the hold, in English.
    pub reasons: Vec<String>,
}

/// State of a payment review. Declined, withdrawn and expired payments return to the payer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
#[cfg_attr(feature = "describe", schema(as = Waited))]
pub enum PaymentReviewState {
    /// The bank is holding the funds.
    Held,
    /// The payee has been credited.
    Released,
    /// The bank declined the payment.
    Declined,
    /// The payer cancelled the payment.
    Withdrawn,
    /// The review was not completed in time.
    Expired,
}

/// Result of a payee lookup, for the payer to confirm before paying.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "describe", schema(as = FoundPayee))]
pub struct Payee {
    /// The payee's account.
    pub account: String,
    /// The payee's name.
    pub name: String,
    /// ISO 4217 currency code.
    pub currency: String,
    /// Amount requested by the payment code, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub amount_minor: Option<u64>,
    /// Memo of the payment code, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub memo: Option<String>,
    /// Whether the bank has verified the payee as a shop of this name.
    #[serde(default)]
    pub is_shop: bool,
    /// Whether the bank wants the payer's location in the payment's `place` field.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub asks_place: bool,
}

/// Requests money from another customer.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "describe", schema(as = AskFor))]
pub struct NewMoneyRequest {
    /// Account to credit. Defaults to the caller's primary account.
    #[serde(default)]
    pub to: Option<String>,
    /// The payer: a phone number, account number, device or contact name.
    pub from: String,
    /// Amount in minor units.
    pub amount_minor: u64,
    /// Note shown to the payer.
    #[serde(default)]
    pub memo: Option<String>,
    /// Seconds until the request expires. Defaults to one week.
    #[serde(default)]
    pub expires_s: Option<u64>,
}

/// State of a money request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
#[cfg_attr(feature = "describe", schema(as = Answered))]
pub enum MoneyRequestState {
    /// Awaiting payment.
    Open,
    /// Paid by the payer.
    Paid,
    /// Declined by the payer.
    Declined,
    /// Cancelled by the requester.
    Withdrawn,
    /// Not paid in time.
    Expired,
}

/// A request for money.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "describe", schema(as = MoneyRequest))]
pub struct Request {
    /// Request ID.
    pub id: String,
    /// Whether the caller is the one asked to pay.
    pub incoming: bool,
    /// The other party's name.
    pub name: String,
    /// Whether the bank has verified the other party as a shop of this name.
    #[serde(default)]
    pub is_shop: bool,
    /// ISO 4217 currency code.
    pub currency: String,
    /// Amount in minor units.
    pub amount_minor: u64,
    /// Note from the requester.
    pub memo: String,
    /// Creation time, in Unix seconds.
    pub created_at: u64,
    /// The same as `created_at`.
    pub at: u64,
    /// Expiry time, in Unix seconds.
    pub expires_at: u64,
    /// The same as `expires_at`.
    pub expires: u64,
    /// Current state of the request.
    pub status: MoneyRequestState,
    /// The same as `status`.
    pub state: MoneyRequestState,
    /// Present for a share of a split payment. The bank holds the funds until all shares are paid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hold: Option<SplitProgress>,
}

/// Progress of the split payment that a request belongs to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "describe", schema(as = Together))]
pub struct SplitProgress {
    /// Hold ID, for `GET /v1/holds/ID`.
    pub reference: String,
    /// Number of shares paid.
    pub paid: usize,
    /// Total number of shares.
    pub shares: usize,
}

/// A page of money requests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "describe", schema(as = MoneyRequests))]
pub struct Requests {
    /// Newest first.
    pub requests: Vec<Request>,
    /// Cursor for the next page; absent on the last page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}
