//! Recovered records, grouped by author, and the outcomes that their checkpoints establish.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::cmp::Reverse;
use hundi_ledger::id::{Hash, PublicKey, Serial};
use hundi_ledger::record::checkpoint::{Checkpoint, Outcome};
use hundi_ledger::record::entry::{Class, Entry};
use hundi_ledger::record::freeze::Freeze;
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::proof::Proof;
use hundi_ledger::record::receipt::Receipt;
use hundi_ledger::record::{Signed, Verified};
use hundi_ledger::trust::VerifiedItem;

/// An entry, and the hash of its complete bytes.
#[derive(Debug)]
pub(super) struct RecoveredEntry {
    pub(super) entry: Verified<Entry>,
    pub(super) bytes: Hash,
}

/// The recovered records of one author.
#[derive(Debug, Default)]
pub(super) struct Log {
    pub(super) grants: BTreeMap<Serial, Signed<Grant>>,
    /// The author's checkpoints, newest first.
    pub(super) checkpoints: BTreeMap<Reverse<(u16, u32, Hash)>, Signed<Checkpoint>>,
    /// The earliest freeze, which takes precedence on all nodes.
    pub(super) freeze: Option<Signed<Freeze>>,
    pub(super) proofs: Vec<Verified<Proof>>,
    pub(super) entries: BTreeMap<(Class, u32), Vec<RecoveredEntry>>,
}

/// All recovered records that passed verification.
#[derive(Debug, Default)]
pub(super) struct RecoveredRecords {
    pub(super) logs: BTreeMap<PublicKey, Log>,
    /// The latest time in any bulletin. After a restore, newer bulletins can state an earlier one.
    pub(super) time: Option<u32>,
    pub(super) receipts: Vec<Signed<Receipt>>,
}

/// The recovered entries that are hash-linked to the last fully settled position (frontier) in an
/// author's latest checkpoint.
#[derive(Debug, Default)]
pub(super) struct Chain {
    pub(super) entries: BTreeSet<Hash>,
    /// Inclusive ranges of missing sequence numbers, ascending.
    pub(super) gaps: Vec<(u32, u32)>,
}

impl RecoveredRecords {
    /// Adds a verified item. `bytes` is the hash of its encoding.
    pub(super) fn add(&mut self, item: VerifiedItem, bytes: Hash) {
        match item {
            VerifiedItem::Certificate(_) => {}
            VerifiedItem::Grant(it) => {
                let grants = &mut self.log(&it.author.key).grants;
                let other = grants.get(&it.serial);
                if other.is_none_or(|other| other.id() < it.id()) {
                    grants.insert(it.serial, it.into_inner());
                }
            }
            VerifiedItem::Checkpoint(it) => {
                let place = Reverse((it.certificate, it.number, it.id()));
                self.log(&it.author.key).checkpoints.insert(place, it.into_inner());
            }
            VerifiedItem::Freeze(it) => {
                let held = &mut self.log(&it.author.key).freeze;
                let rank = |freeze: &Signed<Freeze>| (freeze.epoch, freeze.id());
                if held.as_ref().is_none_or(|held| rank(&it) < rank(held)) {
                    *held = Some(it.into_inner());
                }
            }
            VerifiedItem::Bulletin(it) => self.time = self.time.max(Some(it.time)),
            VerifiedItem::Proof(it) => self.log(&it.author().key).proofs.push(it),
            VerifiedItem::Entry(entry) => {
                let header = entry.header();
                let place = (header.kind.class(), header.sequence());
                let held = self.log(&header.author.key).entries.entry(place).or_default();
                if held.iter().all(|held| held.entry.id() != entry.id()) {
                    held.push(RecoveredEntry { entry, bytes });
                }
            }
            VerifiedItem::Receipt(it) => self.receipts.push(it.into_inner()),
        }
    }

    fn log(&mut self, author: &PublicKey) -> &mut Log {
        self.logs.entry(*author).or_default()
    }
}

impl Log {
    pub(super) fn newest_checkpoint(&self) -> Option<&Signed<Checkpoint>> {
        self.checkpoints.values().next()
    }

    /// Follows the hash links backwards from the newest checkpoint's last fully settled entry to
    /// sequence number `from`.
    pub(super) fn chain(&self, from: u32) -> Chain {
        let mut chain = Chain::default();
        let frontier = self.newest_checkpoint().and_then(|checkpoint| checkpoint.frontier);
        let Some(frontier) = frontier.filter(|frontier| frontier.sequence >= from) else {
            return chain;
        };
        // The next entry expected, going backwards: its sequence number, and its hash if known.
        let (mut next, mut wanted) = (Some(frontier.sequence), Some(frontier.hash));
        let found = self.entries.range((Class::Money, from)..=(Class::Money, frontier.sequence));
        for ((_, sequence), held) in found.rev() {
            if let Some(last) = next.filter(|next| next > sequence) {
                chain.gaps.push((sequence + 1, last));
                wanted = None;
            }
            let linked = match wanted {
                Some(hash) => held.iter().find(|held| held.entry.id() == hash),
                // After a gap, no hash identifies the right one among conflicting entries.
                None => held.first().filter(|_| held.len() == 1),
            };
            match linked {
                Some(held) => {
                    chain.entries.insert(held.entry.id());
                    wanted = held.entry.header().position.previous();
                }
                None => {
                    chain.gaps.push((*sequence, *sequence));
                    wanted = None;
                }
            }
            next = sequence.checked_sub(1);
        }
        chain.gaps.extend(next.filter(|next| *next >= from).map(|last| (from, last)));
        chain.gaps.reverse();
        chain.gaps.dedup_by(|next, held| {
            let joined = held.1.checked_add(1) == Some(next.0);
            if joined {
                held.1 = next.1;
            }
            joined
        });
        chain
    }

    /// The entry's outcome in the newest checkpoint that lists it. An unlisted entry keeps the
    /// `rejection` that the journal has recovered before, or counts as settled if it is in `chain`.
    pub(super) fn checkpointed_outcome(
        &self,
        entry: &Entry,
        rejection: Option<Outcome>,
        chain: &Chain,
    ) -> Option<Outcome> {
        let (id, sequence) = (entry.id(), entry.header().sequence());
        if entry.header().kind.class() != Class::Money {
            return None;
        }
        let named = self.listed_outcome(sequence, &id).or(rejection);
        named.or_else(|| chain.entries.contains(&id).then_some(Outcome::Settled))
    }

    /// An entry's outcome in the newest checkpoint that lists it.
    pub(super) fn listed_outcome(&self, sequence: u32, id: &Hash) -> Option<Outcome> {
        self.checkpoints.values().enumerate().find_map(|(at, checkpoint)| {
            let outcome = checkpoint.outcome(sequence, id)?;
            // `Contested` in an older checkpoint is stale.
            (at == 0 || outcome != Outcome::Contested).then_some(outcome)
        })
    }
}
