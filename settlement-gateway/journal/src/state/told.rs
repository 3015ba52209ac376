//! Recovered checkpoints: evidence of the outcomes of entries that were lost in a restore from
//! backup.

use crate::state::{Author, State};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use borsh::io::{Error, ErrorKind, Read, Result as IoResult, Write};
use borsh::{BorshDeserialize, BorshSerialize};
use core::cmp::Reverse;
use hundi_ledger::id::{Hash, PublicKey};
use hundi_ledger::limits::NAMES_DECIDED;
use hundi_ledger::money::Amount;
use hundi_ledger::record::checkpoint::{Checkpoint, Frontier, Outcome};
use hundi_ledger::record::proof::Claim;

/// Maximum recovered checkpoints stored per author. Online nodes have the newest; offline phones
/// may have older ones.
const RECORDS_PER_AUTHOR_MAX: usize = 4;

/// Recovered checkpoints of authors whose entries are missing from the journal, newest first.
///
/// Encoded last in a snapshot and omitted if empty, so that older releases can read such snapshots.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct RecoveredCheckpoints(BTreeMap<PublicKey, Vec<Checkpoint>>);

/// An entry's status according to recovered checkpoints.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RecoveredStatus {
    /// A checkpoint states this outcome.
    Outcome(Outcome),
    /// The entry is too old to be listed. It was settled if it is hash-linked to the checkpoint.
    IfLinked,
    /// No checkpoint covers the entry: its sequence number belonged to another entry, or had no
    /// outcome yet.
    Nothing,
}

impl RecoveredStatus {
    /// Whether funds may be earmarked for an entry with this status.
    fn is_paid(self) -> bool {
        use Outcome::{Contested, Returned, Settled};
        match self {
            RecoveredStatus::Outcome(outcome) => matches!(outcome, Settled | Returned | Contested),
            RecoveredStatus::IfLinked => true,
            RecoveredStatus::Nothing => false,
        }
    }

    /// Whether the entry's payee was credited before the journal was restored.
    pub(crate) fn is_settled(self) -> bool {
        self != RecoveredStatus::Outcome(Outcome::Contested) && self.is_paid()
    }
}

impl RecoveredCheckpoints {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    fn add(&mut self, record: &Checkpoint) {
        let records = self.0.entry(record.author.key).or_default();
        if !records.contains(record) {
            records.push(record.clone());
        }
        records.sort_by_key(|record| Reverse((record.certificate, record.number)));
        if records.len() > RECORDS_PER_AUTHOR_MAX {
            // Drop the checkpoint closest to its successor, as the most redundant. A large gap
            // marks a restore.
            let gaps = records.windows(2).map(|pair| pair[0].number.abs_diff(pair[1].number));
            let least = gaps.enumerate().min_by_key(|(_, gap)| *gap);
            records.remove(least.map_or(0, |(at, _)| at + 1));
        }
    }

    /// Looks up an entry in the newest checkpoint that covers it.
    pub(crate) fn of(&self, author: &PublicKey, sequence: u32, id: &Hash) -> RecoveredStatus {
        let Some(records) = self.0.get(author) else { return RecoveredStatus::Nothing };
        let itself = Some(Frontier { sequence, hash: *id });
        let said = records.iter().find_map(|record| {
            let settled = (record.frontier == itself).then_some(Outcome::Settled);
            record.outcome(sequence, id).or(settled)
        });
        if let Some(outcome) = said {
            return RecoveredStatus::Outcome(outcome);
        }
        // A complete checkpoint lists all recent entries, so an unlisted one in that range is not
        // covered.
        let mut named = records.iter().map(|record| {
            let until = record.undecided_from();
            let all = if record.is_complete() { NAMES_DECIDED as u32 } else { 0 };
            (until.saturating_sub(all), until)
        });
        let is_next = records.first().is_none_or(|newest| sequence >= newest.undecided_from());
        if is_next || named.any(|(from, until)| (from..until).contains(&sequence)) {
            return RecoveredStatus::Nothing;
        }
        RecoveredStatus::IfLinked
    }
}

impl BorshSerialize for RecoveredCheckpoints {
    fn serialize<W: Write>(&self, writer: &mut W) -> IoResult<()> {
        if self.is_empty() { Ok(()) } else { (1u8, &self.0).serialize(writer) }
    }
}

impl BorshDeserialize for RecoveredCheckpoints {
    fn deserialize_reader<R: Read>(reader: &mut R) -> IoResult<Self> {
        let mut first = [0];
        if reader.read(&mut first)? == 0 {
            return Ok(Self::default());
        }
        let told = BTreeMap::deserialize_reader(reader)?;
        if first != [1] || told.is_empty() {
            return Err(Error::new(ErrorKind::InvalidData, "invalid recovered checkpoints"));
        }
        Ok(Self(told))
    }
}

impl Author {
    fn has_missing_amount(&self) -> bool {
        self.grants.values().any(|grant| !grant.missing.is_zero())
    }
}

impl State {
    /// Stores a recovered checkpoint if settled entries of its author are missing.
    pub(crate) fn store_recovered(&mut self, record: &Checkpoint) {
        if self.has_missing_entries(&record.author.key) {
            self.recovered.add(record);
        }
    }

    /// Whether every author with missing entries has a recovered checkpoint. Snapshots of older
    /// releases stored none.
    pub(crate) fn has_recovered_checkpoints(&self) -> bool {
        let mut lacking = self.authors.iter().filter(|(_, author)| author.has_missing_amount());
        lacking.all(|(key, _)| self.recovered.0.contains_key(key))
    }

    fn has_missing_entries(&self, author: &PublicKey) -> bool {
        self.authors.get(author).is_some_and(|it| it.has_missing_amount())
    }

    /// Reduces the grant's `missing` amount if the entry just paid is one that a restore had lost.
    pub(crate) fn reduce_missing(&mut self, author: &PublicKey, claim: &Claim, paid: Amount) {
        if self.recovered.is_empty()
            || !self.recovered.of(author, claim.sequence(), &claim.id).is_paid()
        {
            return;
        }
        if let Ok(grant) = self.grant_mut(author, claim.serial) {
            grant.missing = grant.missing.sub(paid).unwrap_or_default();
        }
        if !self.has_missing_entries(author) {
            self.recovered.0.remove(author);
        }
    }
}
