//! Shop cover: the bank's guarantee for one device's offline sales, with advances and village agents.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use utoipa::ToSchema;

/// One device's cover. Amounts are in minor units, and times in Unix seconds.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct DeviceCover {
    /// The covered device's author ID.
    pub id: String,
    /// `active`, `withdrawn` if the ceiling is zero, or `stopped` if the device is frozen.
    pub status: String,
    /// When these terms were set or renewed.
    pub created_at: u64,
    /// The shop's account.
    pub account: Option<String>,
    /// The shop's name.
    pub name: Option<String>,
    /// The currency's ISO 4217 code.
    pub currency: String,
    /// The most that the bank pays and has not recovered, over the device's whole life.
    pub ceiling_minor: u64,
    /// The part of the ceiling that one paying device may use.
    pub per_payer_minor: u64,
    /// The part of the ceiling that claims have used. Recoveries lower it, and write-offs do not.
    pub used_minor: u64,
    /// The maximum cost of further claims. After a reduction, it follows the earlier ceiling until that
    /// cover's `present_by`.
    pub exposure_minor: u64,
    /// The time after which new sales are not guaranteed, unless the device renews its cover.
    pub accept_until: u64,
    /// The time by which claims must arrive.
    pub present_by: u64,
    /// Whether staff chose the amounts. Otherwise they follow `merchant_cover`.
    pub is_custom: bool,
    /// The device's advance. Absent if it never had one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub advance: Option<DeviceAdvance>,
    /// Whether the account is a village agent.
    #[serde(default)]
    pub is_agent: bool,
}

/// Credit that lets a device spend its guaranteed sales before they settle, in minor units.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct DeviceAdvance {
    /// The most that the bank lends.
    pub offered_minor: u64,
    /// The part of the offer to which the customer has agreed, on her device.
    pub agreed_minor: u64,
    /// What the bank has lent and not got back, whether it is spent or still in the device's reserve.
    pub lent_minor: u64,
    /// The part of the loan that has left the reserve. The shop's sales have yet to repay it.
    pub spent_minor: u64,
    /// Whether staff chose the offer. Otherwise it follows `merchant_advance`.
    pub is_custom: bool,
    /// Whether the spent part has been unpaid for 120 days, so that staff can write it off.
    pub is_overdue: bool,
}

/// A page of covers, with the bank's totals.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct DeviceCovers {
    /// The covers, by device ID.
    pub covers: Vec<DeviceCover>,
    /// The totals by currency.
    pub totals: BTreeMap<String, CoverTotals>,
    /// Pass it as `after` for the next page. Absent on the last page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// The bank's worst case in one currency, in minor units.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct CoverTotals {
    /// The most that cover, advances and guarantees can still cost, whatever the copies and collusion.
    pub worst_case_minor: i64,
    /// The balance of the guarantee pool.
    pub pool_minor: i64,
    /// The ceiling for verified merchants' devices: the setting `merchant_cover`.
    pub default_minor: u64,
    /// The advance for verified merchants' devices: the setting `merchant_advance`.
    #[serde(default)]
    pub default_advance_minor: u64,
    /// The advances' part of the worst case: each offer, or its loan if that is higher.
    #[serde(default)]
    pub advance_exposure_minor: u64,
    /// What the bank has lent under advances, and not got back.
    #[serde(default)]
    pub advance_lent_minor: u64,
    /// The part of those loans that has left the devices' reserves.
    #[serde(default)]
    pub advance_spent_minor: u64,
}

/// Gives a device cover, or changes it.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct SetCover {
    /// The shop's device.
    pub(crate) author: String,
    /// The ceiling; zero withdraws the cover. If omitted, the bank's default applies, unless that would
    /// withdraw it. A request with `advance_minor` or `agent` then keeps an existing cover.
    pub(crate) ceiling_minor: Option<u64>,
    /// The part that one paying device may use. Defaults to a quarter.
    pub(crate) per_payer_minor: Option<u64>,
    /// The advance to offer, at most the ceiling; zero withdraws it. If omitted, it stays as it is.
    pub(crate) advance_minor: Option<u64>,
    /// Marks the device's account as a village agent, or removes the mark. If omitted, it stays.
    pub(crate) agent: Option<bool>,
}

/// A page of village agents.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct AgentPositions {
    /// The present and former agents, by account ID.
    pub agents: Vec<AgentPosition>,
    /// Pass it as `after` for the next page. Absent on the last page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// A village agent's position, from the payments that have reached the bank. Amounts are in minor
/// units.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct AgentPosition {
    /// The agent's account.
    pub id: String,
    /// `active`, or `ended` once staff have removed the mark.
    pub status: String,
    /// When the account first became an agent, in Unix seconds.
    pub created_at: u64,
    /// The agent's name.
    pub name: String,
    /// The agent's village, if the account has one.
    pub village: Option<String>,
    /// The currency's ISO 4217 code.
    pub currency: String,
    /// The cash that has changed hands today, in the bank's time zone.
    pub today: AgentCash,
    /// The cash of all days.
    pub total: AgentCash,
    /// The agent's own money, online and on her devices. Negative while an advance is spent.
    pub balance_minor: i64,
    /// What claims have used of her devices' ceilings.
    pub cover_used_minor: u64,
    /// What her devices have spent of their advances.
    pub advance_spent_minor: u64,
}

/// Cash that an agent has handled, net of refunds, in minor units.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct AgentCash {
    /// Cash that she has given to members, who paid her for it.
    pub paid_out_minor: i64,
    /// Cash that she has taken from members, whom she paid for it.
    pub taken_in_minor: i64,
}

/// Who answers for a double spend.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct CaseLiability {
    /// Whether staff have found that the customer was robbed.
    pub robbed: bool,
    /// Whether the case keeps the customer's accounts from getting offline limits.
    pub blocks_limits: bool,
    /// Whether the payer's money covers every unpaid sale, so that the case can be closed before its
    /// claim deadline.
    pub is_covered: bool,
    /// The payer's money that is set aside for payees and the bank, in minor units.
    pub set_aside_minor: u64,
    /// The total still to be collected for payees and the bank, in minor units.
    pub owed_minor: u64,
}

/// Whether a double spend keeps an account from getting offline limits.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct LimitBlock {
    /// The ID of the case, which may be of another account of the same owner. Null if there is none.
    pub case: Option<String>,
}
