//! Customers' personal details, account pauses and merging of duplicate customers.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A customer's personal details. Unknown details are omitted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct Details {
    /// The phone number, used for contact and login.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub phone: String,
    /// The e-mail address, which can also be used to log in.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub email: String,
    /// The home address.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub address: String,
    /// The date of birth, `1980-03-12`, or its year alone.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub born: String,
    /// The kind and number of an identity document.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub document: String,
    /// The customer's number in the core banking system.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub main_number: String,
    /// The language of text alerts. Without it, they use the one in which the customer last joined.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub language: String,
    /// The bank's own number for the member, by which imports and payouts find her.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub member_number: String,
    /// The name of a parent or spouse, which tells namesakes apart.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub relative: String,
    /// Internal staff notes, hidden from the customer.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub notes: String,
}

/// A request to update personal details. Omitted fields are unchanged; an empty string clears a
/// field.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SetDetails {
    /// The phone number, as dialled.
    pub phone: Option<String>,
    /// The e-mail address, which must be unique among customers.
    pub email: Option<String>,
    /// The home address, on one line.
    pub address: Option<String>,
    /// The date or year of birth: `1980-03-12`, `12.03.1980`, `12/03/1980` or `1980`.
    pub born: Option<String>,
    /// The kind and number of an identity document, on one line.
    pub document: Option<String>,
    /// The customer's number in the core banking system, on one line.
    pub main_number: Option<String>,
    /// The language of text alerts: `en` or `hi`.
    pub language: Option<String>,
    /// The bank's own number for the member, which must be unique among customers.
    pub member_number: Option<String>,
    /// The name of a parent or spouse, on one line.
    pub relative: Option<String>,
    /// Internal staff notes, which may span several lines.
    pub notes: Option<String>,
}

/// A customer's request to update their own details. Omitted fields are unchanged; an empty string
/// clears a field.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SetOwnDetails {
    /// The e-mail address. Changing it requires a password or passkey login.
    pub email: Option<String>,
    /// The home address, on one line.
    pub address: Option<String>,
}

/// The party that paused an account's outgoing payments, in ascending order of authority. Only a
/// party of equal or higher authority can lift the pause.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    BorshSerialize,
    BorshDeserialize,
    ToSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum PausedBy {
    /// A session authenticated by one of the customer's devices.
    Device,
    /// The customer, logged in with a password or a passkey.
    Customer,
    /// The bank's staff.
    Bank,
}

/// A block on an account's outgoing payments. Incoming payments are still credited.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    BorshSerialize,
    BorshDeserialize,
    ToSchema,
)]
pub struct Pause {
    /// When the account was paused, in Unix seconds.
    pub since: u64,
    /// The party that paused the account.
    pub by: PausedBy,
}

/// A customer's profile and accounts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = CustomerDetails)]
pub struct Person {
    /// The customer's personal details.
    #[serde(flatten)]
    pub details: Details,
    /// The IDs of all the customer's accounts.
    pub accounts: Vec<String>,
    /// The customer's recent self-service changes, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub own_changes: Vec<OwnChange>,
    /// The block on outgoing payments, if the accounts are paused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub paused: Option<Pause>,
    /// The customer's consents to offline payments, one for each device, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub offline_consents: Vec<OfflineConsent>,
}

/// A customer's consent to offline payments, given when a device joined.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct OfflineConsent {
    /// The ID of the device.
    pub device: String,
    /// When the bank received the consent, in Unix seconds.
    pub created_at: u64,
    /// The language in which the device showed the terms, such as `hi`. Empty if a rebuild has lost it.
    pub language: String,
}

/// A customer's self-service change to a personal detail.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct OwnChange {
    /// When the change was made, in Unix seconds.
    pub at: u64,
    /// The changed field: `email` or `address`.
    pub what: String,
    /// The previous value.
    pub was: String,
}

/// A request to merge two customer records of the same person.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Merge {
    /// An account of the duplicate customer. If both customers have a login, the duplicate's is
    /// revoked.
    pub other: String,
}
