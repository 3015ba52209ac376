//! Crash reports and statistics for the web apps and the Android app.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use utoipa::ToSchema;

/// One of the bank's web apps.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = BankPage)]
pub enum Page {
    /// The phone wallet.
    Wallet,
    /// The customer portal.
    Counter,
    /// The back office.
    Desk,
}

/// A web app's crash report. It contains no names, amounts or error messages.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = CrashReport)]
pub struct Report {
    /// The reporting web app.
    pub page: Page,
    /// The number of times that the web app was opened since its last report.
    pub visits: u8,
    /// The source location of each crash, one per affected visit, such as `home.js:12`.
    pub crashes: Vec<String>,
}

/// The Android app's crash report. It contains no names, amounts or error messages.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = AndroidCrashReport)]
pub struct AndroidReport {
    /// The number of times that the wallet was opened since its last report.
    pub visits: u8,
    /// Each failure: a source location such as `Node.java:12`, or a kind and the phone's maker,
    /// such as `stopped/xiaomi`.
    pub crashes: Vec<String>,
}

/// Aggregated crash statistics for one web app.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = CrashTally)]
pub struct Tally {
    /// The number of times that the app was opened.
    pub visits: u64,
    /// The number of visits that crashed.
    pub crashes: u64,
    /// Crash counts by source location.
    pub places: BTreeMap<String, u64>,
}

/// Crash statistics for the last seven days.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Crashes {
    /// The statistics of each web app that was opened.
    pub pages: BTreeMap<Page, Tally>,
}
