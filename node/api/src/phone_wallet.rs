//! Phone wallet API types: enrolment, signed account queries and push subscriptions on the
//! gateway's public listener.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// Public information about a bank (`GET /v1/bank` on the gateway's public listener).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "describe", schema(as = BankInfo))]
pub struct Bank {
    /// The bank's number.
    pub bank: u16,
    /// The bank's name.
    pub name: String,
    /// The network's genesis file, hex-encoded.
    pub genesis: String,
    /// The bank's current time, in Unix milliseconds.
    pub now_ms: u64,
}

/// A device's request to enrol with an invitation (`POST /v1/join`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Join {
    /// The invitation's secret.
    pub invitation: String,
    /// The device's author ID.
    pub author: String,
    /// The device's X25519 public key, to which payment bodies are encrypted.
    pub sealing_key: String,
    /// The device's signature over the request.
    pub signature: String,
}

/// Asks what joining with a recovery code would mean (`POST /v1/join/preview`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct JoinPreview {
    /// The recovery code.
    pub invitation: String,
}

/// The money that a recovery would leave on the old phone. Empty for a code that is used already.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecoveryPreview {
    /// The account's ISO 4217 currency code.
    pub currency: Option<String>,
    /// What is set aside for the old phone, in minor units.
    pub reserved_minor: u64,
    /// When the unspent part returns at the latest, in Unix seconds.
    pub back_by: Option<u64>,
    /// That day in the bank's time zone.
    pub back_on: Option<String>,
    /// Whether the account has no other money.
    pub is_all_reserved: bool,
}

/// Response to a successful enrolment request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Joined {
    /// Whether bank staff have checked the enrolment verification digits. Until then, the device
    /// has no name, funds or offline limit.
    pub confirmed: bool,
}

/// A wallet's enrolment and connection status (`GET /v1/phone`). Served by the device itself, not
/// by the bank.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "describe", schema(as = PhoneStatus))]
pub struct Phone {
    /// Whether the device has generated keys, which it does when it first joins a bank.
    pub has_keys: bool,
    /// Whether the bank has enrolled the device.
    pub joined: bool,
    /// Whether the device was reported lost or blocked by the bank, and so can no longer pay.
    pub frozen: bool,
    /// The bank's name.
    pub bank: Option<String>,
    /// Verification digits for the owner to read to bank staff; `None` once confirmed.
    pub digits: Option<String>,
    /// How far the device's clock is ahead of the bank's, in seconds; 0 if negligible.
    pub clock_ahead_s: i64,
    /// Whether the device is connected to its bank.
    pub online: bool,
    /// Names of the connected village hubs (boxes).
    #[serde(default)]
    pub boxes: Vec<String>,
    /// Names of village hubs whose address responded with an unexpected key.
    #[serde(default)]
    pub replaced: Vec<String>,
}

/// An account query authenticated by a device's signature (`POST /v1/account` and
/// `POST /v1/account/lost`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct SignedQuery {
    /// Author ID of the querying device.
    pub author: String,
    /// Signing time by the bank's clock, in Unix seconds.
    pub at: u64,
    /// The query's argument, such as another device's author ID; `None` for the account as a whole.
    #[serde(default)]
    pub about: Option<String>,
    /// The device's signature over the query.
    pub signature: String,
}

/// A customer's account, as reported to one of their devices.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "describe", schema(as = WalletAccount))]
pub struct Account {
    /// Account number, as used for online payments in the customer API.
    #[serde(default)]
    pub account: String,
    /// The customer's name on record.
    pub name: String,
    /// The account's currency.
    pub currency: String,
    /// Balance in minor units, excluding funds reserved for offline limits.
    pub balance_minor: u64,
    /// The customer's devices.
    pub devices: Vec<Device>,
    /// Transactions, newest first.
    pub lines: Vec<Line>,
    /// Name of the hub (box) in the customer's village, if the bank has one on record.
    #[serde(default, rename = "box", skip_serializing_if = "Option::is_none")]
    pub near: Option<String>,
    /// Features that the bank has disabled for the account, each with the bank's notice. `paused`
    /// has no notice.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub off: BTreeMap<String, String>,
    /// Multiplier for the wallet's polling interval, raised when many wallets are open.
    #[serde(default)]
    pub pace: usize,
    /// Whether the bank wants the phone's location with online payments to shops.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub asks_place: bool,
}

/// A browser's Web Push subscription, for notifications while the wallet is closed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Subscription {
    /// Endpoint URL at the browser's push service.
    pub endpoint: String,
    /// Public key to which notifications are encrypted, in base64url.
    pub p256dh: String,
    /// Authentication secret, in base64url.
    pub auth: String,
    /// The wallet's language.
    pub language: String,
}

/// A wallet's push notification status.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PushStatus {
    /// Whether the bank has a subscription for this device.
    pub is_on: bool,
    /// The bank's public key for push services (VAPID), in base64url.
    pub key: String,
}

/// A device of the customer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "describe", schema(as = AccountDevice))]
pub struct Device {
    /// The device's author ID.
    pub author: String,
    /// Whether this is the device that sent the query.
    pub is_this: bool,
    /// Whether the device was reported lost or blocked by the bank.
    pub frozen: bool,
    /// Amount reserved for the device's offline limit, in minor units.
    pub reserved_minor: u64,
    /// What the bank has lent for that limit under an advance, and not got back.
    #[serde(default)]
    pub advance_minor: u64,
    /// For a device that can no longer pay, the latest time by which its reserve returns to the
    /// account, in Unix seconds.
    pub back_by: Option<u64>,
    /// `android`, `iphone` or `computer`, if the bank knows.
    #[serde(default)]
    pub kind: Option<String>,
    /// Enrolment time in Unix seconds, if known.
    #[serde(default)]
    pub joined: Option<u64>,
}

/// One transaction on the account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "describe", schema(as = AccountLine))]
pub struct Line {
    /// Transaction time, in Unix seconds.
    pub at: u64,
    /// Transaction kind: `payment`, `refund`, `counter` (an online payment or cash), `debt` (a
    /// shortfall that the bank has lent) or `repaid` (a repayment of that).
    pub what: String,
    /// Change in balance, in minor units; negative for a debit.
    pub change_minor: i64,
    /// The other party's author ID.
    pub counterparty: Option<String>,
    /// The other party's name, if the bank may disclose it.
    pub name: Option<String>,
    /// ID of the wallet's payment request that this online payment paid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request: Option<String>,
}

/// A saved payee.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Contact {
    /// The payee's author ID.
    pub author: String,
    /// Name chosen by the customer. An empty name deletes the contact.
    pub name: String,
    /// The payee's reusable payment code, as a link.
    pub link: String,
}

/// All of a customer's contacts (`POST /v1/account/contacts`). To change one, send a [`Contact`] as
/// JSON in the query's `about` field.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Contacts {
    /// Contacts, sorted by name.
    pub contacts: Vec<Contact>,
}
