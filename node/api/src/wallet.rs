//! Wallet API types: payment requests, payments, refunds, limits, balance and history.

use alloc::string::String;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// The device's offline limit and payment totals (`GET /v1/balance`).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Balance {
    /// The account's currency; null until the bank has enrolled the device.
    pub currency: Option<String>,
    /// Whether `currency` is null although the device may be enrolled: its bank has retired an
    /// issuing key, and no grant under a valid one has arrived. Omitted if false.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub awaits_new_grants: bool,
    /// The owner's name, if the bank publishes it to payees.
    #[serde(default)]
    pub name: Option<String>,
    /// Serial number of the newest active grant.
    pub serial: Option<u16>,
    /// Total limit of all active grants.
    pub granted_minor: u64,
    /// Unspent part of the total limit.
    pub left_minor: u64,
    /// What the grants hold beyond `left_minor`: the part of an advance that no sale backs yet.
    #[serde(default)]
    pub withheld_minor: u64,
    /// Largest single payment currently possible.
    pub can_pay_now_minor: u64,
    /// Largest payment currently possible if the payee accepts multi-part payments.
    #[serde(default)]
    pub can_pay_in_parts_minor: u64,
    /// Number of payments the device can make before it must hear from its bank.
    #[serde(default)]
    pub payments_left: u32,
    /// Time until which payees accept the device's payments, in Unix seconds.
    pub expiry: Option<u64>,
    /// Active grants, oldest first.
    #[serde(default)]
    pub grants: Vec<Grant>,
    /// Requested limit that has not been granted yet.
    #[serde(default)]
    pub asked_minor: Option<u64>,
    /// Whether the owner has closed the limit and the bank has not set a new one.
    #[serde(default)]
    pub ended: bool,
    /// Whether payees reject all payments from this device because it was reported lost or blocked.
    #[serde(default)]
    pub barred: bool,
    /// Whether the bank has never granted the device an offline limit.
    #[serde(default)]
    pub receives_only: bool,
    /// Total of outgoing payments awaiting settlement.
    pub promised_unsettled_minor: u64,
    /// Total of refunds paid from the account and awaiting settlement.
    pub refunds_promised_minor: u64,
    /// Total received and verified, but not yet settled.
    pub received_verified_minor: u64,
    /// Total received and settled.
    pub received_settled_minor: u64,
    /// The part of `received_settled_minor` from other banks that cannot be spent yet.
    #[serde(default)]
    pub interbank_pending_minor: u64,
}

/// An active grant: the bank's authorisation to pay offline up to a limit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Grant {
    /// Serial number of the grant.
    pub serial: u16,
    /// Limit in minor units.
    pub limit_minor: u64,
    /// Unspent part of the limit.
    pub left_minor: u64,
    /// Time until which payees accept payments under this grant, in Unix seconds.
    pub expiry: u64,
}

/// A page of payment history (`GET /v1/history`).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct History {
    /// Newest first.
    pub payments: Vec<Payment>,
    /// Cursor for the next page; absent on the last page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// One payment, refund or other entry: `GET /v1/payments/ID`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Payment {
    /// Entry ID; for a multi-part payment, that of the first part.
    pub id: String,
    /// All entry IDs of a multi-part payment. Amounts are totals over the parts, and the state is
    /// that of the least advanced part.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub parts: Vec<String>,
    /// `out` or `in`.
    pub direction: String,
    /// `payment` or `refund`, or a kind with no payee: `grant request`, `close` or `recall`.
    pub kind: String,
    /// One of `signed`, `delivered`, `received`, `settled`, `refused`, `rejected`, `contested` or
    /// `lapsed`. `settled` is final unless the payee returns the payment, which makes it `refused`.
    pub state: String,
    /// Whether the payment may fail to settle even though it was received.
    pub unsure: bool,
    /// ID of the request being paid.
    #[serde(default)]
    pub request: Option<String>,
    /// Number of other nodes that hold a copy.
    pub carried_by: Option<usize>,
    /// Amount in minor units.
    pub amount_minor: u64,
    /// Total refunded so far.
    #[serde(default)]
    pub returned_minor: u64,
    /// ISO 4217 currency code.
    pub currency: String,
    /// The other party's author ID.
    pub counterparty: Option<String>,
    /// The other party's bank-verified name.
    pub name: Option<String>,
    /// Note attached to the payment.
    pub memo: String,
    /// Time at which this device signed or first received the payment, in Unix seconds.
    pub time: u64,
    /// Deadline for the payment to reach the payer's bank, in Unix seconds.
    #[serde(default)]
    pub claim_until: u64,
    /// Sequence number in the author's log.
    pub sequence: u32,
    /// For a grant request, the requested limit; 0 lets the bank choose.
    #[serde(default)]
    pub asked_minor: Option<u64>,
    /// Human-readable explanation of the state.
    pub reason: Option<String>,
    /// Name of the payee's final verdict.
    pub verdict: Option<String>,
    /// Name of the bank's settlement outcome.
    pub outcome: Option<String>,
}

