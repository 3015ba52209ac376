//! Mail between a device and its bank, which boxes and couriers carry if they have no connection.

use alloc::string::String;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// What the device has heard from its bank, and what it has yet to tell it (`GET /v1/mail`).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct MailStatus {
    /// When the bank wrote its newest notice, in Unix seconds. Null before the first.
    pub news_at: Option<u64>,
    /// The longest that an answer takes by courier, in days. Zero if the bank plans no courier.
    pub lead_days: u64,
    /// The number of claims, reports and resubmitted payments that await an answer.
    pub requests_waiting: u64,
    /// The account's other devices, which this one can report lost.
    pub devices: Vec<OtherDevice>,
    /// The device's newest reports, oldest first.
    pub reports: Vec<Report>,
}

/// Another device of the account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct OtherDevice {
    /// Its ID.
    pub author: String,
    /// When it joined, in Unix seconds, if the bank knows.
    pub joined: Option<u64>,
}

/// A complaint about a payment, or a report of a lost device.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "describe", schema(as = MailReport))]
pub struct Report {
    /// `complaint` or `lost`.
    pub kind: String,
    /// The ID of the payment, or of the lost device.
    pub about: String,
    /// `waiting` until the bank has answered, then `accepted` or `refused`.
    pub status: String,
    /// When it was made, in Unix seconds.
    pub created_at: u64,
}

/// Mails a report (`POST /v1/mail/reports`). Give `payment` and `text`, or only `lost`. Repeating a
/// report changes nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct NewReport {
    /// The ID of the payment to complain about.
    #[serde(default)]
    pub payment: Option<String>,
    /// What went wrong, in at most 4,000 bytes.
    #[serde(default)]
    pub text: Option<String>,
    /// The ID of another device of the account, which the bank then freezes for good.
    #[serde(default)]
    pub lost: Option<String>,
}
