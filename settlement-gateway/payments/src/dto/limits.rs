//! Standing limits: offline spending limits that the bank renews automatically.

use hundi_gateway_types::dto::grants::StandingLimit;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A request to set a device's offline limit.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SetLimit {
    /// The device ID (bank number and public key), as printed by `hundi id`.
    pub author: String,
    /// The offline limit, in minor units. 0 revokes it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit_minor: Option<u64>,
    /// Whether to derive the limit from the customer's risk score instead of `limit_minor`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub by_score: bool,
    /// Whether to preserve the customer's own choice to lower or cancel their offline limit. Set
    /// this for changes that the customer did not ask for.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keep_wish: bool,
    /// The account that funds the device's payments. Needed only if the device is not yet enrolled.
    pub account: Option<String>,
    /// The device's public encryption key. Needed only if the device is not yet enrolled.
    pub sealing_key: Option<String>,
    /// Whether counterparties see the account holder's name. Unchanged if omitted.
    pub show_name: Option<bool>,
}

/// A page of offline limits.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Limits {
    /// One item per device, starting with those that have a pending request for an increase.
    pub limits: Vec<Limit>,
    /// The cursor of the next page, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// A device and its offline limit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Limit {
    /// The device ID: its bank number and public key.
    pub author: String,
    /// The device's account.
    pub account: String,
    /// The customer's name.
    pub name: Option<String>,
    /// The account's currency.
    pub currency: String,
    /// Whether the bank has blocked the device from paying.
    pub frozen: bool,
    /// The limit's settings.
    #[serde(flatten)]
    pub limit: StandingLimit,
}
