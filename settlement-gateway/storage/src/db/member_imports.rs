//! The index of member numbers, what an import of members has done so far, and the statements that
//! let a batch of members share one transaction.

use super::collections::{Collection, ERASE};
use super::created::{Subject, TIMES};
use super::customer_details::{self, DETAILS};
use super::risk::INVITED;
use super::rows::{SqlStatement, Value};
use super::{Database, Invitation, InvitationId, sql};
use crate::journal::{AccountRow, StoreError};
use hundi_gateway_types::dto::customer_details::Details;
use hundi_journal::account::CustomerId;
use hundi_ledger::codec;
use hundi_service::money::plain_digit;
use hundi_service::pasted::pasted_whole;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Accounts by what identifies their member in a file, such as a member number.
pub const KEYS: Collection<[u8; 16]> = Collection::of("imported member");
/// Keyed by account. Only an account that an import opened has a stage.
pub const STAGES: Collection<Stage> = Collection::of("imported member stage");

const MEMBER_PREFIX: &str = "member ";

/// Returns a member number's key in [`KEYS`]. Ignores case, spaces, the script of its digits, and
/// leading zeros, which a spreadsheet may drop.
pub fn member_key(number: &str) -> String {
    let plain = String::from_iter(pasted_whole(number).to_uppercase().chars().map(plain_digit));
    format!("{MEMBER_PREFIX}{}", plain.trim_start_matches('0'))
}

/// Finds the account that has a member number.
pub fn find_member(db: &dyn Database, number: &str) -> Result<Option<CustomerId>, StoreError> {
    if number.is_empty() {
        return Ok(None);
    }
    Ok(KEYS.get(db, member_key(number).as_bytes())?.map(CustomerId))
}

/// Reads the accounts of all member numbers, by [`member_key`].
pub fn all_members(db: &dyn Database) -> Result<BTreeMap<Vec<u8>, CustomerId>, StoreError> {
    let all = KEYS.rest(db, MEMBER_PREFIX.trim_end().as_bytes())?.into_iter();
    let members = all.filter(|(key, _)| key.starts_with(MEMBER_PREFIX.as_bytes()));
    Ok(members.map(|(key, account)| (key, CustomerId(account))).collect())
}

/// Replaces the member numbers of an account's owner with `number`, which may be empty. Returns false
/// if somebody else has it.
pub fn set_member_number(
    db: &dyn Database,
    account: &CustomerId,
    number: &str,
) -> Result<bool, StoreError> {
    let own = customer_details::accounts(db, account)?;
    let key = (!number.is_empty()).then(|| member_key(number).into_bytes());
    if let Some(key) = &key
        && !own.contains(&CustomerId(KEYS.add(db, key, Some(account.0), account.0)?))
    {
        return Ok(false);
    }
    for CustomerId(id) in own {
        for old in KEYS.ids(db, &id)? {
            if old.starts_with(MEMBER_PREFIX.as_bytes()) && Some(&old) != key.as_ref() {
                KEYS.forget(db, &old)?;
            }
        }
    }
    Ok(true)
}

/// The last completed step of a member's import.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Stage {
    /// The account has a name, but may be neither open nor linked.
    Named,
    Open,
    /// This invitation exists, but its link may never have reached a file.
    Invited([u8; 32]),
    Printed([u8; 32]),
}

/// A transaction that is being built.
#[derive(Debug, Default)]
pub struct Writes(pub Vec<SqlStatement>);

impl Writes {
    /// Stores a new account's name, currency and details. It gets those of `keys` that no other
    /// account has.
    pub fn name(
        &mut self,
        (account, row): (CustomerId, &AccountRow),
        (details, keys): (&Details, &[String]),
        now: u64,
    ) -> Result<(), StoreError> {
        let (id, subject) = (account.0, Subject::Account(account.to_string()));
        self.0.push((sql::UPSERT_ACCOUNT, vec![id.into(), Value::Bytes(codec::encode(row))]));
        self.0.push(TIMES.adding(&subject.key(), Some(id), &now)?);
        if *details != Details::default() {
            self.0.push(DETAILS.adding(&id, Some(id), details)?);
        }
        for key in keys {
            self.0.push(KEYS.adding(key.as_bytes(), Some(id), &id)?);
        }
        self.stage(account, Stage::Named)
    }

    /// Deletes all that [`Writes::name`] has stored, for an account that will never be opened.
    pub fn discard(&mut self, CustomerId(id): CustomerId) {
        self.0.extend([sql::DELETE_ACCOUNT, ERASE].map(|it| (it, vec![id.into()])));
    }

    pub fn identify(&mut self, account: CustomerId, keys: &[String]) -> Result<(), StoreError> {
        for key in keys.iter().map(String::as_bytes) {
            self.0.extend([KEYS.forgetting(key), KEYS.adding(key, Some(account.0), &account.0)?]);
        }
        Ok(())
    }

    pub fn invite(&mut self, new: &Invitation, by_score: bool, now: u64) -> Result<(), StoreError> {
        self.0.push((sql::INVITE, new.row()));
        self.0.push(TIMES.adding(&Subject::Invitation(new.id).key(), None, &now)?);
        if by_score {
            self.0.push(INVITED.adding(&new.id.0, None, &true)?);
        }
        self.stage(new.customer(), Stage::Invited(new.id.0))
    }

    pub fn withdraw(&mut self, id: InvitationId, now: u64) {
        self.0.push((sql::WITHDRAW, vec![now.into(), id.0.into()]));
    }

    pub fn stage(&mut self, CustomerId(id): CustomerId, stage: Stage) -> Result<(), StoreError> {
        self.0.extend([STAGES.forgetting(&id), STAGES.adding(&id, Some(id), &stage)?]);
        Ok(())
    }
}
