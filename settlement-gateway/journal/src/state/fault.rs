//! Halt state: bank-signed records that are missing from the journal, and how numbering resumes
//! after them.

use crate::limits::UNSEEN_CHECKPOINTS;
use crate::state::apply::remember;
use crate::state::{Author, FreezeState, ListedOutcome, State};
use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::id::{Hash, NetworkId, Serial};
use hundi_ledger::limits::GRANTS_PER_AUTHOR_MAX;
use hundi_ledger::money::Amount;
use hundi_ledger::record::checkpoint::{Checkpoint, Frontier, Outcome};
use hundi_ledger::record::entry::{Class, Kind, Position};
use hundi_ledger::record::item::{Item, Subject};
use hundi_ledger::record::proof::Claim;

/// The first journal format in which a recovered bulletin starts bank time.
const RECOVERED_TIME_FORMAT: u16 = 14;

/// The cause and start time of a signing halt.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Fault {
    /// The start of the halt, Unix seconds.
    pub at: u64,
    /// Bank-signed records that are missing from the journal, as encoded items by id.
    pub records: BTreeMap<Hash, Vec<u8>>,
    /// The record numbers to skip on resuming, after a restore from backup.
    pub unseen: SkippedNumbers,
}

/// Upper bounds on the record numbers that may have been used since a backup.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct SkippedNumbers {
    /// The count of checkpoint numbers to skip, per author.
    pub checkpoints: u32,
    /// The count of grant serial numbers to skip, per author.
    pub grants: u16,
    /// The count of heartbeat (bulletin) numbers to skip.
    pub epochs: u32,
}

impl SkippedNumbers {
    /// Adds the skip counts of two restores from backup with no resume between them.
    fn and(self, other: Self) -> Self {
        Self {
            checkpoints: self.checkpoints.saturating_add(other.checkpoints),
            grants: self.grants.saturating_add(other.grants),
            epochs: self.epochs.saturating_add(other.epochs),
        }
    }
}

impl State {
    /// Halts signing after a restore from backup.
    pub(crate) fn stop_as_restored(&mut self, unseen: SkippedNumbers, at: u64) {
        let fault = self.fault_mut(at);
        fault.unseen = fault.unseen.and(unseen);
    }

    /// Returns the current fault, creating one dated `at` if there is none.
    pub(crate) fn fault_mut(&mut self, at: u64) -> &mut Fault {
        self.fault.get_or_insert_with(|| Fault { at, ..Fault::default() })
    }

    /// Clears the fault, and skips all record numbers that were or may have been used.
    pub(crate) fn resume(&mut self, network: &NetworkId, at: u64) {
        let Some(Fault { records, unseen, .. }) = self.fault.take() else { return };
        for (id, item) in records {
            self.merge_recovered(network, &item, at);
            self.acknowledged.insert(id);
        }
        if unseen != SkippedNumbers::default() {
            self.epoch = self.epoch.saturating_add(unseen.epochs);
            for author in self.authors.values_mut() {
                Arc::make_mut(author).skip_numbers(unseen.checkpoints, unseen.grants);
            }
        }
    }

    /// Merges a recovered bank-signed record into the state, so that nothing signed later conflicts
    /// with it.
    fn merge_recovered(&mut self, network: &NetworkId, item: &[u8], at: u64) {
        let item = Item::decode(network, item);
        if let Ok(Subject::Author(author)) = item.as_ref().map(Item::subject)
            && !self.authors.contains_key(&author.key)
        {
            self.lost.insert(author.key);
        }
        match item {
            Ok(Item::Checkpoint(record)) => {
                let key = record.author.key;
                let author = self.authors.get_mut(&key).map(Arc::make_mut);
                if let Some(author) = author.filter(|it| it.has_not_seen(record.number)) {
                    if author.checkpoint < record.number {
                        author.checkpoint = record.number;
                    } else {
                        author.unseen_above = record.number;
                    }
                    remember(&mut author.checkpoints, record.number, record.id());
                    author.advance_to_checkpoint(&record);
                    let behind = (Class::Money, 0)..(Class::Money, author.undecided_from());
                    self.evictable.extend(author.index.range(behind).flat_map(|(_, ids)| ids));
                }
                // Store older checkpoints too: after two restores, they may list entries that newer
                // ones lack.
                self.store_recovered(&record);
                self.advance(&key, Class::Money);
                // Other nodes treat the recovered checkpoint as current. Supersede it now, since
                // the author may never make another payment to trigger that.
                self.invalidate_checkpoint(key, true, at);
            }
            Ok(Item::Bulletin(record)) if record.epoch >= self.epoch => {
                self.epoch = record.epoch.saturating_add(1);
                remember(&mut self.bulletins, record.epoch, record.id());
            }
            Ok(Item::Freeze(record)) => {
                // Catch up the heartbeat number (epoch), so that the next heartbeat's digest covers
                // this freeze.
                self.epoch = self.epoch.max(record.epoch);
                if let Some(author) = self.authors.get_mut(&record.author.key).map(Arc::make_mut) {
                    let (epoch, reason, id) = (record.epoch, record.reason, record.id());
                    author.freeze.get_or_insert(FreezeState { epoch, reason, id });
                }
            }
            Ok(Item::Grant(record)) => {
                if let Some(author) = self.authors.get_mut(&record.author.key).map(Arc::make_mut) {
                    author.serial_above = author.serial_above.max(record.serial);
                }
            }
            _ => {}
        }
    }

