//! Memory accounting for a sync session.

use super::have::{QueuedItem, SentVector};
use super::offer::Offers;
use super::vector::{AuthorInventory, Run, Want};
use super::{Session, Work};
use crate::id::{AuthorId, BankNumber};
use crate::replica::Key;
use crate::replica::range::Range;

impl Session {
    /// Returns an estimate of the session's memory use, in bytes, including spare container
    /// capacity.
    pub fn memory_bytes(&self) -> usize {
        // Assume the worst case, in which B-tree nodes are half full.
        fn tree<T>(length: usize) -> usize {
            2 * length * size_of::<T>()
        }
        let run = |held: &AuthorInventory| {
            let tags = |run: &Option<Run>| run.as_ref().map_or(0, |run| run.tags.capacity());
            4 * (tags(&held.money) + tags(&held.documents))
        };
        let tags = |work: &Work| match work {
            Work::All(_) | Work::Wanted(..) => 0,
            Work::Lacking(_, held) | Work::Entries(_, held) => run(held),
        };
        let later = self.awaiting_checkpoint.values().map(run).sum::<usize>();
        size_of::<Self>()
            + self.sender.bytes()
            + self.receiver.bytes()
            + self.guard.bytes()
            + self.alerts.bytes()
            + tree::<Range>(self.ranges.len())
            + self.pending_vectors.capacity() * size_of::<(Range, u64, Option<AuthorId>)>()
            + self.sent_vectors.capacity() * size_of::<Option<SentVector>>()
            + self.wants.capacity() * size_of::<Want>()
            + self.work.capacity() * size_of::<Work>()
            + self.work.iter().map(tags).sum::<usize>()
            + tree::<(AuthorId, AuthorInventory)>(self.awaiting_checkpoint.len())
            + later
            + tree::<QueuedItem>(self.due.len())
            + tree::<Key>(self.evidence_sent.len())
            + tree::<AuthorId>(
                self.suspects.len() + self.checkpoints_received.len() + self.config.own.len(),
            )
            + tree::<(bool, BankNumber)>(self.banks.len())
            + (self.head_ask.capacity() + self.cache_ask.capacity()) * 8
            + tree::<Key>(self.config.offered.len() + self.offers.as_ref().map_or(0, Offers::len))
    }
}
