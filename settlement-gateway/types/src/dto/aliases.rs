//! Payment aliases and payee look-ups.

use borsh::{BorshDeserialize, BorshSerialize};
use hundi_api::customer::Payee;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Who can pay an alias, and how often.
// Stored in the journal: only append variants.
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
#[serde(rename_all = "snake_case")]
pub enum AliasScope {
    /// Any customer can pay the alias.
    General,
    /// Only the customer named in the alias's `payer` field can pay it.
    Person,
    /// Only the bank-verified shop named in the alias's `payer` field can pay it.
    Shop,
    /// The alias accepts a single payment, and only from `payer` if that field is set.
    Once,
}

/// Whether an alias can be paid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum AliasState {
    Active,
    Used,
    Expired,
    Revoked,
}

/// Creates an alias.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewAlias {
    /// The account to credit. Defaults to the primary account.
    pub account: Option<String>,
    /// The handle to claim. Defaults to a random one.
    pub handle: Option<String>,
    /// Who can pay the alias. Defaults to `person` if `payer` is set, and otherwise to `general`.
    pub scope: Option<AliasScope>,
    /// The only customer who may use the alias, in any form that identifies a payee.
    pub payer: Option<String>,
    /// The time from which the alias can no longer be paid.
    pub expires_at: Option<u64>,
}

/// Replaces an alias's handle.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RotateAlias {
    /// The handle to claim. Defaults to a random one.
    pub handle: Option<String>,
}

/// An alias, as its owner sees it.
#[derive(Serialize, ToSchema)]
pub struct PaymentAlias {
    /// The alias's ID, which stays the same when its handle is replaced.
    pub id: String,
    /// The account that is credited.
    pub account: String,
    /// The handle, with its `@`. Null if a restore lost the spelling; it can still be paid.
    pub handle: Option<String>,
    /// A link that opens the wallet, also for use as a QR code.
    pub link: Option<String>,
    pub scope: AliasScope,
    /// The name of the only customer who may use the alias.
    pub payer_name: Option<String>,
    pub status: AliasState,
    /// The same as `status`.
    pub state: AliasState,
    /// The time from which the alias can no longer be paid.
    pub expires_at: Option<u64>,
    /// The time of creation.
    pub created_at: u64,
}

/// The caller's aliases.
#[derive(Serialize, ToSchema)]
pub struct PaymentAliases {
    /// The aliases that are not revoked, newest first.
    pub aliases: Vec<PaymentAlias>,
}

/// Looks up a payee.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct FindPayee {
    /// An alias, phone number, account number, device, payment code or contact name.
    pub who: String,
}

/// A payee to confirm. For an alias, `account` is an opaque text to send as the payment's `to`.
#[derive(Serialize, ToSchema)]
pub struct PayeePreview {
    #[serde(flatten)]
    pub payee: Payee,
    /// The alias's scope, or null if the payee was not found by an alias.
    pub alias_scope: Option<AliasScope>,
    /// Whether the payee is already one of the caller's contacts.
    pub is_contact: bool,
}
