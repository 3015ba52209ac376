//! Readings of providers' balances, shared by all gateways. No money depends on them.

use crate::db::Database;
use crate::db::collections::Collection;
use crate::journal::StoreError;
use hundi_gateway_types::dto::rail_accounts::RailReading;
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Each rail's latest readings, keyed by its name.
pub const LATEST_READINGS: Collection<Readings> = Collection::of("rail readings");
/// Each day's last reading of each account, keyed by rail, currency and day.
const DAILY_READINGS: Collection<RailReading> = Collection::of("daily rail reading");

/// The latest readings of one rail's accounts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Readings {
    /// Unix time of the latest attempt.
    pub tried_at: u64,
    /// Unix time until which the provider's movements have been imported.
    pub imported_at: Option<u64>,
    pub error: Option<String>,
    /// The last journal event that the accounts' outflows include.
    pub event: u64,
    /// Keyed by currency.
    pub accounts: BTreeMap<String, AccountState>,
}

/// What the readings have shown of one account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccountState {
    pub reading: RailReading,
    /// Whether the two balances have ever been equal, so that no opening balance is missing.
    pub has_matched: bool,
    /// The payments out of the account on each recent day, in minor units.
    pub outflows: BTreeMap<String, u64>,
}

fn key((rail, currency): (&str, &str), day: Date) -> Vec<u8> {
    format!("{rail} {currency} {day}").into_bytes()
}

/// Keeps a reading of a rail and currency as its day's last, unless a later one is stored, as after
/// the clock was set back.
pub fn keep_daily(
    db: &dyn Database,
    account: (&str, &str),
    day: Date,
    reading: &RailReading,
) -> Result<(), StoreError> {
    let key = key(account, day);
    if DAILY_READINGS.get(db, &key)?.is_none_or(|it| it.read_at <= reading.read_at) {
        db.change(&[DAILY_READINGS.forgetting(&key), DAILY_READINGS.adding(&key, None, reading)?])?;
    }
    Ok(())
}

/// Returns the last reading of a rail and currency from the day `from` to the day `to`.
pub fn last_between(
    db: &dyn Database,
    account: (&str, &str),
    [from, to]: [Date; 2],
) -> Result<Option<RailReading>, StoreError> {
    let until = [key(account, to), vec![0]].concat();
    let last = DAILY_READINGS.before(db, None, &until, 1)?.pop();
    Ok(last.filter(|(id, _)| *id >= key(account, from)).map(|(_, reading)| reading))
}
