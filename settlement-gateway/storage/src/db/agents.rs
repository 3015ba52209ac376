//! Village agents: the periods in which an account's offline payments count as cash.

use super::Database;
use super::collections::Collection;
use super::rows::SqlStatement;
use crate::journal::StoreError;
use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

/// Not erased with the account: the members' statements depend on it.
const PERIODS: Collection<AgentPeriod> = Collection::of("agent period");

/// A period in which an account is an agent. The journal stores it too, so do not change its fields.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize,
)]
pub struct AgentPeriod {
    pub account: [u8; 16],
    /// Its start, in Unix seconds.
    pub since: u64,
    /// Its exclusive end, once staff have removed the mark.
    pub until: Option<u64>,
}

impl AgentPeriod {
    pub fn key(&self) -> Vec<u8> {
        [&self.account[..], &self.since.to_be_bytes()].concat()
    }

    pub fn contains(&self, time: u64) -> bool {
        self.since <= time && self.until.is_none_or(|until| time < until)
    }

    pub fn store_stmts(&self) -> Result<Vec<SqlStatement>, StoreError> {
        Ok(vec![PERIODS.forgetting(&self.key()), PERIODS.adding(&self.key(), None, self)?])
    }
}

/// Lists all periods by account, oldest first.
pub fn all(db: &dyn Database) -> Result<Vec<AgentPeriod>, StoreError> {
    PERIODS.all(db)
}
