//! Device management types: customers list and label their devices, and freeze lost ones.

use alloc::string::String;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// A device enrolled on one of the caller's accounts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "describe", schema(as = OwnDevice))]
pub struct Device {
    /// The device's author ID.
    pub id: String,
    /// The same as `id`.
    pub author: String,
    /// Whether the device is frozen.
    pub status: DeviceStatus,
    /// Enrolment time in Unix seconds. Null if that was not recorded.
    pub created_at: Option<u64>,
    /// The account that it pays from.
    pub account: String,
    /// Label set by the owner, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub label: Option<String>,
    /// `android`, `iphone` or `computer`, if the bank knows.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kind: Option<String>,
    /// The same as `created_at`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub joined: Option<u64>,
    /// Reason for the freeze, if frozen: `lost`, `decision` (by the bank) or `contradiction`
    /// (double spending).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub frozen: Option<String>,
    /// Time of the freeze in Unix seconds, if known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub frozen_at: Option<u64>,
    /// The account's currency.
    pub currency: String,
    /// Amount reserved for the device's offline payments.
    pub offline_minor: u64,
    /// For a frozen device, the latest time by which its unspent reserve returns to the account.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub back_by: Option<u64>,
}

/// Whether a device may pay.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
pub enum DeviceStatus {
    /// The device may pay.
    Active,
    /// The bank has blocked the device.
    Frozen,
}

/// The caller's devices.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "describe", schema(as = OwnDevices))]
pub struct Devices {
    /// Devices, active ones first.
    pub devices: Vec<Device>,
}

/// Sets a device's label.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "describe", schema(as = LabelOwnDevice))]
#[serde(deny_unknown_fields)]
pub struct Label {
    /// Short label visible only to the owner. An empty string removes it.
    pub label: String,
}
