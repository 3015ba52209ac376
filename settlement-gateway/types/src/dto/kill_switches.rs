//! Kill switches, with which staff disable a kind of payment for a group of customers.

use borsh::{BorshDeserialize, BorshSerialize};
use hundi_api::customer::ActiveStatus;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A payment feature that a kill switch can disable.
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
#[schema(as = Way)]
pub enum PaymentFeature {
    /// Online payments from an account, however they are initiated.
    Online,
    /// Payment requests.
    Requests,
    /// Online refunds.
    Refunds,
    /// Bills that are split among several payers.
    Shares,
    /// Sweep rules between a customer's own accounts.
    Rules,
    /// New offline limits. Limits already issued stay valid until they expire.
    Offline,
    /// Cash deposits.
    CashIn,
    /// Cash withdrawals.
    CashOut,
    /// Transfers made by staff.
    Transfers,
}

/// The customers to whom a kill switch applies.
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
#[derive(Default)]
#[schema(as = CustomerGroup)]
pub enum Group {
    /// All customers.
    #[default]
    Everybody,
    /// Customers in KYC tier 0.
    Tier0,
    /// Customers in KYC tier 1.
    Tier1,
    /// Customers in KYC tier 2, and those who have a phone wallet but no login.
    Tier2,
    /// Customers in KYC tier 3.
    Tier3,
    /// Verified shops.
    Shops,
    /// Accounts in villages without internet: those assigned to a local computer (box) that
    /// collects their payments for a courier to carry to the bank.
    Villages,
}

/// A request to disable a payment feature.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SwitchOff {
    /// The feature to disable.
    pub way: PaymentFeature,
    /// The affected customers. Defaults to all.
    #[serde(default)]
    pub group: Group,
    /// A message that tells customers the reason and expected duration.
    pub notice: String,
    /// An idempotency key of 32 hexadecimal digits. Use a new key to disable the same feature
    /// again; an identical request may be treated as a retry.
    pub reference: Option<String>,
}

/// A request to re-enable a payment feature.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SwitchOn {
    /// The feature to re-enable.
    pub way: PaymentFeature,
    /// The customer group for which the feature was disabled.
    #[serde(default)]
    pub group: Group,
    /// An idempotency key of 32 hexadecimal digits. Use a new key to re-enable the same feature
    /// again; an identical request may be treated as a retry.
    pub reference: Option<String>,
}

/// An active kill switch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Switch {
    /// The feature and the group, such as `online-everybody`.
    pub id: String,
    /// Always `active`.
    pub status: ActiveStatus,
    /// The disabled feature.
    pub way: PaymentFeature,
    /// The affected customers.
    pub group: Group,
    /// The message shown to customers.
    pub notice: String,
    /// When the feature was disabled, in Unix seconds.
    pub created_at: u64,
    /// The same as `created_at`.
    pub since: u64,
}

/// All active kill switches.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Switches {
    /// One item for each disabled feature and customer group.
    pub off: Vec<Switch>,
}