/// Creates a payment request (`POST /v1/requests`).
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "describe", schema(as = AskMoney))]
pub struct NewPaymentRequest {
    /// Amount in minor units. If omitted, the payer chooses.
    #[serde(default)]
    pub amount_minor: Option<u64>,
    /// ISO 4217 currency code. Defaults to the account's currency.
    #[serde(default)]
    pub currency: Option<String>,
    /// Note shown to the payer.
    #[serde(default)]
    pub memo: String,
    /// Seconds until the request expires.
    #[serde(default = "ten_minutes")]
    pub expires_s: u32,
    /// Whether the request can be paid many times, like a printed QR code.
    #[serde(default)]
    pub standing: bool,
    /// Whether to also accept the payment over Bluetooth.
    #[serde(default)]
    pub ble: bool,
}

fn ten_minutes() -> u32 {
    600
}

impl Default for NewPaymentRequest {
    fn default() -> Self {
        Self {
            amount_minor: None,
            currency: None,
            memo: String::new(),
            expires_s: ten_minutes(),
            standing: false,
            ble: false,
        }
    }
}

/// A payment request for the payer to scan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Request {
    /// Request link, to be shown as a QR code.
    pub uri: String,
    /// The request's id.
    pub request: String,
    /// Amount in minor units; null if the payer chooses.
    pub amount_minor: Option<u64>,
    /// ISO 4217 currency code.
    pub currency: String,
    /// Expiry time, in Unix seconds.
    pub expires: u64,
    /// Whether the payment is accepted over Bluetooth.
    pub ble: bool,
}

/// Decodes a request link without paying it (`POST /v1/requests/read`).
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Link {
    /// The request link.
    pub uri: String,
}

/// A decoded payment request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "describe", schema(as = Asked))]
pub struct DecodedRequest {
    /// The request's id.
    pub request: String,
    /// The payee's author ID.
    pub payee: String,
    /// The payee's bank-verified name, if known to this device.
    pub name: Option<String>,
    /// Amount in minor units; null if the payer chooses.
    pub amount_minor: Option<u64>,
    /// ISO 4217 currency code.
    pub currency: String,
    /// Note from the payee.
    pub memo: String,
    /// Expiry time, in Unix seconds.
    pub expires: u64,
    /// Payment ID, if this device has paid the request, or knows that its account has.
    pub paid: Option<String>,
    /// Whether this device created the request.
    #[serde(default)]
    pub is_own: bool,
    /// Whether the request can be paid many times. Requests from older versions do not set this.
    #[serde(default)]
    pub standing: bool,
    /// Whether the payee accepts multi-part payments.
    #[serde(default)]
    pub takes_parts: bool,
    /// Name of the village box through which the payee can be reached.
    #[serde(default, rename = "box", skip_serializing_if = "Option::is_none")]
    pub near: Option<String>,
}

/// Cancels an unpaid request (`POST /v1/requests/withdraw`).
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Withdraw {
    /// The request's id.
    pub request: String,
}

/// Result of cancelling a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Withdrawn {
    /// ID of a payment that arrived before the cancellation and remains valid.
    pub paid: Option<String>,
}

/// Pays a request (`POST /v1/payments`).
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Pay {
    /// The request link.
    pub uri: String,
    /// Amount in minor units, if the request does not set one.
    #[serde(default)]
    pub amount_minor: Option<u64>,
    /// Note to the payee. Defaults to the request's memo.
    #[serde(default)]
    pub memo: Option<String>,
    /// Spending category, as numbered by the network.
    #[serde(default)]
    pub category: u8,
    /// Whether to pay a standing request that this device has paid before. For any other request,
    /// the payee refuses a second payment and the funds return.
    #[serde(default)]
    pub again: bool,
}

/// A signed payment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Paid {
    /// Entry ID.
    pub id: String,
    /// Current state of the payment.
    pub state: String,
    /// Whether the request was already paid and this is the existing payment.
    pub resumed: bool,
    /// Duration of the Bluetooth search for the payee, in seconds.
    pub search_s: Option<u64>,
}

/// Refunds a received payment (`POST /v1/refunds`).
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Refund {
    /// ID of the payment to refund.
    pub payment: String,
    /// Amount in minor units. Defaults to everything not yet refunded.
    #[serde(default)]
    pub amount_minor: Option<u64>,
    /// The payment's current `returned_minor`. Required after the first partial refund, so that a
    /// retry cannot refund twice.
    #[serde(default)]
    pub returned_minor: u64,
    /// Note to the payer.
    #[serde(default)]
    pub memo: String,
}

/// Requests a new offline limit (`POST /v1/limit`).
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Limit {
    /// Requested limit in minor units.
    pub limit_minor: u64,
}

/// A newly signed entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Signed {
    /// Entry ID.
    pub id: String,
    /// Payment state, if the entry has a payee.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub state: Option<String>,
}

/// Moves funds from the offline limit back to the account (`POST /v1/recall`).
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Recall {
    /// Amount in minor units. Unsettled recalls count towards it, so a retry does not recall twice.
    pub amount_minor: u64,
}

/// Signed recall entries. They reach the bank through the mesh, or attached to a payment in the
/// customer API.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Recalled {
    /// Hex-encoded entries.
    pub entries: Vec<String>,
}
