//! Checkpoint scheduling. An author's checkpoint is due from the first reportable event until one
//! is signed. The queue is part of the state, so it survives a crash between settling an entry and
//! signing its checkpoint.

use crate::state::State;
use crate::state::event::{Change, Event};
use alloc::sync::Arc;
use hundi_ledger::id::{Hash, PublicKey};
use hundi_ledger::record::entry::Class;

impl State {
    /// Updates the checkpoint queue for an applied event.
    pub(crate) fn note_change(&mut self, event: &Event) {
        if let Some((author, tell)) = self.affected_checkpoint(&event.change) {
            self.invalidate_checkpoint(author, tell, event.at);
        }
    }

    /// The author whose checkpoint a change affects, and whether a new checkpoint becomes due.
    /// Grant changes normally wait for the next entry's checkpoint.
    fn affected_checkpoint(&self, change: &Change) -> Option<(PublicKey, bool)> {
        let of = |entry: &Hash| {
            let header = &self.entries.get(entry)?.header.header;
            Some((header.author.key, header.kind.class() == Class::Money))
        };
        match change {
            Change::GrantIssued { grant, .. } => Some((grant.author.key, false)),
            // The end of a claim period frees space in checkpoints, which may unblock a throttled
            // author.
            Change::ClaimsEnded { author, .. } => {
                Some((*author, self.authors.get(author).is_some_and(|it| it.is_held_back())))
            }
            Change::HeaderReceived { header } => Some((header.header.author.key, false)),
            Change::Paid { header, .. } => Some((header.header.author.key, true)),
            Change::EntryReceived { header, .. } => {
                Some((header.header.author.key, header.header.kind.class() == Class::Money))
            }
            Change::Decided { entry, .. }
            | Change::PaidProvisionally { entry, .. }
            | Change::TakenBack { entry, .. } => of(entry),
            Change::Contradicted { author, .. } | Change::CaseClosed { author } => {
                Some((*author, true))
            }
            _ => None,
        }
    }

    /// Invalidates the author's checkpoint drafts. With `tell`, also marks a checkpoint as due.
    pub(crate) fn invalidate_checkpoint(&mut self, key: PublicKey, tell: bool, at: u64) {
        let number = self.number + 1;
        let Some(author) = self.authors.get_mut(&key).map(Arc::make_mut) else { return };
        author.changed = number;
        if author.checkpoint == u32::MAX {
            // Checkpoint numbers are exhausted.
            if let Some(since) = author.due.take() {
                self.due.remove(&(since, key));
            }
        } else if tell && author.due.is_none() {
            author.due = Some(number);
            self.due.insert((number, key), at);
        }
    }
}
