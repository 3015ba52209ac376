//! Deletion of old records that nothing else expires: receipts and, on a node in a village (a local
//! replication group), inactive authors. An inactive author (*guest*) has neither a spending grant
//! nor a pending entry. A device without a village keeps both.
//!
//! Periodic sweeps timestamp the records, and their age is measured by the clock of the node's own
//! bank. A village node sweeps only when signed payment outcomes (a checkpoint) arrive, so a
//! receipt survives two contacts with the bank, however far apart.

use crate::error::LoadError;
use crate::limit_counters::Cap;
use crate::limits::{
    ABSENT_KEPT_S, GATEWAY_RECEIPTS_KEPT_S, RETENTION_PAGE_AUTHORS, TOMBSTONE_KEPT_S,
    TOMBSTONES_MAX, VILLAGE_KEPT_S,
};
use crate::step::{Step, take_rows};
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::codec;
use hundi_ledger::id::{AuthorId, BankNumber, Hash};
use hundi_ledger::replica::{Key, Replica};
use hundi_ledger::sorted::{SortedMap, SortedSet};

const AGE_PREFIX: &[u8] = b"author/~age/";
const TOMBSTONE_PREFIX: &[u8] = b"author/~tombstones/";
/// Number of cleanup sweeps per retention period.
const SWEEPS: u32 = 12;
/// Maximum number of tombstones in one stored row.
const TOMBSTONES_PER_ROW: usize = 512;

/// The key of a stored batch of deleted receipts' ids: when the batch expires by the bank's clock,
/// and its first id.
type TombstoneRow = (u32, Hash);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Policy {
    Village,
    Gateway,
}

impl Policy {
    fn kept_s(self) -> u32 {
        match self {
            Policy::Village => VILLAGE_KEPT_S,
            Policy::Gateway => GATEWAY_RECEIPTS_KEPT_S,
        }
    }

    fn period(self, time: u32) -> u32 {
        time / (self.kept_s() / SWEEPS)
    }
}

/// Timestamps that determine when one author's receipts and records are deleted.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
struct Age {
    guest_since: Option<u32>,
    /// Approximate receipt ages: the time of each cleanup sweep, with the id prefix of the author's
    /// newest receipt at that time.
    receipts: Vec<(u32, [u8; 4])>,
}

/// One author's expired receipts, and whether the author has been inactive (no spending grant or
/// pending entry) long enough to be deleted.
pub(crate) struct Expired {
    pub(crate) receipts: Vec<Hash>,
    pub(crate) is_guest: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Retention {
    policy: Option<Policy>,
    /// The node's own bank.
    bank: Option<BankNumber>,
    ages: SortedMap<AuthorId, Age>,
    /// The stored batches of deleted receipts' ids. The ids themselves are moved into the replica
    /// at start-up.
    tombstones: SortedMap<TombstoneRow, Vec<Hash>>,
    /// The number of the time interval in which the last cleanup sweep began, or `None` if there
    /// has been none since start-up.
    swept: Option<u32>,
    /// Authors that the running sweep has yet to visit.
    due: Vec<AuthorId>,
    /// Authors still to be evicted because this node holds too many.
    pub(crate) evicting: Vec<AuthorId>,
}

impl Retention {
    /// Removes the retention rows from `state` and decodes them.
    pub(crate) fn take(state: &mut Vec<(Vec<u8>, Vec<u8>)>) -> Result<Self, LoadError> {
        let (ages, tombstones) =
            (take_rows(state, AGE_PREFIX)?, take_rows(state, TOMBSTONE_PREFIX)?);
        Ok(Self { ages, tombstones, ..Self::default() })
    }

    pub(crate) fn restore_tombstones(&mut self, replica: &mut Replica) {
        for ((until, _), ids) in &mut self.tombstones {
            replica.add_tombstones(&core::mem::take(ids), *until);
        }
    }

