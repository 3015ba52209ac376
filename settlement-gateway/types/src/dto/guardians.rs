//! Guardians: customers who supervise the spending of wards, such as children or elderly parents.

use borsh::{BorshDeserialize, BorshSerialize};
use hundi_api::customer::{Account, ActiveStatus};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The online spending limits that a guardian sets for a ward, in major units of any currency.
#[derive(
    Clone,
    Debug,
    Default,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    BorshSerialize,
    BorshDeserialize,
    ToSchema,
)]
#[serde(deny_unknown_fields)]
pub struct Allowance {
    /// The most that the supervised customer (ward) may send in one payment, in major units; null
    /// if only the bank's limit applies.
    #[serde(default)]
    pub payment_max: Option<u32>,
    /// The total that the supervised customer (ward) may pay online per calendar day in the bank's
    /// time zone, in major units; null if the guardian set no daily limit.
    #[serde(default)]
    pub day_max: Option<u32>,
    /// Whether the guardian has blocked the ward's payments.
    #[serde(default)]
    pub is_stopped: bool,
}

/// The guardian who supervises the calling customer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Guardian {
    /// The guardian's name.
    pub name: String,
    /// The spending limits set by the guardian.
    pub allowance: Allowance,
}

/// The response to a customer's query for their guardian.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = Guarded)]
pub struct GuardianResponse {
    /// The guardian; null if the customer has none.
    pub guardian: Option<Guardian>,
}

/// A customer whom the caller supervises as guardian.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Ward {
    /// The ward's ID, as used in URL paths.
    pub id: String,
    /// The same as `id`.
    pub ward: String,
    /// Always `active`.
    pub status: ActiveStatus,
    /// When the guardian was assigned, in Unix seconds.
    pub created_at: Option<u64>,
    /// The ward's name.
    pub name: String,
    /// The ward's accounts, as the ward sees them.
    pub accounts: Vec<Account>,
    /// The ward's online spending limits.
    pub allowance: Allowance,
}

/// The customers whom the caller supervises as guardian.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Wards {
    /// Each ward, with accounts and spending limits.
    pub wards: Vec<Ward>,
}
