//! Settings of accounts in villages without connectivity: their village, the local relay device (box)
//! through which they reach the bank, and the terms of their offline spending limits.

use super::collections::Collection;
use super::rows::SqlStatement;
use super::{Database, erase};
use crate::journal::StoreError;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_gateway_types::base::bounds::DB_PAGE_ROWS;
use hundi_journal::account::CustomerId;
use hundi_journal::renewal::{Courier, OfflineAllowance};
use hundi_node_runtime::village::VillageName;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

const VILLAGES: Collection<Village> = Collection::of("village");
/// The name of each account's village. The id is the canonical name, a zero byte and the account, so
/// that a village's accounts are adjacent, and villages sort by name.
const RESIDENTS: Collection<String> = Collection::of("village resident");

/// Returns an account's default settings: no local relay to the bank, and the default cap on
/// unsettled offline payments and days for which an offline spending limit is valid.
pub(crate) fn default_settings() -> Village {
    let OfflineAllowance { payments, days } = OfflineAllowance::default();
    Village { near: None, payments, days, courier_days: Some(0), returns_next_day: false }
}

/// An account's box and offline allowance. The journal stores it too, so do not change its fields.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct Village {
    /// The name of the computer (box) that collects the village's offline payments, if any. The
    /// bank passes the name to the account's phones.
    #[serde(rename = "box")]
    pub near: Option<String>,
    /// The maximum number of unsettled offline payments per phone.
    pub payments: u8,
    /// The number of days for which a phone may pay offline before the bank must renew its limit.
    pub days: u8,
    /// Days between the courier's trips, or zero if none is planned. Rows of 0.2.0 lack it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub courier_days: Option<u8>,
    /// Whether the courier brings the bank's answers within a day.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub returns_next_day: bool,
}

impl Village {
    pub fn courier(&self) -> Option<Courier> {
        let every_days = self.courier_days.filter(|it| *it > 0)?;
        Some(Courier { every_days, returns_next_day: self.returns_next_day })
    }

    /// Builds the statements that give an account these settings, unless its customer is erased.
    pub fn store_stmts(
        &self,
        db: &dyn Database,
        account: &CustomerId,
    ) -> Result<Vec<SqlStatement>, StoreError> {
        if erase::is_erased(db, account)? {
            return Ok(Vec::new());
        }
        Ok(vec![
            VILLAGES.forgetting(&account.0),
            VILLAGES.adding(&account.0, Some(account.0), self)?,
        ])
    }

    /// Gives a row of 0.2.0 the weekly courier, unless staff have chosen too few days for one.
    fn with_courier(self) -> Self {
        const EARLIER_DEFAULT_DAYS: u8 = 10;
        if self.courier_days.is_some() {
            return self;
        }
        let weekly = Courier::WEEKLY;
        let days = if self.days == EARLIER_DEFAULT_DAYS { weekly.days() } else { self.days };
        let courier_days = Some(if days > weekly.lead_days() { weekly.every_days } else { 0 });
        Self { days, courier_days, ..self }
    }
}

pub fn for_account(db: &dyn Database, account: &CustomerId) -> Result<Village, StoreError> {
    Ok(VILLAGES.get(db, &account.0)?.map_or_else(default_settings, Village::with_courier))
}

/// Returns the names of all village hubs (boxes) that are assigned to an account.
pub fn box_names(db: &dyn Database) -> Result<BTreeSet<String>, StoreError> {
    Ok(VILLAGES.all(db)?.into_iter().filter_map(|village| village.near).collect())
}

/// Returns the name of an account's village.
pub fn name_of(db: &dyn Database, account: &CustomerId) -> Result<Option<String>, StoreError> {
    Ok(RESIDENTS.about(db, &account.0)?.pop())
}

/// Moves an account into a village, or out of its village. If the village exists, its stored
/// spelling of the name is used.
pub fn set_name(
    db: &dyn Database,
    account: &CustomerId,
    village: Option<&VillageName>,
) -> Result<(), StoreError> {
    let mut statements = vec![RESIDENTS.forgetting_about(&account.0)];
    if let Some(village) = village {
        let mut others =
            RESIDENTS.between(db, &bound(village, 0), &bound(village, 1), 2)?.into_iter();
        let other = others.find(|(id, _)| !id.ends_with(&account.0));
        let name = other.map_or_else(|| village.to_string(), |(_, name)| name);
        let id = [&bound(village, 0)[..], &account.0].concat();
        statements.push(RESIDENTS.adding(&id, Some(account.0), &name)?);
    }
    db.change(&statements).map(drop)
}

/// Returns the name of the next village after `after` in sort order, or of the first village if
/// `after` is `None`.
pub fn next(
    db: &dyn Database,
    after: Option<&VillageName>,
) -> Result<Option<VillageName>, StoreError> {
    let from = after.map_or_else(Vec::new, |village| bound(village, 1));
    // The byte 0xff never occurs in UTF-8, so it is an upper bound for all village names.
    Ok(RESIDENTS.between(db, &from, &[0xff], 1)?.pop().and_then(|(_, name)| name.parse().ok()))
}

/// Returns a village's name as stored and its accounts, or `None` if it has none.
pub fn residents(
    db: &dyn Database,
    village: &VillageName,
) -> Result<Option<(String, Vec<CustomerId>)>, StoreError> {
    let (mut from, mut found) = (bound(village, 0), None);
    loop {
        let page = RESIDENTS.between(db, &from, &bound(village, 1), DB_PAGE_ROWS)?;
        let is_last = page.len() < DB_PAGE_ROWS;
        for (id, name) in page {
            let (_, accounts) = found.get_or_insert((name, Vec::new()));
            accounts.extend(id.last_chunk().copied().map(CustomerId));
            from = [id, vec![0]].concat();
        }
        if is_last {
            return Ok(found);
        }
    }
}

/// Returns the lower (`end` = 0) or upper (`end` = 1) bound of the record ids of a village's
/// accounts.
fn bound(village: &VillageName, end: u8) -> Vec<u8> {
    [village.canonical().as_bytes(), &[end]].concat()
}