    /// Adopts a lost bank-signed record while rebuilding the journal. Also skips further record
    /// numbers, because an offline phone may hold a newer record.
    pub(crate) fn adopt_record(&mut self, network: &NetworkId, item: &[u8], at: u64) {
        self.merge_recovered(network, item, at);
        let Ok(item) = Item::decode(network, item) else { return };
        self.acknowledged.insert(item.id());
        // Books that are rebuilt without a backup would take their time from a clock that is ahead.
        if let Item::Bulletin(record) = &item
            && self.holds.format >= RECOVERED_TIME_FORMAT
            && u64::from(record.time) <= at
        {
            self.time = self.time.or_from(record.time.into());
        }
        if let Item::Checkpoint(record) = item {
            self.epoch = self.epoch.max(record.epoch.saturating_add(1));
            if let Some(author) = self.authors.get_mut(&record.author.key).map(Arc::make_mut)
                && author.checkpoint <= record.number
            {
                author.skip_numbers(UNSEEN_CHECKPOINTS, GRANTS_PER_AUTHOR_MAX as u16);
            }
        }
    }
}

impl Author {
    /// Skips checkpoint numbers and grant serial numbers that lost records may have used.
    fn skip_numbers(&mut self, checkpoints: u32, grants: u16) {
        self.serial_above = Serial(self.last_serial().saturating_add(grants));
        // If no checkpoint was signed since the last skip, extend that range instead.
        if self.unseen_above == u32::MAX || self.checkpoints.contains_key(&self.checkpoint) {
            self.unseen_above = self.checkpoint;
        }
        self.checkpoint = self.checkpoint.saturating_add(checkpoints);
    }

    /// Whether checkpoint `number` is newer than every checkpoint recovered so far.
    fn has_not_seen(&self, number: u32) -> bool {
        let in_room = self.unseen_above < number && !self.checkpoints.contains_key(&number);
        self.checkpoint < number || in_room
    }

    /// Advances the log position to that of a recovered checkpoint. It must never regress: that
    /// would block the payer, and payees have already discarded the entries.
    fn advance_to_checkpoint(&mut self, record: &Checkpoint) {
        let beyond = record.frontier.filter(|it| it.sequence >= self.undecided_from());
        self.carry_to = self.carry_to.max(record.carry_to);
        for live in record.live.iter() {
            let Some(grant) = self.grants.get_mut(&live.serial) else {
                self.serial_above = self.serial_above.max(live.serial);
                continue;
            };
            let missing = live.settled.sub(grant.settled).unwrap_or_default();
            grant.missing = grant.missing.max(missing);
            if beyond.is_some() {
                grant.frontier_total = live.total;
            }
        }
        let settled = record.names.iter().filter(|name| name.outcome == Outcome::Settled);
        let named = settled.map(|name| name.sequence.saturating_add(1)).max();
        let told_until = record.undecided_from().max(named.unwrap_or_default());
        self.told_until = self.told_until.max(told_until);
        let Some(Frontier { sequence, hash }) = beyond else { return };
        // Only the entry's hash is known. The placeholder built here is never used as evidence.
        let last = record.live.iter().rev().find(|live| !live.total.is_zero());
        let last = last.map(|live| (live.serial, live.total));
        let (serial, total) = last.unwrap_or((Serial::ENROLMENT, Amount::ZERO));
        let position = match sequence {
            0 => Position::First,
            _ => Position::After { sequence, previous: hash },
        };
        let (id, kind) = (hash, Kind::PAYMENT);
        self.advance_tip(Claim { id, kind, position, serial, start: total, spent_total: total });
        let recent = self.recent_from();
        let is_kept = |named: &ListedOutcome| named.spends || named.outcome != Outcome::Settled;
        self.named.retain(|(at, _), named| *at >= recent || is_kept(named));
    }
}
