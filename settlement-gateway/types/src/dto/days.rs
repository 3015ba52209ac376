//! Daily and hourly transaction totals, in the bank's time zone.

use super::rail_cases::OpenRailCases;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use utoipa::ToSchema;

/// One day's totals in one currency.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Figures {
    /// The number of settled offline payments.
    pub payments: u64,
    /// The total of settled offline payments, in minor units.
    pub paid_minor: u64,
    /// The number of refunds, including reversals and chargebacks of external payments, and earlier
    /// days' payments that were returned because the payee refused them.
    pub refunds: u64,
    /// The total refunded or returned, in minor units.
    pub refunded_minor: u64,
    /// Total cash deposits, in minor units.
    pub in_minor: u64,
    /// Total cash withdrawals, in minor units.
    pub out_minor: u64,
    /// The number of transfers between accounts.
    pub transfers: u64,
    /// The total transferred, in minor units.
    pub transferred_minor: u64,
    /// The net amount credited to customers by corrections to earlier days' cash transactions, in
    /// minor units; negative for a net debit. Same-day corrections are included in `in_minor` and
    /// `out_minor`.
    #[serde(default, skip_serializing_if = "is_nothing")]
    pub corrected_minor: i64,
}

fn is_nothing(minor: &i64) -> bool {
    *minor == 0
}

/// One hour's offline and online payments in one currency.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct HourFigures {
    /// The number of settled payments.
    pub payments: u64,
    /// The total of settled payments, in minor units.
    pub paid_minor: u64,
}

/// The payment totals for one hour.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Hour {
    /// The hour of the day, from 0 to 23.
    pub hour: u8,
    /// The hour's totals, by currency.
    pub currencies: BTreeMap<String, HourFigures>,
}

/// The report for one business day.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Day {
    /// The date, such as `2026-12-21`.
    pub date: String,
    /// When the day was closed, in Unix seconds. Its totals are final from then on.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub closed: Option<u64>,
    /// The login of the staff member who closed the day.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub closed_by: Option<String>,
    /// The number of payments and refunds that the bank rejected, or that the payee refused on the
    /// same day.
    pub rejected: u64,
    /// Counts of rejected payments by reason, and of declined online payments by error `code`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub refused: BTreeMap<String, u64>,
    /// The number of customers who sent or received a payment.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub active: Option<u64>,
    /// A histogram of payment amounts per currency. The buckets are below 10, 100, 1,000 and 10,000
    /// major units, and the rest.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub sizes: BTreeMap<String, [u64; 5]>,
    /// The day's totals, by currency.
    pub currencies: BTreeMap<String, Figures>,
    /// Whether the totals may be incomplete because journal data was lost before the day was
    /// closed. Recovered transactions are reported under the day of their recovery.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub incomplete: bool,
    /// Earlier transactions that were re-entered on this day after a journal loss or restore, by
    /// currency. The other totals exclude them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub recovered: BTreeMap<String, Figures>,
    /// The number of earlier rejections that were re-entered with them. `rejected` excludes them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recovered_rejected: Option<u64>,
    /// Totals for each hour that had payments. Only present when a single day is requested.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub hours: Vec<Hour>,
}

/// Daily reports for a range of dates.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Days {
    /// The bank's time zone, such as `Asia/Kolkata`.
    pub time_zone: String,
    /// The current date in the bank's time zone.
    pub today: String,
    /// The daily reports, oldest first.
    pub days: Vec<Day>,
    /// The rail cases that were open when the day was closed. Absent if there were none, and in lists.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub open_rail_cases: Option<OpenRailCases>,
}
