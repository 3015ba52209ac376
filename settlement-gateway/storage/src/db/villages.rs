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
use hundi_ledger::id::PublicKey;
use hundi_node_runtime::village::VillageName;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

const VILLAGES: Collection<Village> = Collection::of("village");
/// The name of each account's village. The id is the canonical name, a zero byte and the account, so
/// that a village's accounts are adjacent, and villages sort by name.
const RESIDENTS: Collection<String> = Collection::of("village resident");
/// Each villager's device, and when it last reached the bank, in Unix seconds. The id is its key.
const CONTACTS: Collection<([u8; 32], u64)> = Collection::of_work("village contact");

/// Returns an account's default settings: no local relay to the bank, and the default cap on
/// unsettled offline payments and days for which an offline spending limit is valid.
pub fn default_settings() -> Village {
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

/// Returns the accounts that use this box, whether or not they are in a village.
pub fn accounts_of_box(db: &dyn Database, name: &str) -> Result<Vec<CustomerId>, StoreError> {
    let rows = VILLAGES.rest(db, &[])?.into_iter();
    let rows = rows.filter(|(_, it)| it.near.as_deref() == Some(name));
    Ok(rows.filter_map(|(id, _)| id.last_chunk().copied().map(CustomerId)).collect())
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

/// Returns the name of each account's village. Reads all of them.
pub fn all_names(db: &dyn Database) -> Result<BTreeMap<CustomerId, String>, StoreError> {
    let all = RESIDENTS.rest(db, &[])?.into_iter();
    Ok(all.filter_map(|(id, name)| Some((CustomerId(*id.last_chunk()?), name))).collect())
}

/// Like [`set_name`], for many accounts in one transaction.
pub fn set_names(db: &dyn Database, all: &[(CustomerId, VillageName)]) -> Result<(), StoreError> {
    let (mut spellings, mut statements) = (BTreeMap::new(), Vec::new());
    for (account, village) in all {
        let start = bound(village, 0);
        if !spellings.contains_key(&start) {
            let stored = RESIDENTS.between(db, &start, &bound(village, 1), 1)?.pop();
            spellings.insert(start.clone(), stored.map_or_else(|| village.to_string(), |it| it.1));
        }
        let id = [&start[..], &account.0].concat();
        statements.push(RESIDENTS.forgetting_about(&account.0));
        statements.push(RESIDENTS.adding(&id, Some(account.0), &spellings[&start])?);
    }
    db.change(&statements).map(drop)
}

/// Where a courier goes: a village, or a box with those of its accounts that are in no village.
#[derive(Debug, Default)]
pub struct Place {
    /// The village's canonical name, or the box's name.
    pub key: String,
    pub name: String,
    pub is_box: bool,
    pub accounts: Vec<CustomerId>,
    pub boxes: BTreeSet<String>,
    /// The fewest days between trips that any of its accounts expects.
    pub courier_days: Option<u8>,
}

impl Place {
    fn admit(&mut self, account: CustomerId, terms: Village) {
        let days = terms.courier().map(|it| it.every_days);
        self.courier_days = self.courier_days.into_iter().chain(days).min();
        self.accounts.push(account);
        self.boxes.extend(terms.near);
    }
}

/// Returns one village, unless it has no account.
pub fn place(db: &dyn Database, village: &VillageName) -> Result<Option<Place>, StoreError> {
    let rows = RESIDENTS.between(db, &bound(village, 0), &bound(village, 1), i32::MAX as usize)?;
    let Some((_, name)) = rows.first() else { return Ok(None) };
    let mut place = Place { key: village.canonical(), name: name.clone(), ..Place::default() };
    for account in rows.iter().filter_map(|(id, _)| id.last_chunk().copied().map(CustomerId)) {
        place.admit(account, for_account(db, &account)?);
    }
    Ok(Some(place))
}

/// Returns all places, by key. No account is in two.
pub fn places(db: &dyn Database) -> Result<Vec<Place>, StoreError> {
    let account_of = |id: &[u8]| id.last_chunk().copied().map(CustomerId);
    let rows = VILLAGES.rest(db, &[])?.into_iter();
    let mut settings = BTreeMap::from_iter(
        rows.filter_map(|(id, it)| Some((account_of(&id)?, it.with_courier()))),
    );
    let mut places = BTreeMap::<String, Place>::new();
    let mut add = |key: String, (name, is_box), account, terms: Village| {
        let new = |key: &String| Place { key: key.clone(), name, is_box, ..Place::default() };
        places.entry(key).or_insert_with_key(new).admit(account, terms);
    };
    for (id, name) in RESIDENTS.rest(db, &[])? {
        if let (Some(account), Ok(village)) = (account_of(&id), name.parse::<VillageName>()) {
            let terms = settings.remove(&account).unwrap_or_else(default_settings);
            add(village.canonical(), (name, false), account, terms);
        }
    }
    for (account, terms) in settings {
        if let Some(name) = terms.near.clone() {
            add(name.clone(), (name, true), account, terms);
        }
    }
    Ok(places.into_values().collect())
}

/// Returns when these accounts' devices last reached the bank, as far as that is stored.
pub fn contacts(
    db: &dyn Database,
    accounts: &[[u8; 16]],
) -> Result<BTreeMap<PublicKey, u64>, StoreError> {
    let rows = CONTACTS.about_any(db, accounts)?.into_iter();
    Ok(rows.map(|(device, at)| (PublicKey(device), at)).collect())
}

/// Stores the times at which these accounts' devices last reached the bank.
pub fn set_contacts(
    db: &dyn Database,
    contacts: &[(PublicKey, CustomerId, u64)],
) -> Result<(), StoreError> {
    for page in contacts.chunks(DB_PAGE_ROWS) {
        let mut statements = Vec::new();
        for (device, account, at) in page {
            statements.push(CONTACTS.forgetting(&device.0));
            statements.push(CONTACTS.adding(&device.0, Some(account.0), &(device.0, *at))?);
        }
        db.change(&statements)?;
    }
    Ok(())
}

/// Returns the lower (`end` = 0) or upper (`end` = 1) bound of the record ids of a village's
/// accounts.
fn bound(village: &VillageName, end: u8) -> Vec<u8> {
    [village.canonical().as_bytes(), &[end]].concat()
}
