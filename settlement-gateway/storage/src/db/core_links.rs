//! Links between accounts and savings accounts in the bank's core banking system. The link itself is
//! derived from the journal. The passbook's number and name are personal data, and exist only here.

use super::Database;
use super::collections::Collection;
use super::rows::SqlStatement;
use crate::journal::StoreError;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_journal::account::CustomerId;
use serde::{Deserialize, Serialize};

/// Keyed by [`CoreLink::key`], so a savings account has at most one owner. The owner is the
/// secondary key.
pub const LINKS: Collection<CoreLink> = Collection::of("core link");
/// Keyed like `LINKS`.
pub const PASSBOOKS: Collection<Passbook> = Collection::of("core passbook");
/// Nightly sweeps, keyed by account.
pub const SWEEPS: Collection<Sweep> = Collection::of_work("savings sweep");

/// The owner of a savings account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct CoreLink {
    /// Another rail may be another system, in which the ID means a stranger's account.
    pub rail: String,
    pub core_id: String,
    /// `None` ends the link.
    pub account: Option<[u8; 16]>,
    pub at: u64,
}

/// How the core described a savings account when it was linked.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Passbook {
    pub number: String,
    pub name: String,
    /// The account takes only multiples of this amount. `None` in links of earlier releases.
    #[serde(default)]
    pub step_minor: Option<u64>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sweep {
    pub account: [u8; 16],
    /// The balance that stays, in minor units.
    pub keep_minor: u64,
    /// The time at which it was set or last run.
    pub at: u64,
}

/// Returns the key of a savings account.
pub fn key(rail: &str, core_id: &str) -> Vec<u8> {
    format!("{rail} {core_id}").into_bytes()
}

impl CoreLink {
    pub fn key(&self) -> Vec<u8> {
        key(&self.rail, &self.core_id)
    }

    pub fn store_stmts(&self) -> Result<Vec<SqlStatement>, StoreError> {
        let key = self.key();
        let last = match self.account {
            Some(account) => LINKS.adding(&key, Some(account), self)?,
            None => PASSBOOKS.forgetting(&key),
        };
        Ok(vec![LINKS.forgetting(&key), last])
    }
}

/// Returns an account's link through `rail`. If two gateways have raced, the later one counts.
pub fn find(
    db: &dyn Database,
    rail: &str,
    account: &CustomerId,
) -> Result<Option<(CoreLink, Passbook)>, StoreError> {
    let links = LINKS.about(db, &account.0)?.into_iter().filter(|it| it.rail == rail);
    let Some(link) = links.max_by_key(|it| it.at) else { return Ok(None) };
    let passbook = PASSBOOKS.get(db, &link.key())?.unwrap_or_default();
    Ok(Some((link, passbook)))
}
