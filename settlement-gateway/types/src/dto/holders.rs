//! Back-office management of account holders: customer logins, KYC tiers and guardians.

use super::guardians::Allowance;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A request to create a login for an account's holder.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AddHolder {
    /// The account ID.
    pub account: String,
    /// The phone number with country code, such as `+91 98765 43210`.
    #[serde(default)]
    pub phone: String,
    /// The e-mail address. Either this or `phone` is required.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub email: String,
    /// The KYC tier, from 0 to 3.
    pub tier: u8,
    /// Whether to add the account to an existing login with this phone number.
    #[serde(default)]
    pub same_person: bool,
}

/// A request to detach an account from a customer's login.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Release {
    /// The ID of the account to detach.
    pub account: String,
}

/// A request to approve a new customer's sign-up or change a customer's KYC tier.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Tier {
    /// The KYC tier, from 0 to 3. It determines the most that the customer may send in one payment.
    pub tier: u8,
}

/// A one-time link with which a customer sets their password.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct HolderLink {
    /// The account holder's ID.
    pub holder: String,
    /// The holder's first account.
    pub account: String,
    /// The bank's name.
    pub bank: String,
    /// The URL for setting a password. Absent if an account was added to an existing login.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    /// When the link expires, in Unix seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<u64>,
}

/// An account holder: a customer with a login.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Holder {
    /// The holder's ID, as used in URL paths.
    pub id: String,
    /// The customer's name.
    pub name: String,
    /// The phone number; empty if the customer logs in by e-mail address only.
    pub phone: String,
    /// The KYC tier, from 0 to 3.
    pub tier: u8,
    /// The login's state: `applied`, `active` or `ended` (revoked).
    pub status: String,
    /// When the login was created, in Unix seconds.
    pub created_at: u64,
    /// The IDs of the holder's accounts.
    pub accounts: Vec<String>,
    /// When a new customer may start paying online, in Unix seconds. Absent if they already can.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pays_from: Option<u64>,
    /// The guardian who supervises this customer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub guardian: Option<Person>,
    /// The customers whom this one supervises as guardian.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub wards: Vec<Person>,
}

/// The other party in a guardianship: a guardian or a ward.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Person {
    /// The holder's ID, as used in URL paths.
    pub holder: String,
    /// The customer's name.
    pub name: String,
    /// The spending limits that the guardian has set for the ward.
    #[serde(default)]
    pub allowance: Allowance,
}

/// A request to assign a guardian to a customer.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Guard)]
pub struct AssignGuardian {
    /// The guardian's phone number.
    pub phone: String,
}

/// A page of account holders.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Holders {
    /// The account holders on this page, with the longest-waiting applicants first.
    pub holders: Vec<Holder>,
    /// The cursor of the next page, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}
