//! The mobile data budget for other people's payments, and the choice of which to upload within it.
//!
//! Entries that this device signed or received are always uploaded. Others are selected per author,
//! at random, weighted by how long they have waited here. Nothing that a payer signs affects the
//! choice.

use crate::control::UplinkDemand;
use crate::limit_counters::Cap;
use crate::limits::{
    CARRIED_PER_AUTHOR_BYTES_MAX, CARRY_ESTIMATE_BYTES, CARRY_RETRY_S, RECEIPT_ESTIMATE_BYTES,
};
use crate::step::Step;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::replica::{Key, Replica};
use hundi_ledger::sort::OrderBy;
use hundi_ledger::sorted::{SortedMap, SortedSet};

const DAY_S: u32 = 24 * 3_600;

/// The data budget used on one day.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) struct Usage {
    /// Days since 1970, in UTC.
    day: u32,
    bytes: u32,
}

/// Upload state of an author whose entries await the bank's decision.
#[derive(Clone, Copy, Debug)]
struct Pending {
    /// When this device first considered the author for upload, in Unix seconds.
    since: u32,
    /// A hash of the author's records when they were last offered to the bank, and the time of that
    /// offer in Unix seconds.
    offered: Option<(Hash, u32)>,
}

impl Pending {
    /// Returns whether to offer the author's entries to the bank again: their state has changed, or
    /// the exponential backoff has elapsed.
    fn is_due(&self, state: &Hash, now: u32) -> bool {
        self.offered.is_none_or(|(offered, at)| {
            let pause = at.abs_diff(self.since).clamp(CARRY_RETRY_S.0, CARRY_RETRY_S.1);
            offered != *state || now.abs_diff(at) >= pause
        })
    }
}

#[derive(Debug, Default)]
pub(crate) struct Carrier {
    /// Daily budget in bytes, or `None` on an unmetered network.
    budget: Option<u32>,
    pub(crate) usage: Usage,
    /// Bytes spent on each author on the day of `usage`.
    spent: SortedMap<AuthorId, u32>,
    pending: SortedMap<AuthorId, Pending>,
    /// Keys of other people's cached receipts and entries that this device has already offered to
    /// the bank.
    pub(super) reported: SortedSet<Key>,
}

impl Carrier {
    pub(crate) fn set_budget(&mut self, bytes_per_day: Option<u32>) {
        self.budget = bytes_per_day;
    }

    pub(super) fn is_metered(&self) -> bool {
        self.budget.is_some()
    }

    pub(crate) fn used(&self, now: u32) -> u32 {
        if self.usage.day == now / DAY_S { self.usage.bytes } else { 0 }
    }

    /// Returns the number of other payers whose entries are due for upload but exceed the budget.
    pub(crate) fn waiting(&self, now: u32, replica: &Replica, own: &SortedSet<Key>) -> usize {
        if !self.is_metered() {
            return 0;
        }
        let own = payers(own);
        self.due(now, replica).filter(|it| !own.contains(it) && !self.fits(now, it)).count()
    }

    /// Returns the authors whose entries are due to be offered to the bank.
    fn due<'a>(&'a self, now: u32, replica: &'a Replica) -> impl Iterator<Item = &'a AuthorId> {
        let due = replica.undecided().filter(move |(author, state)| {
            self.pending.get(*author).is_none_or(|pending| pending.is_due(state, now))
        });
        due.map(|(author, _)| author)
    }

    fn fits(&self, now: u32, author: &AuthorId) -> bool {
        self.remaining_bytes(now) >= CARRY_ESTIMATE_BYTES && self.has_share(now, author)
    }

    pub(super) fn remaining_bytes(&self, now: u32) -> u32 {
        self.budget.map_or(u32::MAX, |budget| budget.saturating_sub(self.used(now)))
    }

    /// Returns how many of other people's cached items may be offered to the bank now. Most are
    /// receipts of long-settled payments, so they may use only the first half of the daily data
    /// budget.
    pub(super) fn cached_items_max(&self, now: u32) -> usize {
        let room = self.remaining_bytes(now).saturating_sub(self.budget.unwrap_or(0) / 2);
        (room / RECEIPT_ESTIMATE_BYTES) as usize
    }

    fn spent_on(&self, now: u32, author: &AuthorId) -> Option<u32> {
        self.spent.get(author).copied().filter(|_| self.usage.day == now / DAY_S)
    }

    fn has_share(&self, now: u32, author: &AuthorId) -> bool {
        !self.is_metered() || self.spent_on(now, author) < Some(CARRIED_PER_AUTHOR_BYTES_MAX)
    }

