//! Grants (bank-signed offline spending allowances) and freezes, which block a device from paying.
//!
//! An `author` field holds a device ID: the bank number and the device's public key.

use super::guardians::Allowance;
use clap::ValueEnum;
use hundi_api::customer::DeviceStatus;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::num::NonZeroU8;
use utoipa::ToSchema;

/// A request to issue a one-off grant, which lets a device spend offline from an account. A new
/// device is also enrolled.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct IssueGrant {
    /// The account ID.
    pub account: String,
    /// The device ID (bank number and public key), as printed by `hundi id`.
    pub author: String,
    /// The device's public encryption key. Required only for enrolment.
    pub sealing_key: Option<String>,
    /// The total that the device may spend offline, in minor units. 0 enrols a new device as
    /// receive-only.
    pub limit_minor: u64,
    /// The maximum amount of one offline payment, in minor units. Defaults to `limit_minor`.
    pub cap_minor: Option<u64>,
    /// The most that the bank pays from its own funds, on top of the limit, to compensate payees if
    /// the device double-spends, in minor units.
    pub guarantee_minor: Option<u64>,
    /// Whether to fund the offline allowance with bank credit instead of the account's balance.
    #[serde(default)]
    pub credit: bool,
    /// The period during which payees accept payments from this offline allowance, in seconds.
    pub expires_s: Option<u32>,
    /// The period after expiry during which the bank still settles submitted payments, in seconds.
    pub claim_s: Option<u32>,
    /// The maximum number of the device's offline payments that may await settlement at once.
    #[schema(value_type = Option<u8>, minimum = 1)]
    pub unsettled_max: Option<NonZeroU8>,
    /// Whether the allowance is a bearer instrument, which any holder of the signing key may spend.
    #[serde(default)]
    pub bearer: bool,
}

/// A newly issued offline spending allowance (grant).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = Issued)]
pub struct IssuedGrant {
    /// The ID of the device that received the offline allowance.
    pub author: String,
    /// The allowance's serial number among those issued to this device.
    pub serial: Option<u16>,
}

/// A device with its offline limit and the spending allowances (grants) issued to it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Device {
    /// The device ID: its bank number and public key.
    pub id: String,
    /// Whether the device is frozen.
    pub status: DeviceStatus,
    /// When the device was enrolled, in Unix seconds. Null if that was not recorded.
    pub created_at: Option<u64>,
    /// The device's account.
    pub account: String,
    /// The device's public encryption key.
    pub sealing_key: String,
    /// The account's currency.
    pub currency: String,
    /// Why the device is blocked from paying, if it is: `contradiction` (double spend), `lost` or
    /// `decision` (the bank's discretion).
    pub frozen: Option<String>,
    /// Whether there is proof that the device double-spent by signing conflicting log entries.
    pub proven: bool,
    /// The sequence number up to which the bank has received the device's payment log without gaps.
    pub frontier: Option<u32>,
    /// The highest sequence number in this device's payment log that peers will forward towards the
    /// bank. Later entries are not forwarded until the bank raises it.
    pub carry_to: u32,
    /// If the device is throttled for making too many payments, when the bank will allow more, in
    /// Unix seconds.
    pub crowded_until: Option<u64>,
    /// The device's offline spending allowances, oldest first. The one with serial number 0 records
    /// the device's enrolment and allows no spending.
    pub grants: Vec<Grant>,
    /// The device's automatically renewed offline limit, if set.
    pub standing: Option<DeviceLimit>,
}

/// A bank-signed authorisation for a device to spend a fixed total offline.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Grant {
    /// The allowance's serial number among those issued to this device.
    pub serial: u16,
    /// The total that the device may spend offline, in minor units.
    pub limit_minor: u64,
    /// The maximum amount of one offline payment, in minor units.
    pub cap_minor: u64,
    /// The most that the bank pays from its own funds, on top of `limit_minor`, to compensate
    /// payees if the device double-spends, in minor units.
    pub guarantee_minor: u64,
    /// Whether the offline allowance is funded with bank credit instead of the account's balance.
    pub credit: bool,
    /// Whether the allowance is a bearer instrument, which any holder of the signing key may spend.
    pub bearer: bool,
    /// When the offline allowance becomes valid, in Unix seconds.
    pub not_before: u64,
    /// When payees stop accepting payments from this offline allowance, in Unix seconds.
    pub expiry: u64,
    /// The deadline for submitting payments for settlement, in Unix seconds.
    pub claim_until: u64,
    /// The total of the settled payments from this offline allowance, in minor units.
    pub settled_minor: u64,
    /// The funds still reserved to back this offline allowance, in minor units.
    pub reserved_minor: u64,
    /// Whether the device has stopped using this offline allowance and switched to a later one.
    pub closed: bool,
    /// Whether payments from this offline allowance can no longer be submitted for settlement.
    pub ended: bool,
}

/// A standing limit: an offline spending limit that the bank renews automatically.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct StandingLimit {
    /// The offline spending limit that the bank set for the device, in minor units.
    pub limit_minor: u64,
    /// Whether the limit follows the risk score instead of being set manually.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub by_score: bool,
    /// Whether counterparties see the account holder's name.
    pub shows_name: bool,
    /// The effective limit, in minor units. The customer or a guardian may have lowered it below
    /// the configured one.
    pub in_force_minor: u64,
    /// The limit that the customer has requested, while the request is pending, in minor units.
    pub asked_minor: Option<u64>,
    /// The spending limits set by the customer's guardian, such as a parent, if they lower the
    /// device's offline limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub guardian: Option<Allowance>,
}

/// A device's automatically renewed offline limit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DeviceLimit {
    /// The limit's settings.
    #[serde(flatten)]
    pub limit: StandingLimit,
    /// Whether the customer has cancelled the limit.
    pub ended: bool,
}

/// An operator's reason for freezing a device.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema, ValueEnum,
)]
#[serde(rename_all = "lowercase")]
pub enum FreezeReason {
    /// The device was reported lost or stolen.
    Lost,
    /// The device is frozen at the bank's discretion.
    #[default]
    Decision,
}

/// A request to freeze a device, so that payees reject its payments.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Freeze {
    /// The ID of the device to block from paying.
    pub author: String,
    /// The reason for the freeze.
    #[serde(default)]
    pub reason: FreezeReason,
}

/// A device that the bank has blocked from paying.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = Frozen)]
pub struct FrozenDevice {
    /// The device ID: its bank number and public key.
    pub author: String,
    /// Why the device is blocked: `contradiction` (double spend), `lost` or `decision` (the bank's
    /// discretion).
    pub reason: Option<String>,
    /// The sequence number (epoch) of the bank's periodic signed broadcast that announces the
    /// freeze to payees.
    pub epoch: Option<u32>,
}

/// The bank's offline exposure: the total that devices may still spend offline.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = Promises)]
pub struct OfflineExposure {
    /// The funds reserved for offline payments, by currency, in minor units. This includes payments
    /// made but not yet submitted.
    pub currencies: BTreeMap<String, i64>,
}
