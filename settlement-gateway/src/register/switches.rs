//! What the staff has switched off, and whom that concerns.

use super::drawers::Drawer;
use super::{Register, details, holders, if_migrated, notes, villages};
use crate::store::StoreError;
use crate::wire::switches::{Group, Switch, Way};
use hundi_journal::account::CustomerId;
use serde_json::{Value, json};

/// By what and for whom. Later releases may switch off what this one does not know.
const OFF: Drawer<Value> = Drawer::of("switch");

/// The tier of whoever joined with a device, at the bank's own counter.
pub(crate) const DEVICE_TIER: u8 = 2;

fn key(way: Way, group: Group) -> Vec<u8> {
    json!([way, group]).to_string().into_bytes()
}

pub(crate) fn all(register: &dyn Register) -> Result<Vec<Switch>, StoreError> {
    Ok(OFF.all(register)?.into_iter().filter_map(|it| serde_json::from_value(it).ok()).collect())
}

/// Switches something off, or gives it another notice.
pub(crate) fn off(register: &dyn Register, switch: &Switch) -> Result<(), StoreError> {
    let key = key(switch.way, switch.group);
    register.change(&[OFF.forgetting(&key), OFF.adding(&key, None, &json!(switch))?]).map(drop)
}

pub(crate) fn on(register: &dyn Register, way: Way, group: Group) -> Result<(), StoreError> {
    OFF.forget(register, &key(way, group))
}

/// Those of some switches that concern an account.
pub(crate) fn of(
    register: &dyn Register,
    switches: impl IntoIterator<Item = Switch>,
    account: &CustomerId,
) -> Result<Vec<Switch>, StoreError> {
    let has_tier = |tier: u8| {
        let holder = if_migrated(holders::holder_of(register, account));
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
            Group::Shops => notes::shop(register, account)?.is_some(),
            Group::Villages => villages::of(register, account)?.near.is_some(),
        };
        found.extend(is_in.then_some(switch));
    }
    Ok(found)
}

/// Whether the devices of an account get no new limit: it is paused, or that is switched off.
pub(crate) fn stops_limits(
    register: &dyn Register,
    account: &CustomerId,
) -> Result<bool, StoreError> {
    let off = all(register)?.into_iter().filter(|it| it.way == Way::Offline);
    Ok(details::paused(register, account)?.is_some() || !of(register, off, account)?.is_empty())
}