    pub(crate) fn charge(&mut self, now: u32, bytes: u32) {
        if !self.is_metered() {
            return;
        }
        if self.usage.day != now / DAY_S {
            self.spent.clear();
        }
        self.usage = Usage { day: now / DAY_S, bytes: self.used(now).saturating_add(bytes) };
    }

    /// Charges the budget for uploading another person's item. Returns false if it would exceed the
    /// daily or per-author limit.
    pub(super) fn spend(&mut self, now: u32, key: &Key, bytes: u32) -> bool {
        let author = key.author().filter(|_| matches!(key, Key::Entry(..)) && self.is_metered());
        if self.remaining_bytes(now) < bytes || author.is_some_and(|it| !self.has_share(now, &it)) {
            return false;
        }
        self.charge(now, bytes);
        if let Some(author) = author {
            let spent = self.spent.entry(author).or_default();
            *spent = spent.saturating_add(bytes);
        }
        true
    }

    /// Charges the data budget for requesting a nearby device's grants from the bank, and notes
    /// that the response must be charged too. Returns false if too little budget is left.
    pub(super) fn charge_watch(&mut self, now: u32, neighbour: AuthorId, bytes: u32) -> bool {
        let has_room = self.remaining_bytes(now) >= CARRY_ESTIMATE_BYTES;
        if has_room {
            self.charge(now, bytes);
            self.spent.entry(neighbour).or_default();
        }
        has_room
    }

    /// Charges the data budget for a downloaded record about `author`, but only if this device
    /// uploaded that author's entries or requested its grants today.
    pub(super) fn charge_for(&mut self, now: u32, author: &AuthorId, bytes: u32) {
        if self.spent_on(now, author).is_some() {
            self.charge(now, bytes);
        }
    }

    pub(crate) fn demand(
        &self,
        now: u32,
        replica: &Replica,
        own: &SortedSet<Key>,
    ) -> Option<UplinkDemand> {
        let own = payers(own);
        let demands = self.due(now, replica).filter_map(|author| match own.contains(author) {
            true => Some(UplinkDemand::Own),
            false => self.fits(now, author).then_some(UplinkDemand::Others),
        });
        demands.min()
    }

    /// Selects up to `count` authors from `undecided` whose pending payments to upload to the bank.
    /// Returns each with a hash of its records. `is_on_link` says whether those records were
    /// already offered on this link.
    pub(super) fn choose(
        &mut self,
        step: &mut Step<'_>,
        undecided: Vec<(AuthorId, Hash)>,
        own: &SortedSet<AuthorId>,
        is_on_link: impl Fn(&AuthorId, &Hash) -> bool,
        count: usize,
    ) -> Vec<(AuthorId, Hash)> {
        let (now, key) = (step.now(), step.random_bytes());
        let mut before = core::mem::take(&mut self.pending);
        let (mut chosen, mut others) = (Vec::new(), Vec::new());
        for (author, state) in undecided {
            let mut pending =
                before.remove(&author).unwrap_or(Pending { since: now, offered: None });
            if is_on_link(&author, &state) {
                // These entries were already offered on this link, so the gateway will push their
                // outcome without another upload.
                pending.offered = Some((state, now));
            } else if own.contains(&author) {
                chosen.push((author, state));
            } else if !self.is_metered() || pending.is_due(&state, now) {
                let random = blake3::keyed_hash(&key, &author.to_bytes());
                let random = u64::from_le_bytes(core::array::from_fn(|at| random.as_bytes()[at]));
                others.push((
                    random / (u64::from(now.abs_diff(pending.since)) + 600),
                    author,
                    state,
                ));
            }
            self.pending.insert(author, pending);
        }
        let due = others.len();
        others.retain(|(_, author, _)| self.has_share(now, author));
        others.order_by(|(rank, ..)| *rank);
        others.truncate((self.remaining_bytes(now) / CARRY_ESTIMATE_BYTES) as usize);
        // A zero budget is the owner's choice, so it is not counted as a limit reached.
        if others.len() < due && self.budget > Some(0) {
            step.limit_reached(Cap::CarryBudget);
        }
        chosen.extend(others.into_iter().map(|(_, author, state)| (author, state)));
        chosen.truncate(count);
        chosen
    }

    /// Records that a sync session has offered an author's entries to the bank.
    pub(super) fn mark_offered(&mut self, now: u32, author: &AuthorId, state: Hash) {
        if let Some(pending) = self.pending.get_mut(author) {
            pending.offered = Some((state, now));
        }
    }
}

/// Returns the authors of the entries among `keys`.
pub(super) fn payers(keys: &SortedSet<Key>) -> SortedSet<AuthorId> {
    let entries = keys.iter().filter(|key| matches!(key, Key::Entry(..)));
    entries.filter_map(Key::author).collect()
}
