//! Recovery codes, with which a customer replaces a wallet without staff, the replacements, and the
//! cooling-off period that follows each. All are projections of the journal.

use super::collections::Collection;
use super::rows::SqlStatement;
use super::{Database, InvitationId, devices};
use crate::journal::StoreError;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_journal::account::CustomerId;
use hundi_ledger::id::PublicKey;
use serde::{Deserialize, Serialize};

const CODES: Collection<RecoveryCode> = Collection::of("recovery-code");
const COOLING_OFF: Collection<CoolingOff> = Collection::of("cooling-off");
const REPLACEMENTS: Collection<Replacement> = Collection::of("device replacement");

/// A device's recovery code. Times are in Unix seconds.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize,
)]
pub struct RecoveryCode {
    /// The code's [`InvitationId`]: a hash of its secret, which is not stored.
    pub hash: [u8; 32],
    pub account: [u8; 16],
    /// The key of the device that it replaces.
    pub device: [u8; 32],
    pub created_at: u64,
    pub usable_from: u64,
}

impl RecoveryCode {
    /// The `usable_from` of a code that a block has voided.
    pub const NEVER: u64 = u64::MAX;

    /// Builds the statements that store it in place of its device's earlier codes. A database
    /// that was merged with a backup has more than one.
    pub fn store_stmts(&self, db: &dyn Database) -> Result<Vec<SqlStatement>, StoreError> {
        let earlier =
            CODES.about(db, &self.account)?.into_iter().filter(|it| it.device == self.device);
        let added = CODES.adding(&self.hash, Some(self.account), self)?;
        Ok(earlier.map(|it| CODES.forgetting(&it.hash)).chain([added]).collect())
    }
}

/// The period in which a device that joined by a recovery code can spend only one offline limit.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize,
)]
pub struct CoolingOff {
    pub account: [u8; 16],
    pub device: [u8; 32],
    /// Its end, in Unix seconds.
    pub until: u64,
}

impl CoolingOff {
    /// Builds the statement that stores it. A device's first one stays.
    pub fn store_stmt(&self) -> Result<SqlStatement, StoreError> {
        COOLING_OFF.adding(&self.device, Some(self.account), self)
    }
}

/// The keys of a device that joined by a recovery code, and of the one that had made the code.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize,
)]
pub struct Replacement {
    pub account: [u8; 16],
    pub old: [u8; 32],
    pub new: [u8; 32],
}

impl Replacement {
    pub fn store_stmt(&self) -> Result<SqlStatement, StoreError> {
        REPLACEMENTS.adding(&self.new, Some(self.account), self)
    }
}

/// Lists the device that `device` has replaced, the one that that had replaced, and so on.
pub fn predecessors(db: &dyn Database, device: &PublicKey) -> Result<Vec<PublicKey>, StoreError> {
    let (mut all, mut newer) = (Vec::new(), *device);
    while let Some(it) = REPLACEMENTS.get(db, &newer.0)? {
        newer = PublicKey(it.old);
        if all.contains(&newer) {
            break;
        }
        all.push(newer);
    }
    Ok(all)
}

/// Whether `device` was replaced by one that has not been replaced in turn.
pub fn is_last_replaced(
    db: &dyn Database,
    account: &CustomerId,
    device: &PublicKey,
) -> Result<bool, StoreError> {
    let all = REPLACEMENTS.about(db, &account.0)?;
    let successor = |key: [u8; 32]| all.iter().find(|it| it.old == key).map(|it| it.new);
    Ok(successor(device.0).is_some_and(|it| successor(it).is_none()))
}

pub fn find(db: &dyn Database, id: &InvitationId) -> Result<Option<RecoveryCode>, StoreError> {
    CODES.get(db, &id.0)
}

pub fn of_device(
    db: &dyn Database,
    account: &CustomerId,
    device: &PublicKey,
) -> Result<Option<RecoveryCode>, StoreError> {
    Ok(CODES.about(db, &account.0)?.into_iter().find(|it| it.device == device.0))
}

/// Returns the end of a device's own cooling-off period, while that runs.
pub fn cooling_off_of(
    db: &dyn Database,
    device: &PublicKey,
    now: u64,
) -> Result<Option<u64>, StoreError> {
    Ok(COOLING_OFF.get(db, &device.0)?.map(|it| it.until).filter(|until| *until > now))
}

/// Returns the account's cooling-off period that ends last. Blocking its device ends one early.
pub fn cooling_off(
    db: &dyn Database,
    account: &CustomerId,
    now: u64,
) -> Result<Option<CoolingOff>, StoreError> {
    let mut running = Vec::new();
    for period in COOLING_OFF.about(db, &account.0)? {
        if period.until > now && devices::stopped(db, &PublicKey(period.device))?.is_none() {
            running.push(period);
        }
    }
    Ok(running.into_iter().max_by_key(|it| it.until))
}
