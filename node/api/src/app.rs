//! Types of the routes below `/v1/wallet`, which carry a whole wallet app: one balance, one
//! history, payments by either route, and events.

use crate::Problem;
use crate::codes::VerifiedReceipt;
use crate::cover::CoveredPayment;
use crate::payment::PaymentStatus;
use crate::routing::AccountFunds;
use crate::wallet::Balance;
use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The owner's money (`GET /v1/wallet/balance`). Each unit of it is in one of `can_pay_minor`,
/// `coming_minor`, `set_aside` and `owed_minor`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct WalletBalance {
    /// What the owner can pay with a network: `last_known_minor`, or else the rest of the limit.
    #[serde(default)]
    pub can_pay_minor: u64,
    /// Accepted offline payments that have not reached the account, and money that is moving
    /// between the account and this device's limit.
    #[serde(default)]
    pub coming_minor: u64,
    /// Whether `coming_minor` has late payments in full, of which the account may have had a part.
    /// Only a refresh tells.
    #[serde(default)]
    pub coming_is_upper_bound: bool,
    /// The owner's money that this device cannot pay, as of the last refresh.
    #[serde(default)]
    pub set_aside: Vec<SetAside>,
    /// What debts, late offline payments and pending refunds will take from the account.
    pub owed_minor: u64,
    /// Whether `owed_minor` has late payments in full, of which the account may have paid a part.
    #[serde(default)]
    pub owed_is_upper_bound: bool,
    /// The late payments in `owed_minor` that the bank has yet to hear of.
    pub unreported_minor: u64,
    /// The offline limit, which is a part of `can_pay_minor`.
    pub offline: Balance,
    /// The funds for online payments, which hold directly after a refresh. Null before the first.
    pub online: Option<AccountFunds>,
    /// The spendable amount at the last refresh or in the bank's last notice, with what the device
    /// has paid and seen settled since, and at least the rest of the offline limit. Null before the
    /// first of those.
    pub last_known_minor: Option<u64>,
    /// When the bank gave that figure, in Unix seconds, to within an hour.
    #[serde(default)]
    pub last_known_at: Option<u64>,
}

/// Money that the bank keeps apart from the account's balance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct SetAside {
    /// The amount, in minor units.
    pub amount_minor: u64,
    /// What it is kept for.
    pub reason: SetAsideReason,
    /// When the unspent part returns at the latest, in Unix seconds. Null for a device in use.
    pub until: Option<u64>,
}

/// What money is set aside for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
pub enum SetAsideReason {
    /// The limit of a lost, replaced or blocked device.
    StoppedDevice,
    /// The limit of another device of the account.
    OtherDevice,
    /// A share of a bill, an order that is not captured yet, or a payment under review.
    Hold,
}

/// Where the device has a payment from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "describe", schema(as = PaymentSource))]
#[serde(rename_all = "snake_case")]
pub enum Source {
    /// It signed or received the payment itself.
    Device,
    /// The bank reported it: an online payment, or one of the account's other devices.
    Account,
}

/// A row of the wallet's history. One from the account can also have the `state` `held`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct WalletPayment {
    /// The payment.
    #[serde(flatten)]
    pub row: CoveredPayment,
    /// Where the device has it from.
    pub source: Source,
    /// The fields of a payment from the account.
    #[serde(flatten)]
    pub details: AccountDetails,
}

impl WalletPayment {
    /// Creates a row. It is from the account if it has `details`.
    pub fn new(row: CoveredPayment, details: Option<AccountDetails>) -> Self {
        let source = if details.is_some() { Source::Account } else { Source::Device };
        Self { row, source, details: details.unwrap_or_default() }
    }
}

/// The fields of a payment that come from the bank's list, or from its submission.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct AccountDetails {
    /// For a refund, the ID of the refunded payment.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refund_of: Option<String>,
    /// For a share of a bill, the reference of the hold that collects the shares.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hold: Option<String>,
    /// For held money, when it returns to the payer, in Unix seconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub held_until: Option<u64>,
    /// The state of the bank's review, if it has held the payment for one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub review: Option<String>,
    /// The number of the voucher sheet that the payment funds, redeems or refunds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub voucher: Option<u64>,
    /// The owner and the delegate, if a delegate paid, as in the customer API.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub via: Option<Value>,
    /// The step of an external payment that this is, as in the customer API.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub step: Option<Value>,
    /// For an account with several devices: `other` if another one took the payment, or `none`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub elsewhere: Option<String>,
    /// The `key` of this device's submission.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The `context` of this device's submission.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub context: Option<Value>,
}

