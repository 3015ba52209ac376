//! Settings for accounts in villages without internet access.
//!
//! A computer in the village (box) collects payments from nearby phones. They reach the bank only
//! when a courier carries them, so these accounts can be allowed more offline payments over a
//! longer period.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use utoipa::ToSchema;

/// The settings of an account in a village without internet. The payment count and validity period
/// apply to offline limits issued from now on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Village {
    /// The name of the computer (box) that collects the village's offline payments, if any. The
    /// bank passes the name to the account's phones.
    #[serde(rename = "box")]
    pub near: Option<String>,
    /// The maximum number of unsettled offline payments per phone.
    pub payments: u8,
    /// The number of days for which a phone may pay offline before the bank must renew its limit.
    pub days: u8,
    /// The village's name. Absent if the account has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub village: Option<String>,
    /// Days between the courier's trips. Absent if no courier is planned.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub courier_days: Option<u8>,
    /// Whether the courier brings the bank's answers within a day. Absent if false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub returns_next_day: bool,
}

/// A request to set an account's village, its box and its offline allowance.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SetVillage {
    /// The village's name. Phones exchange records by radio only within their village. If omitted,
    /// the account stays in its village; an empty name takes it out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub village: Option<String>,
    /// The name of the computer that collects the village's offline payments, as printed by `hundi
    /// box`. If omitted, the account has none.
    #[serde(rename = "box")]
    pub near: Option<String>,
    /// The maximum number of unsettled offline payments per phone, from 10 to 60. The default is 60
    /// with a village or a box, and otherwise 10.
    pub payments: Option<u8>,
    /// The number of days for which a phone may pay offline before the bank must renew its limit,
    /// from 3 to 30. The default follows the courier: 30 with a weekly one, and 3 without a village or
    /// a box.
    pub days: Option<u8>,
    /// Days between the courier's trips; 0 if none is planned. The default with a village or a box
    /// is 7, unless `days` is 21 or less. Phones ask for new limits early enough to survive one
    /// missed trip, and an interval that `days` cannot outlast is refused.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub courier_days: Option<u8>,
    /// Whether the courier brings the bank's answers within a day, and not only at the next visit.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub returns_next_day: bool,
}

/// The order of a list of villages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum VillageOrder {
    Name,
    /// By status, and then by the first deadline.
    Urgency,
}

/// A page of villages and boxes.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Villages {
    pub villages: Vec<VillageSummary>,
    /// The `after` of the next page, if there is one.
    pub next: Option<String>,
}

/// How soon a village needs a courier.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum VillageStatus {
    /// A limit, cover or claim deadline has passed since the last contact, or the village is silent
    /// and one will pass within the courier's interval.
    Urgent,
    /// There has been no contact for the courier's interval, or for two days if none is planned. Or
    /// one phone has had none for that long, and one of its deadlines will pass within that time.
    Due,
    /// Nothing needs doing.
    Ok,
}

/// Totals over the phones of a village, or of a box's accounts that are in no village. Times are in
/// Unix seconds. Deadlines that had passed before the last contact are left out.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct VillageSummary {
    /// The name of the village or box.
    pub name: String,
    /// Whether this is a box, and not a village.
    pub is_box: bool,
    /// The boxes that its accounts name.
    pub boxes: Vec<String>,
    pub status: VillageStatus,
    pub accounts: u64,
    pub phones: u64,
    /// The latest time since which more than half of its phones have reached the bank, by a
    /// connection or through a courier. Frozen phones, and those 90 days behind the rest, do not count.
    pub last_contact: Option<u64>,
    /// Whether the last contact was over two days ago. For a phone without any, the time counts from
    /// its first limit.
    pub silent: bool,
    /// The fewest days between trips that any of its accounts expects.
    pub courier_days: Option<u8>,
    /// The money that is reserved for its phones' offline limits, in minor units by currency.
    pub reserved: BTreeMap<String, u64>,
    /// When the first phone's offline limit expires.
    pub limits_until: Option<u64>,
    /// When the first shop's cover stops guaranteeing new sales.
    pub cover_until: Option<u64>,
    /// The first deadline for a shop's claims under its cover.
    pub claims_until: Option<u64>,
    /// Payments that the bank has received and not settled, such as those under review.
    pub unsettled: u64,
    /// Payments or limit requests that have not arrived, although later ones of the same phone have.
    pub missing: u64,
    /// Phones whose offline limit expires within a day.
    pub expiring: u64,
    /// Phones whose offline limit has expired within the last 30 days.
    pub expired: u64,
}

impl VillageSummary {
    /// Returns when the first limit, cover or claim period runs out.
    pub fn first_deadline(&self) -> Option<u64> {
        [self.limits_until, self.cover_until, self.claims_until].into_iter().flatten().min()
    }
}

/// A village and its phones.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct VillageDetail {
    pub village: VillageSummary,
    /// The phones with unsettled or missing payments, then the others by their first deadline.
    pub phones: Vec<VillagePhone>,
    /// The number of further phones that are not listed.
    pub more: u64,
}

/// One of a village's phones.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct VillagePhone {
    pub author: String,
    pub account: String,
    /// The account's name.
    pub name: Option<String>,
    pub unsettled: u64,
    pub missing: u64,
    /// The currency's ISO 4217 code.
    pub currency: String,
    /// The money that is reserved for its offline limit, in minor units.
    pub reserved_minor: u64,
    /// When its offline limit expires, in Unix seconds. Renewals since its own last contact do not
    /// count.
    pub limit_until: Option<u64>,
    /// Whether the phone's offline limit has expired.
    pub expired: bool,
    /// When its cover stops guaranteeing new sales, in Unix seconds.
    pub cover_until: Option<u64>,
    /// The deadline for claims under its cover, in Unix seconds.
    pub claims_until: Option<u64>,
}
