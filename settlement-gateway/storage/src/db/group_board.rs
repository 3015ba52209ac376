//! Store-and-forward storage for messages between members of a wallet group
//! ([`hundi_engine::board`]). Each sender has one message (parcel) per group, with a header
//! (label). It is deleted when it expires or its sender's account is erased.

use super::Database;
use super::collections::Collection;
use crate::journal::StoreError;
use borsh::{BorshDeserialize, BorshSerialize};
use data_encoding::BASE64;
use hundi_engine::board::{Board, GroupId, Label, MemberId, Parcel, TimestampedLabel};
use hundi_journal::account::CustomerId;
use hundi_ledger::codec;
use serde::{Deserialize, Serialize};

/// Group messages (parcels) and their headers (labels) are both keyed by group and sender. Headers
/// are indexed by group, messages by the sender's account.
const LABELS: Collection<EncodedRecord> = Collection::of("group-label");
const PARCELS: Collection<EncodedRecord> = Collection::of("group-parcel");
/// Maximum number of wallet groups in which one account may have a stored message.
pub const GROUPS_MAX: usize = 200;

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct EncodedRecord {
    at: u64,
    bytes: String,
}

impl EncodedRecord {
    fn new(what: &impl BorshSerialize, at: u64) -> Self {
        Self { at, bytes: BASE64.encode(&codec::encode(what)) }
    }

    fn read<T: BorshDeserialize>(&self) -> Result<T, StoreError> {
        let bytes = BASE64.decode(self.bytes.as_bytes()).ok();
        let read = bytes.and_then(|bytes| borsh::from_slice(&bytes).ok());
        read.ok_or_else(|| StoreError::invalid_row("drawer"))
    }

    fn pinned(&self) -> Result<TimestampedLabel, StoreError> {
        Ok(TimestampedLabel { label: self.read()?, at: self.at })
    }
}

/// The store of messages that members of wallet groups leave for each other, accessed on behalf of
/// one account.
pub struct AccountBoard<'a> {
    pub register: &'a dyn Database,
    pub account: CustomerId,
}

fn id(group: &GroupId, sender: &MemberId) -> Vec<u8> {
    [&group[..], sender].concat()
}

impl AccountBoard<'_> {
    /// Whether the account's quota allows storing the group message with this header. Replacing its
    /// own earlier message is always allowed.
    pub fn has_room(&self, label: &Label) -> Result<bool, StoreError> {
        let own = PARCELS.ids(self.register, &self.account.0)?;
        Ok(own.len() < GROUPS_MAX || own.contains(&id(&label.group, &label.sender.id())))
    }
}

impl Board for AccountBoard<'_> {
    type Error = StoreError;

    fn pinned(&self, group: &GroupId) -> Result<Vec<TimestampedLabel>, StoreError> {
        LABELS.about(self.register, group)?.iter().map(EncodedRecord::pinned).collect()
    }

    fn parcel(&self, group: &GroupId, sender: &MemberId) -> Result<Option<Parcel>, StoreError> {
        PARCELS.get(self.register, &id(group, sender))?.map(|it| it.read()).transpose()
    }

    fn keep(&mut self, parcel: &Parcel, now: u64) -> Result<(), StoreError> {
        let Label { group, sender, .. } = &parcel.label;
        let id = id(group, &sender.id());
        let label = LABELS.adding(&id, Some(*group), &EncodedRecord::new(&parcel.label, now))?;
        let parcel = PARCELS.adding(&id, Some(self.account.0), &EncodedRecord::new(parcel, now))?;
        self.register
            .change(&[LABELS.forgetting(&id), PARCELS.forgetting(&id), label, parcel])
            .map(drop)
    }

    fn forget(&mut self, group: &GroupId, sender: &MemberId) -> Result<(), StoreError> {
        forget(self.register, &id(group, sender))
    }
}

fn forget(db: &dyn Database, id: &[u8]) -> Result<(), StoreError> {
    db.change(&[LABELS.forgetting(id), PARCELS.forgetting(id)]).map(drop)
}

/// Deletes group messages whose header is expired or undecodable.
pub fn delete_expired(db: &dyn Database, now: u64) -> Result<(), StoreError> {
    let mut last = Vec::new();
    loop {
        let part = LABELS.after(db, &last)?;
        if part.is_empty() {
            return Ok(());
        }
        for (id, label) in part {
            if label.pinned().ok().is_none_or(|it| it.is_over(now)) {
                forget(db, &id)?;
            }
            last = id;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::db::sqlite::Sqlite;

    #[test]
    fn undecodable_message_is_an_error_until_cleanup_deletes_it() {
        let dir = tempfile::tempdir().unwrap();
        let db = Sqlite::open_unsynced(&dir.path().join("db")).unwrap();
        let (group, sender): (GroupId, MemberId) = Default::default();
        for collection in [LABELS, PARCELS] {
            let damaged = EncodedRecord { at: 0, bytes: "AA==".to_owned() };
            collection.add(&db, &id(&group, &sender), Some(group), damaged).unwrap();
        }
        let board = AccountBoard { register: &db, account: CustomerId([1; 16]) };
        assert!(board.pinned(&group).is_err() && board.parcel(&group, &sender).is_err());
        delete_expired(&db, 0).unwrap();
        assert!(board.pinned(&group).unwrap().is_empty());
        assert!(board.parcel(&group, &sender).unwrap().is_none());
    }
}
