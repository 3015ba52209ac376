//! Kill switches: payment types that staff have disabled for groups of customers.

use super::collections::Collection;
use super::rows::SqlStatement;
use super::{Database, customer_details, holders, if_migrated, notes, villages};
use crate::journal::StoreError;
use hundi_api::customer::ActiveStatus;
use hundi_gateway_types::dto::kill_switches::{self as dto, Group, PaymentFeature};
use hundi_journal::account::CustomerId;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// Active kill switches, keyed by payment type and customer group. Read as raw JSON, because newer
/// releases may add types that this one does not know.
const OFF: Collection<Value> = Collection::of("switch");

/// KYC tier of a customer who enrolled a device at a branch and has no login.
pub const DEVICE_TIER: u8 = 2;

/// Fallback message that tells customers about a disabled payment type. A kill switch recovered
/// from the journal gets it, because the journal does not store the text that staff wrote.
const DEFAULT_NOTICE: &str = "Ask your bank.";

/// An active kill switch, as stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Switch {
    /// The disabled feature.
    pub way: PaymentFeature,
    /// The affected customers.
    pub group: Group,
    /// The message shown to customers.
    pub notice: String,
    /// When the feature was disabled, in Unix seconds.
    pub since: u64,
}

impl From<Switch> for dto::Switch {
    fn from(it: Switch) -> Self {
        let names = [json!(it.way), json!(it.group)];
        Self {
            id: Vec::from_iter(names.iter().filter_map(Value::as_str)).join("-"),
            status: ActiveStatus::Active,
            way: it.way,
            group: it.group,
            notice: it.notice,
            created_at: it.since,
            since: it.since,
        }
    }
}

fn key(way: PaymentFeature, group: Group) -> Vec<u8> {
    json!([way, group]).to_string().into_bytes()
}

pub fn all(db: &dyn Database) -> Result<Vec<Switch>, StoreError> {
    Ok(OFF.all(db)?.into_iter().filter_map(|it| serde_json::from_value(it).ok()).collect())
}

/// Builds the statement that disables a payment type for a customer group, or enables it if
/// `off_since` is `None`. An already active kill switch keeps its message to customers.
pub fn toggle_stmt(
    way: PaymentFeature,
    group: Group,
    off_since: Option<u64>,
) -> Result<SqlStatement, StoreError> {
    let Some(since) = off_since else { return Ok(OFF.forgetting(&key(way, group))) };
    let switch = Switch { way, group, notice: DEFAULT_NOTICE.to_owned(), since };
    OFF.adding(&key(way, group), None, &json!(switch))
}

/// Updates the customer notice of a kill switch, if it is still active.
pub fn set_notice(db: &dyn Database, switch: &Switch) -> Result<(), StoreError> {
    let key = key(switch.way, switch.group);
    let Some(current) = OFF.get(db, &key)? else { return Ok(()) };
    OFF.swap(db, &key, &current, &json!(switch)).map(drop)
}

/// Filters `switches` down to those that apply to an account.
pub fn for_account(
    db: &dyn Database,
    switches: impl IntoIterator<Item = Switch>,
    account: &CustomerId,
) -> Result<Vec<Switch>, StoreError> {
    let has_tier = |tier: u8| {
        let holder = if_migrated(holders::holder_of(db, account));
        holder.map(|holder| holder.map_or(DEVICE_TIER, |it| it.tier) == tier)
    };
    let mut found = Vec::new();
    for switch in switches {
        let is_in = match switch.group {
            Group::Everybody => true,
            Group::Tier0 => has_tier(0)?,
            Group::Tier1 => has_tier(1)?,
            Group::Tier2 => has_tier(2)?,
            Group::Tier3 => has_tier(3)?,
            Group::Shops => notes::shop_verified_at(db, account)?.is_some(),
            Group::Villages => villages::for_account(db, account)?.near.is_some(),
        };
        found.extend(is_in.then_some(switch));
    }
    Ok(found)
}

/// Whether the account's devices are denied new offline limits, because the account is paused or a
/// kill switch disables offline payments.
pub fn stops_limits(db: &dyn Database, account: &CustomerId) -> Result<bool, StoreError> {
    let off = all(db)?.into_iter().filter(|it| it.way == PaymentFeature::Offline);
    Ok(customer_details::paused(db, account)?.is_some()
        || !for_account(db, off, account)?.is_empty())
}