/// Selects a page of payments or events.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::IntoParams))]
#[serde(deny_unknown_fields)]
pub struct ListQuery {
    /// For payments, the previous page's `next`. For events, the last `cursor` that was handled.
    pub after: Option<String>,
    /// The most rows to return. By default, all payments or 200 events.
    pub limit: Option<usize>,
    /// Only the payments from `device` or `account`.
    #[cfg_attr(feature = "describe", param(value_type = Option<String>))]
    pub source: Option<Source>,
    /// For payments: only those with this `payment_status`.
    #[cfg_attr(feature = "describe", param(value_type = Option<String>))]
    pub status: Option<PaymentStatus>,
    /// For payments: 0 omits a shop's old settled sales, which are slow to list. 1 to `archive_pages`
    /// list only 80 of those each, newest first.
    pub archive: Option<usize>,
}

/// A page of the wallet's history (`GET /v1/wallet/payments`).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct WalletPayments {
    /// The highest value of the parameter `archive`.
    #[serde(default)]
    pub archive_pages: usize,
    /// Newest first.
    pub payments: Vec<WalletPayment>,
    /// Cursor for the next page; absent on the last page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
    /// The event cursor of this moment.
    pub cursor: String,
}

/// A change of a payment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct WalletEvent {
    /// The payment's ID in the history.
    pub id: String,
    /// The payment as it is now. Null if the bank no longer lists it, as after a restore.
    pub payment: Option<WalletPayment>,
}

/// A page of events (`GET /v1/wallet/events`).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct WalletEvents {
    /// Oldest first, with each payment once.
    pub events: Vec<WalletEvent>,
    /// The next request's `after`. It stays valid across restarts.
    pub cursor: String,
    /// Whether more events follow.
    pub has_more: bool,
}

/// A part of what the device knows from its bank.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
pub enum RefreshPart {
    /// The account and its balance.
    Account,
    /// The account's payments.
    Payments,
}

/// Updates the device's copy of the account (`POST /v1/wallet/refresh`).
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Refresh {
    /// The only part to update. By default, both are.
    pub only: Option<RefreshPart>,
    /// Whether to leave the account, with its statement, out of the response.
    #[serde(default)]
    pub brief: bool,
}

/// The result of a [`Refresh`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Refreshed {
    /// The response of `POST /v1/account`, unless only the payments were updated, or `brief` is set.
    #[cfg_attr(feature = "describe", schema(value_type = Option<crate::phone_wallet::Account>))]
    pub account: Option<Value>,
    /// The event cursor after the update.
    pub cursor: String,
}

/// The routes that a payment may take.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
pub enum RoutePreference {
    /// The device chooses.
    #[default]
    Auto,
    /// From the offline limit.
    Offline,
    /// From the account, to a payee at the same bank.
    Online,
}

/// Pays a request (`POST /v1/wallet/payments`).
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct NewPayment {
    /// The request link.
    pub uri: String,
    /// Amount in minor units, if the request does not set one.
    pub amount_minor: Option<u64>,
    /// Note to the payee. Defaults to the request's memo.
    pub memo: Option<String>,
    /// The route. Defaults to `auto`.
    #[serde(default)]
    pub route: RoutePreference,
    /// The idempotency key, in place of the `Idempotency-Key` header. Each key pays a standing
    /// request once more. Without a key, any request is paid at most once.
    pub key: Option<String>,
    /// Treats the request as standing, for printed codes of earlier releases. Needs a key.
    #[serde(default)]
    pub again: bool,
}

/// Refunds a received payment (`POST /v1/wallet/refunds`).
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct NewRefund {
    /// The payment's ID.
    pub payment: String,
    /// Amount in minor units. Defaults to everything not yet refunded.
    pub amount_minor: Option<u64>,
    /// The idempotency key. Either this or the `Idempotency-Key` header is required.
    pub key: Option<String>,
}

/// A payment or refund that the device has made.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct PaymentResult {
    /// Its row in the history.
    pub payment: WalletPayment,
    /// Whether an earlier request had made or sent it. Either way, it is paid once.
    pub resumed: bool,
    /// Duration of the Bluetooth search for the payee, in seconds.
    pub search_s: Option<u64>,
}

impl PaymentResult {
    /// Creates a result.
    pub fn new(payment: WalletPayment, resumed: bool, search_s: Option<u64>) -> Self {
        Self { payment, resumed, search_s }
    }
}

