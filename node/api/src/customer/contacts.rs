//! Contact types: a customer's saved payees.

use super::ActiveStatus;
use alloc::string::String;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// A saved payee.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Contact {
    /// The contact's ID, which equals its `account`.
    pub id: String,
    /// Always `active`.
    pub status: ActiveStatus,
    /// When the contact was saved, in Unix seconds. Null if it was saved on a phone.
    pub created_at: Option<u64>,
    /// The contact's account.
    pub account: String,
    /// Name chosen by the customer. It can identify the other party of a payment or money request.
    pub name: String,
}

/// The caller's contacts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Contacts {
    /// Contacts sorted by name.
    pub contacts: Vec<Contact>,
}

/// Saves or renames a contact.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "describe", schema(as = KeepContact))]
pub struct SaveContact {
    /// A phone number, account number, device or existing contact name.
    pub who: String,
    /// Name to save the contact under.
    pub name: String,
}

/// Deletes a contact.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct ForgetContact {
    /// The contact's account.
    pub account: String,
}
