//! Recalls: requests that a device returns its unspent offline money to the account.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Asks a device to return all its unspent offline money.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewDeviceRecall {
    /// The online balance that renewal must leave until `kept_until`. Money above it goes back to
    /// the device. Defaults to the present online balance plus the device's reserve.
    pub keep_online_minor: Option<u64>,
}

/// A device's latest recall.
#[derive(Serialize, ToSchema)]
pub struct DeviceRecall {
    /// The device's author ID.
    pub id: String,
    /// `pending`, `completed` or `cancelled`.
    pub status: &'static str,
    /// When the recall was requested.
    pub created_at: u64,
    /// The account's currency.
    pub currency: String,
    /// The amount still awaited, including offline payments that have not reached the bank.
    pub offline_minor: u64,
    /// While pending, the time by which the unspent money returns even if the device never connects.
    pub back_by: Option<u64>,
    /// The online balance that renewal leaves until `kept_until`.
    pub keep_online_minor: u64,
    /// When renewal may use the money again. Null if it already may.
    pub(crate) kept_until: Option<u64>,
}