    pub(crate) fn set_policy(&mut self, policy: Option<Policy>, bank: Option<BankNumber>) {
        self.bank = bank;
        if core::mem::replace(&mut self.policy, policy) != policy {
            (self.swept, self.due, self.evicting) = Default::default();
        }
    }

    /// Returns the time of the node's own bank or, if it has none, the latest time of any bank.
    fn bank_time(&self, replica: &Replica) -> u32 {
        let banks = replica.trust().network().definition().banks.iter().map(|bank| bank.number);
        let banks = banks.filter(|bank| self.bank.is_none_or(|own| own == *bank));
        banks.map(|bank| replica.bank_time(bank)).max().unwrap_or(0)
    }

    /// Expires tombstones and starts a cleanup sweep, if a new bank heartbeat (bulletin) or
    /// checkpoint makes either due.
    pub(crate) fn note_new(&mut self, step: &mut Step<'_>, replica: &mut Replica, key: &Key) {
        if matches!(key, Key::Bulletin(_)) {
            self.expire_tombstones(step, replica);
        }
        if let (Some(policy @ Policy::Gateway), Key::Bulletin(_))
        | (Some(policy @ Policy::Village), Key::Checkpoint(_)) = (self.policy, key)
        {
            self.schedule(replica, policy);
        }
    }

    fn expire_tombstones(&mut self, step: &mut Step<'_>, replica: &mut Replica) {
        let bank_time = self.bank_time(replica);
        let expired = self.tombstones.extract_if(.., |(until, _), _| *until < bank_time);
        if expired.map(|(row, _)| step.delete_state(tombstone_key(&row))).count() > 0 {
            replica.expire_tombstones(bank_time);
        }
    }

    /// Begins a cleanup sweep, at most once per interval of the bank's clock.
    fn schedule(&mut self, replica: &Replica, policy: Policy) {
        let bank_time = self.bank_time(replica);
        let period = Some(policy.period(bank_time));
        if bank_time == 0 || core::mem::replace(&mut self.swept, period) == period {
            return;
        }
        let mut due: SortedSet<AuthorId> = match policy {
            Policy::Village => {
                replica.authors().filter(|it| !replica.is_member(it)).copied().collect()
            }
            Policy::Gateway => SortedSet::new(),
        };
        due.extend(replica.signers().chain(self.ages.keys()));
        self.due = due.into_iter().collect();
    }

    pub(crate) fn has_work(&self) -> bool {
        !self.due.is_empty() || !self.evicting.is_empty()
    }

    /// Sweeps the next batch of authors: timestamps new receipts and newly inactive authors, and
    /// returns those past their retention period.
    pub(crate) fn sweep(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
    ) -> Vec<(AuthorId, Expired)> {
        let Some(policy) = self.policy else { return Vec::new() };
        let bank_time = self.bank_time(replica);
        // Timestamp by the local clock, within bounds. The bank's last signed time may be days old,
        // and records stamped with it would expire as soon as a newer one arrived.
        let now = step.now().clamp(bank_time, bank_time.saturating_add(TOMBSTONE_KEPT_S));
        let page = take_page(&mut self.due).into_iter().map(|author| {
            let before = self.ages.remove(&author).unwrap_or_default();
            let mut age = before.clone();
            let is_late = policy == Policy::Village
                && replica
                    .peek(&author, step)
                    .is_some_and(|it| it.late().chain(it.owed(replica.trust())).next().is_some());
            let expired = age.update(replica, (&author, is_late), policy, (now, bank_time));
            let is_empty = age == Age::default();
            if age != before {
                let row = (!is_empty).then(|| codec::encode(&(author, &age)));
                step.write_row([AGE_PREFIX, &author.to_bytes()].concat(), row);
            }
            if !is_empty {
                self.ages.insert(author, age);
            }
            (author, expired)
        });
        page.collect()
    }