/// A request to the customer API that spends the account's money (`POST /v1/wallet/submissions`).
/// The device stores it before sending, and until the bank has answered.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Submission {
    /// The idempotency key at the bank. If it has an unanswered submission, that is sent instead.
    pub key: String,
    /// The route of the customer API, such as `/v1/payments`.
    pub path: String,
    /// The body to post.
    pub order: Value,
    /// The most that it takes from the account. What the account lacks comes from the offline limit.
    pub amount_minor: u64,
    /// The ID of the request that it pays, which is then not paid offline too.
    pub request: Option<String>,
    /// The payee's author ID.
    pub counterparty: Option<String>,
    /// The payee's name.
    pub name: Option<String>,
    /// The note to show in the history.
    pub memo: Option<String>,
    /// If the bank holds the money, when it returns to the payer, in Unix seconds.
    pub held_until: Option<u64>,
    /// Any value of the app's. The device keeps it with the payment.
    pub context: Option<Value>,
    /// Stores nothing. For a caller that can repeat the same request and key by itself.
    #[serde(default)]
    pub transient: bool,
    /// When it was first sent, in Unix seconds. The device sets it.
    pub time: Option<u64>,
    /// The approval that it waits for, as in the customer API. The device sets it.
    pub approval: Option<Value>,
}

/// The unanswered submissions (`GET /v1/wallet/submissions`).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Submissions {
    /// Send one again to learn its outcome. The device never does that by itself.
    pub submissions: Vec<Submission>,
}

/// Forgets a submission whose outcome the app has learned (`POST /v1/wallet/submissions/discard`).
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct DiscardSubmission {
    /// The submission's key.
    pub key: String,
}

/// The status of a submission.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
pub enum SubmissionStatus {
    /// The bank has carried it out, or has asked for an approval.
    Answered,
    /// Nothing was paid.
    Refused,
    /// It may have been paid. Send it again.
    #[default]
    Unknown,
}

/// The result of one attempt to send a [`Submission`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct SubmissionResult {
    /// Its status.
    pub status: SubmissionStatus,
    /// The bank's response, if it has answered.
    pub response: Option<Value>,
    /// The row in the history, if the response is a payment.
    pub payment: Option<WalletPayment>,
    /// The error, unless the bank has answered.
    pub problem: Option<WalletError>,
}

/// Verifies a bank's receipt, and adds its payment to the history (`POST /v1/wallet/receipts`).
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct NewReceipt {
    /// The payer's code.
    pub text: String,
    /// The note to show until the bank lists the payment.
    pub memo: Option<String>,
}

/// A bank's receipt that the device has recorded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct RecordedReceipt {
    /// The verified receipt.
    pub receipt: VerifiedReceipt,
    /// Whether the device has recorded this receipt before.
    pub is_replay: bool,
    /// Whether the history already had its payment, from a receipt or from the bank.
    pub was_listed: bool,
}

impl RecordedReceipt {
    /// Creates a result.
    pub fn new(receipt: VerifiedReceipt, is_replay: bool, was_listed: bool) -> Self {
        Self { receipt, is_replay, was_listed }
    }
}

/// State that a wallet page of an earlier release kept in the browser (`POST /v1/wallet/import`).
/// Nothing that the device already has is replaced.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(default, deny_unknown_fields)]
pub struct WalletImport {
    /// Unanswered payments.
    pub submissions: Vec<Submission>,
    /// Up to 1,000 lines of the account's payments, as the customer API lists them. One with
    /// `"is_receipt": true` is from a scanned receipt.
    pub payments: Vec<Value>,
    /// The last known balance, and how many entries the device had signed by then.
    pub last_known: Option<[u64; 2]>,
}

/// An error of the device, or one that it relays from the bank.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct WalletError {
    /// The HTTP status. In a browser, 0 if the bank was not reached.
    pub status: u16,
    /// The cause and the next step.
    pub detail: String,
    /// Stable error code.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub code: Option<String>,
    /// For some codes, the values from which to build a message.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub params: Option<Value>,
    /// Whether to send the same request again.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retryable: Option<bool>,
}

impl From<WalletError> for Problem {
    fn from(WalletError { status, detail, code, params, retryable }: WalletError) -> Self {
        Self {
            title: "refused".into(),
            status,
            detail,
            code,
            retryable,
            params: params.map(Box::new),
        }
    }
}
