//! Sweep rules: automatic transfers between a customer's own accounts.

use hundi_api::customer::ActiveStatus;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The balance condition that triggers a sweep.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = When)]
pub enum SweepTrigger {
    /// Any balance above the threshold is swept to the other account.
    Above,
    /// A balance below the threshold is topped up from the other account.
    Below,
}

/// A request to set a sweep rule. It replaces the account's existing rule with the same trigger.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SetRule {
    /// The caller's account whose balance is monitored.
    pub account: String,
    /// Whether the rule triggers above or below the threshold.
    pub when: SweepTrigger,
    /// The balance threshold, in minor units.
    pub limit_minor: u64,
    /// The caller's account that receives the excess or funds the top-up.
    pub other: String,
}

/// A request to remove a sweep rule.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RemoveRule {
    /// The account whose balance the rule monitors.
    pub account: String,
    /// The trigger of the rule to remove.
    pub when: SweepTrigger,
}

/// An active sweep rule.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Rule {
    /// The monitored account and the trigger, joined by a hyphen.
    pub id: String,
    /// Always `active`.
    pub status: ActiveStatus,
    /// When the rule was first set, in Unix seconds. Null if that was not recorded.
    pub created_at: Option<u64>,
    /// The account whose balance is monitored.
    pub account: String,
    /// Whether the rule triggers above or below the threshold.
    pub when: SweepTrigger,
    /// The currency of both accounts.
    pub currency: String,
    /// The balance threshold, in minor units.
    pub limit_minor: u64,
    /// The account that receives the excess or funds the top-up.
    pub other: String,
}

/// A customer's sweep rules.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Rules {
    /// The rules, at most two per account.
    pub rules: Vec<Rule>,
}