    /// Tombstones these receipts for some days so that they are not accepted again, if this node
    /// belongs to a village (a local replication group).
    pub(crate) fn add_tombstones(
        &mut self,
        step: &mut Step<'_>,
        replica: &mut Replica,
        ids: &[Hash],
    ) {
        let until = self.bank_time(replica).saturating_add(TOMBSTONE_KEPT_S);
        for ids in ids.chunks(TOMBSTONES_PER_ROW).filter(|_| self.policy == Some(Policy::Village)) {
            if replica.tombstones().len() + ids.len() > TOMBSTONES_MAX {
                return step.limit_reached(Cap::Tombstones);
            }
            let Some(row) = ids.first().map(|first| (until, *first)) else { continue };
            step.write_row(tombstone_key(&row), Some(codec::encode(&(row, ids))));
            self.tombstones.insert(row, Vec::new());
            replica.add_tombstones(ids, until);
        }
    }
}

impl Age {
    fn update(
        &mut self,
        replica: &Replica,
        (author, has_late_entries): (&AuthorId, bool),
        policy: Policy,
        (now, bank_time): (u32, u32),
    ) -> Expired {
        let is_over = |stamp: u32| stamp.saturating_add(policy.kept_s()) <= bank_time;
        let short = |id: &Hash| core::array::from_fn(|at| id.0[at]);
        let mut receipts: Vec<Hash> = replica.receipts_of(author).copied().collect();
        let newest = receipts.last().map(short);
        if let Some(newest) = newest.filter(|id| self.receipts.iter().all(|(_, it)| it != id)) {
            self.receipts.pop_if(|(stamp, _)| policy.period(*stamp) == policy.period(now));
            self.receipts.push((now, newest));
        }
        let over = self.receipts.extract_if(.., |(stamp, _)| is_over(*stamp));
        let last = over.filter_map(|(_, id)| receipts.iter().position(|it| short(it) == id)).max();
        let expired = last.map_or(0, |at| at + 1);
        let has_receipts = expired < receipts.len();
        receipts.truncate(expired);

        let is_guest =
            policy == Policy::Village && replica.knows(author) && !replica.is_member(author);
        self.guest_since = is_guest.then(|| self.guest_since.unwrap_or(now));
        let extra = if has_late_entries { ABSENT_KEPT_S } else { 0 };
        let is_due = |since: &mut u32| is_over(since.saturating_add(extra)) && !has_receipts;
        let is_guest = self.guest_since.take_if(is_due).is_some();
        Expired { receipts, is_guest }
    }
}

/// Removes and returns the next batch of authors from a work list.
pub(crate) fn take_page(authors: &mut Vec<AuthorId>) -> Vec<AuthorId> {
    authors.split_off(authors.len().saturating_sub(RETENTION_PAGE_AUTHORS))
}

fn tombstone_key(row: &TombstoneRow) -> Vec<u8> {
    [TOMBSTONE_PREFIX, &codec::encode(row)].concat()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::step::StoreOverlay;

    #[test]
    fn receipt_tombstones_beyond_limit_are_dropped_and_counted() {
        let mut replica = Replica::new(hundi_people::Issuer::new("test").network);
        let shelf = SortedMap::new();
        let mut step = Step::new(0, [0; 32], replica.network(), &shelf, StoreOverlay::default(), 0);
        let mut retention = Retention::default();
        retention.set_policy(Some(Policy::Village), None);
        let id = |number: usize| Hash(blake3::hash(&number.to_le_bytes()).into());
        let ids: Vec<Hash> = (0..TOMBSTONES_MAX).map(id).collect();
        retention.add_tombstones(&mut step, &mut replica, &ids);
        assert_eq!(step.caps, []);
        retention.add_tombstones(&mut step, &mut replica, &[id(TOMBSTONES_MAX)]);
        assert_eq!(step.caps, [Cap::Tombstones]);
        assert_eq!(replica.tombstones().len(), TOMBSTONES_MAX);
    }
}
