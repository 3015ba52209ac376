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
use hundi_ledger::record::checkpoint::{Checkpoint, Frontier, Name, Outcome, tag};
use hundi_ledger::record::proof::Claim;

/// Maximum recovered checkpoints stored per author, unless more are needed to list every unpaid
/// entry. Online nodes have the newest; offline phones may have older ones.
const RECORDS_PER_AUTHOR_MAX: usize = 4;

/// Recovered checkpoints of authors whose entries or outcomes are missing from the journal, newest
/// first.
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

    /// The rejection that a checkpoint states, if any.
    pub(crate) fn rejection(self) -> Option<Outcome> {
        let RecoveredStatus::Outcome(outcome) = self else { return None };
        is_rejection(outcome).then_some(outcome)
    }
}

pub(crate) fn is_rejection(outcome: Outcome) -> bool {
    !matches!(outcome, Outcome::Settled | Outcome::Returned | Outcome::Contested)
}

/// Whether `records[at]` lists a rejection or return that no other does. Tags have different salts,
/// so this counts the outcomes at each sequence number.
fn is_sole_evidence(records: &[Checkpoint], at: usize) -> bool {
    let count = |record: &Checkpoint, name: &Name| {
        let all = record.names.iter();
        all.filter(|it| (it.sequence, it.outcome) == (name.sequence, name.outcome)).count()
    };
    let names = records[at].names.iter();
    names.filter(|it| !matches!(it.outcome, Outcome::Settled | Outcome::Contested)).any(|name| {
        let own = count(&records[at], name);
        records.iter().filter(|it| count(it, name) >= own).count() == 1
    })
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
            let spare = (1..).zip(gaps).filter(|(at, _)| !is_sole_evidence(records, *at));
            if let Some((at, _)) = spare.min_by_key(|(_, gap)| *gap) {
                records.remove(at);
            }
        }
    }

    /// An entry's outcome in the newest checkpoint that lists it.
    fn listed(&self, author: &PublicKey, sequence: u32, id: &Hash) -> Option<Outcome> {
        self.0.get(author)?.iter().find_map(|record| record.outcome(sequence, id))
    }

    /// Looks up an entry in the newest checkpoint that covers it.
    pub(crate) fn of(&self, author: &PublicKey, sequence: u32, id: &Hash) -> RecoveredStatus {
        let Some(records) = self.0.get(author) else { return RecoveredStatus::Nothing };
        // A restored bank's frontier can be a rejected entry that it does not list.
        if let Some(rejected) = self.listed(author, sequence, id).filter(|it| is_rejection(*it)) {
            return RecoveredStatus::Outcome(rejected);
        }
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

    /// Whether a checkpoint lists a final outcome that the journal's own list lacks.
    fn lacks_outcome_of(&self, record: &Checkpoint) -> bool {
        record.names.iter().filter(|name| name.outcome != Outcome::Contested).any(|name| {
            let place = (name.sequence, Hash([0; 32]))..=(name.sequence, Hash([0xff; 32]));
            !self.named.range(place).any(|((_, id), named)| {
                named.outcome == name.outcome && tag(&record.salt, id) == name.tag
            })
        })
    }
}

impl State {
    /// Stores a recovered checkpoint if settled amounts or listed outcomes are missing.
    pub(crate) fn store_recovered(&mut self, record: &Checkpoint) {
        let author = self.authors.get(&record.author.key);
        if author.is_some_and(|it| it.has_missing_amount() || it.lacks_outcome_of(record)) {
            self.recovered.add(record);
        }
    }

    /// Drops an author's recovered checkpoints once the journal has caught up with them.
    pub(crate) fn prune_recovered(&mut self, key: &PublicKey) {
        let Some(records) = self.recovered.0.get_mut(key) else { return };
        if let Some(author) = self.authors.get(key).filter(|it| !it.has_missing_amount()) {
            records.retain(|record| author.lacks_outcome_of(record));
        }
        if records.is_empty() {
            self.recovered.0.remove(key);
        }
    }

    /// What recovered checkpoints say of an entry. An unlisted one can count as settled only while
    /// an amount is missing.
    pub(crate) fn recovered_status(
        &self,
        author: &PublicKey,
        sequence: u32,
        id: &Hash,
    ) -> RecoveredStatus {
        if self.has_missing_entries(author) {
            return self.recovered.of(author, sequence, id);
        }
        let listed = self.recovered.listed(author, sequence, id);
        listed.map_or(RecoveredStatus::Nothing, RecoveredStatus::Outcome)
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
    }
}
