//! Types for choosing whether a wallet pays a request online or offline
//! (`POST /v1/requests/route`).

use alloc::string::String;
use serde::{Deserialize, Serialize};

/// A payment that the owner is about to confirm.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct RouteQuery {
    /// The payee's link or code.
    pub uri: String,
    /// Amount in minor units.
    pub amount_minor: u64,
    /// Whether the device is connected to its bank and may use its account.
    #[serde(default)]
    pub is_connected: bool,
    /// Whether the payee is at another bank that the device's bank can pay online now.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub is_member_bank: bool,
    /// The account's funds, if the bank has reported them.
    #[serde(default)]
    pub account: Option<AccountFunds>,
    /// The effect of a guardian's rules, if the owner is a minor.
    #[serde(default)]
    pub guardian: Option<GuardianRule>,
}

/// The money that an online payment can use.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct AccountFunds {
    /// The online balance.
    pub balance_minor: u64,
    /// The online balance, plus the offline funds that this device can return to the account.
    pub spendable_minor: u64,
}

/// How a guardian's rules restrict a minor's payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
pub enum GuardianRule {
    /// Pay online if possible, because only the bank can check every rule.
    OnlineFirst,
    /// Pay offline if possible, because the daily cap has room only in the offline limit.
    OfflineFirst,
    /// The rules forbid an offline payment.
    OnlineOnly,
}

/// The source of a payment's money.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
pub enum PaymentRoute {
    /// The device signs the payment under its offline limit.
    Offline,
    /// The bank pays from the account.
    Online,
    /// The bank pays from the account, after the device has returned enough offline funds to cover
    /// the shortfall.
    Both,
    /// The payment cannot be made now.
    #[default]
    None,
}

/// How to pay, and what the payer must do afterwards.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct RouteChoice {
    /// The route to take.
    pub route: PaymentRoute,
    /// Whether the account is preferred. If so, the route depends on its current funds.
    pub wants_account: bool,
    /// Whether the payee is offline, and learns of the payment only from the payer's screen.
    pub shows_proof: bool,
    /// The largest amount that the device can pay this request offline.
    pub offline_max_minor: u64,
}
