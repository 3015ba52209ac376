//! Checkpoints: signed statements of an author's settlement status. They are drafted from the
//! state, signed on any thread, and recorded only if still current.

use crate::bank::Bank;
use crate::input::Keys;
use crate::output::Outputs;
use crate::state::State;
use crate::state::event::Change;
use crate::state::named::is_crowded;
use crate::work::sign_draft;
use alloc::vec::Vec;
use core::convert::Infallible;
use hundi_ledger::codec::List;
use hundi_ledger::id::{NetworkId, PublicKey};
use hundi_ledger::limits::{CARRY_WINDOW, NAMES_MAX};
use hundi_ledger::record::checkpoint::{Checkpoint, Name, marked, marked_lacking};
use hundi_ledger::record::item::Item;
use hundi_ledger::record::{Signed, VERSION};

/// An unsigned checkpoint.
#[derive(Clone, Debug)]
pub struct Draft {
    network: NetworkId,
    checkpoint: Checkpoint,
    /// The number of the journal's last event at drafting time, used to detect a stale draft.
    after: u64,
}

/// A signed checkpoint that is not recorded yet.
#[derive(Clone, Debug)]
pub struct SignedDraft {
    checkpoint: Signed<Checkpoint>,
    after: u64,
}

impl Draft {
    /// Signs the draft checkpoint. May be called on any thread.
    #[must_use]
    pub fn sign(self, keys: &Keys) -> SignedDraft {
        let Self { network, checkpoint, after } = self;
        SignedDraft { checkpoint: sign_draft(&network, checkpoint, &*keys.settle), after }
    }
}

impl Bank {
    /// The time at which the oldest pending checkpoint became due, Unix seconds. `None` if none is
    /// due or the bank has halted.
    pub fn checkpoint_due(&self) -> Option<u64> {
        let first = self.state.due.values().next().filter(|_| self.state.fault.is_none());
        first.copied()
    }

    /// Drafts up to `max` due checkpoints, oldest first. `entropy` is 32 fresh random bytes.
    pub fn draft_checkpoints(&self, entropy: [u8; 32], keys: &Keys, max: usize) -> Vec<Draft> {
        if self.state.fault.is_some() {
            return Vec::new();
        }
        let (network, after) = (self.network.id(), self.state.number);
        let draft = |(_, author): &(u64, PublicKey)| {
            let salt = salt(&entropy, author);
            let checkpoint = self.state.draft(author, keys.settle_certificate, salt)?;
            Some(Draft { network, checkpoint, after })
        };
        self.state.due.keys().take(max).filter_map(draft).collect()
    }

    /// Records and publishes the signed checkpoints that are still current. Stale ones are dropped
    /// and stay due. This decides nothing, and so leaves the books' format as it is.
    pub fn record_checkpoints(&mut self, now: u64, signed: Vec<SignedDraft>) -> Outputs {
        let mut outputs = Outputs::default();
        for draft in signed {
            if !self.is_current(&draft) {
                continue;
            }
            let checkpoint = draft.checkpoint;
            let change = Change::CheckpointSigned {
                author: checkpoint.author.key,
                number: checkpoint.number,
                carry_to: checkpoint.carry_to,
                id: checkpoint.id(),
            };
            outputs.events.push(self.record(now, change, Vec::new()));
            outputs.records.push(Item::Checkpoint(checkpoint).encode());
        }
        outputs
    }

    /// Drafts, signs and records all checkpoints that are due.
    pub fn sign_checkpoints(&mut self, now: u64, entropy: [u8; 32], keys: &Keys) -> Outputs {
        let mut outputs = Outputs::default();
        if self.is_upgrade_due() && self.checkpoint_due().is_some() {
            let Ok(upgraded) = self.transact(now, entropy, keys, |_| Ok::<_, Infallible>(()));
            outputs = upgraded;
        }
        let mut drafts = self.draft_checkpoints(entropy, keys, usize::MAX);
        drafts.sort_by_key(|draft| draft.checkpoint.author.key);
        let signed = drafts.into_iter().map(|draft| draft.sign(keys)).collect();
        outputs.append(self.record_checkpoints(now, signed));
        outputs
    }

    fn is_current(&self, SignedDraft { checkpoint, after }: &SignedDraft) -> bool {
        let (state, key) = (&self.state, &checkpoint.author.key);
        let Some(author) = state.authors.get(key) else { return false };
        let current = state.fault.is_none()
            && checkpoint.epoch == state.epoch
            && author.checkpoint.checked_add(1) == Some(checkpoint.number)
            && author.changed <= *after;
        debug_assert!(
            !current
                || state.draft(key, checkpoint.certificate, checkpoint.salt).as_ref()
                    == Some(&**checkpoint),
            "a draft that is current is what would be drafted now"
        );
        current
    }
}

/// Derives a checkpoint's random salt. Drafting later embeds in it a marker for whether the list of
/// outcomes is complete.
pub(crate) fn salt(entropy: &[u8; 32], author: &PublicKey) -> [u8; 16] {
    let mut hasher = blake3::Hasher::new_derive_key("hundi v1 journal checkpoint salt");
    hasher.update(entropy).update(&author.0);
    let mut salt = [0; 16];
    hasher.finalize_xof().fill(&mut salt);
    salt
}

impl State {
    /// Drafts an author's next checkpoint. Returns `None` if the author is unknown or its
    /// checkpoint numbers are exhausted.
    pub(crate) fn draft(
        &self,
        key: &PublicKey,
        certificate: u16,
        salt: [u8; 16],
    ) -> Option<Checkpoint> {
        let author = self.authors.get(key)?;
        let number = author.checkpoint.checked_add(1)?;
        let count = author.names_len();
        let salt = match author.lacks_entries() {
            true => marked_lacking(salt),
            false => marked(salt, count <= NAMES_MAX),
        };
        let mut names: Vec<Name> = author.names(&salt).collect();
        names.sort_unstable_by_key(|name| (name.sequence, name.tag));
        let gap = self.published_gap(key);
        let next = gap.map_or(author.undecided_from(), |gap| gap.start());
        let window = next.saturating_add(CARRY_WINDOW - 1);
        // Do not raise a double spender's highest usable sequence number: payees must accept no
        // more of its payments.
        let stays = is_crowded(count) || author.proof.is_some();
        let carry_to = if stays { author.carry_to } else { author.carry_to.max(window) };
        Some(Checkpoint {
            version: VERSION,
            author: self.author_id(*key),
            certificate,
            number,
            epoch: self.epoch,
            carry_to: carry_to.min(window),
            salt,
            frontier: gap.map_or(author.frontier(), |gap| gap.frontier),
            live: List::new(author.live(&self.entries)).ok()?,
            names: List::new(names).ok()?,
        })
    }
}
